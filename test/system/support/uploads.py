"""What the tests of pushed uploads share: real nodes, forms, and a proxy that watches or breaks requests."""

import collections
import http.client
import json
import os
import pathlib
import select
import socket
import struct
import urllib.parse

import servers
from distributed import Proxy
from real_nodes import OnKubo
from servers import until

MIB = 1 << 20
FILE, DIRECTORY, LINK = "application/octet-stream", "application/x-directory", "application/symlink"
FORM = {"Content-Type": "multipart/form-data; boundary=b"}
END = b"\r\n--b--\r\n"


def form(parts):
    """Of (path, type, bytes), with names as Kubo's clients escape them."""
    head = '--b\r\nContent-Disposition: form-data; name="file"; filename="{}"\r\nContent-Type: {}\r\n\r\n'
    return b"\r\n".join(head.format(urllib.parse.quote_plus(p), kind).encode() + data for p, kind, data in parts) + END


def forget_calls(*nodes):
    for node in nodes:
        node.rpc("diag/cmds/set-time", arg="1h")
        node.rpc("diag/cmds/clear")


def calls(node):
    """The commands since forget_calls(), without claims and the probes of `peer check` and of the import settings."""
    claim = "['bafkqaqdqnfxgm33mmqqgg3dbnfws"
    made = [c for c in node.rpc("diag/cmds").json if not str(c["Args"]).startswith(claim)]
    return collections.Counter(c["Command"] for c in made if "quieter" not in c["Options"])


def edit_config(node, section, **values):
    """Changes only the file, as an editor would."""
    file = pathlib.Path(node.tool.dir, f"node{node.n}/config")
    config = json.loads(file.read_text())
    config[section] |= values
    file.with_suffix(".new").write_text(json.dumps(config, indent=2))
    file.with_suffix(".new").replace(file)


class Wire(Proxy):
    """Counts the bytes in each direction.  It resets a connection, once, where `breaks(direction, bytes)` says so."""

    def __init__(self, target, breaks=None):
        self.passed, self.breaks = collections.Counter(), breaks
        super().__init__(target)
        self.url = f"http://127.0.0.1:{self.port}"

    def relay(self, client, server):
        while True:
            for source in select.select([client, server], [], [])[0]:
                if not (data := source.recv(65536)):
                    return
                direction = "up" if source is client else "down"
                if self.breaks and self.breaks(direction, data):
                    self.breaks = None
                    client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                    return
                self.passed[direction] += len(data)
                (server if source is client else client).sendall(data)


class OpenUpload:
    """A chunked upload of one file, in raw blocks of 16 KiB."""

    def __init__(self, p, key=None, **query):
        self.connection, self.data = http.client.HTTPConnection("127.0.0.1", p.port, timeout=servers.PATIENCE), b""
        self.connection.putrequest("POST", "/v1/add?cid-version=1&chunker=size-16384&" + urllib.parse.urlencode(query))
        for header in {**FORM, "Authorization": f"Bearer {key or p.key}", "Transfer-Encoding": "chunked"}.items():
            self.connection.putheader(*header)
        self.connection.endheaders()
        self.chunk(part("f"))

    def chunk(self, data):
        self.connection.send(b"%x\r\n%s\r\n" % (len(data), data))

    def send(self, size):
        self.data += os.urandom(size)
        self.chunk(self.data[-size:])

    def reach(self, nodes):
        """Sends more than one batch of Kubo's import, and gives the first block."""
        self.send(3 * MIB)
        first = servers.cid_of(self.data[:16384])
        until(lambda: all(node.has(first) for node in nodes), "the nodes have the first block")
        return first

    def finish(self):
        self.chunk(END)
        self.chunk(b"")
        reply = self.connection.getresponse()
        pin = json.loads(reply.read())
        self.connection.close()
        assert reply.status == 202, pin
        return pin


class Uploading(OnKubo):
    options = {"scrub_interval": "0s"}

    def write(self, name, data):
        path = self.dir / self._testMethodName / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data)
        return path

    def add(self, *args, **more):
        """The pin, with what the command has printed as `notes`."""
        out = self.p.cli("add", "--json", *map(str, args), **more)
        return json.loads(out.stdout or "{}") | {"notes": out.stderr}

    def through(self, wire):
        return {"PINFOLD_SERVER": wire.url, "PINFOLD_KEY": self.p.key}

    def kubo_cid(self, *args):
        return self.nodes[0].ipfs("add", "-Q", "--only-hash", *map(str, args)).strip()

    def pins(self, key=None):
        return self.p.ask("GET", "/v1/pins", key=key).json["pins"]

    def await_pinned(self, pin):
        until(lambda: self.p.status(pin["id"]) == "pinned", "it is pinned")

    def holders(self, pin):
        return [node for node in self.nodes if node.pinned(pin["cid"]) is not None]


def part(name):
    return f'--b\r\nContent-Disposition: form-data; name="file"; filename="{name}"\r\n\r\n'.encode()
