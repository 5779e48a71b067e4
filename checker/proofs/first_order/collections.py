"""First-order handlers for sequences, sets, maps and bags.

A sequence can be encoded only if its length is known, or if the order of its items is never used.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, cast

from checker.compiler.ir import nodes
from checker.compiler.ir.nodes import Expr
from checker.lang.types import FiniteType, MapType, SetType, SortType
from checker.proofs.first_order import numbers
from checker.proofs.first_order.comparisons import equal, is_subset, select
from checker.proofs.first_order.errors import AlwaysStuck, Unsupported
from checker.proofs.first_order.evaluator import Environment, Evaluator, Handler, expect
from checker.proofs.first_order.logic import (
    FALSE,
    TRUE,
    Formula,
    Sort,
    conj,
    disj,
    exists,
    fresh,
    holds,
    neg,
)
from checker.proofs.first_order.shapes import as_number, every, sort_of, within
from checker.proofs.first_order.signature import INTEGER
from checker.proofs.first_order.values import (
    CollectionValue,
    Items,
    Member,
    MemberGenerator,
    Number,
    Size,
    Table,
    Value,
    cases_with_tag,
    constant_value,
    member,
    number,
)

# -- all collections --------- -----------------------------------------------------------------------


def generators_of(m: Evaluator, collection: Value) -> Sequence[MemberGenerator]:
    """Describe the items that a loop over a collection visits, as set-builder terms (`MemberGenerator`)."""
    match collection:
        case Items(items=items):
            return [MemberGenerator((), TRUE, item) for item in items]
        case CollectionValue():
            return collection.generators()
        case Table(key=key):
            return every(m, key)
    raise Unsupported("a loop over this collection")


def _has(m: Evaluator, collection: Value, item: Value) -> Formula:
    match collection:
        case Items(items=items):
            return disj(equal(m, item, element) for element in items)
        case CollectionValue():
            return collection.has(item)
        case Table(key=key):
            return within(m, key, item)
    raise Unsupported("a membership test on this collection")


def set_of(m: Evaluator, items: Sequence[Value]) -> CollectionValue:
    """Return the set of the given values."""
    return CollectionValue(
        lambda value: disj(equal(m, item, value) for item in items),
        lambda: [MemberGenerator((), TRUE, item) for item in items],
    )


def from_generators(
    m: Evaluator, generators: Callable[[], Sequence[MemberGenerator]], counted: CollectionValue | None = None
) -> CollectionValue:
    """Build a set from generators of the form `{value for variables if condition}`.

    If `counted` is given, the result is a sequence instead.
    """

    def has(value: Value) -> Formula:
        return disj(
            exists(generator.variables, conj((generator.condition, equal(m, generator.value, value))))
            for generator in generators()
        )

    return CollectionValue(has, generators, counted=counted)


def members_of(sort: Sort) -> CollectionValue:
    """Return the set of all members of a sort."""

    def generators() -> list[MemberGenerator]:
        variable = fresh(sort)
        return [MemberGenerator((variable,), TRUE, member(variable))]

    def has(value: Value) -> Formula:
        """Test membership. A union value may have another type, such as None."""
        return disj(condition for condition, _ in cases_with_tag(value, sort.of))

    return CollectionValue(has, generators, all_of=sort)


def every_value(m: Evaluator, type_: FiniteType) -> CollectionValue:
    """Return the set of all values of a type."""
    if isinstance(type_, SortType):
        return members_of(sort_of(type_))
    return CollectionValue(lambda value: within(m, type_, value), lambda: every(m, type_))


def _length(m: Evaluator, node: nodes.Length, env: Environment) -> Value:
    match m.value(node.collection, env):
        case Items(items=items):
            return number(None, len(items))
        case CollectionValue() as collection:
            return Size(((1, collection.counted or collection),))
        case Table(key=key):
            return Size(((1, every_value(m, key)),))
    raise Unsupported("the length of this collection")


def _member(m: Evaluator, node: nodes.Member, env: Environment) -> Value:
    item = m.value(node.item, env)
    return _has(m, m.value(node.collection, env), item)


# -- sequences ----------------------------------------------------------------------------------------


def _items(value: Value) -> tuple[Value, ...]:
    if isinstance(value, Items):
        return value.items
    raise Unsupported("using the order of a sequence of unknown length")


def _constant_index(value: Value) -> int:
    index = constant_value(value)
    if index is None:
        raise Unsupported("a sequence index that is not a constant")
    return index


def _make_seq(m: Evaluator, node: nodes.MakeSeq, env: Environment) -> Value:
    return Items(tuple(m.value(item, env) for item in node.items))


def _concat(m: Evaluator, node: nodes.Concat, env: Environment) -> Value:
    return Items(tuple(item for part in node.parts for item in _items(m.value(part, env))))


def _index(m: Evaluator, node: nodes.Index, env: Environment) -> Value:
    items, index = _items(m.value(node.sequence, env)), _constant_index(m.value(node.index, env))
    if not -len(items) <= index < len(items):
        raise AlwaysStuck
    return items[index]


def _slice(m: Evaluator, node: nodes.Slice, env: Environment) -> Value:
    items = _items(m.value(node.sequence, env))
    low, high = (
        None if bound is None else _constant_index(m.value(bound, env)) for bound in (node.low, node.high)
    )
    return Items(items[low:high])


def _range(m: Evaluator, node: nodes.Range, env: Environment) -> Value:
    low, high = as_number(m.value(node.low, env)), as_number(m.value(node.high, env))
    begin, end = constant_value(low), constant_value(high)
    if begin is not None and end is not None:
        return Items(tuple(number(None, n) for n in range(begin, end, node.step)))
    if node.step not in (1, -1):
        raise Unsupported("a range with a step other than 1 or -1")
    if node.step == -1:  # the same numbers, in another order
        low, high = numbers.plus(high, 1), numbers.plus(low, 1)

    def between(n: Number) -> Formula:
        too_high = numbers.less_equal(m.signature, high, n)
        return conj((numbers.less_equal(m.signature, low, n), neg(too_high)))

    def has(value: Value) -> Formula:
        return disj(
            conj((condition, between(as_number(inner)))) for condition, inner in cases_with_tag(value, int)
        )

    def generators() -> list[MemberGenerator]:
        n = fresh(INTEGER)
        return [MemberGenerator((n,), between(number(n)), number(n))]

    return CollectionValue(has, generators, counted=CollectionValue(has, generators))


def _zip(m: Evaluator, node: nodes.Zip, env: Environment) -> Value:
    parts = [_items(m.value(part, env)) for part in node.sequences]
    if node.strict and len(set(map(len, parts))) > 1:
        raise AlwaysStuck
    return Items(tuple(Items(items) for items in zip(*parts, strict=False)))


def _enumerate(m: Evaluator, node: nodes.Enumerate, env: Environment) -> Value:
    items = _items(m.value(node.sequence, env))
    return Items(tuple(Items((number(None, index), item)) for index, item in enumerate(items, node.start)))


# -- sets -----------------------------------------------------------------------------------------------


def _every(m: Evaluator, node: nodes.Every, _: Environment) -> Value:
    return every_value(m, cast(SetType, node.type).item)


def _make_set(m: Evaluator, node: nodes.MakeSet, env: Environment) -> Value:
    return set_of(m, [m.value(item, env) for item in node.items])


def _filter(left: CollectionValue, keep: Any) -> CollectionValue:
    """Return the subset of a set whose members satisfy `keep`."""

    def generators() -> list[MemberGenerator]:
        return [
            MemberGenerator(
                generator.variables, conj((generator.condition, keep(generator.value))), generator.value
            )
            for generator in left.generators()
        ]

    return CollectionValue(lambda value: conj((left.has(value), keep(value))), generators)


def _set_operation(m: Evaluator, node: nodes.SetOperation, env: Environment) -> Value:
    left, right = (
        expect(CollectionValue, m.value(node.left, env)),
        expect(CollectionValue, m.value(node.right, env)),
    )
    if node.operator == "&":
        return _filter(left, right.has)
    without = _filter(left, lambda value: neg(right.has(value)))
    if node.operator == "-":
        return without
    second = right if node.operator == "|" else _filter(right, lambda value: neg(left.has(value)))
    first = left if node.operator == "|" else without
    return CollectionValue(
        lambda value: disj((first.has(value), second.has(value))),
        lambda: [*first.generators(), *second.generators()],
    )


def _subset(m: Evaluator, node: nodes.Subset, env: Environment) -> Value:
    left, right = (
        expect(CollectionValue, m.value(node.left, env)),
        expect(CollectionValue, m.value(node.right, env)),
    )
    result = is_subset(left, right)
    return conj((result, neg(is_subset(right, left)))) if node.strict else result


def _subsets(m: Evaluator, node: nodes.Subsets, env: Environment) -> Value:
    """Encode the minimal majorities of a sort as its quorums. No other family of subsets is supported."""
    base = expect(CollectionValue, m.value(node.base, env))
    size = None if node.size is None else m.value(node.size, env)
    match size:
        case Size(sets=(), halves=((1, sort),), constant=1, quorums=()) if sort == base.all_of:
            return _quorums(m, sort)
    raise Unsupported(
        "enumerating subsets other than the majorities of a sort", "Write majorities(self.every(Node))."
    )


def _quorums(m: Evaluator, sort: Sort) -> CollectionValue:
    quorums, membership = m.signature.quorum(sort)

    def members_in(quorum: Any) -> CollectionValue:
        def generators() -> list[MemberGenerator]:
            variable = fresh(sort)
            return [MemberGenerator((variable,), holds(membership, variable, quorum), member(variable))]

        def has(value: Value) -> Formula:
            return disj(
                conj((is_member, condition, holds(membership, term, quorum)))
                for is_member, inner in cases_with_tag(value, sort.of)
                for condition, term in expect(Member, inner).cases
            )

        return CollectionValue(has, generators)

    def generators() -> list[MemberGenerator]:
        quorum = fresh(quorums)
        return [MemberGenerator((quorum,), TRUE, members_in(quorum))]

    return from_generators(m, generators)


# -- maps -------------------------------------------------------------------------------------------------


def _fill(m: Evaluator, node: nodes.Fill, env: Environment) -> Value:
    value = m.value(node.value, env)
    return Table(cast(MapType, node.type).key, lambda _: value)


def _get(m: Evaluator, node: nodes.Get, env: Environment) -> Value:
    table, key = expect(Table, m.value(node.map, env)), m.value(node.key, env)
    m.fail(neg(within(m, table.key, key)))
    return table.at(key)


def _put(m: Evaluator, node: nodes.Put, env: Environment) -> Value:
    table, key = expect(Table, m.value(node.map, env)), m.value(node.key, env)
    value = m.value(node.value, env)
    m.fail(neg(within(m, table.key, key)))

    def at(other: Value) -> Value:
        same_key = equal(m, key, other)
        return value if same_key == TRUE else table.at(other) if same_key == FALSE else select(
            m, [(same_key, value), (neg(same_key), table.at(other))]
        )  # fmt: skip

    return Table(table.key, at)


def _keys(m: Evaluator, node: nodes.Keys, env: Environment) -> Value:
    return every_value(m, expect(Table, m.value(node.map, env)).key)


# -- bags ---------------------------------------------------------------------------------------------------


def _bag(_: Evaluator, __: Expr, ___: Environment) -> Value:
    raise Unsupported("a bag", "Use a set of sent messages, if the number of copies does not matter.")


COLLECTIONS: dict[type[Expr], Handler] = {
    nodes.MakeSeq: _make_seq,
    nodes.Concat: _concat,
    nodes.Index: _index,
    nodes.Slice: _slice,
    nodes.Range: _range,
    nodes.Zip: _zip,
    nodes.Enumerate: _enumerate,
    nodes.Length: _length,
    nodes.Member: _member,
    nodes.Every: _every,
    nodes.MakeSet: _make_set,
    nodes.SetOperation: _set_operation,
    nodes.Subset: _subset,
    nodes.Subsets: _subsets,
    nodes.Fill: _fill,
    nodes.Get: _get,
    nodes.Put: _put,
    nodes.Keys: _keys,
    nodes.CountOf: _bag,
    nodes.BagAdd: _bag,
    nodes.BagRemove: _bag,
    nodes.BagOperation: _bag,
    nodes.BagIncluded: _bag,
    nodes.Total: _bag,
    nodes.Support: _bag,
}
