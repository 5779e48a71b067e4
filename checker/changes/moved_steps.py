"""Detects a step that has moved from one action to another, which changes its fairness without saying so."""

from __future__ import annotations

from collections.abc import Callable, Collection

from checker.explore.reference.projection import Graph, TooLarge, shared_fields, view_of
from checker.frontend.declarations import Declaration
from checker.lang.errors import SpecError

MAX_STATES = 5_000
"""Maximum number of states of each version to expand, in Python."""


def find_moved_step(
    old: Declaration, new: Declaration, changed: Collection[str], stopped: Callable[[], bool]
) -> str | None:
    """Return one of the `changed` actions that may be fair, and has taken a step away from another; else None.

    If the versions are too large to compare, any such action may have.
    """
    fair = [action.name for action in new.actions if action.name in changed and (action.fair or new.fairness)]
    if not fair or len(changed) < 2:
        return None
    view = view_of([name for name in shared_fields(new) if name in shared_fields(old)])

    def index_steps(declaration: Declaration) -> dict[object, set[str]]:
        graph = Graph(declaration, MAX_STATES, stopped)
        steps: dict[object, set[str]] = {}
        for state in graph.states():
            for move in graph.moves(state):
                if move.action is not None and view(state) != view(move.state):
                    steps.setdefault((view(state), view(move.state)), set()).add(
                        declaration.actions[move.action].name
                    )
        return steps

    try:
        before, after = index_steps(old), index_steps(new)
    except (TooLarge, SpecError):
        return fair[0]
    moved = (names - before[step] for step, names in after.items() if before.get(step, names) - names)
    return min((name for names in moved for name in names if name in fair), default=None)
