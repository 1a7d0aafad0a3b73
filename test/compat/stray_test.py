"""The only copy of a pin is stored on a paused Kubo node without a record, while 0.3.0 shares the keyspace."""

import os
import subprocess

import servers
from distributed import Member, Worker, flags
from lost_found_test import plant
from many_servers_test import replication
from servers import say, stays, until

SIZE = 1000


class Stray(servers.Story):
    def setUp(self):
        self.old_program = servers.released_program("eafb001b")
        cassandra, kubos = servers.Cassandra(self.dir, 1), servers.Kubos(self.dir, 1)
        self.addCleanup(cassandra.stop)
        self.addCleanup(kubos.stop)
        self.node = kubos.nodes[0]
        self.store = {"scylla_hosts": cassandra.hosts[0], "scylla_replication": replication(1)}
        options = {"cluster_lease": "4s", "peer_grace": "1h", **self.store}
        self.old = Member(self.dir / "old", **options)
        self.old.command[0] = self.old_program
        self.addCleanup(self.old.start().kill)
        self.old.cli("schema", "upgrade", "--data", str(self.old.dir), *flags(self.store))
        self.new = Member(self.dir / "new", self.old, **options).start()
        self.addCleanup(self.new.kill)
        key = self.new.owner_key("ops", "worker")
        self.worker = Worker(self.dir / "worker", [self.new.url, self.old.url], key, [self.node.url]).start()
        self.addCleanup(self.worker.kill)
        until(lambda: [peer["up"] for peer in self.new.peers()] == [True], "the node is up")

    def replace_worker(self, program):
        self.worker.stop()
        self.worker.command[0] = program
        self.worker.start()

    def await_charge(self, keys, size):
        def charged():
            return {self.new.ask("GET", "/v1/usage", key=key).json["bytes"] for key in keys}

        until(lambda: charged() == {size}, f"each owner is charged {size} bytes", patience=240)

    def store_is_sound(self):
        command = [servers.PROGRAM, "store", "check", "--store", "scylla", "--data", self.new.dir, *flags(self.store)]
        return subprocess.run(command, env=self.new.env(), check=False).returncode == 0

    def test_it_is_kept_throughout_and_charged_after_the_upgrade(self):
        old, new, node = self.old, self.new, self.node
        new.cli("peer", "pause", node.id)
        data = os.urandom(SIZE)
        cids = kept, lost = node.put_block(data), node.put_block(os.urandom(SIZE))
        keys = ada, bob = new.owner_key("ada"), new.owner_key("bob")
        new.cli("owner", "set", "bob", "--max-bytes", str(SIZE))
        old.stop()
        pins = {(key, cid): new.pin(cid, key) for key in keys for cid in cids}
        for cid in cids:
            plant(new, node, cid)
        self.await_charge(keys, 2 * SIZE)
        refused = new.ask("POST", "/v1/pins", {"cid": servers.cid_of("more")}, bob)
        self.assertIn("quota", refused.body.decode())

        say("release 0.3.0 takes over")
        old.start()
        stays(lambda: set(cids) <= node.pins(), "both releases together keep the copies", 15)
        new.kill()
        until(lambda: not self.store_is_sound(), "a sweep of the old server has ended the charge")
        self.replace_worker(self.old_program)
        stays(lambda: set(cids) <= node.pins(), "release 0.3.0 keeps the copies", 15)
        self.assertEqual(old.ask("GET", f"/v1/pins/{pins[ada, kept]}", key=ada).status, 200)
        node.rpc("pin/rm", arg=lost)

        say("upgrading")
        new.start()
        old.stop()
        stays(lambda: kept in node.pins(), "the old worker of a new server keeps the copy", 15)
        self.replace_worker(servers.PROGRAM)
        self.await_charge(keys, SIZE)
        content = f"/v1/pins/{pins[ada, kept]}/content"
        until(lambda: new.ask("GET", content, key=ada).status != 503, "the server hears from the new worker")
        self.assertEqual(new.ask("GET", content, key=ada).body, data)
        until(self.store_is_sound, "the store is sound")
        new.cli("peer", "resume", node.id)
        until(lambda: new.status(pins[ada, kept], ada) == "pinned", "the copy counts")


if __name__ == "__main__":
    servers.main()
