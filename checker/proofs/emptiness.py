"""Checks that a proof is not vacuous: an initial state lies within the boundary, and steps lead on from there.

All that is shown of every behaviour is shown for nothing where there is none.  CPython is asked, before anything
is proved.  What is wrong with a spec is left to the methods of proof, which show the place.
"""

from __future__ import annotations

from attrs import frozen

from checker.explore.reference.system import ReferenceSystem
from checker.explore.system import OutOfBudget, State
from checker.lang.declarations import Declaration
from checker.lang.errors import SpecError
from checker.proofs.session import Session

NO_BEGINNING = "the boundary leaves out every initial state"

MOST_BEGINNINGS = 100
"""Of so many initial states at most it is asked whether something follows from them."""


@frozen
class Beginning:
    """What is known of how behaviours begin; `empty` says why there are none, `warning` why they say little."""

    empty: str = ""
    warning: str = ""


def beginning(declaration: Declaration, session: Session) -> Beginning:
    """Whether a behaviour begins, and whether it goes on."""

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
    except OutOfBudget as spent:
        return Beginning(empty="" if inside else spent.reason)
    if inside:
        return Beginning(
            warning="no step leads from an initial state to another state within the bounds, so what is proved "
            "is about initial states only."
        )
    return Beginning(NO_BEGINNING, f"{NO_BEGINNING}, so there is nothing that a proof could be about.")


def _goes_on(system: ReferenceSystem, state: State) -> bool:
    """Whether a step changes a state and stays within the bounds."""
    return any(
        after != state and system.fault(after, None) is None and system.inside(after)
        for _, _, after in system.successors(state)
    )
