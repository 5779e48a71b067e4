"""A model that passes is checked with larger bounds, which may show what the small ones hide."""

from __future__ import annotations

from typing import Annotated

import pytest

from checker import check
from checker.lang import (
    Between,
    Model,
    Relaxed,
    Service,
    Shared,
    Size,
    Sort,
    action,
    always,
    evolve,
    frozen,
    initial,
    process,
    sometimes,
)
from checker.report.text import render_brief


class Worker(Sort):
    """Does nothing."""


@frozen
class State:
    n: Annotated[int, Between(0, "most")]
    m: Annotated[int, Between(0, "other")]


@frozen
class Counters(Model[State]):
    """Two counters, each up to a bound."""

    workers: Size[Worker] = 2
    most: int = 2
    other: int = 2
    step: int = 1
    bad: int = 9
    worse: int = 99

    @initial
    def start(self) -> State:
        return State(0, 0)

    @action
    def count(self, s: State) -> State:
        return evolve(s, n=s.n + self.step)

    @action
    def count_the_other(self, s: State) -> State:
        return evolve(s, m=s.m + 1)

    @always
    def small(self, s: State) -> bool:
        return s.n < self.bad

    @always
    def small_sum(self, s: State) -> bool:
        return s.n + s.m < self.worse

    @sometimes
    def begun(self, s: State) -> bool:
        return s.n > 0


def tried(model: Counters, **given: object) -> list[tuple[dict[str, int], str]]:
    found = check(model, larger_bounds=True, **given)  # type: ignore[arg-type]
    return [(dict(one.constants), one.outcome) for one in found.larger_bounds]


def test_each_bound_is_raised_in_turn_and_then_all_together() -> None:
    """Neither the size of a sort nor what bounds nothing is raised."""
    assert tried(Counters())[:3] == [
        ({"most": 3}, "holds"),
        ({"other": 3}, "holds"),
        ({"most": 3, "other": 3}, "holds"),
    ]


def test_nothing_larger_is_tried_unless_asked() -> None:
    """As in every released version."""
    found = check(Counters(bad=4))
    assert (found.holds, found.larger_bounds) == (True, ())


def test_a_violation_beyond_the_bounds_is_the_result() -> None:
    """With the constants that show it, so that its trace can be replayed."""
    found = check(Counters(bad=4), larger_bounds=["most"])
    assert [prop.name for prop in found.violated] == ["small"]
    assert dict(found.constants)["most"] == 3
    assert found.exit_code == 1
    assert "smaller bounds hide this violation, which appears with most=3" in render_brief(found)


def test_a_violation_may_need_two_larger_bounds() -> None:
    """Neither alone shows it."""
    found = check(Counters(worse=7), larger_bounds=["most", "other"])
    constants = dict(found.constants)
    assert (constants["most"], constants["other"]) == (3, 3)
    assert found["small_sum"].trace is not None


def test_a_constant_that_was_chosen_is_never_changed() -> None:
    """One whose value is not its default was."""
    found = check(Counters(most=1, bad=3), larger_bounds=True)
    assert found.holds
    assert {name for one in found.larger_bounds for name, _ in one.constants} == {"other"}


def test_what_does_not_pass_is_not_looked_at_again() -> None:
    """A violation is one with any bounds."""
    assert check(Counters(bad=1), larger_bounds=True).larger_bounds == ()


@frozen
class Faults(Counters):
    """Its second bound is a budget of faults, and none of them happens."""

    other: Annotated[int, Relaxed(1, "the other counts")] = 0


def test_an_assumption_is_no_bound() -> None:
    """Without it the question is another one."""
    names = {name for constants, _ in tried(Faults()) for name in constants}
    assert names == {"most"}


@frozen
class Refuses(Counters):
    """Two is the most that it can count to."""

    def __attrs_post_init__(self) -> None:
        if self.most > 2:
            raise ValueError("too many")

    @action
    def count_the_other(self, s: State) -> State:
        return evolve(s, m=[1, 2, 3][s.m])


def test_constants_that_the_model_cannot_stand_end_no_check() -> None:
    """Neither a constructor that refuses them nor an action that raises."""
    found = check(Refuses(), larger_bounds=True)
    assert found.holds
    assert [(one.constants, one.outcome) for one in found.larger_bounds] == [((("other", 3),), "refused")]


@pytest.mark.parametrize("free", [[], ["step"], ["workers"]])
def test_without_a_bound_that_may_be_raised_nothing_is_tried(free: list[str]) -> None:
    """The result is that of a plain check."""
    assert check(Counters(), larger_bounds=free).larger_bounds == ()


@frozen
class Far(Counters):
    """What is to happen happens beyond the default bound."""

    @sometimes
    def three(self, s: State) -> bool:
        return s.n == 3


def test_a_larger_bound_may_reach_what_a_small_one_does_not() -> None:
    """The verdict stays open, and the report says which constant is too small."""
    found = check(Far(), larger_bounds=["most"])
    assert (found.exit_code, found["three"].holds) == (3, False)
    assert "also holds with most=6, which reaches three" in render_brief(found)


@frozen
class Lease(Counters):
    """Its second constant is written into the state: another value is another system."""

    @action
    def count_the_other(self, s: State) -> State:
        return evolve(s, m=self.other)


def test_a_constant_that_is_written_into_a_state_is_no_bound() -> None:
    """As the length of a lease is."""
    names = {name for constants, _ in tried(Lease()) for name in constants}
    assert names == {"most"}


class Tally(Service):
    total: int = 0

    async def add(self) -> None:
        self.total += 1


class Counting(Shared):
    tally: Tally


@frozen
class WithoutFaults(Model[Counting]):
    workers: Size[Worker] = 2
    timeouts: int = 0
    crashes: int = 0

    @process
    async def worker(self, s: Counting, me: Worker) -> None:
        await s.tally.add()


@pytest.mark.slow
def test_faults_of_processes_are_not_bounds():
    result = check(WithoutFaults(), larger_bounds=True)
    assert result.holds
    assert result.larger_bounds == ()
    assert not check(WithoutFaults(timeouts=1)).holds
