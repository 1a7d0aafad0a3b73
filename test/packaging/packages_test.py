"""Every way of installing Pinfold pins real content in clean Debian roots.  Needs root and a Debian mirror."""

import contextlib
import re
import subprocess

import compose
import containerfile
import servers
import virtual_machine
from debian_root import DebianRoot
from distributed import Nats
from installations import InDebianRoot, copy_working_tree
from servers import ROOT, free_port, until

AS_PINFOLD = ["setpriv", "--reuid=pinfold", "--regid=pinfold", "--clear-groups", "--pdeathsig=KILL"]


def clone_into(root):
    root.install("git make")
    root.share_ccache()
    root.share_go()
    subprocess.run(["git", "clone", "--bare", "--no-hardlinks", ROOT, root / "/pinfold.git"], check=True)
    root.run("git clone file:///pinfold.git /src")


class FreshClone(InDebianRoot):
    """One build serves the quick start, `make install` and `make dist`."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.built = cls.base.copy(cls.dir / "built")
        clone_into(cls.built)
        cls.built.run("make -C /src install dist")
        [cls.tarball] = (cls.built / "/src/build-dist").iterdir()

    def unpacked(self, root):
        subprocess.run(["tar", "-xf", self.tarball, "-C", root / "/opt"], check=True)
        [tree] = (root / "/opt").iterdir()
        root.run(f"ln -s /opt/{tree.name}/bin/pinfold /usr/local/bin/")
        return tree

    def test_make_run_serves_the_quick_start(self):
        root = self.built.copy(self.dir / "run")
        root.run("make -C /src uninstall")
        root.workdir = "/src"
        self.check_quick_start(root, root / "README.md", ["tools/run"])

    def test_the_installed_program_needs_no_source(self):
        root = self.built.copy(self.dir / "installed")
        commit = root.run("git -C /src rev-parse --short=8 HEAD").strip()
        root.run("! grep -q -e ' -Werror ' /src/build/build.ninja && rm -r /src")
        self.assertIn(f"(commit {commit}, ", root.run("pinfold version"))
        with self.serving(root, "/usr/local/bin/pinfold", "up"):
            self.check_pinning(root)

    def test_the_tarball_runs_without_any_package(self):
        newer = DebianRoot.bootstrap(self.dir / "trixie", "trixie")
        for root in (self.base.copy(self.dir / "bookworm"), newer):
            with self.subTest(root.path.name):
                tree = self.unpacked(root)
                outside = re.findall(r"(\S+) => /(?!opt/)", root.run(f"ldd /opt/{tree.name}/bin/pinfold"))
                self.assertLessEqual(set(outside), {"libc.so.6", "libm.so.6", "libpthread.so.0", "libresolv.so.2"})
                root.run(f"ln -s /opt/{tree.name}/bin/ipfs-cluster-scylla /usr/local/bin/ && ipfs-cluster-scylla init")
                with self.serving(root, "pinfold", "up", "--data", "/data"):
                    self.check_pinning(root, "--data /data")
                self.check_quick_start(root, tree / "share/doc/pinfold/README.md")

    def test_the_tarball_has_its_manual_and_a_notice_for_each_library(self):
        tree = self.unpacked(self.base.copy(self.dir / "notices"))
        self.check_manual(tree / "share/doc/pinfold")
        for path in re.findall(r"`((?:deploy|lib|share|licenses)/[^`]*)`", (tree / "README").read_text()):
            self.assertTrue((tree / path).exists(), path)
        self.assertTrue((tree / "share/pinfold/proto/pinfold/v1/pins.proto").is_file())
        packages = dict(re.findall(r"^(\S+) +(\S+) +\S+=\S+$", (tree / "licenses/NOTICE").read_text(), re.M))
        compiled_in = {"chart.min.js", "llhttp.c", "qrcode.js", "queue.h", "tree.h"}
        libraries = {path.name for path in (tree / "lib").iterdir()} - {"libpinfold.so.0"}
        self.assertEqual(set(packages), libraries | compiled_in)
        self.assertIn("ipfs-cluster v1.1.6: LICENSE", (tree / "licenses/NOTICE.ipfs-cluster-scylla").read_text())
        for package in packages.values():
            text = (tree / f"licenses/{package}.copyright").read_text()
            for name in re.findall(r"/usr/share/(common-licenses/[\w.-]*\w)", text):
                self.assertTrue((tree / "licenses" / name).is_file(), f"{package}: {name}")

    def test_the_tarball_finds_the_certificates_of_other_distributions(self):
        root, address = self.base.copy(self.dir / "certificates"), f"127.0.0.1:{free_port()}"
        self.unpacked(root)
        cert, key = servers.self_signed(root.path)
        scylla = servers.FakeScylla("--nodes", 1, "--shards", 0, "--cert", cert, "--key", key)
        self.addCleanup(scylla.stop)
        clients = [f"pinfold status --server https://{address} --key $(cat /data/admin.key)",
                   "pinfold cql 'SELECT key FROM system.local' --scylla-tls-enabled true --scylla-hosts 127.0.0.1 "
                   f"--scylla-port {scylla.port}"]
        with root.running("pinfold", "up", "--data", "/data", "--kubo", self.kubo.url, "--listen", address,
                          "--tls-cert-file", f"/{cert.name}", "--tls-key-file", f"/{key.name}"):
            until(lambda: root.succeeds("pinfold status --data /data"), "the server answers")
            self.assertEqual([root.succeeds(client) for client in clients], [False, False])
            root.run(f"install -D /{cert.name} /etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem")
            for client in clients:
                root.run(client)


class Debian13(InDebianRoot):
    SUITE = "trixie"

    def test_a_clone_passes_its_checks_and_makes_a_package(self):
        built = self.base.copy(self.dir / "built")
        clone_into(built)
        built.share_registries()
        self.assertRegex(built.run("make -C /src check"), r"\n\d+ passed, 0 failed\n")
        built.run("make -C /src deb")
        self.base.bind(built / "/src/build-deb", "/debs", "ro")
        self.base.install("/debs/pinfold_*.deb")
        self.check_quick_start(self.base, self.base / "/usr/share/doc/pinfold/README.md")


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
                     "pinfold/prometheus/alerts.yml", "pinfold/grafana/pinfold.json", "pinfold/grafana/spend.json",
                     "pinfold/proto/pinfold/v1/pins.proto"):
            self.assertTrue((root / f"/usr/share/{path}").is_file(), path)
        self.check_manual(root / "/usr/share/doc/pinfold")
        self.assertEqual(root.run("stat -c '%U:%G %a' /etc/pinfold").strip(), "root:pinfold 750")
        with self.serving(root, *AS_PINFOLD, "pinfold", "up", *config.split()):
            cid = self.check_pinning(root, config)
        root.run("apt-get purge -y pinfold && ! test -e /usr/bin/pinfold")
        root.install("/debs/pinfold_*.deb")
        with self.serving(root, *AS_PINFOLD, "pinfold", "up", *config.split()):
            self.assertIn(cid, until(lambda: root.run(f"pinfold pin ls --json {config} || true"), "pins are listed"))

    def test_the_quick_start_works_with_the_package(self):
        root = self.root_with("pinfold")
        self.check_quick_start(root, root / "/usr/share/doc/pinfold/README.md")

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
        services = compose.services(
            "compose.yaml", {"http://kubo:5001": self.kubo.url, "0.0.0.0:9488": "127.0.0.1:0"})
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
