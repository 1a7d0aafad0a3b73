"""The move of an ipfs-cluster to ScyllaDB and on to Pinfold, for each way of installing the peer."""

import json
import os

import servers
from go_peer import Peer, adopt, database, store_options
from servers import until


def select_scylla(peer, db):
    with peer.config() as config:
        config["state"] = {"datastore": "scylladb", "scylladb": db}


def pin(peer, cid):
    assert servers.ask(peer.port, "POST", f"/pins/{cid}").status == 200


def listed(peer):
    return {line["cid"] for line in servers.ask(peer.port, "GET", "/allocations").lines}


class OwnPeer(Peer):
    """A peer that needs no build of ipfs-cluster-service."""

    def service(self, *args, stdin=None):
        return self.must(*args, stdin=stdin).stdout

    def start(self, *others):
        self.run(*others)


class MoveCases(servers.Story):
    """The steps of the manual, on real Cassandra and Kubo."""

    PEER, N_PEERS = OwnPeer, 2

    def first_programs(self):
        """The command of each peer after the move."""
        return [self.PEER.program] * self.N_PEERS

    def switch(self, peers, db):
        for i, peer in enumerate(peers):
            select_scylla(peer, db)
            peer.must("state", "migrate", *["--config-only"] * (i > 0))

    def test_from_crdt_through_scylla_to_pinfold(self):
        db, kubos = database(self), servers.Kubos(self.dir, self.N_PEERS).nodes
        peers = [self.PEER(self.dir / f"peer{i}", kubo) for i, kubo in enumerate(kubos)]
        old, new, gone, late = (kubos[0].add(os.urandom(16), pin=False) for _ in range(4))

        def await_pins(nodes, *cids):
            until(lambda: all(node.pins() & {old, new, gone, late} == set(cids) for node in nodes), f"{cids} are held")

        for i, peer in enumerate(peers):
            peer.start(*peers[:i][:1])
        until(lambda: all(peer.metrics() == len(peers) for peer in peers), "the peers see each other")
        for cid in old, gone:
            pin(peers[0], cid)
        await_pins(kubos, old, gone)
        for peer, program in zip(peers, self.first_programs(), strict=True):
            peer.stop()
            peer.program = program
        self.switch(peers, db)
        for i, peer in enumerate(peers):
            peer.run(*peers[:i])
            self.assertEqual(servers.ask(peer.port, "GET", "/id").json["id"], peer.id)
        pin(peers[-1], new)
        await_pins(kubos, old, gone, new)
        self.assertEqual(servers.ask(peers[0].port, "DELETE", f"/pins/{gone}").status, 200)
        await_pins(kubos, old, new)
        peers[-1].process.kill()
        pin(peers[0], late)
        await_pins(kubos[:-1], old, new, late)
        self.assertEqual(listed(peers[0]), {old, new, late})
        for peer in peers:
            peer.stop()
        self.move_on(db, kubos, {old, new, late})

    def move_on(self, db, kubos, cids):
        def received():
            return [json.loads(kubo.ipfs("bitswap", "stat", "--enc=json"))["BlocksReceived"] for kubo in kubos]

        urls, before = [kubo.url for kubo in kubos], received()
        pinfold = servers.Pinfold(self.dir, urls, **store_options(db))
        store = [f"--{name.replace('_', '-')}={value}" for name, value in store_options(db).items()]
        pinfold.cli("store", "check", *store, "--data", str(pinfold.dir), key=False, PINFOLD_SERVER=None)
        self.assertIn(f"Adopted {len(cids)} pins", adopt(pinfold, db, urls).stdout)
        pinfold.start()
        until(lambda: all(kubo.pins() >= cids for kubo in kubos), "the lost peer's node has caught up")
        until(lambda: {r["pin"]["cid"] for r in pinfold.ask("GET", "/pins").json["results"]} == cids, "all are pinned")
        pinfold.cli("migrate", "finish")
        until(lambda: pinfold.ask("POST", "/v1/store/check", {}).json["wrong"] == 0, "the store is sound")
        pinfold.cli("store", "check")
        self.assertEqual(received()[:-1], before[:-1])
        self.assertLessEqual(received()[-1] - before[-1], len(kubos) - 1)  # one new block, from each of the others
        pinfold.stop()
