#!/usr/bin/env python3
"""Fails if code in src/ reads the raw state of a copy instead of asking model/copy_status.h.

usage: copy_state.py ROOT
"""

import pathlib
import re
import sys
from collections.abc import Iterator

DECODER = ("model/copy.", "model/copy_status.", "model/pin.")
CODECS = (
    "bus/bus_json.c",
    "bus/nats/streams.c",
    "remote/agent/remote_cluster.c",
    "store/copy_row.c",
    "store/rows.h",
    "store/schema.c",
)
WORKER = ("role/worker/",)
RAW = re.compile(
    r"\b(COPY_(QUEUED|PINNING|PINNED|ERROR|UNPINNED)|FOUND_(RECURSIVE|DIRECT|UPLOADED)|state_gen|held_stamp"
    r"|copy_state|cop(y|ies\[\w+\])(\.|->)(state|held|found))\b"
)
COMMENT = re.compile(r"/\*.*?\*/", re.S)


def findings(name: str, text: str) -> Iterator[str]:
    """`name` is relative to src/."""
    if name.startswith(DECODER + CODECS + WORKER) or name.endswith(("_test.c", "_test.h")):
        return
    code = COMMENT.sub(lambda comment: "\n" * comment[0].count("\n"), text)
    for number, line in enumerate(code.splitlines(), 1):
        if raw := RAW.search(line):
            yield f"src/{name}:{number}: {raw[0]} is the raw state of a copy; use model/copy_status.h"


def main() -> bool:
    source = pathlib.Path(sys.argv[1], "src")
    files = sorted(source.rglob("*.[ch]"))
    found = [line for path in files for line in findings(str(path.relative_to(source)), path.read_text())]
    print("\n".join(found) or f"{len(files)} files checked")
    return bool(found) or not files


if __name__ == "__main__":
    sys.exit(main())
