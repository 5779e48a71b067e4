"""A proof agrees with a search about successors that exceed the bounds of their types: both check properties there."""

from typing import Annotated, Any

import pytest

from checker.api import prove
from checker.lang import (
    Between,
    Capacity,
    MaxLen,
    Model,
    action,
    always,
    boundary,
    evolve,
    frozen,
    initial,
    lemma,
)
from checker.lang.errors import SpecError
from checker.result.result import Evidence
from tests.one_search import check

METHODS: list[dict[str, Any]] = [
    {"method": "induction"},
    {"method": "k-induction", "depth": 4},
    {"method": "bmc", "depth": 4},
]


@frozen
class State:
    used: Annotated[int, Between(0, 2)] = 0
    log: Annotated[tuple[bool, ...], MaxLen(2)] = ()
    held: Annotated[frozenset[Annotated[int, Between(0, 3)]], Capacity(2)] = frozenset()


@frozen
class Pool(Model[State]):
    """The third step exceeds a bound, and its state has no other successor."""

    @initial
    def begins(self) -> State:
        return State()

    @action
    def takes(self, s: State) -> State:
        return evolve(s, used=s.used + 1)

    @always
    def claim(self, s: State) -> bool:
        return s.used <= 2 and len(s.log) <= 2 and len(s.held) <= 2


@frozen
class LongLog(Pool):
    def takes(self, s: State) -> State:
        return evolve(s, log=(*s.log, True))


@frozen
class FullSet(Pool):
    def takes(self, s: State) -> State:
        return evolve(s, held=s.held | {len(s.held)})


@frozen
class BadStep(Pool):
    @always
    def claim(self, before: State, after: State) -> bool:  # type: ignore[override]
        return before.used < after.used < 3


@frozen
class BadLemma(Pool):
    @lemma
    def claim(self, s: State) -> bool:
        return s.used <= 2


@pytest.mark.parametrize("options", METHODS, ids=lambda options: options["method"])
@pytest.mark.parametrize("model", [Pool, LongLog, FullSet, BadStep, BadLemma])
def test_a_violation_out_of_bounds_is_found(model: type[Pool], options: dict[str, Any]) -> None:
    prop = check(model(), properties=["claim"], engine="python")["claim"]
    proved = prove(model(), properties=["claim"], **options)["claim"]
    assert prop.verdict.evidence is proved.verdict.evidence is Evidence.VIOLATED
    assert proved.trace is not None
    assert prop.trace is not None
    assert [step.state for step in proved.trace.steps] == [step.state for step in prop.trace.steps]


def test_bounded_checking_counts_the_state_out_of_bounds() -> None:
    assert str(prove(Pool(), method="bmc", depth=3, deadlock=False).verdict) == "bounded to depth 3"


@frozen
class Raises(Pool):
    def claim(self, s: State) -> bool:
        return (True, True, True)[s.used]


@pytest.mark.parametrize("options", METHODS, ids=lambda options: options["method"])
def test_an_invariant_that_raises_out_of_bounds_is_an_error(options: dict[str, Any]) -> None:
    with pytest.raises(SpecError) as caught:
        prove(Raises(), deadlock=False, **options)
    assert caught.value.problem.code == "property/raises"


@frozen
class Harmless(Pool):
    def claim(self, s: State) -> bool:
        return s.used >= 0


@frozen
class StopsBefore(Pool):
    """No step is taken from a state beyond the boundary, so none exceeds the bound."""

    @boundary
    def is_small(self, s: State) -> bool:
        return s.used <= 1


@pytest.mark.parametrize("options", METHODS, ids=lambda options: options["method"])
@pytest.mark.parametrize("model", [Harmless, StopsBefore])
def test_a_property_that_holds_out_of_bounds_is_not_refuted(
    model: type[Pool], options: dict[str, Any]
) -> None:
    assert check(model(), engine="python", deadlock=False).exit_code == 0
    expected = Evidence.BOUNDED if options["method"] == "bmc" else Evidence.PROVED
    assert prove(model(), deadlock=False, **options).verdict.evidence is expected
