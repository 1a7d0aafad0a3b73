"""Each metric that /metrics shows is fed: after a busy run its series have moved."""
import re
import socket

from distributed import Nats, NatsClient, Worker
from servers import FakeKubo, Pinfold, Story, ask, cid_of, free_port, main, until

# What stays 0 while all is well: the unit tests of what feeds them see them move.
QUIET = {"store_read_only", "trace_spans_total",  # tracing_test.py feeds the latter
         "cluster_unpins_held_back", "bus_consumer_lag", "store_timeouts_total", "store_unavailable_total",
         "store_connections_active", "store_connection_errors_total"}  # and cql_, which cluster_test.py feeds
QUIET |= {"cluster_servers", "nats_configured", "nats_up", "nats_dead_letters"}  # prometheus_test.py, and see below
QUIET |= {"cluster_pin_count_stale"}  # only until the first sweep after a start
# Fed, but not by this run.
LABELS = {'kind="store"', 'kind="nats"', 'kind="other"', 'source="reconciler",op="pin"', 'code="3xx"', 'code="5xx"', 'reason="limit"', 'reason="tls"', 'reason="deadline"', 'reason="surplus"',
          'status="error"', 'status="timeout"', 'status="unavailable"', 'operation="drop"',
          'access_decisions_total{result="error"}', 'audit_records_total{result="failed"}'}  # failing_store_test.py
LABELS |= {"work_held{", "secrets_failures_total{"}  # wrong_clock_test.py, identity_servers_test.py
LABELS |= {"peer_damaged_copies{", "peer_disk_full{", "scrub_damaged_total{"}  # scrub_test.py
LABELS |= {"attention_affected{"}  # attention_test.py
LABELS |= {"http_delayed_total"}  # back_pressure_test.py
LABELS |= {"availability_failures_total{"}  # availability_test.py
LABELS |= {"billing_"}  # charging_test.py, billing_faults_test.py
LABELS |= {"content_", "gateway_", "follow_checks_total{"}  # download_test.py, gateway_test.py, follow_test.py


class Metrics(Story):
    def series(self, port=None):
        """{name{labels}: value}; of histograms the counts, of events the sums over all prefixes."""
        reply = ask(port, "GET", "/metrics") if port else self.pinfold.ask("GET", "/metrics")
        self.assertEqual(reply.status, 200)
        self.names = set(re.findall(r"^# TYPE (\S+)", reply.body.decode(), re.M))
        found = {}
        for line in reply.body.decode().splitlines():
            if line.startswith("#") or "_bucket{" in line or "_sum" in line.split("{")[0]:
                continue
            name, value = line.rsplit(" ", 1)
            name = re.sub(r',mh_prefix="\w\w"', "", name)
            name = re.sub(r'\{mh_prefix="\w\w"\}', "", name)
            found[name] = found.get(name, 0) + float(value)
        return found

    def test_every_metric_moves(self):
        kubo = FakeKubo()
        self.pinfold = p = Pinfold(self.dir / "all", [kubo.url], planner_sweep_interval="1h", audit_rate="1")
        p.start()
        pins = [p.pin(cid_of(n)) for n in range(20)]
        until(lambda: self.series()["store_pins"] == 20, "they are counted")
        until(lambda: all(p.status(i) == "pinned" for i in pins), "all are pinned")
        for pin in pins[:5]:
            p.unpin(pin)
        until(lambda: len(kubo.pins()) == 15, "some are unpinned")
        for path, status in (("/pins", 200), ("/v1/nothing", 404), ("/nothing", 404)):
            self.assertEqual(p.ask("GET", path).status, status)
        self.assertEqual(p.ask("GET", "/pins", key="").status, 401)
        self.assertEqual(p.ask("GET", "/v1/drift", key=p.owner_key("ada")).status, 403)
        with socket.create_connection(("127.0.0.1", p.port)) as s:
            s.sendall(b"no HTTP\r\n\r\n")
            s.recv(1000)
        p.cli("store", "backup", str(self.dir / "backup"), "--data", str(p.dir))
        p.cli("pin", "verify", pins[-1], "--wait")
        p.cli("node", "set", "1", "--name", "first")
        p.pin(cid_of("short"), ttl="1s")
        kubo.fault("fail", on="pin/add", text="context deadline exceeded")
        p.pin(cid_of("unfetchable"))
        silent = None

        def all_move():
            nonlocal silent
            now = self.series()
            moved = {name for name, value in now.items() if value != 0}
            silent = {n for n in now if n not in moved and n.split("{")[0] not in QUIET and not n.startswith("cql_") and not any(label in n for label in LABELS)}
            silent |= {n for n in self.names if not any(s.split("{")[0] in (n, n + "_count") for s in now)}
            return not silent

        try:
            until(all_move, "each has moved", patience=60)
        except AssertionError:
            self.fail(f"nothing feeds {sorted(silent)}")
        until(lambda: self.series()["store_pins"] == 16, "15, and the one that cannot be fetched")
        until(lambda: p.copy_gauges().get("actual") == 15, "the gauges show the pinned copies")
        now = self.series()
        self.assertEqual(now["cluster_pin_desired"], now["cluster_pin_actual"] + now['cluster_pin_drifted{reason="missing"}'])
        p.stop()

    def test_the_metrics_of_a_remote_worker_and_of_nats_move(self):
        nats, kubo, port = Nats(self.dir), FakeKubo(), free_port()
        self.addCleanup(nats.stop)
        self.pinfold = p = Pinfold(self.dir / "server", worker_embedded="false", nats=nats.urls[0]).start()
        self.addCleanup(p.kill)
        worker = Worker(self.dir / "worker", [p.url], p.owner_key("ops", "worker"),
                        [kubo.url, f"http://127.0.0.1:{free_port()}"], nats.urls,
                        worker_metrics_listen=f"127.0.0.1:{port}").start()
        self.addCleanup(worker.kill)

        def moves(*names, at=port):
            until(lambda: all(map(self.series(at).get, names)), f"{names} move")

        pin = p.pin(cid_of("pinned"))
        until(lambda: p.status(pin) == "pinned", "it is pinned")
        p.unpin(pin)
        moves("worker_connected", 'worker_nodes{state="up"}', 'worker_nodes{state="down"}', "nats_configured", "nats_up",
              'worker_attempts_total{result="pinned"}', 'worker_attempts_total{result="unpinned"}', "process_open_fds")
        self.assertEqual([name for name in self.names if name.startswith(("cluster_", "store_", "peer_"))], [])
        self.assertEqual([ask(port, method, path).status for method, path in
                          (("GET", "/healthz"), ("GET", "/v1/pins"), ("POST", "/metrics"))], [200, 404, 405])
        kubo.fault("fail", on="pin/add", text="broken")
        p.pin(cid_of("fails"))
        moves('worker_attempts_total{result="failed"}', 'worker_tasks{state="retrying"}')
        with NatsClient(nats.urls[0]) as client:
            client.request("pin.status.3.1", b"{broken")
        moves("nats_configured", "nats_up", "nats_dead_letters", 'worker_failures_total{kind="ipfs"}', at=None)
        nats.run("kill", 1)
        p.stop()
        moves('worker_failures_total{kind="nats"}')
        until(lambda: not any(map(self.series(port).get, ("worker_connected", "nats_up"))), "both links are down")
        worker.stop()


main()
