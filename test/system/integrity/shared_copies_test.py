"""Copies that a direct and a recursive pin share, and copies that serve no pin, on real Kubo.

usage: shared_copies_test.py Embedded|Remote|OverNats
"""

import json
import os

import servers
from distributed import Nats, NatsClient
from real_nodes import OnKubo
from servers import until


class SharedRoot(OnKubo):
    def assert_served(self, pin, root):
        shown = self.get(pin)
        self.assertEqual([shown["status"], *(copy["state"] for copy in shown["copies"])], ["pinned", "pinned"], shown)
        self.assertNotIn("error", shown["copies"][0])
        reply = self.p.ask("GET", f"/v1/pins/{pin}/content", format="raw")
        self.assertEqual((reply.status, servers.cid_of(reply.body, 0x71)), (200, root))
        self.assertEqual((shown["size"], shown.get("size_estimated")), (len(reply.body), None))

    def test_a_direct_pin_does_not_depend_on_the_dag(self):
        node = self.nodes[0]
        p = self.serve([node], worker={"worker_stall_timeout": "1s", "worker_retry_max": "500ms"})
        bob = p.owner_key("bob")
        early, late = (node.put_node(servers.cid_of(text)) for text in ("early", "late"))
        direct = self.pin(early, mode="direct")
        dags = [p.pin(root, bob) for root in (early, late)]

        def have_failed():
            self.assert_served(direct, early)
            return [p.status(dag, bob) for dag in dags] == ["failed"] * 2

        until(have_failed, "the recursive pins have failed")
        self.assert_served(self.pin(late, mode="direct"), late)
        for dag in dags:
            self.assertFalse({"size", "had_content", "lost"} & set(p.ask("GET", f"/v1/pins/{dag}", key=bob).json))
            self.assertEqual(p.ask("GET", f"/v1/pins/{dag}/content", key=bob, format="raw").status, 200)
            self.assertEqual(p.ask("GET", f"/v1/pins/{dag}/content", key=bob, format="car").status, 409)
        p.stop()
        p.start()
        self.assertEqual(p.status(direct), "pinned")
        node.put_block(b"early")
        until(lambda: p.status(dags[0], bob) == "pinned", "the DAG has arrived")
        self.assertEqual(p.status(direct), "pinned")


class Embedded(SharedRoot):
    count = 3

    def test_a_pin_without_an_eligible_node_keeps_only_its_maximum(self):
        p = self.serve()
        data, root, _, _ = self.file()
        pin = self.pin(root, replicas=3)
        p.cli("pin", "update", pin, "--replicas", "1", "--zone", "nowhere")
        until(lambda: sum(root in node.pins() for node in self.nodes) == 1, "one copy is left")
        self.assertEqual(self.get(pin)["pinned_copies"], 1)
        self.assertEqual(p.ask("GET", f"/v1/pins/{pin}/content").body, data)
        p.cli("pin", "add", root, "--wait", PINFOLD_KEY=p.owner_key("bob"))
        self.assertEqual(p.ask("GET", f"/v1/pins/{pin}/content").body, data)


class Remote(Embedded):
    remote = True


class OverNats(SharedRoot):
    count, remote = 1, True

    def serve(self, nodes=None, worker=(), **options):
        nats = Nats(self.dir / self._testMethodName)
        self.addCleanup(nats.stop)
        url = nats.urls[0]
        p = super().serve(nodes, {"nats": [url], **dict(worker)}, nats=url, **options)

        def is_in_use():
            self.pin(self.nodes[0].add(os.urandom(8), pin=False))
            return nats.published("PIN_ASSIGN") and nats.published("PIN_STATUS")

        until(is_in_use, "NATS carries messages")
        self.assignments, self.reports = (self.enterContext(NatsClient(url)) for _ in range(2))
        self.assignments.subscribe("pin.assign.>")
        self.reports.subscribe("pin.status.>")
        return p

    def test_a_direct_pin_does_not_depend_on_the_dag(self):
        """A worker also polls its server, so the outcome alone does not show what NATS has carried."""
        super().test_a_direct_pin_does_not_depend_on_the_dag()
        until(lambda: json.loads(self.assignments.receive()[2]).get("root_first"), "an order asks for the root first")

        def reports_the_root():
            report = json.loads(self.reports.receive()[2])
            return not report["success"] and report.get("held") == "direct"

        until(reports_the_root, "an unfinished copy reports its root block")


if __name__ == "__main__":
    servers.main()
