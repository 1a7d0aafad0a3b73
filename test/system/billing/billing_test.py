#!/usr/bin/env python3
"""Usage, prices and invoices of a whole server, whose clock the test moves."""

import concurrent.futures
import json
import os
import pathlib
import re
import subprocess
import time
from fractions import Fraction

import servers
from payments import ask, issue, restart_on
from servers import Pinfold, cid_of, stays, until

GIB_MONTH = 2**30 * 30 * 86400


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
        self.assertEqual(Fraction(invoice["tax"]), Fraction(round(Fraction(invoice["net"]) * 19), 100))
        self.assertIn(invoice["total"], (self.dir / "invoice.html").read_text())
        self.assertIn("already paid", p.cli("invoice", "void", invoice["number"], "--owner", "acme", code=1).stderr)
        self.assertIn(
            "&#60;b&#62;",
            p.cli(
                "invoice", "show", ask(p, "invoice", "issue", owner="<b>")[0]["number"], "--owner", "<b>", "--html"
            ).stdout,
        )
        self.assertIn("decimal number", p.cli("price", "set", "x", "--currency", "USD", "--rate", "1e3", code=1).stderr)

        yen = ("price", "set", "yen", "--currency", "JPY", "--rate", "1", "--provider", "stripe")
        self.assertIn(
            "0 decimal places",
            p.cli(*yen, "--decimals", "2", code=1).stderr,
        )
        self.assertRegex(
            p.cli("usage", "--owner", "acme", "--csv").stdout, r"\Aday,bytes,.*\n(\d{4}-\d\d-\d\d,0,0,0\n)+\Z"
        )

        key = p.owner_key("acme", "read")
        p.cli("role", "add", "key:" + key.split("_")[2], "billing", "--owner", "acme")
        self.assertEqual(p.ask("GET", "/v1/invoices", key=key).status, 200)
        for route in (
            "prices",
            "prices/default/assign",
            "invoices",
            "invoices/x/void",
            "invoices/x/mark-paid",
            "usage/recompute",
        ):
            self.assertEqual(p.ask("POST", f"/v1/{route}", key=key).status, 403, route)
        self.assertEqual(p.ask("PATCH", "/v1/account", {"hold": True}, key=key).status, 403)

    def test_the_spend_dashboard_finds_its_columns(self):
        p = self.server().start()
        issue(p, "acme", "manual")
        key = p.owner_key("grafana", "read")
        p.cli("role", "add", "key:" + key.split("_")[2], "billing", "--all-owners")
        panels = json.loads((servers.ROOT / "deploy/grafana/spend.json").read_text())["panels"]
        self.assertTrue(panels)
        for [query] in (panel["targets"] for panel in panels):
            headers = {h["key"]: h["value"].replace("${owner}", "acme") for h in query["url_options"]["headers"]}
            url = re.sub(r"\${__(from|to):date:YYYY-MM-DD}", time.strftime("%Y-%m-%d", time.gmtime()), query["url"])
            reply = p.ask("GET", url, key=key, headers=headers).json
            row = reply[query["root_selector"]][0] if query["root_selector"] else reply
            self.assertLessEqual({column["selector"] for column in query["columns"]}, set(row), url)

    def test_an_owner_whose_month_cannot_be_closed_is_retried_alone(self):
        p = self.server()
        restart_on(p, "2031-01-10")
        for owner in ("acme", "rival"):
            ask(p, "account", "set", "--start", "2031-01-01", owner=owner)
        for name, currency in (("default", "USD"), ("euro", "EUR")):
            p.cli(
                "price",
                "set",
                name,
                "--currency",
                currency,
                "--rate",
                "1",
                "--minimum",
                "5",
                "--effective",
                "2031-01-01",
            )
        p.cli("price", "assign", "euro", "--owner", "acme")
        self.assertEqual(
            [ask(p, "account", "show", owner=o)[0]["price"] for o in ("acme", "rival")], ["euro", "default"]
        )
        restart_on(p, "2031-02-02")
        until(lambda: "another currency on 2031-01-10" in p.log.read_text(), "the conflict is logged")
        [invoice] = until(lambda: ask(p, "invoice", "ls", owner="rival"), "the other owner is invoiced")
        ask(p, "invoice", "void", invoice["number"], owner="rival")
        p.cli("price", "assign", "euro", "--owner", "acme", "--effective", "2031-01-01")
        p.stop()
        p.start()
        self.assertEqual(until(lambda: ask(p, "invoice", "ls"), "it is invoiced now")[0]["currency"], "EUR")
        stays(lambda: len(ask(p, "invoice", "ls", owner="rival")) == 1, "the void invoice is not replaced", 1)

    def test_replicas_are_metered_on_a_cluster_store(self):
        scylla = servers.FakeScylla("--nodes", 1)
        self.addCleanup(scylla.stop)
        kubos = [self.fake("--id", servers.peer_id(name)).url for name in "ab"]
        p = Pinfold(
            self.dir / "cql",
            kubos,
            store="scylla",
            scylla_hosts="127.0.0.1",
            scylla_port=str(scylla.port),
            scylla_replication="{'class': 'SimpleStrategy', 'replication_factor': 1}",
        ).start()
        self.addCleanup(p.kill)

        def metered(copies):
            check = p.ask("GET", "/v1/usage/check").json
            return check["consistent"] and 0 < int(check["metered_bytes"]) * copies == int(
                check["metered_replica_bytes"]
            )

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
        ask(p, "account", "set", "--start", "2031-01-01")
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

        ask(p, "usage", "recompute")
        self.assertEqual(sum(int(day["byte_seconds"]) for day in ask(p, "usage", "--from", "2030-12-01")), sum(days))

        until(lambda: ask(p, "invoice", "ls"), "the monthly run has issued the invoice", patience=30)
        first_tier = 15 * 86400
        charges = [first_tier * 7, (sum(days[:15]) - first_tier) * 3, Fraction(sum(days[15:]), 2)]
        expected = sum(round(Fraction(charge) * 10**18 / GIB_MONTH) for charge in charges)
        for day in ("2031-01-01", "2031-01-16"):
            p.cli(*token, "--effective", day, "--rate", "0")

        def request(_):
            return p.ask("POST", "/v1/invoices", headers={"Pinfold-Owner": "acme"}, period="2031-01").status

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            self.assertEqual(sorted(pool.map(request, range(4))), [200, 400, 400, 400])
        restart_on(p, "2031-03-01")
        self.assertEqual(
            [(i["kind"], i["status"], Fraction(i["total"]) * 10**18) for i in ask(p, "invoice", "ls")],
            [("invoice", "credited", expected), ("credit_note", "credited", -expected)],
        )


if __name__ == "__main__":
    servers.main()
