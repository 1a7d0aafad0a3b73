"""Which tests each tier runs, and in which build.  docs/development/testing.md describes the suites."""

import dataclasses
from collections.abc import Iterable

KINDS = frozenset({"unit", "contract", "sim", "fuzz", "fault", "style", "system"})
MODIFIERS = frozenset({"asan", "cql", "go", "more", "full", "soak", "threads", "once", "slow", "no-tsan"})


@dataclasses.dataclass(frozen=True)
class Selection:
    """The tests that are in one of the suites `any_of` and in none of `none_of`."""

    any_of: Iterable[str]
    none_of: Iterable[str] = ()

    def matches(self, suites: set[str]) -> bool:
        return not suites.isdisjoint(self.any_of) and suites.isdisjoint({"soak", *self.none_of})


@dataclasses.dataclass(frozen=True)
class Stage:
    """The tests that a tier runs in one build."""

    build: str
    tests: Selection
    minutes: int  # the limit for all of its tests
    slower: int  # multiplies the time limit of each test
    jobs_per_core: int = 3  # many tests wait more than they work
    but_not: Selection = Selection(())  # the tests that another stage runs instead
    whole: bool = False  # also build the programs that no selected test needs

    def selects(self, suites: set[str]) -> bool:
        return self.tests.matches(suites) and not self.but_not.matches(suites)


LATER = {"more", "full"}
NOT_UNDER_ASAN = {"once", "slow", "full"}
ONLY_UNDER_ASAN = Selection({"fuzz", "asan"}, NOT_UNDER_ASAN | LATER)

TIERS = {
    "check": [
        Stage("release", Selection({"unit", "contract", "fuzz", "style"}, {"asan", "cql", "go", *LATER}), minutes=15,
              slower=2),
    ],
    "test": [
        Stage("release", Selection(KINDS - {"style"}, LATER), but_not=ONLY_UNDER_ASAN, minutes=45, slower=2,
              jobs_per_core=4),
    ],
    "lint": [Stage("release", Selection({"style"}, LATER), minutes=30, slower=2, jobs_per_core=2)],
    "asan": [Stage("asan-quick", Selection({"unit", "fuzz", "asan"}, NOT_UNDER_ASAN | LATER), minutes=30, slower=4)],
    "more": [
        Stage("release", Selection({"more", "fuzz"}, {"full"}), minutes=45, slower=2, jobs_per_core=4),
        Stage("asan-quick", Selection({"contract"}, {"asan"} | NOT_UNDER_ASAN | LATER), minutes=30, slower=4),
        Stage("tsan", Selection({"threads"}, {"full", "no-tsan", "once"}), minutes=15, slower=2),
    ],
    "full": [
        Stage("release", Selection(KINDS), minutes=160, slower=2, whole=True),
        Stage("asan", Selection({"unit", "contract", "sim", "fuzz", "system", "asan"}, {"once"}), minutes=60, slower=4),
        Stage("tsan", Selection({"unit", "contract", "sim", "threads"}, {"no-tsan", "once"}), minutes=30, slower=8),
    ],
    "cov": [Stage("cov", Selection(KINDS - {"style"}, {"full"}), minutes=60, slower=5, whole=True)],
}


def suites_of(names: Iterable[str]) -> set[str]:
    """Meson writes each suite as PROJECT:SUITE."""
    return {name.partition(":")[2] for name in names}
