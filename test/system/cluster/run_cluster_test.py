"""`make run CLUSTER=1` on real servers, with its tour pasted line by line."""

import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess

import quick_start
from servers import ROOT, Story, main, until

TOUR = ROOT / "docs/cluster-tour.md"


def processes_in(directory):
    found = []
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if os.fsencode(directory) in (process / "cmdline").read_bytes() + (process / "environ").read_bytes():
                found.append((process / "cmdline").read_text())
    return found


class RunCluster(Story):
    def setUp(self):
        cache = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
        self.env = {"PATH": os.environ["PATH"], "HOME": str(self.dir), "XDG_CACHE_HOME": cache, "no_proxy": "*"}
        self.env["SCYLLA"] = "no-scylla"  # the test of a user's own program is `make test-scylla`

    def start(self):
        log = self.dir / "run.log"
        with log.open("wb") as out:
            run = subprocess.Popen(
                [ROOT / "tools/run-cluster"],
                env=self.env,
                stdin=subprocess.DEVNULL,
                stdout=out,
                stderr=out,
                start_new_session=True,
            )
        self.addCleanup(lambda: run.terminate() or run.wait(120))
        until(lambda: run.poll() is not None or "export PATH" in log.read_text(), "the cluster is ready", 600)
        self.assertIsNone(run.poll(), log.read_text())
        self.setup_line = re.search(r"export PATH=.*\n", log.read_text())[0]
        return run

    def paste(self, script):
        done = subprocess.run(
            ["bash", "-c", self.setup_line + script],
            env=self.env,
            cwd=self.dir,
            text=True,
            capture_output=True,
            timeout=300,
            check=False,
        )
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def press_ctrl_c(self, run):
        os.killpg(run.pid, signal.SIGINT)
        self.assertEqual(run.wait(120), 0)
        until(lambda: not processes_in(self.dir / ".pinfold"), "nothing is left running", 10)

    def test_the_tour_passes_and_a_second_start_has_the_same_pins(self):
        broken = self.env | {"SCYLLA": shutil.which("false")}
        failed = subprocess.run([ROOT / "tools/run-cluster"], env=broken, capture_output=True, text=True, check=False)
        self.assertIn("SCYLLA=none", failed.stderr)

        run = self.start()
        quick_start.check_output(self, TOUR, self.paste(quick_start.script(TOUR, "")))
        second = subprocess.run([ROOT / "tools/run-cluster"], env=self.env, capture_output=True, text=True, check=False)
        self.assertIn("already runs", second.stderr)
        self.assertIn(
            "Cassandra", self.paste('curl -sH "Authorization: Bearer $PINFOLD_KEY" $PINFOLD_SERVER/v1/system')
        )
        self.press_ctrl_c(run)
        self.assertNotIn("Killed", (self.dir / "run.log").read_text())
        self.assertEqual(os.listdir(self.dir / ".pinfold"), ["cluster"])

        run = self.start()
        self.assertEqual(self.paste("pinfold cat before.txt"), "Written while all was well\n")
        self.assertRegex(self.paste("pinfold status --check --strict"), r"pins +11 pinned")
        self.press_ctrl_c(run)


main()
