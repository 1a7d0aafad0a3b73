"""With default settings, a real Kubo node loses its garbage only if Pinfold has the node to itself."""

import os
import pathlib

import servers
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


class RemoteGarbage(Garbage):
    remote = True


if __name__ == "__main__":
    servers.main()
