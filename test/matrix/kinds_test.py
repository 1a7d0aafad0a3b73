#!/usr/bin/env python3
"""Each kind of document needs a probe that writes it.  The test of the backup checks that the probes really do."""

import re
import unittest

import servers
from exceptions import KINDS_OF_A_MERGE, KINDS_OF_THE_MOVE, TRANSIENT_KINDS
from fixture import PROBES


class Kinds(unittest.TestCase):
    def test_each_kind_has_a_probe(self):
        table = (servers.ROOT / "src/store/document_kinds.c").read_text()
        written = [kind for probe in PROBES for kind in probe.kinds]
        self.assertCountEqual([*written, *TRANSIENT_KINDS, *KINDS_OF_THE_MOVE, *KINDS_OF_A_MERGE],
                              re.findall(r'\.name = "(\w+)"', table))


if __name__ == "__main__":
    unittest.main()
