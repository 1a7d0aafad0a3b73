"""Commands on pins that share a name, or that have replaced each other."""

import json
import ssl
import subprocess

import servers
from developers import Application
from servers import until
from uploads import OpenUpload


class Names(Application):
    def deploy(self, text):
        made = self.cli("add", self.write("f", text), "--replace", "site", "--create", "--wait", "--json")
        until(lambda: "kept" not in self.cli("pin", "get", "site", "--json").stdout, "the old version is released")
        return json.loads(made.stdout)

    def test_a_name_in_use_is_reported(self):
        self.assertNotIn("in use", self.cli("add", self.write("f", "1"), "--name", "photos").stderr)
        self.assertRegex(self.cli("add", self.write("f", "2"), "--name", "photos").stderr, "in use.*--replace")
        for command in (("pin", "rm"), ("add", self.home / "f", "--replace")):
            listed = self.cli(*command, "photos", code=1).stderr
            for pin in self.own_pins():
                self.assertRegex(listed, rf"{pin['id']}.*{pin['created'][:19]}.*{pin['size']}.*\s+{pin['cid']}")

    def test_the_first_deploy_needs_create(self):
        self.assertIn("--create", self.cli("add", self.write("f", "0"), "--replace", "site", code=1).stderr)
        for text in "12":
            self.deploy(text)
            self.assertEqual(self.cli("cat", "site").stdout, text)

    def test_the_loser_of_a_race_is_told_why(self):
        slow = OpenUpload(self.p, self.key, replace=self.deploy("1")["id"])
        slow.reach([self.node])
        self.deploy("2")
        self.assertRaisesRegex(AssertionError, "was replaced or removed meanwhile", slow.finish)

    def test_restore_can_take_the_place_of_the_successor(self):
        first, *_ = [self.deploy(text) for text in "123"]
        for ref, text in (("site", "2"), (first["id"], "1"), (first["id"], "1")):
            self.cli("pin", "restore", ref, "--replace")
            self.assertEqual((self.cli("cat", "site").stdout, len(self.own_pins())), (text, 1))

    def test_restore_replaces_only_a_successor_and_keeps_its_own_expiry(self):
        first = self.deploy("1")
        for old, new in (("site", "v2"), ("v2", "v3")):
            self.cli("add", self.write("f", new), "--replace", old, "--name", new, "--ttl", "9d", "--wait")
        unrelated = self.cli("add", "-Q", self.write("f", "other"), "--name", "site").stdout.strip()
        self.cli("pin", "restore", first["id"], "--replace")
        self.assertEqual([(pin["cid"], pin.get("expires")) for pin in self.own_pins()],
                         [(first["cid"], None), (unrelated, None)])

    def test_two_first_deploys_leave_one_pin(self):
        command = [servers.PROGRAM, "add", "-Q", "-", "--replace", "site", "--create"]
        with subprocess.Popen(command, env=self.p.env(PINFOLD_KEY=self.key), stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, text=True) as slow:
            slow.stdin.write("x" * 2**21)  # returns once the upload reads it
            self.deploy("1")
            cid = slow.communicate()[0].strip()
        self.assertEqual((slow.returncode, [pin["cid"] for pin in self.own_pins()]), (0, [cid]))

    def test_a_plain_restore_says_that_both_are_pinned(self):
        _, new = [self.deploy(text) for text in "12"]
        self.assertRegex(self.cli("pin", "restore", "site").stderr, f"Both versions.*pin rm {new['id']}")
        self.assertIn(f"pin rm {new['id']}", self.cli("pin", "restore", "site", "--replace", code=1).stderr)


class Login(servers.Story):
    def test_signing_in_again_reuses_the_server_and_its_ca(self):
        cert, key = servers.self_signed(self.dir)
        p = servers.Pinfold(self.dir, [self.fake().url], tls_cert_file=str(cert), tls_key_file=str(key))
        p.url, p.context = p.url.replace("http", "https"), ssl.create_default_context(cafile=cert)
        p.start()
        self.addCleanup(p.stop)
        laptop = {"PINFOLD_SERVER": None, "PINFOLD_KEY": None, "PINFOLD_DATA": str(self.dir / "laptop")}
        login = ("login", "--key-file", str(p.dir / "admin.key"))
        session = json.loads(p.cli(*login, "--server", p.url, "--ca", str(cert), "--json", **laptop).stdout)
        p.ask("DELETE", f"/v1/sessions/{session['id']}")
        self.assertIn("pinfold login --key-file", p.cli("pin", "ls", code=1, **laptop).stderr)
        self.assertIn(p.url, p.cli(*login, **laptop).stderr)
        p.cli("pin", "ls", **laptop)

    def test_a_session_that_cannot_be_saved_is_revoked(self):
        p = servers.Pinfold(self.dir / "unsaved", [self.fake().url]).start()
        self.addCleanup(p.stop)
        login = ("login", "--server", p.url, "--key-file", str(p.dir / "admin.key"), "--json", "--data")
        saved = json.loads(p.cli(*login, str(self.dir / "writable"), PINFOLD_KEY=None).stdout)
        (self.dir / "blocked/login.json").mkdir(parents=True)
        self.assertIn("cannot write", p.cli(*login, str(self.dir / "blocked"), code=1, PINFOLD_KEY=None).stderr)
        self.assertEqual([session["id"] for session in p.ask("GET", "/v1/sessions").json["sessions"]], [saved["id"]])


if __name__ == "__main__":
    servers.main()
