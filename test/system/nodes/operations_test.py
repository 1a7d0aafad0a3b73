#!/usr/bin/env python3
"""What an operator does and sees: drain, verify, held-back copies, dead nodes, keys, logs and listings."""

import json

import servers
from servers import cid_of, stays, until

IDS = ["12D3KooWEyoppNCUx8Yx66oV9fJnriXwCcXwDDUA2kj6vnc6iDEp", "12D3KooWSPhmbN9NNEw8aw9tE4A4YpKWaNTSkoJPrrhQFerQEgMo"]


def lines(out):
    return [json.loads(line) for line in out.stdout.splitlines()]


class WithNodes(servers.Story):
    def serve(self, nodes=2, **options):
        self.nodes = [self.fake("--id", peer) for peer in IDS[:nodes]]
        self.p = servers.Pinfold(self.dir / self._testMethodName, [n.url for n in self.nodes], **options).start()
        self.addCleanup(self.p.stop)
        self.p.settle(nodes)
        return self.p

    def add(self, n, *options):
        cids = [cid_of(i) for i in range(n)]
        return cids, self.p.cli("pin", "add", "-", *options, stdin="\n".join(cids))


class Operations(WithNodes):
    def test_a_drained_peer_can_be_removed(self):
        p = self.serve()
        cids, out = self.add(20, "--wait")
        self.assertIn("20 pinned, 0 failed", out.stderr)
        held = {q["id"]: q["copies"]["pinned"] for q in lines(p.cli("peer", "ls", "--json"))}
        self.assertEqual(held, {peer: len(node.pins()) for peer, node in zip(IDS, self.nodes, strict=True)})
        self.assertRegex(p.cli("peer", "ls").stdout, rf"COPIES(.|\n)*{IDS[0]}.* {held[IDS[0]]} +0/0")
        self.assertNotIn("copies", p.ask("GET", "/v1/peers/1", key=p.owner_key("alice"), copies="true").json)
        for path in ("/v1/peers?copies=yes", "/v1/peers/1?copies=null", "/v1/peers?copies=true&copies=true"):
            self.assertEqual(p.ask("GET", path).status, 400, path)
        self.assertIn("still has copies", p.cli("peer", "rm", IDS[0], code=1).stderr)
        p.cli("peer", "drain", IDS[0], "--wait")
        self.assertEqual((self.nodes[0].pins(), set(self.nodes[1].pins())), ({}, set(cids)))
        p.cli("peer", "rm", IDS[0])
        last = p.cli("peer", "drain", IDS[1], "--wait", "--timeout", "300ms", code=1)
        self.assertIn("still has 20 copies", last.stderr)

    def test_held_back_copies_count_once_and_can_be_released(self):
        p = self.serve(planner_guard_min="0", planner_guard_permille="0", planner_guard_window="200ms")
        cids, out = self.add(12, "--replicas", "2", "--wait", "--json")
        p.cli("pin", "update", *(line["pin"]["id"] for line in lines(out)), "--replicas", "1")

        def held():
            return p.ask("GET", "/v1/drift").json["held_back"]

        until(lambda: held() >= 12, "all surplus copies are held back")
        stays(lambda: held() == 12, "each counts once", 1.5)
        listed = lines(p.cli("drift", "--held-back", "--json"))
        self.assertEqual(sorted(copy["cid"] for copy in listed), sorted(cids))
        first = p.ask("GET", "/v1/drift/held-back", limit=5).json
        rest = p.ask("GET", "/v1/drift/held-back", cursor=first["next"]).json
        self.assertEqual(first["copies"] + rest["copies"], listed)
        self.assertIs(first["complete"], True)
        self.assertIn("Released 12", p.cli("drift", "--release").stdout)
        until(lambda: sum(len(node.pins()) for node in self.nodes) == 12, "the surplus is gone")
        self.assertEqual(held(), 0)
        self.assertFalse([copy for copy in listed if copy["cid"] in self.nodes[IDS.index(copy["peer"])].pins()])
        self.assertNotIn("order=rebalance", p.log.read_text())

    def test_the_held_back_list_is_marked_incomplete_after_a_start(self):
        p = self.serve(0, planner_guard_window="1h")
        for option in ("--held-back", "--release"):
            self.assertIn("may be incomplete", p.cli("drift", option).stderr)
        self.assertIs(p.ask("GET", "/v1/drift/held-back").json["complete"], False)
        self.assertIs(p.ask("POST", "/v1/drift/release").json["complete"], False)

    def test_verify_reports_and_repairs_lost_pins(self):
        p = self.serve(1, worker_compare="1h")
        cids, _ = self.add(8, "--wait")
        node = self.nodes[0]
        node.order("pin", arg=cid_of("foreign"))
        for cid in cids[:3]:
            node.order("lose", arg=cid)
        report = p.cli("peer", "verify", "1", "--wait").stdout
        self.assertIn("6 pins found (1 foreign, 0 stray), 3 lost, 3 repaired", report)
        self.assertLessEqual(set(cids), set(node.pins()))
        self.assertEqual(p.log.read_text().count(f"node {p.peers()[0]['number']} lost 3 pins; 3 repaired"), 1)
        node.order("lose", arg=cids[0])
        node.fault("fail", on="pin/add", text="no space left on device")
        self.assertIn("1 lost, 0 repaired", p.cli("peer", "verify", "1", "--wait", code=1).stdout)

    def test_a_dead_node_shows_in_pins_and_in_the_log(self):
        p = self.serve(peer_suspect_after="2s", peer_down_after="2s", peer_grace="1s", worker_heartbeat="200ms",
                       worker_report="200ms", worker_heartbeat_timeout="1s")
        pin = lines(p.cli("pin", "add", cid_of("both"), "--replicas", "2", "--wait", "--json"))[0]
        self.assertEqual([copy["peer_up"] for copy in pin["copies"]], [True, True])
        self.nodes[0].stop()
        until(lambda: "lost (node down)" in p.cli("pin", "get", pin["id"]).stdout, "the copy is marked")
        copies = p.ask("GET", "/v1/pins", copies="true").json["pins"][0]["copies"]
        self.assertIs({copy["peer"]: copy["peer_up"] for copy in copies}[IDS[0]], False)
        self.assertIn("is down", p.cli("peer", "verify", IDS[0], code=1).stderr)
        until(lambda: "rechecked the placement of 1 CIDs" in p.log.read_text(), "the re-replication is logged")
        self.assertRegex(p.log.read_text(), r"level=info.*is dead; re-replicating")

    def test_administration_is_logged_and_needs_no_owner(self):
        p = self.serve(0)
        key = lines(p.cli("key", "create", "--owner", "alice", "--json"))[0]
        p.cli("key", "revoke", key["id"], "--owner", "bob", code=1)
        rotated = p.cli("key", "rotate", key["id"]).stdout.strip()
        p.cli("store", "backup", str(self.dir / "backup"), "--data", str(p.dir))
        p.cli("key", "revoke", key["id"])
        self.assertEqual(p.ask("GET", "/pins", key=rotated).status, 401)
        self.assertRegex(p.cli("owner", "set", "alice", "--max-pins", "5").stdout, r"MAX PINS +5\nMAX BYTES +unlimited")
        self.assertRegex(p.cli("owner", "ls").stdout, r"\nalice .* 5 +0 B +unlimited ")
        p.cli("deny", "add", "-", stdin=cid_of("bulk"))
        p.cli("deny", "add", cid_of("one"))
        p.cli("deny", "rm", cid_of("one"))
        until(lambda: p.log.read_text().count('order="deny add"') == 2, "both additions are logged")
        log = p.log.read_text()
        for order in ("key create", "key rotate", "key revoke", "owner set", "deny rm", "backup"):
            self.assertRegex(log, rf'level=info.* order="?{order}')
        self.assertNotIn(rotated, log)
        restored = p.cli("store", "restore", str(self.dir / "backup"), "--data", str(self.dir / "restored"))
        self.assertIn("The service is closed", restored.stderr)

    def test_all_owners_are_listed_without_a_filter(self):
        p = self.serve(0)
        p.owner_key("idle")
        for owner, n in (("alice", 5), ("bob", 1), ("carol", 3)):
            self.add(n, "--owner", owner)
        everything = lines(p.cli("pin", "ls", "--all-owners", "--json"))
        self.assertEqual([pin["owner"] for pin in everything], ["alice"] * 5 + ["bob"] + ["carol"] * 3)
        for limit in (1, 2, 5):
            paged, page = [], {"next": None}
            while "next" in page:
                cursor = {"cursor": page["next"]} if page["next"] else {}
                page = p.ask("GET", "/v1/pins", all_owners="true", limit=limit, **cursor).json
                paged += page["pins"]
            self.assertEqual(paged, everything)
        self.assertEqual(p.ask("GET", "/v1/pins", all_owners="true", cursor="nonsense").status, 400)

    def test_pin_add_warns_when_no_node_can_meet_the_request(self):
        p = self.serve(1)
        self.assertNotIn("warning", p.cli("pin", "add", cid_of("fits"), "--replicas", "1-3").stderr)
        self.assertRegex(p.cli("pin", "add", cid_of("many"), "--replicas", "3").stderr, "warning: No node can take 2 ")
        _, out = self.add(3, "--zone", "mars")
        self.assertEqual(out.stderr.count("wrong zone"), 1)
        late = p.cli("pin", "add", "-", "--zone", "mars", "--wait", "--timeout", "200ms", stdin=cid_of("x"), code=1)
        self.assertIn("0 pinned, 0 failed, 1 unfinished", late.stderr)

    def test_tables_call_a_node_by_its_name(self):
        p = self.serve(1)
        p.cli("peer", "set", IDS[0], "--name", "attic")
        self.nodes[0].fault("silent")
        nowhere = p.pin(cid_of(1), zones=["moon"])
        p.pin(cid_of(2))
        until(lambda: "attic" in p.cli("drift").stdout, "the missing copy is listed")
        self.assertNotIn(IDS[0], p.cli("drift").stdout)
        self.assertRegex(p.cli("pin", "get", nowhere).stdout, r"EXCLUDED NODE.*\nattic ")

    def test_display_controls_are_escaped(self):
        p = self.serve(1)
        name = "a\u202eb\u009bc"
        p.pin(cid_of("named"), name=name)
        p.cli("owner", "set", "alice", "--zone", "z\u202e")
        for text in (p.cli("pin", "ls").stdout, p.cli("pin", "get", cid_of("named")).stdout,
                     p.cli("pin", "ls", "--json").stdout, p.ask("GET", "/v1/pins").body.decode()):
            self.assertIn(r"a\u202eb\u009bc", text)
        self.assertEqual(lines(p.cli("pin", "ls", "--json"))[0]["name"], name)
        self.assertIn(r"z\u202e", p.log.read_text())

    def test_the_useful_origins_are_kept_and_dialled(self):
        p = self.serve(1)
        hosts = ["10.0.0.1", "127.0.0.1", "172.17.0.1", "192.168.0.1", "192.168.1.1", "11.0.0.1", "11.0.0.2"]
        origins = [f"/ip4/{host}/tcp/{port}/p2p/{IDS[1]}" for host in hosts for port in range(4001, 4008)]
        reply = p.ask("POST", "/pins", {"cid": cid_of("far"), "origins": [*origins, "/unknown/1"]})
        self.assertEqual(reply.status, 202)
        self.assertEqual(len(reply.json["pin"]["origins"]), 20)
        self.assertEqual(reply.json["pin"]["origins"][:2], [origins[35], origins[42]])

        def dials():  # the fake node only records them
            return self.nodes[0].order("dials").body.decode().split()

        until(lambda: len(dials()) == 10, "ten origins are dialled")
        self.assertEqual(set(dials()), set(origins[35:40] + origins[42:47]))
        p.pin(cid_of("last"), origins=[*origins[:12], origins[48]])
        until(lambda: origins[48] in dials(), "filtered origins leave room for the public one")

    def test_count_is_the_total(self):
        check_counts(self, 2500, {"name": "n"}, 2500)


def check_counts(test, n, filters, first_count):
    """Pages through `n` queued pins as clients do, and checks the count of every page."""
    p = test.serve(0, planner_recheck="1h", planner_sweep_interval="1h")
    test.add(n, "--name", "n", "--meta", "a=b")
    test.assertEqual(p.ask("GET", "/pins", status="queued,failed", limit=1).json["count"], n)
    for query, first in (({}, n), (filters, first_count)):
        left, before = n, {}
        while left:
            page = p.ask("GET", "/pins", status="queued", limit=1000, **query, **before).json
            test.assertEqual(page["count"], min(left, 100001) if before else first)
            left -= len(page["results"])
            before = {"before": page["results"][-1]["created"]}


class Large(WithNodes):
    def test_count_beyond_the_limit(self):
        check_counts(self, 104000, {"meta": '{"a":"b"}'}, 100001)

    def test_half_a_million_deny_rules(self):
        p = self.serve(0)
        rules = "".join(f"//{i:064x}\n" for i in range(499999)) + cid_of("last")
        out = p.cli("deny", "add", "-", stdin=rules, patience=600)
        servers.say(out.stderr)
        self.assertIn("500000 entries denied, 0 refused", out.stderr)
        self.assertEqual(p.ask("POST", "/pins", {"cid": cid_of("last")}).status, 403)


if __name__ == "__main__":
    servers.main()
