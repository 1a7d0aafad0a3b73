#!/usr/bin/env python3
"""Real Kubo nodes that are not set up alike."""

import json
import os
import pathlib
import urllib.parse

import servers
from distributed import Worker
from servers import ask, free_port, stays, until

FORM = "multipart/form-data; boundary=b"


def form(data):
    return b'--b\r\nContent-Disposition: form-data; name="file"; filename="f"\r\n\r\n' + data + b"\r\n--b--\r\n"


class TwoNodes(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.kubos = servers.Kubos(cls.dir, 2, gateways=True)
        cls.addClassCleanup(cls.kubos.stop)
        cls.first, cls.second = cls.nodes = cls.kubos.nodes

    def serve(self, nodes, name="server", **options):
        p = servers.Pinfold(self.dir / self._testMethodName / name, [node.url for node in nodes], **options).start()
        self.addCleanup(p.stop)
        return self.with_nodes(p, nodes)

    def with_nodes(self, p, nodes):
        p.await_nodes(len(nodes))
        for node in nodes:
            p.cli("peer", "set", node.id, "--zone", f"z{node.n}")
        return p

    def file(self, size):
        path = self.dir / os.urandom(4).hex()
        path.write_bytes(os.urandom(size))
        return path

    def add(self, p, *args):
        return json.loads(p.cli("add", "--json", *args).stdout)


class Uploads(TwoNodes):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.second.ipfs("config", "profile", "apply", "unixfs-v1-2025")
        cls.second.configure("Gateway.DeserializedResponses", False)
        cls.second.restart()

    def cids(self, p, path, *flags):
        return [self.add(p, path, "--zone", f"z{node.n}", *flags)["cid"] for node in self.nodes]

    def test_a_profile_gives_one_cid_on_all_nodes(self):
        path = self.file(3_000_000)
        old, new = (node.ipfs("add", "-Qn", path).strip() for node in self.nodes)
        p = self.serve(self.nodes)
        self.assertEqual(self.cids(p, path), [old, new])
        self.assertEqual(self.cids(p, path, "--profile", "unixfs-v0-2015"), [old, old])
        self.assertIn("unixfs-v1-2025", p.cli("add", path, "--profile", "newest", code=1).stderr)
        fixed = self.serve(self.nodes, "fixed", upload_profile="unixfs-v1-2025")
        self.assertEqual(self.cids(fixed, path), [new, new])
        self.assertEqual(self.cids(fixed, path, "--profile", "unixfs-v0-2015"), [old, old])

    def test_the_ports_of_ipfs_cluster_use_its_defaults(self):
        rest, proxy, path = free_port(), free_port(), self.file(3_000_000)
        p = self.serve([self.second], upload_profile="unixfs-v1-2025", ipfs_cluster_listen=f"127.0.0.1:{rest}",
                       ipfs_cluster_proxy_listen=f"127.0.0.1:{proxy}")
        headers = {"Authorization": f"Bearer {p.key}", "Content-Type": FORM}
        for query in ({}, {"cid-version": 1}, {"chunker": "size-1000"}):
            expected = self.first.ipfs("add", "-Qn", *(f"--{k}={v}" for k, v in query.items()), path).strip()
            for port, route, field in ((rest, "/add", "cid"), (proxy, "/api/v0/add", "Hash")):
                with self.subTest(route=route, query=query):
                    reply = ask(port, "POST", f"{route}?{urllib.parse.urlencode(query)}", form(path.read_bytes()),
                                headers)
                    self.assertEqual(reply.lines[-1][field], expected)

    def test_a_gateway_that_serves_only_blocks_leaves_files_to_the_other_holder(self):
        port = free_port()
        p = self.serve(self.nodes, gateway_listen=f"127.0.0.1:{port}")
        cid = self.add(p, self.file(1000), "--replicas", "2", "--wait")["cid"]
        self.assertEqual([ask(port, "GET", f"/ipfs/{cid}").status for _ in range(20)], [200] * 20)


class RefilledClone(servers.Story):
    def test_the_original_wins_although_the_clone_has_fetched_all_but_one_pin(self):
        original, clone = (self.fake("--id", servers.peer_id("twin")) for _ in range(2))
        p = servers.Pinfold(self.dir, [original.url], peer_grace="1h", worker_compare="1s").start()
        self.addCleanup(p.kill)
        pins = [p.pin(servers.cid_of(n)) for n in range(200)]
        until(lambda: p.ask("GET", "/v1/usage").json["bytes"] == 1000 * len(pins), "all are pinned")
        p.stop()
        original.fault("close")
        clone.fault("fail", on="pin/add", text="no-provider")
        for n in range(1, len(pins)):
            clone.order("pin", arg=servers.cid_of(n))
        p.command += ["--kubo", clone.url]
        p.start()
        until(lambda: p.status(pins[0]) != "pinned", "the clone has answered first")
        original.fault("none")
        until(lambda: p.status(pins[0]) == "pinned" and p.peers()[0]["url"] == original.url, "the original is in use")


class Clones(TwoNodes):
    """The second node has the identity of the first, and none of its pins."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.second.kill()
        original, clone = (pathlib.Path(cls.kubos.dir, f"node{n}/config") for n in (1, 2))
        identity = {"Identity": json.loads(original.read_text())["Identity"]}
        clone.write_text(json.dumps(json.loads(clone.read_text()) | identity))
        cls.second.restart()

    def assert_readable_at(self, p, url, pin, path):
        until(lambda: [(peer["url"], peer["up"]) for peer in p.peers()] == [(url, True)], "the original is in use")
        until(lambda: p.ask("GET", f"/v1/pins/{pin}/content").body == path.read_bytes(), "the file can be read")

    def test_peer_add_refuses_a_clone_and_accepts_a_new_address(self):
        p, path = self.serve([self.first]), self.file(1000)
        self.add(p, path, "--wait")
        self.assertIn("another repository", p.cli("peer", "add", self.second.url, code=1).stderr)
        address = f"unix:{self.kubos.dir}/node1/rpc"
        p.cli("peer", "add", address)
        until(lambda: f"{address} is ignored: it has the ID" in p.cli("peer", "ls").stdout, "the second URL is shown")

    def test_a_remote_worker_ignores_a_clone(self):
        p, path = self.serve([self.first]), self.file(1000)
        pin, key = self.add(p, path, "--wait")["id"], p.owner_key("ops", "worker")
        p.stop()
        at = p.command.index("--kubo")
        p.command[at:at + 2] = ["--worker-embedded", "false"]
        p.start()
        worker = Worker(self.dir / "worker", [p.url], key, [self.second.url, self.first.url]).start()
        self.addCleanup(worker.stop)
        until(lambda: f"{self.second.url} is ignored: it has a known node's ID but not" in p.cli("peer", "ls").stdout,
              "the clone is shown")
        self.assert_readable_at(p, self.first.url, pin, path)

    def test_a_configured_clone_never_keeps_the_place_of_the_original(self):
        p, path = self.serve([self.first], peer_suspect_after="60s", peer_down_after="5m"), self.file(1000)
        pin = self.add(p, path, "--wait")["id"]
        p.stop()
        p.command += ["--kubo", self.second.url]
        self.first.kill()
        p.start()
        until(lambda: p.peers()[0]["url"] == self.second.url, "the clone has answered first")
        self.first.restart()
        self.assert_readable_at(p, self.first.url, pin, path)
        until(lambda: f"{self.second.url} is ignored: it has a known node's ID but not" in p.cli("peer", "ls").stdout,
              "the clone is shown")

        self.first.kill()
        until(lambda: p.peers()[0].get("down_reason"), "the original is down")
        stays(lambda: p.peers()[0]["url"] == self.first.url, "the clone does not take over", 4)
        self.first.restart()
        self.assert_readable_at(p, self.first.url, pin, path)


class NoNode(servers.Story):
    def test_an_upload_says_at_once_how_to_start_a_node(self):
        (self.dir / "file").write_text("content")
        p = servers.Pinfold(self.dir, [f"http://127.0.0.1:{free_port()}"]).start()
        self.addCleanup(p.stop)
        until(lambda: "is down" in p.log.read_text(), "the node was tried")
        said = p.cli("add", self.dir / "file", code=1).stderr
        self.assertNotIn("Retrying", said)
        self.assertIn("No Kubo node has ever answered", said)
        self.assertIn("ipfs daemon", said)


if __name__ == "__main__":
    servers.main()
