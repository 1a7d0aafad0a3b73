"""Content that somebody else has pinned on a real Kubo node survives the removal of that pin."""

import pathlib

import servers
from servers import Kubos, Pinfold, until


class Holders(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        (cls.kubo,) = Kubos(cls.dir, 1).nodes

    def server(self, name):
        p = Pinfold(self.dir / self._testMethodName / name, [self.kubo.url])
        self.addCleanup(p.kill)
        return p.start().settle()

    def add(self, text="", pin=True):
        """A DAG of several blocks."""
        return self.kubo.add(f"{self._testMethodName} {text}".encode() * 20000, pin=pin)

    def pin(self, p, cid):
        pin = p.pin(cid)
        until(lambda: p.status(pin) == "pinned", "it is pinned")
        return pin

    def survives_a_collection(self, cid):
        self.kubo.rpc("repo/gc")
        return self.kubo.rpc("dag/stat", arg=cid, offline="true", progress="false").status == 200

    def holders(self, p):
        name = f"pinfold/{p.ask('GET', '/v1/status').json['store_id']} holder"
        pins = self.kubo.rpc("pin/ls", type="recursive", names="true").json.get("Keys", {})
        return [cid for cid, pin in pins.items() if pin["Name"] == name]

    def test_the_user_removes_their_pin_and_collects(self):
        p, cid = self.server("one"), self.add()
        pin = self.pin(p, cid)
        self.kubo.rpc("pin/rm", arg=cid)
        self.assertTrue(self.survives_a_collection(cid))
        (holder,) = self.holders(p)
        self.assertNotIn(holder, p.cli("drift", "--foreign", "--node", "1").stdout)
        p.unpin(pin)
        until(lambda: not self.survives_a_collection(cid), "the content is freed")

    def test_the_user_adds_and_removes_the_same_file_later_on_their_own_node(self):
        p = Pinfold(self.dir / "found")
        p.up_env = p.env(key=False, IPFS_PATH=str(pathlib.Path(self.kubo.tool.dir, f"node{self.kubo.n}")))
        self.addCleanup(p.kill)
        p.start().await_nodes(1)
        cid = self.add(pin=False)
        pin = self.pin(p, cid)
        self.kubo.rpc("pin/rm", arg=self.add())
        self.assertTrue(self.survives_a_collection(cid))
        p.unpin(pin)
        until(lambda: not self.survives_a_collection(cid), "the content is freed")

    def test_a_trial_and_a_service_share_a_node(self):
        trial, service = self.server("trial"), self.server("service")
        file = self.dir / "upload"
        file.write_bytes(b"uploaded to both " * 100000)
        pinned = self.add(pin=False)
        uploaded = trial.cli("add", file, "--quieter", "--wait").stdout.strip()
        self.pin(trial, pinned)
        service.cli("add", file, "--wait")
        self.pin(service, pinned)
        trial.cli("pin", "rm", pinned, uploaded, "--yes")
        until(lambda: not (self.kubo.pinned(pinned) or self.kubo.pinned(uploaded)), "the trial has unpinned both")
        self.assertTrue(self.survives_a_collection(pinned) and self.survives_a_collection(uploaded))

    def test_a_list_of_the_nodes_pins_adds_no_holder(self):
        p, cid = self.server("listed"), self.add()
        self.pin(p, cid)
        said = p.cli("pin", "add", "-", "--owner", "bob", stdin=f"{cid} recursive\n{self.holders(p)[0]} recursive\n")
        self.assertIn("Skipped holders", said.stderr)
        self.assertIn("1 pin accepted", said.stderr)

    def test_a_migration_needs_no_holder_and_lists_none(self):
        first, second = self.server("first"), self.server("second")
        cid = self.add()
        self.pin(first, cid)
        second.cli("migrate", "--from-kubo", self.kubo.url, "--take")
        listed = [pin["cid"] for pin in second.ask("GET", "/v1/pins").json["pins"]]
        self.assertIn(cid, listed)
        self.assertNotIn(self.holders(first)[0], listed)
        until(lambda: not second.ask("GET", "/v1/pins", status="queued,pinning").json["pins"], "all are pinned")
        second.cli("node", "verify", "1")
        self.assertEqual(self.holders(second), [])

    def test_a_store_that_takes_another_over_removes_its_holders(self):
        old, new, cid = self.server("old"), self.server("new"), self.add()
        self.pin(old, cid)
        old.stop()
        new.cli("migrate", "--from-store", str(old.dir), "--same-owner", "admin")
        new.cli("migrate", "finish")
        new.cli("node", "verify", "1")
        self.kubo.rpc("pin/rm", arg=cid)
        new.cli("pin", "rm", cid, "--yes")
        until(lambda: not self.survives_a_collection(cid), "the content is freed")


if __name__ == "__main__":
    servers.main()
