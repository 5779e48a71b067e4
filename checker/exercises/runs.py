"""Runs of exercises and answers: steps as a counterexample prints them, saved traces, and links of the explorer."""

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
"""A line that names a step, as a counterexample does, "3  rm_prepares(rm1)", or as the page does: "n1: election timeout"."""

MOST_NAMED = 6


def game_of(exercise: Exercise) -> Game:
    """The model of an exercise, with the constants of its saved trace."""
    constants = recorded_in(exercise).constants if exercise.trace else {}
    return Game(instantiate_recorded(find(exercise.spec), constants, exercise.assignments))


def recorded_in(exercise: Exercise) -> Recorded:
    """The trace that an exercise names, beside its own file."""
    file = exercise.file.parent / exercise.trace
    return read_trace(
        parse(read_text(str(file), "exercise/malformed", "`trace` names a file beside the exercise."))
    )


def given_run(exercise: Exercise, game: Game) -> tuple[Moment, ...]:
    """The states of the run that an exercise begins with: of its steps, its saved trace, or the shortest to its goal."""
    if exercise.trace:
        steps = steps_of_file(game, recorded_in(exercise))
    elif exercise.goal and not exercise.steps:
        steps = steps_of_property(game, game.model, exercise.goal)
    else:
        steps = typed(game, exercise.steps)
    return whole(game.follow(steps)).moments


def shown_run(exercise: Exercise) -> Trace | None:
    """The run that a student sees; None where the run is the answer, or there is none."""
    if exercise.kind in ("reach", "mend", "rests on"):
        return None
    game = game_of(exercise)
    return trace_of(game.system.declaration, [each.move for each in given_run(exercise, game)], "behaviour")


def typed(game: Game, texts: Iterable[str], after: Sequence[Moment] = ()) -> tuple[Taken, ...]:
    """The steps that are written one after the other, from the first initial state; CallError at one that is impossible.

    With `after`, the steps go on from the end of that run, and its own steps come first.
    """
    moments = list(after or game.follow(()).moments)
    for number, text in enumerate(texts, start=1):
        wanted = _letters(text)
        texts_here = _named(game, moments[-1].state)
        found = next((taken for said, taken in texts_here.items() if _letters(said) == wanted), None)
        if found is None:
            raise CallError(
                "exercise/no-step",
                f"step {number}, `{text}`, is not possible there",
                why="Possible are " + ", ".join(f"`{said}`" for said in islice(texts_here, MOST_NAMED)) + ".",
                instead=f"Look at the step once more: {nearest(text, texts_here)}",
            )
        try:
            moments.append(game.after(moments[-1], found))
        except StepRefused as error:
            raise _ends(Parted(number, error.what, error.why)) from error
    return tuple(moment.taken for moment in moments)


def _named(game: Game, state: State) -> dict[str, Taken]:
    """The steps out of a state, by what counterexamples call them, and by what pages call them."""
    found: dict[str, Taken] = {}
    actions = game.system.declaration.actions
    for index, arguments, _ in game.system.successors(state):
        found.setdefault(game.system.describe(index, arguments), taken_by(actions[index], arguments))
    for choice in game.choices(state):
        if choice.event.at is not None:
            found.setdefault(f"{show(choice.event.at)}: {choice.event.label}", choice.taken)
    return found


def _letters(text: str) -> str:
    return "".join(text.split())


def answered_run(game: Game, answer: str) -> tuple[Moment, ...]:
    """The run of an answer: a link of the explorer, or a file with a saved trace or with a step on each line."""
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
    found = [step[1] for step in map(STEP.fullmatch, text.splitlines()) if step]
    if not found:
        raise CallError(
            "exercise/no-run",
            f"the file `{answer}` names no step",
            instead="Write a step on each line, as in `rm_prepares(rm1)` or `n1: election timeout`.",
        )
    return whole(game.follow(typed(game, found))).moments


def whole(played: Played) -> Played:
    """A run to its end; CallError where a step is impossible."""
    if played.parted is not None:
        raise _ends(played.parted)
    return played


def _ends(parted: Parted) -> CallError:
    return CallError(
        "exercise/no-step",
        f"the run ends before step {parted.step}: the model cannot {parted.what}",
        why="; ".join(parted.why) + ".",
        instead="Take another step there.",
    )
