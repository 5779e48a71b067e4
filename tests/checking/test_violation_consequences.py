"""The search past a violated step property adds a violated invariant, and never costs the user the first violation."""

from typing import Annotated

import pytest
from attrs import evolve
from quorate import Between, Model, action, always, frozen, initial

from checker.checking.consequence import add_violated_invariant
from checker.engine.search.budget import Budget
from checker.engine.search.options import CheckOptions
from tests.one_search import check

PYTHON = CheckOptions(engine="python")


@frozen
class Counter:
    n: Annotated[int, Between(0, 9)]


@frozen
class Counting(Model[Counter]):
    @initial
    def start(self) -> Counter:
        return Counter(0)

    @action
    def up(self, s: Counter) -> Counter | None:
        self.visit(s)
        return Counter(s.n + 1) if s.n < 8 else None

    def visit(self, s: Counter) -> None:
        return

    @always
    def small(self, s: Counter) -> bool:
        return s.n < 7

    @always
    def stays(self, s: Counter, t: Counter) -> bool:
        return t.n == s.n


@frozen
class Raising(Counting):
    def visit(self, s: Counter) -> None:
        assert s.n != 4


@frozen
class Looping(Counting):
    def visit(self, s: Counter) -> None:
        while s.n == 4:
            pass


@frozen
class Diverging(Counting):
    def visit(self, s: Counter) -> None:
        rounds = 0
        while s.n == 4:
            rounds += 1


def test_the_invariant_that_fails_later_is_added() -> None:
    first = check(Counting(), engine="python")
    assert [prop.name for prop in first.violated] == ["stays"]
    both = add_violated_invariant(Counting(), first, PYTHON)
    assert {prop.name for prop in both.violated} == {"small", "stays"}
    assert evolve(both, properties=first.properties, seconds=first.seconds) == first
    assert both.seconds > first.seconds


@pytest.mark.parametrize(
    ("model", "timeout_s"),
    [
        (Raising(), None),
        (Looping(), None),
        (Diverging(), 0.2),
    ],
)
def test_a_fault_beyond_the_violation_does_not_hide_it(model: Counting, timeout_s: float | None) -> None:
    first = check(model, engine="python")
    assert first.exit_code == 1
    options = evolve(PYTHON, budget=Budget(timeout_s=timeout_s))
    result = add_violated_invariant(model, first, options)
    assert evolve(result, seconds=first.seconds) == first
    assert result.seconds > first.seconds
