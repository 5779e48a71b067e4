"""Compares the behaviours of two models by the values in their shared state.

Their frozen states cannot be compared: each has its own guessed types, and its own frames for its processes. A
*view* of a state leaves both out. A step that keeps the view is invisible, so one history of views can leave a
model in any of several states.
"""

from collections import Counter, deque
from collections.abc import Callable, Collection, Iterable, Iterator
from enum import Enum
from functools import cache
from typing import Any

import attrs

from checker.engine.reference.system import ReferenceSystem
from checker.engine.search.system import State
from checker.frontend.declared import Declaration
from checker.frontend.lowering.lowered import lowering_of
from checker.lang.plain import ABSENT
from checker.lang.values import Bag, Map, Sort, number_of
from checker.result.exploration import Move

View = Callable[[State], Any]


class TooLarge(Exception):
    """A `Graph` has reached its limit, or was stopped."""


def shared_fields(declaration: Declaration) -> list[str]:
    """Return the fields of the state that the spec itself declares."""
    lowering = lowering_of(declaration.model)
    return [name for name, _ in declaration.state.fields if lowering is None or name not in lowering.fields]


def view_of(
    fields: Collection[str],
    select: Callable[[list[str]], list[str]] = list,
    rename: Callable[[str], str] = str,
) -> View:
    """Return the view with these fields of the state.

    `select` chooses among the fields of each inner record, and `rename` is applied to the name of its class.
    """

    def convert(value: Any) -> Any:
        kind = type(value)
        if isinstance(value, Enum):
            return value.name
        if isinstance(value, Sort):
            return kind.__name__, number_of(value)
        if attrs.has(kind):
            names = select([*attrs.fields_dict(kind)])
            return rename(kind.__name__), frozenset((name, convert(getattr(value, name))) for name in names)
        if kind is Map:
            return frozenset(convert(pair) for pair in value.pairs() if pair[1] is not ABSENT)
        if kind is Bag:
            return frozenset(Counter(map(convert, value.elements())).items())
        return kind(map(convert, value)) if kind in (tuple, frozenset) else value

    return cache(lambda state: tuple(convert(getattr(state, name)) for name in fields))


class Graph:
    """The steps of a model, computed once and on demand for at most `limit` states."""

    def __init__(
        self, declaration: Declaration, limit: int, stopped: Callable[[], bool] = lambda: False
    ) -> None:
        self.declaration, self.limit, self._stopped = declaration, limit, stopped
        self.system = ReferenceSystem(declaration)
        self.depths: dict[State, int] = {}
        """The states that `states` has found so far, in order, each with its distance from an initial state."""
        self.beyond = 0
        """The number of steps that were left out because they exceed the state's type."""
        self._moves: dict[State | None, list[Move]] = {}

    @property
    def expanded(self) -> int:
        """The number of states whose steps have been computed."""
        return len(self._moves)

    def moves(self, state: State | None) -> list[Move]:
        """Return the steps from a state that stay within its type; for None, the initial states. Raises TooLarge."""
        if self._stopped() or (state not in self._moves and len(self._moves) > self.limit):
            raise TooLarge
        if state not in self._moves:
            self._moves[state] = list(self._expand(state))
        return self._moves[state]

    def _expand(self, state: State | None) -> Iterator[Move]:
        if state is None:
            yield from map(Move, self.system.initial())
        elif self.system.inside(state):
            for action, arguments, after in self.system.successors(state):
                if self.system.fault(after, state) is None:
                    yield Move(after, action, arguments)
                else:
                    self.beyond += 1

    def complete(self) -> Graph:
        """Compute all steps now, and return the graph. Raises TooLarge."""
        list(self.states())
        return self

    def states(self) -> Iterator[State]:
        """Yield the reachable states breadth first, each before it is expanded. Raises TooLarge."""
        self.depths = depths = {move.state: 0 for move in self.moves(None)}
        queue = list(depths)
        for state in queue:
            yield state
            for move in self.moves(state):
                if move.state not in depths:
                    depths[move.state] = depths[state] + 1
                    queue.append(move.state)

    def follow(self, states: Iterable[State | None], view: View, wanted: Any) -> frozenset[State]:
        """Return the states with the view `wanted` that are reached from `states` through no other view."""
        reached: set[State] = set()
        pending = list(states)
        for state in pending:
            for move in self.moves(state):
                if move.state not in reached and view(move.state) == wanted:
                    reached.add(move.state)
                    pending.append(move.state)
        return frozenset(reached)


def unmatched_behaviour(own: Graph, other: Graph, view: View) -> list[Move] | None:
    """Return a shortest behaviour of `own` whose history of views `other` lacks, or None. Raises TooLarge."""
    follow = cache(lambda states, wanted: other.follow(states, view, wanted))
    start: tuple[State | None, frozenset[Any], list[Move]] = None, frozenset([None]), []
    queue, seen = deque([start]), set()
    while queue:
        state, matching, behaviour = queue.popleft()
        for move in own.moves(state):
            is_invisible = state is not None and view(move.state) == view(state)
            after = matching if is_invisible else follow(matching, view(move.state))
            if not after:
                return [*behaviour, move]
            if (move.state, after) not in seen:
                seen.add((move.state, after))
                queue.append((move.state, after, [*behaviour, move]))
    return None
