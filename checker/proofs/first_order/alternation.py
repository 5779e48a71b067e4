"""The quantifier alternation graph: "for each ballot there is a quorum" is an edge from ballots to quorums.

If the graph has a cycle, a solver may instantiate new terms forever. If it is acyclic, the queries are in a
decidable fragment (EPR), and solvers answer them quickly in practice.
"""

from __future__ import annotations

from collections.abc import Iterable

from checker.proofs.first_order.logic import Formula, Junction, Quantified, Sort, opened

Edges = frozenset[tuple[Sort, Sort]]
"""Pairs (A, B) of sorts such that an existential over B depends on a universal over A."""


def edges(formulas: Iterable[Formula]) -> Edges:
    """Return the edges of the quantifier alternation graph of the assumed formulas."""
    graph: set[tuple[Sort, Sort]] = set()
    stack: list[tuple[Formula, frozenset[object]]] = [(formula, frozenset()) for formula in formulas]
    while stack:
        formula, universals = stack.pop()
        if isinstance(formula, Junction):
            stack += [(part, universals) for part in formula.parts]
        elif isinstance(formula, Quantified):
            variables, body = opened(formula)
            if formula.every:
                stack.append((body, universals.union(variables)))
                continue
            outer_sorts = {variable.sort for variable in formula.free if variable in universals}
            graph |= {(sort, variable.sort) for sort in outer_sorts for variable in variables}
            stack.append((body, universals))
    return frozenset(graph)


def turns(formula: Formula, every: bool = True) -> int:
    """Return the quantifier alternation depth of a formula. Deeper formulas are harder for a solver to use."""
    if isinstance(formula, Junction):
        return max((turns(part, every) for part in formula.parts), default=0)
    if isinstance(formula, Quantified):
        return (formula.every != every) + turns(formula.body, formula.every)
    return 0


def cycle(graph: Edges) -> tuple[Sort, ...]:
    """Return the sorts along a cycle in the graph, or an empty tuple if it is acyclic."""
    successors: dict[Sort, list[Sort]] = {}
    for source, target in sorted(graph, key=lambda pair: (pair[0].name, pair[1].name)):
        successors.setdefault(source, []).append(target)
    for start in successors:
        paths: list[tuple[Sort, ...]] = [(start,)]
        seen: set[Sort] = set()
        while paths:
            path = paths.pop(0)
            for target in successors.get(path[-1], ()):
                if target == start:
                    return path
                if target not in seen:
                    seen.add(target)
                    paths.append((*path, target))
    return ()
