"""Events as Jepsen prints them for people: in `history.txt`, in `jepsen.log`, and on the console of any version.

    INFO [2021-03-02 10:00:01,001] jepsen worker 0 - jepsen.util 0	:invoke	:write	1

The rule it keeps: what stands before an event does not matter, and neither does what follows its value.  Other lines of a log
are about something else.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import islice

from attrs import evolve

from checker.history.edn import forms
from checker.history.edn_values import BadEdn
from checker.history.event import Event, event
from checker.lang.errors import CallError, Location

PRINTED = re.compile(
    r"(?<!\S)(?!:(?:type|invoke|ok|fail|info)\b)[^\s{(\[\"]\S*+\s++:(?:invoke|ok|fail|info)\s++(?:[:\"]|nil\s)"
)
"""Where an event begins: process, type, operation; then come the value, and perhaps an error."""

COLOURS = re.compile(r"\x1b(?:\[[0-9;?]*[A-Za-z]|\][^\x07\x1b]*(?:\x07|\x1b\\))")
"""Escape sequences for terminals."""

FIELDS = ("process", "type", "f", "value")


def is_printed(text: str) -> bool:
    """Whether any line has an event."""
    return PRINTED.search(text) is not None


def printed_events(text: str, name: str) -> Iterator[Event]:
    """The events of a text, without colours, line by line; CallError for one that cannot be read."""
    lines = text.split("\n")
    for number, line in enumerate(lines, start=1):
        if found := PRINTED.search(line):
            at = Location(name, number, found.start() + 1, len(line) + 1)
            try:
                values = [value for value, _ in islice(forms(line[found.start() :]), len(FIELDS))]
            except BadEdn as error:
                raise no_edn(error, evolve(at, column=at.column + error.at)) from error
            if len(values) < len(FIELDS) and number == len(lines):
                raise CallError(
                    "history/syntax",
                    "the text ends in the middle of an event",
                    why="Whatever wrote the history was stopped in the midst of it, or the file was cut.",
                    instead="Complete the event, and end its line.",
                    at=at,
                )
            yield event(dict(zip(FIELDS, values, strict=False)), at, strict=False)


def no_edn(error: BadEdn, at: Location) -> CallError:
    """The mistake of a text that begins like EDN."""
    return CallError(
        "history/syntax",
        f"this is not EDN: {error}",
        why="The file looks like a history of Jepsen, which is written in EDN.",
        instead="{:process 0, :type :invoke, :f :write, :value 1}",
        at=at,
    )
