"""Spans of a running server, decoded by a receiver built on the official OTLP messages."""
import http.server
import re
import ssl
import threading
import time
import uuid
from datetime import datetime

from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import (
    ExportTraceServiceRequest,
    ExportTraceServiceResponse,
)
from opentelemetry.proto.trace.v1.trace_pb2 import Span, Status
from servers import Pinfold, Story, cid_of, free_port, main, self_signed, until

TRACE_ID = "4bf92f3577b34da6a3ce929d0e0e4736"
CALLER_ID = "00f067aa0ba902b7"


def traceparent(flags="01"):
    return {"traceparent": f"00-{TRACE_ID}-{CALLER_ID}-{flags}"}


def attributes(message):
    return {a.key: getattr(a.value, a.value.WhichOneof("value")) for a in message.attributes}


class Collector(http.server.ThreadingHTTPServer):
    """Receives OTLP/HTTP. It holds its responses while `responsive` is clear."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            request = ExportTraceServiceRequest.FromString(self.rfile.read(int(self.headers["Content-Length"])))
            self.server.requests.append((self.path, self.headers, request))
            self.server.responsive.wait()
            self.server.times.append(time.monotonic())
            status, headers, body = self.server.script.pop(0) if self.server.script else (self.server.status, {}, b"")
            if status is None:
                self.rfile.read()  # until the client gives up
                return
            self.send_response(status)
            for name, value in {"Content-Length": len(body), **headers}.items():
                self.send_header(name, str(value))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass

    def __init__(self, port=0, tls=None):
        super().__init__(("127.0.0.1", port), self.Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url = f"http{'s' if tls else ''}://127.0.0.1:{self.server_port}"
        self.script = []  # (status, headers, body) of the next responses
        self.times = []
        self.requests = []
        self.status = 200
        self.responsive = threading.Event()
        self.responsive.set()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def spans(self, name=None):
        return [span for _, _, request in self.requests for resource in request.resource_spans
                for scope in resource.scope_spans for span in scope.spans if name in (None, span.name)]

    def close(self):
        self.responsive.set()
        self.shutdown()
        self.server_close()


class Tracing(Story):
    def start(self, script=(), tls=None, **variables):
        self.collector = Collector(tls=tls)
        self.collector.script = list(script)
        self.addCleanup(self.collector.close)
        self.kubo = self.fake()
        # No periodic calls, so that the fake's last request is the one for the pin.
        self.pinfold = Pinfold(self.dir / self._testMethodName, [self.kubo.url], log_level="debug",
                               worker_heartbeat="1h", worker_compare="1h", planner_sweep_interval="1h",
                               peer_suspect_after="2h", peer_down_after="3h")
        defaults = {"OTEL_EXPORTER_OTLP_ENDPOINT": self.collector.url, "OTEL_BSP_SCHEDULE_DELAY": "50"}
        self.pinfold.up_env = self.pinfold.env(key=False, **(defaults | variables))
        self.addCleanup(self.pinfold.kill)
        self.pinfold.start()
        self.pinfold.settle()

    def post(self, name, headers=None):
        reply = self.pinfold.ask("POST", "/pins", {"cid": cid_of(name)}, headers=headers)
        self.assertEqual(reply.status, 202)
        return reply.json["requestid"]

    def pin(self, name, headers=None):
        pin = self.post(name, headers)
        until(lambda: self.pinfold.status(pin) == "pinned", "it is pinned")
        return pin

    def counted(self, result):
        text = self.pinfold.ask("GET", "/metrics").body.decode()
        return int(re.search(rf'^trace_spans_total{{result="{result}"}} (\d+)$', text, re.M)[1])

    def sent_to_kubo(self):
        found = re.search(r"traceparent: (\S+)", self.kubo.order("last").body.decode())
        return found and found[1]

    def test_one_pin_is_one_trace_from_post_to_kubo(self):
        self.start(OTEL_EXPORTER_OTLP_HEADERS="X-Token=a%20b", OTEL_RESOURCE_ATTRIBUTES="zone=a")
        pin = self.pin("traced", traceparent())
        self.pinfold.stop()  # flushes the queue

        path, headers, request = self.collector.requests[0]
        self.assertEqual((path, headers["Content-Type"], headers["X-Token"]),
                         ("/v1/traces", "application/x-protobuf", "a b"))
        resource = attributes(request.resource_spans[0].resource)
        self.assertEqual((resource["service.name"], resource["zone"]), ("pinfold", "a"))

        spans = [span for span in self.collector.spans() if span.trace_id.hex() == TRACE_ID]

        def children(parent):
            return {span.name: span for span in spans if span.parent_span_id == parent.span_id}

        (root,) = [span for span in spans if span.parent_span_id.hex() == CALLER_ID]
        self.assertEqual((root.name, root.kind), ("POST /pins", Span.SPAN_KIND_SERVER))
        self.assertEqual(attributes(root), {
            "http.request.method": "POST", "http.route": "/pins", "http.response.status_code": 202,
            "pinfold.owner": "admin", "pinfold.request_id": pin})
        steps = children(root)
        self.assertLessEqual({"store sync", "plan", "kubo pin/ls", "kubo pin/add", "record report",
                              "request to pinned"}, set(steps))
        for writer in ("POST /pins", "plan", "record report"):
            calls = [name for span in spans if span.name == writer for name in children(span)]
            self.assertTrue(any(name.startswith("store write ") for name in calls), (writer, calls))
        add, whole = steps["kubo pin/add"], steps["request to pinned"]
        self.assertEqual((add.kind, attributes(add)["pinfold.cid"]), (Span.SPAN_KIND_CLIENT, cid_of("traced")))
        self.assertLess(whole.start_time_unix_nano, add.start_time_unix_nano)
        self.assertLess(add.end_time_unix_nano, whole.end_time_unix_nano)
        known = {span.span_id for span in spans} | {root.parent_span_id}
        self.assertEqual([s.name for s in spans if s.parent_span_id not in known or s.status.code], [])

        log = self.pinfold.log.read_text()
        self.assertRegex(log, rf"trace_id={TRACE_ID} span_id={root.span_id.hex()} method=POST route=/pins ")
        self.assertRegex(log, rf"role=planner trace_id={TRACE_ID} ")
        self.assertRegex(log, rf"role=worker trace_id={TRACE_ID} span_id={add.span_id.hex()} ")

    def test_the_span_of_a_whole_request_starts_at_its_creation(self):
        self.start()
        created = self.pinfold.ask("GET", f"/pins/{self.pin('timed')}").json["created"]
        (whole,) = until(lambda: self.collector.spans("request to pinned"), "the span is exported")
        created_us = round(datetime.fromisoformat(created).timestamp() * 1e6)
        # `created` may be up to a second ahead of the clock, but the span never starts after it.
        self.assertIn(created_us - whole.start_time_unix_nano // 1000, range(1_000_001))

    def test_kubo_receives_the_context_and_its_error_is_recorded(self):
        self.start()
        self.kubo.fault("fail", on="pin/add", text="broken")
        self.post("fails", traceparent())
        failed = until(lambda: self.collector.spans("kubo pin/add"), "the call is exported")[0]
        self.assertEqual((failed.status.code, failed.status.message),
                         (Status.STATUS_CODE_ERROR, "broken"))

        def is_a_kubo_span():
            return self.sent_to_kubo() in [f"00-{TRACE_ID}-{span.span_id.hex()}-01"
                                           for span in self.collector.spans() if span.name.startswith("kubo ")]

        until(is_a_kubo_span, "the header that Kubo received names an exported span")

    def test_sampling_follows_authenticated_callers_only(self):
        self.start(OTEL_TRACES_SAMPLER="parentbased_always_off")
        self.pin("no header")
        self.pin("malformed", {"traceparent": f"00-{TRACE_ID}-0-01"})
        self.pin("unsampled", traceparent("00"))
        self.assertEqual(self.pinfold.ask("GET", "/pins", key="", headers=traceparent()).status, 401)
        self.pinfold.ask("GET", "/metrics", headers=traceparent())
        self.pinfold.ask("GET", "/v1/usage", headers=traceparent())
        self.pinfold.stop()
        self.assertEqual([s.name for s in self.collector.spans() if not s.name.startswith("store ")],
                         ["GET /v1/usage"])
        self.assertRegex(self.pinfold.log.read_text(), rf"role=worker trace_id={TRACE_ID} ")

    def test_bulk_pins_are_traced(self):
        self.start()
        lines = "".join(f'{{"cid": "{cid_of(n)}"}}\n' for n in range(3))
        self.pinfold.ask("POST", "/v1/bulk/create", raw=lines,
                         headers={"Content-Type": "application/x-ndjson", **traceparent()})
        until(lambda: len(self.collector.spans("request to pinned")) == 3, "all three are exported")
        self.assertEqual({span.trace_id.hex() for span in self.collector.spans("request to pinned")}, {TRACE_ID})

    def test_only_a_request_with_pending_work_owns_its_cid(self):
        self.start()
        self.kubo.fault("fail", on="pin/add", text="broken")
        pin = self.post("contested", traceparent())
        unsampled = {"traceparent": f"00-{'1' * 32}-{CALLER_ID}-00"}
        other = self.post("contested", unsampled)
        refused = self.pinfold.ask("PATCH", f"/v1/pins/{pin}", {"name": "x"}, headers={"If-Match": '"1"'})
        self.assertEqual(refused.status, 412)
        self.assertEqual(self.pinfold.ask("DELETE", f"/pins/{other}").status, 202)
        since = time.time_ns()
        self.pinfold.ask("POST", f"/v1/pins/{pin}/retry", headers=unsampled)
        until(lambda: any(span.start_time_unix_nano > since for span in self.collector.spans("kubo pin/add")),
              "a later attempt is exported")
        self.pinfold.stop()
        self.assertEqual({span.trace_id.hex() for span in self.collector.spans()
                          if span.name == "plan" or span.name.startswith("kubo ")}, {TRACE_ID})

    def test_a_request_for_a_pinned_cid_does_not_bind_it(self):
        self.start()
        self.pin("twice")
        self.pin("twice", traceparent())
        self.pin("planned later")
        self.pinfold.stop()
        self.assertEqual([s.name for s in self.collector.spans()
                          if s.trace_id.hex() == TRACE_ID and not s.name.startswith("store ")], ["POST /pins"])

    def test_a_resumed_long_poll_keeps_its_trace(self):
        self.start()
        self.kubo.fault("fail", on="pin/add", text="broken")
        pin = self.post("awaited")
        self.pinfold.ask("GET", f"/v1/pins/{pin}?wait=1s", headers=traceparent())
        self.pinfold.stop()
        spans = [span for span in self.collector.spans() if span.trace_id.hex() == TRACE_ID]
        (root,) = [span for span in spans if span.kind == Span.SPAN_KIND_SERVER]
        last_read = max(span.start_time_unix_nano for span in spans if span.name.startswith("store "))
        self.assertGreater(last_read - root.start_time_unix_nano, 0.9e9)

    def test_a_hung_collector_costs_spans_and_not_requests(self):
        self.start(OTEL_BSP_MAX_QUEUE_SIZE="16", OTEL_EXPORTER_OTLP_TIMEOUT="1000000")
        self.collector.responsive.clear()
        for n in range(10):
            self.pin(n)
        self.assertGreater(self.counted("queue_full"), 0)
        self.collector.responsive.set()
        exported = self.counted("exported")
        until(lambda: self.pinfold.peers() and self.counted("exported") > exported, "exports resume")
        self.collector.responsive.clear()
        self.pin("queued at shutdown")
        self.pinfold.stop()

    def test_a_dead_collector_is_counted_and_logged(self):
        self.start(OTEL_EXPORTER_OTLP_ENDPOINT=f"http://127.0.0.1:{free_port()}", OTEL_EXPORTER_OTLP_TIMEOUT="1000")
        self.pin("dead")
        until(lambda: "dropping spans" in self.pinfold.log.read_text(), "the failure is logged")
        self.assertGreater(self.counted("export_failed"), 0)
        self.assertEqual(self.counted("exported"), 0)

    def test_a_rejected_export_is_counted_and_logged(self):
        self.start(OTEL_EXPORTER_OTLP_TIMEOUT="1000")
        self.collector.status = 503
        self.pin("rejected")
        until(lambda: "the collector returned HTTP 503" in self.pinfold.log.read_text(), "the failure is logged")
        self.assertGreater(self.counted("export_failed"), 0)

    def test_a_retry_that_runs_out_of_time_does_not_hide_the_collectors_answer(self):
        self.start([(503, {}, b""), (None, {}, b"")], OTEL_EXPORTER_OTLP_TIMEOUT="4000")
        until(lambda: "dropping spans" in self.pinfold.log.read_text(), "the failure is logged")
        self.assertRegex(self.pinfold.log.read_text(), "dropping spans .*the collector returned HTTP 503")

    def test_a_transient_failure_is_retried_and_a_final_one_is_not(self):
        self.start([(502, {}, b""), (429, {"Retry-After": 1}, b""), (400, {}, b"")],
                   OTEL_EXPORTER_OTLP_TIMEOUT="600000")
        until(lambda: self.pinfold.peers() and len(self.collector.requests) >= 4, "a second batch is sent")
        first, second, third, fourth = (request for _, _, request in self.collector.requests[:4])
        self.assertTrue(first == second == third != fourth)
        self.assertGreaterEqual(self.collector.times[2] - self.collector.times[1], 1)
        self.assertEqual(self.counted("export_failed"), len(first.resource_spans[0].scope_spans[0].spans))

    def test_spans_wait_for_a_collector_that_starts_late(self):
        port = free_port()
        self.start(OTEL_EXPORTER_OTLP_ENDPOINT=f"http://127.0.0.1:{port}", OTEL_EXPORTER_OTLP_TIMEOUT="600000")
        self.pin("early")
        late = Collector(port)
        self.addCleanup(late.close)
        until(lambda: late.spans("POST /pins"), "the span arrives")
        self.assertEqual(self.counted("export_failed"), 0)

    def test_a_stop_does_not_wait_for_a_retry(self):
        self.start([(503, {"Retry-After": 900}, b"")], OTEL_EXPORTER_OTLP_TIMEOUT="1000000")
        until(lambda: self.collector.times, "the first export is refused")
        self.pinfold.stop()
        self.assertEqual(self.collector.requests[0][2], self.collector.requests[1][2])

    def test_partially_rejected_spans_are_counted_and_logged(self):
        reply = ExportTraceServiceResponse(partial_success={"rejected_spans": 1, "error_message": "too old"})
        self.start([(200, {}, reply.SerializeToString()), (200, {}, b"\xff not protobuf")])
        until(lambda: self.pinfold.peers() and len(self.collector.requests) >= 3, "three batches are sent")
        self.assertEqual(self.counted("export_failed"), 1)
        self.assertRegex(self.pinfold.log.read_text(), r"rejected 1 of \d+ spans: too old")

    def test_each_run_has_its_own_instance_id(self):
        self.start()
        self.pinfold.stop()
        self.pinfold.start().peers()
        self.pinfold.stop()
        ids = {attributes(request.resource_spans[0].resource).get("service.instance.id")
               for _, _, request in self.collector.requests}
        self.assertEqual([text and uuid.UUID(text).version for text in ids], [4, 4])

    def test_the_client_certificate_is_presented(self):
        cert, key = self_signed(self.dir)
        tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=cert)
        tls.load_cert_chain(cert, key)
        tls.verify_mode = ssl.CERT_REQUIRED
        self.start(tls=tls, OTEL_EXPORTER_OTLP_CERTIFICATE=str(cert), OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE=str(cert),
                   OTEL_EXPORTER_OTLP_TRACES_CLIENT_KEY=str(key))
        until(lambda: self.counted("exported") + self.counted("export_failed"), "an export has ended")
        self.assertTrue(self.collector.spans())

    def test_an_unsupported_variable_is_named_and_tracing_goes_on(self):
        self.start(OTEL_EXPORTER_OTLP_COMPRESSION="gzip")
        self.assertIn("have no effect: OTEL_EXPORTER_OTLP_COMPRESSION", self.pinfold.log.read_text())
        until(self.collector.spans, "spans are exported")

    def test_tracing_is_off_by_default(self):
        self.start(OTEL_EXPORTER_OTLP_ENDPOINT=None)
        self.pin("off", traceparent())
        self.assertIsNone(self.sent_to_kubo())
        self.assertNotIn("trace_id", self.pinfold.log.read_text())

    def test_a_bad_variable_disables_tracing(self):
        self.start(OTEL_EXPORTER_OTLP_PROTOCOL="grpc")
        self.pin("off", traceparent())
        self.pinfold.stop()
        self.assertIn("tracing is disabled: OTEL_EXPORTER_OTLP_PROTOCOL is", self.pinfold.log.read_text())
        self.assertEqual(self.collector.requests, [])


main()
