#!/usr/bin/env python3
"""Fails if docs/development/architecture.md leaves out a folder, or a document names a link, heading or path that is
not there."""
import pathlib
import re
import subprocess
import sys

root = pathlib.Path(sys.argv[1])
listed = subprocess.run(["git", "-C", str(root), "ls-files", "-co", "--exclude-standard"],
                        capture_output=True, text=True).stdout.split()
files = [pathlib.PurePath(f) for f in listed if (root / f).exists()]
if not files:  # a tree without git: all that lies there
    files = [p.relative_to(root) for p in root.rglob("*") if p.is_file()]
folders = {f"{f.parts[0]}/" for f in files if len(f.parts) > 1 and not f.parts[0].startswith((".", "build"))}
for f in files:
    if f.parts[0] == "src":
        folders |= {"/".join(f.parts[1:n]) + "/" for n in (2, 3) if len(f.parts) > n}

bad = []
text = (root / "docs/development/architecture.md").read_text()
for folder in sorted(folders):
    if not re.search(r"(?<![\w-])" + re.escape(folder), text):
        bad.append(f"docs/development/architecture.md does not name {folder}")


def anchors(page):
    headings = re.findall(r"^#+ (.*)", page.read_text(), re.M)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


for path in [p for p in files if p.suffix == ".md"]:
    text = (root / path).read_text()
    for link, anchor in re.findall(r"\]\(([^)#\s]*)#?([^)\s]*)\)", text):
        target = root / path.parent / link if link else root / path
        if "://" in link:
            continue
        if not target.exists():
            bad.append(f"{path}: links to {link}, which is not there")
        elif anchor and anchor not in anchors(target):
            bad.append(f"{path}: links to the heading #{anchor}, which {target.name} does not have")
    for named in re.findall(r"`((?:src|test|tools|bench|fuzz|docs|deploy|examples|man)/[\w./-]*)[` ]", text):
        if "NAME" not in named and not (root / named).exists():
            bad.append(f"{path}: names {named}, which is not there")
print("\n".join(bad))
print(f"{len(folders)} folders, {len(bad)} findings")
sys.exit(bool(bad) or not folders)
