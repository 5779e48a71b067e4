"""A short search in CPython that expands the most novel states first, and so reaches rare code and bounds early."""

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, nullcontext
from itertools import islice

from checker.engine.coroutine_replay.frontier import Frontier
from checker.engine.reference.system import ReferenceSystem
from checker.engine.search.system import State


def list_novel_steps(
    system: ReferenceSystem, limit: int, around: Callable[[], AbstractContextManager[None]] = nullcontext
) -> Iterator[tuple[State, int, State]]:
    """Yield the steps from `limit` reachable states, each with the index of its action. The spec runs inside `around`."""
    frontier, seen = Frontier[State](), set[State]()

    def add(state: State) -> None:
        if state not in seen and system.fault(state, None) is None and system.inside(state):
            seen.add(state)
            frontier.add(state, state)

    with around():
        states = list(islice(system.initial(), limit))
    for state in states:
        add(state)
    for _ in range(limit):
        if not frontier:
            return
        state = frontier.pop()
        with around():
            steps = list(system.successors(state))
        for action, _, after in steps:
            add(after)
            yield state, action, after
