"""libpinfold and the Go peer against real Cassandra, Kubo and ipfs-cluster."""

import collections
import concurrent.futures
import contextlib
import ctypes
import functools
import http.client
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import time

import ipfs_cluster
import servers
from distributed import Proxy
from go_peer import (
    PROGRAM,
    TIMEOUT_S,
    Peer,
    Simulated,
    adopt,
    database,
    offline,
    pin_lines,
    simulated_database,
    store_options,
)
from ipfs_cluster import ctl
from servers import until
from tenants import FORM, form

GO = str(servers.ROOT / "tools/go")
LIBRARY = str(servers.ROOT / "build/src/lib/libpinfold.so")
SKEW_CLOCK = servers.ROOT / "build/test/lib/libskew_clock.so"
CACHED = ("read owners", "read schema_version")  # for a second, so not part of any one call
IPNS_NAME = servers.cid_of("a key", codec=0x72)


class State(servers.Story):
    def test_our_go_tests_and_those_of_ipfs_cluster_pass(self):
        env = os.environ | {"PINFOLD_TEST_SCYLLADB": json.dumps(database(self))}
        self.assertEqual(subprocess.run([GO, "test", "-race", "-count=1", "./state/..."], env=env).returncode, 0)
        # Without the race detector, because the TestList of ipfs-cluster races on a variable of its own.
        command = [GO, "test", "-count=1", "-v", f"-overlay={self.overlay()}", "./state/..."]
        done = subprocess.run(command, env=env, stdout=subprocess.PIPE, text=True)
        self.assertEqual(done.returncode, 0, done.stdout)
        for name in "Add", "Rm", "Get", "List", "MarshalUnmarshal":
            self.assertIn(f"--- PASS: Test{name} (", done.stdout)

    def overlay(self):
        """A Go overlay that adds the tests of ipfs-cluster's own state to our package, with our constructor."""
        package = "github.com/ipfs-cluster/ipfs-cluster/state/dsstate"
        folder = subprocess.check_output([GO, "list", "-f", "{{.Dir}}", package], text=True).strip()
        source = pathlib.Path(folder, "datastore_test.go").read_text()
        for pattern, ours in ((r"^package dsstate$", "package scyllastate"), (r'^\t"[^"]*/inmem"$', ""),
                              (r"^func newState\(.*?^}$", "var newState = open")):
            source, found = re.subn(pattern, ours, source, flags=re.M | re.S)
            self.assertEqual(found, 1, pattern)
        tests, overlay = self.dir / "dsstate_test.go", self.dir / "overlay.json"
        tests.write_text(source)
        overlay.write_text(json.dumps({"Replace": {"state/scyllastate/dsstate_test.go": str(tests)}}))
        return overlay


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
        pinfold = servers.Pinfold(self.dir, [k.url for k in kubos], **store_options(db))
        pinfold.start(wait=False)
        self.assertNotEqual(pinfold.process.wait(servers.PATIENCE), 0)
        self.assertIn("in use by ipfs-cluster peers", pinfold.tail())
        for peer in peers:
            peer.stop()
        self.assertIn("Adopted 4 pins", adopt(pinfold, db, [k.url for k in kubos]).stdout)
        pinfold.start()
        kept = {old, new, late, single}
        until(lambda: {r["pin"]["cid"] for r in pinfold.ask("GET", "/pins").json["results"]} == kept,
              "Pinfold reports the pins as pinned")
        self.assertEqual([k.has(single) for k in kubos], [False, True, False])
        pinfold.cli("migrate", "finish")
        pinfold.cli("pin", "rm", single)
        everywhere(single, pinned=False)
        self.assertIn("in use by a Pinfold server", a.ours("daemon").stderr)


class Outages(servers.Story):
    def test_three_peers_with_a_cut_link_and_restarts(self):
        db, kubos = database(self) | {"timeout": f"{TIMEOUT_S}s"}, servers.Kubos(self.dir, 3).nodes
        link = Proxy(9042, db["hosts"][0])
        a, b, c = peers = [Peer(self.dir / f"peer{i}", kubo) for i, kubo in enumerate(kubos)]
        a.migrate(db)
        b.migrate(db, "--config-only")
        c.migrate(db | {"hosts": ["127.0.0.1"], "port": link.port}, "--config-only")
        for i, peer in enumerate(peers):
            peer.run(*peers[:i])
        until(lambda: a.metrics() == 3, "all peers take pins")
        foreign, removed, shared, *singles = (kubos[0].put_block(bytes([i])) for i in range(9))

        def holders(cid):
            return {peer.id for peer, kubo in zip(peers, kubos, strict=True) if kubo.pinned(cid) is not None}

        everyone = {peer.id for peer in peers}
        for cid in (foreign, removed):
            ctl(a.port, "pin", "add", "--no-status", cid)
            until(lambda cid=cid: holders(cid) == everyone, "all nodes have the pin")
        ctl(a.port, "pin", "rm", "--no-status", foreign)
        until(lambda: not holders(foreign), "no node has the pin")
        for kubo in kubos:
            kubo.ipfs("pin", "add", foreign)

        with link.cut():
            until(lambda: c.health() == 503, "the peer fails its health check")
            until(lambda: any(alert["peer"] == c.id for alert in servers.ask(a.port, "GET", "/health/alerts").json),
                  "another peer raises an alert")
            until(lambda: {m["peer"] for m in servers.ask(a.port, "GET", "/monitor/metrics/freespace").json}
                  == {a.id, b.id}, "only the other peers take pins")
            for cid in singles:
                ctl(a.port, "pin", "add", "--no-status", "--replication", "1", "--allocations", c.id, cid)
            ctl(a.port, "pin", "add", "--no-status", shared)
            ctl(a.port, "pin", "rm", "--no-status", removed)
            until(lambda: all(map(holders, singles)), "every acknowledged pin is on a node")
        until(lambda: c.health() == 204 and a.metrics() == 3, "the peer is back")

        for peer, how in zip(peers, (signal.SIGTERM, signal.SIGKILL, signal.SIGKILL), strict=True):
            servers.end_process(peer.process, how)
            peer.run(*(other for other in peers if other is not peer))
        restarted = time.time()
        for peer in peers:
            peer.await_all_records(restarted)
        pins = servers.ask(b.port, "GET", "/allocations").lines
        self.assertEqual({pin["cid"] for pin in pins}, {shared, *singles})
        until(lambda: all(holders(pin["cid"]) == set(pin["allocations"] or everyone) for pin in pins),
              "every pin is on its nodes")
        self.assertEqual(holders(removed), set())
        self.assertEqual(holders(foreign), everyone)


class Faults(Simulated):
    def test_a_delivered_unpin_is_not_repeated(self):
        peer, removed, remote = self.peer(), self.content("removed"), self.content("remote")
        peer.run()
        for cid in (removed, remote):
            ctl(peer.port, "pin", "add", "--no-status", cid)
            self.await_pinned(cid)
        ctl(peer.port, "pin", "rm", "--no-status", removed)
        peer.must("state", "import", stdin=pin_lines(remote, replication_factor_min=1, replication_factor_max=1,
                                                     allocations=[servers.peer_id("another peer")]))
        for cid in (removed, remote):
            self.await_pinned(cid, False)
            self.kubo.ipfs("pin", "add", cid)
        peer.await_all_records()
        self.assertLessEqual({removed, remote}, self.kubo.pins())
        servers.end_process(peer.process, signal.SIGKILL)
        peer.run()
        peer.await_all_records()
        self.assertLessEqual({removed, remote}, self.kubo.pins())

    def test_no_pin_expires_after_a_restore_until_the_operator_resumes(self):
        peer = self.peer()
        log = peer.dir / "log"
        overdue, renewed, removed = (self.content(name) for name in ("overdue", "renewed", "removed"))
        with peer.config() as config:
            config["cluster"]["state_sync_interval"] = "1s"
        peer.must("state", "import", stdin=pin_lines(overdue, renewed, expire_at="2020-01-01T00:00:00Z")
                  + pin_lines(removed))
        for cid in overdue, renewed, removed:
            self.kubo.ipfs("pin", "add", cid)
        offline(self.pinfold(), self.db, "store", "mark-restored")
        peer.run()
        until(lambda: log.read_text().count(f"Unpinning {overdue}") > 1 or overdue not in peer.exported(),
              "the peer has tried to expire a pin")
        self.assertEqual(set(peer.exported()), {overdue, renewed, removed})
        self.assertIn("state resume", ctl(peer.port, "pin", "rm", "--no-status", overdue, code=2))
        ctl(peer.port, "pin", "add", "--no-status", "--expire-in", "1h", renewed)
        ctl(peer.port, "pin", "rm", "--no-status", removed)
        self.await_pinned(removed, False)
        self.assertLessEqual({overdue, renewed}, self.kubo.pins())

        asked = peer.must("state", "resume", stdin="n\n", code=1)
        self.assertIn(overdue, asked.stdout)
        self.assertNotIn(renewed, asked.stdout)
        self.assertIn("state resume", ctl(peer.port, "pin", "rm", "--no-status", overdue, code=2))
        peer.must("state", "resume", "--force")
        self.await_pinned(overdue, False)
        self.assertEqual(set(peer.exported()), {renewed})
        self.assertIn("not in restore mode", peer.must("state", "resume").stdout)

    def test_a_disabled_unpin_does_not_hold_the_feed(self):
        peer, cid = self.peer(), self.content("kept")
        with peer.config() as config:
            config["ipfs_connector"]["ipfshttp"]["unpin_disable"] = True
        peer.run()
        ctl(peer.port, "pin", "add", "--no-status", cid)
        self.await_pinned(cid)
        ctl(peer.port, "pin", "rm", "--no-status", cid)
        peer.await_all_records()
        self.assertIn(cid, self.kubo.pins())

    def test_a_direct_pin_can_follow_a_removal_at_once(self):
        peer, writer, cid = self.peer(), self.peer("writer"), self.content("pin")
        with writer.config() as config:
            config["ipfs_connector"]["ipfshttp"]["node_multiaddress"] = f"/ip4/127.0.0.1/tcp/{self.fake().port}"
        peer.run()
        writer.run()
        ctl(writer.port, "pin", "add", "--no-status", cid)
        self.await_pinned(cid)
        peer.stop()
        ctl(writer.port, "pin", "rm", "--no-status", cid)
        writer.must("state", "import", stdin=pin_lines(cid, max_depth=0, mode="direct"))
        peer.run()
        until(lambda: self.kubo.pinned(cid, "direct") is not None, "Kubo has the direct pin")

    def test_a_peer_whose_clock_jumps_waits(self):
        peer, link, cid = self.peer(), self.home / "skew", self.content("pin")
        peer.run(env={"LD_PRELOAD": str(SKEW_CLOCK), "SKEW_LINK": str(link)})
        for seconds in (365 * 86400, -365 * 86400, 5):
            link.symlink_to(str(seconds))
            self.assertIn("clock has jumped", servers.ask(peer.port, "GET", "/health").json["message"])
            self.assertIn("clock has jumped", ctl(peer.port, "pin", "add", "--no-status", cid, code=2))
            link.unlink()
            until(lambda: peer.health() == 204, "the peer is healthy")
        ctl(peer.port, "pin", "add", "--no-status", cid)
        self.await_pinned(cid)

    def test_a_corrected_clock_is_accepted(self):
        peer, link = self.peer(), self.home / "skew"
        link.symlink_to("-60")
        peer.run(env={"LD_PRELOAD": str(SKEW_CLOCK), "SKEW_LINK": str(link)})
        link.unlink()
        until(lambda: peer.health() == 204, "the database has confirmed the new time")

    def test_an_unreadable_pinset_is_an_error(self):
        psa, proxy, cid = servers.free_port(), servers.free_port(), self.content("pin")
        peer = self.peer(psa_port=psa)
        with peer.config() as config:
            config["api"]["ipfsproxy"] = {"listen_multiaddress": f"/ip4/127.0.0.1/tcp/{proxy}",
                                          "node_multiaddress": f"/ip4/127.0.0.1/tcp/{self.kubo.port}"}
        peer.run()
        ctl(peer.port, "pin", "add", "--no-status", cid)
        self.await_pinned(cid)
        self.assertEqual(servers.ask(psa, "GET", "/pins").json["count"], 1)
        self.assertEqual(servers.ask(proxy, "POST", f"/api/v0/pin/ls?arg={cid}").status, 200)
        self.scylla.order("down 1")
        commands = (["status"], ["status", "--local"], ["recover"], ["recover", "--local"], ["pin", "ls"])
        with concurrent.futures.ThreadPoolExecutor(len(commands) + 2) as pool:
            listing = pool.submit(servers.ask, psa, "GET", "/pins")
            proxied = pool.submit(servers.ask, proxy, "POST", f"/api/v0/pin/ls?arg={cid}")
            for output in pool.map(lambda command: ctl(peer.port, *command, code=2), commands):
                self.assertIn("cannot read the pinset", output)
        self.assertEqual(listing.result().status, 503)
        self.assertIn("cannot read the pinset", proxied.result().json["Message"])
        until(lambda: peer.health() == servers.ask(psa, "GET", "/health").status == 503, "the health checks fail")
        self.scylla.order("up 1")
        until(lambda: peer.health() == 204, "the peer is healthy")
        self.assertIn(cid, ctl(peer.port, "status"))

    def test_a_peer_that_lost_its_lease_exits(self):
        peer = self.peer()
        peer.run()
        peer.process.send_signal(signal.SIGSTOP)
        try:
            self.pinfold().start()
        finally:
            peer.process.send_signal(signal.SIGCONT)
        self.assertEqual(peer.process.wait(servers.PATIENCE), 1)
        self.assertIn("lost to another process", (peer.dir / "log").read_text())


class Commands(Simulated):
    def test_files_can_be_added(self):
        proxy = servers.free_port()
        peer = self.peer(proxy_port=proxy)
        peer.run()
        (self.home / "file").write_text(self.id())
        cids = {ctl(peer.port, "add", "--quieter", self.home / "file").strip(),
                servers.ask(proxy, "POST", "/api/v0/add", form(b"through the proxy"), FORM).lines[-1]["Hash"]}
        self.assertEqual(set(peer.exported()), cids)
        for cid in cids:
            self.await_pinned(cid)

    def test_a_migration_announces_nothing(self):
        peer, cids = self.peer(migrated=False), [servers.cid_of(i) for i in range(50)]
        peer.must("state", "import", stdin=pin_lines(*cids))
        peer.migrate(self.db)
        self.assertEqual(self.scylla.count("write event_log"), 0)
        self.assertEqual(set(peer.exported()), set(cids))

    def test_migrating_again_needs_a_decision(self):
        kept, removed, added = map(servers.cid_of, range(3))
        peer = self.peer(migrated=False)

        def go_back():
            (peer.dir / "service.json.crdt").rename(peer.dir / "service.json")

        peer.must("state", "import", stdin=pin_lines(kept, removed))
        peer.migrate(self.db)
        go_back()
        peer.must("state", "import", stdin=pin_lines(kept, added))
        self.assertIn("already holds a pinset", peer.migrate(self.db, code=1).stderr)
        peer.migrate(self.db, "--resume")
        self.assertEqual(set(peer.exported()), {kept, removed, added})
        go_back()
        for flag in ("--replace", "--resume", "--dry-run"):
            self.assertIn("cannot be combined", peer.migrate(self.db, "--config-only", flag, code=2).stderr)
        listed = f'Only in the database: {removed} ""\n'
        self.assertEqual(peer.migrate(self.db, "--replace", "--dry-run").stdout,
                         f"{listed}Would remove 1 pins.\nWould copy 2 pins.\n")
        for answer in ("", "n\n"):
            self.assertEqual(peer.migrate(self.db, "--replace", stdin=answer, code=1).stdout, listed)
        self.assertEqual(peer.migrate(self.db, "--replace", stdin="y\n").stdout,
                         f"{listed}Copied 2 pins.\nRemoved 1 pins.\n")
        self.assertEqual(set(peer.exported()), {kept, added})
        self.assertEqual(self.scylla.count("write event_log"), 0)
        go_back()
        peer.must("state", "cleanup", "--force")
        self.assertIn("this peer has no pins", peer.migrate(self.db, "--replace", code=1).stderr)

    def test_refused_pins_are_listed_and_carried_or_skipped(self):
        peer, good, large = self.peer(migrated=False), self.content("good"), self.content("large")
        peer.must("state", "import", stdin=pin_lines(good, IPNS_NAME) + pin_lines(large, metadata={"a": "x" * 20000}))

        def refused(*flags, code=1):
            return set(re.findall(r"^Refused (\w+):", peer.migrate(self.db, *flags, code=code).stdout, re.M))

        self.assertEqual(refused("--dry-run"), {IPNS_NAME, large})
        peer.start()
        self.assertEqual(refused("--dry-run"), {IPNS_NAME, large})
        peer.stop()
        certificate, key = servers.self_signed(peer.dir)
        with peer.config() as config:
            config["api"]["restapi"] |= {"ssl_cert_file": str(certificate), "ssl_key_file": str(key),
                                         "basic_auth_credentials": {"user": "secret"}}
        (peer.dir / "log").unlink()
        peer.start_daemon()
        until(lambda: "Cluster is READY" in (peer.dir / "log").read_text(), "the peer runs with TLS and a password")
        self.assertEqual(refused("--dry-run", "--carry-unpinnable"), {large})
        peer.stop()
        self.assertEqual(refused(), {IPNS_NAME, large})
        self.assertEqual(self.scylla.count("write pins_by_cid"), 0)
        self.assertEqual(refused("--skip-refused", code=0), {IPNS_NAME, large})
        self.assertEqual(set(peer.exported()), {good})
        (peer.dir / "service.json.crdt").rename(peer.dir / "service.json")
        self.assertEqual(refused("--resume", "--skip-refused", "--carry-unpinnable", code=0), {large})
        self.assertEqual(set(peer.exported()), {good, IPNS_NAME})
        peer.must("state", "import", stdin=peer.must("state", "export").stdout)
        done = adopt(self.pinfold(), self.db, [self.kubo.url], code=1)
        self.assertIn(f"Pin {IPNS_NAME} of admin was not adopted", done.stderr)
        self.assertEqual(set(peer.exported()), {good, IPNS_NAME})

    def test_it_has_the_commands_and_flags_of_ipfs_cluster_service(self):
        peer = self.peer(migrated=False)

        def listed(text, heading):
            section = re.search(rf"^(?:GLOBAL )?{heading}:\n((?: .*\n)*)", text, re.M)
            names = (re.split(r"\s{2,}", line.strip())[0] for line in (section[1] if section else "").splitlines())
            return {name.split()[0] for group in names for name in group.split(", ") if name} - {"help", "h"}

        def compare(*path):
            theirs, ours = peer.service(*path, "--help"), peer.must(*path, "--help").stdout
            self.assertLessEqual(listed(theirs, "OPTIONS"), listed(ours, "OPTIONS"), path)
            return len(listed(theirs, "OPTIONS")) + sum(compare(*path, name) for name in listed(theirs, "COMMANDS"))

        self.assertEqual(peer.must("version").stdout, "1.1.6\n")
        self.assertIn("version 1.1.6", peer.must("--version").stdout)
        self.assertGreater(compare(), 40)
        for wrong in ([], ["nonsense"], ["state"], ["state", "nonsense"], ["--nonsense"], ["daemon", "--nonsense"]):
            peer.must(*wrong, code=2)

        peer.must("state", "import", "-f", stdin=pin_lines(servers.cid_of(1)))
        peer.must("state", "crdt", "mark-dirty")
        self.assertIn("Dirty: true", peer.must("state", "crdt", "info").stdout)
        peer.must("state", "crdt", "mark-clean")
        self.assertEqual(peer.must("state", "crdt", "info").stdout.strip(), peer.service("state", "crdt", "info"))
        self.assertIn("digraph", peer.must("state", "crdt", "dot").stdout)
        peer.must("state", "cleanup", stdin="n\n")
        self.assertEqual(len(peer.exported()), 1)
        peer.must("state", "cleanup", stdin="y\n")
        self.assertEqual(peer.exported(), {})

        other = servers.peer_id("other")
        peer.must("init", code=1)
        peer.must("init", "-f", "-s", "--randomports", "--peers", f"/ip4/127.0.0.1/tcp/1/p2p/{other}", stdin="ab" * 32)
        with peer.config() as config:
            self.assertEqual(config["cluster"]["secret"], "ab" * 32)
            self.assertEqual(config["consensus"]["scylla"]["trusted_peers"], [other])
            self.assertNotIn("/9094", config["api"]["restapi"]["http_listen_multiaddress"])
        self.assertIn(other, (peer.dir / "peerstore").read_text())

    def test_import_and_cleanup_remove_no_pin(self):
        peer, first, second = self.peer(), servers.cid_of(1), servers.cid_of(2)
        peer.must("state", "import", "-f", stdin=pin_lines(first))
        peer.must("state", "import", "-f", "--rmin", "1", "--rmax", "2", "--allocs", peer.id, stdin=pin_lines(second))
        peer.must("state", "cleanup", "-f")
        self.assertFalse((peer.dir / "scylla-cursor").exists())
        peer.must("state", "export", "-f", self.home / "pins")
        self.assertEqual((self.home / "pins").stat().st_mode & 0o777, 0o600)
        (self.home / "pins").chmod(0o640)
        peer.must("state", "export", "-f", self.home / "pins")
        self.assertEqual((self.home / "pins").stat().st_mode & 0o777, 0o640)
        pins = {pin["cid"]: pin for pin in map(json.loads, (self.home / "pins").read_text().splitlines())}
        self.assertEqual(set(pins), {first, second})
        self.assertEqual([pins[second][k] for k in ("replication_factor_min", "replication_factor_max", "allocations")],
                         [1, 2, [peer.id]])
        self.scylla.order("down 1")
        peer.must("state", "export", "-f", self.home / "pins", code=1)
        self.assertEqual(len((self.home / "pins").read_text().splitlines()), 2)

    def test_metrics_and_leaving(self):
        stays, leaves, port, cid = self.peer("stays"), self.peer("leaves"), servers.free_port(), self.content("pin")
        with stays.config() as config:
            config["observations"]["metrics"]["prometheus_endpoint"] = f"/ip4/127.0.0.1/tcp/{port}"
        with leaves.config() as config:
            config["cluster"]["monitor_ping_interval"] = "1h"  # so that only leaving ends its membership
        stays.run(flags=["--stats", "--upgrade"])
        leaves.run(stays, flags=["--leave"])
        ctl(leaves.port, "pin", "add", "--no-status", cid)

        def metrics():
            return servers.ask(port, "GET", "/metrics").body.decode()

        until(lambda: re.search(r"^ipfscluster_pins(\{.*\})? 1$", metrics(), re.M), "the gauge counts the other's pin")
        self.assertRegex(metrics(), r"(?m)^store_operation_duration_seconds_bucket\{")
        self.assertRegex(metrics(), r"(?m)^cql_nodes")
        self.assertEqual(servers.end_process(leaves.process), 0)
        until(lambda: servers.ask(stays.port, "GET", "/id").json["cluster_peers"] == [stays.id], "the peer has left")
        self.assertEqual(set(stays.exported()), {cid})

    def test_log_levels(self):
        peer = self.peer(migrated=False)
        self.assertIn("Saving configuration", peer.must("init", "-f").stderr)
        self.assertNotIn("Saving configuration", peer.must("--loglevel", "error", "init", "-f").stderr)
        self.assertIn("Saving configuration", peer.must("-l", "error,config:info", "init", "-f").stderr)

    def test_adopt_takes_other_owners_and_sharded_pins(self):
        self.db["owner"] = "alice"
        peer, pinfold, plain = self.peer(), self.pinfold(), self.content("plain")
        peer.run()
        ctl(peer.port, "pin", "add", "--no-status", plain)
        reply = servers.ask(peer.port, "POST", "/add?shard=true&shard-size=600000&replication=1",
                            form(os.urandom(1 << 20)), FORM)
        kinds = {cid: pin["type"] for cid, pin in peer.exported().items()}
        self.assertEqual(collections.Counter(kinds.values()),
                         {"pin": 1, "meta-pin": 1, "clusterdag-pin": 1, "shard-pin": 2}, reply.body)
        [root] = (cid for cid, kind in kinds.items() if kind == "meta-pin")
        parts = set(kinds) - {root, plain}

        def held():
            return self.kubo.pins() | set(self.kubo.rpc("pin/ls", type="direct").json.get("Keys", {}))

        until(lambda: parts | {plain} <= held(), "Kubo has all parts")
        self.assertIn("in use by ipfs-cluster peers", adopt(pinfold, self.db, [self.kubo.url], code=1).stderr)
        peer.stop()
        dead = f"http://127.0.0.1:{servers.free_port()}"
        self.assertIn("1 of 2 configured Kubo", adopt(pinfold, self.db, [self.kubo.url, dead], code=1).stderr)

        # This run fails after it has written some of the new requests, and the next one completes it.
        self.scylla.order("fault of=owner_pins like=INSERT|UPDATE do=error code=8704")
        adopt(pinfold, self.db, [self.kubo.url], code=1)
        self.scylla.order("heal")
        self.assertNotIn("warning", adopt(pinfold, self.db, [self.kubo.url]).stderr)
        self.assertEqual(json.loads(adopt(pinfold, self.db, [self.kubo.url], "--json").stdout),
                         {"adopted": 0, "sharded": 0, "already_adopted": 2, "refused": 0})

        pinfold.start()
        self.assertIn("in use by a Pinfold server", adopt(pinfold, self.db, [self.kubo.url], code=1).stderr)
        key = pinfold.owner_key("alice")

        def pins(status):
            results = pinfold.ask("GET", "/pins", key=key, status=status).json["results"]
            return {result["pin"]["cid"]: result["requestid"] for result in results}

        until(lambda: set(pins("pinned")) == {plain, root}, "Pinfold reports both pins as pinned")
        self.assertEqual(pins("queued,pinning,failed"), {})
        self.assertLessEqual(parts | {root}, held())
        self.assertIn(root, self.kubo.pins())
        pinfold.cli("migrate", "finish")
        for request in pins("pinned").values():
            pinfold.unpin(request, key)
        until(lambda: not held() & (parts | {plain, root}), "Kubo has none of the pins")


class Library(servers.Story):
    TIMEOUT = "10m"

    def setUp(self):
        self.scylla, self.db = simulated_database(self)
        self.open({"scylladb": self.db | {"lease": "1h", "timeout": self.TIMEOUT}})

    def open(self, settings):
        self.library, self.state = ctypes.CDLL(LIBRARY), ctypes.c_void_p()
        self.library.pinfold_call_new.restype = ctypes.c_void_p
        self.call = ctypes.c_void_p(self.library.pinfold_call_new())
        config = json.dumps(settings).encode()
        self.assertEqual(self.library.pinfold_open(self.call, config, None, None, ctypes.byref(self.state)), 0)
        self.addCleanup(self.library.pinfold_close, self.state)
        self.addCleanup(self.scylla.order, "heal")

    def on_pin(self, function, n):
        cid = bytes([1, 0x55, 0x12, 32]) + b"%032d" % n
        pin = b"\x0a\x24" + cid + b"\x10\x01\x32\x06\x1a\x04name"  # api.pb.Pin with a name
        value = (pin, ctypes.c_size_t(len(pin))) if function == "add" else ()
        return getattr(self.library, f"pinfold_{function}")(
            self.call, self.state, cid, ctypes.c_size_t(len(cid)), *value)


class Housekeeping(Library):
    TIMEOUT = "2s"  # a recount waits this long for writes in flight

    def test_housekeeping_repairs_the_rows_and_totals_of_interrupted_writes(self):
        pinfold = servers.Pinfold(self.dir / self.id(), **store_options(self.db))
        check = functools.partial(offline, pinfold, self.db, "store", "check")
        for n in range(3):
            self.assertEqual(self.on_pin("add", n), 0)
        for n, table in enumerate(("owner_pins", "tags_index", "owner_totals")):
            self.scylla.order(f"fault of={table} like=^(INSERT|UPDATE|DELETE) do=error code=4352 times=0")
            for function, pin in ("remove", n), ("add", 10 + n), ("add", 20 + n):
                self.assertNotEqual(self.on_pin(function, pin), 0)
            self.scylla.order("heal")
        check(code=1)
        self.assertEqual(self.library.pinfold_housekeep(self.call, self.state), 0)
        check()
        count = ctypes.c_uint64()
        self.assertEqual(self.library.pinfold_count(self.call, self.state, ctypes.byref(count)), 0)
        self.assertEqual(count.value, 6)


class HousekeepingAfterRestore(Library):
    def setUp(self):
        self.scylla, self.db = simulated_database(self)
        server = servers.Pinfold(self.dir / self.id(), [self.fake().url], **store_options(self.db))
        server.start()  # creates the keyspace
        server.stop()
        offline(server, self.db, "store", "mark-restored")
        self.open({"scylladb": self.db | {"timeout": "2s"}, "planner": {"forget": "1ms"}})
        for function in "add", "remove":
            self.assertEqual(self.on_pin(function, 1), 0)

    def housekeeping_deletes_records(self):
        before = self.scylla.count("write pins_by_cid")
        self.assertEqual(self.library.pinfold_housekeep(self.call, self.state), 0)
        return self.scylla.count("write pins_by_cid") > before

    def test_restore_mode_keeps_old_records(self):
        self.assertFalse(self.housekeeping_deletes_records())

    def test_old_records_are_deleted_again_after_it(self):
        self.assertEqual(self.library.pinfold_resume(self.call, self.state), 0)
        self.assertTrue(self.housekeeping_deletes_records())


class Requests(Library):
    def counts(self):
        return collections.Counter({k: n for k, n in json.loads(self.scylla.order("count")).items()
                                    if k.startswith(("read ", "write ")) and k not in CACHED})

    def test_reads_need_only_the_records_and_no_call_writes_a_wake_row(self):
        def requests(function, n):
            before = self.counts()
            self.assertEqual(self.on_pin(function, n), 0)
            return self.counts() - before

        for function in "add", "remove":  # loads the totals
            requests(function, 0)
        self.assertEqual([name for name in requests("add", 1) if name.startswith("read")], ["read pins_by_cid"])
        self.assertEqual(requests("has", 1), {"read pins_by_cid": 1})
        before = self.counts()
        listed = ctypes.CFUNCTYPE(ctypes.c_int)(lambda: 0)
        self.assertEqual(self.library.pinfold_list(self.call, self.state, listed, None), 0)
        self.assertEqual(list(self.counts() - before), ["read pins_by_cid"])
        self.assertEqual(requests("remove", 1).total(), 11)
        self.assertEqual(self.scylla.count("write wake"), 0)

    def test_only_the_records_of_a_successful_write_share_an_id(self):
        self.assertEqual(self.on_pin("add", 1), 0)
        self.scylla.order("fault of=pins_by_cid like=^INSERT do=error code=4352 times=0")  # a write timeout
        self.assertNotEqual(self.on_pin("add", 2), 0)
        ids = collections.defaultdict(list)

        @ctypes.CFUNCTYPE(ctypes.c_int, ctypes.c_void_p, ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int64,
                          ctypes.c_int, ctypes.c_uint64)
        def note(_context, cid, size, _at, _removal, write):
            ids[int(ctypes.string_at(cid, size)[4:])].append(write)
            return 0

        span = (ctypes.c_int64(int((time.time() + seconds) * 1e6)) for seconds in (-3600, 3600))
        self.assertEqual(self.library.pinfold_changes_with_ids(self.call, self.state, *span, note, None), 0)
        self.assertEqual({n: (len(found), len(set(found))) for n, found in ids.items()}, {1: (2, 1), 2: (2, 2)})

    def test_an_add_takes_7_requests_in_4_round_trips(self):
        scylla, counts, add = self.scylla, self.counts, functools.partial(self.on_pin, "add")

        def measure(n):
            """Answers are held until no more requests arrive.  A slow machine can only add round trips."""
            before, released, round_trips = counts(), scylla.count("held"), 0
            scylla.order("release")  # a timer's request that waits here would be released in place of the add's
            with concurrent.futures.ThreadPoolExecutor() as pool:
                result = pool.submit(add, n)
                while not result.done():
                    held = scylla.count("held")
                    time.sleep(0.1)
                    if scylla.count("held") == held > released:
                        scylla.order(f"release {held - released}")
                        released, round_trips = held, round_trips + 1
            self.assertEqual(result.result(), 0)
            requests = counts() - before
            self.assertEqual(requests["write event_log"], 2)
            return requests.total(), round_trips

        self.assertEqual(add(0), 0)  # prepares the statements
        scylla.order("fault do=hold times=1000000 like=^(?!.*(schema_version|owners))")
        requests, round_trips = min(map(measure, range(1, 9)))
        self.assertTrue(requests <= 7 and round_trips <= 4, f"{requests} requests in {round_trips} round trips")


if __name__ == "__main__":
    if "PINFOLD_TEST_ISOLATED" not in os.environ:  # downloads need the network
        subprocess.run([servers.ROOT / "tools/cassandra", "install"], check=True)
        subprocess.run(["make", "-C", servers.ROOT, "go"], check=True)
    if sys.argv[1:] != ["State"]:
        ipfs_cluster.isolate()
    servers.main()
