#!/usr/bin/env python3
"""Copies the users' part of the manual for use without the source tree: manual.py DIRECTORY

A link to a file that is not part of the manual becomes text that names the file.
"""

import os
import re
import shutil
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
LINK = re.compile(r"\[([^\]]*)\]\((?![a-z]+:|#)([^)#\s]+)[^)]*\)")


def without_outside_links(page: Path, manual: set[Path]) -> str:
    def replace(link: re.Match[str]) -> str:
        target = Path(os.path.normpath(page.parent / link[2]))
        if any(target == path or target in path.parents for path in manual):
            return link[0]
        name = str(target.relative_to(ROOT))
        return f"`{name}`" if link[1].strip("`") == name else f"{link[1]} (`{name}` in the source)"

    return LINK.sub(replace, page.read_text(encoding="utf-8"))


def copy_manual(directory: Path) -> None:
    pages = (path for path in (ROOT / "docs").rglob("*") if ROOT / "docs/development" not in path.parents)
    manual = {ROOT / "README.md", *(path for path in pages if path.is_file())}
    for path in manual:
        copy = directory / path.relative_to(ROOT)
        copy.parent.mkdir(parents=True, exist_ok=True)
        if path.suffix == ".md":
            copy.write_text(without_outside_links(path, manual), encoding="utf-8")
        else:
            shutil.copyfile(path, copy)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    copy_manual(Path(sys.argv[1]))
