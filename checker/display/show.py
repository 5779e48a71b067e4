"""Formats values on one line, much as a spec would write them.

Enum members appear by name, sets and maps in canonical order, and records as constructor calls. A record
class can set its own format, as in `shown_as: ClassVar[str] = "{sender}→{to}"`.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import Enum
from typing import Any

import attrs

from checker.lang.values import Bag, Map, order


def show(value: Any) -> str:
    """Format a spec value on one line. Other objects fall back to `repr`."""
    if isinstance(value, Enum):
        return value.name
    cls = type(value)
    if cls is tuple:
        return "(" + ", ".join(map(show, value)) + ("," if len(value) == 1 else "") + ")"
    if cls is frozenset or cls is set:  # a spec may use a set literal in a membership test
        return "{" + ", ".join(map(show, sorted(value, key=order))) + "}"
    if cls is Map:
        return "{" + ", ".join(f"{show(key)}: {show(item)}" for key, item in value.items()) + "}"
    if cls is Bag:
        counts = sorted(value.items(), key=lambda item: order(item[0]))
        return "[" + ", ".join(show(m) + (f" x{n}" if n > 1 else "") for m, n in counts) + "]"
    if attrs.has(cls):
        fields = [(a.name, getattr(value, a.name)) for a in attrs.fields(cls)]
        template = getattr(cls, "shown_as", None)
        if template is not None:
            return str(template).format(**{name: show(item) for name, item in fields})
        return call(cls.__name__, fields)
    return repr(value)


def call(name: str, arguments: Iterable[tuple[str, Any]]) -> str:
    """Format a call with keyword arguments. A single argument is shown without its name, unless it is a bool
    or an int.
    """
    pairs = list(arguments)
    if len(pairs) == 1 and not isinstance(pairs[0][1], bool | int):
        return f"{name}({show(pairs[0][1])})"
    return f"{name}({', '.join(f'{key}={show(value)}' for key, value in pairs)})"
