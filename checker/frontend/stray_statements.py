"""Finds the statements of a `Table` transaction that are outside its `async with` block, so that nothing commits them.

The transaction could notice that itself, but only with a flag in the state, for which every proof would need a lemma.
"""

import ast
from collections.abc import Iterator
from types import CodeType

from checker.lang import source
from checker.lang.errors import Location

_STATEMENTS = frozenset({"get", "get_for_update", "put", "delete"})


def find_stray_statements(code: CodeType) -> Iterator[Location]:
    """Yield each statement of a function on a transaction that it has created, but has not entered at that line."""
    enters_by_hand = not {"__aenter__", "enter_async_context"}.isdisjoint(code.co_names)
    if "transaction" not in code.co_names or enters_by_hand or (function := source.code_node(code)) is None:
        return
    names = set()
    for node in ast.walk(function):
        match node:
            case ast.Assign([ast.Name(name)], call) | ast.withitem(call, ast.Name(name)):
                if isinstance(call, ast.Call) and getattr(call.func, "attr", "") == "transaction":
                    names.add(name)
    for line in _find_uses(function, names):
        yield Location(code.co_filename, line)


def _find_uses(parent: ast.AST, names: set[str]) -> Iterator[int]:
    """Yield the lines of the statements on some transactions, except in a block that enters them."""
    for node in ast.iter_child_nodes(parent):
        match node:
            case ast.Call(ast.Attribute(ast.Name(name), method)) if name in names and method in _STATEMENTS:
                yield node.lineno
            case ast.AsyncWith(items):
                entered = {each.id for item in items for each in source.nodes_in(item, ast.Name)}
                yield from _find_uses(node, names - entered)
            case ast.FunctionDef() | ast.AsyncFunctionDef() | ast.Lambda():
                pass  # the block may call it
            case _:
                yield from _find_uses(node, names)
