#!/usr/bin/env python3
"""The two promises to users of a release: their programs keep working, and their data opens."""

import released
import servers
from released import FIRST
from surface import surface


class Released(servers.Story):
    def unpack(self, release=FIRST):
        return release.unpack(self.dir / self._testMethodName / release.commit)

    def test_nothing_that_the_released_manual_shows_is_missing(self):
        p = self.unpack().start()
        self.addCleanup(p.stop)
        today = surface(servers.PROGRAM, p.ask("GET", "/v1/openapi.json").json, servers.ROOT)
        promised = set(released.SURFACE.read_text().splitlines())
        self.assertGreater(len(promised), 1000)
        self.assertEqual(sorted(promised - today), [])

    def test_the_rocksdb_store_is_upgraded_and_whole(self):
        p = self.unpack().start()
        self.addCleanup(p.stop)
        self.assertIn("upgraded the store", p.log.read_text())
        FIRST.assert_same_replies(self, p, "rocksdb")

    def test_existing_pins_get_an_opening_balance(self):
        p = self.unpack().start()
        self.addCleanup(p.stop)
        checks = [p.ask("GET", "/v1/usage/check", headers={"Pinfold-Owner": owner["owner"]}).json
                  for owner in p.ask("GET", "/v1/owners").json["owners"]]
        self.assertEqual([check for check in checks if not check["consistent"]], [])
        self.assertGreater(sum(int(check["metered_bytes"]) for check in checks), 0)

    def test_a_backup_of_each_release_is_restored_and_left_unchanged(self):
        for release in released.ALL:
            with self.subTest(release.commit):
                backup = self.unpack(release).dir / "store"
                before = {file.name: file.read_bytes() for file in backup.iterdir()}
                p = release.server(self.dir / "restored" / release.commit, "rocksdb")
                restore = ("store", "restore", str(backup), "--data", str(p.dir))
                self.assertIn("can be restored.", p.cli(*restore, "--dry-run", key=False, PINFOLD_SERVER=None).stderr)
                p.cli(*restore, key=False, PINFOLD_SERVER=None)
                self.assertEqual({file.name: file.read_bytes() for file in backup.iterdir()}, before)
                self.addCleanup(p.start().stop)
                p.cli("store", "open")
                release.assert_same_replies(self, p, "rocksdb", restored=True)


if __name__ == "__main__":
    servers.main()
