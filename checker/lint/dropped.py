"""Finds statements that discard their result, which is a mistake because values never change in place.

A list, a set or a dict does change, so its methods are left alone, and so is everything whose type is not known.
"""

from __future__ import annotations

import ast
import builtins
from collections.abc import Iterable, Iterator
from enum import Enum
from types import FunctionType
from typing import Any

import attrs

from checker.frontend.inference.expressions import infer
from checker.frontend.inference.hints import Uncalled, class_of, options
from checker.frontend.inference.members import returned
from checker.frontend.inference.scope import Names
from checker.frontend.references import MISSING
from checker.lang import collections, records, source
from checker.lang.errors import Severity
from checker.lang.model import Universe
from checker.lang.values import Bag, Map, Sort
from checker.lint.finding import Finding, shown

_MAKERS = {
    attrs.evolve, records.evolve, records.extend, collections.subsets, collections.majorities, collections.maps,
    Map, Map.fill, Bag, Bag.of_counts,
}  # fmt: skip
"""Functions of the language: all that they do is to give a value."""

_ASKERS = {
    getattr(builtins, name)
    for name in (
        "abs",
        "all",
        "any",
        "bool",
        "frozenset",
        "int",
        "len",
        "max",
        "min",
        "range",
        "sorted",
        "sum",
        "tuple",
    )
}
"""Functions of Python that change nothing; somebody may call one to see whether it raises."""

_IMMUTABLE = (Map, Bag, frozenset, tuple, int, str, bytes, Enum, Sort, type(None))


def dropped(node: ast.Expr, names: Names) -> Iterator[Finding]:
    """What is wrong with an expression that is a statement."""
    value = node.value
    if isinstance(value, ast.Constant | ast.Yield | ast.YieldFrom | ast.Await) or not _idle(value, names):
        return
    call = next(
        (part for part in ast.walk(value) if isinstance(part, ast.Call) and _makes(part, names)), None
    )
    if call is not None:
        why = "Values never change in place: this gives another one, and nobody keeps it."
        yield Finding(
            value,
            "dropped",
            f"the result of {shown(value)} is dropped",
            why,
            _kept(value, call),
            Severity.ERROR,
        )
    elif isinstance(value, ast.Compare) and isinstance(value.ops[0], ast.Eq):
        left, right = ast.unparse(value.left), ast.unparse(value.comparators[0])
        instead = f"Write {left} = {right}."
        if isinstance(value.left, ast.Attribute):
            instead = f"Write return evolve({ast.unparse(value.left.value)}, {value.left.attr}={right})."
        yield Finding(
            value,
            "comparison",
            f"{shown(value)} compares, and drops the answer",
            "It changes nothing.",
            instead,
            Severity.ERROR,
        )
    elif isinstance(value, ast.Compare | ast.BinOp | ast.BoolOp | ast.UnaryOp):
        why = "Values never change in place: this gives another one, and nobody keeps it."
        yield Finding(
            value,
            "dropped",
            f"the result of {shown(value)} is dropped",
            why,
            _kept(value, value),
            Severity.ERROR,
        )
    else:
        called = infer(value, names) is Uncalled
        instead = (
            f"Write {ast.unparse(value)}(...) to call it." if called else "Leave it out, or use its value."
        )
        yield Finding(
            value,
            "no-effect",
            f"{shown(value)} does nothing as a statement",
            "Nobody looks at its value.",
            instead,
        )


def _kept(value: ast.expr, call: ast.expr) -> str:
    """How to keep a result: return it, or give it the name that it was made from."""
    base: ast.expr = value
    if isinstance(value, ast.BinOp):
        base = value.left
    elif isinstance(call, ast.Call):
        method = isinstance(call.func, ast.Attribute) and _is_method(call)
        base = call.func.value if method else call.args[0] if call.args else call  # type: ignore[attr-defined]
    text = ast.unparse(value)
    if isinstance(base, ast.Attribute):
        change = f"evolve({ast.unparse(base.value)}, {base.attr}={text})"
        return f"Write return {change}."
    if isinstance(base, ast.Name):
        return f"Write return {text}, or {base.id} = {text} to go on with it."
    return f"Write return {text}, or give it a name."


def _is_method(call: ast.Call) -> bool:
    """Whether a call is one of a value's method, not of `attrs.evolve` or `Map.fill`."""
    function = call.func
    return isinstance(function, ast.Attribute) and function.attr not in ("evolve", "fill", "of_counts")


def _idle(node: ast.AST, names: Names) -> bool:
    """Whether evaluating an expression surely changes nothing."""
    if isinstance(node, ast.Await | ast.Yield | ast.YieldFrom | ast.NamedExpr):
        return False
    if isinstance(node, ast.Call) and not _makes(node, names) and not _asks(node, names):
        return False
    if isinstance(node, ast.BinOp) and options(infer(node.left, names)) is None:
        return False  # an operator of some class that does more than it says
    if isinstance(node, ast.Lambda):
        return True
    return all(_idle(part, names) for part in ast.iter_child_nodes(node))


def _makes(node: ast.Call, names: Names) -> bool:
    """Whether a call does nothing but give a value of the language."""
    found = names.static(node.func)
    if found is not MISSING:
        return _among(found, _MAKERS) or (isinstance(found, type) and _is_record(found))
    if not isinstance(node.func, ast.Attribute):
        return False
    kinds = options(infer(node.func.value, names))
    if not kinds or set(kinds) == {type(None)}:
        return False
    return all(_gives(class_of(kind), node.func.attr) for kind in kinds)


def _asks(node: ast.Call, names: Names) -> bool:
    return _among(names.static(node.func), _ASKERS)


def _among(found: Any, known: Iterable[Any]) -> bool:
    return any(found is one or found == one for one in known) if callable(found) else False


def _gives(cls: type[Any], name: str) -> bool:
    """Whether a method of a class only gives a value: a built-in one of an immutable value."""
    own = isinstance(getattr(cls, name, None), FunctionType)
    if not hasattr(cls, name):
        return False  # `add` of a frozenset: Python raises, and the error says what to write
    return cls in (Map, Bag) or (issubclass(cls, _IMMUTABLE) and not own)


def _is_record(cls: type[Any]) -> bool:
    """Whether making an object of a class does no more than to keep its fields."""
    if not attrs.has(cls) or issubclass(cls, Universe) or hasattr(cls, "__attrs_post_init__"):
        return False
    return all(field.validator is None and field.converter is None for field in attrs.fields(cls))


# -- helpers whose result is dropped --------------------------------------------------------------


def helped(node: ast.Expr, names: Names) -> Iterator[Finding]:
    """A call of the spec's own function, which gives a value and does nothing else."""
    call = node.value
    if not isinstance(call, ast.Call):
        return
    function = names.static(call.func)
    cls: type[Any] | None = None
    if function is MISSING and isinstance(call.func, ast.Attribute):
        kinds = options(infer(call.func.value, names)) or ()
        cls = class_of(kinds[0]) if len(kinds) == 1 else None
        function = getattr(cls, call.func.attr, None)
    if not isinstance(function, FunctionType) or not _is_value(returned(function, cls)):
        return
    found = source.function_node(function)
    if found is None or any(_may_matter(part) for part in ast.walk(found[1])):
        return
    why = f"`{function.__name__}` changes nothing; it gives a value, and nobody keeps it."
    yield Finding(
        call, "dropped", f"the result of {shown(call)} is dropped", why, f"Write return {ast.unparse(call)}."
    )


def _may_matter(node: ast.AST) -> bool:
    """Whether a statement may be a reason to call a function whose result nobody wants."""
    if isinstance(node, ast.Expr):
        return not isinstance(node.value, ast.Constant)
    return isinstance(node, ast.Raise | ast.Assert | ast.Global | ast.Nonlocal | ast.Yield)


def _is_value(hint: Any) -> bool:
    """Whether a declared result is a value of the language, or None."""
    kinds = [class_of(option) for option in options(hint) or ()]
    return any(kind is not type(None) for kind in kinds) and all(
        issubclass(kind, _IMMUTABLE) or _is_record(kind) for kind in kinds
    )


def gives_a_generator(node: ast.FunctionDef) -> Iterator[Finding]:
    """`yield` in an action or a property: calling it does nothing but to make a generator."""
    found = next((part for part in ast.walk(node) if isinstance(part, ast.Yield | ast.YieldFrom)), None)
    if found is not None:
        why = f"Nothing in `{node.name}` runs when it is called: Python gives a generator."
        instead = "Write return; for several successors, let a parameter of the action choose."
        yield Finding(found, "generator", f"{shown(found)} is no result", why, instead, Severity.ERROR)


# -- the end of a function ------------------------------------------------------------------------


def lost_at_end(node: ast.FunctionDef, names: Names) -> Iterator[Finding]:
    """Values that a function computes last, before it ends without `return`."""
    found = list(_lost(node.body, names, node.name))
    if found and not _closes_over(node):
        yield from found


def _closes_over(node: ast.FunctionDef) -> bool:
    """Whether a function inside reads the locals, or names are those of somebody else."""
    inner = (ast.FunctionDef, ast.Lambda, ast.Global, ast.Nonlocal)
    return any(isinstance(part, inner) for part in ast.walk(node) if part is not node)


def _lost(body: list[ast.stmt], names: Names, function: str) -> Iterator[Finding]:
    match body[-1]:
        case ast.If(body=then, orelse=other):
            yield from _lost(then, names, function)
            if other:
                yield from _lost(other, names, function)
        case ast.Match(cases=cases):
            for case in cases:
                yield from _lost(case.body, names, function)
        case ast.For(body=inner) as last if not any(isinstance(part, ast.Return) for part in ast.walk(last)):
            yield from _lost(inner, names, function)
        case ast.Assign(targets=[ast.Name(id=name)], value=value) as last if not name.startswith("_"):
            made = isinstance(value, ast.Call) and _makes(value, names)
            why = f"`{function}` ends without `return`, so it gives None."
            what = f"what `{name}` is at the end is dropped"
            yield Finding(
                last,
                "dropped",
                what,
                why,
                f"Write return {name} after it.",
                Severity.ERROR if made else Severity.WARNING,
            )
