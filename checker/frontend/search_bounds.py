"""Finds the `SearchBound` constants of a spec, and raises them so far that they never limit a running node."""

import ast
from typing import Any

import attrs
from attrs import evolve

from checker.frontend.classes import modules_of
from checker.lang import source
from checker.lang.bounds import BoundsSearch
from checker.lang.hints import field_hints, type_arguments
from checker.lang.node_handlers import parts_of
from checker.lang.protocol import N, NodeProtocol

LIFTED = 1 << 62


def list_search_bounds(cls: type[Any]) -> list[str]:
    """Return the constants that the class, or a base, has marked `SearchBound`."""
    hints = (pair for base in cls.__mro__ if attrs.has(base) for pair in field_hints(base).items())
    return [*{name: None for name, hint in hints if BoundsSearch() in getattr(hint, "__metadata__", ())}]


def lift_search_bounds(protocol: Any) -> tuple[Any, list[str]]:
    """Return the protocol for running nodes, and the bounds that stay because its code may compute with them."""
    cls, names = type(protocol), list_search_bounds(type(protocol))
    codes = [part.code for part in parts_of(cls)]
    files = {getattr(x, "__file__", "") for each in codes or [cls] for x in modules_of(each) if names}
    models = {each.__name__ for each in cls.__mro__ if codes}  # nodes do not run the model's own methods
    tops = [
        x
        for tree in map(source.module_tree, files)
        if tree
        for x in tree.body
        if getattr(x, "name", "") not in models
    ]
    parents = {child: node for top in tops for node in ast.walk(top) for child in ast.iter_child_nodes(node)}
    uses = [node for node in parents if isinstance(node, ast.Attribute) and node.attr in names]
    read = {node.attr for node in uses}
    kept = {node.attr for node in uses if not _is_limit(node, parents)} | {
        x for x in read if _sizes_state(protocol, x)
    }
    return evolve(protocol, **dict.fromkeys(read - kept, LIFTED)) if read - kept else protocol, sorted(kept)


def _sizes_state(protocol: Any, name: str) -> bool:
    """True if a first state depends on a bound, as one with an entry for each value of a type does."""
    larger = evolve(protocol, **{name: getattr(protocol, name) + 1})
    nodes = protocol.every(type_arguments(type(protocol), NodeProtocol)[N])
    return any(protocol.boot(me) != larger.boot(me) for me in nodes)


def _is_limit(node: ast.AST, parents: dict[ast.AST, ast.AST]) -> bool:
    """True if a value is only compared, or caps another. A huge `range(limit)` would never end."""
    match parent := parents[node]:
        case ast.BinOp(op=ast.Add() | ast.Sub()):
            return _is_limit(parent, parents)
        case ast.Compare() | ast.Call(ast.Name("min")) | ast.Slice():
            return True
    return False
