#!/usr/bin/env python3
"""Others' clients of ScyllaDB judge our simulator of it (test/lib/fakescylla), which our own client is tested against:
what both sides have misread alike would show here.

usage: referees_test.py [CLASS...]    one class a client; Rust takes minutes to build
"""
import subprocess

import servers
from servers import FakeScylla, Referee, self_signed, until

REPLICATION = "{'class': 'SimpleStrategy', 'replication_factor': 2}"
VALUES = {  # several of each type that our tables have, none of them null
    "boolean": [True, False], "smallint": [-32768, 255, 32767], "int": [-(2**31), 0, 2**31 - 1],
    "bigint": [-(2**63), 0, 2**63 - 1], "blob": ["", "00ff27", "ab" * 300], "text": ["", "it's", "\u00e9\U0001f4cc" * 200],
    "frozen<list<text>>": [[], ["b", "a", ""]], "frozen<map<text, text>>": [{}, {"a": "1", "b": ""}],
}


class Judge:
    """What each client is to find; `client` is its name."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.scylla = FakeScylla("--nodes", 3, "--shards", 3, "--replicas", 2)
        cls.addClassCleanup(cls.scylla.stop)
        cls.referee = Referee(cls.client, ["127.0.0.1"], cls.scylla.port, lz4=True)
        cls.addClassCleanup(cls.referee.stop)
        cls.ask = cls.referee.ask
        cls.ask(f"CREATE KEYSPACE judged WITH replication = {REPLICATION}")
        cls.ask("CREATE TABLE judged.rows (part int, row int, value text, PRIMARY KEY (part, row))")

    def fill(self, part, n):
        for i in range(n):
            self.ask("INSERT INTO judged.rows (part, row, value) VALUES (?, ?, ?)", part, i, str(i))

    def test_it_finds_all_nodes(self):
        self.assertEqual(self.referee.nodes, self.scylla.told["nodes"])
        self.assertGreater(self.scylla.count("compressed"), 0)

    def test_rows_of_all_tables_come_back(self):
        """The tables were made by our client."""
        subprocess.run([servers.PROGRAM, "schema", "apply", "--scylla-hosts", "127.0.0.1", "--scylla-port", str(self.scylla.port),
                        "--scylla-keyspace", "tables"], check=True, timeout=servers.PATIENCE, env={"HOME": str(self.dir)},
                       stdout=subprocess.DEVNULL)
        tables = {}
        for table, column, kind in self.ask("SELECT table_name, column_name, type FROM system_schema.columns "
                                            "WHERE keyspace_name = 'tables'"):
            if not table.endswith("$paxos"):  # ScyllaDB's own
                tables.setdefault(table, {})[column] = kind
        self.assertGreater(len(tables), 15)
        for table, columns in tables.items():
            names = ", ".join(f'"{name}"' for name in columns)
            marks = ", ".join("?" * len(columns))
            rows = [[VALUES[kind][i % len(VALUES[kind])] for kind in columns.values()] for i in range(3)]
            for row in rows:
                self.ask(f"INSERT INTO tables.{table} ({names}) VALUES ({marks})", *row)
            found = self.ask(f"SELECT {names} FROM tables.{table}")
            self.assertEqual([row for row in rows if row not in found], [], table)

    def test_a_null_stays_one(self):
        self.ask("INSERT INTO judged.rows (part, row, value) VALUES (?, ?, ?)", 1, 1, None)
        self.assertEqual(self.ask("SELECT row, value FROM judged.rows WHERE part = ?", 1), [[1, None]])

    def test_pages(self):
        self.fill(2, 250)
        select = "SELECT row FROM judged.rows WHERE part = ?"
        for page in (7, 50, 1000):
            self.assertEqual(self.ask(select, 2, page=page), [[i] for i in range(250)])
            self.assertEqual(self.ask(select + " LIMIT 99", 2, page=page), [[i] for i in range(99)])
        for i in range(3, 247):  # two pages and more of nothing
            self.ask("DELETE FROM judged.rows WHERE part = ? AND row = ?", 2, i)
        before = self.scylla.count("execute")
        self.assertEqual(self.ask(select, 2, page=50), [[i] for i in (0, 1, 2, 247, 248, 249)])
        self.assertEqual(self.scylla.count("execute") - before, 3)

    def test_lightweight_transactions(self):
        insert = "INSERT INTO judged.rows (part, row, value) VALUES (?, ?, ?) IF NOT EXISTS"
        update = "UPDATE judged.rows SET value = ? WHERE part = ? AND row = ? IF value = ?"
        self.assertIs(self.ask(insert, 3, 1, "one")[0][0], True)
        self.assertEqual(self.ask(insert, 3, 1, "two"), [[False, 3, 1, "one"]])
        self.assertIs(self.ask(update, "two", 3, 1, "none")[0][0], False)
        self.assertIs(self.ask(update, "two", 3, 1, "one")[0][0], True)
        self.assertEqual(self.ask("SELECT value FROM judged.rows WHERE part = ?", 3), [["two"]])

    def assert_routed(self, table):
        """Once it had the time to connect and to learn where what lies, no request goes to a wrong node or shard."""
        statements = (f"INSERT INTO {table} (part, row, value) VALUES (?, 1, 'x')", f"SELECT value FROM {table} WHERE part = ?",
                      f"DELETE FROM {table} WHERE part = ? AND row = 1 IF EXISTS")
        parts = [i * 71_582_789 - 2**31 for i in range(60)]  # keys of all kinds of bytes

        def misrouted():
            before = self.scylla.count("wrong"), self.scylla.count("right")
            for part in parts:
                for statement in statements:
                    self.ask(statement, part)
            self.assertEqual(self.scylla.count("wrong") + self.scylla.count("right") - sum(before), 3 * len(parts))
            return self.scylla.count("wrong") - before[0]

        until(lambda: not misrouted(), f"it knows the ways to {table}")
        self.assertEqual(misrouted(), 0)

    def test_every_request_goes_to_its_shard(self):
        self.assert_routed("judged.rows")

    def test_every_request_goes_to_its_tablet(self):
        self.ask(f"CREATE KEYSPACE tablets WITH replication = {REPLICATION} AND tablets = {{'enabled': true}}")
        self.ask("CREATE TABLE tablets.rows (part int, row int, value text, PRIMARY KEY (part, row))")
        self.assert_routed("tablets.rows")
        for change in ("split", "move"):
            self.scylla.order(f"tablets {change}")
            self.assert_routed("tablets.rows")

    def test_what_nodes_forgot_is_prepared_again(self):
        self.fill(4, 1)
        for node in (1, 2, 3):
            self.scylla.order(f"forget {node}")
        self.fill(4, 3)
        self.assertEqual(len(self.ask("SELECT row FROM judged.rows WHERE part = ?", 4)), 3)

    def test_a_column_that_comes_later_is_there(self):
        self.ask("CREATE TABLE judged.grows (part int PRIMARY KEY, value text)")
        self.ask("INSERT INTO judged.grows (part, value) VALUES (?, ?)", 1, "x")
        select = "SELECT * FROM judged.grows WHERE part = ?"
        self.assertEqual(self.ask(select, 1), [[1, "x"]])
        self.ask("ALTER TABLE judged.grows ADD more int")
        self.ask("INSERT INTO judged.grows (part, more) VALUES (?, ?)", 1, 7)
        self.assertEqual(self.ask(select, 1), [[1, "x", 7]])

    def test_errors_have_their_words(self):
        late = "INSERT INTO judged.rows (part, row, value) VALUES (5, 5, 'x') USING TIMESTAMP 9999999999999999"
        for statement, words in (("SELECT a FROM judged.none", "unconfigured table"), ("SELEC a", "no viable alternative"),
                                 (late, "more than 3 days into the future")):
            with self.assertRaisesRegex(Referee.Refused, words):
                self.ask(statement)

    def test_passwords_and_tls(self):
        cert, key = self_signed(self.dir, san="IP:127.0.0.1,IP:127.0.0.2")
        scylla = FakeScylla("--nodes", 2, "--shards", 2, "--user", "u", "--password", "p", "--cert", cert, "--key", key)
        self.addCleanup(scylla.stop)
        referee = Referee(self.client, ["127.0.0.2"], scylla.port, user="u", password="p", ca=str(cert))
        self.addCleanup(referee.stop)
        self.assertEqual(referee.nodes, scylla.told["nodes"])
        self.assertEqual(referee.ask("SELECT key FROM system.local"), [["local"]])
        with self.assertRaises(Referee.Refused):
            Referee(self.client, ["127.0.0.1"], scylla.port, user="u", password="wrong", ca=str(cert))


class Python(Judge, servers.Story):
    client = "python"


class Go(Judge, servers.Story):
    client = "go"


class Rust(Judge, servers.Story):
    client = "rust"


if __name__ == "__main__":
    servers.main()
