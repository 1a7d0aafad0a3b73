#!/usr/bin/env python3
"""Outgoing webhooks, verified by the Standard Webhooks library."""

import json
import socket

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

    def test_a_large_reply_retry_after_and_410_are_obeyed(self):
        p, receiver = server(self).start(), Receiver(self)
        hook = ask(p, "webhook", "add", receiver.url)[0]["id"]

        def attempt(status):
            receiver.status, before = status, len(ask(p, "webhook", "log", hook))
            p.ask("POST", f"/v1/webhooks/{hook}/test", headers={"Pinfold-Owner": "acme"})
            return until(lambda: ask(p, "webhook", "log", hook)[before:], "it was attempted")[0]["result"]

        receiver.reply = "x" * 2**20
        self.assertEqual(attempt(200), "delivered")
        receiver.reply = None
        self.assertEqual(attempt(410), "retrying")
        self.assertTrue(ask(p, "webhook", "ls")[0]["disabled"])
        issue(p, "acme", "manual")
        stays(lambda: len(receiver.requests) == 2, "a disabled webhook gets nothing", 1)
        ask(p, "webhook", "rm", hook)
        hook = ask(p, "webhook", "add", receiver.url, "--events", "pin")[0]["id"]
        receiver.reply_headers = {"Retry-After": "3600"}
        self.assertEqual(attempt(503), "retrying")
        p.stop()
        p.start()
        stays(lambda: len(receiver.requests) == 3, "it waits as long as it was asked to", 1.5)

    def test_the_events_that_a_disabled_webhook_misses_are_kept(self):
        p, receiver = server(self, [self.fake().url]).start(), Receiver(self)
        hook = p.ask("POST", "/v1/webhooks", {"url": receiver.url}, all_owners="true").json["id"]
        receiver.status = 410
        pins = {p.pin(cid_of("first"))}
        until(lambda: p.ask("GET", "/v1/webhooks", all_owners="true").json["webhooks"][0].get("disabled"), "it is off")
        receiver.status = 204
        pins.add(missed := p.pin(cid_of("missed")))
        until(lambda: p.status(missed) == "pinned", "another pin is pinned")
        stays(lambda: len(receiver.requests) == 1, "it gets nothing", 1)
        p.stop()
        p.start().cli("webhook", "replay", hook, "--all-owners", "--since", "1h")
        until(lambda: {m["data"]["id"] for m in receiver.accepted().values()} == pins, "both events arrive")

    def test_pin_events_survive_a_kill(self):
        kubo, receiver = self.fake(), Receiver(self)
        p = server(self, [kubo.url]).start()
        ask(p, "webhook", "add", receiver.url, "--events", "pin.pinned")
        key, pins = p.owner_key("acme"), set()
        for n in range(3):
            for k in range(2):  # the second comes while the queuing pauses after the first
                pin = p.pin(cid_of(f"{n} {k}"), key)
                until(lambda pin=pin: p.status(pin, key) == "pinned", "it is pinned", every=0.005)
                pins.add(pin)
            p.kill()
            p.start()
        until(lambda: {m["data"]["id"] for m in receiver.accepted().values()} == pins, "each pin was announced")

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

    def test_a_name_is_refused_without_telling_its_address(self):
        p, receiver = server(self, origins_allow="192.0.2.0/24").start(), Receiver(self)
        hook = ask(p, "webhook", "add", receiver.url.replace("127.0.0.1", "localhost"))[0]["id"]
        self.assertNotRegex(p.cli("webhook", "test", hook, "--owner", "acme", code=1).stdout, r"127\.0|::1")

    def test_webhooks_have_their_own_networks(self):
        receiver = Receiver(self)
        for allow, code, warns in (
            (None, 0, True),
            ("", 1, False),
            ("192.0.2.0/24", 1, False),
            ("127.0.0.1/32", 0, False),
        ):
            options = {} if allow is None else {"webhooks_allow": allow}
            p = servers.Pinfold(self.dir / f"allow-{allow}", [self.fake().url], origins_allow="127.0.0.1/32", **options)
            self.addCleanup(p.kill)
            p.start().cli("webhook", "add", receiver.url, code=code)
            self.assertEqual("set webhooks.allow" in p.log.read_text(), warns, allow)
            p.stop()

    def test_nothing_is_delivered_to_a_node_or_to_the_service_itself(self):
        kubo, added, cluster_port = self.fake(), self.fake("--id", servers.peer_id("added")), servers.free_port()
        p = server(self, [kubo.url], ipfs_cluster_listen=f"127.0.0.1:{cluster_port}").start()
        p.cli("peer", "add", added.url)
        until(lambda: added.url in [peer.get("url") for peer in p.peers()], "the added node has reported")
        for port in (kubo.port, added.port, p.port, cluster_port):
            p.cli("webhook", "add", f"http://127.0.0.1:{port}/api/v0/id", code=1)
            hook = ask(p, "webhook", "add", f"http://localhost:{port}/api/v0/id")[0]["id"]
            attempt = json.loads(p.cli("webhook", "test", hook, "--owner", "acme", "--json", code=1).stdout)
            self.assertEqual(attempt["status"], 0)
            self.assertIn("belongs to this service", attempt["error"])

    def test_receivers_that_hang_delay_no_others(self):
        p, healthy = server(self, webhooks_timeout="1m").start(), Receiver(self)
        silent = socket.create_server(("127.0.0.1", 0), backlog=128)
        self.addCleanup(silent.close)
        hanging = []

        def queue_test(owner, url):
            headers = {"Pinfold-Owner": owner}
            hook = p.ask("POST", "/v1/webhooks", {"url": url}, headers=headers).json["id"]
            p.ask("POST", f"/v1/webhooks/{hook}/test", headers=headers)
            return lambda: p.ask("GET", f"/v1/webhooks/{hook}/log", headers=headers).json["attempts"]

        for owner, n in (("hog", 16), ("other", 16), ("acme", 4)):
            hanging += [queue_test(owner, f"http://127.0.0.1:{silent.getsockname()[1]}/") for _ in range(n)]
        queue_test("acme", healthy.url)
        until(lambda: healthy.requests, "the healthy receiver has its message")
        self.assertEqual([log() for log in hanging], [[]] * len(hanging), "no attempt has timed out before")

    def test_a_free_sender_goes_to_the_owner_with_the_fewest(self):
        p, healthy = server(self, webhooks_timeout="1m").start(), Receiver(self)
        silent = socket.create_server(("127.0.0.1", 0), backlog=256)
        silent.settimeout(servers.PATIENCE)
        self.addCleanup(silent.close)

        def queue_test(owner, url):
            headers = {"Pinfold-Owner": owner}
            hook = p.ask("POST", "/v1/webhooks", {"url": url}, headers=headers).json["id"]
            self.assertEqual(p.ask("POST", f"/v1/webhooks/{hook}/test", headers=headers).status, 200)

        for n in range(128):
            queue_test(f"hog{n % 16}", f"http://127.0.0.1:{silent.getsockname()[1]}/")
        taken = [self.enterContext(silent.accept()[0]) for _ in range(64)]  # all senders
        queue_test("acme", healthy.url)
        taken[0].close()
        until(lambda: healthy.requests, "the one free sender has served the healthy receiver", 50)

    def test_secrets_are_stored_encrypted_and_rotate_with_an_overlap(self):
        secrets = self.dir / "secrets.json"
        secrets.write_text(json.dumps({"totp_key_1": "1" * 32}))
        p, receiver = server(self, auth_secrets_file=str(secrets)).start(), Receiver(self)
        [hook] = ask(p, "webhook", "add", receiver.url)
        stored = b"".join(file.read_bytes() for file in (p.dir / "store").iterdir() if file.is_file())
        self.assertIn(receiver.url.encode(), stored)
        self.assertFalse(hook["secret"].encode() in stored)

        def accepted(*candidates):
            ask(p, "webhook", "test", hook["id"])
            headers, body, _ = receiver.requests[-1]
            found = []
            for secret in candidates:
                try:
                    found.append(bool(standardwebhooks.Webhook(secret).verify(body, headers)))
                except standardwebhooks.WebhookVerificationError:
                    found.append(False)
            return found

        first, second = hook["secret"], ask(p, "webhook", "rotate", hook["id"])[0]["secret"]
        self.assertEqual(accepted(first, second), [True, True])
        third = ask(p, "webhook", "rotate", hook["id"], "--overlap", "0s")[0]["secret"]
        self.assertEqual(accepted(first, second, third), [False, False, True])
        self.assertNotIn("secret", "".join(ask(p, "webhook", "ls")[0]))
        p.cli("webhook", "rotate", hook["id"], "--owner", "rival", code=1)

        for keys in ({"totp_key_1": "1" * 32, "totp_key_2": "2" * 32}, {"totp_key_2": "2" * 32}):
            p.stop()
            secrets.write_text(json.dumps(keys))
            p.start()
            self.assertEqual(accepted(third), [True])
        p.stop()
        secrets.write_text(json.dumps({"totp_key_3": "3" * 32}))
        self.assertIn("rotate it", p.start().cli("webhook", "test", hook["id"], "--owner", "acme", code=1).stdout)
        self.assertEqual(accepted(ask(p, "webhook", "rotate", hook["id"])[0]["secret"]), [True])

    def test_a_refused_url_does_not_show_its_password(self):
        p = server(self, nats="nats://ann:hunter2@127.0.0.1:1").start(wait=False)
        self.assertNotEqual(p.process.wait(servers.PATIENCE), 0)
        self.assertIn("nats.urls", p.log.read_text())
        self.assertNotIn("hunter2", p.log.read_text())

    def test_an_event_reads_only_the_webhooks_of_its_owner(self):
        database = servers.FakeScylla("--nodes", 1, "--replicas", 1)
        self.addCleanup(database.stop)
        replication = "{'class': 'NetworkTopologyStrategy', 'replication_factor': 1}"
        store = {"store": "scylla", "scylla_hosts": "127.0.0.1", "scylla_port": str(database.port)}
        p, mine = server(self, **store, scylla_replication=replication, billing_poll="1h").start(), Receiver(self)
        ask(p, "webhook", "add", mine.url)
        key = p.owner_key("acme")

        def requests_for_events(names):
            before, delivered = database.count("execute"), len(mine.types())
            for n, name in enumerate(names, delivered + 1):
                p.pin(cid_of(name), key)
                until(lambda n=n: len(mine.types()) == n, "the event is delivered")
            return database.count("execute") - before

        alone = requests_for_events("abcde")
        for n in range(200):
            p.ask("POST", "/v1/webhooks", {"url": mine.url}, headers={"Pinfold-Owner": f"owner-{n}"})
        self.assertLess(requests_for_events("fghij"), alone + 400, "fewer than half a read for each webhook and event")


if __name__ == "__main__":
    servers.main()
