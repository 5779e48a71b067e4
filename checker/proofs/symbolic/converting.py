"""Coerce a symbolic value to another type that includes it."""

from __future__ import annotations

from typing import cast

from checker.lang.types import (
    BagType,
    FiniteType,
    MapType,
    RecordType,
    SeqType,
    SetType,
    TupleType,
    UnionType,
)
from checker.proofs.symbolic.circuit import FALSE, TRUE, Circuit
from checker.proofs.symbolic.comparing import parts_of
from checker.proofs.symbolic.values import NOWHERE, BagOf, Nowhere, Product, Seq, SetOf, Table, Union, Value


def option_place(kind: UnionType, option: FiniteType) -> int:
    """Return the index of an option in a union type."""
    return kind.options.index(option)


def converted(c: Circuit, value: Value, source: FiniteType, target: FiniteType) -> Value:
    """Coerce a value from one type to another. Concrete members of sets and bags need no conversion."""
    if source == target or isinstance(value, Nowhere):
        return value
    if isinstance(target, UnionType):
        return _to_union(c, value, source, target)
    match value, target:
        case Product(parts), SeqType(item):
            typed_parts = zip(parts, cast(TupleType, source).items, strict=True)
            return Seq(
                tuple((TRUE, converted(c, part, kind, item)) for part, kind in typed_parts), dense=True
            )
        case Product(parts), RecordType() | TupleType():
            kinds = zip(parts_of(cast(TupleType, source)), parts_of(target), strict=True)
            return Product(tuple(converted(c, p, *pair) for p, pair in zip(parts, kinds, strict=True)))
        case Seq(entries, dense), SeqType(item):
            old = cast(SeqType, source).item
            return Seq(tuple((lit, converted(c, held, old, item)) for lit, held in entries), dense)
        case Table(values), MapType():
            old = cast(MapType, source).value
            return Table(tuple(converted(c, held, old, target.value) for held in values))
        case SetOf(known, loose), SetType():
            old = cast(SetType, source).item
            return SetOf(known, tuple((lit, converted(c, held, old, target.item)) for lit, held in loose))
        case BagOf(counts, copies), BagType():
            old = cast(BagType, source).item
            return BagOf(counts, tuple((converted(c, held, old, target.item), n) for held, n in copies))
        case _:
            return value


def _to_union(c: Circuit, value: Value, source: FiniteType, target: UnionType) -> Value:
    options: list[tuple[int, Value]] = [(FALSE, NOWHERE)] * len(target.options)
    if isinstance(source, UnionType):
        for option, (lit, held) in zip(source.options, cast(Union, value).options, strict=True):
            place = _like(target, option)
            options[place] = (lit, converted(c, held, option, target.options[place]))
    else:
        place = _like(target, source)
        options[place] = (TRUE, converted(c, value, source, target.options[place]))
    return Union(tuple(options))


def _like(union: UnionType, option: FiniteType) -> int:
    """Return the index of the union option that equals the given type, or else is compatible with it."""
    if option in union.options:
        return union.options.index(option)
    return next(index for index, other in enumerate(union.options) if _one_kind(option, other))


def _one_kind(left: FiniteType, right: FiniteType) -> bool:
    if isinstance(left, TupleType | SeqType) and isinstance(right, TupleType | SeqType):
        return True
    if type(left) is not type(right):
        return False
    return getattr(left, "cls", None) is getattr(right, "cls", None)
