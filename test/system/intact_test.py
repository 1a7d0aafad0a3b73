"""Pinfold itself destroys no intact content on real Kubo (rules R11, R17 and R18).

usage: intact_test.py Collection
"""

import os

import servers
from scrub_test import OnKubo
from servers import until


class Collection(OnKubo):
    count = 1

    def test_a_node_that_returns_without_its_pins_gets_them_back_first(self):
        node, files = self.nodes[0], self.dir / "files"
        files.mkdir()
        for n in range(400):
            (files / str(n)).write_bytes(os.urandom(1000))
        cids = node.ipfs("add", "-rq", "--cid-version=1", "--pin=false", str(files)).split()[:-1]
        worker = {"worker_max_fetches": "1", "worker_stall_timeout": "2s", "worker_gc_percent": "90"}
        p = self.serve(worker=worker, peer_suspect_after="3s", peer_down_after="4s", peer_grace="1s")
        for cid in cids:
            p.pin(cid)
        until(lambda: p.ask("GET", "/v1/usage").json["bytes"] == 1000 * len(cids), "all are pinned")
        node.kill()
        until(lambda: p.ask("GET", "/v1/usage").json["bytes"] == 0, "the node is past its grace")
        node.ipfs("pin", "rm", *cids)
        node.ipfs("config", "Datastore.StorageMax", "100KB")
        node.boot()
        until(lambda: "blocks removed" in p.log.read_text(), "the node has collected")
        self.assertEqual(sum(node.has(cid) for cid in cids), len(cids))
        self.assertLessEqual(set(cids), node.pins())


if __name__ == "__main__":
    servers.main()
