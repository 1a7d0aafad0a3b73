"""A server that follows names on real Kubo nodes."""

import itertools
import os

import servers
from servers import Pinfold, until
from tenants import FORM, form

FAST = {"follows_min_interval": "100ms", "follows_poll": "1s"}
SITE, NEXT_SITE = b"the site", b"the next site"


class Following(servers.Story):
    """One node, whose DNS has site.example and what `dns` adds."""

    serial = itertools.count()

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.kubos = servers.Kubos(cls.dir, 1, gateways=True)
        [cls.node] = cls.kubos.nodes
        cls.node.ipfs("config", "Routing.Type", "dhtserver")
        cls.set_dns({"site.example": f"/ipfs/{cls.put(SITE)}"})

    @classmethod
    def set_dns(cls, records):
        cls.kubos.env["IPFS_NS_MAP"] = ",".join(f"{name}:{value}" for name, value in records.items())
        cls.node.kill()
        cls.node.boot()

    @classmethod
    def put(cls, data=None):
        return servers.ask(cls.node.port, "POST", "/api/v0/block/put", form(data or os.urandom(20)), FORM).json["Key"]

    def new_name(self):
        return self.node.rpc("key/gen", arg=f"key{next(self.serial)}").json["Id"]

    def publish(self, name, value=None):
        value = value or self.put()
        reply = self.node.rpc("name/publish", arg=value, key=name, resolve="false", **{"allow-offline": "true"})
        self.assertEqual(reply.status, 200, reply.body)
        return value

    def server(self, name="", embedded=True, **options):
        options |= FAST | ({} if embedded else {"worker_embedded": "false"})
        kubos = [self.node.url] if embedded else []  # a server without a worker refuses --kubo
        p = Pinfold(self.dir / (self._testMethodName + name), kubos, **options).start()
        self.addCleanup(p.kill)
        if embedded:
            until(lambda: any(peer["up"] for peer in p.peers()), "the node is up")
        return p

    def follow(self, p, name, *options, key=None, code=0):
        return p.cli("follow", "add", name, "--every", "300ms", *options, code=code, PINFOLD_KEY=key or p.key)

    def shown(self, p, name, key=None):
        return p.ask("GET", f"/v1/follows/{name}", key=key).json

    def await_status(self, p, name, status, key=None, error=""):
        def matching():
            follow = self.shown(p, name, key)
            return follow if follow["status"] == status and error in follow.get("error", "") else None

        return until(matching, f"{name} is {status} {error}")

    def pins(self, p, key=None):
        return [(pin["cid"], pin["status"]) for pin in p.ask("GET", "/v1/pins", key=key).json["pins"]]

    def await_pins(self, p, *cids, key=None):
        """Newest first."""
        until(lambda: self.pins(p, key) == [(cid, "pinned") for cid in cids], f"the pins are {cids}")

    def await_checks(self, p, name, key=None):
        """Until a whole visit has begun and ended."""
        for _ in range(2):
            last = self.shown(p, name, key).get("checked")
            until(lambda last=last: self.shown(p, name, key).get("checked") != last, "it was checked again")
