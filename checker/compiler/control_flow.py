"""Syntax."""

from __future__ import annotations

import ast
from collections.abc import Iterable, Sequence


def falls(statements: Sequence[ast.stmt]) -> bool:
    """Whether a block may come to its end."""
    return all(_falls(statement) for statement in statements)


def _falls(node: ast.stmt) -> bool:
    match node:
        case ast.Return() | ast.Raise() | ast.Continue() | ast.Break():
            return False
        case ast.If(body=then, orelse=other):
            return falls(then) or falls(other)
        case ast.Match(cases=cases):
            last = cases[-1]
            whole = last.guard is None and isinstance(last.pattern, ast.MatchAs) and not last.pattern.pattern
            return not whole or any(falls(case.body) for case in cases)
        case _:
            return True


def leaves(statements: Sequence[ast.stmt]) -> bool:
    """Whether a block may be left by `return`, `continue` or `break` before its end."""
    return any(_leaves(statement, in_loop=False) for statement in statements)


def _leaves(node: ast.AST, *, in_loop: bool) -> bool:
    if isinstance(node, ast.Return):
        return True
    if isinstance(node, ast.Continue | ast.Break):
        return not in_loop
    if isinstance(node, ast.expr):
        return False
    inside = in_loop or isinstance(node, ast.For)
    return any(_leaves(child, in_loop=inside) for child in ast.iter_child_nodes(node))


def has_break(statements: list[ast.stmt]) -> bool:
    """Whether a `break` among statements is one of this loop."""
    for statement in statements:
        if isinstance(statement, ast.Break):
            return True
        if not isinstance(statement, ast.For):
            children = [n for n in ast.iter_child_nodes(statement) if isinstance(n, ast.stmt)]
            cases = [
                s for n in ast.iter_child_nodes(statement) if isinstance(n, ast.match_case) for s in n.body
            ]
            if has_break([*children, *cases]):
                return True
    return False


def assigned(nodes: Iterable[ast.AST]) -> list[str]:
    """The names that statements give a value, in order, each once."""
    found: dict[str, None] = {}
    for node in nodes:
        for inner in ast.walk(node):
            if isinstance(inner, ast.Name) and isinstance(inner.ctx, ast.Store):
                found[inner.id] = None
            elif isinstance(inner, ast.MatchAs | ast.MatchStar) and inner.name is not None:
                found[inner.name] = None
    return list(found)


def read(nodes: Iterable[ast.AST]) -> set[str]:
    """The names whose values statements use."""
    return {n.id for node in nodes for n in ast.walk(node) if isinstance(n, ast.Name)}
