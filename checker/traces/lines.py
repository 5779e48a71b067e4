"""From the text of a log to the objects in it: one on each line, over several lines, in an array, or after what others wrote.

    {"action": "tm_commits"}                                  JSON lines
    2026-01-01T12:00:00Z stdout F {"action": "tm_commits"}    the same, as a container, a service manager or a logger hands it on
    [{"action": …}, {"action": …}]                            an array, in whichever lines
    listening on port 80                                      a line of another program

The rule it keeps: a line is left out only if nothing in it seems to be meant for a spec, and then it is kept to be told.  What was
torn off is refused, for it could have said anything.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from typing import Any

from checker.files.containers import container_of
from checker.files.kinds import kind_of_data, kind_of_text
from checker.files.limits import OverLimit
from checker.files.strict_json import DECODER, decode_needed
from checker.files.text import read_text
from checker.lang.errors import CallError
from checker.traces.pieces import Line, Log, place_in

_ARRAY = re.compile(r"\s*\[\s*(?=[{\]])")
_BLANKS = re.compile(r"\s*+")
_OBJECT = re.compile(r'\{\s*+(?=["}]|\Z)')
_MEANT = re.compile(r"""["'](action|arguments|state)["']\s*:""")
"""What says something of a step."""
_PRINTED = re.compile(r"\{\s*'\w+'\s*:")
"""A dictionary of Python."""
_AFTER = re.compile(r"(?:[^\S\n]++|,|\x1b\[[\d;]*+m)*+")
"""What may stand between an object and the end of its line: blanks, a comma, and what sets the colours of a terminal back."""

SPOKEN = ("action", "arguments", "state", "time", "format", "constants", "initial")
"""Names under which lines speak of a spec."""

EXAMPLE = 'Write each step as an object, as in {"action": "tm_commits"}.'

Other = tuple[int, str]
"""A line that holds no object, with its number."""


def read_log(file: str) -> Log:
    """What a file holds, or standard input for `-`.

    Raises:
        CallError: if the file cannot be read, or if a line holds a part of an object.
    """
    return log_of(file, read_text(file, "log/no-file", "Give a text file with one JSON object on each line."))


def log_of(file: str, text: str) -> Log:
    """What a text holds; `file` is what messages call it."""
    found = [*(_array(file, text) if _ARRAY.match(text) else _lines(file, text))]
    objects = tuple(each for each in found if isinstance(each, Line))
    others = tuple(each for each in found if not isinstance(each, Line))
    if others and not objects:
        begin = len(text) - len(text.lstrip())
        raise CallError(
            "log/not-json",
            f"the log holds no JSON object: it looks like {_kind(text)}",
            why="What a log says of steps can only be read from JSON.",
            instead=EXAMPLE,
            at=place_in(file, others[0][0], text, begin, begin + 1, text.rfind("\n", 0, begin) + 1),
        )
    return Log(file, objects, others)


def by_container(log: Log) -> tuple[Log, ...]:
    """The lines of each container by themselves, where several of them stand in one log: nobody has put them in order."""
    found: dict[str, list[Line]] = {}
    line_start, container = -1, None
    for line in log.lines:
        if line.line_start != line_start:
            line_start, container = line.line_start, container_of(line.text[line.line_start : line.start])
        if container is None:
            return (log,)
        found.setdefault(container, []).append(line)
    if len(found) < 2:
        return (log,)
    first, *others = (tuple(lines) for lines in found.values())
    return Log(log.file, first, log.others), *(Log(log.file, lines) for lines in others)


def _kind(text: str) -> str:
    try:
        return kind_of_data(DECODER.decode(text))
    except ValueError:
        return kind_of_text(text)


# -- arrays --


def _array(file: str, text: str) -> Iterator[Line]:
    """The objects of an array, or of several after one another."""
    number, counted, place, line_start = 1, 0, 0, 0
    while (opened := _ARRAY.match(text, place)) is not None:
        place = opened.end()
        while not text.startswith("]", place):
            line_start = text.rfind("\n", counted, place) + 1 or line_start
            number, counted = number + text.count("\n", counted, place), place
            if not text.startswith("{", place):
                raise _not_json(
                    file, text, number, place, "the array goes on with something else, or has no end"
                )
            data, end = _value(file, text, number, place)
            yield Line(file, number, text, data, place, line_start)
            place = _next(text, end)
            if text.startswith(",", place):
                place = _next(text, place + 1)
        place += 1
    place = _next(text, place)
    if place < len(text):
        number += text.count("\n", counted, place)
        raise _not_json(file, text, number, place, "something else follows the array")


def _next(text: str, place: int) -> int:
    """The next place that is no blank."""
    found = _BLANKS.match(text, place)
    return place if found is None else found.end()


# -- lines --


def _lines(file: str, text: str) -> Iterator[Line | Other]:
    """The objects of each line, and the lines that hold none."""
    number, begin = 1, 0
    while begin < len(text):
        end = _end(text, begin)
        first = _OBJECT.search(text, begin, end)
        if first is not None and _is_logged(text, begin, first.start(), end):
            objects, end = _objects(file, text, number, first.start(), begin)
            yield from objects
        elif text[begin:end].strip():
            if why := _why_not_left_out(text[begin:end]):
                raise _not_json(file, text, number, begin, why)
            yield number, text[begin:end]
        number, begin = number + 1 + text.count("\n", begin, end), end + 1


def _end(text: str, place: int) -> int:
    """Where the line ends that a place is in."""
    end = text.find("\n", place)
    return end if end >= 0 else len(text)


def _is_logged(text: str, begin: int, start: int, end: int) -> bool:
    """Whether what looks like an object is the content of its line, and not only mentioned in the text of a program."""
    if not text[begin:start].strip() or _MEANT.search(text, start, end):
        return True
    if (decoded := _try_decode(text, start, end)) is None:
        return False
    data, after = decoded
    return _MEANT.search(text, start, after) is not None or (
        bool(data) and _after(text, after) == _end(text, after)
    )


def _try_decode(text: str, start: int, end: int) -> tuple[Any, int] | None:
    """The value that starts in the line that ends at `end`, and where the value ends; None if there is none.

    A JSONDecodeError counts all the lines before it, so the decoder gets a window that grows only as far as needed.
    """
    while True:
        window = text[start:end]
        try:
            data, length = _decode(window, 0)
        except json.JSONDecodeError as error:
            if end == len(text) or window[error.pos :].strip():
                return None
            end = _end(text, end + len(window))
        except ValueError:
            return None
        else:
            return data, start + length


def _why_not_left_out(line: str) -> str:
    """Why a line without an object may have lost one; empty where it has not."""
    if "\0" in line:
        return "it holds zeros, as a crash of the machine leaves them"
    torn = line.rstrip().endswith("}") and '":' in line and line.count("}") > line.count("{")
    return "it seems to hold a part of one" if torn or _MEANT.search(line) else ""


def _objects(file: str, text: str, number: int, place: int, line_start: int) -> tuple[list[Line], int]:
    """The objects from a place to the end of a line, and where that is: an object may go on over several lines."""
    found: list[Line] = []
    while True:
        data, after = _value(file, text, number, place)
        found.append(Line(file, number, text, data, place, line_start))
        number += text.count("\n", place, after)
        line_start = text.rfind("\n", place, after) + 1 or line_start
        place = _after(text, after)
        if text[place : place + 1] in ("\n", ""):
            return found, place
        if not text.startswith("{", place):
            raise _not_json(file, text, number, place, "something else follows it")


def _after(text: str, place: int) -> int:
    found = _AFTER.match(text, place)
    return place if found is None else found.end()


# -- objects --


def _value(file: str, text: str, number: int, place: int) -> tuple[dict[str, Any], int]:
    """The object at a place, which is in the line of that number, and where it ends."""
    try:
        return _decode(text, place)
    except OverLimit as error:
        raise CallError(
            "log/not-json",
            f"this line of the log exceeds a limit: {error}",
            instead="Leave such a value out of the log, or write it as a string.",
            at=place_in(file, number, text, place, place + 1, text.rfind("\n", 0, place) + 1),
        ) from None
    except ValueError as error:
        found: Exception = error
    end = _end(text, place)
    if text.startswith(
        "{", _next(text, end)
    ):  # another object begins there, so this one was torn off in its line
        try:
            DECODER.raw_decode(text[:end] if place == 0 else text[place:end])
        except ValueError as error:
            found = error
            if hasattr(error, "pos"):
                error.pos += place
    at = getattr(found, "pos", place)
    number += text.count("\n", place, at)
    raise _not_json(file, text, number, at, getattr(found, "msg", None) or str(found)) from None


def _decode(text: str, place: int) -> tuple[Any, int]:
    """What stands at a place.  Loggers write NaN, and some a name twice: that does harm only where a spec may be meant."""
    return decode_needed(text, place, lambda name: name in SPOKEN)


def _not_json(file: str, text: str, number: int, place: int, why: str) -> CallError:
    begin = text.rfind("\n", 0, place) + 1
    python = _PRINTED.search(text, begin, _end(text, place))
    return CallError(
        "log/not-json",
        f"this line of the log holds no JSON object: {'this is how Python prints values' if python else why}",
        why="What was torn off could have said anything, so it is not passed over." if not python else "",
        instead="Write it with `json.dumps(step)`."
        if python
        else "Complete what was torn off, or end the log before it.",
        at=place_in(file, number, text, place, place + 1, begin),
    )
