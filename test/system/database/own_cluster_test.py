#!/usr/bin/env python3
"""The store's contracts and the main system tests on a cluster that the user runs.

usage: HOSTS=10.0.0.1,10.0.0.2 own_cluster_test.py [CLASS...]

The nodes must listen on port 9042 without TLS or a password.  Keyspaces whose names start with
pinfold_test_ are created and dropped.  Without HOSTS it starts one Cassandra node, or three ScyllaDB
nodes if OWN_NODES is `scylla`.
"""
import json
import os
import pathlib
import subprocess
import tempfile
import unittest

import four_kubos
import psa_suite
import servers

PREFIX = "pinfold_test_"
CONTRACTS = pathlib.Path(os.environ.get("BUILD_ROOT", servers.ROOT / "build"), "test/contract/store")
hosts = [host for host in os.environ.get("HOSTS", "").split(",") if host]


def pinfold(*args):
    """The JSON lines that a command prints."""
    run = subprocess.run([servers.PROGRAM, *args, "--json", "--scylla-hosts", ",".join(hosts)], capture_output=True,
                         text=True, timeout=900, check=False)
    if run.returncode != 0:
        raise AssertionError(f"pinfold {' '.join(args)}: {run.stdout}{run.stderr}")
    return [json.loads(line) for line in run.stdout.splitlines()]


def drop_keyspaces():
    for row in pinfold("cql", "SELECT keyspace_name FROM system_schema.keyspaces"):
        if row["keyspace_name"].startswith(PREFIX):
            pinfold("cql", f"DROP KEYSPACE {row['keyspace_name']}")


def setUpModule():
    if not hosts:
        directory = unittest.enterModuleContext(tempfile.TemporaryDirectory())
        if os.environ.get("OWN_NODES") == "scylla":
            # ScyllaDB replays hints even after a TRUNCATE, so a contract test could find rows of the one before.
            options = f"--hinted-handoff-enabled false {servers.Scylla.few_tablets()}"
            nodes = servers.Scylla(directory, 3, options=options)
        else:
            nodes = servers.Cassandra(directory, 1)
        unittest.addModuleCleanup(nodes.stop)
        hosts.extend(nodes.hosts)
    drop_keyspaces()
    unittest.addModuleCleanup(drop_keyspaces)


def store_in(keyspace):
    return {"store": "scylla", "scylla_hosts": ",".join(hosts), "scylla_keyspace": PREFIX + keyspace}


class Check(unittest.TestCase):
    def test_the_cluster_passes_its_check(self):
        lines = pinfold("cql", "check", "--keyspace", PREFIX + "check")
        for line in lines:
            servers.say(f"{line['result']}: {line['check']}: {line['told']}")
        self.assertIn(("statements", "ok"), [(line["check"], line["result"]) for line in lines])


class Contracts(unittest.TestCase):
    def test_the_store_keeps_its_contracts(self):
        replication = "{'class': 'NetworkTopologyStrategy', 'replication_factor': 3}"  # lowered on fewer nodes
        env = {**os.environ, "CASSANDRA_HOST": hosts[0], "CASSANDRA_PORT": "9042", "CASSANDRA_REPLICATION": replication}
        programs = sorted(CONTRACTS.glob("*_contract"))
        self.assertGreater(len(programs), 10)
        for program in programs:
            with self.subTest(program.name):
                subprocess.run([program, "cassandra"], env=env, check=True)


class FourKubos(four_kubos.Cases):
    @classmethod
    def pinfold_of(cls, name, kubos):
        return super().pinfold_of(name, kubos, **store_in(name))


class PsaSuite(psa_suite.Cases):
    def store(self):
        return store_in("psa")


if __name__ == "__main__":
    servers.main()
