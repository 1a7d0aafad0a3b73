#!/usr/bin/env python3
"""The off-site copy in buckets whose locks forbid overwrites and deletions, or limit the versions of a name."""

import collections
import json
import os
import time

import servers
from database_user import attention
from fake_bucket import GOOGLE_LOCK, R2_LOCK, S3Error
from payments import restart_at
from servers import until

from offsite import OffsiteStory

DAY = 86400


class Locks(OffsiteStory):
    kind = "fake"

    def rename(self, pin, name):
        self.assertEqual(self.p.ask("PATCH", f"/v1/pins/{pin['id']}", {"name": name}).status, 200)

    def assert_quiet(self):
        """A sync succeeds, and finds that the records match the listing."""
        self.sync()
        self.place.requests.clear()
        self.sync()
        self.assertEqual([path for _, path in self.place.requests if "/content/b" in path or "/index/b" in path], [])
        self.assertNotIn("offsite_failing", attention(self.p))
        self.offline("offsite", "check")


class Google(Locks):
    lock = GOOGLE_LOCK

    def setUp(self):
        super().setUp()
        self.place.lock = self.lock

    def test_a_restored_server_finds_the_last_name_and_writes_again(self):
        p = self.serve()
        self.sync()
        [backup] = json.loads(self.offline("offsite", "check", "--json").stdout)["backups"][:1]
        pin = self.add()
        for name in "first", "second":
            self.rename(pin, name)
            self.sync()
        self.assert_quiet()
        p.stop()
        self.offline("store", "restore", "--from-offsite", "--replace", "--backup", backup)
        p.start().cli("resume", "--yes")
        self.sync("--take-over")
        found = p.ask("GET", "/v1/pins", headers={"Pinfold-Owner": "lost+found"}).json["pins"]
        self.assertIn((pin["cid"], "second"), [(entry["cid"], entry["name"]) for entry in found])
        later = self.add()
        self.sync()
        self.assertEqual(self.state(later), "written")


class R2(Google):
    lock = R2_LOCK

    def test_a_direct_pin_becomes_recursive(self):
        p, data = self.serve(), os.urandom(600_000)
        pin = {"cid": self.node.add(data, pin=False), "data": data}
        ids = []
        for mode in "direct", "recursive":
            ids.append(json.loads(p.cli("pin", "add", pin["cid"], "--mode", mode, "--wait", "--json").stdout)["id"])
            self.sync()
        self.assert_quiet()
        p.cli("pin", "rm", *ids)
        until(lambda: not self.node.pinned(pin["cid"], "all"), "it is unpinned")
        self.collect(pin)
        p.cli("pin", "restore", ids[1])
        self.await_bytes(pin)

    def test_a_write_whose_reply_is_lost_is_repeated(self):
        put, seen = self.place.put, set()

        def put_and_fail(key, *more):
            put(key, *more)
            if key not in seen and "/writer/" not in key:
                seen.add(key)
                raise S3Error(500, "InternalError")

        self.place.put = put_and_fail
        self.serve()
        pin = self.add()
        self.sync()
        self.assertEqual((self.state(pin), len(self.files(pin))), ("written", 3))

    def test_expired_files_wait_for_the_end_of_their_lock(self):
        p = self.serve(owner_keep_removed="1h")
        pin, shared = self.add(), self.add()
        p.pin(shared["cid"], p.owner_key("other"))
        self.sync()
        self.place.locked.clear()  # only the entries of the removals are still locked
        p.cli("pin", "rm", pin["id"], shared["id"])
        self.sync()
        self.place.requests.clear()
        self.pass_time(0.1 * DAY)
        for each in pin, shared:
            self.assertTrue(any(method == "DELETE" and each["id"] in path for method, path in self.place.requests))
        self.assert_quiet()
        self.assertEqual((len(self.files(pin)), len(self.files(shared))), (3, 4))
        self.place.locked.clear()
        self.place.lock = None
        self.pass_time(1.2 * DAY)
        self.assertEqual((len(self.files(pin)), len(self.files(shared))), (0, 3))
        for _ in range(3):
            self.sync()
        self.assertEqual(len(self.marks()), 2)

    def pass_time(self, seconds):
        restart_at(self.p, time.time() + seconds).ask("POST", "/v1/clock/confirm", {})
        self.sync()

    def test_a_take_down_names_the_lock_and_is_completed_after_it(self):
        p, pin = self.serve(), self.add()
        self.sync()
        p.unpin(pin["id"])
        self.assertIn(self.lock[1], p.cli("offsite", "rm", pin["cid"], "--timeout", "5s", code=1).stderr)
        self.place.locked.clear()
        until(lambda: not self.files(pin), "the order is carried out")


class Versions(Locks):
    def test_no_name_is_written_twice_and_old_files_go(self):
        p, pin = self.serve(), self.add()
        for name in "abc":
            self.rename(pin, name)
            self.sync()
        p.unpin(pin["id"])
        self.assert_quiet()
        self.assertEqual([key for key, n in collections.Counter(self.place.puts).items() if n > 1], [])
        self.assertEqual((len(self.marks()), len(self.files(pin))), (2, 3))

    def test_a_damaged_mark_is_superseded(self):
        self.serve()
        self.sync()
        self.place.write(damaged := self.marks()[-1], b"{")
        self.sync()
        self.assertGreater(self.marks()[-1], damaged)

    def test_the_mark_of_an_earlier_release_counts_until_there_is_another(self):
        p = self.serve()
        self.sync()
        p.stop()
        folder = self.marks()[0].split("/")[0]
        for key in self.marks():
            self.place.delete(key)
        self.place.write(f"{folder}/writer.json", b'{"epoch":7,"serial":250,"host":"old"}')
        p.start()
        until(lambda: p.ask("GET", "/v1/offsite").json.get("other_writer") == "old", "it only reads")
        self.assertNotIn("other_writer", self.sync("--take-over"))
        self.assertGreater(json.loads(self.place.read(self.marks()[-1]))["serial"], 250)


if __name__ == "__main__":
    servers.main()
