"""From the text of a log to the objects in it: one on each line, over several lines, in an array, or after what others wrote.

    {"action": "tm_commits"}                                  JSON lines
    2026-01-01T12:00:00Z stdout F {"action": "tm_commits"}    the same, as a container, a service manager or a logger hands it on
    [{"action": …}, {"action": …}]                            an array, in whichever lines
    listening on port 80                                      a line of another program

The rule it keeps: a line is left out only if nothing in it seems to be meant for a spec, and then it is kept to be told.  What was
torn off is refused, for it could have said anything.
"""

from __future__ import annotations

import re

from checker.files.json_log import BadJson, JsonLog, find_container
from checker.files.kinds import kind_of_data, kind_of_text
from checker.files.limits import OverLimit
from checker.files.strict_json import DECODER
from checker.files.text import read_text
from checker.lang.errors import CallError
from checker.traces.pieces import Line, Log, place_in

_MEANT = re.compile(r"""["'](action|arguments|state)["']\s*:""")
"""What says something of a step."""
_PRINTED = re.compile(r"\{\s*'\w+'\s*:")
"""A dictionary of Python."""

SPOKEN = ("action", "arguments", "state", "time", "format", "constants", "initial")
"""Names under which lines speak of a spec."""

EXAMPLE = 'Write each step as an object, as in {"action": "tm_commits"}.'


def read_log(file: str) -> Log:
    """What a file holds, or standard input for `-`.

    Raises:
        CallError: if the file cannot be read, or if a line holds a part of an object.
    """
    return log_of(file, read_text(file, "log/no-file", "Give a text file with one JSON object on each line."))


def log_of(file: str, text: str) -> Log:
    """What a text holds; `file` is what messages call it."""
    objects: list[Line] = []
    others: list[tuple[int, str]] = []
    number, previous, line_start = 1, 0, 0
    try:
        for value, offset in JsonLog(text, lambda name: name in SPOKEN).read_mixed(_MEANT):
            line_start = text.rfind("\n", previous, offset) + 1 or line_start
            number, previous = number + text.count("\n", previous, offset), offset
            if isinstance(value, str):
                others.append((number, value))
            else:
                objects.append(Line(file, number, text, value, offset, line_start))
    except BadJson as error:
        raise _syntax_error(file, text, error) from None
    if others and not objects:
        begin = len(text) - len(text.lstrip())
        raise CallError(
            "log/not-json",
            f"the log holds no JSON object: it looks like {_kind(text)}",
            why="What a log says of steps can only be read from JSON.",
            instead=EXAMPLE,
            at=place_in(file, others[0][0], text, begin, begin + 1, text.rfind("\n", 0, begin) + 1),
        )
    return Log(file, tuple(objects), tuple(others))


def by_container(log: Log) -> tuple[Log, ...]:
    """The lines of each container by themselves, where several of them stand in one log: nobody has put them in order."""
    found: dict[str, list[Line]] = {}
    line_start, container = -1, None
    for line in log.lines:
        if line.line_start != line_start:
            line_start, container = line.line_start, find_container(line.text[line.line_start : line.start])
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


def _syntax_error(file: str, text: str, error: BadJson) -> CallError:
    offset = error.offset
    line_start, line_end = text.rfind("\n", 0, offset) + 1, text.find("\n", offset)
    at = place_in(file, text.count("\n", 0, offset) + 1, text, offset, offset + 1, line_start)
    if isinstance(error.__cause__, OverLimit):
        return CallError(
            "log/not-json",
            f"this line of the log exceeds a limit: {error.reason}",
            instead="Omit the value from the log, or write it as a string.",
            at=at,
        )
    if _PRINTED.search(text, line_start, len(text) if line_end < 0 else line_end):
        return CallError(
            "log/not-json",
            "this line of the log holds no JSON object: this is how Python prints values",
            instead="Write it with `json.dumps(step)`.",
            at=at,
        )
    return CallError(
        "log/not-json",
        f"this line of the log holds no JSON object: {error.reason}",
        why="A truncated line could have described any step, so it cannot be skipped.",
        instead="Complete the line, or end the log before it.",
        at=at,
    )
