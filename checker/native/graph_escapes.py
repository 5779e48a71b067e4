"""Falls back to CPython for the steps and atoms of a state that generated code could not compute."""

from __future__ import annotations

from typing import TYPE_CHECKING

from checker.explore.system import State
from checker.native.bits import words_of

if TYPE_CHECKING:
    from checker.native.graph import NativeGraph


def answer_escapes(graph: NativeGraph) -> None:
    """Answer all that generated code left open.  Raises SpecError for what the spec does wrong, and OutOfBudget."""
    search = graph.search
    for number in range(graph.escapes):
        search.meter.poll()
        room = search.library.room()
        asked = graph.must("answer", number, room)
        state = search.host.codec.decode(tuple(room))
        if asked == search.library.facts.actions:
            graph.must("atoms", words_of(search.letters.atoms_of(state), graph.widths.atom_words))
        else:
            _offer(graph, state)


def _offer(graph: NativeGraph, state: State) -> None:
    for words, marks in graph.search.steps_of(state):
        packed = None if words is None else graph.search.library.packed(words)
        graph.must("offer", packed, words_of(marks, graph.widths.mark_words))
