"""A model's drawing hints, and specs that use the same method names for something else."""

from typing import Any

import pytest

from checker.frontend.display.drawing import draw_lane_state, draw_value
from checker.lang import Map, Model, Size, Sort, action, always, evolve, frozen, initial
from tests.one_search import check


class Node(Sort, label="n"):
    """A node with a log."""


@frozen
class Entry:
    term: bool


@frozen
class State:
    logs: Map[Node, bool]


@frozen
class Plain(Model[State]):
    """Nodes that receive entries."""

    nodes: Size[Node] = 2

    @initial
    def start(self) -> State:
        return State(logs=Map.fill(self.every(Node), False))

    @action
    def gets(self, s: State, n: Node) -> State | None:
        return None if s.logs[n] else evolve(s, logs=s.logs.set(n, True))

    @always
    def is_fine(self, s: State) -> bool:
        return True


@frozen
class Hinted(Plain):
    def lane_state(self, lane: Node, s: State) -> tuple[object, ...]:
        return "leader", s.logs[lane], (Entry(True), "c1 t1"), Entry(False)

    def label(self, value: object) -> str | None:
        return "yes" if isinstance(value, Entry) and value.term else None


@frozen
class Others(Plain):
    """The names were free for helpers."""

    def label(self, s: State, n: Node) -> bool:  # type: ignore[override]
        return s.logs[n]

    def lane_state(self) -> int:  # type: ignore[override]
        return 3

    @always
    def is_labelled(self, s: State) -> bool:
        return self.lane_state() == 3 and all(self.label(s, n) in (True, False) for n in s.logs)


@frozen
class Marked(Plain):
    @always
    def label(self, s: State) -> bool:  # type: ignore[override]
        return len(s.logs) == 2


@frozen
class Counts(Plain):
    label: bool = True  # type: ignore[assignment]


def test_a_lane_shows_texts_boxes_and_labels() -> None:
    model = Hinted()
    state = model.start()
    lane = min(state.logs, key=repr)
    assert draw_lane_state(model, lane, state) == ("leader", "False", ("yes", "c1 t1"), "Entry(term=False)")
    assert draw_value(model, Entry(True)) == "yes"
    assert draw_value(model, "Entry(True)") == "Entry(True)"


@pytest.mark.parametrize("cls", [Plain, Others, Marked, Counts])
def test_a_model_without_hints_is_drawn_with_plain_values(cls: type[Model[Any]]) -> None:
    """This includes a model that uses the names of the hints for other purposes. It can still be checked."""
    model = cls()
    state = Plain().start()
    assert draw_lane_state(model, min(state.logs, key=repr), state) is None
    assert draw_value(model, Entry(True)) == "Entry(term=True)"
    assert check(model, deadlock=False).holds


@frozen
class Narrow(Plain):
    """A helper for some values only, which fails for others."""

    def label(self, value: Entry) -> str:
        return "new" if value.term else "old"


def test_a_label_hint_is_called_only_for_values_of_its_type() -> None:
    assert draw_value(Narrow(), Entry(True)) == "new"
    assert draw_value(Narrow(), Node(1)) == "n1"
