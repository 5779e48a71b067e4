"""Derive facts about quorums from a model's constants: which families intersect, and their minimum sizes.

A quorum is a minimal majority of a sort, or a subset whose size is a constant. Two families intersect if
their sizes add up to more than the size of the sort. Z3 checks that this follows, for all integers, from the
model's `Provided` conditions. So the resulting axioms hold in every instance that satisfies those conditions,
and the proof covers only such instances.
"""

from __future__ import annotations

import ast
from collections.abc import Mapping, Sequence
from typing import Any

from attrs import define, field, frozen

from checker.lang.errors import SpecError
from checker.proofs.first_order.errors import CODE
from checker.proofs.solvers.z3_first_order import FirstOrderQuery

STEPS = 200_000
"""Z3's step limit for one query. Queries that succeed take a few hundred steps."""

MAX_MEMBERS = 8
"""The largest n for which the axiom "every quorum has at least n members" is generated."""


@frozen
class QuorumFamily:
    """A family of quorums. `size` names the constant that is their size, and is empty for minimal majorities."""

    members: str
    """The name of the constant that is the size of the sort."""
    size: str = ""


@define(eq=False)
class QuorumSizes:
    """Proves facts about quorum sizes from the conditions on the constants.

    `lowest` maps each free constant to its minimum value, and `fixed` holds the values of the other
    constants.
    """

    conditions: Sequence[str] = ()
    lowest: Mapping[str, int | None] = field(factory=dict)
    fixed: Mapping[str, Any] = field(factory=dict)
    _cache: dict[str, bool] = field(factory=dict)

    def intersect(self, first: QuorumFamily, second: QuorumFamily) -> bool:
        """True if every quorum of the first family provably intersects every quorum of the second."""
        if first == second == QuorumFamily(first.members):
            return True
        return self._is_implied(f"(> (+ {_size(first)} {_size(second)}) |{first.members}|)")

    def exist(self, quorums: QuorumFamily) -> bool:
        """True if the sort provably has enough members for a quorum."""
        return not quorums.size or self._is_implied(f"(<= {_size(quorums)} |{quorums.members}|)")

    def min_size(self, quorums: QuorumFamily) -> int:
        """Return a proved lower bound on the size of a quorum, up to `MAX_MEMBERS`. A majority has at least
        one member.
        """
        if not self.conditions:
            return 1
        bound = 0
        while bound < MAX_MEMBERS and self._is_implied(f"(>= {_size(quorums)} {bound + 1})"):
            bound += 1
        return bound

    def _is_implied(self, claim: str) -> bool:
        if claim not in self._cache:
            lines = [f"(declare-const |{name}| Int)" for name in self.lowest]
            lines += [
                f"(assert (>= |{name}| {_number(least)}))"
                for name, least in self.lowest.items()
                if least is not None
            ]
            for name in self.lowest:  # a smallest majority of n has n // 2 + 1 members
                majority = _size(QuorumFamily(name))
                lines += [f"(declare-const {majority} Int)", f"(assert (< |{name}| (* 2 {majority})))"]
                lines.append(f"(assert (<= (* 2 {majority}) (+ |{name}| 2)))")
            lines += [
                f"(assert {_to_smtlib(ast.parse(condition, mode='eval').body, self.fixed)})"
                for condition in self.conditions
            ]
            answer = FirstOrderQuery("\n".join([*lines, f"(assert (not {claim}))"]), steps=STEPS).answer()
            self._cache[claim] = answer.status == "unsat"
        return self._cache[claim]


def _size(quorums: QuorumFamily) -> str:
    return f"|{quorums.size}|" if quorums.size else f"|majority of {quorums.members}|"


def _number(value: int) -> str:
    return str(value) if value >= 0 else f"(- {-value})"


_OPERATORS: dict[type[ast.AST], str] = {
    ast.Add: "+", ast.Sub: "-", ast.Mult: "*",
    ast.Lt: "<", ast.LtE: "<=", ast.Gt: ">", ast.GtE: ">=", ast.Eq: "=", ast.NotEq: "distinct",
    ast.And: "and", ast.Or: "or",
}  # fmt: skip


def _to_smtlib(node: ast.expr, fixed: Mapping[str, Any]) -> str:
    """Translate a condition over constants to SMT-LIB 2."""
    match node:
        case ast.Constant(value=bool() as value):
            return "true" if value else "false"
        case ast.Constant(value=int() as value):
            return _number(value)
        case ast.Name(id=name) if name in fixed:
            return _to_smtlib(ast.Constant(fixed[name]), {})
        case ast.Name(id=name):
            return f"|{name}|"
        case ast.BinOp(left=left, op=op, right=right) if type(op) in _OPERATORS:
            return f"({_OPERATORS[type(op)]} {_to_smtlib(left, fixed)} {_to_smtlib(right, fixed)})"
        case ast.BoolOp(op=op, values=values):
            return f"({_OPERATORS[type(op)]} {' '.join(_to_smtlib(value, fixed) for value in values)})"
        case ast.UnaryOp(op=ast.Not(), operand=operand):
            return f"(not {_to_smtlib(operand, fixed)})"
        case ast.Compare(left=left, ops=[op], comparators=[right]) if type(op) in _OPERATORS:
            return f"({_OPERATORS[type(op)]} {_to_smtlib(left, fixed)} {_to_smtlib(right, fixed)})"
    raise SpecError(
        CODE,
        f"`{ast.unparse(node)}` is not supported in a `Provided` condition in a proof for any size",
        why="Conditions constrain quorum sizes using only sums and comparisons.",
        instead='Write Provided("read_quorum + write_quorum > replicas"), with `and` between several.',
    )
