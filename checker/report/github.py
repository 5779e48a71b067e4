"""Findings as workflow commands of GitHub Actions, which shows them beside the source lines of a pull request.

`::error file=specs/lock.py,line=12,title=...::...` on a line of its own, in whatever a step prints.  Only errors and warnings
become annotations: GitHub shows at most ten of each for a step.  The format is that of
https://docs.github.com/en/actions/reference/workflows-and-actions/workflow-commands
"""

from __future__ import annotations

from collections.abc import Iterable

from checker.lang.escaping import escape
from checker.report.findings import Finding


def render(findings: Iterable[Finding]) -> str:
    """A line for each error and warning; nothing where there is none."""
    return "".join(f"{_command(one)}\n" for one in findings if one.level in ("error", "warning"))


def _command(finding: Finding) -> str:
    properties = {"file": finding.file, "line": finding.line, "title": f"{finding.subject}: {finding.title}"}
    given = ",".join(f"{name}={_property(str(value))}" for name, value in properties.items() if value)
    message = f"{finding.message}\n\n{finding.details}" if finding.details else finding.message
    return f"::{finding.level} {given}::{_data(message.rstrip())}"


def _data(text: str) -> str:
    """A message, in which a line break would end the command."""
    return escape(text.replace("%", "%25").replace("\r", "%0D").replace("\n", "%0A"))


def _property(text: str) -> str:
    """A value, which a colon or a comma would end."""
    return _data(text).replace(":", "%3A").replace(",", "%2C")
