"""The command line as a person at a terminal meets it, against a real server."""

import json
import os
import re
import subprocess

import servers
from servers import Pinfold, cid_of, until
from terminal import open_terminal, read_all


class Terminal(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        [cls.node] = servers.Kubos(cls.dir, 1).nodes
        cls.p = Pinfold(cls.dir / "server", [cls.node.url]).start()
        cls.p.settle()
        cls.cid = cls.node.add(b"content", pin=False)
        cls.p.cli("pin", "add", cls.cid, "--name", "my $(touch x) file", "--owner", "acme", "--copies", "1-2", "--wait")

    def shown(self, *args):
        master, slave = open_terminal()
        child = subprocess.Popen([servers.PROGRAM, *args], env=self.p.env(), stdout=slave, stderr=slave)
        os.close(slave)
        text = read_all(master)
        self.assertEqual(child.wait(60), 0, text)
        return text

    def test_the_short_help_fits_a_screen_and_names_real_commands(self):
        lines = self.shown("help").splitlines()
        self.assertLessEqual(len(lines), 23)
        for line in [line for line in lines if line.startswith("  ")]:
            words = [word for word in line[:32].split() if word.isalpha() and word.islower()]
            self.assertIn("Usage:", self.p.cli(*words, "--help").stdout)
        self.assertNotIn("--worker-gc-percent", self.p.cli("cluster", "--help").stdout)
        self.assertNotIn("--worker-stall-timeout", self.p.cli("help", "cluster").stdout)

    def test_other_words_are_accepted_or_answered_with_the_right_one(self):
        self.assertIn(self.cid, self.p.cli("pin", "show", self.cid, "--owner", "acme").stdout)
        self.assertIn("acme", self.p.cli("owner", "get", "acme").stdout)
        self.assertIn("pinfold_", self.p.cli("key", "add", "--owner", "acme").stdout)
        for words, guess in (
            ("pins", "pin ls"),
            ("nodes", "node ls"),
            ("key delete", "key revoke"),
            ("unpin x", "pin rm"),
        ):
            self.assertIn(f'did you mean "{guess}"?', self.p.cli(*words.split(), code=2).stderr)
        self.assertIn("`pinfold pin add`", self.p.cli("add", self.cid, code=1).stderr)

    def test_narrow_tables_keep_what_matters_and_pipes_keep_everything(self):
        self.assertRegex(self.shown("pin", "ls", "--all-owners"), r"(?s)OWNER\n.* 1 of 2 .*acme")
        self.assertIn("my $(touch x) file", self.shown("pin", "ls", "--owner", "acme"))
        self.assertIn("MAX BYTES", self.shown("owner", "ls"))
        nodes = self.shown("node", "ls").split("\n\n")[0]  # the findings of the first check follow the table
        self.assertRegex(nodes, "NODE +STATE +MODE +COPIES")
        self.assertLessEqual(max(map(len, nodes.splitlines())), 80)
        self.assertIn("1 of 2, at least 1", self.shown("pin", "get", self.cid, "--owner", "acme"))
        self.assertRegex(self.p.cli("peer", "ls").stdout, "NO +NODE +NAME +ZONE +TAGS +STATE +MODE +COPIES")
        self.assertIn(" 1/1-2 ", self.p.cli("pin", "ls", "--owner", "acme").stdout)

    def test_invoices_keep_their_dates_whole(self):
        self.p.cli("price", "set", "flat", "--currency", "USD", "--rate", "0", "--minimum", "3100000")
        self.p.cli("price", "assign", "flat", "--owner", "a-long-customer")
        made = json.loads(self.p.cli("invoice", "issue", "--owner", "a-long-customer", "--json").stdout)
        for scope in (["--all-owners"], ["--owner", "a-long-customer"]):
            shown = self.shown("invoice", "ls", *scope)
            self.assertRegex(shown, f"{made['number']} .* {made['date']} +{made['due']} +{made['total']} ")
            self.assertLessEqual(max(map(len, shown.splitlines())), 80)

    def test_owners_are_listed_with_their_usage(self):
        self.p.cli("owner", "set", "acme", "--max-pins", "9", "--max-bytes", "1GiB")
        until(lambda: re.search(r"acme .* 1 +9 +7 B +1.0 GiB", self.shown("owner", "ls")), "the usage is shown", 10)
        self.assertRegex(self.p.cli("owner", "ls").stdout, "OWNER +DISABLED +COPIES .* PINS +MAX PINS .* GATEWAY")
        listed = map(json.loads, self.p.cli("owner", "ls", "--json").stdout.splitlines())
        self.assertEqual(next(owner for owner in listed if owner["owner"] == "acme")["bytes"], 7)

    def test_a_mistyped_name_is_not_explained_as_a_cid(self):
        for command in ("pin get", "pin rm", "pin wait", "cat"):
            said = self.p.cli(*command.split(), "fotos", code=1).stderr
            self.assertEqual(said, 'pinfold: no pin is named "fotos". List the pins with `pinfold pin ls`.\n')
            self.assertIn("base32", self.p.cli(*command.split(), self.cid[:-2] + "1a", code=1).stderr)

    def test_an_unknown_owner_is_named_and_empty_days_are_left_out(self):
        said = self.p.cli("pin", "ls", "--owner", "acm")
        self.assertEqual(said.stdout, "")
        self.assertIn('there is no owner "acm"; did you mean "acme"?', said.stderr)
        for command in ("status --owner acm", "owner show acm"):
            self.assertIn('There is no owner "acm"; did you mean "acme"?', self.p.cli(*command.split()).stderr)
        self.p.owner_key("idle")
        self.assertEqual(self.p.cli("pin", "ls", "--owner", "idle").stderr, "no pins\n")
        self.assertEqual(self.shown("usage", "--owner", "idle"), "no usage in this period\n")
        self.assertIn(" 0 B ", self.p.cli("usage", "--owner", "idle").stdout)

    def test_a_change_of_expiry_shows_both_times(self):
        self.p.cli("pin", "add", self.cid, "--name", "kept", "--owner", "renewer")
        said = self.p.cli("pin", "update", "kept", "--ttl", "6m", "--owner", "renewer").stderr
        self.assertRegex(said, r"The expiry was never, and is now \d{4}-.* UTC \(in \d min\)")

    def test_shells_complete_owners_pins_and_nodes_without_running_names(self):
        env = self.p.env() | {"PATH": f"{os.path.dirname(servers.PROGRAM)}:{os.environ['PATH']}"}
        bash, fish = (self.p.cli("completion", shell).stdout for shell in ("bash", "fish"))
        for line, name in (
            ("pin ls --owner ac", "acme"),
            ("owner show ac", "acme"),
            ("pin rm --owner acme my", "my $(touch x) file"),
            ("peer drain 1", "1"),
        ):
            call = f'COMP_WORDS=(pinfold {line}); COMP_CWORD={len(line.split())}; _pinfold; echo "${{COMPREPLY[@]}}"'
            for shell, script in (("bash", bash + call), ("fish", f"{fish}complete -C 'pinfold {line}'")):
                out = subprocess.run([shell], input=script, env=env, cwd=self.dir, capture_output=True, text=True)
                self.assertEqual(out.stdout.strip().split("\t")[0].replace("\\", ""), name, (shell, line, out.stderr))
        self.assertFalse((self.dir / "x").exists())

    def test_a_completed_name_is_text_when_the_line_runs(self):
        env = self.p.env(TERM="dumb") | {"PATH": f"{os.path.dirname(servers.PROGRAM)}:{os.environ['PATH']}"}
        names = ("word`whoami`", "cost$HOME.txt", "q$(echo a) 'b' !c", "photos")
        (self.dir / "photos").mkdir()
        for name in names:
            self.p.cli("pin", "add", self.cid, "--name", name, "--owner", "odd")
        for shell in (["bash", "--norc"], ["zsh", "-f"]):
            (self.dir / "script").write_text(self.p.cli("completion", shell[0]).stdout)
            master, slave = open_terminal()
            terminal = {"stdin": slave, "stdout": slave, "stderr": slave, "start_new_session": True}
            child = subprocess.Popen([*shell, "-i"], env=env, cwd=self.dir, **terminal)
            os.close(slave)
            lines = "".join(f"pinfold pin show --json --owner odd {name[0]}\t >>{shell[0]}.out\n" for name in names)
            os.write(master, f"source ./script\n{lines}exit\n".encode())
            shown = read_all(master)
            child.wait(60)
            found = [json.loads(line)["name"] for line in (self.dir / f"{shell[0]}.out").read_text().splitlines()]
            self.assertEqual(found, list(names), shown)

    def test_login_remembers_the_server_unless_the_data_directory_has_its_own(self):
        home = self.dir / "laptop"
        home.mkdir()
        laptop = {"HOME": str(home), "PINFOLD_SERVER": None, "PINFOLD_KEY": None}
        self.p.cli("login", "--server", self.p.url, "--key", self.p.owner_key("acme"), **laptop)
        self.assertIn(self.cid, self.p.cli("pin", "ls", **laptop).stdout)
        (home / ".pinfold/config.json").write_text(json.dumps({"listen": f"127.0.0.1:{servers.free_port()}"}))
        self.p.cli("pin", "ls", code=3, **laptop)
        (home / ".pinfold/config.json").unlink()
        self.p.cli("logout", **laptop)
        self.assertEqual(json.loads((home / ".pinfold/login.json").read_text()), {})

    def test_a_server_logs_plain_lines_to_a_terminal(self):
        p, (master, slave) = Pinfold(self.dir / "logging", [self.fake().url]), open_terminal()
        p.dir.parent.mkdir()
        child = subprocess.Popen(p.command, env=p.env(key=False), stdout=subprocess.DEVNULL, stderr=slave)
        self.addCleanup(child.wait)
        self.addCleanup(child.kill)
        os.close(slave)
        with os.fdopen(master) as terminal:
            line = next(line for line in terminal if "is up" in line)
        self.assertRegex(line, r"^\d\d:\d\d:\d\d  node 1 is up: ")
        self.assertRegex(self.p.log.read_text(), r'level=info at=\w+\.c:\d+ .*msg="node 1 is up')

    def test_an_ignore_rule_applies_or_is_reported(self):
        site, rules = self.dir / "site", self.dir / "rules"
        site.mkdir()
        for name in ("index.html", "café.txt", ".git"):
            (site / name).write_text(name)
        add = ("add", "-r", str(site), "--only-hash")
        for encoding, problem in (("utf-16", "iconv -f UTF-16"), ("cp1252", "Line 2 is not UTF-8")):
            rules.write_text("*.log\ncafé.txt\n", encoding=encoding)
            self.assertIn(problem, self.p.cli(*add, "--ignore-rules-path", str(rules), code=2).stderr)
        rules.write_bytes("*.log\r\ncafé.txt\r\n".encode("utf-8-sig"))
        said = self.p.cli(*add, "--ignore-rules-path", str(rules), "--ignore", "site/a", "--ignore", ".git").stderr
        self.assertRegex(said, "(?s)--ignore site/a matched nothing.*1 ignored entry.*café.txt")
        self.assertEqual(said.count("matched nothing"), 1)

    def test_blockfrosts_list_is_read(self):
        states = ("pinned", "unpinned", "gc")
        rows = [{"time_created": 1, "ipfs_hash": cid_of(state), "size": "19", "state": state} for state in states]
        table = "ipfs_hash,state\n" + "".join(f"{row['ipfs_hash']},{row['state']}\n" for row in rows)
        for text in (json.dumps(rows, indent=1), table):
            said = self.p.cli("pin", "add", "-", "--owner", "mover", stdin=text)
            self.assertRegex(said.stderr, r"(?s)(?=.*1 pin accepted)(?=.*unpinned \(2 entries)")
            self.assertIn(cid_of("pinned"), self.p.cli("pin", "ls", "--owner", "mover").stdout)


if __name__ == "__main__":
    servers.main()
