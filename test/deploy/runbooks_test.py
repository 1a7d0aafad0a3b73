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


class Runbooks(unittest.TestCase):
    def test_alerts_link_to_their_entries(self):
        self.assertEqual(set(ENTRIES), set(ALERTS))
        for name, alert in ALERTS.items():
            self.assertEqual(alert["annotations"]["runbook_url"], f"{PATH}#{name.lower()}")
        self.assertLessEqual(set(re.findall(r"\]\(#(\w+)\)", TEXT)), {name.lower() for name in ENTRIES})

    def test_the_monitoring_page_lists_every_alert(self):
        page = (ROOT / "docs/reference/monitoring.md").read_text()
        listed = re.findall(r"^\| `(\w+)` \|.*\| ?(\w*) \| (info|warning|critical) \|$", page, re.M)
        self.assertEqual(set(listed),
                         {(name, alert.get("for", ""), alert["labels"]["severity"]) for name, alert in ALERTS.items()})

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
