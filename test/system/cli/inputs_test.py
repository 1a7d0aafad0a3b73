#!/usr/bin/env python3
"""Lists, configuration files and exports are accepted in the forms that people really have."""

import base64
import hashlib
import json
import subprocess
import zipfile

import servers
from servers import cid_of, until

BASE58 = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz"
A, B, C = (cid_of(name) for name in "abc")


def base58(data):
    number, digits = int.from_bytes(data, "big"), ""
    while number:
        number, digit = divmod(number, 58)
        digits = BASE58[digit] + digits
    return digits


def multihash(text):
    return b"\x12\x20" + hashlib.sha256(text.encode()).digest()


def run(p, *args, stdin=b"", code=0, **env):
    """Like Pinfold.cli(), for input that is not UTF-8."""
    out = subprocess.run([servers.PROGRAM, *map(str, args)], env=p.env(**env), input=stdin, capture_output=True,
                         timeout=servers.PATIENCE, check=False)
    assert out.returncode == code, (args, out.returncode, out.stdout, out.stderr)
    return out.stdout.decode() + out.stderr.decode()


class Lists(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.p = servers.Pinfold(cls.dir, [servers.FakeKubo().url]).start()
        cls.addClassCleanup(cls.p.stop)
        until(cls.p.peers, "the node is known")
        cls.owners = 0

    def pins(self, owner):
        pins = self.p.ask("GET", "/v1/pins", headers={"Pinfold-Owner": owner}).json["pins"]
        return sorted((pin["cid"], pin.get("name", ""), pin["mode"]) for pin in pins)

    def add(self, data, *options, code=0):
        """Adds a list for a new owner; returns that owner's pins and the command's output."""
        type(self).owners += 1
        self.owner = f"owner{self.owners}"
        data = data if isinstance(data, bytes) else data.encode()
        said = run(self.p, "pin", "add", "-", "--owner", self.owner, *options, stdin=data, code=code)
        return self.pins(self.owner), said

    def test_a_saved_file_gives_the_same_pins_as_a_clean_one(self):
        clean = sorted([(A, "", "recursive"), (B, "", "recursive")])
        for text in (f"\ufeff{A}\r\n{B}\r\n", f"# mine\n\n{A}\r{B}", f'"{A}"\n"{B}"\n', json.dumps([A, B], indent=2),
                     f"Export\n\ntokenID, Cid\n1, {A}\n2, {B}\n", f"{A}/\nipfs://ipfs/{B}",
                     f"https://gateway.example/ipfs/{A}?filename=a.png\nhttps://{B}.ipfs.gateway.example/\n"):
            with self.subTest(text=text):
                self.assertEqual(self.add(text)[0], clean)
                self.assertEqual(self.add(text.encode("utf-16-be"), "--encoding", "UTF-16BE")[0], clean)

    def test_each_command_reads_a_list_in_the_encoding_that_is_named(self):
        option = ("--encoding", "Windows-1252")
        saved = f"name;cid\r\ncafé €;{A}\r\n".encode("cp1252")
        self.assertEqual(self.add(saved, *option)[0], [(A, "café €", "recursive")])
        run(self.p, "pin", "rm", "-", "--owner", self.owner, *option, stdin=saved)
        self.assertEqual(self.pins(self.owner), [])
        export = json.dumps({"cid": B, "name": "déjà", "replication_factor_min": 1, "replication_factor_max": 1},
                            ensure_ascii=False).encode("cp1252")
        for data in (saved, export):
            run(self.p, "migrate", "-", "--owner", self.owner, *option, stdin=data)
        self.assertEqual(sorted(pin[1] for pin in self.pins(self.owner)), ["café €", "déjà"])
        run(self.p, "deny", "add", "-", *option, stdin=f"cid;reason\n{cid_of('1252')};volé\n".encode("cp1252"))
        self.assertIn("volé", run(self.p, "deny", "ls", "--json"))
        offline = ("--data", self.dir / "imported")
        run(self.p, "store", "import", *offline, *option, stdin=export)
        self.assertIn("déjà", run(self.p, "store", "export", "--force", *offline))

    def test_what_is_not_text_stops_a_list_with_one_message(self):
        with zipfile.ZipFile(self.dir / "pins.xlsx", "w") as workbook:
            workbook.writestr("xl/sharedStrings.xml", f"\n{A}\n{B}\n{C}\n")
        for data, line, added in (((self.dir / "pins.xlsx").read_bytes(), 1, []),
                                  (f"{A}\n{B}\n".encode("utf-16"), 1, []),
                                  (f"cid,name\n{A},a\n{B},é\n{C},è\n".encode("cp1252"), 3, [A])):
            pins, said = self.add(data, code=1)
            self.assertEqual([pin[0] for pin in pins], added)
            self.assertEqual(said.count("line "), 1, said)
            self.assertEqual("not added twice" in said, bool(added), said)
            self.assertRegex(said, f"line {line}: .*--encoding.*workbook must be saved as CSV")
            self.assertEqual(self.p.ask("POST", "/v1/bulk/parse", raw=data).status, 400)

    def test_a_file_in_another_encoding_changes_nothing_and_can_be_sent_again(self):
        rows = "".join(f"{cid_of(n)},row {n}\n" for n in range(2000))
        file = self.dir / "pins.csv"
        file.write_bytes(f"cid,name\n{rows}{A},Café\n".encode("cp1252"))

        def add(*options):
            with file.open("rb") as stdin:
                return subprocess.run([servers.PROGRAM, "pin", "add", "-", "--owner", "excel", *options], stdin=stdin,
                                      env=self.p.env(), capture_output=True, text=True, check=False)

        refused = add()
        self.assertEqual((refused.returncode, self.pins("excel")), (1, []))
        self.assertRegex(refused.stderr, "line 2002: .*--encoding.*Nothing was sent")
        self.assertIn("2,001 pins accepted", add("--encoding", "Windows-1252").stderr.replace("2001", "2,001"))

    def test_an_entry_overrides_the_gateway_option_in_either_spelling(self):
        lines = [{"cid": A}, {"cid": B, "gateway": "on"}, {"cid": C, "meta": {"pinfold.gateway": "on"}}]
        self.add("\n".join(map(json.dumps, lines)), "--gateway", "off")
        pins = self.p.ask("GET", "/v1/pins", headers={"Pinfold-Owner": self.owner}).json["pins"]
        opted_out = {pin["cid"]: pin.get("meta") == {"pinfold.gateway": "off"} for pin in pins}
        self.assertEqual(opted_out, {A: True, B: False, C: False})

    def test_listings_of_other_tools(self):
        pins, said = self.add(f"{A} recursive\n{B} direct\n{C} indirect\n")
        self.assertEqual(pins, sorted([(A, "", "recursive"), (B, "", "direct")]))
        self.assertRegex(said, r"Skipped indirect pins.*line 3")
        for text in (f"{A}\tpinned\tsite v1\n", f"{A} site v1\n", f"name;cid\nsite v1;{A}\n"):
            self.assertEqual(self.add(text)[0], [(A, "site v1", "recursive")])
        pins, said = self.add(f"{A} | site | PIN | Repl. Factor: -1 | Allocations: [everywhere] | Recursive | Exp: ∞\n")
        self.assertEqual(pins, [(A, "site", "recursive")])
        self.assertIn("store import", said)

    def test_its_own_listing_with_every_field_that_the_api_describes(self):
        pins, _ = self.add(f"{A} site\n")
        listed = json.loads(self.p.cli("pin", "ls", "--json", "--owner", self.owner).stdout)
        schemas = self.p.ask("GET", "/v1/openapi.json").json["components"]["schemas"]
        output_only = schemas["Pin"]["properties"].keys() - schemas["PinCreate"]["properties"].keys()
        self.assertIn("url", output_only)
        self.assertEqual(self.add(json.dumps(dict.fromkeys(output_only, "x") | listed))[0], pins)

    def test_nothing_is_dropped_or_guessed_silently(self):
        self.assertIn('Ignored the column "size"', self.add(f"cid,size\n{A},3\n")[1])
        pins, said = self.add(f"1,{A},x\n2,{B},y\n", code=1)
        self.assertEqual((pins, said.count("no header")), ([], 1))
        pins, said = self.add(f"# paths\n/ipfs/{A}/sub/file.txt\n\nnonsense\n", code=1)
        self.assertEqual(pins, [])
        self.assertRegex(said, r"line 2: .*ipfs resolve")
        self.assertIn("line 4: ", said)
        self.assertIn("ipfs resolve", run(self.p, "pin", "add", f"/ipfs/{A}/sub", code=1))

    def test_a_spreadsheet_with_the_names_of_the_flags(self):
        self.add(f"cid;copies;gateway;zone;expires\r\n{A.capitalize()};3;off;eu;31/03/2098\r\n")
        [pin] = self.p.ask("GET", "/v1/pins", headers={"Pinfold-Owner": self.owner}).json["pins"]
        self.assertEqual([pin[name] for name in ("cid", "replicas", "meta", "zones", "expires")],
                         [A, {"min": 3, "max": 3}, {"pinfold.gateway": "off"}, ["eu"], "2098-03-31T00:00:00.000Z"])
        self.assertIn("day or the month", self.add(f"cid,expires\n{A},03/04/2098\n", code=1)[1])

    def test_whole_numbers_and_nulls_in_json(self):
        self.add(json.dumps({"cid": A, "priority": 5.0}))
        self.assertEqual(json.loads(self.p.cli("pin", "ls", "--json", "--owner", self.owner).stdout)["priority"], 5)
        self.add(json.dumps({"cid": A, "priority": 5.5}), code=1)
        reply = self.p.ask("POST", "/pins", {"cid": A, "name": None, "origins": None, "meta": None})
        self.assertEqual((reply.status, reply.json["pin"]), (202, {"cid": A}))

    def test_values_as_people_type_them(self):
        self.add(f"cid;expires;ttl\n{A};2091-03-31;\n{B};2091-03-31 10:30 +0100;\n{C};;1.5 weeks\n")
        listed = self.p.cli("pin", "ls", "--json", "--owner", self.owner, "--after", "2020-01-01").stdout
        expiry = {pin["cid"]: pin["expires"] for pin in map(json.loads, listed.splitlines())}
        self.assertEqual((expiry[A], expiry[B]), ("2091-03-31T00:00:00.000Z", "2091-03-31T09:30:00.000Z"))
        self.assertIn(C, expiry)
        for typed, stored in (("100G", 10**11), ("10 GiB", 10 << 30), ("unlimited", 0)):
            owner = json.loads(self.p.cli("owner", "set", "typed", "--max-bytes", typed, "--json").stdout)
            self.assertEqual(owner.get("max_bytes", 0), stored)

    def test_a_policy_takes_weeks_and_refuses_null(self):
        file = self.dir / "policy.json"
        file.write_text('{"max_ttl": "2w"}')
        self.p.cli("policy", "set", str(file), "--owner", "limited")
        self.assertIn('"2w"', self.p.cli("policy", "show", "--owner", "limited").stdout)
        file.write_text('{"max_priority": null}')
        self.assertIn("not null", self.p.cli("policy", "set", str(file), "--owner", "limited", code=1).stderr)

    def test_removal_by_cid(self):
        self.add(f"{A}\n{B} one\n{B} two\n")
        said = run(self.p, "pin", "rm", "-", "--owner", self.owner, stdin=f"{A}\r\n{B}\r\n{C}\r\n".encode(), code=1)
        self.assertEqual([pin[0] for pin in self.pins(self.owner)], [B, B])
        self.assertRegex(said, r"line 2: .* more than once(.|\n)*line 3: .* not pinned")
        table = self.p.cli("pin", "ls", "--owner", self.owner).stdout
        self.p.cli("pin", "rm", "-", "--owner", self.owner, stdin=table)
        self.assertEqual(self.pins(self.owner), [])

    def status_of_pin(self, cid):
        return self.p.ask("POST", "/pins", {"cid": cid}).status

    def test_deny_list(self):
        legacy = hashlib.sha256(f"{cid_of('legacy', 0x70)}/".encode()).hexdigest()
        not_a_rule = hashlib.sha256(f"{cid_of('bare')}/".encode()).hexdigest()
        rules = ["version: 1", "name: Test list", "---", "# comment", f"//{legacy}",
                 "//" + base58(multihash(base58(multihash("double")))), f"/ipfs/{cid_of('root')}/*", cid_of("plain"),
                 hashlib.sha256(multihash("hex")).hexdigest(), not_a_rule,
                 f"/ipfs/{cid_of('path')}/a", "/ipns/a.example", "/ipns/b.example"]
        said = run(self.p, "deny", "add", "-", "--reason", "test", stdin="\r\n".join(rules).encode())
        self.assertIn("6 entries denied", said)
        self.assertRegex(said, r"Skipped IPNS rules.*2 entries, the first on line 12")
        denied = [cid_of(name) for name in ("double", "root", "plain", "hex")]
        denied += [cid_of("legacy", 0x70), base58(multihash("legacy")), base58(multihash("double"))]
        self.assertEqual([self.status_of_pin(cid) for cid in denied], [403] * len(denied))
        self.assertEqual([self.status_of_pin(cid_of(name)) for name in ("bare", "path")], [202, 202])
        listed, cursor = [], {}
        while page := self.p.ask("GET", "/v1/deny", limit=1, **cursor).json["entries"]:
            listed.append(page[0]["digest"])
            cursor = {"cursor": listed[-1]}
        self.assertLessEqual(set(rules[4:6]), set(listed))
        self.p.cli("deny", "rm", rules[4], cid_of("double"))
        self.assertEqual([self.status_of_pin(cid) for cid in denied[-2:]], [202, 202])

    def test_examples_of_the_denylist_specification(self):
        self.p.cli("deny", "add", "//d9d295bde21f422d471a90f2a37ec53049fdf3e5fa3ee2e8f20e10003da429e7",
                   "//QmX9dhRcQcKUw3Ws8485T5a9dtjrSCQaUAHnG4iK9i4ceM")
        for cid in ("bafybeiefwqslmf6zyyrxodaxx4vwqircuxpza5ri45ws3y5a62ypxti42e",
                    "QmVTF1yEejXd9iMgoRTFDxBv7HAz9kuZcQNBzHrceuK9HR"):
            self.assertEqual(self.status_of_pin(cid), 403)

    def test_a_data_directory_without_a_server_does_not_lead_to_another_installation(self):
        idle, env = self.dir / "idle", {"PINFOLD_SERVER": None, "PINFOLD_LISTEN": f"127.0.0.1:{self.p.port}"}
        for args, more in ((["--data", idle], {}), ([], {"PINFOLD_DATA": str(idle)})):
            said = run(self.p, "pin", "add", A, "--owner", "stray", *args, code=3, **env, **more)
            self.assertIn(f"no server runs in the data directory {idle}", said)
        self.assertEqual(self.pins("stray"), [])

    def test_key_files(self):
        file = self.dir / "key"
        for data in (f"{self.p.key} \n".encode(), f"\ufeff{self.p.key}\r\n".encode()):
            file.write_bytes(data)
            run(self.p, "status", "--key-file", file, PINFOLD_KEY=None)
        file.write_text(self.p.key, encoding="utf-16")
        self.assertIn("iconv -f UTF-16", run(self.p, "status", "--key-file", file, code=2))
        file.write_text("two words")
        self.assertIn("--key-file: ", run(self.p, "status", "--key-file", file, code=2))
        file.write_text(f"{self.p.key}\n# the admin key\n")
        self.assertIn(f"{file}: The file has several lines", run(self.p, "status", "--key-file", file, code=2))


class Files(servers.Story):
    def setUp(self):
        self.home = self.dir / self._testMethodName
        self.home.mkdir()

    def write(self, name, data):
        (self.home / name).write_bytes(data)
        return str(self.home / name)

    def test_configuration_and_addresses(self):
        ids = [base58(b"\x00\x24\x08\x01\x12\x20" + bytes([n]) * 32) for n in range(3)]
        secret = base64.b64encode(b"secret").decode()
        nodes = [self.fake("--id", "1" + ids[0], "--auth", f"Bearer {secret}")]
        nodes += [self.fake("--id", "1" + peer) for peer in ids[1:]]
        auth = self.write("auth", f"\ufeffbearer:{secret} \r\n".encode())
        config = {"kubo": [{"url": f"/ip4/127.0.0.1/tcp/{nodes[0].port}", "auth_file": auth}, f"{nodes[1].url}/api/v0"]}
        p = servers.Pinfold(self.home, config=self.write("config.json", json.dumps(config).encode("utf-8-sig"))).start()
        self.addCleanup(p.stop)
        p.cli("peer", "add", f"/ip4/127.0.0.1/tcp/{nodes[2].port}")
        until(lambda: {q.get("url") for q in p.peers() if q["up"]} == {n.url for n in nodes}, "all nodes are up")
        run(p, "config", "check", "--config", self.write("bom.json", b"\xef\xbb\xbf{}\r\n"))
        run(p, "config", "check", "--kubo", f"/ip4/127.0.0.1/tcp/{nodes[0].port}")
        service = {"cluster": {"secret": ""}, "consensus": {}, "api": {}, "ipfs_connector": {}}
        said = run(p, "config", "check", "--config", self.write("service.json", json.dumps(service).encode()), code=2)
        self.assertEqual((said.count("ipfs-cluster service.json"), said.count("no such option")), (1, 0))

    def test_imports(self):
        p = servers.Pinfold(self.home)

        def load(owner, text):
            out = subprocess.run([servers.PROGRAM, "store", "import", "--data", p.dir, "--owner", owner],
                                 input=text.encode(), env=p.env(key=False), capture_output=True, check=True)
            return out.stderr.decode()

        old = [{"cid": {"/": cid}, "type": 2, "max_depth": -1, "reference": None, "replication_factor_min": 2,
                "replication_factor_max": 3} for cid in (A, B)]
        load("lines", "\ufeff" + "".join(json.dumps(pin) + "\r\n" for pin in old))
        load("array", json.dumps(old, indent=4))
        own = {"cid": C, "mode": "direct", "name": "report", "tags": ["t1", "t2"], "meta": {"project": "alpha"},
               "replicas": {"min": 3, "max": 4}, "priority": 7, "expires": "2099-06-01T00:00:00.250Z", "zones": ["z"],
               "peer_tags": ["ssd"]}
        listing = json.dumps({"id": "01ARZ3NDEKTSV4RRFFQ69G5FAV", "status": "queued", "revision": "1", **own})
        load("own", listing)
        self.assertIn("0 written", load("own", listing))
        self.assertIn("no replication factors", load("status", json.dumps({"cid": A, "peer_map": {}})))
        p.start()
        self.addCleanup(p.stop)
        pins = {owner: p.ask("GET", "/v1/pins", headers={"Pinfold-Owner": owner}).json["pins"]
                for owner in ("lines", "array", "own", "status")}
        for owner in ("lines", "array"):
            self.assertEqual({pin["cid"]: pin["replicas"]["max"] for pin in pins[owner]}, {A: 3, B: 3})
        self.assertEqual({name: pins["own"][0][name] for name in own}, own)
        self.assertEqual(len(pins["status"]), 1)

    def test_import_reports_a_second_pin_of_one_cid(self):
        p = servers.Pinfold(self.dir / self._testMethodName)
        first = {"id": "01ARZ3NDEKTSV4RRFFQ69G5FAW", "cid": A, "name": "first", "replicas": 1}
        second = {**first, "id": "01ARZ3NDEKTSV4RRFFQ69G5FAV", "name": "second", "expires": "2099-06-01T00:00:00Z"}
        listing = "\n".join(map(json.dumps, [first, first, second, {**second, "owner": "bob"}]))
        out = subprocess.run([servers.PROGRAM, "store", "import", "--data", p.dir], input=listing, text=True,
                             env=p.env(key=False), capture_output=True, check=False)
        self.assertEqual(out.returncode, 1, out.stderr)
        self.assertRegex(out.stderr, "line 3: .*line 1")
        self.assertIn(" 1 refused", out.stderr)
        p.start()
        self.addCleanup(p.stop)
        self.assertEqual([pin["name"] for pin in p.ask("GET", "/v1/pins").json["pins"]], ["first"])


if __name__ == "__main__":
    servers.main()
