#!/usr/bin/env python3
"""An invoice that is not issued, sent or booked is an attention item, and Stripe has what the books have.

usage: last_mile_test.py AtStripe|Unbilled
"""

import json
import re

import servers
from payments import Receiver, ask, await_payment
from restores import back_up, restore
from servers import stays, until
from shop import Shop


class Items(Shop):
    def await_item(self, code, text):
        until(lambda: text in json.dumps(self.attention(code)), f"{code} says {text}")

    def await_end(self, code):
        until(lambda: not self.attention(code), f"{code} has ended")


class AtStripe(Items):
    def sent(self, amount):
        invoice = self.issue(amount, "stripe")
        return invoice, self.stripe.invoices[await_payment(invoice, "open")["payment"]["id"]]

    def test_a_payment_is_booked_while_a_taxed_credit_note_is_refused(self):
        ask(self.start(), "account", "set", "--tax-rate", "19")
        invoice, theirs = self.sent(100)
        self.stripe.refused = {"POST /v1/credit_notes"}
        self.enter("credit", invoice, "--amount", "11.90")
        self.await_item("invoices_failing", "may not POST /v1/credit_notes")
        self.stripe.pay(theirs)
        self.assertEqual(self.await_status(invoice, "paid")["paid"], "119.00")
        stays(lambda: self.attention("invoices_failing"), "Stripe still lacks the note", 1)
        self.assertEqual([event["state"] for event in invoice()["history"]].count("error"), 1)
        self.stripe.refused = set()
        self.await_end("invoices_failing")
        self.assertEqual([(note["total"], note["tax"]) for note in self.stripe.notes.values()], [(1190, 190)])

    def test_a_refused_credit_note_does_not_keep_a_settled_invoice_open(self):
        self.start()
        invoice, theirs = self.sent(100)
        self.stripe.refused = {"POST /v1/credit_notes"}
        self.enter("credit", invoice, "--amount", "10")
        self.enter("mark-paid", invoice, "--amount", "50")
        until(lambda: theirs["amount_remaining"] == 5000, "Stripe has the payment")
        self.enter("mark-paid", invoice)
        until(lambda: theirs["status"] == "paid", "Stripe stops collecting")

    def test_only_the_details_that_change_are_sent(self):
        p = self.start()
        self.sent(10)
        [customer] = self.stripe.customers.values()
        customer["name"] = "Edited at Stripe"
        for address in ("b@example.org", "c@example.org", "b@example.org"):
            ask(p, "account", "set", "--email", address)
            until(lambda a=address: customer["email"] == a, "Stripe has the address")
        self.assertEqual(customer["name"], "Edited at Stripe")
        self.stripe.refused = {"POST /v1/customers/ID"}
        key = p.cli("key", "create", "--owner", "acme", "--role", "owner-admin").stdout.strip()
        p.cli("account", "set", "--name", "A & B", "--address", "Weg 1", PINFOLD_KEY=key)
        self.await_item("jobs_failing", "Stripe customer of acme")
        self.sent(20)
        self.stripe.refused = set()
        self.await_end("jobs_failing")
        self.assertEqual((customer["name"], customer["address[line1]"]), ("A & B", "Weg 1"))

    def test_credit_notes_keep_their_serials_over_a_restore(self):
        def serials():
            return {document["total"]: document.get("serial") for document in ask(p, "invoice", "ls")}

        p, receiver = self.start(), Receiver(self)
        p.cli("webhook", "add", receiver.url, "--all-owners")
        invoice, theirs = self.sent(100)
        back_up(p)
        self.enter("credit", invoice, "--amount", "10")
        note = self.stripe.credit(theirs, 500)
        until(lambda: note["metadata"].get("pinfold_serial") == "3", "Stripe has the serial")
        until(lambda: receiver.types().count("invoice.issued") == 3, "all are announced")
        before = serials()
        restore(p)
        self.move_to(self.day)
        p.cli("invoice", "reconcile")
        self.assertIn("at least 3", p.cli("billing", "resume", "--yes", "--last-serial", "1", code=1).stderr)
        p.cli("billing", "resume", "--yes", "--last-serial", "3")
        self.assertEqual(serials(), before)
        stays(lambda: receiver.types().count("invoice.issued") == 3, "none is announced again", 1)

    def test_a_refund_that_fails_becomes_credit(self):
        self.start(billing_check="100ms")
        invoice, theirs = self.sent(10)
        theirs["refunds"] = [{"id": "re_1", "amount": 1000, "status": "succeeded"}]
        self.stripe.pay(theirs)
        self.await_status(invoice, "refunded")
        theirs["refunds"][0]["status"] = "failed"
        until(lambda: [b["credit"] for b in self.account()["balances"]] == ["10.00"], "the money is owed again")
        amounts = sorted(payment["amount"] for payment in ask(self.p, "payment", "ls"))
        self.assertEqual(amounts, ["-10.00", "10.00", "10.00"])


class Unbilled(Items):
    def test_a_missing_address_and_a_wrong_key(self):
        p = self.start()
        self.price(10, "evm")
        self.assertIn("--payer", p.cli("price", "assign", "default", "--owner", "acme").stderr)
        self.price(10, "stripe")
        self.assertIn("--email", p.cli("price", "assign", "default", "--owner", "acme").stderr)
        ask(p, "invoice", "issue")
        self.await_item("invoices_failing", "email address")
        p.secrets["PINFOLD_BILLING_STRIPE_KEY"] = "sk_test_wrong"
        self.move_to(self.day)
        ask(p, "account", "set", "--email", "a@example.org")
        self.await_item("invoices_failing", "Invalid API Key")
        self.assertNotIn("Warning", p.cli("price", "assign", "default", "--owner", "acme").stderr)

    def test_a_month_with_two_currencies_and_a_cancelled_one(self):
        p = self.start("2031-01-20")
        self.price(1)
        p.cli("price", "set", "euro", "--currency", "EUR", "--rate", "1")
        self.assertNotIn("Warning", p.cli("price", "assign", "euro", "--owner", "new").stderr)
        ask(p, "account", "set", "--start", "2031-01-01")
        warning = p.cli("price", "assign", "euro", "--owner", "acme").stderr
        self.move_to("2031-02-01")
        self.await_item("invoices_failing", "another currency")
        for command in re.findall("`pinfold (.*?)`", warning):
            self.assertNotIn("Warning", p.cli(*command.split()).stderr)
        self.move_to(self.day)
        until(lambda: [i.get("serial") for i in ask(p, "invoice", "ls")] == [1], "January is invoiced")
        ask(p, "invoice", "credit", "1")
        self.await_item("months_cancelled", "2031-01")
        [again] = ask(p, "invoice", "issue", "--period", "2031-01")
        self.assertEqual(again["total"], "31.00")
        self.await_end("months_cancelled")


if __name__ == "__main__":
    servers.main()
