"""Syntactic analyses of Python statements: how control leaves them, and which names they assign or use."""

from __future__ import annotations

import ast
from collections.abc import Iterable, Sequence


def can_fall_through(statements: Sequence[ast.stmt]) -> bool:
    """True if control may reach the end of a block."""
    return all(_can_fall_through(statement) for statement in statements)


def _can_fall_through(node: ast.stmt) -> bool:
    match node:
        case ast.Return() | ast.Raise() | ast.Continue() | ast.Break():
            return False
        case ast.If(body=then, orelse=other):
            return can_fall_through(then) or can_fall_through(other)
        case ast.Match(cases=cases):
            last = cases[-1]
            has_catch_all = (
                last.guard is None and isinstance(last.pattern, ast.MatchAs) and not last.pattern.pattern
            )
            return not has_catch_all or any(can_fall_through(case.body) for case in cases)
        case _:
            return True


def can_exit_early(statements: Sequence[ast.stmt]) -> bool:
    """True if a block may exit early through `return`, `continue` or `break`."""
    return any(_can_exit_early(statement, in_loop=False) for statement in statements)


def _can_exit_early(node: ast.AST, *, in_loop: bool) -> bool:
    if isinstance(node, ast.Return):
        return True
    if isinstance(node, ast.Continue | ast.Break):
        return not in_loop
    if isinstance(node, ast.expr):
        return False
    nested = in_loop or isinstance(node, ast.For)
    return any(_can_exit_early(child, in_loop=nested) for child in ast.iter_child_nodes(node))


def has_break(statements: list[ast.stmt]) -> bool:
    """True if a loop body contains a `break` that is not inside a nested loop."""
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


def assigned_names(nodes: Iterable[ast.AST]) -> list[str]:
    """Return the distinct names that the statements assign, in a deterministic order."""
    names: dict[str, None] = {}
    for node in nodes:
        for inner in ast.walk(node):
            if isinstance(inner, ast.Name) and isinstance(inner.ctx, ast.Store):
                names[inner.id] = None
            elif isinstance(inner, ast.MatchAs | ast.MatchStar) and inner.name is not None:
                names[inner.name] = None
    return list(names)


def used_names(nodes: Iterable[ast.AST]) -> set[str]:
    """Return every name that the statements mention, which over-approximates the names they read."""
    return {n.id for node in nodes for n in ast.walk(node) if isinstance(n, ast.Name)}
