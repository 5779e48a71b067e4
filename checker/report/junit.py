"""Writes JUnit XML that Jenkins' xUnit plugin, GitLab and GitHub's report viewers accept.

Each property and each checked lemma is a test case, and a violation is a failure. If nothing is violated, an
undecided property is an error, because a build must not pass without a verdict. If something is violated, the
build fails anyway, so undecided properties are skipped, with the reason. Warnings about a pass become the
output of the passing test, which Jenkins shows and GitLab does not.

The xUnit plugin rejects unknown attributes, so `testcase` has no `file` and `testsuites` has no `skipped`.
GitLab does not show `message`, so each element's text starts with it.
"""

import re
from collections.abc import Sequence
from pathlib import Path
from xml.etree import ElementTree as ET

from checker.frontend.display.show import show
from checker.lang.errors import Location
from checker.report.behaviour import size_of
from checker.report.caveats import list_caveats_with_coverage
from checker.report.errors import shorten
from checker.report.proof import failure_lines
from checker.report.text import WIDTH, render_lines, render_trace
from checker.result.proof import InductionFailure
from checker.result.result import Evidence, PropertyResult, Result

STRICT = "no_reservations"
"""The name of the extra test case that fails when a gap, --strict or --strict-bounds rejects a pass."""

_NOT_XML = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f\ud800-\udfff\ufffe\uffff]")


def render(result: Result, exit_code: int | None = None) -> str:
    """Format a result as JUnit XML. The text is pure ASCII, so it survives any re-encoding.

    `exit_code` is the exit code of the process. If options make it stricter than the verdicts, an extra test
    case reports the error, so that CI shows a failed test by name.
    """
    return serialise_suites([suite(result, exit_code)])


def suite(result: Result, exit_code: int | None = None) -> ET.Element:
    """Create the test suite for one result."""
    cases = [_build_property_case(result, prop) for prop in result.properties]
    cases = cases or [_build_exploration_case(result)]
    if exit_code not in (None, result.exit_code) or (result.gaps and result.has_passed):
        cases.append(_build_strict_case(result))
    element = build_suite(result.spec + format_constants(result), cases, f"{result.seconds:.3f}")
    element.attrib.update(_build_file_attribute(result))
    failed = {failure.conjunct for failure in _failures(result)}
    if others := _format_induction_failures(result, failed - {prop.name for prop in result.properties}):
        add_output(element, others)
    return element


def format_constants(result: Result) -> str:
    """Format the constants as a suffix for names, so that two instances of a spec are distinct tests."""
    values = ", ".join(f"{name}={show(value)}" for name, value in result.constants)
    return f" ({values})" if values else ""


def _build_file_attribute(result: Result) -> dict[str, str]:
    """Return the suite's `file` attribute, if the spec is below the current folder, as in a checkout."""
    at = dict(result.places).get("")
    name = "" if at is None else shorten(at.file)
    return {"file": clean(Path(name).as_posix())} if name and not Path(name).is_absolute() else {}


def _build_empty_case(result: Result, name: str, time: str = "0") -> ET.Element:
    return build_case(result.spec, name + format_constants(result), time)


def _build_property_case(result: Result, prop: PropertyResult) -> ET.Element:
    case = _build_empty_case(result, prop.name, _format_time(result, prop))
    message = f"{prop.verdict}: {prop.evidence}" if prop.evidence else str(prop.verdict)
    if prop.verdict.evidence is Evidence.VIOLATED:
        add_problem(case, "failure", "violated", message, _format_violation(result, prop))
    elif prop.holds:
        add_output(case, "\n".join([message, *_list_caveats(result)]))
    elif result.violated:
        details = _format_induction_failures(result, {prop.name}) or _explain_undecided(result)
        add_problem(case, "skipped", "inconclusive", f"not settled; {message}", details)
    else:
        details = _format_induction_failures(result, {prop.name}) + "\n".join(_list_caveats(result))
        add_problem(case, "error", "inconclusive", message, details)
    return case


def _explain_undecided(result: Result) -> str:
    """Explain that a property is undecided because another one was violated, and how to continue."""
    names = ", ".join(item.name for item in result.violated)
    option = "--skip-property NAME" if result.of_real_nodes else "--keep-going"
    details = f" {option} looks for further violations." if result.mode == "check" else ""
    return f"This is not a pass: {names} ended the run before this was known.{details}"


def _build_strict_case(result: Result) -> ET.Element:
    """Create the failing test case for a pass whose warnings are treated as errors."""
    case = _build_empty_case(result, STRICT)
    message = "every property holds, but with the following caveats"
    add_problem(case, "error", "inconclusive", message, "\n".join(_list_caveats(result)))
    return case


def _list_caveats(result: Result) -> list[str]:
    return [f"{label}: {text}" for label, text in list_caveats_with_coverage(result)]


def _format_time(result: Result, prop: PropertyResult) -> str:
    """Return the solver time for one conjunct of a proof. A search has no time per property."""
    if result.proof is None:
        return "0"
    return f"{sum(each.seconds for each in result.proof.obligations if each.conjunct == prop.name):.3f}"


def _failures(result: Result) -> tuple[InductionFailure, ...]:
    return () if result.proof is None else result.proof.failures


def _format_induction_failures(result: Result, conjuncts: set[str]) -> str:
    """Format the counterexamples to induction of the given conjuncts."""
    lines = [
        each
        for failure in _failures(result)
        if failure.conjunct in conjuncts
        for each in failure_lines(failure, WIDTH)
    ]
    return render_lines(lines) if lines else ""


def _build_exploration_case(result: Result) -> ET.Element:
    """Create the only test case of a run that checked no property."""
    case = _build_empty_case(result, "exploration")
    if not result.holds:
        message = f"{result.verdict}: {result.stopped or 'no property was checked'}"
        add_problem(case, "error", "inconclusive", message, "\n".join(_list_caveats(result)))
    add_output(case, "\n".join(_list_caveats(result)))
    return case


def _format_violation(result: Result, prop: PropertyResult) -> str:
    """Format a violation with its model, location, reason and trace, since CI viewers show little else about
    a failure.
    """
    places = dict(result.places)
    at = places.get(prop.name) or places.get("")
    heading = f"{prop.name} of {result.spec}{format_constants(result)}{_format_location(at)}"
    why = "\n".join(prop.why)
    trace = (
        ""
        if prop.trace is None
        else render_trace(prop.trace, title=f"{prop.trace.kind} {size_of(prop.trace)}")
    )
    hints = "\n".join(f"hint: {hint}" for hint in prop.hints)
    return "\n\n".join(part for part in (heading, prop.doc, why, trace, hints) if part)


def _format_location(at: Location | None) -> str:
    return "" if at is None else f", {Path(shorten(at.file)).as_posix()}:{at.line}"


# -- XML elements, also used for the findings of other commands --


def build_case(classname: str, name: str, time: str = "0") -> ET.Element:
    """Create a test case, which passes unless `add_problem` is called on it."""
    return ET.Element("testcase", {"classname": clean(classname), "name": clean(name), "time": time})


def add_problem(case: ET.Element, tag: str, kind: str, message: str, text: str = "") -> None:
    """Add a `failure`, `error` or `skipped` element. Its text repeats the message, since viewers show only one of them."""
    element = ET.SubElement(case, tag, {"type": kind, "message": clean(message)})
    element.text = clean(f"{message}\n{text}".rstrip())


def add_output(parent: ET.Element, text: str) -> None:
    """Add standard output to a test case or a suite."""
    ET.SubElement(parent, "system-out").text = clean(text)


def build_suite(name: str, cases: Sequence[ET.Element], time: str = "0") -> ET.Element:
    """Create a suite that contains and counts the test cases."""
    counts = {
        attribute: str(sum(case.find(tag) is not None for case in cases))
        for attribute, tag in (("failures", "failure"), ("errors", "error"), ("skipped", "skipped"))
    }
    element = ET.Element("testsuite", {"name": clean(name), "tests": str(len(cases)), **counts, "time": time})
    element.extend(cases)
    return element


def serialise_suites(suites: Sequence[ET.Element]) -> str:
    """Serialise test suites as one XML document, with totals."""
    totals = {
        name: str(sum(int(item.get(name, "0")) for item in suites))
        for name in ("tests", "failures", "errors")
    }
    time = f"{sum(float(item.get('time', '0')) for item in suites):.3f}"
    root = ET.Element("testsuites", {"name": "quorate", **totals, "time": time})
    root.extend(suites)
    ET.indent(root)
    text = ET.tostring(root, encoding="us-ascii", xml_declaration=False).decode("ascii")
    return f'<?xml version="1.0" encoding="UTF-8"?>\n{text}\n'


def clean(text: str) -> str:
    """Replace the characters that XML forbids or discourages."""
    return _NOT_XML.sub("?", text)
