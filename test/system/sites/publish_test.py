#!/usr/bin/env python3
"""`pinfold publish` on real Kubo nodes."""

import concurrent.futures
import json
import os
import time

import payments
import servers
from distributed import Member, Worker
from restores import OFFLINE, back_up, restore
from servers import cid_of, until
from sites import Publishing
from tenants import audit, key_id, subject
from uploads import OpenUpload

DAY = 86400


class Versions(Publishing):
    count = 1

    def test_each_call_returns_when_the_address_has_switched(self):
        self.serve(gateway_default="off")
        first = self.run_publish(self.site("1"), "--tag", "web", "--meta", "a=b")
        site = self.shown()
        self.assertEqual((first.stdout, self.page(site)), (f"https://{site['name']}.ipns.gw.test/\n", "1"))
        self.assertIn("--export-key", first.stderr)
        for n in "234":
            told = self.run_publish(self.site(n)).stderr
            self.assertRegex(told, rf"^Sent 1 of 2 files \(\d+ B\)\. Published version {n}\.\n$")
            self.assertEqual(self.page(site), n)
        self.assertIn("stays at version 4", self.run_publish(self.site("4")).stderr)
        kept = [(f"docs@{n}", ["web"], {"a": "b"}) for n in "432"]
        until(lambda: [(pin["name"], pin["tags"], pin["meta"]) for pin in self.pins()] == kept, "three are kept")
        for n in "32":
            abandoned = self.shown()["cid"]
            self.assertIn(f"Rolled back to version {n}", self.run_publish("--rollback").stderr)
            self.assertEqual((self.page(site), self.get("a", f"/ipfs/{abandoned}/").status), (n, 404))
        self.assertIn("no earlier version", self.run_publish("--rollback", code=1).stderr)
        self.assertEqual(self.get("a", f"/ipns/{site['name']}/").headers["Cache-Control"], "public, no-cache")

    def test_a_file_a_car_and_a_cid(self):
        self.serve()
        (self.site("car") / "_redirects").write_text("/a\n")
        car, root = self.dir / "site.CAR", self.node.ipfs("add", "-rQ", "--pin=false", str(self.site("car"))).strip()
        car.write_bytes(self.node.rpc("dag/export", arg=root).body)
        for source, text in ((self.site("file") / "index.html", "file"), (self.node.put_block(b"cid"), "cid"),
                             (car, "car")):
            told = self.run_publish(source).stderr
            self.assertEqual(self.page(self.shown()), text)
        self.assertIn("_redirects: line 1", told)
        self.assertIn("has not switched", self.run_publish(cid_of("absent"), "--timeout", "1ms", code=1).stderr)
        self.assertEqual(self.page(self.shown()), "car")
        self.assertIn("Cancelled version 4", self.run_publish("--rollback").stderr)
        self.assertEqual(self.page(self.shown()), "car")


class Isolated(Publishing):
    count = 1

    def test_a_version_that_lacks_nodes_says_why_it_waits(self):
        self.serve()
        said = self.run_publish(self.site("two"), "--copies", "2", "--timeout", "1ms", code=1).stderr
        self.assertIn("warning: No node can take 1 of the requested copies", said)
        cancelled = self.run_publish("--rollback")
        self.assertEqual(cancelled.stdout, "")
        self.assertIn("serves nothing", cancelled.stderr)

    def test_a_node_that_reaches_nobody_has_announced_nothing(self):
        p = self.serve()
        self.publish("1")
        self.assertIn("has no peers", p.cli("follow", "check", "docs", "--wait", code=1).stdout)
        self.node.configure("Routing.Type", "none")
        self.assertIn("Routing.Type", p.cli("follow", "check", "docs", "--wait", code=1).stdout)


class Rules(Publishing):
    def test_of_two_calls_one_wins(self):
        p = self.serve()
        site, slow = self.publish("1"), OpenUpload(p, publish="docs")
        slow.reach([self.node])
        self.publish("2")
        with self.assertRaisesRegex(AssertionError, "another call has changed docs"):
            slow.finish()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiting = pool.submit(self.run_publish, cid_of("absent"), code=1)
            until(lambda: self.shown()["versions"][0]["number"] == 3, "it waits for its content")
            self.publish("4")
            self.assertIn("another call has changed docs", waiting.result().stderr)
        until(lambda: [pin["name"] for pin in self.pins()] == ["docs@4", "docs@2", "docs@1"], "no loser has a pin")
        self.assertEqual(self.page(site), "4")

    def test_owners_quotas_and_bans(self):
        p = self.serve(owner_max_follows="1")
        ada, bob = ({"PINFOLD_KEY": p.owner_key(owner)} for owner in ("ada", "bob"))
        p.cli("owner", "set", "ada", "--max-pins", "1")
        of_ada, of_bob = self.publish("ada", "--keep", "1", **ada), self.publish("bob", **bob)
        self.publish("ada 2", **ada)
        self.assertEqual((self.page(of_ada), self.page(of_bob)), ("ada 2", "bob"))
        self.assertIn("max_follows", self.run_publish(self.site("x"), name="more", code=1, **bob).stderr)
        self.assertIn("publishes that name", p.cli("follow", "add", of_bob["name"], code=1, **bob).stderr)
        self.await_resolved(of_bob)
        p.cli("follow", "add", of_bob["name"], "--keep", "2", "--wait")
        self.await_resolved(newer := self.publish("bob 2", **bob))
        self.assertEqual(self.page(of_bob), "bob 2", "a follower that lags does not hold the site back")
        followed = json.loads(p.cli("follow", "check", of_bob["name"], "--wait", "--json").stdout)
        self.assertEqual((followed["cid"], followed["keep"]), (newer["cid"], 2))
        p.cli("owner", "set", "ada", "--gateway", "off")
        self.assertIn("serves no pin of ada", self.run_publish(self.site("ada 3"), **ada).stderr)
        self.assertEqual(self.page(of_ada), 404)

    def test_only_the_txt_record_proves_a_domain(self):
        p, host = self.serve(), "www.example.org"

        def check(code):
            p.cli("follow", "check", "docs", "--wait", code=code)
            return self.get(host).status, self.get("127.0.0.1", f"/tls-check?domain={host}").status

        self.publish("thief", "--domain", host, PINFOLD_KEY=p.owner_key("thief"))
        site = self.publish("1")
        self.assertIn(f'TXT  "dnslink=/ipns/{site["name"]}"', self.run_publish("--domain", host.upper()).stderr)
        self.assertIn("belongs to the gateway", self.run_publish("--domain", "a.gw.test", code=1).stderr)
        self.assertEqual(check(1), (404, 404))
        self.dns.links[host] = f"/ipns/{site['name']}"
        self.assertEqual(check(0), (200, 200))
        self.publish("2")
        self.assertEqual((self.get(host).body, len(self.pins())), (b"2", 2))
        self.assertEqual(self.get("a", f"/tls-check?domain={site['name']}.ipns.gw.test").status, 403)
        self.dns.down = True
        self.assertEqual(check(0), (200, 200))
        self.dns.down, self.dns.fails = False, True
        self.assertEqual(check(0), (200, 200))
        self.dns.fails, link, self.dns.links[host] = False, self.dns.links[host], "/ipns/other.example"
        self.assertEqual((check(1), self.shown()["status"]), ((404, 404), "unserved"))
        self.dns.links[host] = link
        self.assertEqual(check(0), (200, 200))
        self.run_publish("--domain", "none")
        until(lambda: self.get(host).status == 404, "the domain is gone")

    def test_keys_move_to_and_from_kubo(self):
        p, file = self.serve(), self.dir / "docs.key"
        ada = {"PINFOLD_KEY": (key := p.owner_key("ada"))}
        site = self.publish("1", **ada)
        self.run_publish("--export-key", file, code=1, **ada)
        p.cli("follow", "rm", "docs", "--delete-key", code=1, **ada)
        p.cli("role", "add", subject(key), "owner-admin", "--owner", "ada")
        self.run_publish("--export-key", file, **ada)
        self.assertEqual(file.stat().st_mode & 0o777, 0o600)
        self.assertEqual(self.outsider.ipfs("key", "import", "docs", str(file)).strip(), site["name"])
        self.assertIn(f"docs {site['name']}", [r["target"] for r in audit(p) if r["operation"].endswith("/export")])
        p.cli("follow", "rm", "docs", "--unpin", **ada)
        self.assertEqual((self.page(site), self.pins(key)), (404, []))
        self.await_resolved(self.publish("2", **ada) | {"name": site["name"]})
        p.cli("follow", "rm", "docs", "--delete-key", **ada)
        self.assertNotEqual(self.publish("3", **ada)["name"], site["name"])
        self.assertIn("another key", self.run_publish("--import-key", file, code=1, **ada).stderr)
        for form in ("libp2p-protobuf-cleartext", "pem-pkcs8-cleartext"):
            name = self.outsider.ipfs("key", "gen", form).strip()
            self.outsider.ipfs("key", "export", form, "-f", form, "-o", str(file))
            self.run_publish("--import-key", file, name=form)
            self.assertEqual(self.publish(form, name=form)["name"], name)

    def test_keys_survive_a_move_and_a_rotation(self):
        secrets, old = self.dir / "secrets.json", self.serve()
        site, removed = self.publish("1"), self.publish("2", name="removed")
        old.cli("follow", "rm", "removed")
        old.stop()
        secrets.write_text(json.dumps(first := {"totp_key_1": os.urandom(20).hex()}))
        p = self.serve("-moved", auth_secrets_file=str(secrets), auth_secrets_refresh="1s")
        p.cli("migrate", "--from-store", str(old.dir))
        until(lambda: self.page(site) == "1", "the moved site is served")
        new = self.publish("3", name="new")
        secrets.write_text(json.dumps(first | (second := {"totp_key_2": os.urandom(20).hex()})))
        until(lambda: "encrypted under totp_key_2" in p.log.read_text(), "the keys are encrypted again")
        p.stop()
        secrets.write_text(json.dumps(second))
        p.start()
        self.p.await_nodes()
        for earlier in (site, removed, new):
            self.await_resolved(self.publish("4", name=earlier["site"]["label"]) | {"name": earlier["name"]})


class Mishaps(Publishing):
    def test_a_rollback_needs_one_copy_and_skips_no_version(self):
        p = self.serve()
        site, *_ = [self.publish(text) for text in "123"]
        p.cli("pin", "update", "docs@2", "--replicas", "2")
        until(lambda: self.shown()["versions"][1]["status"] != "pinned", "version 2 lacks a copy")
        self.run_publish("--rollback")
        self.assertEqual((self.page(site), len(self.pins())), ("2", 2))
        p.cli("deny", "add", site["cid"])
        self.assertIn("version 1 is on the deny list", self.run_publish("--rollback", code=1).stderr)
        self.assertEqual(self.page(site), "2")

    def test_a_hidden_site_stays_hidden(self):
        p = self.serve()
        first = self.publish("1")
        self.await_resolved(site := self.publish("2"))
        p.cli("follow", "add", site["name"], "--wait", "--owner", "follower")
        self.run_publish("--gateway", "off")
        self.assertEqual((self.page(site), self.get("a", f"/ipfs/{first['cid']}/").status), (404, 404))
        self.assertIn("opted out", self.run_publish("--rollback").stderr)
        self.assertEqual(self.page(site), 404)
        self.publish("3", "--gateway", "on")
        self.run_publish("--rollback")
        self.assertEqual(self.page(site), "1")

    def test_a_site_does_not_lose_its_content_unnoticed(self):
        p = self.serve()
        site, _ = self.publish("1"), self.publish("2")
        (empty := self.dir / "empty").mkdir()
        self.assertIn("has no files", self.run_publish(empty, code=1).stderr)
        self.assertIn("a path inside a DAG", self.run_publish(f"{site['cid']}/a", code=2).stderr)
        p.cli("pin", "rm", "docs@2")
        self.assertIn("pin of version 2 has ended", p.cli("follow", "check", "docs", "--wait", code=1).stderr)
        self.await_resolved(site)
        self.publish("1")
        p.cli("follow", "check", "docs", "--wait")
        p.cli("follow", "rm", "docs")
        self.assertEqual(self.publish("3")["site"]["version"], 3)

    def test_a_publish_renews_a_time_to_live_and_outlasts_an_expiry(self):
        p = self.serve()
        expiries = [self.publish("1", *flags)["versions"][0]["expires"] for flags in (("--ttl", "1d"), ())]
        self.assertLess(*expiries)
        self.publish("2", "--expires", time.strftime("%FT%TZ", time.gmtime(time.time() + 600)))
        payments.restart_at(p, time.time() + 1200)
        self.p.await_nodes()
        self.assertNotIn("expires", self.publish("3")["versions"][0])


class Records(Publishing):
    def test_the_name_outlasts_its_first_record_and_its_credential(self):
        def a_month_ago(p):
            p.up_env = p.env(key=False, **payments.clock_at(time.time() - 30 * DAY + 20))

        p = self.serve(prepare=a_month_ago)
        site = self.publish("1", PINFOLD_KEY=(key := p.owner_key("ada")))
        self.await_resolved(site)
        record = self.dir / "record"
        record.write_bytes(self.get("a", f"/ipns/{site['name']}?format=ipns-record").body)
        shown = json.loads(self.outsider.ipfs("name", "inspect", "--enc=json", "--verify", site["name"], str(record)))
        self.assertTrue(shown["Validation"]["Valid"])
        self.assertEqual((shown["Entry"]["Value"], shown["Entry"]["TTL"]), (f"/ipfs/{site['cid']}", 60 * 10**9))
        p.cli("key", "revoke", key_id(key), "--owner", "ada")
        p.stop()
        until(lambda: not self.resolved(site), "the first record has expired", every=1)
        payments.restart_at(p, time.time())
        self.p.await_nodes()
        p.cli("clock", "confirm")
        self.await_resolved(site)

    def test_a_restore_does_not_roll_the_name_back(self):
        p = self.serve()
        self.publish("1")
        p.cli("follow", "check", "docs", "--wait")
        back_up(p)
        self.await_resolved(lost := self.publish("2"))
        restore(p)
        payments.restart_at(p, time.time() + 2 * DAY)
        self.p.await_nodes()
        p.cli("clock", "confirm", "--force")
        for _ in range(2):
            self.assertIn(lost["cid"], p.cli("follow", "check", "docs", "--wait", code=1).stderr)
            self.assertEqual(self.resolved(lost), lost["cid"])
            p.cli("resume", "--yes")
        p.cli("store", "mark-restored", "--data", str(p.dir), **OFFLINE)
        self.await_resolved(self.publish("3"))
        p.cli("follow", "check", "docs", "--wait")


class Cluster(Publishing):
    def test_two_servers_and_a_remote_worker(self):
        scylla = servers.FakeScylla("--nodes", 1, "--replicas", 1)
        store = {"scylla_hosts": "127.0.0.1", "scylla_port": scylla.port, "planner_poll": "1s",
                 "scylla_replication": "{'class': 'NetworkTopologyStrategy', 'replication_factor': 1}"}
        self.p = p = Member(self.dir / "first", **store).start()
        other = Member(self.dir / "second", p, **store, **self.gateway_options()).start()
        self.addCleanup(other.stop)
        self.addCleanup(Worker(self.dir / "w", [other.url], p.owner_key("ops", "worker"), [self.node.url]).start().stop)
        until(lambda: p.ask("GET", "/v1/add/settings", publish="docs").status == 200, "the first server can publish")
        for text in "12":
            self.assertEqual(self.page(site := self.publish(text)), text)
        self.run_publish("--rollback")
        self.assertEqual(self.page(site), "1")
        self.await_resolved(self.shown())
        for _ in range(5):
            base = self.shown()["site"]["serial"]
            bodies = [{"cid": self.node.put_block(os.urandom(9)), "base": base} for _ in range(2)]
            with concurrent.futures.ThreadPoolExecutor() as pool:
                replies = pool.map(lambda server, body: server.ask("POST", "/v1/sites/docs", body), (p, other), bodies)
            self.assertEqual(sorted(reply.status // 100 for reply in replies), [2, 4])


if __name__ == "__main__":
    servers.main()
