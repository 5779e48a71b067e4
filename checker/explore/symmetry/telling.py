"""Formats states for messages: a short state in full, a long state by its differences."""

from __future__ import annotations

from checker.explore.system import State
from checker.lang.changes import ABSENT, Change, changes
from checker.lang.show import show

READABLE = 160
"""States are shown whole if their text is no longer than this."""

MOST_CHANGES = 6
"""So many differences are named, and of the others the number."""

LONGEST = 80
"""Longer values are cut."""


def is_short(state: State) -> bool:
    """Whether a state can be shown whole."""
    return len(show(state)) <= READABLE


def differences(before: State, after: State) -> str:
    """What changes from one state to another: fields with both values, as deep inside as the difference goes."""
    found = changes(before, after)
    named = ", ".join(map(_told, found[:MOST_CHANGES]))
    more = len(found) - MOST_CHANGES
    return f"{named}, and {more:,} more" if more > 0 else named or "nothing"


def _told(change: Change) -> str:
    if change.before is ABSENT:
        return f"{change.path} +{_cut(change.after)}"
    if change.after is ABSENT:
        return f"{change.path} -{_cut(change.before)}"
    return f"{change.path} {_cut(change.before)} → {_cut(change.after)}"


def _cut(value: object) -> str:
    text = show(value)
    return text if len(text) <= LONGEST else f"{text[:LONGEST]}…"
