"""Functions of the state as relations, so that solvers come to an end.

A function leads from members of its arguments' sorts to a member of another.  Where such steps form a cycle (from an
acceptor to its ballot, from a ballot to a quorum, to its acceptors), a solver may go round for ever.  So `f(a)` is said
by relations: of a number, which numbers are at most `f(a)`, and which are less; of anything else, what equals it.

That `f(a)` has a value at all is what leads on from sort to sort.  It is said only of terms without bound variables.
So less is known than before, all of it true of every instance: what is refuted stays refuted.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import lru_cache

from attrs import define, field, frozen

from checker.proofs.first_order.logic import (
    Apply,
    Atom,
    Formula,
    Junction,
    Quantified,
    Symbol,
    Term,
    conj,
    disj,
    exists,
    forall,
    fresh,
    holds,
    implies,
    neg,
    opened,
    same,
)
from checker.proofs.first_order.signature import INTEGER, LESS_EQUAL, at_most


def as_relations(formulas: Iterable[Formula]) -> list[Formula]:
    """Formulas that have to hold together without functions, followed by what is known of the relations."""
    found: list[Formula] = []
    functions: dict[Symbol, None] = {}
    values: dict[Apply, None] = {}
    for formula in formulas:
        one = _rewritten(formula)
        found.append(one.formula)
        functions.update(one.functions)
        values.update(one.values)
    known = []
    for term in values:
        one = _valued(term)
        known.append(one.formula)
        functions.update(one.functions)
    return [*found, *known, *(axiom for symbol in functions for axiom in _axioms(symbol))]


@frozen
class _Rewritten:
    """A formula without functions, those that it had, and the terms that are said to have a value."""

    formula: Formula
    functions: dict[Symbol, None]
    values: dict[Apply, None]


MOST_KEPT = 20_000
"""So many formulas are kept as relations: the same ones are assumed in question after question."""


@lru_cache(MOST_KEPT)
def _rewritten(formula: Formula) -> _Rewritten:
    relations = _Relations()
    found = relations.of(formula, frozenset())
    return _Rewritten(found, relations.functions, relations.values)


@lru_cache(MOST_KEPT)
def _valued(term: Apply) -> _Rewritten:
    """That a term has a value."""
    relations, value = _Relations(), fresh(term.sort)
    equals = relations.of(Atom(None, (term, value)), frozenset())
    return _Rewritten(exists((value,), equals), relations.functions, {})


@define
class _Relations:
    """Rewrites one formula."""

    functions: dict[Symbol, None] = field(factory=dict)
    values: dict[Apply, None] = field(factory=dict)
    """The terms that are said to have a value."""

    def of(self, formula: Formula, bound: frozenset[Term]) -> Formula:
        """The formula, in which these variables are bound."""
        match formula:
            case Atom():
                return self._atom(formula, bound)
            case Junction():
                join = conj if formula.every else disj
                return join(self.of(part, bound) for part in formula.parts)
            case Quantified():
                variables, body = opened(formula)
                join_all = forall if formula.every else exists
                return join_all(variables, self.of(body, bound.union(variables)))
        raise TypeError(formula)

    def _atom(self, atom: Atom, bound: frozenset[Term]) -> Formula:
        if not any(map(is_function, atom.arguments)):
            return atom
        for term in atom.arguments:
            if is_function(term) and bound.isdisjoint(term.free):
                self.values[term] = None  # type: ignore[index]
        if atom.symbol is None or atom.symbol == LESS_EQUAL:
            return self._compared(atom, bound)
        place = next(place for place, term in enumerate(atom.arguments) if is_function(term))
        value = fresh(atom.arguments[place].sort)
        rest = Atom(atom.symbol, _with(atom.arguments, place, value), atom.positive)
        equals = self._atom(Atom(None, (atom.arguments[place], value)), bound)
        return forall((value,), implies(equals, self._atom(rest, bound.union((value,)))))

    def _compared(self, atom: Atom, bound: frozenset[Term]) -> Formula:
        """An equality, or an order, with a function on one side or both."""
        left, right = atom.arguments
        for place, term in enumerate((left, right)):
            if is_function(term) and any(map(is_function, term.arguments)):  # type: ignore[union-attr]
                return self._flattened(atom, place, bound)
        if is_function(left) and is_function(right):
            return self._both(atom, left, right)
        if is_function(left):
            found = neg(self._less(right, left)) if atom.symbol else self._equals(left, right)
        else:
            found = self._at_most(left, right) if atom.symbol else self._equals(right, left)
        return found if atom.positive else neg(found)

    def _flattened(self, atom: Atom, place: int, bound: frozenset[Term]) -> Formula:
        """The argument of a function that is a function itself gets a name."""
        outer = atom.arguments[place]
        assert isinstance(outer, Apply)
        at = next(at for at, term in enumerate(outer.arguments) if is_function(term))
        value = fresh(outer.arguments[at].sort)
        term = Apply(outer.symbol, _with(outer.arguments, at, value))
        rest = Atom(atom.symbol, _with(atom.arguments, place, term), atom.positive)
        equals = self._atom(Atom(None, (outer.arguments[at], value)), bound)
        if bound.isdisjoint(outer.arguments[at].free):
            self.values[outer.arguments[at]] = None  # type: ignore[index]
        return forall((value,), implies(equals, self._atom(rest, bound.union((value,)))))

    def _both(self, atom: Atom, left: Term, right: Term) -> Formula:
        """Two functions are compared by what is at most, or equal to, each."""
        other = fresh(left.sort)
        if left.sort == INTEGER:
            below, above = self._at_most(other, left), self._at_most(other, right)
        else:
            below, above = self._equals(left, other), self._equals(right, other)
        if atom.symbol is None and atom.positive:
            return forall((other,), conj((implies(below, above), implies(above, below))))
        if atom.symbol is None:
            apart = disj((conj((below, neg(above))), conj((above, neg(below)))))
            return exists((other,), apart)
        included = forall((other,), implies(below, above))
        return included if atom.positive else neg(included)

    # -- the relations --

    def _at_most(self, number: Term, function: Term) -> Formula:
        return self._related(function, ".from", number)

    def _less(self, number: Term, function: Term) -> Formula:
        return self._related(function, ".above", number)

    def _equals(self, function: Term, value: Term) -> Formula:
        if value.sort == INTEGER:
            return conj((self._at_most(value, function), neg(self._less(value, function))))
        return self._related(function, ".is", value)

    def _related(self, function: Term, name: str, value: Term) -> Formula:
        assert isinstance(function, Apply)
        self.functions[function.symbol] = None
        return holds(_relation(function.symbol, name), *function.arguments, value)


def is_function(term: Term) -> bool:
    """Whether a term is a function of others, and no constant."""
    return isinstance(term, Apply) and bool(term.arguments)


def _with(terms: Sequence[Term], place: int, term: Term) -> tuple[Term, ...]:
    return (*terms[:place], term, *terms[place + 1 :])


def _relation(function: Symbol, name: str) -> Symbol:
    assert function.result is not None
    return Symbol(f"{function.name}{name}", (*function.arguments, function.result), None, function.label)


@lru_cache(MOST_KEPT)
def _axioms(function: Symbol) -> Sequence[Formula]:
    """What holds of the relations because the function has one value."""
    keys = tuple(map(fresh, function.arguments))
    assert function.result is not None
    one, other = fresh(function.result), fresh(function.result)
    if function.result != INTEGER:
        equals = _relation(function, ".is")
        both = conj((holds(equals, *keys, one), holds(equals, *keys, other)))
        return [forall((*keys, one, other), implies(both, same(one, other)))]
    most, less = _relation(function, ".from"), _relation(function, ".above")
    further = conj((holds(most, *keys, one), neg(at_most(one, other))))
    return [
        forall((*keys, one), implies(holds(less, *keys, one), holds(most, *keys, one))),
        forall((*keys, one, other), implies(further, holds(less, *keys, other))),
    ]
