"""Pastes "From nothing to a cluster" on real Cassandra, Kubo, HAProxy and Prometheus.

Each machine is a directory with ports of its own.
A stand-in for systemctl asks the test to run the command of the shipped unit.
"""

import json
import os
import re
import shlex
import shutil
import subprocess

import servers
from manual_examples import examples
from servers import ROOT, Story, end_process, free_port, until

PAGE = "operating/production-cluster.md"
PRELUDE = """
sudo() { "$@"; }
install() { local words="$*"; command install ${words/-g pinfold/}; }
systemctl() { [ "$1" = disable ] || echo "${*: -1}" >> units; }
"""


class Machine:
    def __init__(self, story, name, **changes):
        self.story, self.dir = story, story.dir / name
        (self.dir / "etc").mkdir(parents=True)
        paths = {"/etc/pinfold": str(self.dir / "etc"), "/var/lib/pinfold": str(self.dir / "data")}
        self.changes = paths | changes | story.names
        self.exports = ""

    def here(self, text):
        for old, new in self.changes.items():
            text = text.replace(old, new)
        return text

    def save(self, name, text):
        (self.dir / "etc" / name).write_text(self.here(text))

    def receive(self, other, *names):
        for name in names:
            shutil.copy(other.dir / name, self.dir)

    def paste(self, block):
        """Returns the output, and the units that the block has started."""
        block, units = self.here(block), self.dir / "units"
        units.write_text("")
        done = subprocess.run(
            ["bash", "-euo", "pipefail", "-c", PRELUDE + self.exports + block],
            cwd=self.dir,
            env=self.story.env,
            capture_output=True,
            text=True,
            timeout=300,
            check=False,
        )
        self.story.assertEqual(done.returncode, 0, block + done.stdout + done.stderr)
        self.exports += "".join(re.findall(r"^export .*\n", block, re.M))
        self.units = units.read_text().split()
        return done.stdout

    def run(self, *command):
        with open(self.dir / "log", "ab") as log:
            process = subprocess.Popen(command, env=self.story.env, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.story.addCleanup(end_process, process)
        return process

    def run_unit(self):
        (name,) = self.units
        command = re.search("^ExecStart=/usr/bin/(.*)", (ROOT / f"deploy/systemd/{name}.service").read_text(), re.M)[1]
        return self.run(*shlex.split(self.here(command)))

    def await_reply(self, url):
        command = ["curl", "-sf", "-o", "/dev/null", "--cacert", self.dir / "ca.crt", self.here(url)]
        until(lambda: subprocess.run(command, env=self.story.env, check=False).returncode == 0, f"{url} answers")


class Page(Story):
    def setUp(self):
        cassandra = servers.Cassandra(self.dir, 1)
        self.addCleanup(cassandra.stop)
        self.kubos = servers.Kubos(self.dir, 3).nodes
        self.env = servers.Pinfold(self.dir).env(
            key=False, PINFOLD_SERVER=None, PATH=f"{os.path.dirname(servers.PROGRAM)}:{os.environ['PATH']}"
        )
        self.front = f"127.0.0.1:{free_port()}"
        self.names = {f"node{n}.example.org:9480": f"127.0.0.1:{free_port()}" for n in (1, 2)}
        self.names |= {f"storage{n}.example.org:9481": f"127.0.0.1:{free_port()}" for n in (1, 2, 3)}
        self.names |= {f"db{n}.example.org": cassandra.hosts[0] for n in (1, 2, 3)}
        self.names |= {"DNS:node1.example.org": "IP:127.0.0.1", "https://pinfold.example.org": f"https://{self.front}"}
        self.names |= {"DNS:pinfold.example.org": "DNS:pins.test", "localhost:9093": f"127.0.0.1:{free_port()}"}
        self.shell, self.json = iter(examples(PAGE, "sh")), iter(examples(PAGE, "json"))

    def set_up_servers(self):
        first, second = (
            Machine(self, f"node{n}", **{"0.0.0.0:9480": self.names[f"node{n}.example.org:9480"]}) for n in (1, 2)
        )
        first.paste(next(self.shell))  # the database
        first.paste(next(self.shell))  # the certificate
        second.receive(first, "server.crt", "server.key", "ca.crt")
        config, start, self.servers = next(self.json), next(self.shell), []
        for machine in first, second:
            machine.save("config.json", config.replace("node1", machine.dir.name))
            machine.paste(start)
            self.servers.append(machine.run_unit())
            machine.await_reply(f"https://{machine.dir.name}.example.org:9480/readyz")
        self.assertEqual(len(re.findall(r"^https://\S+ +32\b", first.paste(next(self.shell)), re.M)), 2)
        return first

    def set_up_workers(self, admin):
        make_key, config, start = next(self.shell), next(self.json), next(self.shell)
        for n, kubo in enumerate(self.kubos, 1):
            changes = {"http://127.0.0.1:5001": kubo.url, "0.0.0.0:9481": self.names[f"storage{n}.example.org:9481"]}
            machine = Machine(self, f"storage{n}", **changes)
            admin.paste(make_key)
            machine.receive(admin, "worker.key", "ca.crt")
            machine.save("worker.json", config)
            machine.paste(start)
            machine.run_unit()
        until(lambda: "3 of 3 up" in admin.paste("pinfold status"), "the nodes are up")

    def set_up_balancer(self, admin):
        machine = Machine(self, "balancer", **{"bind :443": f"bind {self.front}"})
        machine.receive(admin, "server.crt", "server.key", "ca.crt")
        lines = (ROOT / "deploy/haproxy/haproxy.cfg").read_text().splitlines(keepends=True)
        self.assertIn("last three lines", (ROOT / "docs" / PAGE).read_text())
        lines[-3:] = (line.replace("pinfold.example.org", "pins.test") for line in lines[-3:])
        machine.save("haproxy.cfg", "".join(lines))
        machine.paste(next(self.shell))
        self.assertEqual(machine.units, ["haproxy"])
        machine.run("/usr/sbin/haproxy", "-db", "-f", machine.dir / "etc/haproxy.cfg")
        machine.await_reply("https://pinfold.example.org/readyz")
        self.assertRegex(admin.paste(next(self.shell)), r"copies +2\b")

    def set_up_prometheus(self, admin):
        machine, port = Machine(self, "prometheus"), free_port()
        admin.paste(next(self.shell))
        machine.receive(admin, "pinfold.key", "ca.crt")
        for name in "rules.yml", "alerts.yml":
            shutil.copy(ROOT / "deploy/prometheus" / name, machine.dir)
        (config,) = examples(PAGE, "yaml")
        (machine.dir / "prometheus.yml").write_text(machine.here(config))
        machine.run(
            "prometheus",
            f"--config.file={machine.dir}/prometheus.yml",
            f"--storage.tsdb.path={machine.dir}/data",
            f"--web.listen-address=127.0.0.1:{port}",
        )
        machine.await_reply(f"http://127.0.0.1:{port}/-/ready")
        return lambda: servers.ask(port, "GET", "/api/v1/query?query=up==1").json["data"]["result"]

    def test_every_block_in_order(self):
        admin = self.set_up_servers()
        self.set_up_workers(admin)
        self.set_up_balancer(admin)
        scraped = self.set_up_prometheus(admin)
        self.assertIn("stripe", admin.paste(next(self.shell)))
        self.assertEqual([*self.shell, *self.json], [])
        until(lambda: len(scraped()) == 5, "Prometheus scrapes every process")

        self.servers[0].kill()
        admin.await_reply("https://pinfold.example.org/readyz")
        added = admin.paste("echo after > after.txt; pinfold add after.txt --wait --json")
        self.assertEqual(json.loads(added)["status"], "pinned")


if __name__ == "__main__":
    servers.main()
