#!/usr/bin/env python3
"""Rule R22: a backlog delays the changes of the owner that causes it, and nothing else.

The clock is simulated, so a delayed call stays delayed until the test lets time pass.
"""

import concurrent.futures
import contextlib
import json
import os
import pathlib
import socket
import subprocess

import servers
from cql_requests import SimCluster
from grpc_client import Grpc

NDJSON = {"Content-Type": "application/x-ndjson"}


class BackPressure(servers.Story):
    def start(self, **options):
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        self.pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(200))
        self.c = SimCluster(stack, self.dir / self.id(), 1, bus_queue_max="40", planner_peers_refresh="50ms", **options)
        self.server = self.c.server
        with self.c.clock.running():
            self.busy, self.other = self.server.owner_key("busy"), self.server.owner_key("other")

    def begin(self, action, *args, **more):
        """Returns a future, which is done unless the call waits for time to pass."""
        future = self.pool.submit(action, *args, **more)
        self.c.clock.settle()
        return future

    def post(self, key, server=None, **pin):
        return self.begin((server or self.server).ask, "POST", "/v1/pins", self.c.new_pin(1) | pin, key)

    def fall_behind(self, **pin):
        """Stops the planners, and posts until a call is delayed.  Returns that call."""
        self.c.scylla.order("fault of=peers do=hold times=0")
        self.c.clock.step(0.1)
        for _ in range(200):
            if not (call := self.post(self.busy, **pin)).done():
                self.c.clock.step(0.1)  # the call, or a planner, may only have waited for a short timer
            if not call.done():
                return call
            self.assertEqual(call.result().status, 202)
        raise AssertionError("no call was delayed")

    def catch_up(self, *calls):
        self.c.scylla.order("heal")
        self.c.scylla.order("release")
        self.c.clock.sleep(0.3, step=0.1)
        self.assertEqual([call.done() for call in calls], [True] * len(calls))
        return [call.result().status for call in calls]

    def names(self):
        return {pin["name"] for pin in self.server.ask("GET", "/v1/pins", key=self.busy, limit=1000).json["pins"]}

    def test_each_api_delays_the_changes_of_that_owner_only(self):
        rest, proxy = servers.free_port(), servers.free_port()
        self.start(ipfs_cluster_listen=f"127.0.0.1:{rest}", ipfs_cluster_proxy_listen=f"127.0.0.1:{proxy}")
        ids = [self.server.pin(next(self.c.cids), self.busy) for _ in range(6)]
        link = self.server.ask("POST", "/v1/upload-links", {}, self.busy).json["path"]
        ask, bearer = self.server.ask, {"Authorization": f"Bearer {self.busy}"}
        calls = [
            self.fall_behind(),
            self.begin(ask, "POST", "/pins", {"cid": next(self.c.cids)}, self.busy),
            self.begin(ask, "PATCH", f"/v1/pins/{ids[0]}", {"name": "changed"}, self.busy),
            self.begin(ask, "DELETE", f"/pins/{ids[1]}", key=self.busy),
            self.begin(ask, "POST", f"/v1/pins/{ids[2]}/replace", {"cid": next(self.c.cids)}, self.busy),
            self.begin(ask, "POST", "/v1/bulk/delete", key=self.busy, raw=json.dumps({"id": ids[3]}), headers=NDJSON),
            self.begin(servers.ask, rest, "POST", f"/pins/{next(self.c.cids)}", headers=bearer),
        ]
        waiting_for_content = [
            self.begin(servers.ask, proxy, "POST", f"/api/v0/pin/add?arg={next(self.c.cids)}", headers=bearer),
            self.begin(ask, "POST", link, key="", raw=b"hello"),
        ]
        self.assertEqual([call.done() for call in calls + waiting_for_content], [False] * 9)

        self.assertEqual(self.post(self.other).result().status, 202)
        self.assertEqual(ask("GET", f"/v1/pins/{ids[0]}", key=self.busy).status, 200)
        self.assertEqual(ask("GET", "/readyz").status, 200)
        self.assertEqual(ask("DELETE", f"/v1/pins/{ids[4]}", headers={"Pinfold-Owner": "busy"}).status, 204)
        self.assertEqual(self.catch_up(*calls), [202, 202, 200, 202, 202, 200, 200])
        self.assertIn("\nhttp_delayed_total 9\n", ask("GET", "/metrics").body.decode())
        self.c.until(lambda: all(call.done() for call in waiting_for_content), "the other calls are answered")

    def test_a_grpc_call_is_delayed_too(self):
        self.start()
        client = Grpc(self.server.port, self.busy)
        self.addCleanup(client.close)
        client.call("pinfold.v1.Pins/List", {})  # connects
        first = self.fall_behind()
        create = self.begin(client.call, "pinfold.v1.Pins/Create", {"cid": next(self.c.cids), "name": "by grpc"})
        self.c.until(create.done, "the call has waited for 5 s")
        self.assertEqual(create.result()["name"], "by grpc")
        self.catch_up(first)
        self.assertIn("\nhttp_delayed_total 2\n", self.server.ask("GET", "/metrics").body.decode())

    def test_a_call_waits_for_five_seconds_at_most_and_holds_no_thread(self):
        self.start(http_workers="3")
        calls = [self.fall_behind()] + [self.post(self.busy) for _ in range(10)]
        self.assertEqual(self.post(self.other).result().status, 202)
        self.c.clock.sleep(4.5, step=0.25)
        self.assertFalse(any(call.done() for call in calls))
        self.c.clock.sleep(0.75, step=0.25)
        self.assertEqual([call.done() and call.result().status for call in calls], [202] * len(calls))

    def test_a_jump_of_the_clock_neither_ends_nor_lengthens_the_wait(self):
        self.start()
        call, year = self.fall_behind(), 365 * 86400
        for jump in year, -2 * year:
            self.c.clock.jump(jump)
            self.c.clock.sleep(2, step=0.25)
            self.assertFalse(call.done())
        self.c.clock.sleep(1.25, step=0.25)
        self.assertTrue(call.done())
        self.c.clock.jump(year)
        self.catch_up()
        self.c.until(lambda: (call := self.post(self.busy)).done() and call.result().status == 202, "calls go on")

    def test_an_owner_keeps_to_its_share_of_the_threads_and_is_refused_beyond_it(self):
        self.start(http_workers="3", cluster_lease="1m", scylla_lease="1m")
        self.assertEqual(self.post(self.busy).result().status, 202)
        self.c.scylla.order("fault of=pins_by_cid like=^INSERT do=hold times=2")
        calls = [self.post(self.busy) for _ in range(6)]
        self.c.clock.sleep(14.5, step=0.5)
        self.assertFalse(any(call.done() for call in calls))
        self.assertTrue(self.post(self.other).done())
        self.c.clock.sleep(1, step=0.5)
        self.assertEqual([call.done() and call.result().status for call in calls], [False] * 2 + [503] * 4)
        self.assertIn("Retry-After", calls[-1].result().headers)
        self.assertEqual(self.catch_up(*calls[:2]), [202] * 2)

    def send_and_leave(self, route, header, body):
        with socket.create_connection(("127.0.0.1", self.server.port)) as client:
            client.sendall(
                f"POST {route} HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {self.busy}\r\n{header}\r\n"
                f"Content-Length: {len(body)}\r\n\r\n{body}".encode()
            )
            self.c.clock.settle()
        self.c.clock.settle()

    def test_a_call_whose_client_has_left_changes_nothing_and_takes_no_key(self):
        self.start()
        first = self.fall_behind()
        body = json.dumps(self.c.new_pin(1) | {"name": "left"})
        self.send_and_leave("/v1/pins", "Content-Type: application/json\r\nIdempotency-Key: k", body)
        self.send_and_leave("/v1/bulk/create", "Content-Type: application/x-ndjson", body)
        self.catch_up(first)
        self.assertNotIn("left", self.names())
        again = self.server.ask("POST", "/v1/pins", self.c.new_pin(1), self.busy, {"Idempotency-Key": "k"})
        self.assertEqual(again.status, 202)

    def test_a_key_that_is_revoked_while_its_call_waits_is_refused(self):
        self.start()
        call = self.fall_behind()
        (key,) = self.server.ask("GET", "/v1/keys", headers={"Pinfold-Owner": "busy"}).json["keys"]
        revoke = self.begin(self.server.ask, "DELETE", f"/v1/keys/{key['id']}", headers={"Pinfold-Owner": "busy"})
        self.assertEqual(self.catch_up(call), [401])
        self.c.until(revoke.done, "the revocation is answered")

    def test_an_upload_link_above_the_request_rate_is_refused_without_waiting(self):
        self.start()
        link = self.server.ask("POST", "/v1/upload-links", {}, self.busy).json["path"]
        with self.c.clock.running():
            self.server.cli("owner", "set", "busy", "--max-requests", "100")
        first = self.fall_behind()
        self.assertIn(429, (self.server.ask("GET", "/v1/usage", key=self.busy).status for _ in range(1000)))
        upload = self.begin(self.server.ask, "POST", link, key="", raw=b"hello")
        self.assertEqual(upload.done() and upload.result().status, 429)
        self.catch_up(first)

    def test_a_stopping_server_runs_the_calls_that_wait(self):
        self.start()
        line = json.dumps(self.c.new_pin(1))
        single = self.fall_behind()
        bulk = self.begin(self.server.ask, "POST", "/v1/bulk/create", key=self.busy, raw=line, headers=NDJSON)
        self.assertFalse(bulk.done())
        self.server.process.terminate()
        self.c.clock.sleep(1, step=0.1)
        self.assertEqual(single.done() and single.result().status, 202)
        self.assertEqual(bulk.done() and [line["status"] for line in bulk.result().lines], [202])

    def test_a_worker_process_fetches_at_normal_priority(self):
        self.start(members=True)
        tasks = pathlib.Path(f"/proc/{self.c.worker.process.pid}/task").iterdir()
        nice = {(task / "comm").read_text().strip(): os.getpriority(os.PRIO_PROCESS, int(task.name)) for task in tasks}
        self.assertEqual([nice[name] for name in ("receiver", "sender", "worker")], [os.nice(0)] * 3)

    def test_other_streams_of_the_connection_go_on(self):
        self.start()
        first = self.fall_behind()
        command = ["curl", "--parallel", "--no-progress-meter"]
        for name, key in ("busy", self.busy), ("other", self.other):
            command += ["--http2-prior-knowledge"] * (name == "busy") + ["--noproxy", "*", "-o", self.dir / name]
            command += ["-H", f"Authorization: Bearer {key}", "--json", json.dumps(self.c.new_pin(1))]
            command += ["-w", "%{stderr}" + name + " %{http_code} %{http_version} %{num_connects}\\n"]
            command += [f"{self.server.url}/v1/pins", "--next"]
        with subprocess.Popen(command[:-1], stderr=subprocess.PIPE, text=True) as curl:
            self.assertEqual(curl.stderr.readline(), "other 202 2 0\n")
            self.catch_up(first)
            self.assertEqual(curl.stderr.read(), "busy 202 2 1\n")

    def test_every_server_counts_the_backlog_of_one(self):
        """All hints of one CID go to the same server."""
        self.start(n_servers=2)
        calls = [self.fall_behind(cid=servers.cid_of("popular"))]
        for server in self.c.servers:
            calls.append(self.post(self.busy, server))
            self.assertFalse(calls[-1].done())
            self.assertEqual(self.post(self.other, server).result().status, 202)
        self.assertEqual(self.catch_up(*calls), [202] * 3)

    def test_pins_that_wait_for_kubo_delay_nobody(self):
        self.start()
        self.c.kubos[0].fault("silent", on="pin/add")
        self.assertEqual([self.post(self.busy).done() for _ in range(60)], [True] * 60)
        self.assertEqual(self.c.held(), 0)


if __name__ == "__main__":
    servers.main()
