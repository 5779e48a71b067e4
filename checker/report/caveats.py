"""Selects the caveats of a verdict that even a short report must show."""

from collections.abc import Sequence

from checker.frontend.display.process_view import format_place
from checker.report.larger import describe_coverage, describe_larger_bounds
from checker.report.unfinished import outlook
from checker.result.diagnostics import DETAIL_CODES, PASS_CODES, SPEED_CODES, Diagnostic, NoteCode, with_code
from checker.result.result import Result

GAP = "gap"

MAX_BOUNDS = 2
"""Maximum number of bounds that a short report describes. Of more, it names only the fields."""


def label_notes(
    notes: Sequence[str],
    *,
    verbose: bool = False,
    has_failed: bool = False,
    is_unfinished: bool = False,
    may_pass: bool = True,
) -> list[tuple[str, str]]:
    """Return the notes that a user can act on as (label, text) pairs, warnings first; with `verbose`, all.

    A note is shown unless its code is known not to matter. A plain string is always shown. A gap is labelled as one only
    if it keeps the result from passing.
    """
    hidden = DETAIL_CODES | (PASS_CODES if has_failed else set()) | (set() if is_unfinished else SPEED_CODES)

    def matters(note: Diagnostic) -> bool:
        return note.code not in hidden or (note.code is NoteCode.PYTHON_FALLBACK and note.at is not None)

    coded = {(x, x.is_gap and x.at): x for x in (with_code(NoteCode.OTHER, note) for note in notes)}
    shown = [note for note in coded.values() if verbose or matters(note)]
    gaps = [note for note in shown if note.is_gap and may_pass and not has_failed]
    pairs = [("note" if isinstance(x.code, NoteCode) else "warning", x) for x in shown if x not in gaps]
    return [
        *((GAP, _with_place(gap)) for gap in gaps),
        *sorted(pairs, key=lambda pair: pair[0] == "note"),
        *_advise(gaps),
    ]


def _with_place(warning: Diagnostic) -> Diagnostic:
    """Put the line first, since that is where a comment accepts the warning."""
    place = format_place(warning.at) if warning.at else ""
    return warning if place in warning else Diagnostic(warning.code, f"{place}: {warning}", warning.at)


def _advise(gaps: Sequence[Diagnostic]) -> list[tuple[str, str]]:
    comments = " or ".join(dict.fromkeys(f"`# quorate: accept[{gap.code.value}]`" for gap in gaps))
    return [("To accept a gap", f"add {comments} to its line")] if gaps else []


def list_accepted(warnings: Sequence[Diagnostic]) -> list[tuple[str, str]]:
    """Return the first sentence of each warning that the user has accepted."""
    return [("accepted", f"{_with_place(x).summary} [{x.code.value}]") for x in warnings]


def append_code(warning: str) -> str:
    """Return a warning followed by the code that `quorate explain` takes, if it has one."""
    return f"{warning} [{warning.code.value}]" if isinstance(warning, Diagnostic) else warning


def list_caveats(result: Result, *, verbose: bool = False) -> list[tuple[str, str]]:
    """Return the caveats of a result as (label, text) pairs, apart from its bounds and its table of instances."""
    notes = [*result.warnings, *result.notes, *filter(None, [result.not_native])]
    caveats = [*cache_note(result), *describe_larger_bounds(result)]
    if (used := result.compaction) is not None and (verbose or not result.violated):
        risk = f"the probability that a state was missed is at most {used.missed:.1g}"
        caveats.append((f"hash compaction to {used.bits} bits", risk))
    caveats += label_notes(
        notes, verbose=verbose, has_failed=bool(result.violated), is_unfinished=bool(result.stopped)
    )
    return caveats + list_accepted(result.accepted) + outlook(result)


def list_caveats_with_coverage(result: Result) -> list[tuple[str, str]]:
    """Return all caveats, for a format that has no tables."""
    caveats = list_caveats(result)
    if bounds := "; ".join(result.limits):
        caveats.append(("bounds reached", f"{bounds}. States beyond them were not explored."))
    if coverage := describe_coverage(result):
        caveats.append(("covered", coverage))
    return caveats


def summarise_bounds(result: Result) -> list[tuple[str, str]]:
    """Return the bounds that a search has reached, in about one line."""
    bounds = result.bounds_reached
    is_abridged = len(bounds) > MAX_BOUNDS
    names = dict.fromkeys(bound.path if is_abridged and bound.path else bound.bound for bound in bounds)
    return [("bounds reached", "; ".join(names))] if names else []


def cache_note(result: Result) -> list[tuple[str, str]]:
    """Return a (label, text) pair if the result came from the cache, and otherwise nothing."""
    return [("from the cache", result.from_cache)] if result.from_cache else []
