"""What the constants of a model say of its quorums: which kinds meet, and how many members each has at least.

A quorum is a smallest majority of a sort, or a set of as many members as a constant says.  Two kinds of quorum meet if
their sizes add up to more than there are members.  Z3 is asked whether that follows from the conditions that the model
declares (`Provided`), for all integers.  So an axiom that rests on it holds in every instance that satisfies the
conditions, and a proof is about no others.
"""

from __future__ import annotations

import ast
from collections.abc import Mapping, Sequence
from typing import Any

from attrs import define, field, frozen

from checker.lang.errors import SpecError
from checker.proofs.first_order.outside import CODE
from checker.proofs.solvers.z3_first_order import Refuting

STEPS = 200_000
"""Steps of Z3 for one question; those that are of use take a few hundred."""

MOST_MEMBERS = 8
"""So many members at most are said to be in each quorum."""


@frozen
class Quorums:
    """A kind of quorum: the constant that is the number of members, or none for the smallest majorities."""

    members: str
    """The constant that is the size of the sort."""
    size: str = ""


@define(eq=False)
class QuorumSizes:
    """What follows for the sizes of quorums from conditions over the constants.

    `lowest` has the free constants, each with its least value; `fixed` the values of all others.
    """

    conditions: Sequence[str] = ()
    lowest: Mapping[str, int | None] = field(factory=dict)
    fixed: Mapping[str, Any] = field(factory=dict)
    _known: dict[str, bool] = field(factory=dict)

    def meet(self, one: Quorums, other: Quorums) -> bool:
        """Whether any two quorums of these kinds have a member in common."""
        if one == other == Quorums(one.members):
            return True
        return self._follows(f"(> (+ {_size(one)} {_size(other)}) |{one.members}|)")

    def exist(self, quorums: Quorums) -> bool:
        """Whether there are always enough members for a quorum."""
        return not quorums.size or self._follows(f"(<= {_size(quorums)} |{quorums.members}|)")

    def least(self, quorums: Quorums) -> int:
        """How many members each quorum has at least, as far as it is of use: a majority has one in any case."""
        if not self.conditions:
            return 1
        found = 0
        while found < MOST_MEMBERS and self._follows(f"(>= {_size(quorums)} {found + 1})"):
            found += 1
        return found

    def _follows(self, claim: str) -> bool:
        if claim not in self._known:
            lines = [f"(declare-const |{name}| Int)" for name in self.lowest]
            lines += [
                f"(assert (>= |{name}| {_number(least)}))"
                for name, least in self.lowest.items()
                if least is not None
            ]
            for name in self.lowest:  # a smallest majority of n has n // 2 + 1 members
                most = _size(Quorums(name))
                lines += [f"(declare-const {most} Int)", f"(assert (< |{name}| (* 2 {most})))"]
                lines.append(f"(assert (<= (* 2 {most}) (+ |{name}| 2)))")
            lines += [
                f"(assert {_said(ast.parse(one, mode='eval').body, self.fixed)})" for one in self.conditions
            ]
            answer = Refuting("\n".join([*lines, f"(assert (not {claim}))"]), steps=STEPS).answer()
            self._known[claim] = answer.status == "unsat"
        return self._known[claim]


def _size(quorums: Quorums) -> str:
    return f"|{quorums.size}|" if quorums.size else f"|majority of {quorums.members}|"


def _number(value: int) -> str:
    return str(value) if value >= 0 else f"(- {-value})"


_OPERATORS: dict[type[ast.AST], str] = {
    ast.Add: "+", ast.Sub: "-", ast.Mult: "*",
    ast.Lt: "<", ast.LtE: "<=", ast.Gt: ">", ast.GtE: ">=", ast.Eq: "=", ast.NotEq: "distinct",
    ast.And: "and", ast.Or: "or",
}  # fmt: skip


def _said(node: ast.expr, fixed: Mapping[str, Any]) -> str:
    """A condition over constants in SMT-LIB 2."""
    match node:
        case ast.Constant(value=bool() as value):
            return "true" if value else "false"
        case ast.Constant(value=int() as value):
            return _number(value)
        case ast.Name(id=name) if name in fixed:
            return _said(ast.Constant(fixed[name]), {})
        case ast.Name(id=name):
            return f"|{name}|"
        case ast.BinOp(left=left, op=op, right=right) if type(op) in _OPERATORS:
            return f"({_OPERATORS[type(op)]} {_said(left, fixed)} {_said(right, fixed)})"
        case ast.BoolOp(op=op, values=values):
            return f"({_OPERATORS[type(op)]} {' '.join(_said(value, fixed) for value in values)})"
        case ast.UnaryOp(op=ast.Not(), operand=operand):
            return f"(not {_said(operand, fixed)})"
        case ast.Compare(left=left, ops=[op], comparators=[right]) if type(op) in _OPERATORS:
            return f"({_OPERATORS[type(op)]} {_said(left, fixed)} {_said(right, fixed)})"
    raise SpecError(
        CODE,
        f"`{ast.unparse(node)}` is more than a proof for any size understands of a condition over constants",
        why="Conditions say how large quorums are, by sums and comparisons.",
        instead='Write Provided("read_quorum + write_quorum > replicas"), with `and` between several.',
    )
