#!/usr/bin/env python3
"""Fetching from HTTP gateways into real Kubo: real gateways, and one that misbehaves on demand."""

import hashlib
import json
import os
import select
import time

import servers
from cars import Block, car
from distributed import Proxy, two_servers
from faulty_nodes import FailingProxy
from origins import Gateway, WithNode, singly
from queries import get
from servers import stays, until

from content import make_site, tree_of


def redirect(url):
    return lambda cid, form: (302, {"Location": f"{url}/ipfs/{cid}?format={form}"})


class Replies(WithNode):
    def test_only_right_blocks_of_the_dag_are_stored_and_a_cut_car_goes_on(self):
        first, second, third, unrelated, forged = (Block() for _ in range(5))
        root = Block(first, second, first, third)
        forged.cid = second.cid
        cars = {root.text: car([root], root, unrelated, first, first), second.text: car([second], forged)}
        gateway = Gateway(lambda cid, form: form == "car" and cars.get(cid) or singly(second, third)(cid, form))
        p = self.serve()
        p.cli("pin", "add", root.text, "--origin", f"{gateway.url}/ipfs/", "--wait")
        self.assertFalse(self.node.has(unrelated.text))
        self.assertEqual(self.node.rpc("block/get", arg=second.text).body, second.data)
        self.assertNotIn(first.text, [request["cid"] for request in gateway.requests])

    def test_a_multiaddr_of_https_is_contacted_and_a_direct_pin_gets_only_its_root(self):
        certificate, leaf = servers.self_signed(self.dir), Block()
        root = Block(leaf)
        gateway = Gateway(lambda *_: car([root], root, leaf), certificate)
        p = self.serve({"SSL_CERT_FILE": str(certificate[0])})
        origin = f"/ip4/127.0.0.1/tcp/{gateway.server_port}/tls/http/p2p/{servers.peer_id('gateway')}"
        self.await_pinned(p.pin(root.text, origins=[origin], mode="direct"))
        self.assertFalse(self.node.has(leaf.text))

    def test_an_owner_sees_only_its_own_origins_and_no_body_and_a_second_origin_adds_the_rest(self):
        lost, kept = Block(), Block()
        root = Block(lost, kept)
        partial, rest = Gateway(singly(root, kept)), Gateway(singly(lost))
        p = self.serve()
        pin = p.pin(root.text, origin_urls=[partial.url])
        self.await_status(pin, f"block {lost.text}: HTTP status")
        until(lambda: self.node.has(kept.text), "the other block has arrived")
        shown = p.cli("pin", "get", pin).stdout
        self.assertIn(f"{lost.text}: HTTP status 404", shown)
        self.assertNotIn("SECRET", shown)
        key = p.owner_key("other")
        self.assertNotIn(partial.url, p.cli("pin", "get", p.pin(root.text, key), PINFOLD_KEY=key).stdout)
        p.cli("pin", "retry", pin, "--origin", rest.url)
        self.await_pinned(pin)
        self.assertEqual(get(p, pin)["origin_urls"], [rest.url, partial.url])

    def test_urls_appear_only_in_their_own_field(self):
        block = Block()
        p, url, cid = self.serve(), Gateway(singly(block)).url, block.text
        pin = p.pin(cid, origin_urls=[url])
        self.assertNotIn("origins", get(p, pin))
        self.assertNotIn(url.encode(), p.ask("GET", f"/pins/{pin}").body)
        for path in ("/pins", "/v1/pins"):
            self.assertIn(b"origin_urls", p.ask("POST", path, {"cid": cid, "origins": [url]}).body)
        self.assertIn("credentials", p.cli("pin", "add", cid, "--origin", f"{url}/?token=1", code=1).stderr)
        p.unpin(pin)
        restored = json.loads(p.cli("pin", "restore", pin, "--json").stdout)
        self.assertEqual(get(p, restored["id"])["origin_urls"], [url])

    def test_the_address_check_applies_at_every_redirect(self):
        block = Block()
        service = Gateway(singly(block))
        p = self.serve(cluster_address=service.url)
        for url in (service.url, Gateway(redirect(service.url)).url):
            self.await_status(p.pin(block.text, origin_urls=[url]), "origins.allow")
        self.assertEqual(service.requests, [])


class Operating(WithNode):
    def test_a_token_goes_only_to_the_operators_gateway(self):
        block, other = Block(), Block()
        second = Gateway(singly(block, other))
        first = Gateway(redirect(second.url))
        p = self.serve({"PINFOLD_ORIGINS_TOKENS": "127.0.0.1=sesame"}, origins_gateways=first.url)
        self.await_pinned(p.pin(block.text))
        self.await_pinned(p.pin(other.text, origin_urls=[first.url]))
        tokens = {(request["cid"], request["headers"]["Authorization"]) for request in first.requests}
        self.assertEqual(tokens, {(block.text, "Bearer sesame"), (other.text, None)})
        self.assertEqual({request["headers"]["Authorization"] for request in second.requests}, {None})

    def test_retry_after_is_obeyed_and_a_waiting_worker_is_hurried(self):
        block = Block()
        gateway = Gateway(lambda *_: car([block], block) if gateway.requests[1:] else (429, {"Retry-After": 4}))
        p = self.serve(worker_stall_timeout="1s")
        self.await_pinned(p.pin(block.text, origin_urls=[gateway.url]))
        self.assertGreaterEqual(gateway.requests[1]["time"] - gateway.requests[0]["time"], 4)
        busy = Gateway(lambda *_: (503, {"Retry-After": 3600}))
        for _ in range(2):
            self.await_status(p.pin(Block().text, origin_urls=[busy.url]), "has asked to wait")
        self.assertEqual(len(busy.requests), 1)

    def test_a_slow_fetch_shows_progress_and_is_no_stall(self):
        leaves = [Block() for _ in range(20)]
        root = Block(*leaves)
        gateway = Gateway(lambda cid, form: time.sleep(0.7) or singly(root, *leaves)(cid, form))
        p = self.serve(worker_stall_timeout="10s")
        pin, seen = p.pin(root.text, origin_urls=[gateway.url]), []
        until(lambda: seen.extend(get(p, pin)["copies"]) or p.status(pin) == "pinned", "it is pinned")
        self.assertEqual({copy["attempts"] for copy in seen}, {0})
        self.assertTrue(any(copy.get("fetched_blocks") for copy in seen))

    def test_a_fetch_goes_on_after_kill_9_unless_it_is_denied(self):
        blocks, served = [Block(), Block()], []
        gateway = Gateway(lambda cid, form: singly(*served)(cid, form))
        p = self.serve()
        pins = [p.pin(block.text, origin_urls=[gateway.url]) for block in blocks]
        self.await_status(pins[0], "404")
        p.cli("deny", "add", blocks[1].text)
        p.kill()
        served += blocks
        p.start()
        self.await_pinned(pins[0])
        stays(lambda: not self.node.has(blocks[1].text), "the denied block is not fetched", 1)

    def test_two_servers_and_a_remote_worker_ask_once(self):
        scylla = servers.FakeScylla("--nodes", 1, "--replicas", 1, "--strict")
        self.addCleanup(scylla.stop)
        processes = two_servers(self.dir / "two", [self.node], scylla, origins_allow="127.0.0.0/8")
        for process in processes:
            self.addCleanup(process.stop)
        self.p = processes[1]
        blocks = {block.text: block for block in (Block() for _ in range(8))}
        gateway = Gateway(lambda cid, _: car([blocks[cid]], blocks[cid]))
        for pin in [self.p.pin(cid, origin_urls=[gateway.url]) for cid in blocks]:
            self.await_pinned(pin)
        self.assertCountEqual([request["cid"] for request in gateway.requests], blocks)


class BreakingLink(Proxy):
    """Closes the connection after each of these numbers of received bytes."""

    def __init__(self, target, *breaks):
        self.breaks, self.received = list(breaks), 0
        super().__init__(target)
        self.url = f"http://127.0.0.1:{self.port}"

    def relay(self, client, server):
        while True:
            for source in select.select([client, server], [], [])[0]:
                if not (data := source.recv(65536)):
                    return
                self.received += len(data) * (source is server)
                if self.breaks and self.received > self.breaks[0]:
                    self.breaks.pop(0)
                    return
                (server if source is client else client).sendall(data)


class WithProvider(WithNode):
    """The provider is a Kubo that has no connection to the node, and a Pinfold that manages it."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.source, port = cls.lone_node(gateways=True), servers.free_port()
        cls.provider = servers.Pinfold(cls.dir / "provider", [cls.source.url], gateway_listen=f"127.0.0.1:{port}")
        cls.addClassCleanup(cls.provider.start().stop)
        cls.ports = [cls.source.gateway_port, port]
        cls.url = f"http://127.0.0.1:{cls.ports[0]}"

    def provide(self, path, *flags):
        return self.provider.cli("add", "-rQ", "--wait", path, *flags, patience=900).stdout.strip()

    def fetch_through_breaks(self, path, size, port):
        link, cid = BreakingLink(port, size // 3, 2 * size // 3), self.provide(path)
        self.await_pinned(self.p.pin(cid, origin_urls=[link.url]), 900)
        self.assertEqual(link.breaks, [])
        self.assertLess(link.received, 1.25 * size)
        self.p.cli("get", cid, "-o", self.dir / cid, patience=900)
        return self.dir / cid


class Neighbours(WithNode):
    """A gateway that one owner has named holds up nobody else."""

    def pin_slowly(self):
        leaves = [Block() for _ in range(400)]
        branches = [Block(*leaves[n::20]) for n in range(20)]
        root, leaves = Block(*branches), branches + leaves
        slow = Gateway(lambda cid, form: time.sleep(1) or singly(root, *leaves)(cid, form))
        pin = self.serve(worker_stall_timeout="60s").pin(root.text, origin_urls=[slow.url])
        until(lambda: self.node.has(root.text), "the fetch runs")
        return pin, root, leaves

    def test_a_slow_fetch_pauses_for_a_collection(self):
        _, root, blocks = self.pin_slowly()
        self.p.cli("node", "gc", "1")
        until(lambda: "is postponed" in self.p.log.read_text(), "the collection no longer waits for the node")
        self.p.cli("add", "-", "--owner", "other", stdin="an upload")
        arrived = sum(self.node.has(block.text) for block in blocks)
        until(lambda: sum(self.node.has(block.text) for block in blocks) > arrived, "the fetch goes on", every=2)
        self.assertTrue(self.node.has(root.text))

    def test_a_slow_gateway_gives_way_to_that_of_another_owner(self):
        pin, root, leaves = self.pin_slowly()
        fast = Gateway(lambda *_: car([root], root, *leaves))
        self.p.pin(root.text, self.p.owner_key("second"), origin_urls=[fast.url])
        self.await_pinned(pin)

    def test_retry_after_pauses_only_the_owner_who_got_it(self):
        block, p = Block(), self.serve()
        gateway = Gateway(lambda cid, _: car([block], block) if cid == block.text else (429, {"Retry-After": 9999}))
        key = p.owner_key("limited")
        limited = p.pin(Block().text, key, origin_urls=[gateway.url])
        until(lambda: b"asked to wait" in p.ask("GET", f"/v1/pins/{limited}", key=key).body, "it waits")
        self.await_pinned(p.pin(block.text, origin_urls=[gateway.url]))


class RealGateways(WithProvider):
    def test_a_site_arrives_through_a_link_that_breaks_twice(self):
        self.serve()
        for port in self.ports:
            site = make_site(self.dir / f"site{port}")
            for i in range(30):
                (site / f"docs/{i}.bin").write_bytes(os.urandom(300_000))
            self.assertEqual(tree_of(self.fetch_through_breaks(site, 9_000_000, port)), tree_of(site))

    def test_a_hash_that_only_kubo_knows_is_fetched(self):
        (path := self.dir / "blake").write_bytes(os.urandom(700_000))
        self.await_pinned(self.serve().pin(self.provide(path, "--hash", "blake3"), origin_urls=[self.url]))

    def test_the_quota_stops_a_fetch_until_it_is_raised(self):
        cid, p = self.source.add(os.urandom(30 << 20)), self.serve(worker_retry_min="1s", worker_retry_max="2s")
        p.cli("owner", "set", "admin", "--max-bytes", "1MB")
        pin = p.pin(cid, origin_urls=[self.url])
        until(lambda: get(p, pin).get("unfinished", {}).get("limit") == "quota", "the quota is reported")
        self.assertLess(get(p, pin)["unfinished"]["arrived_bytes"], 7 << 20)
        p.cli("owner", "set", "admin", "--max-bytes", "1GB")
        self.await_pinned(pin)

    def test_a_collection_is_pinned_from_its_token_uris_with_its_images(self):
        images, video = self.provide(make_site(self.dir / "images")), self.source.add(b"video")
        (metadata := self.dir / "metadata").mkdir()
        (metadata / "1.JSON").write_text(json.dumps({"image": f"ipfs://{images}/1.svg"}), encoding="utf-8-sig")
        (metadata / "2").write_text(json.dumps({"files": [{"uri": f"ipfs://ipfs/{video}"}], "id": 1 << 200}))
        (metadata / "LICENSE").write_text("no JSON")
        root, p = self.provide(metadata), self.serve()
        uris = f"token_id,token_uri\n1,ipfs://{root}/1.JSON\n2,https://gateway.example/ipfs/{root}/2\n"
        self.assertIn("--roots", p.cli("pin", "add", "-", stdin=uris, code=1).stderr)
        added = p.cli("pin", "add", "-", "--roots", "--origin", self.url, "--wait", stdin=uris)
        self.assertIn("1 pin accepted", added.stderr)
        rows = map(json.loads, p.cli("pin", "refs", root, "--json", code=1).stdout.splitlines())
        self.assertEqual({row["cid"]: row["status"] for row in rows}, {images: "not pinned", video: "not pinned"})
        for _ in range(2):
            p.cli("pin", "refs", root, "--pin")
        p.cli("pin", "wait", images, video)


class LargeFile(WithProvider):
    def test_a_gibibyte_arrives_through_a_link_that_breaks_twice(self):
        self.serve()
        for port in self.ports:
            with open(self.dir / "large", "wb") as file:
                file.writelines(os.urandom(1 << 20) for _ in range(1024))
            saved = self.fetch_through_breaks(self.dir / "large", 1 << 30, port)
            with open(saved, "rb") as got, open(self.dir / "large", "rb") as sent:
                self.assertEqual(hashlib.file_digest(got, "md5").digest(), hashlib.file_digest(sent, "md5").digest())
            saved.unlink()


class Lists(WithNode):
    def test_lighthouses_list_and_a_listing_over_several_lines_are_read(self):
        p, cids = self.serve(), [Block().text for _ in range(4)]
        files = [{"fileName": f"file{i}", "fileSizeInBytes": "1", "cid": cids[i], "id": "x"} for i in (0, 1)]
        p.cli("pin", "add", "-", stdin=json.dumps({"fileList": files, "totalFiles": 2}))
        rows = ",\r\n".join(json.dumps({"ipfs_pin_hash": cid}) for cid in cids[2:])
        p.cli("pin", "add", "-", stdin=f'{{"count": 2, "rows": [\r\n{rows}\r\n]}}\r\n')
        names = {pin["cid"]: pin.get("name") for pin in p.ask("GET", "/v1/pins").json["pins"]}
        self.assertEqual(names, dict(zip(cids, ["file0", "file1", None, None], strict=True)))

    def test_a_kubo_that_only_lists_its_pins_is_imported(self):
        cid, p, proxy = self.node.add(b"hosted"), self.serve(), FailingProxy(self.node.port)
        proxy.broken = ["id", "files/stat"]
        command = ("migrate", "--from-kubo", f"http://127.0.0.1:{proxy.port}")
        self.assertIn("--take needs", p.cli(*command, "--take", code=1).stderr)
        for _ in range(2):
            p.cli(*command)
        self.assertEqual(len(p.ask("GET", "/v1/pins", cid=cid).json["pins"]), 1)


if __name__ == "__main__":
    servers.main()
