#!/usr/bin/env python3
"""An uploaded site, a single-page app and the console's download, in Chromium."""

import pathlib
from unittest import mock

import browser
import servers
from browser import BrowserStory, expect
from follows import Following
from servers import until

from content import ContentStory

SCRIPT = """
const status = (options) => fetch(`${api}/v1/pins`, options).then((reply) => reply.status, () => 'blocked');
const withCookie = { credentials: 'include' };
Promise.all([
  status({}),
  status(withCookie),
  status({ ...withCookie, headers: { 'Pinfold-Console': '1' } }),
  status({ ...withCookie, method: 'POST', mode: 'no-cors', body: JSON.stringify({ cid }) }),
]).then((all) => {
  const cookies = origin === 'null' ? '' : document.cookie; // in a sandbox it throws
  document.querySelector('p').textContent = `${all} [${cookies}]`;
});
"""
STORAGE = """
const word = await (await fetch('word.json')).json();
let stored;
try {
  stored = localStorage.getItem('secret');
  localStorage.setItem('secret', word);
} catch (error) {
  stored = error.name;
}
location.hash = '/route';
document.querySelector('p').textContent = `${word} ${location.hash.slice(1)} ${stored}`;
"""
ROUTER = """
const render = () => { document.querySelector('h1').textContent = location.href; };
document.querySelector('button').onclick = () => { history.pushState(null, '', '/members/42'); render(); };
render();
"""


class Site(ContentStory, BrowserStory):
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
        for url, host in ((pin["url"].replace("localhost", "127.0.0.1"), "127.0.0.1"), (pin["url"], ".ipfs.localhost")):
            page.goto(url)
            self.assertTrue(page.evaluate("location.hostname").endswith(host))
            expect(page.get_by_role("heading")).to_have_css("color", "rgb(0, 128, 0)")
            expect(page.locator("p")).to_have_text("401,blocked,blocked,0 []")
        self.assertEqual(self.p.ask("GET", "/v1/pins", cid=wanted).json["pins"], [])

    def test_a_site_renders_and_cannot_read_the_storage_of_another(self):
        urls = []
        for word in ("first", "second"):
            site = self.fresh()
            site.mkdir()
            (site / "index.html").write_text('<!doctype html><p></p><script type=module src="main.js"></script>')
            (site / "word.json").write_text(f'"{word}"')
            (site / "main.js").write_text(STORAGE)
            urls.append(self.add(site)["url"])
        self.origins.add("http://")
        page = self.page.context.new_page()
        for host, stored in (("127.0.0.1", "SecurityError"), ("localhost", "null")):
            for word, url in zip(("first", "second"), urls, strict=True):
                page.goto(url.replace("localhost", host))
                expect(page.locator("p")).to_have_text(f"{word} /route {stored}")

    def test_the_console_downloads_a_page_and_does_not_run_it(self):
        data = b"<script>document.title = 'ran'</script>"
        pin = self.add(self.file(data), "--name", "page.html")
        self.sign_in()
        self.page.goto(f"{self.p.url}/#/pins/{pin['id']}")
        with self.page.expect_download() as started:
            self.click("Download")
        self.assertEqual(started.value.suggested_filename, "page.html")
        self.assertEqual(pathlib.Path(started.value.path()).read_bytes(), data)
        self.assertNotEqual(self.page.title(), "ran")


class SinglePageApp(Following, BrowserStory):
    @classmethod
    def setUpClass(cls):
        with mock.patch.object(browser, "FLAGS", [*browser.FLAGS, "--host-resolver-rules=MAP app.example 127.0.0.1"]):
            super().setUpClass()
        app = cls.dir / "app"
        app.mkdir()
        (app / "_redirects").write_text("/* /index.html 200\n")
        (app / "index.html").write_text('<!doctype html><h1></h1><button>Open</button><script src="/app.js"></script>')
        (app / "app.js").write_text(ROUTER)
        cls.set_dns({"app.example": "/ipfs/" + cls.node.ipfs("add", "-rQ", str(app)).strip()})
        cls.port = servers.free_port()
        cls.p = servers.Pinfold(cls.dir, [cls.node.url], gateway_listen=f"127.0.0.1:{cls.port}").start()
        cls.addClassCleanup(cls.p.stop)

    def test_it_survives_a_reload_on_its_own_domain(self):
        until(lambda: any(peer["up"] for peer in self.p.peers()), "the node is up")
        self.p.cli("follow", "add", "app.example", "--wait")
        until(lambda: servers.ask(self.port, "GET", "/ipns/app.example/").status == 200, "the name is served")
        origin = f"http://app.example:{self.port}"
        self.origins.add(origin)
        self.page.goto(origin)
        self.click("Open")
        self.assertEqual(self.page.reload().status, 200)
        expect(self.page.get_by_role("heading")).to_have_text(f"{origin}/members/42")


if __name__ == "__main__":
    servers.main()
