#!/usr/bin/env python3
"""The number of CQL requests for each operation on pins, audit and metering included.

A count ends when no wake row is left, so it includes any later pass.  A batch counts for the table of
its first statement.  A change that saves a request must lower its number here.
"""

import contextlib
import itertools
import json

import servers
from cql_requests import CACHED, Cluster, Counts

TRIES = 5
BULK = 100
SWEPT = 500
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
DELETE_UNCACHED = Counts({"read settings": 1})  # the pre-unpin check


def cluster(test_class, name, nodes, **options):
    stack = contextlib.ExitStack()
    test_class.addClassCleanup(stack.close)
    return Cluster(stack, test_class.dir / name, nodes, **options)


def fewest(measure, most):
    """The minimum for each table over some tries, because timers and the first sweep add requests."""
    counts = measure()
    for _ in range(TRIES - 1):
        if counts <= most:
            break
        counts &= measure()
    return counts


class CqlRequests(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster = cluster(cls, "pins", 3, worker_unpin_grace="0s", planner_peers_refresh="3s")
        cls.cluster.settle(3)
        cls.cluster.measure_whole(cls.cluster.create, 1)

    def whole(self, action, copies, most):
        return fewest(lambda: self.cluster.measure_whole(action, copies), most)

    def uncached(self, action, copies, most):
        """What each call adds to CACHED.  Calls in quick succession share the refreshes of the caches."""

        def measure():
            return Counts({table: n for table, n in self.cluster.measure(action, copies).items() if table in CACHED})

        counts = fewest(measure, most)
        self.cluster.measure_whole(lambda: None, 0)
        return dict(counts)

    def test_one_replica(self):
        self.assertEqual(CREATE.total(), 15)
        self.assertEqual(dict(self.whole(self.cluster.create, 1, CREATE)), dict(CREATE))
        self.assertEqual(self.uncached(self.cluster.create, 1, Counts()), {})

    def test_three_replicas(self):
        """Reports that arrive together share a request."""
        self.assertEqual(THREE_REPLICAS.total(), 20)
        self.assertEqual(self.whole(lambda: self.cluster.create(3), 3, THREE_REPLICAS) - THREE_REPLICAS, Counts())

    def test_delete(self):
        ids = []
        self.cluster.measure_whole(lambda: ids.extend(self.cluster.create() for _ in range(2 * TRIES)), 2 * TRIES)

        def delete():
            self.cluster.server.unpin(ids.pop())

        self.assertEqual((DELETE + DELETE_UNCACHED).total(), 23)
        self.assertEqual(dict(self.whole(delete, -1, DELETE)), dict(DELETE))
        self.assertEqual(self.uncached(delete, -1, DELETE_UNCACHED), dict(DELETE_UNCACHED))

    def test_bulk(self):
        """Reports that arrive together share requests, so one try that was not interrupted is enough."""
        for _ in range(TRIES):
            counts = self.cluster.measure_whole(lambda: self.cluster.create_many(BULK), BULK)
            if counts.total() / BULK <= 9:
                break
        self.assertLessEqual(counts.total() / BULK, 9, counts)

    def test_a_cid_with_many_pins(self):
        names = map(str, itertools.count())

        def pin():
            self.cluster.server.pin(servers.cid_of("popular"), name=next(names))

        self.assertEqual(KNOWN_CID.total(), 14)
        self.cluster.measure_whole(pin, 1)
        self.assertEqual(dict(self.whole(pin, 0, KNOWN_CID)), dict(KNOWN_CID))
        lines = "".join(json.dumps({"cid": servers.cid_of("popular"), "name": next(names)}) + "\n" for _ in range(100))
        self.cluster.measure_whole(lambda: self.cluster.bulk_create(lines), 0)
        self.assertEqual(dict(self.whole(pin, 0, KNOWN_CID)), dict(KNOWN_CID))


class Sweep(servers.Story):
    def test_a_settled_pin(self):
        store = cluster(self, "sweep", 1, planner_peers_refresh="1s")
        store.settle(1)
        for _ in range(SWEPT // BULK):
            store.measure(lambda: store.create_many(BULK), BULK)
        store.measure_whole(lambda: None, 0)
        store.server.stop()
        store.server.command += ["--planner-sweep-interval", "1s"]
        store.server.start()

        def next_sweep():
            def ended():
                return store.server.ask("GET", "/v1/status").json["sweep"].get("ended")

            last = ended()
            servers.until(lambda: ended() != last, "a sweep has ended")

        for _ in range(3):  # a start also lists the node's copies
            next_sweep()
        before = store.counts()
        for _ in range(3):
            next_sweep()
        counts = store.counts() - before
        self.assertLessEqual(counts.total() / 3 / SWEPT, 0.5, counts)
        self.assertRegex(store.server.cli("status").stdout, r"\nsweep .*; one takes about \d+ s\n")


if __name__ == "__main__":
    servers.main()
