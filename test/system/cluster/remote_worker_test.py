"""`pinfold worker` against `pinfold up`, without NATS."""

import base64
import json
import ssl
import subprocess
import time

import servers
from distributed import Proxy, Worker
from grpc_client import Grpc, greet_as_worker
from servers import Pinfold, cid_of, peer_id, stays, until


def peer(pinfold, peer_id_):
    return pinfold.ask("GET", f"/v1/peers/{peer_id_}").json


def pin_now(pinfold, cid, **fields):
    pin = pinfold.pin(cid, **fields)
    until(lambda: pinfold.status(pin) == "pinned", "it is pinned")
    return pin


class RealNodes(servers.Story):
    """One node belongs to the server's own worker, and two to remote ones."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.local, cls.a, cls.b = servers.Kubos(cls.dir, 3).nodes
        cls.p = Pinfold(cls.dir, [cls.local.url]).start()
        for node in (cls.a, cls.b):
            Worker(cls.dir / f"worker{node.n}", [cls.p.url], cls.p.owner_key("ops", "worker"), [node.url]).start()
        cls.p.settle(3)

    def test_a_drain_moves_content_between_workers(self):
        cid = self.a.add(b"drained", pin=False)
        self.p.cli("peer", "pause", self.local.id, self.b.id)
        pin = pin_now(self.p, cid, replicas=1)
        self.p.cli("peer", "resume", self.b.id)
        self.p.cli("peer", "drain", self.a.id, "--wait")
        self.assertEqual([cid in node.pins() for node in (self.local, self.a, self.b)], [False, False, True])
        self.p.cli("peer", "resume", self.local.id, self.a.id)
        self.p.unpin(pin)
        until(lambda: cid not in self.b.pins(), "it is unpinned")

    def test_verify_repairs_a_lost_pin_and_foreign_pins_are_listed(self):
        cid, foreign = self.a.add(b"verified", pin=False), self.b.add(b"foreign")
        pin_now(self.p, cid, replicas=3)
        self.b.rpc("pin/rm", arg=cid)
        self.p.cli("peer", "verify", self.b.id, "--wait")
        until(lambda: cid in self.b.pins(), "it is pinned again")
        self.assertEqual(peer(self.p, self.b.id)["verification"]["foreign"], 2)  # with the empty directory
        self.assertIn(foreign.encode(), self.p.ask("GET", "/v1/drift/foreign", peer=self.b.id).body)

    def test_gc_removes_unpinned_blocks(self):
        garbage = self.a.put_block(b"garbage")
        self.p.cli("peer", "gc", self.a.id)
        until(lambda: not self.a.has(garbage), "the block is collected")

    def test_an_upload_goes_through_a_worker(self):
        self.p.cli("peer", "pause", self.local.id)
        self.addCleanup(self.p.cli, "peer", "resume", self.local.id)
        file = self.dir / "upload.txt"
        file.write_text("".join(f"line {n}\n" for n in range(400_000)))
        cid = json.loads(self.p.cli("add", str(file), "--replicas", "2", "--wait", "--json").stdout.splitlines()[-1])[
            "cid"
        ]
        self.assertFalse(self.local.has(cid))
        self.assertEqual(self.b.ipfs("cat", "--offline", cid), file.read_text())


class FakeNodes(servers.Story):
    def setUp(self):
        self.home = self.dir / self._testMethodName
        self.kubo = self.fake("--id", peer_id("a"))

    def server(self, **options):
        p = Pinfold(self.home, worker_embedded="false", **options)
        self.addCleanup(p.kill)
        return p

    def worker(self, name, url, key, **options):
        worker = Worker(self.home / name, [url], key, [self.kubo.url], **options).start()
        self.addCleanup(worker.kill)
        return worker

    def test_a_fetch_shows_its_progress(self):
        p = self.server().start()
        worker = self.worker("w", p.url, p.owner_key("ops", "worker"))
        self.kubo.fault("progress", on="pin/add", ms=100)
        pin = p.pin(cid_of("slow"))
        until(
            lambda: any(c.get("fetched_bytes") for c in p.ask("GET", f"/v1/pins/{pin}").json["copies"]), "bytes arrive"
        )
        worker.stop()
        p.stop()

    def test_nothing_is_unpinned_while_the_server_is_unreachable(self):
        p = self.server().start()
        link = Proxy(p.port)
        self.worker("w", f"http://127.0.0.1:{link.port}", p.owner_key("ops", "worker"), worker_unpin_grace="5s")
        pin = pin_now(p, cid_of("kept"))
        p.unpin(pin)
        until(
            lambda: p.ask("GET", f"/v1/peers/{peer_id('a')}", copies="true").json["copies"]["leaving"],
            "the unpin is assigned",
        )
        time.sleep(0.5)
        with link.cut():
            stays(self.kubo.pins, "the node keeps the pin", 9)
        until(lambda: not self.kubo.pins(), "it is unpinned")

    def test_a_worker_waits_for_its_server_and_outlives_a_restart(self):
        p = self.server().start()
        key = p.owner_key("ops", "worker")
        p.stop()
        worker = self.worker("w", p.url, key)
        until(lambda: "waiting for a server" in worker.log.read_text(), "the worker says so")
        for n in range(2):
            pin_now(p.start(), cid_of(n))
            p.kill()
        self.assertEqual(len(self.kubo.pins()), 2)

    def test_a_node_is_bound_to_the_first_key(self):
        p = self.server().start()
        first = self.worker("first", p.url, p.owner_key("ops", "worker"))
        pin_now(p, cid_of(1))
        first.stop()
        second = self.worker("second", p.url, p.owner_key("ops", "worker"))
        until(lambda: "node unbind" in second.log.read_text(), "the second worker is refused")
        pin = p.pin(cid_of(2))
        stays(lambda: len(self.kubo.pins()) == 1, "it pins nothing", 2)
        p.cli("peer", "unbind", peer_id("a"))
        until(lambda: p.status(pin) == "pinned", "it serves the node")

    def test_only_a_worker_key_connects_and_it_can_do_nothing_else(self):
        p = self.server().start()
        for name, key, text in (("admin", p.key, "--scope worker"), ("bad", "pf_nonsense", "invalid")):
            worker = self.worker(name, p.url, key)
            self.assertNotEqual(worker.process.wait(servers.PATIENCE), 0)
            self.assertIn(text, worker.log.read_text())
        self.assertEqual(p.ask("GET", "/v1/pins", key=p.owner_key("ops", "worker")).status, 403)

    def test_an_owner_admin_cannot_create_a_worker_key(self):
        p = self.server().start()
        key = p.owner_key("acme")
        p.cli("role", "add", "key:" + key.split("_")[2], "owner-admin", "--owner", "acme")
        self.assertEqual(
            [p.ask("POST", "/v1/keys", {"scope": scope}, key).status for scope in ("read", "worker")], [201, 403]
        )
        p.cli("role", "add", "key:" + key.split("_")[2], "owner-admin", "--all-owners")
        self.assertEqual(p.ask("POST", "/v1/keys", {"scope": "admin"}, key).status, 403)
        self.assertEqual(
            p.ask("PATCH", "/v1/members/key:" + key.split("_")[2], {"add": ["admin"]}, key, all_owners="true").status,
            403,
        )

    def test_a_client_certificate_replaces_the_key(self):
        self.home.mkdir()
        (cert, key), (client, client_key) = (servers.self_signed(self.home, name) for name in ("server", "worker-1"))
        p = self.server(tls_cert_file=str(cert), tls_key_file=str(key), tls_client_ca_file=str(client)).start(
            wait=False
        )
        url = p.url.replace("http:", "https:")
        self.worker("w", url, None, tls_ca_file=cert, tls_cert_file=client, tls_key_file=client_key)
        context = ssl.create_default_context(cafile=cert)
        context.load_cert_chain(client, client_key)
        until(lambda: "serves" in p.log.read_text(), "the server is up")
        connection = servers.http.client.HTTPSConnection("127.0.0.1", p.port, context=context)
        self.addCleanup(connection.close)
        connection.request(
            "POST",
            "/v1/pins",
            json.dumps({"cid": cid_of("tls")}),
            {"Authorization": f"Bearer {p.key}", "Content-Type": "application/json"},
        )
        self.assertEqual(connection.getresponse().status, 202)
        until(self.kubo.pins, "it is pinned")

    def test_grpcio_acts_as_a_worker(self):
        p = self.server().start()
        g, other = Grpc(p.port, p.owner_key("ops", "worker")), p.owner_key("ops", "worker")
        self.addCleanup(g.close)
        name = greet_as_worker(g)

        def call(method, **request):
            claim = {"claim": {"peer_id": peer_id("a")}} if "peer" in request else {}
            return g.call(f"pinfold.v1.Workers/{method}", request | claim, **name)

        def refusal(method, key=None, **request):
            return g.error(f"pinfold.v1.Workers/{method}", request, key, **name)

        def as_item(message):
            return [{"message": base64.b64encode(json.dumps(message).encode()).decode()}]

        def messages(texts):
            return [json.loads(base64.b64decode(text)) for text in texts]

        no, cid = int(call("Join", name=peer_id("a"))["number"]), cid_of("by hand")
        binary = base64.b64encode(base64.b32decode(cid[1:].upper() + "======")).decode()
        call("Introduce", peer=no, zone="z")
        now = int(time.time() * 1e6)
        call("Report", peer=no, free_bytes=1 << 40, capacity_bytes=1 << 40, last_seen=now, measured_at=now)
        call("Publish", items=[{"state": {"version": 1, "nodes": [{"peer": no, "state": 1}]}}])
        self.assertEqual(peer(p, peer_id("a"))["zone"], "z")
        pin = p.pin(cid)
        assigned = until(lambda: messages(call("Sync", peer=no, limit=9).get("messages", [])), "it is assigned")[0]
        self.assertEqual((assigned["cid"], assigned["op"]), (cid, "pin"))
        self.assertEqual(messages(call("GetAssignment", peer=no, cid=binary)["messages"])[0]["gen"], assigned["gen"])
        self.assertLessEqual(call("Poll", number=1).keys(), {"items", "lost"})
        self.assertEqual(
            [h["cid"] for h in call("ListHoldings", peer=no, limit=9, last_bucket=4095)["holdings"]], [binary]
        )
        self.assertNotIn("addresses", call("ListNeighbours", peer=no, limit=9))
        self.assertEqual(
            [
                call("GetOwnerLimit", name="admin"),
                call("CheckDenied", cid=binary),
                call("GetDenyChanges"),
                call("OwnsPin", cid=binary, name="x"),
            ],
            [{}] * 4,
        )
        self.assertEqual(int(call("GetAllowance", peer=no, cid=binary, needed_bytes=1 << 30)["bytes"]), (1 << 64) - 1)
        self.assertEqual(call("JudgeClaim", peer=no, listed=True)["verdict"], 1)
        self.assertNotIn("expired", call("GetGarbage", peer=no))
        self.assertNotIn("verdict", call("CheckUnpins", peer=no, checks=[{"cid": binary}])["checks"][0])

        report = {
            "type": "pin.status",
            "v": 2,
            "sender_id": peer_id("a"),
            "cid": cid,
            "peer": no,
            "gen": assigned["gen"],
            "stamp": assigned["gen"] + 1,
            "state": "pinned",
            "size": 7,
            "attempt": 0,
            "failure": "none",
            "error": "",
            "next_at": 0,
            "failing_since": 0,
            "observed_at": now,
        }
        self.assertEqual(refusal("Publish", other, items=as_item(report))[0], "PERMISSION_DENIED")
        claim = {"peer_id": peer_id("a")}
        self.assertEqual(refusal("Sync", other, peer=no, limit=9, claim=claim)[0], "PERMISSION_DENIED")
        self.assertIn("has not named the peer id", refusal("Sync", peer=no, limit=9)[1])
        self.assertIn("no sender_id", refusal("Publish", items=as_item(report | {"sender_id": ""}))[1])
        self.assertIn("state is", refusal("Publish", items=as_item(report | {"state": "fine"}))[1])
        self.assertIn("clock", refusal("Publish", items=as_item(report | {"stamp": 1 << 52}))[1])
        self.assertIn("does not accept", refusal("Publish", items=as_item(assigned))[1])
        self.assertNotEqual(p.status(pin), "pinned")
        call("Publish", items=as_item(report))
        until(lambda: p.status(pin) == "pinned", "the report is taken")
        self.assertEqual(g.succeeded, g.methods("pinfold.v1.Workers"))


class Events(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.p = Pinfold(cls.dir, [servers.FakeKubo().url]).start()

    def follow(self, key, last=None):
        """Yields the server-sent events."""
        connection = servers.http.client.HTTPConnection("127.0.0.1", self.p.port, timeout=servers.PATIENCE)
        self.addCleanup(connection.close)
        connection.request(
            "GET", "/v1/events", headers={"Authorization": f"Bearer {key}"} | ({"Last-Event-ID": last} if last else {})
        )
        response = connection.getresponse()
        self.assertEqual(response.headers["Content-Type"], "text/event-stream")
        while fields := dict(line.decode().rstrip().split(": ", 1) for line in iter(response.readline, b"\n")):
            data = json.loads(fields["data"])
            self.assertEqual((fields["id"], fields["event"]), (data["event_id"], data["type"]))
            yield data

    def test_an_owner_sees_only_its_own_changes_and_can_resume(self):
        key = self.p.owner_key("alice")
        events = self.follow(key)
        self.assertEqual(next(events)["type"], "ready")
        pin_now(self.p, cid_of("of the admin"))
        pin, seen = self.p.pin(cid_of("of alice"), key), []
        while not seen or seen[-1]["status"] != "pinned":
            seen += [e for e in [next(events)] if e["type"] == "status"]
        self.assertEqual(({e["id"] for e in seen}, seen[0]["status"]), ({pin}, "queued"))
        self.p.unpin(pin, key)
        resumed = self.follow(key, seen[-1]["event_id"])
        self.assertEqual([next(resumed).get("status") for _ in range(2)], [None, "removed"])

    def test_a_client_that_is_too_far_behind_is_told_to_list_again(self):
        last = next(self.follow(self.p.key))["event_id"]
        pin_now(self.p, cid_of("missed"))
        self.p.stop()
        self.p.start()
        self.assertEqual([next(self.follow(self.p.key, text))["type"] for text in (last, "nonsense")], ["reset"] * 2)

    def test_watch_prints_changes(self):
        with subprocess.Popen(
            [servers.PROGRAM, "watch"], env=self.p.env(), text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE
        ) as watch:
            try:
                self.assertIn("Watching", watch.stderr.readline())
                pin = self.p.pin(cid_of("watched"))
                self.assertEqual(watch.stdout.readline().split()[1:], ["queued", pin, cid_of("watched")])
            finally:
                watch.terminate()


if __name__ == "__main__":
    servers.main()
