#!/usr/bin/env python3
"""E-mail to customers, through a real SMTP server with STARTTLS and a password."""

import datetime
import re

import servers
from mail_server import PASSWORD, SENDER, text_of
from payments import ask, await_payment
from restores import back_up, restore
from servers import cid_of, stays, until
from shop import MailShop, inline_cid


class Delivery(MailShop):
    def test_a_denied_relay_holds_the_removal_until_the_address_is_cleared(self):
        p = self.start("2031-01-01", **self.REMOVAL)
        p.pin(cid_of("a"), p.owner_key("acme"))
        self.issue_to("relay@example.org")
        self.pass_days(11, "acme")
        self.assertIn("550 relay not permitted", self.await_attention("mail_undelivered")["affected"][0]["detail"])
        self.assertTrue(self.account()["notice_waits"] and ask(p, "pin", "ls"))
        ask(p, "account", "set", "--email", "")
        self.pass_days(1, "acme")
        until(lambda: not self.account().get("notice_waits"), "the days of the notice count")

    def test_a_refused_invoice_goes_to_the_next_address(self):
        p = self.start()
        p.cli("seller", "set", "--name", "Müller & Söhne Speichergesellschaft mbH")
        self.issue_to("nobody@example.org")
        remedy = self.await_attention("mail_undelivered")["affected"][0]["remedy"]
        p.cli(*re.search("`pinfold (.*?)`", remedy)[1].split())
        until(lambda: [attempt["result"] for attempt in self.log()] == ["refused"] * 2, "it is refused again")
        self.assertIn("ASCII", p.cli("account", "set", "--owner=acme", "--email=jörg@example.org", code=1).stderr)
        ask(p, "account", "set", "--email", "ap@müller.example")
        mail = self.smtp.await_one("Invoice 1")
        self.assertEqual(mail["X-RcptTo"], "ap@xn--mller-kva.example")
        self.assertIn(".", mail["X-Helo"])
        [stored] = (self.smtp.dir / "mail/new").glob("*")
        self.assertLessEqual(max(len(line) for line in stored.read_text().splitlines() if "=?" in line), 76)
        until(lambda: not self.attention("mail_undelivered"), "the item has ended")

    def test_mail_is_retried_after_a_month_and_at_once_for_a_new_address(self):
        p = self.start(webhooks_retry="1h")
        self.issue_to("relay@example.org")
        self.await_attention("mail_undelivered")
        self.move_to(self.day + datetime.timedelta(35))
        until(lambda: any(a["payload"]["data"].get("serial") == 1 for a in self.log()), "it is tried again")
        ask(p, "account", "set", "--email", "a@example.org")
        self.smtp.await_one("Invoice 1")

    def test_an_address_that_a_tenant_enters_raises_no_item(self):
        p = self.start()
        key = p.cli("key", "create", "--owner", "acme", "--role", "owner-admin").stdout.strip()
        p.cli("account", "set", "--email", "relay@example.org", PINFOLD_KEY=key)
        until(lambda: [attempt["result"] for attempt in self.log()] == ["abandoned"], "the code is given up")
        self.assertFalse(self.attention("mail_failing") or self.attention("mail_undelivered"))

    def test_a_slow_server_gets_one_copy_and_a_mute_one_three(self):
        self.start(webhooks_timeout="1s")
        self.issue_to("slow@example.org")
        self.issue_to("mute@example.org", "other")
        until(lambda: {"delivered", "abandoned"} <= {attempt["result"] for attempt in self.log()}, "both have ended")
        self.assertEqual([len(self.smtp.messages(f"Invoice {n}")) for n in (1, 2)], [1, 3])
        self.assertEqual([s["id"] for s in self.await_attention("mail_undelivered")["affected"]], ["other"])

    def test_a_declined_card_a_void_and_a_traffic_cap_each_make_one_mail(self):
        p = self.start()
        invoice = self.issue(10, "stripe")
        self.smtp.await_one("Invoice 1")
        self.stripe.attempt(self.stripe.sent[0], "requires_payment_method", {"code": "card_declined"})
        self.assertIn("Pay at: https", text_of(self.smtp.await_one("Payment failed for invoice 1")))
        self.enter("void", invoice)
        await_payment(invoice, "void")
        self.smtp.await_one("Cancelled: invoice 1")
        self.issue(10)
        [page] = self.smtp.await_one("Invoice 2").iter_attachments()
        self.assertIn("Replaces invoice<td>1<", page.get_content())
        self.assertNotIn("2031-01-00", page.get_content())

        key = p.owner_key("acme")
        pin = p.pin(inline_cid("123456789"), key)
        until(lambda: p.status(pin, key) == "pinned", "it is pinned")
        p.cli("owner", "set", "acme", "--max-traffic", "10")
        for subject in ("near your traffic limit", "traffic limit is reached"):
            p.ask("GET", f"/v1/pins/{pin}/content", key=key)
            self.move_to(self.day)  # a stop writes the traffic
            self.smtp.await_one(subject)
        stays(lambda: len(self.smtp.messages()) == 6, "nothing is sent twice", 1)

    def test_an_invoice_after_a_restore_has_its_own_message_id(self):
        p = self.start()
        self.price(10)
        back_up(p)
        self.issue(10)
        first = self.smtp.await_one("Invoice 1")
        restore(p)
        self.move_to(self.day)
        p.cli("invoice", "reconcile")
        p.cli("billing", "resume", "--yes", "--last-serial", "1")
        self.issue(10)
        self.assertNotEqual(self.smtp.await_one("Invoice 2")["Message-ID"], first["Message-ID"])


class Mail(MailShop):
    def test_an_invoice_arrives_once_with_its_page_and_users_text_stays_text(self):
        p = self.start()
        p.cli("webhook", "test", "mail", "--all-owners")
        self.assertEqual(self.smtp.await_one("Test message")["X-RcptTo"], SENDER)
        name = 'Müller "AG"\nBcc: other@example.org'
        p.cli("seller", "set", "--name", name, "--payment-instructions", "IBAN <b>1</b>\n.\nQUIT")
        ask(p, "account", "set", "--name", "<script>")
        self.issue(10)
        mail = self.smtp.await_one("Invoice 1 for 2031-01")
        self.assertEqual((mail["X-RcptTo"], mail["X-MailFrom"], mail["Bcc"]), ("a@example.org", SENDER, None))
        [sender] = mail["From"].addresses
        self.assertEqual(("".join(sender.display_name.split()), sender.addr_spec), ("".join(name.split()), SENDER))
        self.assertRegex(text_of(mail), r"(?s)10.00 USD is due.*IBAN <b>1</b>\s+\.\s+QUIT\s+Payment reference: 1")
        [page] = mail.iter_attachments()
        self.assertEqual(page.get_content(), p.cli("invoice", "show", "1", "--html").stdout)
        self.assertNotIn("<script>", page.get_content())

        url = await_payment(self.issue(20, "stripe"), "open")["payment"]["url"]
        self.assertIn(f"Pay at: {url}", text_of(self.smtp.await_one("Invoice 2")))
        stays(lambda: len(self.smtp.messages()) == 3, "nothing is sent twice", 1)
        self.assertNotIn(PASSWORD, p.log.read_text() + p.cli("webhook", "ls", "--all-owners").stdout)

    def test_mail_survives_an_outage_a_wrong_password_and_a_kill(self):
        p = self.start()
        self.smtp.stop()
        self.issue(10)
        self.assertIn("onnect", self.await_attention("mail_failing")["affected"][0]["detail"])
        self.smtp.start(password="another")
        until(lambda: "535" in self.log()[-1]["error"], "the server's reason is logged")
        p.kill()
        self.smtp.stop()
        self.smtp.start()
        self.move_to(self.day + datetime.timedelta(1))
        self.smtp.await_one("Invoice 1")
        until(lambda: not self.attention("mail_failing"), "it works again")

    def test_a_server_that_cannot_be_verified_gets_no_password(self):
        self.start()
        self.smtp.stop()
        self.smtp.certificate, self.smtp.key = servers.self_signed(self.smtp.dir, "stranger")
        self.smtp.start()
        self.assertIn("certificate", self.p.cli("webhook", "test", "mail", "--all-owners", code=1).stdout)

    def test_the_days_of_a_final_notice_count_from_the_servers_acceptance(self):
        p = self.start("2031-01-01", **self.REMOVAL)
        for owner in ("acme", "gone"):
            p.pin(cid_of(owner), p.owner_key(owner))
            self.issue(10, owner=owner)
        ask(p, "account", "set", "--email", "nobody@example.org", owner="gone")
        self.smtp.stop()
        self.pass_days(10, "acme", "gone")
        self.assertTrue(self.account()["notice_waits"] and ask(p, "pin", "ls"))
        p.stop()
        self.smtp.start()
        self.pass_days(1, "acme", "gone")
        for owner in ("acme", "gone"):
            until(lambda o=owner: self.account(o)["removal_date"] == "2031-01-19", "the date has moved")
        until(lambda: any("2031-01-19" in text_of(m) for m in self.smtp.messages("Final notice")), "it is mailed")
        until(lambda: len(self.smtp.messages("Final notice")) == 2, "the notice of the new date follows")
        self.assertEqual(len({message["Message-ID"] for message in self.smtp.messages("Final notice")}), 1)
        self.assertIn("refused", {attempt["result"] for attempt in self.log()})
        self.pass_days(6, "acme", "gone")
        self.assertTrue(ask(p, "pin", "ls"))
        self.pass_days(1, "acme", "gone")
        until(lambda: not ask(p, "pin", "ls") and not ask(p, "pin", "ls", owner="gone"), "the pins are removed")

    def test_a_blocked_address_delays_no_other_mail(self):
        p = self.start(webhooks_retry="1h")
        ask(p, "account", "set", "--email", "blocked@example.org", owner="other")
        self.price(1)
        ask(p, "invoice", "issue", owner="other")
        until(lambda: any("554" in attempt.get("error", "") for attempt in self.log()), "the server has refused it")
        self.assertRegex(p.cli("webhook", "log", "mail", "--all-owners").stdout, "554.*other|other.*554")
        self.issue(10)
        self.smtp.await_one("Invoice 2")

    def test_a_debt_that_was_paid_during_an_outage_gets_no_notice(self):
        p = self.start("2031-01-01", **self.REMOVAL)
        p.pin(cid_of("a"), p.owner_key("acme"))
        invoice = self.issue(10)
        self.smtp.await_one("Invoice 1")
        self.smtp.stop()
        self.pass_days(4, "acme")
        self.enter("mark-paid", invoice)
        until(lambda: self.account()["debt_stage"] == "none", "the debt has ended")
        p.stop()
        self.smtp.start()
        self.move_to(self.day + datetime.timedelta(1))
        self.smtp.await_one("stopped our payment reminders")
        stays(lambda: len(self.smtp.messages()) == 2, "no notice is sent", 2)

    def test_lost_pins_and_the_quota_each_make_one_mail(self):
        p = self.start(peer_suspect_after="2s", peer_down_after="2s", peer_grace="1s")
        key = p.owner_key("acme")
        p.cli("owner", "set", "acme", "--max-pins", "10")
        pins = [p.pin(cid_of(n), key) for n in range(9)]
        until(lambda: {p.status(pin, key) for pin in pins} == {"pinned"}, "they are pinned")
        ask(p, "account", "set", "--email", "a@example.org")
        self.assertIn("90 %", text_of(self.smtp.await_one("quota")))
        node = p.peers()[0]["id"]
        self.kubo.stop()
        until(lambda: not p.peers()[0]["up"], "the node is down")
        p.cli("peer", "rm", node, "--lost")
        until(lambda: len(ask(p, "pin", "ls", "--lost")) == 9, "they are lost")
        self.smtp.await_one("was lost")
        stays(lambda: len(self.smtp.messages()) == 2, "no further mail is sent", 2)

    def test_an_owners_admin_sets_its_contact_and_confirms_the_address(self):
        p = self.start()
        self.issue(10)
        self.smtp.await_one("Invoice 1")
        key = p.owner_key("acme", "read")
        p.cli("role", "add", "key:" + key.split("_")[2], "owner-admin", "--owner", "acme")

        def own(*args, code=0):
            return p.cli("account", *args, code=code, PINFOLD_KEY=key)

        self.assertRegex(own("show").stdout, r"minimum +310.00")
        for option in (("--payer", f"0x{'2' * 40}"), ("--tax-rate", "0"), ("--exempt", "true"), ("--email", "")):
            own("set", *option, code=1)
        self.assertEqual(p.ask("PATCH", "/v1/account", {"address": "x"}, key).status, 403)
        self.assertIn("--email-code", own("set", "--tax-id", "DE1", "--email", "new@example.org").stderr)
        confirmation = self.smtp.await_one("Confirm")
        self.assertEqual(confirmation["X-RcptTo"], "new@example.org")
        [code] = re.findall(r"--email-code (\w+)", text_of(confirmation))
        self.assertNotIn(code, own("show", "--json").stdout)
        ask(p, "invoice", "credit", "1", "--amount", "1")
        note = self.smtp.await_one("Credit note")
        self.assertEqual((note["X-RcptTo"], "corrects invoice 1 " in text_of(note)), ("a@example.org", True))
        own("set", "--email-code", "0" * len(code), code=1)
        own("set", "--email-code", code)
        self.assertEqual([self.account()[name] for name in ("email", "tax_id")], ["new@example.org", "DE1"])
        for n in range(2):
            own("set", "--email", f"victim{n}@example.org")
        self.assertIn("3 times a day", own("set", "--email", "victim@example.org", code=1).stderr)


if __name__ == "__main__":
    servers.main()
