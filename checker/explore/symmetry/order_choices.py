"""Finds code that picks an item by Python's iteration order, which can break symmetry.

A set, a bag or a map of identities has an order in Python and none in the language: `next(iter(nodes))`,
`min(nodes, key=...)` where several are least, `tuple(nodes)[0]` and an unconditional `return` out of a loop over
nodes tell members apart without naming one.  They tell nobody apart where the order is that of a sequence, or where
what is gone through holds no identities; that is read from the fields that the source names.

A condition says which one is meant, as CHOOSE does: `next(n for n in nodes if leads(n))` is no choice by order as long
as one alone is like that.  Whether that is so only the law can find, in samples.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator, Mapping
from opcode import opmap
from types import CodeType, FunctionType
from typing import Literal

from checker.frontend.inference.fields import FieldTypes, Types
from checker.lang import source
from checker.lang.reading import names_in, nested_code
from checker.lang.type_parts import all_parts
from checker.lang.types import (
    FiniteType,
    MapType,
    RecordType,
    SeqType,
    SortType,
    TupleType,
    UnionType,
)

BY_KEY = {"min", "max", "sorted"}
"""Functions that leave values with equal keys in the order in which they come."""

KEEPS_ORDER = {"enumerate", "filter", "iter", "list", "map", "reversed", "sorted", "tuple", "zip"}
"""Functions whose results come in the order of what they are given."""

VIEWS = {"elements", "items", "keys", "pairs", "values"}
"""What goes through a map or a bag in the order of its keys."""

COUNTS_OFF = {
    "accumulate", "batched", "dropwhile", "enumerate", "groupby", "islice", "pairwise", "reduce", "takewhile", "zip",
}  # fmt: skip
"""Functions that give each item a place, or take them one after the other."""


CHOOSING = {"next", "pop", "list", "tuple", *BY_KEY, *COUNTS_OFF}
"""The functions through which code without a loop can choose by order."""

ITERATING = {opmap[name] for name in ("FOR_ITER", "UNPACK_SEQUENCE", "UNPACK_EX", "LIST_EXTEND")}
"""The instructions of loops, of unpacking assignments, and of `[*nodes]`."""

UNORDERED_CODE = {"<dictcomp>", "<genexpr>", "<setcomp>"}
"""Code that iterates without building a sequence."""


def find_order_choices(function: FunctionType, fields: Mapping[str, Types]) -> Iterator[tuple[str, int]]:
    """Yield a description and a line for each choice by order in a function, given the types of fields by name."""
    code = function.__code__
    definition = source.code_node(code)
    if definition is None:
        if _may_choose(code):
            yield (
                "may take one of several by their order, and has no source to look into",
                code.co_firstlineno,
            )
        return
    reader = _Reader(fields, definition)
    for node in ast.walk(definition):
        description = reader.choice(node) or reader.arrangement(node)
        if description is not None:
            yield description, getattr(node, "lineno", code.co_firstlineno)


def _may_choose(code: CodeType) -> bool:
    """True if a code object has a loop, or uses a name, through which it could choose by order."""
    return not CHOOSING.isdisjoint(names_in(code)) or any(
        inner.co_name not in UNORDERED_CODE and not ITERATING.isdisjoint(inner.co_code[::2])
        for inner in nested_code(code)
    )


class _Reader(FieldTypes):
    """Reads one function: what its expressions go through, and in which order."""

    # -- what chooses --

    def choice(self, node: ast.AST) -> str | None:
        """How a node takes one of several by their order, in words; None if it does not."""
        match node:
            case ast.Call(func=ast.Name(id="next"), args=[given, *_]) if not self.in_order(given):
                return "takes one of several by `next`"
            case ast.Call(func=ast.Name(id=name), args=[given], keywords=named) if name in BY_KEY:
                if any(one.arg == "key" for one in named) and self.are_members(given):
                    return f"takes one of several by `{name}` with a key, where keys can be equal"
            case ast.Call(func=ast.Attribute(value=owner, attr="pop"), args=[]) if not self.in_order(owner):
                return "takes one of several by `pop`"
            case ast.Subscript(value=ast.Call(func=ast.Name(id=name), args=[given])) if name in KEEPS_ORDER:
                if not self.in_order(given):
                    return f"takes one of several by its place in `{name}(...)`"
            case ast.For(iter=given) if self._leaves(node) and not self.in_order(given):
                return "keeps of a loop what it came to first or last"
            case ast.Call(func=ast.Name(id=name) | ast.Attribute(attr=name), args=given) if (
                name in COUNTS_OFF
            ):
                if any(map(self.has_none, given)):
                    return f"counts off by `{name}` what has no order"
            case ast.Assign(targets=[ast.Tuple(elts=[_, _, *_] as names)], value=given):
                rest = any(isinstance(name, ast.Starred) for name in names)
                if self.has_none(given) or (rest and not self.in_order(given)):
                    return "gives names to members by their order"
        return None

    def arrangement(self, node: ast.AST) -> str | None:
        """How a node depends on the places in a sequence that was made of what has no order, in words."""
        for part in ast.iter_child_nodes(node):
            use = _position_matters(node, part)
            if use == "never" or not isinstance(part, ast.expr) or not self.is_arranged(part):
                continue
            if use == "always" or self.has_none(part):
                return "depends on places in a sequence that was made of what has no order"
        return None

    def _leaves(self, loop: ast.For) -> bool:
        """Whether a loop leaves something behind, under no condition, that depends on where it began or ended."""
        item = loop.target.id if isinstance(loop.target, ast.Name) else ""
        body = list(_whatever_comes(loop.body, item))
        returned = [node.value for node in body if isinstance(node, ast.Return)]
        kept = any(isinstance(node, ast.Assign) and _is_name(node.value, item) for node in body)
        return kept or any(not isinstance(value, ast.Constant | None) for value in returned)

    # -- what has an order --

    def in_order(self, node: ast.expr) -> bool:
        """Whether the order of an expression's items is independent of the names of identities, as far as can be seen."""
        match node:
            case ast.Tuple(elts=items) | ast.List(elts=items):
                return all(not isinstance(one, ast.Starred) or self.in_order(one.value) for one in items)
            case ast.Constant():
                return True
            case ast.GeneratorExp(generators=generators) | ast.ListComp(generators=generators):
                return any(one.ifs for one in generators) or all(
                    self.in_order(one.iter) for one in generators
                )
            case ast.Call(func=ast.Name(id="range")):
                return True
            case ast.Call(func=ast.Name(id=name), args=given) if name in KEEPS_ORDER:
                return all(self.in_order(one) for one in given if not isinstance(one, ast.Lambda))
            case ast.Call(func=ast.Attribute(value=owner, attr=name), args=[]) if name in VIEWS:
                kinds = self.types(owner)
                return bool(kinds) and not any(map(_is_ordered_by_name, kinds))
            case ast.BinOp(left=left, right=right) | ast.IfExp(body=left, orelse=right):
                return self.in_order(left) and self.in_order(right)
            case _:
                kinds = self._collections(node)
                return bool(kinds) and all(
                    isinstance(kind, SeqType | TupleType) or not _is_ordered_by_name(kind) for kind in kinds
                )

    def are_members(self, node: ast.expr) -> bool:
        """Whether what an expression gives one by one is known to be members of a sort."""
        match node:
            case ast.GeneratorExp(elt=ast.Name(id=name)) | ast.ListComp(elt=ast.Name(id=name)):
                return any(
                    through and self.are_members(value) for value, through in self.assigned.get(name, ())
                )
            case ast.Call(func=ast.Attribute(attr="every")):
                return True
            case ast.Call(func=ast.Attribute(value=owner, attr="items" | "keys" | "pairs"), args=[]):
                return self.are_members(owner)
            case ast.Call(func=ast.Name(id=name), args=[given]) if name in {*KEEPS_ORDER, "set", "frozenset"}:
                return self.are_members(given)
            case ast.BinOp(left=left):
                return self.are_members(left)
        items = self.item_types(node)
        return not self.in_order(node) and any(isinstance(item, SortType) for item in items)

    def has_none(self, node: ast.expr) -> bool:
        """Whether what an expression gives is known to have no order but that of names."""
        match node:
            case ast.Call(func=ast.Attribute(attr="every")):
                return True
            case ast.Call(func=ast.Attribute(value=owner, attr=name), args=[]) if name in VIEWS:
                return self.has_none(owner)
            case ast.Call(func=ast.Name(id=name), args=given) if name in KEEPS_ORDER - {"filter", "sorted"}:
                return any(map(self.has_none, given))
            case ast.GeneratorExp(generators=generators) | ast.ListComp(generators=generators):
                return not any(one.ifs for one in generators) and any(
                    self.has_none(one.iter) for one in generators
                )
            case ast.Tuple(elts=items) | ast.List(elts=items):
                return any(isinstance(one, ast.Starred) and self.has_none(one.value) for one in items)
            case ast.Subscript(value=owner, slice=ast.Slice()):
                return self.has_none(owner)
            case ast.BinOp(left=left, right=right) | ast.IfExp(body=left, orelse=right):
                return self.has_none(left) or self.has_none(right)
            case ast.Name(id=name) if self.any_assigned(name, self.has_none):
                return True
        return bool(self._collections(node)) and not self.in_order(node)

    def is_arranged(self, node: ast.expr) -> bool:
        """Whether an expression gives a sequence that was made of something which is not known to have an order."""
        match node:
            case ast.Name(id=name):
                return self.any_assigned(name, self.is_arranged)
            case ast.Subscript(value=owner, slice=ast.Slice()):
                return self.is_arranged(owner)
            case ast.BinOp(left=left, right=right) | ast.IfExp(body=left, orelse=right):
                return self.is_arranged(left) or self.is_arranged(right)
            case ast.Call(func=ast.Name(id="list" | "tuple")) | ast.ListComp() | ast.Tuple() | ast.List():
                return not self.in_order(node)
        return False

    def _collections(self, node: ast.expr) -> Types:
        """The types that an expression may have, without those that have no items."""
        return tuple(kind for kind in self.types(node) if not isinstance(kind, RecordType | SortType))


def _is_ordered_by_name(collection: FiniteType) -> bool:
    """True if the members of a collection, or the keys of a map, may contain members of a sort."""
    if isinstance(collection, UnionType):
        return any(map(_is_ordered_by_name, collection.options))
    keys = collection.key if isinstance(collection, MapType) else collection
    return any(isinstance(part, SortType) for part in all_parts(keys))


def _is_name(node: ast.expr, name: str) -> bool:
    return isinstance(node, ast.Name) and node.id == name


def _whatever_comes(body: Iterable[ast.stmt], item: str) -> Iterator[ast.stmt]:
    """The statements of a loop that run under no condition on the item in hand."""
    for node in body:
        yield node
        if isinstance(node, ast.If) and not any(_is_name(one, item) for one in ast.walk(node.test)):  # type: ignore[arg-type]
            yield from _whatever_comes([*node.body, *node.orelse], item)


_POSITIONAL_METHODS = {"index", "pop"}
"""Methods of a sequence that say or take a place."""

_UNORDERED_CLASSES = {"Bag", "Map"}
"""Classes that forget the places of what they are made of; a record keeps them."""


def _position_matters(user: ast.AST, part: ast.AST) -> Literal["always", "perhaps", "never"]:
    """Whether the places of items in a part of an expression or a statement matter to the whole.

    They do in `nodes[0]`, and do not in `len(nodes)` or `n in nodes`. A sequence that is returned or passed to a function
    is not followed: a node sends one message to each of the others, in any order.
    """
    match user:
        case ast.Subscript(value=value) if value is part:
            return "always"
        case ast.Attribute(attr=name):
            return "always" if name in _POSITIONAL_METHODS else "never"
        case ast.Compare(ops=[ast.Eq() | ast.NotEq()], left=left, comparators=[right]):
            other = right if part is left else left
            return "never" if isinstance(other, ast.Tuple | ast.List) and not other.elts else "perhaps"
        case ast.keyword():
            return "perhaps"
        case ast.Call(func=ast.Name(id=name)) if name[:1].isupper() and name not in _UNORDERED_CLASSES:
            return "perhaps"
    return "never"
