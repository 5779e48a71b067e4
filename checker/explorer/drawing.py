"""Converts values to the nested boxes that the page draws.

    "LEADER"                                    a leaf
    {"row": [...]}                              a sequence, in order
    {"set": [...]}                              a set or a bag, in canonical order
    {"table": [[key, value], ...]}              a map
    {"record": name, "fields": [[name, value], ...]}

A leaf is formatted by the model's `label` method, or else in plain words.
"""

from enum import Enum
from typing import Any

import attrs

from checker.explorer.captions import format_text
from checker.frontend.display import drawing
from checker.frontend.display.show import FrozenList, entries_of
from checker.lang.model import Model
from checker.lang.node_handlers import parts_of
from checker.lang.values import Bag, Map, order
from checker.lang.views import format_value

MAX_INLINE_RECORD = 36
"""Maximum length of a record that is drawn as a single leaf."""


def draw_value(value: Any, model: Model[Any], *, inside: bool = False) -> Any:
    """Convert a value to nested boxes. A record that is `inside` another value becomes a leaf."""
    kind = type(value)
    if kind is tuple or kind is FrozenList:
        return {"row": [draw_value(item, model, inside=True) for item in value]}
    if kind is frozenset:
        return {"set": [draw_value(item, model, inside=True) for item in sorted(value, key=order)]}
    if kind is Bag:
        counted = sorted(value.items(), key=lambda pair: order(pair[0]))
        return {
            "set": [draw_value(item, model, inside=True) for item, copies in counted for _ in range(copies)]
        }
    if parts_of(type(model)):  # as on the stage
        return format_label(value, model)
    if kind is Map and not inside:
        return {
            "table": [
                [format_label(key, model), draw_value(item, model, inside=True)]
                for key, item in entries_of(value)
            ]
        }
    text = format_label(value, model)
    if (
        inside
        or len(text) <= MAX_INLINE_RECORD
        or not attrs.has(kind)
        or hasattr(kind, "shown_as")
        or text != format_value(value)
    ):
        return text
    fields = [(attribute.name, getattr(value, attribute.name)) for attribute in attrs.fields(kind)]
    return {"record": kind.__name__, "fields": [[name, draw_value(item, model)] for name, item in fields]}


def format_label(value: Any, model: Model[Any]) -> str:
    """Return the model's label for a value, or else its default text."""
    try:
        # Enum members keep the spec's spelling, which exercises ask for.
        is_spelled = isinstance(value, Enum) and not parts_of(type(model))
        return drawing.draw_value(model, value) if is_spelled else format_text(model, value)
    except Exception:  # ignore a failing drawing hook
        return format_value(value)
