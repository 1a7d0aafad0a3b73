#!/usr/bin/env python3
"""A fetch or a repair gets the blocks of the off-site copy or of an upload without stalling first."""

import servers
from database_user import attention
from distributed import Worker
from faulty_nodes import FailingProxy
from real_nodes import block_file
from servers import stays, until
from tenants import FORM, form

from offsite import OffsiteStory

# A retry comes before the worker's next heartbeat, and no attempt stalls within a test.
TIMING = {"worker_retry_min": "50ms", "worker_retry_max": "50ms", "worker_stall_timeout": "1h"}


class Retries(OffsiteStory):
    def start(self, kubo):
        self.serve([kubo], **TIMING)

    def setUp(self):
        super().setUp()
        self.proxy = FailingProxy(self.node.port)
        self.proxy.message = "no space left on device"
        self.start(f"http://127.0.0.1:{self.proxy.port}")
        self.p.cli("deny", "add", self.add()["cid"])  # a worker does not read a list that it knows as empty
        self.pin = self.add(600_000)
        self.sync()

    def lose_pin(self):
        self.lose(self.pin)

    def lose_block(self):
        block_file(self.node, self.node.ipfs("refs", self.pin["cid"]).split()[0]).unlink()
        self.p.cli("pin", "verify", self.pin["id"])

    def await_error(self, text):
        until(lambda: text in self.p.cli("pin", "show", self.pin["id"]).stdout, f"the copy says: {text}")

    def deny_for_a_while(self, lose):
        self.p.cli("deny", "add", self.pin["cid"])
        lose()
        self.await_error("on the deny list")
        self.p.cli("deny", "rm", self.pin["cid"])

    def fill_disk(self, lose):
        self.proxy.broken = ["pin/add", "dag/import", "block/put"]
        self.p.ask("POST", "/v1/add", raw=form(b"too much"), headers=FORM)
        until(lambda: "nodes_full" in attention(self.p), "the disk is known to be full")
        lose()
        self.await_error("full")

    def test_lost_pin_after_a_deny_entry(self):
        self.deny_for_a_while(self.lose_pin)
        self.await_bytes(self.pin)

    def test_lost_block_after_a_deny_entry(self):
        self.deny_for_a_while(self.lose_block)
        self.await_bytes(self.pin)

    def test_lost_block_after_a_full_disk(self):
        self.fill_disk(self.lose_block)
        self.proxy.broken = []
        self.await_bytes(self.pin)

    def test_lost_pin_after_a_full_disk_and_a_restart(self):
        self.fill_disk(self.lose_pin)
        self.node.restart()
        self.proxy.broken = []
        self.await_bytes(self.pin)

    def repair_without_source(self):
        self.p.cli("owner", "set", "admin", "--offsite", "off")
        self.pin = self.add(600_000)
        self.lose_block()
        self.await_error("is missing")

    def upload_again(self):
        self.p.cli("add", self.home / "upload", "--cid-version", "1", "--name", "again")

    def test_an_upload_completes_a_running_repair(self):
        self.repair_without_source()
        self.upload_again()
        self.await_bytes(self.pin)

    def test_an_upload_completes_a_repair_that_another_request_has_restarted(self):
        self.repair_without_source()
        self.p.pin(self.pin["cid"])
        stays(lambda: self.p.status(self.pin["id"]) != "pinned", "the request alone repairs nothing", 3)
        self.upload_again()
        self.await_bytes(self.pin)


class RemoteRetries(Retries):
    def start(self, kubo):
        p = self.p = servers.Pinfold(self.home, [], config=str(self.config), worker_embedded="false", **TIMING).start()
        self.addCleanup(p.stop)
        worker = Worker(self.home / "worker", [p.url], p.owner_key("ops", "worker"), [kubo], **TIMING).start()
        self.addCleanup(worker.stop)
        p.await_nodes(1)


if __name__ == "__main__":
    servers.main()
