#!/usr/bin/env python3
"""Fails if clang-format would change a source file (.clang-format; `make format` mends it)."""
import hashlib
import pathlib
import subprocess
import sys

from lint import tools_home

root = pathlib.Path(sys.argv[1])
files = sorted(p for d in ("src", "test", "fuzz", "bench") for p in (root / d).rglob("*.[ch]"))
if not files:
    sys.exit("no source files")

# The cache has an empty file for each name and content that has passed with this version and style.
cache = tools_home() / "clang-format"
cache.mkdir(parents=True, exist_ok=True)
style = subprocess.check_output(["clang-format-19", "--version"]) + (root / ".clang-format").read_bytes()


def mark(path):
    return cache / hashlib.sha256(b"\0".join([style, bytes(path.relative_to(root)), path.read_bytes()])).hexdigest()


marks = {p: mark(p) for p in files}
unchecked = [p for p in files if not marks[p].exists()]
if unchecked and subprocess.run(["clang-format-19", "--dry-run", "-Werror", *unchecked]).returncode:
    sys.exit(1)
for p in unchecked:
    if mark(p) == marks[p]:  # it was not saved meanwhile
        marks[p].touch()
