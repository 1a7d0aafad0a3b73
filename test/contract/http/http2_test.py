"""HTTP/2 against the probe, with the h2 library as the client."""
import contextlib
import random
import socket
import subprocess
import time

import h2.connection
import h2.errors
import h2.events
import h2.settings
from probe import PATIENCE, ProbeTest, main


class Stream:
    def __init__(self):
        self.headers, self.body, self.ended, self.reset = {}, b"", False, None

    @property
    def status(self):
        return int(self.headers[":status"])


class Client:
    def __init__(self, probe, window=None):
        self.sock = socket.create_connection(("127.0.0.1", probe.port), PATIENCE)
        self.h2 = h2.connection.H2Connection(h2.config.H2Configuration(header_encoding="utf-8"))
        self.streams, self.goaway, self.closed, self.acknowledge = {}, None, False, window is None
        self.h2.initiate_connection()
        if window is not None:
            self.h2.update_settings({h2.settings.SettingCodes.INITIAL_WINDOW_SIZE: window})
        self.flush()

    def flush(self):
        self.sock.sendall(self.h2.data_to_send())

    def open(self, path, method="GET", headers=(), end=True):
        n = self.h2.get_next_available_stream_id()
        self.h2.send_headers(n, [(":method", method), (":path", path), (":scheme", "http"),
                                 (":authority", "probe"), *headers], end_stream=end)
        self.streams[n] = Stream()
        self.flush()
        return n

    def send(self, n, data, end=True):
        """Stops early if the server ends the stream."""
        while data and self.streams[n].reset is None:
            room = min(self.h2.local_flow_control_window(n), 16384)
            if room == 0:
                self.receive()
                continue
            self.h2.send_data(n, data[:room])
            data = data[room:]
            self.flush()
        if end and self.streams[n].reset is None:
            self.h2.end_stream(n)
            self.flush()

    def receive(self):
        data = self.sock.recv(65536)
        self.closed = not data
        for event in self.h2.receive_data(data):
            stream = self.streams.get(getattr(event, "stream_id", None))
            if isinstance(event, h2.events.ResponseReceived):
                stream.headers = dict(event.headers)
            elif isinstance(event, h2.events.DataReceived):
                stream.body += event.data
                if self.acknowledge:
                    self.h2.acknowledge_received_data(event.flow_controlled_length, event.stream_id)
            elif isinstance(event, h2.events.StreamEnded):
                stream.ended = True
            elif isinstance(event, h2.events.StreamReset):
                stream.reset = event.error_code
            elif isinstance(event, h2.events.ConnectionTerminated):
                self.goaway = event.error_code
        with contextlib.suppress(OSError):
            self.flush()

    def wait(self, n):
        while not self.streams[n].ended and self.streams[n].reset is None:
            if self.closed:
                raise EOFError
            self.receive()
        return self.streams[n]

    def ask(self, path, method="GET", body=None, headers=()):
        n = self.open(path, method, headers, end=body is None)
        if body is not None:
            self.send(n, body)
        return self.wait(n)

    def until_closed(self):
        """What follows GOAWAY is not parsed: the library refuses it."""
        received = b""
        with contextlib.suppress(ConnectionResetError):
            while data := self.sock.recv(65536):
                received += data
        return received


class Http2(ProbeTest):
    def connect(self, probe, **options):
        client = Client(probe, **options)
        self.addCleanup(client.sock.close)
        return client

    def test_requests_and_replies_are_those_of_http1(self):
        c = self.connect(self.start())
        echo = c.ask("/echo?a=%20", "POST", b"x" * 200_000)
        self.assertEqual((echo.status, echo.body), (200, b"x" * 200_000))
        self.assertEqual([echo.headers[k] for k in ("x-method", "x-path", "x-query", "x-split", "content-length")],
                         ["POST", "/echo", "a=%20", "a??Injected: 1", "200000"])
        head = c.ask("/big?n=70", "HEAD")
        self.assertEqual((head.headers["content-length"], head.body), ("70", b""))
        self.assertEqual([c.ask(p).status for p in ("/empty", "/nothing", "/silent", "/on-loop", "/at-once")],
                         [204, 404, 500, 200, 200])
        self.assertEqual(len(c.ask("/big?n=3000000").body), 3_000_000)

    def test_streams_run_concurrently(self):
        probe = self.start()
        c = self.connect(probe)
        held = [c.open("/hold") for _ in range(100)]
        probe.until(held=100)
        self.assertEqual(c.ask("/hello").status, 202)
        probe.command("fail")
        self.assertEqual({c.wait(n).status for n in held}, {507})

    def test_the_heads_of_streams_count_as_buffered_and_leave_room_for_others(self):
        probe = self.start(max_buffered=1 << 20)
        hog = self.connect(probe)
        heads = [("x-filler", "x" * 3000)] * 5  # sent once, and then as references to the HPACK table
        opened = [hog.open("/echo", "POST", heads, end=False) for _ in range(200)]
        self.assertEqual(hog.ask("/hello", headers=heads).status, 503)
        kept = [n for n in opened if not hog.streams[n].headers]
        self.assertLess(len(kept) * 15000, 1 << 19)
        self.assertEqual(self.connect(probe).ask("/echo", "POST", b"x" * 200_000).status, 200)
        for n in kept:
            hog.send(n, b"")
        self.assertEqual({hog.wait(n).status for n in kept}, {200})
        self.assertEqual([hog.wait(n).status for n in [hog.open("/hello", headers=heads) for _ in range(9)]], [202] * 9)

    def test_streamed_bodies_that_wait_count_as_buffered(self):
        probe = self.start(max_buffered=1 << 20, workers=1)
        c = self.connect(probe)
        probe.command("block")
        blocked = c.open("/bulk/block", "POST")
        uploads = [c.open("/bulk", "POST", end=False) for _ in range(8)]
        for n in uploads:
            c.send(n, b"x" * 200_000, end=False)
        c.ask("/on-loop")
        self.assertEqual(self.connect(probe).ask("/hello").status, 202)  # streams have threads of their own
        refused = [n for n in uploads if c.streams[n].headers.get(":status") == "503"]
        probe.command("unblock")
        c.wait(blocked)
        self.assertGreaterEqual(len(refused), 6)

    def test_the_unsent_replies_of_one_connection_are_limited(self):
        probe = self.start(max_unsent=1_000_000)
        c = self.connect(probe, window=0)
        streams = [c.open("/big?n=2000000") for _ in range(8)]
        while sum(c.streams[n].reset is None for n in streams) > 1:
            self.assertFalse(c.closed)
            c.receive()
        [kept] = [n for n in streams if c.streams[n].reset is None]
        c.h2.increment_flow_control_window(2_000_000)
        c.h2.increment_flow_control_window(2_000_000, kept)
        c.flush()
        self.assertEqual(len(c.wait(kept).body), 2_000_000)

    def test_a_refused_request_leaves_the_connection_usable(self):
        c = self.connect(self.start(max_body=1000, body_ms=200))
        self.assertEqual(c.ask("/echo", "POST", b"x" * 1001).status, 413)
        self.assertEqual(c.ask("/echo", headers=[("x-long", "x" * 20000)]).status, 431)
        self.assertEqual(c.ask("/%ff").status, 400)
        self.assertEqual(c.ask("/echo", "BREW").status, 501)
        self.assertEqual(c.wait(c.open("/echo", "POST", end=False)).status, 408)
        self.assertEqual(c.ask("/hello").status, 202)

    def test_both_bodies_can_be_streamed(self):
        probe = self.start()
        c = self.connect(probe)
        self.assertEqual(c.ask("/stream?n=50&size=100000").body, b"s" * 5_000_000)
        self.assertEqual(c.ask("/bulk", "POST", (b"x" * 999 + b"\n") * 3000).body, b"999\n" * 3000 + b"end\n")
        probe.until(closed=2)

    def test_a_stream_of_known_length_announces_and_keeps_it(self):
        c = self.connect(self.start())
        whole = c.ask("/stream?n=4&size=10&length=40")
        self.assertEqual((whole.headers["content-length"], whole.body), ("40", b"s" * 40))
        self.assertEqual([c.ask(f"/stream?n=4&size=10&length={n}").ended for n in (35, 45)], [False, False])

    def test_a_stream_that_fails_is_reset(self):
        failed = self.connect(self.start()).ask("/stream?n=5&size=10&fail=2")
        self.assertEqual((failed.ended, failed.reset), (False, h2.errors.ErrorCodes.INTERNAL_ERROR))

    def test_a_reader_without_window_stops_the_producer_and_times_out(self):
        probe = self.start(write_ms=500)
        stalled = self.connect(probe, window=10).ask("/stream?n=100000&size=65536")
        self.assertEqual((stalled.body, stalled.reset), (b"s" * 10, h2.errors.ErrorCodes.CANCEL))
        self.assertLess(probe.until(closed=1)["made"], 10)

    def test_a_reset_cancels_the_request(self):
        probe = self.start()
        c = self.connect(probe)
        n = c.open("/wait")
        self.assertEqual(c.ask("/slow?ms=50").status, 200)
        probe.until(queued=0)
        c.h2.reset_stream(n)
        c.flush()
        probe.until(gone=1, open=1)

    def test_more_streams_than_announced_end_the_connection(self):
        probe = self.start()
        c = self.connect(probe)
        c.ask("/hello")
        self.assertEqual(c.h2.remote_settings.max_concurrent_streams, 256)
        c.h2.remote_settings.max_concurrent_streams = 1000
        c.h2.remote_settings.acknowledge()
        with contextlib.suppress(OSError):
            for _ in range(257):
                c.open("/wait")
        c.until_closed()
        self.assertLessEqual(probe.stats()["requests"], 257)

    def test_a_flood_of_resets_gets_goaway(self):
        c = self.connect(self.start())
        for _ in range(3000):
            n = c.h2.get_next_available_stream_id()
            c.h2.send_headers(n, [(":method", "GET"), (":path", "/hello"), (":scheme", "http"), (":authority", "a")])
            c.h2.reset_stream(n)
        with contextlib.suppress(OSError):
            c.flush()
        self.assertIn(b"\x07\x00\x00\x00\x00\x00", c.until_closed())

    def test_resets_of_the_server_are_forgotten_with_time(self):
        c = self.connect(self.start(stderr=subprocess.DEVNULL))
        for burst in (700, 400):
            for _ in range(burst):
                self.assertEqual(c.ask("/stream?n=5&size=10&fail=2").reset, h2.errors.ErrorCodes.INTERNAL_ERROR)
            time.sleep(2)
        self.assertEqual(c.ask("/hello").status, 202)

    def test_draining_finishes_running_requests(self):
        probe = self.start()
        c = self.connect(probe)
        c.open("/hold")
        probe.until(held=1)
        probe.tell("drain 60000")
        while c.goaway is None:
            c.receive()
        probe.command("release")
        self.assertIn(b"held\n", c.until_closed())
        c.sock.close()
        self.assertEqual(probe.answer(), "clean")

    def test_an_idle_connection_is_closed(self):
        c = self.connect(self.start(idle_ms=100))
        while not c.closed:
            c.receive()
        self.assertEqual(c.goaway, h2.errors.ErrorCodes.NO_ERROR)

    def test_damaged_frames_harm_only_their_connection(self):
        probe = self.start()
        good = h2.connection.H2Connection()
        good.initiate_connection()
        for n, path in ((1, "/echo"), (3, "/bulk"), (5, "/stream?n=3&size=9"), (7, "/wait")):
            good.send_headers(n, [(":method", "POST"), (":path", path), (":scheme", "http"), (":authority", "a")])
            good.send_data(n, b"line\n", end_stream=True)
        frames, chance = good.data_to_send(), random.Random(29)
        for _ in range(500):
            damaged = bytearray(frames)
            for _ in range(chance.randint(1, 4)):
                damaged[chance.randrange(24, len(damaged))] = chance.randrange(256)
            with probe.connect() as c:
                c.send(damaged)
                with contextlib.suppress(ConnectionResetError):
                    c.more()
        probe.until(open=0)
        self.assertEqual(self.connect(probe).ask("/hello").status, 202)


main()
