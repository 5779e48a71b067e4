"""Texts that are no history: what they look like, and what to give in their place.

The rule it keeps: no advice loses a part of a history.
"""

from __future__ import annotations

import re

from checker.files.kinds import JEPSEN_LOG, PAIRS, POINTER, TABLE, WEB_PAGE, YAML, kind_of_text
from checker.history.json_events import FORMAT, KEEP_ALL
from checker.lang.errors import CallError, Location

COLUMNS = "A table of events has a header with `process`, `type`, `f` and `value`, and a row for each event."

INSTEAD = {
    TABLE: COLUMNS,
    WEB_PAGE: "Save the file that the page shows, not the page.",
    POINTER: "Fetch the file: git lfs pull",
    YAML: "Save the list of events as JSON.",
    PAIRS: "Let the logger write JSON, or write a table of all events.",
    JEPSEN_LOG: "There are no operations in this one. The same folder has them in `history.edn`.",
}
"""For kinds of texts what helps more than an example of an event."""

EVENT_LATER = re.compile(r"""^[^\n{]*+\{\s*+(?::|"[^\n]*"type")""", re.MULTILINE)


def told(text: str, name: str) -> CallError:
    """The mistake of giving this text as a history."""
    begins = len(text) - len(text.lstrip())
    at = Location(name, text.count("\n", 0, begins) + 1)
    if EVENT_LATER.search(text):
        return _wrong("this line is no event, and there are events below it", KEEP_ALL, at)
    kind = kind_of_text(text[begins:])
    return _wrong(f"this is no history, but looks like {kind}", INSTEAD.get(kind, FORMAT), at)


def _wrong(what: str, instead: str, at: Location) -> CallError:
    return CallError(
        "history/syntax",
        what,
        why="A history is in JSON, in the EDN of Jepsen, in one of its logs, or a table.",
        instead=instead,
        at=at,
    )
