#!/usr/bin/env python3
"""cpu_time_test.py CPU_TIME -- the wrapper passes on the result, and counts and stops daemons."""

import os
import re
import select
import signal
import subprocess
import sys
import unittest

CPU_TIME = sys.argv.pop(1)
BUSY = "import time\nwhile time.process_time() < 0.3: pass\nimport os\nprint(os.getpid())"


def wrapped(script, *args):
    return subprocess.run([CPU_TIME, "sh", "-c", script, "sh", *args], capture_output=True, text=True)


class CpuTime(unittest.TestCase):
    def test_the_result_is_that_of_the_command(self):
        self.assertEqual([wrapped(script).returncode for script in ("true", "exit 77", "kill -9 $$")], [0, 77, 137])

    def test_a_daemon_is_counted(self):
        script = 'pid=$(setsid -f "$1" -c "$2"); while kill -0 "$pid" 2>/dev/null; do sleep 0.1; done'
        seconds = re.search(r"^cpu_time: (\S+) s$", wrapped(script, sys.executable, BUSY).stderr, re.M)[1]
        self.assertGreaterEqual(float(seconds), 0.3)

    def test_a_daemon_is_stopped_with_the_test(self):
        script = "pid=$(setsid -f sh -c 'echo $$; exec sleep 600 >&-'); kill -STOP $pid; echo $pid; exec sleep 600"
        with subprocess.Popen([CPU_TIME, "sh", "-c", script], stdout=subprocess.PIPE, start_new_session=True) as test:
            daemon = os.pidfd_open(int(test.stdout.readline()))
            os.killpg(test.pid, signal.SIGTERM)
        has_ended = select.select([daemon], [], [], 30)[0]
        if not has_ended:
            signal.pidfd_send_signal(daemon, signal.SIGKILL)
        self.assertTrue(has_ended)


if __name__ == "__main__":
    unittest.main()
