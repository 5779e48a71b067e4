"""The data that the page gets about a trace: steps, properties, and links, including links that no longer fit."""

from typing import Any

import pytest

from checker.explorer.links import LinkedTrace, decode_link, encode_link
from checker.lang.errors import CallError
from checker.library.discovery import library
from tests.explorer.walks import LETTERS, make_explorer, offered_steps, possible, step, walk

LENGTHS = {LETTERS: 20} | {entry.id: 5 if entry.variant_of else 20 for entry in library()[0]}
"""A variant inherits nearly all steps from a protocol that takes a long walk."""


@pytest.mark.parametrize("spec", LENGTHS)
def test_every_spec_can_be_played_and_its_link_gives_the_same_trace(spec: str) -> None:
    """The link is opened in a new explorer, which has no other information."""
    view = walk(make_explorer(spec), LENGTHS[spec])
    again = make_explorer(spec).look({"run": view["run"]})
    assert again == view
    assert again["parted"] is None
    assert again["lights"]


def test_a_step_extends_the_trace_and_a_step_from_an_earlier_state_branches() -> None:
    """The steps after that state are discarded."""
    explorer = make_explorer("two-phase-commit")
    view = walk(explorer, 5)
    assert [view["at"], len(view["chart"]["rows"])] == [5, 6]
    back = explorer.look({"run": view["run"], "at": 2})
    assert len(back["chart"]["rows"]) == 6
    other = explorer.look({"run": view["run"], "at": 2, "take": possible(back)[0]["do"]})
    assert [other["at"], len(other["chart"]["rows"])] == [3, 4]


def test_a_violation_is_indicated_from_its_step_on_and_explained() -> None:
    explorer = make_explorer(LETTERS)
    view = explorer.look({})
    for reader in ("r1", "r2"):
        view = explorer.look({"run": view["run"], "take": step(view, f"<b>r</b>{reader[1:]}", "reads")})
    lights = {light["name"]: (light["state"], light["since"]) for light in view["lights"]}
    assert lights == {"somebody_is_calm": ("violated", 2), "somebody_is_cross": ("reached", 1)}
    explanation = explorer.why({"run": view["run"], "property": "somebody_is_calm"})
    assert "False since step 2" in explanation["said"]
    assert any("s.mood[r] is Mood.CALM" in line for line in explanation["lines"])
    before = explorer.look({"run": view["run"], "at": 1})
    assert (
        next(light for light in before["lights"] if light["name"] == "somebody_is_calm")["state"] == "holds"
    )
    assert view["chart"]["rows"][2]["broken"] == ["somebody_is_calm"]


def test_a_step_beyond_a_bound_is_listed_with_the_bound_and_cannot_be_taken() -> None:
    """The limit on terms is a bound of the model, not a guard of the protocol."""
    explorer = make_explorer("raft", "max_term=1")
    view = explorer.look({})
    view = explorer.look({"run": view["run"], "take": step(view, "n1", "election")})
    beyond = next(step for step in offered_steps(view) if step["bound"])
    assert "max_term" in beyond["bound"]
    with pytest.raises(CallError, match="not possible"):
        explorer.look({"run": "", "take": beyond["do"], "anew": True})
    refused = explorer.look({"run": view["run"], "take": beyond["do"]})
    assert refused["at"] == view["at"]
    assert "max_term" in refused["parted"]["why"][0]


def test_a_disabled_step_is_reported_with_its_guard() -> None:
    explorer = make_explorer(LETTERS)
    view = explorer.look({})
    view = explorer.look({"run": view["run"], "take": step(view, "<b>r</b>1", "reads")})
    steps_by_reason = {
        entry["why"]: entry["steps"] for entry in explorer.refused({"run": view["run"]})["forbidden"]
    }
    assert steps_by_reason == {
        "`s.mood[reader] is Mood.CROSS` is true": ["reads(<b>r</b>1)"],
        "`s.mood[reader] is Mood.CROSS` is false": ["forgives(<b>r</b>2)"],
    }


def test_a_link_opens_with_other_constants_as_far_as_it_fits() -> None:
    """With more nodes all steps replay. With fewer, the page says which step is impossible."""
    view = make_explorer("two-phase-commit").look({})
    explorer = make_explorer("two-phase-commit")
    for rm in ("rm1", "rm3"):
        view = explorer.look({"run": view["run"], "take": step(view, rm, "prepares")})
    larger = make_explorer("two-phase-commit", "rms=4").look({"run": view["run"]})
    assert [larger["at"], larger["parted"]] == [2, None]
    fewer = make_explorer("two-phase-commit", "rms=2").look({"run": view["run"]})
    assert [fewer["at"], fewer["parted"]["step"]] == [1, 2]
    assert "rm3" in fewer["parted"]["why"][0]
    chosen = explorer.choose({"run": view["run"], "constants": {"rms": "2"}})
    assert chosen["parted"] == fewer["parted"]
    assert decode_link(chosen["run"]).constants == {"rms": "2"}


@pytest.mark.parametrize(
    ("taken", "explanation"),
    [
        (["nothing_like_it", {}], "no such action"),
        (["rm_prepares", {}], "its parameters are: rm"),
        (["rm_prepares", {"rm": "n9"}], "not a member"),
        (["rm_prepares", {"rm": 5}], "not JSON for"),
    ],
)
def test_an_impossible_step_ends_the_trace_with_the_reason(taken: Any, explanation: str) -> None:
    explorer = make_explorer("two-phase-commit")
    view = explorer.look({"run": explorer.look({})["run"], "take": taken})
    assert view["parted"]["step"] == 1
    assert explanation in " ".join(view["parted"]["why"])


def test_a_link_of_another_spec_opens_at_the_initial_state() -> None:
    link = make_explorer("paxos").look({})["run"]
    view = make_explorer("raft").look({"run": link})
    assert view["at"] == 0
    assert view["parted"]["step"] == 0


def test_several_initial_states_are_offered() -> None:
    explorer = make_explorer("reference-two-phase-commit")
    view = explorer.look({})
    assert len(view["starts"]) > 1
    other = explorer.look({"run": view["run"], "take": view["starts"][1]["do"], "anew": True})
    assert other["at"] == 0
    assert other["run"] != view["run"]


def test_an_invalid_constant_is_a_call_error() -> None:
    with pytest.raises(CallError):
        make_explorer("raft").look({"run": encode_link(LinkedTrace(constants={"nodes": "many"}))})
