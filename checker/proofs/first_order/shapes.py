"""Enumerate the shapes of a type's values, check bounds, and decompose values into terms.

A set of messages is encoded as one relation per message class, and a map with pair keys as a binary function.
So a member or key is decomposed into a *label* and terms. The label records its structure and its concrete
parts (Booleans, Enum members, None); the terms represent the rest.
"""

from __future__ import annotations

from collections.abc import Container, Iterator
from functools import partial
from itertools import product
from typing import Any

from attrs import frozen

from checker.lang.types import (
    BoolType,
    EnumType,
    FiniteType,
    IntType,
    MapType,
    NoneType,
    RecordType,
    SetType,
    SortType,
    TupleType,
    UnionType,
)
from checker.proofs.first_order import numbers
from checker.proofs.first_order.free_constants import BoundOf, contains, parts_of
from checker.proofs.first_order.logic import (
    FALSE,
    TRUE,
    Apply,
    Formula,
    Sort,
    Symbol,
    Term,
    conj,
    disj,
    forall,
    fresh,
    implies,
    neg,
)
from checker.proofs.first_order.machine import Evaluator, expect
from checker.proofs.first_order.outside import Outside
from checker.proofs.first_order.signature import INTEGER, at_most
from checker.proofs.first_order.values import (
    NOTHING,
    Items,
    Many,
    Member,
    Named,
    Nothing,
    Number,
    Options,
    Record,
    Size,
    Table,
    Value,
    Way,
    member,
    number,
    tag_of,
    tagged,
)


def sort_of(type_: SortType) -> Sort:
    """Return the first-order sort for a sort type."""
    return Sort(type_.cls.__name__, type_.cls)


# -- every value of a type ------------------------------------------------------------------------


def every(m: Evaluator, type_: FiniteType) -> list[Way]:
    """Return generators for all values of a type, one per shape."""
    match type_:
        case SortType():
            element = fresh(sort_of(type_))
            return [Way((element,), TRUE, member(element))]
        case IntType():
            integer = fresh(INTEGER)
            return [Way((integer,), within(m, type_, number(integer)), number(integer))]
        case BoolType():
            return [Way((), TRUE, FALSE), Way((), TRUE, TRUE)]
        case NoneType():
            return [Way((), TRUE, NOTHING)]
        case EnumType(cls=cls):
            return [Way((), TRUE, Named(cls, ((element, TRUE),))) for element in cls]
        case UnionType(options=parts):
            return [generator for part in parts for generator in every(m, part)]
        case RecordType(cls=cls, fields=fields):
            names = [name for name, _ in fields]
            return [
                _together(
                    generators,
                    Record(
                        cls, tuple(zip(names, [generator.value for generator in generators], strict=True))
                    ),
                )
                for generators in product(*(every(m, part) for _, part in fields))
            ]
        case TupleType(items=parts):
            return [
                _together(generators, Items(tuple(generator.value for generator in generators)))
                for generators in product(*(every(m, part) for part in parts))
            ]
    raise Outside(f"enumerating the values of type `{type_}`")


def _together(generators: tuple[Way, ...], value: Value) -> Way:
    variables = tuple(variable for generator in generators for variable in generator.variables)
    return Way(variables, conj(generator.condition for generator in generators), value)


# -- type and bounds checks -------- -----------------------------------------------------------------


def constant(m: Evaluator, name: str) -> Term:
    """Return the integer term for a free constant, registering its lower bound as an axiom."""
    symbol = Symbol(name, (), INTEGER)
    if symbol not in m.signature.known:
        least = 1 if name in m.free.sizes else m.free.highest.get(name)
        m.signature.known[symbol] = []
        if least is not None:
            m.signature.learn(symbol, at_most(m.signature.numeral(least), Apply(symbol)))
    return Apply(symbol)


def _bound(m: Evaluator, bound: BoundOf) -> Number:
    name, offset = bound
    return number(constant(m, name) if name else None, offset)


def within(m: Evaluator, type_: FiniteType, value: Value, ignored: Container[str] = ()) -> Formula:
    """Return the formula that a value has a type and is within its bounds, except bounds that use an
    `ignored` constant.

    The formula is exact, so it may be negated. Raises `Unsupported` if there is no exact formula.
    """
    return disj(
        conj((condition, _within(m, option, inner, ignored)))
        for option in (type_.options if isinstance(type_, UnionType) else (type_,))
        for condition, inner in tagged(value, tag_of(option))
    )


def _within(m: Evaluator, type_: FiniteType, value: Value, ignored: Container[str]) -> Formula:
    """Implement `within` for a non-union type and a value with the matching tag."""
    inside = partial(within, m, ignored=ignored)
    match type_, value:
        case ((BoolType() | EnumType() | SortType() | NoneType() | IntType(low=None, high=None)), _):
            return TRUE
        case IntType(), Number():
            low, high = (
                None if bound is None or bound[0] in ignored else bound for bound in m.free.bounds(type_)
            )
            return conj((
                TRUE if low is None else numbers.less_equal(m.signature, _bound(m, low), value),
                TRUE if high is None else numbers.less_equal(m.signature, value, _bound(m, high)),
            ))  # fmt: skip
        case IntType(), Size():
            raise Outside("using a set's size as a key or as a bounded integer")
        case RecordType(fields=fields), Record():
            return conj(inside(part, value[name]) for name, part in fields)
        case TupleType(items=parts), Items(items=items):
            return conj(map(inside, parts, items)) if len(parts) == len(items) else FALSE
        case SetType(item=item, capacity=None), Many():
            return conj(
                forall(generator.variables, implies(generator.condition, inside(item, generator.value)))
                for generator in value.generators()
            )
        case MapType(), Table():
            require_same_keys(m, type_.key, value.key)
            return conj(
                forall(
                    generator.variables,
                    implies(generator.condition, inside(type_.value, value.at(generator.value))),
                )
                for generator in every(m, type_.key)
            )
    raise Outside(f"checking a value against the bounds of `{type_}`")


def may_exceed(m: Evaluator, type_: FiniteType, value: Value, ignored: Container[str] = ()) -> Formula:
    """Return a condition under which a value may exceed the bounds of its type; TRUE if there is no exact formula.

    This is an over-approximation. It may be refuted, but never negated or assumed.
    """
    try:
        return neg(within(m, type_, value, ignored))
    except Outside:
        return TRUE


def require_same_keys(m: Evaluator, left: FiniteType, right: FiniteType) -> None:
    """Raise `Unsupported` unless two key types have the same values for all values of the free constants.

    The compiler treats `Between(0, 3)` and `Between(0, "top")` as the same type when `top` is 3.
    """
    if domain_of(m, left) != domain_of(m, right):
        raise Outside(
            f"a map with the keys `{right}` in place of one with the keys `{left}`",
            "Use one type of keys for both maps.",
        )


def domain_of(m: Evaluator, type_: FiniteType) -> Any:
    """Return a key that two types share only if they have the same values for all values of the free constants."""
    if isinstance(type_, IntType):
        return m.free.bounds(type_)
    parts = [domain_of(m, part) for part in parts_of(type_)]
    return frozenset(parts) if isinstance(type_, UnionType) else (tag_of(type_), *parts)


def require_keys(m: Evaluator, type_: FiniteType, value: Value) -> None:
    """Raise `Unsupported` unless each map in a value has the keys of its type: a missing key is an error, not
    a bound.
    """
    for option in type_.options if isinstance(type_, UnionType) else (type_,):
        for _, inner in tagged(value, tag_of(option)) if contains(option, MapType) else ():
            match option, inner:
                case MapType(), Table():
                    require_same_keys(m, option.key, inner.key)
                    for generator in every(m, option.key) if contains(option.value, MapType) else ():
                        require_keys(m, option.value, inner.at(generator.value))
                case RecordType(fields=fields), Record():
                    for name, part in fields:
                        require_keys(m, part, inner[name])
                case TupleType(items=parts), Items(items=items):
                    for part, item in zip(parts, items, strict=True):
                        require_keys(m, part, item)
                case _:
                    raise Outside(f"a map inside `{option}`")


# -- values as terms ------------------------------------------------------------------------------

Label = tuple[Any, ...]
"""The structure and concrete parts of a value, in order, with `HOLE` in the position of each term."""

HOLE: Label = (...,)


def shown(label: Label) -> str:
    """Format a label as the suffix of a symbol name."""
    words = [
        getattr(part, "name", None) or getattr(part, "__name__", str(part))
        for part in label
        if part is not ...
    ]
    return "".join(f".{word}" for word in words)


@frozen
class Taken:
    """One case of a decomposed value: when `condition` holds, the value has this label and these terms."""

    condition: Formula
    label: Label
    terms: tuple[Term, ...]


def taken_apart(m: Evaluator, value: Value) -> list[Taken]:
    """Decompose a value into its possible shapes. Exactly one of their conditions holds."""
    return [case for case in _apart(m, value) if case.condition != FALSE]


def _apart(m: Evaluator, value: Value) -> Iterator[Taken]:
    match value:
        case Formula():
            yield Taken(value, ("true",), ())
            yield Taken(neg(value), ("false",), ())
        case Member(cases=cases):
            yield from (Taken(condition, HOLE, (term,)) for condition, term in cases)
        case Number(cases=numbered):
            for condition, term, offset in numbered:
                yield Taken(condition, HOLE, (numbers.term_of(m.signature, term, offset),))
        case Named(cases=named):
            yield from (Taken(condition, (part,), ()) for part, condition in named)
        case Nothing():
            yield Taken(TRUE, (None,), ())
        case Options(cases=options):
            for condition, inner in options:
                yield from (_also(condition, part) for part in _apart(m, inner))
        case Record(cls=cls, fields=fields):
            yield from _parts(m, (cls,), tuple(inner for _, inner in fields))
        case Items(items=items):
            yield from _parts(m, (len(items),), items)
        case _:
            what = "a set" if isinstance(value, Many) else "a map" if isinstance(value, Table) else "a count"
            raise Outside(f"{what} as a member of a set or as a key")


def _parts(m: Evaluator, label: Label, values: tuple[Value, ...]) -> Iterator[Taken]:
    for combination in product(*(taken_apart(m, inner) for inner in values)):
        condition = conj(case.condition for case in combination)
        if condition != FALSE:
            labels = tuple(part for case in combination for part in case.label)
            yield Taken(
                condition, (*label, *labels), tuple(term for case in combination for term in case.terms)
            )


def _also(condition: Formula, case: Taken) -> Taken:
    return Taken(conj((condition, case.condition)), case.label, case.terms)


def as_number(value: Value) -> Number:
    """Return the value as a `Number`. Raises `Unsupported` for a cardinality or any other value."""
    if isinstance(value, Size):
        raise Outside("using a set's size as an ordinary integer")
    return expect(Number, value)
