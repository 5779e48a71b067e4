"""Bounds analysis: which types have bounds, which include others, and which expressions stay in bounds.

`RULES` covers the node classes for which staying in bounds can be proved. Any other node may be out of
bounds.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Protocol

from checker.compiler.ir import nodes
from checker.compiler.ir.nodes import Expr, Qualifier
from checker.compiler.ir.passes.bodies import Knowing
from checker.compiler.ir.typing import option_for, options
from checker.lang.types import (
    BagType,
    FiniteType,
    IntType,
    MapType,
    RecordType,
    SeqType,
    SetType,
    TupleType,
    UnionType,
)


class Knower(Protocol):
    """The queries that a bounds rule can make about a node's operands."""

    def within(self, node: Expr, facts: Knowing) -> bool:
        """True if the value of an expression is known to be within the bounds of its own type."""

    def fits(self, node: Expr, type_: FiniteType, facts: Knowing) -> bool:
        """True if the value of an expression is known to be within the bounds of the given type."""

    def of_call(self, node: nodes.Call, facts: Knowing) -> tuple[Expr, Knowing]:
        """Return the body of the called function, and the facts that hold inside it."""

    def knowing(self, qualifiers: tuple[Qualifier, ...], facts: Knowing) -> Knowing:
        """Return the facts that hold after a list of qualifiers."""


_KNOWN: dict[int, tuple[FiniteType, bool]] = {}
"""The results of `has_bounds`, keyed by `id` because comparing types costs more than recomputing the result."""


def has_bounds(type_: FiniteType) -> bool:
    """True if a type has a bound that a well-typed value could exceed."""
    entry = _KNOWN.get(id(type_))
    if entry is None:
        entry = _KNOWN[id(type_)] = (type_, _has_bounds(type_))
    return entry[1]


def _has_bounds(type_: FiniteType) -> bool:
    match type_:
        case IntType(low=low, high=high):
            return low is not None or high is not None
        case SeqType(item=item, limit=limit):
            return limit is not None or has_bounds(item)
        case SetType(item=item, capacity=capacity):
            return capacity is not None or has_bounds(item)
        case BagType(item=item, capacity=capacity, max_count=max_count):
            return capacity is not None or max_count is not None or has_bounds(item)
        case MapType(value=value):
            return has_bounds(value)  # the keys are always in bounds
        case TupleType(items=items) | UnionType(options=items):
            return any(map(has_bounds, items))
        case RecordType(fields=fields):
            return any(has_bounds(inner) for _, inner in fields)
        case _:
            return False


def _no_more(limit: int | None, maximum: int | None) -> bool:
    """True if `limit` is at most `maximum`, where None means unlimited."""
    return maximum is None or (limit is not None and limit <= maximum)


def contains(target: FiniteType, source: FiniteType) -> bool:
    """True if every value of `source` is a value of `target`, taking bounds into account."""
    if target is source or target == source:
        return True
    if isinstance(target, UnionType) or isinstance(source, UnionType):
        return all(_in_option(target, option) for option in options(source))
    match source, target:
        case IntType(low=a, high=b), IntType(low=c, high=d):
            return (c is None or (a is not None and a >= c)) and _no_more(b, d)
        case SeqType(), SeqType():
            return _no_more(source.limit, target.limit) and contains(target.item, source.item)
        case SetType(), SetType():
            return _no_more(source.capacity, target.capacity) and contains(target.item, source.item)
        case BagType(), BagType():
            size_fits = _no_more(source.capacity, target.capacity) and _no_more(
                source.max_count, target.max_count
            )
            return size_fits and contains(target.item, source.item)
        case TupleType(), SeqType():
            length_fits = _no_more(len(source.items), target.limit)
            return length_fits and all(contains(target.item, item) for item in source.items)
        case TupleType(), TupleType():
            return len(source.items) == len(target.items) and all(map(contains, target.items, source.items))
        case MapType(), MapType():
            return target.key == source.key and contains(target.value, source.value)
        case RecordType(), RecordType():
            fields = zip(target.fields, source.fields, strict=False)
            return source.cls is target.cls and all(contains(a, b) for (_, a), (_, b) in fields)
        case _:
            return False


def _in_option(target: FiniteType, option: FiniteType) -> bool:
    target_option = option_for(option, target)
    return target_option is not None and contains(target_option, option)


# -- rules ----------------------------------------------------------------------------------------

Rule = Callable[[Knower, Any, Knowing], bool]


def _local(_: Knower, node: nodes.Local, facts: Knowing) -> bool:
    return node.name in facts


def _literal(_: Knower, node: nodes.Literal, facts: Knowing) -> bool:
    return node.type.fault(node.value) is None


def _let(analysis: Knower, node: nodes.Let, facts: Knowing) -> bool:
    return analysis.fits(node.body, node.type, analysis.knowing((nodes.With(node.name, node.value),), facts))


def _if(analysis: Knower, node: nodes.If, facts: Knowing) -> bool:
    return analysis.fits(node.then, node.type, facts) and analysis.fits(node.other, node.type, facts)


def _call(analysis: Knower, node: nodes.Call, facts: Knowing) -> bool:
    body, inner = analysis.of_call(node, facts)
    return analysis.fits(body, node.type, inner)


def _record(analysis: Knower, node: nodes.MakeRecord, facts: Knowing) -> bool:
    type_ = node.type
    assert isinstance(type_, RecordType)
    pairs = zip(node.values, type_.fields, strict=True)
    return all(analysis.fits(value, inner, facts) for value, (_, inner) in pairs)


def _update(analysis: Knower, node: nodes.Update, facts: Knowing) -> bool:
    assert isinstance(node.type, RecordType)
    fields = dict(node.type.fields)
    changed = all(analysis.fits(value, fields[name], facts) for name, value in node.changes)
    return changed and analysis.fits(node.record, node.type, facts)


def _part_of(name: str) -> Rule:
    """Build the rule for a projection, which is in bounds if its operand `name` is."""
    return lambda analysis, node, facts: analysis.within(getattr(node, name), facts)


def _same_as(name: str) -> Rule:
    """Build the rule for a node that is in bounds if its operand `name` fits the node's type."""
    return lambda analysis, node, facts: analysis.fits(getattr(node, name), node.type, facts)


def _items(analysis: Knower, node: nodes.MakeSeq | nodes.MakeSet, facts: Knowing) -> bool:
    type_: Any = node.type
    limit = type_.limit if isinstance(type_, SeqType) else type_.capacity
    return _no_more(len(node.items), limit) and all(
        analysis.fits(item, type_.item, facts) for item in node.items
    )


def _tuple(analysis: Knower, node: nodes.MakeTuple, facts: Knowing) -> bool:
    assert isinstance(node.type, TupleType)
    return all(
        analysis.fits(item, type_, facts) for item, type_ in zip(node.items, node.type.items, strict=True)
    )


def _set_operation(analysis: Knower, node: nodes.SetOperation, facts: Knowing) -> bool:
    if node.operator in ("&", "-"):
        return analysis.fits(node.left, node.type, facts)
    return _is_open(node.type) and analysis.within(node.left, facts) and analysis.within(node.right, facts)


def _concat(analysis: Knower, node: nodes.Concat, facts: Knowing) -> bool:
    return _is_open(node.type) and all(analysis.fits(part, node.type, facts) for part in node.parts)


def _is_open(type_: FiniteType) -> bool:
    """True for a collection type without a size limit."""
    match type_:
        case SeqType(limit=None) | SetType(capacity=None) | BagType(capacity=None, max_count=None):
            return True
        case _:
            return False


def _every(_: Knower, node: nodes.Every, facts: Knowing) -> bool:
    return _is_open(node.type)


def _map(analysis: Knower, node: nodes.Fill | nodes.Put, facts: Knowing) -> bool:
    assert isinstance(node.type, MapType)
    kept = isinstance(node, nodes.Fill) or analysis.fits(node.map, node.type, facts)
    return kept and analysis.fits(node.value, node.type.value, facts)


def _comprehension(analysis: Knower, node: nodes.Comprehension, facts: Knowing) -> bool:
    type_: Any = node.type
    return _is_open(type_) and analysis.fits(
        node.element, type_.item, analysis.knowing(node.qualifiers, facts)
    )


def _map_comprehension(analysis: Knower, node: nodes.MapComprehension, facts: Knowing) -> bool:
    assert isinstance(node.type, MapType)
    return analysis.fits(node.value, node.type.value, analysis.knowing(node.qualifiers, facts))


RULES: dict[type[Any], Rule] = {
    nodes.Literal: _literal,
    nodes.Constant: lambda analysis, node, facts: True,
    nodes.Local: _local,
    nodes.Let: _let,
    nodes.If: _if,
    nodes.Call: _call,
    nodes.MakeRecord: _record,
    nodes.Field: _part_of("record"),
    nodes.Update: _update,
    nodes.As: _part_of("value"),
    nodes.Coerce: _same_as("value"),
    nodes.MakeTuple: _tuple,
    nodes.Item: _part_of("tuple"),
    nodes.MakeSeq: _items,
    nodes.Concat: _concat,
    nodes.Index: _part_of("sequence"),
    nodes.Slice: _same_as("sequence"),
    nodes.Every: _every,
    nodes.MakeSet: _items,
    nodes.SetOperation: _set_operation,
    nodes.Fill: _map,
    nodes.Get: _part_of("map"),
    nodes.Put: _map,
    nodes.Keys: lambda analysis, node, facts: _is_open(node.type),
    nodes.Support: lambda analysis, node, facts: _is_open(node.type) and analysis.within(node.bag, facts),
    nodes.Comprehension: _comprehension,
    nodes.MapComprehension: _map_comprehension,
}


def is_within(analysis: Knower, node: Expr, facts: Knowing) -> bool:
    """True if the value of a node is known to be in bounds. Called only for types that have bounds."""
    rule = RULES.get(type(node))
    return rule is not None and rule(analysis, node, facts)
