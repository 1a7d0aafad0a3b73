"""Pinfold itself destroys no intact content on real Kubo (rules R11, R17 and R18).

usage: intact_test.py Collection|Removals|RemoteRemovals|Repairs|RemoteRepairs|Pebble|Checks|RemoteChecks
"""

import contextlib
import json
import os
import pathlib
import re

import servers
from lost_found import entries, plant
from real_nodes import OnKubo, add, block_file, corrupt
from servers import until


def drop_by_hand(p, node):
    """As in docs/operating/lost-content.md."""
    node.ipfs("repo", "verify", "--drop")
    node.kill()
    until(lambda: not all(peer["up"] for peer in p.peers()), "the node is down")
    node.boot()
    p.await_nodes()


class Collection(OnKubo):
    count = 1

    def test_a_node_that_returns_without_its_pins_gets_them_back_first(self):
        node, files = self.nodes[0], self.dir / "files"
        files.mkdir()
        for n in range(400):
            (files / str(n)).write_bytes(os.urandom(1000))
        cids = node.ipfs("add", "-rq", "--cid-version=1", "--pin=false", str(files)).split()[:-1]
        found = node.put_block(os.urandom(1000))
        worker = {"worker_max_fetches": "1", "worker_stall_timeout": "2s", "worker_gc_percent": "90"}
        p = self.serve(worker=worker, peer_suspect_after="3s", peer_down_after="4s", peer_grace="1s")
        for cid in cids:
            p.pin(cid)
        until(lambda: p.ask("GET", "/v1/usage").json["bytes"] == 1000 * len(cids), "all are pinned")
        plant(p, node, found)
        p.cli("peer", "verify", node.id, "--wait")
        until(lambda: entries(p).get(found, {}).get("size"), "a pin without a record has become an entry")
        cids.append(found)
        node.kill()
        until(lambda: p.ask("GET", "/v1/usage").json["bytes"] == 0, "the node is past its grace")
        node.ipfs("pin", "rm", *cids)
        node.ipfs("config", "Datastore.StorageMax", "100KB")
        node.boot()
        until(lambda: re.search("blocks? removed", p.log.read_text()), "the node has collected")
        self.assertEqual(sum(node.has(cid) for cid in cids), len(cids))
        self.assertLessEqual(set(cids), node.pins())


class Removals(OnKubo):
    options = {"scrub_interval": "0s", "scrub_rate": "1KiB"}

    def holders(self, root):
        return [node for node in self.nodes if node.pinned(root) is not None]

    def test_fewer_replicas_keep_a_whole_copy(self):
        p = self.serve()
        files = [self.file() for _ in range(6)]
        pins = [self.pin(root, replicas=2) for _, root, _, _ in files]
        for n, (_, _, _, leaf) in enumerate(files):
            corrupt(self.nodes[n % 2], leaf)
        for pin in pins:
            p.cli("pin", "update", pin, "--replicas", "1")
        for data, root, _, _ in files:
            until(lambda root=root: len(self.holders(root)) == 1, "one copy is left")
            self.assert_whole(*self.holders(root), root, data)

    def test_a_drain_does_not_trust_a_rotten_leftover(self):
        source, target = self.nodes
        p = self.serve()
        data, root, _, leaf = self.file()
        p.cli("peer", "pause", target.id)
        self.pin(root)
        target.rpc("refs", arg=root, recursive="true")
        corrupt(target, leaf)
        p.cli("peer", "resume", target.id)
        p.cli("peer", "drain", source.id, "--wait")
        self.assertEqual(self.holders(root), [target])
        self.assert_whole(target, root, data)

    def test_a_drain_says_why_a_copy_cannot_be_checked(self):
        """Real Kubo decodes all that it pins, so the nodes are fakes."""
        kubos = {peer: self.fake("--id", peer) for peer in map(servers.peer_id, "ab")}
        p, root = self.serve(list(kubos.values())), servers.cid_of("odd", 0x78)
        pin = self.pin(root)
        source = self.get(pin)["copies"][0]["peer"]
        for kubo in kubos.values():
            kubo.fault("fail", on="dag/get", times=1, text="no-decoder")
        p.cli("peer", "drain", source)
        until(lambda: "skipped" in str(self.get(pin)["copies"]), "the read has failed")
        told = p.cli("peer", "drain", source, "--wait", "--timeout", "2s", code=1).stderr
        self.assertRegex(told, rf"pin {pin} of admin: its only other copy, on node \d, is not checked: no-decoder")
        self.assertTrue(all(root in kubo.pins() for kubo in kubos.values()))


class RemoteRemovals(Removals):
    remote = True


class Repairs(OnKubo):
    count = 3
    options = {"scrub_interval": "0s", "worker_stall_timeout": "1s", "worker_patience": "500ms"}

    def on_first_node(self, root, replicas):
        """Pins with the later nodes paused."""
        paused = [node.id for node in self.nodes[replicas:]]
        self.p.cli("peer", "pause", *paused)
        pin = self.pin(root, replicas=replicas)
        self.p.cli("peer", "resume", *paused)
        return pin

    def test_nothing_is_dropped_while_a_corrupt_block_has_no_other_source(self):
        node, _, spare = self.nodes
        p, site = self.serve(), self.dir / "site"
        site.mkdir()
        for name in ("readable", "renamed"):
            (site / name).write_bytes(os.urandom(100))
        directory = node.ipfs("add", "-rQ", "--cid-version=1", "--pin=false", str(site)).strip()
        data, root, _, leaf = self.file()
        only, twice = self.on_first_node(directory, 1), self.on_first_node(root, 2)
        saved = block_file(node, directory).read_bytes()
        block_file(node, directory).write_bytes(saved.replace(b"renamed", b"renamet"))
        corrupt(node, leaf)

        p.cli("pin", "verify", twice)  # the other damage is not known yet
        until(lambda: node.pinned(root) is None or "has deleted" in p.log.read_text(), "the repair has acted")
        self.assert_whole(node, f"{directory}/readable", (site / "readable").read_bytes())
        self.assert_whole(spare, root, data)
        self.assertIn("ipfs repo verify --drop", p.cli("pin", "verify", only, "--wait", code=1).stdout)
        self.assertTrue(node.has(directory))

        drop_by_hand(p, node)
        p.cli("add", "-r", str(site), "--cid-version", "1", "--name", "rescue")
        until(lambda: p.status(only) == "pinned", "the upload has restored it")

    def test_copies_leave_a_node_with_an_unreadable_block(self):
        node, _, spare = self.nodes
        p = self.serve()
        files = [self.file(), self.file()]
        pins = [self.on_first_node(root, 2) for _, root, _, _ in files]
        corrupt(node, files[0][3])
        path = block_file(node, files[1][3])
        path.unlink()
        path.symlink_to(path)
        self.addCleanup(node.ipfs, "repo", "gc")
        self.addCleanup(path.unlink)
        p.cli("pin", "verify", *pins)
        for data, root, _, _ in files:
            until(lambda root=root: node.pinned(root) is None, "the copy has left")
            self.assert_whole(spare, root, data)


class Pebble(OnKubo):
    """Kubo exits whenever it reads a damaged table."""

    count = 3
    environment = {"KUBO_PROFILE": "pebbleds"}
    options = {"scrub_interval": "0s"}

    def test_a_copy_that_crashes_its_node_is_replaced(self):
        node, _, spare = self.nodes
        p = self.serve()
        data = os.urandom(2 << 20)
        root = node.add(data, pin=False)
        p.cli("peer", "pause", spare.id)
        pin = self.pin(root, replicas=2)
        p.cli("peer", "resume", spare.id)
        node.kill()
        # A compaction would read the table too, and keep Kubo from starting at all.
        node.ipfs("config", "--json", "Datastore.Spec.l0StopWritesThreshold", "2000")
        node.ipfs("config", "--json", "Datastore.Spec.l0CompactionThreshold", "1000")
        node.ipfs("repo", "stat")  # opening the repository turns its log into a table
        mark = data[1 << 20 :][:32]
        [table] = (t for t in pathlib.Path(node.tool.dir, "node1").rglob("*.sst") if mark in t.read_bytes())
        table.write_bytes(table.read_bytes().replace(mark, bytes(32)))
        node.boot()
        until(
            lambda: all(check["started"] for check in p.ask("POST", f"/v1/pins/{pin}/verify").json["checks"]),
            "both checks are ordered",
        )

        def replaced():
            with contextlib.suppress(AssertionError):  # as a service manager would
                node.tool.run("boot", "1")
            return spare.pinned(root) is not None

        until(replaced, "another node has a copy", patience=300, every=1)
        self.assert_whole(spare, root, data)
        self.assertIn("is damaged: Kubo exits whenever", p.log.read_text())


class RemoteRepairs(Repairs):
    remote = True


class Checks(OnKubo):
    options = {"scrub_interval": "0s", "worker_stall_timeout": "1s", "worker_patience": "500ms"}

    def rotten_leftover(self):
        data = os.urandom(1000)
        corrupt(self.nodes[0], self.nodes[0].put_block(data))
        return data

    def results(self, pin):
        return [copy.get("scrub", {}).get("result") for copy in self.get(pin)["copies"]]

    def test_an_upload_replaces_a_rotten_leftover(self):
        node = self.nodes[0]
        p = self.serve([node])
        for flags in (("--cid-version", "1"), ("--cid-version", "1", "--wait")):
            data = self.rotten_leftover()
            self.assert_whole(node, add(p, data, *flags)["cid"], data)

    def test_a_large_replacement_onto_a_rotten_leftover_releases_nothing_and_can_be_repeated(self):
        node = self.nodes[0]
        p, data = self.serve([node]), os.urandom(40 << 20)
        old = add(p, os.urandom(1000), "--wait")
        (self.dir / "big").write_bytes(data)
        root = node.ipfs("add", "-Q", "--cid-version=1", "--pin=false", str(self.dir / "big")).strip()
        corrupt(node, node.ipfs("refs", "-r", root).split()[-1])
        flags = ("--cid-version", "1", "--replace", old["id"], "--wait")
        self.assertIn("send the upload again", add(p, data, *flags, code=1))
        self.assertEqual([pin["id"] for pin in p.ask("GET", "/v1/pins").json["pins"]], [old["id"]])
        self.assert_whole(node, add(p, data, *flags)["cid"], data)

    def test_a_restore_of_a_rotten_leftover_fails(self):
        node = self.nodes[0]
        p = self.serve([node])
        pin = add(p, os.urandom(1000), "--cid-version", "1", "--wait")
        p.unpin(pin["id"])
        until(lambda: not node.pinned(pin["cid"]), "it is unpinned")
        corrupt(node, pin["cid"])
        back = json.loads(p.cli("pin", "restore", pin["id"], "--json", "--timeout", "5s", code=1).stdout)
        until(lambda: self.results(back["id"]) == ["damaged"], "the damage is found", patience=30)
        node.ipfs("repo", "verify", "--drop")

    def test_a_repair_that_stalls_has_its_source_checked(self):
        p = self.serve()
        _, root, _, leaf = self.file()
        pin = self.pin(root, replicas=2)
        block_file(self.nodes[0], leaf).unlink()
        block_file(self.nodes[1], leaf).unlink()
        p.cli("peer", "verify", self.nodes[1].id, "--deep")
        until(lambda: self.results(pin) == ["damaged"] * 2, "both copies are known as damaged", patience=60)


class RemoteChecks(Checks):
    remote = True


if __name__ == "__main__":
    servers.main()
