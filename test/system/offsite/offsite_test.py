#!/usr/bin/env python3
"""The off-site copy, with real Kubo: in a directory, and on two real S3 servers."""

import json
import os
import re
import shlex
import shutil
import subprocess
import threading
import time

import servers
from cars import Block, car
from database_user import attention, manual_blocks
from distributed import Proxy, two_servers
from origins import Gateway
from payments import restart_at
from real_nodes import block_file, corrupt
from servers import stays, until

from content import make_site, tree_of
from offsite import TOOL, OffsiteStory

DAY, MIB, FOUND = 86400, 1 << 20, "lost+found"


class Basics(OffsiteStory):
    def test_a_removed_pin_comes_back_after_a_collection_until_its_files_are_deleted(self):
        p = self.serve()
        pin = self.add(600_000, "--name", "report")
        until(lambda: self.state(pin) == "written", "it is written without a sync")
        (entry,) = self.files(pin, f"{pin['id']}.json")
        self.assertEqual(
            json.loads(self.place.read(entry)), {"id": pin["id"], "owner": "admin", "name": "report", "cid": pin["cid"]}
        )
        self.assertIn("still pinned", p.cli("offsite", "rm", pin["cid"], code=1).stderr)
        p.unpin(pin["id"])
        self.collect(pin)
        p.cli("pin", "restore", "report")
        p.unpin(self.await_bytes(pin)["id"])
        self.assertIn("Deleted", p.cli("offsite", "rm", pin["cid"]).stdout)
        self.assertEqual(self.files(pin), [])

    def test_the_check_names_damage_and_changes_nothing_and_a_sync_repairs_it(self):
        self.serve()
        pins = flipped, headless, gone, _ = [self.add() for _ in range(4)]
        self.assertEqual(self.sync()["pins_written"], 4)
        self.flip(self.files(flipped, ".car")[0])
        self.place.write(self.files(headless, "manifest.json")[0], b"{")
        for key in self.files(gone)[:2]:
            self.place.delete(key)
        keys = self.place.keys()
        result = json.loads(self.offline("offsite", "check", "--json", code=1).stdout)
        self.assertCountEqual([row["cid"] for row in result["damaged"]], [pin["cid"] for pin in pins[:3]])
        self.assertEqual(self.place.keys(), keys)
        self.sync(*(row["cid"] for row in result["damaged"]))
        self.assertIn("4 CIDs intact, 0 damaged", self.offline("offsite", "check").stdout)


class Rules(OffsiteStory):
    def test_zones_and_owners_that_are_left_out_are_counted_and_not_written(self):
        self.configure(zone="eu", backup_key="")
        p = self.serve()
        until(p.peers, "the node is known")
        p.cli("peer", "set", "1", "--zone", "de")
        inside, outside = self.add(9, "--zone", "de,eu"), self.add(9, "--zone", "de")
        self.sync()
        p.cli("owner", "set", "admin", "--offsite", "off")
        later = self.add()
        self.sync()
        self.assertEqual([self.state(pin) for pin in (inside, outside, later)], ["written", "other_zone", "left_out"])
        self.assertEqual(len(self.place.keys()), 1 + len(self.marks()) + len(self.files(inside)))
        self.assertLessEqual({"offsite_other_zone", "offsite_no_backup"}, set(attention(p)))
        p.cli("owner", "set", "admin", "--offsite", "on")
        until(lambda: self.state(later) == "written", "the owner's content is written")

    def test_a_direct_pin_does_not_cover_a_recursive_one(self):
        p, cid = self.serve(), self.node.add(os.urandom(600_000), pin=False)
        for mode, least, most in (("direct", 100, 1000), ("recursive", 600_000, 610_000)):
            p.cli("pin", "add", cid, "bafkqaaa", "--mode", mode, "--wait")
            self.assertIn(self.sync()["bytes"], range(least, most))
            self.assertEqual(json.loads(self.place.read(self.files({"cid": cid}, "manifest.json")[0]))["mode"], mode)

    def test_neither_another_owner_nor_denied_content_is_served(self):
        p = self.serve()
        removed, denied = self.add(), self.add()
        self.sync()
        p.unpin(removed["id"])
        p.cli("deny", "add", denied["cid"])
        self.lose(denied)
        self.collect(removed)
        p.pin(removed["cid"], p.owner_key("other"))
        self.sync()
        stays(lambda: not self.node.has(removed["cid"]) and not self.node.has(denied["cid"]), "nothing is read", 6)
        self.assertEqual((self.state(denied), len(self.files(denied))), ("denied", 3))
        p.cli("deny", "rm", denied["cid"])
        self.await_bytes(denied)

    def test_files_go_after_the_period_but_not_by_a_wrong_clock_or_in_restore_mode(self):
        p = self.serve(owner_keep_removed="2d")
        pin, shared = self.add(), self.add()
        p.pin(shared["cid"], p.owner_key("other"))
        self.sync()
        shutil.copytree(self.place.root / self.files(pin)[0].split("/")[0], self.place.root / ("0" * 26))
        p.cli("pin", "rm", pin["id"], shared["id"])
        self.sync()
        for days in (365, 1, 3):
            if days == 3:
                p.ask("POST", "/v1/store/restored", {})
                self.assertIn("restore mode", p.cli("offsite", "rm", pin["cid"], code=1).stderr)
            restart_at(p, time.time() + days * DAY)
            self.sync("--take-over")
            self.assertEqual(len(self.files(pin)), 6)
        p.cli("resume", "--yes")
        self.sync()
        self.assertEqual({key.split("/")[0] for key in self.files(pin)}, {"0" * 26})
        self.assertEqual(len(self.files(shared)), 4 + 3)
        self.assertIn("pass the id", self.offline("offsite", "check", code=1).stderr)

    def test_an_unmounted_disk_is_reported_and_a_new_one_is_filled(self):
        p = self.serve()
        first = self.add()
        self.sync()
        self.place.root.rename(self.home / "unmounted")
        self.place.root.mkdir()
        second = self.add()
        for _ in range(2):
            self.assertIn("not be mounted", self.sync(code=1)["error"])
            until(lambda: "offsite_failing" in attention(p), "it is an item")
            p.stop()
            p.start()
        self.assertEqual(self.place.keys(), [])
        self.place.write("pinfold-offsite", b"")
        self.sync()
        self.assertEqual(len(self.files(first) + self.files(second)), 6)

    def test_the_budget_leaves_a_backlog_and_a_deny_entry_ends_a_write(self):
        self.configure(rate="200KiB", backup_key="")
        p = self.serve()
        large = self.add(15 * MIB)
        until(lambda: "The oldest has waited" in attention(p).get("offsite_backlog", ""), "the backlog is shown")
        p.cli("deny", "add", large["cid"])
        self.assertEqual((self.sync()["backlog"], self.files(large)), (0, []))


class Repair(OffsiteStory):
    def test_the_only_copy_gets_its_missing_and_corrupt_blocks_back(self):
        p = self.serve(worker_stall_timeout="1h")
        pin = self.add(2 * MIB)
        self.sync()
        leaves = self.node.ipfs("refs", pin["cid"]).split()
        block_file(self.node, leaves[0]).unlink()
        for leaf in leaves[1:3]:
            corrupt(self.node, leaf)
        p.cli("pin", "verify", pin["id"])
        self.await_bytes(pin)

    def test_the_next_day_brings_a_backup_and_a_check_that_repairs(self):
        p = self.serve()
        flipped, unlisted = self.add(), self.add()
        self.sync()
        before = {key: self.place.read(key) for key in self.files(flipped) + self.files(unlisted)}
        self.flip(self.files(flipped, ".car")[0])
        self.place.delete(self.files(unlisted)[-1])
        restart_at(p, tomorrow := time.time() + 1.1 * DAY)
        until(lambda: set(before) <= set(self.place.keys()), "the entry is back")
        until(lambda: all(self.place.read(key) == data for key, data in before.items()), "the part is repaired")
        self.assertRegex(" ".join(self.place.keys()), time.strftime(r"/store/\d+-%Y%m%dT", time.gmtime(tomorrow)))

    def test_a_restore_needs_the_passphrase_skips_a_damaged_backup_and_names_what_is_newer(self):
        p = self.serve()
        self.add(9, "--name", "a-secret-name")
        self.sync()
        newer = self.add(9, "--name", "newer")
        self.sync()
        p.stop()
        parts = [key for key in self.place.keys() if key.endswith(".enc")]
        self.assertNotRegex(self.place.read(parts[-1]), b"a-secret-name|SHA256SUMS")
        self.flip(parts[-1])
        restore = ("store", "restore", "--from-offsite", "--replace")
        self.configure(backup_key="wrong")
        self.assertIn("another offsite.backup_key", self.offline(*restore, code=1).stderr)
        self.configure()
        self.assertRegex(self.offline(*restore, "--dry-run", code=1).stderr, r"(?s)older backup.*newest backup is dam")
        self.assertRegex(self.offline(*restore).stderr, r"(?s)older backup.* 1 pin\.")
        p.start()
        self.sync("--take-over")
        self.assertEqual(self.await_bytes(newer, FOUND)["name"], "newer")
        self.assertEqual(len(p.cli("pin", "ls", "--owner", FOUND, "--json").stdout.splitlines()), 1)


class Undo(OffsiteStory):
    def removed_and_collected(self):
        """A written pin, with its `leaves`."""
        pin = self.add(MIB)
        self.sync()
        pin["leaves"] = self.node.ipfs("refs", pin["cid"]).split()
        self.p.unpin(pin["id"])
        self.collect(pin)
        return pin

    def undo(self, pin):
        self.p.cli("pin", "restore", pin["id"], "--timeout", "1ms", code=1)

    def test_a_damaged_part_gives_its_good_blocks(self):
        self.serve()
        pin = self.removed_and_collected()
        self.flip(self.files(pin, ".car")[0])
        self.undo(pin)
        until(lambda: [self.node.has(leaf) for leaf in pin["leaves"]] == [True] * 3 + [False], "three are back")

    def test_the_parts_are_enough_without_manifest_and_index(self):
        self.serve()
        pin = self.removed_and_collected()
        self.sync()
        manifest, entry = self.files(pin, ".json")
        self.place.delete(entry)
        self.assertIn("0 CIDs intact", self.offline("offsite", "check").stdout)
        self.place.delete(manifest)
        self.undo(pin)
        self.await_bytes(pin)

    def test_a_denied_block_does_not_come_back_inside_another_root(self):
        p = self.serve()
        pin = self.removed_and_collected()
        p.cli("deny", "add", pin["leaves"][1])
        self.undo(pin)
        until(lambda: f"{pin['leaves'][1]} is on the deny list" in p.log.read_text(), "the delivery stops")
        self.assertFalse(self.node.has(pin["leaves"][1]))

    def test_silent_gateways_do_not_delay_it(self):
        ended = threading.Event()
        self.addCleanup(ended.set)
        gateway = Gateway(lambda *_: ended.wait() and (504, {}))
        p = self.serve(origins_gateways=gateway.url)
        pin = self.removed_and_collected()
        for _ in range(30):
            p.pin(Block().text)
        until(lambda: len(gateway.requests) >= 3, "the owner's fetches wait")
        self.undo(pin)
        until(lambda: self.node.pinned(pin["cid"]), "it is back")


class FireDrill(OffsiteStory):
    def paste(self, heading):
        """The test plays systemd and answers the question."""
        for line in "".join(manual_blocks("offsite.md", heading, "sh")).splitlines():
            line = line.replace("/var/lib/pinfold", str(self.p.dir))
            words = shlex.split(line.replace("/etc/pinfold/config.json", str(self.config)))
            if words[0] == "systemctl":
                getattr(self.p, words[1])()
            else:
                self.p.cli(*words[1:], *["--yes"] * ("resume" in words), key=False, PINFOLD_SERVER=None)

    def test_every_written_pin_returns_after_the_loss_of_the_server_and_all_nodes(self):
        old = servers.Kubos(self.home / "old", 3)
        addresses = [Proxy(node.port) for node in old.nodes]
        urls = [f"http://127.0.0.1:{address.port}" for address in addresses]
        p = self.serve(urls, worker_retry_min="10m", worker_retry_max="10m")
        until(lambda: len(p.peers()) == 3, "the nodes are known")
        settings = ("--name", "large", "--tag", "t", "--meta", "k=v", "--replicas", "2", "--ttl", "9d")
        large, small = self.add(20 * MIB, "--owner", "ada", *settings), self.add()
        p.cli("owner", "set", "admin", "--offsite", "off")
        written_later = self.add()
        self.paste("Turn it on")
        p.cli("owner", "set", "admin", "--offsite", "on")
        newer, removed = self.add(600_000, "--owner", "bob", "--name", "newer"), self.add()
        until(lambda: p.ask("GET", "/v1/offsite").json["pins_written"] == 5, "all pins are written")
        p.unpin(removed["id"])
        until(lambda: p.ask("GET", "/v1/offsite").json["pins_written"] == 4, "the removal is in the index")

        p.kill()
        shutil.rmtree(p.dir)
        old.stop()
        new = servers.Kubos(self.home / "new", 3)
        self.addCleanup(new.stop)
        for address, node in zip(addresses, new.nodes, strict=True):
            address.target = ("127.0.0.1", node.port)
        p.start()  # as a new installation does
        self.sync()
        self.paste("Restore after a total loss")

        back = self.await_bytes(large, "ada")
        for field in ("id", "name", "tags", "meta", "replicas", "expires", "pinned_copies"):
            self.assertEqual(back[field], large[field])
        self.await_bytes(small)
        self.await_bytes(written_later)
        entry = self.await_bytes(newer, FOUND)
        self.assertEqual((entry["name"], entry["meta"]["former_owner"]), ("newer", "bob"))
        self.assertEqual(self.sync("--take-over")["cids"], 5)
        self.assertEqual(len(p.cli("pin", "ls", "--owner", FOUND, "--json").stdout.splitlines()), 1)


class Rclone(Basics, FireDrill):
    kind = "rclone"

    def test_a_site_is_recovered_with_only_ipfs_and_rclone(self):
        p, site = self.serve(), make_site(self.home / "original")
        (site / "video").write_bytes(os.urandom(20 * MIB))
        pin = json.loads(p.cli("add", "-r", site, "--name", "site", "--wait", "--json").stdout)
        self.sync()
        self.assertEqual(len(self.files(pin, ".car")), 2)
        p.stop()
        self.node.rpc("pin/rm", arg=pin["cid"])
        self.collect(pin)
        programs = f'rclone() {{ {TOOL} client "$@"; }}; ipfs() {{ {servers.KUBO_TOOL} ipfs 1 "$@"; }}\n'
        script = programs + manual_blocks("offsite.md", "Read it without Pinfold", "sh")[0]
        env = self.s3.env | {"KUBO_NODES_DIR": self.node.tool.dir, "REMOTE": self.place.remote}
        subprocess.run(["bash", "-ec", script], cwd=self.home, env=env, check=True, timeout=120)
        self.assertEqual(tree_of(self.home / "site"), tree_of(site))

    def test_kill_9_after_each_write_and_deletion_loses_nothing_and_repeats_no_part(self):
        p, killed, seen = self.serve(owner_keep_removed="0s"), threading.Event(), set()
        p.cli("owner", "set", "admin", "--offsite", "off")
        pin = self.add(20 * MIB)
        self.sync()

        def kill(method, path):
            step = method, re.sub(r"/(store|writer)/.*\.", r"/\1/", path)
            if method != "GET" and step not in seen:
                seen.add(step)
                p.kill()
                killed.set()

        def sync_despite_kills():
            command = [servers.PROGRAM, "offsite", "sync"]
            while subprocess.run(command, env=p.env(), capture_output=True, check=False, timeout=120).returncode:
                self.assertTrue(killed.wait(30))
                killed.clear()
                p.start(wait=False)
                until(lambda: killed.is_set() or p.is_ready(), "the server has started")

        self.place.after = kill
        p.cli("owner", "set", "admin", "--offsite", "on")
        sync_despite_kills()
        self.assertIn("1 CID intact", self.offline("offsite", "check").stdout)
        self.assertEqual(len([path for path in self.place.puts if path.endswith(".car")]), 2)
        p.unpin(pin["id"])
        sync_despite_kills()
        self.assertEqual((self.files(pin), len(seen)), ([], 14))
        self.assertEqual({method for method, path in seen if "/writer/" in path}, {"PUT", "DELETE"})

    def test_a_removal_deletes_conflict_copies_of_any_name(self):
        self.remove_conflict_copy()

    def test_an_outage_a_full_bucket_and_a_wrong_key_are_named_and_pass(self):
        self.configure(secret_key="wrong")
        p = self.serve()
        self.assertRegex(self.sync(code=1)["error"], "403: SignatureDoesNotMatch")
        self.configure()
        p.stop()
        p.start()
        for methods, error in (("GET PUT", (503, "SlowDown")), ("PUT", (507, "StorageFull")), ("GET PUT", (404, ""))):
            self.sync()
            self.place.before = lambda method, _, methods=methods, error=error: method in methods and error
            pin = self.add()
            limit = ("--timeout", "15s") * (error[0] == 503)  # a sync waits for the end of a pause
            self.assertRegex(p.cli("offsite", "sync", *limit, code=1).stderr, f"{error[0]}.*{error[1]}")
            until(lambda: "offsite_failing" in attention(p), "it is an item")
            self.place.before = lambda *_: None
            until(lambda pin=pin: self.state(pin) == "written", "it is written without an order")
        self.sync()
        until(lambda: "offsite_failing" not in attention(p), "the item ends")

    def test_two_servers_write_each_cid_once_and_the_second_takes_over(self):
        scylla = servers.FakeScylla("--nodes", 1, "--replicas", 1, "--strict")
        self.addCleanup(scylla.stop)
        first, second, worker = two_servers(self.home, [self.node], scylla, config=str(self.config))
        for process in (first, second, worker):
            self.addCleanup(process.stop)
        self.p = second
        pins = [self.add() for _ in range(8)]
        until(lambda: {self.state(pin) for pin in pins} == {"written"}, "all are written")
        first.stop()
        self.assertEqual(self.sync()["cids"], 8)
        self.assertEqual(len([path for path in self.place.puts if "/content/" in path or "/index/" in path]), 3 * 8)

    def test_a_listing_of_over_a_thousand_folders_is_paged(self):
        self.configure(url=f"http://127.0.0.1:{self.s3.port}/pins/many")
        p, blocks = self.serve(), [Block() for _ in range(1010)]
        (path := self.home / "all.car").write_bytes(car(blocks[:1], *blocks))
        self.node.ipfs("dag", "import", "--pin-roots=false", path)
        p.cli("pin", "add", "-", "--wait", stdin="\n".join(block.text for block in blocks), patience=300)
        self.sync()
        self.assertEqual(json.loads(self.offline("offsite", "check", "--quick", "--json").stdout)["intact"], 1010)


class SeaweedFS(Rclone):
    kind = "seaweedfs"


if __name__ == "__main__":
    servers.main()
