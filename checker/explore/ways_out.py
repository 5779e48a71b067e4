"""Lists the steps out of a state, to tell whether a behaviour can continue from that state, and where to.

A step that leaves the bounds is a way out all the same, for the protocol could take it.  One of a fault is
none: that something might befall a protocol, were there any budget left for it, does not keep it going.
"""

from __future__ import annotations

from collections.abc import Iterator
from enum import Enum

from checker.explore.system import State, System, Transition, faults_of


class Place(Enum):
    """Where a successor lies."""

    INSIDE = 0
    BEYOND_BOUNDARY = 1
    OUTSIDE_TYPES = 2


def ways_out(system: System, state: State) -> Iterator[Transition]:
    """Every step from a state, but for faults that the bounds rule out."""
    faults = faults_of(system)
    return (step for step in system.successors(state) if not ruled_out(system, faults, state, step))


def ruled_out(system: System, faults: frozenset[int], state: State, step: Transition) -> bool:
    """Whether a step from a state is one of a fault, and leads beyond the types or the boundary."""
    action, _, successor = step
    return action in faults and not (system.fault(successor, state) is None and system.inside(successor))


def is_deadlock(system: System, state: State) -> bool:
    """Whether no behaviour goes on from a state, and none may end there."""
    return not system.final(state) and next(ways_out(system, state), None) is None


def only_stutters(system: System, state: State) -> bool:
    """Whether there are steps from a state, each leads back to it, and no behaviour may end there."""
    successors = [successor for _, _, successor in ways_out(system, state)]
    return bool(successors) and all(after == state for after in successors) and not system.final(state)
