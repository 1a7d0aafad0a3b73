#!/usr/bin/env python3
"""Every byte is charged or reported, and every payment is booked or listed.

usage: books_test.py Usage|Served|Corrections|StripeAmounts|Transfers|Notices
"""

import csv
import datetime
import json

import servers
from payments import PAYER, SHOP, TOKEN, Receiver, ask, await_payment, invoice_of, noon
from restores import back_up, restore
from servers import cid_of, stays, until
from shop import Shop

WALLET = f"0x{'2' * 40}"


class Usage(Shop):
    def pin(self, name, key):
        pin = self.p.pin(cid_of(name), key, name=name)
        until(lambda: self.p.status(pin, key) == "pinned", "it is pinned")
        return pin

    def await_charged(self, key):
        """Both the quota and the meter count what the node holds."""

        def figures():
            metered = int(self.p.ask("GET", "/v1/usage/check", headers={"Pinfold-Owner": "acme"}).json["metered_bytes"])
            return {metered, self.p.ask("GET", "/v1/usage", key=key).json["bytes"], 1000 * len(self.kubo.pins())}

        until(lambda: len(figures()) == 1, "what is stored is charged")
        stays(lambda: len(figures()) == 1, "it stays charged", 1)

    def test_a_copy_in_a_zone_that_its_pin_has_left_is_charged_and_counted(self):
        p = self.start()
        key = p.owner_key("acme")
        pin = self.pin("a", key)
        ask(p, "pin", "update", "a", "--zone", "nowhere")
        until(lambda: p.status(pin, key) != "pinned", "its zone has no copy")
        self.await_charged(key)
        self.assertEqual(len(self.kubo.pins()), 1)
        ask(p, "pin", "update", "a", "--cid", cid_of("b"))
        self.await_charged(key)

    def test_a_price_is_not_assigned_before_it_starts(self):
        p = self.start("2031-01-20")
        self.price(1)
        p.cli("price", "set", "gold", "--currency", "USD", "--rate", "1")
        said = p.cli("price", "assign", "gold", "--owner", "acme", "--effective", "2031-01-01", code=1).stderr
        self.assertRegex(said, "starts on 2031-01-20.*--effective 2031-01-20")
        p.cli("price", "update", "gold", "--rate", "2", "--effective", "2031-01-01")
        p.cli("price", "assign", "gold", "--owner", "acme", "--effective", "2031-01-01")
        self.assertIn("no price before 2031-01-20", p.cli("price", "rm", "gold", "--version", "2", code=1).stderr)

    def test_usage_that_no_invoice_covers_is_reported_until_it_is_billed(self):
        p = self.start("2031-01-10")
        self.price(1, effective="2031-01-20")
        for owner in ("acme", "left", "friend"):
            self.pin(owner, p.owner_key(owner))
        ask(p, "account", "set", "--start", "2031-01-20", "--end", "2031-01-29", owner="left")
        ask(p, "account", "set", "--exempt", "true", owner="friend")
        self.move_to("2031-02-01")
        until(lambda: self.attention("usage_unbilled").get("count") == 2, "both gaps are reported")
        details = {s["id"]: s["detail"] for s in self.attention("usage_unbilled")["affected"]}
        self.assertRegex(details["acme"], "from 2031-01-10 to 2031-01-19 have no price")
        self.assertRegex(details["left"], "^172800000 byte-seconds from 2031-01-30 to 2031-01-31 lie after")
        self.price(1, effective="2031-01-01")
        self.assertEqual(ask(p, "invoice", "issue", "--period", "2031-01")[0]["total"], "10.00")
        until(lambda: self.attention("usage_unbilled")["count"] == 1, "the billed one is gone")


class Served(servers.Story):
    def test_a_copy_in_a_zone_that_its_pin_has_left_is_served_and_charged_once(self):
        [node] = servers.Kubos(self.dir, 1).nodes
        p, cid = servers.Pinfold(self.dir / "server", [node.url]).start(), node.add(b"content")
        self.addCleanup(p.kill)
        mine, theirs = p.owner_key("acme"), p.owner_key("rival")
        pin = p.pin(cid, mine)
        until(lambda: p.status(pin, mine) == "pinned", "it is pinned")
        other = p.pin(cid, theirs, zones=["nowhere"])
        self.assertEqual(p.ask("GET", f"/v1/pins/{other}/content", key=theirs).body, b"content")
        self.assertEqual(p.ask("GET", "/v1/usage/check", headers={"Pinfold-Owner": "rival"}).json["metered_bytes"], "0")
        p.unpin(other, theirs)
        ask(p, "pin", "update", pin, "--zone", "nowhere")
        self.assertEqual((p.status(pin, mine), p.cli("cat", pin, "--owner", "acme").stdout), ("queued", "content"))

    def test_a_direct_pin_in_another_zone_keeps_only_the_root(self):
        [node] = servers.Kubos(self.dir / "direct", 1).nodes
        p, cid = servers.Pinfold(self.dir / "second", [node.url]).start(), node.add(bytes(2**21), pin=False)
        self.addCleanup(p.kill)
        ask(p, "pin", "add", cid, "--name", "whole", "--wait")
        ask(p, "pin", "add", cid, "--name", "root", "--mode", "direct", "--zone", "nowhere")
        ask(p, "pin", "rm", "whole")
        until(lambda: cid not in node.pins(), "the DAG is given up")
        until(lambda: cid in node.ipfs("pin", "ls", "--type=direct"), "the root stays")


class Corrections(Shop):
    def test_a_paid_invoice_is_credited_and_issued_again_with_the_default_tax(self):
        p = self.start()
        first = self.issue(100)
        self.enter("mark-paid", first, "--date", "2031-01-30")
        note = self.enter("credit", first)
        self.assertEqual((note["kind"], note["total"], note["unused_credit"]), ("credit_note", "-100.00", "100.00"))
        self.assertIn("fully credited", p.cli("invoice", "credit", "1", code=1).stderr)
        p.cli("seller", "set", "--tax-rate", "19")
        ask(p, "account", "set", "--name", "=Acme, AG", "--tax-id", "DE1")
        [again] = ask(p, "invoice", "issue")
        self.assertEqual(
            [again[name] for name in ("total", "paid_from_credit", "balance")], ["119.00", "100.00", "19.00"]
        )
        ask(p, "account", "set", "--tax-rate", "0", owner="abroad")
        self.assertEqual(self.issue(100, owner="abroad")()["total"], "100.00")

        rows = list(csv.DictReader(p.cli("invoice", "ls", "--owner", "acme", "--csv").stdout.splitlines()))
        self.assertEqual((rows[0]["payment_dates"], rows[2]["buyer_tax_id"]), ("2031-01-30", "DE1"))
        self.assertEqual(rows[2]["buyer_name"], "'=Acme, AG")
        [row] = csv.DictReader(p.cli("payment", "ls", "--all-owners", "--csv").stdout.splitlines())
        self.assertEqual(
            [row[name] for name in ("date", "serial", "kind", "amount")], ["2031-01-30", "1", "payment", "100.00"]
        )
        self.assertEqual(ask(p, "payment", "ls", "--period", "2031-02"), [])

    def test_a_discount_is_not_billed_again(self):
        p = self.start()
        ask(p, "account", "set", "--tax-rate", "19")
        invoice = self.issue(100)
        for amount, why in (
            ("119.01", "at most 119.00"),
            ("-1", "positive"),
            ("0.001", "2 decimals"),
            ("0", "other than 0"),
        ):
            self.assertIn(why, p.cli("invoice", "credit", "1", f"--amount={amount}", code=1).stderr)
        note = self.enter("credit", invoice, "--amount", "11.90")
        self.assertEqual((note["net"], note["tax"], invoice()["balance"]), ("-10.00", "-1.90", "107.10"))
        self.assertIn("nothing is left", p.cli("invoice", "issue", "--owner", "acme", code=1).stderr)
        self.assertEqual((self.issue(5)()["total"], invoice()["status"]), ("-107.10", "credited"))

    def test_a_credit_note_that_was_acted_on_cannot_be_voided(self):
        p = self.start()
        invoice = self.issue(100)
        self.enter("mark-paid", invoice)
        self.enter("credit", invoice)
        p.cli("invoice", "mark-paid", "2", "--amount", "40")
        self.assertIn("was refunded", p.cli("invoice", "void", "2", code=1).stderr)
        p.cli("invoice", "undo", "2")
        ask(p, "invoice", "issue")
        self.assertIn("void 2031-01-003 first", p.cli("invoice", "void", "2", code=1).stderr)

    def test_a_new_version_of_a_price_keeps_the_included_traffic(self):
        p = self.start("2031-01-01")
        self.price(0, "manual", "--traffic-rate", str(2**30), "--traffic-included", "31", "--traffic-cap", "1MiB")
        [pin] = ask(p, "pin", "add", "bafkqablimvwgy3y", "--wait")  # an inline CID of 5 bytes
        for _ in range(7):
            p.cli("cat", pin["id"], "--owner", "acme")
        self.move_to("2031-01-31")
        p.cli("price", "update", "default", "--due-days", "30", "--effective", "2031-01-02")
        self.assertEqual(ask(p, "invoice", "issue")[0]["total"], "4.00")

    def test_the_page_names_the_recipient_and_the_included_storage(self):
        p = self.start("2031-01-30")
        key = p.owner_key("acme")
        pin = p.pin(cid_of("a"), key)
        until(lambda: p.status(pin, key) == "pinned", "it is pinned")
        self.move_to("2031-01-31")
        await_payment(self.issue(10, "evm", "--included", "1GiB"), "open")
        page = p.cli("invoice", "show", "1", "--html").stdout
        self.assertRegex(
            page, f"(?s)Recipient<td>{SHOP}.*Amount<td>20.00 USDC.*chain ID 1.<.*Token<td>USDC, contract {TOKEN}"
        )
        self.assertIn("Included storage", page)
        self.assertNotIn("Reference<td>2031-01-001", page)
        reply = p.ask("GET", "/v1/invoices/1", format="html")
        self.assertEqual(reply.body.decode(), page)


class StripeAmounts(Shop):
    def sent(self, amount):
        invoice = self.issue(amount, "stripe")
        return invoice, self.stripe.invoices[await_payment(invoice, "open")["payment"]["id"]]

    def wake(self):
        ask(self.p, "account", "set", "--hold", "false")

    def await_books(self, *expected):
        """The total, and what was paid and is owed, of each invoice and credit note."""

        def books():
            return tuple((i["total"], i["paid"], i["balance"]) for i in ask(self.p, "invoice", "ls"))

        try:
            until(lambda: books() == expected, "the books are right")
            stays(lambda: books() == expected, "they stay so", 1)
        finally:
            self.assertEqual(books(), expected)

    def test_a_credit_note_in_the_dashboard_is_no_money(self):
        self.start()
        invoice, theirs = self.sent(100)
        self.stripe.credit(theirs, 4000)
        self.stripe.pay(theirs, at=noon("2031-01-29"))
        self.await_books(("100.00", "60.00", "0.00"), ("-40.00", "0.00", "0.00"))
        self.assertEqual((invoice()["credited"], invoice()["payments"][0]["date"]), ("40.00", "2031-01-29"))
        self.assertEqual(len(self.stripe.notes), 1)
        self.assertIn("nothing is left", self.p.cli("invoice", "issue", "--owner", "acme", code=1).stderr)

    def test_a_credit_note_that_is_voided_in_the_dashboard_is_owed_again(self):
        self.start()
        invoice, theirs = self.sent(100)
        note = self.stripe.credit(theirs, 4000)
        until(lambda: invoice()["balance"] == "60.00", "it is credited")
        self.stripe.void_note(note)
        until(lambda: invoice()["balance"] == "100.00", "it is owed")

    def test_credit_in_the_customers_balance_is_given_once(self):
        self.start(billing_check="100ms")
        first, theirs = self.sent(100)
        self.stripe.pay(theirs)
        self.await_status(first, "paid")
        self.stripe.credit(theirs, 3000, to_balance=3000)
        self.wake()
        self.await_books(("100.00", "100.00", "0.00"), ("-30.00", "30.00", "0.00"))
        _, theirs = self.sent(150)
        self.assertEqual((theirs["total"], theirs["amount_due"]), (5000, 2000))
        self.stripe.pay(theirs)
        self.await_books(("100.00", "100.00", "0.00"), ("-30.00", "30.00", "0.00"), ("50.00", "50.00", "0.00"))
        rows = [(row["kind"], row["amount"]) for row in ask(self.p, "payment", "ls")]
        self.assertEqual(
            rows[1:], [("customer_balance", "-30.00"), ("customer_balance", "30.00"), ("payment", "20.00")]
        )

    def test_a_refund_makes_one_credit_note(self):
        self.start(billing_check="100ms")
        invoice, theirs = self.sent(100)
        self.stripe.pay(theirs)
        self.await_status(invoice, "paid")
        theirs["refunds"] = [{"id": "re_1", "status": "succeeded", "amount": 2500}]
        self.wake()
        self.await_books(("100.00", "100.00", "0.00"), ("-25.00", "25.00", "0.00"))
        self.stripe.credit(theirs, 2500, refunded=2500)  # the operator links it afterwards
        self.wake()
        self.await_books(("100.00", "100.00", "0.00"), ("-25.00", "25.00", "0.00"))
        self.assertEqual([row["amount"] for row in ask(self.p, "payment", "ls")], ["100.00", "-25.00"])

    def test_a_refund_that_was_also_entered_by_hand_counts_once(self):
        p = self.start(billing_check="100ms")
        invoice, theirs = self.sent(100)
        self.stripe.pay(theirs)
        self.await_status(invoice, "paid")
        self.enter("credit", invoice, "--amount", "30")
        p.cli("invoice", "mark-paid", "2")
        theirs["refunds"] = [{"id": "re_1", "status": "succeeded", "amount": 3000}]
        self.wake()
        until(lambda: "refund" in [event["state"] for event in invoice()["history"]], "the refund is seen")
        self.await_books(("100.00", "100.00", "0.00"), ("-30.00", "30.00", "0.00"))
        self.assertEqual([row["amount"] for row in ask(p, "payment", "ls")], ["100.00", "-30.00"])

    def test_a_credit_note_that_was_settled_outside_stripe_is_no_credit(self):
        self.start(billing_check="100ms")
        invoice, theirs = self.sent(100)
        self.stripe.pay(theirs)
        self.await_status(invoice, "paid")
        self.stripe.credit(theirs, 3000, outside=3000)
        self.wake()
        self.await_books(("100.00", "100.00", "0.00"), ("-30.00", "30.00", "0.00"))

    def test_a_corrected_payment_reaches_stripe_once(self):
        self.start()
        invoice, theirs = self.sent(100)
        for amount, rest in (("30", 7000), ("30", 7000), ("40", 6000)):
            self.enter("mark-paid", invoice, "--amount", amount)
            self.await_calls()
            until(lambda rest=rest: theirs["amount_remaining"] == rest, "Stripe asks for the rest")
            stays(lambda rest=rest: theirs["amount_remaining"] == rest, "it stays so", 1)
            self.enter("undo", invoice)

    def test_a_credit_note_that_closed_the_invoice_at_stripe_cannot_be_voided(self):
        self.start()
        invoice, _ = self.sent(100)
        self.enter("credit", invoice)
        await_payment(invoice, "paid")
        self.assertIn("cannot reopen", self.p.cli("invoice", "void", "2", code=1).stderr)

    def test_our_credit_notes_and_payments_reach_stripe_once_despite_lost_replies(self):
        self.start()
        invoice, theirs = self.sent(100)
        lost = set()
        self.stripe.hook = lambda name: name.startswith("POST") and name not in lost and not lost.add(name)
        self.enter("credit", invoice, "--amount", "10")
        self.issue(80, "stripe")
        self.enter("mark-paid", invoice, "--amount", "35")
        until(lambda: theirs["amount_remaining"] == 3500, "Stripe asks only for the rest")
        self.stripe.pay(theirs)
        self.await_books(("100.00", "70.00", "0.00"), ("-10.00", "0.00", "0.00"), ("-20.00", "0.00", "0.00"))
        self.assertEqual((len(self.stripe.notes), len(self.stripe.records)), (2, 1))

        self.enter("credit", invoice)
        until(lambda: theirs["post_payment_credit_notes_amount"] == 7000, "Stripe knows of the correction")
        self.assertEqual((self.stripe.balances, self.account()["balances"][0]["credit"]), ({}, "70.00"))

    def test_an_invoice_with_a_credit_note_and_a_partial_payment_can_be_voided(self):
        self.start()
        invoice, theirs = self.sent(100)
        self.enter("credit", invoice, "--amount", "10")
        self.enter("mark-paid", invoice, "--amount", "30")
        until(lambda: theirs["amount_remaining"] == 6000, "Stripe knows of both")
        self.enter("void", invoice)
        until(lambda: theirs["amount_remaining"] == 0, "Stripe collects nothing")
        await_payment(invoice, "paid")
        self.assertEqual((invoice()["status"], ask(self.p, "invoice", "issue")[0]["balance"]), ("void", "70.00"))

    def test_what_a_restore_has_lost_comes_back_from_stripe(self):
        p = self.start()
        invoice, theirs = self.sent(100)
        back_up(p)
        self.enter("credit", invoice, "--amount", "10")
        self.enter("mark-paid", invoice, "--amount", "30")
        until(lambda: theirs["amount_remaining"] == 6000, "Stripe knows of both")
        restore(p)
        self.move_to(self.day)
        self.assertIn("paused", p.cli("invoice", "credit", "1", code=1).stderr)
        p.cli("invoice", "reconcile")
        p.cli("billing", "resume", "--yes", "--last-serial", "2")
        self.await_books(("100.00", "30.00", "60.00"), ("-10.00", "0.00", "0.00"))
        self.assertEqual((theirs["amount_remaining"], invoice_of(p, "acme", "2031-01-002")["serial"]), (6000, 2))

    def test_only_an_account_that_is_set_so_is_charged_automatically(self):
        self.start()
        self.assertEqual(self.sent(10)[1]["collection_method"], "send_invoice")
        ask(self.p, "account", "set", "--auto-charge", "true")
        _, theirs = self.sent(20)
        self.assertEqual((theirs["collection_method"], theirs.get("days_until_due")), ("charge_automatically", None))


class Transfers(Shop):
    def unmatched(self):
        return [json.loads(line) for line in self.p.cli("payment", "ls", "--unmatched", "--json").stdout.splitlines()]

    def test_a_newly_registered_wallet_pays_before_and_after_its_registration(self):
        self.start()
        invoice = self.issue(10, "evm")
        await_payment(invoice, "open")
        self.chain.transfer(4 * 10**6, blocks=3, payer=WALLET)
        self.assertIn(f"4.00 USDC from {WALLET}", self.await_attention("transfers_unmatched")["affected"][0]["detail"])
        self.p.stop()
        self.chain.transfer(6 * 10**6, blocks=3, payer=WALLET)
        self.move_to("2031-02-02")
        ask(self.p, "account", "set", "--payer", WALLET)
        self.assertEqual({p["date"] for p in self.await_status(invoice, "paid")["payments"]}, {"2031-01-31"})
        self.assertEqual(self.unmatched(), [])

    def test_the_operator_assigns_or_dismisses_the_rest(self):
        p = self.start()
        invoice, other = self.issue(10, "evm"), self.issue(10, owner="bank")
        await_payment(invoice, "open")
        for amount in (7 * 10**6, 2 * 10**6, 10**6, 1, 2):
            self.chain.transfer(amount, blocks=3, payer=WALLET)
        until(
            lambda: [row["amount"] for row in self.unmatched()] == ["7.00", "2.00", "1.00", "0.000003"],
            "all are listed",
        )
        first, second, third, _ = self.unmatched()
        self.assertEqual(self.await_attention("transfers_dust")["count"], 2)
        self.assertIn("in USDC and the invoice in USD", p.cli("payment", "assign", "2", first["id"], code=1).stderr)
        p.cli("payment", "assign", "1", first["transaction"])
        p.cli("payment", "assign", "1", first["id"], code=1)
        p.cli("payment", "dismiss", second["id"])
        p.cli("payment", "dismiss", "dust")
        self.enter("mark-paid", other, "--amount", "1", "--reference", third["transaction"])
        self.move_to(self.day)
        stays(lambda: (self.unmatched(), invoice()["paid"]) == ([], "7.00"), "the decisions hold", 2)
        key = p.owner_key("acme", "read")
        p.cli("role", "add", "key:" + key.split("_")[2], "billing", "--owner", "acme")
        self.assertEqual(p.ask("GET", "/v1/payments/unmatched", key=key).status, 403)

    def test_a_small_amount_of_a_costly_token_is_no_dust(self):
        self.start()
        await_payment(self.issue(10, "evm"), "open")
        self.chain.transfer(2000, blocks=3, payer=WALLET)
        self.assertIn(WALLET, self.await_attention("transfers_unmatched")["affected"][0]["detail"])

    def test_a_transfer_before_the_first_invoice_is_listed(self):
        self.start()
        until(lambda: self.chain.mine(1) or self.chain.scans, "the chain is scanned")
        self.chain.transfer(5 * 10**7, blocks=3)
        until(lambda: [row["amount"] for row in self.unmatched()] == ["50.00"], "it is listed")

    def test_a_transfer_that_may_be_a_manual_payment_is_not_assigned_beside_it(self):
        p = self.start()
        invoice, _ = self.issue(10, "evm"), self.issue(20, "evm")
        self.chain.transfer(10**7, blocks=3, payer=WALLET)
        [transfer] = until(self.unmatched, "it is listed")
        self.move_to("2031-02-01")
        self.enter("mark-paid", invoice)
        self.assertIn("invoice undo", p.cli("payment", "assign", "1", transfer["id"], code=1).stderr)
        self.assertIn('transfer "dust"', p.cli("payment", "assign", "1", "dust", code=1).stderr)
        ask(p, "account", "set", "--payer", WALLET)
        until(lambda: "may repeat" in self.unmatched()[0]["reason"], "the reason is current")

    def test_a_transfer_that_could_cover_a_debt_holds_the_removal(self):
        p = self.start("2031-01-01", **self.REMOVAL)
        for owner, amount in (("acme", 10), ("large", 50)):
            p.pin(cid_of(owner), p.owner_key(owner))
            await_payment(self.issue(amount, "evm", owner=owner), "open")
        self.chain.transfer(10**7, blocks=3, payer=WALLET)
        self.pass_days(9, "acme", "large")
        until(lambda: not ask(p, "pin", "ls", owner="large"), "the debt that it cannot cover costs the pins")
        stays(lambda: ask(p, "pin", "ls"), "the other pin stays", 2)
        p.cli("payment", "dismiss", self.unmatched()[0]["id"])
        until(lambda: not ask(p, "pin", "ls"), "nothing holds the removal")


class Notices(Shop):
    def owe(self, provider="manual"):
        p = self.start("2031-01-01", **self.REMOVAL)
        p.pin(cid_of("a"), p.owner_key("acme"))
        return self.issue(100, provider)

    def test_the_days_count_from_the_acceptance_by_the_operators_webhook(self):
        self.owe()
        p, ours, theirs = self.p, Receiver(self), Receiver(self)
        ours.status, theirs.status = 410, 500
        hook = json.loads(p.cli("webhook", "add", ours.url, "--all-owners", "--events", "debt", "--json").stdout)
        ask(p, "webhook", "add", theirs.url)
        self.pass_days(10, "acme")
        stays(lambda: ask(p, "pin", "ls"), "the pin stays", 1)
        self.await_attention("final_notices_waiting")
        ours.status = 204
        p.cli("webhook", "test", hook["id"], "--all-owners")
        until(lambda: self.account()["removal_date"] == str(self.day + datetime.timedelta(7)), "the date has moved")
        self.pass_days(6, "acme")
        stays(lambda: ask(p, "pin", "ls"), "the pin stays", 1)
        self.pass_days(1, "acme")
        until(lambda: not ask(p, "pin", "ls"), "the tenant's own webhook delays nothing")

    def test_only_a_large_payment_starts_the_days_again(self):
        invoice = self.owe("evm")
        self.pass_days(4, "acme")
        self.chain.transfer(5 * 10**6, blocks=3, payer=PAYER)
        until(lambda: self.account()["removal_date"] == "2031-01-12", "the notice starts again")
        self.pass_days(5, "acme")
        self.chain.transfer(1, blocks=3, payer=PAYER)
        until(lambda: len(invoice()["payments"]) == 2, "the dust is booked")
        self.pass_days(2, "acme")
        until(lambda: not ask(self.p, "pin", "ls"), "the pin is removed")


if __name__ == "__main__":
    servers.main()
