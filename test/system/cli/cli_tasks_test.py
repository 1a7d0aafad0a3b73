"""Daily tasks on the command line, against a real server."""

import json
import os
import pty
import re
import select
import socket
import subprocess

import servers
from distributed import Proxy
from servers import Pinfold, cid_of


class LosesReply(Proxy):
    """Passes the nth bulk removal to the server, and closes the connection instead of passing on the reply."""

    def __init__(self, target: int, n: int) -> None:
        self.left = n
        super().__init__(target)

    def relay(self, client: socket.socket, server: socket.socket) -> None:
        while True:
            for source in select.select([client, server], [], [])[0]:
                data = source.recv(65536)
                self.left -= data.startswith(b"POST /v1/bulk/delete")
                if not data or (source is server and self.left <= 0):
                    return
                (server if source is client else client).sendall(data)


class Tasks(servers.Story):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.p = Pinfold(cls.dir, [servers.FakeKubo().url]).start()
        cls.p.settle()

    def add(self, owner: str, count: int, tag: str) -> None:
        lines = "".join(cid_of(f"{tag} {n}") + "\n" for n in range(count))
        self.p.cli("pin", "add", "-", "--owner", owner, "--tag", tag, stdin=lines)

    def tags(self, owner: str) -> list[str]:
        lines = self.p.cli("pin", "ls", "--all", "--json", "--owner", owner).stdout.splitlines()
        return [json.loads(line)["tags"][0] for line in lines]

    def test_the_full_help_is_grouped_by_task(self) -> None:
        full = self.p.cli("help", "--all").stdout
        headings = re.findall(r"^(\w[\w ,]+):$", full, re.M)
        self.assertEqual(headings[:2], ["Content and pins", "Nodes and health"])
        self.assertNotIn("Other", headings)  # every command has been given a section
        commands = re.findall(
            r'^\.SS "([a-z -]+?)(?: [^a-z]| \S*\||")', self.p.cli("doc", "man").stdout.replace("\\", ""), re.M
        )
        self.assertGreater(len(commands), 100)
        for words in commands:
            self.assertRegex(full, rf"(?m)^  {words}\b")

    def test_database_hosts_without_their_store_get_a_warning(self) -> None:
        warning = "store.scylla.hosts is not used"
        other = Pinfold(self.dir / "hosts", [servers.FakeKubo().url], scylla_hosts="127.0.0.1").start()
        other.stop()
        self.assertIn(warning, other.log.read_text())
        self.assertNotIn(warning, self.p.log.read_text())
        check = ("store", "check", "--data", str(other.dir))
        self.assertIn(warning, other.cli(*check, "--scylla-hosts", "127.0.0.1").stderr)
        self.assertNotIn(warning, other.cli(*check).stderr)

    def test_server_help_starts_with_the_common_options(self) -> None:
        for command in ("up", "cluster"):
            short, text = self.p.cli(command, "--help").stdout, self.p.cli("help", command).stdout
            self.assertLess(len(short.splitlines()), 60)
            self.assertIn(f"`pinfold help {command}`", short)
            flags = re.findall(r"^  (--[\w-]+)", short, re.M)
            self.assertEqual(re.findall(r"^  (--[\w-]+)", text, re.M)[: len(flags)], flags)
            self.assertEqual("--nats" in flags, command == "cluster")
            self.assertEqual("--kubo" in flags, command == "up")
            self.assertEqual("\n  --kubo " in text, command == "up")
            for flag in ("--data", "--listen", "--owner-replicas-max", "--gateway-listen", "--log-level"):
                self.assertIn(flag, flags)
                self.assertEqual(text.count(f"\n  {flag} "), 1)
            self.assertRegex(text, r"\nOptions of billing:\n  --billing-")
            self.assertEqual(text.count("Options of worker:"), 1)

    def test_node_is_accepted_for_peer(self) -> None:
        [peer] = self.p.peers()
        self.assertIn(peer["id"], self.p.cli("node", "ls").stdout)
        for args in (["help", "node"], ["node", "--help"], ["help", "node", "drain"]):
            self.assertIn("node drain", self.p.cli(*args).stdout)
        self.p.cli("pin", "add", cid_of("on a node"), "--owner", "alias", "--wait")
        self.assertIn(cid_of("on a node"), self.p.cli("pin", "ls", "--owner", "alias", "--node", peer["id"]).stdout)
        added = self.p.cli("pin", "add", cid_of("tagged"), "--owner", "alias", "--node-tag=ssd", "--json")
        self.assertEqual(json.loads(added.stdout)["peer_tags"], ["ssd"])

    def test_pin_rm_removes_every_match_of_a_filter(self) -> None:
        self.add("bulk", 1100, "old")
        self.add("bulk", 2, "new")
        self.add("bystander", 1, "old")
        dry = self.p.cli("pin", "rm", "--owner", "bulk", "--tag", "old", "--dry-run", "--yes", "--json")
        self.assertEqual((len(dry.stdout.splitlines()), len(self.tags("bulk"))), (1100, 1102))
        self.assertIn("Would remove 1100 pins.", dry.stderr)
        done = self.p.cli("pin", "rm", "--owner", "bulk", "--tag", "old", "--yes")
        self.assertEqual((done.stdout, done.stderr), ("", "Removed 1100 pins.\n"))
        self.assertEqual((self.tags("bulk"), self.tags("bystander")), (["new", "new"], ["old"]))

    def test_pin_rm_goes_on_after_a_refusal_and_reports_each_pin_as_json(self) -> None:
        key = self.p.owner_key("guarded")
        pins = [self.p.pin(cid_of(name), key, name=name, tags=[name, "all"]) for name in ("first", "kept", "last")]
        rule = {"id": "keep", "actions": ["pins:delete"], "when": [{"attr": "name", "op": "prefix", "value": "kept"}]}
        self.p.cli("policy", "set", "-", "--owner", "guarded", stdin=json.dumps({"rules": [rule]}))
        out = self.p.cli("pin", "rm", "--tag", "all", "--yes", "--json", code=1, PINFOLD_KEY=key)
        results = [(line["id"], "error" in line) for line in map(json.loads, out.stdout.splitlines())]
        self.assertEqual(results, [(pin, pin == pins[1]) for pin in reversed(pins)])
        self.assertRegex(out.stderr, rf"^pinfold: pin {pins[1]}: .*rule keep.*\nRemoved 2 pins; 1 refused.\n$")
        link = f"https://gateway.example/ipfs/{cid_of('kept')}"
        self.assertIn(pins[1], self.p.cli("pin", "rm", "--cid", link, "--dry-run", PINFOLD_KEY=key).stdout)

    def test_pin_rm_says_what_is_unknown_when_the_connection_breaks(self) -> None:
        self.add("cut", 1100, "old")
        args = ("pin", "rm", "--owner", "cut", "--tag", "old", "--yes")
        for calls, said in (
            (1, "Removed 0 pins; 1000 may or may not have been removed."),
            (2, r"Removed \d+ pins; \d+ may or may not have been removed."),
        ):
            self.add("cut", 1100, "old")
            out = self.p.cli(*args, code=3, PINFOLD_SERVER=f"http://127.0.0.1:{LosesReply(self.p.port, calls).port}")
            self.assertRegex(out.stderr, f"{said}\nMore pins may match. Run the command again.\n$")
        self.p.cli(*args)
        self.assertEqual(self.tags("cut"), [])

    def test_pin_rm_across_owners_needs_an_admin(self) -> None:
        for owner in ("first", "second"):
            self.add(owner, 2, "shared")
        args = ("pin", "rm", "--all-owners", "--tag", "shared", "--yes")
        self.p.cli(*args, code=1, PINFOLD_KEY=self.p.owner_key("first"))
        self.p.cli("pin", "rm", "--tag", "shared", "--yes", code=1, PINFOLD_KEY=self.p.owner_key("first", "read"))
        self.assertIn("Removed 4 pins.", self.p.cli(*args).stderr)
        self.assertEqual(self.tags("first") + self.tags("second"), [])

    def test_pin_rm_refuses_what_could_remove_too_much(self) -> None:
        self.add("careful", 1, "kept")
        cid = cid_of("kept 0")
        for args in (
            [],
            ["--all"],
            ["--yes"],
            ["--all", "--yes"],
            ["--all-owners", "--yes"],
            ["--match", "partial", "--yes"],
            ["--tag", "kept"],
            ["--tag", "", "--yes"],
            ["--tag", ",", "--yes"],
            ["--tag", "", "--tag", "kept", "--yes"],
            ["--name", "", "--match", "partial", "--yes"],
            ["--all", "--tag", "kept", "--yes"],
            ["--before", "2001-01-01", "--before", "2999-01-01", "--yes"],
            [cid, "--dry-run"],
            [cid, "--tag", "other", "--yes"],
            ["-", "--dry-run"],
        ):
            self.p.cli("pin", "rm", "--owner", "careful", *args, code=2, stdin=cid)
        self.assertEqual(self.tags("careful"), ["kept"])
        self.p.cli("pin", "add", cid, "--owner", "careful")
        self.assertIn("Removed 2 pins", self.p.cli("pin", "rm", "--owner", "careful", "--all", cid).stderr)

    def test_changes_are_reported_on_stderr(self) -> None:
        key = self.p.ask("POST", "/v1/keys", {"scope": "read", "owner": "report"}).json["id"]
        cid = cid_of("reported")
        self.p.cli("price", "set", "flat", "--currency", "USD", "--rate", "0", "--minimum", "310")
        for args, said, is_silent in (
            (["pin", "add", cid], "Added 1 pin.", False),
            (["pin", "update", cid, "--name", "a\x1b[2Jb"], f"Updated pin {cid}.", False),
            (["pin", "rm", "a\x1b[2Jb"], "Removed pin a?[2Jb.", True),
            (["role", "add", f"key:{key}", "auditor"], f"Granted the roles to key:{key}.", False),
            (["role", "rm", f"key:{key}", "viewer"], f"key:{key} now has the role auditor for owner report.", False),
            (["role", "rm", f"key:{key}"], f"Removed the roles of key:{key}.", True),
            (["role", "rm", f"key:{key}", "viewer"], f"key:{key} now has no role for owner report.", False),
            (["key", "revoke", key], f"Revoked key {key}.", True),
            (["deny", "add", cid], f"Added {cid} to the deny list.", False),
            (["deny", "rm", cid], f"Removed {cid} from the deny list.", True),
            (["node", "gc", "1"], "Scheduled a garbage collection on node 1.", True),
            (["price", "assign", "flat"], "Assigned price flat.", True),
            (["invoice", "issue"], "Issued 1 invoice.", False),
            (["usage", "recompute"], "Recomputed the daily usage.", True),
        ):
            out = self.p.cli(*args, "--owner", "report")
            self.assertIn(said + "\n", out.stderr)
            self.assertEqual(out.stdout == "", is_silent, args)
        self.assertNotIn("Revoked", self.p.cli("key", "revoke", "A" * 12, code=1).stderr)

    def test_usage_has_readable_units_and_keeps_its_columns_in_a_pipe(self) -> None:
        for args in (["usage"], ["usage", "--all-owners"]):
            self.p.cli("pin", "add", cid_of("metered"), "--wait")
            piped = self.p.cli(*args).stdout
            self.assertRegex(piped, r"BYTE-SECONDS +WITH REPLICAS +USAGE")
            master, slave = pty.openpty()
            with os.fdopen(master) as terminal:
                subprocess.run([servers.PROGRAM, *args], env=self.p.env(), stdout=slave, check=True)
                os.close(slave)
                head, row = terminal.readline(), terminal.readline()
            self.assertNotIn("BYTE-SECONDS", head)
            self.assertRegex(row, r"B-days +[\d.]+ \w*B-days")

    def test_pin_get_names_the_owner_to_an_admin_only(self) -> None:
        cid = cid_of("of a tenant")
        pin = self.p.pin(cid, self.p.owner_key("holder"))
        self.assertRegex(self.p.cli("pin", "get", pin, "--owner", "holder").stdout, r"(?m)^owner +holder$")
        rival = self.p.owner_key("rival")
        for ref in (pin, cid):
            self.assertIn("--owner holder", self.p.cli("pin", "get", ref, code=1).stderr)
            self.assertNotIn("holder", self.p.cli("pin", "get", ref, code=1, PINFOLD_KEY=rival).stderr)
        self.assertEqual(self.p.ask("GET", f"/v1/pins/{pin}", all_owners="true").json["owner"], "holder")
        self.assertEqual(self.p.ask("GET", f"/v1/pins/{pin}", key=rival, all_owners="true").status, 403)
        self.assertEqual(self.p.ask("GET", f"/v1/pins/{'0' * 26}", all_owners="true").status, 404)

    def test_one_command_onboards_a_tenant(self) -> None:
        out = self.p.cli(
            "key", "create", "--owner", "acme", "--role", "owner-admin", "--max-pins", "1", "--max-bytes", "2GiB"
        )
        [key] = out.stdout.splitlines()
        self.assertIn("Created owner acme", out.stderr)
        self.assertIn("owner-admin", out.stderr)
        usage = self.p.ask("GET", "/v1/usage", key=key).json
        self.assertEqual((usage["owner"], usage["max_pins"], usage["max_bytes"]), ("acme", 1, 2 << 30))
        for args in (["key", "create"], ["invoice", "ls"], ["pin", "add", cid_of("first pin")]):
            self.p.cli(*args, PINFOLD_KEY=key)
        self.p.cli("key", "create", "--owner", "acme", "--max-pins", "0", code=1, PINFOLD_KEY=key)
        reader = self.p.cli("key", "create", "--role", "billing", PINFOLD_KEY=key).stdout.strip()
        self.p.cli("pin", "rm", cid_of("first pin"), code=1, PINFOLD_KEY=reader)
        self.p.cli("key", "create", "--max-pins", "1", code=2)
        self.p.cli("key", "create", "--owner", "acme", "--role", "admin", code=2)
        self.assertEqual(len(self.p.cli("key", "ls", "--owner", "acme", "--json").stdout.splitlines()), 3)

    def test_a_key_whose_role_is_refused_is_revoked(self) -> None:
        key = self.p.cli("key", "create", "--owner", "limited", "--role", "owner-admin").stdout.strip()
        policy = {"rules": [{"id": "no-members", "actions": ["members:write"]}]}
        self.p.cli("policy", "set", "-", "--owner", "limited", stdin=json.dumps(policy))
        self.assertEqual(self.p.cli("key", "create", "--role", "viewer", code=1, PINFOLD_KEY=key).stdout, "")
        keys = self.p.ask("GET", "/v1/keys", key=key).json["keys"]
        self.assertEqual(sorted("revoked" in one for one in keys), [False, True])

    def test_role_add_refuses_a_key_that_does_not_exist(self) -> None:
        revoked = self.p.ask("POST", "/v1/keys", {"scope": "read", "owner": "roles"}).json["id"]
        self.p.cli("role", "add", f"key:{revoked}", "viewer", "--owner", "roles")
        self.p.cli("key", "revoke", revoked)
        for key in ("A" * 12, revoked):
            refused = self.p.cli("role", "add", f"key:{key}", "pinner", "--owner", "roles", code=1)
            self.assertIn("No active key", refused.stderr)
        self.p.cli("role", "rm", f"key:{revoked}", "viewer", "--owner", "roles")
        self.assertEqual(self.p.cli("role", "ls", "--owner", "roles").stdout, "")


if __name__ == "__main__":
    servers.main()
