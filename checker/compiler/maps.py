"""Compiles the construction and bulk update of maps and bags.

Maps are total: the key type determines the keys. A map built from a display or comprehension is stuck unless
every key of the type occurs.
"""

import ast
from collections.abc import Iterator

from attrs import evolve

from checker.compiler import build, dicts
from checker.compiler.context import Context
from checker.compiler.errors import subset_error
from checker.compiler.flavours import DICT, UNORDERED, disorder, flavour, present_type, with_dict_class
from checker.compiler.ir.nodes import (
    BOOL,
    INT,
    BagAdd,
    BagRemove,
    Coerce,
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
    MakeRecord,
    MakeSeq,
    MakeTuple,
    MapComprehension,
    Member,
    Put,
    Qualifier,
    Quantifier,
    Range,
    Where,
    With,
)
from checker.compiler.ir.typing import options
from checker.compiler.iteration import (
    Domain,
    apply_hint,
    collect,
    compile_clauses,
    compile_collection,
    compile_domain,
    disorder_mark,
    domain_of,
    is_lazy,
    items_domain,
)
from checker.compiler.map_keys import infer_key_type
from checker.compiler.operators import concatenate
from checker.compiler.records import CallArguments
from checker.compiler.scope import Scope
from checker.compiler.sequences import check_arguments
from checker.compiler.targets import as_tuple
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


def expected_map_type(expected: FiniteType | None) -> MapType | None:
    """Return the map type in `expected`, which may be a union. Return None if it has none, or several."""
    matches = [type_ for type_ in options(expected or NOTHING) if isinstance(type_, MapType)]
    return matches[0] if len(matches) == 1 else None


# -- maps -----------------------------------------------------------------------------------------


def compile_fill(ctx: Context, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile `Map.fill(keys, value)`."""
    arguments = CallArguments.of(ctx, node)
    if len(arguments.positional) != 2:
        raise _fill_arguments_error(ctx, node)
    hint = expected_map_type(expected)
    keys = scope.narrow(ctx.expr(arguments.positional[0], scope))
    value = scope.narrow(ctx.expr(arguments.positional[1], scope, hint.value if hint else None))
    value = apply_hint(value, hint.value if hint else None)
    _require_storable(ctx, value, arguments.positional[1])
    iteration = domain_of(ctx, keys, scope, arguments.positional[0], "key")
    type_ = MapType(infer_key_type(ctx, hint, iteration.item, iteration.qualifiers, node), value.type)
    at = ctx.at(node)
    covers_type = isinstance(keys, Every | Keys) or (isinstance(keys.type, MapType) and not keys.type.mutable)
    # Equal types may still differ in the constants that their bounds name, which only their text shows.
    if covers_type and iteration.item.type == type_.key and str(iteration.item.type) == str(type_.key):
        return Fill(value, type=type_, at=at)
    key = ctx.coerce(iteration.item, scope, type_.key, at)

    def build_map(reference: Expr) -> Expr:
        return MapComprehension(iteration.qualifiers, key, reference, type=type_, at=at)

    return ctx.share(value, "value", build_map)


def _require_storable(ctx: Context, value: Expr, node: ast.expr) -> None:
    require = ctx.require_reusable if ctx.unit.plain else ctx.require_immutable
    require(value, ctx.at(node))


def _fill_arguments_error(ctx: Context, node: ast.Call) -> Exception:
    return subset_error("subset/arguments", "Map.fill takes keys and a value", "Map.fill maps every key to the same value.",
                   "Write Map.fill(self.every(Node), 0).", ctx.at(node))  # fmt: skip


def compile_map(ctx: Context, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile `Map({key: value for ...})`, `Map({a: x, b: y})` or `Map(pairs)`."""
    arguments = CallArguments.of(ctx, node)
    if len(arguments.positional) != 1:
        raise subset_error("subset/arguments", "Map takes a dict", "A map needs a value for every key.",
                      "Write Map({key: value for key in keys}).", ctx.at(node))  # fmt: skip
    hint = expected_map_type(expected)
    source = arguments.positional[0]
    changed = _compile_map_copy(ctx, source, scope, expected) if isinstance(source, ast.Dict) else None
    if changed is not None:
        return changed
    qualifiers, key, value = _compile_entries(ctx, source, scope, hint)
    _require_storable(ctx, value, node)
    type_ = MapType(infer_key_type(ctx, hint, key, qualifiers, node), value.type)
    key = ctx.coerce(key, scope, type_.key, ctx.at(node))
    return MapComprehension(qualifiers, key, value, type=type_, at=ctx.at(node))


def _compile_map_copy(ctx: Context, node: ast.Dict, scope: Scope, expected: FiniteType | None) -> Expr | None:
    """Compile `Map({**m, key: value})` to updates of the map `m`. Return None for any other display."""
    if not node.keys or node.keys[0] is not None or None in node.keys[1:]:
        return None
    result = ctx.expr(node.values[0], scope, expected)
    if not isinstance(result.type, MapType) or result.type.mutable:
        return None
    type_ = result.type.key
    for key, value in zip(node.keys[1:], node.values[1:], strict=True):
        assert key is not None
        result = compile_put(ctx, result, ctx.expr(key, scope, type_), value, scope)
    return result


def compile_put(ctx: Context, owner: Expr, key: Expr, node: ast.expr, scope: Scope) -> Expr:
    """Compile the value `node`, and build a copy of the map with that value at `key`."""
    assert isinstance(owner.type, MapType)
    key = ctx.coerce(key, scope, owner.type.key, ctx.at(node))
    value = ctx.compile_as(node, scope, owner.type.value)
    return Put(owner, key, value, type=owner.type, at=ctx.at(node))


def compile_pairs(
    ctx: Context, node: ast.expr, scope: Scope, hint: MapType | None
) -> tuple[tuple[Qualifier, ...], Expr, Expr]:
    """Compile a dict or an iterable of pairs to loop clauses, a key expression and a value expression."""
    key_hint, value_hint = (hint.key, hint.value) if hint is not None else (None, None)
    if isinstance(node, ast.DictComp):
        if node.value is None:
            raise subset_error("subset/expression", "`**` in a comprehension is not compiled", "The compiler builds a dict from pairs.",
                          "Write {key: value for table in tables for key, value in table.items()}.", ctx.at(node))  # fmt: skip
        qualifiers, inner, _ = compile_clauses(ctx, node.generators, scope)
        inner = inner.forbid_walrus()
        key = inner.narrow(ctx.expr(node.key, inner, key_hint))
        return qualifiers, key, apply_hint(inner.narrow(ctx.expr(node.value, inner, value_hint)), value_hint)
    if isinstance(node, ast.Dict) and None in node.keys:
        return _unpacked_pairs(ctx, node, scope, hint)
    if isinstance(node, ast.Dict) and node.keys:
        return _display_pairs(ctx, node, scope, key_hint, value_hint)
    pair_hint = None if hint is None else TupleType((hint.key, hint.value))
    iteration = _pairs_of_value(ctx, node, scope) or compile_domain(ctx, node, scope, expected=pair_hint)
    iteration = evolve(iteration, item=as_tuple(ctx, iteration.item))
    if iteration.item.type == NOTHING:
        return iteration.qualifiers, iteration.item, iteration.item
    if not isinstance(iteration.item.type, TupleType) or len(iteration.item.type.items) != 2:
        raise subset_error("subset/type", "these items are not (key, value) pairs", "A map is built from (key, value) pairs.",
                      "Write Map({key: value for key in keys}).", ctx.at(node))  # fmt: skip
    key, value = build.tuple_item(iteration.item, 0), build.tuple_item(iteration.item, 1)
    return iteration.qualifiers, key, apply_hint(value, value_hint)


def _pairs_of_value(ctx: Context, node: ast.expr, scope: Scope) -> Domain | None:
    """Compile iteration over the pairs of a map or dict value. Return None for any other expression."""
    if is_lazy(ctx, node, scope):
        return None
    value = scope.narrow(ctx.expr(node, scope))
    is_table = isinstance(value.type, MapType) or flavour(value.type) == DICT
    return items_domain(ctx, value, "item") if is_table else None


def compile_dict(
    ctx: Context, node: ast.Dict | ast.DictComp, scope: Scope, expected: FiniteType | None
) -> Expr:
    """Compile a dict display or comprehension. `checker.compiler.dicts` describes the result."""
    hint = expected_map_type(expected)
    if isinstance(node, ast.DictComp) or (node.keys and None not in node.keys):
        return _dict_of(ctx, node, scope, hint)
    result: Expr = dicts.EMPTY
    for key, value in zip(node.keys, node.values, strict=True):
        if key is not None:
            value_hint = hint.value if hint else None
            result = dicts.put(ctx, result, ctx.expr(key, scope), ctx.expr(value, scope, value_hint), node)
            continue
        part = None if is_lazy(ctx, value, scope) else ctx.downcast(ctx.expr(value, scope), scope)
        is_kept = (
            part is not None
            and flavour(part.type) == DICT
            and (part.type == hint or not isinstance(part.type, MapType))
        )
        if part is None or not is_kept:
            part = _dict_of(ctx, value, scope, hint)
        result = part if result is dicts.EMPTY else dicts.merge(ctx, result, part, node)
    return with_dict_class(result, is_frozen=False)


def compile_dict_call(ctx: Context, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile `dict()`, `dict(other)` or `dict(pairs)`."""
    check_arguments(ctx, node, 0, 1)
    return compile_dict(
        ctx, ast.copy_location(ast.Dict([None] * len(node.args), node.args), node), scope, expected
    )


def compile_frozendict(ctx: Context, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile `frozendict()`, `frozendict(other)` or `frozendict(pairs)`."""
    return with_dict_class(compile_dict_call(ctx, node, scope, expected), is_frozen=True)


def compile_from_keys(ctx: Context, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile `dict.fromkeys(keys, value)`."""
    check_arguments(ctx, node, 1, 2)
    value = ctx.expr(node.args[1], scope) if len(node.args) > 1 else build.NONE
    ctx.require_immutable(value, ctx.at(node))  # every key would have the same object
    return ctx.template(
        "{key: value for key in keys}", node, keys=compile_collection(ctx, node.args[0], scope), value=value
    )


def _dict_of(ctx: Context, node: ast.expr, scope: Scope, hint: MapType | None) -> Expr:
    """Compile a dict, a map or an iterable of pairs to a new dict."""
    values = None if hint is None else MapType(hint.key, present_type(hint))
    qualifiers, key, value = compile_pairs(ctx, node, scope, values)
    ctx.require_immutable(key, ctx.at(node))
    pair = build.make_tuple([key, ctx.require_reusable(value, ctx.at(node))])
    pairs = collect(ctx, Domain(qualifiers, pair, ordered=True), SeqType, node)
    if are_keys_distinct(qualifiers, key):
        return dicts.from_pairs(pairs, disorder(pairs.type))
    return dicts.deduplicate(ctx, pairs, node)


def _compile_entries(
    ctx: Context, node: ast.expr, scope: Scope, hint: MapType | None
) -> tuple[tuple[Qualifier, ...], Expr, Expr]:
    """Like `compile_pairs`, for code in which a key's last value wins. It is stuck if the order of a set decides that."""
    qualifiers, key, value = compile_pairs(ctx, node, scope, hint)
    domain = Domain(qualifiers, build.make_tuple([key, value]), ordered=True)
    if disorder_mark(ctx, domain) != UNORDERED or are_keys_distinct(qualifiers, key):
        return qualifiers, key, value
    entries = items_domain(ctx, dicts.deduplicate(ctx, collect(ctx, domain, SeqType, node), node), "item")
    assert entries is not None
    return entries.qualifiers, build.tuple_item(entries.item, 0), build.tuple_item(entries.item, 1)


def are_keys_distinct(qualifiers: tuple[Qualifier, ...], key: Expr) -> bool:
    """True if a key has another value in each iteration of some clauses."""
    loops = [clause for clause in qualifiers if isinstance(clause, For)]
    parts = list(_components(key, {q.name: q.value for q in qualifiers if isinstance(q, With)}))
    return all(any(_has_distinct_keys(loop, part) for part in parts) for loop in loops)


def _components(key: Expr, definitions: dict[str, Expr]) -> Iterator[Expr]:
    """Yield expressions whose values can be recovered from a key, so that the key differs whenever one of them does."""
    match key:
        case Local(name) if name in definitions:
            yield from _components(definitions[name], definitions)
        case MakeTuple(parts) | MakeRecord(parts):
            for part in parts:
                yield from _components(part, definitions)
        case Coerce(value):
            yield from _components(value, definitions)
        case _:
            yield key


def _has_distinct_keys(loop: For, key: Expr) -> bool:
    domain = loop.domain
    if isinstance(domain.type, SeqType) and flavour(domain.type) == DICT and isinstance(key, Item):
        return key == build.tuple_item(Local(loop.name, type=key.tuple.type), 0)
    if isinstance(domain, MakeSeq) and isinstance(key, Item):
        keys = [build.tuple_item(pair, 0) for pair in domain.items if isinstance(pair, MakeTuple | Literal)]
        literals = {part.value for part in keys if isinstance(part, Literal)}
        are_distinct = len(domain.items) in (1, len(literals))
        return are_distinct and key == build.tuple_item(Local(loop.name, type=key.tuple.type), 0)
    is_variable = isinstance(key, Local) and key.name == loop.name
    return is_variable and (isinstance(domain, Range) or not isinstance(domain.type, SeqType))


def _unpacked_pairs(
    ctx: Context, node: ast.Dict, scope: Scope, hint: MapType | None
) -> tuple[tuple[Qualifier, ...], Expr, Expr]:
    """Compile `{**more, key: value}` by concatenating all pairs. Later pairs override earlier ones."""
    parts = []
    for key, value in zip(node.keys, node.values, strict=True):
        entry = value if key is None else ast.copy_location(ast.Dict([key], [value]), value)
        qualifiers, pair_key, pair_value = compile_pairs(ctx, entry, scope, hint)
        pair = build.make_tuple([pair_key, pair_value])
        parts.append(collect(ctx, Domain(qualifiers, pair, ordered=True), SeqType, value))
    iteration = domain_of(ctx, concatenate(ctx, parts, node), scope, node, "pair")
    return iteration.qualifiers, build.tuple_item(iteration.item, 0), build.tuple_item(iteration.item, 1)


def _display_pairs(
    ctx: Context, node: ast.Dict, scope: Scope, key_hint: FiniteType | None, value_hint: FiniteType | None
) -> tuple[tuple[Qualifier, ...], Expr, Expr]:
    keys = [scope.narrow(ctx.expr(key, scope, key_hint)) for key in node.keys if key is not None]
    values = [apply_hint(scope.narrow(ctx.expr(v, scope, value_hint)), value_hint) for v in node.values]
    at = ctx.at(node)
    type_ = TupleType((ctx.join([k.type for k in keys], at), ctx.join([v.type for v in values], at)))
    entries = [
        build.coerce(MakeTuple((key, value), type=TupleType((key.type, value.type)), at=at), type_)
        for key, value in zip(keys, values, strict=True)
    ]
    pair = Local(ctx.names.fresh("pair"), type=type_, at=at)
    items = MakeSeq(tuple(entries), type=SeqType(type_, None), at=at)
    key = Item(pair, 0, type=type_.items[0], at=at)
    return (For(pair.name, items),), key, Item(pair, 1, type=type_.items[1], at=at)


def compile_update(ctx: Context, owner: Expr, node: ast.expr, scope: Scope) -> Expr:
    """Compile `m.update(...)` to a series of single-key updates."""
    assert isinstance(owner.type, MapType)
    if isinstance(node, ast.Dict) and None not in node.keys:
        result = owner
        for key, value in zip(node.keys, node.values, strict=True):
            assert key is not None
            result = compile_put(ctx, result, ctx.expr(key, scope, owner.type.key), value, scope)
        return result
    type_, at = owner.type, ctx.at(node)
    qualifiers, new_key, new_value = _compile_entries(ctx, node, scope, type_)
    new_key = ctx.coerce(new_key, scope, type_.key, at)
    new_value = ctx.coerce(new_value, scope, type_.value, at)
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


def compile_all_maps(ctx: Context, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile `maps(keys, values)`, the set of all maps from `keys` to `values`."""
    arguments = CallArguments.of(ctx, node)
    if len(arguments.positional) != 2:
        raise subset_error("subset/arguments", "`maps` takes two arguments: the keys and the values", "It returns the set of all maps from the keys to the values.",
                      "Write maps(self.every(Node), self.every(Phase)).", ctx.at(node))  # fmt: skip
    keys, values = (scope.narrow(ctx.expr(argument, scope)) for argument in arguments.positional)
    at = ctx.at(node)
    if not isinstance(keys, Every | Keys) or not isinstance(values.type, SetType):
        raise subset_error("subset/arguments", "the keys do not include every value of the key type", "A map has an entry for every value "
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

    return ctx.share(values, "values", filter_maps)


# -- bags -----------------------------------------------------------------------------------------


def compile_bag(ctx: Context, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile `Bag()` or `Bag(items)`."""
    arguments = CallArguments.of(ctx, node)
    at = ctx.at(node)
    if not arguments.positional:
        return Literal(Bag(), type=BagType(NOTHING, None, None), at=at)
    matches = [type_ for type_ in options(expected or NOTHING) if isinstance(type_, BagType)]
    hint = matches[0].item if len(matches) == 1 else None
    iteration = compile_domain(ctx, arguments.positional[0], scope, expected=hint)
    item = apply_hint(iteration.item, hint)
    _require_storable(ctx, item, node)
    return Comprehension(iteration.qualifiers, item, type=BagType(item.type, None, None), at=at)


def compile_of_counts(ctx: Context, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile `Bag.of_counts({member: count})`."""
    arguments = CallArguments.of(ctx, node)
    at = ctx.at(node)
    qualifiers, key, value = _compile_entries(ctx, arguments.positional[0], scope, None)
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
