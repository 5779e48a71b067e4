"""A loop over a plain set that depends on its order is an error."""

from collections import Counter
from dataclasses import dataclass, field
from functools import reduce
from itertools import islice, permutations

import pytest
from quorate import (
    Formula,
    Model,
    Size,
    Sort,
    action,
    always,
    eventually,
    fairness,
    final,
    frozen,
    process,
    refines,
    temporal,
    weakly_fair,
)

from checker.api import check_model, prove_model
from checker.lang.errors import SpecError
from checker.result.diagnostics import WarningCode

ENGINES = ["python", "native"]


@dataclass
class State:
    items: set[int] = field(default_factory=lambda: {0, 1, 2, 3, 4})
    picked: int = 0


@frozen
class Picks(Model[State]):
    def choose(self, items: set[int]) -> int:
        for item in items:
            if item > 2:
                return 2
        return 0

    @action
    def pick(self, s: State) -> None:
        s.picked = self.choose(s.items)

    @always
    def never_one(self, s: State) -> bool:
        return s.picked != 1

    @final
    def may_stop(self, s: State) -> bool:
        return True


@frozen
class MiddleFirst(Picks):
    """The reversal and the rotations by one all meet 1 or 3 before 2."""

    def choose(self, items: set[int]) -> int:
        for item in items:
            if 0 < item < 4:
                return 1 if item == 2 else 2
        return 0


@frozen
class MiddleLast(Picks):
    def choose(self, items: set[int]) -> int:
        last = 0
        for item in items:
            if 0 < item < 4:
                last = 1 if item == 2 else 2
        return last


@frozen
class OneOrder(Picks):
    """Returns 1 only if the members are iterated in the order of `wanted`."""

    wanted: tuple[int, ...] = (0, 3, 1, 2)

    def choose(self, items: set[int]) -> int:
        matched = 0
        for item in [item for item in items if item in self.wanted]:
            if item != self.wanted[matched]:
                return 2
            matched = matched + 1
        return 1


@frozen
class OneOrderOfThree(OneOrder):
    @action
    def pick(self, s: State) -> None:
        s.picked = self.choose(s.items - {3, 4})


@frozen
class OutsideTheSubset(OneOrder):
    @action
    def pick(self, s: State) -> None:
        s.picked = int(format(self.choose(s.items), "x"), 16)


@frozen
class Sorted(OneOrder):
    def choose(self, items: set[int]) -> int:
        matched = 0
        for item in sorted(items):
            if item != self.wanted[matched]:
                return 2
            matched = matched + 1
        return 1


@frozen
class InFormula(OneOrder):
    @action
    def pick(self, s: State) -> None:
        s.picked = 2

    @fairness
    def picks(self) -> Formula[State]:
        return weakly_fair(self.pick)

    @temporal
    def agrees(self) -> Formula[State]:
        return eventually(lambda s: s.picked == self.choose(s.items))


@frozen
class PicksTwo(Picks):
    def choose(self, items: set[int]) -> int:
        return 2


@frozen
class InAbstractModel(PicksTwo):
    @refines(OneOrder)
    def abstract(self, s: State) -> State:
        return s


@frozen
class InMapping(OneOrder):
    @action
    def pick(self, s: State) -> None:
        s.picked = 2

    @refines(PicksTwo)
    def abstract(self, s: State) -> State:
        return State(set(s.items), s.picked and self.choose(s.items))


@frozen
class InBothModels(OneOrder):
    @refines(OneOrder)
    def abstract(self, s: State) -> State:
        return s


@frozen
class RefinesWithIndependentLoop(Picks):
    @refines(Picks)
    def abstract(self, s: State) -> State:
        return State({item for item in s.items if item < 9}, s.picked)


@frozen
class InStandardLibrary(Picks):
    def choose(self, items: set[int]) -> int:
        return 1 if list(Counter(items)) == [3, 0, 1, 4, 2] else 2


@frozen
class TakesTwo(Picks):
    def choose(self, items: set[int]) -> int:
        return 1 if set(islice(items, 2)) == {0, 2} else 2


@frozen
class Reduces(Picks):
    def choose(self, items: set[int]) -> int:
        return 1 if reduce(lambda number, item: 10 * number + item, items) == 30142 else 2


@frozen
class SumsOutsideTheSubset(Picks):
    def choose(self, items: set[int]) -> int:
        return int(format(sum(item for item in items if item), "x"), 16)


@frozen
class OverOwnSet(OneOrder):
    @action
    def pick(self, s: State) -> None:
        s.picked = self.choose({item for item in s.items if item < 4})


class Node(Sort):
    pass


@dataclass
class Votes:
    votes: dict[Node, int] = field(default_factory=dict)
    best: int = 0


@frozen
class Tally(Model[Votes]):
    nodes: Size[Node] = 3

    @action
    def vote(self, s: Votes, node: Node, value: bool) -> None:
        s.votes[node] = int(value)
        counts = {}
        for vote in s.votes.values():
            counts[vote] = counts.get(vote, 0) + 1
        s.best = max(counts.values())

    @always
    def has_no_extra_votes(self, s: Votes) -> bool:
        return s.best <= len(s.votes)


@dataclass
class Leases:
    left: dict[int, int] = field(default_factory=lambda: {0: 1, 1: 1, 2: 2, 3: 3})


@frozen
class OwnKeys(Model[Leases]):
    @action
    def tick(self, s: Leases) -> None:
        for key in list(s.left):
            if s.left[key] > 1:
                s.left[key] -= 1
            else:
                del s.left[key]

    @always
    def all_are_live(self, s: Leases) -> bool:
        return 0 not in s.left.values()

    @final
    def all_have_expired(self, s: Leases) -> bool:
        return not s.left


@frozen
class OtherKeys(OwnKeys):
    @action
    def tick(self, s: Leases) -> None:
        for key in list(s.left):
            if s.left.get(3 - key, 1) == 0:
                s.left[key] = 0
        s.left.clear()


@frozen
class InProcess(Model[State]):
    """The lowered process depends on the order, so the asyncio engine takes over. It tries two orders."""

    @process
    async def pick(self, s: State) -> None:
        for item in s.items:
            if 0 < item < 4:
                s.picked = 1 if item == 2 else 2
                break

    @always
    def never_one(self, s: State) -> bool:
        return s.picked != 1


@pytest.fixture(autouse=True)
def _without_audit(monkeypatch):
    monkeypatch.setattr("checker.engine.native.audit.Audit.check_next", lambda _: False)  # it only samples


def order_warnings(result):
    return [warning for warning in result.warnings if warning.code is WarningCode.ORDER_DEPENDENT_CHOICE]


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("spec", [MiddleFirst, MiddleLast])
def test_each_member_comes_first_and_last(spec, engine):
    with pytest.raises(SpecError, match="depends on the order"):
        check_model(spec(), engine=engine)


@pytest.mark.parametrize("engine", ENGINES)
def test_three_members_are_tried_in_every_order(engine):
    for expected in permutations(range(3)):
        with pytest.raises(SpecError, match="depends on the order"):
            check_model(OneOrderOfThree(expected), engine=engine)


@pytest.mark.parametrize("engine", ENGINES)
def test_a_dependent_loop_over_more_members_is_refused_at_its_line(engine):
    with pytest.raises(SpecError, match="depends on the order") as raised:
        check_model(OneOrder(), engine=engine)
    assert raised.value.problem.at.line == OneOrder.choose.__code__.co_firstlineno + 2


def test_the_asyncio_engine_does_not_hide_what_the_lowered_process_has_shown():
    assert len(order_warnings(check_model(InProcess()))) == 1


@pytest.mark.parametrize(
    "spec",
    [
        OutsideTheSubset,
        InFormula,
        InMapping,
        InAbstractModel,
        TakesTwo,
        Reduces,
        OverOwnSet,
        InBothModels,
        InStandardLibrary,
    ],
)
def test_an_order_that_is_read_in_any_other_way_is_refused(spec):
    with pytest.raises(SpecError, match="depends on the order") as raised:
        check_model(spec(), engine="python")
    assert raised.value.problem.at.file == __file__


@pytest.mark.parametrize("spec", [SumsOutsideTheSubset, RefinesWithIndependentLoop])
def test_uncompiled_code_that_discards_the_order_gets_no_warning(spec):
    result = check_model(spec())
    assert result.holds
    assert not order_warnings(result)


def test_a_proof_refuses_it_too():
    with pytest.raises(SpecError, match="depends on the order"):
        prove_model(OneOrder())


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("spec", [Picks, Sorted, Tally, OwnKeys, OtherKeys])
def test_a_loop_that_is_covered_in_every_order_gets_no_warning(spec, engine):
    result = check_model(spec(), engine=engine)
    assert result.holds
    assert not order_warnings(result)
