"""Compares the replies of today's server with those that the released one gave for the same store."""

import json
import pathlib

import servers

FIXTURES = pathlib.Path(__file__).resolve().parent / "released"
# These fields of a peer describe a running node, not what was stored.
LIVE = {"up", "foreign_pins", "lost_pins"}


def differences(old, new, path):
    """Fields may be added, but none may be missing or changed."""
    if isinstance(old, dict) and isinstance(new, dict):
        for name in old.keys() - (LIVE if "/peers" in path else {"delegates"}):
            if name in new:
                yield from differences(old[name], new[name], f"{path}.{name}")
            else:
                yield f"{path}.{name} is missing"
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        for n, (a, b) in enumerate(zip(old, new, strict=True)):
            yield from differences(a, b, f"{path}[{n}]")
    elif old != new:
        yield f"{path} was {old!r} and is {new!r}"


def recorded(name):
    return [json.loads(line) for line in (FIXTURES / f"{name}-replies.ndjson").read_text().splitlines()]


def server(directory, name, **options):
    """A server whose only node is unreachable, so that it has no reason to move a copy."""
    p = servers.Pinfold(directory, [f"http://127.0.0.1:{servers.free_port()}"], peer_grace="24h", **options)
    p.dir.mkdir(parents=True, mode=0o700)
    (p.dir / "admin.key").touch(0o600)
    (p.dir / "admin.key").write_text(recorded(name)[0]["key"] + "\n")
    return p


def repeat_call(p, key):
    """Creates a pin with an idempotency key, or repeats that call. Returns the pin's id."""
    body = {"cid": servers.cid_of(13), "replicas": 1}
    reply = p.ask("POST", "/v1/pins", body, key=key, headers={"Idempotency-Key": "once"})
    assert reply.status == 202, reply.body
    return reply.json["id"]


def assert_same_replies(test, p, name):
    calls = recorded(name)
    test.assertGreater(len(calls), 20)
    found = []
    for call in calls:
        reply = p.ask("GET", call["path"], key=call["key"], headers=call["headers"])
        found += differences(call["reply"], reply.json, call["path"])
    test.assertEqual(found, [])
    test.assertEqual(p.ask("POST", "/v1/store/check", {}).json["wrong"], 0)
