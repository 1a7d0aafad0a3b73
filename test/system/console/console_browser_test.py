#!/usr/bin/env python3
"""Drives every page of the web console in Chromium, against a real server, Kubo nodes and OIDC issuer."""
import json
import re

import servers
from browser import ConsoleStory, expect
from identity import Issuer, totp
from servers import Pinfold, cid_of, until

MARKUP = "<img src=x onerror=alert(1)>"


class Pages(ConsoleStory):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.kubos = servers.Kubos(cls.dir, 3).nodes
        cls.p = Pinfold(cls.dir, [kubo.url for kubo in cls.kubos[:2]]).start()
        cls.p.settle(2)
        for kubo, name, zone in zip(cls.kubos, ("ams-1", "fra-1"), ("eu-west", "eu-central"), strict=False):
            cls.p.ask("PATCH", f"/v1/peers/{kubo.id}", {"name": name, "zone": zone})

    def pinned(self, owner, content, **fields):
        key, cid = self.p.owner_key(owner), self.kubos[0].add(content, pin=False)
        pin = self.p.pin(cid, key, **fields)
        until(lambda: self.p.status(pin, key) == "pinned", "it is pinned")
        return cid

    def test_overview(self):
        cid = self.pinned("overview", b"overview")
        self.open("Overview", "overview")
        for figure in ("Nodes", "Free space", "Pins", "Copies"):
            self.see(figure, self.card("Summary"))
        self.see("Nodes up", self.card("Capacity"))
        self.see("Missing", self.card("Drift"))
        pinned = self.p.ask("GET", "/v1/summary").json["pins"]["pinned"]
        expect(self.card("Pins by status").get_by_role("listitem").first).to_have_text(f"Pinned{pinned}")
        expect(self.card("Pins by status").get_by_role("img")).to_be_visible()
        self.see(cid[-7:], self.card("Recent events"))
        self.see(self.pinned("overview", b"while the page is open")[-7:], self.card("Recent events"))
        self.check("overview")

    def test_objectives(self):
        self.open("Objectives", "overview")
        expect(self.card("Service level objectives").locator(".stat")).to_have_count(6)
        self.check("objectives")

    def test_system(self):
        self.open("System", "overview")
        self.see(self.p.ask("GET", "/v1/status").json["version"], self.card("Servers"))
        self.see("0 to 63", self.card("Servers"))
        self.see("worker inside this server", self.card("Workers"))
        self.see("rocksdb", self.card("Database"))
        self.see("not configured", self.card("NATS"))
        self.check("system")
        refusal = {"code": "unavailable", "subcode": "no_database"}
        self.page.route("**/v1/system", lambda route: route.fulfill(status=503, json=refusal))
        self.see("refuses all requests", self.card("Database"))
        expect(self.card("Servers")).to_have_count(0)
        self.page.unroute("**/v1/system")
        self.see("0 to 63", self.card("Servers"))
        self.expect_refusal(503)

    def test_a_dropped_file_is_pinned_edited_renewed_and_removed(self):
        self.open("Pins", "upload")
        self.see("upload has 0 pins")
        self.page.evaluate("""() => {
            const dataTransfer = new DataTransfer();
            dataTransfer.items.add(new File(['dropped content'], 'notes 100%.txt'));
            dispatchEvent(new DragEvent('drop', {dataTransfer}));
        }""")
        self.see("This service has no public gateway", self.dialog)
        self.submit("Add", Copies="2", Tags="docs, team")
        expect(self.row("notes 100%.txt")).to_contain_text("Pinned2 of 2")
        [pin] = self.pins("upload")
        self.assertEqual(pin["tags"], ["docs", "team"])
        holders = [kubo for kubo in self.kubos if kubo.pinned(pin["cid"]) is not None]
        self.assertEqual([kubo.ipfs("cat", pin["cid"]) for kubo in holders], ["dropped content"] * 2)

        self.choose("notes 100%.txt", "Edit")
        self.submit("Save", Name=MARKUP, Tags=MARKUP)
        self.choose(MARKUP, "Renew")
        expect(self.dialog.get_by_label("Keep for")).to_have_value("forever")  # it must not start to expire
        self.dialog.get_by_label("Keep for").select_option("90 days")
        self.dialog.get_by_label("sooner").check()
        self.submit("Renew")
        expect(self.row(MARKUP)).to_contain_text("in 90 days")
        self.check("pins")
        self.follow(MARKUP)
        expect(self.page.get_by_role("heading", level=1)).to_have_text(f"{MARKUP} Pinned")
        expect(self.page.locator("main img")).to_have_count(0)
        self.choose(MARKUP, "Remove")
        self.submit("Remove")
        self.see("upload has 0 pins")
        self.assertEqual(self.pins("upload"), [])

    def test_a_pasted_list_reports_bad_lines_and_shows_live_status(self):
        self.open("Pins", "paste")
        self.click("Add pins")
        self.dialog.get_by_label("Drop files here").set_input_files(
            {"name": "chosen.txt", "mimeType": "text/plain", "buffer": b"chosen"})
        self.submit("Review", closes=False, CIDs=f"{cid_of('arrives later')} late block\n\nnot-a-cid")
        for text in ("1 pin found", "Line 3", "not-a-cid"):
            self.see(text, self.card("Review"))
        self.submit("Add")
        expect(self.row("chosen.txt")).to_contain_text("Pinned")
        self.page.get_by_label("Search").fill("LATE")
        expect(self.row("chosen.txt")).to_have_count(0)
        expect(self.row("late block")).to_contain_text("Pinning")
        for kubo in self.kubos:
            kubo.put_block(b"arrives later")
        expect(self.row("late block")).to_contain_text("Pinned")

    def test_search_filters_and_pages(self):
        cid = self.pinned("many", b"many", name="oldest", tags=["rare"])
        lines = "".join(json.dumps({"cid": cid_of("many"), "name": f"file-{n:02}"}) + "\n" for n in range(60))
        self.p.ask("POST", "/v1/bulk/create", raw=lines,
                   headers={"Pinfold-Owner": "many", "Content-Type": "application/x-ndjson"})
        self.open("Pins", "many")
        rows = self.page.locator("tbody tr")
        expect(rows).to_have_count(50)
        self.click("Next")
        expect(rows).to_have_count(11)
        self.click("Previous")
        expect(rows).to_have_count(50)
        for label, value, found in (("Search", "file-1", 10), ("Search", cid_of("absent"), 0), ("Search", cid, 50),
                                    ("Tag", "rare", 1)):
            self.page.get_by_label(label, exact=True).fill(value)
            expect(rows).to_have_count(found)
            self.see("No pins match" if found == 0 else "Expires")
        self.page.reload()
        expect(rows).to_have_text([re.compile("oldest")])
        self.page.get_by_label("Status").select_option("failed")
        self.see("No pins match")

    def test_a_pin_shows_errors_and_nodes_that_were_left_out(self):
        # Kubo stores this block, but cannot decode it as dag-pb.
        self.kubos[0].put_block(b"not a dag-pb node")
        self.p.pin(cid_of("not a dag-pb node", 0x70), self.p.owner_key("stuck"), name="broken", replicas=2,
                   zones=["eu-west"])
        self.open("Pins", "stuck")
        self.follow("broken")
        expect(self.card("Nodes left out").get_by_role("row").filter(has_text="fra-1")).to_contain_text("Wrong zone")
        copy = self.card("Copies").get_by_role("row").filter(has_text="ams-1")
        expect(copy).to_contain_text("protobuf", ignore_case=True)
        self.check("pin")
        self.choose("broken", "Retry")
        self.see("Failed copies are being retried")
        self.follow("Overview")
        self.see("Some copies have no node", self.card("Drift"))
        expect(self.page.get_by_text("No drift")).to_have_count(0)
        self.page.go_back()
        self.choose("broken", "Remove")
        self.submit("Remove")

    def test_nodes_are_added_paused_verified_collected_and_drained(self):
        third = self.kubos[2]
        self.open("Nodes")
        self.click("Add node")
        self.submit("Add", Kubo_RPC_URL=third.url, Name="nyc-1", Zone="us-east")
        node = self.card("nyc-1")
        self.see("us-east", node)
        cid = self.pinned("nodes", b"moves away", allocations=[third.id])
        self.assertIsNotNone(third.pinned(cid))
        self.click("Pause nyc-1")
        self.see("Paused", node)
        self.click("Resume nyc-1")
        self.click("Verify nyc-1")
        self.see("0 lost", node)
        self.click("Drain nyc-1")
        self.submit("Drain")
        self.see("All copies have moved", node)
        self.assertEqual([kubo.pinned(cid) is not None for kubo in (third, *self.kubos[:2])].count(True), 1)
        self.assertIsNone(third.pinned(cid))
        self.click("GC nyc-1")
        self.submit("Collect")
        until(lambda: not third.has(cid), "the block is collected")
        expect(self.card("Buckets").get_by_role("img").locator("span")).to_have_count(256)
        self.check("nodes")

    def test_usage_and_an_invoice(self):
        self.pinned("acme", b"billed" * 100000)
        self.open("Usage", "acme")
        self.see("No price applies")
        self.p.cli("price", "set", "default", "--currency", "USD", "--rate", "0.02", "--minimum", "310.00")
        invoice = json.loads(self.p.cli("invoice", "issue", "--owner", "acme", "--json").stdout)
        self.page.reload()
        expect(self.card("Stored bytes").get_by_role("img")).to_be_visible()
        self.see(f"Spend this month{invoice['total']} USD0.00 USD not yet invoiced")
        self.check("usage")
        self.follow(f"Invoice {invoice['serial']}")
        expect(self.page.get_by_role("row", name=f"Total {invoice['total']} USD")).to_be_visible()
        expect(self.page.locator(".invoice .lines tbody tr")).to_have_count(len(invoice["lines"]))
        self.check("invoice")

    def test_access(self):
        self.open("Access", "team")
        self.click("Create key")
        self.submit("Create", closes=False, Name="deploy")
        key = self.dialog.locator("code").first.inner_text()
        self.assertEqual(self.p.ask("GET", "/v1/usage", key=key).json["owner"], "team")
        self.page.keyboard.press("Escape")
        self.see("deploy")
        self.check("keys")

        self.follow("Members")
        self.click("Add member", self.card("Members of team"))
        self.dialog.get_by_role("checkbox", name="auditor").check()
        self.submit("Save", Subject="key:" + key.split("_")[2])
        self.assertIn("auditor", self.p.ask("GET", "/v1/auth/whoami", key=key).json["roles"])
        self.check("members")

        session = self.p.ask("POST", "/v1/sessions", key=key).json
        self.follow("Sessions")
        self.check("sessions")
        self.click(f"Revoke {session['id']}")
        self.submit("Revoke")
        self.assertEqual(self.p.ask("GET", "/v1/usage", key=session["token"]).status, 401)

        self.follow("Deny list")
        self.see("applies to all owners")
        self.click("Deny content")
        self.submit("Deny", CID=cid_of("denied"), Reason=MARKUP)
        self.assertEqual(self.p.ask("POST", "/v1/pins", {"cid": cid_of("denied")}, key).status, 403)
        self.check("deny")
        self.row(MARKUP).get_by_role("button").click()
        self.submit("Allow")
        self.see("No content is denied")

        self.follow("Keys")
        self.click("Rotate deploy")
        self.submit("Rotate", closes=False)
        key = self.dialog.locator("code").first.inner_text()
        self.click("Close")
        self.assertEqual(self.p.ask("GET", "/v1/usage", key=key).status, 200)
        self.click("Revoke deploy")
        self.submit("Revoke")
        self.assertEqual(self.p.ask("GET", "/v1/usage", key=key).status, 401)

        self.follow("Audit log")
        self.see("POST /v1/keys")
        self.check("audit")
        self.page.get_by_label("Owners").select_option("All owners")
        expect(self.row("DELETE /v1/keys").first).to_contain_text("Owner team")

    def test_a_viewer_sees_no_control_that_it_cannot_use(self):
        self.pinned("readers", b"read only", name="shared")
        self.sign_in(self.p.owner_key("readers", "read"))
        for section, shown, hidden in (("Overview", "No quota", "Next invoice"), ("Pins", "shared", "Nodes"),
                                       ("Usage", "No quota", "Invoices"),
                                       ("Access", "Current", "Audit log")):
            self.follow(section)
            self.see(shown, self.page.get_by_role("main"))
            expect(self.page.locator(".loading")).to_have_count(0)
            expect(self.page.get_by_text(hidden)).to_have_count(0)
            buttons = self.page.get_by_role("main").get_by_role("button")
            expect(buttons).to_have_count(2 if section == "Pins" else 0)
        self.follow("Pins")
        self.click("Actions for shared")
        expect(self.page.get_by_role("menuitem")).to_have_text(["Download", "Copy link", "Copy CID"])

    def test_keyboard_theme_and_owner(self):
        self.open("Pins")
        expect(self.page.get_by_role("heading", level=1)).to_be_focused()
        self.page.keyboard.press("Tab")
        self.page.keyboard.press("Enter")
        expect(self.dialog.get_by_label("Drop files here")).to_be_focused()
        self.check("add-pins")
        self.page.keyboard.press("Escape")
        expect(self.page.get_by_role("button", name="Add pins")).to_be_focused()
        self.click("Dark theme")
        self.click("Switch owner")
        self.submit("Switch", Owner="newcomer")
        self.page.reload()
        self.see("newcomer has 0 pins")
        expect(self.page.locator("html")).to_have_attribute("data-theme", "dark")


class SignIn(ConsoleStory):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.issuer = Issuer(cls.dir)
        cls.p = Pinfold(cls.dir, [servers.FakeKubo().url], auth_oidc_issuer=cls.issuer.url, auth_oidc_name="corp",
                        auth_oidc_audience="pinfold", auth_oidc_client_id="console", auth_oidc_scope="openid pins",
                        auth_oidc_default_role="pinner", auth_wallet_register_role="pinner")
        cls.p.command += ["--auth-wallet-url", cls.p.url]
        cls.issuer.control("set", console=f"{cls.p.url}/")
        cls.p.start()

    def test_a_link_works_once_and_leaves_no_secret_in_the_browser(self):
        link = self.p.cli("console").stdout.strip()
        self.page.goto(link)
        self.see("Pins by status")
        self.assertNotIn("token", self.page.url)
        readable = self.page.evaluate("JSON.stringify([document.cookie, localStorage, sessionStorage])")
        self.assertNotIn("pinfold_", readable)
        self.sign_out()
        self.see("Sign in with corp")
        self.check("sign-in")
        self.page.goto(link)
        self.see("already used")
        self.expect_refusal(401)

    def test_a_link_asks_before_it_replaces_a_session_and_other_tabs_follow(self):
        self.page.goto(self.p.cli("console").stdout.strip())
        self.see("Pins by status")
        first = self.page
        first.goto(f"{self.p.url}/#/pins")
        self.see("Owner admin")
        self.page = first.context.new_page()
        self.page.goto(self.p.cli("console", PINFOLD_KEY=self.p.owner_key("stranger")).stdout.strip())
        self.see("replaces your current sign-in")
        self.assertEqual(self.errors, [])
        self.page.get_by_role("button", name="Continue").click()
        self.see("Owner stranger")
        self.page = first
        self.see("Owner stranger")
        expect(first.get_by_role("alert")).to_have_count(0)
        # Until the first tab hears of the new cookie, it names its old owner, and the server rightly refuses.
        self.errors[:] = [text for text in self.errors if "status of 403" not in text]

    def test_a_tenant_sees_its_price_and_changes_its_details(self):
        self.p.cli("price", "set", "own", "--currency", "EUR", "--rate", "0.07", "--minimum", "31.00")
        self.p.cli("price", "assign", "own", "--owner", "buyer")
        self.p.cli("invoice", "issue", "--owner", "buyer")
        self.sign_in(self.p.cli("key", "create", "--owner", "buyer", "--role", "owner-admin").stdout.strip())
        self.follow("Billing")
        self.see("0.07 EUR", self.card("Price"))
        self.see("Invoice ", self.card("Invoices"))
        self.click("Change")
        details = {"Legal name": "<b>A</b>", "Postal address": "Weg 1\nBonn", "E-mail for invoices": "ap@example.org"}
        self.submit("Save", **details)
        self.see("<b>A</b>", self.card("Details"))
        self.see("ap@example.org is not confirmed")
        self.check("account")
        account = json.loads(self.p.cli("account", "show", "--owner", "buyer", "--json").stdout)
        self.assertEqual(account["address"], "Weg 1\nBonn")

    def test_no_role_is_offered_a_page_that_the_server_refuses(self):
        self.p.cli("price", "set", "default", "--currency", "USD", "--rate", "0.02")
        for role, scope, links in (("owner-admin", "--owner=staff", 14), ("billing", "--owner=staff", 6),
                                   ("auditor", "--all-owners", 9), ("operator", "--all-owners", 10),
                                   ("billing", "--all-owners", 6)):
            key = self.p.owner_key("staff", "metrics")
            self.p.cli("role", "add", "key:" + key.split("_")[2], role, scope)
            self.sign_in(key)
            self.follow("Access")
            self.see("Sessions")
            offered = self.page.get_by_role("navigation").get_by_role("link").all_inner_texts()
            self.assertEqual(len(offered), links, (role, offered))
            for name in reversed(offered):
                self.follow(name)
                expect(self.page.get_by_role("link", name=name, exact=True)).to_have_attribute("aria-current", "page")
                expect(self.page.locator(".loading")).to_have_count(0)
                self.assertEqual((self.page.get_by_role("alert").all_inner_texts(), self.errors), ([], []), role)
            self.sign_out()

    def test_a_wrong_key_is_refused(self):
        self.sign_in("pinfold_wrong")
        self.see("This key is not valid")
        self.expect_refusal(401)

    def test_totp_guards_sign_in_and_sensitive_actions(self):
        key = self.p.owner_key("careful", "admin")
        self.sign_in(key)
        self.follow("Access")
        secret = self.p.ask("POST", "/v1/auth/totp", key=key).json["secret"]
        codes = self.p.ask("POST", "/v1/auth/totp/confirm", {"code": totp(secret)}, key).json["recovery_codes"]
        self.click("Create key")
        self.submit("Create", closes=False)
        self.submit("Confirm", closes=False, Authentication_code=codes[0])
        self.see("Copy the key now")
        self.expect_refusal(401)
        self.click("Close")
        self.sign_out()
        self.sign_in(key)
        self.page.get_by_label("Authentication code").fill(totp(secret, 1))
        self.click("Verify")
        self.see("Pins by status")
        self.expect_refusal(401)

    def test_oidc(self):
        self.origins.add(self.issuer.url)
        self.page.goto(f"{self.p.url}/#/pins")
        self.click("Sign in with corp")
        self.page.get_by_placeholder("Enter any login").fill("ada")
        self.page.get_by_placeholder("and password").fill("any")
        self.click("Sign-in")
        self.click("Continue")
        self.see("oidc:corp:ada")
        self.assertEqual(self.page.url, f"{self.p.url}/#/pins")

        self.page.get_by_label("Search").fill("typed")
        self.page.context.clear_cookies()  # as when the cookie expires
        self.see("Your session has ended")
        first = self.page
        with first.context.expect_page() as opened:
            self.click("Sign in with corp in a new tab")
        self.page = opened.value
        self.click("Sign in with corp")
        self.page.get_by_placeholder("Enter any login").fill("ada")
        self.page.get_by_placeholder("and password").fill("any")
        self.click("Sign-in")
        self.click("Continue")
        expect(first.get_by_role("dialog")).to_have_count(0)
        expect(first.get_by_label("Search")).to_have_value("typed")
        self.expect_ended_session()

    def test_an_oidc_reply_that_was_not_requested_is_refused(self):
        self.page.goto(f"{self.p.url}/?code=x&state=y")
        self.see("not started in this tab")

    def test_a_wallet(self):
        def wallet(call):
            """An EIP-1193 provider that signs with ethers."""
            message = bytes.fromhex(call.get("params", ["0x"])[0][2:]).decode()
            signed = self.issuer.control("wallet", name="ada", message=message)
            return {"eth_requestAccounts": [signed["address"].lower()], "eth_chainId": "0x1",
                    "personal_sign": signed["signature"]}[call["method"]]

        self.page.goto(self.p.url)
        self.click("Sign in with a wallet")
        self.see("No Ethereum wallet")
        self.page.expose_function("wallet", wallet)
        self.page.evaluate("void (window.ethereum = {request: wallet})")
        self.click("Sign in with a wallet")
        self.see("did:pkh:eip155:1:0x")

    def test_an_outage_and_a_revoked_session_are_reported(self):
        key = self.p.ask("POST", "/v1/keys", {"scope": "read"}).json
        self.sign_in(key["key"])
        self.follow("Overview")
        self.see("Traffic this month")
        self.p.stop()
        self.see("The server cannot be reached")
        self.p.start()
        expect(self.page.get_by_role("alert")).to_have_count(0)
        self.errors[:] = [text for text in self.errors if "net::ERR_" not in text]
        self.p.ask("DELETE", f"/v1/keys/{key['id']}")
        self.see("Your session has ended")
        self.click("Discard my work and sign out")
        self.see("Sign in to Pinfold")
        self.expect_ended_session()


if __name__ == "__main__":
    servers.main()
