"""A node knows which store drives it, so a copied or rolled-back store unpins nothing.  On a real Kubo node."""

import shutil

import servers
from distributed import Worker
from lost_found import entries
from servers import Kubos, Pinfold, stays, until


def is_restoring(p):
    return "restore mode" in p.cli("status", code=None).stdout


def overwrite(directory, image):
    """Rolls the files back, and keeps the directory's inode, as the rollback of a disk image does."""
    for path in directory.iterdir():
        path.unlink()
    shutil.copytree(image, directory, dirs_exist_ok=True)


class Claims(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        (cls.kubo,) = Kubos(cls.dir, 1).nodes

    def server(self, name, **options):
        p = Pinfold(self.dir / self._testMethodName / name, [self.kubo.url], **options)
        self.addCleanup(p.kill)
        return p

    def pin(self, p, text, **fields):
        cid = self.kubo.add(f"{self._testMethodName} {text}".encode(), pin=False)
        pin = p.pin(cid, **fields)
        until(lambda: p.status(pin) in ("pinned", "expiring"), "it is pinned")
        return cid, pin

    def claims(self, p):
        name = f"pinfold/{p.ask('GET', '/v1/status').json['store_id']} claim"
        pins = self.kubo.rpc("pin/ls", type="direct", names="true").json.get("Keys", {})
        return {cid for cid, pin in pins.items() if pin["Name"] == name}

    def renew(self, p, pin):
        p.cli("pin", "update", pin, "--ttl", "365d")

    def test_a_server_on_a_copy_of_the_data_directory_leaves_production_alone(self):
        production, copy = self.server("production").start(), self.server("copy")
        cid, pin = self.pin(production, "renewed", ttl="6s")
        production.stop()
        shutil.copytree(production.dir, copy.dir)
        self.renew(production.start(), pin)
        copy.start()
        stays(lambda: self.kubo.pinned(cid), "the content stays", 9)
        self.assertTrue(is_restoring(copy))

        copy.cli("resume", "--yes")
        own, own_pin = self.pin(copy, "of the rehearsal")
        copy.unpin(own_pin)
        until(lambda: "another server" in copy.cli("status", code=None).stdout, "the copy names its rival")
        stays(lambda: self.kubo.pinned(cid) and self.kubo.pinned(own), "the rehearsal unpins nothing", 4)
        self.assertFalse(is_restoring(production))

        production.stop()
        until(lambda: not self.kubo.pinned(own), "the copy takes the node over")
        self.assertFalse(is_restoring(copy))

    def test_a_rollback_starts_restore_mode_and_keeps_the_service_open(self):
        p = self.server("rolled back").start()
        key = p.owner_key("acme")
        renewed, pin = self.pin(p, "renewed", ttl="6s")
        p.stop()
        shutil.copytree(p.dir / "store", p.dir.parent / "image")
        self.renew(p.start(), pin)
        before = self.claims(p)
        until(lambda: self.claims(p).isdisjoint(before), "a later token reaches the node")
        p.kill()
        overwrite(p.dir / "store", p.dir.parent / "image")
        p.start()
        stays(lambda: self.kubo.pinned(renewed), "the content stays", 9)
        self.assertTrue(is_restoring(p))
        self.assertEqual(p.ask("GET", "/v1/pins", key=key).status, 200)

        p.cli("resume", "--yes")
        until(lambda: renewed in entries(p), "the overdue pin is an entry of lost+found")
        gone, pin = self.pin(p, "removed")
        p.unpin(pin)
        until(lambda: not self.kubo.pinned(gone), "the store has taken its node over")
        self.assertTrue(self.kubo.pinned(renewed))
        self.assertFalse(is_restoring(p))

    def test_a_move_to_another_disk_needs_one_resume(self):
        p = self.server("moved").start().settle()
        p.stop()
        (p.dir / "store").rename(p.dir / "renamed")
        (p.dir / "renamed").rename(p.dir / "store")
        self.assertFalse(is_restoring(p.start()))
        p.stop()
        (p.dir / "store").rename(p.dir / "old disk")
        shutil.copytree(p.dir / "old disk", p.dir / "store")
        self.assertTrue(is_restoring(p.start()))
        p.cli("resume", "--yes")
        p.stop()
        self.assertFalse(is_restoring(p.start()))

    def test_after_a_clean_stop_nothing_waits_with_the_default_interval(self):
        p = Pinfold(self.dir / "remote", worker_embedded="false")
        self.addCleanup(p.start().kill)
        worker = Worker(
            p.dir.parent / "worker", [p.url], p.owner_key("ops", "worker"), [self.kubo.url], worker_claim_interval="1m"
        )
        self.addCleanup(worker.start().kill)
        cid, pin = self.pin(p, "removed")
        worker.stop()
        worker.start()
        p.unpin(pin)
        until(lambda: not self.kubo.pinned(cid), "it is unpinned", patience=60)
        self.assertEqual(len(self.claims(p)), 1)
        self.assertEqual(p.cli("drift", "--foreign", "--node", "1", "--json").stdout.count(" claim"), 0)

    def test_a_new_peer_id_on_the_same_repository_is_no_fork(self):
        (kubo,) = Kubos(self.dir / "rotated", 1).nodes
        p = Pinfold(self.dir / "rotated", [kubo.url])
        self.addCleanup(p.start().settle().kill)
        kubo.kill()
        kubo.ipfs("key", "rotate", "--oldkey", "old")
        kubo.boot()
        until(lambda: len(p.peers()) == 2, "it is a new node")
        stays(lambda: not is_restoring(p), "no restore mode starts", 4)

    def test_the_claim_of_another_store_is_named_until_that_stops(self):
        (kubo,) = Kubos(self.dir / "tried", 1).nodes
        service, trial = (Pinfold(self.dir / "tried" / name, [kubo.url]) for name in ("service", "trial"))
        self.addCleanup(service.start().kill)
        self.addCleanup(trial.start().kill)
        until(lambda: "nodes_shared" in service.cli("status", "--json", code=None).stdout, "the node is shared")
        self.assertFalse(is_restoring(service) or is_restoring(trial))
        trial.stop()
        until(lambda: "nodes_shared" not in service.cli("status", "--json", code=None).stdout, "it is not")


if __name__ == "__main__":
    servers.main()
