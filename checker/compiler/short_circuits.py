"""Keeps `any`, `all` and `in` from skipping a member of a set on which CPython may raise.

In canonical order, `any(table[key] for key in {1, 8})` may stop at 1. CPython takes 8 first, and raises if it is missing.
So a quantifier that may be stuck visits every member. It then has a value only if every order gives that value.
An `all` that an invariant requires stays as it is, because it stops early only if the invariant is violated.
This relies on `Analysis.may_be_stuck`; `tests/engine/native/test_set_order.py` would notice a mistake.
"""

from attrs import evolve

from checker.compiler.flavours import may_differ_in_order
from checker.compiler.ir.nodes import And, Comprehension, Expr, For, Let, Literal, Member, Or, Quantifier
from checker.compiler.ir.passes.analysis import Analysis
from checker.compiler.ir.passes.rewriting import FactSet, negate, rewrite_program
from checker.compiler.ir.program import Program
from checker.compiler.ir.traversal import map_operands
from checker.lang.types import SetType


def remove_short_circuits(program: Program) -> Program:
    """Make each quantifier over a set stuck if it is stuck in any order."""
    analysis = Analysis(program)
    invariants = {id(predicate.body) for predicate in program.properties_of_kind("always")}

    def rewrite(node: Expr, facts: FactSet, must_hold: bool) -> Expr:
        required = {id(part) for part in list_required_parts(node)} if must_hold else set()
        # A quantifier without a location is not the spec's own code.
        if isinstance(node, Quantifier) and node.at is not None and not required:
            node = _visit_every_member(node, analysis, facts)
        inner = {id(operand): known for operand, known in analysis.operands_with_facts(node, facts)}
        return map_operands(
            node, lambda part: rewrite(part, inner.get(id(part), frozenset()), id(part) in required)
        )

    return rewrite_program(program, lambda body, facts: rewrite(body, facts, id(body) in invariants))


def list_required_parts(node: Expr) -> tuple[Expr, ...]:
    """Return the operands that make an expression false whenever they evaluate to false."""
    match node:
        case Quantifier(kind="all", body=body) | Let(body=body):
            return (body,)
        case And(operands=operands):
            return operands
        case Or(operands=operands):
            return operands[-1:]
    return ()


def _visit_every_member(node: Quantifier, analysis: Analysis, facts: FactSet) -> Expr:
    """Rewrite the outermost loop over a set. The loops around it and inside it still short-circuit."""
    for index, clause in enumerate(node.qualifiers):
        facts = analysis.after_qualifier(clause, facts)
        if isinstance(clause, For) and may_differ_in_order(clause.domain.type):
            outer, inner = node.qualifiers[:index], node.qualifiers[index + 1 :]
            test = evolve(node, qualifiers=inner) if inner else node.body
            if not analysis.may_be_stuck(test, facts):
                break
            results = Comprehension((clause,), test, type=SetType(node.type), at=node.at)
            is_decided = Member(Literal(node.kind == "any", type=node.type), results, type=node.type)
            body = is_decided if node.kind == "any" else negate(is_decided)
            return evolve(node, qualifiers=outer, body=body) if outer else body
    return node
