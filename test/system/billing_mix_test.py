#!/usr/bin/env python3
"""Mixes payments, credits, voids, provider errors, restores and clock jumps by seed, and then counts the money.

The paying owners add and remove pins, and are charged for their bytes, with a minimum.  The test keeps its own record
of what they stored, which a restore sets back with the store.  BILLING_SEEDS chooses the seeds.
"""

import copy
import datetime
import os
import random
import shutil
from fractions import Fraction

import servers
from charging_test import Shop
from payments import PAYER, ask, noon, restart_at
from restore_test import back_up, restore
from servers import cid_of, until

OWNERS = {"card": ("stripe", "USD"), "wallet": ("evm", "USDC"), "debtor": ("manual", "USD")}
PAYERS = ("card", "wallet")
FIRST = datetime.date(2031, 1, 20)
DAYS = 22
PER_MONTH = 31 * 28  # a whole amount for each day of January and February
PIN_BYTES, DAY_S = 1000, 86400


class Mix(Shop):
    def invoices(self, owner):
        return self.p.ask("GET", "/v1/invoices", headers={"Pinfold-Owner": owner}).json["invoices"]

    def post(self, owner, path, **query):
        reply = self.p.ask("POST", f"/v1/invoices{path}", headers={"Pinfold-Owner": owner}, **query)
        self.assertIn(reply.status, (200, 400), reply.body)

    def set_prices(self):
        for owner, (provider, currency) in OWNERS.items():
            price = {"name": owner, "currency": currency, "provider": provider, "effective": "2031-01-01"}
            price |= {
                "tiers": [{"rate": str(self.factor * 2**30)}],
                "minimum": str(self.factor * PER_MONTH),
                "due_days": 0,
            }
            self.assertEqual(self.p.ask("POST", "/v1/prices", price).status, 200)

    def at_rest(self):
        def rests(invoice):
            state = invoice.get("payment", {}).get("status")
            if invoice["status"] in ("issued", "past_due"):
                return invoice["provider"] == "manual" or state in ("open", "pending", "paid")
            return invoice["provider"] == "manual" or state in ("paid", "void", "deferred")

        self.chain.mine(3)
        self.chain.down, self.stripe.errors = False, {}
        until(lambda: self.chain.mine(1) or all(rests(i) for o in PAYERS for i in self.invoices(o)), "all is at rest")

    def customers_pay(self, slowly):
        """A slow debit stays on its way for days, and a slow transfer is only a part."""
        for theirs in list(self.stripe.invoices.values()):
            if theirs["status"] == "open":
                self.stripe.attempt(theirs, "processing") if slowly else self.stripe.pay(theirs)
        asked = [i for i in self.invoices("wallet") if i["status"] != "void" and "url" in i.get("payment", {})]
        billed = sum(Fraction(i["total"]) for i in self.invoices("wallet") if i["status"] != "void")
        owed = billed * 10**6 - sum(amount for _, amount in self.chain.transfers)
        if asked and owed > 0:
            self.chain.transfer(int(owed) // 10**6 // 2 * 10**6 + 10**6 if slowly else int(owed))

    def pin_ids(self, owner):
        return {pin["id"] for pin in self.p.ask("GET", "/v1/pins", key=self.keys[owner]).json["pins"]}

    def live_pins(self, owner):
        return [pin for pin, (_, removed) in self.stored[owner].items() if not removed]

    def add_pin(self, owner):
        reply = self.p.ask("POST", "/v1/pins", {"cid": cid_of(self.random.random())}, self.keys[owner])
        if reply.status == 409:  # an owner who pays slowly is restricted
            return
        pin = reply.json["id"]
        until(lambda: self.p.status(pin, self.keys[owner]) == "pinned", "it is pinned")
        self.stored[owner][pin] = (self.day, None)

    def change_pins(self):
        owner = self.random.choice(PAYERS)
        if self.random.random() < 0.6 or len(self.live_pins(owner)) == 1:
            self.add_pin(owner)
            return
        pin = self.random.choice(self.live_pins(owner))
        self.p.unpin(pin, self.keys[owner])
        until(lambda: pin not in self.pin_ids(owner), "it is removed")
        self.stored[owner][pin] = (self.stored[owner][pin][0], self.day)

    def right_charge(self, owner, first, last):
        """For days of one month.  The pins changed within an hour after noon, and the store knows the second."""
        start, end = noon(first) - DAY_S // 2, noon(last) + DAY_S // 2
        spans = [(noon(added), noon(removed) if removed else end) for added, removed in self.stored[owner].values()]
        expected = PIN_BYTES * sum(max(0, min(to, end) - max(since, start)) for since, to in spans)
        days = self.p.ask("GET", "/v1/usage/daily", key=self.keys[owner], **{"from": first, "to": last}).json["days"]
        used = sum(int(day["byte_seconds"]) for day in days)
        self.assertAlmostEqual(used, expected, delta=PIN_BYTES * 3600 * len(spans))
        minimum = Fraction(PER_MONTH * ((last - first).days + 1), 31 if first.month == 1 else 28)
        return round(self.factor * max(minimum, Fraction(used, 30 * DAY_S)), 2)

    def issue_some(self):
        self.post(self.random.choice(list(OWNERS)), "")

    def change_price(self):
        self.factor = self.random.randint(1, 3)
        self.set_prices()
        self.issue_some()

    def void_one(self):
        owner = self.random.choice(PAYERS)
        for invoice in self.invoices(owner)[-1:]:
            self.post(owner, f"/{invoice['number']}/void")

    def break_providers(self):
        step = self.random.choice(["POST /v1/invoices", "POST /v1/invoiceitems", "POST /v1/invoices/ID/finalize"])
        self.stripe.errors, self.chain.down = {step: self.random.choice(["before", "after"])}, True
        self.post("card", "")

    def jump_the_clock(self):
        self.p.stop()
        restart_at(self.p, noon(self.day + datetime.timedelta(self.random.choice([-400, 400]))))

    def take_backup(self):
        shutil.rmtree(self.p.dir.parent / "backup", ignore_errors=True)
        back_up(self.p)
        self.backed_up = copy.deepcopy(self.stored)

    def restore_backup(self):
        self.at_rest()
        last = max([i["serial"] for owner in OWNERS for i in self.invoices(owner)] + [self.last_serial])
        restore(self.p)
        self.stored = copy.deepcopy(self.backed_up)
        self.move_to(self.day)
        self.set_prices()
        self.p.cli("invoice", "reconcile")
        self.p.cli("billing", "resume", "--yes", "--last-serial", str(last + 1))
        self.last_serial = last + 1

    def run_seed(self, seed):
        self.random, self.factor, self.last_serial = random.Random(seed), 2, 0
        options = {"billing_debt_restrict_days": "1", "billing_debt_unpin_days": "7", "billing_debt_unpin": "on"}
        p = self.start(FIRST, **options)
        self.set_prices()
        self.keys, self.stored = {owner: p.owner_key(owner) for owner in OWNERS}, {owner: {} for owner in OWNERS}
        for owner in OWNERS:
            self.add_pin(owner)
            ask(p, "account", "set", "--email", "a@example.org", "--payer", PAYER, owner=owner)
            p.cli("price", "assign", owner, "--owner", owner)
            self.post(owner, "")
        self.take_backup()
        acts = [self.issue_some, self.change_price, self.void_one, self.break_providers] * 2
        acts += [self.jump_the_clock, self.take_backup]
        restores = self.random.sample(range(2, DAYS - 12), 2)
        for n in range(DAYS):
            self.customers_pay(slowly=self.random.random() < 0.8)
            self.change_pins()
            (self.restore_backup if n in restores else self.random.choice(acts))()
            self.move_to(self.day + datetime.timedelta(1))
            self.at_rest()
            for owner in PAYERS:
                self.assertEqual(self.pin_ids(owner), set(self.live_pins(owner)), f"day {n}")

        last = self.day - datetime.timedelta(1)
        for owner in PAYERS:  # today's usage still grows
            ask(p, "account", "set", "--end", str(last), owner=owner)
        for period in ("2031-01", "2031-02"):
            for owner in PAYERS:
                self.post(owner, "", period=period)
            self.at_rest()
        self.customers_pay(slowly=False)
        self.chain.mine(3)
        received = {
            "card": Fraction(sum(i.get("amount_paid", 0) for i in self.stripe.invoices.values()), 100),
            "wallet": Fraction(sum(amount for _, amount in self.chain.transfers), 10**6),
        }
        months = ((FIRST, FIRST.replace(day=31)), (last.replace(day=1), last))
        for owner in PAYERS:
            right = sum(self.right_charge(owner, *month) for month in months)

            def books(owner=owner):
                invoices = self.invoices(owner)
                billed = sum(Fraction(i["total"]) for i in invoices if i["status"] != "void")
                return billed, *(sum(Fraction(i.get(n, 0)) for i in invoices) for n in ("balance", "unused_credit"))

            owed = right - received[owner]
            carried = Fraction(sum(self.stripe.balances.values()), 100) if owner == "card" else 0
            self.assertLessEqual(owed, carried, "only what Stripe has deferred can be unpaid")
            expected = (right, max(owed, 0), max(-owed, 0))
            try:
                until(lambda books=books, expected=expected: books() == expected, f"the books of {owner} are right")
            finally:
                self.assertEqual(books(), expected, self.invoices(owner))
        serials = [i["serial"] for owner in OWNERS for i in self.invoices(owner)]
        self.assertEqual(len(serials), len(set(serials)))
        until(lambda: not ask(p, "pin", "ls", owner="debtor"), "the owner who never paid has lost its pin")


for number in map(int, os.environ.get("BILLING_SEEDS", "1,2,3").split(",")):
    setattr(Mix, f"test_seed_{number}", lambda self, seed=number: self.run_seed(seed))

if __name__ == "__main__":
    servers.main()
