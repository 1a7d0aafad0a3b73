"""Removing content for all owners, undoing that, and what a restore of the store does to it."""

import json

import servers
from lost_found_test import WithNodes
from servers import cid_of, until
from undo_test import get


def rows(p, *command):
    return [json.loads(line) for line in p.cli(*command, "--json").stdout.splitlines()]


class Undo(WithNodes):
    def test_a_restore_by_filter_stays_within_the_storage_quota(self):
        p = self.start()
        pins = self.pin(*range(6), tags=["batch"]).values()
        (size,) = {until(lambda pin=pin: get(p, pin).get("size"), "it is measured") for pin in pins}
        p.cli("pin", "rm", "--tag", "batch", "--yes")
        until(lambda: not self.nodes[0].pins(), "they are unpinned")
        p.cli("owner", "set", "admin", "--max-bytes", str(2 * size))
        told = p.cli("pin", "restore", "--since", "1h", code=1).stderr
        self.assertIn("Restored 2 pins; 4 refused", told)
        self.assertIn("storage quota", told)

    def test_a_removal_for_all_owners_is_undone_for_all_owners(self):
        p = self.start()
        keys = {owner: p.owner_key(owner) for owner in ("ada", "bob")}
        pins = [(owner, p.pin(cid_of("shared"), key, name=name)) for owner, key in keys.items() for name in "abc"]
        p.cli("pin", "rm", "--cid", cid_of("shared"), "--all-owners", "--yes")
        self.assertRegex(p.cli("pin", "ls", "--removed", "--all-owners").stdout, rf"{pins[0][1]} .* ada")
        for limit in (2, 3):
            pages = [p.ask("GET", "/v1/removed", all_owners="true", limit=limit).json]
            while cursor := pages[-1].get("next"):
                pages.append(p.ask("GET", "/v1/removed", all_owners="true", limit=limit, cursor=cursor).json)
            self.assertCountEqual([(r["owner"], r["id"]) for page in pages for r in page["pins"]], pins)
        self.assertEqual(p.ask("GET", "/v1/removed", key=keys["ada"], all_owners="true").status, 403)
        for all_owners in ("true", "false"):
            self.assertEqual(p.ask("GET", "/v1/removed", all_owners=all_owners, cursor="x").status, 400)

        restore = ("pin", "restore", "--all-owners")
        self.assertIn("filter", p.cli(*restore, code=2).stderr)
        self.assertIn("--cid", p.cli(*restore, cid_of("shared"), code=2).stderr)
        self.assertEqual(len(rows(p, *restore, "--since", "1h", "--dry-run")), 6)
        self.assertCountEqual([(r["owner"], r["restored_from"]) for r in rows(p, *restore, "--since", "1h")], pins)
        self.assertEqual(rows(p, *restore, "--since", "1h"), [])
        self.assertEqual(len(rows(p, "pin", "ls", "--owner", "bob", "--status", "pinned")), 3)


if __name__ == "__main__":
    servers.main()
