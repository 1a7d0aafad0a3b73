"""Access rules on a keyspace that several servers share."""

import json
import socket

import payments
import servers
from distributed import Member
from servers import until
from tenants import Tenant, grant, key_id, new_key, subject

REPLICATION = "{'class': 'NetworkTopologyStrategy', 'replication_factor': 1}"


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


if __name__ == "__main__":
    servers.main()
