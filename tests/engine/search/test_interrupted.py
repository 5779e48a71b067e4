"""Spec code that never returns is interrupted, its location is reported, and earlier results are kept."""

import itertools
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from contextlib import suppress
from datetime import datetime, timedelta
from functools import partial
from pathlib import Path
from random import Random
from types import SimpleNamespace
from typing import Annotated, Any, ClassVar

import pytest

from checker.api import check_model as check
from checker.api import simulate
from checker.engine.native.behaviour import TraceBuilder as Rebuilder
from checker.engine.reference import endless, watchdog
from checker.engine.reference.watchdog import Watchdog
from checker.engine.search import budget
from checker.engine.search.behaviour import TraceBuilder
from checker.engine.search.budget import Meter
from checker.engine.search.system import OutOfBudget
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
from checker.result.result import Evidence
from specs.transactions.transaction_commit import TransactionCommit

Small = Annotated[int, Between(0, 5)]

HOUR = 3600.0
SKIPPED = [0.0]
"""Seconds by which the clock of budgets is ahead.  The code under test decides when time is up, not the machine's speed."""


@pytest.fixture(autouse=True)
def _impatient(monkeypatch: pytest.MonkeyPatch) -> None:
    SKIPPED[0] = 0.0
    clock = SimpleNamespace(monotonic=lambda: time.monotonic() + SKIPPED[0], process_time=time.process_time)
    monkeypatch.setattr(watchdog, "time", clock)
    monkeypatch.setattr(budget, "time", clock)
    monkeypatch.setattr(watchdog, "LOOK_EVERY_S", 0.002)
    monkeypatch.setattr(watchdog, "SUSPICIOUS_S", 0.01)
    monkeypatch.setattr(endless, "TRACE_S", 0.02)
    # `grows` moves the clock past these limits; nothing else comes near them.
    monkeypatch.setattr(watchdog, "CALL_S", HOUR / 2)
    monkeypatch.setattr(watchdog, "AGAIN_S", HOUR / 2)


def in_main_thread(work: Callable[[], Any]) -> Any:
    return work()


def in_other_thread(work: Callable[[], Any]) -> Any:
    future: Future[Any] = Future()

    def run() -> None:
        try:
            future.set_result(work())
        except BaseException as error:
            future.set_exception(error)

    threading.Thread(target=run, daemon=True).start()
    return future.result(120)


in_any_thread = pytest.mark.parametrize("run", [in_main_thread, in_other_thread])


def stays(value: int) -> int:
    """Never returns, and repeats its state from the second iteration on."""
    while value < 10:
        value = max(value, 3)
    return value


def grows(value: int) -> int:
    """Never repeats a state, and uses up any time budget."""
    while value >= 0:
        value += 1
        SKIPPED[0] += HOUR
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


@in_any_thread
@pytest.mark.parametrize("model", ENDLESS, ids=lambda model: model.__name__)
def test_a_function_that_never_returns_is_a_spec_error_with_its_line(
    model: type[Model[Any]], run: Any
) -> None:
    """This is detected even without a time budget."""
    with pytest.raises(SpecError) as caught:
        run(lambda: check(model()))
    problem = caught.value.problem
    assert problem.code == "spec/never-returns"
    assert problem.at is not None
    assert (problem.at.file, "value" in " ".join(problem.notes)) == (__file__, True)
    assert "value" in Path(__file__).read_text().splitlines()[problem.at.line - 1]


@frozen
class Grows(Steps):
    @action
    def ticks(self, s: State) -> State | None:
        return evolve(s, now=s.now + 1 if s.now < 3 else grows(s.now))


@in_any_thread
@pytest.mark.parametrize("engine", ["auto", "python"])
def test_a_function_that_is_still_running_at_the_timeout_is_named(engine: Any, run: Any) -> None:
    result = run(lambda: check(Grows(), timeout_s=HOUR, engine=engine))
    assert result.exit_code == 3
    assert result.stopped.startswith(
        "the time budget of 3600 s ran out in `ticks` (test_interrupted.py, line "
    )
    assert "`ticks` had not returned, with s = State(now=3)" in result.notes
    assert result["comes_to_two"].verdict.evidence is Evidence.BOUNDED


def test_a_stuck_simulation_times_out_too() -> None:
    result = simulate(Grows(), timeout_s=HOUR)
    assert "in `ticks`" in (result.stopped or "")
    assert (result.states.distinct, result.states.depth) == (4, 4)


@in_any_thread
def test_the_stop_callback_is_polled_in_the_callers_thread_while_a_spec_is_stuck(run: Any) -> None:
    threads: set[int] = set()

    def stopped() -> bool:
        threads.add(threading.get_ident())
        return SKIPPED[0] > 0

    result, thread = run(lambda: (check(Grows(), stopped=stopped), threading.get_ident()))
    assert result.stopped.startswith("interrupted in `ticks`")
    assert threads == {thread}


@frozen
class Breaks(Steps):
    """Violates an invariant. In each subclass, a function that helps to report the violation never returns."""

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
    result = check(model(), timeout_s=HOUR)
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


def test_endless_recursion_is_reported_with_a_location() -> None:
    with pytest.raises(SpecError, match="RecursionError") as caught:
        check(Recurs())
    assert caught.value.problem.at is not None
    assert caught.value.problem.at.file == __file__


# -- which calls are reported as endless --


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


def spins() -> None:
    while True: pass  # noqa: E701  # fmt: skip


def discards_the_result() -> None:
    s = State(now=0)
    while s.now < 3:
        evolve(s, now=s.now + 1)


def scans(numbers: tuple[int, ...] = (1, 2)) -> None:
    while True:
        for number in numbers:
            max(number, 3)


def sleeps() -> None:
    while True:
        time.sleep(0.0001)


def starts_late() -> None:
    for _ in range(10**6):
        pass
    stays(0)


Ballot = Annotated[int, Between(0, 1)]
Vote = bool | None


def names_types() -> None:
    while Ballot is not Vote:
        pass


def reads_the_clock() -> None:
    end = time.monotonic() + HOUR
    while time.monotonic() < end:
        pass


def reads_the_date() -> None:
    end = str(datetime.now() + timedelta(1))
    while str(datetime.now()) < end:
        pass


def waits_for_a_file() -> None:
    import os

    while os.path.exists(__file__):
        pass


def take_one() -> int:
    LEFT[0] -= 1
    return LEFT[0]


def changes_a_global_in_a_callee() -> None:
    while take_one():
        pass


class Tally:
    count: ClassVar[int] = 0


def changes_a_class() -> None:
    while Tally.count >= 0:
        Tally.count += 1


def filters() -> list[None]:
    return [
        item  # on lines of their own
        for item in itertools.repeat(None, 10**9)
        if item
    ]


@in_any_thread
@pytest.mark.parametrize(
    "function",
    [turns, waits, waits_within, spins, discards_the_result, scans, sleeps, starts_late, names_types],
)
def test_a_loop_that_repeats_its_state_is_reported_as_endless(function: Callable[[], None], run: Any) -> None:
    with pytest.raises(SpecError) as caught:
        run(lambda: Watchdog().run(function))
    assert caught.value.problem.code == "spec/never-returns"


@pytest.mark.parametrize(
    "function",
    [
        repeats, counts, sums, takes, pairs, uses_up, asks_a_counter, asks_a_method, reads_the_clock, reads_the_date,
        waits_for_a_file, changes_a_global_in_a_callee, changes_a_class, filters,
    ],
)  # fmt: skip
def test_a_loop_that_may_end_is_not_called_endless(function: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    """The changing value may be in an iterator, a closure or a global. Time runs out after 500 traced events."""
    events = itertools.count()

    def is_active(detector: endless.LoopDetector) -> bool:
        if threading.current_thread() is threading.main_thread() and next(events) >= 500:
            SKIPPED[0] += HOUR
        return detector.loop is None and not SKIPPED[0]

    monkeypatch.setattr(endless.LoopDetector, "is_active", property(is_active))
    with pytest.raises(SpecError) as caught:
        Watchdog(HOUR).run(function)
    assert caught.value.problem.code == "run/unfinished"


@in_any_thread
def test_a_slow_function_runs_once_and_returns_its_result(run: Any) -> None:
    calls: list[int] = []

    def slow() -> int:
        calls.append(threading.get_ident())
        before = sys.gettrace()
        iterations = 0
        while not endless.is_being_traced():
            iterations += 1
        while sys.gettrace() is not before:
            iterations += 1
        return threading.get_ident()

    assert [run(lambda: Watchdog().run(slow))] == calls


# -- the watchdog --


@in_any_thread
def test_no_interruption_is_raised_after_the_call_returns(run: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    """The call returns at about the moment when the watchdog interrupts it."""
    monkeypatch.setattr(watchdog, "LOOK_EVERY_S", 0.0002)
    monkeypatch.setattr(watchdog, "CALL_S", 0.0)

    def race() -> None:
        tracer = sys.gettrace()
        for number in range(40):
            with suppress(SpecError):
                Watchdog(0.0).run(partial(time.sleep, number / 50_000))
            assert sys.gettrace() is tracer

    run(race)
    assert not [thread for thread in threading.enumerate() if thread.name == "quorate-watchdog"]


def test_no_thread_is_started_in_a_browser(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(watchdog, "sys", SimpleNamespace(platform="emscripten"))
    assert "quorate-watchdog" not in [thread.name for thread in Watchdog(HOUR).run(threading.enumerate)]


STRESS = """
import gc, sys, threading, time
from checker.engine.reference import endless, watchdog

watchdog.LOOK_EVERY_S = watchdog.SUSPICIOUS_S = endless.TRACE_S = 0.0005
sys.setswitchinterval(1e-5)
gc.set_threshold(20)
# Each collection in the timer thread hands over the GIL, so that the watched thread pops its frames.
gc.callbacks.append(lambda *_: threading.current_thread().name == "quorate-watchdog" and time.sleep(1e-4))

def deep(n):
    return [] if n == 0 else [deep(n - 1)]

def other(n, a=1, b=2, c=3):
    return n and other(n - 1) + 1

def work():
    for _ in range(5000):
        deep(40), other(60)
    print("done")

watchdog.Watchdog().run(work)
threading.Thread(target=lambda: watchdog.Watchdog().run(work)).start()
"""


def test_garbage_collections_in_the_timer_thread_do_not_crash_the_interpreter(tmp_path: Path) -> None:
    script = tmp_path / "stress.py"
    script.write_text(STRESS)
    done = subprocess.run([sys.executable, script], capture_output=True, text=True, timeout=300, check=False)
    assert (done.returncode, done.stdout, done.stderr) == (0, "done\ndone\n", "")


def test_another_exhausted_budget_keeps_its_own_reason() -> None:
    def spends() -> None:
        raise OutOfBudget("the money ran out")

    with pytest.raises(SpecError, match="the money ran out"):
        Watchdog(10).run(spends)


@pytest.mark.parametrize("engine", ["python", "native"])
def test_a_violation_is_reported_even_if_its_trace_cannot_be_rebuilt(
    engine: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Rebuilding a trace calls the spec's functions, which may hang."""
    asked: list[bool] = []

    def looks(*_: Any) -> int:
        asked.append(True)
        return grows(3)

    monkeypatch.setattr(TraceBuilder, "beyond", looks)
    monkeypatch.setattr(Rebuilder, "trace_to", looks)
    result = check(Breaks(), properties=["is_small"], stopped=lambda: bool(asked), engine=engine)
    assert result.exit_code == 1
    violated = result["is_small"]
    assert violated.trace is None
    assert violated.evidence.startswith("a counterexample of 3 steps, omitted: interrupted in ")


class Waiting:
    """A stop callback that waits for another thread, in a loop in which nothing changes."""

    def __call__(self) -> bool:
        while not RELEASED:
            pass
        return False

    def method(self) -> bool:
        return self()


RELEASED: list[bool] = []


@pytest.mark.parametrize("callback", [Waiting(), Waiting().method, partial(Waiting().method)])
def test_a_waiting_callback_is_not_an_endless_spec(callback: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(watchdog, "SUSPICIOUS_S", 0.0)
    monkeypatch.setattr(Meter, "due", lambda meter: True)
    RELEASED.clear()
    threading.Timer(0.15, RELEASED.append, [True]).start()
    assert check(TransactionCommit(), engine="python", stopped=callback).holds
