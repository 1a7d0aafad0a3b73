#!/usr/bin/env python3
"""The off-site copy in a bucket that locks, throttles, forgets and wants temporary credentials."""

import json
import threading
import time

import servers
from database_user import attention
from fake_bucket import SLOW_DOWN
from payments import restart_at
from servers import until

from offsite import OffsiteStory

DAY, MIB = 86400, 1 << 20


class Access(OffsiteStory):
    kind = "fake"

    def test_a_bucket_with_object_lock_takes_the_copy(self):
        self.place.has_object_lock = True
        self.serve()
        self.add()
        self.assertEqual(self.sync()["pins_written"], 1)

    def test_temporary_credentials_are_renewed_without_a_restart(self):
        files = {name: self.home / name for name in ("access_key", "secret_key", "session_token")}

        def issue(n):
            self.place.expired |= set(self.place.credentials)
            self.place.credentials[f"access{n}"] = f"secret{n}", f"token/{n}+" * 200
            for path, value in zip(files.values(), (f"access{n}", *self.place.credentials[f"access{n}"]), strict=True):
                path.write_text(f"{value}\n")

        issue(0)
        self.configure(access_key=None, secret_key=None, **{f"{name}_file": str(path) for name, path in files.items()})
        self.serve()
        for n in 1, 2:
            issue(n)
            self.add()
            self.assertEqual(self.sync()["pins_written"], n)
        self.offline("offsite", "check")
        self.place.expired.add("access2")
        self.assertIn("ExpiredToken", self.sync(code=1)["error"])

    def test_the_host_may_name_the_bucket_of_any_provider(self):
        self.place.is_in_host = True
        self.configure(url=self.place.url.replace("/pins/", "/"))
        self.serve()
        self.add()
        self.sync()
        self.assertIn("1 CID intact", self.offline("offsite", "check").stdout)

    def test_the_status_of_a_bucket_that_never_answered_is_empty(self):
        p = self.serve()
        self.add()
        self.sync()
        self.configure(url=self.place.url.replace("/pins/", "/misspelt/"))
        p.stop()
        p.start()
        status = self.sync(code=1)
        self.assertIn("NoSuchBucket", status["error"])
        self.assertEqual((status["pins_written"], status["bytes"], status.get("last_backup")), (0, 0, None))


class Pauses(OffsiteStory):
    kind = "fake"

    def throttle_from(self, text, seconds=5):
        """Returns the times of the refusals."""
        refused = []

        def before(_, path):
            if (refused or text in path) and time.monotonic() < (refused or [time.monotonic()])[0] + seconds:
                refused.append(time.monotonic())
                return SLOW_DOWN
            return None

        self.place.before = before
        return refused

    def reads_of(self, text):
        return sum(method == "GET" and text in path for method, path in self.place.requests)

    def test_a_restore_goes_on_with_the_part_that_failed(self):
        self.configure(backup_key="")
        p = self.serve()
        pin = self.add(20 * MIB)
        self.sync()
        p.unpin(pin["id"])
        self.collect(pin)
        refused = self.throttle_from("/000002-")
        p.cli("pin", "restore", pin["id"])
        self.await_bytes(pin)
        self.assertTrue(refused)
        self.assertEqual(self.reads_of("/000001-"), 1)

    def test_a_sync_outlasts_a_pause(self):
        self.serve()
        self.sync()
        refused = self.throttle_from("pinfold-offsite")
        self.sync()
        self.assertTrue(refused)

    def test_the_check_outlasts_a_pause(self):
        p = self.serve()
        self.add()
        self.sync()
        p.stop()
        self.throttle_from(".car")
        checked = self.offline("offsite", "check")
        self.assertIn("1 CID intact", checked.stdout)
        self.assertRegex(checked.stderr, "SlowDown.*[Rr]etrying")


class Timeouts(OffsiteStory):
    kind = "fake"

    def test_the_check_outlasts_a_request_that_gets_no_answer(self):
        p, ended, hung = self.serve(), threading.Event(), []
        self.addCleanup(ended.set)
        self.add()
        self.sync()
        p.stop()

        def hang_once(_, path):
            if path.endswith(".car") and not hung:
                hung.append(path)
                ended.wait()

        self.place.before = hang_once
        self.assertIn("1 CID intact", self.offline("offsite", "check").stdout)


class DroppedParts(OffsiteStory):
    kind = "fake"

    def test_a_part_that_the_bucket_drops_is_not_called_written(self):
        self.place.drops = lambda key: key.endswith((".car", ".enc"))
        p = self.serve()
        pin = self.add()
        status = self.sync(code=1)
        self.assertIn("does not list", status["error"])
        self.assertIn("does not list", status["backup_error"])
        self.assertNotEqual(self.state(pin), "written")
        until(lambda: "offsite_failing" in attention(p), "it is an item")
        self.place.drops = lambda _: False
        self.sync()
        self.offline("offsite", "check")

    def test_a_dropped_entry_or_mark_fails_the_sync(self):
        self.place.drops = lambda key: "/writer/" in key
        self.serve()
        self.assertIn("accepted the mark", self.sync(code=1)["error"])
        self.place.drops = lambda key: "/index/" in key
        pin = self.add()
        until(lambda: self.state(pin) == "written", "the entry is sent")
        self.assertIn("entry of the index", self.sync(code=1)["error"])

    def test_a_takeover_that_the_bucket_refuses_names_the_reason(self):
        self.serve()
        self.sync()
        self.place.write(f"{self.marks()[0].rpartition('/')[0]}/{99:019}-{7:016}.json", b'{"epoch":7,"serial":99}')
        self.place.before = lambda method, _: method == "PUT" and (403, "AccessDenied")
        self.assertIn("AccessDenied", self.p.cli("offsite", "sync", "--take-over", code=1).stderr)


class Requests(OffsiteStory):
    kind = "fake"

    def about_content(self):
        """The requests for the files of single CIDs since the last call."""
        paths = [path.replace("%2F", "/") for _, path in self.place.requests]
        self.place.requests.clear()
        return [path for path in paths if "/content/b" in path.rpartition("prefix=")[2] or "/index/b" in path]

    def test_a_sync_takes_the_sizes_from_a_flat_listing(self):
        self.serve()
        for _ in range(5):
            self.add()
        self.sync()
        self.about_content()
        self.sync()
        self.assertEqual(self.about_content(), [])

    def test_the_daily_check_does_not_take_a_failed_request_for_damage(self):
        p, pin = self.serve(), self.add()
        self.sync()
        errors = [(403, "AccessDenied")]
        self.place.before = lambda _, path: f"{pin['cid']}/manifest" in path and errors and errors.pop()
        self.about_content()
        restart_at(p, time.time() + 1.1 * DAY)
        until(lambda: "last_check" in p.ask("GET", "/v1/offsite").json, "the check has ended")
        self.assertEqual(errors, [])
        self.assertNotIn("damaged", p.log.read_text())
        self.assertIn("AccessDenied", p.log.read_text())
        self.assertEqual(len([path for path in self.about_content() if path.endswith(".car")]), 1)

    def test_a_quick_check_takes_the_sizes_from_flat_listings(self):
        self.serve()
        pins = [self.add() for _ in range(5)]
        self.sync()
        self.about_content()
        self.assertEqual(json.loads(self.offline("offsite", "check", "--quick", "--json").stdout)["intact"], 5)
        self.assertEqual(self.about_content(), [])
        self.place.write(self.files(pins[0], ".car")[0], b"cut")
        self.assertIn(pins[0]["cid"], self.offline("offsite", "check", "--quick", code=1).stdout)

    def test_a_check_reads_each_file_once_and_several_at_a_time(self):
        p = self.serve()
        for _ in range(5):
            self.add()
        self.sync()
        p.stop()
        self.about_content()
        all_parts = threading.Barrier(5, timeout=30)
        self.place.before = lambda _, path: path.endswith(".car") and all_parts.wait() and None
        self.offline("offsite", "check")
        self.assertEqual(len(self.about_content()), 3 * 5)


if __name__ == "__main__":
    servers.main()
