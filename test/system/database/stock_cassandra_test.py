"""A first start on real Cassandra nodes that were not prepared for Pinfold."""

import servers
from database_user import DatabaseUser
from servers import cid_of, until


class StockCassandra(DatabaseUser):
    def start_cassandra(self, **settings):
        self.cassandra = servers.Cassandra(self.dir / self._testMethodName, 1, **settings)
        self.addCleanup(self.cassandra.stop)
        self.hosts = self.cassandra.hosts

    def assert_pins(self):
        p = self.server().start()
        pin = p.pin(cid_of("first"))
        until(lambda: p.status(pin) == "pinned", "it is pinned")
        p.stop()

    def test_the_remedy_for_periodic_sync_works(self):
        self.start_cassandra(sync="periodic")
        self.assertIn("set `commitlog_sync: batch` and remove `commitlog_sync_period`", self.refused_start())
        self.assertEqual(self.cql("SELECT * FROM system_schema.keyspaces WHERE keyspace_name = 'ipfs_pins'"), [])

        self.cassandra.run("stop", 1)
        yaml = self.cassandra.dir / "node1/cassandra.yaml"
        lines = yaml.read_text().replace("commitlog_sync: periodic", "commitlog_sync: batch").splitlines(True)
        yaml.write_text("".join(line for line in lines if "commitlog_sync_period" not in line))
        self.cassandra.run("boot", 1)
        self.assert_pins()

    def test_version_4_1(self):
        self.start_cassandra(version="4.1.10")
        self.assert_pins()
        self.cluster_check()

        printed = self.command("schema", "print", "--for", "cassandra4", keyspace="printed")
        self.assertNotIn("UnifiedCompactionStrategy", printed)
        self.assertIn("SizeTieredCompactionStrategy", printed)


if __name__ == "__main__":
    servers.main()
