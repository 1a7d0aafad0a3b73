"""A server on real Kubo nodes, and ways to inspect and damage their repositories."""

import base64
import json
import os
import pathlib
import subprocess
from unittest import mock

import servers
from distributed import Worker
from servers import until

CHUNK = 1024
MB = 1_000_000


def block_file(node, cid):
    """Where flatfs keeps the block of a CID of version 1."""
    binary = base64.b32decode(cid[1:].upper() + "=" * (-len(cid[1:]) % 8))
    key = base64.b32encode(binary[2:]).decode().rstrip("=")
    return pathlib.Path(node.tool.dir, f"node{node.n}", "blocks", key[-3:-1], key + ".data")


def corrupt(node, cid):
    with open(block_file(node, cid), "r+b") as file:
        start = file.read(4)
        file.seek(0)
        file.write(bytes(byte ^ 0xFF for byte in start))


def add(p, data, *flags, code=0, **env):
    out = subprocess.run(
        [servers.PROGRAM, "add", "-", "--json", *flags],
        env=p.env(**env),
        input=data,
        capture_output=True,
        timeout=servers.PATIENCE,
        check=False,
    )
    assert out.returncode == code, out.stderr
    return json.loads(out.stdout) if code == 0 else out.stderr.decode()


class OnKubo(servers.Story):
    count, remote = 2, False
    environment: dict[str, str] = {}
    options: dict[str, str] = {}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        with mock.patch.dict(os.environ, cls.environment):
            kubos = servers.Kubos(cls.dir, cls.count)
        cls.addClassCleanup(kubos.stop)
        cls.nodes = kubos.nodes

    def serve(self, nodes=None, worker=(), **options):
        home, urls = self.dir / self._testMethodName, [node.url for node in nodes or self.nodes]
        worker = {"worker_stall_timeout": "3s", "worker_compare": "1h", **self.options, **dict(worker)}
        options = {"peer_grace": "1h", "peer_suspect_after": "30s", "peer_down_after": "1m", **options}
        if self.remote:
            p = servers.Pinfold(home, worker_embedded="false", **options).start()
            self.addCleanup(p.stop)
            self.addCleanup(Worker(home / "worker", [p.url], p.owner_key("ops", "worker"), urls, **worker).start().stop)
        else:
            p = servers.Pinfold(home, urls, **options, **worker).start()
            self.addCleanup(p.stop)
        p.await_nodes(len(urls))
        self.p = p
        return p

    def get(self, pin):
        return self.p.ask("GET", f"/v1/pins/{pin}").json

    def file(self, node=None):
        """A file of three levels on one node, not pinned: its bytes, its root, an inner block and a leaf."""
        node, data = node or self.nodes[0], os.urandom(200 * CHUNK)
        command = node.tool.command(
            "ipfs", str(node.n), "add", "-Q", "--cid-version=1", "--pin=false", f"--chunker=size-{CHUNK}"
        )
        root = (
            subprocess.run(command, env=node.tool.env, input=data, capture_output=True, check=True)
            .stdout.decode()
            .strip()
        )
        inner = json.loads(node.rpc("refs", arg=root).body.splitlines()[1])["Ref"]
        return data, root, inner, json.loads(node.rpc("refs", arg=inner).body.splitlines()[3])["Ref"]

    def pin(self, cid, **fields):
        pin = self.p.pin(cid, **fields)
        until(lambda: self.p.status(pin) == "pinned", "it is pinned")
        return pin

    def assert_whole(self, node, root, data):
        self.assertEqual(node.rpc("cat", arg=root, offline="true").body, data)


def used(node):
    return node.rpc("repo/stat", **{"size-only": "true"}).json["RepoSize"]
