"""Replays every behaviour of a small model with processes.

Two ways to one state may leave different orders of keys and identities of values. So a model that depends on
those is exact only if every path agrees, and not just every transition.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cache

from checker.explore.exploration import Move
from checker.explore.reference.system import ReferenceSystem
from checker.explore.system import State
from checker.explore.twin.paths import compare_path
from checker.explore.twin.sharing import list_real_initial_states
from checker.frontend.declared import Declaration

MAX_STEPS = 20_000
"""Maximum total length of the behaviours."""


def compare_all_behaviours(declaration: Declaration, poll: Callable[[], None]) -> bool:
    """Raise SpecError if a step or a property differs on the real values. Return False if there are too many."""
    system, budget = ReferenceSystem(declaration, poll=poll), MAX_STEPS

    @cache
    def list_moves(state: State) -> list[Move] | None:
        if system.fault(state, None) is not None or not system.inside(state):
            return None
        return [Move(after, action, arguments) for action, arguments, after in system.successors(state)]

    behaviours = []
    for _, state, build in list_real_initial_states(system, as_ordered=True):
        pending = [[Move(state)]]
        while pending:
            path = pending.pop()
            moves = list_moves(path[-1].state) or []
            if len(path) > budget or any(move.state == path[-1].state for move in path[:-1]):
                return False
            pending += ([*path, move] for move in moves)
            if not moves:
                behaviours.append((path, build))
                budget -= len(path)
    for path, build in behaviours:
        poll()
        options = {n: known for n, move in enumerate(path) if (known := list_moves(move.state)) is not None}
        compare_path(declaration, path, options, build)
    return True
