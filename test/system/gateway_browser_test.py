#!/usr/bin/env python3
"""An uploaded site and the console's download, in Chromium."""

import pathlib

import servers
from browser import BrowserStory, expect

from content import ContentStory

SCRIPT = """
const status = (options) => fetch(`${api}/v1/pins`, options).then((reply) => reply.status, () => 'blocked');
const withCookie = { credentials: 'include' };
Promise.all([
  status({}),
  status(withCookie),
  status({ ...withCookie, headers: { 'Pinfold-Console': '1' } }),
  status({ ...withCookie, method: 'POST', mode: 'no-cors', body: JSON.stringify({ cid }) }),
]).then((all) => { document.querySelector('p').textContent = `${all} [${document.cookie}]`; });
"""


class Site(ContentStory, BrowserStory):
    options = {"gateway_domain": "localhost"}

    def sign_in(self):
        self.page.goto(self.p.cli("console").stdout.strip())
        self.see("Pins by status")

    def test_a_site_is_shown_and_cannot_use_the_console(self):
        wanted = servers.cid_of("wanted by the site")
        (self.site / "main.js").write_text(f"const api = '{self.p.url}', cid = '{wanted}';{SCRIPT}")
        (self.site / "index.html").write_text(
            '<!doctype html><link rel=stylesheet href=style.css><h1>Hello</h1><p></p><script src="main.js"></script>'
        )
        pin = self.add(self.site, "--zone", "remote")
        self.origins.add("http://")
        self.sign_in()
        self.page.goto(f"{self.p.url}/#/pins/{pin['id']}")
        expect(self.page.get_by_role("link", name="Open on the gateway")).to_have_attribute("href", pin["url"])
        self.check("pin-with-url")
        page = self.page.context.new_page()
        for url, host in ((pin["url"], "127.0.0.1"), (pin["url"].replace("127.0.0.1", "localhost"), ".ipfs.localhost")):
            page.goto(url)
            self.assertTrue(page.evaluate("location.hostname").endswith(host))
            expect(page.get_by_role("heading")).to_have_css("color", "rgb(0, 128, 0)")
            expect(page.locator("p")).to_have_text("401,blocked,blocked,0 []")
        self.assertEqual(self.p.ask("GET", "/v1/pins", cid=wanted).json["pins"], [])

    def test_the_console_downloads_a_page_and_does_not_run_it(self):
        data = b"<script>document.title = 'ran'</script>"
        pin = self.add(self.file(data), "--name", "page.html")
        self.sign_in()
        self.page.goto(f"{self.p.url}/#/pins/{pin['id']}")
        with self.page.expect_download() as started:
            self.click("Download page.html")
        self.assertEqual(started.value.suggested_filename, "page.html")
        self.assertEqual(pathlib.Path(started.value.path()).read_bytes(), data)
        self.assertNotEqual(self.page.title(), "ran")


if __name__ == "__main__":
    servers.main()
