#!/usr/bin/env python3
"""`pinfold migrate --from-store` of a store with every kind of state.  The tests of document_cases.py then run on the
target.

usage: move_test.py ToRocksDb|ToSimulatedScylla|ToCassandra|Merge
"""

import json
import time

import document_cases
import history
import released
import servers
from identity import totp
from make_fixtures import PEERS
from payments import ask, clock_at, restart_at
from released import SECOND
from servers import cid_of, until

# What describes the store and the nodes' present state, instead of what was moved.
NOT_MOVED = ("/v1/peers", "/v1/status")
OF_THE_NODE = ("peer_number", "peer_up", "confirmed")


def without_numbers(reply):
    """The target numbers its nodes by itself, and has just seen them."""
    if isinstance(reply, list):
        are_copies = all(isinstance(item, dict) and "peer" in item for item in reply)
        return [without_numbers(item) for item in (sorted(reply, key=lambda c: c["peer"]) if are_copies else reply)]
    if isinstance(reply, dict):
        return {name: without_numbers(value) for name, value in reply.items() if name not in OF_THE_NODE}
    return reply


class Moved:
    """For a class with new_store(), which gives the options of an empty store."""

    store = "rocksdb"
    replay_reason = "the nonce is unknown or has expired"  # a nonce is valid only in the store that made it
    maxDiff = None

    def empty_server(self, directory, state):
        """It runs, and knows the source's nodes under other numbers.  None of them answers."""
        self.source = SECOND.unpack(directory / "source").dir
        p = released.idle_server(directory, state, **self.new_store(directory))
        self.addCleanup(p.kill)
        (p.dir / "admin.key").unlink()
        idle, nodes = list(p.command), [self.fake("--id", peer) for peer in (history.REMOTE_PEER, *reversed(PEERS))]
        # A pin that needs one of two copies shows the one on the lower number, so those two keep their order.
        for known in (nodes[:2], nodes):
            p.command = idle + [text for node in known for text in ("--kubo", node.url)]
            p.start()
            until(lambda known=known: len(p.peers()) == len(known), "the nodes are known")
            p.stop()
        p.command = idle
        return restart_at(p, released.now(p))

    def migrate(self, p, *options, code=0):
        out = p.cli(
            "migrate", "--from-store", str(self.source), "--json", *options, code=code, **clock_at(released.now(p))
        )
        *self.differences, counts = (json.loads(line) for line in out.stdout.splitlines())
        self.said = out.stderr
        return counts

    def load(self, directory):
        p = self.empty_server(directory, self.state)
        started = time.monotonic()
        self.assertEqual(self.migrate(p)["differences"], 0)
        self.unmetered_s = int(time.monotonic() - started) + 1
        p.stop()
        return p

    def test_the_replies_are_the_same_and_the_audit_chains_verify(self):
        p, found = self.p.start(), []
        calls = [call for call in SECOND.recorded("rocksdb") if not call["path"].startswith(NOT_MOVED)]
        self.assertGreater(len(calls), 60)
        own_key = p.key.split("_")[2]
        for call in calls:
            reply = p.ask("GET", call["path"], key=call["key"], headers=call["headers"]).json
            if "keys" in reply:
                reply["keys"] = [key for key in reply["keys"] if key["id"] != own_key]
            if "owners" in reply:  # a cluster lists them in an order of its own
                reply["owners"].sort(key=lambda owner: owner["owner"])
            if "approximate" in reply:  # it says what kind of store keeps the totals
                reply["approximate"] = call["reply"]["approximate"]
            where = f"{call['headers']} {call['path']}"
            found += released.differences(without_numbers(call["reply"]), without_numbers(reply), where)
        self.assertEqual(found, [])
        self.assertEqual(p.ask("POST", "/v1/store/check", {}).json["wrong"], 0)
        report = json.loads(p.cli("audit", "verify", "--json").stdout)
        self.assertEqual(report["problems"], [])
        self.assertGreater(report["records"], 50)
        self.assertEqual(
            {(peer["name"], peer["zone"]) for peer in p.peers() if peer["id"] in PEERS},
            {(f"node-{n}", f"zone-{n}") for n in range(len(PEERS))},
        )

    def test_a_second_run_changes_nothing(self):
        p = self.p.start()
        before = p.ask("GET", "/v1/pins", all_owners="true", limit=1000).json
        for options in ([], ["--verify"]):
            counts = self.migrate(p, *options)
            self.assertEqual((counts["unchanged"], counts["differences"]), (counts["read"], 0))
        self.assertEqual(p.ask("GET", "/v1/pins", all_owners="true", limit=1000).json, before)
        self.assertNotIn("source_created", p.ask("GET", f"/v1/pins/{self.state['held_pin']}", key=self.acme).json)

    def test_a_second_run_brings_back_nothing_that_was_removed(self):
        p = self.p.start()
        ask(p, "webhook", "rm", self.state["webhook"]["id"])
        self.assertIn("only compared", (self.migrate(p, code=1), self.said)[1])
        self.assertEqual(ask(p, "webhook", "ls"), [])


class ToRocksDb(Moved, document_cases.Later, servers.Story):
    def new_store(self, directory):
        return {}

    def move_database(self, moment):
        """It has no clock of its own."""


class ToSimulatedScylla(Moved, document_cases.Later, servers.Story):
    def move_database(self, moment):
        self.scylla.order(f"clock {int(moment - time.time())}")

    def new_store(self, directory):
        self.scylla = servers.FakeScylla("--nodes", 1, "--replicas", 1)
        self.addCleanup(self.scylla.stop)
        self.move_database(self.state["time"])
        return cql_options("127.0.0.1", self.scylla.port)


class ToCassandra(Moved, document_cases.Documents, servers.Story):
    def new_store(self, directory):
        cassandra = released.cassandra_at(directory, self.state["time"])
        self.addCleanup(cassandra.stop)
        return cql_options(cassandra.hosts[0], 9042)


def cql_options(host, port):
    replication = "{'class': 'SimpleStrategy', 'replication_factor': 1}"
    return {"store": "scylla", "scylla_hosts": host, "scylla_port": str(port), "scylla_replication": replication}


class Merge(servers.Story):
    empty_server, migrate = Moved.empty_server, Moved.migrate

    def new_store(self, directory):
        return {}

    def setUp(self):
        self.state, self.home = SECOND.state("rocksdb"), self.dir / self._testMethodName

    def listed(self):
        return [line.get("difference") or line["warning"] for line in self.differences]

    def works(self, p, key):
        return p.ask("GET", "/v1/auth/whoami", key=key).status == 200

    def test_what_cannot_be_merged_is_listed_and_no_key_loses_a_restriction(self):
        p, keys = self.empty_server(self.home, self.state), self.state["keys"]
        p.pin(cid_of("its own"))
        p.cli("policy", "set", "-", "--owner", "acme", stdin='{"max_replicas": 3}')
        self.migrate(p, "--all-same-owners", code=1)
        self.assertIn("its pins get new ids", self.said)
        for what in ("policy acme/policy", "price all/default", f"key {keys['acme'].split('_')[2]}", "not merged"):
            self.assertIn(what, self.listed())
        self.assertRegex(" ".join(self.listed()), r"\d+ invoices")
        self.assertEqual(p.ask("GET", "/v1/prices").json["prices"], [])
        staff = self.state["totp"][0]
        self.assertEqual(
            [self.works(p, key) for key in (keys["alice"], keys["acme"], staff["key"])], [True, False, False]
        )

        p.cli("policy", "set", "-", "--owner", "acme", stdin=json.dumps(history.POLICY))
        self.migrate(p, code=1)
        until(lambda: self.works(p, keys["acme"]), "the key has moved")
        self.assertEqual(p.ask("POST", "/v1/pins", {"cid": cid_of("wide"), "replicas": 3}, keys["acme"]).status, 403)
        self.assertEqual(p.ask("POST", "/v1/pins", {"cid": cid_of("denied")}, keys["alice"]).status, 403)
        # The server remembers for a moment that a key was unknown, for each key separately.
        until(lambda: p.ask("POST", "/v1/sessions", key=staff["key"]).json["code"] == "step_up_required",
              "the key with a second factor has moved")
        code = totp(staff["secret"], 1, released.now(p))
        self.assertEqual(p.ask("POST", "/v1/sessions", {"code": code}, staff["key"]).status, 201)

    def test_a_backup_pauses_billing_and_brings_no_session(self):
        p = self.empty_server(self.home, self.state)
        self.source = (self.source / "store").rename(self.home / "backup")
        self.migrate(p)
        self.assertIn("Billing is paused", p.cli("status").stdout)
        self.assertFalse(self.works(p, self.state["sessions"][1]))
        self.assertIn("debtor", p.cli("billing", "resume", "--yes", "--force", "--last-serial", "0").stdout)

    def test_a_call_that_is_repeated_after_the_move_creates_no_second_pin(self):
        p, key = self.empty_server(self.home, self.state), self.state["keys"]["alice"]
        old = SECOND.server(self.home / "source", "rocksdb").start()
        self.addCleanup(old.kill)
        pin = released.repeat_call(old, key)
        old.stop()
        self.migrate(p)
        self.assertEqual(released.repeat_call(p, key), pin)

    def test_a_dry_run_leaves_the_store_empty(self):
        p = self.empty_server(self.home, self.state)
        self.assertGreater(self.migrate(p, "--dry-run")["added"], 10)
        self.assertEqual(ask(p, "invoice", "ls", owner="alice"), [])
        self.assertFalse(self.works(p, self.state["keys"]["alice"]))
        self.migrate(p)
        self.assertIn("pins keep their ids", self.said)


if __name__ == "__main__":
    servers.main()
