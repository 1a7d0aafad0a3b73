#!/usr/bin/env python3
"""Simulated clusters of concurrent tests never share a port, even while their nodes are down."""

import json
import subprocess
import sys
import unittest

FAKESCYLLA = sys.argv.pop(1)


class Ports(unittest.TestCase):
    def start(self, *args):
        cluster = self.enterContext(
            subprocess.Popen(
                [sys.executable, FAKESCYLLA, *map(str, args)], text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE
            )
        )
        return cluster, json.loads(cluster.stdout.readline())["port"]

    def test_a_cluster_keeps_its_ports_while_a_node_is_down(self):
        cluster, port = self.start("--nodes", 2, "--shards", 2)
        print("down 1", file=cluster.stdin, flush=True)
        cluster.stdout.readline()
        for first in (port - 1, port, port + 1):
            with self.subTest(offset=first - port):
                other, taken = self.start("--shards", 2, "--first-port", first)
                other.communicate()
                self.assertFalse({taken, taken + 1} & {port, port + 1})


if __name__ == "__main__":
    unittest.main()
