"""In Chromium: three upload widgets post to an upload link from another origin, with their default settings."""

import functools
import http.server
import subprocess
import threading

import servers
from browser import BrowserStory
from developers import Application

# The bundle of each widget, and a script that starts it for `link` and passes the server's reply to `done`.
DROPZONE = "dropzone/dist/dropzone-min.js", """
    new Dropzone('#widget', { url: link }).on('success', (file, reply) => done(reply)).on('error', fail);"""
FILEPOND = "filepond/dist/filepond.min.js", """
    FilePond.create(document.querySelector('#widget'), {
        server: link, onprocessfile: (error, file) => error ? fail(error) : done(JSON.parse(file.serverId)) });"""
UPPY = "uppy/dist/uppy.min.js", """
    new Uppy.Uppy({ autoProceed: true }).use(Uppy.Dashboard, { inline: true, target: '#widget' })
        .use(Uppy.XHRUpload, { endpoint: link })
        .on('upload-success', (file, reply) => done(reply.body)).on('upload-error', (file, error) => fail(error));"""
START = """link => {{ window.result = new Promise(done => {{
    const fail = (...why) => done({{ error: why.map(String).join() }}); {} }}); }}"""


class Widgets(Application, BrowserStory):
    def upload_with(self, bundle, script):
        modules = subprocess.check_output([servers.ROOT / "tools/npm-pinned", "widgets", "widgets"], text=True)
        (self.home / "modules").symlink_to(modules.strip())
        self.write("index.html", f'<!doctype html><script src="modules/{bundle}"></script><div id="widget"></div>')
        handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=self.home)
        site = http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler)
        threading.Thread(target=site.serve_forever, daemon=True).start()
        self.addCleanup(site.server_close)
        self.addCleanup(site.shutdown)
        self.page.context.unroute_all()  # interception would answer the preflight request in the server's place
        self.page.goto(f"http://127.0.0.1:{site.server_port}/")
        self.page.evaluate(START.format(script), self.cli("link", "--upload", "--max-size", "7").stdout.strip())
        self.page.locator("input[type=file]").first.set_input_files(self.write("my photo.txt", "a photo"))
        reply = self.page.evaluate("result")
        self.assertNotIn("error", reply)
        self.assertEqual(self.served(reply["url"]), b"a photo")
        self.assertEqual([(pin["id"], pin.get("name", "")) for pin in self.own_pins()], [(reply["id"], "")])

    def test_dropzone(self):
        self.upload_with(*DROPZONE)

    def test_filepond(self):
        self.upload_with(*FILEPOND)

    def test_uppy(self):
        self.upload_with(*UPPY)


if __name__ == "__main__":
    servers.main()
