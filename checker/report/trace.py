"""Renders the steps of a trace as text: each action with its arguments, and the fields that it changed.

    0  an initial state
         phase     {rm1: WORKING, rm2: WORKING}
         sent      {}
    1  rm_prepares(rm1)
         phase[rm1]   WORKING → PREPARED
         sent         +Prepared(rm1)

Changes under one part of the state are nested under their common prefix.  Lines are `Line`s, which
carry styles that a terminal may show.
"""

from __future__ import annotations

import textwrap
from collections.abc import Iterable, Sequence
from typing import Any

import attrs
from attrs import field, frozen

from checker.display.changes import ABSENT, Change, changes
from checker.display.show import call, entries_of, mark_lists, show
from checker.lang.values import Map
from checker.result.trace import Step


@frozen
class Line:
    """One line of a report, in pieces of (text, style)."""

    pieces: tuple[tuple[str, str], ...]

    @property
    def text(self) -> str:
        """The line without its styles."""
        return "".join(text for text, _ in self.pieces)


def line(text: str = "", style: str = "") -> Line:
    """Create a line in a single style."""
    return Line(((text, style),))


def wrapped(text: str, width: int, indent: int = 0, style: str = "", hang: int = 2) -> list[Line]:
    """Wrap text to `width`, with continuation lines indented by a further `hang`.

    Leading spaces in the text add to the indentation.
    """
    bare = text.lstrip(" ")
    indent += len(text) - len(bare)
    return [
        line(piece, style)
        for piece in textwrap.wrap(
            bare,
            width,
            initial_indent=" " * indent,
            subsequent_indent=" " * (indent + hang),
            break_long_words=False,
            break_on_hyphens=False,
        )
    ]


START = "an initial state"


def step_lines(number: int, step: Step, before: Step | None, width: int, start: str = START) -> list[Line]:
    """Format one step: its action and its changes, or the whole state for the first step."""
    prefix = f"{number:>4}  "
    first, *rest = wrapped(step_title(step, start), width, len(prefix), "bold") or [line()]
    lines = [Line(((prefix, "dim"), (first.text.lstrip(), "bold"))), *rest]
    if step.of_process:
        return [*lines, *detail_lines(step, before or step, width, 9)]
    if _has_custom_label(step):
        lines += wrapped(f"by {format_action(step)}", width, 9, "dim")
    if before is None:
        return [*lines, *parts_lines(step.visible, width, 9)]
    found = changes(before.visible, step.visible)
    if not found:
        return [*lines, line(" " * 9 + "nothing changes", "dim")]
    return [*lines, *change_lines(found, width, 9)]


def detail_lines(step: Step, before: Step, width: int, indent: int) -> list[Line]:
    """Format what a step of a model with processes does: its source line, its changes, and where it ends."""
    return [
        *wrapped(step.source, width, indent, "dim"),
        *change_lines(changes(before.visible, step.visible, bookkeeping=False), width, indent),
        *wrapped(step.outcome, width, indent),
    ]


def format_action(step: Step) -> str:
    """Format the action of a step as a call."""
    values = map(mark_lists, (value for _, value in step.arguments), step.types)
    marked = zip((name for name, _ in step.arguments), values, strict=False)
    return call(step.action or "", marked if step.types else step.arguments)


def step_title(step: Step, start: str = START) -> str:
    """Return the title of a step: its lane label if the model gives one, and otherwise the action call."""
    event = step.event
    if event is None or not _has_custom_label(step):
        return start if step.action is None else format_action(step)
    if event.at is None:
        return event.label
    moved = event.sender is not None and event.sender != event.at
    return (
        f"{show(event.sender)}→{show(event.at)} {event.label}"
        if moved
        else f"{show(event.at)}: {event.label}"
    )


def _has_custom_label(step: Step) -> bool:
    """True if the model gives a step a label other than the name of its action."""
    return step.event is not None and step.event.label.split(" ")[0] != step.action


# -- whole states --


def parts_lines(value: Any, width: int, indent: int) -> list[Line]:
    """Format a record field by field, or a map key by key."""
    return named_lines(_parts(value), width, indent)


def named_lines(parts: Sequence[tuple[str, Any]], width: int, indent: int) -> list[Line]:
    """Format named values, each on one line if it fits and otherwise split into its parts."""
    lines: list[Line] = []
    rows: list[tuple[str, list[tuple[str, str]]]] = []
    column = max((len(name) for name, _ in parts), default=0) + 2
    for name, value in parts:
        text, below = show(value), _parts(value)
        if below and indent + column + len(text) > width:
            lines += [*_columns(rows, indent, width), line(" " * indent + name)]
            lines += named_lines(below, width, indent + 2)
            rows = []
        else:
            rows.append((name, [(text, "")]))
    return [*lines, *_columns(rows, indent, width)]


def _parts(value: Any) -> list[tuple[str, Any]]:
    """Return the fields of a record or the entries of a map, merging keys that have the same value."""
    if isinstance(value, Map):
        alike: dict[Any, list[str]] = {}
        for key, item in entries_of(value):
            alike.setdefault(item, []).append(f"[{show(key)}]")
        if len(alike) == 1 and len(entries_of(value)) == len(value) > 1:
            return [("each", item) for item in alike]
        return [(" ".join(keys), item) for item, keys in alike.items()]
    if attrs.has(type(value)):
        return [(each.name, getattr(value, each.name)) for each in attrs.fields(type(value))]
    return []


# -- changes --


@frozen
class _Node:
    """A node in the tree of changed paths: its own changes and its children."""

    changes: list[Change] = field(factory=list)
    below: dict[str, _Node] = field(factory=dict)


def change_lines(found: Sequence[Change], width: int, indent: int) -> list[Line]:
    """Format changes, nested under their common path prefixes."""
    root = _Node()
    for change in found:
        node = root
        for part in path_parts(change.path):
            node = node.below.setdefault(part, _Node())
        node.changes.append(change)
    return _node_lines(root, width, indent)


def _node_lines(node: _Node, width: int, indent: int) -> list[Line]:
    lines: list[Line] = []
    rows: list[tuple[str, list[tuple[str, str]]]] = []
    for part, below in node.below.items():
        name, inner = _collapse(part, below)
        if inner.changes:
            rows.append((name, [_change(change) for change in inner.changes]))
        if inner.below:
            lines += _columns(rows, indent, width)
            rows = []
            lines.append(line(" " * indent + name))
            lines += _node_lines(inner, width, indent + 2)
    return [*lines, *_columns(rows, indent, width)]


def _collapse(part: str, node: _Node) -> tuple[str, _Node]:
    """Merge a chain of nodes with one child each into a single path."""
    while not node.changes and len(node.below) == 1:
        ((more, node),) = node.below.items()
        part += more if more.startswith("[") else f".{more}"
    return part, node


def _change(change: Change) -> tuple[str, str]:
    if change.member and change.before is ABSENT:
        return f"+{show(change.after)}", "green"
    if change.member:
        return f"-{show(change.before)}", "red"
    if _grows(change):
        new = change.after[len(change.before) :]
        return f"{show(change.before)} then {', '.join(map(show, new))}", ""
    return f"{show(change.before)} → {show(change.after)}", ""


def _grows(change: Change) -> bool:
    """True if a change only appends items to a non-empty sequence."""
    before, after = change.before, change.after
    return (
        isinstance(before, tuple) and isinstance(after, tuple) and 0 < len(before) < len(after)
    ) and after[: len(before)] == before  # fmt: skip


def _columns(rows: Iterable[tuple[str, list[tuple[str, str]]]], indent: int, width: int) -> list[Line]:
    """Format names and values in two aligned columns, wrapping long values."""
    rows = list(rows)
    if not rows:
        return []
    column = min(max(len(name) for name, _ in rows), 32) + 2
    lines = []
    for name, values in rows:
        label = name
        for text, style in values:
            start = " " * indent + label.ljust(column)
            if len(label) + 1 >= column and label:
                lines.append(line(" " * indent + label))
                start = " " * (indent + column)
            pieces = wrapped(text, max(width, indent + column + 20), indent + column, style) or [line()]
            lines.append(Line(((start, ""), (pieces[0].text.lstrip(), style))))
            lines += pieces[1:]
            label = ""
    return lines


def path_parts(path: str) -> list[str]:
    """Split a path such as `servers[n1].log` into `servers`, `[n1]` and `log`. Keys may contain dots and brackets."""
    parts: list[str] = []
    depth, current = 0, ""
    for letter in path:
        if depth == 0 and letter in ".[":
            if current:
                parts.append(current)
            current = ""
        if depth or letter != ".":
            current += letter
        depth += (letter == "[") - (letter == "]")
    return [*parts, current] if current else parts
