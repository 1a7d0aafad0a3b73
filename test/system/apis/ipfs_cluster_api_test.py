#!/usr/bin/env python3
"""The REST API of ipfs-cluster as Pinfold serves it, over plain HTTP with fake Kubo nodes."""

import base64
import socket

import servers
from servers import cid_of, until

IDS = ["12D3KooWEyoppNCUx8Yx66oV9fJnriXwCcXwDDUA2kj6vnc6iDEp", "12D3KooWSPhmbN9NNEw8aw9tE4A4YpKWaNTSkoJPrrhQFerQEgMo"]


class Api(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.kubos = [servers.FakeKubo("--id", peer) for peer in IDS]
        cls.port = servers.free_port()
        cls.p = servers.Pinfold(cls.dir, [k.url for k in cls.kubos], ipfs_cluster_listen=f"127.0.0.1:{cls.port}",
                                ipfs_cluster_anonymous_owner="guest", worker_compare="1h").start()
        cls.addClassCleanup(cls.p.stop)
        cls.p.settle(2)

    def setUp(self):
        self.key = self.p.owner_key(self._testMethodName)

    def ask(self, method, path, key=None):
        return servers.ask(self.port, method, path, headers={"Authorization": f"Bearer {key or self.key}"})

    def statuses(self, cid):
        return sorted(peer["status"] for peer in self.ask("GET", f"/pins/{cid}").json["peer_map"].values())

    def test_credentials(self):
        def status(**headers):
            return servers.ask(self.port, "POST", f"/pins/{cid_of(b'who')}", headers=headers).status

        def basic(password):
            return "Basic " + base64.b64encode(f"anyone:{password}".encode()).decode()

        self.assertEqual([status(), status(Authorization=basic(self.key))], [200, 200])
        self.assertEqual([status(Authorization=basic("wrong")), status(Authorization="Basic !"),
                          status(Origin="https://page.example")], [401] * 3)
        self.assertEqual(len(self.p.ask("GET", "/v1/pins", headers={"Pinfold-Owner": "guest"}).json["pins"]), 1)
        self.assertEqual(servers.ask(self.port, "POST", "/ipfs/gc").json["code"], 403)
        self.assertEqual(self.p.ask("GET", "/v1/pins", key="").status, 401)
        self.assertEqual(self.ask("GET", "/id", self.ask("POST", "/token").json["token"]).status, 200)

    def test_a_key_is_required_by_default(self):
        port = servers.free_port()
        p = servers.Pinfold(self.dir / "closed", [self.fake().url], ipfs_cluster_listen=f"127.0.0.1:{port}").start()
        self.addCleanup(p.stop)
        self.assertEqual([servers.ask(port, "GET", path).status for path in ("/id", "/health")], [401, 204])

    def test_one_pin_per_cid_and_owner(self):
        cid, other = cid_of(b"once"), self.p.owner_key("other")
        self.p.pin(cid, other)
        self.assertEqual((self.ask("GET", "/allocations").status, self.statuses(cid)), (204, ["unpinned"] * 2))
        self.p.pin(cid, self.key)
        self.p.pin(cid, self.key, tags=["kept"])
        self.ask("POST", f"/pins/{cid}?name=new&replication=2&meta-k=v")
        [pin] = self.ask("GET", "/allocations").lines
        self.assertEqual((pin["name"], pin["metadata"], pin["replication_factor_max"]), ("new", {"k": "v"}, 2))
        self.assertEqual([pin.get("tags") for pin in self.p.ask("GET", "/v1/pins", key=self.key).json["pins"]],
                         [["kept"], None])
        self.assertEqual([self.ask("DELETE", f"/pins/{cid}").status for _ in range(2)], [200, 404])
        self.assertEqual([len(self.p.ask("GET", "/v1/pins", key=k).json["pins"]) for k in (self.key, other)], [0, 1])

    def test_a_lone_replication_bound_keeps_the_other_default(self):
        self.p.cli("owner", "set", self._testMethodName, "--replicas", "2-4")
        cases = {"replication-min=1": (1, 4), "replication-max=3": (2, 3), "replication-min=5": (5, 5),
                 "replication-max=1": (1, 1), "replication-min=-1": (-1, -1), "replication=3": (3, 3), "": (2, 4)}
        for query, expected in cases.items():
            with self.subTest(query):
                pin = self.ask("POST", f"/pins/{cid_of(query)}?{query}").json
                self.assertEqual((pin["replication_factor_min"], pin["replication_factor_max"]), expected)

    def test_allocations_may_name_cluster_peers(self):
        cluster_id = servers.peer_id("cluster peer")
        self.assertEqual(self.p.ask("POST", "/v1/migration/peers", {"peer_map": f"{cluster_id} {IDS[1]}"}).status, 204)
        cids = [cid_of(f"allocated {n}") for n in range(12)]
        for cid in cids:
            self.assertEqual(self.ask("POST", f"/pins/{cid}?user-allocations={cluster_id}").status, 200)
        until(lambda: all("pinned" in self.statuses(cid) for cid in cids), "all are pinned")
        self.assertEqual([pin["allocations"] for pin in self.ask("GET", "/allocations").lines], [[IDS[1]]] * len(cids))

    def test_a_refusal_says_unauthorized(self):
        self.assertIn("unauthorized", self.ask("GET", "/id", "wrong").json["message"])

    def test_browsers_get_cors_headers(self):
        origin = {"Origin": "https://page.example"}
        preflight = servers.ask(self.port, "OPTIONS", f"/pins/{cid_of(b'cors')}", headers=origin)
        self.assertIn("Authorization", preflight.headers["Access-Control-Allow-Headers"])
        reply = servers.ask(self.port, "GET", "/id", headers=origin | {"Authorization": f"Bearer {self.key}"})
        self.assertEqual([(r.status, r.headers["Access-Control-Allow-Origin"]) for r in (preflight, reply)],
                         [(204, "*"), (200, "*")])
        self.assertIn("X-Stream-Error", reply.headers["Access-Control-Expose-Headers"])
        self.assertIsNone(reply.headers["Access-Control-Allow-Credentials"])
        self.assertEqual(servers.ask(self.port, "GET", "/id").headers["Vary"], "Origin")

    def test_bad_options_pin_nothing(self):
        for query in ("replication=x", "replication-min=3&replication-max=2", "expire-in=1ms", "mode=deep",
                      "expire-at=2001-01-01T00:00:00Z", "origins=/ip4/1.2.3.4", "pin-update=x"):
            with self.subTest(query):
                reply = self.ask("POST", f"/pins/{cid_of(b'bad')}?{query}")
                self.assertEqual((reply.status, reply.json["code"]), (400, 400))
        self.assertEqual(self.ask("GET", "/pins").status, 204)

    def test_deny_list_and_quota_apply(self):
        self.p.cli("deny", "add", cid_of(b"denied"))
        self.assertEqual(self.ask("POST", f"/pins/{cid_of(b'denied')}").status, 403)
        self.p.ask("PATCH", "/v1/owners/small", {"max_pins": 1})
        key = self.p.owner_key("small")
        self.assertEqual([self.ask("POST", f"/pins/{cid_of(data)}", key).status for data in (b"1", b"2")], [200, 409])

    def test_recover_restores_a_copy_that_its_node_has_lost(self):
        kubo = self.kubos[0]
        for key, is_of_all in (self.key, False), (self.p.key, True):
            cid = cid_of(f"lost {is_of_all}")
            self.ask("POST", f"/pins/{cid}?replication=2")
            until(lambda cid=cid: self.statuses(cid) == ["pinned"] * 2, "it is pinned")
            self.assertEqual(servers.ask(kubo.port, "POST", f"/api/v0/pin/rm?arg={cid}").status, 200)
            target = "/pins/recover" if is_of_all else f"/pins/{cid}/recover"
            self.assertEqual(self.ask("POST", target, key).status // 100, 2)
            until(lambda cid=cid: cid in kubo.pins(), "the node has it again")

    def test_a_pin_without_enough_nodes_is_not_reported_as_done(self):
        cid = cid_of(b"nowhere")
        self.p.pin(cid, self.key, zones=["moon"])
        self.assertEqual(self.statuses(cid), ["pin_queued"] * 2)

    def test_long_lists_stream_and_end_with_the_trailer(self):
        cids = {cid_of(b"%d" % i) for i in range(130)}
        self.p.cli("pin", "add", "-", stdin="\n".join(cids), PINFOLD_KEY=self.key)
        for path in ("/allocations", "/pins"):
            self.assertEqual(sorted(pin["cid"] for pin in self.ask("GET", path).lines), sorted(cids))
        with socket.create_connection(("127.0.0.1", self.port)) as s:
            s.sendall(f"GET /pins?cids={min(cids)},nonsense HTTP/1.1\r\nHost: x\r\nConnection: close\r\n"
                      f"Authorization: Bearer {self.key}\r\n\r\n".encode())
            reply = s.makefile("rb").read().decode()
        self.assertIn("Trailer: X-Stream-Error\r\n", reply)
        self.assertRegex(reply, r"\r\n0\r\nX-Stream-Error: .*nonsense.*\r\n\r\n$")

    def test_unknown_routes_have_ipfs_clusters_error_shape(self):
        self.assertEqual(sorted(self.ask("GET", "/v1/pins").json), ["code", "message"])
        self.assertEqual((self.ask("PUT", "/id").status, self.ask("GET", "/id/").status), (405, 200))


if __name__ == "__main__":
    servers.main()
