"""The item types that iteration over a value yields, and whether their order depends on the names of identities."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from checker.lang.type_parts import all_parts
from checker.lang.types import (
    BagType,
    FiniteType,
    MapType,
    SeqType,
    SetType,
    SortType,
    TupleType,
    UnionType,
)

Kinds = tuple[FiniteType, ...]
"""The types that a value may have; none where nothing is known."""


def have_identities(kinds: Iterable[FiniteType]) -> bool:
    """Whether values of some types may hold identities."""
    return any(isinstance(part, SortType) for part in all_parts(*kinds))


def is_in_order(kind: FiniteType) -> bool:
    """Whether the order of values of a type is independent of the names of identities."""
    return isinstance(kind, SeqType | TupleType) or not have_identities(deciding(kind))


def deciding(kind: FiniteType) -> Kinds:
    """The types of what decides the order in which a collection is gone through."""
    match kind:
        case MapType(key=key):
            return (key,)
        case UnionType(options=options):
            return tuple(inner for option in options for inner in deciding(option))
        case _:
            return (kind,)


def each(kinds: Kinds, inner: Callable[[FiniteType], Kinds]) -> Kinds:
    """What some types lead to, none if one of them leads to nothing known."""
    found = [inner(kind) for kind in kinds]
    return tuple(one for some in found for one in some) if all(found) else ()


def one_by_one(kind: FiniteType) -> Kinds:
    """The types of what a collection gives one by one."""
    match kind:
        case SeqType(item=item) | SetType(item=item) | BagType(item=item) | MapType(key=item):
            return (item,)
        case TupleType(items=items):
            return tuple(items)
        case _:
            return ()


def at_a_place(kind: FiniteType) -> Kinds:
    """The types of what a collection has at a key or a place."""
    match kind:
        case SeqType(item=item) | MapType(value=item):
            return (item,)
        case TupleType(items=items):
            return tuple(items)
        case _:
            return ()
