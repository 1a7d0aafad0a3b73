"""Builds an installation that uses every feature, and compares what its users see."""

import os
import pprint
import subprocess
import time

import probe
import probes_access
import probes_billing
import probes_content
import probes_removal
import servers
from exceptions import TABLE, UNCHANGED
from installation import Installation
from payments import noon

MODULES = probes_billing, probes_content, probes_removal, probes_access  # in the order of their set-up
PROBES = sorted(probe.ALL, key=lambda cls: [module.__name__ for module in MODULES].index(cls.__module__))
DOCUMENT_KINDS = os.environ.get("DOCUMENT_KINDS", servers.ROOT / "build/test/compat/document_kinds")

# The facts that are known without a first look.  Otherwise a probe that sees nothing would pass each operation.
EXPECTED = {
    "Quotas: over the default": 409,
    "Policies: removal": 403,
    "Sessions: statuses": [200, 200],
    "SecondFactors: with a code": True,
    "Links: upload is known": True,
    "AuditLog: problems": [],
    "Invoices: not issued": [b"1"],
    "Pins: content": [True, True, True],
    "Pins: gateway": [True, True, False],
    "KeptContent: on the node": True,
    "Follows: page": b"followed",
    "Sites: address": b"studio 2",
    "Sites: record": True,
    **{f"RemovedSite: {fact}": 404 for fact in ("address", "domain", "certificate", "record")},
    "DenyList: pin": 403,
    "OffsiteCopy: state": "written",
    "Gauges: uncounted copies": 0,
    "Gauges: surplus": 0,
    "Gauges: stale": 0,
    "Webhooks: signed with its secret": True,
}


class Matrix(servers.Story):
    maxDiff = None

    def build(self):
        it = self.it = Installation(self)
        self.probes = {cls.__name__: cls(it) for cls in PROBES}
        it.set_clock(noon(it.first_day))
        it.p.dir.parent.mkdir()
        probes_billing.import_before_first_start(it)
        it.start()
        it.await_node(it.node.id)
        for each in self.probes.values():
            each.set_up_earlier()
        self.probes["Debt"].pass_days()
        it.move_to(it.today)
        it.await_node(it.node.id)
        for name, each in self.probes.items():
            servers.say(f"setting up {name}")
            each.set_up()
        it.cli("offsite", "sync")
        self.await_answers(EXPECTED | {"Attention: items": probes_content.Attention.items})
        self.expected = self.look(self.probes)
        return it

    def look(self, names):
        return {f"{name}: {fact}": value for name in names for fact, value in self.probes[name].look().items()}

    def await_answers(self, expected):
        """Only the probes that still differ are asked again."""
        give_up, wrong = time.monotonic() + servers.PATIENCE, dict(expected)
        while True:
            seen = self.look({fact.split(":")[0] for fact in wrong})
            wrong = {fact: seen[fact] for fact in seen if fact in expected and seen[fact] != expected[fact]}
            if not wrong:
                return
            if time.monotonic() > give_up:
                self.fail("\n".join(f"{fact}\n  expected {pprint.pformat(expected[fact]):.900}\n  seen     "
                                    f"{pprint.pformat(value):.900}" for fact, value in wrong.items()))
            time.sleep(1)

    def expect_gone(self, name):
        """Each fact of that probe has been true, and must now be false."""
        facts = [fact for fact in self.expected if fact.startswith(f"{name}:")]
        self.assertEqual([fact for fact in facts if not self.expected[fact]], [])
        self.before = dict(self.expected)
        self.expected |= dict.fromkeys(facts, False)

    def check(self, *operations):
        """Every probe gives the expected answer, apart from the exceptions of these operations."""
        for row in TABLE:
            if row.operation in operations:
                self.expected[row.fact] = self.before[row.fact] if row.becomes is UNCHANGED else row.becomes
        self.await_answers(self.expected)

    def stored_kinds(self):
        """The server must be stopped."""
        return set(subprocess.check_output([DOCUMENT_KINDS, self.it.p.dir / "store"], text=True).split())
