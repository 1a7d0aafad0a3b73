"""Restore mode: what a restored store holds back, and how an operator ends that.

usage: restore_test.py Workers|Billing
"""

import datetime
import shutil

import servers
from distributed import paused
from payments import ask, issue, restart_on, server
from restores import WithWorkers, back_up, found, held_back, held_cids, outstanding, restore
from servers import Pinfold, cid_of, peer_id, stays, until


class Workers(WithWorkers):
    def test_a_stray_on_a_remote_node_is_kept(self):
        p = self.start()
        kubo = self.node("a", compare="2s")
        self.pin("kept")
        name = kubo.pins()[cid_of("kept")]
        servers.ask(kubo.port, "POST", f"/api/v0/pin/add?arg={cid_of('stray')}&name={name}")
        until(lambda: found(p) == {cid_of("stray"): "pinned"}, "the stray is in lost+found")
        self.assertEqual(len(kubo.pins()), 2)
        p.stop()

    def test_a_running_worker_lists_the_pins_since_the_backup(self):
        p = self.start()
        kubo = self.node("a")
        old = self.pin("old")
        back_up(p)
        new = self.pin(*range(10))
        restore(p)
        p.start()
        self.assert_kept_until_released(kubo, old, new)

    def test_a_release_spares_a_node_that_has_not_been_listed(self):
        p = self.start()
        a, b = self.node("a"), self.node("b")
        back_up(p)
        new = self.pin("new", replicas=2)
        with paused(b.worker.process):
            restore(p)
            p.start()
            until(lambda: held_cids(p) == new and outstanding(p) == {peer_id("b")}, "only b is outstanding")
            self.assertIn("outstanding", p.cli("drift", "--held-back").stderr)
            p.cli("rebalance", "--force")
            until(lambda: not a.pins(), "the listed copy is removed")
        self.assertEqual(set(b.pins()), new)
        until(lambda: found(p) == dict.fromkeys(new, "pinned"), "the other copy gets an entry")
        until(lambda: not outstanding(p), "its check is complete")
        p.cli("drift", "--held-back")
        p.cli("drift", "--release")
        stays(lambda: set(b.pins()) == new, "a release outside restore mode leaves it", 4)

    def test_a_restored_disk_image_is_noticed_by_a_running_worker(self):
        p = self.start()
        kubo = self.node("a")
        old = self.pin("old")
        p.stop()
        shutil.copytree(p.dir / "store", self.home / "image")
        p.start()
        new = self.pin("new")
        p.stop()
        shutil.rmtree(p.dir / "store")
        (self.home / "image").rename(p.dir / "store")
        p.start()
        until(lambda: "restored" in p.ask("GET", "/v1/status").json, "restore mode has started")
        self.assertEqual(p.ask("GET", "/v1/pins", key=p.owner_key("acme")).status, 200, "nobody is locked out")
        self.assert_kept_until_released(kubo, old, new)

    def test_a_worker_does_not_keep_a_number_that_now_belongs_to_another_node(self):
        p = self.start()
        back_up(p)
        a, b = self.node("a"), self.node("b")
        with paused(a.worker.process):
            restore(p)
            b.worker.stop()
            p.start()
            b.worker.start()
            until(lambda: [(n["id"], n["number"], n["up"]) for n in p.peers()] == [(peer_id("b"), 1, True)], "b has 1")
        p.await_nodes(2)
        p.cli("peer", "pause", peer_id("a"))
        new = self.pin(*range(5))
        self.assertEqual((set(a.pins()), set(b.pins())), (set(), new))

    def test_copies_on_a_removed_node_are_neither_surplus_nor_held_back(self):
        p = self.start(planner_guard_window="3s")
        lost = self.node("a")
        cids = self.pin(*range(3))
        other = self.node("b")
        lost.stop()
        until(lambda: not p.ask("GET", f"/v1/peers/{peer_id('a')}").json["up"], "the node is down")
        p.cli("peer", "rm", peer_id("a"), "--lost")
        until(lambda: set(other.pins()) == cids, "the copies are replaced")

        def drift():
            found = p.ask("GET", "/v1/drift").json
            return found["missing"], found["surplus"], found["copies"]

        until(lambda: drift() == (0, 0, []), "nothing is left to do")
        stays(lambda: drift() == (0, 0, []), "no unpin waits for the removed node", 2)
        back_up(p)
        restore(p)
        p.start()
        until(lambda: held_back(p)["complete"] and not outstanding(p), "the held-back copies are known")
        self.assertEqual(held_cids(p), set())

    def test_held_back_copies_are_adopted(self):
        p = self.start()
        a, b = self.node("a"), self.node("b")
        back_up(p)
        new = self.pin(*range(5), replicas=2)
        restore(p)
        p.start()
        until(lambda: len(held_back(p)["copies"]) == 10, "all copies are listed")
        self.assertIn("--owner", p.cli("drift", "--held-back", "--adopt", code=2).stderr)
        p.cli("drift", "--held-back", "--adopt", "--owner", "found")
        until(
            lambda: (
                {(r["cid"], r["status"]) for r in ask(p, "pin", "ls", owner="found")} == {(c, "pinned") for c in new}
                and not held_cids(p)
            ),
            "they have requests",
        )
        # The lost pins may have opted out of the gateway.
        self.assertEqual([r.get("meta") for r in ask(p, "pin", "ls", owner="found")], [{"pinfold.gateway": "off"}] * 5)
        p.cli("drift", "--release")
        stays(lambda: set(a.pins()) == set(b.pins()) == new, "no copy goes", 3)


class Billing(servers.Story):
    def test_an_owner_who_paid_after_the_backup_keeps_all_pins(self):
        kubo = self.fake()
        p = server(self, [kubo.url], billing_debt_restrict_days="1", billing_debt_unpin_days="7")
        day = datetime.date(2031, 1, 21)
        restart_on(p, day)
        key = p.owner_key("acme")
        p.pin(cid_of("kept"), key)
        invoice = issue(p, "acme", "manual", "USD", "--due-days", "0")

        def debt():
            account = ask(p, "account", "show")[0]
            return account["debt_days"], account["debt_stage"]

        for counted in range(9):
            p.stop()
            day += datetime.timedelta(1)
            restart_on(p, day)
            until(lambda counted=counted: debt() == (counted, "restricted" if counted else "notice"), f"day {counted}")
        back_up(p)
        ask(p, "invoice", "mark-paid", invoice()["number"])
        restore(p)
        p.command += ["--billing-debt-unpin", "on"]
        restart_on(p, "2031-02-02")  # January is due to be invoiced

        def nothing_happens():
            return (len(ask(p, "pin", "ls")), len(ask(p, "invoice", "ls")), debt()) == (1, 1, (8, "restricted"))

        stays(nothing_happens, "billing waits", 2)
        self.assertRegex(p.cli("status").stdout, "no debt is collected.*--last-serial.\n    Run: pinfold resume")
        self.assertIn("billing resume", p.cli("invoice", "issue", "--owner", "acme", code=1).stderr)
        p.cli("drift", "--release")
        until(lambda: "restored" not in p.ask("GET", "/v1/status").json, "restore mode is over")
        self.assertIn(invoice()["number"], p.cli("billing", "resume", code=1).stdout)
        stays(nothing_happens, "billing still waits", 2)

        p.cli("invoice", "reconcile")
        p.cli("billing", "resume", "--yes", "--last-serial", "1")
        self.assertEqual(debt(), (0, "notice"))
        until(lambda: len(ask(p, "invoice", "ls")) == 2, "January is invoiced")
        stays(lambda: len(kubo.pins()) == 1 and debt() == (0, "notice"), "the grace has started again", 2)
        self.assertNotIn("paused", p.cli("status").stdout)

    def test_a_month_that_was_invoiced_after_the_backup_can_be_skipped(self):
        p = server(self, [self.fake().url])
        restart_on(p, "2031-01-28")
        price = ("--currency", "USD", "--rate", "0", "--minimum", "5", "--effective", "2031-01-01")
        p.cli("price", "set", "default", *price)
        p.pin(cid_of("kept"), p.owner_key("acme"))
        back_up(p)
        restore(p)
        restart_on(p, "2031-02-02")
        self.assertIn("will be invoiced now: 2031-01.", p.cli("billing", "resume", code=1).stderr)
        p.cli("invoice", "reconcile")
        p.cli("billing", "resume", "--skip-months", "--yes", "--last-serial", "0")
        for day in ("2031-02-08", "2031-02-14", "2031-02-20", "2031-02-26", "2031-03-02"):
            p.stop()
            restart_on(p, day)
        self.assertEqual([i["period"] for i in until(lambda: ask(p, "invoice", "ls"), "it is invoiced")], ["2031-02"])

    def test_a_move_from_a_backup_is_a_restore(self):
        kubo = self.fake()
        old = server(self, [kubo.url]).start()
        pin = old.pin(cid_of("renewed later"))
        until(lambda: old.status(pin) == "pinned", "it is pinned")
        back_up(old)
        old.stop()
        p = Pinfold(self.dir / "moved", [kubo.url]).start()
        self.addCleanup(p.kill)
        until(p.peers, "the node is known")
        out = p.cli("migrate", "--from-store", str(old.dir.parent / "backup"))
        self.assertIn("restore mode", out.stdout + out.stderr)
        p.cli("migrate", "finish")
        p.unpin(pin)
        until(lambda: held_cids(p) == {cid_of("renewed later")}, "its removal is held back")

    def test_sessions_of_the_backup_do_not_come_back(self):
        p = server(self).start()
        token = p.ask("POST", "/v1/sessions", key=p.owner_key("acme")).json["token"]
        back_up(p)
        self.assertEqual(p.ask("GET", "/v1/auth/whoami", key=token).status, 200)
        restore(p)
        self.assertEqual(p.start().ask("GET", "/v1/auth/whoami", key=token).status, 401)


if __name__ == "__main__":
    servers.main()
