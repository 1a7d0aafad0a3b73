"""Copies that a direct and a recursive pin share, and copies that serve no pin, on real Kubo.

usage: shared_copies_test.py Embedded|Remote
"""

import servers
from scrub_test import OnKubo
from servers import until


class Embedded(OnKubo):
    count = 3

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
            self.assertEqual(p.ask("GET", f"/v1/pins/{dag}/content", key=bob, format="raw").status, 409)
        p.stop()
        p.start()
        self.assertEqual(p.status(direct), "pinned")
        node.put_block(b"early")
        until(lambda: p.status(dags[0], bob) == "pinned", "the DAG has arrived")
        self.assertEqual(p.status(direct), "pinned")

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


if __name__ == "__main__":
    servers.main()
