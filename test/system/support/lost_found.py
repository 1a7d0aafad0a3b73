"""Kubo pins that no record explains, and the entries of lost+found that they become."""

import servers
from payments import ask
from servers import Pinfold, cid_of, peer_id, until

FOUND = "lost+found"


def entries(p):
    return {pin["cid"]: pin for pin in ask(p, "pin", "ls", "--all", owner=FOUND)}


def plant(p, kubo, cid, recursive="true"):
    """Pins a CID under Pinfold's name, behind its back."""
    name = "pinfold/" + p.ask("GET", "/v1/status").json["store_id"]
    servers.ask(kubo.port, "POST", f"/api/v0/pin/add?arg={cid}&name={name}&recursive={recursive}")


class WithNodes(servers.Story):
    def start(self, n=1, **options):
        self.nodes = [self.fake("--id", peer_id(f"node {i}")) for i in range(n)]
        options = {"worker_compare": "1s", "planner_sweep_interval": "1h", "peer_grace": "1h", **options}
        self.p = Pinfold(self.dir / self._testMethodName, [k.url for k in self.nodes], **options).start()
        self.addCleanup(self.p.kill)
        self.p.await_nodes(n)
        return self.p

    def pin(self, *names, **fields):
        ids = [self.p.pin(cid_of(name), **fields) for name in names]
        until(lambda: all(self.p.status(pin) in ("pinned", "expiring") for pin in ids), "they are pinned")
        return dict(zip(map(cid_of, names), ids, strict=True))

    def copies(self, cid):
        return [cid in kubo.pins() for kubo in self.nodes]

    def found(self, cids, copies=1):
        def done():
            now = entries(self.p)
            ready = all((e["status"], e["replicas"]["max"]) == ("pinned", copies) for e in now.values())
            return set(now) == set(cids) and ready and now

        return until(done, "the entries are there")
