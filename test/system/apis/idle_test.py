"""Ten thousand connections that do nothing, against the whole program: others do not notice them,
the limit of connections holds, and the deadlines end them.

Each of the loopback addresses that they come from has more than http.max_per_address, from which
loopback is spared.  Figures are printed, never held to.
"""
import contextlib
import http.client
import os
import pathlib
import re
import resource
import signal
import socket
import time

import servers
from servers import PATIENCE, FakeKubo, Pinfold, cid_of, say, until

N = 10_000
SOURCES = [f"127.0.0.{n}" for n in range(2, 9)]
SPARE = 8  # connections for those who work meanwhile
FILES = 500  # of the store, of calls to Kubo, of this program

HALF = b"GET /healthz HTTP/1.1\r\nHost: pinfold\r\nAccept"
REST = b": */*\r\n\r\n"
WHOLE = HALF + REST


def allow_files(n):
    """The server raises its own limit as far as this; fails where only root may."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if hard == resource.RLIM_INFINITY:
        hard = n
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, n), max(hard, n)))


def reply_of(sock):
    with http.client.HTTPResponse(sock) as response:
        response.begin()
        return servers.Reply(response)


class Crowd:
    """N connections: a third that never sent a byte, a third in the middle of a head, a third that
    was answered once and is kept."""

    def __init__(self, port, n=N):
        self.port = port
        self.silent, self.half, self.kept = [], [], []
        kinds = (self.silent, self.half, self.kept)
        for i in range(n):
            s = self.connect(SOURCES[i % len(SOURCES)])
            s.sendall((b"", HALF, WHOLE)[i % 3])
            kinds[i % 3].append(s)
        for s in self.kept:
            assert reply_of(s).status == 200

    def connect(self, source):
        s = socket.socket()
        s.settimeout(PATIENCE)
        s.bind((source, 0))
        s.connect(("127.0.0.1", self.port))
        return s

    def close(self):
        for s in self.silent + self.half + self.kept:
            s.close()


class Idle(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        allow_files(N + SPARE + FILES)
        cls.kubo = FakeKubo()

    def start(self, name, **options):
        p = Pinfold(self.dir / name, [self.kubo.url], http_max_connections=str(N + SPARE),
                    http_backlog="4096", **options).start()
        self.addCleanup(p.kill)
        return p

    def crowd(self, p):
        begin = time.monotonic()
        crowd = Crowd(p.port)
        self.addCleanup(crowd.close)
        say(f"{N} connections in {time.monotonic() - begin:.1f} s")
        return crowd

    def memory(self, p):
        status = pathlib.Path(f"/proc/{p.process.pid}/status").read_text()
        return int(re.search(r"VmRSS:\s+(\d+) kB", status)[1]) * 1024

    def files(self, p):
        return len(os.listdir(f"/proc/{p.process.pid}/fd"))

    def metric(self, p, by, name):
        """As a connection that is there already is told it: at the limit there is no other."""
        by.sendall(f"GET /metrics HTTP/1.1\r\nHost: pinfold\r\nAuthorization: Bearer {p.key}\r\n\r\n".encode())
        found = re.search(rf"^{re.escape(name)} (\S+)$", reply_of(by).body.decode(), re.M)
        return float(found[1])

    def has_room(self, p):
        with contextlib.suppress(OSError, http.client.HTTPException):
            return p.ask("GET", "/healthz").status == 200

    def works(self, p, what):
        """Pins are made, read, listed and carried out."""
        slowest = 0
        for n in range(20):
            begin = time.monotonic()
            pin = p.pin(cid_of(f"{what} {n}"))
            self.assertEqual(p.ask("GET", f"/v1/pins/{pin}").json["cid"], cid_of(f"{what} {n}"))
            self.assertIn(pin, [x["id"] for x in p.ask("GET", "/v1/pins", limit=1000).json["pins"]])
            slowest = max(slowest, time.monotonic() - begin)
        say(f"{what}: made, read and listed within {slowest * 1000:.0f} ms at most")
        until(lambda: p.status(pin) == "pinned", "the last one is pinned")

    def test_pins_are_made_and_read_beside_ten_thousand_idle_connections_up_to_the_limit(self):
        p = self.start("limit", http_head_timeout="1h", http_idle_timeout="1h")
        self.works(p, "alone")
        files, memory = self.files(p), self.memory(p)
        crowd = self.crowd(p)
        operator = crowd.kept[1]
        self.works(p, "beside them")
        grown = self.memory(p) - memory
        say(f"{grown / 2**20:.1f} MiB more, {grown / N:.0f} bytes a connection")

        until(lambda: self.metric(p, operator, "http_connections_active") == N, "only they are connected")
        with contextlib.ExitStack() as last:
            for _ in range(SPARE):
                last.enter_context(crowd.connect(SOURCES[0])).sendall(HALF)
            until(lambda: self.metric(p, operator, "http_connections_active") == N + SPARE, "the limit is reached")
            # Above it each is told so before it has asked anything.
            for _ in range(20):
                with crowd.connect(SOURCES[1]) as late:
                    reply = reply_of(late)
                    self.assertEqual((reply.status, reply.headers["Connection"]), (503, "close"))
                    self.assertIn(b"too many connections", reply.body)
            # Who is connected is served all the same, whatever it has sent so far.
            for s, request in ((crowd.silent[0], WHOLE), (crowd.half[0], REST), (crowd.kept[0], WHOLE)):
                s.sendall(request)
                self.assertEqual(reply_of(s).status, 200)
        until(lambda: self.has_room(p), "there is room again")
        self.assertGreaterEqual(self.metric(p, operator, 'http_refused_total{reason="limit"}'), 20)

        crowd.close()
        until(lambda: self.files(p) < files + FILES / 10, "their descriptors are back")
        self.works(p, "after them")
        p.stop()

    def test_the_deadlines_end_connections_that_go_no_further(self):
        p = self.start("deadlines", http_head_timeout="5s", http_idle_timeout="5s")
        files = self.files(p)
        crowd = self.crowd(p)
        for s in crowd.half:
            self.assertEqual(reply_of(s).status, 408)
        for s in crowd.silent + crowd.half + crowd.kept:
            self.assertEqual(s.recv(1), b"")
        until(lambda: self.files(p) < files + FILES / 10, "their descriptors are back")
        with crowd.connect(SOURCES[0]) as operator:
            self.assertEqual(self.metric(p, operator, 'http_refused_total{reason="deadline"}'), len(crowd.half))
        self.works(p, "after them")
        p.stop()

    def test_ten_thousand_idle_connections_do_not_hold_up_the_end(self):
        p = self.start("end", http_head_timeout="1h", http_idle_timeout="1h", http_drain_timeout="1h")
        crowd = self.crowd(p)
        for s in crowd.half:  # what has begun may finish, for an hour here
            s.close()
        p.stop()
        for s in crowd.silent + crowd.kept:
            self.assertEqual(s.recv(1), b"")

    def test_a_second_signal_does_not_wait_for_anybody(self):
        p = self.start("twice", http_head_timeout="1h", http_drain_timeout="1h")
        with socket.create_connection(("127.0.0.1", p.port)) as s:
            s.sendall(HALF)  # may finish, for an hour here
            p.process.terminate()
            until(lambda: "stopping" in p.tail(), "it is ending")
            p.process.terminate()
            self.assertEqual(p.process.wait(PATIENCE), -signal.SIGTERM)


if __name__ == "__main__":
    servers.main()
