"""How the lasso search reads the steps that leave the bounds.

In a graph such a step is an edge back to its own state, with the mark `Letters.beyond`.  The search for violations never
takes one.  `checker.temporal.cut_loops` asks for lassos that do.
"""

from __future__ import annotations

from attrs import evolve

from checker.temporal.alphabet import Letters
from checker.temporal.automaton import Automaton, Edge
from checker.temporal.normal_form import Bit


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
    return mark != letters.beyond and any(one.looks_ahead for one in letters.marks[mark].chosen)
