"""An hour of load, in which every process is restarted, killed and frozen, raises no claim alarm.

Each start of Pinfold has a new host name, as in a container.  SOAK_MINUTES shortens the test.
"""

import collections
import contextlib
import os
import random
import re
import time

import servers
from clusters import COPIES, Faults, RealWriter
from distributed import Worker, paused, replication
from servers import say, until

SECONDS = 60 * float(os.environ.get("SOAK_MINUTES", "60"))
INTERVAL = {"worker_claim_interval": "5s"}  # so that several tokens lie between most faults
REPLICAS = {"owner_replicas_min": str(COPIES), "owner_replicas_max": str(COPIES)}
ALARM = re.compile(r".*(restore mode|another server with this store|lost its last claim).*")
NEW_HOST_NAME = ["unshare", "--map-root-user", "--uts", "sh", "-c", 'hostname "host-$$" && exec "$@"', "sh"]


class Embedded(Faults):
    def start_processes(self):
        p = servers.Pinfold(self.dir, [self.nodes[0].url], **REPLICAS, **INTERVAL).start()
        self.addCleanup(p.kill)
        self.pinfold, self.members = p, [p]
        self.workers = [self.start_worker(f"worker{i}", [p.url], self.nodes[1:], **INTERVAL) for i in range(2)]

    def start_worker(self, name, urls, kubos, **options):
        """A standby has the key of the worker that it stands in for."""
        self.worker_key = getattr(self, "worker_key", None) or self.pinfold.owner_key("ops", "worker")
        worker = Worker(self.dir / name, urls, self.worker_key, [kubo.url for kubo in kubos], **options)
        self.addCleanup(worker.kill)
        return worker.start()

    def start_again(self, target):
        """As a service manager does, because a server exits if its database times out during its start."""

        def has_started():
            with contextlib.suppress(AssertionError):
                return target.start()
            return False

        until(has_started, "it has started")

    def harm_pinfold(self):
        target = random.choice(self.members + self.workers)
        fault = random.choice(["stop", "kill", "freeze"])
        if fault == "freeze":
            with paused(target.process):
                time.sleep(random.uniform(0, 25))
        else:
            getattr(target, fault)()
            time.sleep(random.choice([0, 0, 15]))
            self.start_again(target)
        return f"{fault} {type(target).__name__}"

    def harm_node(self):
        node = random.choice(self.nodes)
        node.kill()
        node.boot()
        return "kill Kubo"

    def harms(self):
        return [self.harm_pinfold] * 8 + [self.harm_node]

    def test_no_claim_alarm(self):
        self.home, self.nodes = self.dir, servers.Kubos(self.dir, 2).nodes
        self.foreign = self.nodes[0].pins()
        self.start_processes()
        self.pinfold.await_nodes(2)
        for process in self.members + self.workers:
            process.command = NEW_HOST_NAME + process.command
        self.writer_class, end, faults = RealWriter, time.monotonic() + SECONDS, collections.Counter()
        self.begin(1)
        while time.monotonic() < end:
            faults[random.choice(self.harms())()] += 1
            time.sleep(random.uniform(2, 25))
            self.calls()
        say(f"{self.calls()} calls; {dict(faults)}")
        logs = "".join(process.log.read_text() for process in self.members + self.workers)
        self.assertEqual([match[0] for match in ALARM.finditer(logs)], [])
        self.end()


class OnCassandra(Embedded):
    def start_processes(self):
        self.cassandra = servers.Cassandra(self.dir, 1)
        self.addCleanup(self.cassandra.stop)
        store = {"scylla_hosts": self.cassandra.hosts[0], "scylla_replication": replication(1)}
        self.start_members(2, **REPLICAS, planner_poll="2s", planner_sweep_interval="1m", **store)
        urls = [member.url for member in self.members]
        self.workers = [self.start_worker(f"worker{i}", urls[i:] + urls[:i], self.nodes, **INTERVAL) for i in range(2)]

    def harm_database(self):
        self.cassandra.run("kill", 1)
        self.cassandra.run("boot", 1)
        return "kill Cassandra"

    def harms(self):
        return super().harms() * 5 + [self.harm_database]


if __name__ == "__main__":
    servers.main()
