#!/usr/bin/env python3
"""Invoices on their way through Stripe and through a provider of one's own, and what follows when they are not paid."""

import concurrent.futures
import datetime
import hashlib
import hmac
import json
import subprocess
import tempfile
import time
from fractions import Fraction

import jsonschema
import servers
import standardwebhooks
from distributed import Member, Nats, NatsClient, flags
from google.protobuf import descriptor_pb2, json_format, message_factory
from identity import records
from payments import (
    FakeStripe,
    OwnProvider,
    Receiver,
    ask,
    await_payment,
    invoice_of,
    issue,
    restart_on,
    server,
    start_tool,
)
from servers import cid_of, stays, until

import grpc

STRIPE = {"stripe_key": "sk_test_1", "stripe_webhook_secret": "whsec_stripe"}
STEPS = [
    "POST /v1/customers",
    "GET /v1/invoices",
    "POST /v1/invoices",
    "POST /v1/invoiceitems",
    "POST /v1/invoices/ID/finalize",
]


def set_email(p, owner):
    ask(p, "account", "set", "--email", "pay+1@example.org", owner=owner)


class Stripe(servers.Story):
    def start(self, **options):
        self.stripe = FakeStripe(self)
        return server(self, secrets=STRIPE, billing_stripe_url=self.stripe.url, **options).start()

    def assert_sent_once(self, invoice, unit=100):
        ours = await_payment(invoice, "open")
        made = [i for i in self.stripe.invoices.values() if i["metadata"]["billing_event_id"] == ours["id"]]
        self.assertEqual(
            [(i["id"], i["subtotal"]) for i in made], [(ours["payment"]["id"], Fraction(ours["total"]) * unit)]
        )
        self.assertEqual(self.stripe.sent.count(made[0]), 1)
        return made[0]

    def test_a_kill_or_a_lost_reply_at_each_step_sends_one_invoice(self):
        p = self.start(billing_timeout="2s")
        day = datetime.date(2031, 1, 1)
        restart_on(p, day)
        for n, (step, kill) in enumerate((step, kill) for step in STEPS for kill in (True, False)):
            hits = []

            def hook(name, step=step, kill=kill, hits=hits):
                if name != step or hits:
                    return False
                if kill:
                    p.kill()
                self.stripe.keys.clear()  # they expire after a day
                hits.append(name)
                return True

            self.stripe.hook = hook
            invoice = issue(p, f"o{n}", "stripe")
            until(
                lambda invoice=invoice: "email" in invoice().get("payment", {}).get("error", ""), "it needs an address"
            )
            subprocess.run(
                [servers.PROGRAM, "account", "set", "--email", "a@example.org", "--owner", f"o{n}"],
                env=p.env(),
                capture_output=True,
                check=not kill,
            )
            until(lambda hits=hits: hits, f"{step} was called")
            if kill:
                day += datetime.timedelta(1)
                restart_on(p, day)
                set_email(p, f"o{n}")
            self.assert_sent_once(invoice)
        self.assertEqual(len(self.stripe.sent), 2 * len(STEPS))

    def notify(self, p, invoice, secret="whsec_stripe", age=0):
        body = json.dumps({"type": "invoice.paid", "data": {"object": invoice}})
        at = int(time.time()) - age
        signature = hmac.new(secret.encode(), f"{at}.{body}".encode(), hashlib.sha256).hexdigest()
        headers = {"Stripe-Signature": f"t={at},v1={'0' * 64},v1={signature}"}
        return p.ask("POST", "/v1/payment-webhooks/stripe", raw=body, key="", headers=headers).status

    def test_a_signed_webhook_makes_it_ask_stripe(self):
        p = self.start(billing_check="12h")
        set_email(p, "a&b=c")
        invoice = issue(p, "a&b=c", "stripe", "JPY", "--decimals", "0")
        theirs = self.assert_sent_once(invoice, unit=1)
        self.assertEqual((theirs["metadata"]["pinfold_owner"], theirs["currency"]), ("a&b=c", "jpy"))
        self.assertEqual(self.stripe.customers["cus_0"]["email"], "pay+1@example.org")

        self.stripe.attempt(theirs, "requires_payment_method", {"code": "card_declined"})
        self.assertEqual(self.notify(p, theirs | {"status": "paid"}), 200)
        self.assertEqual(await_payment(invoice, "failed")["status"], "issued")
        theirs["status"] = "paid"
        self.assertEqual([self.notify(p, theirs, "wrong"), self.notify(p, theirs, age=400)], [400, 400])
        stays(lambda: invoice()["status"] == "issued", "a refused webhook has no effect", 1)
        self.assertEqual(self.notify(p, theirs), 200)
        self.assertEqual(
            [h["state"] for h in await_payment(invoice, "paid")["history"]], ["issued", "sent", "failed", "paid"]
        )

    def void_and_replace(self):
        self.p = p = self.start()
        set_email(p, "acme")
        first = issue(p, "acme", "stripe")
        theirs = self.assert_sent_once(first)
        ask(p, "invoice", "void", first()["number"])
        await_payment(first, "void")
        self.assertEqual(theirs["status"], "void")
        number = ask(p, "invoice", "issue")[0]["number"]
        self.assert_sent_once(lambda: invoice_of(p, "acme", number))["status"] = "paid"
        until(lambda: ask(p, "invoice", "ls")[1]["status"] == "paid", "the second is paid")
        self.assertEqual(len(self.stripe.customers), 1)

    def test_an_invoice_that_is_sent_late_gets_its_whole_term(self):
        p = self.start()
        restart_on(p, "2031-01-01")
        invoice, key = issue(p, "acme", "stripe"), p.owner_key("acme", "read")
        self.assertIn("email", await_payment(invoice, "unknown")["payment"]["error"])
        p.cli("role", "add", "key:" + key.split("_")[2], "billing", "--owner", "acme")
        self.assertEqual(p.ask("GET", "/v1/invoices", key=key).json["invoices"][0]["payment"], {"status": "unknown"})
        restart_on(p, "2031-01-25")
        set_email(p, "acme")
        sent = await_payment(invoice, "open")
        self.assertEqual((sent["status"], sent["due"]), ("issued", "2031-02-08"))

    def test_a_void_invoice_is_replaced(self):
        self.void_and_replace()


class StripeMock(servers.Story):
    start, assert_sent_once = Stripe.start, Stripe.assert_sent_once

    def test_every_request_passes_stripe_mock(self):
        _, port = start_tool("stripe-mock")
        Stripe.void_and_replace(self)
        ask(self.p, "account", "set", "--tax-rate", "19", "--tax-id", "DE1", "--tax-note", "n", owner="taxed")
        set_email(self.p, "taxed")
        taxed = issue(self.p, "taxed", "stripe")
        theirs = self.stripe.invoices[await_payment(taxed, "open")["payment"]["id"]]
        [note] = ask(self.p, "invoice", "credit", taxed()["number"], "--amount", "1", owner="taxed")
        ask(self.p, "invoice", "mark-paid", taxed()["number"], "--amount", "1", owner="taxed")
        until(lambda: self.stripe.notes and theirs["amount_paid"], "Stripe has the credit note and the payment")
        ask(self.p, "invoice", "void", note["number"], owner="taxed")
        until(lambda: not theirs["pre_payment_credit_notes_amount"], "the credit note is void")
        self.stripe.attempt(theirs, "processing")
        await_payment(taxed, "pending")
        for verb, status in (("write-off", "uncollectible"), ("mark-paid", "paid")):
            ask(self.p, "invoice", verb, taxed()["number"], owner="taxed")
            await_payment(taxed, status)
        ask(self.p, "invoice", "credit", taxed()["number"], owner="taxed")
        until(lambda: theirs["post_payment_credit_notes_amount"], "Stripe has the correction")
        ask(self.p, "account", "set", "--auto-charge", "true", owner="automatic")
        set_email(self.p, "automatic")
        await_payment(issue(self.p, "automatic", "stripe"), "open")
        self.stripe.requests.append(
            ("GET", "/v1/invoices?customer=cus_0&limit=50&starting_after=in_1", *self.stripe.requests[1][2:])
        )
        for method, path, headers, body in self.stripe.requests:
            reply = servers.ask(port, method, path, body, headers)
            self.assertEqual(reply.status, 200, (method, path, body, reply.body))
        method, path, headers, body = self.stripe.requests[0]
        self.assertEqual(
            servers.ask(
                port, method, path, body + b"&colour=red", headers | {"Content-Length": str(len(body) + 11)}
            ).status,
            400,
        )


class OwnProviders(servers.Story):
    def grpc_url(self, provider):
        with tempfile.NamedTemporaryFile() as file:
            subprocess.run(
                ["protoc-c", f"--descriptor_set_out={file.name}", "pinfold/v1/payments.proto"],
                cwd=servers.ROOT / "proto",
                check=True,
            )
            types = message_factory.GetMessages(descriptor_pb2.FileDescriptorSet.FromString(file.read()).file)

        def handler(name):
            def call(request, context):
                if dict(context.invocation_metadata())["authorization"] != "Bearer token":
                    context.abort(grpc.StatusCode.UNAUTHENTICATED, "no token")
                return types["pinfold.v1.Payment"](**provider.call(name, json_format.MessageToDict(request)))

            return grpc.unary_unary_rpc_method_handler(
                call, types["pinfold.v1.Invoice"].FromString, lambda m: m.SerializeToString()
            )

        methods = {name: handler(name) for name in ("CreateInvoice", "GetInvoice", "VoidInvoice")}
        service = grpc.server(
            concurrent.futures.ThreadPoolExecutor(2),
            [grpc.method_handlers_generic_handler("pinfold.v1.PaymentProvider", methods)],
        )
        port = service.add_insecure_port("127.0.0.1:0")
        service.start()
        self.addCleanup(service.stop, 0)
        return f"http://127.0.0.1:{port}"

    def test_over_http_and_grpc(self):
        provider, secret = OwnProvider(self), "whsec_c2VjcmV0IHdpdGggcGFkZGluZw=="
        p = server(
            self,
            secrets={"external_token": "token", "external_webhook_secret": secret},
            billing_check="12h",
            billing_external_http_url=provider.url,
            billing_external_grpc_url=self.grpc_url(provider),
        ).start()
        for kind in ("http", "grpc"):
            invoice = issue(p, kind, kind, "FIL", "--decimals", "18")
            ours = await_payment(invoice, "open")
            theirs = provider.invoices[ours["id"]]
            self.assertEqual((theirs["owner"], theirs["total"], theirs["currency"]), (kind, ours["total"], "FIL"))
            self.assertIn(
                f"https://pay.example.org/{ours['id']}",
                p.cli("invoice", "show", ours["number"], "--owner", kind, "--html").stdout,
            )

            theirs["status"] = "paid"
            body, now = (
                json.dumps({"data": {"owner": kind, "number": ours["number"]}}),
                datetime.datetime.now(datetime.UTC),
            )
            headers = {
                "webhook-id": "1",
                "webhook-timestamp": str(int(now.timestamp())),
                "webhook-signature": standardwebhooks.Webhook(secret).sign("1", now, body),
            }
            for sent, status in ((body + " ", 400), (body, 200)):
                self.assertEqual(
                    p.ask("POST", "/v1/payment-webhooks/external", raw=sent, key="", headers=headers).status, status
                )
            until(lambda invoice=invoice: invoice()["status"] == "paid", "it is paid")

            invoice = issue(p, f"{kind}-void", kind, "FIL", "--decimals", "18")
            ours = await_payment(invoice, "open")
            ask(p, "invoice", "mark-paid", ours["number"], owner=ours["owner"])
            self.assertEqual(await_payment(invoice, "void")["status"], "paid")
            self.assertEqual(provider.invoices[ours["id"]]["status"], "void")

    def test_billing_processes_hear_of_invoices_over_nats(self):
        stripe, scylla, nats = FakeStripe(self), servers.FakeScylla("--nodes", 1), Nats(self.dir)
        self.addCleanup(scylla.stop)
        self.addCleanup(nats.stop)
        store = {
            "scylla_hosts": "127.0.0.1",
            "scylla_port": scylla.port,
            "scylla_replication": "{'class': 'SimpleStrategy', 'replication_factor': 1}",
        }
        p = Member(self.dir / "member", nats=nats.urls, billing_embedded="false", **store).start()
        self.addCleanup(p.kill)
        options = flags(
            store | {"store": "scylla", "nats": nats.urls[0], "billing_poll": "1h", "billing_stripe_url": stripe.url}
        )
        processes = [
            subprocess.Popen(
                [servers.PROGRAM, "billing", "--data", self.dir / name, *options],
                env=p.env(key=False, PINFOLD_BILLING_STRIPE_KEY="sk_test_1"),
            )
            for name in "ab"
        ]
        for process in processes:
            self.addCleanup(servers.end_process, process)
        until(lambda: nats.api("CONSUMER.INFO.BILLING.emitters").get("num_waiting") == 2, "both wait for events")
        with NatsClient(nats.urls[0]) as listener:
            listener.subscribe("billing.event")
            invoices = []
            for n in range(6):
                set_email(p, f"o{n}")
                invoices.append(issue(p, f"o{n}", "stripe"))
            event = json.loads(listener.receive()[2])
        jsonschema.validate(event, json.loads((servers.ROOT / "proto/bus/billing.event.json").read_text()))
        self.assertEqual(
            (event["owner"], event["invoice_id"], event["cost"]), ("o0", invoices[0]()["id"], invoices[0]()["total"])
        )
        for invoice in invoices:
            await_payment(invoice, "open")
        self.assertEqual((len(stripe.invoices), len(stripe.sent)), (6, 6))
        self.assertEqual([servers.end_process(process) for process in processes], [0, 0])


class Debt(servers.Story):
    def start(self, **options):
        self.provider, self.receiver, self.kubo = OwnProvider(self), Receiver(self), self.fake()
        self.p = p = server(
            self,
            [self.kubo.url],
            {"external_token": "token"},
            billing_external_http_url=self.provider.url,
            billing_debt_restrict_days="1",
            billing_debt_unpin_days="7",
            **options,
        )
        self.day = datetime.date(2031, 1, 1)
        restart_on(p, self.day)
        self.key = p.owner_key("acme")
        p.pin(cid_of("kept"), self.key)
        p.pin(cid_of("of another owner"))
        until(lambda: len(self.kubo.pins()) == 2, "both are pinned")
        p.cli("webhook", "add", self.receiver.url, "--all-owners", "--events", "debt")
        self.invoice = issue(p, "acme", "http", "USD", "--due-days", "0")
        await_payment(self.invoice, "open")

    def account(self):
        return ask(self.p, "account", "show")[0]

    def advance(self, days, counted, stage):
        """Moves the clock; the debt must then have used `counted` days of grace."""
        self.day += datetime.timedelta(days)
        self.p.stop()  # after a kill the invoice may stay held for minutes
        restart_on(self.p, self.day)
        until(
            lambda: ((now := self.account())["debt_days"], now["debt_stage"]) == (counted, stage),
            f"day {counted}: {stage}",
        )

    def create(self):
        return self.p.ask("POST", "/pins", {"cid": cid_of("kept")}, self.key)

    def test_a_payment_or_a_hold_lifts_the_restriction(self):
        self.start()
        self.advance(1, 0, "notice")
        self.assertEqual(self.create().status, 202)
        self.advance(1, 1, "restricted")
        until(lambda: self.create().status == 409, "new pins are refused")
        self.assertEqual(self.create().json["error"]["reason"], "INSUFFICIENT_FUNDS")
        self.p.unpin(self.p.ask("GET", "/v1/pins", key=self.key).json["pins"][0]["id"], self.key)

        ask(self.p, "account", "set", "--hold", "true")
        until(lambda: self.create().status == 202 and self.account()["debt_stage"] == "none", "the hold lifts it")
        ask(self.p, "account", "set", "--hold", "false")
        self.advance(0, 0, "notice")
        self.advance(1, 1, "restricted")
        self.provider.invoices[self.invoice()["id"]]["status"] = "paid"
        until(lambda: self.account()["debt_stage"] == "none" and self.create().status == 202, "the payment lifts it")
        until(lambda: len(self.receiver.types()) == 6, "each stage was announced")
        self.assertEqual(sorted(self.receiver.types()), sorted(["debt.notice", "debt.restricted", "debt.none"] * 2))

    def test_unpinning_needs_the_option_the_whole_grace_and_the_providers_word(self):
        self.start()
        self.advance(1, 0, "notice")
        self.advance(20, 1, "restricted")  # a jump of the clock counts as one day
        for counted in range(2, 9):
            self.advance(1, counted, "restricted")
        self.p.command += ["--billing-debt-unpin", "dry-run"]
        self.advance(0, 8, "dry_run")
        self.p.command[-1] = "on"
        for counted in range(9, 16):  # the final notice
            self.advance(1, counted, "restricted")
        self.assertEqual(self.account()["removal_date"], str(self.day + datetime.timedelta(1)))
        self.provider.down = True
        self.advance(1, 16, "restricted")
        await_payment(self.invoice, "unknown")
        stays(lambda: self.p.ask("GET", "/v1/pins", key=self.key).json["pins"], "nothing is unpinned", 1)
        self.provider.down = False
        until(lambda: list(self.kubo.pins()) == [cid_of("of another owner")], "the debtor's pin is gone")
        self.assertIn(f"unpinning the CID {cid_of('kept')}", self.p.log.read_text())
        until(lambda: {"debt.dry_run", "debt.unpinning"} <= set(self.receiver.types()), "both were announced")
        [removal] = [record for record in records(self.p, "--changes") if record.get("operation") == "debt"]
        self.assertEqual((removal["owner"], removal["target"].split()[1]), ("acme", cid_of("kept")))


if __name__ == "__main__":
    servers.main()
