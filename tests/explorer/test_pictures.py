"""Pictures and captions: the library's along random walks, the featured traces, and hooks that users write."""

import json
import random
import re
from pathlib import Path

import pytest

from checker.api import check_model as check
from checker.explorer.captions import build_caption, label_message
from checker.explorer.explorer import Explorer
from checker.explorer.pictures import build_picture, narrate
from checker.explorer.saved import render_saved_page
from checker.explorer.simulator import Simulator
from checker.explorer.trace_conversion import steps_of_file
from checker.frontend.bounding import written_constants
from checker.frontend.equivalence.same_code import has_same_source
from checker.frontend.picture_hooks import picture_hooks
from checker.lang import Cluster, Map, Model, Size, Sort, action, always, evolve, frozen, initial, views
from checker.lang.guesses import restart_if_outgrown
from checker.lang.node_handlers import parts_of
from checker.library.constants import instantiate_recorded
from checker.library.discovery import SPECS, find, library
from checker.tools.replay.recorded import parse, read_trace
from specs.transactions.two_phase_commit import State as CommitState
from specs.transactions.two_phase_commit import TwoPhaseCommit
from tests.explorer.walks import make_explorer

RUNS = sorted(file.name.removesuffix(".run.json") for file in (SPECS / "runs").glob("*.run.json"))

REPR = re.compile(r"\w\(|\w=\w|[{}]|\b(None|True|False)\b(?! suspicion)|[a-z]_[a-z]|<\w|\bphase\d|`")
"""Traces of Python in a text: calls, keywords, braces, constants, identifiers, or the message of a failed hook."""


def texts_in(data):
    if isinstance(data, dict | list):
        return [
            text for item in (data.values() if isinstance(data, dict) else data) for text in texts_in(item)
        ]
    return [data] if isinstance(data, str) else []


def caption_of(simulator, states):
    before, after = states[-2:]
    arguments = dict(zip(after.taken[1], after.arguments, strict=True))
    return build_caption(simulator.drawing, after.taken[0], arguments, before.state, after.state)


@restart_if_outgrown
def walk(model, length, seed=0):
    """Take seeded random steps. Each action is as likely as any other, and faults are rare."""
    simulator, chance = Simulator(model), random.Random(seed)
    states = [next(simulator.starts())]
    for _ in range(length):
        choices = [c for c in simulator.choices(states[-1].state) if c.changes and not c.bound]
        names = sorted({c.taken[0] for c in choices if not c.fault or chance.random() < 0.1})
        if not names:
            break
        name = chance.choice(names)
        states.append(
            simulator.take(states[-1], chance.choice([c for c in choices if c.taken[0] == name]).taken)
        )
    return simulator, states


@restart_if_outgrown
def follow(name):
    recorded = read_trace(parse((SPECS / "runs" / f"{name}.run.json").read_text(encoding="utf-8")))
    simulator = Simulator(instantiate_recorded(find(recorded.spec), recorded.constants, ()))
    return simulator, simulator.follow(steps_of_file(simulator, recorded)).states, recorded.spec


def find_views(picture, name):
    return [view for view in picture if view["view"] == name]


def check_trace(simulator, states):
    model = simulator.drawing
    for count in range(1, len(states) + 1):
        picture = build_picture(model, states[:count])
        assert bool(picture) == bool("picture" in picture_hooks(type(model)) or parts_of(type(model)))
        texts = texts_in(json.loads(json.dumps(picture)))
        if count > 1 and ("caption" in picture_hooks(type(model)) or isinstance(model, Cluster)):
            caption = caption_of(simulator, states[:count])
            assert caption, states[count - 1].taken
            texts.append(caption)
        if isinstance(model, Cluster):
            texts += [label_message(model, packet.message) for packet in states[count - 1].state.in_flight]
        assert [text for text in texts if REPR.search(text)] == []


# -- the library --


@pytest.mark.parametrize("entry", library()[0], ids=lambda entry: entry.id)
def test_a_library_model_is_drawn_and_described_in_plain_words(entry):
    simulator, states = walk(entry.cls(), 8 if entry.broken else 20)
    assert entry.broken or entry.is_simple or build_picture(simulator.drawing, states)
    check_trace(simulator, states)


@pytest.mark.parametrize("name", RUNS)
def test_a_featured_trace_is_drawn_and_narrated_at_every_step(name):
    simulator, states, spec = follow(name)
    check_trace(simulator, states)
    explorer = make_explorer(spec)
    narration = [explorer.look({"trace": name, "at": at})["scene"]["narration"] for at in range(len(states))]
    assert narration == [
        step["caption"] for step in json.loads((SPECS / "runs" / f"{name}.run.json").read_bytes())["steps"]
    ]
    assert all(text and len(text) <= 170 for text in narration)


def test_narration_ends_where_the_trace_leaves_the_featured_one():
    simulator, states, spec = follow("paused-lock-holder")
    other = next(c.taken for c in simulator.choices(states[0].state) if c.taken != states[1].taken)
    other = simulator.take(states[0], other)
    assert narrate(spec, simulator.drawing, [states[0], other], 1) is None
    assert narrate("reference-pessimistic-lock", simulator.drawing, states, 1) is None
    assert narrate(spec, evolve(simulator.drawing, lease=3), states, 1) is None
    assert narrate(spec, simulator.drawing, states, 1) is not None


def test_figure_8_marks_the_entry_that_a_later_term_overwrites():
    simulator, states, _ = follow("raft-figure-8")
    before, after = (
        find_views(build_picture(simulator.drawing, states[:count]), "grid")[0]["rows"][1]["cells"][0]
        for count in (25, 26)
    )
    assert (before["color"], before["text"]) == (1, "#0 a")
    assert (after["color"], after["changed"]) == (2, True)


def test_a_picture_adds_a_node_and_its_messages_to_the_stage():
    explorer = make_explorer("two-phase-commit")
    view = explorer.look({"take": ["rm_prepares", {"rm": "rm2"}]})
    assert view["scene"]["messages"] == []
    view = explorer.look({"run": view["run"], "take": ["tm_receives_prepared", {"rm": "rm2"}]})
    (message,) = view["scene"]["messages"]
    roles = {role["node"]: role["role"] for role in find_views(view["picture"], "role")}
    assert (message["from"], roles[message["to"]], message["text"]) == ("rm2", "coordinator", "vote yes")


def test_a_lost_vote_is_not_described_as_a_lost_request():
    simulator = Simulator(find("two-phase-commit-sites")())
    states = [next(simulator.starts())]
    states.append(simulator.take(states[0], ("client_requests", {"node": "rm1", "command": "t1"})))
    choices = simulator.choices(states[1].state)
    loss = next(c for c in choices if c.taken[0] == "network_loses" and "VoteReq" in str(c.taken))
    states.append(simulator.take(states[1], loss.taken))
    assert caption_of(simulator, states).endswith("Its “vote yes” to rm1 is lost.")


# -- a user's hooks --


class Node(Sort, label="n"):
    """A node with a lamp."""


@frozen
class State:
    lit: Map[Node, bool]


@frozen
class Lamps(Model[State]):
    nodes: Size[Node] = 2
    limit: int = 2

    @initial
    def start(self) -> State:
        return State(Map.fill(self.every(Node), False))

    @action
    def switches(self, s: State, n: Node) -> State:
        return State(s.lit.set(n, not s.lit[n]))

    @always
    def is_within_limit(self, s: State) -> bool:
        return len([n for n in s.lit if s.lit[n]]) <= self.limit


@frozen
class DrawnLamps(Lamps):
    """Its hooks do what no action may: they name a member, read the clock and use a constant."""

    def picture(self, s: State) -> views.Picture:
        import time

        return [views.Meters({Node(1): (int(s.lit[Node(1)]), self.limit)}, title=time.strftime("%Y"))]

    def caption(self, step: views.TraceStep) -> str:
        return f"{step.arguments['n']} is switched {self.limit // 0}"


def with_picture(hook):
    return frozen(type("Drawn", (Lamps,), {"picture": hook, "__module__": __name__}))


def draw(hook, length=1):
    simulator, states = walk(with_picture(hook)(nodes=1), length)
    return build_picture(simulator.drawing, states)


def test_hooks_do_not_affect_a_check():
    plain, drawn = (check(cls(), symmetry=True) for cls in (Lamps, DrawnLamps))
    assert drawn.holds
    assert (drawn.states, drawn.notes) == (plain.states, plain.notes)
    assert drawn.states.distinct == 3
    assert written_constants(DrawnLamps) == written_constants(Lamps)
    assert has_same_source(with_picture(lambda self, s: [])(), DrawnLamps())


def test_a_grid_takes_a_map_of_the_state_and_flags_what_changed():
    ((first,), (second,)) = (draw(lambda self, s: views.Grid(s.lit), length) for length in (0, 1))
    assert "changed" not in first["rows"][0]["cells"][0]
    assert second["rows"][0]["heading"]["text"] == "n1"
    assert (second["rows"][0]["cells"][0]["text"], second["rows"][0]["cells"][0]["changed"]) == ("yes", True)


def test_a_row_may_be_keyed_by_the_columns():
    (grid,) = draw(lambda self, s: views.Grid({"lit": s.lit}, ["other", *s.lit]))
    assert [cell and cell["text"] for cell in grid["rows"][0]["cells"]] == [None, "yes"]


def test_saving_a_page_warns_of_a_failing_picture():
    warnings = []
    render_saved_page(Explorer("drawn", with_picture(lambda self, s: s.dark)), "", warnings.append)
    assert [text.partition(" (")[0] for text in warnings] == ["step 0: The spec's `picture` failed"]


def test_a_long_timeline_shows_its_end():
    def picture(self, s, trace):
        rows = {
            "lamp": ["on" if state.lit[Node(1)] else None for state in trace.states],
            "power": ["on"] * 31,
        }
        return views.Timeline(rows, [views.Arrow("power", 0, "lamp", 1), views.Arrow("power", 0, "lamp", 29)])

    (timeline,) = draw(picture, 30)
    assert (timeline["cut"], timeline["columns"]) == (True, 12)
    assert [(bar["start"], bar["end"]) for bar in timeline["rows"][1]["bars"]] == [(0, 12)]
    assert [(arrow["start"], arrow["end"]) for arrow in timeline["arrows"]] == [(0, 10)]


@pytest.mark.parametrize(
    ("hook", "message"),
    [
        (lambda self, s: s.dark, r"test_pictures.py, line \d+\): AttributeError: .*dark"),
        (lambda self, s: [s.lit], "is not a view; return a list of"),
        (lambda self, s: views.Banner("on", "red"), "unknown tone 'red'; use one of plain"),
        (
            lambda self, s: views.Timeline({"a": [1]}, [views.Arrow("a", 0, "b", 0)]),
            "not a row of the timeline",
        ),
        (lambda self: [], "TypeError"),
        (lambda self, s: views.Meters({"a": 1}), r"of Meters is 1; write \(amount, maximum\)"),
        (lambda self, s: views.Grid({"a": views.Cell(1, color="red")}), "color of a Cell is a number"),
    ],
)
def test_a_failing_picture_says_why(hook, message):
    (banner,) = draw(hook)
    assert banner["error"]
    assert re.search(message, banner["text"])


def test_the_spec_in_the_manual_is_drawn(tmp_path):
    manual = (SPECS.parent / "docs" / "pictures.md").read_text(encoding="utf-8")
    (tmp_path / "tokens.py").write_text(manual.split("```python\n")[1].split("```")[0], encoding="utf-8")
    simulator, states = walk(find(str(tmp_path / "tokens.py"))(), 3)
    check_trace(simulator, states)
    assert [view["view"] for view in build_picture(simulator.drawing, states)] == ["role", "timeline", "grid"]


def test_a_failing_caption_says_why():
    assert "`caption` raised ZeroDivisionError" in caption_of(*walk(DrawnLamps(), 1))


@frozen
class NamesTaken(TwoPhaseCommit):
    """A subclass from before the library had pictures, which uses the hooks' names for its own purposes."""

    picture: int = 1

    @action
    def caption(self, s: CommitState) -> CommitState | None:
        return evolve(s, heard=frozenset()) if self.message_label(s) else None

    def message_label(self, s: CommitState) -> bool:
        return len(s.heard) == self.picture


def test_a_subclass_may_use_the_names_for_something_else():
    model = NamesTaken(rms=1)
    assert picture_hooks(NamesTaken) == frozenset()
    assert check(model, properties=["consistency"]).holds
    simulator, states = walk(model, 1)
    assert (build_picture(simulator.drawing, states), caption_of(simulator, states)) == ([], None)


def test_a_name_that_the_protocol_reaches_through_another_is_no_hook():
    @frozen
    class Indirect(TwoPhaseCommit):
        def caption(self, s):
            return True

        def picture(self, s):
            return self.caption(s)

        def may_commit(self, s):
            return self.picture(s)

    assert picture_hooks(Indirect) == frozenset()


# -- in a browser --

PAGE = Path(__file__).resolve().parents[2] / "checker" / "explorer" / "page"


@pytest.mark.external
def test_the_page_draws_text_as_text_and_the_featured_pictures_legibly(chromium):
    page = chromium.new_page(viewport={"width": 1280, "height": 720})
    page.set_content('<div id="box" style="width: 600px; height: 400px; font-family: sans-serif"></div>')
    page.add_style_tag(path=PAGE / "pictures.css")
    modules = "".join((PAGE / name).read_text(encoding="utf-8") for name in ("dom.js", "pictures.js"))
    page.add_script_tag(content=re.sub(r"^(import .*|export )", "", modules, flags=re.MULTILINE))
    measure = """async (views) => {
        box.replaceChildren(drawPicture(views));
        await new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
        const texts = [...box.querySelectorAll("b, small, p, figcaption")], pic = box.firstChild;
        const smallest = Math.min(...texts.map((text) => parseFloat(getComputedStyle(text).fontSize)));
        return [smallest, pic.scrollWidth > pic.clientWidth || pic.scrollHeight > pic.clientHeight];
    }"""
    for name in RUNS:
        simulator, states, _ = follow(name)
        smallest, overflows = page.evaluate(measure, build_picture(simulator.drawing, states))
        assert (name, smallest >= 18, overflows) == (name, True, False)
    markup = "<img src=x><b>"
    cell = views.Cell(markup, markup, was=markup)
    parts = [
        views.Grid({markup: cell}, [markup], markup),
        views.Hub(cell, [cell], [cell]),
        views.Banner(markup),
    ]
    page.evaluate(measure, draw(lambda self, s: parts))
    assert page.locator("img").count() == 0
    assert page.locator(".pic-banner").inner_text() == markup
    page.close()
