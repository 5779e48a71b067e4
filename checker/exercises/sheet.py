"""Formats exercises and grades for the terminal."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from itertools import groupby

from checker.exercises.exercise import Exercise, Kind
from checker.exercises.grading import Grade
from checker.exercises.traces import build_shown_trace
from checker.report.behaviour import trace_lines
from checker.report.text import WIDTH, render_lines
from checker.report.trace import Line, line, wrapped
from checker.result.trace import Trace

ANSWER_FORMS: Mapping[Kind, str] = {
    "predict": "a value, written as in the trace",
    "reach": "a link from `quorate explore {spec}`, or a file with a step on each line",
    "too late": "the number of a step",
    "fix": "your edited copy of the file that `quorate exercise {id} --start FILE` writes",
    "assumptions": "assumption numbers from `quorate assumptions {spec}`, as in '1 3'",
    "lab": "your edited copy of the file that `quorate exercise {id} --start FILE` writes, or a folder",
}
"""The expected form of an answer, by type of exercise."""


def format_exercise_list(exercises: Iterable[Exercise], width: int = WIDTH, colour: bool = False) -> str:
    """Format the list of exercises, grouped by lecture."""
    lines: list[Line] = []
    for lecture, group in groupby(exercises, key=lambda exercise: exercise.lecture):
        lines += [line(), line(lecture, "bold")]
        for exercise in group:
            lines += wrapped(f"{exercise.id:24}{exercise.title}", width, 2, hang=24)
    end = "`quorate exercise NAME` shows an exercise, and `quorate exercise NAME ANSWER` grades an answer."
    return render_lines([*lines[1:], line(), *wrapped(end, width)], width=width, colour=colour)


def format_exercise(
    exercise: Exercise, *, hint: bool, solution: bool, width: int = WIDTH, colour: bool = False
) -> str:
    """Format a question with its trace and the instructions for answering."""
    lines = [line(exercise.title, "bold"), line(), *wrapped(exercise.question, width)]
    run = build_shown_trace(exercise)
    above = render_lines(lines, width=width, colour=colour)
    if run is not None:
        above += "\n" + _format_trace(run, width, colour)
    rows = [("next", exercise.next)] if exercise.next else []
    answer = ANSWER_FORMS[exercise.kind].format(spec=exercise.spec, id=exercise.name)
    rows.append(("an answer is", f"{answer}: quorate exercise {exercise.name} ANSWER"))
    rows += [("hint", text) for text in exercise.hints if hint]
    below = [line(), *(part for name, text in rows for part in wrapped(f"{name}: {text}", width))]
    if solution:
        below += [line("solution:"), *(line(f"  {text}") for text in exercise.solution.strip().splitlines())]
    return above + render_lines(below, width=width, colour=colour)


def format_grade(grade: Grade, width: int = WIDTH, colour: bool = False) -> str:
    """Format a grade with its feedback and trace."""
    style = "green" if grade.right else "red"
    lines = wrapped(f"{grade.feedback}.", width, 0, style)
    text = render_lines(lines, width=width, colour=colour)
    if grade.run is None:
        return text
    return text + "\n" + _format_trace(grade.run, width, colour)


def _format_trace(run: Trace, width: int, colour: bool) -> str:
    """Format the steps of a trace, with the state of the nodes after each."""
    return render_lines(trace_lines(run, width, brief=True), width=width, colour=colour)
