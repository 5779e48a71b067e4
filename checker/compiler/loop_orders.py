"""Finds the loops over a set or dict for which the compared orders may not stand for all orders.

    for p in s.promises:             for x in s.items:
        if p.value is not None:          if x != wanted[n]: break
            return p.value               n += 1

Both engines try up to three items in every order, and more items in reverse and in every rotation. The iterations on
the left are independent, so only the first exit and the last write can matter, and the rotations put each item first
and last. On the right an iteration reads what another writes, and one order of 24 may differ. Such a loop is either
made stuck above three items, or reported. This is about the outcome of one loop: where that varies, the reference engine
compares the function's result, and only samples how two such outcomes combine.
`tests/engine/native/test_plain_order.py` has loops of both sorts.
"""

from __future__ import annotations

from math import inf, prod

from attrs import evolve

from checker.compiler import build
from checker.compiler.ir import nodes
from checker.compiler.ir.nodes import BOOL, INT, Expr, Fold, For, Where
from checker.compiler.ir.passes.rewriting import rewrite_program
from checker.compiler.ir.program import Program
from checker.compiler.ir.traversal import iter_subexpressions, rewrite_bottom_up
from checker.compiler.loop_summaries import is_always_independent
from checker.compiler.loops import without_order_check
from checker.lang.errors import Location
from checker.lang.types import BoolType, EnumType, MapType, SetType, SortType


def in_every_order(program: Program, *, may_sample: bool = False) -> Program:
    """Make each loop over a set stuck unless all orders are known to give the same result.

    With `may_sample`, the reversal and the rotations are enough for any loop; report `list_sampled_loops` then.
    """
    functions = {function.name: function for function in program.functions}

    def compare_more(node: Expr) -> Expr:
        if (loop := _find_compared_loop(node)) is None:
            return node
        assert isinstance(node, Fold)
        size, three = nodes.Length(loop.domain, type=INT), build.number(3)
        orders: Expr = nodes.Arithmetic("+", size, build.number(1), type=INT)
        if not (may_sample or is_always_independent(loop, functions)):
            orders = nodes.Stuck("the result may depend on the order of the items", type=INT, at=loop.at)
        orders = build.conditional(build.equal(size, three), build.number(6), orders)
        orders = build.conditional(nodes.Less(size, three, True, type=BOOL), size, orders)
        return evolve(node, domain=nodes.Range(build.number(0), orders, type=node.domain.type))

    return rewrite_program(program, lambda body, _: rewrite_bottom_up(body, compare_more))


def list_sampled_loops(program: Program) -> list[Location | None]:
    """Return where the loops are that may have more than three items, and iterations that depend on each other."""
    functions = {function.name: function for function in program.functions}
    places: dict[Location | None, None] = {}

    def collect(body: Expr, _: object) -> Expr:
        parts = list(iter_subexpressions(body))
        for loop in filter(None, map(_find_compared_loop, parts)):
            items = _find_superset(_resolve(loop.domain, parts))
            if _max_items(items) > 3 and not is_always_independent(evolve(loop, domain=items), functions):
                places[loop.at] = None
        return body

    rewrite_program(program, collect)
    return list(places)


def _find_compared_loop(node: Expr) -> Fold | None:
    """If a node compares the orders of a loop, return that loop."""
    match node, without_order_check(node):
        case Fold(), nodes.MakeTuple([Fold() as loop]):
            return loop
    return None


def _find_superset(items: Expr) -> Expr:
    """Return the set or map whose members a list selects, so that they are known to differ. Else return the list."""
    match items:
        case nodes.Comprehension([For(name, domain), *others], nodes.Local(item)) if item == name:
            if isinstance(domain.type, SetType | MapType) and all(isinstance(each, Where) for each in others):
                return domain
    return items


def _resolve(items: Expr, parts: list[Expr]) -> Expr:
    """Return the value of the variable that holds a loop's items. Its name is fresh, so nothing shadows it."""
    name = items.name if isinstance(items, nodes.Local) else None
    values = [part.value for part in parts if isinstance(part, nodes.Let) and part.name == name]
    return values[0] if len(values) == 1 else items


def _max_items(items: Expr) -> float:
    """Return an upper bound on a collection's size. Capacities and ranges do not count: a step may exceed them."""
    match items, items.type:
        case _, SetType(item=item) | MapType(key=item) if isinstance(item, SortType | EnumType | BoolType):
            return item.count()
        case nodes.Let(body=body), _:
            return _max_items(body)
        case nodes.Comprehension(qualifiers=qualifiers), _:
            return prod(_max_items(each.domain) for each in qualifiers if isinstance(each, For))
    return inf
