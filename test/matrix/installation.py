"""One installation with all that is around it: a Kubo node and its peer, a remote worker, DNS, mail and a bucket."""

import datetime
import json
import os
import re
import subprocess
import time

import payments
import servers
from database_user import manual_blocks
from distributed import Worker, flags
from mail_server import PASSWORD, USER, MailServer
from servers import until
from sites import start_dht

from offsite import Directory

DAY = 86400
DEFAULT_QUOTA = 1_000_000
OPTIONS = {
    "audit_level": "changes",
    "audit_retention": "40d",
    "auth_session_ttl": "7d",
    "auth_secrets_refresh": "1s",
    "auth_wallet_url": "https://pins.example.com",
    "auth_wallet_register_role": "pinner",
    "billing_debt_restrict_days": "1",
    "billing_debt_unpin": "on",
    "billing_debt_unpin_days": "7",
    "billing_debt_unpin_minimum": "1",
    "billing_check": "2s",
    "follows_poll": "1s",
    "follows_timeout": "10s",
    "gateway_public_url": "https://gw.test",
    "mail_from": "billing@example.org",
    "owner_quota_bytes": str(DEFAULT_QUOTA),
    "planner_sweep_interval": "1h",  # a frequent sweep would hide wrong counts
    "webhooks_retry": "1h",
    "worker_stall_timeout": "3s",
}


def first_of_month(day, months_later):
    months = day.year * 12 + day.month - 1 + months_later
    return datetime.date(months // 12, months % 12 + 1, 1)


class Installation:
    """Its clock runs in the middle of next month, so no day or month ends in a test, and Kubo accepts its records."""

    def __init__(self, test):
        self.test, self.home = test, test.dir / test._testMethodName[:40]
        self.home.mkdir()
        self.today = first_of_month(datetime.date.today(), 1).replace(day=15)
        self.first_day = first_of_month(self.today, -2)
        self.skew_s = 0
        (self.node, _), self.dns = start_dht(self.home, 2, test.addCleanup)
        self.remote_node = test.fake("--id", servers.peer_id("remote"))
        self.worker = self.worker_key = None
        self.providers, self.receiver, self.smtp = payments.Providers(test), payments.Receiver(test), MailServer(test)
        renewal = "-in", self.smtp.certificate, "-signkey", self.smtp.key, "-days", "99", "-out", self.smtp.certificate
        subprocess.run(["openssl", "x509", *renewal], check=True, capture_output=True)
        self.smtp.start()
        self.bucket, self.gateway_port = Directory(self.home), servers.free_port()
        self.unused_port = servers.free_port()
        self.config = self.home / "config.json"
        self.p = self.new_server("first")

    def new_server(self, name, **options):
        """It is not started."""
        mail = {"mail_url": f"smtp://{USER.replace('@', '%40')}@127.0.0.1:{self.smtp.port}"}
        mail["billing_ca_file"] = str(self.smtp.certificate)
        options = OPTIONS | mail | {"gateway_listen": f"127.0.0.1:{self.gateway_port}"} | options
        p = self.providers.server([self.node.url], config=str(self.config), **options)
        p.dir = self.home / name / "pinfold"
        p.command[p.command.index("--data") + 1] = str(p.dir)
        p.secrets["PINFOLD_MAIL_PASSWORD"] = PASSWORD
        offsite = {"url": self.bucket.url, "backup_key": "sesame", "rate": "0"}
        self.config.write_text(json.dumps({"data": str(p.dir), "offsite": offsite}))
        return p

    def replace_server(self, **options):
        """Starts a server with an empty store, which the worker joins with a new key."""
        self.p, self.worker_key = self.new_server("second", **options), None
        self.start()
        self.await_node(self.node.id)
        self.restart_worker()

    # ---- time ----

    def now(self):
        return time.time() + self.skew_s

    def clock(self):
        return payments.clock_at(0) | {"SKEW_S": str(self.skew_s)}

    def set_clock(self, moment):
        """The server must be stopped."""
        self.skew_s = int(moment - time.time())
        self.providers.chain.offset = self.skew_s

    def start(self):
        self.p.up_env = self.p.env(key=False, **self.clock(), **self.p.secrets)
        self.p.start()

    def stop(self):
        if self.p.process:
            self.p.stop()

    def move_to(self, day):
        self.stop()
        self.set_clock(payments.noon(day))
        self.start()
        self.cli("clock", "confirm", "--force")

    # ---- nodes ----

    def await_node(self, node_id):
        until(lambda: self.p.ask("GET", f"/v1/peers/{node_id}").json.get("up"), "the node is up")

    def restart_worker(self):
        if self.worker:
            self.worker.kill()
        self.worker_key = self.worker_key or self.p.owner_key("ops", "worker")
        self.worker = Worker(self.home / "worker", [self.p.url], self.worker_key, [self.remote_node.url],
                             env=self.clock()).start()
        self.test.addCleanup(self.worker.kill)
        self.await_node(servers.peer_id("remote"))

    def replace_node(self):
        """The new node is empty, and has another address and id."""
        old = self.node
        old.tool.stop()
        (self.node, _), dns = start_dht(self.home / "new", 2, self.test.addCleanup)
        dns.links = self.dns.links
        self.p.command[self.p.command.index(old.url)] = self.node.url

    # ---- the API ----

    def run(self, *args, owner=None, **more):
        """The rows that a command prints."""
        out = self.cli(*args, "--json", *(("--owner", owner) if owner else ()), **more).stdout
        return [json.loads(line) for line in out.splitlines()]

    def cli(self, *args, **more):
        return self.p.cli(*map(str, args), **self.clock(), **more)

    def offline(self, *args, **more):
        return self.cli(*args, "--config", self.config, key=False, PINFOLD_SERVER=None, **more)

    def get(self, path, owner=None, **query):
        return self.p.ask("GET", path, headers={"Pinfold-Owner": owner} if owner else {}, **query).json

    def post(self, path, body=None, key=None):
        reply = self.p.ask("POST", path, body, key)
        self.test.assertLess(reply.status, 300, reply.body)
        return reply.json

    def status(self, method, path, key, body=None):
        return self.p.ask(method, path, body, key).status

    def add(self, owner, name, *more, size=1000):
        """Uploads random bytes.  Returns the pin, with those bytes as `data`."""
        (path := self.home / "upload").write_bytes(data := os.urandom(size))
        [pin] = self.run("add", path, "--name", name, "--wait", "--cid-version", "1", "--copies", 1, *more, owner=owner)
        return pin | {"data": data}

    def pins(self, owner, **query):
        return self.get("/v1/pins", owner, **query)["pins"]

    def content(self, owner, pin_id):
        reply = self.p.ask("GET", f"/v1/pins/{pin_id}/content", headers={"Pinfold-Owner": owner})
        return reply.body if reply.status == 200 else None

    def visit(self, path, host="gw.test"):
        """The page that the gateway serves, or else its status."""
        reply = servers.ask(self.gateway_port, "GET", path, None, {"Host": host})
        return reply.body if reply.status == 200 else reply.status

    def publish(self, owner, label, text, *more, **how):
        (folder := self.home / "site").mkdir(exist_ok=True)
        (folder / "index.html").write_text(text)
        return self.run("publish", folder, "--name", label, "--copies", 1, *more, owner=owner, **how)

    def in_bucket(self, cid):
        return any(f"/content/{cid}/" in key for key in self.bucket.keys())

    # ---- the manual ----

    def paste(self, page, heading, block=0, replace=(), may_fail=(), **variables):
        """Runs a block of the manual in a shell, line by line.  It plays systemd, and answers each question with yes.
        Returns what was printed."""
        paths = {"/var/lib/pinfold": self.p.dir, "/etc/pinfold/config.json": self.config, "~/.pinfold": self.p.dir}
        env = self.p.env(**self.clock(), **variables)
        env["PATH"] = f"{os.path.dirname(servers.PROGRAM)}:{env['PATH']}"
        printed = ""
        servers.say(f"pasting block {block} of '{heading}'")
        for line in map(str.strip, manual_blocks(page, heading, "sh")[block].splitlines()):
            for old, new in (*dict(replace).items(), *paths.items()):
                line = line.replace(old, str(new))
            if action := re.match(r"systemctl (start|stop) pinfold", line):
                getattr(self, action[1])()
                continue
            own = {name: value for name, value in env.items() if name not in ("PINFOLD_SERVER", "PINFOLD_KEY")}
            done = subprocess.run(["bash", "-ec", line.replace("pinfold resume", "pinfold resume --yes")],
                                  env=own if re.search("--data|--config", line) else env, cwd=self.home, text=True,
                                  stdin=subprocess.DEVNULL, capture_output=True, timeout=servers.PATIENCE, check=False)
            printed += done.stdout + done.stderr
            if not any(words in line for words in may_fail):
                self.test.assertEqual(done.returncode, 0, f"{line}\n{printed}")
        return printed

    def add_options(self, **options):
        self.p.command += flags(options)
