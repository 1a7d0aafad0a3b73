#!/usr/bin/env python3
"""Payments on a real EVM node."""

import datetime
import json
from fractions import Fraction

import servers
from payments import MINIMUM, ask, await_payment, invoice_of, issue, restart_on, server, start_tool
from servers import stays, until

TRANSFER = "ddf252ad1be2c89b69c2b068fc378daa952ba7f163c4a11628f55a4df523b3ef"
# The part of ERC-20 that a payment uses.  A call without arguments is decimals().  Any other is transfer(to, amount),
# which logs the transfer and then reverts if the sender's balance, in the storage slot of its address, is too low.
TOKEN_CODE = "".join(
    [
        "0x36600414604157",  # if calldatasize == 4, jump to decimals
        f"602435600052600435337f{TRANSFER}60206000a3",  # log Transfer(caller, to, amount)
        "602435335410604c5700",  # if balance < amount, jump to revert; else stop
        "5b600660005260206000f3",  # decimals: return 6
        "5b60006000fd",  # revert
    ]
)
REVERTING_CODE = "0x60006000fd"
TOKEN, OTHER_TOKEN, SHOP = (f"0x{digit * 40}" for digit in "789")


class Evm(servers.Story):
    def rpc(self, method, *params):
        request = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params})
        reply = servers.ask(self.port, "POST", "/", request, {"Content-Type": "application/json"}).json
        self.assertNotIn("error", reply)
        return reply["result"]

    def setUp(self):
        anvil, self.port = start_tool("anvil", "--balance", "1000000")
        self.addCleanup(servers.end_process, anvil)
        self.payer, self.stranger = self.rpc("eth_accounts")[:2]
        for token in (TOKEN, OTHER_TOKEN):
            self.rpc("anvil_setCode", token, TOKEN_CODE)
        self.p = server(
            self,
            secrets={"evm_url": f"http://127.0.0.1:{self.port}"},
            billing_evm_recipient=SHOP,
            billing_evm_tokens=f"USDC={TOKEN},ETH=native",
            billing_evm_confirmations="3",
        ).start()

    def send(self, sender, to, status="0x1", **fields):
        sent = self.rpc("eth_sendTransaction", {"from": sender, "to": to, "gas": "0x20000", **fields})
        self.assertEqual(until(lambda: self.rpc("eth_getTransactionReceipt", sent), "it is mined")["status"], status)
        return sent

    def transfer(self, sender, amount, token=TOKEN, to=SHOP, balance=10**12):
        self.rpc("anvil_setStorageAt", token, f"0x{sender[2:]:0>64}", f"0x{balance:064x}")
        return self.send(
            sender, token, "0x1" if balance >= amount else "0x0", data=f"0xa9059cbb{to[2:]:0>64}{amount:064x}"
        )

    def invoice(self, owner, currency):
        ask(self.p, "account", "set", "--payer", self.payer, owner=owner)
        invoice = issue(self.p, owner, "evm", currency)
        until(lambda: "url" in invoice().get("payment", {}), "it has a payment request")
        return invoice

    def assert_unpaid(self, *invoices, blocks=600):
        self.rpc("anvil_mine", hex(blocks))
        stays(
            lambda: all(i()["status"] == "issued" and "error" not in i()["payment"] for i in invoices),
            "it is unpaid",
            2,
        )

    def test_a_token_transfer_pays_one_invoice_after_its_confirmations(self):
        invoices = [self.invoice(owner, "USDC") for owner in ("acme", "acme-labs")]
        amount = int(Fraction(invoices[0]()["total"]) * 10**6)
        self.assertEqual(
            invoices[0]()["payment"]["url"], f"ethereum:{TOKEN}@31337/transfer?address={SHOP}&uint256={amount}"
        )
        self.transfer(self.payer, amount, balance=0)
        self.transfer(self.payer, 0)
        self.transfer(self.payer, amount, token=OTHER_TOKEN)
        self.transfer(self.payer, amount, to=self.stranger)
        self.transfer(self.stranger, amount)
        self.assert_unpaid(*invoices)

        before = self.rpc("evm_snapshot")
        self.transfer(self.payer, amount)
        self.assert_unpaid(*invoices, blocks=1)
        self.rpc("evm_revert", before)  # a reorganisation drops the transfer
        self.assert_unpaid(*invoices, blocks=5)

        first = self.transfer(self.payer, amount)
        self.rpc("anvil_mine", "0x2")
        [paid] = until(lambda: [i for i in invoices if i()["status"] == "paid"], "one is paid")
        self.assertEqual(paid()["payment"]["transaction"], first)
        invoices.remove(paid)
        self.assert_unpaid(*invoices, blocks=5)
        second = self.transfer(self.payer, amount)
        self.rpc("anvil_mine", "0x2")
        self.assertEqual(await_payment(invoices[0], "paid")["payment"]["transaction"], second)

    def test_a_transfer_goes_to_the_oldest_invoice_even_if_that_was_voided(self):
        first = self.invoice("acme", "USDC")
        amount = int(Fraction(first()["total"]) * 10**6)
        doubled = str(2 * MINIMUM)
        self.p.cli(
            "price", "set", "evm-USDC", "--currency", "USDC", "--rate", "0", "--minimum", doubled, "--provider", "evm"
        )
        number = ask(self.p, "invoice", "issue")[0]["number"]

        def second():
            return invoice_of(self.p, "acme", number)

        self.assertEqual(await_payment(second, "open")["payment"]["amount"], str(amount))
        sent = self.transfer(self.payer, amount)
        ask(self.p, "invoice", "void", first()["number"])
        self.assertIn("not yet confirmed", self.p.cli("invoice", "issue", "--owner", "acme", code=1).stderr)
        self.rpc("anvil_mine", "0x2")
        self.assertEqual(await_payment(first, "paid")["payment"]["transaction"], sent)
        self.assertEqual((first()["status"], await_payment(second, "open")["status"]), ("paid", "issued"))

    def test_a_token_address_without_a_contract_is_named(self):
        self.rpc("anvil_setCode", TOKEN, "0x")
        ask(self.p, "account", "set", "--payer", self.payer, owner="acme")
        invoice = issue(self.p, "acme", "evm", "USDC")
        error = until(lambda: invoice().get("payment", {}).get("error"), "it has an error")
        self.assertIn(f"no token contract at {TOKEN}", error)
        self.assertTrue(invoice()["payment"].get("permanent"))
        self.rpc("anvil_setCode", TOKEN, TOKEN_CODE)
        until(lambda: "url" in invoice()["payment"], "it is sent once the contract exists")

    def test_a_node_that_is_behind_confirms_nothing(self):
        invoice = self.invoice("acme", "USDC")
        self.p.stop()
        restart_on(self.p, datetime.datetime.now(datetime.UTC).date() + datetime.timedelta(2))
        await_payment(invoice, "unknown")

    def test_a_native_transfer_pays_unless_it_was_reverted(self):
        invoice = self.invoice("acme", "ETH")
        value = hex(int(Fraction(invoice()["total"]) * 10**18))
        self.rpc("anvil_setCode", SHOP, REVERTING_CODE)
        self.send(self.payer, SHOP, "0x0", value=value)
        self.rpc("anvil_setCode", SHOP, "0x")
        self.send(self.stranger, SHOP, value=value)
        self.assert_unpaid(invoice)
        self.p.stop()
        self.rpc("anvil_mine", "0x80")
        sent = self.send(self.payer, SHOP, value=value)
        self.rpc("anvil_mine", "0x80")
        self.p.start()
        self.assertEqual(until(lambda: invoice()["payment"].get("transaction"), "it is paid"), sent)


if __name__ == "__main__":
    servers.main()
