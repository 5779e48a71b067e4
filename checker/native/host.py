"""What a native search leaves to CPython: actions that escaped and predicates that it could not ask.

Generated code escapes wherever it meets a value that it cannot represent, or does what Python would
answer with an exception.  The spec's own functions, which are the definition, then say what happens:
a located error, a bound that is left, or successors to go on with.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from typing import Any, Protocol

from attrs import Factory, define, frozen

from checker.explore.bounds import bound_text, holds_out_of_bounds
from checker.explore.system import Arguments, Predicate, State, System
from checker.lang.errors import SpecError
from checker.lang.types import Fault
from checker.native.library import Kind, Library, Offer, Running, Words

__all__ = ["Codec", "Definition", "Host", "Questions"]


class Codec(Protocol):
    """Between states and packed states."""

    def decode(self, words: Words) -> State:
        """The spec's own objects."""

    def encode(self, state: State) -> Words | None:
        """The packed state; None for one that leaves its bounds."""


class Definition(System, Protocol):
    """The reference system, which a native search asks about single actions."""

    def transitions(self, action: int, state: State) -> Iterator[tuple[Arguments, State]]:
        """The transitions of one action out of a state, once for each satisfied witness."""


@frozen
class Questions:
    """The predicates that a search asks, each with its number in the generated code."""

    always: tuple[tuple[int, Predicate], ...]
    steps: tuple[tuple[int, Predicate], ...]
    sometimes: tuple[tuple[int, Predicate], ...]

    def of(self, kind: Kind) -> tuple[tuple[int, Predicate], ...]:
        """The predicates of one kind."""
        return {Kind.ALWAYS: self.always, Kind.STEP: self.steps, Kind.SOMETIMES: self.sometimes}.get(kind, ())


@define
class Host:
    """Answers for one model."""

    library: Library
    codec: Codec
    bounds: dict[str, int]
    system: Definition
    questions: Questions
    known: Callable[[Kind, int], bool] = lambda _kind, _number: False
    """Whether a property is known to be violated, though the running search does not know that."""
    escaped: Counter[str] = Factory(Counter)
    """How often CPython has run an action in place of generated code, by the name of the action."""

    def answer(self, running: Running) -> None:
        """Answer all that a search asks; SpecError for what the spec does wrong."""
        for number, (words, action) in enumerate(running.escapes()):
            running.offer(number, action, self.steps(words, action, running))
        for number, (kind, prop, states) in enumerate(running.questions()):
            running.must("answer", number, int(self.says(kind, prop, states, running)))

    def says(self, kind: Kind, prop: int, states: Sequence[Words], running: Running | None = None) -> bool:
        """What a predicate says of packed states; an exception does not matter where it is known to be violated."""
        try:
            return self.holds(kind, prop, [self.codec.decode(words) for words in states])
        except SpecError:
            if self._is_violated(kind, prop, running):
                return True
            raise

    def _is_violated(self, kind: Kind, prop: int, running: Running | None) -> bool:
        if kind not in (Kind.ALWAYS, Kind.STEP):
            return False
        return self.known(kind, prop) or (running is not None and running.witness(kind, prop) is not None)

    def steps(self, words: Words, action: int, running: Running | None = None) -> Iterator[Offer]:
        """What CPython makes of an action that escaped, which is counted."""
        state = self.codec.decode(words)
        for arguments, successor in self.system.transitions(action, state):
            bound, packed = self.admitted(successor, state, action, arguments)
            overflows = 0 < bound <= self.library.facts.bounds
            yield Offer(bound, packed, tuple(self._violated(state, successor, running)) if overflows else ())
        self.escaped[self.system.action_names[action]] += 1

    def _violated(self, before: State, after: State, running: Running | None) -> Iterator[tuple[Kind, int]]:
        """The properties that a step to an out-of-bounds state violates."""
        fault = self.system.fault(after, before)
        assert fault is not None
        for kind, states in ((Kind.ALWAYS, (after,)), (Kind.STEP, (before, after))):
            for number, predicate in self.questions.of(kind):
                try:
                    if not predicate.is_refinement and not holds_out_of_bounds(predicate, fault, *states):
                        yield kind, number
                except SpecError:
                    if not self._is_violated(kind, number, running):
                        raise

    def transitions(self, words: Words, action: int) -> Iterator[tuple[int, Words]]:
        """What CPython makes of an action: for each transition its bound, if it leaves one, and words."""
        state = self.codec.decode(words)
        for arguments, successor in self.system.transitions(action, state):
            yield self.admitted(successor, state, action, arguments)

    def admitted(
        self, successor: State, state: State | None, action: int, arguments: Arguments
    ) -> tuple[int, Words]:
        """The number of the bound that a successor leaves, 0 for none, and its words, zeros for those.

        Raises SpecError for a value that is not of its type.
        """
        fault = self.system.fault(successor, state)
        if fault is not None:
            if fault.bound is None or state is None:
                raise self.system.not_in_type(fault, successor, state, action, arguments)
            return self.number_of(fault), (0,) * self.library.facts.words
        words = self.codec.encode(successor)
        assert words is not None, "a state without fault has a packed form"
        inside = self.system.inside(successor)
        return (0 if inside else self.library.facts.bounds + 1), words

    def number_of(self, fault: Fault) -> int:
        """The number of a bound in the generated code."""
        return self.bounds[bound_text(fault)]

    def holds(self, kind: Kind, number: int, states: Sequence[State]) -> bool:
        """What a predicate says, by CPython."""
        if kind is Kind.DEADLOCK:
            return self.system.final(states[0])
        if kind is Kind.INSIDE:
            return self.system.inside(states[0])
        predicate = next(each for known, each in self.questions.of(kind) if known == number)
        return predicate.holds(*states)


def masks(asked: Sequence[tuple[int, Any]]) -> int:
    """The numbers of some predicates as bits."""
    return sum(1 << number for number, _ in asked)
