#!/usr/bin/env python3
"""Usage, prices and invoices of a whole server, whose clock the test moves."""
import concurrent.futures
import datetime
import json
import os
import pathlib
import re
import subprocess
import time
from fractions import Fraction

import servers
from servers import Pinfold, cid_of, until

SKEW_CLOCK = os.environ.get("SKEW_CLOCK", str(servers.ROOT / "build/test/lib/libskew_clock.so"))
GIB_MONTH = 2**30 * 30 * 86400


def ask(p, *args, owner="acme"):
    return [json.loads(line) for line in p.cli(*args, "--owner", owner, "--json").stdout.splitlines()]


def restart_on(p, day):
    p.kill()
    noon = datetime.datetime.fromisoformat(f"{day}T12:00:00+00:00").timestamp()
    p.up_env = p.env(key=False, LD_PRELOAD=SKEW_CLOCK, SKEW_S=str(int(noon - time.time())),
                     ASAN_OPTIONS="verify_asan_link_order=0")
    p.start()


class Billing(servers.Story):
    def server(self):
        return Pinfold(self.dir / self._testMethodName, [self.fake().url])

    def test_the_manual_leads_to_a_paid_invoice(self):
        p = self.server().start()
        script = re.search(r"```sh\n(.*?)```", (servers.ROOT / "docs/operating/billing.md").read_text(), re.S)[1]
        path = f"{pathlib.Path(servers.PROGRAM).parent}:{os.environ['PATH']}"
        subprocess.run(["sh", "-ec", script], env=p.env(PATH=path), cwd=self.dir, check=True)
        [invoice] = ask(p, "invoice", "ls")
        self.assertEqual(invoice["status"], "paid")
        self.assertIn(invoice["total"], (self.dir / "invoice.html").read_text())
        self.assertIn("already paid", p.cli("invoice", "void", invoice["number"], "--owner", "acme", code=1).stderr)
        self.assertIn("&#60;b&#62;", p.cli("invoice", "show", ask(p, "invoice", "issue", owner="<b>")[0]["number"],
                                           "--owner", "<b>", "--html").stdout)
        self.assertIn("decimal number", p.cli("price", "set", "x", "--currency", "USD", "--rate", "1e3", code=1).stderr)

        key = p.owner_key("acme", "read")
        p.cli("role", "add", "key:" + key.split("_")[2], "billing", "--owner", "acme")
        self.assertEqual(p.ask("GET", "/v1/invoices", key=key).status, 200)
        for route in ("prices", "prices/default/assign", "invoices", "invoices/x/void", "invoices/x/mark-paid"):
            self.assertEqual(p.ask("POST", f"/v1/{route}", key=key).status, 403, route)

    def test_replicas_are_metered_on_a_cluster_store(self):
        scylla = servers.FakeScylla("--nodes", 1)
        self.addCleanup(scylla.stop)
        kubos = [self.fake("--id", servers.peer_id(name)).url for name in "ab"]
        p = Pinfold(self.dir / "cql", kubos, store="scylla", scylla_hosts="127.0.0.1", scylla_port=str(scylla.port),
                    scylla_replication="{'class': 'SimpleStrategy', 'replication_factor': 1}").start()
        self.addCleanup(p.kill)

        def metered(copies):
            check = p.ask("GET", "/v1/usage/check").json
            return check["consistent"] and 0 < int(check["metered_bytes"]) * copies == int(
                check["metered_replica_bytes"])

        pin = p.pin(cid_of("copies"))
        until(lambda: metered(1), "one copy is metered", patience=30)
        p.cli("pin", "update", pin, "--replicas", "2")
        until(lambda: metered(2), "two copies are metered", patience=30)
        p.unpin(pin)
        self.assertEqual(p.ask("GET", "/v1/usage/check").json["metered_replica_bytes"], "0")

    def test_a_month_with_kills_a_shared_cid_and_a_price_change(self):
        p = self.server()
        restart_on(p, "2031-01-10")
        keys = {owner: p.owner_key(owner) for owner in ("acme", "rival")}
        pins = {owner: p.pin(cid_of("shared"), key) for owner, key in keys.items()}
        for owner in keys:
            until(lambda owner=owner: ask(p, "usage", owner=owner)[-1]["bytes"], "the pin is metered")
        size = p.ask("GET", "/v1/usage", key=keys["acme"]).json["bytes"]
        token = ("price", "set", "default", "--currency", "FIL", "--decimals", "18")
        p.cli(*token, "--effective", "2031-01-01", "--tier", "1=7", "--rate", "3")
        p.cli(*token, "--effective", "2031-01-16", "--tier", "1=7", "--rate", "0.5", "--volume")
        restart_on(p, "2031-01-20")
        p.unpin(pins["acme"], keys["acme"])
        restart_on(p, "2031-02-02")

        days = [int(day["byte_seconds"]) for day in ask(p, "usage", "--from", "2031-01-01", "--to", "2031-01-31")]
        self.assertEqual(days[:9] + days[10:19] + days[20:], [0] * 9 + [size * 86400] * 9 + [0] * 11)
        self.assertTrue(0 < days[9] <= size * 43201 and size * 43199 <= days[19] < size * 86400)
        self.assertEqual(ask(p, "usage", owner="rival")[0]["byte_seconds"], str(size * 86400))
        self.assertTrue(all(ask(p, "usage", "check", owner=owner)[0]["consistent"] for owner in keys))

        until(lambda: ask(p, "invoice", "ls"), "the monthly run has issued the invoice", patience=30)
        first_tier = 15 * 86400
        charges = [first_tier * 7, (sum(days[:15]) - first_tier) * 3, Fraction(sum(days[15:]), 2)]
        expected = sum(round(Fraction(charge) * 10**18 / GIB_MONTH) for charge in charges)
        p.cli(*token, "--effective", "2031-01-01", "--rate", "0")

        def issue(_):
            return p.ask("POST", "/v1/invoices", headers={"Pinfold-Owner": "acme"}, period="2031-01").status

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            self.assertEqual(sorted(pool.map(issue, range(4))), [200, 400, 400, 400])
        restart_on(p, "2031-03-01")
        self.assertEqual([(i["kind"], i["status"], Fraction(i["total"]) * 10**18) for i in ask(p, "invoice", "ls")],
                         [("invoice", "past_due", expected), ("credit_note", "issued", -expected)])


if __name__ == "__main__":
    servers.main()
