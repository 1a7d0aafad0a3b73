#!/usr/bin/env python3
"""When tools/run starts a Kubo of its own, with programs that only tell of it: run_test.py ROOT."""
import http.server
import os
import pathlib
import shutil
import socket
import socketserver
import subprocess
import sys
import tempfile
import threading
import unittest

ROOT = pathlib.Path(sys.argv.pop(1))
PINFOLD = """#!/bin/sh
case $1 in
config) echo '{"option":"kubo","value":"","source":"default","place":""}' ;;
status) [ -e "$HOME/another-runs" ] ;;
up) [ ! -e "$HOME/signalled" ] || { # twice, as by make and with its group, and it answers until it has drained
    trap '' TERM; touch "$HOME/another-runs"
    for i in 1 2; do sleep 0.5; kill $PPID; done
    sleep 1; rm "$HOME/another-runs"; } ;;
esac
"""
KUBO = """#!/bin/sh
echo "$1" >>"$HOME/asked"
[ "$1" != start ] || echo '{"api":"http://127.0.0.1:1"}'
"""
CURL = """#!/bin/sh
case "$*" in *http://127.0.0.1:5001/*) exit 7 ;; esac
exec %s "$@"
"""


class Server(socketserver.ThreadingMixIn, http.server.HTTPServer):
    daemon_threads = True


class Kubo(http.server.BaseHTTPRequestHandler):
    status = 200

    def do_POST(self):
        self.send_response(self.status)
        body = b'{"Version":"0.42.0"}' if self.status == 200 else b"403 - Forbidden"
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def address_string(self):
        return "kubo"

    def log_message(self, *args):
        pass


def program(path, text):
    path.parent.mkdir(exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)


class Run(unittest.TestCase):
    def setUp(self):
        home = tempfile.TemporaryDirectory(prefix="pinfold-run-")
        self.addCleanup(home.cleanup)
        self.home = pathlib.Path(home.name)
        program(self.home / "build/pinfold", PINFOLD)
        program(self.home / "tools/kubo", KUBO)
        program(self.home / "bin/curl", CURL % shutil.which("curl"))  # nobody listens at the usual address
        shutil.copy(ROOT / "tools/run", self.home / "tools/run")

    def serve(self, family, address, status=200):
        kind = type("Kind", (Server,), {"address_family": family, "server_bind": socketserver.TCPServer.server_bind})
        server = kind(address, type("Node", (Kubo,), {"status": status}))
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server.server_address

    def starts_one(self, api):
        if api is not None:
            (self.home / "api").write_text(api)
        env = {"PATH": f"{self.home}/bin:{os.environ['PATH']}", "HOME": str(self.home), "IPFS_PATH": str(self.home)}
        out = subprocess.run([self.home / "tools/run"], env=env, capture_output=True, text=True, timeout=60)
        self.assertEqual(out.returncode, 0, out.stderr)
        return "Starting Kubo" in out.stdout

    def test_where_no_kubo_answers(self):
        self.assertTrue(self.starts_one(None))
        self.assertTrue(self.starts_one("/ip4/127.0.0.1/tcp/1"))
        self.assertTrue(self.starts_one(f"/unix{self.home}/nobody"))

    def test_it_is_stopped_unless_another_pinfold_has_it(self):
        self.assertTrue(self.starts_one(None))
        self.assertEqual((self.home / "asked").read_text(), "start\nstop\n")
        (self.home / "another-runs").touch()
        self.assertTrue(self.starts_one(None))
        self.assertEqual((self.home / "asked").read_text(), "start\nstop\nstart\n")

    def test_it_is_stopped_however_many_signals_come(self):
        (self.home / "signalled").touch()
        self.assertTrue(self.starts_one(None))
        self.assertEqual((self.home / "asked").read_text(), "start\nstop\n")

    def test_not_beside_the_users_own(self):
        port = self.serve(socket.AF_INET, ("127.0.0.1", 0))[1]
        self.assertFalse(self.starts_one(f"/ip4/127.0.0.1/tcp/{port}"))
        self.serve(socket.AF_UNIX, str(self.home / "rpc"))
        self.assertFalse(self.starts_one(f"/unix{self.home}/rpc\n"))

    def test_not_beside_one_that_wants_authorisation(self):
        for status in (401, 403):
            port = self.serve(socket.AF_INET, ("127.0.0.1", 0), status)[1]
            self.assertFalse(self.starts_one(f"/ip4/127.0.0.1/tcp/{port}\n"))

    def test_not_beside_one_on_ipv6(self):
        try:
            port = self.serve(socket.AF_INET6, ("::1", 0))[1]
        except OSError as err:
            self.skipTest(f"no IPv6 on loopback: {err}")
        self.assertFalse(self.starts_one(f"/ip6/::1/tcp/{port}\n"))


if __name__ == "__main__":
    unittest.main()
