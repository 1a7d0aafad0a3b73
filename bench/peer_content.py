"""The rows of `bench/peer content`: seconds until three nodes hold new content."""

import concurrent.futures
import dataclasses
import json
import os
import pathlib
import random
import re
import resource
import shutil
import subprocess
import time
from collections.abc import Callable
from typing import Any

import ipfs_cluster
import servers
from driver import BUILD, report, ticks_us

VERSION_FILES, VERSION_FILE_BYTES = 10_000, (1 << 30) // 10_000


@dataclasses.dataclass
class Site:
    """Pinfold or the first peer of ipfs-cluster, and the nodes."""

    is_pinfold: bool
    port: int
    pid: int
    keys: pathlib.Path
    nodes: list[Any]
    home: pathlib.Path
    notes: str = ""  # of the last command
    cpu: str = ""  # of the last timing

    def client(self, *args: object) -> str:
        if not self.is_pinfold:
            return str(ipfs_cluster.ctl(self.port, *args)).strip()
        login = ["--server", f"http://127.0.0.1:{self.port}", "--key-file", str(self.keys)]
        out = subprocess.run([BUILD / "pinfold", *map(str, args), *login], text=True, capture_output=True, check=True)
        self.notes = out.stderr
        return out.stdout.strip()

    def post(self, data: bytes) -> str:
        body = b'--b\r\nContent-Disposition: form-data; name="file"; filename="f"\r\n\r\n' + data + b"\r\n--b--\r\n"
        key = self.keys.read_text().strip()
        headers = {"Content-Type": "multipart/form-data; boundary=b", "Authorization": f"Bearer {key}"}
        reply = servers.ask(self.port, "POST", "/v1/add" if self.is_pinfold else "/add", body, headers)
        return str(json.loads(reply.body)["cid"])

    def cpu_seconds(self) -> dict[str, float]:
        def of(pid: object) -> float:
            return float(ticks_us(pathlib.Path(f"/proc/{pid}/stat").read_text())) / 1e6

        kubos = [int(pathlib.Path(node.tool.dir, f"node{node.n}/pid").read_text()) for node in self.nodes]
        clients = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) + time.process_time()
        return {"Kubo": sum(map(of, kubos)), "server": of(self.pid), "client": clients}

    def await_held(self, cids: list[str]) -> None:
        """A listing slows Kubo, so the last pin is awaited first."""
        for node in self.nodes:
            servers.until(lambda n=node: n.pinned(cids[-1]) is not None, "the last pin is held", 600, 0.05)
        for node in self.nodes if cids[1:] else []:
            servers.until(lambda n=node: n.pins().issuperset(cids), "all pins are held", 600, 0.05)

    def seconds(self, upload: Callable[[], list[str]]) -> float:
        os.sync()
        before, start = self.cpu_seconds(), time.monotonic()
        self.await_held(upload())
        seconds = time.monotonic() - start
        self.cpu = "CPU of " + ", ".join(f"{who} {now - before[who]:.1f}" for who, now in self.cpu_seconds().items())
        return seconds

    def content(self, files: int, size: int) -> pathlib.Path:
        """A new file, or a tree with 100 files in each directory."""
        tree = self.home / "content"
        shutil.rmtree(tree, ignore_errors=True)
        for i in range(files):
            (tree / str(i // 100)).mkdir(parents=True, exist_ok=True)
            (tree / str(i // 100) / str(i)).write_bytes(os.urandom(size))
        return tree if files > 1 else tree / "0/0"


def uploaded(site: Site, files: int, size: int) -> float:
    path = site.content(files, size)
    return site.seconds(lambda: [site.client("add", "-r", "-Q", path)])


def copied(site: Site, files: int, size: int) -> float:
    cid = site.nodes[0].ipfs("add", "-rQ", "--pin=false", str(site.content(files, size))).strip()

    def pin() -> list[str]:
        site.client("pin", "add", *([] if site.is_pinfold else ["--no-status"]), cid)
        return [cid]

    return site.seconds(pin)


def many_uploads(site: Site) -> float:
    bodies = [os.urandom(20_000) for _ in range(500)]
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        return site.seconds(lambda: list(pool.map(site.post, bodies)))


def new_version(site: Site) -> float:
    """Pinfold's time lasts until the pin's status is `pinned`."""
    tree = site.content(VERSION_FILES, VERSION_FILE_BYTES)
    site.await_held([site.client("add", "-r", "-Q", "--name", "site", *["--wait"] * site.is_pinfold, tree)])
    for i in random.Random(1).sample(range(VERSION_FILES), VERSION_FILES // 100):
        (tree / str(i // 100) / str(i)).write_bytes(os.urandom(VERSION_FILE_BYTES))
    flags = ["--replace", "site", "--wait"] if site.is_pinfold else []
    seconds = site.seconds(lambda: [site.client("add", "-r", "-Q", *flags, tree)])
    if site.is_pinfold:
        ((number, unit),) = re.findall(r"Sent .* \(([\d.]+) ([KMG])iB\)", site.notes)
        share = float(number) * 1024.0 ** ("KMG".index(unit) - 2)
        report("peer", "a new version, bytes sent", 100 * share, "%", 2, most=True)
    return seconds


@dataclasses.dataclass(frozen=True)
class Row:
    name: str
    goal: float  # the time of ipfs-cluster over that of Pinfold
    run: Callable[[Site], float]


ROWS = [
    Row("a file of 256 MiB", 1.8, lambda site: uploaded(site, 1, 256 << 20)),
    Row("2,000 files of 4 kB", 1.6, lambda site: uploaded(site, 2000, 4000)),
    Row("20,000 files of 4 kB", 1.6, lambda site: uploaded(site, 20_000, 4000)),
    Row("500 uploads of 20 kB", 1.2, many_uploads),
    Row("a new version of 1 GiB", 4.5, new_version),
    Row("256 MiB copied from a node", 1, lambda site: copied(site, 1, 256 << 20)),
    Row("2,000 files copied from a node", 1, lambda site: copied(site, 2000, 4000)),
]
