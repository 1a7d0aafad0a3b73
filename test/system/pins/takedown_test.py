"""Removing content for all owners, undoing that, and what a restore of the store does to it."""

import json
import shutil

import servers
from distributed import two_servers
from lost_found import FOUND, WithNodes, entries, plant
from queries import get, rows
from restores import OFFLINE, back_up
from servers import cid_of, until


class Undo(WithNodes):
    def test_a_restore_by_filter_stays_within_the_storage_quota(self):
        p = self.start()
        pins = self.pin(*range(6), tags=["batch"]).values()
        (size,) = {until(lambda pin=pin: get(p, pin).get("size"), "it is measured") for pin in pins}
        p.cli("pin", "rm", "--tag", "batch", "--yes")
        until(lambda: not self.nodes[0].pins(), "they are unpinned")
        p.cli("owner", "set", "admin", "--max-bytes", str(2 * size))
        told = p.cli("pin", "restore", "--since", "1h", code=1).stderr
        self.assertIn("Restored 2 pins; 4 refused", told)
        self.assertIn("storage quota", told)

    def test_a_removal_for_all_owners_is_undone_for_all_owners(self):
        p = self.start()
        keys = {owner: p.owner_key(owner) for owner in ("ada", "bob")}
        pins = [(owner, p.pin(cid_of("shared"), key, name=name)) for owner, key in keys.items() for name in "abc"]
        p.cli("pin", "rm", "--cid", cid_of("shared"), "--all-owners", "--yes")
        self.assertRegex(p.cli("pin", "ls", "--removed", "--all-owners").stdout, rf"{pins[0][1]} .* ada")
        for limit in (2, 3):
            pages = [p.ask("GET", "/v1/removed", all_owners="true", limit=limit).json]
            while cursor := pages[-1].get("next"):
                pages.append(p.ask("GET", "/v1/removed", all_owners="true", limit=limit, cursor=cursor).json)
            self.assertCountEqual([(r["owner"], r["id"]) for page in pages for r in page["pins"]], pins)
        self.assertEqual(p.ask("GET", "/v1/removed", key=keys["ada"], all_owners="true").status, 403)
        for all_owners in ("true", "false"):
            self.assertEqual(p.ask("GET", "/v1/removed", all_owners=all_owners, cursor="x").status, 400)

        restore = ("pin", "restore", "--all-owners")
        self.assertIn("filter", p.cli(*restore, code=2).stderr)
        self.assertIn("--cid", p.cli(*restore, cid_of("shared"), code=2).stderr)
        self.assertEqual(len(rows(p, *restore, "--since", "1h", "--dry-run")), 6)
        self.assertCountEqual([(r["owner"], r["restored_from"]) for r in rows(p, *restore, "--since", "1h")], pins)
        self.assertEqual(rows(p, *restore, "--since", "1h"), [])
        self.assertEqual(len(rows(p, "pin", "ls", "--owner", "bob", "--status", "pinned")), 3)


class WithKept(WithNodes):
    def stuck(self, name, **fields):
        """Returns the CID that is kept, the id of its replaced pin, and the id of the pin that keeps it."""
        ((cid, old),) = self.pin(name, name=name).items()
        body = {"cid": cid_of(f"after {name}"), "zones": ["nowhere"], **fields}
        new = self.p.ask("POST", f"/v1/pins/{old}/replace", body).json["id"]
        until(lambda: "kept" in get(self.p, new), "the old content is kept")
        return cid, old, new


class Kept(WithKept):
    def test_the_api_lists_it_only_on_request_and_only_for_its_owner(self):
        p = self.start()
        cid, old, new = self.stuck("site")
        self.assertEqual(p.ask("GET", "/v1/pins", cid=cid).json, {"pins": []})
        self.assertEqual(p.ask("GET", "/pins", cid=cid, with_kept="true").json["count"], 0)
        page = p.ask("GET", "/v1/pins", cid=cid, with_kept="true").json
        self.assertEqual((page["pins"], [(k["id"], k["kept_by"]) for k in page["kept"]]), ([], [(old, new)]))
        self.assertEqual(p.ask("GET", "/v1/pins", with_kept="true").status, 400)
        other = p.owner_key("other")
        self.assertEqual(p.ask("GET", "/v1/pins", key=other, cid=cid, with_kept="true").json["kept"], [])
        self.assertEqual(p.ask("DELETE", f"/v1/kept/{old}", key=other).status, 404)
        self.assertEqual(p.ask("DELETE", f"/v1/pins/{old}").status, 404)
        for _ in range(2):
            self.assertEqual(p.ask("DELETE", f"/v1/kept/{old}", headers={"Idempotency-Key": "k"}).status, 204)
        self.assertEqual(p.ask("POST", "/v1/store/check", {}).json["wrong"], 0)

    def test_a_take_down_finds_it_ends_only_the_keeping_and_can_be_undone(self):
        p = self.start()
        cid, old, new = self.stuck("site")
        p.pin(cid, p.owner_key("other"))
        keeper = f"Pin {new} of owner admin keeps the replaced content {cid}"
        remove = ("pin", "rm", "--cid", cid, "--all-owners")
        for command in (("deny", "add", cid), ("pin", "ls", cid), (*remove, "--dry-run")):
            self.assertIn(keeper, p.cli(*command).stderr)
        self.assertIn(keeper, p.cli("pin", "get", cid, code=1).stderr)
        self.assertEqual([(r["id"], r["status"]) for r in rows(p, "pin", "ls", cid)], [(old, "kept")])

        self.assertIn("Removed 1 pin and the kept content of 1 replaced pin.", p.cli(*remove, "--yes").stderr)
        until(lambda: not self.nodes[0].pins(), "it is unpinned")
        self.assertEqual([r["id"] for r in rows(p, "pin", "ls", "--all-owners")], [new])
        restore = ("pin", "restore", "--cid", cid, "--all-owners")
        self.assertIn("deny list", p.cli(*restore, code=1).stderr)
        p.cli("deny", "rm", cid)
        self.assertCountEqual([r["owner"] for r in rows(p, *restore)], ["admin", "other"])

    def test_its_listing_is_input_for_pin_add(self):
        p = self.start()
        cid, _, new = self.stuck("site")
        listing = p.cli("pin", "ls", cid, "--json").stdout
        self.assertEqual(json.loads(listing)["kept_by"], new)
        p.cli("pin", "add", "-", "--wait", stdin=listing)
        self.assertEqual([(r["cid"], r["name"]) for r in rows(p, "pin", "ls", "--status", "pinned")], [(cid, "site")])
        p.cli("migrate", "-", "--owner", "other", stdin=listing)
        self.assertEqual([(r["cid"], r["name"]) for r in rows(p, "pin", "ls", "--owner", "other")], [(cid, "site")])
        p.cli("deny", "add", "-", stdin=listing)
        self.assertEqual([r["cid"] for r in rows(p, "deny", "ls")], [cid])

    def test_taking_down_a_replacement_names_the_content_that_it_keeps(self):
        p = self.start()
        cid, old, _ = self.stuck("site")
        for flag in ("--dry-run", "--yes"):
            told = p.cli("pin", "rm", "--cid", cid_of("after site"), "--all-owners", flag).stderr
            self.assertRegex(told, f"also removes the replaced content {cid}.*`pinfold pin restore {old}`")
        self.assertEqual([r["cid"] for r in rows(p, "pin", "restore", old)], [cid])

    def test_the_advice_for_the_middle_of_a_chain_works(self):
        p = self.start()
        cid, _, new = self.stuck("site")
        p.ask("POST", f"/v1/pins/{new}/replace", {"cid": cid_of("last"), "zones": ["nowhere"]})
        until(lambda: rows(p, "pin", "ls", cid_of("after site")), "the middle is kept")
        remove = ("pin", "rm", "--cid", cid_of("after site"), "--yes")
        self.assertIn("Remove that content first", p.cli(*remove, code=1).stderr)
        p.cli("pin", "rm", cid)
        (restored,) = rows(p, "pin", "restore", cid)
        p.cli(*remove)
        until(lambda: p.status(restored["id"]) == "pinned", "the oldest content has a pin of its own")

    def test_a_cid_as_an_argument_removes_it(self):
        p = self.start()
        cid, _, _ = self.stuck("site")
        self.stuck("site")
        self.assertIn("--all", p.cli("pin", "rm", cid, code=1).stderr)
        p.cli("pin", "rm", cid, "--all")
        self.stuck("site")
        self.pin("site")
        self.assertIn("admin keeps", p.cli("pin", "rm", cid).stderr)
        self.assertIn("no longer keeps", p.cli("pin", "rm", cid).stderr)
        until(lambda: not self.nodes[0].pins(), "it is unpinned")
        self.assertEqual(len(rows(p, "pin", "ls")), 3)
        self.assertEqual([r["name"] for r in rows(p, "pin", "restore", cid)], ["site"])

    def test_it_is_removed_before_a_pin_that_keeps_the_same_cid(self):
        p = self.start()
        cid = cid_of("root", 0x70)
        (old,) = rows(p, "pin", "add", cid, "--mode", "direct", "--wait")
        body = {"cid": cid, "mode": "recursive", "zones": ["nowhere"]}
        new = p.ask("POST", f"/v1/pins/{old['id']}/replace", body).json["id"]
        until(lambda: "kept" in get(p, new), "the root block is kept")
        results = rows(p, "pin", "rm", "--cid", cid, "--yes")
        self.assertEqual([(r["id"], r["status"]) for r in results], [(old["id"], 204), (new, 204)])

    def test_it_counts_while_its_node_is_down(self):
        p = self.start(peer_grace="1s", peer_suspect_after="2s", peer_down_after="3s")
        cid, _, new = self.stuck("site")
        with self.subTest("peer rm"):
            last = rows(p, "peer", "rm", "1", "--lost", "--dry-run")
            self.assertEqual([(r["id"], r["cid"], r["kept"]) for r in last], [(new, cid, True)])
        (own,) = self.pin("own").values()
        self.nodes[0].stop()
        until(lambda: p.status(own) == "failed" and not p.ask("GET", "/v1/usage").json["bytes"], "both are lost")
        with self.subTest("status"):
            self.assertRegex(p.cli("status").stdout, rf"(?s)pins_lost: 2 pins.*pin {new} [^\n]*{cid}: .*replaced")
            lost = rows(p, "pin", "ls", "--lost", "--all-owners")
            self.assertCountEqual([r.get("kept_by", r["id"]) for r in lost], [own, new])
        self.assertIn("Skipped 2", p.cli("pin", "rm", "--status", "queued,failed", "--yes").stderr)
        self.assertEqual(get(p, new)["kept"]["cid"], cid)

    def test_a_policy_on_either_pin_protects_it(self):
        p = self.start()
        cid, _, new = self.stuck("old")
        p.cli("pin", "update", new, "--name", "new")
        key = p.owner_key("admin")
        for name in ("old", "new"):
            rule = {"id": "hold", "actions": ["pins:delete"], "when": [{"attr": "name", "op": "prefix", "value": name}]}
            self.assertLess(p.ask("PUT", "/v1/policy", {"rules": [rule]}).status, 300)
            self.assertIn("1 refused", p.cli("pin", "rm", "--cid", cid, "--yes", code=1, PINFOLD_KEY=key).stderr)
        self.assertIn("kept", get(p, new))


class Migration(WithKept):
    def start_target(self):
        """Replaces the server by one with a new store, and returns the command that moves the old store there."""
        source = self.p
        source.stop()
        self.p = servers.Pinfold(f"{source.dir.parent}-target", [node.url for node in self.nodes]).start()
        self.addCleanup(self.p.kill)
        self.p.await_nodes(len(self.nodes))
        return "migrate", "--from-store", str(source.dir), "--same-owner", "admin"

    def test_a_whole_move_keeps_the_kept_content_for_its_pin(self):
        self.start(3)
        cid, _, middle = self.stuck("site")
        body = {"cid": cid_of("last"), "zones": ["nowhere"]}
        last = self.p.ask("POST", f"/v1/pins/{middle}/replace", body).json["id"]
        copies, migrate = self.copies(cid), self.start_target()
        p = self.p
        self.assertNotIn(cid, p.cli(*migrate).stderr)
        p.cli(*migrate, "--verify")
        p.cli("migrate", "finish")
        self.assertEqual(p.ask("GET", f"/v1/pins/{last}").json["kept"]["cid"], cid)
        self.assertEqual((entries(p), self.copies(cid)), ({}, copies))
        p.unpin(last)
        until(lambda: not any(self.copies(cid)), "it ends with its pin")

    def test_a_merge_makes_an_entry_of_kept_content(self):
        self.start(3)
        cid, _, middle = self.stuck("site")
        body = {"cid": cid_of("last"), "zones": ["nowhere"]}
        last = self.p.ask("POST", f"/v1/pins/{middle}/replace", body).json["id"]
        (finished,) = self.pin("finished").values()
        self.p.cli("pin", "update", finished, "--cid", cid_of("arrives"))
        self.p.cli("pin", "wait", cid_of("arrives"))
        copies = self.copies(cid)
        migrate = self.start_target()
        p = self.p
        self.pin("own")
        dry_run = p.cli(*migrate, "--dry-run").stderr
        self.assertEqual(entries(p), {})
        told = p.cli(*migrate).stderr
        self.assertEqual(list(entries(p)), [cid], told)
        for text in (dry_run, told):
            self.assertRegex(text, f"warning: {cid} of admin: pin {last} .*`pinfold pin add {cid} --owner admin")
        p.cli(*migrate)
        p.cli(*migrate, "--verify")
        entry = self.found([cid])[cid]
        self.assertEqual((entry["tags"], entry["meta"]), (["replaced"], {"pinfold.gateway": "off"}))
        self.assertEqual(self.copies(cid), copies)
        p.cli("migrate", "finish")
        self.assertIn("Removed 1 pin", p.cli("pin", "rm", "--cid", cid, "--all-owners", "--yes").stderr)
        until(lambda: not any(self.copies(cid)), "a take-down reaches it")

    def test_an_export_fails_if_it_lacks_kept_content(self):
        p = self.start()
        self.stuck("site")
        reason = "The export lacks the kept content of 1 replaced pin."
        export = ("store", "export", "--data", str(p.dir))
        self.assertIn(reason, p.cli(*export, "--all-owners", code=1).stderr)
        p.cli(*export, "--owner", "other")
        p.stop()
        self.assertIn(reason, p.cli(*export, "--all-owners", code=1, **OFFLINE).stderr)

    def test_a_move_to_one_owner_makes_a_pin_of_kept_content(self):
        self.start()
        cid, _, _ = self.stuck("site")
        migrate = self.start_target()
        self.assertIn("separate pin", self.p.cli(*migrate, "--owner", "heir").stderr)
        self.p.cli("pin", "wait", cid, "--owner", "heir")


class Contains(servers.Story):
    def test_an_unfinished_pin_is_found_or_named_when_its_node_is_down(self):
        kubos = servers.Kubos(self.dir, 2)
        self.addCleanup(kubos.stop)
        other, holder = kubos.nodes
        p = servers.Pinfold(self.dir / "server", [other.url, holder.url], worker_stall_timeout="3s", peer_grace="1h")
        self.addCleanup(p.stop)
        p.start()
        denied, absent = (holder.put_block(text) for text in (b"denied", b"absent"))
        empty = holder.rpc("files/stat", arg="/").json["Hash"]

        def with_link(folder, name, cid):
            return holder.ipfs("object", "patch", "add-link", folder, name, cid).strip()

        inner = with_link(empty, "denied", denied)
        root = with_link(with_link(empty, "inner", inner), "missing", absent)
        holder.rpc("block/rm", arg=absent)
        pin = p.pin(root, replicas=2)
        p.cli("deny", "add", denied)
        until(lambda: other.has(inner) and p.status(pin) != "queued", "both nodes have a part")
        until(lambda: pin in p.cli("pin", "ls", "--contains", denied, "--json").stdout, "the pin is found")
        self.assertEqual(p.cli("pin", "ls", "--contains", cid_of("elsewhere"), "--json").stdout, "")
        holder.kill()
        other.rpc("block/rm", arg=inner)
        self.assertIn(pin, p.cli("pin", "rm", "--contains", denied, "--dry-run", code=1).stderr)


class TwoServers(WithKept):
    def setUp(self):
        super().setUp()
        scylla = servers.FakeScylla("--nodes", 1, "--replicas", 1, "--strict")
        self.addCleanup(scylla.stop)
        self.nodes = [self.fake()]
        self.p, self.second, _ = processes = two_servers(self.dir / self._testMethodName, self.nodes, scylla)
        for process in processes:
            self.addCleanup(process.stop)

    def test_each_server_sees_the_take_down_of_the_other(self):
        first, second = both = self.p, self.second
        cid, old, new = self.stuck("site")
        key = first.owner_key("other")
        other = first.pin(cid, key)

        def listed(server):
            page = server.ask("GET", "/v1/pins", cid=cid, with_kept="true", all_owners="true").json
            return [pin["id"] for pin in page["pins"]], [(kept["id"], kept["kept_by"]) for kept in page["kept"]]

        for server in both:
            self.assertEqual(listed(server), ([other], [(old, new)]))
            self.assertEqual(server.ask("GET", "/v1/pins", cid=cid).json, {"pins": []})
            self.assertEqual(server.ask("DELETE", f"/v1/kept/{old}", key=key).status, 404)
        for server in (second, first):
            self.assertEqual(server.ask("DELETE", f"/v1/kept/{old}", headers={"Idempotency-Key": "k"}).status, 204)
        self.assertEqual(first.ask("DELETE", f"/v1/kept/{old}").status, 404)
        first.cli("pin", "rm", other, "--owner", "other")
        until(lambda: not self.nodes[0].pins(), "it is unpinned")
        for server in both:
            self.assertEqual(listed(server), ([], []))
            self.assertNotIn("kept", get(server, new))

        pages = [first.ask("GET", "/v1/removed", all_owners="true", limit=1).json]
        while cursor := pages[-1].get("next"):
            pages.append(both[len(pages) % 2].ask("GET", "/v1/removed", all_owners="true", limit=1, cursor=cursor).json)
        removed = [(r["owner"], r["id"]) for page in pages for r in page["pins"] if r["cause"] != "replaced"]
        self.assertCountEqual(removed, [("admin", old), ("other", other)])
        restore = ("pin", "restore", "--cid", cid, "--all-owners")
        self.assertCountEqual([(r["owner"], r["restored_from"]) for r in rows(second, *restore)], removed)
        self.assertEqual(rows(first, *restore), [])


class Restore(WithNodes):
    def replace_store(self):
        p = self.p
        return p.cli("store", "restore", "--replace", str(p.dir.parent / "backup"), "--data", str(p.dir), **OFFLINE)

    def test_the_deny_list_is_carried_over(self):
        gateway = servers.free_port()
        p = self.start(gateway_listen=f"127.0.0.1:{gateway}")
        ((cid, pin),) = self.pin("bad").items()
        p.cli("deny", "add", cid_of("earlier"))
        back_up(p)
        p.cli("deny", "add", cid, "--reason", "court order")
        p.cli("deny", "add", "-", stdin="\n".join(map(cid_of, range(1000))))
        denied = rows(p, "deny", "ls")
        p.unpin(pin)
        until(lambda: not self.nodes[0].pins(), "it is unpinned")
        p.stop()
        told = self.replace_store().stderr
        p.start()
        self.assertTrue(rows(p, "deny", "ls") == denied)
        self.assertIn("the backup lacked: 1001", told)
        self.assertNotIn("The service is closed", told)
        self.assertEqual(servers.ask(gateway, "GET", f"/ipfs/{cid}").status, 410)
        until(lambda: p.status(pin) == "failed", "the pin that came back is refused")
        self.assertFalse(self.nodes[0].pins())
        until(lambda: "nodes_lost_pins" not in p.cli("status").stdout, "no repair is announced")

    def test_without_a_readable_old_store_the_service_is_closed(self):
        p = self.start()
        back_up(p)
        p.stop()
        (p.dir / "store/CURRENT").write_text("damaged")
        damaged = self.replace_store().stderr
        self.assertIn("the old store cannot be read", damaged)
        shutil.rmtree(p.dir / "store")
        missing = self.replace_store().stderr
        p.start()
        for told in (damaged, missing, p.cli("resume", code=1).stdout):
            self.assertIn("The service is closed", told)


class Entries(WithNodes):
    def test_entries_say_if_they_are_denied_or_were_removed(self):
        p = self.start()
        denied, removed, plain = cids = [cid_of(name) for name in ("denied", "removed", "plain")]
        p.unpin(self.pin("removed")[removed])
        until(lambda: not self.nodes[0].pins(), "it is unpinned")
        p.settle()
        p.cli("deny", "add", denied)
        for cid in cids:
            plant(p, self.nodes[0], cid)
        found = self.found(cids)
        marks = {cid: [mark for mark, holds in entry["entry"].items() if holds] for cid, entry in found.items()}
        self.assertEqual(marks, {denied: ["denied"], removed: ["removed"], plain: []})
        self.assertEqual(found[removed]["tags"], ["removed"])
        for command in ("ls", "get"):
            self.assertIn("(denied)", p.cli("pin", command, denied, "--owner", FOUND).stdout)
        told = p.cli("status").stdout
        for text in ("lost_found: 2 CIDs", "lost_found_denied: 1 ", f"{removed}: A pin of this CID was removed"):
            self.assertIn(text, told)

    def test_one_command_ends_the_redundant_entries(self):
        p = self.start()
        pins = {"safe": {}, "expiring": {"ttl": "30d"}, "direct": {"mode": "direct"}, "short": {"replicas": 2}}
        cids = {name: cid_of(name, 0x70) for name in (*pins, "unclaimed")}
        for cid in cids.values():
            plant(p, self.nodes[0], cid)
        self.found(cids.values())
        for name, fields in pins.items():
            p.pin(cids[name], **fields)
        until(lambda: len(rows(p, "pin", "ls", "--status", "pinned")) == 3, "all but one are pinned")
        prune = ("pin", "rm", "--redundant", "--owner", FOUND)
        self.assertEqual([r["cid"] for r in rows(p, *prune, "--dry-run")], [cids["safe"]])
        self.assertIn("--yes", p.cli(*prune, code=2).stderr)
        self.assertIn(FOUND, p.cli("pin", "rm", "--redundant", "--yes", code=2).stderr)
        self.assertIn("Removed 1 pin.", p.cli(*prune, "--yes").stderr)
        self.assertIn("Removed 0 pins.", p.cli(*prune, "--yes").stderr)
        self.assertEqual(set(entries(p)), set(cids.values()) - {cids["safe"]})


if __name__ == "__main__":
    servers.main()
