#!/usr/bin/env python3
"""Whether a new pin is published: the default of the server and of its owner."""

import json
import os

import servers
from servers import cid_of, until

OFF = {"pinfold.gateway": "off"}


class Defaults(servers.Story):
    def serve(self, **options):
        self.p = servers.Pinfold(
            self.dir / self._testMethodName, [self.fake().url], gateway_public_url="http://gw.test", **options
        ).start()
        self.addCleanup(self.p.stop)
        self.key, self.admin_key = self.p.owner_key("acme"), self.p.owner_key("acme")
        self.p.cli("role", "add", "key:" + self.admin_key.split("_")[2], "owner-admin", "--owner", "acme")

    def cli(self, *args, **more):
        return self.p.cli(*args, PINFOLD_KEY=self.key, **more)

    def add(self, *args):
        return json.loads(self.cli("pin", "add", cid_of(os.urandom(8)), "--json", *args).stdout)["id"]

    def is_published(self, pin_id):
        pin = self.p.ask("GET", f"/v1/pins/{pin_id}", key=self.key).json
        self.assertNotEqual("url" in pin, OFF.items() <= pin.get("meta", {}).items())
        return "url" in pin

    def set_default(self, value):
        return self.p.cli("gateway", "default", value, PINFOLD_KEY=self.admin_key).stdout

    def test_the_default_of_the_server_applies_to_every_api(self):
        self.serve(gateway_default="off")
        psa = self.p.ask("POST", "/pins", {"cid": cid_of("psa"), "meta": {"a": "b"}}, self.key).json["requestid"]
        self.cli("pin", "add", "-", stdin=cid_of("bulk") + "\n")
        [bulk] = self.p.ask("GET", "/v1/pins", key=self.key, cid=cid_of("bulk")).json["pins"]
        self.assertEqual([self.is_published(pin) for pin in (self.add(), psa, bulk["id"])], [False] * 3)
        self.assertTrue(self.is_published(self.add("--gateway", "on")))
        self.assertRegex(self.cli("gateway", "default").stdout, r"DEFAULT +off\nFROM SERVER +(yes|true)")
        self.assertRegex(self.set_default("on"), r"DEFAULT +on\nFROM SERVER +(no|false)")
        self.assertTrue(self.is_published(self.add()))
        self.assertRegex(self.set_default("server"), r"DEFAULT +off\nFROM SERVER +(yes|true)")
        self.assertFalse(self.is_published(self.add()))

    def test_a_change_of_the_default_changes_no_existing_pin(self):
        self.serve()
        public, replaced, removed = self.add(), self.add(), self.add()
        self.cli("pin", "rm", removed)
        self.cli("gateway", "default", "off", code=1)
        self.set_default("off")
        private = self.add()
        self.cli("pin", "update", public, "--name", "renamed")
        self.cli("pin", "restore", removed)
        replacement = self.p.ask("POST", f"/v1/pins/{replaced}/replace", {"cid": cid_of("next")}, self.key).json["id"]
        pins = {pin["id"] for pin in self.p.ask("GET", "/v1/pins", key=self.key).json["pins"]}
        [restored] = pins - {public, replacement, private}
        self.assertEqual([self.is_published(pin) for pin in (public, replacement, restored)], [True] * 3)
        self.assertIn("url", self.p.ask("POST", "/v1/pins", {"cid": cid_of("of another owner")}).json)
        self.set_default("on")
        self.assertFalse(self.is_published(private))
        self.cli("pin", "update", private, "--gateway", "on")
        self.assertTrue(self.is_published(private))

    def test_a_repeated_call_is_replayed_after_the_default_has_changed(self):
        def create():
            return self.p.ask("POST", "/v1/pins", {"cid": cid_of("once")}, self.key, {"Idempotency-Key": "k"}).json

        self.serve()
        first = create()
        self.set_default("off")
        self.assertEqual(create()["id"], first["id"])

    def test_a_follow_takes_the_default_when_it_is_first_added(self):
        def follow(name):
            return json.loads(self.cli("follow", "add", name, "--json").stdout)["pin"].get("meta")

        self.serve()
        self.assertIsNone(follow("public.example"))
        self.set_default("off")
        self.assertEqual((follow("public.example"), follow("private.example")), (None, OFF))

    def test_a_migrated_pin_takes_the_default(self):
        self.serve(gateway_default="off")
        listing = self.dir / "cids.txt"
        listing.write_text(cid_of("migrated") + "\n")
        self.p.cli("migrate", str(listing), "--owner", "acme")
        [pin] = until(lambda: self.p.ask("GET", "/v1/pins", key=self.key).json["pins"], "it is imported")
        self.assertFalse(self.is_published(pin["id"]))

    def test_gateway_on_warns_under_a_ban(self):
        self.serve()
        pin = self.add()
        commands = (("pin", "add", cid_of("banned")), ("pin", "update", pin), ("follow", "add", "a.example"))
        self.assertNotIn("owner set", self.cli(*commands[0], "--gateway", "on").stderr)
        self.p.cli("owner", "set", "acme", "--gateway", "off")
        for command in commands:
            self.assertIn("pinfold owner set acme --gateway on", self.cli(*command, "--gateway", "on").stderr)
        self.assertIn("pinfold owner set acme --gateway on", self.cli("gateway", "default").stderr)
        self.assertNotIn("url", self.p.ask("GET", f"/v1/pins/{pin}", key=self.key).json)


if __name__ == "__main__":
    servers.main()
