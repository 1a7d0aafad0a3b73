"""peer_up, the per-prefix gauges and `pinfold slo` on a running server."""
import json
import re

from distributed import Member, Worker
from servers import FakeScylla, Pinfold, Story, cid_of, free_port, main, until


def series(pinfold, name):
    """Returns {label value: sample value} for a metric with at most one label."""
    text = pinfold.ask("GET", "/metrics").body.decode()
    return {label: int(value) for label, value in re.findall(rf'^{name}(?:{{\w+="(.*)"}})? (\d+)$', text, re.M)}


class Objectives(Story):
    def start(self, *urls, **options):
        pinfold = Pinfold(self.dir / self._testMethodName, urls, **options).start()
        self.addCleanup(pinfold.stop)
        return pinfold

    def test_peer_up_follows_the_node(self):
        kubo, never_up = self.fake(), f"http://127.0.0.1:{free_port()}"
        pinfold = self.start(kubo.url, never_up)
        peer = until(pinfold.peers, "the node has joined")[0]["id"]
        until(lambda: series(pinfold, "peer_up") == {peer: 1, never_up: 0}, "one node is up")
        kubo.stop()
        until(lambda: series(pinfold, "peer_up") == {peer: 0, never_up: 0}, "both nodes are down")
        self.fake("--port", str(kubo.port))
        until(lambda: series(pinfold, "peer_up") == {peer: 1, never_up: 0}, "the node is back")

    def test_prefix_gauges_add_up_and_survive_a_restart(self):
        kubo = self.fake()
        pinfold = self.start(kubo.url, planner_sweep_interval="500ms")
        pins = [pinfold.pin(cid_of(n)) for n in range(30)]
        until(lambda: all(pinfold.status(pin) == "pinned" for pin in pins), "all are pinned")
        kubo.fault("fail", on="pin/add", text="context deadline exceeded")
        pinfold.pin(cid_of("one failing copy and two without a peer"), replicas={"min": 3, "max": 3})

        def settled():
            desired = series(pinfold, "cluster_prefix_desired")
            drifted = {prefix: n for prefix, n in series(pinfold, "cluster_prefix_drifted").items() if n}
            return sum(desired.values()) == 33 and list(drifted.values()) == [3] and (desired, drifted)

        before = until(settled, "one prefix has three drifted copies")
        pinfold.stop()
        pinfold.start()
        until(lambda: settled() == before, "a sweep has restored the counts")

    def test_slo_reports_met_and_breached_objectives(self):
        kubo = self.fake()
        pinfold = self.start(kubo.url)

        def statuses():
            return {o["name"]: o["status"] for o in json.loads(pinfold.cli("slo", "--json").stdout)["objectives"]}

        idle = ["pin_latency", "assign_latency", "drift", "hot_prefix", "gateway_availability"]
        self.assertEqual(statuses(), dict.fromkeys(idle, "no_data") | {"api_availability": "met"})
        self.assertEqual(pinfold.ask("GET", "/v1/slo", key=pinfold.owner_key("alice")).status, 403)
        for n in range(25):
            pinfold.pin(cid_of(n))
        busy = dict.fromkeys(statuses(), "met") | {"gateway_availability": "no_data"}
        until(lambda: statuses() == busy and "25 pins" in pinfold.cli("slo").stdout, "all with data are met")
        self.assertRegex(pinfold.cli("slo", "--check").stdout, r"Request to pinned, p95 +met +[\d.]+ s +60 s +25 pins")


class TwoServers(Story):
    def setUp(self):
        self.home = self.dir / self._testMethodName
        scylla = FakeScylla("--nodes", 1, "--replicas", 1, "--strict")
        self.addCleanup(scylla.stop)
        self.members = []
        for i in range(2):
            member = Member(self.home / f"server{i}", self.members[0] if i else None, scylla_hosts="127.0.0.1",
                            scylla_port=scylla.port, planner_poll="1s", planner_sweep_interval="1h",
                            ttl_scan_interval="1m", peer_suspect_after="5m", peer_down_after="10m",
                            scylla_replication="{'class': 'NetworkTopologyStrategy', 'replication_factor': 1}")
            self.members.append(member.start())
            self.addCleanup(member.kill)
        until(lambda: all(len(member.members()) == 2 for member in self.members), "the servers know each other")
        self.kubo = self.fake()
        self.key = self.members[0].owner_key("ops", "worker")

    def start_worker(self, member):
        worker = Worker(self.home / "worker", [member.url], self.key, [self.kubo.url], worker_compare="1h").start()
        self.addCleanup(worker.kill)
        until(lambda: any(peer["up"] for peer in member.peers()), "the node is up")
        return worker

    def test_every_server_reports_the_objectives_of_all(self):
        self.start_worker(self.members[0])
        pins = [self.members[0].pin(cid_of(n)) for n in range(16)]
        until(lambda: all(self.members[0].status(pin) == "pinned" for pin in pins), "all are pinned")

        def counts(member):
            return [o["count"] for o in member.ask("GET", "/v1/slo").json["objectives"][:3]]

        until(lambda: [counts(member) for member in self.members] == [[16] * 3] * 2, "both count every pin")
        report = self.members[1].ask("GET", "/v1/slo").json
        self.assertEqual((report["servers"], report["complete"]), (2, True))
        requests = self.members[1].ask("GET", "/v1/slo").json["objectives"][4]["count"]
        counted = [series(member, "availability_requests_total")["api_availability"] for member in self.members]
        self.assertEqual(requests, sum(counted))
        self.members[1].kill()
        self.assertIn("These figures are incomplete", self.members[0].cli("slo").stdout)

    def test_every_server_gives_the_same_number_of_copies(self):
        self.start_worker(self.members[0])
        for n in range(15):  # twice the copies of one server cannot be odd
            self.members[0].pin(cid_of(n))
        exact = {"pinned": 15, "missing": 0, "estimated": False}
        until(lambda: [member.ask("GET", "/v1/summary").json.get("copies") for member in self.members] == [exact] * 2,
              "both give the sum")
        self.assertRegex(self.members[1].cli("status").stdout, r"\ncopies +15 pinned, 0 missing")

    def test_node_metrics_do_not_follow_the_worker_to_another_server(self):
        def exporters():
            return [bool(series(member, "peer_used_bytes")) for member in self.members]

        def failures():
            return [series(member, "worker_failures_total")["ipfs"] for member in self.members]

        worker = self.start_worker(self.members[0])
        before = until(lambda: sum(exporters()) == 1 and exporters(), "one server exports the node")
        self.kubo.fault("fail", on="pin/add", text="broken")
        pin = self.members[0].pin(cid_of("fails"))
        until(lambda: sum(failures()) >= 2, "failures are counted")
        counted = failures()
        worker.stop()
        self.kubo.fault("none")
        self.start_worker(self.members[1])
        self.members[0].ask("POST", f"/v1/pins/{pin}/retry")
        until(lambda: self.members[0].status(pin) == "pinned", "the new worker pins it")
        self.assertTrue(all(now >= old for now, old in zip(failures(), counted, strict=True)), (counted, failures()))
        until(lambda: exporters() == before, "the same server exports the node")


main()
