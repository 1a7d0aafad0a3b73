#!/usr/bin/env python3
"""Sizes, large address lists and removals on real Kubo: the current version and the oldest supported one."""

import json
import os
import subprocess
from unittest import mock

import servers
from servers import until


class OneNode(servers.Story):
    environment: dict[str, str] = {}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        with mock.patch.dict(os.environ, cls.environment):
            kubos = servers.Kubos(cls.dir, 1)
        cls.addClassCleanup(kubos.stop)
        cls.node = kubos.nodes[0]

    def serve(self, **options):
        p = servers.Pinfold(self.dir / self._testMethodName, [self.node.url], **options).start()
        self.addCleanup(p.stop)
        return p

    def put_unsized_link(self, child):
        """A dag-pb directory whose link does not state the size of its target."""
        node = {"Data": {"/": {"bytes": "CAE"}}, "Links": [{"Hash": {"/": child}, "Name": "f"}]}
        out = subprocess.run(self.node.tool.command("ipfs", "1", "dag", "put", "--store-codec=dag-pb"), check=True,
                             env=self.node.tool.env, input=json.dumps(node).encode(), capture_output=True)
        return out.stdout.decode().strip()

    def stored_bytes(self, cid, recursive):
        below = self.node.ipfs("refs", "-r", "-u", cid).split() if recursive else []
        return sum(self.node.rpc("block/stat", arg=block).json["Size"] for block in [cid, *below])

    def check_sizes(self, p):
        understated = self.put_unsized_link(self.node.add(os.urandom(600_000), pin=False))
        self.node.ipfs("pin", "add", understated)
        modes = {understated: "recursive", self.node.add(bytes(2 << 20)): "recursive",  # repeats one chunk
                 self.node.add(os.urandom(600_000), pin=False): "direct",
                 self.node.add(os.urandom(600_000), pin=False): "recursive"}
        sizes = {p.pin(cid, mode=mode): self.stored_bytes(cid, mode == "recursive") for cid, mode in modes.items()}

        def measured():
            pins = [p.ask("GET", f"/v1/pins/{pin}").json for pin in sizes]
            return all("size" in pin and not pin.get("size_estimated") for pin in pins) and pins

        self.assertEqual({pin["id"]: pin["size"] for pin in until(measured, "all are measured")}, sizes)
        self.assertEqual(p.ask("GET", "/v1/usage").json["bytes"], sum(sizes.values()))
        return dict(zip(sizes, modes, strict=True))

    def check_upload(self, p):
        """The size comes from pin/add, or from dag/stat where that reports none."""
        p.await_nodes(1)
        pin = json.loads(p.cli("add", "-", "--json", stdin=os.urandom(300_000).hex()).stdout)
        size = self.stored_bytes(pin["cid"], True)
        until(lambda: p.ask("GET", "/v1/usage").json["bytes"] == size, "the upload is charged")


class Current(OneNode):
    def test_an_upload_is_measured(self):
        self.check_upload(self.serve())

    def test_sizes_are_measured(self):
        self.check_sizes(self.serve())

    def test_mfs_is_migrated_on_request(self):
        p = self.serve()
        p.await_nodes(1)
        self.assertNotIn("MFS", p.cli("migrate", "--from-kubo", self.node.url, "--dry-run").stderr)
        file = self.node.add(b"kept by IPFS Desktop", pin=False)
        self.node.ipfs("files", "cp", f"/ipfs/{file}", "/photo")
        self.assertIn("--mfs", p.cli("migrate", "--from-kubo", self.node.url, "--dry-run").stderr)
        p.cli("migrate", "--from-kubo", self.node.url, "--mfs")
        p.cli("pin", "wait", self.node.ipfs("files", "stat", "--hash", "/").strip())
        self.assertIsNotNone(self.node.pinned(file, "indirect"))

    def test_many_addresses_and_no_storage_limit(self):
        addresses = [f"/ip4/127.0.0.{n}/tcp/4001" for n in range(2, 32)]
        self.node.ipfs("config", "--json", "Addresses.AppendAnnounce", json.dumps(addresses))
        self.node.ipfs("config", "Datastore.StorageMax", "")
        self.node.kill()
        self.node.boot()
        p = self.serve()
        until(lambda: "unlimited" in p.cli("peer", "ls").stdout, "the node's space is known", patience=30)
        self.assertGreater(len(self.node.rpc("id").json["Addresses"]), 20)
        self.node.ipfs("pin", "remote", "service", "add", "pinfold", p.url, p.key)
        self.node.ipfs("pin", "remote", "add", "--service=pinfold", self.node.add(b"remote"))
        self.assertEqual(len(p.ask("GET", "/pins").json["results"][0]["pin"]["origins"]), 20)


class Oldest(OneNode):
    environment = {"KUBO_VERSION": "v0.26.0", "KUBO_EXACT": "1"}

    def test_an_upload_is_measured(self):
        self.check_upload(self.serve(worker_adopted_pins="take"))

    def test_it_is_refused_while_foreign_pins_are_to_be_kept(self):
        p = self.serve()
        until(lambda: "worker.adopted_pins" in p.cli("peer", "ls").stdout, "the reason is shown", patience=30)

    def test_pins_are_made_measured_repaired_and_removed(self):
        self.assertEqual(self.node.rpc("version").json["Version"], "0.26.0")
        p = self.serve(worker_adopted_pins="take", worker_compare="1h")
        unrelated = self.node.add(b"never requested")
        pins = self.check_sizes(p)
        self.node.ipfs("pin", "rm", list(pins.values())[-1])
        self.assertIn("1 lost, 1 repaired", p.cli("peer", "verify", "1", "--wait").stdout)
        for pin in pins:
            p.unpin(pin)
        until(lambda: not any(self.node.pinned(cid, how) is not None for cid in pins.values()
                              for how in ("recursive", "direct")), "all are unpinned")
        self.assertIn(unrelated, self.node.pins())


if __name__ == "__main__":
    servers.main()
