"""The default number of copies, 1-2."""
import json
import os

from servers import Kubos, Pinfold, Story, ask, cid_of, free_port, main, peer_id, until
from uploads import FILE, FORM, form


def replicas(low, high):
    return {"min": low, "max": high}


class Installation(Story):
    def start(self, nodes, **options):
        p = Pinfold(self.dir / self._testMethodName, [node.url for node in nodes], one_copy=False, **options)
        self.addCleanup(p.kill)
        return p.start().settle(len(nodes))

    def fakes(self, n):
        return [self.fake("--id", peer_id(str(i))) for i in range(n)]

    def pinned(self, p, pin, copies):
        def shown():
            return p.ask("GET", f"/v1/pins/{pin}").json

        return until(lambda: (now := shown())["pinned_copies"] == copies and now, f"it has {copies} copies")


class RealNodes(Installation):
    def test_uploads_survive_the_death_of_one_of_three_nodes(self):
        nodes = Kubos(self.dir, 3).nodes
        p = self.start(nodes)
        files = [os.urandom(2000) for _ in range(9)]
        pins = [p.ask("POST", "/v1/add", raw=form([("f", FILE, data)]), headers=FORM).json for data in files]
        until(lambda: all(p.status(pin["id"]) == "pinned" for pin in pins), "all are pinned")
        p.settle()
        max(nodes, key=lambda node: len(node.pins())).kill()
        for pin, data in zip(pins, files, strict=True):
            self.assertEqual(p.ask("GET", f"/v1/pins/{pin['id']}/content").body, data)


class Placement(Installation):
    def test_one_node_is_quiet_and_a_second_one_gets_a_copy(self):
        first, second = self.fakes(2)
        p = self.start([first], planner_sweep_interval="1h", planner_recheck="1h")
        pin = p.pin(cid_of("quiet"))
        shown = self.pinned(p, pin, 1)
        self.assertEqual((shown["status"], shown["replicas"]), ("pinned", replicas(1, 2)))
        self.assertNotIn("missing_copies", shown)
        drift = p.ask("GET", "/v1/drift").json
        self.assertEqual((drift["missing"], drift["unplaced"], drift["surplus"]), (0, 0, 0))
        self.assertNotIn("peer", p.ask("GET", f"/pins/{pin}").json["info"]["status_details"])
        until(lambda: p.copy_gauges() == {"desired": 1, "actual": 1}, "the gauges show one copy and no drift")
        self.assertNotIn("warning", p.cli("pin", "add", cid_of("no warning")).stderr)
        self.assertIn("No node can take 1 ", p.cli("pin", "add", cid_of("warning"), "--copies", "2-3").stderr)
        p.stop()
        p.command += ["--kubo", second.url]
        self.pinned(p.start(), pin, 2)

    def test_a_copy_leaves_its_zone_for_one_with_a_single_node(self):
        nodes = self.fakes(2)
        p = self.start(nodes)
        for i, zone in enumerate("ab"):
            p.cli("node", "set", peer_id(str(i)), "--zone", zone)
        cid = cid_of("moves")
        pin = p.pin(cid)
        self.pinned(p, pin, 2)
        self.assertEqual(p.ask("PATCH", f"/v1/pins/{pin}", {"zones": ["b"]}).status, 200)
        until(lambda: [cid in node.pins() for node in nodes] == [False, True], "only zone b has it")
        p.settle()


class Caps(Installation):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.nodes = Kubos(cls.dir, 1).nodes

    def setUp(self):
        self.cluster_port = free_port()
        self.p = self.start(self.nodes, ipfs_cluster_listen=f"127.0.0.1:{self.cluster_port}")
        self.key = self.p.owner_key("acme")
        self.p.cli("policy", "set", "-", "--owner", "acme", stdin=json.dumps({"max_replicas": 1}))

    def create(self, name, **fields):
        return self.p.ask("POST", "/v1/pins", {"cid": cid_of(name), **fields}, self.key)

    def test_the_default_stays_within_the_cap(self):
        self.assertEqual(self.create("v1").json["replicas"], replicas(1, 1))
        made = self.p.ask("POST", "/pins", {"cid": cid_of("psa")}, self.key).json["requestid"]
        made = self.p.ask("POST", f"/pins/{made}", {"cid": cid_of("replacement")}, self.key).json["requestid"]
        self.assertEqual(self.p.ask("GET", f"/v1/pins/{made}", key=self.key).json["replicas"], replicas(1, 1))
        self.p.cli("auth", "can-i", "pins:write", cid_of("asked"), PINFOLD_KEY=self.key)
        added = self.p.ask("POST", "/v1/add", key=self.key, raw=form([("f", FILE, b"upload")]), headers=FORM)
        self.assertEqual(added.json["replicas"], replicas(1, 1))
        path = f"/pins/ipfs/{cid_of('cluster')}?replication-min=1"
        made = ask(self.cluster_port, "POST", path, headers={"Authorization": f"Bearer {self.key}"})
        self.assertEqual(made.json["replication_factor_max"], 1)
        self.assertNotIn("forbidden", self.p.cli("audit", "ls", "--owner", "acme", "--json").stdout)
        self.p.cli("policy", "set", "-", "--owner", "acme", stdin=json.dumps({"max_replicas": 3}))
        self.p.cli("owner", "set", "acme", "--copies", "2-5")
        self.assertEqual(self.create("owner").json["replicas"], replicas(2, 3))

    def test_an_explicit_count_and_a_minimum_are_not_lowered(self):
        self.assertEqual(self.create("explicit", replicas=replicas(1, 2)).status, 403)
        self.p.cli("owner", "set", "acme", "--copies", "2-3")
        self.assertEqual(self.create("minimum").status, 403)
        until(lambda: "forbidden" in self.p.cli("audit", "ls", "--owner", "acme", "--json").stdout, "it is audited")


main()
