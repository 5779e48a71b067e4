"""TEMPORARY: the two functions below move to the end of `checker.report.findings`."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import count
from xml.etree import ElementTree as ET

from checker.report import junit
from checker.report.findings import Finding


def render_junit(findings: Iterable[Finding]) -> str:
    """Format findings as JUnit XML, with one suite per subject."""
    subjects: dict[str, list[Finding]] = {}
    for finding in findings:
        subjects.setdefault(finding.subject, []).append(finding)
    return junit.joined([build_junit_suite(subject, group) for subject, group in subjects.items()])


def build_junit_suite(subject: str, findings: Sequence[Finding]) -> ET.Element:
    """Create a uniquely named test case for each finding. Notes are not tests, so they become the suite's output."""
    cases: dict[str, ET.Element] = {}
    notes = []
    for finding in findings:
        if finding.level == "note":
            notes.append(f"{finding.title}: {finding.message}")
            continue
        names = (finding.title if number == 1 else f"{finding.title} ({number})" for number in count(1))
        name = next(name for name in names if name not in cases)
        case = cases[name] = junit.build_case(finding.subject, name)
        message = f"{finding.verdict}: {finding.message}"
        if finding.level == "pass":
            junit.add_output(case, f"{message}\n{finding.details}".rstrip())
        else:
            tag = "failure" if finding.level == "error" else "error"
            junit.add_problem(case, tag, finding.level, message, finding.details)
    element = junit.build_suite(subject, list(cases.values()))
    if notes:
        junit.add_output(element, "\n".join(notes))
    return element


render, suite = render_junit, build_junit_suite  # TEMPORARY
