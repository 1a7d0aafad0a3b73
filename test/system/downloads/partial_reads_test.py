"""Of damaged and unfinished content only the bad part fails, and it is named, on real Kubo (rule R20).

usage: partial_reads_test.py Damaged|Reported|RemoteDamaged|RemoteReported
"""

import http.client
import io
import json
import os
import re
import tarfile
import urllib.parse

import servers
from distributed import Worker
from real_nodes import block_file, corrupt
from servers import until

from content import tree_of


class Site(servers.Story):
    """A directory on one node.  Tests spoil `photo`, and the sixth block of `video`."""

    remote = False
    sizes = {"a": 100, "index.html": 50, "media/photo": 1000, "media/video": 5 << 20, "media/z": 600_000, "z": 9}
    bad = ("media/photo", "media/video")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        kubos = servers.Kubos(cls.dir, 1, gateways=True)
        cls.addClassCleanup(kubos.stop)
        (cls.node,) = kubos.nodes
        cls.gateway, cls.proxy = servers.free_port(), servers.free_port()
        worker = {"worker_stall_timeout": "1s", "worker_retry_min": "1h", "worker_retry_max": "1h"}
        options = {"gateway_listen": f"127.0.0.1:{cls.gateway}", "gateway_domain": "gw.test",
                   "ipfs_cluster_proxy_listen": f"127.0.0.1:{cls.proxy}",
                   "peer_suspect_after": "1m", "peer_down_after": "5m", "peer_grace": "1h"}
        if cls.remote:
            cls.p = servers.Pinfold(cls.dir, worker_embedded="false", **options).start()
            cls.addClassCleanup(cls.p.stop)
            remote = Worker(cls.dir / "worker", [cls.p.url], cls.p.owner_key("ops", "worker"), [cls.node.url], **worker)
            cls.addClassCleanup(remote.start().stop)
        else:
            cls.p = servers.Pinfold(cls.dir, [cls.node.url], **options, **worker).start()
            cls.addClassCleanup(cls.p.stop)
        cls.p.settle()

    def setUp(self):
        self.owner = os.urandom(4).hex()
        self.key = self.p.owner_key(self.owner)

    def store(self, *flags, more=()):
        self.files = {name: os.urandom(size) for name, size in self.sizes.items()} | dict(more)
        self.home = self.dir / os.urandom(4).hex()
        for name, data in self.files.items():
            (self.home / "site" / name).parent.mkdir(parents=True, exist_ok=True)
            (self.home / "site" / name).write_bytes(data)
        self.root = self.node.ipfs("add", "-rQ", "--pin=false", "--cid-version=1", *flags, self.home / "site").strip()
        self.blocks = [self.cid_at("media/photo"), self.node.ipfs("refs", self.cid_at("media/video")).split()[5]]
        self.good = {name: data for name, data in self.files.items() if name not in self.bad}

    def cid_at(self, path):
        return self.node.rpc("block/stat", arg=f"/ipfs/{self.root}/{path}").json["Key"]

    def ask(self, route="", **query):
        return self.p.ask("GET", f"/v1/pins/{self.pin}{route}?{urllib.parse.urlencode(query)}", key=self.key)

    def cli(self, *args, code=0):
        return self.p.cli(*args, code=code, PINFOLD_KEY=self.key)

    def visit(self, path, **headers):
        return servers.ask(self.gateway, "GET", f"/ipfs/{self.root}/{path}", None, headers)

    def saved(self):
        return {name: data for name, data in tree_of(self.home / "out").items() if data is not None}

    def assert_only_the_bad_files_fail(self, why):
        for name, data in self.good.items():
            reply = self.ask("/content", path=name)
            self.assertTrue(reply.body == data, reply.body[:200])
        self.assertIn(f"{self.blocks[0]} {why}", self.cli("cat", f"{self.pin}/media/photo", code=1).stderr)
        told = self.cli("get", self.pin, "-o", str(self.home / "out"), code=1).stderr
        self.assertTrue(self.saved() == self.good, told)
        with tarfile.open(fileobj=io.BytesIO(self.ask("/content", format="tar").body)) as tar:
            files = {m.name.partition("/")[2]: tar.extractfile(m).read() for m in tar if m.isfile()}
        notes = "".join(files.pop(f"NOT-INCLUDED-{n}.txt").decode() for n in (1, 2))
        self.assertTrue(files == self.good)
        for name, block in zip(self.bad, self.blocks, strict=True):
            self.assertRegex(told, f"skipped .*/{name}: .*{block} {why}")
            self.assertRegex(notes, f"/{name} was left out .*{block} {why}")
        listed = {line.split()[0]: line.split()[1] for line in self.cli("ls", f"{self.pin}/media").stdout.splitlines()}
        self.assertEqual([listed[name] for name in ("photo", "video", "z")], ["missing", "file", "file"])
        missing = {block["path"][1:]: block["cid"] for block in self.ask("/missing").json["missing"]}
        self.assertEqual(missing, dict(zip(self.bad, self.blocks, strict=True)))
        shown = self.cli("pin", "get", self.pin).stdout
        for name, block in missing.items():
            self.assertIn(f"  {block}  /{name}\n", shown)
        self.assertIn(f"`pinfold get {self.pin}`", shown)
        return told


class Damaged(Site):
    def damage(self, spoil=corrupt):
        self.pin = self.p.pin(self.root, self.key)
        until(lambda: self.ask().json["status"] == "pinned", "it is pinned")
        for block in self.blocks:
            spoil(self.node, block)
        self.assertEqual(self.ask("/content", path="media/photo").status, 409)
        until(lambda: self.ask().json.get("lost"), "the read has led to a check")

    def test_only_the_bad_files_fail(self):
        for spoil in (corrupt, lambda node, cid: block_file(node, cid).unlink()):
            self.store()
            self.damage(spoil)
            self.assert_only_the_bad_files_fail("is corrupt or missing")

    def assert_the_site_is_up(self):
        until(lambda: self.visit("media/photo").status == 502, "the gateway knows of the damage")
        for name, data in self.good.items():
            self.assertTrue(self.visit(name).body == data, name)
        self.assertEqual(self.visit("").body, self.files["index.html"])
        self.assertIn(b"photo", self.visit("media/").body)
        self.assertEqual(self.visit("media/video", Range="bytes=-10").body, self.files["media/video"][-10:])
        reply = self.visit("media/photo")
        self.assertEqual((reply.status, reply.headers["Cache-Control"]), (502, "no-store"))
        self.assertIn(f"{self.blocks[0]} is corrupt", reply.body.decode())
        self.assertRaises((http.client.IncompleteRead, ConnectionResetError), self.visit, "media/video")
        expected = {"nothing": 404, "?format=raw": 200, "media/z?format=car": 200, "media?format=car": 502,
                    "media?format=tar": 502, "media/photo?format=raw": 502}
        self.assertEqual({path: self.visit(path).status for path in expected}, expected)
        self.assertEqual(self.visit("media/video", Range=f"bytes={5 << 18}-").status, 502)

    def set_hash_on_read(self, value):
        self.node.configure("Datastore.HashOnRead", value)
        self.node.restart()
        until(lambda: self.p.peers()[0]["up"] and self.ask("/stat").status == 200, "the node is back")

    def test_the_gateway_serves_only_verified_bytes(self):
        self.store()
        self.damage()
        self.assert_the_site_is_up()
        self.set_hash_on_read(True)
        self.addCleanup(self.set_hash_on_read, False)
        self.p.cli("peer", "check", code=1)
        self.assert_the_site_is_up()

    def test_a_corrupt_index_or_rule_is_not_believed(self):
        self.store(more={"_redirects": b"/old /a 200\n"})
        self.damage()
        origin = {"Host": f"{self.root}.ipfs.gw.test"}
        self.assertEqual(servers.ask(self.gateway, "GET", "/old", None, origin).body, self.files["a"])
        block_file(self.node, self.cid_at("_redirects")).write_bytes(b"/old /z 200\n")
        corrupt(self.node, self.cid_at("index.html"))
        for path in ("/old?uncached", "/"):
            self.assertEqual(servers.ask(self.gateway, "GET", path, None, origin).status, 502)

    def test_the_proxy_lets_kubo_decode_only_verified_blocks(self):
        self.store()
        self.damage()
        headers = {"Authorization": f"Bearer {self.key}"}
        for command in ("cat?", "get?compress=true&", "dag/get?", "dag/stat?"):
            for path, status in (("media/z", 200), ("media/photo", 409)):
                reply = servers.ask(self.proxy, "POST", f"/api/v0/{command}arg={self.root}/{path}", None, headers)
                self.assertEqual(reply.status, status, (command, reply.body[:200]))
        for command, status in (("ls?", 200), ("get?compress=true&archive=true&", 409)):
            reply = servers.ask(self.proxy, "POST", f"/api/v0/{command}arg={self.root}/media", None, headers)
            self.assertEqual(reply.status, status, command)


class Unfinished(Site):
    def fail_once(self, root):
        self.pin = self.p.pin(root, self.key)
        until(lambda: any(c["state"] == "error" for c in self.ask().json["copies"]), "an attempt has failed")

    def withhold(self):
        self.node.ipfs("block", "rm", *self.blocks)
        self.fail_once(self.root)

    def test_its_owner_saves_what_has_arrived_and_adds_the_rest_later(self):
        self.store()
        self.withhold()
        told = self.assert_only_the_bad_files_fail("has not arrived")
        self.assertIn("5.3 MiB has arrived", self.cli("pin", "get", self.pin).stdout)
        self.assertEqual(self.visit("a").status, 404)
        self.assertEqual(self.p.ask("GET", f"/v1/pins/{self.pin}/content?path=a").status, 404)
        self.assertFalse({"size", "lost", "had_content"} & set(self.ask().json))
        self.assertNotIn("cannot serve", self.p.log.read_text())
        self.node.ipfs("add", "-rQ", "--pin=false", "--cid-version=1", self.home / "site")
        os.rename(*re.search(r"rename (\S+) to (\S+)", told).groups())
        self.cli("get", self.pin, "-o", str(self.home / "out"))
        self.assertTrue(self.saved() == self.files)

    def test_a_car_rescues_any_dag(self):
        first, absent, last = (os.urandom(20) for _ in range(3))
        links = (self.node.put_block(first), servers.cid_of(absent), self.node.put_block(last))
        self.fail_once(self.node.put_node(*links))
        car = self.dir / f"{self.pin}.car"
        self.assertIn(servers.cid_of(absent), self.cli("get", self.pin, "--car", "-o", str(car), code=1).stderr)
        self.assertTrue(first in car.read_bytes() and last in car.read_bytes())
        self.assertEqual(self.ask("/content", format="car").status, 409)
        self.p.ask("POST", "/v1/deny", {"cid": servers.cid_of(last)})
        self.assertEqual(self.ask("/content", format="car", partial="true").status, 403)

    def test_a_saved_car_is_continued_or_starts_again_if_it_has_other_blocks(self):
        root = self.node.put_node(*(self.node.put_block(os.urandom(20)) for _ in range(3)))
        self.pin = json.loads(self.cli("pin", "add", root, "--wait", "--json").stdout)["id"]
        whole = self.ask("/content", format="car").body
        leaf = 1 + 36 + 20  # its length, CID and data
        for n, saved in enumerate((whole[:-leaf], whole[:-2 * leaf] + whole[-leaf:])):
            car = self.dir / f"{self.pin}-{n}.car"
            part = car.with_name(f"{car.name}.{root[-8:]}.part")
            part.write_bytes(saved)
            self.cli("get", self.pin, "--car", "-o", str(car))
            self.assertEqual((car.read_bytes(), part.exists()), (whole, False))

    def test_other_layouts(self):
        for flags in (["--raw-leaves=false", "--max-directory-links=2", "--max-hamt-fanout=8"], ["--hash=blake3"]):
            self.store(*flags, more={"b": b"twice", "media/q": b"twice"})
            self.withhold()
            self.assert_only_the_bad_files_fail("has not arrived")

    def test_the_deny_list_applies(self):
        self.store()
        self.withhold()
        self.p.ask("POST", "/v1/deny", {"cid": self.cid_at("media")})
        self.assertEqual([self.ask("/content", path=path).status for path in ("a", "media/z")], [200, 403])
        report = self.ask("/missing").json
        self.assertEqual((report["missing"], report["complete"]), ([], False))

    def test_status_warns_before_it_recommends_a_collection(self):
        self.store()
        self.withhold()
        used = self.node.rpc("repo/stat").json["RepoSize"]
        self.node.configure("Datastore.StorageMax", f"{used}B")
        self.addCleanup(until, lambda: "nodes_full" not in self.p.cli("status").stdout, "the node has room")
        self.addCleanup(self.node.configure, "Datastore.StorageMax", "10GB")
        until(lambda: "A collection also deletes" in self.p.cli("status").stdout.partition("nodes_full")[2], "it warns")
        until(lambda: re.search(f"{self.pin}.*\n *Run: pinfold get ID", self.cli("status").stdout), "the owner knows")

    def test_a_name_stays_text(self):
        self.store(more={"\x1b[2J\nx": b"odd"})
        self.blocks = [servers.cid_of(b"odd")]
        self.withhold()
        self.assertIn(f"{self.blocks[0]}  /?[2J?x\n", self.cli("pin", "get", self.pin).stdout)

    def test_the_search_is_bounded(self):
        absent = [servers.cid_of(os.urandom(9)) for _ in range(11)]
        root = self.node.put_node(*absent)
        for _ in range(6):
            root = self.node.put_node(*[root] * 100)
        self.fail_once(root)
        report = self.ask("/missing").json
        self.assertEqual([block["cid"] for block in report["missing"]], absent[:10])
        self.assertEqual((report["found_blocks"], report["complete"]), (7, False))


class Reported(Unfinished):
    """What only a worker of this release reports."""

    def test_a_pin_that_nobody_provides(self):
        self.fail_once(servers.cid_of(os.urandom(9)))
        shown = self.cli("pin", "get", self.pin).stdout
        self.assertRegex(shown, f"Not found on the network yet.*\n.*pin retry {self.pin} --origin")
        self.assertNotIn("0 B", shown)

    def test_a_quota_is_named_with_its_remedy(self):
        self.p.cli("owner", "set", self.owner, "--max-bytes", "1000")
        self.store(more={"large": os.urandom(5 << 20)})
        self.withhold()
        self.assertEqual(self.ask().json["unfinished"]["limit"], "quota")
        shown = self.cli("pin", "get", self.pin).stdout
        self.assertRegex(shown, r"is at least [\d.]+ MiB.\n.*resumes by itself when the quota is raised")
        self.assertNotIn("cannot read", shown)


class RemoteDamaged(Damaged):
    remote = True


class RemoteReported(Reported):
    remote = True


if __name__ == "__main__":
    servers.main()
