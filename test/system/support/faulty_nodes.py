"""Proxies that make the commands of a Kubo node fail, hang or crawl, and a server behind them."""

import json
import os
import pathlib
import re
import select

import servers
from distributed import Proxy
from real_nodes import OnKubo
from servers import until
from tenants import FORM, form

PROBES = (servers.ROOT / "src/kubo/probes.c").read_text()
REQUIRED = re.findall(r'"([a-z/]+)"', re.search(r"needed\[\] = {(.*?)}", PROBES, re.S)[1])
ERROR = "open /srv/kubo/secret: quota of inodes is odd"


class FailingProxy(Proxy):
    """Answers the commands in `broken` as Kubo reports an error."""

    broken, status, message = (), 500, ERROR

    def relay(self, client, server):
        while True:
            for source in select.select([client, server], [], [])[0]:
                if not (data := source.recv(65536)):
                    return
                request = source is client and re.match(rb"POST /api/v0/([a-z/]+)", data)
                if request and request[1].decode() in self.broken and not self.spares(data):
                    self.refuse(client)
                    return
                (server if source is client else client).sendall(data)

    def spares(self, request):
        return False

    def refuse(self, client):
        body = json.dumps({"Message": self.message, "Code": 0, "Type": "error"})
        head = f"HTTP/1.1 {self.status} Error\r\nConnection: close\r\nContent-Length: {len(body)}\r\n\r\n"
        client.sendall((head + body).encode())
        while client.recv(65536):
            pass


class Installation(OnKubo):
    """The first node has the most room, and so gets each upload while it is sound."""

    environment = {"KUBO_RECOMMENDED": "1"}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.first = cls.nodes[0]
        for node in cls.nodes:
            node.configure("Datastore.StorageMax", "2GB" if node is cls.first else "1GB")

    def setUp(self):
        for node in self.nodes:
            for cid in node.rpc("pin/ls", type="all").json.get("Keys", {}):
                node.rpc("pin/rm", arg=cid)

    def path(self, name=""):
        return pathlib.Path(self.first.tool.dir, "node1", name)

    def items(self):
        items = self.p.ask("GET", "/v1/attention").json["items"]
        return {item["code"]: item for item in items if item["severity"] != "info"}

    def subject(self, code, text):
        def find():
            return [s for s in self.items().get(code, {}).get("affected", []) if text in s.get("detail", "")]

        return until(find, f"{code} says {text}")[0]

    def apply(self, remedy, code=0):
        return self.p.cli(*re.search("`pinfold (.*?)`", remedy)[1].split(), code=code)

    def upload(self, data=None, **query):
        return self.p.ask("POST", "/v1/add", raw=form(data or os.urandom(50)), headers=FORM, **query)

    def logs(self):
        return "".join(log.read_text() for log in [self.p.log, *self.p.dir.parent.glob("worker/*.log")])

    def assert_only_the_first_upload_fails(self):
        refused = self.upload()
        self.assertEqual(refused.status, 503, refused.body)
        self.assertNotIn(str(self.path()), refused.body.decode())
        self.assertEqual([self.upload().status // 100 for _ in range(8)], [2] * 8)
        self.assertNotIn("leftover_bytes", self.p.ask("GET", "/v1/usage").json)


class HangingProxy(FailingProxy):
    def refuse(self, client):
        while client.recv(65536):
            pass


class SlowProxy(Proxy):
    """Holds each call of one command back, and then lets its reply trickle."""

    def __init__(self, target, clock, command, silent_s, piece_s=0):
        super().__init__(target)
        self.clock, self.command, self.silent_s, self.piece_s = clock, command.encode(), silent_s, piece_s

    def relay(self, client, server):
        is_slow = False
        while True:
            for source in select.select([client, server], [], [])[0]:
                if not (data := source.recv(200 if is_slow and self.piece_s else 65536)):
                    return
                if source is client and (request := re.match(rb"POST /api/v0/([a-z/]+)", data)):
                    is_slow = request[1] == self.command
                if is_slow:
                    self.clock.wait(self.silent_s if source is client else self.piece_s)
                (server if source is client else client).sendall(data)
