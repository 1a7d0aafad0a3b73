"""Loading a snapshot into a new keyspace of the simulated ScyllaDB. scylla_test.py follows the manual on real nodes."""

import json

import servers
from database_user import DatabaseUser, attention
from servers import cid_of, until


class Loading(DatabaseUser):
    def setUp(self):
        self.simulate()
        self.kubo = self.fake()
        p = self.server("old", self.kubo, keyspace="old").start()
        self.pins = {p.pin(cid_of(n)) for n in range(3)}
        until(lambda: all(p.status(pin) == "pinned" for pin in self.pins), "they are pinned")
        self.old = p
        p.stop()

    def load(self):
        self.assertEqual(self.scylla.order("load old ipfs_pins"), "ok")

    def test_nothing_opens_the_keyspace_until_it_is_marked_as_restored(self):
        self.command("schema", "apply", "--for-restore")
        self.command("schema", "apply", "--for-restore")
        for loaded in (False, True):
            self.assertIn("is being restored", self.refused_start())
            self.assertIn("is being restored", self.command("store", "check", "--repair", code=1))
            self.assertIn("is being restored", self.command("schema", "status", code=1))
            if not loaded:
                self.assertIn("load the snapshot first", self.command("store", "mark-restored", code=1))
                self.load()
        self.command("store", "mark-restored")
        self.assertEqual(json.loads(self.command("store", "check", "--json").splitlines()[0])["wrong"], 0)
        p = self.server("old", self.kubo).start()
        self.assertEqual({pin["id"] for pin in p.ask("GET", "/v1/pins").json["pins"]}, self.pins)
        self.assertIn("restore_mode", attention(p))

    def test_a_keyspace_in_use_is_not_locked(self):
        self.assertIn("already has tables", self.command("schema", "apply", "--for-restore", code=1, keyspace="old"))
        self.old.start()

    def test_a_server_that_came_before_the_snapshot_is_detected(self):
        self.command("schema", "apply")
        self.server("early").start().stop()
        self.load()
        rows = self.cql("SELECT cid FROM ipfs_pins.owner_pins_v5")
        for command in ("store mark-restored", "store check --repair"):
            self.assertIn("`pinfold schema apply --for-restore`", self.command(*command.split(), code=1))
        self.assertEqual(self.cql("SELECT cid FROM ipfs_pins.owner_pins_v5"), rows)


if __name__ == "__main__":
    servers.main()
