"""Refinement mappings in the reference engine, and the errors for invalid ones."""

from itertools import count
from typing import Any

import pytest

from checker.engine.declare import declare
from checker.engine.temporal.refinement.abstract import abstract_of
from checker.engine.temporal.refinement.mapping import Mapping
from checker.lang import Model, refines
from checker.lang.errors import SpecError
from specs.transactions.two_phase_commit import RM, Phase, TwoPhaseCommit
from tests.engine.temporal.refinement.models import Booked, Hall, Party, Table, TableOverflows
from tests.one_search import check

NUMBERS = count()


def mapping_of(model: Model[Any]) -> Mapping:
    """The first refinement of a model."""
    declaration = declare(model)
    return Mapping(
        declaration, declaration.refinements[0], abstract_of(declaration, declaration.refinements[0])
    )


def test_a_step_must_map_to_one_abstract_step_or_stutter() -> None:
    """Any other change is rejected, including two abstract steps at once."""
    mapping = mapping_of(TwoPhaseCommit(rms=2))
    (start,) = mapping.declaration.initial
    state = start.function(mapping.declaration.model)
    a, b = sorted(state.phase, key=repr)

    def with_phases(first: Phase, second: Phase) -> Any:
        return type(state)(state.phase.set(a, first).set(b, second), None, frozenset(), frozenset())

    stutter = type(state)(state.phase, None, frozenset(), state.sent | {RM})
    assert mapping.allows(state, stutter)
    assert mapping.allows(state, with_phases(Phase.PREPARED, Phase.WORKING))
    assert not mapping.allows(state, with_phases(Phase.PREPARED, Phase.PREPARED))
    assert not mapping.allows(state, with_phases(Phase.COMMITTED, Phase.WORKING))
    assert mapping.begins(state)
    assert not mapping.begins(with_phases(Phase.PREPARED, Phase.WORKING))


def raises(self: Any, s: Booked) -> Hall:
    return [][0]  # type: ignore[no-any-return]


def gives_none(self: Any, s: Booked) -> Hall:
    return None  # type: ignore[return-value]


def changes_its_mind(self: Any, s: Booked) -> Hall:
    return (
        Table.as_party(self, s)
        if next(NUMBERS) % 2
        else Hall(1, frozenset(), Table().as_party(s).orders, None)
    )


def gives_a_list(self: Any, s: Booked) -> Hall:
    return Hall(0, [], Table().as_party(s).orders, None)  # type: ignore[arg-type]


def gives_a_string(self: Any, s: Booked) -> Hall:
    return Hall("none", frozenset(), Table().as_party(s).orders, None)  # type: ignore[arg-type]


@pytest.mark.parametrize(
    ("function", "code"),
    [
        (raises, "refinement/raises"),
        (gives_none, "refinement/wrong-type"),
        (changes_its_mind, "refinement/nondeterministic"),
        (gives_a_list, "refinement/wrong-type"),
        (gives_a_string, "refinement/wrong-type"),
    ],
)
def test_a_mapping_that_returns_no_abstract_state_is_a_spec_error(function: Any, code: str) -> None:
    """The error shows the state and the source location, and does not count as a violation."""
    model = type("Wrong", (Table,), {"as_party": refines(Party)(function), "__module__": __name__})()
    with pytest.raises(SpecError) as raised:
        check(model, engine="python")
    assert raised.value.problem.code == code
    assert raised.value.problem.at is not None
    assert raised.value.problem.at.file == __file__
    assert raised.value.problem.notes[0].startswith("The mapping was applied to the state Booked(")


@pytest.mark.parametrize("engine", ["python", "native"])
def test_a_mapping_beyond_the_abstract_bounds_is_a_spec_error(engine: Any) -> None:
    """Ignoring it would leave those states unchecked. The message names the field and the constant."""
    with pytest.raises(SpecError, match=r"puts 2 .* into `guests` of `Party`") as raised:
        check(TableOverflows(), engine=engine, deadlock=False)
    assert raised.value.problem.code == "refinement/outside-bounds"
    assert '@refines(Party, seats="...")' in raised.value.problem.instead
