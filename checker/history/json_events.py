"""Events in JSON: one on each line, or in an array, or in an array that an object holds, however the lines are broken.

The rule it keeps: each event is read by itself and has its own place, so a mistake is shown where it stands.  A line without
an event is refused, for it may be what is left of one.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

from checker.files.json_log import BadJson, JsonLog
from checker.files.limits import OverLimit
from checker.files.strict_json import NonFinite
from checker.files.text import places
from checker.history.event import Event, event
from checker.history.fields import FIELDS
from checker.lang.errors import CallError, Location

FORMAT = 'One event on each line: {"process": 0, "type": "invoke", "f": "write", "value": 1}'

KEEP_ALL = """Leave out the lines of other programs, and no others: grep '[{}"]' FILE"""

PYTHON = re.compile(r"[{,]?\s*'")
"""A text in quotes that JSON does not have."""

TYPOGRAPHIC = re.compile(r"[^\n\"]*[“”„]")
"""Quotes that an editor has made nicer, where JSON needs plain ones."""


def json_events(text: str, name: str) -> Iterator[Event]:
    """The events of a text; CallError for what is no JSON, or no event."""
    where = places(text, name)
    log = JsonLog(text, lambda field: field.strip().lower() in FIELDS)
    try:
        wrapper, rest = log.read_wrapper()
        member = holding(wrapper, "")
        if member is not None and rest is not None:
            raise BadJson("there is more after the end of the history", rest)
        for value, offset in log.read_values() if member is None else log.read_member(member):
            yield event(value, where(offset), strict=True)
    except BadJson as error:
        raise _syntax_error(text, error, where(error.offset)) from error


def holding(given: Any, colon: str) -> str | None:
    """The name under which a map that is no event has the list of events."""
    if not isinstance(given, dict) or f"{colon}type" in given:
        return None
    lists = [
        name
        for name, value in given.items()
        if isinstance(value, list) and value and isinstance(value[0], dict) and f"{colon}type" in value[0]
    ]
    return str(lists[0]) if len(lists) == 1 else None


def _syntax_error(text: str, error: BadJson, at: Location) -> CallError:
    if isinstance(error.__cause__, OverLimit):
        return CallError(
            "history/syntax",
            f"this value exceeds a limit: {error.reason}",
            instead="Record such a value as a string.",
            at=at,
        )
    place = error.offset
    rest = text[place : place + 1_000_000].rstrip()
    if "\0" in rest[:1]:
        return CallError(
            "history/syntax",
            "zeros stand here in place of a text",
            why="A machine that crashed leaves them where it had not written all.",
            instead="Take the zeros out if all events are there; otherwise record the history again.",
            at=at,
        )
    if "\n" not in rest and not rest.endswith(("}", "]")) and text[:place].strip():
        return CallError(
            "history/syntax",
            "the text ends in the middle of a value",
            why="Whatever wrote the history was stopped in the midst of it, or the file was cut.",
            instead="Complete the event.",
            at=at,
        )
    return CallError(
        "history/syntax",
        f"this is not JSON: {error.reason}",
        why="A history is one JSON object on each line, an array of them, or Jepsen's EDN.",
        instead=_suggest_fix(text, error),
        at=at,
    )


def _suggest_fix(text: str, error: BadJson) -> str:
    """What to write in place of what is no JSON."""
    place = error.offset
    if isinstance(error.__cause__, NonFinite):
        return "Write `null`, or the value as a text."
    if PYTHON.match(text, place - 1 if place else 0):
        return "Write it with `json.dumps(event)`: this is how Python prints values."
    if TYPOGRAPHIC.match(text, place):
        return "Write plain quotes: an editor has put typographic ones in their place."
    begins = text.rfind("\n", 0, place) + 1
    line = text[begins : text.find("\n", place) + 1 or None]
    if '":' in line and "{" not in line:
        return "This seems to be a part of an event: complete it."
    return FORMAT if "{" in line else KEEP_ALL
