#!/usr/bin/env python3
"""Servers that share a store in a cluster, over a simulated one and fake Kubos."""
import http.client
import json
import os
import select
import signal
import subprocess
import time

import servers
from distributed import paused
from servers import FakeScylla, cid_of, stays, until


class Cluster(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.scylla = FakeScylla("--nodes", "3", "--replicas", "3", "--strict")
        cls.addClassCleanup(cls.scylla.stop)

    def pinfold(self, name, keyspace, *kubos, lease="2s", hosts="127.0.0.1,127.0.0.2", **more):
        pinfold = servers.Pinfold(self.dir / self._testMethodName / name, [k.url for k in kubos], store="scylla",
                                  scylla_hosts=hosts, scylla_port=str(self.scylla.port),
                                  scylla_lease=lease, scylla_connect_timeout="1s", scylla_keyspace=keyspace, **more)
        self.addCleanup(pinfold.kill)
        return pinfold

    def test_what_was_acknowledged_outlives_a_killed_server(self):
        kubo = self.fake()
        pinfold = self.pinfold("one", "killed", kubo, lease="1h").start()
        kept, ended = (pinfold.pin(cid_of(name), name=name) for name in ("kept", "ended"))
        until(lambda: len(kubo.pins()) == 2, "both are pinned")
        pinfold.unpin(ended)
        pinfold.kill()
        pinfold.start()  # who has its directory has its place too
        self.assertEqual([pin["id"] for pin in pinfold.ask("GET", "/v1/pins").json["pins"]], [kept])
        until(lambda: list(kubo.pins()) == [cid_of("kept")], "the node holds what is wanted")
        until(lambda: pinfold.status(kept) == "pinned", "the report, which the kill may have lost, is stored")
        pinfold.stop()

    def test_a_call_that_died_with_its_server_can_be_repeated_at_once(self):
        pinfold = self.pinfold("one", "repeated", self.fake()).start()
        where = pinfold.command[pinfold.command.index("--scylla-hosts"):]
        headers = {"Authorization": f"Bearer {pinfold.key}", "Idempotency-Key": "once", "Content-Type": "application/json"}
        connection = http.client.HTTPConnection("127.0.0.1", pinfold.port)
        self.addCleanup(connection.close)
        self.scylla.order("fault op=BATCH do=drop times=9")  # in the midst of it, nobody answers
        connection.request("POST", "/v1/pins", json.dumps({"cid": cid_of("repeated"), "tags": ["a"]}), headers)
        claims = lambda: pinfold.cli("cql", *where, "--json", "SELECT state FROM repeated.op_dedup_v5").stdout
        until(lambda: claims() == '{"state":1}\n', "it is at it")
        pinfold.kill()
        self.scylla.order("heal")
        pinfold.start()
        self.assertEqual(pinfold.ask("POST", "/v1/pins", {"cid": cid_of("repeated"), "tags": ["a"]},
                                     headers={"Idempotency-Key": "once"}).status, 202)
        pinfold.stop()

    def test_a_server_whose_clock_is_days_ahead_does_not_start(self):
        self.addCleanup(self.scylla.order, "clock 0")
        pinfold = self.pinfold("one", "ahead", self.fake()).start()
        pin = pinfold.pin(cid_of("kept"))
        pinfold.stop()
        for hours, why in ((-96, r"this machine's clock is 3\d{5} s ahead of the database's clock"), (1, "s behind the database's clock")):
            self.scylla.order(f"clock {hours * 3600}")
            self.assertEqual(pinfold.start(wait=False).process.wait(servers.PATIENCE), 1)
            self.assertRegex(pinfold.tail(), why)
        self.scylla.order("clock 60")
        pinfold.start()
        self.assertEqual(pinfold.ask("GET", f"/v1/pins/{pin}").status, 200)
        pinfold.stop()

    def test_another_server_takes_the_place_of_one_that_died(self):
        kubo = self.fake()
        one, two = (self.pinfold(name, "places", kubo) for name in ("one", "two"))
        one.start()
        pin = one.pin(cid_of("handed over"))
        until(lambda: one.status(pin) == "pinned", "it is pinned")
        two.start(wait=False)
        until(lambda: "another server is active on this keyspace" in two.tail(), "the second one waits")
        stays(lambda: "serves" not in two.tail(), "it does so for longer than a lease", 2.5)
        self.assertEqual(one.status(pin), "pinned")
        one.kill()
        two.wait_ready()
        self.assertEqual(two.status(pin), "pinned")
        two.unpin(pin)
        until(lambda: not kubo.pins(), "the node lets go of it")
        one.start(wait=False)
        until(lambda: one.tail().count("another server is active on this keyspace"), "the first one waits")
        self.assertEqual(servers.end_process(one.process), 0)  # it can be told not to
        self.assertIn("stopped while it waited for the active server", one.tail())
        two.stop()

    def begin_pin(self, pinfold, cid, table):
        """A call that has to wait for what it asks of that table."""
        writes = "like=^(INSERT|UPDATE)" if table == "owner_totals" else ""  # a recount may read them
        self.scylla.order(f"fault of={table} {writes} do=delay ms=1000 times=9")
        before = self.scylla.count("delayed")
        call = http.client.HTTPConnection("127.0.0.1", pinfold.port)
        self.addCleanup(call.close)
        call.request("POST", "/v1/pins", json.dumps({"cid": cid}),
                     {"Authorization": f"Bearer {pinfold.key}", "Content-Type": "application/json"})
        until(lambda: self.scylla.count("delayed") > before, "it waits")
        return call

    def test_who_was_stopped_for_longer_than_its_lease_does_nothing_any_more(self):
        kubo = self.fake()
        one, two = (self.pinfold(name, "stopped", kubo, lease="4s") for name in ("one", "two"))
        one.start()
        for table in ("pins_by_cid", "owner_totals"):  # what a new pin reads first, and what it writes last
            one.pin(cid_of(f"before {table}"))
            two.start(wait=False)
            until(lambda: "another server is active on this keyspace" in two.tail(), "the other one waits")
            call = self.begin_pin(one, cid := cid_of(f"held up by {table}"), table)
            one.process.send_signal(signal.SIGSTOP)
            self.scylla.order("heal")
            two.wait_ready()
            self.scylla.order("fault of=leases do=delay ms=500 times=99")  # it is not told at once
            one.process.send_signal(signal.SIGCONT)
            with self.assertRaises(ConnectionError):
                call.getresponse()
            self.scylla.order("heal")
            self.assertEqual(one.process.wait(servers.PATIENCE), 1)
            self.assertIn("leader lease lost to another process", one.tail())
            pins = {pin["cid"] for pin in two.ask("GET", "/v1/pins").json["pins"]}
            self.assertEqual(cid in pins, table == "owner_totals")  # what was on its way has arrived
            one, two = two, one
        two.start(wait=False)
        one.process.send_signal(signal.SIGSTOP)
        two.wait_ready()
        two.stop()  # the place is free again, but another had it
        one.process.send_signal(signal.SIGCONT)
        self.assertEqual(one.process.wait(servers.PATIENCE), 1)

    def test_who_was_stopped_while_nobody_waited_for_its_place_goes_on(self):
        pinfold = self.pinfold("one", "alone", self.fake()).start()
        pinfold.process.send_signal(signal.SIGSTOP)
        time.sleep(3)
        self.scylla.order("fault of=leases do=delay ms=300 times=2")
        pinfold.process.send_signal(signal.SIGCONT)
        pinfold.pin(cid_of("as before"))
        pinfold.stop()

    def test_another_data_centre_is_asked_before_a_removal_and_else_left_alone(self):
        scylla = FakeScylla("--nodes", "2", "--dcs", "2", "--replicas", "2", "--strict")
        self.addCleanup(scylla.stop)
        kubo = self.fake()
        pinfold = servers.Pinfold(
            self.dir / "two_centres", [kubo.url], store="scylla", scylla_hosts="127.0.0.1", scylla_port=str(scylla.port),
            scylla_lease="2s", scylla_connect_timeout="1s", scylla_local_dc="dc1", scylla_serial_consistency="local_serial",
            scylla_replication="{'class': 'NetworkTopologyStrategy', 'dc1': 1, 'dc2': 1}")
        self.addCleanup(pinfold.kill)
        pinfold.start()
        pins = {name: pinfold.pin(cid_of(name)) for name in ("removed", "kept for a while")}
        until(lambda: len(kubo.pins()) == 2, "both are pinned")
        self.assertEqual(scylla.count("node 2"), 0)
        pinfold.unpin(pins["removed"])
        until(lambda: cid_of("removed") not in kubo.pins(), "the node lets go of it")
        asked = scylla.count("node 2")
        self.assertGreater(asked, 0)
        pinfold.pin(cid_of("pinned by one"))
        until(lambda: cid_of("pinned by one") in kubo.pins(), "it is pinned")
        self.assertEqual(scylla.count("node 2"), asked)
        scylla.order("down 2")
        pinfold.unpin(pins["kept for a while"])
        until(lambda: "data centre dc2" in pinfold.tail(), "the other data centre is missed")
        time.sleep(2)  # a lease that cannot be prolonged has run out
        pinfold.pin(cid_of("pinned alone"))
        until(lambda: cid_of("pinned alone") in kubo.pins(), "pins go on")
        self.assertIn(cid_of("kept for a while"), kubo.pins())
        scylla.order("up 2")
        until(lambda: cid_of("kept for a while") not in kubo.pins(), "the node lets go of it")
        pinfold.stop()

    def test_nothing_is_removed_while_another_data_centre_cannot_be_asked(self):
        for n, routing in enumerate(({"scylla_local_dc": "dc1", "scylla_local_rack": "r1"}, {"scylla_dc_aware_routing": "false"})):
            scylla = FakeScylla("--nodes", "2", "--dcs", "2")
            self.addCleanup(scylla.stop)
            kubo = self.fake()
            pinfold = servers.Pinfold(
                self.dir / f"two_centres_{n}", [kubo.url], store="scylla", scylla_hosts="127.0.0.1",
                scylla_port=str(scylla.told["port"]), scylla_lease="20s", scylla_connect_timeout="1s", **routing,
                scylla_replication="{'class': 'NetworkTopologyStrategy', 'dc1': 1, 'dc2': 1}")
            self.addCleanup(pinfold.kill)
            pinfold.start()
            pin = pinfold.pin(cid := cid_of("kept for a while"))
            until(lambda: cid in kubo.pins(), "it is pinned")
            scylla.order("down 2")
            pinfold.unpin(pin)
            until(lambda: "data centre dc2" in pinfold.tail(), "the other data centre is missed")
            self.assertIn(cid, kubo.pins())
            scylla.order("up 2")
            until(lambda: not kubo.pins(), "the node lets go of it")
            pinfold.stop()

    def test_without_a_quorum_nothing_is_done_or_lost(self):
        pinfold = self.pinfold("one", "quorum", self.fake()).start()
        kept = pinfold.pin(cid_of("kept"))
        self.scylla.order("down 2")
        kept = [kept, pinfold.pin(cid_of("by two of three"))]
        self.scylla.order("down 3")
        until(lambda: pinfold.ask("GET", "/v1/pins").status == 503, "it knows")
        for method, path, body in (("POST", "/v1/pins", {"cid": cid_of("refused")}), ("GET", f"/v1/pins/{kept[0]}", None),
                                   ("DELETE", f"/v1/pins/{kept[0]}", None)):
            self.assertEqual(pinfold.ask(method, path, body).status, 503)
        self.assertIn("too few replicas alive at QUORUM, 1 of 2", pinfold.tail())
        self.scylla.order("up 2")
        until(lambda: pinfold.ask("GET", "/v1/pins").status == 200, "it goes on by itself")
        self.assertEqual({pin["id"] for pin in pinfold.ask("GET", "/v1/pins").json["pins"]}, set(kept))
        self.scylla.order("up 3")
        until(lambda: all(pinfold.status(pin) == "pinned" for pin in kept), "both are pinned")
        pinfold.stop()

    def test_a_cid_with_too_many_deleted_rows_holds_no_other_up(self):
        self.scylla = FakeScylla("--nodes", "3", "--replicas", "3")
        self.addCleanup(self.scylla.stop)
        kubo, worn = self.fake(), cid_of("worn")
        pinfold = self.pinfold("one", "worn", kubo, lease="30s")
        pinfold.command += ["--planner-forget", "1s"]
        where = pinfold.command[pinfold.command.index("--scylla-hosts"):pinfold.command.index("--planner-forget")]
        pin = pinfold.start().pin(worn)
        for _ in range(20):
            pinfold.unpin(pinfold.pin(worn))
        until(lambda: len(pinfold.cli("cql", *where, "--json", "SELECT rev FROM worn.pins_by_cid_v5").stdout.splitlines()) == 2,
              "the rows of those that have ended are deleted")
        self.scylla.order("tombstones 50")
        self.assertEqual(pinfold.ask("POST", "/v1/pins", {"cid": worn}).status, 503)
        others = [pinfold.pin(cid_of(n)) for n in range(10)]
        until(lambda: all(pinfold.status(other) == "pinned" for other in others), "others are pinned")
        until(lambda: "skipping an unreadable CID" in pinfold.log.read_text(), "the planner goes on without it")
        until(lambda: self.metrics(pinfold)["cluster_pin_desired"] == len(others), "a sweep has counted all others")
        self.assertRegex(pinfold.log.read_text(), r"skipping an unreadable range of CIDs \(hash buckets (\d+) to \1\): .*tombstone_failure_threshold")
        self.assertIn(f"cid={worn}", pinfold.log.read_text())
        self.assertIn(worn, kubo.pins())
        self.scylla.order("tombstones 100000")
        pinfold.unpin(pin)
        until(lambda: worn not in kubo.pins(), "it is as any other again")
        pinfold.stop()

    def test_the_store_is_checked_while_servers_have_it(self):
        kubo = self.fake()
        pinfold = self.pinfold("one", "checked", kubo).start()
        pinfold.pin(cid := cid_of("checked"))
        until(lambda: cid in kubo.pins(), "it is pinned")
        where = pinfold.command[pinfold.command.index("--store"):]
        until(lambda: "wrong     0\n" in pinfold.cli("store", "check", *where).stdout, "the check finds nothing wrong")
        typo = [*where[:-1], "chekced"]
        self.assertIn("keyspace chekced has no tables", pinfold.cli("store", "check", *typo, code=1).stderr)
        told = pinfold.cli("store", "backup", str(self.dir / "backup"), *where, code=1).stderr
        self.assertIn("nodetool snapshot checked", told)
        told = pinfold.cli("store", "backup", str(self.dir / "backup"), "--data", str(pinfold.dir), code=2).stderr
        self.assertIn("nodetool snapshot", told)  # and no store that may lie there from before is saved
        self.assertIn("restored from snapshots", pinfold.cli("store", "restore", str(self.dir), *where, code=2).stderr)
        lines = pinfold.cli("store", "export", "--force", *where).stdout.splitlines()
        self.assertEqual(len(lines), 1)
        pinfold.stop()

    def test_tables_are_made_by_hand_as_well(self):
        pinfold = self.pinfold("one", "by_hand")
        where = pinfold.command[pinfold.command.index("--scylla-hosts"):]
        where = where[:where.index("--scylla-keyspace") + 2]
        ask = lambda verb, *more: subprocess.run([servers.PROGRAM, "schema", verb, *where, *more], text=True,
                                                 capture_output=True, timeout=60, env=pinfold.env(key=False))
        self.assertIn("no tables yet", ask("status").stdout)
        self.assertEqual(ask("apply").returncode, 0)
        self.assertEqual(json.loads(ask("status", "--json").stdout),
                         {"keyspace": "by_hand", "server": "cassandra", "version": 9, "known": 9, "compatible": True})
        self.assertIn("CREATE TABLE IF NOT EXISTS by_hand.pins_by_cid", ask("print").stdout)
        for server in ("scylla", "cassandra"):
            tables = ask("print", "--for", server).stdout.split("\n\n")[2:-1]
            self.assertGreater(len(tables), 15)
            for table in tables:  # each option with its reason
                self.assertRegex(table, r"(?s)-- compaction: .+-- no TTL: .+-- gc_grace_seconds: .+"
                                        r" AND gc_grace_seconds = \d+")
                self.assertIn(" AND tombstone_gc = {" if server == "scylla" else " AND compaction = {", table)
                self.assertEqual("Unified" in table, server == "cassandra")
            self.assertEqual({table.split()[1] for table in tables if "AND tombstone_gc = {'mode': 'timeout'}" in table},
                             {"wake", "peer_open", "pin_ttl_queue"} if server == "scylla" else set())

    def test_only_servers_of_the_next_version_use_its_keyspace(self):
        kubo = self.fake()
        old, standby, new = (self.pinfold(name, "rolled", kubo) for name in ("old", "standby", "new"))
        new.command[0] = os.environ["PINFOLD_NEXT"]
        where = old.command[old.command.index("--scylla-hosts"):]

        def upgrade(*flags):
            return subprocess.run([new.command[0], "schema", "upgrade", "--data", new.dir, *flags, *where],
                                  capture_output=True, text=True, timeout=servers.PATIENCE, env=new.env(key=False))

        def assert_refused(server, reason):
            self.assertEqual(server.process.wait(servers.PATIENCE), 1)
            self.assertIn(reason, server.tail())

        kept = old.start().pin(cid_of("kept"), name="kept", tags=["a"])
        until(lambda: old.status(kept) == "pinned", "it is pinned")
        assert_refused(new.start(wait=False), "run `pinfold schema upgrade`")
        for flags in (), ("--finish",), ("--assume-stopped",):
            refused = upgrade(*flags)
            self.assertEqual((refused.returncode, "is using the keyspace" in refused.stderr), (1, True), refused.stderr)

        standby.start(wait=False)
        until(lambda: "another server is active on this keyspace" in standby.tail(), "the standby waits")
        with paused(standby.process):
            old.stop()
            done = upgrade("--assume-stopped")
            self.assertEqual(done.returncode, 0, done.stderr)
        assert_refused(standby, "from a newer Pinfold")
        assert_refused(old.start(wait=False), "from a newer Pinfold")
        self.assertEqual(new.start().ask("GET", f"/v1/pins/{kept}", key=old.key).json["status"], "pinned")
        self.assertEqual(list(kubo.pins()), [cid_of("kept")])
        new.stop()

    def test_an_operator_looks_into_the_tables(self):
        pinfold = self.pinfold("one", "looked_at", self.fake()).start()
        pin = pinfold.pin(cid_of("looked at"), name="it's me")
        where = pinfold.command[pinfold.command.index("--scylla-hosts"):]
        where = where[:where.index("--scylla-keyspace")]
        cql = lambda *args, code=0: pinfold.cli("cql", *where, *args, code=code)
        rows = cql("--json", "SELECT owner, name, period FROM looked_at.owner_pins_v5").stdout.splitlines()
        self.assertEqual([json.loads(r) | {"period": 0} for r in rows], [{"owner": "admin", "name": "it's me", "period": 0}])
        self.assertRegex(cql("SELECT owner, name FROM looked_at.owner_pins_v5").stdout, r"owner +name\s+admin +it's me")
        self.assertIn("unconfigured table", cql("SELECT a FROM looked_at.b", code=1).stderr)
        self.assertEqual(cql("CREATE TABLE looked_at.mine (a int PRIMARY KEY, b text)").stdout, "")
        cql("INSERT INTO looked_at.mine (a, b) VALUES (1, 'x')")
        self.assertEqual(cql("--json", "SELECT * FROM looked_at.mine").stdout, '{"a":1,"b":"x"}\n')
        self.assertIn("false", cql("UPDATE looked_at.mine SET b = 'y' WHERE a = 1 IF b = 'z'").stdout)
        pinfold.unpin(pin)
        pinfold.stop()

    @staticmethod
    def metrics(pinfold):
        text = pinfold.ask("GET", "/metrics").body.decode()
        return {k: float(v) for k, v in (line.rsplit(" ", 1) for line in text.splitlines() if line[0] != "#")}

    def test_metrics_are_told_while_the_store_does_not_answer(self):
        pinfold = self.pinfold("one", "silent", self.fake())
        pinfold.command += ["--scylla-timeout", "5m"]
        pinfold.start()
        pinfold.pin(cid_of("counted"))
        until(lambda: self.metrics(pinfold)["store_pins"] == 1, "it is counted")
        for op in ("EXECUTE", "BATCH"):
            self.scylla.order(f"fault op={op} do=drop times=1000000")
        waiting = [http.client.HTTPConnection("127.0.0.1", pinfold.port) for _ in range(100)]  # more than workers
        for connection in waiting:
            self.addCleanup(connection.close)
            connection.request("GET", "/v1/pins", headers={"Authorization": f"Bearer {pinfold.key}"})
        until(lambda: self.metrics(pinfold)["cql_in_flight"] > 1, "some wait for the store")
        before, now = self.metrics(pinfold), self.metrics(pinfold)
        self.assertEqual(now["store_pins"], 1)
        self.assertEqual(now["store_pins_read_timestamp_seconds"], before["store_pins_read_timestamp_seconds"])
        self.assertEqual(pinfold.ask("GET", "/healthz").status, 200)
        self.assertEqual(select.select([c.sock for c in waiting], [], [], 0)[0], [])
        pinfold.kill()
        self.scylla.order("heal")

    def test_metrics_tell_of_the_cluster(self):
        pinfold = self.pinfold("one", "measured", self.fake()).start()
        pinfold.pin(cid_of("measured"))
        metrics = lambda: self.metrics(pinfold)
        until(lambda: metrics()["store_connections_active"] == 4, "there is a connection to each node, and one for events")
        now = metrics()
        self.assertEqual([now['cql_nodes{state="up"}'], now['cql_nodes{state="down"}'], now["cql_shards_missing"]], [3, 0, 0])
        self.assertGreater(now['cql_call_duration_seconds_count{status="ok"}'], 20)
        self.assertEqual(now['cql_call_duration_seconds_bucket{status="ok",le="+Inf"}'],
                         now['cql_call_duration_seconds_count{status="ok"}'])
        self.assertGreater(now["cql_connected_total"], 2)
        self.scylla.order("forget 1")
        until(lambda: metrics()["cql_prepared_again_total"] > now["cql_prepared_again_total"], "a node is told again")
        self.scylla.order("down 2")
        until(lambda: metrics()['cql_nodes{state="down"}'] == 1, "one node is down")
        self.assertGreater(metrics()["store_connection_errors_total"], now["store_connection_errors_total"])
        self.scylla.order("up 2")
        until(lambda: metrics()['cql_nodes{state="up"}'] == 3, "it is up again")
        pinfold.stop()

    def test_what_nodes_did_for_a_statement_is_shown(self):
        where = ["--scylla-hosts", "127.0.0.1", "--scylla-port", str(self.scylla.told["port"])]
        ask = lambda *args: subprocess.run([servers.PROGRAM, "cql", *where, "--trace", *args], text=True,
                                           capture_output=True, timeout=60)
        text = "SELECT key FROM system.local"
        self.assertRegex(ask(text).stdout, r"(?s)local\n\n127\.0\.0\.\d took 300 us:\n *ELAPSED US +NODE.* 100 +127.* done\n")
        trace = json.loads(ask("--json", text).stdout.splitlines()[1])
        self.assertEqual([e["activity"] for e in trace["events"]], ["parsing a statement", "done"])
        self.assertEqual(ask("DROP KEYSPACE nothing").returncode, 2)

    def test_a_cluster_is_checked(self):
        for shards, replicas, strategy, offered in ((0, 3, "Simple", "not offered"), (2, 2, "Simple", "ok"),
                                                    (4, 2, "NetworkTopology", "ok")):  # which has tablets
            scylla = FakeScylla("--nodes", "3", "--replicas", str(replicas), "--shards", str(shards))
            self.addCleanup(scylla.stop)
            replication = f"{{'class': '{strategy}Strategy', 'replication_factor': {replicas}}}"

            def check(*args):
                return subprocess.run([servers.PROGRAM, "cql", "check", "127.0.0.2", "--scylla-port", str(scylla.told["port"]),
                                       "--scylla-replication", replication, "--scylla-connect-timeout", "1s", *args],
                                      text=True, capture_output=True, timeout=120)

            run = check("--json", "--keyspace", "tried")
            found = {line["check"]: line["result"] for line in map(json.loads, run.stdout.splitlines())}
            self.assertEqual(found, dict.fromkeys(found, "ok") | {"shards": offered}, run.stdout)
            self.assertEqual((len(found), run.returncode), (20, 0))
            self.assertIn("in the temporary keyspace tried", run.stderr)
            scylla.order("down 3")
            run = check()  # the keyspace is free again, or this would say so
            self.assertRegex(run.stdout, r"failed +nodes +1 of 3 nodes are unreachable\. Check `nodetool")
            self.assertEqual((run.stdout.count("\nfailed"), run.returncode), (0, 1), run.stdout)  # it was the first line
        where = ["--scylla-hosts", "127.0.0.1", "--scylla-port", str(self.scylla.told["port"])]
        ask = lambda *args: subprocess.run([servers.PROGRAM, "cql", *args, *where], text=True, capture_output=True, timeout=60)
        self.assertEqual(ask("CREATE KEYSPACE precious WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}").returncode, 0)
        self.assertIn("keyspace precious already exists", ask("check", "--keyspace", "precious").stderr)
        self.assertIn("precious", ask("SELECT keyspace_name FROM system_schema.keyspaces").stdout)

    def check(self, keyspace, *args):
        """The result of each check, and what it told."""
        run = subprocess.run([servers.PROGRAM, "cql", "check", "127.0.0.1", "--scylla-port", str(self.scylla.port), "--json",
                              "--keyspace", keyspace, "--scylla-replication",
                              "{'class': 'SimpleStrategy', 'replication_factor': 3}", *args],
                             text=True, capture_output=True, timeout=120)
        return {line["check"]: (line["result"], line["told"]) for line in map(json.loads, run.stdout.splitlines())}

    def test_a_check_names_what_a_cluster_cannot_do(self):
        for fault, check, why in (("op=BATCH do=error code=8704", "places", "as it was ordered"),
                                  ("op=BATCH do=lose", "places", "returned the wrong rows"),
                                  ('like="index".>.\\?$ do=lose', "places", "returned the wrong rows"),
                                  ('like="period".>= do=lose', "places", "returned the wrong rows"),
                                  ('like="shard".<= do=more', "places", "returned the wrong rows"),
                                  ("like=now do=error code=8704 times=0", "clock", "as it was ordered"),
                                  ("like=SELECT.replication do=lose times=3", "data centres", "does not exist"),
                                  ('like=DELETE."peer_id" do=error code=8704', "statements", "as it was ordered")):
            with self.subTest(fault):
                self.assertEqual(self.scylla.order(f"fault {fault}"), "ok")
                found = self.check("faulty")
                self.scylla.order("heal")
                self.assertEqual([name for name, (result, _) in found.items() if result == "failed"], [check], found)
                self.assertIn(why, found[check][1])

    def test_a_cluster_that_was_busy_for_once_passes_its_check(self):
        self.assertEqual(self.scylla.order("fault of=settings like=DELETE.*IF do=error code=4352"), "ok")  # write timeout
        found = self.check("busy")
        self.scylla.order("heal")
        self.assertEqual(found["statements"][0], "ok", found)

    def test_who_may_not_read_traces_is_told_what_was_not_checked(self):
        self.assertEqual(self.scylla.order("fault like=system_traces do=error code=8448 times=0"), "ok")  # unauthorized
        found = self.check("untraced")
        self.scylla.order("heal")
        self.assertEqual(found["routes"][0], "not tried", found)
        self.assertIn("GRANT SELECT ON KEYSPACE system_traces", found["routes"][1])

    def test_a_check_lets_those_decide_who_decide_for_the_server(self):
        self.scylla = FakeScylla("--nodes", "3", "--replicas", "3")
        self.addCleanup(self.scylla.stop)
        self.check("near", "--scylla-local-dc", "dc1", "--scylla-serial-consistency", "local_serial")
        asked = {name for name, n in json.loads(self.scylla.order("count")).items() if name.startswith("serial") and n}
        self.assertEqual(asked, {"serial 9"})  # LOCAL_SERIAL

    def test_a_check_has_tried_whatever_a_server_sends(self):
        self.scylla = FakeScylla("--nodes", "3", "--replicas", "3")
        self.addCleanup(self.scylla.stop)
        sent = lambda: {text for text in json.loads(self.scylla.order("statements").replace("served", "tried"))
                        if not text.startswith("CREATE ")}  # which differ by the names and replicas of keyspaces
        self.check("tried")
        tried = sent()
        asked_while_a_node_is_away = {"SELECT host_id, schema_version FROM system.peers"}
        self.assertEqual(asked_while_a_node_is_away - tried, set())
        kubo = self.fake()
        pinfold = self.pinfold("one", "served", kubo).start()
        pins = [pinfold.pin(cid_of(f"sent {i}"), name=f"pin {i}", tags=["a", "b"]) for i in range(3)]
        until(lambda: len(kubo.pins()) == 3, "all are pinned")
        self.assertEqual(len(pinfold.ask("GET", "/v1/pins?tag=a").json["pins"]), 3)
        pinfold.unpin(pins[0])
        until(lambda: len(kubo.pins()) == 2, "one is removed")
        pinfold.stop()
        self.assertGreater(len(sent()), len(tried) / 2)
        self.assertEqual(sorted(sent() - tried), [])

    def test_the_defaults_work_on_one_node_of_a_scylladb_without_conditions_on_tablets(self):
        self.scylla = FakeScylla("--nodes", "1", "--shards", "2", "--old", "--strict")
        self.addCleanup(self.scylla.stop)
        self.scylla.order("sync periodic")
        pinfold = self.pinfold("one", "old", self.fake(), hosts="127.0.0.1", scylla_accept_lost_writes="true").start()
        pin = pinfold.pin(cid_of("in a ring"))
        until(lambda: pinfold.status(pin) == "pinned", "it is pinned")
        pinfold.stop()
        for line in ("lowered from 3 to 1", "without tablets", "set `commitlog_sync: batch` in scylla.yaml"):
            self.assertIn(line, pinfold.log.read_text())
        result, told = self.check("unsynced", "--scylla-replication", "{'class': 'SimpleStrategy', 'replication_factor': 1}",
                                  "--scylla-accept-lost-writes", "true")["durability"]
        self.assertEqual(result, "warning")
        self.assertIn("up to 10 s", told)

    def test_tablets_that_were_asked_for_without_conditions_are_explained(self):
        self.scylla = FakeScylla("--nodes", "3", "--replicas", "3", "--shards", "2", "--old")
        self.addCleanup(self.scylla.stop)
        pinfold = self.pinfold("one", "old", self.fake())
        pinfold.command += ["--scylla-replication", "{'class': 'NetworkTopologyStrategy', 'dc1': 3} AND tablets = {'enabled': true}"]
        self.assertEqual(pinfold.start(wait=False).process.wait(servers.PATIENCE), 1)
        self.assertIn("DROP KEYSPACE old", pinfold.tail())
        self.assertIn(" AND tablets = {'enabled': false}", pinfold.tail())

    def test_an_owner_gets_stripes_as_it_grows_and_an_import_before_it_writes(self):
        pinfold = self.pinfold("one", "growing", self.fake())
        where = [*pinfold.command[pinfold.command.index("--scylla-hosts"):], "--scylla-stripe-pins", "4"]
        run = lambda *args: subprocess.run([servers.PROGRAM, *args, *where], stdout=subprocess.PIPE, check=True,
                                           env=pinfold.env(key=False), timeout=servers.PATIENCE).stdout
        stripes = lambda owner: json.loads(run("schema", "stripes", owner, "--json"))
        pinset = self.dir / "pinset.json"
        pinset.write_text("".join(json.dumps({"cid": cid_of(i)}) + "\n" for i in range(30)))
        run("store", "import", pinset, "--owner", "imported", "--store", "scylla")
        self.assertEqual(stripes("imported"), {"owner": "imported", "stripes": 8, "applies_in_seconds": 0})
        pinfold.command += where[-2:]
        pinfold.start()
        for i in range(5):
            pinfold.pin(cid_of(f"growing {i}"))
        self.assertEqual(stripes("admin")["stripes"], 2)
        self.assertGreater(stripes("admin")["applies_in_seconds"], 30 * 60)
        self.assertEqual(len(pinfold.ask("GET", "/v1/pins", headers={"Pinfold-Owner": "imported"}).json["pins"]), 30)
        pinfold.stop()

    def test_what_cannot_be_reached_is_named(self):
        pinfold = self.pinfold("one", "unreached")
        port = pinfold.command.index("--scylla-port") + 1
        pinfold.command[port] = str(servers.free_port())
        pinfold.start(wait=False)
        self.assertEqual(pinfold.process.wait(60), 1)
        self.assertRegex(pinfold.tail(), rf"cannot connect to the database: 127\.0\.0\.\d+:{pinfold.command[port]}: connection refused")


if __name__ == "__main__":
    servers.main()
