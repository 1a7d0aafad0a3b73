"""Upload links on real Kubo."""

import concurrent.futures
import http.client
import os

import servers
from developers import Application, post
from distributed import two_servers
from restores import back_up, restore
from servers import until
from tenants import key_id
from uploads import FILE, FORM, MIB, form


class Links(Application):
    def link(self, **fields):
        return self.p.ask("POST", "/v1/upload-links", fields, self.key).json["path"]

    def begin(self, link):
        """Sends all but the end of an upload, until the node has blocks.  Returns the connection and the rest."""
        body, blocks = form([("f", FILE, os.urandom(30 * MIB))]), self.node.rpc("refs/local").body
        connection = http.client.HTTPConnection("127.0.0.1", self.p.port, timeout=servers.PATIENCE)
        self.addCleanup(connection.close)
        connection.request("POST", link, body[:-9], FORM | {"Content-Length": str(len(body))})
        until(lambda: len(self.node.rpc("refs/local").body) > len(blocks), "the upload runs")
        return connection, body[-9:]

    def test_each_use_makes_one_pin_with_the_fixed_settings(self):
        made = self.cli("link", "--upload", "--uses", 2, "--max-size", "1KiB", "--ttl", "1h", "--tag", "in")
        self.assertRegex(made.stderr, r"takes 2 uploads of up to 1.*KiB, and ends at 20")
        link = made.stdout.strip().removeprefix(self.p.url)
        one, two = post(self.p, link, a=b"1").json, post(self.p, link, a=b"2", b=b"3").json
        self.assertEqual(set(one), {"id", "cid", "size", "url"})
        self.assertEqual((self.served(one["url"]), self.served(two["url"] + "/b")), (b"1", b"3"))
        self.assertIn("used up", post(self.p, link, a=b"4").json["detail"])
        self.assertEqual([(pin["id"], pin["tags"], "expires" in pin) for pin in self.own_pins()],
                         [(two["id"], ["in"], False), (one["id"], ["in"], False)])
        self.assertEqual(self.served(post(self.p, self.link(wrap=True), a=b"5").json["url"] + "/a"), b"5")
        self.assertIn("The link ends at", self.cli("link", one["id"]).stderr)
        until(lambda: "used up" in self.p.ask("GET", "/v1/audit", all_owners="true").body.decode(), "it is recorded")
        self.assertNotIn(link[20:60].encode(), self.p.ask("GET", "/v1/audit", all_owners="true").body)

    def test_a_refused_upload_costs_no_use(self):
        link = self.link(max_size=10)
        self.assertEqual(post(self.p, link, a=b"123456", b=b"78901").status, 413)
        self.assertEqual(post(self.p, link).status, 400)
        for query in ("format=car", "replace=" + "0" * 26, "name=x", "publish=site"):
            self.assertEqual(post(self.p, f"{link}?{query}", a=b"1").status, 400)
        car = {"Content-Type": "application/vnd.ipld.car"}
        self.assertEqual(self.p.ask("POST", link, key="", raw=servers.car_of(b"1"), headers=car).status, 415)
        owner = {"Pinfold-Owner": self.owner}
        self.p.ask("PUT", "/v1/policy", {"allow_cids": [servers.cid_of("other")]}, headers=owner)
        self.assertEqual(post(self.p, link, a=b"1").status, 403)
        self.p.ask("PUT", "/v1/policy", {}, headers=owner)
        self.assertEqual(post(self.p, link, a=b"1234567890").status, 201)

    def test_an_empty_file_input_and_a_text_field_are_no_upload(self):
        link = self.link()
        text = b'--b\r\nContent-Disposition: form-data; name="file"\r\n\r\nundefined\r\n--b--\r\n'
        self.assertIn("no file", post(self.p, link, **{"": b""}).json["detail"])
        self.assertIn("no file", self.p.ask("POST", link, key="", raw=text, headers=FORM).json["detail"])
        self.assertEqual(post(self.p, link, empty=b"").status, 201)

    def test_text_fields_are_ignored_and_set_nothing(self):
        field = b'--b\r\nContent-Disposition: form-data; name="name"\r\n\r\nchosen by the browser\r\n'
        raw = field + form([("a", FILE, b"1")]).replace(b"--b--", field + b"--b--")
        reply = self.p.ask("POST", self.link(max_size=1), key="", raw=raw, headers=FORM)
        self.assertEqual(self.served(reply.json["url"]), b"1")
        self.assertEqual([pin.get("name", "") for pin in self.own_pins()], [""])

    def test_names_and_directories_have_a_small_allowance(self):
        link = self.link(max_size=1000)
        for names in ([f"{n:0200}" for n in range(2000)], [f"{n}/" + "d/" * 20 + "f" for n in range(400)]):
            raw = form((name, FILE, b"") for name in names).replace(b"%2F", b"/")
            self.assertEqual(self.p.ask("POST", link, key="", raw=raw, headers=FORM).status, 413)
        self.assertEqual(post(self.p, link, **{f"photo {n}.jpg": b"1" for n in range(1000)}).status, 201)

    def test_failed_uploads_are_bounded(self):
        link = self.link(max_size=8 * MIB)
        for _ in range(7):
            self.assertEqual(post(self.p, link, a=bytes(8 * MIB + 1)).status, 413)
        self.assertIn("too many failed", post(self.p, link, a=b"1").json["detail"])

    def test_a_stalled_upload_holds_no_use_and_cannot_exceed_the_count(self):
        link = self.link()
        connection, rest = self.begin(link)
        self.assertEqual(post(self.p, link, a=b"quick").status, 201)
        pinned = self.node.pins()
        connection.send(rest)
        self.assertEqual((connection.getresponse().status, len(self.own_pins()), self.node.pins()), (404, 1, pinned))

    def test_a_link_ends_with_its_key_also_during_an_upload(self):
        link = self.link(uses=5)
        connection, rest = self.begin(link)
        self.cli("key", "revoke", key_id(self.key))
        connection.send(rest)
        self.assertEqual((connection.getresponse().status, post(self.p, link, a=b"1").status), (401, 404))

    def test_bad_limits_and_settings_are_refused_at_creation(self):
        for bad in ({"ttl": "8d"}, {"uses": 0}, {"max_size": 2**52}, {"pin": {"cid": "a"}}, {"pin": {"replicas": 0}}):
            self.assertEqual(self.p.ask("POST", "/v1/upload-links", bad, self.key).status, 400, bad)
        for args in ((), ("--upload", "ref"), ("ref", "--uses", "2")):
            self.cli("link", *args, code=2)


class Servers(servers.Story):
    def kubo(self):
        kubos = servers.Kubos(self.dir / self._testMethodName, 1)
        self.addCleanup(kubos.stop)
        return kubos.nodes[0]

    def test_the_count_holds_with_two_servers(self):
        scylla = servers.FakeScylla("--nodes", "1")
        self.addCleanup(scylla.stop)
        processes = two_servers(self.dir, [self.kubo()], scylla)
        for process in processes:
            self.addCleanup(process.kill)
        link = processes[0].ask("POST", "/v1/upload-links", {"uses": 3}).json["path"]
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            statuses = pool.map(lambda n: post(processes[n % 2], link, a=bytes([n])).status, range(8))
        self.assertEqual(sorted(statuses), [201] * 3 + [404] * 5)
        self.assertEqual(len(processes[1].ask("GET", "/v1/pins").json["pins"]), 3)

    def test_a_restore_gives_no_use_back(self):
        p = servers.Pinfold(self.dir / "restored", [self.kubo().url]).start()
        self.addCleanup(p.kill)
        p.await_nodes()
        link = p.ask("POST", "/v1/upload-links").json["path"]
        back_up(p)
        self.assertEqual(post(p, link, a=b"1").status, 201)
        restore(p)
        p.start().cli("resume", "--yes")
        self.assertEqual(post(p, link, a=b"2").status, 404)


if __name__ == "__main__":
    servers.main()
