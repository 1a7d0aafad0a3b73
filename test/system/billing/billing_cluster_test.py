#!/usr/bin/env python3
"""Billing on the cluster store, with two servers.

usage: billing_cluster_test.py TwoServers|Mail|Removal
"""

import concurrent.futures
import time

import debt_removal
import servers
from payments import ask, await_payment, noon
from servers import stays, until
from shop import MailShop, Shop

REPLICATION = "{'class': 'NetworkTopologyStrategy', 'replication_factor': 1}"


class OnCluster(Shop):
    def start(self, day="2031-01-31", **options):
        self.database = servers.FakeScylla("--nodes", 1, "--replicas", 1)
        self.addCleanup(self.database.stop)
        self.store = {"store": "scylla", "scylla_hosts": "127.0.0.1", "scylla_port": str(self.database.port)}
        return super().start(day, **self.store, scylla_replication=REPLICATION, **options)

    def move_to(self, day):
        if self.p.process and self.p.process.poll() is None:
            self.p.stop()
        if str(day) == str(getattr(self, "day", None)):
            # Setting the clock back to noon would let earlier writes win over later ones.
            self.p.start()
            return
        self.database.order(f"clock {int(noon(day) - time.time())}")
        super().move_to(day)

    def start_two(self):
        """Both are `pinfold cluster`, and both do the billing."""
        one = self.start()
        one.stop()
        kubo = one.command.index("--kubo")
        one.command[kubo : kubo + 2], one.command[1] = [], "cluster"
        two = servers.Pinfold(one.dir.parent / "two")
        two.command, two.secrets = [*two.command[:1], "cluster", *two.command[2:6], *one.command[6:]], one.secrets
        self.addCleanup(two.kill)
        two.dir.mkdir(parents=True, mode=0o700)
        (two.dir / "admin.key").touch(0o600)
        (two.dir / "admin.key").write_text(one.key)
        self.move_to(self.day)
        two.up_env = one.up_env
        return one, two.start()


class TwoServers(OnCluster):
    def test_serials_have_no_gaps_and_each_payment_counts_once(self):
        both, owners = self.start_two(), [f"owner-{n}" for n in range(6)]
        self.price(10, "stripe")
        for owner in owners:
            ask(self.p, "account", "set", "--email", "a@example.org", "--tax-rate", "19", owner=owner)

        def post(path, body=None):
            """Sends the same call for each owner to both servers at once."""
            with concurrent.futures.ThreadPoolExecutor(12) as pool:
                calls = [(p.ask, "POST", path, body, None, {"Pinfold-Owner": o}) for o in owners for p in both]
                return sorted(reply.result().status for reply in [pool.submit(*call) for call in calls])

        def invoices():
            return self.p.ask("GET", "/v1/invoices", all_owners="true").json["invoices"]

        self.assertEqual(post("/v1/invoices"), [200] * 6 + [400] * 6)
        self.assertEqual(sorted(invoice["serial"] for invoice in invoices()), [1, 2, 3, 4, 5, 6])
        until(lambda: {i.get("payment", {}).get("status") for i in invoices()} == {"open"}, "all were sent")
        self.assertEqual((len(self.stripe.customers), len(self.stripe.invoices)), (6, 6))
        self.assertEqual(post("/v1/invoices/2031-01-001/mark-paid", {"amount": "1", "reference": "r"}), [200] * 12)
        until(lambda: {i["amount_remaining"] for i in self.stripe.sent} == {1090}, "Stripe asks only for the rest")
        for theirs in self.stripe.sent:
            self.stripe.pay(theirs)
        until(lambda: {invoice["status"] for invoice in invoices()} == {"paid"}, "all are paid")
        self.assertEqual({invoice["paid"] for invoice in invoices()}, {"11.90"})

        self.p.cli("price", "set", "coin", "--currency", "USDC", "--rate", "0", "--minimum", "310", "--provider", "evm")
        self.p.cli("price", "assign", "coin", "--owner", "wallet")
        on_chain = self.issue(10, owner="wallet")
        await_payment(on_chain, "open")
        for amount in (4, 7):
            self.chain.transfer(amount * 10**6, blocks=3)
        self.await_status(on_chain, "paid")
        stays(lambda: self.chain.mine(1) or on_chain()["paid"] == "11.00", "each transfer counts once", 1)


class Mail(OnCluster, MailShop):
    def test_two_servers_send_each_mail_once_and_both_report_a_refusal(self):
        both = self.start_two()
        for owner in ("slow", "quick", "relay"):
            self.issue_to(f"{owner}@example.org", owner)
        for p in both:
            until(lambda p=p: b"550 relay not permitted" in p.ask("GET", "/v1/attention").body, "it is reported")
        until(lambda: sum(attempt["result"] == "delivered" for attempt in self.log()) >= 2, "the others are sent")
        self.assertCountEqual([mail["To"] for mail in self.smtp.messages()], ["slow@example.org", "quick@example.org"])


class Removal(debt_removal.RemovalCases, OnCluster):
    """The tests of the embedded store, with a database whose clock follows the server's."""


if __name__ == "__main__":
    servers.main()
