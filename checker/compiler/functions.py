"""Compiles the spec's own functions and methods, and the calls to them.

Functions are monomorphised: each is compiled once per combination of parameter types. A parameter has its
declared type, or the type of the argument if it has no usable annotation.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Mapping
from typing import Any

from attrs import frozen

from checker.compiler.blocks import Flow, compile_block, compile_return_value
from checker.compiler.context import Context
from checker.compiler.errors import not_understood_error, subset_error, unknown_field
from checker.compiler.flavours import DICT, REITERABLE, require_flavour
from checker.compiler.ir.nodes import INT, Call, Expr, Local, Stuck
from checker.compiler.ir.program import Function, Variable
from checker.compiler.records import CallArguments
from checker.compiler.scope import SELF, Binding, Scope, Self
from checker.compiler.sources import MISSING, Source
from checker.compiler.unit import Unit
from checker.lang import source as locations
from checker.lang.errors import InternalError, Location, QuorateError
from checker.lang.extensions import is_larger_record
from checker.lang.hints import Place
from checker.lang.introspection import signature
from checker.lang.types import NOTHING, FiniteType, IntType


@frozen
class Callee:
    """The target of a call: the function's source and, for a bound method, the value of `self`."""

    source: Source
    receiver: Binding | None = None


def call_method(
    ctx: Context, name: str, node: ast.expr, scope: Scope, after: type[Any] | None = None
) -> Expr:
    """Compile a call of a model method, following Python's method resolution order.

    For a `super()` call, `after` is the calling class, and the lookup starts at the next class.
    """
    mro = type(ctx.unit.model).__mro__
    if after is not None:
        mro = mro[mro.index(after) + 1 :]
    for owner in mro:
        member = vars(owner).get(name, MISSING)
        if member is MISSING:
            continue
        receiver: Binding | None = SELF
        if isinstance(member, staticmethod):
            member, receiver = member.__func__, None
        elif isinstance(member, property):
            member = member.fget
        elif isinstance(member, classmethod):
            raise subset_error("subset/call", f"`{name}` is a class method", "The compiler does not support class methods on a model.",
                          "Remove @classmethod.", ctx.at(node))  # fmt: skip
        return _compile_call(ctx, Callee(ctx.unit.source(member, owner, ctx.at(node)), receiver), node, scope)
    candidates = [n for n in dir(type(ctx.unit.model)) if not n.startswith("_")]
    raise unknown_field(name, type(ctx.unit.model).__name__, candidates, ctx.at(node))


def call_record(ctx: Context, record: Expr, function: Any, node: ast.expr, scope: Scope) -> Expr:
    """Compile a call of a record's method or property."""
    owner = getattr(record.type, "cls", None)
    return _compile_call(ctx, Callee(ctx.unit.source(function, owner, ctx.at(node)), record), node, scope)


def call_function(ctx: Context, function: Callable[..., Any], node: ast.expr, scope: Scope) -> Expr:
    """Compile a call of a plain function."""
    return _compile_call(ctx, Callee(ctx.unit.source(function, None, ctx.at(node))), node, scope)


def _compile_call(ctx: Context, target: Callee, node: ast.expr, scope: Scope) -> Expr:
    """Compile a call of `target` with the arguments at the call site `node`."""
    arguments = CallArguments.of(ctx, node) if isinstance(node, ast.Call) else CallArguments((), {})
    return _build_call(ctx, target, _bind_arguments(ctx, target, arguments, node, scope), node)


def call_values(ctx: Context, target: Callee, values: list[Binding]) -> Expr:
    """Build a call from already compiled arguments, coercing each to its parameter's declared type."""
    node = target.source.node
    positional = [parameter.arg for parameter in (*node.args.posonlyargs, *node.args.args)]
    arguments: dict[str, Binding] = {}
    for name, value in zip(positional, values, strict=True):
        type_ = None if isinstance(value, Self) else declared_type(ctx.unit, target.source, name)
        arguments[name] = value
        if isinstance(value, Expr) and type_ is not None:
            arguments[name] = ctx.coerce(value, Scope({}), type_, value.at)
    return _build_call(ctx, target, arguments, node)


def _build_call(ctx: Context, target: Callee, arguments: dict[str, Binding], node: Any) -> Expr:
    values = [value for value in arguments.values() if isinstance(value, Expr)]
    if any(ctx.unit.types.is_empty(value.type) for value in values):
        return Stuck("an argument of this call has no possible value", type=NOTHING, at=ctx.at(node))
    function = specialise(ctx.unit, target.source, arguments, ctx.at(node))
    return Call(function.name, tuple(values), type=function.body.type, at=ctx.at(node))


def _bind_arguments(
    ctx: Context, target: Callee, supplied: CallArguments, node: ast.expr, scope: Scope
) -> dict[str, Binding]:
    """Match a call's arguments to the parameters, and compile each at its declared type."""
    positional, keyword_only, defaults = _parameters(ctx, target.source, node)
    arguments: dict[str, Binding] = {}
    if target.receiver is not None and positional:
        arguments[positional[0]] = target.receiver
        positional = positional[1:]
    if len(supplied.positional) > len(positional):
        raise _argument_error(
            ctx, target, f"takes {len(positional)} arguments, but {len(supplied.positional)} were given", node
        )
    nodes = dict(zip(positional, supplied.positional, strict=False))
    for name, value in supplied.keywords.items():
        if name not in (*positional, *keyword_only):
            raise _argument_error(ctx, target, f"has no parameter `{name}`", value)
        nodes[name] = value
    for name in (*positional, *keyword_only):
        if name in nodes:
            arguments[name] = _argument(ctx, target, name, nodes[name], scope)
        elif name in defaults:
            arguments[name] = ctx.literal(defaults[name], node)
        else:
            raise _argument_error(ctx, target, f"is missing an argument for `{name}`", node)
    return arguments


def _parameters(ctx: Context, source: Source, node: ast.expr) -> tuple[list[str], list[str], dict[str, Any]]:
    """Return a function's positional parameter names, keyword-only parameter names and defaults."""
    positional: list[str] = []
    keyword_only: list[str] = []
    defaults: dict[str, Any] = {}
    for parameter in signature(source.function).parameters.values():
        if parameter.kind in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD):
            raise subset_error(
                "subset/arguments",
                f"`{source.title}` takes any number of arguments",
                "Each parameter of a function has one type.",
                "Pass a tuple or a frozenset.",
                ctx.at(node),
            )
        (keyword_only if parameter.kind is parameter.KEYWORD_ONLY else positional).append(parameter.name)
        if parameter.default is not parameter.empty:
            defaults[parameter.name] = parameter.default
    return positional, keyword_only, defaults


def _argument(ctx: Context, target: Callee, name: str, node: ast.expr, scope: Scope) -> Binding:
    if ctx.is_model(node, scope):
        return SELF
    type_ = declared_type(ctx.unit, target.source, name)
    if type_ is None:
        value = scope.narrow(ctx.expr(node, scope))
        require_flavour(
            value.type, ctx.at(node), *REITERABLE, DICT
        )  # an iterator could be exhausted by its first use
        return value
    if isinstance(type_, IntType):
        return ctx.compile_as(node, scope, INT)
    return ctx.compile_as(node, scope, type_)


def declared_type(unit: Unit, source: Source, name: str) -> FiniteType | None:
    """Return the declared type of a parameter (or of the result, for "return"), or None if it must be inferred."""
    hints = unit.hints(source)
    if name not in hints:
        return None
    what = "the result" if name == "return" else f"parameter `{name}`"
    place = Place(f"{what} of `{source.title}`", lambda: _annotation_location(source, name))
    if is_larger_record(hints[name], source.given.get(hints[name])):
        return None  # may still be the base record, as when an override calls the inherited `boot`
    resolved = unit.types.of_hint(hints[name], source.given, place)
    return INT if isinstance(resolved, IntType) else resolved


def _annotation_location(source: Source, name: str) -> Any:
    return (
        locations.at_returns(source.function)
        if name == "return"
        else locations.at_parameter(source.function, name)
    )


def _argument_error(ctx: Context, target: Callee, what: str, node: ast.expr) -> Exception:
    return subset_error(
        "subset/arguments",
        f"`{target.source.title}` {what}",
        "A call must pass exactly one argument for each parameter.",
        f"It is defined as def {target.source.function.__name__}{signature(target.source.function)}.",
        ctx.at(node),
    )


# -- specialisation --------------------------------------------------------------------------------


def specialise(unit: Unit, source: Source, arguments: Mapping[str, Binding], at: Location | None) -> Function:
    """Return the specialisation of a function for these argument types, compiling it on first use."""
    types = {
        name: unit.types.intern(INT if isinstance(value.type, IntType) else value.type)
        for name, value in arguments.items()
        if not isinstance(value, Self)
    }
    key = (source.function, source.owner, tuple((name, id(type_)) for name, type_ in types.items()))
    if key not in unit.instances:
        if any(other == key for other, _ in unit.in_progress):
            raise _recursion_error(source, [caller for _, caller in unit.in_progress], at)
        unit.in_progress.append((key, source))
        unit.instances[key] = _compile_function(unit, source, arguments, types)
        unit.in_progress.pop()
    return unit.instances[key]


def _compile_function(
    unit: Unit, source: Source, arguments: Mapping[str, Binding], types: Mapping[str, FiniteType]
) -> Function:
    ctx = Context(unit, source, declared_type(unit, source, "return"))
    names: dict[str, Binding] = {}
    parameters = []
    for name, value in arguments.items():
        if isinstance(value, Self):
            names[name] = value
            continue
        variable = Variable(ctx.names.fresh(name), types[name])
        parameters.append(variable)
        names[name] = Local(variable.name, type=variable.type)
    at = locations.at_function(source.function)
    value = unit.finish_body(
        compile_function_body(ctx, Scope(names), at), [parameter.name for parameter in parameters]
    )
    name = unit.fresh_name(source.function.__name__.strip("_<>") or "function", source.owner)
    doc = (ast.get_docstring(source.node) or "").partition("\n")[0]
    function = Function(name, tuple(parameters), value, source.title, doc, at)
    unit.functions.append(function)
    return function


def compile_function_body(ctx: Context, scope: Scope, at: Location | None) -> Expr:
    """Compile the entire body of a function to one expression."""
    flow = Flow(lambda scope: compile_return_value(ctx, scope, None), lambda scope, value: value)
    try:
        result = compile_block(ctx, ctx.source.node.body, scope, flow)
    except RecursionError:
        raise subset_error(
            "subset/too-long",
            f"`{ctx.source.title}` is too long or too deeply nested",
            "The compiler recurses once per statement, and reached Python's recursion limit.",
            "Split it into several functions.",
            at,
        ) from None  # the traceback would be huge and useless
    except (QuorateError, InternalError):
        raise
    except Exception as error:  # a compiler bug must not prevent the fallback to CPython
        raise not_understood_error(f"`{ctx.source.title}`", at) from error
    return result if ctx.result is None else ctx.coerce(result, scope, ctx.result, at)


def _recursion_error(source: Source, stack: list[Source], at: Location | None) -> Exception:
    chain = " calls ".join(f"`{caller.title}`" for caller in [*stack[stack.index(source) :], source])
    return subset_error(
        "subset/recursion",
        f"`{source.title}` calls itself",
        f"{chain}. The depth of a recursion cannot be bounded at compile time.",
        "Use a `for` loop over a sufficiently long range.",
        at,
    )
