"""The console shows what has arrived of a pin, in Chromium and on real Kubo (rule R20)."""

import os
import tarfile

import servers
from browser import ConsoleStory, expect


class Unfinished(ConsoleStory):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        kubos = servers.Kubos(cls.dir, 1)
        cls.addClassCleanup(kubos.stop)
        (cls.node,) = kubos.nodes

    def setUp(self) -> None:
        self.p = servers.Pinfold(self.dir / self._testMethodName, [self.node.url], worker_retry_min="1h",
                                 worker_retry_max="1h")
        self.addCleanup(self.p.kill)
        super().setUp()

    def show(self, cid: str, stall_timeout: str) -> None:
        self.p.command += ["--worker-stall-timeout", stall_timeout]
        self.p.start()
        self.p.await_nodes()
        self.p.pin(cid, name="archive")
        self.open("Pins")
        self.follow("archive")

    def test_a_running_fetch_that_nobody_answers(self) -> None:
        self.show(servers.cid_of(os.urandom(9)), stall_timeout="10m")
        expect(self.card("Copies")).to_contain_text("Not found on the network yet")
        self.see("Add that node as an origin")
        expect(self.page.get_by_role("progressbar")).to_have_count(0)

    def test_the_missing_file_is_named_and_the_rest_is_saved(self) -> None:
        (folder := self.dir / "folder").mkdir()
        (folder / "here").write_bytes(os.urandom(100 << 10))
        (folder / "<b>gone").write_bytes(b"gone")
        root = self.node.ipfs("add", "-rQ", "--pin=false", "--cid-version=1", folder).strip()
        self.node.ipfs("block", "rm", gone := servers.cid_of(b"gone"))
        self.show(root, stall_timeout="1s")
        expect(self.card("Incomplete content")).to_contain_text(f"/<b>gone{gone}")
        expect(self.card("Incomplete content")).to_contain_text("Arrived100")
        expect(self.row("<b>gone").first).to_contain_text("Missing")
        self.check("unfinished-pin")
        with self.page.expect_download() as download:
            self.choose("archive", "Download")
        with tarfile.open(download.value.path()) as tar:
            self.assertEqual(tar.getnames(), ["archive", "archive/NOT-INCLUDED-1.txt", "archive/here"])


if __name__ == "__main__":
    servers.main()
