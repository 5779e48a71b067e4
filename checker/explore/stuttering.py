"""States that every step leads back to: no deadlocks, and yet a behaviour that comes there goes nowhere.

A self-loop, such as `return s` or a message that is sent again, hides a deadlock.  So non-final states that have only
self-loops are counted and reported with a warning.  Temporal properties do not excuse them: they may all hold in a
state that is stuck.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress

from attrs import Factory, define

from checker.diagnostics import Diagnostic, WarningCode
from checker.explore.budget import Meter
from checker.explore.exploration import Move, Stuttering
from checker.explore.system import OutOfBudget, System

MOST = 2**64 - 1
"""More states than this are not counted."""

FEW_STEPS = 6
"""A way of no more steps than this is told; the depth has to do for a longer one."""

GRACE_S = 1.0
"""How long the way is looked for although no time is left."""


@define
class StatesThatStutter:
    """Collects them, as a search meets them: how many, by which actions, and the first with its depth."""

    states: int = 0
    actions: set[int] = Factory(set)
    depth: int = 0
    first: int = -1

    def add(self, index: int, depth: int, states: int, actions: Iterable[int]) -> None:
        """One more stored state, which stands for so many, with the actions that lead back to it."""
        self.states += states
        self.actions.update(actions)
        if not self.depth or depth < self.depth:
            self.first, self.depth = index, depth

    def found(
        self, system: System, meter: Meter, behaviour: Callable[[], Sequence[Move]]
    ) -> Stuttering | None:
        """What is to be told of them, None where there are none; `behaviour` rebuilds the way to the first."""
        if not self.states:
            return None
        moves: Sequence[Move] = ()
        if self.depth - 1 <= FEW_STEPS:
            with suppress(OutOfBudget), meter.patient(GRACE_S):
                moves = behaviour()
        way = tuple(system.describe(move.action, move.arguments) for move in moves if move.action is not None)
        names = tuple(system.action_names[action] for action in sorted(self.actions))
        return Stuttering(min(self.states, MOST), names, self.depth, way)


def hidden_deadlocks(found: Stuttering | None) -> tuple[Diagnostic, ...]:
    """What a reader of a verdict on deadlocks must know of such states; nothing where there are none."""
    if found is None:
        return ()
    *others, last = [f"`{name}`" for name in found.actions]
    names = f"{', '.join(others)} and {last}" if others else last
    nothing = "it changes nothing" if not others else "they change nothing"
    where = "in 1 state" if found.states == 1 else f"in {found.states:,} states"
    text = (
        f"{where} only {names} can be taken, and {nothing}: a process that waits there waits for ever, and it counts "
        f"as no deadlock. {_reached(found)} If nothing is to happen there, return None instead of the same "
        "state, and the deadlock is shown; if the protocol may end there, say so with @final."
    )
    return (Diagnostic(WarningCode.HIDDEN_DEADLOCK, text),)


def _reached(found: Stuttering) -> str:
    """How the first of the states is reached."""
    which = "It" if found.states == 1 else "The first"
    if found.depth == 1:
        return f"{which} is an initial state."
    if found.way:
        return f"{which} is reached by {', '.join(found.way)}."
    return f"{which} is reached in {found.depth - 1:,} steps."
