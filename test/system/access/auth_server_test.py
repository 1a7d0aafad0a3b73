"""`pinfold auth` and a server with --auth-server, on the simulated ScyllaDB."""
import json
import subprocess

import servers
from grpc_client import Grpc
from identity import b64, records
from servers import Pinfold, cid_of, until

AUTH = "pinfold.v1.Auth"


class AuthServer(servers.Story):
    def test_a_server_delegates_its_decisions_and_fails_closed(self):
        scylla, port, log = servers.FakeScylla("--nodes", 1), servers.free_port(), self.dir / "auth.log"
        store = {"store": "scylla", "scylla_hosts": "127.0.0.1", "scylla_port": str(scylla.port),
                 "scylla_replication": "{'class': 'SimpleStrategy', 'replication_factor': 1}"}
        p = Pinfold(self.dir, [self.fake().url], auth_server=f"http://127.0.0.1:{port}", **store).start()
        self.assertEqual(p.ask("GET", "/v1/pins").status, 503)
        flags = [word for name, value in store.items() for word in ("--" + name.replace("_", "-"), value)]
        with open(log, "wb") as out:
            auth = subprocess.Popen([servers.PROGRAM, "auth", "--data", self.dir / "auth",
                                     "--listen", f"127.0.0.1:{port}", *flags], env=p.env(key=False), stderr=out)
        self.addCleanup(servers.end_process, auth)
        until(lambda: auth.poll() is not None or p.ask("GET", "/v1/pins").status == 200, "the auth server answers")
        self.assertIsNone(auth.poll(), log.read_text())
        self.assertFalse((self.dir / "auth/admin.key").exists())

        p.cli("policy", "set", "-", "--owner", "acme", stdin=json.dumps({"allow_zones": ["eu"]}))
        key = p.owner_key("acme")
        p.pin(cid_of(1), key, zones=["eu"])
        refused = p.ask("POST", "/v1/pins", {"cid": cid_of(2), "zones": ["us"]}, key)
        self.assertEqual(refused.status, 403)
        self.assertIn("allow_zones", refused.json["detail"])
        self.assertEqual([p.ask("GET", "/v1/drift", key=k).status for k in (key, "wrong")], [403, 401])
        self.assertEqual(len(records(p, "--denied", "--action", "cluster:read")), 2)

        client = Grpc(port, p.key)
        self.addCleanup(client.close)
        who = client.call(f"{AUTH}/ValidateToken", {"token": b64(key)})["principal"]
        self.assertEqual((who["owner"], who["roles"]), ("acme", {"for_owner": ["pinner"]}))
        for owner, allowed in (("acme", True), ("rival", None)):
            reply = client.call(f"{AUTH}/CheckPermission", {"principal": who, "action": "pins:read", "owner": owner})
            self.assertEqual(reply.get("allowed"), allowed)
        self.assertEqual(client.error(f"{AUTH}/CheckPermission", {"action": "pins:read"})[0], "INVALID_ARGUMENT")
        self.assertEqual(servers.end_process(auth), 0)
        self.assertEqual(p.ask("GET", "/v1/pins", key=key).status, 503)


if __name__ == "__main__":
    servers.main()
