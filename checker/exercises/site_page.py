"""Writes the static site's exercise list, and the data for showing each exercise next to the explorer.

Neither contains the solutions.
"""

from __future__ import annotations

import json
from html import escape
from itertools import groupby
from typing import Any

from checker.browser.links import LinkedTrace, encode_link
from checker.browser.site import html_page
from checker.exercises.exercise import Exercise, course
from checker.exercises.traces import build_given_trace, build_simulator

TITLES = {"consensus": "Consensus", "commitment": "Commitment"}


def build_course_files() -> dict[str, str]:
    """Return the site's files for the exercises, by name."""
    exercises = list(course())
    data = {exercise.id: encode_exercise(exercise) for exercise in exercises}
    return {
        "exercises.html": _render_list(exercises, data),
        "exercises.json": json.dumps(data, ensure_ascii=False, indent=1, sort_keys=True) + "\n",
    }


def encode_exercise(exercise: Exercise) -> dict[str, Any]:
    """Convert an exercise to JSON for the page, without its solution."""
    run = "" if exercise.kind in ("reach", "fix", "assumptions") else _link(exercise)
    return {
        "kind": exercise.kind,
        "title": exercise.title,
        "question": " ".join(exercise.question.split()),
        "next": exercise.next,
        "asks": exercise.asks,
        "hints": list(exercise.hints),
        "start": exercise.start,
        "spec": exercise.spec,
        "run": run,
    }


def _link(exercise: Exercise) -> str:
    """Encode the exercise's trace as a link."""
    moments = build_given_trace(exercise, build_simulator(exercise))
    return encode_link(LinkedTrace(tuple(moment.taken for moment in moments), exercise.constants))


def _render_list(exercises: list[Exercise], data: dict[str, Any]) -> str:
    parts = []
    for lecture, group in groupby(exercises, key=lambda exercise: exercise.lecture):
        items = "".join(
            f'<li class="spec"><h3><a href="{escape(_build_url(exercise_item, data[exercise_item.id]))}">{escape(exercise_item.title)}</a></h3>\n'
            f"<p>{escape(data[exercise_item.id]['question'])}</p></li>\n"
            for exercise_item in group
        )
        title = escape(TITLES.get(lecture, lecture))
        parts.append(f'<section class="family">\n<h2>{title}</h2>\n<ul>\n{items}</ul>\n</section>\n')
    about = "Each exercise opens next to the explorer. The model checker grades your answer, so any correct solution counts."
    body = f'<p class="home"><a href="index.html">All protocols</a></p>\n<header>\n<h1>Exercises</h1>\n<p>{about}</p>\n</header>\n'
    return html_page("Quorate: exercises", f"{body}<main>\n{''.join(parts)}</main>\n")


def _build_url(exercise: Exercise, data: dict[str, Any]) -> str:
    at = "at=0&" if exercise.kind == "too late" else ""
    run = f"#{at}run={data['run']}" if data["run"] else ""
    return f"explore.html?spec={exercise.spec}&exercise={exercise.id}{run}"
