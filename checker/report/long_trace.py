"""Keeps a long trace of nodes readable, with short names for log entries and a table of the last state."""

import re
from collections.abc import Iterable
from typing import Any

from checker.frontend.display.show import show
from checker.lang.node_class import ROLES
from checker.lang.values import Map
from checker.report.lane_states import GAP
from checker.report.trace import Line, line, list_parts, wrapped
from checker.result.trace import Trace

MAX_RECORD = 30
"""A record in a node's list or dict gets a name if its text is longer than this."""


def name_records(trace: Trace) -> dict[str, str]:
    """Map the text of each long record that the nodes collect to a name. The first `Entry(…)` is `E#1`."""
    names: dict[str, str] = {}
    nodes = dict.fromkeys(node for step in trace.steps for node in step.visible.nodes.values())
    for value in (value for node in nodes for _, value in list_parts(node) if isinstance(value, Map | tuple)):
        for item in value.values() if isinstance(value, Map) else value:
            if len(text := show(item)) > MAX_RECORD and text.startswith(f"{type(item).__name__}("):
                names.setdefault(text, f"{text[0]}#{len(names) + 1}")
    return names


def abbreviate(text: str, names: dict[str, str]) -> str:
    """Replace the records in a text by their names."""
    pattern = rf"(?<!\w)(?:{'|'.join(map(re.escape, names))})"
    return re.sub(pattern, lambda match: names[match[0]], text) if names else text


def ending_lines(world: Any, names: dict[str, str], steps: Iterable[Line], width: int) -> list[Line]:
    """Return a table with a row for each node, and the meaning of the names that it and the `steps` use."""
    nodes = [dict(list_parts(node) or [("state", node)]) for node in world.nodes.values()]
    titles = [f"{show(me)} (down)" if me in world.down else show(me) for me in world.nodes]
    blocks: list[list[str]] = []
    for field in dict.fromkeys(field for node in nodes for field in node if field != ROLES):
        values = [abbreviate(show(node[field]), names) if field in node else "" for node in nodes]
        column = _pad([field, *values])
        if not blocks or len(blocks[-1][0] + column[0]) > width + GAP:
            blocks.append(_pad(["in the end", *titles]))  # columns that do not fit continue below
        blocks[-1] = [row + text for row, text in zip(blocks[-1], column, strict=True)]
    rows = [(row, "" if index else "dim") for block in blocks for index, row in enumerate(block)]
    used = re.findall(r"\w#\d+", " ".join([*(each.text for each in steps), *(row for row, _ in rows)]))
    rows += [(f"{name} = {text}", "") for text, name in names.items() if name in used]
    rows.append(("note: some source lines and old values are left out; --verbose shows everything", "dim"))
    return [line(), *(each for text, style in rows for each in wrapped(text, width, 0, style))]


def _pad(column: list[str]) -> list[str]:
    return [text.ljust(max(map(len, column)) + GAP) for text in column]
