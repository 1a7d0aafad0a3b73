#!/usr/bin/env python3
"""The command line refuses a server with a lower protocol number before it sends a change."""

import servers
from cli_faults import FaultyProxy
from servers import cid_of

PROBE = "GET /v1/auth/methods"


def without_number(headers):
    return {name: value for name, value in headers.items() if name != "Pinfold-Protocol"}


class Protocol(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.p = servers.Pinfold(cls.dir, [servers.FakeKubo().url]).start()
        cls.addClassCleanup(cls.p.stop)
        cls.number = int(cls.p.ask("GET", "/healthz").headers["Pinfold-Protocol"])
        cls.pin = cls.p.ask("POST", "/v1/pins", {"cid": cid_of("kept"), "tags": ["a"]}).json["id"]

    def through(self, *args, code, fault=lambda *_: None, rewrite=lambda headers: headers):
        self.proxy = FaultyProxy(self)
        self.proxy.reset(self.p.port, fault, rewrite)
        return self.p.cli(*map(str, args), code=code, stdin=cid_of("listed"), PINFOLD_SERVER=self.proxy.url)

    def changes(self):
        return [request for request in self.proxy.requests if not request.startswith("GET ")]

    def test_each_kind_of_request_refuses_a_server_without_a_number(self):
        for args in (["status"], ["pin", "ls", "--lost"], ["pin", "get", "unknown"], ["cat", self.pin],
                     ["drift", "--foreign"], ["store", "backup", self.dir / "backup"],
                     ["pin", "rm", self.pin, self.pin], ["pin", "rm", "--tag", "a", "--yes"],
                     ["pin", "add", cid_of("new")], ["pin", "add", "-"], ["add", __file__, servers.__file__],
                     ["migrate", "-"], ["key", "create"]):
            with self.subTest(args):
                out = self.through(*args, code=1, rewrite=without_number)
                self.assertEqual((out.stdout, self.changes()), ("", []))
                self.assertEqual(out.stderr.count("too old"), 1, out.stderr)
                self.assertRegex(out.stderr, f"protocol 0, .* protocol {self.number}.\nUpgrade and restart the server")
        self.assertFalse((self.dir / "backup").exists())

    def test_a_newer_server_is_used(self):
        self.through("pin", "update", self.pin, "--name", "a", code=0,
                     rewrite=lambda headers: headers | {"Pinfold-Protocol": self.number + 1})
        self.assertEqual(self.changes(), [f"PATCH /v1/pins/{self.pin}"])

    def test_only_a_command_that_starts_with_a_change_makes_another_request(self):
        for args, probes in ((["pin", "ls"], 0), (["pin", "retry", cid_of("kept")], 0),
                             (["pin", "retry", self.pin, self.pin], 1)):
            self.through(*args, code=0)
            self.assertEqual(self.proxy.requests.count(PROBE), probes, args)

    def test_the_error_page_of_a_proxy_is_not_an_old_server(self):
        outage = 503, {"Content-Type": "application/problem+json"}, b'{"title": "no upstream"}'
        self.through("pin", "retry", self.pin, code=0, fault=lambda *_: len(self.proxy.requests) == 1 and outage)
        self.assertEqual(self.proxy.requests[:2], [PROBE, PROBE])
        for status in (200, 403, 404):
            page = status, {"Content-Type": "text/html"}, b"<h1>Sign in</h1>"
            said = self.through("pin", "rm", self.pin, code=1, fault=lambda *_, page=page: page).stderr
            self.assertIn("did not come from a Pinfold server", said)
            self.assertNotIn("too old", said)
            self.assertEqual(self.changes(), [])


if __name__ == "__main__":
    servers.main()
