"""The report of `quorate diff` with the specs that it could not compare."""

from collections.abc import Sequence

from attrs import field, frozen

from checker.report.difference_report import DifferenceReport
from checker.report.findings import Finding, Level, place
from checker.result.difference import Difference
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


@frozen
class GapReport(DifferenceReport):
    """A `quorate diff` report that also locates each spec that could not be compared (a gap)."""

    gaps: tuple[Gap, ...] = field(default=(), kw_only=True)

    @classmethod
    def of(cls, differences: Sequence[Difference], gaps: Sequence[Gap]) -> GapReport:
        """Create a report whose `left_out` messages describe the specs that were not compared."""
        return cls(tuple(differences), tuple(map(format_gap, gaps)), gaps=tuple(gaps))

    @property
    def exit_code(self) -> int:
        """1 if a property is lost, otherwise 2 if a spec has an error, otherwise 3 if inconclusive, otherwise 0."""
        code = super().exit_code
        return 2 if code != 1 and any(gap.reason in ERROR_REASONS for gap in self.gaps) else code

    def _list_wordings(self) -> list[str]:
        if self.exit_code == 3 and any(gap.reason is GapReason.REQUIREMENTS for gap in self.gaps):
            return ["a pin has changed, and only the installed packages were checked"]
        return super()._list_wordings()

    @property
    def findings(self) -> Sequence[Finding]:
        """The findings of the comparisons, then one for each spec that was not compared."""
        return [*DifferenceReport(self.differences).findings, *map(_finding, self.gaps)]


def _finding(gap: Gap) -> Finding:
    level: Level = "error" if gap.reason in ERROR_REASONS else "warning"
    return Finding(gap.spec, gap.reason.value, level, "not compared", format_gap(gap), *place(gap.at))
