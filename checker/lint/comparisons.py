"""Comparisons that can only have one answer, whatever the state."""

from __future__ import annotations

import ast
from collections.abc import Iterator
from enum import Enum
from typing import Any

from checker.frontend.inference.expressions import infer
from checker.frontend.inference.hints import (
    Hint,
    Lazy,
    Named,
    Uncalled,
    View,
    class_of,
    element,
    may_be_equal,
    options,
)
from checker.frontend.inference.scope import Names
from checker.lang.values import Map, Sort
from checker.lint.finding import Finding, shown


def compared(node: ast.Compare, names: Names) -> Iterator[Finding]:
    """What is wrong with a comparison, or with one of a chain."""
    left = node.left
    for operator, right in zip(node.ops, node.comparators, strict=True):
        here = node if len(node.ops) == 1 else ast.copy_location(ast.Compare(left, [operator], [right]), left)
        if isinstance(operator, ast.In | ast.NotIn):
            yield from _member(here, left, right, names, found=isinstance(operator, ast.In))
        elif isinstance(operator, ast.Eq | ast.NotEq | ast.Is | ast.IsNot):
            yield from _equality(here, left, operator, right, names)
        left = right


def _equality(
    node: ast.Compare, left: ast.expr, operator: ast.cmpop, right: ast.expr, names: Names
) -> Iterator[Finding]:
    first, second = infer(left, names), infer(right, names)
    if _is_none(left, second) or _is_none(right, first):
        return  # one may ask for None where there is none
    same = isinstance(operator, ast.Eq | ast.Is)
    if not may_be_equal(first, second):
        answer = "false" if same else "true"
        why, instead = _reason(left, first, right, second)
        yield Finding(node, "incompatible-types", f"{shown(node)} is always {answer}", why, instead)
    elif isinstance(operator, ast.Is | ast.IsNot) and _many_objects(first) and _many_objects(second):
        yield Finding(
            node,
            "identity",
            f"{shown(node)} asks whether two values are one object",
            "Two that are equal may be two objects, so the answer depends on how they were made.",
            f"Write {'==' if same else '!='}.",
        )


def _is_none(node: ast.expr, other: Hint) -> bool:
    """Whether a value is asked for None; a function that was not called never is."""
    return isinstance(node, ast.Constant) and node.value is None and Uncalled not in _classes(other)


def _classes(hint: Hint) -> set[type[Any]]:
    return {class_of(option) for option in options(hint) or ()}


_ONE_OBJECT = (bool, type(None), Enum, Sort, Named, Uncalled)


def _many_objects(hint: Hint) -> bool:
    """Whether it is known that equal values of a type may be several objects."""
    found = _classes(hint)
    return bool(found) and not any(issubclass(cls, _ONE_OBJECT) for cls in found)


def _member(
    node: ast.Compare, left: ast.expr, right: ast.expr, names: Names, *, found: bool
) -> Iterator[Finding]:
    value, whole = infer(left, names), infer(right, names)
    item = element(whole)
    if may_be_equal(value, item):
        return
    answer = "false" if found else "true"
    if _classes(whole) == {Map}:
        why = f"`in` looks among the keys of a map, and they are {_several(item)}."
        instead = f"Write {ast.unparse(right)}.values() to look among its values."
        yield Finding(node, "incompatible-types", f"{shown(node)} is always {answer}", why, instead)
        return
    one = right.elts[0] if isinstance(right, ast.Tuple | ast.List | ast.Set) else right
    why, instead = _reason(left, value, one, item)
    yield Finding(node, "incompatible-types", f"{shown(node)} is always {answer}", why, instead)


def never_meet(node: ast.Call, names: Names) -> Iterator[Finding]:
    """`a.isdisjoint(b)` of sets that can have no member in common."""
    function = node.func
    if not isinstance(function, ast.Attribute) or function.attr != "isdisjoint" or len(node.args) != 1:
        return
    whole = infer(node.args[0], names)
    first, second = element(infer(function.value, names)), element(whole)
    if may_be_equal(first, second):
        return
    instead = "Compare values of one type."
    if _classes(whole) == {Map}:
        instead = f"A map gives its keys: write {ast.unparse(node.args[0])}.values() for its values."
    why = f"One has members {_several(first)}, the other {_several(second)}."
    yield Finding(node, "incompatible-types", f"{shown(node)} is always true", why, instead)


# -- why, and what to write instead ---------------------------------------------------------------


def _reason(left: ast.expr, first: Hint, right: ast.expr, second: Hint) -> tuple[str, str]:
    """Why two values are never equal, and what to write instead."""
    for node, here, there in ((left, first, second), (right, second, first)):
        mine, theirs = _classes(here), _classes(there)
        if Uncalled in mine:
            return f"{shown(node)} is a function, which nothing calls here.", f"Write {ast.unparse(node)}()."
        if View in mine:
            return (
                "The values() of two maps are never equal, even if the maps are: each call gives a new view.",
                "Compare the maps, or write tuple(...) around both.",
            )
        if Lazy in mine:
            return (
                f"{shown(node)} gives its items one by one, and is no collection.",
                "Write tuple(...) around it.",
            )
        if str in mine and any(issubclass(cls, Enum) for cls in theirs):
            return _text(node, there)
        for cls, needed, instead in _CONVERSIONS:
            if mine == {cls} and theirs == {needed}:
                return f"A {cls.__name__} is never equal to a {needed.__name__}.", instead
    return f"One is {_several(first)}, the other {_several(second)}.", "Compare values of one type."


_CONVERSIONS: list[tuple[type[Any], type[Any], str]] = [
    (list, tuple, "Write tuple(...) around the list, or round brackets."),
    (dict, Map, "Write Map(...) around the dict."),
    (range, tuple, "Write tuple(...) around the range."),
    (range, list, "Write list(...) around the range."),
    (set, tuple, "Write frozenset(...) around the tuple."),
    (frozenset, tuple, "Write frozenset(...) around the tuple."),
    (frozenset, list, "Write frozenset(...) around the list."),
]


def _text(node: ast.expr, members: Hint) -> tuple[str, str]:
    """A text beside members of an Enum."""
    cls = next(cls for cls in _classes(members) if issubclass(cls, Enum))
    text = node.value if isinstance(node, ast.Constant) else None
    meant = next((one for one in cls if text in (one.value, one.name, one.name.lower())), None)
    name = meant.name if meant is not None else next(iter(cls)).name
    why = f"A member of `{cls.__name__}` is never equal to a text, not even to its own value."
    return why, f"Write {cls.__name__}.{name}."


def _several(hint: Hint) -> str:
    """What a value is, for a sentence."""
    return " or ".join(
        "a class" if class_of(one) is Named else f"`{getattr(class_of(one), '__name__', one)}`"
        for one in options(hint) or ()
    )


# -- patterns -------------------------------------------------------------------------------------


def never_matches(subject: ast.expr, pattern: ast.pattern, names: Names) -> Iterator[Finding]:
    """`case "busy":` for a member of an Enum."""
    if isinstance(pattern, ast.MatchOr):
        for part in pattern.patterns:
            yield from never_matches(subject, part, names)
    if isinstance(pattern, ast.MatchAs) and pattern.pattern is not None:
        yield from never_matches(subject, pattern.pattern, names)
    if isinstance(pattern, ast.MatchValue):
        first, second = infer(subject, names), infer(pattern.value, names)
        if not may_be_equal(first, second):
            why, instead = _reason(subject, first, pattern.value, second)
            yield Finding(
                pattern.value,
                "incompatible-types",
                f"`case {ast.unparse(pattern)}` never matches",
                why,
                instead,
            )
