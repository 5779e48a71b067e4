"""Lays out the states beside each step of a chart: the state of the acting node, and the logs of all nodes.

    n1: [c1 t1]  is a row of boxes, such as a log. `leader t1` is plain text.

If there is room, each node gets a column for its boxes, so that one row shows every log. With less room, only the state
of the acting node is shown; with even less, no state is.
"""

from __future__ import annotations

from attrs import frozen

from checker.display.show import show
from checker.result.trace import LaneState, Step, Trace

GAP = 2
"""Number of spaces between two columns."""

SHORTEST_LABEL = 20
"""Minimum width of the label of a step."""


EMPTY = "-"
"""Placeholder for an empty row of boxes."""


@frozen
class StateColumns:
    """The layout of the node states that are shown to the right of the step labels.

    `rows` has the text for each step, and `label` is the width of the label column. `header` holds the column
    titles, aligned from the start of the labels.
    """

    rows: tuple[str, ...]
    label: int = 0
    gap: int = GAP
    header: str = ""


NONE = StateColumns(())
"""The layout that shows no lane states."""


def lay_out_states(trace: Trace, labels: list[str], room: int) -> StateColumns:
    """Lay out the lane states next to the step labels, so that both fit in `room` columns."""
    if not any(state is not None for step in trace.steps for state in step.lanes):
        return NONE
    actor_states = [_of_actor(trace, step) for step in trace.steps]
    longest = max(map(len, labels[1:]), default=0)
    apart = _column_per_node(trace, actor_states)
    for rows, header in (*((apart,) if apart else ()), ([_all(state) for state in actor_states], "")):
        label = min(longest, room - GAP - max(map(len, rows)))
        if label >= min(longest, SHORTEST_LABEL):
            return StateColumns(tuple(rows), label, GAP, " " * (label + GAP) + header if header else "")
    return NONE


def words(state: LaneState | None) -> str:
    """Join the plain-text items of a node's state summary, omitting rows of boxes such as logs."""
    return ", ".join(part for part in state or () if isinstance(part, str) and part)


def boxes(state: LaneState | None) -> str:
    """Format the rows of boxes, such as logs, in a node's state summary; a dash if they are all empty."""
    rows = [part for part in state or () if isinstance(part, tuple)]
    return " ".join("".join(f"[{item}]" for item in row) for row in rows if row) or EMPTY * bool(rows)


def _all(state: LaneState | None) -> str:
    return "  ".join(text for text in (words(state), boxes(state)) if text not in ("", EMPTY))


def _of_actor(trace: Trace, step: Step) -> LaneState | None:
    """Return the state of the lane that takes a step, if known."""
    if step.event is None or step.event.at not in trace.lanes or not step.lanes:
        return None
    return step.lanes[trace.lanes.index(step.event.at)]


def _column_per_node(trace: Trace, actor_states: list[LaneState | None]) -> tuple[list[str], str] | None:
    """Lay out one column per node for its boxes, such as its log; None if no node has any.

    Return the rows and the header. Each row starts with the plain-text state of the acting node.
    """
    table = [[boxes(state) for state in step.lanes] or [""] * len(trace.lanes) for step in trace.steps]
    if not any(text not in ("", EMPTY) for row in table for text in row):
        return None
    names = [show(lane) for lane in trace.lanes]
    first = max(len(words(state)) for state in actor_states) + GAP
    widths = [max(len(names[index]), *(len(row[index]) for row in table)) + 1 for index in range(len(names))]

    def line(texts: list[str]) -> str:
        return "".join(text.ljust(width) for text, width in zip(texts, widths, strict=True)).rstrip()

    rows = [words(state).ljust(first) + line(row) for state, row in zip(actor_states, table, strict=True)]
    return rows, " " * first + line(names)
