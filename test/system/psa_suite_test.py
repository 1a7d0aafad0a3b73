#!/usr/bin/env python3
"""The official compliance suite of the Pinning Service API against the whole program.

Its content is made up and exists nowhere, so the node is the fake one, which pins at once.
"""
import subprocess

import servers


class PsaSuite(servers.Story):
    def store(self):
        """Options that say where it is."""
        return {}

    def test_nine_checks_of_nine_pass(self):
        kubo = servers.FakeKubo()
        pinfold = servers.Pinfold(self.dir, [kubo.url], **self.store()).start()
        key = pinfold.owner_key("compliance")
        servers.say("waiting for the suite, about three minutes")
        out = subprocess.run([servers.ROOT / "tools/psa-suite", pinfold.url, key],
                             capture_output=True, text=True, timeout=480)
        print(out.stdout, out.stderr)
        self.assertEqual(out.returncode, 0)
        self.assertEqual(out.stdout.splitlines()[-1], "psa-suite: 9 passed, 0 failed")
        pinfold.stop()


class InACluster(PsaSuite):
    def store(self):
        scylla = servers.FakeScylla("--nodes", 3, "--shards", 2, "--replicas", 3)
        self.addCleanup(scylla.stop)
        return {"store": "scylla", "scylla_hosts": "127.0.0.1", "scylla_port": str(scylla.port)}


if __name__ == "__main__":
    servers.main()
