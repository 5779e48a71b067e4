"""Recognises the places that iterate over a set or dict and discard its order at once.

    sum(n for n in s.stock.values())         list(islice(s.acks, 2))

On the left every item reaches a consumer that treats all items alike, so one order stands for all. Anything that is not
of this shape may depend on the order, as on the right. This assumes that a function which is called for each item
changes nothing that the next call reads, that a variable holds no half-read iterator, and that sums are exact. It says
nothing about the order of a set or dict that is built here. `tests/frontend/test_order_free.py` has expressions of both sorts.
"""

from __future__ import annotations

import ast
import dis
from itertools import islice

from checker.lang import source
from checker.lang.thawed import Site

CONSUMERS = frozenset({"all", "any", "frozenset", "len", "max", "min", "set", "sorted", "sum"})


def is_order_free(site: Site) -> bool:
    """True if the order in which a site reads its items is known not to matter."""
    code, instruction, _ = site
    tree = source.module_tree(code.co_filename)
    line, end_line, column, end_column = next(islice(code.co_positions(), instruction // 2, None))
    if tree is None or line is None or end_line is None or column is None or end_column is None:
        return False
    # Breadth first, so these are the site's ancestors, from the outermost to the expression itself.
    path = [
        node
        for node in ast.walk(tree)
        if isinstance(node, ast.expr)
        and (node.lineno, node.col_offset) <= (line, column)
        and (end_line, end_column) <= (node.end_lineno, node.end_col_offset)
    ]
    # Some versions of CPython place the start of a comprehension at its iterable, which may be any expression.
    operation = dis.opname[code.co_code[instruction]]
    # From 3.15 on, the call that creates a generator starts it.
    is_start = operation == "GET_ITER" or (
        operation == "CALL" and bool(path) and isinstance(path[-1], ast.GeneratorExp)
    )
    inner = path.pop() if is_start and len(path) > 1 and not _is_comprehension(path[-1]) else None
    if operation == "FOR_ITER" or (not is_start and path and _may_be_lazy(path[-1])):
        return False
    for node in reversed(path):
        if source.nodes_in(node, ast.NamedExpr) or (inner is not None and inner not in _list_inputs(node)):
            return False
        if _discards_order(node):
            return True
        if not _list_inputs(node):
            return False
        inner = node
    return False


def _is_comprehension(node: ast.expr) -> bool:
    return isinstance(node, ast.GeneratorExp | ast.ListComp | ast.SetComp | ast.DictComp)


def _may_be_lazy(node: ast.expr) -> bool:
    """True if a node may drive an iterator that reads the set, as in `set(islice(chain(items), 2))`."""
    return any(isinstance(each, ast.Call) for each in _list_inputs(node))


def _list_inputs(node: ast.expr) -> list[ast.expr]:
    """Return the operands whose items a node passes on or consumes without regard to their positions."""
    match node:
        case ast.GeneratorExp() | ast.ListComp() | ast.SetComp() | ast.DictComp():
            return [generator.iter for generator in node.generators]
        case ast.Call(ast.Name(name), [items]) if name in CONSUMERS | {"list", "tuple"}:
            return [items]
        case (
            ast.Call(ast.Name("map" | "filter"), [_, items])
            | ast.Call(ast.Attribute(items, "keys" | "values" | "items"), [])
            | ast.Compare(_, [ast.In() | ast.NotIn()], [items])
        ):
            return [items]
    return []


def _discards_order(node: ast.expr) -> bool:
    match node:
        case ast.Call(ast.Name(name), [_], keywords) if name in CONSUMERS:
            return all(keyword.arg in {"default", "reverse"} for keyword in keywords)  # a key may tie
        case ast.SetComp() | ast.Compare(_, [ast.In() | ast.NotIn()]):
            return True
        case ast.DictComp(ast.Name(key), ast.expr(), [ast.comprehension(ast.Name(name))]):
            return key == name
        case ast.DictComp(ast.Name(key), _, [ast.comprehension(ast.Tuple([ast.Name(name), _]), items)]):
            return key == name and ast.unparse(items).endswith(".items()")  # other keys may collide
    return False
