#!/usr/bin/env python3
"""Mixes payments, credits, voids, provider errors, refused mail, restores and clock jumps by seed, and counts money.

The paying owners add, replace, rezone, download and remove pins, and are charged for their bytes, with a minimum.  The
test keeps its own record of what they stored and were served, which a restore sets back with the store.  The owner
"late" has no price for its first days.  BILLING_SEEDS chooses the seeds.
"""

import collections
import copy
import datetime
import json
import os
import random
import re
import shutil
from fractions import Fraction

import servers
from payments import PAYER, ask, noon, restart_at
from restores import back_up, restore
from servers import cid_of, until
from shop import MailShop, inline_cid

OWNERS = {"card": ("stripe", "USD"), "wallet": ("evm", "USDC"), "debtor": ("manual", "USD"), "late": ("manual", "USD")}
PAYERS = ("card", "wallet")
FIRST = datetime.date(2031, 1, 20)
LATE_PRICE = datetime.date(2031, 1, 25)
STRANGER = f"0x{'2' * 40}"
WRITES = [f"POST /v1/{path}" for path in ("invoices", "invoiceitems", "invoices/ID/finalize", "credit_notes/ID")]
DAYS = 22
PER_MONTH = 31 * 28  # a whole amount for each day of January and February
PIN_BYTES, DAY_S = 1000, 86400


class Mix(MailShop):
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
                "traffic_rate": str(self.factor * 2**30),
                "traffic_cap": 2**20,
                "due_days": 0,
            }
            if owner == "late":
                price["effective"] = str(LATE_PRICE)
            self.assertEqual(self.p.ask("POST", "/v1/prices", price).status, 200)

    def at_rest(self):
        def rests(invoice):
            state = invoice.get("payment", {}).get("status")
            if "serial" not in invoice:  # a credit note from Stripe gets it in a second step
                return False
            if invoice["status"] in ("issued", "past_due"):
                return invoice["provider"] == "manual" or state in ("open", "pending", "paid")
            return invoice["provider"] == "manual" or state in ("paid", "void", "deferred")

        self.chain.mine(3)
        self.chain.down, self.stripe.errors, self.stripe.refused = False, {}, set()
        until(lambda: self.chain.mine(1) or all(rests(i) for o in PAYERS for i in self.invoices(o)), "all is at rest")

    def customers_pay(self, slowly):
        """A slow debit stays on its way for days, and a slow transfer is only a part."""
        for theirs in list(self.stripe.invoices.values()):
            if theirs["status"] == "open":
                self.stripe.attempt(theirs, "processing") if slowly else self.stripe.pay(theirs)
        asked = [i for i in self.invoices("wallet") if i["status"] != "void" and "url" in i.get("payment", {})]
        billed = sum(Fraction(i["total"]) for i in self.invoices("wallet") if i["status"] != "void")
        owed = billed * 10**6 - sum(n for block, n in self.chain.transfers if self.chain.payers[block] == PAYER)
        if asked and owed > 0:
            self.chain.transfer(int(owed) // 10**6 // 2 * 10**6 + 10**6 if slowly else int(owed))

    def pin_ids(self, owner):
        return {pin["id"] for pin in self.p.ask("GET", "/v1/pins", key=self.keys[owner]).json["pins"]}

    def live_pins(self, owner):
        return [pin for pin, (_, removed) in self.stored[owner].items() if not removed]

    def add_pin(self, owner, cid):
        reply = self.p.ask("POST", "/v1/pins", {"cid": cid}, self.keys[owner])
        if reply.status == 409:  # an owner who pays slowly is restricted
            return None
        pin = reply.json["id"]
        until(lambda: self.p.status(pin, self.keys[owner]) == "pinned", "it is pinned")
        self.stored[owner][pin] = (self.day, None)
        return pin

    def remove_pin(self, owner, pin):
        self.p.unpin(pin, self.keys[owner])
        until(lambda: pin not in self.pin_ids(owner), "it is removed")
        self.stored[owner][pin] = (self.stored[owner][pin][0], self.day)

    def rezone_pin(self, owner, pin):
        """Its copy stays.  It is not changed again, because a restore could not bring a removed copy back."""
        self.fixed.add(pin)
        reply = self.p.ask("PATCH", f"/v1/pins/{pin}", {"zones": ["nowhere"]}, self.keys[owner])
        self.assertIn(reply.status, (200, 202, 409), reply.body)

    def replace_pin(self, owner, pin):
        cid = cid_of(self.random.random())
        reply = self.p.ask("POST", f"/v1/pins/{pin}/replace", {"cid": cid}, self.keys[owner])
        if reply.status == 409:
            return
        new = reply.json["id"]
        until(lambda: self.p.status(new, self.keys[owner]) == "pinned", "it is pinned")
        self.stored[owner] |= {pin: (self.stored[owner][pin][0], self.day), new: (self.day, None)}
        charged = PIN_BYTES * len(self.live_pins(owner))
        until(lambda: self.p.ask("GET", "/v1/usage", key=self.keys[owner]).json["bytes"] == charged, "the old one ends")

    def change_pins(self):
        owner = self.random.choice(PAYERS)
        free = [pin for pin in self.live_pins(owner) if pin not in self.fixed]
        if not free or self.random.random() < 0.4:
            self.add_pin(owner, cid_of(self.random.random()))
        else:
            self.random.choice([self.remove_pin, self.rezone_pin, self.replace_pin])(owner, self.random.choice(free))

    def download(self):
        for owner in (self.random.choice(PAYERS), "late"):
            reply = self.p.ask("GET", f"/v1/pins/{self.inline[owner]}/content", key=self.keys[owner])
            self.assertEqual(reply.body.decode(), owner)
            self.served[owner][self.day] += len(owner)

    def bytes_served(self, owner, first, last):
        return sum(n for day, n in self.served[owner].items() if first <= day <= last)

    def byte_seconds(self, owner, first, last):
        """The pins changed within an hour after noon, and the store knows the second."""
        start, end = noon(first) - DAY_S // 2, noon(last) + DAY_S // 2
        spans = [(noon(added), noon(removed) if removed else end) for added, removed in self.stored[owner].values()]
        expected = PIN_BYTES * sum(max(0, min(to, end) - max(since, start)) for since, to in spans)
        days = self.p.ask("GET", "/v1/usage/daily", key=self.keys[owner], **{"from": first, "to": last}).json["days"]
        used = sum(int(day["byte_seconds"]) for day in days)
        self.assertAlmostEqual(used, expected, delta=PIN_BYTES * 3600 * len(spans))
        return used

    def right_charge(self, owner, first, last):
        """For days of one month."""
        used, served = self.byte_seconds(owner, first, last), self.bytes_served(owner, first, last)
        minimum = Fraction(PER_MONTH * ((last - first).days + 1), 31 if first.month == 1 else 28)
        return round(self.factor * max(minimum, Fraction(used, 30 * DAY_S)), 2) + self.factor * served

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

    def credit_in_dashboard(self):
        for theirs in [i for i in self.stripe.invoices.values() if i["status"] == "open"][-1:]:
            self.discounts += filter(None, [self.stripe.credit(theirs, 100)])

    def unmatched(self):
        return [json.loads(line) for line in self.p.cli("payment", "ls", "--unmatched", "--json").stdout.splitlines()]

    def stranger_pays(self):
        """The operator assigns an earlier transfer of that kind."""
        for transfer in self.unmatched()[:1]:
            invoice = [i for i in self.invoices("wallet") if i["kind"] == "invoice" and i["status"] != "void"][-1:]
            for serial in [str(i["serial"]) for i in invoice]:
                self.p.cli("payment", "assign", serial, transfer["id"])
        self.chain.transfer(self.random.randint(2, 9) * 10**6, payer=STRANGER)

    def break_providers(self):
        step = self.random.choice(["POST /v1/invoices", "POST /v1/invoiceitems", "POST /v1/invoices/ID/finalize"])
        self.stripe.errors, self.chain.down = {step: self.random.choice(["before", "after"])}, True
        self.post("card", "")

    def refuse_writes(self):
        self.stripe.refused = set(self.random.sample(WRITES, 2))
        self.post("card", "")

    def change_address(self):
        address = self.random.choice(["a@example.org", "nobody@example.org", "relay@example.org"])
        owner = self.random.choice(PAYERS)
        ask(self.p, "account", "set", "--email", address, owner=owner)
        self.post(owner, "")

    def check_delivery(self):
        """Every amount that is owed has reached its owner, or is an attention item."""

        def silent():
            mailed = {message["Subject"] for message in self.smtp.messages("Invoice")}
            unreached = {s["id"] for s in self.attention("mail_undelivered").get("affected", [])}
            failing = {(s["owner"], s["id"]) for s in self.attention("invoices_failing").get("affected", [])}
            owed = [i for owner in OWNERS.keys() - unreached for i in self.invoices(owner) if Fraction(i["balance"])]
            unmailed = [i for i in owed if f"Invoice {i.get('serial')} for {i['period']}" not in mailed]
            return [i for i in unmailed if (i["owner"], i["number"]) not in failing]

        try:
            until(lambda: not silent(), "each invoice is delivered or reported")
        finally:
            self.assertEqual(silent(), [])

    def jump_the_clock(self):
        self.p.stop()
        restart_at(self.p, noon(self.day + datetime.timedelta(self.random.choice([-400, 400]))))

    def take_backup(self):
        shutil.rmtree(self.p.dir.parent / "backup", ignore_errors=True)
        back_up(self.p)
        self.backed_up = copy.deepcopy((self.stored, self.served))

    def restore_backup(self):
        self.at_rest()
        last = max([i.get("serial", 0) for owner in OWNERS for i in self.invoices(owner)] + [self.last_serial])
        restore(self.p)
        self.stored, self.served = copy.deepcopy(self.backed_up)
        self.move_to(self.day)
        self.set_prices()
        self.p.cli("invoice", "reconcile")
        self.p.cli("billing", "resume", "--yes", "--last-serial", str(last + 1))
        self.last_serial = last + 1

    def check_gap(self):
        """What "late" stored and was served in January is billed or reported."""
        last = FIRST.replace(day=31)
        self.post("late", "", period="2031-01")
        [gap] = self.await_attention("usage_unbilled")["affected"]
        figures = re.match(r"(\d+) byte-seconds and (\d+) bytes served from (.+) to (.+) have no price", gap["detail"])
        self.assertTrue(figures, gap)
        self.assertEqual((gap["id"], *figures.groups()[2:]), ("late", str(FIRST), "2031-01-24"))
        self.assertEqual(
            int(figures[1]) + self.byte_seconds("late", LATE_PRICE, last), self.byte_seconds("late", FIRST, last)
        )
        self.assertEqual(
            int(figures[2]) + self.bytes_served("late", LATE_PRICE, last), self.bytes_served("late", FIRST, last)
        )
        billed = sum(Fraction(i["total"]) for i in self.invoices("late") if i["period"] == "2031-01")
        self.assertEqual(billed, self.right_charge("late", LATE_PRICE, last))

    def run_seed(self, seed):
        self.random, self.factor, self.last_serial = random.Random(seed), 2, 0
        options = {"billing_debt_restrict_days": "1", "billing_debt_unpin_days": "7", "billing_debt_unpin": "on"}
        p = self.start(FIRST, **options)
        self.set_prices()
        self.keys, self.stored = {owner: p.owner_key(owner) for owner in OWNERS}, {owner: {} for owner in OWNERS}
        self.served, self.discounts = collections.defaultdict(collections.Counter), []
        self.inline = {owner: self.add_pin(owner, inline_cid(owner)) for owner in OWNERS}
        self.fixed = set(self.inline.values())
        p.cli("price", "assign", "late", "--owner", "late", code=1)
        for owner in OWNERS:
            ask(p, "account", "set", "--email", "a@example.org", "--payer", PAYER, owner=owner)
            p.cli(
                "price", "assign", owner, "--owner", owner, "--effective", str(LATE_PRICE if owner == "late" else FIRST)
            )
            self.post(owner, "")
        ask(p, "account", "set", "--hold", "true", owner="late")
        self.download()
        self.move_to(self.day)  # a stop writes the traffic
        self.take_backup()
        acts = [self.issue_some, self.change_price, self.void_one, self.break_providers]
        acts = (acts + [self.credit_in_dashboard, self.stranger_pays]) * 2
        acts += [self.jump_the_clock, self.take_backup]
        refusals = dict(zip(range(seed % 3, DAYS, 3), [self.refuse_writes, self.change_address] * DAYS, strict=False))
        restores = self.random.sample(range(2, DAYS - 12), 2)
        for n in range(DAYS):
            self.customers_pay(slowly=self.random.random() < 0.8)
            self.change_pins()
            if n in refusals:
                refusals[n]()
                self.check_delivery()
            act = self.restore_backup if n in restores else self.random.choice(acts)
            act()
            if act != self.jump_the_clock:
                self.download()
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
        self.chain.transfer(10**6, payer=STRANGER)
        self.chain.mine(3)
        last_transfer = f"0x{self.chain.transfers[-1][0]:064x}"
        until(lambda: last_transfer in [t["transaction"] for t in self.unmatched()], "the whole chain is scanned")
        listed = sum(Fraction(transfer["amount"]) for transfer in self.unmatched())
        standing = {i.get("payment", {}).get("id") for i in self.invoices("card") if i["status"] != "void"}
        discounts = {
            "card": sum(n["invoice"] in standing and n["status"] != "void" for n in self.discounts),
            "wallet": 0,
        }
        received = {
            "card": Fraction(sum(i.get("by_card", 0) for i in self.stripe.invoices.values()), 100),
            "wallet": Fraction(sum(amount for _, amount in self.chain.transfers), 10**6) - listed,
        }
        months = ((FIRST, FIRST.replace(day=31)), (last.replace(day=1), last))
        for owner in PAYERS:
            right = sum(self.right_charge(owner, *month) for month in months) - discounts[owner]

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
        self.check_delivery()
        self.check_gap()
        serials = [i["serial"] for owner in OWNERS for i in self.invoices(owner)]
        self.assertEqual(len(serials), len(set(serials)))
        until(lambda: not ask(p, "pin", "ls", owner="debtor"), "the owner who never paid has lost its pin")


for number in map(int, os.environ.get("BILLING_SEEDS", "1,2,3").split(",")):
    setattr(Mix, f"test_seed_{number}", lambda self, seed=number: self.run_seed(seed))

if __name__ == "__main__":
    servers.main()
