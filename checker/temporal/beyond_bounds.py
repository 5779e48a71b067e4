"""Looks for violations that a bound may hide, in behaviours that leave the bound.

A search for lassos takes no step beyond a bound, so a behaviour that would go on there is none.  Where no other
refutes a property, it holds, and perhaps for no other reason.  So the question is put once more, of behaviours
that may leave: from there on they take the step that left again and again, and whatever else is possible, and what
formulas see of the state stays as it was.  One that refutes the property then is a way to go on that breaks
it.  Where the property holds whatever lies beyond there is none, and nothing is said.
"""

from __future__ import annotations

from contextlib import suppress
from functools import reduce
from operator import or_

from attrs import evolve

from checker.explore.system import State
from checker.lang.errors import SpecError
from checker.temporal.alphabet import Letters
from checker.temporal.automaton import Automaton, Edge
from checker.temporal.claims import Claim
from checker.temporal.graph import Path, Source, StateGraph
from checker.temporal.growth import has_grown
from checker.temporal.lasso import real_lasso
from checker.temporal.normal_form import Bit
from checker.temporal.steps import Step, steps_from


def reading_beyond(automaton: Automaton, letters: Letters, beyond: bool) -> Automaton:
    """The automaton that reads steps beyond the bounds only if it should.

    What a choice of steps asks about the state after them is not known there: it is neither so nor not so.
    """
    stays = Bit("taken", letters.beyond, False)

    def reads(edge: Edge) -> Edge:
        unknown = any(bit.kind == "taken" and _looks_ahead(letters, bit.number) for bit in edge.bits)
        return edge if beyond and not unknown else evolve(edge, bits=edge.bits | {stays})

    return evolve(automaton, edges=tuple(tuple(map(reads, leaving)) for leaving in automaton.edges))


def _looks_ahead(letters: Letters, mark: int) -> bool:
    return any(one.looks_ahead for one in letters.marks[mark].chosen)


def cut_off(claim: Claim, path: Path, graph: StateGraph, source: Source) -> str | None:
    """The remark on a claim that holds only as far as the bounds go, given a way to break it beyond.

    None where nothing shows that this way goes on for ever.  Each step that leaves from the same state has to lead
    to one that was on the way before, with more of something; and what it enables has to be treated fairly.
    """
    beyond = 1 << source.letters.beyond
    place = next(place for place, marks in enumerate(path.marks) if marks & beyond)
    stem = Path(path.states[: place + 1], path.marks[:place], place)
    before = [move.state for move in real_lasso(source, stem, [graph.state(n) for n in stem.states]).moves]
    goes_on = [one for one in _leaving(source, before[-1]) if any(has_grown(s, one.after) for s in before)]
    left_by = {marks for n, marks in zip(path.states, path.marks, strict=False) if n == path.states[place]}
    if any(marks & beyond and all(step.marks != marks for step in goes_on) for marks in left_by):
        return None
    if not _is_fair_beyond(claim, path, graph, source):
        return None
    first = next(step for step in goes_on if step.marks == path.marks[place])
    return _remark(claim.name, place, source, before[-1], first)


def _leaving(source: Source, state: State) -> list[Step]:
    return [step for step in steps_from(source.system, source.letters, state) if not step.inside]


def _is_fair_beyond(claim: Claim, path: Path, graph: StateGraph, source: Source) -> bool:
    """Whether a loop takes all that is strongly fair and enabled after its steps beyond the bounds."""
    strong = reduce(or_, (1 << one.mark for one in claim.constraints if one.strength == "strong"), 0)
    around = set(zip(path.states[path.loop :], path.marks[path.loop :], strict=False))
    missed = strong & ~reduce(or_, (marks for _, marks in around), 0)
    return not missed or all(
        any(
            not missed & _enabled(source, step.after)
            for step in _leaving(source, graph.state(n))
            if step.marks == marks
        )
        for n, marks in around
        if marks >> source.letters.beyond & 1
    )


def _enabled(source: Source, state: State) -> int:
    """What is enabled in a state beyond the bounds, as far as the spec knows what to do there."""
    found = 0
    with suppress(SpecError):
        for step in steps_from(source.system, source.letters, state):
            found |= step.marks
    return found


def _remark(name: str, place: int, source: Source, state: State, step: Step) -> str:
    fault = source.system.fault(step.after, state)
    bound = "the declared boundary" if fault is None else f"`{fault.path}: {fault.bound}`"
    return (
        f"`{name}` may hold only because a bound ends the behaviours that would break it: after {place} "
        f"{'step' if place == 1 else 'steps'}, {source.system.describe(step.action, step.arguments)} leads beyond "
        f"{bound}. Raise this bound, and see whether it still holds."
    )
