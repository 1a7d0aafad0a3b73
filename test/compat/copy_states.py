"""Leaves copies in each state that a store can hold for long.  History has the damaged and the unfinished ones."""

import json
import os
import time

import payments
import released
import servers
from cars import Block
from distributed import Worker
from faulty_nodes import FailingProxy
from lost_found import plant
from origins import Gateway, singly
from servers import cid_of, until

OWNER = "lab"
LOST_PEER, ODD_PEER = servers.peer_id("lost"), servers.peer_id("odd")
LOST_PINS = "lost with its node", "unrepaired"


class CopyStates:
    """Each pin is named after the state of its copy.  The owner's nodes have workers of their own."""

    def __init__(self, p):
        self.p, self.pins = p, {}
        p.cli("owner", "set", OWNER, "--zone", OWNER, "--replicas", "1", "--offsite", "off")
        self.key = p.owner_key(OWNER)

    def write(self):
        """Returns the ids of the pins by name."""
        self.lose_node()
        self.skip_check()
        kubos = servers.Kubos(self.p.dir.parent / OWNER, 1)
        [self.node] = kubos.nodes
        self.node.configure("Swarm.AddrFilters", ["/ip4/0.0.0.0/ipcidr/0"])  # the other nodes are gone or fake
        self.node.configure("Datastore.StorageMax", "10MB")
        self.node.restart()
        self.proxy = FailingProxy(self.node.port)
        worker = self.join(self.node.id, f"http://127.0.0.1:{self.proxy.port}", OWNER)
        self.check_blocks()
        self.leave_failures()
        self.pin("removed", self.file())
        self.pin("narrowed", self.pin("was recursive", self.file()), mode="direct")
        self.leave_estimate()
        self.exceed_room()
        self.leave_direct_stray()
        worker.kill()
        self.leave_orders()
        kubos.stop()
        return self.pins

    def join(self, node_id, url, name):
        p = self.p
        worker = Worker(p.dir.parent / f"worker-{name}", [p.url], p.owner_key("ops", "worker"), [url],
                        env=payments.clock_at(released.now(p)), worker_stall_timeout="2s", worker_compare="24h",
                        worker_retry_min="12h", worker_retry_max="12h").start()
        until(lambda: "foreign_pins" in p.ask("GET", f"/v1/peers/{node_id}").json, "the node has joined")
        p.cli("peer", "set", node_id, "--name", name, "--zone", name)
        time.sleep(2)  # planners learn of a node's state within planner.peers_refresh
        return worker

    def shown(self, name):
        return self.p.ask("GET", f"/v1/pins/{self.pins[name]}", key=self.key).json

    def await_shown(self, name, text):
        until(lambda: text in json.dumps(self.shown(name)), f"the pin '{name}' shows {text}")

    def request(self, name, cid, **fields):
        self.pins[name] = self.p.pin(cid, self.key, name=name, **fields)
        return cid

    def pin(self, name, cid, **fields):
        self.request(name, cid, **fields)
        self.await_shown(name, '"status": "pinned"')
        return cid

    def file(self, size=300_000, pin=False):
        """It has several blocks."""
        return self.node.add(os.urandom(size), pin=pin)

    def verify(self, name, result):
        self.p.cli("pin", "verify", self.pins[name], "--wait", "--owner", OWNER, code=None)
        self.await_shown(name, f'"result": "{result}"')

    def lose_node(self):
        kubo = servers.FakeKubo("--id", LOST_PEER)
        worker = self.join(LOST_PEER, kubo.url, "lost")
        self.pin("lost with its node", cid_of("lost with its node"), zones=["lost"])
        worker.stop()
        self.p.cli("peer", "rm", LOST_PEER, "--lost")
        self.await_shown("lost with its node", '"lost": true')

    def skip_check(self):
        """Real Kubo exports all that it pins, so the node is a fake."""
        kubo = servers.FakeKubo("--id", ODD_PEER)
        worker = self.join(ODD_PEER, kubo.url, "odd")
        self.pin("skipped", cid_of("skipped"), zones=["odd"])
        kubo.fault("late-error", on="dag/export", times=1, text="no-decoder")
        self.verify("skipped", "skipped")
        worker.stop()

    def check_blocks(self):
        self.pin("intact", self.file())
        self.verify("intact", "intact")
        self.node.ipfs("pin", "rm", self.pin("repaired", self.file()))
        self.verify("repaired", "repaired")
        self.pin("unrepaired", self.file())
        self.proxy.broken = {"dag/export"}
        self.verify("unrepaired", "damaged")
        self.await_shown("unrepaired", '"state": "error"')
        self.proxy.broken = ()

    def leave_failures(self):
        """One root block is held for a direct pin while the DAG below it is missing."""
        root = self.pin("root of a missing DAG", self.node.put_node(cid_of("missing")), mode="direct")
        self.request("missing DAG", root)
        self.await_shown("missing DAG", '"failure": "stalled"')
        self.request("no block", cid_of("no block"))
        self.await_shown("no block", '"failure": "stalled"')
        undecodable = self.node.rpc("cid/format", arg=self.node.put_block(b"odd"), mc="eth-block").json["Formatted"]
        self.request("invalid", undecodable)
        self.await_shown("invalid", '"failure": "invalid"')

    def exceed_room(self):
        leaves = [Block(size=2**20) for _ in range(16)]
        large = Block(*leaves)
        self.request("no room", large.text, origin_urls=[Gateway(singly(large, *leaves)).url])
        self.await_shown("no room", '"limit": "room"')

    def leave_estimate(self):
        """The node has pinned it already, so no fetch reports its size."""
        cid = self.file(pin=True)
        self.proxy.broken, self.proxy.spares = {"dag/stat"}, lambda request: cid.encode() not in request
        self.pin("estimated and adopted", cid)
        self.await_shown("estimated and adopted", '"size_estimated": true')

    def leave_direct_stray(self):
        """A paused node gets no order, so the copy stays as the inventory check has found it."""
        self.p.cli("peer", "pause", self.node.id)
        time.sleep(2)
        cid = self.request("found direct", self.node.put_node(cid_of("below")), mode="direct")
        plant(self.p, self.node, cid, recursive="false")
        self.p.cli("peer", "verify", self.node.id, "--wait")
        assert self.p.ask("GET", f"/v1/peers/{self.node.id}").json["verification"]["stray"] == 1

    def leave_orders(self):
        """The worker is gone, so its last reports answer earlier orders."""
        for name in "removed", "was recursive":
            self.p.unpin(self.pins.pop(name), self.key)
        self.await_shown("narrowed", '"reason": "changed"')
        until(lambda: self.p.ask("GET", "/v1/drift").json["surplus"], "the removal is ordered")
