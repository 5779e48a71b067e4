"""Builds the JSON of a model's picture for `page/pictures.js`, and finds the narration of a featured trace.

Invariant: a `picture` hook is user code, so nothing here raises because of it. A failure becomes a banner that
names the cause and the line.
"""

import json
import traceback
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import cache
from itertools import groupby, takewhile
from pathlib import Path
from typing import Any, cast, get_args

from checker.explorer.captions import build_step, find_hook, format_text
from checker.explorer.simulator import TraceState, fold
from checker.frontend.adapter import THAW_STEP
from checker.frontend.display.show import show
from checker.lang.introspection import is_named_tuple, signature
from checker.lang.model import Model, constants_of
from checker.lang.node_handlers import parts_of
from checker.lang.node_picture import draw_nodes
from checker.lang.owners import is_quorate_module
from checker.lang.values import Map, Sort, number_of
from checker.lang.views import (
    Banner,
    Cell,
    Grid,
    Hub,
    Message,
    Meters,
    Role,
    Timeline,
    Tone,
    TracePrefix,
    View,
)
from checker.library.discovery import SPECS

JSON = dict[str, Any]

MAX_TIMELINE_COLUMNS = 12
"""Maximum number of intervals on a time axis. Earlier ones scroll out, so that the bars' text stays legible."""


def build_picture(model: Model[Any], states: Sequence[TraceState]) -> list[JSON]:
    """Return the views of the last state of a trace. `model` is a declaration's `drawing`."""
    hook = find_hook(model, "picture")
    if hook is None and parts_of(type(model)):
        hook = draw_nodes
    if hook is None:
        return []
    try:
        trace = _build_prefix(model, states)
        takes_trace = len(signature(hook).parameters) > 1

        def draw(count: int) -> list[JSON]:
            if "picture" in (memo := states[count - 1].memo):
                return cast("list[JSON]", json.loads(memo["picture"]))
            prefix = TracePrefix(trace.states[:count], trace.steps[: count - 1])
            result = hook(prefix.states[-1], prefix) if takes_trace else hook(prefix.states[-1])
            views = result if isinstance(result, list | tuple) else [result]
            memo["picture"] = json.dumps([_convert_view(model, view) for view in views if view is not None])
            return draw(count)

        picture = draw(len(states))
    except Exception as error:
        return [{"view": "banner", "text": _format_failure(error), "tone": "bad", "error": True}]
    with suppress(Exception):  # the previous state shows its own failure
        _mark_changes(picture, draw(len(states) - 1) if len(states) > 1 else [])
    return picture


def _build_prefix(model: Model[Any], states: Sequence[TraceState]) -> TracePrefix:
    def extend(_: Any, index: int) -> Any:
        old, new = states[index : index + 2]
        arguments = dict(zip(new.taken[1], new.arguments, strict=True))
        return build_step(model, new.action_name, arguments, old.state, new.state)

    fold(states[1:], "step", None, extend)
    steps = tuple(state.memo["step"] for state in states[1:])
    first, thaw = states[0].state, getattr(model, THAW_STEP, None)
    first = first if thaw is None else thaw("", {}, first, first)[1]
    return TracePrefix((first, *(step.after for step in steps)), steps)


def _format_failure(error: Exception) -> str:
    """Describe a hook's exception, with the last line of the spec that it passed through."""
    lines = [
        f" ({Path(frame.f_code.co_filename).name}, line {line})"
        for frame, line in traceback.walk_tb(error.__traceback__)
        if not is_quorate_module(frame.f_globals.get("__name__", ""))
    ]
    return f"The spec's `picture` failed{''.join(lines[-1:])}: {type(error).__name__}: {error}"


def _mark_changes(picture: list[JSON], previous: list[JSON]) -> None:
    """Flag the cells of each grid that differ from those in the previous state."""
    grids, old_grids = ([view for view in views if view["view"] == "grid"] for views in (picture, previous))
    for grid, old_grid in zip(grids, old_grids, strict=False):
        old_rows = {row["heading"]["text"]: row["cells"] for row in old_grid["rows"]}
        has_scrolled = grid["columns"][:1] != old_grid["columns"][:1]
        for row in grid["rows"]:
            old_cells = old_rows.get(row["heading"]["text"], [])
            for index, cell in enumerate(row["cells"]):
                if cell is not None and cell not in (
                    old_cells if has_scrolled else old_cells[index : index + 1]
                ):
                    cell["changed"] = True


# -- views --


def _convert_view(model: Model[Any], view: View) -> JSON:
    match view:
        case Grid():
            rows = [
                {"heading": _convert_cell(model, heading), "cells": _convert_row(model, cells, view.columns)}
                for heading, cells in view.rows.items()
            ]
            body = {"rows": rows, "columns": [format_text(model, column) for column in view.columns]}
        case Timeline():
            body = _convert_timeline(model, view)
        case Hub():
            body = {
                "center": _convert_cell(model, view.center),
                "spokes": [_convert_cell(model, spoke) for spoke in view.spokes],
                "links": _convert_row(model, list(view.links)),
            }
        case Meters():
            body = {"rows": [_convert_meter(model, heading, meter) for heading, meter in view.rows.items()]}
        case Banner():
            return {"view": "banner", "text": format_text(model, view.text), "tone": _check_tone(view.tone)}
        case Role():
            texts = {"role": format_text(model, view.role), "status": format_text(model, view.status)}
            return {"view": "role", "node": show(view.node), **texts, "tone": _check_tone(view.tone)}
        case Message():
            ends = {"from": show(view.sender), "to": show(view.receiver)}
            return {"view": "message", **ends, "text": format_text(model, view.text)}
        case _:
            raise TypeError(
                f"{show(view)[:60]} is not a view; return a list of Grid, Banner or others of quorate.views"
            )
    return {"view": type(view).__name__.lower(), "title": str(view.title), **body}


def _check_tone(tone: str) -> str:
    if tone not in get_args(Tone):
        raise ValueError(f"unknown tone {tone!r}; use one of {', '.join(get_args(Tone))}")
    return tone


def _convert_cell(model: Model[Any], value: Any) -> JSON:
    cell = value if isinstance(value, Cell) else Cell(value)
    color = number_of(cell.color) if isinstance(cell.color, Sort) else cell.color
    if not isinstance(color, int | None):
        raise TypeError(
            f'the color of a Cell is a number or a member of a sort, not {show(color)[:60]}; for red, use tone="bad"'
        )
    return {
        "text": format_text(model, cell.value),
        "note": format_text(model, cell.note),
        "tone": _check_tone(cell.tone),
        "color": None if color is None else int(color),
        "was": None if cell.was is None else _convert_cell(model, cell.was),
    }


def _convert_row(model: Model[Any], cells: Any, columns: Sequence[Any] = ()) -> list[JSON | None]:
    if columns and isinstance(cells, Mapping | Map) and all(key in columns for key in cells):
        cells = list(map(dict(cells.items()).get, columns))
    is_sequence = isinstance(cells, list | tuple) and not is_named_tuple(type(cells))
    return [
        None if cell is None else _convert_cell(model, cell) for cell in (cells if is_sequence else [cells])
    ]


def _convert_meter(model: Model[Any], heading: Any, meter: Any) -> JSON:
    if not isinstance(meter, list | tuple) or len(meter) not in (2, 3):
        raise TypeError(f"the row {show(heading)} of Meters is {show(meter)[:60]}; write (amount, maximum)")
    amount, maximum, cell = (*meter, None)[:3]
    return {
        "heading": _convert_cell(model, heading),
        "share": min(1.0, max(0.0, amount / maximum)) if maximum else 0.0,
        "cell": _convert_cell(model, f"{amount} of {maximum}" if cell is None else cell),
    }


def _convert_timeline(model: Model[Any], view: Timeline) -> JSON:
    """Merge equal neighbours into bars. A column is a run of states in which no bar or arrow starts or ends."""
    headings = [heading for heading, _ in view.rows.items()]
    rows = [_convert_row(model, cells) for _, cells in view.rows.items()]
    cuts = {i for row in rows for i in range(len(row)) if row[i] != (row[i - 1] if i else None)}
    cuts |= {index for arrow in view.arrows for index in (arrow.start, arrow.end)}
    starts = sorted(cuts or {0})[-MAX_TIMELINE_COLUMNS:]

    def merge(row: list[JSON | None]) -> list[JSON]:
        columns = [(column, row[start]) for column, start in enumerate(starts) if start < len(row)]
        runs = [(cell, [column for column, _ in run]) for cell, run in groupby(columns, lambda pair: pair[1])]
        return [{"cell": cell, "start": run[0], "end": run[-1] + 1} for cell, run in runs if cell is not None]

    def row_of(heading: Any) -> int:
        if heading not in headings:
            raise ValueError(f"an arrow refers to {show(heading)}, which is not a row of the timeline")
        return headings.index(heading)

    arrows = [
        {
            "source": row_of(arrow.source),
            "start": starts.index(max(arrow.start, starts[0])),
            "target": row_of(arrow.target),
            "end": starts.index(arrow.end),
            "tone": _check_tone(arrow.tone),
        }
        for arrow in view.arrows
        if arrow.end >= starts[0]
    ]
    bars = [
        {"heading": _convert_cell(model, h), "bars": merge(row)}
        for h, row in zip(headings, rows, strict=True)
    ]
    return {"rows": bars, "arrows": arrows, "columns": len(starts), "cut": len(cuts) > len(starts)}


# -- narration --


def narrate(spec: str, model: Model[Any], states: Sequence[TraceState], at: int) -> str | None:
    """Return the narration of a step, if the trace follows a featured trace of `spec` up to there.

    Featured traces may begin alike, so the one counts that the whole trace follows longest.
    """
    constants = constants_of(model)
    featured = [
        trace["steps"]
        for trace in _read_featured_traces()
        if trace["spec"] == spec
        # The explorer raises the network's capacity, which changes no step.
        and all(
            constants.get(name) == value
            for name, value in trace["constants"].items()
            if name != "max_in_flight"
        )
    ]
    if not featured or len(states) == 1:
        return None
    taken = json.loads(json.dumps([state.taken for state in states[1 : max(map(len, featured))]]))

    def count_shared(steps: list[JSON]) -> int:
        same = (
            [step["action"], step.get("arguments", {})] == own
            for step, own in zip(steps[1:], taken, strict=False)
        )
        return sum(takewhile(bool, same))

    steps = max(featured, key=count_shared)
    return steps[at].get("caption") if at <= count_shared(steps) else None


@cache
def _read_featured_traces() -> list[JSON]:
    return [
        json.loads(file.read_text(encoding="utf-8")) for file in sorted((SPECS / "runs").glob("*.run.json"))
    ]
