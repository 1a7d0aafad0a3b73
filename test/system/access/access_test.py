#!/usr/bin/env python3
"""Roles, policies, sessions, the second factor and peppers, with API keys as the subjects."""
import json

import servers
from identity import records, totp
from servers import Pinfold, cid_of, until


def subject(key):
    return "key:" + key.split("_")[2]


class Access(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.kubo = servers.FakeKubo()
        cls.cluster_port = servers.free_port()
        cls.p = Pinfold(cls.dir, [cls.kubo.url], auth_trusted_proxies="127.0.0.0/8", auth_hide_node_usage="true",
                        ipfs_cluster_listen=f"127.0.0.1:{cls.cluster_port}").start()
        cls.p.settle()

    def setUp(self):
        self.owner = self._testMethodName
        self.key = self.p.owner_key(self.owner)

    def member(self, role, *where):
        """A key without rights of its own that has one role."""
        key = self.p.owner_key("staff", "metrics")
        self.p.cli("role", "add", subject(key), role, *(where or ("--owner", self.owner)))
        return key

    def ask(self, method, path, body=None, key=None, **more):
        return self.p.ask(method, path, body, key or self.key, {"Pinfold-Owner": self.owner}, **more)

    def policy(self, **policy):
        self.p.cli("policy", "set", "-", "--owner", self.owner, stdin=json.dumps(policy))

    def test_each_role_allows_its_own_work(self):
        calls = {"read": ("GET", "/v1/pins"), "pin": ("POST", "/v1/pins", {"cid": cid_of("role")}),
                 "key": ("POST", "/v1/keys", {"scope": "read"}), "audit": ("GET", "/v1/audit"),
                 "usage": ("GET", "/v1/usage"), "drift": ("GET", "/v1/drift"), "policy": ("PUT", "/v1/policy", {})}
        for role, where, expected in (
                ("viewer", (), "read usage"), ("pinner", (), "read pin usage"), ("billing", (), "usage"),
                ("owner-admin", (), "read pin key audit usage"), ("auditor", (), "audit usage"),
                ("operator", ("--all-owners",), "usage drift"), ("admin", ("--all-owners",), " ".join(calls))):
            key = self.member(role, *where)
            allowed = [name for name, call in calls.items() if self.ask(*call, key=key).status != 403]
            self.assertEqual(" ".join(allowed), expected, role)

    def test_an_owner_admin_manages_its_keys_but_cannot_gain_rights(self):
        boss = self.member("owner-admin")
        made = self.ask("POST", "/v1/keys", {"scope": "write"}, boss).json
        self.assertEqual(self.ask("POST", f"/v1/keys/{made['id']}/rotate", key=boss).status, 200)
        admin = self.p.owner_key(self.owner, "admin").split("_")[2]
        self.p.cli("role", "add", f"key:{made['id']}", "viewer", "--owner", "rival")
        rotated = self.ask("POST", f"/v1/keys/{made['id']}/rotate", key=boss).json["key"]
        self.assertEqual(self.p.ask("GET", "/v1/pins", key=rotated, headers={"Pinfold-Owner": "rival"}).status, 403)
        for call in (("POST", "/v1/keys", {"scope": "admin"}), ("POST", "/v1/keys", {"scope": "metrics"}),
                     ("POST", "/v1/keys", {"scope": "read", "owner": "rival"}), ("GET", "/v1/keys?all_owners=true"),
                     ("POST", f"/v1/keys/{admin}/rotate"), ("DELETE", f"/v1/keys/{admin}"),
                     ("GET", "/v1/audit?all_owners=true"),
                     ("PATCH", f"/v1/members/{subject(boss)}?all_owners=true", {"add": ["admin"]}),
                     ("DELETE", f"/v1/auth/totp?subject=key:{admin}")):
            self.assertEqual(self.ask(*call, key=boss).status, 403, call)
        self.assertEqual(self.ask("PATCH", f"/v1/members/{subject(boss)}", {"add": ["admin"]}, boss).status, 400)
        self.assertEqual(self.ask("DELETE", f"/v1/keys/{self.p.key.split('_')[2]}", key=boss).status, 404)
        self.assertEqual(self.ask("GET", "/v1/members", key=boss).json["members"],
                         [{"subject": subject(boss), "owner": self.owner, "roles": ["owner-admin"]}])

    def test_caps_hold_on_every_way_in(self):
        self.policy(max_replicas=2)
        cid, pin = cid_of("capped"), self.p.pin(cid_of("fine"), self.key, replicas=2)
        three = {"cid": cid, "meta": {"pinfold.replicas": "3"}}
        for call in (("POST", "/v1/pins", {"cid": cid, "replicas": 3}), ("POST", "/pins", three),
                     ("POST", f"/pins/{pin}", three), ("PATCH", f"/v1/pins/{pin}", {"replicas": 3}),
                     ("POST", "/pins", {"cid": cid, "meta": {"pinfold.replicas": "all"}})):
            self.assertEqual(self.ask(*call).status, 403, call)
        lines = f'{{"cid":"{cid}","replicas":3}}\n{{"cid":"{cid_of("bulk")}"}}\n'
        self.assertEqual([line["status"] for line in self.ask("POST", "/v1/bulk/create", raw=lines).lines], [403, 202])
        bearer = {"Authorization": f"Bearer {self.key}", "Content-Type": "multipart/form-data; boundary=x"}
        self.assertEqual(servers.ask(self.p.port, "POST", "/v1/add?replicas=3", "", bearer).status, 403)
        self.assertEqual(servers.ask(self.cluster_port, "POST", f"/pins/{cid}?replication=3", "", bearer).status, 403)
        self.p.cli("owner", "set", self.owner, "--replicas", "3")
        until(lambda: self.ask("POST", "/pins", {"cid": cid_of("default")}).status == 403, "defaults count too")
        self.assertEqual(self.p.ask("GET", "/v1/pins", key=self.key, cid=cid).json["pins"], [])
        self.assertIn(cid, [record.get("target") for record in records(self.p, "--denied")])

    def test_rules_protect_pins_and_can_i_explains_them(self):
        held = self.p.pin(cid_of("held"), self.key, tags=["hold"])
        self.policy(allow_cids=[cid_of("listed")], rules=[
            {"id": "hold", "actions": ["pins:delete"], "when": [{"attr": "tags", "op": "has", "value": "hold"}]}])
        self.assertEqual(self.ask("DELETE", f"/v1/pins/{held}").status, 403)
        self.assertEqual(self.ask("POST", f"/pins/{held}", {"cid": cid_of("listed")}).status, 403)
        self.p.unpin(self.p.pin(cid_of("listed"), self.key), self.key)
        for args, code, words in ((["pins:write", cid_of("listed")], 0, "yes: pinner allows pins:write"),
                                  (["pins:write", cid_of("other")], 1, "rule allow_cids requires cid in"),
                                  (["keys:write"], 1, "a role that allows keys:write")):
            self.assertIn(words, self.p.cli("auth", "can-i", *args, code=code, PINFOLD_KEY=self.key).stdout)
        refused = self.p.cli("policy", "set", "-", stdin='{"rules":[{"id":"a","actions":["pin"]}]}', code=1)
        self.assertIn('rules[0]: unknown action "pin"', refused.stderr)

    def test_the_source_network_is_the_client_behind_trusted_proxies(self):
        self.policy(allow_networks=["192.0.2.0/24"])
        for forwarded, status in (("192.0.2.7", 200), ("203.0.113.1, 192.0.2.7, 127.0.0.9", 200), ("", 403),
                                  ("192.0.2.7, 203.0.113.1", 403), ("192.0.2.7, garbage", 403)):
            reply = self.p.ask("GET", "/v1/pins", key=self.key, headers={"X-Forwarded-For": forwarded})
            self.assertEqual(reply.status, status, forwarded)
        self.p.cli("policy", "rm", "--owner", self.owner)
        self.assertEqual(self.ask("GET", "/v1/pins").status, 200)

    def test_a_block_rule_sees_through_ports_and_fails_closed(self):
        self.policy(rules=[{"id": "block", "when": [{"attr": "network", "op": "in", "value": "192.0.2.0/24"}]}])
        for forwarded, status in (("192.0.2.7:50123", 403), ("[2001:db8::1]:443", 200), ("unknown", 403)):
            headers = {"X-Forwarded-For": forwarded, "Forwarded": "for=203.0.113.1"}
            self.assertEqual(self.p.ask("GET", "/v1/pins", key=self.key, headers=headers).status, status, forwarded)

    def test_node_usage_is_hidden_from_tenants(self):
        peer = self.ask("GET", "/v1/peers").json["peers"][0]
        self.assertFalse({"free_bytes", "used_bytes", "foreign_pins"} & set(peer))
        bearer = {"Authorization": f"Bearer {self.key}"}
        self.assertEqual(servers.ask(self.cluster_port, "GET", "/monitor/metrics/freespace", None, bearer).json, [])

    def test_a_session_ends_with_its_key_and_cannot_be_prolonged(self):
        first = self.ask("POST", "/v1/sessions").json
        self.assertEqual(self.ask("POST", "/v1/sessions", key=first["token"]).json["expires"], first["expires"])
        colleague = self.p.owner_key(self.owner)
        self.assertEqual(self.ask("GET", "/v1/sessions", key=colleague).json["sessions"], [])
        self.assertEqual(self.ask("DELETE", f"/v1/sessions/{first['id']}", key=colleague).status, 404)
        self.assertEqual(len(self.ask("GET", "/v1/sessions", key=self.member("owner-admin")).json["sessions"]), 2)
        wrong = first["token"][:-1] + ("1" if first["token"].endswith("0") else "0")
        self.assertEqual([self.ask("GET", "/v1/pins", key=key).status for key in (first["token"], wrong)], [200, 401])
        self.p.cli("key", "revoke", self.key.split("_")[2])
        self.assertEqual(self.ask("GET", "/v1/pins", key=first["token"]).status, 401)

    def test_totp_guards_sessions_and_sensitive_actions(self):
        boss = self.member("owner-admin")
        secret = json.loads(self.p.cli("totp", "enable", "--json", PINFOLD_KEY=boss).stdout)["secret"]
        first, second = totp(secret), totp(secret, 1)
        recovery = self.p.cli("totp", "confirm", first, PINFOLD_KEY=boss).stdout.split()
        self.assertEqual(self.ask("GET", "/v1/pins", key=boss).status, 200)
        for call in (("POST", "/v1/keys", {"scope": "read"}), ("POST", "/v1/sessions"), ("DELETE", "/v1/auth/totp"),
                     ("DELETE", "/v1/sessions/of-another-member")):
            self.assertEqual(self.ask(*call, key=boss).json["code"], "step_up_required", call)

        def sign_in(code):
            return self.ask("POST", "/v1/sessions", {"code": code}, boss)

        self.assertEqual(self.ask("POST", "/v1/keys", {"scope": "read"}, sign_in(second).json["token"]).status, 201)
        self.assertEqual([sign_in(code).status for code in (second, recovery[0], recovery[0])], [401, 201, 401])
        for _ in range(4):
            sign_in("guess")
        self.assertIn("too many wrong codes", sign_in(recovery[1]).json["detail"])
        self.p.cli("totp", "disable", subject(boss))
        self.assertEqual(self.ask("POST", "/v1/sessions", key=boss).status, 201)

    def test_peppers_rotate_and_keys_are_rehashed_on_use(self):
        p, secrets = Pinfold(self.dir / "peppers", [self.kubo.url]).start(), self.dir / "secrets.json"
        self.addCleanup(p.kill)
        used, idle = p.owner_key("used"), p.owner_key("idle")

        def versions():
            keys = p.ask("GET", "/v1/keys?all_owners=true").json["keys"]
            return {key["owner"]: key["pepper_version"] for key in keys}

        def works(key):
            return p.ask("GET", "/v1/pins", key=key).status == 200

        p.stop()
        secrets.write_text(json.dumps({"pepper_1": "1" * 32}))
        p.command += ["--auth-secrets-file", str(secrets), "--auth-secrets-refresh", "1s"]
        p.start()
        left_behind = p.owner_key("left")
        self.assertTrue(works(used))
        self.assertEqual(versions(), {"admin": 1, "used": 1, "idle": 0, "left": 1})
        secrets.write_text('{"pepper_1": "s3cr3t-and-broken')
        until(lambda: "cannot load the secrets" in p.log.read_text(), "the broken file is noticed")
        self.assertNotIn("s3cr3t", p.log.read_text())
        secrets.write_text(json.dumps({"pepper_1": "1" * 32, "pepper_2": "2" * 32}))
        until(lambda: works(used) and versions() == {"admin": 2, "used": 2, "idle": 0, "left": 1}, "keys are rehashed")
        p.stop()
        secrets.write_text(json.dumps({"pepper_2": "2" * 32}))
        p.start()
        self.assertEqual([works(key) for key in (used, idle, left_behind)], [True, True, False])


if __name__ == "__main__":
    servers.main()
