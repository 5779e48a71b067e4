"""A traversal of a type visits each nested type once, outermost first."""

from enum import Enum

from checker.lang import Sort, frozen
from checker.lang.type_parts import all_parts, direct_parts
from checker.lang.types import (
    BagType,
    BoolType,
    EnumType,
    IntType,
    MapType,
    NoneType,
    RecordType,
    SeqType,
    SetType,
    SortType,
    TupleType,
    UnionType,
)


class Node(Sort):
    """A member of a cluster."""


class Colour(Enum):
    RED = 1


@frozen
class Held:
    first: bool
    second: object


NODE, BOOL, SMALL, NONE = SortType(Node, 2), BoolType(), IntType(0, 3), NoneType()


def test_a_composite_type_lists_its_parts_in_order() -> None:
    """Scalar types have no parts."""
    assert direct_parts(RecordType(Held, (("first", BOOL), ("second", NODE)))) == (BOOL, NODE)
    assert direct_parts(UnionType((NONE, SMALL))) == (NONE, SMALL)
    assert direct_parts(TupleType((SMALL, BOOL))) == (SMALL, BOOL)
    assert direct_parts(MapType(NODE, SMALL)) == (NODE, SMALL)
    for collection in (SeqType(NODE, 3), SetType(NODE), BagType(NODE, None, None)):
        assert direct_parts(collection) == (NODE,)
    for single in (NODE, BOOL, SMALL, NONE, EnumType(Colour)):
        assert direct_parts(single) == ()


def test_a_shared_type_is_visited_once() -> None:
    """A type that doubles at each level has as many parts as levels, not as paths."""
    type_: TupleType = TupleType((NODE, NODE))
    for _ in range(60):
        type_ = TupleType((type_, type_))
    assert len(list(all_parts(type_))) == 62
    outer = MapType(NODE, SetType(SMALL))
    assert list(all_parts(outer, BOOL)) == [outer, NODE, SetType(SMALL), SMALL, BOOL]
