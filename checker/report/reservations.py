"""What a short report must not leave out: the bounds, doubts and obstacles behind a verdict that is no violation."""

from __future__ import annotations

from collections.abc import Sequence

from checker.diagnostics import NoteCode
from checker.report.larger import beyond
from checker.report.unfinished import outlook
from checker.result.result import Result


def reservations(result: Result) -> list[tuple[str, str]]:
    """Remarks with their labels, those that put a pass in doubt first."""
    remarks: list[tuple[str, str]] = [*origin(result), *(("warning", text) for text in result.warnings)]
    remarks += list_bounds(result.limits)
    if result.compaction is not None:  # the user has not asked to leave these properties out
        remarks += [("note", note) for note in result.notes if note.code is NoteCode.PROPERTIES_SKIPPED]
    remarks += beyond(result)
    remarks += outlook(result)
    if result.not_native is not None:
        remarks.append(("note", result.not_native))
    return remarks


def list_bounds(bounds: Sequence[str]) -> list[tuple[str, str]]:
    """Return one (label, text) pair that names the bounds that were reached, or nothing if there are none."""
    return (
        [("bounds reached", f"{'; '.join(bounds)}. States beyond them were not explored.")] if bounds else []
    )


def origin(result: Result) -> list[tuple[str, str]]:
    """That a result is one of an earlier run."""
    return [("from the cache", result.from_cache)] if result.from_cache else []
