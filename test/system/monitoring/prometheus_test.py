"""Prometheus scrapes a running server and evaluates the rules and panel queries in deploy/.

The rules run with every window shortened to a few seconds. ShortLimits also lowers the latency limits;
RealLimits keeps them, so its slow Kubo takes over a minute per pin.
"""
import itertools
import json

from distributed import Member, Nats, NatsClient, Worker, paused
from prometheus import DEPLOY, Prometheus
from servers import (
    FakeKubo,
    FakeScylla,
    Kubos,
    Pinfold,
    Story,
    cid_of,
    free_port,
    main,
    peer_id,
    until,
)


def panel_queries():
    dashboard = json.loads((DEPLOY / "grafana/pinfold.json").read_text())
    return {target["expr"].replace("$job", "pinfold").replace("$window", window).replace("$__rate_interval", "4s")
            .replace("$instance", ".*")
            for panel in dashboard["panels"] for target in panel.get("targets", []) for window in ("5m", "30m")}


class Monitored(Story):
    limits: dict[str, str] = {}

    @classmethod
    def monitor(cls, kubo_url, **options):
        cls.pinfold = Pinfold(cls.dir, [kubo_url], **options).start()
        cls.addClassCleanup(cls.pinfold.stop)
        cls.prometheus = Prometheus(cls.dir / "prometheus", cls.pinfold, cls.limits)
        cls.addClassCleanup(cls.prometheus.stop)
        cls.numbers = itertools.count()
        until(cls.prometheus.is_scraping, "Prometheus scrapes the server")

    def pin_new_content(self, n=5):
        for _ in range(n):
            self.pinfold.pin(cid_of(next(self.numbers)))

    def wait_until_firing(self, *names, load=lambda: None, patience=120):
        """Calls load() until each alert has fired, and returns the alerts by name."""
        seen = {}

        def all_fired():
            load()
            seen.update(self.prometheus.firing())
            return set(names) <= set(seen)

        until(all_fired, f"{names} fire", patience, every=0.2)
        return seen

    def wait_until_resolved(self, *names, load=lambda: None):
        def resolved():
            load()
            return not self.prometheus.query(f'ALERTS{{alertname=~"{"|".join(names)}"}}')

        until(resolved, f"{names} resolve", every=0.2)


class ShortLimits(Monitored):
    limits = {'"5m"} > 60': '"5m"} > 1', '"5m"} > 30': '"5m"} > 1'}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.kubo = FakeKubo("--room", str(2**40))
        cls.monitor(cls.kubo.url, worker_max_fetches="100")

    def test_1_an_idle_service_raises_no_alert(self):
        until(lambda: self.prometheus.query('ALERTS{alertname="PinfoldBackupOld"}'), "the lack of a backup is noticed")
        self.pinfold.cli("store", "backup", str(self.dir / "backup"), "--data", str(self.pinfold.dir))
        until(lambda: self.prometheus.query("count_over_time(slo:burn_rate[1m]) >= 3"), "the rules have run")
        until(lambda: not self.prometheus.query("ALERTS"), "no alert is pending or firing")

    def test_2_every_rule_and_panel_query_returns_data(self):
        empty = {expr for expr in panel_queries() if "worker_connected" not in expr}  # SeveralServers has a worker
        for rule in self.prometheus.rules():
            if rule["type"] == "recording":
                labels = ",".join(f'{k}="{v}"' for k, v in rule.get("labels", {}).items())
                empty.add(f"{rule['name']}{{{labels}}}")
        self.assertGreater(len(empty), 50)
        self.addCleanup(self.pinfold.unpin, self.pinfold.pin(cid_of("needs attention"), replicas={"min": 2, "max": 2}))

        def all_returned_data():
            self.pin_new_content()
            empty.difference_update([expr for expr in empty if self.prometheus.query(expr)])
            return not empty

        try:
            until(all_returned_data, "every query has returned data", every=0.5)
        except AssertionError:
            self.fail(f"no data: {sorted(empty)}")
        self.assertEqual([rule for rule in self.prometheus.rules() if rule["health"] != "ok"], [])
        self.assertEqual(self.prometheus.get("label/job/values", **{"match[]": "cluster_pin_desired"}), ["pinfold"])

    def test_3_a_slow_kubo_fires_the_latency_alerts(self):
        alerts = "PinLatencyHighP95", "AssignLatencyHighP95"
        self.kubo.fault("slow", on="pin/add", ms=1500)
        self.wait_until_firing(*alerts, load=self.pin_new_content)
        self.kubo.fault("none")
        self.wait_until_resolved(*alerts, load=self.pin_new_content)

    def test_4_one_hot_cid_fires_hot_partition(self):
        def request_the_same_cid():
            for _ in range(10):
                self.pinfold.unpin(self.pinfold.pin(cid_of("hot")))

        alert = self.wait_until_firing("HotPartition", load=request_the_same_cid)["HotPartition"]
        self.assertEqual(alert["labels"]["mh_prefix"],
                         json.loads(self.pinfold.cli("buckets", "--json").stdout)["buckets"][0]["prefix"])
        self.wait_until_resolved("HotPartition", load=self.pin_new_content)

    def test_5_a_stopped_kubo_fires_the_node_and_drift_alerts(self):
        alerts = "PinfoldNodeDown", "GlobalDriftTooHigh"
        self.wait_until_resolved(*alerts)
        self.pinfold.cli("node", "set", "1", "--name", "rack-7")
        until(lambda: self.prometheus.query("peer_name_info"), "the name is scraped")
        self.kubo.stop()
        self.pin_new_content(30)
        fired = self.wait_until_firing(*alerts)
        self.assertEqual(fired["PinfoldNodeDown"]["labels"]["peer"], self.pinfold.peers()[0]["id"])
        self.assertEqual(fired["PinfoldNodeDown"]["annotations"]["description"], "Node rack-7 does not answer.")
        self.assertIn(self.kubo.url, self.pinfold.cli("status").stdout)  # as its runbook says
        self.fake("--port", str(self.kubo.port), "--room", str(2**40))
        self.wait_until_resolved(*alerts)


class RealLimits(Monitored):
    def test_a_kubo_that_takes_over_a_minute_fires_the_latency_alerts(self):
        alerts = "PinLatencyHighP95", "AssignLatencyHighP95"
        kubo = self.fake("--room", str(2**40))
        self.monitor(kubo.url, worker_max_fetches="1000")
        kubo.fault("slow", on="pin/add", ms=61000)
        batches = iter(range(20))
        self.wait_until_firing(*alerts, load=lambda: next(batches, None) is None or self.pin_new_content(),
                               patience=300)
        self.wait_until_resolved(*alerts)


class RealKubo(Monitored):
    def test_a_killed_kubo_fires_the_node_and_drift_alerts(self):
        alerts = "PinfoldNodeDown", "GlobalDriftTooHigh"
        (kubo,) = Kubos(self.dir, 1).nodes
        self.monitor(kubo.url)
        pin = self.pinfold.pin(kubo.put_block(b"content"))
        until(lambda: self.pinfold.status(pin) == "pinned", "it is pinned")
        self.wait_until_resolved(*alerts)
        kubo.kill()
        self.wait_until_firing(*alerts)
        kubo.boot()
        self.wait_until_resolved(*alerts)


# The simulated database is slow, and no node may count as down because the machine is busy.
GENTLE = {"planner_poll": "1s", "planner_sweep_interval": "20s", "planner_recheck": "5s", "ttl_scan_interval": "1m",
          "peer_suspect_after": "5m", "peer_down_after": "10m"}


class SeveralServers(Monitored):
    """Two servers, a worker with two nodes, and NATS."""

    PINS = 24

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        scylla = FakeScylla("--nodes", 1, "--replicas", 1, "--strict")
        cls.addClassCleanup(scylla.stop)
        cls.scylla = scylla
        cls.nats = Nats(cls.dir)
        cls.addClassCleanup(cls.nats.stop)
        cls.members = []
        for i in range(2):
            member = Member(cls.dir / f"server{i}", cls.members[0] if i else None, cls.nats.urls,
                            scylla_hosts="127.0.0.1", scylla_port=scylla.port, **GENTLE,
                            scylla_replication="{'class': 'NetworkTopologyStrategy', 'replication_factor': 1}")
            cls.members.append(member.start())
            cls.addClassCleanup(member.kill)
        cls.pinfold = cls.members[0]
        until(lambda: all(len(member.members()) == 2 for member in cls.members), "the servers know each other")
        cls.kubos = [FakeKubo("--id", peer_id(name), "--room", str(2**40)) for name in "ab"]
        cls.worker_port = free_port()
        cls.worker = Worker(cls.dir / "worker", [member.url for member in cls.members],
                            cls.pinfold.owner_key("ops", "worker"), [kubo.url for kubo in cls.kubos], cls.nats.urls,
                            worker_metrics_listen=f"127.0.0.1:{cls.worker_port}", worker_compare="1h",
                            worker_heartbeat_timeout="20s").start()
        cls.addClassCleanup(cls.worker.kill)
        cls.prometheus = Prometheus(cls.dir / "prometheus", cls.pinfold, {}, [cls.members[1].port], [cls.worker_port],
                                    interval="1500ms")  # also the timeout, and a scrape may wait 500 ms for the store
        cls.addClassCleanup(cls.prometheus.stop)
        until(cls.prometheus.is_scraping, "Prometheus scrapes")
        cls.pinfold.settle(2)

    def value(self, expr):
        found = self.prometheus.query(expr)
        return float(found[0]["value"][1]) if len(found) == 1 else None

    def totals_equal_those_of(self, member):
        desired = 2 * self.PINS + 3
        expected = {
            "job:cluster_pin_desired:sum": desired,
            "job:cluster_pin_actual:sum": desired - 1,
            "job:server_serving:max": 1,
            'job_reason:cluster_pin_drifted:sum{reason="missing"}': 1,
            'job_reason:cluster_pin_drifted:sum{reason="surplus"}': 0,
            "job:cluster_unpins_held_back:sum": 0,
            "job:store_pins:max": self.PINS + 1,
            "slo:persistent_drift_ratio": 1 / desired,
            "sum(cluster_prefix_desired)": desired,
            "sum(cluster_shards_owned)": 64,
            "count(peer_up == 1)": 2,
        }
        recorded = {rule["name"] for rule in self.prometheus.rules() if rule["name"].startswith("job")}
        self.assertLessEqual(recorded, {expr.split("{")[0] for expr in expected})

        def from_the_api():
            drift = member.ask("GET", "/v1/drift").json
            peers = member.ask("GET", "/v1/peers?copies=true").json["peers"]
            pinned = sum(peer["copies"]["pinned"] for peer in peers)
            wanted = pinned + drift["missing"]
            return [wanted, pinned, int(member.is_ready()), drift["missing"], drift["surplus"], drift["held_back"],
                    len(member.ask("GET", "/v1/pins?limit=1000").json["pins"]), drift["missing"] / wanted, wanted,
                    sum(server["shards"] for server in member.members()), sum(peer["up"] for peer in peers)]

        for source in (lambda: [self.value(expr) for expr in expected], from_the_api):
            try:
                until(lambda read=source: read() == list(expected.values()), "the totals are right", every=1)
            except AssertionError:
                self.assertEqual(dict(zip(expected, source(), strict=True)), expected)

    def test_1_the_totals_describe_the_whole_service(self):
        until(lambda: self.value("count(up == 1)") == 3, "all three are scraped")
        for n in range(self.PINS):
            self.members[n % 2].pin(cid_of(n), replicas=2)
        self.pinfold.pin(cid_of("no node for the third copy"), replicas={"min": 3, "max": 3})
        for member in self.members:
            self.totals_equal_those_of(member)
        self.assertEqual(self.value(f"count(cluster_pin_desired > 0 < {2 * self.PINS})"), 2)
        self.assertGreaterEqual(self.value('worker_attempts_total{job="pinfold", role="worker", result="pinned"}'),
                                2 * self.PINS + 2)  # an assignment may be repeated
        (panel,) = {expr for expr in panel_queries() if "worker_connected" in expr}
        self.assertEqual(self.value(panel), 1)
        cluster_alerts = "Pinfold(Server|Worker|Nats|Node)Down", "PinfoldShardsUncovered", "PinfoldWorkerDisconnected"
        self.wait_until_resolved(*cluster_alerts, "PinfoldDeadLetters", "PinfoldDown")

    def test_2_a_refused_message_and_a_dead_nats_fire_their_alerts(self):
        with NatsClient(self.nats.urls[0]) as client:
            client.request("pin.status.3.1", b"{broken")
        self.wait_until_firing("PinfoldDeadLetters")
        self.pinfold.cli("bus", "dlq", "drop", "--all", "--nats", self.nats.urls[0])
        self.wait_until_resolved("PinfoldDeadLetters")
        self.nats.run("kill", 1)
        until(lambda: self.value('count(ALERTS{alertname="PinfoldNatsDown", alertstate="firing"})') == 3,
              "the alert fires for each process")
        self.nats.run("boot", 1)
        self.wait_until_resolved("PinfoldNatsDown")

    def test_3_a_frozen_database_pages_and_burns_the_availability_budget(self):
        """No request arrives meanwhile, as behind a load balancer."""
        self.wait_until_resolved("PinfoldNotServing")
        with paused(self.scylla.process):
            self.assertEqual(self.wait_until_firing("PinfoldNotServing")["PinfoldNotServing"]["labels"]["severity"],
                             "critical")
            burning = 'ALERTS{alertname="PinfoldBudgetBurnFast", slo="api_availability", alertstate="firing"}'
            until(lambda: self.prometheus.query(burning), "the budget burns", 180)
        self.wait_until_resolved("PinfoldNotServing")
        until(lambda: all(member.is_ready() and len(member.members()) == 2 for member in self.members), "both serve")

    def test_3_one_dead_server_fires_its_alert_and_the_totals_stay(self):
        dead, survivor = self.members
        dead.kill()
        fired = self.wait_until_firing("PinfoldServerDown")
        self.assertEqual(fired["PinfoldServerDown"]["labels"]["instance"], f"127.0.0.1:{dead.port}")
        self.assertNotIn("PinfoldDown", fired)
        self.totals_equal_those_of(survivor)

    def test_4_a_worker_without_servers_and_a_dead_worker_fire_their_alerts(self):
        for member in self.members:
            member.kill()
        self.wait_until_firing("PinfoldWorkerDisconnected", "PinfoldDown")
        self.worker.stop()
        self.wait_until_firing("PinfoldWorkerDown")


if __name__ == "__main__":
    main()
