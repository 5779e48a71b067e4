"""Finds code in which a part cannot affect the result, such as `x <= x` or `... or True`."""

from __future__ import annotations

import ast
from collections.abc import Iterator, Sequence
from types import BuiltinFunctionType

from attrs import frozen

from checker.frontend.inference.expressions import infer
from checker.frontend.inference.hints import Lazy, class_of, options
from checker.frontend.inference.scope import Names
from checker.lint.finding import Finding, shown

_EARLIER = ("before", "old", "previous", "prev", "earlier")
_LATER = ("after", "new", "next", "later")


# -- comparisons ----------------------------------------------------------------------------------


def with_itself(node: ast.Compare, names: Names) -> Iterator[Finding]:
    """`before.term <= before.term`; not `f(s) == f(s)`, which may ask whether a function answers alike."""
    left = node.left
    for operator, right in zip(node.ops, node.comparators, strict=True):
        if ast.dump(left) == ast.dump(right) and _only_reads(left, names):
            true = isinstance(operator, ast.Eq | ast.Is | ast.LtE | ast.GtE)
            if true or isinstance(operator, ast.NotEq | ast.IsNot | ast.Lt | ast.Gt):
                what = f"{shown(node)} is always {'true' if true else 'false'}"
                yield Finding(
                    node,
                    "self-comparison",
                    what,
                    "Both sides are the same expression.",
                    "Write what one of them should be.",
                )
        left = right


def of_a_length(node: ast.Compare, names: Names) -> Iterator[Finding]:
    """`len(s.waiting) >= 0`."""
    left, right = node.left, node.comparators[0]
    if len(node.ops) > 1 or not isinstance(left, ast.Call) or names.static(left.func) is not len:
        return
    answer = {ast.GtE: "true", ast.Lt: "false"}.get(type(node.ops[0]))
    if answer is not None and isinstance(right, ast.Constant) and right.value == 0:
        yield Finding(
            node,
            "constant-condition",
            f"{shown(node)} is always {answer}",
            "No length is below 0.",
            f"Write {ast.unparse(left)} {'>' if answer == 'true' else '=='} 0.",
        )


def settled(node: ast.BoolOp) -> Iterator[Finding]:
    """`... or True`, left from a trial."""
    deciding = isinstance(node.op, ast.Or)
    if any(isinstance(part, ast.Constant) and part.value is deciding for part in node.values):
        yield Finding(
            node,
            "constant-condition",
            f"{shown(node)} is always {'true' if deciding else 'false'}",
            f"`{deciding}` settles it, whatever the rest says.",
            f"Leave `{deciding}` out.",
        )


def one_item(node: ast.SetComp) -> Iterator[Finding]:
    """`{Phase.BUSY for n in s.nodes if ...}`, which is to be counted."""
    bound = {
        one.id
        for generator in node.generators
        for one in ast.walk(generator)
        if isinstance(one, ast.Name) and isinstance(one.ctx, ast.Store)
    }
    if not bound & {one.id for one in ast.walk(node.elt) if isinstance(one, ast.Name)}:
        yield Finding(
            node,
            "single-item",
            f"{shown(node)} has one item at most",
            f"{shown(node.elt)} is the same in every round, and a set holds it once.",
            f"Begin with what differs, such as `{sorted(bound)[0]}`, or use any(...).",
        )


def _only_reads(node: ast.expr, names: Names) -> bool:
    """Whether an expression reads a value, and calls nothing but what Python has built in."""
    calls = [one for one in ast.walk(node) if isinstance(one, ast.Call)]
    known = all(isinstance(names.static(one.func), BuiltinFunctionType | type) for one in calls)
    return known and not isinstance(node, ast.Constant)


# -- properties of steps --------------------------------------------------------------------------


def one_state_of_a_step(node: ast.FunctionDef) -> Iterator[Finding]:
    """A property of steps that reads one of its two states only, or has them the wrong way round."""
    places = [one.arg for one in (*node.args.posonlyargs, *node.args.args)]
    if len(places) != 3:
        return
    _, before, after = places
    if before.strip("_") in _LATER and after.strip("_") in _EARLIER:
        yield Finding(
            node,
            "swapped-states",
            f"`{node.name}` takes `{before}` first and `{after}` second",
            "The first parameter is the state before the step, whatever its name is.",
            f"Write def {node.name}(self, {after}, {before}).",
        )
    used = {one.id for part in node.body for one in ast.walk(part) if isinstance(one, ast.Name)}
    for name in (before, after):
        if used and name not in used and not name.startswith("_"):
            yield Finding(
                node,
                "unused-state",
                f"`{node.name}` never reads `{name}`",
                "It is a property of steps, and looks at one of the two states only.",
                f"Compare with `{name}`, or take one state.",
            )


# -- loops ----------------------------------------------------------------------------------------


def one_round(node: ast.For) -> Iterator[Finding]:
    """`for x in xs: if bad(x): return False else: return True`: only the first item is looked at."""
    inside = [one for part in node.body for one in ast.walk(part)]
    if any(isinstance(one, ast.Continue | ast.Yield) for one in inside):
        return
    returns = [one for one in inside if isinstance(one, ast.Return)]
    if len(returns) > 1 and _returns(node.body):
        yield Finding(
            node,
            "single-iteration",
            f"`for {ast.unparse(node.target)} in {ast.unparse(node.iter)}` ends in its first round",
            "Every way through the loop returns, so only the first item is looked at.",
            "Return what holds if no item decides after the loop, not in it.",
        )


def _returns(body: list[ast.stmt]) -> bool:
    """Whether every way through some statements ends the function."""
    last = body[-1]
    if isinstance(last, ast.If):
        return bool(last.orelse) and _returns(last.body) and _returns(last.orelse)
    return isinstance(last, ast.Return | ast.Raise)


# -- generators -----------------------------------------------------------------------------------


@frozen
class _Read:
    """Where a name is read: `ways` are the branches around the place."""

    node: ast.Name
    ways: tuple[tuple[int, str], ...]

    def excludes(self, other: _Read) -> bool:
        """Whether a call that comes here never comes there."""
        mine = dict(self.ways)
        return any(mine.get(place, way) != way for place, way in other.ways)


def read_twice(node: ast.FunctionDef, names: Names) -> Iterator[Finding]:
    """A generator with a name that is read again after it has given all its items."""
    given: dict[str, list[ast.expr | None]] = {}
    for one in ast.walk(node):
        if isinstance(one, ast.Name) and isinstance(one.ctx, ast.Store):
            given.setdefault(one.id, []).append(None)
        if isinstance(one, ast.Assign) and len(one.targets) == 1 and isinstance(one.targets[0], ast.Name):
            given.setdefault(one.targets[0].id, []).append(one.value)
    for name, values in given.items():
        made = [value for value in values if value is not None]
        if len(values) != 2 or len(made) != 1 or not _gives_once(made[0], names):
            continue
        reads = [read for read in _reads(node.body, name, ()) if read.node.id == name]
        again = next((b for i, b in enumerate(reads) for a in reads[:i] if not a.excludes(b)), None)
        if again is not None:
            yield Finding(
                again.node,
                "exhausted-generator",
                f"`{name}` has nothing left when it is read again",
                f"{shown(made[0])} gives each item once.",
                "Write tuple(...) around it.",
            )


def _gives_once(node: ast.expr, names: Names) -> bool:
    found = options(infer(node, names))
    return bool(found) and all(class_of(one) is Lazy for one in found or ())


def _reads(nodes: Sequence[ast.AST], name: str, ways: tuple[tuple[int, str], ...]) -> Iterator[_Read]:
    """Where a name is read, in the order of the source; not what `next(...)` takes of it."""
    for position, node in enumerate(nodes):
        if isinstance(node, ast.Name) and node.id == name and isinstance(node.ctx, ast.Load):
            yield _Read(node, ways)
        elif isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id == "next":
            continue
        elif isinstance(node, ast.If | ast.IfExp):
            yield from _reads([node.test], name, ways)
            body = node.body if isinstance(node.body, list) else [node.body]
            orelse = node.orelse if isinstance(node.orelse, list) else [node.orelse]
            yield from _reads([*body], name, (*ways, (id(node), "then")))
            rest = nodes[position + 1 :] if isinstance(node, ast.If) and _returns(node.body) else []
            yield from _reads([*orelse, *rest], name, (*ways, (id(node), "else")))
            if rest:
                return
        else:
            yield from _reads(list(ast.iter_child_nodes(node)), name, ways)


# -- patterns -------------------------------------------------------------------------------------


def takes_everything(case: ast.match_case, names: Names) -> Iterator[Finding]:
    """`case Ping:`, which gives the name `Ping` to whatever comes."""
    pattern = case.pattern
    if not isinstance(pattern, ast.MatchAs) or pattern.pattern is not None or pattern.name is None:
        return
    if isinstance(names.function.__globals__.get(pattern.name), type):
        yield Finding(
            case.body[0],
            "capture-pattern",
            f"`case {pattern.name}` takes everything",
            "A name alone in a pattern is a new variable, not the class of that name.",
            f"Write case {pattern.name}().",
        )
