"""Checks of the packaging files that need no package build."""

import re
import subprocess
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
UNITS = sorted((ROOT / "deploy/systemd").glob("*.service"))


def field(path: str, pattern: str) -> str:
    return re.findall(pattern, (ROOT / path).read_text(), re.M | re.S)[0]


class Metadata(unittest.TestCase):
    def test_the_package_has_the_version_of_the_program(self):
        self.assertEqual(field("debian/changelog", r"\((.*?)\)"), field("meson.build", r" version: '(.*?)'"))

    def test_the_package_has_the_build_dependencies_of_make(self):
        essential = {"gcc", "libc6-dev", "make"}
        for_test_servers = {"ca-certificates", "curl", "python3-venv"}
        needed = set(field("tools/setup", r'^build="(.*?)"').split()) - essential - for_test_servers
        declared = set(re.findall(r"^ ([^ ,]+)", field("debian/control", r"^Build-Depends:(.*?)^\S"), re.M))
        self.assertEqual(needed - declared, set())

    def test_every_unit_is_sandboxed_and_stopped_on_removal(self):
        self.assertEqual(len(UNITS), 6)
        for unit in UNITS:
            with self.subTest(unit.name):
                self.assertIn(unit.name, (ROOT / "debian/pinfold.prerm").read_text())
                rated = subprocess.run(["systemd-analyze", "security", "--offline=true", "--threshold=16", unit],
                                       capture_output=True, text=True)
                self.assertEqual((rated.returncode, rated.stderr), (0, ""), rated.stdout)

    def test_the_tarball_recipe_installs_what_production_enables(self):
        recipe = field("docs/operating/install.md", r"^## As a service\n.*?^```\n(.*?)^```")
        for unit in ("pinfold.service", "pinfold-backup.service", "pinfold-backup.timer"):
            self.assertIn(unit, recipe)
        directory = field("deploy/systemd/pinfold-backup.service", r"^ReadWritePaths=(\S+)")
        self.assertIn(field("debian/pinfold.postinst", rf"install -d [^\n]* {directory}$"), recipe)

    def test_setup_and_recovery_enable_the_units_and_make_a_backup(self):
        for heading in ("Set it up", "When the server fails"):
            with self.subTest(heading):
                section = field("docs/operating/production.md", rf"^## {heading}\n(.*?)(?:^## |\Z)")
                enabled = " ".join(re.findall(r"systemctl enable (.*)", section)).split()
                self.assertLessEqual({"pinfold", "pinfold-backup.timer"}, set(enabled))
                self.assertIn("systemctl start pinfold-backup\n", section)


if __name__ == "__main__":
    unittest.main()
