"""The cases that each released store with documents must pass, whether it was upgraded or moved."""

import datetime
import errno
import json

import history
import released
import standardwebhooks
from identity import records, totp
from payments import Receiver, ask, await_payment, invoice_of, noon, restart_at
from released import SECOND
from servers import cid_of, until


class Documents:
    """For a class with `store`, stored_kinds() and load(), which gives a server on a fresh copy of the store."""

    release = SECOND
    audit_records_above, audit_horizon = 50, "^2025-"
    kinds_of_this_store = set()
    replay_reason = "the nonce was used before"
    unmetered_s = 0  # at most, while the pins moved to this store

    def setUp(self):
        self.state = self.release.state(self.store)
        self.acme = self.state["keys"]["acme"]
        self.p = self.load(self.dir / self._testMethodName)
        self.addCleanup(self.p.kill)

    def recorded(self, owner, path):
        calls = self.release.recorded(self.store)
        [reply] = [c["reply"] for c in calls if c["headers"] == {"Pinfold-Owner": owner} and c["path"] == path]
        return reply

    def test_the_replies_are_the_same_and_the_audit_chains_verify(self):
        self.assertEqual(set(self.stored_kinds()), history.KINDS[self.release.commit] | self.kinds_of_this_store)
        p = self.p.start()
        self.release.assert_same_replies(self, p, self.store)
        old = len(records(p, "--since", "2026-09-01T00:00:00Z"))
        self.assertGreater(old, self.audit_records_above)
        p.pin(cid_of("new"))
        report = json.loads(p.cli("audit", "verify", "--json").stdout)
        self.assertEqual(report["problems"], [])
        self.assertGreater(report["records"], old)
        self.assertRegex(report["expired_before"], self.audit_horizon)

        p.stop()
        (p.dir.parent / "secrets.json").write_text(json.dumps(self.state["secrets"] | {"audit_key_1": "b" * 32}))
        verified = restart_at(p, released.now(p) + 1).cli("audit", "verify", code=1)
        self.assertIn("a checkpoint was changed", verified.stdout)

    def test_credentials_and_policies_still_apply(self):
        p = self.p.start()
        redeemed = [p.ask("POST", "/v1/auth/redeem", {"token": self.state["link"]}, key="") for _ in range(2)]
        self.assertEqual([reply.status for reply in redeemed], [201, 401])
        replayed = p.ask("POST", "/v1/auth/login", self.state["used_proof"], key="")
        self.assertEqual(replayed.status, 401)
        self.assertEqual(records(p, "--denied")[-1]["reason"], self.replay_reason)

        for token in self.state["sessions"]:
            p.pin(cid_of("by a session"), token, replicas=1)
        self.assertEqual(p.ask("POST", "/v1/pins", {"cid": cid_of("wide"), "replicas": 3}, self.acme).status, 403)
        self.assertEqual(p.ask("DELETE", f"/v1/pins/{self.state['held_pin']}", key=self.acme).status, 403)
        self.assertEqual(p.ask("POST", "/v1/pins", {"cid": cid_of("denied")}).status, 403)
        refused = p.ask("POST", "/v1/pins", {"cid": cid_of("debt")}, p.owner_key("debtor"))
        self.assertEqual(refused.status, 409)
        self.assertIn("invoice", refused.json["detail"])

        for user in self.state["totp"]:  # enrolled before and after the operator added secrets
            self.assertEqual(p.ask("POST", "/v1/sessions", key=user["key"]).json["code"], "step_up_required")
            codes = (totp(user["secret"], 1, released.now(p)), user["unused_code"], user["used_code"])
            statuses = [p.ask("POST", "/v1/sessions", {"code": code}, user["key"]).status for code in codes]
            self.assertEqual(statuses, [201, 201, 401])

    def test_a_node_stays_bound_to_its_worker(self):
        p, kubo = self.p.start(), self.fake("--id", history.REMOTE_PEER)
        stranger = history.start_worker(p, "stranger", p.owner_key("ops", "worker"), kubo)
        self.addCleanup(stranger.kill)
        until(lambda: "node unbind" in stranger.log.read_text(), "another key is refused")
        stranger.kill()
        self.addCleanup(history.start_worker(p, "worker", self.state["worker_key"], kubo).kill)
        until(lambda: p.ask("GET", f"/v1/peers/{history.REMOTE_PEER}").json["up"], "the old key is accepted")


class Later(Documents):
    """These tests move the clock forward, which the class does for its database with move_database()."""

    def start_at(self, moment):
        self.move_database(moment)
        restart_at(self.p, moment)

    def receiver(self):
        """False while a concurrent test has the address."""
        try:
            return Receiver(self, (history.RECEIVER_HOST, history.RECEIVER_PORTS[self.store]))
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                raise
            return False

    def test_a_queued_webhook_is_delivered_with_the_old_secret(self):
        p, hook = self.p, self.state["webhook"]
        receiver = until(self.receiver, "the webhook's address is free")
        self.addCleanup(p.kill)  # before the address is released
        history.connect_providers(self, p)
        p.command += ["--origins-allow", f"{history.RECEIVER_HOST}/32"]
        self.start_at(self.state["time"] + 2 * 3600)
        until(lambda: ask(p, "webhook", "log", hook["id"])[-1]["result"] == "delivered", "it is delivered")
        [(headers, body, _)] = receiver.requests
        self.assertEqual(headers["webhook-id"], hook["undelivered"])
        self.assertEqual(json.loads(body)["data"]["cid"], cid_of("undelivered"))
        sent_at = datetime.datetime.fromtimestamp(int(headers["webhook-timestamp"]), datetime.UTC)
        signature = standardwebhooks.Webhook(hook["secret"]).sign(hook["undelivered"], sent_at, body.decode())
        self.assertEqual(headers["webhook-signature"], signature)

    def test_a_transfer_and_a_stripe_customer_are_remembered(self):
        p, unpaid = self.p, self.state["unpaid_on_chain"]
        chain, stripe = history.connect_providers(self, p)
        chain.amounts += [unpaid["amount"]] * 2  # the first has paid another invoice
        self.start_at(self.state["time"] + 3600)
        paid = await_payment(lambda: invoice_of(p, unpaid["owner"], unpaid["number"]), "paid")
        self.assertEqual(paid["payment"]["transaction"], chain.log(102)["transactionHash"])

        p.cli("price", "set", "stripe-USD", "--currency", "USD", "--rate", "0", "--minimum", "900000",
              "--provider", "stripe")
        number = ask(p, "invoice", "issue", owner="card")[0]["number"]
        await_payment(lambda: invoice_of(p, "card", number), "open")
        self.assertEqual((stripe.customers, [sent["customer"] for sent in stripe.sent]), ({}, ["cus_0"]))

    def test_the_next_month_is_metered_and_invoiced_once(self):
        p = self.p
        history.connect_providers(self, p)
        self.start_at(noon("2026-12-01"))
        p.cli("clock", "confirm", "--force")
        for owner in ("alice", "bob"):
            old = self.recorded(owner, "/v1/invoices")["invoices"]
            until(lambda owner=owner, old=old: len(ask(p, "invoice", "ls", owner=owner)) > len(old), "it is invoiced")
            *kept, new = ask(p, "invoice", "ls", owner=owner)
            self.assertEqual(list(released.differences(old, kept, owner)), [])
            size = int(self.recorded(owner, "/v1/usage/check")["metered_bytes"])
            self.assertGreater(size, 1)
            [line] = invoice_of(p, owner, new["number"])["lines"]
            used, rest = line["arithmetic"].split(" ", 1)
            self.assertEqual(rest, "byte-seconds x 0.5 / (2^30 x 2592000)")
            self.assertIn(size * 30 * 86400 - int(used), range(size * self.unmetered_s + 1))

            # The stored daily totals and those computed from the stored events agree.
            ask(p, "usage", "recompute", owner=owner)
            days = p.ask("GET", history.DAILY_USAGE, headers={"Pinfold-Owner": owner}).json
            self.assertEqual(list(released.differences(self.recorded(owner, history.DAILY_USAGE), days, owner)), [])
