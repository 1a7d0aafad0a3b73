"""Places for an off-site copy, and a server that writes to one."""

import contextlib
import http.client
import http.server
import json
import os
import subprocess
import threading

import servers
from fake_bucket import ACCESS_KEY, SECRET_KEY, FakeBucket
from queries import get
from servers import until

TOOL = str(servers.ROOT / "tools/s3-server")


class Directory:
    def __init__(self, home):
        self.root = home / "offsite"
        self.root.mkdir(parents=True)
        self.url = f"file://{self.root}"

    def keys(self):
        return sorted(str(path.relative_to(self.root)) for path in self.root.rglob("*") if path.is_file())

    def read(self, key):
        return (self.root / key).read_bytes()

    def write(self, key, data):
        (self.root / key).parent.mkdir(parents=True, exist_ok=True)
        (self.root / key).write_bytes(data)

    def delete(self, key):
        (self.root / key).unlink()


class S3Server:
    def __init__(self, kind, home):
        home.mkdir(parents=True)
        self.port = servers.free_port(8)
        remote = {"TYPE": "s3", "PROVIDER": "Other", "ENDPOINT": f"http://127.0.0.1:{self.port}"}
        remote |= {"ACCESS_KEY_ID": ACCESS_KEY, "SECRET_ACCESS_KEY": SECRET_KEY}
        self.env = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
        self.env |= {f"RCLONE_CONFIG_TEST_{name}": value for name, value in remote.items()}
        self.env |= {"S3_ACCESS_KEY": ACCESS_KEY, "S3_SECRET_KEY": SECRET_KEY, "RCLONE_CONFIG": "/dev/null"}
        with open(home.parent / f"{kind}.log", "wb") as log:
            self.process = subprocess.Popen([TOOL, kind, home, str(self.port)], env=self.env, stdout=log, stderr=log)

    def await_bucket(self):
        def is_usable():
            assert self.process.poll() is None, "the S3 server has ended"
            with contextlib.suppress(OSError, subprocess.CalledProcessError):
                servers.ask(self.port, "GET", "/")
                return self.rclone("rcat", "test:pins/ready", data=b"1") == b""
            return False

        until(is_usable, "the bucket takes objects", 600)

    def rclone(self, *args, data=b""):
        return subprocess.run([TOOL, "client", *args], env=self.env, input=data, capture_output=True, check=True).stdout

    def stop(self):
        self.process.kill()
        self.process.wait()


class Bucket(http.server.ThreadingHTTPServer):
    """A prefix on a real server, behind a proxy.  `before(method, path)` may return an error's status and code."""

    def __init__(self, s3, prefix):
        self.s3, self.remote, self.puts = s3, f"test:pins/{prefix}", []
        self.before = self.after = lambda *_: None
        bucket = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def forward(self):
                size = int(self.headers["Content-Length"] or 0)
                if len(body := self.rfile.read(size)) < size:
                    return
                if error := bucket.before(self.command, self.path):
                    status, body = error[0], f"<Error><Code>{error[1]}</Code></Error>".encode()
                else:
                    reply = servers.ask(s3.port, self.command, self.path, body or None, dict(self.headers))
                    status, body = reply.status, reply.body
                    bucket.puts += [self.path] * (self.command == "PUT")
                    bucket.after(self.command, self.path)
                with contextlib.suppress(OSError):
                    self.send_response(status)
                    self.send_header("Content-Length", str(len(body)))
                    self.end_headers()
                    self.wfile.write(body)

            def log_message(self, *_):
                pass

        for method in ("GET", "PUT", "DELETE"):
            setattr(Handler, f"do_{method}", Handler.forward)
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}/pins/{prefix}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def keys(self):
        return sorted(self.s3.rclone("lsf", "-R", "--files-only", self.remote).decode().splitlines())

    def read(self, key):
        return self.s3.rclone("cat", f"{self.remote}/{key}")

    def write(self, key, data):
        self.s3.rclone("rcat", "--streaming-upload-cutoff", "64M", f"{self.remote}/{key}", data=data)

    def delete(self, key):
        self.s3.rclone("deletefile", f"{self.remote}/{key}")


class OffsiteStory(servers.Story):
    kind = "directory"

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        kubos = servers.Kubos(cls.dir, 1)
        cls.addClassCleanup(kubos.stop)
        cls.node = kubos.nodes[0]
        if cls.kind not in ("directory", "fake"):
            cls.s3 = S3Server(cls.kind, cls.dir / "s3")
            cls.addClassCleanup(cls.s3.stop)
            cls.s3.await_bucket()

    def setUp(self):
        self.home = self.dir / self._testMethodName[:40]
        self.home.mkdir()
        if self.kind == "directory":
            self.place = Directory(self.home)
        else:
            self.place = FakeBucket() if self.kind == "fake" else Bucket(self.s3, self.home.name)
        self.config = self.home / "config.json"
        self.configure()

    def configure(self, **changes):
        offsite = {"url": self.place.url, "access_key": ACCESS_KEY, "secret_key": SECRET_KEY, "backup_key": "sesame"}
        offsite = {name: value for name, value in (offsite | {"rate": "0"} | changes).items() if value is not None}
        settings = {"data": str(self.home / "pinfold"), "offsite": offsite}
        self.config.write_text(json.dumps(settings))

    def serve(self, kubos=None, **options):
        self.p = servers.Pinfold(self.home, kubos or [self.node.url], config=str(self.config), **options).start()
        self.addCleanup(self.p.stop)
        return self.p

    def offline(self, *args, code=0):
        return self.p.cli(*args, "--config", self.config, code=code, key=False, PINFOLD_SERVER=None, patience=300)

    def add(self, size=1000, *flags):
        """The new pin, with its bytes as `data`."""
        (path := self.home / "upload").write_bytes(data := os.urandom(size))
        added = self.p.cli("add", path, "--json", "--wait", "--cid-version", "1", *flags)
        return json.loads(added.stdout) | {"data": data}

    def sync(self, *cids, code=0):
        return json.loads(self.p.cli("offsite", "sync", *cids, "--json", code=code, patience=300).stdout)

    def state(self, pin):
        return get(self.p, pin["id"]).get("offsite")

    def files(self, pin, suffix=""):
        return [key for key in self.place.keys() if f"/{pin['cid']}/" in key and key.endswith(suffix)]

    def marks(self):
        """The files of the writer's mark, the newest last."""
        return [key for key in self.place.keys() if "/writer/" in key and key.endswith(".json")]

    def flip(self, key):
        data = self.place.read(key)
        self.place.write(key, data[:-1] + bytes([data[-1] ^ 1]))

    def remove_conflict_copy(self):
        p, pin = self.serve(), self.add()
        self.sync()
        part = self.files(pin, ".car")[0]
        self.place.write(part.replace(".car", " (Zoë's copy #2, 100% & more).car"), self.place.read(part))
        self.assertIn("Zoë's copy", self.offline("offsite", "check").stdout)
        p.unpin(pin["id"])
        p.cli("offsite", "rm", pin["cid"])
        self.assertEqual(self.files(pin), [])

    def collect(self, pin):
        until(lambda: self.node.pinned(pin["cid"]) is None, "it is unpinned")
        self.node.rpc("repo/gc")
        self.assertFalse(self.node.has(pin["cid"]))

    def lose(self, pin):
        """An inventory check can pin the blocks again before they are collected."""

        def is_gone():
            self.node.rpc("pin/rm", arg=pin["cid"])
            self.node.rpc("repo/gc")
            return not self.node.has(pin["cid"])

        until(is_gone, "the node has lost it")

    def await_bytes(self, pin, owner="admin"):
        def is_back():
            headers = {"Pinfold-Owner": owner}
            shown = self.p.ask("GET", "/v1/pins", headers=headers, cid=pin["cid"], status="pinned").json["pins"]
            with contextlib.suppress(http.client.HTTPException):
                reply = shown and self.p.ask("GET", f"/v1/pins/{shown[0]['id']}/content", headers=headers)
                return shown[0] if reply and reply.body == pin["data"] else None
            return None

        return until(is_back, f"{owner} has the content again", 120, every=0.3)
