#!/usr/bin/env python3
"""A large embedded store moves to real Cassandra, with default settings and under the shipped alerts.

MOVE_PINS shortens it.
"""

import json
import os
import time

import servers
from database_user import attention
from distributed import DefaultMember, Worker, replication
from prometheus import Prometheus
from servers import cid_of, free_port, peer_id, say, until

PINS = int(os.environ.get("MOVE_PINS", "100000"))
EXACT = {"desired": PINS, "actual": PINS, "drifted": 0, "count_stale": 0}
LONG = 1800


class Move(servers.Story):
    def fill_source(self, urls):
        source = servers.Pinfold(self.dir / "source", urls).start()
        self.addCleanup(source.kill)
        lines = "".join(json.dumps({"cid": cid_of(n), "name": f"pin {n}", "replicas": 1}) + "\n" for n in range(PINS))
        source.cli("pin", "add", "-", stdin=lines, patience=LONG)
        waiting = "pin", "ls", "--status", "queued,pinning", "--json"
        until(lambda: not source.cli(*waiting).stdout, "all are pinned", LONG, 2)
        source.stop()
        return source.dir

    def start_target(self, urls):
        cassandra = servers.Cassandra(self.dir, 1)
        self.addCleanup(cassandra.stop)
        store = {"scylla_hosts": cassandra.hosts[0], "scylla_replication": replication(1)}
        target, port = DefaultMember(self.dir / "target", **store).start(), free_port()
        self.addCleanup(target.kill)
        key, listen = target.owner_key("ops", "worker"), f"127.0.0.1:{port}"
        worker = Worker(self.dir / "worker", [target.url], key, urls, waits={}, worker_metrics_listen=listen)
        self.addCleanup(worker.kill)
        worker.start()
        target.await_nodes(len(urls))
        self.prometheus = Prometheus(self.dir / "prometheus", target, None, [], [port], "5s")
        self.addCleanup(self.prometheus.stop)
        until(self.prometheus.is_scraping, "Prometheus scrapes")
        return target

    def total(self, metric):
        return sum(float(row["value"][1]) for row in self.prometheus.query(metric))

    def test_exact_counts_no_alert_and_nothing_that_needs_attention(self):
        urls = [self.fake("--id", peer_id(f"node {n}")).url for n in range(3)]
        source = self.fill_source(urls)
        target = self.start_target(urls)
        began = time.monotonic()
        target.cli("migrate", "--from-store", source, patience=LONG)
        say(f"{PINS} pins moved in {time.monotonic() - began:.0f} s")
        target.cli("migrate", "finish")
        expected = {f"cluster_pin_{name}": value for name, value in EXACT.items()}
        until(lambda: {name: self.total(name) for name in expected} == expected, "the counts are exact", LONG, every=5)
        until(lambda: not self.prometheus.query("ALERTS"), "no alert is pending", every=5)
        self.assertEqual(self.prometheus.query('count_over_time(ALERTS{alertstate="firing"}[1d])'), [])
        self.assertEqual(attention(target), {})


if __name__ == "__main__":
    servers.main()
