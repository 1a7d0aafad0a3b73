"""`pinfold add --replace` sends only what is new, and transfers outlast a broken connection (rule R21).

usage: new_version_test.py NewVersion|Limits|Transfers
"""

import contextlib
import http.client
import json
import os
import re
import subprocess
import threading
import time

import servers
from cars import Block, car
from distributed import two_servers
from real_nodes import block_file
from servers import cid_of, until
from uploads import FILE, FORM, MIB, OpenUpload, Uploading, Wire, calls, forget_calls, form

CAR = {"Content-Type": "application/vnd.ipld.car"}


class Site(Uploading):
    def site(self):
        for n in range(20):
            self.write(f"site/{n % 4}/{n}", os.urandom(50_000))
        self.large = self.write("site/large", os.urandom(2 * MIB))
        (self.large.parent / "link").symlink_to("large")
        return self.large.parent


class NewVersion(Site):
    count = 3

    def test_only_new_blocks_are_sent_to_the_nodes_of_the_old_version(self):
        wire, site = Wire(self.serve().port), self.site()
        holders = self.holders(self.add("-r", site, "--name", "site", "--replicas", 2, "--wait"))
        self.write("site/1/1", b"changed")
        self.write("site/large", self.large.read_bytes() + b"appended")
        (site / "2").rename(site / "moved")
        new = self.add("-r", site, "--replace", "site", "--wait", **self.through(wire))
        self.assertEqual((new["cid"], new["name"], self.holders(new)), (self.kubo_cid("-r", site), "site", holders))
        self.assertRegex(new["notes"], r"Sent 2 of 22 files \(1\.\d+ ")
        self.assertLess(wire.passed["up"], 30_000)
        self.assertIn("Sent 0 of 22 files", self.add("-r", site, "--replace", "site")["notes"])

    def test_only_hash_sends_no_content(self):
        wire, site = Wire(self.serve().port), self.site()
        for args in (["-r", site], ["-w", "--cid-version=1", self.large, self.write("empty", b"")]):
            self.assertEqual(self.add("-n", *args, **self.through(wire))["cid"], self.kubo_cid(*args))
        piped = self.add("-n", "-", stdin="x" * MIB, **self.through(wire))
        self.assertEqual(piped["cid"], self.kubo_cid(self.write("x", b"x" * MIB)))
        self.assertLess(wire.passed["up"], 2000)


class OnCluster(Site):
    def test_an_upload_is_pushed_repeated_and_replaced_through_either_server(self):
        processes = two_servers(self.dir, self.nodes, servers.FakeScylla("--nodes", 1, "--replicas", 1))
        for process in processes:
            self.addCleanup(process.stop)
        (first, self.p, *_), site = processes, self.site()
        body, headers = form([("f", FILE, os.urandom(MIB))]), FORM | {"Idempotency-Key": "k"}
        made, again = [p.ask("POST", "/v1/add", raw=body, headers=headers, replicas=2) for p in (self.p, first)]
        self.assertEqual((again.json["id"], again.headers["idempotency-replayed"]), (made.json["id"], "true"))
        first.cli("add", "-r", str(site), "--name", "site", "--replicas", "2", "--wait")
        self.write("site/1/1", b"changed")
        forget_calls(*self.nodes)
        new = self.add("-r", site, "--replace", "site", "--wait")
        self.assertIn("Sent 1 of 22 files", new["notes"])
        self.assertEqual([calls(node)["dag/import"] for node in self.holders(new)], [1, 1])


class Limits(Site):
    count = 1

    def test_a_sharded_directory(self):
        wire = Wire(self.serve().port)
        files = [self.write(f"wide/{n:0250}", os.urandom(2000)) for n in range(1000)]
        old = self.add("-r", files[0].parent, "--wait")
        files[7].write_bytes(b"changed")
        new = self.add("-r", files[0].parent, "--replace", old["id"], **self.through(wire))
        self.assertEqual(new["cid"], self.kubo_cid("-r", files[0].parent))
        self.assertIn("Sent 1 of", new["notes"])
        self.assertLess(wire.passed.total(), 100_000)

    def test_many_changed_pages_take_few_requests_and_keep_their_images(self):
        requests = []
        wire = Wire(self.serve().port, lambda _, data: requests.extend(re.findall(rb"^GET /v1/pins/.*content", data)))
        for images in False, True:
            site = self.dir / self._testMethodName / str(images)
            for n in range(300):
                self.write(f"{images}/{n}/index.html", os.urandom(2000))
                if images:
                    self.write(f"{images}/{n}/photo", os.urandom(100_000))
            old = self.add("-r", site, "--wait")
            for page in site.glob("*/index.html"):
                page.write_bytes(os.urandom(2000))
            requests.clear()
            new = self.add("-r", site, "--replace", old["id"], **self.through(wire))
            self.assertEqual(new["cid"], self.kubo_cid("-r", site))
            self.assertIn(f"Sent 300 of {600 if images else 300} files", new["notes"])
            self.assertIn(len(requests), range(2, 6) if images else [1])

    def test_a_file_that_changes_after_the_listing_fails_the_upload(self):
        self.serve()
        first, file = self.write("d/a", os.urandom(30 * MIB)), self.write("d/b", b"[10, 20]")

        def save(text):
            file.with_name("saved").write_text(text)
            file.with_name("saved").replace(file)

        for change in (lambda: save("[10, 20, 30]"), lambda: file.write_text("[11, 21, 31]"), lambda: save("")):
            changes = [change]
            wire = Wire(self.p.port, lambda _, data, todo=changes: b"POST /v1/add" in data and todo.pop()() and False)
            said = self.add("-r", first.parent, code=1, **self.through(wire))["notes"]
            self.assertIn(f"{file} has changed during the upload", said)
        self.assertEqual(self.pins(), [])

    def test_everything_is_sent_if_the_node_has_lost_a_block(self):
        self.serve()
        flags = ("-r", self.site(), "--cid-version", 1)
        old = self.add(*flags, "--wait")
        block_file(self.nodes[0], cid_of(self.large.read_bytes()[:MIB // 4])).unlink()
        self.nodes[0].restart()  # it remembers which blocks it has
        self.p.await_nodes()
        self.write("site/new", b"new")
        new = self.add(*flags, "--replace", old["id"], "--wait")
        self.assertRegex(new["notes"], "Sending everything.*\nSent 23 of 23")
        self.assert_whole(self.nodes[0], new["cid"] + "/large", self.large.read_bytes())

    def test_an_unchanged_version_is_checked_too(self):
        self.serve()
        data = os.urandom(MIB)
        flags = (self.write("f", data), "--cid-version", 1, "--wait")
        old = self.add(*flags)
        block_file(self.nodes[0], cid_of(data[:MIB // 4])).unlink()
        self.assertIn("Sent 1 of 1", self.add(*flags, "--replace", old["id"])["notes"])
        self.assert_whole(self.nodes[0], old["cid"], data)

    def test_a_delta_cannot_name_the_pin_of_another_owner(self):
        p = self.serve()
        key, large = p.owner_key("small"), self.add(self.write("large", os.urandom(MIB)))
        own = self.add(self.write("own", os.urandom(99)), "--wait", PINFOLD_KEY=key)
        reply = p.ask("POST", "/v1/add", raw=car([]), headers=CAR, key=key, replace=own["id"], delta="true",
                      root=large["cid"])
        self.assertEqual(reply.status, 409)

    def test_an_incomplete_version_leaves_the_old_pin(self):
        p, root = self.serve(), Block(Block())
        old = self.add(self.write("f", os.urandom(99)), "--wait")
        for key, status in ((p.key, 409), (p.owner_key("other"), 404)):
            reply = p.ask("POST", "/v1/add", raw=car([root], root), headers=CAR, key=key, replace=old["id"],
                          delta="true")
            self.assertEqual(reply.status, status)
        self.assertEqual(([pin["id"] for pin in self.pins()], self.nodes[0].pinned(root.text)), ([old["id"]], None))

    def test_quota_and_deny_list_see_the_whole_dag(self):
        p, site = self.serve(), self.site()
        old = self.add("-r", site, "--wait")
        self.write("site/new", os.urandom(MIB))
        p.ask("PATCH", "/v1/owners/admin", {"max_bytes": 7 * MIB // 2})
        self.assertIn("quota", self.add("-r", site, "--replace", old["id"], code=1)["notes"])
        p.ask("PATCH", "/v1/owners/admin", {"max_bytes": 100 * MIB})
        p.cli("deny", "add", self.kubo_cid(site / "3/3"))
        self.assertIn("deny list", self.add("-r", site, "--replace", old["id"], code=1)["notes"])
        self.assertEqual([pin["id"] for pin in self.pins()], [old["id"]])

    def test_everything_is_sent_from_a_pipe_and_without_the_right_to_read(self):
        p, path = self.serve(), self.write("f", b"x" * MIB)
        key = p.owner_key("blind")
        pin = self.add(path, "--wait", PINFOLD_KEY=key)
        pin = self.add("-", "--replace", pin["id"], "--wait", stdin="x" * MIB, PINFOLD_KEY=key)
        self.assertIn("Sent 1 of 1 file (1", pin["notes"])
        rule = {"id": "blind", "actions": ["pins:read"]}
        p.cli("policy", "set", "-", "--owner", "blind", stdin=json.dumps({"rules": [rule]}))
        self.assertEqual(p.ask("GET", f"/v1/pins/{pin['id']}", key=key).status, 403)
        self.assertIn("Sent 1 of 1 file (1", self.add(path, "--replace", pin["id"], PINFOLD_KEY=key)["notes"])


class Breaking(Uploading):
    count = 1

    def breaking_after(self, direction, size):
        wire = Wire(self.p.port, lambda *_: wire.passed[direction] > size)
        return wire

    def losing_the_reply(self):
        return Wire(self.p.port, lambda _, data: data.startswith(b"HTTP/1.1 202"))

    def continue_a_car(self):
        """The bytes that were received for a CAR of 6 MiB, of which an earlier run has left half."""
        pin, out = self.add(self.write("f", os.urandom(6 * MIB)), "--wait"), self.dir / "out.car"
        whole = self.nodes[0].rpc("dag/export", arg=pin["cid"]).body
        limited = f"trap '' XFSZ; ulimit -f 3072; exec '{servers.PROGRAM}' get --car {pin['id']} -o '{out}'"
        failed = subprocess.run(["bash", "-c", limited], env=self.p.env(), capture_output=True, text=True, check=False)
        self.assertIn("Run the same command again", failed.stderr)
        wire = self.breaking_after("down", MIB)
        self.p.cli("get", "--car", pin["id"], "-o", out, **self.through(wire))
        self.assertEqual((out.read_bytes() == whole, wire.breaks, list(self.dir.glob("*.part"))), (True, None, []))
        return wire.passed["down"]


class Transfers(Breaking):
    def test_a_refused_upload_closes_its_connection_only_if_it_says_so(self):
        self.serve()
        headers = {"Authorization": f"Bearer {self.p.key}", "Content-Type": "multipart/form-data; boundary=b"}
        for body in b"--b\r\nno header\r\n\r\n", b"--b\r\n":  # refused before its end, and at its end
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.p.port)) as connection:
                for _ in range(2):  # it connects again only after "Connection: close"
                    connection.request("POST", "/v1/add", iter([body]), headers)
                    self.assertEqual(servers.Reply(connection.getresponse()).status, 400)

    def test_a_reset_during_the_body_is_retried(self):
        self.serve()
        pin = self.add(self.write("f", os.urandom(5 * MIB)), **self.through(self.breaking_after("up", 3 * MIB)))
        self.assertIn("the connection broke", pin["notes"])
        self.assertEqual(len(self.pins()), 1)

    def test_a_lost_reply_makes_no_second_pin_even_at_the_quota(self):
        self.serve().ask("PATCH", "/v1/owners/admin", {"max_pins": 1})
        for flags in (["--name", "site"], ["--replace", "site"]):
            pin = self.add(self.write("f", os.urandom(99)), *flags, **self.through(self.losing_the_reply()))
            self.assertIn("the connection broke", pin["notes"])
            self.assertEqual([listed["id"] for listed in self.pins()], [pin["id"]])

    def test_an_unknown_outcome_is_named_if_the_file_has_changed_since(self):
        path = self.write("f", os.urandom(99))
        wire = Wire(self.serve().port, lambda _, data: data.startswith(b"HTTP/1.1 202") and path.write_bytes(b"x"))
        self.assertRegex(self.add(path, code=1, **self.through(wire))["notes"], "has changed.*\n.*may have been pinned")

    def test_a_slow_upload_keeps_its_call_to_the_node_alive(self):
        seen = []
        self.serve([Wire(self.nodes[0].port, lambda _, data: seen.append(b"\x04\x01\x55\x00\x00" in data))])
        upload = OpenUpload(self.p)
        until(lambda: upload.send(5) or any(seen), "the node gets an empty block before the first chunk is full")
        self.assert_whole(self.nodes[0], upload.finish()["cid"], upload.data)

    def test_a_key_is_for_one_upload(self):
        p, roots = self.serve(), [Block(), Block()]

        def post(body, kind):
            return p.ask("POST", "/v1/add", raw=body, headers=kind | {"Idempotency-Key": "k"})

        first, again = [post(car(roots, *roots), CAR) for _ in range(2)]
        self.assertEqual((again.json["id"], again.headers["idempotency-replayed"]), (first.json["id"], "true"))
        self.assertEqual((post(form([("f", FILE, b"other")]), FORM).status, len(self.pins())), (422, 2))

    def test_paths_are_sent_at_once_and_reported_in_order(self):
        together = threading.Barrier(12, timeout=servers.PATIENCE)
        wire = Wire(self.serve().port, lambda _, data: data.startswith(b"POST /v1/add") and together.wait() < 0)
        paths = [str(self.write(str(n), os.urandom(20_000 * (12 - n)))) for n in range(12)]
        out = self.p.cli("add", "--json", *paths[:5], "nowhere", *paths[5:], code=1, **self.through(wire))
        self.assertEqual([json.loads(line)["name"] for line in out.stdout.splitlines()], paths)

    def test_many_paths_outlast_a_server_without_room(self):
        self.serve(upload_max_per_owner="1", upload_max_queued="0")
        self.p.cli("add", *[self.write(str(n), os.urandom(99)) for n in range(20)])
        self.assertEqual(len(self.pins()), 20)

    def test_a_silent_pipe_is_named(self):
        p = self.serve(http_body_timeout="500ms")
        with subprocess.Popen([servers.PROGRAM, "add", "-"], env=p.env(), stdin=subprocess.PIPE,
                              stderr=subprocess.PIPE, text=True) as add:
            add.stdin.write("x" * MIB)  # returns when the upload has begun
            time.sleep(3)
            self.assertRegex(add.communicate("end")[1], r"stdin was silent for \d+ s.*http\.body_timeout")

    def test_a_car_continues(self):
        self.serve()
        self.assertLess(self.continue_a_car(), 5 * MIB)
        refused = self.p.ask("GET", f"/v1/pins/{self.pins()[0]['id']}/content", format="car", after="1." + "0" * 64)
        self.assertEqual(refused.status, 400)


if __name__ == "__main__":
    servers.main()
