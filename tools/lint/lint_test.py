#!/usr/bin/env python3
"""Each linter fails on an error in a new file and skips the same error in an exempt file."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

HERE = pathlib.Path(__file__).resolve().parent
CASES = {  # linter: the error, a new path, an exempt path
    "clang-tidy": ("int f(void)\n{\n\tint *p = 0;\n\treturn *p;\n}\n", "src/new.c", "src/bin/main.c"),
    "clang-tidy-quick": ("#define TWICE(x) x * 2\nint f(void);\n", "src/new.c", "src/bin/main.c"),
    "ruff": ("import os\n", "test/new_test.py", "test/system/support/servers.py"),
    "mypy": ("def f(a):\n    return a\n", "tools/new.py", "tools/embed.py"),
    "shellcheck": ("#!/bin/sh\nrm $1\n", "tools/new", "tools/run"),
}


def lint(linter, path, text):
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(folder)
        files = {path: text, "clean.py": "", "build/compile_commands.json": "[]"}
        files |= {name: (HERE.parents[1] / name).read_text() for name in (".clang-tidy", "ruff.toml")}
        for name, content in files.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(content)
        command = [sys.executable, HERE / "lint.py", linter, root, root / "build"]
        return subprocess.run(command, capture_output=True, text=True)


class Cache(unittest.TestCase):
    def test_a_clean_result_is_kept_until_an_included_file_changes(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / ".clang-tidy").write_text((HERE.parents[1] / ".clang-tidy").read_text())
        (root / "meson.build").write_text("project('p', 'c')\nstatic_library('p', 'new.c')\n")
        (root / "new.c").write_text('#include "new.h"\nint f(void)\n{\n\treturn 1 / DIVISOR;\n}\n')
        (root / "new.h").write_text("#define DIVISOR 1\n")
        subprocess.run(["meson", "setup", root / "build", root], check=True, capture_output=True)

        def result(clone=root):
            command = [sys.executable, HERE / "lint.py", "clang-tidy", clone, clone / "build"]
            done = subprocess.run(
                command, capture_output=True, env=os.environ | {"PINFOLD_TOOLS": str(root / ".cache")}
            )
            return done.returncode, len(list((root / ".cache/clang-tidy").iterdir()))

        self.assertEqual([result(), result()], [(0, 1)] * 2)
        other = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(root, other, dirs_exist_ok=True, ignore=shutil.ignore_patterns("build", ".cache"))
        subprocess.run(["meson", "setup", other / "build", other], check=True, capture_output=True)
        [entry] = (root / ".cache/clang-tidy").iterdir()
        written = entry.stat().st_ino
        self.assertEqual((result(other), entry.stat().st_ino), ((0, 1), written), "another clone uses the entry")
        (other / "new.h").write_text("#define DIVISOR 0\n")
        self.assertEqual([result(other), result()], [(1, 1), (0, 1)])
        (root / "new.h").write_text("#define DIVISOR 0\n")
        self.assertEqual([result(), result()], [(1, 1)] * 2)

    def test_formatting_is_checked_again_after_a_change_of_the_file_or_the_style(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / "src").mkdir()

        def result(text, style="BasedOnStyle: LLVM\n"):
            (root / "src/a.c").write_text(text)
            (root / ".clang-format").write_text(style)
            env = os.environ | {"PINFOLD_TOOLS": str(root / ".cache")}
            return subprocess.run([sys.executable, HERE / "format.py", root], capture_output=True, env=env).returncode

        self.assertEqual([result(text) for text in ("int *a;\n", "int* a;\n", "int* a;\n", "int *a;\n")], [0, 1, 1, 0])
        self.assertEqual(result("int *a;\n", "PointerAlignment: Left\n"), 1)


class Lint(unittest.TestCase):
    def test_an_error_in_a_new_file_is_reported(self):
        for linter, (text, new, _) in CASES.items():
            with self.subTest(linter):
                done = lint(linter, new, text)
                self.assertEqual(done.returncode, 1)
                self.assertIn(new, done.stdout)

    def test_an_exempt_file_is_not_linted(self):
        for linter, (text, _, exempt) in CASES.items():
            with self.subTest(linter):
                self.assertEqual(lint(linter, exempt, text).returncode, 0)


if __name__ == "__main__":
    unittest.main()
