"""Detects late binding: a function that was made in a finished loop sees only the last value of the loop variable.

    tests = [lambda s: s.done[i] for i in range(3)]

When this is done all three see the last `i`, and the others are gone.  What the source says of the loop is
compared with where Python is now.
"""

from __future__ import annotations

import ast
import gc
import inspect
import sys
from collections.abc import Iterator
from functools import lru_cache
from itertools import islice
from types import CellType, CodeType, FrameType, FunctionType, GeneratorType
from typing import Any

from attrs import frozen

from checker.lang import source
from checker.lang.errors import Location, SpecError

Place = tuple[int, int]
Span = tuple[Place, Place]
"""A stretch of a file: from a line and column to another."""

COMPREHENSIONS = (ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp)
LOOPS = (ast.For, ast.AsyncFor, ast.While)
FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda)


def last_round_of(function: FunctionType, name: str, cell: CellType) -> None:
    """Raises SpecError if a function was made in a loop that is over, and sees what `name` was last."""
    span = _loops(function).get(name)
    if span is None or _runs(function.__code__.co_filename, span) or _waits(cell):
        return
    raise SpecError(
        "closure/last-round",
        f"this function sees only the last `{name}`: the loop that made it is over",
        why=f"Python looks `{name}` up when the function is called, and not when it is made.",
        instead=f"Give it to an operator inside the loop, as in all_of(*(now(lambda s: ...) for {name} in ...)), or "
        f"keep the value: lambda s, {name}={name}: ... What is no lambda is made in a function that is given `{name}`.",
        at=place_of(function),
    )


def place_of(function: FunctionType) -> Location | None:
    """Where a function or a lambda stands."""
    code = inspect.unwrap(function).__code__
    node = source.code_node(code)
    return None if node is None else source.at_node(code.co_filename, node)


# -- where Python is ------------------------------------------------------------------------------


def _runs(file: str, span: Span) -> bool:
    """Whether a stretch of a file is being run, by the caller or one of its callers."""
    frame: FrameType | None = sys._getframe(1)
    while frame is not None:
        if frame.f_code.co_filename == file and _is_within(_running(frame), span):
            return True
        frame = frame.f_back
    return False


def _running(frame: FrameType) -> Span:
    """What a frame is at."""
    places = islice(frame.f_code.co_positions(), frame.f_lasti // 2, None)
    line, end_line, column, end_column = next(places, (None, None, None, None))
    if line is None or end_line is None or column is None or end_column is None:
        return (frame.f_lineno, 0), (frame.f_lineno, 0)
    return (line, column), (end_line, end_column)


def _is_within(inner: Span, outer: Span) -> bool:
    return outer[0] <= inner[0] and inner[1] <= outer[1]


def _waits(cell: CellType) -> bool:
    """Whether a variable is that of a generator which waits for its next round."""
    return any(isinstance(one, GeneratorType) for one in gc.get_referrers(cell))


# -- what the source says -------------------------------------------------------------------------


@frozen
class _Code:
    """The code of a function with its places: of two lambdas in one line Python says that they are equal."""

    code: CodeType
    places: tuple[Any, ...]


def _loops(function: FunctionType) -> dict[str, Span]:
    """The variables around a function that change from round to round of a loop in which the function is made,
    each with the innermost such loop."""
    code = function.__code__
    return _loops_around(code.co_filename, _Code(code, tuple(code.co_positions())))


@lru_cache(maxsize=1024)
def _loops_around(file: str, made: _Code) -> dict[str, Span]:
    left = set(made.code.co_freevars)
    node, tree = source.code_node(made.code), source.module_tree(file)
    found: dict[str, Span] = {}
    if node is None or tree is None:
        return found
    inner: ast.AST = node
    ends = False
    for up in _around(tree, inner):
        ends, inner = ends or _leaves_after(up, inner), up
        if isinstance(up, (*LOOPS, *COMPREHENSIONS)):
            for name in set() if ends else left & _assigned(up):
                found.setdefault(name, _span(up))
            ends = False
        if isinstance(up, (*FUNCTIONS, *COMPREHENSIONS)):
            left -= _assigned(up)
    return found


def _leaves_after(block: ast.AST, statement: ast.AST) -> bool:
    """Whether a loop is left once a statement in a block of it is done: no further round changes its variables."""
    found = [
        part for part in (getattr(block, "body", ()), getattr(block, "orelse", ())) if isinstance(part, list)
    ]
    return any(statement in part and isinstance(part[-1], ast.Break) for part in found)


def _span(node: Any) -> Span:
    return (node.lineno, node.col_offset), (node.end_lineno, node.end_col_offset)


def _around(tree: ast.Module, node: ast.AST) -> Iterator[ast.AST]:
    """What a node stands in, innermost first."""
    parents = _parents(tree)
    while (up := parents.get(node)) is not None:
        yield up
        node = up


@lru_cache(maxsize=64)
def _parents(tree: ast.Module) -> dict[ast.AST, ast.AST]:
    return {inner: node for node in ast.walk(tree) for inner in ast.iter_child_nodes(node)}


def _assigned(node: ast.AST) -> set[str]:
    """The variables that a loop or function assigns: those of its own, not of functions inside."""
    if isinstance(node, COMPREHENSIONS):
        return {name for one in node.generators for name in _stored(one.target)}
    if isinstance(node, FUNCTIONS):
        given = node.args
        more = [one for one in (given.vararg, given.kwarg) if one is not None]
        names = {one.arg for one in (*given.posonlyargs, *given.args, *given.kwonlyargs, *more)}
        body: Any = node.body
        return names | {
            name for part in (body if isinstance(body, list) else [body]) for name in _stored(part)
        }
    return set(_stored(node))


def _stored(node: ast.AST) -> Iterator[str]:
    if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
        yield node.id
    if isinstance(node, ast.FunctionDef | ast.ClassDef):
        yield node.name
    if isinstance(node, (*FUNCTIONS, ast.ClassDef)):
        return
    for inner in ast.iter_child_nodes(node):
        if not isinstance(inner, ast.comprehension):
            yield from _stored(inner)
