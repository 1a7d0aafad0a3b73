#!/usr/bin/env python3
"""The off-site copy when a store moves to another one.  test/matrix has the whole move to a cluster store."""

import json
import shutil

import servers
from database_user import attention
from servers import until

from offsite import OffsiteStory


class Moves(OffsiteStory):
    def leave_source(self):
        """Returns its data directory, and a pin that is in its folder."""
        self.serve()
        pin = self.add()
        self.sync()
        self.p.stop()
        return self.p.dir, pin

    def serve_target(self):
        self.p = servers.Pinfold(self.home / "target", [self.node.url], config=str(self.config))
        self.addCleanup(self.p.stop)
        self.p.start()
        until(lambda: "nodes_shared" in attention(self.p), "the pins of the source are seen on the node")
        return self.p

    def folders(self, pin):
        return {key.split("/")[0] for key in self.files(pin)}


class Whole(Moves):
    def test_lost_content_returns_from_the_folder_of_the_source(self):
        source, pin = self.leave_source()
        p, files = self.serve_target(), self.files(pin)
        p.cli("migrate", "--from-store", source)
        self.assertEqual(self.sync()["pins_written"], 1)
        self.lose(pin)
        self.await_bytes(pin)
        p.cli("migrate", "finish")
        until(lambda: "nodes_shared" not in attention(p), "the source is no stranger")
        self.assertEqual(self.files(pin), files)
        self.assertNotIn("another installation on", p.log.read_text())


class Rehearsal(Moves):
    def test_a_source_that_runs_again_keeps_the_folder(self):
        source, _ = self.leave_source()
        production, copy = self.p, shutil.copytree(source, self.home / "copy")
        mark = self.marks()[-1]
        production.start()
        until(lambda: self.marks()[-1] != mark, "the start renews the mark")
        p = servers.Pinfold(self.home / "test", [self.fake().url], config=str(self.config)).start()
        self.addCleanup(p.stop)
        p.cli("migrate", "--from-store", copy, "--skip-missing-nodes")
        p.cli("migrate", "finish")
        until(lambda: p.ask("GET", "/v1/offsite").json.get("other_writer"), "the rehearsal only reads")
        production.cli("offsite", "sync")

    def test_a_cluster_store_that_never_stopped_keeps_the_folder(self):
        scylla = servers.FakeScylla("--nodes", 1, "--replicas", 1, "--strict")
        self.addCleanup(scylla.stop)
        replication = "{'class': 'NetworkTopologyStrategy', 'replication_factor': 1}"
        store = {"kind": "scylla", "scylla": {"hosts": ["127.0.0.1"], "port": scylla.port, "replication": replication}}
        source = self.home / "production.json"
        source.write_text(json.dumps(json.loads(self.config.read_text()) | {"store": store}))
        production = self.p = servers.Pinfold(self.home, [self.node.url], config=str(source)).start()
        self.addCleanup(production.stop)
        self.add()
        self.sync()
        p = servers.Pinfold(self.home / "test", [self.fake().url], config=str(self.config)).start()
        self.addCleanup(p.stop)
        p.cli("migrate", "--from-store", source, "--skip-missing-nodes")
        until(lambda: p.ask("GET", "/v1/offsite").json.get("other_writer"), "the rehearsal only reads")
        production.cli("offsite", "sync")

    def test_the_finish_of_an_interrupted_move_fails(self):
        p = self.serve()
        p.ask("POST", "/v1/migration/source", {"source": "0" * 26, "write": True})
        self.assertIn("not complete", p.cli("migrate", "finish", code=1).stderr)


class Merge(Moves):
    def test_a_merge_leaves_the_files_behind_and_a_removal_names_their_folder(self):
        source, pin = self.leave_source()
        p, [old] = self.serve_target(), self.folders(pin)
        self.add()
        self.sync()
        told = p.cli("migrate", "--from-store", source, "--same-owner", "admin").stderr
        self.assertIn(f"stay behind in the folder {old}", told)
        status = json.loads(p.cli("offsite", "status", "--json").stdout)
        self.assertTrue(status["searching"] or status["backlog"] or status["pins_written"] == 2, status)
        self.assertEqual(self.sync()["pins_written"], 2)
        p.cli("migrate", "finish")
        p.cli("pin", "rm", pin["cid"])
        self.assertIn(old, p.cli("offsite", "rm", pin["cid"], code=1).stderr)
        self.assertEqual(self.folders(pin), {old})


if __name__ == "__main__":
    servers.main()
