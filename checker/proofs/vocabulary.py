"""The vocabulary of a spec: the atoms from which candidate lemmas are built.

The types of the state give atoms such as `s.phase[a] is Phase.PREPARED`, `a in s.heard`, `Prepared(a) in
s.sent` and `s.seen[a] <= s.token`. The spec's Boolean methods give calls. An atom with a variable also
appears in universally quantified form. The variables come from `checker.proofs.lemmas.scope`. This module
does not evaluate atoms.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import combinations, product
from typing import Any

import attrs

from checker.compiler.ir.nodes import Call, Equal, Expr, Less
from checker.compiler.ir.program import Function
from checker.compiler.ir.typing import is_subtype
from checker.lang.plain import is_guessed
from checker.lang.types import (
    BagType,
    BoolType,
    EnumType,
    FiniteType,
    IntType,
    NoneType,
    RecordType,
    SeqType,
    SetType,
    SortType,
    UnionType,
)
from checker.proofs.lemmas.atoms import (
    Atom,
    SignedAtom,
    Term,
    Variable,
    add_guard,
    at_most,
    bool_atom,
    empty,
    equal,
    for_all,
    identical,
    length_of,
    less,
    member,
)
from checker.proofs.lemmas.awaits import is_frame
from checker.proofs.lemmas.scope import Domain, Scope
from checker.proofs.lemmas.terms import Terms

MAX_PAIRS = 60
"""Maximum number of pairs of same-typed state components that are compared."""

MAX_LENGTH_PAIRS = 12
"""Maximum number of comparisons between an integer and the length of a collection."""

MAX_OPTIONAL_PAIRS = 16
"""Maximum number of compared pairs that involve an optional value."""

MAX_CALLS = 12
"""A method with more argument combinations than this yields no atoms."""


def generate_atoms(scope: Scope) -> list[Atom]:
    """Return the distinct atoms of a spec, over the first two variables of each domain."""
    variables = [v for domain in scope.domains for v in (domain.first, domain.second)]
    atoms = [
        *_quantifier_free_atoms(scope, variables),
        *_variable_equalities(scope.domains),
        *(atom for domain in scope.domains for atom in _quantified_atoms(scope, domain)),
    ]
    return list({atom.source: atom for atom in atoms if len(atom.uses) <= 2}.values())


def _variable_equalities(domains: Iterable[Domain]) -> Iterator[Atom]:
    for domain in domains:
        first, second = (Term(v.name, v.local, frozenset({v.name})) for v in (domain.first, domain.second))
        yield attrs.evolve(equal(first, second), words=("same",))


def _quantified_atoms(scope: Scope, domain: Domain) -> Iterator[Atom]:
    """Yield the atoms that quantify over the inner variable: "for all" and "for none"."""
    outer = [v for other in scope.domains for v in (other.first, other.second)]
    for atom in _quantifier_free_atoms(scope, [domain.inner, *outer]):
        if domain.inner.name in atom.uses and _is_worth_quantifying(domain, atom):
            yield for_all(domain.inner, SignedAtom(atom, True))
            yield for_all(domain.inner, SignedAtom(atom, False))


def _is_worth_quantifying(domain: Domain, atom: Atom) -> bool:
    """True if `all(atom for x in ...)` could be a useful part of a lemma.

    It is not if it compares a value with every integer, or says that all values are equal.
    """
    if len(atom.uses) > 2 or (isinstance(domain.type, IntType) and isinstance(atom.expr, Equal | Less)):
        return False
    return len(atom.uses) == 1 or not isinstance(atom.expr, Equal)


def _quantifier_free_atoms(scope: Scope, variables: Sequence[Variable]) -> Iterator[Atom]:
    """Yield all quantifier-free atoms over the given variables."""
    terms = Terms(scope, variables)
    parts = terms.components()
    for part in parts:
        generator = _GENERATORS.get(type(part.type))
        if generator is not None:
            yield from generator(scope, terms, part)
    yield from _comparison_atoms(terms, [part for part in parts if not is_frame(scope, part)])
    yield from _length_atoms(parts)
    yield from _optional_atoms(scope, terms, parts)
    yield from _call_atoms(scope, terms, parts)


# -- atoms over one state component---------------------------------------------------------------


def _bool_atoms(scope: Scope, terms: Terms, part: Term) -> Iterator[Atom]:
    yield bool_atom(part)


def _enum_atoms(scope: Scope, terms: Terms, part: Term) -> Iterator[Atom]:
    assert isinstance(part.type, EnumType)
    atoms = [identical(part, value) for value in terms.members(part.type)]
    if len(atoms) == 2:  # one atom is enough: its negation is the other
        yield attrs.evolve(atoms[0], negated=atoms[1].source)
    else:
        yield from atoms


def _integer_atoms(scope: Scope, terms: Terms, part: Term) -> Iterator[Atom]:
    assert isinstance(part.type, IntType)
    for number in terms.numbers(part.type):
        yield equal(part, number)


def _sort_atoms(scope: Scope, terms: Terms, part: Term) -> Iterator[Atom]:
    for variable in terms.variables_of(part.type):
        yield equal(part, variable)


def _record_atoms(scope: Scope, terms: Terms, part: Term) -> Iterator[Atom]:
    for value in terms.values(part.type):
        yield equal(part, value)


def _union_atoms(scope: Scope, terms: Terms, part: Term) -> Iterator[Atom]:
    assert isinstance(part.type, UnionType)
    for option in part.type.options:
        if isinstance(option, RecordType) and (test := terms.class_test(part, option)) is not None:
            yield test
        for value in terms.values(option):
            exactly = isinstance(option, EnumType | NoneType)
            yield identical(part, value) if exactly else equal(part, value)


def _collection_atoms(scope: Scope, terms: Terms, part: Term) -> Iterator[Atom]:
    assert isinstance(part.type, SetType | BagType | SeqType)
    yield empty(part)
    if not isinstance(part.type, BagType) and not part.uses:
        yield at_most(part, 1)
    for value in terms.values(part.type.item):
        yield member(value, part, part.type.item)


_GENERATORS: dict[type[Any], Callable[[Scope, Terms, Term], Iterator[Atom]]] = {
    BoolType: _bool_atoms,
    EnumType: _enum_atoms,
    IntType: _integer_atoms,
    SortType: _sort_atoms,
    RecordType: _record_atoms,
    UnionType: _union_atoms,
    SetType: _collection_atoms,
    BagType: _collection_atoms,
    SeqType: _collection_atoms,
}
"""The atom generator for each type of state component."""


# -- atoms over two components -------------------------------------------------------------------


def _comparison_atoms(terms: Terms, parts: Sequence[Term]) -> Iterator[Atom]:
    numbers = [part for part in parts if isinstance(part.type, IntType)]
    pairs = [
        (a, b)
        for a, b in combinations([*numbers, *terms.integer_variables()], 2)
        if _is_worth_comparing(a, b)
    ]
    for left, right in pairs[:MAX_PAIRS]:
        yield less(left, right)
        yield less(left, right, strict=True)
        yield equal(left, right)
    values = [part for part in parts if isinstance(part.type, SortType | UnionType | EnumType)]
    comparable = [(a, b) for a, b in combinations(values, 2) if _is_worth_comparing(a, b)]
    for left, right in comparable[:MAX_PAIRS]:
        if is_subtype(right.type, left.type):
            yield equal(left, right)
        elif is_subtype(left.type, right.type):
            yield equal(right, left)


def _length_atoms(parts: Sequence[Term]) -> Iterator[Atom]:
    """Yield comparisons between collection lengths and the integer fields that could count their items."""
    numbers = [(part, part.type) for part in parts if isinstance(part.type, IntType) and part.type.low == 0]
    lengths = [(part, part.type) for part in parts if isinstance(part.type, SetType | SeqType)]
    pairs = [(number, length_of(part)) for number, counts in numbers for part, type_ in lengths
             if number.uses == part.uses and (counts.high or 0) >= _max_size(type_)]  # fmt: skip
    for left, right in pairs[:MAX_LENGTH_PAIRS]:
        yield equal(left, right)
        yield less(left, right)
        yield less(left, right, strict=True)


def _max_size(type_: SetType | SeqType) -> int:
    """Return the maximum size of a collection type, or 0 if it is unbounded."""
    if isinstance(type_, SeqType):
        return type_.limit or 0
    try:
        universe = type_.item.count()
    except OverflowError:  # unbounded type
        return type_.capacity or 0
    return universe if type_.capacity is None else min(universe, type_.capacity)


def _optional_atoms(scope: Scope, terms: Terms, parts: Sequence[Term]) -> Iterator[Atom]:
    """Yield guarded atoms that compare the contents of optional values with each other and with the rest of
    the state.
    """
    inside = list(terms.optional(parts))
    for part in inside:
        if isinstance(part.type, BoolType | EnumType | SortType):
            for atom in _GENERATORS[type(part.type)](scope, terms, part):
                yield from _apply_guard(part, atom)
    siblings = [(a, b) for a, b in combinations(inside, 2) if a.guard == b.guard]
    pairs = [
        (a, b)
        for a, b in [*siblings, *product(inside, parts)]
        if _is_worth_comparing(a, b) and (a.type == b.type or _are_guessed_integers(a, b))
    ]
    for left, right in pairs[:MAX_OPTIONAL_PAIRS]:
        if isinstance(left.type, IntType):
            yield from _apply_guard(left, equal(left, right))
            yield from _apply_guard(left, less(left, right))
        elif isinstance(left.type, SortType):
            yield from _apply_guard(left, equal(left, right))


def _are_guessed_integers(*terms: Term) -> bool:
    """True for integers whose bounds are guessed, and so do not tell whether they count the same thing."""
    return all(isinstance(term.type, IntType) and is_guessed(term.type) for term in terms)


def _apply_guard(part: Term, atom: Atom) -> Iterator[Atom]:
    return add_guard(part.guard, atom) if part.guard is not None else iter((atom,))


def _is_worth_comparing(left: Term, right: Term) -> bool:
    """True if two terms are worth comparing: they use at most two variables, and their ranges overlap."""
    if len(left.uses | right.uses) > 2:
        return False
    match left.type, right.type:
        case IntType(low=int(a), high=int(b)), IntType(low=int(c), high=int(d)):
            return a <= d and c <= b
        case _:
            return True


# -- the spec's own predicates --------------------------------------------------------------------


def _call_atoms(scope: Scope, terms: Terms, parts: Sequence[Term]) -> Iterator[Atom]:
    for function in scope.program.functions:
        method = _own_method(scope, function)
        if method is None:
            continue
        choices = [_arguments(scope, terms, parts, parameter.type) for parameter in function.parameters]
        total = 1
        for choice in choices:
            total *= len(choice)
        if 0 < total <= MAX_CALLS:
            for arguments in product(*choices):
                yield bool_atom(_call(function, method, arguments), may_raise=True)


def _own_method(scope: Scope, function: Function) -> str | None:
    """Return the name with which a lemma calls a function on `self`; None unless it is a Boolean method of
    the model.
    """
    owner, _, name = function.title.rpartition(".")
    first = next((cls for cls in scope.cls.__mro__ if name in vars(cls)), None)
    if first is None or first.__name__ != owner or not isinstance(function.body.type, BoolType):
        return None
    return name if function.parameters and not name.startswith("__") else None


def _arguments(scope: Scope, terms: Terms, parts: Sequence[Term], type_: FiniteType) -> list[Term]:
    """Return the possible arguments for a parameter: the state, a variable, or a state component of that type."""
    if type_ == scope.program.state:
        return [scope.state]
    if isinstance(type_, SortType | IntType):
        return terms.integer_variables() if isinstance(type_, IntType) else terms.variables_of(type_)
    return [part for part in parts if part.type == type_]


def _call(function: Function, method: str, arguments: Sequence[Term]) -> Term:
    exprs: tuple[Expr, ...] = tuple(term.expr for term in arguments)
    uses = frozenset(name for term in arguments for name in term.uses)
    words = (method, *(word for term in arguments for word in term.words))
    source = f"self.{method}({', '.join(term.source for term in arguments)})"
    return Term(source, Call(function.name, exprs, type=function.body.type), uses, words, 1)
