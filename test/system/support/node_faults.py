"""Provokes each fault that `pinfold peer check` can find, and applies its remedy, on real Kubo nodes.

    site = node_faults.Installation(directory, add_cleanup)   # two sound nodes; site.p is the server
    for name in node_faults.FAULTS:                           # the names of the checks
        with node_faults.provoked(site, name): ...            # or provoke(site, name), then remedy(site, name)

Both functions return once `peer check` has stored the new result.  Every fault is one of `site.second`,
which is peer 2; `connect` and `block_store` are also faults of peer 1.
"""

import contextlib
import json
import os
import pathlib
import re
import select

import servers
from distributed import Proxy
from servers import free_port, until

TOKEN = "letmein"


class VersionProxy(Proxy):
    """Can report an old Kubo in place of the one behind it, or another peer ID on new connections."""

    lies, other_id = False, None

    def relay(self, client, server):
        other_id = self.other_id
        while True:
            for source in select.select([client, server], [], [])[0]:
                if not (data := source.recv(65536)):
                    return
                if source is server and self.lies:
                    data = data.replace(b'{"Version":"0.43.', b'{"Version":"0.42.')
                if source is server and other_id and self.other_id:
                    data = re.sub(rb'(?<=\{"ID":")\w+', other_id.encode(), data)
                (server if source is client else client).sendall(data)


class Installation:
    """A server with its gateway on, and two nodes that pass every check.  `options` are those of servers.Pinfold."""

    def __init__(self, directory, add_cleanup, **options):
        self.dir = pathlib.Path(directory)
        self.dir.mkdir(parents=True, exist_ok=True)
        self.kubos = servers.Kubos(self.dir, 2, gateways=True, KUBO_RECOMMENDED="1", KUBO_AUTH=f"Bearer {TOKEN}")
        add_cleanup(self.kubos.stop)
        self.first, self.second = self.nodes = self.kubos.nodes
        self.proxy = VersionProxy(self.second.port)
        self.clone = None
        (self.dir / "kubo.auth").touch(0o600)
        (self.dir / "kubo.auth").write_text(f"bearer:{TOKEN}")
        own = {"gateway_listen": f"127.0.0.1:{free_port()}", "worker_kubo_auth_file": str(self.dir / "kubo.auth"),
               "peer_suspect_after": "60s", "peer_down_after": "5m"}  # a restart moves no copy
        self.p = servers.Pinfold(self.dir, [self.first.url], **own | options).start()
        until(self.p.peers, "the first node is peer 1")
        self.p.stop()
        self.p.command += ["--kubo", f"http://127.0.0.1:{self.proxy.port}"]
        self.p.start()
        add_cleanup(self.p.stop)
        self.p.await_nodes(2)
        self.check()

    def check(self):
        """Checks both nodes, and gives the failed checks of the second by name."""
        for node in self.nodes:
            until(lambda node=node: self.p.ask("POST", f"/v1/peers/{node.id}/check").status == 200,
                  f"node {node.n} is checked", every=0.3)
        return failed(self.p, self.second)

    def restart(self, key, value):
        """Edits the file, because the daemon may refuse `ipfs config`."""
        file = pathlib.Path(self.kubos.dir, "node2/config")
        config, (section, name) = json.loads(file.read_text()), key.split(".")
        config[section][name] = value
        file.write_text(json.dumps(config, indent=2))
        self.second.restart()


def results(p, node):
    """The stored results of a node's checks, by name."""
    peers = p.ask("GET", "/v1/peers", checks="true").json["peers"]
    return {check["check"]: check for peer in peers if peer["id"] == node.id for check in peer.get("checks", [])}


def failed(p, node):
    return {name: check for name, check in results(p, node).items() if check["result"] == "failed"}


def clones(p):
    return [node["url"] for node in p.ask("GET", "/v1/peers").json.get("ignored_nodes", []) if node["clone"]]


def connect(site, broken):
    site.restart("Swarm.AddrFilters", ["/ip4/127.0.0.0/ipcidr/8"] if broken else [])


def identity(site, broken):
    """`peer add` refuses a clone, so this one has the node's pins until it has been added."""
    if not broken:
        site.p.cli("peer", "rm", site.clone.url)
        until(lambda: not clones(site.p), "the clone is gone")
        site.clone.stop()
        return
    (site.dir / "sample").write_bytes(os.urandom(16))
    site.p.cli("add", site.dir / "sample", "--replicas", "2", "--wait")
    site.clone = servers.FakeKubo("--id", site.second.id)
    pins = site.second.rpc("pin/ls", type="all").json["Keys"]
    for cid in pins:
        site.clone.order("pin", arg=cid)
    site.p.cli("peer", "add", site.clone.url)
    for cid in pins:
        site.clone.order("lose", arg=cid)
    until(lambda: clones(site.p), "the clone is recognised")


def import_settings(site, broken):
    """Of two nodes that differ, the one with the higher number fails."""
    site.second.configure("Import.CidVersion", 1 if broken else None)


def commands(site, broken):
    paths = [f"/api/v0/{name}" for name in ("id", "pin", "add", "swarm", "repo", "config")]
    site.restart("API.Authorizations",
                 {"pinfold": {"AuthSecret": f"bearer:{TOKEN}", "AllowedPaths": paths}} if broken else None)


def gateway(site, broken):
    site.restart("Gateway.DeserializedResponses", not broken)


def hash_on_read(site, broken):
    site.second.configure("Datastore.HashOnRead", not broken)


def storage_max(site, broken):
    site.second.configure("Datastore.StorageMax", "10GB" if broken else "20GB")


def remedy_pattern(check):
    """The size that it suggests follows the free space of the disk, which other tests change."""
    return re.sub(r"\d+MB", r"\\d+MB", re.escape(check["remedy"]))


def disk(site, broken):
    """The remedy is the printed one."""
    if broken:
        site.second.configure("Datastore.StorageMax", "900TB")
    else:
        site.second.ipfs(*site.check()["disk"]["remedy"].split("`")[1].split()[1:])


def address(site, broken):
    site.proxy.other_id = site.first.id if broken else None


def block_store(site, broken):
    share_blocks(site.first, site.second, broken)


def share_blocks(first, second, shares=True):
    """Restarts the second node on the blocks of the first, as if both had one S3 bucket, or on its own again."""
    theirs, own = (pathlib.Path(node.tool.dir, f"node{node.n}", "blocks") for node in (first, second))
    second.kill()
    if shares:
        own.rename(own.with_name("own_blocks"))
        own.symlink_to(theirs)
    else:
        own.unlink()
        own.with_name("own_blocks").rename(own)
    second.boot()


def own_gc(site, broken):
    site.second.restart(*["--enable-gc"] * broken)


def version(site, broken):
    """An old node without routing on loopback is only a note.  The daemon keeps the routing that it started with."""
    site.proxy.lies = broken
    site.second.configure("Routing.Type", "dhtclient" if broken else "none")


FAULTS = {"connect": connect, "identity": identity, "import": import_settings, "commands": commands,
          "gateway": gateway, "hash_on_read": hash_on_read, "storage_max": storage_max, "own_gc": own_gc,
          "version": version, "disk": disk, "block_store": block_store, "address": address}


def provoke(site, name):
    """Gives the failed check: its `detail` and `remedy`."""
    FAULTS[name](site, True)
    return until(lambda: site.check().get(name), f"the check {name} fails", every=0.5)


def remedy(site, name):
    FAULTS[name](site, False)
    until(lambda: name not in site.check(), f"the check {name} passes", every=0.5)


@contextlib.contextmanager
def provoked(site, name):
    try:
        yield provoke(site, name)
    finally:
        remedy(site, name)
