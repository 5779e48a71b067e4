"""Grades answers to exercises, and writes the feedback.

Answers are checked against the spec, never against a stored solution, so an unexpected but correct answer is
accepted.
"""

import re
import sys
from collections.abc import Callable, Mapping
from functools import lru_cache
from itertools import product
from pathlib import Path
from typing import Any

import attrs

from checker.checking.decisive import decisive_step
from checker.checking.drawn_trace import trace_of
from checker.engine.why.explain import format_reason
from checker.engine.why.walker import walk
from checker.explorer.bounds import raise_capacity
from checker.explorer.simulator import Simulator
from checker.frontend.declared import Declaration
from checker.frontend.display.process_view import ProcessView
from checker.frontend.display.show import mark_lists, show
from checker.lang.errors import CallError, counted, suggestion
from checker.lang.guesses import restart_if_outgrown
from checker.lang.types import ANY, BoolType, FiniteType, IntType, MapType, RecordType, UnionType
from checker.library.constants import instantiate
from checker.library.discovery import file_and_name, find
from checker.teaching.environment import environment_error
from checker.teaching.exercise import Exercise, Kind, malformed_error
from checker.teaching.fixes import build_plan, grade_fix
from checker.teaching.grades import Check
from checker.teaching.grades import Grade as Grade
from checker.teaching.limits import DEFAULT_LIMITS, Limits
from checker.teaching.notation import QUOTES, read_value
from checker.teaching.programs import Program, read_program
from checker.teaching.traces import (
    build_given_trace,
    build_simulator,
    parse_answer_trace,
    parse_steps,
)
from checker.teaching.visibility import parse_path
from checker.tools.assumptions.audit import audit

MAX_VALUE_LENGTH = 4000
"""Maximum number of characters in an answer that is a value or numbers."""

HAS_PROCESSES = sys.platform not in ("emscripten", "wasi")


def grade_answer(
    exercise: Exercise, answer: str, *, limits: Limits = DEFAULT_LIMITS, isolated: bool = HAS_PROCESSES
) -> Grade:
    """Grade an answer as the command line takes it: a value, a link or a path.

    Unless `isolated`, a fix runs in this process and without limits, which is only fit for self-study. Raises CallError
    if the answer has the wrong form for the exercise.
    """
    answer = answer.strip()
    if exercise.kind == "lab":
        from checker.teaching.labs.grading import grade_lab  # the static site lacks what labs import

        return grade_lab(exercise, Path(answer), limits)
    if exercise.kind == "fix":
        file, name = file_and_name(answer)
        return grade_fix(exercise, read_program(Path(file), name), limits, isolated=isolated)
    if exercise.kind != "reach" and len(answer) > MAX_VALUE_LENGTH:
        problem = f"the answer has more than {MAX_VALUE_LENGTH:,} characters"
        raise CallError("exercise/no-answer", problem, instead="Give only the value.")
    grade = restart_if_outgrown(GRADERS[exercise.kind])(exercise, answer)
    return attrs.evolve(grade, checks=(Check("answer", exercise.points, grade.right, grade.feedback),))


def grade_source(
    exercise: Exercise, source: str, *, limits: Limits = DEFAULT_LIMITS, isolated: bool = HAS_PROCESSES
) -> Grade:
    """Grade the source text of an answer to a "fix" exercise, like `grade_answer`."""
    return grade_fix(exercise, Program({"answer": source}, "answer"), limits, isolated=isolated)


@restart_if_outgrown
def validate_exercise(exercise: Exercise) -> None:
    """Raise CallError or SpecError for a mistake in the exercise, which must not be held against an answer."""
    if exercise.kind == "fix":
        build_plan(exercise)
    elif exercise.kind == "predict":
        _compute_actual(exercise)
    elif exercise.kind == "reach":
        simulator = _build_roomy_simulator(exercise)
        _is_goal_wanted(exercise, simulator)
        _count_known_steps(exercise, simulator)
    elif exercise.kind == "lab":
        from checker.teaching.labs.checks import read_scenarios

        read_scenarios(exercise)
    else:
        GRADERS[exercise.kind](exercise, "1" if exercise.kind == "too late" else "none")


# -- predict a value --


def _grade_prediction(exercise: Exercise, answer: str) -> Grade:
    """Compare the answer with the actual value after the next step."""
    value, kind = _compute_actual(exercise)
    actual = show(mark_lists(value, kind))
    texts = answer, _strip_prose(answer, exercise.asks), _strip_prose(answer, exercise.asks.split(".")[-1])
    reading = next((each for text in texts if (each := read_value(text, kind)) is not None), None)
    expected = read_value(actual, kind)
    is_read = reading is not None and expected is not None
    # A value of type `Any`, or with an ambiguous `shown_as`, can only be compared as text.
    looks_alike = any(is_same_value(*pair) for pair in product(texts, (actual, show(value))))
    if reading == expected if is_read else looks_alike:
        return Grade(True, f"{exercise.asks} = {actual}")
    if looks_alike or not is_read:
        subject = f"`{answer[:40]}`" if answer else "an empty answer"
        raise CallError(
            "exercise/no-value" if answer else "exercise/no-answer",
            f"{subject} cannot be read as a value of `{exercise.asks}`",
            instead="Give only the value, with its brackets, as the trace writes it under `changes`.",
        )
    return Grade(False, f"{exercise.asks} is something else after the step")


def _strip_prose(answer: str, label: str) -> str:
    """Remove the quotes around an answer, a final full stop, and a label before it, as in `step 3` or `x = 3`."""
    answer = answer.lstrip(f"{QUOTES} ").rstrip(f"{QUOTES} .。")
    return re.sub(rf"(?i)^{re.escape(label)}[\s=:]+", "", answer).lstrip(QUOTES)


def _compute_actual(exercise: Exercise) -> tuple[Any, FiniteType]:
    """Return the value that the exercise asks for, and its type."""
    simulator = build_simulator(exercise)
    states = build_given_trace(exercise, simulator)
    *_, last = parse_steps(simulator, [exercise.next], after=states)
    state, declaration = simulator.take(states[-1], last).state, simulator.system.declaration
    kind: FiniteType = declaration.state
    if declaration.tabulation is not None:
        state, kind = ProcessView(declaration).visible(state), ANY
    try:
        value = select_path(state, exercise.asks)
    except (LookupError, AttributeError, attrs.exceptions.NotAnAttrsClassError) as error:
        raise malformed_error(exercise.file, f"the state has no `{exercise.asks}`") from error
    for name, _ in parse_path(exercise.asks):
        kind = _select_type(kind, name)
    if kind is ANY and isinstance(value, int):
        kind = BoolType() if isinstance(value, bool) else IntType(None, None)
    return value, kind


def _select_type(kind: FiniteType, name: str) -> FiniteType:
    """Return the type of a field, or of an entry if `name` is empty; `Any` if it is unknown."""
    match kind:
        case RecordType():
            return dict(kind.fields).get(name, ANY)
        case MapType():
            return kind.value
        case UnionType():
            parts = (_select_type(option, name) for option in kind.options)
            known = tuple(part for part in parts if part is not ANY)
            return UnionType(known) if known else ANY
    return ANY


def select_path(state: Any, path: str) -> Any:
    """Return the part of a state at a path such as `nodes[n2].log`.

    Raises LookupError if the state has no such part.
    """
    for name, key in parse_path(path):
        children = {show(k): v for k, v in state.items()} if key else attrs.asdict(state, recurse=False)
        state = children[key or name]
    return state


def is_same_value(answer: str, actual: str) -> bool:
    """True if two texts denote the same value, ignoring spaces, quotes, case and the order of members and fields."""
    texts = (re.sub("''|\"\"", "ε", text) for text in (answer, actual))  # or `['']` would equal `[]`
    texts = (re.sub(r"(?<=\d)\s+(?=\d)", "␣", text) for text in texts)  # or `1 2` would equal `12`
    left, right = (re.sub(rf"[\s{QUOTES}]", "", text).lower() for text in texts)
    return _parse_brackets(left) == _parse_brackets(right)


def _parse_brackets(text: str) -> list[list[str]]:
    """Return the items in each open bracket. Closed ones become text, without a final comma, and sorted if unordered."""
    stack = [[""]]
    for char in text:
        if char in "([{":
            stack[-1][-1] += char
            stack.append([""])
        elif char in ")]}" and len(stack) > 1:
            *items, last = stack.pop()
            if last:
                items.append(last)
            is_call = re.fullmatch(r"\w\(", stack[-1][-1][-2:])
            is_unordered = char == "}" or (is_call and all(re.match(r"\w+=", item) for item in items))
            stack[-1][-1] += ",".join(sorted(items) if is_unordered else items) + char
        elif char == ",":
            stack[-1].append("")
        else:
            stack[-1][-1] += char
    return stack


# -- reach a state --


def _grade_trace(exercise: Exercise, answer: str) -> Grade:
    """Check that the answer's trace violates the goal property, or reaches it if it is a `sometimes`."""
    simulator = _build_roomy_simulator(exercise)
    wanted = _is_goal_wanted(exercise, simulator)
    states = parse_answer_trace(simulator, answer, lambda each: each.truth.get(exercise.goal) is wanted)
    declaration = simulator.system.declaration
    goal_step = next((n for n, each in enumerate(states) if each.truth.get(exercise.goal) is wanted), None)
    trace = trace_of(declaration, [each.move for each in states], "behaviour")
    if goal_step is None:
        status = "has not happened yet" if wanted else "is still true"
        feedback = f"after {counted(len(states) - 1, 'step')}, `{exercise.goal}` {status}"
        if wanted and (reason := _explain_unreached(declaration, exercise.goal, states[-1].state)):
            feedback += f": {reason}"
        return Grade(False, feedback, trace)
    feedback = (
        f"`{exercise.goal}` is {'reached' if wanted else 'violated'} after {counted(goal_step, 'step')}"
    )
    if (shortest := _count_known_steps(exercise, simulator)) is not None:
        feedback += (
            "; no trace is shorter" if goal_step <= shortest else f"; the shortest trace has {shortest}"
        )
    return Grade(True, feedback, trace)


def _build_roomy_simulator(exercise: Exercise) -> Simulator:
    """Return a simulator whose network has the same capacity as in the explorer."""
    return Simulator(raise_capacity(build_simulator(exercise).model, exercise.constants))


def _is_goal_wanted(exercise: Exercise, simulator: Simulator) -> bool:
    """True if the goal is a `sometimes` to reach, and False if it is a property to violate."""
    kinds = {each.name: each.kind for each in simulator.system.declaration.properties}
    if exercise.goal not in kinds:
        problem = f"`{exercise.spec}` has no property `{exercise.goal}` that is evaluated on states or steps"
        raise malformed_error(exercise.file, problem, suggestion(exercise.goal, kinds))
    return kinds[exercise.goal] == "sometimes"


def _count_known_steps(exercise: Exercise, simulator: Simulator) -> int | None:
    """Return the length of the lecturer's trace; None if there is none, as in a handout."""
    return len(build_given_trace(exercise, simulator)) - 1 if exercise.steps or exercise.trace else None


def _explain_unreached(declaration: Declaration, goal: str, state: Any) -> str:
    """Name the condition of a `sometimes` that is false in a state, with the values that decide it."""
    prop = next(prop for prop in declaration.properties if prop.name == goal)
    outcome = declaration.guard.attempt(walk, prop.function, (declaration.model, state))
    lines = format_reason(outcome.reason) if outcome and outcome.reason else []
    # The first of several lines repeats the whole condition.
    return "; ".join(" ".join(text.split()) for text in lines[1:] or lines)


# -- find the decisive step --


def _grade_decisive_step(exercise: Exercise, answer: str) -> Grade:
    """Check that the answer is the number of the last step that the correct protocol would not take."""
    answer = _strip_prose(answer, "step")
    if not answer.isdecimal():
        raise CallError(
            "exercise/no-number",
            f"`{answer}` is not a step number",
            instead="Give a number, as in 3.",
        )
    simulator = build_simulator(exercise)
    states = build_given_trace(exercise, simulator)
    decisive = decisive_step(simulator.system.declaration, [state.move for state in states], exercise.goal)
    if decisive is None:
        raise CallError(
            "exercise/malformed",
            f"`{exercise.spec}` has no correct base protocol that rejects a step of this trace",
            instead="Use a trace of a broken variant.",
        )
    if not 1 <= int(answer) < len(states):
        raise CallError(
            "exercise/no-number",
            f"there is no step {answer}",
            instead=f"The trace has {len(states) - 1} steps.",
        )
    if int(answer) == decisive.step:
        return Grade(True, decisive.instead)
    return Grade(False, f"step {int(answer)} is not the point of no return")


# -- name the assumptions that a property depends on --


def _grade_assumptions(exercise: Exercise, answer: str) -> Grade:
    """Compare the answer's assumption numbers with the assumptions that the property depends on."""
    rows = _audit_assumptions(exercise.spec, tuple(exercise.assignments), exercise.goal)
    needed = {number for number, (_, is_needed) in enumerate(rows, start=1) if is_needed}
    chosen = _parse_numbers(_strip_prose(answer, "assumptions"))
    unknown = sorted(number for number in chosen or () if not 1 <= number <= len(rows))
    if unknown or chosen is None:
        raise CallError(
            "exercise/no-assumption",
            f"there is no assumption {', '.join(map(str, unknown)) or f'`{answer[:40]}`'}",
            why="There are: " + "; ".join(f"{n}: {name}" for n, (name, _) in enumerate(rows, start=1)) + ".",
            instead="Give their numbers, as in `1 3`, or `none`.",
        )
    if chosen == needed:
        return Grade(True, f"without each of them, `{exercise.goal}` fails")
    return Grade(False, f"that is not the set of assumptions that `{exercise.goal}` depends on")


def _parse_numbers(text: str) -> set[int] | None:
    """Read a list such as `1, 2 and 4`, or `none`. Return None for other text, which may negate or span numbers."""
    words = [word for word in re.split(r"[\s,;&\uff0c、()\[\]{}]", text.lower()) if word not in ("", "and")]
    if words == ["none"]:
        return set()
    return set(map(int, words)) if words and all(map(str.isdecimal, words)) else None


@lru_cache(maxsize=4)
def _audit_assumptions(spec: str, assignments: tuple[str, ...], goal: str) -> list[tuple[str, bool]]:
    """Return each assumption, and whether the goal fails without it. Cached for the answers of a whole class."""
    report = audit(instantiate(find(spec), assignments), properties=[goal], name=spec)
    for row in report.rows:
        if row.stopped is not None and not row.violated:
            raise environment_error(f"the grader's search has stopped: {row.stopped}")
    return [(row.without, bool(row.violated)) for row in report.rows]


GRADERS: Mapping[Kind, Callable[[Exercise, str], Grade]] = {
    "predict": _grade_prediction,
    "reach": _grade_trace,
    "too late": _grade_decisive_step,
    "assumptions": _grade_assumptions,
}
"""The graders of answers that are not programs."""
