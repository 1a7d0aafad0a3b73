"""The one database node of a benchmark: ScyllaDB if SCYLLA names its program, and otherwise Cassandra."""

import contextlib
import json
import os
import pathlib
import re
import subprocess
import time
import urllib.request
from collections.abc import Iterator

from driver import ROOT, note


def fetch(url: str, key: str = "", data: bytes | None = None, content_type: str = "application/json") -> bytes:
    headers = {"Content-Type": content_type} | ({"Authorization": f"Bearer {key}"} if key else {})
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(urllib.request.Request(url, data, headers), timeout=600) as reply:
        return bytes(reply.read())


def thread_cpu(pid: int) -> Iterator[tuple[str, str, float]]:
    """The id, the name and the CPU seconds of each thread."""
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError, IndexError):
            yield task.name, (task / "comm").read_text().strip(), int((task / "schedstat").read_text().split()[0]) / 1e9


def resident_mib(pid: int) -> float:
    return int(pathlib.Path(f"/proc/{pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 2**20


def run_node(stack: contextlib.ExitStack, tool: str, settings: dict[str, str]) -> tuple[str, int]:
    """Returns its address and its process id.  Its data stays, and a later run boots it again."""
    path, env = ROOT / "tools" / tool, os.environ | settings
    stack.callback(lambda: subprocess.run([path, "stop"], env=env, check=False))
    node = json.loads(subprocess.check_output([path, "start", "1"], env=env))
    return node["host"], node["pid"]


class Cassandra:
    # tools/cassandra favours a quick start, and stops the JIT at C1.  Its serial collector halts the node for about a
    # second when the heap is full, so the heap is large enough for a whole run.
    JVM = "-XX:TieredStopAtLevel=4 -XX:-UseDynamicNumberOfCompilerThreads -Xms8g -Xmx8g -Xmn600m"
    BACKGROUND_THREADS = re.compile("C[12] Compiler|Sweeper|Memtable|PerDisk|Compaction")

    def __init__(self, stack: contextlib.ExitStack, home: pathlib.Path) -> None:
        self.dir = home / "cassandra/node1"
        settings = {"_JAVA_OPTIONS": self.JVM, "CASSANDRA_NODES_DIR": str(self.dir.parent)}
        self.host, self.pid = run_node(stack, "cassandra", settings)
        self.threads: dict[str, tuple[str, float]] = {}

    def cpu_s(self, with_background: bool = False) -> float:
        """The background is the JIT, flushes and compactions.  Threads that have ended still count."""
        self.threads |= {tid: (name, used) for tid, name, used in thread_cpu(self.pid)}
        threads = self.threads.values()
        return sum(used for name, used in threads if with_background or not self.BACKGROUND_THREADS.match(name))

    def pauses_s(self) -> list[float]:
        """Each garbage collection that has stopped the node for more than 200 ms."""
        return [int(ms) / 1000 for ms in re.findall(r"GC in (\d+)ms", (self.dir / "log").read_text())]

    def flush(self, keyspace: str) -> None:
        note(f"the size of {keyspace} leaves out Cassandra's memtables")


class Scylla:
    """It gets the last core.  This process and all that it starts later keep to the others."""

    BACKGROUND_GROUPS = ("compaction", "mem_compaction", "memtable", "memtable_to_cache")
    TOUCHED_MIB = 8100  # of the 8 GiB that tools/scylla gives it

    def __init__(self, stack: contextlib.ExitStack, home: pathlib.Path) -> None:
        *others, core = sorted(os.sched_getaffinity(0))
        self.dir = home / "scylla/node1"
        settings = {
            "SCYLLA_NODES_DIR": str(self.dir.parent),
            "SCYLLA_CORE": str(core),
            "SCYLLA_OPTIONS": "--enable-shard-aware-drivers 0",  # or clients would find a port beside the proxy
        }
        self.host, self.pid = run_node(stack, "scylla", settings)
        os.sched_setaffinity(0, others)
        note("waiting until ScyllaDB has touched all its memory, which takes time from its core")
        while resident_mib(self.pid) < self.TOUCHED_MIB:
            time.sleep(0.5)

    def cpu_s(self, with_background: bool = False) -> float:
        """The background is flushes and compactions.  ScyllaDB polls when it is idle, so its own figures count."""
        names = "reactor_cpu_busy_ms", "scheduler_runtime_ms"
        text = "".join(fetch(f"http://{self.host}:9180/metrics?__name__={name}").decode() for name in names)
        [busy_ms] = map(float, re.findall(r"^scylla_reactor_cpu_busy_ms\S* (\S+)", text, re.M))
        groups = re.findall(r'^scylla_scheduler_runtime_ms\S*group="([^"]+)"\S* (\S+)', text, re.M)
        background_ms = sum(float(ms) for group, ms in groups if group in self.BACKGROUND_GROUPS)
        syscalls_s = sum(used for _, name, used in thread_cpu(self.pid) if name.startswith("syscall"))
        return (busy_ms - (0 if with_background else background_ms)) / 1000 + syscalls_s

    def pauses_s(self) -> list[float]:
        """Each time that one task has held the core for longer than ScyllaDB allows."""
        return [int(ms) / 1000 for ms in re.findall(r"Reactor stalled for (\d+) ms", (self.dir / "log").read_text())]

    def flush(self, keyspace: str) -> None:
        fetch(f"http://{self.host}:10000/storage_service/keyspace_flush/{keyspace}", data=b"")


Node = Cassandra | Scylla


def install() -> None:
    if not os.environ.get("SCYLLA"):
        subprocess.run([ROOT / "tools/cassandra", "install"], check=True)


def start_node(stack: contextlib.ExitStack, home: pathlib.Path) -> Node:
    node = Scylla(stack, home) if os.environ.get("SCYLLA") else Cassandra(stack, home)
    note(f"the database is {type(node).__name__}")
    return node
