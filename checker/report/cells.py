"""How tables show what became of a property."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from rich.text import Text

from checker.report.trace import Line, wrapped
from checker.result.cells import Cell
from checker.result.result import Evidence

LEGEND = (
    "✓ holds   (✓) holds within bounds that were reached   ✗5 fails after 5 steps   "
    "✗∞ liveness violation   ? not decided"
)


NEVER = "✗"
"""The mark of a `sometimes` that no reachable state satisfies."""

DOUBTED = "!"
"""What follows the mark of a property that holds in a model with warnings."""


def legend_of(marks: Iterable[Text]) -> str:
    """What the marks mean; of rare ones only those that are there."""
    there = [mark.plain for mark in marks]
    rare = {
        f"{NEVER} never happens": NEVER in there,
        f"✓{DOUBTED} holds, with a warning": any(mark.endswith(DOUBTED) for mark in there),
    }
    return "   ".join([LEGEND, *(words for words, used in rare.items() if used)])


def marked(cell: Cell, warnings: Sequence[str] = ()) -> Text:
    """A cell as a mark with its colour; `warnings` are those of its model."""
    if cell.holds and warnings:
        return Text(_mark(cell) + DOUBTED, "yellow")
    return Text(_mark(cell), _style(cell))


def warning_lines(columns: Iterable[tuple[str, Sequence[str]]], width: int) -> list[Line]:
    """The warnings of some columns, each once, behind the names of its columns."""
    names: dict[str, list[str]] = {}
    for name, warnings in columns:
        for text in warnings:
            names.setdefault(text, []).append(name)
    return [
        each
        for text, of in names.items()
        for each in wrapped(f"{', '.join(of)}: warning: {text}", width, 0, "bold yellow")
    ]


def describe_pass(cells: Sequence[Cell], warnings: Sequence[str]) -> str:
    """Summarise cells that all hold, mentioning reached bounds and warnings."""
    count = len({cell.property for cell in cells})
    text = "1 property holds" if count == 1 else f"{count} properties hold"
    if any(cell.verdict.evidence is Evidence.WITHIN_BOUNDS for cell in cells):
        text += " within bounds"
    return f"{text}, with warnings" if warnings else text


def shown_by(cell: Cell) -> str:
    """What the check of a property that fails shows."""
    return "more on this" if _mark(cell) == NEVER else "a counterexample"


def fails(cell: Cell) -> bool:
    """Whether the property is violated."""
    return cell.verdict.evidence is Evidence.VIOLATED


def _mark(cell: Cell) -> str:
    match cell.verdict.evidence:
        case Evidence.VIOLATED if cell.steps is None and not cell.lasso:
            return NEVER
        case Evidence.VIOLATED:
            return "✗∞" if cell.lasso else f"✗{cell.steps}"
        case Evidence.WITHIN_BOUNDS:
            return "(✓)"
        case _:
            return "✓" if cell.holds else "?"


def _style(cell: Cell) -> str:
    if fails(cell):
        return "bold red"
    return "green" if cell.holds else "yellow"


def as_plain(cell: Cell) -> dict[str, object]:
    """A cell for JSON."""
    return {"verdict": str(cell.verdict), "steps": cell.steps, "lasso": cell.lasso}
