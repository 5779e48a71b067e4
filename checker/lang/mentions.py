"""Finds the strings and numbers that node classes compare values with. Clients send those too."""

from __future__ import annotations

import ast
import sys
from collections import namedtuple
from collections.abc import Iterable, Iterator, Sequence
from inspect import getattr_static, isclass, isfunction
from types import DynamicClassAttribute, FunctionType, MemberDescriptorType
from typing import Any

from checker.lang import source
from checker.lang.held_values import list_all_held, read_enclosed
from checker.lang.hints import field_hints
from checker.lang.node_class import BaseNode, Role, handled_types
from checker.lang.owners import is_spec_module
from checker.lang.plain import hints_in, unbounded_fields

_STRING_TESTS = ("startswith", "endswith", "get", "count", "index")

_FIELD_DESCRIPTORS = (
    MemberDescriptorType,
    DynamicClassAttribute,
    type(vars(namedtuple("Pair", "first"))["first"]),
)
"""The descriptors of slots, enumerations and named tuples, which only read a stored value."""


def list_mentions(classes: Sequence[type[BaseNode]]) -> frozenset[str | int]:
    """Return the values in the comparisons, patterns and lookups of these classes, and of the functions that they call."""
    trees = [(f, node) for f in _list_functions(classes) if (node := source.code_node(f.__code__))]
    textual = _find_text_fields(classes, [tree for _, tree in trees])
    requests = [each for cls in classes for each in handled_types(cls, "request")]
    requested = {name for _, name, kind in unbounded_fields(requests) if kind is str}
    mentions: set[str | int] = set()
    for function, tree in trees:
        scope = _Scope(function, classes)
        for operands in _list_tests(tree):
            values = {operand: list(_evaluate(operand, scope)) for operand in operands}
            # A test of `self.role` says nothing about requests, and every further string multiplies the states.
            is_closed = any(
                isinstance(x, ast.Attribute) and x.attr not in textual and not _list_strings(values[x])
                for x in operands
            )
            constants = [value for operand in operands for value in values[operand]]
            mentions.update(x for x in constants if type(x) is int)
            if not is_closed:
                mentions.update(_list_strings(constants))
        conditions = (x for node in ast.walk(tree) for x in _list_conditions(node))
        mentions.update("" for x in conditions if isinstance(x, ast.Attribute) and x.attr in requested)
    return frozenset(mentions)


class _Scope:
    """Resolves the names in a function. Where it cannot tell what a name means, it gives every candidate."""

    def __init__(self, function: FunctionType, classes: Sequence[type[BaseNode]]) -> None:
        self._names = function.__globals__ | read_enclosed(function)
        self._classes = classes
        self._modules = list(filter(is_spec_module, _list_named_values(function)))

    def resolve(self, node: ast.AST) -> list[Any]:
        """Return the values that a name or a dotted name may have."""
        match node:
            case ast.Name(name) if name in self._names:
                return [self._names[name]]
            case ast.Attribute(owner, name):
                # A local variable may hold a node or a module. A node's field has no fixed value.
                nodes = [cls for cls in self._classes if name not in field_hints(cls)]
                owners = self.resolve(owner) or [*nodes, *self._modules]
                return [value for each in owners if (value := _read_attribute(each, name)) is not None]
        return []


def _read_attribute(owner: Any, name: str) -> Any:
    """Return an attribute without running a property, or None."""
    value = getattr_static(owner, name, None)
    return getattr(owner, name, None) if isinstance(value, _FIELD_DESCRIPTORS) else value


def _list_strings(values: Iterable[Any]) -> list[str]:
    """Return the strings among values. A member of a `StrEnum` becomes the plain string that it equals."""
    return [str.__str__(value) for value in values if isinstance(value, str)]


def _list_conditions(node: ast.AST) -> Sequence[ast.expr]:
    """Return the operands whose truth a node tests."""
    match node:
        case ast.If(test) | ast.IfExp(test) | ast.While(test) | ast.UnaryOp(ast.Not(), test):
            return [test]
    return node.values if isinstance(node, ast.BoolOp) else ()


def _list_functions(classes: Iterable[type[Any]]) -> list[FunctionType]:
    """Return the methods of these classes, and the functions that they lead to in the modules of the spec."""
    owners = [base for cls in classes for base in cls.__mro__ if base not in Role.__mro__]
    definitions: list[Any] = [*dict.fromkeys(owners)]
    for item in definitions:  # the list grows
        for part in list_all_held(vars(item).values() if isclass(item) else _list_named_values(item)):
            if not (isfunction(part) or isclass(part)) or part in definitions:
                continue
            if part.__module__ == item.__module__ or is_spec_module(sys.modules.get(part.__module__)):
                definitions.append(part)
    return [item for item in definitions if isfunction(item)]


def _list_named_values(function: FunctionType) -> list[Any]:
    """Return the globals that a function names, and the attributes that it names in the spec's modules."""
    tree = source.code_node(function.__code__)
    if tree is None:
        return []
    scope = function.__globals__
    values = [scope[node.id] for node in source.nodes_in(tree, ast.Name) if node.id in scope]
    attributes = [node.attr for node in source.nodes_in(tree, ast.Attribute)]
    modules = set()
    for value in values:  # the list grows
        if is_spec_module(value) and value not in modules:
            modules.add(value)
            values += [vars(value)[name] for name in attributes if name in vars(value)]
    return values


def _find_text_fields(classes: Sequence[type[BaseNode]], trees: Sequence[ast.AST]) -> set[str]:
    """Return the names of the fields that can hold a client's string."""
    records = [
        each for cls in classes for kind in ("request", "message") for each in handled_types(cls, kind)
    ]
    hints = [(name, hint) for cls in classes for name, hint in field_hints(cls).items()]
    fields = {
        name for _, name, kind in unbounded_fields([*records, *(hint for _, hint in hints)]) if kind is str
    }
    with_literals = {
        target
        for tree in trees
        for node in source.nodes_in(tree, ast.Assign)
        if isinstance(node.value, ast.Constant)
        for target in node.targets
    }
    attributes = [node for tree in trees for node in source.nodes_in(tree, ast.Attribute)]
    copied = {
        node.attr for node in attributes if isinstance(node.ctx, ast.Store) and node not in with_literals
    }
    for name, hint in hints:
        parts = [part for part, _, _ in hints_in(hint)]
        if str in parts and (name in copied or not {list, set, dict}.isdisjoint(parts)):
            fields.add(name)
    return fields


def _list_tests(tree: ast.AST) -> Iterator[Sequence[ast.AST]]:
    """Yield the operands of each test."""
    for node in ast.walk(tree):
        match node:
            case ast.Compare(left, _, comparators):
                yield left, *comparators
            case ast.Match(subject, cases):
                yield (
                    subject,
                    *(x.value for case in cases for x in source.nodes_in(case.pattern, ast.MatchValue)),
                )
            case ast.Call(ast.Attribute(owner, name), [first, *_]) if name in _STRING_TESTS:
                yield owner, first
            case ast.Subscript(table, key, ast.Load()) if not isinstance(key, ast.Slice | ast.UnaryOp):
                yield table, key


def _evaluate(node: ast.AST, scope: _Scope) -> Iterator[Any]:
    """Yield the constants in an operand. A collection stands for its members."""
    match node:
        case ast.Constant(value):
            yield value
        case ast.Name() | ast.Attribute():
            for value in scope.resolve(node):
                yield from value if isinstance(value, tuple | list | set | frozenset | dict) else [value]
        case ast.UnaryOp(ast.USub(), operand):
            yield from (-value for value in _evaluate(operand, scope) if type(value) is int)
        case ast.Dict(keys):
            yield from (value for key in keys if key for value in _evaluate(key, scope))
        case ast.Tuple() | ast.List() | ast.Set() | ast.BinOp():
            yield from (value for part in ast.iter_child_nodes(node) for value in _evaluate(part, scope))
