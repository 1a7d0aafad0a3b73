#!/usr/bin/env python3
"""The gateway serves blocks below a pin: the children of served blocks, or any stored block."""

import json
import os

import servers
from gateways import Gateway
from servers import until


class Blocks(Gateway):
    options = {"gateway_requests_per_second": "0"}

    def block(self, cid, **headers):
        return self.ask(f"/ipfs/{cid}?format=raw", **headers)

    def statuses(self, *cids):
        return [self.block(cid).status for cid in cids]

    def tree(self, *args, node=None, **env):
        """Uploads /dir/file, of two blocks.  Returns the pin and the CIDs from its root to a leaf."""
        node, top = node or self.local, self.fresh()
        (top / "dir").mkdir(parents=True)
        (top / "dir/file").write_bytes(os.urandom(300_000))
        pin = self.add(top, "--zone", "local" if node is self.local else "remote", *args, **env)
        cids = [pin["cid"]]
        for _ in range(3):
            cids.append(node.rpc("refs", arg=cids[-1]).lines[0]["Ref"])
        return pin, cids


class Children(Blocks):
    def test_the_probe_of_trustless_clients_is_answered(self):
        for method in ("GET", "HEAD"):
            for query, headers in (("?format=raw", {}), ("", {"Accept": "application/vnd.ipld.raw"})):
                reply = self.ask(f"/ipfs/bafkqaaa{query}", method, **headers)
                self.assertEqual((reply.status, reply.body), (200, b""))
                self.assertEqual(reply.headers["Content-Type"], "application/vnd.ipld.raw")
        car = "/ipfs/bafkqaaa?format=car"
        self.assertEqual(self.ask(car).body, servers.ask(self.local.gateway_port, "GET", car).body)
        self.assertEqual(self.ask("/ipfs/bafkqablimvwgy3y").status, 404, "other inline content is anybody's page")

    def test_only_if_cached_gets_412_for_what_is_not_here(self):
        for method in ("GET", "HEAD"):
            reply = self.ask(f"/ipfs/{servers.cid_of('absent')}", method, Cache_Control="only-if-cached")
            self.assertEqual(reply.status, 412)

    def test_a_block_is_served_after_its_parent_through_either_worker(self):
        for node in self.nodes:
            _, cids = self.tree(node=node)
            self.assertEqual(self.statuses(*reversed(cids[1:])), [404] * 3)
            for cid in cids:
                self.assertEqual(self.block(cid).body, node.rpc("block/get", arg=cid).body)
            self.assertEqual(self.ask(f"/ipfs/{self.v1(cids[2])}?format=car").status, 200)

    def test_unchanged_blocks_need_not_be_asked_for_again_after_an_update(self):
        pin, (root, directory, file, leaf) = self.tree()
        self.assertEqual(self.statuses(root, directory, file), [200] * 3)
        top = self.fresh()
        self.p.cli("get", pin["id"], "-o", str(top))
        (top / "new").write_text("added")
        updated = self.add(top, "--replace", pin["id"])
        until(lambda: self.statuses(root, leaf) == [404, 404], "the old version is off the gateway")
        self.assertEqual(self.statuses(updated["cid"], leaf, file), [200] * 3)
        self.deny(directory)
        self.assertEqual(self.statuses(leaf), [404])

    def test_a_block_at_a_path_makes_its_children_known(self):
        _, (root, directory, _, leaf) = self.tree()
        self.assertEqual(self.ask(f"/ipfs/{root}/dir/file", Accept="application/vnd.ipld.raw").status, 200)
        self.assertEqual(self.statuses(leaf), [200])
        self.deny(directory)
        self.assertEqual(self.statuses(leaf), [404])

    def test_links_of_dag_cbor_and_dag_json_are_followed(self):
        for codec in ("dag-cbor", "dag-json"):
            leaf = self.local.put_block(os.urandom(9))
            source = self.file(json.dumps({"a": [1.5, {"b": {"/": leaf}}]}).encode())
            root = self.local.ipfs("dag", "put", f"--store-codec={codec}", str(source)).strip()
            self.p.cli("pin", "add", root, "--zone", "local", "--wait")
            self.assertEqual(self.statuses(leaf, root, leaf), [404, 200, 200], codec)

    def test_a_child_is_served_only_under_the_codec_of_its_link(self):
        """Read as DAG-PB, the bytes of a public file could link to anything."""
        _, cids = self.tree("--cid-version", "1")
        self.assertEqual(self.statuses(*cids), [200] * 4)
        as_dag_pb = self.local.ipfs("cid", "format", "--mc", "dag-pb", cids[3]).strip()
        self.assertEqual(self.statuses(as_dag_pb), [404])

    def test_every_request_checks_the_root_and_the_deny_list_again(self):
        env = {"PINFOLD_KEY": self.p.owner_key("erin")}
        for end, status in (
            (lambda pin, _: self.p.cli("pin", "update", pin["id"], "--gateway", "off", **env), 404),
            (lambda pin, _: self.p.unpin(pin["id"], env["PINFOLD_KEY"]), 404),
            (lambda _, cids: self.deny(cids[0]), 404),
            (lambda _, cids: self.deny(cids[1]), 404),
            (lambda _, cids: self.deny(cids[3]), 410),
            (lambda *_: self.p.cli("owner", "set", "erin", "--gateway", "off"), 404),
        ):
            pin, cids = self.tree(**env)
            self.assertEqual(self.statuses(*cids), [200] * 4)
            end(pin, cids)
            until(lambda leaf=cids[3], status=status: self.statuses(leaf) == [status], "the leaf is refused")

    def test_the_end_of_one_pin_does_not_hide_the_child_of_another(self):
        _, cids = self.tree()
        other = self.local.put_node(cids[1])
        pin = json.loads(self.p.cli("pin", "add", other, "--zone", "local", "--wait", "--json").stdout)
        self.assertEqual(self.statuses(cids[0], other), [200, 200])
        self.p.unpin(pin["id"])
        until(lambda: self.statuses(other) == [404], "the second root is gone")
        self.assertEqual(self.statuses(cids[1]), [200])

    def test_a_direct_pin_makes_no_child_known(self):
        _, cids = self.tree("--gateway", "off")
        self.p.cli("pin", "add", cids[0], "--mode", "direct", "--zone", "local", "--wait")
        self.assertEqual(self.statuses(*cids[:2]), [200, 404])
        for query in ("a=%&format=car", "%zz=1&format=tar", "a=%00&format=car"):  # Kubo skips what is malformed
            reply = self.ask(f"/ipfs/{cids[0]}?{query}", Accept="application/vnd.ipld.raw")
            self.assertEqual(reply.body, self.block(cids[0]).body, query)


class Stored(Blocks):
    options = Blocks.options | {"gateway_serve": "stored"}

    def test_a_file_in_a_pin_is_served_by_its_own_cid_through_either_worker(self):
        for node in self.nodes:
            _, (_, directory, file, leaf) = self.tree(node=node)
            data = node.rpc("cat", arg=file).body
            self.assertTrue(self.ask(f"/ipfs/{file}").body == self.ask(f"/ipfs/{directory}/file").body == data)
            self.assertEqual(self.statuses(leaf), [200])
            self.deny(file)
            self.assertEqual([self.ask(f"/ipfs/{path}").status for path in (file, f"{directory}/file")], [410, 410])

    def test_no_request_makes_a_node_fetch(self):
        """Each node has a block that links to a block of the other."""
        leaves = [node.put_block(os.urandom(9)) for node in self.nodes]
        for node, leaf in zip(self.nodes, reversed(leaves), strict=True):
            parent = node.put_node(leaf)
            self.assertEqual(self.statuses(parent), [200])
            for rest in ("?format=car", "/0", "/0/x", "/0?format=raw"):
                self.assertEqual(self.ask(f"/ipfs/{parent}{rest}").status, 404, rest)
            self.assertFalse(node.has(leaf))
        self.assertEqual(self.ask("/ipfs/bafkqablimvwgy3y").status, 404)

    def test_one_owners_opt_out_does_not_hide_a_block_of_another(self):
        _, (_, directory, file, _) = self.tree()
        env = {"PINFOLD_KEY": self.p.owner_key("mallory")}
        for cid, mode in ((directory, "direct"), (file, "recursive")):
            self.p.cli("pin", "add", cid, "--mode", mode, "--zone=local", "--gateway=off", "--wait", **env)
        self.assertEqual(self.statuses(file, directory), [200, 200])

    def test_an_opt_out_hides_nothing_and_the_commands_say_so(self):
        pin, cids = self.tree("--gateway", "off")
        self.assertEqual(self.statuses(*cids[:2]), [200, 200])
        self.p.owner_key("olga")
        for command in (
            ("pin", "update", pin["id"], "--gateway", "off"),
            ("owner", "set", "olga", "--gateway", "off"),
            ("gateway", "default", "off", "--owner", "olga"),
        ):
            self.assertIn("gateway.serve=stored", self.p.cli(*command).stderr, command)

    def test_a_miss_is_cached_but_hides_no_new_pin(self):
        data = os.urandom(9)
        cid = servers.cid_of(data)
        self.assertEqual(self.statuses(cid), [404])
        self.local.put_block(data)
        self.assertEqual(self.statuses(cid), [404])
        self.p.cli("pin", "add", cid, "--zone", "local", "--wait")
        self.assertEqual(self.statuses(cid), [200])

    def test_a_collected_block_is_no_longer_served(self):
        cid = self.local.put_block(os.urandom(9))
        self.assertEqual(self.statuses(cid), [200])
        self.local.ipfs("block", "rm", cid)
        self.assertEqual(self.statuses(cid), [404])


class ManyNodes(servers.Story):
    def test_a_miss_costs_three_nodes_one_request_each(self):
        nodes, port = [self.fake("--id", servers.peer_id(str(i))) for i in range(5)], servers.free_port()
        options = {"gateway_listen": f"127.0.0.1:{port}", "gateway_serve": "stored"}
        p = servers.Pinfold(self.dir, [node.url for node in nodes], **options).start()
        self.addCleanup(p.stop)
        p.await_nodes(5)
        cid = servers.cid_of("absent")
        for node in nodes:
            node.fault("fail", on="block/stat", text="block not found")
        self.assertEqual([servers.ask(port, "GET", f"/ipfs/{cid}").status for _ in range(5)], [404] * 5)
        self.assertEqual(sorted(node.order("counts").json["faults"] for node in nodes), [0, 0, 1, 1, 1])


if __name__ == "__main__":
    servers.main()
