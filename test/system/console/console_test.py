#!/usr/bin/env python3
"""The server's side of the web console: files, security headers, the cookie and one-time links."""
import concurrent.futures
import contextlib
import http.client
import http.cookies
import json
import re
import urllib.parse

import servers
from distributed import Member
from identity import totp
from servers import Pinfold, cid_of

CONSOLE = {"Pinfold-Console": "1"}
BROWSER = {"Accept": "text/html,application/xhtml+xml,*/*;q=0.8"}


def cookie_of(reply):
    return http.cookies.SimpleCookie(reply.headers["Set-Cookie"])["pinfold_session"]


def link_token(p, **env):
    url = urllib.parse.urlsplit(p.cli("console", **env).stdout.strip())
    return url.fragment.removeprefix("/sign-in?token=")


def redeem(p, token, **fields):
    return p.ask("POST", "/v1/auth/redeem", {"token": token, **fields}, key="")


class Console(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.p = Pinfold(cls.dir, [servers.FakeKubo().url]).start()

    def anonymous(self, method, path, headers, body=None):
        return self.p.ask(method, path, body, key="", headers=headers)

    def sign_in(self):
        value = cookie_of(self.p.ask("POST", "/v1/sessions", headers=CONSOLE)).value
        return {"Cookie": f"other=1; pinfold_session={value}; last=2"}

    def test_only_browsers_get_the_page(self):
        page = self.anonymous("GET", "/", BROWSER)
        self.assertEqual((page.status, page.headers.get_content_type()), (200, "text/html"))
        for headers in ({}, {"Accept": "*/*"}, {"Accept": "application/json"}):
            reply = self.anonymous("GET", "/", headers)
            self.assertEqual((reply.status, reply.body), (404, self.anonymous("GET", "/nothing", headers).body))
        self.assertIn(f"web console at {self.p.url}/", self.p.log.read_text())

    def test_every_file_is_served_under_a_strict_policy(self):
        files = [path for path in (servers.ROOT / "web").iterdir() if path.suffix in (".js", ".css", ".html", ".svg")]
        self.assertGreater(len(files), 10)
        for path in files:
            reply = self.anonymous("GET", f"/console/{path.name}", {})
            self.assertEqual(reply.body, path.read_bytes(), f"is {path.name} in web/meson.build?")
            policy = reply.headers["Content-Security-Policy"]
            self.assertIn("default-src 'none'", policy)
            self.assertIn("frame-ancestors 'none'", policy)
            self.assertEqual(set(re.findall(r"(?<=[^;] )[^ ;]+", policy)), {"'none'", "'self'", "'script'"})
            self.assertEqual(reply.headers["X-Content-Type-Options"], "nosniff")
        library = self.anonymous("GET", "/console/chart.min.js", {})
        self.assertIn(b"Chart.js", library.body[:100])
        for etag, status in ((library.headers["ETag"], 304), (reply.headers["ETag"], 200)):
            self.assertEqual(self.anonymous("GET", "/console/chart.min.js", {"If-None-Match": etag}).status, status)
        self.assertEqual(self.anonymous("GET", "/console/..%2Fadmin.key", {}).status, 404)

    def test_scripts_never_see_the_session_token(self):
        reply = self.p.ask("POST", "/v1/sessions", headers=CONSOLE)
        cookie = cookie_of(reply)
        self.assertNotIn("token", reply.json)
        self.assertEqual([cookie[name] for name in ("httponly", "samesite", "secure")], [True, "Strict", ""])
        proxied = self.p.ask("POST", "/v1/sessions", headers=CONSOLE | {"Origin": "https://pins.example.com"})
        self.assertTrue(cookie_of(proxied)["secure"])
        self.assertNotIn("Set-Cookie", self.p.ask("POST", "/v1/sessions").headers)

    def test_another_origin_cannot_use_the_cookie(self):
        cookie, pin = self.sign_in(), {"cid": cid_of("csrf")}
        for headers in ({}, CONSOLE | {"Sec-Fetch-Site": "cross-site"}, CONSOLE | {"Sec-Fetch-Site": "same-site"}):
            self.assertEqual(self.anonymous("POST", "/v1/pins", cookie | headers, pin).status, 401, headers)
        self.assertEqual(self.anonymous("POST", "/v1/pins", cookie | CONSOLE, pin).status, 202)
        preflight = self.anonymous("OPTIONS", "/v1/pins", {"Origin": "https://other.example.com"}).headers
        self.assertNotIn("pinfold-console", preflight["Access-Control-Allow-Headers"].lower())
        self.assertNotIn("Access-Control-Allow-Credentials", preflight)

    def test_the_cookie_holds_only_sessions(self):
        for cookie in (f"pinfold_session={self.p.key}", "pinfold_session", "pinfold_session=", ";;=;"):
            self.assertEqual(self.anonymous("GET", "/v1/status", CONSOLE | {"Cookie": cookie}).status, 401, cookie)

    def test_signing_out_ends_the_session_and_deletes_the_cookie(self):
        headers = self.sign_in() | CONSOLE
        self.assertEqual(cookie_of(self.anonymous("DELETE", "/v1/sessions/current", headers))["max-age"], "0")
        self.assertEqual(self.anonymous("GET", "/v1/status", headers).status, 401)

    def test_an_event_stream_can_begin_with_recent_changes(self):
        key = self.p.owner_key("watcher")
        pin = self.p.pin(cid_of("recent"), key)
        servers.until(lambda: self.p.status(pin, key) == "pinned", "it is pinned")
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.p.port, timeout=60)) as connection:
            connection.request("GET", "/v1/events?recent=true",
                               headers={"Authorization": f"Bearer {key}", "Accept": "application/x-ndjson"})
            stream = connection.getresponse()
            ready, first = (json.loads(stream.readline()) for _ in range(2))
        self.assertEqual((ready["type"], first.get("id"), first.get("status")), ("ready", pin, "queued"))
        self.assertEqual(self.p.ask("GET", "/v1/events", recent="yes").status, 400)

    def test_a_link_has_the_permissions_of_its_creator(self):
        token = link_token(self.p, PINFOLD_KEY=self.p.owner_key("acme", "read"))
        self.assertEqual(self.p.ask("GET", "/v1/status", key=token).status, 401)
        who = self.p.ask("GET", "/v1/auth/whoami", key=redeem(self.p, token).json["token"]).json
        self.assertEqual((who["owner"], who["roles"]), ("acme", ["viewer"]))
        self.assertEqual([redeem(self.p, other).status for other in (token, "", "0" * 64)], [401] * 3)

    def test_a_link_ends_with_the_key_or_session_that_created_it(self):
        key = self.p.ask("POST", "/v1/keys", {"scope": "read"}).json
        session = self.p.ask("POST", "/v1/sessions").json
        tokens = [link_token(self.p, PINFOLD_KEY=credential) for credential in (key["key"], session["token"])]
        self.p.ask("DELETE", f"/v1/keys/{key['id']}")
        self.p.ask("DELETE", f"/v1/sessions/{session['id']}")
        self.assertEqual([redeem(self.p, token).status for token in tokens], [401, 401])

    def test_a_link_expires(self):
        key = self.p.ask("POST", "/v1/keys", {"scope": "read", "ttl": "4m"}).json
        self.assertEqual(self.p.ask("POST", "/v1/auth/links", key=key["key"]).json["expires"], key["expires"])
        later = self.p.ask("POST", "/v1/auth/links").json["expires"]
        limit = self.p.ask("POST", "/v1/keys", {"scope": "read", "ttl": "5m"}).json["expires"]
        self.assertTrue(key["expires"] < later <= limit)

    def test_a_link_does_not_bypass_totp(self):
        key = self.p.owner_key("careful")
        secret = self.p.ask("POST", "/v1/auth/totp", key=key).json["secret"]
        codes = self.p.ask("POST", "/v1/auth/totp/confirm", {"code": totp(secret)}, key).json["recovery_codes"]
        token = link_token(self.p, PINFOLD_KEY=key)
        for fields in ({}, {"code": "wrong"}):
            self.assertEqual(redeem(self.p, token, **fields).json["code"], "step_up_required")
        self.assertTrue(redeem(self.p, token, code=codes[0]).json["second_factor"])

    def test_a_link_works_once_among_several_servers(self):
        scylla = servers.FakeScylla("--nodes", 1)
        self.addCleanup(scylla.stop)
        store = {"scylla_hosts": "127.0.0.1", "scylla_port": scylla.port,
                 "scylla_replication": "{'class': 'SimpleStrategy', 'replication_factor': 1}"}
        first = Member(self.dir / "first", **store).start()
        second = Member(self.dir / "second", first, **store).start()
        self.addCleanup(first.kill)
        self.addCleanup(second.kill)
        self.assertEqual(redeem(second, link_token(first)).status, 201)
        token = link_token(first)
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            statuses = pool.map(lambda p: redeem(p, token).status, [first, second] * 3)
        self.assertEqual(sorted(statuses), [201] + [401] * 5)


if __name__ == "__main__":
    servers.main()
