"""Refinements that hold because every step is mapped to none: the abstract model never moves."""

from __future__ import annotations

from collections.abc import Sequence

from checker.diagnostics import Diagnostic, WarningCode
from checker.explore.reference.system import ReferenceSystem
from checker.explore.system import Predicate, State
from checker.temporal.refinement.mapping import Mapping


def unmoved(
    system: ReferenceSystem, steps: Sequence[Predicate], states: Sequence[State]
) -> tuple[Diagnostic, ...]:
    """Return a warning for each refinement among some properties of steps that no step tests.

    `states` are all that the model reaches, one for each orbit at least; of a part of them nothing follows.
    """
    found = []
    for predicate in steps:
        mapping = getattr(predicate.holds, "__self__", None)
        if isinstance(mapping, Mapping) and not _moves(system, mapping, states):
            text = f"every step is mapped to none of {mapping.abstract.name}, so nothing tests `{predicate.name}`."
            found.append(Diagnostic(WarningCode.VACUOUS_PROPERTY, text, name=predicate.name))
    return tuple(found)


def _moves(system: ReferenceSystem, mapping: Mapping, states: Sequence[State]) -> bool:
    """Whether some step changes what a state is mapped to."""
    return any(
        mapping.image(after) != mapping.image(state)
        for state in states
        for _, _, after in system.successors(state)
        if system.fault(after, state) is None
    )
