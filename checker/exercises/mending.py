"""Judges a method that a student has written: the protocol must be safe, and must still get something done."""

from __future__ import annotations

from typing import Any

from checker.api import check
from checker.browser.playing import Game
from checker.exercises.exercise import Exercise
from checker.exercises.runs import typed
from checker.lang.errors import CallError, counted
from checker.library.constants import instantiate
from checker.library.finding import find
from checker.result.result import Evidence, PropertyResult
from checker.result.trace import Trace


def mended(exercise: Exercise, answer: str) -> tuple[bool, str, Trace | None]:
    """Whether the spec in a file is mended, what to say, and a run that shows a fault."""
    cls = find(answer)
    _only_what_is_asked(exercise, cls)
    result = check(instantiate(cls, exercise.assignments), keep_going=True)
    violated = [prop for prop in result.properties if prop.verdict.evidence is Evidence.VIOLATED]
    for prop in sorted(violated, key=_ease):
        if prop.kind == "sometimes":
            return False, f"nothing is wrong, and too little happens: `{prop.name}` is never reached", None
        steps = "" if prop.trace is None else f" after {counted(len(prop.trace.steps) - 1, 'step')}"
        return False, f"`{prop.name}` fails{steps}", prop.trace
    if not result.holds:
        return False, f"the check did not come to an end: {result.stopped}", None
    try:
        game = Game(instantiate(cls, exercise.assignments))
        typed(game, exercise.allows)
    except CallError as error:
        return False, f"nothing is wrong, and too little happens: {error.problem.what}", None
    assert result.states is not None
    return True, f"every property holds in all {result.states.distinct:,} states", None


def _ease(prop: PropertyResult) -> tuple[bool, int]:
    """Promises about states come first, and of these the shortest run."""
    return prop.kind != "always", 0 if prop.trace is None else len(prop.trace.steps)


def _only_what_is_asked(exercise: Exercise, cls: type[Any]) -> None:
    """Refuse a class that is not of the exercise, or that changes what the exercise does not ask for."""
    base = find(exercise.spec)
    if cls is base or not issubclass(cls, base):
        raise CallError(
            "exercise/other-class",
            f"`{cls.__name__}` is no subclass of `{base.__name__}`",
            instead=f"Begin with the file of `quorate exercise {exercise.id} --start FILE`.",
        )
    written = cls.__mro__[: cls.__mro__.index(base)]  # with the classes that stand between the two
    own = {name for each in written for name in vars(each) if not name.startswith("_")}
    if strange := sorted(own - set(exercise.methods)):
        raise CallError(
            "exercise/other-method",
            f"`{cls.__name__}` also has `{strange[0]}`",
            why="An answer that may change everything can make any property true.",
            instead=f"Write only {' and '.join(f'`{name}`' for name in exercise.methods)}.",
        )
