"""Probes of pins, names, the deny list and the off-site copy."""

import json
import re

from exceptions import DELAYED_ITEMS
from lost_found import FOUND, plant
from origins import Gateway
from probe import Probe, pick
from servers import cid_of, until

SETTINGS = ("id", "cid", "name", "tags", "meta", "mode", "priority", "created", "expires", "size", "status")


class Pins(Probe):
    kinds = ("origin_status", "leftovers", "scrub", "node_checks", "other_store", "holds", "claim")

    def set_up_earlier(self):
        self.it.await_node(self.it.node.id)
        self.it.cli("node", "verify", self.it.node.id, "--acknowledge", "0" * 26, "--wait")

    def set_up(self):
        it, key = self.it, self.it.p.owner_key("pinner")
        self.whole = [it.add("pinner", "plain"), it.add("pinner", "blocks", size=600_000),
                      it.add("pinner", "set", "--tag", "t", "--meta", "k=v", "--ttl", "30d", "--gateway", "off")]
        self.direct = it.node.put_node(cid_of("not wanted"))
        it.run("pin", "add", self.direct, "--mode", "direct", "--name", "root", "--copies", 1, "--wait", owner="pinner")
        origin = Gateway(lambda *_: (404, {})).url
        self.unfinished = it.p.pin(it.node.put_node(cid_of("nowhere")), key, replicas=1, origin_urls=[origin])
        until(lambda: "404" in json.dumps(it.get(f"/v1/pins/{self.unfinished}", "pinner").get("origin_status")),
              "the gateway has answered")
        it.p.unpin(it.p.pin(it.node.put_node(cid_of("abandoned")), key, replicas=1), key)
        it.cli("node", "verify", it.node.id, "--deep", "--wait")
        it.cli("node", "check", it.node.id, code=None)

    def look(self):
        it, pins = self.it, self.it.pins("pinner")
        return {"settings": [pick(pin, *SETTINGS) for pin in pins if pin["id"] != self.unfinished],
                "unfinished": [pin["status"] != "pinned" for pin in pins if pin["id"] == self.unfinished],
                "content": [it.content("pinner", pin["id"]) == pin["data"] for pin in self.whole],
                "gateway": [it.visit(f"/ipfs/{pin['cid']}") == pin["data"] for pin in self.whole],
                "root block": it.node.pinned(self.direct, "direct") is not None}


class KeptContent(Probe):
    def set_up(self):
        """The pin is replaced twice, and neither replacement can be placed."""
        self.old, key = self.it.add("keeper", "site", size=300_000), self.it.p.owner_key("keeper")
        self.pin = self.old["id"]
        for name in "second", "third":
            body = {"cid": cid_of(name), "zones": ["nowhere"]}
            self.pin = self.it.post(f"/v1/pins/{self.pin}/replace", body, key)["id"]
            until(lambda: self.look()["kept"]["id"] == self.old["id"], "the first content is kept")

    def look(self):
        return {"kept": pick(self.it.get(f"/v1/pins/{self.pin}", "keeper").get("kept", {}), "id", "cid", "size"),
                "on the node": self.it.node.pinned(self.old["cid"]) is not None,
                "charged": self.it.get("/v1/usage", "keeper")["bytes"],
                "entries": self.it.pins(FOUND, cid=self.old["cid"])}


class RemovedPins(Probe):
    def set_up(self):
        self.pin = self.it.add("remover", "regretted", "--tag", "t")
        self.it.cli("offsite", "sync")
        self.it.run("pin", "rm", self.pin["id"], owner="remover")
        until(lambda: self.it.node.pinned(self.pin["cid"]) is None, "it is unpinned")

    def look(self):
        removed = self.it.get("/v1/removed", "remover")["pins"]
        return {"listed": [pick(row, "ref", "id", "cid", "name", "tags", "cause") for row in removed],
                "in the bucket": self.it.in_bucket(self.pin["cid"]),
                "entries": self.it.pins(FOUND, cid=self.pin["cid"])}

    def undo(self):
        """This changes the answer, so it follows the last look."""
        [restored] = self.it.run("pin", "restore", "regretted", owner="remover")
        until(lambda: self.it.content("remover", restored["id"]) == self.pin["data"], "the removal is undone")


class LostFound(Probe):
    def set_up(self):
        """A rollback of the node has brought back a removed pin."""
        it = self.it
        self.pin = it.add("finder", "found")
        it.cli("offsite", "sync")
        it.run("pin", "rm", self.pin["id"], owner="finder")
        until(lambda: it.node.pinned(self.pin["cid"]) is None, "it is unpinned")

        def is_found():
            plant(it.p, it.node, self.pin["cid"])
            it.cli("node", "verify", it.node.id, "--wait")
            return self.look()["content"] == [True]

        until(is_found, "it has an entry", every=1)

    def look(self):
        entries = self.it.pins(FOUND, cid=self.pin["cid"])
        return {"entries": [pick(entry, "id", "status") for entry in entries],
                "content": [self.it.content(FOUND, entry["id"]) == self.pin["data"] for entry in entries],
                "gateway": self.it.visit(f"/ipfs/{self.pin['cid']}")}


class Follows(Probe):
    kinds = ("follow", "follow_schedule", "followed_name")

    def set_up(self):
        self.it.dns.links["followed.example"] = f"/ipfs/{self.it.node.put_block(b'followed')}"
        self.it.run("follow", "add", "followed.example", "--keep", 2, "--copies", 1, "--wait", owner="follower")

    def look(self):
        return {"follow": pick(self.it.get("/v1/follows/followed.example", "follower"), "cid", "keep", "status"),
                "page": self.it.visit("/", "followed.example")}


class WithSite:
    """Two versions, and a domain."""

    def make_site(self, owner, domain):
        it = self.it
        [first] = it.publish(owner, "docs", f"{owner} 1")
        it.dns.links[domain] = f"/ipns/{first['name']}"
        [self.site] = it.publish(owner, "docs", f"{owner} 2", "--domain", domain)
        self.owner, self.domain, self.versions = owner, domain, [first["cid"], self.site["cid"]]
        until(lambda: it.visit("/", domain) == f"{owner} 2".encode(), "the domain is served")

    def follow_site(self, follower):
        """Another owner follows its key and its domain."""
        self.it.cli("follow", "check", "docs", "--wait", "--owner", self.owner, code=None)
        for name in self.site["name"], self.domain:
            self.it.run("follow", "add", name, "--every", "24h", "--copies", 1, "--wait", owner=follower)

    def look_at_site(self):
        it, name = self.it, self.site["name"]
        record = it.visit(f"/ipns/{name}?format=ipns-record")
        return {"address": it.visit(f"/ipns/{name}/"), "domain": it.visit("/", self.domain),
                "certificate": it.visit(f"/tls-check?domain={self.domain}"),
                "record": self.site["cid"].encode() in record if isinstance(record, bytes) else record}

    def await_denial(self):
        denied = dict.fromkeys(("address", "domain", "record"), 410) | {"certificate": 404}
        until(lambda: self.look_at_site() == denied, "the name is not served")


class Sites(WithSite, Probe):
    kinds = ("site_key",)

    def set_up(self):
        self.make_site("studio", "www.studio.example")

    def look(self):
        key = self.it.p.ask("POST", "/v1/sites/docs/key/export", {}, headers={"Pinfold-Owner": "studio"})
        return self.look_at_site() | {"key": key.json, "versions": [pin["cid"] for pin in self.it.pins("studio")]}

    def deny_by_list(self):
        """This changes the answer, so it follows the last look."""
        it, name = self.it, self.site["name"]
        it.cli("deny", "add", "-", stdin=f"version: 1\n---\n/ipns/{name}\n")
        self.await_denial()
        it.test.assertIn(name, it.cli("deny", "ls").stdout)
        it.test.assertIn("pass only the key", it.cli("deny", "add", f"/ipns/{name}/page.html", code=None).stderr)


class FormerDomain(WithSite, Probe):
    kinds = ("verified_domain",)

    def set_up(self):
        self.make_site("moved", "www.moved.example")
        self.it.cli("publish", "--name", "docs", "--domain", "none", "--owner", "moved")
        until(lambda: self.it.visit("/", self.domain) == 404, "the domain is not served")

    def look(self):
        path = f"/ipfs/{self.site['cid']}/"
        return {"elsewhere": self.it.visit(path), "on the domain": self.it.visit(path, self.domain)}


class RemovedSite(WithSite, Probe):
    def set_up(self):
        """The follower has not noticed the removal."""
        self.make_site("retired", "www.retired.example")
        self.follow_site("fan")
        self.it.cli("follow", "rm", "docs", "--unpin", "--owner", "retired")

    def look(self):
        return self.look_at_site()


class DenyList(Probe):
    def set_up(self):
        self.it.cli("deny", "add", cid_of("denied"), "--reason", "notice 1")
        self.key = self.it.p.owner_key("pinner")

    def look(self):
        entries = self.it.get("/v1/deny")["entries"]
        return {"entry": [entry for entry in entries if entry.get("reason") == "notice 1"],
                "pin": self.it.status("POST", "/v1/pins", self.key, {"cid": cid_of("denied")})}


class OffsiteCopy(Probe):
    kinds = ("offsite", "offsite_status")

    def set_up(self):
        self.pin = self.it.add("careful", "written")
        self.it.cli("offsite", "sync")

    def look(self):
        """A file that is written again gets a new inode."""
        status, root = self.it.get("/v1/offsite"), self.it.bucket.root
        files = sorted(root.glob(f"*/content/{self.pin['cid']}/*"))
        return {"state": self.it.get(f"/v1/pins/{self.pin['id']}", "careful").get("offsite"),
                "files": [(str(path.relative_to(root)), path.stat().st_ino) for path in files],
                "problems": pick(status, "backlog", "pins_damaged", "error", "other_writer", "deletions_wait")}


class Gauges(Probe):
    def look(self):
        """The node has one Kubo pin for each copy that is confirmed."""
        text = self.it.p.ask("GET", "/metrics").body.decode()
        gauges = {name: float(value) for name, value in re.findall(r"^(cluster_pin_\S+) (\S+)$", text, re.M)}
        pins = [self.it.node.rpc("pin/ls", type=mode, names="true").json["Keys"] for mode in ("recursive", "direct")]
        held = sum(bool(re.fullmatch(r"pinfold/\w+", pin.get("Name", ""))) for keys in pins for pin in keys.values())
        return {"uncounted copies": held - gauges['cluster_pin_actual'],
                "surplus": gauges['cluster_pin_drifted{reason="surplus"}'], "stale": gauges["cluster_pin_count_stale"]}


class Attention(Probe):
    items = ("lost_found", "mail_undelivered", "months_cancelled", "nodes_gateway_limited", "transfers_unmatched",
             "usage_unbilled")  # that the other probes cause

    def look(self):
        reply = self.it.get("/v1/attention")
        codes = {item["code"] for item in reply["items"] if item["severity"] != "info"}
        return {"items": tuple(sorted(codes - DELAYED_ITEMS))}
