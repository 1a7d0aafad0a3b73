#!/usr/bin/env python3
"""A server of the previous release and one of this share a keyspace on Cassandra while clients write through both."""

import subprocess

import servers
from distributed import Member, Worker, flags
from many_servers_test import COPIES, Balancer, Faults, RealWriter, replication
from servers import say, until


class Rolling(Faults):
    def start_member(self, name, program, first=None):
        replicas = {"owner_replicas_min": COPIES, "owner_replicas_max": COPIES}
        member = Member(self.dir / name, first, cluster_lease="4s", **replicas, **self.store)
        member.command[0] = program
        self.addCleanup(member.kill)
        return member.start()

    def start_old_and_new_worker(self, previous):
        key, self.workers = self.pinfold.owner_key("ops", "worker"), []
        for i, (program, nodes) in enumerate(((previous, self.nodes[:2]), (servers.PROGRAM, self.nodes[2:]))):
            urls = [member.url for member in self.members[::-1]]
            worker = Worker(self.dir / f"worker{i}", urls, key, [node.url for node in nodes], worker_resync="5s")
            worker.command[0] = program
            self.addCleanup(worker.kill)
            self.workers.append(worker.start())
        until(lambda: sum(peer["up"] for peer in self.pinfold.peers()) == 3, "all nodes are up")
        self.writer_class = RealWriter
        self.begin(4)

    def upgrade(self, process):
        process.stop()
        process.command[0] = servers.PROGRAM
        process.start()

    def schema(self, member, *args, code=0):
        return member.cli("schema", *args, "--data", str(member.dir), *flags(self.store), code=code)

    def cross_settings(self, old, new):
        """Each release replays the other's calls, and keeps the other's changes."""
        body = {"cid": servers.cid_of("crossed"), "name": "n", "tags": ["t"], "peer_tags": ["p"], "ttl": "9d"}
        body |= {"meta": {"pinfold.gateway": "off"}, "zones": ["z"], "replicas": 2, "priority": 3}
        for first, second in ((old, new), (new, old)):
            once = {"Idempotency-Key": first.url}
            made, again = (member.ask("POST", "/v1/pins", body, headers=once).json for member in (first, second))
            self.assertEqual(again, made)
            target = f"/v1/pins/{made['id']}"
            for member, change in ((first, {"name": "a"}), (second, {"priority": 4}), (first, {"expires": None})):
                self.assertEqual(member.ask("PATCH", target, change).status, 200)
            for member in (first, second):
                pin = member.ask("GET", target).json
                self.assertEqual((pin["name"], pin["priority"], pin.get("expires")), ("a", 4, None))
                self.assertEqual(pin["meta"], body["meta"])
            second.unpin(made["id"])

    def test_nothing_is_lost(self):
        previous = subprocess.check_output([servers.ROOT / "tools/previous-release"], text=True).strip()
        self.home, self.nodes = self.dir, servers.Kubos(self.dir, 3).nodes
        self.foreign = self.nodes[0].pins()
        cassandra = servers.Cassandra(self.dir, 1)
        self.addCleanup(cassandra.stop)
        self.store = {"scylla_hosts": cassandra.hosts[0], "scylla_replication": replication(1)}
        old = self.start_member("old", previous)
        self.assertIn("schema upgrade", self.schema(old, "status", code=1).stdout)
        self.schema(old, "upgrade")
        self.members = [old, self.start_member("new", servers.PROGRAM, old)]
        self.pinfold = Balancer(self.members)
        self.await_members(2)
        self.cross_settings(*self.members)
        self.assertIn("previous release", self.schema(old, "upgrade", "--finish", code=1).stderr)
        self.start_old_and_new_worker(previous)
        self.work(100)

        say("upgrading the old server and its worker")
        self.upgrade(old)
        self.upgrade(self.workers[0])
        self.await_members(2)
        self.work(40)

        say("finishing the upgrade")
        self.assertIn("--finish", self.schema(old, "status").stderr)
        self.schema(old, "upgrade", "--finish")
        with self.assertRaisesRegex(AssertionError, "from a newer Pinfold"):
            self.start_member("late", previous, old)
        self.work(100)
        self.end()
        old.cli("store", "check", "--store", "scylla", "--data", str(old.dir), *flags(self.store))


if __name__ == "__main__":
    servers.main()
