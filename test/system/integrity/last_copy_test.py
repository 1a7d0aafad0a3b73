#!/usr/bin/env python3
"""The last real copy of a CID stays pinned when another copy was lost unnoticed (rule R11)."""

import os

import servers
from servers import until

PINS = 10


class LastCopy(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        kubos = servers.Kubos(cls.dir, 2)
        cls.addClassCleanup(kubos.stop)
        cls.nodes = kubos.nodes

    def setUp(self):
        # No inventory check runs during the test, so only a confirmation can find the loss.
        self.p = servers.Pinfold(self.dir / self._testMethodName, [n.url for n in self.nodes], worker_compare="1h")
        self.p.start()
        self.addCleanup(self.p.stop)
        self.p.settle(2)
        self.cids = [self.nodes[0].put_block(os.urandom(100)) for _ in range(PINS)]

    def pin_all(self, replicas, key=None):
        ids = [self.p.pin(cid, key, replicas=replicas) for cid in self.cids]
        until(lambda: all(self.p.status(pin, key) == "pinned" for pin in ids), "all are pinned")
        return ids

    def holders(self):
        pins = [node.pins() for node in self.nodes]
        return [sum(cid in held for held in pins) for cid in self.cids]

    def assert_one_copy_each_remains(self):
        # Each CID has one holder from the start, so wait for the decisions first.
        until(lambda: f"cluster_pin_desired {PINS}\n" in self.p.ask("GET", "/metrics").body.decode(), "it is planned")
        until(lambda: max(self.holders()) <= 1 and not self.p.unsettled(), "each surplus copy is removed")
        self.assertEqual(self.holders(), [1] * PINS)
        for node in self.nodes:
            node.ipfs("repo", "gc")
        self.assertEqual([any(node.has(cid) for node in self.nodes) for cid in self.cids], [True] * PINS)

    def test_fewer_replicas(self):
        ids = self.pin_all(2)
        self.nodes[1].ipfs("pin", "rm", *self.cids)
        for pin in ids:
            self.p.cli("pin", "update", pin, "--replicas", "1")
        self.assert_one_copy_each_remains()

    def test_removal_by_another_owner(self):
        alice, bob = self.p.owner_key("alice"), self.p.owner_key("bob")
        ids = self.pin_all(2, alice)
        self.pin_all(1, bob)
        self.nodes[1].ipfs("pin", "rm", *self.cids)
        for pin in ids:
            self.p.unpin(pin, alice)
        self.assert_one_copy_each_remains()


if __name__ == "__main__":
    servers.main()
