"""Probes of usage, invoices, payments, debt and webhooks."""

import datetime
import json
import re

import standardwebhooks
from installation import first_of_month
from payments import PAYER, await_payment, issue
from probe import Probe, pick
from servers import cid_of, until


def invoices(it, owner):
    return [pick(row, "number", "serial", "total", "status") for row in it.get("/v1/invoices", owner)["invoices"]]


def set_price(it, name, *terms):
    it.cli("price", "set", name, "--rate", 0, "--minimum", 31, "--effective", it.first_day, *terms)


class Invoices(Probe):
    kinds = ("metering", "price", "owner_price", "storage_usage", "storage_usage_cursor", "usage_balance", "serial",
             "cluster_fill", "billing_events", "serial_counter", "closed_month", "open_invoice", "billing_account",
             "seller", "cancelled_month", "unbilled_usage", "undelivered_mail", "mail", "unclosed_month")
    owners = ("payer", "voider", "ended", "mixed")

    def set_up_earlier(self):
        it = self.it
        it.cli("seller", "set", "--name", "Example", "--tax-rate", 19)
        set_price(it, "monthly", "--currency", "USD", "--due-days", 365, "--fill", "0=1.5")
        set_price(it, "euro", "--currency", "EUR", "--due-days", 365)
        for owner in self.owners:
            it.add(owner, "stored")
            it.cli("price", "assign", "monthly", "--owner", owner)
        it.cli("account", "set", "--email", "payer@example.org", "--owner", "payer")
        it.cli("account", "set", "--end", it.first_day.replace(day=10), "--owner", "ended")
        second_month = first_of_month(it.first_day, 1)
        it.cli("price", "assign", "euro", "--effective", second_month.replace(day=10), "--owner", "mixed")

    def set_up(self):
        for owner, verb in ("payer", "mark-paid"), ("voider", "void"):
            until(lambda owner=owner: len(invoices(self.it, owner)) == 2, "both months are invoiced")
            self.it.run("invoice", verb, invoices(self.it, owner)[0]["number"], owner=owner)

    def look(self):
        it, days = self.it, {"from": self.it.first_day, "to": self.it.today - datetime.timedelta(1)}
        return {owner: invoices(it, owner) for owner in self.owners} | {
            "usage": it.get("/v1/usage/daily", "payer", **days),
            "not issued": re.findall(rb'not_issued"} (\d+)', it.p.ask("GET", "/metrics").body),
            "metered": pick(it.get("/v1/usage/check", "payer"), "metered_bytes"),
            "terms": [it.get("/v1/prices"), it.get("/v1/billing/seller"), it.get("/v1/account", "payer")["email"]]}


class OpeningBalance(Probe):
    """The fixture imports this pin before the first start."""

    kinds = ("opening_balance",)

    def look(self):
        return {"pins": [pick(pin, "id", "cid", "status") for pin in self.it.pins("imported")]}


class Traffic(Probe):
    kinds = ("traffic",)

    def set_up_earlier(self):
        pin = self.it.add("popular", "served")
        until(lambda: self.it.visit(f"/ipfs/{pin['cid']}") == pin["data"], "it is served")

    def look(self):
        return self.it.get("/v1/usage/traffic", "popular", **{"from": self.it.first_day, "to": self.it.first_day})


class Payments(Probe):
    kinds = ("evm_transfer", "evm_payer", "evm_scan", "unmatched_transfer")

    def set_up(self):
        it, chain = self.it, self.it.providers.chain
        it.run("account", "set", "--email", "card@example.org", owner="card")
        await_payment(issue(it.p, "card", "stripe"), "open")
        it.run("account", "set", "--payer", PAYER, owner="chain")
        invoice = issue(it.p, "chain", "evm", "USDC")
        chain.transfer(int(await_payment(invoice, "open")["payment"]["amount"]), blocks=5)
        await_payment(invoice, "paid")
        chain.transfer(7 * 10**6, blocks=5, payer=f"0x{'6' * 40}")
        until(lambda: self.look()["unmatched"], "the transfer of a stranger is listed")

    def look(self):
        return {"card": invoices(self.it, "card"), "chain": invoices(self.it, "chain"),
                "sent by Stripe": len(self.it.providers.stripe.sent),
                "unmatched": [row["id"] for row in self.it.get("/v1/payments/unmatched")["transfers"]]}


class Debt(Probe):
    kinds = ("removed_pin", "receipt")

    def set_up_earlier(self):
        it = self.it
        self.key = it.p.owner_key("debtor")
        it.add("debtor", "owed")
        set_price(it, "at-once", "--currency", "USD", "--due-days", 0, "--minimum", 310)
        it.cli("price", "assign", "at-once", "--owner", "debtor")
        it.cli("account", "set", "--email", "debtor@example.org", "--owner", "debtor")
        it.cli("webhook", "add", it.receiver.url, "--events", "debt.final_notice", "--all-owners")
        it.run("invoice", "issue", owner="debtor")

    def pass_days(self):
        """Only the days on which billing runs count towards a removal."""
        it = self.it

        def is_counted(n):
            account = it.get("/v1/account", "debtor")
            return account["debt_days"] == n and account["debt_stage"] != "none" and not account.get("notice_waits")

        for n in range(11):
            it.move_to(it.first_day + datetime.timedelta(n + 1))
            until(lambda n=n: is_counted(n), "the day is counted")
        until(lambda: not it.pins("debtor"), "the pins are removed")

    def look(self):
        return {"invoices": invoices(self.it, "debtor"),
                "removed": [pin["cid"] for pin in self.it.run("account", "removed-pins", owner="debtor")]}


class Webhooks(Probe):
    kinds = ("webhook", "webhook_index", "webhook_queue", "webhook_expiry", "webhook_mark")

    def set_up(self):
        it = self.it
        [self.hook] = it.run("webhook", "add", it.receiver.url, "--events", "pin.pinned,pin.expiring", owner="hooked")
        it.add("hooked", "announced", "--ttl", "30d")
        until(lambda: self.announcements() == 1, "the pin is announced")
        closed = f"http://127.0.0.1:{it.unused_port}"
        [self.failing] = it.run("webhook", "add", closed, "--events", "pin.pinned", owner="unhooked")
        it.add("unhooked", "waiting")
        [self.waiting] = until(self.failed_messages, "a delivery has failed")

    def announcements(self):
        return [payload["data"].get("name") for payload in self.it.receiver.accepted().values()].count("announced")

    def is_signed(self):
        before = len(self.it.receiver.requests)
        self.it.p.ask("POST", f"/v1/webhooks/{self.hook['id']}/test", {}, headers={"Pinfold-Owner": "hooked"})
        headers, body, _ = until(lambda: self.it.receiver.requests[before:], "the test message arrives")[0]
        sent_at = datetime.datetime.fromtimestamp(int(headers["webhook-timestamp"]), datetime.UTC)
        expected = standardwebhooks.Webhook(self.hook["secret"]).sign(headers["webhook-id"], sent_at, body.decode())
        return headers["webhook-signature"] == expected

    def failed_messages(self):
        return {row["id"] for row in self.it.get(f"/v1/webhooks/{self.failing['id']}/log", "unhooked")["attempts"]}

    def look(self):
        return {"signed with its secret": self.is_signed(), "announcements": self.announcements(),
                "first waits": self.waiting in self.failed_messages(), "waiting": len(self.failed_messages())}


def import_before_first_start(it):
    pin = {"cid": it.node.put_block(b"imported")}
    assert pin["cid"] == cid_of("imported")
    it.offline("store", "import", "--owner", "imported", "--replicas", 1, stdin=json.dumps(pin))
