"""Calls every route and RPC without, with foreign, with expired and with insufficient credentials.

The lists come from the OpenAPI file, which router_test holds to the route table, from the route table of the
ipfs-cluster listener, and from gRPC reflection.
"""
import re
import time

import ipfs_cluster
import servers
from grpc_client import Grpc
from identity import Issuer
from servers import Pinfold, until

PUBLIC = {"GET /healthz", "GET /readyz", "GET /v1/openapi.json", "GET /v1/auth/methods", "POST /v1/auth/challenge",
          "POST /v1/auth/redeem", "GET /", "GET /console/{file}",
          "POST /v1/auth/login", "ipfs-cluster GET /health",
          "POST /v1/payment-webhooks/{provider}", "GET /v1/downloads/{token}", "POST /v1/uploads/{token}"}
ROLES = ("viewer", "pinner", "owner-admin", "billing", "auditor", "operator")


class EveryRoute(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        issuer, kubo, cls.cluster_port = Issuer(cls.dir), servers.FakeKubo(), servers.free_port()
        cls.proxy_port = servers.free_port()
        cls.p = p = Pinfold(cls.dir, [kubo.url], auth_oidc_issuer=issuer.url, auth_oidc_audience="pinfold",
                            auth_oidc_default_role="owner-admin", auth_session_ttl="1s",
                            ipfs_cluster_proxy_listen=f"127.0.0.1:{cls.proxy_port}",
                            ipfs_cluster_listen=f"127.0.0.1:{cls.cluster_port}").start()
        other = Pinfold(cls.dir / "other", [kubo.url]).start()
        revoked = p.ask("POST", "/v1/keys", {"scope": "admin"}).json
        p.ask("DELETE", f"/v1/keys/{revoked['id']}")
        cls.invalid = {
            "none": "", "key of another service": other.key, "revoked key": revoked["key"],
            "session of another service": other.ask("POST", "/v1/sessions").json["token"],
            "token of another issuer": issuer.token("RS256-stranger", iss="https://id.example.com"),
            "expired key": p.ask("POST", "/v1/keys", {"scope": "admin", "ttl": "1ms"}).json["key"],
            "expired token": issuer.token(exp=int(time.time()) - 120),
            "expired session": p.ask("POST", "/v1/sessions").json["token"]}
        cls.foreign = {"token of another owner's admin": issuer.token(), "key of another owner": p.owner_key("rival")}
        other.stop()
        until(lambda: p.ask("GET", "/v1/status", key=cls.invalid["expired session"]).status == 401, "it has expired")

    def routes(self):
        """(name, action, function of a credential that gives the status)"""
        def caller(port, method, pattern):
            def call(credential):
                headers = {"Pinfold-Owner": "acme"} | ({"Authorization": f"Bearer {credential}"} if credential else {})
                return servers.ask(port, method, re.sub("{.*?}", "x", pattern), None, headers).status
            return call

        found = [(f"{method.upper()} {path}", item[method]["x-action"], caller(self.p.port, method.upper(), path))
                 for path, item in self.p.ask("GET", "/v1/openapi.json", key="").json["paths"].items()
                 for method in set(item) - {"parameters"}]
        table = ipfs_cluster.route_tables()
        rows = re.findall(r'METHOD_(\w+), "(.*?)",\s+ACTION_(\w+)', table)
        self.assertEqual(len(rows), table.count("METHOD_"))
        return found + [(f"ipfs-cluster {method} {path}", action.lower().replace("_", ":"),
                         caller(self.proxy_port if path.startswith("/api/v0/") else self.cluster_port, method, path))
                        for method, path, action in rows]

    def test_only_the_listed_routes_are_public(self):
        self.assertEqual({name for name, _, call in self.routes() if call("") not in (401, 403)}, PUBLIC)

    def test_routes_refuse_invalid_and_foreign_credentials(self):
        for name, action, call in self.routes():
            if name in PUBLIC:
                continue
            for kind, credential in self.invalid.items():
                self.assertEqual(call(credential), 401, (name, kind))
            if not action.startswith(("self:", "totp:")):  # these concern only the caller
                for kind, credential in self.foreign.items():
                    self.assertEqual(call(credential), 403, (name, kind))

    def test_routes_refuse_each_role_that_lacks_their_action(self):
        refused = set()
        for role in ROLES:
            key = self.p.owner_key("staff", "metrics" if role == "operator" else "read")
            self.p.cli("role", "add", "key:" + key.split("_")[2], role,
                       *(["--all-owners"] if role == "operator" else ["--owner", "acme"]))
            allowed = self.p.ask("GET", "/v1/auth/whoami", key=key, headers={"Pinfold-Owner": "acme"}).json["actions"]
            for name, action, call in self.routes():
                if name not in PUBLIC and action not in allowed:
                    self.assertEqual(call(key), 403, (name, role))
                    refused.add(action)
        never_refused = {action for _, action, _ in self.routes()} - refused
        self.assertEqual(never_refused, {"public", "sign-in", "self:read", "self:write", "totp:write", "status:read",
                                         "usage:read"})

    def test_rpcs_refuse_invalid_foreign_and_insufficient_credentials(self):
        client = Grpc(self.p.port)
        self.addCleanup(client.close)
        services = [name for name in client.database.get_services() if not name.startswith("grpc.")]
        self.assertIn("pinfold.v1.Pins", services)
        denied = {**self.foreign, "metrics key": self.p.owner_key("acme", "metrics")}
        for service in services:
            for method in client.pool.FindServiceByName(service).methods:
                name = f"{service}/{method.name}"
                request = {field.name: "x" for field in method.input_type.fields
                           if field.name in ("id", "peer") and field.type == field.TYPE_STRING}
                for status, credentials in (("UNAUTHENTICATED", self.invalid), ("PERMISSION_DENIED", denied)):
                    for kind, credential in credentials.items():
                        keys_only = service == "pinfold.v1.Workers" and "token" in kind
                        self.assertEqual(client.error(name, request, credential, pinfold_owner="acme")[0],
                                         "UNAUTHENTICATED" if keys_only else status,
                                         (name, kind))


if __name__ == "__main__":
    servers.main()
