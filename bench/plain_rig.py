"""The rig of the benchmarks of the cluster store: one database node behind a proxy, and servers on it."""

import collections
import contextlib
import dataclasses
import hashlib
import itertools
import json
import os
import pathlib
import re
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

from database_node import Node, fetch, resident_mib, start_node, thread_cpu
from driver import BUILD, ROOT, fake_kubo, free_port, stop

HELPER = BUILD / "bench/plain_cql"
OF_TIMERS = re.compile(
    r"SCAN (wake|pin_ttl_queue|peer_open)|"
    r"\S+ (leases|peers|settings|documents|job_cursor|local|api_keys|owners|owner_stripes|schema_version)$"
)
NODES = 3
KEYSPACES = (f"k{time.time_ns()}_{i}" for i in itertools.count())


def build_helper() -> None:
    go = subprocess.check_output([ROOT / "tools/kubo", "go"], text=True).strip()
    command = [go, "build", "-mod=readonly", "-buildvcs=false", "-o", str(HELPER), "."]
    subprocess.run(command, cwd=ROOT / "bench/plain_cql", check=True)


def start(stack: contextlib.ExitStack, *args: object, **more: Any) -> "subprocess.Popen[str]":
    process = subprocess.Popen([str(arg) for arg in args], text=True, **more)
    stack.callback(stop, process)
    return process


def until(condition: Callable[[], object], what: str, seconds: float = 600, every: float = 0.2) -> None:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        with contextlib.suppress(OSError):
            if condition():
                return
        time.sleep(every)
    sys.exit(f"waited in vain until {what}")


def peer_id(seed: int) -> str:
    number, text = int.from_bytes(b"\x12\x20" + hashlib.sha256(bytes([seed])).digest(), "big"), ""
    while number:
        number, digit = divmod(number, 58)
        text = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz"[digit] + text
    return text


@dataclasses.dataclass
class Cost:
    """Of one operation."""

    requests: float
    timer_requests: float
    database_s: float
    client_s: float
    by_statement: dict[str, float]


class Database:
    def __init__(self, stack: contextlib.ExitStack, home: pathlib.Path) -> None:
        self.node: Node = start_node(stack, home)
        self.host, self.port, self.control = self.node.host, free_port(), free_port()
        start(stack, HELPER, "proxy", f"{self.host}:{self.port}", f"{self.host}:9042", f"127.0.0.1:{self.control}")
        until(lambda: self.proxy("stats") is not None, "the proxy listens")

    def proxy(self, route: str) -> Any:
        return json.loads(fetch(f"http://127.0.0.1:{self.control}/{route}"))

    def counts(self, what: str) -> collections.Counter[str]:
        return collections.Counter({label: counts[what] for label, counts in self.proxy("stats").items()})

    @contextlib.contextmanager
    def delayed(self, ms: int, from_memory: bool = False) -> Iterator[None]:
        self.proxy(f"delay?ms={ms}")
        self.proxy(f"memory?on={int(from_memory)}")
        try:
            yield
        finally:
            self.proxy("memory?on=0")
            self.proxy("delay?ms=0")

    def cost(self, action: Callable[[], object], n: int, pid: int) -> Cost:
        """What the action costs for each of its `n` operations, less what an idle node uses."""
        idle = -self.node.cpu_s()
        time.sleep(1)
        idle += self.node.cpu_s()
        before, began = self.counts("Requests"), time.monotonic()
        database, client = self.node.cpu_s(), sum(used for _, _, used in thread_cpu(pid))
        action()
        each = {label: count / n for label, count in (self.counts("Requests") - before).items()}
        timers = sum(count for label, count in each.items() if OF_TIMERS.match(label))
        return Cost(
            requests=sum(each.values()) - timers,
            timer_requests=timers,
            database_s=(self.node.cpu_s() - database - idle * (time.monotonic() - began)) / n,
            client_s=(sum(used for _, _, used in thread_cpu(pid)) - client) / n,
            by_statement=each,
        )


class Caller:
    """A program that runs an operation so many times for each line of its input."""

    def __init__(self, stack: contextlib.ExitStack, *command: object, **more: Any) -> None:
        self.process = start(stack, *command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, **more)

    def run(self, operation: str, n: int, copies: int = 1) -> None:
        assert self.process.stdin and self.process.stdout
        print(operation, n, copies, file=self.process.stdin, flush=True)
        if json.loads(self.process.stdout.readline())["failed"]:
            sys.exit(f"{self.process.args!r} failed to {operation}")


class Plain(Caller):
    def __init__(self, stack: contextlib.ExitStack, db: Database) -> None:
        super().__init__(stack, HELPER, "plain", db.host, db.port, next(KEYSPACES))


class Service:
    """`pinfold up`, or so many servers with a worker for each node, on a new keyspace with default settings.
    With `relayed`, clients and workers reach the first server through one HTTP/2 connection."""

    def __init__(
        self,
        stack: contextlib.ExitStack,
        db: Database,
        home: pathlib.Path,
        program: pathlib.Path,
        servers: int = 0,
        relayed: bool = False,
    ) -> None:
        keyspace = next(KEYSPACES)
        self.db, self.stack, self.program, self.home = db, stack, program, home / keyspace
        self.home.mkdir()
        self.store = ["--store", "scylla", "--scylla-hosts", db.host, "--scylla-port", db.port]
        self.store += ["--scylla-keyspace", keyspace]
        self.urls: list[str] = []
        self.pids: list[int] = []
        kubos = [stack.enter_context(fake_kubo("--id", peer_id(i))) for i in range(NODES)]
        for _ in range(max(servers, 1)):
            verb = ["cluster"] if servers else ["up", "--kubo", ",".join(kubos)]
            self.start_server([*verb, "--owner-replicas-max", "1"])
        self.key = (self.home / "0/admin.key").read_text().strip()
        if relayed:
            address = f"127.0.0.1:{free_port()}"
            start(stack, HELPER, "relay", address, self.urls[0].removeprefix("http://"))
            self.urls = [f"http://{address}"]
            until(lambda: fetch(self.urls[0] + "/readyz"), "the relay listens")
        if servers:
            self.start_workers(kubos)
        until(lambda: [peer["up"] for peer in self.ask("/v1/peers")["peers"]] == [True] * NODES, "the nodes are up")
        self.pin_one()  # in 0.5.0 the first concurrent calls time each other out
        time.sleep(6)  # new nodes start a sweep, and until then wake rows are kept

    def spawn(self, name: str, *args: object) -> int:
        log = self.stack.enter_context(open(self.home / f"{name}.log", "w"))
        return start(self.stack, self.program, *args, stdout=log, stderr=log, env={"HOME": str(self.home)}).pid

    def start_server(self, command: list[str]) -> None:
        name, address = str(len(self.urls)), f"127.0.0.1:{free_port()}"
        self.pids.append(self.spawn(name, *command, "--data", self.home / name, "--listen", address, *self.store))
        self.urls.append(f"http://{address}")
        until(lambda: fetch(self.urls[-1] + "/readyz"), "the server is ready")

    def start_workers(self, kubos: list[str]) -> None:
        key = self.home / "worker.key"
        key.write_text(self.new_key("ops", "worker"))
        for i, kubo in enumerate(kubos):
            url = self.urls[i % len(self.urls)]
            self.spawn(f"worker{i}", "worker", "--server", url, "--key-file", key, "--kubo", kubo)

    def ask(self, path: str, body: object = None, key: str = "", server: int = 0) -> Any:
        data = None if body is None else json.dumps(body).encode()
        return json.loads(fetch(self.urls[server] + path, key or self.key, data))

    def new_key(self, owner: str, scope: str = "write") -> str:
        return str(self.ask("/v1/keys", {"owner": owner, "scope": scope})["key"])

    def totals(self) -> tuple[int, int]:
        """The first owner's accepted and pinned pins."""
        pins = self.ask("/v1/usage")["pins"]
        return sum(pins.values()), pins.get("pinned", 0)

    def pin_one(self, key: str = "") -> tuple[float, float]:
        """The seconds until the reply, and until it shows as pinned."""
        began = time.monotonic()
        route = "/pins/" + self.ask("/pins", {"cid": new_cid()}, key)["requestid"]
        replied = time.monotonic() - began
        until(lambda: self.ask(route, key=key)["status"] == "pinned", "a pin is pinned", every=0.02)
        return replied, time.monotonic() - began

    @contextlib.contextmanager
    def posting(self, copies: int, pins: int = 10**9, seconds: int = 3600, servers: int = 1) -> Iterator[None]:
        """64 callers for each of the first servers.  The block ends when they have."""
        with contextlib.ExitStack() as stack:
            loads = [
                start(stack, HELPER, "post", url, self.key, copies, pins, seconds, stdout=subprocess.PIPE)
                for url in self.urls[:servers]
            ]
            yield
            if any(json.loads(load.communicate()[0])["failed"] for load in loads):
                sys.exit("some pins were refused")

    def bulk(self, verb: str, lines: list[dict[str, str]]) -> list[Any]:
        """In pieces, so that the replies do not fill the socket while it sends."""
        replies = []
        for i in range(0, len(lines), 1000):
            data = "".join(json.dumps(line) + "\n" for line in lines[i : i + 1000]).encode()
            replies += fetch(f"{self.urls[0]}/v1/bulk/{verb}", self.key, data, "application/x-ndjson").splitlines()
        return [json.loads(reply) for reply in replies]

    def wake_rows(self) -> int:
        statements = self.db.counts("Statements")
        return statements["INSERT wake"] - statements["DELETE wake"]

    def complete(self, action: Callable[[], object], change: int) -> None:
        """Runs an action that pins or removes so many, until its wake rows are gone or have been due."""
        goal = self.totals()[1] + change
        rows = self.wake_rows() + max(-change, 0) + abs(change) / 100  # a removal leaves one, for its purge
        action()
        until(lambda: self.totals()[1] == goal, "the totals show the change")
        time.sleep(17 if change < 0 else 0)  # the grace before the unpin, and the next deletion of wake rows
        due = time.monotonic() + 90
        until(lambda: self.wake_rows() <= rows or time.monotonic() > due, "the wake rows are gone", every=0.5)

    def resident_mib(self) -> float:
        return sum(map(resident_mib, self.pids))

    def lost_leases(self) -> int:
        logs = "".join(log.read_text() for log in self.home.glob("*.log"))
        return len(re.findall("did not renew its lease|lease lost|cannot renew", logs))


def new_cid() -> str:
    return "f01551220" + os.urandom(32).hex()
