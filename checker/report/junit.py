"""A result as JUnit XML, in the form that Jenkins' xUnit plugin, GitLab and viewers of GitHub's accept.

One test case for each property, and for each lemma that was judged.  A violation is a failure.  Where nothing is
violated, what stays open is an error: a build must not go green on a property without a verdict.  Where something is,
the build is red already, and what stays open is skipped, with the reason: one violation is one failure.  What puts a pass in
doubt is output of the test that passes, where Jenkins shows it; GitLab shows no output of such tests.

The plugin refuses a report with an attribute too many, so `testcase` has no `file`, and `testsuites` no `skipped`.  GitLab
shows no `message`, so each text begins with what it says.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path
from xml.etree import ElementTree as ET

from checker.lang.errors import Location
from checker.lang.show import show
from checker.report.behaviour import size_of
from checker.report.errors import shorten
from checker.report.proof import failure_lines
from checker.report.reservations import reservations
from checker.report.text import WIDTH, render_lines, render_trace
from checker.result.proof import InductionFailure
from checker.result.result import Evidence, PropertyResult, Result

STRICT = "no_reservations"
"""The test case that fails where warnings, or bounds, are to end a run with an error."""

_NOT_XML = re.compile("[^\t\n\r\x20-\x7e\xa0-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")


def render(result: Result, exit_code: int | None = None) -> str:
    """A result as JUnit XML text, in ASCII, so that it is read in the same way whatever encoding it goes through.

    `exit_code` is what the process ends with.  Where options make that stricter than the verdicts are, a case of its
    own is an error, so that the failed test is shown by name.
    """
    return joined([suite(result, exit_code)])


def suite(result: Result, exit_code: int | None = None) -> ET.Element:
    """The test cases of one result."""
    cases = [_case(result, prop) for prop in result.properties] or [_exploration(result)]
    if exit_code not in (None, result.exit_code):
        cases.append(_too_strict(result))
    made = build_suite(result.spec + _constants(result), cases, f"{result.seconds:.3f}")
    made.attrib.update(_file(result))
    others = _inductions(result, {failure.conjunct for failure in _failures(result)} - _judged(result))
    if others:
        add_output(made, others)
    return made


def _constants(result: Result) -> str:
    """The constants behind a name, so that two instances of a spec are two tests."""
    values = ", ".join(f"{name}={show(value)}" for name, value in result.constants)
    return f" ({values})" if values else ""


def _file(result: Result) -> dict[str, str]:
    """The file of the spec, where it lies below the current folder, as in a checkout."""
    at = dict(result.places).get("")
    name = "" if at is None else shorten(at.file)
    return {"file": clean(Path(name).as_posix())} if name and not Path(name).is_absolute() else {}


def _blank(result: Result, name: str, time: str = "0") -> ET.Element:
    """A test case of which nothing is said yet."""
    return build_case(result.spec, name + _constants(result), time)


def _case(result: Result, prop: PropertyResult) -> ET.Element:
    case = _blank(result, prop.name, _time(result, prop))
    said = f"{prop.verdict}: {prop.evidence}" if prop.evidence else str(prop.verdict)
    if prop.verdict.evidence is Evidence.VIOLATED:
        add_problem(case, "failure", "violated", said, _story(result, prop))
    elif prop.holds:
        add_output(case, "\n".join([said, *_reservations(result)]))
    elif result.violated:
        more = _inductions(result, {prop.name}) or _go_on(result)
        add_problem(case, "skipped", "inconclusive", f"not settled; {said}", more)
    else:
        more = _inductions(result, {prop.name}) + "\n".join(_reservations(result))
        add_problem(case, "error", "inconclusive", said, more)
    return case


def _go_on(result: Result) -> str:
    """How the other properties are settled too."""
    names = ", ".join(one.name for one in result.violated)
    more = " --keep-going looks for further violations." if result.mode == "check" else ""
    return f"This is no pass: {names} ended the run before this was known.{more}"


def _too_strict(result: Result) -> ET.Element:
    """The case of a pass that is not good enough."""
    case = _blank(result, STRICT)
    message = "every property holds, and what follows puts that in doubt"
    add_problem(case, "error", "inconclusive", message, "\n".join(_reservations(result)))
    return case


def _reservations(result: Result) -> list[str]:
    return [f"{label}: {text}" for label, text in reservations(result)]


def _time(result: Result, prop: PropertyResult) -> str:
    """How long the solver took for one conjunct of a proof; a search takes its time for all together."""
    if result.proof is None:
        return "0"
    return f"{sum(each.seconds for each in result.proof.obligations if each.conjunct == prop.name):.3f}"


def _failures(result: Result) -> tuple[InductionFailure, ...]:
    return () if result.proof is None else result.proof.failures


def _judged(result: Result) -> set[str]:
    return {prop.name for prop in result.properties}


def _inductions(result: Result, conjuncts: set[str]) -> str:
    """The counterexamples to induction of some conjuncts."""
    lines = [
        each
        for failure in _failures(result)
        if failure.conjunct in conjuncts
        for each in failure_lines(failure, WIDTH)
    ]
    return render_lines(lines) if lines else ""


def _exploration(result: Result) -> ET.Element:
    """The one case of a run that looked at no property."""
    case = _blank(result, "exploration")
    if not result.holds:
        message = f"{result.verdict}: {result.stopped or 'no property was looked at'}"
        add_problem(case, "error", "inconclusive", message, "\n".join(_reservations(result)))
    add_output(case, "\n".join(_reservations(result)))
    return case


def _story(result: Result, prop: PropertyResult) -> str:
    """Why a property is violated, of which model, and where it is defined: viewers of failures show little else."""
    places = dict(result.places)
    at = places.get(prop.name) or places.get("")
    made = f"{prop.name} of {result.spec}{_constants(result)}{_defined(at)}"
    why = "\n".join(prop.why)
    trace = (
        ""
        if prop.trace is None
        else render_trace(prop.trace, title=f"{prop.trace.kind} {size_of(prop.trace)}")
    )
    hints = "\n".join(f"hint: {hint}" for hint in prop.hints)
    return "\n\n".join(part for part in (made, prop.doc, why, trace, hints) if part)


def _defined(at: Location | None) -> str:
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


def joined(suites: Sequence[ET.Element]) -> str:
    """Suites as one file, with their sums."""
    sums = {
        name: str(sum(int(one.get(name, "0")) for one in suites)) for name in ("tests", "failures", "errors")
    }
    time = f"{sum(float(one.get('time', '0')) for one in suites):.3f}"
    whole = ET.Element("testsuites", {"name": "quorate", **sums, "time": time})
    whole.extend(suites)
    ET.indent(whole)
    text = ET.tostring(whole, encoding="us-ascii", xml_declaration=False).decode("ascii")
    return f'<?xml version="1.0" encoding="UTF-8"?>\n{text}\n'


def clean(text: str) -> str:
    """Without what XML cannot hold, or only just."""
    return _NOT_XML.sub("?", text)
