"""Probes of owners, credentials and the audit log."""

import json

import servers
from developers import post
from identity import Issuer, totp
from installation import DEFAULT_QUOTA
from probe import Probe, pick, subject_of
from servers import cid_of, until


class Owners(Probe):
    kinds = ("gateway_opt_out", "gateway_default", "traffic_cap", "offsite_opt_out")

    def set_up(self):
        settings = ("--max-pins", 7, "--ttl", "90d", "--max-traffic", "1GiB", "--gateway", "off", "--offsite", "off")
        self.it.cli("owner", "set", "tuned", *settings)
        self.it.cli("gateway", "default", "off", "--owner", "tuned")
        self.it.cli("owner", "set", "suspended", "--disabled", "true")

    def look(self):
        return {name: self.it.get(f"/v1/owners/{name}") for name in ("tuned", "suspended")} | {
            "gateway default": self.it.get("/v1/gateway", "tuned")
        }


class Quotas(Probe):
    def set_up(self):
        self.keys = {owner: self.it.p.owner_key(owner) for owner in ("by-default", "by-setting")}
        self.it.add("by-default", "all of it", size=DEFAULT_QUOTA - 1000)
        self.it.add("by-setting", "the only one")
        self.it.cli("owner", "set", "by-setting", "--max-pins", 1)

    def look(self):
        def upload(key):
            return post(self.it.p, self.it.post("/v1/upload-links", {}, key)["path"], a=bytes(5000)).status

        return {"over the default": upload(self.keys["by-default"]),
                "over the setting": self.it.status("POST", "/v1/pins", self.keys["by-setting"], {"cid": cid_of("2")}),
                "usage": [pick(self.it.get("/v1/usage", owner), "bytes", "pins") for owner in self.keys]}


class KeysAndRoles(Probe):
    kinds = ("grant", "member", "revocation")

    def set_up(self):
        it = self.it
        self.keys = {name: it.p.owner_key("team", "read") for name in ("reader", "guest", "revoked")}
        it.cli("role", "add", subject_of(self.keys["guest"]), "owner-admin", "--owner", "host")
        it.cli("key", "revoke", self.keys["revoked"].split("_")[2], "--owner", "team")
        it.cli("auth", "revoke", subject_of(self.keys["reader"]))

    def look(self):
        seen = {name: self.it.p.ask("GET", "/v1/auth/whoami", key=key) for name, key in self.keys.items()}
        return {name: (reply.status, pick(reply.json, "owner", "roles", "memberships")) for name, reply in seen.items()}


class Sessions(Probe):
    kinds = ("session", "sign_in_link", "nonce", "default_owner")

    def set_up(self):
        it, wallets = self.it, Issuer(self.it.home)
        did = "did:pkh:eip155:1:" + wallets.control("wallet", name="ada")["address"]
        message = it.post("/v1/auth/challenge", {"did": did}, "")["message"]
        self.proof = {"message": message} | pick(wallets.control("wallet", name="ada", message=message), "signature")
        wallets.stop()
        key = it.p.owner_key("team")
        self.tokens = [it.post("/v1/auth/login", self.proof, "")["token"], it.post("/v1/sessions", key=key)["token"]]
        it.post("/v1/auth/links", key=key)

    def look(self):
        return {"statuses": [self.it.status("GET", "/v1/auth/whoami", token) for token in self.tokens],
                "replayed proof": self.it.status("POST", "/v1/auth/login", "", self.proof)}


class SecondFactors(Probe):
    kinds = ("totp",)

    def set_up(self):
        self.key = self.it.p.owner_key("staff", "metrics")
        self.it.cli("role", "add", subject_of(self.key), "owner-admin", "--owner", "staff")
        self.secret = self.it.post("/v1/auth/totp", key=self.key)["secret"]
        self.it.post("/v1/auth/totp/confirm", {"code": totp(self.secret, -1, self.it.now())}, self.key)
        self.accepted_by = None

    def look(self):
        """A code counts once, so each process of the server gets one that it accepts."""
        process = self.it.p.process
        for ahead in (0, 1) if self.accepted_by is not process else ():
            code = totp(self.secret, ahead, self.it.now())
            if self.it.status("POST", "/v1/sessions", self.key, {"code": code}) == 201:
                self.accepted_by = process
                break
        return {"without a code": self.it.p.ask("POST", "/v1/sessions", key=self.key).json.get("code"),
                "with a code": self.accepted_by is process}


class Policies(Probe):
    kinds = ("policy",)

    def set_up(self):
        rule = {"id": "hold", "actions": ["pins:delete"], "when": [{"attr": "tags", "op": "has", "value": "hold"}]}
        self.key, self.pin = self.it.p.owner_key("archive"), self.it.add("archive", "held", "--tag", "hold")
        self.it.cli("policy", "set", "-", "--owner", "archive", stdin=json.dumps({"rules": [rule]}))

    def look(self):
        return {"removal": self.it.status("DELETE", f"/v1/pins/{self.pin['id']}", self.key)}


class Links(Probe):
    kinds = ("upload_link",)

    def set_up(self):
        key, pin = self.it.p.owner_key("sharer"), self.it.add("sharer", "shared")
        self.download = self.it.post(f"/v1/pins/{pin['id']}/links", {"ttl": "1h"}, key)["path"]
        self.upload = self.it.post("/v1/upload-links", {"uses": 1, "ttl": "1h"}, key)["path"]
        self.it.test.assertEqual(post(self.it.p, self.upload, a=b"once").status, 201)

    def look(self):
        """A link that is used up still says so, and takes nothing."""
        return {"download": self.it.p.ask("GET", self.download, key="").body,
                "upload is known": "used up" in post(self.it.p, self.upload, a=b"twice").json["detail"]}


class AuditLog(Probe):
    kinds = ("audit", "audit_key", "audit_erasure")

    def set_up(self):
        for owner in "audited", "erased":
            self.it.p.pin(self.it.add(owner, "a")["cid"], self.it.p.owner_key(owner), replicas=1)
        self.it.cli("audit", "erase", "erased", "--yes")
        until(lambda: "expired_before" in self.it.get("/v1/audit/verify"), "old records are gone", every=1)
        self.counts = {owner: len(self.records(owner)) for owner in ("audited", "erased")}

    def records(self, owner):
        return self.it.run("audit", "ls", "--since", self.it.today, owner=owner)

    def look(self):
        facts = {owner: self.records(owner)[:count] for owner, count in self.counts.items()}
        return facts | {"problems": self.it.get("/v1/audit/verify")["problems"]}


class RemoteWorker(Probe):
    kinds = ("worker", "drain")

    def set_up(self):
        """It comes last, and its fake node is drained at once, because that node claims to have all content."""
        self.it.restart_worker()
        self.it.cli("node", "drain", servers.peer_id("remote"), "--allow-fewer")
        self.it.cli("node", "set", servers.peer_id("remote"), "--name", "far", "--zone", "far")

    def look(self):
        return pick(self.it.get(f"/v1/peers/{servers.peer_id('remote')}"), "name", "zone", "wish", "up")
