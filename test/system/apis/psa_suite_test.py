#!/usr/bin/env python3
"""The official compliance suite of the Pinning Service API against the whole program.

Its content is made up and exists nowhere, so the node is the fake one, which pins at once.
"""

import psa_suite
import servers


class PsaSuite(psa_suite.Cases):
    """With the embedded store."""


class InACluster(psa_suite.Cases):
    def store(self):
        scylla = servers.FakeScylla("--nodes", 3, "--shards", 2, "--replicas", 3)
        self.addCleanup(scylla.stop)
        return {"store": "scylla", "scylla_hosts": "127.0.0.1", "scylla_port": str(scylla.port)}


if __name__ == "__main__":
    servers.main()
