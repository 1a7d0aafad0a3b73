"""An operator's tasks in the web console, in Chromium and on real Kubo nodes."""

import datetime
import os
import re

import servers
from browser import ConsoleStory, expect
from payments import ask, restart_on
from real_nodes import corrupt
from servers import Pinfold, until

WAITS = {"peer_grace": "1h", "peer_suspect_after": "30s", "peer_down_after": "1h", "worker_stall_timeout": "5s"}


class Operator(ConsoleStory):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.kubos = servers.Kubos(cls.dir, 2, KUBO_RECOMMENDED="1").nodes

    def setUp(self) -> None:
        """The overview covers the whole service, so each test has its own server."""
        self.p = Pinfold(self.dir / self._testMethodName, [kubo.url for kubo in self.kubos], **WAITS)
        self.addCleanup(self.p.kill)
        super().setUp()

    def start(self) -> None:
        self.p.start()
        self.p.await_nodes(2)
        for kubo, name in zip(self.kubos, ("ams-1", "fra-1"), strict=True):
            self.p.ask("PATCH", f"/v1/peers/{kubo.id}", {"name": name})

    def pinned(self, owner: str, name: str, node: int = 0, **fields: object) -> dict:
        key, kubo = self.p.owner_key(owner), self.kubos[node]
        pin = self.p.pin(kubo.add(os.urandom(2000), pin=False), key, name=name, allocations=[kubo.id], **fields)
        until(lambda: self.p.status(pin, key) == "pinned", "it is pinned")
        return self.p.ask("GET", f"/v1/pins/{pin}", key=key).json

    def needs_attention(self, text: str, affected: str = "") -> None:
        expect(self.card("Needs attention").locator(".notice, p", has_text=text)).to_contain_text(affected or text)

    def test_a_dead_node_and_the_pins_on_it_come_first(self) -> None:
        self.start()
        self.pinned("acme", "twice", replicas=2)
        self.pinned("acme", "only on fra", node=1)
        self.pinned("globex", "safe")
        self.open("Overview")
        self.needs_attention("Nothing needs attention")
        expect(self.card("Pins by status").get_by_role("listitem").first).to_have_text("Pinned3")
        self.kubos[1].kill()
        self.addCleanup(self.kubos[1].boot)
        self.needs_attention("1 pin is unavailable", "only on fra (acme)")
        self.needs_attention("1 node is down", "fra-1")
        self.check("attention")
        self.follow("Pinned")
        expect(self.row("twice")).to_contain_text("acmePinned1 of 21 offline")
        expect(self.row("only on fra")).to_contain_text("Unavailable0 of 1")
        expect(self.row("safe")).to_contain_text("globexPinned1 of 1")
        self.check("all-pins")

        self.follow("Overview")
        self.follow("fra-1")
        expect(self.card("ams-1")).to_have_count(0)
        self.click("Remove fra-1")
        self.see("It has the last copy of 1 pin.", self.dialog)
        self.submit("Remove", closes=False)
        self.see("still has copies. Drain it first, or give them up.", self.dialog)
        self.expect_refusal(409)
        self.dialog.get_by_label("gone for good").check()
        self.check("remove-node")
        self.submit("Remove")
        self.follow("Overview")
        self.needs_attention("1 pin is lost", "only on fra (acme)")
        self.needs_attention("1 pin has failed")
        self.follow("only on fra")
        self.see("No whole copy is left")
        operator = self.page
        self.page = self.browser.new_page()
        self.addCleanup(self.page.close)
        self.sign_in(self.p.owner_key("acme"))
        self.follow("Overview")
        self.needs_attention("1 pin is lost", "only on fra")
        expect(self.page.get_by_text("Capacity")).to_have_count(0)
        self.page = operator

        self.follow("Overview")
        self.follow("Failed")
        self.page.get_by_label("Select page").check()
        self.click("Remove selected")
        self.see("1 pin once had content", self.dialog)
        self.submit("Remove")
        self.see("0 pins removed, 1 skipped")
        self.click("Remove selected")
        self.dialog.get_by_label("Remove those too").check()
        self.submit("Remove")
        self.assertEqual([pin["name"] for pin in self.pins("acme")], ["twice"])

    def test_damage_and_a_stalled_drain_are_shown(self) -> None:
        self.start()
        self.pinned("acme", "twice", replicas=2)
        rotten = self.pinned("acme", "rotten", replicas=2)
        self.addCleanup(self.kubos[1].boot)
        self.addCleanup(self.kubos[1].kill)
        self.addCleanup(self.kubos[1].ipfs, "config", "--json", "Swarm.AddrFilters", "[]")
        self.kubos[1].ipfs("swarm", "filters", "add", "/ip4/0.0.0.0/ipcidr/0")  # no repair can arrive
        self.kubos[1].rpc("swarm/disconnect", arg=f"/p2p/{self.kubos[0].id}")
        corrupt(self.kubos[1], rotten["cid"])
        self.p.cli("pin", "verify", rotten["id"], "--owner", "acme")
        self.open("Overview")
        self.needs_attention("1 pin has a damaged copy", "rotten (acme)")
        self.p.cli("node", "drain", "ams-1")
        self.needs_attention("1 node cannot finish its drain", "ams-1: a pin depends on it")
        self.check("attention-drain")

    def test_forms_do_not_promise_what_the_server_does_not_do(self) -> None:
        self.p.command += ["--owner-keep-removed", "0s", "--gateway-serve", "stored"]
        self.p.command += ["--gateway-listen", f"127.0.0.1:{servers.free_port()}"]
        self.start()
        self.pinned("acme", "opted out", gateway="off")
        self.open("Pins", "acme")
        expect(self.row("opted out")).to_contain_text("Public")
        self.choose("opted out", "Edit")
        self.see("serves all stored content", self.dialog)
        self.submit("Cancel")
        self.choose("opted out", "Remove")
        self.see("This cannot be undone", self.dialog)
        self.expect_refusal(409)
        self.submit("Remove")
        self.see("Pin removed")
        expect(self.page.get_by_role("button", name="Undo")).to_have_count(0)

    def test_restore_mode_is_shown(self) -> None:
        self.start()
        session = self.p.ask("POST", "/v1/sessions").json["token"]
        self.p.stop()
        self.p.cli("store", "mark-restored", "--data", str(self.p.dir), PINFOLD_SERVER=None)
        self.p.start()
        until(lambda: self.p.ask("GET", "/v1/status", key=session).status == 401, "the restore has ended all sessions")
        self.open("Overview")
        self.needs_attention("The store was restored from a backup")

    def test_a_full_node_is_added_shown_and_removed(self) -> None:
        kubos = servers.Kubos(self.dir / "small", 1)
        self.addCleanup(kubos.stop)
        [small] = kubos.nodes
        small.ipfs("config", "Datastore.StorageMax", "1kB")
        small.add(os.urandom(5000))
        self.start()
        self.open("Nodes")
        self.click("Add node")
        self.submit("Add", Kubo_RPC_URL=small.url, Name="small-1")
        self.follow("Overview")
        self.needs_attention("1 node is full or nearly full", "small-1")
        self.page.get_by_role("link", name="small-1", exact=True).first.click()  # its setup checks add more items
        self.click("Remove small-1")
        self.submit("Remove")
        self.see("No nodes match")
        self.assertEqual(len(self.p.peers()), 2)

    def test_pins_are_found_and_changed_across_owners(self) -> None:
        self.start()
        first, second = self.pinned("acme", "report 2030"), self.pinned("globex", "Report 2031")
        self.pinned("globex", "photo")
        self.open("Pins")
        self.page.get_by_label("Owners").select_option("All owners")
        self.see("The pins of all owners")
        for text, names in (
            (first["id"], ["report 2030"]),
            (f"ipfs://{second['cid']}", ["Report 2031"]),
            ("report", ["report 2030", "Report 2031"]),
        ):
            self.page.get_by_label("Search").fill(text)
            expect(self.page.locator("tbody a")).to_have_text(names)
        self.follow("Report 2031")
        self.see("globex", self.card("Details"))
        self.see("No preview")
        self.follow("← All pins")
        self.page.get_by_label("Select page").check()
        self.click("Remove selected")
        self.submit("Remove")
        self.assertEqual([pin["name"] for pin in self.pins("acme") + self.pins("globex")], ["photo"])

    def test_an_owner_is_created_limited_priced_and_closed(self) -> None:
        self.start()
        self.open("Billing")
        self.follow("Prices")
        for name, rate in (("default", "0.02"), ("bulk", "0.01")):
            self.click("Add price")
            self.submit("Add", Name=name, Currency="USD", Rate=rate, Free_GiB="5")
        self.click("Change bulk")
        self.submit("Save", Monthly_minimum="10.00")
        expect(self.row("Version 2")).to_contain_text("0.01 USD5 GiB10.00")
        self.check("prices")
        self.click("Remove version 2 of bulk")
        self.submit("Remove")
        expect(self.row("Version 2")).to_have_count(0)

        name = "a/b?c#<d>"
        self.follow("Owners")
        self.click("Create owner")
        self.submit("Create", closes=False, Name="admin")
        self.see("already exists")
        self.dialog.get_by_label("Price").select_option("bulk")
        self.submit("Create", Name=name, Size_limit_in_GiB="1.5")
        self.see("bulk", self.card("Billing"))
        self.click("Change quota")
        self.submit("Save", Pin_limit="7")
        self.click("Change price")
        self.dialog.get_by_label("Price").select_option("default")
        self.submit("Save")
        self.see("default", self.card("Billing"))
        usage = self.p.ask("GET", "/v1/usage", headers={"Pinfold-Owner": name}).json
        self.assertEqual((usage["max_pins"], usage["max_bytes"]), (7, 3 << 29))
        self.check("owner")
        self.follow("← All owners")
        expect(self.row(name)).to_contain_text("0 of 7")
        self.check("owners")
        key = self.p.owner_key(name)
        self.page.get_by_label("Go to owner").fill(name)
        self.page.keyboard.press("Enter")
        self.click("Close owner")
        self.submit("Close owner")
        self.assertEqual(self.p.ask("GET", "/v1/usage", key=key).status, 401)

    def test_overdue_invoices_are_marked_paid_or_void(self) -> None:
        restart_on(self.p, datetime.date(2031, 1, 30))
        self.p.cli("price", "set", "default", "--currency", "USD", "--rate", "0", "--minimum", "31", "--due-days", "0")
        for owner in ("acme", "globex"):
            self.p.owner_key(owner)
            [invoice] = ask(self.p, "invoice", "issue", owner=owner)
        number = invoice["number"]
        self.p.stop()
        restart_on(self.p, datetime.date(2031, 1, 31))
        self.open("Overview")
        self.needs_attention("2 invoices are overdue")
        self.follow("Show overdue invoices")
        expect(self.page.locator("tbody tr")).to_have_text([re.compile("^acme"), re.compile("^globex")])
        self.check("invoices")
        self.row("globex").get_by_role("link").click()
        self.see("globex", self.page.locator(".invoice"))
        self.page.go_back()
        self.click(f"Mark paid {number} of acme")
        self.submit("Mark paid", Reference="bank 17")
        self.click(f"Void {number} of globex")
        self.submit("Void")
        self.see("No invoices match")
        statuses = [ask(self.p, "invoice", "ls", owner=owner)[0]["status"] for owner in ("acme", "globex")]
        self.assertEqual(statuses, ["paid", "void"])


if __name__ == "__main__":
    servers.main()
