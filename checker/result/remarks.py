"""What a reader should know of a search, and why a property that holds may say less than it seems to."""

from __future__ import annotations

from collections.abc import Sequence

from checker.explore.exploration import Exploration
from checker.lang.declarations import Declaration
from checker.result.result import PropertyResult

NOTHING_HAPPENS = (
    "no `sometimes` property was checked, so nothing shows that the model does anything of interest."
)


def remarks_of(
    exploration: Exploration, judged: Sequence[PropertyResult], declaration: Declaration
) -> list[str]:
    """How the search went, and what is left out because other properties were named: that is no doubt, since the
    user named them."""
    remarks = []
    for witness in exploration.reached:
        if witness.left_out:
            remarks.append(
                f"how `{witness.name}` was reached is left out: {witness.left_out} before the "
                f"{witness.depth:,} states were found again that lead there."
            )
    for name, times in exploration.left_to_python:
        remarks.append(
            f"CPython ran `{name}` for {times:,} states in place of generated code, whose storage its values "
            "outgrow: exact, but slower."
        )
    if judged and not _of_interest(judged) and _declared(declaration):
        remarks.append(NOTHING_HAPPENS)
    return remarks


def doubts_of(found: Exploration, judged: Sequence[PropertyResult], declaration: Declaration) -> list[str]:
    """What puts a pass in doubt."""
    doubts = [remark for finding in found.findings for remark in finding.remarks]
    if found.abandoned:
        doubts.append(
            f"{found.abandoned:,} behaviours ended early, where generated code could not go on. They may hide a "
            "violation or an error in the spec; --engine python walks every behaviour to its end."
        )
    doubts += _never_taken(found)
    if not judged:
        doubts.append("no property was checked at all: this run counted states, and shows nothing else.")
    elif not _of_interest(judged) and not _declared(declaration):
        doubts.append(NOTHING_HAPPENS)
    return doubts


def _of_interest(judged: Sequence[PropertyResult]) -> bool:
    """Whether a property was judged that holds only if something happens."""
    return any(prop.kind in ("sometimes", "temporal") for prop in judged)


def _declared(declaration: Declaration) -> bool:
    """Whether the model has such a property."""
    return bool(declaration.temporal) or any(prop.kind == "sometimes" for prop in declaration.properties)


def _never_taken(found: Exploration) -> list[str]:
    """The actions that no step made, in words that are true of how the search ended."""
    never = ", ".join(f"`{name}`" for name, count in found.actions.items() if count.taken == 0)
    if not never or (found.violations and not found.complete):
        return []
    unchecked = "What they would do has not been checked."
    if found.behaviours:
        return [f"not taken in any of these behaviours: {never}. {unchecked}"]
    if not found.complete:
        return [f"not taken so far: {never}. {unchecked}"]
    within = ", within the bounds that were reached" if found.bounds else ""
    return [f"never taken: {never}{within}. {unchecked}"]
