"""Runs the manual's walk-through of a remote worker, and checks the example configurations."""

import contextlib
import os
import re
import signal
import subprocess

import servers
from servers import ROOT, cid_of, free_port


class Topologies(servers.Story):
    def test_the_walk_through(self):
        kubo = self.fake()
        env = servers.Pinfold(self.dir).env(
            key=False,
            PINFOLD_SERVER=None,
            PATH=f"{os.path.dirname(servers.PROGRAM)}:{os.environ['PATH']}",
            KUBO=kubo.url,
            CID=cid_of("example"),
            ADDRESS=f"127.0.0.1:{free_port()}",
        )
        blocks = re.findall(r"^```sh\n(.*?)^```", (ROOT / "docs/operating/distributed.md").read_text(), re.S | re.M)
        self.assertEqual(len(blocks), 1)
        with subprocess.Popen(
            ["bash", "-euxo", "pipefail", "-c", "".join(blocks)], env=env, cwd=self.dir, start_new_session=True
        ) as shell:
            try:
                self.assertEqual(shell.wait(2 * servers.PATIENCE), 0)
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(shell.pid, signal.SIGKILL)
        self.assertIn(cid_of("example"), kubo.pins())

    def test_the_example_configurations_are_valid(self):
        cert, key = servers.self_signed(self.dir, "server")
        (self.dir / "ca.crt").write_text(cert.read_text())
        examples = sorted((ROOT / "deploy/examples").glob("*.json"))
        self.assertEqual(len(examples), 5)
        for example in examples:
            with self.subTest(example.name):
                copy = self.dir / example.name
                copy.write_text(example.read_text().replace("/etc/pinfold", str(key.parent)))
                servers.Pinfold(self.dir).cli("config", "check", "--config", str(copy), key=False)


if __name__ == "__main__":
    servers.main()
