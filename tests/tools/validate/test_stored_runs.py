"""The runs that ship with the specs list only actions. Each must still replay and reach its intended outcome."""

import json
from pathlib import Path

import pytest
from attrs import evolve

from checker.checking.decisive import decisive_step
from checker.engine.declare import declare
from checker.frontend.declared import Declaration
from checker.lang.errors import CallError
from checker.library.constants import instantiate_recorded
from checker.library.discovery import find, is_broken
from checker.tools.replay.recorded import RecordedTrace, parse, read_trace
from checker.tools.replay.replay import replay

ROOT = Path(__file__).resolve().parents[3]
RUNS = sorted((ROOT / "specs" / "runs").glob("*.run.json"))
FIGURE_8 = ROOT / "specs" / "runs" / "raft-figure-8.run.json"


def load_run(file: Path, spec: str | None = None) -> tuple[Declaration, RecordedTrace]:
    """Load a stored run and its model, or another spec with the same constants."""
    recorded = read_trace(parse(file.read_text()))
    return declare(instantiate_recorded(find(spec or recorded.spec), recorded.constants, ())), recorded


@pytest.mark.parametrize("file", RUNS, ids=lambda file: file.name)
def test_a_stored_run_still_reaches_its_outcome(file: Path) -> None:
    """A broken variant's run ends in a violation. A correct protocol's run ends where its `sometimes` holds."""
    model, recorded = load_run(file)
    result = replay(model, recorded)
    assert result.divergence is None, result.divergence
    ends = str(not is_broken(type(model.model))).lower()
    phrases = ("in the last state", "for the last step")
    assert result.conclusion in [(f"`{recorded.property}` is {ends} {index}",) for index in phrases]


def test_figure_8_shows_that_a_committed_entry_is_overwritten() -> None:
    """The leader of term 3 commits an entry of term 1, and the leader of term 4 overwrites it."""
    model, recorded = load_run(FIGURE_8)
    behaviour = replay(model, recorded).behaviour
    committed = [
        [[entry.term for entry in server.log[: server.commit_index]] for server in move.state.nodes.values()]
        for move in behaviour
    ]
    assert (committed[17], committed[-1]) == ([[1], [], []], [[1], [], [2, 4]])
    decisive = decisive_step(model, behaviour, "state_machine_safety")
    assert decisive is not None
    assert (decisive.step, decisive.protocol) == (17, "reference-raft")


def test_raft_takes_the_same_steps_and_never_commits_the_old_entry() -> None:
    model, recorded = load_run(FIGURE_8, "reference-raft")
    result = replay(model, recorded)
    assert result.conclusion == ("`state_machine_safety` is true in the last state",)
    assert [server.commit_index for server in result.behaviour[-1].state.nodes.values()] == [0, 0, 2]


def test_a_run_without_an_initial_state_starts_in_the_only_one() -> None:
    model, recorded = load_run(FIGURE_8)
    first, *others = recorded.steps
    assert replay(model, evolve(recorded, steps=({"action": None}, *others))).divergence is None
    cluster = declare(find("paxos-nodes")())
    with pytest.raises(CallError) as caught:
        replay(cluster, evolve(recorded, steps=({"action": None},)))
    assert caught.value.problem.code == "replay/no-trace"
    assert "state" in first


def test_a_run_does_not_leave_the_bounds_of_the_spec() -> None:
    """The run records no states, so only the bounds check can notice."""
    model, recorded = load_run(FIGURE_8)
    small = declare(instantiate_recorded(type(model.model), recorded.constants, ("max_term=1",)))
    result = replay(small, recorded)
    assert result.divergence is not None
    assert result.divergence.step == 5
    assert "would leave the bounds of a type" in result.divergence.what


def test_a_trace_has_states_and_a_run_has_actions() -> None:
    """A step with neither is refused, and so is a trace with missing states."""
    data = json.loads(FIGURE_8.read_text())
    with pytest.raises(CallError, match="not an object with an action and a state"):
        read_trace({**data, "schema": "quorate.trace/1"})
    with pytest.raises(CallError, match=r"steps\[1\]. has neither an action nor a state"):
        read_trace({**data, "steps": [data["steps"][0], {"action": None}]})


def test_a_step_that_the_spec_does_not_take_ends_the_replay() -> None:
    model, recorded = load_run(FIGURE_8)
    result = replay(model, evolve(recorded, steps=(recorded.steps[0], *recorded.steps[2:])))
    assert result.divergence is not None
    assert (result.divergence.step, result.divergence.refused) == (1, True)
