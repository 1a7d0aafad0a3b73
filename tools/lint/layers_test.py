#!/usr/bin/env python3
"""The layer check finds each kind of forbidden dependency."""

import pathlib
import unittest

import layers

DECLARATION = "struct bus_msg message_of(const struct copy *copy,\n\t\t\t  size_t n) MUST_CHECK;\n"
DEFINITION = "struct bus_msg message_of(const struct copy *copy,\n\t\t\t  size_t n)\n{\n\treturn other(n);\n}\n"


def check(files: dict[str, str]) -> list[str]:
    return layers.check({pathlib.PurePath(path): text for path, text in files.items()})


class Layers(unittest.TestCase):
    def test_a_folder_includes_only_those_below_it(self) -> None:
        self.assertEqual(check({"service/billing/a.c": '#include "service/b.h"\n'}), [])
        self.assertEqual(
            check({"service/b.c": '#include "service/billing/a.h"\n'}),
            ["src/service/b.c:1: service/ must not include service/billing/"],
        )

    def test_a_folder_declares_no_function_of_a_folder_above_it(self) -> None:
        self.assertEqual(check({"planning/a.h": DECLARATION, "planning/b.c": DEFINITION}), [])
        self.assertEqual(check({"planning/a.h": DECLARATION, "role/ttl/b.c": "static " + DEFINITION}), [])
        for path in ("planning/a.h", "planning/a.c"):
            self.assertEqual(
                check({path: "\n" + DECLARATION, "role/ttl/b.c": DEFINITION}),
                [f"src/{path}:2: planning/ must not declare message_of(), which role/ttl/ defines"],
            )

    def test_the_table_has_no_cycle(self) -> None:
        self.assertEqual(layers.cycles({"a": "a b c", "b": "c", "c": ""}), [])
        self.assertEqual(
            layers.cycles({"a": "b", "b": "c", "c": "a"}), ["the table of layers has a cycle: a -> b -> c -> a"]
        )


if __name__ == "__main__":
    unittest.main()
