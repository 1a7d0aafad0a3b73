"""What is told of a copy while it comes and when it is there, and of a node that is another one."""
from servers import FakeKubo, Pinfold, Story, cid_of, end_process, main, until

ONE = "12D3KooWGRUVh7SGNS5DPyoHWTt3ZVUWZRgBGx6rqG9eBeYDcL1Q"
TWO = "12D3KooWJbJFaZ1dwpuu9tQY3ELCCCpWMJc1dSRVbcMwhiLiFq7q"


class Copies(Story):
    def setUp(self):
        self.kubo = FakeKubo("--id", ONE)
        self.pinfold = Pinfold(self.dir / self._testMethodName, [self.kubo.url]).start()
        self.addCleanup(lambda: end_process(self.pinfold.process))
        until(lambda: self.up() == {ONE: True}, "the node is up")

    def up(self):
        return {peer["id"]: peer["up"] for peer in self.pinfold.peers()}

    def copy(self, pin):
        copies = self.pinfold.ask("GET", f"/v1/pins/{pin}").json["copies"]
        self.assertLessEqual(len(copies), 1)
        return copies[0] if copies else {}

    def test_a_fetch_tells_how_far_it_is_and_a_copy_when_it_was_last_confirmed(self):
        self.kubo.fault("progress", on="pin/add", ms=100)
        pin = self.pinfold.pin(cid_of("comes bit by bit"))
        first = until(lambda: (copy := self.copy(pin)).get("fetched_bytes") and copy, "some of it is there")
        self.assertEqual(first["state"], "pinning")
        more = until(lambda: (copy := self.copy(pin)).get("fetched_bytes", 0) > first["fetched_bytes"] and copy, "more of it is there")
        self.assertGreater(more["fetched_blocks"], first["fetched_blocks"])
        self.kubo.fault("none")
        until(lambda: self.pinfold.status(pin) == "pinned", "all of it is there")
        copy = until(lambda: "confirmed" in (copy := self.copy(pin)) and copy, "the node was compared since")
        self.assertGreater(copy["confirmed"], copy["observed"])
        self.assertNotIn("fetched_bytes", copy)
        until(lambda: self.copy(pin)["confirmed"] > copy["confirmed"], "and again")

    def test_a_node_that_returns_under_a_new_identity_is_another_one_and_gets_all_pins(self):
        cids = {cid_of(f"outlives a node {n}") for n in range(5)}
        pins = [self.pinfold.pin(cid) for cid in cids]
        until(lambda: all(self.pinfold.status(p) == "pinned" for p in pins), "all are pinned")
        self.kubo.stop()
        again = FakeKubo("--id", TWO, "--port", str(self.kubo.port))
        until(lambda: self.up() == {ONE: False, TWO: True}, "it is a peer of its own")
        until(lambda: set(again.pins()) == cids, "all pins are made there")
        until(lambda: all(self.pinfold.status(p) == "pinned" for p in pins), "and known")


class Again(Story):
    """A copy that has failed is tried again because somebody asks; by itself it would not be for an hour."""

    def setUp(self):
        self.kubo = FakeKubo()
        self.pinfold = Pinfold(self.dir / self._testMethodName, [self.kubo.url], worker_retry_min="1h",
                               worker_retry_max="1h").start()
        self.addCleanup(lambda: end_process(self.pinfold.process))

    def retry(self, pin):
        self.assertEqual(self.pinfold.ask("POST", f"/v1/pins/{pin}/retry").status, 202)
        return pin

    def fails(self, pin):
        return self.pinfold.ask("GET", f"/v1/pins/{self.retry(pin)}", wait="1s").json["status"] == "failed"

    def never_failed(self, again):
        cid = cid_of(self._testMethodName)
        self.kubo.fault("fail", on="pin/add")
        pin = self.pinfold.pin(cid)
        until(lambda: self.fails(pin), "it has failed often enough")
        self.kubo.fault("progress", on="pin/add", ms=100, n=20)
        pin, seen = again(pin, cid), set()
        until(lambda: seen.add(self.pinfold.status(pin)) or "pinned" in seen, "it is pinned")
        self.assertNotIn("failed", seen)

    def test_a_retry_that_is_under_way_has_not_failed(self):
        self.never_failed(lambda pin, cid: self.retry(pin))

    def test_nor_has_a_new_pin_of_what_failed_before(self):
        self.never_failed(lambda pin, cid: self.pinfold.pin(cid))


main()
