#!/usr/bin/env python3
"""A month on Cassandra that begins in a released keyspace without striped logs, and spans its upgrade and two growths
of an owner's stripes.  An embedded store gets the same calls."""

import collections
import json
import os
import time
import unittest.mock

import servers
from distributed import flags
from identity import records
from payments import ask, clock_at, noon, restart_at
from released import KEYSPACE, UNFINISHED, write_admin_key
from servers import cid_of, say, until

LOG = f"{KEYSPACE}.event_log_v5"
ADDED, REMOVED = 24, 12  # pins on each call of work()
RATE = str(30 * 2**30 / 1000)  # a pin of the fake node costs 1 a day
SINCE = ("--since", "2030-03-01T00:00:00Z")
Row = collections.namedtuple("Row", "place stream shard hour at id token")


def day(n):
    """Noon on that day of March, or of April from 32 on."""
    return noon("2030-03-01") + (n - 1) * 86400


class Month(servers.Story):
    def setUp(self):
        self.set_clock(day(1))
        with unittest.mock.patch.dict(os.environ, clock_at(day(1)) | {"SKEW_LINK": str(self.dir / "skew")}):
            cassandra = servers.Cassandra(self.dir, 1)
        self.addCleanup(cassandra.stop)
        self.store = {"scylla_hosts": cassandra.hosts[0], "scylla_keyspace": KEYSPACE}
        recorded = UNFINISHED.state("month")
        (self.dir / "held").write_text("".join(cid + "\n" for cid in recorded["held"]))
        self.kubo = self.fake("--held", f"pinfold/{recorded['store_id']}:{self.dir / 'held'}")
        self.cluster = self.server("cluster", self.kubo, store="scylla", **self.store)
        write_admin_key(self.cluster, recorded["keys"]["admin"])
        self.embedded = self.server("embedded", self.fake())
        self.both = (self.cluster, self.embedded)
        self.days = []

    def server(self, name, kubo, **options):
        p = servers.Pinfold(self.dir / name, [kubo.url], billing_poll="200ms", **options)
        p.secrets = {"PINFOLD_OWNER_KEEP_REMOVED": "90d"}
        self.addCleanup(p.kill)
        return p

    def set_clock(self, moment):
        self.skew = int(moment - time.time())
        (self.dir / "skew.new").symlink_to(str(self.skew))
        (self.dir / "skew.new").replace(self.dir / "skew")

    def now(self):
        return time.time() + self.skew

    def start(self, moment, *which):
        self.set_clock(moment)
        for p in which:
            restart_at(p, self.now()).ask("POST", "/v1/clock/confirm", {})

    def schema(self, *args):
        self.cluster.cli("schema", *args, "--data", str(self.cluster.dir), *flags(self.store), **clock_at(self.now()))

    def rows(self, prefix):
        found = self.database.ask(f"SELECT place, stream, shard, hour, at, id, token(place) FROM {LOG}")
        return [row for row in map(Row._make, found) if row.stream.startswith(prefix) and row.stream != "audit@weeks"]

    def stripes(self, prefix):
        """The most that one shard of a stream uses."""
        used = {(row.stream, row.shard, row.token >> 56) for row in self.rows(prefix)}
        return max(collections.Counter(key[:2] for key in used).values())

    def audit_rows(self):
        return [row for row in self.rows("audit") if row.shard < 16]

    def await_metered(self, p, pins):
        until(lambda: len(ask(p, "pin", "ls", "--all", "--status", "pinned")) == pins, "all pins are pinned")
        [check] = ask(p, "usage", "check")
        self.assertEqual([int(value) for name, value in check.items() if "bytes" in name], [1000 * pins] * 4, check)

    def removed(self, p):
        return ask(p, "pin", "ls", "--removed")

    def work(self, n, *which):
        say(f"day {n}")
        self.start(day(n), *which)
        kept = len(self.days) * (ADDED - REMOVED)
        self.days.append(n)
        for p in which:
            key = p.owner_key("acme")
            if kept == 0:
                p.cli("price", "set", "default", "--currency", "JPY", "--rate", RATE)
            pins = [p.pin(cid_of(f"{n}/{i}"), key, name=f"{n}/{i}") for i in range(ADDED)]
            self.await_metered(p, kept + ADDED)
            for pin in pins[:REMOVED]:
                p.unpin(pin, key)
            self.await_metered(p, kept + ADDED - REMOVED)
            self.assertEqual(len(self.removed(p)), len(self.days) * REMOVED)
            p.cli("audit", "verify")
            p.stop()

    def upgrade_and_grow(self):
        """The released keyspace has the work of the first three days, and two stripes for the pins of acme."""
        streams = "audit", "usage/acme", "removed/acme"
        for n in 2, 2.25, 2.5:
            self.work(n, self.embedded)
        self.set_clock(day(2.6))
        self.database = UNFINISHED.load(self, self.store["scylla_hosts"], name="month")
        self.assertEqual([self.stripes(stream) for stream in streams], [1, 1, 1])
        self.schema("upgrade")
        self.database.ask(  # what a server stores when the database has 16 nodes
            f"INSERT INTO {KEYSPACE}.owner_stripes_v5 (id, owner, stripes, from_ms)"
            f" VALUES (1, 'audit log', 4, {int(day(2.625)) * 1000})"
        )
        self.work(2.75, *self.both)
        self.assertEqual(self.stripes("usage/acme"), 2)
        self.schema("stripes", "acme", "--pins", "2e8")
        self.work(20, *self.both)
        for stream in streams:
            self.assertGreater(self.stripes(stream), 2, stream)

    def restore_all(self):
        self.start(day(25), *self.both)
        for p in self.both:
            p.cli("pin", "restore", *SINCE, "--owner", "acme")
            self.await_metered(p, len(self.days) * ADDED)
            self.assertEqual([bool(r.get("restored_as")) for r in self.removed(p)], [True] * len(self.days) * REMOVED)
            p.stop()
        self.assertGreater(len(self.rows("removed/")), len(self.days) * REMOVED, "some records are in two stripes")

    def compare_invoices(self):
        """The two servers got each call some seconds apart, which the rounding to whole days of a pin removes."""
        pin_days = sum((ADDED - REMOVED) * (31.5 - n) + REMOVED * (31.5 - 25) for n in self.days)
        self.start(day(35), *self.both)
        for p in self.both:
            [invoice] = until(lambda p=p: ask(p, "invoice", "ls"), "March is invoiced")
            say(f"{p.dir.parent.name}: {invoice['total']} JPY for {invoice['byte_seconds']} byte-seconds")
            self.assertEqual(int(invoice["total"]), pin_days)
        self.embedded.stop()

    def audit_of_march(self, p):
        return records(p, *SINCE, "--until", "2030-04-01T00:00:00Z")

    def usage_of_march(self, p):
        ask(p, "usage", "recompute")
        return ask(p, "usage", "--from", "2030-03-01", "--to", "2030-03-31")

    def check_audit_log(self):
        """Returns the records of March, which must be those in the table."""
        stored = self.audit_rows()
        report = json.loads(self.cluster.cli("audit", "verify", "--json").stdout)
        self.assertTrue(len(stored) <= report["records"] <= len(self.audit_rows()), report)
        found = self.audit_of_march(self.cluster)
        self.assertEqual(len(found), sum(row.at < day(31) * 1e6 for row in stored))
        self.assertEqual(len({record["id"] for record in found}), len(found))
        return found

    def migrate(self):
        audited, used = self.check_audit_log(), self.usage_of_march(self.cluster)
        self.cluster.stop()
        source = self.dir / "source.json"
        store = {"kind": "scylla", "scylla": {"hosts": [self.store["scylla_hosts"]], "keyspace": KEYSPACE}}
        source.write_text(json.dumps({"data": str(self.cluster.dir), "store": store}))
        target = restart_at(self.server("target", self.kubo), self.now())
        until(target.peers, "the node is known")
        target.cli("migrate", "--from-store", str(source), **clock_at(self.now()))
        self.assertEqual(self.audit_of_march(target), audited)
        self.assertEqual(self.usage_of_march(target), used)
        target.cli("audit", "verify")
        self.await_metered(target, len(self.days) * ADDED)
        target.stop()

    def apply_retention(self):
        """A run deletes 24 hours of audit records, which here span the upgrade."""
        self.cluster.secrets = {"PINFOLD_OWNER_KEEP_REMOVED": "20d", "PINFOLD_AUDIT_RETENTION": "20d"}
        kept = {row for row in self.rows("audit") if row.at > day(17) * 1e6}
        self.start(day(37), self.cluster)
        until(lambda: len(self.rows("removed/")) == REMOVED, "only the last removals are left", patience=240, every=2)
        self.assertEqual({row for row in self.rows("audit") if row.at < day(36) * 1e6}, kept)
        self.check_audit_log()

    def delete_audit_records(self):
        """One from each quarter of the ring, and so from several stripes."""
        rows = [row for row in self.audit_rows() if row.at < day(21) * 1e6]
        for row in {row.token >> 62: row for row in rows}.values():
            key = f"place = 0x{row.place} AND stream = '{row.stream}' AND shard = {row.shard} AND hour = {row.hour}"
            where = f"WHERE {key} AND at = {row.at} AND id = 0x{row.id}"
            version = int(self.now() * 1e6)
            [[saved]] = self.database.ask(f"SELECT JSON * FROM {LOG} {where}")
            self.database.ask(f"DELETE FROM {LOG} USING TIMESTAMP {version} {where}")
            self.assertIn("is missing", self.cluster.cli("audit", "verify", code=1).stdout)
            self.database.ask(f"INSERT INTO {LOG} JSON '{saved}' USING TIMESTAMP {version + 1}")
            self.cluster.cli("audit", "verify")

    def test_every_record_is_seen_once(self):
        self.upgrade_and_grow()
        self.restore_all()
        self.compare_invoices()
        self.migrate()
        self.apply_retention()
        self.delete_audit_records()


if __name__ == "__main__":
    servers.main()
