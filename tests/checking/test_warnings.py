"""Warnings are exactly the notes that weaken a pass."""

from attrs import evolve

from checker.lang import Model, action, frozen, initial
from tests.one_search import check


@frozen
class State:
    on: bool


@frozen
class Lamp(Model[State]):
    @initial
    def start(self) -> State:
        return State(False)

    @action
    def press(self, s: State) -> State | None:
        return evolve(s, on=not s.on)

    @action
    def breaks(self, s: State) -> State | None:
        return None


def test_an_action_that_is_never_taken_is_a_warning() -> None:
    """The notes include the warnings."""
    result = check(Lamp())
    assert [text for text in result.warnings if "never taken: `breaks`" in text] != []
    assert set(result.warnings) <= set(result.notes)
