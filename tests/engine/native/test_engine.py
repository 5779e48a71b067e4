"""End-to-end tests of the native engine: it matches CPython, respects budgets and gives clear errors."""

import time
from collections.abc import Callable
from itertools import pairwise
from math import comb, factorial
from types import SimpleNamespace
from typing import Any

import pytest

from checker.api import check_model as check
from checker.api import simulate
from checker.engine.native.outcome import ResultReader
from checker.lang.errors import CallError, SpecError
from checker.report.text import render
from checker.result.result import Evidence, Result
from specs.consensus.paxos import Paxos
from specs.transactions.two_phase_commit import TwoPhaseCommit, TwoPhaseCommitUnilateralAbort
from tests.engine.native.specs import (
    AssertsNothingMore,
    Detour,
    Endless,
    FailsAndRaises,
    Falls,
    Fenced,
    Judges,
    Ladder,
    Marking,
    Misjudges,
    Nothing,
    Overfull,
    Passing,
    Queueing,
    Returning,
    Stumbles,
    TooWide,
    Writing,
)


def check_on_both_engines(model: Any, **options: Any) -> tuple[Result, Result]:
    """The results of both engines."""
    return check(model, engine="python", **options), check(model, engine="native", **options)


def summarise(result: Result) -> tuple[Any, ...]:
    """The parts of a result that must not depend on the engine."""
    bounds = {(b.kind, b.bound, b.times, b.first_depth) for b in result.bounds_reached}
    properties = [(p.name, p.verdict, len(p.trace.steps) if p.trace else None) for p in result.properties]
    taken = {action.name: action.taken for action in result.actions}
    return result.verdict, result.states, bounds, properties, taken, result.stopped


@pytest.mark.parametrize(
    "model",
    [Detour(), Judges(), Fenced(), Marking(), Passing(), Returning(), TwoPhaseCommit(), Paxos()],
    ids=lambda m: type(m).__name__,
)
@pytest.mark.parametrize("symmetry", [True, False], ids=["symmetry", "whole"])
@pytest.mark.parametrize("keep_going", [True, False], ids=["on", "first"])
def test_both_engines_agree(model: Any, symmetry: bool, keep_going: bool) -> None:
    """Verdicts, counts, bounds and trace lengths match, even for values that overflow their C storage."""
    python, native = check_on_both_engines(model, symmetry=symmetry, keep_going=keep_going)
    assert summarise(native) == summarise(python)
    assert (python.engine, native.engine) == ("python", "native")


@pytest.mark.parametrize("model", [Stumbles(), Misjudges()], ids=["action", "property"])
def test_an_exception_gives_the_same_error_in_both_engines(model: Any) -> None:
    """The error code, source location and text all match."""
    problems = []
    for engine in ("python", "native"):
        with pytest.raises(SpecError) as raised:
            check(model, engine=engine)  # type: ignore[arg-type]
        problem = raised.value.problem
        problems.append((problem.code, problem.what, problem.at))
    assert problems[0] == problems[1]


def test_a_violation_in_the_last_level_leaves_no_property_undecided() -> None:
    """All states have been expanded by then, so the other properties get verdicts too."""
    for workers in (1, 2):
        result = check(Returning(), engine="native", workers=workers)
        verdicts = {prop.name: prop.verdict.evidence for prop in result.properties}
        assert verdicts == {
            "forgets": Evidence.EXHAUSTIVE,
            "slowly": Evidence.VIOLATED,
            "remembers": Evidence.VIOLATED,
            "deadlock_freedom": Evidence.EXHAUSTIVE,
        }


def test_states_are_counted_even_if_the_group_order_overflows() -> None:
    """Thirty-six nodes have more than 2^128 permutations, but every orbit is small."""
    result = check(Passing(nodes=36), engine="native")
    assert result.states.distinct == 36
    assert result.states.represented == sum(comb(36, held) * held for held in range(1, 37))


def test_an_overflowing_state_count_is_not_an_error() -> None:
    """The verdicts are still valid, but the number of represented states is unknown."""
    result = check(Queueing(), engine="native")
    assert result.states.distinct == 41
    assert result["deadlock_freedom"].verdict.evidence is Evidence.VIOLATED
    assert result.states.represented is None
    assert any("at least 2^128 states" in note for note in result.notes)
    assert "41 orbits represent at least 2^128 states" in " ".join(render(result).split())
    assert check(Queueing(nodes=20), engine="native").states.represented == sum(
        factorial(20) // factorial(left) for left in range(21)
    )


def problem_of(run: Callable[[], Result]) -> tuple[Any, ...]:
    """The fields of the SpecError that `run` raises."""
    with pytest.raises(SpecError) as raised:
        run()
    problem = raised.value.problem
    return problem.code, problem.what, problem.at, problem.why, problem.instead


@pytest.mark.parametrize("search", ["bfs", "dfs"])
def test_an_initial_state_outside_its_types_is_an_error(search: Any) -> None:
    """It is the reference engine's error, and is not reported as a reached bound."""
    model = Overfull(most=2)
    python = problem_of(lambda: check(model, engine="python", search=search))
    native = problem_of(lambda: check(model, engine="native", search=search))
    assert native == python
    assert python[0] == "state/outside-bounds"
    assert "an initial state puts 4" in python[1]


def test_simulation_rejects_an_initial_state_outside_its_types() -> None:
    model = Overfull(most=2)
    python = problem_of(lambda: simulate(model, behaviours=5, engine="python"))
    native = problem_of(lambda: simulate(model, behaviours=5, engine="native"))
    assert native == python
    assert python[0] == "state/outside-bounds"


def test_any_number_of_workers_finds_the_same() -> None:
    model = TwoPhaseCommit(rms=6)
    sequential, *parallel = [check(model, engine="native", symmetry=False, workers=n) for n in (1, 2, 4)]
    assert [summarise(result) for result in parallel] == [summarise(sequential)] * 2
    assert sequential.states.distinct == 50_816


def test_counterexamples_are_shortest_with_many_workers() -> None:
    for workers in (1, 3):
        result = check(TwoPhaseCommitUnilateralAbort(), engine="native", workers=workers)
        trace = result["consistency"].trace
        assert trace is not None
        assert len(trace.steps) - 1 == 9


def test_depth_first_visits_the_same_states() -> None:
    result = check(TwoPhaseCommit(rms=5), engine="native", symmetry=False, search="dfs")
    assert (result.states.distinct, result.states.generated) == (8832, 58_146)
    assert str(result.verdict) == "exhaustive for this size"


@pytest.mark.parametrize(
    ("budget", "stopped"),
    [
        ({"max_states": 1000}, "the budget of 1000 states ran out"),
        ({"max_depth": 5}, "the depth budget of 5 ran out"),
        ({"timeout_s": 0.3}, "the time budget of 0.3 s ran out"),
    ],
    ids=["states", "depth", "time"],
)
def test_a_budget_that_runs_out_is_unknown(budget: dict[str, Any], stopped: str) -> None:
    """The partial counts are reported along with the reason for stopping."""
    result = check(Endless(), engine="native", **budget)
    assert result.stopped == stopped
    assert result.verdict.evidence is Evidence.UNKNOWN
    assert result.exit_code == 3
    assert result.states.distinct > 0


def test_memory_that_runs_out_is_unknown() -> None:
    """The search stops cleanly at the budget."""
    import psutil

    before = psutil.Process().memory_info().rss
    limit = before + 200_000_000
    result = check(Endless(), engine="native", memory_gib=limit / 2**30)
    assert result.stopped is not None
    assert result.stopped.startswith("the memory budget of ")
    assert result.verdict.evidence is Evidence.UNKNOWN
    assert result.states.distinct > 1_000_000


def test_a_search_can_be_interrupted() -> None:
    counts: list[int] = []
    result = check(
        Endless(),
        engine="native",
        progress=lambda now: counts.append(now.generated),
        stopped=lambda: any(counts),  # compiling may take long on a busy machine
    )
    assert result.stopped == "interrupted"
    assert result.states.generated > 0


def test_progress_is_reported_while_it_runs() -> None:
    """The reported counts never decrease."""
    counts: list[int] = []
    check(
        Endless(),
        engine="native",
        progress=lambda now: None if now.compiling else counts.append(now.generated),
        stopped=lambda: len(counts) > 3,
    )
    assert counts == sorted(counts)


def test_compaction_reports_its_miss_probability_and_weakens_the_verdict() -> None:
    """The counts are unchanged here, but the verdict is only "exhaustive within bounds"."""
    result = check(TwoPhaseCommit(rms=6), engine="native", symmetry=False, compact_bits=48)
    assert result.states.distinct == 50_816
    assert result.compaction is not None
    assert result.compaction.bits == 48
    assert 0 < result.compaction.missed < 1e-6
    assert str(result.verdict) == "exhaustive within bounds"
    violated = check(TwoPhaseCommitUnilateralAbort(), engine="native", compact_bits=32)
    trace = violated["consistency"].trace
    assert trace is not None
    assert len(trace.steps) - 1 == 9


def test_the_engine_is_chosen_by_the_size_of_the_model() -> None:
    """Small models are never compiled."""
    assert check(TwoPhaseCommit()).engine == "python"
    assert check(TwoPhaseCommit(rms=5), symmetry=False).engine == "native"


def test_the_reference_engine_rejects_native_only_options() -> None:
    with pytest.raises(CallError, match="does not support --compact"):
        check(TwoPhaseCommit(), engine="python", compact_bits=40)
    with pytest.raises(CallError, match="does not support --workers"):
        check(TwoPhaseCommit(), engine="python", workers=2)


def test_without_a_compiler_the_check_falls_back_to_python_with_a_note(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Any
) -> None:
    """The note says how to get a compiler. An explicit request for the native engine is an error."""
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.delenv("CC", raising=False)
    monkeypatch.setattr("importlib.util.find_spec", lambda name, package=None: None)
    result = check(TwoPhaseCommit(rms=4), symmetry=False)
    assert result.engine == "python"
    (note,) = [note for note in result.notes if "native engine" in note]
    assert "there is no C compiler on this machine" in note
    assert "ziglang>=" in note
    with pytest.raises(CallError, match="no C compiler"):
        check(TwoPhaseCommit(), engine="native")


def test_a_missing_compiler_named_by_cc_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("CC", "no-such-compiler")
    with pytest.raises(CallError, match="CC names `no-such-compiler`"):
        check(TwoPhaseCommit(), engine="native")


def test_a_parameter_may_range_over_very_many_values() -> None:
    """Generated code loops over each component, so the values need not be numbered."""
    python, native = check_on_both_engines(Writing(nodes=3), symmetry=False, max_depth=2)
    assert summarise(native) == summarise(python)
    assert native.states.distinct == 1 + 3 * 3 * 1000


def test_a_state_that_is_too_wide_is_reported_at_its_field() -> None:
    """The `auto` engine falls back to the reference engine."""
    with pytest.raises(SpecError) as raised:
        check(TooWide(), engine="native")
    problem = raised.value.problem
    assert problem.code == "native/too-large"
    assert problem.what.startswith("the field `sent` of `Unbounded` is too large")
    assert problem.at is not None
    assert check(TooWide()).engine == "python"


def test_random_behaviours_do_not_depend_on_the_number_of_workers() -> None:
    """They depend on the seed."""

    def walked(seed: int, workers: int) -> Any:
        result = simulate(Paxos(), behaviours=200, depth=30, seed=seed, engine="native", workers=workers)
        assert result.engine == "native"
        assert result.verdict.evidence is Evidence.SAMPLED
        return [(a.name, a.taken) for a in result.actions], result.states

    assert walked(1, 1) == walked(1, 3)
    assert walked(1, 1) != walked(2, 1)


def test_random_behaviours_find_violations() -> None:
    result = simulate(TwoPhaseCommitUnilateralAbort(), behaviours=5000, depth=40, engine="native")
    trace = result["consistency"].trace
    assert trace is not None
    assert result.exit_code == 1
    assert trace.steps[0].action is None


def test_large_simulations_use_the_native_engine() -> None:
    """A small simulation is not worth compiling."""
    assert simulate(Paxos(), behaviours=10).engine == "python"
    assert simulate(Paxos(), behaviours=2000).engine == "native"


def test_depth_first_search_with_compaction_is_rejected() -> None:
    with pytest.raises(CallError, match="depth-first search cannot keep fingerprints"):
        check(TwoPhaseCommit(), engine="native", search="dfs", compact_bits=40)


def test_a_violated_property_is_not_evaluated_again() -> None:
    """It would raise in another state of the same level, yet both engines report the violation."""
    python, native = check_on_both_engines(FailsAndRaises())
    for result in (python, native):
        trace = result["holds"].trace
        assert trace is not None
        assert len(trace.steps) == 31


def replay_states(model: Any, result: Result, name: str) -> list[Any]:
    """Replay a trace with the spec's own functions, and return its states."""
    trace = result[name].trace
    assert trace is not None
    assert trace.steps[0].state == model.ground()
    for before, step in pairwise(trace.steps):
        assert getattr(model, step.action)(before.state, **dict(step.arguments)) == step.state
    return [step.state for step in trace.steps]


@pytest.mark.parametrize("symmetry", [True, False], ids=["symmetry", "whole"])
@pytest.mark.parametrize("wide", [1, 10**9], ids=["native", "escapes"])
@pytest.mark.parametrize("search", ["bfs", "dfs"])
def test_long_traces_replay_on_the_spec(symmetry: bool, wide: int, search: Any) -> None:
    """Traces are rebuilt from stored states, including steps that escape to CPython."""
    model = Falls(most=60, wide=wide)
    result = check(model, engine="native", symmetry=symmetry, search=search, keep_going=True)
    for name in ("not_at_the_top", "not_onto_the_top", "top"):
        states = replay_states(model, result, name)
        assert len(states) == 121
        assert set(states[-1].at.values()) == {60}
    assert any("CPython ran `climbs`" in note for note in result.notes) == (wide > 1)


@pytest.fixture
def late_after_the_search(monkeypatch: pytest.MonkeyPatch) -> None:
    """The budget's clock jumps two hours ahead when the search has ended and traces are about to be rebuilt."""
    late = SimpleNamespace(monotonic=lambda: time.monotonic() + 7200, process_time=time.process_time)
    violations = ResultReader.violations

    def violations_when_late(outcome: ResultReader, *, deadlock: bool) -> Any:
        monkeypatch.setattr("checker.engine.search.budget.time", late)
        return violations(outcome, deadlock=deadlock)

    monkeypatch.setattr(ResultReader, "violations", violations_when_late)


@pytest.mark.usefixtures("late_after_the_search")
def test_a_witness_is_omitted_after_the_timeout_but_the_verdict_stays(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The depth is known without rebuilding the trace."""
    monkeypatch.setattr("checker.engine.native.outcome.GRACE_S", 0.0)
    result = check(Ladder(), engine="native", timeout_s=3600)
    assert result.stopped is None
    assert result.holds
    top = result["top"]
    assert (top.verdict.evidence, top.trace) == (Evidence.WITHIN_BOUNDS, None)
    assert top.evidence == "reached at depth 19"
    (note,) = [text for text in result.notes if text.startswith("the witness of `top` is omitted: ")]
    assert "the time budget of 3600 s ran out before its 19 states were reconstructed." in note
    assert "is omitted" in " ".join(render(result).split())


@pytest.mark.usefixtures("late_after_the_search")
def test_a_counterexample_is_rebuilt_even_after_the_timeout() -> None:
    result = check(Falls(), engine="native", timeout_s=3600, properties=["not_at_the_top"])
    trace = result["not_at_the_top"].trace
    assert trace is not None
    assert len(trace.steps) == 19


@pytest.mark.parametrize("act", [check, simulate], ids=["check", "simulate"])
def test_no_initial_state_is_the_same_error_from_both_engines(act: Callable[..., Result]) -> None:
    """The error must not blame a boundary, because the spec has none."""
    problems = []
    for engine in ("python", "native"):
        with pytest.raises(SpecError) as raised:
            act(Nothing(), engine=engine)
        problems.append(raised.value.problem)
    assert problems[0] == problems[1]
    assert problems[0].code == "model/no-initial-state"


@pytest.mark.parametrize("engine", ["python", "native"])
def test_an_exception_without_a_message_leaves_no_trailing_colon(engine: Any) -> None:
    with pytest.raises(SpecError) as raised:
        check(AssertsNothingMore(), engine=engine)
    message = "the action `forget` of `AssertsNothingMore` raised AssertionError"
    assert raised.value.problem.what == message
