"""What the tests for application developers share: a server with a gateway, and a new owner for each test."""

import subprocess

import servers
from uploads import FILE, FORM, form


class Application(servers.Story):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        kubos = servers.Kubos(cls.dir, 1, gateways=True)
        cls.addClassCleanup(kubos.stop)
        cls.node, cls.gateway_port = kubos.nodes[0], servers.free_port()
        cls.gateway = f"http://localhost:{cls.gateway_port}"
        cls.p = servers.Pinfold(cls.dir, [cls.node.url], gateway_listen=f"127.0.0.1:{cls.gateway_port}",
                                gateway_public_url=cls.gateway, webhooks_allow="127.0.0.0/8").start()
        cls.addClassCleanup(cls.p.stop)
        servers.until(lambda: any(peer["up"] for peer in cls.p.peers()), "the node is up")

    def setUp(self):
        super().setUp()
        self.owner, self.home = self._testMethodName[5:45], self.dir / self._testMethodName
        self.key = self.p.cli("key", "create", "--owner", self.owner, "--role", "owner-admin").stdout.strip()
        self.home.mkdir()

    def cli(self, *args, **more):
        return self.p.cli(*map(str, args), PINFOLD_KEY=self.key, **more)

    def own_pins(self):
        return self.p.ask("GET", "/v1/pins", key=self.key).json["pins"]

    def write(self, name, text):
        (self.home / name).parent.mkdir(parents=True, exist_ok=True)
        (self.home / name).write_text(text)
        return self.home / name

    def served(self, url):
        return servers.ask(self.gateway_port, "GET", url.removeprefix(self.gateway)).body

    def start_example(self, name, **env):
        """Returns the process of a server under examples/, once it listens."""
        process = subprocess.Popen(["node", servers.ROOT / "examples" / name], stdout=subprocess.PIPE, text=True,
                                   env=self.p.env(PINFOLD_KEY=self.key, **env))
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        self.assertTrue(process.stdout.readline())
        return process


def post(p, link, **files):
    return p.ask("POST", link, key="", raw=form((name, FILE, data) for name, data in files.items()), headers=FORM)
