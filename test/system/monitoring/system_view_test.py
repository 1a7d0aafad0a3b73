"""GET /v1/system, which the console's page System shows."""

from distributed import Nats, Worker, paused, two_servers
from servers import FakeScylla, Pinfold, Story, main, until


def view(p):
    return p.ask("GET", "/v1/system").json


class SystemView(Story):
    def test_one_server(self):
        p = Pinfold(self.dir / "one", [self.fake().url]).start()
        self.addCleanup(p.stop)
        version = p.ask("GET", "/v1/status").json["version"]
        until(lambda: view(p)["workers"][0]["nodes_up"] == 1, "the node is up")
        (server,) = view(p)["servers"]
        self.assertEqual((server["address"], server["version"], server["shards"]), (p.url, version, 64))
        self.assertEqual(view(p)["database"], {"product": "rocksdb", "read_only": False, "nodes": []})
        self.assertNotIn("nats", view(p))
        self.assertEqual(p.ask("GET", "/v1/system", key=p.owner_key("acme")).status, 403)

    def test_each_part_of_a_cluster_shows_its_state_and_version(self):
        scylla, nats, kubo = FakeScylla("--nodes", 3, "--replicas", 3, "--shards", 1), Nats(self.dir), self.fake()
        self.addCleanup(scylla.stop)
        replication = "{'class': 'NetworkTopologyStrategy', 'replication_factor': 3}"
        first, second, worker = two_servers(self.dir, [kubo], scylla, nats=nats.urls, scylla_replication=replication)
        for process in first, second:
            self.addCleanup(process.kill)
        version = first.ask("GET", "/v1/status").json["version"]

        def states(part):
            found = view(first)[part]
            return [each["state"] for each in (found["nodes"] if part == "database" else found)]

        until(lambda: [s.get("uses_nats") for s in view(first)["servers"]] == [True, True], "both use NATS")
        until(lambda: [w["nodes_up"] for w in view(first)["workers"]] == [1], "the worker has reported its node")
        seen = view(first)
        self.assertEqual(
            [(s["address"], s["version"], s["first_shard"], s["shards"], s["self"]) for s in seen["servers"]],
            [(first.url, version, 0, 32, True), (second.url, version, 32, 32, False)],
        )
        self.assertEqual([(w["version"], w["nodes_up"]) for w in seen["workers"]], [(version, 1)])
        self.assertEqual([node["version"] for node in seen["database"]["nodes"]], ["2026.1.0"] * 3)
        self.assertRegex(seen["nats"]["version"], r"^2\.\d+\.\d+$")

        key = (worker.dir / "worker.key").read_text().strip()
        newer = Worker(self.dir / "newer", [first.url], key, [kubo.url]).start()
        until(lambda: sorted(states("workers")) == ["standby", "up"], "one worker stands by")
        with paused(second.process):
            self.assertEqual(states("servers"), ["up", "unreachable"])
        scylla.order("down 3")
        nats.run("kill", 1)
        worker.kill()
        newer.kill()
        until(lambda: states("database") == ["up", "up", "down"], "a database node is down")
        until(lambda: view(first)["nats"] == {"state": "down"}, "NATS is down")
        until(lambda: not states("workers") and view(first)["nodes_without_worker"] == 1, "the workers are gone")


main()
