"""Every way of installing Pinfold pins real content in a clean Debian 12 root.  Needs root and a Debian mirror."""

import contextlib
import os
import re
import shutil
import subprocess

import compose
import containerfile
import servers
import virtual_machine
from debian_root import DebianRoot
from distributed import Nats
from servers import ROOT, free_port, until

AS_PINFOLD = ["setpriv", "--reuid=pinfold", "--regid=pinfold", "--clear-groups", "--pdeathsig=KILL"]


def copy_working_tree(target):
    listed = subprocess.check_output(["git", "ls-files", "-coz", "--exclude-standard"], cwd=ROOT, text=True)
    for name in listed.split("\0"):
        if (ROOT / name).is_file():
            (target / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, target / name)
    return target


class InDebianRoot(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.base = DebianRoot.bootstrap(cls.dir / "base")
        kubos = servers.Kubos(cls.dir, 1)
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


class MakeInstall(InDebianRoot):
    def test_from_a_fresh_clone(self):
        root = self.base
        root.install("git make")
        root.share_ccache()
        subprocess.run(["git", "clone", "--bare", "--no-hardlinks", ROOT, root / "/pinfold.git"], check=True)
        root.run("git clone file:///pinfold.git /src && make -C /src install && rm -r /src")
        with self.serving(root, "/usr/local/bin/pinfold", "up"):
            self.check_pinning(root)


class Packages(InDebianRoot):
    """The first stage of the Containerfile builds the packages."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        stages = containerfile.build(copy_working_tree(cls.dir / "context"), cls.base, cls.dir)
        cls.debs, cls.image = stages["build"].root / "build-deb", stages["image"]

    def root_with(self, *packages):
        root = self.base.copy(self.dir / self._testMethodName)
        root.bind(self.debs, "/debs", "ro")
        root.install(" ".join(f"/debs/{package}_*.deb" for package in packages))
        return root

    def scylla(self):
        scylla = servers.FakeScylla("--nodes", 1, "--shards", 0)
        self.addCleanup(scylla.stop)
        return scylla

    def test_lintian_finds_no_error_but_the_missing_licence(self):
        report = subprocess.run(["lintian", *self.debs.glob("*.changes")], stdout=subprocess.PIPE, text=True).stdout
        self.assertEqual(sorted(re.findall("^E: .*", report, re.M)),
                         [f"E: {name}: no-copyright-file" for name in ("libpinfold-dev", "libpinfold0", "pinfold")])

    def test_the_package_pins_and_a_purge_keeps_the_data(self):
        root, config = self.root_with("pinfold"), "--config /etc/pinfold/config.json"
        for path in ("man/man1/pinfold.1.gz", "bash-completion/completions/pinfold", "zsh/vendor-completions/_pinfold",
                     "fish/vendor_completions.d/pinfold.fish", "doc/pinfold/examples/three-nodes-server.json",
                     "pinfold/prometheus/alerts.yml", "pinfold/grafana/pinfold.json", "pinfold/grafana/spend.json"):
            self.assertTrue((root / f"/usr/share/{path}").is_file(), path)
        with self.serving(root, *AS_PINFOLD, "pinfold", "up", *config.split()):
            cid = self.check_pinning(root, config)
        root.run("apt-get purge -y pinfold && ! test -e /usr/bin/pinfold")
        root.install("/debs/pinfold_*.deb")
        with self.serving(root, *AS_PINFOLD, "pinfold", "up", *config.split()):
            self.assertIn(cid, until(lambda: root.run(f"pinfold pin ls --json {config} || true"), "pins are listed"))

    def test_a_program_links_with_the_library(self):
        root = self.root_with("libpinfold0", "libpinfold-dev")
        root.install("gcc libc6-dev pkg-config")
        root.run("cc /usr/share/doc/libpinfold-dev/examples/pinset.c $(pkg-config --cflags --libs pinfold) -o /pinset")
        self.assertIn("store.scylla.port", root.run("""! /pinset '{"scylladb": {"port": 70000}}' 2>&1"""))

    def test_the_units_run_under_systemd(self):
        first, second = self.kubo.put_block(b"through up"), self.kubo.put_block(b"through a worker")
        console = virtual_machine.run(
            self.root_with("pinfold"), ROOT / "test/packaging/units_in_guest.sh",
            {"KUBO_PORT": self.kubo.port, "CQL_PORT": self.scylla().port, "FIRST_CID": first, "SECOND_CID": second})
        self.assertTrue("units: passed" in console, console)
        self.assertLessEqual({first, second}, self.kubo.pins())

    def start_service(self, stack, service, port):
        """Starts a service with a listener, and waits for the image's health check."""
        root, command = compose.container(self.image, service, self.dir / "volumes")
        root.env["PINFOLD_LISTEN"] = f"127.0.0.1:{port}"
        check = self.image.health_check.replace("9480", str(port))
        self.assertFalse(root.succeeds(check))
        stack.enter_context(root.running(*command))
        until(lambda: root.succeeds(check), "the health check passes")
        return root

    def test_compose_with_one_node(self):
        services = compose.services("one-node.yaml", {"http://kubo:5001": self.kubo.url})
        with contextlib.ExitStack() as stack:
            root = self.start_service(stack, services["pinfold"], free_port())
            self.assertEqual(root.run("stat -c %U /var/lib/pinfold/admin.key"), "pinfold\n")
            self.assertIn("Chart.js", root.run("curl -f $PINFOLD_LISTEN/console/chart.min.js")[:100])
            self.check_pinning(root)

    def test_compose_with_the_full_stack(self):
        port, login = free_port(), {"user": "pinfold", "pass": compose.PASSWORD}
        nats = Nats(self.dir, extra=f'authorization {{user: pinfold, password: "{compose.PASSWORD}"}}')
        self.addCleanup(nats.stop)
        services = compose.services("full-stack.yaml", {
            "http://kubo:5001": self.kubo.url, "nats://nats:4222": nats.urls[0], "server:9480": f"127.0.0.1:{port}"})
        store = {"PINFOLD_STORE_SCYLLA_HOSTS": "127.0.0.1", "PINFOLD_STORE_SCYLLA_PORT": str(self.scylla().port)}
        services["server"]["environment"] |= store
        with contextlib.ExitStack() as stack:
            server = self.start_service(stack, services["server"], port)
            for name in ("worker-key", "metrics-key"):
                root, command = compose.container(self.image, services[name], self.dir / "volumes")
                subprocess.run(root.command(*command), check=True)
            root.user = "65534:65534"  # as in the image of Prometheus
            root.run(f'curl -f -H "Authorization: Bearer $(cat /var/lib/pinfold/key)" 127.0.0.1:{port}/metrics')
            root, command = compose.container(self.image, services["worker"], self.dir / "volumes")
            stack.enter_context(root.running(*command))
            # Assignments travel over gRPC until both processes have connected to NATS.
            until(lambda: self.check_pinning(server) and nats.published("PIN_ASSIGN", **login), "a pin uses NATS")
        mounts = [mount for service in services.values() for mount in service["volumes"] if mount["type"] == "bind"]
        self.assertEqual([mount["source"] for mount in mounts if not (ROOT / mount["source"]).exists()], [])


if __name__ == "__main__":
    servers.main()
