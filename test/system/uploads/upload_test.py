#!/usr/bin/env python3
"""`pinfold add` and POST /v1/add, with real Kubo nodes."""

import hashlib
import http.client
import json
import os
import socket
import struct
from concurrent.futures import ThreadPoolExecutor

import servers
from distributed import Worker, paused
from servers import stays, until
from uploads import END, FORM, part


class Upload(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.kubos = servers.Kubos(cls.dir, 2)
        cls.addClassCleanup(cls.kubos.stop)
        cls.nodes = cls.kubos.nodes
        cls.p = servers.Pinfold(cls.dir, [n.url for n in cls.nodes], upload_max_size="8MiB").start()
        cls.addClassCleanup(cls.p.stop)
        cls.p.settle(2)

    def file(self, data):
        path = self.dir / os.urandom(4).hex()
        path.write_bytes(data)
        return str(path)

    def add(self, *args, **more):
        return [json.loads(line) for line in self.p.cli("add", "--json", *args, **more).stdout.splitlines()]

    def kubo_cid(self, *args):
        return self.nodes[0].ipfs("add", "-Q", "--only-hash", *args).strip()

    def begin(self, key, query="?raw-leaves=true&chunker=size-1024"):
        """A chunked upload that has sent one megabyte, in blocks so small that Kubo has stored the first."""
        connection = http.client.HTTPConnection("127.0.0.1", self.p.port, timeout=servers.PATIENCE)
        self.addCleanup(connection.close)
        connection.putrequest("POST", "/v1/add" + query)
        for name, value in {**FORM, "Authorization": f"Bearer {key}", "Transfer-Encoding": "chunked"}.items():
            connection.putheader(name, value)
        connection.endheaders()
        first = os.urandom(1024)
        self.send(connection, part("f") + first + os.urandom(1 << 20))
        return connection, servers.cid_of(first)

    def send(self, connection, data):
        connection.send(b"%x\r\n%s\r\n" % (len(data), data))

    def pins_of(self, key):
        return self.p.ask("GET", "/v1/pins", key=key).json["pins"]

    def test_a_file_gets_kubos_cid_and_all_copies(self):
        path = self.file(os.urandom(3 << 20))
        [pin] = self.add(path, "--replicas", "2", "--tag", "a,b", "--meta", "k=v &w", "--ttl", "1h", "--wait")
        self.assertEqual((pin["cid"], pin["status"], pin["name"]), (self.kubo_cid(path), "pinned", path))
        self.assertEqual((pin["tags"], pin["meta"], "expires" in pin), (["a", "b"], {"k": "v &w"}, True))
        self.assertTrue(all(node.pinned(pin["cid"]) for node in self.nodes))
        self.p.cli("pin", "rm", pin["id"])
        until(lambda: not any(pin["cid"] in node.pins() for node in self.nodes), "it is unpinned")

    def test_a_tree_with_odd_names_gets_kubos_cid(self):
        tree = self.dir / "tree"
        (tree / "sub dir/empty").mkdir(parents=True)
        for name in ('a+b %20 "q".txt', "sub dir/\u00e4\n.bin", ".hidden"):
            (tree / name).write_bytes(name.encode())
        (tree / "zero").touch()
        (tree / "link").symlink_to("nowhere")
        self.assertEqual(self.add("-r", f"{tree}/")[0]["cid"], self.kubo_cid("-r", str(tree)))
        self.assertEqual(self.add("-r", "--hidden", "--cid-version", "1", str(tree))[0]["cid"],
                         self.kubo_cid("-r", "--hidden", "--cid-version=1", str(tree)))
        self.assertIn("use -r", self.p.cli("add", str(tree), code=1).stderr)

    def test_paths_are_separate_pins_unless_wrapped(self):
        a, b = sorted([self.file(b"one"), self.file(b"two")])
        self.assertEqual([pin["cid"] for pin in self.add(a, b)], [self.kubo_cid(a), self.kubo_cid(b)])
        self.assertEqual([pin["cid"] for pin in self.add("--wrap", a, b)], [self.kubo_cid("-w", a, b)])
        self.assertEqual(self.add("-", stdin="three")[0]["cid"], self.kubo_cid(self.file(b"three")))
        reply = self.p.ask("POST", "/v1/add", raw=part("a") + b"1\r\n" + part("b") + b"2" + END, headers=FORM)
        self.assertEqual((reply.status, "wrap-with-directory" in reply.json["detail"]), (400, True))

    def test_cars_of_both_versions(self):
        for version in (1, 2):
            root = self.nodes[0].put_node(self.nodes[0].put_block(os.urandom(99)))
            car = self.nodes[0].rpc("dag/export", arg=root).body
            if version == 2:
                car = b"\x0a\xa1\x67version\x02" + bytes(16) + struct.pack("<QQQ", 51, len(car), 0) + car
            self.assertEqual(self.add("--car", "--wait", self.file(car))[0]["cid"], root)

    def test_an_incomplete_car_leaves_no_pin(self):
        key, root = self.p.owner_key("partial"), self.nodes[0].put_node(servers.cid_of(os.urandom(9)))
        block = self.nodes[0].rpc("block/get", arg=root).body
        binary = b"\x01\x71\x12\x20" + hashlib.sha256(block).digest()
        header = b"\xa2\x65roots\x81\xd8\x2a\x58\x25\x00" + binary + b"\x67version\x01"
        car = bytes([len(header)]) + header + bytes([36 + len(block)]) + binary + block
        self.assertIn("incomplete", self.p.cli("add", "--car", self.file(car), code=1, PINFOLD_KEY=key).stderr)
        self.p.cli("add", "--car", self.file(b"not a CAR"), code=1, PINFOLD_KEY=key)
        self.assertEqual(self.pins_of(key), [])

    def test_content_is_pinned_when_the_reply_comes(self):
        [pin] = self.add(self.file(os.urandom(1 << 20)))
        self.assertEqual(sum(pin["cid"] in node.pins() for node in self.nodes), 1)

    def test_a_foreign_pin_keeps_its_name(self):
        path = self.file(os.urandom(999))
        for node in self.nodes:
            cid = node.ipfs("add", "-Q", "--pin-name=mine", path).strip()
        self.add("--wait", path)
        self.assertEqual([node.pinned(cid) for node in self.nodes], ["mine", "mine"])

    def test_a_foreign_direct_pin_comes_back(self):
        path = self.file(os.urandom(1 << 20))
        for node in self.nodes:
            cid = node.ipfs("add", "-Q", "--pin=false", path).strip()
            node.ipfs("pin", "add", "--recursive=false", "--name=mine", cid)
        [pin] = self.add(path)
        self.assertEqual(sum(cid in node.pins() for node in self.nodes), 1)
        until(lambda: self.p.status(pin["id"]) == "pinned", "the worker has found the pin")
        self.p.unpin(pin["id"])
        until(lambda: [node.pinned(cid, "direct") for node in self.nodes] == ["mine"] * 2, "both pins are as before")

    def test_one_owner_cannot_take_all_upload_slots(self):
        key = self.p.owner_key("greedy")
        running = [self.begin(key) for _ in range(4)]
        for _, first in running:
            until(lambda block=first: any(n.has(block) for n in self.nodes), "a node has a block")
        body = part("f") + b"x" + END
        with ThreadPoolExecutor() as pool:
            large = part("f") + bytes(2 << 20) + END
            fifth = pool.submit(self.p.ask, "POST", "/v1/add", raw=large, headers=FORM, key=key)
            self.assertEqual(self.p.ask("POST", "/v1/add", raw=body, headers=FORM, key=key).status, 202)
            self.assertEqual(self.p.ask("POST", "/v1/add", raw=body, headers=FORM).status, 202)
            stays(lambda: not fifth.done(), "the owner's fifth upload waits", 1)
            self.send(running[0][0], END)
            self.send(running[0][0], b"")
            self.assertEqual(fifth.result().status, 202)

    def test_eight_idle_uploads_leave_room_for_another_owner(self):
        for owner in range(4):
            key = self.p.owner_key(f"idle{owner}")
            for _ in range(2):
                self.begin(key, "")
        until(lambda: sum(c["Active"] and c["Command"] == "dag/import" for n in self.nodes
                          for c in n.rpc("diag/cmds").json) >= 8, "all eight run")
        self.assertEqual(self.p.ask("POST", "/v1/add", raw=part("f") + b"y" + END, headers=FORM).status, 202)

    def test_collection_waits_for_an_upload(self):
        connection, first = self.begin(self.p.key)
        node = until(lambda: next((n for n in self.nodes if n.has(first)), None), "a node has the first block")
        garbage = node.put_block(os.urandom(50))
        self.p.cli("peer", "gc", node.id)
        stays(lambda: node.has(first), "the upload's blocks stay", 3)
        self.send(connection, END)
        self.send(connection, b"")
        self.assertEqual(connection.getresponse().status, 202)
        until(lambda: not node.has(garbage), "the collection has run")
        self.assertTrue(node.has(first))

    def test_an_aborted_upload_leaves_no_pin(self):
        key = self.p.owner_key("aborts")
        for _ in range(5):  # more than may run at once, so each must give its place back
            connection, first = self.begin(key)
            node = until(lambda block=first: next((n for n in self.nodes if n.has(block)), None), "a node has a block")
            connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            connection.close()
        self.assertEqual((self.pins_of(key), node.pinned(first, "all")), ([], None))

    def test_limits_and_deny_list(self):
        key = self.p.owner_key("limited")
        self.assertIn("upload.max_size", self.p.cli("add", self.file(bytes(9 << 20)), code=1, PINFOLD_KEY=key).stderr)
        self.p.ask("PATCH", "/v1/owners/limited", {"max_bytes": 1 << 19})
        until(lambda: self.p.ask("GET", "/v1/usage", key=key).json.get("max_bytes"), "the quota is set")
        self.assertEqual(self.begin(key)[0].getresponse().status, 409)
        path = self.file(os.urandom(99))
        self.p.cli("deny", "add", self.kubo_cid(path))
        self.assertIn("deny list", self.p.cli("add", path, code=1, PINFOLD_KEY=key).stderr)
        self.assertEqual(self.pins_of(key), [])
        self.assertFalse(any(self.kubo_cid(path) in node.pins() for node in self.nodes))

    def test_of_concurrent_uploads_only_the_one_that_fits_the_quota_is_pinned(self):
        key = self.p.owner_key("racing")
        self.p.ask("PATCH", "/v1/owners/racing", {"max_pins": 1})
        uploads = [self.begin(key) for _ in range(3)]
        for _, first in uploads:
            until(lambda block=first: any(n.has(block) for n in self.nodes), "a node has a block")
        for connection, _ in uploads:
            self.send(connection, END)
            self.send(connection, b"")
        statuses = [connection.getresponse().status for connection, _ in uploads]
        self.assertEqual(sorted(statuses), [202, 409, 409])
        pinned = [any(n.pinned(first, "indirect") is not None for n in self.nodes) for _, first in uploads]
        self.assertEqual(pinned, [status == 202 for status in statuses])

    def test_bad_requests_name_their_cause(self):
        body = part("f") + b"x" + END
        for query, cause in (({"replicas": "many"}, "replicas"), ({"colour": "red"}, "colour"),
                             ({"chunker": "nonsense"}, "chunker"), ({"zone": "moon"}, "zones")):
            with self.subTest(query):
                self.assertIn(cause, self.p.ask("POST", "/v1/add", raw=body, headers=FORM, **query).json["detail"])
        self.assertEqual(self.p.ask("POST", "/v1/add", {}).status, 415)
        self.assertEqual(self.p.ask("POST", "/v1/add", raw=body[:-9], headers=FORM).status, 400)


class Stopping(servers.Story):
    def test_a_stop_does_not_wait_for_a_node_that_hangs(self):
        kubo = self.fake()
        self.stop_during_an_upload(servers.Pinfold(self.dir, [kubo.url], http_drain_timeout="1s").start(), kubo)

    def test_a_stop_does_not_wait_for_a_worker_that_it_has_cut_off(self):
        kubo = self.fake()
        p = self.serve_through_worker(kubo)
        self.stop_during_an_upload(p, kubo)
        self.assertNotIn("does not answer", p.log.read_text())

    def test_a_stop_does_not_wait_for_background_jobs_that_call_the_worker(self):
        """A node check and the lookup of a followed name each have an open order when the listener closes."""
        kubo = self.fake("--fault", "name=silent&on=diag/sys")
        p = self.serve_through_worker(kubo, follows_timeout="10m")
        until(lambda: kubo.order("counts").json["faults"] == 1, "the node check waits for the node")
        kubo.fault("silent", on="name/resolve")
        p.cli("follow", "add", "site.example")
        until(lambda: kubo.order("counts").json["faults"] == 2, "the lookup waits for the node")
        self.stop_during_an_upload(p, kubo)

        # A lookup that waits until the worker counts as gone stores that as its result.
        self.addCleanup(p.start().stop)
        self.assertNotIn("does not answer", p.ask("GET", "/v1/follows/site.example").json.get("error_detail", ""))
        self.assertNotIn("does not answer", p.log.read_text())

    def serve_through_worker(self, kubo, **options):
        home = self.dir / self._testMethodName
        p = servers.Pinfold(home, http_drain_timeout="1s", worker_embedded="false", **options).start()
        self.addCleanup(Worker(home / "worker", [p.url], p.owner_key("ops", "worker"), [kubo.url]).start().kill)
        return p

    def stop_during_an_upload(self, p, kubo):
        p.settle()
        connection = http.client.HTTPConnection("127.0.0.1", p.port, timeout=servers.PATIENCE)
        self.addCleanup(connection.close)
        with paused(kubo.process):
            connection.putrequest("POST", "/v1/add")
            body = part("f") + b"x" + END
            for name, value in {**FORM, "Authorization": f"Bearer {p.key}", "Content-Length": len(body),
                                "Expect": "100-continue"}.items():
                connection.putheader(name, value)
            connection.endheaders()
            self.assertIn(b" 100 ", connection.sock.recv(100))  # the upload has its node
            connection.send(body)
            p.stop()  # kills the server after a minute; the call's own limit is five
        self.assertIn("http.drain_timeout", p.log.read_text())


if __name__ == "__main__":
    servers.main()
