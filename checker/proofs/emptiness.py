"""Vacuity check: some initial state must lie within the boundary, and should have a successor.

Every property holds trivially in a model without behaviours, so this check runs in CPython before any proof.
Errors in the spec are left to the proof methods, which report their location.
"""

from __future__ import annotations

from attrs import frozen

from checker.explore.reference.system import ReferenceSystem
from checker.explore.system import OutOfBudget, State
from checker.lang.declarations import Declaration
from checker.lang.errors import SpecError
from checker.proofs.session import Session

NO_BEGINNING = "the boundary excludes every initial state"

MOST_BEGINNINGS = 100
"""Maximum number of initial states that are checked for a successor."""


@frozen
class Beginning:
    """The result of the vacuity check: `empty` says why there are no behaviours, `warning` why a proof means little."""

    empty: str = ""
    warning: str = ""


def beginning(declaration: Declaration, session: Session) -> Beginning:
    """Check that the model has an initial state within the boundary, and a step from such a state."""

    def poll() -> None:
        reason = session.out_of_budget()
        if reason:
            raise OutOfBudget(reason)

    system = ReferenceSystem(declaration, poll=poll)
    inside = 0
    try:
        for state in system.initial():
            if system.fault(state, None) is not None:
                return Beginning()
            if system.inside(state):
                inside += 1
                if inside > MOST_BEGINNINGS or _goes_on(system, state):
                    return Beginning()
    except SpecError:
        return Beginning()
    except OutOfBudget as exhausted:
        return Beginning(empty="" if inside else exhausted.reason)
    if inside:
        return Beginning(
            warning="no step leads from an initial state to another state within the bounds, so what is proved "
            "is about initial states only."
        )
    return Beginning(NO_BEGINNING, f"{NO_BEGINNING}, so any proof would be vacuous.")


def _goes_on(system: ReferenceSystem, state: State) -> bool:
    """True if some step changes the state and stays within the bounds."""
    return any(
        after != state and system.fault(after, None) is None and system.inside(after)
        for _, _, after in system.successors(state)
    )
