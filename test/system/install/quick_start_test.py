#!/usr/bin/env python3
"""The README's quick start, pasted line by line beside a fresh `make run`: quick_start_test.py ROOT."""
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.error
import urllib.request

import quick_start
from servers import FakeKubo, free_port, until

ROOT = pathlib.Path(sys.argv.pop(1))


class QuickStart(unittest.TestCase):
    def setUp(self):
        self.home = tempfile.TemporaryDirectory(prefix="pinfold-quick-")
        self.addCleanup(self.home.cleanup)
        self.listen = f"127.0.0.1:{free_port()}"
        cache = os.environ.get("XDG_CACHE_HOME", os.path.expanduser("~/.cache"))
        self.env = {"PATH": os.environ["PATH"], "HOME": self.home.name, "PINFOLD_LISTEN": self.listen,
                    "TMPDIR": self.home.name,
                    "KUBO_CACHE": os.environ.get("KUBO_CACHE", f"{cache}/pinfold/kubo"),
                    "KUBO_QUICK": os.environ.get("KUBO_QUICK", "")}

    def start(self, **env):
        log = pathlib.Path(self.home.name, "log")
        with log.open("wb") as out:
            server = subprocess.Popen([ROOT / "tools/run"], env=self.env | env, stdout=out, stderr=out,
                                      stdin=subprocess.DEVNULL)
        self.addCleanup(self.stop, server)
        until = time.monotonic() + 1200  # the first run on a machine builds Kubo
        while True:
            try:
                urllib.request.urlopen(f"http://{self.listen}/readyz", timeout=5).close()
                return server
            except (urllib.error.URLError, OSError):
                self.assertIsNone(server.poll(), log.read_text())
                self.assertLess(time.monotonic(), until, log.read_text())
                time.sleep(0.1)

    def stop(self, server):
        if server.poll() is None:
            server.send_signal(signal.SIGTERM)
            server.wait(120)

    def as_admin(self, *args):
        key = pathlib.Path(self.home.name, ".pinfold/admin.key").read_text().strip()
        out = subprocess.run([ROOT / "build/pinfold", *args], capture_output=True, text=True, timeout=120,
                             env=self.env | {"PINFOLD_SERVER": f"http://{self.listen}", "PINFOLD_KEY": key})
        self.assertEqual(out.returncode, 0, out.stdout + out.stderr)
        return out.stdout

    def paste(self, page):
        log = pathlib.Path(self.home.name, "log").read_text()
        gateway = re.search(r"gateway\D*(127\.0\.0\.1:\d+)", log)[1]
        script = re.search(r"export PATH=.*\n", log)[0] + quick_start.script(page, self.listen, gateway)
        out = subprocess.run(["bash", "-c", script], env=self.env, cwd=self.home.name, capture_output=True, text=True,
                             timeout=300)
        self.assertEqual(out.returncode, 0, out.stdout)
        quick_start.check_output(self, page, out.stdout)

    def test_the_tour_repairs_a_copy_and_undoes_a_removal(self):
        self.start(NODES="3")
        self.paste(ROOT / "docs/tour.md")

    def test_every_line_does_what_it_says(self):
        server = self.start()
        self.paste(ROOT / "README.md")
        self.assertRegex(self.as_admin("peer", "check"), r"gateway +ok\n +hash_on_read +ok\n +storage_max +ok\n")
        self.assertRegex(self.as_admin("status", "--check"), r"^Nothing needs attention")
        self.stop(server)
        self.assertEqual(server.returncode, 0)

    def test_it_starts_where_somebody_made_more_nodes(self):
        nodes = {**self.env, "KUBO_NODES_DIR": f"{self.home.name}/.pinfold/kubo"}
        for args in (["start", "2"], ["stop"]):
            subprocess.run([ROOT / "tools/kubo", *args], env=nodes, check=True, capture_output=True, timeout=300)
        server = self.start()
        self.stop(server)
        self.assertEqual(server.returncode, 0)

    def test_it_drives_the_nodes_of_the_configuration_file_and_starts_none(self):
        node = FakeKubo()
        data = pathlib.Path(self.home.name, ".pinfold")
        data.mkdir()
        (data / "config.json").write_text(json.dumps({"kubo": [node.url]}))
        server = self.start()
        until(lambda: node.url in self.run_program("peer", "ls", "--json"), "the node is a peer")
        self.assertFalse((data / "kubo").exists())
        self.stop(server)
        self.assertEqual(server.returncode, 0)

    def run_program(self, *args):
        return subprocess.run([ROOT / "build/pinfold", *args], env=self.env, capture_output=True, text=True,
                              timeout=60, check=True).stdout


if __name__ == "__main__":
    unittest.main()
