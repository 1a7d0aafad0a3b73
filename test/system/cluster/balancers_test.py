"""Two servers and a worker behind nginx and HAProxy, which balance each call."""

import concurrent.futures
import http.client
import json
import os

import servers
from balancers import Haproxy, Nginx, TlsMember, certificate, curl_upload, failures_in_rolling_restart
from distributed import Worker, replication
from grpc_client import Grpc
from identity import records
from servers import cid_of, until

import grpc


class Balanced:
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.tls = certificate(cls.dir)
        cls.node = servers.Kubos(cls.dir, 1).nodes[0]
        scylla = servers.FakeScylla("--nodes", 1, "--replicas", 1)
        options = {"scylla_hosts": "127.0.0.1", "scylla_port": scylla.port, "scylla_replication": replication(1)}
        options |= {"planner_poll": "1s", "planner_sweep_interval": "1h", "http_drain_timeout": "50s", **cls.options}
        cls.members = []
        for n in range(2):
            first = cls.members[0] if n else None
            member = TlsMember(cls.dir / f"server{n}", first, cls.tls, auth_trusted_proxies="127.0.0.1/32", **options)
            cls.members.append(member.start())
        cls.front = cls.kind(cls.dir, cls.members, cls.tls).start()
        key = cls.front.owner_key("ops", "worker")
        Worker(cls.dir / "worker", [cls.front.url], key, [cls.node.url], tls_ca_file=cls.tls[0]).start()
        until(lambda: all([p["up"] for p in cls.front.peers()] == [True] for _ in range(6)), "the node is up")

    def test_uploads_and_orders_reach_the_worker(self):
        files = [os.urandom(3 << 20) for _ in range(4)]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            replies = list(pool.map(lambda data: curl_upload(self.front, data), files))
        for data, lines in zip(files, replies, strict=True):
            self.assertEqual(self.node.rpc("cat", arg=lines[-1]["cid"]).body, data)
        for _ in range(4):
            self.front.cli("peer", "verify", self.node.id, "--wait")

    def test_a_reply_may_begin_before_its_request_has_ended(self):
        tree = self.dir / "tree"
        tree.mkdir()
        for n in range(40):
            (tree / str(n)).write_bytes(os.urandom(100_000))
        cid = self.front.cli("add", "-r", "-Q", str(tree), "--wait").stdout.strip()
        self.assertEqual(len(self.node.ipfs("ls", cid).splitlines()), 40)
        line = json.dumps({"cid": "none", "name": "x" * 200}) + "\n"
        reply = self.front.ask(
            "POST", "/v1/bulk/create", raw=line * 2000, headers={"Content-Type": "application/x-ndjson"}
        )
        self.assertEqual(len(reply.lines), 2000)

    def test_events_arrive_over_rest_and_grpc(self):
        g = Grpc(self.front.tls_port, self.front.key, grpc.ssl_channel_credentials(self.tls[0].read_bytes()))
        self.addCleanup(g.close)
        watch = g.start("pinfold.v1.Pins/Watch")
        self.addCleanup(watch.cancel)
        connection = http.client.HTTPConnection("127.0.0.1", self.front.port, timeout=servers.PATIENCE)
        self.addCleanup(connection.close)
        connection.request("GET", "/v1/events", headers={"Authorization": f"Bearer {self.front.key}"})
        events = (json.loads(line[6:]) for line in connection.getresponse() if line.startswith(b"data: "))
        self.assertEqual((next(watch).type, next(events)["type"]), ("ready", "ready"))
        pin = g.call("pinfold.v1.Pins/Create", {"cid": self.node.add(b"watched", pin=False)})["id"]
        self.assertIn((pin, "pinned"), ((e.id, e.status) for e in watch))
        self.assertIn((pin, "pinned"), ((e.get("id"), e.get("status")) for e in events))

    def test_the_servers_see_the_address_of_the_client(self):
        curl_upload(self.front, b"from elsewhere", "--interface", "127.0.0.7", "-H", "X-Forwarded-For: 192.0.2.1")
        until(lambda: '"127.0.0.7"' in json.dumps(records(self.front)), "the audit log has the address")

    def test_a_rolling_restart_fails_no_request(self):
        cid = self.node.add(b"rolling", pin=False)
        self.assertEqual(failures_in_rolling_restart(self.front, self.members, cid), [])


class BehindNginx(Balanced, servers.Story):
    kind, options = Nginx, {}


class BehindHaproxy(Balanced, servers.Story):
    kind, options = Haproxy, {"http_drain_delay": "4s"}


class SmallBodyLimit(servers.Story):
    def test_reports_are_split_until_the_proxy_takes_them(self):
        tls, kubo = certificate(self.dir), self.fake()
        p = servers.Pinfold(self.dir, worker_embedded="false", planner_republish="1h").start()
        changes = {"grpcs://": "grpc://", "client_max_body_size 0": "client_max_body_size 1500"}
        front = Nginx(self.dir, [p, p], tls, changes).start()
        key = p.owner_key("ops", "worker")
        worker = Worker(self.dir / "worker", [front.url], key, [kubo.url], tls_ca_file=tls[0]).start()
        p.cli("pin", "add", "-", stdin="".join(cid_of(n) + "\n" for n in range(300)))
        until(lambda: p.ask("GET", "/v1/usage").json["pins"]["pinned"] == 300, "all reports have arrived")
        self.assertIn("raise its body limit", worker.log.read_text())


if __name__ == "__main__":
    servers.main()
