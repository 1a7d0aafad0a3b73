#!/usr/bin/env python3
"""The number of CQL requests for each operation on pins, audit and metering included.

The counts end when the result is stored, so they leave out the later re-check.  A change that
saves a request must lower its number here.
"""

import contextlib
from collections.abc import Callable

import servers
from cql_requests import Cluster, Counts

TRIES = 8
BULK = 30
ONCE_PER_BULK = 5  # requests that do not grow with the number of pins
CACHED = ("read owners", "read schema_version")  # for a second
CREATE = Counts(
    {
        "read pins_by_cid": 5,
        "read placements_by_cid": 5,
        "read owner_pins": 2,
        "write pins_by_cid": 1,
        "write placements_by_cid": 2,
        "write owner_pins": 2,
        "write owner_totals": 3,
        "write tags_index": 1,
        "write pins_by_peer": 2,
        "write peer_open": 2,
        "write wake": 3,
        "write event_log": 2,
    }
)
DELETE = Counts(
    {
        "read pins_by_cid": 7,
        "read placements_by_cid": 7,
        "read owner_pins": 2,
        "read settings": 2,
        "write pins_by_cid": 1,
        "write placements_by_cid": 2,
        "write owner_pins": 1,
        "write owner_totals": 1,
        "write tags_index": 1,
        "write pins_by_peer": 2,
        "write peer_open": 2,
        "write wake": 4,
        "write event_log": 2,
    }
)
# Per pin, at most.  The rows of several pins share requests, the more the faster the reports arrive.
SHARED_IN_BULK = {
    "write pins_by_cid": 1.4,
    "write owner_pins": 1.5,
    "write owner_totals": 2.2,
    "write pins_by_peer": 2,
    "write wake": 3,
    "write event_log": 1.2,
}


class CqlRequests(servers.Story):
    cluster: Cluster

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        stack = contextlib.ExitStack()
        cls.addClassCleanup(stack.close)
        cls.cluster = Cluster(stack, cls.dir, 1, worker_unpin_grace="0s", planner_republish="1h")

    def fewest(self, measure: Callable[[], Counts], enough: Callable[[Counts], bool]) -> Counts:
        """The minimum for each table over some tries, because timers and the first sweep add requests."""
        fewest = Counts({table: n for table, n in measure().items() if table not in CACHED})
        for _ in range(TRIES - 1):
            if enough(fewest):
                break
            fewest &= measure()
        return fewest

    def test_create(self) -> None:
        counts = self.fewest(lambda: self.cluster.measure(self.cluster.create, 1, CREATE), CREATE.__eq__)
        self.assertEqual(dict(counts), dict(CREATE))

    def test_delete(self) -> None:
        def measure() -> Counts:
            ids: list[str] = []
            self.cluster.measure(lambda: ids.append(self.cluster.create()), 1, CREATE)
            return self.cluster.measure(lambda: self.cluster.server.unpin(ids[0]), -1, DELETE)

        self.assertEqual(dict(self.fewest(measure, DELETE.__eq__)), dict(DELETE))

    def test_create_in_bulk(self) -> None:
        each = Counts({table: n * BULK for table, n in CREATE.items() if table not in SHARED_IN_BULK})
        most = each + Counts({table: int(n * BULK) for table, n in SHARED_IN_BULK.items()})

        def measure() -> Counts:
            return self.cluster.measure(lambda: self.cluster.create_many(BULK), BULK, each)

        def within_bounds(counts: Counts) -> bool:
            return each <= counts and (counts - most).total() <= ONCE_PER_BULK

        counts = self.fewest(measure, within_bounds)
        self.assertTrue(within_bounds(counts), f"too many: {counts - most}; too few: {each - counts}")


if __name__ == "__main__":
    servers.main()
