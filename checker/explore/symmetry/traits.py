"""Static facts about a type: how many identities its values may hold, and whether two can occur together.

`occurrences` is how many identities a value may hold, as far as it matters;
`is_joint` says whether a value can put two identities into one member of a set, so that what is
seen of one of them depends on which the other is.
"""

from __future__ import annotations

from collections.abc import Collection

from checker.lang.type_parts import direct_parts
from checker.lang.types import (
    BagType,
    FiniteType,
    MapType,
    RecordType,
    SetType,
    SortType,
    TupleType,
    UnionType,
)

Sorts = Collection[SortType]

MANY = 2
"""Two identities or more: how many makes no difference."""


def occurrences(kind: FiniteType, sorts: Sorts) -> int:
    """How many identities one value may hold: none, one, or MANY."""
    if isinstance(kind, SortType):
        return int(kind in sorts)
    each = [occurrences(inner, sorts) for inner in direct_parts(kind)]
    if isinstance(kind, UnionType):
        return max(each, default=0)
    if isinstance(kind, RecordType | TupleType):
        return min(MANY, sum(each))
    return MANY if any(each) else 0


def is_joint(kind: FiniteType, sorts: Sorts) -> bool:
    """Whether a member of some set, bag or map in the value may hold two identities."""
    if any(is_joint(inner, sorts) for inner in direct_parts(kind)):
        return True
    gathers = isinstance(kind, SetType | BagType | MapType)
    return gathers and sum(occurrences(inner, sorts) for inner in direct_parts(kind)) > 1
