"""Generates tests that fail each request of a command with 503, before and after it takes effect.

A case is a generator method of a `Faults` class. It prepares a fresh state, yields the command's arguments, and then
checks that the state shows exactly one effect. The proxy also counts the changes that the server has carried out.
"""

import collections
import contextlib
import dataclasses
import http.server
import itertools
import json
import re
import threading

import servers

UNAVAILABLE = json.dumps({"code": "unavailable", "detail": "nothing was changed; retry later"}).encode()
UNKNOWN = "The outcome is unknown"
COVERED = set()  # the commands that have a case

# By case, the request that cannot be repeated.  The command exits with 1 and says that the outcome is unknown.
EXCEPTIONS = {
    # The reply has a secret, which the server does not keep and so cannot send again.
    "key_create": "POST /v1/keys",
    "key_rotate": "POST /v1/keys/.*/rotate",
    "webhook_add": "POST /v1/webhooks",
    "webhook_rotate": "POST /v1/webhooks/.*/rotate",
    "login": "POST /v1/sessions",
    "console": "POST /v1/auth/links",
    "upload_link": "POST /v1/upload-links",
    "totp_enable": "POST /v1/auth/totp",
    "totp_confirm": "POST /v1/auth/totp/confirm",
    # The route takes no key, because a server that took over a half-done call would credit twice.
    "invoice_credit": "POST /v1/invoices/.*/credit",
    # A list on stdin is a stream of any length, and a key for each line would double the store's writes.
    "pin_rm_list": "POST /v1/bulk/delete",
    "deny_add_list": "POST /v1/bulk/deny",
}

# These change nothing, or recognise a repetition by its content.  Their cases check the state.
NOT_COUNTED = re.compile(r"/v1/(sites/.*/key/export|pins/.*/links|add.*&publish=)")


class FaultyProxy(http.server.ThreadingHTTPServer):
    """Forwards to a server.  `fault(number, method, target)` gives None, "before", "after" or a reply of its own."""

    def __init__(self, test):
        super().__init__(("127.0.0.1", 0), Forwarder)
        self.url = f"http://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        test.addCleanup(self.server_close)
        test.addCleanup(self.shutdown)

    def reset(self, port, fault=lambda *_: None, rewrite=lambda headers: headers):
        """`rewrite(headers)` gives the headers of a reply that is forwarded."""
        self.rewrite, self.requests = rewrite, []
        self.target, self.fault, self.hidden_status = port, fault, None
        self.count, self.polled, self.lists = 0, set(), set()
        self.keys, self.changes = [], collections.Counter()

    def number(self, method, target):
        """A poll that repeats an earlier one has no number, because timing decides how many there are."""
        poll = re.sub(r"(wait|cursor)=[^&]*", r"\1", target)
        if method != "GET":
            self.polled.clear()
        elif poll in self.polled:
            return None
        self.polled.add(poll)
        self.count += 1
        return self.count - 1


class Forwarder(http.server.BaseHTTPRequestHandler):
    def read_body(self):
        if self.headers["Transfer-Encoding"] != "chunked":
            return self.rfile.read(int(self.headers["Content-Length"] or 0))
        body = b""
        while size := int(self.rfile.readline(), 16):
            body += self.rfile.read(size + 2)[:-2]
        self.rfile.readline()
        return body

    def forward(self, body):
        headers = {name: value for name, value in self.headers.items() if name != "Transfer-Encoding"}
        reply = servers.ask(self.server.target, self.command, self.path, body or None, headers)
        is_change = self.command != "GET" and reply.status < 300 and not reply.headers["Idempotency-Replayed"]
        is_repeated = self.path.startswith("/v1/bulk/") and body in self.server.lists  # its lines have keys or ids
        self.server.lists.add(body)
        if is_change and not is_repeated and not NOT_COUNTED.match(self.path):
            self.server.changes[f"{self.command} {self.path}"] += 1
        dropped = ("Transfer-Encoding", "Content-Length", "Connection")
        kept = {name: value for name, value in reply.headers.items() if name not in dropped}
        return reply.status, self.server.rewrite(kept), reply.body

    def handle_any(self):
        body = self.read_body()
        self.server.requests.append(f"{self.command} {self.path}")
        self.server.keys += [self.headers["Idempotency-Key"]] * (self.command != "GET")
        reply = self.server.fault(self.server.number(self.command, self.path), self.command, self.path)
        if reply == "before":
            reply = 503, {}, UNAVAILABLE
        elif reply == "after":
            self.server.hidden_status = self.forward(body)[0]
            reply = 503, {}, b"<h1>Service Unavailable</h1>"
        status, headers, data = reply or self.forward(body)
        with contextlib.suppress(OSError):
            self.send_response_only(status)
            for header in {**headers, "Content-Length": len(data), "Connection": "close"}.items():
                self.send_header(*header)
            self.end_headers()
            self.wfile.write(data)

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = handle_any

    def log_message(self, *_):
        pass


@dataclasses.dataclass
class Run:
    """What a case yields if it needs more than arguments."""

    args: list
    stdin: str = ""
    key: str | None = None  # the caller's; None: the admin, acting for the case's owner


def case(command):
    """Marks a case of the command with these words."""

    def mark(method):
        COVERED.add(command)
        method.command = command
        return method

    return mark


class Faults(servers.Story):
    """Each case becomes a test.  setUpClass() or setUp() provides the server `p`."""

    serial = itertools.count()
    exceptions = EXCEPTIONS

    def __init_subclass__(cls):
        super().__init_subclass__()
        for name, method in list(vars(cls).items()):
            if hasattr(method, "command"):
                setattr(cls, f"test_{name}", lambda self, name=name: self.fail_each_request(getattr(self, name)))

    def cli(self, *args, **more):
        """Runs a command for the case's owner, directly, and gives its JSON lines."""
        out = self.p.cli(*map(str, args), "--json", PINFOLD_OWNER=self.owner, **more).stdout
        return [json.loads(line) for line in out.splitlines()]

    def get(self, path, **query):
        return self.p.ask("GET", path, headers={"Pinfold-Owner": self.owner}, **query).json

    def run_case(self, method, number, when):
        """Gives the request that was failed, or None if the command makes fewer requests, and the count of changes."""
        self.owner, failed = f"owner-{next(self.serial)}", []
        steps = method()
        run = next(steps)
        run = run if isinstance(run, Run) else Run(run)

        def fault(n, verb, target):
            if n != number:
                return None
            failed.append(f"{verb} {target}")
            return when

        caller = {"PINFOLD_OWNER": self.owner} if run.key is None else {"PINFOLD_KEY": run.key}
        args = [*method.command.split(), *map(str, run.args)]
        self.proxy.reset(self.p.port, fault)
        out = self.p.cli(*args, code=None, stdin=run.stdin, PINFOLD_SERVER=self.proxy.url, **caller)
        said = f"{args}: 503 {when} {failed}: exit {out.returncode}\n{out.stdout}{out.stderr}"
        is_excepted = failed and re.fullmatch(self.exceptions.get(method.__name__, ""), failed[0])
        if is_excepted and (when == "after" or out.returncode != 0):
            took_effect = when == "after" and self.proxy.hidden_status != 400  # 400: the route takes no key
            self.assertEqual((out.returncode, self.proxy.changes[failed[0]]), (1, took_effect), said)
            self.assertIn(UNKNOWN, out.stderr, said)
            self.assertNotIn("nothing was changed", out.stderr, said)
            return failed[0], None
        self.assertEqual(out.returncode, 0, said)
        try:
            steps.send(out)
        except StopIteration:
            return (failed or [None])[0], self.proxy.changes.total()
        except AssertionError as wrong:
            raise AssertionError(said) from wrong
        raise AssertionError("a case yields once")

    def fail_each_request(self, method):
        self.proxy, counts = FaultyProxy(self), set()
        for number in itertools.count():
            request, changes = self.run_case(method, number, "before")
            counts.add(changes)
            if not request:
                break
            counts.add(self.run_case(method, number, "after")[1])
        self.assertGreater(number, 0, "the command has made no request")
        self.assertEqual(len(counts - {None}), 1, f"the numbers of changes differ: {counts}")
        self.assertEqual(None in counts, method.__name__ in self.exceptions, "the exception is not needed")
