"""The report of `quorate test`."""

from __future__ import annotations

from attrs import frozen

from checker.display.escaping import escape
from checker.report.checks import Checked, CheckReport
from checker.report.verdict_line import format_verdict_line


@frozen
class ImplementationReport(CheckReport):
    """The report of a check, whose last line says what was covered instead of saying that properties hold."""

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
