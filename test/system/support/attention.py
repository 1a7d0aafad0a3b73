"""Runs the scenarios of the attention list.

A method named after a code provokes the item, yields while it is there, and then applies the remedy.
The command that the item prints is run as printed: by the scenario if it changes something, and otherwise for it.
"""

import json
import os
import pty
import re
import signal
import ssl
import subprocess
import time

import servers
from payments import FAST, clock_at
from servers import Pinfold, cid_of, peer_id, stays, until

SCENARIOS = set()
READS = re.compile(r"pinfold (status$|drift|usage|get|slo|\w+ (ls|get|log|check|status))\b")


def items(p, key=None):
    return {item["code"]: item for item in p.ask("GET", "/v1/attention", key=key).json["items"]}


def metric(p):
    """{(code, severity): value}"""
    series = re.findall(r'^attention_affected{code="(\w+)",severity="(\w+)"} (\d+)$', text_of(p, "/metrics"), re.M)
    return {(code, severity): int(value) for code, severity, value in series}


def operator_key(p):
    key = p.owner_key("ops", "read")
    p.cli("role", "add", "key:" + key.split("_")[2], "operator", "--all-owners")
    return key


def text_of(p, path):
    return p.ask("GET", path).body.decode()


class Installation(servers.Story):
    where = ()  # the options that reach its database

    def serve(self, n=1, *fake_options, prepare=lambda p: None, **options):
        self.nodes = [self.fake("--id", peer_id(f"node {i}"), *fake_options) for i in range(n)]
        options = FAST | {"peer_grace": "1h", "worker_retry_min": "50ms", "worker_retry_max": "200ms"} | options
        self.p = p = Pinfold(self.dir / self._testMethodName, [node.url for node in self.nodes], **options)
        p.up_env = p.env(key=False, SKEW_LINK=str(p.dir.parent / "skew"), **clock_at(time.time()))
        prepare(p)
        self.addCleanup(p.kill)
        p.start()
        p.await_nodes(n)
        return p

    def tenant(self, **options):
        self.key = self.serve(**options).owner_key("acme")
        return self.p

    def set_clock_ahead(self, seconds):
        link = self.p.dir.parent / "skew"
        link.unlink(missing_ok=True)
        link.symlink_to(str(seconds))

    def pin(self, name, key=None, **fields):
        pin = self.p.pin(cid_of(name), key, name=name, **fields)
        until(lambda: self.p.status(pin, key) == "pinned", "it is pinned")
        return pin

    def holder(self, name):
        return next(node for node in self.nodes if cid_of(name) in node.pins())

    def withdraw(self):
        for node in self.nodes:
            node.fault("fail", on="pin/add", text="no-provider")

    def as_printed(self, typed="", code=0, **values):
        """Runs the item's command at a terminal, with the values of its first subject for the words in capitals."""
        subject = (self.item["affected"] or [{}])[0]
        values = {"ID": subject.get("id"), "NODE": subject.get("id"), "OWNER": subject.get("owner")} | values
        words = [values.get(word, word) for word in self.item["command"].split()[1:]]
        words += self.where if words[0] in ("schema", "store", "cql") else []
        env = self.p.env(PINFOLD_DATA=str(self.p.dir))
        keyboard, terminal = pty.openpty()
        os.write(keyboard, typed.encode())
        done = subprocess.run([servers.PROGRAM, *words], env=env, cwd=self.p.dir.parent, stdin=terminal, text=True,
                              capture_output=True, timeout=servers.PATIENCE, check=False)
        os.close(keyboard)
        os.close(terminal)
        self.assertEqual(done.returncode, code, (words, done.stdout, done.stderr))
        self.has_run_command = True
        return done

    def apply_remedy(self):
        self.p.cli(*re.search("`pinfold (.*?)`", self.item["affected"][0]["remedy"])[1].split())

    def serve_with_tls(self, expired=False):
        """The certificate is valid for two days."""
        self.cert, key = servers.self_signed(self.dir, self._testMethodName, expired=expired)

        def with_tls(p):
            p.url, p.context = p.url.replace("http", "https"), ssl._create_unverified_context()
            plain = p.env
            p.env = lambda **more: plain(**{"PINFOLD_CA": str(self.cert)} | more)

        return self.serve(prepare=with_tls, tls_cert_file=str(self.cert), tls_key_file=str(key))

    def renew_certificate(self, code):
        command = ["openssl", "x509", "-in", self.cert, "-signkey", self.cert.with_suffix(".key"), "-days", "90"]
        subprocess.run([*command, "-out", self.cert], check=True, capture_output=True)
        stays(lambda: code in items(self.p), "the old certificate is still in use", 2.5)
        self.p.process.send_signal(signal.SIGHUP)

    def follow_through(self, code):
        steps = getattr(self, code)()
        expected, p = next(steps), self.p
        until(lambda: expected in json.dumps(items(p).get(code)), f"{code} says {expected}")
        self.item = item = items(p)[code]
        critical = any(other["severity"] == "critical" for other in items(p).values())
        shown = p.cli("status", "--check", code=int(critical)).stdout
        self.assertIn(f"{item['severity']} {code}: ", shown.split("\nserver ")[0])
        advises = f"Run: {item['command']}\n" in p.cli("status").stdout
        self.assertEqual(advises, item["command"] != "pinfold status")
        self.assertGreater(metric(p)[code, item["severity"]], 0)
        until(lambda: re.search(f'attention={code} .*msg="needs attention', p.log.read_text()), "it is logged")
        self.has_run_command = False
        fails = item["command"].startswith(("pinfold node check", "pinfold get"))
        if READS.match(item["command"]) and code not in ("checks_failed", "store_read_only", "database_nodes_down"):
            self.as_printed(code=int(fails and code != "nodes_no_browser_address"))
        self.assertIsNone(next(steps, None))
        self.assertTrue(self.has_run_command, item["command"])
        until(lambda: code not in items(p), f"{code} is gone")
        self.assertNotIn(code, p.cli("status").stdout)
        self.assertEqual(metric(p)[code, item["severity"]], 0)
        if code not in ("gateway_url_unusable", "offsite_no_backup"):  # only a restart ends them
            until(lambda: re.search(f'attention={code} .*msg="no longer', p.log.read_text()), "its end is logged")


class OnScylla(Installation):
    replication = "{'class': 'NetworkTopologyStrategy', 'dc1': 3}"

    def on_scylla(self, *orders):
        self.scylla = scylla = servers.FakeScylla("--nodes", 3, "--replicas", 3, "--shards", 1)
        self.addCleanup(scylla.stop)
        for order in orders:
            self.assertEqual(scylla.order(order), "ok")
        self.where = ["--scylla-hosts", "127.0.0.1", "--scylla-port", str(scylla.port)]
        self.serve(
            store="scylla", scylla_hosts="127.0.0.1", scylla_port=str(scylla.port), scylla_replication=self.replication
        )
        return scylla

    def pile_up_tombstones(self):
        """Returns the message of the item, which leaves out a table whose read timed out only once."""
        self.on_scylla()
        self.scylla.order("fault of=api_keys like=token do=error code=4608 times=4")  # a read and its retries
        self.assertEqual(self.p.ask("GET", "/v1/keys").status, 200)
        for n in range(12):
            self.p.unpin(self.p.pin(cid_of(n)))
        self.assertNotIn("database_tombstones", items(self.p))
        self.scylla.order("timeouts 10")
        self.assertEqual(self.p.ask("GET", "/v1/pins").json["pins"], [])
        message = until(lambda: items(self.p).get("database_tombstones"), "it needs attention")["message"]
        self.assertNotIn("api_keys", message)
        return message


def scenarios(cls):
    """Makes a test of each method that is not one."""
    for code in [name for name, value in vars(cls).items() if callable(value) and not name.startswith("test_")]:
        SCENARIOS.add(code)
        setattr(cls, f"test_{code}", lambda self, code=code: self.follow_through(code))
    return cls
