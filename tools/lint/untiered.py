#!/usr/bin/env python3
"""Fails for a test that no tier runs: a Meson test, a test file, or a class of a Python test file.

It also fails for a file that imports from a test.

usage: untiered.py ROOT BUILD, with tools/ in PYTHONPATH
"""

import ast
import dataclasses
import json
import os
import pathlib
import re
import sys
from collections.abc import Iterator

from tiers import KINDS, MODIFIERS, TIERS, suites_of

FOLDERS = ("src", "test", "fuzz", "bench", "tools")
TEST_FILE = re.compile(r".*_(test|contract)\.c|fuzz_.*\.c|.*_(test|differential)\.py")


@dataclasses.dataclass(frozen=True)
class Test:
    name: str
    suites: set[str]
    words: list[str]  # of its command
    sources: set[pathlib.Path]  # the files in its command, and the sources of the programs that it needs


@dataclasses.dataclass(frozen=True)
class Class:
    file: pathlib.Path
    name: str
    bases: tuple[str, ...]  # as written: `Base` or `module.Base`
    has_cases: bool  # of its own


def meson_tests(build: pathlib.Path) -> list[Test]:
    targets = json.loads((build / "meson-info/intro-targets.json").read_text())
    sources = {t["id"]: [file for part in t["target_sources"] for file in part.get("sources", [])] for t in targets}
    found = []
    for test in json.loads((build / "meson-info/intro-tests.json").read_text()):
        files = test["cmd"] + [file for target in test["depends"] for file in sources[target]]
        paths = {pathlib.Path(os.path.normpath(build / file)) for file in files}
        found.append(Test(name=test["name"], suites=suites_of(test["suite"]), words=test["cmd"], sources=paths))
    return found


def makefile_tests(root: pathlib.Path) -> list[Test]:
    """`make test-scylla` starts its files itself."""
    files = re.findall(r"^\t.*test-python (\S+_test\.py)$", (root / "Makefile").read_text(), re.M)
    return [Test(name=file, suites={"soak"}, words=[file], sources={root / file}) for file in files]


def suite_problems(test: Test) -> Iterator[str]:
    for suite in sorted(test.suites - KINDS - MODIFIERS - {""}):
        yield f"{test.name}: unknown suite {suite!r}"
    if "soak" not in test.suites and not any(stage.selects(test.suites) for stage in TIERS["full"]):
        yield f"{test.name}: no tier runs it; add one of the suites {', '.join(sorted(KINDS))} or soak"


def classes_in(file: pathlib.Path) -> Iterator[Class]:
    for node in ast.parse(file.read_text()).body:
        if isinstance(node, ast.ClassDef):
            has_cases = any(isinstance(part, ast.FunctionDef) and part.name.startswith("test") for part in node.body)
            yield Class(file=file, name=node.name, bases=tuple(map(ast.unparse, node.bases)), has_cases=has_cases)


def imported_tests(file: pathlib.Path) -> list[str]:
    return re.findall(r"^ *(?:from|import) (\w+_test)\b", file.read_text(), re.M)


def lineage(child: Class, classes: list[Class]) -> set[Class]:
    """The class and its ancestors.  A bare name is a class of the same file, or else of any other."""
    found = {child}
    for base in child.bases:
        module, _, name = base.rpartition(".")
        named = [c for c in classes if c.name == name and c != child and module in ("", c.file.stem)]
        for parent in [c for c in named if c.file == child.file] or named:
            found |= lineage(parent, classes)
    return found


def selected_classes(test: Test, classes: list[Class]) -> list[Class]:
    """The classes that run whole: those that the command names, or all if it names no class and no case."""
    own = [c for c in classes if c.file in test.sources]
    names = {word.partition(".")[0] for word in test.words}
    if not any(c.name in names for c in own):
        return own
    return [c for c in own if c.name in test.words]


def problems(root: pathlib.Path, tests: list[Test]) -> Iterator[str]:
    for test in tests:
        yield from suite_problems(test)

    files = sorted(file for folder in FOLDERS for file in (root / folder).rglob("*") if TEST_FILE.fullmatch(file.name))
    used = {file for test in tests for file in test.sources}
    for file in files:
        if file not in used:
            yield f"{file.relative_to(root)}: no test in a meson.build runs this file"

    helpers = sorted(set((root / "test").rglob("*.py")) - set(files))
    for file in sorted(root.glob("test/**/*.py")):
        for module in imported_tests(file):
            yield f"{file.relative_to(root)}: imports from the test {module}; move what both need into a helper"

    classes = [c for file in files + helpers if file.suffix == ".py" for c in classes_in(file)]
    selected = {c for test in tests for c in selected_classes(test, classes)}
    covered = {ancestor for c in selected for ancestor in lineage(c, classes)}
    run = used.intersection(files)
    for c in classes:
        if c.file in run and c not in covered and any(ancestor.has_cases for ancestor in lineage(c, classes)):
            yield f"{c.file.relative_to(root)}: no test in a meson.build names the class {c.name}"


def main() -> bool:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    root, build = (pathlib.Path(path).absolute() for path in sys.argv[1:])
    tests = meson_tests(build) + makefile_tests(root)
    found = list(problems(root, tests))
    print(*found, f"{len(tests)} tests, {len(found)} findings", sep="\n")
    return bool(found)


if __name__ == "__main__":
    sys.exit(main())
