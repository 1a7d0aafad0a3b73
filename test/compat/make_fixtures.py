#!/usr/bin/env python3
"""Writes test/compat/released/COMMIT/ and surface.txt with the programs of a release.

    git worktree add ../released COMMIT && make -C ../released all go && make
    PINFOLD_PROGRAM=../released/build/pinfold tools/test-python test/compat/make_fixtures.py COMMIT ../released

The fixtures of a release are written once and never changed.
"""

import collections
import json
import pathlib
import sys
import tarfile
import tempfile
import time
import unittest

import history
import ipfs_cluster
import payments
import peer_fixture
import released
import servers
from go_switch import OwnPeer
from released import KEYSPACE
from servers import cid_of, until
from surface import documented, surface

PEERS = ["12D3KooWFeU9ZMESo9teSCvNZNrudFi9Tqg5m44JHieGqXu2S1gU", "12D3KooWH1Fa8AtwLCjTY8yyQX7vZeTRUagjgBUb8U1TChPYFPQK"]
REPLICATION = "{'class': 'SimpleStrategy', 'replication_factor': 1}"


def fill(p, imported=0):
    """Stores some of everything. Returns the API keys by owner."""
    p.await_nodes(2)
    for n, peer in enumerate(p.peers()):
        p.cli("peer", "set", peer["id"], "--name", f"node-{n}", "--zone", f"zone-{n}", "--tag", "ssd")
    p.cli("owner", "set", "alice", "--replicas", "2", "--max-pins", "1000")
    keys = {"admin": p.key, "alice": p.owner_key("alice"), "bob": p.owner_key("bob")}
    pins = [(keys["alice"], p.pin(cid_of(n), keys["alice"], name=f"caf\u00e9 {n}", tags=["a", f"t{n}"],
                                  meta={"n": str(n)})) for n in range(5)]
    for cid, more in [(0, {}), (10, {"mode": "direct"}), (11, {"expires": "2100-01-01T00:00:00Z"}),
                      (12, {"zones": ["zone-1"], "priority": 5})]:
        pins.append((keys["bob"], p.pin(cid_of(cid), keys["bob"], replicas=1, **more)))
    pins.append((keys["bob"], released.repeat_call(p, keys["bob"])))
    until(lambda: all(p.status(pin, key) == "pinned" for key, pin in pins), "all are pinned")
    p.cli("pin", "update", pins[1][1], "--owner", "alice", "--name", "renamed")
    p.unpin(pins[2][1], keys["alice"])
    p.cli("deny", "add", cid_of("denied"), "--reason", "a court order")
    p.cli("deny", "add", "ab" * 32)
    p.owner_key("carol", "read")
    [carol] = p.ask("GET", "/v1/keys", headers={"Pinfold-Owner": "carol"}).json["keys"]
    p.cli("key", "revoke", carol["id"], "--owner", "carol")
    until(lambda: f"cluster_pin_desired {12 + imported}\n" in p.ask("GET", "/metrics").body.decode(), "all is planned")
    p.settle()
    return keys


def pin_calls(p, keys):
    """Each call is (key, headers, path)."""
    calls = [(keys["admin"], {}, path) for path in ("/v1/owners", "/v1/deny", "/v1/peers")]
    calls += [(keys["admin"], {"Pinfold-Owner": owner}, "/v1/keys") for owner in (*keys, "carol")]
    for key in (keys["alice"], keys["bob"]):
        calls += [(key, {}, path) for path in ("/v1/pins", "/v1/pins?tag=a", "/pins", "/v1/usage")]
        calls += [(key, {}, f"/v1/pins/{pin['id']}") for pin in p.ask("GET", "/v1/pins", key=key).json["pins"]]
    return calls


def record(p, calls):
    for key, headers, path in calls:
        reply = p.ask("GET", path, key=key, headers=headers)
        assert reply.status == 200, (path, reply.body)
        yield json.dumps({"key": key, "headers": headers, "path": path, "reply": reply.json}) + "\n"


def serve(release, directory, name, move_database=lambda moment: None, **store):
    """Fills a store, and records the replies of a server that is set up as in the tests.  Returns it stopped."""
    kubos = [servers.FakeKubo("--id", peer) for peer in PEERS]
    p = servers.Pinfold(directory / name, [k.url for k in kubos], worker_compare="24h", peer_grace="24h", **store)
    if release.has_documents:
        cleanups = unittest.TestCase()
        state = history.History(cleanups, p, kubos, name, move_database).write(fill, store)
        cleanups.doCleanups()
        with tarfile.open(release.dir / f"{name}-offsite.tar.gz", "w:gz") as archive:
            archive.add(directory / name / "offsite", "offsite")
    else:
        state = {"keys": fill(p.start())}
    p.stop()

    p = released.idle_server(directory / name, state, **store).start()
    calls = pin_calls(p, state["keys"]) + (history.calls(p, state) if release.has_documents else [])
    list(record(p, calls))  # a key is rehashed when it is first used
    (release.dir / f"{name}-replies.ndjson").write_text("".join(record(p, calls)))
    spec = p.ask("GET", "/v1/openapi.json").json
    p.stop()
    if "time" in state:
        state["time"] = int(released.now(p)) + 2
    (release.dir / f"{name}-state.json").write_text(json.dumps(state, indent=1) + "\n")
    return p, spec


def dump_table(cql, table):
    """One INSERT per row and write time, because the store keeps versions in write times."""
    columns = cql("SELECT column_name, kind FROM system_schema.columns "
                  f"WHERE keyspace_name = '{KEYSPACE}' AND table_name = '{table}'")
    values = [column["column_name"] for column in columns if column["kind"] == "regular"]
    names = [f'"{column["column_name"]}"' for column in columns] + [f'writetime("{v}") AS t_{v}' for v in values]
    for line in cql(f"SELECT JSON {', '.join(names)} FROM {KEYSPACE}.{table}"):
        row = json.loads(line["[json]"])
        by_time = collections.defaultdict(dict)
        for name in values:
            by_time[row.pop(f"t_{name}")][name] = row.pop(name)
        by_time.pop(None, None)
        for at, cells in sorted(by_time.items()) or [(1, {})]:
            text = json.dumps(row | cells).replace("'", "''")
            yield f"INSERT INTO {KEYSPACE}.{table} JSON '{text}' DEFAULT UNSET USING TIMESTAMP {at};\n"


def dump_keyspace(directory, host):
    """The statements that create the keyspace again."""
    p = servers.Pinfold(directory / "dump")
    flags = ["--data", str(p.dir), "--scylla-hosts", host, "--scylla-keyspace", KEYSPACE]

    def cql(statement):
        return [json.loads(line) for line in p.cli("cql", statement, "--json", *flags, key=False).stdout.splitlines()]

    schema = p.cli("schema", "print", "--for", "cassandra", "--scylla-replication", REPLICATION, *flags, key=False)
    tables = cql(f"SELECT table_name FROM system_schema.tables WHERE keyspace_name = '{KEYSPACE}'")
    statements = [line + "\n" for line in schema.stdout.splitlines() if line.startswith("CREATE")]
    for table in sorted(row["table_name"] for row in tables):
        statements += dump_table(cql, table)
    return "".join(statements)


def write_rocksdb(release, directory, checkout):
    p, spec = serve(release, directory, "rocksdb")
    lines = documented(surface(servers.PROGRAM, spec, checkout), checkout)
    released.SURFACE.write_text("".join(line + "\n" for line in sorted(lines)))
    with tarfile.open(release.dir / "rocksdb.tar.gz", "w:gz") as archive:
        archive.add(p.dir / "store", "store")


def write_keyspace(release, directory):
    cassandra = released.cassandra_at(directory, history.START if release.has_documents else time.time())

    def move_database(moment):
        cassandra.run("kill", 1)
        cassandra.run("boot", 1, **payments.clock_at(moment))

    serve(release, directory, "cql", move_database, store="scylla", scylla_hosts=cassandra.hosts[0],
          scylla_keyspace=KEYSPACE, scylla_replication=REPLICATION)
    (release.dir / "keyspace.cql").write_text(dump_keyspace(directory, cassandra.hosts[0]))
    cassandra.stop()


def write_peer(release, directory, checkout):
    cassandra, [kubo] = servers.Cassandra(directory, 1), servers.Kubos(directory, 1).nodes
    OwnPeer.program = [checkout / "build/ipfs-cluster-scylla"]
    peer = peer_fixture.new_peer(directory / "peer", kubo, cassandra.hosts[0])
    peer.must("state", "migrate")
    peer.run()
    peer_fixture.fill(peer, kubo)
    shown = peer_fixture.shown(peer)
    peer.stop()
    (peer.dir / "log").unlink()
    state = {"shown": shown, "export": peer.exported()}
    (release.dir / "peer-state.json").write_text(json.dumps(state, indent=1) + "\n")
    (release.dir / "peer.cql").write_text(dump_keyspace(directory, cassandra.hosts[0]))
    with tarfile.open(release.dir / "peer.tar.gz", "w:gz") as archive:
        archive.add(peer.dir, "peer")
    cassandra.stop()


def main():
    commit, checkout = sys.argv[1:]
    release = released.Release(commit)
    release.dir.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory() as folder:
        write_rocksdb(release, pathlib.Path(folder), pathlib.Path(checkout).resolve())
        write_keyspace(release, pathlib.Path(folder))
        write_peer(release, pathlib.Path(folder, "go"), pathlib.Path(checkout).resolve())


if __name__ == "__main__":
    ipfs_cluster.isolate(stock=False)
    main()
