"""Compiles call expressions by dispatching on the callee."""

from __future__ import annotations

import ast
from enum import Enum
from types import FunctionType
from typing import Any, get_origin

import attrs

from checker.compiler.builtins import BUILTINS
from checker.compiler.context import Context
from checker.compiler.errors import subset_error, unknown_name
from checker.compiler.functions import call_function, call_method, call_record
from checker.compiler.ir.nodes import Every, Expr
from checker.compiler.methods import METHODS, compile_method
from checker.compiler.records import class_attribute, compile_constructor
from checker.compiler.scope import Scope
from checker.compiler.sources import MISSING, plain
from checker.lang.hints import Place
from checker.lang.model import Universe
from checker.lang.types import FiniteType, RecordType, SetType
from checker.lang.values import Sort


def compile_call(ctx: Context, node: ast.Call, scope: Scope, expected: FiniteType | None) -> Expr:
    """Compile a call of a model method, built-in, record constructor, plain function or method of a value."""
    function = node.func
    if isinstance(function, ast.Attribute) and ctx.is_model(function.value, scope):
        if function.attr == "every" and type(ctx.unit.model).every is Universe.every:
            return _every(ctx, node, scope)
        return call_method(ctx, function.attr, node, scope)
    if isinstance(function, ast.Attribute) and _is_super(function.value):
        return call_method(ctx, function.attr, node, scope, after=ctx.source.owner)
    callee = ctx.source.static(_strip_type_arguments(function), scope.names)
    if callee is not MISSING:
        return _call_static(ctx, callee, node, scope, expected)
    if isinstance(function, ast.Attribute):
        if isinstance(ctx.source.static(function.value, scope.names), type):
            raise unknown_name(ast.unparse(function), [], ctx.at(function))
        return _call_value_method(ctx, node, function, scope, expected)
    if isinstance(function, ast.Name) and scope.lookup(function.id) is None:
        ctx.resolve_name(function, scope)
    raise subset_error(
        "subset/call",
        f"`{ast.unparse(function)}` is a value, and cannot be called",
        "The function being called must be known at compile time.",
        "Call a function by its name.",
        ctx.at(function),
    )


def _is_super(node: ast.expr) -> bool:
    return isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id == "super"


def _strip_type_arguments(node: ast.expr) -> ast.expr:
    """Strip type arguments from a callee: `Packet[N, M]` becomes `Packet`."""
    return node.value if isinstance(node, ast.Subscript) else node


def _every(ctx: Context, node: ast.Call, scope: Scope) -> Expr:
    """Compile `self.every(X)`, the set of all values of a type."""
    if len(node.args) != 1 or node.keywords:
        raise subset_error("subset/arguments", "`every` takes exactly one argument, a type", "`every` returns the set of all values of a type.",
                      "Write self.every(Node).", ctx.at(node))  # fmt: skip
    place = Place(f"`every({ast.unparse(node.args[0])})`", lambda: ctx.at(node.args[0]))
    hint = ctx.source.evaluated(node.args[0])
    type_ = ctx.unit.types.of_hint(hint, ctx.source.given, place, bounded=True)
    if type_ is None:
        raise subset_error("subset/needs-type", "the type argument for this type parameter is unknown",
                      "Only the values of a concrete type can be enumerated.",
                      "Name the type.", ctx.at(node.args[0]))  # fmt: skip
    return Every(type=SetType(type_), at=ctx.at(node))


def _call_static(
    ctx: Context, callee: Any, node: ast.Call, scope: Scope, expected: FiniteType | None
) -> Expr:
    """Compile a call whose callee is a Python object known at compile time."""
    handler = BUILTINS.get(callee) if _is_hashable(callee) else None
    if handler is not None:
        return handler(ctx, node, scope, expected)
    if isinstance(callee, type) and attrs.has(callee):
        hint = ctx.source.evaluated(node.func) if isinstance(node.func, ast.Subscript) else callee
        return compile_constructor(ctx, callee, hint, node, scope, expected)
    origin = get_origin(callee)
    if isinstance(origin, type) and attrs.has(origin):
        return compile_constructor(ctx, origin, callee, node, scope, expected)
    if isinstance(callee, type) and issubclass(callee, Sort):
        raise subset_error(
            "subset/identity",
            f"this expression names a specific member of the sort `{callee.__name__}`",
            "Identities are interchangeable: a model that singles one out is not symmetric.",
            "Take the member as an action parameter, or store it in the state.",
            ctx.at(node),
        )
    is_library = str(getattr(callee, "__module__", "")).startswith("checker.lang.")
    if not is_library and (isinstance(callee, FunctionType) or plain(callee) is not None):
        return call_function(ctx, callee, node, scope)
    raise _unsupported_call(ctx, callee, node)


def _is_hashable(value: Any) -> bool:
    return getattr(type(value), "__hash__", None) is not None and not isinstance(value, tuple | frozenset)


def _unsupported_call(ctx: Context, callee: Any, node: ast.Call) -> Exception:
    name = ast.unparse(node.func)
    advice = _ADVICE.get(
        name, "Write your own function, using the constructs listed in docs/python-subset.md."
    )
    if isinstance(callee, type) and issubclass(callee, Enum):
        advice = "Name the member: Phase.WORKING."
    return subset_error(
        "subset/call",
        f"`{name}` is outside the supported Python subset",
        "The compiler supports the spec's own functions and a fixed list of Python's built-ins.",
        advice,
        ctx.at(node.func),
    )


_ADVICE = {
    "dict": "Write Map({...}).",
    "print": "Remove it: a spec has no side effects.",
    "map": "Write a comprehension: tuple(f(x) for x in xs).",
    "filter": "Write a comprehension: tuple(x for x in xs if p(x)).",
    "str": "Use an Enum: the language has no strings.",
    "getattr": "Access the field directly: record.field.",
    "hash": "Compare values with ==.",
    "iter": "Write a comprehension, or a `for`.",
    "round": "Use `//` between integers.",
    "divmod": "Write a // b and a % b.",
    "pow": "Write a ** b.",
}


def _call_value_method(
    ctx: Context, node: ast.Call, function: ast.Attribute, scope: Scope, expected: FiniteType | None
) -> Expr:
    """Compile a method call on a value, with a case split if the value is a union."""
    owner = ctx.expr(function.value, scope)
    types = scope.possible_options(owner)
    receivers = tuple(
        k for k in types if (type(k), function.attr) in METHODS or _record_method(k, function.attr)
    )
    if not receivers:
        return compile_method(ctx, owner, node, function, scope, expected)

    def call_on(option: Expr) -> Expr:
        callee = _record_method(option.type, function.attr)
        if isinstance(option.type, RecordType) and callee is not None:
            return call_record(ctx, option, callee, node, scope)
        return compile_method(ctx, option, node, function, scope, expected)

    if not hasattr(owner.type, "options"):
        return call_on(owner)
    return ctx.share(owner, "value", lambda value: ctx.split_cases(value, receivers, call_on))


def _record_method(type_: FiniteType, name: str) -> FunctionType | None:
    attribute = class_attribute(type_.cls, name) if isinstance(type_, RecordType) else None
    return attribute if isinstance(attribute, FunctionType) else None
