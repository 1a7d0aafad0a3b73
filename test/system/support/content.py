"""What the tests of downloads and of the gateway share: two Kubo nodes, one of them behind a remote worker."""

import http.client
import json
import os
import random
import subprocess
import urllib.parse

import servers
from distributed import Worker

BIG = 48 << 20  # more than all buffers between a node and a client hold


def make_site(directory):
    (directory / "docs/empty").mkdir(parents=True)
    (directory / "index.html").write_text("<!doctype html><title>Site</title><h1>Hello</h1>")
    (directory / "style.css").write_text("h1 { color: green }")
    (directory / "docs/a b+c%ä.txt").write_text("odd name")
    (directory / "docs/data.bin").write_bytes(random.Random(1).randbytes(700_000))
    (directory / "docs/zero").touch()
    (directory / "docs/link").symlink_to("../index.html")
    return directory


def tree_of(directory):
    return {
        str(path.relative_to(directory)): (
            os.readlink(path) if path.is_symlink() else path.read_bytes() if path.is_file() else None
        )
        for path in directory.rglob("*")
    }


class ContentStory(servers.Story):
    """`local` is managed by the server's own worker, and `remote` by `pinfold worker`."""

    options = {}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.kubos = servers.Kubos(cls.dir, 2, gateways=True)
        cls.addClassCleanup(cls.kubos.stop)
        cls.local, cls.remote = cls.nodes = cls.kubos.nodes
        cls.gateway = servers.free_port()
        cls.p = servers.Pinfold(
            cls.dir,
            [cls.local.url],
            gateway_listen=f"127.0.0.1:{cls.gateway}",
            gateway_public_url=f"http://127.0.0.1:{cls.gateway}",
            peer_suspect_after="60s",
            peer_down_after="5m",
            peer_grace="5m",
            http_drain_timeout="2m",
            **cls.options,
        ).start()
        cls.addClassCleanup(cls.p.stop)
        cls.worker_key = cls.p.owner_key("admin", "worker")
        cls.start_worker()
        cls.addClassCleanup(lambda: cls.worker.stop())
        cls.p.settle(2)
        for node, zone in zip(cls.nodes, ("local", "remote"), strict=True):
            cls.p.cli("peer", "set", node.id, "--zone", zone)
        cls.site = make_site(cls.dir / "site")

    @classmethod
    def start_worker(cls):
        cls.worker = Worker(cls.dir / "worker", [cls.p.url], cls.worker_key, [cls.remote.url], data=cls.dir / "worker")
        cls.worker.start()
        cls.p.await_nodes(2)

    @classmethod
    def add(cls, path, *args, **env):
        return json.loads(cls.p.cli("add", "-r", "--json", "--wait", str(path), *args, **env).stdout)

    def fresh(self):
        return self.dir / os.urandom(4).hex()

    def file(self, data):
        path = self.fresh()
        path.write_bytes(data)
        return path

    def open(self, port, path, headers=None):
        """A reply whose body has not been read.  Closing it closes its connection."""
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=servers.PATIENCE)
        self.addCleanup(connection.close)
        connection.request("GET", path, headers={"Connection": "close", **(headers or {})})
        reply = connection.getresponse()
        self.addCleanup(reply.close)
        return reply

    def revive(self, node):
        node.boot()
        self.p.await_nodes(2)

    def metric(self, series):
        lines = self.p.ask("GET", "/metrics").body.decode().splitlines()
        return next(float(line.split()[-1]) for line in lines if series in line and not line.startswith("#"))

    def deny(self, cid):
        digest = self.p.ask("POST", "/v1/deny", {"cid": cid}).json["digest"]
        self.addCleanup(self.p.ask, "DELETE", f"/v1/deny/{digest}")


class Downloads(ContentStory):
    def get(self, ref, *args, **more):
        dest = self.fresh()
        self.p.cli("get", ref, "-o", str(dest), *args, **more)
        return dest

    def content(self, pin, method="GET", headers=None, key=None, **query):
        route = f"/v1/pins/{pin['id']}/content?{urllib.parse.urlencode(query)}"
        return self.p.ask(method, route, headers=headers, key=key)

    def begin(self, pin, query="", key=None):
        headers = {"Authorization": f"Bearer {key or self.p.key}"}
        return self.open(self.p.port, f"/v1/pins/{pin['id']}/content{query}", headers)

    def put(self, node, codec="dag-pb"):
        command = self.kubos.command("ipfs", str(self.local.n), "dag", "put", f"--store-codec={codec}")
        made = subprocess.run(command, env=self.kubos.env, input=json.dumps(node), text=True, capture_output=True)
        self.assertEqual(made.returncode, 0, made.stderr)
        return made.stdout.strip()

    def directory(self, *entries):
        """Kubo would not add such names from files."""
        links = [{"Name": name, "Hash": {"/": cid}, "Tsize": 1} for name, cid in entries]
        return self.put({"Data": {"/": {"bytes": "CAE"}}, "Links": links})

    def pin(self, cid, *args, **env):
        return json.loads(self.p.cli("pin", "add", cid, "--json", "--wait", "--zone", "local", *args, **env).stdout)
