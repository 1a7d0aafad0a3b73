#!/usr/bin/env python3
"""`pinfold cat`, `get`, `ls` and `link`, and their routes, with real Kubo nodes."""

import base64
import http.client
import json
import os
import signal
import subprocess
import urllib.parse

import servers
from servers import until
from tenants import audit

from content import BIG, Downloads, tree_of


class Basics(Downloads):
    def test_a_tree_and_its_car_come_back_through_either_worker(self):
        for node, zone in zip(self.nodes, ("local", "remote"), strict=True):
            pin = self.add(self.site, "--zone", zone, "--name", f"sites/{zone}")
            self.assertEqual(tree_of(self.get(pin["id"])), tree_of(self.site))
            self.assertEqual(self.get(pin["id"], "--car").read_bytes(), node.rpc("dag/export", arg=pin["cid"]).body)
            for ref in (pin["id"], pin["cid"], f"/ipfs/{pin['cid']}", pin["name"]):
                self.assertEqual(self.p.cli("cat", f"{ref}/docs/a b+c%ä.txt").stdout, "odd name")
            entries = [
                json.loads(line) for line in self.p.cli("ls", "--json", f"{pin['name']}/docs").stdout.splitlines()
            ]
            self.assertEqual(
                [(e["name"], e["type"], e.get("size", e.get("target"))) for e in entries][1:],
                [
                    ("data.bin", "file", 700_000),
                    ("empty", "directory", None),
                    ("link", "symlink", "../index.html"),
                    ("zero", "file", 0),
                ],
            )
            self.assertIn("style.css", self.p.cli("ls", f"{pin['id']}/style.css").stdout)

    def test_only_a_url_has_a_query_and_escapes(self):
        top = self.fresh()
        top.mkdir()
        for name in ("C", "C#", "é", "%C3%A9"):
            (top / name).write_text(name)
        cid = self.add(top)["cid"]
        refs = (f"{cid}/C#", f"{cid}/%C3%A9", f"https://gw.test/ipfs/{cid}/%C3%A9?download=true")
        self.assertEqual([self.p.cli("cat", ref).stdout for ref in refs], ["C#", "%C3%A9", "é"])

    def test_ranges_and_headers(self):
        data = os.urandom(600_000)
        pin = self.add(self.file(data), "--zone", "remote", "--name", 'dir/a "b".html')
        whole = self.content(pin)
        self.assertEqual((whole.status, whole.body), (200, data))
        self.assertEqual(whole.headers["Content-Disposition"], "attachment; filename*=UTF-8''a%20%22b%22.html")
        self.assertEqual(whole.headers["Content-Type"], "application/octet-stream")
        self.assertEqual(whole.headers["X-Content-Type-Options"], "nosniff")
        self.assertIn("sandbox", whole.headers["Content-Security-Policy"])
        self.assertEqual(self.content(pin, "HEAD").headers["Content-Length"], "600000")
        for text, part in (("5-9", data[5:10]), ("300000-", data[300_000:]), ("-7", data[-7:])):
            reply = self.content(pin, headers={"Range": f"bytes={text}", "If-Range": whole.headers["ETag"]})
            self.assertEqual((reply.status, reply.body), (206, part))
        self.assertEqual(self.content(pin, headers={"Range": "bytes=5-9", "If-Range": '"other"'}).body, data)
        self.assertEqual(self.content(pin, headers={"Range": "bytes=600000-"}).status, 416)
        command = ["curl", "-sSf", "--noproxy", "*", "--http2-prior-knowledge", "-r", "1-", self.link(pin["id"])]
        self.assertEqual(subprocess.check_output(command), data[1:])

    def test_a_path_stays_inside_the_pin_of_its_owner(self):
        other = self.add(self.file(b"of another"), "--zone", "local")
        key = self.p.owner_key("alice")
        pin = self.add(self.site, "--zone", "local", PINFOLD_KEY=key)
        for path, status in (
            (f"../{other['cid']}", 400),
            ("docs/./zero", 400),
            ("missing", 404),
            ("style.css/x", 404),
            ("docs", 400),
            (f"%2e%2e/{other['cid']}", 404),
            ("x" * 5000, 400),
        ):
            self.assertEqual(self.content(pin, key=key, path=path).status, status, path)
        self.assertEqual(self.content(other, key=key).status, 404)
        direct = self.pin(pin["cid"], "--mode", "direct")
        for query in ({"path": "style.css"}, {"format": "car"}):
            self.assertEqual(self.content(direct, **query).status, 400)
        self.assertEqual(self.content(direct, format="raw").body, self.local.rpc("block/get", arg=pin["cid"]).body)

    def test_get_writes_nothing_outside_its_destination(self):
        outside = self.fresh()
        outside.mkdir()
        file = self.local.add(b"data", pin=False)
        target = str(outside).encode()
        data = base64.b64encode(b"\x08\x04\x12" + bytes([len(target)]) + target).decode().rstrip("=")
        link = self.put({"Data": {"/": {"bytes": data}}, "Links": []})
        inner = self.directory(("file", file))
        for entries in (
            [(f"../{outside.name}/file", file)],
            [("..", inner)],
            [("a", link), ("a", inner)],
            [("a", link), ("a/file", file)],
        ):
            dest, before = self.fresh(), set(self.dir.iterdir())
            failed = self.p.cli("get", self.pin(self.directory(*entries))["id"], "-o", str(dest), code=1)
            self.assertIn("skipped", failed.stderr)
            self.assertEqual((list(outside.iterdir()), set(self.dir.iterdir()) - before), ([], {dest}))
        self.assertIn("exists", self.p.cli("get", self.pin(file)["id"], "-o", str(outside), code=1).stderr)

    def test_what_is_not_unixfs_comes_as_a_car(self):
        pin = self.pin(self.put({"a": {"/": self.local.add(b"leaf", pin=False)}}, "dag-cbor"))
        self.assertIn("--car", self.p.cli("get", pin["id"], "-o", str(self.fresh()), code=1).stderr)
        self.assertEqual(self.get(pin["id"], "--car").read_bytes(), self.local.rpc("dag/export", arg=pin["cid"]).body)
        self.assertEqual(self.p.cli("cat", f"{pin['id']}/a").stdout, "leaf")
        self.assertEqual(self.content(pin, path="b").status, 404)

    def test_denied_and_unfetched_content_is_refused(self):
        pin = self.add(self.site, "--zone", "local")
        self.deny(self.p.ask("GET", f"/v1/pins/{pin['id']}/stat?path=style.css").json["cid"])
        self.assertEqual([self.content(pin, path=name).status for name in ("style.css", "index.html")], [403, 200])
        self.deny(pin["cid"])
        self.assertEqual(self.content(pin, format="car").json["code"], "denied")
        self.assertIn("no node has a whole copy", self.p.cli("cat", self.p.pin(servers.cid_of("none")), code=1).stderr)

    def test_other_commands_take_a_unique_name(self):
        pin = self.add(self.file(b"named"), "--name", "report")
        self.assertEqual(json.loads(self.p.cli("pin", "get", "report", "--json").stdout)["id"], pin["id"])
        twin = self.add(self.file(b"twin"), "--name", "report")
        self.assertIn(twin["id"], self.p.cli("pin", "rm", "report", code=1).stderr)
        self.p.cli("pin", "rm", twin["id"])
        for command in (["wait"], ["retry"], ["update", "--priority", "1"], ["rm"]):
            self.p.cli("pin", *command, "report")
        self.assertIn('no pin is named "report"', self.p.cli("cat", "report", code=1).stderr)

    def link(self, *args, **env):
        return self.p.cli("link", *args, **env).stdout.strip()

    def follow(self, url):
        return servers.ask(self.p.port, "GET", urllib.parse.urlsplit(url).path)

    def test_a_link_needs_no_key_and_ends_with_its_time_key_or_pin(self):
        key = json.loads(self.p.cli("key", "create", "--owner", "bob", "--json").stdout)
        pin = self.add(self.site, "--cid-version", "1", PINFOLD_KEY=key["key"])
        ref = f"{pin['id']}/index.html"
        url = self.link(ref, PINFOLD_KEY=key["key"])
        reply = self.follow(url)
        self.assertEqual(reply.body, (self.site / "index.html").read_bytes())
        self.assertIn("attachment", reply.headers["Content-Disposition"])
        self.assertEqual(self.follow(url[:-9] + "AB"[url[-9] == "A"] + url[-8:]).status, 404)
        brief, operators = self.link(ref, "--ttl", "1s", "--owner", "bob"), self.link(ref, "--owner", "bob")
        until(lambda: self.follow(brief).status == 404, "the link has expired")
        self.p.cli("key", "revoke", key["id"], "--owner", "bob")
        self.assertEqual((self.follow(url).status, self.follow(operators).status), (404, 200))
        self.p.cli("pin", "rm", pin["id"], "--owner", "bob")
        self.assertEqual(self.follow(operators).status, 404)
        self.assertNotIn(url[-40:], self.p.cli("audit", "ls", "--all-owners", "--json").stdout + self.p.log.read_text())

    def test_links_count_against_the_rate_limit(self):
        key = self.p.owner_key("hasty")
        pin = self.add(self.file(b"in demand"), PINFOLD_KEY=key)
        url = self.link(pin["id"], PINFOLD_KEY=key)
        self.p.cli("owner", "set", "hasty", "--max-requests", "1")
        refusal = until(lambda: (reply := self.follow(url)).status == 429 and reply, "the link is refused")
        self.assertEqual(refusal.headers["X-RateLimit-Remaining"], "0")
        until(lambda: self.follow(url).status == 200, "it works again")

    def test_the_audit_record_of_a_download_has_its_path(self):
        key = self.p.owner_key("audited")
        pin = self.add(self.site, PINFOLD_KEY=key)
        self.content(pin, key=key, path="docs/a b+c%ä.txt")
        self.content(pin, key=key, path="two\nlines")
        self.follow(self.link(f"{pin['id']}/style.css", PINFOLD_KEY=key))
        expected = {
            f"{pin['id']}/docs/a%20b+c%25%C3%A4.txt",
            f"{pin['id']}/two%0Alines",
            f"download link of {pin['id']}/style.css",
        }
        until(lambda: expected <= {r.get("target") for r in audit(self.p)}, "the paths are recorded")

    def test_a_key_without_a_scope_has_only_its_roles(self):
        admin = self.p.cli("key", "create", "--owner", "firm", "--role", "owner-admin").stdout.strip()
        pin = self.add(self.file(b"confidential"), PINFOLD_KEY=admin)
        for role, command in (("billing", "invoice"), ("auditor", "audit")):
            made = self.p.cli("key", "create", "--role", role, "--scope", "none", PINFOLD_KEY=admin)
            key = made.stdout.strip()
            self.assertNotIn("download", made.stderr)
            self.p.cli(command, "ls", PINFOLD_KEY=key)
            self.assertEqual(self.content(pin, key=key).status, 403)
            self.assertEqual(self.p.ask("POST", f"/v1/pins/{pin['id']}/links", {}, key=key).status, 403)
            session = self.p.ask("POST", "/v1/sessions", key=key).json["token"]
            self.assertEqual(self.content(pin, key=session).status, 403)
            made = self.p.cli("key", "create", "--role", role, PINFOLD_KEY=admin)
            self.assertIn("can also list pins and download their content. Use --scope none", made.stderr)
            self.assertEqual(self.content(pin, key=made.stdout.strip()).status, 200)
        listed = self.p.ask("GET", "/v1/keys", key=admin).json["keys"]
        self.p.cli("key", "revoke", next(key["id"] for key in listed if key["scope"] == "none"), PINFOLD_KEY=admin)


class Faults(Downloads):
    options = {"download_max_concurrent": "4", "download_max_per_owner": "2"}

    def big(self, *args, **env):
        data = os.urandom(BIG)
        return data, self.add(self.file(data), *args, **env)

    def test_generated_requests_get_the_replies_that_the_description_allows(self):
        ids = [self.add(path)["id"] for path in (self.site, self.file(b"a file"))]
        spec = self.p.ask("GET", "/v1/openapi.json").json
        spec["components"]["parameters"]["id"]["schema"] = {"type": "string", "enum": ids}
        only = ["--include-path-regex", r"^/v1/pins/\{id\}/(content|stat|entries|links)$"]
        command = [servers.ROOT / "tools/st-openapi", self.file(json.dumps(spec).encode()), self.p.url, self.p.key]
        out = subprocess.run(command + only, capture_output=True, text=True, env=os.environ | {"ST_EXAMPLES": "20"})
        self.assertRegex(out.stdout, r"st-openapi: \d{2,} passed, 0 failed\n$", out.stderr)

    def test_a_sharded_directory_comes_back_while_a_holder_is_dead(self):
        tree = self.fresh()
        tree.mkdir()
        for i in range(1100):
            (tree / f"{i:0240}").write_text(str(i))
        pin = self.add(tree, "--replicas", "2")
        data = json.loads(self.local.ipfs("dag", "get", pin["cid"]))["Data"]["/"]["bytes"]
        self.assertEqual(base64.b64decode(data[:4])[:2], b"\x08\x05")  # HAMTShard
        self.assertEqual(tree_of(self.get(pin["id"], patience=600)), tree_of(tree))
        self.addCleanup(self.revive, self.local)
        self.local.kill()
        self.assertEqual(tree_of(self.get(pin["id"], patience=600)), tree_of(tree))

    def test_the_next_holder_continues_a_file_and_a_car(self):
        data, pin = self.big("--replicas", "2")
        car = self.local.rpc("dag/export", arg=pin["cid"]).body
        for query, command, whole in (("", "cat", data), ("?format=car", "dag/export", car)):
            for victim in self.nodes:

                def served_by_victim(query=query, command=command, victim=victim):
                    until(lambda: not any(n.running(command, pin["cid"]) for n in self.nodes), "the nodes are idle")
                    reply = self.begin(pin, query)
                    return reply if victim.running(command, pin["cid"]) else reply.close()

                reply = until(served_by_victim, f"node {victim.n} serves it")
                first = reply.read(1 << 20)
                victim.kill()
                self.assertTrue(first + reply.read() == whole, (command, victim.n))
                self.revive(victim)
        self.await_counted(
            self.p, 'content_node_failures_total{via="download"}', 'content_sent_bytes_total{via="download"}'
        )

    def test_a_download_that_is_cut_is_an_error(self):
        _, pin = self.big("--zone", "local")
        dest = self.fresh()
        dest.mkdir()
        replies = [self.begin(pin), self.begin(pin, "?format=car")]
        self.addCleanup(self.revive, self.local)
        self.local.kill()
        for reply in replies:
            self.assertRaises((http.client.IncompleteRead, ConnectionResetError), reply.read)
        self.assertIn("no node with a copy", self.p.cli("get", pin["id"], "-o", str(dest / "f"), code=1).stderr)
        self.assertEqual(list(dest.iterdir()), [])

    def with_lost_block(self, elsewhere):
        data = os.urandom(3 << 20)
        pin = self.add(self.file(data), "--zone", "local", "--cid-version", "1")
        last = data[-(256 << 10) :]
        if elsewhere:
            self.remote.put_block(last)
        blocks = os.path.join(self.kubos.dir, f"node{self.local.n}/blocks")
        name = base64.b32encode(base64.b32decode(servers.cid_of(last)[1:].upper() + "======")[2:]).decode().rstrip("=")
        os.remove(os.path.join(blocks, name[-3:-1], f"{name}.data"))
        self.addCleanup(self.p.cli, "pin", "rm", pin["id"])
        return pin

    def test_a_lost_block_is_not_fetched_by_the_download_but_by_the_repair(self):
        pin = self.with_lost_block(elsewhere=True)
        self.assertRaises((http.client.IncompleteRead, ConnectionResetError), self.content, pin)
        until(lambda: self.local.rpc("dag/stat", arg=pin["cid"], offline="true", progress="false").status == 200,
              "the copy is repaired")

    def test_a_lost_block_leaves_no_short_file(self):
        pin = self.with_lost_block(elsewhere=False)
        dest = self.fresh()
        dest.mkdir()
        for args in ([], ["--car"]):
            self.p.cli("get", pin["id"], "-o", str(dest / "f"), *args, code=1)
        self.assertEqual([path for path in dest.iterdir() if path.suffix != ".part"], [])

    def test_a_car_does_not_bring_denied_content(self):
        pin = self.add(self.site, "--zone", "local")
        self.deny(self.p.ask("GET", f"/v1/pins/{pin['id']}/stat?path=style.css").json["cid"])
        self.assertRaises((http.client.IncompleteRead, ConnectionResetError), self.content, pin, format="car")
        self.assertEqual(self.content(pin, path="docs", format="car").status, 200)

    def test_stalled_downloads_keep_no_other_owner_waiting(self):
        key = self.p.owner_key("slow")
        _, pin = self.big("--zone", "local", PINFOLD_KEY=key)
        stalled = [self.begin(pin, key=key) for _ in range(2)]
        self.assertEqual(self.metric('content_transfers_active{via="download"}'), 2)
        self.assertEqual(self.content(self.add(self.file(b"quick"))).body, b"quick")
        for reply in stalled:
            reply.close()

    def test_a_stop_finishes_a_download_through_a_remote_worker(self):
        data, pin = self.big("--zone", "remote")
        reply = self.begin(pin)
        self.p.process.send_signal(signal.SIGTERM)
        until(lambda: self.content(pin, "HEAD").status == 503, "new downloads are refused")
        self.assertTrue(reply.read() == data)
        self.assertEqual(self.p.process.wait(servers.PATIENCE), 0)
        self.p.start()
        self.p.await_nodes(2)


if __name__ == "__main__":
    servers.main()
