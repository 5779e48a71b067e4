"""Reads a file of events in each form in which people have them: JSON, Jepsen's EDN and logs, tables.

The rule it keeps: nothing is guessed.  What is no event is told with its line, and what is no history with what it looks like.
What the events mean together is the business of `checker.history.events`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from os import PathLike

from checker.files.json_log import blank_prefixes
from checker.files.text import places, read_text
from checker.history.edn import forms
from checker.history.edn_values import BadEdn
from checker.history.event import Event, event
from checker.history.events import History, pair
from checker.history.jepsen_logs import COLOURS, is_printed, no_edn, printed_events
from checker.history.json_events import FORMAT, holding, json_events
from checker.history.no_history import told
from checker.history.tables import header, table_events
from checker.lang.errors import CallError

LIMIT = 256 << 20
"""Bytes of a history, unpacked: some three million events, which take about 2 GB of memory."""

LOOKS_LIKE_EDN = re.compile(
    r"""(?:[\s,]|;[^\n]*+\n)*+           # blanks and comments
    [\[(]?\s*+                           # all events in a vector or list
    (?:\#[^\s{\[(")\]}]*+\s*+|\^)?+      # a record, a form left out, metadata
    \{\s*+(?::|"[^"]*"\s++[^\s:])        # a map whose first name is a keyword, or has no colon after it""",
    re.VERBOSE,
)
LOOKS_LIKE_JSON = re.compile(r"\s*+(?:\{|\[(?![^\n\[\]{}]*\][ \t]*[^\s,\]]))")
"""An object or an array; `[10:00] INFO ...` is neither."""
BEHIND = re.compile(
    r"""\s*+[^\s{(;\#^"'][^\n{"]*+\{\s*(?:"[^\n]*"type"\s*:|(?=:)[^\n]*:type\b)""", re.IGNORECASE
)
"""A text in whose first line an event stands behind something else."""


def read_history(path: str | PathLike[str]) -> History:
    """The operations of a file (`-` is standard input), in the order of their calls; CallError for anything that is no history."""
    name = str(path)
    text = read_text(
        path, "history/no-file", "Give a file of events: docs/histories.md shows its form.", limit=LIMIT
    )
    notation, events = _events(text, name)
    history = pair(events, notation)
    if not history.operations:
        raise CallError(
            "history/empty",
            f"the file `{name}` has no operations in it",
            why="A history of nothing is always right, and says nothing.",
            instead=FORMAT,
        )
    return history


def _events(text: str, name: str, *, prefixed: bool = True) -> tuple[str, Iterator[Event]]:
    """How a file writes values, and its events."""
    for given in (text, COLOURS.sub("", text)) if "\x1b" in text else (text,):
        if LOOKS_LIKE_EDN.match(given):
            return "edn", _edn_events(given, name)
        if LOOKS_LIKE_JSON.match(given):
            return "json", json_events(given, name)
    if is_printed(given):
        return "edn", printed_events(given, name)
    if (found := header(given)) is not None:
        return "json", table_events(given, name, *found)
    if prefixed and BEHIND.match(given):
        return _events(_strip_prefixes(given, name), name, prefixed=False)
    if not given.strip():
        return "json", iter(())
    raise told(given, name)


def _strip_prefixes(text: str, name: str) -> str:
    """Blank out line prefixes. Raise CallError if they name several containers, whose lines are not in time order."""
    stripped, containers = blank_prefixes(text)
    if len(containers) > 1:
        first, second, *_ = containers
        raise CallError(
            "history/syntax",
            f"these events are of several containers: `{first}` and `{second}`",
            why="Such lines are merged as they arrive, but a history must be in chronological order.",
            instead="Sort them first: docker compose logs --no-log-prefix --timestamps | sort",
            at=places(text, name)(containers[second]),
        )
    return stripped


def _edn_events(text: str, name: str) -> Iterator[Event]:
    where = places(text, name)
    within = None
    try:
        for number, (form, place) in enumerate(forms(text)):
            if within is not None:
                raise BadEdn("there is more after the end of the history", place)
            if number == 0 and (within := holding(form, ":")) is not None:
                continue
            yield event(form, where(place), strict=False)
        if within is not None:
            for form, place in forms(text, within):
                yield event(form, where(place), strict=False)
    except BadEdn as error:
        raise no_edn(error, where(error.at)) from error
