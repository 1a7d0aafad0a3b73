"""Reads the Compose files, and runs their Pinfold services in the root directory of the image."""

import copy
import json
import os
import subprocess
from pathlib import Path

from containerfile import Stage
from debian_root import DebianRoot

ROOT = Path(__file__).resolve().parents[2]
PASSWORD = "compose-test"


def services(name: str, addresses: dict[str, str]) -> dict[str, dict]:
    """The services of a file that Docker Compose has validated, with each key of `addresses` replaced by its value."""
    env = os.environ | {"NATS_PASSWORD": PASSWORD, "GRAFANA_PASSWORD": PASSWORD}
    command = [ROOT / "tools/compose", "-f", ROOT / "deploy/compose" / name, "config", "--format", "json"]
    text = subprocess.check_output(command, env=env, text=True)
    for address, replacement in addresses.items():
        text = text.replace(address, replacement)
    return json.loads(text.replace("$$", "$"))["services"]


def container(image: Stage, service: dict, volumes: Path) -> tuple[DebianRoot, list[str]]:
    """The root directory of a service, with its environment and volumes, and its command."""
    root = copy.copy(image.root)
    root.env = root.env | service.get("environment", {})
    for mount in service.get("volumes", []):
        volume = volumes / mount["source"]
        if not volume.exists():  # an engine fills a new volume from the image, with its owner and mode
            volumes.mkdir(exist_ok=True)
            subprocess.run(["cp", "-a", root / mount["target"], volume], check=True)
        root.bind(volume, mount["target"], "ro" if mount.get("read_only") else "rw")
    return root, (service.get("entrypoint") or image.entrypoint) + (service.get("command") or image.arguments)
