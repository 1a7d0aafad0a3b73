"""Peers of ipfs-cluster-scylla and their databases."""

import contextlib
import datetime
import json
import os
import subprocess
import time

import ipfs_cluster
import servers
from servers import until

PROGRAM = str(servers.ROOT / "build/ipfs-cluster-scylla")
TIMEOUT_S = 15  # of a statement; the second record of a change is dated twice as much later


def database(test):
    cassandra = servers.Cassandra(test.dir, 1)
    test.addCleanup(cassandra.stop)
    host = cassandra.hosts[0]
    return {"hosts": [host], "keyspace": "go_peers", "num_conns": 1, "lease": "10s", "connect_timeout": "5s"}


def simulated_database(test):
    scylla = servers.FakeScylla("--nodes", 1)
    test.addCleanup(scylla.stop)
    return scylla, {"hosts": ["127.0.0.1"], "port": scylla.port, "keyspace": "go_peers", "lease": "10s",
                    "connect_timeout": "5s", "timeout": f"{TIMEOUT_S}s",
                    "replication": "{'class': 'NetworkTopologyStrategy', 'replication_factor': 1}"}


def store_options(db):
    """The options of a Pinfold server for the keyspace of the peers."""
    shared = ("keyspace", "lease", "connect_timeout", "port", "replication")
    return {"store": "scylla", "scylla_hosts": db["hosts"][0]} | {f"scylla_{k}": str(db[k]) for k in shared if k in db}


def offline(pinfold, db, *args, code=0):
    """Runs a command that opens the keyspace of the peers itself."""
    store = [f"--{name.replace('_', '-')}={value}" for name, value in store_options(db).items()]
    return pinfold.cli(*args, *store, "--data", str(pinfold.dir), code=code, key=False, PINFOLD_SERVER=None)


def adopt(pinfold, db, urls, *flags, code=0):
    return offline(pinfold, db, "store", "adopt", *(f"--kubo={url}" for url in urls), *flags, code=code)


def pin_lines(*cids, **fields):
    pin = {"type": "pin", "max_depth": -1, "replication_factor_min": -1, "replication_factor_max": -1}
    return "".join(json.dumps(pin | {"cid": cid} | fields) + "\n" for cid in cids)


class Peer(ipfs_cluster.Peer):
    """A peer that stock ipfs-cluster-service initialised, and that either program can run."""

    program = [PROGRAM]

    def ours(self, *args, stdin=None):
        return subprocess.run([*self.program, "-c", self.dir, *args], input=stdin, capture_output=True, text=True,
                              timeout=servers.PATIENCE, check=False)

    def must(self, *args, stdin="", code=0):
        done = self.ours(*args, stdin=stdin)
        if done.returncode != code:
            raise AssertionError(f"{args} ended with {done.returncode}, not {code}: {done.stdout}{done.stderr}")
        return done

    def migrate(self, db, *flags, **more):
        (self.dir / "scylla.json").write_text(json.dumps({"scylladb": db}))
        return self.must("state", "migrate", "--scylla-config", self.dir / "scylla.json", *flags, **more)

    def exported(self):
        return {pin["cid"]: pin for pin in map(json.loads, self.must("state", "export").stdout.splitlines())}

    @contextlib.contextmanager
    def config(self):
        config = json.loads((self.dir / "service.json").read_text())
        yield config
        (self.dir / "service.json").write_text(json.dumps(config))

    def health(self):
        return servers.ask(self.port, "GET", "/health").status

    def await_all_records(self, before=None):
        """Waits until the peer has handled both records of every change made before that time, or so far."""
        goal = (before or time.time()) + 2 * TIMEOUT_S + 1
        cursor = self.dir / "scylla-cursor"
        until(lambda: datetime.datetime.fromisoformat(cursor.read_text().strip()).timestamp() > goal,
              f"{self.dir.name} has read all records", patience=2 * servers.PATIENCE)

    def start_daemon(self, *others, flags=(), env=None):
        seeds = [f"--bootstrap=/ip4/127.0.0.1/tcp/{peer.swarm_port}/p2p/{peer.id}" for peer in others]
        with open(self.dir / "log", "ab") as log:
            self.process = subprocess.Popen([*self.program, "-c", self.dir, "daemon", *seeds, *flags],
                                            stdout=log, stderr=log, env=os.environ | (env or {}))
        servers._started.callback(self.stop)

    def run(self, *others, **more):
        self.start_daemon(*others, **more)
        until(lambda: self.metrics() > len(others), f"{self.dir.name} has joined")


class Simulated(servers.Story):
    """Each test has its own simulated ScyllaDB, and all share one real Kubo node."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.kubo = servers.Kubos(cls.dir, 1).nodes[0]

    def setUp(self):
        self.home = self.dir / self._testMethodName
        self.home.mkdir()
        self.scylla, self.db = simulated_database(self)

    def peer(self, name="peer", migrated=True, **options):
        peer = Peer(self.home / name, self.kubo, **options)
        self.addCleanup(peer.stop)
        if migrated:
            peer.migrate(self.db, "--config-only")
        return peer

    def content(self, name):
        return self.kubo.put_block(f"{self.id()} {name}".encode())

    def await_pinned(self, cid, pinned=True):
        until(lambda: (self.kubo.pinned(cid) is not None) == pinned, f"{cid} pinned: {pinned}")

    def pinfold(self):
        pinfold = servers.Pinfold(self.home, [self.kubo.url], **store_options(self.db))
        self.addCleanup(pinfold.kill)
        return pinfold
