#!/usr/bin/env python3
"""The number of CQL requests for each operation on pins, audit and metering included.

A count ends when no wake row is left, so it includes any later pass.  A batch counts for the table of
its first statement.  A change that saves a request must lower its number here.

Each count is that of one run.  The processes are on a simulated clock, except in RealClock and test_idle.
"""

import concurrent.futures
import contextlib
import itertools
import json
import pathlib
import re
import subprocess
import time

import servers
from cql_requests import CACHED, Cluster, Counts, SimCluster, without

BULK = 100
SWEPT = 500
PERIODIC = {"read event_log", "read owner_totals", "read owner_stripes", "read api_keys"}  # once or twice a minute
# Pins share these tables with audit checkpoints, periodic jobs, and the check of a node's newest CID in its report.
OF_TIMERS = {"write event_log", "read owner_pins", "read pins_by_cid", "read placements_by_cid"}
ACCEPT = Counts(
    {
        "write wake": 2,  # and its deletion
        "read pins_by_cid": 1,
        "write pins_by_cid": 1,
        "write owner_pins": 1,
        "write tags_index": 1,
        "write owner_totals": 1,
        "write event_log": 1,
    }
)
CREATE = ACCEPT + Counts(
    {
        "write placements_by_cid": 2,
        "read placements_by_cid": 1,
        "write event_log": 1,
        "write owner_pins": 1,
        "write owner_totals": 1,
        "write pins_by_peer": 1,
    }
)
THREE_REPLICAS = CREATE + Counts({"write placements_by_cid": 2, "read pins_by_cid": 1, "write pins_by_peer": 2})
WAITED = CREATE + Counts(
    {
        "read pins_by_cid": 1,
        "read placements_by_cid": 2,
        "read owner_pins": 1,
        "write wake": 2,
        "write placements_by_cid": 1,
        "write pins_by_peer": 1,
        "write peer_open": 2,
    }
)
WAITED_IN_FETCH = WAITED + Counts({"write owner_pins": 1, "write owner_totals": 1})
WAITED_IN_QUEUE = WAITED + Counts({"read pins_by_cid": 2})
PLANNED_ELSEWHERE = Counts({"read pins_by_cid": 1, "read placements_by_cid": 1, "read owner_pins": 1})
KNOWN_CID = ACCEPT + Counts({"read pins_by_cid": 2, "read placements_by_cid": 3, "write event_log": 1})
DELETE = Counts(
    {
        "read pins_by_cid": 3,
        "read placements_by_cid": 4,
        "read owner_pins": 2,
        "write pins_by_cid": 1,
        "write placements_by_cid": 2,
        "write owner_pins": 1,
        "write owner_totals": 1,
        "write tags_index": 1,
        "write pins_by_peer": 1,
        "write wake": 3,
        "write event_log": 3,  # audit, usage, and the record for `pin restore`
    }
)
DELETE_UNCACHED = Counts({"read settings": 2})  # the claim and the pre-unpin check, for a whole batch


def cluster(test_class, name, nodes, kind=SimCluster, **options):
    stack = contextlib.ExitStack()
    test_class.addClassCleanup(stack.close)
    return kind(stack, test_class.dir / name, nodes, **options)


def assert_timers_added_the_rest(test, counts, expected, pins):
    of_timers = counts - expected
    servers.say(f"requests of timers: {dict(of_timers)}")
    test.assertLessEqual(set(of_timers), OF_TIMERS, of_timers)
    test.assertLess(max(of_timers.values(), default=0), pins, of_timers)  # fewer than one per pin


class CqlRequests(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster = cluster(cls, "pins", 3, worker_unpin_grace="0s", planner_peers_refresh="3s")
        cls.cluster.measure_whole(cls.cluster.create, 1)

    def whole(self, action, copies):
        return dict(self.cluster.measure_whole(action, copies))

    def uncached(self, action, copies):
        """What each call adds to CACHED.  Calls in quick succession share the refreshes of the caches."""
        self.cluster.measure(action, copies)
        return {table: n for table, n in self.cluster.measure(action, copies).items() if table in CACHED}

    def test_one_replica(self):
        self.assertEqual(CREATE.total(), 15)
        self.assertEqual(self.whole(self.cluster.create, 1), dict(CREATE))
        self.assertEqual(self.uncached(self.cluster.create, 1), {})

    def test_three_replicas(self):
        """Reports that arrive together share a request."""
        self.assertEqual(THREE_REPLICAS.total(), 20)
        self.assertEqual(self.cluster.measure_whole(lambda: self.cluster.create(3), 3) - THREE_REPLICAS, Counts())
        self.assertEqual(self.uncached(lambda: self.cluster.create(3), 3), {})

    def test_delete(self):
        """The pins are on one node, because the first unpin in a while costs each node one more read."""
        ids = []

        def create():
            ids.append(self.cluster.server.pin(**self.cluster.new_pin(1), allocations=[servers.peer_id("0")]))

        self.cluster.measure_whole(lambda: [create() for _ in range(3)], 3)

        def delete():
            self.cluster.server.unpin(ids.pop())

        self.assertEqual((DELETE + DELETE_UNCACHED).total(), 24)
        self.assertEqual(self.whole(delete, -1), dict(DELETE))
        self.assertEqual(self.uncached(delete, -1), dict(DELETE_UNCACHED))

    def test_bulk(self):
        """Reports that arrive together share requests."""
        counts = self.cluster.measure_whole(lambda: self.cluster.create_many(BULK), BULK)
        servers.say(f"requests per pin: {counts.total() / BULK}")
        self.assertLessEqual(counts.total() / BULK, 9, counts)

    def test_a_cid_with_many_pins(self):
        names = map(str, itertools.count())

        def pin():
            self.cluster.server.pin(servers.cid_of("popular"), name=next(names))

        self.assertEqual(KNOWN_CID.total(), 14)
        self.cluster.measure_whole(pin, 1)
        self.assertEqual(self.whole(pin, 0), dict(KNOWN_CID))
        lines = "".join(json.dumps({"cid": servers.cid_of("popular"), "name": next(names)}) + "\n" for _ in range(100))
        self.cluster.measure_whole(lambda: self.cluster.bulk_create(lines), 0)
        self.assertEqual(self.whole(pin, 0), dict(KNOWN_CID))
        self.assertEqual(self.uncached(pin, 0), {})


class RealClock(servers.Story):
    PINS = 12

    def test_new_pins(self):
        c = cluster(self, "real", 1, kind=Cluster, planner_peers_refresh="300ms")
        servers.until(lambda: c.scylla.count("read op_dedup"), "the server has probed its tables")
        c.measure_whole(c.create, 1)
        before = c.counts()
        for _ in range(self.PINS):
            c.measure_whole(c.create, 1)
        expected = sum([CREATE] * self.PINS, Counts())
        servers.until(lambda: c.counts() - before >= expected, "the last usage event is written")
        assert_timers_added_the_rest(self, without(c.counts() - before, CACHED | PERIODIC), expected, self.PINS)


class ManyNodes(servers.Story):
    NODES = 1000

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster = cluster(cls, "many", 1, worker_unpin_grace="0s", planner_peers_refresh="3s")
        cls.ids = []
        cls.cluster.measure_whole(lambda: cls.ids.extend(cls.cluster.create() for _ in range(2)), 2)
        add_nodes = pathlib.Path(servers.PROGRAM).parent / "test/lib/add_nodes"
        subprocess.run([add_nodes, str(cls.cluster.scylla.port), str(cls.NODES)], check=True)
        cls.cluster.clock.step(5)  # the server meets them; no timer reads their table for the next seconds

    def rows(self, action):
        """Of the table of nodes.  Caches read it as a whole every few seconds, so the second call counts."""
        action()
        self.cluster.clock.settle()
        before = self.cluster.scylla.count("rows peers")
        action()
        self.cluster.clock.settle()
        return self.cluster.scylla.count("rows peers") - before

    def test_an_unpin_reads_its_own_node(self):
        def delete():
            self.cluster.measure(lambda: self.cluster.server.unpin(self.ids.pop()), -1)

        self.assertIn(self.rows(delete), range(1, 10))

    def test_status_reads_no_node(self):
        self.assertLess(self.rows(lambda: self.cluster.server.ask("GET", "/v1/status")), 10)

    def test_drift_asks_for_many_nodes_at_once(self):
        scylla = self.cluster.scylla
        held = scylla.count("held")
        scylla.order("fault of=peer_open do=hold times=32")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            reply = pool.submit(self.cluster.server.ask, "GET", "/v1/drift")
            servers.until(lambda: scylla.count("held") == held + 32, "32 reads are under way")
            scylla.order("release")
            self.assertEqual(len(reply.result().json["peers"]), self.NODES + 1)


class WaitingPins:
    EACH = 4
    WAIT_S = 50  # until no wake row is left, and for some polls of the worker after that

    def requests_of_waiting_pins(self, n_servers, fetch_s):
        """The first pins wait in their fetches, and the others in the worker's queue before a fetch of `fetch_s`."""
        c = cluster(self, f"waiting-{n_servers}", 1, n_servers=n_servers, worker_resync="1s", worker_patience="1h",
                    worker_stall_timeout="2h", worker_max_fetches=str(self.EACH), planner_peers_refresh="2s")
        c.measure_whole(c.create, 1)
        c.kubos[0].fault("slow", on="pin/add", ms=self.WAIT_S * 1000, times=self.EACH)
        start = c.counts()

        def since(before):
            return without(c.counts() - before, CACHED | PERIODIC)

        for _ in range(2 * self.EACH):
            c.create()
            c.clock.step(0.3)  # so that they share few requests
        c.clock.until(lambda: c.wakes_due_soon() == 0, "no wake row is left", step=1)
        before, polls = c.counts(), c.scylla.count("read peer_open")
        c.clock.until(lambda: c.scylla.count("read peer_open") >= polls + 3, "the worker has polled", step=1)
        self.assertEqual((c.held(), since(before)), (1, Counts()))  # so an hour costs no more
        # Polls this frequent would overtake some reports, which the worker then repeats.
        c.scylla.order("fault of=peer_open like=^SELECT do=empty times=0")
        c.kubos[0].fault("slow", on="pin/add", ms=fetch_s * 1000, times=self.EACH)
        c.clock.sleep(fetch_s)
        c.clock.until(lambda: c.held() == 1 + 2 * self.EACH, "Kubo has caught up", step=0.3)
        c.clock.step(0.5)  # usage events are flushed
        c.clock.until(lambda: c.wakes_due_soon() == 0, "no wake row is left", step=1)
        return since(start)


class LongFetch(WaitingPins, servers.Story):
    def test_a_pin_that_is_queued_and_then_fetched_for_over_two_minutes(self):
        """The count includes the requests of timers."""
        for setup in (OneServer, TwoServers):
            counts = self.requests_of_waiting_pins(setup.SERVERS, fetch_s=125)
            per_pin = counts.total() / self.EACH - setup.PER_PIN
            servers.say(f"requests per pin: {per_pin}")
            self.assertLessEqual(per_pin, 50, counts)


class Waiting(WaitingPins):
    """What waiting and idling cost with `SERVERS` servers."""

    def test_a_pin_that_waits_for_its_node(self):
        counts = self.requests_of_waiting_pins(self.SERVERS, fetch_s=16)
        kinds = [WAITED_IN_FETCH + self.PLANNING, WAITED_IN_QUEUE + self.PLANNING]
        self.assertEqual([kind.total() for kind in kinds], [self.PER_PIN] * 2)
        assert_timers_added_the_rest(self, counts, sum(kinds * self.EACH, Counts()), 2 * self.EACH)

    def test_idle(self):
        """On the real clock, because a step of the simulated one fires a fast timer only once."""
        c = cluster(self, "idle", 1, kind=Cluster, n_servers=self.SERVERS, members=True)
        time.sleep(18)  # for the first sweep, and for the polls to slow down
        before, began = c.all_counts(), c.now()
        time.sleep(27)
        counts = c.all_counts() - before
        per_server = (counts["execute"] + counts["batch"]) / (c.now() - began) / self.SERVERS
        servers.say(f"requests per second and server: {per_server:.1f}")
        self.assertLessEqual(per_server, 20, counts)
        self.assertEqual(modelled(c.server, nodes=1, servers=1)["idle"], 20)
        self.assertGreaterEqual(counts["read wake"], 2 * 64, counts)
        before = c.scylla.count("read pin_ttl_queue")
        pin = c.server.pin(servers.cid_of("brief"), ttl="2s")
        c.until(lambda: c.server.ask("GET", f"/v1/pins/{pin}").status == 404, "the pin has expired")
        self.assertGreater(c.scylla.count("read pin_ttl_queue"), before)


class OneServer(Waiting, servers.Story):
    SERVERS, PER_PIN, PLANNING = 1, 27, Counts()


class TwoServers(Waiting, servers.Story):
    SERVERS, PER_PIN, PLANNING = 2, 30, PLANNED_ELSEWHERE

    def test_a_new_pin(self):
        """If the other server plans it, that one reads the CID and the pin's row."""
        c = cluster(self, "new", 1, n_servers=2, planner_peers_refresh="1s")
        c.measure_whole(lambda: c.create_many(32), 32)  # each server reads its rows of the owner's totals once
        most = CREATE + PLANNED_ELSEWHERE
        self.assertEqual(most.total(), 18)
        for _ in range(4):
            self.assertEqual(c.measure_whole(c.create, 1) - most, Counts())


def modelled(server, **load):
    options = [word for name, value in load.items() for word in (f"--{name}", str(value))]
    return json.loads(server.cli("model", "--json", *options).stdout)["requests_per_second"]


class Model(servers.Story):
    def test_an_import_and_a_repair_cost_about_what_the_model_says(self):
        c = cluster(self, "model", 4, planner_peers_refresh="1s")
        model = modelled(c.server, pins=86400, nodes=3, replicas=3, rate=1)  # a pin and a copy per second
        imported = c.measure_whole(lambda: c.create_many(2 * BULK, 3), 6 * BULK)
        self.assertAlmostEqual(imported.total() / (2 * BULK) / model["import"], 1, delta=0.25, msg=imported)
        lost = c.kubos.pop(0)
        copies = lost.order("counts").json["pins"]
        lost.stop()
        repaired = c.measure(lambda: c.server.cli("peer", "rm", servers.peer_id("0"), "--lost"), copies)
        self.assertAlmostEqual(repaired.total() / copies / model["repair"], 0.8, delta=0.4, msg=repaired)


class Sweep(servers.Story):
    def test_a_settled_pin(self):
        store = cluster(self, "sweep", 1, planner_peers_refresh="1s")
        store.measure_whole(lambda: store.create_many(SWEPT), SWEPT)
        store.clock.stop(store.server)
        store.server.command += ["--planner-sweep-interval", "1s"]
        store.start_server(store.server)

        def next_sweep():
            def ended():
                return store.server.ask("GET", "/v1/status").json["sweep"].get("ended")

            last = ended()
            store.until(lambda: ended() != last, "a sweep has ended")

        for _ in range(3):  # a start also lists the node's copies
            next_sweep()
        before = store.counts()
        for _ in range(3):
            next_sweep()
        counts = store.counts() - before
        servers.say(f"requests per pin and sweep: {counts.total() / 3 / SWEPT:.3f}")
        self.assertLessEqual(counts.total() / 3 / SWEPT, 0.5, counts)
        status, metrics = store.server.cli("status").stdout, store.server.ask("GET", "/metrics").body.decode()
        self.assertRegex(status, r"\nsweep .*; one takes about \d+ s\n")
        self.assertRegex(status, r"\ncopies +\d+ pinned, 0 missing\n")
        counted = re.search(r"^cluster_pin_counted_timestamp_seconds (.*)", metrics, re.M)
        self.assertAlmostEqual(float(counted[1]), store.now(), delta=300)


if __name__ == "__main__":
    servers.main()
