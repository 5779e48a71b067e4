"""Grades answers to exercises, and writes the feedback.

Answers are checked against the spec, never against a stored solution, so an unexpected but correct answer is
accepted.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from importlib import import_module
from pathlib import Path
from typing import Any

import attrs

from checker.api import check
from checker.browser.network_capacity import raise_capacity
from checker.browser.simulator import Simulator
from checker.checking.decisive import decisive_step
from checker.checking.drawn_trace import trace_of
from checker.display.show import show
from checker.exercises.exercise import Exercise, Kind, malformed_error
from checker.exercises.grades import Grade as Grade
from checker.exercises.limits import DEFAULT_LIMITS
from checker.exercises.traces import build_given_trace, build_simulator, parse_answer_trace, parse_steps
from checker.lang.errors import CallError, counted, suggestion
from checker.lang.model import Model
from checker.library.constants import instantiate
from checker.library.discovery import find
from checker.result.result import Evidence, PropertyResult
from checker.surveys.assumptions.audit import audit


def grade_answer(exercise: Exercise, answer: str) -> Grade:
    """Grade an answer.

    Raises CallError if the answer has the wrong form for the exercise, and SpecError for a mistake in a
    student's spec.
    """
    if exercise.kind == "lab":
        return import_module("checker.exercises.labs").grade_lab(exercise, Path(answer), DEFAULT_LIMITS)  # type: ignore[no-any-return]
    return GRADERS[exercise.kind](exercise, answer.strip())


# -- predict a value --


def _grade_prediction(exercise: Exercise, answer: str) -> Grade:
    """Compare the answer with the actual value after the next step."""
    game = build_simulator(exercise)
    moments = build_given_trace(exercise, game)
    *_, last = parse_steps(game, [exercise.next], after=moments)
    try:
        actual = show(select_path(game.take(moments[-1], last).state, exercise.asks))
    except (LookupError, AttributeError, attrs.exceptions.NotAnAttrsClassError) as error:
        raise malformed_error(exercise.file, f"the state has no `{exercise.asks}`") from error
    if is_same_value(answer, actual):
        return Grade(True, f"{exercise.asks} = {actual}")
    return Grade(False, f"{exercise.asks} is something else after the step")


def select_path(state: Any, path: str) -> Any:
    """Return the part of a state at a path such as `nodes[n2].log`.

    Raises LookupError if the state has no such part.
    """
    for name, key in re.findall(r"\.?(\w+)|\[(.+?)\]", path):
        children = {show(k): v for k, v in state.items()} if key else attrs.asdict(state, recurse=False)
        state = children[key or name]
    return state


def is_same_value(answer: str, actual: str) -> bool:
    """True if two texts denote the same value, ignoring spaces, case and the order of a set's members."""
    left, right = ("".join(text.split()).lower() for text in (answer, actual))
    members = _members(left)
    return left == right or (members is not None and members == _members(right))


def _members(text: str) -> list[str] | None:
    """Return the sorted members of a set literal, or None if the text is not a set."""
    if text[:1] != "{" or text[-1:] != "}":
        return None
    members, depth = [""], 0
    for char in text[1:-1]:
        depth += (char in "([{") - (char in ")]}")
        if char == "," and depth == 0:
            members.append("")
        else:
            members[-1] += char
    return sorted(members)


# -- reach a state --


def _grade_trace(exercise: Exercise, answer: str) -> Grade:
    """Check that the answer's trace violates the goal property, or reaches it if it is a `sometimes`."""
    game = build_simulator(exercise)
    played = Simulator(raise_capacity(game.model, exercise.constants))  # same capacity as in the explorer
    moments = parse_answer_trace(played, answer)
    declaration = played.system.declaration
    kinds = {each.name: each.kind for each in declaration.properties}
    if exercise.goal not in kinds:
        problem = f"`{exercise.spec}` has no property `{exercise.goal}` that is evaluated on states or steps"
        raise malformed_error(exercise.file, problem, suggestion(exercise.goal, kinds))
    wanted = kinds[exercise.goal] == "sometimes"
    steps = len(moments) - 1
    shortest = len(build_given_trace(exercise, game)) - 1
    goal_step = next((n for n, each in enumerate(moments) if each.truth.get(exercise.goal) is wanted), None)
    run = trace_of(declaration, [moment.move for moment in moments], "behaviour")
    if goal_step is None:
        status = "has not happened yet" if wanted else "is still true"
        return Grade(False, f"after {steps} steps, `{exercise.goal}` {status}", run)
    comparison = "no trace is shorter" if goal_step <= shortest else f"the shortest trace has {shortest}"
    what = "is reached" if wanted else "is violated"
    return Grade(True, f"`{exercise.goal}` {what} after {goal_step} steps; {comparison}", run)


# -- find the decisive step --


def _grade_decisive_step(exercise: Exercise, answer: str) -> Grade:
    """Check that the answer is the number of the last step that the correct protocol would not take."""
    if not answer.isdecimal():
        raise CallError(
            "exercise/no-number",
            f"`{answer}` is not a step number",
            instead="Give a number, as in 3.",
        )
    game = build_simulator(exercise)
    moments = build_given_trace(exercise, game)
    decisive = decisive_step(game.system.declaration, [moment.move for moment in moments], exercise.goal)
    if decisive is None:
        raise CallError(
            "exercise/malformed",
            f"`{exercise.spec}` has no correct base protocol that rejects a step of this trace",
            instead="Use a trace of a broken variant.",
        )
    if not 1 <= int(answer) < len(moments):
        raise CallError(
            "exercise/no-number",
            f"there is no step {answer}",
            instead=f"The trace has {len(moments) - 1} steps.",
        )
    if int(answer) == decisive.step:
        return Grade(True, decisive.instead)
    if int(answer) > decisive.step:
        return Grade(
            False, "the correct protocol could also take that step; an earlier one is not a correct step"
        )
    return Grade(False, "the correct protocol can still be saved after that step")


# -- name the assumptions that a property depends on --


def _grade_assumptions(exercise: Exercise, answer: str) -> Grade:
    """Compare the answer's assumption numbers with the assumptions that the property depends on."""
    model: Model[Any] = instantiate(find(exercise.spec), exercise.assignments)
    report = audit(model, properties=[exercise.goal], name=exercise.spec)
    needed = {str(number) for number, row in enumerate(report.rows, start=1) if row.violated}
    chosen = set(re.findall(r"\d+", answer))
    names = [f"{number}: {row.without}" for number, row in enumerate(report.rows, start=1)]
    if unknown := {number for number in chosen if not 1 <= int(number) <= len(names)}:
        raise CallError(
            "exercise/no-assumption",
            f"there is no assumption {', '.join(sorted(unknown))}",
            why="There are: " + "; ".join(names) + ".",
            instead="Give their numbers, as in `1 3`, or `none`.",
        )
    if chosen == needed:
        return Grade(True, f"without each of them, `{exercise.goal}` fails")
    if extra := chosen - needed:
        return Grade(False, f"`{exercise.goal}` holds with {names[int(min(extra)) - 1]}")
    return Grade(False, f"{len(needed - chosen)} more: there is another one that the property depends on")


# -- fix a protocol --


def _grade_fix(exercise: Exercise, answer: str) -> Grade:
    """Grade a student's fix: the protocol must be safe and must still make progress."""
    cls = find(answer)
    _check_overrides(exercise, cls)
    result = check(instantiate(cls, exercise.assignments), keep_going=True)
    violated = [prop for prop in result.properties if prop.verdict.evidence is Evidence.VIOLATED]
    for prop in sorted(violated, key=_rank_violation):
        if prop.kind == "sometimes":
            return Grade(False, f"safe, but makes no progress: `{prop.name}` is never reached")
        steps = "" if prop.trace is None else f" after {counted(len(prop.trace.steps) - 1, 'step')}"
        return Grade(False, f"`{prop.name}` fails{steps}", prop.trace)
    if not result.holds:
        return Grade(False, f"the check did not finish: {result.stopped}")
    try:
        game = Simulator(instantiate(cls, exercise.assignments))
        parse_steps(game, exercise.allows)
    except CallError as error:
        return Grade(False, f"safe, but makes no progress: {error.problem.what}")
    assert result.states is not None
    return Grade(True, f"every property holds in all {result.states.distinct:,} states")


def _rank_violation(prop: PropertyResult) -> tuple[bool, int]:
    """Sort key for violations: invariants first, then shorter traces."""
    return prop.kind != "always", 0 if prop.trace is None else len(prop.trace.steps)


def _check_overrides(exercise: Exercise, cls: type[Any]) -> None:
    """Reject a class that does not derive from the exercise's spec, or that overrides more than the exercise allows."""
    base = find(exercise.spec)
    if cls is base or not issubclass(cls, base):
        raise CallError(
            "exercise/other-class",
            f"`{cls.__name__}` is not a subclass of `{base.__name__}`",
            instead=f"Start from the file written by `quorate exercise {exercise.id} --start FILE`.",
        )
    subclasses = cls.__mro__[: cls.__mro__.index(base)]  # includes intermediate classes
    own = {name for subclass in subclasses for name in vars(subclass) if not name.startswith("_")}
    if extra := sorted(own - set(exercise.methods)):
        raise CallError(
            "exercise/other-method",
            f"`{cls.__name__}` also has `{extra[0]}`",
            why="An answer that could override any method could make any property hold.",
            instead=f"Write only {' and '.join(f'`{name}`' for name in exercise.methods)}.",
        )


GRADERS: Mapping[Kind, Callable[[Exercise, str], Grade]] = {
    "predict": _grade_prediction,
    "reach": _grade_trace,
    "too late": _grade_decisive_step,
    "fix": _grade_fix,
    "assumptions": _grade_assumptions,
}
