"""What peer_test.py runs in network and mount namespaces of their own, with the Debian root in DEBIAN_ROOT."""

import json
import os
import subprocess

import go_switch
import ipfs_cluster
import servers
from go_peer import Peer, pin_lines, simulated_database
from servers import until


def mount_into_root(source, inside):
    """Returns the command prefix for a program in the root.  The mounts end with this process."""
    root = os.environ["DEBIAN_ROOT"]
    os.makedirs(root + inside, exist_ok=True)
    subprocess.run(["mount", "--bind", source, root + inside], check=True)
    subprocess.run(["mount", "-t", "proc", "proc", root + "/proc"], check=True)
    return ["/usr/sbin/chroot", root]


class MoveWithThePackage(go_switch.MoveCases):
    PEER, N_PEERS = Peer, 3

    def setUp(self):
        self.chroot = mount_into_root(self.dir, str(self.dir))
        wrapper = self.dir / "packaged-pinfold"
        wrapper.write_text(f'#!/bin/sh\nexec {" ".join(self.chroot)} /usr/bin/pinfold "$@"\n')
        wrapper.chmod(0o755)
        servers.PROGRAM = str(wrapper)

    def first_programs(self):
        return [[*self.chroot, "/usr/bin/ipfs-cluster-scylla"]] * self.N_PEERS


class Image(servers.Story):
    def test_the_volume_of_a_stock_peer_is_migrated_and_served(self):
        _, db = simulated_database(self)
        [kubo] = servers.Kubos(self.dir, 1).nodes
        peer, cid = Peer(self.dir / "volume", kubo), kubo.put_block(b"in a container")
        peer.service("state", "import", "-f", stdin=pin_lines(cid))
        go_switch.select_scylla(peer, db)
        container = [*mount_into_root(peer.dir, "/data/ipfs-cluster"), *json.loads(os.environ["IMAGE_COMMAND"])]
        self.assertEqual(subprocess.check_output([*container, "state", "migrate"], text=True), "Copied 1 pins.\n")
        with subprocess.Popen([*container, "daemon"]) as daemon:
            try:
                until(lambda: kubo.pinned(cid) is not None, "the pin is on the node")
                self.assertEqual(servers.ask(peer.port, "GET", "/id").json["id"], peer.id)
                self.assertEqual(os.stat(f"/proc/{daemon.pid}/status").st_uid, 1000)
            finally:
                daemon.terminate()
        self.assertEqual(daemon.returncode, 0)

    def test_an_empty_volume_gets_a_configuration(self):
        (volume := self.dir / "empty").mkdir()
        container = [*mount_into_root(volume, "/data/ipfs-cluster"), *json.loads(os.environ["IMAGE_COMMAND"])]
        subprocess.run([*container, "--loglevel", "debug", "daemon", "--help"], check=True)
        self.assertIn("scylla", json.loads((volume / "service.json").read_text())["consensus"])


if __name__ == "__main__":
    ipfs_cluster.isolate()
    servers.main()
