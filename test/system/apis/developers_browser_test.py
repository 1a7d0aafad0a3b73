"""In Chromium: upload links from another origin, and the first visit of a tenant to the console."""

import re
import subprocess

import servers
from browser import ConsoleStory, expect
from developers import Application

POST = """async ([url, size, init]) => {
    const body = new FormData();
    body.append('file', new Blob([new Uint8Array(size)]), 'a');
    const reply = await fetch(url, init ?? { method: 'POST', body });
    return `${reply.status} ${(await reply.json()).detail}`;
}"""
RECORD = """async () => {
    const canvas = document.createElement('canvas');
    const context = canvas.getContext('2d');
    const recorder = new MediaRecorder(canvas.captureStream(), { mimeType: 'video/webm' });
    const chunks = [];
    recorder.ondataavailable = ({ data }) => chunks.push(data);
    recorder.start(100);
    for (let n = 0; new Blob(chunks).size < 2000; n++) {
        context.fillStyle = `hsl(${n * 9} 60% 50%)`;
        context.fillRect(n % 300, 0, 300, 150);
        await new Promise(requestAnimationFrame);
    }
    await new Promise((done) => { recorder.onstop = done; recorder.stop(); });
    return [...new Uint8Array(await new Blob(chunks).arrayBuffer())];
}"""


class Browser(Application, ConsoleStory):
    def open_example(self):
        """Interception would answer the preflight requests in the server's place."""
        port = servers.free_port()
        self.start_example("browser/server.mjs", PORT=str(port))
        self.page.context.unroute_all()
        self.page.goto(f"http://127.0.0.1:{port}/")

    def test_the_example_uploads_from_another_origin(self):
        self.open_example()
        self.page.get_by_label("Files").set_input_files([self.write("100%25.txt", "1"), self.write("b.txt", "2")])
        self.click("Upload")
        expect(self.page.locator("output")).to_contain_text(self.gateway)
        [pin] = self.own_pins()
        self.assertEqual((pin["tags"], self.served(pin["url"] + "/100%2525.txt")), (["from-browser"], b"1"))

    def test_a_link_does_nothing_else_and_has_its_limits(self):
        def post(url, size=1, init=None):
            return self.page.evaluate(POST, [url, size, init])

        self.open_example()
        expired = self.cli("link", "--upload", "--ttl", "1ms").stdout.strip()
        link = self.cli("link", "--upload", "--max-size", "1000").stdout.strip()
        token = link.rsplit("/", 1)[1]
        self.assertRegex(post(link, init={}), "^405")
        self.assertRegex(post(f"{self.p.url}/v1/downloads/{token}", init={}), "^404")
        self.assertRegex(post(f"{self.p.url}/v1/pins", init={"headers": {"Authorization": f"Bearer {token}"}}), "^401")
        self.assertRegex(post(expired), "^404 .*expired")
        self.assertRegex(post(link[:-30] + link[-30:].swapcase()), "^404 .*invalid")
        for size in (1001, 30_000_000):
            self.assertRegex(post(link, size), "^413 .*1000 bytes")
        self.assertRegex(post(link, 1000), "^201")
        self.assertRegex(post(link), "^404 .*used up")
        self.assertEqual(len(self.own_pins()), 1)

    def test_a_new_tenant_starts_with_an_upload(self):
        self.p.cli("owner", "set", self.owner, "--ttl", "30d", "--copies", "1-2")
        self.sign_in(self.key)
        self.see("No pins yet")
        self.check("first-visit")
        self.click("Upload files")
        expect(self.dialog.get_by_label("Keep for")).to_contain_text("30 days (default)")
        expect(self.dialog.get_by_label("Copies")).to_have_attribute("placeholder", "1-2 (default)")
        self.check("first-upload")
        self.click("Cancel")
        self.page.goto(f"{self.p.url}/#/access/keys")
        self.click("Create key")
        self.submit("Create", closes=False)
        command = self.dialog.get_by_text("curl -H").inner_text()
        self.check("new-key")
        self.write("photo.jpg", "pixels")
        subprocess.run(["sh", "-c", command], cwd=self.home, env=self.p.env(), capture_output=True, check=True)
        self.assertEqual([pin["name"] for pin in self.own_pins()], ["photo.jpg"])

    def test_files_are_sorted_and_a_video_plays(self):
        (self.home / "clip.webm").write_bytes(bytes(self.page.evaluate(RECORD)))
        for path in (self.write("album/a", "a").parent, self.write("notes", "n"), self.home / "clip.webm"):
            self.cli("add", "-r", path, "--name", path.name, "--cid-version", 0, "--wait")
        self.sign_in(self.key)
        names = self.page.locator(".file-name a")
        self.click("Name")
        expect(names).to_have_text(["album", "clip.webm", "notes"])
        self.click("Size")
        expect(names).to_have_text(["notes", "album", "clip.webm"])
        self.follow("album")
        expect(self.page.locator("h1 [data-kind=folder]")).to_be_visible()
        self.follow("Pins")
        expect(self.row("notes").locator(".file-icon")).to_have_attribute("data-kind", "box")
        self.check("sorted-files")
        self.follow("clip.webm")
        expect(self.page.locator("video")).to_have_js_property("videoWidth", 300)
        expect(self.page.locator("video")).to_be_visible()
        self.assertNotRegex(self.page.locator("main").inner_text(), "12D3|Priority|Recursive")
        self.page.get_by_text("More details").click()
        self.see(re.compile("12D3"))
        self.check("video")
        self.choose("clip.webm", "Edit")
        expect(self.dialog.get_by_label("Priority")).to_be_hidden()
        self.check("tenant-edit")
        self.click("Cancel")
        self.follow("Overview")
        self.see("Pinned", self.card("Pins by status"))
        self.check("tenant-overview")


if __name__ == "__main__":
    servers.main()
