"""Probes whose content the take-downs and the closing of an owner remove.  Each fact is false once it is gone."""

import os

from developers import post
from probe import Probe
from probes_billing import invoices, set_price
from probes_content import WithSite
from servers import cid_of, until


def is_served(page):
    return isinstance(page, bytes) or page is True


class NoticedFile(Probe):
    """Two owners have pinned it, and it has arrived as a part of a third owner's unfinished pin."""

    def set_up(self):
        it, self.pin = self.it, self.it.add("uploader", "noticed")
        it.run("pin", "add", self.pin["cid"], "--copies", 1, "--wait", owner="mirror")
        folder = it.node.rpc("files/stat", arg="/").json["Hash"]
        for name, cid in ("noticed", self.pin["cid"]), ("missing", absent := it.node.put_block(os.urandom(9))):
            folder = it.node.ipfs("object", "patch", "add-link", folder, name, cid).strip()
        it.node.rpc("block/rm", arg=absent)
        self.unfinished = it.p.pin(folder, it.p.owner_key("collector"), replicas=1)
        until(lambda: it.get(f"/v1/pins/{self.unfinished}", "collector").get("unfinished", {}).get("blocks"),
              "the blocks that have arrived are known")

    def look(self):
        it, cid = self.it, self.pin["cid"]
        return {"served": is_served(it.visit(f"/ipfs/{cid}")), "on the node": it.node.has(cid),
                "in the bucket": it.in_bucket(cid), "pins": len(it.pins("uploader") + it.pins("mirror")),
                "unfinished pins": len(it.pins("collector"))}


class NoticedSite(WithSite, Probe):
    def set_up(self):
        self.make_site("phisher", "www.phisher.example")
        self.follow_site("accomplice")

    def look(self):
        it = self.it
        return {name: is_served(page) for name, page in self.look_at_site().items()} | {
            "versions served": sum(is_served(it.visit(f"/ipfs/{cid}/")) for cid in self.versions),
            "on the node": sum(map(it.node.has, self.versions)), "in the bucket": sum(map(it.in_bucket, self.versions))}


class Leaver(WithSite, Probe):
    def set_up_earlier(self):
        self.own = self.it.add("leaver", "own")
        set_price(self.it, "leaving", "--currency", "USD", "--due-days", 365)
        self.it.cli("price", "assign", "leaving", "--owner", "leaver")

    def set_up(self):
        it = self.it
        self.key, self.shared = it.p.owner_key("leaver"), it.add("leaver", "shared")
        it.run("pin", "add", self.shared["cid"], "--copies", 1, "--wait", owner="stayer")
        self.download = it.post(f"/v1/pins/{self.own['id']}/links", {"ttl": "1h"}, self.key)["path"]
        self.upload = it.post("/v1/upload-links", {"uses": 1, "ttl": "1h"}, self.key)["path"]
        post(it.p, self.upload, a=b"once")
        self.kept = it.add("leaver", "kept")
        it.post(f"/v1/pins/{self.kept['id']}/replace", {"cid": cid_of("next"), "zones": ["nowhere"]}, self.key)
        self.make_site("leaver", "www.leaver.example")
        it.run("webhook", "add", it.receiver.url, "--events", "pin.failed", owner="leaver")
        for invoice in until(lambda: len(rows := invoices(it, "leaver")) == 2 and rows, "both months are invoiced"):
            it.run("invoice", "mark-paid", invoice["number"], owner="leaver")
        self.first_record = it.run("audit", "ls", "--since", it.today, owner="leaver")[0]

    def look(self):
        it, cids = self.it, (self.own["cid"], self.kept["cid"], *self.versions)
        return {name: is_served(page) for name, page in self.look_at_site().items()} | {
            "key": it.status("GET", "/v1/pins", self.key) == 200,
            "pins": len(it.pins("leaver")),
            "on the node": sum(it.node.pinned(cid) is not None for cid in cids),
            "served": is_served(it.visit(f"/ipfs/{self.own['cid']}")),
            "download link": it.status("GET", self.download, "") == 200,
            "upload link": "used up" in post(it.p, self.upload, a=b"twice").json["detail"],
            "follows": len(it.get("/v1/follows", "leaver")["follows"]),
            "webhooks": len(it.get("/v1/webhooks", "leaver")["webhooks"]),
            "shared content": is_served(it.visit(f"/ipfs/{self.shared['cid']}")),
            "invoices": invoices(it, "leaver"),
            "audit log": self.first_record in it.run("audit", "ls", "--since", it.today, owner="leaver")}
