"""A server that sells storage, with fakes of its payment providers and a clock that the test moves."""

import base64
import datetime

import servers
from mail_server import PASSWORD, SENDER, USER, MailServer
from payments import PAYER, Providers, ask, invoice_of, restart_on
from servers import until


class Shop(servers.Story):
    # The final notice comes on the third day, and the removal on the tenth.
    REMOVAL = {"billing_debt_restrict_days": "1", "billing_debt_unpin_days": "7", "billing_debt_unpin": "on"}

    def start(self, day="2031-01-31", **options):
        self.kubo, self.providers = self.fake(), Providers(self)
        self.stripe, self.chain = self.providers.stripe, self.providers.chain
        self.p = self.providers.server([self.kubo.url], **options)
        self.move_to(day)
        return self.p

    def move_to(self, day):
        if self.p.process and self.p.process.poll() is None:
            self.p.stop()
        self.day = datetime.date.fromisoformat(str(day))
        self.chain.set_day(self.day)
        restart_on(self.p, self.day)

    def price(self, minimum, provider="manual", *more, effective="2031-01-01"):
        """`minimum` is for each day of January."""
        currency = "USDC" if provider == "evm" else "USD"
        terms = ("--currency", currency, "--rate", "0", "--minimum", f"{31 * float(minimum):.2f}", "--due-days", "0")
        return self.p.cli("price", "set", "default", *terms, "--provider", provider, "--effective", effective, *more)

    def issue(self, minimum, provider="manual", *more, owner="acme"):
        self.price(minimum, provider, *more)
        ask(self.p, "account", "set", "--email", "a@example.org", "--payer", PAYER, owner=owner)
        number = ask(self.p, "invoice", "issue", owner=owner)[0]["number"]

        def invoice():
            return invoice_of(self.p, owner, number)

        if provider != "manual" and invoice()["kind"] == "invoice":
            until(lambda: invoice().get("payment", {}).get("status"), "its provider was called")
        return invoice

    def enter(self, verb, invoice, *options):
        return ask(self.p, "invoice", verb, invoice()["number"], *options, owner=invoice()["owner"])[0]

    def await_status(self, invoice, status):
        return until(lambda: (now := invoice())["status"] == status and now, f"it is {status}")

    def await_calls(self):
        """Waits until the only open invoice was read from Stripe, and the answer was stored."""
        before = len(self.stripe.requests)
        until(lambda: len(self.stripe.requests) >= before + 4, "Stripe was asked again")

    def await_metric(self, line):
        until(lambda: f"\n{line}\n".encode() in self.p.ask("GET", "/metrics").body, f"the metrics have {line}")

    def attention(self, code):
        return next((item for item in self.p.ask("GET", "/v1/attention").json["items"] if item["code"] == code), {})

    def await_attention(self, code):
        return until(lambda: self.attention(code), f"{code} needs attention")

    def pass_days(self, n, *debtors):
        """Each day is counted for invoices that were due on 1 January."""
        for _ in range(n):
            self.move_to(self.day + datetime.timedelta(1))
            for owner in debtors:
                until(
                    lambda o=owner: (
                        (a := self.account(o))["debt_days"] == self.day.day - 2 and a["debt_stage"] != "none"
                    ),
                    f"{self.day} is counted",
                )

    def account(self, owner="acme"):
        return self.p.ask("GET", "/v1/account", headers={"Pinfold-Owner": owner}).json


def inline_cid(text):
    """It holds its own bytes, so it can be downloaded from a fake node."""
    return "b" + base64.b32encode(bytes([1, 0x55, 0, len(text)]) + text.encode()).decode().lower().rstrip("=")


class MailShop(Shop):
    def start(self, day="2031-01-31", **options):
        self.smtp = MailServer(self)
        self.smtp.start()
        url = f"smtp://{USER.replace('@', '%40')}@127.0.0.1:{self.smtp.port}"
        options |= {"mail_url": url, "mail_from": SENDER, "billing_ca_file": str(self.smtp.certificate)}
        self.kubo, self.providers = self.fake(), Providers(self)
        self.stripe, self.chain = self.providers.stripe, self.providers.chain
        self.p = self.providers.server([self.kubo.url], **options)
        self.p.secrets["PINFOLD_MAIL_PASSWORD"] = PASSWORD
        self.move_to(day)
        return self.p

    def log(self):
        return self.p.ask("GET", "/v1/webhooks/mail/log", all_owners="true", since="720h").json["attempts"]

    def issue_to(self, address, owner="acme"):
        self.price(10)
        ask(self.p, "account", "set", "--email", address, owner=owner)
        ask(self.p, "invoice", "issue", owner=owner)
