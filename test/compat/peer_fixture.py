"""The keyspace and the folder of an ipfs-cluster-scylla peer: how they are filled, and what the peer shows of them."""

import urllib.parse

import servers
from go_switch import OwnPeer, select_scylla
from released import KEYSPACE
from servers import cid_of, until

CONTENT = {  # the data of each raw block, and the options of its pin
    "plain": {},
    "named": {"name": "caf\u00e9", "meta-team": "web", "meta-n": "1"},
    "direct": {"mode": "direct"},
    "expiring": {"expire-at": "2100-01-01T00:00:00Z"},
    "one copy": {"replication-min": 1, "replication-max": 1},
}
REMOVED = "removed"


def new_peer(directory, kubo, host):
    peer = OwnPeer(directory, kubo)
    select_scylla(peer, {"hosts": [host], "keyspace": KEYSPACE, "num_conns": 1})
    return peer


def pin(peer, name, /, **options):
    reply = servers.ask(peer.port, "POST", f"/pins/{cid_of(name)}?{urllib.parse.urlencode(options)}")
    assert reply.status == 200, reply.body


def await_pinned(kubo, name):
    until(lambda: kubo.pinned(cid_of(name), "all") is not None, f"'{name}' is pinned")


def fill(peer, kubo):
    """One pin is changed after it was made, and another is removed."""
    for name in (*CONTENT, REMOVED):
        kubo.put_block(name.encode())
    pin(peer, "named", name="first name")
    for name, options in (*CONTENT.items(), (REMOVED, {})):
        pin(peer, name, **options)
        await_pinned(kubo, name)
    assert servers.ask(peer.port, "DELETE", f"/pins/{cid_of(REMOVED)}").status == 200
    until(lambda: kubo.pinned(cid_of(REMOVED)) is None, "the removed pin is gone")


def shown(peer):
    """What a running peer says of itself and of its pinset."""
    allocations = {line["cid"]: line for line in servers.ask(peer.port, "GET", "/allocations").lines}
    return {"id": servers.ask(peer.port, "GET", "/id").json["id"], "allocations": allocations}
