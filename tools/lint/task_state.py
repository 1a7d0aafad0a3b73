#!/usr/bin/env python3
"""Fails if a file other than role/worker/machine*.c writes the state of a task.

The compiler checks that: each other file must compile with that state declared `const`.

usage: task_state.py ROOT
"""

import pathlib
import subprocess
import sys

COMPILER = ("gcc", "-std=gnu17", "-D_GNU_SOURCE", "-DTASK_STATE=const", "-fsyntax-only", "-Werror=discarded-qualifiers")


def compile_read_only(source: pathlib.Path, *files: pathlib.Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run([*COMPILER, f"-I{source}", *files], capture_output=True, text=True, check=False)


def main() -> str | None:
    source = pathlib.Path(sys.argv[1], "src")
    worker = source / "role/worker"
    if "read-only" not in compile_read_only(source, worker / "machine.c").stderr:
        return "the check does not notice the writes of machine.c"
    others = [path for path in worker.glob("*.c") if not path.match("machine*.c") and not path.match("*_test.c")]
    done = compile_read_only(source, *others)
    return f"{done.stderr}Send an event to machine.c instead." if done.returncode else None


if __name__ == "__main__":
    sys.exit(main())
