#!/usr/bin/env python3
"""Clients that verify what they get, through the shipped load balancer files in front of two servers."""

import hashlib
import http.client
import json
import os
import pathlib
import re
import subprocess

import servers
from balancers import Haproxy, Nginx, TlsMember, certificate
from distributed import Worker
from payments import JsonServer
from servers import ROOT, until

from content import make_site, tree_of

SCRIPT = pathlib.Path(__file__).with_name("verified_fetch.mjs")
REPLICATION = "{'class': 'NetworkTopologyStrategy', 'replication_factor': 1}"


class GatewayNginx(Nginx):
    source, backend_port = "deploy/nginx/gateway.conf", 9488


class GatewayHaproxy(Haproxy):
    source, backend_port = "deploy/haproxy/gateway.cfg", 9488


class GatewayListener:
    def __init__(self):
        self.port = servers.free_port()


class Router(JsonServer):
    """A delegated router that names the HTTPS server at `port` as the provider of every CID, or knows none."""

    def __init__(self, test, port=None):
        peer = {"Schema": "peer", "ID": servers.peer_id("gateway"), "Addrs": [f"/ip4/127.0.0.1/tcp/{port}/tls/http"]}
        self.providers = [peer] if port else []
        super().__init__(test)
        self.reply_headers = {"Content-Type": "application/json"}

    def handle(self, method, path, headers, body):
        return (200, {"Providers": self.providers}) if "/providers/" in path else (404, {})


class Balanced:
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.tls = certificate(cls.dir)
        cls.node = servers.Kubos(cls.dir, 1, gateways=True).nodes[0]
        scylla = servers.FakeScylla("--nodes", 1, "--replicas", 1)
        options = {"scylla_hosts": "127.0.0.1", "scylla_port": scylla.port, "scylla_replication": REPLICATION}
        options |= {"planner_poll": "1s", "planner_sweep_interval": "1h", "auth_trusted_proxies": "127.0.0.1/32"}
        listeners, cls.members = [GatewayListener(), GatewayListener()], []
        for n, listener in enumerate(listeners):
            first, listen = cls.members[0] if n else None, f"127.0.0.1:{listener.port}"
            member = TlsMember(cls.dir / f"server{n}", first, cls.tls, gateway_listen=listen, **options)
            cls.members.append(member.start())
        cls.front = cls.kind(cls.dir, listeners, cls.tls).start()
        key = cls.cli("key", "create", "--owner", "ops", "--scope", "worker").strip()
        Worker(cls.dir / "worker", [cls.api_url()], key, [cls.node.url], tls_ca_file=cls.tls[0]).start()
        until(lambda: all([p["up"] for p in m.peers()] == [True] for m in cls.members), "the node is up")

        cls.site, cls.large, cls.hidden = make_site(cls.dir / "site"), cls.dir / "large", cls.dir / "hidden"
        cls.large.write_bytes(os.urandom(48 << 20))  # two levels of links
        cls.hidden.write_bytes(os.urandom(600_000))
        cls.site_cid, cls.large_cid = cls.add(cls.site, "--cid-version", "1"), cls.add(cls.large)
        cls.hidden_cid = cls.add(cls.hidden, "--gateway", "off")

    @classmethod
    def api_url(cls):
        return f"https://127.0.0.1:{cls.members[0].port}"

    @classmethod
    def cli(cls, *args):
        return cls.members[0].cli(*args, PINFOLD_SERVER=cls.api_url(), PINFOLD_CA=str(cls.tls[0])).stdout

    @classmethod
    def add(cls, path, *args):
        return cls.cli("add", "-rQ", "--wait", str(path), *args).strip()

    def block_status(self, cid, client="127.0.0.1"):
        connection = http.client.HTTPConnection("127.0.0.1", self.front.port, servers.PATIENCE, (client, 0))
        self.addCleanup(connection.close)
        connection.request("GET", f"/ipfs/{cid}?format=raw")
        return connection.getresponse().status

    def assert_hidden_blocks_are_refused(self):
        blocks = [self.hidden_cid, *self.node.ipfs("refs", "-r", self.hidden_cid).split()]
        self.assertEqual([self.block_status(cid) for cid in blocks], [404] * 4)

    def test_each_client_stays_with_one_server(self):
        def served():
            pages = (member.ask("GET", "/metrics").body.decode() for member in self.members)
            return [re.findall(r'^gateway_requests_total{code="2xx"} .*', page, re.M) for page in pages]

        before = served()
        for n in range(2, 22):
            file = self.dir / f"file{n}"
            file.write_bytes(os.urandom(40))
            root = self.add(file, "--chunker", "size-10")
            blocks = [root, *(line["Ref"] for line in self.node.rpc("refs", arg=root).lines)]
            self.assertEqual([self.block_status(cid, f"127.0.0.{n}") for cid in blocks], [200] * 5)
        self.assertTrue(all(now != then for now, then in zip(served(), before, strict=True)), "both servers were used")


class BehindNginx(Balanced, servers.Story):
    kind = GatewayNginx

    def test_verified_fetch_gets_a_large_file_and_a_site(self):
        files = {
            f"ipfs://{self.large_cid}": self.large,
            f"ipfs://{self.site_cid}/": self.site / "index.html",
            f"ipfs://{self.site_cid}/style.css": self.site / "style.css",
            f"ipfs://{self.site_cid}/docs/data.bin": self.site / "docs/data.bin",
        }
        command = [ROOT / "tools/helia", SCRIPT, self.front.url, Router(self).url, *files]
        trusted = self.dir / "trusted.pem"  # npm may need the certificates that are trusted already
        known = filter(None, [os.environ.get("NODE_EXTRA_CA_CERTS"), self.tls[0]])
        trusted.write_text("\n".join(pathlib.Path(file).read_text() for file in known))
        env = os.environ | {"NODE_EXTRA_CA_CERTS": str(trusted)}
        out = subprocess.run(command, env=env, capture_output=True, text=True, timeout=800, check=False)
        self.assertEqual(out.returncode, 0, out.stderr)
        expected = [[200, hashlib.sha256(file.read_bytes()).hexdigest()] for file in files.values()]
        self.assertEqual([json.loads(line) for line in out.stdout.splitlines()], expected)
        self.assert_hidden_blocks_are_refused()

    def test_a_second_kubo_gets_a_large_file_and_a_site(self):
        kubos = servers.Kubos(self.dir / "client", 1)
        self.addCleanup(kubos.stop)
        [client] = kubos.nodes
        client.configure("HTTPRetrieval", {"Enabled": True, "TLSInsecureSkipVerify": True})
        client.configure("Routing", {"Type": "delegated", "DelegatedRouters": [Router(self, self.front.tls_port).url]})
        client.restart()
        for cid, name in ((self.large_cid, "large.copy"), (self.site_cid, "site.copy")):
            client.ipfs("get", "--timeout=100s", "-o", str(self.dir / name), cid)
        self.assertTrue((self.dir / "large.copy").read_bytes() == self.large.read_bytes())
        self.assertEqual(tree_of(self.dir / "site.copy"), tree_of(self.site))
        many = self.dir / "many"
        many.mkdir()
        for n in range(3000):
            (many / str(n)).write_text(f"file {n}")
        client.ipfs("pin", "add", "--timeout=110s", self.add(many))
        for member in self.members:
            metrics = member.ask("GET", "/metrics").body.decode()
            self.assertNotRegex(metrics, r'gateway_refused_total{reason="rate"} [1-9]')
        self.assertNotIn(self.node.id, client.ipfs("swarm", "peers"))
        self.assert_hidden_blocks_are_refused()


class BehindHaproxy(Balanced, servers.Story):
    kind = GatewayHaproxy


if __name__ == "__main__":
    servers.main()
