#!/usr/bin/env python3
"""Runs the `sh` examples of the manual against a server, and checks the examples of the help."""

import os
import re
import subprocess

import servers
from servers import cid_of, until

PAGES = ["api.md", "operating/access.md", "operating/sizing.md"]


class Manual(servers.Story):
    def test_every_example_succeeds(self):
        p = servers.Pinfold(self.dir, [self.fake().url]).start()
        self.addCleanup(p.stop)
        until(lambda: [peer["up"] for peer in p.peers()] == [True], "the node is up")
        env = p.env(URL=p.url, KEY=p.owner_key("reader"), CID=cid_of("example"),
                    PINFOLD_DATA=str(p.dir), PATH=f"{os.path.dirname(servers.PROGRAM)}:{os.environ['PATH']}")
        for page in PAGES:
            with self.subTest(page):
                blocks = re.findall(r"^```sh\n(.*?)^```", (servers.ROOT / "docs" / page).read_text(), re.S | re.M)
                self.assertNotEqual(blocks, [])
                done = subprocess.run(["bash", "-euxo", "pipefail", "-c", "".join(blocks)], env=env, cwd=self.dir,
                                      capture_output=True, text=True, timeout=servers.PATIENCE)
                self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_every_command_has_an_example_with_flags_that_exist(self):
        def output(*args):
            return subprocess.run([servers.PROGRAM, *args], capture_output=True, text=True, check=True).stdout

        page = output("doc", "man").replace("\\-", "-")
        commands = re.findall(r'^\.SS "([a-z]+(?: [a-z][a-z-]*(?=[ "]))?)', page, re.M)
        self.assertGreater(len(commands), 50)
        for command in commands:
            with self.subTest(command):
                text = output("help", *command.split())
                examples = re.search(r"^Examples:\n(.*?)(\n\n|\Z)", text, re.S | re.M)[1]
                self.assertIn(f"pinfold {command}", examples)
                flags = set(re.findall(r"^  (--[\w-]+)", text, re.M))
                self.assertEqual(set(re.findall(r"--[\w-]+", examples)) - flags, set())
                if command.startswith(("store", "schema", "cql")):
                    self.assertLess(text.count("\n"), 60)


if __name__ == "__main__":
    servers.main()
