"""The fixtures of each release, and the comparison of today's replies with those that it gave for the same store."""

import json
import os
import pathlib
import tarfile
import time
import unittest.mock

import payments
import servers

KEYSPACE = "released"
# These fields of /v1/peers describe running nodes, not what was stored.
LIVE = {"up", "foreign_pins", "lost_pins", "unreached_nodes"}
OUR_CLIENT = pathlib.Path(os.environ.get("OUR_CLIENT", servers.ROOT / "build/test/lib/our_client"))


def live_fields(old, new, path):
    if "/peers" in path:
        return LIVE
    if "/follows" in path and "checked" in old and new.get("checked", "") > old["checked"]:
        return {"checked", "error", "error_detail"}  # its next check is due within a minute of the recording
    return {"delegates"}


def differences(old, new, path):
    """Fields may be added, but none may be missing or changed."""
    if isinstance(old, dict) and isinstance(new, dict):
        for name in old.keys() - live_fields(old, new, path):
            if name in new:
                yield from differences(old[name], new[name], f"{path}.{name}")
            else:
                yield f"{path}.{name} is missing"
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        for n, (a, b) in enumerate(zip(old, new, strict=True)):
            yield from differences(a, b, f"{path}[{n}]")
    elif old != new:
        yield f"{path} was {old!r} and is {new!r}"


def repeat_call(p, key):
    """Creates a pin with an idempotency key, or repeats that call. Returns the pin's id."""
    body = {"cid": servers.cid_of(13), "replicas": 1}
    reply = p.ask("POST", "/v1/pins", body, key=key, headers={"Idempotency-Key": "once"})
    assert reply.status == 202, reply.body
    return reply.json["id"]


def now(p):
    """The time on the server's clock."""
    return time.time() + int((p.up_env or {}).get("SKEW_S", 0))


def cassandra_at(directory, moment):
    """One node whose clock starts at `moment`.  A server refuses a database whose clock differs from its own."""
    with unittest.mock.patch.dict(os.environ, payments.clock_at(moment)):
        return servers.Cassandra(directory, 1)


class Release:
    """The files of one release.  `store` is "rocksdb" or "cql"."""

    def __init__(self, commit):
        self.commit = commit
        self.has_documents = commit != "3bd99b8"
        self.dir = pathlib.Path(__file__).resolve().parent / "released" / commit

    def recorded(self, store):
        return [json.loads(line) for line in (self.dir / f"{store}-replies.ndjson").read_text().splitlines()]

    def state(self, store):
        """What was outside the store: its clock, options and secrets, and the credentials of its users."""
        return json.loads((self.dir / f"{store}-state.json").read_text())

    def statements(self, name="keyspace"):
        """The CQL statements that create and fill the keyspace."""
        return (self.dir / f"{name}.cql").read_text().split(";\n")[:-1]

    def load(self, test, host, port=9042, name="keyspace"):
        """Creates the keyspace in that database.  Returns a client of the database."""
        client = servers.Referee(OUR_CLIENT, [host], port)
        test.addCleanup(client.stop)
        for statement in self.statements(name):
            client.ask(statement)
        return client

    def server(self, directory, store, /, **options):
        """Not started yet.  If the store depends on the date, the clock continues where the recording ended."""
        return idle_server(directory, self.state(store), **options)

    def unpack(self, directory, **options):
        """A server on a copy of the RocksDB store."""
        p = self.server(directory, "rocksdb", **options)
        with tarfile.open(self.dir / "rocksdb.tar.gz") as archive:
            archive.extractall(p.dir)
        return p

    def unpack_offsite(self, directory, store):
        """A copy of the off-site copy that belongs to the store.  Returns its URL."""
        with tarfile.open(self.dir / f"{store}-offsite.tar.gz") as archive:
            archive.extractall(directory)
        return f"file://{directory}/offsite"

    def assert_same_replies(self, test, p, store, restored=False):
        """A restore ends all sessions."""
        calls, ended = self.recorded(store), self.state(store).get("sessions", []) if restored else []
        for token in ended:
            test.assertEqual(p.ask("GET", "/v1/auth/whoami", key=token).status, 401)
        calls = [call for call in calls if call["key"] not in ended and not (ended and call["path"] == "/v1/sessions")]
        test.assertGreater(len(calls), 20)
        found = []
        for call in calls:
            reply = p.ask("GET", call["path"], key=call["key"], headers=call["headers"])
            found += differences(call["reply"], reply.json, f"{call['headers']} {call['path']}")
        test.assertEqual(found, [])
        test.assertEqual(p.ask("POST", "/v1/store/check", {}).json["wrong"], 0)


def secrets_option(directory, state):
    if "secrets" not in state:
        return {}
    directory.mkdir(parents=True, exist_ok=True)
    (directory / "secrets.json").write_text(json.dumps(state["secrets"]))
    return {"auth_secrets_file": str(directory / "secrets.json")}


def write_admin_key(p, key):
    p.dir.mkdir(parents=True, mode=0o700, exist_ok=True)
    (p.dir / "admin.key").touch(0o600)
    (p.dir / "admin.key").write_text(key + "\n")


def idle_server(directory, state, **options):
    """A server whose only node is unreachable, so that it has no reason to move a copy."""
    waits = {"peer_down_after": "1h", "peer_grace": "24h"}
    options = {**waits, **state.get("options", {}), **secrets_option(directory, state), **options}
    p = servers.Pinfold(directory, [f"http://127.0.0.1:{servers.free_port()}"], **options)
    write_admin_key(p, state["keys"]["admin"])
    if "time" in state:
        p.up_env = p.env(key=False, **payments.clock_at(state["time"]))
    return p


FIRST = Release("3bd99b8")
SECOND = Release("430903fe")
THIRD = Release("eafb001b")
FOURTH = Release("ab974c57")
FIFTH = Release("30357931")
SIXTH = Release("b68b5379")
ALL = [FIRST, SECOND, THIRD, FOURTH, FIFTH, SIXTH]
# Keyspaces of earlier releases that SIXTH has upgraded and used, without `schema upgrade --finish`.
UNFINISHED = Release("b68b5379-unfinished")
SURFACE = SIXTH.dir.parent / "surface.txt"
