"""Several `pinfold cluster` servers with remote workers, while processes die and links break."""

import concurrent.futures
import contextlib
import os

import servers
from balancers import Nginx, TlsMember, certificate, curl_upload, failures_in_rolling_restart
from clusters import Cluster, Faults
from distributed import Proxy, paused, replication
from grpc_client import Grpc
from servers import cid_of, peer_id, say, until


class Crashes(Faults):
    def start(self):
        self.start_all(1)
        self.start_workers([m.url for m in self.members])

    def before_the_end(self):
        pass

    def test_nothing_is_lost(self):
        self.start()
        first, second = self.members
        self.assertFalse((second.dir / "admin.key").exists())
        self.nats_carries_messages()

        say("killing and pausing a server")
        first.kill()
        self.await_members(1, [second])
        self.pin_with(second)
        first.start()
        self.await_members(2)
        with paused(second.process):
            self.await_members(1, [first])
            self.pin_with(first)
        self.await_members(2)

        say("killing and pausing a worker")
        self.workers[0].kill()
        self.work()
        self.workers[0].start()
        with paused(self.workers[1].process):
            until(lambda: not first.ask("GET", f"/v1/peers/{self.nodes[2].id}").json["up"], "its node counts as down")
            self.work()

        say("killing and pausing NATS, and deleting its streams")
        self.nats.run("kill", 1)
        self.pin_with(first)
        self.nats.run("boot", 1)
        self.nats_carries_messages()
        self.nats.run("pause", 1)
        self.pin_with(second)
        self.nats.run("resume", 1)
        self.nats_carries_messages()
        self.nats.delete_streams()
        self.nats_carries_messages()

        self.before_the_end()
        self.end()
        for process in self.workers + self.members:
            process.stop()


class CrashesBehindNginx(Crashes):
    """Writers and workers reach the servers only through nginx, and the servers' clocks differ by a minute."""

    skews = (0, -60)
    member_class = TlsMember

    def start(self):
        tls = certificate(self.dir)
        self.start_all(1, tls=tls, http_drain_timeout="50s")
        self.pinfold = Nginx(self.dir, self.members, tls).start()
        self.start_workers([self.pinfold.url], tls_ca_file=tls[0])

    def pin_with(self, member):
        super().pin_with(member)
        self.pinfold.unpin(curl_upload(self.pinfold, os.urandom(1 << 20))[-1]["id"])

    def before_the_end(self):
        say("restarting the servers in turn")
        self.pause()  # a call that the killed server had begun is refused until its idempotency key is free
        refused = self.refused.copy()
        self.resume()
        cid = self.nodes[0].add(b"rolling", pin=False)
        self.assertEqual(failures_in_rolling_restart(self.pinfold, self.members, cid), [])
        self.assertEqual(self.refused, refused)


class Partitions(Faults):
    def test_nothing_is_lost_and_a_rolling_restart_fails_no_request(self):
        self.start_all(3)
        between = [Proxy(m.port) for m in self.members]
        for member, link in zip(self.members, between, strict=True):
            member.stop()
            member.command += ["--cluster-address", f"http://127.0.0.1:{link.port}"]
            member.start()
        uplinks = [Proxy(m.port) for m in self.members]
        self.start_workers([f"http://127.0.0.1:{link.port}" for link in uplinks])
        self.nats_carries_messages()

        say("partitioning the servers from each other, then the workers from one server and from both")
        for links in (between, uplinks[:1], uplinks):
            with contextlib.ExitStack() as stack:
                for link in links:
                    stack.enter_context(link.cut())
                self.work(100)
            self.pin_with(self.members[0])
        say("silencing a node of NATS and of Cassandra")
        for service in (self.nats, self.cassandra):
            service.run("pause", 1)
            self.work(50)
            service.run("resume", 1)
        self.nats_carries_messages()
        self.pause()
        self.assertEqual(self.failures_in_rolling_restart(), [])
        self.resume()
        self.end()


class WithoutNats(Cluster):
    """Each worker is attached to one server, so half of the calls are forwarded."""

    def setUp(self):
        self.home = self.dir / self._testMethodName
        scylla = servers.FakeScylla("--nodes", 1, "--replicas", 1, "--strict")
        self.addCleanup(scylla.stop)
        self.store = {"scylla_hosts": "127.0.0.1", "scylla_port": scylla.port, "scylla_replication": replication(1)}
        self.start_members(2, **self.store, planner_poll="1s")
        self.kubos = [self.fake("--id", peer_id(name)) for name in "ab"]
        for i, (member, kubo) in enumerate(zip(self.members, self.kubos, strict=True)):
            self.start_worker(f"worker{i}", [member.url], [kubo])
        until(lambda: all(sum(p["up"] for p in m.peers()) == 2 for m in self.members), "both nodes are up")

    def test_any_server_answers_for_the_whole_cluster(self):
        first, second = self.members
        self.assertEqual(
            [(m["first_shard"], m["shards"], m["self"]) for m in second.members()].count((0, 32, False))
            + [(m["first_shard"], m["shards"], m["self"]) for m in first.members()].count((0, 32, False)),
            1,
        )
        g = Grpc(second.port, second.key)
        self.addCleanup(g.close)
        events = g.start("pinfold.v1.Pins/Watch")
        self.assertEqual(next(events).type, "ready")
        pins = {first.pin(cid_of(n), replicas=2) for n in range(16)}
        waiting = set(pins)
        while waiting:
            event = next(events)
            waiting -= {event.id} if event.status == "pinned" else set()
        events.cancel()
        self.assertEqual([len(kubo.pins()) for kubo in self.kubos], [16, 16])

        self.kubos[0].order("pin", arg=cid_of("foreign"))
        self.assertIn(cid_of("foreign").encode(), second.ask("GET", "/v1/drift/foreign", peer=peer_id("a")).body)
        second.cli("peer", "verify", peer_id("a"), "--wait")
        self.assertEqual(first.ask("GET", f"/v1/peers/{peer_id('a')}").json["verification"]["found"], 17)
        for pin in pins:
            first.ask("PATCH", f"/v1/pins/{pin}", {"replicas": 1})
        second.cli("peer", "drain", peer_id("a"), "--wait")
        self.assertEqual([len(kubo.pins()) for kubo in self.kubos], [1, 16])
        second.cli("rebalance")

        key = first.ask("POST", "/v1/keys", {"scope": "read"}).json
        self.assertEqual(second.ask("GET", "/v1/status", key=key["key"]).status, 200)
        first.ask("DELETE", f"/v1/keys/{key['id']}")
        until(
            lambda: second.ask("GET", "/v1/status", key=key["key"]).status == 401, "the key is revoked everywhere", 10
        )
        for method in g.methods("pinfold.v1.Members"):
            self.assertEqual(g.error(method)[0], "UNAUTHENTICATED")

    def test_one_of_two_concurrent_conditional_updates_wins(self):
        pin = self.pin_through(self.members[0], "contended")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for n in range(10):
                etag = self.members[0].ask("GET", f"/v1/pins/{pin}").headers["ETag"]
                replies = [
                    pool.submit(
                        m.ask, "PATCH", f"/v1/pins/{pin}", {"name": f"{m.port} {n}"}, headers={"If-Match": etag}
                    )
                    for m in self.members
                ]
                self.assertEqual(sorted(r.result().status for r in replies), [200, 412])

    def test_up_waits_while_the_cluster_runs(self):
        up = servers.Pinfold(self.home / "up", store="scylla", **{k: str(v) for k, v in self.store.items()})
        self.addCleanup(up.kill)
        up.start(wait=False)
        servers.stays(lambda: not up.is_ready(), "it does not serve", 3)
        until(lambda: "cluster" in up.tail(), "it says why")


if __name__ == "__main__":
    servers.main()
