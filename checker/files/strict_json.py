"""JSON as its standard has it: Python's own decoder also takes NaN, and the last of two values under one name.

The rule it keeps: what could be read in two ways is refused, unless nobody needs it.  It does not know what the text is about.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Callable
from typing import Any

from checker.files.decimals import parse_decimal
from checker.files.limits import MAX_DEPTH, MAX_DIGITS, TOO_DEEP, TOO_MANY_DIGITS, OverLimit, check_value


class Unclear(ValueError):
    """JSON that can be read in two ways, or that only some programs read."""


class NonFinite(Unclear):
    """NaN or Infinity, which standard JSON does not allow."""

    def __init__(self, text: str) -> None:
        super().__init__(f"{text} is no number of JSON")


class LimitedDecoder(json.JSONDecoder):
    """A decoder that raises OverLimit for deep nesting and huge numbers, and keeps different decimals apart."""

    def __init__(self, *, parse_float: Callable[[str], Any] = parse_decimal, **options: Any) -> None:
        super().__init__(parse_float=parse_float, **options)

    def raw_decode(self, s: str, idx: int = 0) -> tuple[Any, int]:
        """The value that starts at an index, and where it ends."""
        try:
            value, end = super().raw_decode(s, idx)
        except (json.JSONDecodeError, Unclear, OverLimit):
            raise
        except ValueError:  # from `int`
            raise OverLimit(TOO_MANY_DIGITS) from None
        except RecursionError:
            raise OverLimit(TOO_DEEP) from None
        if end - idx > MAX_DIGITS or s.count("[", idx, end) + s.count("{", idx, end) > MAX_DEPTH:
            check_value(value)
        return value, end


def _once(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    found = dict(pairs)
    if len(found) != len(pairs):
        twice = next(name for name, count in Counter(name for name, _ in pairs).items() if count > 1)
        raise Unclear(f"it gives {json.dumps(twice)} twice")
    return found


def _no_number(text: str) -> Any:
    raise NonFinite(text)


DECODER = LimitedDecoder(object_pairs_hook=_once, parse_constant=_no_number)
"""Raises ValueError for text that is not JSON or exceeds a limit."""


def decode_shape(text: str, place: int) -> tuple[Any, int]:
    """The value at a place of a text, to look at its shape alone, and where it ends: what is unclear in it stays so."""
    return _TOLERANT.raw_decode(text, place)


def decode_needed(text: str, place: int, needed: Callable[[str], bool]) -> tuple[Any, int]:
    """The value at a place of a text, and where it ends.  Of an object, fields that are not needed become None if they are unclear.

    Loggers write NaN, and some write a name twice, into fields that are for people.

    Raises:
        ValueError: for text that is not JSON or exceeds a limit, or for a needed field that is unclear.
    """
    try:
        return DECODER.raw_decode(text, place)
    except Unclear:
        value, end = _TOLERANT.raw_decode(text, place)
        if not isinstance(value, dict):
            raise
    for name, each in value.items():
        if (found := _mark(each)) is not None:
            if needed(name):
                raise found.error
            value[name] = None
    return value, end


class _Mark:
    """Stands where something is unclear."""

    def __init__(self, error: Unclear) -> None:
        self.error = error


def _marked_once(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    found: dict[str, Any] = {}
    for name, value in pairs:
        found[name] = _Mark(Unclear(f"it gives {json.dumps(name)} twice")) if name in found else value
    return found


def _mark(value: Any) -> _Mark | None:
    """The first mark in a value."""
    if isinstance(value, _Mark):
        return value
    parts = value.values() if isinstance(value, dict) else value if isinstance(value, list) else ()
    return next((found for part in parts if (found := _mark(part)) is not None), None)


_TOLERANT = LimitedDecoder(object_pairs_hook=_marked_once, parse_constant=lambda text: _Mark(NonFinite(text)))
