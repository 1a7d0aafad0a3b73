#!/usr/bin/env python3
"""Runs one linter over all files that are not in exempt.txt.

usage: lint.py clang-tidy|clang-tidy-quick|ruff|mypy|shellcheck ROOT BUILD
       lint.py install
"""

import concurrent.futures
import fcntl
import hashlib
import json
import os
import pathlib
import re
import subprocess
import sys

from tidy_cache import TidyCache, execute

HERE = pathlib.Path(__file__).resolve().parent
PINNED = HERE.parent / "pinned/lint.txt"
SKIPPED_FOLDERS = re.compile(r"build(-.*)?|\.git|\..*cache|node_modules|corpus|target")


def tools_home() -> pathlib.Path:
    cache = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "pinfold"
    return pathlib.Path(os.environ.get("PINFOLD_TOOLS") or cache)


def python_tool(name: str) -> str:
    """The path of ruff or mypy, which are installed into the cache on first use."""
    home = tools_home()
    venv = home / f"lint-{hashlib.sha256(PINNED.read_bytes()).hexdigest()[:12]}"
    home.mkdir(parents=True, exist_ok=True)
    with open(home / ".lint.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (venv / ".ready").exists():
            subprocess.run([sys.executable, "-m", "venv", "--clear", venv], check=True)
            subprocess.run([venv / "bin/pip", "install", "-q", "-r", PINNED], check=True)
            (venv / ".ready").touch()
    return str(venv / "bin" / name)


def new_files() -> list[str]:
    exempt = set((HERE / "exempt.txt").read_text().splitlines())
    found = []
    for folder, folders, names in os.walk("."):
        folders[:] = [name for name in folders if not SKIPPED_FOLDERS.fullmatch(name)]
        found += [os.path.normpath(os.path.join(folder, name)) for name in names]
    return sorted(path for path in found if path not in exempt and os.path.isfile(path))


def written_in(path: str, suffix: str, interpreter: bytes) -> bool:
    with open(path, "rb") as file:
        return path.endswith(suffix) or bool(re.match(rb"#!.*\b" + interpreter + rb"\b", file.readline(200)))


def is_test(path: str) -> bool:
    return path.startswith("test/") or path.endswith("_test.py")


def clang_tidy(files: list[str], build: pathlib.Path) -> list[list[str]]:
    """A header is checked through the new source files that include it."""
    entries = json.loads((build / "compile_commands.json").read_text())
    compiled = {os.path.relpath(build / entry["file"]) for entry in entries}
    headers = "|".join(re.escape(path.removeprefix("src/")) + "$" for path in files if path.endswith(".h"))
    command = ["clang-tidy", "--quiet", f"--header-filter={headers}", "--extra-arg=-Wno-unknown-warning-option"]
    outside = ["--", "-std=gnu17", "-D_GNU_SOURCE", "-Isrc", "-Itest"]
    return [[*command, path, *(["-p", str(build)] if path in compiled else outside)]
            for path in files if path.endswith(".c")]


def commands(linter: str, build: pathlib.Path) -> list[list[str]]:
    files = new_files()
    python = [path for path in files if written_in(path, ".py", b"python3?")]
    if linter == "clang-tidy":
        return clang_tidy(files, build)
    if linter == "clang-tidy-quick":  # without the path-sensitive analyzer, which takes most of the time
        return [[program, "--checks=-clang-analyzer-*", *rest] for program, *rest in clang_tidy(files, build)]
    if linter == "ruff":
        return [[python_tool("ruff"), "check", "--no-cache", *python]]
    if linter == "mypy":
        mypy = [python_tool("mypy"), "--strict", "--follow-imports=silent", "--ignore-missing-imports"]
        return [[*mypy, f"--cache-dir={tools_home()}/mypy", path] for path in python if not is_test(path)]
    if linter == "shellcheck":
        return [["shellcheck", path] for path in files if written_in(path, ".sh", b"(ba|da)?sh")]
    sys.exit(__doc__)


def fails(done: subprocess.CompletedProcess[str]) -> bool:
    if done.returncode != 0:
        print(done.stdout, flush=True)
    return done.returncode != 0


def main() -> bool:
    if sys.argv[1:] == ["install"]:
        python_tool("ruff")
        return False
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    build = pathlib.Path(sys.argv[3]).resolve()
    os.chdir(sys.argv[2])
    runs = commands(sys.argv[1], build)
    run = TidyCache(tools_home() / "clang-tidy", build).run if sys.argv[1].startswith("clang-tidy") else execute
    jobs = 1 if sys.argv[1] == "mypy" else os.cpu_count()  # each run of mypy uses the cache of those before it
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        results = [fails(done) for done in pool.map(run, runs)]
    print(f"{sys.argv[1]}: {len(results)} runs, {sum(results)} with findings")
    return any(results)


if __name__ == "__main__":
    sys.exit(main())
