"""The official compliance suite of the Pinning Service API, which runs on each kind of store."""
import subprocess

import servers


class Cases(servers.Story):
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
