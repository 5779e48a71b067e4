"""Builds the traces of exercises and answers from typed steps, saved trace files and explorer links."""

from __future__ import annotations

import os
import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence

from checker.checking.drawn_trace import trace_of
from checker.engine.search.system import State
from checker.engine.why.named_steps import StepRefused
from checker.explorer.links import NamedStep, decode_link
from checker.explorer.simulator import RefusedStep, Simulator, TraceState
from checker.explorer.trace_conversion import steps_of_file, steps_of_property
from checker.files.text import read_text
from checker.frontend.display.process_view import strip_locations
from checker.frontend.display.show import show
from checker.lang.errors import CallError, nearest
from checker.lang.type_parts import all_parts
from checker.lang.types import SortType
from checker.library.constants import instantiate_recorded
from checker.library.discovery import find
from checker.result.trace import Trace
from checker.teaching.exercise import Exercise
from checker.teaching.notation import QUOTES
from checker.tools.replay.recorded import RecordedTrace, parse, read_trace

STEP = re.compile(
    r"\s*+(?:\d++[.):]\s*+|(?:\d++|[-*•])\s++)?([a-z_]\w*+\(.*\)|\w++(?:\([^()]*+\))?: .+)[\s.,;]*+",
    re.IGNORECASE,
)
"""Matches a step as a counterexample prints it, "3  rm_prepares(rm1)", or as the explorer labels it, "n1:
election timeout". It may be an item of a numbered or bulleted list.
"""

_ONE_STEP_PER_LINE = "Write a step on each line, as in `rm_prepares(rm1)` or `n1: election timeout`."

MAX_LISTED_STEPS = 6
MAX_ANSWER_BYTES = 4 << 20
MAX_ANSWER_STEPS = 1000


def build_simulator(exercise: Exercise) -> Simulator:
    """Return a simulator for the exercise's model, with the constants of its saved trace."""
    constants = read_exercise_trace(exercise).constants if exercise.trace else {}
    return Simulator(instantiate_recorded(find(exercise.spec), constants, exercise.assignments))


def read_exercise_trace(exercise: Exercise) -> RecordedTrace:
    """Read the exercise's saved trace, whose path is relative to the exercise file."""
    file = exercise.file.parent / exercise.trace
    return read_trace(
        parse(read_text(str(file), "exercise/malformed", "`trace` names a file beside the exercise."))
    )


def build_given_trace(exercise: Exercise, simulator: Simulator) -> tuple[TraceState, ...]:
    """Return the states of the exercise's trace: its saved trace, its listed steps, or the shortest trace to
    its goal.
    """
    if exercise.trace:
        steps = steps_of_file(simulator, read_exercise_trace(exercise))
    elif exercise.goal and not exercise.steps:
        steps = steps_of_property(simulator, simulator.model, exercise.goal)
    else:
        steps = parse_steps(simulator, exercise.steps)
    return _follow(simulator, steps)


def build_shown_trace(exercise: Exercise) -> Trace | None:
    """Return the trace shown with the question, or None if the exercise has none or the trace is the answer."""
    if exercise.kind in ("reach", "fix", "assumptions", "lab"):
        return None
    simulator = build_simulator(exercise)
    states = build_given_trace(exercise, simulator)
    return trace_of(simulator.system.declaration, [state.move for state in states], "behaviour")


def parse_steps(
    simulator: Simulator, texts: Iterable[str], after: Sequence[TraceState] = ()
) -> tuple[NamedStep, ...]:
    """Parse and take typed steps, starting in the first initial state; raise CallError for an impossible step.

    With `after`, the steps continue that trace, and the result starts with its steps.
    """
    states = list(after or simulator.follow(()).states)
    heads = _list_heads(simulator)
    for number, text in enumerate(texts, start=1):
        enabled = _label_steps(simulator, states[-1].state)
        heads.update(_read_head(name) for names, _ in enabled for name in names)
        matches = _match_steps(text, enabled, _normalise) or _match_steps(text, enabled, _normalise_loosely)
        if not matches:
            # A disabled step is a wrong answer. Prose such as "Name: Ada", or two steps on a line, is only unreadable.
            found = Counter(head[-1] for head in _find_heads(text, heads))  # a label may contain a call
            is_step = _read_head(text) in heads and max(found.values(), default=0) <= 1
            raise CallError(
                "exercise/no-step" if is_step else "exercise/no-run",
                f"step {number}, `{text}`, {'is not possible there' if is_step else 'cannot be read as one step'}",
                why="The enabled steps include "
                + ", ".join(f"`{names[0]}`" for names, _ in enabled[:MAX_LISTED_STEPS])
                + ".",
                instead=f"Check the step: {nearest(text, [name for names, _ in enabled for name in names])}",
            )
        try:
            first, *others = (simulator.take(states[-1], step) for _, step in matches)
        except StepRefused as error:
            raise _refused_step_error(RefusedStep(number, error.what, error.why)) from error
        if any(other.state != first.state for other in others):
            calls = " or ".join(f"`{names[0]}`" for names, _ in matches[:MAX_LISTED_STEPS])
            raise CallError(
                "exercise/no-run", f"step {number}, `{text}`, is ambiguous", instead=f"Write {calls}."
            )
        states.append(first)
    return tuple(state.taken for state in states)


def _label_steps(simulator: Simulator, state: State) -> list[tuple[list[str], NamedStep]]:
    """Return the enabled steps of a state, each with the names that a student may type.

    These are its text in a counterexample, a call without keywords, and its label in the explorer. The label of an
    await needs no location, so it survives edits of the spec.
    """
    steps = []
    for choice in simulator.choices(state):
        action, _ = choice.taken
        names = [
            simulator.system.describe(simulator.system.action_names.index(action), choice.arguments),
            f"{action}({', '.join(map(show, choice.arguments))})",
        ]
        if choice.event.at is not None:
            label = f"{show(choice.event.at)}: {choice.event.label}"
            names += [label, strip_locations(label)]
        steps.append((names, choice.taken))
    return steps


def _match_steps(
    text: str, steps: list[tuple[list[str], NamedStep]], normalise: Callable[[str], str]
) -> list[tuple[list[str], NamedStep]]:
    answer = normalise(text)
    return [(names, step) for names, step in steps if answer in map(normalise, names)]


def _read_head(text: str) -> str:
    """Return the action or the actor that a step begins with, as in `rm_prepares(` or `n1:`."""
    return re.sub("(?<=[(:]).*", "", _normalise_loosely(text))


def _list_heads(simulator: Simulator) -> set[str]:
    """Return the heads of the model's actions, and of the members of its sorts, any of which may be an actor."""
    sorts = (kind for kind in all_parts(simulator.system.declaration.state) if isinstance(kind, SortType))
    actors = {f"{show(member).lower()}:" for sort in sorts for member in sort.members()}
    return actors | {f"{name.lower()}(" for name in simulator.system.action_names}


def _find_heads(text: str, heads: set[str]) -> list[str]:
    """Return the occurrences of these heads in a text, other than the keys of a map."""
    text = re.sub(r"(?<=[{])[^}]*+", lambda entries: entries[0].replace(":", "="), text.lower())
    return [head for head in map("".join, re.findall(r"\b(\w++)[\s*]*+([(:])", text)) if head in heads]


def _normalise(text: str) -> str:
    return "".join(text.split()).replace("`", "")


def _normalise_loosely(text: str) -> str:
    return re.sub(f"[{QUOTES}]", "", _normalise(text)).rstrip(".,;").lower()


def parse_answer_trace(simulator: Simulator, answer: str) -> tuple[TraceState, ...]:
    """Return the trace of an answer, which is an explorer link, a saved trace, or a file with one step per line."""
    is_file = os.path.isfile(answer)
    advice = "Give a saved trace, or a file with a step on each line."
    text = read_text(answer, "exercise/no-run", advice, limit=MAX_ANSWER_BYTES) if is_file else answer
    if (link := re.search(r"(?:^|#|&)run=([\w-]+)", text)) is not None:
        return _follow(simulator, decode_link(link[1]).steps)
    if not is_file:
        if "/" not in answer and "#" not in answer and len(answer) < 40:
            raise CallError(
                "exercise/no-run",
                f"`{answer}` is neither a file nor a link",
                instead="Give a link from `quorate explore`, or a file with a step on each line.",
            )
        return _follow(simulator, decode_link(answer.rpartition("#")[2]).steps)
    if text.lstrip().startswith("{"):
        try:
            data = parse(text)
        except ValueError as error:
            raise CallError(
                "exercise/no-run",
                f"the file `{answer}` is not a saved trace: {error}",
                instead="Save the trace again.",
            ) from error
        return _follow(simulator, steps_of_file(simulator, read_trace(data)))
    steps = list(_read_steps(simulator, text))
    if not 0 < len(steps) <= MAX_ANSWER_STEPS:
        raise CallError(
            "exercise/no-run" if text.strip() else "exercise/no-answer",
            f"the file `{answer}` contains {f'more than {MAX_ANSWER_STEPS:,}' if steps else 'no'} steps",
            instead=_ONE_STEP_PER_LINE,
        )
    return _follow(simulator, parse_steps(simulator, steps))


def _read_steps(simulator: Simulator, text: str) -> Iterator[str]:
    """Yield the steps in a text, and skip other lines, such as headings and comments.

    Raises CallError rather than skip a line that may hold a step: without it, the trace could get another grade.
    """
    heads = _list_heads(simulator)
    for number, line in enumerate(text.replace("`", "").splitlines(), start=1):
        code = re.sub(r"(?:^|\s)#(?!\d).*", "", line)
        if step := STEP.fullmatch(code):
            yield step[1]
        elif _find_heads(code, heads):
            problem = f"line {number}, `{code.strip()[:60]}`, cannot be read as one step"
            raise CallError("exercise/no-run", problem, instead=_ONE_STEP_PER_LINE)


def _follow(simulator: Simulator, steps: Sequence[NamedStep]) -> tuple[TraceState, ...]:
    """Return the states that the steps lead through; raise CallError for an impossible step."""
    execution = simulator.follow(steps)
    if execution.refused is not None:
        raise _refused_step_error(execution.refused)
    return execution.states


def _refused_step_error(refused: RefusedStep) -> CallError:
    return CallError(
        "exercise/no-step",
        f"the trace ends before step {refused.step}: the model cannot {refused.what}",
        why="; ".join(refused.why) + ".",
        instead="Choose a different step at that point.",
    )
