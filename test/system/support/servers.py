"""Whole processes for tests: Pinfold, real Kubo nodes, fake ones.  Each test has a directory of its
own and free ports; what was started is stopped by its pid, also when the test is stopped, and the
logs of a test that failed are kept.

Environment: PINFOLD_PROGRAM, FAKE_KUBO_SERVER (set by meson), TEST_KEEP (keep all directories).
"""
import atexit
import base64
import contextlib
import fcntl
import hashlib
import http.client
import json
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.parse

ROOT = pathlib.Path(__file__).resolve().parents[3]
PROGRAM = os.environ.get("PINFOLD_PROGRAM", str(ROOT / "build/pinfold"))
FAKE_KUBO = os.environ.get("FAKE_KUBO_SERVER", str(ROOT / "build/test/lib/fake_kubo_server"))
KUBO_TOOL = str(ROOT / "tools/kubo")
PATIENCE = 120  # seconds until a test that waits in vain fails; nothing is measured with it

_started = contextlib.ExitStack()
atexit.register(_started.close)
at_exit = _started.callback


def _interrupted(*_):  # meson's time-out: unwind, so that atexit runs
    raise KeyboardInterrupt


signal.signal(signal.SIGTERM, _interrupted)


def say(text):
    print(f"{time.strftime('%H:%M:%S')} {text}", flush=True)


def until(condition, what, patience=PATIENCE, every=0.1):
    """Waits for `condition()` to be true and gives its value."""
    say(f"waiting until {what}")
    end = time.monotonic() + patience
    while not (value := condition()):
        if time.monotonic() > end:
            raise AssertionError(f"waited in vain until {what}")
        time.sleep(every)
    return value


def stays(condition, what, seconds):
    """Holds `condition()` to be true all that time."""
    say(f"watching for {seconds} s that {what}")
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        if not condition():
            raise AssertionError(f"it did not stay so that {what}")
        time.sleep(0.2)


def free_port(count=1):
    """The first of `count` ports below the ephemeral range and the simulated ScyllaDB's, so that they are still free
    after a kill.  Abstract Unix sockets reserve them among concurrent tests until this process exits."""
    while True:
        first = random.SystemRandom().randrange(10000, 20000 - count)
        with contextlib.suppress(OSError), contextlib.ExitStack() as reserved:
            for port in range(first, first + count):
                reserved.enter_context(socket.socket(socket.AF_UNIX)).bind(f"\0pinfold-test-port-{port}")
                with socket.socket() as s:
                    s.bind(("127.0.0.1", port))
            _started.enter_context(reserved.pop_all())
            return first


# The blocks that fake nodes serve; see test/lib/fake_blocks.h.
_blocks = os.memfd_create("blocks")
fcntl.fcntl(_blocks, fcntl.F_SETFL, os.O_APPEND)
os.environ["FAKE_KUBO_BLOCKS"] = f"/proc/{os.getpid()}/fd/{_blocks}"


def cid_of(data, codec=0x55):
    """CIDv1 sha2-256 in base32 of bytes or text; raw unless told otherwise.  Fake nodes then know a small block."""
    data = data if isinstance(data, bytes) else str(data).encode()
    if len(data) <= 4096:
        os.write(_blocks, len(data).to_bytes(4, "big") + data)
    made = bytes([1, codec, 0x12, 0x20]) + hashlib.sha256(data).digest()
    return "b" + base64.b32encode(made).decode().lower().rstrip("=")


def car_of(data):
    """A CAR of one raw block of up to 90 bytes, which is its root."""
    cid = bytes([1, 0x55, 0x12, 0x20]) + hashlib.sha256(data).digest()
    header = b"\xa2\x65roots\x81\xd8\x2a\x58\x25\x00" + cid + b"\x67version\x01"
    return bytes([len(header)]) + header + bytes([len(cid + data)]) + cid + data


def peer_id(seed):
    number, text = int.from_bytes(b"\x12\x20" + hashlib.sha256(seed.encode()).digest(), "big"), ""
    while number:
        number, digit = divmod(number, 58)
        text = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz"[digit] + text
    return text


def end_process(process, sig=signal.SIGTERM):
    """By pid and for good; its exit code."""
    if process.poll() is None:
        process.send_signal(sig)
        try:
            process.wait(60)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
    return process.returncode


def self_signed(directory, name="tls", kind="ec", san="IP:127.0.0.1", expired=False):
    """(certificate, key) as files; the former serves as authority too."""
    cert, key = directory / f"{name}.crt", directory / f"{name}.key"

    def openssl(*args):
        subprocess.run(["openssl", *args], check=True, capture_output=True)

    curve = ["-pkeyopt", "ec_paramgen_curve:prime256v1"] if kind == "ec" else []
    openssl("req", "-x509", "-newkey", kind, *curve, "-nodes", "-days", "2", "-subj", f"/CN={name}",
            "-addext", f"subjectAltName={san}", "-keyout", key, "-out", cert)
    if expired:
        openssl("x509", "-in", cert, "-signkey", key, "-days", "-1", "-out", cert)
    return cert, key


class Reply:
    def __init__(self, response):
        self.status, self.headers, self.body = response.status, response.headers, response.read()

    @property
    def json(self):
        return json.loads(self.body)

    @property
    def lines(self):
        return [json.loads(line) for line in self.body.splitlines() if line]


def ask(port, method, path, body=None, headers=None, timeout=60, tls=None):
    connection = (http.client.HTTPSConnection("127.0.0.1", port, timeout=timeout, context=tls) if tls else
                  http.client.HTTPConnection("127.0.0.1", port, timeout=timeout))
    try:
        connection.request(method, path, body, headers or {})
        return Reply(connection.getresponse())
    finally:
        connection.close()


def nodes_are_up(peers, count):
    """Exactly `count` nodes, or all known ones and at least one."""
    return sum(peer["up"] for peer in peers) == (max(len(peers), 1) if count is None else count)


class Pinfold:
    """`pinfold up` with short waits.  `options` are added to its flags.

    Its pins have one copy by default, so that a test decides which nodes hold them.  With `one_copy=False` they get
    the program's default."""

    WAITS = {
        "peer-suspect-after": "6s", "peer-down-after": "8s", "peer-grace": "4s",
        "planner-poll": "100ms", "planner-sweep-interval": "3s", "planner-recheck": "1s",
        "planner-republish": "3s", "planner-peers-refresh": "500ms", "planner-keep-free": "0",
        "worker-heartbeat": "1s", "worker-heartbeat-timeout": "5s", "worker-report": "1s",
        "worker-compare": "3s", "worker-unpin-grace": "500ms", "worker-retry-min": "500ms",
        "worker-retry-max": "2s", "ttl-scan-interval": "2s", "http-drain-timeout": "5s",
        "worker-claim-interval": "1s",
    }

    context = None  # for a server with TLS

    def __init__(self, directory, kubos=(), env=None, one_copy=True, **options):
        self.dir = pathlib.Path(directory, "pinfold")
        self.port = free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        self.process = None
        self.starts = 0
        copies = {"owner-replicas-max": "1"} if one_copy else {}
        waits = {**copies, **self.WAITS, **{k.replace("_", "-"): v for k, v in options.items()}}
        self.command = [PROGRAM, "up", "--data", str(self.dir), "--listen", f"127.0.0.1:{self.port}"]
        self.command += [a for k in kubos for a in ("--kubo", k)]
        self.command += [a for k, v in waits.items() for a in (f"--{k}", v)]
        self.up_env = env
        _started.callback(self.kill)

    @property
    def log(self):
        return self.dir.parent / "pinfold.log"

    def start(self, wait=True):
        self.dir.parent.mkdir(parents=True, exist_ok=True)
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(self.command, env=self.up_env or self.env(key=False),
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.starts += 1
        if wait:
            self.wait_ready()
        return self

    def is_ready(self):
        with contextlib.suppress(OSError, http.client.HTTPException):
            return ask(self.port, "GET", "/readyz", tls=self.context).status == 200
        return False

    def wait_ready(self):
        end = time.monotonic() + PATIENCE
        while not self.is_ready():
            if self.process.poll() is not None:
                raise AssertionError(f"pinfold ended with {self.process.returncode}: {self.tail()}")
            if time.monotonic() > end:
                raise AssertionError(f"pinfold does not get ready: {self.tail()}")
            time.sleep(0.02)

    def tail(self):
        return "\n".join(self.log.read_text(errors="replace").splitlines()[-20:])

    def kill(self):
        """kill -9"""
        if self.process:
            end_process(self.process, signal.SIGKILL)

    def stop(self):
        code = end_process(self.process)
        if code != 0:
            raise AssertionError(f"pinfold ended with {code}: {self.tail()}")

    # --- talking to it -------------------------------------------------------------------

    @property
    def key(self):
        return (self.dir / "admin.key").read_text().strip()

    def env(self, key=True, **more):
        """For programs that this test starts: none of the user's own settings."""
        kept = ("PATH", "ASAN_OPTIONS", "UBSAN_OPTIONS", "LLVM_PROFILE_FILE")
        out = {k: os.environ[k] for k in kept if k in os.environ}
        out |= {"HOME": str(self.dir.parent), "PINFOLD_SERVER": self.url, "no_proxy": "*"}
        if key:
            out["PINFOLD_KEY"] = self.key
        return {k: v for k, v in {**out, **more}.items() if v is not None}

    def cli(self, *args, code=0, stdin="", patience=PATIENCE, **env):
        out = subprocess.run([PROGRAM, *args], env=self.env(**env), input=stdin, text=True,
                             capture_output=True, timeout=patience)
        if code is not None and out.returncode != code:
            raise AssertionError(f"pinfold {args} ended with {out.returncode}, not {code}: "
                                 f"{out.stdout}{out.stderr}")
        return out

    def owner_key(self, owner, scope="write"):
        return self.cli("key", "create", "--owner", owner, "--scope", scope).stdout.strip()

    def ask(self, method, path, body=None, key=None, headers=None, raw=None, **query):
        if query:
            path += "?" + urllib.parse.urlencode(query)
        h = {} if key == "" else {"Authorization": f"Bearer {key or self.key}"}
        if body is not None:
            raw = json.dumps(body)
            h["Content-Type"] = "application/json"
        return ask(self.port, method, path, raw, {**h, **(headers or {})}, tls=self.context)

    def pin(self, cid, key=None, **fields):
        """POST /v1/pins; the pin's id."""
        reply = self.ask("POST", "/v1/pins", {"cid": cid, **fields}, key)
        if reply.status not in (200, 201, 202):
            raise AssertionError(f"POST /v1/pins: {reply.status} {reply.body}")
        return reply.json["id"]

    def unpin(self, pin_id, key=None):
        reply = self.ask("DELETE", f"/v1/pins/{pin_id}", key=key)
        if reply.status not in (200, 202, 204):
            raise AssertionError(f"DELETE: {reply.status} {reply.body}")

    def peers(self):
        return self.ask("GET", "/v1/peers").json["peers"]

    def status(self, pin_id, key=None):
        return self.ask("GET", f"/v1/pins/{pin_id}", key=key).json["status"]

    def copy_gauges(self):
        """The gauges of copies that are not zero.  They change after the store does, so wait for their values."""
        text = self.ask("GET", "/metrics").body.decode()
        gauges = re.findall(r"^cluster_pin_((?:desired|actual|drifted)\S*) ([1-9]\d*)$", text, re.M)
        return {name: int(value) for name, value in gauges}

    # --- waiting for it ------------------------------------------------------------------

    def await_nodes(self, count=None):
        """Only the first step of settle(), for an installation with a faulty node or a copy that cannot be made."""
        until(lambda: nodes_are_up(self.peers(), count), "the nodes are up")

    def unsettled(self, nodes=None):
        """Names what the installation still has to do, or returns None.  See settle()."""
        peers = self.peers()
        up = [peer for peer in peers if peer["up"]]
        if not nodes_are_up(peers, nodes):
            return f"{len(up)} of {len(peers)} nodes are up"
        for peer in up:
            if "free_bytes" not in peer:
                return f"node {peer['id']} is not measured"
            if "foreign_pins" not in peer:
                return f"node {peer['id']} has had no inventory check"
        drift = self.ask("GET", "/v1/drift").json
        if drift["missing"] or drift["surplus"]:
            return f"{drift['missing']} copies are missing and {drift['surplus']} are surplus"
        return None

    def settle(self, nodes=None, patience=PATIENCE):
        """Waits until the nodes are up, measured and inventoried, and no copy is missing or surplus.

        `nodes` is the number that must be up; by default it is all known nodes.  A change that is not planned yet
        has no copies, so wait for its first effect before calling this."""
        say("waiting until the installation has settled")
        end = time.monotonic() + patience
        while reason := self.unsettled(nodes):
            if time.monotonic() > end:
                raise AssertionError(f"the installation has not settled: {reason}")
            time.sleep(0.1)
        return self


class FakeKubo:
    """One node in memory that does at once what it is told; see fake_kubo_server.c."""

    def __init__(self, *args):
        if "--port" not in args:  # a reserved one, so that no other test answers there after stop()
            args = ("--port", str(free_port()), *args)
        self.process = subprocess.Popen([FAKE_KUBO, *args], stdin=subprocess.PIPE, text=True,
                                        stdout=subprocess.PIPE)
        _started.callback(self.stop)
        self.url = self.process.stdout.readline().strip()
        self.port = int(self.url.rsplit(":", 1)[1])

    def stop(self):
        end_process(self.process)
        self.process.stdin.close()
        self.process.stdout.close()

    def order(self, what, **query):
        path = f"/fake/{what}" + ("?" + urllib.parse.urlencode(query) if query else "")
        reply = ask(self.port, "POST", path)
        if reply.status != 200:
            raise AssertionError(f"{path}: {reply.status} {reply.body}")
        return reply

    def fault(self, name, **query):
        self.order("fault", name=name, **query)

    def pins(self):
        """Without Pinfold's holders."""
        return {line["Cid"]: line["Name"] for line in self.order("pins").lines if not line["Name"].endswith(" holder")}


class FakeScylla:
    """Nodes of ScyllaDB that are none: see test/lib/fakescylla."""

    def __init__(self, *args):
        self.process = subprocess.Popen([sys.executable, str(ROOT / "test/lib/fakescylla"), *map(str, args)],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        _started.callback(self.stop)
        self.told = json.loads(self.process.stdout.readline())
        self.port = self.told["port"]

    def order(self, order):
        self.process.stdin.write(order + "\n")
        self.process.stdin.flush()
        return self.process.stdout.readline().strip()

    def stop(self):
        end_process(self.process)
        self.process.stdin.close()
        self.process.stdout.close()

    def count(self, what):
        return json.loads(self.order("count")).get(what, 0)


class Referee:
    """Another's client of ScyllaDB and Cassandra: see tools/cql-referee; or a program with the same face."""

    class Refused(Exception):
        """What it has to say of a statement, or of a cluster that it cannot connect to."""

    def __init__(self, name, hosts, port=9042, **options):
        command = [name] if isinstance(name, pathlib.Path) else [ROOT / "tools/cql-referee", name]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, text=True, stdout=subprocess.PIPE,
                                        stderr=subprocess.PIPE)
        _started.callback(self.stop)
        self.nodes = self.tell({"hosts": hosts, "port": port, **options})["nodes"]

    def stop(self):
        end_process(self.process)
        for file in (self.process.stdin, self.process.stdout, self.process.stderr):
            file.close()

    def tell(self, what):
        print(json.dumps(what), file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        answer = json.loads(line) if line else {"error": self.process.stderr.read()}
        if "error" in answer:
            raise self.Refused(answer["error"])
        return answer

    def ask(self, cql, *values, **options):
        """The rows; a statement with values is prepared."""
        return self.tell({"cql": cql, **({"values": values} if values else {}), **options})["rows"]


class Kubo:
    """One of the nodes of `Kubos`.  Its HTTP API is asked directly, never through Pinfold."""

    def __init__(self, tool, told):
        self.tool, self.n, self.url, self.swarm = tool, told["node"], told["api"], told["swarm"]
        self.id = told["id"]
        self.port = int(self.url.rsplit(":", 1)[1])

    def rpc(self, command, **query):
        path = f"/api/v0/{command}" + ("?" + urllib.parse.urlencode(query) if query else "")
        return ask(self.port, "POST", path)

    @property
    def gateway_port(self):
        return int(pathlib.Path(self.tool.dir, f"node{self.n}/gateway-port").read_text())

    def pinned(self, cid, how="recursive"):
        """The name of the pin, or None; also None while the node does not answer."""
        try:
            reply = self.rpc("pin/ls", arg=cid, type=how, names="true")
        except (OSError, http.client.HTTPException):
            return None
        return reply.json["Keys"][cid].get("Name", "") if reply.status == 200 else None

    def pins(self):
        """Without Pinfold's holders."""
        pins = self.rpc("pin/ls", type="recursive", names="true").json.get("Keys", {})
        return {cid for cid, pin in pins.items() if not pin.get("Name", "").endswith(" holder")}

    def running(self, command, cid):
        """Whether a call of that command is in work on the node."""
        return any(c["Active"] and c["Command"] == command and cid in c["Args"]
                   for c in self.rpc("diag/cmds").json)

    def add(self, data, pin=True):
        """Content of this node alone; its CID."""
        cid = subprocess.run(self.tool.command("ipfs", str(self.n), "add", "-Q", "--cid-version=1",
                                               f"--pin={str(pin).lower()}"), env=self.tool.env,
                             input=data, capture_output=True, check=True, timeout=PATIENCE)
        return cid.stdout.decode().strip()

    def has(self, cid):
        """Whether the block lies in its repository; nobody else is asked for it."""
        return self.rpc("block/stat", arg=cid, offline="true").status == 200

    def put_block(self, data):
        """One raw block, not pinned; its CID."""
        out = subprocess.run(self.tool.command("ipfs", str(self.n), "block", "put"), env=self.tool.env,
                             input=data, capture_output=True, check=True, timeout=PATIENCE)
        return out.stdout.decode().strip()

    def put_node(self, *links):
        """A block that links to those, which need not be there; not pinned; its CID."""
        out = subprocess.run(self.tool.command("ipfs", str(self.n), "dag", "put"), env=self.tool.env,
                             input=json.dumps([{"/": cid} for cid in links]).encode(),
                             capture_output=True, check=True, timeout=PATIENCE)
        return out.stdout.decode().strip()

    def ipfs(self, *args, code=0):
        out = subprocess.run(self.tool.command("ipfs", str(self.n), *args), env=self.tool.env,
                             capture_output=True, text=True, timeout=PATIENCE)
        if out.returncode != code:
            raise AssertionError(f"ipfs {args} ended with {out.returncode}: {out.stdout}{out.stderr}")
        return out.stdout

    def kill(self):
        say(f"SIGKILL to Kubo {self.n}")
        self.tool.run("kill", str(self.n))

    def boot(self):
        say(f"booting Kubo {self.n}")
        self.tool.run("boot", str(self.n))

    def configure(self, key, value):
        """Changes its configuration file; most settings take effect at the next start."""
        self.ipfs("config", "--json", key, json.dumps(value))

    def restart(self, *flags):
        say(f"restarting Kubo {self.n}")
        self.tool.run("restart", str(self.n), *flags)


class Kubos:
    """N real nodes on loopback, connected with each other: `nodes`."""

    def __init__(self, directory, n, gateways=False, **env):
        # The path of a unix socket has 108 bytes at most: a directory of its own.
        self.dir = tempfile.mkdtemp(prefix="kubo-")
        self.kept = pathlib.Path(directory)
        self.env = {**os.environ, "KUBO_NODES_DIR": self.dir, **({"KUBO_GATEWAY": "1"} if gateways else {}), **env}
        _started.callback(self.stop)
        say(f"starting {n} Kubo nodes")
        self.nodes = [Kubo(self, json.loads(line)) for line in self.run("start", str(n)).splitlines()]

    def command(self, *args):
        return [KUBO_TOOL, *args]

    def run(self, *args):
        out = subprocess.run(self.command(*args), env=self.env, capture_output=True, text=True,
                             timeout=900)  # it may have to be built
        if out.returncode != 0:
            raise AssertionError(f"tools/kubo {args}: {out.stderr}")
        return out.stdout

    def stop(self):
        if not os.path.isdir(self.dir):
            return
        for log in pathlib.Path(self.dir).glob("node*/log"):
            self.kept.mkdir(parents=True, exist_ok=True)
            shutil.copy(log, self.kept / f"{log.parent.name}.log")
        self.run("wipe")
        shutil.rmtree(self.dir, ignore_errors=True)


class DatabaseNodes:
    """N real nodes on addresses of their own: `hosts`, with port 9042.  `settings` are those of the tool: for
    tools/cassandra, auth="1" is CASSANDRA_AUTH=1."""

    TOOL = None

    def __init__(self, directory, n, **settings):
        self.dir = pathlib.Path(directory, self.TOOL)
        settings["nodes_dir"] = str(self.dir)
        self.env = {**os.environ, **{f"{self.TOOL}_{k}".upper(): v for k, v in settings.items()}}
        _started.callback(self.stop)
        say(f"starting {n} {type(self).__name__} nodes")
        self.hosts = [json.loads(line)["host"] for line in self.run("start", n).splitlines()]

    def run(self, *args, **env):
        """The tool's kill 2, boot 2, pause 2, resume 2."""
        out = subprocess.run([ROOT / "tools" / self.TOOL, *map(str, args)], env=self.env | env, capture_output=True, text=True,
                             timeout=900)  # it may have to be fetched
        if out.returncode != 0:
            raise AssertionError(f"tools/{self.TOOL} {args}: {out.stderr}")
        return out.stdout

    def stop(self):
        """The logs stay."""
        for log in self.dir.glob("node*/log"):
            shutil.copy(log, self.dir.parent / f"{self.TOOL}-{log.parent.name}.log")
        if self.dir.exists():
            self.run("wipe")


class Cassandra(DatabaseNodes):
    TOOL = "cassandra"


class Scylla(DatabaseNodes):
    """It needs a `scylla` program, so only `make test-scylla` uses it."""

    TOOL = "scylla"

    @staticmethod
    def few_tablets():
        """Options for nodes that share a small machine.  Each tablet makes schema changes and TRUNCATE slower."""
        return f"--tablets-initial-scale-factor 2 {os.environ.get('SCYLLA_OPTIONS', '')}"


class Story(unittest.TestCase):
    """Tests of one class share what setUpClass() starts in `cls.dir`."""

    failed = True  # until tearDownClass(), which is not reached when setUpClass() fails

    @classmethod
    def setUpClass(cls):
        cls.dir = pathlib.Path(tempfile.mkdtemp(prefix=f"pinfold-{cls.__name__.lower()}-"))
        cls.addClassCleanup(cls._tidy)

    @classmethod
    def _tidy(cls):
        if cls.failed or "TEST_KEEP" in os.environ:
            say(f"logs are kept in {cls.dir}")
        else:
            shutil.rmtree(cls.dir, ignore_errors=True)

    def fake(self, *args):
        """A FakeKubo for this test alone."""
        kubo = FakeKubo(*args)
        self.addCleanup(kubo.stop)
        return kubo

    def await_counted(self, pinfold, *series):
        """Waits until each series of /metrics is above 0."""
        for name in series:
            until(lambda: re.search(rf"^{re.escape(name)} (?!0$)", pinfold.ask("GET", "/metrics").body.decode(), re.M), f"{name} moves")

    def run(self, result=None):
        say(f"-- {self._testMethodName}")
        type(self).wrong = lambda: len(result.failures) + len(result.errors)
        return super().run(result)

    @classmethod
    def tearDownClass(cls):
        cls.failed = cls.wrong() > 0


def main():
    sys.stdout.reconfigure(line_buffering=True)
    unittest.main(verbosity=2)
