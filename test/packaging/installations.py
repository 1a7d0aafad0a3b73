"""What the tests of packages share: a copy of the source tree, and checks in a Debian root."""

import json
import os
import re
import shlex
import shutil
import subprocess

import quick_start
import servers
from debian_root import DebianRoot
from servers import ROOT, free_port, until


def copy_working_tree(target):
    listed = subprocess.check_output(["git", "ls-files", "-coz", "--exclude-standard"], cwd=ROOT, text=True)
    for name in listed.split("\0"):
        if (ROOT / name).is_file():
            (target / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, target / name)
    return target


class InDebianRoot(servers.Story):
    SUITE = "bookworm"

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.base = DebianRoot.bootstrap(cls.dir / "base", cls.SUITE)
        kubos = servers.Kubos(cls.dir, 1, gateways=True)
        cls.addClassCleanup(kubos.stop)
        [cls.kubo] = kubos.nodes

    def check_pinning(self, root, flags=""):
        until(lambda: root.succeeds(f"pinfold peer ls --json {flags} | grep -q '\"up\": *true'"), "the node is up")
        cid = self.kubo.put_block(os.urandom(32))
        self.assertIsNone(self.kubo.pinned(cid))
        root.run(f"pinfold pin add {cid} --wait {flags}")
        self.assertIsNotNone(self.kubo.pinned(cid))
        return cid

    def serving(self, root, *command):
        return root.running(*command, "--listen", f"127.0.0.1:{free_port()}", "--kubo", self.kubo.url)

    def check_quick_start(self, root, readme, command=None):
        """Only the addresses differ from the README."""
        listen, gateway = f"127.0.0.1:{free_port()}", f"127.0.0.1:{free_port()}"
        root.install("curl")
        shutil.copy(self.kubo.tool.run("install").strip(), root / "/usr/local/bin/ipfs")
        (root / "/root/.ipfs").mkdir(exist_ok=True)
        (root / "/root/.ipfs/api").write_text(f"/ip4/127.0.0.1/tcp/{self.kubo.port}")
        node = {"url": self.kubo.url, "gateway_url": f"http://127.0.0.1:{self.kubo.gateway_port}"}
        (root / "/root/.pinfold").mkdir()
        (root / "/root/.pinfold/config.json").write_text(json.dumps({"listen": listen, "kubo": [node]}))
        if command:  # `make run` keeps a gateway that is configured
            config = {"listen": listen, "kubo": [node], "gateway": {"listen": gateway}}
            (root / "/root/.pinfold/config.json").write_text(json.dumps(config))
        script = "PATH=/root/.pinfold/bin:$PATH; " + quick_start.script(readme, listen, gateway)
        command = command or shlex.split(quick_start.server_command(readme).replace("127.0.0.1:9488", gateway))
        self.addCleanup(self.kubo.rpc, "pin/remote/service/rm", arg="pinfold")
        with root.running(*command):
            until(lambda: root.succeeds(f"curl -f {listen}/readyz"), "the server is ready")
            quick_start.check_output(self, readme, root.run(f"bash -c {shlex.quote(script)}"))
        self.doCleanups()

    def check_manual(self, directory):
        pages = list(directory.rglob("*.md"))
        self.assertGreater(len(pages), 50)
        self.assertFalse((directory / "docs/development").exists())
        links = [(page, link) for page in pages for link in re.findall(r"\]\((?![a-z]+:|#)([^)#]+)", page.read_text())]
        self.assertEqual([(page.name, link) for page, link in links if not (page.parent / link).exists()], [])
