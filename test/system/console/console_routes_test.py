"""The routes and parameters that the console's pages are built on."""

import json

import servers
from distributed import two_servers
from servers import Pinfold, cid_of, peer_id, until


class Routes(servers.Story):
    def serve(self, nodes: int = 1, **options: str) -> Pinfold:
        self.kubos = {peer_id(str(n)): self.fake("--id", peer_id(str(n))) for n in range(nodes)}
        p = Pinfold(self.dir / self._testMethodName, [kubo.url for kubo in self.kubos.values()], **options).start()
        self.addCleanup(p.stop)
        p.await_nodes(nodes)
        return p

    def test_the_summary_covers_all_owners_and_finds_pins_in_danger(self) -> None:
        p = self.serve(2, peer_grace="1h", peer_suspect_after="30s", peer_down_after="1h")
        key = p.owner_key("acme")
        single, double = p.pin(cid_of("single"), key, name="only one"), p.pin(cid_of("double"), replicas=2)
        until(lambda: (p.status(single, key), p.status(double)) == ("pinned", "pinned"), "both are pinned")

        def summary() -> dict:
            return p.ask("GET", "/v1/summary").json

        def counts() -> list[int]:
            found = summary()
            return [found[kind]["count"] for kind in ("lost", "unavailable", "damaged")]

        self.assertEqual((summary()["pins"]["pinned"], summary()["complete"], counts()), (2, True, [0, 0, 0]))
        self.assertEqual(p.ask("GET", "/v1/summary", key=key).status, 403)
        holder = p.ask("GET", f"/v1/pins/{single}", key=key).json["copies"][0]["peer"]
        for kubo in self.kubos.values():
            kubo.fault("fail", on="pin/add", text="no-provider")
        self.kubos[holder].stop()
        until(lambda: counts() == [0, 1, 0], "the single copy is out of reach")
        example = {"id": single, "owner": "acme", "cid": cid_of("single"), "name": "only one"}
        self.assertEqual(summary()["unavailable"]["examples"], [example])
        p.cli("peer", "rm", holder, "--lost")
        until(lambda: counts() == [1, 0, 0], "it is lost")
        p.unpin(single, key)
        self.assertEqual(counts(), [0, 0, 0])

    def test_a_list_is_read_without_pinning(self) -> None:
        p = self.serve()
        a, b, c = map(cid_of, "abc")

        def parse(text: str | bytes) -> servers.Reply:
            return p.ask("POST", "/v1/bulk/parse", raw=text, headers={"Content-Type": "text/plain"})

        table = parse(f"name,cid,colour\nfirst,{a},red\n\nsecond,ipfs://{b},blue\nthird,/ipfs/{c}/below,green\n").json
        self.assertEqual(
            table["entries"],
            [{"line": 2, "pin": {"cid": a, "name": "first"}}, {"line": 4, "pin": {"cid": b, "name": "second"}}],
        )
        self.assertEqual([remark["line"] for remark in table["refused"]], [5])
        self.assertIn("colour", table["notes"][0]["detail"])
        self.assertEqual(len(parse(json.dumps([a, b, c])).json["entries"]), 3)
        for text in (f"{a}\nhello world", f'{a}\n{{"cid": 7}}', f'{a}\n{{"name": "none"}}'):
            found = parse(text).json
            self.assertEqual((len(found["entries"]), [remark["line"] for remark in found["refused"]]), (1, [2]))
        self.assertEqual(parse("").json, {"entries": [], "refused": [], "notes": []})
        self.assertEqual(parse(f"{a},{b},{c}").json["entries"], [{"line": 1, "pin": {"cid": x}} for x in (a, b, c)])
        self.assertIn("several columns", parse(f"1,{a},x").json["detail"])
        self.assertIn("1001 lines cannot be read", parse(f"{a}\n" + f"/ipfs/{a}/x\n" * 1001).json["detail"])
        self.assertRegex(parse(f"{a}\n".encode() + b"\xff\x00\n").json["detail"], "byte 60 .* is not UTF-8")
        self.assertEqual(p.ask("GET", "/v1/pins").json["pins"], [])

    def test_the_audit_log_is_read_newest_first(self) -> None:
        p = self.serve()
        key = p.owner_key("busy")
        for _ in range(1100):  # more than one window of the search holds
            p.ask("GET", "/v1/drift", key=key)
        p.owner_key("quiet")

        def ids(**query: str | int) -> list[str]:
            found, cursor = [], {}
            while True:
                page = p.ask("GET", "/v1/audit", **query, **cursor).json
                found += [record["id"] for record in page["records"]]
                if "next" not in page:
                    return found
                cursor = {"cursor": page["next"]}

        p.stop()  # writes the records that are queued
        p.start()
        for query in ({"changes": "true"}, {"decision": "denied"}, {"action": "keys:write"}):
            query |= {"all_owners": "true"}
            oldest = ids(**query, limit=1000)
            self.assertTrue(oldest)
            for limit in (1 if len(oldest) < 10 else 97, 1000):
                self.assertEqual(ids(**query, limit=limit, newest_first="true"), oldest[::-1])
        self.assertEqual(p.ask("GET", "/v1/audit", newest_first="yes").status, 400)
        self.assertEqual(p.ask("GET", "/v1/audit", newest_first="true", cursor="x").status, 400)

    def test_a_brief_audit_record_has_a_short_target(self) -> None:
        p = self.serve()
        p.cli("pin", "add", "-", stdin="".join(cid_of(n) + "\n" for n in range(20)))
        for padding in range(3):  # the cut falls on each byte of a character
            pin = p.pin(cid_of("renamed"))
            p.ask("PATCH", f"/v1/pins/{pin}", {"name": "x" * padding + "€" * 200})
        query = {"action": "pins:write", "changes": "true"}
        whole, brief = (p.ask("GET", "/v1/audit", **query, brief=flag).json["records"] for flag in ("false", "true"))
        self.assertGreaterEqual(sum("target_lines" in record for record in brief), 4)
        for long, short in zip(whole, brief, strict=True):
            target, lines = short.pop("target"), short.pop("target_lines", None)
            self.assertTrue(long["target"].startswith(target) and 0 < len(target.encode()) <= 400, target)
            self.assertEqual(lines, None if target == long["target"] else len(long["target"].splitlines()))
            self.assertEqual(short | {"target": long["target"]}, long)

    def test_a_tenant_learns_nothing_of_another(self) -> None:
        p = self.serve()
        own, other = (
            p.cli("key", "create", "--owner", name, "--role", "owner-admin,billing").stdout.strip() for name in "ab"
        )
        pins = [p.pin(cid_of("shared"), key) for key in (own, other)]
        for path in ("summary", "billing/overdue", "owners?usage=true"):
            self.assertEqual(p.ask("GET", f"/v1/{path}", key=own).status, 403, path)
        for path in (f"pins/{pins[1]}", "pins", "audit", "invoices"):
            self.assertEqual(p.ask("GET", f"/v1/{path}", key=own, all_owners="true").status, 403, path)
        self.assertNotIn("copies", p.ask("GET", "/v1/peers", key=own, copies="true", limit=1).json["peers"][0])
        query = {"newest_first": "true", "brief": "true", "action": "pins:write"}
        seen = p.ask("GET", "/v1/audit", key=own, **query).body.decode()
        self.assertEqual([pin in seen for pin in pins], [True, False])
        self.assertEqual(p.ask("GET", f"/v1/pins/{pins[1]}", all_owners="true").json["owner"], "b")
        self.assertEqual(p.ask("GET", "/v1/billing/overdue").json, {"invoices": 0})

    def test_nodes_are_paged_and_searched(self) -> None:
        p = self.serve()
        for n in range(4):
            p.ask("POST", "/v1/peers", {"id": peer_id(f"more {n}"), "name": f"Rack-{n}"})
        first = p.ask("GET", "/v1/peers", limit=3, search="rack").json
        second = p.ask("GET", "/v1/peers", limit=3, search="rack", cursor=first["next"]).json
        self.assertEqual([peer["name"] for peer in first["peers"] + second["peers"]], [f"Rack-{n}" for n in range(4)])
        self.assertNotIn("next", second)
        self.assertEqual(len(p.peers()), 5)
        self.assertEqual(p.ask("GET", "/v1/peers", cursor="x").status, 400)

    def test_the_invoices_of_all_owners_are_paged_by_their_number(self) -> None:
        p = self.serve()
        p.cli("price", "set", "default", "--currency", "USD", "--rate", "0", "--minimum", "310")
        for owner in "bcdef":
            p.cli("invoice", "issue", "--owner", owner)
        pages, cursor = [], {}
        for _ in range(3):
            page = p.ask("GET", "/v1/invoices", all_owners="true", limit=2, **cursor).json
            pages.append("".join(invoice["owner"] for invoice in page["invoices"]))
            cursor = {"cursor": page.get("next")}
        # Owners come in the store's order, which on a cluster is not the alphabet's.
        order = "".join(row["owner"] for row in p.ask("GET", "/v1/invoices", all_owners="true").json["invoices"])
        self.assertEqual(sorted(order), list("bcdef"))
        self.assertEqual((pages, cursor), ([order[:2], order[2:4], order[4:]], {"cursor": None}))

    def test_owners_are_listed_with_their_usage(self) -> None:
        p = self.serve()
        p.pin(cid_of("a"), p.owner_key("acme"))
        owners = {row["owner"]: row for row in p.ask("GET", "/v1/owners", usage="true").json["owners"]}
        self.assertEqual(sum(owners["acme"]["pins"].values()), 1)
        self.assertNotIn("pins", p.ask("GET", "/v1/owners").json["owners"][0])


class OnCluster(Routes):
    """The same on the cluster store, through the second of two servers, with a remote worker for each node."""

    def serve(self, nodes: int = 1, **options: str) -> Pinfold:
        self.kubos = {peer_id(str(n)): self.fake("--id", peer_id(str(n))) for n in range(nodes)}
        scylla = servers.FakeScylla("--nodes", 1, "--replicas", 1, "--strict")
        self.addCleanup(scylla.stop)
        processes = two_servers(self.dir / self._testMethodName, self.kubos.values(), scylla, **options)
        for process in processes:
            self.addCleanup(process.stop)
        return processes[1]


if __name__ == "__main__":
    servers.main()
