"""Remembers the clang-tidy runs that found nothing, by the contents of all that they read."""

import functools
import hashlib
import json
import os
import pathlib
import re
import subprocess
import tempfile
import time

FILTER = "--header-filter="


@functools.cache
def digest_of(path: pathlib.Path) -> str:
    try:
        return hashlib.sha256(path.read_bytes()).hexdigest()
    except FileNotFoundError:
        return "missing"


def execute(command: list[str]) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def prerequisites(rule: str) -> list[str]:
    """The file names in a Make rule that a compiler wrote."""
    names = re.findall(r"(?:\\ |\S)+", rule.partition(": ")[2].replace("\\\n", " "))
    return [name.replace("\\ ", " ") for name in names]


class TidyCache:
    """Its commands run in the root of the source tree.  Entries hold no path of that tree, so clones share them."""

    def __init__(self, directory: pathlib.Path, build: pathlib.Path) -> None:
        self.directory, self.build, self.started = directory, build, time.time()
        entries = json.loads((build / "compile_commands.json").read_text())
        self.commands = {os.path.relpath(build / entry["file"]): entry for entry in reversed(entries)}
        version = subprocess.check_output(["clang-tidy", "--version"], text=True)
        self.settings = [version, digest_of(pathlib.Path(".clang-tidy"))]
        directory.mkdir(parents=True, exist_ok=True)

    def entry(self, command: list[str], source: str) -> pathlib.Path:
        options = [word for word in command if word != str(self.build) and not word.startswith(FILTER)]
        compiler = self.commands[source]["command"].replace(str(self.build), "BUILD").replace(os.getcwd(), "ROOT")
        key = json.dumps([self.settings, options, compiler, digest_of(pathlib.Path(source))])
        return self.directory / hashlib.sha256(key.encode()).hexdigest()

    def state(self, command: list[str], files: list[str]) -> dict[str, str]:
        """The digest of each file, and whether the command reports findings in it."""
        [headers] = [re.compile(word.removeprefix(FILTER)) for word in command if word.startswith(FILTER)]
        return {file: f"{digest_of(self.build / file)} {bool(headers.search(file))}" for file in files}

    def relative(self, file: str) -> str:
        """A file of the tree is named from the build directory, like most of those that the compiler reports."""
        return os.path.relpath(file, self.build) if pathlib.Path(file).is_relative_to(os.getcwd()) else file

    def run(self, command: list[str]) -> subprocess.CompletedProcess[str]:
        """Runs the command, unless it has passed with the same options and files."""
        source = next((word for word in command if word in self.commands), None)
        if not source:
            return execute(command)
        entry = self.entry(command, source)
        passed = json.loads(entry.read_text()) if entry.exists() else None
        if passed and passed == self.state(command, list(passed)):
            return subprocess.CompletedProcess(command, 0, "")
        with tempfile.TemporaryDirectory(dir=self.directory) as folder:
            rule, new_entry = pathlib.Path(folder, "rule"), pathlib.Path(folder, "entry")
            # clang-tidy would otherwise parse the commands of all files for each one.
            pathlib.Path(folder, "compile_commands.json").write_text(json.dumps([self.commands[source]]))
            words = [folder if word == str(self.build) else word for word in command]
            done = execute([*words, f"--extra-arg=-Wp,-MD,{rule}"])
            files = [self.relative(file) for file in prerequisites(rule.read_text())] if done.returncode == 0 else []
            # Of a file that was saved meanwhile, clang-tidy may have read another version than the digest has.
            if files and all((self.build / file).stat().st_mtime < self.started for file in files):
                new_entry.write_text(json.dumps(self.state(command, files)))
                new_entry.replace(entry)
        return done
