"""Validates the dashboard against the models that Grafana generates from its schema."""
import enum
import json
import re
import subprocess
import sys
import unittest

import yaml
from grafana_foundation_sdk.cog.encoder import JSONEncoder
from grafana_foundation_sdk.cog.plugins import register_default_plugins
from grafana_foundation_sdk.cog.runtime import panelcfg_config
from grafana_foundation_sdk.models import common, dashboard, prometheus
from shipped import DASHBOARD, GRAFANA, PANELS

# The models do not check enumerations when they decode, so these fields are checked here.
ENUMS: dict[str, type[enum.Enum]] = {
    "graphTooltip": dashboard.DashboardCursorSync,
    "templating.list.type": dashboard.VariableType,
    "templating.list.refresh": dashboard.VariableRefresh,
    "panels.fieldConfig.defaults.thresholds.mode": dashboard.ThresholdsMode,
    "panels.fieldConfig.defaults.custom.thresholdsStyle.mode": common.GraphThresholdsStyleMode,
    "panels.options.graphMode": common.BigValueGraphMode,
    "panels.options.rowsFrame.layout": common.HeatmapCellLayout,
    "panels.targets.format": prometheus.PromQueryFormat,
}


def leaves(value, path=()):
    """Yields (path, value) for every scalar."""
    if isinstance(value, (dict, list)):
        for key, item in value.items() if isinstance(value, dict) else enumerate(value):
            yield from leaves(item, (*path, key))
    else:
        yield path, value


def fields_outside_the_schema(document):
    """The models drop unknown fields, so a round trip through them reveals those."""
    kept = dict(leaves(json.loads(JSONEncoder().encode(dashboard.Dashboard.from_json(document)))))
    return [path for path, value in leaves(document) if kept.get(path) != value]


class Dashboard(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        register_default_plugins()

    def test_every_field_is_in_the_schema(self):
        self.assertEqual(fields_outside_the_schema(DASHBOARD), [])
        self.assertEqual([p["type"] for p in PANELS if not panelcfg_config(p["type"])], [])

    def test_the_schema_check_finds_misspelled_fields(self):
        for right, wrong in (("graphMode", "graphmode"), ("legendFormat", "legend"), ("thresholdsStyle", "style")):
            found = fields_outside_the_schema(json.loads(json.dumps(DASHBOARD).replace(f'"{right}"', f'"{wrong}"')))
            self.assertTrue(found and all(wrong in path for path in found), (wrong, found))

    def test_enumerations_have_known_values(self):
        checked = set()
        for path, value in leaves(DASHBOARD):
            name = ".".join(key for key in path if isinstance(key, str))
            if name in ENUMS:
                self.assertIn(value, [member.value for member in ENUMS[name]], name)
                checked.add(name)
        self.assertEqual(checked, set(ENUMS))

    def test_queries_use_the_variables(self):
        for panel in PANELS:
            for user in (panel, *panel["targets"]):
                self.assertEqual(user["datasource"]["uid"], "${datasource}")
            for target in panel["targets"]:
                self.assertIn('job="$job"', target["expr"])

    def test_the_instance_variable_narrows_only_what_one_process_measures(self):
        self.assertIn("instance", [variable["name"] for variable in DASHBOARD["templating"]["list"]])
        narrowed = [t["expr"] for panel in PANELS for t in panel["targets"] if "$instance" in t["expr"]]
        self.assertTrue(any("http_requests_total" in expr for expr in narrowed))
        self.assertEqual([expr for expr in narrowed if re.search("slo:|cluster_pin_|peer_", expr)], [])

    def test_the_spend_dashboard_uses_a_data_source_variable(self):
        spend = json.loads((GRAFANA / "spend.json").read_text())
        self.assertEqual(spend["templating"]["list"][0]["type"], "datasource")
        self.assertEqual({uid for path, uid in leaves(spend) if path[-2:] == ("datasource", "uid")}, {"${datasource}"})

    def test_panels_do_not_overlap(self):
        cells = [(p["x"] + x, p["y"] + y) for p in (panel["gridPos"] for panel in DASHBOARD["panels"])
                 for x in range(p["w"]) for y in range(p["h"])]
        self.assertEqual(len(cells), len(set(cells)))

    def test_the_file_is_up_to_date(self):
        self.assertEqual(json.loads(subprocess.check_output([sys.executable, GRAFANA / "generate.py"])), DASHBOARD)

    def test_provisioning_offers_the_data_source_and_loads_files(self):
        (source,) = yaml.safe_load((GRAFANA / "provisioning/datasources/prometheus.yml").read_text())["datasources"]
        (provider,) = yaml.safe_load((GRAFANA / "provisioning/dashboards/pinfold.yml").read_text())["providers"]
        self.assertEqual(source["type"], DASHBOARD["templating"]["list"][0]["query"])
        self.assertEqual(provider["type"], "file")


unittest.main()
