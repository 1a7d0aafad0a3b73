#!/usr/bin/env python3
"""Mixes payments, credits, voids, provider errors, restores and clock jumps by seed, and then counts the money.

Each day costs a fixed minimum, so the right charge follows from the calendar.  BILLING_SEEDS chooses the seeds.
"""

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


class Mix(Shop):
    def invoices(self, owner):
        return self.p.ask("GET", "/v1/invoices", headers={"Pinfold-Owner": owner}).json["invoices"]

    def post(self, owner, path, **query):
        reply = self.p.ask("POST", f"/v1/invoices{path}", headers={"Pinfold-Owner": owner}, **query)
        self.assertIn(reply.status, (200, 400), reply.body)

    def set_prices(self):
        for owner, (provider, currency) in OWNERS.items():
            price = {"name": owner, "currency": currency, "provider": provider, "effective": "2031-01-01"}
            price |= {"tiers": [{"rate": "0"}], "minimum": str(self.factor * PER_MONTH), "due_days": 0}
            self.assertEqual(self.p.ask("POST", "/v1/prices", price).status, 200)

    def at_rest(self):
        def rests(invoice):
            state = invoice.get("payment", {}).get("status")
            if invoice["status"] in ("issued", "past_due"):
                return invoice["provider"] == "manual" or state in ("open", "pending", "paid")
            return invoice["provider"] == "manual" or state in ("paid", "void")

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

    def restore_backup(self):
        self.at_rest()
        last = max([i["serial"] for owner in OWNERS for i in self.invoices(owner)] + [self.last_serial])
        restore(self.p)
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
        for owner in OWNERS:
            p.pin(cid_of(owner), p.owner_key(owner))
            ask(p, "account", "set", "--email", "a@example.org", "--payer", PAYER, owner=owner)
            p.cli("price", "assign", owner, "--owner", owner)
            self.post(owner, "")
        self.take_backup()
        acts = [self.issue_some, self.change_price, self.void_one, self.break_providers] * 2
        acts += [self.jump_the_clock, self.take_backup]
        restores = self.random.sample(range(2, DAYS - 12), 2)
        for n in range(DAYS):
            self.customers_pay(slowly=self.random.random() < 0.8)
            (self.restore_backup if n in restores else self.random.choice(acts))()
            self.move_to(self.day + datetime.timedelta(1))
            self.at_rest()
            self.assertTrue(all(ask(p, "pin", "ls", owner=owner) for owner in PAYERS), f"day {n}")

        for period in ("2031-01", "2031-02"):
            for owner in PAYERS:
                self.post(owner, "", period=period)
            self.at_rest()
        self.customers_pay(slowly=False)
        self.chain.mine(3)
        right = self.factor * PER_MONTH * (Fraction(12, 31) + Fraction(self.day.day, 28))
        received = {
            "card": Fraction(sum(i.get("amount_paid", 0) for i in self.stripe.invoices.values()), 100),
            "wallet": Fraction(sum(amount for _, amount in self.chain.transfers), 10**6),
        }
        for owner in PAYERS:

            def books(owner=owner):
                invoices = self.invoices(owner)
                billed = sum(Fraction(i["total"]) for i in invoices if i["status"] != "void")
                return billed, *(sum(Fraction(i.get(n, 0)) for i in invoices) for n in ("balance", "unused_credit"))

            expected = (right, 0, received[owner] - right)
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
