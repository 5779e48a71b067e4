"""Turns a path of stored states into a trace of concrete states, actions and arguments.

Generated code finds the states and actions. With symmetry, a step from a canonical form may lead to a
non-canonical member of the next orbit. CPython then reruns each action to find its arguments, so every
reported step has been taken by the spec's own functions. Only the last state is checked against what the
trace is meant to show.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from ctypes import c_int64, c_uint64
from itertools import chain

from attrs import define

from checker.explore.behaviour import Shows, not_repeated, uncollected
from checker.explore.exploration import Move
from checker.explore.system import State, Symmetry, Transition
from checker.lang.errors import InternalError
from checker.native.host import Host
from checker.native.library import Library, Words


class Following:
    """Follows a path of stored states in generated code, recording each concrete state and its action."""

    def __init__(self, library: Library, stored: Sequence[Words], symmetry: bool) -> None:
        width, count = library.facts.words, len(stored)
        self._library = library
        self._symmetry = int(symmetry)
        self._stored = (c_uint64 * (width * count))(*chain.from_iterable(stored))
        self._words = library.room(count)
        self._actions = (c_int64 * count)()
        self._count = count
        self.known = 0

    def go_on(self) -> None:
        """Extend the trace as far as generated code can."""
        arguments = self._stored, self._count, self.known, self._words, self._actions
        self.known = int(self._library.call("follow", self._symmetry, *arguments))

    def put(self, words: Words) -> None:
        """Append the next state, for a step that generated code could not find."""
        width = self._library.facts.words
        self._words[self.known * width : (self.known + 1) * width] = words
        self.known += 1

    def at(self, index: int) -> tuple[Words, int]:
        """Return the state at an index of the trace, and the action that led to it."""
        width = self._library.facts.words
        return tuple(self._words[index * width : (index + 1) * width]), self._actions[index]


@define
class Rebuilder:
    """Rebuilds the traces of one search. `poll` is called at every step and may raise to abort."""

    host: Host
    symmetry: Symmetry | None
    poll: Callable[[], None]

    def to(self, stored: Sequence[Words], shows: Shows) -> tuple[Move, ...]:
        """Return a trace along `stored` whose last state, or a member of its orbit, satisfies `shows`."""
        if len(stored) > 1:
            return self.beyond(stored[:-1], stored[-1], shows)
        moves = self.through(stored)
        if not shows(None, moves[0].state):
            raise self._unshown(stored[0], moves[0].state)
        return tuple(moves)

    def beyond(self, stored: Sequence[Words], last: Words | None, shows: Shows) -> tuple[Move, ...]:
        """Return a trace along `stored`, plus one step to the state `last`, which need not be stored.

        `last` is None for a state that exceeds the bounds of its types.
        """
        moves = self.through(stored)
        before, form = moves[-1].state, None if last is None else self._stored(last)
        steps = [step for step in self.host.system.successors(before) if self._stored_as(step[2]) == form]
        if not steps:
            raise self._lost(stored[-1], before)
        last_step = next((step for step in steps if shows(before, step[2])), None)
        if last_step is None:
            raise self._unshown(stored[-1], before) if form is None else self._unshown(form, steps[0][2])
        action, arguments, successor = last_step
        return (*moves, Move(successor, action, arguments))

    def through(self, stored: Sequence[Words]) -> list[Move]:
        """Return a concrete trace along a path of stored states."""
        follower = Following(self.host.library, stored, self.symmetry is not None)
        follower.go_on()
        if follower.known == 0:
            raise InternalError(f"the search began with {self._decoded(stored[0])!r}, no initial state")
        moves = [Move(self._decoded(follower.at(0)[0]))]
        with uncollected():
            self._go_through(stored, follower, moves)
        return moves

    def _go_through(self, stored: Sequence[Words], follower: Following, moves: list[Move]) -> None:
        """Append the remaining steps to `moves`, which holds the initial state."""
        for index in range(1, len(stored)):
            self.poll()
            before = moves[-1].state
            if index < follower.known:
                moves.append(self._step(before, *follower.at(index)))
                continue
            action, arguments, successor = self._by_python(before, stored[index - 1], stored[index])
            moves.append(Move(successor, action, arguments))
            follower.put(self._packed(successor))
            follower.go_on()

    def _step(self, before: State, words: Words, action: int) -> Move:
        """Find the arguments with which `action` leads from `before` to the packed state `words`."""
        after = self._decoded(words)
        for arguments, successor in self.host.system.transitions(action, before):
            if successor == after:
                return Move(successor, action, arguments)
        raise not_repeated(before)

    def _by_python(self, before: State, stored: Words, form: Words) -> Transition:
        """Find with CPython the first step from `before` to a state whose stored form is `form`."""
        for step in self.host.system.successors(before):
            if self._stored_as(step[2]) == form:
                return step
        raise self._lost(stored, before)

    # -- packing --

    def _decoded(self, words: Words) -> State:
        return self.host.codec.decode(words)

    def _packed(self, state: State) -> Words:
        words = self.host.codec.encode(state)
        if words is None:
            raise InternalError(f"{state!r} has no packed form")
        return words

    def _stored(self, words: Words) -> Words:
        """Return the stored form of a packed state: its canonical form if symmetry is on."""
        return words if self.symmetry is None else self.host.library.canonical(words)[0]

    def _stored_as(self, state: State) -> Words | None:
        """Return the stored form of a state, or None if the state exceeds the bounds of its types."""
        if self.host.system.fault(state, None) is not None:
            return None
        return self._stored(self._packed(state))

    # -- errors --

    def _lost(self, stored: Words, state: State) -> Exception:
        if self.symmetry is None:
            return not_repeated(state)
        return self.symmetry.lost(self._decoded(stored), state)

    def _unshown(self, stored: Words, state: State) -> Exception:
        if self.symmetry is None:
            return InternalError(f"generated code and CPython disagree on what is true of {state!r}")
        return self.symmetry.lost(self._decoded(stored), state)
