#!/usr/bin/env python3
"""Runs the examples of the manual against a server, and checks the examples of the help."""

import contextlib
import json
import os
import re
import subprocess

import servers
from balancers import Nginx, replaced
from distributed import paused
from manual_examples import examples, run_script
from servers import cid_of, until
from tenants import subject

from content import ContentStory

PAGES = ["api.md", "operating/access.md", "operating/sizing.md"]


def run_examples(p, page, directory, **variables):
    """Runs the `sh` examples of a page as one script."""
    return run_script(p, "".join(examples(page, "sh")), directory, **variables)


def take_down_steps():
    """The four steps without an off-site copy.  test/matrix runs the other blocks."""
    deny, remove, remove_unfinished, _, collect, check, _, _ = examples("operating/take-down.md", "sh")
    return deny, remove + remove_unfinished, collect, check


class Manual(servers.Story):
    def test_every_example_succeeds(self):
        p = servers.Pinfold(self.dir, [self.fake().url]).start()
        self.addCleanup(p.stop)
        p.await_nodes(1)
        key = p.owner_key("reader")
        for page in PAGES:
            with self.subTest(page):
                run_examples(p, page, self.dir, KEY=key, CID=cid_of("example"))

    def test_the_help_asks_for_no_admin_key_where_a_role_is_enough(self):
        p = servers.Pinfold(self.dir / "roles", [self.fake().url]).start()
        self.addCleanup(p.stop)
        p.await_nodes(1)
        for role, command in (("viewer", "pin ls --all-owners"), ("pinner", "pin replicate 2 --all-owners"),
                              ("pinner", "pin rm --all-owners --tag none --yes"), ("auditor", "key ls --all-owners"),
                              ("viewer", "pin ls --owner admin"), ("operator", "slo"), ("operator", "peer ls")):
            with self.subTest(command):
                key = p.owner_key("staff", "read")
                p.cli("role", "add", subject(key), role, "--all-owners")
                p.cli(*command.split(), PINFOLD_KEY=key)
                text = p.cli("help", *re.match(r"[a-z]+( [a-z]+)?", command)[0].split()).stdout
                self.assertNotRegex(text, r"an\s+admin\s+key")
        routes = p.ask("GET", "/v1/openapi.json").body.decode()
        self.assertNotRegex(routes, r"an admin key|Admin(s| keys) (only|see|may)")

    def test_every_command_has_an_example_with_flags_that_exist(self):
        def output(*args):
            return subprocess.run([servers.PROGRAM, *args], capture_output=True, text=True, check=True).stdout

        page = output("doc", "man").replace("\\-", "-")
        commands = re.findall(r'^\.SS "([a-z]+(?: [a-z][a-z-]*(?=[ "]))?)', page, re.M)
        self.assertGreater(len(commands), 50)
        for command in commands:
            with self.subTest(command):
                text = output("help", *command.split())
                shown = re.search(r"^Examples:\n(.*?)(\n\n|\Z)", text, re.S | re.M)[1]
                self.assertIn(f"pinfold {command}", shown)
                flags = set(re.findall(r"^  (--[\w-]+)", text, re.M))
                self.assertEqual(set(re.findall(r"--[\w-]+", shown)) - flags, set())
                if command.startswith(("store", "schema", "cql")):
                    self.assertLess(text.count("\n"), 60)


class ExampleNginx(Nginx):
    """nginx with the configuration `site` of a page."""

    def __init__(self, directory, backend, site):
        directory.mkdir()
        self.site = site
        super().__init__(directory, [backend], servers.self_signed(directory))

    def configure(self, changes):
        return self.configure_site(self.site)

    def is_ready(self):
        with contextlib.suppress(OSError):
            return bool(servers.ask(self.port, "GET", "/"))
        return False


class Tasks(ContentStory):
    """The task pages, on real Kubo nodes."""

    options = {"gateway_domain": "gw.example.net", "auth_trusted_proxies": "127.0.0.1/32"}

    def pin(self, *args):
        return json.loads(self.p.cli("pin", "get", *args, "--json").stdout)

    def nginx(self, site, changes):
        proxy = ExampleNginx(self.fresh(), self.p, replaced(site, changes)).start()
        self.addCleanup(proxy.kill)
        return proxy

    def test_a_tenant_comes_and_goes(self):
        run_examples(self.p, "operating/owners.md", self.dir)
        self.assertEqual(self.p.ask("GET", "/v1/pins", key=(self.dir / "acme.key").read_text().strip()).status, 401)
        self.assertEqual(self.p.cli("pin", "ls", "--owner", "acme", "--json").stdout, "")

    def test_replicas_are_raised(self):
        self.addCleanup(self.p.cli, "owner", "set", "admin", "--replicas", "default")
        run_examples(self.p, "operating/copies.md", self.dir, CID=self.local.add(b"report", pin=False))
        until(lambda: self.pin("report")["pinned_copies"] == 2, "it has two")

    def test_content_is_taken_down(self):
        cid = self.local.add(os.urandom(100), pin=False)
        for owner in ("holder", "keeper"):
            self.p.cli("pin", "add", cid, "--owner", owner, "--name", "bad", "--zone", "local", "--wait")
        self.p.cli("pin", "update", "bad", "--owner", "keeper", "--cid", cid_of("never"), "--zone", "nowhere")
        until(lambda: "kept" in self.pin("bad", "--owner", "keeper"), "the replaced content is kept")
        for node in self.nodes:
            run_script(self.p, "".join(take_down_steps()), self.dir, CID=cid, NODE=node.id, KUBO=node.url)
            self.assertFalse(node.has(cid))
        self.assertEqual(self.p.cli("pin", "ls", cid, "--all-owners", "--json").stdout, "")
        self.assertEqual(servers.ask(self.gateway, "GET", f"/ipfs/{cid}").status, 410)
        self.p.cli("pin", "rm", "bad", "--owner", "keeper")

    def test_a_take_down_covers_both_versions_of_a_cid(self):
        node, file = self.local, self.dir / "two-versions"
        file.write_bytes(os.urandom(100))
        v0 = node.ipfs("add", "-Q", "--cid-version=0", "--pin=false", str(file)).strip()
        v1 = node.ipfs("cid", "base32", v0).strip()
        for cid in (v0, v1):
            self.p.cli("pin", "add", cid, "--owner", "holder", "--zone", "local", "--wait")
        self.assertLessEqual({v0, v1}, node.pins())
        deny, remove, collect, check = take_down_steps()
        wait, gc = collect.splitlines(keepends=True)

        def run(script, cid):
            return run_script(self.p, script, self.dir, CID=cid, NODE=node.id, KUBO=node.url)

        run(deny, v0)
        listed = run(remove, v0)
        for cid in (v0, v1):
            self.assertIn(cid, listed)
            run(wait, cid)
        run(gc + check, v0)
        for cid in (v0, v1):
            self.assertFalse(node.has(cid))
            self.assertEqual(self.p.cli("pin", "ls", cid, "--all-owners", "--json").stdout, "")
            self.assertEqual(servers.ask(self.gateway, "GET", f"/ipfs/{cid}").status, 410)

    def test_an_upload_restores_a_lost_pin(self):
        work = self.fresh()
        (work / "site").mkdir(parents=True)
        (work / "site/only").write_bytes(os.urandom(100))
        pin = self.add(work / "site", "--owner", "unlucky", "--zone", "local")
        with paused(self.p.process):  # or its inventory check could restore the pin before the collection
            self.local.ipfs("pin", "rm", pin["cid"])
            self.local.ipfs("repo", "gc")
        self.assertFalse(any(node.has(pin["cid"]) for node in self.nodes))
        until(lambda: self.pin(pin["id"], "--owner", "unlucky")["status"] != "pinned", "the loss is noticed")
        run_examples(self.p, "operating/lost-content.md", work, ID=pin["id"], OWNER="unlucky")
        self.p.cli("get", pin["id"], "--owner", "unlucky", "-o", str(work / "back"))

    def test_a_website_is_served_behind_nginx(self):
        host = self.p.cli("publish", str(self.site), "--name", "docs").stdout.split("/")[2]
        [site] = examples("operating/websites.md", "nginx")
        port = self.nginx(site, {"127.0.0.1:9488": f"127.0.0.1:{self.gateway}"}).port

        def get(path):
            return servers.ask(port, "GET", path, None, {"Host": host})

        self.assertIn(b"<h1>Hello</h1>", get("/").body)
        self.assertEqual(get("/docs/a%20b+c%25%C3%A4.txt").body, b"odd name")
        self.assertRegex(get("/docs").headers["Location"], r"^(http://[^/]+)?/docs/$")

    def test_the_api_is_served_behind_nginx(self):
        run_examples(self.p, "operating/tls.md", self.dir)
        [site] = examples("operating/tls.md", "nginx")
        proxy = self.nginx(site, {"127.0.0.1:9480": f"127.0.0.1:{self.p.port}"})
        proxy.cli("add", "-r", str(self.site), "--name", "proxied", "--wait")
        self.assertEqual(proxy.cli("cat", "proxied/style.css").stdout, "h1 { color: green }")


if __name__ == "__main__":
    servers.main()
