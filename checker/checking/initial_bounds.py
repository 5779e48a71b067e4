"""Invariants on initial states that are out of bounds.

No engine can start from such a state, so each reports it as a mistake in the spec.  If an invariant is false there, the
violation is reported instead, as it is for a successor.
"""

from __future__ import annotations

from checker.checking.task import Task
from checker.explore.bounds import holds_out_of_bounds
from checker.explore.exploration import Move, Violation
from checker.explore.reference.system import ReferenceSystem
from checker.explore.system import OutOfBudget
from checker.lang.errors import SpecError


def initial_violations(task: Task) -> tuple[Violation, ...]:
    """The invariants that are false in the first out-of-bounds initial state that violates any."""
    system = ReferenceSystem(task.declaration, poll=task.meter.poll)
    invariants = task.checks(system).always
    try:
        for state in system.initial():
            fault = system.fault(state, None)
            if fault is None or fault.bound is None:
                continue
            false = [each.name for each in invariants if not holds_out_of_bounds(each, fault, state)]
            if false:
                return tuple(Violation(name, (Move(state),)) for name in false)
    except (SpecError, OutOfBudget):
        pass  # the caller reports the initial state that is out of bounds
    return ()
