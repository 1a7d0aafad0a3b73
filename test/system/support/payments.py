"""What billing tests talk to: fakes of Stripe and an EVM node, a provider of one's own, and a webhook receiver."""

import contextlib
import datetime
import http.server
import json
import os
import re
import signal
import socket
import subprocess
import threading
import time
import urllib.parse

import servers
from servers import until

SKEW_CLOCK = os.environ.get("SKEW_CLOCK", str(servers.ROOT / "build/test/lib/libskew_clock.so"))
MINIMUM = 377580  # a whole amount for each day of any month
PAYER, SHOP, TOKEN = (f"0x{digit * 40}" for digit in "197")
TRANSFER = "0xddf252ad1be2c89b69c2b068fc378daa952ba7f163c4a11628f55a4df523b3ef"
FAST = {"billing_poll": "200ms", "billing_check": "300ms", "webhooks_retry": "200ms", "origins_allow": "127.0.0.1/32"}


def ask(p, *args, owner="acme"):
    return [json.loads(line) for line in p.cli(*args, "--owner", owner, "--json").stdout.splitlines()]


def clock_at(moment):
    """The environment of a process whose wall clock shows `moment` now, in seconds since 1970."""
    skew = str(int(moment - time.time()))
    return {"LD_PRELOAD": SKEW_CLOCK, "SKEW_S": skew, "ASAN_OPTIONS": "verify_asan_link_order=0"}


def restart_at(p, moment):
    p.kill()
    p.up_env = p.env(key=False, **clock_at(moment), **getattr(p, "secrets", {}))
    return p.start()


def noon(day):
    return datetime.datetime.fromisoformat(f"{day}T12:00:00+00:00").timestamp()


def restart_on(p, day):
    """The operator confirms the new date."""
    restart_at(p, noon(day)).ask("POST", "/v1/clock/confirm", {})


def server(test, kubos=None, secrets=(), **options):
    """Not started yet.  `secrets` are options that only the environment or a file may give."""
    p = servers.Pinfold(test.dir / test._testMethodName, kubos or [test.fake().url], **FAST | options)
    p.secrets = {f"PINFOLD_BILLING_{name.upper()}": value for name, value in dict(secrets).items()}
    p.up_env = p.env(key=False, **p.secrets)
    test.addCleanup(p.kill)
    return p


def invoice_of(p, owner, number):
    return p.ask("GET", f"/v1/invoices/{number}", headers={"Pinfold-Owner": owner}).json


def issue(p, owner, provider, currency="USD", *options):
    """Issues an invoice of a minimum charge, and returns a function that reads it."""
    name = f"{provider}-{currency}"
    p.cli(
        "price",
        "set",
        name,
        "--currency",
        currency,
        "--rate",
        "0",
        "--minimum",
        str(MINIMUM),
        "--provider",
        provider,
        *options,
    )
    p.cli("price", "assign", name, "--owner", owner)
    number = ask(p, "invoice", "issue", owner=owner)[0]["number"]
    return lambda: invoice_of(p, owner, number)


def await_payment(invoice, status):
    return until(
        lambda: (now := invoice()).get("payment", {}).get("status") == status and now, f"the payment is {status}"
    )


def start_tool(name, *args):
    """(process, port) of a server of tools/payment-server."""
    tool, port = servers.ROOT / "tools/payment-server", servers.free_port()
    subprocess.run([tool, "install"], check=True)
    process = subprocess.Popen([tool, name, str(port), *args], stdout=subprocess.DEVNULL)
    servers.at_exit(servers.end_process, process, signal.SIGKILL)

    def listens():
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)):
            return True

    until(listens, f"{name} listens")
    return process, port


class JsonServer:
    """Subclasses define handle(method, path, headers, body), which gives (status, JSON), or None to hang up."""

    def __init__(self, test, address=("127.0.0.1", 0)):
        outer = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                with outer.lock:
                    reply = outer.handle(self.command, self.path, self.headers, body)
                if reply:
                    data = json.dumps(reply[1]).encode()
                    with contextlib.suppress(OSError):
                        self.send_response(reply[0])
                        for name, value in outer.reply_headers.items():
                            self.send_header(name, value)
                        self.send_header("Content-Length", str(len(data)))
                        self.end_headers()
                        self.wfile.write(data)

            do_GET = do_POST

            def log_message(self, *_):
                pass

        self.lock, self.reply_headers = threading.Lock(), {}
        self.http = http.server.ThreadingHTTPServer(address, Handler)
        self.url = f"http://{address[0]}:{self.http.server_port}"
        threading.Thread(target=self.http.serve_forever, args=(0.05,), daemon=True).start()
        test.addCleanup(self.http.server_close)
        test.addCleanup(self.http.shutdown)


class Receiver(JsonServer):
    """Keeps each webhook request in `requests`, as (headers, body, status)."""

    def __init__(self, test, *address):
        self.requests, self.status, self.reply = [], 204, None
        super().__init__(test, *address)

    def handle(self, method, path, headers, body):
        self.requests.append((dict(headers), body, self.status))
        return self.status and (self.status, self.reply)

    def accepted(self):
        """{id: payload}"""
        return {head["webhook-id"]: json.loads(body) for head, body, status in list(self.requests) if status == 204}

    def types(self):
        return [payload["type"] for payload in self.accepted().values()]


class OwnProvider(JsonServer):
    """payments.proto over HTTP.  `invoices` has the requests by id, each with its status."""

    def __init__(self, test):
        self.invoices, self.down = {}, False
        super().__init__(test)

    def call(self, method, request):
        if method == "CreateInvoice":
            self.invoices.setdefault(request["id"], request | {"status": "open"})
        invoice = self.invoices.get(request["id"], {"status": "void"})
        if method == "VoidInvoice" and invoice["status"] != "paid":
            invoice["status"] = "void"
        return {"status": invoice["status"], "url": f"https://pay.example.org/{request['id']}"}

    def handle(self, method, path, headers, body):
        if self.down or headers["Authorization"] != "Bearer token":
            return 503, {}
        return 200, self.call(path[1:], json.loads(body))


class FakeStripe(JsonServer):
    """Customers, invoices, credit notes, payment records and idempotency keys.

    `hook(name)` follows each call; if it is true, the reply is lost.
    `errors` maps a call to "before" or "after": its next request fails there with a 500, which its key then replays.
    The calls in `refused` get a 403, as with a key that lacks their right.
    """

    MINIMUM = 50

    def __init__(self, test):
        self.customers, self.invoices, self.keys, self.requests, self.sent = {}, {}, {}, [], []
        self.errors, self.hidden, self.balances = {}, set(), {}
        self.notes, self.records, self.refused = {}, {}, set()
        self.hook = lambda name: False
        super().__init__(test)

    def go_live(self):
        """The live key sees nothing of test mode."""
        with self.lock:
            self.hidden, self.keys = {*self.customers, *self.invoices}, {}

    def attempt(self, invoice, status, error=None):
        intent = {"id": invoice["id"].replace("in", "pi"), "status": status, "last_payment_error": error}
        invoice |= {"intent": intent, "attempt_count": 1}

    def pay(self, invoice, at=None):
        with self.lock:
            if invoice["status"] in ("open", "uncollectible"):
                self.attempt(invoice, "succeeded")
                invoice |= {"by_card": invoice["amount_due"] - invoice["amount_paid"], "paid_at": at and int(at)}
                self.change(invoice, amount_paid=invoice["by_card"])

    def change(self, invoice, **amounts):
        for name, amount in amounts.items():
            invoice[name] += amount
        invoice["amount_remaining"] = invoice["amount_due"] - invoice["amount_paid"]
        if invoice["amount_remaining"] == 0:
            invoice["status"] = "paid"

    def add_note(self, invoice, amount, to_balance=0, refunded=0, outside=0, metadata=None):
        """None if Stripe refuses it."""
        before = min(amount, invoice["amount_remaining"])
        credited = invoice["pre_payment_credit_notes_amount"] + invoice["post_payment_credit_notes_amount"]
        if amount - before != to_balance + refunded + outside or not 0 < amount <= invoice["total"] - credited:
            return None
        amounts = {"pre_payment_credit_notes_amount": before, "post_payment_credit_notes_amount": amount - before}
        self.change(invoice, amount_due=-before, **amounts)
        if to_balance:
            self.balances[invoice["customer"]] = self.balances.get(invoice["customer"], 0) - to_balance
        note = {"id": f"cn_{len(self.notes)}", "invoice": invoice["id"], "status": "issued", "total": amount}
        note |= {"pre_payment_amount": before, "post_payment_amount": amount - before, "out_of_band_amount": outside}
        note |= {"refunds": [{"amount_refunded": refunded}] if refunded else [], "metadata": metadata or {}}
        return self.notes.setdefault(note["id"], note)

    def credit(self, invoice, amount, **how):
        """As in the dashboard."""
        with self.lock:
            return self.add_note(invoice, amount, **how)

    def post_note(self, invoice, form, metadata):
        line = form.get("lines[0][invoice_line_item]"), form.get("lines[0][tax_amounts][0][tax_rate]")
        if line != (("il_1", "txr_1") if "lines" in invoice else (None, None)):
            return 400, {"error": {"message": "a line with manual tax amounts is credited with tax_amounts"}}
        amount = sum(int(value) for key, value in form.items() if key == "amount" or key.endswith("[amount]"))
        note = self.add_note(invoice, amount, outside=int(form.get("out_of_band_amount", 0)), metadata=metadata)
        if not note:
            return 400, {"error": {"message": "the amounts do not add up"}}
        note["tax"] = int(form.get("lines[0][tax_amounts][0][amount]", 0))
        return 200, note

    def void_note(self, note):
        invoice = self.invoices[note["invoice"]]
        if invoice["status"] != "open":
            return None
        self.change(invoice, amount_due=note["total"], pre_payment_credit_notes_amount=-note["total"])
        note["status"] = "void"
        return note

    def handle(self, method, path, headers, body):
        self.requests.append((method, path, dict(headers), body))
        if headers["Authorization"] != "Bearer sk_test_1":
            return 401, {"error": {"message": "Invalid API Key provided"}}
        url, key = urllib.parse.urlsplit(path), headers["Idempotency-Key"]
        form = dict(urllib.parse.parse_qsl(body.decode() or url.query))
        invoice = re.search(r"in_\d+", url.path)
        name = f"{method} {re.sub('(in|cn|cus)_[0-9]+', 'ID', url.path)}"
        if name in self.refused:
            return 403, {"error": {"message": f"The key may not {name}"}}
        if key in self.keys:
            asked, reply = self.keys[key]
            return (
                reply if asked == (path, body) else (400, {"error": {"message": "the key was used for another call"}})
            )
        if {invoice and invoice[0], form.get("customer")} & self.hidden:
            return 404 if invoice else 400, {"error": {"code": "resource_missing", "message": "No such object"}}
        error = self.errors.pop(name, None)
        reply = error != "before" and json.loads(
            json.dumps(self.call(name, form, invoice and self.invoices[invoice[0]], url.path.split("/")))
        )
        if error:
            reply = 500, {"error": {"message": "An unknown error occurred"}}
        if key:
            self.keys[key] = (path, body), reply
        return None if self.hook(name) else reply

    def read(self, name, form):
        if name == "GET /v1/customers":
            return {"data": [c for c in self.customers.values() if c["id"] not in self.hidden]}
        if name == "GET /v1/invoices":  # newest first, one per page
            ids = [i["id"] for i in self.invoices.values() if form.get("customer") in (None, i["customer"])][::-1]
            ids = ids[ids.index(form["starting_after"]) + 1 :] if "starting_after" in form else ids
            return {"data": [self.invoices[i] for i in ids[:1]], "has_more": len(ids) > 1}
        if name == "GET /v1/refunds":
            return {"data": self.invoices[form["payment_intent"].replace("pi", "in")].get("refunds", [])}
        if name == "GET /v1/credit_notes":
            return {"data": [note for note in self.notes.values() if note["invoice"] == form["invoice"]]}
        invoice = self.invoices[form["invoice"]]
        payment = {"id": "inpay_1", "status": "open", "payment": {"payment_intent": invoice.get("intent")}}
        if invoice.get("by_card"):
            payment |= {"status": "paid", "amount_paid": invoice["by_card"]}
            payment["status_transitions"] = {"paid_at": invoice["paid_at"]}
        attached = [
            {"id": f"inpay_{r['id']}", "status": "paid", "amount_paid": r["amount"], "payment": {"payment_record": r}}
            for r in self.records.values()
            if r.get("invoice") == invoice["id"]
        ]
        return {"data": [payment, *attached]}

    def finalize(self, invoice):
        carried = self.balances.pop(invoice["customer"], 0)
        due = invoice["total"] + carried
        invoice |= {"status": "open", "hosted_invoice_url": f"https://invoice.example.org/{invoice['id']}"}
        invoice |= {"amount_due": due, "starting_balance": carried, "ending_balance": 0, "amount_remaining": due}
        invoice |= {"amount_paid": 0, "pre_payment_credit_notes_amount": 0, "post_payment_credit_notes_amount": 0}
        invoice["due_date"] = int(noon(invoice["metadata"].get("pinfold_date", "2031-01-01")))
        if due < self.MINIMUM:
            self.balances[invoice["customer"]] = due
            invoice |= {"status": "paid", "amount_due": 0, "amount_remaining": 0, "ending_balance": due}
        self.sent.append(invoice)

    def call(self, name, form, invoice, path):
        metadata = {key[9:-1]: value for key, value in form.items() if key.startswith("metadata[")}
        action = name.removeprefix("POST /v1/invoices/ID/")
        if name.startswith("GET"):
            return 200, invoice or self.read(name, form)
        if name == "POST /v1/customers":
            made = form | {"id": f"cus_{len(self.customers)}", "metadata": metadata}
            return 200, self.customers.setdefault(made["id"], made)
        if name == "POST /v1/invoices":
            made = form | {"id": f"in_{len(self.invoices)}", "status": "draft", "metadata": metadata}
            return 200, self.invoices.setdefault(made["id"], made | {"subtotal": 0, "total": 0})
        if name == "POST /v1/invoiceitems" and self.invoices[form["invoice"]]["status"] == "draft":
            for total in ("subtotal", "total"):
                self.invoices[form["invoice"]][total] += int(form["amount"])
            return 200, {"id": "ii_1"}
        if name == "POST /v1/credit_notes":
            return self.post_note(self.invoices[form["invoice"]], form, metadata)
        if name == "POST /v1/customers/ID":
            self.customers[path[3]] |= form
            return 200, self.customers[path[3]]
        if name == "POST /v1/credit_notes/ID":
            self.notes[path[3]]["metadata"] |= metadata
            return 200, self.notes[path[3]]
        if name == "POST /v1/credit_notes/ID/void":
            note = self.void_note(self.notes[path[3]])
            return (200, note) if note else (400, {"error": {"message": "the invoice is not open"}})
        if name == "POST /v1/payment_records/report_payment":
            made = {"id": f"pr_{len(self.records)}", "amount": int(form["amount_requested[value]"])}
            return 200, self.records.setdefault(made["id"], made | {"metadata": metadata})
        if action == "void" and (invoice.get("amount_paid") or invoice.get("pre_payment_credit_notes_amount")):
            return 400, {"error": {"message": "it has payments or credit notes"}}
        if action == "attach_payment" and invoice["status"] in ("open", "uncollectible"):
            self.records[form["payment_record"]]["invoice"] = invoice["id"]
            self.change(invoice, amount_paid=self.records[form["payment_record"]]["amount"])
        elif name == "POST /v1/invoices/ID":
            invoice["metadata"] |= metadata
        elif action == "add_lines" and invoice["status"] == "draft":
            amounts = {key: int(value) for key, value in form.items() if key.endswith("[amount]")}
            invoice["subtotal"] += sum(amount for key, amount in amounts.items() if "tax" not in key)
            invoice["total"] += sum(amounts.values())
            if invoice["total"] != invoice["subtotal"]:
                invoice["lines"] = {"data": [{"id": "il_1", "taxes": [{"tax_rate_details": {"tax_rate": "txr_1"}}]}]}
        elif action == "finalize" and invoice["status"] == "draft":
            self.finalize(invoice)
        elif action in ("void", "pay", "mark_uncollectible") and invoice["status"] in ("open", "uncollectible"):
            if action == "void" and (carried := invoice["starting_balance"]):
                self.balances[invoice["customer"]] = self.balances.get(invoice["customer"], 0) + carried
            invoice |= form | {"status": {"void": "void", "pay": "paid"}.get(action, "uncollectible")}
            if action == "pay":
                invoice["amount_remaining"] = 0
        else:
            return 400, {"error": {"message": f"{name} is not possible now"}}
        return 200, invoice


class FakeChain(JsonServer):
    """An EVM node with one token of 6 decimals.  `transfers` has (block, amount), each to SHOP."""

    def __init__(self, test):
        self.times, self.transfers, self.payers, self.offset = [0] * 100, [], {}, 0
        self.max_range, self.hide_once, self.down, self.scans = 500, False, False, 0
        super().__init__(test)

    def set_day(self, day):
        self.offset = noon(day) - time.time()

    def mine(self, blocks):
        self.times += [int(time.time() + self.offset) - 60] * blocks

    def transfer(self, amount, blocks=1, payer=PAYER):
        with self.lock:
            self.payers[len(self.times)] = payer
            self.transfers.append((len(self.times), amount))
            self.mine(blocks)

    def topics(self, block):
        return [TRANSFER, *(f"0x{address[2:]:0>64}" for address in (self.payers[block], SHOP))]

    def logs(self, first, last, sender):
        found = [
            {"address": TOKEN, "topics": self.topics(block), "blockNumber": hex(block), "data": hex(amount)}
            | {"transactionHash": f"0x{block:064x}", "logIndex": "0x0"}
            for block, amount in self.transfers
            if first <= block <= last and sender in (None, self.topics(block)[1])
        ]
        if found and self.hide_once:
            self.hide_once = False
            return []
        return found

    def handle(self, method, path, headers, body):
        call, head = json.loads(body), len(self.times) - 1
        if self.down:
            return 503, {}
        if call["method"] == "eth_getLogs":
            self.scans += 1
            first, last = (int(call["params"][0][name], 16) for name in ("fromBlock", "toBlock"))
            if last - first >= self.max_range:
                return 200, {"error": {"code": -32005, "message": "the block range is too large"}}
            return 200, {"result": self.logs(first, last, call["params"][0]["topics"][1])}
        if call["method"] == "eth_getBlockByNumber":
            tag = call["params"][0]
            number = {"latest": head, "finalized": head - 2}.get(tag) or int(tag, 16)
            at = int(time.time() + self.offset) if tag == "latest" else self.times[number]
            return 200, {"result": {"number": hex(number), "timestamp": hex(at)}}
        return 200, {"result": hex({"eth_chainId": 1, "eth_blockNumber": head, "eth_call": 6}[call["method"]])}


class Providers:
    def __init__(self, test):
        self.test, self.stripe, self.chain = test, FakeStripe(test), FakeChain(test)

    def server(self, kubos, **options):
        """Not started yet."""
        evm = {"billing_evm_recipient": SHOP, "billing_evm_tokens": f"USDC={TOKEN}", "billing_evm_confirmations": "3"}
        secrets = {"stripe_key": "sk_test_1", "evm_url": self.chain.url}
        return server(self.test, kubos, secrets, billing_stripe_url=self.stripe.url, **evm | options)
