"""The shapes that values of a type come in, and their parts as terms.

A set of messages is a relation for each kind of message, and a map from pairs a function of two arguments.  So a value
that is a member or a key is taken apart: into a *label*, which says the kinds of its parts and every part that is known
once its kind is, and terms for the rest.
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
from checker.proofs.first_order.machine import Machine, expect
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


def sort_of(kind: SortType) -> Sort:
    """The sort of a type of identities."""
    return Sort(kind.cls.__name__, kind.cls)


# -- every value of a type ------------------------------------------------------------------------


def every(m: Machine, kind: FiniteType) -> list[Way]:
    """All values of a type, with a way for each shape."""
    match kind:
        case SortType():
            one = fresh(sort_of(kind))
            return [Way((one,), TRUE, member(one))]
        case IntType():
            whole = fresh(INTEGER)
            return [Way((whole,), within(m, kind, number(whole)), number(whole))]
        case BoolType():
            return [Way((), TRUE, FALSE), Way((), TRUE, TRUE)]
        case NoneType():
            return [Way((), TRUE, NOTHING)]
        case EnumType(cls=cls):
            return [Way((), TRUE, Named(cls, ((one, TRUE),))) for one in cls]
        case UnionType(options=parts):
            return [way for part in parts for way in every(m, part)]
        case RecordType(cls=cls, fields=fields):
            names = [name for name, _ in fields]
            return [
                _together(chosen, Record(cls, tuple(zip(names, [way.value for way in chosen], strict=True))))
                for chosen in product(*(every(m, part) for _, part in fields))
            ]
        case TupleType(items=parts):
            return [
                _together(chosen, Items(tuple(way.value for way in chosen)))
                for chosen in product(*(every(m, part) for part in parts))
            ]
    raise Outside(f"any value of the type `{kind}`")


def _together(ways: tuple[Way, ...], value: Value) -> Way:
    variables = tuple(variable for way in ways for variable in way.variables)
    return Way(variables, conj(way.condition for way in ways), value)


# -- whether a value is of its type -----------------------------------------------------------------


def constant(m: Machine, name: str) -> Term:
    """The value of a free constant as a number."""
    symbol = Symbol(name, (), INTEGER)
    if symbol not in m.signature.known:
        least = 1 if name in m.free.sizes else m.free.highest.get(name)
        m.signature.known[symbol] = []
        if least is not None:
            m.signature.learn(symbol, at_most(m.signature.numeral(least), Apply(symbol)))
    return Apply(symbol)


def _bound(m: Machine, bound: BoundOf) -> Number:
    name, added = bound
    return number(constant(m, name) if name else None, added)


def within(m: Machine, kind: FiniteType, value: Value, ignored: Container[str] = ()) -> Formula:
    """Whether a value is of a type and within its bounds, except for bounds that name an `ignored` constant.

    The formula is exact, so it may be negated.  Raises `Outside` where there is no exact one.
    """
    return disj(
        conj((condition, _within(m, option, held, ignored)))
        for option in (kind.options if isinstance(kind, UnionType) else (kind,))
        for condition, held in tagged(value, tag_of(option))
    )


def _within(m: Machine, kind: FiniteType, value: Value, ignored: Container[str]) -> Formula:
    """`within` for a type that is no union, and a value that has its tag."""
    inside = partial(within, m, ignored=ignored)
    match kind, value:
        case ((BoolType() | EnumType() | SortType() | NoneType() | IntType(low=None, high=None)), _):
            return TRUE
        case IntType(), Number():
            low, high = (None if one is None or one[0] in ignored else one for one in m.free.bounds(kind))
            return conj((
                TRUE if low is None else numbers.less_equal(m.signature, _bound(m, low), value),
                TRUE if high is None else numbers.less_equal(m.signature, value, _bound(m, high)),
            ))  # fmt: skip
        case IntType(), Size():
            raise Outside("whether a count is a key, or within the bounds of a type")
        case RecordType(fields=fields), Record():
            return conj(inside(part, value[name]) for name, part in fields)
        case TupleType(items=parts), Items(items=items):
            return conj(map(inside, parts, items)) if len(parts) == len(items) else FALSE
        case SetType(item=item, capacity=None), Many():
            return conj(
                forall(way.variables, implies(way.condition, inside(item, way.value))) for way in value.ways()
            )
        case MapType(), Table():
            require_same_keys(m, kind.key, value.key)
            return conj(
                forall(way.variables, implies(way.condition, inside(kind.value, value.at(way.value))))
                for way in every(m, kind.key)
            )
    raise Outside(f"whether a value is within the bounds of `{kind}`")


def may_exceed(m: Machine, kind: FiniteType, value: Value, ignored: Container[str] = ()) -> Formula:
    """Where a value may exceed the bounds of its type: everywhere, if no formula says where.

    This is an over-approximation.  It may be refuted, but never negated or assumed.
    """
    try:
        return neg(within(m, kind, value, ignored))
    except Outside:
        return TRUE


def require_same_keys(m: Machine, left: FiniteType, right: FiniteType) -> None:
    """Raise `Outside` unless two types of keys have the same values for all values of the free constants.

    The compiler takes `Between(0, 3)` and `Between(0, "top")` for one type while `top` is 3.
    """
    if domain_of(m, left) != domain_of(m, right):
        raise Outside(
            f"a map with the keys `{right}` in place of one with the keys `{left}`",
            "Use one type of keys for both maps.",
        )


def domain_of(m: Machine, kind: FiniteType) -> Any:
    """A key that two types share only if formulas give them the same values, whatever the free constants are."""
    if isinstance(kind, IntType):
        return m.free.bounds(kind)
    parts = [domain_of(m, part) for part in parts_of(kind)]
    return frozenset(parts) if isinstance(kind, UnionType) else (tag_of(kind), *parts)


def require_keys(m: Machine, kind: FiniteType, value: Value) -> None:
    """Raise `Outside` unless each map in a value has the keys of its type: a missing key is an error, not a bound."""
    for option in kind.options if isinstance(kind, UnionType) else (kind,):
        for _, held in tagged(value, tag_of(option)) if contains(option, MapType) else ():
            match option, held:
                case MapType(), Table():
                    require_same_keys(m, option.key, held.key)
                    for way in every(m, option.key) if contains(option.value, MapType) else ():
                        require_keys(m, option.value, held.at(way.value))
                case RecordType(fields=fields), Record():
                    for name, part in fields:
                        require_keys(m, part, held[name])
                case TupleType(items=parts), Items(items=items):
                    for part, item in zip(parts, items, strict=True):
                        require_keys(m, part, item)
                case _:
                    raise Outside(f"a map inside `{option}`")


# -- values as terms ------------------------------------------------------------------------------

Label = tuple[Any, ...]
"""The kinds of a value's parts, in their order; `HOLE` where there is a term."""

HOLE: Label = (...,)


def shown(label: Label) -> str:
    """A label as a part of a symbol's name."""
    words = [
        getattr(part, "name", None) or getattr(part, "__name__", str(part))
        for part in label
        if part is not ...
    ]
    return "".join(f".{word}" for word in words)


@frozen
class Taken:
    """A value taken apart: where the condition holds, it has this label and these terms."""

    condition: Formula
    label: Label
    terms: tuple[Term, ...]


def taken_apart(m: Machine, value: Value) -> list[Taken]:
    """The shapes that a value may have, of which exactly one applies."""
    return [one for one in _apart(m, value) if one.condition != FALSE]


def _apart(m: Machine, value: Value) -> Iterator[Taken]:
    match value:
        case Formula():
            yield Taken(value, ("true",), ())
            yield Taken(neg(value), ("false",), ())
        case Member(cases=cases):
            yield from (Taken(condition, HOLE, (term,)) for condition, term in cases)
        case Number(cases=numbered):
            for condition, term, added in numbered:
                yield Taken(condition, HOLE, (numbers.term_of(m.signature, term, added),))
        case Named(cases=named):
            yield from (Taken(condition, (one,), ()) for one, condition in named)
        case Nothing():
            yield Taken(TRUE, (None,), ())
        case Options(cases=several):
            for condition, held in several:
                yield from (_also(condition, one) for one in _apart(m, held))
        case Record(cls=cls, fields=fields):
            yield from _parts(m, (cls,), tuple(held for _, held in fields))
        case Items(items=items):
            yield from _parts(m, (len(items),), items)
        case _:
            what = "a set" if isinstance(value, Many) else "a map" if isinstance(value, Table) else "a count"
            raise Outside(f"{what} as a member of a set or as a key")


def _parts(m: Machine, label: Label, values: tuple[Value, ...]) -> Iterator[Taken]:
    for chosen in product(*(taken_apart(m, held) for held in values)):
        condition = conj(one.condition for one in chosen)
        if condition != FALSE:
            labels = tuple(part for one in chosen for part in one.label)
            yield Taken(condition, (*label, *labels), tuple(term for one in chosen for term in one.terms))


def _also(condition: Formula, taken: Taken) -> Taken:
    return Taken(conj((condition, taken.condition)), taken.label, taken.terms)


def as_number(value: Value) -> Number:
    """A value that is known to be a number of the state, and no count."""
    if isinstance(value, Size):
        raise Outside("a count where a number of the state belongs")
    return expect(Number, value)
