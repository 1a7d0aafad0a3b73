"""Debian's Chromium under Playwright, with the checks that every test of the console shares.

Environment: CHROMIUM (default: chromium on PATH), SCREENSHOTS (a directory for a picture of every checked page).
"""
import json
import os
import pathlib
import re
import shutil
import subprocess

import servers
from playwright.sync_api import expect, sync_playwright

DESKTOP, PHONE = {"width": 1280, "height": 800}, {"width": 375, "height": 740}
FLAGS = ["--disable-gpu", "--disable-quic", "--disable-background-networking", "--disable-component-update"]
expect.set_options(timeout=servers.PATIENCE * 1000)


class BrowserStory(servers.Story):
    """A test fails if the console logs an error, throws, or sends a request to another origin."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        axe = subprocess.check_output([servers.ROOT / "tools/web", "path", "axe-core/axe.min.js"], text=True)
        cls.axe = pathlib.Path(axe.strip()).read_text()
        playwright = sync_playwright().start()
        cls.addClassCleanup(playwright.stop)
        chromium = os.environ.get("CHROMIUM") or shutil.which("chromium")
        if not chromium:
            raise AssertionError("chromium is not on PATH; run tools/setup --more")
        cls.browser = playwright.chromium.launch(executable_path=chromium, args=FLAGS)
        cls.addClassCleanup(cls.browser.close)

    def setUp(self):
        context = self.browser.new_context(viewport=DESKTOP, color_scheme="light")
        self.addCleanup(context.close)
        context.set_default_timeout(servers.PATIENCE * 1000)
        self.page, self.errors, self.origins = context.new_page(), [], {self.p.url}
        self.page.on("console", lambda message: message.type == "error" and self.report(message.text))
        self.page.on("pageerror", lambda error: self.report(str(error)))
        context.route(lambda url: not url.startswith(tuple(self.origins)), self.block)

    def tearDown(self):
        self.assertEqual(self.errors, [])

    def report(self, text):
        if self.page.url.startswith(self.p.url):  # the pages of a test issuer are not ours
            self.errors.append(text)

    def block(self, route):
        self.report(f"request to {route.request.url}")
        route.abort()

    def expect_refusal(self, status):
        """Chromium logs every 4xx reply as an error, also one that the test has provoked."""
        logged = [text for text in self.errors if f"responded with a status of {status}" in text]
        self.assertTrue(logged, self.errors)
        self.errors.remove(logged[0])

    def expect_ended_session(self):
        """Each request that was under way is refused, and the server resets the stream of events."""
        self.expect_refusal(401)
        self.errors[:] = [text for text in self.errors if not re.search("status of 401|CONNECTION_RESET", text)]

    def click(self, name, within=None):
        (within or self.page).get_by_role("button", name=name, exact=True).click()

    def choose(self, pin, action):
        """Chooses an item from the menu of a pin."""
        self.click(f"Actions for {pin}")
        self.page.get_by_role("menuitem", name=action, exact=True).click()

    def follow(self, name):
        self.page.get_by_role("link", name=name, exact=True).click()

    def see(self, text, within=None):
        expect((within or self.page).get_by_text(text).first).to_be_visible()

    @property
    def dialog(self):
        return self.page.get_by_role("dialog").last

    def submit(self, button, closes=True, **fields):
        """Fills the open dialog by label, with _ for a space, and runs axe-core on it."""
        for label, value in fields.items():
            self.dialog.get_by_label(label.replace("_", " "), exact=True).fill(value)
        title = self.dialog.get_attribute("aria-label")
        if folder := os.environ.get("SCREENSHOTS"):
            self.dialog.screenshot(path=f"{folder}/dialog-{re.sub('[^a-z]+', '-', title.lower())}.png", caret="initial")
        self.assertEqual(self.serious_findings(self.dialog), [], title)
        self.click(button, self.dialog)
        if closes:
            expect(self.page.get_by_role("dialog")).to_have_count(0)

    def card(self, name):
        return self.page.get_by_role("region", name=name, exact=True)

    def row(self, text):
        return self.page.get_by_role("row").filter(has_text=text)

    def serious_findings(self, element):
        if not self.page.evaluate("'axe' in window"):
            self.page.evaluate(self.axe)
        found = element.evaluate("""element => axe.run(element === document.documentElement ? document : element,
            {resultTypes: ['violations'], preload: false}).then(result => result.violations)""")
        return [(v["id"], v["nodes"][0]["html"], v["nodes"][0]["failureSummary"]) for v in found
                if v["impact"] in ("serious", "critical")]

    def check(self, name):
        """Runs axe-core on the loaded page in both themes and at phone width, where it must not scroll sideways."""
        page = self.page
        for view, size, theme in (("light", DESKTOP, "light"), ("dark", DESKTOP, "dark"), ("phone", PHONE, "light")):
            page.set_viewport_size(size)
            self.set_theme(theme)
            expect(page.locator(".loading")).to_have_count(0)
            if folder := os.environ.get("SCREENSHOTS"):
                page.screenshot(path=f"{folder}/{name}-{view}.png", full_page=True, caret="initial")
            self.assertEqual(self.serious_findings(page.locator("html")), [], (name, view))
            self.assertEqual(page.evaluate("document.documentElement.scrollWidth"), size["width"], (name, view))
        page.set_viewport_size(DESKTOP)
        self.await_frames()  # a click during the change of layout can miss

    def await_frames(self):
        self.page.evaluate("new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))")

    def set_theme(self, theme):
        self.page.emulate_media(color_scheme=theme)
        expect(self.page.locator("html")).to_have_attribute("data-theme", theme)


class ConsoleStory(BrowserStory):
    """`p` is the server."""

    def open(self, section, owner="admin"):
        self.page.goto(self.p.cli("console", "--owner", owner).stdout.strip())
        self.follow(section)
        expect(self.page.get_by_role("heading", level=1)).to_have_text(section)

    def sign_out(self):
        """Waits for the reply, because a page that is loaded before it tries to resume the ended session."""
        self.click("Sign out")
        self.see("Sign in to Pinfold")

    def sign_in(self, key):
        self.page.goto(self.p.url)
        self.page.get_by_label("API key").fill(key)
        self.page.keyboard.press("Enter")

    def pins(self, owner, **query):
        return self.p.ask("GET", "/v1/pins", headers={"Pinfold-Owner": owner}, **query).json["pins"]

    def bulk(self, owner, pins):
        lines = "".join(json.dumps(pin) + "\n" for pin in pins)
        self.p.cli("pin", "add", "-", "--owner", owner, stdin=lines, patience=10 * servers.PATIENCE)
