"""Creating a keyspace on the simulated ScyllaDB: by hand, with tablets, and with too few racks."""

import json
import re

import servers
from database_user import DatabaseUser
from servers import cid_of, until

NETWORK = "{'class': 'NetworkTopologyStrategy', 'dc1': 3}"
RANGE = r"\.(\w+)_v5 WHERE token\(place\) > \? AND token\(place\) <= \?( BYPASS CACHE)?$"


class ByHand(DatabaseUser):
    def run_printed(self, without=None, **options):
        """Runs the statements of `schema print`, except the one that contains a text."""
        printed = re.sub(r"(?m)^--.*\n", "", self.command("schema", "print", **options))
        statements = [statement.strip() for statement in printed.split(";\n") if statement.strip()]
        kept = [statement for statement in statements if not without or without not in statement]
        self.assertEqual(len(kept), len(statements) - bool(without))
        for statement in kept:
            self.cql(statement)

    def test_schema_apply_finishes_a_keyspace_that_lacks_one_statement(self):
        self.simulate()
        for n, lost in enumerate(("WHERE id = 1", ".tags_index_v5", ".owner_stripes_v5")):
            with self.subTest(lost):
                self.keyspace = f"half_{n}"
                self.run_printed(without=lost)
                self.assertIn("`pinfold schema apply`", self.command("store", "check", code=1))
                self.command("schema", "status", code=1)
                self.assertEqual(self.command("schema", "apply"), f"keyspace half_{n} has schema version 9\n")
                p = self.server(self.keyspace).start()
                p.pin(cid_of("tagged"), tags=["a"])
                p.stop()

    def test_a_server_does_not_replace_a_lost_table_with_an_empty_one(self):
        self.simulate()
        self.command("schema", "apply")
        self.cql("DROP TABLE ipfs_pins.pins_by_cid_v5")
        self.assertIn("table pins_by_cid_v5 is missing", self.refused_start())

    def test_a_half_made_keyspace_of_an_older_schema_is_upgraded(self):
        self.simulate()
        self.run_printed(without="WHERE id = 2")
        self.cql("UPDATE ipfs_pins.schema_version SET version = 6 WHERE id = 1")
        self.command("schema", "upgrade")
        self.assertEqual(self.cql("SELECT version FROM ipfs_pins.schema_version WHERE id = 2"), [{"version": 9}])
        self.command("schema", "status")

    def test_one_rack_counts_as_one_replica(self):
        for racks, mode in (("['r1']", "timeout"), ("['r1', 'r2']", "repair")):
            replication = NETWORK.replace("3", racks) + " AND tablets = {'initial': 8}"
            printed = self.command("schema", "print", replication=replication)
            self.assertRegex(printed, f"pins_by_cid_v5 .* tombstone_gc = {{'mode': '{mode}'}}")

    def test_the_printed_statements_are_accepted_with_and_without_tablets(self):
        self.simulate()
        for n, (replication, sized) in enumerate(
            (
                (NETWORK + " AND tablets = {'enabled': true}", True),
                (NETWORK + " AND tablets = {'enabled': false}", False),
                (NETWORK, False),
                ("{'class': 'SimpleStrategy', 'replication_factor': 1}", False),
            )
        ):
            self.keyspace = f"printed_{n}"
            self.run_printed(replication=replication)
            printed = self.command("schema", "print", replication=replication)
            self.assertEqual("min_tablet_count" in printed, sized)
            self.assertEqual("nodetool cluster repair" in printed, "Simple" not in replication)
            self.command("schema", "status")


class Tablets(DatabaseUser):
    def sent(self):
        return json.loads(self.scylla.order("statements"))

    def sized_tables(self):
        created = (re.match(r"CREATE TABLE.*?\.(\w+).* tablets = (\{.*?\})", text) for text in self.sent())
        return {match[1]: match[2] for match in created if match}

    def test_small_tables_ask_for_few_tablets(self):
        self.simulate()
        self.command("schema", "apply")
        sized = self.sized_tables()
        for table in ("schema_version", "owner_stripes_v5", "settings_v5", "leases_v5"):
            self.assertEqual(sized[table], "{'min_tablet_count': 1}")
        self.assertEqual(sized["wake_v5"], "{'min_per_shard_tablet_count': 1}")
        self.assertEqual(len(sized), 16)
        self.assertFalse({"pins_by_cid_v5", "placements_by_cid_v5", "owner_pins_v5"} & set(sized))

    def test_no_tablet_options_are_sent_where_there_are_no_tablets(self):
        for shards, args, replication in (
            (0, [], NETWORK),
            (2, ["--old"], NETWORK),
            (2, [], NETWORK + " AND tablets = {'enabled': false}"),
        ):
            self.simulate(*args, shards=shards)
            self.command("schema", "apply", replication=replication)
            self.assertEqual(self.sized_tables(), {})

    def test_sweeps_bypass_the_cache_of_scylladb_and_listings_use_it(self):
        for shards in (2, 0):
            self.simulate(shards=shards)
            p = self.server(f"shards-{shards}").start()
            pin = p.pin(cid_of("swept"), tags=["a"])
            until(lambda p=p, pin=pin: p.status(pin) == "pinned", "it is pinned")
            self.assertEqual(len(p.ask("GET", "/v1/pins", tag="a").json["pins"]), 1)
            until(lambda: any("placements_by_cid_v5 WHERE token" in text for text in self.sent()), "it is swept")
            p.stop()
            ranges = {(m[1], bool(m[2])) for text in self.sent() if (m := re.search(RANGE, text))}
            self.assertEqual({bypasses for table, bypasses in ranges if table.endswith("_by_cid")}, {shards > 0})
            self.assertEqual({bypasses for table, bypasses in ranges if table == "wake"}, {False})
            self.assertIn(("tags_index", False), ranges)

    def test_too_few_racks_are_named_as_the_cause(self):
        self.simulate("--racks", 1)
        self.assertIn("one rack for each replica", self.refused_start())
        tables = self.cluster_check(code=1)["tables"]
        self.assertIn("exceeds the number of racks (1)", tables["told"])
        self.assertIn("rf_rack_valid_keyspaces", tables["remedy"])
        self.assertNotRegex(tables["remedy"], "(?i)grant|than nodes")


if __name__ == "__main__":
    servers.main()
