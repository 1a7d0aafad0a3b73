"""A grant never harms its subject, and a right that was taken away cannot be used by another route."""

import http.server
import json
import threading
import time

import servers
from grpc_client import Grpc, worker_name
from identity import Issuer, totp
from servers import Pinfold, cid_of, until
from tenants import WALLET_URL, Tenant, Wallet, audit, grant, key_id, new_key, sign_in, subject


class Grants(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.issuer, cls.cluster_port = Issuer(cls.dir), servers.free_port()
        cls.p = Pinfold(
            cls.dir,
            [servers.FakeKubo().url],
            auth_wallet_url=WALLET_URL,
            auth_oidc_issuer=cls.issuer.url,
            auth_oidc_audience="pinfold",
            auth_oidc_name="corp",
            auth_oidc_default_role="pinner",
            ipfs_cluster_listen=f"127.0.0.1:{cls.cluster_port}",
        ).start()

    def setUp(self):
        self.a, self.b = (Tenant(self.p, f"{name}-{self._testMethodName}") for name in "ab")

    def works(self, *credentials):
        return [self.p.ask("GET", "/v1/auth/whoami", key=one).status == 200 for one in credentials]

    def session(self, credential):
        return self.p.ask("POST", "/v1/sessions", key=credential).json

    def set_policy(self, tenant, *rules):
        reply = self.p.ask("PUT", "/v1/policy", {"rules": rules}, headers={"Pinfold-Owner": tenant.name})
        self.assertEqual(reply.status, 200, reply.body)

    def test_an_owner_revokes_its_key_whatever_roles_others_gave_it(self):
        key = new_key(self.p, self.b.name)
        self.assertEqual(self.a.ask("PATCH", f"/v1/members/{subject(key)}", {"add": ["viewer"]}).status, 200)
        self.assertEqual(self.b.ask("DELETE", f"/v1/keys/{key_id(key)}").status, 204)
        self.assertEqual(self.works(key), [False])

    def test_a_rotation_drops_the_roles_that_the_caller_could_not_grant(self):
        key, shared = new_key(self.p, self.b.name), "shared-" + self.b.name
        grant(self.p, subject(self.b.key), "owner-admin", shared)
        for role, owner in (("viewer", self.a.name), ("auditor", self.b.name), ("pinner", shared), ("operator", None)):
            grant(self.p, subject(key), role, owner)

        def owners(reply):
            self.assertEqual(reply.status, 200, reply.body)
            found = self.p.ask("GET", "/v1/auth/whoami", key=reply.json["key"]).json["memberships"]
            return {one.get("owner") for one in found}

        by_admin = self.p.ask("POST", f"/v1/keys/{key_id(key)}/rotate")
        self.assertEqual(owners(by_admin), {self.a.name, self.b.name, shared, None})
        by_owner = self.b.ask("POST", f"/v1/keys/{key_id(key)}/rotate")
        self.assertEqual(owners(by_owner), {self.b.name, shared})
        self.assertEqual({one.get("owner") for one in by_owner.json["dropped_memberships"]}, {self.a.name, None})
        self.assertIn("was viewer now none", audit(self.p, self.a.key, action="members:write")[-1]["target"])

    def test_a_rotation_tells_another_owner_nothing_about_the_caller(self):
        key = new_key(self.p, self.b.name)
        grant(self.p, subject(key), "viewer", self.a.name)
        self.b.ask("POST", f"/v1/keys/{key_id(key)}/rotate")
        record = audit(self.p, self.a.key, action="members:write")[-1]
        self.assertIn("was viewer now none", record["target"])
        self.assertEqual({"subject", "address", "session", "method"} & set(record), set())
        self.assertIn(f"roles for {self.a.name}", audit(self.p, self.b.key, action="keys:write")[-1]["target"])

    def test_an_admin_sets_the_default_owner_of_a_did(self):
        wallet = Wallet(self.issuer, "moves")
        path = f"/v1/members/{wallet.did}"
        self.a.ask("PATCH", path, {"add": ["pinner"]})
        self.assertEqual(self.b.ask("PATCH", path, {"add": ["pinner"], "default": True}).status, 403)
        self.assertEqual(wallet.login(self.p).json["owner"], self.a.name)
        self.p.cli("role", "add", wallet.did, "pinner", "--owner", self.b.name, "--default")
        self.assertEqual(wallet.login(self.p).json["owner"], self.b.name)
        refused = self.p.cli("role", "add", subject(self.a.key), "viewer", "--default", code=1)
        self.assertIn("only for a DID", refused.stderr)

    def test_the_first_membership_stays_the_default(self):
        wallet = Wallet(self.issuer, "first")
        self.b.ask("PATCH", f"/v1/members/{wallet.did}", {"add": ["pinner"]})
        self.a.ask("PATCH", f"/v1/members/{wallet.did}", {"add": ["pinner"]})
        self.assertEqual(wallet.login(self.p).json["owner"], self.b.name)
        grant(self.p, wallet.did, "auditor")
        self.assertEqual(wallet.login(self.p).json["owner"], self.b.name)
        self.p.ask("DELETE", f"/v1/members/{wallet.did}?all_owners=true")

        self.b.ask("DELETE", f"/v1/members/{wallet.did}")
        self.assertEqual(wallet.login(self.p).status, 401, "no other membership inherits the default")
        self.assertEqual(wallet.login(self.p, owner=self.a.name).json["owner"], self.a.name)
        self.a.ask("DELETE", f"/v1/members/{wallet.did}")
        self.a.ask("PATCH", f"/v1/members/{wallet.did}", {"add": ["viewer"]})
        self.assertEqual(wallet.login(self.p).json["owner"], self.a.name, "a subject without memberships starts anew")

    def test_a_membership_does_not_move_an_oidc_user(self):
        self.a.ask("PATCH", "/v1/members/oidc:corp:stays", {"add": ["pinner"]})
        self.assertEqual(self.session(self.issuer.token(sub="stays"))["owner"], "oidc:corp:stays")

    def test_only_an_admin_removes_roles_for_all_owners(self):
        grant(self.p, subject(self.a.key), "owner-admin")
        grant(self.p, subject(self.b.key), "admin")
        path = f"/v1/members/{subject(self.b.key)}?all_owners=true"
        self.assertEqual(self.a.ask("PATCH", path, {"remove": ["admin"]}).status, 403)
        self.assertEqual(self.a.ask("DELETE", path).status, 403)
        self.assertEqual(self.p.ask("DELETE", path).status, 204)

    def test_an_earlier_expiry_needs_the_right_to_delete(self):
        forever, cid = self.p.pin(cid_of("forever"), self.a.key), cid_of("day")
        day = self.p.pin(cid, self.a.key, ttl="24h")
        self.set_policy(self.a, {"id": "keep", "actions": ["pins:delete"]})
        for pin, change, status in (
            (forever, {"ttl": "1000h"}, 403),
            (day, {"ttl": "1s"}, 403),
            (day, {"name": "renamed"}, 200),
            (day, {"ttl": "48h"}, 200),
            (day, {"expires": None}, 200),
        ):
            self.assertEqual(self.a.ask("PATCH", f"/v1/pins/{pin}", change).status, status, change)
        bearer = {"Authorization": f"Bearer {self.a.key}"}
        self.assertEqual(servers.ask(self.cluster_port, "POST", f"/pins/{cid}?expire-in=1h", "", bearer).status, 403)
        self.assertEqual(self.a.ask("POST", f"/pins/{day}", {"cid": cid}).status, 403)

    def test_a_session_ends_with_the_session_that_it_came_from(self):
        root = self.session(self.a.key)
        middle = self.session(root["token"])
        leaf = self.session(middle["token"])
        links = [self.p.ask("POST", "/v1/auth/links", key=leaf["token"]).json for _ in range(2)]
        linked = sign_in(self.p, "redeem", {"token": links[0]["token"]}).json
        self.assertEqual(self.a.ask("DELETE", f"/v1/sessions/{middle['id']}").status, 204)
        self.assertEqual(self.works(*(one["token"] for one in (root, leaf, linked))), [True, False, False])
        self.assertEqual(sign_in(self.p, "redeem", {"token": links[1]["token"]}).status, 401)
        self.assertEqual([one["id"] for one in self.a.ask("GET", "/v1/sessions").json["sessions"]], [root["id"]])

    def test_the_console_steps_up_without_leaving_its_old_session_usable(self):
        first = self.session(self.a.key)
        secret = self.a.ask("POST", "/v1/auth/totp").json["secret"]
        codes = self.a.ask("POST", "/v1/auth/totp/confirm", {"code": totp(secret)}).json["recovery_codes"]
        console = {"Pinfold-Console": "1"}
        cookie = self.a.ask("POST", "/v1/sessions", {"code": codes[0]}, headers=console).headers["Set-Cookie"]
        old = console | {"Cookie": cookie.split(";")[0]}
        old_id = self.p.ask("GET", "/v1/auth/whoami", key="", headers=old).json["session"]
        cookie = self.p.ask("POST", "/v1/sessions", {"code": codes[1]}, "", old).headers["Set-Cookie"]
        new = console | {"Cookie": cookie.split(";")[0]}

        def statuses():
            return [self.p.ask("GET", "/v1/pins", key="", headers=headers).status for headers in (old, new)]

        self.assertEqual(statuses(), [401, 200])
        self.assertEqual(self.p.ask("DELETE", f"/v1/sessions/{old_id}", key=first["token"]).status, 204)
        self.assertEqual(statuses(), [401, 401])

    def test_a_session_ends_with_the_secret_that_it_came_from(self):
        def rotate(key, overlap):
            return self.a.ask("POST", f"/v1/keys/{key_id(key)}/rotate", {"overlap": overlap}).json["key"]

        first = new_key(self.p, self.a.name)
        before = self.session(first)["token"]
        second = rotate(first, "1h")
        during, fresh = self.session(first)["token"], self.session(second)["token"]
        self.assertEqual(self.works(before, during, fresh), [True, True, True])
        third = rotate(second, "0s")
        newest = self.session(third)["token"]
        self.assertEqual(self.works(before, during, fresh, newest), [False, False, False, True])
        rotate(third, "1s")
        self.assertEqual(self.works(before, during, fresh), [False] * 3, "a later overlap revives none")
        until(lambda: self.works(newest) == [False], "the overlap has ended")

    def test_an_admin_revokes_the_tokens_of_a_subject(self):
        now = int(time.time())
        old, recent = (self.issuer.token(sub="leaked", iat=now - age) for age in (100, 10))
        undated, other = self.issuer.token(sub="leaked", iat=None), self.issuer.token(sub="other", iat=now - 100)
        sessions = [self.session(token)["token"] for token in (old, recent)]
        sessions.append(self.session(sessions[0])["token"])
        self.assertEqual(self.a.ask("POST", "/v1/auth/revocations", {"subject": "oidc:corp:leaked"}).status, 403)
        before = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(now - 50))
        self.p.cli("auth", "revoke", "oidc:corp:leaked", "--before", before)
        self.assertEqual(self.works(old, recent, undated, other), [False, True, False, True])
        self.assertEqual(self.works(*sessions), [False, True, False])
        self.p.cli("auth", "revoke", "oidc:corp:leaked")
        self.p.cli("auth", "revoke", "oidc:corp:leaked", "--before", before)
        self.assertEqual(self.works(recent, sessions[1]), [False, False], "an earlier time restores nothing")
        future = self.p.cli("auth", "revoke", "oidc:corp:leaked", "--before", "2999-01-01T00:00:00Z", code=1)
        self.assertIn("future", future.stderr)

    def test_revoking_the_tokens_of_a_key_says_that_the_key_stays(self):
        out = self.p.cli("auth", "revoke", subject(self.a.key))
        self.assertIn(f"pinfold key revoke {key_id(self.a.key)}", out.stderr)

    def test_the_expiry_of_a_token_ends_no_session(self):
        made = {}

        def sign_in_just_in_time():  # a token is accepted for a minute after its expiry
            made["token"] = self.issuer.token(sub="expiring", iat=int(time.time()) - 99, exp=int(time.time()) - 57)
            made["session"] = self.session(made["token"]).get("token")
            return made["session"]

        until(sign_in_just_in_time, "it has a session")
        until(lambda: self.works(made["token"]) == [False], "the token has expired")
        self.assertEqual(self.works(made["session"]), [True])

    def test_keys_have_no_parent(self):
        token = self.issuer.token(sub="brief", exp=int(time.time()) + 3600)
        grant(self.p, "oidc:corp:brief", "owner-admin", "oidc:corp:brief")
        session = self.session(token)
        key = self.p.ask("POST", "/v1/keys", {"scope": "read"}, session["token"]).json["key"]
        self.p.cli("auth", "revoke", "oidc:corp:brief")
        self.assertEqual(self.works(session["token"], key), [False, True])

    def test_a_replay_by_another_subject_needs_the_right_to_end_the_pin(self):
        barred, colleague = (new_key(self.p, self.a.name) for _ in range(2))
        first, second, free = (self.p.pin(cid_of(n), self.a.key, name=n) for n in ("prod", "prod2", "test"))
        when = [
            {"attr": "subject", "op": "in", "value": subject(barred)},
            {"attr": "name", "op": "prefix", "value": "prod"},
        ]
        self.set_policy(self.a, {"id": "prod", "actions": ["pins:delete"], "when": when})
        for call, ok in (
            (("PATCH", f"/v1/pins/{first}", {"ttl": "1h"}), 200),
            (("POST", f"/pins/{second}", {"cid": cid_of("next")}), 202),
            (("DELETE", f"/v1/pins/{first}", None), 204),
        ):
            keys = (barred, self.a.key, barred, self.a.key, colleague)
            statuses = [self.p.ask(*call, key, {"Idempotency-Key": "k"}).status for key in keys]
            self.assertEqual(statuses, [403, ok, 403, ok, ok], call)
        own = [self.p.ask("DELETE", f"/v1/pins/{free}", None, barred, {"Idempotency-Key": "own"}) for _ in range(2)]
        self.assertEqual([reply.status for reply in own], [204, 204])

    def test_a_repeated_key_creation_for_a_second_owner_says_that_it_succeeded(self):
        grant(self.p, subject(self.a.key), "owner-admin", self.b.name)
        call = ("POST", "/v1/keys", {"owner": self.b.name, "scope": "read"}, self.a.key, {"Idempotency-Key": "k"})
        self.assertEqual([self.p.ask(*call).status for _ in range(2)], [201, 409])

    def test_a_replay_needs_the_rights_of_the_original_call(self):
        grant(self.p, subject(self.a.key), "billing", self.a.name)
        headers = {"Pinfold-Owner": self.a.name, "Idempotency-Key": "k"}
        call = ("PATCH", "/v1/account", {"email": "a@example.com"})
        self.assertEqual(self.p.ask(*call, headers=headers).status, 200)
        self.assertEqual(self.a.ask(*call, headers=headers).status, 403)
        self.assertEqual(self.p.ask(*call, headers=headers).headers["Idempotency-Replayed"], "true")

        barred, call = new_key(self.p, self.a.name), ("POST", "/v1/pins", {"cid": cid_of("k"), "name": "prod"})
        when = [
            {"attr": "subject", "op": "in", "value": subject(barred)},
            {"attr": "name", "op": "in", "value": "prod"},
        ]
        self.set_policy(self.a, {"id": "prod", "when": when})
        statuses = [self.p.ask(*call, key, headers).status for key in (self.a.key, barred, self.a.key)]
        self.assertEqual(statuses, [202, 403, 202])


class Opa(http.server.BaseHTTPRequestHandler):
    """Answers workers with the server's `result`, and allows everything else.  Without a result it fails."""

    def do_POST(self):
        asked = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["input"]
        body = json.dumps({"result": self.server.result if asked["action"] == "worker:call" else True}).encode()
        self.send_response(500 if self.server.result is None else 200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Workers(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.opa = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Opa)
        cls.opa.result = {"allow": False}
        threading.Thread(target=cls.opa.serve_forever, daemon=True).start()
        cls.p = Pinfold(
            cls.dir,
            [servers.FakeKubo().url],
            auth_opa_url=f"http://127.0.0.1:{cls.opa.server_port}/",
            auth_trusted_proxies="127.0.0.1/32",
        ).start()
        cls.grpc = Grpc(cls.p.port)
        cls.addClassCleanup(cls.grpc.close)

    def hello(self, key):
        return self.grpc.error("pinfold.v1.Workers/Hello", {}, key, **worker_name())[0]

    def refusals(self):
        return [(r.get("subject"), r["operation"], r["outcome"]) for r in audit(self.p, action="worker:call")]

    def test_refused_calls_are_audited(self):
        tenant, worker = new_key(self.p, "acme"), new_key(self.p, "ops", "worker")
        self.assertEqual([self.hello(key) for key in ("wrong", tenant)], ["UNAUTHENTICATED", "PERMISSION_DENIED"])
        refused = self.grpc.error("pinfold.v1.Workers/Poll", {}, worker, **worker_name("another store"))
        self.assertEqual(refused[0], "PERMISSION_DENIED")
        self.assertEqual(
            self.refusals()[-3:],
            [
                (None, "pinfold.v1.Workers/Hello", "unauthorized"),
                (subject(tenant), "pinfold.v1.Workers/Hello", "forbidden"),
                (subject(worker), "pinfold.v1.Workers/Poll", "forbidden"),
            ],
        )

    def test_only_rules_that_name_their_action_apply(self):
        key = new_key(self.p, "fleet", "worker")
        elsewhere = [{"attr": "network", "op": "in", "value": "192.0.2.0/24"}]

        def set_policy(**policy):
            self.assertEqual(self.p.ask("PUT", "/v1/policy", policy, headers={"Pinfold-Owner": "fleet"}).status, 200)

        set_policy(allow_networks=["192.0.2.0/24"], rules=[{"id": "all", "require": elsewhere}])
        self.grpc.start("pinfold.v1.Workers/Hello", {}, key, **worker_name())
        set_policy(rules=[{"id": "workers", "actions": ["worker:call"], "require": elsewhere}])
        key = new_key(self.p, "fleet", "worker")  # the decision about the first one is cached
        self.assertEqual(self.hello(key), "PERMISSION_DENIED")
        self.assertEqual(self.refusals()[-1][0], subject(key))

        self.opa.result = {"allow": False, "action": "worker:call"}
        self.addCleanup(setattr, self.opa, "result", {"allow": False})
        self.assertEqual(self.hello(new_key(self.p, "ops", "worker")), "PERMISSION_DENIED")

    def test_rules_and_records_see_the_address_behind_a_proxy(self):
        key, hello = new_key(self.p, "proxied", "worker"), "pinfold.v1.Workers/Hello"
        when = [{"attr": "network", "op": "in", "value": "192.0.2.0/24"}]
        policy = {"rules": [{"id": "block", "actions": ["worker:call"], "when": when}]}
        self.p.ask("PUT", "/v1/policy", policy, headers={"Pinfold-Owner": "proxied"})
        self.assertEqual(self.grpc.error(hello, {}, key, x_forwarded_for="192.0.2.7")[0], "PERMISSION_DENIED")
        self.assertEqual(audit(self.p, action="worker:call")[-1]["address"], "192.0.2.7")
        self.grpc.start(hello, {}, key, x_forwarded_for="198.51.100.7", **worker_name())

    def test_an_outage_of_opa_disconnects_no_worker(self):
        key = new_key(self.p, "ops", "worker")
        self.opa.result = None
        self.addCleanup(setattr, self.opa, "result", {"allow": False})
        self.grpc.start("pinfold.v1.Workers/Hello", {}, key, **worker_name())
        self.assertIn("keeping the last decision", self.p.log.read_text())


if __name__ == "__main__":
    servers.main()
