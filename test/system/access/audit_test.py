#!/usr/bin/env python3
"""The audit log of a whole server.  test/contract/store/store_audit_contract.c tampers with it on each back end."""
import concurrent.futures
import contextlib
import csv
import http.client
import io
import itertools
import json

import servers
from identity import records
from servers import Pinfold, cid_of, until


class Crash:
    """For a class with a method start() that gives a server."""

    def test_after_kill_9_every_acknowledged_change_has_its_record(self):
        p = self.start()
        key, pins, keys, numbers = p.owner_key("acme"), [], [], itertools.count()

        def change(worker):
            with contextlib.suppress(OSError, http.client.HTTPException):
                while True:
                    if worker == 0:
                        keys.append(p.ask("POST", "/v1/keys", {"scope": "read"}).json["id"])
                    elif worker == 1:
                        lines = "".join(json.dumps({"cid": cid_of(next(numbers))}) + "\n" for _ in range(3))
                        reply = p.ask("POST", "/v1/bulk/create", key=key, raw=lines)
                        pins.extend(line["pin"]["id"] for line in reply.lines)
                    else:
                        pins.append(p.pin(cid_of(next(numbers)), key))

        for goal in (100, 200):
            with concurrent.futures.ThreadPoolExecutor(8) as pool:
                workers = [pool.submit(change, i) for i in range(8)]
                try:
                    until(lambda goal=goal: len(pins) >= goal and keys, "changes are acknowledged", every=0.01)
                finally:
                    p.kill()
                for worker in workers:
                    worker.result()
            p.start()
        recorded = {word for record in records(p, "--changes") for word in record.get("target", "").split()}
        self.assertEqual(set(pins + keys) - recorded, set())
        self.assertEqual(json.loads(p.cli("audit", "verify", "--json").stdout)["problems"], [])


class Audit(Crash, servers.Story):
    def start(self, **options):
        p = Pinfold(self.dir / self._testMethodName, [self.fake().url], **options)
        self.addCleanup(p.kill)
        return p.start()

    def test_a_record_says_who_did_what_from_where(self):
        p = self.start()
        key = p.owner_key("acme")
        pin = p.pin(cid_of("a"), key)
        p.ask("GET", f"/v1/pins/{pin}", key=key)
        p.ask("GET", "/v1/keys", key=key)
        fields = ("owner", "address", "action", "operation", "decision", "outcome", "target")
        found = [tuple(record.get(name) for name in fields)
                 for record in records(p, "--subject", "key:" + key.split("_")[2])]
        self.assertEqual(found, [
            ("acme", "127.0.0.1", "pins:write", "POST /v1/pins", "granted", "ok", f"{pin} {cid_of('a')}"),
            ("acme", "127.0.0.1", "pins:read", "GET /v1/pins/{id}", "granted", "ok", pin),
            ("acme", "127.0.0.1", "keys:read", "GET /v1/keys", "denied", "forbidden", None)])
        page = p.ask("GET", "/v1/audit", headers={"Pinfold-Owner": "acme"}).json
        self.assertEqual({record["owner"] for record in page["records"]}, {"acme"})

    def test_a_flood_of_reads_is_counted_and_displaces_no_denial(self):
        p = self.start(audit_rate="1")
        for _ in range(200):
            p.ask("GET", "/v1/usage")
        p.ask("GET", "/v1/usage", key="wrong")
        found = records(p)
        reads = sum(record["action"] == "usage:read" and record["decision"] == "granted" for record in found)
        self.assertLess(reads, 200)
        self.assertEqual(reads + sum(record.get("dropped", 0) for record in found), 200)
        self.assertEqual(sum(record.get("decision") == "denied" for record in found), 1)

    def test_exports_follow_their_preset_and_erasure_keeps_the_chain(self):
        p = self.start()
        owner = '=cmd|"x"'
        key = p.owner_key(owner)
        p.pin(cid_of("a"), key)
        p.ask("GET", "/v1/pins", key=key)

        def export(preset):
            out = p.cli("audit", "export", "--owner", owner, "--preset", preset, "--format", "csv",
                        "--action", "pins:read")
            return list(csv.DictReader(io.StringIO(out.stdout))), out.stderr

        rows, warning = export("hipaa")
        self.assertEqual([(row["owner"], row["address"]) for row in rows], [("'" + owner, "127.0.0.1")])
        self.assertIn("hipaa calls for 2192", warning)
        self.assertEqual(export("sox")[0], [], "it leaves reads out")
        p.cli("audit", "erase", owner, code=2)
        p.cli("audit", "erase", owner, "--yes")
        self.assertEqual([(row["subject"], row["address"], row["erased"]) for row in export("gdpr")[0]],
                         [("", "", "true")])
        self.assertEqual(records(p, "--action", "audit:erase")[0]["address"], "127.0.0.1")
        self.assertRegex(p.cli("audit", "verify").stdout, r"PROBLEMS +0")

    def test_verify_fails_on_a_checkpoint_under_another_key(self):
        secrets = self.dir / "secrets.json"
        secrets.write_text(json.dumps({"audit_key_1": "a" * 32}))
        p = self.start(auth_secrets_file=str(secrets))
        p.pin(cid_of("a"))
        self.assertEqual(json.loads(p.cli("audit", "verify", "--json").stdout)["unsigned"], 0)
        p.stop()
        secrets.write_text(json.dumps({"audit_key_1": "b" * 32}))
        self.assertIn("a checkpoint was changed", p.start().cli("audit", "verify", code=1).stdout)


class OnCassandra(Crash, servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cassandra = servers.Cassandra(cls.dir, 1)
        cls.addClassCleanup(cls.cassandra.stop)

    def start(self):
        p = Pinfold(self.dir, [self.fake().url], store="scylla", scylla_hosts=self.cassandra.hosts[0],
                    scylla_replication="{'class': 'SimpleStrategy', 'replication_factor': 1}")
        self.addCleanup(p.kill)
        return p.start()


if __name__ == "__main__":
    servers.main()
