"""Uploads that meet the storage quota, or that are refused after their nodes have pinned them.  On real Kubo."""

import concurrent.futures
import http.client
import os

import servers
from lost_found import entries
from servers import stays, until
from uploads import END, FILE, FORM, MIB, OpenUpload, Uploading, calls, forget_calls, form, part


class WithQuota(Uploading):
    count = 1

    def tenant(self, max_bytes, **options):
        self.key = self.serve(**options).owner_key("ada")
        self.p.ask("PATCH", "/v1/owners/ada", {"max_bytes": max_bytes})
        self.as_ada = {"PINFOLD_KEY": self.key}

    def post(self, data, **query):
        return self.p.ask("POST", "/v1/add", key=self.key, raw=form([("f", FILE, data)]), headers=FORM, **query)

    def used(self):
        return self.p.ask("GET", "/v1/usage", key=self.key).json["bytes"]

    def await_usage(self, mib):
        until(lambda: self.used() // MIB == mib, f"{mib} MiB are used")


class Credit(WithQuota):
    def test_a_pin_above_half_the_quota_can_be_replaced(self):
        self.tenant(10 * MIB)
        pin = self.post(os.urandom(6 * MIB)).json
        self.await_usage(6)
        for size in 7, 8, 6:
            reply = self.post(os.urandom(size * MIB), replace=pin["id"])
            self.assertEqual(reply.status, 202, reply.body)
            pin = reply.json
            self.await_usage(size)
        self.assertEqual(self.post(os.urandom(11 * MIB), replace=pin["id"]).status, 409)
        self.assertEqual(self.post(os.urandom(5 * MIB)).status, 409)

    def test_a_version_that_is_about_to_leave_does_not_refuse_the_next(self):
        self.tenant(10 * MIB)
        pin = self.post(os.urandom(6 * MIB)).json
        for _ in range(4):
            self.p.cli("pin", "wait", pin["id"], **self.as_ada)
            reply = self.post(os.urandom(6 * MIB), replace=pin["id"])
            self.assertEqual(reply.status, 202, reply.body)
            pin = reply.json
        self.p.cli("pin", "wait", pin["id"], **self.as_ada)
        self.assertEqual(self.post(os.urandom(6 * MIB), replace=pin["id"], replicas=2).status, 202)
        servers.say("the last replacement lacks a node, and keeps only its predecessor")
        self.await_usage(12)

    def test_a_chain_of_unfinished_replacements_is_credited_once(self):
        self.tenant(10 * MIB)
        pin, statuses = self.post(os.urandom(4 * MIB), replicas=2).json, []
        for usage in 4, 8, 12:
            self.await_usage(usage)
            reply = self.post(os.urandom(4 * MIB), replace=pin["id"], replicas=2)
            statuses.append(reply.status)
            pin = reply.json
        self.assertEqual(statuses, [202, 202, 409])

    def test_a_site_is_credited_the_version_that_leaves(self):
        self.tenant(10 * MIB)

        def deploy(size, *args, **more):
            site = self.write("site/index.html", os.urandom(size)).parent
            return self.p.cli("publish", str(site), "--name", "a", *args, **self.as_ada, **more).stderr

        for usage in 3, 6, 9, 9, 9:
            deploy(3 * MIB)
            self.await_usage(usage)
        self.assertIn("a lower `keep` may help", deploy(6 * MIB, code=1))
        for _ in range(3):
            deploy(6 * MIB, "--keep", "1")
            self.await_usage(6)


class Concurrent(WithQuota):
    def test_the_uploads_that_fit_succeed(self):
        self.tenant(5 * MIB)
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            statuses = pool.map(lambda _: self.post(os.urandom(900_000)).status, range(16))
        self.assertEqual(sorted(statuses), [202] * 5 + [409] * 11)
        until(lambda: self.used() > 4_500_000, "they are measured")
        self.assertEqual(self.post(os.urandom(700_000)).status, 202)

    def test_an_earlier_upload_of_unknown_size_keeps_its_room_until_it_ends(self):
        self.tenant(5 * MIB)
        first = OpenUpload(self.p, self.key)
        first.reach(self.nodes)
        self.assertIn("other running uploads have reserved", self.post(os.urandom(4 * MIB)).json["detail"])
        first.connection.close()
        until(lambda: self.post(os.urandom(4 * MIB)).status == 202, "its room is free")

    def test_a_running_replacement_reserves_only_what_it_adds(self):
        self.tenant(5 * MIB)
        pin = self.post(os.urandom(3 * MIB)).json
        self.await_usage(3)
        replacement = OpenUpload(self.p, self.key, replace=pin["id"])
        replacement.reach(self.nodes)
        self.assertEqual([self.post(os.urandom(size * MIB)).status for size in (3, 1)], [409, 202])
        replacement.finish()

    def test_a_link_reserves_no_more_than_it_may_store(self):
        self.tenant(MIB)
        link = self.p.ask("POST", "/v1/upload-links", {"max_size": 1000}, self.key).json["path"]
        connection = http.client.HTTPConnection("127.0.0.1", self.p.port)
        self.addCleanup(connection.close)
        forget_calls(self.nodes[0])
        connection.request("POST", link, part("f"), FORM | {"Content-Length": "1000000"})
        until(lambda: calls(self.nodes[0])["dag/import"], "the upload has reached the node")
        self.assertEqual(self.post(os.urandom(500_000)).status, 202)
        self.assertIn("uploads have reserved 263144 bytes", self.post(os.urandom(500_000)).json["detail"])


class Racing(Uploading):
    def race(self, old, datas):
        """Ends all bodies at once, so that each upload passes the check before its pin.  Returns the statuses."""
        forget_calls(self.nodes[0])
        uploads = [OpenUpload(self.p, replace=old["id"]) for _ in datas]
        for upload, data in zip(uploads, datas, strict=True):
            self.addCleanup(upload.connection.close)
            upload.chunk(data + END)
        until(lambda: calls(self.nodes[0])["dag/import"] >= len(datas), "each upload has reached the node")
        for upload in uploads:
            upload.chunk(b"")
        return [upload.connection.getresponse().status for upload in uploads]


class Refused(Racing):
    count = 1

    def await_check(self):
        """An inventory check that has begun after this call."""
        for _ in range(2):
            last = self.p.peers()[0].get("compared")
            until(lambda last=last: self.p.peers()[0].get("compared") != last, "the node is checked")

    def test_the_losers_of_a_race_leave_nothing(self):
        self.serve(worker={"worker_compare": "1s"})
        foreign = self.nodes[0].pins()
        old = self.add(self.write("old", os.urandom(99)))
        statuses = self.race(old, [os.urandom(99) for _ in range(4)])
        self.assertEqual(sorted(statuses), [202, 404, 404, 404])
        [winner] = self.pins()
        until(lambda: self.nodes[0].pins() - foreign == {winner["cid"]}, "only the winner is pinned")
        self.await_check()
        self.assertEqual(entries(self.p), {})
        removed = self.p.ask("GET", "/v1/removed").json["pins"]
        self.assertEqual([pin["id"] for pin in removed], [old["id"]])

    def test_content_that_was_there_before_stays(self):
        p, node = self.serve(worker={"worker_compare": "1h"}), self.nodes[0]
        of_bob, foreign, unrecorded, shared = (os.urandom(99) for _ in range(4))
        raw = form([("f", FILE, of_bob)])
        p.ask("POST", "/v1/add", key=p.owner_key("bob"), raw=raw, headers=FORM, **{"cid-version": 1})
        node.add(foreign)
        node.rpc("pin/add", arg=node.add(unrecorded, pin=False), name=node.pinned(servers.cid_of(of_bob)))
        for data in of_bob, foreign, unrecorded, shared:
            old = self.add(self.write("old", os.urandom(99)))
            self.assertEqual(sorted(self.race(old, [data] * 3)), [202, 404, 404])
        cids = {servers.cid_of(data) for data in (of_bob, foreign, unrecorded, shared)}
        stays(lambda: cids <= node.pins(), "all of it is pinned", 3)


class RefusedBesideAnEntry(Racing):
    count = 2

    def test_the_entry_is_not_marked_as_removed(self):
        p, datas = self.serve(worker={"worker_compare": "1s"}), [os.urandom(99) for _ in range(4)]
        name = "pinfold/" + p.ask("GET", "/v1/status").json["store_id"]
        old = self.add(self.write("old", os.urandom(99)))
        self.nodes = sorted(self.nodes, key=lambda node: not node.pinned(old["cid"]))
        for data in datas:
            self.nodes[1].rpc("pin/add", arg=self.nodes[1].put_block(data), name=name)
        until(lambda: len(entries(p)) == 4, "they are entries")
        self.assertEqual(sorted(self.race(old, datas)), [202, 404, 404, 404])
        self.assertEqual(p.cli("pin", "ls", "--owner", "lost+found").stdout.count("removed"), 0)


class RefusedRemotely(Refused):
    remote = True


if __name__ == "__main__":
    servers.main()
