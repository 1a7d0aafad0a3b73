"""fakescylla -- a cluster of ScyllaDB nodes that is none, in one process, for tests.

    python3 test/lib/fakescylla [--nodes 3] [--shards 2] [--replicas 2] [--user U --password P]
                                [--cert FILE --key FILE [--ca FILE]] [--dcs 2] [--nat] [--shut] [--odd]
                                [--strict] [--reach 1] [--mapped] [--warn] [--page 2] [--old] [--first-port 24000]

It prints one JSON line with where its nodes listen, then obeys lines on its input and answers each
with one (orders below), and ends when that ends.  --shards 0 makes it an Apache Cassandra.  --ca: who
connects has to show a certificate that one of these has signed.  Nodes lie in the data centres by turns.  --nat: source ports choose no shard, as behind a NAT; --shut: the port
where they do is shut.  --odd: the last node holds no tokens, and system.peers has a row that is half
filled.  --strict: statements are refused while too few nodes are up for their consistency, and tables
with tablets if their keyspace has more replicas than there are nodes.  --reach:
connections land on so many shards alone.  --mapped: nodes tell their addresses as those of IPv6.
--warn: every answer comes with a warning.  --page: pages have at most so many rows.  --random: tokens are
those of RandomPartitioner.  Keyspaces with NetworkTopologyStrategy have tablets unless they say no;
--old: as before ScyllaDB 2025.4, conditions are refused there.  --racks: rf_rack_valid_keyspaces is set, and
there are so many racks.  --user is the superuser, who can create roles and grant permissions (access.py).

What clients see is protocol version 4 with ScyllaDB's extensions (docs/dev/protocol-extensions.md
there).  All nodes have the same rows, each cell with its time-stamp.  Nothing here was taken from a
client, so that it is not one misreading twice.

Orders:
    fault node=1 op=EXECUTE do=drop times=2   the next two of node 1 (0: of any) get no answer
          do=drop | delay ms=50 | hold | cut | close | garbage | twice | noise | error code=4353 |
          after code=4352 | lose | more | flags=1 | quit
          (delay: all later ones of the connection wait too; hold: they overtake it; error: not
          carried out; after: carried out, then the error; both with ms= later; lose: not carried out,
          and answered as if it was; more: the last row of a SELECT comes twice; noise: no CQL at all;
          flags: the answer says that it has what these stand for, and has not; quit: as hold, but the
          connection gets an error on stream 0 and is not served any more, as when ScyllaDB shuts down in
          the middle of a frame.  What a node was not told of suffers nothing: it says so)
          do=empty: a SELECT finds no rows
          do=slow ms=50: the answer comes this much later, and others overtake it
          do=part: of a batch, the statements on `of` wait with the answer for `release`, as tables do in ScyllaDB
          of=TABLE: only of prepared statements on this table, named without _v5; like=REGEX: with such a text
          text=WORD, extra=HEX: what an error says, and has behind that
    release 2                                 the first two answers that are held go, in any order;
                                              without a number all
    heal                                      no faults any more
    freeze 2, thaw 2                          the node serves nothing, as after SIGSTOP.  Two of three range reads
                                              on the others wait for it too, as in ScyllaDB; with `always` all do
    down 1, up 1                              ends the connections of a node and takes none; again
    leave 3, join 3                           the same, and the other nodes do not know it meanwhile; no event
                                              tells of it
    shut                                      the port where source ports choose the shard is shut on nodes
                                              that come up from now on
    disown 3                                  the other nodes do not know it any more, but it serves
    adopt 3 NAME                              it belongs to the cluster of this name from now on
    swap 1 2                                  these two exchange their addresses, as when both restart
    forget 1                                  the node loses what was prepared
    remember 2                                nodes know no more than the last two statements
    tablets split, tablets move               of all tables whose keyspace has them
    behind 2 5                                node 2 tells an old schema version the next five times,
                                              and the others tell the same of it meanwhile
    clock -60                                 those of all nodes are so many seconds ahead
    tombstones 50                             a read that meets more deleted rows fails, as in Cassandra
    timeouts 50                               it times out instead, as in ScyllaDB once they are past their
                                              grace period and no longer end a page
    sync periodic [2]                         the commitlog_sync that all nodes report, or one; at first batch
    load OLD NEW                              streams a snapshot of one keyspace into the tables of another
    rename                                    what is prepared from now on gets another id
    mark                                      it is marked as conditional, whatever its text says
    password P                                what new connections have to say
    event NODE UP|DOWN|NEW_NODE|REMOVED_NODE  tells all who have registered
    certificate CERT KEY                      what new connections are shown, files as above
    count                                     what happened so far, as JSON
    statements                                the texts of what was carried out so far, as JSON
    numbers KEYSPACE.TABLE COLUMN             an integer column of all rows, as JSON
"""
import argparse
import asyncio
import bisect
import collections
import contextlib
import functools
import gc
import hashlib
import json
import random
import re
import socket
import ssl
import sys
import time
import uuid

import catalog
import scylla_schema
import wire
from access import Access
from database import Database, Rows
from statement import Bad, Marker, parse
from tablets import Tablets

ERROR_EXTRAS = {  # of error codes, what a client expects behind the text
    0x1000: wire.short(6) + wire.integer(2) + wire.integer(1),
    0x1100: wire.short(6) + wire.integer(1) + wire.integer(2) + wire.string("SIMPLE"),
    0x1200: wire.short(6) + wire.integer(1) + wire.integer(2) + b"\0",
    0x1300: wire.short(6) + wire.integer(0) + wire.integer(2) + wire.integer(1) + b"\0",
}
ANSWERS_AT_ONCE = 32
IGNORED_BITS = 12
OLD_VERSION = bytes(16)
TRACE_SECONDS = 0.2  # until what was traced can be read


MAJORITY = (4, 6, 7, 8, 9)  # consistencies: QUORUM, of data centres too, and SERIAL
LOCAL = (6, 9)  # of these, those of one data centre
ALL = 5


class Cluster:
    def __init__(self, options):
        self.options, self.database = options, Database(options.shards > 0)
        self.prepared, self.counts, self.faults = {}, collections.Counter(), []
        self.delayed = 0  # requests whose answers are delayed just now
        self.held = []  # (connection, what it is to send) until that is released
        self.carried_out = set()  # texts
        self.traces = []  # (when it can be read, sessions or events, row)
        self.remembered, self.renamed = 1000, 0  # statements that a node knows at most
        self.marks_all = False
        self.frozen, self.always_waits = set(), False
        self.thawed = asyncio.Event()
        self.access = Access(options)
        self.database.racks = options.racks or float("inf")
        self.database.most_replicas = options.nodes if options.strict else float("inf")
        self.nodes = [Node(self, i) for i in range(1, options.nodes + 1)]
        self.ring = sorted((t, n) for n in self.nodes for t in n.tokens)
        self.database.make_tablets = lambda: Tablets(self.nodes, options.shards, options.replicas)

    def replicas(self, token):
        """The nodes that hold it, in the order of the ring."""
        first, found = bisect.bisect_left(self.ring, (token,)), []
        for i in range(first, first + len(self.ring)):
            node = self.ring[i % len(self.ring)][1]
            if len(found) == self.options.replicas:
                break
            if node not in found:
                found.append(node)
        return found

    def require(self, consistency, asked):
        """As if each partition lay on the nodes that are down, and as often in each data centre."""
        if not self.options.strict:
            return
        near = [n for n in self.nodes if consistency not in LOCAL or n.dc == asked.dc]
        replicas = self.options.replicas // (self.options.dcs if consistency in LOCAL else 1)
        needed = replicas if consistency == ALL else replicas // 2 + 1 if consistency in MAJORITY else 1
        alive = replicas - sum(not node.serves() for node in near)
        if alive < needed:
            bad = Bad("Cannot achieve consistency level", 0x1000)
            bad.extra = wire.short(consistency) + wire.integer(needed) + wire.integer(alive)
            raise bad

    def event(self, body):
        for node in self.nodes:
            for connection in node.connections:
                if connection.registered:
                    connection.send(-1, wire.EVENT, body)


class Node:
    def __init__(self, cluster, number):
        self.cluster, self.number = cluster, number
        self.address, self.dc = f"127.0.0.{number}", (number - 1) % cluster.options.dcs + 1
        n, odd = cluster.options.nodes, cluster.options.odd
        self.tokens = [-(1 << 63) + ((i * n + number) << 64) // (8 * n) - 1 for i in range(8)
                       if not odd or number < n]
        self.known, self.connections, self.servers = {}, set(), []
        self.next_shard, self.behind, self.tls = 0, 0, None
        self.belongs = True  # to the cluster, as far as the others know
        self.name = "fake"  # of the cluster, as far as it knows
        self.sync = "batch"

    def __lt__(self, other):
        return self.number < other.number

    def learn(self, ident):
        self.known.pop(ident, None)
        self.known[ident] = True
        while len(self.known) > self.cluster.remembered:
            del self.known[next(iter(self.known))]

    def row(self):
        """Of system.local and system.peers."""
        inet = bytes(map(int, self.address.split(".")))
        told = bytes(10) + b"\xff\xff" + inet if self.cluster.options.mapped else inet
        schema = self.cluster.database.version.to_bytes(16, "big")
        encode, kind, tokens = wire.encode, b"Murmur3", self.tokens
        if self.cluster.options.random:
            kind, tokens = b"Random", [t + (1 << 63) << 63 for t in tokens]
        return {"key": b"local", "bootstrapped": b"COMPLETED", "cluster_name": self.name.encode(),
                "cql_version": b"3.3.1", "native_protocol_version": b"4", "peer": inet,
                "partitioner": b"org.apache.cassandra.dht.%sPartitioner" % kind,
                "release_version": b"3.0.8", "schema_version": schema,
                "data_center": b"dc%d" % self.dc,
                "rack": b"r%d" % self.number, "broadcast_address": inet, "listen_address": inet,
                "rpc_address": told, "host_id": hashlib.md5(b"%d" % self.number).digest(),
                "tokens": encode(("set", ("text",)), tokens)}

    def system(self, table, equal):
        if table.name == "local":
            features = b"LWT,TABLETS" + (b"" if self.cluster.options.old else b",LWT_WITH_TABLETS,TABLET_OPTIONS")
            return [self.row() | self.old_version() | {"supported_features": features}]
        if table.name == "versions":
            return [{"key": b"local", "version": b"2026.1.0"}]
        if table.name in ("config", "settings"):
            mode = f'"{self.sync}"' if table.name == "config" else self.sync
            return [{"name": b"commitlog_sync", "value": mode.encode()}]
        if table.name == "peers":
            half = [{"peer": bytes([127, 0, 0, 99])}] if self.cluster.options.odd else []
            return half + [n.row() | ({"schema_version": OLD_VERSION} if n.behind else {})
                           for n in self.cluster.nodes if n is not self and n.belongs]
        if table.keyspace == "system_traces":
            return [row for at, where, row in self.cluster.traces
                    if where == table.name and at < time.monotonic()]
        return catalog.rows(table.name, self.cluster.database, equal)

    def old_version(self):
        if not self.behind:
            return {}
        self.behind -= 1
        self.cluster.counts["behind"] += 1
        return {"schema_version": OLD_VERSION}

    def shard_of(self, token):
        biased = (token + (1 << 63) << IGNORED_BITS) % (1 << 64)
        return biased * self.cluster.options.shards >> 64

    async def start(self, port):
        servers = self.servers = []

        async def accept(reader, writer):
            if all(server.is_serving() for server in servers):
                await Connection(self, reader, writer).run()
            else:  # it went down while they shook hands
                writer.transport.abort()

        options = self.cluster.options
        ports = [port, port + 1] if options.shards and not options.shut else [port]
        if options.cert:
            self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            self.tls.load_cert_chain(options.cert, options.key)
            self.tls.sni_callback = lambda _socket, name, _context: self.cluster.counts.update([f"sni {name}"])
            if options.ca:
                self.tls.verify_mode = ssl.CERT_REQUIRED
                self.tls.load_verify_locations(options.ca)
        for p in ports:
            servers.append(await asyncio.start_server(accept, self.address, p, ssl=self.tls))

    def serves(self):
        return all(server.is_serving() for server in self.servers)

    def stop(self):
        for server in self.servers:
            server.close()
        for connection in list(self.connections):
            connection.writer.transport.abort()


@functools.cache
def id_of(columns):
    return hashlib.md5(repr(columns).encode()).digest()


def ordered_error(fault):
    bad = Bad(fault.get("text", "as it was ordered"), int(fault.get("code", 0)))
    if "extra" in fault:
        bad.extra = bytes.fromhex(fault["extra"])
    return bad


class Connection:
    def __init__(self, node, reader, writer):
        self.node, self.cluster, self.reader, self.writer = node, node.cluster, reader, writer
        self.keyspace, self.registered, self.metadata_id, self.lz4 = None, False, False, False
        self.tablets, self.payload = False, {}  # is it to hear of them; of the next answer
        self.more = False  # rows than there are in the next answer
        self.empty = False  # the next answer has no rows
        self.user = None
        self.answers = None  # a list while requests that arrived together are served: one write answers them
        self.quit = False  # nothing is served any more
        shards, nat = self.cluster.options.shards, self.cluster.options.nat
        self.shard, self.routed = 0, None  # the latter: did what was asked for last lie here
        port = writer.get_extra_info("sockname")[1]
        if shards and not nat and port == self.cluster.options.port + 1:
            self.shard = writer.get_extra_info("peername")[1] % shards
            self.cluster.counts["by source port"] += 1
        elif shards:
            reach = self.cluster.options.reach or shards
            self.shard = node.next_shard = (node.next_shard + 1) % reach

    async def run(self):
        # asyncio allocates this much for each read.  Its default of 256 KiB costs an mmap(), and under Meson's
        # MALLOC_PERTURB_ two memset() calls.
        self.writer.transport.max_size = 1 << 14
        self.node.connections.add(self)
        self.cluster.counts["connections"] += 1
        tls = self.writer.get_extra_info("ssl_object")
        self.cluster.counts["resumed"] += bool(tls and tls.session_reused)
        try:
            data = bytearray()
            while more := await self.reader.read(1 << 16):
                data += more
                del data[:await self.serve_frames(data)]
        except (ConnectionError, asyncio.CancelledError):
            pass
        finally:
            self.node.connections.discard(self)
            self.flush()
            self.writer.close()

    async def serve_frames(self, data):
        """Serves the whole frames at the beginning of `data`, and returns their length."""
        at = 0
        while len(data) - at >= 9:
            head = bytes(data[at:at + 9])
            if head[0] != 4:
                self.fail(head, Bad("Invalid or unsupported protocol version", 0x0a))
                self.flush()
                await self.reader.read()  # until the client has read that, and ends
                return len(data)
            end = at + 9 + int.from_bytes(head[5:], "big")
            if end > len(data):
                break
            body, at = bytes(data[at + 9:end]), end
            if head[1] & 1:
                self.cluster.counts["compressed"] += 1
                body = wire.unpack(body)
            self.cluster.counts["frozen"] += self.node in self.cluster.frozen
            while self.node in self.cluster.frozen:
                self.flush()
                await self.cluster.thawed.wait()
            self.answers = self.answers or []
            await self.serve(head, body)
            if self.answers and len(self.answers) >= ANSWERS_AT_ONCE:
                self.flush()
                await asyncio.sleep(0)  # for the other connections
        self.flush()
        return at

    def flush(self):
        """Precedes every wait, and every use of the socket but send()."""
        answers, self.answers = self.answers, None
        if answers and not self.writer.is_closing():
            self.writer.write(b"".join(answers))

    def send(self, stream, opcode, body, flags=0):
        if self.writer.is_closing():
            return
        if self.lz4 and opcode == wire.RESULT and not flags & 1:
            body, flags = wire.pack(body), flags | 1
        frame = (bytes([0x84, flags]) + stream.to_bytes(2, "big", signed=True) + bytes([opcode]) +
                 wire.integer(len(body)) + body)
        if self.answers is None:
            self.writer.write(frame)
        else:
            self.answers.append(frame)

    def warn(self, body):
        """The body with a warning in front, if there are to be any, and the flag that says so."""
        if not self.cluster.options.warn:
            return body, 0
        return wire.short(1) + wire.string("too much is asked here") + body, 8

    def fail(self, head, bad):
        stream = int.from_bytes(head[2:4], "big", signed=True)
        extra = ERROR_EXTRAS.get(bad.code, b"") if not hasattr(bad, "extra") else bad.extra
        self.send(stream, wire.ERROR,
                  *self.warn(wire.integer(bad.code) + wire.string(str(bad)) + extra))

    def fault(self, opcode, body, statements):
        """What this request is to suffer, as a dict."""
        if not self.cluster.faults:
            return {}
        asked = [self.cluster.prepared[ident][0] for ident in statements]
        texts = [said["text"] for said in asked]
        texts += [wire.Reader(body).long_string()] if opcode == wire.QUERY else []
        tables = {said["table"][-1].removesuffix("_v5") for said in asked}
        for f in self.cluster.faults:
            if (int(f.get("node", 0)) in (0, self.node.number) and f.get("of") in (None, *tables) and
                    ("like" not in f or any(re.search(f["like"], text) for text in texts)) and
                    wire.OPCODES.get(f.get("op"), opcode) == opcode):
                f["times"] = int(f.get("times", 1)) - 1
                if f["times"] == 0:
                    self.cluster.faults.remove(f)
                return f
        return {}

    async def delay(self, seconds):
        """Counts how often, and how many are held up at once at most."""
        counts = self.cluster.counts
        self.cluster.delayed += 1
        counts["delayed"] += 1
        counts["delayed at once"] = max(counts["delayed at once"], self.cluster.delayed)
        await asyncio.sleep(seconds)
        self.cluster.delayed -= 1

    def count_request(self, said: dict) -> None:
        """Counts by table.  A batch counts once, for the table of its first statement."""
        if said.get("table"):
            verb = "read" if said["do"] == "select" else "write"
            self.cluster.counts[f"{verb} {said['table'][-1].removesuffix('_v5')}"] += 1

    def waits_for_frozen_replica(self, statements: list) -> bool:
        cluster = self.cluster
        if not cluster.frozen or not any("token(" in cluster.prepared[i][0]["text"] for i in statements):
            return False
        cluster.counts["ranges beside a frozen node"] += 1
        waits = cluster.always_waits or cluster.counts["ranges beside a frozen node"] % 3 != 0
        cluster.counts["waited for a frozen replica"] += waits
        return waits

    async def serve(self, head, body):
        opcode, stream = head[4], int.from_bytes(head[2:4], "big", signed=True)
        self.cluster.counts[opcode] += 1
        if opcode in (wire.EXECUTE, wire.BATCH):
            self.cluster.counts[f"node {self.node.number}"] += 1
            # ScyllaDB 2026.1 gives such a connection a fifth of the others' share of the processor.
            self.cluster.counts["beside events"] += self.registered
        if self.quit:
            return
        statements = self.statements(opcode, wire.Reader(body))
        unknown = next((i for i in statements if i not in self.node.known), None)
        if statements and not unknown:
            self.count_request(self.cluster.prepared[statements[0]][0])
        if unknown:
            bad = Bad("Prepared query is not known", 0x2500)
            bad.extra = wire.string(unknown)
            self.fail(head, bad)
            return
        fault = self.fault(opcode, body, statements)
        do = fault.get("do") or ("hold" if self.waits_for_frozen_replica(statements) else None)
        if fault:
            self.flush()
        if do == "part":
            self.batch(wire.Reader(body), without=fault["of"])
            self.cluster.counts["held"] += 1
            self.cluster.held.append((self, lambda: (stream, wire.RESULT, self.batch(wire.Reader(body)))))
            return
        if do in ("drop", "close"):
            if do == "close":
                self.writer.transport.abort()
            return
        if do != "slow" and int(fault.get("ms", 0)) > 0:
            await self.delay(int(fault["ms"]) / 1000)
        self.more, self.empty = do == "more", do == "empty"
        try:
            if do == "error":
                raise ordered_error(fault)
            answer, out = (wire.RESULT, wire.integer(1)) if do == "lose" else self.answer(opcode, wire.Reader(body))
            if do == "after":
                do = None
                raise ordered_error(fault)
        except Bad as bad:
            self.fail(head, bad)
            return
        except (LookupError, ValueError, TypeError) as mistake:  # of this program, or of the client
            self.fail(head, Bad(f"{type(mistake).__name__}: {mistake}", 0))
            return
        if do == "cut":
            self.writer.write(bytes([0x84, 0]) + head[2:4] + bytes([answer]) +
                              wire.integer(len(out) + 9) + out)
            await self.writer.drain()
            self.writer.close()
            return
        if do == "noise":
            self.writer.write(b"HTTP/1.1 400 Bad Request\r\n\r\n")
            return
        if do == "garbage":
            out = bytes(b ^ 0xa5 for b in out)
        if self.payload:
            out = wire.short(len(self.payload)) + b"".join(
                wire.string(k) + wire.value(v) for k, v in self.payload.items()) + out
        out, flags = self.warn(out)
        flags |= int(fault.get("flags", 0)) | (4 if self.payload else 0)
        if head[1] & 2:
            flags |= 2
            out = self.trace(wire.Reader(body), opcode) + out
        if do == "quit":
            self.quit = True
            self.fail(bytes(9), Bad("bad cql binary frame", 0))
        if do in ("hold", "quit"):
            self.cluster.counts["held"] += 1
            self.cluster.held.append((self, (stream, answer, out, flags)))
            return
        if do == "slow":
            self.cluster.counts["slow"] += 1
            asyncio.get_running_loop().call_later(int(fault["ms"]) / 1000, self.send, stream, answer, out, flags)
            return
        for _ in range(1 + (do == "twice")):
            self.send(stream, answer, out, flags)

    def trace(self, r, opcode):
        """Writes down what was done, to be read a little later; the id.  What was asked at a node or
        a shard that does not have it is passed on to the next."""
        ident, at = uuid.uuid4().bytes, time.monotonic() + TRACE_SECONDS
        inet = self.node.row()["peer"]
        rows = [("parsing a statement", inet, self.shard)]
        if self.routed:
            rows.append(("reading or writing", inet, self.shard))
        elif self.routed is False:
            other = self.cluster.nodes[self.node.number % len(self.cluster.nodes)]
            rows.append(("reading or writing", other.row()["peer"], self.shard + 1))
        rows.append(("done", inet, self.shard))
        for i, (activity, source, shard) in enumerate(rows):
            group = "sl:default" if i else "statement"  # of its scheduler
            thread = f"shard {shard}/{group}" if self.cluster.options.shards else "Native-Transport-1"
            self.cluster.traces.append((at, "events", {
                "session_id": ident, "event_id": uuid.uuid1().bytes, "source": source,
                "activity": activity.encode(), "source_elapsed": wire.integer(100 * i),
                "thread": thread.encode()}))
        text = r.long_string() if opcode == wire.QUERY else "Execute CQL3 prepared query"
        self.cluster.traces.append((at + TRACE_SECONDS, "sessions", {
            "session_id": ident, "client": inet, "coordinator": inet, "command": b"QUERY",
            "duration": wire.integer(300), "request": text.encode(),
            "started_at": int(time.time() * 1000).to_bytes(8, "big")}))
        return ident

    def answer(self, opcode, r):
        self.payload, self.routed = {}, None
        if opcode == wire.OPTIONS:
            return wire.SUPPORTED, self.supported()
        if opcode == wire.STARTUP:
            given = {r.string(): r.string() for _ in range(r.short())}
            self.metadata_id = "SCYLLA_USE_METADATA_ID" in given
            self.lz4 = given.get("COMPRESSION") == "lz4"
            self.tablets = "TABLETS_ROUTING_V1" in given
            if self.cluster.options.user:
                return wire.AUTHENTICATE, wire.string(
                    "org.apache.cassandra.auth.PasswordAuthenticator")
            return wire.READY, b""
        if opcode == wire.AUTH_RESPONSE:
            self.user = self.cluster.access.log_in(r.value())
            return wire.AUTH_SUCCESS, wire.integer(-1)
        if opcode == wire.REGISTER:
            self.registered = True
            return wire.READY, b""
        if opcode == wire.PREPARE:
            return wire.RESULT, self.prepare(r.long_string())
        if opcode == wire.QUERY:
            said = parse(r.long_string())
            return wire.RESULT, self.run_with(said, r)
        if opcode == wire.EXECUTE:
            return wire.RESULT, self.execute(r)
        if opcode == wire.BATCH:
            return wire.RESULT, self.batch(r)
        raise Bad("an opcode that no client sends", 0x0a)

    def supported(self):
        told = {"CQL_VERSION": ["3.3.1"], "COMPRESSION": ["lz4"]}
        if self.cluster.options.shards:
            told |= {k: [str(v)] for k, v in {
                "SCYLLA_SHARD": self.shard, "SCYLLA_NR_SHARDS": self.cluster.options.shards,
                "SCYLLA_SHARDING_IGNORE_MSB": IGNORED_BITS,
                "SCYLLA_SHARDING_ALGORITHM": "biased-token-round-robin",
                "SCYLLA_PARTITIONER": "org.apache.cassandra.dht.Murmur3Partitioner",
                f"SCYLLA_SHARD_AWARE_PORT{'_SSL' * bool(self.cluster.options.cert)}":
                    self.cluster.options.port + 1,
                "SCYLLA_LWT_ADD_METADATA_MARK": "LWT_OPTIMIZATION_META_BIT_MASK=2147483648",
                "SCYLLA_RATE_LIMIT_ERROR": "ERROR_CODE=61440",
                "SCYLLA_USE_METADATA_ID": "", "TABLETS_ROUTING_V1": ""}.items()}
        return wire.short(len(told)) + b"".join(
            wire.string(k) + wire.short(len(v)) + b"".join(map(wire.string, v))
            for k, v in told.items())

    # ---- statements

    @staticmethod
    def metadata(table, columns, state=None, skip=False, changed=b""):
        """`changed`: the new id of columns that are no longer those the client knows."""
        flags = (4 if skip else 1) | (2 if state else 0) | (8 if changed else 0)
        out = wire.integer(flags) + wire.integer(len(columns)) + (wire.value(state) if state
                                                                  else b"")
        out += wire.string(changed) if changed else b""
        if skip:
            return out
        return out + wire.string(table.keyspace) + wire.string(table.name) + b"".join(
            wire.string(n) + wire.option(k) for n, k in columns)

    def columns_of(self, said):
        """Of its rows; of a conditional statement they depend on what it finds."""
        if said["do"] != "select":
            return ()
        database = self.cluster.database
        return database.answer(database.table(said, self.keyspace), said)[0].columns

    def prepare(self, text):
        said = parse(text)
        if said["do"] not in ("select", "insert", "update", "delete"):
            raise Bad("only SELECT, INSERT, UPDATE and DELETE are prepared here", 0x2200)
        table, markers, key = self.cluster.database.markers(said, self.keyspace)
        ident = hashlib.md5(f"{self.keyspace} {text} {self.cluster.renamed}".encode()).digest()
        local = table.keyspace.startswith("system")  # what each node has, and answers from any shard
        self.cluster.prepared[ident] = said, self.keyspace, [] if local else key
        self.node.learn(ident)
        lwt = 1 << 31 if (said.get("if") or self.cluster.marks_all) and self.cluster.options.shards else 0
        flags = (1 | lwt) - (1 << 32 if lwt else 0)
        out = wire.integer(4) + wire.string(ident)
        columns = self.columns_of(said)
        out += wire.string(id_of(columns)) if self.metadata_id else b""
        out += wire.integer(flags) + wire.integer(len(markers)) + wire.integer(len(key))
        out += b"".join(map(wire.short, key)) + wire.string(table.keyspace)
        out += wire.string(table.name) + b"".join(wire.string(n) + wire.option(k)
                                                  for n, k in markers)
        return out + self.metadata(table, columns)

    @staticmethod
    def statements(opcode, r):
        """The ids of those that are to be executed."""
        idents = []
        if opcode == wire.EXECUTE:
            idents = [r.short_bytes()]
        elif opcode == wire.BATCH:
            r.byte()
            for _ in range(r.short()):
                text = r.byte() == 0
                ident = r.long_string() if text else r.short_bytes()
                idents += [] if text else [ident]
                r.values()
        return idents

    def execute(self, r):
        ident = r.short_bytes()
        known = r.short_bytes() if self.metadata_id else None
        said, keyspace, key = self.cluster.prepared[ident]
        return self.run_with(said, r, keyspace, key, known)

    def route(self, table, key, values):
        """Counts who asks the wrong node or the wrong shard; of tablets the client is told."""
        if wire.UNSET in [values[i] for i in key]:
            return
        parts = [values[i] for i in key]
        token = wire.token(parts[0] if len(parts) == 1 else b"".join(
            wire.short(len(p)) + p + b"\0" for p in parts))
        right = self.has(table, token)
        if table.tablets and self.tablets and not right:
            self.payload["tablets-routing-v1"] = table.tablets.note(token)
        self.cluster.counts["right" if right else "wrong"] += 1
        self.routed = right

    def has(self, table, token):
        if table.tablets:
            return table.tablets.has(token, self.node, self.shard)
        right = self.node in self.cluster.replicas(token)
        return right and (not self.cluster.options.shards or self.node.shard_of(token) == self.shard)

    def route_range(self, said, values, keyspace):
        """Counts likewise who asks for a range of tokens, by the first one."""
        for what, operator, term in said.get("where", []):
            if what[0] == "token()" and operator == ">" and isinstance(term, Marker):
                token = int.from_bytes(values[term.index], "big", signed=True) + 1
                right = self.has(self.cluster.database.table(said, keyspace), token)
                self.cluster.counts["near ranges" if right else "far ranges"] += 1

    def run_with(self, said, r, keyspace=None, key=(), known=None):
        self.cluster.require(r.short(), self.node)
        flags = r.byte()
        values = r.values() if flags & 1 else []
        if len(values) != said["markers"]:
            raise Bad(f"Invalid amount of bind variables: {len(values)}", 0x2200)
        page = r.integer() if flags & 4 else 0
        page = min(page, self.cluster.options.page or page)
        state = r.value() if flags & 8 else None
        serial = r.short() if flags & 16 else 0
        at = r.long() if flags & 32 else None
        if key:
            self.route(self.cluster.database.table(said, keyspace), key, values)
            self.cluster.counts[f"serial {serial}"] += bool(said.get("if"))
        else:
            self.route_range(said, values, keyspace)
        return self.run_one(said, values, keyspace or self.keyspace, page, state, at, flags & 2,
                            known)

    def run_one(self, said, values, keyspace, page=0, state=None, at=None, skip=False,
                known=None):
        database = self.cluster.database
        self.cluster.access.check(self.user, said, keyspace)
        self.cluster.carried_out.add(said["text"])
        if said["do"] == "role":
            self.cluster.access.change(said)
            return wire.integer(1)
        if said["do"] == "use":
            self.keyspace = said["name"]
            return wire.integer(3) + wire.string(said["name"])
        if said["do"] == "select":
            found = database.select(said, values, keyspace, page, state, self.node.system)
            found.rows += found.rows[-1:] if self.more else []
            if self.empty:
                found.rows.clear()
            self.cluster.counts[f"rows {said['table'][-1].removesuffix('_v5')}"] += len(found.rows)
            self.cluster.counts["empty pages"] += bool(found.state and not found.rows)
        elif said["do"] in ("insert", "update", "delete"):
            table = database.table(said, keyspace)
            if self.cluster.options.old and said.get("if") and table.tablets:
                raise Bad(f"table {table.keyspace}.{table.name}: LWT is not yet supported with tablets", 0x2200)
            found = database.write(said, values, keyspace, at)
        else:
            self.cluster.counts["definitions"] += 1
            changed = database.define(said, keyspace)
            if not changed:
                return wire.integer(1)
            change, what, name, table = changed
            if change == "CREATED":
                self.cluster.access.created(self.user, (name, table) if table else (name,))
            body = wire.string(change) + wire.string(what) + wire.string(name)
            body += wire.string(table) if table else b""
            self.cluster.event(wire.string("SCHEMA_CHANGE") + body)
            return wire.integer(5) + body
        if not isinstance(found, Rows):
            return wire.integer(1)
        changed = id_of(found.columns) if known and said["do"] == "select" else b""
        changed = changed if changed != known else b""
        return (wire.integer(2) + self.metadata(found.table, found.columns, found.state,
                                                skip and not changed, changed) +
                wire.integer(len(found.rows)) + b"".join(found.rows))

    def batch(self, r, without=None):
        r.byte()
        parts = []
        for _ in range(r.short()):
            if r.byte() == 0:
                said, keyspace, key = parse(r.long_string()), self.keyspace, ()
            else:
                said, keyspace, key = self.cluster.prepared[r.short_bytes()]
            parts.append((said, keyspace, key, r.values()))
        self.cluster.require(r.short(), self.node)
        flags = r.byte()
        if flags & 16:
            r.short()
        at = r.long() if flags & 32 else self.cluster.database.now()
        self.cluster.carried_out.add("BEGIN BATCH")
        for said, keyspace, key, values in parts:
            if key:
                self.route(self.cluster.database.table(said, keyspace), key, values)
        self.payload = {}  # ScyllaDB tells of tablets to single statements alone
        for said, keyspace, _, values in parts:
            if said["table"][-1].removesuffix("_v5") != without:
                self.run_one(said, values, keyspace, at=at)
        return wire.integer(1)


async def obey(cluster, line):
    order, *rest = line.split()
    if order == "fault":
        cluster.faults.append(dict(word.split("=", 1) for word in rest))
    elif order == "heal":
        cluster.faults.clear()
    elif order == "release":
        first = cluster.held[:int(rest[0]) if rest else None]
        del cluster.held[:len(first)]
        for connection, answer in random.sample(first, len(first)):
            connection.send(*(answer() if callable(answer) else answer))
    elif order == "freeze":
        cluster.frozen.add(cluster.nodes[int(rest[0]) - 1])
        cluster.always_waits = "always" in rest
    elif order == "thaw":
        cluster.frozen.discard(cluster.nodes[int(rest[0]) - 1])
        cluster.thawed.set()
        cluster.thawed = asyncio.Event()
        await obey(cluster, "release")
    elif order in ("down", "leave"):
        node = cluster.nodes[int(rest[0]) - 1]
        node.belongs = order == "down"
        node.stop()
    elif order in ("up", "join"):
        node = cluster.nodes[int(rest[0]) - 1]
        node.belongs = True
        await node.start(cluster.options.port)
    elif order == "disown":
        cluster.nodes[int(rest[0]) - 1].belongs = False
    elif order == "adopt":
        cluster.nodes[int(rest[0]) - 1].name = rest[1]
    elif order == "shut":
        cluster.options.shut = True
    elif order == "swap":
        one, other = (cluster.nodes[int(n) - 1] for n in rest)
        one.stop()
        other.stop()
        one.address, other.address = other.address, one.address
        await one.start(cluster.options.port)
        await other.start(cluster.options.port)
    elif order == "forget":
        cluster.nodes[int(rest[0]) - 1].known.clear()
    elif order == "certificate":
        cluster.options.cert, cluster.options.key = rest
        for node in cluster.nodes:
            node.tls.load_cert_chain(*rest)
    elif order == "remember":
        cluster.remembered = int(rest[0])
    elif order == "tablets":
        for table in cluster.database.tables.values():
            if table.tablets:
                getattr(table.tablets, rest[0])()
    elif order == "behind":
        cluster.nodes[int(rest[0]) - 1].behind = int(rest[1])
    elif order == "clock":
        cluster.database.ahead = int(rest[0])
    elif order in ("tombstones", "timeouts"):
        cluster.database.dead_most = int(rest[0])
        cluster.database.dead_time_out = order == "timeouts"
    elif order == "sync":
        for node in [cluster.nodes[int(n) - 1] for n in rest[1:]] or cluster.nodes:
            node.sync = rest[0]
    elif order == "load":
        scylla_schema.load(cluster.database, *rest)
    elif order == "rename":
        cluster.renamed += 1
    elif order == "mark":
        cluster.marks_all = True
    elif order == "password":
        cluster.options.password = rest[0]
    elif order == "event":
        node = cluster.nodes[int(rest[0]) - 1]
        kind = "STATUS_CHANGE" if rest[1] in ("UP", "DOWN") else "TOPOLOGY_CHANGE"
        cluster.event(wire.string(kind) + wire.string(rest[1]) + b"\4" + node.row()["peer"] +
                      wire.integer(cluster.options.port))
    elif order == "count":
        names = {number: name.lower() for name, number in wire.OPCODES.items()}
        return json.dumps({names.get(k, k): v for k, v in cluster.counts.items()})
    elif order == "numbers":
        said = parse(f'SELECT "{rest[1]}" FROM {rest[0]}')
        found = cluster.database.select(said, [], None, 0, None, cluster.nodes[0].system)
        cells = [wire.Reader(row).value() for row in found.rows]
        return json.dumps([cell and int.from_bytes(cell, "big", signed=True) for cell in cells])
    elif order == "statements":
        return json.dumps(sorted(cluster.carried_out))
    else:
        return f"no order: {order}"
    return "ok"


def tell_why_handshakes_fail():
    """asyncio ends the connection without the alert that OpenSSL has ready; servers send it."""
    protocol = asyncio.sslproto.SSLProtocol
    fail = protocol._fatal_error

    def tell(self, *args):
        self._process_outgoing()
        fail(self, *args)
    protocol._fatal_error = tell


async def start(cluster):
    """On the first port that is free for all nodes.  Returns the abstract Unix sockets that reserve it and the next
    among concurrent tests: a listener alone does not, because its node can go down."""
    for port in range(cluster.options.first_port, 60000, 2):
        cluster.options.port = port
        with contextlib.ExitStack() as reserved:
            try:
                for p in (port, port + 1):
                    reserved.enter_context(socket.socket(socket.AF_UNIX)).bind(f"\0pinfold-test-port-{p}")
                for node in cluster.nodes:
                    await node.start(port)
                return reserved.pop_all()
            except OSError:
                for node in cluster.nodes:
                    node.stop()
    sys.exit("no port is free")


async def main():
    parser = argparse.ArgumentParser(prog="fakescylla")
    for name, default in (("nodes", 1), ("shards", 0), ("replicas", 1), ("dcs", 1),
                          ("reach", 0), ("page", 0), ("racks", 0)):
        parser.add_argument(f"--{name}", type=int, default=default)
    parser.add_argument("--first-port", type=int, default=24000 + time.time_ns() // 1000 % 8000)
    for name in ("user", "password", "cert", "key", "ca"):
        parser.add_argument(f"--{name}")
    for name in ("nat", "shut", "odd", "strict", "mapped", "warn", "random", "old"):
        parser.add_argument(f"--{name}", action="store_true")
    cluster = Cluster(parser.parse_args())
    tell_why_handshakes_fail()
    reserved = await start(cluster)
    print(json.dumps({"port": cluster.options.port,
                      "nodes": [n.address for n in cluster.nodes]}), flush=True)
    orders = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(
        lambda: asyncio.StreamReaderProtocol(orders), sys.stdin)
    while line := (await orders.readline()).decode().strip():
        print(await obey(cluster, line), flush=True)
    for node in cluster.nodes:
        node.stop()
    reserved.close()


gc.set_threshold(100_000)  # rows are many small objects that stay
asyncio.run(main())
