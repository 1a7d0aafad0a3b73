"""What `cql check` and `schema status` say about the settings of the simulated database's nodes."""

import servers
from database_user import PASSWORD, SUPERUSER, DatabaseUser


class Durability(DatabaseUser):
    def test_every_node_is_checked(self):
        for shards, file in ((2, "scylla.yaml"), (0, "cassandra.yaml")):
            self.simulate(shards=shards)
            self.command("schema", "apply")
            for node in (1, 2, 3):
                self.scylla.order("sync batch")
                self.scylla.order(f"sync periodic {node}")
                self.assertRegex(self.command("schema", "status"), rf"on 127\.0\.0\.{node}, commitlog_sync .* {file}")

    def test_a_check_covers_other_data_centres(self):
        self.simulate("--dcs", 2, nodes=2).order("sync periodic 2")
        line = self.cluster_check(local_dc="dc1")["durability"]
        self.assertEqual(line["result"], "warning")
        self.assertIn("on 127.0.0.2, commitlog_sync", line["told"])

    def test_a_setting_that_cannot_be_read_is_a_warning(self):
        self.simulate("--user", SUPERUSER, "--password", PASSWORD, shards=0)
        self.user = "checker"
        self.cql(f"CREATE ROLE checker WITH PASSWORD = '{PASSWORD}' AND LOGIN = true")
        self.cql("GRANT CREATE ON ALL KEYSPACES TO checker")
        line = self.cluster_check()["durability"]
        self.assertEqual(line["result"], "warning")
        self.assertRegex(line["told"], "could not check .*`GRANT SELECT ON system_views.settings TO checker`")


if __name__ == "__main__":
    servers.main()
