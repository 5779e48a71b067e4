"""Enumerate the terms of a spec: the components of its state, and values to compare them with.

A component is a path from the state through record fields, map keys and tuple indices. A value uses variables
for the members of sorts, and enumerates small types: `Prepared(a)`, `Decided(Outcome.COMMIT)`.
`checker.proofs.vocabulary` combines terms into atoms.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Sequence
from itertools import product
from typing import Any

import attrs

from checker.compiler.ir.nodes import BOOL, As, Expr, Field, Get, Is, Item, MakeRecord, MakeTuple, Not
from checker.lang.introspection import signature
from checker.lang.plain import ABSENT, Absent, is_mutable, is_partial, is_text, options_of, python_class
from checker.lang.types import (
    BoolType,
    EnumType,
    FiniteType,
    IntType,
    MapType,
    NoneType,
    RecordType,
    SortType,
    TupleType,
    UnionType,
)
from checker.proofs.lemmas.atoms import Atom, Guard, Term, Variable, as_type, constant_term
from checker.proofs.lemmas.awaits import await_name, format_test, is_frame
from checker.proofs.lemmas.scope import Scope

MAX_VALUES = 24
"""Maximum number of terms for the values of one type. A type with more is skipped."""

MAX_NUMBERS = 4
"""Integer types up to this size are enumerated. Larger ones contribute only their bounds, 0 and 1."""

MAX_DEPTH = 4
"""Maximum nesting depth of a state component."""


class Terms:
    """Enumerates the terms of a spec over a given set of variables."""

    def __init__(self, scope: Scope, variables: Sequence[Variable]) -> None:
        self._scope = scope
        self._variables = [Term(v.name, v.local, frozenset({v.name})) for v in variables]

    def variables_of(self, type_: FiniteType) -> list[Term]:
        """Return the variables that range over a type."""
        return [term for term in self._variables if _has_same_range(term.type, type_)]

    def integer_variables(self) -> list[Term]:
        """Return the integer variables."""
        return [term for term in self._variables if isinstance(term.type, IntType)]

    # -- state components --

    def components(self) -> list[Term]:
        """Return the leaf components of the state: those that are not records, tuples or maps."""
        return list(self._components(self._scope.state, MAX_DEPTH))

    def _components(self, term: Term, depth: int) -> Iterator[Term]:
        if depth < 0:
            return
        match term.type:
            case RecordType(fields=fields):
                for name, type_ in fields:
                    expr = Field(term.expr, name, type=type_)
                    yield from self._components(
                        _child_term(term, f"{term.source}.{name}", expr, (name,)), depth - 1
                    )
            case TupleType(items=items):
                for index, type_ in enumerate(items):
                    item = Item(term.expr, index, type=type_)
                    yield from self._components(_child_term(term, f"{term.source}[{index}]", item), depth - 1)
            case MapType():
                for part in self._entries(term, term.type):
                    yield from self._components(part, depth - 1)
            case _:
                yield term

    def _entries(self, term: Term, type_: MapType) -> Iterator[Term]:
        """Yield the map's entry for every key that can be written as a term.

        A missing key of a dict is written as None, so a dict whose values can be None is skipped.
        """
        if is_partial(type_) and NoneType() in options_of(type_.value):
            return
        for key in self.values(type_.key):
            subscript = key.source[1:-1] if isinstance(type_.key, TupleType) else key.source
            lookup = f".get({key.source})" if is_partial(type_) else f"[{subscript}]"
            expr = Get(term.expr, as_type(key, type_.key), type=type_.value)
            entry = _child_term(term, term.source + lookup, expr, key.words)
            yield attrs.evolve(entry, uses=entry.uses | key.uses)

    def optional(self, parts: Iterable[Term]) -> Iterator[Term]:
        """Yield terms for the values inside unions, such as `s.read[a].version` where `s.read[a]` may be None.

        Each term has a guard. Only integers and record fields are covered. A member type is skipped if its
        values can be written with variables, because atoms then compare the whole union value instead.
        """
        for part in parts:
            if isinstance(part.type, UnionType):
                for option in part.type.options:
                    if isinstance(option, RecordType | IntType) and (
                        is_frame(self._scope, part) or not self._is_expressible(option)
                    ):
                        yield from self._inside(part, option, part.type)

    def _inside(self, part: Term, option: FiniteType, type_: UnionType) -> Iterator[Term]:
        guard = self._guard(part, option, type_)
        if guard is not None:
            inside = attrs.evolve(part, expr=As(part.expr, type=option), guard=guard)
            yield from (term for term in self._components(inside, 1) if not isinstance(term.type, UnionType))

    def _is_expressible(self, option: RecordType | IntType) -> bool:
        """True if the values of a type can be written with quantified variables, as in `Prepared(a)`."""
        types = [option] if isinstance(option, IntType) else [type_ for _, type_ in option.fields]
        return all(
            self.variables_of(type_) for type_ in types if isinstance(type_, IntType | SortType)
        ) and not any(isinstance(type_, RecordType) for type_ in types)

    def _guard(self, part: Term, option: FiniteType, type_: UnionType) -> Guard | None:
        """Build the test that a union value is not of type `option`: `x is None` or `not isinstance(x, Option)`.

        Return None if a lemma cannot write that test.
        """
        none = next((member for member in type_.options if member in (NoneType(), EnumType(Absent))), None)
        if none is not None and len(type_.options) == 2:
            return Guard(f"{part.source} is None", Is(part.expr, none, type=BOOL))
        test = self.class_test(part, option) if isinstance(option, RecordType) else None
        return None if test is None else Guard(test.negated, Not(test.expr, type=BOOL))

    def class_test(self, part: Term, option: RecordType) -> Atom | None:
        """Build the test that a union value is a record of this class; None if a lemma cannot write it."""
        scope = self._scope
        if scope.lowering is not None and is_frame(scope, part):
            source = format_test(scope, part, option.cls)
            words: tuple[str, ...]
            words, weight = ("at", await_name(scope.lowering, option.cls)), part.weight
        elif (name := scope.class_name(option.cls)) is not None:
            source = f"isinstance({part.source}, {name})"
            words, weight = (*part.words, "is", name.lower()), part.weight + 1
        else:
            return None
        return Atom(source, f"not {source}", Is(part.expr, option, type=BOOL), part.uses, words, weight)

    # -- values --

    def values(self, type_: FiniteType) -> list[Term]:
        """Return terms for all values of a type, with variables for the members of sorts; empty if there are
        too many.
        """
        terms = list(self._values(type_))
        return terms if len(terms) <= MAX_VALUES else []

    def _values(self, type_: FiniteType) -> Iterable[Term]:
        ranging = self.variables_of(type_)
        if ranging or isinstance(type_, SortType):
            return ranging
        match type_:
            case BoolType():
                return [
                    constant_term(value, str(value), type_, str(value).lower()) for value in (False, True)
                ]
            case NoneType():
                return [constant_term(None, "None", type_, "none")]
            case IntType():
                return self.numbers(type_)
            case EnumType():
                return self.members(type_)
            case UnionType(options=options):
                return [term for option in options for term in self.values(option)]
            case RecordType():
                return self._records(type_)
            case TupleType(items=items):
                return self._tuples(type_, items)
            case _:
                return []

    def members(self, type_: EnumType) -> list[Term]:
        """Return a term for each member of an Enum, or each string of a string type."""
        if type_.cls is Absent:
            return [constant_term(ABSENT, "None", type_, "none")]
        if is_text(type_):
            return [
                constant_term(m, json.dumps(m.value, ensure_ascii=False), type_, m.value)
                for m in type_.members()
            ]
        name = self._scope.class_name(type_.cls)
        if name is None:
            return []
        return [constant_term(m, f"{name}.{m.name}", type_, m.name.lower()) for m in type_.members()]

    def numbers(self, type_: IntType) -> list[Term]:
        """Return terms for all values of a small integer type, or for the bounds, 0 and 1 of a larger one."""
        if type_.low is None or type_.high is None:
            return []
        is_small = type_.count() <= MAX_NUMBERS
        samples = range(type_.low, type_.high + 1) if is_small else sorted({type_.low, 0, 1, type_.high})
        inside = [number for number in samples if type_.low <= number <= type_.high]
        return [constant_term(n, str(n), type_, str(n).replace("-", "minus_")) for n in inside]

    def _records(self, type_: RecordType) -> Iterator[Term]:
        name, cls = self._scope.class_name(type_.cls), python_class(type_.cls)
        if name is None or not (cls is type_.cls or _takes_its_fields(cls, type_)):
            return
        choices = self._combinations([part for _, part in type_.fields])
        for fields in choices:
            exprs = tuple(as_type(term, part) for term, (_, part) in zip(fields, type_.fields, strict=True))
            source = f"{name}({', '.join(term.source for term in fields)})"
            words = (name.lower(), *(word for term in fields for word in term.words))
            yield _compound_term(source, MakeRecord(exprs, type=type_), words, fields)

    def _tuples(self, type_: TupleType, items: tuple[FiniteType, ...]) -> Iterator[Term]:
        for elements in self._combinations(list(items)):
            exprs = tuple(as_type(term, part) for term, part in zip(elements, items, strict=True))
            words = tuple(word for term in elements for word in term.words)
            source = "(" + ", ".join(term.source for term in elements) + ")"
            yield _compound_term(source, MakeTuple(exprs, type=type_), words, elements)

    def _combinations(self, types: list[FiniteType]) -> list[tuple[Term, ...]]:
        """Return every combination of value terms for the types; empty if there are too many."""
        values = [self.values(type_) for type_ in types]
        total = 1
        for terms in values:
            total *= len(terms)
        return list(product(*values)) if total <= MAX_VALUES else []


def _takes_its_fields(cls: type[Any], type_: RecordType) -> bool:
    """True if a plain class has hashable instances, and a constructor whose arguments are its fields in order."""
    parameters = signature(cls).parameters.values()
    positional = [
        parameter.name for parameter in parameters if parameter.kind is parameter.POSITIONAL_OR_KEYWORD
    ]
    return not is_mutable(type_) and positional == [name for name, _ in type_.fields]


def _has_same_range(left: FiniteType, right: FiniteType) -> bool:
    """True if a variable of the left type ranges over exactly the values of the right type."""
    if isinstance(left, IntType) and isinstance(right, IntType):
        return (left.low, left.high, left.text) == (right.low, right.high, right.text)
    return left == right


def _child_term(parent: Term, source: str, expr: Expr, words: tuple[str, ...] = ()) -> Term:
    return Term(
        source, expr, parent.uses, (*parent.words, *words), parent.weight + (parent.weight == 0), parent.guard
    )


def _compound_term(source: str, expr: Expr, words: tuple[str, ...], parts: Sequence[Term]) -> Term:
    uses = frozenset(name for term in parts for name in term.uses)
    return Term(source, expr, uses, words, 1)
