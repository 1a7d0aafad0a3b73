#!/usr/bin/env python3
"""A gateway that is turned on later serves none of the earlier pins until they are published."""

import json
import os

import servers
from servers import until


class Later(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        kubos = servers.Kubos(cls.dir, 1, gateways=True)
        cls.addClassCleanup(kubos.stop)
        cls.node = kubos.nodes[0]

    def setUp(self):
        self.home, self.port = self.dir / self._testMethodName, servers.free_port()
        self.gateway = {"gateway_listen": f"127.0.0.1:{self.port}", "gateway_public_url": "http://gw.test"}
        self.serve("first")

    def serve(self, name, **options):
        self.p = servers.Pinfold(self.home / name, [self.node.url], **options).start()
        self.addCleanup(self.p.kill)
        self.p.await_nodes()

    def restart(self, **options):
        self.p.stop()
        self.serve("first", **options)

    def file(self):
        path = self.home / os.urandom(4).hex()
        path.write_text(path.name)
        return str(path)

    def add(self, *args):
        return json.loads(self.p.cli("add", self.file(), "--json", "--wait", *args).stdout)

    def served(self, *pins):
        statuses = [servers.ask(self.port, "GET", f"/ipfs/{pin['cid']}").status for pin in pins]
        self.assertLessEqual(set(statuses), {200, 404})
        return [status == 200 for status in statuses]

    def get(self, pin):
        return json.loads(self.p.cli("pin", "get", pin["cid"], "--json").stdout)

    def await_pinned(self, *pins):
        until(lambda: all(self.get(pin)["status"] == "pinned" for pin in pins), "they are pinned")

    def test_earlier_pins_stay_off_until_they_are_published(self):
        single, chosen, refused = self.add("--meta", "a=b"), self.add("--gateway", "on"), self.add("--gateway", "off")
        tagged, other = self.add("--owner", "acme", "--tag", "web"), self.add("--owner", "acme")
        self.assertEqual((single["meta"], single.get("gateway")), ({"a": "b"}, None))
        self.p.cli("publish", self.file(), "--name", "docs")
        self.restart(**self.gateway)
        self.assertEqual(self.served(single, tagged, other, refused), [False] * 4)
        self.assertEqual(self.served(chosen, self.add()), [True, True])
        site = self.p.ask("GET", "/v1/follows/docs").json["site"]["url"].removeprefix("http://gw.test")
        self.assertEqual(servers.ask(self.port, "GET", site).status, 200)
        self.assertEqual((self.get(single)["gateway"], self.get(single).get("url")), ("off", None))
        self.assertIn("pinfold gateway publish", self.p.log.read_text())

        self.p.cli("pin", "update", single["id"], "--gateway", "on")
        self.assertEqual(self.get(single)["meta"], {"a": "b", "pinfold.gateway": "on"})
        self.p.ask("PATCH", f"/v1/pins/{single['id']}", {"meta": {"c": "d"}})
        self.assertIn("To publish 2 pins, add --yes", self.p.cli("gateway", "publish", "--all-owners", code=1).stderr)
        self.p.cli("gateway", "publish", "--tag", "web", "--yes", PINFOLD_KEY=self.p.owner_key("acme"))
        self.assertEqual(self.served(single, tagged, other), [True, True, False])
        self.p.cli("gateway", "publish", "--all-owners", "--yes")
        self.assertEqual(self.served(other, refused), [True, False])

    def test_a_pause_of_the_gateway_hides_only_the_pins_of_that_pause(self):
        self.restart(**self.gateway)
        before = self.add()
        self.restart()
        during = self.add()
        self.restart(**self.gateway)
        self.assertEqual(self.served(before, during), [True, False])

    def test_neither_a_replacement_nor_an_undo_publishes(self):
        replaced, removed = self.add(), self.add()
        self.restart(**self.gateway)
        self.p.cli("pin", "rm", removed["id"])
        self.p.cli("pin", "restore", removed["id"])
        successor = {"cid": self.node.put_block(b"the next version")}
        self.p.ask("POST", f"/pins/{replaced['id']}", successor)
        self.await_pinned(removed, successor)
        self.assertEqual(self.served(removed, successor), [False, False])

    def test_a_move_to_a_server_with_a_gateway_does_not_publish(self):
        private, chosen, source = self.add(), self.add("--gateway", "on"), self.p
        source.stop()
        self.serve("second", **self.gateway)
        self.p.cli("migrate", "--from-store", str(source.dir))
        self.await_pinned(private, chosen)
        self.assertEqual(self.served(private, chosen), [False, True])


if __name__ == "__main__":
    servers.main()
