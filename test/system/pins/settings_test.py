#!/usr/bin/env python3
"""Crosses every setting of a pin with every writer, and finds pins by either version of their CID.

The settings come from the table in src/model/pin_settings.c. test/sim/settings_races_test.c crosses them with
concurrent changes.
"""

import base64
import csv
import io
import json
import os
import pathlib
import subprocess
import urllib.parse

import servers
from grpc_client import Grpc
from servers import cid_of, until

TABLE = json.loads(
    subprocess.check_output([os.environ.get("SETTINGS_TABLE", servers.ROOT / "build/test/lib/settings_table")])
)
OPTIONS = {row["name"]: row["option"] for row in TABLE}
FIRST = {row["name"]: row["first"][row["name"]] for row in TABLE}
SECOND = {row["name"]: row["second"][row["name"]] for row in TABLE}
OF_CLUSTER = {row["name"] for row in TABLE if row["of_cluster"]}
FORM = {"Content-Type": "multipart/form-data; boundary=b"}


def without(settings, *names):
    return {name: value for name, value in settings.items() if name not in names}


def settings_of(pin):
    """The settings that a listed pin has, in the form of a request."""
    meta = dict(pin.get("meta", {}))
    shown = {**pin, "gateway": meta.pop("pinfold.gateway", "on"), "meta": meta or None}
    return {name: shown[name] for name in FIRST if shown.get(name) is not None}


def texts(name, value):
    if name == "replicas":
        return [f"{value['min']}-{value['max']}"]
    if isinstance(value, dict):
        return [f"{key}={item}" for key, item in value.items()]
    return value if isinstance(value, list) else [str(value)]


def flag_of(name):
    return OPTIONS[name].replace("replicas", "copies").replace("peer_", "node_").replace("_", "-")


def flags(settings):
    return [
        word
        for name, value in settings.items()
        for text in texts(name, value)
        for word in ("--" + flag_of(name), text)
    ]


def query(settings):
    pairs = [(OPTIONS[name], text) for name, value in without(settings, "meta").items() for text in texts(name, value)]
    return urllib.parse.urlencode(pairs + [(f"meta-{key}", item) for key, item in settings.get("meta", {}).items()])


def form(data):
    return b'--b\r\nContent-Disposition: form-data; name="file"; filename="f"\r\n\r\n' + data + b"\r\n--b--\r\n"


def new_cid():
    return cid_of(os.urandom(16).hex())


class Base(servers.Story):
    maxDiff = None

    def v1(self, method, target, body=None, **more):
        reply = self.p.ask(method, target, body, **more)
        self.assertLess(reply.status, 300, reply.body)
        return reply.json if reply.body else None

    def only_pin(self, cid):
        [pin] = self.v1("GET", "/v1/pins", cid=cid)["pins"]
        return pin

    def cli_json(self, *args, **more):
        return json.loads(self.p.cli(*args, "--json", **more).stdout)

    def new_file(self):
        path = self.dir / os.urandom(8).hex()
        path.write_text(path.name)
        return str(path)


class Writers(Base):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.target = cid_of("followed")
        os.environ["IPFS_NS_MAP"] = f"site.example:/ipfs/{cls.target}"
        [cls.node] = servers.Kubos(cls.dir, 1).nodes
        cls.node.put_block(b"followed")
        cls.rest_port, cls.proxy_port = servers.free_port(), servers.free_port()
        cls.p = servers.Pinfold(
            cls.dir,
            [cls.node.url],
            ipfs_cluster_listen=f"127.0.0.1:{cls.rest_port}",
            ipfs_cluster_proxy_listen=f"127.0.0.1:{cls.proxy_port}",
        ).start()
        [cls.peer] = until(lambda: [peer for peer in cls.p.peers() if peer["up"]], "the node is up")
        placed = {"zone": FIRST["zones"][0], "tags": FIRST["peer_tags"]}
        assert cls.p.ask("PATCH", f"/v1/peers/{cls.peer['id']}", placed).status == 200

    def new_block(self):
        return self.node.put_block(os.urandom(16))

    def make(self):
        return self.v1("POST", "/v1/pins", {"cid": self.new_block(), **FIRST})

    def expect(self, pin, settings):
        self.assertEqual(settings_of(self.v1("GET", f"/v1/pins/{pin['id']}")), settings)

    def cluster(self, port, target):
        reply = servers.ask(port, "POST", target, None, {"Authorization": f"Bearer {self.p.key}"})
        self.assertEqual(reply.status, 200, reply.body)

    def bulk(self, operation, line):
        [result] = self.p.ask("POST", f"/v1/bulk/{operation}", raw=json.dumps(line)).lines
        return result["pin"]

    def sync(self, entry, tag=FIRST["tags"][0]):
        """Syncs a list of one entry, after removing the earlier pins that have the tag."""
        for pin in self.v1("GET", "/v1/pins", tag=tag, limit=1000)["pins"]:
            if pin["cid"] != entry["cid"]:
                self.p.unpin(pin["id"])
        return self.cli_json("pin", "sync", "-", "--tag", tag, stdin=json.dumps(entry))

    def test_each_way_to_create_a_pin_stores_every_setting(self):
        self.expect(self.make(), FIRST)
        self.expect(self.cli_json("pin", "add", self.new_block(), *flags(FIRST)), FIRST)
        cid = self.new_block()
        self.p.cli("pin", "add", "-", stdin=json.dumps({"cid": cid, **FIRST}))
        self.expect(self.only_pin(cid), FIRST)
        self.expect(self.bulk("create", {"cid": self.new_block(), **FIRST}), FIRST)
        self.expect(self.sync({"cid": self.new_block(), **FIRST})["pin"], FIRST)
        cid = self.new_block()
        Grpc(self.p.port).start("pinfold.v1.Pins/Create", {"cid": cid, **FIRST}, self.p.key)
        self.expect(self.only_pin(cid), FIRST)
        of_upload = without(FIRST, "origins")
        self.expect(self.cli_json("add", self.new_file(), *flags(of_upload)), of_upload)
        uploaded = self.v1("POST", f"/v1/add?{query(of_upload)}", raw=form(os.urandom(8)), headers=FORM)
        self.expect(uploaded, of_upload)

    def test_a_listed_pin_can_be_added_again(self):
        listed = {**self.make(), "cid": self.new_block()}
        self.p.cli("pin", "add", "-", stdin=json.dumps(listed))
        self.expect(self.only_pin(listed["cid"]), FIRST)

    def test_a_table_has_a_column_for_each_setting(self):
        cells = {name: ",".join(texts(name, value)) for name, value in FIRST.items()}
        values = {**cells, "meta": json.dumps(FIRST["meta"])}.values()
        for header in FIRST, map(flag_of, FIRST):
            cid, table = self.new_block(), io.StringIO()
            csv.writer(table).writerows([["cid", *header], [cid, *values]])
            self.p.cli("pin", "add", "-", stdin=table.getvalue())
            self.expect(self.only_pin(cid), FIRST)

    def test_an_entry_that_differs_in_one_setting_is_not_taken_for_the_pin(self):
        for name, value in SECOND.items():
            with self.subTest(setting=name):
                pin = self.make()
                self.assertEqual(self.bulk("create?reuse=true", {"cid": pin["cid"], **FIRST})["id"], pin["id"])
                made = self.bulk("create?reuse=true", {"cid": pin["cid"], **FIRST, name: value})
                self.assertEqual(made["id"] == pin["id"], name in ("expires", "origins"))
                self.expect(made, {**FIRST, name: max(value, FIRST[name]) if name == "expires" else value})

    def test_a_sync_changes_one_setting_and_keeps_the_others(self):
        for name, value in without(SECOND, "name", "tags").items():
            with self.subTest(setting=name):
                pin = self.make()
                entry = {"cid": pin["cid"], "name": FIRST["name"], name: value}
                self.assertEqual(self.sync(entry)["changes"], [name])
                self.expect(pin, {**FIRST, name: value})

    def test_each_way_to_change_a_setting_keeps_the_others(self):
        grpc = Grpc(self.p.port)
        writers = {
            "PATCH": lambda pin, change: self.v1("PATCH", f"/v1/pins/{pin['id']}", change),
            "bulk": lambda pin, change: self.bulk("update", {"id": pin["id"], **change}),
            "pin update": lambda pin, change: self.p.cli("pin", "update", pin["id"], *flags(change)),
            "gRPC": lambda pin, change: grpc.start("pinfold.v1.Pins/Update", {"id": pin["id"], **change}, self.p.key),
        }
        for writer, write in writers.items():
            for name, value in SECOND.items():
                with self.subTest(writer=writer, setting=name):
                    pin = self.make()
                    write(pin, {name: value, "gateway": "off"} if name == "meta" else {name: value})
                    self.expect(pin, {**FIRST, name: value})

    def test_a_retry_keeps_every_setting(self):
        pin = self.make()
        self.p.cli("pin", "retry", pin["id"])
        self.expect(pin, FIRST)

    def test_a_restore_keeps_every_setting(self):
        pin = self.make()
        self.p.unpin(pin["id"])
        self.expect(self.cli_json("pin", "restore", pin["id"]), FIRST)

    def test_each_way_to_replace_a_pin_inherits_the_other_settings(self):
        def by_api(pin, change):
            body = {"cid": self.new_block(), "inherit": True, **change}
            return self.v1("POST", f"/v1/pins/{pin['id']}/replace", body)

        def by_upload(pin, change):
            target = f"/v1/add?replace={pin['id']}&inherit=true&{query(change)}"
            return self.v1("POST", target, raw=form(os.urandom(8)), headers=FORM)

        def by_update(pin, change):
            return self.cli_json("pin", "update", pin["id"], "--cid", self.new_block(), *flags(change))

        def by_add(pin, change):
            return self.cli_json("add", self.new_file(), "--replace", pin["id"], *flags(change))

        for write in (by_api, by_upload, by_update, by_add):
            # An upload needs a node that its pin allows.
            fixed = ("origins", "zones", "peer_tags") if write in (by_upload, by_add) else ()
            for change in [{}, *({name: value} for name, value in without(SECOND, *fixed).items())]:
                with self.subTest(writer=write.__name__, change=change):
                    self.expect(write(self.make(), change), {**without(FIRST, "origins"), **change})

    def test_a_replacement_inherits_the_mode_and_no_expiry(self):
        self.v1("PATCH", "/v1/owners/brief", {"ttl": "1h"})
        key = self.p.owner_key("brief")
        old = self.p.pin(self.new_block(), key, mode="direct", expires=None)
        new = self.v1("POST", f"/v1/pins/{old}/replace", {"cid": self.new_block(), "inherit": True}, key=key)
        self.assertEqual((new["mode"], new.get("expires")), ("direct", None))

    def test_a_standard_replacement_lives_at_least_as_long_as_a_new_pin(self):
        self.v1("PATCH", "/v1/owners/daily", {"ttl": "24h"})
        key = self.p.owner_key("daily")
        for expiry, stays in ({"ttl": "1h"}, False), ({"ttl": "48h"}, True), ({"expires": None}, True):
            old = self.v1("POST", "/v1/pins", {"cid": self.new_block(), **expiry}, key=key)
            made = self.p.ask("POST", f"/pins/{old['id']}", {"cid": self.new_block()}, key).json["requestid"]
            new = self.v1("GET", f"/v1/pins/{made}", key=key)
            self.assertEqual(new.get("expires") == old.get("expires"), stays, expiry)

    def test_a_policy_sees_the_inherited_settings_also_in_a_replay(self):
        key = self.p.owner_key("ruled")
        old = self.p.pin(self.new_block(), key, priority=5)
        rule = {"id": "low", "actions": ["pins:write"], "when": [{"attr": "priority", "op": "at_most", "value": 4}]}
        self.v1("PUT", "/v1/policy", {"rules": [rule]}, headers={"Pinfold-Owner": "ruled"})
        target, body = f"/v1/pins/{old}/replace", {"cid": self.new_block()}
        self.assertEqual(self.p.ask("POST", target, body, key).status, 403)
        once = {"key": key, "headers": {"Idempotency-Key": "k"}}
        first, again = (self.v1("POST", target, {**body, "inherit": True}, **once) for _ in range(2))
        self.assertEqual(first["id"], again["id"])
        self.assertEqual(self.p.ask("POST", target, body, **once).status, 422)

    def test_a_replacement_without_inherit_keeps_only_the_opt_out(self):
        defaults = {"replicas": {"min": 1, "max": 1}, "priority": 0, "gateway": "off"}
        cid = self.new_block()
        self.v1("POST", f"/v1/pins/{self.make()['id']}/replace", {"cid": cid})
        self.assertEqual({name: settings_of(self.only_pin(cid))[name] for name in defaults}, defaults)
        self.assertFalse({"name", "tags", "zones", "expires"} & settings_of(self.only_pin(cid)).keys())

    def test_a_standard_replacement_keeps_every_setting(self):
        cid = self.new_block()
        self.v1("POST", f"/pins/{self.make()['id']}", {"cid": cid})
        self.expect(self.only_pin(cid), without(FIRST, "origins"))

    def test_the_ports_of_ipfs_cluster_keep_what_they_cannot_name(self):
        said = query({name: SECOND[name] for name in ("name", "meta")}) + f"&expire-at={SECOND['expires']}"
        changed = {**FIRST, **{name: SECOND[name] for name in ("name", "meta", "expires")}}
        for more in ("", f"&user-allocations={self.peer['id']}"):  # a revision, and a replacement
            cid = self.make()["cid"]
            self.cluster(self.rest_port, f"/pins/{cid}?{said}{more}")
            self.expect(self.only_pin(cid), changed)
        cid = self.make()["cid"]
        self.cluster(self.proxy_port, f"/api/v0/pin/add?arg={cid}&name=other")
        self.expect(self.only_pin(cid), {**FIRST, "name": "other"})
        for port, target in (
            (self.rest_port, "/pins/{new}?pin-update={old}"),
            (self.proxy_port, "/api/v0/pin/update?arg={old}&arg={new}"),
            (self.proxy_port, "/api/v0/pin/update?arg={old}&arg={new}&unpin=false"),
        ):
            cid = self.new_block()
            self.cluster(port, target.format(old=self.make()["cid"], new=cid))
            self.expect(self.only_pin(cid), without(FIRST, "origins"))

    def test_a_follow_gives_its_versions_every_setting(self):
        follow = self.v1("POST", "/v1/follows", {"name": "site.example", "pin": FIRST})
        self.assertEqual(settings_of(follow["pin"]), FIRST)
        [version] = until(lambda: self.v1("GET", "/v1/follows/site.example")["versions"], "the name is resolved")
        self.expect(version, FIRST)
        follow = self.v1("POST", "/v1/follows", {"name": "site.example"})
        self.assertEqual(settings_of(follow["pin"]), {"gateway": "off"})
        self.p.cli("follow", "add", "site.example", "--gateway", "on")
        self.expect(version, {**FIRST, "gateway": "on"})


class Importers(Base):
    def setUp(self):
        self.p = self.serve("target")

    def serve(self, name):
        p = servers.Pinfold(self.dir / self._testMethodName / name, [self.fake().url]).start()
        self.addCleanup(p.kill)
        p.await_nodes(1)
        return p

    def store_import(self, pin):
        self.p.stop()
        out = self.p.cli("store", "import", "--json", "--data", str(self.p.dir), stdin=json.dumps(pin))
        self.p.start()
        return json.loads(out.stdout)["written"]

    def migrate(self, pin, code=0):
        return self.p.cli("migrate", "-", stdin=json.dumps(pin), code=code)

    @staticmethod
    def cluster_pin(**more):
        pin = {"cid": new_cid(), "replication_factor_min": 1, "replication_factor_max": 1, "type": "pin"}
        return {**pin, "max_depth": -1, "name": "at the source", **more}

    def edit(self, cid, settings):
        self.v1("PATCH", f"/v1/pins/{self.only_pin(cid)['id']}", settings)

    def expect(self, cid, settings):
        have = settings_of(self.only_pin(cid))
        self.assertEqual({name: have.get(name) for name in settings}, settings)

    def test_migrating_again_changes_only_what_the_source_changed(self):
        pin = self.cluster_pin()
        self.migrate(pin)
        self.edit(pin["cid"], FIRST)
        before = self.only_pin(pin["cid"])["id"]
        self.migrate(pin, code=1)
        self.expect(pin["cid"], FIRST)
        self.assertEqual(self.only_pin(pin["cid"])["id"], before)
        self.migrate({**pin, "name": "renamed"}, code=1)
        self.expect(pin["cid"], {**FIRST, "name": "renamed"})

    def test_settings_that_the_source_lacks_are_no_difference(self):
        own = without(FIRST, *OF_CLUSTER)
        pin = self.cluster_pin()
        self.migrate(pin)
        self.edit(pin["cid"], {**without(own, "gateway"), "meta": {"pinfold.gateway": "off"}})
        for source in (pin, {**pin, "name": "renamed"}):
            self.migrate(source)
            self.expect(pin["cid"], {**own, "name": source["name"]})

    def test_importing_again_keeps_what_the_file_lacks(self):
        own = without(FIRST, *OF_CLUSTER)
        pin = self.cluster_pin()
        self.assertEqual(self.store_import(pin), 1)
        self.edit(pin["cid"], {**without(own, "gateway"), "meta": {"pinfold.gateway": "off"}})
        self.assertEqual(self.store_import(pin), 0)
        self.expect(pin["cid"], own)
        self.assertEqual(self.store_import({**pin, "name": "renamed"}), 1)
        self.expect(pin["cid"], {**own, "name": "renamed"})
        self.store_import({**pin, "tags": [], "metadata": {"pinfold.gateway": "on"}})
        self.expect(pin["cid"], {**own, "tags": None, "gateway": "on"})

    def test_an_import_does_not_publish_content_that_its_owner_keeps_private(self):
        for write in (self.migrate, self.store_import):
            pin = self.cluster_pin()
            self.p.pin(pin["cid"], gateway="off")
            write(pin)
            pins = self.v1("GET", "/v1/pins", cid=pin["cid"])["pins"]
            self.assertEqual([settings_of(listed)["gateway"] for listed in pins], ["off", "off"])

    def test_a_listing_clears_a_list_that_its_source_has_cleared(self):
        listed = self.v1("POST", "/v1/pins", {"cid": new_cid(), "tags": ["t"], "zones": ["z"]})
        for write, code in ((self.migrate, {"code": 1}), (self.store_import, {})):
            pin = {**listed, "cid": new_cid()}
            write(pin)
            self.edit(pin["cid"], {"peer_tags": ["here"]})
            write(without(pin, "tags", "zones"), **code)
            self.expect(pin["cid"], {"tags": None, "zones": None, "peer_tags": ["here"]})

    def test_a_status_listing_keeps_replicas_and_expiry(self):
        pin = self.cluster_pin()
        self.store_import(pin)
        self.edit(pin["cid"], FIRST)
        self.store_import({"cid": pin["cid"], "name": "renamed", "peer_map": {}})
        self.expect(pin["cid"], {**without(FIRST, "meta"), "name": "renamed"})

    def test_a_listing_and_a_store_carry_every_setting(self):
        source = self.serve("source")
        listed, stored = (source.ask("POST", "/v1/pins", {"cid": new_cid(), **FIRST}).json for _ in range(2))
        source.unpin(listed["id"])
        source.stop()
        self.p.cli("migrate", "--from-store", str(source.dir), "--same-owner", "admin")
        self.expect(stored["cid"], FIRST)
        self.store_import(listed)
        self.expect(listed["cid"], FIRST)
        self.migrate({**listed, "cid": cid_of("migrated")})
        self.expect(cid_of("migrated"), FIRST)

    def test_an_entry_is_imported_as_pin_add_reads_it(self):
        by_flags = {flag_of(name): value for name, value in FIRST.items()}

        def add(pin):
            self.p.cli("pin", "add", "-", stdin=json.dumps(pin))

        for write in add, self.migrate, self.store_import:
            for settings in FIRST, by_flags:
                cid = new_cid()
                write({"cid": cid, **settings})
                self.expect(cid, FIRST)

    def test_an_import_refuses_a_pin_whose_setting_it_cannot_read(self):
        for name, value in ("expires", "03/04/2050"), ("tags", ["x" * 65]), ("priority", "high"), ("zones", "eu"):
            pin = {"cid": new_cid(), name: value}
            self.assertIn("refused", self.migrate(pin, code=1).stderr)
            self.assertEqual(self.v1("GET", "/v1/pins", cid=pin["cid"])["pins"], [])

    def test_an_import_skips_comments(self):
        cid = new_cid()
        self.p.cli("migrate", "-", stdin=f"// saved today\n```json\n{json.dumps({'cid': cid, **FIRST})}\n```\n")
        self.expect(cid, FIRST)

    def test_an_import_that_trims_metadata_keeps_the_opt_out(self):
        pin = self.cluster_pin(metadata={f"key-{i:03}": "v" * 1017 for i in range(100)}, gateway="off")
        self.assertIn("metadata entries to fit", self.migrate(pin).stderr)
        self.expect(pin["cid"], {"gateway": "off"})

    def test_an_import_names_the_gateway_urls_that_it_cannot_keep(self):
        listed = self.v1("POST", "/v1/pins", {"cid": new_cid(), "origin_urls": ["https://gateway.example"]})
        for pin in {**listed, "cid": new_cid()}, {"cid": new_cid(), "origin": "https://gateway.example"}:
            self.assertIn("origin_urls", self.migrate(pin).stderr)

    def test_an_export_and_a_backup_carry_every_setting(self):
        source = self.serve("source")
        cid = source.ask("POST", "/v1/pins", {"cid": new_cid(), **FIRST}).json["cid"]
        backup, export = (str(source.dir.parent / name) for name in ("backup", "export.json"))
        source.cli("store", "backup", backup)
        source.stop()
        source.cli("store", "export", export, "--force", "--data", str(source.dir))
        self.store_import(json.loads(pathlib.Path(export).read_text()))
        self.expect(cid, FIRST)
        self.p.stop()
        self.p.cli("store", "restore", backup, "--replace", "--data", str(self.p.dir))
        self.p = self.p.start()
        self.assertEqual(settings_of(self.v1("GET", "/v1/pins", key=source.key)["pins"][0]), FIRST)

    def test_migrating_a_store_again_keeps_edits_of_other_settings(self):
        source = self.serve("source")
        cid = new_cid()
        theirs = source.pin(cid, tags=["at-source"], priority=9)
        source.stop()
        self.p.pin(new_cid())  # so the stores are merged, and pins get new ids
        self.p.cli("migrate", "--from-store", str(source.dir), "--same-owner", "admin")
        self.edit(cid, without(FIRST, "priority"))
        source.start().ask("PATCH", f"/v1/pins/{theirs}", {"priority": 0})
        source.stop()
        self.p.cli("migrate", "--from-store", str(source.dir), code=1)
        self.expect(cid, {**FIRST, "priority": 0})


class CidVersions(Base):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.rest_port = servers.free_port()
        cls.node = servers.FakeKubo()
        cls.addClassCleanup(cls.node.stop)
        cls.p = servers.Pinfold(cls.dir, [cls.node.url], ipfs_cluster_listen=f"127.0.0.1:{cls.rest_port}").start()

    def setUp(self):
        self.v1_cid = cid_of(self._testMethodName, 0x70)
        self.raw_cid = cid_of(self._testMethodName)
        number = int.from_bytes(base64.b32decode(self.v1_cid[1:].upper() + "======")[2:], "big")
        digits = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz"
        self.v0_cid = "".join(digits[number // 58**i % 58] for i in reversed(range(46)))
        self.pin = self.p.pin(self.v0_cid, name="v0")

    def left(self):
        return sorted(pin["cid"] for pin in self.v1("GET", "/v1/pins", cid=f"{self.v0_cid},{self.v1_cid}")["pins"])

    def test_v1_and_the_commands_find_both_and_an_exact_match_wins(self):
        self.assertEqual(self.only_pin(self.v1_cid)["id"], self.pin)
        self.assertEqual(self.cli_json("pin", "ls", "--all-owners", "--cid", self.v1_cid)["id"], self.pin)
        self.assertEqual(self.cli_json("pin", "get", self.v1_cid)["id"], self.pin)
        exact = self.p.pin(self.v1_cid)
        self.p.pin(self.raw_cid)
        self.assertEqual(self.v1("GET", "/v1/pins", cid=self.v0_cid, count="true")["count"], 2)
        self.assertEqual(self.cli_json("pin", "get", self.v1_cid)["id"], exact)
        self.assertEqual(self.cli_json("pin", "get", self.v0_cid)["id"], self.pin)
        for args in ([], ["--all"]):
            self.assertIn(f"stays pinned as {self.v0_cid}", self.p.cli("pin", "rm", self.v1_cid, *args).stderr)
            self.assertEqual(self.left(), [self.v0_cid])
            self.p.pin(self.v1_cid)

    def test_a_misspelled_filter_is_refused(self):
        reply = self.p.ask("GET", "/v1/pins", tags="x")
        self.assertEqual((reply.status, reply.json["detail"]), (400, 'unknown parameter "tags"; did you mean "tag"?'))
        self.assertEqual(self.p.ask("DELETE", f"/v1/pins/{self.pin}?dry_run=true").status, 400)
        self.assertEqual(self.left(), [self.v0_cid])

    def test_the_standard_apis_match_exactly(self):
        every = "queued,pinning,pinned,failed"
        self.assertEqual(self.v1("GET", "/pins", cid=self.v1_cid, status=every)["count"], 0)
        self.assertEqual(self.v1("GET", "/pins", cid=self.v0_cid, status=every)["count"], 1)
        headers = {"Authorization": f"Bearer {self.p.key}"}
        self.assertEqual(servers.ask(self.rest_port, "DELETE", f"/pins/{self.v1_cid}", None, headers).status, 404)

    def test_a_removal_by_the_other_version_needs_yes(self):
        for args in ([self.v1_cid], ["--all", self.v1_cid], ["-"]):
            with self.subTest(args=args):
                refusal = self.p.cli("pin", "rm", *args, stdin=self.v1_cid, code=1).stderr
                self.assertIn(self.v0_cid, refusal)
                self.assertIn("--yes", refusal)
                self.assertEqual(self.left(), [self.v0_cid])
                self.assertIn(self.v0_cid, self.p.cli("pin", "rm", *args, "--yes", stdin=self.v1_cid).stderr)
                self.assertEqual(self.left(), [])
                self.p.pin(self.v0_cid)
        self.assertIn("1 matched by the other version", self.p.cli("pin", "rm", "--cid", self.v1_cid, "--yes").stderr)
        self.assertEqual(self.left(), [])

    def test_deny_add_counts_all_pins_and_names_the_readable_ones(self):
        theirs = self.p.pin(self.raw_cid, self.p.owner_key("tenant"), name="secret")
        for args in ([self.v1_cid], ["-"]):
            said = self.p.cli("deny", "add", *args, stdin=self.v1_cid).stderr
            for text in (self.pin, f"{theirs} of owner tenant", "2 existing pins"):
                self.assertIn(text, said)
        rule = {"id": "blind", "actions": ["pins:read"], "when": [{"attr": "method", "op": "in", "value": ["key"]}]}
        self.v1("PUT", "/v1/policy", {"rules": [rule]}, headers={"Pinfold-Owner": "tenant"})
        entry = self.v1("POST", "/v1/deny", {"cid": self.v1_cid})
        self.assertEqual((entry["pin_count"], [pin["id"] for pin in entry["pins"]]), (2, [self.pin]))
        self.assertIn("not counted for 1 entry", self.p.cli("deny", "add", "ab" * 32).stderr)


if __name__ == "__main__":
    servers.main()
