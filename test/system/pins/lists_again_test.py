#!/usr/bin/env python3
"""A list can be run again: `pin add -` adds nothing twice, and `pin sync` makes the pins match the list.

usage: lists_again_test.py Add|Sync
"""

import json
import os
import pty
import subprocess

import servers
from servers import cid_of, until


class Base(servers.Story):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.node = servers.FakeKubo()
        cls.addClassCleanup(cls.node.stop)
        cls.p = servers.Pinfold(cls.dir, [cls.node.url]).start()

    def setUp(self):
        self.owner = self._testMethodName[5:45].replace("_", "-").strip("-")
        self.key = self.p.owner_key(self.owner)

    def cid(self, name):
        return cid_of(f"{self.owner} {name}")

    def rows(self, *names):
        return "".join(f"{self.cid(name)},{name}\n" for name in names)

    def cli(self, *args, **more):
        return self.p.cli(*args, PINFOLD_KEY=self.key, **more)

    def pins(self):
        return self.p.ask("GET", "/v1/pins", key=self.key, headers={"Accept": "application/x-ndjson"}).lines

    def names(self):
        return sorted(pin.get("name", "") for pin in self.pins())

    def revisions(self):
        return {pin["id"]: pin["revision"] for pin in self.pins()}


class Add(Base):
    def add(self, text, *options, **more):
        return self.cli("pin", "add", "-", *options, stdin=text, **more)

    def test_a_corrected_list_adds_only_what_is_new(self):
        self.add(self.rows("a", "b") + "bafybad,c\n", code=1)
        before = self.revisions()
        out = self.add(self.rows("a", "b", "c", "c"), "--json")
        results = [json.loads(line) for line in out.stdout.splitlines()]
        self.assertEqual([result["status"] for result in results], [200, 200, 202, 200])
        self.assertEqual({result["pin"]["id"] for result in results[:2]}, set(before))
        self.assertIn("Added nothing for 3 entries", out.stderr)
        self.assertEqual(self.names(), ["a", "b", "c"])
        self.assertLessEqual(before.items(), self.revisions().items())

    def test_repeats_are_found_across_batches(self):
        self.add(self.rows(*map(str, range(1200))) * 2)
        self.assertEqual(len(self.pins()), 1200)

    def test_another_setting_makes_another_pin(self):
        self.add(self.rows("a"), "--tag", "x")
        self.add(self.rows("a"))
        self.assertEqual(len(self.pins()), 1)
        self.add(self.rows("a"), "--tag", "y")
        self.assertEqual(sorted(pin["tags"] for pin in self.pins()), [["x"], ["y"]])

    def test_a_later_expiry_extends_the_pin(self):
        self.add(self.rows("a"), "--ttl", "1h")
        self.assertIn("1 extended", self.add(self.rows("a"), "--expires", "2090-01-01").stderr)
        self.assertNotIn("extended", self.add(self.rows("a"), "--ttl", "1h").stderr)
        self.assertEqual([pin["expires"][:10] for pin in self.pins()], ["2090-01-01"])

    def test_a_failed_pin_is_retried(self):
        self.node.fault("fail", on="pin/add")
        self.add(self.rows("a"))
        [pin] = until(lambda: [pin for pin in self.pins() if pin["status"] == "failed"], "the pin fails")
        self.node.fault("none")
        self.assertIn("1 retried", self.add(self.rows("a")).stderr)
        until(lambda: self.p.status(pin["id"], self.key) == "pinned", "the pin is pinned")

    def test_an_extension_passes_the_policy(self):
        self.add(self.rows("a"), "--ttl", "1h")
        rule = {"id": "low", "actions": ["pins:write"], "when": [{"attr": "priority", "op": "at_most", "value": 4}]}
        self.p.ask("PUT", "/v1/policy", {"rules": [rule]}, headers={"Pinfold-Owner": self.owner})
        before = self.revisions()
        self.assertIn("low", self.add(self.rows("a"), code=1).stderr)
        self.assertEqual(self.revisions(), before)

    def test_a_caller_that_may_not_read_is_not_shown_the_pin(self):
        self.add(self.rows("a"), "--meta", "secret=1")
        rule = {"id": "blind", "actions": ["pins:read"], "when": [{"attr": "method", "op": "in", "value": ["key"]}]}
        self.p.ask("PUT", "/v1/policy", {"rules": [rule]}, headers={"Pinfold-Owner": self.owner})
        self.assertEqual(json.loads(self.add(self.rows("a"), "--json").stdout), {"line": 1, "status": 200})

    def test_the_apis_create_a_pin_for_each_call(self):
        for _ in range(2):
            self.p.pin(self.cid("a"), self.key)
            self.p.ask("POST", "/v1/bulk/create", raw=json.dumps({"cid": self.cid("a")}), key=self.key)
        self.assertEqual(len(self.pins()), 4)

    def test_two_updates_of_one_pin_in_a_bulk_call_both_count(self):
        pin = self.p.pin(self.cid("a"), self.key)
        lines = [{"id": pin, "name": "n"}, {"id": pin, "priority": 2}, {"id": "bad"}, {"id": "0" * 26, "name": "n"}]
        raw = "".join(json.dumps(line) + "\n" for line in lines)
        results = self.p.ask("POST", "/v1/bulk/update", raw=raw, key=self.key).lines
        self.assertEqual([result["status"] for result in results], [200, 200, 400, 404])
        self.assertEqual((results[1]["pin"]["name"], results[1]["pin"]["priority"]), ("n", 2))


class Sync(Base):
    def file(self, text):
        path = self.dir / f"{self.owner}.csv"
        path.write_text(text)
        return str(path)

    def sync(self, text, *options, **more):
        return self.cli("pin", "sync", self.file(text), "--tag", "git", *options, **more)

    def steps(self, text, *options, **more):
        return [json.loads(line) for line in self.sync(text, "--json", *options, **more).stdout.splitlines()]

    def test_the_pins_follow_the_list_and_a_second_run_changes_nothing(self):
        other = self.p.pin(self.cid("gone"), self.key, name="gone", tags=["other"])
        self.sync(self.rows("same", "changed", "site", "gone"), "--ttl", "30d")
        rows = [("same", "same", ""), ("changed", "changed", 5), ("v2", "site", ""), ("new", "new", "")]
        text = "cid,name,priority\n" + "".join(f"{self.cid(cid)},{name},{priority}\n" for cid, name, priority in rows)
        expected = [("add", "new"), ("update", "changed"), ("replace", "site"), ("remove", "gone")]
        before = self.revisions()
        plan = self.steps(text, "--ttl", "30d", "--dry-run")
        self.assertEqual([(step["action"], step["name"]) for step in plan], expected)
        self.assertEqual((plan[1]["changes"], plan[2]["old_cid"]), (["priority"], self.cid("site")))
        self.assertEqual(self.revisions(), before)
        done = self.steps(text, "--ttl", "30d", "--yes", "--wait")
        self.assertEqual([step["status"] for step in done], [202, 200, 202, 204])
        have = {(pin["cid"], pin["name"], pin["priority"]) for pin in self.pins() if pin["tags"] == ["git"]}
        self.assertEqual(have, {(self.cid(cid), name, priority or 0) for cid, name, priority in rows})
        after = self.revisions()
        self.assertEqual(after[other], before[other])
        self.assertIn("0 to remove; 4 unchanged", self.sync(text, "--ttl", "30d").stderr)
        self.assertEqual(self.revisions(), after)

    def test_a_replacement_keeps_the_old_content_until_the_new_is_pinned(self):
        self.sync(self.rows("site"), "--wait", "--priority", "7")
        self.node.fault("fail", on="pin/add")
        self.addCleanup(self.node.fault, "none")
        [step] = self.steps(f"{self.cid('v2')},site\n")
        path = f"/v1/pins/{step['pin']['id']}"
        until(lambda: "kept" in self.p.ask("GET", path, key=self.key).json, "the planner has kept the old content")
        pin = self.p.ask("GET", path, key=self.key).json
        self.assertEqual((pin["kept"]["cid"], pin["priority"], pin["tags"]), (self.cid("site"), 7, ["git"]))

    def test_a_removal_needs_consent(self):
        self.sync(self.rows("a", "b", "c"))
        self.assertIn("add --yes", self.sync(self.rows("a", "b", "new"), code=1).stderr)
        self.assertIn("add --force", self.sync(self.rows("a", "new"), "--yes", code=1).stderr)
        self.assertEqual(self.names(), ["a", "b", "c"])
        self.sync(self.rows("a", "new"), "--yes", "--force")
        self.assertEqual(self.names(), ["a", "new"])

    def test_a_person_is_asked(self):
        self.sync(self.rows("a", "b", "c"))
        command = [servers.PROGRAM, "pin", "sync", self.file(self.rows("a")), "--tag", "git"]
        for answer, left in (b"\n", ["a", "b", "c"]), (b"y\n", ["a"]):
            master, slave = pty.openpty()
            os.write(master, answer)
            env = self.p.env(PINFOLD_KEY=self.key)
            out = subprocess.run(command, stdin=slave, env=env, capture_output=True, text=True, timeout=60)
            os.close(master)
            os.close(slave)
            self.assertIn("Remove 2 of 3 pins with the tag git? [y/N]", out.stderr)
            self.assertEqual(self.names(), left)

    def test_a_defective_list_removes_nothing(self):
        self.sync(self.rows("alpha", "beta", "gamma"))
        before = self.revisions()
        alpha = {"cid": self.cid("alpha"), "name": "alpha"}
        self.p.ask("POST", "/v1/deny", {"cid": self.cid("denied")})
        for text in (
            "",
            "# nothing\ncid,name\n",
            self.rows("alpha") + "bafybad,beta\n" + f"{self.cid('v2')},gamma\n",
            self.rows("alpha", "denied"),
            json.dumps(alpha) + "\n" + json.dumps({**alpha, "priority": 1}) + "\n",
            json.dumps({"pins": [alpha], "next": "abc"}),
            json.dumps([alpha])[:-1],
        ):
            with self.subTest(text=text):
                self.sync(text, "--yes", "--force", code=1)
                self.assertEqual(self.revisions(), before)

    def test_a_list_that_ends_inside_an_entry_removes_nothing(self):
        self.sync(self.rows("alpha", "beta", "gamma"))
        before = self.revisions()
        as_json = "".join(json.dumps({"cid": self.cid(name), "name": name}) + "\n" for name in ("alpha", "beta"))
        for text in self.rows("alpha", "beta"), "cid,name\n" + self.rows("alpha", "beta"), as_json:
            for cut in 2, 3, 5, 6, 30:
                with self.subTest(text=text[:-cut]):
                    self.sync(text[:-cut], "--yes", "--force", code=1)
                    self.assertEqual(self.revisions(), before)

    def test_a_table_that_ends_after_a_name_removes_nothing(self):
        text = "cid,name,copies\n" + self.rows("a", "b", "c").replace("\n", ",1\n")
        self.sync(text)
        for end in ",b", ",b,":
            self.assertIn("line break", self.sync(text[: text.index(end) + len(end)], "--yes", code=1).stderr)
            self.assertEqual(self.names(), ["a", "b", "c"])

    def test_a_renamed_entry_keeps_its_pin(self):
        pin = self.p.pin(self.cid("a"), self.key, name="a", tags=["git"], gateway="off")
        for name in "A", "":
            [step] = self.steps(f"{self.cid('a')} {name}\n")
            self.assertEqual((step["changes"], step["pin"]["id"], self.names()), (["name"], pin, [name]))
            self.assertEqual(step["pin"]["meta"], {"pinfold.gateway": "off"})

    def test_of_doubled_pins_the_one_that_lasts_longest_stays(self):
        pins = [self.p.pin(self.cid("a"), self.key, name="a", tags=["git"], ttl=ttl) for ttl in ("1d", "9d", "1h")]
        self.sync(self.rows("a"), "--priority", "1", "--yes", "--force")
        self.assertEqual([(pin["id"], pin["priority"]) for pin in self.pins()], [(pins[1], 1)])

    def test_a_version_of_a_site_belongs_to_no_list(self):
        self.cli("pin", "add", self.cid("page"), "--wait")
        site = self.p.ask("POST", "/v1/sites/lists", {"cid": self.cid("page")}, self.key)
        self.assertLess(site.status, 300, site.body)
        [version] = until(lambda: [pin for pin in self.pins() if pin.get("name") == "lists@1"], "it has a version")
        self.cli("pin", "update", version["id"], "--tag", "git")
        self.assertIn("Left 1 version", self.sync(self.rows("a")).stderr)
        self.cli("pin", "add", "-", stdin=f"{self.cid('page')} lists@1\n")
        self.assertEqual(self.names(), ["", "a", "lists@1", "lists@1"])

    def test_a_wait_includes_the_unchanged_pins(self):
        self.node.fault("fail", on="pin/add")
        self.addCleanup(self.node.fault, "none")
        self.sync(self.rows("a"), "--wait", code=1)
        self.assertIn("1 unchanged pin has failed", self.sync(self.rows("a"), "--wait", code=1).stderr)

    def test_a_full_quota_names_the_way_out(self):
        self.p.cli("owner", "set", self.owner, "--max-pins", "2")
        self.sync(self.rows("a", "b"))
        self.assertIn("without its new entries", self.sync(self.rows("a", "c"), "--yes", code=1).stderr)
        self.sync(self.rows("a"), "--yes")
        self.sync(self.rows("a", "c"))
        self.assertEqual(self.names(), ["a", "c"])

    def test_a_whole_list_needs_no_last_line_break(self):
        self.sync(self.rows("a", "b").strip())
        self.sync(self.rows("b").strip(), "--yes")
        self.assertEqual(self.names(), ["b"])

    def test_doubled_pins_and_entries_become_one(self):
        for name in "aab":
            self.p.pin(self.cid(name), self.key, name=name, tags=["git"])
        self.assertIn("1 repeated entry", self.sync(self.rows("a", "b", "b"), "--yes").stderr)
        self.assertEqual(self.names(), ["a", "b"])

    def test_settings_that_the_list_does_not_give_stay(self):
        self.p.pin(self.cid("a"), self.key, name="a", tags=["git", "mine"], gateway="off", priority=3)
        self.sync(self.rows("a"), "--meta", "k=v")
        [pin] = self.pins()
        self.assertEqual(
            (pin["tags"], pin["priority"], pin["meta"]), (["git", "mine"], 3, {"k": "v", "pinfold.gateway": "off"})
        )
        self.assertEqual(self.steps(self.rows("a"), "--meta", "k=v"), [])

    def test_an_entry_whose_date_has_passed_does_not_block_the_list(self):
        self.sync(self.rows("a", "b"))
        text = f"cid,name,expires\n{self.cid('a')},a,\n{self.cid('old')},old,2020-01-01\n"
        self.assertIn("1 entry whose expiry has passed", self.sync(text, "--yes").stderr)
        self.assertEqual(self.names(), ["a"])

    def test_a_long_list_is_added_changed_and_removed_in_batches(self):
        names = [str(i) for i in range(2100)]
        self.assertIn("2000 more steps are not shown", self.sync(self.rows(*names)).stderr)
        self.sync(self.rows(*names[:1050]), "--priority", "4", "--yes")
        self.assertEqual([pin["priority"] for pin in self.pins()], [4] * 1050)

    def test_the_tag_must_be_one_word(self):
        for options in [], ["--tag", ""], ["--tag", "a,b"], ["--tag", "a", "--tag", "b"]:
            self.assertIn("--tag", self.cli("pin", "sync", "-", *options, code=2).stderr)


if __name__ == "__main__":
    servers.main()
