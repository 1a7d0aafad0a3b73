#!/usr/bin/env python3
"""Nodes that are added, move and go away again, against fake ones on loopback."""
import json
import pathlib

import servers
from servers import cid_of, stays, until

OTHER = "12D3KooWSsFKYVZFV9zmrLUPPsmZ9KhfLe2mRnNJzKVAqPkjZf1B"


class Peers(servers.Story):
    def setUp(self):
        self.home = self.dir / self._testMethodName

    def pinfold(self, *kubos, **options):
        pinfold = servers.Pinfold(self.home, [k.url for k in kubos], **options).start()
        self.addCleanup(pinfold.kill)
        return pinfold

    def until_up(self, pinfold, url):
        return until(lambda: next((p for p in pinfold.peers() if p["up"] and p["url"] == url), None), f"a peer is up at {url}")

    def test_a_node_that_moved_is_driven_where_it_was_added_again(self):
        old = self.fake()
        pinfold = self.pinfold(old)
        peer = self.until_up(pinfold, old.url)
        new = self.fake()  # the same identity
        old.stop()
        downs = lambda: pinfold.log.read_text().count(f"{old.url} is down")
        until(lambda: downs() == 1, "the old place is down")
        self.assertEqual(pinfold.ask("POST", "/v1/peers", {"url": new.url}).status, 201)
        self.assertEqual(self.until_up(pinfold, new.url)["id"], peer["id"])
        until(lambda: downs() == 2, "the old place was asked again")
        self.assertEqual(self.unreached(pinfold), [])  # it had answered
        pinfold.pin(cid := cid_of("after the move"))
        until(lambda: cid in new.pins(), "the new place holds the pin")
        pinfold.stop()
        pinfold.start()
        self.until_up(pinfold, new.url)
        self.assertEqual(len(pinfold.peers()), 1)

    def test_status_names_a_peer_that_died(self):
        node = self.fake()
        pinfold = self.pinfold(node)
        self.until_up(pinfold, node.url)
        self.assertEqual(pinfold.ask("GET", "/v1/status").json["down_peers"], [])
        self.assertEqual(pinfold.ask("GET", "/v1/status").json["held_back"], 0)
        node.stop()
        until(lambda: pinfold.ask("GET", "/v1/status").json["down_peers"], "the peer counts as down")
        self.assertRegex(pinfold.cli("status").stdout, r"1 node is down.\n +node \w+: last seen ")

    def test_of_a_node_that_was_added_anew_no_other_url_is_kept(self):
        first, old = self.fake(), self.fake("--id", OTHER)
        pinfold = self.pinfold(first)
        self.assertEqual(pinfold.ask("POST", "/v1/peers", {"url": old.url}).status, 201)
        self.until_up(pinfold, old.url)
        new = self.fake("--id", OTHER)
        old.stop()
        self.assertEqual(pinfold.ask("POST", "/v1/peers", {"url": new.url}).status, 201)
        self.until_up(pinfold, new.url)
        pinfold.stop()
        pinfold.start()
        self.until_up(pinfold, new.url)
        self.until_up(pinfold, first.url)
        self.assertNotIn(old.url, [n["url"] for n in self.unreached(pinfold)])

    def test_a_node_that_was_added_and_answers_no_more_is_shown_once_and_removed_by_its_url(self):
        first, added = self.fake(), self.fake("--id", OTHER)
        pinfold = self.pinfold(first)
        self.assertEqual(pinfold.ask("POST", "/v1/peers", {"url": added.url}).status, 201)
        self.until_up(pinfold, added.url)
        pinfold.stop()
        added.stop()
        pinfold.start()
        until(lambda: ["connect" in n["down_reason"] for n in self.unreached(pinfold)] == [True], "it was asked")
        self.assertEqual([n["peer"] for n in self.unreached(pinfold)], [OTHER])
        rows = [json.loads(line) for line in pinfold.cli("peer", "ls", "--json").stdout.splitlines()]
        self.assertEqual([p["id"] for p in rows].count(OTHER), 1)
        self.assertEqual((len(rows), [p["id"] for p in rows if "connect" in p.get("down_reason", "")]), (2, [OTHER]))
        pinfold.cli("peer", "rm", added.url)
        self.assertNotIn(added.url, [n["url"] for n in self.unreached(pinfold)])
        self.assertEqual([p["url"] for p in pinfold.peers()], [first.url])
        pinfold.stop()
        pinfold.start()
        self.until_up(pinfold, first.url)
        self.assertNotIn(added.url, [n["url"] for n in self.unreached(pinfold)])

    def test_no_other_test_can_get_the_port_of_a_stopped_node(self):
        node = self.fake()
        node.stop()
        first_ephemeral = int(pathlib.Path("/proc/sys/net/ipv4/ip_local_port_range").read_text().split()[0])
        self.assertLess(node.port, first_ephemeral)

    def test_a_second_url_of_a_node_goes_without_its_peer(self):
        first, second = self.fake(), self.fake()  # one identity
        pinfold = self.pinfold(first)
        self.until_up(pinfold, first.url)
        self.assertEqual(pinfold.ask("POST", "/v1/peers", {"url": second.url}).status, 201)
        pinfold.cli("peer", "rm", second.url)
        until(lambda: f"stopped managing the node at {second.url}" in pinfold.log.read_text(), "the worker left it")
        pinfold.cli("peer", "rm", second.url, code=1)
        self.assertEqual([p["url"] for p in pinfold.peers()], [first.url])

    def test_who_has_no_room_is_told_of_kubos_own_bound(self):
        pinfold = self.pinfold(self.fake("--room", "1000"), planner_keep_free="0", planner_peers_refresh="1ms")
        pinfold.pin(cid_of("takes all the room"))
        until(lambda: [p.get("free_bytes") for p in pinfold.peers()] == [0], "the node is full")
        late = pinfold.pin(cid_of("late"))
        why = until(lambda: pinfold.ask("GET", f"/v1/pins/{late}").json.get("left_out"), "there is no room for it")
        self.assertEqual(why[0]["reason"], "not enough space")
        self.assertIn("Datastore.StorageMax", why[0]["remedy"])
        for command in (("pin", "get", late), ("peer", "ls")):
            self.assertIn("ipfs config Datastore.StorageMax", pinfold.cli(*command).stdout, command)

    def test_a_configured_node_that_never_answered_is_shown_as_down_with_its_reason(self):
        absent, guarded = self.fake(), self.fake("--auth", "Bearer secret")
        absent.stop()
        pinfold = self.pinfold(absent, guarded)
        until(lambda: ["response yet" in n["down_reason"] for n in self.unreached(pinfold)] == [False, False], "both were asked")
        seen = self.unreached(pinfold)
        self.assertEqual([(n["url"], n["up"]) for n in seen], [(absent.url, False), (guarded.url, False)])
        self.assertIn("connect", seen[0]["down_reason"])
        self.assertIn("Access Denied", seen[1]["down_reason"])
        self.assertEqual(pinfold.peers(), [])
        self.assertEqual(pinfold.ask("GET", "/v1/status").json["unreached_nodes"], seen)
        silent = "    node {}: no answer since it was added or the server started: {}"
        for command, says in (("peer ls", "node {} is down: {}"), ("status", silent)):
            lines = pinfold.cli(*command.split()).stdout.splitlines()
            for node in seen:
                self.assertIn(says.format(node["url"], node["down_reason"]), lines)
        self.assertEqual([json.loads(line) for line in pinfold.cli("peer", "ls", "--json").stdout.splitlines()], seen)
        self.assertTrue(all(n["unreached"] for n in seen))
        reader = pinfold.owner_key("reader", "read")
        for path in ("/v1/peers", "/v1/status"):
            self.assertNotIn("unreached_nodes", pinfold.ask("GET", path, key=reader).json)
        self.fake("--port", str(absent.port))
        self.until_up(pinfold, absent.url)
        self.assertEqual([n["url"] for n in self.unreached(pinfold)], [guarded.url])

    def test_a_kubo_that_is_too_old_is_refused_with_the_remedy(self):
        old = self.fake("--agent", "kubo/0.37.0/")
        pinfold = self.pinfold(old)
        until(lambda: "Upgrade it to 0.38" in str(self.unreached(pinfold)), "the node is down for its version")
        another = self.fake("--agent", "kubo/0.37.0/", "--id", OTHER)
        reply = pinfold.ask("POST", "/v1/peers", {"url": another.url})
        self.assertEqual(reply.status, 400)
        self.assertIn("Upgrade it to 0.38", str(reply.json))

    def unreached(self, pinfold):
        return pinfold.ask("GET", "/v1/peers").json.get("unreached_nodes", [])

    def calls(self, kubo):
        return kubo.order("counts").json

    def calls_when_quiet(self, kubo):
        """What was sent before it was left may still arrive."""
        seen = [None]

        def quiet():
            seen.append(self.calls(kubo))
            return seen[-1] == seen[-2]
        until(quiet, "no more calls come", every=0.5)
        return seen[-1]

    def test_a_node_that_was_added_is_asked_nothing_after_its_peer_was_removed(self):
        first, second = self.fake(), self.fake("--id", OTHER)
        pinfold = self.pinfold(first)
        for order in (("DELETE", f"/v1/peers/{OTHER}"), ("POST", f"/v1/peers/{OTHER}/forget")):
            self.assertEqual(pinfold.ask("POST", "/v1/peers", {"url": second.url}).json["id"], OTHER)
            self.until_up(pinfold, second.url)
            self.assertLess(pinfold.ask(*order).status, 300)
            until(lambda: f"stopped managing the node at {second.url}" in pinfold.log.read_text(), "the worker left it")
            pinfold.log.write_text("")
            before = self.calls_when_quiet(second)
            stays(lambda: self.calls(second) == before, "nothing is asked of it", 3)
            pinfold.stop()
            pinfold.start()
            self.until_up(pinfold, first.url)
            stays(lambda: self.calls(second) == before, "nothing is asked of it after a restart", 3)
            self.assertEqual([p["url"] for p in pinfold.peers()], [first.url])
        self.assertEqual(pinfold.ask("POST", "/v1/peers", {"url": second.url}).status, 201)
        self.until_up(pinfold, second.url)


if __name__ == "__main__":
    servers.main()
