#!/usr/bin/env python3
"""`pinfold peer check`, and the checks that run by themselves, on real Kubo."""

import itertools
import json
import os
import pathlib
import re
import threading

import node_faults
import servers
from distributed import Proxy, Worker, two_servers
from node_faults import failed, provoked, results
from real_nodes import add, corrupt
from servers import until

SAYS = {
    "connect": ("gater disallows connection", "peer.relay"),
    "identity": ("another repository", "ipfs init"),
    "import": ("CidVersion=1", "upload.profile"),
    "commands": ("refuses block/get, block/put, block/stat, cat, dag/export", "AllowedPaths"),
    "gateway": ("406", "Gateway.DeserializedResponses"),
    "hash_on_read": ("corrupt block", "Datastore.HashOnRead true"),
    "storage_max": ("10 GB", "Datastore.StorageMax"),
    "disk": ("its disk can hold only", "Datastore.StorageMax"),
    "address": ("leads to several nodes", "without a load balancer"),
    "block_store": ("shares its block store with node 1", "its own directory"),
    "own_gc": ("collects garbage", "--enable-gc"),
    "version": ("Kubo 0.42.", "0.43"),
}


class Site(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.site = node_faults.Installation(cls.dir, cls.addClassCleanup)
        cls.p, cls.second = cls.site.p, cls.site.second

    def assert_found_and_remedied(self, name):
        with provoked(self.site, name) as check:
            self.assertEqual(list(failed(self.p, self.second)), [name])
            self.assertIn(SAYS[name][0], check["detail"])
            self.assertIn(SAYS[name][1], check["remedy"])
            self.assertIn(check["detail"], self.p.cli("peer", "ls").stdout)
            shown = self.p.cli("peer", "check", self.second.id, code=1).stdout
            self.assertRegex(shown, node_faults.remedy_pattern(check))
        self.p.cli("peer", "check")


class Checks(Site):
    def test_sound_nodes_have_only_notes_and_are_not_changed(self):
        files = [pathlib.Path(self.site.kubos.dir, f"node{node.n}/config") for node in self.site.nodes]
        before, unpinned = [file.read_text() for file in files], self.second.put_block(b"not collected")
        peers = [json.loads(line) for line in self.p.cli("peer", "check", "--json").stdout.splitlines()]
        expected = dict.fromkeys(SAYS, "ok") | {"reachability": "note", "providing": "note"}
        expected |= dict.fromkeys(("filestore", "findable", "browsers"), "ok")
        self.assertEqual([{c["check"]: c["result"] for c in peer["checks"]} for peer in peers], [expected] * 2)
        self.assertEqual([file.read_text() for file in files], before)
        self.assertTrue(self.second.has(unpinned))

    def test_the_filestore_is_a_note(self):
        self.second.configure("Experimental.FilestoreEnabled", True)
        self.addCleanup(self.second.configure, "Experimental.FilestoreEnabled", False)
        self.assertIn("depend on files outside", self.p.cli("peer", "check", self.second.id).stdout)

    def test_a_tenant_neither_sees_nor_orders_checks(self):
        key = self.p.owner_key("tenant")
        self.assertNotIn(b"check", self.p.ask("GET", "/v1/peers", key=key, checks="true").body)
        self.assertEqual(self.p.ask("POST", "/v1/peers/1/check", key=key).status, 403)

    def test_faults_that_need_no_restart(self):
        for name in ("identity", "import", "hash_on_read", "storage_max", "version", "disk", "address"):
            with self.subTest(name):
                self.assert_found_and_remedied(name)


class Restarts(Site):
    def test_faults_that_need_a_restart(self):
        self.assertEqual(set(SAYS), set(node_faults.FAULTS))
        for name in ("connect", "commands", "gateway", "own_gc", "block_store"):
            with self.subTest(name):
                self.assert_found_and_remedied(name)

    def test_refused_optional_commands_are_a_note(self):
        names = "add block cat config dag files/stat get id ls name pin repo resolve routing swarm version"
        grant = {"AuthSecret": f"bearer:{node_faults.TOKEN}", "AllowedPaths": [f"/api/v0/{n}" for n in names.split()]}
        self.site.restart("API.Authorizations", {"pinfold": grant})
        self.addCleanup(self.site.check)
        self.addCleanup(self.site.restart, "API.Authorizations", None)
        self.assertEqual(self.site.check(), {})
        self.assertIn("refuses files/cp, files/rm", self.p.cli("peer", "check", self.second.id).stdout)

    def test_a_node_that_returns_is_checked_without_an_order(self):
        for broken in (True, False):
            self.second.kill()
            until(lambda: any(peer.get("down_reason") for peer in self.p.peers()), "the node is down")
            self.assertIn("does not answer", self.p.cli("peer", "check", code=1).stderr)
            self.site.restart("Datastore.HashOnRead", not broken)
            until(lambda broken=broken: ("hash_on_read" in failed(self.p, self.second)) == broken, "it is checked")

    def test_lost_connections_are_found_without_an_order(self):
        node_faults.connect(self.site, True)
        self.addCleanup(node_faults.remedy, self.site, "connect")
        until(lambda: all("connect" in failed(self.p, node) for node in self.site.nodes), "both ends report it")

    def test_the_commands_of_the_manual_are_enough_and_the_rest_is_not_checked(self):
        text = (servers.ROOT / "docs/operating/kubo.md").read_text().split("## Credentials\n")[1]
        paths = json.loads(text.split("```json\n")[1].split("```")[0])["pinfold"]["AllowedPaths"]
        self.addCleanup(node_faults.remedy, self.site, "commands")
        self.site.restart("API.Authorizations",
                          {"pinfold": {"AuthSecret": f"bearer:{node_faults.TOKEN}", "AllowedPaths": paths}})
        self.site.check()
        found = {name: check["result"] for name, check in results(self.p, self.second).items()}
        self.assertEqual(found["commands"], "ok")
        self.assertEqual({found["hash_on_read"], found["import"]}, {"not_checked"})


class SharedBlocks(servers.Story):
    def setUp(self):
        self.home = self.dir / self._testMethodName[:40]
        kubos = servers.Kubos(self.home, 2)
        self.addCleanup(kubos.stop)
        self.first, self.second = self.nodes = kubos.nodes

    def serve(self):
        """The second node has a remote worker."""
        self.cluster_port = servers.free_port()
        p = servers.Pinfold(self.home, [self.first.url], ipfs_cluster_listen=f"127.0.0.1:{self.cluster_port}").start()
        self.addCleanup(p.stop)
        until(p.peers, "the first node is peer 1")
        worker = Worker(self.home / "worker", [p.url], p.owner_key("ops", "worker"), [self.second.url])
        self.addCleanup(worker.start().stop)
        until(lambda: all(results(p, node).get("block_store") for node in self.nodes), "both nodes are checked")
        return p

    def test_no_collection_runs_until_a_check_is_clean(self):
        node_faults.share_blocks(self.first, self.second)
        cid = self.second.add(b"of the second node")
        p = self.serve()
        until(lambda: all("block_store" in failed(p, node) for node in self.nodes), "both nodes are named")
        self.assertIn("share a block store", until(lambda: p.cli("status", "--check", code=None).returncode and
                                                   p.cli("status").stdout, "it is critical"))
        collected = servers.ask(self.cluster_port, "POST", "/ipfs/gc", headers={"Authorization": f"Bearer {p.key}"})
        self.assertEqual(collected.body.count(b"shares its block store with node"), 2, collected.body)
        self.second.kill()
        p.cli("node", "check", self.first.id, code=1)
        self.assertIn("shares its block store with node 2", p.cli("node", "gc", self.first.id, code=1).stderr)
        self.assertTrue(self.first.has(cid))

        node_faults.share_blocks(self.first, self.second, shares=False)
        until(lambda: p.cli("node", "check", code=1) and not any("block_store" in failed(p, n) for n in self.nodes),
              "a check is clean")
        p.cli("node", "gc", self.first.id, "--wait")
        self.assertFalse(self.first.has(cid))

    def test_bloom_filters_do_not_hide_it(self):
        for node in self.nodes:
            node.configure("Datastore.BloomFilterSize", 1048576)
            node.restart()
        p = self.serve()
        p.cli("node", "check", code=None)
        self.assertEqual([results(p, node)["block_store"]["result"] for node in self.nodes], ["ok", "ok"])
        self.second.kill()  # a restart between two heartbeats would cause no check
        until(lambda: [peer["up"] for peer in p.peers()] == [True, False], "the second node is down")
        node_faults.share_blocks(self.first, self.second)
        cid = self.second.add(b"of the second node")
        until(lambda: all("block_store" in failed(p, node) for node in self.nodes), "both nodes are named")
        self.assertIn("shares its block store with node 2", p.cli("node", "gc", self.first.id, code=1).stderr)
        self.assertTrue(self.second.has(cid))

    def test_nor_from_a_collection_that_comes_before_the_first_check(self):
        for node in self.nodes:
            node.configure("Datastore.BloomFilterSize", 1048576)
        node_faults.share_blocks(self.first, self.second)
        cid = self.second.add(b"of the second node")
        self.first.restart()
        p = servers.Pinfold(self.home, [node.url for node in self.nodes]).start()
        self.addCleanup(p.stop)
        p.await_nodes(2)
        self.assertIn("shares its block store", p.cli("node", "gc", self.first.id, "--wait", code=1).stderr)
        self.assertTrue(self.second.has(cid))

    def test_a_collection_finds_what_has_changed_since_the_last_check(self):
        p = self.serve()
        theirs, own = (pathlib.Path(node.tool.dir, f"node{node.n}", "blocks") for node in self.nodes)
        own.rename(own.with_name("own_blocks"))  # without a restart, which would cause a check
        own.symlink_to(theirs)
        cids = [node.add(f"of node {node.n}".encode()) for node in self.nodes]
        for node in self.nodes:
            self.assertIn("shares its block store", p.cli("node", "gc", node.id, "--wait", code=1).stderr)
        self.assertEqual([self.first.has(cid) for cid in cids], [True, True])
        until(lambda: "critical nodes_share_blocks" in p.cli("status", "--check", code=None).stdout, "it is found", 30)


class Balancer(Proxy):
    """Gives each new connection to the next node."""

    def __init__(self, nodes):
        self.ports, self.lock = itertools.cycle(node.port for node in nodes), threading.Lock()
        super().__init__(None)

    @property
    def target(self):
        with self.lock:
            return "127.0.0.1", next(self.ports)

    @target.setter
    def target(self, _):
        pass


class OneUrl(servers.Story):
    def test_a_load_balancer_over_two_nodes_is_found(self):
        kubos = servers.Kubos(self.dir, 2)
        self.addCleanup(kubos.stop)
        p = servers.Pinfold(self.dir, [f"http://127.0.0.1:{Balancer(kubos.nodes).port}"]).start()
        self.addCleanup(p.stop)
        until(lambda: "nodes_behind_balancer" in p.cli("status").stdout, "it is an item without an order")
        until(lambda: "leads to several nodes" in p.cli("node", "check", code=1).stdout, "the check says so")


class Crossings(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.kubos = servers.Kubos(cls.dir, 2)
        cls.addClassCleanup(cls.kubos.stop)
        cls.nodes = cls.kubos.nodes

    def test_every_server_shows_and_runs_the_checks_of_remote_nodes(self):
        first, second, *_ = self.serve_cluster()
        node = self.nodes[1]
        for server in (first, second):
            until(lambda server=server: set(failed(server, node)) == {"hash_on_read", "storage_max"}, "it is checked")
        node.configure("Datastore.StorageMax", "11GB")
        second.cli("peer", "check", node.id, code=1)
        self.assertEqual(set(failed(first, node)), {"hash_on_read"})
        self.assertEqual({results(first, node)[name]["result"] for name in ("connect", "commands", "own_gc")}, {"ok"})

    def serve_cluster(self):
        scylla = servers.FakeScylla()
        self.addCleanup(scylla.stop)
        processes = two_servers(self.dir / self._testMethodName[:30], self.nodes, scylla)
        for process in processes:
            self.addCleanup(process.stop)
        return processes

    def test_a_take_down_through_another_server_collects_nothing_on_a_shared_store(self):
        node_faults.share_blocks(*self.nodes)
        self.addCleanup(node_faults.share_blocks, *self.nodes, shares=False)
        first, second, *workers = self.serve_cluster()
        noticed, kept = (node.put_block(f"of node {node.n}".encode()) for node in self.nodes)
        for cid, node in zip((noticed, kept), self.nodes, strict=True):
            pin = second.pin(cid, replicas=1, allocations=[node.id])
            until(lambda pin=pin: second.status(pin) == "pinned", "it is pinned")
        until(lambda: all("block_store" in failed(second, node) for node in self.nodes), "both nodes are named")
        for process in (first, *workers):
            process.kill()
            process.start()
        second.await_nodes(2)
        second.cli("deny", "add", noticed)
        second.cli("pin", "rm", "--cid", noticed, "--all-owners", "--yes")
        until(lambda: self.nodes[0].pinned(noticed) is None, "it is unpinned")
        for server in (first, second):
            refusal = server.cli("node", "gc", self.nodes[0].id, "--force", "--wait", code=1).stderr
            self.assertIn("shares its block store", refusal)
        self.assertTrue(self.nodes[1].has(kept))

    def test_another_server_shows_and_dismisses_a_count_of_corrupt_blocks(self):
        first, second, worker, _ = self.serve_cluster()
        node, cid = self.nodes[0], add(first, os.urandom(100), "--wait", "--replicas", "2", "--raw-leaves")["cid"]

        def counts():
            return [re.findall("corrupt blocks found: (.*)", p.cli("status").stdout) for p in (first, second)]

        def rot():
            corrupt(node, cid)
            second.cli("node", "verify", node.id, "--deep", "--wait", code=None)
            until(lambda: node.rpc("block/get", arg=cid, offline="true").status == 200, "it is repaired")

        rot()
        until(lambda: counts() == [["1"]] * 2, "both servers show it")
        second.cli("status", "--dismiss", "nodes_corrupt_blocks")
        until(lambda: counts() == [[]] * 2, "it is dismissed on both")
        worker.kill()
        worker.start()
        until(lambda: second.cli("node", "verify", node.id, "--wait", code=None).returncode == 0, "it is back")
        rot()
        until(lambda: counts() == [["2, of which 1 are new"]] * 2, "the count has survived the worker")


if __name__ == "__main__":
    servers.main()
