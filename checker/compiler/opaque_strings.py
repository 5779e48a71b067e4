"""Decides whether a cluster treats all the strings that clients send alike.

A few strings stand for all others if the code only copies them, and compares them with each other or with strings that
clients send too. Every other use counts, such as a length, an order, a truth value or a method. So does any code that
the compiler refuses, such as reflection.
"""

from __future__ import annotations

import ast
import builtins
from collections.abc import Collection, Hashable, Iterable, Iterator
from enum import Enum
from itertools import permutations
from string import ascii_lowercase
from types import FunctionType
from typing import Any, TypeGuard

from attrs import frozen

from checker.compiler.expression_types import ExpressionTypes
from checker.compiler.flavours import DICT, flavour
from checker.compiler.ir.typing import is_string, strings_of
from checker.frontend.declared import Declaration
from checker.frontend.per_class import once_per_class
from checker.lang import source
from checker.lang.bounds import MENTIONED, SAMPLE_CONSTANTS
from checker.lang.constant_flow import Scope, list_contents
from checker.lang.errors import Location, SpecError
from checker.lang.owners import Owner, is_spec_file, owner_of
from checker.lang.plain import field_names, is_text, python_class, text_class
from checker.lang.type_parts import all_parts
from checker.lang.types import EnumType, FiniteType, Guess, MapType, RecordType, SeqType, SetType, TupleType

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

_FIRST_SAMPLE = ascii_lowercase[0]
"""Clients always send this string, so it marks the types of their strings."""


class Use(Enum):
    """What code does with a client's string. Each value completes a sentence about that code."""

    READS = "depends on the characters of a string"
    COMPARES = "compares a string with one that clients never send"
    COUNTS = "counts different strings"
    ORDERS = "depends on the order of strings"
    UNKNOWN = "is outside the compiled subset, so Quorate cannot tell what it does with a string"


@frozen
class Inspection:
    """A place where other strings may behave differently."""

    use: Use
    at: Location | None


def list_inspections(declaration: Declaration) -> tuple[Inspection, ...]:
    """Return the places that may do more with a client's string than to copy or compare it."""
    strings = _Strings(declaration)
    known = _make_cache(declaration)
    if strings.summary not in known:
        known[strings.summary] = tuple(_search(declaration, strings))
    return known[strings.summary]


@once_per_class
def _make_cache(declaration: Declaration) -> dict[Hashable, tuple[Inspection, ...]]:
    """Return the results for a class by `_Strings.summary`, so that most of its instances need not be compiled."""
    return {}


def _search(declaration: Declaration, strings: _Strings) -> Iterator[Inspection]:
    try:
        types = ExpressionTypes(declaration.without_lemmas())
    except SpecError as error:
        yield Inspection(Use.UNKNOWN, error.problem.at)
        return
    functions = [each for each in types.functions if isinstance(each, FunctionType)]
    for function in sorted(functions, key=_rank):
        file = function.__code__.co_filename
        is_ours = owner_of(file) is Owner.QUORATE or source.is_generated(file)
        if tree := None if is_ours else source.code_node(function.__code__):
            scope = Scope(function, tree, [type(declaration.model)], (), ())
            yield from _Function(function, scope, types, strings).list_inspections()
    if types.error:
        yield Inspection(Use.UNKNOWN, types.error.problem.at)


def _rank(function: FunctionType) -> tuple[bool, str, int]:
    """Put the spec's own functions before those of libraries."""
    code = function.__code__
    return not is_spec_file(code.co_filename), code.co_filename, code.co_firstlineno


class _Strings:
    """Tells the types of a cluster apart by where their strings come from."""

    def __init__(self, declaration: Declaration) -> None:
        model = declaration.model
        self._mentioned = getattr(model, MENTIONED)
        texts = filter(_is_text, all_parts(declaration.state, *(each.type for each in declaration.constants)))
        self._guessed = [
            kind for kind in all_parts(declaration.state) if _is_text(kind) and kind.guess is not Guess.NONE
        ]
        self.summary: Hashable = (
            getattr(model, SAMPLE_CONSTANTS[str]) > 0,
            *((_has_samples(kind), self._drop_samples(kind)) for kind in texts),
        )
        """All that the analysis takes from an instance. No branch is compiled that a guessed type rules out."""

    def may_be_from_client(self, kind: FiniteType) -> bool:
        """True for a client's string. A field with a guessed type may get one only in a larger instance."""
        return _has_samples(kind) or kind in self._guessed

    def is_placeholder(self, kind: EnumType) -> bool:
        """True for the type that is guessed for a field which has held no string yet."""
        return kind in self._guessed and strings_of(kind) == {""}

    def has_unsent(self, kind: EnumType) -> bool:
        """True if a type has a string that no client sends."""
        return not self.is_placeholder(kind) and not self._drop_samples(kind) <= self._mentioned

    def _drop_samples(self, kind: EnumType) -> frozenset[str]:
        return frozenset(strings_of(kind)).difference(
            ascii_lowercase if self.may_be_from_client(kind) else ()
        )


class _Function:
    """Finds the inspections in one compiled function."""

    def __init__(
        self, function: FunctionType, scope: Scope, types: ExpressionTypes, strings: _Strings
    ) -> None:
        self._scope = scope
        self._function, self._file = function, function.__code__.co_filename
        self._types, self._strings = types, strings

    def list_inspections(self) -> Iterator[Inspection]:
        for parent in ast.walk(self._scope.tree):
            operands = [child for child in ast.iter_child_nodes(parent) if isinstance(child, ast.expr)]
            for child in operands:
                if self._holds_client_string(child) and (use := self._find_use(parent, child)):
                    yield Inspection(use, source.at_node(self._file, child))
            if any(self._mixes(*pair) for pair in permutations(self._list_compared(parent, operands), 2)):
                yield Inspection(Use.COMPARES, source.at_node(self._file, operands[0]))

    def _list_types(self, node: ast.expr) -> list[FiniteType]:
        """Return the types of an expression. A display that the compiler takes apart has only those of its items."""
        if isinstance(node, ast.Tuple | ast.List | ast.Set) and not self._types.covers(self._file, node):
            return [TupleType(tuple(self._merge_types(node.elts)))]
        return self._types.list_types(self._file, node)

    def _merge_types(self, nodes: Iterable[ast.expr]) -> list[FiniteType]:
        return [kind for node in nodes for kind in self._list_types(node)]

    def _list_contents(self, node: ast.expr) -> list[FiniteType]:
        """Return an expression's types, and those of the strings in its constant records, which their types omit."""
        texts: list[FiniteType] = []
        for name in (*source.nodes_in(node, ast.Name), *source.nodes_in(node, ast.Attribute)):
            records = {
                python_class(x.cls) for x in all_parts(*self._list_types(name)) if isinstance(x, RecordType)
            }
            for value in self._scope.resolve(name) if records else ():
                texts += (EnumType(text_class([text])) for text in _list_field_strings(value, records))
        return [*self._list_types(node), *texts]

    def _holds_client_string(self, node: ast.expr) -> bool:
        parts = () if isinstance(node, ast.Constant) else all_parts(*self._list_types(node))
        return any(map(self._strings.may_be_from_client, parts))

    def _is_string(self, node: ast.expr) -> bool:
        return any(map(is_string, self._list_types(node)))

    def _find_use(self, parent: ast.AST, child: ast.expr) -> Use | None:
        """Return what an operation does with an operand that holds a client's string; None if it only copies it."""
        is_bare = any(map(self._strings.may_be_from_client, self._list_types(child)))
        match parent:
            case ast.Compare(ops=operators, comparators=comparators):
                pairs = zip(operators, comparators, strict=True)
                if any(isinstance(x, ast.In | ast.NotIn) and self._is_string(right) for x, right in pairs):
                    return Use.READS
                return None if all(isinstance(x, _EQUALITY) for x in operators) else Use.ORDERS
            case ast.Call(func=ast.Name(name)):
                return self._find_use_in_call(parent, name, child, is_bare=is_bare)
            case ast.Call(func=ast.Attribute(owner)):
                return Use.READS if self._is_string(owner) else None
            case ast.Attribute(attr="sort"):
                return Use.ORDERS
            case ast.Call() | ast.Attribute(attr="items" | "keys" | "values"):
                return None
            case ast.Subscript(slice=index) if child is index:
                return None
            case ast.IfExp(test=test) if child is not test:
                return None
        return Use.READS if is_bare and not isinstance(parent, _COPYING) else None

    def _find_use_in_call(self, call: ast.Call, name: str, child: ast.expr, *, is_bare: bool) -> Use | None:
        """Return what a built-in function does with an argument. Any other function is analysed by itself."""
        callee: Any = self._function.__globals__.get(name, getattr(builtins, name, None))
        if getattr(callee, "__module__", None) != "builtins":
            return None
        match callee.__name__:
            case "isinstance" | "str" | "print":
                return None
            case "sorted" | "min" | "max":
                key = next((each.value for each in call.keywords if each.arg == "key"), None)
                if isinstance(key, ast.Lambda):
                    return Use.ORDERS if self._holds_client_string(key.body) else None
                return Use.READS if key else Use.ORDERS
            case "any" | "all" | "filter" | "map":
                return Use.READS
            case "len" if not is_bare:
                keys = filter(None, map(_find_key, self._list_types(child)))
                return Use.COUNTS if any(map(self._strings.may_be_from_client, keys)) else None
        return Use.READS if is_bare else None

    def _list_compared(self, node: ast.AST, operands: list[ast.expr]) -> list[list[FiniteType]]:
        """Return the types of each of the values that a node compares. A set or a dict does so with keys."""
        is_search = isinstance(node, ast.Compare)
        match node:
            case ast.Call() if self._is_constructor(node):
                # The record has its declared type, whatever the arguments hold.
                arguments = (*node.args, *(each.value for each in node.keywords))
                return [self._list_types(node), self._merge_types(arguments)]
            case ast.Call(func=ast.Name("sorted" | "min" | "max"), args=items):
                return [self._list_types(node), *map(self._list_contents, items)]
            case ast.Match(subject, cases):
                patterns = (x.value for case in cases for x in source.nodes_in(case.pattern, ast.MatchValue))
                return [self._list_types(subject), self._merge_types(patterns)]
            case ast.Call(func=ast.Attribute(owner, name), args=[first, *_]):
                operands, is_search = [owner, first], name in ("index", "count", "remove")
            case ast.Compare() | ast.BinOp() | ast.AugAssign() | ast.Subscript():
                pass
            case _:
                return []
        sides = [self._list_contents(operand) for operand in operands]
        if is_search:
            return sides
        has_keys = any(_find_key(kind) for side in sides for kind in side)
        return [[_find_key(kind) or kind for kind in side] for side in sides] if has_keys else []

    def _is_constructor(self, call: ast.Call) -> bool:
        name = getattr(call.func, "id", None) or getattr(call.func, "attr", None)
        records = (kind.cls for kind in self._list_types(call) if isinstance(kind, RecordType))
        return any(name in (cls.__name__, "replace", "_replace", "evolve") for cls in records)

    def _mixes(self, first: list[FiniteType], second: list[FiniteType]) -> bool:
        """True if a client's string in one value may meet an unsent string in another.

        A `Literal` that both values have, such as the kind of a command, meets only its counterpart.
        """
        parts = list(filter(_is_text, all_parts(*first)))
        if not any(_has_samples(kind) or self._strings.is_placeholder(kind) for kind in parts):
            return False
        listed = {
            text for kind in parts if not self._strings.may_be_from_client(kind) for text in strings_of(kind)
        }
        others = (kind for kind in all_parts(*second) if isinstance(kind, EnumType) and is_string(kind))
        return any(self._strings.has_unsent(kind) and listed.isdisjoint(strings_of(kind)) for kind in others)


def _list_field_strings(constant: Any, records: Collection[type[Any]]) -> Iterator[str]:
    """Yield the strings that a constant holds in records of these classes."""
    pending = [(constant, False)]
    for value, is_in_record in pending:  # the list grows
        if isinstance(value, str) and is_in_record:
            yield value
        elif type(value) in records:
            pending += ((getattr(value, name), True) for name in field_names(type(value)))
        else:
            pending += ((part, is_in_record) for part in list_contents(value) if part is not value)


def _find_key(kind: FiniteType) -> FiniteType | None:
    """Return the type of the members of a set, or of the keys of a mapping."""
    if isinstance(kind, SeqType) and flavour(kind) == DICT and isinstance(kind.item, TupleType):
        return kind.item.items[0]
    if isinstance(kind, MapType):
        return kind.key
    return kind.item if isinstance(kind, SetType) else None


def _is_text(kind: Any) -> TypeGuard[EnumType]:
    return is_text(kind)


def _has_samples(kind: FiniteType) -> bool:
    """True for strings that include those which stand for all others."""
    return _is_text(kind) and _FIRST_SAMPLE in strings_of(kind)
