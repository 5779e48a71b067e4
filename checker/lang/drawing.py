"""How a model wants to be drawn: what its hints `lane_state` and `label` say, as texts.

A text stands for itself, a sequence for a row of small boxes, and any other value is drawn by `label`, or looks as it
does everywhere.  Terminals, pictures and pages draw the same texts.

The rule it keeps: a hint is optional.  A method that a spec has under one of these names for itself, with other
parameters or with a mark, is none; and `label` is only asked about values of the type that it takes.  What a hint raises comes through to the caller, who can say what is left undrawn.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import lru_cache
from typing import Any

from checker.lang.hints import function_hints
from checker.lang.introspection import signature
from checker.lang.model import ROLE, Model
from checker.lang.show import show

Drawn = str | tuple[str, ...]
"""A text, or a row of boxes with a text each."""


def drawn(model: Model[Any], value: Any) -> str:
    """One value as a text: a text as it is, what `label` says, or as it looks everywhere."""
    if isinstance(value, str):
        return value
    hint = _hint(model, "label", 1)
    said = hint(value) if hint is not None and _takes(hint, value) else None
    return said if isinstance(said, str) else show(value)


def event_drawn(
    model: Model[Any], action: str, arguments: dict[str, Any], after: Any
) -> tuple[Any, str, Any] | None:
    """Where a step shows in the lanes, what it is called, and the lane that a message is from; None where the model
    does not say."""
    event = model.lane_event(action, arguments, after)
    if not event:
        return None
    parts = event[1] if isinstance(event[1], tuple) else (event[1],)
    return (
        event[0],
        "".join(drawn(model, part) for part in parts).strip(),
        event[2] if len(event) == 3 else None,
    )


def lane_drawn(model: Model[Any], lane: Any, s: Any) -> tuple[Drawn, ...] | None:
    """What matters of a lane in a state, most important first; None where the model gives no hint."""
    hint = _hint(model, "lane_state", 2)
    parts = None if hint is None else hint(lane, s)
    if not isinstance(parts, tuple):
        return None
    return tuple(
        tuple(drawn(model, item) for item in part) if type(part) is tuple else drawn(model, part)
        for part in parts
    )


def _takes(hint: Callable[..., Any], value: Any) -> bool:
    """Whether a hint is about such a value: `label(self, node: Node)` is not asked about messages."""
    kinds = _kinds(getattr(hint, "__func__", hint))
    try:
        return not kinds or isinstance(value, kinds[0])
    except TypeError:  # `Any` and type parameters take all values
        return True


@lru_cache(maxsize=64)
def _kinds(function: Callable[..., Any]) -> tuple[Any, ...]:
    """The types of the parameters of a function that have one."""
    return tuple(kind for name, kind in function_hints(function).items() if name != "return")


def _hint(model: Model[Any], name: str, parameters: int) -> Callable[..., Any] | None:
    """A hint of a model; None for what a spec calls by this name and takes other parameters."""
    found: Callable[..., Any] | None = getattr(model, name)
    if not callable(found) or hasattr(found, ROLE):
        return None
    try:
        signature(found).bind(*range(parameters))
    except (TypeError, ValueError):
        return None
    return found
