#!/usr/bin/env python3
"""Each option of `up` that no other test sets reaches what it is about, if that shows at all.

One server an option, which differs from the defaults in little more than that option, and the one
thing that shows it: were two of them exchanged on their way, both tests would fail.  What a limit
does in full is tested where the limit is (test/contract/http, api, role).
"""
import contextlib
import fcntl
import json
import os
import select
import socket
import subprocess
import termios
import threading

import servers
from servers import cid_of, stays, until

IMPATIENT = 8  # seconds: less than any default of a deadline


class Options(servers.Story):
    count = 0

    @contextlib.contextmanager
    def up(self, *nodes, **options):
        Options.count += 1
        where = self.dir / str(Options.count)
        self.nodes = nodes or (servers.FakeKubo(),)
        server = servers.Pinfold(where, [n.url for n in self.nodes], **{k: str(v) for k, v in options.items()}).start()
        try:
            yield server
        finally:
            server.stop()
            for node in self.nodes:
                node.stop()

    @contextlib.contextmanager
    def client(self, server, sent=b""):
        with socket.create_connection(("127.0.0.1", server.port), IMPATIENT) as s:
            s.sendall(sent)
            yield s

    def status(self, s):
        """Of the next answer; 0: the connection ended."""
        head = s.recv(4096)
        return int(head.split()[1]) if head else 0

    def pinned(self, server, *pins):
        until(lambda: all(server.status(p) == "pinned" for p in pins), f"{len(pins)} are pinned")

    # --- http ---------------------------------------------------------------------------------

    def test_http_max_head(self):
        with self.up(http_max_head="1KiB") as p:
            self.assertEqual(p.ask("GET", "/healthz", headers={"X": "x" * 2000}).status, 431)

    def test_http_max_body(self):
        with self.up(http_max_body="1KiB") as p:
            self.assertEqual(p.ask("POST", "/v1/pins", {"cid": cid_of(1), "name": "x" * 2000}).status, 413)

    def test_http_max_buffered(self):
        part = b"POST /v1/pins HTTP/1.1\r\nHost: a\r\nContent-Length: 900000\r\n\r\n" + b" " * 800000
        with self.up(http_max_buffered="1MiB", http_max_body="1MiB") as p, self.client(p) as a, self.client(p) as b:
            with contextlib.suppress(BrokenPipeError, ConnectionResetError):
                a.sendall(part)
                b.sendall(part)
            answered, _, _ = select.select([a, b], [], [], IMPATIENT)  # whichever asks for the byte too much
            self.assertEqual([self.status(s) for s in answered], [503])

    def test_http_max_connections(self):
        with self.up(http_max_connections=3) as p, contextlib.ExitStack() as held:
            for _ in range(3):
                s = held.enter_context(self.client(p, b"GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n"))
                self.assertEqual(self.status(s), 200)
            with self.client(p) as more:
                self.assertEqual(self.status(more), 503)

    def test_http_head_timeout(self):
        with self.up(http_head_timeout="300ms") as p, self.client(p, b"GET /healthz HT") as s:
            self.assertEqual(self.status(s), 408)

    def test_http_body_timeout(self):
        part = b"POST /v1/pins HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\n{"
        with self.up(http_body_timeout="300ms") as p, self.client(p, part) as s:
            self.assertEqual(self.status(s), 408)

    def test_http_idle_timeout(self):
        with self.up(http_idle_timeout="300ms") as p, self.client(p, b"GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n") as s:
            self.assertEqual(self.status(s), 200)
            self.assertEqual(self.status(s), 0)

    @contextlib.contextmanager
    def asker(self, server):
        """Has asked for more than all buffers between it and the server hold."""
        get = b"GET /v1/openapi.json HTTP/1.1\r\nHost: a\r\n\r\n"
        with socket.socket() as s:
            s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16384)
            s.settimeout(IMPATIENT)
            s.connect(("127.0.0.1", server.port))
            s.sendall(get * 300)
            yield s

    def alone(self, server):
        """Whether who asks for the metrics has the only connection."""
        return b"\nhttp_connections_active 1\n" in server.ask("GET", "/metrics").body

    def test_http_write_timeout(self):
        with self.up(http_write_timeout="300ms") as p, self.asker(p):
            until(lambda: self.alone(p), "who takes nothing is cut", IMPATIENT)

    @contextlib.contextmanager
    def busy(self, server):
        """The one thread waits for a node that says nothing."""
        silent = servers.FakeKubo("--fault", "name=silent")
        ask = threading.Thread(target=lambda: server.ask("POST", "/v1/peers", {"url": silent.url}))
        ask.start()
        until(lambda: silent.order("counts").json["calls"], "the silent node is asked")
        try:
            yield
        finally:
            silent.stop()
            ask.join()

    def test_http_queue_timeout(self):
        with self.up(http_workers=1, http_queue_timeout="300ms", worker_heartbeat_timeout="20s") as p, self.busy(p):
            self.assertEqual(servers.ask(p.port, "GET", "/v1/pins", timeout=IMPATIENT).status, 503)

    def test_http_max_queued(self):
        get = b"GET /v1/pins HTTP/1.1\r\nHost: a\r\n\r\n"
        post = b"POST /v1/pins HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\nExpect: 100-continue\r\n\r\n"
        with self.up(http_workers=1, http_max_queued=1, http_queue_timeout="1m", worker_heartbeat_timeout="30s") as p, \
                self.busy(p), self.client(p, get), self.client(p, get):
            def put_off():
                with self.client(p, post) as late:  # its body is wanted while the two are not in the queue yet
                    return not select.select([late], [], [], 1)[0]

            until(put_off, "no more bodies are read", IMPATIENT)
            self.assertEqual(p.ask("GET", "/healthz").status, 200)

    # --- owners ---------------------------------------------------------------------------------

    def test_owner_quota_pins(self):
        with self.up(owner_quota_pins=2) as p:
            replies = [p.ask("POST", "/pins", {"cid": cid_of(n)}) for n in range(3)]
            self.assertEqual([r.status for r in replies], [202, 202, 409])
            self.assertEqual(replies[2].json["error"]["reason"], "INSUFFICIENT_FUNDS")
            refused = p.ask("POST", "/v1/pins", {"cid": cid_of(3)})
            self.assertEqual((refused.status, refused.json["code"]), (409, "quota_exceeded"))

    def test_owner_quota_bytes(self):
        with self.up(owner_quota_bytes="1500") as p:
            for n in range(2):
                self.pinned(p, p.pin(cid_of(n)))
            # What is used up is known a little later.
            more = (p.ask("POST", "/v1/pins", {"cid": cid_of(n)}) for n in range(2, 1000))
            refused = until(lambda: next((r for r in [next(more)] if r.status != 202), None), "no more is taken")
            self.assertEqual((refused.status, refused.json["code"]), (409, "quota_exceeded"))

    def test_owner_requests_per_second(self):
        with self.up(owner_requests_per_second=1) as p:
            replies = [p.ask("GET", "/v1/status") for _ in range(20)]
            self.assertEqual(replies[0].headers["X-RateLimit-Limit"], "2")
            self.assertIn(429, [r.status for r in replies])

    def test_owner_concurrent_fetches(self):
        with self.up(owner_concurrent_fetches=1) as p:
            self.nodes[0].fault("progress", on="pin/add", ms=50)
            pins = [p.pin(cid_of(n)) for n in range(3)]
            running = lambda: [p.status(x) for x in pins].count("pinning")
            until(lambda: running() == 1, "one is fetched")
            stays(lambda: running() <= 1, "no second one is", 1.5)

    # --- the planner ------------------------------------------------------------------------------

    def test_planner_forget(self):
        with self.up(planner_forget="200ms", planner_sweep_interval="200ms") as p:
            pin = p.pin(cid_of(1))
            self.pinned(p, pin)
            p.unpin(pin)
            until(lambda: not self.nodes[0].pins(), "it is off the node")
            until(lambda: p.ask("POST", "/v1/store/check", {}).json["requests"] == 0, "it is forgotten")

    def shrunk(self, server):
        """Six CIDs on two nodes, then wanted on one: unpins that no end of a request explains."""
        pins = [server.pin(cid_of(n), replicas=2) for n in range(6)]
        self.pinned(server, *pins)
        for pin in pins:
            self.assertEqual(server.ask("PATCH", f"/v1/pins/{pin}", {"replicas": 1}).status, 200)

    def left(self):
        return sum(len(n.pins()) for n in self.nodes)

    def two(self, **options):
        return self.up(servers.FakeKubo("--id", "12D3KooWOne"), servers.FakeKubo("--id", "12D3KooWTwo"), **options)

    def test_planner_guard_min_and_what_an_operator_lets_go(self):
        with self.two(planner_guard_min=0) as p:
            self.shrunk(p)
            held = lambda: p.ask("GET", "/v1/drift").json["held_back"]
            until(lambda: held() > 0, "the guard holds them back")
            stays(lambda: self.left() == 12, "nothing is unpinned", 1.5)
            p.cli("rebalance", "--force")
            until(lambda: self.left() == 6, "the operator's word lets them go")

    def test_planner_guard_permille(self):
        with self.two(planner_guard_min=0, planner_guard_permille=1000) as p:
            self.shrunk(p)
            until(lambda: self.left() == 6, "as many as CIDs may go", 30)

    def test_planner_guard_window(self):
        with self.two(planner_guard_min=1, planner_guard_permille=0, planner_guard_window="500ms",
                      planner_sweep_interval="500ms") as p:
            self.shrunk(p)
            until(lambda: self.left() == 6, "each pass lets one go", 60)

    # --- the worker -------------------------------------------------------------------------------

    def collections(self):
        return self.nodes[0].order("counts").json["collections"]

    def filled(self, server):
        self.pinned(server, *[server.pin(cid_of(n)) for n in range(3)])

    def test_worker_gc_percent(self):
        # So small a node is nearly full from the start, and is then judged once a minute or once a pause.
        with self.up(servers.FakeKubo("--room", "100000"), worker_gc_percent=1, worker_gc_pause="10s") as p:
            stays(lambda: not self.collections(), "an empty node is left alone", 3)
            self.filled(p)
            until(self.collections, "the node collects", 30)
            stays(lambda: self.collections() == 1, "once in a pause", 1.5)

    def test_worker_gc_pause(self):
        with self.up(servers.FakeKubo("--room", "100000"), worker_gc_percent=1, worker_gc_pause="1s") as p:
            self.filled(p)
            until(lambda: self.collections() > 1, "it collects again", 30)

    def test_worker_adopted_pins(self):
        with self.up(worker_adopted_pins="take") as p:
            self.nodes[0].order("pin", arg=cid_of(1))
            pin = p.pin(cid_of(1))
            self.pinned(p, pin)
            p.unpin(pin)
            until(lambda: not self.nodes[0].pins(), "what was there before is gone too", 30)

    # --- the store ----------------------------------------------------------------------------------

    def test_store_rocksdb_write_buffer(self):
        with self.up(rocksdb_write_buffer="7MiB") as p:
            said = "".join(f.read_text() for f in p.dir.glob("**/OPTIONS-*"))
            self.assertIn(f"max_total_wal_size={7 << 20}\n", said)

    def scylla(self, *args):
        cluster = servers.FakeScylla("--nodes", "1", "--replicas", "1", *args)
        self.addCleanup(cluster.stop)
        return cluster

    def counted(self, cluster):
        cluster.process.stdin.write("count\n")
        cluster.process.stdin.flush()
        return json.loads(cluster.process.stdout.readline())

    def certificate(self, *args):
        cert, key = self.dir / "node.pem", self.dir / "node.key"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2",
                        "-subj", "/CN=somebody", "-keyout", key, "-out", cert, *args], check=True, capture_output=True)
        return cert, key

    def test_a_configuration_of_ipfs_cluster(self):
        (cert, key), file = self.certificate(), self.dir / "service.json"
        cluster = self.scylla("--cert", str(cert), "--key", str(key))
        theirs = {"hosts": ["127.0.0.1"], "port": cluster.told["port"], "keyspace": "theirs", "tls_enabled": True,
                  "tls_insecure_skip_verify": True, "keep_alive": "30s", "metrics_enabled": False}
        file.write_text(json.dumps({"state": {"datastore": "scylladb", "scylladb": theirs}}))
        with self.up(config=file) as p:
            self.pinned(p, p.pin(cid_of(1)))
            said = p.log.read_text()
            self.assertIn("tls_insecure_skip_verify: INSECURE", said)
            self.assertIn("scylladb.keep_alive has no effect", said)
            self.assertNotRegex(p.ask("GET", "/metrics").body.decode(), r"\nstore_operations_total.* [1-9]")
        key.write_text("no key")
        file.write_text(json.dumps({"scylladb": {**theirs, "tls_insecure_skip_verify": False, "tls_ca_file": str(key)}}))
        told = p.cli("schema", "status", "--config", str(file), code=1).stderr
        self.assertIn(f"trusted certificates {key}: ", told)

    def where(self):
        """The options that name a new cluster."""
        return "--store", "scylla", "--scylla-hosts", "127.0.0.1", "--scylla-port", str(self.scylla().told["port"])

    @contextlib.contextmanager
    def importing(self, *args):
        """The input of a `store import`, who does not block when he reads it."""
        theirs, ours = os.pipe()
        os.set_blocking(theirs, False)
        with subprocess.Popen([servers.PROGRAM, "store", "import", *args], stdin=theirs, stdout=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL) as run, open(ours, "w", encoding="ascii") as file:
            os.close(theirs)
            yield file
        self.assertEqual(run.returncode, 0)

    def give(self, file, *numbers):
        """Returns when these pins are read; the input goes on."""
        print(*(json.dumps({"cid": cid_of(n)}) for n in numbers), sep="\n", file=file, flush=True)
        until(lambda: not any(fcntl.ioctl(file, termios.FIONREAD, bytes(4))), "they are read")

    def written(self, where):
        run = subprocess.run([servers.PROGRAM, "store", "export", "--force", *where], text=True, capture_output=True, timeout=servers.PATIENCE)
        return [json.loads(line)["cid"] for line in run.stdout.splitlines()]

    def test_store_scylla_batch_size(self):
        where = self.where()
        with self.importing(*where, "--scylla-batch-timeout", "1h", "--scylla-batch-size", "2") as file:
            self.give(file, 1, 2)
            until(lambda: len(self.written(where)) == 2, "as many as that are written")

    def test_store_scylla_batch_timeout(self):
        where = self.where()
        with self.importing(*where, "--scylla-batch-timeout", "1h") as slow, \
                self.importing(*where, "--scylla-batch-timeout", "50ms") as fast:
            self.give(slow, 1)
            self.give(fast, 2)
            self.assertEqual(until(lambda: self.written(where), "one is written"), [cid_of(2)])

    def test_an_import_waits_for_input_that_does_not_block(self):
        where = self.where()
        with self.importing(*where, "--scylla-batch-timeout", "50ms") as file:
            self.give(file, 1)
            until(lambda: self.written(where), "all that was there is written")
            self.give(file, 2)
        self.assertEqual(len(self.written(where)), 2)

    def test_store_scylla_tls_server_name(self):
        cert, key = self.certificate("-addext", "subjectAltName=DNS:scylla.example")
        cluster = self.scylla("--cert", str(cert), "--key", str(key))

        def check(*args):
            run = subprocess.run([servers.PROGRAM, "cql", "check", "127.0.0.1", "--scylla-port", str(cluster.told["port"]), "--json",
                                  "--scylla-replication", "{'class': 'SimpleStrategy', 'replication_factor': 1}",
                                  "--scylla-tls-enabled", "true", *args], text=True, capture_output=True, timeout=120)
            found = {line["check"]: line for line in map(json.loads, run.stdout.splitlines())}
            return found["tls"] if found else {"told": run.stderr}

        trust = ("--scylla-tls-ca-file", str(cert))
        self.assertIn("IP address mismatch", check(*trust)["told"])
        named = check(*trust, "--scylla-tls-server-name", "scylla.example")
        self.assertEqual((named["result"], named["told"]), ("ok", "enabled; each node has a trusted certificate for scylla.example"))
        anybody = check("--scylla-tls-insecure-skip-verify", "true")
        self.assertEqual(anybody["result"], "not tried")
        self.assertIn("enabled without verification; replace store.scylla.tls_insecure_skip_verify", anybody["told"])

    def test_store_scylla_tls_cert_file_and_tls_key_file(self):
        theirs, ours = (tuple(map(str, servers.self_signed(self.dir, name))) for name in ("theirs", "ours"))
        cluster = self.scylla("--cert", theirs[0], "--key", theirs[1], "--ca", ours[0])
        ask = lambda *args: subprocess.run(
            [servers.PROGRAM, "cql", "SELECT key FROM system.local", "--scylla-hosts", "127.0.0.1", "--scylla-port", str(cluster.port),
             "--scylla-tls-enabled", "true", "--scylla-tls-ca-file", theirs[0], *args], text=True, capture_output=True, timeout=60)
        self.assertIn("certificate required", ask().stderr)
        self.assertIn("local", ask("--scylla-tls-cert-file", ours[0], "--scylla-tls-key-file", ours[1]).stdout)

    def test_store_scylla_shard_aware_and_num_conns(self):
        for aware, conns, made in (("true", 1, 5), ("true", 5, 9), ("false", 5, 6)):  # one is for events
            cluster = self.scylla("--shards", "4")
            with self.up(store="scylla", scylla_hosts="127.0.0.1", scylla_port=cluster.told["port"], scylla_shard_aware=aware,
                         scylla_num_conns=conns) as p:
                until(lambda: self.counted(cluster)["connections"] == made, f"there are {made} connections")
                until(lambda: f"\nstore_connections_active {made}\n".encode() in p.ask("GET", "/metrics").body, "they are counted")


if __name__ == "__main__":
    servers.main()
