"""Smart constructors for IR nodes, which simplify as they build and insert the required coercions.

This module is independent of Python syntax. A failed coercion returns None, and the caller, which knows the
source location, reports the error.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import cast

from attrs import evolve

from checker.compiler.flavours import join_flavoured
from checker.compiler.ir.nodes import (
    BOOL,
    INT,
    And,
    Coerce,
    Comprehension,
    Constant,
    Equal,
    Expr,
    Field,
    If,
    Is,
    Item,
    Length,
    Less,
    Let,
    Literal,
    Local,
    MakeRecord,
    MakeSeq,
    MakeSet,
    MakeTuple,
    MapComprehension,
    Not,
    Or,
    Stuck,
)
from checker.compiler.ir.typing import (
    close_map_type,
    is_open,
    is_subtype,
    join,
    option_for,
    options,
    same_type,
)
from checker.lang.errors import Location
from checker.lang.types import (
    NOTHING,
    BagType,
    BoolType,
    FiniteType,
    IntType,
    MapType,
    NoneType,
    RecordType,
    SeqType,
    SetType,
    TupleType,
    UnionType,
)

TRUE = Literal(True, type=BOOL)
FALSE = Literal(False, type=BOOL)
NONE = Literal(None, type=NoneType())


def number(value: int, at: Location | None = None) -> Literal:
    """Build an integer literal."""
    return Literal(value, type=INT, at=at)


def local(name: str, value: Expr) -> Local:
    """Build a reference to the variable `name`, with the type and location of `value`."""
    return Local(name, type=value.type, at=value.at)


def is_simple(value: Expr) -> bool:
    """True if an expression is safe to duplicate: it is cheap, and evaluating it cannot fail."""
    if isinstance(value, Local | Literal | Constant):
        return True
    if isinstance(value, Field):
        return is_simple(value.record)
    return isinstance(value, Item) and is_simple(value.tuple)


def let(name: str, value: Expr, body: Expr) -> Expr:
    """Build `let name = value in body`, or just `value` if the body is that variable."""
    if isinstance(body, Local) and body.name == name:
        return evolve(value, type=body.type)  # the types differ when a list is returned as a tuple
    return Let(name, value, body, type=body.type, at=value.at)


def conditional(test: Expr, then: Expr, other: Expr, at: Location | None = None) -> Expr:
    """Build a conditional, coercing both branches to their least common supertype."""
    if isinstance(test, Literal):
        return then if test.value else other
    type_ = join_flavoured(then.type, other.type)
    return If(test, coerce(then, type_), coerce(other, type_), type=type_, at=at)


def conjunction(operands: Iterable[Expr], at: Location | None = None) -> Expr:
    """Build the conjunction of the operands, flattening nested conjunctions."""
    flat: list[Expr] = []
    for operand in operands:
        flat.extend(operand.operands if isinstance(operand, And) else (operand,))
    return _chain(flat, TRUE, FALSE, lambda terms: And(terms, type=BOOL, at=at))


def disjunction(operands: Iterable[Expr], at: Location | None = None) -> Expr:
    """Build the disjunction of the operands, flattening nested disjunctions."""
    flat: list[Expr] = []
    for operand in operands:
        flat.extend(operand.operands if isinstance(operand, Or) else (operand,))
    return _chain(flat, FALSE, TRUE, lambda terms: Or(terms, type=BOOL, at=at))


def _chain(
    operands: list[Expr], neutral: Literal, absorbing: Literal, make: Callable[[tuple[Expr, ...]], Expr]
) -> Expr:
    kept: list[Expr] = []
    for operand in operands:
        if operand == neutral:
            continue
        kept.append(operand)
        if operand == absorbing:
            break
    if not kept:
        return neutral
    return kept[0] if len(kept) == 1 else make(tuple(kept))


def negation(operand: Expr, at: Location | None = None) -> Expr:
    """Build the negation of a boolean, simplifying literals and double negation."""
    if isinstance(operand, Literal):
        return FALSE if operand.value else TRUE
    return operand.operand if isinstance(operand, Not) else Not(operand, type=BOOL, at=at)


def option_test(value: Expr, types: Iterable[FiniteType], at: Location | None = None) -> Expr:
    """Build a test of whether a union value has one of the given member types."""
    targets = tuple(types)
    if not isinstance(value.type, UnionType):
        return TRUE if any(same_type(value.type, type_) for type_ in targets) else FALSE
    if all(any(same_type(option, type_) for type_ in targets) for option in value.type.options):
        return TRUE
    return disjunction([Is(value, type_, type=BOOL, at=at) for type_ in targets], at)


def equal(left: Expr, right: Expr, at: Location | None = None) -> Expr:
    """Build an equality test between two values whose types overlap."""
    type_ = join(left.type, right.type)
    if isinstance(left, Literal) and left.value is None:
        left, right = right, left
    if isinstance(right, Literal) and right.value is None:
        return option_test(left, [NoneType()], at)
    return Equal(coerce(left, type_), coerce(right, type_), type=BOOL, at=at)


def truthiness(value: Expr, at: Location | None = None) -> Expr | None:
    """Build Python's truthiness test for a bool, integer or collection. Return None for other types."""
    match value.type:
        case BoolType():
            return value
        case IntType():
            return negation(Equal(value, number(0), type=BOOL, at=at), at)
        case SeqType() | SetType() | MapType() | BagType():
            return Less(number(0), Length(value, type=INT, at=at), True, type=BOOL, at=at)
        case _:
            return None


def coerce(value: Expr, type_: FiniteType) -> Expr:
    """Coerce a value to a type that it is known to fit."""
    result = try_coerce(value, type_)
    assert result is not None, f"{value.type} does not fit {type_}"
    return result


def try_coerce(value: Expr, type_: FiniteType) -> Expr | None:
    """Coerce a value to a type, or return None if it does not fit.

    The coercion is pushed into literals, constructors and branches, so that they are built at the target
    type.
    """
    type_ = close_map_type(type_, value.type)
    if same_type(value.type, type_):
        return value
    if value.type == NOTHING:
        if is_open(type_):
            return value
        if isinstance(value, Stuck):
            return evolve(value, type=type_)
        return Stuck("this expression has no possible value", type=type_, at=value.at)
    if not is_subtype(value.type, type_):
        return None
    push_down = _COERCIONS.get(type(value))
    if push_down is not None:
        return push_down(value, type_)
    if isinstance(type_, UnionType) and not isinstance(value.type, UnionType):
        option = option_for(value.type, type_)
        assert option is not None
        return Coerce(coerce(value, option), type=type_, at=value.at)
    return Coerce(value, type=type_, at=value.at)


Coercion = Callable[[Expr, FiniteType], Expr]


def _as_option(change: Coercion) -> Coercion:
    """Extend a coercion rule so that its target may be a union.

    The value is coerced to the matching member type of the union, and then to the union itself.
    """

    def coerce_to_option(value: Expr, type_: FiniteType) -> Expr:
        if not isinstance(type_, UnionType):
            return change(value, type_)
        option = option_for(value.type, type_)
        assert option is not None
        return Coerce(coerce(value, option), type=type_, at=value.at)

    return coerce_to_option


def _literal(value: Expr, type_: FiniteType) -> Expr:
    return evolve(value, type=type_)


def _let(value: Expr, type_: FiniteType) -> Expr:
    node = cast(Let, value)
    return evolve(node, body=coerce(node.body, type_), type=type_)


def _if(value: Expr, type_: FiniteType) -> Expr:
    node = cast(If, value)
    return evolve(node, then=coerce(node.then, type_), other=coerce(node.other, type_), type=type_)


def _coerce(value: Expr, type_: FiniteType) -> Expr:
    inner = cast(Coerce, value).value
    return coerce(inner, type_) if is_subtype(inner.type, type_) else Coerce(value, type=type_, at=value.at)


def _tuple(value: Expr, type_: FiniteType) -> Expr:
    items = cast(MakeTuple, value).items
    if isinstance(type_, SeqType):
        return sequence(items, type_, value.at)
    assert isinstance(type_, TupleType)
    coerced_items = tuple(coerce(item, item_type) for item, item_type in zip(items, type_.items, strict=True))
    return MakeTuple(coerced_items, type=type_, at=value.at)


def sequence(items: Iterable[Expr], type_: SeqType, at: Location | None) -> Expr:
    """Build a sequence from the given items, coercing each to the item type."""
    coerced_items = tuple(coerce(item, type_.item) for item in items)
    return MakeSeq(coerced_items, type=type_, at=at) if coerced_items else Literal((), type=type_, at=at)


def _items(value: Expr, type_: FiniteType) -> Expr:
    node = cast(MakeSeq | MakeSet, value)
    assert isinstance(type_, SeqType | SetType)
    return evolve(node, items=tuple(coerce(item, type_.item) for item in node.items), type=type_)


def _record(value: Expr, type_: FiniteType) -> Expr:
    node = cast(MakeRecord, value)
    assert isinstance(type_, RecordType)
    values = tuple(
        coerce(item, field_type) for item, (_, field_type) in zip(node.values, type_.fields, strict=True)
    )
    return MakeRecord(values, type=type_, at=value.at)


def _comprehension(value: Expr, type_: FiniteType) -> Expr:
    node = cast(Comprehension, value)
    assert isinstance(type_, SeqType | SetType | BagType)
    return evolve(node, element=coerce(node.element, type_.item), type=type_)


def _map_comprehension(value: Expr, type_: FiniteType) -> Expr:
    node = cast(MapComprehension, value)
    assert isinstance(type_, MapType)
    return evolve(node, key=coerce(node.key, type_.key), value=coerce(node.value, type_.value), type=type_)


_COERCIONS: dict[type[object], Coercion] = {
    Literal: _literal,
    Stuck: _literal,
    Let: _let,
    If: _if,
    Coerce: _coerce,
    MakeTuple: _as_option(_tuple),
    MakeSeq: _as_option(_items),
    MakeSet: _as_option(_items),
    MakeRecord: _as_option(_record),
    Comprehension: _as_option(_comprehension),
    MapComprehension: _as_option(_map_comprehension),
}


def mixes_bool_and_int(left: FiniteType, right: FiniteType) -> bool:
    """True if `==` on these types could compare a bool with an int. Python treats True as equal to 1."""
    return any(_options_mix_bool_and_int(a, b) for a in options(left) for b in options(right))


def _options_mix_bool_and_int(left: FiniteType, right: FiniteType) -> bool:
    if isinstance(left, RecordType) and isinstance(right, RecordType):
        pairs = zip(left.fields, right.fields, strict=True) if left.cls is right.cls else ()
        return any(mixes_bool_and_int(a, b) for (_, a), (_, b) in pairs)
    if isinstance(left, MapType) and isinstance(right, MapType):
        return mixes_bool_and_int(left.key, right.key) or mixes_bool_and_int(left.value, right.value)
    if {type(left), type(right)} == {BoolType, IntType}:
        return True
    alike = type(left) is type(right) or {type(left), type(right)} == {TupleType, SeqType}
    if isinstance(left, TupleType) and isinstance(right, TupleType):
        same_length = len(left.items) == len(right.items)
        return same_length and any(map(mixes_bool_and_int, left.items, right.items))
    return alike and any(mixes_bool_and_int(a, b) for a in _item_types(left) for b in _item_types(right))


def _item_types(type_: FiniteType) -> tuple[FiniteType, ...]:
    match type_:
        case TupleType(items=items):
            return items
        case SeqType(item=item) | SetType(item=item) | BagType(item=item):
            return (item,)
        case _:
            return ()


def overlap(left: FiniteType, right: FiniteType) -> bool:
    """True if some value may belong to both types."""
    return any(
        is_subtype(a, b) or is_subtype(b, a) or _options_overlap(a, b)
        for a in options(left)
        for b in options(right)
    )


def _options_overlap(left: FiniteType, right: FiniteType) -> bool:
    match left, right:
        case TupleType(items=a), TupleType(items=b):
            return len(a) == len(b) and all(overlap(x, y) for x, y in zip(a, b, strict=True))
        case RecordType(), RecordType():
            return left.cls is right.cls
        case (SeqType() | SetType() | BagType(), _) | (_, SeqType() | SetType() | BagType()):
            tuples = isinstance(left, SeqType | TupleType) and isinstance(right, SeqType | TupleType)
            return tuples or type(left) is type(right)
        case MapType(), MapType():
            return overlap(left.value, right.value)
        case _:
            return False
