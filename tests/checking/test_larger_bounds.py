"""A model that passes is rechecked with larger bounds, which may expose bugs that small ones hide."""

from typing import Annotated

import pytest

from checker.api import check_model as check
from checker.api import simulate
from checker.checking import native_search
from checker.checking.plan import larger_bounds, larger_searches, walk_stage
from checker.checking.random_behaviours import RandomBehaviours
from checker.cli.verdict_cache import is_reproducible
from checker.engine.search.budget import INTERRUPTED, OutOfBudget
from checker.engine.search.options import CheckOptions, Walks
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
    boundary,
    evolve,
    frozen,
    initial,
    process,
    sometimes,
)
from checker.lang.errors import CallError
from checker.library.discovery import find
from checker.report.text import render_brief
from checker.result.diagnostics import NoteCode
from checker.result.larger import Sample, WithLarger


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


def list_attempts(model: Counters, **kwargs: object) -> list[tuple[dict[str, int], str]]:
    result = check(model, larger_bounds=True, **kwargs)  # type: ignore[arg-type]
    return [(dict(attempt.constants), attempt.outcome) for attempt in result.larger_bounds]


def test_each_bound_is_raised_in_turn_and_then_all_together() -> None:
    """Sizes of sorts, and constants that bound nothing, are not raised."""
    assert list_attempts(Counters()) == [
        ({"most": 3}, "holds"),
        ({"other": 3}, "holds"),
        ({"most": 3, "other": 3}, "holds"),
        ({"most": 6, "other": 6}, "holds"),
    ]


def test_larger_bounds_are_tried_only_on_request() -> None:
    """This is the default of `check` in every released version."""
    result = check(Counters(bad=4))
    assert (result.holds, result.larger_bounds) == (True, ())


def test_a_violation_beyond_the_bounds_is_the_result() -> None:
    """The result has the constants that expose the violation, so that its trace can be replayed."""
    result = check(Counters(bad=4), larger_bounds=["most"])
    assert [prop.name for prop in result.violated] == ["small"]
    assert dict(result.constants)["most"] == 3
    assert result.exit_code == 1
    assert "found: with the larger bounds most=3" in render_brief(result)


def test_a_violation_may_need_two_larger_bounds() -> None:
    result = check(Counters(worse=7), larger_bounds=["most", "other"])
    constants = dict(result.constants)
    assert (constants["most"], constants["other"]) == (3, 3)
    assert result["small_sum"].trace is not None


def test_a_constant_that_was_chosen_is_never_changed() -> None:
    """A constant counts as chosen if its value differs from its default."""
    result = check(Counters(most=1, bad=3), larger_bounds=True)
    assert result.holds
    assert {name for attempt in result.larger_bounds for name, _ in attempt.constants} == {"other"}


def test_a_failing_model_is_not_rechecked() -> None:
    assert check(Counters(bad=1), larger_bounds=True).larger_bounds == ()


@frozen
class Faults(Counters):
    """Its second bound is a fault budget, but no fault ever happens."""

    other: Annotated[int, Relaxed(1, "the other counts")] = 0


def test_an_assumption_is_not_raised_like_a_bound() -> None:
    """Changing it would check a different claim."""
    names = {name for constants, _ in list_attempts(Faults()) for name in constants}
    assert names == {"most"}


@frozen
class Refuses(Counters):
    """It cannot count beyond two."""

    def __attrs_post_init__(self) -> None:
        if self.most > 2:
            raise ValueError("too many")

    @action
    def count_the_other(self, s: State) -> State:
        return evolve(s, m=[1, 2, 3][s.m])


def test_larger_constants_that_the_model_rejects_do_not_fail_the_check() -> None:
    """A constructor may refuse them, or an action may raise."""
    result = check(Refuses(), larger_bounds=True)
    assert result.holds
    assert [(attempt.constants, attempt.outcome) for attempt in result.larger_bounds] == [
        ((("other", 3),), "refused")
    ]


@pytest.mark.parametrize("free", [[], ["step"], ["workers"]])
def test_without_a_bound_that_may_be_raised_nothing_is_tried(free: list[str]) -> None:
    """The result is that of a plain check."""
    assert check(Counters(), larger_bounds=free).larger_bounds == ()


@frozen
class Far(Counters):
    """Its goal is reachable only beyond the default bound."""

    @sometimes
    def three(self, s: State) -> bool:
        return s.n == 3


def test_a_larger_bound_may_reach_a_sometimes_that_a_small_one_misses() -> None:
    """The verdict stays unknown, and the report says which constant is too small."""
    result = check(Far(), larger_bounds=["most"])
    assert (result.exit_code, result["three"].holds) == (3, False)
    assert "6  holds, reaches three" in render_brief(result)


@frozen
class Lease(Counters):
    """Its second constant is stored in the state, so changing it gives a different system."""

    @action
    def count_the_other(self, s: State) -> State:
        return evolve(s, m=self.other)


def test_a_constant_that_is_written_into_a_state_is_no_bound() -> None:
    """The length of a lease is an example."""
    names = {name for constants, _ in list_attempts(Lease()) for name in constants}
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


def test_faults_of_processes_are_not_bounds():
    result = check(WithoutFaults(), larger_bounds=True)
    assert result.holds
    assert result.larger_bounds == ()
    assert not check(WithoutFaults(timeouts=1)).holds


@frozen
class Wide:
    n: Annotated[int, Between(0, "most")]
    noise: Annotated[int, Between(0, 999)]


@frozen
class Noisy(Model[Wide]):
    """Its bug needs `most=3`, and most steps are irrelevant to the bug."""

    most: int = 2
    bad: int = 4

    @initial
    def start(self) -> Wide:
        return Wide(0, 0)

    @action
    def count(self, s: Wide) -> Wide:
        return evolve(s, n=s.n + 1)

    @action
    def uncount(self, s: Wide) -> Wide | None:
        return evolve(s, n=s.n - 1) if s.n else None

    @action
    def hum(self, s: Wide) -> Wide:
        return evolve(s, noise=(s.noise * 2 + 1) % 61)

    @always
    def small(self, s: Wide) -> bool:
        return s.n < self.bad


@pytest.fixture
def tiny_budget(monkeypatch):
    """Shrink the budget so that no exhaustive search with larger bounds fits."""
    monkeypatch.setattr(larger_searches, "MIN_STATES", 0)
    monkeypatch.setattr(larger_searches, "MULTIPLE", 0)


ENGINES = ["python", "native"]


@pytest.mark.parametrize("engine", ENGINES)
def test_a_walk_finds_the_bug_and_reports_it_with_a_short_trace_and_small_bounds(tiny_budget, engine):
    result = check(Noisy(), larger_bounds=True, engine=engine)
    assert (result.exit_code, result.mode, dict(result.constants)["most"]) == (1, "check", 3)
    assert [(attempt.constants, attempt.outcome) for attempt in result.larger_bounds] == [
        ((("most", 3),), "skipped"),
        ((("most", 3),), "violated"),
    ]
    assert [step.action for step in result["small"].trace.steps[1:]] == ["count"] * 4
    assert NoteCode.SHORTENED_WALK in [note.code for note in result.notes]
    assert not result["deadlock_freedom"].holds


def test_walks_without_a_violation_leave_the_verdict_and_say_what_they_covered(tiny_budget):
    result = check(Noisy(bad=9), larger_bounds=True, engine="python", seed=7)
    assert result.verdict == check(Noisy(bad=9)).verdict
    attempt = result.larger_bounds[-1]
    assert (attempt.constants, attempt.outcome, attempt.sample.seed) == ((("most", 4),), "sampled", 7)
    text = f"4  sampled: {attempt.sample.walks} random walks"
    assert text in render_brief(result)
    assert render_brief(result).count("  holds") == 1


def test_walks_run_in_python_if_the_spec_cannot_be_compiled(tiny_budget, monkeypatch):
    def refuse(task):
        raise CallError("native/no-compiler", "there is no compiler")

    monkeypatch.setattr(native_search, "search_by_native_code", refuse)
    result = check(Noisy(), larger_bounds=True, workers=2)
    assert (result.exit_code, result.engine) == (1, "python")
    passed = check(Noisy(bad=9), larger_bounds=True)
    assert (passed.exit_code, passed.larger_bounds[-1].said) == (0, "there is no compiler")
    assert not is_reproducible(passed)


@frozen
class Stuck(Noisy):
    """It deadlocks at 4."""

    bad: int = 9

    @action
    def count(self, s: Wide) -> Wide | None:
        return evolve(s, n=s.n + 1) if s.n < 4 else None

    @action
    def uncount(self, s: Wide) -> Wide | None:
        return evolve(s, n=s.n - 1) if 0 < s.n < 4 else None

    @action
    def hum(self, s: Wide) -> Wide | None:
        return evolve(s, noise=(s.noise + 1) % 5) if s.n < 4 else None


@frozen
class Falls(Noisy):
    """A step property fails on the way down from 3."""

    bad: int = 9

    @always
    def stays_high(self, s: Wide, t: Wide) -> bool:
        return s.n < 3 or t.n >= 3


@pytest.mark.parametrize(
    ("model", "name", "limit", "actions"),
    [
        (Stuck(), "deadlock_freedom", 4, ["count"] * 4),
        (Falls(), "stays_high", 3, [*["count"] * 3, "uncount"]),
    ],
)
def test_deadlocks_and_step_properties_are_shortened_too(tiny_budget, model, name, limit, actions):
    result = check(model, larger_bounds=True, engine="python")
    assert ([prop.name for prop in result.violated], dict(result.constants)["most"]) == ([name], limit)
    assert [step.action for step in result[name].trace.steps[1:]] == actions


def test_an_instance_out_of_proportion_is_left_to_the_walks(monkeypatch):
    monkeypatch.setattr(larger_searches, "PROPORTIONAL_STATES", 0)
    monkeypatch.setattr(larger_searches, "PROPORTION", 2)
    together, skipped, walks = check(Counters(), larger_bounds=True, engine="python").larger_bounds[2:]
    assert (dict(together.constants), together.outcome) == ({"most": 3, "other": 3}, "holds")
    assert (dict(skipped.constants), skipped.outcome) == ({"most": 4, "other": 4}, "skipped")
    assert (dict(walks.constants), walks.outcome) == ({"most": 5, "other": 5}, "sampled")


def test_an_interrupt_keeps_a_violation_for_which_smaller_bounds_are_being_tried(monkeypatch):
    results, stops, run_check = [], [], larger_searches.run_check

    def interrupted_after_a_violation(model, options):
        if any(result.violated for result in results):
            stops.append(True)
            raise OutOfBudget(INTERRUPTED)
        results.append(run_check(model, options))
        return results[-1]

    monkeypatch.setattr(larger_searches, "run_check", interrupted_after_a_violation)
    result = check(Counters(bad=6), larger_bounds=["most"], stopped=lambda: bool(stops))
    assert (result.exit_code, stops) == (1, [True])


def test_the_first_result_is_announced_only_if_a_recheck_follows():
    announced = []
    for free in (["most"], ["step"]):
        check(Counters(bad=4), larger_bounds=free, before_recheck=announced.append)
    assert [(result.holds, result.larger_bounds) for result in announced] == [(True, ())]


def test_a_violation_is_reported_with_the_smallest_bounds_that_were_jumped_over():
    result = check(Counters(bad=6), larger_bounds=["most"])
    assert (result.exit_code, dict(result.constants)["most"]) == (1, 5)


@frozen
class ShortTable(Counters):
    """An action raises with `most=6`, before the bug that needs `most=4` is reached."""

    bad: int = 5

    @action
    def look_up(self, s: State) -> State | None:
        return s if [0, 0, 0, 0, 0, 0][self.most] else None


def test_an_error_with_the_largest_bounds_does_not_hide_a_violation_with_smaller_ones():
    result = check(ShortTable(), larger_bounds=["most"])
    outcomes = [(dict(attempt.constants)["most"], attempt.outcome) for attempt in result.larger_bounds]
    assert outcomes == [(3, "holds"), (6, "refused"), (4, "violated")]
    assert result.larger_bounds[-1].states is not None


def test_a_spent_budget_keeps_the_violation_with_the_largest_bounds(monkeypatch):
    monkeypatch.setattr(larger_searches, "TRIAL_STATES", 12)
    monkeypatch.setattr(larger_searches, "COMPILATION_STATES", larger_searches.MIN_STATES)
    result = check(Counters(bad=7), larger_bounds=["most"])
    outcomes = [(dict(attempt.constants)["most"], attempt.outcome) for attempt in result.larger_bounds]
    assert outcomes == [(3, "holds"), (6, "violated")]


@frozen
class Window:
    n: Annotated[int, Between("least", 3)]


@frozen
class Shrinking(Model[Window]):
    """A larger `least` would leave out states."""

    least: int = 1

    @initial
    def start(self) -> Window:
        return Window(3)

    @action
    def stay(self, s: Window) -> Window:
        return s

    @always
    def positive(self, s: Window) -> bool:
        return s.n > 0


def test_a_lower_bound_is_not_raised():
    result = check(Shrinking(), larger_bounds=True)
    assert result.holds
    assert not result.larger_bounds


@frozen
class TwoBugs(Noisy):
    """Different walks violate different invariants."""

    most: int = 9
    bad: int = 7

    @always
    def quiet(self, s: Wide) -> bool:
        return s.noise != 48


def test_the_number_of_workers_does_not_change_what_walks_find():
    def violations(seed, workers):
        options = CheckOptions(engine="native", seed=seed, workers=workers, walks=Walks(500, 60, swarm=True))
        return RandomBehaviours.of(TwoBugs(), options).walk().exploration.violations

    results = [violations(seed, 1) for seed in range(12)]
    assert {violation.name for lengths in results for violation in lengths} == {"small", "quiet"}
    assert [violations(seed, 8) for seed in range(12)] == results


def test_a_bug_of_raft_that_needs_more_messages_in_flight_is_found(monkeypatch):
    monkeypatch.setattr(larger_bounds.ClusterStages, "simulate", lambda _, then: then())
    result = check(find("raft-heartbeat-truncates")(max_in_flight=1), larger_bounds=["max_in_flight"])
    assert result.exit_code == 1
    assert dict(result.constants)["max_in_flight"] > 1
    assert NoteCode.SHORTENED_TRACE in [note.code for note in result.notes]  # of the unbounded network


@frozen
class Fenced(Noisy):
    @boundary
    def low(self, s: Wide) -> bool:
        return s.n < 2


@pytest.mark.parametrize("engine", ENGINES)
def test_a_walk_that_leaves_the_boundary_is_reported(engine):
    result = simulate(Fenced(), behaviours=20, depth=30, engine=engine)
    assert [(bound.kind, bound.times > 0) for bound in result.bounds_reached] == [("boundary", True)]


def test_a_recheck_without_time_declares_no_instance(monkeypatch):
    first, declared = check(Counters()), []
    for stage in (larger_searches, walk_stage):
        monkeypatch.setattr(stage, "valid_instance", lambda model, larger: declared.append(larger))
    monkeypatch.setattr(larger_bounds.FirstSearch, "run", lambda _: first)
    result = larger_bounds.check_by_plan(Counters(), CheckOptions(stopped=lambda: True), True, {})
    assert result.holds
    assert declared == []


def test_interrupted_walks_are_reported_with_their_cause():
    attempt = WithLarger((("most", 4),), "not finished", said="interrupted", sample=Sample(0, 3, 90, 0))
    text = render_brief(evolve(check(Counters()), larger_bounds=(attempt,)))
    assert "4  sampled: 3 random walks, interrupted" in text


@frozen
class Parity(Counters):
    """Fails only if both bounds are odd, which they are neither one by one nor at the largest amount."""

    @always
    def one_bound_is_even(self, s: State) -> bool:
        return s.n != self.most or s.m != self.other or s.n % 2 == 0 or s.m % 2 == 0


def test_all_bounds_are_raised_by_one_although_more_would_fit():
    result = check(Parity(), larger_bounds=True)
    assert (result.exit_code, dict(result.larger_bounds[-1].constants)) == (1, {"most": 3, "other": 3})
