"""Readiness, shutdown, limits and clocks where a service has more than one process."""

import base64
import concurrent.futures
import http.client
import itertools
import json
import os
import select
import signal
import time

import servers
from distributed import Member, Nats, Worker, paused, replication
from grpc_client import Grpc, greet_as_worker
from payments import clock_at
from servers import Pinfold, cid_of, peer_id, stays, until

HEAD = b'--b\r\nContent-Disposition: form-data; name="file"; filename="f"\r\n\r\n'
TAIL = b"\r\n--b--\r\n"
FORM = {"Content-Type": "multipart/form-data; boundary=b"}


def health(g):
    return g.call("grpc.health.v1.Health/Check")["status"]


class Machines(servers.Story):
    def setUp(self):
        self.home = self.dir / self._testMethodName

    def started(self, process):
        self.addCleanup(process.kill)
        return process.start()

    def grpc(self, server, key=None):
        g = Grpc(server.port, key or server.key)
        self.addCleanup(g.close)
        return g

    def members(self, n, nodes=1, skews=(0, 0), **options):
        self.scylla = servers.FakeScylla("--nodes", nodes, "--replicas", nodes, "--strict")
        self.addCleanup(self.scylla.stop)
        options |= {"scylla_hosts": "127.0.0.1", "scylla_port": self.scylla.port, "planner_poll": "1s"}
        members = []
        for i in range(n):
            first = members[0] if i else None
            member = Member(self.home / f"server{i}", first, scylla_replication=replication(nodes), **options)
            member.up_env = member.env(key=False, **clock_at(time.time() + skews[i])) if skews[i] else None
            members.append(self.started(member))
        return members

    def worker(self, server, kubo, name="worker", key=None, **options):
        key = key or server.owner_key("ops", "worker")
        return self.started(Worker(self.home / name, [server.url], key, [kubo.url], **options))


class Readiness(Machines):
    def test_a_server_without_a_quorum_is_unready_and_refuses_requests(self):
        [p] = self.members(1, nodes=3)
        g = self.grpc(p)
        self.assertEqual(g.call("pinfold.v1.Pins/List").get("pins", []), [])
        self.assertEqual(health(g), "SERVING")
        self.assertIn(b"\ncluster_shards_owned 64", p.ask("GET", "/metrics").body)
        self.scylla.order("down 3")
        stays(p.is_ready, "one dead node of three changes nothing", 9)
        self.scylla.order("fault node=0 op=EXECUTE do=drop times=1000000")
        with concurrent.futures.ThreadPoolExecutor(70) as pool:
            hanging = [pool.submit(p.ask, "GET", "/v1/pins") for _ in range(70)]  # more than it has threads
            until(lambda: not p.is_ready(), "it is unready")
            self.assertIn(b"quorum", p.ask("GET", "/readyz").body)
            self.assertEqual(health(g), "NOT_SERVING")
            for reply in (p.ask("POST", "/v1/pins", {"cid": cid_of(1)}), p.ask("GET", "/pins")):
                self.assertEqual((reply.status, b"quorum" in reply.body), (503, True))
            self.assertEqual(p.ask("GET", "/v1/system").json["subcode"], "no_database")
            self.assertEqual(g.error("pinfold.v1.Pins/List")[0], "UNAVAILABLE")
            self.assertEqual(p.ask("GET", "/healthz").status, 200)
            self.assertIn(b"\ncluster_shards_owned 0", p.ask("GET", "/metrics").body)
            self.assertFalse(all(request.done() for request in hanging))
            for order in ("heal", "down 1", "down 2", "up 1", "up 2"):
                self.scylla.order(order)
        until(p.is_ready, "it is ready again")
        until(lambda: p.ask("POST", "/v1/pins", {"cid": cid_of(1)}).status == 202, "it takes pins")

    def test_a_server_without_a_database_stops_without_waiting_for_it(self):
        [p] = self.members(1, scylla_timeout="10m")
        self.scylla.order("fault node=0 op=EXECUTE do=drop times=1000000")
        until(lambda: not p.is_ready(), "it is unready")
        p.stop()
        self.assertIn("without releasing its leases", p.tail())

    def test_a_stopping_server_is_unready_and_still_serves(self):
        p = self.started(Pinfold(self.home, worker_embedded="false", http_drain_delay="5m"))
        g = self.grpc(p)
        p.process.send_signal(signal.SIGTERM)
        until(lambda: b"stopping" in p.ask("GET", "/readyz").body, "it is unready")
        self.assertEqual(health(g), "NOT_SERVING")
        p.pin(cid_of("late"))

    def test_an_upload_through_a_worker_outlasts_the_signal_to_stop(self):
        self.stop_during_upload([self.started(Pinfold(self.home, worker_embedded="false", http_drain_timeout="2m"))])

    def test_an_upload_outlasts_the_stop_of_all_servers(self):
        self.stop_during_upload(self.members(2, http_drain_timeout="2m"))

    def stop_during_upload(self, members):
        p, node = members[0], servers.Kubos(self.home, 1).nodes[0]
        self.addCleanup(node.tool.stop)
        self.started(Worker(self.home / "worker", [m.url for m in members], p.owner_key("ops", "worker"), [node.url]))
        p.await_nodes(1)
        until(lambda: p.ask("POST", "/v1/peers/1/verify").status == 202, "the worker takes orders")
        data = os.urandom(4 << 20)

        def is_uploading():
            return any(c["Active"] and c["Command"] in {"add", "dag/import"} for c in node.rpc("diag/cmds").json)

        def body():
            yield HEAD + data[: 2 << 20]
            until(is_uploading, "the upload runs")
            for member in members:
                member.process.send_signal(signal.SIGTERM)
                until(lambda m=member: not m.is_ready(), "the server stops")
            yield data[2 << 20 :] + TAIL

        pin = p.ask("POST", "/v1/add", raw=body(), headers=FORM).lines[-1]
        self.assertEqual(node.rpc("cat", arg=pin["cid"]).body, data)
        self.assertEqual({member.process.wait(servers.PATIENCE) for member in members}, {0})


class Limits(Machines):
    def test_sequential_requests_to_two_servers_never_exceed_a_quota(self):
        members = self.members(2)
        single, bulk = (members[0].owner_key(name) for name in ("single", "bulk"))
        for member in members:  # both have the owner cached without a limit
            member.pin(cid_of(member.port), single)
        members[0].ask("PATCH", "/v1/owners/single", {"max_pins": 10})
        replies = [members[1 - n % 2].ask("POST", "/v1/pins", {"cid": cid_of(n)}, single).status for n in range(20)]
        self.assertEqual(replies, [202] * 8 + [409] * 12)

        members[0].ask("PATCH", "/v1/owners/bulk", {"max_pins": 30})
        for n, count in enumerate((1, 1, 30, 30)):
            lines = "".join(json.dumps({"cid": cid_of(f"{n} {i}")}) + "\n" for i in range(count))
            members[n % 2].ask("POST", "/v1/bulk/create", None, bulk, {"Content-Type": "application/x-ndjson"}, lines)
        self.assertEqual(len(members[0].ask("GET", "/v1/pins", key=bulk, limit=100).json["pins"]), 30)

    def test_the_first_deny_entry_and_a_revocation_apply_everywhere_on_return(self):
        first, second = self.members(2)
        key = first.ask("POST", "/v1/keys", {"scope": "write"}).json
        until(lambda: len(first.members()) == 2, "the servers know each other")
        second.pin(cid_of("allowed"), key["key"])
        first.cli("deny", "add", cid_of("denied"))
        self.assertEqual(second.ask("POST", "/v1/pins", {"cid": cid_of("denied")}).status, 403)
        first.ask("DELETE", f"/v1/keys/{key['id']}")
        self.assertEqual(second.ask("GET", "/v1/pins", key=key["key"]).status, 401)


class Clocks(Machines):
    def test_a_node_is_up_whatever_the_clocks_of_its_worker_and_server_say(self):
        behind, right = self.members(2, skews=(-60, 0))
        kubo = self.fake("--id", peer_id("a"))
        worker = self.worker(behind, kubo, env=clock_at(time.time() - 100))

        def states():
            return [peer["up"] for server in (behind, right) for peer in server.peers()]

        until(lambda: states() == [True, True], "both servers show the node as up")
        stays(lambda: states() == [True, True], "it stays up", 3)
        pin = right.ask("POST", "/pins", {"cid": cid_of("delegated")}).json
        self.assertIn(peer_id("a"), pin["delegates"][0])
        until(lambda: abs(behind.peers()[0].get("clock_skew_seconds", 0) + 40) < 5, "the skew is known")
        self.assertRegex(behind.cli("peer", "ls").stdout, r"(?s)SKEW.* -\d\ds")
        worker.kill()
        until(lambda: states() == [False, False], "both servers show the node as down", 50)


class Workers(Machines):
    def mock_worker(self, server):
        """A function that publishes items and returns the name of the status, and the peer's number."""
        g = self.grpc(server, server.owner_key("ops", "worker"))
        name = greet_as_worker(g)

        def publish(*items):
            try:
                return g.error("pinfold.v1.Workers/Publish", {"items": list(items)}, **name)[0]
            except AssertionError:
                return "OK"

        return publish, int(g.call("pinfold.v1.Workers/Join", {"name": peer_id("a")}, **name)["number"])

    def test_a_full_report_queue_still_takes_the_state(self):
        [p] = self.members(1, bus_queue_max=16)
        publish, number = self.mock_worker(p)
        report = {"type": "pin.status", "v": 2, "peer": number, "sender_id": peer_id("a"), "gen": 1, "stamp": 2}
        report |= {"state": "pinned", "size": 7, "attempt": 0, "failure": "none", "error": "", "next_at": 0}
        report |= {"failing_since": 0, "observed_at": int(time.time() * 1e6)}
        reports = (report | {"cid": cid_of(i)} for i in itertools.count())  # those of one copy would merge

        def items(n):
            return [{"message": base64.b64encode(json.dumps(next(reports)).encode()).decode()} for _ in range(n)]

        self.scylla.order("fault node=0 op=EXECUTE do=drop of=pins_by_cid times=1000000")
        until(lambda: [publish(*items(16)) for _ in range(3)] == ["RESOURCE_EXHAUSTED"] * 3, "the queue is full")
        state = {"state": {"version": 1, "nodes": [{"url": "http://new.invalid"}]}}
        self.assertEqual(publish(*items(1), state), "RESOURCE_EXHAUSTED")
        self.assertIn(b"new.invalid", p.ask("GET", "/v1/peers").body)

    def test_the_state_of_a_worker_is_bounded(self):
        p = self.started(Pinfold(self.home, worker_embedded="false"))
        publish, number = self.mock_worker(p)
        fetches = [{"peer": number, "cid": base64.b64encode(bytes(100)).decode()}] * 30_000
        self.assertEqual(publish({"state": {"version": 1, "nodes": [{"peer": number}], "fetches": fetches}}), "OK")
        self.assertEqual(publish({"state": {"version": 2, "nodes": [{"url": "x" * (3 << 20)}]}}), "INVALID_ARGUMENT")

    def test_uploads_that_wait_for_a_worker_keep_no_other_request_waiting(self):
        p = self.started(Pinfold(self.home, worker_embedded="false", http_workers="2"))
        worker = self.worker(p, self.fake())
        p.await_nodes(1)
        until(lambda: p.ask("POST", "/v1/peers/1/verify").status == 202, "the worker takes orders")
        with paused(worker.process):
            uploads = [http.client.HTTPConnection("127.0.0.1", p.port, timeout=servers.PATIENCE) for _ in range(4)]
            for upload in uploads:
                self.addCleanup(upload.close)
                upload.request("POST", "/v1/add", HEAD + TAIL, FORM | {"Authorization": f"Bearer {p.key}"})
            for n in range(5):
                p.pin(cid_of(n))
            self.assertEqual(select.select([upload.sock for upload in uploads], [], [], 0)[0], [])

    def test_a_standby_takes_no_message_from_nats(self):
        nats = Nats(self.home)
        self.addCleanup(nats.stop)
        p = self.started(Pinfold(self.home, worker_embedded="false", nats=nats.urls[0], planner_republish="1h"))
        key, kubo = p.owner_key("ops", "worker"), self.fake()

        def pullers():
            return sum(c["num_waiting"] for c in nats.api("CONSUMER.LIST.PIN_ASSIGN").get("consumers") or [])

        old = self.worker(p, kubo, "old", key, nats=nats.urls)
        until(lambda: pullers() == 1, "the first worker waits for messages")
        self.worker(p, kubo, "new", key, nats=nats.urls)
        until(lambda: "standby" in old.log.read_text(), "the first worker stands by")
        until(lambda: max(time.sleep(0.1) or pullers() for _ in range(20)) == 1, "only one worker waits for messages")
        pin = p.pin(cid_of("through NATS"))
        until(lambda: p.status(pin) == "pinned", "it is pinned")


if __name__ == "__main__":
    servers.main()
