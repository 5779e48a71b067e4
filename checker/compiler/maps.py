"""Compiles the construction and bulk update of maps and bags.

Maps are total: the key type determines the keys. A map built from a display or comprehension is stuck unless
every key of the type occurs.
"""

from __future__ import annotations

import ast

from attrs import evolve

from checker.compiler import build
from checker.compiler.body import Body
from checker.compiler.faults import outside
from checker.compiler.flavours import DICT, flavour, flavoured
from checker.compiler.ir.nodes import (
    BOOL,
    INT,
    BagAdd,
    BagRemove,
    Comprehension,
    CountOf,
    Every,
    Expr,
    Fill,
    Fold,
    For,
    Get,
    Item,
    Keys,
    Literal,
    Local,
    MakeSeq,
    MakeTuple,
    MapComprehension,
    Member,
    Put,
    Qualifier,
    Quantifier,
    Where,
)
from checker.compiler.ir.typing import options
from checker.compiler.iteration import Domain, collected, comprehended, domain, is_lazy, items_of, over
from checker.compiler.keys import key_type
from checker.compiler.operators import concatenated
from checker.compiler.records import Given
from checker.compiler.scope import Scope
from checker.compiler.sequences import settled
from checker.compiler.targets import item as tuple_item
from checker.lang.types import (
    NOTHING,
    BagType,
    FiniteType,
    MapType,
    SeqType,
    SetType,
    TupleType,
)
from checker.lang.values import Bag


def wanted_map(expected: FiniteType | None) -> MapType | None:
    """Return the expected type's only map option, or None."""
    matches = (
        [type_ for type_ in options(expected) if isinstance(type_, MapType)] if expected is not None else []
    )
    return matches[0] if len(matches) == 1 else None


# -- maps -----------------------------------------------------------------------------------------


def fill(ctx: Body, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile `Map.fill(keys, value)`."""
    arguments = Given.of(ctx, node)
    if len(arguments.places) != 2:
        raise _two(ctx, node)
    hint = wanted_map(expected)
    keys = scope.view(ctx.expr(arguments.places[0], scope))
    value = scope.view(ctx.expr(arguments.places[1], scope, hint.value if hint else None))
    if hint is not None:
        value = build.coerced(value, hint.value) or value
    ctx.immutable(value, ctx.at(arguments.places[1]))
    iteration = over(ctx, keys, scope, arguments.places[0], "key")
    type_ = MapType(key_type(ctx, hint, iteration.item, iteration.qualifiers, node), value.type)
    at = ctx.at(node)
    covers_type = isinstance(keys, Every | Keys) or isinstance(keys.type, MapType)
    # Equal types may still differ in the constants that their bounds name, which only their text shows.
    if covers_type and iteration.item.type == type_.key and str(iteration.item.type) == str(type_.key):
        return Fill(value, type=type_, at=at)
    key = ctx.fitted(iteration.item, scope, type_.key, at)

    def build_map(reference: Expr) -> Expr:
        return MapComprehension(iteration.qualifiers, key, reference, type=type_, at=at)

    return ctx.named(value, "value", build_map)


def _two(ctx: Body, node: ast.Call) -> Exception:
    return outside("subset/arguments", "Map.fill takes keys and a value", "It gives all keys the same value.",
                   "Write Map.fill(self.every(Node), 0).", ctx.at(node))  # fmt: skip


def make_map(ctx: Body, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile `Map({key: value for ...})`, `Map({a: x, b: y})` or `Map(pairs)`."""
    arguments = Given.of(ctx, node)
    if len(arguments.places) != 1:
        raise outside("subset/arguments", "Map takes a dict", "It has a value for every key.",
                      "Write Map({key: value for key in keys}).", ctx.at(node))  # fmt: skip
    hint = wanted_map(expected)
    source = arguments.places[0]
    changed = _changed_display(ctx, source, scope, expected) if isinstance(source, ast.Dict) else None
    if changed is not None:
        return changed
    qualifiers, key, value = pairs(ctx, source, scope, hint)
    ctx.immutable(value, ctx.at(node))
    type_ = MapType(key_type(ctx, hint, key, qualifiers, node), value.type)
    key = ctx.fitted(key, scope, type_.key, ctx.at(node))
    return MapComprehension(qualifiers, key, value, type=type_, at=ctx.at(node))


def _changed_display(ctx: Body, node: ast.Dict, scope: Scope, expected: FiniteType | None) -> Expr | None:
    """Compile `Map({**m, key: value})` to updates of the map `m`. Return None for any other display."""
    if not node.keys or node.keys[0] is not None or None in node.keys[1:]:
        return None
    result = ctx.expr(node.values[0], scope, expected)
    if not isinstance(result.type, MapType):
        return None
    type_ = result.type.key
    for key, value in zip(node.keys[1:], node.values[1:], strict=True):
        assert key is not None
        result = put(ctx, result, ctx.expr(key, scope, type_), value, scope)
    return result


def put(ctx: Body, owner: Expr, key: Expr, node: ast.expr, scope: Scope) -> Expr:
    """Compile the value `node`, and build a copy of the map with that value at `key`."""
    assert isinstance(owner.type, MapType)
    key = ctx.fitted(key, scope, owner.type.key, ctx.at(node))
    value = ctx.fit(node, scope, owner.type.value)
    return Put(owner, key, value, type=owner.type, at=ctx.at(node))


def pairs(
    ctx: Body, node: ast.expr, scope: Scope, hint: MapType | None
) -> tuple[tuple[Qualifier, ...], Expr, Expr]:
    """Compile a dict or an iterable of pairs to qualifiers, a key expression and a value expression."""
    key_hint, value_hint = (hint.key, hint.value) if hint is not None else (None, None)
    if isinstance(node, ast.DictComp):
        qualifiers, inner, _ = comprehended(ctx, node.generators, scope)
        inner = inner.inner()
        key = inner.view(ctx.expr(node.key, inner, key_hint))
        return qualifiers, key, _hinted(inner.view(ctx.expr(node.value, inner, value_hint)), value_hint)
    if isinstance(node, ast.Dict) and None in node.keys:
        return _spread(ctx, node, scope, hint)
    if isinstance(node, ast.Dict) and node.keys:
        return _display(ctx, node, scope, key_hint, value_hint)
    pair_hint = None if hint is None else TupleType((hint.key, hint.value))
    iteration = _given(ctx, node, scope) or domain(ctx, node, scope, expected=pair_hint)
    if not isinstance(iteration.item.type, TupleType) or len(iteration.item.type.items) != 2:
        raise outside("subset/type", "these items are not (key, value) pairs", "A map is made of such pairs.",
                      "Write Map({key: value for key in keys}).", ctx.at(node))  # fmt: skip
    return (
        iteration.qualifiers,
        tuple_item(iteration.item, 0),
        _hinted(tuple_item(iteration.item, 1), value_hint),
    )


def _given(ctx: Body, node: ast.expr, scope: Scope) -> Domain | None:
    """Return the domain of the pairs in a map or dict value, or None for any other expression."""
    if is_lazy(ctx, node, scope):
        return None
    value = scope.view(ctx.expr(node, scope))
    if isinstance(value.type, MapType):
        return items_of(ctx, value, "item")
    return over(ctx, settled(value), scope, node) if flavour(value.type) == DICT else None


def dictionary(ctx: Body, node: ast.Dict | ast.DictComp, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile a standalone dict to its sequence of pairs, which can later build or update a map."""
    if isinstance(node, ast.Dict) and not node.keys:
        return Literal((), type=SeqType(NOTHING, None, DICT), at=ctx.at(node))
    qualifiers, key, value = pairs(ctx, node, scope, wanted_map(expected))
    ctx.immutable(value, ctx.at(node))
    pair = MakeTuple((key, value), type=TupleType((key.type, value.type)), at=ctx.at(node))
    items = collected(ctx, Domain(qualifiers, pair, ordered=True), SeqType, node)
    return evolve(items, type=flavoured(items.type, DICT))


def _spread(
    ctx: Body, node: ast.Dict, scope: Scope, hint: MapType | None
) -> tuple[tuple[Qualifier, ...], Expr, Expr]:
    """Compile `{**more, key: value}` by concatenating all pairs. Later pairs override earlier ones."""
    parts = []
    for key, value in zip(node.keys, node.values, strict=True):
        entry = value if key is None else ast.copy_location(ast.Dict([key], [value]), value)
        qualifiers, pair_key, pair_value = pairs(ctx, entry, scope, hint)
        pair = MakeTuple((pair_key, pair_value), type=TupleType((pair_key.type, pair_value.type)))
        parts.append(collected(ctx, Domain(qualifiers, pair, ordered=True), SeqType, value))
    iteration = over(ctx, concatenated(ctx, parts, node), scope, node, "pair")
    return iteration.qualifiers, tuple_item(iteration.item, 0), tuple_item(iteration.item, 1)


def _hinted(value: Expr, hint: FiniteType | None) -> Expr:
    return value if hint is None else build.coerced(value, hint) or value


def _display(
    ctx: Body, node: ast.Dict, scope: Scope, key_hint: FiniteType | None, value_hint: FiniteType | None
) -> tuple[tuple[Qualifier, ...], Expr, Expr]:
    keys = [scope.view(ctx.expr(key, scope, key_hint)) for key in node.keys if key is not None]
    values = [_hinted(scope.view(ctx.expr(v, scope, value_hint)), value_hint) for v in node.values]
    at = ctx.at(node)
    type_ = TupleType((ctx.join([k.type for k in keys], at), ctx.join([v.type for v in values], at)))
    entries = [
        build.sure(MakeTuple((key, value), type=TupleType((key.type, value.type)), at=at), type_)
        for key, value in zip(keys, values, strict=True)
    ]
    pair = Local(ctx.names.fresh("pair"), type=type_, at=at)
    items = MakeSeq(tuple(entries), type=SeqType(type_, None), at=at)
    key = Item(pair, 0, type=type_.items[0], at=at)
    return (For(pair.name, items),), key, Item(pair, 1, type=type_.items[1], at=at)


def updated(ctx: Body, owner: Expr, node: ast.expr, scope: Scope) -> Expr:
    """Compile `m.update(...)` to a series of single-key updates."""
    assert isinstance(owner.type, MapType)
    if isinstance(node, ast.Dict) and None not in node.keys:
        result = owner
        for key, value in zip(node.keys, node.values, strict=True):
            assert key is not None
            result = put(ctx, result, ctx.expr(key, scope, owner.type.key), value, scope)
        return result
    type_, at = owner.type, ctx.at(node)
    qualifiers, new_key, new_value = pairs(ctx, node, scope, type_)
    new_key = ctx.fitted(new_key, scope, type_.key, at)
    new_value = ctx.fitted(new_value, scope, type_.value, at)
    name = ctx.names.fresh("map")
    accumulator = Local(name, type=type_, at=at)
    if len(qualifiers) == 1 and isinstance(only := qualifiers[0], For):
        element, iterable = only.name, only.domain
    else:
        pair = MakeTuple((new_key, new_value), type=TupleType((new_key.type, new_value.type)), at=at)
        iterable = Comprehension(qualifiers, pair, type=SeqType(pair.type, None), at=at)
        element = ctx.names.fresh("pair")
        current = Local(element, type=pair.type, at=at)
        new_key = Item(current, 0, type=new_key.type, at=at)
        new_value = Item(current, 1, type=new_value.type, at=at)
    tuple_type = TupleType((type_,))
    step = MakeTuple((Put(accumulator, new_key, new_value, type=type_, at=at),), type=tuple_type, at=at)
    fold = Fold((name,), (owner,), element, iterable, None, step, type=tuple_type, at=at)
    return Item(fold, 0, type=type_, at=at)


def all_maps(ctx: Body, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile `maps(keys, values)`, the set of all maps from `keys` to `values`."""
    arguments = Given.of(ctx, node)
    if len(arguments.places) != 2:
        raise outside("subset/arguments", "maps takes keys and values", "It gives the set of all maps between them.",
                      "Write maps(self.every(Node), self.every(Phase)).", ctx.at(node))  # fmt: skip
    keys, values = (scope.view(ctx.expr(argument, scope)) for argument in arguments.places)
    at = ctx.at(node)
    if not isinstance(keys, Every | Keys) or not isinstance(values.type, SetType):
        raise outside("subset/arguments", "the keys do not cover their whole type", "A map has an entry for every value "
                      "of its key type.", "Write maps(self.every(Node), ...).", at)  # fmt: skip
    assert isinstance(keys.type, SetType)
    type_ = MapType(keys.type.item, values.type.item)
    every = Every(type=SetType(type_), at=at)
    if isinstance(values, Every):
        return every

    def filter_maps(allowed: Expr) -> Expr:
        candidate = Local(ctx.names.fresh("map"), type=type_, at=at)
        key = Local(ctx.names.fresh("key"), type=type_.key, at=at)
        is_allowed = Member(Get(candidate, key, type=type_.value, at=at), allowed, type=BOOL, at=at)
        test = Quantifier("all", (For(key.name, candidate),), is_allowed, type=BOOL, at=at)
        return Comprehension((For(candidate.name, every), Where(test)), candidate, type=SetType(type_), at=at)

    return ctx.named(values, "values", filter_maps)


# -- bags -----------------------------------------------------------------------------------------


def make_bag(ctx: Body, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile `Bag()` or `Bag(items)`."""
    arguments = Given.of(ctx, node)
    at = ctx.at(node)
    if not arguments.places:
        return Literal(Bag(), type=BagType(NOTHING, None, None), at=at)
    matches = (
        [type_ for type_ in options(expected) if isinstance(type_, BagType)] if expected is not None else []
    )
    hint = matches[0].item if len(matches) == 1 else None
    iteration = domain(ctx, arguments.places[0], scope, expected=hint)
    item = _hinted(iteration.item, hint)
    return Comprehension(iteration.qualifiers, item, type=BagType(item.type, None, None), at=at)


def of_counts(ctx: Body, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile `Bag.of_counts({member: count})`."""
    arguments = Given.of(ctx, node)
    at = ctx.at(node)
    qualifiers, key, value = pairs(ctx, arguments.places[0], scope, None)
    type_ = BagType(key.type, None, None)
    pair = MakeTuple((key, value), type=TupleType((key.type, INT)), at=at)
    entries = Comprehension(qualifiers, pair, type=SeqType(pair.type, None), at=at)
    current = Local(ctx.names.fresh("pair"), type=pair.type, at=at)
    bag = Local(ctx.names.fresh("bag"), type=type_, at=at)
    member = Item(current, 0, type=key.type, at=at)
    # If a key repeats, its last count wins, so remove any existing copies first.
    count = CountOf(bag, member, type=INT, at=at)
    without = BagRemove(bag, member, count, type=type_, at=at)
    added = BagAdd(without, member, Item(current, 1, type=INT, at=at), type=type_, at=at)
    tuple_type = TupleType((type_,))
    step = MakeTuple((added,), type=tuple_type, at=at)
    first = Literal(Bag(), type=type_, at=at)
    fold = Fold((bag.name,), (first,), current.name, entries, None, step, type=tuple_type, at=at)
    return Item(fold, 0, type=type_, at=at)
