"""The quantifier alternation graph: "for each ballot there is a quorum" is an edge from ballots to quorums.

Where such steps form a cycle, a solver may make new members for ever.  Where they form none, questions are in a
fragment that solvers decide (EPR), and in practice soon.
"""

from __future__ import annotations

from collections.abc import Iterable

from checker.proofs.first_order.logic import Formula, Junction, Quantified, Sort, opened

Edges = frozenset[tuple[Sort, Sort]]
"""Pairs of a sort, and one of which there is a member for each of its members."""


def edges(formulas: Iterable[Formula]) -> Edges:
    """The steps from sort to sort in some formulas that are assumed."""
    found: set[tuple[Sort, Sort]] = set()
    waiting: list[tuple[Formula, frozenset[object]]] = [(formula, frozenset()) for formula in formulas]
    while waiting:
        formula, each = waiting.pop()
        if isinstance(formula, Junction):
            waiting += [(part, each) for part in formula.parts]
        elif isinstance(formula, Quantified):
            variables, body = opened(formula)
            if formula.every:
                waiting.append((body, each.union(variables)))
                continue
            given = {one.sort for one in formula.free if one in each}
            found |= {(sort, one.sort) for sort in given for one in variables}
            waiting.append((body, each))
    return frozenset(found)


def turns(formula: Formula, every: bool = True) -> int:
    """How often a formula turns from "for each" to "there is" and back: the more, the harder it is to use."""
    if isinstance(formula, Junction):
        return max((turns(part, every) for part in formula.parts), default=0)
    if isinstance(formula, Quantified):
        return (formula.every != every) + turns(formula.body, formula.every)
    return 0


def cycle(steps: Edges) -> tuple[Sort, ...]:
    """Sorts that lead from one to the next and back to the first; nothing where there are none."""
    after: dict[Sort, list[Sort]] = {}
    for one, other in sorted(steps, key=lambda pair: (pair[0].name, pair[1].name)):
        after.setdefault(one, []).append(other)
    for start in after:
        paths: list[tuple[Sort, ...]] = [(start,)]
        seen: set[Sort] = set()
        while paths:
            path = paths.pop(0)
            for other in after.get(path[-1], ()):
                if other == start:
                    return path
                if other not in seen:
                    seen.add(other)
                    paths.append((*path, other))
    return ()
