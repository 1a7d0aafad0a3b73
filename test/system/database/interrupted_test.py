#!/usr/bin/env python3
"""A server on a simulated ScyllaDB that stalls, or that dies in the middle of a change."""
import datetime
import json
import os
import signal
import time

import servers
from servers import FakeScylla, cid_of, stays, until

COPY_PINNED = 2  # enum copy_state
STATUS_PINNING = 1  # enum pin_status


class Interrupted(servers.Story):
    def setUp(self):
        self.scylla = FakeScylla("--nodes", "1", "--replicas", "1")
        self.addCleanup(self.scylla.stop)
        self.kubo = self.fake()

    def server(self, **options):
        pinfold = servers.Pinfold(self.dir / self._testMethodName, [self.kubo.url], store="scylla",
                                  scylla_hosts="127.0.0.1", scylla_port=str(self.scylla.port), scylla_keyspace="ks",
                                  **options)
        self.addCleanup(pinfold.kill)
        return pinfold

    def column(self, table, name):
        return json.loads(self.scylla.order(f"numbers ks.{table}_v5 {name}"))

    def sweep_ended(self, pinfold):
        sweep = pinfold.ask("GET", "/v1/status").json["sweep"]
        return datetime.datetime.fromisoformat(sweep.get("ended", "1970-01-01T00:00:00Z"))

    def test_nodes_are_not_dead_because_the_embedded_worker_waits_for_the_store(self):
        pinfold = self.server(peer_suspect_after="3s", peer_down_after="4s", peer_grace="4s",
                              planner_sweep_interval="1h").start()
        pin = pinfold.pin(cid_of("kept"))
        until(lambda: pinfold.status(pin) == "pinned", "it is pinned")
        pinfold.stop()
        stopped = datetime.datetime.now(datetime.UTC)
        pinfold.start()
        until(lambda: self.sweep_ended(pinfold) > stopped, "the only sweep has ended, so that it is not held up too")
        time.sleep(2)  # its last step also reads that table, after it has reported the end
        self.scylla.order("fault of=pins_by_peer like=^SELECT do=hold times=1000000")
        until(lambda: not pinfold.peers()[0]["up"], "the worker has stopped reporting")
        stays(lambda: "is dead" not in pinfold.log.read_text() and pinfold.status(pin) == "pinned",
              "the node keeps its copy", 8)
        self.scylla.order("heal")
        self.scylla.order("release")
        until(lambda: pinfold.peers()[0]["up"], "the worker reports again")
        self.kubo.stop()
        until(lambda: "is dead" in pinfold.log.read_text(), "a node that has really stopped is given up")

    def test_a_change_cut_short_on_a_clock_that_was_ahead_is_finished_at_the_next_start(self):
        pinfold = self.server(planner_sweep_interval="1h", planner_sweep_index_share="1024", scylla_lease="1h",
                              worker_heartbeat_timeout="5m", peer_suspect_after="10m", peer_down_after="20m")
        pinfold.up_env = pinfold.env(key=False, LD_PRELOAD=os.environ["SKEW_CLOCK"], SKEW_S="600")
        pinfold.start()
        pinfold.await_nodes(1)
        self.kubo.process.send_signal(signal.SIGSTOP)
        pinfold.pin(cid_of("cut short"))
        until(lambda: self.column("owner_pins", "status") == [STATUS_PINNING], "the fetch has begun")
        self.scylla.order("fault like=owner_pins do=drop times=1000000")
        self.kubo.process.send_signal(signal.SIGCONT)
        until(lambda: COPY_PINNED in self.column("placements_by_cid", "state"), "the report is stored")
        pinfold.kill()
        self.assertEqual(self.column("owner_pins", "status"), [STATUS_PINNING])
        self.scylla.order("heal")
        pinfold.up_env = None
        pinfold.start()
        until(lambda: [pin["status"] for pin in pinfold.ask("GET", "/v1/pins").json["pins"]] == ["pinned"],
              "the list shows it as pinned")


if __name__ == "__main__":
    servers.main()
