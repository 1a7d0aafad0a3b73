#!/usr/bin/env python3
"""No wrong byte is sent or vouched for, with real Kubo nodes and their default settings (rule R18).

usage: reader_test.py AnyBlock|TwoCopies|Shapes|Proxies
"""

import base64
import gzip
import hashlib
import http.client
import io
import os
import pathlib
import random
import select
import tarfile
import time
import types
import urllib.parse

import servers
from cars import Block, car, varint
from distributed import Proxy
from node_proxies import start_nginx
from real_nodes import OnKubo, block_file, corrupt
from servers import until

from content import BIG

CUT = (http.client.IncompleteRead, ConnectionResetError)


def members(tar):
    with tarfile.open(fileobj=io.BytesIO(tar)) as archive:
        return {m.name: archive.extractfile(m).read() if m.isfile() else m.linkname for m in archive}


class Reading(OnKubo):
    environment = {"KUBO_GATEWAY": "1"}

    def serve_all(self, nodes=None, **options):
        self.gateway, self.proxy = servers.free_port(), servers.free_port()
        return self.serve(
            nodes,
            gateway_listen=f"127.0.0.1:{self.gateway}",
            gateway_requests_per_second="0",
            ipfs_cluster_proxy_listen=f"127.0.0.1:{self.proxy}",
            **options,
        )

    def from_gateway(self, path, **headers):
        return servers.ask(self.gateway, "GET", f"/ipfs/{path}", None, headers)

    def from_proxy(self, command, **query):
        path = f"/api/v0/{command}?{urllib.parse.urlencode(query)}"
        return servers.ask(self.proxy, "POST", path, None, {"Authorization": f"Bearer {self.p.key}"})


class AnyBlock(Reading):
    """One copy, so a reply that needs the damaged block must fail."""

    count = 1
    SHAPES = (
        ("--cid-version=1",),
        ("--cid-version=1", "--raw-leaves=false", "--trickle"),
        ("--cid-version=1", "--max-directory-links=2", "--max-hamt-fanout=8", "--max-file-links=3"),
        ("--hash=blake3", "--inline"),
    )

    def make_dag(self, rand, flags):
        node, site = self.nodes[0], self.dir / f"site{rand.random()}"
        (site / "sub").mkdir(parents=True)
        files = {"index.html": 900, "plain": 5000, "big.bin": 20_000, "sub/tiny.txt": 9, "sub/b.css": 100}
        for name, size in files.items():
            (site / name).write_bytes(rand.randbytes(size))
        (site / "sub/twice.bin").write_bytes((site / "big.bin").read_bytes())
        (site / "sub/link").symlink_to(rand.randbytes(20).hex())
        tree = node.ipfs("add", "-rQ", "--pin=false", "--chunker=size-2048", *flags, str(site)).strip()
        root = node.put_node(tree, node.put_node(node.put_block(rand.randbytes(50))))
        paths = ["", "/1", "/1/0", "/0", "/0/sub", *(f"/0/{name}" for name in (*files, "sub/twice.bin", "sub/link"))]
        return root, paths

    def requests(self, pin, root, path):
        def v1(what, headers=None, **query):
            query = urllib.parse.urlencode({"path": path, **query})
            return lambda: self.p.ask("GET", f"/v1/pins/{pin}/{what}?{query}", headers=headers)

        for query in ("/", "?format=raw", "?format=car", "?format=car&dag-scope=entity&entity-bytes=3000:9000"):
            yield f"gateway {query}", lambda query=query: self.from_gateway(root + path + query), bytes
        yield "gateway tar", lambda: self.from_gateway(f"{root}{path}?format=tar"), members
        yield "gateway dag-cbor", lambda: self.from_gateway(f"{root}{path}?format=dag-cbor"), bytes
        for span in ("bytes=0-9", "bytes=4000-13000", "bytes=-7"):
            yield f"gateway {span}", lambda span=span: self.from_gateway(f"{root}{path}/", Range=span), bytes
            yield f"v1 {span}", v1("content", {"Range": span}), bytes
        for form in ("car", "raw"):
            yield f"v1 {form}", v1("content", format=form), bytes
        for command in ("cat", "ls", "block/get", "dag/export", "dag/get", "files/stat"):
            yield command, lambda command=command: self.from_proxy(command, arg=f"/ipfs/{root}{path}"), bytes
        yield "dag/stat", lambda: self.from_proxy("dag/stat", arg=root + path, progress="false"), bytes
        yield "get", lambda: self.from_proxy("get", arg=root + path), members
        packed = {"arg": root + path, "archive": "true", "compress": "true"}
        yield "get -aC", lambda: self.from_proxy("get", **packed), lambda z: members(gzip.decompress(z))

    def replies(self, pin, root, paths):
        """Those that have succeeded."""
        found = {}
        for path in paths:
            for name, ask, decode in self.requests(pin, root, path):
                try:
                    reply = ask()
                except CUT:
                    continue
                if reply.status in (200, 206):
                    found[path, name] = reply.status, reply.headers["Content-Type"], decode(reply.body)
        return found

    def test_each_reply_is_right_or_fails(self):
        node, rand = self.nodes[0], random.Random(int(os.environ.get("SEED", 1)))
        self.serve_all(gateway_cache="0")
        for flags in self.SHAPES * int(os.environ.get("ROUNDS", 2)):
            root, paths = self.make_dag(rand, flags)
            pin = self.pin(root)
            right = self.replies(pin, root, paths)
            self.assertGreater(len(right), 150)
            blocks = [root, *node.ipfs("refs", "-ru", root).split()]
            block = rand.choice([cid for cid in blocks if block_file(node, cid).exists()])
            file, damage = block_file(node, block), rand.choice(("flip", "cut", "delete"))
            data = bytearray(file.read_bytes())
            data[rand.randrange(len(data))] ^= 1 << rand.randrange(8)
            if damage == "delete":
                file.unlink()
            else:
                file.write_bytes(data if damage == "flip" else file.read_bytes()[:-1])
            with self.subTest(flags=flags, block=block, damage=damage):
                got = self.replies(pin, root, paths)
                self.assertEqual([key for key in got if got[key] != right.get(key)], [])
                self.assertNotIn(("", "v1 car"), got)
                self.assertTrue(got or block == root, "the other blocks are still served")


class TwoCopies(Reading):
    def corrupt(self, node, cid):
        """Until the test ends, because a corrupt block without another copy stops the node's repairs."""
        file = block_file(node, cid)
        self.addCleanup(file.write_bytes, file.read_bytes())
        corrupt(node, cid)

    def test_the_gateway_sends_the_other_copy_and_the_bad_one_is_repaired(self):
        self.serve_all(gateway_cache="0")
        for node, query in zip(self.nodes, ("", "?format=raw"), strict=True):
            data = os.urandom(5000)
            cid = node.add(data, pin=False)
            self.pin(cid, replicas=2)
            self.corrupt(node, cid)
            self.assertEqual([self.from_gateway(cid + query).body == data for _ in range(10)], [True] * 10)
            until(lambda n=node, c=cid, d=data: n.rpc("block/get", arg=c, offline="true").body == d, "it is repaired")

    def test_hash_on_read_is_not_trusted_before_a_restart(self):
        node, data = self.nodes[0], os.urandom(5 << 20)
        node.configure("Datastore.HashOnRead", True)
        self.addCleanup(node.configure, "Datastore.HashOnRead", False)
        self.serve_all([node]).settle()
        cid = node.add(data, pin=False)
        self.pin(cid)
        self.p.ask("POST", f"/v1/peers/{node.id}/check")
        self.corrupt(node, node.ipfs("refs", cid).split()[-1])
        self.assertRaises(CUT, self.from_gateway, cid)

    def test_a_car_is_made_of_two_damaged_copies(self):
        self.serve_all()
        _, root, inner, leaf = self.file()
        pin, whole = self.pin(root, replicas=2), self.nodes[0].rpc("dag/export", arg=root).body
        self.corrupt(self.nodes[0], inner)
        self.corrupt(self.nodes[1], leaf)
        self.assertTrue(self.p.ask("GET", f"/v1/pins/{pin}/content?format=car").body == whole)

    def test_a_download_outlasts_the_limit_of_kubos_gateway(self):
        node, data = self.nodes[1], os.urandom(BIG)
        node.configure("Gateway.MaxRequestDuration", "1s")
        node.restart()
        self.serve_all([node])
        cid = node.add(data, pin=False)
        self.pin(cid)
        connection = http.client.HTTPConnection("127.0.0.1", self.gateway, timeout=servers.PATIENCE)
        self.addCleanup(connection.close)
        connection.request("GET", f"/ipfs/{cid}")
        reply = connection.getresponse()
        time.sleep(2)
        self.assertTrue(reply.read() == data)


def directory_of(child):
    link = b"\x0a" + varint(len(child.cid)) + child.cid + b"\x12\x01d\x18\x01"
    data = b"\x12" + varint(len(link)) + link + b"\x0a\x02\x08\x01"
    cid = bytes([1, 0x70, 0x12, 0x20]) + hashlib.sha256(data).digest()
    return types.SimpleNamespace(data=data, cid=cid, text="b" + base64.b32encode(cid).decode().lower().rstrip("="))


class Shapes(Reading):
    count = 1

    def peak_mib(self):
        pid = pathlib.Path(self.nodes[0].tool.dir, "node1/pid").read_text().strip()
        status = pathlib.Path(f"/proc/{pid}/status").read_text()
        return int(status.split("VmHWM:")[1].split()[0]) >> 10

    def assert_is_read_cheaply(self, blocks):
        """`blocks` are in the order of their CAR."""
        node, root, file = self.nodes[0], blocks[0], self.dir / "dag.car"
        file.write_bytes(whole := car([root], *blocks))
        node.ipfs("dag", "import", "--pin-roots=false", str(file))
        self.serve_all()
        pin, before = self.pin(root.text), self.peak_mib()
        self.assertIn("intact", self.p.cli("pin", "verify", pin, "--wait").stdout)
        self.p.cli("get", pin, "--car", "-o", str(saved := self.dir / f"{self._testMethodName}.car"))
        self.assertTrue(saved.read_bytes() == whole)
        self.assertTrue(self.from_gateway(f"{root.text}?format=car").body == whole)
        self.assertEqual(self.from_proxy("dag/stat", arg=root.text, progress="false").json["UniqueBlocks"], len(blocks))
        block_file(node, blocks[-1].text).unlink()
        self.assertIn("missing", self.p.cli("pin", "verify", pin, "--wait", code=1).stdout)
        node.put_block(blocks[-1].data)
        self.p.cli("pin", "retry", pin)
        until(lambda: self.p.status(pin) == "pinned", "it is repaired")
        self.assertLess(self.peak_mib() - before, 200)

    def test_a_chain(self):
        blocks = [Block()]
        while len(blocks) < 10_000:
            blocks.append(Block(blocks[-1]))
        self.assert_is_read_cheaply(blocks[::-1])

    def test_a_deep_directory(self):
        blocks = [Block()]
        while len(blocks) < 3000:
            blocks.append(directory_of(blocks[-1]))
        self.assert_is_read_cheaply(blocks[::-1])

    def test_links_that_double_the_paths_at_each_level(self):
        blocks, last = [Block()], Block()
        while len(blocks) < 100:
            blocks.append(Block(blocks[-1], blocks[-1]))
        self.assert_is_read_cheaply([Block(blocks[-1], last), *blocks[::-1], last])


class Breaking(Proxy):
    """Closes the connections that ask for one of `commands`, after `allowed` bytes of their reply."""

    commands, allowed = (), 0
    calls = 0  # of block/get

    def relay(self, client, server):
        left = None
        while left is None or left > 0:
            for source in select.select([client, server], [], [])[0]:
                if not (data := source.recv(65536)):
                    return
                if source is client:
                    left = self.allowed if any(command in data for command in self.commands) else None
                    self.calls += b"/block/get" in data
                    server.sendall(data)
                else:
                    client.sendall(data[:left])
                    left = left and left - len(data)


class Proxies(Reading):
    def test_nginx_hides_no_missing_block(self):
        behind, other = self.nodes
        p = self.serve([types.SimpleNamespace(url=start_nginx(self, behind)), other])
        data, root, _, leaf = self.file()
        pin = self.pin(root, replicas={"min": 1, "max": 2})
        until(lambda: self.get(pin)["pinned_copies"] == 2, "both nodes have it")
        block_file(behind, leaf).unlink()
        p.cli("peer", "drain", other.id)
        until(lambda: other.pinned(root) is None, "the drain has ended")
        self.assert_whole(behind, root, data)
        other.kill()
        self.addCleanup(other.boot)
        block_file(behind, leaf).unlink()
        self.assertIn(f"block {leaf} is missing", p.cli("pin", "verify", pin, "--wait", code=1).stdout)

    def test_a_proxys_own_error_is_no_damage(self):
        site = "location ~ /(dag/export|block/get) { return 500; } location / { proxy_pass http://127.0.0.1:5001; }"
        p = self.serve([types.SimpleNamespace(url=start_nginx(self, self.nodes[0], site))])
        pin = self.pin(self.file()[1])
        self.assertIn("not checked", p.cli("pin", "verify", pin, "--wait", code=1).stdout)

    def test_a_listing_of_small_files_takes_few_calls(self):
        node, proxy, site = self.nodes[0], Breaking(self.nodes[0].port), self.dir / "many"
        p = self.serve_all([types.SimpleNamespace(url=f"http://127.0.0.1:{proxy.port}")])
        (site / "50").mkdir(parents=True)
        for n in range(100):
            (site / ("50/below" if n == 50 else str(n))).write_text(str(n % 98))
        root = node.ipfs("add", "-rQ", "--pin=false", str(site)).strip()
        pin, proxy.calls = self.pin(root), 0
        self.assertEqual(self.from_proxy("ls", arg=root).body, node.rpc("ls", arg=root).body)
        self.assertEqual(len(p.ask("GET", f"/v1/pins/{pin}/entries").lines), 100)
        self.assertLess(proxy.calls, 20)

    def test_a_broken_connection_is_no_damage(self):
        proxy = Breaking(self.nodes[0].port)
        p = self.serve([types.SimpleNamespace(url=f"http://127.0.0.1:{proxy.port}")])
        _, root, _, _ = self.file()
        pin, whole = self.pin(root), self.nodes[0].rpc("dag/export", arg=root).body
        proxy.commands, proxy.allowed = [b"/dag/export"], 30_000
        self.assertIn("intact", p.cli("pin", "verify", pin, "--wait").stdout)
        self.assertTrue(p.ask("GET", f"/v1/pins/{pin}/content?format=car").body == whole)
        proxy.commands, proxy.allowed = [b"/dag/export", b"/block/get"], 0
        self.assertIn("not checked", p.cli("pin", "verify", pin, "--wait", code=1).stdout)
        self.assertEqual(p.status(pin), "pinned")


if __name__ == "__main__":
    servers.main()
