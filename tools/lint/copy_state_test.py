#!/usr/bin/env python3
"""The lint for the raw state of a copy."""

import unittest

from copy_state import findings


class Findings(unittest.TestCase):
    def test_raw_state_is_refused_with_its_line(self):
        for code in ("s == COPY_PINNED", "c->state_gen > 0", "copy_state(c)", "v->copies[i].held", "copy->state"):
            (line,) = findings("store/shown.c", f"/* two\nlines */\n{code}")
            self.assertIn("src/store/shown.c:3:", line)

    def test_the_decoder_the_codecs_and_the_worker_may_use_it(self):
        for name in ("model/copy_status.c", "bus/bus_json.c", "role/worker/carry.c", "store/shown_test.c"):
            self.assertEqual(list(findings(name, "COPY_PINNED")), [])

    def test_comments_and_the_decoded_state_pass(self):
        self.assertEqual(list(findings("store/shown.c", "/* COPY_PINNED */ copy_status(c).health == COPY_LOST")), [])


if __name__ == "__main__":
    unittest.main()
