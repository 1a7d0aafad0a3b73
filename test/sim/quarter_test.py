#!/usr/bin/env python3
"""quarter_test.py SIM_QUARTER SEEDS: computes a simulated quarter's invoices independently, and compares them.

The times at which pins were confirmed come from the raw usage events. These must agree with what the users had asked
for whenever the world was at rest. Everything else follows docs/operating/billing.md.
"""

import datetime
import itertools
import json
import struct
import subprocess
import sys
import unittest
from fractions import Fraction

GIB, TIB, PIB, DAY = 2**30, 2**40, 2**50, 86400
DAYS = [datetime.date(2031, 1, 1) + datetime.timedelta(i) for i in range(90)]
TIERS = [{"up_to": 10 * TIB, "rate": "0.031"}, {"up_to": 100 * PIB, "rate": "0.0177"}, {"rate": "0.009"}]
FILL = [{"from_percent": 0, "multiplier": "0.95"}, {"from_percent": 10, "multiplier": "1.3333"}]
PRICES = [
    {"price": {"name": "default", "currency": "USD", "effective": "2031-01-01", "tiers": TIERS, "included": TIB}},
    {
        "price": {
            "name": "default",
            "currency": "USD",
            "effective": "2031-02-11",
            "tiers": TIERS,
            "volume": True,
            "minimum": "2500.00",
            "fill": FILL,
        }
    },
    {
        "price": {
            "name": "token",
            "currency": "FIL",
            "decimals": 18,
            "effective": "2031-01-01",
            "per_replica": True,
            "tiers": [{"rate": "0.000000123456789012"}],
            "fill": FILL,
        },
        "owner": "bob",
    },
    {
        "price": {
            "name": "token",
            "currency": "FIL",
            "decimals": 18,
            "effective": "2031-03-17",
            "per_replica": True,
            "tiers": TIERS,
        }
    },
]
TAX = {"ada": "8.875", "bob": "19", "eve": "0"}
ACCOUNTS = [{"owner": owner, "account": {"start": "2031-01-01", "tax_rate": rate}} for owner, rate in TAX.items()]


def histories(events):
    """{pin: [(microseconds, bytes, bytes of all copies)]}, oldest first, by docs/development/formats.md."""
    found, versions = {}, {}
    for at, event_id, body in events:
        pin, size_before, size, copies_before, copies, in_cluster = struct.unpack_from(">16sQQHHB", bytes.fromhex(body))
        history = found.setdefault(pin.hex(), [(0, 0, 0)])
        if not in_cluster:
            _, logical, replicated = history[-1]
            history.append((at, logical + size - size_before, replicated + size * copies - size_before * copies_before))
        elif event_id[:16] >= versions.get(pin, ""):
            versions[pin] = event_id[:16]
            history.append((at, size, size * copies))
    return found


def held_at(pins, at):
    levels = {pin: [level[1:] for level in history if level[0] <= at][-1] for pin, history in pins.items()}
    return {pin: level for pin, level in levels.items() if any(level)}


def byte_seconds(pins, day):
    """(logical, of all copies)"""
    start = (day - datetime.date(1970, 1, 1)).days * DAY
    logical = replicated = 0
    for history in pins.values():
        ends = [at // 10**6 for at, _, _ in history[1:]] + [start + DAY]
        for (at, size, all_copies), end in zip(history, ends, strict=True):
            seconds = max(0, min(end, start + DAY) - max(at // 10**6, start))
            logical += size * seconds
            replicated += all_copies * seconds
    return logical, replicated


def price_on(owner, day):
    name = "token" if owner == "bob" else "default"
    return [p["price"] for p in PRICES if p["price"]["name"] == name and p["price"]["effective"] <= str(day)][-1]


def charge(price, used, fills, days_in_month):
    """In minor units, for {day: byte-seconds}. Python rounds a Fraction half to even."""
    unit, seconds, total = 10 ** price.get("decimals", 2), len(used) * DAY, sum(used.values())
    average = max(0, Fraction(total, seconds) - price.get("included", 0))
    limits = [0] + [tier.get("up_to", 2**70) for tier in price["tiers"]]
    amount = 0
    for (low, high), tier in zip(itertools.pairwise(limits), price["tiers"], strict=True):
        stored = average * (low < average <= high) if price.get("volume") else max(0, min(average, high) - low)
        amount += round(Fraction(stored) / GIB * len(used) / 30 * Fraction(tier["rate"]) * unit)
    levels = price.get("fill", []) if amount else []
    bounds = [level["from_percent"] for level in levels] + [101]
    amount += sum(
        round(
            amount
            * (Fraction(level["multiplier"]) - 1)
            * sum(n for day, n in used.items() if low <= fills.get(str(day), -1) < high)
            / total
        )
        for (low, high), level in zip(itertools.pairwise(bounds), levels, strict=True)
    )
    return max(amount, round(Fraction(price.get("minimum", 0)) * unit * len(used) / days_in_month))


def invoices(owner, pins, fills):
    found = {}
    for month, group in itertools.groupby(DAYS, lambda day: str(day)[:7]):
        days, total = list(group), 0
        for price, span in itertools.groupby(days, lambda day: price_on(owner, day)):
            used = {day: byte_seconds(pins, day)[price.get("per_replica", 0)] for day in span}
            total += Fraction(charge(price, used, fills, len(days)), 10 ** price.get("decimals", 2))
        if total:
            unit = 10 ** price.get("decimals", 2)
            found[f"{month}-001"] = total + Fraction(round(total * Fraction(TAX[owner]) / 100 * unit), unit)
    return found


class Quarter(unittest.TestCase):
    def check_events(self, owner, pins, bursts):
        previous = {}
        for burst in bursts:
            asked = {pin: (size, size * n) for pin, (whose, size, n) in burst["pins"].items() if whose == owner}
            self.assertEqual(held_at(pins, burst["begin"] - 1), previous)
            self.assertEqual(held_at(pins, burst["end"]), asked)
            previous = asked

    def check_balances(self, theirs, totals, paid):
        """Payments cover the oldest invoices first."""
        for number, total in totals.items():
            self.assertEqual(Fraction(theirs[number]["balance"]), max(0, total - paid))
            self.assertEqual(theirs[number]["status"] == "paid", paid >= total)
            paid = max(0, paid - total)
        self.assertEqual(sum(Fraction(i.get("unused_credit", 0)) for i in theirs.values()), paid)

    def test_invoices_and_rollups_are_exact(self):
        for seed in range(1, int(sys.argv[2]) + 1):
            given = json.dumps(PRICES + ACCOUNTS)
            out = subprocess.run([sys.argv[1], str(seed)], input=given, text=True, stdout=subprocess.PIPE, check=True)
            run = json.loads(out.stdout)
            fills = {day: record["percent"] for day, record in run["fills"].items()}
            self.assertTrue(fills and run["payments"])
            serials = sorted(i["serial"] for theirs in run["owners"].values() for i in theirs["invoices"].values())
            self.assertEqual(serials, list(range(1, len(serials) + 1)))
            self.assertIn(2**60, {pin[1] for burst in run["bursts"] for pin in burst["pins"].values()})
            for owner, theirs in run["owners"].items():
                with self.subTest(seed=seed, owner=owner):
                    pins = histories(theirs["events"])
                    self.check_events(owner, pins, run["bursts"])
                    self.assertEqual(
                        [tuple(map(int, day)) for day in theirs["rollups"]], [byte_seconds(pins, day) for day in DAYS]
                    )
                    self.assertEqual(
                        {number: Fraction(i["total"]) for number, i in theirs["invoices"].items()},
                        invoices(owner, pins, fills),
                    )
                    paid = sum(Fraction(amount) for payer, amount in run["payments"] if payer == owner)
                    self.check_balances(theirs["invoices"], invoices(owner, pins, fills), paid)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
