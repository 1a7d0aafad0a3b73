"""A tenant's tasks in the web console, in Chromium and on real Kubo nodes."""

import io
import json
import os
import pathlib
import re
import shlex
import signal
import struct
import tarfile
import zlib
from unittest import mock

import payments
import servers
from browser import PHONE, ConsoleStory, expect
from distributed import two_servers
from identity import totp
from servers import Pinfold, cid_of, until

SCRIPT = "<script>document.title = 'ran'</script>"


def png(width: int, height: int) -> bytes:
    def chunk(kind: bytes, data: bytes) -> bytes:
        return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))

    pixels = zlib.compress((b"\0" + b"\x5c\x7c\xfa" * width) * height)
    head = struct.pack(">IIBBBBB", width, height, 8, 2, 0, 0, 0)
    return b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", head) + chunk(b"IDAT", pixels) + chunk(b"IEND", b"")


def shortened(cid: str) -> str:
    return f"{cid[:10]}…{cid[-7:]}"


class Tenant(ConsoleStory):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        with mock.patch.dict(os.environ, IPFS_NS_MAP=f"site.example:/ipfs/{cid_of('the site')}"):
            cls.kubos = servers.Kubos(cls.dir, 2).nodes
        cls.p = cls.serve(webhooks_allow="127.0.0.1/32")
        cls.p.settle(2)

    @classmethod
    def serve(cls, **options: str) -> Pinfold:
        return Pinfold(cls.dir, [kubo.url for kubo in cls.kubos], **options).start()

    def setUp(self) -> None:
        """Each test is a new tenant, which has no role for any other owner."""
        super().setUp()
        self.owner = self._testMethodName.replace("_", "-")[5:25]
        self.key = self.p.cli("key", "create", "--owner", self.owner, "--role", "owner-admin").stdout.strip()
        self.page.context.grant_permissions(["clipboard-read", "clipboard-write"])

    def enter(self, *links: str) -> None:
        self.sign_in(self.key)
        for link in links:
            self.follow(link)

    def pinned(self, content: bytes, **fields: object) -> dict:
        pin = self.p.pin(self.kubos[0].add(content, pin=False), self.key, **fields)
        until(lambda: self.p.status(pin, self.key) == "pinned", "it is pinned")
        return self.p.ask("GET", f"/v1/pins/{pin}", key=self.key).json

    def folder(self, files: dict[str, bytes]) -> pathlib.Path:
        root = self.dir / self.owner / "site"
        for name, content in files.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_bytes(content)
        return root

    def copied(self, message: str) -> str:
        self.see(message)
        return self.page.evaluate("navigator.clipboard.readText()")

    def downloaded(self, button: str) -> bytes:
        with self.page.expect_download() as download:
            self.click(button)
        return download.value.path().read_bytes()

    def test_dropped_and_chosen_folders_get_the_cid_of_ipfs_add(self) -> None:
        names = ("a/b.txt", "a.txt", "a-b/c", 'odd/50%25 "x" + ü.txt', ".env", *(f"many/{n}" for n in range(120)))
        root = self.folder({name: name.encode() for name in names})
        with_hidden = self.kubos[0].ipfs("add", "-rQn", "--hidden", str(root)).strip()
        self.enter("Pins")
        self.click("Add pins")
        self.dialog.get_by_label("Choose a folder").set_input_files(root)
        self.dialog.get_by_label("Include 1 hidden entry").check()
        self.submit("Add")
        self.see("1 upload finished")
        self.click("Close uploads")
        self.assertEqual([(pin["name"], pin["cid"]) for pin in self.pins(self.owner)], [("site", with_hidden)])

        (root / "empty").mkdir()
        devtools = self.page.context.new_cdp_session(self.page)
        for step in ("dragEnter", "dragOver", "drop"):
            data = {"items": [], "files": [str(root)], "dragOperationsMask": 1}
            devtools.send("Input.dispatchDragEvent", {"type": step, "x": 700, "y": 500, "data": data})
        self.see("site (124 files", self.dialog)
        self.check("add-folder")
        self.submit("Add")
        self.see("1 upload finished")
        self.assertEqual(self.pins(self.owner)[0]["cid"], self.kubos[0].ipfs("add", "-rQn", str(root)).strip())

    def test_an_upload_shows_progress_and_is_cancelled(self) -> None:
        self.enter("Pins")
        self.click("Add pins")
        self.dialog.get_by_label("Drop files here").set_input_files(self.folder({"big": bytes(40 << 20)}) / "big")
        self.page.context.unroute_all()  # an intercepted request reports no progress
        self.p.process.send_signal(signal.SIGSTOP)  # the upload stalls once the socket's buffers are full
        self.addCleanup(self.p.process.send_signal, signal.SIGCONT)
        self.submit("Add")
        expect(self.card("Uploads").get_by_role("progressbar")).to_have_attribute("value", re.compile(r"^0\.\d"))
        with self.page.expect_event("requestfailed", lambda request: "/v1/add" in request.url):
            self.click("Cancel big")
        self.see("Cancelled")
        self.p.process.send_signal(signal.SIGCONT)
        self.assertEqual(self.pins(self.owner), [])

    def test_a_refused_upload_gives_the_reason(self) -> None:
        self.enter("Pins")
        self.click("Add pins")
        self.dialog.get_by_label("Drop files here").set_input_files(self.folder({"big": bytes(40 << 20)}) / "big")
        self.page.context.unroute_all()  # the reply must arrive while the browser is still sending
        self.p.cli("owner", "set", self.owner, "--max-bytes", "1MiB")
        self.submit("Add")
        expect(self.card("Uploads").get_by_role("alert")).to_have_text(re.compile("quota|limit"))
        self.expect_refusal(409)
        self.assertEqual(self.pins(self.owner), [])

    def test_a_refresh_does_not_swallow_a_click(self) -> None:
        lower = self.pinned(b"lower", name="lower")
        self.pinned(b"upper", name="upper")
        self.enter("Pins")
        self.page.get_by_role("button", name="Actions for upper").hover()
        self.page.mouse.down()
        self.p.unpin(lower["id"], self.key)
        with self.page.expect_request_finished(lambda request: "/v1/pins?" in request.url):
            pass
        self.await_frames()
        self.page.mouse.up()
        self.page.get_by_role("menuitem", name="Edit").click()
        expect(self.dialog.get_by_label("Name")).to_have_value("upper")
        expect(self.page.locator("tbody a")).to_have_text(["upper"])

    def test_content_is_browsed_previewed_and_never_run(self) -> None:
        files = {"page.html": SCRIPT.encode(), "logo.svg": f"<svg>{SCRIPT}</svg>".encode(), "blob": b"\0\1\2"}
        files |= {"img #1/photo?.png": png(320, 200), "long.txt": "€".encode() * 40000, "empty": b""}
        root = self.folder(files | {f"many/{n:03}": b"x" for n in range(130)})
        self.p.cli("add", "-r", str(root), "--name", "site", "--wait", PINFOLD_KEY=self.key)
        self.enter("Pins", "site")
        self.see("page.html")
        self.check("browse")
        for name, shown in (
            ("page.html", SCRIPT),
            ("logo.svg", SCRIPT),
            ("blob", "No preview"),
            ("empty", "This file is empty"),
            ("long.txt", "This is the first 64 KiB"),
        ):
            self.follow(name)
            self.see(shown)
            expect(self.page.locator("main script, main svg:not(.icon), iframe")).to_have_count(0)
            if name == "page.html":
                self.check("preview-text")
                self.assertEqual(self.downloaded("Download"), files[name])
            self.follow("site")
        self.follow("img #1")
        self.follow("photo?.png")
        expect(self.page.get_by_role("img", name="Image of 320 by 200 pixels")).to_be_visible()
        self.check("preview-image")
        self.follow("site")
        self.follow("many")
        expect(self.page.locator("tbody tr")).to_have_count(100)
        self.click("Next")
        expect(self.page.locator("tbody a")).to_have_text([f"{n}" for n in range(100, 130)])
        with tarfile.open(fileobj=io.BytesIO(self.downloaded("Download as tar"))) as archive:
            self.assertEqual(sorted(archive.getnames())[:2], ["many", "many/000"])
        self.assertEqual(self.page.title(), "Pins · Pinfold")

    def test_the_list_copies_a_cid_or_link_and_downloads(self) -> None:
        pin = self.pinned(b"shared", name="report")
        self.enter("Pins")
        self.choose("report", "Copy CID")
        self.assertEqual(self.copied("Copied."), pin["cid"])
        self.choose("report", "Copy link")
        link = self.copied("Download link copied")
        self.assertEqual(self.p.ask("GET", link.removeprefix(self.p.url), key="").body, b"shared")
        self.assertEqual(self.downloaded("Download report"), b"shared")

    def test_many_pins_are_changed_together(self) -> None:
        cid = self.kubos[0].add(b"selected", pin=False)
        self.bulk(self.owner, [{"cid": cid, "name": f"file-{n:02}", "tags": ["old", "kept"]} for n in range(53)])
        self.enter("Pins")

        def select() -> None:
            for name in ("file-52", "file-51"):
                self.page.get_by_label(f"Select {name}").check()

        select()
        self.click("Renew selected")
        self.dialog.get_by_label("Keep for").select_option("90 days")
        self.dialog.get_by_label("remove 2 of 2 pins sooner").check()
        self.submit("Renew")
        for action, fields in (
            ("Tag", {"Add_tags": "new", "Remove_tags": "old"}),
            ("Set copies", {"Copies": "2"}),
        ):
            select()
            self.click(f"{action} selected")
            self.submit(action, **fields)
        changed = [(sorted(pin["tags"]), pin["replicas"]["min"], "expires" in pin) for pin in self.pins(self.owner)]
        self.assertEqual(changed, [(["kept", "new"], 2, True)] * 2 + [(["kept", "old"], 1, False)] * 51)

        rule = {
            "id": "keep",
            "actions": ["pins:delete"],
            "when": [{"attr": "name", "op": "prefix", "value": "file-52"}],
        }
        self.p.cli("policy", "set", "-", "--owner", self.owner, stdin=json.dumps({"rules": [rule]}))
        select()
        self.click("Next")
        expect(self.page.locator("tbody tr")).to_have_count(3)
        self.page.get_by_label("Select page").check()
        self.see("5 selected")
        self.check("selection")
        self.click("Remove selected")
        self.submit("Remove", closes=False)
        self.see("4 pins removed, and 1 failed:\nfile-52")
        self.expect_refusal(403)
        self.submit("Cancel")
        self.see("1 selected")
        self.assertEqual(len(self.pins(self.owner)), 49)

    def test_a_pin_is_verified_given_an_origin_and_replaced(self) -> None:
        settings = {"name": "site", "tags": ["prod"], "meta": {"team": "web", "pinfold.gateway": "off"}, "priority": 3}
        old = self.pinned(b"first version", ttl="30d", replicas={"min": 1, "max": 2}, **settings)
        self.enter("Pins", "site")
        self.choose("site", "Verify")
        self.see("Intact", self.card("Copies"))
        origin = f"/dns4/origin.example/tcp/4001/p2p/{self.kubos[0].id}"
        self.choose("site", "Add origin")
        self.submit("Add", Address=origin)
        self.see(origin, self.card("Details"))

        def kept() -> dict:
            [pin] = self.pins(self.owner)
            self.see(pin["id"], self.card("Details"))
            for name in (*settings, "expires", "replicas"):
                self.assertEqual(pin[name], old[name])
            return pin

        second = self.kubos[0].add(b"second version", pin=False)
        self.choose("site", "Replace")
        self.submit("Replace", New_CID=f"ipfs://{second}")
        self.assertEqual(kept()["cid"], second)
        self.choose("site", "Replace")
        self.dialog.get_by_label("Drop files here").set_input_files(self.folder({"v3": b"third version"}) / "v3")
        self.check("replace")
        self.submit("Replace")
        self.see("1 upload finished")
        self.assertEqual(self.kubos[0].ipfs("cat", kept()["cid"]), "third version")

    def test_a_site_is_published_updated_and_rolled_back(self) -> None:
        page = self.dir / "page.html"
        page.write_text("second version")
        first = self.kubos[0].put_block(b"first version")
        self.enter("Sites")
        self.click("Publish a site")
        self.check("publish")
        self.submit("Publish", Name="docs", CID=first, Domains="site.example")
        expect(self.row("docs")).to_contain_text("dnslink=/ipns/k51")
        until(lambda: self.p.ask("GET", "/v1/follows/docs", key=self.key).json.get("cid") == first, "it is served")
        address = self.p.ask("GET", "/v1/follows/docs", key=self.key).json["site"]["url"]
        expect(self.row("docs").get_by_role("link", name=address, exact=True)).to_be_visible()
        self.click("Update docs")
        self.dialog.locator("input[type=file]").first.set_input_files(page)
        self.submit("Publish")
        expect(self.row("docs")).to_contain_text("Version 2")
        self.check("sites")
        self.click("Roll back docs")
        self.submit("Roll back")
        expect(self.row("docs")).to_contain_text("Version 1")
        self.assertEqual([pin["cid"] for pin in self.pins(self.owner)], [first])

    def test_a_name_is_followed(self) -> None:
        self.kubos[0].put_block(b"the site")
        self.enter("Sites")
        self.click("Follow a name")
        self.submit("Follow", Name="site.example", Tags="web")
        expect(self.row("site.example")).to_contain_text("Pinned")
        self.assertEqual([(pin["cid"], pin["tags"]) for pin in self.pins(self.owner)], [(cid_of("the site"), ["web"])])
        self.check("names")
        self.click("Stop site.example")
        self.dialog.get_by_label("Also remove").check()
        self.submit("Stop")
        self.see("No sites yet")
        self.assertEqual(self.pins(self.owner), [])

    def test_a_pasted_list_is_reviewed_before_anything_is_pinned(self) -> None:
        a, b, c = map(cid_of, "abc")
        self.enter("Pins")
        self.click("Add pins")
        self.submit("Review", closes=False, CIDs=f"{a},{b},typo")
        self.see('"typo" is not one', self.dialog)
        self.expect_refusal(400)
        table = f"name,cid,ttl,colour\nfirst,ipfs://{a},1d,red\nsecond,{b},,\nsecond,{b},,\nthird,/ipfs/{c}/x,,"
        self.submit("Review", closes=False, CIDs=table, Tags="pasted")
        for text in ("2 pins found", "first", "Line 5", "colour", "1 repeated entry"):
            self.see(text, self.card("Review"))
        self.assertEqual(self.pins(self.owner), [])
        self.check("review")
        self.page.set_viewport_size(PHONE)
        self.dialog.get_by_role("button", name="Add", exact=True).scroll_into_view_if_needed()
        expect(self.card("Review").get_by_role("table")).to_be_in_viewport()
        self.submit("Add")
        made = {pin["name"]: (pin["cid"], pin["tags"], "expires" in pin) for pin in self.pins(self.owner)}
        self.assertEqual(made, {"first": (a, ["pasted"], True), "second": (b, ["pasted"], False)})

    def test_cids_on_one_line_are_all_pinned(self) -> None:
        a, b, c = cids = [cid_of(f"one line {n}") for n in range(3)]
        self.p.cli("deny", "add", b)
        self.enter("Pins")
        self.click("Add pins")
        self.submit("Review", closes=False, CIDs=f"{a},{b},{c},{a}")
        expect(self.card("Review").locator("code")).to_have_text([shortened(cid) for cid in cids])
        self.submit("Add", closes=False)
        self.see(f"2 pins added, and 1 failed:\nLine 1, {shortened(b)}:")
        self.p.cli("deny", "rm", b)
        self.submit("Add")
        made = [(pin["cid"], pin.get("name")) for pin in self.pins(self.owner)]
        self.assertCountEqual(made, [(cid, None) for cid in cids])

    def test_search_takes_what_people_paste(self) -> None:
        pin = self.pinned(b"wanted", name="wanted")
        self.pinned(b"other", name="other")
        cid = pin["cid"]
        bases = [self.kubos[0].ipfs("cid", "format", "-b", base, cid).strip() for base in ("base58btc", "base36")]
        self.enter("Pins")
        names = self.page.locator("tbody a")
        for text in (
            shortened(cid),
            f"ipfs://{cid}",
            f"https://gateway.example/ipfs/{cid}/a.txt?x=1",
            f"https://{cid}.ipfs.gateway.example/",
            f"gateway.example/ipfs/{cid}",
            *bases,
            pin["id"],
        ):
            expect(names).to_have_text(["other", "wanted"])
            self.page.get_by_label("Search").fill(text)
            expect(names).to_have_text(["wanted"])
            self.page.get_by_label("Search").fill("")
        self.page.get_by_label("Search").fill(self.p.pin(cid_of("of another owner")))
        self.see("No pins match")
        self.expect_refusal(404)

    def test_going_back_keeps_the_page_and_the_filter(self) -> None:
        cid = self.kubos[0].add(b"paged", pin=False)
        self.bulk(self.owner, [{"cid": cid, "name": f"file-{n:02}", "tags": ["a" if n else "b"]} for n in range(53)])
        self.enter("Pins")
        self.page.get_by_label("Tag", exact=True).fill("a")
        self.page.wait_for_url(re.compile("tag=a"))
        self.click("Next")
        for back in (self.page.go_back, lambda: self.follow("← All pins")):
            self.follow("file-01")
            self.see("Details")
            back()
            expect(self.page.locator("tbody a")).to_have_text(["file-02", "file-01"])
        self.click("Previous")
        expect(self.page.locator("tbody tr")).to_have_count(50)

    def test_odd_names_stay_readable(self) -> None:
        blank = self.pinned(b"blank", name=" \u200b ")
        self.pinned(b"reversed", name="safe\u202egpj.exe")
        self.pinned(b"long", name="W" * 255)
        self.enter("Pins")
        self.page.set_viewport_size(PHONE)
        expect(self.page.locator("tbody a")).to_have_count(3)
        self.assertTrue(self.page.locator(".who strong").evaluate("name => name.scrollWidth <= name.clientWidth"))
        self.assertLess(self.page.locator("tbody a").first.bounding_box()["height"], PHONE["height"] / 6)
        self.check("odd-names")
        self.choose("safe\u202egpj.exe", "Remove")
        self.assertIn("Remove safe\\u202egpj.exe? Its content", self.dialog.inner_text())
        self.submit("Cancel")
        self.follow(shortened(blank["cid"]))
        self.see(blank["id"])

    def test_events_have_names_and_the_audit_log_starts_with_the_newest(self) -> None:
        self.enter("Overview")
        self.see("Upload a file or a folder", self.card("Pins by status"))
        self.check("empty-overview")
        pin = self.pinned(b"announced", name="holiday photos")
        self.see("holiday photos", self.card("Recent events"))
        self.p.unpin(pin["id"], self.key)
        expect(self.card("Recent events").get_by_role("listitem").first).to_contain_text("holiday photosRemoved")
        self.follow("Access")
        self.follow("Audit log")
        expect(self.page.locator("tbody tr").filter(has_text="/v1/pins")).to_have_text(
            [re.compile("DELETE"), re.compile("POST")]
        )

    def test_a_new_key_comes_with_a_command_that_works(self) -> None:
        self.enter("Pins", "Create a key")
        self.click("Create key")
        self.submit("Create", closes=False)
        self.see("endpoint", self.dialog)
        self.check("new-key")
        self.click("Copy command")
        program, *args = shlex.split(self.copied("Copied."))
        self.assertEqual(program, "ipfs")
        self.kubos[1].ipfs(*args)
        cid = self.kubos[1].add(b"from kubo")
        self.kubos[1].ipfs("pin", "remote", "add", "--service=pinfold", "--background", cid)
        self.assertEqual([pin["cid"] for pin in self.pins(self.owner)], [cid])

    def test_webhooks_are_added_tested_rotated_and_removed(self) -> None:
        receiver = payments.Receiver(self)
        self.enter("Access", "Webhooks")
        self.click("Add webhook")
        self.dialog.get_by_label("An invoice changes").uncheck()
        self.submit("Add", closes=False, URL=receiver.url)
        first = self.dialog.locator("code").inner_text()
        self.click("Close")
        [hook] = self.p.ask("GET", "/v1/webhooks", key=self.key).json["webhooks"]
        self.assertEqual(hook["events"], ["pin", "debt"])
        self.click(f"Test {receiver.url}")
        self.see("Delivered", self.card("Deliveries"))
        self.check("webhooks")
        self.card("Deliveries").get_by_role("button", name="Resend").click()
        until(lambda: len(receiver.requests) == 2, "it has arrived again")
        self.click(f"Rotate {receiver.url}")
        self.submit("Rotate", closes=False)
        self.assertRegex(self.dialog.locator("code").inner_text(), f"^(?!{re.escape(first)})whsec_")
        self.click("Close")
        self.click(f"Remove {receiver.url}")
        self.submit("Remove")
        self.see("No webhooks yet")

    def test_the_second_factor_is_turned_on_and_off(self) -> None:
        self.enter("Access", "Second factor")
        self.click("Set up")
        secret = self.dialog.locator("code").inner_text()
        self.check("totp-setup")
        self.submit("Turn on", closes=False, Code_from_the_app=totp(secret))
        self.see("Keep these recovery codes")
        codes = self.dialog.locator("code").inner_text().split()
        self.click("Close")
        self.see("Active")
        self.check("totp")
        self.click("Turn off")
        self.submit("Turn off", closes=False)
        self.submit("Confirm", Authentication_code=codes[0])
        self.expect_refusal(401)
        expect(self.page.get_by_role("button", name="Set up")).to_be_visible()
        self.assertFalse(self.p.ask("GET", "/v1/auth/whoami", key=self.key).json["totp"])


class OnCluster(Tenant):
    """The browser talks to the second of two servers, and the nodes have remote workers of the first."""

    @classmethod
    def serve(cls, **options: str) -> Pinfold:
        return two_servers(cls.dir, cls.kubos, servers.FakeScylla("--nodes", 1, "--replicas", 1), **options)[1]


if __name__ == "__main__":
    servers.main()
