"""libpinfold and the Go peer against real Cassandra, Kubo and ipfs-cluster."""

import concurrent.futures
import contextlib
import http.client
import json
import os
import subprocess
import sys

import ipfs_cluster
import servers
from ipfs_cluster import ctl
from servers import until

GO = str(servers.ROOT / "tools/go")
PROGRAM = str(servers.ROOT / "build/ipfs-cluster-scylla")


def database(test):
    cassandra = servers.Cassandra(test.dir, 1)
    test.addCleanup(cassandra.stop)
    host = cassandra.hosts[0]
    return {"hosts": [host], "keyspace": "go_peers", "num_conns": 1, "lease": "10s", "connect_timeout": "5s"}


class Peer(ipfs_cluster.Peer):
    """A peer that stock ipfs-cluster-service initialised, and that either program can run."""

    def ours(self, *args, stdin=None):
        return subprocess.run([PROGRAM, "-c", self.dir, *args], input=stdin, capture_output=True, text=True,
                              timeout=servers.PATIENCE, check=False)

    def start_daemon(self, *others):
        seeds = [f"--bootstrap=/ip4/127.0.0.1/tcp/{peer.swarm_port}/p2p/{peer.id}" for peer in others]
        with open(self.dir / "log", "ab") as log:
            self.process = subprocess.Popen([PROGRAM, "-c", self.dir, "daemon", *seeds], stdout=log, stderr=log)
        servers._started.callback(self.stop)

    def run(self, *others):
        self.start_daemon(*others)
        until(lambda: self.metrics() > len(others), f"{self.dir.name} has joined")


class State(servers.Story):
    def test_go_tests_pass_under_the_race_detector(self):
        env = os.environ | {"PINFOLD_TEST_SCYLLADB": json.dumps(database(self))}
        self.assertEqual(subprocess.run([GO, "test", "-race", "-count=1", "./state/..."], env=env).returncode, 0)

    def test_gofmt_and_vet_find_nothing(self):
        goroot = subprocess.check_output([GO, "env", "GOROOT"], text=True).strip()
        self.assertEqual(subprocess.check_output([f"{goroot}/bin/gofmt", "-l", servers.ROOT / "go"]), b"")
        self.assertEqual(subprocess.run([GO, "vet", "./..."]).returncode, 0)


class Peers(servers.Story):
    def load_until_killed(self, peer):
        """Returns the CIDs that the peer acknowledged before a SIGKILL."""
        acknowledged = []

        def write(thread):
            with contextlib.suppress(OSError, http.client.HTTPException):
                for i in range(10000):
                    cid = servers.cid_of(f"{thread} {i}".encode())
                    path = f"/pins/{cid}?replication=1&user-allocations={peer.id}"
                    if servers.ask(peer.port, "POST", path).status == 200:
                        acknowledged.append(cid)

        with concurrent.futures.ThreadPoolExecutor() as pool:
            pool.map(write, range(4))
            try:
                until(lambda: len(acknowledged) >= 20, "the load is running", every=0.01)
            finally:
                peer.process.kill()
        return acknowledged

    def test_from_crdt_to_scylla_to_pinfold(self):
        db, kubos = database(self), servers.Kubos(self.dir, 3).nodes
        settings = self.dir / "scylla.json"
        settings.write_text(json.dumps({"scylladb": db}))
        a, b, c = peers = [Peer(self.dir / f"peer{i}", kubo) for i, kubo in enumerate(kubos)]
        old, new, gone, missed, late = (kubos[0].add(text, pin=False) for text in (b"1", b"2", b"3", b"4", b"5"))

        def everywhere(cid, pinned=True):
            until(lambda: all((k.pinned(cid) is not None) == pinned for k in kubos), f"{cid} pinned: {pinned}")

        a.start()
        ctl(a.port, "pin", "add", "--no-status", old)
        self.assertIn("cannot lock", a.ours("state", "migrate", "--scylla-config", settings).stderr)
        a.stop()
        done = a.ours("state", "migrate", "--scylla-config", settings)
        self.assertEqual(done.stdout, "Copied 1 pins.\n", done.stderr)
        for peer in (b, c):
            self.assertEqual(peer.ours("state", "migrate", "--scylla-config", settings, "--config-only").returncode, 0)
        self.assertTrue((c.dir / "scylla-cursor").exists())
        for i, peer in enumerate(peers):
            peer.run(*peers[:i])
        for cid in (new, gone, missed):
            ctl(b.port, "pin", "add", "--no-status", cid)
        for cid in (old, new, gone, missed):
            everywhere(cid)
        ctl(c.port, "pin", "rm", "--no-status", gone)
        everywhere(gone, pinned=False)

        acknowledged = self.load_until_killed(c)
        listed = ctl(a.port, "pin", "ls")
        self.assertEqual([cid for cid in acknowledged if cid not in listed], [])
        for pin in servers.ask(a.port, "GET", "/allocations").lines:  # their content does not exist
            if pin["allocations"]:
                servers.ask(a.port, "DELETE", f"/pins/{pin['cid']}")
        ctl(a.port, "pin", "rm", "--no-status", missed)
        ctl(a.port, "pin", "add", "--no-status", late)
        self.assertIsNotNone(kubos[2].pinned(missed))
        kubos[2].kill()
        c.start_daemon(a, b)
        until(lambda: "cannot follow the pinset" in (c.dir / "log").read_text(), "the peer waits for its Kubo")
        kubos[2].boot()
        for other in kubos[:2]:
            kubos[2].ipfs("swarm", "connect", other.swarm)
        everywhere(missed, pinned=False)
        everywhere(late)

        exported = a.ours("state", "export").stdout
        self.assertEqual({json.loads(line)["cid"] for line in exported.splitlines()}, {old, new, late})
        for kind in ("scylla", "crdt", "raft"):
            program = [PROGRAM, "-c", self.dir / kind]
            subprocess.run([*program, "init", "--consensus", kind, "--scylla-config", settings], check=True)
            subprocess.run([*program, "state", "import"], input=exported, text=True, check=True)
            self.assertEqual(len(subprocess.check_output([*program, "state", "export"]).splitlines()), 3)

        single = kubos[1].add(b"6", pin=False)
        ctl(a.port, "pin", "add", "--no-status", "--replication", "1", "--allocations", b.id, single)
        until(lambda: kubos[1].pinned(single) is not None, "one node has a pin of its own")
        pinfold = servers.Pinfold(self.dir, [k.url for k in kubos], store="scylla", scylla_hosts=db["hosts"][0],
                                  scylla_keyspace=db["keyspace"], scylla_lease=db["lease"], scylla_connect_timeout="5s")
        pinfold.start(wait=False)
        self.assertNotEqual(pinfold.process.wait(servers.PATIENCE), 0)
        self.assertIn("in use by ipfs-cluster peers", pinfold.tail())
        for peer in peers:
            peer.stop()
        store = ["--store", "scylla", "--scylla-hosts", db["hosts"][0], "--scylla-keyspace", db["keyspace"],
                 "--data", str(pinfold.dir)]
        offline = {"key": False, "PINFOLD_SERVER": None}
        pinfold.cli("store", "import", *store, "--take", *(f"--kubo={k.url}" for k in kubos),
                    stdin=pinfold.cli("store", "export", *store, **offline).stdout, **offline)
        pinfold.start()
        kept = {old, new, late, single}
        until(lambda: {r["pin"]["cid"] for r in pinfold.ask("GET", "/pins").json["results"]} == kept,
              "Pinfold reports the pins as pinned")
        self.assertEqual([k.has(single) for k in kubos], [False, True, False])
        pinfold.cli("migrate", "finish")
        pinfold.cli("pin", "rm", single)
        everywhere(single, pinned=False)
        self.assertIn("in use by a Pinfold server", a.ours("daemon").stderr)


if __name__ == "__main__":
    if "PINFOLD_TEST_ISOLATED" not in os.environ:  # downloads need the network
        subprocess.run([servers.ROOT / "tools/cassandra", "install"], check=True)
        subprocess.run(["make", "-C", servers.ROOT, "go"], check=True)
    if "Peers" in sys.argv or len(sys.argv) == 1:
        ipfs_cluster.isolate()
    servers.main()
