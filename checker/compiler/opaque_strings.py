"""Decides whether a cluster treats all the strings that clients send alike.

A few strings stand for all others if the code only copies them, and compares them with each other or with strings that
clients send too. Every other use counts, such as a length, an order, a truth value or a method. So does any code that
the compiler refuses, such as reflection.
"""

from __future__ import annotations

import ast
import builtins
from collections.abc import Callable, Hashable
from string import ascii_lowercase
from typing import Any

from attrs import frozen

from checker.compiler.expression_types import ExpressionTypes
from checker.compiler.flavours import DICT, flavour
from checker.compiler.ir.typing import strings_of
from checker.frontend.declared import Declaration
from checker.frontend.per_class import once_per_class
from checker.lang import source
from checker.lang.bounds import MENTIONED, SAMPLE_CONSTANTS
from checker.lang.errors import Location, SpecError
from checker.lang.owners import is_spec_file
from checker.lang.plain import is_text
from checker.lang.type_parts import all_parts
from checker.lang.types import EnumType, FiniteType, Guess, MapType, SeqType, SetType, TupleType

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


@frozen
class Inspection:
    """A place where other strings may behave differently. If it was not compiled, nothing is known about it."""

    at: Location | None
    is_compiled: bool = True


def find_inspection(declaration: Declaration) -> Inspection | None:
    """Return a place that may do more with a client's string than to copy or compare it."""
    strings = _Strings(declaration)
    known, key = _make_cache(declaration), strings.summarise_guesses()
    if key not in known:
        known[key] = _search(declaration, strings)
    return known[key]


@once_per_class
def _make_cache(declaration: Declaration) -> dict[Hashable, Inspection | None]:
    """The answer does not depend on constants. It depends on guesses, since no branch is compiled that they rule out."""
    return {}


def _search(declaration: Declaration, strings: _Strings) -> Inspection | None:
    try:
        types = ExpressionTypes(declaration.without_lemmas())
    except SpecError as error:
        return Inspection(error.problem.at, is_compiled=False)
    codes = (function.__code__ for function in types.functions)
    for code in sorted(codes, key=lambda code: (code.co_filename, code.co_firstlineno)):
        file = code.co_filename
        tree = source.code_node(code) if is_spec_file(file) and not source.is_generated(file) else None
        for parent in ast.walk(tree) if tree else ():
            for child in _list_operands(parent):
                kinds = [] if isinstance(child, ast.Constant) else types.list_types(file, child)
                if not _is_opaque(parent, child, kinds, strings.may_be_sent):
                    return Inspection(source.at_node(file, child))
            compared = list(all_parts(*_list_compared(parent, types, file)))
            if any(map(_is_open, compared)) and any(map(strings.has_unsent, compared)):
                return Inspection(source.at_node(file, _list_operands(parent)[0]))
    return Inspection(types.error.problem.at, is_compiled=False) if types.error else None


class _Strings:
    """Tells the types of a cluster apart by where their strings come from."""

    def __init__(self, declaration: Declaration) -> None:
        model = declaration.model
        self._sent = {*ascii_lowercase[: getattr(model, SAMPLE_CONSTANTS[str])], *getattr(model, MENTIONED)}
        parts = all_parts(declaration.state)
        self._guessed = [
            x for x in parts if isinstance(x, EnumType) and is_text(x) and x.guess is not Guess.NONE
        ]

    def summarise_guesses(self) -> Hashable:
        """Return a key that changes when a guessed type gets a constant, or its first string from a client."""
        letters = set(ascii_lowercase)
        return "a" in self._sent, *((_is_open(x), frozenset(strings_of(x) - letters)) for x in self._guessed)

    def may_be_sent(self, kind: FiniteType) -> bool:
        """True for a client's string. A field with a guessed type may get one only in a larger instance."""
        return _is_open(kind) or kind in self._guessed

    def has_unsent(self, kind: FiniteType) -> bool:
        """True if a type has a string that no client sends. The guess for a field that had no string is ""."""
        if not isinstance(kind, EnumType) or not is_text(kind):
            return False
        return bool(strings_of(kind) - self._sent - ({""} if self.may_be_sent(kind) else set()))


def _list_operands(node: ast.AST) -> list[ast.expr]:
    return [child for child in ast.iter_child_nodes(node) if isinstance(child, ast.expr)]


def _list_compared(node: ast.AST, types: ExpressionTypes, file: str) -> list[FiniteType]:
    """Return the types of the values that a node tests for equality. A set or a dict does so with its keys."""
    operands, is_search = _list_operands(node), isinstance(node, ast.Compare)
    match node:
        case ast.Call(func=ast.Attribute(owner, name), args=arguments):
            operands, is_search = [owner, *arguments], name in ("index", "count", "remove")
            if not any(isinstance(x, SetType | MapType | SeqType) for x in types.list_types(file, owner)):
                return []
        case ast.Compare() | ast.BinOp() | ast.AugAssign() | ast.Subscript():
            pass
        case _:
            return []
    kinds = [kind for operand in operands for kind in types.list_types(file, operand)]
    if is_search:
        return kinds
    return [_find_key(kind) or kind for kind in kinds] if any(map(_find_key, kinds)) else []


def _find_key(kind: FiniteType) -> FiniteType | None:
    """Return the type of the members of a set, or of the keys of a mapping."""
    if isinstance(kind, SeqType) and flavour(kind) == DICT and isinstance(kind.item, TupleType):
        return kind.item.items[0]
    if isinstance(kind, MapType):
        return kind.key
    return kind.item if isinstance(kind, SetType) else None


def _is_open(kind: FiniteType) -> bool:
    """True for strings that include those which stand for all others."""
    return isinstance(kind, EnumType) and is_text(kind) and "a" in strings_of(kind)


def _is_opaque(
    parent: Any, child: ast.expr, kinds: list[FiniteType], is_sent: Callable[[FiniteType], bool]
) -> bool:
    if not any(map(is_sent, all_parts(*kinds))):
        return True
    is_string = any(map(is_sent, kinds))
    match parent:
        case ast.Compare(ops=operators, comparators=comparators):
            is_searched = is_string and child in comparators and isinstance(operators[0], ast.In | ast.NotIn)
            return all(isinstance(operator, _EQUALITY) for operator in operators) and not is_searched
        case ast.Call(func=ast.Name("len")):
            return not is_string and not any(map(is_sent, filter(None, map(_find_key, kinds))))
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
