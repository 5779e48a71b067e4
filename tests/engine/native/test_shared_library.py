"""An instance that runs on the library of a wider one has the results that CPython computes."""

from dataclasses import dataclass, field
from typing import Annotated

import pytest
from attrs import Factory, evolve, frozen
from quorate import Bag, Between, Capacity, Map, MaxLen, Model, SearchBound, action, always, initial, one_of

from checker.checking.one_check import run_check
from checker.engine.native import compiled_model
from checker.engine.search.options import CheckOptions, WidestInstance
from checker.lang.errors import SpecError
from tests.one_search import check

Number = Annotated[int, Between(0, "most")]


@frozen
class Note:
    number: Number
    is_read: bool


@frozen
class Box:
    count: Number = 0
    notes: frozenset[Note] = frozenset()
    queue: Annotated[tuple[Number | None, ...], MaxLen("room")] = ()
    bag: Annotated[Bag[Number], Capacity("room")] = Factory(Bag)


@frozen
class Filling(Model[Box]):
    """Exceeds each type of bound: of an integer, a member of a bit set, an item, a length and a bag."""

    most: int = 1
    room: int = 1

    @initial
    def start(self) -> Box:
        return Box()

    @action
    def count(self, s: Box) -> Box:
        return evolve(s, count=s.count + 1)

    @action
    def note(self, s: Box, number: Number) -> Box:
        return evolve(s, notes=s.notes | {Note(number + s.count, False)})

    @action
    def enqueue(self, s: Box) -> Box:
        return evolve(s, queue=(*s.queue, 2 * s.count if s.count else None))

    @action
    def pack(self, s: Box) -> Box | None:
        return evolve(s, bag=s.bag.add(s.count)) if s.count < self.most else None


@frozen
class Overfilled(Filling):
    @always
    def is_small(self, s: Box) -> bool:
        return all(note.number < 4 for note in s.notes)


@frozen
class Enumerated(Filling):
    @action
    def fill(self, s: Box) -> Box:
        return evolve(s, notes=frozenset(Note(number, True) for number in self.every(Number)))


@frozen
class Flags:
    raised: Map[Number, bool]


@frozen
class Keyed(Model[Flags]):
    most: int = 1

    @initial
    def start(self) -> Flags:
        return Flags(Map.fill(range(self.most + 1), False))

    @action
    def hoist(self, s: Flags, number: Number) -> Flags:
        return Flags(s.raised.set(number, True))


@dataclass
class Draft:
    log: list[int] = field(default_factory=list)


@frozen
class Appending(Model[Draft]):
    max_log: SearchBound[int] = 10

    @action
    def append(self, s: Draft, is_odd: bool):
        if len(s.log) < self.max_log:
            s.log.append(int(is_odd))

    @action
    def clear(self, s: Draft):
        s.log.clear()

    @always
    def is_short(self, s: Draft):
        return len(s.log) <= self.max_log


@pytest.fixture
def shared(monkeypatch):
    """For each native search, the identity of the shared library that it used, or None."""
    identities, share = [], compiled_model._use_shared_library

    def record(*arguments):
        model = share(*arguments)
        identities.append(model and model.source.identity)
        return model

    monkeypatch.setattr(compiled_model, "_use_shared_library", record)
    return identities


def search(model, **options):
    result = run_check(model, CheckOptions(deadlock=False, **options))
    bounds = sorted((bound.bound, bound.times) for bound in result.bounds_reached)
    return result.holds, (result.states.distinct, result.states.generated, bounds) if result.holds else None


def compare(model, widest):
    outcome = search(model, engine="native", widest=widest)
    assert outcome == search(model, engine="python")
    return outcome[0]


def test_instances_that_reach_their_bounds_share_a_library(shared):
    widest = WidestInstance(Filling(4, 3), ("most", "room"))
    for limit, capacity in (0, 1), (1, 2), (2, 1), (3, 1):
        assert compare(Filling(limit, capacity), widest)
    assert len(set(shared)) == 1
    assert None not in shared


def test_a_property_is_checked_on_a_state_beyond_the_lowered_bounds(shared):
    widest = WidestInstance(Overfilled(4), ("most",))
    assert [compare(Overfilled(limit), widest) for limit in (1, 2)] == [True, False]
    assert None not in shared


@pytest.mark.parametrize(
    ("model", "widest"),
    [
        (Enumerated(1), Enumerated(3)),
        (Keyed(1), Keyed(3)),
        (Filling(2), Filling(1)),
        (Filling(1, 1), Filling(2, 2)),
    ],
    ids=["every", "keys", "wider", "fixed constant"],
)
def test_an_instance_with_another_program_gets_its_own_library(shared, model, widest):
    assert compare(model, WidestInstance(widest, ("most",)))
    assert shared == [None]


def test_a_member_of_a_domain_must_have_the_type_of_the_instance(shared):
    def beyond(model, s: Box) -> frozenset[int]:
        return frozenset({len(s.notes)})

    @frozen
    class Picking(Filling):
        @action
        def pick(self, s: Box, number: Number = one_of(beyond)) -> Box:
            return s

    with pytest.raises(SpecError) as error:
        search(Picking(1), engine="python")
    with pytest.raises(SpecError, match=error.value.problem.what[:20]):
        search(Picking(1), engine="native", widest=WidestInstance(Picking(4), ("most",)))
    assert None not in shared


def test_a_default_check_of_a_first_draft_compiles_one_library_for_its_rechecks(shared):
    assert check(Appending(), larger_bounds=True).holds
    assert len(shared) > 1
    assert len(set(shared)) == 1
    assert None not in shared


@frozen
class Twins:
    left: Annotated[int, Between(0, "most")] | None = None
    right: Annotated[int, Between(0, "room")] | None = None


@frozen
class Counting(Model[Twins]):
    most: int = 1
    room: int = 1

    @initial
    def start(self) -> Twins:
        return Twins()

    @action
    def count_left(self, s: Twins) -> Twins:
        return evolve(s, left=0 if s.left is None else s.left + 1)

    @action
    def count_right(self, s: Twins) -> Twins:
        return evolve(s, right=0 if s.right is None else s.right + 1)

    @always
    def is_natural(self, s: Twins) -> bool:
        return s.left is None or s.left >= 0


def test_equal_unions_keep_the_constants_that_bound_them():
    for limit, capacity in (1, 1), (1, 2):
        assert compare(Counting(limit, capacity), WidestInstance(Counting(3, 3), ("most", "room")))
