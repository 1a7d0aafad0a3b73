#!/usr/bin/env python3
"""One script of unmodified ipfs-cluster-ctl commands gives the same JSON from Pinfold and from ipfs-cluster."""

import json
import re

import ipfs_cluster
import servers
from servers import until

# Values that name the moment, the program or its addresses.  Their JSON type is still compared.
VOLATILE = {"timestamp", "created", "version", "peername", "addresses", "cluster_peers_addresses",
            "expire", "received_at", "value", "weight", "id_to_peername"}
# Documented differences: Pinfold keeps no shard size or source of an update, counts collected blocks, and
# also lists loopback addresses.
DIFFERENT = {"ipfs_peer_addresses", "shard_size", "pin_update", "keys", "removed_blocks"}


def objects(text):
    decoder, found, text = json.JSONDecoder(), [], text.strip()
    while text:
        value, end = decoder.raw_decode(text)
        found.append(value)
        text = text[end:].strip()
    return found


def normal(value):
    """Without peer ids, and with Go's null for an empty list or map."""
    if isinstance(value, str):
        return re.sub(r"12D3Koo\w+", "PEER", value)
    if isinstance(value, list):
        return sorted((normal(item) for item in value), key=repr) or None
    if isinstance(value, dict):
        return {normal(k): type(v).__name__ if k in VOLATILE else normal(v)
                for k, v in value.items() if k not in DIFFERENT} or None
    return value


class Ctl(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        kubos = servers.Kubos(cls.dir, 2)
        cls.addClassCleanup(kubos.stop)
        cls.nodes = kubos.nodes
        cls.port = servers.free_port()
        cls.p = servers.Pinfold(cls.dir, [cls.nodes[0].url], ipfs_cluster_listen=f"127.0.0.1:{cls.port}").start()
        cls.addClassCleanup(cls.p.stop)
        cls.real = ipfs_cluster.Peer(cls.dir / "real", cls.nodes[1]).start()
        cls.p.settle(1)
        (cls.dir / "site/sub").mkdir(parents=True)
        (cls.dir / "site/index.html").write_text("<p>hello</p>")
        (cls.dir / "site/sub/big").write_bytes(bytes(range(256)) * 4000)

    def script(self, port, node, auth):
        results = {}

        def run(*args, code=0):
            out = ipfs_cluster.ctl(port, "--enc=json", *args, code=code, auth=auth)
            results[f"{len(results)}: {' '.join(map(str, args))}"] = normal(objects(out))
            return objects(out)

        one, two, block = (node.add(data, pin=False) for data in (b"one", b"two", b"block"))
        run("id")
        run("peers", "ls")
        run("pin", "ls")
        run("pin", "add", "--wait", "-r", 1, "--name", "a <b> & c", "--metadata", "k=v", one)
        run("pin", "add", "--wait", "-r", -1, "--mode", "direct", block)
        run("pin", "ls", block)
        run("pin", "rm", "--wait", block)  # ipfs-cluster's lists would report a direct pin as missing
        run("pin", "ls", one)
        run("pin", "update", "--wait", one, two)
        added = ipfs_cluster.ctl(port, "--enc=json", "add", "-r", "--wait", "--rmin", 1, "--rmax", 1,
                                 "--name", "site", self.dir / "site", auth=auth)
        entries = [entry for entry in objects(added) if "peer_map" not in entry]
        results["add"] = sorted((entry["name"], entry["cid"]) for entry in entries)
        run("pin", "add", "--wait", "-r", 1, f"/ipfs/{entries[-1]['cid']}/sub")
        run("pin", "ls")
        run("status", "--filter", "pinned")
        run("status", "--filter", "error")
        run("status", "--local", one, two)
        run("recover", one)
        run("recover")
        run("pin", "rm", "--wait", one)
        run("pin", "ls", one, code=2)
        run("pin", "rm", one, code=2)
        run("health", "metrics", "freespace")
        run("health", "alerts")
        until(lambda: node.pinned(one) is node.pinned(block, "direct") is None, "Kubo's pins are gone")
        run("ipfs", "gc")
        results["after gc"] = [node.has(cid) for cid in (one, two, block)]
        return results

    def test_one_script_gives_the_same_results(self):
        self.maxDiff = None
        expected = self.script(self.real.port, self.nodes[1], None)
        actual = self.script(self.port, self.nodes[0], f"admin:{self.p.key}")
        self.assertEqual(actual["after gc"], [False, True, False])
        for step, result in expected.items():
            with self.subTest(step):
                self.assertEqual(actual[step], result)

    def test_text_output(self):
        for command, text in (("id", self.nodes[0].id), ("version", "1.1.6"), ("health graph", "digraph"),
                              ("health metrics", "freespace"), ("health bandwidth", "")):
            with self.subTest(command):
                self.assertIn(text, ipfs_cluster.ctl(self.port, *command.split(), auth=f"x:{self.p.key}"))
        self.assertIn("401", ipfs_cluster.ctl(self.port, "id", code=2))


if __name__ == "__main__":
    ipfs_cluster.isolate()
    servers.main()
