#!/usr/bin/env python3
"""Removals for debt, charges and collection, in cases that could cost an owner its pins or its money.

usage: billing_faults_test.py Removal|Charges|Collection
"""

import datetime
import shutil

import servers
from payments import PAYER, Receiver, ask, await_payment, invoice_of
from restores import back_up, restore
from servers import cid_of, stays, until
from shop import Shop

USDC = 10**6


class OneDayBills(Shop):
    def charge(self, owner, amount, day, provider="manual"):
        """The owner's own price costs `amount` on that day, and nothing after it."""
        days = 28 if day.month == 2 else 31
        currency = "USDC" if provider == "evm" else "USD"
        for effective, minimum in ((day, days * amount), (day + datetime.timedelta(1), 0)):
            price = {"name": owner, "currency": currency, "provider": provider, "effective": str(effective)}
            price |= {"tiers": [{"rate": "0"}], "minimum": f"{minimum:.2f}", "due_days": 0}
            self.assertEqual(self.p.ask("POST", "/v1/prices", price).status, 200)

    def bill(self, owner, amount, provider="manual", payer=PAYER):
        """Issues an invoice for today, and returns a function that reads it."""
        self.charge(owner, amount, self.day, provider)
        self.p.cli("price", "assign", owner, "--owner", owner)
        ask(self.p, "account", "set", "--email", "a@example.org", "--payer", payer, owner=owner)
        number = ask(self.p, "invoice", "issue", owner=owner)[0]["number"]

        def invoice():
            return invoice_of(self.p, owner, number)

        if provider != "manual":
            until(lambda: invoice().get("payment", {}).get("status"), "its provider was called")
        return invoice

    def theirs(self, invoice):
        return self.stripe.invoices[until(lambda: invoice()["payment"].get("id"), "it was sent")]


class Removal(OneDayBills):
    def start(self, unpin):
        options = {"billing_debt_restrict_days": "1", "billing_debt_unpin_days": "7", "billing_debt_unpin": unpin}
        return super().start("2031-01-27", **options)

    def owe(self, owner, *terms):
        self.p.pin(cid_of(owner), self.p.owner_key(owner))
        return self.bill(owner, *terms)

    def has_pins(self, owner):
        return bool(self.p.ask("GET", "/v1/pins", headers={"Pinfold-Owner": owner}).json["pins"])

    def next_day(self, *owners):
        """Waits until each of these owners that is in debt has had the day counted."""

        def counted(owner):
            account = self.account(owner)
            return account["debt_stage"] != "none" and account["debt_days"] == (self.day - first).days

        first = datetime.date(2031, 1, 28)
        self.move_to(self.day + datetime.timedelta(1))
        until(lambda: all(map(counted, owners)), f"{self.day} is counted")

    def test_only_an_owner_who_does_not_pay_loses_its_pins(self):
        self.start("on")
        self.owe("debtor", 10)
        self.owe("one-cent", 0.01)
        self.owe("credited", 10)
        self.stripe.attempt(self.theirs(self.owe("debit-processing", 10, "stripe")), "processing")
        transfers = {"two-parts": (4, 6), "too-much": (11,), "unconfirmed": (10,)}
        payers = {owner: f"0x{str(n + 2) * 40}" for n, owner in enumerate(transfers)}
        on_chain = {owner: self.owe(owner, 10, "evm", payers[owner]) for owner in transfers}
        for owner, amounts in transfers.items():
            for amount in amounts:
                self.chain.transfer(amount * USDC, 1 if owner == "unconfirmed" else 3, payers[owner])

        owing = ("debtor", "one-cent", "credited", "debit-processing", "unconfirmed")
        while self.day < datetime.date(2031, 2, 3):
            self.next_day(*owing)
            if self.day.day == 2:
                self.bill("credited", 10)
        self.charge("credited", 0, datetime.date(2031, 1, 27))
        self.charge("credited", 10, datetime.date(2031, 2, 2))
        note = ask(self.p, "invoice", "issue", "--period", "2031-01", owner="credited")[0]
        self.assertEqual((note["kind"], note["total"]), ("credit_note", "-10.00"))
        for _ in range(2):
            self.next_day(*(owner for owner in owing if owner != "credited"))

        until(lambda: not self.has_pins("debtor"), "the debtor's pin is gone")
        for owner in (*owing[1:], "two-parts", "too-much"):
            with self.subTest(owner):
                stays(lambda owner=owner: self.has_pins(owner), f"{owner} keeps its pin", 0.6)
        with self.subTest("the money is recorded"):
            self.assertEqual([on_chain[owner]()["status"] for owner in ("two-parts", "too-much")], ["paid", "paid"])
            self.assertEqual(on_chain["too-much"]()["unused_credit"], "1.00")
        with self.subTest("the removal is audited"):
            until(
                lambda: "an invoice is overdue" in self.p.cli("audit", "ls", "--owner", "debtor", "--json").stdout,
                "it is audited",
                10,
            )

    def test_turning_the_removal_on_starts_with_a_final_notice(self):
        p = self.start("off")
        self.owe("debtor", 10)
        for _ in range(9):
            self.next_day("debtor")
        p.command[p.command.index("--billing-debt-unpin") + 1] = "on"
        self.next_day("debtor")
        stays(lambda: self.has_pins("debtor"), "the debtor keeps its pin", 1)
        self.assertEqual(self.account("debtor")["removal_date"], "2031-02-13")

    def test_voiding_an_invoice_voids_its_credit_note(self):
        self.start("off")
        invoice, note = self.bill("acme", 10), self.bill("acme", 6)
        self.enter("void", invoice)
        self.assertEqual((note()["kind"], note()["status"]), ("credit_note", "void"))


class Charges(OneDayBills):
    def totals(self, owner):
        return {invoice["period"]: invoice["total"] for invoice in ask(self.p, "invoice", "ls", owner=owner)}

    def test_the_minimum_is_charged_only_to_customers_and_for_their_days(self):
        p = self.start("2031-01-22")
        self.price(1)
        said = p.cli("key", "create", "--owner", "zeta").stderr
        p.pin(cid_of("of admin"))
        p.cli("owner", "set", "zeta", "--max-pins", "9")
        self.move_to("2031-02-02")
        totals = until(lambda: self.totals("zeta"), "January is invoiced")
        with self.subTest("days before the owner existed"):
            self.assertEqual(totals, {"2031-01": "10.00"})
        with self.subTest("admin"):
            self.assertEqual(self.totals("admin"), {})
        with self.subTest("a new owner is reported"):
            self.assertIn("Created owner zeta", said)

    def test_a_price_change_is_shown_and_keeps_an_announced_price(self):
        p = self.start("2031-01-30")
        self.price(1, "http")
        self.price(2, effective="2031-01-31")
        said = self.price(3, effective="2031-01-30").stdout
        with self.subTest("what changed"):
            self.assertRegex(said, "provider +http -> manual")
        with self.subTest("the announced price"):
            ask(p, "account", "set", "--email", "a@example.org")
            self.move_to("2031-01-31")
            lines = ask(p, "invoice", "preview")[0]["lines"]
            self.assertEqual([line["amount"] for line in lines if line["to"] == "2031-01-31"][-1], "2.00")
        with self.subTest("ISO 4217"):
            p.cli("price", "set", "yen", "--currency", "JPY", "--rate", "1")
            self.assertEqual([price.get("decimals") for price in ask(p, "price", "ls") if price["name"] == "yen"], [0])
        with self.subTest("another currency"):
            p.cli("price", "set", "default", "--currency", "EUR", "--rate", "1", "--effective", "2031-02-01")

    def test_an_owner_that_cannot_be_invoiced_does_not_keep_the_month_open(self):
        p = self.start("2031-01-30")
        self.price(1)
        p.cli("price", "set", "euro", "--currency", "EUR", "--rate", "1")
        for owner in ("mixed", "zeta"):
            p.cli("owner", "set", owner, "--max-pins", "9")
        p.cli("price", "assign", "euro", "--owner", "mixed", "--effective", "2031-01-31")
        self.move_to("2031-03-02")
        until(lambda: list(self.totals("zeta")) == ["2031-01", "2031-02"], "both months are invoiced")
        self.assertNotIn("2031-01", self.totals("mixed"))
        with self.subTest("the failure is counted"):
            self.await_metric('billing_invoices_blocked{reason="not_issued"} 1')
        p.cli("owner", "set", "late", "--max-pins", "9")
        p.ask("PATCH", "/v1/account", {"start": "2031-01-01"}, headers={"Pinfold-Owner": "late"})
        p.cli("price", "assign", "default", "--owner", "mixed", "--effective", "2031-01-31")
        self.move_to(self.day)
        until(lambda: "2031-01" in self.totals("mixed"), "the owner that failed is invoiced")
        self.assertEqual(self.totals("late"), {}, "the pass was repeated for all")

    def test_mark_paid_without_an_owner_does_not_settle_admins_invoice(self):
        p = self.start()
        p.ask("PATCH", "/v1/account", {"exempt": False})
        own, customers = self.bill("admin", 10), self.bill("acme", 20)
        reply = p.ask("POST", f"/v1/invoices/{customers()['number']}/mark-paid")
        self.assertEqual((own()["status"], reply.status), ("issued", 400))


class Collection(OneDayBills):
    def test_a_reused_number_does_not_adopt_stripes_invoice(self):
        """The server cannot tell that its files were put back."""
        p = self.start()
        p.stop()
        shutil.copytree(p.dir / "store", p.dir.parent / "copy")
        self.move_to(self.day)
        self.stripe.pay(self.theirs(self.bill("acme", 20, "stripe")))
        p.stop()
        shutil.rmtree(p.dir / "store")
        shutil.copytree(p.dir.parent / "copy", p.dir / "store")
        self.move_to(self.day)
        invoice = self.bill("acme", 310, "stripe")
        self.assertEqual((invoice()["status"], self.theirs(invoice)["total"]), ("issued", 31000))

    def test_nothing_is_issued_after_a_restore(self):
        p = self.start()
        self.charge("acme", 10, self.day, "evm")
        p.cli("price", "assign", "acme", "--owner", "acme")
        back_up(p)
        invoice = self.bill("acme", 10, "evm")
        self.chain.transfer(10 * USDC, blocks=3)
        self.await_status(invoice, "paid")
        restore(p)
        self.move_to(self.day)
        self.assertEqual(p.ask("POST", "/v1/invoices", headers={"Pinfold-Owner": "acme"}).status, 409)

    def test_a_stored_error_does_not_block_an_invoice(self):
        self.start()
        self.stripe.errors = {"POST /v1/invoices": "before"}
        await_payment(self.bill("acme", 10, "stripe"), "open")

    def test_the_change_to_the_live_key_is_reported(self):
        p, receiver = self.start(), Receiver(self)
        ask(p, "webhook", "add", receiver.url, "--events", "invoice")
        self.theirs(self.bill("acme", 10, "stripe"))
        self.stripe.go_live()
        second = self.bill("acme", 15, "stripe")
        until(lambda: "invoice.error" in receiver.types(), "the error is announced")
        ask(p, "account", "set", "--stripe-customer", "")
        await_payment(second, "open")

    def test_stripes_states_have_their_documented_meaning(self):
        self.start(billing_check="100ms")
        with self.subTest("mark-paid"):
            invoice = self.bill("by-hand", 10, "stripe")
            self.enter("mark-paid", invoice)
            until(lambda: self.theirs(invoice)["status"] != "open", "Stripe is told")
            self.assertEqual(self.theirs(invoice)["status"], "paid")
        with self.subTest("below the minimum charge"):
            self.assertEqual(self.bill("small", 0.3, "stripe")()["status"], "deferred")
        with self.subTest("an attempt"):
            invoice = self.bill("debit", 10, "stripe")
            self.stripe.attempt(self.theirs(invoice), "processing")
            until(lambda: invoice()["payment"]["status"] != "open", "it is noticed")
            self.assertEqual(invoice()["payment"]["status"], "pending")
        with self.subTest("uncollectible"):
            invoice = self.bill("hopeless", 10, "stripe")
            self.theirs(invoice)["status"] = "uncollectible"
            until(lambda: invoice()["payment"]["status"] != "open", "it is noticed")
            self.assertEqual(invoice()["status"], "written_off")
        with self.subTest("a refund"):
            invoice = self.bill("refunded", 10, "stripe")
            self.stripe.pay(self.theirs(invoice))
            self.await_status(invoice, "paid")
            self.theirs(invoice)["refunds"] = [{"id": "re_1", "status": "succeeded", "amount": 1000}]
            ask(self.p, "account", "set", "--hold", "false", owner="refunded")  # it wakes the invoices
            self.await_status(invoice, "refunded")

    def test_a_node_may_allow_only_five_blocks(self):
        self.start()
        self.chain.max_range = 5
        invoice = self.bill("acme", 10, "evm")
        self.chain.transfer(10 * USDC, blocks=40)
        self.await_status(invoice, "paid")

    def test_an_empty_reply_of_a_lagging_node_loses_nothing(self):
        self.start()
        invoice = self.bill("acme", 10, "evm")
        self.chain.hide_once = True
        self.chain.transfer(10 * USDC, blocks=3)
        self.await_status(invoice, "paid")

    def test_a_price_may_be_finer_than_the_token(self):
        self.start()
        invoice = self.issue(10, "evm", "--decimals", "18", "--minimum", "100")
        self.assertEqual(invoice()["payment"].get("error"), None)
        self.chain.transfer(int(invoice()["payment"]["amount"]), blocks=3)
        self.await_status(invoice, "paid")


if __name__ == "__main__":
    servers.main()
