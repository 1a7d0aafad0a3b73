"""Runs the instructions of the Containerfile in debootstrap roots, without a container engine.

It knows only the forms that the file uses, and fails on any other.
"""

import json
import re
import shutil
from dataclasses import dataclass, field
from pathlib import Path

from debian_root import DebianRoot


@dataclass
class Stage:
    root: DebianRoot
    settings: dict[str, str] = field(default_factory=dict)  # instructions that apply at run time

    @property
    def entrypoint(self) -> list[str]:
        return json.loads(self.settings["ENTRYPOINT"])

    @property
    def arguments(self) -> list[str]:
        return json.loads(self.settings["CMD"])

    @property
    def health_check(self) -> str:
        return self.settings["HEALTHCHECK"].split("CMD ", 1)[1]


def instructions(path: Path) -> list[list[str]]:
    text = re.sub(r"^#.*\n", "", path.read_text(), flags=re.M).replace("\\\n", "")
    return [line.split(" ", 1) for line in text.splitlines() if line]


def copy(words: list[str], context: Path, stages: dict[str, Stage], root: DebianRoot) -> None:
    if words[0].startswith("--from="):
        context = stages[words.pop(0).removeprefix("--from=")].root.path
    pattern, target = words
    if pattern == ".":
        shutil.copytree(context, root / target, symlinks=True, dirs_exist_ok=True)
        return
    [source] = context.glob(pattern.lstrip("/"))
    (root / target).parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(source, root / target)


def build(context: Path, base: DebianRoot, directory: Path, file: str = "Containerfile") -> dict[str, Stage]:
    """Returns the stages by name.  The one without a name is "image"."""
    stages: dict[str, Stage] = {}
    for instruction, rest in instructions(context / file):
        if instruction == "FROM":
            image, _, name = rest.partition(" AS ")
            if image != "debian:12-slim":
                raise ValueError(f"no root directory stands in for {image}")
            stage = stages[name or "image"] = Stage(base.copy(directory / (name or "image")))
            if name:
                stage.root.share_ccache()
                stage.root.share_go()
        elif instruction == "RUN":
            stage.root.run(rest)
        elif instruction == "COPY":
            copy(rest.split(), context, stages, stage.root)
        elif instruction == "WORKDIR":
            (stage.root / rest).mkdir(exist_ok=True)
            stage.root.workdir = rest
        elif instruction == "ENV":
            stage.root.env.update(word.split("=", 1) for word in rest.split())
        elif instruction == "USER":
            stage.root.user = rest
        elif instruction in ("CMD", "ENTRYPOINT", "EXPOSE", "HEALTHCHECK", "VOLUME"):
            stage.settings[instruction] = rest
        else:
            raise ValueError(f"unknown instruction {instruction}")
    return stages
