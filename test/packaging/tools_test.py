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


class Setup(InDirectory):
    """A user who is not root, with stand-ins for dpkg, apt and sudo."""

    def program(self, name, body):
        (self.dir / name).write_text(f"#!/bin/sh\nfor last; do :; done\n{body}\n")
        (self.dir / name).chmod(0o755)

    def run_setup(self, missing, offered, sudo=False, lists=True):
        (self.dir / "grep").symlink_to(shutil.which("grep"))
        self.program("id", "echo 1000")
        self.program("apt-get", "exit 100")
        self.program("dpkg-query", f'case " {missing} " in *" $last "*) exit 1 ;; esac; echo installed')
        self.program("apt-cache", f"""[ {int(lists)} = 1 ] || [ -e "${{0%/*}}/updated" ] || exit 0
            shift
            for name; do
                case " libc6 {offered} " in *" $name "*) version=1 ;; *) version='(none)' ;; esac
                printf '%s:\\n  Installed: (none)\\n  Candidate: %s\\n  Version table:\\n' "$name" "$version"
            done""")
        if sudo:
            self.program("sudo", """echo "sudo $*" >&2
                case $* in tee*) grep -q . ;; *update*) : >"${0%/*}/updated" ;; esac""")
        return subprocess.run([ROOT / "tools/setup"], env={"PATH": self.dir}, capture_output=True, text=True)

    def test_the_command_for_root_names_packages_that_exist(self):
        done = self.run_setup(missing="libllhttp-dev node-llhttp meson", offered="node-llhttp meson")
        self.assertEqual(done.returncode, 1)
        self.assertIn("as root: apt-get install meson node-llhttp\n", done.stderr)

    def test_without_package_lists_root_runs_the_script(self):
        done = self.run_setup(missing="meson", offered="meson", lists=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn(f"as root: {ROOT}/tools/setup", done.stderr)

    def test_a_package_that_apt_lacks_does_not_stop_the_build(self):
        done = self.run_setup(missing="libnats-dev", offered="")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("does not have: libnats-dev", done.stderr)

    def test_a_package_that_apt_lacks_needs_no_sudo(self):
        self.assertNotIn("sudo", self.run_setup(missing="libnats-dev", offered="", sudo=True).stderr)

    def test_it_fetches_the_lists_and_installs_what_exists(self):
        done = self.run_setup(missing="libnats-dev meson", offered="meson", sudo=True, lists=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stderr, r"sudo apt-get install .*recommends meson\n.*does not have: libnats-dev\.")


class ContinuousIntegration(InDirectory):
    def run_ci(self, lint):
        """`lint` is what the stand-in for make does for that target.  Returns the exit code and the last line."""
        (self.dir / "make").write_text(f"""#!/bin/sh
            case $1 in
            test) echo noise; echo "100 passed, 0 failed" ;;
            lint) {lint} ;;
            test-asan) echo "3 passed, 0 failed" ;;
            esac""")
        (self.dir / "make").chmod(0o755)
        env = {"PATH": f"{self.dir}:{os.environ['PATH']}"}
        done = subprocess.run([ROOT / ".ci/run"], env=env, capture_output=True, text=True)
        return done.returncode, done.stdout.splitlines()[-1]

    def test_the_last_line_is_the_sum_of_the_three_commands(self):
        self.assertEqual(self.run_ci('echo "20 passed, 0 failed"'), (0, "123 passed, 0 failed"))

    def test_a_failure_is_counted_and_does_not_stop_the_next_command(self):
        self.assertEqual(self.run_ci('echo "20 passed, 2 failed"; exit 2'), (1, "123 passed, 2 failed"))

    def test_a_command_that_fails_or_counts_nothing_is_a_failure(self):
        for lint in "exit 2", "echo nothing", 'echo "0 passed, 0 failed"; exit 2':
            self.assertEqual(self.run_ci(lint), (1, "103 passed, 1 failed"), lint)


if __name__ == "__main__":
    unittest.main()
