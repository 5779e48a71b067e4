"""A trace as lanes: one column for each node, one row for each step, messages as arrows.

           n1      n2      n3                            n1       n2       n3
      1    ●       │       │     election timeout        candidate t1
      2    ○──────▶●       │     RequestVote t1          follower t1
      3    │       ●       │     request c1              leader t1         [c1 t1]

Next to each label is the state of the acting node after the step and, if there is room, the logs of all nodes.
A double line marks the start and end of a lasso's loop, and the point of no return.

Labels are never truncated, so they go to the right of the lanes, where they can wrap. The model supplies the content
through `Step.event` and `Step.lanes`. For a model with processes, the details of each step follow its label.
"""

from __future__ import annotations

import textwrap
from typing import Any

from checker.display.show import show
from checker.report.lane_states import NONE, StateColumns, lay_out_states
from checker.report.trace import detail_lines, format_action
from checker.result.trace import Step, Trace

GUTTER = 5
"""Width of the column of step numbers."""

MIN_LANE, MAX_LANE, MIN_LABEL = 4, 10, 24

DETAILS = 60
"""The width that the lanes of a model with processes leave for the details of a step, if they can."""


def draw(trace: Trace, width: int = 100) -> list[str]:
    """Return the lines of the diagram; empty if the trace has no lanes or too many for the width."""
    names = [show(lane) for lane in trace.lanes]
    room = width - GUTTER - MIN_LABEL
    if not names or room < MIN_LANE * len(names):
        return []
    pitch = min(MAX_LANE, max(MIN_LANE, max(map(len, names)) + 2, 8), room // len(names))
    if trace.has_processes:
        pitch = max(MIN_LANE, min(pitch, (width - GUTTER - DETAILS) // len(names)))
    columns = {lane: GUTTER + 2 + place * pitch for place, lane in enumerate(trace.lanes)}
    label_at = GUTTER + 2 + len(names) * pitch
    labels = [step_label(number, step) for number, step in enumerate(trace.steps)]
    states = lay_out_states(trace, labels, width - label_at)
    titles = list(zip(columns.values(), names, strict=True))
    rows = min(len(names), max(map(len, names)) // pitch + 1) if trace.has_processes else 1
    *lines, header = (_place_all(label_at, titles[row::rows]).rstrip() for row in range(rows))
    lines.append((header[:label_at].ljust(label_at) + states.header).rstrip() if states.header else header)
    for number, step in enumerate(trace.steps):
        if step.action is not None:
            lines += _row(number, step, columns, label_at, width, labels[number], states)
        if step.action is not None and trace.has_processes:
            details = detail_lines(step, trace.steps[number - 1], width - label_at, 2)
            lines += [_continued(columns, label_at) + detail.text for detail in details]
        if (marker := loop_marker(trace, number)) is not None:
            lines += _rule(marker, columns, label_at, width)
        if (marker := decisive_marker(trace, number)) is not None:
            lines += _rule(marker, columns, label_at, width)
    return lines


def step_label(number: int, step: Step) -> str:
    """Return the label of a step. For a delayed message, it names the step that sent it."""
    event = step.event
    if event is None:
        return format_action(step)
    if event.names_origin or event.sent is None or event.sent >= number - 1:
        return event.label
    return f"{event.label} (from {event.sent or 'the start'})"


def loop_marker(trace: Trace, number: int) -> str | None:
    """Return the marker text if a lasso's loop starts or ends after this step, and otherwise None."""
    last = number == len(trace.steps) - 1
    if trace.loop is None or not (last or number == trace.loop):
        return None
    if not last:
        return f"the loop begins, in state {number}"
    return "stutters here forever" if trace.stops else f"back in state {trace.loop}, and so on"


def decisive_marker(trace: Trace, number: int) -> str | None:
    """Return the "point of no return" text if step `number` is the trace's decisive step, and otherwise None."""
    decisive = trace.decisive
    if decisive is None or decisive.step != number:
        return None
    return f"point of no return at step {number}: {decisive.instead}"


def _rule(label: str, columns: dict[Any, int], label_at: int, width: int) -> list[str]:
    """Draw a labelled double line across all lanes."""
    crossed = "".join("╪" if place in columns.values() else "═" for place in range(label_at - 1))
    return _labelled(list(crossed + " "), columns, label_at, width, label)


def _row(
    number: int,
    step: Step,
    columns: dict[Any, int],
    label_at: int,
    width: int,
    label: str,
    states: StateColumns,
) -> list[str]:
    row = [" "] * label_at
    for column in columns.values():
        row[column] = "│"
    event = step.event
    if event is not None and event.at in columns:
        if event.sender in columns and event.sender != event.at:
            _arrow(row, columns[event.sender], columns[event.at])
        row[columns[event.at]] = "●"
    elif event is not None and event.at is not None:
        label = f"{show(event.at)}: {label}"
    for place, digit in enumerate(f"{number:>3}"):
        row[place] = digit
    state = states.rows[number] if states is not NONE else ""
    if not state:
        return _labelled(row, columns, label_at, width, label)
    first, *rest = _labelled(row, columns, label_at, label_at + states.label, label)
    return [first.ljust(label_at + states.label + states.gap) + state, *rest]


def _labelled(row: list[str], columns: dict[Any, int], label_at: int, width: int, label: str) -> list[str]:
    """Append a label to a row. A long label wraps onto further rows that continue the lanes."""
    indent = _continued(columns, label_at)
    first, *rest = textwrap.wrap(label, max(width - label_at, 12), break_on_hyphens=False) or [""]
    return [("".join(row) + first).rstrip(), *((indent + line).rstrip() for line in rest)]


def _continued(columns: dict[Any, int], label_at: int) -> str:
    return "".join("│" if place in columns.values() else " " for place in range(label_at))


def _arrow(row: list[str], start: int, end: int) -> None:
    """Draw an arrow between two columns, with a circle at the sender."""
    step = 1 if end > start else -1
    for place in range(start + step, end, step):
        row[place] = "┼" if row[place] == "│" else "─"
    row[start] = "○"
    row[end - step] = "▶" if step > 0 else "◀"


def _place_all(length: int, texts: list[tuple[int, str]]) -> str:
    """Return a line with each text centred on its column."""
    row = [" "] * (length + MAX_LANE)
    for column, text in texts:
        start = max(0, column - (len(text) - 1) // 2)
        row[start : start + len(text)] = text
    return "".join(row)
