#!/usr/bin/env python3
"""The gateway's cache of replies."""

import os

import servers
from gateways import Gateway, summary
from servers import cid_of, until


class Cache(Gateway):
    options = {"gateway_domain": "gw.test", "gateway_requests_per_second": "0"}

    def upload(self, *args, zone="remote"):
        self.files = {name: os.urandom(20).hex().encode() for name in ("index.html", "sub/a.css", "page.html")}
        self.files |= {"medium": os.urandom(400_000), "large": os.urandom(600_000)}
        self.files["_redirects"] = b"/app /medium 200\n#" + self.files["index.html"]
        top = self.fresh()
        (top / "sub").mkdir(parents=True)
        for name, data in self.files.items():
            (top / name).write_bytes(data)
        self.pin = self.add(top, "--zone", zone, "--cid-version", "1", *args)

    def get(self, path, **headers):
        return self.ask(path, Host=f"{self.pin['cid']}.ipfs.gw.test", **headers)

    def is_hit(self, path, **headers):
        before = self.metric("gateway_cache_hits_total")
        self.get(path, **headers)
        return self.metric("gateway_cache_hits_total") > before

    def warm(self, path, **headers):
        until(lambda: self.is_hit(path, **headers), f"{path} is cached")

    def test_a_cached_reply_equals_the_first_one(self):
        self.upload()
        unchanged = {"If_None_Match": self.get("/sub/a.css").headers["Etag"]}
        for path, headers in (("/", {}), ("/medium", {}), ("/app", {}), ("/page", {}), ("/sub/a.css", unchanged),
                              ("/medium?filename=a.txt", {})):
            first = summary(self.get(path, **headers))
            self.warm(path, **headers)
            self.assertEqual(summary(self.get(path, **headers)), first)
        self.assertEqual(self.get("/sub/a.css").status, 200)
        self.assertEqual(self.get("/medium", Range="bytes=5-9").body, self.files["medium"][5:10])
        self.assertLess(len(self.get("/medium", Accept="application/vnd.ipld.raw").body), 1000)
        self.assertEqual(self.ask(f"/ipfs/{self.pin['cid']}/app").status, 404, "rules apply only on an own origin")
        self.assertEqual([self.is_hit("/large") for _ in range(2)], [False] * 2)

    def test_a_deny_entry_applies_to_the_next_request(self):
        self.upload()
        folder = self.get("/sub/a.css").headers["X-Ipfs-Roots"].split(",")[1]
        index, rules, page = (cid_of(self.files[name]) for name in ("index.html", "_redirects", "page.html"))
        for path, cid, status in (("/", index, 410), ("/sub/a.css", folder, 410), ("/page", page, 410),
                                  ("/app", rules, 404), ("/medium", self.pin["cid"], 410)):
            self.warm(path)
            self.deny(cid)
            self.assertEqual(self.get(path).status, status, path)

    def test_a_removal_an_opt_out_and_a_ban_apply_to_cached_replies(self):
        for command in ("pin rm ID --owner a", "pin update ID --gateway off --owner a", "owner set a --gateway off"):
            self.upload("--owner", "a")
            self.warm("/")
            self.p.cli(*command.replace("ID", self.pin["id"]).split())
            until(lambda: self.get("/large").status == 404, "an uncached file is refused")
            self.assertEqual(self.get("/").status, 404, command)

    def test_cached_replies_count_towards_the_cap(self):
        self.upload("--owner", "capped")
        self.warm("/")
        self.warm("/medium")
        self.p.cli("owner", "set", "capped", "--max-traffic", "4MB")
        until(lambda: self.get("/medium").status == 429, "the cap is reached")


if __name__ == "__main__":
    servers.main()
