"""Finds the changed lines that never run. A pass says nothing about them.

A statement has changed if the other version has none with the same text, the same values of its constants, and the
same statements around and before it. So moving a statement, or deleting the one before it, changes it too. This
applies in both directions: a guard that the change deletes must have fired in the old version.

Invariant: a line counts as run only if CPython has executed it in a step from a reachable state.
"""

import ast
import re
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from types import CodeType
from typing import Any

from attrs import field, frozen

from checker.checking.novel_steps import list_novel_steps
from checker.checking.plan.simulation import can_simulate
from checker.engine.declare import declare, declare_tabulated
from checker.engine.reference.system import ReferenceSystem
from checker.engine.reference.watchdog import Watchdog
from checker.engine.search.system import OutOfBudget
from checker.frontend.code_tracer import CodeTracer, find_instructions
from checker.frontend.marks import roles_in
from checker.frontend.reader import has_processes
from checker.lang import source
from checker.lang.errors import Location, QuorateError
from checker.lang.guesses import restart_if_outgrown
from checker.lang.introspection import signature
from checker.lang.model import Model
from checker.tools.diff.assertions import is_failure
from checker.tools.diff.reached_code import is_own
from checker.tools.diff.searching import Searching
from checker.tools.diff.step_code import Routine, StepCode

MAX_STATES, CLUSTER_STATES = 3_000, 300
"""How many states of each instance are expanded. The simulator gets further in a cluster."""


@frozen
class Part:
    """A statement without its body, or an expression that its statement may skip."""

    routine: Routine
    node: ast.stmt | ast.expr
    key: tuple[Any, ...] = field(eq=False)

    @property
    def at(self) -> Location:
        """Where it begins."""
        return source.at_node(self.routine.function.__code__.co_filename, self.node)

    @property
    def text(self) -> str:
        """Its first line."""
        return source.node_text(self.at.file, self.node).partition("\n")[0].removesuffix(":")

    @property
    def decides_retry(self) -> bool:
        """True for a loop around an `await`, and for a comparison inside one."""
        is_test = isinstance(self.node, ast.For) or any(isinstance(x, ast.Compare) for x in _walk(self.node))
        around = (self.node, *(node for node, _ in self.routine.ancestors(self.node)))
        loops = (node for node in around if isinstance(node, ast.For | ast.While))
        return is_test and any(source.nodes_in(loop, ast.Await) for loop in loops)

    def find_instructions(self) -> dict[CodeType, frozenset[int]]:
        """Return the offsets of the instructions within its source. A declaration has none."""
        return find_instructions(self.routine.function.__code__, self.node)


def list_changed_parts(
    old: StepCode, new: StepCode, edited: Collection[str]
) -> tuple[list[Part], list[Part]]:
    """Return the parts of each version that the other one lacks. The `edited` fields have other defaults or types."""
    before, after = (list(_list_parts(code, {name: [id(code)] for name in edited})) for code in (old, new))

    def subtract(own: Sequence[Part], other: Sequence[Part]) -> list[Part]:
        surplus = Counter(part.key for part in own) - Counter(part.key for part in other)
        return [part for part in own if part.key in surplus and part.find_instructions()]

    removed = [part for part in subtract(before, after) if not isinstance(part.node, ast.Pass)]
    return removed, subtract(after, before)


def _list_parts(code: StepCode, edits: dict[str, list[Any]]) -> Iterator[Part]:
    roles = roles_in(type(code.model))
    for routine in code.routines:
        file = routine.function.__code__.co_filename
        if source.is_generated(file) or not is_own(file):
            continue
        if routine.name in roles and roles[routine.name].kind in ("fairness", "final", "boundary"):
            continue  # they belong to the definitions of the properties
        parameters = signature(routine.function).parameters.values()
        values = edits | {name: [*each, *edits.get(name, ())] for name, each in code.settings.items()}
        values |= {path[-1]: [value] for path, value in routine.outer_values().items()}
        values |= {each.name: [each.default] for each in parameters if each.default is not each.empty}
        # Turning a flag off leaves a branch dead on purpose, so only the test itself has changed.
        numbers = {name: [x for x in each if type(x) is not bool] for name, each in values.items()}
        for node, parent in routine.parents.items():
            if isinstance(node, ast.stmt) and not (_is_docstring(node) or is_failure(code, routine, node)):
                name, block = next(x for x in ast.iter_fields(parent) if type(x[1]) is list and node in x[1])
                earlier = [each for each in block[: block.index(node)] if not _is_docstring(each)]
                around = routine.name if parent is routine.node else _describe(parent, numbers)
                context = around, name, *(_describe(each, {}) for each in earlier[-1:])
                yield Part(routine, node, (context, _describe(node, values)))
            elif isinstance(node, ast.expr) and (guard := _find_guard(parent, node)) is not None:
                is_first = node is getattr(parent, "body", None)
                yield Part(routine, node, (_describe(guard, numbers), is_first, _describe(node, values)))


def _find_guard(parent: ast.AST, node: ast.expr) -> ast.AST | None:
    """Return what decides whether an expression is evaluated; None if it is whenever its parent is."""
    match parent:
        case ast.IfExp() if node is not parent.test and ast.unparse(node) != "None":
            return parent.test
        case ast.BoolOp(values=operands) if node is not operands[0]:
            return operands[operands.index(node) - 1]
        case ast.comprehension() if node in parent.ifs:
            return parent.iter
        case ast.ListComp() | ast.SetComp() | ast.DictComp() | ast.GeneratorExp():
            return parent.generators[-1]
        case ast.Lambda():
            return parent.args
    return None


def _describe(root: ast.AST, values: Mapping[str, Sequence[Any]]) -> tuple[Any, ...]:
    """Return the syntax of a node, and the values of its names. A function's body has parts of its own."""
    nodes = list(_walk(root))
    names = [
        name for node in nodes for key in ("id", "attr", "name", "arg") if (name := getattr(node, key, ""))
    ]
    literals = [repr(node.value) for node in nodes if isinstance(node, ast.Constant)]
    read = (value for name in names for value in values.get(name, ()))
    constants = (getattr(value, "__name__", None) or repr(value) for value in read)
    return *map(type, nodes), *names, *literals, *(re.sub(" at 0x\\w+", "", text) for text in constants)


def _walk(node: ast.AST) -> Iterator[ast.AST]:
    """Yield a node and its descendants, without the statements that it contains."""
    yield node
    for child in ast.iter_child_nodes(node):
        if not isinstance(child, ast.stmt | ast.ExceptHandler | ast.match_case):
            yield from _walk(child)


def _is_docstring(node: ast.stmt) -> bool:
    return isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)


def find_unrun(parts: Sequence[Part], instances: Iterable[Model[Any]], searching: Searching) -> list[Part]:
    """Return the parts that ran in none of the instances, without those inside another one."""
    tracer = CodeTracer({part: part.find_instructions() for part in parts})
    simulated = set()
    for model in instances:
        is_cluster, has_crashes = can_simulate(model), bool(getattr(model, "crashes", 0))
        if not tracer.unrun or searching.is_over() or (is_cluster and has_crashes in simulated):
            continue  # the simulator raises the bounds, the crashes and the number of nodes by itself
        states = searching.request.max_states or (CLUSTER_STATES if is_cluster else MAX_STATES)
        if is_cluster:  # the simulator reaches most lines much sooner than a search
            simulated.add(has_crashes)
            with suppress(QuorateError, OutOfBudget):  # the searches have reported any error that counts
                searching.simulation(model, (), {}).visit(tracer.installed, lambda: not tracer.unrun)
        if tracer.unrun:
            with suppress(QuorateError, OutOfBudget):
                watchdog = Watchdog(searching.left(), searching.request.stopped)
                watchdog.run(partial(_explore, model, states, tracer, searching))
    nodes = {part.node for part in parts if part in tracer.unrun}
    outermost = (
        part
        for part in parts
        if part.node in nodes and nodes.isdisjoint(node for node, _ in part.routine.ancestors(part.node))
    )
    return sorted(outermost, key=lambda part: (part.at.file, part.at.line))


@restart_if_outgrown
def _explore(model: Model[Any], limit: int, tracer: CodeTracer, searching: Searching) -> None:
    """Expand states, the most novel first. A new declaration has nothing memoised, so all code really runs."""
    system = ReferenceSystem(declare_tabulated(model) if has_processes(model) else declare(model))
    for _ in list_novel_steps(system, limit, tracer.installed):
        if not tracer.unrun or searching.is_over():
            break
