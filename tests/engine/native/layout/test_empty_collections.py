"""A collection that is declared empty gets storage in C only if some action adds to it."""

from typing import Annotated

import pytest

from checker.compiler.compile_model import compile_model
from checker.compiler.ir.passes.choice_order import reorder_choices
from checker.compiler.ir.passes.pipeline import optimise
from checker.engine.declare import declare
from checker.engine.native.layout.layouts import Layouts
from checker.lang import Between, MaxLen, Model, action, always, evolve, frozen, initial
from checker.lang.types import MapType, SeqType
from specs.consensus.raft import Raft
from tests.one_search import check


@pytest.mark.parametrize(("fifo", "has_room"), [(False, False), (True, True)])
def test_links_have_no_capacity_without_fifo(fifo: bool, has_room: bool) -> None:
    """There is a link for each pair of nodes, and every step copies them."""
    program = reorder_choices(optimise(compile_model(declare(Raft(fifo=fifo)))))
    links = dict(program.state.fields)["links"]
    assert isinstance(links, MapType)
    assert isinstance(links.value, SeqType)
    assert (Layouts(program).capacity(links.value) > 0) is has_room


@frozen
class Queue:
    items: Annotated[tuple[Annotated[int, Between(0, 9)], ...], MaxLen("room")]
    last: Annotated[int, Between(0, 3)]


@frozen
class Queues(Model[Queue]):
    """A queue that may have no room, and is added to all the same."""

    room: Annotated[int, Between(0, 9)] = 0

    @initial
    def start(self) -> Queue:
        return Queue(items=(), last=0)

    @action
    def put(self, s: Queue) -> Queue | None:
        return evolve(s, items=(*s.items, s.last))

    @action
    def turn(self, s: Queue) -> Queue | None:
        return evolve(s, last=(s.last + 1) % 4)

    @always
    def nothing_is_there(self, s: Queue) -> bool:
        return s.items == ()


def test_adding_to_a_collection_declared_empty_reaches_a_bound() -> None:
    """Generated code needs spare capacity to detect this."""
    python, native = (check(Queues(), engine=engine) for engine in ("python", "native"))
    assert python.states == native.states
    assert python.bounds_reached == native.bounds_reached != ()
