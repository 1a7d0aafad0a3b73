"""What identity providers and DID resolvers do within their standards, or beside them.

Node.js makes the keys and signatures.  A local server shows the documents and errors that no real one does on demand.
"""

import json

import servers
from identity import Issuer
from payments import JsonServer
from servers import Pinfold, until
from tenants import WALLET_URL, sign_in


class Provider(JsonServer):
    """`replies` has, by path, the (status, JSON) to send in turn; the last one stays."""

    def __init__(self, test, keys):
        super().__init__(test)
        endpoints = {"jwks_uri": "/keys", "token_endpoint": "/token", "device_authorization_endpoint": "/device"}
        discovery = {"issuer": self.url} | {name: self.url + path for name, path in endpoints.items()}
        self.replies = {"/.well-known/openid-configuration": [(200, discovery)], "/keys": [(200, {"keys": keys})]}

    def handle(self, method, path, headers, body):
        replies = self.replies[path]
        return replies.pop(0) if len(replies) > 1 else replies[0]


class Providers(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.signer, cls.kubo = Issuer(cls.dir), servers.FakeKubo()

    def jwk(self, name, **more):
        return self.signer.control("public", name=name)["jwk"] | more

    def start(self, *keys, **options):
        self.provider = Provider(self, keys or [self.jwk("ES256")])
        issuer = {"issuer": self.provider.url, "audience": "pinfold", "client_id": "cli"}
        oidc = {f"auth_oidc_{name}": value for name, value in (issuer | options.pop("oidc", {})).items()}
        self.p = Pinfold(self.dir / f"{self._testMethodName}-{len(oidc)}", [self.kubo.url], **oidc, **options).start()
        self.addCleanup(self.p.kill)
        until(lambda: self.whoami("ES256", {"kid": "probe"}).status == 401, "the keys have been fetched")

    def token(self, alg="ES256", header=None, **claims):
        return self.signer.sign({"alg": alg} | (header or {}), self.signer.claims(iss=self.provider.url, **claims), alg)

    def whoami(self, *args, **claims):
        return self.p.ask("GET", "/v1/auth/whoami", key=self.token(*args, **claims))

    def test_only_scope_and_scp_are_split_and_a_path_may_have_dotted_names(self):
        paths = "scope,scp,groups,resource_access.pins.example.com.roles"
        self.start(self.jwk("ES256", kid="k"), oidc={"roles_claims": paths, "role_map": "pin=pinner"})
        for claims, roles in (
            ({"scope": "openid pin email"}, ["pinner"]),
            ({"scp": "openid pin"}, ["pinner"]),
            ({"scp": ["openid", "pin"]}, ["pinner"]),
            ({"scope": "openid pins"}, []),
            ({"groups": "not pin"}, []),
            ({"resource_access": {"pins": {}, "pins.example.com": {"roles": ["pin"]}}}, ["pinner"]),
        ):
            with self.subTest(claims):
                self.assertEqual(self.whoami("ES256", {"kid": "k"}, **claims).json["roles"], roles)

    def test_a_token_needs_no_key_id_if_its_issuer_has_one_key(self):
        self.start(self.jwk("ES256"), self.jwk("RS256", use="enc"))
        self.assertEqual([self.whoami().status, self.whoami("ES256", {"kid": "other"}).status], [200, 401])

    def test_keys_work_or_are_reported(self):
        keys = [self.jwk(alg, kid=alg, alg=alg, key_ops=["verify"]) for alg in ("RS384", "RS512", "ES384")]
        keys += [self.jwk("RS256", kid="RS256", key_ops=["wrapKey"]), self.jwk("PS256", kid="exotic", alg="PS512")]
        self.start(*keys)
        found = {alg: self.whoami(alg, {"kid": alg}).status for alg in ("RS384", "RS512", "ES384", "RS256")}
        self.assertEqual(found, {"RS384": 200, "RS512": 200, "ES384": 200, "RS256": 401})
        self.assertEqual(self.whoami("RS384").status, 401, "without a key id, several keys are ambiguous")
        [warning] = [line for line in self.p.log.read_text().splitlines() if "signs with the key" in line]
        self.assertIn("exotic (PS512)", warning)

    def test_id_tokens_cause_one_warning_or_are_refused(self):
        id_tokens = ({"nonce": "n"}, {"at_hash": "h"}, {"token_use": "id"}, {"aud": ["cli", "pinfold"]})
        access_tokens = ({}, {"nonce": "n", "typ": "Bearer"}, {"aud": ["cli", "pinfold"], "scp": "pins"})
        for oidc, status, warnings in (({}, 200, 1), ({"refuse_id_tokens": "true"}, 401, 0)):
            self.start(self.jwk("ES256", kid="k"), oidc=oidc)
            for tokens, expected in ((access_tokens, 200), (id_tokens, status)):
                self.assertEqual({self.whoami("ES256", {"kid": "k"}, **claims).status for claims in tokens}, {expected})
            self.assertEqual(self.p.log.read_text().count("has used an ID token"), warnings)

    def login(self, *token_replies, code=0):
        device = {"device_code": "d", "user_code": "ABCD", "verification_url": "https://example.com/device"}
        self.provider.replies["/device"] = [(503, {}), (200, device | {"expires_in": "600", "interval": "1"})]
        self.provider.replies["/token"] = list(token_replies)
        return self.p.cli("login", code=code, PINFOLD_KEY=None).stderr

    def test_login_copes_with_other_spellings_and_a_short_outage(self):
        self.start(self.jwk("ES256", kid="k"))
        granted = (200, {"access_token": self.token("ES256", {"kid": "k"})})
        self.assertIn("Open https://example.com/device", self.login((503, {"error": "unavailable"}), granted))
        self.assertIn("opaque", self.login((200, {"access_token": "ya29.a0AfH6SMB"}), code=1))

    def test_a_busy_resolver_is_asked_again_and_base58_keys_are_read(self):
        did, resolver = "did:web:example.com", Provider(self, [])
        key = {
            "type": "Ed25519VerificationKey2018",
            "publicKeyBase58": self.signer.control("public", name="EdDSA")["base58"],
        }
        self.start(
            auth_wallet_url=WALLET_URL, auth_wallet_resolver=resolver.url + "/", auth_wallet_register_role="pinner"
        )
        message = sign_in(self.p, "challenge", {"did": did}).json["message"]
        proof = {"message": message, "signature": self.signer.control("sign", name="EdDSA", text=message)}
        for reply, status in (((429, {}), 503), ((200, {"id": did, "authentication": [key]}), 201)):
            resolver.replies[f"/{did}"] = [reply]
            self.assertEqual(sign_in(self.p, "login", proof).status, status, json.dumps(reply))

    def test_the_trusted_header_can_be_forwarded(self):
        self.start(auth_trusted_proxies="127.0.0.1/32", auth_proxy_header="forwarded")
        self.p.ask("PUT", "/v1/policy", {"allow_networks": ["192.0.2.0/24"]})
        for headers, status in (({"Forwarded": 'for="192.0.2.7:1"'}, 200), ({"X-Forwarded-For": "192.0.2.7"}, 403)):
            self.assertEqual(self.p.ask("GET", "/v1/pins", headers=headers).status, status)


if __name__ == "__main__":
    servers.main()
