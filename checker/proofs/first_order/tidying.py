"""Simplifies a conjunction of formulas to use fewer constants, because each needless constant slows solvers down.

What exists gets a name.  A name that equals a term gives way to the term.  That something exists is left out where the
other formulas name it already.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence

from checker.proofs.first_order.logic import (
    FALSE,
    TRUE,
    Atom,
    Formula,
    Junction,
    Quantified,
    Term,
    Variable,
    alternatives,
    conj,
    disj,
    exists,
    forall,
    neg,
    opened,
    parts,
    substitute,
)


def tidied(formulas: Iterable[Formula], kept: frozenset[Variable] = frozenset()) -> list[Formula]:
    """Formulas that can hold together if and only if these can.

    `kept` are constants that other formulas name too: these go on to say what they equal.
    """
    found = parts(conj(formulas))
    while (simpler := _simpler(found, kept) or _told(found)) is not None:
        found = simpler
    atoms = frozenset(one for one in found if isinstance(one, Atom))
    return [one for one in found if isinstance(one, Atom) or not _is_known(one, atoms)]


def _simpler(found: Sequence[Formula], kept: frozenset[Variable]) -> tuple[Formula, ...] | None:
    """One step towards fewer constants; None where there is none."""
    for place, one in enumerate(found):
        others = (*found[:place], *found[place + 1 :])
        if isinstance(one, Quantified) and not one.every:
            if _is_known(one, frozenset(other for other in others if isinstance(other, Atom))):
                return others
            return parts(conj((opened(one)[1], *others)))
        if isinstance(one, Atom) and one.symbol is None and one.positive:
            for left, right in (one.arguments, one.arguments[::-1]):
                if not isinstance(left, Variable) or left in right.free:
                    continue
                if left not in kept:
                    return parts(conj(substitute(other, {left: right}) for other in others))
                if right not in kept and any(left in other.free for other in others):
                    return parts(conj((one, *(substitute(other, {left: right}) for other in others))))
    return None


def _told(found: Sequence[Formula]) -> tuple[Formula, ...] | None:
    """Formulas in which atoms that hold are taken as true wherever they occur; None where none does."""
    atoms = [one for one in found if isinstance(one, Atom)]
    if not atoms:
        return None
    known = frozenset((*atoms, *(_turned(one) for one in atoms if one.symbol is None)))
    shorter = tuple(one if isinstance(one, Atom) else given(one, known) for one in found)
    return None if shorter == tuple(found) else parts(conj(shorter))


def _turned(equality: Atom) -> Atom:
    """The same equality, said the other way round."""
    return Atom(None, equality.arguments[::-1], equality.positive)


def given(formula: Formula, known: frozenset[Formula]) -> Formula:
    """A formula where some atoms hold, which have no bound variables: these and their opposites are truth values."""
    match formula:
        case Atom():
            return TRUE if formula in known else FALSE if neg(formula) in known else formula
        case Junction(every=every):
            found = [given(part, known) for part in formula.parts]
            return formula if tuple(found) == formula.parts else (conj if every else disj)(found)
        case Quantified(every=every):
            body = given(formula.body, known)
            if body == formula.body:
                return formula
            variables, _ = opened(formula)
            names = dict(zip(formula.variables, variables, strict=True))
            return (forall if every else exists)(variables, substitute(body, names))
    raise TypeError(formula)


def _is_known(formula: Formula, atoms: frozenset[Formula]) -> bool:
    """Whether a formula follows from atoms that hold, as far as that can be seen by comparing."""
    if formula in atoms:
        return True
    if isinstance(formula, Junction) and formula != FALSE:
        each = all if formula.every else any
        return each(_is_known(part, atoms) for part in formula.parts)
    if isinstance(formula, Quantified) and not formula.every:
        variables, body = opened(formula)
        wanted = [one for one in parts(body) if isinstance(one, Atom)]
        return any(
            _is_known(substitute(body, values), atoms)
            for values in _matches(wanted, atoms, frozenset(variables), {})
        )
    return False


def _matches(
    wanted: Sequence[Atom],
    atoms: frozenset[Formula],
    variables: frozenset[Variable],
    values: Mapping[Variable, Term],
) -> Iterator[Mapping[Variable, Term]]:
    """The terms for variables with which some atoms are among those that hold."""
    if not wanted:
        yield values
        return
    first = substitute(wanted[0], values)
    for atom in atoms:
        found = _matched(first, atom, variables)
        if found is not None:
            yield from _matches(wanted[1:], atoms, variables, {**values, **found})


def _matched(wanted: Formula, atom: Formula, variables: frozenset[Variable]) -> dict[Variable, Term] | None:
    if not isinstance(wanted, Atom) or not isinstance(atom, Atom):
        return None
    if (wanted.symbol, wanted.positive) != (atom.symbol, atom.positive):
        return None
    found: dict[Variable, Term] = {}
    for one, term in zip(wanted.arguments, atom.arguments, strict=True):
        if isinstance(one, Variable) and one in variables:
            if one.sort != term.sort or found.setdefault(one, term) != term:
                return None
        elif one != term:
            return None
    return found


MOST_CASES = 24


def cases(formula: Formula) -> list[Formula]:
    """Formulas of which one has to hold where it does: where there is a choice of what exists, one for each choice."""
    waiting = [formula]
    found: list[Formula] = []
    while waiting:
        one = waiting.pop()
        for each in alternatives(one):
            choice = next((part for part in parts(each) if _chooses(part)), None)
            if choice is None or len(waiting) + len(found) > MOST_CASES:
                found.append(each)
                continue
            others = [part for part in parts(each) if part is not choice]
            waiting += [conj((option, *others)) for option in alternatives(choice)]
    return found


def _chooses(part: Formula) -> bool:
    """Whether a part says that this or that exists."""
    return len(alternatives(part)) > 1 and any(
        isinstance(one, Quantified) and not one.every
        for option in alternatives(part)
        for one in parts(option)
    )


MOST_SPLITS = 3
"""So many equalities at most are decided one way or the other: each doubles the questions."""


def split(formulas: Iterable[Formula], splits: int = MOST_SPLITS) -> list[list[Formula]]:
    """Formulas, tidied, by cases of which one has to hold: whether what a step touches is what a claim is about.

    A step changes the map at one key, and a counterexample is about one key too.  Where these differ, the step changes
    nothing there; where they are the same, the key has one name less.
    """
    found = tidied(formulas)
    equality = next((one for part in found for one in _equalities(part, part.free)), None) if splits else None
    if equality is None:
        return [] if FALSE in found else [found]
    return [case for one in (equality, neg(equality)) for case in split((one, *found), splits - 1)]


def _equalities(formula: Formula, free: frozenset[Variable]) -> Iterator[Formula]:
    """The equalities inside a formula between two variables that are not bound."""
    if isinstance(formula, Junction):
        for part in formula.parts:
            if isinstance(part, Atom):
                if part.symbol is None and part.free <= free and len(part.free) == 2:
                    yield part if part.positive else neg(part)
            else:
                yield from _equalities(part, free)
    elif isinstance(formula, Quantified):
        yield from _equalities(Junction(True, (formula.body,)), free)
