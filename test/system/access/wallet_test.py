#!/usr/bin/env python3
"""Sign-in with DIDs and wallets.  The npm package ethers and Node.js make the signatures."""
import concurrent.futures
import re
import time

import servers
from identity import Issuer, totp
from servers import Pinfold, cid_of

URL = "https://pins.example.com"
SOLANA = "solana:5eykt4UsFv8P8NJdTREpY1vzqKqZKvdp"
SECP256K1_ORDER = 0xFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFEBAAEDCE6AF48A03BBFD25E8CD0364141


class Wallets(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.peer = Issuer(cls.dir)
        cls.addClassCleanup(cls.peer.stop)
        kubo = servers.FakeKubo()
        cls.closed = Pinfold(cls.dir / "closed", [kubo.url], auth_wallet_url=URL).start()
        cls.open = Pinfold(cls.dir / "open", [kubo.url], auth_wallet_url=URL, auth_wallet_register_role="pinner",
                           auth_wallet_resolver=f"{cls.peer.url}/dids/",
                           auth_wallet_chains=f"eip155:1,{SOLANA}").start()

    def post(self, path, body, p=None):
        while (reply := (p or self.open).ask("POST", f"/v1/auth/{path}", body, key="")).status == 429:
            time.sleep(0.1)
        return reply

    def challenge(self, did, p=None):
        return self.post("challenge", {"did": did}, p).json["message"]

    def ethereum(self, name):
        return "did:pkh:eip155:1:" + self.peer.control("wallet", name=name)["address"]

    def signed(self, name, message, **more):
        return {"message": message, "signature": self.peer.control("wallet", name=name, message=message)["signature"],
                **more}

    def test_an_ethereum_wallet_gets_a_revocable_session(self):
        did = self.ethereum("ada")
        reply = self.post("login", self.signed("ada", self.challenge(did)))
        self.assertEqual((reply.status, reply.json["subject"]), (201, did.lower()), reply.body)
        token = reply.json["token"]
        self.open.pin(cid_of("ada"), token)
        self.open.cli("session", "revoke", reply.json["id"], "--owner", did.lower())
        self.assertEqual(self.open.ask("GET", "/v1/pins", key=token).status, 401)

    def test_a_client_may_write_its_own_message(self):
        nonce = self.post("challenge", {}).json["nonce"]
        message = (f"{URL} wants you to sign in with your Ethereum account:\n{self.ethereum('bo').split(':')[-1]}\n\n\n"
                   f"URI: {URL}/login\nVersion: 1\nChain ID: 1\nNonce: {nonce}\n"
                   f"Issued At: {time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime())}\nResources:\n- ipfs://bafy")
        self.assertEqual(self.post("login", self.signed("bo", message)).status, 201)

    def test_keys_sign_in_as_did_key_as_solana_and_through_the_resolver(self):
        public = {name: self.peer.control("public", name=name) for name in ("EdDSA", "ES256", "ES256K")}
        web = "did:web:example.com"
        self.peer.control("set", documents={web: {"id": web, "authentication": ["#a"], "verificationMethod": [
            {"id": f"{web}#a", "publicKeyJwk": public["ES256"]["jwk"]},
            {"id": f"{web}#b", "publicKeyJwk": public["EdDSA"]["jwk"]}]}})
        cases = [(key["did"], name, 201) for name, key in public.items()]
        cases += [(f"did:pkh:{SOLANA}:{public['EdDSA']['base58']}", "EdDSA", 201),
                  (web, "ES256", 201), (web, "EdDSA", 401),
                  ("did:web:unknown.example.com", "ES256", 401), (public["EdDSA"]["did"], "EdDSA-other", 401)]
        for did, name, status in cases:
            message = self.challenge(did)
            proof = {"message": message, "signature": self.peer.control("sign", name=name, text=message)}
            self.assertEqual(self.post("login", proof).status, status, (did, name))

        self.closed.cli("role", "add", web, "viewer")
        message = self.challenge(web, self.closed)
        proof = {"message": message, "signature": self.peer.control("sign", name="ES256", text=message)}
        self.assertEqual(self.post("login", proof, self.closed).status, 401, "it has no resolver")

    def test_a_nonce_works_once(self):
        proof = self.signed("cy", self.challenge(self.ethereum("cy")))
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            statuses = sorted(reply.status for reply in pool.map(lambda _: self.post("login", proof), range(8)))
        self.assertEqual(statuses, [201] + [401] * 7)
        upper = re.sub("(?<=Nonce: ).*", lambda found: found[0].upper(), proof["message"])
        self.assertEqual(self.post("login", self.signed("cy", upper)).status, 401)

    def test_wrong_messages_and_signatures_are_refused(self):
        did = self.ethereum("di")
        message, address = self.challenge(did), did.split(":")[-1]
        foreign_nonce = re.search("Nonce: .*", self.challenge(did, self.closed))[0]
        for pattern, replacement, status in (
                ("^pins", "evil", 401), ("^", "http://", 401), ("URI: .*", f"URI: {URL}.evil.test", 401),
                ("Chain ID: 1", "Chain ID: 5", 401), ("Nonce: .*", "Nonce: chosenbyclient", 401),
                ("Nonce: .*", foreign_nonce, 401), ("Expiration Time: ....", "Expiration Time: 2020", 401),
                (r"\Z", "\nNot Before: 2999-01-01T00:00:00Z", 401), (address, address.lower(), 400),
                ("\n\nSign in to Pinfold.\n\n", "\n\n", 400), ("Nonce: .*", "Nonce: short", 400), (r"\Z", "\n", 400)):
            changed = re.sub(pattern, replacement, message, count=1)
            self.assertEqual(self.post("login", self.signed("di", changed)).status, status, changed)
        self.assertEqual(self.post("login", self.signed("eve", message)).status, 401)
        proof = self.signed("di", message)
        r, s, v = proof["signature"][:66], int(proof["signature"][66:130], 16), int(proof["signature"][130:], 16)
        for signature in (f"{r}{SECP256K1_ORDER - s:064x}{55 - v:02x}", f"{r}{s:064x}25"):
            self.assertEqual(self.post("login", {**proof, "signature": signature}).status, 401)
        self.assertEqual(self.post("login", proof).status, 201, "failures do not use the nonce up")

    def test_without_self_registration_only_members_sign_in(self):
        p, did = self.closed, self.ethereum("ed")
        self.assertEqual(self.post("login", self.signed("ed", self.challenge(did, p)), p).status, 401)
        p.cli("role", "add", did, "pinner", "--owner", "acme")
        self.assertEqual(self.post("login", self.signed("ed", self.challenge(did, p), owner="admin"), p).status, 401)
        session = self.post("login", self.signed("ed", self.challenge(did, p)), p).json
        self.assertEqual(session["owner"], "acme")
        p.pin(cid_of("ed"), session["token"])
        p.cli("role", "rm", did, "--owner", "acme")
        self.assertEqual(p.ask("GET", "/v1/pins", key=session["token"]).status, 403)

    def test_totp_guards_the_sign_in(self):
        did = self.ethereum("flo")
        token = self.post("login", self.signed("flo", self.challenge(did))).json["token"]
        secret = self.open.ask("POST", "/v1/auth/totp", key=token).json["secret"]
        self.open.ask("POST", "/v1/auth/totp/confirm", {"code": totp(secret)}, token)
        proof = self.signed("flo", self.challenge(did))
        self.assertEqual(self.post("login", proof).json["code"], "step_up_required")
        self.assertTrue(self.post("login", {**proof, "code": totp(secret, 1)}).json["second_factor"])


if __name__ == "__main__":
    servers.main()
