"""Tests an exercise for its author: grades the listed answers, the starter, and mutants of the solution.

A mutant is also checked the ordinary way, as a subclass that runs in this process, so that the grader has an oracle.
"""

import ast
import shlex
import sys
from collections.abc import Callable, Iterator
from copy import deepcopy
from functools import cache, partial
from inspect import isfunction
from pathlib import Path
from tempfile import TemporaryDirectory

from attrs import evolve, frozen

from checker.checking.one_check import run_check
from checker.engine.search.budget import Budget
from checker.engine.search.options import CheckOptions
from checker.lang.errors import SpecError
from checker.library.constants import instantiate
from checker.library.discovery import concrete_models, file_and_name, is_path, load_file
from checker.result.result import Result
from checker.teaching.answers import build_source, find_methods, find_starter_file, write_answer
from checker.teaching.exercise import Exercise
from checker.teaching.fixes import build_plan, declare_after, list_sizes
from checker.teaching.grades import Grade
from checker.teaching.grading import grade_source, validate_exercise
from checker.teaching.limits import DEFAULT_LIMITS
from checker.teaching.marking import grade_path
from checker.teaching.node_methods import find_node_class, replace_methods
from checker.tools.mutate.operators import Change, apply_changes, changes_in

_OPPOSITES: dict[type[ast.AST], type[ast.AST]] = {
    first: second
    for pair in (
        (ast.Eq, ast.NotEq), (ast.Is, ast.IsNot), (ast.In, ast.NotIn), (ast.Lt, ast.GtE), (ast.Gt, ast.LtE),
        (ast.And, ast.Or), (ast.Add, ast.Sub),
    )
    for first, second in (pair, pair[::-1])
}  # fmt: skip
_OPPOSITE_CALLS = {"all": "any", "any": "all", "min": "max", "max": "min"}

_IDLE_NODE = """
import json, sys
print(json.dumps({"protocol": 1, "name": "idle", "network": "unordered"}), flush=True)
for line in sys.stdin:
    if not json.loads(line).get("quiet"):
        print(json.dumps({"fingerprint": "", "snapshot": 0, "sends": [], "outputs": []}), flush=True)
"""
"""Ignores every event of the adapter protocol. A `BaseNode` would fail on a message that it has no handler for."""


@frozen
class Finding:
    """Whether one answer was graded as it should be, and how it was graded."""

    subject: str
    ok: bool
    text: str
    is_warning: bool = False


def verify_exercise(exercise: Exercise) -> Iterator[Finding]:
    """Yield a finding for each answer. Raises CallError or SpecError if the exercise is malformed."""
    validate_exercise(exercise)
    if exercise.kind == "reach" and not exercise.solution:
        exercise = evolve(exercise, solution="\n".join(exercise.steps))
    if not exercise.solution:
        yield Finding(
            "solution", False, "the file has no `solution`; add a correct answer, to show that there is one"
        )
        return
    with TemporaryDirectory() as name:
        folder = Path(name)

        def grade(answer: str) -> Grade:
            return grade_path(exercise, write_answer(exercise, answer, folder), DEFAULT_LIMITS)

        for number, answer in enumerate((exercise.solution, *exercise.right)):
            result = grade(answer)
            yield Finding(f"right {number}" if number else "solution", result.right, result.feedback)
            if not number and not result.right:
                return
        for number, (answer, fragment) in enumerate(exercise.wrong, start=1):
            result = grade(answer)
            text = (
                result.feedback
                if fragment in result.feedback
                else f"expected “{fragment}”: {result.feedback}"
            )
            if {check.hidden for check in result.checks if not check.passed} == {True}:
                text = f"only a hidden check fails it, so the handout accepts it: {text}"
            yield Finding(f"wrong {number}", not result.right and fragment in result.feedback, text)
        if exercise.kind == "fix":
            result = grade(exercise.start)
            text = result.feedback
            if passed := [check.name for check in result.checks if check.passed]:
                text = f"it passes {'; '.join(passed)} unchanged. Choose sizes at which the starter fails"
            yield Finding("start", result.score == 0, f"earns {result.score:g} points: {text}")
            yield from _verify_mutants(exercise, folder)
        elif (starter := find_starter_file(exercise)) is not None:
            result = grade_path(exercise, starter, DEFAULT_LIMITS)
            yield Finding("start", not result.right, f"earns {result.score:g} points: {result.feedback}")
        if exercise.kind in ("fix", "lab"):
            yield _verify_idle(exercise, folder)


def _verify_idle(exercise: Exercise, folder: Path) -> Finding:
    """Grade a solution that does nothing. It is safe, so only a goal can fail it."""
    if exercise.kind == "lab":
        file = folder / "idle.sh"
        file.write_text(f"#!/bin/sh\nexec {shlex.join([sys.executable, '-Ic', _IDLE_NODE])}\n", "utf-8")
        file.chmod(0o755)
    else:
        file = folder / "idle.py"
        file.write_text(_build_idle_source(exercise), encoding="utf-8")
    result = grade_path(exercise, file, DEFAULT_LIMITS)
    if passed := [f"“{check.name}”" for check in result.checks if check.passed]:
        goal = (
            "an `@eventually` goal to the lab"
            if exercise.kind == "lab"
            else "a progress property to the spec"
        )
        text = f"a solution that does nothing passes {', '.join(passed)}. Add {goal}"
        return Finding("idle", True, text, is_warning=True)
    return Finding("idle", True, f"a solution that does nothing earns no points: {result.feedback}")


def _build_idle_source(exercise: Exercise) -> str:
    """Return methods that refuse every step."""
    tree = ast.parse(build_source(exercise, exercise.solution))
    for node in ast.walk(tree):
        if isinstance(node, ast.FunctionDef) and node.name in exercise.methods:
            is_guard = ast.unparse(node.returns or ast.Pass()) == "bool"
            node.body = [ast.Return(ast.Constant(False if is_guard else None))]
    return ast.unparse(tree)


def _verify_mutants(exercise: Exercise, folder: Path) -> Iterator[Finding]:
    solution = build_source(exercise, exercise.solution)
    visible = evolve(exercise, hidden_sizes=())

    @cache
    def list_properties(*assignments: str) -> list[str]:
        """Every property that the solution has counts, even one that the exercise's `properties` leave out."""
        result = _check_plainly(exercise, solution, folder, [*assignments], None)
        return [prop.name for prop in result.properties if prop.holds]

    for count, (change, source) in enumerate(generate_mutants(exercise, solution), start=1):
        grade = grade_source(visible, source)  # most mutants fail here, and hidden sizes are larger
        if grade.right and exercise.hidden_sizes:
            grade = grade_source(exercise, source)
        if not grade.right:
            yield Finding(f"mutant {count}", True, f"{change}: {grade.feedback}")
            continue
        violations = (
            _find_violation(exercise, source, folder, size.assignments, list_properties(*size.assignments))
            for size in list_sizes(exercise)
        )
        violation = next(filter(None, violations), None)
        text = f"accepted, but {violation}" if violation else "accepted, and it violates no property"
        yield Finding(f"mutant {count}", violation is None, f"{change}: {text}")


def _find_violation(
    exercise: Exercise, source: str, folder: Path, assignments: list[str], properties: list[str]
) -> str | None:
    try:
        violated = _check_plainly(exercise, source, folder, assignments, properties).violated
    except SpecError as error:
        return error.problem.what
    return (
        f"it violates `{violated[0].name}` with {' '.join(assignments) or 'the defaults'}"
        if violated
        else None
    )


def _check_plainly(
    exercise: Exercise, source: str, folder: Path, assignments: list[str], properties: list[str] | None
) -> Result:
    file = folder / f"plain_{sum(1 for _ in folder.iterdir())}.py"
    file.write_text(source, encoding="utf-8")
    path, interface = Path(file_and_name(exercise.spec)[0]), build_plan(exercise).interface
    beside = [str(path.resolve().parent)] if is_path(exercise.spec) else []
    sys.path.extend(beside)
    try:
        module = load_file(file)
    finally:
        for entry in beside:
            sys.path.remove(entry)
    if interface.owner is interface.spec:
        cls = concrete_models(module)[-1]
    else:  # the answer uses the messages of the module that it has imported, which is another copy of a user's file
        spec = getattr(
            sys.modules.get(path.stem) if beside else None, interface.spec.__name__, interface.spec
        )
        own = [x for x in vars(module).values() if isinstance(x, type) and x.__module__ == module.__name__]
        methods = {name: y for x in own for name, y in vars(x).items() if isfunction(y) and "__" not in name}
        cls = replace_methods(spec, find_node_class(spec, interface.owner.__name__), methods)
    model, budget = instantiate(cls, assignments), Budget(exercise.max_states)
    options = CheckOptions(
        properties=properties, keep_going=properties is None, engine="python", budget=budget
    )
    return run_check(declare_after(model, exercise.steps) if exercise.steps else model, options)


def generate_mutants(exercise: Exercise, source: str) -> Iterator[tuple[str, str]]:
    """Yield a description and the source of each distinct mutant of the exercise's methods in `source`."""
    seen = {ast.unparse(ast.parse(source))}
    for method in {method.name: method for method in find_methods(exercise, source)}.values():
        for change in (*changes_in(method, imperative=True), *_invert(method)):
            tree = ast.parse(source)
            for copy in ast.walk(tree):
                if isinstance(copy, ast.FunctionDef) and copy.lineno == method.lineno:
                    copy.body = apply_changes(method, {change.place: [change.rewrite]}).body
                    break
            if (mutant := ast.unparse(tree)) not in seen:
                seen.add(mutant)
                yield f"`{ast.unparse(change.node)}` to `{change.instead}`", mutant


def _invert(method: ast.FunctionDef) -> Iterator[Change]:
    """Yield the blunt mistakes of students, which `quorate mutate` leaves out because any property catches them."""
    for node in (node for statement in method.body for node in ast.walk(statement)):
        replace: Callable[[ast.expr], Change] = partial(_replace, node)
        match node:
            case ast.Compare(left, [op], others) if type(op) in _OPPOSITES:
                yield replace(ast.Compare(left, [_OPPOSITES[type(op)]()], others))  # type: ignore[list-item]
            case ast.BoolOp(op, values):
                yield replace(ast.BoolOp(_OPPOSITES[type(op)](), values))  # type: ignore[arg-type]
            case ast.BinOp(left, op, right) if type(op) in _OPPOSITES:
                yield replace(ast.BinOp(left, _OPPOSITES[type(op)](), right))  # type: ignore[arg-type]
            case ast.UnaryOp(ast.Not(), operand):
                yield replace(operand)
            case ast.Call(ast.Name(name), arguments, keywords) if name in _OPPOSITE_CALLS:
                yield replace(ast.Call(ast.Name(_OPPOSITE_CALLS[name], ast.Load()), arguments, keywords))
            case ast.Constant(bool(value)):
                yield replace(ast.Constant(not value))
            case ast.Constant(int(value)):
                yield from (replace(ast.Constant(value + step)) for step in (-1, 1))
            case ast.Return(ast.expr() as value) if ast.unparse(method.returns or ast.Pass()) == "bool":
                yield _replace(value, ast.Constant(False))
            case ast.Return(ast.expr() as value) if ast.unparse(method.returns or ast.Pass()) == "int":
                for operator in (ast.Sub(), ast.Add()):
                    yield _replace(value, ast.BinOp(value, operator, ast.Constant(1)))


def _replace(node: ast.AST, new: ast.expr) -> Change:
    assert isinstance(node, ast.expr)
    return Change("inverted", node, lambda _: deepcopy(new))
