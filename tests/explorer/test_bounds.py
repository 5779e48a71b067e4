"""Free play lifts the bounds of a cluster. Recorded traces and searches keep small ones."""

from pathlib import Path

import pytest

from checker.checking.plan.lifted_bounds import clamp
from checker.explorer.links import decode_link
from checker.lang.errors import CallError
from checker.library.discovery import find
from tests.explorer.test_free_play import TAKEOVER, isolate, run
from tests.explorer.test_search_and_compare import wait_for_search
from tests.explorer.walks import make_explorer, offered_steps, step

WATCHERS = str(Path(__file__).parent / "specs" / "watchers.py")


def play(explorer, view, steps):
    for _ in range(steps):
        view = explorer.advance({"run": view["run"]})
        assert not view.get("stopped"), view["verdict"]
    return view


def crash(explorer, view, node):
    return explorer.crash({"run": view["run"], "node": node})


def read_world(explorer, view):
    simulator, states = explorer.states(view["run"])
    return simulator.system.declaration.thaw(states[-1].state)


@pytest.mark.parametrize("spec", ["raft", "reference-raft"])
def test_raft_commits_distinct_requests_in_one_term(spec):
    explorer = make_explorer(spec, "nodes=3")
    view = play(explorer, explorer.look({}), 50)
    leader = max(read_world(explorer, view).nodes.values(), key=lambda node: node.commit_index)
    assert leader.current_term == 1
    assert len({entry.command for entry in leader.log}) == len(leader.log) >= leader.commit_index > 2
    assert make_explorer(spec, "nodes=3").look({"run": view["run"]}) == view


def test_crashes_exceed_the_type_of_their_constant():
    explorer = make_explorer(TAKEOVER, "nodes=2")
    view = explorer.look({})
    for _ in range(12):
        view = crash(explorer, crash(explorer, view, "n2"), "n2")
    assert read_world(explorer, view).crashes == 12


def test_paxos_proposes_after_every_crash():
    explorer = make_explorer("paxos-nodes")
    view = run(explorer, explorer.look({}))
    for _ in range(3):
        view = run(explorer, crash(explorer, crash(explorer, view, "a1"), "a1"))
        assert all(node.learned for node in read_world(explorer, view).nodes.values())
    assert len(next(part for part in view["picture"] if part["view"] == "grid")["columns"]) == 5


def test_a_constant_that_a_handler_reads_is_not_lifted():
    lifted = make_explorer(WATCHERS).advance({})["about"]["lifted"]
    assert ("max_alarms" in lifted, "max_missed" in lifted) == (True, False)


def test_a_constant_that_the_user_chose_stays():
    explorer = make_explorer(TAKEOVER, "crashes=1")
    view = crash(explorer, explorer.look({}), "n1")
    with pytest.raises(CallError, match="does not let n2 crash"):
        crash(explorer, view, "n2")
    view = explorer.choose({"run": view["run"], "constants": {"max_epoch": "1"}})
    assert {"max_epoch", "crashes"}.isdisjoint(explorer.advance({"run": view["run"]})["about"]["lifted"])


def test_a_bound_of_zero_is_respected():
    assert clamp(find("raft-snapshots-as-raft")(), {"crashes": 1}) == {"crashes": 0}


def test_a_featured_trace_keeps_its_bounds_until_play_continues():
    explorer = make_explorer("reference-raft")
    view = explorer.look({"trace": "raft-partition"})
    assert view["about"]["lifted"] is None
    longer = play(explorer, view, 1)
    assert longer["chart"]["rows"][:-1] == view["chart"]["rows"]
    assert {"max_term", "max_log", "requests"} <= decode_link(longer["run"]).lifted.keys()


def test_a_step_beyond_a_bound_lifts_it():
    explorer = make_explorer("raft")
    view = explorer.look({})
    for _ in range(2):
        view = explorer.look({"run": view["run"], "take": step(view, "n1", "election")})
    beyond = next(step for step in offered_steps(view) if step["bound"])
    assert explorer.look({"run": view["run"], "take": beyond["do"], "lift": True})["at"] == 3


def test_the_timer_that_is_marked_fires_next():
    explorer = make_explorer(TAKEOVER)
    view, fired = isolate(explorer, play(explorer, explorer.look({}), 3), "n1"), 0
    while not (after := explorer.advance({"run": view["run"]})).get("stopped"):
        row = after["chart"]["rows"][-1]
        if row["from"] is None:
            (timer,) = (entry for entry in view["scene"]["timers"] if entry["next"])
            assert (row["at"], row["label"]) == (timer["node"], f"{timer['text']} timeout")
            fired += 1
        view = after
    assert fired > 2


def test_a_request_is_sent_on_demand():
    explorer = make_explorer("raft")
    view = play(explorer, explorer.look({}), 12)
    assert read_world(explorer, explorer.request({"run": view["run"]})).requests == 3


def test_clients_pause_when_the_properties_are_slow(monkeypatch):
    monkeypatch.setattr("checker.explorer.scheduler.MAX_PROPERTY_S", -1)
    explorer = make_explorer("raft")
    assert read_world(explorer, run(explorer, explorer.look({}))).requests == 2


@pytest.mark.parametrize(
    ("spec", "steps", "expected"),
    [
        ("raft", 1, {"max_term": 2, "max_log": 2, "commands": 1, "crashes": 1, "max_in_flight": 2}),
        ("paxos-nodes", 1, {"max_ballot": 1, "values": 2, "requests": 2}),
        ("reference-raft", 10, {"max_term": 2, "strings": 2}),
    ],
)
def test_a_search_has_small_bounds_again(monkeypatch, spec, steps, expected):
    monkeypatch.setattr("checker.explorer.background_search.BackgroundSearch.start", lambda _: None)
    explorer = make_explorer(spec)
    explorer.hunt({"run": play(explorer, explorer.look({}), steps)["run"]})
    assert {name: getattr(explorer._hunt.model, name) for name in expected} == expected


def test_a_violation_after_free_play_has_its_decisive_step_and_comparison():
    explorer = make_explorer("paxos-nodes-forget-vote")
    view = play(explorer, explorer.look({}), 12)
    view = explorer.append({"run": view["run"], "steps": wait_for_search(explorer, view)["steps"]})
    assert (view["parted"], view["verdict"]["status"]) == (None, "violated")
    assert any(row["late"] for row in view["chart"]["rows"])
    comparison = explorer.beside({"run": view["run"], "other": "paxos-nodes", "at": 3})
    assert comparison["divergence"]["method"] == "recover"
    assert [at for at, frame in enumerate(comparison["frames"]) if frame] == [3]


def test_free_play_lets_time_pass_and_shows_the_countdowns():
    explorer = make_explorer(
        f"{Path(__file__).parents[1] / 'lang' / 'test_time.py'}:Detector", "nodes=2", "period=3", "patience=5"
    )
    view, countdowns = explorer.look({}), []
    for _ in range(5):
        countdowns += [timer["ticks"] for timer in view["scene"]["timers"] if timer["text"] == "suspect"]
        view = play(explorer, view, 1)
    assert countdowns == [5, 5, 4, 3, 2]  # the first step delivers a heartbeat, which takes no time
