#!/usr/bin/env python3
"""Writes the licence texts of Go and of the modules in ipfs-cluster-scylla to one file.

tools/go_notices.py FILE
"""

import re
import subprocess
import sys
from pathlib import Path

GO = Path(__file__).resolve().parent / "go"
MODULE = "{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}}\t{{.Dir}}{{end}}{{end}}"
NOTICE_FILE = re.compile(r"licen[cs]e|copying|copyright|notice|unlicense|patents", re.IGNORECASE)


def go(*args: str) -> str:
    return subprocess.check_output([GO, *args], text=True).strip()


def write_go_notices(target: Path) -> None:
    lines = sorted(set(go("list", "-deps", "-f", MODULE, "./cmd/...").splitlines()) - {""})
    modules = [(go("env", "GOVERSION"), go("env", "GOROOT")), *(line.split("\t") for line in lines)]
    parts = ["ipfs-cluster-scylla contains the following third-party software, unmodified.\n"]
    for name, directory in modules:
        files = [path for path in sorted(Path(directory).iterdir()) if path.is_file() and NOTICE_FILE.match(path.name)]
        if not files:
            print(f"go_notices: {name} has no licence file", file=sys.stderr)
            parts.append(f"==== {name}\n\nThis module has no licence file.\n")
        parts += [f"==== {name}: {path.name}\n\n{path.read_text(errors='replace')}" for path in files]
    target.parent.mkdir(parents=True, exist_ok=True)
    target.write_text("\n".join(parts))


if __name__ == "__main__":
    write_go_notices(Path(sys.argv[1]))
