#!/usr/bin/env python3
"""Nodes whose credentials or reverse proxy refuse what Pinfold needs, on real Kubo."""

import json
import random
import subprocess

import servers
from distributed import Worker
from manual_examples import examples
from node_proxies import start_nginx, start_proxy
from servers import until

SECRET = "bearer:letmein"


class OneNode(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.kubos = servers.Kubos(cls.dir, 1)
        cls.addClassCleanup(cls.kubos.stop)
        cls.node = cls.kubos.nodes[0]
        (cls.dir / "secret").touch(0o600)
        (cls.dir / "secret").write_text(SECRET)

    def serve(self, url, remote=False):
        home = self.dir / self._testMethodName / ("remote" if remote else "embedded")
        secret = {"worker_kubo_auth_file": str(self.dir / "secret")}
        p = servers.Pinfold(home, [] if remote else [url], worker_embedded=str(not remote).lower(), **secret).start()
        self.addCleanup(p.stop)
        if remote:
            worker = Worker(home / "worker", [p.url], p.owner_key("ops", "worker"), [url], **secret)
            self.addCleanup(worker.start().stop)
        p.await_nodes(1)
        return p

    def files(self, count, size):
        directory = self.dir / f"{self._testMethodName}-files"
        directory.mkdir(exist_ok=True)
        for n in range(count):
            (directory / f"f{n}").write_bytes(random.Random(f"{directory}{n}").randbytes(size))
        return directory

    def assert_fails_once(self, p, args, *words):
        said = p.cli(*args, code=1).stderr
        self.assertNotIn("Retrying", said)
        for word in (*words, "node_refused"):
            self.assertIn(word, said)


class Credentials(OneNode):
    def allow(self, paths):
        self.node.configure("API.Authorizations", {"pinfold": {"AuthSecret": SECRET, "AllowedPaths": paths}})
        self.kubos.env["KUBO_AUTH"] = "Bearer " + SECRET.removeprefix("bearer:")
        self.node.restart()

    def test_a_refused_command_fails_once_and_is_named(self):
        car = self.dir / "block.car"
        with open(car, "wb") as out:
            subprocess.run(self.kubos.command("ipfs", "1", "dag", "export", self.node.put_block(b"block")),
                           env=self.kubos.env, stdout=out, check=True)
        self.allow([f"/api/v0/{command}" for command in ("id", "pin", "add", "swarm")])
        for remote in (True, False):
            with self.subTest(remote=remote):
                p = self.serve(self.node.url, remote)
                pin = json.loads(p.cli("add", "--json", "-r", self.files(1, 100)).stdout)["id"]
                until(lambda p=p, pin=pin: p.status(pin) == "pinned", "it is pinned")
                self.assert_fails_once(p, ["cat", f"{pin}/f0"], "refuses block/get", "API.Authorizations")
                self.assert_fails_once(p, ["add", "--car", car], "refuses dag/import", "API.Authorizations")
                until(lambda p=p: "dag/get, dag/import" in p.cli("peer", "ls").stdout, "the commands are listed")
        p.cli("pin", "verify", pin)
        until(lambda: "dag/export is refused" in p.log.read_text() + p.cli("pin", "get", pin).stdout,
              "the check names the command")


class BehindProxies(OneNode):
    def nginx(self, site):
        return start_nginx(self, self.node, site)

    def test_a_body_limit_fails_the_upload_once(self):
        url = self.nginx("location / { proxy_pass http://127.0.0.1:5001; }")
        for remote in (True, False):
            with self.subTest(remote=remote):
                p = self.serve(url, remote)
                file = self.files(1, 3_000_000) / "f0"
                self.assert_fails_once(p, ["add", file], "refuses dag/import", "proxy", "Too Large")
                self.assertIn("cannot take an upload of 2 MiB", p.cli("peer", "check", code=1).stdout)

    def test_a_proxy_that_streams_only_one_way_at_a_time_is_named(self):
        p = self.serve(self.nginx("client_max_body_size 0; location / { proxy_pass http://127.0.0.1:5001; "
                                  "proxy_http_version 1.1; proxy_buffering off; proxy_request_buffering off; }"))
        add = ["add", "-r", self.files(5, 7_000_000)]
        p.cli(*add)
        self.assert_fails_once(p, [*add, "--chunker", "buzhash"], "refuses add", "proxy_request_buffering")

    def test_the_configuration_of_the_manual_works(self):
        (configuration,) = examples("operating/kubo.md", "haproxy")
        p = self.serve(start_proxy(self, self.node, ["/usr/sbin/haproxy", "-db", "-f"], configuration))
        files = self.files(5, 7_000_000)
        pin = json.loads(p.cli("add", "--json", "--wait", "-r", files).stdout)["id"]
        p.cli("get", pin, "-o", self.dir / "copy")
        self.assertEqual((self.dir / "copy/f4").read_bytes(), (files / "f4").read_bytes())
        p.cli("peer", "verify", "1", "--deep", "--wait")
        self.assertRegex(p.cli("peer", "check", code=1).stdout, r"commands +ok")


if __name__ == "__main__":
    servers.main()
