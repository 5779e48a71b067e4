"""Formats a trace alongside the abstract trace that its refinement mapping produces.

Wide terminals get two columns. Otherwise each abstract step is indented below its concrete step. The trace
already records how the steps correspond; this module only lays them out.
"""

from __future__ import annotations

from collections.abc import Iterator

from checker.display.changes import changes
from checker.display.show import call
from checker.report.trace import START, Line, change_lines, line, parts_lines, step_lines, wrapped
from checker.result.trace import Counterpart, Step, Trace

MIN_TWO_COLUMN_WIDTH = 120
"""Minimum width at which the two traces are shown side by side."""

BAR = "│ "
INDENT = 9
"""Indentation of an abstract step that is shown below its concrete step."""


def beside_lines(trace: Trace, number: int, width: int) -> list[Line]:
    """Format one step of a trace together with the corresponding abstract step."""
    before = trace.steps[number - 1] if number else None
    step = trace.steps[number]
    if width < MIN_TWO_COLUMN_WIDTH:
        below = _format_abstract_step(trace, number, width - INDENT - len(BAR))
        barred = [Line(((" " * INDENT + BAR, "dim"), *each.pieces)) for each in below]
        return [*step_lines(number, step, before, width), *barred]
    half = (width - len(BAR)) // 2
    left = step_lines(number, step, before, half - 1)
    return list(_side_by_side(left, _format_abstract_step(trace, number, width - half - len(BAR)), half))


def _side_by_side(left: list[Line], right: list[Line], half: int) -> Iterator[Line]:
    """Join two columns with a bar. A line too long for the left column gets a row of its own."""
    while left or right:
        wide = bool(left) and len(left[0].text) >= half
        left_line = left.pop(0) if left else line()
        right_line = right.pop(0) if right and not wide else None
        if wide:
            yield left_line
            continue
        gap = (" " * (half - len(left_line.text)), ""), (BAR if right_line else BAR.rstrip(), "dim")
        yield Line((*left_line.pieces, *gap, *(right_line.pieces if right_line else ())))


def _format_abstract_step(trace: Trace, number: int, width: int) -> list[Line]:
    """Format the abstract counterpart of a step: an action, a stuttering step, or no valid step."""
    assert trace.beside is not None
    model = trace.beside.model or "the abstract model"
    step, counterpart = trace.beside.steps[number], trace.beside.counterparts[number]
    if counterpart == "stutter":
        return wrapped(f"{model}: stutters", width, 0, "dim")
    if counterpart == "none":
        message = f"no step of {model} does this" if number else f"no initial state of {model}"
        head = wrapped(message, width, 0, "bold red")
    else:
        head = wrapped(f"{model}: {_label_step(step, counterpart)}", width, 0, "bold")
    if number == 0:
        return [*head, *parts_lines(step.state, width, 2)]
    return [*head, *change_lines(changes(trace.beside.steps[number - 1].state, step.state), width, 2)]


def _label_step(step: Step, counterpart: Counterpart) -> str:
    if step.action is not None:
        return call(step.action, step.arguments)
    return START if counterpart == "initial" else "a state"
