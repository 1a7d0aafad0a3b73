"""A real ipfs-cluster for tests. A test that starts one calls `isolate()` first."""

import contextlib
import http.client
import json
import os
import pathlib
import subprocess
import sys

import servers
from servers import until

TOOL = str(servers.ROOT / "tools/ipfs-cluster")


def route_tables():
    """The source of the route tables of Pinfold's two ipfs-cluster listeners."""
    folder = servers.ROOT / "src/role/api/ipfs_cluster"
    return (folder / "ic_routes.c").read_text() + (folder / "proxy_routes.c").read_text()


def isolate(stock=True):
    """Runs this program again in a network namespace that has only a loopback interface.  With `stock`, it
    first builds the programs of ipfs-cluster."""
    if "PINFOLD_TEST_ISOLATED" in os.environ:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        return
    for tool in [TOOL] * stock + [servers.KUBO_TOOL]:  # downloads need the network
        subprocess.run([tool, "install"], check=True, stdout=subprocess.DEVNULL)
    os.environ["PINFOLD_TEST_ISOLATED"] = "1"
    as_root = [] if os.geteuid() == 0 else ["--map-root-user"]
    os.execvp("unshare", ["unshare", "--net", *as_root, sys.executable, *sys.argv])


def ctl(port, *args, code=0, auth=None):
    """What `ipfs-cluster-ctl` prints when it talks to the REST API on that port."""
    login = ["--basic-auth", auth, "--force-http"] if auth else []
    done = subprocess.run([TOOL, "ctl", "--host", f"/ip4/127.0.0.1/tcp/{port}", *login, *map(str, args)],
                          capture_output=True, text=True, timeout=servers.PATIENCE)
    if done.returncode != code:
        raise AssertionError(f"ipfs-cluster-ctl {args} ended with {done.returncode}: {done.stdout}{done.stderr}")
    return done.stdout if code == 0 else done.stdout + done.stderr


class Peer:
    """One peer beside `kubo`. `port` is its REST API. Unless `quick`, it keeps the default intervals."""

    def __init__(self, directory, kubo, consensus="crdt", quick=True, psa_port=None, proxy_port=None):
        assert "PINFOLD_TEST_ISOLATED" in os.environ, "call isolate() first"
        self.dir = pathlib.Path(directory)
        self.port, self.swarm_port, self.process = servers.free_port(), servers.free_port(), None
        self.service("init", "--consensus", consensus, "--datastore", "pebble")
        self.id = json.loads((self.dir / "identity.json").read_text())["id"]
        config = json.loads((self.dir / "service.json").read_text())
        config["cluster"] |= {"secret": "00" * 32, "mdns_interval": "0s", "peername": self.dir.name,
                              "listen_multiaddress": [f"/ip4/127.0.0.1/tcp/{self.swarm_port}"]}
        psa = config["api"]["pinsvcapi"] | {"http_listen_multiaddress": f"/ip4/127.0.0.1/tcp/{psa_port}"}
        proxy = config["api"]["ipfsproxy"] | {"listen_multiaddress": f"/ip4/127.0.0.1/tcp/{proxy_port}",
                                              "node_multiaddress": f"/ip4/127.0.0.1/tcp/{kubo.port}"}
        config["api"] = {"restapi": config["api"]["restapi"] | {
            "http_listen_multiaddress": f"/ip4/127.0.0.1/tcp/{self.port}"}} | ({"pinsvcapi": psa} if psa_port else {})
        config["api"] |= {"ipfsproxy": proxy} if proxy_port else {}
        config["ipfs_connector"]["ipfshttp"]["node_multiaddress"] = f"/ip4/127.0.0.1/tcp/{kubo.port}"
        if quick:
            config["cluster"]["monitor_ping_interval"] = "1s"
            for informer in config["informer"].values():
                informer["metric_ttl"] = "4s"
        (self.dir / "service.json").write_text(json.dumps(config))

    def service(self, *args, stdin=None):
        return subprocess.run([TOOL, "service", "-c", self.dir, *map(str, args)], input=stdin, check=True,
                              capture_output=True, text=True, timeout=servers.PATIENCE).stdout

    def start(self, *others, log_level=None):
        addresses = ",".join(f"/ip4/127.0.0.1/tcp/{peer.swarm_port}/p2p/{peer.id}" for peer in others)
        bootstrap = [f"--bootstrap={addresses}"] if others else []
        logging = ["--loglevel", log_level] if log_level else []
        with open(self.dir / "log", "ab") as log:
            self.process = subprocess.Popen([TOOL, "service", "-c", self.dir, *logging, "daemon", *bootstrap],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        servers._started.callback(self.stop)
        until(lambda: self.metrics() > 0, f"{self.dir.name} can allocate pins")
        return self

    def metrics(self):
        """The number of peers that this one could allocate a pin to."""
        with contextlib.suppress(OSError, http.client.HTTPException):
            return len(servers.ask(self.port, "GET", "/monitor/metrics/freespace").json or [])
        return 0

    def stop(self):
        if self.process:
            servers.end_process(self.process)
