"""A failure of each outside system is an item with that system's reason, on every server (rule R19).

attention_test.py has the mail server, webhook receivers and a payment provider over HTTP.
"""

import json
import re

import servers
from attention import items
from distributed import Member, Nats, Worker, two_servers
from identity import Issuer
from payments import PAYER, JsonServer, Providers, ask, await_payment, issue, server
from servers import until


class Switch(JsonServer):
    """Gives one reply to every request."""

    def __init__(self, test, body):
        self.reply = self.good = (200, body)
        super().__init__(test)

    def handle(self, method, path, headers, body):
        return self.reply


def await_item(p, code, pattern):
    until(lambda: re.search(pattern, json.dumps(items(p).get(code))), f"{code} says {pattern}")


def await_end(p):
    until(lambda: not items(p), "nothing needs attention")


class Outside(servers.Story):
    def test_stripe(self):
        providers = Providers(self)
        p = providers.server(None).start()
        providers.stripe.handle = lambda *_: (401, {"error": {"message": "Expired API Key provided"}})
        ask(p, "account", "set", "--email", "a@example.org")
        issue(p, "acme", "stripe")
        await_item(p, "invoices_failing", "Expired API Key|401")
        del providers.stripe.handle
        await_end(p)

    def test_a_chain(self):
        providers = Providers(self)
        providers.chain.down = True
        p = providers.server(None).start()
        await_item(p, "jobs_failing", "connection to the EVM node.*503")
        providers.chain.down = False
        ask(p, "account", "set", "--payer", PAYER)
        await_payment(issue(p, "acme", "evm", "USDC"), "open")
        await_end(p)
        providers.chain.down = True
        await_item(p, "jobs_failing", "scan for payments.*503")
        providers.chain.down = False
        await_end(p)

    def test_a_provider_over_grpc(self):
        p = server(self, billing_external_grpc_url=f"http://127.0.0.1:{servers.free_port()}").start()
        issue(p, "acme", "grpc")
        await_item(p, "invoices_failing", "refused")

    def test_the_identity_provider(self):
        issuer = Issuer(self.dir)
        waits = {"auth_oidc_refresh": "1s", "auth_oidc_cooldown": "1s"}
        p = server(self, auth_oidc_issuer=issuer.url, auth_oidc_audience="pinfold", **waits).start()
        await_end(p)
        issuer.stop()
        await_item(p, "jobs_failing", f"key refresh of issuer {issuer.url}.*connect")

    def test_opa(self):
        opa = Switch(self, {"result": True})
        p = server(self, auth_opa_url=opa.url).start()
        opa.reply = (500, {})
        self.assertEqual([p.ask("GET", "/v1/pins").status for _ in range(3)], [503] * 3)
        until(lambda: re.search("attention=jobs_failing .*OPA query: .*500", p.log.read_text()), "it is logged")
        opa.reply = opa.good
        await_end(p)

    def test_vault(self):
        secret = {"data": {"data": {"pepper_1": "1" * 32}, "metadata": {}}, "auth": {"lease_duration": 3600}}
        vault, token = Switch(self, secret), self.dir / "token"
        token.write_text("token\n")
        options = {"auth_vault_url": f"{vault.url}/v1/secret/data/pinfold", "auth_vault_token_file": str(token)}
        p = server(self, auth_secrets_refresh="1s", **options).start()
        vault.reply = (503, {"errors": ["Vault is sealed"]})
        await_item(p, "jobs_failing", "reload of secrets.*503")
        vault.reply = vault.good
        await_end(p)

    def test_nats_from_a_server_and_a_worker(self):
        nats = Nats(self.dir)
        self.addCleanup(nats.stop)
        p = server(self, nats=nats.urls[0]).start()
        node = self.fake("--id", servers.peer_id("remote"))
        worker = Worker(self.dir / "worker", [p.url], p.owner_key("ops", "worker"), [node.url], nats.urls).start()
        self.addCleanup(worker.stop)
        nats.run("kill", 1)
        await_item(p, "jobs_failing", '"connection to NATS", "detail": "worker on ')
        await_item(p, "jobs_failing", '"connection to NATS", "detail": "(?!worker)')
        nats.run("boot", 1)
        await_end(p)

    def test_every_server_shows_the_failures_of_other_processes(self):
        scylla, node = servers.FakeScylla("--nodes", 1, "--replicas", 1), self.fake()
        self.addCleanup(scylla.stop)
        first, second, _ = processes = two_servers(self.dir, [node], scylla)
        for process in processes:
            self.addCleanup(process.stop)
        node.fault("fail", on="repo/gc", text="odd-error")
        until(lambda: "foreign_pins" in second.peers()[0], "the second server knows the worker")
        self.assertIn("odd-error", second.cli("peer", "gc", "1", "--wait", code=1).stderr)
        expired, _ = servers.self_signed(self.dir, expired=True)
        where = {"scylla_hosts": "127.0.0.1", "scylla_port": scylla.port}
        third = Member(self.dir / "third", first, auth_ca_file=expired, **where).start()
        for p in (first, second, third):
            await_item(p, "node_jobs_failing", "odd-error")
            await_item(p, "certificates_expired", '"1 certificate.*auth.ca_file expired')
        third.stop()
        self.assertNotIn("certificates_expired", items(first))


if __name__ == "__main__":
    servers.main()
