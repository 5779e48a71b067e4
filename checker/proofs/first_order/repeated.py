"""Abstracts subformulas that occur several times into uninterpreted relations.

`is_chosen(s, rm, value)` says that there are a ballot and a majority, all of whose members voted.  Where one formula says
that a value is chosen and another that not two are, no solver needs to look at ballots.  So what says that something exists
for all of others, and is said more than once, becomes a relation between the things that it is about.

Whatever satisfies the formulas satisfies them with these relations too: each holds where its formula does.  So what is
refuted here is refuted.  That the relations can hold together says nothing.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from functools import lru_cache

from checker.proofs.first_order.logic import (
    Apply,
    Atom,
    Formula,
    Junction,
    Quantified,
    Symbol,
    Term,
    Variable,
    conj,
    disj,
    exists,
    forall,
    neg,
    opened,
    substitute,
)

NESTED = 2
"""So many quantifiers inside each other make a formula worth a relation."""

MOST_KEPT = 20_000

Shape = tuple[Formula, tuple[Variable, ...], bool]
"""A formula about variables of its own, those that it is about here, and whether it holds or does not."""


def with_relations(formulas: Sequence[Formula], others: Sequence[Formula] = ()) -> list[Formula] | None:
    """The formulas with relations for what occurs several times, in others too; None where nothing does."""
    times = Counter(_shape(one)[0] for formula in (*formulas, *others) for one in _nested(formula))
    names = {formula: f"said.{place}" for place, formula in enumerate(one for one in times if times[one] > 1)}
    return [_said(formula, names) for formula in formulas] if names else None


def _nested(formula: Formula) -> Iterator[Quantified]:
    """The parts of a formula that say enough, and of something."""
    if isinstance(formula, Junction):
        for part in formula.parts:
            yield from _nested(part)
    elif isinstance(formula, Quantified) and formula.height >= NESTED:
        if formula.free:
            yield formula
        yield from _nested(formula.body)


@lru_cache(MOST_KEPT)
def _shape(formula: Quantified) -> Shape:
    about = tuple(dict.fromkeys(one for one in _variables(formula) if one in formula.free))
    positive = neg(formula) if formula.every else formula
    named = {one: Variable(f"about.{place}", one.sort) for place, one in enumerate(about)}
    return substitute(positive, named), about, not formula.every


def _variables(formula: Formula) -> Iterator[Variable]:
    """The variables in the order in which they occur."""
    match formula:
        case Atom(arguments=arguments):
            for term in arguments:
                yield from _in_term(term)
        case Junction(parts=parts):
            for part in parts:
                yield from _variables(part)
        case Quantified(body=body):
            yield from _variables(body)


def _in_term(term: Term) -> Iterator[Variable]:
    if isinstance(term, Apply):
        for one in term.arguments:
            yield from _in_term(one)
    else:
        yield term


def _said(formula: Formula, names: dict[Formula, str]) -> Formula:
    match formula:
        case Junction(every=every, parts=parts):
            return (conj if every else disj)(_said(part, names) for part in parts)
        case Quantified(every=every) if formula.height >= NESTED:
            shape, about, positive = _shape(formula)
            if formula.free and shape in names:
                symbol = Symbol(names[shape], tuple(one.sort for one in about), None, (shape,))
                return Atom(symbol, about, positive)
            variables, body = opened(formula)
            return (forall if every else exists)(variables, _said(body, names))
    return formula
