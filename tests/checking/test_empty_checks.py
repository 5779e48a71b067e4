"""A check never passes vacuously because initial states are missing or excluded, or a decorator is forgotten."""

from typing import Annotated

import pytest

from checker.engine.reference.advice import advice
from checker.lang import Between, Model, action, always, boundary, evolve, frozen, initial, one_of, sometimes
from checker.lang.errors import SpecError
from tests.one_search import check


@frozen
class State:
    n: Annotated[int, Between(0, 3)]
    seen: frozenset[Annotated[int, Between(0, 3)]] = frozenset()


@frozen
class Counter(Model[State]):
    """Counts to three and stays there."""

    @initial
    def start(self) -> State | None:
        return State(0)

    @action
    def count(self, s: State) -> State | None:
        return evolve(s, n=min(3, s.n + 1))

    @sometimes
    def full(self, s: State) -> bool:
        return s.n == 3


@frozen
class NeverStarts(Counter):
    def start(self) -> State | None:
        return None


@frozen
class AllOutside(Counter):
    @boundary
    def nowhere(self, s: State) -> bool:
        return False


@frozen
class Grows(Counter):
    """Its last step changes nothing."""

    @always
    def grows(self, before: State, after: State) -> bool:
        return after.n > before.n


@frozen
class Forgets(Counter):
    def doubles(self, s: State) -> State | None:
        return evolve(s, n=min(3, 2 * s.n))

    def is_small(self, s: State) -> bool:
        return s.n < 3

    def helps(self, s: State) -> bool:
        return s.n == 0

    @always
    def uses_a_helper(self, s: State) -> bool:
        return self.helps(s) or s.n > 0


def test_a_model_without_initial_states_is_a_mistake() -> None:
    """Every property would hold vacuously."""
    with pytest.raises(SpecError) as raised:
        check(NeverStarts())
    assert raised.value.problem.code == "model/no-initial-state"


def test_a_boundary_that_excludes_every_state_is_inconclusive() -> None:
    """No state was stored, so the verdict is unknown."""
    result = check(AllOutside())
    assert (result.states.distinct, result.exit_code) == (0, 3)
    assert {str(prop.verdict) for prop in result.properties} == {"unknown"}


def test_a_step_property_is_not_checked_on_a_stuttering_step() -> None:
    """As in TLA+, where [][A]_v lets v stutter."""
    assert check(Grows()).holds


def test_a_forgotten_decorator_is_noted() -> None:
    """The note is for an uncalled method that looks like an action or a property. Helpers get none."""
    notes = [note for note in check(Forgets()).notes if "missing?" in note]
    assert notes == [
        "`doubles` looks like an action, and nothing calls it: is @action missing?",
        "`is_small` looks like a property, and nothing calls it: is @always missing?",
    ]


@frozen
class Careless(Counter):
    way: Annotated[int, Between(0, 4)] = 0

    @action
    def slips(self, s: State, member: int = one_of(State.seen)) -> State | None:
        return s

    def count(self, s: State) -> State | None:
        match self.way:
            case 0:
                s.n = 1  # type: ignore[misc]
            case 1:
                s.seen.add(1)  # type: ignore[attr-defined]
            case 2:
                s.sen  # type: ignore[attr-defined]  # noqa: B018
            case 3:
                (1, 2)[0] = 3  # type: ignore[index]
            case _:
                undefined  # type: ignore[name-defined]  # noqa: B018, F821
        return s


@pytest.mark.parametrize(
    ("variant", "instead"),
    [
        (
            0,
            "A record is immutable: return evolve(s, n=...). To assign to its fields, derive it from Shared and remove @frozen.",
        ),
        (1, "A set is immutable: write s.members | {x}."),
        (2, "Did you mean `seen`?"),
        (3, "A sequence is immutable: write (*s.items[:i], x, *s.items[i + 1:])."),
        (4, "Define or import `undefined`."),
    ],
)
def test_the_advice_fits_the_mistake(variant: int, instead: str) -> None:
    """These are the usual mistakes of someone who is used to mutable values."""
    with pytest.raises(SpecError) as raised:
        check(Careless(way=variant))
    assert raised.value.problem.instead == instead


@pytest.mark.parametrize(("value", "test"), [(None, "`is None`"), (object(), "isinstance")])
def test_reading_a_field_of_a_value_without_fields_suggests_a_test(value: object, test: str) -> None:
    assert test in advice(AttributeError("no epoch", name="epoch", obj=value))


def test_other_exceptions_get_no_special_advice() -> None:
    assert advice(BufferError("no room")) == ""
