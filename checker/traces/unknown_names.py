"""Names in a log that mean nothing to a spec: what loggers add to each line, or what was meant for the spec and is misnamed.

    {"time": "2026-01-01T12:00:00Z", "level": "info", "msg": "done", "action": "tm_commits"}    level, msg: left out, and told
    {"level": "info", "acton": "tm_commits"}                                                    a slip: refused

The rule it keeps: what fits the spec is not left out, wherever it stands.  It does not search.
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
"""The keys that mark a line as one for a spec, in a log with lines of other programs."""
OBJECTS = ("arguments", "state", "constants", "initial")


def is_telling(line: Line) -> bool:
    """Whether a line is for a spec: it has a name that tells something, or none that another program may have written."""
    return any(name in line.data for name in TELLING) or all(name in OF_A_STEP for name in line.data)


def telling(log: Log) -> tuple[Line, ...]:
    """The lines of a log that are for a spec."""
    return tuple(line for line in log.lines if is_telling(line))


def left_out(logs: Sequence[Log]) -> Iterator[str]:
    """What was left out, and what is not known of the order, in sentences."""
    names: dict[str, None] = {}
    for file, count in Counter(log.file for log in logs).items():
        if count > 1:
            yield f"{file} has the lines of {count} containers: each keeps its order, and they may interleave in any way"
    for log in logs:
        if log.others:
            number, text = log.others[0]
            yield f"left out: {_lines(len(log.others))} of {log.file} without an object; {_first(number, text)}"
        aside = [line for line in log.lines if not is_telling(line)]
        if aside:
            first = _first(aside[0].number, aside[0].shown)
            yield f"left out: {_lines(len(aside))} of {log.file} about no step; {first}"
        for line in telling(log):
            names |= dict.fromkeys(name for name in line.data if name not in (*OF_A_STEP, *OF_A_LOG))
    if names:
        yield f"left out: {', '.join(f'`{name}`' for name in names)}, unknown to the spec"


def _lines(count: int) -> str:
    return f"{count:,} line{'s' * (count != 1)}"


def _first(number: int, text: str) -> str:
    shown = " ".join(text.split())
    return f"the first is line {number}: {shown if len(shown) <= 60 else shown[:59] + '…'}"


# -- slips --


def check_names(piece: Piece, names: Sequence[str], what: str, declaration: Declaration) -> None:
    """See that no name of a line but `names` says anything; a located CallError for one that does."""
    for name in piece.data:
        if name in names or name == "time":  # which loggers write into each line, also into the first
            continue
        if name in (*OF_A_LOG, *OF_A_STEP):
            advice: str | None = suggestion(name, names)
        else:
            advice = _meant(piece, name, declaration)
        if advice is not None:
            raise CallError(
                "log/unknown-name",
                f"{what} has no `{name}`",
                why="What it says would go unchecked.",
                instead=f"{advice} Remarks for people belong under `note`.",
                at=piece[name].key_at,
            )


def _meant(line: Piece, name: str, declaration: Declaration) -> str | None:
    """What to write in place of a name that seems to be meant for the spec; None where it is not."""
    data = line.data[name]
    for known in TELLING:
        if known not in line.data and is_slip(name, known) and isinstance(data, dict) is (known in OBJECTS):
            return f"Did you mean `{known}`?"
    actions = {action.name: action for action in declaration.actions}
    if "action" not in line.data and isinstance(data, str) and data in actions:
        return f"`{data}` is an action: write it under `action`."
    return _step_inside(data, name, actions) or _belongs(line, name, declaration)


def _belongs(line: Piece, name: str, declaration: Declaration) -> str | None:
    """Where to write what fits the spec, and stands beside `arguments` and `state` in place of inside them.

    A line that is not for the spec may mention a node, or a term: it counts only if all that it says fits.
    """
    types = {"arguments": _parameters(declaration, line), "state": dict(declaration.state.fields)}
    if not is_telling(line.line) and not all(
        _place(line, each, types) for each in line.data if each not in ("time", "note")
    ):
        return None
    found = _place(line, name, types)
    return found and f"What it says fits the spec: write it under `{found}`."


def _place(line: Piece, name: str, types: Mapping[str, Mapping[str, FiniteType]]) -> str | None:
    """The part of a line that a name belongs under, or the names that it holds do."""
    given, data = line[name], line.data[name]
    for place, known in types.items():
        said = line.data.get(place, {})
        meant = [each for each in known if each not in said and is_slip(name, each)]
        if any(_fits(given, known[each]) for each in meant):
            return place
        inside = isinstance(data, dict) and data and place not in line.data and set(data) <= set(known)
        if inside and all(_fits(given[each], known[each]) for each in data):
            return place
    return None


def _step_inside(data: Any, name: str, actions: Mapping[str, Action]) -> str | None:
    """What to do about a step that a logger has wrapped in an object, or in a text."""
    try:
        inner, command = unwrapped(name, data, "LOG")
    except ValueError:
        return "It holds a part of a step, as text that was cut off." if '"action"' in data else None
    if isinstance(inner, dict) and isinstance(inner.get("action"), str) and inner["action"] in actions:
        return f"It holds a step: take it out, as in {command}."
    return None


def _parameters(declaration: Declaration, line: Piece) -> dict[str, FiniteType]:
    """The parameters of the action that a line names."""
    actions = [action for action in declaration.actions if action.name == line.data.get("action")]
    return {parameter.name: parameter.type for action in actions for parameter in action.parameters}


def _fits(piece: Piece, kind: FiniteType) -> bool:
    """Whether a part of a log says something of a value of a type."""
    try:
        known_of(piece, kind)
    except CallError:
        return False
    return True


@cache
def is_slip(given: str, known: str) -> bool:
    """Whether a name is another one but for capitals and, from four characters on, one that is wrong, missing, too much or swapped."""
    given, known = given.lower(), known.lower()
    if given == known or min(len(given), len(known)) < 4:
        return given == known
    begin = 0
    while given[begin : begin + 1] == known[begin : begin + 1] != "":
        begin += 1
    given, known = given[begin:], known[begin:]
    return (
        given[1:] == known[1:]
        or given[1:] == known
        or given == known[1:]
        or (given[:2] == known[:2][::-1] and given[2:] == known[2:])
    )
