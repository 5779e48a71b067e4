"""The evaluator: what each node of the IR means for a model of any size.

`Machine.value` gives the value of an expression whose variables have values.  Where evaluating it is stuck, the
formula for that is gathered in `Machine.stuck`, and what the value says there means nothing.  Of quantifiers that
stop early, `stuck` takes in what a later round would do: so it may say too much, and never too little.

The rows are in `scalars`, `collections` and `ranging`; a test fails while one is missing.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any, TypeVar

from checker.compiler.ir.nodes import Expr
from checker.compiler.ir.program import Program
from checker.proofs.first_order.free_constants import FreeConstants
from checker.proofs.first_order.logic import FALSE, TRUE, Formula, Variable, conj, disj, exists
from checker.proofs.first_order.outside import Nowhere, Outside
from checker.proofs.first_order.signature import Signature
from checker.proofs.first_order.values import Value

Environment = dict[str, Value]
Row = Callable[["Machine", Any, Environment], Value]


T = TypeVar("T")


def expect(cls: type[T], value: Value) -> T:
    """A value in the representation that a rule needs.  Raises `Outside` for any other, so that no rule guesses."""
    if not isinstance(value, cls):
        raise Outside("this use of a value that may be of several types or lengths")
    return value


class Machine:
    """Evaluates the expressions of one program."""

    def __init__(
        self, program: Program, free: FreeConstants, signature: Signature, rows: dict[type[Any], Row]
    ) -> None:
        self.free = free
        self.signature = signature
        self.constants = {name: (kind, value) for name, kind, value in program.constants}
        self.functions = {function.name: function for function in program.functions}
        self.stuck: Formula = FALSE
        self._rows = rows

    def value(self, node: Expr, env: Environment) -> Value:
        """The value of an expression.  Raises `Nowhere` where it has none, and `Outside` where there is no formula."""
        try:
            return self._rows[type(node)](self, node, env)
        except Outside as outside:
            outside.at = outside.at or node.at
            raise

    def truth(self, node: Expr, env: Environment) -> Formula:
        """The condition under which an expression holds."""
        return expect(Formula, self.value(node, env))

    def fail(self, condition: Formula) -> None:
        """Note that evaluation is stuck where the condition holds."""
        self.stuck = disj((self.stuck, condition))

    def under(
        self, condition: Formula, node: Expr, env: Environment, variables: Sequence[Variable] = ()
    ) -> Value | None:
        """The value of an expression that is evaluated only where the condition holds, for each value of the variables.

        None where nothing evaluates it, or it is stuck for certain.
        """
        if condition == FALSE:
            return None
        with self._gathering(condition, variables):
            try:
                return self.value(node, env)
            except Nowhere:
                self.stuck = TRUE
        return None

    def truth_under(
        self, condition: Formula, node: Expr, env: Environment, variables: Sequence[Variable] = ()
    ) -> Formula:
        """Whether an expression holds that is evaluated only where the condition holds; false where it has no value."""
        found = self.under(condition, node, env, variables)
        return FALSE if found is None else expect(Formula, found)

    @contextmanager
    def _gathering(self, condition: Formula, variables: Sequence[Variable]) -> Iterator[None]:
        before, self.stuck = self.stuck, FALSE
        try:
            yield
        finally:
            if self.stuck == FALSE:
                self.stuck = before
            else:
                self.stuck = disj((before, exists(variables, conj((condition, self.stuck)))))

    @contextmanager
    def again(self) -> Iterator[None]:
        """Where an expression is evaluated a second time, what is stuck has been noted."""
        before = self.stuck
        try:
            yield
        finally:
            self.stuck = before
