"""Which actions say that nothing happens, by their source."""

from __future__ import annotations

from checker.explore.idling import idle_actions
from checker.explore.reference.system import ReferenceSystem
from checker.lang import Formula, Model, action, eventually, evolve, final, frozen, initial, temporal
from checker.lang.declarations import declare
from tests.explore.models import Hand


@frozen
class Ways(Model[Hand]):
    """Returns the state in all sorts of ways, and a state like it in others."""

    hours: int = 3

    @initial
    def noon(self) -> Hand:
        return Hand(0)

    def unless_late(self, s: Hand, hour: int) -> Hand:
        if hour > 2:
            return evolve(s, hour=0)
        return s

    @action
    def as_it_is(self, s: Hand) -> Hand | None:
        return s

    @action
    def in_one_branch(self, s: Hand) -> Hand | None:
        return evolve(s, hour=1) if s.hour == 0 else s

    @action
    def by_another_name(self, s: Hand) -> Hand | None:
        after = s
        if s.hour == 0:
            after = evolve(s, hour=1)
        return after

    @action
    def evolved_into_nothing(self, s: Hand) -> Hand | None:
        return evolve(s)

    @action
    def through_a_method(self, s: Hand) -> Hand | None:
        return self.unless_late(s, s.hour)

    @action
    def a_state_like_it(self, s: Hand) -> Hand | None:
        return evolve(s, hour=s.hour)

    @action
    def never(self, s: Hand) -> Hand | None:
        return None

    @action
    def the_state_of_another_function(self, s: Hand) -> Hand | None:
        def inner() -> Hand:
            return s

        return evolve(inner(), hour=0)

    @temporal
    def moves(self) -> Formula[Hand]:
        return eventually(lambda s: s.hour == 1)


@frozen
class WaysToEnd(Ways):
    @final
    def late(self, s: Hand) -> bool:
        return s.hour == 1


def test_every_self_loop_counts_in_a_model_with_final_states() -> None:
    system = ReferenceSystem(declare(WaysToEnd()))
    assert len(idle_actions(system)) == len(system.action_names)


def test_only_what_is_returned_as_it_is_says_that_nothing_happens() -> None:
    """A state that happens to be equal is the outcome of a step."""
    system = ReferenceSystem(declare(Ways()))
    assert [system.action_names[number] for number in sorted(idle_actions(system))] == [
        "as_it_is",
        "in_one_branch",
        "by_another_name",
        "evolved_into_nothing",
        "through_a_method",
    ]
