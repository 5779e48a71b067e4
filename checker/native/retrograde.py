"""Encodes automata as numbered places for the retrograde search, which works backwards from the last level.

What such a search is, `runtime/graph_retrograde.c` tells; `graph_questions.h` has the structures that are mirrored here.
The search knows only behaviours that come to an end.  So for each letter that an automaton tells apart, it is told where the
automaton accepts that nothing happens any more.
"""

from __future__ import annotations

import ctypes
from collections.abc import Iterable, Iterator, Sequence
from ctypes import POINTER, c_uint32, c_uint64

from attrs import frozen

from checker.native.cycles.guards import Guards, Tests, Widths, array, guards_of, row_of, tests_of
from checker.native.static_asserts import static_asserts
from checker.temporal.automaton import Automaton
from checker.temporal.graph import Question

MOST_PLACES = 16
"""States of all automata together: the bits of a value."""

MOST_GUARDS = 6
"""Guards of states in one automaton: each set of them has a row."""

MOST_STEP_GUARDS = 8


class _Move(ctypes.Structure):
    _fields_ = [("state_guard", c_uint32), ("step_guard", c_uint32), ("from", c_uint32), ("to", c_uint32)]


class _Property(ctypes.Structure):
    _fields_ = [
        ("first_guard", c_uint64),
        ("guard_mask", c_uint64),
        ("stays", POINTER(c_uint64)),
        ("fair", POINTER(c_uint64)),
    ]


class _Questions(ctypes.Structure):
    _fields_ = [
        ("count", c_uint64),
        ("move_count", c_uint64),
        ("asked", POINTER(_Property)),
        ("moves", POINTER(_Move)),
        ("state_guards", Guards),
        ("step_guards", Guards),
    ]


STATIC_ASSERTS = static_asserts(
    {"GraphMove": _Move, "GraphProperty": _Property, "GraphQuestions": _Questions}, {}
)


@frozen
class Numbered:
    """Some questions as C reads them, and the place at which each begins."""

    structure: _Questions
    begins: dict[Question, int]

    def answers(self, value: int) -> dict[Question, bool]:
        """Whether there is a lasso, given the places from which a behaviour of some initial state is accepted."""
        return {question: bool(value >> place & 1) for question, place in self.begins.items()}


def numbered(questions: Iterable[Question], widths: Widths) -> Numbered | None:
    """Questions with numbers for the states of their automata; None for more than C can hold."""
    places = 0
    begins: dict[Question, int] = {}
    asked: list[_Property] = []
    moves: list[_Move] = []
    of_state: list[Tests] = []
    of_step: dict[Tests, int] = {(): 0}
    for question in dict.fromkeys(questions):
        edges = list(_edges(question.automaton, widths))
        own = list(dict.fromkeys(edge.state for edge in edges))
        begins[question] = places
        for edge in edges:
            guards = len(of_state) + own.index(edge.state), of_step.setdefault(edge.step, len(of_step))
            moves.append(_Move(*guards, places + edge.before, places + edge.after))
        if len(own) > MOST_GUARDS or len(of_step) > MOST_STEP_GUARDS:
            return None
        rows = [stay << places for stay in _staying(question.automaton, edges, own)]
        fair = row_of(widths, question.fair, "weak", "strong")
        asked.append(_Property(len(of_state), (1 << len(own)) - 1, array(c_uint64, rows), fair))
        of_state += own
        places += question.automaton.states
    if places > MOST_PLACES or len(of_state) >= 64:
        return None
    state_guards, step_guards = guards_of(of_state), guards_of(of_step)
    lists = array(_Property, asked), array(_Move, moves)
    return Numbered(_Questions(len(asked), len(moves), *lists, state_guards, step_guards), begins)


@frozen
class _Edge:
    """An edge of an automaton with what it tests of a state and of a step."""

    before: int
    after: int
    accepts: int
    state: Tests
    step: Tests

    @property
    def rests(self) -> bool:
        """Whether it can be taken where no step is: no bit of a step is wanted."""
        return all(wanted == 0 for _, _, wanted in self.step)


def _edges(automaton: Automaton, widths: Widths) -> Iterator[_Edge]:
    for place, leaving in enumerate(automaton.edges):
        for edge in leaving:
            state, step = (tests_of(widths, edge, steps=steps) for steps in (False, True))
            if state is not None and step is not None:
                yield _Edge(place, edge.target, edge.accepts, state, step)


def _staying(automaton: Automaton, edges: Sequence[_Edge], guards: Sequence[Tests]) -> Iterator[int]:
    """For each set of guards, as bits, the states in which a letter that passes just these is accepted for ever."""
    goals = [1 << place for place in range(automaton.sets)] or [0]
    for passed in range(1 << len(guards)):
        open_ = [edge for edge in edges if edge.rests and passed >> guards.index(edge.state) & 1]
        yield sum(1 << place for place in _accepting(range(automaton.states), open_, goals))


def _accepting(places: Iterable[int], edges: Sequence[_Edge], goals: Sequence[int]) -> set[int]:
    """The states from which some run by these edges takes edges of every set again and again (Emerson & Lei 1986)."""
    alive, before = set(places), None
    while alive != before:
        before = set(alive)
        for goal in goals:
            alive = _leading(alive, edges, goal)
    return alive


def _leading(alive: set[int], edges: Sequence[_Edge], goal: int) -> set[int]:
    """Which of some states lead, among these, to an edge of one acceptance set."""
    inside = [edge for edge in edges if edge.before in alive and edge.after in alive]
    found: set[int] = set()
    more = {edge.before for edge in inside if edge.accepts & goal == goal}
    while more - found:
        found |= more
        more = {edge.before for edge in inside if edge.after in found}
    return found
