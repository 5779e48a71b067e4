"""Infers the finite types that an expression may have from the names of the fields that it reads."""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterable, Mapping

from checker.lang.types import BagType, FiniteType, MapType, RecordType, SeqType, SetType, TupleType

Types = tuple[FiniteType, ...]
"""The types that a value may have; empty if they are unknown."""

_SEQUENCE: Types = (SeqType(TupleType(()), None),)
"""A sequence whose items are unknown."""


def add_fields(fields: dict[str, Types], types: Iterable[FiniteType]) -> None:
    """Add the fields of the records among `types` to a table of types by field name."""
    for record in types:
        for name, field in record.fields if isinstance(record, RecordType) else ():
            fields[name] = tuple(dict.fromkeys((*fields.get(name, ()), field)))


class FieldTypes:
    """The types of the expressions in one function. A local has the types of everything that is assigned to it."""

    def __init__(self, fields: Mapping[str, Types], function: ast.AST) -> None:
        self._fields = fields
        self.assigned: dict[str, list[tuple[ast.expr, bool]]] = {}
        """Maps each local to (expression, is_loop) pairs: the values assigned to it, and the collections it
        loops over.
        """
        self._parameters: dict[str, ast.expr | None] = {}
        self._in_progress: set[str] = set()
        for node in ast.walk(function):
            self._bind(node)

    def _bind(self, node: ast.AST) -> None:
        match node:
            case ast.arg():
                self._parameters[node.arg] = node.annotation
            case (
                ast.comprehension(target=ast.Name(id=name), iter=value)
                | ast.For(target=ast.Name(id=name), iter=value)
            ):
                self.assigned.setdefault(name, []).append((value, True))
            case (
                ast.Assign(targets=[ast.Name(id=name)], value=value)
                | ast.NamedExpr(target=ast.Name(id=name), value=value)
            ):
                self.assigned.setdefault(name, []).append((value, False))
            case ast.Name(id=name, ctx=ast.Store()):
                self.assigned.setdefault(name, [])

    def types(self, node: ast.expr) -> Types:
        """Return the types that an expression may have."""
        match node:
            case ast.Attribute(attr=name):
                return self._fields.get(name, ())
            case ast.Subscript(value=owner, slice=ast.Slice()):
                return self.types(owner)
            case ast.Subscript(value=owner):
                return _union(map(_subscript_types, self.types(owner)))
            case ast.Name(id=name):
                return self._local_types(name)
            case _:
                return ()

    def item_types(self, node: ast.expr) -> Types:
        """Return the types that iterating over an expression may yield."""
        return _union(map(_item_types, self.types(node)))

    def any_assigned(self, name: str, predicate: Callable[[ast.expr], bool]) -> bool:
        """True if any expression that is assigned to the local `name` satisfies `predicate`."""
        if name in self._in_progress:
            return False
        self._in_progress.add(name)
        try:
            return any(predicate(value) for value, is_loop in self.assigned.get(name, ()) if not is_loop)
        finally:
            self._in_progress.discard(name)

    def _local_types(self, name: str) -> Types:
        if name in self._parameters:
            hint = self._parameters[name]
            text = "" if hint is None else ast.unparse(hint).strip("'\"")
            return _SEQUENCE if text.startswith("tuple[") and name not in self.assigned else ()
        if name in self._in_progress:
            return ()
        self._in_progress.add(name)
        try:
            return _union(
                self.item_types(value) if is_loop else self.types(value)
                for value, is_loop in self.assigned.get(name, ())
            )
        finally:
            self._in_progress.discard(name)


def _union(alternatives: Iterable[Types]) -> Types:
    """Join alternatives. The result is unknown if any of them is."""
    groups = list(alternatives)
    return tuple(member for group in groups for member in group) if all(groups) else ()


def _item_types(collection: FiniteType) -> Types:
    match collection:
        case SeqType(item=item) | SetType(item=item) | BagType(item=item) | MapType(key=item):
            return (item,)
        case TupleType(items=items):
            return items
        case _:
            return ()


def _subscript_types(collection: FiniteType) -> Types:
    match collection:
        case SeqType(item=item) | MapType(value=item):
            return (item,)
        case TupleType(items=items):
            return items
        case _:
            return ()
