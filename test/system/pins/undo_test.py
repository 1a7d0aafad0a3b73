"""Undoing removals and replacements: `pin ls --removed`, `pin restore`, and `pin rm --status`.

usage: undo_test.py Removals|Replacements|Offline
"""

import json
import os

import servers
from lost_found import WithNodes
from payments import ask
from queries import get
from servers import Pinfold, cid_of, stays, until


def removed(p, *filters, owner="admin"):
    return ask(p, "pin", "ls", "--removed", *filters, owner=owner)


def restore(p, *args, owner="admin"):
    return ask(p, "pin", "restore", *args, owner=owner)


class Removals(WithNodes):
    def test_a_pin_comes_back_once_with_its_settings_on_its_nodes(self):
        p = self.start(4)
        p.cli("owner", "set", "admin", "--ttl", "1h", "--priority", "5")
        settings = {"name": "report", "tags": ["a"], "meta": {"k": "v"}, "gateway": "off", "priority": 0}
        wished = [peer["id"] for peer in p.peers()[:2]]
        ((cid, pin),) = self.pin("report", replicas=2, expires=None, allocations=wished, **settings).items()
        before, held = get(p, pin), self.copies(cid)
        p.unpin(pin)
        until(lambda: not any(self.copies(cid)), "it is unpinned")
        p.stop()
        p.start()
        self.assertEqual([(r["id"], r["cause"]) for r in removed(p)], [(pin, "removed")])
        self.assertRegex(p.cli("pin", "ls", "--removed").stdout, rf"{pin} .* removed .* report")

        (back,) = restore(p, "report")
        self.assertEqual((back["status"], self.copies(cid)), ("pinned", held))
        for key in ("cid", "mode", "name", "tags", "meta", "replicas", "priority", "expires"):
            self.assertEqual(get(p, back["id"]).get(key), before.get(key), key)
        self.assertEqual(restore(p, pin) + restore(p, "--since", "1h"), [])
        self.assertEqual([r["restored_as"] for r in removed(p)], [back["id"]])
        self.assertEqual(len(ask(p, "pin", "ls", owner="admin")), 1)
        p.unpin(back["id"])
        self.assertIn(f"restored as {back['id']}, which has ended", p.cli("pin", "restore", pin, code=1).stderr)

    def test_a_filter_skips_replaced_pins_and_an_expired_pin_needs_an_expiry(self):
        p = self.start()
        self.pin(*range(3), tags=["batch"])
        (old,) = self.pin("old", tags=["batch"]).values()
        p.cli("pin", "update", old, "--cid", cid_of("new"), "--tag", "other")
        expired = p.pin(cid_of("expired"), ttl="1s", tags=["batch"])
        until(lambda: p.ask("GET", f"/v1/pins/{expired}").status == 404, "it has expired")
        p.cli("pin", "rm", "--tag", "batch", "--yes")
        self.assertEqual(sorted(r["cause"] for r in removed(p)), ["expired", *["removed"] * 3, "replaced"])
        self.pin(0, tags=["batch"])  # pinned again by hand

        self.assertEqual(len(restore(p, "--tag", "batch", "--dry-run")), 4)
        out = p.cli("pin", "restore", "--tag", "batch", "--json", code=1)
        self.assertEqual({json.loads(line)["cid"] for line in out.stdout.splitlines()}, {cid_of(1), cid_of(2)})
        for text in ("Restored 2 pins", "1 restored before or still pinned", "1 skipped", "its expiry has passed"):
            self.assertIn(text, out.stderr)
        (back,) = restore(p, expired, "--ttl", "1h")
        self.assertIn("expires", get(p, back["id"]))
        self.assertEqual(restore(p, old)[0]["cid"], cid_of("old"))
        self.assertIn("filter", p.cli("pin", "restore", code=2).stderr)
        self.assertIn("No removed pin", p.cli("pin", "restore", "nothing", code=1).stderr)

    def test_a_restore_passes_the_gate_and_stays_with_its_owner(self):
        p = self.start()
        key = p.owner_key("acme")
        for name in ("denied", "over quota"):
            p.unpin(p.pin(cid_of(name), key, name=name), key)
        ref = removed(p, owner="acme")[0]["ref"]
        other = p.owner_key("other")
        self.assertEqual(p.ask("GET", "/v1/removed", key=other).json["pins"], [])
        result = p.ask("POST", "/v1/removed/restore", {"refs": [ref]}, key=other).json["results"][0]
        self.assertEqual((result["result"], result["code"]), ("refused", "not_found"))

        p.cli("deny", "add", cid_of("denied"))
        self.assertIn("deny list", p.cli("pin", "restore", "denied", code=1, PINFOLD_KEY=key).stderr)
        p.cli("owner", "set", "acme", "--max-pins", "1")
        kept = p.pin(cid_of("kept"), key)
        self.assertIn("quota", p.cli("pin", "restore", "over quota", code=1, PINFOLD_KEY=key).stderr)

        p.cli("audit", "erase", "acme", "--yes")
        self.assertEqual(removed(p, owner="acme"), [])
        p.unpin(kept, key)
        self.assertEqual(len(removed(p, owner="acme")), 1)
        p.cli("owner", "rm", "acme")
        self.assertEqual(removed(p, owner="acme"), [])

    def test_the_option_sets_the_period_or_turns_the_records_off(self):
        p = self.start(owner_keep_removed="2s")
        p.unpin(p.pin(cid_of("first")))
        until(lambda: not removed(p), "the record is too old")
        for period in ("0s", "1h"):
            p.stop()
            p.command[p.command.index("--owner-keep-removed") + 1] = period
            p.start()
            if period == "0s":
                p.unpin(p.pin(cid_of("second")))
                self.assertIn("owner.keep_removed", p.cli("pin", "ls", "--removed", code=1).stderr)
        self.assertEqual([r["cid"] for r in removed(p)], [cid_of("first")])

    def test_a_removal_by_status_skips_pins_that_had_content(self):
        p = self.start(peer_grace="1s", peer_suspect_after="2s", peer_down_after="3s")
        (had,) = self.pin("had").values()
        self.nodes[0].stop()
        until(lambda: p.status(had) == "failed", "the pin of the dead node has failed")
        never = p.pin(cid_of("never"))
        by_status = ("pin", "rm", "--status", "failed,queued,pinning")
        self.assertEqual([r["id"] for r in ask(p, *by_status, "--dry-run", owner="admin")], [never])
        self.assertIn("Skipped 1", p.cli(*by_status, "--yes").stderr)
        self.assertEqual([r["id"] for r in ask(p, "pin", "ls", owner="admin")], [had])
        self.assertIn("Removed 1 pin", p.cli(*by_status, "--yes", "--include-lost").stderr)


class Replacements(WithNodes):
    def stuck(self):
        p = self.start()
        ((old_cid, old),) = self.pin("old", name="site", tags=["a"]).items()
        self.size = until(lambda: get(p, old).get("size"), "it is measured")
        reply = p.ask("POST", f"/v1/pins/{old}/replace", {"cid": cid_of("new"), "name": "site", "zones": ["nowhere"]})
        until(lambda: get(p, reply.json["id"]).get("kept", {}).get("cid") == old_cid, "the old content is shown")
        return p, old, reply.json["id"]

    def usage(self):
        usage = self.p.ask("GET", "/v1/usage").json
        return sum(usage["pins"].values()), usage["bytes"]

    def test_the_old_content_is_shown_and_counted_until_the_pin_ends(self):
        p, old, new = self.stuck()
        self.assertIn(f"pinfold pin restore {new}", p.cli("pin", "get", new).stdout)
        self.assertEqual(self.usage(), (1, self.size))
        self.assertEqual([r["id"] for r in ask(p, "pin", "ls", owner="admin")], [new])
        self.assertEqual(p.ask("GET", f"/v1/pins/{old}").status, 404)
        self.assertEqual(p.ask("POST", "/v1/store/check", {}).json["wrong"], 0)
        p.cli("owner", "set", "admin", "--max-bytes", str(self.size))
        self.assertIn("quota", p.cli("pin", "add", cid_of("more"), code=1).stderr)
        self.assertIn("Skipped 1", p.cli("pin", "rm", "--status", "queued,pinning,failed", "--yes").stderr)
        p.unpin(new)
        until(lambda: not self.nodes[0].pins() and self.usage() == (0, 0), "the old content goes with the pin")
        self.assertEqual([r["id"] for r in removed(p)], [old, new])

    def go_back(self, ref):
        p = self.p
        (back,) = restore(p, ref)
        self.assertEqual([(r["id"], r["tags"]) for r in ask(p, "pin", "ls", owner="admin")], [(back["id"], ["a"])])
        until(lambda: self.usage() == (1, self.size), "it counts once")
        stays(lambda: set(self.nodes[0].pins()) == {cid_of("old")}, "it stays pinned", 1)

    def test_restore_goes_back_by_the_old_id(self):
        self.go_back(self.stuck()[1])

    def test_restore_goes_back_once_although_the_quota_is_used_up(self):
        p, _, _ = self.stuck()
        p.cli("owner", "set", "admin", "--max-bytes", str(self.size))
        self.go_back("site")
        self.assertEqual(restore(p, "site"), [])

    def test_restore_goes_back_by_the_name_across_a_further_replacement(self):
        p, old, new = self.stuck()
        p.cli("pin", "update", new, "--cid", cid_of("newer"))
        until(lambda: ask(p, "pin", "get", "site", owner="admin")[0].get("kept", {}).get("id") == old, "it is shown")
        self.go_back("site")


class Offline(servers.Story):
    def test_a_removed_upload_comes_back_from_its_node_until_a_collection(self):
        kubos = servers.Kubos(self.dir / "kubos", 1).nodes
        p = Pinfold(self.dir / "offline", [kubos[0].url]).start()
        self.addCleanup(p.kill)
        p.await_nodes()
        file = self.dir / "file"
        file.write_bytes(os.urandom(1 << 20))
        pin = json.loads(p.cli("add", str(file), "--wait", "--json").stdout)
        p.unpin(pin["id"])
        until(lambda: not kubos[0].pinned(pin["cid"]), "it is unpinned")
        (back,) = restore(p, pin["cid"])
        self.assertEqual(kubos[0].rpc("cat", arg=pin["cid"]).body, file.read_bytes())
        self.assertTrue(kubos[0].pinned(pin["cid"]))

        p.unpin(back["id"])
        until(lambda: not kubos[0].pinned(pin["cid"]), "it is unpinned again")
        kubos[0].ipfs("repo", "gc")
        self.assertIn("not pinned yet", p.cli("pin", "restore", pin["cid"], "--timeout", "2s", code=1).stderr)


if __name__ == "__main__":
    servers.main()
