"""A node class without drawing code gets roles, logs, tallies, timers and captions from its types."""

import pytest

from checker.explorer.links import LinkedTrace, decode_link, encode_link
from checker.explorer.saved import render_saved_page
from checker.library.references import list_references
from checker.teaching.exercise import read_exercise
from checker.teaching.sheet import format_exercise
from tests.explorer.test_stage import FAULTS, wait_for_step
from tests.explorer.walks import make_explorer


def play(explorer, steps):
    views = [explorer.look({})]
    while len(views) <= steps and not views[-1].get("stopped"):
        views.append(explorer.advance({"run": views[-1]["run"]}))
    return views


def read_grid(view, index):
    grid = [element for element in view["picture"] if element["view"] == "grid"][index]
    cells = {row["heading"]["text"]: row["cells"] for row in grid["rows"]}
    return {node: dict(zip(grid["columns"], row, strict=True)) for node, row in cells.items()}


@pytest.fixture(scope="module")
def paxos():
    explorer = make_explorer("multi-paxos")
    return explorer, play(explorer, 30)


def test_roles_logs_and_tallies_come_from_the_types(paxos):
    _, views = paxos
    roles = [[(x["role"], x["tone"]) for x in view["picture"] if x["view"] == "role"] for view in views]
    assert roles[1] == [("candidate", "warn"), ("follower", "plain"), ("follower", "plain")]
    assert roles[-1][0] == ("leader", "active")
    assert read_grid(views[1], 1)["n1"]["promises"]["text"] == "●○○"
    first, second, *_ = read_grid(views[-1], 0)["n1"].values()
    assert (first["text"], second["text"], first["note"], first["color"]) == (
        "#0 a ✓",
        "#1 b ✓",
        "ballot 1",
        1,
    )


def test_only_the_entries_that_a_node_knows_to_be_final_are_ticked(paxos):
    for view in paxos[1]:
        for node, log in read_grid(view, 0).items():
            ticks = sum("✓" in cell["text"] for cell in log.values() if cell)
            assert str(ticks) == read_grid(view, 1)[node]["chosen"]["text"]


def test_a_caption_names_the_changed_fields_and_the_reply(paxos):
    captions = [view["scene"]["caption"] for view in paxos[1]]
    assert captions[2] == "n2 receives “Prepare ballot 1” from n1. It sets promised to 1."
    assert paxos[1][2]["scene"]["handler"].startswith("`promise`: ")
    assert any("It sets chosen to 1" in text and "It replies “Chosen" in text for text in captions)


def test_the_timer_that_fires_next_has_the_least_left(paxos):
    scenes = [view["scene"]["timers"] for view in paxos[1]]
    firsts = [
        min(timers, key=lambda timer: timer["left"]) for timers in scenes if any(x["next"] for x in timers)
    ]
    assert {(timer["text"], timer["next"]) for timer in firsts[-5:]} == {("heartbeat", True)}


def test_a_search_and_a_variant_start_from_a_state_with_more_ids(paxos):
    explorer, views = paxos
    request = {"run": views[16]["run"]}
    comparison = explorer.beside({**request, "other": "multi-paxos-forgets-promise"})
    assert comparison["parted"] is None
    explorer.hunt(request)
    explorer.end()


CHAIN = """
from typing import Annotated, Literal
from quorate import BaseNode, Between, MaxLen, Ordering, System, frozen, on_timer

class Link(BaseNode):
    chain: Ordering
    colour: Literal["red", "blue"] = "red"
    role: Literal["head", "tail"] | None = None
    log: Annotated[list[bool], MaxLen(2)] = []
    retries: Annotated[int, Between(0, 2)] = 0

    def start(self) -> None:
        self.set_timer("wake")

    @on_timer
    def wake(self) -> None:
        self.role, self.log, self.retries = "tail", [True], 1

@frozen
class Chain(System[Link]):
    nodes: int = 5
"""


def test_five_ordered_nodes_open_and_no_field_is_mistaken_for_a_role_or_a_cursor(tmp_path):
    (tmp_path / "chain.py").write_text(CHAIN)
    view = play(make_explorer(str(tmp_path / "chain.py")), 1)[-1]
    roles = [(element["role"], element["tone"]) for element in view["picture"] if element["view"] == "role"]
    assert roles == [("tail", "active"), *[("none", "plain")] * 4]
    assert [cell["text"] for cell in read_grid(view, 0)["n1"].values()] == ["yes"]


def test_only_a_new_trace_gets_three_nodes(tmp_path):
    def count_nodes(explorer, link=""):
        return len(explorer.look({"run": link})["state"]["cards"])

    explorer = make_explorer("multi-paxos")
    assert decode_link(explorer.look({})["run"]).constants == {"nodes": "3"}
    assert count_nodes(explorer, encode_link(LinkedTrace())) == 2
    assert count_nodes(make_explorer("multi-paxos", "nodes=2")) == 2
    (tmp_path / "own.toml").write_text(
        'kind = "reach"\nlecture = "x"\ntitle = "x"\nquestion = "x"\nspec = "multi-paxos"\ngoal = "a_follower_learns"'
    )
    sheet = format_exercise(read_exercise(tmp_path / "own.toml"), hint=False, solution=False)
    assert "explore multi-paxos -c nodes=2" in sheet


@pytest.mark.external
@pytest.mark.parametrize("spec", [reference.spec for reference in list_references()])
def test_free_play_of_a_reference_fits_on_a_projector(chromium, tmp_path, spec):
    explorer = make_explorer(spec)
    views = play(explorer, 20)
    assert not any(element.get("error") for view in views for element in view["picture"])
    (tmp_path / "page.html").write_text(render_saved_page(explorer, views[-1]["run"]))
    page = chromium.new_page(viewport={"width": 1280, "height": 720}, reduced_motion="reduce")
    page.goto((tmp_path / "page.html").as_uri())
    page.keyboard.press("Home")
    for step in range(views[-1]["at"] + 1):
        wait_for_step(page, step)
        assert page.evaluate(FAULTS, 15) == [], step
        assert page.locator(".more", has_text="in Controls").count() == 0
        page.keyboard.press("PageDown")
    page.close()


NEAREST_DOT = """() => {
  const dots = [...document.querySelectorAll(".arrows .dot")].map((dot) => [dot.cx.baseVal.value, dot.cy.baseVal.value]);
  return Math.min(...[...document.querySelectorAll(".arrows .shaft")].flatMap((shaft) => {
    const points = Array.from({ length: 200 }, (_, index) => shaft.getPointAtLength((index / 199) * shaft.getTotalLength()));
    const between = dots.filter(([, y]) => y > points[0].y + 1 && y < points.at(-1).y - 1);
    return between.flatMap(([x, y]) => points.map((point) => Math.hypot(point.x - x, point.y - y)));
  }));
}"""


@pytest.mark.external
def test_no_arrow_of_the_chart_touches_the_dot_of_another_step(chromium, tmp_path, paxos):
    explorer, views = paxos
    (tmp_path / "page.html").write_text(render_saved_page(explorer, views[-1]["run"]))
    page = chromium.new_page(viewport={"width": 1280, "height": 720}, reduced_motion="reduce")
    page.goto((tmp_path / "page.html").as_uri())
    page.keyboard.press("d")
    page.locator(".arrows .shaft").first.wait_for(state="attached")
    assert 5 < page.evaluate(NEAREST_DOT) < 30
    page.close()


UNIONS = """
from dataclasses import dataclass
from quorate import BaseNode, System, frozen, on_timer

@dataclass(frozen=True)
class Put:
    key: str

@dataclass(frozen=True)
class Delete:
    key: str

class Store(BaseNode):
    last: tuple[int, Put | Delete] = (0, Put("a"))
    counts: dict[int, int] | None = None

    def start(self) -> None:
        self.set_timer("wake")

    @on_timer
    def wake(self) -> None:
        self.last, self.counts = (0, Delete("a")), {1: 1}

@frozen
class Stores(System[Store]): ...
"""


def test_a_record_keeps_its_class_wherever_another_could_be(tmp_path):
    (tmp_path / "stores.py").write_text(UNIONS)
    caption = play(make_explorer(str(tmp_path / "stores.py")), 1)[-1]["scene"]["caption"]
    assert caption.endswith("It sets last to (0, Delete a) and sets counts to 1:1.")
