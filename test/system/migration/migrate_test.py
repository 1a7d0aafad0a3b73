#!/usr/bin/env python3
"""`pinfold migrate` from each source, on fake Kubo nodes."""

import base64
import datetime
import http.server
import json
import signal
import subprocess
import threading
import time
import urllib.parse

import servers
from servers import cid_of, peer_id, stays, until

CREATED = "2023-11-14T22:13:20Z"


def lines(objects):
    return "".join(json.dumps(o) + "\n" for o in objects)


def cluster_pin(cid, allocations=(), **more):
    factor = len(allocations) or -1
    return {
        "cid": cid,
        "replication_factor_min": factor,
        "replication_factor_max": factor,
        "type": "pin",
        "allocations": list(allocations),
        "max_depth": -1,
        "timestamp": CREATED,
        **more,
    }


class Http:
    """A server on loopback. `answer(request, body)` returns the status, the headers and the body."""

    def __init__(self, test, answer):
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                status, headers, body = answer(self, self.rfile.read(int(self.headers.get("Content-Length", 0))))
                self.send_response(status)
                for name, value in {"Content-Length": len(body), **headers}.items():
                    self.send_header(name, str(value))
                self.end_headers()
                self.wfile.write(body)

            do_POST = do_PATCH = do_GET

            def log_message(self, *_):
                pass

        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        test.addCleanup(server.server_close)
        test.addCleanup(server.shutdown)
        self.url = f"http://127.0.0.1:{server.server_port}"


class Base(servers.Story):
    def setUp(self):
        self.here = self.dir / self._testMethodName
        self.here.mkdir()

    def make_nodes(self, n):
        self.ids = [peer_id(f"kubo{i}") for i in range(n)]
        self.nodes = [self.fake("--id", kubo) for kubo in self.ids]
        self.peers = [peer_id(f"cluster{i}") for i in range(n)]
        self.map = self.file("peers", "".join(f"{c} {k}\n" for c, k in zip(self.peers, self.ids, strict=True)))

    def serve(self, name="new", **options):
        p = servers.Pinfold(self.here / name, [node.url for node in self.nodes], **options).start()
        self.addCleanup(p.kill)
        p.await_nodes(len(self.nodes))
        return p

    def start(self, n, **options):
        self.make_nodes(n)
        self.p = self.serve(**options)

    def file(self, name, text):
        (self.here / name).write_text(text)
        return str(self.here / name)

    def hold(self, node, cid, name="", **options):
        query = urllib.parse.urlencode({"arg": cid, "name": name, **options})
        self.assertEqual(servers.ask(self.nodes[node].port, "POST", f"/api/v0/pin/add?{query}").status, 200)

    def fill(self, n):
        """Pins with two copies each, as ipfs-cluster would have left them."""
        pins = []
        for i in range(n):
            holders = [i % len(self.nodes), (i + 1) % len(self.nodes)]
            for node in holders:
                self.hold(node, cid_of(i))
            pins.append(cluster_pin(cid_of(i), [self.peers[node] for node in holders], name=f"pin {i}"))
        return pins

    def held(self):
        return [node.pins() for node in self.nodes]

    def holders(self, cid):
        return sum(cid in pins for pins in self.held())

    def migrate(self, *args, **options):
        """The counts; `self.reported` gets the lines before them."""
        *self.reported, counts = map(json.loads, self.p.cli("migrate", "--json", *args, **options).stdout.splitlines())
        return {name: n for name, n in counts.items() if n}

    def listing(self, *args):
        return [json.loads(line) for line in self.p.cli("pin", "ls", "--all", "--json", *args).stdout.splitlines()]

    def await_pinned(self, n, *args):
        until(lambda: [pin["status"] for pin in self.listing(*args)] == ["pinned"] * n, f"{n} pins are pinned")

    def get(self, cid):
        return json.loads(self.p.cli("pin", "get", cid, "--json").stdout)


class Placement(Base):
    def assert_adopts(self, *args, **options):
        self.start(4, **options)
        export, before = self.file("export", lines(self.fill(40))), self.held()
        args = [self.map if arg == "MAP" else arg for arg in args]
        self.assertEqual(self.migrate(export, "--dry-run", *args), {"read": 40, "added": 40})
        self.assertEqual(self.listing(), [])
        self.assertEqual(self.migrate(export, *args), {"read": 40, "added": 40})
        self.await_pinned(40)
        self.assertEqual(self.held(), before)
        self.assertEqual(self.migrate(export, *args), {"read": 40, "unchanged": 40})

    def test_with_a_map(self):
        self.assert_adopts("--peer-map", "MAP")

    def test_without_a_map_on_full_nodes(self):
        self.assert_adopts(planner_keep_free="1000TiB")

    def test_store_import(self):
        self.make_nodes(4)
        export, before = self.file("export", lines(self.fill(20))), self.held()
        asking = [arg for node in self.nodes for arg in ("--kubo", node.url)]
        for name, args in (("asking", asking), ("mapped", ["--peer-map", self.map, "--take"])):
            (self.here / name).mkdir()
            subprocess.run(
                [servers.PROGRAM, "store", "import", export, "--data", self.here / name / "pinfold", *args], check=True
            )
            self.p = self.serve(name, planner_keep_free="1000TiB")
            self.await_pinned(20)
            self.assertEqual(self.held(), before)
            self.p.cli("migrate", "finish")
            self.assertEqual("did not create" in self.p.cli("pin", "rm", cid_of(0)).stderr, name == "asking")
        until(lambda: self.holders(cid_of(0)) == 0, "the pin that was taken over is gone")

    def test_an_export_is_private_and_fails_if_ipfs_cluster_would_unpin(self):
        self.start(1)
        self.p.pin(cid_of("native"))
        self.await_pinned(1)
        export, file = ("store", "export", "--data", str(self.p.dir)), self.here / "pins.json"
        for state in ("running", "stopped"):
            with self.subTest(state):
                self.p.cli(*export, str(file), "--peer-map", self.map)
                mode = file.stat().st_mode & 0o777
                file.unlink()
                self.assertEqual(mode, 0o600)
                self.assertIn("ipfs-cluster would unpin it", self.p.cli(*export, str(file), code=1).stderr)
                self.assertFalse(file.exists())
                self.assertEqual(self.p.cli(*export, code=1).stdout, "")
                self.assertIn(cid_of("native"), self.p.cli(*export, "--force").stdout)
            self.p.kill()

    def test_missing_nodes_stop_the_migration(self):
        self.start(2)
        export = self.file("export", lines(self.fill(3)))
        stranger = self.file("stranger", f"{self.peers[0]} {peer_id('unknown')}\n")
        self.assertIn(peer_id("unknown"), self.p.cli("migrate", export, "--peer-map", stranger, code=1).stderr)
        self.nodes[1].stop()
        self.assertIn(f"Cannot ask node {self.ids[1]}", self.p.cli("migrate", export, code=1).stderr)
        self.assertEqual(self.listing(), [])
        self.assertEqual(self.migrate(export, "--skip-missing-nodes"), {"read": 3, "added": 3})


class Namesakes(Base):
    def source(self, *owners):
        """A stopped server with a pin of each owner.  Those owners have no key and no settings."""
        self.make_nodes(1)
        old = self.serve("old")
        for owner in owners:
            old.cli("pin", "add", cid_of(owner), "--owner", owner)
        old.stop()
        self.p = self.serve()
        return "--from-store", str(old.dir)

    def refusal(self, *args):
        return self.p.cli("migrate", *args, code=1).stderr

    def test_a_merge_needs_a_confirmation_for_each_name_in_use_and_only_once(self):
        source = self.source("admin", "alice", "bob", "carol")
        alice = self.p.owner_key("alice")
        for owner in ("admin", "bob"):
            self.p.cli("pin", "add", cid_of("here"), "--owner", owner)
        self.assertIn("3 owners exist in both stores: admin alice bob\n", self.refusal(*source))
        self.assertIn("in both stores: alice\n", self.refusal(*source, "--dry-run", "--same-owner", "admin,bob"))
        self.assertEqual((self.listing("--key", alice), self.listing("--owner", "carol")), ([], []))
        self.assertEqual(self.migrate(*source, "--same-owner", "admin,bob", "--same-owner", "alice")["added"], 4)
        self.assertEqual([pin["cid"] for pin in self.listing("--key", alice)], [cid_of("alice")])
        self.assertEqual(self.migrate(*source)["unchanged"], 4)

    def test_a_whole_move_does_not_hand_pins_to_an_existing_key(self):
        source = self.source("admin", "alice", "ops")
        for owner, scope in (("alice", "worker"), ("alice", "read"), ("ops", "worker")):
            self.p.owner_key(owner, scope)
        self.assertIn("1 owner exists in both stores: alice\n", self.refusal(*source))
        self.assertIn("The whole store moves", self.p.cli("migrate", *source, "--all-same-owners").stderr)
        self.assertIn("already moved", self.p.cli("migrate", *source).stderr)


class Ownership(Base):
    def test_removal_unpins_after_finish(self):
        self.start(3)
        pins, named, other = self.fill(2), cid_of("named"), cid_of("not migrated")
        self.hold(0, named, "the operator's")
        self.hold(0, other)
        self.migrate("-", "--peer-map", self.map, stdin=lines([*pins, cluster_pin(named, self.peers[:1])]))
        self.p.pin(other, allocations=self.ids[:1])
        self.await_pinned(4)
        self.assertRegex(self.p.cli("pin", "rm", cid_of(0)).stderr,
                         "2 copies .* not be unpinned .* `pinfold migrate finish`")
        self.assertRegex(self.p.cli("pin", "rm", "-", stdin=other).stderr, "1 copy stays .* did not create")
        self.p.cli("pin", "rm", named)
        stays(lambda: self.holders(cid_of(0)) == 2, "nothing is unpinned", 3)
        self.p.cli("migrate", "finish")
        self.assertEqual(self.p.cli("pin", "rm", cid_of(1)).stderr, f"Removed pin {cid_of(1)}.\n")
        until(
            lambda: self.p.ask("GET", "/v1/drift").json["surplus"] == 0 and not any(self.held()[1:]), "it is unpinned"
        )
        until(lambda: set(self.held()[0]) == {named, other}, "only the operator's pins remain")
        stays(lambda: set(self.held()[0]) == {named, other}, "they remain", 2)

    def test_ownership_outlives_the_migrated_pin(self):
        self.start(2, planner_forget="1s")
        self.migrate("-", stdin=lines(self.fill(1)))
        self.p.cli("migrate", "finish")
        bob = self.p.owner_key("bob")
        second = self.p.pin(cid_of(0), bob, replicas=2)
        self.await_pinned(1)
        self.p.cli("pin", "rm", cid_of(0))
        stays(lambda: self.holders(cid_of(0)) == 2, "bob's copies stay while ended pins are purged", 8)
        self.p.unpin(second, bob)
        until(lambda: self.holders(cid_of(0)) == 0, "it is unpinned")

    def test_keep_existing(self):
        self.start(2)
        export = self.file("export", lines(self.fill(1)))
        self.migrate(export)
        self.assertEqual(self.migrate(export, "--keep-existing"), {"read": 1, "updated": 1})
        self.await_pinned(1)
        self.p.cli("migrate", "finish")
        reply = self.p.ask("DELETE", f"/v1/pins/{self.get(cid_of(0))['id']}")
        self.assertEqual(reply.headers["Pinfold-Copies-Kept"], "2")
        stays(lambda: self.holders(cid_of(0)) == 2, "the pins stay", 3)

    def test_kubo_pins_are_taken_on_request(self):
        self.start(3)
        self.hold(1, cid_of(0), "photos")
        self.hold(1, cid_of(1), recursive="false")
        before = self.held()
        self.assertEqual(self.migrate("--from-kubo", self.nodes[1].url), {"read": 2, "added": 2})
        self.await_pinned(2)
        self.assertEqual((self.get(cid_of(0))["name"], self.get(cid_of(1))["mode"]), ("photos", "direct"))
        self.assertIn("did not create", self.p.cli("pin", "rm", cid_of(1)).stderr)
        self.assertEqual(
            self.migrate("--from-kubo", self.nodes[1].url, "--take"), {"read": 2, "added": 1, "updated": 1}
        )
        self.await_pinned(2)
        self.assertEqual(self.held(), before)
        self.p.cli("migrate", "finish")
        self.p.cli("pin", "rm", cid_of(0), cid_of(1))
        until(lambda: not any(self.held()), "both are unpinned")

    def test_taking_from_one_node_spares_the_others(self):
        self.start(2)
        self.hold(0, cid_of(0))
        self.hold(1, cid_of(0))
        self.migrate("--from-kubo", self.nodes[0].url, "--take", "--replicas", "2")
        self.await_pinned(1)
        self.p.cli("migrate", "finish")
        self.p.cli("pin", "rm", cid_of(0))
        until(lambda: not self.held()[0], "the source's pin is gone")
        stays(lambda: cid_of(0) in self.held()[1], "the other node's pin stays", 3)

    def test_a_sharded_pin_is_one_unit(self):
        self.start(2)
        root, dag, shard = cid_of("root"), cid_of("dag"), cid_of("shard")
        self.hold(0, shard)
        self.hold(0, dag, recursive="false")
        parts = [
            cluster_pin(shard, self.peers[:1], type="shard-pin", max_depth=1),
            cluster_pin(dag, self.peers[:1], type="clusterdag-pin", max_depth=0, reference=root),
        ]
        self.migrate("-", "--peer-map", self.map, stdin=lines(parts))
        self.await_pinned(2, "--owner", "pinfold-shards")
        self.assertIn("1 of these pins are not pinned", self.p.cli("migrate", "finish", code=1).stderr)
        whole = lines([*parts, cluster_pin(root, self.peers[:1], type="meta-pin", max_depth=0, reference=dag)])
        self.assertEqual(self.migrate("-", stdin=whole), {"read": 3, "added": 1, "unchanged": 2, "sharded": 1})
        self.await_pinned(1)
        self.assertEqual((self.get(root)["mode"], self.holders(shard)), ("recursive", 1))
        self.p.cli("migrate", "finish")
        until(lambda: [cid for pins in self.held() for cid in pins] == [root], "the root replaces its parts")
        self.migrate("-", "--verify", stdin=whole)

    def sharded(self, name):
        """The shard, cluster DAG and root of a sharded pin whose parts the first node holds."""
        root, dag, shard = (cid_of(f"{name} {part}") for part in ("root", "dag", "shard"))
        self.hold(0, shard)
        self.hold(0, dag, recursive="false")
        return [
            cluster_pin(shard, self.peers[:1], type="shard-pin", max_depth=1),
            cluster_pin(dag, self.peers[:1], type="clusterdag-pin", max_depth=0, reference=root),
            cluster_pin(root, self.peers[:1], type="meta-pin", max_depth=0, reference=dag),
        ]

    def test_a_direct_pin_of_a_root_does_not_replace_its_shards(self):
        self.start(1)
        *parts, root = self.sharded("a")
        self.migrate("-", "--peer-map", self.map, stdin=lines(parts))
        self.p.pin(root["cid"], mode="direct")
        self.await_pinned(1)
        self.assertIn("1 of these pins are not pinned", self.p.cli("migrate", "finish", code=1).stderr)

    def test_shards_go_back_with_a_root_that_can_remove_them(self):
        self.start(1)
        kept, removed, rootless = (self.sharded(name) for name in "abc")
        self.migrate("-", "--peer-map", self.map, stdin=lines(kept + removed + rootless[:2]))
        self.await_pinned(2)
        self.p.pin(rootless[2]["cid"])  # another pin of the root says nothing about the sharded one
        self.p.cli("pin", "rm", removed[2]["cid"], rootless[2]["cid"])
        export = self.p.cli("store", "export", "--all-owners", "--data", str(self.p.dir))
        exported = [json.loads(line) for line in export.stdout.splitlines()]
        everything = kept + removed + rootless

        def structure(pins):
            return sorted((pin["cid"], pin["type"], pin.get("reference")) for pin in pins)

        self.assertEqual(structure(exported), structure(everything))
        self.assertEqual([pin for pin in exported if pin["expire_at"] > "1970"], [])  # shards may be shared
        self.assertEqual([pin["cid"] for pin in exported if pin["name"] == "removed in Pinfold"], [removed[2]["cid"]])


class Content(Base):
    def test_bad_side_fields_are_warnings(self):
        self.start(1)
        origin = f"/ip4/192.0.2.1/tcp/4001/p2p/{self.peers[0]}"
        pins = [
            cluster_pin(cid_of(0), name="a\0b \\u0000"),
            cluster_pin(cid_of(1), origins=["/nonsense/1", origin]),
            cluster_pin(cid_of(2), metadata={"big": "x" * 20000, "small": "kept"}),
            cluster_pin("no cid"),
            cluster_pin(cid_of(3), expire_at=CREATED),
            cluster_pin(cid_of(4)),
        ]
        self.p.cli("deny", "add", cid_of(4))
        self.assertEqual(
            self.migrate("-", stdin=lines(pins), code=1),
            {"read": 6, "added": 3, "warnings": 3, "refused": 2, "expired": 1},
        )
        self.assertEqual([r.get("refused") for r in self.reported], [None, None, None, "line 4", cid_of(4)])
        first = self.get(cid_of(0))
        self.assertEqual((first["name"], first["source_created"]), ("a\ufffdb \\u0000", "2023-11-14T22:13:20.000Z"))
        self.assertGreater(first["created"], "2024")
        self.assertEqual((self.get(cid_of(1))["origins"], self.get(cid_of(2))["meta"]), ([origin], {"small": "kept"}))

    def test_verify_lists_every_difference(self):
        self.start(2)
        pins = self.fill(4)
        self.migrate("-", stdin=lines(pins))
        self.assertEqual(self.migrate("-", "--verify", stdin=lines(pins)), {"read": 4, "unchanged": 4})
        self.p.cli("pin", "update", cid_of(0), "--name", "other", "--replicas", "1")
        self.p.cli("pin", "rm", cid_of(1))
        self.migrate("-", "--verify", stdin=lines(pins[:3]), code=1)
        self.assertEqual(
            {r["difference"]: r["detail"] for r in self.reported},
            {
                cid_of(0): "differs in name, replicas",
                cid_of(1): "missing in Pinfold",
                cid_of(3): f"pin {self.get(cid_of(3))['id']} is no longer in the source",
            },
        )

    def test_importing_again_keeps_local_edits(self):
        self.start(2)
        pins = self.fill(1)
        self.migrate("-", stdin=lines(pins))
        self.p.cli("pin", "update", cid_of(0), "--name", "edited")
        self.migrate("-", stdin=lines(pins), code=1)
        self.assertEqual((self.get(cid_of(0))["name"], self.reported[0]["detail"]), ("edited", "differs in name"))

    def test_export_satisfies_every_pin_of_a_cid(self):
        self.start(2)
        self.p.pin(cid_of(0), replicas=2)
        self.p.pin(cid_of(0), self.p.owner_key("brief"), ttl="1h", mode="direct")
        export = self.p.cli("store", "export", "--data", str(self.p.dir), "--all-owners", "--peer-map", self.map)
        self.assertEqual([(pin["expire_at"][:4], pin["mode"], pin["replication_factor_min"])
                          for pin in map(json.loads, export.stdout.splitlines())], [("0001", "recursive", 2)] * 2)

    def exported(self):
        export = self.p.cli("store", "export", "--data", str(self.p.dir), "--all-owners", "--peer-map", self.map)
        return {pin["cid"]: pin for pin in map(json.loads, export.stdout.splitlines())}

    def test_export_does_not_wait_for_pins_that_no_node_has(self):
        self.start(3)
        for node in self.nodes:
            node.fault("fail", on="pin/add", text="context deadline exceeded")
        self.p.pin(cid_of("unfetchable"))
        self.p.pin(cid_of("unplaced"), zones=["nowhere"], replicas={"min": 2, "max": 2})
        until(lambda: self.get(cid_of("unfetchable"))["copies"], "one is assigned")
        pins = self.exported()
        for name, copies in {"unfetchable": 1, "unplaced": 2}.items():
            self.assertEqual(len(set(pins[cid_of(name)]["allocations"]) & set(self.peers)), copies, name)

    def test_export_keeps_a_copy_whose_replacement_is_not_pinned(self):
        self.start(2)
        self.hold(0, cid_of(0))
        self.migrate("-", "--peer-map", self.map, stdin=lines([cluster_pin(cid_of(0), self.peers[:1])]))
        self.await_pinned(1)
        self.nodes[1].fault("fail", on="pin/add", text="context deadline exceeded")
        self.assertLess(self.p.ask("POST", f"/v1/peers/{self.ids[0]}/drain").status, 300)
        until(lambda: self.p.ask("GET", "/v1/drift").json["missing"], "the replacement is assigned")
        self.assertIn(self.peers[0], self.exported()[cid_of(0)]["allocations"])

    def test_export_keeps_a_copy_outside_the_zone_until_it_is_replaced(self):
        self.start(2)
        self.hold(0, cid_of(0))
        self.migrate("-", "--peer-map", self.map, stdin=lines([cluster_pin(cid_of(0), self.peers[:1])]))
        self.await_pinned(1)
        self.nodes[1].fault("fail", on="pin/add", text="context deadline exceeded")
        self.assertEqual(self.p.ask("PATCH", f"/v1/peers/{self.ids[1]}", {"zone": "b"}).status, 200)
        self.assertLess(self.p.ask("PATCH", f"/v1/pins/{self.get(cid_of(0))['id']}", {"zones": ["b"]}).status, 300)
        until(lambda: self.p.ask("GET", "/v1/drift").json["missing"], "the replacement is assigned")
        self.assertIn(self.peers[0], self.exported()[cid_of(0)]["allocations"])

    def test_export_allocates_pins_to_their_holders(self):
        self.start(3)
        self.p.pin(cid_of("native"), replicas=2)
        self.await_pinned(1)
        export = ("store", "export", "--data", str(self.p.dir))
        self.p.cli(*export, "--peer-map", self.map)
        self.migrate("-", "--peer-map", self.map, stdin=lines(self.fill(3)))
        self.p.cli("pin", "update", cid_of(0), "--replicas", "3")
        self.await_pinned(4)
        online = self.p.cli(*export)
        pins, held = {pin["cid"]: pin for pin in map(json.loads, online.stdout.splitlines())}, self.held()
        self.assertEqual(
            {cid: set(pin["allocations"]) for cid, pin in pins.items()},
            {
                cid: {peer for peer, has in zip(self.peers, held, strict=True) if cid in has}
                for cid in held[0] | held[1]
            },
        )
        self.assertEqual(pins[cid_of(1)]["timestamp"], CREATED)
        self.p.stop()
        self.assertEqual(self.p.cli(*export).stdout, online.stdout)

    def test_config_import(self):
        self.start(1)
        p = self.p
        service = json.loads((servers.ROOT / "fuzz/corpus/service_json/usual").read_text())
        service["cluster"]["secret"], service["api"]["restapi"]["ssl_cert_file"] = "hidden", ""
        service["pin_tracker"] = {"stateless": {"concurrent_pins": 0}}
        out = p.cli("config", "import", self.file("service.json", json.dumps(service)))
        config = json.loads(out.stdout)
        self.assertEqual(config["kubo"], [{"url": "http://127.0.0.1:5001", "zone": "eu", "tags": ["disk=ssd"]}])
        self.assertEqual((config["owner"], config["store"]["kind"]), ({"replicas_min": 2, "replicas_max": 3}, "scylla"))
        for setting in ("cluster.secret", "consensus", "pin_tracker.stateless.concurrent_pins"):
            self.assertIn(f"\n{setting} ", out.stderr)
        self.assertNotIn("hidden", out.stdout + out.stderr)
        p.cli("config", "check", "--config", self.file("config.json", out.stdout))
        self.assertIn("not a service.json", p.cli("config", "import", self.file("other", "{}"), code=1).stderr)

    def test_config_import_converts_the_settings_that_are_in_force(self):
        self.start(1)
        p, path = self.p, self.file("service.json", json.dumps({"cluster": {"peername": "a"}}))
        self.assertEqual(json.loads(p.cli("config", "import", path).stdout),
                         {"owner": {"replicas_min": -1, "replicas_max": -1}})
        out = p.cli("config", "import", path, CLUSTER_REPLICATIONFACTORMIN="2", CLUSTER_REPLICATIONFACTORMAX="3",
                    CLUSTER_IPFSHTTP_NODEMULTIADDRESS="/dns4/kubo/tcp/5001", CLUSTER_SECRET="hidden")
        self.assertEqual(json.loads(out.stdout),
                         {"owner": {"replicas_min": 2, "replicas_max": 3}, "kubo": [{"url": "http://kubo:5001"}]})
        self.assertEqual([line.split()[0] for line in out.stderr.split("\n\n")[0].splitlines()],
                         ["NEEDS", "CLUSTER_SECRET"])
        self.assertNotIn("hidden", out.stderr)
        out = p.cli("config", "import", path, CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS="/ip4/0.0.0.0/tcp/9094",
                    CLUSTER_RESTAPI_BASICAUTHCREDENTIALS="a:b")
        self.assertNotIn("needed no credentials", out.stderr)

    def test_config_import_carries_passwords_and_warns_of_what_matters(self):
        self.start(1)
        rest, proxy = servers.free_port(), servers.free_port()
        users = {"alice": "pass:w\u00f6rd", "b, ob": "hunter2", "long": "x" * 4096}
        service = {
            "cluster": {"follower_mode": False, "peername": "a", "dial_peer_timeout": "3s"},
            "api": {
                "restapi": {"http_listen_multiaddress": f"/ip4/127.0.0.1/tcp/{rest}",
                            "basic_auth_credentials": users | {"too long": "x" * 4097}},
                "ipfsproxy": {"listen_multiaddress": f"/ip4/127.0.0.1/tcp/{proxy}"},
            },
            "ipfs_connector": {"ipfshttp": {"unpin_disable": True}},
        }

        def convert():
            out = self.p.cli("config", "import", self.file("service.json", json.dumps(service)))
            self.assertNotIn("hunter2", out.stdout + out.stderr)
            return out.stdout, [line.split()[0] for line in out.stderr.split("\n\n")[0].splitlines()[1:]]

        config, important = convert()
        self.assertEqual(sorted(important), ["api.ipfsproxy", "api.restapi.basic_auth_credentials",
                                             "ipfs_connector.ipfshttp.unpin_disable"])
        p = self.serve("imported", config=self.file("config.json", config), ipfs_cluster_anonymous_owner="admin",
                       one_copy=False)
        anonymous = [servers.ask(rest, "GET", "/pins"), servers.ask(proxy, "POST", "/api/v0/pin/ls")]
        self.assertEqual([reply.status for reply in anonymous], [401, 200])
        pin_path = f"/pins/{cid_of(0)}"

        def ask(login, method="POST", path=pin_path, port=rest, **headers):
            headers["Authorization"] = "Basic " + base64.b64encode(login.encode()).decode()
            return servers.ask(port, method, path, headers=headers).status

        def answer(*args, **more):
            return until(lambda: (status := ask(*args, **more)) != 429 and status, "no guess was made lately")

        for user, password in users.items():
            self.assertEqual([answer(f"{user}:{guess}") for guess in ("no", password, "no")], [401, 200, 401])
        alice = f"alice:{users['alice']}"
        self.assertEqual([pin["cid"] for pin in p.ask("GET", "/v1/pins").json["pins"]], [cid_of(0)])
        self.assertEqual(answer(alice, path="/api/v0/pin/ls", port=proxy), 200)
        self.assertEqual(answer(f"alice:{p.key}"), 200)
        self.assertEqual([answer("alice:hunter2"), answer("eve:hunter2"), answer(alice, Origin="null")], [401] * 3)
        self.assertEqual([answer(alice, path="/ipfs/gc"), answer(alice, path="/token")], [403, 400])
        self.assertEqual(answer(alice, "GET", "/v1/pins", p.port), 401)
        until(lambda: [ask("alice:no") for _ in range(50)][-1] == ask(alice) == 429, "guessing is slowed down")

        del service["api"]["restapi"]["basic_auth_credentials"]
        self.assertIn("api.restapi", convert()[1])

    def test_bad_input(self):
        self.start(1)
        broken = Http(self, lambda *_: (200, {"X-Stream-Error": "datastore closed"}, b""))
        closed = f"http://user:hidden@127.0.0.1:{servers.free_port()}"
        for args, code, message in (
            ([], 2, "Name one source"),
            (["-", "--from-kubo", "x"], 2, "Name one source"),
            (["-", "--take", "--keep-existing"], 2, "cannot be combined"),
            (["-", "--peer-map", self.file("bad", "one-word")], 2, "on each line"),
            (["--from-psa", closed], 2, "requires --token-file"),
            ([str(self.here / "none")], 1, "Cannot open"),
            (["--from-ipfs-cluster", closed], 3, "Cannot read from http://127.0.0.1"),
            (["--from-ipfs-cluster", broken.url], 1, "datastore closed"),
            (["--from-store", str(self.p.dir)], 1, "Stop the source's server"),
        ):
            self.assertIn(message, self.p.cli("migrate", *args, code=code).stderr)
        export = lines([cluster_pin(cid_of(1))])
        out = self.p.cli("migrate", "-", stdin=export, PINFOLD_KEY=self.p.owner_key("bob"), code=1)
        self.assertIn("403", out.stderr)


class Transport(Base):
    def source(self, *faults):
        """An ipfs-cluster with three pins. Its listing first answers with each of `faults`."""
        self.start(1)
        self.listings = 0
        pins = lines(cluster_pin(cid_of(i)) for i in range(3)).encode()

        def answer(request, _):
            if request.path == "/peers":
                return 200, {}, lines([{"id": self.peers[0], "ipfs": {"id": self.ids[0]}}]).encode()
            self.listings += 1
            return faults[self.listings - 1] if self.listings <= len(faults) else (200, {}, pins)

        return Http(self, answer).url

    def assert_imports(self, url, **env):
        self.p.cli("migrate", "--from-ipfs-cluster", url, **env)
        self.assertEqual(sorted(pin["cid"] for pin in self.listing()), sorted(cid_of(i) for i in range(3)))

    def test_a_loopback_source_is_not_reached_through_a_proxy(self):
        proxy = Http(self, lambda *_: (403, {}, b""))
        self.assert_imports(self.source().replace("://", "://user:secret@"), http_proxy=proxy.url, no_proxy="")

    def test_a_multiaddr(self):
        self.assert_imports("/ip4/127.0.0.1/tcp/" + self.source().rsplit(":", 1)[1])

    def test_a_bad_gateway_is_retried(self):
        self.assert_imports(self.source((502, {"Retry-After": "Sun, 06 Nov 1994 08:49:37 GMT"}, b"x" * 9000)))
        self.assertEqual(self.listings, 2)

    def test_a_download_that_breaks_off_starts_again(self):
        partial = lines(cluster_pin(cid_of(i)) for i in range(10, 20)).encode()
        self.assert_imports(self.source((200, {"Content-Length": len(partial) + 1}, partial)))
        self.assertEqual(self.listings, 2)

    def test_permanent_errors_and_very_long_waits_are_not_retried(self):
        url = self.source((500, {}, b""), (429, {"Retry-After": "Fri, 31 Dec 9999 23:59:59 GMT"}, b""))
        for calls, status in enumerate((500, 429), 1):
            out = self.p.cli("migrate", "--from-ipfs-cluster", url, code=1)
            self.assertIn(f"HTTP {status}", out.stderr)
            self.assertEqual(self.listings, calls)


class Lists(Base):
    def test_exports_of_other_services(self):
        self.start(1)
        a, b, c, d = (cid_of(n) for n in "abcd")
        rows = [{"ipfs_pin_hash": a, "metadata": {"name": name, "keyvalues": {"n": 1}}} for name in ("one", "again")]
        rows += [{"ipfs_pin_hash": cid_of("gone"), "date_unpinned": CREATED, "padding": "x" * 600_000}] * 2
        out = self.p.cli("migrate", self.file("pinata.json", json.dumps({"count": 4, "rows": rows})))
        self.assertIn("marked as unpinned (2 entries", out.stderr)
        self.assertNotIn("migrate finish", out.stderr)
        table = self.file("a.csv", f"\ufeffMy files\r\nFile name;CID;Expires\r\ntwo;{b};2091-01-02 03:04 +0100\r\n")
        self.assertEqual(self.migrate(table), {"read": 1, "added": 1})
        self.assertEqual(self.migrate(table), {"read": 1, "unchanged": 1})
        self.migrate("-", stdin=json.dumps({"ok": True, "value": [{"cid": c, "pin": {"name": "three"}}]}, indent=1))
        self.migrate("-", stdin=lines([{"root": {"/": d}}]))
        self.assertEqual({(pin["cid"], pin.get("name"), str(pin.get("meta", ""))) for pin in self.listing()},
                         {(a, "one", "{'n': '1'}"), (a, "again", "{'n': '1'}"),
                          (b, "two", ""), (c, "three", ""), (d, None, "")})
        self.assertEqual(self.get(b)["expires"], "2091-01-02T02:04:00.000Z")
        ambiguous = self.p.cli("migrate", "-", stdin=f"cid,expires\n{cid_of('e')},01/02/2091\n", code=1)
        self.assertEqual(("refused: line 2: expires" in ambiguous.stderr, len(self.listing())), (True, 5))
        for empty in "", "\n# nothing\n", "[]", "cid,size\n":
            self.assertIn("no pins", self.p.cli("migrate", self.file("empty", empty), code=1).stderr)

    def test_a_written_pin_is_the_same_on_each_way_in(self):
        self.start(1)
        pin = {"cid": cid_of(1), "name": "Minutes", "gateway": "off", "ttl": "30d", "copies": "2-3", "zone": "eu"}
        export = self.file("pins.jsonl", lines([pin]))
        self.p.stop()
        self.p.cli("store", "import", export, "--data", str(self.p.dir), "--owner", "imported")
        self.p.start().await_nodes(1)
        self.migrate(export, "--owner", "migrated")
        self.p.cli("pin", "add", "-", "--owner", "added", stdin=lines([pin]))
        for owner in "imported", "migrated", "added":
            [got] = self.listing("--owner", owner)
            days = round((datetime.datetime.fromisoformat(got["expires"]).timestamp() - time.time()) / 86400)
            self.assertEqual((got["meta"], days, got["replicas"], got["zones"]),
                             ({"pinfold.gateway": "off"}, 30, {"min": 2, "max": 3}, ["eu"]), owner)
        said = self.p.cli("migrate", "-", stdin=lines([{"cid": cid_of(2), "colour": "red"}])).stderr
        self.assertIn('ignored the field "colour"', said)
        for wrong in {"gateway": "no"}, {"ttl": "soon"}, {"ttl": "1d", "expires": "2091-01-02"}:
            self.assertIn(next(iter(wrong)), self.p.cli("migrate", "-", stdin=lines([pin | wrong]), code=1).stderr)

    def test_an_export_keeps_its_expiry_and_an_import_without_nodes_warns(self):
        self.start(1)
        export = self.file("export", lines([cluster_pin(cid_of(1), expire_at="2091-01-02 03:04:05+0100")]))
        self.assertEqual(self.migrate(export), {"read": 1, "added": 1})
        self.assertEqual(self.get(cid_of(1))["expires"], "2091-01-02T02:04:05.000Z")
        for args, warns in ((), True), (("--peer-map", self.map), False):
            out = self.p.cli("store", "import", export, "--data", str(self.here / "offline"), *args)
            self.assertEqual("fetched again" in out.stderr, warns)


class PinningServices(Base):
    START = datetime.datetime(2024, 1, 1, tzinfo=datetime.UTC)

    def service(self, ages, page=25, inclusive=False, shuffled=False, refuse=lambda _: None):
        """Pin i is `ages[i]` seconds old, and every tenth has failed.  `page` caps the limit; None does not."""
        self.ages, self.queries = ages, []

        def answer(request, _):
            query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(request.path).query))
            self.queries.append(query)
            if refusal := refuse(query):
                return refusal[0], {}, json.dumps({"error": {"reason": "NO", "details": refusal[1]}}).encode()
            after, before = (datetime.datetime.fromisoformat(query.get(name, f"{year}-01-01T00:00:00Z"))
                             for name, year in (("after", 1970), ("before", 2200)))
            found = [{"requestid": f"r{i}", "status": "pinned" if i % 10 else "failed", "created": at.isoformat(),
                      "pin": {"cid": cid_of(i)}}
                     for i, at in enumerate(self.START - datetime.timedelta(seconds=age) for age in ages)
                     if after < at < before or (inclusive and at in (after, before))]
            found = [pin for pin in found if pin["status"] in query["status"].split(",")]
            found.sort(key=lambda pin: pin["pin"]["cid"] if shuffled else pin["created"], reverse=True)
            results = found[:page or int(query["limit"])] or None
            return 200, {}, json.dumps({"count": len(found), "results": results}).encode()

        return "--from-psa", Http(self, answer).url, "--token-file", self.file("token", "secret")

    def test_imperfect_services(self):
        def strict(query):
            return (400, "one status, 100 results") if "," in query["status"] or int(query["limit"]) > 100 else None

        self.start(1)
        ages = [i // 3 for i in range(200)]
        for n, options in ((200, {"inclusive": True}), (200, {"shuffled": True}), (200, {"refuse": strict}),
                           (200, {"inclusive": True, "shuffled": True}),
                           (2500, {"inclusive": True, "shuffled": True, "page": None})):
            with self.subTest(options):
                source = self.service(ages + [7] * (n - 200), **options)
                out = self.p.cli("migrate", "--json", "--dry-run", *source)
                self.assertEqual(json.loads(out.stdout)["added"], n)
                self.assertIn(f"{n // 10} of the pins had failed", out.stderr)
                self.assertLess(len(self.queries), 100)

    def test_the_services_reason_is_shown(self):
        self.start(1)
        for status in 400, 403:
            reason = "This account has moved to a plan that does not include the pinning service API"
            source = self.service([], refuse=lambda _, refusal=(status, reason): refusal)
            self.assertIn(reason, self.p.cli("migrate", *source, code=1).stderr)

    def test_a_run_resumes_where_the_last_one_failed(self):
        self.start(1)
        faults = {2: (502, "retried"), 5: (500, "fatal")}
        source = self.service(list(range(200)), refuse=lambda _: faults.get(len(self.queries)))
        self.assertIn("fatal", self.p.cli("migrate", *source, code=1).stderr)
        imported = len(self.listing())
        self.ages.append(-5)
        self.assertEqual(self.migrate(*source), {"read": 201, "unchanged": imported, "added": 201 - imported})
        self.assertEqual(self.queries[5], self.queries[4])
        self.assertEqual(list(self.here.rglob("migrate-*")), [])


class Resume(Base):
    """The command is killed when its first batch is stored. The server is killed too, and both run again."""

    N = 1500

    def kill_and_resume(self, *args, stdin=""):
        batches = []

        def relay(request, body):
            reply = servers.ask(self.p.port, request.command, request.path, body or None, dict(request.headers))
            batches.extend([1] * (request.path == "/v1/migration/pins"))
            if len(batches) == 1 and request.path == "/v1/migration/pins":
                self.assertEqual(reply.status, 200)
                process.kill()
            return reply.status, {"Pinfold-Protocol": reply.headers["Pinfold-Protocol"]}, reply.body

        proxy = Http(self, relay)
        with open(self.file("stdin", stdin)) as source:
            process = subprocess.Popen(
                [servers.PROGRAM, "migrate", *args], stdin=source, env=self.p.env(PINFOLD_SERVER=proxy.url)
            )
        self.assertEqual(process.wait(servers.PATIENCE), -signal.SIGKILL)
        self.p.kill()
        self.p.start()
        self.p.await_nodes()
        counts = self.migrate(*args, stdin=stdin)
        self.assertEqual((set(counts), counts["added"] + counts["unchanged"]), ({"read", "added", "unchanged"}, self.N))
        self.assertEqual(self.migrate(*args, "--verify", stdin=stdin), {"read": self.N, "unchanged": self.N})

    def export(self):
        self.start(1)
        return lines(cluster_pin(cid_of(i), self.peers) for i in range(self.N))

    def test_file(self):
        self.kill_and_resume(self.file("export", self.export()), "--peer-map", self.map)

    def test_stdin(self):
        export = self.export()
        self.kill_and_resume("-", "--peer-map", self.map, stdin=export)

    def test_ipfs_cluster(self):
        bodies = {
            "/allocations?filter=all": self.export(),
            "/peers": lines([{"id": self.peers[0], "ipfs": {"id": self.ids[0]}}]),
        }
        login = "Basic " + base64.b64encode(b"me:secret").decode()
        cluster = Http(
            self, lambda r, _: (200 if r.headers["Authorization"] == login else 401, {}, bodies[r.path].encode())
        )
        self.kill_and_resume("--from-ipfs-cluster", cluster.url.replace("//", "//me:secret@"))

    def test_kubo(self):
        self.start(1)
        for i in range(self.N):
            self.hold(0, cid_of(i))
        self.kill_and_resume("--from-kubo", self.nodes[0].url)

    def test_pinning_service(self):
        """Pages end among pins of the same second, CIDs repeat, and the third request gets 429."""
        self.start(1)
        start, calls = datetime.datetime(2024, 1, 1, tzinfo=datetime.UTC), []
        pins = [(start - datetime.timedelta(seconds=i // 7), i) for i in range(self.N)]

        def answer(request, _):
            calls.append(request.path)
            if request.headers["Authorization"] != "Bearer secret" or len(calls) == 3:
                return (429, {"Retry-After": 1}, b"") if len(calls) == 3 else (401, {}, b"")
            query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(request.path).query))
            before = datetime.datetime.fromisoformat(query.get("before", "2100-01-01T00:00:00Z"))
            found = [
                {
                    "requestid": f"r{i}",
                    "status": "pinned",
                    "created": at.isoformat(),
                    "delegates": [],
                    "pin": {"cid": cid_of(i // 2), "name": f"n{i}"},
                }
                for at, i in pins
                if at < before
            ]
            return 200, {}, json.dumps({"count": len(found), "results": found[:200]}).encode()

        self.kill_and_resume("--from-psa", Http(self, answer).url, "--token-file", self.file("token", "secret\n"))
        self.assertEqual(calls[2], calls[3])
        self.assertEqual({pin["name"] for pin in self.listing()}, {f"n{i}" for i in range(self.N)})

    def from_store(self, options, source):
        self.N = 24  # with this much metadata, a batch holds about ten pins
        self.make_nodes(2)
        self.p = old = self.serve("old", **options)
        alice = old.owner_key("alice")
        old.cli("owner", "set", "alice", "--max-pins", "5000")
        old.cli("peer", "set", self.ids[1], "--zone", "eu", "--tag", "ssd")
        old.cli(
            "pin",
            "add",
            "-",
            "--tag",
            "red",
            "--zone",
            "eu",
            "--priority",
            "7",
            "--ttl",
            "30d",
            "--meta",
            "note=" + "x" * 12000,
            PINFOLD_KEY=alice,
            stdin="\n".join(cid_of(i) for i in range(self.N)),
        )
        self.await_pinned(self.N, "--owner", "alice")
        fields = ("cid", "meta", "tags", "zones", "priority", "expires")
        expected, before = sorted([pin[f] for f in fields] for pin in self.listing("--owner", "alice")), self.held()
        old.stop()
        self.p = self.serve()
        self.kill_and_resume("--from-store", source or str(old.dir))
        self.await_pinned(self.N, "--key", alice)
        self.assertEqual(sorted([pin[f] for f in fields] for pin in self.listing("--key", alice)), expected)
        self.assertIn("5000", self.p.cli("owner", "show", "alice").stdout)
        self.assertEqual(self.held(), before)
        self.p.cli("migrate", "finish")
        self.p.cli("pin", "rm", cid_of(0), PINFOLD_KEY=alice)
        until(lambda: self.holders(cid_of(0)) == 0, "the old server's pin is unpinned")

    def test_embedded_store(self):
        self.from_store({}, None)

    def test_cql_store(self):
        scylla = servers.FakeScylla()
        self.addCleanup(scylla.stop)
        config = self.file(
            "old.json",
            json.dumps(
                {
                    "store": {
                        "kind": "scylla",
                        "scylla": {
                            "hosts": ["127.0.0.1"],
                            "port": scylla.port,
                            "replication": "{'class': 'SimpleStrategy', 'replication_factor': 1}",
                        },
                    }
                }
            ),
        )
        self.from_store({"config": config, "planner_sweep_interval": "1h", "worker_compare": "1h"}, config)


if __name__ == "__main__":
    servers.main()
