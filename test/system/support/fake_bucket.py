"""A bucket in memory that follows Amazon's S3 API reference, for what the real servers here cannot show."""

import base64
import contextlib
import hashlib
import hmac
import http.server
import re
import threading
import time
import urllib.parse
from xml.sax.saxutils import escape

ACCESS_KEY, SECRET_KEY = "test-access", "test/secret+key"
SLOW_DOWN = 503, "SlowDown"
R2_LOCK, GOOGLE_LOCK = (409, "ObjectLockedByBucketPolicy"), (403, "RetentionPolicyNotMet")
PAGE = 1000


class S3Error(Exception):
    """Its arguments are the status, the code and optionally the message."""


def signature(request, names, scope, secret):
    """Signature Version 4."""
    path, _, query = request.path.partition("?")
    headers = "".join(f"{name}:{request.headers[name].strip()}\n" for name in names.split(";"))
    parts = request.command, path, "&".join(sorted(query.split("&"))), headers, names
    canonical = "\n".join((*parts, request.headers["x-amz-content-sha256"])).encode()
    key = f"AWS4{secret}".encode()
    for part in scope.split("/"):
        key = hmac.digest(key, part.encode(), "sha256")
    text = "\n".join(("AWS4-HMAC-SHA256", request.headers["x-amz-date"], scope, hashlib.sha256(canonical).hexdigest()))
    return hmac.new(key, text.encode(), "sha256").hexdigest()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def answer(self):
        size = int(self.headers["Content-Length"] or 0)
        if len(body := self.rfile.read(size)) < size:
            return
        try:
            status, reply = self.server.serve(self, body)
        except S3Error as error:
            status, code, message = (*error.args, "")[:3]
            reply = f"<Error><Code>{code}</Code><Message>{message}</Message></Error>".encode()
        with contextlib.suppress(OSError):
            self.send_response(status)
            self.send_header("Content-Length", str(len(reply)))
            self.end_headers()
            self.wfile.write(reply)

    def handle(self):
        with contextlib.suppress(ConnectionResetError):  # a client that stops has idle connections
            super().handle()

    def log_message(self, *_):
        pass


for method in "GET", "PUT", "DELETE":
    setattr(Handler, f"do_{method}", Handler.answer)


class FakeBucket(http.server.ThreadingHTTPServer):
    """The bucket `pins`.  `before(method, path)` may wait, or return an error's status and code."""

    request_queue_size = 128

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.objects, self.requests, self.puts = {}, [], []
        self.before = self.drops = lambda *_: None
        self.credentials = {ACCESS_KEY: (SECRET_KEY, None)}  # the secret and any session token
        self.expired = set()  # of access keys
        self.has_object_lock = self.is_in_host = False
        self.lock, self.locked = None, set()  # the error of a lock without versions, and the keys that it protects
        self.latency = 0
        self.url = f"http://127.0.0.1:{self.server_port}/pins/copy"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def authenticate(self, request):
        pattern = r"AWS4-HMAC-SHA256 Credential=([^/]+)/([^,]+), ?SignedHeaders=([^,]+), ?Signature=(\w+)"
        key, scope, names, given = re.fullmatch(pattern, request.headers["Authorization"]).groups()
        secret, token = self.credentials.get(key, (None, None))
        if not secret or (token and "x-amz-security-token" not in request.headers):
            raise S3Error(403, "InvalidAccessKeyId")
        if request.headers["x-amz-security-token"] != token:
            raise S3Error(400, "InvalidToken")
        if key in self.expired:
            raise S3Error(400, "ExpiredToken")
        required = {name for name in map(str.lower, request.headers) if name.startswith("x-amz-")} | {"host"}
        if not required <= set(names.split(";")):
            raise S3Error(403, "AccessDenied", "A header is not signed")
        if given != signature(request, names, scope, secret):
            raise S3Error(403, "SignatureDoesNotMatch")

    def put(self, key, headers, body):
        has_checksum = any(name.lower().startswith("x-amz-checksum-") for name in headers)
        if self.has_object_lock and "Content-MD5" not in headers and not has_checksum:
            raise S3Error(400, "InvalidRequest", "Object Lock requires Content-MD5 or x-amz-checksum-")
        if headers["Content-MD5"] not in (None, base64.b64encode(hashlib.md5(body).digest()).decode()):
            raise S3Error(400, "BadDigest")
        if headers["x-amz-content-sha256"] != hashlib.sha256(body).hexdigest():
            raise S3Error(400, "XAmzContentSHA256Mismatch")
        self.puts.append(key)
        if not self.drops(key):
            self.objects[key] = body
            if self.lock:
                self.locked.add(key)

    def listing(self, query):
        prefix, rows = query.get("prefix", ""), {}
        for key, data in self.objects.copy().items():
            if not key.startswith(prefix):
                continue
            if "delimiter" in query and (end := key.find("/", len(prefix)) + 1):
                rows[key[:end]] = f"<CommonPrefixes><Prefix>{escape(key[:end])}</Prefix></CommonPrefixes>"
            else:
                rows[key] = f"<Contents><Key>{escape(key)}</Key><Size>{len(data)}</Size></Contents>"
        keys = sorted(key for key in rows if key > query.get("continuation-token", ""))
        head = f"<IsTruncated>{str(len(keys) > PAGE).lower()}</IsTruncated>"
        if len(keys) > PAGE:
            head += f"<NextContinuationToken>{escape(keys[PAGE - 1])}</NextContinuationToken>"
        return f"<ListBucketResult>{head}{''.join(map(rows.get, keys[:PAGE]))}</ListBucketResult>".encode()

    def serve(self, request, body):
        self.requests.append((request.command, request.path))
        time.sleep(self.latency)
        if error := self.before(request.command, request.path):
            raise S3Error(*error)
        self.authenticate(request)
        path, _, query = request.path[1:].partition("?")
        bucket, _, key = ("pins", "", path) if self.is_in_host else path.partition("/")
        if not bucket:
            return 200, b"<ListAllMyBucketsResult/>"
        if bucket != "pins":
            raise S3Error(404, "NoSuchBucket")
        if request.command != "GET" and key in self.locked:
            raise S3Error(*self.lock)
        if request.command == "PUT":
            self.put(key, request.headers, body)
            return 200, b""
        if request.command == "DELETE":
            self.objects.pop(key, None)
            return 204, b""
        if not key:
            return 200, self.listing(dict(urllib.parse.parse_qsl(query)))
        if key not in self.objects:
            raise S3Error(404, "NoSuchKey")
        return 200, self.objects[key]

    def keys(self):
        return sorted(key.removeprefix("copy/") for key in self.objects.copy())

    def read(self, key):
        return self.objects[f"copy/{key}"]

    def write(self, key, data):
        self.objects[f"copy/{key}"] = data

    def delete(self, key):
        del self.objects[f"copy/{key}"]
