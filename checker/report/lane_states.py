"""Lays out the states beside each step of a chart: the state of the acting node, and the logs of all nodes.

    n1: [c1 t1]  is a row of boxes, as a log is.  `leader t1` are words.

Where all rows of boxes have room, each node has a column for them, so that one row shows every log.  With less room only
the node of the step shows all that matters of it; with still less that stands behind the words of the step.
"""

from __future__ import annotations

from attrs import frozen

from checker.lang.show import show
from checker.result.trace import LaneState, Step, Trace

GAP = 2
"""Columns between two columns of the table."""

SHORTEST_LABEL = 20
"""Columns that the words of a step need at least."""


EMPTY = "-"
"""A row of boxes without any."""


@frozen
class Beside:
    """The texts beside the words of each step, and how many columns these words have.

    `header` names the columns, counted from where the words begin.
    """

    rows: tuple[str, ...]
    label: int = 0
    gap: int = GAP
    header: str = ""


NONE = Beside(())
"""Nothing is known of lanes."""


def beside(trace: Trace, labels: list[str], room: int) -> Beside:
    """What stands beside steps with these labels, within so many columns, of which the labels have the rest."""
    if not any(state is not None for step in trace.steps for state in step.lanes):
        return NONE
    mine = [_of_actor(trace, step) for step in trace.steps]
    longest = max(map(len, labels[1:]), default=0)
    apart = _apart(trace, mine)
    for rows, header in (*((apart,) if apart else ()), ([_all(state) for state in mine], "")):
        label = min(longest, room - GAP - max(map(len, rows)))
        if label >= min(longest, SHORTEST_LABEL):
            return Beside(tuple(rows), label, GAP, " " * (label + GAP) + header if header else "")
    return NONE


def words(state: LaneState | None) -> str:
    """The texts of a lane without its boxes."""
    return ", ".join(part for part in state or () if isinstance(part, str) and part)


def boxes(state: LaneState | None) -> str:
    """The boxes of a lane; a dash where there might be some, and are none."""
    rows = [part for part in state or () if isinstance(part, tuple)]
    return " ".join("".join(f"[{item}]" for item in row) for row in rows if row) or EMPTY * bool(rows)


def _all(state: LaneState | None) -> str:
    return "  ".join(text for text in (words(state), boxes(state)) if text not in ("", EMPTY))


def _of_actor(trace: Trace, step: Step) -> LaneState | None:
    """What is known of the lane at which a step is."""
    if step.event is None or step.event.at not in trace.lanes or not step.lanes:
        return None
    return step.lanes[trace.lanes.index(step.event.at)]


def _apart(trace: Trace, mine: list[LaneState | None]) -> tuple[list[str], str] | None:
    """The words of the node of each step, and the boxes of all nodes in a column each; None where there are no boxes."""
    table = [[boxes(state) for state in step.lanes] or [""] * len(trace.lanes) for step in trace.steps]
    if not any(text not in ("", EMPTY) for row in table for text in row):
        return None
    names = [show(lane) for lane in trace.lanes]
    first = max(len(words(state)) for state in mine) + GAP
    widths = [max(len(names[place]), *(len(row[place]) for row in table)) + 1 for place in range(len(names))]

    def line(texts: list[str]) -> str:
        return "".join(text.ljust(width) for text, width in zip(texts, widths, strict=True)).rstrip()

    rows = [words(state).ljust(first) + line(row) for state, row in zip(mine, table, strict=True)]
    return rows, " " * first + line(names)
