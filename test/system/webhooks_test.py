#!/usr/bin/env python3
"""Outgoing webhooks, verified by the Standard Webhooks library."""

import servers
import standardwebhooks
from payments import Receiver, ask, issue, server
from servers import cid_of, stays, until


class Webhooks(servers.Story):
    def test_events_are_signed_and_reach_only_their_owner(self):
        kubo = self.fake()
        p = server(self, [kubo.url], worker_retry_min="100ms", worker_retry_max="100ms", webhooks_expiring="1h").start()
        mine, rivals, everything = Receiver(self), Receiver(self), Receiver(self)
        [hook] = ask(p, "webhook", "add", mine.url)
        [other] = ask(p, "webhook", "add", rivals.url, owner="rival")
        p.cli("webhook", "add", everything.url, "--all-owners", "--events", "invoice.paid,pin.failed")
        key = p.owner_key("acme")
        pin = p.pin(cid_of("a"), key, name='<b>"é"', ttl="2h")
        until(lambda: mine.types() == ["pin.pinned"], "it is pinned")
        stays(lambda: len(mine.requests) == 1, "it is not about to expire", 1)
        p.kill()
        p.command += ["--webhooks-expiring", "3h"]
        p.start()
        kubo.fault("fail", on="pin/add", text="broken")
        p.pin(cid_of("b"), key)
        ask(p, "invoice", "mark-paid", issue(p, "acme", "manual")()["number"])
        expected = {"pin.pinned", "pin.expiring", "pin.failed", "invoice.issued", "invoice.paid"}
        until(lambda: set(mine.types()) == expected, "all events have arrived")
        until(lambda: set(everything.types()) == {"invoice.paid", "pin.failed"}, "the operator has the chosen ones")
        self.assertEqual(rivals.requests, [])
        payloads = [
            standardwebhooks.Webhook(hook["secret"]).verify(body, headers) for headers, body, _ in mine.requests
        ]
        self.assertLessEqual(
            {"id": pin, "cid": cid_of("a"), "owner": "acme", "name": '<b>"é"'}.items(), payloads[0]["data"].items()
        )
        with self.assertRaises(standardwebhooks.WebhookVerificationError):
            standardwebhooks.Webhook(other["secret"]).verify(mine.requests[0][1], mine.requests[0][0])

        self.assertEqual([sorted(h) for h in ask(p, "webhook", "ls")], [["created", "events", "id", "owner", "url"]])
        for verb in ("test", "log", "rm"):
            p.cli("webhook", verb, hook["id"], "--owner", "rival", code=1)
        p.cli("role", "add", "key:" + key.split("_")[2], "owner-admin", "--owner", "acme")
        until(lambda: p.ask("GET", "/v1/webhooks", key=key).status == 200, "the role applies")
        self.assertEqual(p.ask("POST", "/v1/webhooks", {"url": mine.url}, key, all_owners="true").status, 403)
        ask(p, "webhook", "rm", hook["id"])
        self.assertEqual(ask(p, "webhook", "ls"), [])

    def test_delivery_survives_failures_and_a_kill_and_can_be_replayed(self):
        p, receiver = server(self).start(), Receiver(self)
        hook = ask(p, "webhook", "add", receiver.url)[0]["id"]
        receiver.status = 500
        self.assertIn("500", p.cli("webhook", "test", hook, "--owner", "acme", code=1).stdout)
        receiver.status = None
        until(lambda: "error" in ask(p, "webhook", "log", hook)[-1], "an attempt got no reply")
        p.kill()
        receiver.status = 204
        p.start()
        log = until(
            lambda: (log := ask(p, "webhook", "log", hook))[-1]["result"] == "delivered" and log, "it is delivered"
        )
        self.assertEqual({entry["result"] for entry in log[:-1]}, {"retrying"})
        self.assertEqual({headers["webhook-id"] for headers, _, _ in receiver.requests}, {log[0]["id"]})

        for selection in ([log[0]["id"]], ["--since", "1h"]):
            before = len(receiver.requests)
            self.assertEqual(ask(p, "webhook", "replay", hook, *selection), [{"queued": 1}])
            until(lambda before=before: len(receiver.requests) == before + 1, "it arrives again")
            self.assertEqual(receiver.requests[-1][1], receiver.requests[0][1])
        self.assertIn("no message", p.cli("webhook", "replay", hook, "msg_0", "--owner", "acme", code=1).stderr)
        self.assertEqual(ask(p, "webhook", "test", hook)[0]["result"], "delivered")

    def test_private_addresses_are_refused_also_behind_a_name(self):
        p, receiver = server(self, origins_allow="192.0.2.0/24").start(), Receiver(self)
        for url, why in (
            (receiver.url, "127.0.0.1"),
            ("file:///dev/null", "http or https"),
            ("http://", "http or https"),
        ):
            self.assertIn(why, p.cli("webhook", "add", url, code=1).stderr)
        by_name = receiver.url.replace("127.0.0.1", "localhost")
        self.assertIn("unknown event", p.cli("webhook", "add", by_name, "--events", "pins", code=1).stderr)
        hook = ask(p, "webhook", "add", by_name)[0]["id"]
        self.assertIn("not a public address", p.cli("webhook", "test", hook, "--owner", "acme", code=1).stdout)
        self.assertEqual(receiver.requests, [])


if __name__ == "__main__":
    servers.main()
