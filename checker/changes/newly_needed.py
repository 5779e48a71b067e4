"""Finds the assumptions and durable fields that the new version of a model needs and the old version did not.

Each version is checked without each of its assumptions.  An assumption is needed by a property that holds with it, and fails without.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from checker.explore.budget import ProgressSink
from checker.lang.model import Model
from checker.result.assumptions import Audit
from checker.result.difference import NewNeed
from checker.result.result import Evidence
from checker.surveys.assumptions.audit import audit


def newly_needed(
    old: Model[Any],
    new: Model[Any],
    properties: Sequence[str],
    progress: ProgressSink | None = None,
    stopped: Callable[[], bool] | None = None,
) -> tuple[tuple[NewNeed, ...], bool]:
    """The assumptions that only the new version needs, for properties that both have; and whether all were decided."""
    before, after = (
        audit(model, properties=properties, progress=progress, stopped=stopped) for model in (old, new)
    )
    known, needed = _needed(before), _needed(after)
    found = []
    for row in after.rows:
        names = tuple(name for name in needed[row.name] if name not in known.get(row.name, ()))
        if names:
            found.append(NewNeed(row.kind or "constant", row.name, row.without, names))
    return tuple(found), _decided(before) and _decided(after)


def _needed(found: Audit) -> dict[str, list[str]]:
    """The properties that fail without an assumption, by its name."""
    holding = {cell.property for cell in found.as_it_is.cells if cell.holds}
    return {
        row.name: [
            cell.property
            for cell in row.cells
            if cell.property in holding and cell.verdict.evidence is Evidence.VIOLATED
        ]
        for row in found.rows
    }


def _decided(found: Audit) -> bool:
    return all(
        cell.holds or cell.verdict.evidence is Evidence.VIOLATED
        for row in (found.as_it_is, *found.rows)
        for cell in row.cells
    )
