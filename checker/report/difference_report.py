"""The report of `quorate diff`: one comparison, or one for each spec that has changed."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from attrs import frozen

from checker.lang.errors import counted
from checker.report import difference
from checker.report.as_json import dump
from checker.report.difference_data import difference_data
from checker.report.findings import WIDTH, Finding, Level, Report, place
from checker.report.verdict_line import format_verdict_line
from checker.result.difference import LOSSES, ComparedProperty, Difference


@frozen
class DifferenceReport(Report):
    """What became of each spec."""

    differences: tuple[Difference, ...]
    left_out: tuple[str, ...] = ()
    """What could not be compared, and why."""

    @property
    def exit_code(self) -> int:
        """1 if something is lost, else 3 if something is open, else 0."""
        codes = {one.exit_code for one in self.differences} | ({3} if self.left_out else set())
        return next((code for code in (1, 3) if code in codes), 0)

    @property
    def findings(self) -> Sequence[Finding]:
        """What is lost, what is open, and what both versions keep."""
        missing = [Finding(one, "not compared", "warning", "not compared", one) for one in self.left_out]
        return [*(finding for one in self.differences for finding in _findings(one)), *missing]

    def text(self, width: int = WIDTH, *, colour: bool = False) -> str:
        """The comparisons one below the other."""
        parts = [difference.render(one, width=width, colour=colour) for one in self.differences]
        if self.left_out:
            parts.append("".join(f"not compared: {one}\n" for one in self.left_out))
        return "\n".join([*parts, format_verdict_line(self.exit_code, self._summarise()) + "\n"])

    def _summarise(self) -> str:
        """Return the evidence for the verdict line."""
        if len(self.differences) == 1:
            parts = [_summarise_difference(self.differences[0])]
        elif self.differences:
            codes = [one.exit_code for one in self.differences]
            parts = [
                f"{len(codes)} specs compared, {codes.count(1)} with losses, {codes.count(3)} inconclusive"
            ]
        else:
            parts = []
        if self.left_out:
            parts.append(f"{counted(len(self.left_out), 'change')} not compared")
        if self.exit_code == 2:
            parts.append("a spec has an error")
        return "; ".join(parts) or "no spec has changed"

    def json(self) -> str:
        """One comparison as an object; several in a list."""
        found = [difference_data(one) for one in self.differences]
        if len(found) == 1 and not self.left_out:
            return dump(found[0])
        return dump(
            {
                "schema": "quorate.differences/1",
                "exit_code": self.exit_code,
                "differences": found,
                "left_out": self.left_out,
            }
        )


def _summarise_difference(found: Difference) -> str:
    """Summarise one comparison: what is lost, or else what is uncertain or still fails."""
    properties = counted(len(found.properties), "property")
    if found.lost:
        return f"the new version breaks {len(found.lost)} of {properties}: {', '.join(prop.name for prop in found.lost)}"
    if found.unsafe_together:
        return "a cluster that mixes both versions violates a property"
    if found.open:
        return f"no loss was found, but {found.open[0]}"
    failing = ", ".join(prop.name for prop in found.still_failing)
    return f"{properties} compared, none lost" + (
        f"; violated in both versions: {failing}" if failing else ""
    )


def _findings(found: Difference) -> Iterator[Finding]:
    """A finding stands at the first method that the change touches: that is where a reviewer looks."""
    subject = f"{found.old} -> {found.new}"
    changed = next((one.at for one in found.methods if one.where != "removed"), None)
    file, line = place(changed)
    said = difference.verdict(found)
    for prop in found.properties:
        level = _level(prop)
        details = difference.render_run(prop, found) if level == "error" else ""
        mixed = prop.mixed is not None
        message = "fails while nodes of both versions run" if mixed else difference.words_of(prop)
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
    for why in found.open:
        yield Finding(subject, "open", "warning", "inconclusive", why, file, line)
    for one in found.unnoticed:
        at = place(one.at)
        yield Finding(subject, "too small to tell", "warning", "untested", difference.unnoticed(one), *at)
    if not found.properties:
        yield Finding(
            subject, "difference", "pass" if found.exit_code == 0 else "warning", said, said, file, line
        )


def _level(prop: ComparedProperty) -> Level:
    if prop.outcome in LOSSES or prop.mixed is not None:
        return "error"
    return "pass" if prop.outcome in ("kept", "gained", "added") else "warning"
