"""Histories of the clients of a cluster, judged for `quorate cluster simulate` and `quorate cluster torture`."""

from __future__ import annotations

from typing import Any


def violation_seen(history: list[dict[str, Any]], model: str = "linearizable") -> str | None:
    """The violation that clients saw, or why that is unknown, in words; None if the history is correct."""
    return judged(history, model)[0]


def judged(history: list[dict[str, Any]], model: str, seconds: float = 60.0) -> tuple[str | None, int]:
    """The same with the exit code, after at most so many seconds for each object."""
    from checker.history import Budget, judge
    from checker.history.events import event, pair
    from checker.lang.errors import Location
    from impl.services.store.histories import by_object, wrong_token, wrong_watch

    unknown = None
    for name, events in by_object(history).items():
        told = [event(given, Location("history", line), strict=True) for line, given in enumerate(events, 1)]
        found = judge(pair(told).operations, object=name, model=model, budget=Budget(seconds))
        if found.holds or found.says_nothing:
            continue
        words = f"what clients saw of the {name}: {found.words}"
        if found.exit_code == 1:
            return words, 1
        unknown = words
    if wrong := wrong_token(history) or wrong_watch(history):
        return wrong, 1
    return unknown, 3 if unknown else 0
