"""Large and unfinished content on real Kubo (rule R20): limits, collections and placement.

usage: fetch_limits_test.py [Remote]SmallDisks|[Remote]LargerDisks|[Remote]Collections|[Remote]Placement|[Remote]Uploads
"""

import hashlib
import http.client
import json
import os
import pathlib
import re
import subprocess

import servers
from real_nodes import MB, OnKubo, add, corrupt, used
from servers import cid_of, stays, until
from tenants import FORM, form

BAD_TAG = b"\x0f"  # a whole protobuf tag with an invalid wire type, so Kubo's error does not depend on what follows


def put(node, data, codec="raw"):
    return servers.ask(node.port, "POST", f"/api/v0/block/put?cid-codec={codec}", form(data), FORM).json["Key"]


def directory_block(*children):
    """A UnixFS directory with links to these blocks, which are (codec, bytes)."""
    links = b""
    for n, (codec, data) in enumerate(children):
        link = b"\x0a\x24" + binary_cid(data, codec) + b"\x12\x02%02d" % n
        links += b"\x12" + bytes([len(link)]) + link
    return links + b"\x0a\x02\x08\x01"


def binary_cid(data, codec):
    return bytes([1, codec, 0x12, 0x20]) + hashlib.sha256(data).digest()


class WithProvider(OnKubo):
    """The last node is a provider that Pinfold does not manage."""

    def setUp(self):
        super().setUp()
        *self.own, self.provider = self.nodes

    def runs(self):
        """The collections that have succeeded."""
        logs = [self.p.log, *self.p.dir.parent.glob("worker/*.log")]
        return sum(len(re.findall("blocks? removed", log.read_text())) for log in logs)

    def collect(self, node, *flags):
        before = self.runs()
        self.p.cli("peer", "gc", node.id, *flags)
        until(lambda: self.runs() > before, "the node has collected")

    def errors(self, pin, owner="admin"):
        copies = self.p.ask("GET", f"/v1/pins/{pin}", headers={"Pinfold-Owner": owner}).json.get("copies", [])
        return " ".join(copy.get("error", "") for copy in copies).strip()


class OnDisks(WithProvider):
    """Three nodes with a StorageMax of 40 MB on disks of 50 MiB, times `scale`.  It mounts them, and so needs root."""

    count, scale = 4, 1

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for node in cls.nodes[:3]:
            blocks = pathlib.Path(node.tool.dir, f"node{node.n}", "blocks")
            node.configure("Datastore.StorageMax", f"{40 * cls.scale}MB")
            node.kill()
            blocks.rename(blocks.with_name("before"))
            blocks.mkdir()
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={50 * cls.scale}m", "tmpfs", blocks], check=True)
            cls.addClassCleanup(subprocess.run, ["umount", "--lazy", blocks], check=True)
            subprocess.run(["cp", "-a", f"{blocks.with_name('before')}/.", blocks], check=True)
            node.boot()
        cls.large = cls.nodes[3].add(os.urandom(120 * MB * cls.scale))

    def setUp(self):
        super().setUp()
        for node in self.own:
            for cid in node.pins():
                node.rpc("pin/rm", arg=cid)
            node.rpc("repo/gc")

    def start(self, nodes, quota=None):
        p = self.serve(nodes, worker={"worker_stall_timeout": "20s"}, planner_keep_free="1MiB")
        self.key = p.owner_key("acme")
        if quota:
            p.cli("owner", "set", "acme", "--max-bytes", quota)
        return p

    def check_stopped(self, p, why):
        pin = p.pin(self.large, self.key)
        until(lambda: p.status(pin, self.key) == "failed", "the pin has failed")
        stays(lambda: sum(used(node) > 2 * MB for node in self.own) == 1, "one node has tried it", 3)
        until(lambda: re.search(f"at least .* MiB, {why}", self.errors(pin, "acme")), "the pin says why")
        add(p, os.urandom(1000), "--wait")
        self.collect(max(self.own, key=used))
        stays(lambda: max(map(used, self.own)) < 2 * MB, "no disk fills again", 6)


class LargerDisks(OnDisks):
    """Kubo reports progress twice a second, and a fast machine fills 50 MiB before the first report.  The default of
    planner.keep_free covers what a report misses; here the space beyond StorageMax must do so."""

    scale = 10

    def test_a_fetch_stops_at_the_quota(self):
        self.check_stopped(self.start(self.own, "1MB"), "which exceeds the storage quota")

    def test_a_fetch_stops_at_the_room(self):
        self.check_stopped(self.start(self.own), "and the node has no room")


class SmallDisks(OnDisks):
    def test_a_list_stays_within_storage_max_and_goes_on_with_new_room(self):
        node = self.own[0]
        p = self.start([node])
        cids = [self.provider.add(os.urandom(3 * MB)) for _ in range(20)]
        p.cli("pin", "add", "-", stdin="\n".join(cids))

        def having(status):
            return p.ask("GET", "/v1/pins", status=status, limit=100).json["pins"]

        until(lambda: len(having("pinned,failed")) == len(cids), "each pin has had its turn")
        self.assertLessEqual(used(node), 44 * MB + 3 * MB)
        for pin in having("pinned"):
            p.unpin(pin["id"])
        until(lambda: not node.pins(), "they are unpinned")
        self.collect(node)
        until(lambda: not having("queued,pinning,failed"), "the others are pinned")

    def test_a_repair_and_a_drain_finish_over_the_quota(self):
        p, cid = self.start(self.own), self.provider.add(os.urandom(30 * MB))
        pin = p.pin(cid, self.key)
        until(lambda: p.status(pin, self.key) == "pinned", "it is pinned")
        p.cli("owner", "set", "acme", "--max-bytes", "1MB")
        [holder] = [node for node in self.own if node.pinned(cid)]
        holder.rpc("pin/rm", arg=cid)
        holder.rpc("repo/gc")
        # Bitswap can lose a request for a block that the same connection has just delivered.
        holder.rpc("swarm/disconnect", arg=f"/p2p/{self.provider.id}")
        self.assertEqual(holder.rpc("swarm/connect", arg=self.provider.swarm).status, 200)
        p.cli("peer", "verify", holder.id, "--wait")
        until(lambda: holder.pinned(cid), "it is repaired")
        p.cli("peer", "drain", holder.id, "--wait")
        self.assertEqual([node is holder for node in self.own if node.pinned(cid)], [False])


class Collections(WithProvider):
    options = {"worker_stall_timeout": "2s"}

    def setUp(self):
        super().setUp()
        [self.node] = self.own

    def directory(self, files):
        return put(self.provider, directory_block(*((0x55, data) for data in files)), "dag-pb")

    def hand_over(self, data):
        """The provider has the block only until the node has it."""
        cid = put(self.provider, data)
        until(lambda: self.node.has(cid), "the block has arrived")
        self.provider.rpc("block/rm", arg=cid)

    def stalled_pin(self):
        """Its id and the CIDs of the files that have arrived."""
        files = [os.urandom(1000) for _ in range(4)]
        pin = self.p.pin(self.directory(files))
        for data in files[1:]:
            self.hand_over(data)
        until(lambda: self.errors(pin), "an attempt has failed")
        return pin, [cid_of(data) for data in files[1:]]

    def test_a_raised_quota_resumes_a_fetch(self):
        p, files = self.serve(self.own), [os.urandom(MB) for _ in range(7)]
        p.cli("owner", "set", "admin", "--max-bytes", "1MB")
        for data in files[1:]:
            put(self.provider, data)
        pin = p.pin(self.directory(files))
        until(lambda: "exceeds the storage quota" in self.errors(pin), "the fetch is stopped", patience=60)
        self.assertEqual(p.status(pin), "failed")
        put(self.provider, files[0])
        stays(lambda: p.status(pin) == "failed", "it waits", 3)
        p.cli("owner", "set", "admin", "--max-bytes", "10MB")
        until(lambda: p.status(pin) == "pinned", "it is pinned")

    def test_a_slow_fetch_keeps_its_blocks(self):
        p, files = self.serve(self.own), [os.urandom(1000) for _ in range(20)]
        pin = p.pin(self.directory(files))
        self.hand_over(files[0])
        p.cli("peer", "gc", self.node.id)
        for data in files[1:-1]:
            self.hand_over(data)
            stays(lambda: self.node.has(cid_of(files[0])), "the first block is there", 0 if self.runs() else 0.5)
        until(self.runs, "the node has collected")
        self.assertTrue(all(self.node.has(cid_of(data)) for data in files[:-1]))
        self.hand_over(files[-1])
        until(lambda: p.status(pin) == "pinned", "it is pinned")

    def test_a_failed_pin_keeps_its_blocks_until_a_collection_is_forced(self):
        self.serve(self.own)
        _, arrived = self.stalled_pin()
        garbage = put(self.node, os.urandom(1000))
        self.collect(self.node)
        self.assertEqual([self.node.has(cid) for cid in (garbage, *arrived)], [False, True, True, True])
        until(lambda: not self.node.rpc("files/ls").json["Entries"], "MFS is empty again")
        self.collect(self.node, "--force")
        self.assertFalse(any(map(self.node.has, arrived)))

    def test_an_undecodable_block_costs_only_its_own_pin(self):
        p, junk = self.serve(self.own), BAD_TAG + os.urandom(100)
        _, arrived = self.stalled_pin()
        child = put(self.provider, junk)
        pin = p.pin(put(self.provider, directory_block((0x70, junk)), "dag-pb"))
        until(lambda: self.node.has(child) and "protobuf" in self.errors(pin), "its fetch has failed")
        self.provider.rpc("block/rm", arg=child)
        self.collect(self.node)
        self.assertEqual([self.node.has(cid) for cid in (child, *arrived)], [False, True, True, True])

    def test_so_does_one_that_a_missing_block_hides_from_the_fetch(self):
        p, junk = self.serve(self.own), BAD_TAG + os.urandom(100)
        _, arrived = self.stalled_pin()
        pin = p.pin(put(self.provider, directory_block((0x55, os.urandom(9)), (0x70, junk)), "dag-pb"))
        self.hand_over(junk)
        until(lambda: self.errors(pin), "its fetch has stalled")
        self.collect(self.node)
        self.assertEqual([self.node.has(cid) for cid in (cid_of(junk), *arrived)], [False, True, True, True])

    def test_a_corrupt_inner_block_costs_only_what_lies_below_it(self):
        p, leaves = self.serve(self.own), [os.urandom(100) for _ in range(2)]
        inner = directory_block((0x55, leaves[1]))
        root = directory_block((0x55, leaves[0]), (0x70, inner), (0x55, os.urandom(9)))
        kept, below = (put(self.node, data) for data in leaves)
        damaged = put(self.node, inner, "dag-pb")
        pin = p.pin(put(self.node, root, "dag-pb"))
        until(lambda: self.errors(pin), "its fetch has stalled")
        corrupt(self.node, damaged)
        self.collect(self.node)
        self.assertEqual([self.node.has(cid) for cid in (kept, damaged, below)], [True, False, False])

    def test_a_car_saves_what_has_arrived_during_the_first_attempt(self):
        p, data, car = self.serve(self.own, worker={"worker_stall_timeout": "1h"}), os.urandom(20), self.dir / "a.car"
        pin = p.pin(self.node.put_node(cid_of("absent"), put(self.node, data)))
        until(lambda: "unfinished" in self.get(pin), "its fetch has begun")
        self.assertIn(cid_of("absent"), p.cli("get", pin, "--car", "-o", str(car), code=1).stderr)
        self.assertIn(data, car.read_bytes())

    def test_an_error_names_a_file_that_was_moved(self):
        photos = pathlib.Path(self.node.tool.dir, "photos")
        photos.mkdir()
        (photos / "beach.jpg").write_bytes(os.urandom(1000))
        self.node.configure("Experimental.FilestoreEnabled", True)
        self.node.kill()
        self.node.boot()
        p = self.serve(self.own)
        pin = self.pin(self.node.ipfs("add", "-rQ", "--nocopy", "--pin=false", str(photos)).strip())
        self.addCleanup(photos.rename(photos.with_name("moved")).rename, photos)
        p.cli("pin", "verify", pin, "--wait", code=1)
        until(lambda: f"{photos}/beach.jpg: no such file" in self.errors(pin), "the error names it", patience=30)


class Placement(OnKubo):
    count = 3

    def test_each_version_goes_to_the_nodes_of_the_last(self):
        p, site = self.serve(), self.dir / "site"
        site.mkdir()
        (site / "large").write_bytes(os.urandom(MB))
        flags, holders = ("--name", "site", "--replicas", "2"), []
        for version in range(5):
            (site / "version").write_text(str(version))
            cid = json.loads(p.cli("add", "-r", str(site), "--wait", "--json", *flags).stdout)["cid"]
            holders.append([node.n for node in self.nodes if node.pinned(cid)])
            flags = ("--replace", "site")
        self.assertEqual(holders, holders[:1] * 5)

    def test_uploads_avoid_a_node_that_has_just_died(self):
        p, dead = self.serve(peer_suspect_after="10m", peer_down_after="20m"), self.nodes[2]
        cids = [put(self.nodes[0], os.urandom(100)) for _ in range(8)]
        dead.kill()
        self.addCleanup(dead.boot)
        early = [p.pin(cid, replicas=2) for cid in cids]
        until(lambda: not all(peer["up"] for peer in p.peers()), "the node is shown as down")
        until(lambda: all(p.status(pin) == "pinned" for pin in early), "earlier pins have moved", patience=60)
        for _ in range(8):
            pin = add(p, os.urandom(100), "--replicas", "2", "--wait")
            self.assertNotIn(dead.id, str(self.get(pin["id"])["copies"]))


class Uploads(OnKubo):
    """One node with a StorageMax of 40 MB."""

    count = 1

    def setUp(self):
        super().setUp()
        (self.node,) = self.nodes
        self.node.rpc("repo/gc")
        self.node.configure("Datastore.StorageMax", "40MB")
        self.node.kill()
        self.node.boot()
        self.p = self.serve(self.nodes, planner_keep_free="1MiB")

    def announce(self, size, sent):
        """An upload that has sent only a part of its body."""
        connection = http.client.HTTPConnection("127.0.0.1", self.p.port, timeout=servers.PATIENCE)
        self.addCleanup(connection.close)
        body = form(os.urandom(size))
        headers = {**FORM, "Authorization": f"Bearer {self.p.key}", "Content-Length": str(len(body))}
        connection.request("POST", "/v1/add", body[:sent], headers)
        return connection, body[sent:]

    def test_a_second_upload_does_not_get_the_room_of_the_first(self):
        first, rest = self.announce(30 * MB, 10 * MB)  # more than the sockets hold
        second, _ = self.announce(30 * MB, 1000)
        self.assertEqual(second.getresponse().status, 503)
        first.send(rest)
        self.assertEqual(first.getresponse().status // 100, 2)


class RemoteLargerDisks(LargerDisks):
    remote = True


class RemoteSmallDisks(SmallDisks):
    remote = True


class RemoteCollections(Collections):
    remote = True


class RemoteUploads(Uploads):
    remote = True


class RemotePlacement(Placement):
    remote = True


if __name__ == "__main__":
    servers.main()
