"""Proofs of specs with guessed bounds, plain types and processes."""

from typing import Any

import pytest

from checker.api import prove
from checker.frontend.declarations import declare
from checker.lang import (
    Model,
    Size,
    Sort,
    action,
    always,
    evolve,
    frozen,
    initial,
)
from checker.result.result import Evidence, Result

pytestmark = pytest.mark.slow


class Node(Sort):
    pass


def evidence(result: Result, name: str) -> Evidence:
    return result[name].verdict.evidence


# -- guessed bounds --


@frozen
class Tally:
    voted: frozenset[Node] = frozenset()
    count: int = 0


@frozen
class Voting(Model[Tally]):
    nodes: Size[Node] = 2

    @initial
    def start(self) -> Tally:
        return Tally()

    @action
    def vote(self, s: Tally, n: Node) -> Tally | None:
        return None if n in s.voted else Tally(s.voted | {n}, s.count + 1)

    @always
    def not_negative(self, s: Tally) -> bool:
        return s.count >= 0


def test_a_guess_that_is_not_inductive_is_named_and_not_widened() -> None:
    before = declare(Voting()).state
    result = prove(Voting(), deadlock=False, method="induction")
    assert evidence(result, "not_negative") is Evidence.PROVED
    assert "within the bounds" in result["not_negative"].evidence
    (bound,) = result.proof.bounds
    assert "`count`" in bound
    assert "a guess" in bound
    assert declare(Voting()).state == before


def test_a_guess_that_grows_with_the_size_is_not_proved_for_any_size() -> None:
    result = prove(Voting(nodes=3), deadlock=False, any_size=True)
    assert evidence(result, "not_negative") is Evidence.UNKNOWN
    assert "`count`, which are guessed" in result["not_negative"].evidence


@frozen
class Flag(Voting):
    @action
    def vote(self, s: Tally, n: Node) -> Tally | None:
        return Tally(s.voted | {n}, 1)


def test_a_guess_that_no_step_exceeds_is_proved_for_any_size() -> None:
    assert evidence(prove(Flag(), deadlock=False, any_size=True), "not_negative") is Evidence.PROVED_ANY


@frozen
class Climb(Voting):
    @action
    def vote(self, s: Tally, n: Node) -> Tally | None:
        return evolve(s, count=s.count + 1 if s.count < 100 else -1)


@pytest.mark.parametrize("method", ["auto", "induction"])
def test_a_violation_beyond_the_first_guess_is_found(method: Any) -> None:
    assert evidence(prove(Climb(), deadlock=False, method=method), "not_negative") is Evidence.VIOLATED
