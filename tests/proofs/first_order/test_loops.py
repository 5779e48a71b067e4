"""Where the formulas for an action with a loop or a local dict give a successor, it is the interpreter's."""

from contextlib import suppress
from pathlib import Path
from random import Random

import pytest

from checker.compiler.compile_model import compile_model
from checker.compiler.interpreter.evaluator import Evaluator
from checker.compiler.interpreter.stuck import Stuck
from checker.engine.declare import declare
from checker.proofs.first_order.comparisons import equal
from checker.proofs.first_order.errors import Unsupported
from checker.proofs.first_order.free_constants import free_constants
from checker.proofs.first_order.logic import TRUE, Variable
from checker.proofs.first_order.transition_formulas import FormulaModel
from checker.proofs.solvers.z3_solver import Z3Solver
from tests.compiler.loops import CONFLICTING, INDEPENDENT, model_with
from tests.compiler.test_loop_summaries import draw, outcome
from tests.proofs.first_order.grounding import Instance
from tests.proofs.first_order.test_expressions import to_symbolic

LOOKUPS = [
    "s.flag = any(i == s.n for i in range(len(s.log), 0, -1))",
    "s.flag = sum(x in s.b for x in s.a) <= 1",
    "s.n = (s.log[1:] + [1]).count(1) + sum(s.log[2:])",
    "s.flag = len(set(s.d.values())) == len(s.d)",
    "s.flag = len(s.queue) == len(set(s.queue))",
    "s.flag = len({s.e[x] for x in s.a}) == len(s.b)",
    "copy = {x: v + 1 for x, v in s.d.items()}\ncopy[me] = 0\ns.n = copy.get(s.leader, 3)",
    "s.leader = next((x for x in s.queue if x in s.a), None)",
    "s.n = [v for v in s.log if v != s.n][-1]",
    "s.by_number = {v: x for x, v in s.d.items() if v < 3}",
]
FILTERED = "for x in s.queue:\n s.log.append(s.e[x])"


def is_exact(body: str, folder: Path) -> bool:
    """Fail if the formulas allow a wrong successor. Return True if they are stuck only where the action is."""
    declaration = declare(model_with(body, folder))
    program, free = compile_model(declaration), free_constants(declaration)
    model, (action,), random = FormulaModel(program, free), program.actions, Random(1)
    m, members, node = model.machine, dict[Variable, int](), action.choices[0].type
    me = draw(node, random)
    after = m.value_under(TRUE, action.body, {"s": model.state, "me": to_symbolic(m, node, me, members)})
    assert after is not None
    cases = []
    for state in (draw(program.state, random) for _ in range(12)):
        expected = outcome(Evaluator(program).compile(action.body), {"s": state, "me": me})
        is_right = (
            TRUE
            if expected is Stuck
            else equal(m, after, to_symbolic(m, action.body.type, expected, members))
        )
        cases.append(
            (expected, model.same(model.state, to_symbolic(m, program.state, state, members)), is_right)
        )
    instance = Instance(model.signature, {free.sizes["nodes"]: 3}, {"nodes": 3})
    formulas = [m.stuck, *(formula for _, *both in cases for formula in both)]
    lits = {formula: instance.holds(formula, members) for formula in formulas}
    exact = True
    with Z3Solver(instance.circuit) as solver:
        for fact in (instance.axioms(formulas), *instance.facts):
            solver.require(fact)
        for expected, pin, is_right in cases:
            assert solver.check([lits[pin]]).status == "sat"
            wrong = [] if expected is Stuck else [-lits[is_right]]
            assert solver.check([lits[pin], -lits[m.stuck], *wrong]).status == "unsat"
            exact &= expected is Stuck or solver.check([lits[pin], lits[m.stuck]]).status == "unsat"
    return exact


@pytest.mark.parametrize("body", [body for body in (*LOOKUPS, *INDEPENDENT) if body != FILTERED])
def test_independent_iterations_are_encoded_exactly(body: str, tmp_path: Path) -> None:
    assert is_exact(body, tmp_path)


@pytest.mark.parametrize("body", CONFLICTING)
def test_conflicting_iterations_are_refused_or_stuck(body: str, tmp_path: Path) -> None:
    with suppress(Unsupported):
        is_exact(body, tmp_path)


@pytest.mark.parametrize(
    ("body", "reason"),
    [
        ("for x in s.a:\n s.n = min(3, 2 * s.n + s.e[x])", "iterations depend on each other"),
        ("s.log = [v for v in s.log if v != s.n][: s.n]", "the order of a sequence"),
    ],
    ids=["loop", "sequence"],
)
def test_code_without_an_encoding_is_refused_with_the_reason(body: str, reason: str, tmp_path: Path) -> None:
    with pytest.raises(Unsupported, match=reason):
        is_exact(body, tmp_path)
