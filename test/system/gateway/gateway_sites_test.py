#!/usr/bin/env python3
"""Websites on the gateway: _redirects, listings, redirects to an origin, and followed names."""

import base64
import os

import servers
from follows import Following
from real_nodes import corrupt
from servers import stays, until

RULES = """# a comment
/old /index.html
/blog/:year/:title /posts/:year-:title.html 302
/away/* https://example.org/:splat 307
/open/* /:splat
/docs/* /missing.html 404
/secret /hidden/page.html 200
/escape /../{other} 200
/* /index.html 200
"""
INDEX = b"<!doctype html><title>App</title>"


class Sites(Following):
    """The node's DNS leads www.example.org to `root`."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.other = cls.put()
        cls.root = cls.store(
            {
                "_redirects": RULES.format(other=cls.other).encode(),
                "index.html": INDEX,
                "missing.html": b"<p>no such page",
                "hidden/page.html": b"<p>hidden",
                **{f"docs/file {n}.txt": b"%d" % n for n in range(600)},
            }
        )
        cls.set_dns({"www.example.org": f"/ipfs/{cls.root}", "public.example.org": f"/ipfs/{cls.root}",
                     "off.example.org": f"/ipfs/{cls.other}"})
        cls.port = servers.free_port()
        cls.p = servers.Pinfold(
            cls.dir,
            [cls.node.url],
            gateway_listen=f"127.0.0.1:{cls.port}",
            gateway_domain="gw.test",
            gateway_public_url="http://public.example.org",
            gateway_requests_per_second="0",
            auth_trusted_proxies="127.0.0.1/32",
            **cls.options,
        ).start()
        cls.addClassCleanup(cls.p.stop)
        cls.p.settle()
        for name in ("www.example.org", "public.example.org"):
            cls.p.cli("follow", "add", name, "--wait")
        cls.origins = (f"{cls.root}.ipfs.gw.test", "www-example-org.ipns.gw.test", "www.example.org")
        until(lambda: servers.ask(cls.port, "GET", "/ipns/www.example.org/").status == 200, "the name is served")

    options = {"follows_min_interval": "100ms", "follows_poll": "1s", "gateway_forwarded_host": "true"}

    @classmethod
    def store(cls, files):
        directory = cls.dir / os.urandom(4).hex()
        for name, data in files.items():
            (directory / name).parent.mkdir(parents=True, exist_ok=True)
            (directory / name).write_bytes(data)
        return cls.node.ipfs("add", "-rQ", "--cid-version=1", "--pin=false", str(directory)).strip()

    def get(self, host, path, method="GET", **headers):
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        return servers.ask(self.port, method, path, None, {"Host": host, **headers})

    def test_an_exported_site_finds_its_pages(self):
        names = ["about.html", "blog.html", "blog/post.html", "both.html", "both/index.html", "a ?#%.html",
                 "moved.html", "404.html", "files/clip.ts", "files/clip.webm"]
        rules = {"_redirects": b"# CR\r/moved /about\r/alias /about 200"}
        root = self.store({name: f"<p>{name}".encode() for name in names} | rules)
        self.p.cli("pin", "add", root, "--wait")
        host = f"{root}.ipfs.gw.test"
        for path, status, name in (("/about?x=1", 200, "about"), ("/blog", 200, "blog"), ("/blog/", 200, "blog"),
                                   ("/blog/post", 200, "blog/post"), ("/both/", 200, "both/index"),
                                   ("/a%20%3F%23%25", 200, "a ?#%"), ("/no/such", 404, "404"),
                                   ("/alias", 200, "about")):
            with self.subTest(path):
                reply, head = self.get(host, path), self.get(host, path, "HEAD")
                self.assertEqual((reply.status, reply.body), (status, f"<p>{name}.html".encode()))
                self.assertEqual((head.status, head.headers["Content-Length"]), (status, str(len(reply.body))))
        locations = [self.get(host, path).headers["Location"] for path in ("/moved", "/both")]
        self.assertEqual(locations, ["/about", "/both/"])
        self.assertIn(b"clip.webm", self.get(host, "/files/").body)
        types = [self.get(host, f"/files/clip.{end}").headers["Content-Type"] for end in ("ts", "webm")]
        self.assertEqual(types, ["video/mp2t", "video/webm"])
        for other, path in ((host, "/about?format=raw"), (host, "/about?format=car"), ("a", f"/ipfs/{root}/about")):
            self.assertNotIn(b"<p>", self.get(other, path).body)
        for name, path in (("about", "/about"), ("404", "/no/such")):
            self.p.cli("deny", "add", servers.cid_of(f"<p>{name}.html".encode()))
            self.assertEqual(self.get(host, path).status, 410)

    def test_an_upload_names_the_bad_line_of_its_redirects(self):
        site = self.dir / "checked"
        site.mkdir()
        for rules, warning in ((b"/a /b\n/c /d 301!\n", "line 2: forced rules"), (b"#\r/a /b", "line 1 ends with CR")):
            (site / "_redirects").write_bytes(rules)
            self.assertIn(f"_redirects: {warning}", self.p.cli("add", "-r", str(site)).stderr)

    def test_a_name_outlasts_damage_to_its_only_version(self):
        name, photo = self.new_name(), os.urandom(100)
        root = self.publish(name, self.store({"index.html": INDEX, "photo": photo}))
        self.p.cli("follow", "add", name, "--wait")
        until(lambda: self.get("127.0.0.1", f"/ipns/{name}/").status == 200, "the name is served")
        corrupt(self.node, servers.cid_of(photo))
        self.p.cli("pin", "verify", root, "--wait", code=1)
        stays(lambda: self.get("127.0.0.1", f"/ipns/{name}/").body == INDEX, "the site is up", 2)
        until(lambda: self.get("127.0.0.1", f"/ipns/{name}/photo").status == 502, "the photo fails")

    def test_rules_apply_to_missing_paths_on_a_site_s_own_origin(self):
        for host in self.origins:
            for path, status, location in (
                ("/old", 301, "/index.html"),
                ("/old/?a=b", 301, "/index.html?a=b"),
                ("/blog/2026/a%20b", 302, "/posts/2026-a%20b.html"),
                ("/away/x/y", 307, "https://example.org/x/y"),
                ("/open/%5Cevil.example", 301, "/%5Cevil.example"),
            ):
                reply = self.get(host, path)
                self.assertEqual((reply.status, reply.headers["Location"]), (status, location), (host, path))
            for path, status, body in (
                ("/members/42", 200, INDEX),
                ("/index.html/below", 200, INDEX),
                ("/docs/file%201.txt", 200, b"1"),
                ("/docs/absent", 404, b"<p>no such page"),
            ):
                reply = self.get(host, path, Accept="text/html")
                self.assertEqual((reply.status, reply.body), (status, body), (host, path))
                self.assertEqual(self.get(host, path, "HEAD").status, status)
            etag = self.get(host, "/members/42").headers["Etag"]
            self.assertEqual(self.get(host, "/members/43", If_None_Match=etag).status, 304)
            self.assertEqual(self.get(host, "/docs/absent", Range="bytes=0-1").body, b"<p>no such page")
            self.assertEqual(self.get(host, "/members/42?format=raw").status, 404)
        self.assertEqual(self.get("127.0.0.1", f"/ipfs/{self.root}/members/42").status, 404)

    def test_a_rewrite_is_checked_like_a_request(self):
        host = self.origins[0]
        self.assertEqual((self.get(host, "/escape").status, self.get(host, "/secret").status), (404, 200))
        for path, status in (("hidden", 410), ("_redirects", 404)):
            cid = self.node.rpc("block/stat", arg=f"/ipfs/{self.root}/{path}").json["Key"]
            digest = self.p.ask("POST", "/v1/deny", {"cid": cid}).json["digest"]
            self.addCleanup(self.p.ask, "DELETE", f"/v1/deny/{digest}")
            self.assertEqual(self.get(host, "/secret").status, status)

    def test_a_malformed_file_is_named_and_breaks_only_missing_paths(self):
        for rules, words in ((b"/a /b\n/c /d 301!\n", b"line 2"), (b"#" * 70_000, b"65536 bytes")):
            root = self.store({"_redirects": rules, "index.html": INDEX})
            self.p.cli("pin", "add", root, "--wait")
            reply = self.get(f"{root}.ipfs.gw.test", "/a")
            self.assertEqual((reply.status, words in reply.body), (500, True), reply.body)
            self.assertEqual(self.get(f"{root}.ipfs.gw.test", "/").body, INDEX)

    def test_a_listing_links_to_this_gateway(self):
        for host, path, link in (
            (f"{self.root}.ipfs.gw.test:81", "/docs/", f'href="//gw.test:81/ipfs/{self.root}/docs"'),
            ("www.example.org", "/docs/", 'href="//www.example.org/docs"'),
            ("127.0.0.1", "/ipns/www.example.org/docs/", 'href="/ipns/www.example.org/docs/file%20599.txt"'),
            (f"{self.root}.ipfs.gw.test:x", "/docs/", f'href="//gw.test/ipfs/{self.root}/docs"'),
        ):
            page = self.get(host, path).body.decode()
            self.assertEqual((link in page, "localhost" in page, page.count(".txt</a>")), (True, False, 600), host)

    def test_a_followed_domain_is_served_by_its_host(self):
        for host in ("www.example.org", "WWW.Example.org.:8443", "www.example.org.ipns.gw.test"):
            reply = self.get(host, "/")
            self.assertEqual((reply.body, reply.headers["Cache-Control"]), (INDEX, "public, max-age=60"), host)
        self.assertEqual(self.get("www.example.org", "/docs").headers["Location"], "/docs/")
        self.assertEqual(self.get("www.example.org", "/ipns/www.example.org/docs/file%201.txt").body, b"1")
        self.assertEqual(self.get("unknown.example.org", "/").status, 404)

    def test_no_other_content_gets_the_origin_of_a_followed_domain(self):
        page = self.put(b"another tenant's page")
        self.p.cli("pin", "add", page, "--wait")
        self.assertEqual(self.get("www.example.org", f"/ipfs/{page}").body, INDEX)
        self.p.cli("follow", "add", "off.example.org", "--gateway", "off", "--wait")
        until(lambda: self.get("off.example.org", f"/ipfs/{page}").status == 404, "the domain serves nothing")
        for host in ("unknown.example.org", "public.example.org"):
            self.assertEqual(self.get(host, f"/ipfs/{page}").body, b"another tenant's page", host)

    def test_a_redirect_to_an_origin_has_the_scheme_and_host_that_the_client_used(self):
        for host, headers, scheme in (
            ("gw.test", {}, "http"),
            ("gw.test", {"X_Forwarded_Proto": "https"}, "https"),
            ("backend", {"X_Forwarded_Host": "spoofed.example, gw.test"}, "http"),
        ):
            reply = self.get(host, f"/ipfs/{self.root}/docs/", **headers)
            self.assertEqual(reply.headers["Location"], f"{scheme}://{self.root}.ipfs.gw.test/docs/")

    def test_the_record_of_a_followed_key_is_served(self):
        def record():
            return self.get("127.0.0.1", f"/ipns/{name}?format=ipns-record")

        def published():
            return base64.b64decode(self.node.rpc("routing/get", arg=f"/ipns/{name}").lines[-1]["Extra"])

        name = self.new_name()
        self.publish(name)
        self.assertEqual(record().status, 404)
        self.follow(self.p, name, "--wait")
        first = published()
        until(lambda: record().body == first, "the record is served")
        reply = self.get(f"{name}.ipns.gw.test", "/", Accept="application/vnd.ipfs.ipns-record")
        self.assertEqual((reply.body, reply.headers["Content-Type"]), (first, "application/vnd.ipfs.ipns-record"))
        self.assertEqual(reply.headers["Cache-Control"], "public, max-age=300")

        self.publish(name, servers.cid_of("nobody has it"))
        self.await_status(self.p, name, "pinning")
        self.assertEqual(record().body, first, "the record leads to a version that is served")
        self.publish(name)
        second = published()
        until(lambda: record().body == second, "the new record is served")
        self.follow(self.p, name, "--gateway", "off")
        until(lambda: record().status == 404, "an opt-out applies to the record")
        self.assertEqual(self.get("127.0.0.1", "/ipns/www.example.org?format=ipns-record").status, 400)


if __name__ == "__main__":
    servers.main()
