"""Replaces a defined term, such as the maximum of a set, by a constant where the term denotes a single value.

`max(m.bal for m in heard)` is a function of what the set depends on.  Said of every argument, its definition makes a
solver look for the greatest number of sets that nobody asks about.  Most questions are about one such set.  There the term
gets a name, and the definition is said of that name alone: an instance of what holds of every argument.
"""

from __future__ import annotations

from collections.abc import Iterable

from attrs import define, field

from checker.proofs.first_order.logic import (
    Apply,
    Atom,
    Formula,
    Junction,
    Quantified,
    Term,
    Variable,
    conj,
    disj,
    exists,
    forall,
    fresh,
    neg,
    opened,
    same,
    substitute,
    symbols,
)
from checker.proofs.first_order.signature import Signature


@define
class _Names:
    """The names of defined terms, in the order in which they were met."""

    signature: Signature
    given: dict[Apply, Variable] = field(factory=dict)

    def said(self, formula: Formula, bound: frozenset[Variable] = frozenset()) -> Formula:
        """The formula with names in place of defined terms that have no bound variables."""
        match formula:
            case Atom(symbol=symbol, arguments=arguments, positive=positive):
                terms = tuple(self._term(one, bound) for one in arguments)
                if terms == arguments:
                    return formula
                found = same(*terms) if symbol is None else Atom(symbol, terms)
                return found if positive else neg(found)
            case Junction(every=every, parts=parts):
                return (conj if every else disj)(self.said(part, bound) for part in parts)
            case Quantified(every=every):
                variables, body = opened(formula)
                inner = self.said(body, bound.union(variables))
                return formula if inner == body else (forall if every else exists)(variables, inner)
        raise TypeError(formula)

    def _term(self, term: Term, bound: frozenset[Variable]) -> Term:
        if isinstance(term, Variable):
            return term
        if term.symbol in self.signature.definitions and bound.isdisjoint(term.free):
            if term not in self.given:
                self.given[term] = fresh(term.sort)
            return self.given[term]
        return Apply(term.symbol, tuple(self._term(one, bound) for one in term.arguments))


def with_names(signature: Signature, formulas: Iterable[Formula]) -> list[Formula]:
    """The formulas with names for defined terms, followed by the definitions of these."""
    found = list(formulas)
    if not any(symbol in signature.definitions for symbol in symbols(found)):
        return found
    names = _Names(signature)
    found = [names.said(formula) for formula in found]
    done = 0
    while done < len(names.given):  # a definition may have defined terms in it
        term = list(names.given)[done]
        variables, definition = signature.definitions[term.symbol]
        instance = substitute(definition, dict(zip(variables, term.arguments, strict=True)))
        found.append(names.said(instance))
        done += 1
    return found
