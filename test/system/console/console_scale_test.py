"""With 100,000 pins, 1,000 owners and 200 nodes, each page of the console loads a bounded amount of data."""

import servers
from browser import ConsoleStory, expect
from playwright.sync_api import Request
from servers import Pinfold, cid_of, peer_id

OWNERS, NODES, PINS = 1000, 200, 100_000
MOST_REQUESTS, MOST_BYTES, MOST_ELEMENTS = 7, 50_000, 2000
OVERVIEW_BYTES = 100_000  # it sums up all nodes


class Scale(ConsoleStory):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.p = p = Pinfold(cls.dir, [servers.FakeKubo().url], planner_sweep_interval="1h", worker_compare="1h").start()
        for n in range(NODES - 1):
            assert p.ask("POST", "/v1/peers", {"id": peer_id(str(n)), "name": f"node-{n:03}"}).status == 201
        for n in range(OWNERS):
            assert p.ask("PATCH", f"/v1/owners/owner-{n:04}", {"max_pins": 10}).status == 200
        p.cli("price", "set", "default", "--currency", "USD", "--rate", "0", "--minimum", "310")
        p.cli("invoice", "issue", "--all-owners", patience=10 * servers.PATIENCE)
        lines = "".join(f"{cid_of(str(n))} file-{n:06}\n" for n in range(PINS))
        p.cli("pin", "add", "-", "--owner", "large", stdin=lines, patience=10 * servers.PATIENCE)

    def visit(self, address: str, shown: str) -> None:
        """A page may poll while it loads, so each URL counts once.  Late replies to the previous page do not."""
        sizes: dict[str, int] = {}
        started: list[Request] = []

        def begin(request: Request) -> None:
            started.append(request)

        def note(request: Request) -> None:
            if "/v1/" in request.url and request in started:
                sizes[request.url] = request.sizes()["responseBodySize"]

        self.page.goto(f"{self.p.url}/#/nowhere")
        self.see("Page not found")
        self.page.on("request", begin)
        self.page.on("requestfinished", note)
        self.page.goto(f"{self.p.url}/#/{address}")
        self.see(shown, self.page.get_by_role("main"))
        expect(self.page.locator(".loading")).to_have_count(0)
        self.page.remove_listener("request", begin)
        self.page.remove_listener("requestfinished", note)
        expect(self.page.get_by_role("alert")).to_have_count(0)
        self.assertTrue(0 < len(sizes) <= MOST_REQUESTS, (address, sizes))
        most_bytes = OVERVIEW_BYTES if address == "overview" else MOST_BYTES
        self.assertLessEqual(sum(sizes.values()), most_bytes, (address, sizes))
        self.assertLessEqual(self.page.locator("*").count(), MOST_ELEMENTS, address)

    def test_every_page_is_bounded(self) -> None:
        self.open("Usage", "large")
        for address, shown in (
            ("overview", "199 nodes are down"),
            ("pins", "file-099999"),
            ("pins?all=true", "file-099999"),
            ("removed", "No removed pins"),
            ("nodes", "node-000"),
            ("nodes?search=node-198", "node-198"),
            ("owners", "owner-0000"),
            ("owners/large", "100,000"),
            ("billing/invoices", "owner-0000"),
            ("billing/prices", "default"),
            ("usage", "100,000"),
            ("access/audit", "Shortened from"),
        ):
            with self.subTest(address):
                self.visit(address, shown)

    def test_long_lists_are_paged_to_their_end(self) -> None:
        self.open("Billing")
        for page in range(1, 6):
            self.see(f"Page {page}")
            self.click("Next")
        self.see("owner-0250")
        self.follow("Nodes")
        for page in range(1, 9):
            self.see(f"Page {page}")
            self.click("Next")
        self.see("node-198")
        expect(self.page.get_by_role("button", name="Next")).to_be_disabled()

    def test_a_search_reaches_the_oldest_pin(self) -> None:
        self.open("Pins", "large")
        self.page.get_by_label("Search").fill("file-000000")
        self.see("file-000000", self.page.locator("tbody"))


if __name__ == "__main__":
    servers.main()
