#!/usr/bin/env python3
"""Renders docs/development/diagrams/*.puml: SVG beside each source, and PNG and PDF into build/diagrams/.

usage: diagrams.py [--check]

Each SVG ends with a digest of its inputs and its own content.  --check renders nothing and needs no tools.  It fails
if a digest differs, or if a diagram names a source folder that does not exist.
"""

import hashlib
import os
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
DIAGRAMS = ROOT / "docs/development/diagrams"
PLANTUML = "1.2026.2"  # Debian's is too old for the C4 library
STAMP = "\n<!-- digest: "


def stamped(source: Path, svg: str) -> str:
    inputs = [PLANTUML, (DIAGRAMS / "theme.iuml").read_text(), source.read_text(), svg]
    digest = hashlib.sha256("\0".join(inputs).encode()).hexdigest()
    return f"{svg}{STAMP}{digest} -->\n"


def plantuml_jar() -> Path:
    cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "pinfold"
    jar = Path(os.environ.get("PINFOLD_TOOLS") or cache) / f"plantuml-{PLANTUML}/plantuml-{PLANTUML}.jar"
    if not jar.exists():
        subprocess.run(["mvn", "-q", "-B", "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy",
                        f"-DoutputDirectory={jar.parent}", f"-Dartifact=net.sourceforge.plantuml:plantuml:{PLANTUML}"],
                       check=True)
    return jar


def render(sources: list[Path]) -> None:
    output = ROOT / "build/diagrams"
    subprocess.run(["java", "-Djava.awt.headless=true", "-jar", plantuml_jar(), "-failfast2", "-nometadata", "-tsvg",
                    "-o", output, *sources], check=True)
    for source in sources:
        svg = output / f"{source.stem}.svg"
        source.with_suffix(".svg").write_text(stamped(source, svg.read_text()))
        for kind in ("png", "pdf"):
            subprocess.run(["rsvg-convert", "-f", kind, "-o", svg.with_suffix(f".{kind}"), svg], check=True)
    print(f"rendered {len(sources)} diagrams; PNG and PDF are in {output}")


def findings(sources: list[Path]) -> list[str]:
    found = [f"{svg.name} has no source" for svg in DIAGRAMS.glob("*.svg") if svg.with_suffix(".puml") not in sources]
    for source in sources:
        svg = source.with_suffix(".svg")
        text = svg.read_text() if svg.exists() else ""
        if text != stamped(source, text.partition(STAMP)[0]):
            found.append(f"{svg.name} is stale; run `make diagrams`")
        folders = re.findall(r"\b(?:src|go)/[\w/]+", source.read_text())
        found += [f"{source.name} names {path}, which does not exist" for path in folders if not (ROOT / path).exists()]
    return found


def main() -> int:
    sources = sorted(DIAGRAMS.glob("*.puml"))
    if sys.argv[1:] == ["--check"]:
        found = findings(sources)
        print(*found, f"{len(sources)} diagrams, {len(found)} findings", sep="\n")
        return int(bool(found) or not sources)
    if sys.argv[1:]:
        sys.exit(__doc__)
    render(sources)
    return 0


if __name__ == "__main__":
    sys.exit(main())
