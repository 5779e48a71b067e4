"""Describing the step that distinguishes a mutant from the original."""

from pathlib import Path
from typing import Annotated

import pytest

from checker.lang import Between, Model, action, frozen, initial
from checker.library.discovery import load_file
from checker.tools.mutate.mutant_steps import SAME, describe_difference
from checker.tools.mutate.mutants import mutants_of, mutated
from specs.consensus.consensus import Consensus
from specs.counters.grow_only_counter import GrowOnlyCounter
from specs.fault_tolerance.majority_vote import MajorityVote

TURNS = load_file(Path(__file__).parents[1] / "diff" / "turns.py")


@pytest.mark.parametrize(
    ("cls", "text", "instead", "message"),
    [
        (Consensus, "s.chosen != frozenset()", "False", "only the mutant does this after 1 step: choose(v2)"),
        (TURNS.CarefulTurns, "len(room.inside) > 2", "False", SAME),
        (
            MajorityVote,
            "run not in s.wrong",
            "True",
            "the mutant only removes steps; the first is after 1 step: run_ends(run=r1, result=v2)",
        ),
        # A step that exceeds the bounds of a type is ignored, in both the original and the mutant.
        (GrowOnlyCounter, "not self.may_update(s, r)", "False", SAME),
    ],
)
def test_the_nearest_distinguishing_step_is_described(
    cls: type, text: str, instead: str, message: str
) -> None:
    """A step that the mutant adds is preferred, because a property can forbid it."""
    *_, mutant = [
        candidate for candidate in mutants_of(cls) if (candidate.text, candidate.instead) == (text, instead)
    ]
    assert describe_difference(cls(), mutated(cls, [mutant])()) == message


@frozen
class Count:
    now: Annotated[int, Between(0, 5)]


@frozen
class Begun(Model[Count]):
    """Counts from anywhere below three."""

    @initial
    def begins(self, now: Annotated[int, Between(0, 5)]) -> Count | None:
        return Count(now=now) if now < 3 else None

    @action
    def counts(self, s: Count) -> Count | None:
        return Count(now=s.now + 1) if s.now < 5 else None


@frozen
class BegunLate(Begun):
    @initial
    def begins(self, now: Annotated[int, Between(0, 5)]) -> Count | None:
        return Count(now=now) if now < 4 else None


def test_a_different_initial_state_is_described() -> None:
    """The change matters although all later steps are the same."""
    assert describe_difference(Begun(), BegunLate()) == "only the mutant can start with now = 3"
    assert describe_difference(BegunLate(), Begun()) == "the mutant cannot start with now = 3"


@frozen
class Flagged:
    flag: bool
    now: Annotated[int, Between(0, 5)]


@frozen
class AnyFlag(Model[Flagged]):
    most: int = 1

    @initial
    def begins(self, flag: bool, now: Annotated[int, Between(0, 5)]) -> Flagged | None:
        return Flagged(flag=flag, now=now) if now <= self.most * flag else None

    @action
    def stays(self, s: Flagged) -> Flagged:
        return s


def test_an_added_initial_state_is_described_by_the_field_that_is_new() -> None:
    assert describe_difference(AnyFlag(1), AnyFlag(2)) == "only the mutant can start with now = 2"
    assert describe_difference(AnyFlag(2), AnyFlag(1)) == "the mutant cannot start with now = 2"


def test_an_interrupted_search_describes_no_difference() -> None:
    """It has not shown that all steps are the same."""
    mutant, *_ = [
        candidate for candidate in mutants_of(TURNS.CarefulTurns) if candidate.text == "len(room.inside) > 2"
    ]
    cls = TURNS.CarefulTurns
    assert describe_difference(cls(), mutated(cls, [mutant])(), lambda: True) == ""
