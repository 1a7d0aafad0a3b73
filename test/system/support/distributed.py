"""The processes of a distributed set-up: `pinfold worker`, `pinfold cluster`, NATS, and proxies that cut links."""

import contextlib
import json
import os
import pathlib
import select
import shutil
import signal
import socket
import subprocess
import threading

import servers
from servers import PROGRAM, ROOT, _started, end_process, free_port, say


def flags(options):
    return [text for name, value in options.items() for text in (f"--{name.replace('_', '-')}", str(value))]


class Worker:
    """`pinfold worker` with the short intervals of servers.Pinfold."""

    def __init__(self, directory, urls, key, kubos, nats=(), env=None, waits=None, **options):
        self.dir = pathlib.Path(directory)
        self.dir.mkdir(parents=True, exist_ok=True)
        self.log = self.dir / "worker.log"
        if waits is None:
            waits = {k: v for k, v in servers.Pinfold.WAITS.items() if k.startswith(("worker-", "peer-"))}
        self.command = [PROGRAM, "worker", *flags(waits | {k.replace("_", "-"): v for k, v in options.items()})]
        for flag, values in (("--server", urls), ("--kubo", kubos), ("--nats", nats)):
            self.command += [text for value in values for text in (flag, value)]
        if key:
            (self.dir / "worker.key").write_text(key + "\n")
            self.command += ["--key-file", str(self.dir / "worker.key")]
        self.env = {k: v for k, v in os.environ.items() if k == "PATH" or k.endswith("SAN_OPTIONS")}
        self.env |= {"HOME": str(self.dir), "no_proxy": "*", **(env or {})}
        self.process = None
        _started.callback(self.kill)

    def start(self):
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                self.command, env=self.env, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )
        return self

    def kill(self):
        if self.process:
            end_process(self.process, signal.SIGKILL)

    def stop(self):
        if (code := end_process(self.process)) != 0:
            raise AssertionError(f"the worker exited with {code}: {self.log.read_text()[-2000:]}")


class Member(servers.Pinfold):
    """`pinfold cluster`.  Only the first server writes admin.key, so the others read its file."""

    def __init__(self, directory, first=None, nats=(), **options):
        super().__init__(directory, store="scylla", **{k: str(v) for k, v in options.items()})
        self.command[1] = "cluster"
        self.command += [text for url in nats for text in ("--nats", url)]
        self.first = first

    @property
    def key(self):
        return self.first.key if self.first else super().key

    def members(self):
        return self.ask("GET", "/v1/status").json.get("servers", [])


def two_servers(directory, kubos, scylla, **options):
    """Starts two servers on a FakeScylla of one node, and a worker of the first for each Kubo.  Returns all of them."""
    replication = "{'class': 'NetworkTopologyStrategy', 'replication_factor': 1}"
    options = {"scylla_hosts": "127.0.0.1", "scylla_port": scylla.port, "scylla_replication": replication,
               "planner_poll": "1s"} | options
    first = Member(directory / "first", **options).start()
    second = Member(directory / "second", first, **options).start()
    key = first.owner_key("ops", "worker")
    workers = [Worker(directory / f"worker{n}", [first.url], key, [kubo.url]).start() for n, kubo in enumerate(kubos)]
    second.await_nodes(len(workers))
    return [first, second, *workers]


@contextlib.contextmanager
def paused(process):
    process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        process.send_signal(signal.SIGCONT)


class NatsClient:
    """Just enough of the NATS protocol to look at messages and to call the JetStream API."""

    def __init__(self, url, **connect):
        self.socket = socket.create_connection(("127.0.0.1", int(url.rsplit(":", 1)[1])), servers.PATIENCE)
        self.file = self.socket.makefile("rb")
        self.file.readline()
        self.inbox = f"_INBOX.{connect.get('user', 'test')}.{os.urandom(8).hex()}"
        self.send(f"CONNECT {json.dumps({'verbose': False, 'headers': True, 'no_responders': True, **connect})}")
        self.subscribe(self.inbox)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.file.close()
        self.socket.close()

    def send(self, line, payload=None):
        self.socket.sendall(line.encode() + b"\r\n" + (b"" if payload is None else payload + b"\r\n"))

    def subscribe(self, subject):
        self.send(f"SUB {subject} {subject}")
        self.send("PING")
        while (line := self.file.readline()) != b"PONG\r\n":
            if not line or line.startswith(b"-ERR"):
                raise PermissionError(line.decode())

    def receive(self):
        """(subject, headers, body)"""
        while True:
            words = self.file.readline().decode().split()
            if not words or words[0] == "-ERR":
                raise PermissionError(" ".join(words))
            if words[0] == "PING":
                self.send("PONG")
            if words[0] in ("MSG", "HMSG"):
                data = self.file.read(int(words[-1]) + 2)[:-2]
                split = int(words[-2]) if words[0] == "HMSG" else 0
                headers = dict(line.split(": ", 1) for line in data[:split].decode().splitlines() if ": " in line)
                return words[1], headers, data[split:]

    def request(self, subject, body=b"", headers=None):
        """The JSON reply, or None if nobody listens to the subject."""
        head = ("NATS/1.0\r\n" + "".join(f"{k}: {v}\r\n" for k, v in (headers or {}).items()) + "\r\n").encode()
        if headers:
            self.send(f"HPUB {subject} {self.inbox} {len(head)} {len(head + body)}", head + body)
        else:
            self.send(f"PUB {subject} {self.inbox} {len(body)}", body)
        reply = self.receive()[2]
        return json.loads(reply) if reply else None


class Nats:
    """One or three real servers: `urls`.  `extra` is added to their configuration."""

    STREAMS = ("PIN_ASSIGN", "PIN_DLQ", "PIN_REQ", "PIN_STATUS")

    def __init__(self, directory, n=1, extra="", recent=False):
        self.dir = pathlib.Path(directory, "nats")
        self.dir.mkdir(parents=True)
        (self.dir / "extra.conf").write_text(extra)
        self.env = {
            **os.environ,
            "NATS_NODES_DIR": str(self.dir),
            "NATS_PORT": str(free_port(24)),
            "NATS_EXTRA": str(self.dir / "extra.conf"),
            "NATS_RECENT": "1" if recent else "",
        }
        _started.callback(self.stop)
        say(f"starting {n} NATS servers")
        self.urls = self.run("start", n).split()

    def run(self, *args):
        """tools/nats kill 1, boot 1, pause 1, resume 1."""
        out = subprocess.run(
            [ROOT / "tools/nats", *map(str, args)],
            env=self.env,
            capture_output=True,
            text=True,
            timeout=900,  # the first start of a recent release builds it
            check=False,
        )
        if out.returncode != 0:
            raise AssertionError(f"tools/nats {args}: {out.stderr}")
        return out.stdout

    def stop(self):
        for log in self.dir.glob("node*/log"):
            shutil.copy(log, self.dir.parent / f"nats-{log.parent.name}.log")
        self.run("wipe")

    def api(self, subject, **connect):
        with NatsClient(self.urls[-1], **connect) as client:
            return client.request(f"$JS.API.{subject}") or {}

    def published(self, stream, **connect):
        """How many messages the stream has ever taken; 0 if it does not exist."""
        return self.api(f"STREAM.INFO.{stream}", **connect).get("state", {}).get("last_seq", 0)

    def delete_streams(self):
        for stream in self.STREAMS:
            if not self.api(f"STREAM.DELETE.{stream}").get("success"):
                raise AssertionError(f"cannot delete {stream}")


class Proxy:
    """Forwards TCP connections to a loopback port.  While it is cut, connections stay open and nothing passes."""

    def __init__(self, target, host="127.0.0.1", port=None):
        self.target = (host, target)
        self.port = port or free_port()
        self.listener = socket.create_server(("127.0.0.1", self.port))
        self.passing = threading.Event()
        self.passing.set()
        _started.callback(self.listener.close)
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=(self.listener.accept()[0],), daemon=True).start()

    def serve(self, client):
        with client, contextlib.suppress(OSError), socket.create_connection(self.target) as server:
            for end in (client, server):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.relay(client, server)

    def relay(self, client, server):
        while True:
            for source in select.select([client, server], [], [])[0]:
                self.passing.wait()
                if not (data := source.recv(65536)):
                    return
                (server if source is client else client).sendall(data)

    @contextlib.contextmanager
    def cut(self):
        self.passing.clear()
        try:
            yield
        finally:
            self.passing.set()


class LossyNats(Proxy):
    """Lets publications succeed, and drops every bus message that NATS delivers.  `dropped` counts them."""

    dropped = 0

    def relay(self, client, server):
        def upstream():
            with contextlib.suppress(OSError):
                while data := client.recv(65536):
                    server.sendall(data)
                server.shutdown(socket.SHUT_RDWR)

        threading.Thread(target=upstream, daemon=True).start()
        with server.makefile("rb") as stream:
            while frame := stream.readline():
                words = frame.split()
                if words[0] in (b"MSG", b"HMSG"):
                    frame += stream.read(int(words[-1]) + 2)
                    if words[1].startswith(b"pin."):
                        self.dropped += 1
                        server.sendall(b"PUB " + words[3] + b" 0\r\n\r\n")  # acknowledged, so never redelivered
                        continue
                client.sendall(frame)


def replication(n):
    return f"{{'class': 'NetworkTopologyStrategy', 'replication_factor': {n}}}"


class DefaultMember(Member):
    WAITS = {}


class DefaultPinfold(servers.Pinfold):
    WAITS = {"planner-keep-free": "0"}
