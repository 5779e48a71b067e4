"""When `auto` leaves CPython. The choice depends on counts, so these tests lift the limit on CPU time."""

from math import inf
from typing import Annotated, Any

import pytest

from checker.checking import engines
from checker.lang import Between, MaxLen, Model, action, always, frozen, initial
from tests.one_search import check


@frozen
class Position:
    n: Annotated[int, Between(0, "last")]
    ballast: Annotated[tuple[bool, ...], MaxLen("ballast")]


@frozen
class Tree(Model[Position]):
    last: int
    children: int = 1
    ballast: int = 0
    forbidden: int = -1

    @initial
    def root(self) -> Position:
        return Position(0, (False,) * self.ballast)

    @action
    def descend(self, s: Position, child: Annotated[int, Between(1, "children")]) -> Position:
        return Position(min(self.last, s.n * self.children + child), s.ballast)

    @always
    def is_allowed(self, s: Position) -> bool:
        return s.n != self.forbidden


@pytest.fixture
def compiled_after(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """The state count of each trial that requested the native engine. The engine is not started."""
    counts: list[int] = []
    trial = engines._trial

    def record(*arguments: Any) -> Any:
        explored, remainder = trial(*arguments)
        if remainder:
            counts.append(explored.exploration.distinct)
        return explored, False

    monkeypatch.setattr(engines, "_trial", record)
    monkeypatch.setattr(engines, "TRIAL_S", inf)
    return counts


@pytest.mark.parametrize(
    ("model", "expected"),
    [
        (Tree(1500), []),
        (Tree(5000), [4000]),
        (Tree(450, ballast=1000), []),
        (Tree(1500, ballast=1000), [500]),
        (Tree(1500, children=8, ballast=1000), [281]),
        (Tree(1500, children=7, ballast=1000, forbidden=100), []),
    ],
    ids=[
        "small states",
        "too many",
        "few large states",
        "large states",
        "large states that multiply",
        "violation",
    ],
)
def test_the_estimated_work_chooses_the_engine(
    model: Tree, expected: list[int], compiled_after: list[int]
) -> None:
    check(model, deadlock=False, larger_bounds=False)
    assert compiled_after == expected


def test_a_state_limit_ends_the_trial(compiled_after: list[int]) -> None:
    check(Tree(1500), max_states=600, deadlock=False, larger_bounds=False)
    assert compiled_after == [600]
