"""An HTTP gateway that misbehaves on demand, and a server that fetches from it."""

import http.server
import json
import ssl
import threading
import time
import urllib.parse

import servers
from queries import get
from servers import until

SLOW_RETRIES = {"worker_retry_min": "10m", "worker_retry_max": "10m"}


class Gateway(http.server.ThreadingHTTPServer):
    """`answer(cid, format)` returns a body, or a status with headers."""

    def __init__(self, answer, certificate=None):
        requests = self.requests = []

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                url = urllib.parse.urlsplit(self.path)
                cid, form = url.path.rpartition("/")[2], urllib.parse.parse_qs(url.query)["format"][0]
                requests.append({"cid": cid, "format": form, "headers": self.headers, "time": time.monotonic()})
                reply = answer(cid, form)
                status, headers, body = (200, {}, reply) if isinstance(reply, bytes) else (*reply, b"SECRET BODY")
                self.send_response(status)
                for name, value in {"Content-Length": len(body), **headers}.items():
                    self.send_header(name, str(value))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_):
                pass

        super().__init__(("127.0.0.1", 0), Handler)
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*certificate)
            self.socket = context.wrap_socket(self.socket, server_side=True)
        self.url = f"http{'s' if certificate else ''}://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, daemon=True).start()


def singly(*blocks):
    known = {block.text: block.data for block in blocks}
    return lambda cid, form: known.get(cid, (404, {})) if form == "raw" else (406, {})


class WithNode(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.node = cls.lone_node()

    @classmethod
    def lone_node(cls, **options):
        kubos = servers.Kubos(cls.dir, 1, **options)
        cls.addClassCleanup(kubos.stop)
        return kubos.nodes[0]

    def serve(self, env=None, **options):
        options = {"origins_allow": "127.0.0.0/8", **SLOW_RETRIES, **options}
        self.p = p = servers.Pinfold(self.dir / self._testMethodName, [self.node.url], **options)
        p.up_env = p.env(key=False, **env or {})
        self.addCleanup(p.start().stop)
        return p

    def await_pinned(self, pin, patience=servers.PATIENCE):
        until(lambda: self.p.status(pin) == "pinned", "it is pinned", patience)

    def await_status(self, pin, text):
        until(lambda: text in json.dumps(get(self.p, pin).get("origin_status")), f"its origin shows {text!r}")
