#!/usr/bin/env python3
"""kill9_test.py [ROUNDS] -- 32 writers create, change and delete pins while the server
is killed with SIGKILL at random moments and started again, ROUNDS times (default 20).

After every start each acknowledged pin, change and deletion must hold; every few rounds and at the end
the lists must say the same and the store must be sound: see writers.py.
"""
import sys
import time

import servers
import writers
from servers import say

ROUNDS = int(sys.argv.pop()) if sys.argv[-1].isdigit() else 20


class Kill9(writers.Story):
    def setUp(self):
        self.kubo = self.fake()
        self.pinfold = servers.Pinfold(self.dir, [self.kubo.url], worker_compare="5s", http_workers="32").start()
        self.addCleanup(self.pinfold.kill)

    def check_store(self):
        out = self.pinfold.cli("store", "check", "--data", str(self.pinfold.dir))
        say(f"store check: {out.stdout.strip()}")

    def test_what_was_acknowledged_survives_kills_at_any_moment(self):
        self.begin(32)
        for n in range(ROUNDS):
            time.sleep(self.rand.uniform(0.05, 1.5))
            self.pinfold.kill()
            self.pinfold.start(wait=self.rand.random() < 0.7)
            if self.pinfold.process.poll() is None and self.rand.random() < 0.2:
                self.pinfold.kill()  # while it starts
                self.pinfold.start()
            self.pinfold.wait_ready()
            self.pause()
            say(f"round {n + 1} of {ROUNDS}")
            self.check_each()
            if n % 5 == 4:
                self.check_lists()
                self.pinfold.kill()
                self.check_store()
                self.pinfold.start()
            self.resume()
        self.end()
        self.pinfold.stop()
        self.check_store()


if __name__ == "__main__":
    servers.main()
