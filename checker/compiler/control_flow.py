"""Syntactic analyses of Python statements: how control leaves them, and which names they assign or use."""

import ast
from collections.abc import Iterable, Sequence
from functools import lru_cache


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


def blocks_of(node: ast.stmt) -> list[list[ast.stmt]]:
    """Return the blocks directly inside a statement, other than the body of a nested function or class."""
    if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
        return []
    clauses = [*getattr(node, "handlers", ()), *getattr(node, "cases", ())]
    own = [getattr(node, name, []) for name in ("body", "orelse", "finalbody")]
    return [block for block in (*own, *(clause.body for clause in clauses)) if block]


def can_exit_early(statements: Sequence[ast.stmt]) -> bool:
    """True if a block may exit early through `return`, `continue` or `break`."""
    return has_return(statements) or has_jump(statements, ast.Break) or has_jump(statements, ast.Continue)


def has_return(statements: Sequence[ast.stmt]) -> bool:
    """True if a block contains a `return`."""
    return any(isinstance(node, ast.Return) or any(map(has_return, blocks_of(node))) for node in statements)


def has_jump(statements: Sequence[ast.stmt], jump: type[ast.Break | ast.Continue]) -> bool:
    """True if a loop body contains a `break`, or a `continue`, that does not belong to a nested loop."""
    for node in statements:
        blocks = [node.orelse] if isinstance(node, ast.For | ast.While) else blocks_of(node)
        if isinstance(node, jump) or any(has_jump(block, jump) for block in blocks):
            return True
    return False


def assigned_names(nodes: Iterable[ast.AST]) -> list[str]:
    """Return the distinct names that the statements assign, in a deterministic order."""
    return list(dict.fromkeys(name for node in nodes for name in _list_assigned(node)))


@lru_cache(maxsize=4096)
def _list_assigned(node: ast.AST) -> tuple[str, ...]:
    names = []
    for inner in ast.walk(node):
        if isinstance(inner, ast.Name) and isinstance(inner.ctx, ast.Store):
            names.append(inner.id)
        elif isinstance(inner, _NAMING_NODES) and inner.name is not None:
            names.append(inner.name)
        elif isinstance(inner, ast.alias):
            names.append(inner.asname or inner.name.partition(".")[0])
    return tuple(names)


_NAMING_NODES = (ast.MatchAs, ast.MatchStar, ast.FunctionDef, ast.ClassDef, ast.ExceptHandler)


@lru_cache(maxsize=4096)
def local_names(function: ast.FunctionDef) -> frozenset[str]:
    """Return the names that a function assigns, other than the variables of comprehensions and nested functions."""
    names: set[str] = set()
    pending: list[ast.AST] = list(function.body)
    for node in pending:
        if isinstance(node, ast.comprehension):
            pending += [node.iter, *node.ifs]
        elif isinstance(node, ast.FunctionDef | ast.ClassDef):
            names.add(node.name)
        elif isinstance(node, ast.Name | ast.alias | ast.pattern):
            names.update(_list_assigned(node))
        else:
            pending += ast.iter_child_nodes(node)
    return frozenset(names)


@lru_cache(maxsize=4096)
def captured_names(function: ast.FunctionDef) -> frozenset[str]:
    """Return the names that nested functions and named lambdas mention. They are read wherever these are called."""
    nodes = [node for statement in function.body for node in ast.walk(statement)]
    values = [node.value for node in nodes if isinstance(node, ast.Assign | ast.AnnAssign)]
    lambdas = [value for value in values if isinstance(value, ast.Lambda)]
    return frozenset(used_names([*lambdas, *(node for node in nodes if isinstance(node, ast.FunctionDef))]))


def used_names(nodes: Iterable[ast.AST]) -> set[str]:
    """Return every name that the statements mention, which over-approximates the names they read."""
    return {name for node in nodes for name in _names_in(node)}


@lru_cache(maxsize=4096)
def _names_in(node: ast.AST) -> frozenset[str]:
    return frozenset(inner.id for inner in ast.walk(node) if isinstance(inner, ast.Name))
