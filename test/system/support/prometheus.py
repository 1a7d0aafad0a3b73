"""A real Prometheus with the rules in deploy/."""

import contextlib
import re
import subprocess
import urllib.parse

import yaml
from servers import ROOT, ask, end_process, free_port

DEPLOY = ROOT / "deploy"
INTERVAL = "500ms"
WINDOWS = {"90s": "2s", "2m": "2s", "5m": "4s", "30m": "8s"}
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
    """Runs the example configuration with the target's address, and with shortened rules unless `limits` is None."""

    def __init__(self, directory, pinfold, limits, other_ports=(), worker_ports=(), interval=INTERVAL):
        directory.mkdir()
        config = yaml.safe_load((DEPLOY / "prometheus/prometheus.yml").read_text())
        config["global"]["scrape_interval"] = interval
        for job, ports in zip(config["scrape_configs"], ([pinfold.port, *other_ports], worker_ports), strict=True):
            job["static_configs"][0]["targets"] = [f"127.0.0.1:{port}" for port in ports]
        (directory / "prometheus.yml").write_text(yaml.safe_dump(config))
        (directory / "pinfold.key").write_text(pinfold.cli("key", "create", "--scope", "metrics").stdout)
        for name in config["rule_files"]:
            path = DEPLOY / "prometheus" / name
            rules = path.read_text() if limits is None else yaml.safe_dump(shortened(path, limits))
            (directory / name).write_text(rules)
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
