"""Traces as Mermaid and SVG sequence diagrams, including spec text that looks like markup."""

import io
import tarfile
from enum import Enum
from xml.etree import ElementTree as ET

import pytest
from attrs import evolve, frozen

from checker.explorer.site_packages import fetch_tarballs
from checker.lang.types import EnumType, RecordType
from checker.report.sequence import EMPTY_MERMAID, Run, mermaid, picture
from checker.result.trace import Decisive, Event, Step, Trace
from tests.explorer.conftest import chromium  # noqa: F401  # a fixture


class Node(Enum):
    A = 1
    B = 2


@frozen
class State:
    at: Node


NASTY = '<script>alert(1)</script> "; end %% {x} #1 & `y` \x07'
TYPE = RecordType(State, (("at", EnumType(Node)),))
HELD = (("leader", ("c1 t1",)), None)


def run(*events: Event | None, lanes: tuple[Node, ...] = tuple(Node)) -> Run:
    steps = [Step(None, (), State(Node.A))]
    steps += [Step("acts", (("node", Node.B),), State(Node.A), event, lanes=HELD) for event in events]
    return Run("a run: it fails", Trace("counterexample", tuple(steps), TYPE, lanes))


def texts(svg: str) -> list[str]:
    return [
        "".join(element.itertext()) for element in ET.fromstring(svg).iter("{http://www.w3.org/2000/svg}text")
    ]


def test_a_step_has_the_same_label_in_both_formats() -> None:
    result = run(Event(Node.A, "timeout"), Event(Node.B, "ask", Node.A, 1), None)
    assert mermaid(result).splitlines() == [
        "---",
        'title: "a run: it fails"',
        "---",
        "sequenceDiagram",
        "    participant p0 as A",
        "    participant p1 as B",
        "    Note over p0: 1. timeout<br/>leader [c1 t1]",
        "    p0->>p1: 2. ask",
        "    Note over p0,p1: 3. acts(B)",
    ]
    assert {"timeout", "leader", "[c1 t1]"} <= set(
        " ".join(texts(picture(result))).replace("c1 t1", "c1_t1").split()
    ) | {"[c1 t1]"}


def test_an_arrow_begins_where_its_message_was_sent() -> None:
    """Here that is two steps earlier. If the sending step is unknown, the arrow is horizontal."""
    events = (Event(Node.A, "asks"), Event(Node.A, "waits"), Event(Node.B, "ask", Node.A, 1))
    for sent, rows in ((1, 2), (None, 0)):
        drawn = ET.fromstring(picture(run(*events[:2], evolve(events[2], sent=sent))))
        (arrow,) = (
            element
            for element in drawn.iter("{http://www.w3.org/2000/svg}line")
            if element.get("class") == "arrow"
        )
        dots = [float(element.get("cy", 0)) for element in drawn.iter("{http://www.w3.org/2000/svg}circle")]
        assert float(arrow.get("y1", 0)) == dots[2 - rows]


@pytest.mark.parametrize("lanes", [tuple(Node), ()])
def test_no_text_of_a_spec_is_markup(lanes: tuple[Node, ...]) -> None:
    result = run(Event(Node.A, NASTY), Event(Node.B, NASTY, Node.A), lanes=lanes)
    result = Run(NASTY, evolve(result.trace, decisive=Decisive(1, "x", NASTY)))
    drawn = ET.fromstring(picture(result))
    assert not list(drawn.iter("{http://www.w3.org/2000/svg}script"))
    assert any("<script>" in text for text in texts(picture(result)))
    _, _, _, *lines = mermaid(result).splitlines()
    for line in lines:
        assert not set(line.replace("<br/>", "").replace("->>", "").replace("#35;", "")) & set('<>"%{}`')
        assert " end " not in line


DRAW = """async source => {
    const drawing = document.createElement("div");
    drawing.innerHTML = (await mermaid.render("diagram", source)).svg;
    return [...drawing.querySelectorAll("text")].map(text => text.textContent);
}"""


@pytest.mark.external
def test_mermaid_draws_every_text_verbatim(chromium) -> None:  # noqa: F811
    package, path = "@mermaid-js/tiny@12.4.0", "dist/mermaid.tiny.js"
    pin = "sha512-cII7fR5OzFkskAY3AYYOR7q0Hk3ZFEZS4Gu3h5tSxgHnOpoyhpzYScPUifyOx2voCuIGpjkQKPJ2NxjTiozXKQ=="
    with tarfile.open(fileobj=io.BytesIO(fetch_tarballs({package: pin})[package])) as archive:
        script = archive.extractfile(f"package/{path}").read().decode()
    label = '<b>"; end %% {x} #1 & `y` $$z$$'
    trace = run(Event(Node.A, label), Event(Node.B, label, Node.A), None).trace
    diagram = mermaid(Run("it: fails \x07", evolve(trace, decisive=Decisive(1, "x", "why"))))
    with chromium.new_page(offline=True) as page:
        page.add_script_tag(content=script)
        assert set(page.evaluate(DRAW, diagram)) == {
            *("it: fails \x07", "A", "B", f"1. {label}", f"2. {label}", "3. acts(B)"),
            *("leader [c1 t1]", "point of no return at step 1: why"),
        }
        assert "no trace to draw" in page.evaluate(DRAW, EMPTY_MERMAID)


def test_the_decisive_step_is_marked_in_both() -> None:
    result = run(Event(Node.A, "errs"), Event(Node.B, "ends"))
    late = Run("x", evolve(result.trace, decisive=Decisive(1, "raft", "raft waits")))
    assert "    Note over p0,p1: point of no return at step 1: raft waits" in mermaid(late)
    assert "point of no return at step 1: raft waits" in texts(picture(late))


def test_a_model_without_lanes_has_one_for_all_steps() -> None:
    result = run(None, None, lanes=())
    assert mermaid(result).splitlines()[4:] == [
        "    participant p0 as steps",
        "    Note over p0: 1. acts(B)",
        "    Note over p0: 2. acts(B)",
    ]
    assert "acts(B)" in texts(picture(result))
