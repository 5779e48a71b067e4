"""Raft's membership changes as plain functions: which changes a leader may make, and which servers it counts."""

import pytest

from checker.lang import Map, Send, evolve
from specs.consensus.raft.membership import Configuration, RaftMembership
from specs.consensus.raft.server import AppendEntries, AppendReply, Command, Entry, Node, Role, Server, Timer
from tests.one_search import check
from tests.specs.extensions.membership import RaftWithoutMemory, RaftWithSnapshots

ONE, TWO, THREE = Node(1), Node(2), Node(3)
MODEL = RaftMembership()


def configuration(voters: set[Node], learners: set[Node] | None = None) -> Configuration:
    return Configuration(frozenset(voters), frozenset(learners or ()))


FIRST = configuration({ONE, TWO}, {THREE})


def leader(*log: tuple[int, object], commit: int, learner_has: int = 0) -> Server:
    """The first server, which leads in term 2."""
    return evolve(
        MODEL.boot(ONE),
        current_term=2,
        voted_for=ONE,
        role=Role.LEADER,
        log=tuple(Entry(term, command) for term, command in log),  # type: ignore[arg-type]  # as the layer has it
        commit_index=commit,
        match_index=Map({ONE: 0, TWO: commit, THREE: learner_has}),
    )


def test_the_latest_configuration_applies_before_it_is_committed() -> None:
    """As a result, a leader and its followers may use different configurations."""
    singleton = configuration({ONE})
    assert MODEL.configuration(leader((1, FIRST), (2, singleton), commit=1)) == singleton


def test_a_new_leader_changes_nothing_before_it_has_committed_an_entry() -> None:
    """This is the fix to single-server changes that was published in July 2015."""
    assert MODEL.changes(leader((1, FIRST), (2, Command(1)), commit=1)) == frozenset()
    assert MODEL.changes(leader((1, FIRST), (2, Command(1)), commit=2)) != frozenset()


def test_a_change_waits_until_the_previous_one_is_committed() -> None:
    """This applies even if an entry of the leader's term is committed."""
    log = (1, FIRST), (2, Command(1)), (2, configuration({ONE, TWO}))
    assert MODEL.changes(leader(*log, commit=2)) == frozenset()
    assert MODEL.changes(leader(*log, commit=3)) == {
        configuration({ONE, TWO}, {THREE}),
        configuration({ONE}),
        configuration({TWO}),
    }


@pytest.mark.parametrize(("learner_has", "may"), [(1, False), (2, True)])
def test_a_learner_votes_once_it_has_caught_up(learner_has: int, may: bool) -> None:
    """It must have every committed entry."""
    server = leader((1, FIRST), (2, Command(1)), commit=2, learner_has=learner_has)
    assert (configuration({ONE, TWO, THREE}) in MODEL.changes(server)) is may


def test_a_leader_that_is_removed_does_not_count_itself_and_steps_down() -> None:
    """It leads until the others have the entry that removes it."""
    server = leader((1, FIRST), (2, Command(1)), (2, configuration({TWO})), commit=2)
    assert MODEL.advance_commit(server).commit_index == 2
    committed, _ = MODEL.on_append_reply(ONE, server, TWO, AppendReply(2, True, 3))
    assert (committed.role, committed.commit_index) == (Role.LEADER, 3)
    after, effects = MODEL.timeout(ONE, committed, Timer.HEARTBEAT)
    assert after.role is Role.FOLLOWER
    messages = [effect.message for effect in effects if isinstance(effect, Send)]
    assert [m.leader_commit for m in messages if isinstance(m, AppendEntries)] == [3]


def test_membership_and_snapshots_keep_their_properties_together() -> None:
    """Neither layer knows about the other."""
    result = check(RaftWithSnapshots(nodes=2, max_term=1), engine="python")
    assert all(prop.holds for prop in result.properties if prop.kind not in ("sometimes", "deadlock"))
    assert result["a_configuration_is_in_a_snapshot"].holds


def test_a_snapshot_without_the_configuration_lets_a_learner_win() -> None:
    """The learner believes that it is a voter, and lacks entries that the only voter has committed."""
    result = check(RaftWithoutMemory(), properties=["committed_entries_are_safe"], engine="python")
    assert result["committed_entries_are_safe"].holds is False
