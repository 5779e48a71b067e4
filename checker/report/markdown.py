"""Findings as Markdown for the comment of a pull request: a table, and below it the details, folded.

The rules it keeps: a report is short enough for a comment on GitHub, and says what it leaves out.  Text of users is shown as it is:
it makes no markup, mentions nobody and links to no issue.
"""

from __future__ import annotations

import re
from collections.abc import Sequence

from checker.lang.errors import counted
from checker.lang.escaping import escape, escape_lines
from checker.report.findings import Finding, Level

MOST = 65_000
"""Bytes of a report.  A comment on GitHub has fewer than 65,536 characters."""

ROWS = 20_000
"""Bytes of the table, so that there is room for counterexamples."""

LONGEST = 400
"""Characters of a cell."""

MARKS: dict[Level, str] = {"error": "❌", "warning": "⚠️", "note": "ℹ️", "pass": "✅"}  # noqa: RUF001
ORDER: tuple[Level, ...] = ("error", "warning", "note", "pass")


def render(findings: Sequence[Finding]) -> str:
    """A headline with the counts, the table, and the details of each finding that has some.

    Where space is short, the worst findings come first.
    """
    ranked = sorted(findings, key=lambda one: ORDER.index(one.level))
    rows, left_out = _within([_row(one) for one in ranked], ROWS)
    parts = [f"### Quorate: {_headline(findings)}\n\n"]
    if rows:
        parts += ["| | spec | what | verdict | |\n|---|---|---|---|---|\n", *rows]
    if left_out:
        parts.append(f"\n{counted(left_out, 'row')} more did not fit into this comment.\n")
    spent = sum(len(part.encode()) for part in parts)
    folded, left_out = _within([_folded(one) for one in ranked if one.details], MOST - spent - 200)
    parts += folded
    if left_out:
        parts.append(f"\nThe details of {counted(left_out, 'finding')} did not fit into this comment.\n")
    return "".join(parts)


def _headline(findings: Sequence[Finding]) -> str:
    names: dict[Level, str] = {"error": "error", "warning": "warning"}
    said = [
        counted(number, name)
        for level, name in names.items()
        if (number := sum(one.level == level for one in findings))
    ]
    passed = sum(one.level == "pass" for one in findings)
    return ", ".join([*said, f"{passed:,} passed"])


def _within(pieces: list[str], most: int) -> tuple[list[str], int]:
    """The pieces that fit into so many bytes, and the number of the others."""
    kept = []
    for piece in pieces:
        most -= len(piece.encode())
        if most < 0:
            break
        kept.append(piece)
    return kept, len(pieces) - len(kept)


def _row(finding: Finding) -> str:
    message = finding.message
    if finding.file is not None and finding.level in ("error", "warning"):
        message += f" ({finding.file}:{finding.line})"
    cells = (finding.subject, finding.title, finding.verdict, message)
    return f"| {MARKS[finding.level]} | {' | '.join(escaped(_short(cell)) for cell in cells)} |\n"


def _short(text: str) -> str:
    return text if len(text) <= LONGEST else f"{text[: LONGEST - 1]}…"


def _folded(finding: Finding) -> str:
    """Details behind a triangle, in a block whose fence is longer than any in the text."""
    text = escape_lines(finding.details.strip("\n"))
    fence = "`" * max(3, 1 + max(map(len, re.findall("`+", text)), default=0))
    title = escaped(_short(f"{finding.subject}: {finding.title} ({finding.verdict})"))
    return f"\n<details><summary>{title}</summary>\n\n{fence}text\n{text}\n{fence}\n\n</details>\n"


def escaped(text: str) -> str:
    """Text on one line that shows as it is, within a table and within HTML.

    GitHub looks for mentions and links after it has read the entities, so a space without width stands in their way.
    """
    line = escape(" ".join(text.split()))
    special = r"[&<>|\\`*~\[\]$!]|(?<![A-Za-z0-9])_+|_+(?![A-Za-z0-9])"
    plain = re.sub(special, lambda found: "".join(f"&#{ord(one)};" for one in found[0]), line)
    return re.sub(r"(@|#|://|www\.|GH-)(?=\w)", "\\1\u200b", plain.replace("&#", "\0")).replace("\0", "&#")
