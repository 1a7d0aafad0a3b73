#!/usr/bin/env python3
"""Each changing command has exactly one effect although one of its requests fails.  cli_faults.py generates the tests.

usage: cli_faults_test.py Table|Retries|Pins|Content|Nodes|Access|Billing|Recovery|Offsite
"""

import json
import re
import subprocess

import servers
from cli_faults import COVERED, UNAVAILABLE, UNKNOWN, Faults, FaultyProxy, Run, case
from identity import totp
from lost_found import FOUND, entries, plant
from payments import FAST, PAYER, Providers, Receiver, await_payment, issue
from servers import Pinfold, cid_of, peer_id, until
from tenants import Tenant, key_id, new_key, subject

# The commands that take --server and change nothing there.  Every other one needs a case.
READS = """cat, get, ls, pin ls, pin get, pin wait, follow ls, watch, node ls, key ls, auth whoami, auth can-i,
session ls, role ls, policy show, audit ls, audit export, audit verify, usage, usage traffic, usage check, price ls,
invoice preview, invoice ls, invoice show, payment ls, account ls, account show, account removed-pins, seller show,
webhook ls, webhook log, owner ls, owner show, deny ls, offsite status, store backup, slo, buckets, throttle ls,
completion"""
# These have clients of their own: a worker reconnects for ever, and a benchmark counts failures.
OWN_CLIENT = {"worker", "bench"}


class WithFakeNode(Faults):
    options = FAST

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.kubo = servers.FakeKubo()
        cls.p = Pinfold(cls.dir, [cls.kubo.url], **cls.options).start()
        cls.addClassCleanup(cls.p.kill)

    def cid(self, name="a"):
        return cid_of(f"{self.owner} {name}")

    def pin(self, name="a", *options):
        return self.cli("pin", "add", self.cid(name), "--name", name, "--wait", *options)[0]["id"]

    def pins(self, field="cid"):
        return sorted(pin.get(field) for pin in self.get("/v1/pins")["pins"])


class Table(servers.Story):
    def test_each_command_that_reaches_a_server_has_a_case_or_only_reads(self):
        table = (servers.ROOT / "src/cli/command_table.c").read_text().partition("commands[] = {")[2]
        rows = re.split(r'\n\t\{ (?:\.words = )?"([a-z -]+)",', table)
        commands = dict(zip(rows[1::2], rows[2::2], strict=True))
        listed = Pinfold(self.dir).cli("help", "--all", key=False).stdout
        self.assertEqual(len(commands), len(re.findall(r"^  [a-z]", listed, re.M)), "each row of the table is read")
        takes_server = re.compile('TO_SERVER|TAKES_CLIENT|REMOTE_STORE|"server"')
        clients = {words for words, row in commands.items() if takes_server.search(row)}
        self.assertEqual(clients - OWN_CLIENT - set(re.split(r",\s", READS)), COVERED)


def first_posts(*faults):
    left = iter(faults)
    return lambda _, method, __: method == "POST" and next(left, None)


class Retries(WithFakeNode):
    def setUp(self):
        self.owner, self.proxy = self._testMethodName[-40:], FaultyProxy(self)

    def through(self, fault, *args, **more):
        self.proxy.reset(self.p.port, fault)
        return self.p.cli(*args, PINFOLD_SERVER=self.proxy.url, PINFOLD_OWNER=self.owner, **more)

    def test_a_failed_read_is_not_taken_for_an_absent_pin(self):
        old = self.pin()
        new = self.cli("pin", "update", old, "--cid", self.cid("b"))[0]["id"]
        until(lambda: "kept" not in self.get(f"/v1/pins/{new}"), "the new content has arrived")
        broken = {f"/v1/pins/{new}": (500, {}, b"{}")}
        self.through(lambda _, __, path: broken.get(path), "pin", "restore", old, "--replace", code=1)
        self.assertEqual(self.pins(), [self.cid("b")])

    def test_attempts_share_one_key_and_requests_do_not(self):
        self.through(first_posts("after", "before"), "pin", "add", self.cid(), self.cid("b"))
        self.assertEqual([self.proxy.keys.count(key) for key in self.proxy.keys], [3, 3, 3, 1])
        self.assertEqual(len(self.pins()), 2)

    def test_a_wait_beyond_the_timeout_is_not_begun(self):
        away = 503, {"Retry-After": "30"}, UNAVAILABLE
        for limit in ([], ["--wait", "--timeout", "25s"]):
            said = self.through(first_posts(away, away), "pin", "add", self.cid(), *limit, code=1).stderr
            self.assertEqual(len(self.proxy.keys), 1)
            self.assertIn("nothing was changed", said)
            self.assertNotIn(UNKNOWN, said)

    def test_an_outage_is_waited_out_once_for_all_arguments(self):
        pins = [self.pin(name) for name in "abc"]
        said = self.through(lambda _, method, __: method != "GET" and (502, {}, b""),
                            "pin", "rm", *pins, "--request-timeout", "2s", code=1).stderr
        self.assertEqual([self.proxy.keys.count(key) for key in self.proxy.keys[-2:]], [1, 1])
        self.assertEqual(said.count(UNKNOWN), 3)

    def test_a_wait_outlasts_a_restart_of_the_server(self):
        command = [servers.PROGRAM, "pin", "add", self.cid(), "--copies", "2", "--wait", "--timeout", "60s"]
        with subprocess.Popen(command, env=self.p.env(PINFOLD_OWNER=self.owner), stderr=subprocess.PIPE) as waiting:
            self.assertTrue(any(line.startswith(b"warning") for line in waiting.stderr), "a second node is missing")
            self.p.kill()
            servers.stays(lambda: waiting.poll() is None, "the command waits", 1.5)
            self.p.start()
            self.cli("pin", "update", self.cid(), "--copies", "1")
            self.assertEqual(waiting.wait(), 0, waiting.stderr.read())

    def test_a_list_is_sent_again_after_the_rate_limit(self):
        limit = 429, {}, b"{}"
        cids = sorted(self.cid(n) for n in range(50))
        said = self.through(first_posts(limit, limit), "pin", "add", "-", stdin="\n".join(cids))
        self.assertEqual(self.pins(), cids)
        self.assertEqual(said.stderr.count("limits the rate"), 1)

    def test_a_note_that_cannot_be_read_is_named(self):
        broken = 500, {}, b'{"detail": "no luck"}'
        said = self.through(lambda _, method, path: method == "GET" and path != "/v1/auth/methods" and broken,
                            "pin", "add", self.cid()).stderr
        self.assertRegex(said, "warning: A note may be missing.*no luck")

    def test_publish_succeeds_under_a_rate_limit(self):
        self.cli("owner", "set", self.owner, "--max-requests", "1")
        said = self.p.cli("publish", self.cid(), "--name", "a", PINFOLD_KEY=new_key(self.p, self.owner)).stderr
        self.assertIn("Published version 1.", said)


class Pins(WithFakeNode):
    @case("pin add")
    def pin_add(self):
        yield [self.cid(), self.cid("b"), "--wait"]
        self.assertEqual(self.pins(), sorted([self.cid(), self.cid("b")]))

    @case("pin add")
    def pin_add_list(self):
        yield Run(["-", "--wait"], stdin=self.cid())
        self.assertEqual(self.pins(), [self.cid()])

    @case("pin sync")
    def pin_sync(self):
        for name in "abc":
            self.pin(name, "--tag", "t")
        rows = [(self.cid("a"), "a"), (self.cid("b2"), "b"), (self.cid("d"), "d")]
        text = "".join(f"{cid},{name}\n" for cid, name in rows)
        yield Run(["-", "--tag", "t", "--priority", "1", "--yes"], stdin=text)
        self.assertEqual((self.pins(), self.pins("priority")), (sorted(cid for cid, _ in rows), [1, 1, 1]))

    @case("pin update")
    def pin_update(self):
        self.pin()
        yield ["a", "--name", "b", "--ttl", "1d", "--gateway", "on"]
        self.assertEqual(self.pins("name"), ["b"])

    @case("pin update")
    def pin_update_cid(self):
        yield [self.pin(), "--cid", self.cid("b")]
        self.assertEqual((self.pins(), len(self.get("/v1/removed")["pins"])), ([self.cid("b")], 1))

    @case("pin retry")
    def pin_retry(self):
        origin = f"/dns4/example.com/tcp/4001/p2p/{peer_id('origin')}"
        yield [self.pin(), "--origin", origin]
        self.assertEqual(self.pins("origins"), [[origin]])

    @case("pin verify")
    def pin_verify(self):
        out = yield [self.pin()]
        self.assertEqual(out.stdout.count("started"), 1)

    @case("pin replicate")
    def pin_replicate(self):
        self.pin()
        out = yield ["2"]
        self.assertIn("Raised 1 pin", out.stdout)
        self.assertEqual(self.pins("replicas"), [{"min": 1, "max": 2}])

    @case("pin rm")
    def pin_rm(self):
        self.pin(), self.pin("b")
        yield [self.cid()]
        self.assertEqual(self.pins("name"), ["b"])

    @case("pin rm")
    def pin_rm_all(self):
        self.pin(), self.pin()
        out = yield ["--all", self.cid()]
        self.assertEqual((self.pins(), "Removed 2 pins" in out.stderr), ([], True))

    @case("pin rm")
    def pin_rm_matching(self):
        self.pin(), self.pin("b")
        out = yield ["--cid", self.cid(), "--yes"]
        self.assertEqual((self.pins("name"), "Removed 1 pin." in out.stderr), (["b"], True))

    @case("pin rm")
    def pin_rm_list(self):
        yield Run(["-"], stdin=self.pin())
        self.assertEqual(self.pins(), [])

    @case("pin restore")
    def pin_restore(self):
        self.cli("pin", "rm", self.pin())
        out = yield ["a"]
        self.assertEqual((self.pins(), "Restored 1 pin." in out.stderr), ([self.cid()], True))

    @case("pin restore")
    def pin_restore_replace(self):
        old = self.pin()
        new = self.cli("pin", "update", old, "--cid", self.cid("b"))[0]["id"]
        until(lambda: "kept" not in self.get(f"/v1/pins/{new}"), "the new content has arrived")
        yield [old, "--replace"]
        self.assertEqual(self.pins(), [self.cid()])

    @case("follow add")
    def follow_add(self):
        yield ["site.example.com"]
        self.assertEqual(len(self.get("/v1/follows")["follows"]), 1)

    @case("follow check")
    def follow_check(self):
        self.cli("publish", self.cid(), "--name", "a")
        yield ["a"]
        self.assertEqual(self.pins(), [self.cid()])

    @case("follow rm")
    def follow_rm(self):
        self.cli("publish", self.cid(), "--name", "a")
        yield ["a", "--unpin"]
        self.assertEqual((self.get("/v1/follows")["follows"], self.pins()), ([], []))

    @case("gateway default")
    def gateway_default(self):
        yield ["off"]
        self.assertIn("off", self.get("/v1/gateway").values())

    @case("gateway publish")
    def gateway_publish(self):
        self.p = Pinfold(self.dir / self.owner, [self.fake().url], **FAST).start()
        self.addCleanup(self.p.kill)
        self.pin()
        self.p.stop()
        self.p.command += ["--gateway-public-url", "http://gw.test"]
        self.p.start()
        yield ["--yes"]
        self.assertEqual(self.pins("meta"), [{"pinfold.gateway": "on"}])
        self.p.stop()

    @case("deny add")
    def deny_add(self):
        yield [self.cid()]
        self.cli("pin", "add", self.cid(), code=1)

    @case("deny add")
    def deny_add_list(self):
        yield Run(["-"], stdin=self.cid())
        self.cli("pin", "add", self.cid(), code=1)

    @case("deny rm")
    def deny_rm(self):
        self.cli("deny", "add", self.cid())
        yield [self.cid()]
        self.pin()

    @case("migrate")
    def migrate(self):
        yield Run(["-"], stdin=json.dumps({"cid": self.cid()}))
        self.assertEqual(self.pins(), [self.cid()])

    @case("migrate finish")
    def migrate_finish(self):
        self.cli("migrate", "-", stdin=json.dumps({"cid": self.cid()}))
        yield []
        self.assertEqual(self.proxy.changes.total(), 1)


class WithKubo(Faults):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        kubos = servers.Kubos(cls.dir, 1)
        cls.addClassCleanup(kubos.stop)
        [cls.node] = kubos.nodes
        cls.p = Pinfold(cls.dir, [cls.node.url], **cls.options()).start()
        cls.addClassCleanup(cls.p.kill)
        cls.p.settle()

    @classmethod
    def options(cls):
        return {}

    def folder(self, text, name="index.html"):
        path = self.dir / self.owner
        path.mkdir(exist_ok=True)
        (path / name).write_text(text if name.endswith(".json") else f"{self.owner} {text}")
        return path

    def pins(self):
        return self.get("/v1/pins")["pins"]


class Content(WithKubo):
    def versions(self):
        return [version["number"] for version in self.get("/v1/follows/a")["versions"]]

    @case("add")
    def add(self):
        yield ["-r", self.folder(1), "--wait", "--replace", "a", "--create"]
        self.assertEqual([pin["name"] for pin in self.pins()], ["a"])

    @case("add")
    def add_replace(self):
        [old] = self.cli("add", "-r", self.folder(1), "--name", "a", "--wait")
        yield ["-r", self.folder(2), "--replace", "a"]
        self.assertEqual([pin["cid"] == old["cid"] for pin in self.pins()], [False])
        self.assertEqual(len(self.get("/v1/removed")["pins"]), 1)

    @case("publish")
    def publish(self):
        self.cli("publish", self.folder(1), "--name", "a")
        out = yield [self.folder(2), "--name", "a"]
        self.assertEqual((self.versions(), "Published version 2." in out.stderr), ([2, 1], True))

    @case("publish")
    def publish_cid(self):
        yield [self.node.add(self.owner.encode()), "--name", "a"]
        self.assertEqual(self.versions(), [1])

    @case("publish")
    def publish_rollback(self):
        for n in range(3):
            self.cli("publish", self.folder(n), "--name", "a")
        out = yield ["--rollback", "--name", "a"]
        self.assertEqual((self.versions(), "and removed version 3" in out.stderr), ([2, 1], True))

    @case("publish")
    def publish_import_key(self):
        self.node.ipfs("key", "gen", self.owner)
        self.node.ipfs("key", "export", self.owner, "-o", self.dir / "key")
        out = yield ["--import-key", self.dir / "key", "--name", "a", "--json"]
        self.assertIn(json.loads(out.stdout)["name"], self.node.ipfs("key", "list", "-l"))

    @case("publish")
    def publish_export_key(self):
        self.cli("publish", self.folder(1), "--name", "a")
        yield ["--export-key", self.dir / f"{self.owner}.key", "--name", "a"]
        self.assertEqual(len((self.dir / f"{self.owner}.key").read_bytes()), 68)

    @case("pin refs")
    def pin_refs(self):
        links = json.dumps({"image": f"ipfs://{cid_of(self.owner)}"})
        yield [self.cli("add", "-r", self.folder(links, "1.json"), "--wait")[0]["id"], "--pin"]
        self.assertEqual([pin["cid"] == cid_of(self.owner) for pin in self.pins()], [True, False])

    @case("link")
    def download_link(self):
        out = yield [self.cli("add", self.folder(1) / "index.html", "--wait")[0]["id"]]
        self.assertEqual(self.p.ask("GET", re.search("/v1/.*", out.stdout)[0], key="").body.decode(), f"{self.owner} 1")

    @case("link")
    def upload_link(self):
        out = yield ["--upload"]
        self.assertIn("/v1/uploads/", out.stdout)


class Offsite(WithKubo):
    @classmethod
    def options(cls):
        (cls.dir / "offsite").mkdir()
        return {"offsite_url": f"file://{cls.dir}/offsite"}

    def files(self, pin):
        return list((self.dir / "offsite").rglob(f"*{pin['cid']}*"))

    def add(self):
        return self.cli("add", "-r", self.folder(1), "--cid-version", "1", "--wait")[0]

    @case("offsite sync")
    def offsite_sync(self):
        pin = self.add()
        yield []
        self.assertTrue(self.files(pin))

    @case("offsite rm")
    def offsite_rm(self):
        pin = self.add()
        self.cli("offsite", "sync")
        self.cli("pin", "rm", pin["id"])
        yield [pin["cid"]]
        self.assertEqual(self.files(pin), [])


class Nodes(WithFakeNode):
    def node(self):
        """One that has no Kubo behind it."""
        return self.cli("node", "add", peer_id(self.owner))[0]["id"]

    def wish(self):
        return self.get(f"/v1/peers/{peer_id(self.owner)}").get("wish")

    def live_node(self):
        until(lambda: any(peer["up"] for peer in self.p.peers()), "the node is up")
        return next(peer["id"] for peer in self.p.peers() if peer["up"])

    @case("node add")
    def node_add(self):
        yield [peer_id(self.owner)]
        self.assertEqual(self.wish(), "active")

    @case("node set")
    def node_set(self):
        yield [self.node(), "--name", self.owner]
        self.assertEqual(self.get(f"/v1/peers/{peer_id(self.owner)}")["name"], self.owner)

    @case("node pause")
    def node_pause(self):
        yield [self.node()]
        self.assertEqual(self.wish(), "paused")

    @case("node resume")
    def node_resume(self):
        self.cli("node", "pause", self.node())
        yield [peer_id(self.owner)]
        self.assertEqual(self.wish(), "active")

    @case("node drain")
    def node_drain(self):
        yield [self.node(), "--wait"]
        self.assertEqual(self.wish(), "draining")

    @case("node rm")
    def node_rm(self):
        yield [self.node()]
        self.assertIsNone(self.wish())

    @case("node rm")
    def node_rm_lost(self):
        out = yield [self.node(), "--lost"]
        self.assertEqual((self.wish(), "forgotten" in out.stdout), (None, True))

    @case("node unbind")
    def node_unbind(self):
        yield [self.node()]
        self.assertEqual(self.proxy.changes.total(), 1)

    @case("node check")
    def node_check(self):
        yield [self.live_node()]
        self.assertEqual(self.proxy.changes.total(), 1)

    @case("node verify")
    def node_verify(self):
        yield [self.live_node(), "--wait"]
        self.assertEqual(self.proxy.changes.total(), 1)

    @case("node gc")
    def node_gc(self):
        out = yield [self.live_node(), "--wait"]
        self.assertIn("has removed", out.stdout)

    @case("rebalance")
    def rebalance(self):
        yield ["--force"]
        self.assertEqual(self.proxy.changes.total(), 1)

    @case("throttle add")
    def throttle_add(self):
        yield ["ab", "--rate", "5", "--for", "1h"]
        self.assertEqual(len(self.get("/v1/throttles")["throttles"]), 1)
        self.cli("throttle", "rm", "ab")

    @case("throttle rm")
    def throttle_rm(self):
        self.cli("throttle", "add", "ab", "--rate", "5", "--for", "1h")
        yield ["ab"]
        self.assertEqual(self.get("/v1/throttles")["throttles"], [])

    @case("status")
    def status_dismiss(self):
        yield ["--dismiss", "nodes_unfindable"]
        self.assertEqual(self.proxy.changes.total(), 1)

    @case("store check")
    def store_repair(self):
        yield ["--repair", "--server", self.proxy.url]
        self.assertEqual(self.proxy.changes.total(), 1)

    @case("clock confirm")
    def clock_confirm(self):
        yield []
        self.assertEqual(self.proxy.changes.total(), 1)


class Access(WithFakeNode):
    def works(self, key):
        return self.p.ask("GET", "/v1/auth/whoami", key=key).status == 200

    def roles(self):
        return [member["roles"] for member in self.get("/v1/members")["members"]]

    def session(self, key):
        return self.p.ask("POST", "/v1/sessions", key=key).json

    def enrol(self, key):
        return self.p.ask("POST", "/v1/auth/totp", key=key).json["secret"]

    def needs_code(self, key):
        return self.p.ask("POST", "/v1/sessions", key=key).status == 401

    def webhook(self):
        self.receiver = Receiver(self)
        return self.cli("webhook", "add", self.receiver.url)[0]["id"]

    @case("key create")
    def key_create(self):
        out = yield ["--role", "billing", "--max-pins", "5"]
        self.assertTrue(self.works(out.stdout.strip()))
        self.assertEqual((len(self.get("/v1/keys")["keys"]), self.roles()), (1, [["billing"]]))

    @case("key rotate")
    def key_rotate(self):
        old = new_key(self.p, self.owner)
        out = yield [key_id(old)]
        self.assertTrue(self.works(old) and self.works(out.stdout.strip()))

    @case("key revoke")
    def key_revoke(self):
        key = new_key(self.p, self.owner)
        yield [key_id(key)]
        self.assertFalse(self.works(key))

    @case("login")
    def login(self):
        yield Run([], key=new_key(self.p, self.owner))
        self.assertEqual(len(self.get("/v1/sessions")["sessions"]), 1)

    @case("logout")
    def logout(self):
        key = new_key(self.p, self.owner)
        self.proxy.reset(self.p.port)  # a saved session belongs to the URL of its server
        self.p.cli("login", PINFOLD_KEY=key, PINFOLD_SERVER=self.proxy.url)
        yield Run([], key=key)
        self.assertEqual(self.get("/v1/sessions")["sessions"], [])

    @case("console")
    def console(self):
        out = yield Run([], key=new_key(self.p, self.owner))
        self.assertIn("http", out.stdout)

    @case("auth revoke")
    def auth_revoke(self):
        key = new_key(self.p, self.owner)
        token = self.session(key)["token"]
        yield [subject(key)]
        self.assertFalse(self.works(token))

    @case("session revoke")
    def session_revoke(self):
        session = self.session(new_key(self.p, self.owner))
        yield [session["id"]]
        self.assertFalse(self.works(session["token"]))

    @case("totp enable")
    def totp_enable(self):
        key = new_key(self.p, self.owner)
        out = yield Run(["--json"], key=key)
        self.p.cli("totp", "confirm", totp(json.loads(out.stdout)["secret"]), PINFOLD_KEY=key)

    @case("totp confirm")
    def totp_confirm(self):
        key = new_key(self.p, self.owner)
        yield Run([totp(self.enrol(key))], key=key)
        self.assertTrue(self.needs_code(key))

    @case("totp disable")
    def totp_disable(self):
        key = new_key(self.p, self.owner)
        self.p.cli("totp", "confirm", totp(self.enrol(key)), PINFOLD_KEY=key)
        yield [subject(key)]
        self.assertFalse(self.needs_code(key))

    @case("role add")
    def role_add(self):
        yield [subject(new_key(self.p, self.owner)), "billing"]
        self.assertEqual(self.roles(), [["billing"]])

    @case("role rm")
    def role_rm(self):
        yield [subject(Tenant(self.p, self.owner).key)]
        self.assertEqual(self.roles(), [])

    @case("policy set")
    def policy_set(self):
        yield Run(["-"], stdin='{"max_replicas": 2}')
        self.assertEqual(self.get("/v1/policy")["max_replicas"], 2)

    @case("policy rm")
    def policy_rm(self):
        self.cli("policy", "set", "-", stdin='{"max_replicas": 2}')
        yield []
        self.assertNotIn("max_replicas", self.get("/v1/policy"))

    @case("audit erase")
    def audit_erase(self):
        self.pin()
        yield [self.owner, "--yes"]
        self.assertEqual(self.proxy.changes.total(), 1)

    @case("owner set")
    def owner_set(self):
        yield [self.owner, "--max-pins", "7"]
        self.assertEqual(self.get(f"/v1/owners/{self.owner}")["max_pins"], 7)

    @case("owner rm")
    def owner_rm(self):
        key = new_key(self.p, self.owner)
        yield [self.owner]
        self.assertFalse(self.works(key))

    @case("account set")
    def account_set_contact(self):
        yield Run(["--name", "Ada"], key=Tenant(self.p, self.owner).key)
        self.assertEqual(self.get("/v1/account")["name"], "Ada")

    @case("webhook add")
    def webhook_add(self):
        yield ["https://hooks.example.com/"]
        self.assertEqual(len(self.get("/v1/webhooks")["webhooks"]), 1)

    @case("webhook rotate")
    def webhook_rotate(self):
        out = yield [self.webhook()]
        self.assertIn("whsec_", out.stdout)

    @case("webhook test")
    def webhook_test(self):
        yield [self.webhook()]
        self.assertEqual(len(self.receiver.requests), 1)

    @case("webhook replay")
    def webhook_replay(self):
        hook = self.webhook()
        self.cli("webhook", "test", hook)
        yield [hook, "--since", "1h"]
        until(lambda: len(self.receiver.requests) == 2, "the message is sent again")

    @case("webhook rm")
    def webhook_rm(self):
        yield [self.webhook()]
        self.assertEqual(self.get("/v1/webhooks")["webhooks"], [])


class Billing(Faults):
    TERMS = ("--currency", "USD", "--rate", "1")

    def setUp(self):
        self.providers = Providers(self)
        self.p = self.providers.server([self.fake().url]).start()

    def versions(self):
        return [price["version"] for price in self.get("/v1/prices")["prices"] if price["name"] == self.owner]

    def invoice(self):
        self.read = issue(self.p, self.owner, "manual")
        return self.read()["number"]

    def unmatched(self):
        return self.get("/v1/payments/unmatched")["transfers"]

    def transfer(self):
        """An open invoice on the chain, and a transfer from a wallet that is not its payer's."""
        self.cli("account", "set", "--payer", f"0x{next(self.serial):040x}".replace("0x0", "0xa"))
        self.read = issue(self.p, self.owner, "evm", "USDC")
        await_payment(self.read, "open")
        self.providers.chain.transfer(7 * 10**6, blocks=3, payer=PAYER)
        return until(self.unmatched, "the transfer is listed")[0]["id"]

    @case("price set")
    def price_set(self):
        yield [self.owner, *self.TERMS]
        self.assertEqual(self.versions(), [1])

    @case("price update")
    def price_update(self):
        self.cli("price", "set", self.owner, *self.TERMS)
        yield [self.owner, "--rate", "2"]
        self.assertEqual(sorted(self.versions()), [1, 2])

    @case("price rm")
    def price_rm(self):
        self.cli("price", "set", self.owner, *self.TERMS)
        yield [self.owner]
        self.assertEqual(self.versions(), [])

    @case("price assign")
    def price_assign(self):
        self.cli("price", "set", self.owner, *self.TERMS)
        yield [self.owner]
        self.assertEqual(self.get("/v1/account")["price"], self.owner)

    @case("usage recompute")
    def usage_recompute(self):
        yield []
        self.assertEqual(self.proxy.changes.total(), 1)

    @case("account set")
    def account_set(self):
        yield ["--name", "Ada"]
        self.assertEqual(self.get("/v1/account")["name"], "Ada")

    @case("seller set")
    def seller_set(self):
        yield ["--name", self.owner]
        self.assertEqual(self.get("/v1/billing/seller")["name"], self.owner)

    @case("invoice issue")
    def invoice_issue(self):
        self.cli("price", "set", self.owner, *self.TERMS, "--minimum", "3100")
        self.cli("price", "assign", self.owner)
        yield []
        self.assertEqual(len(self.get("/v1/invoices")["invoices"]), 1)

    @case("invoice void")
    def invoice_void(self):
        yield [self.invoice()]
        self.assertEqual(self.read()["status"], "void")

    @case("invoice mark-paid")
    def invoice_mark_paid(self):
        yield [self.invoice(), "--amount", "1"]
        self.assertEqual(len(self.read()["payments"]), 1)

    @case("invoice credit")
    def invoice_credit(self):
        yield [self.invoice(), "--amount", "1"]
        self.assertEqual(len(self.get("/v1/invoices")["invoices"]), 2)

    @case("invoice write-off")
    def invoice_write_off(self):
        yield [self.invoice()]
        self.assertEqual(self.read()["status"], "written_off")

    @case("invoice undo")
    def invoice_undo(self):
        number = self.invoice()
        for amount in "12":
            self.cli("invoice", "mark-paid", number, "--amount", amount)
        yield [number]
        self.assertEqual(self.read()["paid"], "1.00")

    @case("payment assign")
    def payment_assign(self):
        transfer = self.transfer()
        yield [self.read()["number"], transfer]
        self.assertEqual((len(self.read()["payments"]), self.unmatched()), (1, []))

    @case("payment dismiss")
    def payment_dismiss(self):
        yield [self.transfer()]
        self.assertEqual(self.unmatched(), [])


class Recovery(Faults):
    def start(self):
        """These commands concern the whole store, so each run has its own server."""
        if hasattr(self, "p"):
            self.p.kill()
            self.kubo.stop()
        self.kubo = self.fake()
        self.p = Pinfold(self.dir / self.owner, [self.kubo.url], worker_compare="300ms", **FAST).start()
        self.addCleanup(self.p.kill)

    def restore(self):
        self.start()
        self.cli("price", "set", "default", "--currency", "USD", "--rate", "1")
        self.p.cli("store", "mark-restored", "--data", str(self.p.dir))
        until(lambda: "billing" in self.waiting(), "billing is paused")

    def waiting(self):
        return {item["work"] for item in self.get("/v1/status").get("waiting", [])}

    def stray(self):
        plant(self.p, self.kubo, cid_of(self.owner))
        return until(lambda: entries(self.p), "the pin is found")[cid_of(self.owner)]

    @case("resume")
    def resume(self):
        self.restore()
        yield ["--yes", "--last-serial", "0"]
        until(lambda: not self.waiting(), "nothing waits")

    @case("store open")
    def store_open(self):
        self.restore()
        yield []
        self.assertNotIn("closed", self.get("/v1/status"))

    @case("invoice reconcile")
    def invoice_reconcile(self):
        self.restore()
        yield []
        self.cli("billing", "resume", "--yes", "--last-serial", "0")

    @case("billing resume")
    def billing_resume(self):
        self.restore()
        self.cli("invoice", "reconcile")
        yield ["--yes", "--last-serial", "0"]
        until(lambda: "billing" not in self.waiting(), "billing goes on")

    @case("drift")
    def drift_release(self):
        self.start()
        yield ["--release"]
        self.assertEqual(self.proxy.changes.total(), 1)

    @case("drift")
    def drift_adopt(self):
        self.restore()
        self.stray()
        yield ["--held-back", "--adopt", "--owner", self.owner]
        self.assertEqual((len(self.get("/v1/pins")["pins"]), entries(self.p)), (1, {}))

    @case("pin hand-back")
    def pin_hand_back(self):
        self.start()
        new_key(self.p, self.owner)
        former = ["--meta", f"former_owner={self.owner}", "--meta", f"former_id={self.p.pin(cid_of('newer'))}"]
        self.p.cli("pin", "update", self.stray()["id"], "--owner", FOUND, "--gateway", "off", *former)
        yield Run([], key=self.p.key)
        self.assertEqual((len(self.get("/v1/pins")["pins"]), entries(self.p)), (1, {}))


if __name__ == "__main__":
    servers.main()
