"""The report of `quorate diff`: one comparison, or one for each spec that has changed."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from attrs import frozen

from checker.lang.errors import counted
from checker.report import difference
from checker.report.as_json import dump
from checker.report.difference_data import difference_data
from checker.report.evidence import summarise_limits
from checker.report.findings import WIDTH, Finding, Level, Report, place
from checker.report.verdict_line import format_verdict_line
from checker.result.difference import LOSSES, ComparedProperty, Difference


@frozen
class DifferenceReport(Report):
    """The comparisons that one `quorate diff` command made."""

    differences: tuple[Difference, ...]
    left_out: tuple[str, ...] = ()
    """A message for each spec that could not be compared, with the reason."""

    @property
    def exit_code(self) -> int:
        """1 if a property has regressed, otherwise 3 if anything is inconclusive or was not compared, otherwise 0."""
        codes = {item.exit_code for item in self.differences} | ({3} if self.left_out else set())
        return next((code for code in (1, 3) if code in codes), 0)

    @property
    def findings(self) -> Sequence[Finding]:
        """A finding for each compared property, each caveat and each spec that was not compared."""
        missing = [Finding(item, "not compared", "warning", "not compared", item) for item in self.left_out]
        return [*(finding for item in self.differences for finding in _collect_findings(item)), *missing]

    def text(self, width: int = WIDTH, *, colour: bool = False) -> str:
        """Format each comparison in turn, followed by the verdict line."""
        parts = [difference.render(item, width=width, colour=colour) for item in self.differences]
        if self.left_out:
            parts.append("".join(f"not compared: {item}\n" for item in self.left_out))
        return "\n".join([*parts, format_verdict_line(self.exit_code, self._summarise()) + "\n"])

    def _summarise(self) -> str:
        """Summarise all comparisons for the final PASS, FAIL or INCONCLUSIVE line."""
        if len(self.differences) == 1:
            parts = [_summarise_difference(self.differences[0])]
        elif self.differences:
            codes = [item.exit_code for item in self.differences]
            parts = [
                f"{len(codes)} specs compared, {codes.count(1)} with losses, {codes.count(3)} inconclusive"
            ]
        else:
            parts = []
        if self.left_out:
            parts.append(f"{counted(len(self.left_out), 'change')} not compared")
        limits = summarise_limits(warning for diff in self.differences for warning in diff.warnings)
        if self.exit_code == 0 and limits:
            parts.append(f"but {limits}")
        if self.exit_code == 2:
            parts.append("a spec has an error")
        return "; ".join(parts) or "no spec has changed"

    def json(self) -> str:
        """Format a single comparison as one JSON object, and any other number as an object with a list of them."""
        encoded = [difference_data(item) for item in self.differences]
        if len(encoded) == 1 and not self.left_out:
            return dump(encoded[0])
        return dump(
            {
                "schema": "quorate.differences/1",
                "exit_code": self.exit_code,
                "differences": encoded,
                "left_out": self.left_out,
            }
        )


def _summarise_difference(diff: Difference) -> str:
    """Summarise one comparison: its regressions, or else what is uncertain or still fails."""
    properties = counted(len(diff.properties), "property")
    if diff.lost:
        return f"the new version breaks {len(diff.lost)} of {properties}: {', '.join(prop.name for prop in diff.lost)}"
    if diff.unsafe_together:
        return "a cluster that mixes both versions violates a property"
    if diff.open:
        return f"no regression was found, but {diff.open[0]}"
    failing = ", ".join(prop.name for prop in diff.still_failing)
    return f"{properties} compared, none lost" + (
        f"; violated in both versions: {failing}" if failing else ""
    )


def _collect_findings(diff: Difference) -> Iterator[Finding]:
    """Yield a comparison's findings, located at the first changed method because a reviewer looks there."""
    subject = f"{diff.old} -> {diff.new}"
    changed = next((condition.at for condition in diff.methods if condition.where != "removed"), None)
    file, line = place(changed)
    headline = difference.format_headline(diff)
    for prop in diff.properties:
        level = _level(prop)
        details = (
            difference.render_counterexample(prop, diff) if level == "error" or prop.confirmation else ""
        )
        mixed = prop.mixed is not None
        message = "fails while nodes of both versions run" if mixed else difference.describe_verdicts(prop)
        yield Finding(
            subject,
            prop.name,
            level,
            "unsafe together" if mixed else prop.outcome,
            message,
            file,
            line,
            details,
        )
    for why in diff.open:
        yield Finding(subject, "open", "warning", "inconclusive", why, file, line)
    if diff.not_lowered:
        text = f"{diff.not_lowered} {difference.NOT_COMPARED}"
        yield Finding(subject, "coroutines-run", "note", "not lowered", text, file, line)
    for warning in diff.warnings:
        yield Finding(subject, warning.code.value, "warning", "limit", warning, file, line)
    for condition in diff.unnoticed:
        at = place(condition.at)
        yield Finding(
            subject, "too small to tell", "warning", "untested", difference.describe_unnoticed(condition), *at
        )
    if not diff.properties:
        yield Finding(
            subject,
            "difference",
            "pass" if diff.exit_code == 0 else "warning",
            headline,
            headline,
            file,
            line,
        )


def _level(prop: ComparedProperty) -> Level:
    if prop.outcome in LOSSES or prop.mixed is not None:
        return "error"
    return "pass" if prop.outcome in ("kept", "gained", "added") else "warning"
