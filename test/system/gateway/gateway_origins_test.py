#!/usr/bin/env python3
"""With the options of the quick start, no two sites share an origin."""

import json

import servers

FILES = {"index.html": "<!doctype html><h1>Hello</h1>", "logo.svg": '<svg xmlns="http://www.w3.org/2000/svg"/>',
         "feed.xml": '<?xml version="1.0"?><feed/>', "page.xhtml": '<html xmlns="http://www.w3.org/1999/xhtml"/>',
         "guessed": "<!doctype html><script></script>", "paper.pdf": "%PDF-1.4", "app.js": "void 0;"}


class Origins(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        kubos = servers.Kubos(cls.dir, 1, gateways=True)
        cls.addClassCleanup(kubos.stop)
        cls.port = servers.free_port()
        cls.p = servers.Pinfold(cls.dir, [kubos.nodes[0].url], gateway_listen=f"127.0.0.1:{cls.port}",
                                gateway_public_url=f"http://127.0.0.1:{cls.port}").start().settle()
        cls.addClassCleanup(cls.p.stop)
        cls.site = cls.dir / "site"
        cls.site.mkdir()
        for name, text in FILES.items():
            (cls.site / name).write_text(text)
        cls.pin = json.loads(cls.p.cli("add", "-r", "--json", "--wait", str(cls.site)).stdout)
        cls.root = f"/ipfs/{cls.pin['cid']}"

    def ask(self, path, host="127.0.0.1", **headers):
        return servers.ask(self.port, "GET", path, None, {"Host": f"{host}:{self.port}", **headers})

    def sandbox(self, path, **options):
        reply = self.ask(path, **options)
        self.assertIn(reply.status, (200, 304), path)
        return reply.headers.get("Content-Security-Policy", "").split()

    def test_whatever_can_run_a_script_is_in_a_sandbox_when_it_is_served_by_path(self):
        for name in ("", "logo.svg", "feed.xml", "page.xhtml", "guessed", "app.js?filename=app.html"):
            policy = self.sandbox(f"{self.root}/{name}", Accept="text/html")
            self.assertLessEqual({"sandbox", "allow-scripts", "allow-forms", "allow-popups"}, set(policy), name)
            self.assertNotIn("allow-same-origin", policy)

    def test_other_types_are_not(self):
        for path in (f"{self.root}/paper.pdf", f"{self.root}/app.js"):
            self.assertEqual(self.sandbox(path), [])
            self.assertEqual(self.sandbox(path, **{"If-None-Match": self.ask(path).headers["Etag"]}), [])

    def test_the_printed_address_leads_a_browser_to_an_origin_of_its_own(self):
        self.assertEqual(self.pin["url"], f"http://localhost:{self.port}{self.root}")
        moved = self.ask(f"{self.root}/", host="localhost", Accept="text/html,*/*;q=0.8")
        self.assertRegex(moved.headers["Location"], rf"^http://\w+\.ipfs\.localhost:{self.port}/$")
        self.assertEqual(self.sandbox("/", host=moved.headers["Location"].split("/")[2].split(":")[0]), [])
        published = self.p.cli("publish", str(self.site), "--name", "docs")
        self.assertRegex(published.stdout, rf"http://k51\w+\.ipns\.localhost:{self.port}/")

    def test_another_program_is_not_redirected(self):
        self.assertIn("sandbox", self.sandbox(f"{self.root}/", host="localhost", Accept="*/*"))


if __name__ == "__main__":
    servers.main()
