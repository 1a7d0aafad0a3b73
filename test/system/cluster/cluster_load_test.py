#!/usr/bin/env python3
"""Whole servers on the simulated ScyllaDB, with a frozen node, a split batch and a backlog."""

import concurrent.futures
import contextlib
import json
import time

import servers
from cql_requests import Cluster, SimCluster
from servers import until


def cluster(test, n_nodes=1, kind=Cluster, **options):
    stack = contextlib.ExitStack()
    test.addCleanup(stack.close)
    return kind(stack, test.dir / test.id(), n_nodes, **options)


class FrozenNode(servers.Story):
    def test_no_server_is_evicted_and_reads_by_id_read_no_range(self):
        c = cluster(self, n_servers=2, database_nodes=3, cluster_lease="6s", scylla_speculate_after="200ms")
        ids = []
        c.measure(lambda: ids.extend(c.create() for _ in range(4)), 4)
        until(lambda: {c.server.status(i) for i in ids} == {"pinned"}, "the pins are stored")
        queued = c.server.pin(servers.cid_of("queued"), zones=["nowhere"])
        replacement = c.server.ask("POST", f"/v1/pins/{ids[0]}/replace",
                                   {"cid": servers.cid_of("new"), "zones": ["nowhere"]})
        waiting = f"/v1/pins/{replacement.json['id']}"
        until(lambda: c.server.ask("GET", waiting).json.get("kept"), "the replaced content is kept")
        for node in (1, 2, 3):
            c.scylla.order(f"freeze {node} always")
            for _ in range(30):  # for longer than a lease
                for server in c.servers:
                    self.assertEqual(server.ask("GET", f"/v1/pins/{ids[node]}").status, 200)
                    self.assertEqual(server.ask("GET", f"/v1/pins/{queued}").json["status"], "queued")
                    self.assertIn("kept", server.ask("GET", waiting).json)
                    self.assertEqual(len(server.members()), 2)
                time.sleep(0.25)
            c.scylla.order(f"thaw {node}")
        self.assertGreater(c.scylla.count("waited for a frozen replica"), 0)
        for server in c.servers:
            self.assertNotIn("did not renew", server.log.read_text())

    def test_a_server_that_has_planned_nothing_explains_a_missing_copy(self):
        c = cluster(self, n_servers=2, database_nodes=3)
        route = f"/v1/pins/{c.server.pin(servers.cid_of('queued'), zones=['nowhere'])}"
        for server in c.servers:
            self.assertEqual(server.ask("GET", "/v1/status").status, 200)  # which has the nodes cached
        c.scylla.order("freeze 3 always")
        for server in c.servers:
            self.assertEqual(server.ask("GET", route).json["missing_copies"], 1)

    def test_a_read_by_id_does_without_the_queue_position(self):
        c = cluster(self, database_nodes=3, worker_max_fetches="1", worker_patience="1h", worker_stall_timeout="2h")
        c.kubos[0].fault("slow", on="pin/add", ms=100_000)
        first = c.create()
        until(lambda: c.server.status(first) == "pinning", "the only slot is taken")
        route = f"/v1/pins/{c.create()}"
        until(lambda: "queue_position" in str(c.server.ask("GET", route).json), "the second pin waits for it")
        c.scylla.order("freeze 3 always")
        (copy,) = c.server.ask("GET", route).json["copies"]
        self.assertNotIn("queue_position", copy)


class LongFreeze(servers.Story):
    def test_a_read_by_id_outlasts_the_cache_of_nodes(self):
        c = cluster(self, database_nodes=3)
        route = f"/v1/pins/{c.server.pin(servers.cid_of('queued'), zones=['nowhere'])}"
        c.scylla.order("freeze 3 always")
        time.sleep(62)
        reply = c.server.ask("GET", route)
        self.assertEqual(reply.status, 200)
        self.assertEqual(reply.json["missing_copies"], 1)


class UnreportedFetch(servers.Story):
    def test_every_server_shows_it_in_place_of_a_queue_position(self):
        c = cluster(self, n_servers=2, worker_max_fetches="1", worker_patience="1h", worker_stall_timeout="2h")
        c.kubos[0].fault("slow", on="pin/add", ms=1_000_000, times=2)
        first = c.create()
        until(lambda: c.server.status(first) == "pinning", "the only slot is taken")
        second = c.create()

        def copies():
            return [copy for server in c.servers for copy in server.ask("GET", f"/v1/pins/{second}").json["copies"]]

        until(lambda: [copy.get("queue_length") for copy in copies()] == [2, 2], "the second pin waits for it")
        time.sleep(15)
        c.server.unpin(first)
        until(lambda: [copy["state"] for copy in copies()] == ["pinning"] * 2, "its fetch is shown")
        for copy in copies():
            self.assertIn("fetched_blocks", copy)
            self.assertNotIn("queue_position", copy)
        status = c.server.ask("GET", f"/pins/{second}").json
        self.assertEqual(status["status"], "queued")
        self.assertNotIn("queue position", status["info"]["status_details"])
        self.assertEqual(c.server.ask("GET", "/pins?status=queued").json["count"], 1)


class SplitBatch(servers.Story):
    def test_a_removal_whose_record_comes_after_its_floor(self):
        c = cluster(self, n_servers=2)
        ids = []
        c.measure(lambda: ids.append(c.create()), 1)
        until(lambda: c.server.status(ids[0]) == "pinned", "the pin is stored")
        c.scylla.order("fault op=BATCH of=pins_by_cid do=part")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            removal = pool.submit(c.servers[0].unpin, ids[0])
            until(lambda: c.scylla.count("held") > 0, "a part of the batch is held")
            c.servers[1].ask("PATCH", f"/v1/pins/{ids[0]}", {"name": "renamed"})
            c.scylla.order("release")
            removal.result()
        self.assertEqual(c.servers[1].ask("GET", f"/v1/pins/{ids[0]}").status, 404)
        until(lambda: c.held() == 0, "the copy is unpinned")
        until(lambda: c.server.ask("GET", "/v1/usage").json["bytes"] == 0, "the totals are right")


class UnwrittenIndex(servers.Story):
    def test_index_rows_that_were_not_written_follow_with_the_wake_row(self):
        c = cluster(self)
        p, pin = c.server, c.server.pin(servers.cid_of("a"), tags=["old"])
        until(lambda: p.status(pin) == "pinned", "the pin is stored")

        def wrong():
            return p.ask("POST", "/v1/store/check", {}).json["wrong"]

        until(lambda: wrong() == 0, "the store is sound")
        c.scylla.order("fault of=tags_index like=^(INSERT|UPDATE|DELETE) do=error code=4352 times=999")
        p.ask("PATCH", f"/v1/pins/{pin}", {"tags": ["new"]})
        self.assertGreater(wrong(), 0)
        c.scylla.order("heal")
        until(lambda: wrong() == 0, "the index is right without a sweep", 60 + servers.PATIENCE, every=1)
        self.assertEqual([found["id"] for found in p.ask("GET", "/v1/pins", tag="new").json["pins"]], [pin])


class Backlog(servers.Story):
    def test_it_delays_the_bulk_calls_of_its_owner_only(self):
        c = cluster(self, planner_peers_refresh="50ms")
        other = c.server.owner_key("other", "write")

        def bulk(n, **more):
            lines = "".join(json.dumps(c.new_pin(1)) + "\n" for _ in range(n))
            reply = c.server.ask("POST", "/v1/bulk/create", raw=lines, headers={"Content-Type": "application/x-ndjson"},
                                 **more)
            self.assertEqual([line["status"] for line in reply.lines], [202] * n)

        c.scylla.order("fault of=peers do=hold times=0")  # the planner stands still
        time.sleep(0.1)
        bulk(2200)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            delayed = pool.submit(bulk, 1)
            for _ in range(5):
                bulk(1, key=other)
            self.assertFalse(delayed.done())
            delayed.result()  # also while the backlog stays
        c.scylla.order("heal")
        c.scylla.order("release")


def post_concurrently(c, n, key):
    """The replies to `n` new pins from 32 callers."""
    pins = [c.new_pin(1) for _ in range(n)]
    with concurrent.futures.ThreadPoolExecutor(32) as pool:
        return list(pool.map(lambda pin: c.server.ask("POST", "/v1/pins", pin, key), pins))


class LoadOnce(servers.Story):
    def test_the_first_callers_share_one_serial_read_and_one_new_audit_key(self):
        c = cluster(self)
        key = c.server.owner_key("new")
        c.server.stop()
        c.scylla.order("fault of=owner_stripes do=slow ms=300 times=0")
        before = c.scylla.count("read owner_stripes")
        c.server.start()
        self.assertEqual({reply.status for reply in post_concurrently(c, 32, key)}, {202})
        self.assertLessEqual(c.scylla.count("read owner_stripes") - before, 2)

        key = c.server.owner_key("erased")
        c.server.cli("audit", "erase", "erased", "--yes")
        c.scylla.order("heal")
        c.scylla.order("fault of=documents like=NOT.EXISTS do=slow ms=300 times=0")
        before = c.scylla.count("slow")
        self.assertEqual({reply.status for reply in post_concurrently(c, 32, key)}, {202})
        self.assertLessEqual(c.scylla.count("slow") - before, 2)  # a periodic job may create a document too

    def test_a_call_after_a_rest_refreshes_its_caches_together(self):
        c = cluster(self, kind=SimCluster)
        c.create()
        c.clock.sleep(6)
        c.refresh_caches()
        c.clock.sleep(1.5, step=0.5)
        c.scylla.order("fault op=EXECUTE like=^SELECT do=hold times=0")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            call, steps = pool.submit(c.create), 0
            c.clock.settle()
            while not call.done():
                steps += 1
                c.scylla.order("release")
                c.clock.settle()
        self.assertEqual(steps, 2)  # the caches, and the CID's records


class MergedWrites(servers.Story):
    def test_failures_lose_nothing_that_was_acknowledged_and_leave_the_audit_log_intact(self):
        c = cluster(self)
        key, acknowledged = c.server.owner_key("ada"), set()
        for table in "event_log", "owner_pins", "owner_totals":
            for fault in "error code=4352", "after code=4352", "error code=8704", "close":
                c.scylla.order("heal")
                c.scylla.order(f"fault of={table} do=slow ms=100")  # the next callers queue up behind it
                c.scylla.order(f"fault of={table} do={fault} times=12")
                replies = post_concurrently(c, 48, key)
                acknowledged |= {reply.json["id"] for reply in replies if reply.status == 202}
        c.scylla.order("heal")
        self.assertTrue(200 < len(acknowledged) < 12 * 48, len(acknowledged))
        listed = {pin["id"] for pin in c.server.ask("GET", "/v1/pins", key=key, limit=1000).json["pins"]}
        self.assertLessEqual(acknowledged, listed)
        self.assertGreaterEqual(sum(c.server.ask("GET", "/v1/usage", key=key).json["pins"].values()), len(acknowledged))
        c.server.stop()
        c.server.start().cli("audit", "verify")
        records = c.server.cli("audit", "export", "--all-owners").stdout
        self.assertEqual([pin for pin in acknowledged if pin not in records], [])


if __name__ == "__main__":
    servers.main()
