#!/usr/bin/env python3
"""The two promises to users of the first release: their programs keep working, and their data opens."""

import tarfile

import released
import servers
from surface import surface


class Released(servers.Story):
    def unpack(self):
        p = released.server(self.dir / self._testMethodName, "rocksdb")
        with tarfile.open(released.FIXTURES / "rocksdb.tar.gz") as archive:
            archive.extractall(p.dir)
        return p

    def test_no_route_field_command_flag_option_or_metric_is_missing(self):
        p = self.unpack().start()
        self.addCleanup(p.stop)
        header = (servers.ROOT / "src/cql/cql.h").read_text()
        today = surface(servers.PROGRAM, p.ask("GET", "/v1/openapi.json").json, header)
        promised = set((released.FIXTURES / "surface.txt").read_text().splitlines())
        self.assertGreater(len(promised), 1000)
        self.assertEqual(sorted(promised - today), [])

    def test_the_rocksdb_store_is_upgraded_and_whole(self):
        p = self.unpack().start()
        self.addCleanup(p.stop)
        self.assertIn("upgraded the store", p.log.read_text())
        released.assert_same_replies(self, p, "rocksdb")

    def test_existing_pins_get_an_opening_balance(self):
        p = self.unpack().start()
        self.addCleanup(p.stop)
        checks = [p.ask("GET", "/v1/usage/check", headers={"Pinfold-Owner": owner["owner"]}).json
                  for owner in p.ask("GET", "/v1/owners").json["owners"]]
        self.assertEqual([check for check in checks if not check["consistent"]], [])
        self.assertGreater(sum(int(check["metered_bytes"]) for check in checks), 0)

    def test_a_backup_of_the_old_format_is_restored_and_left_unchanged(self):
        backup = self.unpack().dir / "store"
        before = {file.name: file.read_bytes() for file in backup.iterdir()}
        p = released.server(self.dir / "restored", "rocksdb")
        p.cli("store", "restore", str(backup), "--data", str(p.dir), key=False, PINFOLD_SERVER=None)
        self.assertEqual({file.name: file.read_bytes() for file in backup.iterdir()}, before)
        self.addCleanup(p.start().stop)
        released.assert_same_replies(self, p, "rocksdb")


if __name__ == "__main__":
    servers.main()
