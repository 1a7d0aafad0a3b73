"""Every item of the attention list is provoked, found in all its outlets, and gone after its remedy (rule R19).

usage: attention_test.py Content|Service|Jobs|Offsite|Database|Owners|Money|Nodes|NodeRestarts|Visitors|Audiences|...
"""

import contextlib
import http.client
import json
import os
import re
import subprocess
import time

import node_faults
import servers
from attention import SCENARIOS, Installation, OnScylla, items, metric, operator_key, scenarios, text_of
from distributed import DefaultPinfold, Member, Worker
from faulty_nodes import ERROR, FailingProxy, SlowProxy
from grpc_client import Grpc
from lost_found import FOUND, plant
from mail_server import PASSWORD, SENDER, USER, MailServer
from payments import PAYER, SHOP, TOKEN, FakeChain, OwnProvider, Receiver, ask, await_payment, issue
from real_nodes import add, corrupt
from servers import Pinfold, cid_of, peer_id, stays, until
from sim_clock import SimClock
from sites import Publishing

from offsite import Directory

FAIL_WRITES = os.environ.get("FAIL_WRITES", str(servers.ROOT / "build/test/lib/libfail_writes.so"))
HOUR, DAY = 3600, 86400


@scenarios
class Content(Installation):
    def pins_lost(self):
        p, receiver = self.serve(2, peer_suspect_after="2s", peer_down_after="2s", peer_grace="1s"), Receiver(self)
        p.cli("webhook", "add", receiver.url, "--events", "pin.failed")
        pin, holder = self.pin("single"), self.holder("single")
        self.pin("safe", replicas={"min": 1, "max": 2})
        self.withdraw()
        never = p.pin(cid_of("never fetched"))
        until(receiver.accepted, "a pin without content has failed")
        holder.fault("close")
        yield pin

        def events():
            return {event["data"]["id"]: event["data"].get("lost") for event in receiver.accepted().values()}

        self.assertEqual(until(lambda: pin in events() and events(), "it has failed"), {pin: True, never: None})
        self.assertEqual([row["id"] for row in p.ask("GET", "/v1/pins").json["pins"] if row.get("lost")], [pin])
        for everybody in ([], ["--all-owners"]):
            [row] = p.cli("pin", "ls", "--lost", *everybody).stdout.splitlines()[1:]
            self.assertRegex(row, rf"^{pin} .* failed +0/1 +lost ")
        holder.fault("none")

    def pins_unavailable(self):
        self.serve(2)
        pin = self.pin("single")
        self.pin("safe", replicas=2)
        holder = self.holder("single")
        holder.fault("close")
        yield pin
        self.assertEqual(items(self.p)["pins_unavailable"]["count"], 1)
        until(lambda: "(unavailable: " in self.p.cli("pin", "get", pin).stdout, "the pin says so")
        holder.fault("none")

    def pins_damaged(self):
        self.serve(2, worker_stall_timeout="300ms", worker_compare="1s")
        pin = self.pin("double", replicas=2)
        self.nodes[0].fault("no-progress", on="pin/add", ms=50)
        self.nodes[0].order("lose", arg=cid_of("double"))
        yield pin
        self.nodes[0].fault("none")

    def nodes_lost_pins(self):
        p = self.serve(worker_compare="1s", worker_max_fetches="1", worker_max_patient="0")
        for n in range(5):
            self.pin(str(n))
        self.nodes[0].fault("progress", on="pin/add", ms=50)
        for n in range(5):
            self.nodes[0].order("lose", arg=cid_of(n))
        yield "not restored yet: 5"
        self.assertEqual(p.ask("GET", "/v1/usage").json["pins"]["pinned"], 4)  # they wait for the first
        self.nodes[0].fault("none")
        until(lambda: len(self.nodes[0].pins()) == 5, "they are pinned again")
        self.as_printed()

    def pins_short_of_nodes(self):
        p = self.serve(2)
        pin = self.pin("double", replicas=2)
        self.pin("content with one", replicas={"min": 1, "max": 2})
        self.nodes[1].stop()
        until(lambda: "nodes_down" in items(p), "the node is down")
        p.cli("peer", "rm", peer_id("node 1"), "--lost")
        yield pin
        self.assertEqual(items(p)["pins_short_of_nodes"]["count"], 1)
        p.cli("peer", "add", self.fake("--id", peer_id("node 2")).url)

    def pins_unplaced(self):
        p = self.serve(planner_peers_refresh="1ms")
        zoned, greedy = p.owner_key("zoned"), p.owner_key("greedy")
        p.cli("owner", "set", "zoned", "--zone", "nowhere")
        p.cli("node", "pause", "1")
        by_default, asked = p.pin(cid_of("by default"), zoned), p.pin(cid_of("asked"), greedy, zones=["nowhere"])
        p.pin(cid_of("waits"))
        p.cli("node", "set", "1", "--name", "changed-since")
        stays(lambda: "pins_unplaced" not in items(p), "a short wait is no item", 1)
        self.set_clock_ahead(6 * 60)
        yield "Every suitable node is paused"
        self.assertEqual(self.item["count"], 2)  # a tenant cannot cause a warning
        self.assertIn("No node is in its zones", json.dumps(items(p, zoned)["pins_unplaced"]))
        p.unpin(by_default, zoned)
        p.unpin(asked, greedy)
        p.cli("node", "resume", "1")

    def pins_unchecked(self):
        p = self.serve()
        pin = self.pin("odd")
        self.nodes[0].fault("status", on="block/get", times=1, n=500)
        p.cli("pin", "verify", pin, "--wait", code=1)
        yield pin
        self.as_printed()

    def lost_found(self):
        p = self.serve(worker_compare="1s")
        plant(p, self.nodes[0], cid_of("stray"))
        yield cid_of("stray")
        self.pin("stray")
        self.assertEqual(len(ask(p, "pin", "ls", owner=FOUND)), 1)

    def lost_found_denied(self):
        p = self.serve(worker_compare="1s")
        p.cli("deny", "add", cid_of("denied"))
        plant(p, self.nodes[0], cid_of("denied"))
        yield cid_of("denied")
        self.as_printed()

    def copies_held_back(self):
        p = self.serve(2, planner_guard_min="0", planner_guard_permille="0")
        p.cli("pin", "update", self.pin("double", replicas=2), "--replicas", "1")
        yield "1 surplus copy"
        self.as_printed("y\n")

    def backlog(self):
        p = self.serve(worker_max_fetches="1", worker_max_patient="0")
        self.nodes[0].fault("slow", on="pin/add", ms=100)
        p.cli("pin", "add", "-", stdin="\n".join(cid_of(n) for n in range(2000)))
        yield "they need about"
        self.nodes[0].fault("none")


def serve_on_failing_disk(test):
    """Returns the server, and the switch of test/lib/fail_writes.c."""
    switch = test.dir / "disk"

    def with_failing_disk(p):  # the log passes through a pipe, which the full disk spares
        preload = [f"LD_PRELOAD={FAIL_WRITES}", f"PINFOLD_FAIL_WRITES={switch}"]
        p.command = ["bash", "-c", 'exec 2> >(cat); exec env "$@"', "bash", *preload, *p.command]

    return test.serve(prepare=with_failing_disk), switch


@scenarios
class Service(Installation):
    def store_disk_low(self):
        _, switch = serve_on_failing_disk(self)
        switch.write_text("low")
        yield "It is 99% full, and has 100"
        switch.unlink()
        self.as_printed()

    def store_read_only(self):
        p, switch = serve_on_failing_disk(self)
        switch.write_text("full")
        until(lambda: p.ask("POST", "/v1/pins", {"cid": cid_of("refused")}).status == 507, "a write is refused")
        yield "No space left"
        switch.unlink()
        until(lambda: "store_read_only" not in items(p), "the disk has space")
        self.as_printed()

    def checks_failed(self):
        scylla = servers.FakeScylla("--nodes", 1, "--replicas", 1)
        self.addCleanup(scylla.stop)
        self.serve(store="scylla", scylla_hosts="127.0.0.1", scylla_port=str(scylla.port))
        self.where = ["--store", "scylla", "--scylla-hosts", "127.0.0.1", "--scylla-port", str(scylla.port)]
        scylla.order("fault op=EXECUTE of=owner_pins do=error code=8704 text=refused times=100000")
        yield "lost+found"
        self.assertFalse(self.p.ask("GET", "/v1/attention").json["complete"])
        scylla.order("heal")
        self.as_printed()

    def restore_mode(self):
        self.serve().cli("store", "mark-restored", "--data", str(self.p.dir))
        yield "It was restored at"
        self.as_printed("y\n")

    def service_closed(self):
        self.serve().cli("store", "mark-restored", "--data", str(self.p.dir))
        yield "only admins are admitted"
        self.as_printed()

    def billing_paused(self):
        p = self.serve()
        p.cli("price", "set", "default", "--currency", "USD", "--rate", "1")
        p.cli("store", "mark-restored", "--data", str(p.dir))
        yield "no invoice is issued"
        refusal = p.cli("resume", "--yes", code=1).stderr
        self.assertIn("run `pinfold resume --last-serial 0 --yes`", refusal)
        self.assertNotIn("400", refusal)
        self.assertIn("The last serial number that was issued (0,", self.as_printed("y\n0\n").stderr)

    def clock_in_doubt(self):
        self.serve()
        self.set_clock_ahead(365 * DAY)
        yield "This work waits: expiry"
        self.as_printed("y\n", code=1)  # the clock of this machine disagrees
        self.set_clock_ahead(0)

    def backup_old(self):
        p = self.serve()
        self.assertNotIn("backup_old", items(p))
        self.set_clock_ahead(27 * HOUR)
        yield "None was made yet"
        self.assertIn("\nlast backup  none\n", p.cli("status").stdout)
        self.as_printed(DIR=str(self.dir / "backup"))
        self.assertNotIn("last backup  none", p.cli("status").stdout)

    def nodes_down(self):
        self.serve(2)
        self.nodes[1].fault("close")
        yield peer_id("node 1")
        self.nodes[1].fault("none")

    def nodes_full(self):
        p = self.serve(1, "--room", "10000")
        pins = [self.pin(str(n)) for n in range(9)]
        yield "90% of Datastore.StorageMax"
        p.unpin(pins[0])
        self.as_printed()

    def drains_stalled(self):
        p = self.serve(2)
        self.pin("double", replicas=2)
        p.cli("peer", "drain", peer_id("node 0"))
        yield "it needs 2 copies"
        p.cli("peer", "drain", peer_id("node 0"), "--allow-fewer")
        until(lambda: not self.nodes[0].pins(), "the node is empty")
        self.as_printed()


@scenarios
class Objectives(Installation):
    def objectives_breached(self):
        p = self.serve()
        pin = self.pin("content")
        self.nodes[0].fault("close")
        for _ in range(10):
            self.assertEqual(p.ask("GET", f"/v1/pins/{pin}/content").status, 503)
        self.assertIn("failed API requests", p.cli("slo", "--check", code=1).stdout)
        until(lambda: {"nodes_down", "objectives_breached"} & set(items(p)) == {"nodes_down"}, "the node explains it")
        self.nodes[0].fault("none")
        yield "api_availability"
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", p.port)) as connection:
            for _ in range(10_000):
                connection.request("GET", "/v1/usage", headers={"Authorization": f"Bearer {p.key}"})
                connection.getresponse().read()


@scenarios
class Jobs(Installation):
    """node_errors_test.py has the jobs on real nodes, and outside_errors_test.py those with other systems."""

    def jobs_failing(self):
        (secrets := self.dir / "secrets").touch(0o600)
        secrets.write_text(json.dumps({"pepper_1": "1" * 32}))
        self.serve(auth_secrets_file=str(secrets), auth_secrets_refresh="1s")
        moved = secrets.rename(self.dir / "moved")
        yield "No such file"
        moved.rename(secrets)

    def test_a_dead_nats_has_a_remedy_of_its_own(self):
        p = self.serve(nats=f"nats://127.0.0.1:{servers.free_port()}")
        until(lambda: "`pinfold bus status --nats URL`" in p.cli("status").stdout, "the remedy is shown")

    def certificates_expiring(self):
        p = self.serve_with_tls()
        self.assertEqual(items(p), {})
        self.set_clock_ahead(37 * HOUR)
        yield "send the process SIGHUP"
        self.renew_certificate("certificates_expiring")

    def certificates_expired(self):
        self.serve_with_tls()
        self.set_clock_ahead(49 * HOUR)
        yield "tls.cert_file expired at"
        self.renew_certificate("certificates_expired")

    def test_a_client_says_that_a_certificate_has_expired(self):
        p = self.serve_with_tls(expired=True)
        self.assertIn("its certificate has expired", p.cli("status", code=3).stderr)
        self.assertIn("certificates_expired", p.cli("status", "--data", str(p.dir), PINFOLD_SERVER=None).stdout)

    def nodes_cannot_write(self):
        p, proxy = self.serve(0), FailingProxy(self.fake().port)
        p.cli("peer", "add", f"http://127.0.0.1:{proxy.port}")
        proxy.broken = ["pin/add", "block/put"]
        pin = p.pin(cid_of("waits"))
        yield ERROR
        self.assertEqual(self.item["count"], 1)
        self.assertNotIn("nodes_full", items(p))
        proxy.broken = []
        until(lambda: p.status(pin) == "pinned", "it is pinned")

    def node_jobs_failing(self):
        p = self.serve()
        self.nodes[0].fault("fail", on="repo/gc", text="odd-error")
        p.cli("peer", "gc", "1")
        yield "garbage collection: odd-error"
        self.nodes[0].fault("none")
        self.apply_remedy()

    def copies_stuck(self):
        p = self.serve()
        self.nodes[0].fault("fail", on="pin/rm", text="odd-error")
        for n in range(7):
            p.unpin(self.pin(str(n)))
        yield "7 copies"
        self.assertEqual(items(p, operator_key(p))["copies_stuck"]["affected"], [])
        self.nodes[0].fault("none")

    def nodes_shared(self):
        p = self.serve(worker_compare="1s")
        other = Pinfold(self.dir / "other", [self.nodes[0].url]).start()
        other.cli("pin", "add", cid_of("theirs"), "--wait")
        store = other.ask("GET", "/v1/status").json["store_id"]
        other.stop()
        yield store
        self.assertIn("26 lower-case", p.cli("peer", "verify", "1", "--acknowledge", "x", code=1).stderr)
        self.apply_remedy()

    def invoices_failing(self):
        provider = OwnProvider(self)
        provider.down = True
        token = {"PINFOLD_BILLING_EXTERNAL_TOKEN": "token"}
        p = self.tenant(prepare=lambda p: p.up_env.update(token), billing_external_http_url=provider.url)
        issue(p, "acme", "http")
        yield "503"
        self.assertEqual(items(p, operator_key(p))["invoices_failing"]["affected"], [])
        self.assertEqual(items(p, self.key), {})
        provider.down = False

    def test_a_node_that_is_added_again_is_checked(self):
        p = self.serve(worker_compare="1h")
        self.pin("kept")
        self.nodes[0].order("lose", arg=cid_of("kept"))
        p.cli("peer", "add", self.nodes[0].url)
        until(self.nodes[0].pins, "it is pinned again")

    def test_a_reinstalled_node_replaces_the_old_one(self):
        p, old = self.serve(0, worker_compare="1s", peer_suspect_after="2s"), self.fake()
        p.cli("peer", "add", old.url)
        self.pin("kept")
        old.order("lose", arg=cid_of("kept"))
        until(lambda: "lost 1 pin" in p.log.read_text(), "the old node has lost a pin")
        old.stop()
        new = self.fake("--port", str(old.port), "--id", peer_id("new"))
        for _ in range(2):
            said = "Node 2 has replaced node 1 at this address; remove node 1"
            until(lambda said=said: said in p.cli("status").stdout, "the remedy names both")
            self.item = items(p)["nodes_down"]
            p.stop()
            p.start()
        self.apply_remedy()
        until(new.pins, "the new node gets the copy")
        p.stop()
        p.start()
        self.pin("after a restart")
        self.assertNotRegex(p.log.read_text(), r"lost \d{9}")


@scenarios
class Database(OnScylla):
    def test_a_keyspace_without_tablets_is_repaired_node_by_node(self):
        self.replication = "{'class': 'SimpleStrategy', 'replication_factor': 3}"
        self.assertIn("`nodetool repair -pr ipfs_pins` on every node", self.pile_up_tombstones())

    def database_nodes_down(self):
        scylla = self.on_scylla()
        scylla.order("down 2")
        yield "1 database node"
        self.assertIn("127.0.0.2", self.as_printed(code=1).stdout)
        scylla.order("up 2")

    def database_not_durable(self):
        scylla = self.on_scylla()
        self.p.stop()
        scylla.order("sync periodic 2")
        self.p.start()
        yield "On 127.0.0.2, commitlog_sync is"
        scylla.order("sync batch")

    def database_unchecked(self):
        scylla = self.on_scylla("fault node=3 like=system.config do=error code=8448 text=refused times=0")
        yield "Could not check commitlog_sync on 127.0.0.3"
        scylla.order("heal")

    def database_few_replicas(self):
        self.replication = "{'class': 'NetworkTopologyStrategy', 'dc1': 2}"
        self.on_scylla()
        yield "replication factor 2 on 3 nodes"
        three = "ALTER KEYSPACE ipfs_pins WITH replication = {'class': 'NetworkTopologyStrategy', 'dc1': 3}"
        self.p.cli("cql", *self.where, three)

    def database_tombstone_gc(self):
        self.replication = "{'class': 'NetworkTopologyStrategy', 'dc1': 1}"
        self.on_scylla()
        self.p.stop()
        three = "ALTER KEYSPACE ipfs_pins WITH replication = {'class': 'NetworkTopologyStrategy', 'dc1': 3}"
        self.p.cli("cql", *self.where, three)
        self.p.start()
        yield "17 tables"
        self.as_printed()

    def database_tombstones(self):
        self.assertIn("`nodetool cluster repair ipfs_pins`", self.pile_up_tombstones())
        yield "owner_pins_v5"
        self.scylla.order("timeouts 100000")
        self.set_clock_ahead(2 * HOUR)


class WithServers(Installation):
    def two_servers(self):
        self.scylla = servers.FakeScylla("--nodes", 1, "--replicas", 1)
        self.addCleanup(self.scylla.stop)
        self.p = None
        self.p = self.add_server("first")
        return self.add_server("second")

    def add_server(self, name):
        replication = "{'class': 'NetworkTopologyStrategy', 'replication_factor': 1}"
        server = Member(self.dir / self._testMethodName / name, self.p, scylla_hosts="127.0.0.1",
                        scylla_port=self.scylla.port, scylla_replication=replication, planner_poll="1s",
                        cluster_lease="4s").start()
        self.addCleanup(server.kill)
        return server


@scenarios
class Servers(WithServers):
    def servers_missing(self):
        second = self.two_servers()
        second.kill()
        yield f"2 were active until {second.url} left"
        self.p.cli("status", "--check", "--strict", code=1)
        self.assertIn("Only servers_missing", self.p.cli("status", "--dismiss", "nodes_down", code=1).stderr)
        self.as_printed()

    def workers_refused(self):
        # The silence of most nodes would count as an outage, so the server has two of its own.
        p = self.serve(2, peer_suspect_after="2s", peer_down_after="3s", peer_grace="1s", worker_report="500ms")
        remote, key = self.fake("--id", peer_id("remote")), p.owner_key("ops", "worker")
        worker = Worker(p.dir.parent / "worker", [p.url], key, [remote.url]).start()
        self.addCleanup(worker.kill)
        p.settle(3)
        self.pin("one", replicas=1, allocations=[peer_id("remote")])
        worker.stop()
        unnumbered = Grpc(p.port, key)
        self.addCleanup(unnumbered.close)

        def is_refused_and_nothing_moves():
            status, text = unnumbered.error("pinfold.v1.Workers/Hello")
            self.assertRegex(text, r"speaks protocol 0 and the server protocol \d+; upgrade the worker")
            return status == "UNAVAILABLE" and remote.pins() and not any(node.pins() for node in self.nodes)

        stays(is_refused_and_nothing_moves, "the worker waits, and its node is not given up", 9)
        yield f"127.0.0.1 (key:{key.split('_')[2]})"
        until(lambda: "workers_refused" in json.dumps(items(p).get("nodes_down")), "no removal is advised")
        self.as_printed()
        worker.start()
        p.await_nodes(3)
        self.set_clock_ahead(40)

    def test_the_warning_outlasts_a_restart_and_ends_with_any_other_server(self):
        self.two_servers().kill()
        until(lambda: "servers_missing" in items(self.p), "the loss is noticed")
        self.p.stop()
        self.assertIn("servers_missing", items(self.p.start()))
        third = self.add_server("third")
        until(lambda: "servers_missing" not in items(self.p) | items(third), "the server is replaced")
        stays(lambda: "servers_missing" not in items(self.p), "no server warns", 2)
        third.stop()
        stays(lambda: "servers_missing" not in items(self.p), "a server that hands over is not missed", 6)


@scenarios
class Owners(Installation):
    def owners_suspended(self):
        self.tenant().cli("owner", "set", "acme", "--disabled", "true")
        yield "acme"
        self.assertEqual(items(self.p, self.key)["owners_suspended"]["severity"], "warning")
        self.p.cli("owner", "set", "acme", "--disabled", "false")

    def test_a_closed_owner_is_not_suspended(self):
        p = self.tenant()
        p.cli("owner", "set", "acme", "--disabled", "true")
        p.cli("owner", "rm", "acme")
        self.assertEqual(items(p), {})

    def pins_exceed_nodes(self):
        p = self.tenant(n=3)
        pin = p.pin(cid_of("five"), self.key, replicas=5)
        yield pin
        p.cli("status", "--check", "--strict")
        p.cli("status", "--check", "--strict", PINFOLD_KEY=self.key, code=1)
        p.cli("pin", "update", pin, "--replicas", "3", PINFOLD_KEY=self.key)
        until(lambda: p.status(pin, self.key) == "pinned", "it is pinned")
        self.nodes[2].stop()
        p.cli("peer", "rm", peer_id("node 2"), "--lost")
        until(lambda: "pins_short_of_nodes" in items(p), "a lost node is the operator's matter")
        p.cli("pin", "update", pin, "--name", "renamed", PINFOLD_KEY=self.key)
        stays(lambda: "pins_exceed_nodes" not in items(p), "a new name changes nothing", 1)

    def test_a_default_above_the_nodes_is_the_operators_matter(self):
        p = self.tenant(owner_replicas_min="2", owner_replicas_max="2")
        p.pin(cid_of("default"), self.key)
        until(lambda: "pins_short_of_nodes" in items(p), "the operator is told")
        self.assertNotIn("pins_exceed_nodes", items(p))

    def quota_reached(self):
        self.tenant().cli("owner", "set", "acme", "--max-pins", "1")
        self.pin("only", self.key)
        yield "1 of 1 pins"
        self.assertIn("This owner has reached its quota", self.p.cli("status", PINFOLD_KEY=self.key).stdout)
        self.p.cli("owner", "set", "acme", "--max-pins", "2")

    def traffic_cap_reached(self):
        p = self.tenant()
        p.cli("owner", "set", "acme", "--max-traffic", "4")
        pin = p.pin("bafkqablimvwgy3y", self.key)  # an inline CID, because the node is a fake
        until(lambda: p.status(pin, self.key) == "pinned", "it is pinned")
        self.assertEqual(p.cli("cat", pin, PINFOLD_KEY=self.key).stdout, "hello")
        yield "5 of 4 bytes"
        self.assertIn("Ask for a larger cap", p.cli("status", PINFOLD_KEY=self.key).stdout)
        p.cli("owner", "set", "acme", "--max-traffic", "6")

    def invoices_overdue(self):
        p = self.tenant()
        number = issue(p, "acme", "manual", "USD", "--due-days", "1")()["number"]
        self.set_clock_ahead(3 * DAY)
        yield number
        self.assertIn("invoices_overdue", items(p, self.key))
        p.cli("invoice", "mark-paid", number, "--owner", "acme")

    def pins_failed(self):
        p = self.tenant()
        self.withdraw()
        pin = p.pin(cid_of("nowhere"), self.key)
        yield "1 pin has failed"
        p.unpin(pin, self.key)

    def unfinished_at_risk(self):
        kubos = servers.Kubos(self.dir, 1)
        self.addCleanup(kubos.stop)
        (node,) = kubos.nodes
        self.p = p = Pinfold(self.dir / self._testMethodName, [node.url], worker_stall_timeout="1s").start()
        self.addCleanup(p.kill)
        key = p.owner_key("acme")
        pin = p.pin(node.put_node(cid_of("nowhere")), key)
        yield "The blocks are unprotected"
        self.assertEqual(items(p, key)["unfinished_at_risk"]["command"], "pinfold get ID")
        self.assertEqual(items(p, p.owner_key("other")), {})
        p.unpin(pin, key)

    def webhooks_disabled(self):
        p, receiver = self.serve(), Receiver(self)
        hook = json.loads(p.cli("webhook", "add", receiver.url, "--all-owners", "--json").stdout)["id"]
        receiver.status = 410
        self.pin("announced")
        yield hook
        self.assertEqual(items(p)["webhooks_disabled"]["severity"], "warning")
        receiver.status = 204
        self.assertIn("use --all-owners instead of --owner", self.item["affected"][0]["remedy"])
        self.item["command"] = self.item["command"].replace("--owner OWNER", "--all-owners")
        self.as_printed()
        until(lambda: "pin.pinned" in receiver.types(), "the refused event arrives")

    def webhooks_failing(self):
        p, receiver = self.tenant(), Receiver(self)
        ask(p, "webhook", "add", receiver.url)
        receiver.status = 500
        self.pin("announced", self.key)
        yield "the receiver answers 500"
        self.assertIn("500", self.as_printed().stdout)
        receiver.status = 204

    def opt_outs_exposed(self):
        p = self.tenant(gateway_listen=f"127.0.0.1:{servers.free_port()}", gateway_serve="stored")
        self.pin("public", self.key)
        hidden = self.pin("hidden", self.key, gateway="off")
        yield hidden
        p.cli("owner", "set", "acme", "--gateway", "off")
        until(lambda: items(p, self.key)["opt_outs_exposed"]["count"] == 2, "the owner's ban counts too")
        p.cli("owner", "set", "acme", "--gateway", "on")
        p.unpin(hidden, self.key)

    def follows_stuck(self):
        p = self.tenant(follows_min_interval="100ms", follows_poll="200ms")
        ask(p, "follow", "add", "gone.example", "--every", "200ms")
        yield "gone.example"
        ask(p, "follow", "rm", "gone.example")


@scenarios
class Sites(Publishing, Installation):
    def gateway_url_unusable(self):
        p = self.serve(prepare=lambda p: p.command.extend(["--gateway-public-url", p.url]))
        yield "port of the API"
        self.assertIn("gateway.public_url: It has the port", p.cli("config", "check", *p.command[2:]).stderr)
        p.stop()
        del p.command[-2:]
        p.start()

    def sites_unserved(self):
        p = self.serve()
        self.publish("1")
        p.cli("pin", "rm", "docs@1")
        p.cli("follow", "check", "docs")
        yield "all versions of docs"
        self.publish("1")

    def sites_superseded(self):
        p, key = self.serve(), self.dir / "key"
        self.await_resolved(site := self.publish("1"))
        self.run_publish("--export-key", key)
        self.outsider.ipfs("key", "import", "docs", str(key))
        self.outsider.ipfs("name", "publish", "--key=docs", "--resolve=false", f"--sequence={2**40}", cid_of("other"))
        p.cli("follow", "check", "docs")
        yield cid_of("other")
        self.assertEqual(self.page(site), "1")
        self.await_resolved(self.publish("1"))

    def sites_unannounced(self):
        proxy = FailingProxy(self.node.port)
        proxy.broken = ["name/put"]

        def behind_proxy(p):
            p.command[p.command.index(self.node.url)] = f"http://127.0.0.1:{proxy.port}"

        p = self.serve(prepare=behind_proxy)
        self.assertEqual(self.page(self.publish("1")), "1")
        yield "no node could announce"
        self.assertIn(ERROR, self.as_printed().stdout)
        proxy.broken = []
        p.cli("follow", "check", "docs", "--wait")


class WithOffsite(Installation):
    def with_offsite(self, key="sesame", **options):
        kubos = servers.Kubos(self.dir, 1)
        self.addCleanup(kubos.stop)
        self.node, self.place = kubos.nodes[0], Directory(self.dir / self._testMethodName)
        self.fake = lambda *_: self.node
        secrets = {"PINFOLD_OFFSITE_BACKUP_KEY": key}
        return self.serve(prepare=lambda p: p.up_env.update(secrets), offsite_url=self.place.url, **options)

    def upload(self, *flags):
        return self.p.cli("add", "-Q", "--wait", "-", *flags, stdin=os.urandom(100_000).hex()).stdout.strip()

    def restart(self, **env):
        self.p.stop()
        self.p.up_env |= env
        self.p.start()


@scenarios
class Offsite(WithOffsite):
    def offsite_failing(self):
        self.with_offsite().cli("offsite", "sync")
        self.place.delete("pinfold-offsite")
        self.upload()
        yield "may not be mounted"
        self.place.write("pinfold-offsite", b"")
        self.as_printed()

    def offsite_damaged(self):
        p, cid = self.with_offsite(), self.upload()
        p.cli("offsite", "sync")
        self.node.kill()
        self.place.delete(self.place.keys()[0])
        p.cli("offsite", "sync", cid, code=1)
        yield "1 pin has damaged files"
        self.node.boot()

    def offsite_abandoned(self):
        p, cid, other = self.with_offsite(), self.upload(), servers.cid_of("half written")
        p.cli("offsite", "sync")
        self.place.write(self.place.keys()[0].replace(cid, other), b"a part")
        p.cli("offsite", "sync")
        yield other
        self.as_printed(CID=other)

    def offsite_other_writer(self):
        p = self.with_offsite()
        p.cli("offsite", "sync")
        group = next(key for key in self.place.keys() if "/writer/" in key).rpartition("/")[0]
        self.place.write(f"{group}/{99:019}-{7:016x}.json", b'{"epoch":7,"serial":99,"host":"rehearsal"}')
        p.cli("offsite", "sync", code=1)
        yield "runs on rehearsal"
        p.cli("offsite", "sync", "--take-over")

    def offsite_turned_off(self):
        p = self.with_offsite()
        p.cli("offsite", "sync")
        p.command += ["--offsite-url", ""]
        self.restart()
        yield "offsite.url is not set"
        self.as_printed()

    def offsite_no_backup(self):
        self.with_offsite(key="")
        yield "offsite.backup_key"
        self.restart(PINFOLD_OFFSITE_BACKUP_KEY="sesame")

    def offsite_backlog(self):
        self.with_offsite(key="", offsite_rate="20KiB")
        self.upload()
        yield "The oldest has waited for"

    def offsite_behind(self):
        self.with_offsite(key="", offsite_rate="20KiB")
        self.upload()
        self.set_clock_ahead(25 * HOUR)
        yield "over a day behind"

    def offsite_over_quota(self):
        p, cid = self.with_offsite(), self.upload()
        p.cli("offsite", "sync")
        p.cli("pin", "rm", cid)
        p.cli("offsite", "sync")
        p.cli("owner", "set", "admin", "--max-bytes", "150kB")
        p.pin(self.node.put_block(b"small"))
        yield "exceeds its byte quota"
        p.cli("owner", "set", "admin", "--max-bytes", "1GB")

    def offsite_other_zone(self):
        self.with_offsite(offsite_zone="eu").cli("peer", "set", "1", "--zone", "de")
        cid = self.upload("--zone", "de")
        yield "1 pin has no off-site copy"
        self.p.cli("pin", "update", cid, "--zone", "de,eu")


class RealNodes(Installation):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.site = node_faults.Installation(cls.dir / "site", cls.addClassCleanup)
        cls.p = cls.site.p

    def node_fault(self, check):
        with node_faults.provoked(self.site, check) as failed:
            yield self.site.second.id
            self.assertRegex(self.p.cli("status").stdout, node_faults.remedy_pattern(failed))


def node_scenarios(**checks):
    """For each code, the check of node_faults.py that fails."""

    def extend(cls):
        for code, check in checks.items():
            setattr(cls, code, lambda self, check=check: self.node_fault(check))
        return scenarios(cls)

    return extend


class WithBilling(Installation):
    def with_mail(self):
        smtp = MailServer(self)
        options = {"mail_url": f"smtp://{USER.replace('@', '%40')}@127.0.0.1:{smtp.port}", "mail_from": SENDER}
        options["billing_ca_file"] = str(smtp.certificate)
        p = self.tenant(prepare=lambda p: p.up_env.update(PINFOLD_MAIL_PASSWORD=PASSWORD), **options)
        return p, smtp

    def transfer_from_a_stranger(self, units):
        chain = FakeChain(self)
        options = {"billing_evm_recipient": SHOP, "billing_evm_tokens": f"USDC={TOKEN}"}
        options["billing_evm_confirmations"] = "1"
        p = self.tenant(prepare=lambda p: p.up_env.update(PINFOLD_BILLING_EVM_URL=chain.url), **options)
        ask(p, "account", "set", "--payer", PAYER)
        await_payment(issue(p, "acme", "evm", "USDC"), "open")
        chain.transfer(units, payer=f"0x{'2' * 40}")


@scenarios
class Money(WithBilling):
    def transfers_unmatched(self):
        self.transfer_from_a_stranger(10**6)
        yield "no owner pays from this address"
        self.assertNotIn("transfers_unmatched", items(self.p, self.key))
        self.assertEqual(items(self.p, operator_key(self.p))["transfers_unmatched"]["affected"], [])
        self.p.cli("payment", "assign", "1", items(self.p)["transfers_unmatched"]["affected"][0]["id"])

    def transfers_dust(self):
        self.transfer_from_a_stranger(1)
        yield "1 transfer"
        self.as_printed()

    def usage_unbilled(self):
        p, today = self.tenant(clock_max_gap="0s"), time.strftime("%Y-%m-%d", time.gmtime())
        self.pin("kept", self.key)
        p.cli("price", "set", "default", "--currency", "USD", "--rate", "1", "--effective", "2020-01-01")
        ask(p, "account", "set", "--start", "2020-01-01", "--end", "2020-01-31")
        p.stop()
        self.set_clock_ahead(32 * DAY)
        p.start()
        yield "lie after the account's end"
        self.assertNotIn("usage_unbilled", items(p, self.key))
        ask(p, "account", "set", "--exempt", "true")
        for month in {today[:7], time.strftime("%Y-%m", time.gmtime(time.time() + 16 * DAY))}:
            self.as_printed(OWNER="acme", MONTH=month, code=1)

    def months_cancelled(self):
        p = self.tenant()
        p.cli("price", "set", "default", "--currency=USD", "--rate=0", "--minimum=5", "--effective=2020-01-01")
        ask(p, "account", "set", "--start", "2020-01-01")
        ask(p, "invoice", "issue", "--period", "2020-01")
        ask(p, "invoice", "void", "1")
        yield "2020-01"
        self.assertNotIn("months_cancelled", items(p, self.key))
        self.as_printed(OWNER="acme", MONTH="2020-01")

    def mail_undelivered(self, prepare=lambda p: None):
        p, smtp = self.with_mail()
        smtp.start()
        prepare(p)
        issue(p, "acme", "manual")
        yield "no e-mail address"
        self.assertEqual(len(items(p).keys() & {"mail_undelivered", "owners_without_email"}), 1)
        self.as_printed(OWNER="acme", ADDRESS="a@example.org")
        smtp.await_one("Invoice 1")

    def owners_without_email(self):
        yield from self.mail_undelivered(lambda p: p.cli("webhook", "add", Receiver(self).url, "--all-owners"))

    def mail_failing(self):
        p, smtp = self.with_mail()
        ask(p, "account", "set", "--email", "a@example.org")
        issue(p, "acme", "manual")
        yield "mail server"
        smtp.start()

    def final_notices_waiting(self):
        removal = {"billing_debt_restrict_days": "1", "billing_debt_unpin_days": "7", "billing_debt_unpin": "on"}
        p, receiver = self.tenant(**removal), Receiver(self)
        receiver.status = 410
        hook = json.loads(p.cli("webhook", "add", receiver.url, "--all-owners", "--json").stdout)["id"]
        issue(p, "acme", "manual", "USD", "--due-days", "0")

        def account():
            return ask(p, "account", "show")[0]

        for day in range(3):
            self.set_clock_ahead((day + 1) * DAY)
            until(lambda n=day: account()["debt_days"] == n and account()["debt_stage"] != "none", "the day is counted")
        yield "acme"
        p.cli("webhook", "rm", hook, "--all-owners")


@node_scenarios(
    nodes_cloned="identity",
    nodes_import_differs="import",
    nodes_hash_on_read_off="hash_on_read",
    nodes_default_storage_max="storage_max",
    nodes_outdated="version",
    nodes_disk_too_small="disk",
    nodes_behind_balancer="address",
)
class Nodes(RealNodes):
    def nodes_collectable(self):
        (path := self.dir / "removed").write_bytes(os.urandom(8 << 20))
        self.p.unpin(json.loads(self.p.cli("add", "--json", "--wait", "--replicas", "1", str(path)).stdout)["id"])
        yield "about 8 MiB, most of it from owner admin"
        self.as_printed()

    def nodes_corrupt_blocks(self):
        node = self.site.second
        cid = add(self.p, os.urandom(100), "--wait", "--replicas", "2", "--raw-leaves")["cid"]
        corrupt(node, cid)
        self.p.cli("node", "verify", node.id, "--deep", "--wait", code=None)
        until(lambda: node.rpc("block/get", arg=cid, offline="true").status == 200, "it is repaired")
        yield "corrupt blocks found: 1"
        self.as_printed()
        self.apply_remedy()

    def test_sound_nodes_need_no_attention(self):
        self.assertEqual(items(self.p), {})


@node_scenarios(
    nodes_cannot_connect="connect",
    nodes_refuse_commands="commands",
    nodes_gateway_limited="gateway",
    nodes_own_gc="own_gc",
    nodes_share_blocks="block_store",
)
class NodeRestarts(RealNodes):
    pass


class PublicNode(Installation):
    def serve_public_node(self, address):
        """Kubo reads its bootstrap peers only when it starts, and has no other peer, so it dials nothing."""
        kubos = servers.Kubos(self.dir / self._testMethodName, 1, KUBO_RECOMMENDED="1")
        self.addCleanup(kubos.stop)
        [self.node] = kubos.nodes
        self.p = Pinfold(self.dir / self._testMethodName, [self.node.url]).start()
        self.addCleanup(self.p.stop)
        self.reconfigure({"Addresses.AppendAnnounce": [address]}, is_public=False)
        self.assertEqual(items(self.p), {})  # a private swarm
        self.node.configure("Bootstrap", ["auto"])
        self.p.cli("node", "check", code=1)

    def reconfigure(self, settings, is_public=True):
        for key, value in (settings | {"Bootstrap": []}).items():
            self.node.configure(key, value)
        self.node.restart()
        self.node.configure("Bootstrap", ["auto"] if is_public else [])
        announced = set(self.node.rpc("id").json["Addresses"])
        until(lambda: [set(q.get("addresses", [])) for q in self.p.peers()] == [announced], "its addresses are known")
        until(lambda: self.p.ask("POST", "/v1/peers/1/check").status == 200, "it is checked", every=0.3)


@scenarios
class Visitors(PublicNode):
    def nodes_unfindable(self):
        self.serve_public_node("/dns/gateway.example.org/tcp/443/tls/http")
        yield "providing is off"
        self.assertNotIn("nodes_no_browser_address", items(self.p))
        self.apply_remedy()
        self.assertIn("providing is off", self.p.cli("node", "check").stdout)
        until(lambda: not items(self.p), "it is dismissed")
        self.reconfigure({"Provide.Enabled": True, "Routing.Type": "dhtclient"})
        self.assertEqual(node_faults.results(self.p, self.node)["findable"]["result"], "ok")
        self.reconfigure({"Provide.Strategy": "mfs"})
        until(lambda: "strategy is mfs" in json.dumps(items(self.p)), "a new fault is reported again")
        self.reconfigure({"Provide.Strategy": "pinned+mfs"})

    def nodes_no_browser_address(self):
        self.serve_public_node("/ip4/192.0.2.1/tcp/4001")
        self.p.cli("status", "--dismiss", "nodes_unfindable")
        yield "that a browser can dial"
        self.assertEqual(self.item["severity"], "info")
        self.p.cli("status", "--dismiss", "nodes_no_browser_address")


@scenarios
class LongJobs(Installation):
    def jobs_long(self):
        node, home = self.fake(), self.dir / self._testMethodName
        clock = SimClock(home)
        clock.watch(node.process.pid)
        proxy = SlowProxy(node.port, clock, "repo/gc", silent_s=10 * 60)
        self.p = p = clock.start(DefaultPinfold(home, [f"http://127.0.0.1:{proxy.port}"]))
        self.addCleanup(p.kill)
        clock.until(lambda: any("foreign_pins" in peer for peer in p.peers()), "the node is known")
        p.cli("node", "gc", "1")
        clock.sleep(11 * 60, 5)
        proxy.silent_s = 20 * 60  # less than three times as long
        p.cli("node", "gc", "1")
        clock.sleep(16 * 60, 5)
        with clock.running():
            yield "repo/gc: running for 1"
        clock.sleep(5 * 60, 5)


class Audiences(Installation):
    def test_every_code_has_a_scenario_and_a_runbook_entry(self):
        p = self.serve()
        self.assertEqual(items(p), {})
        self.pin("one")
        first = r"Nothing needs attention.\n\nnodes +1 of 1 up\nspace .* free, .*\n"
        first += r"pins +1 pinned; .*\ncopies +1 pinned, 0 m"
        until(lambda: re.match(first, p.cli("status", "--check").stdout), "the figures follow the items")
        codes = {code for code, _ in metric(p)}
        self.assertEqual(codes, SCENARIOS)
        manual = (servers.ROOT / "docs/reference/attention.md").read_text()
        self.assertEqual(set(re.findall(r"^\| `(\w+)` \|", manual, re.M)), codes)

    def test_a_caller_sees_only_the_pins_that_it_may_read(self):
        p = self.serve(2, worker_compare="1s")
        ada, bob, operator = p.owner_key("ada"), p.owner_key("bob"), operator_key(p)
        pin = self.pin("secret plans", ada, allocations=[peer_id("node 0")])
        self.nodes[0].fault("close")
        until(lambda: "pins_unavailable" in items(p, operator), "the operator sees it")
        self.assertEqual(items(p, operator)["pins_unavailable"]["count"], 1)
        self.assertEqual(items(p, bob), {})
        plant(p, self.nodes[1], cid_of("stray"))
        asks = "Ask an admin to run: pinfold pin ls --owner lost+found"
        until(lambda: asks in p.cli("status", PINFOLD_KEY=operator).stdout, "a command is left to an admin")
        self.assertEqual([[s["id"] for s in item["affected"]] for item in items(p, ada).values()], [[pin]])
        p.cli("status", "--check", PINFOLD_KEY=ada, code=1)
        p.cli("status", "--check", PINFOLD_KEY=bob)
        for path in ("/v1/attention", "/v1/summary", f"/v1/peers/{peer_id('node 0')}/dependents"):
            for private in (cid_of("secret plans"), "secret plans"):
                self.assertIn(private, text_of(p, path))
                reply = p.ask("GET", path, key=operator)
                self.assertEqual(reply.status, 200)
                self.assertNotIn(private, reply.body.decode() + p.log.read_text())

    def test_an_item_is_logged_although_nobody_asks(self):
        p = self.serve()
        self.nodes[0].fault("close")
        until(lambda: re.search("attention=nodes_down .*node 1: last seen", p.log.read_text()), "it is logged")

    def test_a_node_that_is_down_is_named_with_its_url_and_the_way_to_remove_it(self):
        p = self.serve(2)
        self.nodes[1].fault("close")
        until(lambda: "nodes_down" in items(p), "the node is down")
        told = p.cli("status").stdout
        self.assertIn(self.nodes[1].url, told)
        p.cli(*re.search(r"`pinfold (node rm \d+ --lost)`", told)[1].split())
        self.assertEqual([peer["id"] for peer in p.peers() if peer["wish"] == "active"], [peer_id("node 0")])
        p.cli("peer", "rm", self.nodes[0].url, "--lost", "--dry-run")  # the manual names a node by its URL

    def test_the_monitor_of_the_manual_fails_on_a_warning_and_without_a_server(self):
        p = self.serve(2)
        page = (servers.ROOT / "docs/operating/production.md").read_text()
        script = re.search(r"^## Monitor it\n.*?^```sh\n(.*?)^```", page, re.S | re.M)[1]
        script = script.replace("/var/lib/pinfold", str(p.dir))
        env = p.env(PATH=f"{os.path.dirname(servers.PROGRAM)}:{os.environ['PATH']}")

        def monitor():
            done = subprocess.run(["sh", "-c", script], env=env, capture_output=True, text=True, check=False)
            return done.returncode != 0, re.findall(r"^warning (\w+)", done.stdout, re.M)

        self.assertEqual(monitor(), (False, []))
        self.nodes[1].fault("close")
        until(lambda: monitor() == (True, ["nodes_down"]), "it reports the node")
        self.set_clock_ahead(27 * HOUR)
        until(lambda: "backup_old" in monitor()[1], "it reports the missing backup")
        p.stop()
        self.assertEqual(monitor(), (True, []))

    def test_pins_of_a_dead_majority_are_unavailable_at_once_and_lost_after_a_day(self):
        waits = {"peer_suspect_after": "2s", "peer_down_after": "2s", "peer_grace": "1s"}
        p = self.serve(0, worker_embedded="false", **waits)
        key, names = p.owner_key("ops", "worker"), [peer_id(f"node {i}") for i in range(3)]
        self.nodes = [self.fake("--id", name) for name in names]
        workers = [Worker(p.dir.parent / f"w{i}", [p.url], key, [n.url]).start() for i, n in enumerate(self.nodes)]
        self.addCleanup(workers[2].kill)
        p.await_nodes(3)
        pin = self.pin("double", replicas=2, allocations=names[:2])
        self.withdraw()
        for worker in workers[:2]:
            worker.kill()
        until(lambda: "pins_unavailable" in items(p), "it is unavailable")
        stays(lambda: p.status(pin) == "pinned" and "pins_lost" not in items(p), "nothing is replaced", 5)
        self.set_clock_ahead(25 * HOUR)
        until(lambda: "pins_lost" in (now := items(p)) and "pins_unavailable" not in now, "it is lost")
        self.assertEqual(p.ask("GET", "/v1/usage").json["bytes"], 0)


if __name__ == "__main__":
    servers.main()
