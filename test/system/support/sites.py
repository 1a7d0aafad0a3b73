"""What the tests of published sites share: a DHT and a DNS server on loopback."""

import http.server
import json
import os
import struct
import threading

import servers
from servers import until
from uploads import edit_config


class Dns:
    """DNS over HTTP for Kubo.  `links` has the DNSLink of each domain."""

    def __init__(self, cleanup):
        outer, self.links, self.down = self, {}, False
        self.fails = False  # with SERVFAIL

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                reply = outer.answer(self.rfile.read(int(self.headers["Content-Length"])))
                self.send_response(503 if outer.down else 200)
                self.send_header("Content-Type", "application/dns-message")
                self.end_headers()
                self.wfile.write(reply)

            def log_message(self, *_):
                pass

        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{server.server_port}/"
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        cleanup(server.server_close)
        cleanup(server.shutdown)

    def answer(self, query):
        labels, at = [], 12
        while query[at]:
            labels.append(query[at + 1 : at + 1 + query[at]].decode())
            at += 1 + query[at]
        link = not self.fails and self.links.get(".".join(labels[1:]))
        text = f"dnslink={link}".encode()
        record = struct.pack("!HHHIHB", 0xC00C, 16, 1, 0, len(text) + 1, len(text)) + text if link else b""
        header = struct.pack("!5H", 0x8180 | 2 * self.fails, 1, bool(link), 0, 0)
        return query[:2] + header + query[12 : at + 5] + record


def start_dht(directory, count, cleanup):
    """Returns the nodes, and the DNS server that they all ask."""
    kubos, dns = servers.Kubos(directory, count, gateways=True, KUBO_RECOMMENDED="1"), Dns(cleanup)
    cleanup(kubos.stop)
    for node in kubos.nodes:
        edit_config(node, "Routing", Type="dhtserver", LoopbackAddressesOnLanDHT=True)
        edit_config(node, "DNS", Resolvers={".": dns.url})
        node.restart()
    for node in kubos.nodes[1:]:
        node.rpc("swarm/connect", arg=kubos.nodes[0].rpc("id").json["Addresses"][0])
    for node in kubos.nodes if count > 1 else ():
        until(lambda node=node: b'"ID"' in node.rpc("stats/dht", arg="lan").body, "the node has a DHT peer")
    return kubos.nodes, dns


class Publishing(servers.Story):
    """Pinfold manages the first node."""

    count = 2

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.nodes, cls.dns = start_dht(cls.dir, cls.count, cls.addClassCleanup)
        cls.node, cls.outsider = cls.nodes[0], cls.nodes[-1]

    def gateway_options(self):
        self.port = servers.free_port()
        return {"gateway_listen": f"127.0.0.1:{self.port}", "gateway_domain": "gw.test", "follows_poll": "1s",
                "gateway_public_url": "https://gw.test", "follows_timeout": "10s"}

    def serve(self, suffix="", prepare=lambda p: None, **options):
        self.p = servers.Pinfold(self.dir / (self._testMethodName + suffix), [self.node.url],
                                 **self.gateway_options(), **options)
        self.addCleanup(self.p.kill)
        prepare(self.p)
        self.p.start()
        self.p.await_nodes()
        return self.p

    def tearDown(self):
        self.p.stop()

    def site(self, text, folder="dist"):
        top = self.dir / self._testMethodName / folder
        if not top.exists():
            top.mkdir(parents=True)
            (top / "photo").write_bytes(os.urandom(100_000))
        (top / "index.html").write_text(text)
        return top

    def run_publish(self, *args, name="docs", **more):
        return self.p.cli("publish", "--name", name, *map(str, args), **more)

    def publish(self, text, *args, **more):
        """Returns the follow."""
        return json.loads(self.run_publish(self.site(text), "--json", *args, **more).stdout)

    def shown(self, key=None):
        return self.p.ask("GET", "/v1/follows/docs", key=key).json

    def get(self, host, path="/"):
        return servers.ask(self.port, "GET", path, None, {"Host": host})

    def page(self, follow):
        reply = self.get(f"{follow['name']}.ipns.gw.test")
        return reply.body.decode() if reply.status == 200 else reply.status

    def pins(self, key=None):
        return self.p.ask("GET", "/v1/pins", key=key).json["pins"]

    def resolved(self, follow):
        """The CID that a node outside finds."""
        reply = self.outsider.rpc("name/resolve", arg=follow["name"], nocache="true")
        return reply.json.get("Path", "").removeprefix("/ipfs/")

    def await_resolved(self, follow):
        until(lambda: self.resolved(follow) == follow["cid"], "a node outside resolves the name")
