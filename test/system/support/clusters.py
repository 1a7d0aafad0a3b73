"""Several `pinfold cluster` servers with remote workers, under the load of writers."""

import concurrent.futures
import http.client
import random
import threading
import time

import servers
import writers
from distributed import Member, Nats, Worker, replication
from payments import clock_at
from servers import cid_of, until

COPIES = 2


class Balancer:
    """Stands in for servers.Pinfold towards the writers: each new connection goes to a random server."""

    def __init__(self, members):
        self.members = members

    @property
    def port(self):
        return random.choice(self.members).port

    def __getattr__(self, name):
        return getattr(self.members[0], name)


class RealWriter(writers.Writer):
    """Pins content that exists: identity CIDs carry it themselves, so no node has to be seeded."""

    def call(self, method, pin, cid, name):
        if method == "POST":
            digest = cid[-16:].encode()
            cid = "b" + servers.base64.b32encode(bytes([1, 0x55, 0, len(digest)]) + digest).decode().lower().rstrip("=")
        super().call(method, pin, cid, name)
        time.sleep(0.2)


class Cluster(writers.Story):
    skews = (0, 0)  # of the servers' clocks, in seconds
    member_class = Member

    def start_members(self, n, **options):
        self.members = []
        for i in range(n):
            member = self.member_class(self.home / f"server{i}", self.members[0] if i else None, **options)
            if self.skews[i]:
                member.up_env = member.env(key=False, **clock_at(time.time() + self.skews[i]))
            self.members.append(member.start())
            self.addCleanup(self.members[-1].kill)
        self.pinfold = Balancer(self.members)
        self.await_members(n)

    def await_members(self, n, members=None):
        until(
            lambda: all(
                m.ask("GET", "/v1/status").status == 200 and len(m.members()) == n for m in members or self.members
            ),
            f"the cluster has {n} servers",
        )

    def start_worker(self, name, urls, kubos, **options):
        worker = Worker(
            self.home / name, urls, self.pinfold.owner_key("ops", "worker"), [k.url for k in kubos], **options
        )
        self.addCleanup(worker.kill)
        return worker.start()

    def pin_through(self, member, text, **fields):
        pin = member.pin(cid_of(text), **fields)
        until(lambda: member.status(pin) == "pinned", "it is pinned")
        return pin


class Faults(Cluster):
    """Real Cassandra, NATS and Kubo."""

    def start_all(self, size, **options):
        self.home = self.dir
        with concurrent.futures.ThreadPoolExecutor() as pool:
            cassandra = pool.submit(servers.Cassandra, self.dir, size)
            self.nodes = servers.Kubos(self.dir, 3).nodes
            self.foreign = self.nodes[0].pins()  # a new repository pins the empty directory
            self.nats = Nats(self.dir, size)
            self.addCleanup(self.nats.stop)
            self.cassandra = cassandra.result()
            self.addCleanup(self.cassandra.stop)
        self.start_members(
            2,
            nats=self.nats.urls,
            nats_replicas=size,
            scylla_hosts=",".join(self.cassandra.hosts),
            scylla_replication=replication(size),
            cluster_lease="4s",
            owner_replicas_min=COPIES,
            owner_replicas_max=COPIES,
            **options,
        )

    def start_workers(self, urls, **options):
        self.workers = [
            self.start_worker(
                f"worker{i}", urls[i:] + urls[:i], nodes, nats=self.nats.urls, worker_resync="5s", **options
            )
            for i, nodes in enumerate((self.nodes[:2], self.nodes[2:]))
        ]
        self.pinfold.settle(3)
        self.writer_class = RealWriter
        self.begin(4)

    def work(self, calls=20):
        target = self.calls() + calls
        until(lambda: self.calls() >= target, "the writers get on")

    def pin_with(self, member):
        """Pins on every shard get done, with at least one copy."""
        cids = [self.nodes[0].add(f"{time.time()} {i}".encode(), pin=False) for i in range(3)]
        pins = [member.pin(cid, replicas=1) for cid in cids]
        until(
            lambda: all(member.ask("GET", f"/v1/pins/{pin}").json.get("status") == "pinned" for pin in pins),
            "new pins are pinned",
        )
        for pin in pins:
            member.unpin(pin)

    def failures_in_rolling_restart(self, workers=()):
        """A load balancer takes each server out of rotation, lets its requests finish, and restarts it.

        Then each of `workers` is restarted."""
        serving, lock, done, failures = list(self.members), threading.Lock(), threading.Event(), []

        def client():
            cid = self.nodes[0].add(b"rolling", pin=False)
            while not done.is_set():
                try:
                    with lock:
                        pin = random.choice(serving).pin(cid)
                        random.choice(serving).unpin(pin)
                except (AssertionError, OSError, http.client.HTTPException) as e:
                    failures.append(str(e))
                time.sleep(0.02)

        thread = threading.Thread(target=client, daemon=True)
        thread.start()
        for member in self.members:
            with lock:
                serving.remove(member)
            member.stop()
            member.start()
            with lock:
                serving.append(member)
            self.await_members(2)
        for worker in workers:
            worker.stop()
            worker.start()
            self.pin_with(self.members[0])
        done.set()
        thread.join()
        return failures

    def nats_carries_messages(self):
        before = [self.nats.published(stream) for stream in ("PIN_ASSIGN", "PIN_STATUS")]
        until(
            lambda: self.nats.published("PIN_ASSIGN") > before[0] and self.nats.published("PIN_STATUS") > before[1],
            "messages go through NATS",
            every=0.5,
        )

    def misplaced(self, wanted):
        held = [node.pins() - self.foreign for node in self.nodes]
        return sum(
            abs(sum(cid in pins for pins in held) - (COPIES if cid in wanted else 0)) for cid in wanted.union(*held)
        )

    def check_nodes(self, wanted):
        self.comes_about(
            lambda: self.misplaced(wanted), f"the nodes hold {COPIES} copies of {len(wanted)} CIDs and no more"
        )
