"""Compiles unary and binary operators on integers, sets, sequences and bags."""

import ast
import operator
from collections.abc import Callable
from typing import Any

from attrs import evolve

from checker.compiler import build, dicts, strings
from checker.compiler.comparable import check_comparable
from checker.compiler.comparisons import build_membership, unify_operands
from checker.compiler.conditions import compile_condition
from checker.compiler.context import Context
from checker.compiler.errors import subset_error
from checker.compiler.flavours import (
    DICT,
    MUTABLE,
    PLAIN,
    UNORDERED,
    VIEW,
    changeable_classes,
    disorder,
    flavour,
    require_flavour,
    strongest_mark,
    with_dict_class,
    with_flavour,
)
from checker.compiler.ir.nodes import (
    INT,
    Arithmetic,
    As,
    BagOperation,
    Comprehension,
    Concat,
    Expr,
    For,
    Literal,
    Local,
    MakeSet,
    MakeTuple,
    Range,
    SetOperation,
    Where,
)
from checker.compiler.ir.typing import covers, is_string, is_subtype
from checker.compiler.scope import Scope
from checker.compiler.targets import as_sequence, as_tuple
from checker.lang.errors import MANUAL
from checker.lang.plain import is_frozendict
from checker.lang.types import (
    NOTHING,
    BagType,
    BoolType,
    FiniteType,
    IntType,
    SeqType,
    SetType,
    TupleType,
    UnionType,
)

_INTEGER_OPERATORS = {
    ast.Add: "+",
    ast.Sub: "-",
    ast.Mult: "*",
    ast.FloorDiv: "//",
    ast.Mod: "%",
    ast.Pow: "**",
}
_SET_OPERATORS: dict[type[ast.operator], str] = {
    ast.BitOr: "|",
    ast.BitAnd: "&",
    ast.Sub: "-",
    ast.BitXor: "^",
}


def compile_binary(ctx: Context, node: ast.BinOp, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile a binary operation, dispatching on the operand types."""
    left = as_tuple(ctx, ctx.downcast(ctx.expr(node.left, scope, expected), scope))
    hint = (
        left.type
        if not isinstance(left.type, TupleType | IntType) and not _is_empty_literal(left)
        else expected
    )
    right = as_tuple(ctx, ctx.downcast(ctx.expr(node.right, scope, hint), scope))
    if ctx.unit.guessed:
        left, right = _assume_integer(left, right), _assume_integer(right, left)
    if is_string(left.type) and is_string(right.type) and isinstance(node.op, ast.Add):
        return strings.tabulate(ctx, [left, right], operator.add, node)
    if flavour(left.type) == flavour(right.type) == DICT and isinstance(node.op, ast.BitOr):
        return with_dict_class(dicts.merge(ctx, left, right, node), is_frozen=is_frozendict(left.type))
    if isinstance(node.op, ast.Mult):
        for sequence, times in ((left, right), (right, left)):
            if isinstance(sequence.type, SeqType | TupleType) and isinstance(times.type, IntType):
                return _repeat(ctx, node, sequence, times)
    for classes, operation in _OPERATIONS:
        if isinstance(left.type, classes) and isinstance(right.type, classes):
            result = operation(ctx, node, left, right, scope)
            if result is not None:
                return result
    if NOTHING in (left.type, right.type):
        return left if left.type == NOTHING else right
    raise subset_error(
        "subset/operator",
        f"`{_symbol(node.op)}` between `{left.type}` and `{right.type}` is outside the supported Python subset",
        "The supported operators are `+ - * // % **` for integers, `| & - ^` for sets, `+ *` for sequences, `+ -` for bags.",
        _advice(node.op, left.type),
        ctx.at(node),
    )


def _assume_integer(value: Expr, other: Expr) -> Expr:
    """Downcast a union, such as the type inferred for `Any`, to its integer if the other operand is an integer."""
    if isinstance(value.type, UnionType) and isinstance(other.type, IntType):
        for option in value.type.options:
            if isinstance(option, IntType):
                return As(value, type=option, at=value.at)
    return value


def _is_empty_literal(value: Expr) -> bool:
    """True for an empty literal, whose type gives no hint about the item type."""
    return isinstance(value, Literal) and value.value in (frozenset(), ())


def _symbol(op: ast.operator) -> str:
    return ast.unparse(ast.BinOp(ast.Name("x"), op, ast.Name("x"))).split()[1]


def _advice(op: ast.operator, left: FiniteType) -> str:
    if isinstance(op, ast.Div):
        return "Write `//`, which rounds down: the language has no fractions."
    if isinstance(left, BoolType):
        return "Write `and`, `or`, or `!=` between bools."
    if isinstance(left, UnionType):
        return "Narrow the union first, with `is not None` or isinstance."
    return f"See {MANUAL}/python-subset.md for the supported operations."


def _arithmetic(ctx: Context, node: ast.BinOp, left: Expr, right: Expr, scope: Scope) -> Expr | None:
    symbol: Any = _INTEGER_OPERATORS.get(type(node.op))
    logical = isinstance(left.type, BoolType) and isinstance(right.type, BoolType)
    if symbol is None or (logical and symbol not in ("+", "-", "*")):
        return None
    first, second = ctx.as_integer(left, scope, node.left), ctx.as_integer(right, scope, node.right)
    return Arithmetic(symbol, first, second, type=INT, at=ctx.at(node))


def _sets(ctx: Context, node: ast.BinOp, left: Expr, right: Expr, scope: Scope) -> Expr | None:
    symbol: Any = _SET_OPERATORS.get(type(node.op))
    if symbol is None:
        return None
    result = build_set_operation(ctx, symbol, left, right, node)
    has_view = VIEW in (flavour(left.type), flavour(right.type))
    return evolve(result, type=with_flavour(result.type, MUTABLE)) if has_view else result


def build_set_operation(ctx: Context, symbol: Any, left: Expr, right: Expr, node: Any) -> Expr:
    """Build a set operation. An intersection or difference keeps the type of the left operand."""
    check_comparable(left.type, right.type, ctx.at(node))
    ctx.note_comparison(left.type, right.type, node)
    if symbol in ("-", "&"):
        fits = (
            left.type.fault(right.value) is None
            if isinstance(right, Literal)
            else covers(left.type, right.type)
        )
        is_removal = symbol == "-" and isinstance(right, MakeSet)  # its members are never stored
        if is_subtype(right.type, left.type) and (fits or is_removal):
            return SetOperation(symbol, left, build.coerce(right, left.type), type=left.type, at=ctx.at(node))
        return ctx.share(right, "others", lambda reference: _filter_set(ctx, symbol, left, reference, node))
    first, second = unify_operands(ctx, left, right, node)
    type_ = with_flavour(first.type, flavour(left.type))
    return SetOperation(symbol, first, second, type=type_, at=ctx.at(node))


def _filter_set(ctx: Context, symbol: str, left: Expr, right: Expr, node: Any) -> Expr:
    """Build an intersection or difference of differently typed sets by filtering the left one."""
    assert isinstance(left.type, SetType)
    element = Local(ctx.names.fresh("member"), type=left.type.item, at=ctx.at(node))
    test = build_membership(ctx, element, right, Scope({}), node)
    test = test if symbol == "&" else build.negation(test, ctx.at(node))
    return Comprehension((For(element.name, left), Where(test)), element, type=left.type, at=ctx.at(node))


def _sequences(ctx: Context, node: ast.BinOp, left: Expr, right: Expr, scope: Scope) -> Expr | None:
    return concatenate(ctx, [left, right], node) if isinstance(node.op, ast.Add) else None


def concatenate(ctx: Context, parts: list[Expr], node: Any) -> Expr:
    """Concatenate tuples or sequences. The result is a fixed-length tuple if all the parts are."""
    at = ctx.at(node)
    if all(isinstance(part, MakeTuple) or isinstance(part.type, TupleType) for part in parts):

        def build_tuple(done: list[Expr], remaining: list[Expr]) -> Expr:
            if not remaining:
                type_ = TupleType(tuple(value.type for value in done))
                return MakeTuple(tuple(done), type=type_, at=at)
            part, *others = remaining

            def append_items(value: Expr) -> Expr:
                assert isinstance(value.type, TupleType)
                values = [build.tuple_item(value, index) for index in range(len(value.type.items))]
                return build_tuple([*done, *values], others)

            return (
                append_items(part) if isinstance(part, MakeTuple) else ctx.share(part, "part", append_items)
            )

        return build_tuple([], parts)
    sequences = [as_sequence(part) for part in parts]
    if isinstance(node, ast.BinOp) and {flavour(part.type) for part in sequences} != {MUTABLE}:
        for part in sequences:
            require_flavour(part.type, at, UNORDERED)
    items = [part.type.item for part in sequences if isinstance(part.type, SeqType)]
    limits = {part.type.limit for part in sequences if isinstance(part.type, SeqType)}
    type_ = SeqType(ctx.join(items, at), limits.pop() if len(limits) == 1 else None)
    result_type = next((p.type for p in sequences if p.type == type_ and flavour(p.type) == PLAIN), type_)
    if isinstance(node, ast.BinOp) and any(flavour(part.type) == MUTABLE for part in sequences):
        result_type = evolve(type_, text=MUTABLE)
    if changeable_classes(type_.item):
        result_type = evolve(result_type, item=type_.item)
    marked = with_flavour(result_type, flavour(result_type), strongest_mark(*(p.type for p in sequences)))
    return Concat(tuple(build.coerce(part, marked) for part in sequences), type=marked, at=at)


_MAX_UNROLLED = 16
"""The maximum repeat count for which `tuple * n` is unrolled to a fixed-length tuple."""


def _repeat(ctx: Context, node: ast.BinOp, operand: Expr, times: Expr) -> Expr:
    """Compile `(x,) * n`. The result is a fixed-length tuple if `n` is a small literal."""
    at = ctx.at(node)
    require_flavour(operand.type, at, MUTABLE)
    if (
        isinstance(times, Literal)
        and isinstance(operand.type, TupleType)
        and 0 < times.value <= _MAX_UNROLLED
    ):
        return ctx.share(operand, "part", lambda part: concatenate(ctx, [part] * times.value, node))
    repetitions = Range(build.number(0), times, type=SeqType(INT, None), at=at)

    def repeat(sequence: Expr) -> Expr:
        assert isinstance(sequence.type, SeqType)
        element = Local(ctx.names.fresh("item"), type=sequence.type.item, at=at)
        qualifiers = (For(ctx.names.fresh("turn"), repetitions), For(element.name, sequence))
        type_ = SeqType(element.type, None, flavour(sequence.type) + disorder(sequence.type))
        return Comprehension(qualifiers, element, type=type_, at=at)

    return ctx.share(as_sequence(operand), "part", repeat)


def _bags(ctx: Context, node: ast.BinOp, left: Expr, right: Expr, scope: Scope) -> Expr | None:
    symbol: Any = {ast.Add: "+", ast.Sub: "-"}.get(type(node.op))
    if symbol is None:
        return None
    first, second = unify_operands(ctx, left, right, node)
    return BagOperation(symbol, first, second, type=first.type, at=ctx.at(node))


Operation = Callable[[Context, ast.BinOp, Expr, Expr, Scope], Expr | None]

_OPERATIONS: list[tuple[Any, Operation]] = [
    (IntType | BoolType, _arithmetic),
    (SetType, _sets),
    (SeqType | TupleType, _sequences),
    (BagType, _bags),
]


def compile_unary(ctx: Context, node: ast.UnaryOp, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile `not`, unary `+` or unary `-`."""
    if isinstance(node.op, ast.Not):
        return compile_condition(ctx, node, scope).value
    if isinstance(node.op, ast.Invert):
        raise subset_error("subset/operator", "`~` is outside the supported Python subset", "The spec language has no bitwise operations on integers.",
                      "Write `not` for bools, `-` for numbers.", ctx.at(node))  # fmt: skip
    value = ctx.integer(node.operand, scope)
    if isinstance(node.op, ast.UAdd):
        return value
    if isinstance(value, Literal):
        return build.number(-value.value, ctx.at(node))
    return Arithmetic("-", build.number(0), value, type=INT, at=ctx.at(node))
