"""Writers that create, change and delete pins without a pause, while a test does harm to what serves
them, and the checker: each acknowledged pin, change and deletion has to hold, asked one by one, the
lists have to say the same, and in the end all pins are pinned and counted, and the node holds what is
wanted and nothing else.

A call whose answer was lost, or that could not be done just then, is asked again with its idempotency
key: it must be answered in the end, and have happened once.
"""
import collections
import concurrent.futures
import http.client
import json
import os
import random
import threading
import time

import servers
from servers import say, until

OWNERS = 4
SEED = int(os.environ.get("WRITERS_SEED", random.randrange(1 << 32)))


def is_for_later(status, body):
    """Starting, or without a store; nobody knows whether it was done; whoever had the key may be at it."""
    return status in (502, 503, 504) or (status == 409 and b"idempotency_key_in_use" in body)


class Writer(threading.Thread):
    """Does one thing after the other and remembers what was acknowledged.

    pins:   id -> (cid, name) of what lives
    ended:  ids of what was deleted
    known:  what of that was checked one by one already
    """

    def __init__(self, story, number, key):
        super().__init__(daemon=True)
        self.story, self.number, self.key = story, number, key
        self.rand = random.Random(f"{SEED}/{number}")
        self.pins, self.ended, self.known, self.calls = {}, set(), set(), 0
        self.connection = None
        self.wrong = None

    def run(self):
        try:
            while not self.story.over.is_set():
                self.act()
        except Exception as e:  # told by the test's thread
            self.wrong = e

    def act(self):
        self.calls += 1
        what = self.rand.random()
        if not self.pins or what < (0.55 if len(self.pins) < 150 else 0.1):
            # Every eighth CID is shared by all writers: requests of several owners on one copy.
            cid = servers.cid_of(self.rand.randrange(50) if what < 0.07 else self.rand.random())
            self.call("POST", None, cid, f"w{self.number}-{self.calls}")
            return
        pin = self.rand.choice(list(self.pins))
        cid, name = self.pins[pin]
        if what < 0.8:
            self.call("PATCH", pin, cid, f"w{self.number}-{self.calls}")
        else:
            self.call("DELETE", pin, cid, name)

    def call(self, method, pin, cid, name):
        """Until it is answered.  `cid` and `name`: what holds once it is done."""
        with self.story.turn:
            self.story.turn.wait_for(lambda: not self.story.checking)
            self.story.busy += 1
        try:
            self.attempt(method, pin, cid, name, f"{self.number}-{self.calls}")
        finally:
            with self.story.turn:
                self.story.busy -= 1
                self.story.turn.notify_all()

    def attempt(self, method, pin, cid, name, key):
        body = {"POST": {"cid": cid, "name": name}, "PATCH": {"name": name}, "DELETE": None}[method]
        status, text = self.insist(method, f"/v1/pins/{pin}" if pin else "/v1/pins", body, key)
        self.pins.pop(pin, None)
        if status != {"POST": 202, "PATCH": 200, "DELETE": 204}[method]:
            raise AssertionError(f"{method} {pin} {cid} {name} {key}: {status} {text}")
        if method == "DELETE":
            self.ended.add(pin)
        else:
            self.pins[json.loads(text)["id"]] = (cid, name)

    def insist(self, *request):
        while True:
            status, body = self.once(*request)
            if status and not is_for_later(status, body):
                return status, body
            self.story.refused[status] += 1
            time.sleep(0.05)

    def once(self, method, path, body, key):
        """(status, body), or (0, None) if there was no answer."""
        headers = {"Authorization": f"Bearer {self.key}", "Idempotency-Key": key}
        if body is not None:
            headers["Content-Type"] = "application/json"
        try:
            if not self.connection:
                self.connection = http.client.HTTPConnection("127.0.0.1", self.story.pinfold.port, timeout=60)
            self.connection.request(method, path, json.dumps(body) if body else None, headers)
            response = self.connection.getresponse()
            return response.status, response.read()
        except (OSError, http.client.HTTPException):
            self.connection.close()
            self.connection = None
            return 0, None

    def check_each(self, everything):
        """What it was told holds: all of it, or what is new and a sample of the rest."""
        facts = [(pin, True) for pin in self.pins] + [(pin, False) for pin in self.ended]
        old = [f for f in facts if f in self.known]
        if not everything:
            facts = [f for f in facts if f not in self.known] + self.rand.sample(old, min(5, len(old)))
        for pin, there in facts:
            status, body = self.insist("GET", f"/v1/pins/{pin}", None, "none")
            if status != (200 if there else 404):
                raise AssertionError(f"{pin} {'is lost' if there else 'was deleted'}: {status} {body}")
            got = json.loads(body)
            if there and (got["cid"], got["name"]) != self.pins[pin]:
                raise AssertionError(f"{pin} has to be {self.pins[pin]}: {body}")
        self.known |= set(facts)


class Story(servers.Story):
    """Once `kubo` and `pinfold` are there, begin().

    refused: how often writers had to ask again, by status; 0: there was no answer
    """

    writer_class = Writer

    def begin(self, writers):
        say(f"seed {SEED} (WRITERS_SEED)")
        self.rand = random.Random(SEED)
        self.over, self.turn = threading.Event(), threading.Condition()
        self.addCleanup(self.over.set)
        self.checking, self.busy, self.refused = False, 0, collections.Counter()
        self.keys = [self.pinfold.owner_key(f"owner{n}") for n in range(OWNERS)]
        self.writers = [self.writer_class(self, n, self.keys[n % OWNERS]) for n in range(writers)]
        for w in self.writers:
            w.start()

    def calls(self):
        """How many there were, and so far nothing went wrong."""
        self.assertEqual([str(w.wrong) for w in self.writers if w.wrong], [])
        return sum(w.calls for w in self.writers)

    def pause(self):
        """All calls are answered, and none begins until resume()."""
        with self.turn:
            self.checking = True
            if not self.turn.wait_for(lambda: self.busy == 0, servers.PATIENCE):
                raise AssertionError("calls are never answered")
        self.calls()

    def resume(self):
        with self.turn:
            self.checking = False
            self.turn.notify_all()

    def check_each(self, everything=False):
        with concurrent.futures.ThreadPoolExecutor(len(self.writers)) as pool:
            list(pool.map(lambda w: w.check_each(everything), self.writers))
        say(f"{sum(len(w.pins) for w in self.writers)} pins, {sum(len(w.ended) for w in self.writers)} deletions hold")

    def check_lists(self):
        for n, key in enumerate(self.keys):
            reply = self.pinfold.ask("GET", "/v1/pins", key=key, headers={"Accept": "application/x-ndjson"})
            self.assertEqual(reply.status, 200)
            listed = [(line["id"], line["cid"], line["name"]) for line in reply.lines]
            wanted = {(p, *v) for w in self.writers[n::OWNERS] for p, v in w.pins.items()}
            self.assertEqual(set(listed) - wanted, set(), "listed and not asked for")
            self.assertEqual(wanted - set(listed), set(), "acknowledged and not listed")
            self.assertEqual(len(listed), len(wanted), "listed twice")

    def end(self):
        """No more writers, and everything is checked."""
        self.pause()
        self.over.set()
        self.check_each(everything=True)
        self.check_lists()
        wanted = {cid for w in self.writers for cid, _ in w.pins.values()}
        self.check_nodes(wanted)
        for n, key in enumerate(self.keys):
            self.comes_about(lambda: sum(line["status"] != "pinned" for line in self.pinfold.ask(
                "GET", "/v1/pins", key=key, headers={"Accept": "application/x-ndjson"}).lines),
                f"all pins of owner {n} are pinned")
            totals = collections.Counter(pinned=sum(len(w.pins) for w in self.writers[n::OWNERS]))
            until(lambda: collections.Counter(self.pinfold.ask("GET", "/v1/usage", key=key).json["pins"]) == totals,
                  f"the totals of owner {n} say so", 3 * servers.PATIENCE, every=1)  # a sweep, and two counts

    def check_nodes(self, wanted):
        self.comes_about(lambda: len(set(self.kubo.pins()) ^ wanted), f"the node holds the {len(wanted)} CIDs and no others")

    def comes_about(self, left, what):
        """However long it takes, as long as it gets on."""
        while n := left():
            until(lambda: left() < n, f"{what}: {n} to go", every=5)
