"""Calls of the spec's own functions, methods of the model, and methods of records.

Each function is compiled once for each choice of types that it is called with: those that it declares,
and those of the arguments where it declares none.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Mapping
from typing import Any

from attrs import frozen

from checker.compiler.body import Body
from checker.compiler.faults import not_understood, outside, unknown_field
from checker.compiler.flavours import DICT, SEVERAL_TIMES, require
from checker.compiler.flow import Flow, block, returned
from checker.compiler.ir.nodes import INT, Call, Expr, Local, Stuck
from checker.compiler.ir.program import Function, Variable
from checker.compiler.records import Given
from checker.compiler.scope import SELF, Bound, Scope, Self
from checker.compiler.sources import MISSING, Source
from checker.compiler.unit import Unit
from checker.lang import source as locations
from checker.lang.errors import InternalError, Location, QuorateError
from checker.lang.extensions import is_larger_record
from checker.lang.hints import Place
from checker.lang.introspection import signature
from checker.lang.types import NOTHING, FiniteType, IntType


@frozen
class Target:
    """What is called: a function, where it stands, and what its first parameter is, if that is given."""

    source: Source
    me: Bound | None = None


def call_method(body: Body, name: str, node: ast.expr, scope: Scope, after: type[Any] | None = None) -> Expr:
    """A method of the model, the one that Python finds; after a class, for `super()`."""
    order = type(body.unit.model).__mro__
    if after is not None:
        order = order[order.index(after) + 1 :]
    for owner in order:
        found = vars(owner).get(name, MISSING)
        if found is MISSING:
            continue
        me: Bound | None = SELF
        if isinstance(found, staticmethod):
            found, me = found.__func__, None
        elif isinstance(found, property):
            found = found.fget
        elif isinstance(found, classmethod):
            raise outside("subset/call", f"`{name}` is a class method", "A model's methods are those of an instance.",
                          "Leave out @classmethod.", body.at(node))  # fmt: skip
        return call(body, Target(body.unit.source(found, owner, body.at(node)), me), node, scope)
    known = [n for n in dir(type(body.unit.model)) if not n.startswith("_")]
    raise unknown_field(name, type(body.unit.model).__name__, known, body.at(node))


def call_record(body: Body, record: Expr, function: Any, node: ast.expr, scope: Scope) -> Expr:
    """A method or property of a record."""
    owner = getattr(record.type, "cls", None)
    return call(body, Target(body.unit.source(function, owner, body.at(node)), record), node, scope)


def call_function(body: Body, function: Callable[..., Any], node: ast.expr, scope: Scope) -> Expr:
    """A plain function."""
    return call(body, Target(body.unit.source(function, None, body.at(node))), node, scope)


def call(body: Body, target: Target, node: ast.expr, scope: Scope) -> Expr:
    """A call with the arguments that stand at its place."""
    given = Given.of(body, node) if isinstance(node, ast.Call) else Given((), {})
    return _called(body, target, _arguments(body, target, given, node, scope), node)


def call_values(body: Body, target: Target, values: list[Bound]) -> Expr:
    """A call with arguments that are compiled already, at the types that parameters declare."""
    node = target.source.node
    places = [one.arg for one in (*node.args.posonlyargs, *node.args.args)]
    arguments: dict[str, Bound] = {}
    for name, value in zip(places, values, strict=True):
        kind = None if isinstance(value, Self) else declared(body.unit, target.source, name)
        arguments[name] = value
        if isinstance(value, Expr) and kind is not None:
            arguments[name] = body.fitted(value, Scope({}), kind, value.at)
    return _called(body, target, arguments, node)


def _called(body: Body, target: Target, arguments: dict[str, Bound], node: Any) -> Expr:
    values = [value for value in arguments.values() if isinstance(value, Expr)]
    if any(body.unit.kinds.empty(value.type) for value in values):
        return Stuck("there is no such value", type=NOTHING, at=body.at(node))
    function = instance(body.unit, target.source, arguments, body.at(node))
    return Call(function.name, tuple(values), type=function.body.type, at=body.at(node))


def _arguments(body: Body, target: Target, given: Given, node: ast.expr, scope: Scope) -> dict[str, Bound]:
    """What each parameter gets, at the type that it declares."""
    places, names, defaults = _parameters(body, target.source, node)
    found: dict[str, Bound] = {}
    if target.me is not None and places:
        found[places[0]] = target.me
        places = places[1:]
    if len(given.places) > len(places):
        raise _wrong(body, target, f"takes {len(places)} arguments, and {len(given.places)} are given", node)
    written = dict(zip(places, given.places, strict=False))
    for name, value in given.names.items():
        if name not in (*places, *names):
            raise _wrong(body, target, f"has no parameter `{name}`", value)
        written[name] = value
    for name in (*places, *names):
        if name in written:
            found[name] = _argument(body, target, name, written[name], scope)
        elif name in defaults:
            found[name] = body.literal(defaults[name], node)
        else:
            raise _wrong(body, target, f"gets no value for `{name}`", node)
    return found


def _parameters(body: Body, source: Source, node: ast.expr) -> tuple[list[str], list[str], dict[str, Any]]:
    """The names of parameters that are given by place and by name alone, and the defaults."""
    places: list[str] = []
    names: list[str] = []
    defaults: dict[str, Any] = {}
    for parameter in signature(source.function).parameters.values():
        if parameter.kind in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD):
            raise outside(
                "subset/arguments",
                f"`{source.title}` takes any number of arguments",
                "Each parameter of a function has one type.",
                "Pass a tuple or a frozenset.",
                body.at(node),
            )
        (names if parameter.kind is parameter.KEYWORD_ONLY else places).append(parameter.name)
        if parameter.default is not parameter.empty:
            defaults[parameter.name] = parameter.default
    return places, names, defaults


def _argument(body: Body, target: Target, name: str, node: ast.expr, scope: Scope) -> Bound:
    if body.is_model(node, scope):
        return SELF
    kind = declared(body.unit, target.source, name)
    if kind is None:
        value = scope.view(body.expr(node, scope))
        require(value.type, body.at(node), *SEVERAL_TIMES, DICT)  # an iterator would be used up
        return value
    if isinstance(kind, IntType):
        return body.fit(node, scope, INT)
    return body.fit(node, scope, kind)


def declared(unit: Unit, source: Source, name: str) -> FiniteType | None:
    """The type that a function declares for a parameter, or for its result ("return")."""
    hints = unit.hints(source)
    if name not in hints:
        return None
    what = "the result" if name == "return" else f"parameter `{name}`"
    place = Place(f"{what} of `{source.title}`", lambda: _where(source, name))
    if is_larger_record(hints[name], source.given.get(hints[name])):
        return None  # it may still be the smaller one, as what `boot` returns to an overriding method
    found = unit.kinds.of_hint(hints[name], source.given, place)
    return INT if isinstance(found, IntType) else found


def _where(source: Source, name: str) -> Any:
    return (
        locations.at_returns(source.function)
        if name == "return"
        else locations.at_parameter(source.function, name)
    )


def _wrong(body: Body, target: Target, what: str, node: ast.expr) -> Exception:
    return outside(
        "subset/arguments",
        f"`{target.source.title}` {what}",
        "A call gives each parameter one argument.",
        f"It is defined as def {target.source.function.__name__}{signature(target.source.function)}.",
        body.at(node),
    )


# -- specialisation --------------------------------------------------------------------------------


def instance(unit: Unit, source: Source, arguments: Mapping[str, Bound], at: Location | None) -> Function:
    """A function compiled for arguments of these types."""
    kinds = {
        name: unit.kinds.interned(INT if isinstance(value.type, IntType) else value.type)
        for name, value in arguments.items()
        if not isinstance(value, Self)
    }
    key = (source.function, source.owner, tuple((name, id(kind)) for name, kind in kinds.items()))
    if key not in unit.instances:
        if any(other == key for other, _ in unit.in_progress):
            raise _recursion(source, [one for _, one in unit.in_progress], at)
        unit.in_progress.append((key, source))
        unit.instances[key] = _compiled(unit, source, arguments, kinds)
        unit.in_progress.pop()
    return unit.instances[key]


def _compiled(
    unit: Unit, source: Source, arguments: Mapping[str, Bound], kinds: Mapping[str, FiniteType]
) -> Function:
    body = Body(unit, source, declared(unit, source, "return"))
    names: dict[str, Bound] = {}
    parameters = []
    for name, value in arguments.items():
        if isinstance(value, Self):
            names[name] = value
            continue
        variable = Variable(body.names.fresh(name), kinds[name])
        parameters.append(variable)
        names[name] = Local(variable.name, type=variable.type)
    at = locations.at_function(source.function)
    value = unit.finished(whole(body, Scope(names), at), [one.name for one in parameters])
    name = unit.fresh_name(source.function.__name__.strip("_<>") or "function", source.owner)
    doc = (ast.get_docstring(source.node) or "").partition("\n")[0]
    function = Function(name, tuple(parameters), value, source.title, doc, at)
    unit.functions.append(function)
    return function


def whole(body: Body, scope: Scope, at: Location | None) -> Expr:
    """The value of a function's whole body."""
    flow = Flow(lambda scope: returned(body, scope, None), lambda scope, value: value)
    try:
        found = block(body, body.source.node.body, scope, flow)
    except RecursionError:
        raise outside(
            "subset/too-long",
            f"`{body.source.title}` is too long, or too deep",
            "Each statement is compiled inside the one before it.",
            "Split it into several functions.",
            at,
        ) from None  # a thousand frames tell nothing
    except (QuorateError, InternalError):
        raise
    except Exception as error:  # a gap in the compiler must not stop CPython
        raise not_understood(f"`{body.source.title}`", at) from error
    return found if body.result is None else body.fitted(found, scope, body.result, at)


def _recursion(source: Source, open_: list[Source], at: Location | None) -> Exception:
    chain = " calls ".join(f"`{one.title}`" for one in [*open_[open_.index(source) :], source])
    return outside(
        "subset/recursion",
        f"`{source.title}` calls itself",
        f"{chain}. How often a function calls itself cannot be bounded beforehand.",
        "Write a `for` over a range that is long enough.",
        at,
    )
