"""Compiles comparisons: equality, ordering and membership."""

import ast
import operator
from functools import partial
from typing import Any

from checker.compiler import build, containers, dicts, strings
from checker.compiler.comparable import check_comparable, is_special
from checker.compiler.conditions import compile_condition
from checker.compiler.context import Context
from checker.compiler.errors import subset_error, type_mismatch
from checker.compiler.flavours import (
    DICT,
    ITEMS,
    flavour,
)
from checker.compiler.ir.nodes import (
    BOOL,
    As,
    BagIncluded,
    Comprehension,
    Expr,
    For,
    Is,
    Less,
    Local,
    Member,
    Quantifier,
    Stuck,
    Subset,
)
from checker.compiler.ir.scopes import item_type_of
from checker.compiler.ir.typing import is_ordered, is_string, is_subtype, options, same_class
from checker.compiler.iteration import compile_domain, is_lazy
from checker.compiler.ordering import sort_key
from checker.compiler.scope import Scope
from checker.compiler.sources import MISSING
from checker.compiler.targets import as_sequence, as_tuple
from checker.lang.errors import Location
from checker.lang.plain import is_text
from checker.lang.types import (
    NOTHING,
    BagType,
    BoolType,
    EnumType,
    FiniteType,
    IntType,
    MapType,
    NoneType,
    SeqType,
    SetType,
    SortType,
    TupleType,
    UnionType,
)


def compile_comparison(ctx: Context, node: ast.Compare, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile a comparison. In a chain such as `a < b < c`, each middle operand is evaluated once."""
    if len(node.ops) == 1:
        test = compile_condition(ctx, node, scope) if _is_none_test(node) else None
        return test.value if test else _compare(ctx, node.left, node.ops[0], node.comparators[0], scope, node)
    right = ctx.expr(node.comparators[0], scope)

    def rest(middle: Expr) -> Expr:
        name = ctx.names.fresh("middle")
        inner = scope.forbid_walrus().bind(name, middle)
        reference = ast.copy_location(ast.Name(name, ast.Load()), node.comparators[0])
        first = _compare(ctx, node.left, node.ops[0], reference, scope.bind(name, middle), node)
        others = ast.copy_location(ast.Compare(reference, node.ops[1:], node.comparators[1:]), node)
        return build.conjunction([first, compile_comparison(ctx, others, inner, None)], ctx.at(node))

    return ctx.share(right, "middle", rest)


def _is_none_test(node: ast.Compare) -> bool:
    right = node.comparators[0]
    is_equality = isinstance(node.ops[0], ast.Is | ast.IsNot | ast.Eq | ast.NotEq)
    return is_equality and isinstance(right, ast.Constant) and right.value is None


def _compare(
    ctx: Context, left: ast.expr, op: ast.cmpop, right: ast.expr, scope: Scope, node: ast.Compare
) -> Expr:
    at = ctx.at(node)
    if isinstance(op, ast.In | ast.NotIn):
        test = _compile_membership(ctx, left, right, scope, node)
        return test if isinstance(op, ast.In) else build.negation(test, at)
    first = ctx.expr(left, scope)
    second = ctx.expr(right, scope, first.type)
    if isinstance(op, ast.Is | ast.IsNot):
        _check_identity_test(first, second, at)
        # Strings of different types can be equal without being identical.
        if strings.has_strings(first) and not build.overlap(first.type, second.type):
            return ctx.share_all(
                [first, second], lambda _: build.FALSE if isinstance(op, ast.Is) else build.TRUE
            )
    if isinstance(op, ast.Eq | ast.Is):
        return build_equality(ctx, first, second, node)
    if isinstance(op, ast.NotEq | ast.IsNot):
        return build.negation(build_equality(ctx, first, second, node), at)
    if isinstance(op, ast.Gt | ast.GtE):
        first, second = second, first
    return _build_ordering(ctx, first, second, isinstance(op, ast.Lt | ast.Gt), scope, node)


def _check_identity_test(left: Expr, right: Expr, at: Location) -> None:
    """Reject `is` unless one side has a singleton type, for which identity and equality coincide."""
    if not any(
        all(isinstance(type_, _SINGLETON_TYPES) and not is_text(type_) for type_ in options(side.type))
        for side in (left, right)
    ):
        raise subset_error(
            "subset/operator",
            f"`is` compares values of `{left.type}` and `{right.type}`",
            "`is` tests object identity, and Python may represent equal values by different objects.",
            "Write == or !=; `is` is for None, bools, members of an Enum, and identities.",
            at,
        )


_SINGLETON_TYPES = (NoneType, BoolType, EnumType, SortType)
"""The types whose values are singletons in Python."""


def build_equality(ctx: Context, left: Expr, right: Expr, node: Any) -> Expr:
    """Build an equality test. If the types are disjoint, evaluate both sides and yield False."""
    at = ctx.at(node)
    left, right = _items_as_set(ctx, left), _items_as_set(ctx, right)
    ctx.note_comparison(left.type, right.type, node)
    are_alike_maps = isinstance(left.type, MapType) and left.type == right.type
    if flavour(left.type) == flavour(right.type) == DICT and not are_alike_maps:
        return dicts.equal(ctx, left, right, node)
    if strings.has_strings(left) and strings.has_strings(right) and _count_string_classes(left, right) > 1:
        left, right = strings.as_text(ctx, left, node), strings.as_text(ctx, right, node)
    has_union = isinstance(left.type, UnionType) or isinstance(right.type, UnionType)
    if not same_class(left.type, right.type) and not has_union:
        left, right = as_tuple(ctx, left), as_tuple(ctx, right)
    check_comparable(left.type, right.type, at)
    _check_bool_vs_int(ctx, left, right, node)
    if build.overlap(left.type, right.type):
        return build.equal(left, right, at)
    return ctx.share(left, "left", lambda _: ctx.share(right, "right", lambda _: build.FALSE))


def _count_string_classes(*values: Expr) -> int:
    types = [option for value in values for option in options(value.type)]
    return len({type_.cls for type_ in types if isinstance(type_, EnumType) and is_string(type_)})


def _items_as_set(ctx: Context, value: Expr) -> Expr:
    """Convert `m.items()` to a set of pairs, as Python does to compare it. Other values are returned unchanged."""
    if flavour(value.type) != ITEMS or not isinstance(value.type, SeqType):
        return value
    item = Local(ctx.names.fresh("item"), type=value.type.item, at=value.at)
    return Comprehension((For(item.name, value),), item, type=SetType(item.type), at=value.at)


def _check_bool_vs_int(ctx: Context, left: Expr, right: Expr, node: Any) -> None:
    """Reject a comparison of bools with integers, because Python treats True and 1 as equal."""
    if build.mixes_bool_and_int(left.type, right.type):
        raise subset_error(
            "subset/type",
            "a bool is compared with a number",
            "In Python True equals 1; in the language they are values of different types.",
            "Wrap the bool in int(...), or compare it with True.",
            ctx.at(node),
        )


def _build_ordering(ctx: Context, left: Expr, right: Expr, strict: bool, scope: Scope, node: Any) -> Expr:
    at = ctx.at(node)
    left, right = ctx.downcast(left, scope), ctx.downcast(right, scope)
    kinds = [{_scalar_kind(option) for option in options(side.type)} for side in (left, right)]
    if any(kind >= {int, str} for kind in kinds) and object not in kinds[0] | kinds[1]:

        def order(first: Expr, second: Expr) -> Expr:
            if {_scalar_kind(first.type), _scalar_kind(second.type)} in ({int}, {str}):
                return _build_ordering(ctx, first, second, strict, scope, node)
            return Stuck("these values have no order", type=BOOL, at=at)

        def split(sides: list[Expr]) -> Expr:
            return ctx.each_option(
                sides[0], scope, lambda first: ctx.each_option(sides[1], scope, partial(order, first))
            )

        return ctx.share_all([left, right], split)
    if isinstance(left.type, BoolType | IntType) and isinstance(right.type, BoolType | IntType):
        first, second = ctx.as_integer(left, scope, node), ctx.as_integer(right, scope, node)
        return Less(first, second, strict, type=BOOL, at=at)
    if isinstance(left.type, SetType) and isinstance(right.type, SetType):
        check_comparable(left.type, right.type, at)
        first, second = unify_operands(ctx, left, right, node)
        return Subset(first, second, strict, type=BOOL, at=at)
    if isinstance(left.type, BagType) and isinstance(right.type, BagType) and not strict:
        first, second = unify_operands(ctx, left, right, node)
        return BagIncluded(first, second, type=BOOL, at=at)
    if is_ordered(left.type) and is_ordered(right.type):
        first, second = unify_operands(ctx, left, right, node)
        if isinstance(first.type, TupleType):
            return Less(first, second, strict, type=BOOL, at=at)
    elif not build.mixes_bool_and_int(left.type, right.type):
        left, right = (strings.as_text(ctx, as_tuple(ctx, side), node) for side in (left, right))

        def compare(values: list[Expr]) -> Expr:
            (first, is_complete), (second, _) = (sort_key(ctx, value, node) for value in values)
            if first is None or second is None or not is_complete or isinstance(values[0].type, UnionType):
                raise _no_order_error(left, right, at)
            return Less(*unify_operands(ctx, first, second, node), strict, type=BOOL, at=at)

        return ctx.share_all(unify_operands(ctx, left, right, node), compare)
    raise _no_order_error(left, right, at)


def _scalar_kind(type_: FiniteType) -> type[Any] | None:
    """Return `int`, `str` or None for the type of such a value, and `object` for any other."""
    if isinstance(type_, NoneType):
        return None
    if isinstance(type_, IntType):
        return int
    return str if is_text(type_) else object


def _no_order_error(left: Expr, right: Expr, at: Location) -> Exception:
    return subset_error(
        "subset/operator",
        f"`{left.type}` and `{right.type}` have no order",
        "Integers, strings, tuples of them, sets and bags can be compared with `<` and `<=`; identities and "
        "members of an Enum cannot.",
        "Compare numbers, or test for equality.",
        at,
    )


def unify_operands(ctx: Context, left: Expr, right: Expr, node: Any) -> tuple[Expr, Expr]:
    """Coerce two values to their least common supertype."""
    ctx.note_comparison(left.type, right.type, node)
    type_ = ctx.join([left.type, right.type], ctx.at(node))
    first, second = build.try_coerce(left, type_), build.try_coerce(right, type_)
    if first is None or second is None:
        raise subset_error("subset/type", f"`{left.type}` and `{right.type}` are incompatible",
                      "Both operands must have the same type.", "Convert one operand to the other's type.", ctx.at(node))  # fmt: skip
    return first, second


def _compile_membership(ctx: Context, left: ast.expr, right: ast.expr, scope: Scope, node: Any) -> Expr:
    """Compile `x in collection`. For a literal like `(a, b)` with simple items, this is `x == a or x == b`."""
    value = ctx.expr(left, scope)
    if isinstance(right, ast.Tuple | ast.List | ast.Set):
        if isinstance(right, ast.Set):
            ctx.require_immutable(value, ctx.at(left))  # Python hashes the value
        unstarred = not any(isinstance(part, ast.Starred) for part in right.elts)
        items = [ctx.expr(part, scope, value.type) for part in right.elts] if unstarred else []
        if unstarred and build.is_simple(value) and all(build.is_simple(element) for element in items):
            tests = [build_equality(ctx, value, element, node) for element in items]
            return build.disjunction(tests, ctx.at(node))
    if is_lazy(ctx, right, scope):
        iteration = compile_domain(ctx, right, scope.forbid_walrus())
        if ctx.source.static(right, scope.names) is not MISSING and value.type != iteration.item.type:
            raise type_mismatch(value.type, iteration.item.type, ctx.at(left))  # Python raises here
        test = build_equality(ctx, value, iteration.item, node)
        return Quantifier("any", iteration.qualifiers, test, type=BOOL, at=ctx.at(node))
    collection = ctx.downcast(ctx.expr(right, scope), scope)
    if flavour(collection.type) == DICT:
        return dicts.contains(ctx, collection, value, node)
    if containers.defines(collection.type, "__contains__"):
        return containers.build_contains(ctx, collection, value, node)
    if is_string(collection.type):
        return strings.tabulate(ctx, [collection, value], operator.contains, node)
    return build_membership(ctx, value, as_tuple(ctx, collection), scope, node)


def build_membership(ctx: Context, value: Expr, collection: Expr, scope: Scope, node: Any) -> Expr:
    """Build a membership test for a compiled value and collection."""
    at = ctx.at(node)
    collection = as_sequence(scope.narrow(collection))
    (ctx.require_reusable if isinstance(collection.type, SeqType) else ctx.require_immutable)(value, at)
    type_ = item_type_of(collection.type)
    if type_ is None:
        raise subset_error("subset/type", f"`{collection.type}` is not a collection",
                      "`in` works on sets, sequences, bags and the keys of maps.", "Use one of these collection types.", at)  # fmt: skip
    ctx.note_comparison(value.type, type_, node)
    if type_ == NOTHING:
        return ctx.share_all([value, collection], lambda _: build.FALSE)
    is_direct = is_subtype(value.type, type_) and flavour(value.type) != DICT
    if not is_direct and (is_special(value.type) or is_special(type_)):
        return ctx.share(value, "value", lambda shared: _build_search(ctx, shared, collection, type_, node))
    check_comparable(value.type, type_, at)
    if build.mixes_bool_and_int(value.type, type_):
        _check_bool_vs_int(ctx, value, Local("item", type=type_), node)
    if is_subtype(value.type, type_):
        return Member(build.coerce(value, type_), collection, type=BOOL, at=at)
    fitting = [option for option in scope.possible_options(value) if is_subtype(option, type_)]
    if not fitting or not isinstance(value.type, UnionType):
        if build.overlap(value.type, type_):
            return ctx.share(
                value,
                "value",
                lambda reference: _build_search(ctx, reference, collection, type_, node),
            )
        return ctx.share(value, "left", lambda _: ctx.share(collection, "right", lambda _: build.FALSE))

    def test_options(reference: Expr) -> Expr:
        tests = [
            build.conjunction(
                [
                    Is(reference, option, type=BOOL, at=at),
                    Member(
                        build.coerce(As(reference, type=option, at=at), type_), collection, type=BOOL, at=at
                    ),
                ]
            )
            for option in fitting
        ]
        return build.disjunction(tests, at)

    return ctx.share(value, "value", test_options)


def _build_search(ctx: Context, value: Expr, collection: Expr, type_: FiniteType, node: Any) -> Expr:
    """Build `x in xs` as `any(x == item for item in xs)`, for when `x` and the items have different types."""
    item = Local(ctx.names.fresh("item"), type=type_, at=ctx.at(node))
    test = build_equality(ctx, value, item, node)
    return Quantifier("any", (For(item.name, collection),), test, type=BOOL, at=ctx.at(node))
