#!/usr/bin/env python3
"""No key travels over plain HTTP to a public address.  The test runs in a network namespace that has only a loopback
interface, and gives that interface each address that it uses."""

import socket
import subprocess

import ipfs_cluster
import servers
from distributed import Worker
from servers import until

PUBLIC, PRIVATE = "11.22.33.44", "10.22.33.44"
REFUSAL = "plain HTTP would expose the key; use https://"


class PlainHttp(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for address in (PUBLIC, PRIVATE):
            subprocess.run(["ip", "address", "add", f"{address}/32", "dev", "lo"], check=True)
        cls.p = cls.serve("plain")
        cls.p.wait_ready()
        (cls.dir / "hosts").write_text(f"{PUBLIC} public.test both.test\n{PRIVATE} both.test\n")

    @classmethod
    def serve(cls, name, **options):
        p = servers.Pinfold(cls.dir / name, [servers.FakeKubo().url], **options)
        p.command[p.command.index("--listen") + 1] = f"0.0.0.0:{p.port}"
        cls.addClassCleanup(p.kill)
        return p.start(wait=False)

    def with_names(self, command):
        script = 'mount --bind "$0" /etc/hosts && exec "$@"'
        return ["unshare", "--mount", "sh", "-c", script, str(self.dir / "hosts"), *command]

    def run_it(self, *args, code, **env):
        done = subprocess.run(self.with_names([servers.PROGRAM, *args]), env=self.p.env(**env), text=True,
                              capture_output=True, timeout=servers.PATIENCE, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr

    def url(self, host):
        return f"http://{host}:{self.p.port}"

    def worker(self, host):
        """Its log, and the id of its node."""
        node = servers.peer_id(host)
        worker = Worker(self.dir / host, [self.url(host)], self.p.owner_key("admin", "worker"),
                        [self.fake("--id", node).url])
        worker.command = self.with_names(worker.command)
        self.addCleanup(worker.start().kill)
        return worker.log, node

    def has_joined(self, node):
        return node in {peer["id"] for peer in self.p.peers()}

    def test_the_command_line_refuses_a_public_address(self):
        for host in (PUBLIC, "public.test"):
            self.assertIn(REFUSAL, self.run_it("pin", "ls", "--server", self.url(host), code=2))
        proxied = {"no_proxy": None, "http_proxy": self.url(PRIVATE)}
        self.assertIn(REFUSAL, self.run_it("pin", "ls", "--server", self.url(PUBLIC), code=2, **proxied))

    def test_a_private_address_works(self):
        for host in (PRIVATE, "both.test"):
            self.run_it("pin", "ls", "--server", self.url(host), code=0)
            _, node = self.worker(host)
            until(lambda node=node: self.has_joined(node), "the worker has joined")

    def test_the_public_address_of_a_name_that_also_has_a_private_one_is_not_called(self):
        with socket.create_server((PUBLIC, 0)) as public:
            url = f"http://both.test:{public.getsockname()[1]}"
            self.run_it("pin", "ls", "--server", url, "--request-timeout", "1s", code=3)
            public.setblocking(False)
            self.assertRaises(BlockingIOError, public.accept)

    def test_a_worker_refuses_a_public_address(self):
        log, node = self.worker(PUBLIC)
        until(lambda: REFUSAL in log.read_text() or self.has_joined(node), "the worker has decided")
        self.assertFalse(self.has_joined(node))

    def test_a_migration_keeps_the_token_of_its_source(self):
        (self.dir / "token").write_text("sesame\n")
        for source in ("--from-psa", "--from-ipfs-cluster", "--from-kubo"):
            said = self.run_it("migrate", source, self.url(PUBLIC), "--token-file", str(self.dir / "token"), code=2)
            self.assertIn(REFUSAL, said)

    def test_a_server_keeps_the_password_of_its_node(self):
        up = "up", "--data", str(self.dir / "refusing"), "--kubo", self.url(PUBLIC)
        said = self.run_it(*up, code=1, PINFOLD_WORKER_KUBO_AUTH="basic:ada:sesame")
        self.assertIn(REFUSAL, said)
        self.assertNotIn("sesame", said)

    def test_tls_reaches_a_public_address(self):
        cert, key = servers.self_signed(self.dir, san=f"IP:{PUBLIC}")
        p = self.serve("tls", tls_cert_file=str(cert), tls_key_file=str(key))
        own = ("pin", "ls", "--data", str(p.dir))
        until(lambda: p.cli(*own, code=None, key=False, PINFOLD_SERVER=None).returncode == 0, "it listens")
        p.cli("pin", "ls", "--server", f"https://{PUBLIC}:{p.port}", "--ca", str(cert))


if __name__ == "__main__":
    ipfs_cluster.isolate(stock=False)
    servers.main()
