"""Backs a store up, restores it, and lists what restore mode holds back."""

import shutil

import servers
from distributed import Worker
from payments import ask
from servers import Pinfold, cid_of, peer_id, stays, until

OFFLINE = {"PINFOLD_SERVER": None, "PINFOLD_KEY": None}


def back_up(p):
    p.cli("store", "backup", str(p.dir.parent / "backup"), "--data", str(p.dir), **OFFLINE)


def restore(p):
    """The server stays stopped."""
    p.stop()
    shutil.rmtree(p.dir / "store")
    p.cli("store", "restore", str(p.dir.parent / "backup"), "--data", str(p.dir), **OFFLINE)


def held_back(p):
    return p.ask("GET", "/v1/drift/held-back", limit=1000).json


def held_cids(p):
    return {copy["cid"] for copy in held_back(p)["copies"]}


def found(p):
    return {pin["cid"]: pin["status"] for pin in ask(p, "pin", "ls", owner="lost+found")}


def outstanding(p):
    return {node["peer"] for node in held_back(p)["outstanding"]}


class WithWorkers(servers.Story):
    """Workers check their nodes only hourly, as by default."""

    def start(self, **options):
        self.home = self.dir / self._testMethodName
        self.p = Pinfold(self.home, worker_embedded="false", peer_grace="1h", **options).start()
        self.addCleanup(self.p.kill)
        self.worker_key = self.p.owner_key("ops", "worker")
        return self.p

    def node(self, name, compare="1h"):
        kubo = self.fake("--id", peer_id(name))
        kubo.worker = Worker(self.home / name, [self.p.url], self.worker_key, [kubo.url], worker_compare=compare)
        self.addCleanup(kubo.worker.start().kill)
        until(lambda: self.p.ask("GET", f"/v1/peers/{peer_id(name)}").json.get("up"), f"node {name} is up")
        return kubo

    def pin(self, *names, replicas=1):
        ids = [self.p.pin(cid_of(name), replicas=replicas) for name in names]
        until(lambda: all(self.p.status(pin) == "pinned" for pin in ids), "they are pinned")
        return {cid_of(name) for name in names}

    def assert_kept_until_released(self, kubo, old, new):
        until(lambda: held_cids(self.p) == new and not outstanding(self.p), "the newer copies are listed")
        self.assertIn("restored from a backup", self.p.cli("status").stdout)
        stays(lambda: set(kubo.pins()) == old | new, "they stay", 2)
        self.p.cli("drift", "--release")
        until(lambda: set(kubo.pins()) == old, "the release removes them")
