"""With default settings, a real Kubo node loses its garbage only if Pinfold has the node to itself."""

import os
import pathlib
import time

import servers
from distributed import Member, Worker, replication
from payments import restart_at
from real_nodes import MB, OnKubo, add, used
from servers import stays, until

SOON = {"worker_gc_pause": "1s", "worker_compare": "2s"}


class Garbage(OnKubo):
    count = 1

    def setUp(self):
        super().setUp()
        (self.node,) = self.nodes
        for cid in self.node.rpc("pin/ls", type="direct").json.get("Keys", {}).keys() | self.node.pins():
            self.node.rpc("pin/rm", arg=cid)

    def remove_upload(self, size=1000):
        upload = add(self.p, os.urandom(size), "--wait")
        self.p.unpin(upload["id"])
        until(lambda: self.node.pinned(upload["cid"]) is None, "it is unpinned")
        return upload["cid"]

    def assert_waits(self, cid, because):
        until(lambda: because in self.p.cli("status", code=None).stdout, "status says what waits")
        stays(lambda: self.node.has(cid), "nothing is collected", 2)

    def test_removed_content_goes_when_no_undo_is_left(self):
        self.serve(worker=SOON, owner_keep_removed="6s")
        kept, cid = add(self.p, b"kept", "--wait")["cid"], self.remove_upload()
        stays(lambda: self.node.has(cid), "it can be undone", 3)
        until(lambda: not self.node.has(cid), "it is collected")
        self.assertTrue(self.node.has(kept))

    def test_garbage_goes_when_it_has_nearly_filled_the_node(self):
        self.node.configure("Datastore.StorageMax", "20MB")
        self.node.restart()
        self.addCleanup(self.node.restart)
        self.addCleanup(self.node.configure, "Datastore.StorageMax", "10GB")
        self.serve(worker=SOON, planner_keep_free="0")
        self.remove_upload(18 * MB)
        until(lambda: used(self.node) < 2 * MB, "it is collected")

    def test_so_it_does_at_once_when_the_node_takes_no_more_copies(self):
        self.serve(planner_keep_free="9975MB")
        self.remove_upload(12 * MB)
        until(lambda: used(self.node) < 2 * MB, "it is collected")

    def test_a_foreign_pin_and_an_unfinished_migration_hold_it(self):
        self.node.add(b"of the user")
        self.serve(worker=SOON, owner_keep_removed="1s")
        cid = self.remove_upload()
        self.assert_waits(cid, "pins that Pinfold did not create")
        self.p.cli("migrate", "--from-kubo", self.node.url, "--take")
        self.assert_waits(cid, "`pinfold migrate finish` has not been run")
        self.p.cli("migrate", "finish")
        until(lambda: not self.node.has(cid), "it is collected")

    def test_another_store_holds_it(self):
        other = servers.Pinfold(self.dir / "other", [self.node.url]).start().settle()
        self.addCleanup(other.stop)
        self.serve(worker=SOON, owner_keep_removed="1s")
        self.assert_waits(self.remove_upload(), "another Pinfold store uses it")


class LocalGarbage(Garbage):
    def test_a_node_that_nobody_has_named_is_left_alone(self):
        repository = pathlib.Path(self.node.tool.dir, f"node{self.node.n}")
        self.p = servers.Pinfold(self.dir / "found", owner_keep_removed="1s", **SOON)
        self.p.up_env = self.p.env(key=False, IPFS_PATH=str(repository))
        self.addCleanup(self.p.start().stop)
        self.p.await_nodes(1)
        self.assert_waits(self.remove_upload(), "it was found")

    def test_a_clock_that_is_a_year_ahead_ends_no_undo(self):
        self.serve(worker=SOON)
        cid = self.remove_upload()
        self.p.stop()  # after a crash, the claim would hold the collection too
        restart_at(self.p, time.time() + 365 * 86400).await_nodes(1)
        stays(lambda: self.node.has(cid), "it can be undone", 8)
        self.assertEqual(self.p.ask("POST", "/v1/clock/confirm", {}).status, 200)
        until(lambda: not self.node.has(cid), "it is collected")


class OnCassandra(OnKubo):
    count = 1

    def test_an_adopted_pin_holds_it_and_survives_it(self):
        (node,), cassandra = self.nodes, servers.Cassandra(self.dir, 1)
        self.addCleanup(cassandra.stop)
        options = {"scylla_hosts": cassandra.hosts[0], "scylla_replication": replication(1), "owner_keep_removed": "1s"}
        first = Member(self.dir / "first", **options).start()
        self.addCleanup(first.stop)
        self.p = Member(self.dir / "second", first, **options).start()
        self.addCleanup(self.p.stop)
        worker = Worker(self.dir / "worker", [first.url], first.owner_key("ops", "worker"), [node.url], **SOON)
        self.addCleanup(worker.start().stop)
        self.p.await_nodes(1)

        data = os.urandom(MB)
        adopted, upload = node.add(data), add(self.p, b"removed", "--wait")
        self.pin(adopted)
        self.p.unpin(upload["id"])
        until(lambda: node.pinned(upload["cid"]) is None, "it is unpinned")
        stays(lambda: node.has(upload["cid"]), "nothing is collected", 5)
        node.rpc("pin/rm", arg=adopted)
        node.rpc("repo/gc")
        self.assert_whole(node, adopted, data)

        upload = add(self.p, b"removed later", "--wait")
        self.p.unpin(upload["id"])
        until(lambda: not node.has(upload["cid"]), "it is collected")
        self.assert_whole(node, adopted, data)


class RemoteGarbage(Garbage):
    remote = True


if __name__ == "__main__":
    servers.main()
