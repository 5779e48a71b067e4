"""Grades exercises on the static site, where Python runs in the browser.

Source code in an answer comes only from the page's text field, never from a URL.
"""

from __future__ import annotations

from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from checker.browser.in_browser import as_json
from checker.browser.links import Run, written
from checker.browser.recorded_runs import steps_of_trace
from checker.exercises.exercise import Exercise, find_exercise
from checker.exercises.judge import Judgement, judge
from checker.exercises.runs import game_of


def answer(name: str, text: str) -> str:
    """Grade an answer, and return the grade or an error as JSON text. For a "mend" exercise, `text` is the
    source code.
    """
    return as_json(lambda: _judged(find_exercise(name), text))


def _judged(exercise: Exercise, text: str) -> dict[str, Any]:
    if exercise.kind != "mend":
        return _told(exercise, judge(exercise, text))
    with TemporaryDirectory() as folder:
        file = Path(folder) / "answer.py"
        file.write_text(text, encoding="utf-8")
        return _told(exercise, judge(exercise, str(file)))


def _told(exercise: Exercise, grade: Judgement) -> dict[str, Any]:
    """Convert a grade to JSON for the page. A counterexample to a student's fix becomes a link."""
    run = ""
    if exercise.kind == "mend" and grade.run is not None:
        run = written(Run(steps_of_trace(game_of(exercise), grade.run), exercise.constants))
    return {"right": grade.right, "said": grade.said, "run": run}
