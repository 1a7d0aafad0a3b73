"""Every alert has a runbook, and the runbooks name only commands, flags and panels that exist."""
import os
import re
import subprocess
import unittest

from shipped import ALERTS, PANELS, ROOT

PROGRAM = os.environ.get("PINFOLD_PROGRAM", ROOT / "build/pinfold")
PATH = "docs/operating/runbooks.md"
TEXT = (ROOT / PATH).read_text()
ENTRIES = dict(re.findall(r"^## (\w+)\n(.*?)(?=^## |\Z)", TEXT, re.M | re.S))

# For each alert, the item that `pinfold status` shows, or why there is none.
ITEMS = {
    "PinfoldNodeDown": "nodes_down",
    "PinfoldNodeFull": "nodes_full",
    "PinfoldDiskFull": "nodes_full",
    "PinfoldCopiesDamaged": "pins_damaged",
    "PinfoldCopiesMissing": "pins_short_of_nodes",
    "PinfoldUnpinsHeldBack": "copies_held_back",
    "PinfoldStoreErrors": "jobs_failing",
    "PinfoldStoreReadOnly": "store_read_only",
    "PinfoldBackupOld": "backup_old",
    "PinfoldClockInDoubt": "clock_in_doubt",
    "PinfoldRestoreUnfinished": "restore_mode",
    "PinfoldInvoicesBlocked": "invoices_failing",
    "PinfoldSecretsFailing": "jobs_failing",
    "PinfoldClusterNodeDown": "database_nodes_down",
    "PinfoldServerDown": "servers_missing",
    "PinfoldServerCutOff": "jobs_failing",
    "PinfoldWorkerDown": "nodes_down",
    "PinfoldWorkerDisconnected": "nodes_down",
    "PinfoldNatsDown": "jobs_failing",
}
WITHOUT_ITEM = {
    "It fires for the items themselves.": ["PinfoldAttentionCritical", "PinfoldAttentionWarning"],
    "It judges speed, which `pinfold slo` shows. What causes a delay has its own item.": [
        "PinLatencyHighP95", "AssignLatencyHighP95", "GlobalDriftTooHigh", "HotPartition",
        "PinfoldBudgetBurnFast", "PinfoldBudgetBurnMedium", "PinfoldBudgetBurnSlow"],
    "It reports past damage. Damage that is not repaired is an item.": ["PinfoldBlocksDamaged"],
    "Messages are only hints, so the store repeats the work of a dead letter.": ["PinfoldDeadLetters"],
    "No server answers, so `pinfold status` fails.": ["PinfoldDown", "PinfoldNotServing"],
    "It concerns the configuration of Prometheus.": ["PinfoldMetricsAbsent", "PinfoldShardsUncovered"],
}


class Runbooks(unittest.TestCase):
    def test_alerts_link_to_their_entries(self):
        self.assertEqual(set(ENTRIES), set(ALERTS))
        for name, alert in ALERTS.items():
            self.assertEqual(alert["annotations"]["runbook_url"], f"{PATH}#{name.lower()}")
        self.assertLessEqual(set(re.findall(r"\]\(#(\w+)\)", TEXT)), {name.lower() for name in ENTRIES})

    def test_every_alert_has_an_attention_item_or_a_reason(self):
        self.assertCountEqual(ALERTS, [*ITEMS, *(name for names in WITHOUT_ITEM.values() for name in names)])
        codes = re.findall(r"^\| `(\w+)` \|", (ROOT / "docs/reference/attention.md").read_text(), re.M)
        self.assertLessEqual(set(ITEMS.values()), set(codes))

    def test_every_step_names_a_command_or_a_panel(self):
        for name, entry in ENTRIES.items():
            steps = re.findall(r"^\d+\. (.*(?:\n   .*)*)", entry, re.M)
            self.assertTrue(steps, name)
            for step in steps:
                self.assertRegex(step, r"`(pinfold|ipfs|curl|df|journalctl|systemctl|nodetool|promtool)\s|\*\*")

    def test_panels_exist(self):
        named = {" ".join(title.split()) for title in re.findall(r"\*\*(.+?)\*\*", TEXT, re.S)}
        self.assertTrue(named)
        self.assertLessEqual(named, {panel["title"] for panel in PANELS})

    def test_commands_and_flags_exist(self):
        commands = {" ".join(command.split()) for command in re.findall(r"`pinfold\s([^`]+)`", TEXT)}
        self.assertTrue(commands)
        for command in commands:
            words = re.match(r"[a-z]+( [a-z]+)?", command)[0]
            run = subprocess.run([PROGRAM, "help", *words.split()], capture_output=True, text=True, check=False)
            self.assertEqual(run.returncode, 0, command)
            self.assertIn(f"pinfold {words}", run.stdout)
            for flag in re.findall(r"--[a-z-]+", command):
                self.assertRegex(run.stdout, rf"{flag}\b", command)


unittest.main()
