"""Missing and corrupt blocks on real Kubo are found and repaired (rule R14).

usage: scrub_test.py Embedded|Remote|Oldest|FullDisk
"""

import base64
import json
import os
import pathlib
import re
import subprocess

import servers
from real_nodes import OnKubo, add, block_file, corrupt
from servers import stays, until
from tenants import FORM, form
from terminal import open_terminal, read_all


def base32_cid(data):
    return "b" + base64.b32encode(data).decode().lower().rstrip("=")


class Repairs:
    def test_a_count_of_corrupt_blocks_is_a_warning_until_it_is_dismissed(self):
        node, p = self.nodes[0], self.serve(worker={"scrub_interval": "0s"})
        cids = [add(p, os.urandom(100), "--wait", "--replicas", "2", "--raw-leaves")["cid"] for _ in range(4)]

        def warning():
            return "".join(re.findall("corrupt blocks found: .*", p.cli("status").stdout))

        def rot():
            for cid in cids:
                corrupt(node, cid)
            until(lambda: p.ask("POST", f"/v1/peers/{node.id}/verify", deep="true").status // 100 == 2, "it is ordered")
            until(lambda: all(node.rpc("block/get", arg=cid, offline="true").status == 200 for cid in cids),
                  "each copy is repaired")
            # An order joins a check that still runs, and that one has found damage.
            until(lambda: p.cli("node", "verify", node.id, "--deep", "--wait", code=None).returncode == 0, "it is OK")

        for _ in range(3):
            rot()
        until(lambda: warning() == "corrupt blocks found: 12", "all are counted")
        p.cli("status", "--dismiss", "nodes_corrupt_blocks")
        until(lambda: not warning(), "it is dismissed")
        p.stop()
        p.start()
        until(lambda: sorted(q.get("corrupt_blocks", 0) for q in p.peers()) == [0, 12], "the count is kept")
        p.await_nodes()
        self.assertEqual(warning(), "")
        rot()
        until(lambda: warning() == "corrupt blocks found: 16, of which 4 are new", "it has grown")

    def test_a_block_that_kubo_cannot_export_is_not_damaged(self):
        node, p = self.nodes[0], self.serve(self.nodes[:1])
        reply = servers.ask(node.port, "POST", "/api/v0/block/put?mhtype=blake3&mhlen=64", form(b"sound"), FORM)
        pin = self.pin(reply.json["Key"])
        p.cli("pin", "verify", pin, "--wait", code=1)
        until(lambda: "pins_unchecked" in p.cli("status", "--check", code=None).stdout, "it is only unchecked", 30)
        self.assertEqual((p.status(pin), p.peers()[0].get("corrupt_blocks")), ("pinned", None))

    def test_a_deep_check_shows_the_bytes_that_it_has_hashed(self):
        node = self.nodes[0]
        p = self.serve([node], worker={"scrub_interval": "0s", "scrub_rate": "100KiB"})
        for _ in range(3):
            self.pin(self.file()[1])
        master, slave = open_terminal()
        command = [servers.PROGRAM, "node", "verify", node.id, "--deep", "--wait"]
        with subprocess.Popen(command, env=p.env(), stdout=slave, stderr=slave):
            os.close(slave)
            self.assertRegex(read_all(master), r"(?s)MiB hashed.*3 copies intact")

    def test_a_deep_check_repairs_each_kind_of_damage(self):
        # Without rounds, because one would follow the repair and show the copies as intact.
        p, node = self.serve(worker={"scrub_interval": "0s"}), self.nodes[1]
        files = [self.file() for _ in range(4)]
        pins = [self.pin(root, replicas=2) for _, root, _, _ in files]
        block_file(node, files[0][3]).unlink()
        corrupt(node, files[1][3])
        corrupt(node, files[2][2])
        self.assertIn(
            "1 copy intact, 3 damaged, 3 repaired", p.cli("peer", "verify", node.id, "--deep", "--wait").stdout
        )
        for data, root, _, _ in files:
            self.assert_whole(node, root, data)
        until(lambda: all(self.get(pin)["pinned_copies"] == 2 for pin in pins), "all copies count again")
        until(
            lambda: "scrub" in next(c for c in self.get(pins[3])["copies"] if c["peer"] == node.id), "the time is shown"
        )
        self.assertIn("repaired", json.dumps(self.get(pins[0])["copies"]))
        until(
            lambda: f'scrub_damaged_total{{peer="{node.id}"}} 3' in p.ask("GET", "/metrics").body.decode(),
            "it is counted",
        )

    def test_two_damaged_copies_complete_each_other_in_the_background(self):
        self.serve(worker={"scrub_interval": "2s"})
        data, root, inner, leaf = self.file()
        pin = self.pin(root, replicas=2)
        corrupt(self.nodes[0], leaf)
        block_file(self.nodes[1], inner).unlink()
        until(
            lambda: (
                [c.get("scrub", {}).get("result") for c in self.get(pin)["copies"]].count("damaged") == 0
                and all(node.rpc("cat", arg=root, offline="true").body == data for node in self.nodes)
            ),
            "both are whole",
        )
        until(lambda: self.p.status(pin) == "pinned", "it is pinned again")

    def test_a_single_damaged_copy_is_reported_and_kept(self):
        node = self.nodes[0]
        p = self.serve([node], worker={"worker_stall_timeout": "1s", "worker_patience": "500ms"})
        data, root, _, leaf = self.file()
        pin = self.pin(root)
        self.assertIn("intact", p.cli("pin", "verify", root, "--wait").stdout)
        saved = block_file(node, leaf).read_bytes()
        corrupt(node, leaf)
        self.assertIn(f"damaged: block {leaf} is corrupt", p.cli("pin", "verify", pin, "--wait", code=1).stdout)
        until(lambda: p.status(pin) == "failed", "the pin has failed")
        self.assertTrue(self.get(pin)["lost"])
        self.assertIn("damaged", p.cli("pin", "get", pin).stdout)
        self.assertIn("pins_lost: 1 pin is lost", p.cli("status", "--check", code=1).stdout)
        gauge = f'peer_damaged_copies{{peer="{node.id}"}} 1'
        until(lambda: gauge in p.ask("GET", "/metrics").body.decode(), "the metric has it")
        self.assertEqual(p.ask("GET", "/v1/usage").json["bytes"], 0)
        self.assertIsNotNone(node.pinned(root))
        ada = p.owner_key("ada")
        self.assertIn("damaged", p.cli("pin", "verify", p.pin(root, ada), "--wait", code=1, PINFOLD_KEY=ada).stdout)
        self.assertTrue(node.has(leaf))
        node.ipfs("repo", "verify", "--drop")
        self.nodes[1].put_block(saved)
        until(lambda: p.status(pin) == "pinned", "it recovers when somebody provides the block")
        self.assert_whole(node, root, data)

    def test_a_check_finds_a_lost_pin(self):
        node = self.nodes[0]
        p = self.serve([node])
        for mode in ("recursive", "direct"):
            root = self.file()[1]
            pin = self.pin(root, mode=mode)
            self.assertIn("intact", p.cli("pin", "verify", pin, "--wait").stdout)
            node.ipfs("pin", "rm", root)
            self.assertIn("repaired", p.cli("pin", "verify", pin, "--wait").stdout)
            self.assertIsNotNone(node.pinned(root, mode))

    def test_a_dag_is_reduced_to_its_root(self):
        node = self.nodes[0]
        p = self.serve([node])
        _, root, inner, _ = self.file()
        before = node.pins()
        dag, direct = self.pin(root), self.pin(root, mode="direct")
        p.unpin(dag)
        until(lambda: node.pinned(root, "direct") is not None and node.pins() == before, "only the root is pinned")
        size = node.rpc("block/stat", arg=root).json["Size"]
        until(lambda: p.ask("GET", "/v1/usage").json["bytes"] == size, "the block is charged")
        node.ipfs("repo", "gc")
        self.assertEqual((node.has(root), node.has(inner)), (True, False))
        self.assertIn("intact", p.cli("pin", "verify", direct, "--wait").stdout)

    def test_removed_bytes_are_shown_by_owner_until_a_collection(self):
        p = self.serve(self.nodes[:1], owner_max_leftover="1MiB")
        ada, bob = p.owner_key("ada"), p.owner_key("bob")

        def upload_and_remove(key, shared_with=None):
            (path := self.dir / "loop").write_bytes(os.urandom(3 << 20))
            pin = json.loads(p.cli("add", "--json", "--wait", str(path), PINFOLD_KEY=key).stdout)
            if shared_with:
                p.cli("pin", "add", pin["cid"], "--wait", PINFOLD_KEY=shared_with)
            p.unpin(pin["id"], key)

        def removed_mib():
            return [p.ask("GET", "/v1/usage", key=key).json.get("removed_bytes", 0) >> 20 for key in (ada, bob)]

        def item():
            return {i["code"]: i for i in p.ask("GET", "/v1/attention").json["items"]}.get("nodes_collectable")

        upload_and_remove(bob, shared_with=ada)
        for _ in range(3):
            upload_and_remove(ada)
        until(lambda: removed_mib() == [9, 0], "the bytes are shown")
        self.assertRegex(p.cli("status", PINFOLD_KEY=ada).stdout, r"removed +9\.0 MiB")
        self.assertRegex(p.cli("usage", "--all-owners").stdout, r"(?m)^ada .* 9\.0 MiB$")
        until(lambda: "most of it from owner ada" in json.dumps(item()), "the node needs attention")
        p.pin("bafkqaaa", ada)  # owner.max_leftover does not apply
        p.cli("peer", "gc", "1")
        until(lambda: removed_mib() == [0, 0] and not item(), "they are collected")


class Embedded(Repairs, OnKubo):
    def test_a_move_names_the_counts_of_corrupt_blocks_that_nobody_has_seen(self):
        p = self.serve(worker={"scrub_interval": "0s"})
        cid = add(p, os.urandom(100), "--wait", "--replicas", "2", "--raw-leaves")["cid"]
        for node in self.nodes:
            p.cli("status", "--dismiss", "nodes_corrupt_blocks", code=None)
            corrupt(node, cid)
            p.cli("node", "verify", node.id, "--deep", "--wait", code=None)
            until(lambda n=node: n.rpc("block/get", arg=cid, offline="true").status == 200, "it is repaired")
            until(lambda: "corrupt blocks found: 1" in p.cli("status").stdout, "it is counted")
        p.stop()
        target = servers.Pinfold(self.dir / "target", [node.url for node in self.nodes]).start()
        self.addCleanup(target.stop)
        target.await_nodes(2)
        told = target.cli("migrate", "--from-store", str(p.dir)).stderr
        self.assertEqual(re.findall(r"node (\w+): corrupt blocks found: (\d+)", told), [(self.nodes[1].id, "1")])

    def test_a_corrupt_root_is_found(self):
        node = self.nodes[1]
        p = self.serve()
        data, root, _, _ = self.file()
        block, direct = self.nodes[0].put_block(data), self.file()[1]
        pins = [self.pin(root, replicas=2), self.pin(block, replicas=2), self.pin(direct, replicas=2, mode="direct")]
        for cid in (root, block, direct):
            corrupt(node, cid)
        p.cli("pin", "verify", *pins, "--wait")
        self.assertEqual(p.log.read_text().count(" is repaired"), 3)
        self.assert_whole(node, root, data)
        self.assert_whole(node, block, data)

    def test_content_that_quotes_an_error_does_not_make_a_node_full(self):
        p = self.serve(self.nodes[:1])
        mallory = {"Pinfold-Owner": "mallory"}
        twice = b'{"no space left on device":1,"no space left on device":2}'
        pin = p.pin(base32_cid(bytes([1, 0xA9, 2, 0, len(twice)]) + twice), p.owner_key("mallory"))
        until(lambda: "no space" in p.ask("GET", f"/v1/pins/{pin}", headers=mallory).body.decode(), "it has failed")
        stays(lambda: "disk_full" not in p.peers()[0], "the node is not full", 2)
        self.assertNotIn("is full", p.log.read_text())

    def test_nothing_is_deleted_while_a_block_is_unreadable(self):
        node = self.nodes[1]
        p = self.serve()
        (_, root, _, leaf), (_, other, _, lost) = self.file(), self.file()
        pins = [self.pin(root, replicas=2), self.pin(other, replicas=2)]
        path = block_file(node, lost)
        path.rename(self.dir / "block")
        path.symlink_to(path)
        corrupt(node, leaf)
        self.assertRegex(p.cli("pin", "verify", *pins, "--wait", code=1).stdout, "(?s)is corrupt.*is unreadable")
        until(lambda: "cannot read 1 block;" in p.log.read_text(), "the log says why")
        self.assertTrue(path.is_symlink() and block_file(node, leaf).exists())
        (self.dir / "block").replace(path)
        until(lambda: all(p.status(pin) == "pinned" for pin in pins), "both are repaired")

    def test_long_inline_cids_are_pinned(self):
        self.serve(self.nodes[:1])
        for n in (110, 127):
            self.pin(base32_cid(bytes([1, 0x55, 0, n]) + os.urandom(n)))

    def test_blocks_that_were_there_are_no_leftovers(self):
        node = self.nodes[0]
        whole = node.add(os.urandom(6 << 20))
        p = self.serve([node], worker={"worker_stall_timeout": "6s", "worker_heartbeat": "200ms"})
        until(lambda: p.peers()[0].get("used_bytes"), "the node is measured")
        pin = p.pin(node.put_node(whole, servers.cid_of("nobody has it")))
        until(lambda: any("error" in copy for copy in self.get(pin)["copies"]), "the fetch has failed")
        stays(lambda: p.ask("GET", "/v1/usage").json.get("leftover_bytes", 0) < 1 << 20, "it has left nothing", 2)

    def test_leftovers_are_shown_bounded_and_collected(self):
        node = self.nodes[0]
        p = self.serve(
            [node], worker={"worker_stall_timeout": "1s", "worker_patience": "500ms"}, owner_max_leftover="4MiB"
        )
        ada, bob = p.owner_key("ada"), p.owner_key("bob")
        whole = self.nodes[1].add(os.urandom(8 << 20), pin=False)
        pin = p.pin(self.nodes[1].put_node(whole, servers.cid_of("nobody has it")), ada)
        until(
            lambda: p.ask("GET", "/v1/usage", key=ada).json.get("leftover_bytes", 0) >= 7 << 20, "the bytes are shown"
        )
        p.unpin(pin, ada)
        refused = p.ask("POST", "/v1/pins", {"cid": "bafkqaaa"}, ada)
        self.assertIn("owner.max_leftover", refused.body.decode())
        p.pin("bafkqaaa", bob)
        self.assertIn("garbage collection would free", p.cli("status").stdout)
        p.cli("peer", "gc", "1")
        until(lambda: "leftover_bytes" not in p.ask("GET", "/v1/usage", key=ada).json, "they are collected")
        p.pin("bafkqaaa", ada)


class Remote(Repairs, OnKubo):
    remote = True


class Oldest(OnKubo):
    """It cannot delete a corrupt block."""

    count = 3
    environment = {"KUBO_VERSION": "v0.26.0", "KUBO_EXACT": "1"}
    options = {"worker_adopted_pins": "take"}

    def test_a_missing_block_is_fetched_and_a_corrupt_copy_is_replaced(self):
        p = self.serve()
        data, root, _, leaf = self.file()
        pin = self.pin(root, replicas=2)
        first, second = (node for node in self.nodes if node.pinned(root) is not None)
        block_file(first, leaf).unlink()
        self.assertIn("repaired", p.cli("pin", "verify", pin, "--wait").stdout)
        self.assert_whole(first, root, data)
        corrupt(second, leaf)
        p.cli("pin", "verify", pin)
        until(lambda: second.pinned(root) is None and p.status(pin) == "pinned", "the copy has moved")
        for node in self.nodes:
            if node is not second:
                self.assert_whole(node, root, data)


class FullDisk(OnKubo):
    """It mounts a small file system, and so needs root."""

    def test_a_full_node_is_avoided_until_it_has_space(self):
        full, other = self.nodes
        blocks = pathlib.Path(full.tool.dir, "node1", "blocks")
        full.kill()
        blocks.rename(blocks.with_name("before"))
        blocks.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=4m", "tmpfs", blocks], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", blocks], check=True)
        subprocess.run(["cp", "-a", f"{blocks.with_name('before')}/.", blocks], check=True)
        full.boot()
        p = self.serve()
        p.cli("peer", "pause", other.id)

        def fill():
            with self.assertRaises(OSError), open(blocks / "filler", "wb", buffering=0) as file:
                while True:
                    file.write(bytes(4096))

        def free():
            (blocks / "filler").unlink()
            until(lambda: " full " not in p.cli("peer", "ls").stdout, "the node has space again")

        fill()
        form = (
            b'--b\r\nContent-Disposition: form-data; name="file"; filename="f"\r\n\r\n'
            + os.urandom(600_000)
            + b"\r\n--b--\r\n"
        )
        refused = p.ask("POST", "/v1/add", raw=form, headers={"Content-Type": "multipart/form-data; boundary=b"})
        self.assertGreaterEqual(refused.status, 500)
        self.assertIn("full", refused.body.decode())
        self.assertNotIn("leftover_bytes", p.ask("GET", "/v1/usage").json)
        p.cli("peer", "resume", other.id)
        until(lambda: " full " in p.cli("peer", "ls").stdout, "the node is shown as full")
        until(
            lambda: f'disk_full{{peer="{full.id}"}} 1' in p.ask("GET", "/metrics").body.decode(), "the metric says so"
        )
        for _ in range(3):
            self.assertIsNotNone(other.pinned(add(p, os.urandom(600_000))["cid"]))
        stays(lambda: " full " in p.cli("peer", "ls").stdout, "it stays full", 2)
        free()

        fill()
        cids = [other.add(os.urandom(600_000), pin=False) for _ in range(12)]
        pins = [p.pin(cid) for cid in cids]
        until(lambda: all(p.status(pin) == "pinned" for pin in pins), "all are pinned", patience=60)
        self.assertLessEqual(set(cids), other.pins())
        free()
        self.pin(other.add(os.urandom(600_000), pin=False), replicas=2)


class FullRemoteDisk(FullDisk):
    remote = True


if __name__ == "__main__":
    servers.main()
