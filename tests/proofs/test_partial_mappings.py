"""A refinement mapping may raise in states that only a counterexample to induction has."""

from typing import Annotated

import pytest

from checker.api import prove
from checker.lang import Between, Model, action, frozen, initial, refines
from checker.lang.errors import SpecError

Number = Annotated[int, Between(0, 2)]


@frozen
class Highest:
    value: Number


@frozen
class Maximum(Model[Highest]):
    @initial
    def start(self) -> Highest:
        return Highest(0)

    @action
    def grow(self, s: Highest, number: Number) -> Highest:
        return Highest(max(s.value, number))


@frozen
class Seen:
    numbers: frozenset[Number]


@frozen
class Collector(Model[Seen]):
    forgets: bool = False

    @initial
    def start(self) -> Seen:
        return Seen(frozenset({0}))

    @action
    def add(self, s: Seen, number: Number) -> Seen:
        return Seen(frozenset() if self.forgets else s.numbers | {number})

    @refines(Maximum)
    def as_maximum(self, s: Seen) -> Highest:
        return Highest(max(s.numbers))


def test_unreachable_state_is_a_counterexample_to_induction():
    result = prove(Collector(), method="induction", find_lemmas=False)
    assert [(failure.conjunct, failure.reachable) for failure in result.proof.failures] == [
        ("as_maximum", False)
    ]
    assert str(result["as_maximum"].verdict) == "exhaustive for this size"


def test_reachable_state_is_an_error():
    with pytest.raises(SpecError, match="as_maximum"):
        prove(Collector(forgets=True), method="induction", find_lemmas=False)
