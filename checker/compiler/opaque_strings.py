"""Decides whether a cluster treats all the strings that clients send alike.

A few strings stand for all others if the code only copies them, and compares them with each other or with strings that
clients send too. Every other use counts, such as a length, an order, a truth value or a method.
"""

from __future__ import annotations

import ast
import builtins
from typing import Any

from checker.compiler.expression_types import ExpressionTypes
from checker.compiler.ir.typing import strings_of
from checker.frontend.declared import Declaration
from checker.frontend.lint.functions import functions_of
from checker.lang import source
from checker.lang.bounds import MENTIONED
from checker.lang.errors import Location
from checker.lang.plain import is_text
from checker.lang.type_parts import all_parts
from checker.lang.types import EnumType, FiniteType, MapType, SetType

_COPYING = (
    ast.Assign,
    ast.AnnAssign,
    ast.NamedExpr,
    ast.Return,
    ast.Tuple,
    ast.List,
    ast.Set,
    ast.Dict,
    ast.keyword,
    ast.Match,
    ast.ListComp,
    ast.SetComp,
    ast.DictComp,
    ast.GeneratorExp,
    ast.Lambda,
    ast.Expr,
)
_EQUALITY = (ast.Eq, ast.NotEq, ast.Is, ast.IsNot, ast.In, ast.NotIn)


def find_inspection(declaration: Declaration) -> Location | None:
    """Return a place that does more with a client's string than to copy or compare it."""
    types, sent = ExpressionTypes(declaration), getattr(declaration.model, MENTIONED)
    for target in functions_of(declaration):
        file = target.function.__code__.co_filename
        for parent in () if source.is_generated(file) else ast.walk(target.node):
            operands = [child for child in ast.iter_child_nodes(parent) if isinstance(child, ast.expr)]
            for child in operands:
                kinds = types.list_types(file, child)
                if any(map(_is_open, all_parts(*kinds))) and not _is_opaque(parent, child, kinds):
                    return source.at_node(file, child)
            if isinstance(parent, ast.Compare):
                texts = [
                    x
                    for child in operands
                    for x in all_parts(*types.list_types(file, child))
                    if isinstance(x, EnumType) and is_text(x)
                ]
                if any(map(_is_open, texts)) and any(not _is_open(x) and strings_of(x) - sent for x in texts):
                    return source.at_node(file, parent)
    return None


def _is_open(kind: FiniteType) -> bool:
    """True for strings that include those which stand for all others."""
    return isinstance(kind, EnumType) and is_text(kind) and "a" in strings_of(kind)


def _is_opaque(parent: Any, child: ast.expr, kinds: list[FiniteType]) -> bool:
    is_string = any(map(_is_open, kinds))
    match parent:
        case ast.Compare(ops=operators, comparators=comparators):
            is_searched = is_string and child in comparators and isinstance(operators[0], ast.In | ast.NotIn)
            return all(isinstance(operator, _EQUALITY) for operator in operators) and not is_searched
        case ast.Call(func=ast.Name("len")):
            members = (
                x.item if isinstance(x, SetType) else x.key for x in kinds if isinstance(x, SetType | MapType)
            )
            return not is_string and not any(map(_is_open, members))
        case ast.Call(func=ast.Name("sorted" | "min" | "max"), keywords=keywords):
            return not is_string and any(x.arg == "key" and isinstance(x.value, ast.Lambda) for x in keywords)
        case ast.Call(func=ast.Name("any" | "all" | "filter" | "map")) | ast.Attribute(attr="sort"):
            return False
        case ast.Call(func=ast.Name(name)) if is_string:
            return name in ("isinstance", "str", "print") or not hasattr(builtins, name)
        case ast.Call() | ast.Attribute(attr="items" | "keys" | "values"):
            return True
        case ast.Subscript(slice=index) if child is index:
            return True
        case ast.IfExp(test=test):
            return child is not test or not is_string
    return not is_string or isinstance(parent, _COPYING)
