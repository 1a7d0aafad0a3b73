"""Calls every mutating route once refused and once granted, and checks the outcome, target and owner of its record.

The routes come from the OpenAPI file and from the route table of the ipfs-cluster listener.  One that has no entry
in ROUTES fails the test.
"""

import base64
import dataclasses
import datetime
import json
import os
import re
import types

import ipfs_cluster
import payments
import servers
import standardwebhooks
from grpc_client import Grpc
from identity import Issuer, totp
from servers import Pinfold, cid_of, until
from tenants import FORM, WALLET_URL, Tenant, Wallet, audit, form, grant, key_id, ndjson, new_key, subject

SERVICE = None  # the owner of a record about the service
PROVIDER_SECRET = "whsec_" + base64.b64encode(b"s" * 24).decode()
CHANGES_NOTHING = {"POST /v1/auth/challenge", "POST /v1/auth/check", "POST /v1/pins/{id}/links", "cluster POST /token"}
CHANGES_NOTHING |= {"POST /v1/bulk/parse"}
PROXY = "cluster POST /api/v0"
CHANGES_NOTHING |= {f"{PROXY}/{c}" for c in ("pin/ls", "pin/ls/{arg}", "cat", "get", "ls", "files/stat")}
CHANGES_NOTHING |= {f"{PROXY}/{c}" for c in ("block/get", "block/stat", "dag/get", "dag/export", "dag/stat")}
CHANGES_NOTHING |= {f"{PROXY}/{c}" for c in ("repo/stat", "id", "version")}
SOURCE = "0" * 26  # the id of another store
FOLLOWED = "k51qzi5uqu5dlsr7wl94359tbhaxhacz9ninrkj99zhhs2jdcmoqhujz0n27rh"
ROUTES = {}


@dataclasses.dataclass
class Call:
    """By default the admin makes it for acme, and the refused twin comes from a key that acme's policy bars."""

    target: str  # a part of the granted record's target
    param: str = ""
    body: object = None
    raw: object = None
    query: str = ""
    owner: str | None = "acme"
    refused_owner: str | None = "same"
    key: str | None = None
    headers: dict = dataclasses.field(default_factory=dict)
    refused: dict | None = None  # changes to the call that make it fail without a caller
    pin_target: str = ""  # a part of the target of a second record, about a pin that the call changes too
    refused_target: str = ""  # instead of a parameter that is a secret


def route(name, make=None):
    def register(function):
        ROUTES[name] = function
        return function

    return register(make) if make else register


def fresh():
    return cid_of(os.urandom(8))


def of_new_cid(make):
    return lambda t: make(fresh())


def of_pin(make):
    """`make` gets the id and CID of a new pin of acme."""
    return lambda t: make(t.p.pin(cid := fresh(), t.acme.key), cid)


def upload(t, query="cid-version=1", encode=bytes):
    data = os.urandom(8)
    return Call(cid_of(data), raw=form(encode(data)), query=query, headers=FORM)


def service(target, param="", body=None, **more):
    return Call(target, param, body, owner=SERVICE, **more)


def publish(t):
    """The CID of a new version of acme's site `docs`, once it is served."""
    data = os.urandom(8)
    servers.ask(
        t.p.port, "POST", "/v1/add?cid-version=1", form(data), FORM | {"Authorization": f"Bearer {t.acme.key}"}
    )
    until(lambda: t.acme.ask("POST", "/v1/sites/docs", {"cid": cid_of(data)}).status == 200, "it is published")
    return cid_of(data)


@route("POST /v1/sites/{label}/rollback")
def roll_back(t):
    publish(t)
    return Call("docs", "docs", {}, pin_target=publish(t))


@route("PUT /v1/sites/{label}/key")
def import_site_key(t):
    other = Tenant(t.p, "donor")
    other.ask("POST", "/v1/sites/moved", {"cid": fresh()})
    key = other.ask("POST", "/v1/sites/moved/key/export").json["key"]
    t.p.cli("follow", "rm", "moved", "--delete-key", PINFOLD_KEY=other.key)
    return Call("moved k51", "moved", {"key": key})


route("POST /v1/sites/{label}", of_new_cid(lambda cid: Call("docs", "docs", {"cid": cid}, pin_target=cid)))
route("POST /v1/sites/{label}/key/export", lambda t: Call("docs k51", "docs"))
route("POST /v1/follows/{name}/check", lambda t: Call("docs", "docs"))

for prefix in ("/pins", "/v1/pins"):
    route(f"POST {prefix}", of_new_cid(lambda cid: Call(cid, body={"cid": cid})))
route("POST /pins/{requestid}", of_pin(lambda pin, _: Call(f"replaces {pin}", pin, {"cid": fresh()})))
route("POST /v1/pins/{id}/replace", of_pin(lambda pin, _: Call(f"replaces {pin}", pin, {"cid": fresh()})))
route("DELETE /pins/{requestid}", of_pin(lambda pin, cid: Call(f"{pin} {cid}", pin)))
route("DELETE /v1/pins/{id}", of_pin(lambda pin, cid: Call(f"{pin} {cid}", pin)))
route("POST /v1/pins/{id}/verify", of_pin(lambda pin, _: Call(pin, pin)))
route("POST /v1/pins/{id}/retry", of_pin(lambda pin, cid: Call(f"{pin} {cid}", pin)))
route(
    "PATCH /v1/pins/{id}",
    of_pin(
        lambda pin, _: Call('was {"expires":"never"} now {"expires":"2099', pin, {"expires": "2099-01-01T00:00:00Z"})
    ),
)
route("POST /v1/bulk/create", of_new_cid(lambda cid: Call(cid, raw=ndjson({"cid": cid}))))
route("POST /v1/bulk/update", of_pin(lambda pin, _: Call('now {"priority":3}', raw=ndjson({"id": pin, "priority": 3}))))
route("POST /v1/bulk/delete", of_pin(lambda pin, cid: Call(f"{pin} {cid}", raw=ndjson({"id": pin}))))
route("POST /v1/add", upload)
route("POST /v1/follows", lambda t: Call(f"{FOLLOWED} every 10m keep 1", body={"name": FOLLOWED}))
route("DELETE /v1/follows/{name}", lambda t: Call(FOLLOWED, FOLLOWED))
route("cluster POST /add", upload)
route("cluster POST /pins/{*path}", of_new_cid(lambda cid: Call(cid, cid)))
route("cluster DELETE /pins/{*path}", of_pin(lambda pin, cid: Call(f"{pin} {cid}", cid)))
route("cluster POST /pins/{cid}/recover", of_pin(lambda _, cid: Call(cid, cid)))
route("cluster POST /pins/recover", lambda t: Call(""))
route(f"{PROXY}/add", upload)
route(f"{PROXY}/block/put", lambda t: upload(t, "pin=true"))
route(f"{PROXY}/dag/import", lambda t: upload(t, "pin-roots=true", servers.car_of))
route(f"{PROXY}/dag/put", lambda t: upload(t, "pin=true&input-codec=raw&store-codec=raw"))
route(f"{PROXY}/pin/add", of_new_cid(lambda cid: Call(cid, query=f"arg={cid}")))
route(f"{PROXY}/pin/add/{{arg}}", of_new_cid(lambda cid: Call(cid, cid)))
route(f"{PROXY}/pin/rm", of_pin(lambda pin, cid: Call(f"{pin} {cid}", query=f"arg={cid}")))
route(f"{PROXY}/pin/rm/{{arg}}", of_pin(lambda pin, cid: Call(f"{pin} {cid}", cid)))
route(f"{PROXY}/pin/update", of_pin(lambda pin, cid: Call(f"replaces {pin}", query=f"arg={cid}&arg={fresh()}")))

route(
    "POST /v1/keys",
    lambda t: Call("owner=other", body={"scope": "read", "owner": "other"}, owner="other", refused_owner="acme"),
)
route("DELETE /v1/keys/{keyid}", lambda t: Call(name := key_id(new_key(t.p, "acme")), name))
route("POST /v1/keys/{keyid}/rotate", lambda t: Call(name := key_id(new_key(t.p, "acme")), name))
route("PATCH /v1/members/{subject}", lambda t: Call("was none now viewer", "oidc:x:y", {"add": ["viewer"]}))
route("DELETE /v1/members/{subject}", lambda t: Call("was viewer now none", "oidc:x:y"))
route("PUT /v1/gateway", lambda t: Call("gateway default now on", body={"default": "on"}))
route(
    "PUT /v1/policy",
    lambda t: Call(
        "max_replicas",
        body={"max_replicas": 5},
        owner="other",
        refused_owner=SERVICE,
        headers={"Pinfold-Owner": "other"},
    ),
)
route(
    "PATCH /v1/owners/{owner}",
    lambda t: Call('"max_pins":7', "other", {"max_pins": 7}, owner="other", refused_owner=SERVICE),
)
route(
    "POST /v1/audit/erase", lambda t: Call("owner other", body={"owner": "other"}, owner="other", refused_owner=SERVICE)
)
route(
    "POST /v1/auth/revocations",
    lambda t: Call(who := subject(new_key(t.p, "other")), body={"subject": who}, owner="other", refused_owner=SERVICE),
)

# The caller's own affairs.
route("POST /v1/sessions", lambda t: Call("session ", key=t.acme.key))
route("DELETE /v1/sessions/{session}", lambda t: Call(name := t.acme.ask("POST", "/v1/sessions").json["id"], name))
route("POST /v1/auth/links", lambda t: Call("sign-in link", key=t.acme.key))
route("POST /v1/auth/totp", lambda t: Call(subject(key := new_key(t.p, "acme")), key=key))


@route("POST /v1/auth/totp/confirm")
def confirm_totp(t):
    t.enrolled = new_key(t.p, "acme")
    code = totp(t.p.ask("POST", "/v1/auth/totp", key=t.enrolled).json["secret"])
    return Call(subject(t.enrolled), body={"code": code}, key=t.enrolled)


route("DELETE /v1/auth/totp", lambda t: Call(subject(t.enrolled), query=f"subject={subject(t.enrolled)}"))


route("POST /v1/upload-links", lambda t: Call("upload link "))


@route("POST /v1/uploads/{token}")
def upload_by_link(t):
    token = t.acme.ask("POST", "/v1/upload-links").json["path"].rsplit("/", 1)[1]
    return Call("Qm", token, raw=form(os.urandom(8)), headers=FORM, key="", refused={"param": "x"},
                refused_owner=SERVICE, refused_target="upload link")


@route("POST /v1/auth/redeem")
def redeem(t):
    token = t.acme.ask("POST", "/v1/auth/links").json["token"]
    return Call("session ", body={"token": token}, key="", refused={"body": {"token": "x"}}, refused_owner=SERVICE)


@route("POST /v1/auth/login")
def login(t):
    wallet = Wallet(t.issuer, "ada")
    grant(t.p, wallet.did, "viewer", "acme")
    proof = wallet.proof(t.p)
    return Call("session ", body=proof, key="", refused={"body": proof | {"signature": "0x00"}}, refused_owner=SERVICE)


route("POST /v1/webhooks", lambda t: Call("to 127.0.0.1 port", body={"url": t.receiver.url}))
route("POST /v1/webhooks/{webhook}/test", lambda t: Call(t.webhook(), t.webhook()))
route("POST /v1/webhooks/{webhook}/replay", lambda t: Call(t.webhook(), t.webhook(), query="since=1h"))
route("POST /v1/webhooks/{webhook}/rotate", lambda t: Call("overlap ", t.webhook()))
route("DELETE /v1/webhooks/{webhook}", lambda t: Call(t.webhook(), t.webhook()))

PRICE = {"name": "flat", "currency": "USD", "tiers": [{"rate": "0"}], "minimum": "377580"}
route("POST /v1/prices", lambda t: service('"minimum":"377580"', body=PRICE, refused_owner="acme"))
route("POST /v1/prices/{price}/assign", lambda t: Call("flat from 2", "flat"))
route("PATCH /v1/account", lambda t: Call('"hold":true', body={"hold": True}))
route("POST /v1/usage/recompute", lambda t: Call("daily usage"))
route("POST /v1/invoices", lambda t: Call("-001"))
route("POST /v1/invoices/{number}/void", lambda t: Call(t.invoice(), t.invoice()))


@route("POST /v1/invoices/{number}/mark-paid")
def mark_paid(t):
    number = payments.ask(t.p, "invoice", "issue")[0]["number"]
    return Call(number, number)


@route("POST /v1/invoices/{number}/undo")
def undo(t):
    number = payments.ask(t.p, "invoice", "ls")[-1]["number"]
    return Call(f"{number} now issued", number)


@route("POST /v1/invoices/{number}/write-off")
def write_off(t):
    number = payments.ask(t.p, "invoice", "ls")[-1]["number"]
    return Call(f"{number} now written_off", number)


@route("POST /v1/invoices/{number}/credit")
def credit(t):
    number = payments.ask(t.p, "invoice", "ls")[-1]["number"]
    return Call(f"credits {number} with 1.00 USD", number, body={"amount": "1"})


@route("POST /v1/invoices/{number}/assign")
def assign(t):
    payments.ask(t.p, "account", "set", "--payer", payments.PAYER, owner="wallet")
    invoice = payments.await_payment(payments.issue(t.p, "wallet", "evm", "USDC"), "open")
    t.chain.transfer(10**6, blocks=64, payer=f"0x{'2' * 40}")
    [transfer] = until(lambda: t.p.ask("GET", "/v1/payments/unmatched").json["transfers"], "it is listed")
    body, owner = {"transfer": transfer["id"]}, {"Pinfold-Owner": "wallet"}
    return Call(
        "paid 1.00 USDC",
        invoice["number"],
        body,
        owner="wallet",
        headers=owner,
        refused_owner="acme",
        refused={"key": t.barred, "headers": {}},
    )


route("DELETE /v1/payments/unmatched/{id}", lambda t: service("dust", "dust", refused_owner="acme"))
route("PATCH /v1/account/contact", lambda t: Call('"tax_id":"DE1"', body={"tax_id": "DE1"}))
route("PATCH /v1/billing/seller", lambda t: service('"name":"Shop"', body={"name": "Shop"}, refused_owner="acme"))
route("PATCH /v1/prices/{price}", lambda t: service('"due_days":3', "flat", body={"due_days": 3}, refused_owner="acme"))
route("DELETE /v1/prices/{price}", lambda t: service("flat version 2", "flat", query="version=2", refused_owner="acme"))


@route("DELETE /v1/owners/{owner}")
def remove_owner(t):
    t.p.owner_key("typo")
    return Call("owner rm", "typo", owner="typo", refused_owner=SERVICE)


@route("DELETE /v1/kept/{id}")
def remove_kept(t):
    pin = t.p.pin(cid := fresh(), t.acme.key)
    t.p.ask("POST", f"/v1/pins/{pin}/replace", {"cid": fresh(), "zones": ["nowhere"]}, t.acme.key)
    until(lambda: t.p.ask("GET", "/v1/pins", key=t.acme.key, cid=cid, with_kept="true").json["kept"], "it is kept")
    return Call(f"{pin} {cid}", pin)


@route("POST /v1/removed/restore")
def restore(t):
    t.p.unpin(t.p.pin(cid := fresh(), t.acme.key), t.acme.key)
    [removed] = t.p.ask("GET", "/v1/removed", key=t.acme.key, cid=cid).json["pins"]
    return Call(cid, body={"refs": [removed["ref"]]})


@route("POST /v1/payment-webhooks/{provider}")
def payment(t):
    body, now = json.dumps({"data": {"owner": "acme", "number": t.invoice()}}), datetime.datetime.now(datetime.UTC)
    signature = standardwebhooks.Webhook(PROVIDER_SECRET).sign("m", now, body)
    headers = {"webhook-id": "m", "webhook-timestamp": str(int(now.timestamp())), "webhook-signature": signature}
    return Call(
        t.invoice(), "external", raw=body, key="", headers=headers, refused={"raw": "{}"}, refused_owner=SERVICE
    )


route("POST /v1/deny", lambda t: service("deny add", body={"cid": cid_of("bad")}))
route("DELETE /v1/deny/{digest}", lambda t: service("deny rm", cid_of("bad")))
route("POST /v1/bulk/deny", lambda t: service("", raw=ndjson({"cid": fresh()})))
route("POST /v1/throttles", lambda t: service("throttle 0a", body={"prefix": "0a", "per_second": 5, "for": "1h"}))
route("DELETE /v1/throttles/{prefix}", lambda t: service("throttle 0a", "0a"))
route("DELETE /v1/attention/{code}", lambda t: service("dismiss servers_missing", "servers_missing"))
route("POST /v1/rebalance", lambda t: service("rebalance", body={}))
route("POST /v1/drift/release", lambda t: service("release"))
route("POST /v1/resume", lambda t: service("resume"))
route("POST /v1/store/backup", lambda t: service("backup /", body={"dir": str(t.dir / "backup")}))
route("POST /v1/store/check", lambda t: service("repair", body={"repair": True}))
route("POST /v1/migration/pins", lambda t: service("import 0 pins", body={"pins": [], "write": True}))
route("POST /v1/migration/peers", lambda t: service("peer map", body={"peer_map": ""}))
route("POST /v1/migration/accounts", lambda t: service("import 0 owners", body={"write": True}))
route("POST /v1/migration/source", lambda t: service(f"store {SOURCE}", body={"source": SOURCE, "write": True}))
route(
    "POST /v1/migration/rows",
    lambda t: service("import 0 rows", body={"source": SOURCE, "table": "deny_list", "rows": [], "write": True}),
)
route("POST /v1/migration/finish", lambda t: service("finish migration"))
route("POST /v1/migration/export", lambda t: Call("export", body={"owner": "acme"}, refused_owner=SERVICE))

route("POST /v1/peers/{peer}/gc", lambda t: service("gc", t.node.id))
route("cluster POST /ipfs/gc", lambda t: service("gc"))
route(f"{PROXY}/repo/gc", lambda t: service("gc"))
route("POST /v1/peers/{peer}/check", lambda t: service("check", t.node.id))
route("POST /v1/peers/{peer}/verify", lambda t: service("verify", t.node.id))
route("POST /v1/peers/{peer}/unbind", lambda t: service(t.node.id, t.node.id))
route("POST /v1/peers", lambda t: service("now active", body={"url": t.spare.url}))
route("cluster POST /peers", lambda t: service(SPARE, body={"peer_id": SPARE}))
route("PATCH /v1/peers/{peer}", lambda t: service("zone=eu", SPARE, {"zone": "eu"}))
SPARE = servers.peer_id("spare")
for order, state in (("pause", "paused"), ("resume", "active"), ("drain", "draining")):
    route(f"POST /v1/peers/{{peer}}/{order}", lambda t, state=state: service(f"now {state}", SPARE))
route("cluster DELETE /peers/{peer}", lambda t: service(SPARE, SPARE))
route("DELETE /v1/peers/{peer}", lambda t: service("peer ", SPARE))
route("POST /v1/peers/{peer}/forget", lambda t: service(SPARE, SPARE))

route("POST /v1/offsite/sync", lambda t: service("offsite sync", body={}))
route("DELETE /v1/offsite/content/{cid}", of_new_cid(lambda cid: service(f"offsite rm {cid}", cid)))
route("POST /v1/clock/confirm", lambda t: service("clock confirm", body={}))
route("POST /v1/store/restored", lambda t: service("mark-restored"))
# The refused call needs a service that the route above has not closed.
route("POST /v1/store/open", lambda t: t.p.cli("store", "open") and service("open"))
route("POST /v1/billing/reconcile", lambda t: service("invoice reconcile", refused_owner="acme"))
RESUME = {"force": True, "last_serial": 100}
route("POST /v1/billing/resume", lambda t: service("billing resume", body=RESUME, refused_owner="acme"))


class Audited(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        [cls.node], cls.issuer = servers.Kubos(cls.dir, 1).nodes, Issuer(cls.dir)
        cls.cluster_port, cls.spare = servers.free_port(), servers.FakeKubo("--id", SPARE)
        options = {"auth_wallet_url": WALLET_URL, "ipfs_cluster_listen": f"127.0.0.1:{cls.cluster_port}"}
        cls.proxy_port = servers.free_port()
        options["ipfs_cluster_proxy_listen"] = f"127.0.0.1:{cls.proxy_port}"
        cls.chain = payments.FakeChain(types.SimpleNamespace(addCleanup=cls.addClassCleanup))
        options |= {"billing_evm_recipient": payments.SHOP, "billing_evm_tokens": f"USDC={payments.TOKEN}"}
        options["offsite_url"] = f"file://{cls.dir}"
        cls.p = Pinfold(cls.dir, [cls.node.url], audit_level="changes", **options, **payments.FAST)
        cls.p.up_env = cls.p.env(key=False, PINFOLD_BILLING_EXTERNAL_WEBHOOK_SECRET=PROVIDER_SECRET)
        cls.p.up_env["PINFOLD_BILLING_EVM_URL"] = cls.chain.url
        cls.p.start()
        cls.p.settle()
        cls.acme, cls.barred = Tenant(cls.p, "acme"), new_key(cls.p, "acme")
        rule = {"id": "barred", "when": [{"attr": "subject", "op": "in", "value": subject(cls.barred)}]}
        cls.p.ask("PUT", "/v1/policy", {"rules": [rule]}, headers={"Pinfold-Owner": "acme"})

    def recorded(self, call):
        """What `call` returns, and the records that it has added."""
        old = {record["id"] for record in audit(self.p)}
        return call(), [record for record in audit(self.p) if record["id"] not in old]


class Routes(Audited):
    """On a server of its own: the garbage collection that it orders keeps the node from taking uploads."""

    def webhook(self):
        return self.acme.ask("GET", "/v1/webhooks").json["webhooks"][0]["id"]

    def invoice(self):
        return self.acme.ask("GET", "/v1/invoices").json["invoices"][0]["number"]

    def send(self, name, call):
        *listener, method, pattern = name.split()
        headers = {"Pinfold-Owner": "acme"} if name not in ("POST /v1/keys", "POST /v1/uploads/{token}") else {}
        headers |= {"Content-Type": "application/json"} if call.body is not None else {}
        headers |= {"Authorization": f"Bearer {call.key or self.p.key}"} if call.key != "" else {}
        path = re.sub("{.*}", call.param, pattern) + "?" + call.query
        body = call.raw if call.body is None else json.dumps(call.body)
        port = self.proxy_port if name.startswith(PROXY) else self.cluster_port if listener else self.p.port
        reply, records = self.recorded(lambda: servers.ask(port, method, path, body, headers | call.headers))
        return reply, [record for record in records if record["operation"] == f"{method} {pattern}"]

    def test_each_mutating_route_has_an_entry(self):
        paths = self.p.ask("GET", "/v1/openapi.json").json["paths"]
        found = {f"{method.upper()} {path}" for path in paths for method in set(paths[path]) - {"parameters", "get"}}
        table = ipfs_cluster.route_tables()
        found |= {f"cluster {m} {path}" for m, path in re.findall(r'METHOD_(\w+), "(.*?)"', table) if m != "GET"}
        self.assertEqual(found - CHANGES_NOTHING, set(ROUTES))

    def test_each_route_records_a_refused_and_a_granted_call(self):
        self.receiver = payments.Receiver(self)
        for name, make in ROUTES.items():
            with self.subTest(name):
                call = make(self)
                reply, [record] = self.send(name, dataclasses.replace(call, **call.refused or {"key": self.barred}))
                owner = call.owner if call.refused_owner == "same" else call.refused_owner
                outcome = {400: "invalid", 401: "unauthorized", 403: "forbidden", 404: "not_found"}[reply.status]
                self.assertEqual(
                    (record["decision"], record["outcome"], record.get("owner"), record.get("target", "")),
                    ("denied", outcome, owner, call.refused_target or call.param),
                )

                reply, records = self.send(name, call)
                self.assertLess(reply.status, 300, reply.body)
                if call.pin_target:
                    [of_pin_change] = [r for r in records if re.match(rf"\w{{26}} {call.pin_target}", r["target"])]
                    records.remove(of_pin_change)
                [record] = records
                self.assertEqual(
                    (record["decision"], record["outcome"], record.get("owner")), ("granted", "ok", call.owner)
                )
                self.assertIn(call.target, record.get("target", ""))
                self.assertTrue(record.get("target") or name == "cluster POST /pins/recover")


class Records(Audited):
    def test_rpcs_and_a_streamed_backup_are_recorded(self):
        grpc, cid = Grpc(self.p.port), fresh()
        self.addCleanup(grpc.close)

        def check(name, request, key, owner, target):
            name = f"pinfold.v1.{name}"
            _, refused = self.recorded(lambda: grpc.error(name, request, self.barred))
            reply, granted = self.recorded(lambda: grpc.call(name, request, key))
            found = [(r["decision"], r["outcome"], r.get("owner")) for r in refused + granted]
            self.assertEqual(found, [("denied", "forbidden", owner), ("granted", "ok", owner)], name)
            self.assertIn(target, granted[0]["target"], name)
            return reply

        pin = {"id": check("Pins/Create", {"cid": cid}, self.acme.key, "acme", cid)["id"]}
        check("Pins/Update", pin | {"name": "renamed"}, self.acme.key, "acme", "renamed")
        check("Pins/Delete", pin, self.acme.key, "acme", cid)
        for key, expected in (
            (self.barred, [("denied", "forbidden", SERVICE)]),
            (self.p.key, [("granted", "ok", SERVICE), ("granted", "started", SERVICE)]),
        ):
            _, records = self.recorded(lambda key=key: self.p.ask("GET", "/v1/store/backup", key=key))
            self.assertEqual(sorted((r["decision"], r["outcome"], r.get("owner")) for r in records), expected)

    def outcomes(self, tenant, *args, **more):
        _, records = self.recorded(lambda: tenant.ask(*args, **more))
        self.assertEqual({record["owner"] for record in records}, {tenant.name})
        return sorted((record["outcome"], record.get("target")) for record in records)

    def test_refused_uploads_and_bulk_lines_have_their_outcome_and_cid(self):
        tenant, data = Tenant(self.p, "streams"), os.urandom(8)
        denied, good, surplus = cid_of(data), fresh(), [fresh() for _ in range(100)]
        self.p.cli("deny", "add", denied)
        upload = ("POST", "/v1/add?cid-version=1")
        self.assertEqual(self.outcomes(tenant, *upload, raw=form(data), headers=FORM), [("denied", denied)])
        self.assertEqual(self.outcomes(tenant, *upload, raw=b"no form", headers=FORM), [("invalid", None)])
        self.assertEqual(self.outcomes(tenant, "POST", "/v1/pins", {"cid": denied}), [("denied", denied)])

        self.p.ask("PATCH", "/v1/owners/streams", {"max_pins": 1})
        lines = ndjson(*({"cid": cid} for cid in (good, denied, "nonsense", *surplus)))
        [refused, invalid, ok, *full] = self.outcomes(tenant, "POST", "/v1/bulk/create", raw=lines)
        self.assertEqual((refused, invalid), (("denied", denied), ("invalid", "line 3 nonsense")))
        self.assertEqual((ok[0], ok[1].split()[1:]), ("ok", [good]))
        self.assertEqual({outcome for outcome, _ in full}, {"quota_exceeded"})
        self.assertEqual(sorted(cid for _, target in full for cid in target.split()), sorted(surplus))

    def test_imported_pins_are_recorded_for_their_owner(self):
        tenant, cid, export = Tenant(self.p, "imported"), fresh(), self.dir / "export.ndjson"
        export.write_text(ndjson({"cid": cid, "name": "n", "type": "pin", "mode": "recursive"}))
        self.p.cli("migrate", str(export), "--owner", tenant.name)
        self.assertEqual([record["target"] for record in audit(self.p, tenant.key, action="store:write")], [cid])


class WithoutACall(servers.Story):
    def start(self, **options):
        self.kubo = self.fake()
        p = Pinfold(self.dir / self._testMethodName, [self.kubo.url], **options).start()
        self.addCleanup(p.kill)
        return p, Tenant(p, "acme")

    def test_expiries_and_pins_that_the_deny_list_fails_are_recorded(self):
        p, acme = self.start()
        self.kubo.fault("progress", on="pin/add", ms=50)  # no fetch ends
        expiring, waiting = p.pin(cid_of("a"), acme.key, ttl="1s"), p.pin(cid_of("b"), acme.key)
        p.unpin(p.pin(cid_of("c"), acme.key, ttl="1h"), acme.key)
        p.cli("deny", "add", cid_of("b"))

        def found():
            fields = ("operation", "action", "outcome", "target")
            return sorted(tuple(r[name] for name in fields) for r in audit(p, acme.key) if "subject" not in r)

        until(lambda: len(found()) >= 2, "both are recorded")
        self.assertEqual(
            found(),
            [
                ("deny list", "pins:write", "denied", f"{waiting} {cid_of('b')}"),
                ("expiry", "pins:delete", "ok", f"{expiring} {cid_of('a')}"),
            ],
        )

    def test_the_default_owner_of_an_operator_learns_nothing_about_others(self):
        p, acme = self.start()
        operator = new_key(p, "acme", "admin")
        for call in (("PATCH", "/v1/owners/rival", {"max_pins": 7}), ("POST", "/v1/deny", {"cid": cid_of("x")})):
            self.assertLess(p.ask(*call, key=operator).status, 300)
        for path in ("/v1/owners/rival", "/v1/keys?all_owners=true", "/v1/drift", "/v1/billing/open-invoices"):
            self.assertEqual(p.ask("GET", path, key=operator).status, 200)
        rotate = f"/v1/keys/{key_id(new_key(p, 'rival'))}/rotate"
        for call in (("/v1/keys", {"owner": "rival", "scope": "bogus"}), (rotate, {"overlap": "bad"})):
            self.assertEqual(p.ask("POST", *call, key=operator).status, 400)
        p.ask("POST", "/v1/auth/revocations", {"subject": "oidc:corp:ada"}, operator)
        self.assertEqual(audit(p, action="owners:write")[-1].get("owner"), "oidc:corp:ada")
        self.assertEqual(audit(p, acme.key, subject=subject(operator)), [])

    def test_a_flood_drops_only_its_own_records(self):
        p, acme = self.start(audit_rate="2")
        flooder = new_key(p, "flooder")
        for _ in range(100):
            p.ask("GET", "/v1/keys", key=flooder)
        for _ in range(2):
            acme.ask("POST", "/v1/keys", {"scope": "admin"})
        self.assertEqual(len(audit(p, acme.key, decision="denied")), 2)


if __name__ == "__main__":
    servers.main()
