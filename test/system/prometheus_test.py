"""Prometheus scrapes a running server and evaluates the rules and panel queries in deploy/.

The rules run with every window shortened to a few seconds. ShortLimits also lowers the latency limits;
RealLimits keeps them, so its slow Kubo takes over a minute per pin.
"""
import contextlib
import itertools
import json
import re
import subprocess
import urllib.parse

import yaml
from servers import ROOT, FakeKubo, Kubos, Pinfold, Story, ask, cid_of, end_process, free_port, main, until

DEPLOY = ROOT / "deploy"
INTERVAL = "500ms"
WINDOWS = {"2m": "2s", "5m": "4s", "30m": "8s"}
LONGEST_WINDOW = "10s"


def shortened(path, limits):
    document = yaml.safe_load(path.read_text())
    for group in document["groups"]:
        group["interval"] = INTERVAL
        for rule in group["rules"]:
            rule["expr"] = re.sub(r"\[(\w+)\]", lambda m: f"[{WINDOWS.get(m[1], LONGEST_WINDOW)}]", rule["expr"])
            rule["expr"] = rule["expr"].replace("offset 2m", f"offset {WINDOWS['2m']}")
            for real, short in limits.items():
                rule["expr"] = rule["expr"].replace(real, short)
            if "for" in rule:
                rule["for"] = "1s"
    return document


class Prometheus:
    """Runs the example configuration with the target's address and shortened rules."""

    def __init__(self, directory, pinfold, limits):
        directory.mkdir()
        config = yaml.safe_load((DEPLOY / "prometheus/prometheus.yml").read_text())
        config["global"]["scrape_interval"] = INTERVAL
        config["scrape_configs"][0]["static_configs"][0]["targets"] = [f"127.0.0.1:{pinfold.port}"]
        (directory / "prometheus.yml").write_text(yaml.safe_dump(config))
        (directory / "pinfold.key").write_text(pinfold.cli("key", "create", "--scope", "metrics").stdout)
        for name in config["rule_files"]:
            (directory / name).write_text(yaml.safe_dump(shortened(DEPLOY / "prometheus" / name, limits)))
        self.port = free_port()
        with open(directory / "log", "wb") as log:
            self.process = subprocess.Popen(
                ["prometheus", f"--config.file={directory}/prometheus.yml", f"--storage.tsdb.path={directory}/data",
                 f"--web.listen-address=127.0.0.1:{self.port}"], stdout=log, stderr=log)

    def stop(self):
        end_process(self.process)

    def is_scraping(self):
        with contextlib.suppress(OSError):
            return ask(self.port, "GET", "/-/ready").status == 200 and self.query("up == 1")
        return False

    def get(self, path, **query):
        reply = ask(self.port, "GET", f"/api/v1/{path}?{urllib.parse.urlencode(query)}")
        if reply.status != 200:
            raise AssertionError(f"{path} {query}: {reply.body}")
        return reply.json["data"]

    def query(self, expr):
        """Returns the series that have a number as their value."""
        return [s for s in self.get("query", query=expr)["result"] if s["value"][1] != "NaN"]

    def rules(self):
        return [rule for group in self.get("rules")["groups"] for rule in group["rules"]]

    def firing(self):
        return {a["labels"]["alertname"]: a for a in self.get("alerts")["alerts"] if a["state"] == "firing"}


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
        self.kubo.stop()
        self.pin_new_content(30)
        fired = self.wait_until_firing(*alerts)
        self.assertEqual(fired["PinfoldNodeDown"]["labels"]["peer"], self.pinfold.peers()[0]["id"])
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


main()
