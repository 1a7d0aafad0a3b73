"""Builds blocks and CAR files."""

import base64
import hashlib
import os


def varint(n):
    return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + varint(n >> 7)


def link(cid):
    return b"\xd8\x2a" + (bytes([0x41 + len(cid)]) if len(cid) < 23 else bytes([0x58, len(cid) + 1])) + b"\0" + cid


class Block:
    """Random raw data, or a DAG-CBOR list of links to `children`."""

    def __init__(self, *children, size=40):
        self.data = (
            bytes([0x80 + len(children)]) + b"".join(link(c.cid) for c in children) if children else os.urandom(size)
        )
        self.cid = bytes([1, 0x71 if children else 0x55, 0x12, 0x20]) + hashlib.sha256(self.data).digest()
        self.text = "b" + base64.b32encode(self.cid).decode().lower().rstrip("=")


def car(roots, *blocks):
    links = b"".join(link(getattr(root, "cid", root)) for root in roots)
    header = b"\xa2\x65roots" + bytes([0x80 + len(roots)]) + links + b"\x67version\x01"
    return b"".join(varint(len(item)) + item for item in [header, *(block.cid + block.data for block in blocks)])
