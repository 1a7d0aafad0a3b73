"""What `cql check` and `schema status` say about the settings of the simulated database's nodes."""

import servers
from database_user import PASSWORD, SUPERUSER, DatabaseUser, attention
from servers import until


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
        self.assertEqual(self.cluster_check(local_dc="dc1", code=1)["durability"]["result"], "failed")
        line = self.cluster_check(local_dc="dc1", accept_lost_writes="true")["durability"]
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


class Preflight(DatabaseUser):
    def replication(self):
        rows = self.cql("SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = 'ipfs_pins'")
        return rows and str(rows[0]["replication"])

    def test_no_keyspace_is_created_on_a_database_that_loses_writes(self):
        self.simulate(shards=0).order("sync periodic")
        for said in (self.refused_start(), self.command("schema", "apply", code=1)):
            self.assertRegex(said, "remove `commitlog_sync_period`.*store.scylla.accept_lost_writes")
        self.assertFalse(self.replication())

    def test_an_upgrade_is_refused_there_too(self):
        self.simulate()
        self.command("schema", "apply")
        self.cql("UPDATE ipfs_pins.schema_version SET version = 8 WHERE id = 1 IF version = 9")
        self.scylla.order("sync periodic")
        self.assertIn("store.scylla.accept_lost_writes", self.command("schema", "upgrade", code=1))
        self.assertIn("has schema version 8", self.command("schema", "status", code=1))
        self.command("schema", "upgrade", accept_lost_writes="true")

    def test_an_existing_keyspace_is_served_with_a_critical_item(self):
        self.simulate().order("sync periodic")
        self.command("schema", "apply", accept_lost_writes="true")
        p = self.server().start()
        until(lambda: "database_not_durable" in attention(p), "it needs attention")
        severities = {item["code"]: item["severity"] for item in p.ask("GET", "/v1/attention").json["items"]}
        self.assertEqual(severities["database_not_durable"], "critical")

    def test_the_first_start_waits_for_the_configured_hosts(self):
        self.simulate()
        for node in (2, 3):
            self.scylla.order(f"leave {node}")
        p = self.server(hosts="127.0.0.1,127.0.0.2,127.0.0.3,127.0.0.1").start(wait=False)
        for node in (2, 3):
            until(lambda node=node: f"only {node - 1} of the 3 nodes" in p.log.read_text(), "the server waits")
            self.assertFalse(self.replication())
            self.scylla.order(f"join {node}")
        self.assertRegex(until(self.replication, "the keyspace exists"), r"\b3\b")


if __name__ == "__main__":
    servers.main()
