#!/usr/bin/env python3
"""The store on real nodes of Apache Cassandra.

usage: cassandra_test.py [CLASS...]    Long is what takes minutes; Simulated needs no Cassandra
"""
import contextlib
import json
import os
import pathlib
import re
import subprocess
import time

import released
import servers
from payments import clock_at
from servers import Cassandra, FakeScylla, Referee, say, until

BUILD = pathlib.Path(os.environ.get("BUILD_ROOT", servers.ROOT / "build"))

VALUES = {  # some of each type, as tools/cql-referee has them; floats need no rounding
    "ascii": ["", "a~"], "text": ["", "it's", "\u00e9\U0001f4cc" * 200], "blob": ["", "00ff27", "ab" * 300],
    "boolean": [True, False], "tinyint": [-128, 0, 127], "smallint": [-(2**15), 255, 2**15 - 1],
    "int": [-(2**31), 0, 2**31 - 1], "bigint": [-(2**63), 0, 2**63 - 1],
    "varint": [-(2**63), -129, -1, 0, 128, 2**63 - 1], "decimal": [[125, 2], [-(2**63), 30], [0, 0], [-5, -3]],
    "float": [1.5, 0.0, -(2.0**24)], "double": [0.1, -1e300, 5e-324],
    "date": [-719162, -1, 0, 20810], "time": [0, 86400 * 10**9 - 1], "timestamp": [-1, 0, 1798000000123],
    "duration": [[0, 0, 0], [1, 2, 3], [-(2**31), -64, -(2**63)], [2**31 - 1, 64, 2**63 - 1]],
    "uuid": ["00112233-4455-4677-8899-aabbccddeeff"], "timeuuid": ["58e0a7d7-eebc-11d8-9669-0800200c9a66"],
    "inet": ["127.0.0.1", "2001:db8::1"],
    "list<int>": [[3, 1, 3]], "set<uuid>": [["00112233-4455-4677-8899-aabbccddeeff"]],
    "map<text, double>": [{"": -0.5, "b": 1.5}],
    "frozen<list<duration>>": [[], [[1, 2, 3], [0, 0, -1]]], "frozen<set<text>>": [[], ["", "a"]],
    "frozen<map<text, frozen<list<inet>>>>": [{}, {"none": [], "two": ["::1", "10.0.0.1"]}],
    "frozen<pair>": [[1, "one"], [None, ""], [2, None]],
    # A tuple of its own is taken apart by gocql, which wants a marker for each field.
    "frozen<list<frozen<tuple<int, date, decimal>>>>": [[[1, 2, [3, 4]], [None, None, None]], []],
}
CAN_BE_EMPTY = "int bigint varint boolean float double decimal timestamp uuid timeuuid inet".split()


class Nodes(servers.Story):
    nodes = 1  # each has all rows of the store
    tombstones = 100_000  # that a read may meet
    settings = {}  # more of tools/cassandra
    others = ()  # clients, as tools/cql-referee names them

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.host, cls.port = cls.start_nodes()
        cls.replication = f"{{'class': 'SimpleStrategy', 'replication_factor': {cls.nodes}}}"

    @classmethod
    def start_nodes(cls):
        """Returns the address and port of the first."""
        cls.cassandra = Cassandra(cls.dir, cls.nodes, tombstones=str(cls.tombstones), **cls.settings)
        cls.addClassCleanup(cls.cassandra.stop)
        return cls.cassandra.hosts[0], 9042

    def command(self, keyspace, *args, program=servers.PROGRAM):
        return [program, *args, "--data", self.dir / "data", "--scylla-hosts", self.host, "--scylla-port", str(self.port),
                "--scylla-keyspace", keyspace, "--scylla-replication", self.replication]

    def pinfold(self, *args, **more):
        return subprocess.run(self.command(*args, **more), stdout=subprocess.PIPE, text=True, check=True, timeout=600).stdout

    def version(self, keyspace, **more):
        status = subprocess.run(self.command(keyspace, "schema", "status", "--json", **more), stdout=subprocess.PIPE, timeout=600)
        return json.loads(status.stdout)["version"]


class Upgrade(Nodes):
    """Starts from the rows and write times that the first release stored in Cassandra."""

    def load(self):
        self.client = Referee(BUILD / "test/lib/our_client", [self.host], self.port)
        self.addCleanup(self.client.stop)
        self.pinfold("released", "cql", "DROP KEYSPACE IF EXISTS released")
        self.replay("")

    def replay(self, *prefixes):
        """Runs the statements of the first release that start with one of these."""
        for statement in released.FIRST.statements():
            if statement.startswith(prefixes):
                self.client.ask(statement)

    def upgrade(self, *args, code=0, env=None):
        """Returns what it printed.  Alice has four pins, and so gets four stripes."""
        command = self.command("released", "schema", "upgrade", "--scylla-stripe-pins", "1", *args)
        run = subprocess.run(command, capture_output=True, text=True, timeout=600, env=env)
        self.assertEqual(run.returncode, code, run.stderr)
        return run.stderr

    def start_blocked_upgrade(self, env=None):
        """Its stderr is full, so it blocks at its first message.  Returns the process and that pipe."""
        output, errors = os.pipe()
        self.addCleanup(os.close, output)
        os.set_blocking(errors, False)
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(errors, bytes(4096))
        os.set_blocking(errors, True)
        process = subprocess.Popen(self.command("released", "schema", "upgrade", "--scylla-lease", "2s",
                                                "--scylla-connect-timeout", "1s", "--scylla-stripe-pins", "1",
                                                "--scylla-slow", "0s"), stderr=errors, env=env)
        os.close(errors)
        self.addCleanup(servers.end_process, process)
        return process, output

    def kill_after_the_first_table(self, env=None):
        process, _ = self.start_blocked_upgrade(env)
        until(lambda: self.client.ask("SELECT version FROM released.schema_version WHERE id = 100") == [[2**63 - 1]],
              "pins_by_cid is copied", 600)
        process.kill()
        process.wait()
        self.assertEqual(self.version("released"), 4)

    def lease(self, name, seconds):
        self.client.ask("UPDATE released.leases SET holder = 'a process', epoch = 7, until = ? WHERE place = 0x01 AND name = ?",
                        int((time.time() + seconds) * 1e6), name)

    def serve(self, name):
        p = released.FIRST.server(self.dir / self._testMethodName / name, "cql", store="scylla", scylla_hosts=self.host,
                                  scylla_port=str(self.port), scylla_keyspace="released").start()
        self.addCleanup(p.stop)
        return p

    def tables(self):
        return {name for [name] in self.client.ask("SELECT table_name FROM system_schema.tables WHERE keyspace_name = 'released'")}

    def assert_whole(self):
        p = self.serve("whole")
        released.FIRST.assert_same_replies(self, p, "cql")
        return p

    def test_the_keyspace_of_the_first_release_is_upgraded_and_whole(self):
        self.load()
        [key] = self.client.ask("SELECT place, owner, op_id FROM released.op_dedup")
        self.client.ask("UPDATE released.op_dedup SET expires_at = ? WHERE place = ? AND owner = ? AND op_id = ?", 2**62, *key)
        for name in ("server", "07/member", "instance/3"):
            self.lease(name, 3600)
            self.assertIn(f"(lease {name})", self.upgrade(code=1))
            self.client.ask("DELETE FROM released.leases WHERE place = 0x01")
        self.kill_after_the_first_table()
        told = self.upgrade()
        self.assertNotIn("copied pins_by_cid", told)
        self.assertRegex(told, r"(?s)copied owner_pins: 9 rows.*verified pins_by_cid.*17 old tables are kept")
        self.assertEqual(self.client.ask("SELECT stripes FROM released.owner_stripes_v5 WHERE id = 1 AND owner = 'alice'"), [[4]])
        self.assertIn("dropped 17 tables", self.upgrade("--drop-old"))
        p = self.assert_whole()
        _alice, bob = (call for call in released.FIRST.recorded("cql") if call["path"] == "/v1/pins")
        self.assertEqual(released.repeat_call(p, bob["key"]), bob["reply"]["pins"][0]["id"])
        self.assertEqual(p.ask("POST", "/v1/pins", {"cid": servers.cid_of("denied")}).status, 403)


class UpgradeFaults(Upgrade):
    def test_a_copy_that_differs_or_is_out_of_date_is_made_again(self):
        self.load()
        self.kill_after_the_first_table()
        self.lease("instance/3", 3600)  # as if an import had run and was killed
        [[place], *_] = self.client.ask("SELECT place FROM released.pins_by_cid_v5")
        self.client.ask("DELETE FROM released.pins_by_cid_v5 WHERE place = ?", place)
        self.assertIn("copying them again", self.upgrade("--assume-stopped"))
        self.assert_whole().stop()

        self.load()
        self.kill_after_the_first_table()
        self.client.ask("DELETE FROM released.pins_by_cid_v5 WHERE place = ?", place)
        self.assertIn("the copy of table pins_by_cid differs", self.upgrade(code=1))
        self.assertEqual(self.version("released"), 4)
        self.assertIn("copying them again", self.upgrade())

    def test_an_upgrade_resumes_after_a_run_whose_clock_was_ahead(self):
        self.load()
        self.kill_after_the_first_table()
        ahead = int((time.time() + 2 * 86400) * 1e6)  # ScyllaDB takes at most three days in USING TIMESTAMP
        for note, value in self.client.ask("SELECT id, version FROM released.schema_version"):
            if note != 1:  # the schema version, which the upgrade has not changed yet
                self.client.ask(f"UPDATE released.schema_version USING TIMESTAMP {ahead} SET version = ? WHERE id = ?",
                                value, note)
        self.assertIn("resuming an interrupted upgrade", self.upgrade())
        self.assert_whole()

    def test_an_upgrade_takes_over_the_lease_of_a_run_whose_clock_was_ahead(self):
        self.load()
        self.kill_after_the_first_table(env={**os.environ, **clock_at(time.time() + 86400)})
        [[expiry]] = [row[1:] for row in self.client.ask("SELECT name, until FROM released.leases") if row[0] == "server"]
        self.assertLess(expiry / 1e6, time.time() + 60, "an old server could not start for a day")
        # The clock of the database may have been ahead too.
        [place] = [row[0] for row in self.client.ask("SELECT place, name FROM released.leases") if row[1] == "server"]
        self.client.ask("UPDATE released.leases SET until = ? WHERE place = ? AND name = 'server'", expiry + 86400 * 10**6, place)
        self.assertIn("resuming an interrupted upgrade", self.upgrade("--scylla-lease", "2s", "--scylla-connect-timeout", "1s"))
        self.assert_whole()

    def test_an_upgrade_with_a_wrong_clock_judges_leases_by_the_clock_of_the_database(self):
        self.load()
        ahead, behind = ({**os.environ, **clock_at(time.time() + skew)} for skew in (86400, -86400))
        for name in ("instance/3", "server", "07/member"):
            self.lease(name, 3600)
            self.assertIn(f"(lease {name})", self.upgrade(code=1, env=ahead))
            self.client.ask("DELETE FROM released.leases WHERE place = 0x01")
        self.lease("instance/3", -60)
        self.upgrade(env=behind)
        self.assert_whole()

    def test_a_suspended_upgrade_does_not_discard_the_copy_of_its_successor(self):
        def expiry():
            return dict(self.client.ask("SELECT name, until FROM released.leases"))["server"]

        self.load()
        self.kill_after_the_first_table()
        self.client.ask("UPDATE released.leases SET holder = 'old', epoch = 7, until = 1 WHERE place = 0x01 AND name = 'instance/9'")
        until(lambda: expiry() / 1e6 < time.time(), "the killed run's lease has expired", 60)
        before = expiry()
        suspended, output = self.start_blocked_upgrade()
        until(lambda: expiry() != before, "the next run has the lease", 600)
        self.upgrade()
        printed = b"".join(iter(lambda: os.read(output, 65536), b""))
        self.assertIn(b"out of date", printed)
        self.assertIn(b"another upgrade may have finished", printed)
        self.assertEqual(suspended.wait(), 1)
        self.assert_whole()

    def test_an_upgrade_after_a_rollback_keeps_nothing_of_the_new_version(self):
        self.load()
        self.upgrade()
        p = self.serve("rolled_back")
        p.pin(servers.cid_of("lost"))
        p.stop()
        self.client.ask("INSERT INTO released.documents_v5 (place, kind, scope, doc_key) VALUES (0x01, 'role', '', 'lost')")
        self.assertNotEqual(self.client.ask("SELECT id FROM released.event_log_v5"), [])
        self.client.ask("DELETE FROM released.schema_version WHERE id = 1")
        # An old server starts and stops, and leaves the same leases as before the first upgrade.
        self.replay("CREATE", "UPDATE", "INSERT INTO released.leases")
        self.assertIn("copying them again", self.upgrade())
        for table in ("documents_v5", "event_log_v5"):
            self.assertEqual(self.client.ask(f"SELECT place FROM released.{table}"), [], table)
        self.assert_whole()


class Clients(Nodes):
    def start_clients(self, keyspace):
        """Ours, and the others."""
        clients = [Referee(name, self.cassandra.hosts, lz4=True) for name in (BUILD / "test/lib/our_client", *self.others)]
        for client in clients:
            self.addCleanup(client.stop)
        clients[0].ask(f"CREATE KEYSPACE {keyspace} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': 1}}")
        return clients

    def test_all_clients_read_the_values_of_all(self):
        """Each writes the same rows; the last one has nulls alone."""
        clients = self.start_clients("every")
        columns = {f"c{i}": kind for i, kind in enumerate(VALUES)}
        names, marks = ", ".join(columns), "?, " * len(columns)
        clients[0].ask("CREATE TYPE every.pair (a int, b text)")
        clients[0].ask(f"CREATE TABLE every.type ({', '.join(map(' '.join, columns.items()))}, id int PRIMARY KEY)")
        clients[0].ask("CREATE TABLE every.count (id int PRIMARY KEY, n counter)")
        rows = [[values[i % len(values)] for values in VALUES.values()] for i in range(max(map(len, VALUES.values())))]
        rows.append([None] * len(VALUES))
        for writer in clients:
            clients[0].ask("TRUNCATE every.type")
            for i, row in enumerate(rows):
                writer.ask(f"INSERT INTO every.type ({names}, id) VALUES ({marks}?)", *row, i)
            writer.ask("UPDATE every.count SET n = n + ? WHERE id = ?", -(2**40), 1)
            for reader in clients:
                for i, row in enumerate(rows):
                    [found] = reader.ask(f"SELECT {names} FROM every.type WHERE id = ?", i)
                    self.assertEqual(dict(zip(VALUES, found)), dict(zip(VALUES, row)))
        for reader in clients:
            self.assertEqual(reader.ask("SELECT n FROM every.count"), [[len(clients) * -(2**40)]])


class WithOthers(Clients):
    def test_empty_unset_and_null_are_three_things(self):
        """Also of numbers.  What others make of an empty one is their own, but they know it as a blob."""
        ours, *others = self.start_clients("hollow")
        ours.ask(f"CREATE TABLE hollow.type (id int PRIMARY KEY, {', '.join(f'c_{kind} {kind}' for kind in CAN_BE_EMPTY)})")
        names = ", ".join("c_" + kind for kind in CAN_BE_EMPTY)
        insert = f"INSERT INTO hollow.type (id, {names}) VALUES (?{', ?' * len(CAN_BE_EMPTY)})"
        blobs = f"SELECT {', '.join(f'{kind}AsBlob(c_{kind})' for kind in CAN_BE_EMPTY)} FROM hollow.type WHERE id = ?"
        empty, null = [[""] * len(CAN_BE_EMPTY)], [[None] * len(CAN_BE_EMPTY)]
        for other in others:
            ours.ask(insert, 1, *empty[0])
            self.assertEqual(other.ask(blobs, 1), empty)
            ours.ask(insert, 1)  # all others are unset
            self.assertEqual(other.ask(blobs, 1), empty)
            ours.ask(insert, 1, *null[0])
            self.assertEqual(other.ask(blobs, 1), null)
            values = ", ".join(f"blobAs{kind}(0x)" for kind in CAN_BE_EMPTY)
            other.ask(f"INSERT INTO hollow.type (id, {names}) VALUES (1, {values})")
            self.assertEqual(ours.ask(f"SELECT {names} FROM hollow.type"), empty)

    def store_rows(self, what):
        """{table: [{column: value}]}, by the back end of our store."""
        out = subprocess.run([BUILD / "test/lib/store_rows", self.cassandra.hosts[0], "rows", what], stdout=subprocess.PIPE,
                             text=True, check=True, timeout=servers.PATIENCE)
        tables = {}
        for table, row in map(json.loads, out.stdout.splitlines()):
            tables.setdefault(table, []).append(row)
        return tables

    def assert_same(self, found, wanted):
        self.assertEqual(found.keys(), wanted.keys())
        for table, rows in wanted.items():
            self.assertEqual([row for row in found[table] if row not in rows][:1], [], table)
            self.assertEqual(len(found[table]), len(rows), table)

    def test_others_read_our_rows_and_we_read_theirs(self):
        """Each client reads all tables, empties them, and writes the same again."""
        wanted = self.store_rows("write")
        self.assertGreater(len(wanted), 15)
        columns = {table: ["place", *rows[0]] for table, rows in wanted.items()}
        names = {table: ", ".join(f'"{name}"' for name in found) for table, found in columns.items()}
        for client in self.others:
            referee = Referee(client, self.cassandra.hosts, lz4=True)
            self.addCleanup(referee.stop)
            cells = {table: referee.ask(f"SELECT {names[table]} FROM rows.{table}_v5") for table in wanted}
            say(f"{client} has read {sum(map(len, cells.values()))} rows")
            self.assert_same({table: [dict(zip(columns[table][1:], row[1:])) for row in rows]
                              for table, rows in cells.items()}, wanted)
            for table, rows in cells.items():
                for place in {row[0] for row in rows}:
                    referee.ask(f"DELETE FROM rows.{table}_v5 WHERE place = ?", place)
            self.assertEqual(self.store_rows("read"), {})
            for table, rows in cells.items():
                marks = ", ".join("?" * len(columns[table]))
                for row in rows:
                    referee.ask(f"INSERT INTO rows.{table}_v5 ({names[table]}) VALUES ({marks})", *row)
            self.assert_same(self.store_rows("read"), wanted)


class Contracts(Clients):
    def run_c(self, program, *args):
        """One of test/contract/store; it counts its own tests."""
        subprocess.run([BUILD / "test/contract/store" / program, *args], check=True,
                       env={**os.environ, "CASSANDRA_HOST": self.cassandra.hosts[0], "CASSANDRA_REPLICATION": self.replication})

    def keeps_contract(self, suite):
        self.run_c(f"store_{suite}_contract", "cassandra")


class SlowContracts(Contracts):
    def test_contract_of_back_ends(self):
        self.run_c("backend_contract", "cassandra")

    def test_contract_of_care(self):
        self.keeps_contract("care")

    def test_contract_of_queues(self):
        self.keeps_contract("queue")

    def test_contract_of_lists_of_all_owners(self):
        self.keeps_contract("list_all")

    def test_contract_of_orphans(self):
        self.keeps_contract("orphans")

    def test_contract_of_scans(self):
        self.keeps_contract("scan")


class RealNodes(Contracts):
    def test_lists_pass_what_was_deleted(self):
        self.run_c("scylla_deleted_test", str(self.tombstones))

    def test_contract_of_changes(self):
        self.keeps_contract("change")

    def test_contract_of_the_audit_log(self):
        self.keeps_contract("audit")

    def test_contract_of_documents(self):
        self.keeps_contract("documents")

    def test_contract_of_the_event_log(self):
        self.keeps_contract("event_log")

    def test_contract_of_failures(self):
        self.keeps_contract("failure")

    def test_contract_of_state(self):
        self.keeps_contract("state")

    def test_contract_of_lists(self):
        self.keeps_contract("list")

    def test_tables_are_made_by_hand_and_upgraded(self):
        text = re.sub(r"(?m)^--.*", "", self.pinfold("by_hand", "schema", "print", "--for", "cassandra"))
        for statement in text.split(";\n")[:-1]:
            self.pinfold("by_hand", "cql", statement.strip())
        self.assertEqual(self.version("by_hand"), 9)
        self.assertIn("wrong     0\n", self.pinfold("by_hand", "store", "check", "--store", "scylla"))
        for older in ("DROP TABLE by_hand.deny_list_v5", "ALTER TABLE by_hand.owner_pins_v5 DROP name"):
            self.pinfold("by_hand", "cql", older)
        self.pinfold("by_hand", "schema", "upgrade", program=os.environ["PINFOLD_NEXT"])
        self.assertEqual(self.version("by_hand", program=os.environ["PINFOLD_NEXT"]), 99)
        for newer in ("SELECT place FROM by_hand.deny_list_v5", "SELECT name FROM by_hand.owner_pins_v5"):
            self.pinfold("by_hand", "cql", newer)

    def test_contract_of_stripes(self):
        self.keeps_contract("stripes")

    def test_contract_of_striped_logs(self):
        self.keeps_contract("log_stripes")

    def test_several_make_the_tables_at_once(self):
        makers = [subprocess.Popen(self.command("at_once", "schema", "apply")) for _ in range(3)]
        for maker in makers:
            self.addCleanup(servers.end_process, maker)
        self.assertEqual([maker.wait(600) for maker in makers], [0, 0, 0])
        self.assertEqual(self.version("at_once"), 9)

    def test_the_cluster_passes_its_check(self):
        lines = map(json.loads, self.pinfold("unused", "cql", "check", "--json").splitlines())
        found = {line["check"]: line["result"] for line in lines}
        self.assertEqual(found, dict.fromkeys(found, "ok") | {"shards": "not offered", "routes": "ok", "statements": "ok"})


class Bloom(Nodes):
    @classmethod
    def setUpClass(cls):
        cls.settings = {"jmx_port": str(servers.free_port())}
        super().setUpClass()

    def false_positives(self, keys):
        """The share of filter lookups for new CIDs that pass, with at least four SSTables."""
        tables, reads = 4, 5000
        helper = [BUILD / "test/lib/bloom_keys", self.cassandra.hosts[0], "bloom", keys]
        self.pinfold("bloom", "cql", "TRUNCATE bloom.pins_by_cid_v5")
        for seed in range(tables):
            subprocess.run([*helper, "write", str(seed), "5000"], check=True)
            self.cassandra.run("nodetool", "flush", "bloom", "pins_by_cid_v5")
        subprocess.run([*helper, "read", str(tables), str(reads)], check=True)
        stats = self.cassandra.run("nodetool", "tablestats", "bloom.pins_by_cid_v5")
        sstables = int(re.search(r"SSTable count: (\d+)", stats)[1])
        self.assertGreaterEqual(sstables, tables)
        ratio = int(re.search(r"Bloom filter false positives: (\d+)", stats)[1]) / (sstables * reads)
        say(f"{keys} keys, {sstables} SSTables: {ratio:.2%} false positives; " + re.search(r"Bloom filter false ratio: .*", stats)[0])
        return ratio

    def test_bloom_filters_keep_new_cids_from_sstables(self):
        self.pinfold("bloom", "schema", "apply")
        self.cassandra.run("nodetool", "disableautocompaction", "bloom")
        self.assertGreater(self.false_positives("old"), 0.5)
        self.assertLess(self.false_positives("new"), 0.02)


class Short(RealNodes, Upgrade):
    tombstones = 1000

    def test_traces_are_read_on_one_node(self):
        """system_traces has two replicas, so one node is no quorum."""
        query = "SELECT count(*) FROM system_traces.events WHERE session_id = 00000000-0000-1000-8000-000000000000"
        self.assertEqual(json.loads(self.pinfold("traces", "cql", query, "--json")), {"count": 0})


class Slow(SlowContracts):
    tombstones = 1000


class SlowUpgrade(UpgradeFaults):
    tombstones = 1000


class Simulated(UpgradeFaults):
    @classmethod
    def start_nodes(cls):
        cls.scylla = FakeScylla("--nodes", "1", "--replicas", "1")
        cls.addClassCleanup(cls.scylla.stop)
        return "127.0.0.1", cls.scylla.port

    def upgrade_until_leases_are_dropped(self, fault):
        self.load()
        self.scylla.order(f"fault op=QUERY like=DROP do={fault} code=8704 times=0")
        self.upgrade(code=1)
        self.scylla.order("heal")
        self.assertEqual(self.version("released"), 4)

    def test_the_version_stays_while_an_old_standby_can_take_the_lease(self):
        self.upgrade_until_leases_are_dropped("error")
        self.assertIn("leases", self.tables())
        self.assertIn("copying them again", self.upgrade())
        self.assertNotIn("leases", self.tables())
        self.assert_whole()

    def test_an_upgrade_that_fails_after_it_dropped_the_leases_only_has_to_switch(self):
        self.upgrade_until_leases_are_dropped("after")
        self.assertNotIn("leases", self.tables())
        self.assertNotIn("copied", self.upgrade())
        self.assert_whole()

    def test_an_unfinished_copy_is_not_used_when_the_leases_are_missing(self):
        self.load()
        self.kill_after_the_first_table()
        self.pinfold("released", "cql", "DROP TABLE released.leases")
        self.assertIn("leases", self.upgrade(code=1))
        self.assertEqual(self.version("released"), 4)


class Foreign(WithOthers):
    others = ("python", "go")


class Long(RealNodes, SlowContracts, WithOthers):
    nodes = 3
    others = ("rust",)


if __name__ == "__main__":
    servers.main()
