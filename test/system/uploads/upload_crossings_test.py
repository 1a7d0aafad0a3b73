"""Uploads on a cluster store whose fate changes while their node pins them.  On real Kubo."""

import concurrent.futures
import json
import os

import servers
from distributed import Member, Worker, flags
from lost_found import entries
from payments import Receiver
from servers import cid_of, stays, until
from uploads import FILE, FORM, MIB, OpenUpload, Uploading, Wire, calls, forget_calls, form

REPLICATION = "{'class': 'NetworkTopologyStrategy', 'replication_factor': 1}"


class OnCluster(Uploading):
    """The uploads go to `self.p`.  `self.other` was started first."""

    count = 1

    def launch(self, process):
        self.addCleanup(process.kill)
        return process.start()

    def setUp(self):
        home, self.node = self.dir / self._testMethodName, self.nodes[0]
        self.scylla = servers.FakeScylla("--nodes", 1, "--replicas", 1)
        self.addCleanup(self.scylla.stop)
        self.store = {"scylla_hosts": "127.0.0.1", "scylla_port": self.scylla.port}
        options = self.store | {"scylla_replication": REPLICATION, "planner_poll": "1s", "cluster_lease": "4s"}
        options["webhooks_allow"] = "127.0.0.1/32"
        self.cluster_port, self.wire = servers.free_port(), Wire(self.node.port)
        self.other = self.launch(Member(home / "other", **options))
        member = Member(home / "p", self.other, ipfs_cluster_listen=f"127.0.0.1:{self.cluster_port}", **options)
        self.p = self.launch(member)
        key, self.key = self.other.owner_key("ops", "worker"), self.other.owner_key("ada")
        self.launch(Worker(home / "worker", [self.other.url, self.p.url], key, [self.wire.url]))
        self.p.settle(1)
        self.old = self.post(self.p, os.urandom(99)).json
        until(lambda: self.p.status(self.old["id"], self.key) == "pinned", "the old version is pinned")

    def post(self, server, data, key=None, **query):
        body = form([("f", FILE, data)])
        return server.ask("POST", "/v1/add", key=key or self.key, raw=body, headers=FORM, **{"cid-version": 1}, **query)

    def replace_while(self, data, action):
        """Runs `action` after the upload's last check, and before its pin reaches the node."""

        def intercept(_, sent):
            if b"pin/add" in sent and cid_of(data).encode() in sent:
                self.wire.breaks = None
                action()

        self.wire.breaks = intercept
        return self.post(self.p, data, replace=self.old["id"])

    def remove_old(self):
        self.other.unpin(self.old["id"], self.key)

    def await_check(self):
        for _ in range(2):
            last = self.p.peers()[0].get("compared")
            until(lambda last=last: self.p.peers()[0].get("compared") != last, "the node is checked")

    def assert_refusal_leaves_nothing(self):
        receiver, data = Receiver(self), os.urandom(99)
        self.p.cli("webhook", "add", receiver.url, "--all-owners")
        self.assertEqual(self.replace_while(data, self.remove_old).status, 404)
        until(lambda: self.node.pinned(cid_of(data)) is None, "the refused content is unpinned")
        self.await_check()
        for server in self.p, self.other:
            self.assertEqual(entries(server), {})
            self.assertEqual(server.ask("GET", "/v1/pins", all_owners="true").json["pins"], [])
            self.assertEqual(server.ask("GET", "/v1/usage", key=self.key).json["bytes"], 0)
            removed = server.ask("GET", "/v1/removed", key=self.key).json["pins"]
            self.assertEqual([pin["id"] for pin in removed], [self.old["id"]])
        self.assertNotIn(cid_of(data), json.dumps(receiver.accepted()))
        self.p.cli("store", "check", "--store", "scylla", *flags(self.store))

    def assert_another_owners_upload_stays(self):
        data, bob, uploads = os.urandom(99), self.other.owner_key("bob"), []

        def remove_and_upload():
            self.remove_old()
            forget_calls(self.node)
            uploads.append(pool.submit(self.post, self.other, data, bob))
            until(lambda: calls(self.node)["dag/import"], "the other upload has reached the node")

        with concurrent.futures.ThreadPoolExecutor() as pool:
            self.assertEqual(self.replace_while(data, remove_and_upload).status, 404)
        pin = uploads[0].result().json["id"]
        until(lambda: self.p.status(pin, bob) == "pinned", "the other upload is pinned")
        stays(lambda: self.node.pinned(cid_of(data)), "it stays pinned", 3)


class TwoServers(OnCluster):
    def test_a_refusal_leaves_no_pin_charge_or_webhook(self):
        self.assert_refusal_leaves_nothing()

    def test_a_refusal_keeps_what_another_owner_uploads_through_the_other_server(self):
        self.assert_another_owners_upload_stays()

    def test_a_take_down_leaves_no_pin(self):
        data = os.urandom(99)
        self.assertEqual(self.replace_while(data, lambda: self.p.cli("deny", "add", cid_of(data))).status, 403)
        until(lambda: self.node.pinned(cid_of(data)) is None, "the denied content is unpinned")
        self.await_check()
        self.assertEqual((entries(self.p), self.p.status(self.old["id"], self.key)), ({}, "pinned"))

    def test_content_stays_if_the_database_leaves_the_outcome_unknown(self):
        data = os.urandom(99)
        reply = self.replace_while(data, lambda: self.scylla.order("fault op=BATCH do=error code=4352 times=99"))
        self.scylla.order("heal")
        self.assertIn(reply.status, (503, 504))
        self.await_check()
        self.assertIsNotNone(self.node.pinned(cid_of(data)))

    def test_a_reservation_binds_the_api_of_ipfs_cluster_and_ends_with_its_server(self):
        def add_through_cluster_api():
            headers = FORM | {"Authorization": f"Bearer {self.key}"}
            body = form([("f", FILE, os.urandom(4 * MIB))])
            return servers.ask(self.cluster_port, "POST", "/add?stream-channels=false", body, headers)

        self.p.ask("PATCH", "/v1/owners/ada", {"max_bytes": 5 * MIB})
        running = OpenUpload(self.p, self.key)
        self.addCleanup(running.connection.close)
        running.reach(self.nodes)
        self.assertIn(b"other running uploads have reserved", add_through_cluster_api().body)
        self.p.kill()
        self.p.start()
        until(lambda: add_through_cluster_api().status == 200, "the room is free")


if __name__ == "__main__":
    servers.main()
