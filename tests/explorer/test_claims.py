"""What the stage says about a trace must be true: its verdicts, and the cause that the side-by-side view names."""

from pathlib import Path

import pytest

from checker.explorer.comparison import build_counterpart, find_correct_model
from checker.explorer.simulator import Simulator
from checker.lang.errors import CallError
from checker.lang.views import Cell, Role
from checker.library.discovery import find
from checker.teaching.traces import parse_steps
from specs.consensus.pictures import draw_logs
from tests.explorer.walks import make_explorer, walk

VARIANTS = Path(__file__).parent / "specs" / "variants.py"


def compare(name, *constants):
    explorer = make_explorer(f"{VARIANTS}:{name}", *constants)
    view = explorer.look({"run": explorer.link_of_property("small")})
    return view, explorer.beside({"run": view["run"], "other": view["about"]["correct"]})


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("Uncapped", ["return Count(new)", "return Count(min(new, self.cap))"]),
        ("EagerWorkers", ["s.value = 2", "s.value = 1"]),
    ],
)
def test_the_highlighted_line_is_one_that_ran(name, expected):
    sources = compare(name)[1]["divergence"]["sources"]
    assert [line["text"] for source in sources for line in source["lines"] if line["differs"]] == expected


def test_a_constant_that_is_the_bug_is_not_copied_to_the_correct_protocol():
    view, comparison = compare("HighCap", "floor=-1")
    assert comparison["constants"] == [["cap = 2"], ["cap = 1"]]
    assert (view["verdict"]["status"], comparison["divergence"]["step"]) == ("violated", 2)
    assert [light["state"] for light in comparison["lights"]] == ["holds"]


@pytest.mark.parametrize(
    "spec",
    ["majority-vote-common-cause", "reference-failure-detector-waits-one-period"],
)
def test_a_variant_of_constants_is_compared_with_the_librarys_defaults(spec):
    (correct,) = find_correct_model(spec, find(spec)).values()
    assert build_counterpart(Simulator(find(spec)()), correct).model == correct()


@pytest.mark.parametrize(("constant", "title"), [("floor=1", "Deadlock"), ("floor=0", "Stuck")])
def test_a_self_loop_is_no_deadlock(constant, title):
    assert walk(make_explorer(f"{VARIANTS}:Capped", constant), 3)["verdict"]["title"] == title


def test_the_caption_hook_also_describes_the_steps_of_processes():
    assert compare("EagerWorkers")[0]["scene"]["caption"] == "The value is too large."
    assert walk(make_explorer(f"{VARIANTS}:Workers"), 1)["scene"]["caption"].startswith(
        ("worker ", "logger ")
    )


@pytest.mark.parametrize("text", ["worker: await step()", "worker: `await step()`"])
def test_an_await_is_typed_without_its_location(text):
    simulator = Simulator(find(f"{VARIANTS}:Workers")())
    assert simulator.follow(parse_steps(simulator, [text])).states[-1].state.value == 1


def test_an_ambiguous_label_is_refused():
    simulator = Simulator(find(f"{VARIANTS}:Twins")())
    with pytest.raises(CallError, match=r"(?s)ambiguous.*`adds\(\)` or `stays\(\)`"):
        parse_steps(simulator, ["1: acts"])


def test_no_line_is_blamed_if_a_process_differs_in_several_places():
    assert compare("RewrittenWorkers")[1]["divergence"]["sources"] == []


@pytest.mark.parametrize(
    ("committed_before", "third", "banner"),
    [(0, "x", "Committed: x"), (1, "x", "b has overwritten it"), (0, "y", "no majority has it")],
)
def test_an_overwritten_entry_is_flagged_only_if_its_commitment_is_unsafe(committed_before, third, banner):
    history = [
        {"a": ([Cell("x")], count), "b": ([Cell(second)], 0), "c": ([Cell(third)], 0)}
        for count, second in ((committed_before, "x"), (0, "y"), (1, "y"))
    ]
    assert banner in draw_logs(history, list(map(Role, "abc")), "")[-1].text
