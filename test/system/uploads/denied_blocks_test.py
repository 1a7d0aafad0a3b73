#!/usr/bin/env python3
"""The denied blocks of a refused upload do not stay on the node that has built its DAG."""

import json
import os

import servers
from attention import items
from distributed import Worker
from servers import until

CHUNKER = ("--chunker", "buzhash")


class OneNode(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        kubos = servers.Kubos(cls.dir, 1)
        cls.addClassCleanup(kubos.stop)
        cls.node = kubos.nodes[0]

    def serve(self, *urls, **options):
        self.home = self.dir / self._testMethodName
        self.p = servers.Pinfold(self.home, urls, **options).start()
        self.addCleanup(self.p.stop)

    def denied_file(self, name, size=100, version="0"):
        """Its path and its CID."""
        path = self.home / name
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(os.urandom(size))
        cid = self.node.ipfs("add", "-Qn", "--raw-leaves=false", "--cid-version", version, *CHUNKER, str(path)).strip()
        self.p.cli("deny", "add", cid)
        return path, cid

    def upload(self, path):
        self.assertIn("HTTP 403", self.p.cli("add", "-r", *CHUNKER, str(path), code=1).stderr)


class Removal(OneNode):
    def test_only_the_denied_blocks_go(self):
        self.serve(self.node.url)
        self.p.await_nodes(1)
        garbage = self.node.put_block(b"of a removed pin")
        (first, large), (_, small) = self.denied_file("dir/a", 900_000), self.denied_file("dir/b")
        self.upload(first.parent)
        until(lambda: not self.node.has(large) and not self.node.has(small), "both are gone", 30)
        self.assertTrue(self.node.has(garbage))

    def test_a_block_stays_if_a_pin_of_another_cid_version_or_mfs_has_it(self):
        self.serve(worker_embedded="false")
        worker = Worker(self.home / "worker", [self.p.url], self.p.owner_key("ops", "worker"), [self.node.url])
        self.addCleanup(worker.start().stop)
        self.p.await_nodes(1)
        (pinned, pinned_v1), (filed, filed_cid) = self.denied_file("pinned", version="1"), self.denied_file("filed")
        self.node.ipfs("add", "-wQ", "--raw-leaves=false", "--cid-version", "1", *CHUNKER, str(pinned))
        self.node.ipfs("add", "-Q", "--pin=false", "--to-files", "/mine", *CHUNKER, str(filed))
        for path in (pinned, filed):
            self.upload(path)
        for name in ("next", "last"):  # the second of these is found by a later pass than the two above
            path, cid = self.denied_file(name)
            self.upload(path)
            until(lambda cid=cid: not self.node.has(cid), "a later one is gone", 30)
        self.assertEqual([self.node.has(pinned_v1), self.node.has(filed_cid)], [True, True])


class Refused(OneNode):
    def test_without_block_rm_it_is_an_item_also_after_a_restart(self):
        commands = ["add", "block/stat", "block/put", "dag", "files", "id", "pin", "refs", "repo", "swarm", "version"]
        allowed = {"AuthSecret": "bearer:sesame", "AllowedPaths": [f"/api/v0/{command}" for command in commands]}
        (self.dir / "secret").write_text("bearer:sesame")
        self.serve(self.node.url, worker_kubo_auth_file=str(self.dir / "secret"))
        path, cid = self.denied_file("file")
        self.node.configure("API.Authorizations", {"pinfold": allowed})
        self.node.tool.env["KUBO_AUTH"] = "Bearer sesame"
        self.node.restart()
        self.p.stop()
        self.p.start().settle()
        self.upload(path)
        for _ in range(2):
            until(lambda: cid in json.dumps(items(self.p).get("node_jobs_failing")), "the block is named", 30)
            self.assertIn("block/rm", json.dumps(items(self.p)["node_jobs_failing"]))
            self.p.stop()
            self.p.start()


if __name__ == "__main__":
    servers.main()
