"""Answers without a graph: those that the graph gives, and none where a behaviour may go round."""

from __future__ import annotations

import random
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from checker.explore.budget import Budget
from checker.lang.temporal import taken
from checker.library.finding import find
from checker.native.finished_search import FinishedSearch
from checker.native.graph import NativeGraph, native_graph
from checker.native.retrograde import MOST_PLACES, numbered
from checker.temporal.alphabet import Letters
from checker.temporal.automaton import ANYTHING, automaton_of
from checker.temporal.graph import Question
from tests.native.graphs import Choose, compared, everything, symmetric
from tests.native.lassos import random_fairness, random_formula
from tests.native.lettered import Counters, Lamps, around, members
from tests.native.specs import Detour, Passing, Returning


def drawn(seed: int, search: FinishedSearch) -> Iterator[tuple[Question, ...]]:
    """Questions by chance, as many at a time as can be answered together."""
    chance, widths = random.Random(seed), NativeGraph(search).widths
    group: tuple[Question, ...] = ()
    for _ in range(100):
        automaton = automaton_of(random_formula(chance, 3))
        fair = tuple(random_fairness(chance, marks=min(4, len(search.letters.marks))))
        more = (*group, Question(automaton, fair))
        if numbered(more, widths) is None:
            if group:
                yield group
            more = more[-1:]
        group = more if numbered(more, widths) is not None else ()
    yield group


def agree(search: FinishedSearch) -> int:
    """Every answer is that of the graph, and so are the numbers of edges and which atoms are ever true; how many
    lassos there are."""
    found = asked = 0
    with native_graph(search) as graph:
        for group in drawn(1, search):
            alone = NativeGraph(search)
            try:
                assert alone.answer(group)
                assert not alone.is_made
                assert (alone.states, alone.edges, alone.ever()) == (graph.states, graph.edges, graph.ever())
                for question in group:
                    there = graph.find(question.automaton, question.fair) is not None
                    assert alone.answers[question] == there == graph.has(question.automaton, question.fair)
                    found, asked = found + there, asked + 1
            finally:
                alone.close()
    assert asked > 50
    return found * 100 // asked


FORWARDS: dict[str, tuple[Callable[[], Any], Choose, bool]] = {
    "two-phase commit": (lambda: find("two-phase-commit")(rms=3), everything, False),
    "two-phase commit with symmetry": (lambda: find("two-phase-commit")(rms=5), symmetric, True),
    "paxos, in more than a word": (lambda: find("paxos")(values=1), everything, False),
    "a token": (lambda: Passing(nodes=6), everything, False),
    "a token with symmetry": (lambda: Passing(nodes=9), symmetric, True),
}


@pytest.mark.slow
@pytest.mark.parametrize("case", FORWARDS)
@pytest.mark.parametrize("workers", [1, 3])
def test_answers_are_those_of_the_graph(case: str, workers: int) -> None:
    """For questions by chance, some of which have a lasso and some none."""
    model, choose, symmetry = FORWARDS[case]
    shares: list[int] = []
    compared(model(), choose, symmetry=symmetry, workers=workers, work=lambda s: shares.append(agree(s)))
    assert 10 < shares[0] < 95


@pytest.mark.slow
def test_a_part_of_the_states_is_left_to_the_graph() -> None:
    """Where a budget has ended the search, a state that the next level lacks may be an earlier one."""

    def work(search: FinishedSearch) -> None:
        with native_graph(search, [Question(ANYTHING, ())]) as graph:
            assert (graph.is_made, graph.answers) == (True, {})

    compared(find("two-phase-commit")(rms=4), budget=Budget(max_states=300), work=work)


def anything(model: Any, letters: Letters) -> None:
    """An atom and a mark."""
    letters.atom(lambda s: True)
    letters.mark(taken(where=lambda s, after: s != after))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "choose"),
    [
        (Lamps(), members),
        (Counters(), around),
        (Returning(), anything),
        (Detour(), anything),
        (Passing(nodes=2), lambda model, letters: letters.atom(lambda s: 10**30 > 3) and None),
    ],
    ids=["a switch", "a boundary", "back to the start", "left to CPython", "an atom left to CPython"],
)
def test_where_steps_lead_back_there_is_a_graph(model: Any, choose: Choose) -> None:
    """Nothing is answered, and the graph is made as if nothing had been asked."""

    def work(search: FinishedSearch) -> None:
        question = Question(ANYTHING, ())
        with native_graph(search, [question]) as graph:
            assert (graph.is_made, graph.answers) == (True, {})
            assert graph.has(question.automaton, question.fair)

    compared(model, choose, work=work)


@pytest.mark.slow
def test_what_is_refuted_is_shown_by_a_graph() -> None:
    """The answer is there at once, the lasso once it is asked for."""

    def work(search: FinishedSearch) -> None:
        question = Question(ANYTHING, ())
        with native_graph(search, [question]) as graph:
            assert graph.has(question.automaton, question.fair)
            assert not graph.is_made
            path = graph.find(question.automaton, question.fair)
            assert graph.is_made
            assert path is not None
            assert path.stops

    compared(Passing(nodes=3), anything, work=work)


def test_too_many_questions_are_left_to_the_graph() -> None:
    """A value has so many bits."""
    letters = type("Widths", (), {"atom_words": 1, "mark_words": 1})()
    chance = random.Random(0)
    questions = [Question(ANYTHING, tuple(random_fairness(chance))) for _ in range(200)]
    different = list(dict.fromkeys(questions))
    assert numbered(different[:MOST_PLACES], letters) is not None
    assert numbered(different[: MOST_PLACES + 1], letters) is None


@pytest.mark.slow
def test_memory_counts_against_the_budget() -> None:
    """With too little there is no answer, and the graph says what ran out."""

    def work(search: FinishedSearch) -> None:
        graph = NativeGraph(search)
        try:
            assert graph.answer([Question(ANYTHING, ())])
            assert graph.bytes[0] < 1000 < graph.bytes[1]
        finally:
            graph.close()

    compared(Passing(nodes=3), anything, work=work)
