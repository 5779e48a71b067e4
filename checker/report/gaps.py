"""Describes the specs that `quorate diff` could not compare (its gaps)."""

from checker.report.findings import Finding, Level, place
from checker.result.gaps import Gap, GapReason

MESSAGES = {
    GapReason.ADDED: "is new",
    GapReason.DELETED: "was deleted or renamed, so its properties are no longer checked",
    GapReason.MARKED_BROKEN: 'is now marked "Broken:", so its properties are no longer expected to hold',
    GapReason.DOES_NOT_LOAD: "does not load: {}",
    GapReason.DID_NOT_LOAD: "does not load in the old revision: {}",
    GapReason.NOT_LOADED: "may be a spec or a script, so it was not run. If it is a spec, list it in [tool.quorate]",
    GapReason.ERROR: "has an error: {}",
    GapReason.REFUSED: "cannot be compared with these options: {}",
    GapReason.STOPPED: "may have changed, but the run stopped first. Raise --timeout, or compare it alone",
    GapReason.LISTED: "was added to [tool.quorate]",
    GapReason.UNLISTED: "was removed from [tool.quorate], so `quorate check` no longer checks it",
    GapReason.SETTINGS: "has different settings in [tool.quorate]: {}",
    GapReason.UNTRACKED: "depends on {}, which this repository does not track, so its old content is unknown",
    GapReason.ESCAPED: "uses {}, so the old version may have read files of the working tree",
    GapReason.PATCHED: "assigns to {}, which both versions share. Override it in a subclass instead",
    GapReason.READ_LATE: "reads {} during the search, and that has changed. Read or import it at module level",
    GapReason.REQUIREMENTS: "uses an installed package, and {} has changed. Both versions ran with the packages that are installed now",
    GapReason.NOT_REDIRECTED: "reads {} from the working tree in the old version too. Build the path from __file__",
}

ERROR_REASONS = (GapReason.DOES_NOT_LOAD, GapReason.ERROR)


def format_gap(gap: Gap) -> str:
    """Format a spec that was not compared, with the reason, on one line. Unprintable characters are escaped."""
    text = f"{gap.spec} {MESSAGES[gap.reason].format(gap.detail)}"
    return "".join(char if char.isprintable() else ascii(char)[1:-1] for char in text)


def build_gap_finding(gap: Gap) -> Finding:
    """Return the finding that locates a spec that was not compared."""
    level: Level = "error" if gap.reason in ERROR_REASONS else "warning"
    return Finding(gap.spec, gap.reason.value, level, "not compared", format_gap(gap), *place(gap.at))
