"""The last line of every checking command's text report."""

from __future__ import annotations

VERDICTS = {0: "PASS", 1: "FAIL", 3: "INCONCLUSIVE"}
"""The verdict word for each exit code."""


def format_verdict_line(exit_code: int, evidence: str) -> str:
    """Return the verdict and its evidence on one line. An error in a spec counts as a failure."""
    return f"{VERDICTS.get(exit_code, 'FAIL')}: {' '.join(evidence.split())}"
