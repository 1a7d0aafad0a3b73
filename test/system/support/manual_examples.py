"""Reads and runs the examples of the manual."""

import os
import re
import subprocess

import servers


def examples(page, language):
    text = (servers.ROOT / "docs" / page).read_text()
    return [block for _, block in re.findall(rf"^( *)```{language}\n(.*?)^\1```", text, re.S | re.M)]


def run_script(p, script, directory, **variables):
    env = p.env(URL=p.url, PINFOLD_DATA=str(p.dir), PATH=f"{os.path.dirname(servers.PROGRAM)}:{os.environ['PATH']}")
    done = subprocess.run(["bash", "-euxo", "pipefail", "-c", script], env=env | variables, cwd=directory,
                          capture_output=True, text=True, timeout=servers.PATIENCE)
    if not script or done.returncode != 0:
        raise AssertionError(done.stdout + done.stderr if script else "there is no example")
    return done.stdout
