"""Where the order of a frozenset shows, the native engine agrees with CPython or warns."""

from dataclasses import dataclass, field
from typing import Annotated

import pytest
from quorate import (
    Bag,
    Between,
    Capacity,
    Map,
    Model,
    action,
    always,
    boundary,
    evolve,
    frozen,
    initial,
    refines,
)

from checker.api import check_model, prove_model, simulate
from checker.engine.search.storage import DiskOptions
from checker.lang.errors import CallError, SpecError
from checker.result.diagnostics import LIMIT_CODES, WarningCode

Digit = Annotated[int, Between(0, 9)]


@frozen
class State:
    items: Annotated[frozenset[Digit], Capacity(2)]
    picked: Digit


@frozen
class Largest(Model[State]):
    @initial
    def start(self) -> State:
        return State(frozenset({1, 8}), 0)  # CPython iterates over it as 8, 1

    def last(self, items: frozenset[int]) -> int:
        return max(items, default=0)

    @action
    def pick(self, s: State) -> State:
        return evolve(s, picked=self.last(s.items))

    @always
    def never_one(self, s: State) -> bool:
        return s.picked != 1


@frozen
class RepeatedKey(Largest):
    def last(self, items: frozenset[int]) -> int:
        return {item // 10: item for item in items}[0]


@frozen
class Loop(Largest):
    def last(self, items: frozenset[int]) -> int:
        found = 0
        for item in items:
            if item > 0:
                found = item
        return found


@frozen
class EarlyReturn(Largest):
    def last(self, items: frozenset[int]) -> int:
        for item in items:
            if item > 0:
                return 9 - item
        return 0


@frozen
class LoopOverBag(Largest):
    def last(self, items: frozenset[int]) -> int:
        found = 0
        for item in Bag(items):
            if item > 0:
                found = item
        return found


@frozen
class OneOrderOfMany(Largest):
    """Only CPython's own order gives 1. It is neither the reversal nor a rotation of the canonical one."""

    members: tuple[int, ...] = (0, 9, 2, 3)

    def last(self, items: frozenset[int]) -> int:
        matched = 0
        for item in frozenset(member for member in self.members if member not in items):
            if item == self.members[matched]:
                matched += 1
            else:
                matched = 0
                break
        return min(matched, 1)


@frozen
class OneOrderOfThree(OneOrderOfMany):
    members: tuple[int, ...] = (0, 9, 2)


@frozen
class WriteBeforeBreak(OneOrderOfMany):
    def last(self, items: frozenset[int]) -> int:
        found = 0
        for item in frozenset(member for member in self.members if member not in items):
            if item == 9:
                break
            found = 1 if item == 0 else 0
        return found


@frozen
class CollidingKeys(OneOrderOfMany):
    def last(self, items: frozenset[int]) -> int:
        matched = Map(dict.fromkeys(self.every(Digit), 0))
        for item in frozenset(member for member in self.members if member not in items):
            key = item // 10
            matched = matched.set(
                key, matched[key] + 1 if matched[key] < 4 and item == self.members[matched[key]] else 9
            )
        return 1 if matched[0] == 4 else 0


@frozen
class InBoundary(Loop):
    @boundary
    def is_positive(self, s: State) -> bool:
        return self.last(s.items) > 0

    @action
    def pick(self, s: State) -> State:
        return evolve(s, picked=max(s.items))


@frozen
class LongInBoundary(InBoundary):
    limit: int = 9

    @action
    def pick(self, s: State) -> State:
        return evolve(s, picked=s.picked + 1 if 0 < s.picked < self.limit else 2)


@frozen
class AllRaises(Largest):
    def last(self, items: frozenset[int]) -> int:
        return 2 if all((0, 0)[item] > 0 for item in items) else 0


@frozen
class AnyRaises(Largest):
    @always
    def never_one(self, s: State) -> bool:
        return any(7 // (8 - item) == step for step in range(1, 3) for item in s.items)


@frozen
class NegatedAllRaises(Largest):
    @always
    def never_one(self, s: State) -> bool:
        return not all(7 // (8 - item) == 0 for item in s.items)


@frozen
class LastPosition(Largest):
    def last(self, items: frozenset[int]) -> int:
        return list(items)[-1]


@frozen
class InAbstractModel(Largest):
    @refines(Loop)
    def abstract(self, s: State) -> State:
        return s


@frozen
class InMapping(Largest):
    @refines(Largest)
    def abstract(self, s: State) -> State:
        return evolve(s, picked={item // 10: item for item in s.items}[0] if s.picked else 0)


@frozen
class Position(Largest):
    def last(self, items: frozenset[int]) -> int:
        return list(items - {1})[-1]


@frozen
class PositionInInvariant(Largest):
    @always
    def never_one(self, s: State) -> bool:
        return list(s.items)[-1] > 0


@dataclass
class PlainState:
    items: set[Digit] = field(default_factory=lambda: {1, 8})
    steps: Annotated[int, Between(0, 3000)] = 0


@frozen
class PlainRaises(Model[PlainState]):
    @action
    def count(self, s: PlainState):
        if s.steps != 2345 or any(7 // (8 - item) == 1 for item in s.items):
            s.steps = (s.steps + 1) % 3000


def order_warnings(result):
    return [warning for warning in result.warnings if warning.code is WarningCode.ORDER_DEPENDENT_CHOICE]


@pytest.mark.parametrize(
    "spec", [Largest, RepeatedKey, Loop, EarlyReturn, LoopOverBag, InAbstractModel, InMapping]
)
def test_the_engines_agree_on_the_order_of_a_set(spec):
    for engine in ("python", "native"):
        result = check_model(spec(), engine=engine)
        assert bool(result.violated) == (spec is not Largest)
        assert not order_warnings(result)


@pytest.mark.parametrize("spec", [OneOrderOfThree, OneOrderOfMany, WriteBeforeBreak, CollidingKeys])
def test_a_loop_is_not_decided_from_a_sample_of_orders(spec):
    for engine in ("python", "native"):
        assert check_model(spec(), engine=engine).violated
    assert not prove_model(spec()).holds


def test_a_native_search_that_cannot_start_in_every_order_warns():
    result = check_model(InBoundary(), engine="native")
    assert result.has_passed
    assert len(order_warnings(result)) == 1


def test_a_search_that_started_in_canonical_order_resumes_with_its_warning(tmp_path):
    assert check_model(LongInBoundary(), disk=tmp_path, max_states=3).stopped
    resume = DiskOptions(tmp_path, resume=True)
    with pytest.raises(CallError, match="another version"):
        check_model(LongInBoundary(limit=8), disk=resume)
    result = check_model(LongInBoundary(), disk=resume)
    assert result.has_passed
    assert result.states.distinct == 9
    assert len(order_warnings(result)) == 1


def test_a_simulation_warns_of_a_position_in_a_set():
    assert len(order_warnings(simulate(Position(), engine="native"))) == 1


@pytest.mark.parametrize("spec", [Position, PositionInInvariant])
def test_a_position_in_a_set_runs_natively_with_one_warning(spec):
    result = check_model(spec(), engine="native")
    assert result.has_passed
    (warning,) = order_warnings(result)
    assert "test_set_order.py:" in str(warning)
    assert warning.code in LIMIT_CODES  # so that `diff` repeats it


def test_a_position_on_which_the_engines_differ_is_an_error_in_the_spec():
    with pytest.raises(SpecError, match="have no order"):
        check_model(LastPosition(), engine="native")


@pytest.mark.parametrize("spec", [AllRaises, AnyRaises, NegatedAllRaises, PlainRaises])
def test_a_short_circuit_hides_no_exception(spec, monkeypatch):
    monkeypatch.setattr("checker.engine.native.audit.Audit.check_next", lambda _: False)  # it only samples
    for engine in ("python", "native"):
        with pytest.raises(SpecError, match="raised"):
            check_model(spec(), engine=engine)


def test_a_proof_does_not_rely_on_canonical_order():
    assert prove_model(Largest()).holds
    assert not prove_model(LoopOverBag()).holds
    assert not prove_model(InAbstractModel()).holds
    with pytest.raises(SpecError, match="raised"):
        prove_model(AllRaises())
