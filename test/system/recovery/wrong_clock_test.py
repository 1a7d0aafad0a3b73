"""A clock that is far off deletes and sends nothing, and real downtime is easy to get past."""

import json
import time

import servers
from distributed import Worker
from identity import records
from payments import Receiver, ask, clock_at, noon, restart_at, server
from servers import cid_of, stays, until

DAY, YEAR = 86400, 365 * 86400


def waiting(p):
    return {item["work"] for item in p.ask("GET", "/v1/status").json["waiting"] if item["reason"] == "clock"}


class WrongClock(servers.Story):
    def start(self, at=None, **options):
        self.kubo = self.fake()
        self.p = p = server(self, [self.kubo.url], **options)
        self.now = at or time.time()
        restart_at(p, self.now)
        self.key = p.owner_key("acme")
        self.pin = p.pin(cid_of("for a month"), self.key, ttl="30d")
        until(lambda: p.status(self.pin, self.key) == "pinned", "it is pinned")
        return p

    def restart(self, seconds):
        self.p.stop()
        return restart_at(self.p, self.now + seconds)

    def is_kept(self):
        return self.kubo.pins() and self.p.ask("GET", f"/v1/pins/{self.pin}", key=self.key).status == 200

    def test_two_years_ahead_for_a_moment_keep_the_audit_log_and_the_pins(self):
        p = self.start()
        before = [record["id"] for record in records(p)]
        self.restart(2 * YEAR)
        stays(self.is_kept, "nothing expires", 4)
        self.assertEqual(waiting(p), {"expiry", "retention", "billing"})
        self.assertIn("pinfold resume", p.cli("status").stdout)
        self.assertIn("pinfold clock confirm", p.log.read_text())
        self.assertIn(b'work_held{work="expiry",reason="clock"} 1', p.ask("GET", "/metrics").body)
        self.assertIn("differs from yours", p.cli("clock", "confirm", code=1).stderr)

        self.restart(60)
        self.assertEqual(waiting(p), set())
        p.pin(cid_of("afterwards"), self.key)
        after = records(p)
        self.assertLessEqual(set(before), {record["id"] for record in after})
        self.assertIn(cid_of("afterwards"), json.dumps(after))
        self.assertEqual(json.loads(p.cli("audit", "verify", "--json").stdout)["problems"], [])
        self.assertTrue(self.is_kept())

    def test_a_jump_while_the_server_runs(self):
        p, link = self.start(), self.dir / "skew"
        p.stop()
        p.up_env |= {"SKEW_LINK": str(link)}
        p.start()
        link.symlink_to(str(YEAR))
        stays(self.is_kept, "nothing expires", 5)
        self.assertIn("expiry", waiting(p))
        link.unlink()
        self.assertEqual(waiting(p), set())
        p.pin(cid_of("brief"), self.key, ttl="2s")
        until(lambda: len(ask(p, "pin", "ls")) == 1 and len(self.kubo.pins()) == 1, "pins expire again")
        self.assertTrue(self.is_kept())

    def test_a_year_ahead_sends_no_invoice_and_no_month_is_lost(self):
        p, receiver = self.start(noon("2031-01-28")), Receiver(self)
        p.cli(
            "price", "set", "default", "--currency", "USD", "--rate", "0", "--minimum", "5", "--effective", "2031-01-01"
        )
        p.cli("webhook", "add", receiver.url, "--all-owners", "--events", "invoice,pin.expiring")
        self.restart(YEAR)
        stays(lambda: not ask(p, "invoice", "ls") and not receiver.requests, "nothing is sent", 3)
        self.restart(5 * DAY)
        self.assertEqual(len(until(lambda: ask(p, "invoice", "ls"), "January is invoiced")), 1)

    def test_a_pin_made_while_the_clock_is_behind_does_not_expire_when_it_is_corrected(self):
        p = self.start()
        self.restart(-YEAR)
        self.pin = p.pin(cid_of("made in the past"), self.key, ttl="30d")
        self.restart(60)
        stays(self.is_kept, "it stays", 4)

    def check_changes_under_a_wrong_clock(self, seconds):
        p, receiver = self.start(noon("2031-01-10")), Receiver(self)
        p.cli("webhook", "add", receiver.url, "--all-owners", "--events", "pin.pinned")
        key = p.owner_key("new")
        self.restart(seconds)
        p.unpin(self.pin, self.key)
        pin = p.pin(cid_of("new"), key)
        until(lambda: p.status(pin, key) == "pinned", "it is pinned")
        self.assertIn("clock is in doubt", p.ask("POST", "/v1/migration/source", {"source": "0" * 26}).json["detail"])
        self.restart(3600)
        until(lambda: cid_of("new") in [m["data"]["cid"] for m in receiver.accepted().values()], "the event arrives")

        def bytes_on(day, owner):
            query = {"from": day, "to": day}
            [row] = p.ask("GET", "/v1/usage/daily", headers={"Pinfold-Owner": owner}, **query).json["days"]
            return int(row["bytes"])

        until(lambda: [bytes_on("2031-01-10", owner) for owner in ("acme", "new")] == [0, 1000], "both are metered")
        self.assertEqual(bytes_on("2031-01-09", "new"), 0)

    def test_changes_under_a_clock_that_is_ahead_count_from_its_correction(self):
        self.check_changes_under_a_wrong_clock(YEAR)

    def test_changes_under_a_clock_that_is_behind_count_from_the_last_trusted_time(self):
        self.check_changes_under_a_wrong_clock(-YEAR)

    def test_events_of_the_time_before_a_confirmation_are_delivered(self):
        p, receiver = self.start(), Receiver(self)
        p.cli("webhook", "add", receiver.url, "--all-owners", "--events", "pin.pinned")
        self.restart(40 * DAY)
        pin = p.pin(cid_of("new"))
        until(lambda: p.status(pin) == "pinned", "it is pinned")
        stays(lambda: not receiver.requests, "nothing is sent", 1)
        p.cli("clock", "confirm", "--force")
        until(receiver.accepted, "the event arrives")

    def test_one_command_ends_the_wait_after_real_downtime(self):
        p = self.start()
        self.restart(40 * DAY)
        stays(self.is_kept, "nothing expires", 3)
        p.cli("clock", "confirm", **clock_at(self.now + 40 * DAY))
        self.assertEqual(waiting(p), set())
        until(lambda: not self.kubo.pins(), "the pin expires")

    def test_a_week_or_the_configured_gap_needs_no_confirmation(self):
        p = self.start()
        self.assertEqual(waiting(self.restart(7 * DAY)), set())
        p.command += ["--clock-max-gap", "60d"]
        self.assertEqual(waiting(self.restart(50 * DAY)), set())
        until(lambda: not self.kubo.pins(), "the pin expires")

    def test_only_a_worker_on_another_machine_confirms_the_time(self):
        p = self.start()
        key, later = p.owner_key("ops", "worker"), clock_at(self.now + 40 * DAY)
        self.restart(40 * DAY)

        def worker(name, env):
            kubo = self.fake("--id", servers.peer_id(name))
            self.addCleanup(Worker(p.dir.parent / name, [p.url], key, [kubo.url], env=env).start().kill)
            until(lambda: p.ask("GET", f"/v1/peers/{servers.peer_id(name)}").status == 200, "it has joined")

        (self.dir / "boot_id").write_text("00000000-0000-4000-8000-000000000001\n")
        elsewhere = {"BOOT_ID_FILE": str(self.dir / "boot_id")}
        worker("same machine", later)
        worker("other time", clock_at(self.now) | elsewhere)
        stays(lambda: "expiry" in waiting(p), "expiry waits", 3)
        worker("witness", later | elsewhere)
        until(lambda: not self.kubo.pins(), "the pin expires")
        self.assertEqual(waiting(p), {"retention", "billing"})

    def test_the_database_confirms_the_time(self):
        scylla = servers.FakeScylla("--nodes", 1, "--replicas", 1)
        self.addCleanup(scylla.stop)
        p = self.start(
            store="scylla",
            scylla_hosts="127.0.0.1",
            scylla_port=str(scylla.port),
            scylla_replication="{'class': 'SimpleStrategy', 'replication_factor': 1}",
        )
        p.stop()
        scylla.order(f"clock {40 * DAY}")
        restart_at(p, time.time() + 40 * DAY)
        until(lambda: not self.kubo.pins(), "the pin expires")
        self.assertEqual(waiting(p), {"retention", "billing"})


if __name__ == "__main__":
    servers.main()
