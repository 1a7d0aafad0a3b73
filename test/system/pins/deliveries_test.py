"""A delivery from a gateway is subject to the worker's limits, and only the worker pins it.  On real Kubo."""

import os
import threading
import time

import servers
from cars import Block, car
from distributed import Worker
from origins import Gateway, WithNode, singly
from queries import get
from real_nodes import MB, add, block_file, used
from servers import until

from offsite import OffsiteStory

QUICK_RETRIES = {"worker_retry_min": "100ms", "worker_retry_max": "200ms"}


def dag(leaves, size):
    """The root comes first."""
    blocks = [Block(size=size) for _ in range(leaves)]
    return [Block(*blocks), *blocks]


def serving(dags):
    cars = {blocks[0].text: car(blocks[:1], *blocks) for blocks in dags}
    return lambda cid, form: cars.get(cid, (404, {}))


class Limits(WithNode):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.node.configure("Datastore.StorageMax", "100MB")
        cls.node.restart()

    def test_pins_over_a_quota_do_not_fill_the_node(self):
        dags = [dag(12, 1 << 19) for _ in range(20)]
        p, gateway, before = self.serve(planner_keep_free="1MiB"), Gateway(serving(dags)), used(self.node)
        key = p.owner_key("acme")
        p.cli("owner", "set", "acme", "--max-bytes", "1MB")
        for blocks in dags:
            pin = p.pin(blocks[0].text, key, origin_urls=[gateway.url])
            until(lambda pin=pin: p.status(pin, key) == "failed", "the quota stops it", 20)
        self.assertLess(used(self.node) - before, 20 * MB)
        add(p, os.urandom(MB), "--wait")

    def test_parts_from_several_origins_count_together(self):
        p, parts, before = self.serve(planner_keep_free="1MiB"), [dag(3, MB) for _ in range(10)], used(self.node)
        key, root = p.owner_key("acme"), Block(*[part[0] for part in parts])
        p.cli("owner", "set", "acme", "--max-bytes", "1MB")

        def origin(part):
            reply = [car([root], root, *part)]
            return Gateway(lambda _, form: reply.pop() if reply and form == "car" else (404, {})).url

        pin = p.pin(root.text, key, origin_urls=[origin(part) for part in reversed(parts)])

        def has_ended():
            status = str(p.ask("GET", f"/v1/pins/{pin}", key=key).json.get("origin_status"))
            return "no more blocks" in status or "sent the content" in status

        until(has_ended, "the fetch has ended", 30)
        self.assertLess(used(self.node) - before, 12 * MB)

    def test_parts_that_each_end_with_a_pause_count_together(self):
        p, parts, before = self.serve(planner_keep_free="1MiB"), [dag(3, MB) for _ in range(10)], used(self.node)
        gaps = [Block(*[Block() for _ in range(20)]) for _ in range(2)]  # they block the walk of the node's own fetch
        key, root = p.owner_key("acme"), Block(*gaps, *[part[0] for part in parts])
        p.cli("owner", "set", "acme", "--max-bytes", "1MB")
        pauses = [(429, {"Retry-After": 1})] * 3
        replies = [reply for part in parts for reply in [*pauses, car([root], root, *gaps, *part)]]
        pin = p.pin(root.text, key, origin_urls=[Gateway(lambda *_: replies.pop() if replies else (404, {})).url])

        until(lambda: p.status(pin, key) == "failed" or used(self.node) - before > 12 * MB, "the fetch has ended", 60)
        self.assertLess(used(self.node) - before, 12 * MB)


class Gateways(WithNode):
    def test_a_long_pause_counts_as_no_attempt(self):
        self.fetch_between_pauses(10, 12)

    def test_short_pauses_count_as_no_attempt(self):
        self.fetch_between_pauses(4, 1.5)

    def fetch_between_pauses(self, requests, seconds):
        dags, lock = [[Block()] for _ in range(20)], threading.Lock()
        answer, limit = serving(dags), {"left": requests, "until": 0}

        def limited(cid, form):
            with lock:
                if limit["left"] == 0:
                    limit.update(left=requests, until=time.monotonic() + seconds)
                if (wait := limit["until"] - time.monotonic()) > 0:
                    return 429, {"Retry-After": int(wait) + 1}
                limit["left"] -= 1
            return answer(cid, form)

        p, gateway = self.serve(worker_stall_timeout="3s", **QUICK_RETRIES), Gateway(limited)
        pins, attempts = [p.pin(blocks[0].text, origin_urls=[gateway.url]) for blocks in dags], set()

        def are_pinned():
            now = [get(p, pin) for pin in pins]
            attempts.update(copy["attempts"] for pin in now for copy in pin["copies"])
            return all(pin["status"] == "pinned" for pin in now)

        until(are_pinned, "all are pinned", every=0.5)
        self.assertEqual(attempts, {0})

    def test_a_gateway_that_only_asks_for_pauses_has_failed(self):
        p, busy = self.serve(worker_stall_timeout="2s", **QUICK_RETRIES), Gateway(lambda *_: (429, {"Retry-After": 1}))
        pin = p.pin(Block().text, origin_urls=[busy.url])
        until(lambda: any(copy["attempts"] > 1 for copy in get(p, pin)["copies"]), "attempts are counted", 40)

    def test_a_gateway_that_refuses_to_leave_out_duplicates_gets_one_request(self):
        blocks = dag(10, 40)
        whole, each = car(blocks[:1], *blocks, *blocks), singly(*blocks)

        def answer(cid, form):
            return each(cid, form) if form == "raw" or "dups=n" in gateway.requests[-1]["headers"]["Accept"] else whole

        gateway = Gateway(answer)
        self.await_pinned(self.serve().pin(blocks[0].text, origin_urls=[gateway.url]))
        self.assertEqual(len(gateway.requests), 1)

    def test_a_denied_block_is_named(self):
        p, blocks = self.serve(), dag(2, 40)
        p.cli("deny", "add", blocks[2].text)
        pin = p.pin(blocks[0].text, origin_urls=[Gateway(serving([blocks])).url])
        until(lambda: "fetching" not in str(get(p, pin).get("origin_status", "fetching")), "the attempt has ended")
        self.assertIn(f"{blocks[2].text} is on the deny list", str(get(p, pin)["origin_status"]))


class Turns(WithNode):
    def test_slow_origins_of_other_owners_give_way(self):
        p, block, done = self.serve(), Block(), threading.Event()
        self.addCleanup(done.set)
        slow = Gateway(lambda *_: done.wait() and (404, {}))
        for n in range(9):
            p.pin(Block().text, p.owner_key(f"slow{n % 3}"), origin_urls=[slow.url])
        until(lambda: len(slow.requests) >= 7, "they have all threads")
        self.await_pinned(p.pin(block.text, origin_urls=[Gateway(singly(block)).url]), 45)

    def test_slow_fetches_give_way_although_the_node_has_some_of_their_blocks(self):
        p, block, shared = self.serve(), Block(), [dag(11, 40) for _ in range(4)]
        for blocks in shared:
            self.await_pinned(p.pin(blocks[0].text, origin_urls=[Gateway(serving(shared)).url]))
        roots, served = [], []
        for _ in range(9):
            mixed = [[leaf for old in blocks[1:] for leaf in (old, Block())] for blocks in shared]
            folders = [Block(*leaves) for leaves in mixed]
            roots.append(Block(*folders))
            served += [roots[-1], *folders, *(leaf for leaves in mixed for leaf in leaves)]
        each = singly(*served)
        slow = Gateway(lambda cid, form: time.sleep(2 * (form == "raw")) or each(cid, form))
        keys = [p.owner_key(f"slow{n}") for n in range(3)]
        for n, root in enumerate(roots):
            p.pin(root.text, keys[n % 3], origin_urls=[slow.url])
        until(lambda: len(slow.requests) >= 28, "they have all threads")
        self.await_pinned(p.pin(block.text, origin_urls=[Gateway(singly(block)).url]), 45)


class Damage(WithNode):
    def test_publishing_a_damaged_site_again_repairs_it_without_a_wait(self):
        p, site = self.serve(worker_stall_timeout="1h"), self.dir / "site"
        site.mkdir()
        (site / "index.html").write_bytes(os.urandom(100))
        p.cli("publish", site, "--name", "docs")
        [pin] = p.ask("GET", "/v1/pins").json["pins"]
        page = self.node.ipfs("cid", "base32", self.node.ipfs("refs", pin["cid"]).strip()).strip()
        block_file(self.node, page).unlink()
        self.node.restart()
        until(lambda: p.ask("POST", f"/v1/pins/{pin['id']}/verify") and p.status(pin["id"]) != "pinned", "it is lost")
        until(lambda: any(c["Active"] and c["Command"] == "block/get" for c in self.node.rpc("diag/cmds").json),
              "its repair waits for the block")
        p.cli("publish", site, "--name", "docs", code=None)
        self.await_pinned(pin["id"], 30)


class ThroughWorker(OffsiteStory):
    def test_a_gateway_and_the_offsite_copy_deliver_to_a_remote_worker(self):
        p = self.p = servers.Pinfold(self.home, config=str(self.config), origins_allow="127.0.0.0/8").start()
        self.addCleanup(p.stop)
        worker = Worker(self.home / "worker", [p.url], p.owner_key("ops", "worker"), [self.node.url])
        self.addCleanup(worker.start().stop)
        p.await_nodes(1)
        blocks = dag(12, 1 << 19)  # more than the first grant
        fetched = p.pin(blocks[0].text, origin_urls=[Gateway(serving([blocks])).url])
        until(lambda: p.status(fetched) == "pinned", "the gateway's content is pinned")
        until(lambda: self.node.pinned(blocks[0].text), "Kubo has its pin")  # a second pin/add may remove it briefly
        pin = self.add(600_000)
        self.sync()
        self.lose(pin)
        self.await_bytes(pin)
        until(lambda: self.node.pinned(pin["cid"]), "Kubo has the restored pin")


if __name__ == "__main__":
    servers.main()
