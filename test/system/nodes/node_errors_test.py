"""Errors of real Kubo nodes that nobody foresaw are blamed on the node, and reach `pinfold status` (rule R19).

usage: node_errors_test.py [Remote]EachCommand|[Remote]Repositories|[Remote]Disks
"""

import json
import os
import re
import shutil
import subprocess
import types

import servers
from faulty_nodes import ERROR, REQUIRED, FailingProxy, HangingProxy, Installation
from real_nodes import add, block_file, corrupt
from servers import car_of, free_port, stays, until
from tenants import FORM, form

OPTIONAL = ["config", "diag/sys", "files/cp", "files/rm", "provide/stat", "swarm/addrs/autonat"]


class Hangs(Installation):
    """In real time.  worker_faults_contract.c makes each command hang, on a simulated clock."""

    count = 3

    def test_an_upload_leaves_a_node_whose_import_hangs(self):
        proxy = HangingProxy(self.first.port)
        p = self.serve([types.SimpleNamespace(url=f"http://127.0.0.1:{proxy.port}"), *self.nodes[1:]])
        p.settle()
        proxy.broken = ["dag/import"]
        (path := self.dir / "upload").write_bytes(data := os.urandom(50))
        pin = json.loads(p.cli("add", path, "--json", "--wait", "--replicas", "1", patience=240).stdout)
        self.assertFalse(self.first.pinned(pin["cid"]))
        self.assertEqual(p.ask("GET", f"/v1/pins/{pin['id']}/content").body, data)
        self.assertEqual(self.subject("node_jobs_failing", "dag/import: the command hangs")["id"], self.first.id)
        proxy.broken = []
        until(lambda: "node_jobs_failing" not in self.items(), "the item ends")


class RemoteHangs(Hangs):
    remote = True


class EachCommand(Installation):
    count = 3
    environment = Installation.environment | {"IPFS_NS_MAP": "site.example:/ipfs/bafkqaaa"}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.first.configure("Routing.Type", "dhtserver")  # to find its own IPNS record
        cls.first.restart()

    def setUp(self):
        super().setUp()
        self.proxy, self.rpc_port = FailingProxy(self.first.port), free_port()
        nodes = [types.SimpleNamespace(url=f"http://127.0.0.1:{self.proxy.port}"), *self.nodes[1:]]
        follows = {"follows_min_interval": "100ms", "follows_poll": "200ms"}
        p = self.serve(nodes, ipfs_cluster_proxy_listen=f"127.0.0.1:{self.rpc_port}", **follows)
        p.settle()
        p.cli("peer", "set", self.first.id, "--name", "first")

    def rpc(self, command, data=None):
        headers = {"Authorization": f"Bearer {self.p.key}", **(FORM if data else {})}
        return servers.ask(self.rpc_port, "POST", f"/api/v0/{command}", data and form(data), headers)

    def test_an_error_of_one_file_names_no_path(self):
        self.proxy.message = "rename /srv/ipfs/blocks/.temp/a /srv/ipfs/blocks/XY/b.data: permission denied"
        self.proxy.broken, self.proxy.spares = ["dag/import"], lambda request: b"timeout=5s" in request
        refused = self.upload()
        self.assertEqual(refused.status, 503, refused.body)
        self.assertNotIn(b"/srv/ipfs", refused.body)
        self.assertIn(self.proxy.message, self.logs())

    def store(self):
        """Each kind of upload works at the second attempt."""
        for upload in (
            self.upload,
            lambda: self.upload(trickle="true"),  # Kubo builds this DAG
            lambda: self.upload(car_of(os.urandom(20)), format="car"),
            lambda: self.rpc("block/put?pin=true", os.urandom(20)),
            lambda: self.rpc("dag/put?pin=true", json.dumps(os.urandom(8).hex()).encode()),
        ):
            if (reply := upload()).status == 503:
                self.assertNotIn("secret", reply.body.decode())
                reply = upload()
            self.assertEqual(reply.status // 100, 2, reply.body)

    def read(self):
        root = self.site["cid"]
        commands = [f"{name}?arg=/ipfs/{root}" for name in ("block/get", "dag/export", "dag/get", "dag/stat", "ls")]
        commands += [f"get?compress=true&archive=true&arg=/ipfs/{root}"]
        commands += [f"{name}?arg=/ipfs/{root}/f" for name in ("block/stat", "cat", "files/stat", "pin/add")]
        replies = [self.rpc(command) for command in commands]
        replies += [self.p.ask("GET", f"/v1/pins/{self.site['id']}/content?path=f")]
        for reply in replies:
            self.assertNotEqual(reply.status // 100, 4, reply.body)
            self.assertNotIn(b"secret", reply.body)

    def follow(self, command):
        for node in self.nodes[1:]:
            self.p.cli("peer", "pause", node.id)
        self.first.rpc("name/publish", arg="/ipfs/bafkqaaa", resolve="false", **{"allow-offline": "true"})
        name = "site.example" if command == "name/resolve" else self.first.id
        self.p.cli("follow", "add", name, "--every", "200ms")
        self.await_named()
        self.p.cli("follow", "rm", name)
        for node in self.nodes[1:]:
            self.p.cli("peer", "resume", node.id)

    def trigger(self, command):
        if command == "repo/gc":
            self.assertIn(ERROR, self.p.cli("peer", "gc", "first", "--wait", code=1).stderr)
        elif command == "repo/verify":
            _, root, _, leaf = self.file()
            pin = self.pin(root, replicas=3)
            corrupt(self.first, leaf)
            self.p.cli("pin", "verify", pin)
        elif command == "dag/stat":  # it measures a pin that the node has already
            self.p.pin(self.first.add(os.urandom(300_000)), allocations=[self.first.id])
        elif command == "pin/rm":
            self.p.unpin(self.site["id"])
        elif command == "block/stat":  # it follows a path through a block that is not UnixFS
            pin = self.pin(self.first.put_node(self.site["cid"]), allocations=[self.first.id])
            self.assertEqual(self.p.ask("GET", f"/v1/pins/{pin}/content?path=0/f").status, 503)
        elif command.startswith(("name/", "routing/")):
            self.follow(command)
        else:
            self.read()

    def await_named(self):
        until(lambda: re.search(f"node first: .*{ERROR}", self.p.cli("status").stdout), "status names it", every=0.3)

    def check_command(self, command):
        size = 5 << 20 if command == "cat" else 1000  # only a large file is read with it
        self.site = self.upload(os.urandom(size), **{"wrap-with-directory": "true", "raw-leaves": "true"}).json
        until(lambda: self.p.status(self.site["id"]) == "pinned", "it is pinned")
        self.assertIsNotNone(self.first.pinned(self.site["cid"]))
        self.proxy.broken = [command]
        self.store()
        self.trigger(command)
        self.await_named()
        self.store()
        subjects = self.items().get("node_jobs_failing", {}).get("affected", [])
        self.proxy.broken = []
        for remedy in [subject["remedy"] for subject in subjects if "`" in subject["remedy"]]:
            self.apply(remedy)
        until(lambda: ERROR not in json.dumps(self.items()), "the real command passes its test")
        until(lambda: not self.items().keys() & {"node_jobs_failing", "nodes_cannot_write"}, "the node is sound")

    def test_a_node_without_the_optional_commands_needs_no_attention(self):
        self.proxy.broken, self.proxy.status = OPTIONAL, 403
        self.store()
        self.p.cli("peer", "check")
        self.p.cli("peer", "gc", "first", "--wait")
        self.p.cli("status", "--check", "--strict")

    def test_bad_input_is_the_clients_fault(self):
        for query in ({"chunker": "no-such"}, {"hash": "no-such"}):
            self.assertEqual(self.upload(**query).status, 400)
        self.upload(chunker="no space left on device")
        self.assertIn(b"invalid char", self.rpc("dag/put?pin=true", b"{ read-only file system").body.lower())
        stays(lambda: not self.items(), "no node is marked", 2)
        self.assertIsNotNone(self.first.pinned(self.upload().json["cid"]))


for required in REQUIRED:
    setattr(EachCommand, "test_" + required.replace("/", "_"), lambda self, name=required: self.check_command(name))


class Repositories(Installation):
    def rot(self):
        """Two copies of a file, of which the first node's has a corrupt inner block."""
        data, root, inner, _ = self.file()
        self.pin(root, replicas=2)
        corrupt(self.first, inner)
        self.assertIn(inner, self.p.cli("peer", "gc", self.first.id, "--wait", code=1).stderr)
        return data, root, self.subject("node_jobs_failing", inner)

    def test_a_collection_that_meets_a_rotten_block_has_it_repaired(self):
        self.serve(worker={"scrub_interval": "0s"})
        data, root, subject = self.rot()
        until(lambda: "is repaired" in self.logs(), "the copy is repaired")
        self.assertRegex(self.apply(subject["remedy"]).stdout, r"has removed \d+ block")
        until(lambda: set(self.items()) == {"nodes_corrupt_blocks"}, "only the warning about the disk is left")
        self.assert_whole(self.first, root, data)

    def test_the_manual_cures_rotten_garbage_beside_a_damaged_pin(self):
        self.serve()
        garbage = self.first.put_block(os.urandom(100))
        corrupt(self.first, garbage)
        data, root, _ = self.rot()
        until(lambda: "keeps its corrupt blocks" in self.logs(), "the deletion is refused")
        page = (servers.ROOT / "docs/operating/scrubbing.md").read_text()
        for line in re.search(r"^## A collection that fails.*?^```\n(.*?)^```", page, re.S | re.M)[1].splitlines():
            program, *words = line.split("#")[0].replace("NODE", self.first.id).split()
            {"ipfs": self.first.ipfs, "pinfold": self.p.cli}[program](*words)
        until(lambda: set(self.items()) == {"nodes_corrupt_blocks"}, "only the warning about the disk is left")
        self.assert_whole(self.first, root, data)
        self.assertFalse(block_file(self.first, garbage).exists())

    def test_a_cid_on_kubos_deny_list_is_a_stuck_copy(self):
        p = self.serve()
        pin, other = (add(p, os.urandom(100), "--wait") for _ in range(2))
        self.path("denylists").mkdir()
        self.path("denylists/own.deny").write_text(f"/ipfs/{pin['cid']}\n")
        self.first.restart()
        p.unpin(pin["id"])
        subject = self.subject("copies_stuck", "is blocked")
        self.assertEqual(subject["id"], pin["cid"])
        self.assertIn(".deny file, restart Kubo", subject["remedy"])
        self.assertIn("is blocked", p.cli("drift").stdout)
        self.assertRegex(self.logs(), f"unpin {pin['cid']} keeps failing on node .* is blocked")
        p.unpin(other["id"])
        until(lambda: not self.first.pinned(other["cid"]), "another copy is unpinned")
        self.assertEqual(self.items().keys() - {"nodes_cannot_connect"}, {"copies_stuck"})
        shutil.rmtree(self.path("denylists"))
        self.first.restart()
        p.await_nodes()
        self.apply(subject["remedy"])
        until(lambda: not self.first.pins() and "copies_stuck" not in self.items(), "it is unpinned")

    def test_a_removed_pin_that_kubo_never_took_leaves_no_drift(self):
        cid = self.nodes[1].put_block(os.urandom(100))
        self.path("denylists").mkdir()
        self.addCleanup(shutil.rmtree, self.path("denylists"))
        self.path("denylists/own.deny").write_text(f"/ipfs/{cid}\n")
        self.first.restart()
        p = self.serve([self.first])
        pin = p.pin(cid)
        until(lambda: "is blocked" in p.cli("drift").stdout, "the fetch fails")
        p.unpin(pin)
        until(lambda: not p.ask("GET", "/v1/drift").json["copies"], "nothing is left to do")

    def test_pins_that_vanish_with_their_blocks_are_noticed(self):
        p = self.serve()
        cid = add(p, os.urandom(2_000_000), "--wait", "--replicas", "2")["cid"]
        until(lambda: all(peer["used_bytes"] > 2_000_000 for peer in p.peers()), "the size is known")
        self.first.rpc("pin/rm", arg=cid)
        self.first.rpc("repo/gc")
        until(lambda: self.first.pinned(cid), "it is pinned again")


class Disks(Installation):
    """It mounts file systems, and so needs root."""

    count = 3

    def mount(self, name):
        folder = self.path(name)
        self.first.kill()
        folder.rename(self.path(f"{name}.before"))
        folder.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=8m", "tmpfs", folder], check=True)
        self.addClassCleanup(subprocess.run, ["umount", "--lazy", folder], check=True)
        subprocess.run(["cp", "-a", f"{folder}.before/.", folder], check=True)
        self.first.boot()
        return folder

    def test_a_pin_database_that_was_full_once_needs_a_restart(self):
        filler = self.mount("datastore") / "filler"
        p = self.serve()
        with self.assertRaises(OSError):
            filler.write_bytes(bytes(9 << 20))
        cid = self.first.put_block(b"pinned by hand")
        until(lambda: b"no space" in self.first.rpc("pin/add", arg=cid).body, "the database is full", every=0)
        filler.unlink()
        self.assert_only_the_first_upload_fails()
        self.assertIn("restart Kubo", self.subject("nodes_cannot_write", "no space left")["remedy"])
        stays(lambda: list(self.items()) == ["nodes_cannot_write"], "it cannot write, and is not full", 3)
        self.assertIn("unwritable", p.cli("peer", "ls").stdout)
        self.first.restart()
        until(lambda: self.first.pinned(self.upload().json["cid"]), "it gets uploads again", every=0.5)
        self.assertNotIn("nodes_cannot_write", self.items())
        until(lambda: not self.first.rpc("pin/ls", type="direct").json.get("Keys"), "no test pin is left")

    def test_read_only_blocks(self):
        blocks = self.mount("blocks")
        p, (data, root, _, leaf) = self.serve(), self.file()
        pin = self.pin(root, replicas=3)
        corrupt(self.first, leaf)

        def remount(mode):
            command = ["mount", "-o", f"remount,{mode}", blocks]
            until(lambda: subprocess.run(command, check=False).returncode == 0, f"it is {mode}")

        remount("ro")
        self.assert_only_the_first_upload_fails()
        self.subject("nodes_cannot_write", "read-only file system")
        remount("rw")
        until(lambda: not self.items(), "it can write again")

        remount("ro")
        p.cli("pin", "verify", pin)
        subject = self.subject("node_jobs_failing", "read-only file system")
        stays(lambda: self.logs().count("reads its repository") <= 8, "the deletion backs off", 5)
        self.assertNotIn("has deleted", self.logs())
        remount("rw")
        until(lambda: "nodes_cannot_write" not in self.items(), "it can write again")
        self.apply(subject["remedy"])
        until(lambda: set(self.items()) == {"nodes_corrupt_blocks"}, "only the warning about the disk is left")
        self.assert_whole(self.first, root, data)


class RemoteEachCommand(EachCommand):
    remote = True


class RemoteRepositories(Repositories):
    remote = True


class RemoteDisks(Disks):
    remote = True


if __name__ == "__main__":
    servers.main()
