#!/usr/bin/env python3
"""Today's program continues from the documents, usage events and audit chains that history.py left in a release.

usage: documents_test.py RocksDb|SimulatedScylla|Cassandra

The prefix Third selects eafb001b, Fourth selects ab974c57, Fifth selects 30357931, and Sixth selects b68b5379.
Unfinished selects the keyspace of 430903fe after b68b5379 has used it.
"""

import json
import os
import re
import shutil
import subprocess
import time

import copy_states
import history
import released
import servers
from developers import post
from distributed import flags
from document_cases import Documents, Later
from lost_found import entries
from mail_server import PASSWORD, MailServer, text_of
from payments import ask, clock_at, invoice_of, restart_at
from released import FIFTH, FOURTH, KEYSPACE, SIXTH, THIRD, UNFINISHED
from servers import cid_of, until

DOCUMENT_KINDS = os.environ.get("DOCUMENT_KINDS", servers.ROOT / "build/test/compat/document_kinds")


class RocksDb(Later, servers.Story):
    store = "rocksdb"

    def move_database(self, moment):
        """It has no clock of its own."""

    def load(self, directory):
        return self.release.unpack(directory)

    def stored_kinds(self):
        return subprocess.check_output([DOCUMENT_KINDS, self.p.dir / "store"], text=True).split()


class Keyspace:
    store = "cql"
    has_killed_process = False

    def load_into(self, directory, host, port):
        self.client = self.release.load(self, host, port)
        self.database = database = {"scylla_hosts": host, "scylla_port": str(port), "scylla_keyspace": KEYSPACE}
        p = self.release.server(directory, "cql", store="scylla", **database)
        if self.has_killed_process:
            self.assertIn("--assume-stopped", self.upgrade(p, code=1).stderr)
        self.upgrade(p, *["--assume-stopped"] * self.has_killed_process)
        return p

    def upgrade(self, p, *args, code=0):
        where = flags(self.database | {"data": p.dir})
        return p.cli("schema", "upgrade", *args, *where, code=code, **clock_at(self.state["time"]))

    def test_the_replies_are_the_same_after_a_repeated_upgrade_with_all_its_flags(self):
        self.upgrade(self.p, "--finish", "--assume-stopped", "--drop-old")
        self.release.assert_same_replies(self, self.p.start(), self.store)

    def stored_kinds(self):
        return [kind for [kind] in self.client.ask(f"SELECT kind FROM {KEYSPACE}.documents_v5")]


class SimulatedScylla(Keyspace, Later, servers.Story):
    def move_database(self, moment):
        self.scylla.order(f"clock {int(moment - time.time())}")

    def load(self, directory):
        self.scylla = servers.FakeScylla("--nodes", 1, "--replicas", 1)
        self.addCleanup(self.scylla.stop)
        self.move_database(self.state["time"])
        return self.load_into(directory, "127.0.0.1", self.scylla.port)


class Cassandra(Keyspace, Documents, servers.Story):
    def load(self, directory):
        self.cassandra = cassandra = released.cassandra_at(directory, self.state["time"])
        self.addCleanup(cassandra.stop)
        return self.load_into(directory, cassandra.hosts[0], 9042)


class Third:
    release = THIRD
    audit_records_above, audit_horizon = 40, "^2026-09-29"  # retention has deleted the first day

    def test_opt_outs_of_the_gateway_still_apply(self):
        port = servers.free_port()
        self.p.command += flags({"gateway_listen": f"127.0.0.1:{port}"})
        self.p.start()
        # Only bob has the pin of 11.  No node answers, so content that is published gives 502.
        names = ("private", "edited", 11, "held")
        statuses = [servers.ask(port, "GET", f"/ipfs/{cid_of(name)}").status for name in names]
        self.assertEqual(statuses, [404, 404, 404, 502])


class ThirdRocksDb(Third, RocksDb):
    pass


class ThirdSimulatedScylla(Third, SimulatedScylla):
    pass


class ThirdCassandra(Third, Cassandra):
    pass


class Fourth(Third):
    release = FOURTH

    def other_lost_pins(self):
        return []

    def test_traffic_removals_and_damage_still_apply(self):
        port, key, pins = servers.free_port(), self.state["keys"]["media"], self.state["media"]
        self.p.command += flags({"gateway_listen": f"127.0.0.1:{port}"})
        p = self.p.start()

        def gateway(path):
            return servers.ask(port, "GET", path).status

        self.assertEqual(gateway(f"/ipfs/{cid_of('served')}"), 429)
        p.cli("owner", "set", "media", "--max-traffic", "default")
        until(lambda: gateway(f"/ipfs/{cid_of('served')}") == 502, "the content is published again")
        self.assertEqual(gateway(f"/ipfs/{cid_of('found')}"), 404)
        signed = servers.ask(port, "GET", f"/ipns/{pins['ipns']}?format=ipns-record")
        self.assertIn(cid_of("small").encode(), signed.body)
        private = p.ask("POST", "/v1/pins", {"cid": cid_of("new")}, key).json
        self.assertEqual(private["meta"], {"pinfold.gateway": "off"})

        self.assertEqual([pin["id"] for pin in ask(p, "pin", "ls", "--lost", owner="media")], [pins["corrupt"]])
        lost = until(lambda: history.attention(p, "pins_lost"), "the lost pin is reported")
        self.assertCountEqual([pin["id"] for pin in lost], [pins["corrupt"], *self.other_lost_pins()])
        self.assertEqual(list(entries(p)), [cid_of("found")])

        refs = {pin["id"]: pin["ref"] for pin in p.ask("GET", "/v1/removed", key=key).json["pins"]}
        p.ask("POST", "/v1/removed/restore", {"refs": [refs[pins["removed for good"]]]}, key)
        live = {pin["name"]: pin for pin in ask(p, "pin", "ls", owner="media") if "name" in pin}
        replacement = p.ask("GET", f"/v1/pins/{live['replaced']['id']}", key=key).json
        self.assertEqual((replacement["cid"], replacement["kept"]["id"]), (cid_of("never arrives"), pins["replaced"]))
        restored = live["removed for good"]
        self.assertEqual((restored["tags"], restored["meta"], restored["priority"]), (["t"], {"k": "v"}, 2))
        self.assertEqual(p.ask("POST", "/v1/store/check", {}).json["wrong"], 0)

    def connect_mail(self):
        """Call it after history.connect_providers().  Returns the mail server."""
        p, smtp = self.p, MailServer(self)
        smtp.start()
        p.secrets["PINFOLD_MAIL_PASSWORD"] = PASSWORD
        p.command += flags({"mail_url": f"smtp://shop%40example.org@127.0.0.1:{smtp.port}"})
        p.command += flags({"billing_ca_file": smtp.certificate})
        return smtp

    def test_queued_mail_and_open_billing_items_are_completed(self):
        p, unpaid = self.p, self.state["unpaid_on_chain"]
        history.connect_providers(self, p)[0].amounts.append(unpaid["amount"])
        smtp = self.connect_mail()
        self.start_at(self.state["time"] + 2 * 3600)

        # No webhook is reachable, so only the stored receipt can show that the notice was accepted there.
        self.assertEqual(smtp.await_one("Final notice")["X-RcptTo"], "debtor@example.org")
        until(lambda: not ask(p, "account", "show", owner="debtor")[0].get("notice_waits"), "the notice counts")

        [mail] = until(lambda: [m for m in smtp.messages() if m["X-RcptTo"] == "new@example.org"], "the code arrives")
        code = re.search(r"--email-code (\w+)", text_of(mail))[1]
        p.cli("account", "set", "--email-code", code, PINFOLD_KEY=self.state["media"]["admin_key"])
        self.assertEqual(ask(p, "account", "show", owner="media")[0]["email"], "new@example.org")

        ask(p, "payment", "assign", unpaid["number"], history.unmatched(p)["7.00"], owner=unpaid["owner"])
        self.assertEqual(invoice_of(p, unpaid["owner"], unpaid["number"])["paid"], "7.00")
        self.assertEqual(list(history.unmatched(p)), ["0.000001"])

        [gap] = until(lambda: history.attention(p, "usage_unbilled"), "the unbilled usage is reported")
        self.assertEqual(gap["id"], "left")
        self.assertIn("from 2026-10-11 to 2026-10-31", gap["detail"])

        # 24 bytes were served, and 4 a day are free.  Each costs 1 USD, plus the seller's tax of 19 %.
        self.assertEqual(ask(p, "invoice", "issue", owner="media")[0]["total"], "23.80")


class FourthRocksDb(Fourth, RocksDb):
    pass


class FourthSimulatedScylla(Fourth, SimulatedScylla):
    kinds_of_this_store = {"recount"}


class FourthCassandra(Fourth, Cassandra):
    kinds_of_this_store = {"recount"}

    def start_at(self, moment):
        self.cassandra.run("kill", 1)
        self.cassandra.run("boot", 1, **clock_at(moment))
        restart_at(self.p, moment)

    def test_an_interrupted_recount_is_completed(self):
        """It takes more than a minute, because the claim has to become stale first."""

        def recounting():
            jobs = self.client.ask(f"SELECT job FROM {KEYSPACE}.job_cursor_v5")
            streams = self.client.ask(f"SELECT stream FROM {KEYSPACE}.event_log_v5")
            journal = any(stream.startswith("recount/") for [stream] in streams)
            return ["recount"] in jobs, journal, "recount" in self.stored_kinds()

        self.assertEqual(recounting(), (True, True, True))
        p = self.p.start()
        until(lambda: not any(recounting()), "the claim, its journal and the mark are gone", patience=240, every=2)
        usage = p.ask("GET", "/v1/usage", headers={"Pinfold-Owner": "recounted"}).json
        self.assertEqual(sum(usage["pins"].values()), len(ask(p, "pin", "ls", owner="recounted")))
        self.assertEqual(p.ask("POST", "/v1/store/check", {}).json["wrong"], 0)


class Fifth(Fourth):
    release = FIFTH

    def use_offsite(self):
        """The directory has another path than in the recording, so the server lists its files again."""
        self.offsite = {"offsite_url": self.release.unpack_offsite(self.p.dir.parent, self.store)}
        self.p.command += flags(self.offsite | {"offsite_zone": "real"})

    def test_sites_and_upload_links_still_apply(self):
        port, studio = servers.free_port(), self.state["studio"]
        self.p.command += flags({"gateway_listen": f"127.0.0.1:{port}"})
        p = self.p.start()

        def signed_record():
            return servers.ask(port, "GET", f"/ipns/{studio['docs']}?format=ipns-record").body

        # No node answers, so content that is published gives 502.
        hosts = (history.SITE_DOMAIN, "www.other.example")
        self.assertEqual([servers.ask(port, "GET", "/", None, {"Host": host}).status for host in hosts], [502, 404])
        self.assertIn(cid_of("docs 2").encode(), signed_record())
        p.cli("publish", "--name", "docs", "--rollback", "--owner", "studio")
        until(lambda: cid_of("docs 1").encode() in signed_record(), "the stored key has signed the rollback")
        p.cli("publish", "--name", "docs", "--export-key", p.dir / "docs.key", "--owner", "studio")
        self.assertEqual((p.dir / "docs.key").read_bytes().hex(), studio["docs_key"])
        [revived] = ask(p, "publish", cid_of("retired"), "--name", "retired", owner="studio")
        self.assertEqual(revived["name"], studio["retired"])

        self.assertIn("used up", post(p, studio["used_link"], a=b"1").json["detail"])
        self.assertEqual(post(p, studio["open_link"], a=b"1").status, 503)

    def test_a_cancelled_month_and_undelivered_mail_are_completed(self):
        p = self.p
        history.connect_providers(self, p)
        smtp = self.connect_mail()
        self.start_at(self.state["time"] + 2 * 3600)
        [cancelled] = until(lambda: history.attention(p, "months_cancelled"), "the cancelled month is reported")
        self.assertEqual(cancelled["id"], "bob")
        void = self.recorded("bob", "/v1/invoices")["invoices"][0]
        [again] = ask(p, "invoice", "issue", "--period", "2026-09", owner="bob")
        self.assertEqual((again["net"], again["replaces"]), (void["net"], str(void["serial"])))

        # The invoice was issued while the account had no address.
        unsent = self.recorded("alice", "/v1/invoices")["invoices"][-1]
        ask(p, "account", "set", "--email", "alice@example.org", owner="alice")
        self.assertEqual(smtp.await_one(f"Invoice {unsent['serial']} ")["X-RcptTo"], "alice@example.org")

    def join_new_node(self, node):
        """It takes the place of the recorded node."""
        p = self.p
        self.addCleanup(history.start_worker(p, "new", p.owner_key("ops", "worker"), node).kill)
        until(lambda: p.ask("GET", f"/v1/peers/{node.id}").json.get("up"), "the new node is up")
        p.cli("peer", "set", node.id, "--zone", "real")

    def offsite_parts(self):
        return {file: file.stat().st_mtime_ns for file in (self.p.dir.parent / "offsite").rglob("*.car")}

    def test_the_offsite_copy_is_continued_and_its_records_are_not_taken_for_its_files(self):
        kubos = servers.Kubos(self.p.dir.parent, 1)
        self.addCleanup(kubos.stop)
        [node] = kubos.nodes
        self.use_offsite()
        cid = node.put_block(b"docs 2")
        [folder] = (self.p.dir.parent / "offsite").glob(f"*/content/{cid}")
        shutil.rmtree(folder)
        before, p = self.offsite_parts(), self.p.start()
        self.join_new_node(node)
        p.cli("peer", "rm", "real", "--lost")
        until(lambda: list(folder.rglob("*.car")), "the deleted files are written again")
        self.assertLessEqual(before.items(), self.offsite_parts().items(), "the others are not")

    def test_a_new_node_gets_content_from_the_offsite_copy_and_an_upload_link(self):
        studio, key = self.state["studio"], self.state["keys"]["studio"]
        kubos = servers.Kubos(self.p.dir.parent, 1)
        self.addCleanup(kubos.stop)
        [node] = kubos.nodes
        node.ipfs("pin", "add", f"--name=pinfold/{history.OTHER_STORE}", node.put_block(b"acknowledged"))
        node.ipfs("pin", "add", f"--name=pinfold/{'f' * 26}", node.put_block(b"not acknowledged"))
        self.use_offsite()
        p = self.p.start()
        self.join_new_node(node)
        shared = json.dumps(until(lambda: history.attention(p, "nodes_shared"), "the other store is reported"))
        self.assertEqual((history.OTHER_STORE in shared, "f" * 26 in shared), (False, True))

        p.cli("peer", "rm", "real", "--lost")
        ask(p, "pin", "restore", "archived", owner="studio")
        for name, mode in (("docs 2", "recursive"), ("root only", "direct"), ("archived", "recursive")):
            until(lambda name=name, mode=mode: node.pinned(cid_of(name), mode), f"'{name}' is back")

        uploaded = post(p, studio["open_link"], a=b"last use").json
        self.assertEqual(p.ask("GET", f"/v1/pins/{uploaded['id']}", key=key).json["tags"], ["inbox"])
        self.assertIn("used up", post(p, studio["open_link"], a=b"1").json["detail"])
        opted_out = f"/v1/pins/{p.pin(cid_of('docs 1'), self.acme)}"
        until(lambda: p.ask("GET", opted_out, key=self.acme).json["offsite"] == "left_out", "the opt-out applies")

        p.cli("owner", "set", "recounted", "--offsite", "off")  # no node that has its content is up
        p.cli("offsite", "sync")
        p.stop()
        self.assertNotIn("offsite_order", self.stored_kinds())


class FifthRocksDb(Fifth, RocksDb):
    offsite_cids = 7

    def test_the_offsite_copy_is_intact_and_its_backup_is_restored(self):
        self.use_offsite()
        p = self.release.server(self.p.dir.parent / "restored", self.store)
        self.addCleanup(p.kill)
        place = ("--data", str(p.dir), *flags(self.offsite))
        offline = {"key": False, "PINFOLD_SERVER": None, **history.BACKUP_KEY}
        checked = p.cli("offsite", "check", *place, **offline).stdout
        self.assertIn(f"{self.offsite_cids} CIDs intact, 0 damaged", checked)
        p.cli("store", "restore", "--from-offsite", *place, **offline)
        self.assertEqual(ask(p.start(), "follow", "ls", owner="studio")[0]["name"], self.state["studio"]["docs"])


class FifthKeyspace(Fifth):
    kinds_of_this_store = {"recount", "failing_jobs"}
    has_killed_process = True

    def test_the_failing_job_of_a_crashed_process_is_reported(self):
        p = self.p.start()
        failing = until(lambda: history.attention(p, "jobs_failing"), "the job is reported")
        self.assertIn("auth server", json.dumps(failing))


class FifthSimulatedScylla(FifthKeyspace, SimulatedScylla):
    pass


class FifthCassandra(FifthKeyspace, FourthCassandra):
    pass


class Sixth(Fifth):
    release = SIXTH

    def other_lost_pins(self):
        return [self.state["copy_states"][name] for name in copy_states.LOST_PINS]

    def test_a_file_of_two_parts_comes_back_from_the_offsite_copy(self):
        kubos = servers.Kubos(self.p.dir.parent, 1)
        self.addCleanup(kubos.stop)
        [node], cid = kubos.nodes, self.state["large"]["cid"]
        self.use_offsite()
        self.assertEqual(sum(cid in str(part) for part in self.offsite_parts()), 2)
        self.p.start()
        self.join_new_node(node)
        self.p.cli("peer", "rm", "real", "--lost")
        until(lambda: node.pinned(cid), "it is back")
        self.assertTrue(node.rpc("cat", arg=cid, offline="true").body == history.LARGE)


class SixthRocksDb(Sixth, FifthRocksDb):
    offsite_cids = 8


class SixthSimulatedScylla(Sixth, FifthSimulatedScylla):
    pass


class SixthCassandra(Sixth, FifthCassandra):
    pass


class UnfinishedSimulatedScylla(SimulatedScylla):
    release = UNFINISHED


class UnfinishedCassandra(Cassandra):
    release = UNFINISHED


if __name__ == "__main__":
    servers.main()
