"""`bind` constrains a fresh value to equal a given one, and that constraint is always satisfiable."""

from __future__ import annotations

import pytest

from checker.lang.types import FiniteType
from checker.proofs.solvers.z3_solver import Z3Solver
from checker.proofs.symbolic.binding import HANDLERS, bind
from checker.proofs.symbolic.circuit import Circuit
from checker.proofs.symbolic.fresh import fresh
from checker.proofs.symbolic.lifting import decode, lift, lits_of
from checker.proofs.symbolic.normal_form import normalise
from checker.proofs.symbolic.selection import select
from checker.proofs.symbolic.values import Value
from tests.proofs.symbolic.pinned import Simulation
from tests.proofs.symbolic.test_values import KINDS, WIDER, every_kind, unknown, values_of


@every_kind
def test_bound_values_are_equal(kind: FiniteType) -> None:
    """The constraint may be stronger than equality, but never weaker."""
    values = values_of(kind, 9)
    pairs = [(a, b) for a in values for b in values]
    c = Circuit()
    given, one = unknown(c, kind, "x", [a for a, _ in pairs])
    new, other = unknown(c, kind, "y", [b for _, b in pairs])
    sim = Simulation(c, [a | b for a, b in zip(one, other, strict=True)])
    for what in (given, normalise(c, kind, given)):
        word = sim.word(bind(c, kind, new, what))
        assert [pair for place, pair in enumerate(pairs) if word >> place & 1 and pair[0] != pair[1]] == []


def found(c: Circuit, kind: FiniteType, given: Value, pins: list[dict[int, bool]]) -> list[object]:
    """Bind a fresh value to `given`, and return the solver's value for it under each assignment in `pins`."""
    names = list(c.names)
    new, valid = fresh(c, kind, "new")
    lit = bind(c, kind, new, given)
    answers = []
    with Z3Solver(c) as solver:
        solver.require(valid)
        solver.require(lit)
        for pin in pins:
            answer = solver.check([variable if pin.get(variable, False) else -variable for variable in names])
            assert answer.status == "sat"
            answers.append(decode(c.evaluate(answer.assignment, lits_of(new)), kind, new))
    return answers


@every_kind
def test_a_fresh_value_can_be_bound_to_any_value(kind: FiniteType) -> None:
    """The other value is symbolic, constant, or a selection between the two."""
    values = values_of(kind, 8)
    c = Circuit()
    given, pins = unknown(c, kind, "x", values)
    assert found(c, kind, normalise(c, kind, given), pins) == values
    assert found(c, kind, normalise(c, kind, lift(kind, values[0])), [{}]) == [values[0]]
    test, known = c.variable("test"), values[-1]
    chosen = normalise(c, kind, select(c, [(test, given), (-test, lift(kind, known))]))
    assert found(c, kind, chosen, [pin | {test: True} for pin in pins]) == values
    assert found(c, kind, chosen, [pin | {test: False} for pin in pins]) == [known] * len(values)


@pytest.mark.parametrize(("kind", "wider"), WIDER, ids=[str(kind) for kind, _ in WIDER])
def test_a_fresh_value_can_be_bound_to_one_of_a_wider_type(kind: FiniteType, wider: FiniteType) -> None:
    """This happens after a step, whose result is computed without bounds and then stored within them."""
    values = values_of(kind, 8)
    c = Circuit()
    given, pins = unknown(c, wider, "x", values)
    assert found(c, kind, normalise(c, kind, given), pins) == values


def test_every_handler_is_tested() -> None:
    assert set(HANDLERS) <= {type(fresh(Circuit(), kind, "x")[0]) for kind in KINDS}
