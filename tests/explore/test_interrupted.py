"""What a spec does that does not end: it is ended in time, the place is named, and what was found stays found."""

from __future__ import annotations

import itertools
import sys
import threading
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from random import Random
from typing import Annotated, Any

import pytest

from checker import check, simulate
from checker.explore.behaviour import Behaviours
from checker.explore.budget import Meter
from checker.explore.reference import watchdog
from checker.explore.reference.watchdog import Watchdog
from checker.explore.system import OutOfBudget
from checker.lang import (
    Between,
    Formula,
    Model,
    action,
    always,
    boundary,
    eventually,
    evolve,
    frozen,
    initial,
    one_of,
    sometimes,
    temporal,
)
from checker.lang.errors import SpecError
from checker.native.behaviour import Rebuilder
from checker.result.result import Evidence
from specs.transactions.transaction_commit import TransactionCommit
from tests.more_time import with_more_time

Small = Annotated[int, Between(0, 5)]


def stays(value: int) -> int:
    """Never returns: from the second round on nothing changes."""
    while value < 10:
        value = max(value, 3)
    return value


def grows(value: int) -> int:
    """Would return one day."""
    while value >= 0:
        value += 1
    return value


@frozen
class State:
    now: Small


@frozen
class Steps(Model[State]):
    """Counts from 0 to 5, and again."""

    @initial
    def start(self) -> State:
        return State(now=0)

    @action
    def ticks(self, s: State) -> State | None:
        return evolve(s, now=(s.now + 1) % 6)

    @sometimes
    def comes_to_two(self, s: State) -> bool:
        return s.now == 2


@frozen
class Begins(Steps):
    @initial
    def start(self) -> State:
        return State(now=stays(0))


@frozen
class Acts(Steps):
    @action
    def ticks(self, s: State) -> State | None:
        return evolve(s, now=s.now + 1 if s.now < 3 else stays(s.now))


@frozen
class Holds(Steps):
    @always
    def is_fine(self, s: State) -> bool:
        return s.now < 3 or stays(s.now) > 0


@frozen
class Inside(Steps):
    @boundary
    def is_near(self, s: State) -> bool:
        return s.now < 3 or stays(s.now) > 0


@frozen
class Ranges(Steps):
    def some(self, s: State) -> range:
        return range(stays(s.now))

    @action
    def jumps(self, s: State, to: Small = one_of(some)) -> State | None:
        return evolve(s, now=to)


@frozen
class Hopes(Steps):
    @temporal
    def gets_there(self) -> Formula:
        return eventually(lambda s: stays(s.now) > 3)


@frozen
class Catches(Steps):
    @action
    def ticks(self, s: State) -> State | None:
        while s.now == 3:
            try:
                stays(s.now)
            except Exception:
                continue
        return evolve(s, now=s.now + 1)


ENDLESS = [Begins, Acts, Holds, Inside, Ranges, Hopes, Catches]


@pytest.mark.parametrize("model", ENDLESS, ids=lambda model: model.__name__)
def test_a_function_that_never_returns_is_a_mistake_with_its_line(model: type[Model[Any]]) -> None:
    """Also without any budget."""
    with pytest.raises(SpecError) as caught:
        check(model())
    problem = caught.value.problem
    assert problem.code == "spec/never-returns"
    assert problem.at is not None
    assert (problem.at.file, "value" in " ".join(problem.notes)) == (__file__, True)
    assert "value" in Path(__file__).read_text().splitlines()[problem.at.line - 1]
    for thread in threading.enumerate():
        if thread.name == "quorate-follower":
            thread.join(60)
            assert not thread.is_alive(), "the call goes on after the check"


@frozen
class Grows(Steps):
    @action
    def ticks(self, s: State) -> State | None:
        return evolve(s, now=s.now + 1 if s.now < 3 else grows(s.now))


@pytest.mark.parametrize("engine", ["auto", "python"])
def test_a_function_that_may_return_one_day_is_named_where_time_runs_out(engine: Any) -> None:

    @with_more_time
    def _(seconds: float) -> None:
        result = check(Grows(), timeout_s=seconds, engine=engine)
        assert result.exit_code == 3
        assert result.stopped is not None
        assert result.stopped.startswith(
            f"the time budget of {seconds:g} s ran out in `ticks` (test_interrupted.py, line "
        )
        assert "`ticks` had not returned, with s = State(now=3)" in result.notes
        assert result["comes_to_two"].verdict.evidence is Evidence.BOUNDED


def test_simulations_end_too() -> None:

    @with_more_time
    def _(seconds: float) -> None:
        result = simulate(Grows(), timeout_s=seconds)
        assert "in `ticks`" in (result.stopped or "")
        assert (result.states.distinct, result.states.depth) == (4, 4)


def test_who_asks_to_stop_is_heard_though_nobody_looks() -> None:

    @with_more_time
    def _(seconds: float) -> None:
        asked = time.monotonic() + seconds
        result = check(Grows(), stopped=lambda: time.monotonic() >= asked)
        assert (result.stopped or "").startswith("interrupted in `ticks`")


def test_other_threads_are_ended_like_the_main_one() -> None:

    @with_more_time
    def _(seconds: float) -> None:
        found: list[Any] = []
        thread = threading.Thread(target=lambda: found.append(check(Grows(), timeout_s=seconds)), daemon=True)
        thread.start()
        thread.join()
        assert "in `ticks`" in found[0].stopped


@frozen
class Breaks(Steps):
    """Violated, and then what is asked about the violation does not end."""

    @always
    def is_small(self, s: State) -> bool:
        return s.now < 3


@frozen
class Draws(Breaks):
    def lanes(self, s: State) -> tuple[Any, ...]:
        return (stays(s.now),)


@frozen
class Tells(Breaks):
    def lane_event(self, action: str, arguments: Any, s: State) -> Any:
        return grows(s.now)


@frozen
class Shows(Breaks):
    def lanes(self, s: State) -> tuple[Any, ...]:
        return ("only",)

    def lane_state(self, lane: Any, s: State) -> Any:
        return (stays(s.now),)


@frozen
class Labels(Shows):
    def lane_state(self, lane: Any, s: State) -> Any:
        return (s.now,)

    def label(self, value: Any) -> Any:
        return grows(value)


@frozen
class Explains(Breaks):
    """The walk for the reason runs the source of a property again."""

    @always
    def is_small(self, s: State) -> bool:
        frame = sys._getframe(1)
        while frame.f_back is not None:
            if frame.f_code.co_name == "walk":
                grows(s.now)
            frame = frame.f_back
        return s.now < 3


@pytest.mark.parametrize("model", [Draws, Tells, Shows, Labels, Explains], ids=lambda model: model.__name__)
def test_a_violation_is_reported_though_its_explanation_does_not_end(model: type[Model[Any]]) -> None:

    @with_more_time
    def _(seconds: float) -> None:
        result = check(model(), timeout_s=seconds)
        assert result.exit_code == 1
        violated = result["is_small"]
        assert violated.trace is not None
        assert len(violated.trace.steps) == 4
        assert violated.why or violated.trace.undrawn


@frozen
class Recurs(Steps):
    @action
    def ticks(self, s: State) -> State | None:
        return self.ticks(s)


def test_endless_recursion_has_a_place() -> None:
    with pytest.raises(SpecError, match="RecursionError") as caught:
        check(Recurs())
    assert caught.value.problem.at is not None
    assert caught.value.problem.at.file == __file__


# -- which calls are said to last for ever --


def turns() -> None:
    there = [1, 2]
    while there:
        there = there[::-1]


def waits() -> None:
    while True:
        pass


def waits_within(numbers: range = range(10**9)) -> None:
    for number in numbers:
        while number == 3:
            pass


def repeats() -> None:
    for _ in itertools.repeat(None, 10**9):
        pass


def counts() -> None:
    number = 0
    while number < 10**9:
        number += 1


def sums() -> int:
    return sum(1 for _ in range(10**9))


def takes() -> None:
    numbers = iter(range(10**9))
    while next(numbers, None) is not None:
        pass


def ones() -> Iterator[int]:
    while True:
        yield 1


def pairs() -> None:
    for _ in zip(range(10**9), ones(), strict=False):
        pass


LEFT = [10**9]


def uses_up() -> None:
    while LEFT[0] > 0:
        LEFT[0] -= 1


def counter() -> Callable[[], int]:
    number = 0

    def more() -> int:
        nonlocal number
        number += 1
        return number

    return more


def asks_a_counter() -> None:
    more = counter()
    while more() < 10**9:
        pass


def asks_a_method() -> None:
    following = Random(0).random
    while following() > 1e-12:
        pass


@pytest.mark.parametrize("function", [turns, waits, waits_within])
def test_a_loop_that_comes_back_to_where_it_was_never_ends(function: Callable[[], None]) -> None:
    assert never_ends(function)


@pytest.mark.parametrize(
    "function", [repeats, counts, sums, takes, pairs, uses_up, asks_a_counter, asks_a_method]
)
def test_nothing_is_said_of_a_loop_that_may_end(function: Callable[[], None]) -> None:
    """What has changed may be in an iterator, in what a function remembers, or outside of the function."""
    assert not never_ends(function)


def never_ends(function: Callable[[], Any]) -> bool:
    """Whether that is found out before time runs out."""
    try:
        Watchdog(0.2).run(function)
    except SpecError as error:
        assert error.problem.code in ("run/unfinished", "spec/never-returns")  # noqa: PT017
        return error.problem.code == "spec/never-returns"
    pytest.fail("it has ended")


# -- the watchdog --


def test_nothing_comes_after_the_end(monkeypatch: pytest.MonkeyPatch) -> None:
    """Whatever was sent at the last moment is caught before the call returns."""
    monkeypatch.setattr(watchdog, "LOOK_EVERY_S", 0.001)
    monkeypatch.setattr(watchdog, "CALL_S", 0.0)
    ended = 0

    def work(seconds: float) -> bool:
        until = time.monotonic() + seconds
        while time.monotonic() < until:
            pass
        return True

    for number in range(300):
        try:
            Watchdog(0.001).run(lambda number=number: work(number % 30 / 10_000))
        except SpecError:
            ended += 1
        for _ in range(100):
            pass
    assert ended < 300
    assert not [each for each in threading.enumerate() if each.name == "quorate-watchdog"]


def test_what_runs_out_elsewhere_has_its_own_reason() -> None:
    def spends() -> None:
        raise OutOfBudget("the money ran out")

    with pytest.raises(SpecError, match="the money ran out"):
        Watchdog(10).run(spends)


@pytest.mark.parametrize("engine", ["python", "native"])
def test_a_violation_stays_though_its_behaviour_cannot_be_found_again(
    engine: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The way to a state is looked for with functions of the spec, which may take long."""
    asked: list[bool] = []

    def looks(*_: Any) -> int:
        asked.append(True)
        return grows(3)

    monkeypatch.setattr(Behaviours, "beyond", looks)
    monkeypatch.setattr(Rebuilder, "to", looks)
    result = check(Breaks(), properties=["is_small"], stopped=lambda: bool(asked), engine=engine)
    assert result.exit_code == 1
    violated = result["is_small"]
    assert violated.trace is None
    assert violated.evidence.startswith("a counterexample of 3 steps, left out: interrupted in ")


class Slow:
    """A callback of a caller that takes long at first, and notes in which threads it runs."""

    def __init__(self) -> None:
        self.threads: list[str] = []

    def __call__(self) -> bool:
        self.threads.append(threading.current_thread().name)
        time.sleep(0.6 * (len(self.threads) == 1))
        return False

    def method(self) -> bool:
        return self()

    def changes(self, given: list[int]) -> bool:
        return self()


@pytest.mark.parametrize("form", [lambda slow: slow.method, lambda slow: partial(slow.method)])
def test_a_slow_callback_is_not_called_again(form: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    """A call of a spec that lasts long is repeated in another thread, to see whether it can end."""
    monkeypatch.setattr(watchdog, "SUSPICIOUS_S", 0.0)
    monkeypatch.setattr(Meter, "due", lambda meter: True)
    slow = Slow()
    assert check(TransactionCommit(), engine="python", stopped=form(slow)).holds
    assert slow.threads
    assert "quorate-follower" not in slow.threads


def test_a_call_with_a_changeable_argument_is_not_repeated(monkeypatch: pytest.MonkeyPatch) -> None:
    """A wrapper around a method of a search took its counts away for a second time."""
    monkeypatch.setattr(watchdog, "SUSPICIOUS_S", 0.0)
    slow = Slow()
    Watchdog().run(partial(slow.changes, []))
    assert slow.threads == [threading.current_thread().name]
