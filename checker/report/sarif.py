"""Findings as SARIF 2.1.0, the format of code scanning: https://docs.oasis-open.org/sarif/sarif/v2.1.0/

Each error, warning or note is a result, and its title the rule.  GitHub turns every result into an alert, so passes and notes
about the run are left out.  It rejects the whole file if one result has no location.
"""

import hashlib
import json
import os
from collections.abc import Sequence
from pathlib import Path
from typing import Any
from urllib.parse import quote

from checker.report.findings import Finding, find_repository

SCHEMA = "https://json.schemastore.org/sarif-2.1.0.json"
FINGERPRINT = "quorate/v1"
"""The key of our fingerprints. Change it whenever their computation changes."""


def render(findings: Sequence[Finding]) -> str:
    """Render findings as a SARIF log with one run."""
    findings = [finding for finding in findings if finding.level != "pass" and not finding.about_run]
    titles = list(dict.fromkeys(finding.title for finding in findings))
    driver = {
        "name": "Quorate",
        "rules": [{"id": title, "shortDescription": {"text": title}} for title in titles],
    }
    run = {
        "tool": {"driver": driver},
        "columnKind": "unicodeCodePoints",
        "results": [_encode_result(finding, titles.index(finding.title)) for finding in findings],
    }
    return json.dumps({"$schema": SCHEMA, "version": "2.1.0", "runs": [run]}, indent=2) + "\n"


def _encode_result(finding: Finding, rule: int) -> dict[str, Any]:
    text = f"{finding.subject}: {finding.message}"
    return {
        "ruleId": finding.title,
        "ruleIndex": rule,
        "kind": "fail",
        "level": finding.level,
        "message": {"text": _escape(f"{text}\n\n{finding.details}".rstrip())},
        "locations": [{"physicalLocation": _locate(finding)}],
        "partialFingerprints": {FINGERPRINT: _fingerprint(finding)},
    }


def _escape(text: str) -> str:
    """Escape text as section 3.11 of the standard requires: double the braces, and keep brackets from forming links."""
    return text.replace("{", "{{").replace("}", "}}").replace("](", "\\](")


def _locate(finding: Finding) -> dict[str, Any]:
    file, line = (finding.file, finding.line) if finding.file else _locate_in_project(finding.subject)
    return {"artifactLocation": {"uri": quote(os.fsencode(file))}, "region": {"startLine": line or 1}}


def _locate_in_project(subject: str) -> tuple[str, int]:
    """Choose a location for a finding that has no source in the repository, such as one about a library spec.

    This is the line of the nearest pyproject.toml that lists the spec, or else its first line.  Without that file, it is the
    repository's root folder.
    """
    root, here = find_repository(), Path.cwd()
    spec = subject.partition(" (")[0]
    for folder in (here, *here.parents):
        file = folder / "pyproject.toml"
        if folder.is_relative_to(root) and os.access(file, os.R_OK) and file.is_file():
            lines = file.read_text(encoding="utf-8", errors="replace").split("\n")
            table = next((n for n, line in enumerate(lines) if "tool.quorate" in line), len(lines))
            listed = (
                number
                for number, line in enumerate(lines[table:], table + 1)
                if f'"{spec}"' in line or f"'{spec}'" in line
            )
            return file.relative_to(root).as_posix(), next(listed, 1)
    return ".", 1


def _fingerprint(finding: Finding) -> str:
    """Return a hash that identifies a finding even if its line moves within the file."""
    identity = [finding.subject, finding.title, finding.level, finding.file or ""]
    if finding.verdict == "survives":  # surviving mutants differ only in their messages
        identity.append(finding.message)
    return hashlib.sha256("\0".join(identity).encode(errors="backslashreplace")).hexdigest()[:32]
