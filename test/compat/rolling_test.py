#!/usr/bin/env python3
"""A server of an earlier release and one of this share a keyspace on Cassandra while clients write through both.

usage: rolling_test.py Rolling|Deliveries|FromSchema7|FromSchema6
"""

import re
from unittest import mock

import servers
from deliveries_test import dag, serving
from distributed import Member, Worker, flags
from many_servers_test import COPIES, Balancer, Faults, RealWriter, replication
from origins_test import Gateway
from servers import say, until

from offsite import OffsiteStory

# What a failed `store check` needs for its diagnosis, because the database is wiped afterwards.
ROWS_OF_CID = [
    f"SELECT {columns} FROM ipfs_pins.{table}_v5 WHERE cid = 0x{{}} ALLOW FILTERING"
    for table, columns in {
        "placements_by_cid": "peer_no, gen, desired, state_gen, state, stamp",
        "peer_open": "peer_no, gen, desired, stamp, writetime(gen)",
        "wake": "due_at, cause",
    }.items()
]


class Upgrade(Faults):
    """The steps that the upgrades from all releases share."""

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

    def replace(self, process, program):
        process.stop()
        process.command[0] = program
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

    def start_old_server(self, previous):
        self.home, self.nodes = self.dir, servers.Kubos(self.dir, 3).nodes
        self.foreign = self.nodes[0].pins()
        cassandra = servers.Cassandra(self.dir, 1)
        self.addCleanup(cassandra.stop)
        self.store = {"scylla_hosts": cassandra.hosts[0], "scylla_replication": replication(1)}
        return self.start_member("old", previous)

    def add_new_server(self, old):
        self.members = [old, self.start_member("new", servers.PROGRAM, old)]
        self.pinfold = Balancer(self.members)
        self.await_members(2)
        self.cross_settings(*self.members)

    def upgrade_under_load(self, old, previous):
        self.start_old_and_new_worker(previous)
        self.work(100)

        say("upgrading the old server and its worker")
        self.replace(old, servers.PROGRAM)
        self.replace(self.workers[0], servers.PROGRAM)
        self.await_members(2)
        self.work(40)

    def roll_back(self, old, previous):
        say("rolling one server and its worker back")
        self.replace(old, previous)
        self.replace(self.workers[0], previous)
        self.await_members(2)

    def end_and_check(self, member):
        self.work(100)
        self.end()
        store = ["--data", str(member.dir), *flags(self.store)]
        check = member.cli("store", "check", "--store", "scylla", *store, code=None)
        cids = re.findall(r"CID ([0-9a-f]+)$", check.stderr, re.M)
        rows = [member.cli("cql", query.format(cid), *store).stdout for cid in cids for query in ROWS_OF_CID]
        self.assertEqual(check.returncode, 0, "\n".join([check.stdout, check.stderr, *rows]))


class Rolling(Upgrade):
    """The previous release has today's schema, so there is no schema step, and the upgrade can be rolled back."""

    def test_nothing_is_lost(self):
        previous = servers.released_program()
        old = self.start_old_server(previous)
        self.assertNotIn("--finish", self.schema(old, "status").stderr)
        self.add_new_server(old)
        self.upgrade_under_load(old, previous)
        self.roll_back(old, previous)
        self.end_and_check(old)


class Deliveries(OffsiteStory):
    """A worker of the previous release grants nothing, and a server of it asks for nothing."""

    def fetch_and_restore(self, server_program, worker_program):
        with mock.patch.object(servers, "PROGRAM", server_program):
            p = self.p = servers.Pinfold(self.home, config=str(self.config), origins_allow="127.0.0.0/8").start()
        self.addCleanup(p.stop)
        worker = Worker(self.home / "worker", [p.url], p.owner_key("ops", "worker"), [self.node.url])
        worker.command[0] = worker_program
        self.addCleanup(worker.start().stop)
        until(lambda: [peer["up"] for peer in p.peers()] == [True], "the node is up")
        blocks = dag(12, 1 << 19)  # more than the first grant
        fetched = p.pin(blocks[0].text, origin_urls=[Gateway(serving([blocks])).url])
        until(lambda: p.status(fetched) == "pinned", "the gateway's content is pinned")
        until(lambda: self.node.pinned(blocks[0].text), "Kubo has its pin")  # a second pin/add may remove it briefly
        pin = self.add(600_000)
        self.sync()
        self.lose(pin)
        self.await_bytes(pin)
        until(lambda: self.node.pinned(pin["cid"]), "Kubo has the restored pin")

    def test_an_old_server_and_a_new_worker(self):
        self.fetch_and_restore(servers.released_program(), servers.PROGRAM)

    def test_a_new_server_and_an_old_worker(self):
        self.fetch_and_restore(servers.PROGRAM, servers.released_program())

    def test_a_new_server_and_a_new_worker(self):
        self.fetch_and_restore(servers.PROGRAM, servers.PROGRAM)


class FromSchema7(Upgrade):
    """Release 0.4.0 can use today's schema, so the upgrade can be rolled back until `--finish`."""

    def test_nothing_is_lost(self):
        previous = servers.released_program("ab974c57")
        old = self.start_old_server(previous)
        self.assertIn("schema upgrade", self.schema(old, "status", code=1).stdout)
        self.schema(old, "upgrade")
        self.assertIn("--finish", self.schema(old, "status").stderr)
        self.add_new_server(old)
        self.assertIn("previous release", self.schema(old, "upgrade", "--finish", code=1).stderr)
        self.upgrade_under_load(old, previous)
        self.roll_back(old, previous)
        self.end_and_check(old)


class FromSchema6(Upgrade):
    def test_nothing_is_lost(self):
        previous = servers.released_program("eafb001b")
        old = self.start_old_server(previous)
        self.assertIn("schema upgrade", self.schema(old, "status", code=1).stdout)
        self.schema(old, "upgrade")
        self.add_new_server(old)
        self.assertIn("previous release", self.schema(old, "upgrade", "--finish", code=1).stderr)
        self.upgrade_under_load(old, previous)

        say("finishing the upgrade")
        self.assertIn("--finish", self.schema(old, "status").stderr)
        self.schema(old, "upgrade", "--finish")
        with self.assertRaisesRegex(AssertionError, "from a newer Pinfold"):
            self.start_member("late", previous, old)
        self.end_and_check(old)


if __name__ == "__main__":
    servers.main()
