"""Two hours of steady load on three Cassandra nodes, with default settings and under the shipped alerts.

It includes two repairs and a rolling restart of every process.
SOAK_MINUTES shortens it.
"""

import os
import pathlib
import time

import servers
from clusters import COPIES, Balancer, Faults, RealWriter
from distributed import DefaultMember, Nats, Worker, replication
from prometheus import Prometheus
from servers import free_port, say, until

SECONDS = 60 * float(os.environ.get("SOAK_MINUTES", "120"))
WRITERS = 8


def usage_of(member):
    """(resident bytes, open descriptors)"""
    process = pathlib.Path(f"/proc/{member.process.pid}")
    pages = int((process / "statm").read_text().split()[1])
    return pages * os.sysconf("SC_PAGE_SIZE"), len(os.listdir(process / "fd"))


class Soak(Faults):
    def start_cluster(self):
        self.home = self.dir
        self.cassandra = servers.Cassandra(self.dir, 3, jmx_port=str(free_port()))
        self.addCleanup(self.cassandra.stop)
        self.nodes = servers.Kubos(self.dir, 3).nodes
        self.foreign = self.nodes[0].pins()
        self.nats = Nats(self.dir)
        self.addCleanup(self.nats.stop)
        self.store = {"scylla_hosts": ",".join(self.cassandra.hosts), "scylla_replication": replication(3)}
        self.members = []
        for i in range(2):
            member = DefaultMember(
                self.dir / f"server{i}",
                self.members[0] if i else None,
                self.nats.urls,
                owner_replicas_min=COPIES,
                owner_replicas_max=COPIES,
                **self.store,
            )
            self.members.append(member.start())
        self.pinfold = Balancer(self.members)
        ports, self.workers = [free_port() for _ in self.nodes], []
        for i, (node, port) in enumerate(zip(self.nodes, ports, strict=True)):
            worker = Worker(
                self.dir / f"worker{i}",
                [member.url for member in self.members],
                self.pinfold.owner_key("ops", "worker"),
                [node.url],
                self.nats.urls,
                waits={},
                worker_metrics_listen=f"127.0.0.1:{port}",
            )
            self.workers.append(worker.start())
        self.members[0].await_nodes(3)
        self.prometheus = Prometheus(
            self.dir / "prometheus", self.members[0], None, [self.members[1].port], ports, "15s"
        )
        self.addCleanup(self.prometheus.stop)
        until(self.prometheus.is_scraping, "Prometheus scrapes")

    def run_until(self, share):
        """Returns the usage of each server, once every 5 s."""
        samples = []
        while not samples or time.monotonic() < self.began + share * SECONDS:
            self.work(1)
            samples.append([usage_of(member) for member in self.members])
            time.sleep(5)
        self.assertEqual(
            self.prometheus.query('count_over_time(ALERTS{severity="critical", alertstate="firing"}[1d])'), []
        )
        return samples

    def restart_pinfold(self):
        for process in self.members + self.workers:
            process.stop()
            process.start()
            self.await_members(2)
            self.members[0].await_nodes(3)
            self.work(100)

    def restart_the_others(self):
        for n in 1, 2, 3:
            self.cassandra.run("stop", n)
            self.work(100)
            self.cassandra.run("boot", n)
            self.work(100)
        self.nats.run("kill", 1)
        self.work(100)
        self.nats.run("boot", 1)
        for node in self.nodes:
            node.kill()
            node.boot()
            self.members[0].await_nodes(3)

    def repair(self):
        self.cassandra.run("nodetool", "repair", "--full", "ipfs_pins")
        cid = self.nodes[0].add(b"loses a copy", pin=False)
        pin = self.pinfold.pin(cid, replicas=3)
        until(lambda: all(node.pinned(cid) for node in self.nodes), "it has three copies")
        self.nodes[1].rpc("pin/rm", arg=cid)
        self.pinfold.cli("node", "verify", self.nodes[1].id)
        until(lambda: self.nodes[1].pinned(cid), "the copy is repaired")
        self.pinfold.unpin(pin)

    def test_no_page_no_loss_and_no_growth(self):
        self.start_cluster()
        self.writer_class, self.began = RealWriter, time.monotonic()
        self.begin(WRITERS)
        steps = self.restart_pinfold, self.restart_the_others, self.repair, self.restart_pinfold
        for n, step in enumerate(steps, 1):
            self.run_until(0.07 * n)
            say(step.__name__)
            step()
        self.run_until(0.55)  # caches fill
        earlier, _, later = (self.run_until(share) for share in (0.65, 0.9, 1))
        for i in range(len(self.members)):
            (memory, files), (later_memory, later_files) = (
                [max(sample[i][what] for sample in samples) for what in (0, 1)] for samples in (earlier, later)
            )
            say(f"server {i}: {memory >> 20} then {later_memory >> 20} MiB, {files} then {later_files} descriptors")
            self.assertLess(later_memory, 1.2 * memory)
            self.assertLessEqual(later_files, files + WRITERS)  # the writers' connections may go to either server
        self.end()
        self.members[0].cli("store", "check", patience=600)


if __name__ == "__main__":
    servers.main()
