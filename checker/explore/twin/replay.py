"""Replays traces and random walks of a model with its real coroutines. A model without processes needs neither."""

from __future__ import annotations

import asyncio
import logging
import sys
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, redirect_stderr, redirect_stdout, suppress
from io import StringIO
from itertools import islice
from random import Random
from typing import Any, TypeVar

from attrs import evolve

from checker.explore.exploration import Move
from checker.explore.reference.system import ReferenceSystem
from checker.explore.twin.comparison import Twin
from checker.explore.twin.execution import Blocked, RealMove
from checker.explore.twin.records import ReplayedStep
from checker.explore.twin.values import fingerprint
from checker.frontend.declared import Declaration
from checker.frontend.lowering.lowered import lowering_of
from checker.lang.errors import SpecError

T = TypeVar("T")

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

    def replay() -> tuple[ReplayedStep | None, ...]:
        with _twin(declaration, behaviour[:1]) as twin:
            return None, *map(twin.follow, behaviour[1:])

    return _run_silently(replay)


def replay_samples(declaration: Declaration, poll: Callable[[], None] = lambda: None) -> None:
    """Compare a model with its real coroutines on a few seeded walks, in both directions. Raises as `replay_trace`."""
    if not _can_replay(declaration):
        return
    system, random = ReferenceSystem(evolve(declaration, first=None), poll=poll), Random(0)
    starts = list(islice(system.initial(), SAMPLE_STEPS))
    steps = 0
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


def compare_path(
    declaration: Declaration, path: Sequence[Move], options: Mapping[int, Sequence[Move]]
) -> None:
    """Replay a behaviour. `options` has all transitions from some of its states, by their position in it.

    In those states, every move that the real coroutines can make must be one of the transitions.
    """

    def compare() -> None:
        suspects: list[tuple[int, RealMove, list[Any]]] = []
        with _twin(declaration, path[:1]) as twin:
            for position, following in enumerate([*path[1:], None]):
                known = [
                    twin.translate(step, one)
                    for one in options.get(position, ())
                    if (step := twin.step_of(one))
                ]
                if position in options:
                    missing = [move for move in twin.real.moves() if all(move != other for other, _ in known)]
                    suspects += [(position, move, []) for move in missing if not twin.real.is_waiting(move)]
                if following is None:
                    break
                step = twin.step_of(following) if position in options else None
                taken = step and twin.translate(step, following)
                twin.follow(following)
                if taken:
                    move, choices = taken
                    made = [other for one, other in known if one == move]
                    suspects += [(position, move, one) for one in _other_choices(choices, twin.offered, made)]
        while suspects:
            position, move, choices = suspects.pop()
            with _twin(declaration, path[: position + 1]) as twin:
                suspects += [(position, move, one) for one in _require_blocked(twin, move, choices)]

    _run_silently(compare)


def _other_choices(
    choices: list[Any], offered: list[list[Any]], known: list[list[Any]]
) -> Iterator[list[Any]]:
    """Yield the sequences that deviate from `choices` in their last item, and begin none of the `known` ones."""
    for position, options in enumerate(offered):
        prefixes = {fingerprint(other[: position + 1]) for other in known}
        candidates = ([*choices[:position], option] for option in options)
        yield from (candidate for candidate in candidates if fingerprint(candidate) not in prefixes)


def _require_blocked(twin: Twin, move: RealMove, choices: list[Any]) -> list[list[Any]]:
    """Try a move that the model lacks. If it needs one more choice, return the sequences that remain to be tried."""
    pending, longer = choices[::-1], []

    def decide(options: Collection[Any]) -> Any:
        if list(options) == [None]:
            return None
        if not pending:
            longer.extend([*choices, option] for option in options)
            raise Blocked
        return {fingerprint(option): option for option in options}[fingerprint(pending.pop())]

    twin.real.decide, at = decide, twin.location_of(move)
    try:
        twin.real.take(move)
    except Blocked:
        return longer
    outcome = f" ({move.outcome})" if move.outcome else ""
    raise twin.mismatch(
        f"the real coroutines can take a step{outcome} with the choices {choices}, and the model cannot", at
    )


@contextmanager
def _twin(declaration: Declaration, path: Sequence[Move]) -> Iterator[Twin]:
    """Start the real processes, and take them along a behaviour."""
    lowering = lowering_of(declaration.model)
    assert lowering is not None
    twin = Twin(declaration, lowering, path[0].state)
    with closing(twin.real):
        twin.begin()
        for move in path[1:]:
            twin.follow(move)
        yield twin


def _can_replay(declaration: Declaration) -> bool:
    """True for a model with processes, except in a browser, whose event loop cannot be replaced."""
    return lowering_of(declaration.model) is not None and sys.platform != "emscripten"


def _run_silently(function: Callable[[], T]) -> T:
    """Call a function that runs an event loop, and discard what the user's code prints and logs."""
    level = logging.root.manager.disable
    logging.disable()
    try:
        with redirect_stdout(StringIO()), redirect_stderr(StringIO()):
            if not _is_loop_running():
                return function()
            with ThreadPoolExecutor(1) as pool:  # as in a notebook; a thread can run only one loop
                return pool.submit(function).result()
    finally:
        logging.disable(level)


def _is_loop_running() -> bool:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    return True
