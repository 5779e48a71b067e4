"""JUnit reports are accepted by Jenkins' xUnit plugin, and display well in GitLab and in GitHub's viewers.

`ELEMENTS` summarises what the plugin's schema, junit-10.xsd, allows for the elements that we write.
"""

import re
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest
from attrs import evolve

from checker.api import check_model as check
from checker.api import prove_model as prove
from checker.library.discovery import find
from checker.report import junit
from checker.result.result import Result
from specs.transactions.two_phase_commit import TwoPhaseCommit, TwoPhaseCommitUnilateralAbort

SPECS = Path(__file__).parents[1] / "cli" / "specs"
COUNTS = {"name", "tests", "failures", "errors", "time"}
SAYS = ({"type", "message"}, set(), set())
ELEMENTS: dict[str, tuple[set[str], set[str], set[str]]] = {
    "testsuites": (COUNTS, set(), {"testsuite"}),
    "testsuite": (COUNTS | {"skipped", "file"}, COUNTS - {"time"}, {"testcase", "system-out"}),
    "testcase": (
        {"name", "classname", "time"},
        {"name"},
        {"failure", "error", "skipped", "system-out"},
    ),
    "failure": SAYS,
    "error": SAYS,
    "skipped": SAYS,
    "system-out": (set(), set(), set()),
}
"""For each element: its allowed attributes, its required attributes, and its allowed children."""


def refusals(element: ET.Element) -> list[str]:
    """Return the schema violations that the plugin would reject."""
    may, must, within = ELEMENTS[element.tag]
    problems = [f"{element.tag} has {name}" for name in sorted(set(element.attrib) - may)]
    problems += [f"{element.tag} lacks {name}" for name in sorted(must - set(element.attrib))]
    problems += [f"{element.tag} holds {inner.tag}" for inner in element if inner.tag not in within]
    if "time" in element.attrib and re.fullmatch(r"\d+(\.\d+)?", element.attrib["time"]) is None:
        problems.append(f"{element.tag} took {element.attrib['time']}")
    return problems + [refusal for inner in element for refusal in refusals(inner)]


def suites_of(result: Result, exit_code: int | None = None) -> ET.Element:
    """Render a result as JUnit and parse it."""
    return ET.fromstring(junit.render(result, exit_code).encode())


def counter(**constants: object) -> Result:
    """Check the counter with these constants on the Python engine."""
    return check(find(f"{SPECS / 'counter.py'}")(**constants), engine="python")


@pytest.fixture(scope="module")
def results() -> dict[str, Result]:
    """One result of each kind."""
    small = TwoPhaseCommit(rms=2)
    return {
        "holds": check(small),
        "violated": check(TwoPhaseCommitUnilateralAbort()),
        "cut off": check(small, max_states=9, temporal=False),
        "no property": check(small, properties=[], deadlock=False),
        "no property, cut off": check(small, properties=[], deadlock=False, max_states=9),
        "proved": prove(small, properties=["consistency"], deadlock=False),
        "refuted": prove(TwoPhaseCommitUnilateralAbort(rms=2), properties=["consistency"]),
    }


@pytest.mark.parametrize("exit_code", [None, 3])
def test_the_plugin_of_jenkins_accepts_every_report(
    results: dict[str, Result], exit_code: int | None
) -> None:
    """A single unknown attribute makes the plugin reject the whole file."""
    refused = {kind: refusals(suites_of(result, exit_code)) for kind, result in results.items()}
    assert refused == {kind: [] for kind in results}


def test_one_violation_is_one_failure_and_nothing_else_is_red() -> None:
    """Properties that the violation left undecided are marked as skipped, with the reason."""
    suites = suites_of(counter(jump=5))
    cases = {str(case.get("name")).partition(" ")[0]: case for case in suites.iter("testcase")}
    become = {name: [part.tag for part in case] for name, case in cases.items()}
    assert become == {
        "stays_below": ["failure"],
        "only_grows": ["skipped"],
        "reaches_limit": ["skipped"],
        "deadlock_freedom": ["skipped"],
    }
    (suite,) = suites
    assert [suite.get(name) for name in ("failures", "errors", "skipped")] == ["1", "0", "3"]
    text = str(cases["only_grows"][0].text)
    assert text.startswith("not settled; unknown: a violation ended the search\n")
    assert "--keep-going" in text


def test_without_a_violation_an_undecided_property_is_an_error() -> None:
    """A build must not pass while a property is undecided."""
    suites = suites_of(check(TwoPhaseCommit(rms=2), max_states=9, temporal=False))
    assert int(suites.attrib["errors"]) > 0
    assert not list(suites.iter("skipped"))


def test_the_reason_is_in_the_text_too(results: dict[str, Result]) -> None:
    """GitLab shows the text of an element and never its message."""
    for result in results.values():
        for tag in ("failure", "error", "skipped"):
            for element in suites_of(result).iter(tag):
                assert str(element.text).startswith(element.attrib["message"])


def test_two_instances_of_one_spec_are_two_tests() -> None:
    """GitLab merges tests with the same name and class, and drops all but one."""

    def named(result: Result) -> set[tuple[str | None, str | None]]:
        return {(case.get("classname"), case.get("name")) for case in suites_of(result).iter("testcase")}

    two, three = (named(check(TwoPhaseCommit(rms=rms), temporal=False)) for rms in (2, 3))
    assert ("two-phase-commit", "consistency (rms=2)") in two
    assert not two & three


def test_a_failure_says_where_its_property_is_defined(monkeypatch: pytest.MonkeyPatch) -> None:
    """The path is relative to the root of the checkout, so that viewers can link to it."""
    monkeypatch.chdir(SPECS.parent)
    (suite,) = suites_of(counter(jump=5))
    assert suite.get("file") == "specs/counter.py"
    (failure,) = suite.iter("failure")
    line = 1 + (SPECS / "counter.py").read_text().splitlines().index(
        "    def stays_below(self, s: State) -> bool:"
    )
    assert f" specs/counter.py:{line}\n" in str(failure.text)


def test_any_text_is_valid_xml() -> None:
    """The text has control characters, lone surrogates, a CDATA terminator, markup and other alphabets."""
    wild = "a\x00\x1b[31m\x85\ud800\ufffe ]]> <b> & \" ' é → 状態 𝛌"
    plain = "a??[31m??? ]]> <b> & \" ' é → 状態 𝛌"
    result = counter(jump=5)
    broken = tuple(
        evolve(prop, doc=wild, why=(wild,), evidence=wild, hints=(wild,)) for prop in result.properties
    )
    text = junit.render(
        evolve(result, spec=wild, constants=(("name", wild),), properties=broken, warnings=(wild,))
    )
    assert text.isascii()
    suites = ET.fromstring(text.encode())
    (failure,) = suites.iter("failure")
    assert failure.get("message") == f"violated: {plain}"
    assert str(failure.text).count(plain) >= 4
    assert next(suites.iter("testcase")).get("classname") == plain
