"""Signals and reads while the simulated database is slow or silent."""

import re
import signal
import time

import servers
from database_user import DatabaseUser
from servers import cid_of, until


class Outage(DatabaseUser):
    def silence(self):
        self.scylla.order("fault do=drop times=1000000")

    def process(self, verb):
        p = self.server(verb, lease="10m")
        if verb != "up":
            kubo = p.command.index("--kubo")
            p.command[1:] = [verb, *p.command[2:kubo]]
        return p

    def assert_stops(self, processes, within):
        """The limit is far below the timeout of one statement, which is 30 s."""
        for p in processes:
            p.process.send_signal(signal.SIGTERM)
        end = time.monotonic() + within
        for p in processes:
            self.assertEqual(p.process.wait(max(end - time.monotonic(), 0.1)), 0, p.tail())

    def test_a_signal_ends_a_first_start_between_two_tables(self):
        self.simulate().order("fault op=QUERY like=CREATE do=delay ms=1000 times=100")
        p = self.process("up").start(wait=False)
        until(lambda: self.scylla.count("definitions") > 3, "it creates the tables")
        self.assert_stops([p], within=10)
        self.assertLess(self.scylla.count("definitions"), 10)
        self.assertEqual(self.cql("SELECT until FROM ipfs_pins.schema_version WHERE id = 1"), [{"until": 0}])
        self.scylla.order("heal")
        p.start().stop()

    def test_a_signal_ends_a_start_that_waits_for_the_database(self):
        self.simulate().order("fault op=PREPARE do=drop times=1000000")
        processes = [self.process(verb).start(wait=False) for verb in ("up", "cluster", "auth", "billing")]
        until(lambda: self.scylla.count("prepare") >= len(processes), "all wait")
        self.assert_stops(processes, within=15)

    def test_a_signal_ends_a_process_that_has_just_lost_the_database(self):
        self.simulate()
        processes = []
        for verb in ("up", "cluster", "auth", "billing"):
            self.keyspace = f"lost_{verb}"
            processes.append(self.process(verb).start(wait=False))
        running = "pinfold .* serves|serving the Auth service|running billing"
        until(lambda: all(re.search(running, p.tail()) for p in processes), "all run")
        self.silence()
        self.assert_stops(processes, within=20)

    def test_a_read_that_times_out_does_not_speak_of_a_change(self):
        self.simulate()
        p = self.server(timeout="1s").start()
        pin = p.pin(cid_of("read"))
        self.scylla.order("fault of=owner_pins like=SELECT do=drop times=1000000")
        for path in (f"/v1/pins/{pin}", f"/pins/{pin}", "/v1/pins"):
            reply = p.ask("GET", path)
            self.assertEqual(reply.status, 503, reply.body)
            self.assertNotIn(b"may or may not", reply.body)
        self.scylla.order("heal")
        self.scylla.order("fault of=pins_by_cid like=INSERT do=drop times=1000000")
        self.assertEqual(p.ask("POST", "/v1/pins", {"cid": cid_of("written")}).status, 504)


if __name__ == "__main__":
    servers.main()
