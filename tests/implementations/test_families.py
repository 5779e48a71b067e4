"""How the views of a family are read, and how its violations are explained."""

from __future__ import annotations

from typing import Any

import pytest

from checker.implementations.families import CommitViews
from checker.implementations.interface import freeze
from checker.implementations.raft_views import RaftViews, Server
from checker.lang.errors import CallError
from specs.consensus.raft import Role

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


def test_participants_that_decide_differently_are_named() -> None:
    family = CommitViews(NAMES, [])
    views = [None, {"vote": "yes", "decision": "abort"}, {"vote": "yes", "decision": "commit"}]
    parsed = dict(enumerate(map(family.parse, views)))
    assert family.explain_violation("ac1_one_decision", parsed, frozenset()) == [
        "n3 has committed, but n2 has aborted"
    ]
