"""The assumption that the liveness properties of the clients share.

It is weaker than the fairness of each process, so the properties show that no client depends on another's speed.
It also treats all clients alike, which keeps their symmetry.
"""

from typing import Any

from quorate import Formula, implies, taken, weakly_fair


def any_step() -> Any:
    """Match a step of any process or action."""
    return taken(where=lambda s, after: True)


def unless_halted(goal: Formula[Any]) -> Formula[Any]:
    """Require a goal of the behaviours that do not stop while a step is possible."""
    return implies(weakly_fair(any_step()), goal)
