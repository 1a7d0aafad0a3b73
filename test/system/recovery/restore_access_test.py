#!/usr/bin/env python3
"""A restore gives nobody access that was taken away since the backup."""

import json
import os

import servers
from restores import OFFLINE, back_up, restore
from servers import cid_of, until
from tenants import key_id, subject


class Access(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        kubos = servers.Kubos(cls.dir, 1, gateways=True)
        cls.addClassCleanup(kubos.stop)
        cls.node = kubos.nodes[0]

    def setUp(self):
        self.home, self.port = self.dir / self._testMethodName, servers.free_port()
        self.p = servers.Pinfold(self.home, [self.node.url], gateway_listen=f"127.0.0.1:{self.port}",
                                 gateway_public_url="http://gw.test").start()
        self.addCleanup(self.p.kill)
        self.p.await_nodes()

    def file(self):
        path = self.home / os.urandom(4).hex()
        path.write_text(path.name)
        return str(path)

    def add(self, *args):
        return json.loads(self.p.cli("add", self.file(), "--json", "--wait", *args).stdout)

    def served(self, pin):
        return servers.ask(self.port, "GET", f"/ipfs/{pin['cid']}").status

    def listing(self, key, owner=None):
        return self.p.ask("GET", "/v1/pins", key=key, headers={"Pinfold-Owner": owner} if owner else {}).status

    def replace_store(self):
        """The server stays stopped."""
        self.p.kill()
        backup = str(self.home / "backup")
        return self.p.cli("store", "restore", "--replace", backup, "--data", str(self.p.dir), **OFFLINE)

    def start(self):
        self.p.start().await_nodes()

    def test_restrictions_are_carried_over_from_the_replaced_store(self):
        p = self.p
        revoked, rotated, member, demoted, kept = (p.owner_key("acme") for _ in range(5))
        for key, role in ((member, "viewer"), (demoted, "viewer"), (demoted, "pinner")):
            p.cli("role", "add", subject(key), role, "--owner", "other")
        suspended = p.owner_key("suspended")
        public, hidden, removed, banned = self.add(), self.add(), self.add(), self.add("--owner", "banned")
        p.cli("publish", self.file(), "--name", "docs")
        back_up(p)
        p.cli("key", "revoke", key_id(revoked), "--owner", "acme")
        successor = p.cli("key", "rotate", key_id(rotated), "--owner", "acme", "--overlap", "0s").stdout.strip()
        p.cli("role", "rm", subject(member), "viewer", "--owner", "other")
        p.cli("role", "rm", subject(demoted), "pinner", "--owner", "other")
        p.cli("role", "add", subject(kept), "viewer", "--owner", "other")
        p.cli("auth", "revoke", "oidc:company:eve")
        p.cli("owner", "set", "suspended", "--disabled", "true")
        p.cli("owner", "set", "banned", "--gateway", "off")
        p.cli("gateway", "default", "off", "--owner", "acme")
        for pin in (hidden, removed):
            p.cli("pin", "update", pin["id"], "--gateway", "off")
        p.unpin(removed["id"])
        p.cli("publish", "--name", "docs", "--gateway", "off")

        told = self.replace_store().stderr
        self.start()
        self.assertEqual([self.listing(key) for key in (revoked, rotated, successor, kept)], [401, 401, 200, 200])
        self.assertEqual([self.listing(key, "other") for key in (member, demoted, kept)], [403, 200, 403])
        pin, other = {"cid": cid_of("new")}, {"Pinfold-Owner": "other"}
        self.assertEqual(p.ask("POST", "/v1/pins", pin, demoted, other).status, 403)
        self.assertEqual(p.ask("POST", "/v1/pins", pin, suspended).status, 403)
        self.assertEqual([self.served(pin) for pin in (public, hidden, removed, banned)], [200, 404, 404, 404])
        self.assertEqual(p.ask("GET", "/v1/gateway", key=kept).json["default"], "off")
        p.cli("publish", self.file(), "--name", "docs")
        self.assertEqual(p.ask("GET", "/v1/follows/docs").json["site"]["hidden_by"], "opt_out")
        self.assertIn("3 of keys and tokens, 2 of roles, 1 of owners, and 6 of the gateway", told)
        p.cli("store", "check", "--data", str(p.dir))

    def test_without_the_old_store_the_service_is_closed_until_it_is_opened(self):
        p = self.p
        key, metrics, pin = p.owner_key("acme"), p.owner_key("ops", "metrics"), self.add()
        p.cli("publish", self.file(), "--name", "docs")
        site = p.ask("GET", "/v1/follows/docs").json["site"]["url"].removeprefix("http://gw.test")
        back_up(p)
        restore(p)
        self.assertIn("still closed", self.replace_store().stderr, "a second restore does not open it")
        self.start()
        self.assertEqual((self.listing(key), p.ask("GET", "/pins", key=key).status, self.served(pin)), (503, 503, 503))
        self.assertIn("closed after a restore", p.ask("GET", "/v1/pins", key=key).json["detail"])
        admitted = [self.listing(p.key), p.ask("GET", "/metrics", key=metrics).status,
                    p.ask("GET", "/readyz", key="").status, servers.ask(self.port, "GET", site).status]
        self.assertEqual(admitted, [200] * 4)
        p.cli("store", "open")
        self.assertEqual((self.listing(key), self.served(pin)), (200, 200))
        self.assertIn("restored", p.ask("GET", "/v1/status").json)

    def test_a_marked_store_is_closed_until_the_operator_resumes(self):
        key = self.p.owner_key("acme")
        self.p.cli("store", "mark-restored", "--data", str(self.p.dir))
        self.assertEqual(self.listing(key), 503)
        until(lambda: "service_closed" in self.p.ask("GET", "/v1/attention").body.decode(), "it is an item")
        self.p.cli("resume", "--yes")
        self.assertEqual(self.listing(key), 200)


if __name__ == "__main__":
    servers.main()
