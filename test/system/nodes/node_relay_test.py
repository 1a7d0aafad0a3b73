#!/usr/bin/env python3
"""Real Kubo nodes that cannot connect get their copies through the server."""

import hashlib
import json
import os
import pathlib
import re
import subprocess
import types

import servers
from distributed import Worker, two_servers
from faulty_nodes import FailingProxy
from node_faults import failed, results
from servers import stays, until

SLOW_RETRIES = {"worker_retry_min": "10m", "worker_retry_max": "10m"}  # so that only the relay ends a wait


class Apart(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.kubos = servers.Kubos(cls.dir, 2)
        cls.addClassCleanup(cls.kubos.stop)
        cls.first, cls.second = cls.nodes = cls.kubos.nodes
        cls.separate()
        cls.second.restart()

    @classmethod
    def separate(cls):
        cls.second.configure("Swarm.AddrFilters", ["/ip4/127.0.0.0/ipcidr/8"])

    def serve(self, remote=(), **options):
        """A server, and a `pinfold worker` for each node in `remote`."""
        home = self.dir / self._testMethodName
        local = [node.url for node in self.nodes if node not in remote]
        p = servers.Pinfold(home, local, worker_embedded=str(bool(local)).lower(), **options).start()
        self.addCleanup(p.stop)
        self.workers = [Worker(home / f"worker{node.n}", [p.url], p.owner_key("ops", "worker"), [node.url]).start()
                        for node in remote]
        for worker in self.workers:
            self.addCleanup(worker.stop)
        p.await_nodes(2)
        return p

    def file(self, mebibytes):
        path = self.dir / os.urandom(4).hex()
        self.addCleanup(path.unlink)
        with open(path, "wb") as out:
            for _ in range(mebibytes):
                out.write(os.urandom(1 << 20))
        return path

    def add(self, p, path, *args):
        """With this chunker Kubo builds the DAG, so the upload reaches only one node."""
        flags = ("--json", "--replicas", "2", "--chunker", "buzhash")
        return json.loads(p.cli("add", *flags, path, *args, patience=600).stdout)

    def assert_on_both(self, cid, path):
        with open(path, "rb") as file:
            expected = hashlib.file_digest(file, "sha256").digest()
        for node in self.nodes:
            self.assertRegex(node.pinned(cid), "^pinfold/")
            with subprocess.Popen(self.kubos.command("ipfs", str(node.n), "cat", "--offline", cid), env=self.kubos.env,
                                  stdout=subprocess.PIPE) as cat:
                self.assertEqual(hashlib.file_digest(cat.stdout, "sha256").digest(), expected)


class Relay(Apart):
    def test_copies_wait_until_the_option_that_the_message_names_is_on(self):
        p, path = self.serve(worker_stall_timeout="1s", **SLOW_RETRIES), self.file(3)
        pin = self.add(p, path)
        check = until(lambda: failed(p, self.first).get("connect"), "the gap is reported")
        self.assertRegex(check["detail"], r"cannot connect to node \d: .*gater disallows connection")
        self.assertIn("peer.relay", check["remedy"])
        stays(lambda: not all(node.pinned(pin["cid"]) for node in self.nodes), "nothing is relayed", 2)
        p.stop()
        p.command += ["--peer-relay", "true", "--worker-stall-timeout", "10m"]
        p.start()
        until(lambda: p.status(pin["id"]) == "pinned", "both copies are pinned")
        self.assert_on_both(pin["cid"], path)
        until(lambda: results(p, self.first)["connect"]["result"] == "note", "the gap is only a note")

    def test_a_direct_pin_gets_only_its_root_through_a_remote_worker(self):
        p = self.serve([self.second], peer_relay="true")
        leaf = self.first.put_block(b"leaf")
        root = self.first.put_node(leaf)
        pin = p.pin(root, mode="direct", replicas=2)
        until(lambda: p.status(pin) == "pinned", "both copies are pinned", patience=60)
        self.assertRegex(self.second.pinned(root, "direct"), "^pinfold/")
        self.assertFalse(self.second.has(leaf))


class OtherSwarm(Apart):
    @classmethod
    def separate(cls):
        key = f"/key/swarm/psk/1.0.0/\n/base16/\n{os.urandom(32).hex()}\n"
        pathlib.Path(cls.kubos.dir, "node2/swarm.key").write_text(key)

    def test_another_swarm_key_is_reported(self):
        p = self.serve()
        check = until(lambda: failed(p, self.second).get("connect"), "the gap is reported")
        self.assertIn("failed to negotiate security protocol", check["detail"])

    def test_a_failing_relay_is_an_item_until_its_pin_is_removed(self):
        def stuck():
            return [item for item in p.ask("GET", "/v1/attention").json["items"] if item["code"] == "copies_stuck"]

        cid = self.first.put_block(os.urandom(100))
        proxy = FailingProxy(self.second.port)
        proxy.broken = ["dag/import"]
        self.nodes = [self.first, types.SimpleNamespace(url=f"http://127.0.0.1:{proxy.port}")]
        p = self.serve(peer_relay="true")
        pin = p.pin(cid, replicas=2)
        self.assertEqual(until(stuck, "the relay keeps failing", patience=120)[0]["affected"][0]["id"], cid)
        p.unpin(pin)
        until(lambda: not stuck(), "the item ends")

    def test_each_server_of_a_cluster_relays_its_share(self):
        scylla = servers.FakeScylla()
        self.addCleanup(scylla.stop)
        paths = [self.file(1) for _ in range(8)]
        first, second, *_ = processes = two_servers(self.dir / "cluster", self.nodes, scylla, peer_relay="true")
        for process in processes:
            self.addCleanup(process.stop)
        # The second server has no worker of its own, and has only just listed the nodes as up.
        for path, pin in [(path, self.add(p, path)) for p, path in zip([second, first] * 4, paths, strict=True)]:
            until(lambda pin=pin: first.status(pin["id"]) == "pinned", "both copies are pinned")
            self.assert_on_both(pin["cid"], path)


def peak_bytes(process):
    return int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{process.pid}/status").read_text())[1]) << 10


class LargeFile(Apart):
    def relay_a_gibibyte(self, remote):
        p = self.serve(remote, peer_relay="true", peer_suspect_after="60s", peer_down_after="5m")
        processes = [p.process, *(worker.process for worker in self.workers)]
        self.add(p, self.file(16), "--wait")
        before, path = [peak_bytes(process) for process in processes], self.file(1024)
        pin = self.add(p, path, "--wait")
        grown = [peak_bytes(process) - bytes_ for process, bytes_ in zip(processes, before, strict=True)]
        servers.say(f"peak memory grew by {[bytes_ >> 20 for bytes_ in grown]} MiB")
        self.assertLess(max(grown), 64 << 20)
        self.assert_on_both(pin["cid"], path)

    def test_with_the_embedded_worker(self):
        self.relay_a_gibibyte([])

    def test_with_remote_workers(self):
        self.relay_a_gibibyte(self.nodes)


if __name__ == "__main__":
    servers.main()
