"""Checks of the packaging files that need no package build."""

import os
import re
import subprocess
import tempfile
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

    def test_only_root_and_the_service_can_read_the_configuration_after_an_upgrade(self):
        with tempfile.TemporaryDirectory() as name:
            root = Path(name)
            for directory in ("bin", "etc/pinfold", "var/lib/pinfold", "var/backups/pinfold"):
                (root / directory).mkdir(parents=True)
            (root / "etc/pinfold").chmod(0o755)
            for command, body in {"getent": "true", "dpkg-statoverride": "false", "chgrp": 'echo "$@"'}.items():
                (root / "bin" / command).write_text(f"#!/bin/sh\n{body}\n")
                (root / "bin" / command).chmod(0o755)
            script = re.sub(r" (/(?:etc|var|run)/)", rf" {root}\1", (ROOT / "debian/pinfold.postinst").read_text())
            said = subprocess.check_output(["sh", "-c", script, "postinst", "configure", "0.6.0"], text=True,
                                           env={"PATH": f"{root}/bin:{os.defpath}"})
            self.assertEqual((root / "etc/pinfold").stat().st_mode & 0o777, 0o750)
            self.assertEqual(said, f"pinfold {root}/etc/pinfold\n")
        self.assertIn("install -d -g pinfold -m 750 /etc/pinfold\n", (ROOT / "docs/operating/install.md").read_text())

    def test_the_service_starts_its_backups(self):
        self.assertIn("pinfold-backup.timer", field("deploy/systemd/pinfold.service", r"^Wants=([^\n]*)").split())

    def test_setup_and_recovery_enable_the_units_and_make_a_backup(self):
        for heading in ("Set it up", "When the server fails"):
            with self.subTest(heading):
                section = field("docs/operating/production.md", rf"^## {heading}\n(.*?)(?:^## |\Z)")
                enabled = " ".join(re.findall(r"systemctl enable (.*)", section)).split()
                self.assertIn("pinfold", enabled)
                self.assertIn("systemctl start pinfold-backup\n", section)


if __name__ == "__main__":
    unittest.main()
