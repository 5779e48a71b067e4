"""The caveats of a verdict that even a short report must show: warnings, reached bounds and engine fallbacks."""

from __future__ import annotations

from collections.abc import Sequence

from checker.diagnostics import NoteCode
from checker.report.cluster import describe_coverage, describe_unfinished_claims
from checker.report.larger import describe_larger_bounds
from checker.report.unfinished import outlook
from checker.result.result import Result

NETWORK_NOTES = (NoteCode.BOUNDED_NETWORK, NoteCode.NETWORK_ASSUMPTION, NoteCode.BEYOND_CLAIMS)


def list_caveats(result: Result) -> list[tuple[str, str]]:
    """Return the caveats of a result as (label, text) pairs, with warnings before notes."""
    notes: list[tuple[str, str]] = [*cache_note(result), *(("warning", text) for text in result.warnings)]
    notes += list_bounds(result.limits)
    if result.compaction is not None:  # --compact skips these properties without the user asking for that
        notes += [("note", note) for note in result.notes if note.code is NoteCode.PROPERTIES_SKIPPED]
    notes += describe_larger_bounds(result)
    notes += [("note", note) for note in result.notes if note.code in NETWORK_NOTES]
    notes += [("note", note) for note in result.notes if note.code is NoteCode.RECHECK_CUT_SHORT]
    notes += [("note", note) for note in result.notes if note.code is NoteCode.PYTHON_FALLBACK and note.at]
    notes += outlook(result)
    if result.not_native is not None:
        notes.append(("note", result.not_native))
    return notes


def list_caveats_with_coverage(result: Result) -> list[tuple[str, str]]:
    """Return the caveats for a report that has no verdict line to give the size of a cluster."""
    coverage = ("cluster", describe_coverage(result)), ("note", describe_unfinished_claims(result))
    return list_caveats(result) + [(label, text) for label, text in coverage if text]


def list_bounds(bounds: Sequence[str]) -> list[tuple[str, str]]:
    """Return one (label, text) pair that names the bounds that were reached, or nothing if there are none."""
    return (
        [("bounds reached", f"{'; '.join(bounds)}. States beyond them were not explored.")] if bounds else []
    )


def cache_note(result: Result) -> list[tuple[str, str]]:
    """Return a (label, text) pair if the result came from the cache, and otherwise nothing."""
    return [("from the cache", result.from_cache)] if result.from_cache else []
