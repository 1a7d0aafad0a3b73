"""An upload goes to all of its nodes at once, outlasts the failure of one, and is read back once (rule R21).

usage: push_test.py Push|Faults|RemoteFaults|FullNode|ReadBack|RemoteReadBack
"""

import contextlib
import json
import os
import pathlib
import subprocess
import time

import servers
from cars import Block, car
from distributed import Worker, paused
from real_nodes import corrupt
from servers import stays, until
from uploads import FILE, FORM, MIB, OpenUpload, Uploading, calls, edit_config, forget_calls, form


class Push(Uploading):
    count, environment = 3, {"KUBO_RECOMMENDED": "1"}

    def test_files_and_cars_reach_their_nodes_without_a_fetch(self):
        self.serve()
        leaf = Block()
        root = Block(leaf)
        for args in ([self.write("file", os.urandom(MIB))], ["--car", self.write("car", car([root], root, leaf))]):
            forget_calls(*self.nodes)
            pin = self.add(*args, "--replicas", 2)
            holders = self.holders(pin)
            self.await_pinned(pin)
            self.assertCountEqual([copy["peer"] for copy in self.get(pin["id"])["copies"]], [n.id for n in holders])
            for node in holders:
                self.assertRegex(node.pinned(pin["cid"]), "^pinfold/")
                self.assertEqual([calls(node)[name] for name in ("dag/import", "pin/add")], [1, 1])
            self.assertEqual(sum(calls(node)["dag/export"] for node in holders), 1, "one copy is read back")

    def test_the_nodes_are_in_different_zones(self):
        p = self.serve()
        for node, zone in zip(self.nodes, "aab", strict=True):
            self.assertEqual(p.ask("PATCH", f"/v1/peers/{node.id}", {"zone": zone}).status, 200)
        for _ in range(8):
            self.assertIn(self.nodes[2], self.holders(self.add(self.write("f", os.urandom(99)), "--replicas", 2)))

    def test_each_node_is_held_and_its_leftovers_count(self):
        p = self.serve()
        upload = OpenUpload(p, replicas=3)
        first = upload.reach(self.nodes)
        p.cli("peer", "gc", self.nodes[2].id)
        stays(lambda: self.nodes[2].has(first), "the collection waits", 2)
        upload.connection.close()
        until(lambda: not self.nodes[2].has(first), "the collection has run")
        until(lambda: p.ask("GET", "/v1/usage").json.get("leftover_bytes", 0) > 5 * MIB, "the other two count")


class ThreeNodes(Uploading):
    count, worker_per_node = 3, False

    def setUp(self):
        if not self.worker_per_node:
            self.serve().settle(3)
            return
        home = self.dir / self._testMethodName
        self.p = servers.Pinfold(home, worker_embedded="false", peer_grace="1h").start()
        self.addCleanup(self.p.stop)
        key = self.p.owner_key("ops", "worker")
        self.workers = [Worker(home / f"worker{node.n}", [self.p.url], key, [node.url]) for node in self.nodes]
        for worker in self.workers:
            self.addCleanup(worker.start().stop)
        self.p.settle(3)

    def outlast(self, node, fault, size):
        upload = OpenUpload(self.p, replicas=3)
        first = upload.reach(self.nodes)
        with fault:
            upload.send(size)
            pin = upload.finish()
            self.assertTrue(all(other.pinned(pin["cid"]) for other in self.nodes if other is not node))
        self.await_pinned(pin)
        self.assert_whole(node, pin["cid"], upload.data)
        self.assertIn("dropped out of an upload", self.p.log.read_text())
        self.p.unpin(pin["id"])
        until(lambda: not self.holders(pin), "it is unpinned")
        self.p.cli("peer", "gc", node.id, "--wait")
        self.assertFalse(node.has(first))


@contextlib.contextmanager
def out_of_order(node, begin, end):
    node.tool.run(begin, str(node.n))
    try:
        yield
    finally:
        node.tool.run(end, str(node.n))


class Faults(ThreeNodes):
    def test_the_first_node_is_killed(self):
        roomiest = max(self.p.peers(), key=lambda peer: peer["free_bytes"])["id"]
        node = next(node for node in self.nodes if node.id == roomiest)
        self.outlast(node, out_of_order(node, "kill", "boot"), MIB)

    def test_a_node_freezes_during_the_body(self):
        self.outlast(self.nodes[1], out_of_order(self.nodes[1], "pause", "resume"), 20 * MIB)

    def test_a_node_freezes_at_the_end(self):
        self.outlast(self.nodes[2], out_of_order(self.nodes[2], "pause", "resume"), 1000)


class RemoteFaults(Faults):
    worker_per_node = True

    def test_a_worker_freezes(self):
        self.outlast(self.nodes[0], paused(self.workers[0].process), 8 * MIB)


class FullNode(ThreeNodes):
    """It mounts a small file system, and so needs root."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.blocks = pathlib.Path(cls.nodes[0].tool.dir, "node1", "blocks")
        with out_of_order(cls.nodes[0], "kill", "boot"):
            before = cls.blocks.rename(cls.blocks.with_name("before"))
            subprocess.run(["mount", "--mkdir", "-t", "tmpfs", "-o", "size=64m", "tmpfs", cls.blocks], check=True)
            cls.addClassCleanup(subprocess.run, ["umount", "--lazy", cls.blocks], check=True)
            subprocess.run(["cp", "-a", f"{before}/.", cls.blocks], check=True)

    @contextlib.contextmanager
    def full(self):
        with self.assertRaises(OSError):
            (self.blocks / "filler").write_bytes(bytes(64 * MIB))
        yield
        (self.blocks / "filler").unlink()

    def test_a_disk_fills(self):
        self.outlast(self.nodes[0], self.full(), 4 * MIB)


class RemoteFullNode(FullNode):
    worker_per_node = True


class ReadBack(Uploading):
    def start(self, hash_on_read, nodes=None):
        self.node = self.nodes[0]
        edit_config(self.node, "Datastore", HashOnRead=hash_on_read, StorageMax="20GB")
        self.node.restart()
        forget_calls(self.node)
        self.serve(nodes or [self.node])
        self.await_readings()

    def await_readings(self):
        seen = calls(self.node)["id"]
        until(lambda: calls(self.node)["id"] >= seen + 3, "the worker has read the setting")

    def exports(self, *flags):
        """Those of the worker, which follow the upload's own."""
        forget_calls(self.node)
        self.last = self.add(self.write("f", os.urandom(1000)), "--wait", *flags)
        until(lambda: calls(self.node)["dag/export"] > 1 or "scrub" in self.get(self.last["id"])["copies"][0],
              "the worker reads it, or knows it as intact")
        return calls(self.node)["dag/export"] - 1

    def test_the_walk_counts_for_an_upload_a_replacement_and_an_undo(self):
        self.start(True)
        self.assertEqual(self.exports(), 0)
        self.assertEqual(self.exports("--replace", self.last["id"]), 0)
        self.p.unpin(self.last["id"])
        until(lambda: not self.holders(self.last), "it is unpinned")
        forget_calls(self.node)
        self.await_pinned(json.loads(self.p.cli("pin", "restore", self.last["id"], "--json").stdout))
        self.assertEqual(calls(self.node)["dag/export"], 0)

    def test_a_root_that_is_pinned_already_is_read(self):
        self.start(True)
        data = os.urandom(1000)
        corrupt(self.node, self.node.add(data))
        refused = self.p.ask("POST", "/v1/add?cid-version=1", raw=form([("f", FILE, data)]), headers=FORM)
        self.assertEqual((refused.status, "repo verify --drop" in refused.json["detail"]), (503, True))
        self.node.ipfs("repo", "verify", "--drop")

    def test_a_corrupt_block_that_a_pin_holds_gets_that_copy_checked(self):
        self.start(False)
        shared = os.urandom(MIB // 4)
        pin = self.add(self.write("f", shared + os.urandom(99)), "--cid-version", 1, "--wait")
        until(lambda: calls(self.node)["dag/export"] > 1, "the worker reads the new copy")
        self.p.cli("pin", "verify", pin["id"])
        corrupt(self.node, servers.cid_of(shared))
        body = form([("f", FILE, shared + os.urandom(99))])
        self.assertEqual(self.p.ask("POST", "/v1/add?cid-version=1", raw=body, headers=FORM).status, 503)
        until(lambda: calls(self.node)["repo/verify"], "the worker reads the repository", 20)
        self.assertEqual(self.get(pin["id"])["copies"][0]["scrub"]["result"], "damaged")
        self.p.stop()
        self.node.ipfs("repo", "verify", "--drop")

    def test_an_upload_fills_the_gaps_that_a_deletion_has_left_under_a_pin(self):
        self.start(False)
        data = os.urandom(2 * MIB)
        root = self.node.add(data)
        for at in range(0, len(data), MIB // 4):
            corrupt(self.node, self.node.put_block(data[at:at + MIB // 4]))
        self.node.ipfs("repo", "verify", "--drop")  # Kubo's cache still lists the blocks
        reply = self.p.ask("POST", "/v1/add?cid-version=1", raw=form([("f", FILE, data)]), headers=FORM)
        self.assertEqual((reply.status, reply.json["cid"]), (202, root))
        self.assert_whole(self.node, root, data)

    def test_a_deletion_that_waits_for_a_block_of_another_pin_is_given_up(self):
        self.start(False)
        broken = self.node.add(os.urandom(MIB))
        self.addCleanup(self.node.rpc, "pin/rm", arg=broken)
        corrupt(self.node, broken)
        self.node.ipfs("repo", "verify", "--drop")
        body, began = form([("f", FILE, self.rotten())]), time.monotonic()
        self.assertEqual(self.p.ask("POST", "/v1/add?cid-version=1", raw=body, headers=FORM).status, 503)
        self.add(self.write("f", os.urandom(99)))
        self.assertLess(time.monotonic() - began, 55)
        self.node.ipfs("repo", "verify", "--drop")

    def test_the_setting_counts_only_after_a_restart_of_the_node(self):
        self.start(False)
        edit_config(self.node, "Datastore", HashOnRead=True)
        self.await_readings()
        self.assertGreater(self.exports(), 0)
        self.p.stop()
        self.p.start()
        self.await_readings()
        self.assertGreater(self.exports(), 0)
        for hash_on_read in (True, False):
            edit_config(self.node, "Datastore", HashOnRead=hash_on_read)
            self.node.restart()
            forget_calls(self.node)
            if hash_on_read:
                self.await_readings()
            self.assertEqual(self.exports() == 0, hash_on_read)

    def rotten(self, size=MIB):
        data = os.urandom(size)
        corrupt(self.node, self.node.put_block(data[:MIB // 4]))
        return data

    def assert_pinned_only_when_whole(self, data, *flags):
        pin = self.add(self.write("f", data), "--cid-version", 1, *flags)
        self.assert_whole(self.nodes[1], pin["cid"], data)

        def is_settled():
            now = self.get(pin["id"])
            if any(copy["peer"] == self.node.id and copy["state"] == "pinned" for copy in now.get("copies", [])):
                self.assert_whole(self.node, pin["cid"], data)
            return now["status"] == "pinned"

        until(is_settled, "each copy is whole")
        return pin

    def corrupt_leftovers(self, hash_on_read):
        self.start(hash_on_read, self.nodes)
        pin = self.assert_pinned_only_when_whole(self.rotten(), "--replicas", 2)
        self.assert_pinned_only_when_whole(self.rotten(), "--replace", pin["id"])

    def test_a_corrupt_leftover_without_hash_on_read(self):
        self.corrupt_leftovers(False)

    def test_a_corrupt_leftover_with_hash_on_read(self):
        self.corrupt_leftovers(True)

    def test_a_retry_avoids_a_node_whose_corrupt_block_is_pinned(self):
        self.start(True, self.nodes)
        other, data = {"PINFOLD_KEY": self.p.owner_key("other")}, os.urandom(1000)
        corrupt(self.node, self.node.add(data))
        pin = self.add(self.write("f", data), "--cid-version", 1)
        self.assertIn("corrupt block", pin["notes"])
        self.assert_whole(self.nodes[1], pin["cid"], data)
        self.assertEqual(self.holders(self.add(self.write("f", os.urandom(99)), **other)), [self.node])
        self.node.ipfs("repo", "verify", "--drop")

    def replaces_on_the_only_node(self):
        data = self.rotten()
        corrupt(self.node, self.node.put_block(data[-MIB // 4:]))
        reply = self.p.ask("POST", "/v1/add?cid-version=1", raw=form([("f", FILE, data)]), headers=FORM)
        self.assertEqual(reply.status, 202, reply.body)
        self.assert_whole(self.node, reply.json["cid"], data)
        data = self.rotten(6 * MIB)  # the command sends this one again
        self.assert_whole(self.node, self.add(self.write("f", data), "--cid-version", 1)["cid"], data)
        data = self.rotten()  # Kubo builds this layout
        for status in 503, 202:
            body = form([("f", FILE, data)])
            reply = self.p.ask("POST", "/v1/add?cid-version=1&trickle=true", raw=body, headers=FORM)
            self.assertEqual(reply.status, status, reply.body)
        self.assert_whole(self.node, reply.json["cid"], data)

    def test_good_bytes_replace_leftovers_with_hash_on_read(self):
        self.start(True)
        self.replaces_on_the_only_node()

    def test_good_bytes_replace_leftovers_although_only_the_file_has_the_setting(self):
        edit_config(self.nodes[0], "Datastore", HashOnRead=False)
        self.node = self.nodes[0]
        self.node.restart()
        edit_config(self.node, "Datastore", HashOnRead=True)
        self.serve([self.node])
        self.replaces_on_the_only_node()

    def test_a_car_replaces_a_corrupt_root_and_the_leaf_below_it(self):
        self.start(False)
        data = os.urandom(MIB)
        root = self.node.add(data, pin=False)
        whole = self.write("car", self.node.rpc("dag/export", arg=root).body)
        for cid in root, servers.cid_of(data[:MIB // 4]):
            corrupt(self.node, cid)
        self.add("--car", whole)
        self.assert_whole(self.node, root, data)


class RemoteReadBack(ReadBack):
    remote = True


if __name__ == "__main__":
    servers.main()
