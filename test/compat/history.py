"""Five weeks in the life of a server, which leave documents, usage events, invoices and audit chains."""

import datetime
import json
import shutil
import subprocess
import time

import copy_states
import payments
import released
import servers
from cars import Block
from developers import post
from distributed import Worker, flags
from identity import Issuer, totp
from lost_found import FOUND, entries, plant
from origins import Gateway, singly
from payments import ask, await_payment, issue, noon, restart_at
from real_nodes import corrupt
from servers import cid_of, until
from sites import Dns

SECOND_KINDS = set(
    """audit audit_key billing_account billing_events closed_month cluster_fill evm_transfer grant member metering
    nonce open_invoice opening_balance owner_price policy price session sign_in_link storage_usage
    storage_usage_cursor totp webhook webhook_expiry webhook_queue worker""".split()
)
THIRD_KINDS = SECOND_KINDS | set(
    """audit_erasure default_owner evm_payer evm_scan follow follow_schedule gateway_opt_out holds scrub seller serial
    serial_counter usage_balance""".split()
)
FOURTH_KINDS = THIRD_KINDS | set(
    """followed_name gateway_default leftovers mail node_checks receipt traffic traffic_cap unbilled_usage
    unmatched_transfer webhook_index""".split()
)
FIFTH_KINDS = FOURTH_KINDS | set(
    """cancelled_month offsite offsite_opt_out offsite_order offsite_status origin_status other_store site_key
    undelivered_mail upload_link""".split()
)
KINDS = {
    "430903fe": SECOND_KINDS,
    "eafb001b": THIRD_KINDS,
    "ab974c57": FOURTH_KINDS,
    "30357931": FIFTH_KINDS,
    "b68b5379": FIFTH_KINDS | {"verified_domain"},
    "b68b5379-unfinished": SECOND_KINDS | {"holds", "node_checks", "scrub"},
}
START = noon("2026-09-28")
OWNERS = ("admin", "alice", "bob", "acme", "debtor", "card", "chain-a", "chain-b", "erased", "imported")
OWNERS += ("left", "media", "shop", "studio", "archive", copy_states.OWNER, FOUND)
STRANGER, TOKEN, SHOP, PAYER = (f"0x{digit * 40}" for digit in "6789")
TRANSFER_TOPIC = "0xddf252ad1be2c89b69c2b068fc378daa952ba7f163c4a11628f55a4df523b3ef"
# The store holds the URL of its webhook, so the receiver cannot take a free port.
RECEIVER_HOST = "127.43.9.3"
RECEIVER_PORTS = {"rocksdb": 31039, "cql": 31040}
REMOTE_PEER = servers.peer_id("remote")
OTHER_STORE = "0123456789abcdef0123456789"
SITE_DOMAIN = "www.studio.example"
BACKUP_KEY = {"PINFOLD_OFFSITE_BACKUP_KEY": "sesame"}
LARGE = b"".join(bytes([n]) * 2**18 for n in range(68))  # two parts in the off-site copy, and small in an archive
DAILY_USAGE = "/v1/usage/daily?from=2026-09-27&to=2026-10-31"
OPTIONS = {
    "audit_level": "changes",
    "audit_retention": "30d",
    "auth_session_ttl": "7d",
    "auth_wallet_url": "https://pins.example.com",
    "auth_wallet_register_role": "pinner",
    "billing_debt_restrict_days": "1",
    "billing_debt_unpin": "on",
    "billing_debt_unpin_days": "7",
    "billing_debt_unpin_minimum": "1",
    "billing_evm_recipient": SHOP,
    "billing_evm_tokens": f"USDC={TOKEN}",
    "billing_evm_confirmations": "1",
    "mail_from": "billing@example.org",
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
        self.unmatched = []  # the amounts that STRANGER also sends in block 101
        self.scans_left = float("inf")  # after that many, eth_getLogs fails
        super().__init__(test)

    def result(self, method, params):
        head = 100 + len(self.amounts)
        if method == "eth_getLogs":
            self.scans_left -= 1
            first, last = (int(params[0][name], 16) for name in ("fromBlock", "toBlock"))
            blocks = range(first, last + 1)
            return None if self.scans_left < 0 else [log for block in blocks for log in self.logs(block)]
        if method == "eth_getBlockByNumber":
            return {"number": hex(head), "timestamp": hex(int(released.now(self.p)))}
        return hex({"eth_chainId": 1, "eth_blockNumber": head, "eth_call": 6}[method])

    def logs(self, block):
        if block <= 100:
            return []
        others = enumerate(self.unmatched if block == 101 else [], 1)
        return [self.log(block), *(self.transfer(block, index, STRANGER, amount) for index, amount in others)]

    def log(self, block):
        return self.transfer(block, 0, PAYER, self.amounts[block - 101])

    def transfer(self, block, index, sender, amount):
        return {
            "address": TOKEN,
            "topics": [TRANSFER_TOPIC, *(f"0x{int(address, 16):064x}" for address in (sender, SHOP))],
            "blockNumber": hex(block),
            "transactionHash": f"0x{block:064x}",
            "logIndex": hex(index),
            "data": f"0x{amount:064x}",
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


def start_worker(p, name, key, kubo, **options):
    clock = payments.clock_at(released.now(p))
    return Worker(p.dir.parent / name, [p.url], key, [kubo.url], env=clock, **options).start()


def key_subject(key):
    return "key:" + key.split("_")[2]


def attention(p, code):
    """What the item of that code names as affected."""
    items = p.ask("GET", "/v1/attention").json["items"]
    return [affected for item in items if item["code"] == code for affected in item["affected"]]


def unmatched(p):
    """The ids of the unmatched transfers, by amount."""
    return {row["amount"]: row["id"] for row in p.ask("GET", "/v1/payments/unmatched").json["transfers"]}


class History:
    """`test` only collects cleanups.  The dates are in the past, as they will be for every run of the tests."""

    def __init__(self, test, p, fakes, store, move_database):
        self.fakes = fakes  # the server's nodes
        self.move_database = move_database  # sets the database's clock
        self.p, self.state = p, {"options": OPTIONS | {"billing_embedded": "false"}, "totp": []}
        self.chain, self.stripe = connect_providers(test, p)
        self.dns = Dns(test.addCleanup)
        self.receiver = payments.Receiver(test, (RECEIVER_HOST, RECEIVER_PORTS[store]))
        self.gateway, self.proxy = servers.free_port(), servers.free_port()
        ports = {"gateway_listen": f"127.0.0.1:{self.gateway}", "ipfs_cluster_proxy_listen": f"127.0.0.1:{self.proxy}"}
        unreachable_mail = {"mail_url": f"smtp://127.0.0.1:{servers.free_port()}"}
        p.command += flags(OPTIONS | ports | unreachable_mail | {"origins_allow": "127.0.0.0/8"})

    def post(self, path, body=None, key=None):
        reply = self.p.ask("POST", path, body, key)
        assert reply.status in (200, 201), (path, reply.body)
        return reply.json

    def offline(self, *args, at=None, **more):
        """Runs a command that opens the store itself."""
        clock = payments.clock_at(at or released.now(self.p))
        args += ("--data", str(self.p.dir), *flags(self.store_options))
        return self.p.cli(*args, key=False, PINFOLD_SERVER=None, **clock, **more)

    def import_pin(self, owner, name, at=None):
        pin = {"cid": cid_of(name), "tags": ["old"], "priority": 3, "expires": "2100-01-01T00:00:00.123Z"}
        self.offline("store", "import", "--owner", owner, "--replicas", "1", at=at, stdin=json.dumps(pin))

    def advance(self, day):
        self.p.stop()
        self.move_database(noon(day))
        restart_at(self.p, noon(day)).cli("clock", "confirm", "--force")

    def write(self, fill, store_options):
        """`fill` creates the pins and returns the API keys by owner.  Returns the state for Release.state()."""
        p, self.store_options = self.p, store_options
        # Only an owner who has pins before the first start gets an opening balance.
        p.dir.parent.mkdir(parents=True)
        self.import_pin("imported", "imported", at=START)
        p.command += flags({"webhooks_retry": "200ms"})  # until the mail server counts as failing
        restart_at(p, START)
        self.state["keys"] = fill(p, imported=1) | {"acme": p.owner_key("acme")}
        if store_options:  # this comes early, because a new count applies only after a delay
            self.offline("schema", "stripes", "studio", "--pins", "5e7")
        self.resume_after_restore()
        self.set_prices()
        self.enrol_totp()
        p.cli("price", "assign", "tiered", "--owner", "debtor")
        self.prepare_notices()
        ask(p, "invoice", "issue", owner="debtor")
        until(lambda: attention(p, "mail_failing"), "the mail server counts as failing")

        self.state["secrets"] = {"pepper_1": "1" * 32, "audit_key_1": "a" * 32}
        p.command += flags(OPTIONS | released.secrets_option(p.dir.parent, self.state))
        self.advance("2026-10-20")
        self.change_usage()
        self.close_september()

        self.advance("2026-11-01")
        until(lambda: len(ask(p, "invoice", "ls", owner="alice")) == 2, "October is invoiced")
        self.await_notices()
        self.pay_through_providers()
        self.correct_stripe_invoice()
        self.reissue_invoice()
        self.use_real_node()
        self.state["copy_states"] = copy_states.CopyStates(p).write()
        self.use_pin_settings()
        self.send_webhooks()
        self.bind_worker()
        p.cli("policy", "set", "-", "--owner", "acme", stdin=json.dumps(POLICY))
        until(lambda: "expired_before" in p.ask("GET", "/v1/audit/verify").json, "audit retention has run", every=1)
        p.cli("seller", "set", "--tax-rate", "19")
        self.postpone_follows()
        self.sign_in()
        if store_options:
            self.crash_with_failing_job()
            self.interrupt_recount()
        self.state["time"] = int(released.now(p)) + 20  # by then all nodes count as down
        return self.state

    def resume_after_restore(self):
        self.p.stop()
        self.offline("store", "mark-restored")
        self.p.start()
        for peer in self.p.peers():
            self.p.cli("peer", "verify", peer["id"], "--wait")
        self.p.cli("drift", "--release")
        self.p.cli("resume", "--yes")

    def prepare_notices(self):
        """One owner will get a final notice, and another keeps its pin after its account has ended."""
        p = self.p
        self.pin("owed", p.owner_key("debtor"))
        ask(p, "account", "set", "--email", "debtor@example.org", owner="debtor")
        p.cli("webhook", "add", self.receiver.url, "--events", "debt.final_notice", "--all-owners")
        self.pin("left behind", p.owner_key("left"))
        ask(p, "account", "set", "--end", "2026-10-10", owner="left")

    def await_notices(self):
        """The webhook has accepted the final notice, which still waits for the mail server."""
        until(lambda: self.receiver.types() == ["debt.final_notice"], "the final notice is accepted")
        self.receiver.requests.clear()
        until(lambda: ask(self.p, "account", "show", owner="debtor")[0].get("notice_waits"), "it waits for the mail")
        until(lambda: attention(self.p, "usage_unbilled"), "the usage after the account's end is reported")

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

    def pin(self, name, key, /, **fields):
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
        self.chain.unmatched = [7 * 10**6, 2 * 10**6, 1]  # the first stays listed, and the last is dust
        self.chain.amounts.append(amount)
        until(lambda: any(invoice()["status"] == "paid" for invoice in invoices), "one is paid")
        [unpaid] = [invoice() for invoice in invoices if invoice()["status"] != "paid"]
        self.state["unpaid_on_chain"] = {"owner": unpaid["owner"], "number": unpaid["number"], "amount": amount}
        until(lambda: len(unmatched(p)) == 3, "the other transfers are listed")
        p.cli("payment", "dismiss", unmatched(p)["2.00"])

    def correct_stripe_invoice(self):
        """It is charged automatically, credited by both sides, paid by bank transfer and card, and partly refunded."""
        p = self.p
        ask(p, "account", "set", "--email", "shop@example.org", "--auto-charge", "true", owner="shop")
        invoice = issue(p, "shop", "stripe")
        at_stripe, number = self.stripe.invoices[await_payment(invoice, "open")["payment"]["id"]], invoice()["number"]
        ask(p, "invoice", "credit", number, "--amount", "10", owner="shop")
        until(lambda: self.stripe.notes, "Stripe has the credit note")
        self.stripe.credit(at_stripe, 500)
        until(lambda: len(ask(p, "invoice", "ls", owner="shop")) == 3, "Stripe's credit note is booked")
        ask(p, "invoice", "mark-paid", number, "--amount", "20", "--reference", "bank 1", owner="shop")
        until(lambda: self.stripe.records, "Stripe knows of the payment")
        self.stripe.pay(at_stripe)
        await_payment(invoice, "paid")
        self.stripe.credit(at_stripe, 200, to_balance=200)
        at_stripe["refunds"] = [{"id": "re_1", "status": "succeeded", "amount": 100}]
        ask(p, "account", "set", "--hold", "false", owner="shop")  # it wakes the invoices
        until(lambda: "refund" in [event["state"] for event in invoice()["history"]], "the refund is booked")

    def reissue_invoice(self):
        """The new invoice names the one that it replaces.  September stays cancelled for bob."""
        [october] = [row for row in ask(self.p, "invoice", "ls", owner="imported") if row["period"] == "2026-10"]
        ask(self.p, "invoice", "void", october["number"], owner="imported")
        ask(self.p, "invoice", "issue", "--period", "2026-10", owner="imported")

    def use_real_node(self):
        """What a fake node cannot give: transfers, IPNS records, damage and the results of node checks."""
        p, kubos = self.p, servers.Kubos(self.p.dir.parent, 1, gateways=True)
        [node] = kubos.nodes
        node.ipfs("config", "Routing.Type", "dhtserver")
        node.configure("Swarm.AddrFilters", ["/ip4/0.0.0.0/ipcidr/0"])  # the fakes' addresses lead nowhere
        node.configure("DNS.Resolvers", {".": self.dns.url})
        node.restart()
        worker = start_worker(p, "real", p.owner_key("ops", "worker"), node, worker_stall_timeout="2s")
        until(lambda: p.ask("GET", f"/v1/peers/{node.id}").json.get("up"), "the real node is up")
        p.cli("peer", "set", node.id, "--name", "real", "--zone", "real")
        self.run_studio(node)
        p.cli("owner", "set", "media", "--zone", "real", "--replicas", "1")
        self.state["keys"]["media"] = p.owner_key("media")
        self.state["media"] = {}
        self.serve_traffic(node)
        self.remove_and_replace(node)
        self.follow_ipns(node)
        self.find_and_lose(node)
        self.change_contact()
        p.cli("gateway", "default", "off", "--owner", "media")
        self.leave_stray(node)
        worker.stop()
        kubos.stop()

    def run_studio(self, node):
        """The owner studio uses what release 0.5.0 added."""
        p = self.p
        p.cli("owner", "set", "studio", "--zone", "real", "--replicas", "1", "--max-bytes", "1MB")
        self.state["keys"]["studio"] = p.owner_key("studio")
        self.state["studio"] = {}
        self.use_upload_links()
        self.publish_sites(node)
        self.write_offsite(node)
        self.leave_unfinished(node)
        node.ipfs("pin", "add", f"--name=pinfold/{OTHER_STORE}", node.put_block(b"of another store"))
        p.cli("peer", "verify", node.id, "--acknowledge", OTHER_STORE, "--wait")

    def use_upload_links(self):
        """Each link has had a failed upload and a good one.  One link has a use left."""
        for name, uses in (("used_link", 1), ("open_link", 2)):
            limits = {"uses": uses, "max_size": 10, "ttl": "1d", "pin": {"tags": ["inbox"]}}
            link = self.post("/v1/upload-links", limits, self.state["keys"]["studio"])["path"]
            self.state["studio"][name] = link
            statuses = [post(self.p, link, a=data).status for data in (bytes(11), name.encode())]
            assert statuses == [413, 201], statuses

    def publish_sites(self, node):
        """One site has two versions and a verified domain.  Another was removed, which leaves its key."""
        p, studio = self.p, self.state["studio"]
        for name, content in (("docs", b"docs 1"), ("docs", b"docs 2"), ("retired", b"retired")):
            [site] = ask(p, "publish", node.put_block(content), "--name", name, owner="studio")
            studio[name] = site["name"]
        p.cli("follow", "rm", "retired", "--owner", "studio")
        self.dns.links[SITE_DOMAIN] = f"/ipns/{studio['docs']}"
        p.cli("publish", "--name", "docs", "--domain", SITE_DOMAIN, "--owner", "studio")
        host = {"Host": SITE_DOMAIN}
        until(lambda: servers.ask(self.gateway, "GET", "/", None, host).body == b"docs 2", "the domain is served")
        exported = p.dir.parent / "docs.key"
        p.cli("publish", "--name", "docs", "--export-key", exported, "--owner", "studio")
        studio["docs_key"] = exported.read_bytes().hex()

    def write_offsite(self, node):
        """The off-site copy gets a large file and the content of studio, with a removed pin.  An order is left undone.

        It is on only during this step, because it would repair the damage that later steps cause."""
        p, key, folder = self.p, self.state["keys"]["studio"], self.p.dir.parent / "offsite"
        for owner in {row["owner"] for row in p.ask("GET", "/v1/owners").json["owners"]} - {"studio"}:
            p.cli("owner", "set", owner, "--offsite", "off")
        p.cli("owner", "set", "archive", "--zone", "real", "--replicas", "1")
        [self.state["large"]] = ask(p, "pin", "add", node.add(LARGE, pin=False), "--wait", owner="archive")
        for name, mode in (("root only", "direct"), ("archived", "recursive")):
            node.put_block(name.encode())
            self.state["studio"][name] = self.pin(name, key, name=name, mode=mode)
        folder.mkdir()
        command, env = p.command, p.up_env
        p.stop()
        p.command = command + flags({"offsite_url": f"file://{folder}", "offsite_zone": "real"})
        p.up_env = env | BACKUP_KEY
        p.start().cli("offsite", "sync")
        p.unpin(self.state["studio"]["archived"], key)
        p.cli("offsite", "sync")

        unmounted = folder.rename(folder.with_name("unmounted"))
        assert p.ask("POST", "/v1/offsite/sync", {"cids": [cid_of("docs 1")]}).status == 202
        until(lambda: p.ask("GET", "/v1/offsite").json.get("error"), "the off-site copy fails")
        p.stop()
        unmounted.rename(folder)
        for backup in sorted(folder.glob("*/store/*"))[:-1]:  # one is enough, and each has 400 kB
            shutil.rmtree(backup)
        p.command, p.up_env = command, env
        p.start()
        until(lambda: p.ask("GET", f"/v1/peers/{node.id}").json.get("up"), "the real node is up")

    def leave_unfinished(self, node):
        """One fetch lacks a block that its gateway does not have either, and another stops at the owner's quota."""
        p, key = self.p, self.state["keys"]["studio"]
        leaves = [Block(size=2**20) for _ in range(8)]
        large = Block(*leaves)
        origins = [Gateway(singly(large, *leaves)).url]
        incomplete = p.pin(node.put_node(cid_of("nowhere")), key, name="incomplete", origin_urls=origins)
        too_large = p.pin(large.text, key, name="too large", origin_urls=origins)
        self.state["studio"] |= {"incomplete": incomplete, "too large": too_large}

        def shown(pin):
            return p.ask("GET", f"/v1/pins/{pin}", key=key).json

        until(lambda: "404" in json.dumps(shown(incomplete).get("origin_status")), "the gateway's reply is stored")
        until(lambda: shown(incomplete).get("unfinished", {}).get("blocks"), "the blocks that arrived are reported")
        until(lambda: shown(too_large).get("unfinished", {}).get("limit") == "quota", "the quota stops the fetch")

    def pin_block(self, node, name, **fields):
        """A pin of the owner media, whose content is its name."""
        node.put_block(name.encode())
        self.state["media"][name] = self.pin(name, self.state["keys"]["media"], name=name, **fields)
        return self.state["media"][name]

    def serve_traffic(self, node):
        """Each of the four kinds is counted, and together they exceed the cap."""
        p, key = self.p, self.state["keys"]["media"]
        terms = ("--currency", "USD", "--rate", "0", "--traffic-rate", str(2**30), "--traffic-cap", "1GiB")
        p.cli("price", "set", "traffic", *terms, "--traffic-included", "120")
        p.cli("price", "assign", "traffic", "--owner", "media")
        route, cid = f"/v1/pins/{self.pin_block(node, 'served')}", cid_of("served")
        replies = [
            p.ask("GET", f"{route}/content", key=key),
            p.ask("GET", self.post(f"{route}/links", {}, key)["path"], key=""),
            servers.ask(self.proxy, "POST", f"/api/v0/cat?arg={cid}", None, {"Authorization": f"Bearer {key}"}),
            servers.ask(self.gateway, "GET", f"/ipfs/{cid}"),
        ]
        assert [reply.body for reply in replies] == [b"served"] * 4, [reply.body for reply in replies]
        p.cli("owner", "set", "media", "--max-traffic", "20")

    def remove_and_replace(self, node):
        """One removal is undone and one is not, and one replacement arrives late and one never."""
        p, key = self.p, self.state["keys"]["media"]
        for name in ("removed for good", "restored"):
            p.unpin(self.pin_block(node, name, tags=["t"], meta={"k": "v"}, priority=2), key)
            until(lambda name=name: node.pinned(cid_of(name)) is None, "it is unpinned")
        ask(p, "pin", "restore", "restored", owner="media")
        ask(p, "pin", "update", self.pin_block(node, "replaced"), "--cid", cid_of("never arrives"), owner="media")
        [late] = ask(p, "pin", "update", self.pin_block(node, "released"), "--cid", cid_of("late"), owner="media")
        until(lambda: "kept" in p.ask("GET", f"/v1/pins/{late['id']}", key=key).json, "the old content is kept")
        node.put_block(b"late")
        until(lambda: node.pinned(cid_of("released")) is None, "the old content is released")

    def follow_ipns(self, node):
        """The first target is pinned, and the second is too large."""
        p, name = self.p, node.rpc("key/gen", arg="site").json["Id"]
        for target, status in ((b"small", "pinned"), (b"large" * 100, "refused")):
            node.ipfs("name", "publish", "--key=site", "--allow-offline", "--ttl=0s", node.put_block(target))
            ask(p, "follow", "add", name, "--every", "24h", "--max-size", "100", owner="media")
            until(lambda s=status: ask(p, "follow", "ls", owner="media")[0]["status"] == s, f"the follow is {status}")
        self.state["media"]["ipns"] = name

    def find_and_lose(self, node):
        """A Kubo pin without a record becomes an entry of lost+found, and the only copy of a pin is corrupt."""
        p, found = self.p, node.put_block(b"found")
        plant(p, node, found)
        p.cli("peer", "verify", node.id, "--wait")
        until(lambda: entries(p).get(found, {}).get("size"), "the entry is measured")
        ask(p, "account", "set", "--email", "media@example.org", owner="media")
        pin = self.pin_block(node, "corrupt")
        corrupt(node, cid_of("corrupt"))
        for fake in self.fakes:  # or they would claim to have the block
            fake.fault("fail", on="dag/export", text="not-found")
        p.cli("pin", "verify", pin, "--wait", "--owner", "media", code=1)
        until(lambda: ask(p, "pin", "ls", "--lost", owner="media"), "the pin is lost")

    def leave_stray(self, node):
        """The only copy of a pin was never ordered, and is on a paused node."""
        p, key = self.p, self.state["keys"]["media"]
        p.cli("peer", "pause", node.id)
        time.sleep(2)  # planners learn of a node's state within planner.peers_refresh
        before, cid = p.ask("GET", "/v1/usage", key=key).json["bytes"], node.put_block(b"stray")
        p.pin(cid, key, name="stray")
        plant(p, node, cid)
        until(lambda: p.ask("GET", "/v1/usage", key=key).json["bytes"] == before + len("stray"), "it is charged")

    def change_contact(self):
        """The code that confirms the new address waits for the mail server."""
        key = self.p.owner_key("media", "none")
        self.p.cli("role", "add", key_subject(key), "owner-admin", "--owner", "media")
        self.p.cli("account", "set", "--email", "new@example.org", PINFOLD_KEY=key)
        self.state["media"]["admin_key"] = key

    def crash_with_failing_job(self):
        """An auth server cannot read its secrets again, stores that, and is killed."""
        p, home = self.p, self.p.dir.parent / "auth"
        options = released.secrets_option(home, self.state) | {"auth_secrets_refresh": "1s"}
        options |= self.store_options | {"data": home, "listen": f"127.0.0.1:{servers.free_port()}"}
        with open(home / "log", "wb") as log:
            auth = subprocess.Popen([servers.PROGRAM, "auth", *flags(options)], env=p.up_env, stdout=log, stderr=log)
        servers.at_exit(auth.kill)
        until(lambda: "serving" in (home / "log").read_text(), "the auth server has read its secrets")
        (home / "secrets.json").unlink()
        until(lambda: "auth server" in json.dumps(attention(p, "jobs_failing")), "its failing job is listed")
        auth.kill()
        auth.wait()

    def interrupt_recount(self):
        """Leaves a claim with its journal, totals that were set aside, and a mark that asks for the next recount."""

        def rows(columns, table):
            statement = f"SELECT {columns} FROM {released.KEYSPACE}.{table}_v5"
            return [json.loads(line) for line in self.offline("cql", statement, "--json").stdout.splitlines()]

        key = self.p.owner_key("recounted")
        self.import_pin("recounted", "counted")  # its wake row marks the owner
        while not any(row["owner"] == "recounted" and row["status"] >= 5 for row in rows("*", "owner_totals")):
            self.p.pin(cid_of(time.time()), key, zones=["zone-0"])
            time.sleep(2)
        self.import_pin("recounted", "marked")
        until(lambda: {"kind": "recount", "doc_key": "recounted"} in rows("kind, doc_key", "documents"), "it is marked")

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

    def postpone_follows(self):
        """Each failed check doubles the pause before the next one, which would change the recorded replies."""
        for owner in ("acme", "media", "studio"):
            [follow] = ask(self.p, "follow", "ls", owner=owner)
            for _ in range(7):
                self.p.cli("follow", "check", follow["name"], "--wait", "--owner", owner, code=1)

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
        "/v1/webhooks?all_owners=true",
        "/v1/payments?all_owners=true",
        "/v1/payments/unmatched",
        "/v1/peers?checks=true",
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
        if owner == "media":
            paths += ["/v1/removed", "/v1/gateway", "/v1/usage/traffic?from=2026-11-01&to=2026-11-01", "/v1/follows"]
            paths += ["/v1/usage", "/v1/keys", *(f"/v1/pins/{pin['id']}" for pin in ask(p, "pin", "ls", owner=owner))]
        if owner == "studio":
            paths += ["/v1/removed", "/v1/follows", "/v1/follows/docs", "/v1/usage"]
            paths += [f"/v1/pins/{pin['id']}" for pin in ask(p, "pin", "ls", owner=owner)]
        if owner == copy_states.OWNER:
            paths += ["/v1/usage", *(f"/v1/pins/{pin}" for pin in state["copy_states"].values())]
        if owner in ("media", "imported", "studio", "archive", copy_states.OWNER, FOUND):
            paths += ["/v1/pins"]
        found += [(p.key, headers, path) for path in paths]
    return found
