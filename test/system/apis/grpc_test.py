"""The public gRPC services, driven by grpcio."""

import json
import subprocess

from grpc_client import Grpc, as_dict
from servers import FakeKubo, Pinfold, Story, cid_of, main, peer_id, until

import grpc

PINS, PEERS, HEALTH = "pinfold.v1.Pins", "pinfold.v1.Peers", "grpc.health.v1.Health"


class Services(Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.kubo = FakeKubo()
        cls.pinfold = Pinfold(cls.dir, [cls.kubo.url]).start()
        cls.addClassCleanup(cls.pinfold.stop)
        until(cls.pinfold.peers, "the node has joined")

    def setUp(self):
        self.grpc = Grpc(self.pinfold.port, self.pinfold.key)
        self.addCleanup(self.grpc.close)

    def test_every_method_of_pins(self):
        g = self.grpc
        fields = {"cid": cid_of("life"), "name": "Zoë & co", "tags": ["a b", "c"], "meta": {"k": "v&w"}, "priority": -5}
        events = g.start(f"{PINS}/Watch")
        self.addCleanup(events.cancel)
        self.assertEqual(next(events).type, "ready")
        made = g.call(f"{PINS}/Create", {**fields, "ttl": "1h", "replicas": {"min": 1, "max": 1}})
        self.assertLessEqual(fields.items(), made.items())
        pin = g.call(f"{PINS}/Get", {"id": made["id"], "wait": "1m"})
        self.assertEqual((pin["status"], pin["copies"][0]["state"]), ("pinned", "pinned"))
        page = g.call(f"{PINS}/List", {"name": "Zoë & co", "tag": ["a b", "c"], "meta": {"k": "v&w"}, "count": True})
        self.assertEqual(([p["id"] for p in page["pins"]], page["count"]), ([made["id"]], "1"))
        changed = g.call(f"{PINS}/Update", {"id": made["id"], "name": "new", "clear": ["tags", "expires", "priority"]})
        self.assertEqual((changed["name"], changed["meta"]), ("new", {"k": "v&w"}))
        self.assertFalse({"tags", "expires", "priority"} & changed.keys())
        self.assertEqual(g.error(f"{PINS}/Delete", {"id": made["id"]}, if_match=made["revision"])[0], "ABORTED")
        self.assertEqual(g.call(f"{PINS}/Delete", {"id": made["id"]}), {})
        self.assertEqual(g.error(f"{PINS}/Get", {"id": made["id"]})[0], "NOT_FOUND")
        statuses = (event.status for event in events if event.id == made["id"])
        self.assertIn("pinned", list(iter(statuses.__next__, "removed")))
        self.assertEqual(g.succeeded, g.methods(PINS))

    def test_every_method_of_peers(self):
        g, second = self.grpc, self.fake("--id", peer_id("second"))
        peer = {"peer": g.call(f"{PEERS}/Add", {"url": second.url, "name": "second", "zone": "z"})["id"]}
        until(lambda: g.call(f"{PEERS}/Get", peer).get("up"), "the second node is up")
        self.assertIn("second", [p.get("name") for p in g.call(f"{PEERS}/List", {"copies": True})["peers"]])
        changed = g.call(f"{PEERS}/Update", {**peer, "tags": ["ssd"], "clear": ["zone"]})
        self.assertEqual((changed["tags"], changed.get("zone")), (["ssd"], None))
        self.assertIn("state", g.call(f"{PEERS}/Verify", peer)["verification"])
        self.assertEqual(g.call(f"{PEERS}/Collect", peer), {})
        self.assertEqual(
            [g.call(f"{PEERS}/{m}", peer)["wish"] for m in ("Pause", "Resume", "Drain", "Forget")],
            ["paused", "active", "draining", "forgotten"],
        )
        self.assertEqual(g.call(f"{PEERS}/Remove", peer), {})
        self.assertEqual(g.succeeded, g.methods(PEERS))

    def test_every_method_needs_a_sufficient_key(self):
        metrics = self.pinfold.owner_key("mallory", "metrics")
        for service, field in ((PINS, "id"), (PEERS, "peer")):
            for method in self.grpc.pool.FindServiceByName(service).methods:
                name = f"{service}/{method.name}"
                request = {field: "1"} if field in method.input_type.fields_by_name else {}
                with self.subTest(name):
                    self.assertEqual(self.grpc.error(name, request, key="")[0], "UNAUTHENTICATED")
                    self.assertEqual(self.grpc.error(name, request, key=metrics)[0], "PERMISSION_DENIED")

    def test_an_idempotency_key_gives_the_same_pin(self):
        ids = {self.grpc.call(f"{PINS}/Create", {"cid": cid_of("once")}, idempotency_key="k")["id"] for _ in range(2)}
        self.assertEqual(len(ids), 1)

    def test_bad_requests_name_the_cause(self):
        for method, request, status, text in (
            ("Create", {"cid": "nonsense é"}, "INVALID_ARGUMENT", "cid"),
            ("Create", {"cid": cid_of(1), "name": "x" * 300_000}, "RESOURCE_EXHAUSTED", "too long"),
            ("Get", {}, "INVALID_ARGUMENT", "id is required"),
            ("Get", {"id": "../peers"}, "NOT_FOUND", "../peers"),
            ("Update", {"id": "1", "clear": ["colour"]}, "INVALID_ARGUMENT", "colour"),
        ):
            code, details = self.grpc.error(f"{PINS}/{method}", request)
            self.assertEqual(code, status)
            self.assertIn(text, details)
        for path, body, options, status in (
            (f"/{PINS}/Get", b"\xff\xff", {}, "INVALID_ARGUMENT"),
            (f"/{PINS}/Get", b"\x0a\x01\xff", {}, "INVALID_ARGUMENT"),
            (f"/{PINS}/Nothing", b"", {}, "UNIMPLEMENTED"),
            (f"/{PINS}/Get", b"\x0a\x7f" + b"a" * 127, {"compression": grpc.Compression.Gzip}, "UNIMPLEMENTED"),
        ):
            with self.assertRaises(grpc.RpcError) as caught:
                self.grpc.channel.unary_unary(path)(body, **options)
            self.assertEqual(caught.exception.code().name, status)

    def test_the_server_enforces_a_deadline(self):
        pin = self.pinfold.pin(cid_of("nowhere"), zones=["nowhere"])
        message = b"\x0a\x1a" + pin.encode() + b"\x12\x025m"
        out = self.curl(
            f"/{PINS}/Get",
            "-H",
            "content-type: application/grpc",
            "-H",
            "grpc-timeout: 100m",
            "-i",
            "--data-binary",
            "@-",
            stdin=b"\0" + len(message).to_bytes(4) + message,
        )
        self.assertIn(b"grpc-status: 4\r\n", out)

    def test_health_needs_no_key(self):
        self.assertEqual(self.grpc.call(f"{HEALTH}/Check", {"service": PINS}, key=""), {"status": "SERVING"})
        self.assertEqual(self.grpc.error(f"{HEALTH}/Check", {"service": "other"}, key="")[0], "NOT_FOUND")
        watch = self.grpc.start(f"{HEALTH}/Watch", key="")
        self.assertEqual(as_dict(next(watch)), {"status": "SERVING"})
        watch.cancel()

    def test_reflection_describes_every_service_it_lists(self):
        services = self.grpc.database.get_services()
        self.assertLessEqual({PINS, PEERS, HEALTH}, set(services))
        for service in services:
            self.assertTrue(self.grpc.methods(service))

    def curl(self, path, *args, stdin=b""):
        return subprocess.run(
            [
                "curl",
                "-sS",
                "--noproxy",
                "*",
                "--http2-prior-knowledge",
                "-H",
                f"Authorization: Bearer {self.pinfold.key}",
                *args,
                self.pinfold.url + path,
            ],
            input=stdin,
            capture_output=True,
            check=True,
            timeout=60,
        ).stdout

    def test_rest_works_over_http2(self):
        lines = "".join(json.dumps({"cid": cid_of(f"h2 {i}")}) + "\n" for i in range(300)).encode()
        out = self.curl(
            "/v1/bulk/create", "-H", "content-type: application/x-ndjson", "--data-binary", "@-", stdin=lines
        )
        self.assertEqual(sum("pin" in json.loads(line) for line in out.splitlines() if line), 300)
        self.assertEqual(self.curl("/pins?limit=1", "-o", "/dev/null", "-w", "%{http_version} %{http_code}"), b"2 200")


main()
