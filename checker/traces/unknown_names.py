"""Classifies unknown keys in a log: fields that a logger adds are ignored, while misspelt or misplaced keys
are errors.

    {"time": "2026-01-01T12:00:00Z", "level": "info", "msg": "done", "action": "tm_commits"}    level, msg:
      ignored, with a note
    {"level": "info", "acton": "tm_commits"}                                                    a typo: rejected

Invariant: data that fits the spec is never ignored, under whichever key it appears.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from typing import Any

from checker.files.nested import unwrapped
from checker.lang.declarations import Action, Declaration
from checker.lang.errors import CallError, suggestion
from checker.lang.types import FiniteType
from checker.traces.partial_values import known_of
from checker.traces.pieces import Line, Log, Piece

OF_A_LOG = ("format", "constants", "initial", "note")
OF_A_STEP = ("action", "arguments", "state", "time", "note")
TELLING = ("action", "arguments", "state", "format", "constants", "initial")
"""The keys that distinguish a line for the spec from the output of other programs."""
OBJECTS = ("arguments", "state", "constants", "initial")


def is_telling(line: Line) -> bool:
    """True if a line is meant for the spec: it has one of the marker keys, or only keys that a step may have."""
    return any(name in line.data for name in TELLING) or all(name in OF_A_STEP for name in line.data)


def telling(log: Log) -> tuple[Line, ...]:
    """Return the lines of a log that are meant for the spec."""
    return tuple(line for line in log.lines if is_telling(line))


def left_out(logs: Sequence[Log]) -> Iterator[str]:
    """Yield notes on ignored lines and keys, and on containers whose relative order is unknown."""
    names: dict[str, None] = {}
    for file, count in Counter(log.file for log in logs).items():
        if count > 1:
            yield f"{file} has the lines of {count} containers: each keeps its order, and they may interleave in any way"
    for log in logs:
        if log.others:
            number, text = log.others[0]
            yield f"left out: {_lines(len(log.others))} of {log.file} without an object; {_first(number, text)}"
        foreign = [line for line in log.lines if not is_telling(line)]
        if foreign:
            first = _first(foreign[0].number, foreign[0].shown)
            yield f"left out: {_lines(len(foreign))} of {log.file} about no step; {first}"
        for line in telling(log):
            names |= dict.fromkeys(name for name in line.data if name not in (*OF_A_STEP, *OF_A_LOG))
    if names:
        yield f"left out: {', '.join(f'`{name}`' for name in names)}, unknown to the spec"


def _lines(count: int) -> str:
    return f"{count:,} line{'s' * (count != 1)}"


def _first(number: int, text: str) -> str:
    shown = " ".join(text.split())
    return f"the first is line {number}: {shown if len(shown) <= 60 else shown[:59] + '…'}"


# -- misspelt and misplaced keys --


def check_names(piece: Piece, names: Sequence[str], what: str, declaration: Declaration) -> None:
    """Raise CallError if a line has a key outside `names` that seems to be meant for the spec."""
    for name in piece.data:
        if name in names or name == "time":  # loggers add `time` to every line, including the header
            continue
        if name in (*OF_A_LOG, *OF_A_STEP):
            advice: str | None = suggestion(name, names)
        else:
            advice = _meant(piece, name, declaration)
        if advice is not None:
            raise CallError(
                "log/unknown-name",
                f"{what} has no `{name}`",
                why="Its value would go unchecked.",
                instead=f"{advice} Comments belong under `note`.",
                at=piece[name].key_at,
            )


def _meant(line: Piece, name: str, declaration: Declaration) -> str | None:
    """Suggest a correction for a key that seems to be meant for the spec; return None for any other key."""
    data = line.data[name]
    for key in TELLING:
        if key not in line.data and is_slip(name, key) and isinstance(data, dict) is (key in OBJECTS):
            return f"Did you mean `{key}`?"
    actions = {action.name: action for action in declaration.actions}
    if "action" not in line.data and isinstance(data, str) and data in actions:
        return f"`{data}` is an action: write it under `action`."
    return _step_inside(data, name, actions) or _belongs(line, name, declaration)


def _belongs(line: Piece, name: str, declaration: Declaration) -> str | None:
    """Suggest moving a top-level key into `arguments` or `state`, if its value fits there.

    Another program's line may happen to mention a node or a term, so such a line counts only if all its keys
    fit.
    """
    types = {"arguments": _parameters(declaration, line), "state": dict(declaration.state.fields)}
    if not is_telling(line.line) and not all(
        _place(line, key, types) for key in line.data if key not in ("time", "note")
    ):
        return None
    section = _place(line, name, types)
    return section and f"What it says fits the spec: write it under `{section}`."


def _place(line: Piece, name: str, types: Mapping[str, Mapping[str, FiniteType]]) -> str | None:
    """Return "arguments" or "state" if a key, or the keys nested in it, belong there; otherwise None."""
    piece, data = line[name], line.data[name]
    for section, fields in types.items():
        logged = line.data.get(section, {})
        similar = [key for key in fields if key not in logged and is_slip(name, key)]
        if any(_fits(piece, fields[key]) for key in similar):
            return section
        inside = isinstance(data, dict) and data and section not in line.data and set(data) <= set(fields)
        if inside and all(_fits(piece[key], fields[key]) for key in data):
            return section
    return None


def _step_inside(data: Any, name: str, actions: Mapping[str, Action]) -> str | None:
    """Suggest how to extract a step that a logger wrapped in an object or a string."""
    try:
        inner, command = unwrapped(name, data, "LOG")
    except ValueError:
        return "It holds a part of a step, as text that was cut off." if '"action"' in data else None
    if isinstance(inner, dict) and isinstance(inner.get("action"), str) and inner["action"] in actions:
        return f"It holds a step: take it out, as in {command}."
    return None


def _parameters(declaration: Declaration, line: Piece) -> dict[str, FiniteType]:
    """Return the parameter types of the action that a line names."""
    actions = [action for action in declaration.actions if action.name == line.data.get("action")]
    return {parameter.name: parameter.type for action in actions for parameter in action.parameters}


def _fits(piece: Piece, kind: FiniteType) -> bool:
    """True if logged JSON is a valid partial value of a type."""
    try:
        known_of(piece, kind)
    except CallError:
        return False
    return True


@cache
def is_slip(given: str, known: str) -> bool:
    """True if two names are equal ignoring case, or have at least four characters and differ by one edit or
    transposition.
    """
    given, known = given.lower(), known.lower()
    if given == known or min(len(given), len(known)) < 4:
        return given == known
    common = 0
    while given[common : common + 1] == known[common : common + 1] != "":
        common += 1
    given, known = given[common:], known[common:]
    return (
        given[1:] == known[1:]
        or given[1:] == known
        or given == known[1:]
        or (given[:2] == known[:2][::-1] and given[2:] == known[2:])
    )
