"""Debian's nginx and HAProxy with the configurations of deploy/, on loopback."""

import http.client
import json
import os
import pathlib
import ssl
import subprocess
import threading
import time

import servers
from distributed import Member
from servers import ROOT, end_process, free_port, until

NAME = "pinfold.example.org"


def certificate(directory):
    """(certificate, key) for both the balancer and the servers."""
    return servers.self_signed(directory, san=f"IP:127.0.0.1,DNS:{NAME}")


def replaced(text, replacements):
    for old, new in replacements.items():
        if old not in text:
            raise AssertionError(f"the configuration has no {old}")
        text = text.replace(old, new)
    return text


class TlsMember(Member):
    def __init__(self, directory, first, tls, **options):
        super().__init__(directory, first, tls_cert_file=tls[0], tls_key_file=tls[1], tls_ca_file=tls[0], **options)
        self.context = ssl.create_default_context(cafile=tls[0])


class Balancer(servers.Pinfold):
    """Is called like a server.  `url` has TLS, and `port` is a further listener without it."""

    backend_port = 9480  # in the file `source`

    def __init__(self, directory, backends, tls, changes=None):
        super().__init__(pathlib.Path(directory, "balancer"))
        self.home, self.backends, self.tls = self.dir.parent, backends, tls
        self.home.mkdir(parents=True)
        self.tls_port = free_port()
        self.url = f"https://127.0.0.1:{self.tls_port}"
        addresses = {
            f"node{n}.example.org:{self.backend_port}": f"127.0.0.1:{b.port}" for n, b in enumerate(backends, 1)
        }
        self.command = self.configure(addresses | {"/etc/pinfold/ca.crt": str(tls[0])} | (changes or {}))

    @property
    def key(self):
        return self.backends[0].key

    def env(self, key=True, **more):
        return super().env(key, **{"PINFOLD_CA": str(self.tls[0]), **more})

    def kill(self):
        if self.process:
            end_process(self.process)  # so that nginx ends its worker

    def await_backend(self, backend):
        """Until the balancer sends requests to a server that has restarted."""


class Nginx(Balancer):
    source = "deploy/nginx/pinfold.conf"

    def configure(self, changes):
        return self.configure_site(replaced((ROOT / self.source).read_text(), changes))

    def configure_site(self, site):
        site = replaced(
            site,
            {
                "listen 443 ssl http2;": f"listen 127.0.0.1:{self.tls_port} ssl http2; listen 127.0.0.1:{self.port};",
                "/etc/pinfold/proxy.crt": str(self.tls[0]),
                "/etc/pinfold/proxy.key": str(self.tls[1]),
            },
        )
        paths = "".join(
            f"{kind}_temp_path {self.home}/{kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
        )
        (self.home / "nginx.conf").write_text(
            f"daemon off; pid {self.home}/pid; error_log stderr warn; events {{}}\n"
            f"http {{ access_log off; {paths}\n{site}}}\n"
        )
        return ["/usr/sbin/nginx", "-e", "stderr", "-c", str(self.home / "nginx.conf")]


class Haproxy(Balancer):
    source = "deploy/haproxy/haproxy.cfg"

    def configure(self, changes):
        (self.home / "proxy.pem").write_text(self.tls[0].read_text() + self.tls[1].read_text())
        text = replaced(
            (ROOT / self.source).read_text(),
            changes
            | {
                "bind :443": f"bind 127.0.0.1:{self.port}\n    bind 127.0.0.1:{self.tls_port}",
                "/etc/pinfold/proxy.pem": str(self.home / "proxy.pem"),
            },
        )
        (self.home / "haproxy.cfg").write_text(text)
        return ["/usr/sbin/haproxy", "-db", "-f", str(self.home / "haproxy.cfg")]

    def await_backend(self, backend):
        name = f"pinfold/node{self.backends.index(backend) + 1}"
        until(lambda: (log := self.log.read_text()).rfind(f"{name} is UP") > log.rfind(f"{name} is DOWN"), "it is back")


def curl_upload(front, data, *flags):
    """Uploads one file without any retry, and returns the reply's lines."""
    command = ["curl", "-sS", "--fail-with-body", "--cacert", front.tls[0], "-F", "file=@-;filename=f", *flags]
    command += ["-H", f"Authorization: Bearer {front.key}", f"{front.url}/v1/add"]
    out = subprocess.run(command, input=data, env=front.env(), capture_output=True, check=False)
    if out.returncode != 0 or b'"error"' in out.stdout or b'"id"' not in out.stdout:
        raise AssertionError(f"the upload failed: {out.stdout} {out.stderr}")
    return [json.loads(line) for line in out.stdout.splitlines()]


def failures_in_rolling_restart(front, members, cid):
    """Restarts each server while clients pin, read, unpin and upload.  Nobody tells the balancer."""
    done, failures, counts = threading.Event(), [], [0, 0, 0]

    def pin():
        pin_id = front.pin(cid, replicas=1)
        front.status(pin_id)
        front.unpin(pin_id)

    def upload():
        front.unpin(curl_upload(front, os.urandom(1 << 20), "--limit-rate", "1M")[-1]["id"])

    def repeat(n, action):
        while not done.wait(0.02):
            try:
                action()
            except (AssertionError, KeyError, ValueError, OSError, http.client.HTTPException) as e:
                failures.append(f"{time.strftime('%H:%M:%S')} {action.__name__}: {e!r}")
            counts[n] += 1

    def work():
        before = list(counts)
        until(lambda: all(now > then + 1 for now, then in zip(counts, before, strict=True)), "all clients get on")

    threads = [threading.Thread(target=repeat, args=job, daemon=True) for job in enumerate((pin, upload, upload))]
    for thread in threads:
        thread.start()
    try:
        work()
        for member in members:
            member.stop()
            front.await_backend(member.start())
        work()
    finally:
        done.set()
        for thread in threads:
            thread.join()
    return failures
