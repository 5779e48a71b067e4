"""The report of `quorate test`."""

from __future__ import annotations

from attrs import frozen

from checker.display.escaping import escape
from checker.report.checks import Checked, CheckReport, Outcome
from checker.report.findings import WIDTH
from checker.report.text import render_lines
from checker.report.trace import wrapped
from checker.report.verdict_line import format_verdict_line


@frozen
class ImplementationReport(CheckReport):
    """The report of a check, whose last line says what was covered instead of saying that properties hold."""

    def text_of(self, outcome: Outcome, width: int = WIDTH, *, colour: bool = False) -> str:
        """Return the report. A brief one keeps the notes too, because the network and the fakes qualify a finding."""
        report = super().text_of(outcome, width, colour=colour)
        if not self.brief or not isinstance(outcome, Checked):
            return report
        notes = [
            line for note in outcome.result.notes for line in wrapped(f"note: {note}", width, 0, "yellow")
        ]
        return f"{report}\n{render_lines(notes, width=width, colour=colour)}"

    @property
    def verdict_line(self) -> str:
        """The PASS, FAIL or INCONCLUSIVE line."""
        (outcome,) = self.outcomes
        assert isinstance(outcome, Checked)
        result = outcome.result
        if result.violated:
            return super().verdict_line
        decisive = [prop for prop in result.properties if prop.verdict == result.verdict]
        evidence = "; ".join(dict.fromkeys(prop.evidence for prop in decisive))
        return escape(format_verdict_line(outcome.exit_code, evidence))
