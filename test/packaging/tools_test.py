"""The scripts of a build, in situations that need no clean root."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


class InDirectory(unittest.TestCase):
    def setUp(self):
        self.dir = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="pinfold-tools-")))


class Commit(InDirectory):
    def setUp(self):
        super().setUp()
        self.script = self.copy_script(self.dir)
        (self.dir / "file").write_text("first")
        self.git("init", "-q")
        self.git("add", ".")
        self.git("-c", "user.name=a", "-c", "user.email=a@example.org", "commit", "-qm", "first")
        self.commit = self.git("rev-parse", "--short=8", "HEAD")

    def copy_script(self, tree):
        (tree / "tools").mkdir(parents=True)
        return shutil.copy(ROOT / "tools/commit", tree / "tools")

    def output(self, *command):
        return subprocess.check_output(command, cwd=self.dir, env={"PATH": os.environ["PATH"]}, text=True).strip()

    def git(self, *args):
        return self.output("git", *args)

    def test_only_a_changed_tracked_file_makes_it_dirty(self):
        (self.dir / "untracked").touch()
        self.assertEqual(self.output(self.script), self.commit)
        (self.dir / "file").write_text("second")
        self.assertEqual(self.output(self.script), self.commit + "-dirty")

    def test_it_does_not_replace_the_index(self):
        """Under `sudo make install`, a new index would belong to root."""
        index = self.dir / ".git/index"
        os.link(index, self.dir / "index")
        os.utime(self.dir / "file", (1, 1))
        self.assertEqual(self.output(self.script), self.commit)
        self.assertTrue(index.samefile(self.dir / "index"))

    def test_a_copy_inside_another_repository_has_no_commit(self):
        self.assertEqual(self.output(self.copy_script(self.dir / "vendor")), "unknown")


if __name__ == "__main__":
    unittest.main()
