#!/usr/bin/env python3
"""The lint for tests outside the tiers finds each kind of them, and the tiers divide the tests as documented."""

import itertools
import pathlib
import tempfile
import unittest

import untiered
from tiers import KINDS, MODIFIERS, TIERS

CLASSES = """
class Cases:
    def test_it(self): pass
class One(Cases, servers.Story): pass
class Other(Cases, servers.Story): pass
class Helper(Exception): pass
"""


class Lint(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / "test").mkdir()
        self.file = self.root / "test/a_test.py"
        self.file.write_text(CLASSES)

    def problems(self, *commands, suites=("system",)):
        tests = [untiered.Test(name="a", suites=set(suites), words=words, sources={self.file}) for words in commands]
        return list(untiered.problems(self.root, tests))

    def test_a_file_runs_whole_or_class_by_class(self):
        self.assertEqual(self.problems([]), [])
        self.assertEqual(self.problems(["One"], ["Other"], suites=["soak"]), [])

    def test_a_class_that_no_command_names(self):
        self.assertEqual(self.problems(["One"]), ["test/a_test.py: no test in a meson.build names the class Other"])

    def test_one_case_does_not_stand_for_its_class(self):
        [problem] = self.problems(["One"], ["Other.test_it"])
        self.assertIn("names the class Other", problem)

    def test_a_class_that_inherits_its_cases_from_another_file(self):
        (self.root / "test/cases.py").write_text(CLASSES)
        self.file.write_text("class Third(cases.One): pass\nclass Fourth(Other): pass\n")
        self.assertIn("test/a_test.py: no test in a meson.build names the class Third", self.problems(["Fourth"]))
        self.assertIn("test/a_test.py: no test in a meson.build names the class Fourth", self.problems(["Third"]))

    def test_an_import_from_a_test(self):
        (self.root / "test/helper.py").write_text("from a_test import One\n")
        [problem] = self.problems([])
        self.assertIn("test/helper.py: imports from the test a_test", problem)

    def test_a_file_that_no_test_uses(self):
        names = ["b_contract.c", "b_test.c", "b_test.py", "fuzz_b.c"]
        for name in [*names, "helper.c"]:
            (self.root / "test" / name).touch()
        self.assertEqual([problem.partition(":")[0] for problem in self.problems([])], [f"test/{n}" for n in names])

    def test_suites_that_are_no_tier(self):
        for suites in [], ["more"], ["once", "full"]:
            [problem] = self.problems([], suites=suites)
            self.assertIn("no tier runs it", problem)

    def test_a_misspelt_suite(self):
        self.assertEqual(self.problems([], suites=["system", "mroe"]), ["a: unknown suite 'mroe'"])


class Tiers(unittest.TestCase):
    def combinations(self):
        modifiers = sorted(MODIFIERS - {"soak"})
        for kind, n in itertools.product(KINDS, range(len(modifiers) + 1)):
            yield from ({kind, *chosen} for chosen in itertools.combinations(modifiers, n))

    def builds(self, tier, suites):
        return [stage.build for stage in TIERS[tier] if stage.selects(suites)]

    def builds_of_ci(self, suites):
        return [build for tier in ("test", "lint", "asan") for build in self.builds(tier, suites)]

    def test_ci_runs_each_test_that_no_suite_defers(self):
        for suites in self.combinations():
            self.assertEqual(bool(self.builds_of_ci(suites)), not suites & {"more", "full"}, suites)

    def test_make_test_needs_no_linter_and_one_build(self):
        for suites in self.combinations():
            self.assertIn(self.builds("test", suites), [[]] if "style" in suites else [[], ["release"]], suites)

    def test_only_the_suite_full_waits_for_the_full_tier(self):
        for suites in self.combinations():
            earlier = self.builds_of_ci(suites) + self.builds("more", suites)
            self.assertEqual(bool(earlier), "full" not in suites, suites)

    def test_unit_tests_and_corpora_run_under_asan(self):
        self.assertEqual([self.builds("asan", {kind}) for kind in ("unit", "fuzz")], [["asan-quick"]] * 2)

    def test_the_full_tier_includes_the_others(self):
        for suites in self.combinations():
            earlier = {b.removesuffix("-quick") for b in self.builds_of_ci(suites) + self.builds("more", suites)}
            self.assertLessEqual(earlier, set(self.builds("full", suites)), suites)


if __name__ == "__main__":
    unittest.main()
