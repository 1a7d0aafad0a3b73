#!/usr/bin/env python3
"""What an operator relies on to charge customers: the right amounts, each payment, and no removal of a payer's pins.

usage: charging_test.py Operator|AtStripe|OnChain|Removal|Restored
"""

import csv
import json
from fractions import Fraction

import debt_removal
import servers
from payments import PAYER, Receiver, ask, await_payment, noon, restart_at
from restores import back_up, restore
from servers import cid_of, until
from shop import Shop


class Operator(Shop):
    def test_payments_add_up_become_credit_and_can_be_undone(self):
        p = self.start()
        first = self.issue(10)
        part = ("--amount", "4", "--date", "2031-01-30", "--reference", "bank 1")
        self.assertEqual([self.enter("mark-paid", first, *part)["balance"] for _ in range(2)], ["6.00", "6.00"])
        self.assertEqual(self.enter("mark-paid", first, "--amount", "9")["unused_credit"], "3.00")
        second = self.issue(15)
        self.assertEqual((second()["paid_from_credit"], second()["balance"]), ("3.00", "2.00"))
        self.assertEqual((self.enter("undo", first)["balance"], second()["balance"]), ("6.00", "5.00"))
        self.assertEqual(self.enter("write-off", second)["status"], "written_off")
        self.assertEqual(self.account()["balances"][0]["owed"], "6.00")
        self.assertEqual(self.enter("undo", second)["status"], "issued")

        self.assertIn("--owner", p.cli("invoice", "mark-paid", first()["number"], code=1).stderr)
        self.assertEqual(json.loads(p.cli("invoice", "mark-paid", "1", "--json").stdout)["owner"], "acme")
        key = p.owner_key("rival", "read")
        p.cli("role", "add", "key:" + key.split("_")[2], "billing", "--owner", "rival")
        self.assertEqual(p.ask("GET", "/v1/invoices/1", key=key).status, 404)
        for path in ("invoices?all_owners=true", "usage/daily?all_owners=true", "accounts", "billing/seller"):
            self.assertEqual(
                servers.ask(p.port, "GET", f"/v1/{path}", None, {"Authorization": f"Bearer {key}"}).status, 403
            )

    def test_a_credit_note_belongs_to_its_invoice(self):
        p = self.start()
        ask(p, "account", "set", "--tax-rate", "19", "--name", "Before")
        invoice = self.issue(10)
        ask(p, "account", "set", "--tax-rate", "7", "--name", "After")
        note = self.issue(6)
        self.assertEqual([note()[name] for name in ("credits", "net", "tax")], [invoice()["number"], "-4.00", "-0.76"])
        self.assertEqual((invoice()["balance"], invoice()["buyer"]["name"]), ("7.14", "Before"))
        self.assertIn("<h1>Credit note", p.cli("invoice", "show", "2", "--html").stdout)
        self.enter("void", invoice)
        self.assertEqual(note()["status"], "void")

    def test_price_changes_are_shown_and_keep_an_announced_price(self):
        p = self.start()
        self.price(1, "http", "--included", "1GiB")
        p.cli("price", "update", "default", "--rate", "2", "--effective", "2031-03-01")
        changes = p.cli("price", "set", "default", "--currency", "USD", "--rate", "1").stdout
        self.assertRegex(changes, r"(?s)minimum +31.00 -> 0.*provider +http -> manual")
        self.assertIn("first of a month", p.cli("price", "update", "default", "--currency", "JPY", code=1).stderr)
        yen = ("price", "update", "default", "--currency", "JPY", "--minimum", "500", "--effective", "2031-04-01")
        self.assertEqual(ask(p, *yen)[0]["decimals"], 0)
        p.cli("price", "rm", "default", "--version", "4")
        self.move_to("2031-04-02")
        [current] = [version for version in ask(p, "price", "ls") if version["current"]]
        self.assertEqual((current["version"], current["provider"], current["included"]), (2, "http", 2**30))

    def test_only_the_days_of_an_account_are_charged_after_the_review(self):
        p = self.start("2031-01-22", billing_review_days="3")
        self.price(1)
        for owner in ("acme", "gone", "typo", "=friend"):
            self.assertIn(f"Created owner {owner}", p.cli("key", "create", "--owner", owner).stderr)
        self.assertRegex(p.cli("key", "create", "--owner", "acme").stderr, r"\ACreated key \w+ for owner acme.\n\Z")
        ask(p, "account", "set", "--exempt", "true", owner="=friend")
        pin = p.pin(cid_of("a"), key := p.owner_key("gone"))
        until(lambda: p.status(pin, key) == "pinned", "it is pinned")
        self.assertIn("still has pins", p.cli("owner", "rm", "gone", code=1).stderr)
        p.unpin(pin, key)
        self.move_to("2031-01-24")
        removed = p.cli("owner", "rm", "gone", "typo", "--json").stdout.splitlines()
        self.assertEqual([json.loads(line)["result"] for line in removed], ["closed", "deleted"])
        self.assertEqual(p.ask("GET", "/v1/pins", key=key).status, 401)

        def listed(*command):
            return list(csv.DictReader(p.cli(*command, "--csv").stdout.splitlines()))

        def invoices(status):
            return {i["owner"]: i["total"] for i in listed("invoice", "ls", "--all-owners", "--status", status)}

        self.move_to("2031-02-02")
        self.assertEqual((invoices("draft"), invoices("unpaid")), ({"acme": "10.00", "gone": "3.00"}, {}))
        ask(p, "account", "set", "--start", "2031-01-27")
        self.move_to("2031-02-04")
        until(lambda: invoices("unpaid") == {"acme": "5.00", "gone": "3.00"}, "the drafts are issued")
        self.assertEqual([a["owner"] for a in listed("account", "ls", "--status", "exempt")], ["'=friend", "admin"])
        self.assertEqual(len(listed("usage", "--all-owners")), 4)
        self.assertEqual(
            [(i["owner"], i["serial"]) for i in listed("invoice", "issue", "--all-owners")], [("acme", "3")]
        )
        until(lambda: b'billing_invoices_open{status="issued"} 3' in p.ask("GET", "/metrics").body, "they are counted")

    def test_an_expired_pin_costs_nothing_while_the_server_is_down(self):
        p = self.start("2031-01-28")
        self.price(0, "manual", "--rate", "1000000000")
        pin = p.pin(cid_of("brief"), key := p.owner_key("acme"), ttl="1h")
        until(lambda: p.status(pin, key) == "pinned", "it is pinned")
        size = p.ask("GET", "/v1/usage", key=key).json["bytes"]
        p.stop()
        restart_at(p, noon("2031-02-02"))
        [invoice] = until(lambda: ask(p, "invoice", "ls"), "January is invoiced")
        self.assertTrue(0 < int(invoice["byte_seconds"]) <= size * 3600, invoice["byte_seconds"])
        self.assertRegex(invoice["lines"][0]["description"], r"\AStorage, [\d.]+ GiB-months at 1000000000\Z")


class AtStripe(Shop):
    def theirs(self, invoice):
        return self.stripe.invoices[until(lambda: invoice()["payment"].get("id"), "it was sent")]

    def test_tax_credit_and_a_manual_payment_reach_stripe(self):
        self.start()
        ask(self.p, "account", "set", "--tax-rate", "19", "--tax-id", "DE1", "--address", "Street 1")
        first = self.issue(10, "stripe")
        self.assertEqual((self.theirs(first)["subtotal"], self.theirs(first)["total"]), (1000, 1190))
        self.enter("mark-paid", first, "--amount", "15")
        self.assertEqual(await_payment(first, "paid")["paid"], "15.00")
        self.assertEqual(self.theirs(first)["paid_out_of_band"], "true")
        second = self.issue(20, "stripe")
        self.assertEqual(self.theirs(second)["total"], 880)
        self.enter("mark-paid", second, "--amount", "1")
        until(lambda: self.theirs(second)["amount_remaining"] == 780, "Stripe asks only for the rest")
        self.enter("write-off", second)
        until(lambda: self.theirs(second)["status"] == "uncollectible", "Stripe knows of the write-off")

    def test_each_state_has_its_documented_meaning(self):
        self.start(billing_check="100ms")
        small = self.issue(0.3, "stripe")
        self.assertEqual(self.await_status(small, "deferred")["paid"], "0.00")
        large = self.issue(10.3, "stripe")
        theirs = self.theirs(large)
        self.stripe.attempt(theirs, "processing")
        self.assertNotIn("failed", [event["state"] for event in await_payment(large, "pending")["history"]])
        theirs["status"] = "uncollectible"
        self.await_status(large, "written_off")
        self.stripe.pay(theirs)
        ask(self.p, "account", "set", "--hold", "false")  # it wakes the invoices
        self.assertEqual((self.await_status(large, "paid")["paid"], small()["status"]), ("10.30", "paid"))
        theirs["refunds"] = [{"id": "re_1", "status": "succeeded", "amount": 1030}]
        ask(self.p, "account", "set", "--hold", "false")
        self.await_status(large, "refunded")

    def test_an_undone_write_off_survives_an_error_and_shows_a_debit(self):
        self.start(billing_check="100ms")
        invoice = self.issue(10, "stripe")
        theirs = self.theirs(invoice)
        self.enter("write-off", invoice)
        await_payment(invoice, "uncollectible")
        self.enter("undo", invoice)
        self.stripe.errors = {"GET /v1/invoices/ID": "before"}
        self.await_calls()
        self.assertEqual(invoice()["status"], "issued")
        self.stripe.attempt(theirs, "processing")
        await_payment(invoice, "pending")

    def test_a_stored_error_and_a_new_key_block_nothing(self):
        p, receiver = self.start(), Receiver(self)
        ask(p, "webhook", "add", receiver.url, "--events", "invoice")
        self.stripe.errors = {"POST /v1/customers": "after", "POST /v1/invoices": "before"}
        first = self.issue(10, "stripe")
        await_payment(first, "open")
        self.assertEqual((len(self.stripe.customers), len(self.stripe.invoices)), (1, 1))

        self.stripe.go_live()
        second = self.issue(15, "stripe")
        until(lambda: receiver.types().count("invoice.error") == 2, "both errors were announced")
        until(lambda: b'blocked{reason="provider"} 2' in p.ask("GET", "/metrics").body, "they are counted")
        ask(p, "account", "set", "--stripe-customer", "")
        await_payment(second, "open")
        self.enter("void", first)
        await_payment(first, "void")
        self.assertEqual(self.theirs(self.issue(15, "stripe"))["total"], 1000)


class OnChain(Shop):
    def test_one_narrow_scan_records_parts_and_a_surplus(self):
        self.start(billing_evm_finalized="true", billing_evm_confirmations="1")
        self.chain.max_range = 5
        invoice = self.issue(10, "evm", "--decimals", "18", "--minimum", "100")
        self.assertEqual(await_payment(invoice, "open")["payment"]["amount"], "3225807")
        self.chain.transfer(3 * 10**6)
        await_payment(invoice, "pending")
        self.chain.mine(40)
        until(lambda: Fraction(invoice()["paid"]) == 3, "the part is recorded")
        self.chain.transfer(10**6, blocks=3)
        self.await_status(invoice, "paid")
        self.chain.transfer(10**6, blocks=3)
        until(lambda: Fraction(invoice()["paid"]) == 5, "a payment without an open invoice is recorded")
        self.chain.transfer(10**6, blocks=3, payer=f"0x{'2' * 40}")
        self.await_metric("billing_unmatched_transfers_total 1")


class Removal(debt_removal.RemovalCases):
    """On the embedded store."""


class Restored(Shop):
    def restore_and_resume(self, last_serial):
        p = self.p
        restore(p)
        self.move_to(self.day)
        self.assertIn("invoice reconcile", p.cli("billing", "resume", "--yes", code=1).stderr)
        findings = p.cli("invoice", "reconcile").stdout
        self.assertIn("--last-serial", p.cli("billing", "resume", "--yes", code=1).stderr)
        p.cli("billing", "resume", "--yes", "--last-serial", str(last_serial))
        return findings

    def test_a_stripe_invoice_from_after_the_backup_is_recovered(self):
        p = self.start()
        self.price(20, "stripe")
        ask(p, "account", "set", "--email", "a@example.org")
        back_up(p)
        invoice = self.issue(20, "stripe")
        self.stripe.pay(self.stripe.invoices[await_payment(invoice, "open")["payment"]["id"]])
        self.assertIn("recovered from Stripe: 20.00 USD", self.restore_and_resume(5))
        self.assertEqual((invoice()["status"], invoice()["serial"]), ("paid", 1))
        rest = await_payment(self.issue(310, "stripe"), "open")
        self.assertEqual((rest["total"], rest["serial"], len(self.stripe.customers)), ("290.00", 6, 1))

    def test_a_stripe_invoice_of_another_amount_is_not_adopted(self):
        self.start()
        self.stripe.hook = lambda name: (
            name.endswith("finalize") and not self.stripe.sent[0].update(total=5, status="paid")
        )
        invoice = self.issue(10, "stripe")
        until(lambda: "is for 0.05" in invoice()["payment"].get("error", ""), "the difference is reported")
        self.assertEqual(invoice()["status"], "issued")

    def test_only_what_stripe_has_asked_for_counts_as_received(self):
        """Release 430903fe may have adopted an open invoice of another amount."""
        self.start()
        invoice = self.issue(310, "stripe")
        theirs = self.stripe.invoices[await_payment(invoice, "open")["payment"]["id"]]
        theirs.update(total=2000, amount_due=2000)
        self.stripe.pay(theirs)
        self.assertEqual([await_payment(invoice, "paid")[name] for name in ("paid", "balance")], ["20.00", "290.00"])

    def test_a_transfer_for_a_lost_invoice_pays_its_replacement(self):
        p = self.start()
        self.price(10, "evm")
        ask(p, "account", "set", "--payer", PAYER)
        back_up(p)
        invoice = self.issue(10, "evm")
        self.chain.transfer(10**7, blocks=3)
        self.await_status(invoice, "paid")
        self.restore_and_resume(1)
        self.await_status(self.issue(10, "evm"), "paid")

    def test_a_transfer_that_was_entered_by_hand_is_not_credited_again(self):
        p = self.start()
        first, second = self.issue(10, "evm"), self.issue(20, "evm")
        await_payment(second, "open")
        back_up(p)
        self.chain.transfer(10**7, blocks=3)
        restore(p)
        self.move_to(self.day)
        self.enter("mark-paid", first)
        p.cli("invoice", "reconcile")
        [listed] = p.ask("GET", "/v1/payments/unmatched").json["transfers"]
        self.assertIn(f"may repeat a manual payment on invoice {first()['number']}", listed["reason"])
        self.assertEqual((first()["paid"], second()["balance"]), ("10.00", "10.00"))


if __name__ == "__main__":
    servers.main()
