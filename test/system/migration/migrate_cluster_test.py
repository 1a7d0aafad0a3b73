#!/usr/bin/env python3
"""From a real ipfs-cluster on three real Kubo nodes to Pinfold, and back."""

import os

import ipfs_cluster
import servers
from servers import stays, until

PINS = 12


class ThereAndBack(servers.Story):
    def start_cluster(self, peers):
        for i, peer in enumerate(peers):
            peer.start(*peers[:i])
        until(lambda: all(peer.metrics() == len(peers) for peer in peers), "the cluster peers see each other")

    def await_cluster(self, peers, n_pins, n_copies):
        def counts(path):
            return [len(servers.ask(peer.port, "GET", path).lines) for peer in peers]

        def settled():
            pinned = counts("/pins?local=true&filter=pinned")
            return counts("/allocations") == [n_pins] * len(peers) and sum(pinned) == n_copies

        until(settled, "ipfs-cluster has pinned everything", patience=300, every=1)

    def test_from_its_pinning_service_api(self):
        """It lists pins unsorted, with times in seconds, and its `before` includes the boundary."""
        kubos = servers.Kubos(self.dir / "psa", 1)
        self.addCleanup(kubos.stop)
        port, pins = servers.free_port(), 1200
        peer = ipfs_cluster.Peer(self.dir / "psa/peer", kubos.nodes[0], psa_port=port).start()
        self.addCleanup(peer.stop)
        for n in range(pins):
            self.assertEqual(servers.ask(peer.port, "POST", f"/pins/{servers.cid_of(n)}").status, 200)
        until(lambda: servers.ask(port, "GET", "/pins?status=queued,pinning,pinned,failed").json["count"] == pins,
              "ipfs-cluster lists every pin", every=1)
        p = servers.Pinfold(self.dir / "psa", [self.fake().url]).start()
        self.addCleanup(p.stop)
        (self.dir / "token").write_text("unused")
        p.cli("migrate", "--from-psa", f"/ip4/127.0.0.1/tcp/{port}", "--token-file", str(self.dir / "token"))
        self.assertEqual(len(p.cli("pin", "ls", "--all", "--json").stdout.splitlines()), pins)

    def test_there_and_back(self):
        kubos = servers.Kubos(self.dir, 3)
        self.addCleanup(kubos.stop)
        nodes = kubos.nodes
        peers = [ipfs_cluster.Peer(self.dir / f"peer{node.n}", node) for node in nodes]
        self.start_cluster(peers)
        cids = [nodes[i % 3].put_block(os.urandom(100)) for i in range(PINS)]
        for i, cid in enumerate(cids):
            allocations = f"{peers[i % 3].id},{peers[(i + 1) % 3].id}"
            reply = servers.ask(
                peers[0].port, "POST", f"/pins/{cid}?replication=2&name=n{i}&user-allocations={allocations}"
            )
            self.assertEqual(reply.status, 200, reply.body)
        self.await_cluster(peers, PINS, 2 * PINS)

        def held():
            return [node.pins() for node in nodes]

        before = held()
        p = servers.Pinfold(self.dir, [node.url for node in nodes]).start()
        self.addCleanup(p.stop)
        p.await_nodes(3)
        p.cli("migrate", "--from-ipfs-cluster", f"http://127.0.0.1:{peers[0].port}")
        p.cli("pin", "wait", *cids)
        stays(lambda: held() == before, "no copy is added or removed", 4)
        self.assertEqual({node.pinned(cid) for node in nodes for cid in cids}, {"", None})

        for peer in peers:
            peer.stop()
        p.cli("migrate", "finish")
        p.cli("pin", "rm", cids[0])
        until(lambda: held() == [pins - {cids[0]} for pins in before], "the removed pin is gone from Kubo")
        added = nodes[0].put_block(os.urandom(100))
        p.cli("pin", "add", added, "--replicas", "2", "--wait")

        expected = held()
        export = p.cli("store", "export", "--data", str(p.dir))
        p.stop()
        for peer in peers:
            peer.service("state", "cleanup", "--force")
        peers[0].service("state", "import", "--force", stdin=export.stdout)
        self.start_cluster(peers)
        self.await_cluster(peers, PINS, 2 * PINS)
        stays(lambda: held() == expected, "ipfs-cluster keeps every copy", 4)
        names = {pin["cid"]: pin["name"] for pin in servers.ask(peers[2].port, "GET", "/allocations").lines}
        self.assertEqual(names, {added: ""} | {cid: f"n{i}" for i, cid in enumerate(cids) if i > 0})


if __name__ == "__main__":
    ipfs_cluster.isolate()
    servers.main()
