#!/usr/bin/env python3
"""Today's ipfs-cluster-scylla continues from the keyspace and the folder that a released peer left."""

import json
import os
import subprocess
import tarfile

import ipfs_cluster
import peer_fixture
import released
import servers
from go_peer import adopt, offline, store_options
from peer_fixture import CONTENT, REMOVED
from released import KEYSPACE, SIXTH
from servers import cid_of, until


class ReleasedPeer(servers.Story):
    def unpack(self, kubo, host):
        """Only the addresses in the recorded configuration are replaced."""
        peer = peer_fixture.new_peer(self.dir / "new" / "peer", kubo, host)
        with peer.config() as today:
            listen, rest = today["cluster"]["listen_multiaddress"], today["api"]["restapi"]["http_listen_multiaddress"]
        with tarfile.open(SIXTH.dir / "peer.tar.gz") as archive:
            archive.extractall(self.dir)
        peer.dir = self.dir / "peer"
        with peer.config() as config:
            config["cluster"]["listen_multiaddress"] = listen
            config["api"]["restapi"]["http_listen_multiaddress"] = rest
            config["ipfs_connector"]["ipfshttp"]["node_multiaddress"] = f"/ip4/127.0.0.1/tcp/{kubo.port}"
            config["consensus"]["scylla"]["scylladb"]["hosts"] = [host]
        self.addCleanup(peer.stop)
        return peer

    def test_the_pinset_is_whole_and_moves_on_to_pinfold(self):
        cassandra, [kubo] = servers.Cassandra(self.dir, 1), servers.Kubos(self.dir, 1).nodes
        self.addCleanup(cassandra.stop)
        db, recorded = {"hosts": cassandra.hosts, "keyspace": KEYSPACE}, SIXTH.state("peer")
        SIXTH.load(self, cassandra.hosts[0], name="peer")
        peer = self.unpack(kubo, cassandra.hosts[0])
        pinfold = servers.Pinfold(self.dir, [kubo.url], **store_options(db))
        self.assertIn("pinfold schema upgrade", peer.must("state", "export", code=1).stderr)
        offline(pinfold, db, "schema", "upgrade")
        self.assertEqual(list(released.differences(recorded["export"], peer.exported(), "export")), [])

        for name in (*CONTENT, REMOVED, "new"):
            kubo.put_block(name.encode())
        peer.run()
        self.assertEqual(list(released.differences(recorded["shown"], peer_fixture.shown(peer), "shown")), [])
        peer_fixture.pin(peer, "new")
        for name in (*CONTENT, "new"):
            peer_fixture.await_pinned(kubo, name)
        self.assertIsNone(kubo.pinned(cid_of(REMOVED)))
        peer.stop()

        cids = {cid_of(name) for name in (*CONTENT, "new")}
        self.assertEqual(json.loads(adopt(pinfold, db, [kubo.url], "--json").stdout)["adopted"], len(cids))
        self.addCleanup(pinfold.start().stop)
        until(lambda: {r["pin"]["cid"] for r in pinfold.ask("GET", "/pins").json["results"]} == cids, "all are pinned")


if __name__ == "__main__":
    if "PINFOLD_TEST_ISOLATED" not in os.environ:  # downloads need the network
        subprocess.run([servers.ROOT / "tools/cassandra", "install"], check=True)
        subprocess.run(["make", "-C", servers.ROOT, "go"], check=True)
    ipfs_cluster.isolate(stock=False)
    servers.main()
