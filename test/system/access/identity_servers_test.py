#!/usr/bin/env python3
"""Real Keycloak, OPA and Vault, with the example files in deploy/."""
import html
import http.client
import json
import re
import subprocess
import urllib.parse

import servers
from identity import FORM, Helper
from servers import ROOT, Pinfold, ask, cid_of, until

TOOL = ROOT / "tools/identity-server"


class Browser:
    """Follows redirects and submits forms on one server."""

    def __init__(self, port):
        self.port, self.cookies, self.page = port, {}, ""

    def open(self, url, fields=None):
        parts = urllib.parse.urlsplit(html.unescape(url))
        headers = {"Cookie": "; ".join(f"{name}={value}" for name, value in self.cookies.items()), **FORM}
        reply = ask(self.port, "POST" if fields else "GET", f"{parts.path}?{parts.query}",
                    urllib.parse.urlencode(fields) if fields else None, headers)
        self.cookies |= dict(line.split(";")[0].split("=", 1) for line in reply.headers.get_all("Set-Cookie", []))
        self.page = reply.body.decode()
        if reply.status in (302, 303):
            self.open(reply.headers["Location"])

    def submit(self, **fields):
        hidden = dict(re.findall(r'type="hidden" name="(\w+)" value="(.*?)"', self.page))
        self.open(re.search(r'<form[^>]* action="(.*?)"', self.page)[1], hidden | fields)


class Keycloak(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        realm = json.loads((ROOT / "deploy/keycloak/realm.json").read_text())
        realm["clients"][0]["directAccessGrantsEnabled"] = True
        realm["users"] = [
            {"username": name, "enabled": True, "email": f"{name}@example.test", "firstName": name, "lastName": name,
             "credentials": [{"type": "password", "value": "secret"}], "realmRoles": roles}
            for name, roles in (("alice", ["pinfold-user"]), ("bob", ["pinfold-operator"]), ("eve", []))]
        (cls.dir / "realm.json").write_text(json.dumps(realm))
        cls.keycloak = Helper(cls.dir / "keycloak.log",
                              lambda port: [TOOL, "keycloak", str(port), cls.dir, cls.dir / "realm.json"],
                              "/realms/pinfold/.well-known/openid-configuration", patience=1200)
        cls.addClassCleanup(cls.keycloak.stop)
        cls.p = Pinfold(cls.dir, [servers.FakeKubo().url], auth_oidc_issuer=f"{cls.keycloak.url}/realms/pinfold",
                        auth_oidc_audience="pinfold", auth_oidc_name="corp", auth_oidc_client_id="pinfold-cli",
                        auth_oidc_roles_claims="realm_access.roles", auth_oidc_cooldown="1s",
                        auth_oidc_role_map="pinfold-user=owner-admin,pinfold-operator=operator,pinfold-admin=admin").start()

    def tokens(self, user, realm="pinfold", client="pinfold-cli", password="secret"):
        return self.keycloak.form(f"/realms/{realm}/protocol/openid-connect/token", grant_type="password",
                                  client_id=client, username=user, password=password, scope="openid")

    def test_roles_are_mapped_and_only_access_tokens_of_the_realm_count(self):
        for user, pin, drift in (("alice", 202, 403), ("bob", 403, 200), ("eve", 403, 403)):
            token = self.tokens(user)["access_token"]
            self.assertEqual((self.p.ask("POST", "/pins", {"cid": cid_of(user)}, token).status,
                              self.p.ask("GET", "/v1/drift", key=token).status), (pin, drift), user)
        alice, master = self.tokens("alice"), self.tokens("admin", "master", "admin-cli", "admin")
        for token in (alice["id_token"], alice["refresh_token"], master["access_token"]):
            self.assertEqual(self.p.ask("GET", "/v1/auth/whoami", key=token).status, 401)

    def test_a_rotated_key_is_fetched(self):
        old = self.tokens("alice")["access_token"]
        admin = self.tokens("admin", "master", "admin-cli", "admin")["access_token"]
        provider = {"name": "next", "providerId": "rsa-generated", "providerType": "org.keycloak.keys.KeyProvider",
                    "config": {"priority": ["1000"]}}
        reply = ask(self.keycloak.port, "POST", "/admin/realms/pinfold/components", json.dumps(provider),
                    {"Authorization": f"Bearer {admin}", "Content-Type": "application/json"})
        self.assertEqual(reply.status, http.client.CREATED, reply.body)
        new = self.tokens("alice")["access_token"]
        self.assertNotEqual(old.split(".")[0], new.split(".")[0])
        until(lambda: self.p.ask("GET", "/v1/pins", key=new).status == 200, "the new key is accepted")
        self.assertEqual(self.p.ask("GET", "/v1/pins", key=old).status, 200)

    def test_login_by_the_device_flow(self):
        login = subprocess.Popen([servers.PROGRAM, "login"], env=self.p.env(key=False), text=True,
                                 stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(servers.end_process, login)
        browser = Browser(self.keycloak.port)
        browser.open(login.stderr.readline().split()[-1])
        browser.submit(username="alice", password="secret")
        browser.submit(accept="Yes")
        _, errors = login.communicate(timeout=servers.PATIENCE)
        self.assertEqual(login.returncode, 0, errors)
        self.assertRegex(self.p.cli("auth", "whoami", PINFOLD_KEY=None).stdout, r"(?s)oidc:corp:.*owner-admin")


class Opa(servers.Story):
    def test_opa_narrows_what_roles_allow_and_fails_closed(self):
        opa = Helper(self.dir / "opa.log", lambda port: [
            TOOL, "opa", "run", "--server", "--disable-telemetry", "--addr", f"127.0.0.1:{port}",
            ROOT / "deploy/opa/pinfold.rego"], "/health")
        self.addCleanup(opa.stop)
        kubo = self.fake()
        p = Pinfold(self.dir, [kubo.url], auth_opa_url=f"{opa.url}/v1/data/pinfold/decision",
                    auth_opa_timeout="30s").start()
        key = p.owner_key("acme")
        refused = p.ask("POST", "/v1/pins", {"cid": cid_of(1), "replicas": 3}, key)
        self.assertEqual((refused.status, refused.json["detail"]),
                         (403, "OPA denies this: pins with more than two replicas need the tag approved"))
        p.unpin(p.pin(cid_of(1), key, replicas=3, tags=["approved"]), key)
        self.assertEqual(p.ask("GET", "/v1/keys", key=key).status, 403, "OPA cannot widen a role")

        undefined = Pinfold(self.dir / "undefined", [kubo.url], auth_opa_url=f"{opa.url}/v1/data/typo",
                            auth_opa_timeout="30s").start()
        self.assertEqual(undefined.ask("GET", "/v1/pins").status, 403)
        opa.stop()
        self.assertEqual([p.ask("GET", path).status for path in ("/v1/pins", "/metrics")], [503, 200])


class Vault(servers.Story):
    def test_peppers_come_from_vault_and_survive_its_outage(self):
        vault = Helper(self.dir / "vault.log", lambda port: [
            TOOL, "vault", "server", "-dev", "-dev-no-store-token", "-dev-root-token-id=test-token",
            f"-dev-listen-address=127.0.0.1:{port}"], "/v1/sys/health")
        self.addCleanup(vault.stop)

        def put(**secrets):
            return ask(vault.port, "POST", "/v1/secret/data/pinfold", json.dumps({"data": secrets}),
                       {"X-Vault-Token": "test-token"}).status == 200

        until(lambda: put(pepper_1="1" * 32), "the KV engine is mounted")
        token = self.dir / "token"
        token.write_text("wrong-token\n")
        p = Pinfold(self.dir, [self.fake().url], auth_vault_url=f"{vault.url}/v1/secret/data/pinfold",
                    auth_vault_token_file=str(token), auth_secrets_refresh="1s")
        self.assertEqual(p.start(wait=False).process.wait(servers.PATIENCE), 1)
        self.assertIn("HTTP status 403", p.tail())
        token.write_text("test-token\n")
        p.start()
        self.assertEqual(p.ask("GET", "/v1/keys").json["keys"][0]["pepper_version"], 1)
        self.assertTrue(put(pepper_1="1" * 32, pepper_2="2" * 32))
        until(lambda: p.ask("GET", "/v1/keys").json["keys"][0]["pepper_version"] == 2, "the key is rehashed")
        vault.stop()
        until(lambda: p.log.read_text().count("cannot load the secrets") > 1, "a reload has failed")
        p.pin(cid_of(1), p.owner_key("acme"))
        self.assertNotRegex(p.log.read_text(), "-token|2222")

    def test_the_token_is_renewed_and_a_kv_v1_secret_may_have_a_ttl(self):
        vault = Helper(self.dir / "vault-v1.log", lambda port: [
            TOOL, "vault", "server", "-dev", "-dev-kv-v1", "-dev-no-store-token", "-dev-root-token-id=test-token",
            f"-dev-listen-address=127.0.0.1:{port}"], "/v1/sys/health")
        self.addCleanup(vault.stop)

        def call(path, **body):
            return ask(vault.port, "POST", f"/v1/{path}", json.dumps(body), {"X-Vault-Token": "test-token"})

        until(lambda: call("secret/pinfold", pepper_1="1" * 32, ttl="1h").status == 204, "the KV engine is mounted")
        call("sys/policy/pinfold", policy='path "secret/pinfold" { capabilities = ["read"] }')
        token = call("auth/token/create", policies=["pinfold"], ttl="10m").json["auth"]["client_token"]
        (self.dir / "renewable").write_text(token)
        p = Pinfold(self.dir / "v1", [self.fake().url], auth_vault_url=f"{vault.url}/v1/secret/pinfold",
                    auth_vault_token_file=str(self.dir / "renewable"), auth_secrets_refresh="1s").start()
        self.addCleanup(p.kill)

        def renewed_at():
            return call("auth/token/lookup", token=token).json["data"].get("last_renewal_time")

        first = until(renewed_at, "the token is renewed")
        until(lambda: renewed_at() > first, "it is renewed again")
        failures = b'secrets_failures_total{operation="renew_token"} '
        self.assertIn(failures + b"0", p.ask("GET", "/metrics").body)
        call("auth/token/revoke", token=token)
        until(lambda: failures + b"0" not in p.ask("GET", "/metrics").body, "the failure is counted")
        self.assertIn("cannot renew the Vault token", p.log.read_text())
        self.assertNotIn(token, p.log.read_text())


if __name__ == "__main__":
    servers.main()
