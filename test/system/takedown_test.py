"""Removing content for all owners, undoing that, and what a restore of the store does to it."""

import servers
from lost_found_test import WithNodes
from servers import until
from undo_test import get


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


if __name__ == "__main__":
    servers.main()
