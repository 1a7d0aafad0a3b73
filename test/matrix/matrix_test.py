#!/usr/bin/env python3
"""An installation that uses every feature goes through each operation of the manual, and its users see the same."""

import json
import re
import shutil
import subprocess

import servers
from database_user import attention, manual_blocks
from exceptions import CLOSING, RESTORE, TOTAL_LOSS
from fixture import PROBES, Matrix
from lost_found import FOUND
from servers import cid_of, until

MIB = 1 << 20


class Restoring(Matrix):
    """Pins are made and renewed after the backup.  The restore comes when the backup has one of them as expired."""

    def before_backup(self):
        self.it.cli("owner", "set", "late", "--max-bytes", "100MB")
        self.renewed = self.it.add("late", "renewed", "--ttl", "15m")
        self.kept = self.it.add("late", "kept", "--ttl", "15m")
        until(lambda: self.entries_of(self.kept), "it is written")
        body = {"cid": cid_of("late"), "zones": ["nowhere"], "ttl": "15m"}
        self.waiting = self.it.post(f"/v1/pins/{self.kept['id']}/replace", body, self.it.p.owner_key("late"))

    def after_backup(self):
        it = self.it
        for pin in self.renewed, self.waiting:
            it.run("pin", "update", pin["id"], "--ttl", "30d", owner="late")
        self.newer = [it.add("late", f"newer {n}", size=6 * MIB) for n in range(2)]
        it.run("pin", "add", self.newer[0]["cid"], "--name", "newer 0", "--copies", 1, "--wait", owner="late")
        self.of_newcomer = it.add("newcomer", "first")
        until(lambda: all(self.entries_of(pin) for pin in (self.newer[1], self.of_newcomer)), "they are written")
        until(lambda: self.entries_of(self.newer[0]) == 2, "both of its pins are indexed")

    def entries_of(self, pin):
        return sum(f"/index/{pin['cid']}/" in key for key in self.it.bucket.keys())

    def kill_a_restore(self):
        it, env = self.it, self.it.p.env(key=False, PINFOLD_SERVER=None)
        command = [servers.PROGRAM, "store", "restore", "-", "--data", it.p.dir]
        with subprocess.Popen(command, env=env, stdin=subprocess.PIPE) as restore:
            until((it.p.dir / "store.part").exists, "the restore has begun")
            restore.kill()
        with self.assertRaisesRegex(AssertionError, "a restore of the store was interrupted"):
            it.start()

    def meet_obstacles(self):
        """Each entry that cannot be given back is listed with its reason."""
        it, denied = self.it, self.newer[1]["cid"]
        it.cli("deny", "add", denied)
        self.assertRegex(it.cli("pin", "hand-back", "--dry-run", code=1).stdout, f"{denied}.*kept.*deny list")
        it.cli("deny", "rm", denied)
        it.cli("owner", "set", "late", "--max-pins", 1)
        self.assertRegex(it.cli("pin", "hand-back", code=1).stdout, "late.*kept.*(quota|limit)")
        it.cli("owner", "set", "late", "--max-pins", 100)

    def hand_back(self, *first_steps):
        it, pins = self.it, [self.renewed, self.kept, *self.newer]

        def named():
            return sorted(entry["cid"] for entry in it.pins(FOUND) if "former_owner" in entry["meta"])

        it.cli("offsite", "sync", "--take-over")
        cids = sorted(pin["cid"] for pin in (*pins, self.newer[0], self.of_newcomer))
        until(lambda: named() == cids, "the newer pins have entries")
        it.p.owner_key("newcomer")  # who may be somebody else
        for step in first_steps:
            step()
        printed = it.paste("undo.md", "Giving entries back", may_fail=["hand-back"])
        self.assertRegex(printed, f"{self.of_newcomer['cid']}.*newer than")
        self.assertEqual((named(), it.pins("newcomer")), ([self.of_newcomer["cid"]], []))
        self.assertEqual(len(it.pins("late")), len(pins) + 1)  # two of them have the same CID and name
        back = {pin["name"]: pin for pin in it.pins("late")}
        self.assertEqual([it.content("late", back[pin["name"]]["id"]) for pin in pins], [pin["data"] for pin in pins])
        self.assertEqual([it.visit(f"/ipfs/{pin['cid']}") for pin in pins], [404] * len(pins))

    def resume_words(self):
        serials = [row["serial"] for row in self.it.get("/v1/invoices", all_owners="true")["invoices"]]
        return {"pinfold resume": f"pinfold resume --last-serial {max(serials)}"}


class Backup(Restoring):
    def test_backup_and_restore(self):
        it, section = self.build(), ("backup.md", "With the tarball or from source")
        words = self.resume_words()
        self.before_backup()
        it.paste(*section, 0)
        self.after_backup()
        it.stop()
        self.assertLessEqual({kind for probe in PROBES for kind in probe.kinds} - {"webhook_mark"}, self.stored_kinds())
        it.set_clock(it.now() + 1200)
        it.paste(*section, 1)
        it.start()
        it.restart_worker()
        it.paste(*section, 2, replace=words)
        self.hand_back(self.meet_obstacles)
        self.check(RESTORE)
        self.probes["RemovedPins"].undo()


class FireDrill(Restoring):
    def test_the_loss_of_the_server_and_its_node(self):
        it, section = self.build(), ("offsite.md", "Restore after a total loss")
        words = self.resume_words() | {"1 2 3": it.node.id}
        self.before_backup()
        it.paste("offsite.md", "Turn it on")
        self.after_backup()
        it.p.kill()
        admin_key = it.p.key
        shutil.rmtree(it.p.dir)
        it.replace_node()
        it.set_clock(it.now() + 1200)
        self.kill_a_restore()
        shutil.rmtree(it.p.dir)
        it.start()  # as a new installation does
        it.paste(*section, 0)
        self.assertEqual(it.status("GET", "/v1/status", admin_key), 200)
        it.restart_worker()
        it.paste(*section, 1, replace=words)
        self.hand_back()
        self.check(RESTORE, TOTAL_LOSS)
        self.probes["RemovedPins"].undo()


class Move(Matrix):
    def test_the_move_to_a_cluster_store(self):
        it, section = self.build(), ("migrating.md", "From another Pinfold store")
        scylla, source = servers.FakeScylla("--nodes", 1, "--replicas", 1, "--strict"), it.p.dir
        self.addCleanup(scylla.stop)
        it.stop()
        it.set_clock(it.now())
        scylla.order(f"clock {it.skew_s}")
        it.replace_server(store="scylla", scylla_hosts="127.0.0.1", scylla_port=str(scylla.port), planner_poll="1s",
                          scylla_replication="{'class': 'NetworkTopologyStrategy', 'replication_factor': 1}")
        until(lambda: "nodes_shared" in attention(it.p), "the pins of the source are seen on the node")
        it.paste(*section, 0, replace={"/var/lib/pinfold": source})
        removed = self.probes["RemovedPins"].pin["cid"]
        self.assertIn("migrate finish", it.cli("offsite", "rm", removed, code=1).stderr)
        it.paste(*section, 1)
        self.assertNotIn("nodes_shared", attention(it.p))  # without waiting for the next inventory check
        it.cli("offsite", "sync")  # in the background, the comparison rests in proportion to its own duration
        self.check()
        self.probes["RemovedPins"].undo()
        noticed = self.probes["NoticedFile"].pin["cid"]
        it.cli("pin", "rm", "--cid", noticed, "--all-owners", "--yes")
        it.cli("offsite", "rm", noticed)
        self.assertFalse(it.in_bucket(noticed))
        self.probes["Sites"].deny_by_list()


class Secrets(Matrix):
    def test_the_rotation_of_secrets(self):
        it = self.build()
        secrets, path = {}, it.home / "secrets.json"
        [example] = manual_blocks("access.md", "Secrets", "json")
        for version in "12":
            secrets |= {name.replace("1", version): f"{name} {version} " * 5 for name in json.loads(example)}
            path.write_text(json.dumps(secrets))
            it.stop()
            it.add_options(auth_secrets_file=path)
            it.set_clock(it.now() + 60)  # so that there is an unused code of the second factor
            it.start()
            it.restart_worker()
            self.check()


class Removals(Matrix):
    def take_down(self, cid):
        """Returns what the first two steps have printed."""
        it, page = self.it, "take-down.md"
        printed = it.paste(page, "1. Deny", CID=cid)
        printed += "".join(it.paste(page, "2. Remove", block, CID=cid) for block in range(3))
        for step in "3. Collect", "4. Check":
            it.paste(page, step, CID=cid, NODE=it.node.id, KUBO=it.node.url)
        return printed

    def test_take_downs_and_the_closing_of_an_owner(self):
        it = self.build()
        self.take_down(self.probes["NoticedFile"].pin["cid"])
        self.expect_gone("NoticedFile")
        self.check()

        site = self.probes["NoticedSite"]
        printed = it.paste("take-down.md", "A site", NAME=site.site["name"])
        listed, key = re.findall(r"([\w.]+)\)? of owner (\w+)", printed), site.site["name"]
        self.assertCountEqual(listed, [(key, "phisher"), (key, "accomplice"), (site.domain, "accomplice")])
        for cid in site.versions:
            self.assertIn(cid, printed)
        site.await_denial()
        it.publish("phisher", "docs", "again", code=1)
        self.assertRegex(self.take_down(site.versions[1]), f"(?s)docs.*{site.versions[0]}.*Removed")
        self.assertEqual(it.visit("/", site.domain), 410)
        self.take_down(site.versions[0])
        for name, owner in listed:
            it.paste("take-down.md", "A site", 1, NAME=name, OWNER=owner)
        self.expect_gone("NoticedSite")
        self.check()

        for block in range(4):
            it.paste("owners.md", "Remove an owner", block, replace={"acme": "leaver"})
        self.expect_gone("Leaver")
        self.check(CLOSING)
        self.probes["Sites"].deny_by_list()


if __name__ == "__main__":
    servers.main()
