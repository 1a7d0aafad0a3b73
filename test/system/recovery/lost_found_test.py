"""Kubo pins under Pinfold's name that no record explains become entries of the owner lost+found.

usage: lost_found_test.py Rollback|Restore|Uploads
"""

import json
import shutil
import time

import servers
from distributed import Worker
from lost_found import FOUND, WithNodes, entries, plant
from payments import ask
from restores import back_up, held_back, held_cids, restore
from servers import Pinfold, cid_of, peer_id, stays, until


class Rollback(WithNodes):
    def snapshot(self):
        self.p.stop()
        shutil.copytree(self.p.dir / "store", self.p.dir.parent / "image")
        self.p.start()

    def roll_back(self):
        """Nothing notices it: the directory keeps its inode, and the nodes lose their claims."""
        self.p.stop()
        for path in (self.p.dir / "store").iterdir():
            path.unlink()
        shutil.copytree(self.p.dir.parent / "image", self.p.dir / "store", dirs_exist_ok=True)
        for kubo in self.nodes:
            for pin in servers.ask(kubo.port, "POST", "/api/v0/pin/ls?type=direct&stream=true&names=true").lines:
                if pin["Name"].endswith(" claim"):
                    servers.ask(kubo.port, "POST", f"/api/v0/pin/rm?arg={pin['Cid']}")
        self.p.start()

    def test_newer_copies_are_kept_until_an_admin_ends_them(self):
        p = self.start(3)
        self.snapshot()
        new = self.pin(*range(5), replicas=2)
        before = {cid: self.copies(cid) for cid in new}
        self.roll_back()
        found = self.found(new, copies=2)
        self.assertEqual([e["meta"] for e in found.values()], [{"pinfold.gateway": "off"}] * 5)
        self.assertTrue(ask(p, "account", "show", owner=FOUND)[0]["exempt"])
        self.assertIn("5 CIDs", p.cli("status").stdout)
        self.assertIn(FOUND, p.log.read_text())

        self.assertEqual(held_cids(p), set())
        p.cli("drift", "--release")
        p.cli("rebalance", "--force")
        stays(lambda: {cid: self.copies(cid) for cid in new} == before, "no copy goes or moves", 3)

        p.cli("pin", "rm", found[cid_of(0)]["id"], "--owner", FOUND)
        until(lambda: not any(self.copies(cid_of(0))), "the copies of the removed entry go")
        p.cli("owner", "set", FOUND, "--ttl", "2s")
        until(lambda: not any(kubo.pins() for kubo in self.nodes), "the other entries expire")
        stays(lambda: not entries(p), "nothing is found again", 2)

    def test_a_removal_that_was_carried_out_does_not_explain_a_later_pin(self):
        p = self.start()
        (pin,) = self.pin("again").values()
        p.unpin(pin)
        until(lambda: not self.nodes[0].pins(), "it is unpinned")
        p.settle()
        self.snapshot()
        new = self.pin("again")
        self.roll_back()
        self.found(new)

    def test_a_surplus_copy_of_a_wanted_cid_is_removed(self):
        p = self.start(2)
        (cid,) = self.pin("wanted", replicas=1)
        plant(p, self.nodes[self.copies(cid).index(False)], cid)
        until(lambda: sum(self.copies(cid)) == 1, "the surplus copy is gone")
        self.assertEqual(entries(p), {})

    def test_an_entry_outlasts_the_pin_of_a_tenant_and_keeps_only_what_was_found(self):
        p = self.start(3)
        cid = cid_of("stray")
        plant(p, self.nodes[1], cid)
        self.found([cid])
        p.unpin(self.pin("stray", replicas=3)[cid])
        until(lambda: self.copies(cid) == [False, True, False], "only the found copy is left")
        self.found([cid])

    def test_an_entry_is_never_fetched(self):
        p = self.start(2)
        lost, drained, root = cid_of("lost"), cid_of("drained"), cid_of("root", 0x70)
        plant(p, self.nodes[0], lost)
        plant(p, self.nodes[0], drained)
        plant(p, self.nodes[0], root, recursive="false")
        self.assertEqual(self.found([lost, drained, root])[root]["mode"], "direct")
        servers.ask(self.nodes[0].port, "POST", f"/api/v0/pin/rm?arg={lost}")
        until(lambda: entries(p)[lost]["status"] == "failed", "the entry without a copy has failed")
        self.assertEqual(self.copies(lost), [False, False])
        self.pin("lost")
        drain = p.cli("peer", "drain", peer_id("node 0"), "--wait", "--timeout", "3s", code=1)
        self.assertIn("never copied", drain.stderr)
        self.assertEqual(self.copies(drained), [True, False])
        self.pin("drained")
        until(lambda: self.copies(drained) == [False, True], "the pin of a tenant moves it")

    def test_an_entry_sends_no_event_and_takes_no_pin(self):
        p = self.start()
        p.cli("owner", "set", FOUND, "--ttl", "2s")
        plant(p, self.nodes[0], cid_of("stray"))
        until(lambda: not self.nodes[0].pins(), "the entry has expired")
        p.pin(cid_of("ordinary"), ttl="1s")

        def expiries():
            lines = p.cli("audit", "ls", "--all-owners", "--json").stdout.splitlines()
            return {json.loads(line)["owner"] for line in lines if "expired" in line}

        self.assertEqual(until(expiries, "an expiry is recorded"), {"admin"})
        self.assertIn("takes no new pins", p.cli("pin", "add", cid_of("x"), "--owner", FOUND, code=1).stderr)

    def test_entries_move_with_the_store(self):
        old = self.start(2)
        cid = cid_of("stray")
        plant(old, self.nodes[1], cid)
        self.found([cid])
        old.stop()
        self.p = Pinfold(self.dir / "moved", [k.url for k in self.nodes]).start()
        self.addCleanup(self.p.kill)
        until(lambda: len(self.p.peers()) == 2, "the nodes are known")
        self.p.cli("migrate", "--from-store", str(old.dir / "store"))
        self.found([cid])
        self.assertEqual(self.copies(cid), [False, True])


class Restore(WithNodes):
    def restored(self, new):
        restore(self.p)
        self.p.start()
        until(lambda: set(entries(self.p)) == set(new), "the newer pins are found")

    def test_adoption_after_a_restart_misses_nothing(self):
        p = self.start(2)
        back_up(p)
        new = [cid_of(i) for i in range(1000)]
        p.cli("pin", "add", "-", "--replicas", "1", stdin="\n".join(new))
        until(lambda: sum(len(kubo.pins()) for kubo in self.nodes) == 1000, "all are pinned")
        self.restored(new)
        p.stop()
        p.start()
        self.assertEqual({copy["cid"] for copy in ask(p, "drift", "--held-back", owner="admin")}, set(new))
        p.cli("drift", "--held-back", "--adopt", "--owner", "restored")
        self.assertEqual(entries(p), {})
        p.cli("drift", "--release")
        self.assertEqual({pin["cid"] for pin in ask(p, "pin", "ls", "--all", owner="restored")}, set(new))
        stays(lambda: sum(len(kubo.pins()) for kubo in self.nodes) == 1000, "no copy goes", 3)

    def test_a_release_removes_only_the_entries_that_were_listed(self):
        p = self.start()
        back_up(p)
        new = self.pin(*range(4))
        self.restored(new)
        listed = {copy["cid"] for copy in p.ask("GET", "/v1/drift/held-back", limit=3).json["copies"]}
        self.assertEqual(len(listed), 3)
        p.stop()
        p.start()
        self.assertIn("1 other", p.cli("drift", "--release").stdout)
        until(lambda: set(self.nodes[0].pins()) == set(new) - listed, "the listed entries go")
        p.cli("drift", "--held-back")
        p.cli("drift", "--release")
        stays(lambda: set(entries(p)) == set(new) - listed, "outside restore mode the other stays", 2)

    def test_a_removal_that_waited_in_the_backup_is_not_trusted(self):
        p = self.start(worker_unpin_grace="1h")
        ((cid, pin),) = self.pin("again").items()
        p.unpin(pin)
        until(lambda: p.ask("GET", "/v1/drift").json["surplus"] == 1, "the removal is ordered")
        back_up(p)
        self.pin("again")
        p.command[p.command.index("--worker-unpin-grace") + 1] = "0s"
        self.restored([cid])

    def test_resume_ends_every_wait_and_keeps_the_entries(self):
        p = self.start()
        ((renewed, renewal),) = self.pin("renewed", ttl="4s").items()
        expires = time.monotonic() + 4
        ((removed, removal),) = self.pin("removed").items()
        back_up(p)
        p.cli("pin", "update", renewal, "--ttl", "1h")
        new = self.pin("new")
        self.restored(new)
        p.unpin(removal)
        until(lambda: held_cids(p) == {*new, removed} and not held_back(p)["outstanding"], "they are listed")
        stays(lambda: renewed in self.nodes[0].pins(), "nothing expires", expires + 3 - time.monotonic())
        self.assertEqual(p.ask("GET", f"/v1/pins/{renewal}").status, 200)
        waiting = {w["work"] for w in p.ask("GET", "/v1/status").json["waiting"]}
        self.assertEqual(waiting, {"unpin", "expiry", "retention"})  # without a price, billing goes on

        shown = p.cli("resume", code=1)
        for text in ("restored from a backup", "1 pin has passed its expiry", "1 held-back copy", FOUND):
            self.assertIn(text, shown.stdout)
        self.assertIn("--yes", shown.stderr)
        self.assertIn("restored", p.ask("GET", "/v1/status").json)
        p.cli("resume", "--yes")
        until(lambda: set(self.nodes[0].pins()) == set(entries(p)) == {*new, renewed}, "only entries are left")
        self.assertEqual(p.ask("GET", "/v1/status").json["waiting"], [])
        self.assertIn("Nothing waits", p.cli("resume").stdout)
        self.assertEqual(entries(p)[renewed]["tags"], ["overdue"])


class Uploads(servers.Story):
    def setUp(self):
        super().setUp()
        self.kubos = servers.Kubos(self.dir / f"kubos-{self._testMethodName}", 2).nodes

    def test_uploads_leave_no_entry(self):
        p = Pinfold(self.dir / "uploads", [k.url for k in self.kubos], worker_compare="1h").start()
        self.addCleanup(p.kill)
        self.upload_twice_and_remove(p)

    def test_uploads_through_a_remote_worker_leave_no_entry(self):
        p = Pinfold(self.dir / "remote").start()
        self.addCleanup(p.kill)
        key, urls = p.owner_key("ops", "worker"), [k.url for k in self.kubos]
        self.addCleanup(Worker(self.dir / "worker", [p.url], key, urls, worker_compare="1h").start().kill)
        self.upload_twice_and_remove(p)

    def upload_twice_and_remove(self, p):
        """A repeated upload may land on another node, where no request names its pin."""
        kubos = self.kubos
        until(lambda: sum(bool(peer.get("compared")) for peer in p.peers()) == 2, "both nodes were checked")

        def upload():
            return json.loads(p.cli("add", "-", "--replicas", "1", "--json", stdin="content").stdout)

        first = upload()
        until(lambda: p.status(first["id"]) == "pinned", "it is pinned")
        p.cli("peer", "pause", next(k for k in kubos if k.pinned(first["cid"])).id)
        second = upload()
        self.assertTrue(all(k.pinned(first["cid"]) for k in kubos))
        for pin in {first["id"], second["id"]}:
            p.unpin(pin)
        until(lambda: not any(k.pinned(first["cid"]) for k in kubos), "both copies are removed")
        self.assertEqual(entries(p), {})


if __name__ == "__main__":
    servers.main()
