"""Which sorts claims and fairness tell apart: over these, a search for lassos may not use symmetry.

A predicate that names no identity is true of a state whenever it is of the same state with identities
exchanged.  One that takes an identity from around it, a property's parameter say, or names one in its code or in
what it calls, is not; nor is fairness to an action with a certain argument.  Where we cannot look inside, every
sort counts as told apart.
"""

from __future__ import annotations

from collections.abc import Iterator

from checker.compiler.temporal_labels import Mark
from checker.explore.symmetry.naming import Named, Naming
from checker.lang.declarations import Declaration
from checker.lang.values import Sort
from checker.temporal.alphabet import Letters


def sorts_told_apart(letters: Letters) -> dict[type[Sort], str]:
    """The sorts of which some letter names members, each with the words for what needs the first such letter."""
    naming = Naming.of(letters.declaration)
    found: dict[type[Sort], str] = {}
    for atom in letters.atoms:
        naming.look(atom.predicate, atom.asker)
        _tell(naming, atom.asker, found)
    for mark in letters.marks:
        _look_at_mark(naming, mark)
        _tell(naming, mark.asker, found)
    return found


def sorts_of_mark(mark: Mark, declaration: Declaration | None = None) -> Iterator[type[Sort]]:
    """The sorts of which a choice of steps names members; `declaration` is the model whose steps they are."""
    naming = Naming() if declaration is None else Naming.of(declaration)
    _look_at_mark(naming, mark)
    yield from naming.found


def _look_at_mark(naming: Naming, mark: Mark) -> None:
    for chosen in mark.chosen:
        for _, value in chosen.arguments:
            naming.look(value, mark.asker)
        if chosen.where is not None:
            naming.look(chosen.where, mark.asker)


def _tell(naming: Naming, asker: str, found: dict[type[Sort], str]) -> None:
    """Words for the sorts that are new since the last time."""
    for sort, named in naming.found.items():
        if sort not in found:
            found[sort] = _words(asker, named)


def _words(asker: str, named: Named) -> str:
    """Names the code that tells members apart; what a closure or an argument holds stands in the title already."""
    return f"{asker.removesuffix(',')}, which {named.how}{named.at}," if named.at else asker
