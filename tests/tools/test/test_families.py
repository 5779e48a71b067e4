"""How the views of a family are read, and how its violations are explained."""

from itertools import product
from typing import Any

import pytest

from checker.lang.errors import CallError
from checker.tools.test.families import CommitViews, CrdtViews
from checker.tools.test.interface import Family, Manifest, Network, Timeout, freeze
from checker.tools.test.properties import Monitor
from checker.tools.test.raft_views import RaftViews, Server
from checker.tools.test.table import Row
from specs.consensus.raft import Raft, Role

NAMES = ("n1", "n2", "n3")
RAFT = RaftViews(NAMES, [freeze({"role": "follower", "term": 0, "log": [], "commit": 0})] * 3)


def parse(role: str = "follower", term: int = 0, log: Any = (), commit: int = 0) -> Server:
    return RAFT.parse(freeze({"role": role, "term": term, "log": log, "commit": commit}))


@pytest.mark.parametrize(
    ("name", "role"),
    [
        ("LEADER", Role.LEADER),
        ("Candidate", Role.CANDIDATE),
        ("precandidate", Role.FOLLOWER),
        ("pre-candidate", Role.FOLLOWER),
        ("PRE_CANDIDATE", Role.FOLLOWER),
        ("Learner", Role.FOLLOWER),
    ],
)
def test_usual_roles_are_known(name: str, role: Role) -> None:
    assert parse(name).role is role


@pytest.mark.parametrize("name", ["StateLeader", "primary", "leader2", ""])
def test_any_other_role_is_an_error(name: str) -> None:
    with pytest.raises(CallError, match="not one of leader, candidate, follower") as caught:
        parse(name)
    assert caught.value.problem.code == "test/view"


@pytest.mark.parametrize(
    ("name", "duty"),
    [
        ("leader_completeness", "leads in term 2"),
        ("committed_entries_are_safe", "could win an election"),
        ("state_machine_safety", "has committed that index"),
    ],
)
def test_the_server_that_lacks_a_committed_entry_is_named(name: str, duty: str) -> None:
    servers = {0: parse("leader", 1, [[1, "x"]], 1), 1: parse("leader", 2, [[2, "y"]], 1), 2: parse()}
    history = RAFT.remember(RAFT.begin_history(), 0, parse(), servers[0])
    assert RAFT.explain_violation(name, servers, history) == [
        f"[1, x] was committed at index 1 in term 1, but n2 lacks it and {duty}"
    ]


def test_logs_that_do_not_match_are_named() -> None:
    servers = {0: parse(log=[[1, "x"]]), 1: parse(), 2: parse(log=[[1, "y"]])}
    assert RAFT.explain_violation("log_matching", servers, RAFT.begin_history()) == [
        "n1 and n3 have an entry of term 1 at index 1, but their logs differ up to there"
    ]


def test_log_matching_of_views_is_that_of_the_spec() -> None:
    logs = [log for length in range(3) for log in product([(1, "x"), (1, "y"), (2, "x")], repeat=length)]
    servers = [parse(log=log) for log in logs]
    view = {"role": "follower", "term": 0, "commit": 0, "compacted": [1, 1]}
    servers += [RAFT.parse(freeze({**view, "log": log})) for log in logs[:4] + logs[-1:]]
    states = [RAFT.project(dict(enumerate(each)), None) for each in product(servers, repeat=3)]
    expected = [*map(Raft().log_matching, states)]
    assert set(expected) == {True, False}
    assert [*map(RAFT.spec.log_matching, states)] == expected


def test_participants_that_decide_differently_are_named() -> None:
    family = CommitViews(NAMES, [])
    views = [None, {"vote": "yes", "decision": "abort"}, {"vote": "yes", "decision": "commit"}]
    parsed = dict(enumerate(map(family.parse, views)))
    assert family.explain_violation("ac1_one_decision", parsed, frozenset()) == [
        "n3 has committed, but n2 has aborted"
    ]


def view(role="follower", term=1, log=(), commit=0, **kwargs):
    return freeze({"role": role, "term": term, "log": log, "commit": commit, **kwargs})


def list_violations(booted, *steps):
    """Return what a trace of pairs of a node and its next view violates at its end."""
    monitor = Monitor(Manifest("", Network.FIFO, (), Family.RAFT), booted)
    numbers, history = [*map(monitor.number_view, booted)], 0
    for node, after in steps:
        pair = numbers[node], monitor.number_view(after)
        history = monitor.record(history, monitor.observe(node, Timeout(""), pair, Row(0, (), ())))
        numbers[node] = pair[1]
    return monitor.find_violations((*numbers, monitor.summarise(history)))


X, Y = [1, "x"], [2, "y"]


@pytest.mark.parametrize("first", [0, 1])
def test_a_smaller_configuration_commits_alone(first):
    booted = [view(voters=[first, first + 1, first + 2])] * 3
    single_voter = (0, view("leader", 1, [X], 1, voters=[first]))
    assert list_violations(booted, single_voter) == ()
    assert list_violations([view()] * 3, single_voter) == ("committed_entries_are_safe",)
    assert list_violations(booted, single_voter, (1, view("leader", 2, voters=[first + 1]))) == (
        "leader_completeness",
    )


@pytest.mark.parametrize(
    "booted", [[view(), view("learner"), view("learner")], [view(voters=[0], learners=[1, 2])] * 3]
)
def test_learners_win_no_election(booted):
    assert (
        list_violations(booted, (0, freeze({**booted[0], "role": "leader", "log": [X], "commit": 1}))) == ()
    )


def test_learners_make_no_majority():
    booted = [view(voters=[0, 1, 2], learners=[3, 4])] * 5
    copies = [(node, freeze({**booted[0], "log": [X]})) for node in (3, 4)]
    commit = 0, freeze({**booted[0], "role": "leader", "log": [X], "commit": 1})
    assert list_violations(booted, *copies, commit) == ("committed_entries_are_safe",)


@pytest.mark.parametrize(
    ("follower", "violated"),
    [
        (view(compacted=[2, 2]), ()),
        (view(compacted=[1, 1], log=[Y], commit=2), ()),
        (view(compacted=[2, 1]), ("state_machine_safety",)),
        (view(compacted=[1, 1], log=[[1, "z"]], commit=2), ("state_machine_safety",)),
    ],
)
def test_a_snapshot_stands_for_its_entries(follower, violated):
    steps = (
        (1, view(log=[X, Y])),
        (0, view("leader", 2, [X, Y])),
        (0, view("leader", 2, [], 2, compacted=[2, 2])),
    )
    assert list_violations([view()] * 3, *steps, (2, follower)) == violated


def test_an_entry_that_is_compacted_as_it_commits_is_remembered():
    steps = (1, view(log=[X])), (0, view("leader", 1, [X])), (0, view("leader", 1, [], 1, compacted=[1, 1]))
    assert "state_machine_safety" in list_violations(
        [view()] * 3, *steps, (1, view(log=[[1, "z"]], commit=1))
    )


@pytest.mark.parametrize(
    "extra", [{"voters": [0, 3]}, {"learners": "n2"}, {"compacted": 3}, {"compacted": [1, -1]}]
)
def test_a_malformed_configuration_or_snapshot_is_an_error(extra):
    with pytest.raises(CallError, match=next(iter(extra))):
        RaftViews(NAMES, [view(voters=[0, 1, 2])] * 3).parse(view(**extra))


def test_an_older_adapter_may_use_the_key_voters_for_something_else():
    family = RaftViews(NAMES, [view(voters=[])] * 3)
    assert family.parse(view(voters=["n1"])).electorates == ()
    assert "is ignored" in family.list_notes([])[0]


def test_replicas_that_have_seen_the_same_updates_must_agree():
    family = CrdtViews(NAMES, [])
    views = [{"value": 1, "seen": [1, 2]}, {"value": True, "seen": [2, 1]}, {"value": 3, "seen": [1]}]
    parsed = dict(enumerate(map(family.parse, map(freeze, views))))
    assert family.explain_violation("", parsed, None) == [
        "n1 and n2 have seen the same updates, but their values differ"
    ]
    assert family.explain_unmet("", parsed) == "n1 has 1, n2 has true, n3 has 3"
