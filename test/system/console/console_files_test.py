"""The console as a file manager, in Chromium and on real Kubo nodes with a gateway."""

import datetime
import os
import pathlib
import re
import signal
import subprocess
import urllib.parse

import servers
from browser import PHONE, ConsoleStory, expect
from distributed import two_servers
from playwright.sync_api import Locator
from servers import Pinfold, cid_of, until


class Files(ConsoleStory):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.kubos = servers.Kubos(cls.dir, 2, gateways=True).nodes
        cls.serve()
        cls.p.settle(2)

    @classmethod
    def serve(cls) -> None:
        """The gateway has no public URL, so no pin has a link that would show that it is served."""
        cls.gateway_port = servers.free_port()
        urls = [kubo.url for kubo in cls.kubos]
        cls.p = Pinfold(cls.dir, urls, gateway_listen=f"127.0.0.1:{cls.gateway_port}").start()

    def setUp(self) -> None:
        """Each test is a new tenant, which has no role for any other owner."""
        super().setUp()
        self.owner = self._testMethodName.replace("_", "-")[5:25]
        self.key = self.p.cli("key", "create", "--owner", self.owner, "--role", "owner-admin").stdout.strip()

    def enter(self, *links: str) -> None:
        self.sign_in(self.key)
        for link in links:
            self.follow(link)

    def pinned(self, name: str, content: bytes = b"", **fields: object) -> dict:
        pin = self.p.pin(self.kubos[0].add(content or name.encode(), pin=False), self.key, name=name, **fields)
        until(lambda: self.p.status(pin, self.key) == "pinned", "it is pinned")
        return self.p.ask("GET", f"/v1/pins/{pin}", key=self.key).json

    def test_switch_owner_is_offered_only_with_a_second_owner(self) -> None:
        switch = self.page.get_by_role("button", name="Switch owner")
        self.enter("Pins")
        expect(switch).to_have_count(0)
        self.p.cli("role", "add", "key:" + self.key.split("_")[2], "viewer", "--owner", "partner")
        self.page.reload()
        for owner, shown in (("partner", "partner"), ("", self.owner)):
            switch.click()
            self.submit("Switch", Owner=owner)
            self.see(f"{shown} has 0 pins")

    def test_the_second_factor_has_a_qr_code(self) -> None:
        self.enter("Access", "Second factor")
        self.set_theme("dark")
        self.click("Set up")
        picture = self.dialog.get_by_role("img", name="QR code").screenshot(caret="initial")
        reader = subprocess.check_output([servers.ROOT / "tools/web", "path", "jsqr/dist/jsQR.js"], text=True)
        self.page.evaluate(pathlib.Path(reader.strip()).read_text())
        uri = self.page.evaluate(
            """async (png) => {
                const image = await createImageBitmap(new Blob([new Uint8Array(png)]));
                const context = new OffscreenCanvas(image.width, image.height).getContext('2d');
                context.drawImage(image, 0, 0);
                const { data } = context.getImageData(0, 0, image.width, image.height);
                return jsQR(data, image.width, image.height, { inversionAttempts: 'dontInvert' }).data;
            }""",
            list(picture),
        )
        secret = self.dialog.locator("code").inner_text()
        self.assertEqual(urllib.parse.parse_qs(urllib.parse.urlsplit(uri).query)["secret"], [secret])
        self.check("totp-qr")

    def test_the_overview_of_a_tenant_is_about_its_own_owner(self) -> None:
        pin = self.pinned("report.bin", bytes(2048))
        self.p.cli("price", "set", "flat", "--currency", "USD", "--rate", "0", "--minimum", "31")
        self.p.cli("price", "assign", "flat", "--owner", self.owner)
        self.p.cli("owner", "set", self.owner, "--max-bytes", "1MiB", "--max-traffic", "1GiB", "--disabled", "true")
        self.p.ask("GET", f"/v1/pins/{pin['id']}/content", key=self.key)
        until(lambda: self.p.ask("GET", "/v1/usage/traffic", key=self.key).json["total"], "the download is counted")
        draft = self.p.ask("GET", "/v1/invoices/preview", key=self.key).json
        self.enter()
        self.see("This owner is suspended. Ask the operator")
        self.follow("Show details")
        for text in ("Quota: 1 MiB", "Traffic this month2 KiB", "Cap: 1 GiB", f"Next invoice{draft['total']} USD"):
            self.see(text)
        self.see("suspended", self.card("Needs attention"))
        expect(self.page.get_by_text(re.compile("Capacity|Nodes|Drift"))).to_have_count(0)
        self.check("tenant-overview")
        self.follow("Usage")
        expect(self.card("Traffic").get_by_role("img")).to_be_visible()
        self.see("Downloads2 KiB", self.card("Traffic"))
        self.check("tenant-usage")

    def test_a_tenant_gets_a_page_instead_of_a_command(self) -> None:
        self.pinned("only one")
        self.p.cli("owner", "set", self.owner, "--max-pins", "1")
        until(lambda: self.p.ask("GET", "/v1/attention", key=self.key).json["items"], "the quota is reported")
        self.enter("Overview")
        self.see("reached its quota", self.card("Needs attention"))
        expect(self.card("Needs attention")).not_to_contain_text("pinfold ")
        self.follow("Show pins")
        self.see("only one")

    def end_session(self) -> None:
        for session in self.p.ask("GET", "/v1/sessions", key=self.key).json["sessions"]:
            self.p.ask("DELETE", f"/v1/sessions/{session['id']}", key=self.key)

    def test_an_ended_session_keeps_the_open_form(self) -> None:
        self.enter("Sites")
        self.click("Follow a name")
        self.dialog.get_by_label("Name", exact=True).fill("typed.example")
        self.end_session()
        self.see("Your session has ended")
        for _ in range(2):
            self.page.keyboard.press("Escape")
        self.check("sign-in-again")
        self.submit("Sign in", closes=False, API_key=self.key)
        expect(self.page.get_by_role("dialog")).to_have_count(1)
        expect(self.dialog.get_by_label("Name", exact=True)).to_have_value("typed.example")
        self.expect_ended_session()

    def test_a_sign_in_in_another_tab_continues_the_session(self) -> None:
        self.enter("Pins")
        first = self.page
        first.evaluate("window.sameDocument = true")
        self.end_session()
        self.see("Your session has ended")
        self.page = first.context.new_page()
        self.enter("Pins")
        expect(first.get_by_role("dialog")).to_have_count(0)
        self.assertTrue(first.evaluate("window.sameDocument"))
        self.expect_ended_session()

    def test_another_user_does_not_inherit_the_page(self) -> None:
        self.pinned("confidential")
        self.enter("Pins")
        self.see("confidential")
        self.end_session()
        self.see("Your session has ended")
        self.submit("Sign in", API_key=self.p.owner_key("newcomer"))
        self.follow("Pins")
        self.see("newcomer has 0 pins")
        expect(self.page.get_by_text("confidential")).to_have_count(0)
        self.expect_ended_session()

    def test_a_row_has_one_action_and_a_menu_for_the_keyboard(self) -> None:
        self.pinned("notes.txt", b"The first line")
        self.enter("Pins")
        row = self.row("notes.txt")
        expect(row.get_by_role("button")).to_have_count(2)
        expect(row.locator(".file-icon svg")).to_be_visible()
        menu = row.get_by_role("button", name="Actions for notes.txt")
        menu.press("Enter")
        for key, focused in (("End", "Remove"), ("ArrowDown", "Download"), ("e", "Edit")):
            self.page.keyboard.press(key)
            expect(self.page.get_by_role("menuitem", name=focused)).to_be_focused()
        self.assertEqual(self.serious_findings(self.page.get_by_role("menu")), [])
        self.page.keyboard.press("Enter")
        expect(self.dialog.get_by_label("Name")).to_have_value("notes.txt")
        self.page.keyboard.press("Escape")
        expect(menu).to_be_focused()
        self.follow("notes.txt")
        self.see("The first line", self.card("Content"))
        expect(self.page.locator(".page-header").get_by_role("button")).to_have_count(2)
        self.check("pin-content")

    def test_a_phone_shows_the_first_pin_near_the_top(self) -> None:
        self.pinned("first.txt")
        self.enter("Pins")
        expect(self.row("first.txt")).to_be_visible()
        for width in (820, 1100):  # the narrowest table, without and with the sidebar
            self.page.set_viewport_size({"width": width, "height": 800})
            self.assertEqual(self.page.evaluate("document.documentElement.scrollWidth"), width)
        self.page.set_viewport_size(PHONE)
        self.assertLess(self.row("first.txt").bounding_box()["y"], PHONE["height"] / 3)
        self.choose("first.txt", "Edit")
        self.submit("Save", closes=False, Tags="x" * 100)
        expect(self.dialog.get_by_role("alert")).to_be_in_viewport(ratio=1)
        self.expect_refusal(400)
        self.submit("Cancel")
        self.click("Filters")
        self.page.get_by_label("Status").select_option("failed")
        self.see("No pins match")
        self.click("Menu")
        self.follow("Usage")
        self.see("No quota")

    def test_an_admin_without_pins_is_led_to_those_of_other_owners(self) -> None:
        self.pinned("of a tenant")
        self.open("Pins")
        self.see("Other owners have pins")
        expect(self.page.get_by_text("No pins yet")).to_have_count(0)
        self.check("admin-without-pins")
        self.follow("Show the pins of all owners")
        expect(self.page.get_by_role("columnheader", name="Owner")).to_be_visible()  # the old page has a search too
        self.page.get_by_label("Search").fill("of a tenant")
        expect(self.row("of a tenant")).to_contain_text(self.owner)

    def days_left(self) -> dict[str, int | None]:
        now = datetime.datetime.now(datetime.UTC)
        return {
            pin["name"]: round((datetime.datetime.fromisoformat(pin["expires"]) - now) / datetime.timedelta(days=1))
            if "expires" in pin
            else None
            for pin in self.pins(self.owner)
        }

    def test_an_earlier_expiry_needs_a_confirmation(self) -> None:
        self.pinned("archive")
        self.enter("Pins")
        self.choose("archive", "Renew")
        self.see("Current expiryNever", self.dialog)
        self.dialog.get_by_label("Keep for").select_option("6 months")
        self.see("in 180 days", self.dialog)
        self.submit("Renew", closes=False)
        self.check("renew")
        self.assertEqual(self.days_left(), {"archive": None})
        self.dialog.get_by_label("sooner").check()
        self.submit("Renew")
        self.see("archive now expires on")
        self.assertEqual(self.days_left(), {"archive": 180})

        self.choose("archive", "Renew")
        self.dialog.get_by_label("Keep for").select_option("Until a date")
        day = datetime.date.today() + datetime.timedelta(days=400)
        self.submit("Renew", Last_day=day.isoformat())
        expires = datetime.datetime.fromisoformat(self.pins(self.owner)[0]["expires"]).astimezone()
        self.assertEqual((expires.date(), expires.hour), (day, 23))

    def test_renewing_does_not_shorten_a_pin_that_changed_meanwhile(self) -> None:
        self.pinned("short", ttl="2d")
        extended = self.pinned("extended", ttl="2d")
        self.enter("Pins")
        expect(self.page.locator("tbody tr")).to_have_count(2)
        self.page.get_by_label("Select page").check()
        self.click("Renew selected")
        self.p.ask("PATCH", f"/v1/pins/{extended['id']}", {"expires": None}, self.key)
        self.submit("Renew", closes=False)
        self.see("1 pin renewed, and 1 failed:\nextended", self.dialog)
        self.assertEqual(self.days_left(), {"short": 30, "extended": None})

    def is_served(self, cid: str) -> bool:
        return servers.ask(self.gateway_port, "GET", f"/ipfs/{cid}").status == 200

    def choose_files(self, **files: bytes) -> None:
        """Opens the dialog that adds pins, with NAME.txt for each argument."""
        for name, content in files.items():
            (self.dir / f"{name}.txt").write_bytes(content)
        self.click("Add pins")
        self.dialog.get_by_label("Drop files here").set_input_files([self.dir / f"{name}.txt" for name in files])

    def test_who_can_read_a_pin_is_shown_and_changed(self) -> None:
        self.enter("Pins")
        self.choose_files(payroll=b"salaries")
        self.see("Anyone who has the CID can read it on the gateway", self.dialog)
        self.check("add-public")
        self.dialog.get_by_role("switch").uncheck()
        self.submit("Add")
        row = self.row("payroll.txt")
        expect(row).to_contain_text("Pinned")
        expect(row).not_to_contain_text("Public")
        [pin] = self.pins(self.owner)
        self.assertFalse(self.is_served(pin["cid"]))
        self.choose("payroll.txt", "Edit")
        expect(self.dialog.get_by_role("switch")).not_to_be_checked()
        self.dialog.get_by_role("switch").check()
        self.submit("Save")
        expect(row).to_contain_text("Public")
        until(lambda: self.is_served(pin["cid"]), "the gateway serves it")

        self.p.cli("owner", "set", self.owner, "--gateway", "off")
        until(lambda: self.p.ask("GET", "/v1/gateway", key=self.key).json["banned"], "the ban applies")
        self.page.reload()
        self.choose("payroll.txt", "Edit")
        self.see("An admin keeps all pins of this owner off the gateway", self.dialog)
        expect(row).not_to_contain_text("Public")

    def test_the_gateway_default_applies_to_lists_and_names(self) -> None:
        self.enter("Access", "Gateway")
        self.click("Change default")
        self.dialog.get_by_label("New pins").select_option("off")
        self.submit("Save")
        self.see("New pins are not public")
        self.check("gateway-default")
        self.follow("Pins")
        self.click("Add pins")
        expect(self.dialog.get_by_role("switch")).not_to_be_checked()
        self.submit("Review", closes=False, CIDs=f'{{"cid": "{cid_of("listed")}", "gateway": "on"}}')
        self.submit("Add")
        self.assertEqual([pin["meta"] for pin in self.pins(self.owner)], [{"pinfold.gateway": "off"}])
        self.follow("Sites")
        self.click("Follow a name")
        expect(self.dialog.get_by_role("switch")).not_to_be_checked()
        self.dialog.get_by_role("switch").check()
        self.submit("Follow", Name=self.kubos[0].id)
        [follow] = self.p.ask("GET", "/v1/follows", key=self.key).json["follows"]
        self.assertEqual(follow["pin"]["meta"], {"pinfold.gateway": "on"})

    def test_a_name_that_has_opted_out_is_shown_so_and_can_be_published(self) -> None:
        name = self.kubos[0].id
        made = self.p.ask("POST", "/v1/follows", {"name": name, "pin": {"gateway": "off"}}, self.key).json
        self.enter("Sites")
        expect(self.page.locator("tbody tr")).to_have_count(1)
        self.click("Follow a name")
        self.dialog.get_by_label("Name", exact=True).fill(made["name"])
        expect(self.dialog.get_by_role("switch")).not_to_be_checked()
        self.dialog.get_by_role("switch").check()
        self.submit("Follow")
        [follow] = self.p.ask("GET", "/v1/follows", key=self.key).json["follows"]
        self.assertEqual(follow["pin"]["meta"], {"pinfold.gateway": "on"})

    @property
    def tray(self) -> Locator:
        return self.card("Uploads")

    def test_uploads_run_while_the_user_works_and_leaving_asks(self) -> None:
        self.enter("Pins")
        self.choose_files(large=os.urandom(40 << 20), small=b"small")
        self.page.context.unroute_all()  # an intercepted request reports no progress
        self.p.process.send_signal(signal.SIGSTOP)  # the upload stalls once the socket's buffers are full
        self.addCleanup(self.p.process.send_signal, signal.SIGCONT)
        self.submit("Add")
        self.see("Uploading 1 of 2", self.tray)
        self.see(re.compile(r"iB of 40 MiB, .*B/s"), self.tray)
        self.check("uploads")
        with self.page.expect_event("dialog") as question:
            self.page.evaluate("setTimeout(() => location.reload())")
        self.assertEqual(question.value.type, "beforeunload")
        question.value.dismiss()
        self.click("Sign out")
        self.see("2 uploads have not finished", self.dialog)
        self.submit("Cancel")
        self.follow("Sites")
        self.p.process.send_signal(signal.SIGCONT)
        self.see("2 uploads finished", self.tray)
        self.assertEqual([pin["name"] for pin in self.pins(self.owner)], ["small.txt", "large.txt"])

    def test_cancelling_an_upload_that_is_already_sent_leaves_no_pin(self) -> None:
        self.enter("Pins")
        self.choose_files(oops=b"the wrong file")
        self.page.context.unroute_all()
        self.p.process.send_signal(signal.SIGSTOP)
        self.addCleanup(self.p.process.send_signal, signal.SIGCONT)
        self.submit("Add")
        self.see("Pinning…", self.tray)
        self.click("Cancel oops.txt", self.tray)
        self.p.process.send_signal(signal.SIGCONT)
        self.see("removed its pin")
        self.assertEqual(self.pins(self.owner), [])

    def test_a_file_that_has_changed_since_it_was_chosen_is_named(self) -> None:
        path = self.dir / "draft.txt"
        path.write_text("first")
        self.enter("Pins")
        self.choose_files(other=b"replaced below")
        self.dialog.locator("input[type=file]").first.set_input_files(path)
        self.see("draft.txt", self.dialog)
        self.page.context.unroute_all()
        path.unlink()
        self.submit("Add")
        self.see("draft.txt has changed or moved", self.tray)
        self.errors.remove(next(text for text in self.errors if "net::ERR_" in text))

    def test_a_failed_upload_is_retried_after_a_new_sign_in(self) -> None:
        self.p.cli("owner", "set", self.owner, "--max-pins", "1")
        self.enter("Pins")
        self.choose_files(one=b"one", two=b"two")
        self.dialog.get_by_label("Keep for").select_option("Until a date")
        self.submit("Add", Last_day="2099-06-15")
        self.see("1 of 2 uploads failed", self.tray)
        self.expect_refusal(409)
        self.check("uploads-failed")
        self.p.cli("owner", "set", self.owner, "--max-pins", "2")
        self.follow("Access")  # this page does not poll, so the upload is the first to be refused
        self.see(self.key.split("_")[2], self.page.get_by_role("table"))
        self.end_session()
        self.click("Retry two.txt", self.tray)
        self.see("Your session has ended")
        self.submit("Sign in", API_key=self.key)
        self.see("2 uploads finished", self.tray)
        made = [(pin["name"], pin["expires"][:7]) for pin in self.pins(self.owner)]
        self.assertEqual(made, [("two.txt", "2099-06"), ("one.txt", "2099-06")])
        self.expect_ended_session()

    def test_all_matches_are_removed_and_brought_back(self) -> None:
        cid = self.kubos[0].add(b"many", pin=False)
        self.bulk(self.owner, [{"cid": cid, "name": f"{kind}-{n}"} for n in range(60) for kind in ("log", "keep")])
        self.enter("Pins")
        self.page.get_by_label("Search").fill("log")
        expect(self.page.locator("tbody a")).to_have_text([f"log-{n}" for n in range(59, 9, -1)])
        self.page.get_by_label("Select page").check()
        self.click("Select all matches")
        self.see("60 selected")
        self.click("Remove selected")
        self.submit("Remove")
        self.assertEqual({pin["name"][:4] for pin in self.pins(self.owner, limit=200)}, {"keep"})
        self.click("Undo")
        self.see("60 pins restored")
        expect(self.page.locator("tbody tr")).to_have_count(50)
        self.assertEqual(len(self.pins(self.owner, limit=200)), 120)

    def test_kept_content_is_found_by_its_cid_and_removed(self) -> None:
        old = self.pinned("first.txt")
        body = {"cid": cid_of("never"), "zones": ["nowhere"]}
        new = self.p.ask("POST", f"/v1/pins/{old['id']}/replace", body, self.key).json["id"]
        until(lambda: "kept" in self.p.ask("GET", f"/v1/pins/{new}", key=self.key).json, "the old content is kept")
        self.enter("Pins")
        self.page.get_by_label("Search").fill(old["cid"])
        expect(self.row("first.txt").get_by_role("link", name=new)).to_be_visible()
        self.check("kept")
        self.click("Remove first.txt")
        self.submit("Remove")
        self.see("No pins match")
        self.assertEqual([pin["id"] for pin in self.pins(self.owner)], [new])

    def test_the_list_says_which_pins_a_restore_would_publish(self) -> None:
        for name, gateway in (("open.txt", "on"), ("private.txt", "off")):
            self.p.unpin(self.pinned(name, gateway=gateway)["id"], self.key)
        self.enter("Removed")
        expect(self.row("open.txt").get_by_text("Public", exact=True)).to_be_visible()
        self.see("Not public", self.row("private.txt"))
        self.check("removed-public")

    def test_removed_pins_are_listed_and_restored(self) -> None:
        self.p.pin(cid_of("brief"), self.key, name="brief", ttl="1s")
        until(lambda: self.p.ask("GET", "/v1/removed", key=self.key).json["pins"], "it has expired")
        old = self.pinned("draft.md", tags=["work"], gateway="off")
        self.enter("Pins", "draft.md")
        self.see("draft.md", self.card("Content"))
        self.choose("draft.md", "Remove")
        self.submit("Remove")
        self.p.cli("owner", "set", self.owner, "--disabled", "true")
        self.click("Undo")
        self.see("0 pins restored, and 1 failed")
        self.p.cli("owner", "set", self.owner, "--disabled", "false")
        self.follow("Removed")
        expect(self.page.locator("tbody tr")).to_have_text([re.compile("^draft.md"), re.compile("^brief.*Expired")])
        self.check("removed")
        self.click("Restore draft.md")
        expect(self.row("draft.md").get_by_role("link", name="Restored")).to_be_visible()
        [pin] = self.pins(self.owner)
        self.assertEqual([pin[name] for name in ("cid", "tags", "meta")], [old["cid"], old["tags"], old["meta"]])
        self.click("Restore brief")
        self.submit("Restore")
        self.assertEqual(self.days_left(), {"draft.md": None, "brief": 30})


class OnCluster(Files):
    """The browser talks to the second of two servers, and the nodes have remote workers of the first."""

    @classmethod
    def serve(cls) -> None:
        cls.p = two_servers(cls.dir, cls.kubos, servers.FakeScylla("--nodes", 1, "--replicas", 1))[1]


if __name__ == "__main__":
    servers.main()
