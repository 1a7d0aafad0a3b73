"""The removal of an entry of lost+found can be undone while its blocks exist (rule R17), on real Kubo."""

import os

import servers
from distributed import two_servers
from lost_found import FOUND, entries
from queries import rows
from real_nodes import OnKubo
from restores import back_up, restore
from servers import until


class Entries(OnKubo):
    count = 3
    options = {"worker_compare": "1s"}

    def plant(self, nodes):
        """Returns the CID of a new entry with a copy on each of `nodes`."""
        data, name = os.urandom(100), "pinfold/" + self.p.ask("GET", "/v1/status").json["store_id"]
        (cid,) = {node.add(data, pin=False) for node in nodes}
        for node in nodes:
            node.rpc("pin/add", arg=cid, name=name)
        self.await_copies(cid, nodes)
        return cid

    def holders(self, cid):
        return [node for node in self.nodes if cid in node.pins()]

    def await_copies(self, cid, nodes):
        until(lambda: entries(self.p).get(cid, {}).get("pinned_copies") == len(nodes), "the entry has its copies")
        self.assertEqual(self.holders(cid), nodes)

    def await_unpin(self, cid):
        until(lambda: not self.holders(cid) and self.p.ask("GET", "/v1/drift").json["surplus"] == 0, "it is unpinned")

    def test_a_take_down_is_undone_on_the_nodes_that_held_the_entry(self):
        p = self.serve()
        cid = self.plant(self.nodes[1:])
        p.cli("deny", "add", cid)
        p.cli("pin", "rm", "--cid", cid, "--all-owners", "--yes")
        self.await_unpin(cid)
        undo = ("pin", "restore", "--cid", cid, "--all-owners", "--since", "1h")
        self.assertIn("deny list", p.cli(*undo, code=1).stderr)
        p.cli("deny", "rm", cid)
        p.cli("pin", "restore", cid, "--owner", FOUND, code=1, PINFOLD_KEY=p.owner_key("tenant"))
        self.assertEqual([(r["owner"], r["status"]) for r in rows(p, *undo)], [(FOUND, "pinned")])
        self.assertEqual(rows(p, *undo), [])
        self.await_copies(cid, self.nodes[1:])
        self.assertEqual(entries(p)[cid]["meta"], {"pinfold.gateway": "off"})

    def test_a_removal_is_undone_before_the_unpin(self):
        p = self.serve(worker={"worker_unpin_grace": "1h"})
        cid = self.plant(self.nodes[1:])
        p.cli("pin", "rm", cid, "--owner", FOUND)
        until(lambda: p.ask("GET", "/v1/drift").json["surplus"] == 2, "the removals are ordered")
        p.cli("pin", "restore", cid, "--owner", FOUND)
        self.await_copies(cid, self.nodes[1:])

    def test_collected_blocks_are_not_fetched(self):
        p, (node, provider, _) = self.serve(), self.nodes
        cid = self.plant([node])
        provider.add(node.rpc("cat", arg=cid).body, pin=False)
        p.cli("pin", "rm", cid, "--owner", FOUND)
        self.await_unpin(cid)
        node.ipfs("repo", "gc")
        self.assertIn("never fetched", p.cli("pin", "restore", cid, "--owner", FOUND, code=1).stderr)
        until(lambda: "its blocks are gone" in p.cli("pin", "get", cid, "--owner", FOUND).stdout, "it says why")
        self.assertFalse(node.has(cid))

    def test_a_release_after_a_restore_of_the_store_is_undone(self):
        p = self.serve()
        back_up(p)
        restore(p)
        p.start()
        cid = self.plant(self.nodes[:1])
        until(lambda: not p.ask("GET", "/v1/drift/held-back").json["outstanding"], "every node is listed")
        p.cli("drift", "--release")
        self.await_unpin(cid)
        p.cli("pin", "restore", cid, "--owner", FOUND)
        self.await_copies(cid, self.nodes[:1])

    def test_a_second_server_restores_it_through_a_remote_worker(self):
        scylla = servers.FakeScylla("--nodes", 1, "--replicas", 1, "--strict")
        self.addCleanup(scylla.stop)
        self.p, second, _ = processes = two_servers(self.dir / "cluster", self.nodes[:1], scylla)
        for process in processes:
            self.addCleanup(process.stop)
        cid = self.plant(self.nodes[:1])
        self.p.cli("pin", "rm", cid, "--owner", FOUND)
        self.await_unpin(cid)
        second.cli("pin", "restore", cid, "--owner", FOUND)
        self.await_copies(cid, self.nodes[:1])


if __name__ == "__main__":
    servers.main()
