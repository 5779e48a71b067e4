"""What to make of a search that a budget ended: how far it came, whether an end is in sight, what to try.

Each remark is a function of the result alone, and is left out where it does not apply.
"""

from __future__ import annotations

import shlex

from checker.diagnostics import NoteCode, StopReason
from checker.report.limits import options_for
from checker.result.result import Result
from checker.result.unfinished import Unfinished

MOST_CONSTANTS = 3
"""So many constants are named that can be smaller."""

SMALL = 500
"""States that CPython explores before generated code is worth a thought."""

PAGE = "docs/large-models.md"


def outlook(result: Result) -> list[tuple[str, str]]:
    """Remarks with their labels; none for a search that came to its end."""
    found = result.unfinished
    if found is None:
        return []
    remarks = []
    if found.complete_depth:
        within = " within the bounds" if result.bounds_reached else ""
        remarks.append(
            ("so far", f"all states{within} to depth {found.complete_depth}{_growth(result, found)}")
        )
    elif result.states is not None:
        remarks.append(
            ("so far", f"{result.states.distinct:,} {_kind(result)}, to depth {result.states.depth}.")
        )
    if found.saved_in:
        remarks.append(("to go on", f"quorate check --resume {shlex.quote(found.saved_in)}"))
    if tried := [*_constants(found), *_options(result, found)]:
        remarks.append(("to try", f"{'; '.join(tried)}. See {PAGE}."))
    return remarks


def _growth(result: Result, found: Unfinished) -> str:
    """Whether the levels grow or shrink, and the share that was seen where that can be said."""
    if not found.last:
        return "."
    *before, last = (f"{number:,}" for number in found.last)
    text = f"; the last levels had {', '.join(before)} and {last} new {_kind(result)}"
    if found.seen is not None:
        return f"{text}. If they go on to shrink so, {found.seen:.0%} of all were seen."
    return f"{text}. No end is in sight." if found.last[-1] > found.last[-2] else f"{text}."


def _kind(result: Result) -> str:
    return "states" if result.symmetry is None else "orbits"


def _constants(found: Unfinished) -> list[str]:
    """Each constant smaller by one, the one that costs most first."""
    first, *others = found.cheaper[:MOST_CONSTANTS] or (None,)
    if first is None:
        return []
    fewer = (
        f" (leaves one in {_power_of_ten(round(first.fewer))} of the states that the types allow)"
        if first.fewer >= 1
        else ""
    )
    then = "".join(f", or -c {one.name}={one.value}" for one in others)
    return [f"-c {first.name}={first.value}{fewer}{then}"]


def _power_of_ten(exponent: int) -> str:
    """As people write it: 10, 1,000, 10^20."""
    return f"{10**exponent:,}" if exponent <= 6 else f"10^{exponent}"


def _options(result: Result, found: Unfinished) -> list[str]:
    """What else makes a search smaller or faster."""
    tried = []
    if found.exchangeable and not any(note.code is NoteCode.NO_SYMMETRY for note in result.notes):
        tried.append("symmetry, which --no-symmetry turns off")
    if found.temporal:
        tried.append("--no-temporal")
    distinct = 0 if result.states is None else result.states.distinct
    if result.engine == "python" and result.not_native is None and distinct > SMALL:
        tried.append("--engine native, which is much faster")
    out_of_memory = result.stop_reason in (StopReason.MEMORY_LIMIT, StopReason.OUT_OF_MEMORY)
    if out_of_memory and result.engine == "native" and result.compaction is None:
        tried.append("--compact 64, which keeps 8 bytes of each state")
    if out_of_memory and result.engine == "native" and not found.saved_in:
        tried.append("--disk DIR, which keeps the states on disk")
    return [*tried, *(f"more {option}" for option in options_for([result.stopped]))]
