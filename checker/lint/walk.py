"""Walks the syntax tree of a function, tracking scopes, and applies the lint rules to each node."""

from __future__ import annotations

import ast
import inspect
from collections.abc import Iterable, Iterator
from typing import Any, Never, NoReturn

from attrs import frozen

from checker.frontend.inference.expressions import inside
from checker.frontend.inference.hints import options
from checker.frontend.inference.scope import Names
from checker.frontend.references import MISSING
from checker.lang.temporal import Formula
from checker.lint.comparisons import compared, never_matches, never_meet
from checker.lint.dropped import dropped, gives_a_generator, helped, lost_at_end
from checker.lint.finding import Finding
from checker.lint.functions import Looked, inside_function
from checker.lint.ineffective import (
    of_a_length,
    one_item,
    one_round,
    one_state_of_a_step,
    read_twice,
    settled,
    takes_everything,
    with_itself,
)
from checker.lint.truth import alternatives, decided, quantified

PREDICATES = ("always", "sometimes", "lemma", "final", "boundary")


def findings(target: Looked) -> Iterator[Finding]:
    """Yield the lint findings for a function."""
    result = target.result
    truth = target.role in PREDICATES or result is bool
    if target.role is not None and inspect.isgeneratorfunction(target.function):
        yield from gives_a_generator(target.node)
    if target.role == "always":
        yield from one_state_of_a_step(target.node)
    yield from read_twice(target.node, target.names)
    walk = _Walk(target.state, truth=truth)
    for statement in target.node.body:
        yield from walk.node(statement, target.names)
    if target.role in ("action", "initial") or _gives_something(result):
        yield from lost_at_end(target.node, target.names)


def _gives_something(result: Any) -> bool:
    """True if a return annotation says that the function returns a value."""
    return result not in (None, "None", "NoReturn", NoReturn, Never) and options(result) != (type(None),)


@frozen
class _Walk:
    """Lints one function. `truth` is true if its return value is used as a condition."""

    state: Any
    truth: bool

    def node(self, node: ast.AST, names: Names) -> Iterator[Finding]:
        """Lint a statement or an expression, recursively."""
        handler = getattr(self, f"_{type(node).__name__.lower()}", None)
        yield from self.parts(node, names) if handler is None else handler(node, names)

    def parts(self, node: ast.AST, names: Names) -> Iterator[Finding]:
        """Lint the children of a node."""
        for part in ast.iter_child_nodes(node):
            yield from self.node(part, names)

    def all(self, nodes: Iterable[ast.AST], names: Names) -> Iterator[Finding]:
        """Lint several nodes in order."""
        for node in nodes:
            yield from self.node(node, names)

    def test(self, node: ast.expr, names: Names, *, operand: bool = False) -> Iterator[Finding]:
        """Lint an expression that is used as a condition."""
        if isinstance(node, ast.BoolOp):
            yield from settled(node)
            for part in node.values:
                yield from self.test(part, names, operand=True)
        elif isinstance(node, ast.UnaryOp) and isinstance(node.op, ast.Not):
            yield from self.test(node.operand, names, operand=operand)
        elif isinstance(node, ast.IfExp):
            yield from self.test(node.test, names)
            yield from self.test(node.body, names)
            yield from self.test(node.orelse, names)
        else:
            yield from decided(node, names, operand=operand)
            yield from self.node(node, names)

    # -- statements --

    def _expr(self, node: ast.Expr, names: Names) -> Iterator[Finding]:
        problems = [*dropped(node, names), *helped(node, names)]
        yield from problems or self.node(node.value, names)

    def _if(self, node: ast.If | ast.While, names: Names) -> Iterator[Finding]:
        yield from self.test(node.test, names)
        yield from self.all([*node.body, *node.orelse], names)

    _while = _if

    def _for(self, node: ast.For, names: Names) -> Iterator[Finding]:
        yield from one_round(node)
        yield from self.parts(node, names)

    def _try(self, node: ast.Try, names: Names) -> Iterator[Finding]:
        for statement in node.body:  # a bare expression here may just test whether it raises
            tried = statement.value if isinstance(statement, ast.Expr) else statement
            yield from self.node(tried, names)
        yield from self.all([*node.orelse, *node.finalbody], names)
        for handler in node.handlers:
            yield from self.all(handler.body, names)

    def _assert(self, node: ast.Assert, names: Names) -> Iterator[Finding]:
        yield from self.test(node.test, names)

    def _return(self, node: ast.Return, names: Names) -> Iterator[Finding]:
        if node.value is not None:
            yield from self.test(node.value, names) if self.truth else self.node(node.value, names)

    def _match(self, node: ast.Match, names: Names) -> Iterator[Finding]:
        yield from self.node(node.subject, names)
        for case in node.cases:
            yield from never_matches(node.subject, case.pattern, names)
            yield from takes_everything(case, names)
            if case.guard is not None:
                yield from self.test(case.guard, names)
            yield from self.all(case.body, names)

    def _functiondef(self, node: ast.FunctionDef, names: Names) -> Iterator[Finding]:
        yield from _Walk(self.state, truth=False).all(node.body, inside_function(node, names))

    def _classdef(self, node: ast.ClassDef, names: Names) -> Iterator[Finding]:
        yield from ()

    # -- expressions --

    def _lambda(self, node: ast.Lambda, names: Names) -> Iterator[Finding]:
        yield from self.node(node.body, inside_function(node, names))

    def _ifexp(self, node: ast.IfExp, names: Names) -> Iterator[Finding]:
        yield from self.test(node.test, names)
        yield from self.all([node.body, node.orelse], names)

    def _boolop(self, node: ast.BoolOp, names: Names) -> Iterator[Finding]:
        yield from settled(node)
        for part in node.values[:-1]:
            yield from self.test(part, names, operand=True)
        yield from self.node(node.values[-1], names)
        yield from alternatives(node, names)

    def _unaryop(self, node: ast.UnaryOp, names: Names) -> Iterator[Finding]:
        yield from self.test(node, names) if isinstance(node.op, ast.Not) else self.parts(node, names)

    def _compare(self, node: ast.Compare, names: Names) -> Iterator[Finding]:
        yield from compared(node, names)
        yield from with_itself(node, names)
        yield from of_a_length(node, names)
        yield from self.parts(node, names)

    def _call(self, node: ast.Call, names: Names) -> Iterator[Finding]:
        yield from quantified(node, names)
        yield from never_meet(node, names)
        function = names.static(node.func)
        if function in (all, any, bool) and len(node.args) == 1:
            yield from self._asked(node.args[0], names, every=function is all)
        elif getattr(function, "__module__", None) == Formula.__module__:
            for argument in node.args:
                if isinstance(argument, ast.Lambda):
                    yield from self.test(argument.body, inside_function(argument, names, self.state))
                else:
                    yield from self.node(argument, names)
        else:
            yield from self.parts(node, names)

    def _asked(self, node: ast.expr, names: Names, *, every: bool) -> Iterator[Finding]:
        """Lint the argument of `all`, `any` or `bool`."""
        if not isinstance(node, ast.GeneratorExp | ast.ListComp):
            yield from self.node(node, names)
            return
        yield from self._generators(node.generators, names)
        inner = inside(node.generators, names)
        is_variable = isinstance(node.elt, ast.Name) and names.static(node.elt) is MISSING
        if is_variable and not every:  # any(x for x in xs if ...) only tests for existence
            yield from self.node(node.elt, inner)
        else:
            yield from self.test(node.elt, inner)

    def _generators(self, generators: list[ast.comprehension], names: Names) -> Iterator[Finding]:
        for index, generator in enumerate(generators):
            yield from self.node(generator.iter, inside(generators[:index], names))
            for test in generator.ifs:
                yield from self.test(test, inside(generators[: index + 1], names))

    def _listcomp(
        self, node: ast.ListComp | ast.SetComp | ast.GeneratorExp, names: Names
    ) -> Iterator[Finding]:
        yield from self._generators(node.generators, names)
        yield from self.node(node.elt, inside(node.generators, names))

    _generatorexp = _listcomp

    def _setcomp(self, node: ast.SetComp, names: Names) -> Iterator[Finding]:
        yield from one_item(node)
        yield from self._listcomp(node, names)

    def _dictcomp(self, node: ast.DictComp, names: Names) -> Iterator[Finding]:
        yield from self._generators(node.generators, names)
        yield from self.all([node.key, node.value], inside(node.generators, names))
