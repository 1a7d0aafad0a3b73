"""What visitors get from ordinary build folders, and what `pinfold publish` says about them.  On real Kubo."""

import json

import servers
from servers import until
from sites import Publishing


class Folder(Publishing):
    count = 1

    def folder(self, files, links=None):
        top = self.dir / self._testMethodName / "dist"
        for name, text in files.items():
            (top / name).parent.mkdir(parents=True, exist_ok=True)
            (top / name).write_text(text)
        for name, target in (links or {}).items():
            (top / name).symlink_to(target)
        return top

    def deploy(self, top, *args):
        """Returns the warnings."""
        out = self.run_publish(top, "--json", *args)
        self.host = f"{json.loads(out.stdout)['name']}.ipns.gw.test"
        return [line.replace(f"{top}/", "") for line in out.stderr.splitlines() if line.startswith("warning")]

    def visit(self, path, host=None, **headers):
        return servers.ask(self.port, "GET", path, None, {"Host": host or self.host, **headers})

    def pages(self, *paths):
        return [reply.body.decode() if reply.status == 200 else reply.status for reply in map(self.visit, paths)]


class Entries(Folder):
    def test_links_are_followed_only_to_what_is_published(self):
        self.serve()
        files = {"2.1/index.html": "new", "2.1/draft.txt": "d", ".env": "secret", "notes/a": "n", "../outside": "o"}
        left_out = {
            "2.1/up": ("..", "forms a loop"),
            "dangling": ("absent", "leads to nothing that can be read"),
            "env": (".env", "leads to a hidden entry"),
            "note": ("notes/a", "leads to an ignored entry"),
            "out": ("../outside", "leads out of the site"),
            "self": ("self", "forms a loop"),
        }
        links = {"latest": "2.1", "index.html": "latest/index.html"}
        top = self.folder(files, links | {name: target for name, (target, _) in left_out.items()})
        warnings = self.deploy(top, "--ignore", "notes/", "--ignore", "/2.1/draft.txt")
        left_out["latest/up"] = left_out["2.1/up"]
        expected = [f"warning: The link {name} is left out, because it {why}." for name, (_, why) in left_out.items()]
        self.assertEqual(warnings, sorted(expected))
        self.assertEqual(self.pages("/", "/latest/", "/2.1/"), ["new"] * 3)
        self.assertEqual(set(self.pages("/latest/draft.txt", *(f"/{name}" for name in left_out))), {404})
        added = self.p.cli("add", "-rQ", "--only-hash", str(top)).stdout
        self.assertEqual(added, self.node.ipfs("add", "-rQ", "--only-hash", str(top)))

    def test_well_known_is_published_without_other_hidden_entries(self):
        self.serve()
        paths = "/.well-known/security.txt", "/.well-known/.keep", "/.env", "/.git/HEAD"
        top = self.folder({"index.html": ""} | {path[1:]: "x" for path in paths})
        self.assertEqual((self.deploy(top), self.pages(*paths)), ([], ["x", 404, 404, 404]))
        named = [f"warning: --hidden publishes {name}." for name in (".env", ".git", ".well-known/.keep")]
        self.assertEqual((self.deploy(top, "--hidden"), self.pages(*paths)), (named, ["x"] * 4))
        self.deploy(top, "--ignore", ".well-known")
        self.assertEqual(self.pages(*paths), [404] * 4)

    def test_a_missing_index_is_named(self):
        self.serve()
        top = self.folder({"a/b/index.html": "", "public/index.html": ""})
        said = f"warning: {top} has no index.html, so visitors get a list of its files. The folder public has one."
        self.assertEqual(self.deploy(top), [said])
        self.assertEqual(self.deploy(top / "public"), [])
        root = self.node.ipfs("add", "-rQ", "--pin=false", str(top / "a")).strip()
        self.assertRegex("".join(self.deploy(root)), "has no index.html")


class Redirects(Folder):
    def test_lines_that_cannot_be_followed_are_skipped_and_named(self):
        self.serve()
        rules = "/old /about 301!\n/api/* https://api.example/:splat 200\n/moved /about\n"
        top = self.folder({"index.html": "", "about.html": "about", "_redirects": rules, "_headers": "/*\n  A: b\n"})
        said = "\n".join(self.deploy(top))
        for part in "line 1 is skipped: forced rules", "line 2 is skipped: the gateway is no proxy", "apply _headers":
            self.assertIn(part, said)
        self.assertEqual(self.pages("/about", "/old", "/api/a", "/moved"), ["about", 404, 404, 301])
        by_cid = self.visit(f"/ipfs/{self.shown()['cid']}/", "gw.test").headers["Location"].split("/")[2]
        self.assertEqual(self.visit("/about", by_cid).status, 500, "the specification holds for other content")

    def test_an_open_tab_gets_no_page_for_its_old_script(self):
        self.serve()
        self.deploy(self.folder({"index.html": "app", "assets/new.js": "js", "_redirects": "/* /index.html 200"}))
        by_cid = self.visit(f"/ipfs/{self.shown()['cid']}/", "gw.test").headers["Location"].split("/")[2]
        for _ in "uncached", "cached":
            self.assertEqual(self.visit("/assets/old.js", by_cid).body, b"app")
            self.assertEqual(self.pages("/assets/old.js", "/a.mjs", "/a.css"), [404] * 3)
            self.assertEqual(self.pages("/assets/new.js", "/settings/profile"), ["js", "app"])
            page = self.visit("/docs/vue.js", Accept="text/html,application/xhtml+xml;q=0.9")
            self.assertEqual((page.body, page.headers.get_all("Vary")), (b"app", ["Accept"]))


class Domains(Folder):
    def test_a_former_domain_serves_nothing_until_it_is_verified_again(self):
        p, site = self.serve(), self.publish("own", "--domain", "site.example", "--domain", "claimed.example")
        path = f"/ipfs/{site['cid']}/"
        self.dns.links |= {"site.example": f"/ipns/{site['name']}", "follow.example": f"/ipfs/{site['cid']}"}
        p.cli("follow", "check", "docs", "--wait", code=1)
        p.cli("follow", "add", "follow.example", "--wait")
        self.dns.links["site.example"] = "/ipns/other.example"
        p.cli("follow", "check", "docs", "--wait", code=1)
        p.cli("follow", "rm", "follow.example")
        for host in "site.example", "follow.example":
            until(lambda host=host: self.visit("/", host).status == 404, f"{host} is not served")
            servers.stays(lambda host=host: self.visit(path, host).status == 404, "it serves no other page", 2)
        self.assertEqual(self.visit(path, "claimed.example").body, b"own")
        self.dns.links["site.example"] = f"/ipns/{site['name']}"
        p.cli("follow", "check", "docs", "--wait", code=1)
        until(lambda: self.visit("/", "site.example").body == b"own", "it is served again")

    def test_an_ens_name_gets_its_content_hash(self):
        self.serve()
        site, said = self.publish("1"), self.run_publish("--domain", "docs.eth").stderr
        self.assertIn(f"content hash to:\n  ipns://{site['name']}\n", said)
        self.assertNotIn("_dnslink", said)


if __name__ == "__main__":
    servers.main()
