"""The types inside a type: which values are held by the values of it.

The rule it keeps: each type that holds others has a case in `direct_parts`, and all code that walks types asks here.
"""

from __future__ import annotations

from collections.abc import Iterator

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


def direct_parts(kind: FiniteType) -> tuple[FiniteType, ...]:
    """The types of what a value of this type holds, in order; of a union its options."""
    match kind:
        case RecordType(fields=fields):
            return tuple(part for _, part in fields)
        case UnionType(options=parts) | TupleType(items=parts):
            return parts
        case SeqType(item=item) | SetType(item=item) | BagType(item=item):
            return (item,)
        case MapType(key=key, value=value):
            return (key, value)
        case _:
            return ()


def all_parts(*kinds: FiniteType) -> Iterator[FiniteType]:
    """Some types and all those inside them, outermost first; what several of them share comes once."""
    seen: set[int] = set()
    left = list(reversed(kinds))
    while left:
        kind = left.pop()
        if id(kind) not in seen:
            seen.add(id(kind))
            yield kind
            left.extend(reversed(direct_parts(kind)))
