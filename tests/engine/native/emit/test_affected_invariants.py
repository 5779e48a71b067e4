"""An invariant is skipped on an out-of-bounds successor only if nothing that it reads has changed."""

from typing import Annotated

from checker.compiler.compile_model import compile_model
from checker.compiler.ir.passes.pipeline import optimise
from checker.engine.declare import declare
from checker.engine.native.emit.affected_invariants import compute_read_set
from checker.lang import Between, Map, Model, Size, Sort, action, always, evolve, frozen, initial
from tests.engine.native.test_engine import summarise
from tests.one_search import check

Bit = Annotated[int, Between(0, 1)]


class Node(Sort):
    """Owns a cell."""


@frozen
class Cell:
    value: Bit = 0
    flag: bool = False


@frozen
class Board:
    cells: Map[Node, Cell]
    owner: Node
    clock: Bit = 0


@frozen
class Overflows(Model[Board]):
    """Each invariant fails only in an out-of-bounds state, which differs in one other part from its predecessor."""

    nodes: Size[Node] = 2

    @initial
    def start(self, owner: Node) -> Board:
        return Board(Map.fill(self.every(Node), Cell()), owner)

    @action
    def set_value(self, s: Board, n: Node) -> Board:
        cell = evolve(s.cells[n], value=1)
        return evolve(s, cells=s.cells.set(n, cell), clock=0 if n == s.owner else 2)

    @action
    def set_flag(self, s: Board, n: Node) -> Board:
        return evolve(s, cells=s.cells.set(n, evolve(s.cells[n], flag=True)), clock=2)

    @action
    def hand_over(self, s: Board, n: Node) -> Board:
        return evolve(s, owner=n, clock=2)

    def cell(self, s: Board, n: Node) -> Cell:
        return s.cells[n]

    @always
    def through_call(self, s: Board) -> bool:
        return all(not self.cell(s, n).flag for n in s.cells)

    @always
    def through_values(self, s: Board) -> bool:
        return sum(cell.value for cell in s.cells.values()) <= 1

    @always
    def through_key(self, s: Board) -> bool:
        return s.cells[s.owner].value == max(s.cells[n].value for n in s.cells)

    @always
    def whole_record(self, s: Board) -> bool:
        return all(s.cells[n] != Cell(1, True) for n in s.cells)

    @always
    def whole_state(self, s: Board) -> bool:
        return s != evolve(s, clock=2)


def test_read_sets_follow_calls_variables_and_keys() -> None:
    program = optimise(compile_model(declare(Overflows())))
    read_sets = {
        invariant.name: [".".join(path) for path in compute_read_set(program, invariant)]
        for invariant in program.properties_of_kind("always")
    }
    assert read_sets == {
        "through_call": ["cells.[].flag"],
        "through_values": ["cells.[].value"],
        "through_key": ["cells.[].value", "owner"],
        "whole_record": ["cells"],
        "whole_state": [""],
    }


def test_violations_in_out_of_bounds_states_are_found() -> None:
    python, native = (
        check(Overflows(), engine=engine, keep_going=True, symmetry=False) for engine in ("python", "native")
    )
    assert summarise(native) == summarise(python)
    assert all(
        outcome.trace for outcome in native.properties if outcome.name.startswith(("through", "whole"))
    )
