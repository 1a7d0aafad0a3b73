"""Counts the CQL requests that pins cause, on the simulated ScyllaDB with instant Kubo nodes."""

import collections
import contextlib
import itertools
import json
import os
import pathlib
import time
from collections.abc import Callable, Iterator
from typing import Any
from unittest import mock

import distributed
import servers
from sim_clock import SimClock

Counts = collections.Counter[str]
QUIET_S = 0.15
QUIET_SPAN_S = 5
QUARTER_S = 900
# Timers cause these, whether or not there are pins.
POLLED = {"read wake", "read pin_ttl_queue", "read local", "read keyspaces"} | {
    f"{verb} {table}" for verb in ("read", "write") for table in ("leases", "peers", "job_cursor", "documents")
}
# These are cached for some seconds, so a measurement that waits for a timer meets them too.
CACHED = {"read owners", "read schema_version", "read settings", "read peer_open"}


def without(counts: Counts, tables: set[str]) -> Counts:
    return Counts({table: n for table, n in counts.items() if table not in tables})


class Cluster:
    """`pinfold up` on a cluster store, or `pinfold cluster` and a worker, with default settings but for `options`."""

    def __init__(
        self,
        stack: contextlib.ExitStack,
        home: pathlib.Path,
        n_nodes: int,
        n_servers: int = 1,
        database_nodes: int = 1,
        members: bool = False,
        **options: str,
    ) -> None:
        self.database_nodes = database_nodes
        self.scylla = servers.FakeScylla("--nodes", database_nodes, "--replicas", max(database_nodes, 2))
        stack.callback(self.scylla.stop)
        self.kubos = [self.start_kubo("--id", servers.peer_id(str(i))) for i in range(n_nodes)]
        for kubo in self.kubos:
            stack.callback(kubo.stop)
        if n_servers == 1 and not members:
            self.server = DefaultPinfold(home, [kubo.url for kubo in self.kubos], **self.store_options(), **options)
            stack.callback(self.start_server(self.server).kill)
            self.servers = [self.server]
        else:
            self.start_members(stack, home, n_servers, options)
        self.until(lambda: [peer["up"] for peer in self.server.peers()] == [True] * n_nodes, "the nodes are up")
        self.cids: Iterator[str] = map(servers.cid_of, itertools.count())

    def start_members(self, stack: contextlib.ExitStack, home: pathlib.Path, n: int, options: dict[str, str]) -> None:
        of_workers = {name: value for name, value in options.items() if name.startswith("worker_")}
        common = {name: value for name, value in (self.store_options() | options).items() if name != "store"}
        self.server = self.start_server(DefaultMember(home / "0", **common))
        others = [self.start_server(DefaultMember(home / str(i), self.server, **common)) for i in range(1, n)]
        self.servers = [self.server, *others]
        key = self.worker_key()
        kubos = [kubo.url for kubo in self.kubos]
        self.worker = distributed.Worker(home / "worker", [self.server.url], key, kubos, waits={}, **of_workers)
        self.start_worker(self.worker)
        for process in (*self.servers, self.worker):
            stack.callback(process.kill)

    def start_kubo(self, *args: str) -> servers.FakeKubo:
        return servers.FakeKubo(*args)

    def start_server(self, server: Any) -> Any:
        return server.start()

    def worker_key(self) -> str:
        return str(self.server.owner_key("ops", "worker"))

    def start_worker(self, worker: distributed.Worker) -> None:
        worker.start()

    def until(self, condition: Callable[[], Any], what: str) -> None:
        servers.until(condition, what)

    def now(self) -> float:
        return time.time()

    def store_options(self) -> dict[str, str]:
        return {
            "store": "scylla",
            "scylla_hosts": "127.0.0.1",
            "scylla_port": str(self.scylla.port),
            "scylla_replication": str({"class": "NetworkTopologyStrategy", "replication_factor": self.database_nodes}),
        }

    def counts(self) -> Counts:
        counts = json.loads(self.scylla.order("count"))
        return Counts({k: n for k, n in counts.items() if k.startswith(("read ", "write ")) and k not in POLLED})

    def all_counts(self) -> Counts:
        return Counts(json.loads(self.scylla.order("count")))

    def wakes_due_soon(self) -> int:
        """The wake rows that will cause a pass within the hour."""
        due = json.loads(self.scylla.order("numbers ipfs_pins.wake_v5 due_at"))
        return sum(at < (self.now() + 3600) * 1e6 for at in due)

    def held(self) -> int:
        return sum(kubo.order("counts").json["pins"] for kubo in self.kubos)

    def measure(self, action: Callable[[], Any], copies: int) -> Counts:
        """The requests from `action` until Kubo holds `copies` more pins and the reports are stored."""
        before, goal = self.counts(), self.held() + copies
        action()
        servers.until(lambda: self.held() == goal, "Kubo has caught up", every=0.01)
        while True:
            after = self.counts()
            time.sleep(QUIET_S)
            if self.counts() == after:
                return after - before

    def measure_whole(self, action: Callable[[], Any], copies: int) -> Counts:
        """As measure(), and on until no wake row is left that would cause a later pass.  Leaves out CACHED."""
        before = self.counts()
        self.measure(action, copies)
        servers.until(lambda: self.wakes_due_soon() == 0, "no wake row is left", every=0.2)
        return without(self.counts() - before, CACHED)

    def new_pin(self, replicas: int) -> dict[str, Any]:
        cid = next(self.cids)
        return {"cid": cid, "name": cid, "replicas": {"min": replicas, "max": replicas}}

    def create(self, replicas: int = 1) -> str:
        return str(self.server.pin(**self.new_pin(replicas)))

    def create_many(self, n: int, replicas: int = 1) -> None:
        self.bulk_create("".join(json.dumps(self.new_pin(replicas)) + "\n" for _ in range(n)))

    def bulk_create(self, lines: str) -> None:
        reply = self.server.ask("POST", "/v1/bulk/create", raw=lines, headers={"Content-Type": "application/x-ndjson"})
        assert [line["status"] for line in reply.lines] == [202] * lines.count("\n"), reply.body[:300]


class SimCluster(Cluster):
    """The same processes on a simulated clock."""

    def __init__(self, stack: contextlib.ExitStack, home: pathlib.Path, n_nodes: int, **options: Any) -> None:
        # The first call of an hour begins an audit chain, which can cost a write.  From the next quarter of an hour,
        # no test reaches a new hour, and the clock stays close enough to the database's.
        self.clock = SimClock(home, start_s=(int(time.time()) // QUARTER_S + 1) * QUARTER_S)
        super().__init__(stack, home, n_nodes, audit_level="changes", **options)  # not refresh_caches()

    def start_kubo(self, *args: str) -> servers.FakeKubo:
        with mock.patch.dict(os.environ, self.clock.env):
            kubo = servers.FakeKubo(*args)
        self.clock.watch(kubo.process.pid)
        return kubo

    def start_server(self, server: Any) -> Any:
        self.clock.watch(self.scylla.process.pid)
        return self.clock.start(server)

    def worker_key(self) -> str:
        with self.clock.running():  # the reply waits until the other servers' caches have expired
            return super().worker_key()

    def start_worker(self, worker: distributed.Worker) -> None:
        worker.env |= self.clock.env
        self.clock.watch(worker.start().process.pid)

    def until(self, condition: Callable[[], Any], what: str) -> None:
        self.clock.until(condition, what)

    def now(self) -> float:
        return self.clock.time()

    def skip_to_quiet_time(self) -> None:
        """Timers then cause only POLLED and CACHED requests for the next QUIET_SPAN_S.

        Steps of that length align the longer timers.  The jobs of each minute run in its first 20 s, and an audit
        checkpoint follows 10 s after a call."""
        earliest_ms = self.clock.stepped_ms + 15_000
        while self.clock.stepped_ms < earliest_ms or self.clock.stepped_ms % 60_000 not in (25_000, 45_000):
            self.clock.step(QUIET_SPAN_S - self.clock.stepped_ms / 1000 % QUIET_SPAN_S)

    def refresh_caches(self) -> None:
        """Each server reloads the API key and the owners' stripes if they have expired.  Their lifetimes are
        multiples of QUIET_SPAN_S, so neither expires within the span that begins now."""
        for server in self.servers:
            assert server.ask("GET", "/v1/pins", key=self.server.key, limit=1).status == 200
        self.clock.settle()

    def measure(self, action: Callable[[], Any], copies: int) -> Counts:
        before, goal = self.counts(), self.held() + copies
        action()
        self.clock.until(lambda: self.held() == goal, "Kubo has caught up")
        return self.counts() - before

    def measure_whole(self, action: Callable[[], Any], copies: int) -> Counts:
        self.skip_to_quiet_time()
        self.refresh_caches()
        before, began = self.counts(), self.now()
        self.measure(action, copies)
        self.clock.step(0.5)  # usage events are flushed
        self.clock.until(lambda: self.wakes_due_soon() == 0, "no wake row is left", step=0.5)
        assert self.now() - began < QUIET_SPAN_S, "a wake row was left for too long"
        return without(self.counts() - before, CACHED)


class DefaultPinfold(servers.Pinfold):
    WAITS: dict[str, str] = {}


class DefaultMember(distributed.Member):
    WAITS: dict[str, str] = {}
