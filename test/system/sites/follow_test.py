"""Following names on real Kubo nodes.  IPNS records come from a DHT on loopback, and DNSLink from IPFS_NS_MAP."""

import base64
import os
import time

import payments
import servers
from distributed import Worker
from follows import NEXT_SITE, SITE, Following
from restores import back_up, restore
from servers import cid_of, until
from tenants import FORM, audit, form, key_id, subject


class Names(Following):
    def test_three_versions_with_restarts_end_with_the_right_pins(self):
        p, name = self.server(follows_timeout="10s"), self.new_name()
        key, first = p.owner_key("acme"), self.publish(name)
        out = self.follow(p, f"/ipns/{name}", "--keep", "2", "--tag", "web", "--meta", "a=b", "--wait", key=key)
        self.assertIn(first, out.stdout)
        p.stop()
        second = self.publish(name)
        self.await_pins(p.start(), second, first, key=key)
        p.kill()
        third = self.publish(name)
        self.await_pins(p.start(), third, second, key=key)
        until(lambda: self.node.pinned(first) is None, "the node has unpinned the first version")
        self.assertLessEqual({second, third}, self.node.pins())

        pins, follow = p.ask("GET", "/v1/pins", key=key).json["pins"], self.await_status(p, name, "pinned", key)
        self.assertEqual([(pin["name"], pin["tags"], pin["meta"]) for pin in pins], [(name, ["web"], {"a": "b"})] * 2)
        self.assertEqual((follow["cid"], [v["id"] for v in follow["versions"]]), (third, [pin["id"] for pin in pins]))
        self.assertRegex(p.cli("follow", "ls", PINFOLD_KEY=key).stdout, rf"{name} +pinned +{third}")
        records = [r for r in audit(p) if r["operation"] == f"follow {name}"]
        self.assertEqual({(r["subject"], r["owner"]) for r in records}, {(subject(key), "acme")})
        changes = {(r["action"], r["target"].split()[1]) for r in records}
        self.assertLessEqual({("pins:write", first), ("pins:write", third), ("pins:delete", first)}, changes)
        self.await_counted(p, 'follow_checks_total{result="ok"}')

        p.cli("follow", "rm", name, "--unpin", PINFOLD_KEY=key)
        self.assertEqual((self.pins(p, key), p.ask("GET", "/v1/follows", key=key).json), ([], {"follows": []}))
        p.stop()

    def test_the_gateway_serves_the_newest_pinned_version(self):
        port, name = servers.free_port(), self.new_name()
        p = self.server(gateway_listen=f"127.0.0.1:{port}", gateway_domain="gw.test")

        def get(path, host="127.0.0.1"):
            return servers.ask(port, "GET", path, None, {"Host": host})

        self.assertEqual(get("/ipns/site.example").status, 404, "the node could resolve it, but nobody follows it")
        self.follow(p, "site.example", "--wait")
        until(lambda: get("/ipns/Site.Example").body == SITE, "the domain is served")
        self.assertEqual(get("/ipns/site.example", "gw.test").headers["Location"], "http://site-example.ipns.gw.test/")
        self.assertEqual(get("/", "site-example.ipns.gw.test").body, SITE)
        self.assertEqual(get("/ipns/Site.Example").headers["Ipfs-Uri"], "ipns://site.example")
        self.assertEqual(get("/", "site-example.ipns.gw.test").headers["Ipfs-Uri"], "ipns://site.example/")

        self.publish(name, self.put(b"first"))
        self.follow(p, name, "--wait")
        until(lambda: get(f"/ipns/{name}").body == b"first", "the first version is served")
        self.assertEqual(get(f"/ipns/{name}").headers["Cache-Control"], "public, max-age=60")
        self.publish(name, cid_of(b"nobody has it"))
        self.await_status(p, name, "pinning")
        self.assertEqual(get(f"/ipns/{name}").body, b"first")
        second = self.publish(name, self.put(b"second"))
        until(lambda: get("/", f"{name}.ipns.gw.test").body == b"second", "the second version is served")
        p.cli("deny", "add", second)
        self.assertEqual(get(f"/ipns/{name}").status, 410)

        self.publish(hidden := self.new_name())
        self.follow(p, hidden, "--gateway", "off", "--wait")
        self.await_checks(p, hidden)
        self.assertEqual(get(f"/ipns/{hidden}").status, 404)

    def test_dnslink_through_a_remote_worker(self):
        p, name = self.server(embedded=False), self.new_name()
        self.follow(p, "Site.Example")
        self.await_status(p, "site.example", "unresolved", error="no node")
        self.addCleanup(Worker(p.dir.parent / "w", [p.url], p.owner_key("ops", "worker"), [self.node.url]).start().kill)
        self.await_pins(p, cid_of(SITE))

        # The domain now leads through an IPNS name and a path.
        self.publish(name, "/ipfs/" + self.node.put_node(cid_of(SITE), self.put(NEXT_SITE)))
        self.addCleanup(self.set_dns, {"site.example": f"/ipfs/{cid_of(SITE)}"})
        self.set_dns({"site.example": f"/ipns/{name}/1"})
        self.await_pins(p, cid_of(NEXT_SITE))
        self.assertIn("stay", p.cli("follow", "rm", "site.example").stderr)
        self.assertEqual(self.pins(p), [(cid_of(NEXT_SITE), "pinned")])

    def test_problems_remove_nothing_and_show_why(self):
        p, name = self.server(), self.new_name()
        key = p.owner_key("acme")
        self.assertIn("no valid IPNS record", self.follow(p, name, "--wait", key=key, code=1).stderr)
        self.assertNotIn("error_detail", self.shown(p, name, key))
        detail = p.ask("GET", f"/v1/follows/{name}", headers={"Pinfold-Owner": "acme"}).json["error_detail"]
        self.assertIn("not found", detail)
        good = self.publish(name)
        self.await_pins(p, good, key=key)

        p.cli("deny", "add", denied := self.put())
        self.publish(name, denied)
        self.await_status(p, name, "refused", key, "deny list")
        self.publish(name, f"/ipfs/{denied}/a")
        self.await_status(p, name, "refused", key, "points into content")
        self.publish(name, f"/ipns/{name}")
        self.await_status(p, name, "unresolved", key, "more than 8 names")
        p.cli("owner", "set", "acme", "--max-pins", "1")
        self.follow(p, name, "--keep", "2", key=key)
        self.publish(name)
        self.await_status(p, name, "refused", key, "quota")
        self.assertEqual(self.pins(p, key), [(good, "pinned")])

        reply = servers.ask(self.node.port, "POST", "/api/v0/block/put?cid-codec=eth-block", form(b"x"), FORM)
        self.publish(name, reply.json["Key"])  # Kubo has no decoder for it
        self.await_checks(p, name, key)
        p.cli("owner", "set", "acme", "--max-pins", "0")
        self.assertEqual(self.await_status(p, name, "failed", key, "cannot fetch")["cid"], good)
        self.assertIsNotNone(self.node.pinned(good))

        other = p.owner_key("acme")
        p.cli("key", "revoke", key_id(key), "--owner", "acme")
        self.await_status(p, name, "refused", other, "revoked")
        last = self.publish(name)
        self.follow(p, name, "--wait", key=other)
        self.await_pins(p, last, key=other)
        self.await_counted(p, 'follow_checks_total{result="refused"}', 'follow_checks_total{result="unresolved"}')

    def test_bad_requests_name_their_cause(self):
        p = self.server(owner_max_follows="1")
        for body, cause in (
            ({"name": "bafkqaaa"}, "pin add"),
            ({"name": "a.example", "every": "1ms"}, "follows.min_interval"),
            ({"name": "a.example", "keep": 0}, "keep"),
            ({"name": "a.example", "pin": {"cid": "bafkqaaa"}}, "pin.cid"),
            ({"name": "a.example", "pin": {"origins": ["x"]}}, "origins"),
            ({"name": "a.example", "pin": {"expires": "2001-01-01T00:00:00Z"}}, "in the past"),
        ):
            reply = p.ask("POST", "/v1/follows", body)
            self.assertEqual(reply.status, 400, body)
            self.assertIn(cause, reply.json["detail"])
        pin = {"name": "n", "mode": "direct", "zones": ["z"], "replicas": {"min": 1, "max": 2}, "ttl": "1h"}
        replies = [p.ask("POST", "/v1/follows", {"name": "site.example", "pin": pin}) for _ in range(2)]
        self.assertEqual([(r.status, r.json["pin"]) for r in replies], [(201, pin), (200, pin)])
        self.assertIn("owner.max_follows", self.follow(p, self.new_name(), code=1).stderr)
        self.assertIn("pinfold follow add", p.cli("pin", "add", "/ipns/site.example", code=1).stderr)
        self.assertEqual(p.ask("DELETE", "/v1/follows/site.example", key=p.owner_key("rival")).status, 404)


class Sizes(Following):
    def start(self, *options):
        """A follow of the owner acme with one pinned version, and a webhook for its failures."""
        self.p = self.server(webhooks_allow="127.0.0.1/32")
        self.name, self.receiver = self.new_name(), payments.Receiver(self)
        self.key = self.p.owner_key("acme")
        self.p.cli("webhook", "add", self.receiver.url, "--events", "follow", "--owner", "acme")
        first = self.publish(self.name)
        self.follow(self.p, self.name, "--wait", *options, key=self.key)
        return first

    def failures(self):
        return [payload["data"] for payload in self.receiver.accepted().values()]

    def test_a_version_that_fills_the_quota_can_be_replaced(self):
        self.start()
        self.p.cli("owner", "set", "acme", "--max-bytes", "1000", "--max-pins", "1")
        self.await_pins(self.p, self.publish(self.name, self.put(os.urandom(5000))), key=self.key)
        until(lambda: self.p.ask("POST", "/v1/pins", {"cid": cid_of("more")}, self.key).status > 400, "it is full")
        self.await_pins(self.p, self.publish(self.name), key=self.key)

    def test_a_new_version_prefers_the_node_of_the_last(self):
        self.start()
        [other] = (kubos := servers.Kubos(self.dir / "other", 1)).nodes
        self.addCleanup(kubos.stop)
        worker = Worker(self.dir / "worker", [self.p.url], self.p.owner_key("ops", "worker"), [other.url]).start()
        self.addCleanup(worker.stop)
        self.p.await_nodes(2)
        for _ in range(5):
            self.await_pins(self.p, version := self.publish(self.name), key=self.key)
            self.assertTrue(self.node.pinned(version))

    def test_a_version_above_max_size_is_skipped_and_announced_once(self):
        first = self.start("--max-size", "1KiB")
        self.assertEqual(self.shown(self.p, self.name, self.key)["max_size"], 1024)
        claims_its_size = self.put(os.urandom(5000))
        hides_its_size = self.node.put_node(claims_its_size)
        for n, cid in enumerate((claims_its_size, hides_its_size), 1):
            self.publish(self.name, cid)
            self.assertEqual(self.await_status(self.p, self.name, "refused", self.key, cid)["cid"], first)
            self.await_checks(self.p, self.name, self.key)
            self.await_pins(self.p, first, key=self.key)
            until(lambda n=n: len(self.failures()) == n, "it is announced")
        failure = self.failures()[0]
        self.assertRegex(failure.pop("error"), f"{claims_its_size}: it has 5000 bytes")
        self.assertEqual(failure, {"owner": "acme", "name": self.name, "status": "refused"})
        records = [r for r in audit(self.p) if r["operation"] == f"follow {self.name}"]
        pinned = [r["target"].split()[1] for r in records if r["action"] == "pins:write"]
        self.assertEqual(pinned, [first, hides_its_size])
        self.follow(self.p, self.name, "--max-size", "1MiB", key=self.key)
        self.await_pins(self.p, hides_its_size, key=self.key)
        self.assertEqual(len(self.failures()), 2)


class Crossings(Following):
    def test_an_older_record_is_ignored(self):
        """A second node, which has the first record only, takes the place of the first."""
        p, name = self.server(), self.new_name()
        old = self.publish(name)
        record = self.node.rpc("routing/get", arg=f"/ipns/{name}").json["Extra"]
        self.follow(p, name, "--wait")
        new = self.publish(name)
        self.await_pins(p, new)
        p.stop()
        [stale] = (kubos := servers.Kubos(self.dir / "stale", 1)).nodes
        self.addCleanup(kubos.stop)
        stale.ipfs("config", "Routing.Type", "dhtserver")
        stale.kill()
        stale.boot()
        path = f"/api/v0/routing/put?allow-offline=true&offline=true&arg=/ipns/{name}"
        reply = servers.ask(stale.port, "POST", path, form(base64.b64decode(record)), FORM)
        self.assertEqual(reply.status, 200, reply.body)
        p.command[p.command.index(self.node.url)] = stale.url
        self.await_status(p.start(), name, "older_record")
        self.assertEqual([cid for cid, _ in self.pins(p)], [new], old)
        self.await_counted(p, 'follow_checks_total{result="older_record"}')

    def test_a_restore_holds_removals_and_a_move_carries_the_follow(self):
        # A backup that is taken during a check has the check's lease, which lasts for twice this timeout.
        p, name = self.server(follows_timeout="10s"), self.new_name()
        first = self.publish(name)
        self.follow(p, name, "--wait")
        back_up(p)
        restore(p)
        second = self.publish(name)
        self.await_status(p.start(), name, "held")
        self.await_checks(p, name)
        self.await_pins(p, second, first)
        until(lambda: "outstanding" not in p.cli("drift", "--held-back").stderr, "the node was checked")
        p.cli("drift", "--release")
        self.await_pins(p, second)
        [version] = self.shown(p, name)["versions"]
        p.stop()

        moved = self.server("-moved")
        moved.cli("migrate", "--from-store", str(p.dir))
        self.await_checks(moved, name)
        self.assertEqual(self.await_status(moved, name, "pinned")["versions"], [version])
        self.await_pins(moved, self.publish(name))

    def test_a_wrong_clock_holds_the_follow_until_it_is_corrected(self):
        p, name = self.server(follows_timeout="10s"), self.new_name()
        first = self.publish(name)
        self.follow(p, name, "--wait")
        p.stop()
        second = self.publish(name)
        self.await_status(payments.restart_at(p, time.time() + 365 * 86400), name, "held", error="clock")
        servers.stays(lambda: [cid for cid, _ in self.pins(p)] == [first], "nothing changes", 2)
        self.await_pins(payments.restart_at(p, time.time()), second)

    def test_an_opt_out_covers_existing_versions_and_outlasts_a_change(self):
        port, name = servers.free_port(), self.new_name()
        p, first = self.server(gateway_listen=f"127.0.0.1:{port}"), self.publish(name)

        def statuses(*paths):
            return {servers.ask(port, "GET", path).status for path in (f"/ipns/{name}", *paths)}

        self.follow(p, name, "--meta", "a=b", "--wait")
        until(lambda: statuses(f"/ipfs/{first}") == {200}, "the name is served")
        self.follow(p, name, "--gateway", "off")
        [pin] = p.ask("GET", "/v1/pins").json["pins"]
        self.assertEqual(pin["meta"], {"a": "b", "pinfold.gateway": "off"})
        until(lambda: statuses(f"/ipfs/{first}") == {404}, "the name is not served")
        self.follow(p, name, "--keep", "2")
        self.await_pins(p, second := self.publish(name), first)
        self.await_checks(p, name)
        self.assertEqual(statuses(f"/ipfs/{first}", f"/ipfs/{second}"), {404})
        self.follow(p, name, "--keep", "2", "--gateway", "on")
        self.assertEqual(statuses(f"/ipfs/{first}", f"/ipfs/{second}"), {200})

    def test_a_version_is_found_by_the_name_of_its_follow(self):
        p, name = self.server(), self.new_name()
        cid = self.publish(name, self.put(b"by name"))
        self.assertIn("IPNS name", p.cli("cat", name, code=1).stderr)
        self.follow(p, name, "--wait")
        self.assertEqual(p.cli("cat", name).stdout, "by name")
        self.assertIn(cid, p.cli("pin", "get", name).stdout)

    def test_removing_an_owner_removes_its_follows(self):
        p, name = self.server(), self.new_name()
        self.follow(p, name, key=p.owner_key("acme"))
        p.cli("owner", "rm", "acme")
        self.assertEqual(p.ask("GET", "/v1/follows", key=p.owner_key("acme")).json, {"follows": []})


if __name__ == "__main__":
    servers.main()
