#!/usr/bin/env python3
"""Writes test/compat/released/ with the program of a release. The fixtures of commit 3bd99b8 were made by:

    git worktree add ../released 3bd99b8 && make -C ../released
    PINFOLD_PROGRAM=../released/build/pinfold PYTHONPATH=test/system \\
        test/compat/make_fixtures.py ../released/src/cql/cql.h
"""

import collections
import json
import pathlib
import re
import sys
import tarfile
import tempfile
import time

import released
import servers
from servers import cid_of, until
from surface import surface

OUT = pathlib.Path(__file__).resolve().parent / "released"
PEERS = ["12D3KooWFeU9ZMESo9teSCvNZNrudFi9Tqg5m44JHieGqXu2S1gU", "12D3KooWH1Fa8AtwLCjTY8yyQX7vZeTRUagjgBUb8U1TChPYFPQK"]
KEYSPACE = "released"
REPLICATION = "{'class': 'SimpleStrategy', 'replication_factor': 1}"


def fill(p):
    """Stores some of everything. Returns the API keys by owner."""
    until(lambda: [peer["up"] for peer in p.peers()] == [True, True], "both nodes are up")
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
    until(lambda: 'cluster_pin_desired 12\n' in p.ask("GET", "/metrics").body.decode()
          and not any(p.ask("GET", "/v1/drift").json[kind] for kind in ("missing", "surplus")), "all is settled")
    time.sleep(6)  # replies use a copy of the peers that is up to 5 s old
    return keys


def record(p, keys, name):
    calls = [("admin", path) for path in ("/v1/owners", "/v1/deny", "/v1/peers")]
    calls += [(owner, "/v1/keys") for owner in (*keys, "carol")]
    for owner in ("alice", "bob"):
        calls += [(owner, path) for path in ("/v1/pins", "/v1/pins?tag=a", "/pins", "/v1/usage")]
        calls += [(owner, f"/v1/pins/{pin['id']}") for pin in p.ask("GET", "/v1/pins", key=keys[owner]).json["pins"]]
    replies = []
    for owner, path in calls:
        key, headers = (keys["admin"], {"Pinfold-Owner": owner}) if path == "/v1/keys" else (keys[owner], {})
        reply = p.ask("GET", path, key=key, headers=headers)
        assert reply.status == 200, (path, reply.body)
        replies.append({"key": key, "headers": headers, "path": path, "reply": reply.json})
    (OUT / f"{name}-replies.ndjson").write_text("".join(json.dumps(reply) + "\n" for reply in replies))


def serve(directory, name, **store):
    p = servers.Pinfold(directory / name, [servers.FakeKubo("--id", peer).url for peer in PEERS],
                        worker_compare="24h", **store).start()
    record(p, fill(p), name)
    return p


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


def settle_last_seen():
    """A heartbeat may be stored between the recording and the stop, so take last_seen from the dumped rows."""
    dump = (OUT / "keyspace.cql").read_text()
    rows = [json.loads(text) for text in re.findall(r"\.peers JSON '(.*)' DEFAULT", dump)]
    seen = [row["last_seen"] for row in sorted(rows, key=lambda row: row["peer_no"]) if "last_seen" in row]
    calls = released.recorded("cql")
    [peers] = [call["reply"]["peers"] for call in calls if call["path"] == "/v1/peers"]
    for peer, us in zip(peers, seen, strict=True):
        peer["last_seen"] = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(us // 10**6)) + f".{us % 10**6:06}Z"
    (OUT / "cql-replies.ndjson").write_text("".join(json.dumps(call) + "\n" for call in calls))


def main():
    OUT.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory() as folder:
        directory = pathlib.Path(folder)
        p = serve(directory, "rocksdb")
        lines = surface(servers.PROGRAM, p.ask("GET", "/v1/openapi.json").json, pathlib.Path(sys.argv[1]).read_text())
        (OUT / "surface.txt").write_text("".join(line + "\n" for line in sorted(lines)))
        p.stop()
        with tarfile.open(OUT / "rocksdb.tar.gz", "w:gz") as archive:
            archive.add(p.dir / "store", "store")

        cassandra = servers.Cassandra(directory, 1)
        p = serve(directory, "cql", store="scylla", scylla_hosts=cassandra.hosts[0], scylla_keyspace=KEYSPACE,
                  scylla_replication=REPLICATION)
        p.stop()
        flags = ["--scylla-hosts", cassandra.hosts[0], "--scylla-keyspace", KEYSPACE]

        def cql(statement):
            return [json.loads(line) for line in p.cli("cql", statement, "--json", *flags).stdout.splitlines()]

        schema = p.cli("schema", "print", "--for", "cassandra", "--scylla-replication", REPLICATION, *flags).stdout
        tables = cql(f"SELECT table_name FROM system_schema.tables WHERE keyspace_name = '{KEYSPACE}'")
        statements = [line + "\n" for line in schema.splitlines() if line and not line.startswith("--")]
        for table in sorted({row["table_name"] for row in tables} - {"schema_version"}):
            statements += dump_table(cql, table)
        (OUT / "keyspace.cql").write_text("".join(statements))
        settle_last_seen()
        cassandra.stop()


if __name__ == "__main__":
    main()
