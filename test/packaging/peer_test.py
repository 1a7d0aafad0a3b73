"""The package and the image of ipfs-cluster-scylla, in clean Debian roots.  Needs root and a Debian mirror."""

import json
import os
import re
import subprocess
import sys

import containerfile
import ipfs_cluster
import servers
import virtual_machine
from installations import InDebianRoot, copy_working_tree
from servers import ROOT


class PeerPackage(InDebianRoot):
    """The first stage of the peer's Containerfile builds the packages."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        context = copy_working_tree(cls.dir / "context")
        stages = containerfile.build(context, cls.base, cls.dir, "deploy/ipfs-cluster-scylla/Containerfile")
        cls.debs, cls.image = stages["build"].root / "build-deb", stages["image"]
        for tool in ipfs_cluster.TOOL, ROOT / "tools/cassandra":
            subprocess.run([tool, "install"], check=True)

    def root_with(self, *packages):
        root = self.base.copy(self.dir / self._testMethodName)
        root.bind(self.debs, "/debs", "ro")
        root.install(" ".join(f"/debs/{name}_*.deb" for name in ("libpinfold0", "ipfs-cluster-scylla", *packages)))
        return root

    def run_isolated(self, story, root):
        """Peers ask routers to map their ports, so they get a network of their own."""
        env = os.environ | {"PINFOLD_TEST_ISOLATED": "1", "DEBIAN_ROOT": str(root.path)}
        env["IMAGE_COMMAND"] = json.dumps(
            ["env", *(f"{k}={v}" for k, v in self.image.root.env.items()), *self.image.entrypoint]
        )
        command = [sys.executable, ROOT / "test/packaging/peer_stories.py", story]
        done = subprocess.run(["unshare", "--net", "--mount", *command], env=env, check=False)
        self.assertEqual(done.returncode, 0)

    def test_lintian_finds_no_error_but_the_missing_licence(self):
        command = ["lintian", *self.debs.glob("ipfs-cluster-scylla_*.deb")]
        report = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False).stdout
        self.assertEqual(re.findall("^E: .*", report, re.M), ["E: ipfs-cluster-scylla: no-copyright-file"])

    def test_a_stock_cluster_moves_with_the_package(self):
        root = self.root_with("pinfold")
        self.check_manual(root / "/usr/share/doc/ipfs-cluster-scylla")
        self.assertIn("v1.1.6: LICENSE", root.run("zcat /usr/share/doc/ipfs-cluster-scylla/NOTICE.gz"))
        self.run_isolated("MoveWithThePackage", root)

    def test_the_image_keeps_the_folder_of_a_stock_peer(self):
        self.run_isolated("Image", self.image.root)

    def test_the_unit_runs_under_systemd(self):
        scylla, cid = servers.FakeScylla("--nodes", 1, "--shards", 0), self.kubo.put_block(b"through the unit")
        self.addCleanup(scylla.stop)
        root = self.root_with()
        root.install("curl")
        variables = {"KUBO_PORT": self.kubo.port, "CQL_PORT": scylla.port, "CID": cid}
        console = virtual_machine.run(root, ROOT / "test/packaging/peer_in_guest.sh", variables)
        self.assertIn("peer: passed", console)
        self.assertIsNotNone(self.kubo.pinned(cid))


if __name__ == "__main__":
    servers.main()
