#!/usr/bin/env python3
"""The replies that the gateway makes itself have the status, the headers and the body of Kubo's."""

import io
import json
import os
import random
import tarfile
import urllib.parse

import servers
from gateways import Gateway, summary

MTIME, THEN, EARLIER = 1_000_000_000, "Sun, 09 Sep 2001 01:46:40 GMT", "Sat, 08 Sep 2001 00:00:00 GMT"
NOISE = random.Random(1).randbytes(6000)
FILES = {
    "png": b"\x89PNG\r\n\x1a\n" + NOISE,
    "apng": b"\x89PNG\r\n\x1a\n" + bytes(29) + b"acTL" + NOISE,
    "jpeg": b"\xff\xd8\xff\xe0" + NOISE,
    "gif": b"GIF89a" + NOISE,
    "webp": b"RIFF1234WEBPVP8 " + NOISE,
    "pdf": b"%PDF-1.7\n" + NOISE,
    "json": json.dumps({"name": "ä", "attributes": [{"type": "x"}]}).encode(),
    "geo": json.dumps({"type": "Point", "coordinates": [1, 2]}).encode(),
    "page": b"<!doctype html><p>Hello",
    "text": b"plain text\n",
    "noise": NOISE,
    "empty": b"",
    "zeros.dat": bytes(9000),
    "wrong.CSS": b"GIF89a",
    "unknown.extension": b"GIF89a",
    "ä ;%+.js": b"alert(1)",
    "site/index.html": b"no markup",
    "list/a": b"a",
}
QUERIES = (
    "",
    "format=raw",
    "format=raw&filename=a%22%C3%A4",
    "format=json",
    "format=webp",
    "format=dag-json",
    "format=tar",
    "filename=x.pdf",
    "filename=x&download=true",
    "go-get=1",
    "format=car",
    "format=car&car-dups=y",
    "format=car&car-order=unk&dag-scope=block",
    "format=car&dag-scope=entity",
    "format=car&dag-scope=entity&entity-bytes=5:-3",
    "format=car&dag-scope=entity&entity-bytes=1500:4000",
    "format=car&dag-scope=entity&entity-bytes=-10:*&car-dups=y",
    "format=car&dag-scope=nonsense",
)
HEADERS = (
    {"Accept": "application/json, text/plain, */*"},
    {"Accept": "application/vnd.ipld.raw"},
    {"Accept": "application/vnd.ipld.car; version=1; dups=y"},
    {"Accept": "application/vnd.ipld.nonsense"},
    {"Range": "bytes=0-0"},
    {"Range": "bytes=0-2,4-5"},
    {"Range": "bytes=x"},
    {"If-None-Match": "*"},
    {"If-Match": '"other"'},
    {"If-Modified-Since": THEN},
    {"If-Modified-Since": EARLIER},
    {"If-Unmodified-Since": EARLIER},
    {"Service-Worker": "script"},
)


def comparable(reply):
    """Kubo gives the entries of a tar the time of the request, and lists shards in no fixed order."""
    status, headers, body = summary(reply)
    if status == 200 and body and reply.headers["Content-Type"] == "application/x-tar":
        with tarfile.open(fileobj=io.BytesIO(body)) as tar:
            body = {m.name: tar.extractfile(m).read() if m.isfile() else m.type for m in tar}
    elif "DirIndex" in reply.headers.get("Etag", ""):
        body = sorted(body.splitlines())
    return status, headers, body


class Same(Gateway):
    options = {"gateway_requests_per_second": "0"}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.local.configure("Gateway.HTTPHeaders", {"X-Operator": ["a"]})
        cls.local.restart()
        cls.p.await_nodes(2)
        for name, data in FILES.items():
            (file := cls.dir / "files" / name).parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(data)
        for path in (cls.dir / "files").rglob("*"):
            os.utime(path, (MTIME, MTIME))

    def pin_files(self, *flags):
        cid = self.local.ipfs("add", "-rQ", "--pin=false", "--chunker=size-1024", *flags, str(self.dir / "files"))
        return self.pinned(cid.strip())

    def pinned(self, cid):
        self.p.cli("pin", "add", cid, "--zone", "local", "--wait")
        return cid

    def compare(self, path, headers=None, method="GET"):
        with self.subTest(method=method, path=path, **(headers or {})):
            ports = self.gateway, self.local.gateway_port
            ours, theirs = (servers.ask(port, method, path, None, headers) for port in ports)
            for mine, kubos in zip(comparable(ours), comparable(theirs), strict=True):
                self.assertEqual(mine, kubos)
            if theirs.status in (200, 206) and "Accept-Ranges" in theirs.headers and "car" not in path + str(headers):
                self.assertEqual(ours.headers["Content-Length"], theirs.headers["Content-Length"])

    def compare_forms(self, root, paths):
        for path in (f"/ipfs/{root}{path}" for path in paths):
            for query in QUERIES:
                self.compare(f"{path}?{query}")
            for headers in HEADERS:
                self.compare(f"{path}?z=1+2&a", headers)
            for query in ("", "format=raw"):
                self.compare(f"{path}?{query}", method="HEAD")

    def test_media_types(self):
        root = self.pin_files("--cid-version=1")
        for name in FILES:
            path = f"/ipfs/{root}/{urllib.parse.quote(name)}"
            self.compare(path)
            self.compare(path, method="HEAD")
        for span in ("bytes= 1 - 200", "bytes=-100", "bytes=6000-"):
            self.compare(f"/ipfs/{root}/noise", {"Range": span})
            self.compare(f"/ipfs/{root}/noise?format=raw", {"Range": span.replace("6000", "60")})

    def test_a_plain_tree(self):
        self.compare_forms(self.pin_files(), ("", "/", "/png", "/zeros.dat", "/site", "/site/", "/list/", "/none"))

    def test_a_sharded_tree_with_times_and_inline_blocks(self):
        root = self.pin_files("--preserve-mtime", "--inline", "--max-directory-links=2", "--max-hamt-fanout=8")
        self.compare_forms(root, ("/", "/noise", "/text", "/site/", "/none"))

    def test_paths_through_other_codecs(self):
        root = self.pinned(self.local.put_node(self.pin_files("--cid-version=1"), self.local.put_node()))
        self.compare_forms(root, ("", "/0/text", "/1"))
        field = self.local.ipfs("dag", "put", str(self.file(b'{"a": {"b": 1}}'))).strip()
        self.compare(f"/ipfs/{self.pinned(field)}/a?format=car")

    def test_a_file_by_its_own_cid(self):
        self.compare_forms(self.pinned(self.local.add(b"GIF87a alone", pin=False)), ("", "/"))


if __name__ == "__main__":
    servers.main()
