"""Properties of states and steps that hold because nothing tests them.

`not P or Q`, `all(Q for x in xs if P)`, `not any(P and Q for x in xs)` and `Q if P else True` say something only
where Q is asked.  A property is run again with a probe at each such conclusion, over the states that a search has
stored; as soon as one conclusion is asked it is tested, mostly after a few states.  Where none ever is, the
premises are true nowhere, and the property holds for nothing.

Only what the source of the property itself shows is looked at: where it has no conclusion, calls another predicate
for it, or cannot be read, nothing is said.
"""

from __future__ import annotations
import __future__

import ast
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from copy import deepcopy
from functools import lru_cache
from types import CodeType, FunctionType

from checker.diagnostics import Diagnostic, WarningCode
from checker.explore.reference.system import ReferenceSystem
from checker.explore.system import State
from checker.lang import source
from checker.lang.declarations import Property
from checker.lang.introspection import type_parameters_in_scope

PROBE = "__quorate_asked__"
"""What a probe is called in the code of a property."""


def untested_properties(
    system: ReferenceSystem, names: Collection[str], states: Sequence[State]
) -> tuple[Diagnostic, ...]:
    """Return a warning for each of the properties with these names that holds because nothing tests it.

    `states` are all that the model reaches, one for each orbit at least, and no bound kept others away: of a
    part of them nothing follows.
    """
    found = []
    for prop in system.declaration.properties:
        if prop.name in names and prop.kind in ("always", "step"):
            conclusion = _never_asked(system, prop, states)
            if conclusion is not None:
                where = "state" if prop.kind == "always" else "step"
                text = f"`{conclusion}` is asked of no reachable {where}, so nothing tests `{prop.name}`."
                found.append(Diagnostic(WarningCode.VACUOUS_PROPERTY, text, name=prop.name))
    return tuple(found)


def _never_asked(system: ReferenceSystem, prop: Property, states: Sequence[State]) -> str | None:
    """The conclusion that a property never comes to, as its source has it; None if it is tested, or not known."""
    asked: set[int] = set()
    made = _probed(prop.function, asked.add)
    if made is None:
        return None
    probed, conclusions = made
    looked_at: Iterable[tuple[State, ...]] = ((state,) for state in states)
    for arguments in _steps(system, states) if prop.kind == "step" else looked_at:
        try:
            probed(system.model, *arguments)
        except Exception:
            return None  # the function is more than its source
        if asked:
            return None
    return conclusions[0]


def _steps(system: ReferenceSystem, states: Sequence[State]) -> Iterator[tuple[State, State]]:
    """The steps between states within their types that change something."""
    for state in states:
        for _, _, after in system.successors(state):
            if after != state and system.fault(after, state) is None:
                yield state, after


def _probed(
    function: Callable[..., bool], told: Callable[[int], None]
) -> tuple[Callable[..., bool], list[str]] | None:
    """The same function with a probe at each innermost conclusion, and what these are in the source."""
    made = _with_probes(function)
    if made is None:
        return None
    code, conclusions = made
    namespace = {**function.__globals__, **type_parameters_in_scope(function), PROBE: told}
    exec(code, namespace)  # noqa: S102 - the spec's own text
    return namespace[function.__name__], conclusions


@lru_cache(maxsize=1024)
def _with_probes(function: Callable[..., bool]) -> tuple[CodeType, list[str]] | None:
    """The definition of a function with probes, compiled, and its conclusions; None where it has none."""
    known = source.function_node(function)
    if known is None or not isinstance(function, FunctionType):
        return None
    if set(function.__code__.co_freevars) - type_parameters_in_scope(function).keys():
        return None
    node = deepcopy(known[1])
    node.decorator_list, node.returns = [], None
    for argument in ast.walk(node.args):
        if isinstance(argument, ast.arg):
            argument.annotation = None
    probes = _Probes()
    node = probes.visit(node)
    if not probes.conclusions:
        return None
    module = ast.fix_missing_locations(ast.Module([node], []))
    node.name = function.__name__
    flags = __future__.annotations.compiler_flag
    return compile(module, known[0], "exec", flags, dont_inherit=True), probes.conclusions


class _Probes(ast.NodeTransformer):
    """Puts a probe at each conclusion in which there is no other."""

    def __init__(self) -> None:
        self.conclusions: list[str] = []

    def visit_FunctionDef(self, node: ast.FunctionDef) -> ast.AST:
        """`if not P: return True`, and what is returned in the end."""
        last = node.body[-1]
        if any(map(_lets_pass, node.body)) and isinstance(last, ast.Return) and last.value is not None:
            last.value = self._conclusion(last.value)
            return node
        return self.generic_visit(node)

    def visit_BoolOp(self, node: ast.BoolOp) -> ast.AST:
        """`not P or Q`: the last of the alternatives."""
        if isinstance(node.op, ast.Or) and _is_not(node.values[0]):
            node.values[-1] = self._conclusion(node.values[-1])
            return node
        return self.generic_visit(node)

    def visit_UnaryOp(self, node: ast.UnaryOp) -> ast.AST:
        """`not (P and Q)`, and the same of something in a collection."""
        match node:
            case ast.UnaryOp(ast.Not(), ast.BoolOp(ast.And(), parts)) | ast.UnaryOp(
                ast.Not(), ast.Call(ast.Name("any"), [ast.GeneratorExp(ast.BoolOp(ast.And(), parts))])
            ):
                parts[-1] = self._conclusion(parts[-1])
                return node
            case ast.UnaryOp(ast.Not(), ast.Call(ast.Name("any"), [ast.GeneratorExp() as each])):
                each.elt = self._conclusion(each.elt)
                return node
        return self.generic_visit(node)

    def visit_IfExp(self, node: ast.IfExp) -> ast.AST:
        """`Q if P else True`."""
        if _is_true(node.orelse):
            node.body = self._conclusion(node.body)
            return node
        return self.generic_visit(node)

    def visit_Call(self, node: ast.Call) -> ast.AST:
        """`all(Q for x in xs if P)`."""
        match node:
            case ast.Call(ast.Name("all"), [ast.GeneratorExp() as each]):
                each.elt = self._conclusion(each.elt)
                return node
        return self.generic_visit(node)

    def _conclusion(self, node: ast.expr) -> ast.expr:
        """A conclusion with a probe, unless one lies inside."""
        text, before = ast.unparse(node), len(self.conclusions)
        inner: ast.expr = self.visit(node)
        if len(self.conclusions) > before:
            return inner
        self.conclusions.append(text)
        told = ast.Call(ast.Name(PROBE, ast.Load()), [ast.Constant(before)], [])
        return ast.Subscript(ast.Tuple([told, inner], ast.Load()), ast.Constant(1), ast.Load())


def _is_not(node: ast.expr) -> bool:
    """`not P`, or `x != y`, which is how `not x == y` is mostly written."""
    match node:
        case ast.UnaryOp(ast.Not()) | ast.Compare(ops=[ast.NotEq() | ast.IsNot() | ast.NotIn()]):
            return True
    return False


def _is_true(node: ast.expr | None) -> bool:
    return isinstance(node, ast.Constant) and node.value is True


def _lets_pass(node: ast.stmt) -> bool:
    """`if ...: return True`."""
    match node:
        case ast.If(body=[ast.Return(value=value)]):
            return _is_true(value)
    return False
