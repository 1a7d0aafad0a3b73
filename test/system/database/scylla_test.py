"""The manual's procedures on real ScyllaDB nodes, which tools/scylla starts. It never uses HOSTS.

usage: scylla_test.py [Restore|Grants|Growing|Frozen]
"""

import json
import os
import pathlib
import subprocess
import sys
import time

import servers
from cql_requests import DefaultMember
from database_grants import GrantTests
from database_user import SUPERUSER, DatabaseUser, attention, manual_blocks
from payments import ask
from servers import cid_of, until

PATIENCE = 600
NODETOOL = pathlib.Path(__file__).with_name("nodetool_by_rest.py")


class OnNodes(DatabaseUser):
    @classmethod
    def start_nodes(cls, n, options="", **settings):
        cls.nodes = servers.Scylla(cls.dir, n, options=f"{options} {servers.Scylla.few_tablets()}", **settings)
        cls.addClassCleanup(cls.nodes.stop)
        cls.hosts = cls.nodes.hosts

    def paste(self, block, node=1, archive=None, **options):
        """Runs a block of the manual as on a database node, with the backup that `archive` has taken."""
        tools, backups = self.dir / "bin", self.dir / f"backups-{archive or node}"
        for directory in (tools, backups):
            directory.mkdir(exist_ok=True)
        (tools / "nodetool").write_text(f'#!/bin/sh\nexec {sys.executable} {NODETOOL} {node} "$@"\n')
        (tools / "nodetool").chmod(0o755)
        (self.dir / "config.json").write_text("{}")
        paths = {"/var/lib/scylla": self.nodes.dir / f"node{node}", "/var/backups": backups, "/etc/pinfold": self.dir}
        for old, new in (paths | {"sudo ": ""}).items():
            block = block.replace(old, str(new))
        env = {
            "PATH": f"{tools}:{os.path.dirname(servers.PROGRAM)}:{os.environ['PATH']}",
            "HOME": str(self.dir),
            "SCYLLA_NODES_DIR": str(self.nodes.dir),
            "PINFOLD_DATA": str(self.dir / "cli"),
            "PINFOLD_SERVER": "http://127.0.0.1:1",
        }
        servers.say(f"on node {node}: {block.splitlines()[0]}")
        run = subprocess.run(["sh", "-ec", block], env=env | self.store_env(**options), capture_output=True, text=True)
        self.assertEqual(run.returncode, 0, block + run.stdout + run.stderr)

    def tablet_counts(self):
        rows = self.cql("SELECT DISTINCT table_id, keyspace_name, table_name, tablet_count FROM system.tablets")
        return {row["table_name"]: row["tablet_count"] for row in rows if row["keyspace_name"] == self.keyspace}

    def listed(self, p):
        return {pin["id"] for pin in p.ask("GET", "/v1/pins", limit=1000).json["pins"]}

    def pin_all(self, p, names):
        pins = {p.pin(cid_of(name), name=str(name), tags=["t"]) for name in names}
        until(lambda: all(p.status(pin) == "pinned" for pin in pins), "they are pinned", PATIENCE, every=1)
        return pins


class Restore(OnNodes):
    """With two replicas on three nodes, no node's snapshot has every row."""

    REPLICATION = "{'class': 'NetworkTopologyStrategy', 'dc1': 2}"

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.start_nodes(3, "--tablet-load-stats-refresh-interval-in-seconds 1")

    def split(self, *tables):
        before = self.tablet_counts()
        for table in tables:
            self.cql(f"ALTER TABLE ipfs_pins.{table} WITH tablets = {{'min_tablet_count': {2 * before[table]}}}")
        until(lambda: all(self.tablet_counts()[t] > before[t] for t in tables), "tablets split", PATIENCE, every=2)

    def test_the_manual_restores_a_backup_after_tablets_have_split(self):
        back_up, create, load, mark = manual_blocks("cluster-backup.md", "On ScyllaDB", "sh")
        self.command("schema", "apply", replication=self.REPLICATION)
        counts = self.tablet_counts()
        self.assertEqual((counts["settings_v5"], counts["schema_version"]), (1, 1))
        self.assertGreater(counts["pins_by_cid_v5"], counts["wake_v5"])
        kubo = self.fake()
        p = self.server(kubo=kubo).start()
        old = self.pin_all(p, range(20))
        p.unpin(old.pop())
        until(lambda: len(kubo.pins()) == len(old), "one is removed", PATIENCE)
        p.cli("deny", "add", cid_of("denied"))
        store_id = p.ask("GET", "/v1/status").json["store_id"]
        self.split("pins_by_cid_v5", "settings_v5")
        for node in (1, 2, 3):
            self.paste(back_up, node)
        new = self.pin_all(p, ["new"])
        self.split("placements_by_cid_v5")
        p.stop()

        self.paste(create, replication=self.REPLICATION)
        for archive, node in ((1, 1), (2, 3), (3, 3)):
            self.assertIn("is being restored", self.refused_start(keyspace="ipfs_pins_2"))
            self.paste(load, node, archive)
        self.paste(mark)
        self.nodes.run("stop")
        self.nodes.run("start", 3)

        p = self.server(kubo=kubo, keyspace="ipfs_pins_2").start()
        self.assertIn("restore_mode", attention(p))
        p.cli("resume", "--yes")
        self.assertEqual((self.listed(p), p.ask("GET", "/v1/status").json["store_id"]), (old, store_id))
        self.assertEqual({p.status(pin) for pin in old}, {"pinned"})
        self.assertEqual(p.ask("POST", "/v1/pins", {"cid": cid_of("denied")}).status, 403)
        found = until(lambda: ask(p, "pin", "ls", owner="lost+found"), "the newer content is kept", PATIENCE, every=1)
        self.assertEqual([pin["cid"] for pin in found], [cid_of("new")])
        self.assertEqual(len(kubo.pins()), len(old | new))
        p.stop()
        check = json.loads(self.command("store", "check", "--json", keyspace="ipfs_pins_2").splitlines()[0])
        self.assertEqual((check["wrong"], check["orphans"]), (0, 0))
        self.assertEqual(self.listed(self.server(kubo=kubo).start()), old | new, "the old keyspace is unchanged")


class Grants(GrantTests, OnNodes):
    replicas = 1

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.start_nodes(1, "--rf-rack-valid-keyspaces true", auth="1")

    def test_too_few_racks_are_named_as_the_cause(self):
        self.user = SUPERUSER
        tables = self.cluster_check(code=1, replication="{'class': 'NetworkTopologyStrategy', 'dc1': 3}")["tables"]
        self.assertIn("one rack for each replica", tables["told"])
        self.assertIn("rf_rack_valid_keyspaces", tables["remedy"])


class Growing(OnNodes):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.start_nodes(1)

    def test_a_keyspace_grows_from_one_node_to_three(self):
        self.assertIn("lowered from 3 to 1", self.command("schema", "apply"))
        p = self.server().start()
        pins = self.pin_all(p, range(10))
        p.kill()
        self.nodes.run("kill", 1)
        self.nodes.run("boot", 1)
        self.assertEqual(self.listed(p.start()), pins, "acknowledged pins survive kill -9 of the only node")

        self.nodes.run("add")
        self.nodes.run("add", SCYLLA_OPTIONS=f"--commitlog-sync periodic {self.nodes.env['SCYLLA_OPTIONS']}")
        (alter,) = manual_blocks("scylladb.md", "Adding nodes", "sql")
        for statement in alter.splitlines():
            self.command("cql", statement, timeout="10m")
        items = until(lambda: "database_tombstone_gc" in (now := attention(p)) and now, "it needs attention", every=1)
        self.assertIn(f"On {self.hosts[0][:-1]}3, commitlog_sync is", items["database_not_durable"])
        self.assertIn("set tombstone_gc to `repair` in 17 tables", self.command("schema", "apply"))
        self.nodes.run("stop", 3)
        self.nodes.run("boot", 3)
        until(lambda: not any(code.startswith("database") for code in attention(p)), "both items end", every=1)
        p.stop()

        (repair,) = manual_blocks("scylladb.md", "Repair", "sh")
        self.paste(repair)
        self.nodes.run("kill", 1)
        self.hosts = [self.hosts[0][:-1] + "2"]
        self.assertEqual(self.listed(self.server().start()), pins, "the new nodes have every pin")


class Frozen(OnNodes):
    FROZEN_S = 40  # longer than the default lease

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.start_nodes(3)

    def test_a_frozen_node_evicts_no_server_and_fails_no_read_by_id(self):
        self.command("schema", "apply")
        first = DefaultMember(self.dir / "first", scylla_hosts=",".join(self.hosts)).start()
        second = DefaultMember(self.dir / "second", first, scylla_hosts=",".join(self.hosts)).start()
        members = (first, second)
        for p in members:
            self.addCleanup(p.kill)
        pins = [first.pin(cid_of(n)) for n in range(5)]
        for node in (1, 2, 3):
            until(lambda: all(len(p.members()) == 2 for p in members), "the servers see each other", every=1)
            self.nodes.run("pause", node)
            end = time.monotonic() + self.FROZEN_S
            while time.monotonic() < end:
                self.assertEqual({p.status(pin) for p in members for pin in pins}, {"queued"})
                self.assertEqual(self.listed(first), set(pins))
                time.sleep(0.5)
            self.assertEqual([len(p.members()) for p in members], [2, 2])
            self.nodes.run("resume", node)
            self.nodes.run("boot", node)  # waits until the nodes see each other
        for p in members:
            self.assertNotIn("did not renew", p.log.read_text())


if __name__ == "__main__":
    servers.main()
