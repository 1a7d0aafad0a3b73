"""Runs promtool over the rules, with a firing and a quiet case for each alert."""
import pathlib
import re
import subprocess
import tempfile
import unittest

import yaml
from shipped import ALERTS, PANELS, PROMETHEUS, ROOT

HERE = pathlib.Path(__file__).resolve().parent
CASES = sorted(HERE.glob("*.test.yml"))


class Rules(unittest.TestCase):
    def promtool(self, *args):
        run = subprocess.run(["promtool", *args], capture_output=True, text=True, check=False)
        self.assertEqual(run.returncode, 0, run.stdout + run.stderr)

    def test_check_rules(self):
        self.promtool("check", "rules", "--lint=all", "--lint-fatal",
                      PROMETHEUS / "rules.yml", PROMETHEUS / "alerts.yml")

    def test_check_config(self):
        self.promtool("check", "config", "--syntax-only", PROMETHEUS / "prometheus.yml")

    def test_cases(self):
        self.promtool("test", "rules", *CASES)

    def test_queries_aggregate_as_the_reference_says(self):
        reference = (ROOT / "docs/reference/metrics.md").read_text()
        rule_of = dict(re.findall(r"^\| `(\w+)` \|.* \| ([a-z ]+) \|$", reference, re.M))
        allowed = {"sum": {"sum"}, "sum of shards": {"sum", "count"}, "max": {"max"}, "max by node": {"max", "min"}}
        queries = [target["expr"] for panel in PANELS for target in panel["targets"]]
        queries += [(PROMETHEUS / name).read_text() for name in ("rules.yml", "alerts.yml")]
        uses = re.findall(r"\b(sum|max|min|avg|count)(?: by \([^)]*\) )?\(\s*(?:\w*\(\s*)*(\w+)", "\n".join(queries))
        uses = [(op, name) for op, name in uses if name in rule_of]
        self.assertIn(("sum", "cluster_pin_desired"), uses)
        self.assertEqual([(op, name) for op, name in uses if op not in allowed.get(rule_of[name], ())], [])

    def test_no_prefix_is_hot_by_chance(self):
        """One prefix has 8 times the mean on little traffic, and twice the mean on much."""
        for others, busiest, value in ((1, 8, 7.79), (1000, 2000, 1.99)):
            self.check_prefixes(others, busiest, value, fires=False)

    def test_a_prefix_is_hot_among_busy_ones(self):
        self.check_prefixes(1000, 3500, 3.47, fires=True)

    def check_prefixes(self, others, busiest, ratio, fires):
        """Feeds all 256 prefixes with the given events per minute."""
        series = [{"series": f'pin_events_total{{job="pinfold", type="upsert", mh_prefix="{n:02x}"}}',
                   "values": f"0+{busiest if n == 0xab else others}x12"} for n in range(256)]
        checks = [('max(round(100 * slo:hot_bucket_ratio{window="5m", mh_prefix="ab"}))', round(100 * ratio)),
                  ('count(slo:hot_buckets_events_rate{window="30m"})', 10),
                  ('count(ALERTS{alertname="HotPartition", alertstate="firing"}) or vector(0)', int(fires))]
        case = {"rule_files": [str(PROMETHEUS / "rules.yml"), str(PROMETHEUS / "alerts.yml")],
                "group_eval_order": ["pinfold-objectives", "pinfold-objective-alerts"],
                "tests": [{"interval": "1m", "input_series": series, "promql_expr_test": [
                    {"expr": expr, "eval_time": "12m", "exp_samples": [{"labels": "{}", "value": value}]}
                    for expr, value in checks]}]}
        with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
            yaml.safe_dump(case, file)
            file.flush()
            self.promtool("test", "rules", file.name)

    def test_every_alert_has_a_firing_and_a_quiet_case(self):
        covered = {(check["alertname"], bool(check.get("exp_alerts"))) for path in CASES
                   for case in yaml.safe_load(path.read_text())["tests"] for check in case.get("alert_rule_test", [])}
        self.assertEqual(covered, {(name, fires) for name in ALERTS for fires in (True, False)})


unittest.main()
