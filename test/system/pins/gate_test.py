"""Crosses every route and RPC that creates, changes or removes a pin with every guard of service/pins/gate.h.

The routes come from the OpenAPI file, from the route table of the ipfs-cluster listener and from gRPC reflection.
One that can change a pin and has no entry in PATHS fails the test.  Each condition has an owner of its own.
"""

import dataclasses
import datetime
import json
import os
import re

import ipfs_cluster
import payments
import servers
from grpc_client import Grpc
from servers import cid_of, until

import grpc

# The operations that each condition refuses, and the error code.  "shorten" is a revision that ends a pin sooner.
REFUSED = {
    "free": ((), None),
    "disabled": (("create", "replace", "revise", "shorten", "retry"), "owner_disabled"),
    "debtor": (("create", "replace"), "quota_exceeded"),
    "denied": (("create", "replace", "retry", "import", "roll back"), "denied"),
    "no-write": (("create", "replace", "revise", "shorten", "retry"), "forbidden"),
    "no-cid": (("create", "replace", "revise", "shorten", "retry"), "forbidden"),
    "no-delete": (("replace", "shorten", "remove", "roll back"), "forbidden"),
    "no-pins": (("create",), "quota_exceeded"),
    "no-bytes": (("create", "replace"), "quota_exceeded"),
}
STATUS = {"owner_disabled": 403, "denied": 403, "forbidden": 403, "quota_exceeded": 409}
FORM = {"Content-Type": "multipart/form-data; boundary=b"}
FIRST_DAY = datetime.date(2031, 1, 1)
PATHS = []


def path(route, operation, failed_pin=False):
    """Registers a way to run an operation.  The function gives the error code, an HTTP status, or None."""

    def register(function):
        PATHS.append((route, operation, failed_pin, function))
        return function

    return register


def form(data):
    return b'--b\r\nContent-Disposition: form-data; name="file"; filename="f"\r\n\r\n' + data + b"\r\n--b--\r\n"


@dataclasses.dataclass
class Case:
    """One path for one owner.  `old` is the CID of its pin `id`, and `new` the CID of `data`, which is not pinned."""

    test: "Gate"
    owner: str
    key: str
    old: str
    id: str
    data: bytes

    @property
    def new(self):
        return cid_of(self.data)

    def is_settled(self):
        copies = self.test.p.ask("GET", f"/v1/pins/{self.id}", key=self.key).json.get("copies", [])
        return [copy["state"] for copy in copies] in (["pinned"], ["error"])

    def kept(self):
        return self.test.p.ask("GET", f"/v1/pins/{self.id}", key=self.key).json.get("kept")

    def v1(self, method, target, body=None, **more):
        reply = self.test.p.ask(method, target, body, self.key, **more)
        return reply.json["code"] if reply.status >= 300 else None

    def psa(self, method, target, body=None):
        reply = self.test.p.ask(method, target, body, self.key)
        reason = reply.json["error"]["reason"].lower() if reply.status >= 300 else None
        return "quota_exceeded" if reason == "insufficient_funds" else reason

    def bulk(self, target, line):
        headers = {"Content-Type": "application/x-ndjson"}
        reply = self.test.p.ask("POST", target, raw=json.dumps(line) + "\n", key=self.key, headers=headers)
        return reply.lines[0].get("error", {}).get("code")

    def cluster(self, method, target, body=None):
        headers = {"Authorization": f"Bearer {self.key}", **(FORM if body else {})}
        status = servers.ask(self.test.cluster_port, method, target, body, headers).status
        return status if status >= 300 else None

    def proxy(self, command, body=None):
        headers = {"Authorization": f"Bearer {self.key}", **(FORM if body else {})}
        status = servers.ask(self.test.proxy_port, "POST", f"/api/v0/{command}", body, headers).status
        return status if status >= 300 else None

    def rpc(self, method, request):
        try:
            self.test.grpc.start(f"pinfold.v1.Pins/{method}", request, self.key)
        except grpc.RpcError as error:
            return {"PERMISSION_DENIED": 403, "FAILED_PRECONDITION": 409}.get(error.code().name, error.code().name)
        return None


path("POST /pins", "create")(lambda c: c.psa("POST", "/pins", {"cid": c.new, "name": "n"}))
path("POST /pins/{requestid}", "replace")(lambda c: c.psa("POST", f"/pins/{c.id}", {"cid": c.new, "name": "n"}))
path("DELETE /pins/{requestid}", "remove")(lambda c: c.psa("DELETE", f"/pins/{c.id}"))
path("POST /v1/pins", "create")(lambda c: c.v1("POST", "/v1/pins", {"cid": c.new, "name": "n"}))
path("PATCH /v1/pins/{id}", "revise")(lambda c: c.v1("PATCH", f"/v1/pins/{c.id}", {"name": "n2"}))
path("PATCH /v1/pins/{id}", "shorten")(lambda c: c.v1("PATCH", f"/v1/pins/{c.id}", {"ttl": "30d"}))
path("DELETE /v1/pins/{id}", "remove")(lambda c: c.v1("DELETE", f"/v1/pins/{c.id}"))
path("POST /v1/pins/{id}/replace", "replace")(
    lambda c: c.v1("POST", f"/v1/pins/{c.id}/replace", {"cid": c.new, "name": "n"}))
path("POST /v1/pins/{id}/retry", "retry", True)(lambda c: c.v1("POST", f"/v1/pins/{c.id}/retry"))
path("POST /v1/bulk/create", "create")(lambda c: c.bulk("/v1/bulk/create", {"cid": c.new, "name": "n"}))
path("POST /v1/bulk/create", "create")(lambda c: c.bulk("/v1/bulk/create?reuse=true", {"cid": c.new, "name": "n"}))
path("POST /v1/bulk/update", "revise")(lambda c: c.bulk("/v1/bulk/update", {"id": c.id, "name": "n2"}))
path("POST /v1/bulk/update", "shorten")(lambda c: c.bulk("/v1/bulk/update", {"id": c.id, "ttl": "30d"}))
path("POST /v1/bulk/delete", "remove")(lambda c: c.bulk("/v1/bulk/delete", {"id": c.id}))
path("POST /v1/add", "create")(lambda c: c.v1("POST", "/v1/add?name=n&cid-version=1", raw=form(c.data), headers=FORM))
path("POST /v1/add", "replace")(
    lambda c: c.v1("POST", f"/v1/add?name=n&cid-version=1&replace={c.id}", raw=form(c.data), headers=FORM))
path("pinfold.v1.Pins/Create", "create")(lambda c: c.rpc("Create", {"cid": c.new, "name": "n"}))
path("pinfold.v1.Pins/Update", "revise")(lambda c: c.rpc("Update", {"id": c.id, "name": "n2"}))
path("pinfold.v1.Pins/Update", "shorten")(lambda c: c.rpc("Update", {"id": c.id, "ttl": "30d"}))
path("pinfold.v1.Pins/Delete", "remove")(lambda c: c.rpc("Delete", {"id": c.id}))
path("cluster POST /add", "create")(lambda c: c.cluster("POST", "/add?name=n&cid-version=1", form(c.data)))
path("cluster POST /pins/{*path}", "create")(lambda c: c.cluster("POST", f"/pins/{c.new}?name=n"))
path("cluster POST /pins/{*path}", "revise")(lambda c: c.cluster("POST", f"/pins/{c.old}?name=n2"))
path("cluster POST /pins/{*path}", "shorten")(lambda c: c.cluster("POST", f"/pins/{c.old}?name=n&expire-in=720h"))
path("cluster DELETE /pins/{*path}", "remove")(lambda c: c.cluster("DELETE", f"/pins/{c.old}"))
path("cluster POST /pins/{cid}/recover", "retry", True)(lambda c: c.cluster("POST", f"/pins/{c.old}/recover"))
PROXY = "cluster POST /api/v0"
path(f"{PROXY}/pin/add", "create")(lambda c: c.proxy(f"pin/add?arg={c.new}&name=n"))
path(f"{PROXY}/pin/add/{{arg}}", "revise")(lambda c: c.proxy(f"pin/add/{c.old}?name=n2"))
path(f"{PROXY}/pin/rm", "remove")(lambda c: c.proxy(f"pin/rm?arg={c.old}"))
path(f"{PROXY}/pin/rm/{{arg}}", "remove")(lambda c: c.proxy(f"pin/rm/{c.old}"))
path(f"{PROXY}/pin/update", "replace")(lambda c: c.proxy(f"pin/update?arg={c.old}&arg={c.new}"))
path(f"{PROXY}/pin/update", "create")(lambda c: c.proxy(f"pin/update?arg={c.old}&arg={c.new}&unpin=false"))
path(f"{PROXY}/add", "create")(lambda c: c.proxy("add?pin-name=n&cid-version=1", form(c.data)))
path(f"{PROXY}/block/put", "create")(lambda c: c.proxy("block/put?pin=true&pin-name=n", form(c.data)))
path(f"{PROXY}/dag/import", "create")(lambda c: c.proxy("dag/import?pin-name=n", form(servers.car_of(c.data))))
path(f"{PROXY}/dag/put", "create")(
    lambda c: c.proxy("dag/put?pin=true&pin-name=n&input-codec=raw&store-codec=raw", form(c.data)))


@path("cluster POST /pins/{*path}", "replace")
def pin_again_on_a_peer(c):
    return c.cluster("POST", f"/pins/{c.old}?name=n2&user-allocations={c.test.node.id}")


@path("cluster POST /pins/recover", "retry", True)
def recover_all(c):
    """The reply lists what was retried, and has no place for a refusal."""
    headers = {"Authorization": f"Bearer {c.key}"}
    retried = c.old.encode() in servers.ask(c.test.cluster_port, "POST", "/pins/recover", None, headers).body
    return None if retried else "not listed"


@path("POST /v1/removed/restore", "create")
def restore(c):
    [removed] = c.test.p.ask("GET", "/v1/removed", key=c.key, cid=c.new).json["pins"]
    reply = c.test.p.ask("POST", "/v1/removed/restore", {"refs": [removed["ref"]]}, c.key).json
    return reply.get("code") or reply["results"][0].get("code")


@path("DELETE /v1/kept/{id}", "remove")
def remove_kept(c):
    return c.v1("DELETE", f"/v1/kept/{c.kept()['id']}")


@path("POST /v1/follows", "create")
def follow(c):
    """What depends on the CID is refused later, when the name has been resolved."""

    def settled():
        shown = c.test.p.ask("GET", f"/v1/follows/new.{c.owner}.example", key=c.key).json
        return shown["status"] in ("pinned", "refused") and shown

    if code := c.v1("POST", "/v1/follows", {"name": f"new.{c.owner}.example", "pin": {"name": "n"}}):
        return code
    error = until(settled, "the follow has tried its target").get("error")
    return error and ("denied" if "deny list" in error else "forbidden" if "policy" in error else error)


@path("DELETE /v1/follows/{name}", "remove")
def unfollow(c):
    return c.v1("DELETE", f"/v1/follows/old.{c.owner}.example?unpin=true")


@path("POST /v1/sites/{label}", "create")
def publish(c):
    return c.v1("POST", "/v1/sites/by-cid", {"cid": c.new, "pin": {"name": "n"}})


@path("POST /v1/add", "create")
def publish_upload(c):
    reply = c.test.p.ask("POST", "/v1/add", key=c.key, raw=form(c.data), headers=FORM, publish="uploaded", name="n",
                         **{"cid-version": 1})
    return reply.json.get("code")


@path("POST /v1/uploads/{token}", "create")
def upload_by_link(c):
    link = c.test.p.ask("POST", "/v1/upload-links", {"pin": {"name": "n"}}, c.key).json
    return link.get("code") or c.v1("POST", link["path"], raw=form(c.data), headers=FORM)


@path("POST /v1/sites/{label}/rollback", "roll back")
def roll_back(c):
    return c.v1("POST", "/v1/sites/n/rollback", {})


@path("POST /v1/migration/pins", "import")
def migrate(c):
    export = c.test.dir / "export.ndjson"
    export.write_text(json.dumps({"cid": c.new, "name": "n", "type": "pin", "mode": "recursive"}) + "\n")
    out = c.test.p.cli("migrate", str(export), "--owner", c.owner, code=int(c.owner == "denied"))
    return "denied" if "deny list" in out.stdout + out.stderr else None


# These can write to the store, but they leave tenants' pins alone.
OTHER_WRITES = {"POST /v1/migration/peers", "POST /v1/migration/accounts", "POST /v1/migration/finish"}
OTHER_WRITES |= {"POST /v1/migration/source", "POST /v1/migration/rows"}
OTHER_WRITES |= {"POST /v1/store/restored", "POST /v1/store/open", "POST /v1/clock/confirm"}
OTHER_WRITES |= {"POST /v1/pins/{id}/verify"}
OTHER_WRITES |= {"POST /v1/offsite/sync", "DELETE /v1/offsite/content/{cid}"}
OTHER_WRITES |= {"GET /v1/add/settings", "POST /v1/follows/{name}/check", "POST /v1/upload-links"}
READING_RPCS = {"pinfold.v1.Pins/Get", "pinfold.v1.Pins/List", "pinfold.v1.Pins/Watch"}


class Gate(servers.Story):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        names = [f"{age}.{owner}.example" for age in ("old", "new") for owner in REFUSED]
        os.environ["IPFS_NS_MAP"] = ",".join(f"{name}:/ipfs/{cid_of(name)}" for name in names)
        [cls.node] = servers.Kubos(cls.dir, 1).nodes
        cls.cluster_port, cls.proxy_port = servers.free_port(), servers.free_port()
        # No inventory check runs, because it would remove what a refused call has left on the node.
        cls.p = servers.Pinfold(
            cls.dir,
            [cls.node.url],
            **payments.FAST,
            billing_debt_restrict_days="1",
            ipfs_cluster_listen=f"127.0.0.1:{cls.cluster_port}",
            ipfs_cluster_proxy_listen=f"127.0.0.1:{cls.proxy_port}",
            upload_profile="unixfs-v1-2025",
            worker_compare="1h",
            worker_retry_min="1h",
            worker_retry_max="1h",
        )
        payments.restart_on(cls.p, FIRST_DAY)
        cls.keys = {owner: cls.p.owner_key(owner) for owner in REFUSED}
        cls.cases = {owner: [cls.make_case(owner, failed) for _, _, failed, _ in PATHS] for owner in REFUSED}
        for key in cls.keys.values():
            cls.p.pin(cls.put_block(os.urandom(20)), key, name="expiring", expires="2031-01-04T00:00:00Z")
        for owner, key in cls.keys.items():
            case = cls.cases[owner][[call for *_, call in PATHS].index(restore)]
            cls.p.unpin(cls.p.pin(case.new, key, name="n"), key)
        for cases in cls.cases.values():
            for case in cases:
                until(case.is_settled, "the node has tried the pin")
        cls.prepare_kept()
        cls.prepare_follows()
        cls.impose_conditions()
        cls.grpc = Grpc(cls.p.port)
        cls.addClassCleanup(cls.grpc.close)

    @classmethod
    def put_block(cls, data, codec="raw"):
        reply = servers.ask(cls.node.port, "POST", f"/api/v0/block/put?cid-codec={codec}", form(data), FORM)
        return reply.json["Key"]

    @classmethod
    def make_case(cls, owner, failed_pin):
        """Kubo has no decoder for eth-block, so such a pin fails at once."""
        old = cls.put_block(os.urandom(20), "eth-block" if failed_pin else "raw")
        return Case(cls, owner, cls.keys[owner], old, cls.p.pin(old, cls.keys[owner], name="n"), os.urandom(20))

    @classmethod
    def prepare_kept(cls):
        for cases in cls.cases.values():
            case = cases[[call for *_, call in PATHS].index(remove_kept)]
            failing = {"cid": cls.put_block(os.urandom(20), "eth-block"), "name": "n"}
            case.id = cls.p.ask("POST", f"/v1/pins/{case.id}/replace", failing, case.key).json["id"]
            until(lambda c=case: c.kept() and c.is_settled(), "the old content is kept")

    @classmethod
    def prepare_follows(cls):
        """Each name resolves to the block that contains it."""
        for owner, key in cls.keys.items():
            cls.cases[owner][[call for *_, call in PATHS].index(follow)].data = f"new.{owner}.example".encode()
            cls.put_block(f"old.{owner}.example".encode())
            cls.p.cli("follow", "add", f"old.{owner}.example", "--name", "n", "--wait", PINFOLD_KEY=key)
            for _ in range(2):
                version = {"cid": cls.put_block(os.urandom(20))}
                until(lambda v=version, k=key: cls.p.ask("POST", "/v1/sites/n", v, k).status == 200, "it is published")

    @classmethod
    def pins(cls, owner):
        return cls.p.ask("GET", "/v1/pins", key=cls.keys[owner], limit=1000).json["pins"]

    @classmethod
    def set_rule(cls, owner, action, attr, op, value):
        rule = {"id": "test", "actions": [action], "when": [{"attr": attr, "op": op, "value": value}]}
        reply = cls.p.ask("PUT", "/v1/policy", {"rules": [rule]}, headers={"Pinfold-Owner": owner})
        assert reply.status < 300, reply.body

    @classmethod
    def impose_conditions(cls):
        p = cls.p

        def cids(owner):
            return [pin["cid"] for pin in cls.pins(owner)] + [case.new for case in cls.cases[owner]]

        payments.issue(p, "debtor", "manual", "USD", "--due-days", "0")
        for days, stage in ((1, "notice"), (2, "restricted")):
            p.stop()
            payments.restart_on(p, FIRST_DAY + datetime.timedelta(days))
            until(lambda s=stage: payments.ask(p, "account", "show", owner="debtor")[0]["debt_stage"] == s, stage)
        until(lambda: p.peers()[0]["up"] and p.peers()[0].get("foreign_pins") is not None, "the node was checked")
        p.cli("deny", "add", *cids("denied"))
        cls.set_rule("no-write", "pins:write", "name", "prefix", "n")
        cls.set_rule("no-cid", "pins:write", "cid", "in", cids("no-cid"))
        cls.set_rule("no-delete", "pins:delete", "name", "prefix", ["n", "e"])
        for owner, change in {
            "disabled": {"disabled": True},
            "no-pins": {"max_pins": 1},
            "no-bytes": {"max_bytes": 1},
        }.items():
            assert p.ask("PATCH", f"/v1/owners/{owner}", change).status == 200

    def revisions(self, owner):
        kept = self.cases[owner][[call for *_, call in PATHS].index(remove_kept)].kept()
        return {pin["id"]: pin["revision"] for pin in self.pins(owner)}, bool(kept)

    def test_each_route_and_rpc_that_changes_pins_has_a_path(self):
        actions = ("pins:write", "pins:delete", "store:write")
        found = {
            f"{method.upper()} {pattern}"
            for pattern, item in self.p.ask("GET", "/v1/openapi.json").json["paths"].items()
            for method in set(item) - {"parameters"}
            if item[method]["x-action"] in actions
        }
        table = ipfs_cluster.route_tables()
        rows = re.findall(r'METHOD_(\w+), "(.*?)",\s+ACTION_(\w+)', table)
        self.assertEqual(len(rows), table.count("METHOD_"))
        found |= {
            f"cluster {m} {pattern}" for m, pattern, action in rows if action.lower().replace("_", ":") in actions
        }
        found |= self.grpc.methods("pinfold.v1.Pins")
        self.assertEqual(found - OTHER_WRITES - READING_RPCS, {route for route, *_ in PATHS})

    def test_each_path_meets_each_guard(self):
        for owner, (refused, code) in REFUSED.items():
            for (route, operation, _, call), case in zip(PATHS, self.cases[owner], strict=True):
                with self.subTest(owner=owner, route=route, operation=operation):
                    until(case.is_settled, "the node has tried the pin")
                    before = self.revisions(owner)
                    if operation not in refused and call is not migrate and not re.search(r"(?<!pin)/add|/put", route):
                        self.put_block(case.data)
                    error = call(case)
                    if operation in refused:
                        self.assertIn(error, (code, STATUS[code], "not listed"))
                        self.assertEqual(self.revisions(owner), before)
                        self.assertIsNone(self.node.pinned(case.new))
                        if owner not in ("denied", "no-cid"):  # only these need the content to decide
                            self.assertFalse(self.node.has(case.new))
                    else:
                        self.assertIsNone(error)
                        self.assertNotEqual(self.revisions(owner), before)

    def test_no_guard_stops_an_expiry(self):
        def expiring():
            return [owner for owner in REFUSED if any(pin["name"] == "expiring" for pin in self.pins(owner))]

        self.assertEqual(expiring(), list(REFUSED))
        self.p.stop()
        payments.restart_on(self.p, FIRST_DAY + datetime.timedelta(3))
        until(lambda: not expiring(), "the pin of each owner has expired")


if __name__ == "__main__":
    servers.main()
