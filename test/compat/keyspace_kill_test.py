#!/usr/bin/env python3
"""`pinfold schema upgrade` of each released keyspace is killed after every step that the database shows, on Cassandra.

usage: keyspace_kill_test.py Newest|Older
"""

import subprocess
import time

import released
import servers
from distributed import flags
from payments import clock_at
from released import KEYSPACE


class Killed(servers.Story):
    def schema(self, client):
        columns = f"SELECT table_name, column_name FROM system_schema.columns WHERE keyspace_name = '{KEYSPACE}'"
        return client.ask(columns), client.ask(f"SELECT id, version FROM {KEYSPACE}.schema_version")

    def upgrade_until_it_changes(self, client, command, env):
        """Returns whether the upgrade was killed.  Otherwise it has succeeded."""
        before, give_up = self.schema(client), time.monotonic() + 3 * servers.PATIENCE
        with subprocess.Popen(command, env=env) as upgrade:
            while upgrade.poll() is None and self.schema(client) == before and time.monotonic() < give_up:
                pass
            upgrade.kill()
        self.assertLess(time.monotonic(), give_up, "the upgrade makes no progress")
        self.assertLessEqual(upgrade.returncode, 0)
        return upgrade.returncode != 0

    def check(self, release):
        home, moment = self.dir / release.commit, release.state("cql").get("time", time.time())
        cassandra = released.cassandra_at(home, moment)
        self.addCleanup(cassandra.stop)
        client = release.load(self, cassandra.hosts[0])
        database = {"scylla_hosts": cassandra.hosts[0], "scylla_keyspace": KEYSPACE}
        p = release.server(home, "cql", store="scylla", **database)
        options = flags(database | {"data": p.dir, "scylla_lease": "2s", "scylla_connect_timeout": "1s"})
        command = [servers.PROGRAM, "schema", "upgrade", "--assume-stopped", *options]
        kills, env = 0, p.env(**clock_at(moment))
        while self.upgrade_until_it_changes(client, command, env):
            kills += 1
            # The killed run's lease of the schema would last two minutes.
            client.ask(f"UPDATE {KEYSPACE}.schema_version SET until = 0 WHERE id = 1 IF EXISTS")
        servers.say(f"the upgrade of {release.commit} was killed {kills} times")
        self.assertGreater(kills, 0)
        self.addCleanup(p.start().kill)
        release.assert_same_replies(self, p, "cql")


class Newest(Killed):
    def test_0_6_0(self):
        self.check(released.SIXTH)

    def test_0_6_0_with_an_unfinished_upgrade(self):
        self.check(released.UNFINISHED)


class Older(Killed):
    def test_0_1_0(self):
        self.check(released.FIRST)

    def test_0_2_0(self):
        self.check(released.SECOND)

    def test_0_3_0(self):
        self.check(released.THIRD)

    def test_0_4_0(self):
        self.check(released.FOURTH)

    def test_0_5_0(self):
        self.check(released.FIFTH)


if __name__ == "__main__":
    servers.main()
