"""Grades a solution of a lab. A check passes only if its scenario is safe and makes progress."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path
from typing import Any

from attrs import evolve

from checker.exercises.exercise import Exercise
from checker.exercises.grades import Check, Grade, combine_checks
from checker.exercises.labs.counterexamples import explain
from checker.exercises.labs.programs import BrokenProgram, Program
from checker.exercises.labs.scenarios import read_environments
from checker.exercises.labs.search import Search
from checker.exercises.labs.system import Environment, Scenario, System, Violation
from checker.exercises.limits import Limits
from checker.implementations.audit import Auditor
from checker.implementations.table import Table
from checker.lang.errors import CallError
from checker.result.trace import Trace

AUDIT_RUNS = 60
"""How many steps of each search are repeated on fresh nodes, to expose randomness and hidden state."""


def grade_lab(exercise: Exercise, submission: Path, limits: Limits) -> Grade:
    """Grade a file or a folder. Raises CallError if the exercise is malformed, or the submission is no program."""
    environments = read_environments(exercise)
    results: list[tuple[Check, bool]] = []
    with closing(Program(submission, limits)) as program:
        try:
            for environment in environments:
                results.append(_run_check(program, environment))
        except BrokenProgram as error:
            # Earlier passes assumed a deterministic program, so none of them stands.
            broken = environments[len(results)].scenario
            summary = "The solution has crashed, hung or behaved unpredictably in a hidden check."
            reason = summary if broken.hidden else str(error)
            checks = [
                Check(
                    each.name,
                    each.points,
                    False,
                    reason if not each.hidden else "Not run.",
                    each.hidden,
                    str(error),
                )
                for each in (environment.scenario for environment in environments)
            ]
            return combine_checks(checks, exercise.points, "")
    success = "No check has found a violation of safety, or a failure to make progress."
    grade = combine_checks([check for check, _ in results], exercise.points, success)
    unsafe = next((check for check, is_unsafe in results if is_unsafe and not check.hidden), None)
    return grade if unsafe is None else evolve(grade, feedback=unsafe.feedback, run=unsafe.trace)


def _run_check(program: Program, environment: Environment[Any]) -> tuple[Check, bool]:
    """Return a check, and whether it has failed for safety. Raises `BrokenProgram`."""
    scenario = environment.scenario
    program.configure(len(environment.names), environment.options)
    try:
        system = System(environment, Table(program))
        search = Search(system)
        failure = search.run()
        Auditor(system.table).sample(AUDIT_RUNS)
        if failure is None:
            states = f"{'all' if search.is_exhaustive else 'the first'} {search.states:,} states, and " * (
                scenario.states > 0
            )
            covered = f"Safe and makes progress in {states}{scenario.steps:,} steps of random walks."
            return _build_check(
                scenario, True, covered, "Safe, and makes progress, in the sampled schedules."
            ), False
        reason, trace = explain(system, failure)
    except CallError as error:
        problem = error.problem
        instead = problem.instead
        if problem.code == "test/nondeterministic":
            instead = "Use no clock, random numbers, files or global variables: the grader fires the timers."
        raise BrokenProgram("\n".join([f"{problem.what}. {problem.why}", *problem.notes, instead])) from error
    cause = failure.cause
    summary = f"Violates {cause.property}." if isinstance(cause, Violation) else "No progress."
    return _build_check(scenario, False, reason, summary, trace), isinstance(cause, Violation)


def _build_check(
    scenario: Scenario, passed: bool, text: str, summary: str, trace: Trace | None = None
) -> Check:
    if scenario.hidden:
        return Check(scenario.name, scenario.points, passed, summary, hidden=True, detail=text, trace=trace)
    return Check(scenario.name, scenario.points, passed, text, trace=trace)
