"""Rule R15: random calls by tenant A change nothing that tenant B can read or do.

The calls are drawn from the OpenAPI file and the route tables of the ipfs-cluster listeners, and are filled with
the real ids, subjects and names of both tenants.  TENANTS_SEED and TENANTS_CALLS choose another run.
"""

import collections
import datetime
import http.client
import json
import os
import random
import re
import urllib.parse

import ipfs_cluster
import payments
import servers
from identity import Issuer
from servers import Pinfold, cid_of, until
from tenants import FORM, WALLET_URL, Tenant, Wallet, audit, form, grant, key_id, ndjson, new_key, subject

SEED, CALLS = int(os.environ.get("TENANTS_SEED", "1")), int(os.environ.get("TENANTS_CALLS", "400"))
PROXY = "/api/v0/"
ROLES = ["viewer", "pinner", "owner-admin", "billing", "auditor", "admin"]
READS = "pins follows keys members sessions webhooks policy usage invoices account".split()


class Party(Tenant):
    """A tenant with one of everything.  `names` has what a call can refer to, by the name of a parameter or field."""

    def __init__(self, test, name):
        super().__init__(test.p, name)
        p, self.wallet, self.spare = test.p, Wallet(test.issuer, name), new_key(test.p, name)
        self.token = test.issuer.token(sub=name, exp=2**32)
        subjects = [subject(self.key), subject(self.spare), self.wallet.did, f"oidc:corp:{name}"]
        grant(p, subjects[0], "billing", name)
        for who in subjects[2:]:
            grant(p, who, "pinner", name)
        cids, session = [cid_of(name), cid_of("shared")], self.ask("POST", "/v1/sessions").json
        pins = [p.pin(cid, self.key, name=name) for cid in cids]
        until(lambda: all(p.status(pin, self.key) == "pinned" for pin in pins), "its pins are pinned")
        hook = self.ask("POST", "/v1/webhooks", {"url": test.receiver.url, "events": ["debt"]}).json["id"]
        follows = [f"{name}.example", "shared.example"]
        for followed in follows:
            self.ask("POST", "/v1/follows", {"name": followed, "keep": 2})
        number = payments.issue(p, name, "manual")()["number"]
        self.credentials = [self.key, self.spare, session["token"], self.token, self.wallet.login(p).json["token"]]
        self.names = {
            "owner": [name, subjects[2], subjects[3]],
            "subject": subjects,
            "did": [self.wallet.did],
            "keyid": [key_id(self.spare)],
            "session": [session["id"]],
            "webhook": [hook],
            "number": [number],
            "name": follows,
            **dict.fromkeys(("id", "requestid"), pins),
            **dict.fromkeys(("cid", "*path", "digest", "arg"), cids),
        }


class Caller:
    """Makes up the calls of tenant `a`."""

    def __init__(self, test, a, b):
        self.test, self.a, self.b, self.random = test, a, b, random.Random(SEED)
        b.names["keyid"].append(key_id(b.key))
        self.api = test.p.ask("GET", "/v1/openapi.json").json
        self.routes = [
            (test.p.port, method.upper(), path, item[method])
            for path, item in self.api["paths"].items()
            for method in item
            if method != "parameters" and path != "/v1/events"  # that stream never ends
        ]
        for method, path in re.findall(r'METHOD_(\w+), "(.*?)"', ipfs_cluster.route_tables()):
            self.routes.append((test.proxy_port if path.startswith(PROXY) else test.cluster_port, method, path, {}))
        self.common = {
            "peer": [peer["id"] for peer in test.p.peers()],
            "price": ["manual-USD"],
            "url": [test.receiver.url],
            "scope": ["read", "write", "admin"],
            "action": ["pins:write", "keys:write"],
            "overlap": ["0s", "1h"],
            "ttl": ["1h"],
            **dict.fromkeys(("add", "remove"), [[role] for role in ROLES]),
        }

    def name(self, kind):
        """Mostly one of B's.  A never changes its own administrator's roles, so that its calls keep working."""
        own = [name for name in self.a.names.get(kind, []) if name != subject(self.a.key)]
        return self.random.choice(own + self.b.names.get(kind, []) * 3 or self.common.get(kind, ["x"]))

    def value(self, schema, field=""):
        while "$ref" in schema:
            schema = self.api["components"]["schemas"][schema["$ref"].split("/")[-1]]
        if field in self.b.names or field in self.common:
            return self.name(field)
        if "properties" not in schema:
            simple = {"boolean": True, "integer": 1, "array": [], "object": {}}.get(str(schema.get("type")), "x")
            return self.random.choice(schema.get("examples") or schema.get("enum") or [simple])
        known = [name for name in schema["properties"] if name in self.b.names or name in self.common]
        fields = schema.get("required", []) + [
            name for name in known if self.random.random() < (0.9 if name == "add" else 0.3)
        ]
        return {name: self.value(schema["properties"][name], name) for name in fields}

    def call(self, port, method, pattern, operation):
        path = re.sub("{(.*?)}", lambda found: urllib.parse.quote(self.name(found[1]), ":"), pattern)
        headers = {"Authorization": f"Bearer {self.random.choice([self.a.key] * 12 + self.a.credentials)}"}
        query, body = {}, None
        for chance, target, name, value in (
            (0.25, headers, "Pinfold-Owner", self.name("owner")),
            (0.1, headers, "Idempotency-Key", "shared"),
            (0.1, query, "all_owners", "true"),
            (0.5 if "totp" in path else 0, query, "subject", self.name("subject")),
        ):
            if self.random.random() < chance:
                target[name] = value
        if re.fullmatch(PROXY + r"(pin/\w+|cat|get|ls)", pattern):
            query["arg"] = [self.name("arg") for _ in range(2 if path.endswith("update") else 1)]
        content = operation.get("requestBody", {}).get("content", {})
        if "application/json" in content:
            body = json.dumps(self.value(content["application/json"]["schema"]))
            headers["Content-Type"] = "application/json"
        elif "/bulk/" in path:
            body = ndjson({"cid": self.name("cid")}, {"id": self.name("id")})
        elif re.search("(?<!pin)/add$|/put$", path):
            body, headers = form(b"shared"), headers | FORM
            query |= {"pin": "true"} if path.endswith("/put") else {}
        path += "?" + urllib.parse.urlencode(query, doseq=True)
        return servers.ask(port, method, path, body, headers), f"{method} {path} {headers} {body}"

    def draw(self):
        """Every route once in each round.  Those that a tenant may use to change something come more often."""
        tenants = ("pins:", "keys:", "members:", "webhooks:", "self:")
        frequent = [r for r in self.routes if r[1] != "GET" and r[3].get("x-action", "").startswith(tenants)]
        frequent += [r for r in self.routes if re.fullmatch(PROXY + "pin/(add|rm|update)", r[2])]
        mostly_refused = [r for r in frequent if r[1] == "PATCH" or r[2] in ("/v1/keys", f"{PROXY}pin/update")]
        while True:
            routes = self.routes + frequent * 4 + mostly_refused * 12
            self.random.shuffle(routes)
            yield from routes


class Isolation(servers.Story):
    maxDiff = None

    def setUp(self):
        self.issuer, self.receiver, self.cluster_port = Issuer(self.dir), payments.Receiver(self), servers.free_port()
        self.proxy_port = servers.free_port()
        self.p = Pinfold(
            self.dir,
            [self.fake().url],
            auth_wallet_url=WALLET_URL,
            auth_oidc_issuer=self.issuer.url,
            auth_oidc_audience="pinfold",
            auth_oidc_name="corp",
            auth_oidc_default_role="pinner",
            ipfs_cluster_listen=f"127.0.0.1:{self.cluster_port}",
            ipfs_cluster_proxy_listen=f"127.0.0.1:{self.proxy_port}",
            origins_allow="127.0.0.1/32",
            audit_level="changes",
        ).start()
        self.addCleanup(self.p.kill)
        self.connection = http.client.HTTPConnection("127.0.0.1", self.p.port, timeout=servers.PATIENCE)
        self.addCleanup(self.connection.close)

    def read(self, path, key):
        self.connection.request("GET", f"/v1/{path}", headers={"Authorization": f"Bearer {key}"})
        reply = servers.Reply(self.connection.getresponse())
        self.assertEqual(reply.status, 200, path)
        return reply.json

    def view(self, a, b):
        """What B reads.  A membership in A's owner is an offer that B sees, and uses only by naming that owner."""
        found = {path: self.read(path, b.key) for path in READS}
        found |= {n: self.read("auth/whoami", one) for n, one in enumerate(b.credentials)}
        found["follows"] = [(one["name"], one["keep"], one["pin"]) for one in found["follows"]["follows"]]
        for reply in found.values():
            if "memberships" in reply:
                reply["memberships"] = [one for one in reply["memberships"] if one.get("owner") != a.name]
        return found | {"audit": self.read(f"audit?since={self.since}", b.key)}

    def act(self, b, after):
        """What B can do.  It all works before A's first call."""
        login, pin = b.wallet.login(self.p).json, b.ask("POST", "/v1/pins", {"cid": cid_of("shared")})
        rotated = b.ask("POST", f"/v1/keys/{key_id(b.spare)}/rotate")
        self.assertEqual((login.get("owner"), pin.status, rotated.status), (b.name, 202, 200), after)
        b.spare = b.credentials[1] = rotated.json["key"]
        self.p.unpin(pin.json["id"], b.key)
        self.assertEqual(b.ask("DELETE", f"/v1/sessions/{login['id']}").status, 204)
        self.since = datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")  # B's own records end here

    def test_random_calls_of_one_tenant_change_nothing_for_another(self):
        a, b = Party(self, "a"), Party(self, "b")
        caller, accepted = Caller(self, a, b), collections.Counter()
        self.act(b, "at first")
        before = self.view(a, b)
        for n, route in zip(range(CALLS), caller.draw(), strict=False):
            reply, call = caller.call(*route)
            status = reply.status
            what = f"seed {SEED}, call {n}: {call} -> {status}"
            if status == 500:  # the fake node takes no uploads
                self.assertIn(b"a Kubo node refuses", reply.body, what)
            self.assertEqual(self.view(a, b), before, what)
            if status < 300 and route[1] != "GET":
                accepted[route[2]] += 1
                self.act(b, what)
                before = self.view(a, b)
        self.assertLessEqual({"/v1/members/{subject}", "/v1/keys", "/v1/pins", "/v1/sessions"}, set(accepted))
        self.assertLessEqual({f"{PROXY}pin/{command}" for command in ("add", "rm", "update")}, set(accepted))
        seen_by_a = {record.get("subject") for record in audit(self.p, a.key)}
        self.assertEqual(seen_by_a & set(b.names["subject"]), set(), "A learns who acts for B")
        self.assertEqual(b.ask("DELETE", f"/v1/keys/{key_id(b.spare)}").status, 204)


if __name__ == "__main__":
    servers.main()
