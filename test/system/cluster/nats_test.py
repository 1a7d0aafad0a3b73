"""Bus messages through a real NATS server."""

import functools
import json
import os
import re
import subprocess

import jsonschema
import servers
from distributed import LossyNats, Nats, NatsClient, Worker
from servers import ROOT, Pinfold, cid_of, peer_id, until
from sim_clock import SimClock

TRACE_ID = "4bf92f3577b34da6a3ce929d0e0e4736"


class WithNats(servers.Story):
    recent = False
    until = staticmethod(until)

    def start_nats(self, extra=""):
        self.home = self.dir / self._testMethodName
        self.nats = Nats(self.home, extra=extra, recent=self.recent)
        self.addCleanup(self.nats.stop)
        return self.nats.urls[0]

    def start(self, url, server=None, worker=None, env=None, clock=None):
        self.kubo = self.fake("--id", peer_id("a"))
        self.p = Pinfold(self.home, worker_embedded="false", nats=url, **(server or {}))
        self.p.up_env = self.p.env(key=False, **(env or {}))
        self.addCleanup((clock.start(self.p) if clock else self.p.start()).kill)
        self.worker = Worker(
            self.home / "worker",
            [self.p.url],
            self.p.owner_key("ops", "worker"),
            [self.kubo.url],
            [url],
            clock.env if clock else env,
            **(worker or {}),
        ).start()
        self.addCleanup(self.worker.kill)

    def pin(self):
        cid = cid_of(os.urandom(8))
        pin = self.p.ask(
            "POST", "/v1/pins", {"cid": cid}, headers={"traceparent": f"00-{TRACE_ID}-00f067aa0ba902b7-01"}
        ).json["id"]
        self.until(lambda: self.p.status(pin) == "pinned", "it is pinned")
        return pin

    def bus(self, *args, flags=()):
        out = self.p.cli("bus", *args, "--nats", self.nats.urls[0], *flags, "--json").stdout
        return [json.loads(line) for line in out.splitlines()]

    def pin_until_nats_is_used(self, **connect):
        self.until(
            lambda: self.pin() and all(self.nats.published(s, **connect) for s in ("PIN_ASSIGN", "PIN_STATUS")),
            "NATS carries messages",
        )

    def start_with_the_example_users(self, extra=""):
        users = (ROOT / "deploy/examples/nats-users.conf").read_text()
        url = self.start_nats(extra + "PINFOLD_SERVER_PASSWORD: s\nPINFOLD_WORKER1_PASSWORD: w\n" + users)
        for password in "sw":
            (self.home / password).write_text(password)
        self.start(
            url,
            {"nats_user": "server", "nats_password_file": str(self.home / "s")},
            {"nats_user": "worker1", "nats_password_file": self.home / "w"},
        )
        self.pin_until_nats_is_used(**{"user": "server", "pass": "s"})
        return url


class Bus(WithNats):
    def test_a_small_server_is_named_as_the_cause_and_smaller_streams_fit(self):
        limit = "accounts { A { jetstream { max_file: 600MB }, users: [{user: a, password: a}] } }\nno_auth_user: a\n"
        url = self.start_nats(limit)
        self.start(url)
        cause = r"cannot set up the stream PIN_\w+ \(256 MiB, 1 replica\): .*lower nats.stream_size"
        until(lambda: re.search(cause, self.p.log.read_text()), "the log names the option")
        self.pin()
        self.assertNotIn("through NATS", self.p.log.read_text())
        self.p.stop()
        self.p.command += ["--nats-stream-size", "128MiB"]
        self.p.start()
        self.pin_until_nats_is_used()
        sizes = [self.nats.api(f"STREAM.INFO.{stream}")["config"]["max_bytes"] for stream in Nats.STREAMS]
        self.assertEqual(sizes, [128 << 20] * 4)

    def test_replicas_without_a_cluster_are_named_as_the_cause(self):
        self.start(self.start_nats(), {"nats_replicas": "3"})
        cause = r"PIN_REQ .*set nats.replicas to 1"
        until(lambda: re.search(cause, self.p.log.read_text()), "the log names the option")
        self.pin()

    def test_the_bus_contract(self):
        program = os.environ.get("BUS_CONTRACT", ROOT / "build/test/contract/bus/bus_contract")
        subprocess.run([program, "nats", self.start_nats()], check=True, timeout=servers.PATIENCE)

    def test_messages_match_their_schemas_and_carry_the_trace(self):
        url = self.start_nats()
        self.start(url, env={"OTEL_EXPORTER_OTLP_ENDPOINT": f"http://127.0.0.1:{self.fake().port}"})
        self.pin_until_nats_is_used()
        with NatsClient(url) as client:
            client.subscribe("pin.>")
            self.pin()
            seen = {}
            while not (seen.get("pin.status", {}).get("success") and "pin.assign" in seen):
                subject, headers, body = client.receive()
                message = json.loads(body)
                jsonschema.validate(message, json.loads((ROOT / f"proto/bus/{message['type']}.json").read_text()))
                self.assertTrue(
                    subject.startswith(message["type"]) and headers["Nats-Msg-Id"].startswith(message["cid"])
                )
                self.assertIn(TRACE_ID, headers["traceparent"])
                seen[message["type"]] = message
        self.worker.stop()
        self.p.stop()

    def test_the_sample_messages_match_their_schemas(self):
        for name in ("request", "assign", "status", "confirm"):
            jsonschema.validate(
                json.loads((ROOT / f"fuzz/corpus/bus_json/{name}").read_text()),
                json.loads((ROOT / f"proto/bus/pin.{name}.json").read_text()),
            )

    def test_the_system_converges_with_every_message_dropped(self):
        """On a simulated clock, no poll overtakes a message and no late acknowledgement diverts one to gRPC."""
        lossy = LossyNats(int(self.start_nats().rsplit(":", 1)[1]))
        clock = SimClock(self.home)
        self.start(f"nats://127.0.0.1:{lossy.port}", worker={"worker_resync": "1s"}, clock=clock)
        clock.watch(self.worker.process.pid, self.kubo.process.pid, int((self.nats.dir / "node1/pid").read_text()))
        self.until = functools.partial(clock.until, paced=True)  # NATS ends pulls by the real clock
        self.pin_until_nats_is_used()
        clock.settle()
        before = lossy.dropped
        pins = [self.p.pin(cid_of(n)) for n in range(20)]
        self.until(lambda: all(self.p.status(pin) == "pinned" for pin in pins), "all are pinned")
        for pin in pins:
            self.p.unpin(pin)
        self.until(lambda: not {cid_of(n) for n in range(20)} & set(self.kubo.pins()), "all are unpinned")
        # The reports of the unpins follow Kubo's replies.
        self.until(lambda: lossy.dropped - before >= 4 * 20, "two assignments and two reports of each are dropped")

    def test_bad_messages_become_dead_letters(self):
        url = self.start_nats()
        self.start(url)
        self.pin_until_nats_is_used()
        self.assertEqual({s["stream"] for s in self.bus("status") if s["exists"]}, set(Nats.STREAMS))
        store = {"Pinfold-Store": self.p.ask("GET", "/v1/status").json["store_id"]}
        with NatsClient(url) as client:
            client.request("pin.status.3.1", b"{broken", store)
            client.request("pin.assign.1", b'{"v":9}', store)
            client.request(
                "pin.status.5.1", (ROOT / "fuzz/corpus/bus_json/status").read_bytes(), {"Pinfold-Store": "other"}
            )
        until(lambda: len(self.bus("dlq", "ls")) == 3, "all are refused")
        letters = {d["subject"]: d for d in self.bus("dlq", "ls")}
        self.assertEqual(letters["pin.status.3.1"]["body"], "{broken")
        self.assertIn("v is 9", letters["pin.assign.1"]["reason"])
        self.assertIn("store", letters["pin.status.5.1"]["reason"])
        self.assertEqual(self.bus("dlq", "retry", str(letters["pin.assign.1"]["number"])), [{"retried": 1}])
        until(lambda: [d["number"] for d in self.bus("dlq", "ls")][-1:] == [4], "it is refused again")
        self.assertEqual((self.bus("dlq", "drop", "--all"), self.bus("dlq", "ls")), ([{"dropped": 3}], []))
        self.pin()

    def test_a_worker_may_use_only_the_subjects_of_its_peers(self):
        url = self.start_with_the_example_users()
        self.assertNotIn("Violation", (self.nats.dir / "node1/log").read_text())
        for subject in (
            "pin.status.0.2",
            "pin.assign.1",
            "pin.request.0",
            "$JS.API.STREAM.DELETE.PIN_REQ",
            "$JS.API.CONSUMER.MSG.NEXT.PIN_ASSIGN.peer-2",
        ):
            with (
                NatsClient(url, **{"user": "worker1", "pass": "w"}) as client,
                self.assertRaisesRegex(PermissionError, "Violation"),
            ):
                client.request(subject)
        self.assertIn("uthorization", self.p.cli("bus", "status", "--nats", url, code=3).stderr)

    def test_tls_with_client_certificates(self):
        (self.dir / "tls").mkdir()
        cert, key = servers.self_signed(self.dir / "tls", san="DNS:localhost,IP:127.0.0.1")
        url = self.start_nats(f'tls {{cert_file: "{cert}", key_file: "{key}", ca_file: "{cert}", verify: true}}\n')
        tls = {"nats_ca_file": str(cert), "nats_cert_file": str(cert), "nats_key_file": str(key)}
        self.start(url.replace("nats:", "tls:"), tls, tls)

        def taken():
            streams = servers.ask(int(url.rsplit(":", 1)[1]) + 20, "GET", "/jsz?streams=1").json["account_details"][0]
            return min(
                (
                    s["state"]["last_seq"]
                    for s in streams.get("stream_detail", [])
                    if s["name"] in ("PIN_ASSIGN", "PIN_STATUS")
                ),
                default=0,
            )

        until(lambda: self.pin() and taken(), "NATS carries messages")
        pins = [self.p.pin(cid_of(n)) for n in range(300)]
        until(lambda: all(self.p.status(pin) == "pinned" for pin in pins), "all are pinned")
        self.assertGreater(taken(), 300)
        self.p.cli("bus", "status", "--nats", url, code=3)


class RecentServer(WithNats):
    """Features that Debian's nats-server lacks."""

    recent = True

    def test_the_example_users_may_acknowledge_in_the_second_format(self):
        self.start_with_the_example_users("feature_flags { js_ack_fc_v2: true }\n")

        def acknowledged():
            self.assertNotIn("Violation", (self.nats.dir / "node1/log").read_text())
            info = self.nats.api("CONSUMER.INFO.PIN_ASSIGN.peer-1", **{"user": "server", "pass": "s"})
            return info["ack_floor"]["consumer_seq"]

        until(acknowledged, "the worker has acknowledged an assignment")

    def test_the_default_limit_of_consumers_does_not_apply(self):
        # The default of 1,000 is lowered, so that the consumers of the shards exceed it.
        limits = "limits { default_max_consumers: 1 }"
        self.start(self.start_nats(f"jetstream {{ store_dir: '{self.dir}/few', {limits} }}\n"))
        self.pin()
        until(lambda: self.nats.api("STREAM.INFO.PIN_STATUS")["state"]["consumer_count"] > 1, "consumers exist")

    def test_handshake_first_is_named_as_the_cause_and_auto_works(self):
        cert, key = servers.self_signed(self.dir, san="DNS:localhost,IP:127.0.0.1")
        for value, code in (("true", 3), ('"auto"', 0)):
            tls = f'tls {{cert_file: "{cert}", key_file: "{key}", handshake_first: {value}}}\n'
            nats = Nats(self.dir / f"handshake{code}", extra=tls, recent=True)
            self.addCleanup(nats.stop)
            command = [servers.PROGRAM, "bus", "status", "--nats", nats.urls[0], "--nats-ca-file", cert]
            run = subprocess.run([*command, "--data", self.dir], capture_output=True, text=True, check=False)
            self.assertEqual((run.returncode, "handshake_first" in run.stderr), (code, code != 0), run.stderr)


if __name__ == "__main__":
    servers.main()
