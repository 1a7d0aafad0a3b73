"""The cases about the removal of a debtor's pins, which run on each kind of store."""

import datetime
import json

from payments import Receiver, ask, await_payment
from servers import cid_of, stays, until
from shop import Shop


class RemovalCases(Shop):
    def start(self):
        p = super().start("2031-01-01", **self.REMOVAL)
        self.receiver = Receiver(self)
        p.cli("webhook", "add", self.receiver.url, "--all-owners", "--events", "debt")

    def owe(self, owner, amount, provider):
        key = self.p.owner_key(owner)
        self.p.pin(cid_of(owner), key, name='a, "b"', tags=["t"], meta={"k": "v"})
        return self.issue(amount, provider, owner=owner)

    def pins(self, owner):
        pins = ask(self.p, "pin", "ls", owner=owner)
        return [(pin["cid"], pin.get("name"), pin.get("tags"), pin.get("meta")) for pin in pins]

    def next_day(self, counted, *owners):
        """A final notice that the webhook accepts only on the next day would postpone the removal."""

        def settled(account):
            in_debt = account["debt_days"] == counted and account["debt_stage"] != "none"
            return in_debt and not account.get("notice_waits")

        self.move_to(self.day + datetime.timedelta(1))
        until(lambda: all(settled(self.account(owner)) for owner in owners), f"day {counted}")

    def test_only_a_large_debt_without_money_on_its_way_costs_the_pins(self):
        self.start()
        self.owe("debtor", 10, "manual")
        self.owe("small", 0.01, "manual")
        self.owe("credited", 10, "manual")
        self.issue(0, owner="credited")
        card, wallet = self.owe("card", 10, "stripe"), self.owe("wallet", 10, "evm")
        self.stripe.attempt(self.stripe.invoices[await_payment(card, "open")["payment"]["id"]], "processing")
        await_payment(wallet, "open")
        self.chain.transfer(10**7)
        before, owners = self.pins("debtor"), ("debtor", "small", "card", "wallet")
        for counted in range(9):
            self.assertEqual(self.pins("debtor"), before)
            self.next_day(counted, *owners)
        until(lambda: not self.pins("debtor"), "the debtor's pin is gone")
        stays(lambda: all(self.pins(owner) for owner in (*owners[1:], "credited")), "the others keep theirs", 2)
        self.await_metric('billing_debtors{stage="unpinning"} 1')
        self.await_metric('billing_debtors{stage="restricted"} 3')
        self.await_metric('billing_invoices_open{status="past_due"} 4')
        notices = [m for m in self.receiver.accepted().values() if m["type"] == "debt.final_notice"]
        [notice] = [m for m in notices if m["data"]["owner"] == "debtor"]
        self.assertEqual((notice["timestamp"][:10], notice["data"]["removal_date"]), ("2031-01-03", "2031-01-10"))

        ask(self.p, "invoice", "mark-paid", "1", owner="debtor")
        until(lambda: self.account("debtor")["debt_stage"] == "none", "it is free")
        removed = self.p.cli("account", "removed-pins", "--owner", "debtor").stdout
        self.move_to(self.day)
        self.p.cli("pin", "add", "-", "--owner", "debtor", stdin=removed)
        self.assertEqual(self.pins("debtor"), before)

    def test_the_list_has_only_the_latest_removal(self):
        """Otherwise a restore would create and charge pins twice, and bring back those that the owner has deleted."""
        self.start()
        key = self.p.owner_key("debtor")
        for amount in (10, 20):
            self.p.pin(cid_of(amount), key)
            invoice = self.issue(amount, owner="debtor")
            for counted in range(9):
                self.next_day(counted, "debtor")
            until(lambda: not self.pins("debtor"), "the pin is gone")
            self.enter("mark-paid", invoice)
            until(lambda: self.account("debtor")["debt_stage"] == "none", "it is free")
            self.move_to(self.day)

        def listed(*options):
            out = self.p.cli("account", "removed-pins", "--owner", "debtor", *options)
            return [json.loads(line)["cid"] for line in out.stdout.splitlines()], out.stderr

        self.assertEqual(listed()[0], [cid_of(20)])
        self.assertIn("--since 2031-01-10", listed()[1])
        self.assertEqual(listed("--since", "2031-01-10"), ([cid_of(10), cid_of(20)], ""))
