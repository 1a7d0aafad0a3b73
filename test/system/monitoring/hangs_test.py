"""Whatever hangs on a real Kubo node is reported, and what is only slow is not (rule R19).

The server has its default timers, and runs on a simulated clock.

usage: hangs_test.py EachCommand|Gateway|Healthy
"""

import concurrent.futures
import http.client
import json
import os
import pathlib

import servers
from distributed import DefaultPinfold, Proxy
from faulty_nodes import REQUIRED, HangingProxy, Installation, SlowProxy
from real_nodes import corrupt
from servers import free_port, until
from sim_clock import SimClock
from tenants import FORM, form

MINUTE = 60


class OnClock(Installation):
    count = 3

    def setUp(self):
        super().setUp()
        self.clock = SimClock(self.dir / self._testMethodName)

    def start(self, proxies, **options):
        """`proxies` stand before the first nodes."""
        home = self.dir / self._testMethodName
        urls = [f"http://127.0.0.1:{proxy.port}" for proxy in proxies] + [n.url for n in self.nodes[len(proxies) :]]
        self.clock.watch(*(int(pathlib.Path(n.tool.dir, f"node{n.n}/pid").read_text()) for n in self.nodes))
        self.p = self.clock.start(DefaultPinfold(home, [] if "config" in options else urls, **options))
        self.addCleanup(self.p.kill)
        self.clock.until(lambda: sum("foreign_pins" in peer for peer in self.p.peers()) == 3, "all are known", 1)
        self.clients = concurrent.futures.ThreadPoolExecutor(32)
        self.addCleanup(self.clients.shutdown, wait=False)

    def finish(self, call, *args, **more):
        """Lets time pass while the call waits."""
        result, give_up = self.clients.submit(call, *args, **more), self.clock.time() + 5 * MINUTE
        self.clock.settle()
        while not result.done():
            self.assertLess(self.clock.time(), give_up, "a call of a client hangs")
            self.clock.step(2)
        return result.result()

    def stored(self, data, **query):
        reply = self.finish(self.upload, data, **query)
        self.assertEqual(reply.status // 100, 2, reply.body)
        self.clock.until(lambda: self.p.status(reply.json["id"]) == "pinned", "it is pinned", 1)
        return reply.json

    def assert_served(self, pin, data):
        self.assertEqual(self.finish(self.p.ask, "GET", f"/v1/pins/{pin['id']}/content").body, data)


class EachCommand(OnClock):
    environment = Installation.environment | {"IPFS_NS_MAP": "site.example:/ipfs/bafkqaaa"}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.first.configure("Routing.Type", "dhtserver")  # to find its own IPNS record
        cls.first.restart()

    def rpc(self, command, data=None):
        headers = {"Authorization": f"Bearer {self.p.key}", **(FORM if data else {})}
        return servers.ask(self.rpc_port, "POST", f"/api/v0/{command}", data and form(data), headers)

    def follow(self, name):
        """Only the first node is left to resolve it."""
        self.first.rpc("name/publish", arg="/ipfs/bafkqaaa", resolve="false", **{"allow-offline": "true"})
        for node in self.nodes[1:]:
            self.p.ask("POST", f"/v1/peers/{node.id}/pause")
        self.p.ask("POST", "/v1/follows", {"name": name, "every": "1m"})

    def use(self, command, site):
        """Does what makes Pinfold call the command on the first node, which alone has `site`."""
        root, content = f"/ipfs/{site['cid']}", f"/v1/pins/{site['id']}/content?path=f"
        if command in ("block/get", "dag/get", "ls", "dag/export"):
            self.rpc(f"{command}?arg={root}")
        elif command == "block/stat":  # it follows a path through a block that is not UnixFS
            pin = self.p.pin(self.first.put_node(site["cid"]), allocations=[self.first.id])
            until(lambda: self.p.status(pin) == "pinned", "it is pinned")
            self.p.ask("GET", f"/v1/pins/{pin}/content?path=0/f")
        elif command in ("cat", "files/stat"):
            self.rpc(f"{command}?arg={root}/f")
            self.p.ask("GET", content)
        elif command == "dag/stat":  # it measures a pin that the node has already
            self.p.pin(self.first.add(os.urandom(300_000)), allocations=[self.first.id])
        elif command == "resolve":
            self.rpc(f"pin/add?arg={root}/f")
        elif command in ("block/put", "dag/put"):
            self.rpc(f"{command}?pin=true", json.dumps(os.urandom(8).hex()).encode())
        elif command in ("add", "dag/import", "pin/add", "pin/ls"):
            self.upload(trickle=str(command == "add").lower())
        elif command == "pin/rm":
            self.p.unpin(site["id"])
        elif command == "repo/gc":
            self.p.ask("POST", f"/v1/peers/{self.first.id}/gc")
        elif command == "repo/verify":
            corrupt(self.first, self.first.rpc("ls", arg=site["cid"]).json["Objects"][0]["Links"][0]["Hash"])
            self.p.ask("POST", f"/v1/pins/{site['id']}/verify")
        elif command in ("name/resolve", "name/inspect", "routing/get"):
            self.follow("site.example" if command == "name/resolve" else self.first.id)
        else:
            self.assertIn(command, ("id", "repo/stat", "swarm/connect"), "the worker calls it by itself")

    def names_first(self):
        items = [item for code, item in self.items().items() if code != "nodes_corrupt_blocks"]
        subjects = [subject for item in items for subject in item["affected"]]
        return any(subject["id"] == self.first.id for subject in subjects)

    def check_command(self, command):
        proxy, self.rpc_port = HangingProxy(self.first.port), free_port()
        self.start([proxy], ipfs_cluster_proxy_listen=f"127.0.0.1:{self.rpc_port}")
        size = 5 << 20 if command == "cat" else 1000  # only a large file is read with it
        site = self.stored(os.urandom(size), **{"wrap-with-directory": "true", "raw-leaves": "true"})
        self.assertIsNotNone(self.first.pinned(site["cid"]))
        shared = self.stored(data := os.urandom(size), replicas=3)
        proxy.broken, began = [command], self.clock.time()
        use = self.clients.submit(self.use, command, site)
        while not self.names_first():
            self.assertLess(self.clock.time() - began, 20 * MINUTE, self.items())
            if use.done() and not isinstance(use.exception(), (OSError, http.client.HTTPException)):
                use.result()
            self.clock.sleep(10, 2)
        servers.say(f"{command}: the node is named after {self.clock.time() - began:.0f} s")
        self.assertRegex(self.p.cli("status").stdout, "warning node")
        for node in self.nodes[1:]:
            self.p.ask("POST", f"/v1/peers/{node.id}/resume")
        self.assert_served(shared, data)
        for query in {}, {"trickle": "true"}:
            self.assert_served(self.stored(data := os.urandom(size), **query), data)


for required in REQUIRED:
    setattr(EachCommand, "test_" + required.replace("/", "_"), lambda self, name=required: self.check_command(name))


class Gateway(OnClock):
    environment = Installation.environment | {"KUBO_GATEWAY": "1"}

    def test_a_gateway_that_hangs_is_reported(self):
        proxy, config = Proxy(self.first.gateway_port), self.dir / "nodes.json"
        nodes = [{"url": node.url} for node in self.nodes]
        nodes[0]["gateway_url"] = f"http://127.0.0.1:{proxy.port}"
        config.write_text(json.dumps({"kubo": nodes}))
        self.start([], config=str(config), gateway_listen=f"127.0.0.1:{free_port()}")
        self.clock.sleep(MINUTE, 2)
        self.assertEqual(self.items(), {})
        with proxy.cut():
            self.clock.sleep(7 * MINUTE, 2)
            self.assertEqual([s["id"] for s in self.items()["nodes_gateway_limited"]["affected"]], [self.first.id])
        self.clock.until(lambda: not self.items(), "the item ends", 2)


class Healthy(OnClock):
    def put_block(self, node):
        return servers.ask(node.port, "POST", "/api/v0/block/put", form(os.urandom(100)), FORM).json["Key"]

    def test_a_slow_node_and_a_large_collection_raise_no_warning_in_an_hour(self):
        for _ in range(60):
            self.put_block(self.first)
        self.start(
            [
                SlowProxy(self.first.port, self.clock, "repo/gc", silent_s=12 * MINUTE, piece_s=30),
                SlowProxy(self.nodes[1].port, self.clock, "pin/add", silent_s=4),
            ]
        )
        began, pins, long_jobs = self.clock.time(), [], set()
        self.assertEqual(self.finish(self.p.ask, "POST", f"/v1/peers/{self.first.id}/gc").status, 202)
        while self.clock.time() - began < 60 * MINUTE:
            reply = self.finish(self.upload, data := os.urandom(1000), replicas=2)
            self.assertEqual(reply.status // 100, 2, reply.body)
            self.assert_served(reply.json, data)
            pins += [reply.json["id"], self.p.pin(self.put_block(self.nodes[2]), replicas=2)]
            if len(pins) > 100:
                self.p.unpin(pins.pop(0))
            self.clock.sleep(10, 2)
            self.assertEqual(self.items(), {})
            items = self.p.ask("GET", "/v1/attention").json["items"]
            long_jobs |= {s["detail"] for item in items if item["code"] == "jobs_long" for s in item["affected"]}
        self.assertIn("Kubo command repo/gc: running for 20m", long_jobs)
        [collection] = [peer["collection"] for peer in self.p.peers() if peer["id"] == self.first.id]
        self.assertGreaterEqual(collection["blocks"], 60, collection)


if __name__ == "__main__":
    servers.main()
