"""Remembers the clang-tidy runs that found nothing, by the contents of all that they read."""

import functools
import hashlib
import json
import os
import pathlib
import re
import subprocess

FILTER = "--header-filter="


@functools.cache
def digest_of(path: str) -> str:
    try:
        return hashlib.sha256(pathlib.Path(path).read_bytes()).hexdigest()
    except FileNotFoundError:
        return "missing"


def includes(build: pathlib.Path) -> dict[str, list[str]]:
    """For each object that Ninja has built, the files that the compiler read, relative to `build`."""
    if not (build / "build.ninja").exists():
        return {}
    listing = subprocess.run(["ninja", "-C", build, "-t", "deps"], capture_output=True, text=True, check=True).stdout
    blocks = re.findall(r"^(\S+): #deps .*\(VALID\)\n((?: +.*\n)+)", listing, re.M)
    return {target: files.split() for target, files in blocks}


class TidyCache:
    """Its commands run in the root of the source tree."""

    def __init__(self, directory: pathlib.Path, build: pathlib.Path) -> None:
        self.directory, self.build, self.includes = directory, build, includes(build)
        entries = json.loads((build / "compile_commands.json").read_text())
        self.entries = {os.path.relpath(build / entry["file"]): entry for entry in reversed(entries)}
        self.settings = [subprocess.check_output(["clang-tidy", "--version"], text=True), digest_of(".clang-tidy")]
        directory.mkdir(parents=True, exist_ok=True)

    def mark(self, command: list[str]) -> pathlib.Path | None:
        """The file that exists if this command has passed; None if what the command reads is not known."""
        entry = next((self.entries[word] for word in command if word in self.entries), None)
        if not entry or entry["output"] not in self.includes:
            return None
        [headers] = [re.compile(word.removeprefix(FILTER)) for word in command if word.startswith(FILTER)]
        read = [(f, digest_of(str(self.build / f)), bool(headers.search(f))) for f in self.includes[entry["output"]]]
        options = [word for word in command if word != str(self.build) and not word.startswith(FILTER)]
        key = json.dumps([self.settings, options, entry["command"], read])
        return self.directory / hashlib.sha256(key.encode()).hexdigest()
