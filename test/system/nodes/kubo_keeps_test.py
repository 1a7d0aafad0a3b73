#!/usr/bin/env python3
"""What two real Kubo nodes keep and what they let go: direct pins, replaced pins, collections and the
guard against mass unpins.  A third node has the content.  What became of it is asked of the nodes."""
import os

import servers
from servers import cid_of, stays, until

MANY = 12  # pins that would lose a copy each
THREADS = 3  # of a planner that decide, each with a guard of its own


class KuboKeeps(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        kubos = servers.Kubos(cls.dir, 3)
        cls.addClassCleanup(kubos.stop)
        *cls.both, cls.user = kubos.nodes
        cls.node = cls.both[0]

    def serve(self, *nodes, **options):
        p = servers.Pinfold(self.dir / self._testMethodName, [n.url for n in nodes], **options).start()
        self.addCleanup(p.stop)
        p.await_nodes(len(nodes))
        return p

    def replace(self, p, pin, cid):
        reply = p.ask("POST", f"/pins/{pin}", {"cid": cid})
        self.assertEqual(reply.status, 202, reply.body)
        return reply.json["requestid"]

    def test_a_direct_pin_keeps_one_block_and_fetches_no_other(self):
        leaf = self.user.put_block(os.urandom(1000))
        root = self.user.put_node(leaf)
        p = self.serve(self.node)
        pin = p.pin(root, mode="direct")
        until(lambda: self.node.pinned(root, "direct") is not None, "it is pinned directly")
        until(lambda: p.status(pin) == "pinned", "the user is told so")
        self.assertIsNone(self.node.pinned(root))
        self.assertEqual([self.node.has(cid) for cid in (root, leaf)], [True, False])
        self.node.ipfs("repo", "gc")
        self.assertTrue(self.node.has(root))
        p.unpin(pin)
        until(lambda: self.node.pinned(root, "direct") is None, "it is let go")

    def test_what_a_replacement_shares_survives_a_collection_before_it_can_be_fetched(self):
        shared, late = self.user.put_block(os.urandom(1000)), os.urandom(1000)
        first, second = self.user.put_node(shared), self.user.put_node(shared, cid_of(late))
        p = self.serve(self.node, worker_stall_timeout="10s")  # so long a collection waits for what has some blocks
        pin = p.pin(first)
        until(lambda: self.node.pinned(first) is not None, "the first is pinned")
        self.user.ipfs("block", "rm", shared)  # the node alone has it from now on
        pin = self.replace(p, pin, second)
        until(lambda: self.node.running("pin/add", second), "the second is being fetched")
        stray = self.node.put_block(os.urandom(1000))
        p.cli("peer", "gc", self.node.id)
        until(lambda: not self.node.has(stray), "the node has collected")
        self.assertEqual([self.node.has(cid) for cid in (first, shared)], [True, True])
        self.assertIsNotNone(self.node.pinned(first))
        self.user.put_block(late)
        until(lambda: self.node.pinned(second) is not None, "the second is pinned")
        until(lambda: self.node.pinned(first) is None, "the first is let go")
        until(lambda: p.status(pin) == "pinned", "the user is told so")
        self.assertEqual([self.node.has(cid) for cid in (shared, cid_of(late))], [True, True])

    def test_what_was_replaced_twice_stays_until_the_last_is_there(self):
        never, late = cid_of(os.urandom(1000)), os.urandom(1000)
        first, last = self.user.put_block(os.urandom(1000)), cid_of(late)
        p = self.serve(self.node)
        pin = p.pin(first)
        until(lambda: self.node.pinned(first) is not None, "the first is pinned")
        pin = self.replace(p, pin, never)
        until(lambda: self.node.running("pin/add", never), "the second is being fetched")
        pin = self.replace(p, pin, last)
        until(lambda: self.node.running("pin/add", last), "the third is being fetched")
        stays(lambda: self.node.pinned(first) is not None, "the first is still pinned", 5)
        self.user.put_block(late)
        until(lambda: self.node.pinned(last) is not None, "the third is pinned")
        until(lambda: self.node.pinned(first) is None, "the first is let go")
        until(lambda: not self.node.running("pin/add", never), "the second is fetched no longer")
        self.assertEqual(p.status(pin), "pinned")

    def test_a_collection_by_order_removes_what_no_pin_holds_and_nothing_else(self):
        p = self.serve(self.node)
        leaves = [self.user.put_block(os.urandom(1000)) for _ in range(3)]
        kept, gone = self.user.put_node(*leaves[:2]), self.user.put_node(*leaves[1:])
        p.pin(kept)
        pin = p.pin(gone)
        own = self.node.add(os.urandom(1000))
        until(lambda: {kept, gone} <= self.node.pins(), "both are pinned")
        p.unpin(pin)
        until(lambda: self.node.pinned(gone) is None, "one is not")
        self.assertTrue(self.node.has(gone))
        p.cli("peer", "gc", self.node.id)
        until(lambda: not self.node.has(gone), "its root is removed")
        until(lambda: not self.node.has(leaves[2]), "the leaf that it had alone is removed")
        self.assertEqual([cid for cid in (own, kept, *leaves[:2]) if not self.node.has(cid)], [])
        self.assertIsNotNone(self.node.pinned(kept))

    def test_too_many_unpins_at_once_are_held_back_until_they_are_forced(self):
        p = self.serve(*self.both, planner_guard_permille="0", planner_guard_min="1")
        cids = [self.user.put_block(os.urandom(1000)) for _ in range(MANY + 1)]
        pins = [p.pin(cid, replicas=2) for cid in cids]

        def copies(some):
            held = [n.pins() for n in self.both]
            return [sum(cid in h for h in held) for cid in some]

        until(lambda: copies(cids) == [2] * len(cids), "both nodes hold all")
        for pin in pins[:MANY]:
            self.assertEqual(p.ask("PATCH", f"/v1/pins/{pin}", {"replicas": 1}).status, 200)
        until(lambda: p.ask("GET", "/v1/drift").json["held_back"] > 0, "some are held back")
        stays(lambda: sum(copies(cids[:MANY])) >= 2 * MANY - THREADS, "most are on both nodes", 5)
        p.unpin(pins[MANY])
        until(lambda: copies(cids[MANY:]) == [0], "what a user wants to be gone is gone")
        self.assertGreaterEqual(sum(copies(cids[:MANY])), 2 * MANY - THREADS)
        self.assertIn("pinfold resume", p.cli("drift").stdout)
        p.cli("rebalance", "--force")
        until(lambda: copies(cids[:MANY]) == [1] * MANY, "one node holds each")
        stays(lambda: copies(cids[:MANY]) == [1] * MANY, "one node holds each", 3)


if __name__ == "__main__":
    servers.main()
