"""Builds the traces of exercises and answers from typed steps, saved trace files and explorer links.

A typed step of a process is `client1: await s.store.put(True)`, followed by `client1: the reply to await
s.store.put(True)` if the explorer shows the reply as a step. That of a node is `n1: election timeout`, or the
message that it receives, as in `n2: Ask()`.
"""

import os
import re
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from itertools import islice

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
from checker.lang.guesses import restart_if_outgrown
from checker.library.constants import instantiate_recorded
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
MAX_NEARBY_STATES = 200


def build_simulator(exercise: Exercise) -> Simulator:
    """Return a simulator for the exercise's model, with the constants of its saved trace."""
    constants = read_exercise_trace(exercise).constants if exercise.trace else {}
    return Simulator(instantiate_recorded(exercise.model_class, constants, exercise.assignments))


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


def has_shown_trace(exercise: Exercise) -> bool:
    """True if the question comes with a trace."""
    return exercise.kind in ("predict", "too late") or (exercise.kind == "fix" and bool(exercise.steps))


@restart_if_outgrown
def build_shown_trace(exercise: Exercise) -> Trace | None:
    """Return the trace shown with the question, or None if the exercise has none or the trace is the answer."""
    if not has_shown_trace(exercise):
        return None
    simulator = build_simulator(exercise)
    states = build_given_trace(exercise, simulator)
    return trace_of(simulator.system.declaration, [state.move for state in states], "behaviour")


def parse_steps(
    simulator: Simulator, texts: Iterable[str], after: Sequence[TraceState] = (), *, is_verified: bool = False
) -> tuple[NamedStep, ...]:
    """Parse and take typed steps, starting in the first initial state; raise CallError for an impossible step.

    With `after`, the steps continue that trace, and the result starts with its steps. If the spelling of the steps
    `is_verified`, one that matches nothing is impossible, and never unreadable.
    """
    states = list(after or simulator.follow(()).states)
    for number, text in enumerate(texts, start=1):
        enabled = _label_steps(simulator, states[-1].state)
        matches = _match_steps(text, enabled, _normalise) or _match_steps(text, enabled, _normalise_loosely)
        if not matches:
            is_step = is_verified or _is_known_step(simulator, text, states)
            spellings = [name.replace("`", "") for names, _ in enabled for name in names]
            listed = ", ".join(f"`{names[0]}`" for names, _ in enabled[:MAX_LISTED_STEPS])
            raise CallError(
                "exercise/no-step" if is_step else "exercise/no-run",
                f"step {number}, `{text}`, {'is not possible there' if is_step else 'cannot be read as one step'}",
                why=f"The enabled steps include {listed}." if enabled else "No step is enabled.",
                instead=f"Check the step: {nearest(text, spellings)}"
                if enabled
                else "Check the earlier steps.",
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


def _is_known_step(simulator: Simulator, text: str, states: Sequence[TraceState]) -> bool:
    """True if a text that matches no enabled step names a disabled one, and is not an unknown spelling of an enabled one.

    That is so if it calls an action that is disabled for all arguments, or if it matches a step in a state near the trace.
    """
    calls = _find_calls(simulator, text)
    enabled = {choice.taken[0].lower() for choice in simulator.choices(states[-1].state)}
    if len(calls) == 1 and text.lower().startswith(calls[0]) and calls[0] not in enabled:
        return True
    pending, seen = list(reversed(states)), {each.state for each in states}
    for before in islice(pending, MAX_NEARBY_STATES):
        steps = _label_steps(simulator, before.state)
        if _match_steps(text, steps, _normalise_loosely):
            return True
        if len(pending) >= MAX_NEARBY_STATES:
            continue
        for _, step in steps:
            with suppress(StepRefused):
                if (after := simulator.take(before, step)).state not in seen:
                    seen.add(after.state)
                    pending.append(after)
    return False


def _find_calls(simulator: Simulator, text: str) -> list[str]:
    """Return the model's actions that a text calls, in lower case."""
    names = re.findall(r"\b(\w++)\s*+\(", text.lower())
    return [name for name in names if name in map(str.lower, simulator.system.action_names)]


def _normalise(text: str) -> str:
    return "".join(text.split()).replace("`", "")


def _normalise_loosely(text: str) -> str:
    return re.sub(f"[{QUOTES}]", "", _normalise(text)).rstrip(".,;").lower()


def parse_answer_trace(
    simulator: Simulator, answer: str, is_goal: Callable[[TraceState], bool] = lambda _: True
) -> tuple[TraceState, ...]:
    """Return the trace of an answer, which is an explorer link, a saved trace, or a file with one step per line.

    A file may have other lines only if its steps reach the goal without them, since any of them may be meant as a step.
    """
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
            recorded = read_trace(parse(text))
        except (ValueError, CallError) as error:
            reason = error.problem.what if isinstance(error, CallError) else error
            raise CallError(
                "exercise/no-run",
                f"the file `{answer}` is not a saved trace: {reason}",
                instead="Save the trace again.",
            ) from error
        return _follow(simulator, steps_of_file(simulator, recorded))
    steps, skipped = _read_steps(simulator, text)
    if not 0 < len(steps) <= MAX_ANSWER_STEPS:
        raise CallError(
            "exercise/no-run" if text.strip() else "exercise/no-answer",
            f"the file `{answer}` contains {f'more than {MAX_ANSWER_STEPS:,}' if steps else 'no'} steps",
            instead=_ONE_STEP_PER_LINE,
        )
    if skipped is None:
        return _follow(simulator, parse_steps(simulator, steps))
    with suppress(CallError):
        if any(map(is_goal, states := _follow(simulator, parse_steps(simulator, steps)))):
            return states
    raise skipped


def _read_steps(simulator: Simulator, text: str) -> tuple[list[str], CallError | None]:
    """Return the steps in a text, and an error for the first line that is neither a step nor a comment.

    Raises that error if a line calls an action, which is surely meant as a step.
    """
    steps, skipped = [], None
    for number, line in enumerate(text.replace("`", "").splitlines(), start=1):
        code = re.sub(r"(?:^|\s)#(?!\d).*", "", line)
        if step := STEP.fullmatch(code):
            steps.append(step[1])
        elif (calls := _find_calls(simulator, code)) or (skipped is None and re.search(r"\w", code)):
            problem = f"line {number}, `{code.strip()[:60]}`, cannot be read as one step"
            skipped = CallError("exercise/no-run", problem, instead=_ONE_STEP_PER_LINE)
            if calls:
                raise skipped
    return steps, skipped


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
