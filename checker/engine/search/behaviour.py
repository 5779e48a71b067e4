"""Reconstructs traces from the parent pointers that a search stores.

The action between two states is recovered by expanding the parent again. With symmetry reduction the stored
states are canonical forms, and a step from one may lead to a non-canonical member of the next orbit. So a
trace is built forwards from a real initial state, choosing at each step a real successor in the next orbit.
The result is always a behaviour of the model.
"""

import gc
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from itertools import pairwise
from typing import Any

from checker.engine.search.system import Arguments, Predicate, State, Symmetry, System
from checker.lang.errors import SpecError
from checker.lang.plain import record_fields
from checker.result.exploration import Move

TraceGoal = Callable[[State, State], bool]
"""A function of a trace's last step (before, after) that is true if the step shows the violation or witness."""


@contextmanager
def gc_paused() -> Iterator[None]:
    """Disable the cyclic garbage collector, which would otherwise traverse a long trace repeatedly."""
    enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if enabled:
            gc.enable()


@contextmanager
def collecting_young_objects() -> Iterator[None]:
    """Let the garbage collector visit each object only once, for work that keeps millions of them to its end."""
    thresholds = gc.get_threshold()
    gc.set_threshold(max(thresholds[0], 200_000), 1 << 30, 1 << 30)
    try:
        yield
    finally:
        gc.set_threshold(*thresholds)


class TraceBuilder:
    """Reconstructs the traces that lead to stored states. Initial states have a negative entry in `parents`."""

    def __init__(
        self, system: System, symmetry: Symmetry | None, states: Sequence[State], parents: Sequence[int]
    ) -> None:
        self._system = system
        self._symmetry = symmetry
        self._states = states
        self._parents = parents

    def to(self, index: int, shows: Callable[[State], bool]) -> tuple[Move, ...]:
        """Return a trace to the stored state at `index`.

        With symmetry reduction the trace may end in any state of the same orbit, which must satisfy `shows`.
        """
        moves = self._follow(index)
        if self._symmetry is not None and not shows(moves[-1].state):
            raise self._symmetry.lost(self._states[index], moves[-1].state)
        return tuple(moves)

    def beyond(
        self, index: int, action: int, arguments: Arguments, state: State, shows: TraceGoal
    ) -> tuple[Move, ...]:
        """Return a trace to a stored state, extended by one step."""
        moves = self._follow(index)
        before = moves[-1].state
        if self._symmetry is None or before == self._states[index]:
            return (*moves, Move(state, action, arguments))
        form = self._canonical_form(state)
        for real_action, real_arguments, after in self._system.successors(before):
            if self._canonical_form(after) == form and shows(before, after):
                return (*moves, Move(after, real_action, real_arguments))
        raise self._symmetry.lost(self._states[index], before)

    def _follow(self, index: int) -> list[Move]:
        ancestors = [index]
        while self._parents[ancestors[-1]] >= 0:
            ancestors.append(self._parents[ancestors[-1]])
        forms = [self._states[position] for position in reversed(ancestors)]
        moves = [Move(self._initial(forms[0]))]
        for previous, form in pairwise(forms):
            before = moves[-1].state
            for action, arguments, after in self._system.successors(before):
                if self._canonical_form(after) == form:
                    moves.append(Move(after, action, arguments))
                    break
            else:
                if self._symmetry is not None:
                    raise self._symmetry.lost(previous, before)
                raise irreproducible_step_error(before)
        return moves

    def _initial(self, form: State) -> State:
        """Return a real initial state in the orbit of a canonical form."""
        if self._symmetry is None:
            return form
        return next((s for s in self._system.initial() if self._canonical_form(s) == form), form)

    def _canonical_form(self, state: State) -> State | None:
        """Return the canonical form of a state; None if the state exceeds the bounds of its types."""
        if self._symmetry is None:
            return state
        if self._system.fault(state, None) is not None:
            return None
        return self._symmetry.orbit(state).form


def irreproducible_step_error(state: State) -> SpecError:
    """Return the error for a step that the search took but that cannot be reproduced when the trace is rebuilt."""
    return SpecError(
        "action/nondeterministic",
        "an action returned a different state when it was run again",
        why="An action is a function of the state and its parameters alone: no randomness, clock, "
        "file or variable that outlives the call.",
        instead="Make the choice a parameter, so that every value is explored.",
        notes=(f"It happened in the state {state!r}.",),
    )


def refutes(predicate: Predicate) -> TraceGoal:
    """Return a test that a state predicate is false after the last step."""
    return lambda _, state: not predicate.holds(state)


def satisfies(predicate: Predicate) -> TraceGoal:
    """Return a test that a state predicate is true after the last step."""
    return lambda _, state: predicate.holds(state)


def refutes_step(predicate: Predicate) -> TraceGoal:
    """Return a test that the last step changes the state and violates a step predicate."""
    return lambda before, after: before != after and not predicate.holds(before, after)


MAX_STEPS = 40
"""Maximum number of steps shown. A longer trace loses its first steps."""


def format_steps(system: System, moves: Sequence[Move]) -> str:
    """Format the steps to the state of an error."""
    steps = [
        f"{number}. {system.describe(move.action, move.arguments)}"
        for number, move in enumerate(moves)
        if move.action is not None
    ]
    if not steps:
        return "This is an initial state."
    before = [f"(the first {len(steps) - MAX_STEPS:,} steps are omitted)"] if len(steps) > MAX_STEPS else []
    return "\n".join(["Steps to this state:", *before, *steps[-MAX_STEPS:]])


def list_runs(length: int) -> Iterator[tuple[int, int]]:
    """Yield slices of a trace's steps: halves, then quarters, and so on. Those at the end are cheapest to remove."""
    for power in reversed(range(length.bit_length() - 1)):
        size = 2**power
        for start in reversed(range(1, length - 1, max(1, size // 2))):
            yield start, start + size


def without_numbers(value: Any) -> object:
    """Return a key that is equal for values that differ only in their integers."""
    if type(value) is int:
        return int
    if isinstance(value, frozenset):
        return frozenset(map(without_numbers, value))
    if isinstance(value, tuple | list):
        return type(value), *map(without_numbers, value)
    if (names := record_fields(type(value))) is not None:
        return type(value), *(without_numbers(getattr(value, name)) for name in names)
    return value
