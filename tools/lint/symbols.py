#!/usr/bin/env python3
"""Fails if a function of ours has the name of one in a library we link, or of another of ours.

The loader takes ours for the library's own calls too: a json_null() of ours once ended every
process in which jansson read a null.
"""
import pathlib
import re
import subprocess
import sys

program, build = sys.argv[1], pathlib.Path(sys.argv[2])


def names(paths, *options):
    """By file.  One call reads them all, because nm loads LLVM's plugin each time it starts."""
    out = subprocess.run(["nm", "--defined-only", "--extern-only", "--print-file-name", *options, *paths],
                         capture_output=True, text=True, check=True).stdout
    found = {pathlib.Path(path): set() for path in paths}
    for path, name in re.findall(r"^(.+):[0-9a-f]+ [TDBRWi] ([^@\s]+)", out, re.M):
        found[pathlib.Path(path)].add(name)
    return found


linked = subprocess.run(["ldd", program], capture_output=True, text=True, check=True).stdout
libraries = re.findall(r"=> (/\S+)", linked)
objects = [o for o in (build / "src").rglob("*.o") if ".a.p" in str(o.parent)]
ours, bad = set(), 0
for path, mine in names(sorted(objects)).items():
    for name in sorted(ours & mine):
        print(f"{name} in {path.name} is a name of ours already")
        bad += 1
    ours |= mine
for library, theirs in names(libraries, "-D").items():
    for name in sorted(ours & theirs):
        print(f"{name} is also a name in {library.name}")
        bad += 1
print(f"{len(ours)} names of ours, {len(libraries)} libraries, {bad} clashes")
sys.exit(bad > 0 or not libraries or not ours)
