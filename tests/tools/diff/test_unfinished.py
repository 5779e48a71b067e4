"""A violation that `diff` has found survives a later interrupt or exception."""

from pathlib import Path
from typing import Any

import pytest
from attrs import evolve

from checker.checking.whole_check import check_with_recheck
from checker.engine.search.budget import Budget
from checker.lang.errors import SpecError
from checker.report.difference import render
from checker.result.difference import Difference
from checker.result.result import Result
from checker.tools.diff.diff import ComparisonRequest, compare_versions
from checker.tools.diff.versions import two_versions
from tests.tools.diff.text_versions import IMPORTS, compare_classes, outcomes

SPEC = """
@frozen
class State:
    x: Annotated[int, Between(0, 9)] = 0

@frozen
class Good(Model[State]):
    @action
    def move(self, s: State) -> State:
        return State((s.x + 1) % 3)

    @always
    def small(self, s: State) -> bool:
        return s.x < 3

@frozen
class Bad(Good):
    def move(self, s: State) -> State:
        return State((1, 2, 3, 4, 5)[s.x])

@frozen
class Raises(Good):
    def move(self, s: State) -> State:
        return State((1,)[s.x])

@frozen
class Weaker(Good):
    @always
    def small(self, s: State) -> bool:
        return s.x < 4
"""


def test_exception_after_old_violation(tmp_path: Path) -> None:
    diff = compare_classes(tmp_path, SPEC, "Bad", "Good")
    assert (diff.exit_code, outcomes(diff)) == (0, {"small": "gained"})


def test_exception_after_new_violation(tmp_path: Path) -> None:
    diff = compare_classes(tmp_path, SPEC, "Good", "Bad")
    assert (diff.exit_code, outcomes(diff)) == (1, {"small": "lost", "deadlock_freedom": "undecided"})


@pytest.mark.parametrize(("old", "new"), [("Bad", "Raises"), ("Raises", "Good")])
def test_exception_without_violation_is_an_error(tmp_path: Path, old: str, new: str) -> None:
    with pytest.raises(SpecError):
        compare_classes(tmp_path, SPEC, old, new)


def interrupt(folder: Path, patch: pytest.MonkeyPatch, versions: tuple[str, str]) -> Difference:
    """Compare two versions, and stop every search after the first violation."""
    violations: list[Result] = []

    def limited(model: Any, options: Any, *arguments: Any) -> Result:
        options = evolve(options, budget=Budget(max_states=1)) if violations else options
        result = check_with_recheck(model, options, *arguments)
        violations.extend([result] if result.violated else [])
        return result

    patch.setattr("checker.tools.diff.searching.check_with_recheck", limited)
    (folder / "spec.py").write_text(IMPORTS + SPEC)
    loaded = two_versions(*(f"{folder / 'spec.py'}:{name}" for name in versions))
    return compare_versions(*loaded, ComparisonRequest(stopped=lambda: bool(violations)))


def test_interrupt_keeps_the_violation(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    diff = interrupt(tmp_path, monkeypatch, ("Good", "Bad"))
    assert (diff.exit_code, outcomes(diff)["small"]) == (1, "violated")
    assert "small fails in the new version" in render(diff)
    assert "the old version may fail too" in render(diff)


def test_a_rewritten_property_is_named_even_if_no_search_ends(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def limited(model: Any, options: Any, *_: Any) -> Result:
        return check_with_recheck(model, evolve(options, budget=Budget(max_states=1)))

    monkeypatch.setattr("checker.tools.diff.searching.check_with_recheck", limited)
    diff = compare_classes(tmp_path, SPEC, "Good", "Weaker")
    assert (diff.exit_code, outcomes(diff)["small"]) == (3, "undecided")
    assert "rewritten: small" in render(diff, verbose=False)


def test_interrupt_approves_nothing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    assert interrupt(tmp_path, monkeypatch, ("Bad", "Good")).exit_code == 3
