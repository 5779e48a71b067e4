"""Events in JSON: one on each line, or in an array, or in an array that an object holds, however the lines are broken.

The rule it keeps: each event is read by itself and has its own place, so a mistake is shown where it stands.  A line without
an event is refused, for it may be what is left of one.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Generator, Iterator
from typing import Any

from checker.files.limits import OverLimit
from checker.files.strict_json import decode_needed, decode_shape
from checker.files.text import places
from checker.history.event import Event, event
from checker.history.fields import FIELDS
from checker.lang.errors import CallError, Location

FORMAT = 'One event on each line: {"process": 0, "type": "invoke", "f": "write", "value": 1}'

KEEP_ALL = """Leave out the lines of other programs, and no others: grep '[{}"]' FILE"""

BLANK = re.compile(r"[ \t\n\r]*+")
PYTHON = re.compile(r"[{,]?\s*'")
"""A text in quotes that JSON does not have."""

TYPOGRAPHIC = re.compile(r"[^\n\"]*[“”„]")
"""Quotes that an editor has made nicer, where JSON needs plain ones."""


def json_events(text: str, name: str) -> Iterator[Event]:
    """The events of a text; CallError for what is no JSON, or no event."""
    where = places(text, name)
    reader = _Reader(text, where)
    begins = BLANK.match(text).end()  # type: ignore[union-attr]
    if text[begins : begins + 1] == "{":
        holder, end = reader.value(begins, decode_shape)
        if (inner := holding(holder, "")) is not None:
            reader.ends(end)
            for given, place in reader.within(begins, inner):
                yield event(given, where(place), strict=True)
            return
    for given, place in reader.values():
        yield event(given, where(place), strict=True)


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


def decode_event(text: str, place: int) -> tuple[Any, int]:
    """An event at a place, in which only what is looked at has to be clear."""
    return decode_needed(text, place, lambda name: name.strip().lower() in FIELDS)


class _Reader:
    """Takes one value after the other out of a text."""

    def __init__(self, text: str, where: Callable[[int], Location]) -> None:
        self._text = text
        self._where = where

    def values(self) -> Iterator[tuple[Any, int]]:
        """The outer values, and in place of an array what is in it, each with its place."""
        place = self._skip(0)
        while place < len(self._text):
            if self._text[place] == "[":
                place = yield from self._array(place)
            else:
                value, end = self.value(place)
                yield value, place
                place = end
            place = self._skip(place)
            if self._text[place : place + 1] == ",":  # lines cut out of an array
                place = self._skip(place + 1)

    def within(self, place: int, name: str) -> Iterator[tuple[Any, int]]:
        """What is in the array that the object here has under a name; the object has been read once, so it is JSON."""
        place = self._skip(place + 1)
        while True:
            key, place = self.value(place)
            place = self._skip(self._skip(place) + 1)
            if key == name:
                yield from self._array(place)
                return
            _, place = self.value(place)
            place = self._skip(self._skip(place) + 1)

    def value(
        self, place: int, decode: Callable[[str, int], tuple[Any, int]] = decode_event
    ) -> tuple[Any, int]:
        """The value that begins at a place, and where it ends."""
        try:
            return decode(self._text, place)
        except json.JSONDecodeError as error:
            raise self._mistake(error.msg, error.pos) from error
        except OverLimit as error:
            raise CallError(
                "history/syntax",
                f"this value exceeds a limit: {error}",
                instead="Record such a value as a string.",
                at=self._where(place),
            ) from error
        except ValueError as error:
            raise self._mistake(str(error), place) from error

    def ends(self, place: int) -> None:
        """See that nothing follows."""
        if (more := self._skip(place)) < len(self._text):
            raise self._mistake("there is more after the end of the history", more)

    def _array(self, place: int) -> Generator[tuple[Any, int], None, int]:
        """What is in the array that begins here; returns where it ends."""
        place = self._skip(place + 1)
        while self._text[place : place + 1] != "]":
            value, end = self.value(place)
            yield value, place
            place = self._skip(end)
            if self._text[place : place + 1] == ",":
                place = self._skip(place + 1)
            elif self._text[place : place + 1] != "]":
                raise self._mistake("Expecting ',' delimiter", place)
        return place + 1

    def _skip(self, place: int) -> int:
        return BLANK.match(self._text, place).end()  # type: ignore[union-attr]

    def _mistake(self, what: str, place: int) -> CallError:
        at, rest = self._where(place), self._text[place : place + 1_000_000].rstrip()
        if "\0" in rest[:1]:
            return CallError(
                "history/syntax",
                "zeros stand here in place of a text",
                why="A machine that crashed leaves them where it had not written all.",
                instead="Take the zeros out if all events are there; otherwise record the history again.",
                at=at,
            )
        if "\n" not in rest and not rest.endswith(("}", "]")) and self._text[:place].strip():
            return CallError(
                "history/syntax",
                "the text ends in the middle of a value",
                why="Whatever wrote the history was stopped in the midst of it, or the file was cut.",
                instead="Complete the event.",
                at=at,
            )
        return CallError(
            "history/syntax",
            f"this is not JSON: {what}",
            why="A history is one JSON object on each line, an array of them, or Jepsen's EDN.",
            instead=self._remedy(what, place),
            at=at,
        )

    def _remedy(self, what: str, place: int) -> str:
        """What to write in place of what is no JSON."""
        if "no number" in what:
            return "Write `null`, or the value as a text."
        if PYTHON.match(self._text, place - 1 if place else 0):
            return "Write it with `json.dumps(event)`: this is how Python prints values."
        if TYPOGRAPHIC.match(self._text, place):
            return "Write plain quotes: an editor has put typographic ones in their place."
        begins = self._text.rfind("\n", 0, place) + 1
        line = self._text[begins : self._text.find("\n", place) + 1 or None]
        if '":' in line and "{" not in line:
            return "This seems to be a part of an event: complete it."
        return FORMAT if "{" in line else KEEP_ALL
