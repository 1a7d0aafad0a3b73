"""Runs Pinfold's commands and servers against a database, which is simulated or real."""

import json
import re
import subprocess

import servers

SUPERUSER = "cassandra"
PASSWORD = "cassandra"  # of every role


def manual_blocks(page, heading, language):
    """The code blocks between a heading of docs/operating/ and the next heading."""
    text = (servers.ROOT / "docs/operating" / page).read_text()
    section = re.split(r"\n#{2,} ", text.split(f"# {heading}\n")[1])[0]
    return re.findall(rf"^ *```{language}\n(.*?)^ *```", section, re.S | re.M)


def attention(p):
    """The message of each item, by its code."""
    return {item["code"]: item["message"] for item in p.ask("GET", "/v1/attention").json["items"]}


class DatabaseUser(servers.Story):
    """A subclass sets `hosts` and `port`, and `user` if the database asks for a password."""

    hosts, port, user, keyspace = ["127.0.0.1"], 9042, None, "ipfs_pins"

    def simulate(self, *args, nodes=3, shards=2):
        self.scylla = servers.FakeScylla("--nodes", nodes, "--replicas", nodes, "--shards", shards, *args)
        self.addCleanup(self.scylla.stop)
        self.port = self.scylla.port
        return self.scylla

    def store_env(self, user=None, **options):
        """The variables that name the store. `options` are those of store.scylla."""
        options = {"hosts": ",".join(self.hosts), "port": self.port, "keyspace": self.keyspace} | options
        if user or self.user:
            options |= {"username": user or self.user, "password": PASSWORD, "password_without_tls": "true"}
        env = {f"PINFOLD_STORE_SCYLLA_{name.upper()}": str(value) for name, value in options.items()}
        return env | {"PINFOLD_STORE_KIND": "scylla"}

    def command(self, *args, code=0, **options):
        """Everything that a command prints."""
        home = self.dir / self._testMethodName
        env = {"HOME": str(home), "PINFOLD_DATA": str(home / "cli"), "PINFOLD_SERVER": "http://127.0.0.1:1"}
        run = subprocess.run(
            [servers.PROGRAM, *args], env=env | self.store_env(**options), capture_output=True, text=True, timeout=900
        )
        self.assertEqual(run.returncode, code, f"{args}: {run.stdout}{run.stderr}")
        return run.stdout + run.stderr

    def cql(self, statement):
        """The rows of a statement of the superuser."""
        printed = self.command("cql", "--json", statement, user=self.user and SUPERUSER)
        return [json.loads(line) for line in printed.splitlines() if line.startswith("{")]

    def cluster_check(self, code=0, **options):
        """The lines of `cql check`, by the name of the check."""
        printed = self.command("cql", "check", "--json", code=code, **options)
        lines = [json.loads(line) for line in printed.splitlines() if line.startswith("{")]
        return {line["check"]: line for line in lines}

    def server(self, name="server", kubo=None, **options):
        """A `pinfold up` that is not started yet."""
        p = servers.Pinfold(self.dir / self._testMethodName / name, [(kubo or self.fake()).url])
        p.up_env = p.env(key=False) | self.store_env(**options)
        self.addCleanup(p.kill)
        return p

    def refused_start(self, **options):
        """The log of a server that exits with 1."""
        p = self.server("refused", **options)
        p.log.unlink(missing_ok=True)
        self.assertEqual(p.start(wait=False).process.wait(servers.PATIENCE), 1, p.tail())
        return p.tail()
