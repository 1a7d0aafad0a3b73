#!/usr/bin/env python3
"""Traffic is metered by owner and day, and capped on the gateway, with real Kubo nodes."""

import contextlib
import datetime
import http.client
import json
import os
import socket
import struct
import time

import servers
from distributed import Member, Worker
from follows import Following
from gateways import Gateway
from payments import ask, restart_on
from restores import back_up, restore
from servers import stays, until

KINDS = ("downloads", "links", "proxy", "gateway")
PROXY = servers.free_port()


def traffic(p, owner):
    reply = p.ask("GET", "/v1/usage/traffic", headers={"Pinfold-Owner": owner}).json
    return {kind: reply[kind] for kind in KINDS if reply[kind]}


def cap(p, owner, size):
    p.cli("owner", "set", owner, "--max-traffic", str(size))


class Metering(Gateway):
    options = {"gateway_requests_per_second": "0", "ipfs_cluster_proxy_listen": f"127.0.0.1:{PROXY}"}

    def owners(self, n):
        return [f"owner-{os.urandom(4).hex()}" for _ in range(n)]

    def upload(self, owner, data, *args):
        return self.add(self.file(data), "--zone=local", "--cid-version=1", "--owner", owner, *args)

    def pin(self, owner, cid, *args):
        self.p.cli("pin", "add", cid, "--zone=local", "--wait", "--owner", owner, *args)

    def served(self, *owners):
        return [traffic(self.p, owner).get("gateway", 0) for owner in owners]

    def test_each_way_out_is_counted_and_shown(self):
        ada, bob = self.owners(2)
        key, other = self.p.owner_key(ada), self.p.owner_key(bob)
        pin = self.upload(ada, os.urandom(600_000))
        route = f"/v1/pins/{pin['id']}"
        self.p.ask("GET", f"{route}/content", key=key)
        self.p.ask("HEAD", f"{route}/content", key=key)
        link = self.p.ask("POST", f"{route}/links", {}, key=key).json["path"]
        self.p.ask("GET", link, key="", headers={"Range": "bytes=0-99"})
        servers.ask(PROXY, "POST", f"/api/v0/cat?arg={pin['cid']}&length=20", None, {"Authorization": f"Bearer {key}"})
        for method, headers in (("GET", {}), ("HEAD", {}), ("GET", {"Range": "bytes=0-2"})):
            self.ask(f"/ipfs/{pin['cid']}", method, **headers)
        expected = {"downloads": 600_000, "links": 100, "proxy": 20, "gateway": 600_003}
        self.assertEqual((traffic(self.p, ada), traffic(self.p, bob)), (expected, {}))

        today = time.strftime("%Y-%m-%d", time.gmtime())
        days = self.p.cli("usage", "traffic", "--json", PINFOLD_KEY=key).stdout.splitlines()
        self.assertEqual(json.loads(days[-1]), {"day": today, **expected, "total": 1_200_123})
        self.assertEqual(
            self.p.cli("usage", "traffic", "--csv", "--from", today, PINFOLD_KEY=key).stdout.replace('"', ""),
            f"day,downloads,links,proxy,gateway,total\n{today},600000,100,20,600003,1200123\n",
        )
        self.assertIn("Total: 1.1 MiB.", self.p.cli("usage", "traffic", PINFOLD_KEY=key).stdout)
        everybody = self.p.cli("usage", "traffic", "--all-owners", "--csv").stdout.replace('"', "")
        self.assertIn(f"\n{ada},600000,100,20,600003,1200123,0\n", everybody)
        for args in (["--all-owners"], ["--owner", ada]):
            self.p.cli("usage", "traffic", *args, code=1, PINFOLD_KEY=other)
        self.p.cli("owner", "set", ada, "--max-traffic", "0", code=1, PINFOLD_KEY=key)

    def test_bytes_that_a_client_leaves_behind_are_taken_back(self):
        def frame(kind, flags, stream, body=b""):
            return len(body).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + body

        def http1(path):
            return f"GET {path} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n".encode()

        def http2(path):
            windows = frame(4, 0, 0, struct.pack(">HI", 4, 1 << 30)) + frame(8, 0, 0, struct.pack(">I", 1 << 30))
            head = b"\x82\x86\x01\x09127.0.0.1\x04" + bytes([len(path)]) + path.encode()
            return b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + windows + frame(1, 5, 1, head)

        for size in (400_000, 8_000_000):  # the socket takes all of the first
            for request in (http1, http2):
                [owner] = self.owners(1)
                path = f"/ipfs/{self.upload(owner, os.urandom(size))['cid']}"
                with socket.socket() as client:
                    client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
                    client.connect(("127.0.0.1", self.gateway))
                    client.sendall(request(path))
                    until(lambda o=owner: self.served(o)[0] >= 400_000, "the reply waits for the client")
                until(lambda o=owner: self.served(o)[0] < 100_000, f"{request.__name__} takes {size} bytes back")

    def test_a_slow_client_of_a_closing_connection_is_counted_in_full(self):
        [owner] = self.owners(1)
        cid = self.upload(owner, data := os.urandom(400_000))["cid"]
        with socket.socket() as client:
            client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            client.connect(("127.0.0.1", self.gateway))
            client.sendall(f"GET /ipfs/{cid} HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n".encode())
            until(lambda: self.served(owner) == [400_000], "the reply waits for the client")
            stays(lambda: self.served(owner) == [400_000], "the server waits too", 3)
            with client.makefile("rb") as reply:
                self.assertTrue(reply.read().endswith(data))
        stays(lambda: self.served(owner) == [400_000], "nothing is taken back", 0.5)

    def test_the_oldest_public_pin_under_its_cap_pays(self):
        hidden, banned, direct, first, second = owners = self.owners(5)
        pin = self.upload(hidden, data := os.urandom(1000), "--gateway=off", "--chunker=size-500")
        path = f"/ipfs/{pin['cid']}"
        self.p.cli("owner", "set", banned, "--gateway", "off")
        for owner in owners[1:]:
            self.pin(owner, pin["cid"], *(["--mode=direct"] if owner == direct else []))
            cap(self.p, owner, 2000)
        self.assertEqual([self.ask(path).status for _ in range(3)], [200] * 3)
        self.assertEqual(self.served(*owners), [0, 0, 0, 2000, 1000])
        self.assertEqual(self.ask(path).body, data)
        refusal = self.ask(path)
        self.assertEqual((refusal.status, refusal.headers["Cache-Control"]), (429, "no-store"))
        self.assertGreater(self.metric('gateway_refused_total{reason="traffic_cap"}'), 0)
        block = self.ask(f"{path}?format=raw").body
        self.assertEqual(self.served(*owners), [0, 0, len(block), 2000, 2000])
        self.assertEqual(self.p.cli("get", pin["cid"], "-o", str(self.fresh()), "--owner", first).returncode, 0)
        cap(self.p, second, "default")
        self.assertEqual(self.ask(path).status, 200)

    def test_an_inner_block_is_paid_by_the_oldest_pin_above_it(self):
        ada, bob, mallory = owners = self.owners(3)
        leaf = self.local.put_block(os.urandom(1000))
        roots = [self.local.put_node(leaf), self.local.put_node(leaf, leaf)]
        self.pin(mallory, leaf)
        cap(self.p, mallory, 1)
        self.assertEqual([self.ask(f"/ipfs/{leaf}").status for _ in range(2)], [200, 429])
        for owner, root in zip((ada, bob), roots, strict=True):
            self.pin(owner, root)
            self.ask(f"/ipfs/{root}?format=raw")
        before = self.served(*owners)
        for owner in (ada, bob):
            cap(self.p, owner, 1000)
        for grown in ([1000, 0, 0], [1000, 1000, 0]):
            self.assertEqual(self.ask(f"/ipfs/{leaf}").status, 200)
            self.assertEqual([now - was for now, was in zip(self.served(*owners), before, strict=True)], grown)
        self.assertEqual(self.ask(f"/ipfs/{leaf}").status, 429)

    def test_a_long_reply_passes_to_the_next_payer_and_ends_with_the_last(self):
        ada, bob = self.owners(2)
        cid = self.upload(ada, bytes(24 << 20))["cid"]
        self.pin(bob, cid)
        cap(self.p, ada, "4MiB")
        cap(self.p, bob, "24MiB")
        self.assertEqual(len(self.ask(f"/ipfs/{cid}").body), 24 << 20)
        self.assertEqual(sum(self.served(ada, bob)), 24 << 20)
        self.assertRaises((http.client.IncompleteRead, ConnectionResetError), self.ask, f"/ipfs/{cid}")

        def is_refused():  # the cut has discarded bytes, which bob may still use
            with contextlib.suppress(http.client.IncompleteRead, ConnectionResetError):
                return self.ask(f"/ipfs/{cid}").status == 429

        until(is_refused, "bob is at its cap")
        self.assertEqual([n >> 21 for n in self.served(ada, bob)], [2, 12])


class Servers(Following):
    def gateway(self, **options):
        self.port = servers.free_port()
        return self.server(gateway_listen=f"127.0.0.1:{self.port}", **options)

    def status(self, path, port=None):
        return servers.ask(port or self.port, "GET", path).status

    def test_a_name_is_paid_by_its_follower_and_the_server_has_a_default_cap(self):
        p = self.gateway(owner_max_traffic="16")
        cid = self.put(b"the site")
        p.cli("pin", "add", cid, "--wait", "--owner", "older")
        self.follow(p, "site.example", "--wait", "--owner", "follower")
        until(lambda: self.status("/ipns/site.example") == 200, "the name is served")
        self.assertEqual([self.status("/ipns/site.example") for _ in range(2)], [200, 429])
        self.assertEqual((traffic(p, "older"), traffic(p, "follower")), ({}, {"gateway": 16}))
        self.assertEqual(self.status(f"/ipfs/{cid}"), 200)
        cap(p, "follower", 0)
        self.assertEqual(self.status("/ipns/site.example"), 200)
        self.assertEqual([p.ask("GET", f"/v1/owners/{o}").json["max_traffic"] for o in ("older", "follower")], [16, 0])

    def test_traffic_and_caps_survive_a_stop_a_backup_and_a_move(self):
        p = self.gateway()
        p.cli("pin", "add", cid := self.put(os.urandom(500)), "--wait", "--owner", "ada")
        cap(p, "ada", 1000)
        self.assertEqual([self.status(f"/ipfs/{cid}") for _ in range(3)], [200, 200, 429])
        p.stop()
        p.start()
        self.assertEqual(self.status(f"/ipfs/{cid}"), 429)
        p.stop()
        back_up(p)
        target = self.server("target")
        target.cli("migrate", "--from-store", str(p.dir))
        restore(p)
        p.start()
        for server in (p, target):
            reply = server.ask("GET", "/v1/usage/traffic", headers={"Pinfold-Owner": "ada"}).json
            self.assertEqual((reply["total"], reply["max_traffic"]), (1000, 1000))

    def test_a_price_needs_a_cap_and_bills_each_byte_beyond_the_included_ones(self):
        p = self.gateway()
        p.stop()
        restart_on(p, datetime.date(2031, 6, 10))
        terms = ("price", "set", "default", "--currency=USD", "--rate=0", "--effective=2031-06-01")
        terms += ("--traffic-rate", str(1 << 20), "--traffic-included", "3KiB")  # 1.00 for each KiB
        self.assertIn("--traffic-cap", p.cli(*terms, code=1).stderr)
        self.assertRegex(p.cli(*terms, "--traffic-cap", "4KiB").stdout, r"traffic-cap +4\.0 KiB")
        ask(p, "account", "set", "--start", "2031-06-01")
        cap(p, "acme", 0)
        self.assertEqual([p.ask("GET", f"/v1/owners/{o}").json["max_traffic"] for o in ("acme", "admin")], [4096, 0])
        [pin] = ask(p, "pin", "add", cid := self.put(b"x" * 1024), "--wait")
        self.assertEqual([self.status(f"/ipfs/{cid}") for _ in range(5)], [200] * 4 + [429])
        p.cli("cat", pin["id"], "--owner", "acme")
        p.stop()
        restart_on(p, datetime.date(2031, 7, 9))
        [invoice] = until(lambda: ask(p, "invoice", "ls"), "June is invoiced")
        [shown] = ask(p, "invoice", "show", invoice["number"])
        [line] = [line for line in shown["lines"] if line["description"].startswith("Traffic")]
        self.assertEqual((line["amount"], shown["total"]), ("2.00", "2.00"))
        until(lambda: self.status(f"/ipfs/{cid}") == 200, "July has a new allowance")
        days = ask(p, "usage", "traffic", "--from", "2031-06-01")
        self.assertEqual({d["day"]: d["total"] for d in days if d["total"]}, {"2031-06-10": 5120, "2031-07-09": 1024})

    def test_two_servers_share_the_count_and_the_cap(self):
        scylla, ports = servers.FakeScylla("--nodes", 1, "--replicas", 1), [servers.free_port() for _ in range(2)]
        self.addCleanup(scylla.stop)
        options = {"scylla_hosts": "127.0.0.1", "scylla_port": scylla.port, "planner_poll": "1s"}
        options["scylla_replication"] = "{'class': 'NetworkTopologyStrategy', 'replication_factor': 1}"
        members = []
        for port in ports:
            first = members[0] if members else None
            members.append(Member(self.dir / str(port), first, gateway_listen=f"127.0.0.1:{port}", **options).start())
            self.addCleanup(members[-1].kill)
        first, second = members
        worker = Worker(self.dir / "worker", [first.url], first.owner_key("ops", "worker"), [self.node.url]).start()
        self.addCleanup(worker.kill)
        until(lambda: all([peer["up"] for peer in m.peers()] == [True] for m in members), "the node is up")
        first.cli("pin", "add", cid := self.put(os.urandom(100)), "--wait", "--owner", "ada")
        cap(first, "ada", 1000)
        self.assertEqual([self.status(f"/ipfs/{cid}", port) for port in ports * 5], [200] * 10)
        until(lambda: all(traffic(m, "ada") == {"gateway": 1000} for m in members), "both have written")
        until(lambda: all(servers.ask(port, "HEAD", f"/ipfs/{cid}").status == 429 for port in ports), "both refuse")
        second.kill()
        self.assertEqual(traffic(first, "ada"), {"gateway": 1000})


if __name__ == "__main__":
    servers.main()
