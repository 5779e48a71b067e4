"""Compiles what depends on the order of values: sort keys, `sorted`, and `min` and `max` with a key.

Python breaks a tie by position. If the positions are arbitrary, as in a set, a tie between different items is stuck.

Integers, strings and tuples of them have an order. A tuple may end in values without one, as in
`sorted(nodes.items())`, and then a tie on the values before them is stuck. A tie between equal items is not, because
Python orders tuples by their first items that differ.
"""

import ast
from typing import Any

from attrs import evolve

from checker.compiler import build
from checker.compiler.comparable import check_comparable
from checker.compiler.context import Context
from checker.compiler.errors import subset_error
from checker.compiler.flavours import MUTABLE, is_unordered, with_flavour
from checker.compiler.ir.nodes import (
    BOOL,
    INT,
    Comprehension,
    Equal,
    Expr,
    Field,
    Fold,
    For,
    Item,
    Literal,
    Local,
    Quantifier,
    Where,
)
from checker.compiler.ir.typing import is_named_tuple, is_ordered, is_string
from checker.compiler.iteration import collect, domain_of
from checker.compiler.scope import Scope
from checker.compiler.strings import tabulate
from checker.lang.errors import Location, SpecError
from checker.lang.plain import python_class
from checker.lang.types import NOTHING, BoolType, EnumType, FiniteType, RecordType, SeqType, TupleType


def sort_key(ctx: Context, value: Expr, node: Any) -> tuple[Expr | None, bool]:
    """Return integers that order the values of one type as Python does, or None if they have no order.

    The flag is false if they reflect only the first items of a tuple, because a later item has no order.
    `value` must be safe to duplicate.
    """
    value = ctx.downcast(value, Scope({}))
    type_ = value.type
    if is_ordered(type_):
        return value, True
    if type_ == NOTHING:  # an item of a collection that is always empty
        return build.coerce(value, INT), True
    if isinstance(type_, BoolType):
        return ctx.as_integer(value, Scope({}), node), True
    if isinstance(type_, EnumType) and is_string(type_):
        ranks = {text: rank for rank, text in enumerate(sorted(member.value for member in type_.cls))}
        return tabulate(ctx, [value], ranks.__getitem__, node, "order"), True
    if isinstance(type_, TupleType):
        parts = [build.tuple_item(value, index) for index in range(len(type_.items))]
    elif isinstance(type_, RecordType) and _is_ordered_record(type_):
        parts = [Field(value, name, type=part) for name, part in type_.fields]
    else:
        return None, False
    keys, is_complete = [], True
    for part in parts:
        key, is_complete = sort_key(ctx, part, node)
        if key is not None:
            keys.append(key)
        if not is_complete:
            break
    return (build.make_tuple(keys) if keys else None), is_complete


def _is_ordered_record(type_: RecordType) -> bool:
    cls = python_class(type_.cls)
    if is_named_tuple(type_):
        return all(
            getattr(cls, name) is getattr(tuple, name) for name in ("__lt__", "__le__", "__gt__", "__ge__")
        )
    fields = getattr(cls, "__dataclass_fields__", {})
    is_ordered_dataclass = getattr(vars(cls).get("__dataclass_params__"), "order", False)
    return is_ordered_dataclass and [name for name in fields if fields[name].compare] == [*dict(type_.fields)]


def _decorate(
    ctx: Context, items: Expr, key_node: ast.expr | None, scope: Scope, node: ast.Call
) -> tuple[Expr, bool]:
    """Build the list of (sort key, item) pairs. Also return whether the order of tied items is unknown."""
    domain = domain_of(ctx, items, scope, node)
    if key_node is not None and not (isinstance(key_node, ast.Constant) and key_node.value is None):
        key = ctx.apply(key_node, [domain.item], scope)
    else:
        key = domain.item
    is_complete = True

    def pair(value: Expr) -> Expr:
        nonlocal is_complete
        numbers, is_complete = sort_key(ctx, value, node)
        if numbers is None:
            raise subset_error(
                "subset/operator",
                f"values of `{value.type}` have no order",
                "Integers, strings and tuples of them are ordered; identities and members of an Enum are not.",
                "Pass key=..., with a function that returns a number.",
                ctx.at(node),
            )
        return build.make_tuple([numbers, domain.item])

    element = ctx.share(key, "key", pair)
    pairs = Comprehension(
        domain.qualifiers, element, type=SeqType(element.type, None, MUTABLE), at=ctx.at(node)
    )
    if not is_complete:  # on a tie, Python would compare the parts that have no order

        def check_ties(pairs: Expr) -> Expr:
            if _has_exact_equality(key.type, ctx.at(node)):
                return build.conditional(_no_ties(ctx, pairs), pairs, ctx.stuck("a tie has no order", node))
            text = "pairs if sum(1 for a, _ in pairs for b, _ in pairs if a == b) == len(pairs) else stuck"
            return ctx.template(text, node, pairs=pairs)

        return ctx.share(pairs, "pairs", check_ties), False
    return pairs, key is not domain.item and is_unordered(items.type)


def _has_exact_equality(type_: FiniteType, at: Location) -> bool:
    """False if Python may tell equal values of the IR apart, as it does a list from a tuple, or two views."""
    try:
        check_comparable(type_, type_, at)
    except SpecError:
        return False
    return True


def _no_ties(ctx: Context, pairs: Expr, key: Expr | None = None) -> Expr:
    """Build the test that pairs with equal keys have equal items; with `key`, only the pairs with that key."""
    assert isinstance(pairs.type, SeqType)
    a, b = (Local(ctx.names.fresh("pair"), type=pairs.type.item) for _ in range(2))

    def same(index: int) -> Expr:
        return Equal(build.tuple_item(a, index), build.tuple_item(b, index), type=BOOL)

    chosen = [] if key is None else [Where(build.equal(build.tuple_item(a, 0), key))]
    return Quantifier(
        "all", (For(a.name, pairs), *chosen, For(b.name, pairs), Where(same(0))), same(1), type=BOOL
    )


def build_sorted(
    ctx: Context, items: Expr, keywords: dict[str, ast.expr], scope: Scope, node: ast.Call
) -> Expr:
    """Build `sorted(items, key=..., reverse=...)` as an insertion sort, which is stable."""
    pairs, is_arbitrary = _decorate(ctx, items, keywords.get("key"), scope, node)
    reverse = ctx.truth(keywords["reverse"], scope) if "reverse" in keywords else build.FALSE
    assert isinstance(pairs.type, SeqType)
    type_: FiniteType = pairs.type
    if ctx.unit.types.is_empty(pairs.type.item):
        return ctx.template("[] if not pairs else stuck", node, pairs=pairs)
    done, new = (
        Local(ctx.names.fresh("sorted"), type=type_),
        Local(ctx.names.fresh("pair"), type=pairs.type.item),
    )

    def sort(pairs: Expr, reverse: Expr) -> Expr:
        text = "sum(1 for key, _ in done if (key >= new[0] if reverse else key <= new[0]))"
        position = ctx.template(text, node, done=done, new=new, reverse=reverse)
        inserted = ctx.template("done[:i] + [new] + done[i:]", node, done=done, new=new, i=position)
        step = build.make_tuple([build.coerce(inserted, type_)])
        fold = Fold((done.name,), (Literal((), type=type_),), new.name, pairs, None, step, type=step.type)
        result = ctx.template("[item for _, item in pairs]", node, pairs=Item(fold, 0, type=type_))
        if is_arbitrary:
            return build.conditional(_no_ties(ctx, pairs), result, ctx.stuck("a tie has no order", node))
        return result

    return ctx.share_all([pairs, reverse], lambda values: sort(*values))


def build_extreme(
    ctx: Context, which: str, items: Expr, keywords: dict[str, ast.expr], scope: Scope, node: ast.Call
) -> Expr:
    """Build `min(items, key=..., default=...)` or `max`, which returns the first of the best items."""
    pairs, is_arbitrary = _decorate(ctx, items, keywords.get("key"), scope, node)
    default = ctx.expr(keywords["default"], scope) if "default" in keywords else ctx.stuck("no items", node)

    def first_with(pairs: Expr, best: Expr) -> Expr:
        first = ctx.template("[item for key, item in pairs if key == best][0]", node, pairs=pairs, best=best)
        if is_arbitrary:
            return build.conditional(_no_ties(ctx, pairs, best), first, ctx.stuck("a tie has no order", node))
        return first

    def choose(pairs: Expr, default: Expr) -> Expr:
        assert isinstance(pairs.type, SeqType)
        result = ctx.stuck("no items", node)
        if not ctx.unit.types.is_empty(pairs.type.item):
            best = ctx.template(f"{which}(key for key, _ in pairs)", node, pairs=pairs)
            result = ctx.share(best, "best", lambda best: first_with(pairs, best))
        return build.conditional(ctx.truthiness(pairs, scope, node), result, default, ctx.at(node))

    if "default" not in keywords:
        return ctx.share(pairs, "pairs", lambda pairs: choose(pairs, default))
    return ctx.share_all([pairs, default], lambda values: choose(*values))


def as_list(ctx: Context, items: Expr, node: ast.AST) -> Expr:
    """Return the items of a collection as a list, whose order counts as known. The caller must not show it."""
    items = collect(ctx, domain_of(ctx, items, Scope({}), node), SeqType, node)
    return evolve(items, type=with_flavour(items.type, MUTABLE, ""))
