#!/usr/bin/env python3
"""The IPFS gateway, with real Kubo nodes."""

import base64
import concurrent.futures
import contextlib
import http.client
import http.server
import json
import os
import pathlib
import signal
import socket
import subprocess
import threading
import time
from unittest import mock

import servers
from gateways import Gateway, summary
from servers import until
from sim_clock import SimClock

from content import BIG, make_site


class Serving(Gateway):
    options = {"gateway_domain": "gw.test", "gateway_requests_per_second": "0"}

    def requests(self, cid):
        root = f"/ipfs/{cid}"
        data, css = f"{root}/docs/data.bin", f"{root}/style.css"
        etag = self.ask(css).headers["Etag"]
        paths = [
            root,
            f"{root}/",
            f"{root}/index.html",
            css,
            data,
            f"{root}/docs",
            f"{root}/docs/",
            f"{root}/docs/empty/",
            f"{root}/docs/zero",
            f"{root}/docs/link",
            f"{root}/docs/a%20b+c%25%C3%A4.txt",
            f"{root}/missing",
            f"{css}/below",
            f"{root}//style.css",
            f"/ipfs/{self.v1(cid)}/style.css",
            f"{root}?format=car",
            f"{root}?format=raw",
            f"{data}?format=car&entity-bytes=0:99",
            f"{root}/docs?format=car&dag-scope=block",
            f"{css}?format=raw",
            f"{root}?format=nonsense",
            f"{root}/missing?format=car",
            f"{css}?filename=x.txt&download=true",
        ]
        yield from (("GET", path, {}) for path in paths)
        yield from (
            ("HEAD", path, {})
            for path in (f"{root}/", f"{root}/docs/", css, data, f"{root}/missing", f"{root}?format=raw")
        )
        for ranges in ("0-9", "300000-", "-5", "0-1,5-6", "900000-"):
            yield "GET", data, {"Range": f"bytes={ranges}"}
        for headers in (
            {"If-None-Match": etag},
            {"If-None-Match": '"other"'},
            {"If-Match": '"other"'},
            {"Range": "bytes=0-1", "If-Range": etag},
            {"Range": "bytes=0-1", "If-Range": '"other"'},
            {"Accept": "application/vnd.ipld.raw"},
            {"Accept": "application/vnd.ipld.car"},
            {"Cache-Control": "only-if-cached"},
        ):
            yield "GET", css, headers
        yield "HEAD", css, {"If-None-Match": etag}
        yield "GET", f"{root}/missing", {"Cache-Control": "only-if-cached"}

    def assert_same(self, ours, theirs, _request_headers):
        self.assertEqual(summary(ours), summary(theirs))

    def test_replies_equal_those_of_the_node_through_either_worker(self):
        for node, zone in zip(self.nodes, ("local", "remote"), strict=True):
            pin = self.add(self.site, "--zone", zone, "--chunker", f"size-{100_000 + node.n}")
            self.assertEqual(pin["url"], f"http://127.0.0.1:{self.gateway}/ipfs/{pin['cid']}")
            table = list(self.requests(pin["cid"]))
            self.assertGreaterEqual(len(table), 40)
            for method, path, headers in table:
                with self.subTest(zone=zone, method=method, path=path, **headers):
                    ours, theirs = (
                        servers.ask(p, method, path, None, headers) for p in (self.gateway, node.gateway_port)
                    )
                    self.assert_same(ours, theirs, headers)
                    if "Content-Length" in theirs.headers:
                        self.assertEqual(ours.headers["Content-Length"], theirs.headers["Content-Length"])

    def test_anything_else_is_404_and_is_not_fetched(self):
        pin = self.add(self.site, "--zone", "local")
        root, other = f"/ipfs/{pin['cid']}", self.remote.add(b"not pinned here")
        child = self.ask(f"{root}/style.css").headers["Etag"].strip('"')
        for path in (
            f"/ipfs/{other}",
            f"/ipfs/{child}",
            f"{root}/../{other}",
            f"{root}/%2e%2e/{other}",
            f"{root}/..%2F{other}",
            f"{root}/docs/../../{other}",
            "/ipns/example.org",
            "/ipfs/",
            "/ipfs/x",
            "/",
            "/v1/pins",
            "/metrics",
            "/api/v0/id",
            f"/routing/v1/providers/{other}",
        ):
            self.assertEqual(self.ask(path).status, 404, path)
        self.assertEqual((self.ask(root, "POST").status, self.ask(root, "OPTIONS").status), (405, 204))
        site = self.fresh()
        site.mkdir()
        (site / "_redirects").write_text(f"/* /../{other} 200\n")
        host = f"{self.v1(self.add(site, '--zone', 'local')['cid'])}.ipfs.gw.test"
        self.assertEqual([self.ask(path, Host=host).status for path in ("/", "/missing", "/missing")], [200, 404, 404])
        self.assertFalse(self.local.has(other))
        self.assertEqual(self.ask("/readyz").status, 200)
        self.await_counted(self.p, 'gateway_refused_total{reason="not_pinned"}', 'gateway_requests_total{code="4xx"}')

    def test_either_version_of_a_cid_works(self):
        pin = self.add(self.file(b"as v1"), "--cid-version", "1", "--no-raw-leaves")
        v0 = self.local.ipfs("cid", "format", "-v", "0", "-b", "base58btc", pin["cid"]).strip()
        self.assertEqual([self.ask(f"/ipfs/{cid}").body for cid in (v0, pin["cid"])], [b"as v1"] * 2)

    def test_a_path_that_is_too_long_for_ipfs_uri_is_served(self):
        site, name = self.fresh(), "+" * 250
        site.joinpath(*[name] * 12).mkdir(parents=True)
        site.joinpath(*[name] * 12, "file").write_text("deep")
        path = f"/ipfs/{self.add(site, '--zone', 'local')['cid']}{f'/{name}' * 12}/file"
        reply = self.ask(path)
        self.assertEqual((reply.status, reply.body, reply.headers["Ipfs-Uri"]), (200, b"deep", None))
        self.assertEqual([self.ask(f"{path}?format={form}").status for form in ("raw", "car")], [200, 200])

    def test_a_direct_pin_publishes_only_its_block(self):
        cid = self.local.ipfs("add", "-rQ", "--pin=false", "--chunker=size-99999", str(self.site)).strip()
        pin = json.loads(
            self.p.cli("pin", "add", cid, "--mode", "direct", "--zone", "local", "--wait", "--json").stdout
        )
        self.assertTrue(pin["url"].endswith("?format=raw"))
        block = self.ask(f"/ipfs/{cid}?format=raw", Accept="application/vnd.ipld.car")
        self.assertEqual(block.body, self.local.rpc("block/get", arg=cid).body)
        for rest in ("/", "/style.css", "?format=car", "/style.css?format=raw"):
            self.assertEqual(self.ask(f"/ipfs/{cid}{rest}").status, 404, rest)

    def test_denied_content_is_gone_at_any_place_in_a_path(self):
        cid = self.add(self.site, "--zone", "remote", "--cid-version", "1")["cid"]
        for name, paths in (
            ("style.css", ["/style.css", "/style.css?format=raw", "/style.css?format=car"]),
            ("index.html", ["/", "/index.html"]),
            ("docs", ["/docs/", "/docs/zero"]),
            ("", ["", "/missing"]),
        ):
            for path in paths[:2] if name else ["?format=raw"]:
                self.assertEqual(self.ask(f"/ipfs/{cid}{path}").status, 200, path)
            self.deny(self.remote.ipfs("resolve", f"/ipfs/{cid}/{name}").strip().removeprefix("/ipfs/"))
            for path in paths:
                for method in ("GET", "HEAD"):
                    self.assertEqual(self.ask(f"/ipfs/{cid}{path}", method).status, 410, (method, path))
        self.await_counted(self.p, 'gateway_refused_total{reason="denied"}')

    def test_a_pin_or_an_owner_opts_out(self):
        env = {"PINFOLD_KEY": self.p.owner_key("carol")}
        file = self.file(b"private")
        pin = self.add(file, "--gateway", "off", "--meta", "k=v", **env)
        path = f"/ipfs/{pin['cid']}"
        self.assertEqual((self.ask(path).status, "url" in pin), (404, False))
        self.assertIn("opted out", self.p.cli("pin", "update", pin["id"], "--meta", "a=b", code=1, **env).stderr)
        pin = self.add(file, "--replace", pin["id"], "--meta", "k=w", **env)
        self.assertEqual(self.ask(path).status, 404)
        changed = json.loads(self.p.cli("pin", "update", pin["id"], "--gateway", "on", "--json", **env).stdout)
        self.assertEqual((self.ask(path).body, changed["meta"]["k"]), (b"private", "w"))
        self.assertIn(changed["url"], self.p.cli("pin", "get", pin["id"], **env).stdout)
        self.p.cli("owner", "set", "carol", "--gateway", "off")
        self.assertEqual(self.ask(path).status, 404)
        self.assertNotIn("url", json.loads(self.p.cli("pin", "ls", "--json", **env).stdout))
        self.assertEqual(self.p.cli("cat", pin["id"], **env).stdout, "private")
        public = self.add(file)
        self.assertEqual(self.ask(path).status, 200)
        self.p.unpin(public["id"])
        until(lambda: self.ask(path).status == 404, "it is no longer served")

    def test_each_site_has_its_own_origin(self):
        cid = self.add(self.site, "--zone", "remote")["cid"]
        host = f"{self.v1(cid)}.ipfs.gw.test:81"
        moved = self.ask(f"/ipfs/{cid}/docs/?a=b", Host="gw.test:81")
        self.assertEqual((moved.status, moved.headers["Location"]), (301, f"http://{host}/docs/?a=b"))
        self.assertEqual(self.ask("/", Host=host.upper()).body, (self.site / "index.html").read_bytes())
        self.assertEqual(self.ask("/docs", Host=host).headers["Location"], "/docs/")
        self.assertIn(b'href="/docs/data.bin"', self.ask("/docs/", Host=host).body)
        self.assertEqual(self.ask("/style.css", "HEAD", Host=host).headers["Content-Length"], "19")
        self.assertEqual(self.ask(f"/ipfs/{cid}/style.css", Host=host).status, 404)
        self.assertEqual(self.ask("/", Host=f"{servers.cid_of('none')}.ipfs.gw.test").status, 404)

    def test_it_refuses_the_port_of_the_api(self):
        other = servers.Pinfold(self.fresh(), [self.local.url])
        other.dir.parent.mkdir()
        other.command += ["--gateway-listen", f"127.0.0.2:{other.port}"]
        ended = subprocess.run(other.command, env=other.env(key=False), capture_output=True, text=True, timeout=120)
        self.assertIn("must not share a port", ended.stderr)


class OlderKubo(Serving):
    """Kubo before 0.43.1 sends X-Ipfs-Path instead of Ipfs-Uri."""

    @classmethod
    def setUpClass(cls):
        with mock.patch.dict(os.environ, KUBO_VERSION="v0.42.0", KUBO_EXACT="1"):
            super().setUpClass()

    def assert_same(self, ours, theirs, request_headers):
        """Its 304 lacks two headers that RFC 9110 requires, and that a later Kubo sends."""
        if theirs.status == 304:
            self.assertEqual(ours.headers["Etag"], request_headers["If-None-Match"])
            self.assertIn("immutable", ours.headers["Cache-Control"])
            del ours.headers["Etag"], ours.headers["Cache-Control"]
        super().assert_same(ours, theirs, request_headers)

    def test_the_reply_has_the_older_header(self):
        path = f"/ipfs/{self.add(self.file(b'older'))['cid']}"
        reply = self.ask(path)
        self.assertEqual((reply.body, reply.headers["X-Ipfs-Path"], reply.headers["Ipfs-Uri"]), (b"older", path, None))


class Faults(Gateway):
    options = {"gateway_requests_per_second": "0", "gateway_max_per_client": "8", "gateway_domain": "gw.test"}

    def test_another_holder_answers_for_a_dead_one(self):
        path = f"/ipfs/{self.add(self.file(b'twice'), '--replicas', '2')['cid']}"
        for node in self.nodes:
            node.kill()
            self.assertEqual([self.ask(path).body for _ in range(4)], [b"twice"] * 4)
            self.revive(node)

    def test_the_holder_of_the_other_version_of_a_cid_answers(self):
        v0 = self.add(self.file(b"two versions"), "--zone", "remote")["cid"]
        self.p.cli("pin", "add", self.v1(v0), "--zone", "local", "--wait")
        self.addCleanup(self.revive, self.local)
        self.local.kill()
        self.assertEqual(self.ask(f"/ipfs/{v0}").body, b"two versions")

    def test_a_node_that_ignores_the_subdomain_serves_no_other_root(self):
        """So does a node behind a proxy that replaces Host."""
        hidden = self.add(self.file(b"opted out"), "--zone", "local", "--gateway", "off")["cid"]
        (site := self.fresh()).joinpath("ipfs", hidden).mkdir(parents=True)  # a node makes its listing
        host = f"{self.v1(self.add(site, '--zone', 'local')['cid'])}.ipfs.gw.test"

        def configure(gateways):
            self.local.ipfs("config", "--json", "Gateway.NoDNSLink", "true")
            self.local.ipfs("config", "--json", "Gateway.PublicGateways", gateways)
            self.local.kill()
            self.revive(self.local)

        self.addCleanup(configure, "null")
        configure('{"localhost": null}')
        for method in ("GET", "HEAD", "GET"):
            self.assertEqual(self.ask(f"/ipfs/{hidden}", method, Host=host).status, 502)

    def site_with(self, denied):
        """The path of a new site, after one of its entries was denied."""
        site = make_site(self.fresh())
        for name in ("index.html", "docs/zero", "style.css"):
            (site / name).write_text(os.urandom(8).hex())
        root = f"/ipfs/{self.add(site, '--zone', 'remote')['cid']}"
        self.deny(self.remote.ipfs("resolve", f"{root}/{denied}").strip().removeprefix("/ipfs/"))
        return root

    def test_a_cache_cannot_revalidate_denied_content(self):
        for denied, path in (("style.css", "/style.css"), ("docs", "/docs/zero"), ("index.html", "/")):
            root = self.site_with(denied)
            allowed = "/docs/zero" if denied != "docs" else "/style.css"
            for rest, status in ((path, 410), (allowed, 304)):
                etag = servers.ask(self.remote.gateway_port, "GET", root + rest).headers["Etag"]
                self.assertEqual(self.ask(root + rest, If_None_Match=etag).status, status, (denied, rest))

    def test_a_denied_index_is_gone_under_any_file_name(self):
        root = self.site_with("index.html")
        for query in ("/?filename=a.png", "/?filename=a.car", "?go-get=1&filename=a.png"):
            self.assertEqual(self.ask(root + query).status, 410, query)
        for query in ("/style.css?filename=a.car", "?format=raw&filename=a"):
            self.assertEqual(self.ask(root + query).status, 200, query)

    def test_an_archive_does_not_bring_denied_content(self):
        root = self.site_with("style.css")
        with contextlib.suppress(http.client.IncompleteRead, ConnectionResetError):
            self.assertEqual(self.ask(f"{root}?format=car").status, 410)
        with contextlib.suppress(http.client.IncompleteRead, ConnectionResetError):
            self.assertEqual(self.ask(f"{root}?format=tar").status, 410)
        self.assertEqual(self.ask(f"{root}/docs?format=tar").status, 200)
        for query in ("/docs?format=car", "?format=car&dag-scope=block"):
            self.assertTrue(
                self.ask(root + query).body == servers.ask(self.remote.gateway_port, "GET", root + query).body
            )

    def test_a_replacement_through_any_api_stays_opted_out(self):
        for route in ("/pins/{}", "/v1/pins/{}/replace"):
            for meta, status in (({"a": "b"}, 404), ({"pinfold.gateway": "on"}, 200)):
                old = self.add(self.file(os.urandom(8)), "--zone", "local", "--gateway", "off")
                cid = self.local.add(os.urandom(8), pin=False)
                new = self.p.ask("POST", route.format(old["id"]), {"cid": cid, "meta": meta}).json
                self.p.cli("pin", "wait", new.get("id") or new["requestid"])
                self.assertEqual(self.ask(f"/ipfs/{cid}").status, status, (route, meta))

    def test_a_reply_that_is_cut_does_not_look_whole(self):
        path = f"/ipfs/{self.add(self.file(os.urandom(BIG)), '--zone', 'remote')['cid']}"
        replies = [self.open(self.gateway, path + query) for query in ("", "?format=car")]
        self.addCleanup(self.revive, self.remote)
        self.remote.kill()
        for reply in replies:
            self.assertRaises((http.client.IncompleteRead, ConnectionResetError), reply.read)
        self.assertEqual(self.ask(path).status, 502)

    def assert_no_node_is_blamed(self, action, result=502):
        self.ask(f"/ipfs/{self.add(self.file(b'warm'), '--zone', 'local')['cid']}")
        before = self.metric('content_node_failures_total{via="gateway"}')
        with contextlib.suppress(http.client.IncompleteRead, ConnectionResetError):
            self.assertEqual(action(), result)
        until(lambda: self.metric('content_transfers_active{via="gateway"}') == 0, "the request has ended")
        self.assertEqual(self.metric('content_node_failures_total{via="gateway"}'), before)

    def test_a_slow_client_is_no_failure_of_the_node(self):
        def set_timeout(value):
            self.local.configure("Gateway.RetrievalTimeout", value)
            self.local.kill()
            self.revive(self.local)

        def read_slowly():
            reply = self.open(self.gateway, path)
            time.sleep(8)  # Kubo gives up meanwhile
            bodies.append(reply.read())
            return reply.status

        data, bodies = os.urandom(BIG), []
        path = f"/ipfs/{self.add(self.file(data), '--zone', 'local')['cid']}"
        self.addCleanup(set_timeout, "30s")
        set_timeout("2s")
        self.assert_no_node_is_blamed(read_slowly, 200)
        self.assertTrue(bodies == [data])

    def test_a_malformed_file_is_no_failure_of_the_node(self):
        for size in (1000, 500_000):
            claims_2_mib = base64.b64encode(bytes.fromhex("0802 1880808001 2080808001")).decode().rstrip("=")
            leaf = self.local.put_block(os.urandom(size))
            root = {"Data": {"/": {"bytes": claims_2_mib}}, "Links": [{"Hash": {"/": leaf}}]}
            node = self.file(json.dumps(root).encode())
            cid = self.local.ipfs("dag", "put", "--store-codec=dag-pb", str(node)).strip()
            self.p.cli("pin", "add", cid, "--zone", "local", "--wait")
            self.assert_no_node_is_blamed(lambda cid=cid: self.ask(f"/ipfs/{cid}").status)

    def test_a_path_in_a_malformed_directory_is_no_failure_of_the_node(self):
        shard_without_fanout = self.file(json.dumps({"Data": {"/": {"bytes": "CAU"}}, "Links": []}).encode())
        cid = self.local.ipfs("dag", "put", "--store-codec=dag-pb", str(shard_without_fanout)).strip()
        self.p.cli("pin", "add", cid, "--zone", "local", "--wait")
        self.assert_no_node_is_blamed(lambda: self.ask(f"/ipfs/{cid}/a").status, 500)

    def test_another_holder_answers_for_one_that_serves_only_blocks(self):
        def serve_files(value):
            self.local.configure("Gateway.DeserializedResponses", value)
            self.local.kill()
            self.revive(self.local)

        path = f"/ipfs/{self.add(self.file(b'as a file'), '--replicas', '2')['cid']}"
        self.addCleanup(serve_files, True)
        serve_files(False)
        self.assertEqual([self.ask(path).body for _ in range(20)], [b"as a file"] * 20)

    def test_a_car_that_lacks_a_block_does_not_look_whole(self):
        """Kubo ends it with a text that is not a block."""
        cid = self.add(self.file(os.urandom(BIG)), "--zone", "local", "--cid-version", "1")["cid"]
        block = self.local.rpc("block/get", arg=self.local.ipfs("refs", cid).split()[-1]).body
        for file in pathlib.Path(self.kubos.dir).glob(f"node{self.local.n}/blocks/*/*.data"):
            if file.read_bytes() == block:
                file.unlink()
        self.local.ipfs("config", "--json", "Gateway.NoFetch", "true")
        self.local.kill()
        self.revive(self.local)
        self.deny(servers.cid_of("so that the CAR is screened"))
        with self.assertRaises((http.client.IncompleteRead, ConnectionResetError)):
            self.ask(f"/ipfs/{cid}?format=car")

    def test_a_stop_finishes_a_reply_through_a_remote_worker(self):
        data = os.urandom(BIG)
        path = f"/ipfs/{self.add(self.file(data), '--zone', 'remote')['cid']}"
        reply = self.open(self.gateway, path)
        self.p.process.send_signal(signal.SIGTERM)
        until(lambda: self.ask(path, "HEAD").status == 503, "new requests are refused")
        self.assertEqual(self.ask("/readyz").status, 503)
        self.assertTrue(reply.read() == data)
        self.assertEqual(self.p.process.wait(servers.PATIENCE), 0)
        self.p.start()
        self.p.await_nodes(2)

    def test_a_client_has_few_connections_and_slows_no_other(self):
        path = f"/ipfs/{self.add(self.file(os.urandom(BIG)), '--zone', 'local')['cid']}"
        with contextlib.ExitStack() as stack:

            def status_line():
                client = stack.enter_context(
                    socket.create_connection(("127.0.0.1", self.gateway), 120, ("127.0.0.9", 0))
                )
                client.sendall(f"GET {path} HTTP/1.1\r\nHost: a\r\n\r\n".encode())
                return client.recv(12)

            self.assertEqual([status_line() for _ in range(9)], [b"HTTP/1.1 200"] * 8 + [b"HTTP/1.1 429"])
            self.assertEqual(len(self.ask(path).body), BIG)
            self.await_counted(
                self.p,
                'content_transfers_active{via="gateway"}',
                'content_sent_bytes_total{via="gateway"}',
                'gateway_requests_total{code="2xx"}',
                "gateway_first_byte_seconds_count",
            )
        until(lambda: self.metric('content_transfers_active{via="gateway"}') == 0, "the slots are free")


class Busy(Gateway):
    options = {"gateway_max_concurrent": "1"}

    def test_a_request_that_gets_no_slot_is_told_to_retry(self):
        path = f"/ipfs/{self.add(self.file(os.urandom(BIG)), '--zone', 'local')['cid']}"
        stalled, second = self.open(self.gateway, path), self.ask(path)
        self.assertEqual((stalled.status, second.status, second.headers["Retry-After"]), (200, 503, "1"))
        self.await_counted(self.p, 'gateway_refused_total{reason="busy"}')


class Recorder(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.seen.append(self.headers)
        self.send_response(200)
        for name, value in (("X-Ipfs-Path", self.path.split("?")[0]), ("Set-Cookie", "a=b"), ("Content-Length", "0")):
            self.send_header(name, value)
        self.end_headers()

    do_HEAD = do_GET

    def log_message(self, *_):
        pass


class Crowded(Recorder):
    """A node whose gateway answers only once all visitors are there.  Other calls go to a fake Kubo."""

    def do_GET(self):
        if self.server.crowd and self.path == self.server.crowded_path:
            self.server.crowd.wait(servers.PATIENCE)
        super().do_GET()

    do_HEAD = do_GET

    def do_POST(self):
        self.close_connection = True
        if "Addresses.Gateway" in self.path:
            self.server.lookups.append(self.path)
            status, body = 200, json.dumps({"Value": f"/ip4/127.0.0.1/tcp/{self.server.server_port}"}).encode()
        else:
            reply = servers.ask(self.server.kubo.port, "POST", self.path)
            status, body = reply.status, reply.body
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


class Configured(servers.Story):
    VISITORS = 32

    def crowded(self, clock=None, **options):
        """A server whose only node is a `Crowded`, and the port of its gateway."""
        with mock.patch.object(http.server.ThreadingHTTPServer, "request_queue_size", 2 * self.VISITORS):
            node = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Crowded)
        node.seen, node.lookups, node.crowd, node.kubo = [], [], None, self.fake()
        threading.Thread(target=node.serve_forever).start()
        self.addCleanup(node.server_close)
        self.addCleanup(node.shutdown)
        port, url = servers.free_port(), f"http://127.0.0.1:{node.server_port}"
        p = servers.Pinfold(self.dir / self._testMethodName, [url], gateway_listen=f"127.0.0.1:{port}", **options)
        if clock:
            clock.watch(node.kubo.process.pid)
            self.addCleanup(clock.stop, clock.start(p))
        else:
            self.addCleanup(p.start().stop)
        return p, node, port

    def test_many_visitors_cause_one_lookup_of_the_gateway_address(self):
        p, node, port = self.crowded()
        cid = servers.cid_of("popular")
        p.cli("pin", "add", cid, "--wait")
        node.crowded_path, node.crowd = f"/ipfs/{cid}", threading.Barrier(self.VISITORS)
        with concurrent.futures.ThreadPoolExecutor(self.VISITORS) as pool:
            replies = pool.map(lambda _: servers.ask(port, "GET", node.crowded_path), range(self.VISITORS))
            self.assertEqual([reply.status for reply in replies], [200] * self.VISITORS)
        self.assertLessEqual(len(node.lookups), 2, "the check of the node's setup makes its own")

    def test_a_pin_is_not_served_after_its_expiry(self):
        rare = ("ttl_scan_interval", "planner_sweep_interval", "planner_recheck", "planner_republish", "worker_compare")
        clock = SimClock(self.dir / self._testMethodName)
        p, _, port = self.crowded(clock, **dict.fromkeys(rare, "1h"))
        clock.step(1)  # so the first scan is over, which would end on time the pins that it sees

        def statuses():
            return [servers.ask(port, "GET", f"/ipfs/{servers.cid_of(name)}").status for name in ("brief", "lasting")]

        pins = p.pin(servers.cid_of("brief"), ttl="8s"), p.pin(servers.cid_of("lasting"), ttl="1d")
        clock.until(lambda: all(p.ask("GET", f"/v1/pins/{i}").json["pinned_copies"] for i in pins), "both are pinned")
        self.assertEqual(statuses(), [200, 200])
        clock.sleep(9)
        self.assertEqual(statuses(), [404, 200])
        self.assertEqual(p.ask("GET", f"/v1/pins/{pins[0]}").status, 200, "no scan has ended the pin")

    def test_gateway_urls_fail_over_get_no_credential_and_are_rate_limited(self):
        recorder = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Recorder)
        recorder.seen = []
        threading.Thread(target=recorder.serve_forever).start()
        self.addCleanup(recorder.server_close)
        self.addCleanup(recorder.shutdown)
        node = {
            "url": self.fake().url,
            "auth": "bearer:secret",
            "gateway_url": f"http://127.0.0.1:{recorder.server_port}",
        }
        config, port = self.dir / "config.json", servers.free_port()
        broken = {
            "url": self.fake("--id", servers.peer_id("broken")).url,
            "gateway_url": f"http://127.0.0.1:{servers.free_port()}",
        }
        config.write_text(json.dumps({"kubo": [node, broken]}))
        p = servers.Pinfold(
            self.dir,
            config=str(config),
            gateway_listen=f"127.0.0.1:{port}",
            gateway_requests_per_second="1",
            auth_trusted_proxies="127.0.0.1/32",
        ).start()
        self.addCleanup(p.stop)
        cid = servers.cid_of("recorded")
        p.cli("pin", "add", cid, "--replicas", "2", "--wait")

        def ask(client):
            secrets = {"Authorization": f"Bearer {p.key}", "Cookie": "a=b", "Referer": "http://a/"}
            return servers.ask(port, "GET", f"/ipfs/{cid}?{client}", None, {"X-Forwarded-For": client, **secrets})

        reply = ask("192.0.2.1")
        self.assertEqual((reply.status, reply.headers["Set-Cookie"]), (200, None))
        self.assertEqual(set(recorder.seen[0]), {"Host", "User-Agent", "X-Forwarded-Host"})
        self.assertEqual([ask("192.0.2.1").status for _ in range(2)], [200] * 2, "a request over the rate waits")
        with concurrent.futures.ThreadPoolExecutor(30) as pool:
            self.assertEqual({reply.status for reply in pool.map(ask, ["192.0.2.1"] * 30)}, {200, 429})
        self.assertEqual([ask(f"192.0.2.{n}").status for n in range(2, 6)], [200] * 4)
        self.await_counted(p, 'content_node_failures_total{via="gateway"}', 'gateway_refused_total{reason="rate"}')


if __name__ == "__main__":
    servers.main()
