"""Replays traces and random walks of a model with its real coroutines. A model without processes needs neither."""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from itertools import islice
from random import Random
from typing import Any

from attrs import evolve

from checker.explore.exploration import Move
from checker.explore.reference.system import ReferenceSystem
from checker.explore.system import OutOfBudget
from checker.explore.twin.records import ReplayedStep
from checker.frontend.declared import Declaration
from checker.frontend.lowering.lowered import lowering_of
from checker.lang.errors import SpecError

SAMPLE_STEPS = 60
"""Number of steps in the sample of each search. It is not a time limit, so that every run takes the same steps."""

WALK_STEPS = 30
"""Maximum number of steps in one walk of the sample."""


def replay_trace(declaration: Declaration, behaviour: Sequence[Move]) -> tuple[ReplayedStep | None, ...]:
    """Take the steps of a behaviour with the real coroutines, and return what happened in each.

    An item is None for the first state and for the user's own actions. All are None if there is nothing to
    replay: without processes, in a browser, or if the first state is not initial, as in a failed induction step.
    Raises InternalError if the model differs from the coroutines, and SpecError if the spec is the cause.
    """
    if not behaviour or not _can_replay(declaration):
        return (None,) * len(behaviour)
    if behaviour[0].state not in ReferenceSystem(evolve(declaration, first=None)).initial():
        return (None,) * len(behaviour)

    from checker.explore.twin.paths import follow_path  # most models never need asyncio

    return follow_path(declaration, behaviour)


def replay_samples(declaration: Declaration, poll: Callable[[], None] = lambda: None) -> None:
    """Compare a model with its real coroutines on a few seeded walks, in both directions. Raises as `replay_trace`."""
    if not _can_replay(declaration):
        return
    from checker.explore.twin.paths import compare_path  # most models never need asyncio

    system, random = ReferenceSystem(evolve(declaration, first=None), poll=poll), Random(0)
    steps = 0
    with suppress(OutOfBudget):  # the search reports it
        starts = list(islice(system.initial(), SAMPLE_STEPS))
        while steps < SAMPLE_STEPS:
            path, options = _walk(system, random.choice(starts), random)
            compare_path(declaration, path, options)
            steps += len(path) + 2  # starting the processes costs about as much as two steps


def _walk(system: ReferenceSystem, start: Any, random: Random) -> tuple[list[Move], dict[int, list[Move]]]:
    """Return a random behaviour, and all transitions from each of its states. It prefers actions that it has not taken."""
    path, options = [Move(start)], {}
    with suppress(SpecError):  # the search reports it, with a shortest trace
        while (
            len(path) <= WALK_STEPS
            and system.fault(state := path[-1].state, None) is None
            and system.inside(state)
        ):
            moves = [Move(after, action, arguments) for action, arguments, after in system.successors(state)]
            options[len(path) - 1] = moves
            if not moves:
                break
            taken = {move.action for move in path}
            path.append(random.choice([move for move in moves if move.action not in taken] or moves))
    return path, options


def _can_replay(declaration: Declaration) -> bool:
    """True for a model with processes, except in a browser, whose event loop cannot be replaced."""
    return lowering_of(declaration.model) is not None and sys.platform != "emscripten"
