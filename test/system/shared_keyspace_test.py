"""Access rules on a keyspace that several servers share, and what waits for `schema upgrade --finish`."""

import json
import socket

import payments
import servers
from distributed import Member
from servers import until
from tenants import Tenant, grant, key_id, new_key, subject

OLD_LEASE = (  # as a running server of the previous release holds it
    "UPDATE ipfs_pins.leases_v5 SET holder = '656118419a6501ad468d6b25844a8b1a', until = {} "
    "WHERE place = 0x1b0abace687ef6655ba9f338d7acf428 AND name = 'instance/0'"
)
REPLICATION = "{'class': 'NetworkTopologyStrategy', 'replication_factor': 1}"
WORKER_RULES = (
    {"id": "action", "actions": ["worker:call"]},
    {"id": "when", "when": [{"attr": "method", "op": "in", "value": "certificate"}]},
    {"id": "require", "require": [{"attr": "method", "op": "in", "value": ["key", "certificate"]}]},
)


class SharedKeyspace(servers.Story):
    def setUp(self):
        self.database = servers.FakeScylla("--nodes", 1, "--replicas", 1)
        self.addCleanup(self.database.stop)
        self.options = {
            "scylla_hosts": "127.0.0.1",
            "scylla_port": self.database.port,
            "scylla_replication": REPLICATION,
            **payments.FAST,
        }
        self.one = self.member("one")

    def member(self, name, first=None):
        member = Member(self.dir / self._testMethodName / name, first, **self.options)
        self.addCleanup(member.kill)
        return member.start()

    def offline(self, *args, **more):
        where = ("--store", "scylla", "--scylla-hosts", "127.0.0.1", "--scylla-port", str(self.database.port))
        return self.one.cli(*args, *where, **more)

    def holds(self, table, *texts):
        """Whether one stored row has all these texts."""
        rows = self.offline("cql", f"SELECT * FROM ipfs_pins.{table}_v5").stdout.splitlines()
        return any(all(text in row or text.encode().hex() in row for text in texts) for row in rows)

    def set_rule(self, rule):
        return self.one.ask("PUT", "/v1/policy", {"rules": [rule]}, headers={"Pinfold-Owner": "fleet"})

    def test_a_rotated_secret_has_no_dropped_role_on_another_server(self):
        two, tenant, key = self.member("two", self.one), Tenant(self.one, "b"), new_key(self.one, "b")
        grant(self.one, subject(key), "admin")
        self.assertEqual(two.ask("GET", "/v1/owners", key=key).status, 200)
        path = f"/v1/keys/{key_id(key)}/rotate"
        rotated = tenant.ask("POST", path).json["key"]
        until(lambda: two.ask("GET", "/pins", key=rotated).status == 200, "the other server accepts the new secret")
        self.assertEqual(two.ask("GET", "/v1/owners", key=rotated).status, 403)

        with socket.create_connection(("127.0.0.1", self.one.port), servers.PATIENCE) as impatient:
            impatient.sendall(f"POST {path} HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {tenant.key}\r\n\r\n".encode())
            impatient.shutdown(socket.SHUT_WR)
            self.assertNotIn(b'"key"', impatient.makefile("rb").read(), "closing early does not end the wait")

    def test_a_did_without_a_recorded_default_keeps_the_one_that_it_had(self):
        did = "did:pkh:eip155:1:0x" + "ab" * 20
        grant(self.one, did, "pinner", "middle")

        def defaults():
            rows = self.offline("cql", "--json", "SELECT place, kind, body FROM ipfs_pins.documents_v5").stdout
            return [row for row in map(json.loads, rows.splitlines()) if row["kind"] == "default_owner"]

        [recorded] = defaults()
        row = f"place = {recorded['place']} AND kind = 'default_owner' AND scope = '{did}' AND doc_key = 'default'"
        self.offline("cql", f"DELETE FROM ipfs_pins.documents_v5 WHERE {row}")  # the previous release stored none
        self.assertEqual(defaults(), [])
        grant(self.one, did, "pinner", "earlier")
        self.assertEqual(defaults(), [recorded])

    def test_a_replay_of_the_previous_release_needs_the_widest_right(self):
        tenant, headers = Tenant(self.one, "acme"), {"Pinfold-Owner": "acme", "Idempotency-Key": "k"}
        grant(self.one, subject(tenant.key), "billing", "acme")
        call = ("PATCH", "/v1/account", {"email": "a@example.com"})
        self.assertEqual(self.one.ask(*call, headers=headers).status, 200)
        old = json.loads(self.offline("cql", "--json", "SELECT place, op_id FROM ipfs_pins.op_dedup_v5").stdout)
        row = f"place = {old['place']} AND owner = 'acme' AND op_id = '{old['op_id']}'"
        self.offline("cql", f"UPDATE ipfs_pins.op_dedup_v5 SET request_id = 0x{'00' * 16} WHERE {row}")
        self.assertEqual(tenant.ask(*call, headers=headers).status, 403)
        self.assertEqual(self.one.ask(*call, headers=headers).headers["Idempotency-Replayed"], "true")

    def test_new_forms_wait_until_the_upgrade_is_finished(self):
        self.assertEqual(self.set_rule(WORKER_RULES[0]).status, 200, "a new keyspace does not wait")
        self.one.stop()
        for row in (1, 2):  # what the previous release creates
            self.offline("cql", f"UPDATE ipfs_pins.schema_version SET version = 5 WHERE id = {row}")
        self.offline("cql", OLD_LEASE.format(2**62))
        self.assertIn("schema upgrade --finish", self.offline("schema", "upgrade").stderr)
        self.one.start()
        self.assertIn("schema upgrade --finish", self.one.log.read_text())

        tenant = Tenant(self.one, "acme")
        hook = tenant.ask("POST", "/v1/webhooks", {"url": payments.Receiver(self).url}).json
        rotate = f"/v1/webhooks/{hook['id']}/rotate"
        for reply in (tenant.ask("POST", rotate), *map(self.set_rule, WORKER_RULES)):
            self.assertEqual(reply.status, 400)
            self.assertIn("schema upgrade --finish", reply.body.decode())
        self.assertTrue(self.holds("documents", hook["secret"]))
        self.assertTrue(self.holds("event_log", "acme", "personal"))
        self.assertFalse(self.holds("event_log", "acme", '"key":'), "an old server may erase that key without a mark")

        self.assertIn("previous release is using", self.offline("schema", "upgrade", "--finish", code=1).stderr)
        self.offline("cql", OLD_LEASE.format(0))
        self.assertEqual(tenant.ask("POST", rotate).status, 400, "an old server that has stopped may come back")
        self.offline("schema", "upgrade", "--finish")
        until(lambda: not self.holds("documents", hook["secret"]), "the secret is encrypted")
        for reply in (tenant.ask("POST", rotate), *map(self.set_rule, WORKER_RULES)):
            self.assertEqual(reply.status, 200, reply.body)
        self.assertTrue(self.holds("event_log", "acme", '"key":'))
        self.assertNotIn("--finish", self.offline("schema", "upgrade").stderr)


if __name__ == "__main__":
    servers.main()
