"""Tells a loop of a blocking process that nears its end from one that polls.

This only decides how far a loop is followed, so a wrong answer hides nothing that the verdict does not report.
"""

from __future__ import annotations

import ast
from functools import lru_cache

from checker.engine.asyncio.blocking.messages import Frame, Kind, Message
from checker.lang import source

MAX_ATTEMPTS = 32
"""A loop over a longer `range` counts as polling if it can end early."""


def is_progress(earlier: Message, later: Message) -> bool:
    """True if a finite loop has led from one request to another at the same position.

    That loop is in the innermost call that both stacks share.
    """
    shared = [new for old, new in zip(earlier.stack, later.stack, strict=False) if old == new]
    is_new = later.kind is Kind.CALL and earlier.subject.topic != later.subject.topic
    return not shared or _is_finite(shared[-1]._replace(serial=0), is_new=is_new)


@lru_cache(maxsize=4096)
def _is_finite(frame: Frame, *, is_new: bool) -> bool:
    """True if all loops around a line seem to end. A request that `is_new` has other arguments than the last one."""
    tree = source.module_tree(frame.file)
    if tree is None:
        return False

    def is_finite(loop: ast.While | ast.For | ast.AsyncFor) -> bool:
        has_exit = any(isinstance(node, ast.Break | ast.Return) for node in ast.walk(loop))
        if isinstance(loop, ast.While):
            return not has_exit and _counts(loop)
        length = _measure(loop.iter, tree)
        return not has_exit or (is_new if length is None else length <= MAX_ATTEMPTS)

    loops = (x for x in source.nodes_in(tree, ast.stmt) if isinstance(x, ast.While | ast.For | ast.AsyncFor))
    return all(
        is_finite(x) for x in loops if frame.first_line <= x.lineno <= frame.line <= (x.end_lineno or 0)
    )


def _counts(loop: ast.While) -> bool:
    """True if the body adds to a variable of the condition, or takes from it."""
    changed: list[ast.expr] = [node.target for node in source.nodes_in(loop, ast.AugAssign)]
    changed += [node.value for node in source.nodes_in(loop, ast.Attribute) if node.attr.startswith("pop")]
    return not {*map(ast.unparse, changed)}.isdisjoint(map(ast.unparse, ast.walk(loop.test)))


def _measure(node: ast.expr, module: ast.Module) -> int | None:
    """Return a bound on the length of a literal or a `range`, also through a constant of the module."""
    match node:
        case ast.Constant(int(number)):
            return number
        case ast.List(items) | ast.Tuple(items):
            return len(items)
        case ast.Call(ast.Name("range"), [stop] | [_, stop, *_]) | ast.BinOp(
            stop, ast.Add() | ast.Sub(), ast.Constant(1)
        ):
            return _measure(stop, module)
        case ast.Name(name):
            values = (
                x.value
                for x in module.body
                if isinstance(x, ast.Assign) and ast.unparse(x.targets[0]) == name
            )
            return next(
                (_measure(x, module) for x in values if isinstance(x, ast.Constant | ast.List | ast.Tuple)),
                None,
            )
    return None
