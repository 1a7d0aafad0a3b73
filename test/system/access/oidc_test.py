#!/usr/bin/env python3
"""Access tokens of a real OpenID Connect issuer: the npm package oidc-provider."""
import base64
import concurrent.futures
import hmac
import json
import re
import subprocess
import time

import servers
from identity import Issuer, b64, records
from servers import Pinfold, cid_of, until

HEADER = {"alg": "RS256", "kid": "RS256"}


class Oidc(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.issuer = Issuer(cls.dir)
        cls.addClassCleanup(cls.issuer.stop)
        cls.kubo = servers.FakeKubo()
        cls.p = cls.start("main", auth_oidc_roles_claims="realm_access.roles,https://example.com/groups",
                          auth_oidc_role_map="ops=operator,root=admin,sec=auditor@all,lead=owner-admin",
                          auth_oidc_owner_claim="tenant", auth_oidc_owner_map="t1=acme")

    @classmethod
    def start(cls, name, **options):
        p = Pinfold(cls.dir / name, [cls.kubo.url], auth_oidc_issuer=cls.issuer.url, auth_oidc_audience="pinfold",
                    auth_oidc_name="corp", auth_oidc_default_role="pinner", auth_oidc_client_id="cli", **options)
        cls.addClassCleanup(p.kill)
        return p.start()

    def whoami(self, token, p=None):
        return (p or self.p).ask("GET", "/v1/auth/whoami", key=token)

    def test_tokens_of_every_algorithm_pin_for_an_owner_of_their_own(self):
        for alg in ("RS256", "PS256", "ES256", "EdDSA"):
            token = self.issuer.issue(alg)
            self.assertIn(f'"alg":"{alg}"', base64.urlsafe_b64decode(token.split(".")[0] + "==").decode())
            self.assertEqual(self.p.ask("POST", "/pins", {"cid": cid_of(alg)}, token).status, 202, alg)
        pins = self.p.ask("GET", "/v1/pins", headers={"Pinfold-Owner": "oidc:corp:service"}).json["pins"]
        self.assertEqual(len(pins), 4)

    def test_claims_reach_roles_and_owners_only_through_the_maps(self):
        def who(**claims):
            me = self.whoami(self.issuer.token(**claims)).json
            return me["owner"], me["roles"], me["roles_for_all_owners"]

        self.assertEqual(who(sub="admin", tenant="acme", realm_access={"roles": ["admin"]}),
                         ("oidc:corp:admin", ["pinner"], []))
        self.assertEqual(who(tenant="t1", realm_access={"roles": ["lead", "ops"]}),
                         ("acme", ["owner-admin"], ["operator"]))
        self.assertEqual(who(**{"https://example.com/groups": "sec"})[2], ["auditor"])
        self.assertEqual(who(sub="a b%é")[0], "oidc:corp:a%20b%25%C3%A9")
        self.assertNotEqual(who(sub="x" * 200 + "1")[0], who(sub="x" * 200 + "2")[0])

    def bad_tokens(self):
        issuer, now = self.issuer, int(time.time())
        claims, good = issuer.claims(), issuer.token()
        head, payload, signature = good.split(".")
        stranger = issuer.control("public", name="RS256-stranger")["jwk"]

        def with_header(name="RS256", **changes):
            return issuer.sign({k: v for k, v in {**HEADER, **changes}.items() if v is not None}, claims, name)

        hs256 = f"{b64(json.dumps({**HEADER, 'alg': 'HS256'}))}.{payload}"
        pem = issuer.control("public", name="RS256")["pem"].encode()
        es256 = issuer.token("ES256")
        dashed = next(t for i in range(100) if re.search("[-_]", (t := issuer.token(jti=i)).split(".")[2]))
        yield from {
            "none": f"{b64(json.dumps({**HEADER, 'alg': 'none'}))}.{payload}.",
            "none with a signature": with_header(alg="none"),
            "nOnE": with_header(alg="nOnE"),
            "HS256 keyed with the RSA key": f"{hs256}.{b64(hmac.digest(pem, hs256.encode(), 'sha256'))}",
            "PS256 with an RS256 key": issuer.sign({**HEADER, "alg": "PS256"}, claims, alg="PS256"),
            "no kid": with_header(kid=None),
            "SQL in kid": with_header(kid="' OR 1=1 --"),
            "path in kid": with_header(kid="../../dev/null"),
            "kid of the encryption key": with_header("enc", kid="enc"),
            "embedded jwk": with_header("RS256-stranger", jwk=stranger),
            "jku": with_header("RS256-stranger", jku=f"{issuer.url}/jwks"),
            "crit": with_header(crit=["exp"]),
            "b64": with_header(b64=False),
            "zip": with_header(zip="DEF"),
            "enc": with_header(enc="A128GCM"),
            "logout token": with_header(typ="logout+jwt"),
            "expired": issuer.token(exp=now - 90),
            "no exp": issuer.token(exp=None),
            "exp as a string": issuer.token(exp="9999999999"),
            "nbf in the future": issuer.token(nbf=now + 600),
            "iat in the future": issuer.token(iat=now + 600),
            "iss with a slash": issuer.token(iss=issuer.url + "/"),
            "another realm": issuer.token(iss=issuer.url + "/realms/other"),
            "wrong aud": issuer.token(aud="account"),
            "no aud": issuer.token(aud=None),
            "aud list without ours": issuer.token(aud=["a", "b"]),
            "no sub": issuer.token(sub=None),
            **{f"{kind} token": issuer.token(typ=kind) for kind in ("ID", "Refresh", "Logout")},
            "flipped signature": f"{head}.{payload}.{'B' if signature[0] == 'A' else 'A'}{signature[1:]}",
            "swapped payload": f"{head}.{b64(json.dumps(issuer.claims(sub='eve')))}.{signature}",
            "padding": good + "==",
            "trailing bits": good[:-1] + chr(ord(good[-1]) + 1),
            "standard base64": dashed.replace("-", "+").replace("_", "/"),
            "four parts": good + ".e30",
            "five parts": good + ".e30.e30",
            "duplicate alg": issuer.sign('{"alg":"none","alg":"RS256","kid":"RS256"}', claims),
            "duplicate sub": issuer.sign(HEADER, '{"sub":"eve",' + json.dumps(claims)[1:]),
            "20 kB": issuer.token(padding="x" * 15000),
            "long header": with_header(padding="x" * 2000),
            "zero ES256 signature": es256.rsplit(".", 1)[0] + "." + b64(bytes(64)),
            "DER ES256 signature": issuer.sign({"alg": "ES256", "kid": "ES256"}, claims, "ES256", der=True),
            "deep JSON": issuer.sign(HEADER, json.dumps(claims)[:-1] + ',"a":' + "[" * 3000 + "]" * 3000 + "}"),
            "header array": issuer.sign([HEADER], claims),
            "payload array": issuer.sign(HEADER, [claims]),
            "NUL in a claim": issuer.token(sub="ada\0eve"),
        }.items()

    def test_bad_tokens_get_one_reply_and_an_audit_record(self):
        p = self.start("bad", http_max_head="64KiB", log_level="debug")
        uniform = self.whoami("", p)
        tokens = dict(self.bad_tokens())
        for name, token in tokens.items():
            reply = self.whoami(token, p)
            self.assertEqual((reply.status, reply.body, reply.headers["WWW-Authenticate"]),
                             (401, uniform.body, "Bearer"), name)
        denials = records(p, "--denied")
        self.assertEqual(len(denials), len(tokens) + 1)
        self.assertIn("the token has expired", [record["reason"] for record in denials])
        written = p.log.read_text() + json.dumps(denials)
        self.assertEqual([name for name, token in tokens.items() if token[-40:] in written], [])

    def test_harmless_variations_are_accepted(self):
        issuer = self.issuer
        for token in (issuer.token(exp=int(time.time()) - 5), issuer.token(aud=["account", "pinfold"], typ="Bearer"),
                      issuer.sign({**HEADER, "x5u": f"{issuer.url}/never-fetched"}, issuer.claims())):
            self.assertEqual(self.whoami(token).status, 200)

    def test_unknown_key_ids_cause_one_fetch(self):
        p = self.start("flood")
        self.assertEqual(self.whoami(self.issuer.token(), p).status, 200)
        before, rest = self.issuer.control("set")["fetches"], self.issuer.token().partition(".")[2]
        tokens = [f"{b64(json.dumps({**HEADER, 'kid': str(i)}))}.{rest}" for i in range(500)]
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            self.assertEqual({reply.status for reply in pool.map(lambda t: self.whoami(t, p), tokens)}, {401})
        self.assertLessEqual(self.issuer.control("set")["fetches"] - before, 1)

    def test_keys_rotate_and_an_issuer_that_is_down_affects_no_api_key(self):
        p = self.start("rotation", auth_oidc_refresh="1s", auth_oidc_cooldown="1s")
        published = self.issuer.control("set")["published"]
        self.addCleanup(self.issuer.control, "set", published=published, mode="up")
        old, new = self.issuer.token("ES256"), self.issuer.token("ES256-next")
        self.assertEqual(self.whoami(old, p).status, 200)
        self.issuer.control("set", published=["ES256-next", "EdDSA"])
        until(lambda: self.whoami(new, p).status == 200, "the new key is accepted")
        self.assertEqual(self.whoami(old, p).status, 401, "its key is gone, although the token was cached")

        self.issuer.control("set", mode="down")
        until(lambda: "cannot fetch the keys" in p.log.read_text(), "a refresh has failed")
        self.assertEqual(self.whoami(self.issuer.token("ES256-next", sub="bob"), p).status, 200)
        p.stop()
        self.issuer.control("set", mode="hanging")
        p.start()
        p.pin(cid_of("with an API key"))
        self.assertEqual(self.whoami(new, p).status, 503)
        p.kill()

    def test_a_second_issuer_has_its_own_keys_namespace_and_step_up(self):
        (self.dir / "second").mkdir()
        other = Issuer(self.dir / "second")
        self.addCleanup(other.stop)
        config = self.dir / "second/config.json"
        config.write_text(json.dumps({"auth": {"oidc": {"issuers": [
            {"issuer": other.url, "audience": "pinfold", "name": "partner", "default_role": "owner-admin",
             "step_up": ["otp", "gold"]}]}}}))
        p = self.start("second", config=str(config))
        self.assertEqual(self.whoami(self.issuer.token(), p).json["owner"], "oidc:corp:ada")
        self.assertEqual(self.whoami(other.token(), p).json["owner"], "oidc:partner:ada")
        self.assertEqual(self.whoami(other.token(iss=self.issuer.url), p).status, 401)

        now = int(time.time())
        for claims, session, key in (({"amr": ["pwd"], "auth_time": now}, 401, 401),
                                     ({"amr": ["pwd", "otp"], "auth_time": now - 3600}, 201, 401),
                                     ({"acr": "gold"}, 201, 401), ({"acr": "gold", "auth_time": now}, 201, 201)):
            self.assertEqual(p.ask("POST", "/v1/sessions", key=other.token(**claims)).status, session, claims)
            reply = p.ask("POST", "/v1/keys", {"scope": "read"}, other.token(**claims))
            self.assertEqual(reply.status, key, claims)
            if key == 401:
                self.assertIn("insufficient_user_authentication", reply.headers["WWW-Authenticate"])

    def test_login_uses_the_device_flow_and_logout_revokes_the_session(self):
        self.issuer.control("set", alg="RS256", claims={})
        with subprocess.Popen([servers.PROGRAM, "login"], env=self.p.env(key=False), text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as login:
            self.assertIn(f"Open {self.issuer.url}/device", login.stderr.readline())
            self.issuer.control("approve", code=login.stderr.readline().split()[-1], account="grace")
            out, errors = login.communicate(timeout=servers.PATIENCE)
        self.assertEqual(login.returncode, 0, errors)
        self.assertIn("oidc:corp:grace", out)
        saved = self.p.dir.parent / ".pinfold/login.json"
        self.assertEqual(saved.stat().st_mode & 0o777, 0o600)
        token = json.loads(saved.read_text())[self.p.url]
        self.p.cli("pin", "add", cid_of("grace"), PINFOLD_KEY=None)
        self.p.cli("logout", PINFOLD_KEY=None)
        self.assertEqual(self.whoami(token).status, 401)

    def test_unsafe_settings_are_refused(self):
        valid = ["--auth-oidc-issuer", "https://id.example.com", "--auth-oidc-audience", "pinfold"]
        for flags, words in ((["--auth-oidc-issuer", "http://id.example.com"], "https URL"),
                             (["--auth-oidc-issuer", "http://127.0.0.1@id.example.com"], "https URL"),
                             (valid[:2], "audience is required"),
                             ([*valid, "--auth-oidc-default-role", "admin"], "need an entry in role_map"),
                             ([*valid, "--auth-oidc-role-map", "a=root"], "unknown role")):
            out = self.p.cli("config", "check", *flags, code=2)
            self.assertIn(words, out.stdout + out.stderr)


if __name__ == "__main__":
    servers.main()
