"""Five weeks in the life of a server, which leave documents, usage events, invoices and audit chains."""

import datetime
import json

import payments
import released
import servers
from distributed import Worker, flags
from identity import Issuer, totp
from payments import ask, await_payment, issue, noon, restart_at
from servers import cid_of, until

SECOND_KINDS = set(
    """audit audit_key billing_account billing_events closed_month cluster_fill evm_transfer grant member metering
    nonce open_invoice opening_balance owner_price policy price session sign_in_link storage_usage
    storage_usage_cursor totp webhook webhook_expiry webhook_queue worker""".split()
)
THIRD_KINDS = SECOND_KINDS | set(
    """audit_erasure default_owner evm_payer evm_scan follow follow_schedule gateway_opt_out holds scrub seller serial
    serial_counter usage_balance""".split()
)
KINDS = {"430903fe": SECOND_KINDS, "eafb001b": THIRD_KINDS}
START = noon("2026-09-28")
OWNERS = ("admin", "alice", "bob", "acme", "debtor", "card", "chain-a", "chain-b", "erased", "imported")
TOKEN, SHOP, PAYER = (f"0x{digit * 40}" for digit in "789")
TRANSFER_TOPIC = "0xddf252ad1be2c89b69c2b068fc378daa952ba7f163c4a11628f55a4df523b3ef"
# The store holds the URL of its webhook, so the receiver cannot take a free port.
RECEIVER_HOST = "127.43.9.3"
RECEIVER_PORTS = {"rocksdb": 31039, "cql": 31040}
REMOTE_PEER = servers.peer_id("remote")
DAILY_USAGE = "/v1/usage/daily?from=2026-09-27&to=2026-10-31"
OPTIONS = {
    "audit_level": "changes",
    "audit_retention": "30d",
    "auth_session_ttl": "7d",
    "auth_wallet_url": "https://pins.example.com",
    "auth_wallet_register_role": "pinner",
    "billing_debt_restrict_days": "1",
    "billing_evm_recipient": SHOP,
    "billing_evm_tokens": f"USDC={TOKEN}",
    "billing_evm_confirmations": "1",
    "webhooks_retry": "1h",
}
POLICY = {
    "max_replicas": 2,
    "rules": [{"id": "hold", "actions": ["pins:delete"], "when": [{"attr": "tags", "op": "has", "value": "hold"}]}],
}


class Chain(payments.JsonServer):
    """An EVM node with one token.  Block 101 + n has transfer n of `amounts`, from PAYER to SHOP."""

    def __init__(self, test, p):
        self.p, self.amounts = p, []
        self.scans_left = float("inf")  # after that many, eth_getLogs fails
        super().__init__(test)

    def result(self, method, params):
        head = 100 + len(self.amounts)
        if method == "eth_getLogs":
            self.scans_left -= 1
            first, last = (int(params[0][name], 16) for name in ("fromBlock", "toBlock"))
            return None if self.scans_left < 0 else [self.log(block) for block in range(first, last + 1)]
        if method == "eth_getBlockByNumber":
            return {"number": hex(head), "timestamp": hex(int(released.now(self.p)))}
        return hex({"eth_chainId": 1, "eth_blockNumber": head, "eth_call": 6}[method])

    def log(self, block):
        return {
            "address": TOKEN,
            "topics": [TRANSFER_TOPIC, *(f"0x{int(address, 16):064x}" for address in (PAYER, SHOP))],
            "blockNumber": hex(block),
            "transactionHash": f"0x{block:064x}",
            "logIndex": "0x0",
            "data": f"0x{self.amounts[block - 101]:064x}",
        }

    def handle(self, method, path, headers, body):
        call = json.loads(body)
        return 200, {"jsonrpc": "2.0", "id": call["id"], "result": self.result(call["method"], call["params"])}


def connect_providers(test, p):
    """Lets a server bill through fakes from its next start on.  Returns the fakes of the chain and of Stripe."""
    chain, stripe = Chain(test, p), payments.FakeStripe(test)
    p.secrets = {"PINFOLD_BILLING_EVM_URL": chain.url, "PINFOLD_BILLING_STRIPE_KEY": "sk_test_1"}
    p.command += flags(
        {"billing_embedded": "true", "billing_stripe_url": stripe.url, "billing_poll": "200ms", "billing_check": "1s"}
    )
    return chain, stripe


def start_worker(p, name, key, kubo):
    return Worker(p.dir.parent / name, [p.url], key, [kubo.url], env=payments.clock_at(released.now(p))).start()


def key_subject(key):
    return "key:" + key.split("_")[2]


class History:
    """`test` only collects cleanups.  The dates are in the past, as they will be for every run of the tests."""

    def __init__(self, test, p, store, move_database):
        self.move_database = move_database  # sets the database's clock
        self.p, self.state = p, {"options": OPTIONS | {"billing_embedded": "false"}, "totp": []}
        self.chain, self.stripe = connect_providers(test, p)
        self.receiver = payments.Receiver(test, (RECEIVER_HOST, RECEIVER_PORTS[store]))
        p.command += flags(OPTIONS | {"origins_allow": f"{RECEIVER_HOST}/32"})

    def post(self, path, body=None, key=None):
        reply = self.p.ask("POST", path, body, key)
        assert reply.status in (200, 201), (path, reply.body)
        return reply.json

    def advance(self, day):
        self.p.stop()
        self.move_database(noon(day))
        restart_at(self.p, noon(day)).cli("clock", "confirm", "--force")

    def write(self, fill, store_options):
        """`fill` creates the pins and returns the API keys by owner.  Returns the state for Release.state()."""
        p = self.p
        # Only an owner who has pins before the first start gets an opening balance.
        p.dir.parent.mkdir(parents=True)
        p.cli("store", "import", "--owner", "imported", "--replicas", "1", "--data", str(p.dir), *flags(store_options),
              stdin=json.dumps({"cid": cid_of("imported")}), key=False, PINFOLD_SERVER=None, **payments.clock_at(START))
        restart_at(p, START)
        self.state["keys"] = fill(p, imported=1) | {"acme": p.owner_key("acme")}
        self.set_prices()
        self.enrol_totp()
        p.cli("price", "assign", "tiered", "--owner", "debtor")
        ask(p, "invoice", "issue", owner="debtor")

        self.state["secrets"] = {"pepper_1": "1" * 32, "audit_key_1": "a" * 32}
        p.command += flags(released.secrets_option(p.dir.parent, self.state))
        self.advance("2026-10-20")
        self.change_usage()
        self.close_september()

        self.advance("2026-11-01")
        until(lambda: len(ask(p, "invoice", "ls", owner="alice")) == 2, "October is invoiced")
        self.pay_through_providers()
        self.use_pin_settings()
        self.send_webhooks()
        self.bind_worker()
        p.cli("policy", "set", "-", "--owner", "acme", stdin=json.dumps(POLICY))
        until(lambda: "expired_before" in p.ask("GET", "/v1/audit/verify").json, "audit retention has run", every=1)
        self.sign_in()
        self.state["time"] = int(released.now(p)) + 20  # by then all nodes count as down
        return self.state

    def set_prices(self):
        self.p.cli("seller", "set", "--name", "Example", "--tax-id", "DE123456789")
        token = ("--currency", "FIL", "--decimals", "18")
        default = ("price", "set", "default", *token, "--due-days", "365")
        self.p.cli(*default, "--effective", "2026-09-01", "--tier", "1=7", "--rate", "3", "--fill", "0=1.5")
        self.p.cli(*default, "--effective", "2026-10-16", "--tier", "1=7", "--rate", "0.5", "--volume")
        self.p.cli("price", "set", "tiered", *token, "--effective", "2026-09-01", "--rate", "1", "--minimum", "30")

    def enrol_totp(self):
        key = self.p.owner_key("staff", "metrics")
        self.p.cli("role", "add", key_subject(key), "owner-admin", "--owner", "acme")
        secret = self.post("/v1/auth/totp", key=key)["secret"]
        codes = self.post("/v1/auth/totp/confirm", {"code": totp(secret, now=released.now(self.p))}, key)
        used, unused = codes["recovery_codes"][:2]
        self.post("/v1/sessions", {"code": used}, key)
        self.state["totp"].append({"key": key, "secret": secret, "used_code": used, "unused_code": unused})

    def pin(self, name, key, **fields):
        pin = self.p.pin(cid_of(name), key, replicas=1, **fields)
        until(lambda: self.p.status(pin, key) == "pinned", "it is pinned")
        return pin

    def change_usage(self):
        key = self.p.owner_key("erased")
        self.p.unpin(self.pin("removed", key), key)
        self.p.cli("audit", "erase", "erased", "--yes")
        self.state["held_pin"] = self.pin("held", self.state["keys"]["acme"], tags=["hold"])

    def close_september(self):
        for owner, verb in (("alice", "mark-paid"), ("bob", "void")):
            [invoice] = until(lambda owner=owner: ask(self.p, "invoice", "ls", owner=owner), "September is invoiced")
            ask(self.p, "invoice", verb, invoice["number"], owner=owner)

    def pay_through_providers(self):
        p = self.p
        ask(p, "account", "set", "--email", "pay@example.org", owner="card")
        card = issue(p, "card", "stripe")
        self.stripe.invoices[await_payment(card, "open")["payment"]["id"]]["status"] = "paid"
        await_payment(card, "paid")

        # One transfer fits two invoices.  It pays one, and the other has not yet scanned its block.
        invoices = []
        for owner in ("chain-a", "chain-b"):
            ask(p, "account", "set", "--payer", PAYER, owner=owner)
            invoices.append(issue(p, owner, "evm", "USDC"))
            amount = int(await_payment(invoices[-1], "open")["payment"]["amount"])
        self.chain.scans_left = 1
        self.chain.amounts.append(amount)
        until(lambda: any(invoice()["status"] == "paid" for invoice in invoices), "one is paid")
        [unpaid] = [invoice() for invoice in invoices if invoice()["status"] != "paid"]
        self.state["unpaid_on_chain"] = {"owner": unpaid["owner"], "number": unpaid["number"], "amount": amount}

    def send_webhooks(self):
        """Two messages are delivered, and a third waits for its second attempt."""
        p, receiver = self.p, self.receiver
        [hook] = ask(p, "webhook", "add", receiver.url, "--events", "pin.pinned,pin.expiring")
        self.pin("expiring", self.state["keys"]["acme"], ttl="86410s")  # the notice is due a day before
        until(lambda: set(receiver.types()) == {"pin.pinned", "pin.expiring"}, "both events are delivered")
        receiver.status = 500
        self.pin("undelivered", self.state["keys"]["acme"])
        log = until(lambda: [e for e in ask(p, "webhook", "log", hook["id"]) if e["result"] == "retrying"], "it fails")
        self.state["webhook"] = {"id": hook["id"], "secret": hook["secret"], "undelivered": log[0]["id"]}

    def use_pin_settings(self):
        """The gateway opt-out of a pin and of an owner, a pin with several revisions, and a followed name."""
        p, as_acme = self.p, ("--owner", "acme")
        private = (cid_of("private"), "--replicas", "1", "--gateway", "off", "--meta", "k=v")
        p.cli("pin", "add", *private, "--wait", *as_acme)
        edited = self.pin("edited", self.state["keys"]["acme"], tags=["a"])
        for change in (("--name", "renamed"), ("--expires", "2100-01-01T00:00:00Z"), ("--gateway", "off")):
            p.cli("pin", "update", edited, *change, *as_acme)
        p.cli("owner", "set", "bob", "--gateway", "off")
        p.cli("follow", "add", "site.example", "--every", "24h", "--tag", "web", "--gateway", "off", *as_acme)
        until(lambda: "checked" in ask(p, "follow", "ls")[0], "the name was checked")

    def bind_worker(self):
        self.state["worker_key"] = self.p.owner_key("ops", "worker")
        worker = start_worker(self.p, "worker", self.state["worker_key"], servers.FakeKubo("--id", REMOTE_PEER))
        until(lambda: self.p.ask("GET", f"/v1/peers/{REMOTE_PEER}").json.get("up"), "the remote node is up")
        worker.stop()

    def sign_in(self):
        """This comes last, because a nonce and a sign-in link last only minutes."""
        key = self.state["keys"]["acme"]
        wallets = Issuer(self.p.dir.parent)
        did = "did:pkh:eip155:1:" + wallets.control("wallet", name="ada")["address"]
        self.enrol_totp()
        message = self.post("/v1/auth/challenge", {"did": did}, "")["message"]
        proof = {"message": message, "signature": wallets.control("wallet", name="ada", message=message)["signature"]}
        wallets.stop()
        self.state["used_proof"] = proof
        sessions = self.post("/v1/auth/login", proof, ""), self.post("/v1/sessions", key=key)
        self.state["sessions"] = [session["token"] for session in sessions]
        self.state["link"] = self.post("/v1/auth/links", key=key)["token"]


def calls(p, state):
    """The calls that show what History wrote, each as (key, headers, path)."""
    end = datetime.datetime.fromtimestamp(state["time"] - 1, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    paths = [
        "/v1/prices",
        "/v1/billing/seller",
        "/v1/members?all_owners=true",
        f"/v1/audit?all_owners=true&limit=1000&since=2026-09-01T00:00:00Z&until={end}",
    ]
    found = [(p.key, {}, path) for path in paths]
    found += [(token, {}, "/v1/auth/whoami") for token in (*state["sessions"], *(t["key"] for t in state["totp"]))]
    for owner in OWNERS:
        headers = {"Pinfold-Owner": owner}
        paths = ["/v1/account", "/v1/invoices", "/v1/usage/check", DAILY_USAGE]
        paths += [f"/v1/invoices/{invoice['number']}" for invoice in ask(p, "invoice", "ls", owner=owner)]
        if owner == "acme":
            paths += ["/v1/pins", "/v1/policy", "/v1/sessions", "/v1/members", "/v1/webhooks", "/v1/follows"]
            paths += [f"/v1/webhooks/{state['webhook']['id']}/log"]
        found += [(p.key, headers, path) for path in paths]
    return found
