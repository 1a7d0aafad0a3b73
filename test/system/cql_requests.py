"""Counts the CQL requests that pins cause, on the simulated ScyllaDB with instant Kubo nodes."""

import collections
import contextlib
import itertools
import json
import pathlib
import time
from collections.abc import Callable, Iterator
from typing import Any

import distributed
import servers

Counts = collections.Counter[str]
QUIET_S = 0.15
# Timers cause these, whether or not there are pins.
POLLED = {"read wake", "read pin_ttl_queue"} | {
    f"{verb} {table}" for verb in ("read", "write") for table in ("leases", "peers", "job_cursor", "documents")
}
# These are cached for some seconds, so a measurement that waits for a timer meets them too.
CACHED = {"read owners", "read schema_version", "read settings", "read peer_open"}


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
        self.kubos = [servers.FakeKubo("--id", servers.peer_id(str(i))) for i in range(n_nodes)]
        for kubo in self.kubos:
            stack.callback(kubo.stop)
        if n_servers == 1 and not members:
            self.server = DefaultPinfold(home, [kubo.url for kubo in self.kubos], **self.store_options(), **options)
            stack.callback(self.server.start().kill)
            self.servers = [self.server]
        else:
            self.start_members(stack, home, n_servers, options)
        servers.until(lambda: [peer["up"] for peer in self.server.peers()] == [True] * n_nodes, "the nodes are up")
        self.cids: Iterator[str] = map(servers.cid_of, itertools.count())

    def start_members(self, stack: contextlib.ExitStack, home: pathlib.Path, n: int, options: dict[str, str]) -> None:
        of_workers = {name: value for name, value in options.items() if name.startswith("worker_")}
        common = {name: value for name, value in (self.store_options() | options).items() if name != "store"}
        self.server = DefaultMember(home / "0", **common).start()
        others = [DefaultMember(home / str(i), self.server, **common).start() for i in range(1, n)]
        self.servers = [self.server, *others]
        key = self.server.owner_key("ops", "worker")
        kubos = [kubo.url for kubo in self.kubos]
        worker = distributed.Worker(home / "worker", [self.server.url], key, kubos, waits={}, **of_workers).start()
        for process in (*self.servers, worker):
            stack.callback(process.kill)

    def settle(self, peers_refresh_s: float) -> None:
        """Waits until the server has met its nodes.  Pins from before that keep their wake rows."""
        time.sleep(2 * peers_refresh_s)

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
        return sum(at < (time.time() + 3600) * 1e6 for at in due)

    def held(self) -> int:
        return sum(kubo.order("counts").json["pins"] for kubo in self.kubos)

    def measure(self, action: Callable[[], Any], copies: int, at_least: Counts | None = None) -> Counts:
        """The requests from `action` until Kubo holds `copies` more pins and the reports are stored."""
        before, goal = self.counts(), self.held() + copies
        action()
        servers.until(lambda: self.held() == goal, "Kubo has caught up", every=0.01)
        give_up = time.monotonic() + 10  # a slow machine may pause for longer than QUIET_S
        while not self.counts() - before >= (at_least or Counts()) and time.monotonic() < give_up:
            time.sleep(0.01)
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
        return Counts({table: n for table, n in (self.counts() - before).items() if table not in CACHED})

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


class DefaultPinfold(servers.Pinfold):
    WAITS: dict[str, str] = {}


class DefaultMember(distributed.Member):
    WAITS: dict[str, str] = {}
