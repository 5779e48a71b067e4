"""Builds the traces of exercises and answers from typed steps, saved trace files and explorer links."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from itertools import islice
from pathlib import Path

from checker.browser.links import Taken, read
from checker.browser.playing import Game, Moment, Parted, Played, taken_by
from checker.browser.recorded_runs import steps_of_file, steps_of_property
from checker.checking.drawn_trace import trace_of
from checker.exercises.exercise import Exercise
from checker.explore.system import State
from checker.files.text import read_text
from checker.lang.errors import CallError, nearest
from checker.lang.show import show
from checker.library.constants import instantiate_recorded
from checker.library.finding import find
from checker.result.trace import Trace
from checker.result.why.refused import StepRefused
from checker.traces.recorded import Recorded, parse, read_trace

STEP = re.compile(r"\s*+(?:\d++\s++)?([a-z_]\w*+\(.*\)|\w++: .+)\s*+", re.IGNORECASE)
"""Matches a step as a counterexample prints it, "3  rm_prepares(rm1)", or as the explorer labels it, "n1:
election timeout".
"""

MOST_NAMED = 6


def game_of(exercise: Exercise) -> Game:
    """Return a simulator for the exercise's model, with the constants of its saved trace."""
    constants = recorded_in(exercise).constants if exercise.trace else {}
    return Game(instantiate_recorded(find(exercise.spec), constants, exercise.assignments))


def recorded_in(exercise: Exercise) -> Recorded:
    """Read the exercise's saved trace, whose path is relative to the exercise file."""
    file = exercise.file.parent / exercise.trace
    return read_trace(
        parse(read_text(str(file), "exercise/malformed", "`trace` names a file beside the exercise."))
    )


def given_run(exercise: Exercise, game: Game) -> tuple[Moment, ...]:
    """Return the states of the exercise's trace: its saved trace, its listed steps, or the shortest trace to
    its goal.
    """
    if exercise.trace:
        steps = steps_of_file(game, recorded_in(exercise))
    elif exercise.goal and not exercise.steps:
        steps = steps_of_property(game, game.model, exercise.goal)
    else:
        steps = typed(game, exercise.steps)
    return whole(game.follow(steps)).moments


def shown_run(exercise: Exercise) -> Trace | None:
    """Return the trace shown with the question, or None if the exercise has none or the trace is the answer."""
    if exercise.kind in ("reach", "mend", "rests on"):
        return None
    game = game_of(exercise)
    return trace_of(game.system.declaration, [each.move for each in given_run(exercise, game)], "behaviour")


def typed(game: Game, texts: Iterable[str], after: Sequence[Moment] = ()) -> tuple[Taken, ...]:
    """Parse and take typed steps, starting in the first initial state; raise CallError for an impossible step.

    With `after`, the steps continue that trace, and the result starts with its steps.
    """
    moments = list(after or game.follow(()).moments)
    for number, text in enumerate(texts, start=1):
        wanted = _letters(text)
        enabled = _named(game, moments[-1].state)
        step = next((taken for label, taken in enabled.items() if _letters(label) == wanted), None)
        if step is None:
            raise CallError(
                "exercise/no-step",
                f"step {number}, `{text}`, is not possible there",
                why="The enabled steps include "
                + ", ".join(f"`{label}`" for label in islice(enabled, MOST_NAMED))
                + ".",
                instead=f"Check the step: {nearest(text, enabled)}",
            )
        try:
            moments.append(game.after(moments[-1], step))
        except StepRefused as error:
            raise _ends(Parted(number, error.what, error.why)) from error
    return tuple(moment.taken for moment in moments)


def _named(game: Game, state: State) -> dict[str, Taken]:
    """Return the enabled steps of a state, keyed both by their text in counterexamples and by their label in
    the explorer.
    """
    steps: dict[str, Taken] = {}
    actions = game.system.declaration.actions
    for index, arguments, _ in game.system.successors(state):
        steps.setdefault(game.system.describe(index, arguments), taken_by(actions[index], arguments))
    for choice in game.choices(state):
        if choice.event.at is not None:
            steps.setdefault(f"{show(choice.event.at)}: {choice.event.label}", choice.taken)
    return steps


def _letters(text: str) -> str:
    return "".join(text.split())


def answered_run(game: Game, answer: str) -> tuple[Moment, ...]:
    """Return the trace of an answer, which is an explorer link, a saved trace, or a file with one step per line."""
    link = re.search(r"(?:^|#|&)run=([\w-]+)", answer)
    if link is not None:
        return whole(game.follow(read(link[1]).steps)).moments
    if len(answer) > 250 or not Path(answer).is_file():
        if "/" not in answer and "#" not in answer and len(answer) < 40:
            raise CallError(
                "exercise/no-run",
                f"`{answer}` is neither a file nor a link",
                instead="Give a link of `quorate explore`, or a file with a step on each line.",
            )
        return whole(game.follow(read(answer.rpartition("#")[2]).steps)).moments
    text = read_text(answer, "exercise/no-run", "Give a saved trace, or a file with a step on each line.")
    if text.lstrip().startswith("{"):
        try:
            data = parse(text)
        except ValueError as error:
            raise CallError(
                "exercise/no-run",
                f"the file `{answer}` is not a saved trace: {error}",
                instead="Save the trace again.",
            ) from error
        return whole(game.follow(steps_of_file(game, read_trace(data)))).moments
    steps = [step[1] for step in map(STEP.fullmatch, text.splitlines()) if step]
    if not steps:
        raise CallError(
            "exercise/no-run",
            f"the file `{answer}` names no step",
            instead="Write a step on each line, as in `rm_prepares(rm1)` or `n1: election timeout`.",
        )
    return whole(game.follow(typed(game, steps))).moments


def whole(played: Played) -> Played:
    """Return the execution; raise CallError if it stopped at an impossible step."""
    if played.parted is not None:
        raise _ends(played.parted)
    return played


def _ends(parted: Parted) -> CallError:
    return CallError(
        "exercise/no-step",
        f"the trace ends before step {parted.step}: the model cannot {parted.what}",
        why="; ".join(parted.why) + ".",
        instead="Take another step there.",
    )
