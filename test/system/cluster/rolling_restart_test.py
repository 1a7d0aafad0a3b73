#!/usr/bin/env python3
"""Two servers and two workers on real Cassandra, NATS and Kubo are restarted one at a time while clients write."""

import re

import servers
from clusters import Faults
from distributed import flags

# What a failed `store check` needs for its diagnosis, because the database is wiped afterwards.
ROWS_OF_CID = [
    f"SELECT {columns} FROM ipfs_pins.{table}_v5 WHERE cid = 0x{{}} ALLOW FILTERING"
    for table, columns in {
        "placements_by_cid": "peer_no, gen, desired, state_gen, state, stamp",
        "peer_open": "peer_no, gen, desired, stamp, writetime(gen)",
        "wake": "due_at, cause",
    }.items()
]


class RollingRestart(Faults):
    def test_no_call_fails_and_nothing_is_lost(self):
        self.start_all(1)
        self.start_workers([member.url for member in self.members])
        self.work(100)
        self.assertEqual(self.failures_in_rolling_restart(self.workers), [])
        self.work(100)
        self.end()

        member = self.members[0]
        store = flags({"data": member.dir, "scylla_hosts": self.cassandra.hosts[0]})
        check = member.cli("store", "check", "--store", "scylla", *store, code=None)
        cids = re.findall(r"CID ([0-9a-f]+)$", check.stderr, re.M)
        rows = [member.cli("cql", query.format(cid), *store).stdout for cid in cids for query in ROWS_OF_CID]
        self.assertEqual(check.returncode, 0, "\n".join([check.stdout, check.stderr, *rows]))


if __name__ == "__main__":
    servers.main()
