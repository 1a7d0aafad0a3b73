"""Uploads a file or a folder, prints its URL, lists the pins, and removes the new pin.

pip install requests
PINFOLD_SERVER=https://pins.example.com PINFOLD_KEY=... python upload.py PATH
"""

import os
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import quote

import requests


def call(method: str, path: str, **options: Any) -> requests.Response:
    headers = {"Authorization": f"Bearer {os.environ['PINFOLD_KEY']}"}
    reply = requests.request(method, os.environ["PINFOLD_SERVER"] + path, headers=headers, timeout=600, **options)
    if not reply.ok:
        sys.exit(f"{reply.status_code}: {reply.text}")
    return reply


def files(path: Path, name: str) -> Iterator[tuple[str, bytes]]:
    """A folder is sent as its files, each named by its path.  The whole form is built in memory."""
    if not path.is_dir():
        yield quote(name), path.read_bytes()
    for child in path.glob("[!.]*"):
        yield from files(child, f"{name}/{child.name}")


top = Path(sys.argv[1]).resolve()
form = [("file", file) for file in files(top, top.name)]
pin = call("POST", "/v1/add", params={"name": top.name}, files=form).json()
print("uploaded", pin.get("url", pin["cid"]))

page: dict[str, Any] = {"next": None}
while "next" in page:
    page = call("GET", "/v1/pins", params={"limit": 100, "cursor": page["next"]}).json()
    for listed in page["pins"]:
        print("pin", listed["cid"], listed.get("name", ""))

call("DELETE", f"/v1/pins/{pin['id']}")
print("removed", pin["id"])
