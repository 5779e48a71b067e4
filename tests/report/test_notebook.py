"""How a notebook shows each kind of result: verdicts, traces as diagrams, and a spec's text escaped."""

import re
from base64 import b64decode
from html.parser import HTMLParser
from typing import Any

import pytest
from attrs import evolve

from checker.api import check_model as check
from checker.api import simulate
from checker.frontend.display.notebook import InNotebook
from checker.report.notebook import html
from checker.tools.diff.diff import ComparisonRequest, compare_versions
from checker.tools.diff.versions import Version
from checker.tools.history.judge import check_history
from checker.tools.history.operations import Operation
from specs.transactions.two_phase_commit import TwoPhaseCommit, TwoPhaseCommitUnilateralAbort

BROKEN = check(TwoPhaseCommitUnilateralAbort(rms=2), properties=["consistency"])
HISTORY = [
    Operation(0, "write", 1, called=0, returned=1),
    Operation(1, "write", 2, called=2, returned=3),
    Operation(2, "read", result=1, called=4, returned=5),
]
VOID = {"img"}


class Tags(HTMLParser):
    """Sees that every tag is closed, and notes them."""

    def __init__(self) -> None:
        super().__init__()
        self.open: list[str] = []
        self.seen: set[str] = set()

    def handle_starttag(self, tag: str, attrs: Any) -> None:
        self.seen.add(tag)
        if tag not in VOID:
            self.open.append(tag)

    def handle_endtag(self, tag: str) -> None:
        assert self.open.pop() == tag


def read(display: InNotebook) -> tuple[str, set[str]]:
    tags = Tags()
    text = html(display)
    tags.feed(text)
    assert tags.open == []
    return text, tags.seen


def test_a_violation_shows_its_reason_and_a_diagram_of_its_trace() -> None:
    text, _ = read(BROKEN)
    assert "consistency" in text
    (image,) = re.findall(r'src="data:image/svg\+xml;base64,([^"]+)"', text)
    assert "rm_chooses_to_abort" in b64decode(image).decode()
    assert BROKEN._repr_html_() == text
    assert str(BROKEN) == "two-phase-commit-unilateral-abort: violated: consistency"


def test_a_pass_and_a_sampled_result_differ_in_colour() -> None:
    holds, sampled = read(check(TwoPhaseCommit(rms=1)))[0], read(simulate(TwoPhaseCommit(rms=1)))[0]
    assert "#24803c" in holds
    assert "#24803c" not in sampled.partition("</p>")[0]


def test_no_text_of_a_spec_is_markup() -> None:
    nasty = "<script>alert('\"&')</script>"
    prop = evolve(BROKEN.violated[0], name=nasty, doc=nasty, why=(nasty,), evidence=nasty)
    result = evolve(BROKEN, spec=nasty, properties=(prop,), warnings=(nasty,), constants=((nasty, nasty),))
    text, seen = read(result)
    assert "script" not in seen
    assert "&lt;script&gt;" in text


def test_histories_traces_and_properties_are_shown() -> None:
    outcome = check_history(HISTORY)
    assert str(outcome) == "3 operations on a register: violated: not linearizable"
    assert "data:image/svg+xml" in read(outcome)[0]
    prop = BROKEN["consistency"]
    assert prop.trace is not None
    assert str(prop.trace) == f"counterexample of {len(prop.trace.steps) - 1} steps"
    assert "data:image/svg+xml" in read(prop.trace)[0]
    assert "consistency" in read(prop)[0]


def test_a_difference_shows_both_versions_and_what_is_lost() -> None:
    old, new = (Version(cls.__name__, cls) for cls in (TwoPhaseCommit, TwoPhaseCommitUnilateralAbort))
    diff = compare_versions(old, new, ComparisonRequest(("rms=2",), ["consistency"]))
    assert str(diff).endswith("lost: consistency")
    text, seen = read(diff)
    assert {"table", "img"} <= seen
    assert text.count("consistency") > 1


def test_something_else_is_refused() -> None:
    with pytest.raises(TypeError, match="a notebook shows no int"):
        html(3)
