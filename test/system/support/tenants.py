"""Helpers for the tests of tenant isolation and of the audit log's records."""

import dataclasses
import json
import time
from typing import Any

import servers
from identity import Issuer

WALLET_URL = "https://pins.example.com"
FORM = {"Content-Type": "multipart/form-data; boundary=b"}


def key_id(key: str) -> str:
    return key.split("_")[2]


def subject(key: str) -> str:
    return "key:" + key_id(key)


def form(data: bytes) -> bytes:
    return b'--b\r\nContent-Disposition: form-data; name="file"; filename="f"\r\n\r\n' + data + b"\r\n--b--\r\n"


def ndjson(*lines: Any) -> str:
    return "".join(json.dumps(line) + "\n" for line in lines)


def new_key(p: servers.Pinfold, owner: str, scope: str = "write") -> str:
    return p.ask("POST", "/v1/keys", {"owner": owner, "scope": scope}).json["key"]


def grant(p: servers.Pinfold, who: str, role: str, owner: str | None = None) -> None:
    """Adds a role as the admin; without an owner, for all owners."""
    path = f"/v1/members/{who}" + ("" if owner else "?all_owners=true")
    reply = p.ask("PATCH", path, {"add": [role]}, headers={"Pinfold-Owner": owner} if owner else None)
    assert reply.status == 200, reply.body


def audit(p: servers.Pinfold, key: str | None = None, **query: str) -> list[dict[str, Any]]:
    """The records that a key can read, or those of all owners."""
    found, query = [], {"limit": "1000", **query, **({} if key else {"all_owners": "true"})}
    while True:
        page = p.ask("GET", "/v1/audit", key=key, **query).json
        found += page["records"]
        if "next" not in page:
            return found
        query["cursor"] = page["next"]


def sign_in(p: servers.Pinfold, path: str, body: dict[str, str]) -> servers.Reply:
    """Waits out the rate limit on sign-ins."""
    while (reply := p.ask("POST", f"/v1/auth/{path}", body, key="")).status == 429:
        time.sleep(0.1)
    return reply


@dataclasses.dataclass
class Wallet:
    peer: Issuer
    name: str

    def __post_init__(self) -> None:
        self.did = "did:pkh:eip155:1:" + self.peer.control("wallet", name=self.name)["address"].lower()

    def proof(self, p: servers.Pinfold) -> dict[str, str]:
        message = sign_in(p, "challenge", {"did": self.did}).json["message"]
        signature = self.peer.control("wallet", name=self.name, message=message)["signature"]
        return {"message": message, "signature": signature}

    def login(self, p: servers.Pinfold, **more: str) -> servers.Reply:
        return sign_in(p, "login", self.proof(p) | more)


class Tenant:
    """An owner with a key that administers it."""

    def __init__(self, p: servers.Pinfold, name: str) -> None:
        self.p, self.name, self.key = p, name, new_key(p, name)
        grant(p, subject(self.key), "owner-admin", name)

    def ask(self, method: str, path: str, body: Any = None, **more: Any) -> servers.Reply:
        return self.p.ask(method, path, body, self.key, **more)
