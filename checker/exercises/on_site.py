"""Grades exercises on the static site, where Python runs in the browser.

Source code in an answer comes only from the page's text field, never from a URL.
"""

from __future__ import annotations

from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from checker.browser.in_browser import as_json
from checker.browser.links import LinkedTrace, encode_link
from checker.browser.trace_conversion import steps_of_trace
from checker.exercises.exercise import Exercise, find_exercise
from checker.exercises.grading import Grade, grade_answer
from checker.exercises.traces import build_simulator


def answer(name: str, text: str) -> str:
    """Grade an answer, and return the grade or an error as JSON text. For a "fix" exercise, `text` is the
    source code.
    """
    return as_json(lambda: _grade(find_exercise(name), text))


def _grade(exercise: Exercise, text: str) -> dict[str, Any]:
    if exercise.kind != "fix":
        return _encode_grade(exercise, grade_answer(exercise, text))
    with TemporaryDirectory() as folder:
        file = Path(folder) / "answer.py"
        file.write_text(text, encoding="utf-8")
        return _encode_grade(exercise, grade_answer(exercise, str(file)))


def _encode_grade(exercise: Exercise, grade: Grade) -> dict[str, Any]:
    """Convert a grade to JSON for the page. A counterexample to a student's fix becomes a link."""
    run = ""
    if exercise.kind == "fix" and grade.run is not None:
        run = encode_link(
            LinkedTrace(steps_of_trace(build_simulator(exercise), grade.run), exercise.constants)
        )
    return {"right": grade.right, "said": grade.feedback, "run": run}
