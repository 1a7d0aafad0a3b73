"""An ipfs-cluster switches to ScyllaDB by its configuration, and moves on to Pinfold."""

import functools
import http.server
import json
import os
import subprocess
import sys
import threading
from unittest import mock

import go_switch
import ipfs_cluster
import servers
from go_peer import PROGRAM, Peer, Simulated, pin_lines
from go_switch import listed, pin, select_scylla
from servers import until


class StateSection(Simulated):
    def check_uses_the_database(self, peer):
        cid, before = self.content(peer.dir.name), self.scylla.count("write pins_by_cid")
        peer.run()
        pin(peer, cid)
        self.assertEqual(self.scylla.count("write pins_by_cid"), before + 1)
        self.await_pinned(cid)
        self.assertIn(cid, peer.exported())
        peer.stop()

    def test_each_shape_selects_the_database(self):
        state = {"datastore": "scylladb", "scylladb": self.db}
        for name, consensus, sections in (
            ("crdt", "crdt", {"state": state}),
            ("raft", "raft", {"state": state}),
            ("top", "crdt", {"scylladb": self.db}),
            ("alone", "crdt", {"state": state, "consensus": {}}),
        ):
            with self.subTest(name):
                peer = self.peer(name, migrated=False, consensus=consensus)
                with peer.config() as config:
                    config |= sections
                self.check_uses_the_database(peer)

    def test_a_remote_configuration_selects_it_too(self):
        remote, local = (self.peer(name, migrated=False) for name in ("remote", "local"))
        select_scylla(remote, self.db)
        handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=self.home)
        with http.server.HTTPServer(("127.0.0.1", 0), handler) as web:
            threading.Thread(target=web.serve_forever).start()
            try:
                for peer, own in (remote, {}), (local, {"state": {"scylladb": self.db}}):
                    (peer.dir / "service.json").rename(self.home / "remote.json")
                    source = f"http://127.0.0.1:{web.server_port}/remote.json"
                    (peer.dir / "service.json").write_text(json.dumps({"source": source} | own))
                    self.check_uses_the_database(peer)
            finally:
                web.shutdown()

    def test_the_trusted_peers_of_crdt_still_apply(self):
        strict, trusting = (self.peer(name, migrated=False) for name in ("strict", "trusting"))
        with strict.config() as config:
            config["consensus"]["crdt"]["trusted_peers"] = [servers.peer_id("absent")]
        for peer in strict, trusting:
            select_scylla(peer, self.db)
        self.check_trust(strict, trusting)

    def test_the_variable_of_trusted_peers_still_applies(self):
        only = {"CLUSTER_CRDT_TRUSTEDPEERS": servers.peer_id("absent")}
        self.check_trust(self.peer("strict"), self.peer("trusting"), env=only)
        new = self.home / "new"
        subprocess.run([PROGRAM, "-c", new, "init"], env=os.environ | only, check=True)
        written = json.loads((new / "service.json").read_text())["consensus"]["scylla"]
        self.assertEqual(written["trusted_peers"], list(only.values()))

    def check_trust(self, strict, trusting, env=None):
        trusting.run()
        strict.run(trusting, flags=["--no-trust"], env=env)
        until(lambda: trusting.metrics() == 2, "the peers see each other")

        def refusals(peer):
            peers = servers.ask(peer.port, "POST", "/ipfs/gc").json["peer_map"]
            return {peer_id for peer_id, result in peers.items() if not result.get("error")} ^ {strict.id, trusting.id}

        self.assertEqual((refusals(strict), refusals(trusting)), (set(), {strict.id}))

    def test_a_peer_with_pins_refuses_to_start_until_it_is_migrated(self):
        for consensus, flags in ("crdt", []), ("raft", ["--resume", "--scylla-config"]):
            with self.subTest(consensus):
                peer, cid = self.peer(consensus, migrated=False, consensus=consensus), self.content(consensus)
                peer.must("state", "import", stdin=pin_lines(cid))
                select_scylla(peer, self.db)
                refusal = peer.must("daemon", code=1).stderr
                self.assertRegex(refusal, f"still has {consensus} pins.*state migrate.*remove the state section")
                self.assertEqual(set(peer.exported()), {cid})
                file = [peer.dir / "service.json"] if flags else []
                self.assertEqual(peer.must("state", "migrate", *flags, *file).stdout, "Copied 1 pins.\n")
                peer.run()
                self.assertIn(cid, listed(peer))
                peer.stop()
                self.assertNotIn("warning", (peer.dir / "log").read_text())

                (peer.dir / f"service.json.{consensus}").rename(peer.dir / "service.json")
                peer.run()
                self.assertEqual(listed(peer), {cid})
                peer.stop()

    def test_the_log_of_a_killed_raft_peer_is_not_left_behind(self):
        for name in "no snapshot", "empty snapshot":
            with self.subTest(name):
                peer, cid = self.peer(name, migrated=False, consensus="raft"), self.content(name)
                if name == "empty snapshot":
                    peer.must("state", "import")
                peer.run()
                pin(peer, cid)
                peer.process.kill()
                peer.process.wait()
                select_scylla(peer, self.db | {"owner": name.replace(" ", "-")})
                for flags in ["--dry-run"], []:
                    refusal = peer.must("state", "migrate", *flags, code=1).stderr
                    self.assertRegex(refusal, "Raft log has changes.*start it with ipfs-cluster-service")
                self.assertIn("Raft log has changes", peer.must("state", "export").stderr)
                self.assertIn("still has raft pins", peer.must("daemon", code=1).stderr)
                peer.start().stop()
                self.assertEqual(peer.must("state", "migrate").stdout, "Copied 1 pins.\n")
                self.assertEqual(set(peer.exported()), {cid})

    def test_reading_crdt_pins_does_not_race_with_closing_the_datastore(self):
        peer = self.peer(migrated=False)
        peer.must("state", "import", stdin=pin_lines(self.content("read")))
        for threads in "12" * 30:  # a goroutine that outlives the datastore makes about one run in twelve panic
            with mock.patch.dict(os.environ, GOMAXPROCS=threads):
                self.assertEqual(peer.must("state", "migrate", "--dry-run").stdout, "Would copy 1 pins.\n")

    def test_the_unit_tests_of_the_command(self):
        done = subprocess.run([servers.ROOT / "tools/go", "test", "-count=1", "./cmd/..."], check=False)
        self.assertEqual(done.returncode, 0)

    def test_a_raft_peer_that_never_had_a_pin_starts(self):
        peer = self.peer(migrated=False, consensus="raft")
        peer.start().stop()
        select_scylla(peer, self.db)
        self.assertEqual(peer.must("state", "export").stderr, "")
        self.check_uses_the_database(peer)
        self.assertIn("keeps its pinset in ScyllaDB", (peer.dir / "log").read_text())

    def test_a_migration_keeps_the_position_of_a_peer_that_has_followed_the_database(self):
        peer = self.peer(migrated=False)
        select_scylla(peer, self.db)
        self.check_uses_the_database(peer)
        (peer.dir / "scylla-cursor").write_text(position := "2026-01-01T00:00:00Z\n")
        peer.must("state", "migrate", "--config-only")
        self.assertEqual((peer.dir / "scylla-cursor").read_text(), position)

    def test_the_password_may_come_from_the_environment_alone(self):
        login = servers.FakeScylla("--nodes", 1, "--shards", 0, "--user", "ipfs", "--password", "secret")
        self.addCleanup(login.stop)
        peer = self.peer(migrated=False)
        select_scylla(peer, self.db | {"port": login.port, "username": "ipfs"})
        with mock.patch.dict(os.environ, CLUSTER_SCYLLADB_PASSWORD="secret"):
            self.assertEqual(peer.exported(), {})
            peer.must("state", "migrate")
            self.assertEqual(peer.exported(), {})
        self.assertNotIn('"password"', (peer.dir / "service.json").read_text())
        self.assertIn("needs store.scylla.password", peer.must("state", "export", code=1).stderr)

    def test_a_section_that_is_not_used_draws_a_warning(self):
        both, misspelled = self.peer("both"), self.peer("misspelled", migrated=False)
        select_scylla(both, {"port": 70000})
        self.check_uses_the_database(both)
        self.assertIn("has consensus.scylla, so its state section is ignored", (both.dir / "log").read_text())
        with misspelled.config() as config:
            config["state"] = {"datastore": "scylla", "scylladb": self.db}
        self.assertIn('state.datastore is "scylla" and not "scylladb"', misspelled.must("state", "export").stderr)
        with misspelled.config() as config:
            config["state"] = {"scylla": self.db}
        self.assertIn("state section of service.json is ignored", misspelled.must("state", "export").stderr)

    def test_an_invalid_section_names_the_option(self):
        peer = self.peer(migrated=False)
        select_scylla(peer, self.db | {"port": 70000})
        refusal = peer.must("daemon", code=1).stderr
        self.assertIn("port", refusal)
        self.assertNotIn("/proc/", refusal)

    def test_a_misplaced_key_is_refused(self):
        peer = self.peer(migrated=False)
        with peer.config() as config:
            config["state"] = {"datastore": "scylladb", "hosts": self.db["hosts"], "scylladb": self.db}
        self.assertIn('unknown key "hosts" in the state section', peer.must("state", "export", code=1).stderr)


class Move(go_switch.MoveCases):
    """Two peers that need no build of ipfs-cluster."""


class MoveFromStockPeers(go_switch.MoveCases):
    """The cluster begins with the peers of ipfs-cluster itself."""

    PEER, N_PEERS = Peer, 3

    def first_programs(self):
        return [[PROGRAM]] * self.N_PEERS

    def switch(self, peers, db):
        for i, peer in enumerate(peers):
            peer.migrate(db, *["--config-only"] * (i > 0))


if __name__ == "__main__":
    short = sys.argv[1:] == ["Move"]
    if "PINFOLD_TEST_ISOLATED" not in os.environ:  # downloads need the network
        subprocess.run([servers.ROOT / "tools/cassandra", "install"], check=True)
        subprocess.run(["make", "-C", servers.ROOT, "go"], check=True)
    ipfs_cluster.isolate(stock=not short)
    servers.main()
