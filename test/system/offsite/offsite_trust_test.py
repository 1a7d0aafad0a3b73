#!/usr/bin/env python3
"""The records of the off-site copy are compared with its files, and only one installation writes them."""

import json
import os
import random
import re
import shutil

import servers
from database_user import attention
from servers import say, until
from sim_clock import SimClock

from offsite import OffsiteStory

DAY = 86400
ON_CLUSTER = "--store", "scylla", "--scylla-hosts", "127.0.0.1"  # the check does not connect


class WithSnapshots(OffsiteStory):
    def snapshot(self):
        return {key: self.place.read(key) for key in self.place.keys()}

    def roll_back(self, snapshot):
        for key in set(self.place.keys()) - set(snapshot):
            self.place.delete(key)
        for key, data in snapshot.items():
            self.place.write(key, data)

    def check(self, code=0):
        return json.loads(self.offline("offsite", "check", "--json", code=code).stdout)


class Comparison(WithSnapshots):
    def test_a_sync_writes_what_a_rollback_has_lost(self):
        self.serve()
        self.add()
        self.sync()
        earlier, later = self.snapshot(), [self.add(), self.add()]
        self.sync()
        self.roll_back(earlier)
        self.sync()
        self.assertEqual([len(self.files(pin)) for pin in later], [3, 3])
        self.assertEqual(self.check()["intact"], 3)

    def test_a_removal_that_discovers_a_rollback_does_not_block_the_comparison(self):
        p = self.serve()
        self.add()
        self.sync()
        p.stop()
        earlier = self.snapshot()
        p.start()  # renews the mark of the writer
        removed = self.add()
        self.sync()
        p.unpin(removed["id"])
        self.sync()
        part = self.files(removed, ".car")[0]
        self.roll_back(earlier | {part: self.place.read(part)})
        p.cli("offsite", "rm", removed["cid"], "--timeout", "30s")
        self.assertEqual(self.files(removed), [])

    def test_a_sync_names_the_cid_that_no_node_can_replace(self):
        p, pin = self.serve(), self.add()
        self.sync()
        p.stop()
        self.lose(pin)
        for key in self.files(pin):
            self.place.delete(key)
        p.start()
        self.assertIn(pin["cid"], p.cli("offsite", "sync", code=1).stderr)
        until(lambda: p.status(pin["id"]) != "pinned", "the loss is known")
        self.place.write("pinfold-offsite", b"another disk")
        self.assertIn(pin["cid"], p.cli("offsite", "sync", code=1).stderr)

    def test_parts_of_a_write_that_a_fire_has_ended_are_reported_and_kept(self):
        p, pin = self.serve(owner_keep_removed="0s"), self.add()
        self.sync()
        cid = servers.cid_of("half written")
        self.place.write(key := self.files(pin, ".car")[0].replace(pin["cid"], cid), b"a part")
        self.assertEqual(self.sync()["abandoned_cids"], [cid])
        self.assertIn(cid, attention(p)["offsite_abandoned"])
        self.assertIn(cid, self.offline("offsite", "check").stdout)
        self.sync()
        self.assertIn(key, self.place.keys())
        p.cli("offsite", "rm", cid)
        self.assertNotIn(key, self.place.keys())
        until(lambda: "offsite_abandoned" not in attention(p), "the item ends")

    def test_a_conflict_copy_of_an_entry_is_no_damage(self):
        self.serve()
        pin = self.add()
        self.sync()
        entry = self.files(pin)[-1]
        self.place.write(entry.replace(".json", ".conflict-1.json"), self.place.read(entry))
        checked = self.offline("offsite", "check")
        self.assertIn("1 CID intact, 0 damaged", checked.stdout)
        self.assertIn(".conflict-1.json", checked.stdout)

    def test_a_removal_deletes_conflict_copies_of_any_name(self):
        self.remove_conflict_copy()

    def test_damage_to_removed_content_fails_a_check_until_the_server_knows_it(self):
        p, pin = self.serve(), self.add()
        self.sync()
        p.unpin(pin["id"])
        self.sync()
        self.place.delete(self.files(pin, ".car")[0])
        self.assertEqual([row["cid"] for row in self.check(code=1)["damaged"]], [pin["cid"]])
        self.sync(pin["cid"])
        self.assertEqual([row["cid"] for row in self.check()["damaged_removed"]], [pin["cid"]])
        self.assertIn("offsite rm", self.offline("offsite", "check", *ON_CLUSTER, code=1).stdout)

    def test_a_check_misses_what_the_backup_has_as_written(self):
        p = self.serve()
        gone, removed, _ = self.add(), self.add(), self.add()
        self.sync()
        p.unpin(removed["id"])
        p.cli("offsite", "rm", removed["cid"])
        self.assertEqual((self.check()["intact"], self.check()["compared"]), (2, True))
        p.stop()
        for key in self.files(gone):
            self.place.delete(key)
        self.assertEqual([row["cid"] for row in self.check(code=1)["damaged"]], [gone["cid"]])
        self.assertIn(gone["cid"], self.offline("store", "restore", "--from-offsite", "--dry-run", code=1).stderr)
        self.assertIn("Cannot compare", self.offline("offsite", "check", *ON_CLUSTER).stderr)

    def test_a_restore_can_choose_an_older_backup(self):
        p = self.serve()
        for _ in range(2):
            self.add()
            self.sync()
        p.stop()
        older, restore = self.check()["backups"][1], ("store", "restore", "--from-offsite", "--replace", "--backup")
        self.assertIn(older, self.offline(*restore, "yesterday", code=1).stderr)
        self.assertIn(" 1 pin.", self.offline(*restore, older).stderr)


class Havoc(WithSnapshots):
    """OFFSITE_SEED repeats a run."""

    def damage(self, rng, snapshots):
        keys = [key for key in self.place.keys() if key != "pinfold-offsite"]
        key, old = rng.choice(keys), rng.choice(snapshots)
        match rng.randrange(6):
            case 0:
                self.place.delete(key)
            case 1 | 2:
                self.place.write(key, self.place.read(key)[: rng.randrange(len(self.place.read(key)) or 1)])
            case 3:
                key = rng.choice(sorted(old))
                self.place.write(key, old[key])
            case 4:
                for other in keys:
                    if key.split("/")[-2] in other.split("/")[1:]:
                        self.place.delete(other)
            case 5:
                self.roll_back(old)

    def test_a_sync_repairs_any_loss_and_a_fire_drill_returns_every_live_pin(self):
        say(f"seed {(seed := int(os.environ.get('OFFSITE_SEED', random.randrange(1 << 32))))} (OFFSITE_SEED)")
        p, rng, live, snapshots = self.serve(), random.Random(seed), [], []
        for n in range(10):
            live += [self.add(rng.choice((9, 5000, 600_000)), "--name", f"pin {n}") for _ in range(3)]
            p.cli("pin", "update", rng.choice(live)["id"], "--name", "n" * (n + 1))
            p.unpin((removed := live.pop(rng.randrange(len(live))))["id"])
            if rng.random() < 0.5:
                p.cli("offsite", "rm", removed["cid"])
            self.sync()
            snapshots.append(self.snapshot())
            for _ in range(rng.randint(1, 6)):
                self.damage(rng, snapshots)
            self.sync()
            self.check()
        p.stop()
        shutil.rmtree(p.dir)
        new = servers.Kubos(self.home / "new", 1)
        self.addCleanup(new.stop)
        self.offline("store", "restore", "--from-offsite")
        p = self.serve([new.nodes[0].url])
        p.cli("node", "rm", "1", "--lost")
        p.cli("resume", "--yes")
        for pin in live:
            self.await_bytes(pin)


class Writers(OffsiteStory):
    def rehearsal(self, **options):
        """A server that is restored from the off-site copy, and not started."""
        p = servers.Pinfold(self.home / "rehearsal", [self.fake().url], config=str(self.config), **options)
        self.addCleanup(p.kill)
        p.dir.parent.mkdir()
        self.offline("store", "restore", "--from-offsite", "--data", p.dir)
        return p

    def count_backups(self):
        """With those that were deleted."""
        return max(int(key.split("/")[2][:8]) for key in self.place.keys() if "/store/" in key and "manifest" in key)

    def contents(self):
        return {key: self.place.read(key) for key in self.place.keys() if "/writer/" not in key}

    def test_a_rehearsal_only_reads_until_a_command_and_production_takes_the_copy_back(self):
        production, pin, removed = self.serve(), self.add(), self.add()
        self.sync()
        rehearsal = self.rehearsal(owner_keep_removed="0s").start()
        production.unpin(removed["id"])
        self.assertIn("Waiting up to ten", rehearsal.cli("offsite", "sync", "--timeout", "8s", code=1).stderr)
        self.sync()
        before = self.contents()
        rehearsal.cli("resume", "--yes")
        rehearsal.unpin(pin["id"])
        self.assertIn("another installation", rehearsal.cli("offsite", "sync", code=1).stderr)
        self.assertIn("another installation", rehearsal.cli("offsite", "rm", pin["cid"], code=1).stderr)
        self.assertIn("offsite_other_writer", attention(rehearsal))
        self.assertEqual(self.contents(), before)

        rehearsal.cli("offsite", "sync", "--take-over")
        until(lambda: self.files(pin) == [], "the rehearsal has deleted the files")
        self.assertIn("another installation", production.cli("offsite", "rm", removed["cid"], "--timeout", "5s",
                                                             code=1).stderr)
        until(lambda: self.state(pin) != "written", "production has compared the files")
        self.assertIn("--take-over", production.cli("offsite", "sync", code=1).stderr)
        rehearsal.stop()
        self.sync("--take-over")
        self.assertEqual((self.state(pin), len(self.files(pin))), ("written", 3))
        self.assertNotIn("offsite_other_writer", attention(production))

    def test_a_restored_server_takes_over_when_the_mark_has_stood_still_for_ten_minutes(self):
        def is_reading():
            return "other_writer" in restored.ask("GET", "/v1/offsite").json

        clock = SimClock(self.home)
        production = self.p = servers.Pinfold(self.home, [self.fake().url], config=str(self.config))
        self.addCleanup(production.kill)
        clock.start(production)
        clock.until(lambda: "last_backup" in production.ask("GET", "/v1/offsite").json, "there is a backup")
        restored = clock.start(self.rehearsal())
        clock.sleep(900, 10)
        clock.jump(365 * DAY)
        clock.sleep(70, 10)
        clock.jump(-365 * DAY)
        self.assertTrue(is_reading())
        last = self.marks()[-1]
        while self.marks()[-1] == last:
            clock.step(10)
        production.kill()
        clock.sleep(580, 10)
        self.assertTrue(is_reading())
        clock.sleep(160, 10)
        self.assertFalse(is_reading())

    def test_a_disk_image_that_nobody_has_marked_as_restored_only_reads(self):
        production, pin = self.serve(), self.add()
        self.sync()
        production.stop()
        options = {"config": str(self.config), "owner_keep_removed": "0s"}
        image = servers.Pinfold(self.home / "image", [self.fake().url], **options)
        self.addCleanup(image.kill)
        shutil.copytree(production.dir, image.dir)
        production.start()
        for _ in range(3):
            self.sync()
        before = self.contents()
        image.start().unpin(pin["id"])
        until(lambda: "offsite_other_writer" in attention(image), "the image has seen the mark")
        self.assertEqual(self.contents(), before)
        self.assertNotIn("other_writer", self.sync())

    def test_a_rolled_back_copy_is_compared_without_a_command(self):
        p = self.serve()
        self.sync()
        shutil.copytree(self.place.root, self.home / "second disk")
        pin = self.add()
        self.sync()
        p.stop()
        shutil.rmtree(self.place.root)
        (self.home / "second disk").rename(self.place.root)
        backups = self.count_backups()
        p.start()
        until(lambda: len(self.files(pin)) == 3, "the pin is written again")
        until(lambda: self.count_backups() > backups, "there is a new backup")
        self.assertIn(" 1 pin.", self.offline("store", "restore", "--from-offsite", "--dry-run").stderr)


class Quota(OffsiteStory):
    def replace(self, *flags):
        """Returns when the new version is written, and the previous one has ended."""

        def live_cids():
            keys = [key for key in self.place.keys() if re.search("index.*json$", key)]
            try:
                entries = [json.loads(self.place.read(key)) for key in keys]
            except FileNotFoundError:  # the server has deleted an entry since the listing
                return None
            return [entry["cid"] for entry in entries if entry["owner"] == "ada" and "ended_at" not in entry]

        pin = self.add(100_000, "--owner", "ada", *(flags or ("--replace", "site")))
        until(lambda: live_cids() == [pin["cid"]], "the current version is written")
        return pin

    def test_live_content_is_written_and_only_what_came_over_the_limit_goes_early(self):
        def kept():
            """Whether version 4 came over the limit depends on when the end of version 3 was seen."""
            self.sync()
            return [n for n, pin in enumerate(versions, 1) if self.files(pin) and n != 4]

        p = self.serve()
        ada, bob = p.owner_key("ada"), p.owner_key("bob")
        p.cli("owner", "set", "ada", "--max-bytes", "250kB")
        versions = [self.replace("--name", "site"), *(self.replace() for _ in range(5))]
        p.cli("pin", "add", versions[-1]["cid"], "--wait", PINFOLD_KEY=bob)
        self.sync()
        p.cli("pin", "rm", versions[-1]["cid"], PINFOLD_KEY=bob)
        versions += [self.replace() for _ in range(5)]
        until(lambda: kept() == [1, 2, 3, 6, 9, 10, 11], "the oldest versions over the limit are gone")
        self.assertIn("deleted early", p.cli("status", PINFOLD_KEY=ada).stdout)
        self.assertNotIn("deleted early", p.cli("status", PINFOLD_KEY=bob).stdout)
        self.offline("offsite", "check")

    def test_the_status_names_the_owner_until_its_removed_content_is_deleted(self):
        p, old = self.serve(), self.add(300_000)
        self.sync()
        p.unpin(old["id"])
        self.sync()
        self.collect(old)
        p.cli("owner", "set", "admin", "--max-bytes", "200kB")
        new = self.add()
        self.assertEqual((self.sync()["over_quota_owners"], self.state(new)), (["admin"], "written"))
        p.cli("offsite", "rm", old["cid"])
        until(lambda: "over_quota_owners" not in p.ask("GET", "/v1/offsite").json, "the content is no longer extra")

    def test_nothing_goes_early_while_its_successor_is_not_written(self):
        p = self.serve()
        p.cli("owner", "set", "ada", "--max-bytes", "250kB")
        versions = [self.replace("--name", "site"), *(self.replace() for _ in range(4))]
        self.sync()
        p.cli("owner", "set", "ada", "--offsite", "off")
        successor = self.add(1000, "--owner", "ada", "--replace", "site")
        (self.place.root / self.files(versions[0])[0]).parent.with_name(successor["cid"]).write_text("in the way")
        p.cli("owner", "set", "ada", "--offsite", "on", "--max-bytes", "50kB")
        for _ in range(3):
            self.sync(code=1)
        self.assertTrue(self.files(versions[-1]))
        self.place.delete(next(key for key in self.place.keys() if key.endswith(successor["cid"])))
        until(lambda: self.sync() and not self.files(versions[-1]), "the predecessor is gone")


if __name__ == "__main__":
    servers.main()
