"""`diff` and `mutate` do not repeat their work on a spec with plain types, and none of it outlasts the time limit."""

import time
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from checker.engine.reference import projection, watchdog
from checker.engine.reference.system import ReferenceSystem
from checker.engine.reference.where_interrupted import unfinished
from checker.frontend import probe
from checker.lang.errors import QuorateError
from checker.library.discovery import load_file
from checker.result.difference import Safety
from checker.tools.diff import diff, searching, version_pair
from checker.tools.diff.diff import ComparisonRequest, compare_versions
from checker.tools.diff.searching import Searching
from checker.tools.diff.versions import two_versions
from checker.tools.mutate import survival
from checker.tools.mutate.mutant_schema import select_joinable
from checker.tools.mutate.mutants import mutants_of
from checker.tools.mutate.mutation_run import MutationRequest, mutate
from checker.tools.mutate.survival import MutationLimits, check_mutant, check_reference
from tests.tools.diff import text_versions
from tests.tools.diff.text_versions import IMPORTS

SPEC = """
class State(Shared):
    x: int = 0

@frozen
class Old(Model[State]):
    @action
    def move(self, s: State) -> None:
        s.x = (s.x + 1) % 9

    @always
    def small(self, s: State) -> bool:
        return s.x < 10

@frozen
class New(Old):
    def move(self, s: State) -> None:
        if s.x < 9:
            s.x += 1
        else:
            s.x = 0

@frozen
class Endless(Old):
    def move(self, s: State) -> None:
        while s.x >= 0:
            s.x += 1
"""


@pytest.fixture
def file(tmp_path: Path) -> Path:
    path = tmp_path / "spec.py"
    path.write_text(IMPORTS + SPEC)
    return path


def compare(file: Path, new: str = "New", **request: Any) -> Any:
    return compare_versions(*two_versions(f"{file}:Old", f"{file}:{new}"), ComparisonRequest(**request))


def test_a_guess_that_a_search_widens_does_not_restart_the_comparison(
    file: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(probe, "CALLS", 1)
    first_results = Mock()
    assert compare(file, on_first_result=first_results).only_new is not None
    assert first_results.call_count == 1


def test_steps_and_lost_work_share_one_graph_of_each_version(
    file: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    expanded = []

    class Counting(ReferenceSystem):
        def successors(self, state: Any) -> Any:
            expanded.append(state.x)
            return super().successors(state)

    monkeypatch.setattr(projection, "ReferenceSystem", Counting)
    assert compare(file).exit_code == 0
    assert expanded.count(1) == 2


@pytest.mark.parametrize(("engine", "skips"), [("native", True), ("python", False)])
def test_the_trial_is_skipped_after_a_native_search(
    file: Path, monkeypatch: pytest.MonkeyPatch, engine: str, skips: bool
) -> None:
    check = Mock(wraps=searching.check_with_recheck)
    monkeypatch.setattr(searching, "check_with_recheck", check)
    Searching(ComparisonRequest(), engine=engine).check(load_file(file).Old())
    assert check.call_args.args[1].skips_trial is skips


def test_a_refactoring_is_neither_compiled_nor_declared_with_larger_bounds(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    check, declare_larger = Mock(wraps=searching.check_with_recheck), Mock(wraps=version_pair.declared_models)
    monkeypatch.setattr(searching, "check_with_recheck", check)
    monkeypatch.setattr(version_pair, "declared_models", declare_larger)
    old = SPEC.replace("% 9", "% 9_000").replace("< 10", "< 10_000")
    new = old.replace("s.x = (s.x + 1) % 9_000", "after = (s.x + 1) % 9_000\n        s.x = after")
    difference = text_versions.compare(tmp_path, old, new, "Old")
    assert (difference.safety, difference.first.engine, check.call_count) == (
        Safety.SAME_PROGRAM,
        "python",
        1,
    )
    assert not declare_larger.called


def test_dropping_assumptions_keeps_to_the_time_limit(file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    audit = Mock(return_value=((), False))
    monkeypatch.setattr(diff, "newly_needed", audit)
    compare(file, assumptions=True, timeout_s=1e-9)
    stopped = audit.call_args.args[4]
    assert stopped()


@pytest.mark.parametrize("command", ["diff", "mutate"])
def test_an_endless_action_ends_at_the_time_limit(
    file: Path, monkeypatch: pytest.MonkeyPatch, command: str
) -> None:
    monkeypatch.setattr(watchdog, "CALL_S", 0.0)
    monkeypatch.setattr(watchdog, "LOOK_EVERY_S", 0.01)
    request = MutationRequest(f"{file}:Endless", budget=MutationLimits(deadline=time.time()), at_once=1)
    try:
        outcome = mutate(request) if command == "mutate" else compare(file, "Endless", timeout_s=0.01)
    except QuorateError as error:  # if the time runs out before there is a result
        outcome = error.problem
    assert getattr(outcome, "cut_short", False) or "time budget" in str(outcome)


def test_no_mutant_is_joined_after_the_time_limit(file: Path) -> None:
    cls = load_file(file).New
    assert not select_joinable(cls, dict(enumerate(mutants_of(cls), 1)), {}, lambda: True)


def test_the_time_limit_kills_no_mutant(file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    module, limits = load_file(file), MutationLimits()
    reference = check_reference(module.New, {}, None, limits)[0]
    overdue = Mock(side_effect=unfinished("time ran out", None))
    monkeypatch.setattr(survival, "check_with_recheck", overdue)
    assert check_mutant(module.New, mutants_of(module.New)[0], reference, None, limits).fate == "undecided"
