"""Pre-vote and check-quorum as plain functions: granting pre-votes, learning of later terms, and stepping down."""

import pytest

from checker.lang import CancelTimer, Send, SetTimer, evolve
from specs.consensus.raft.pre_vote import (
    Connected,
    Message,
    Outset,
    PreVote,
    PreVoteReply,
    RaftPreVote,
    RaftPreVoteRaisesTerm,
)
from specs.consensus.raft.server import (
    AppendEntries,
    AppendReply,
    Command,
    Entry,
    Node,
    Role,
    Timer,
)

ONE, TWO, THREE = Node(1), Node(2), Node(3)

MODEL = RaftPreVote()
WAITING = evolve(MODEL.boot(TWO), current_term=1)
HEARING = evolve(WAITING, hears_leader=True)
LEADING = evolve(WAITING, role=Role.LEADER)


def reply(local: Connected, message: Message, model: RaftPreVote = MODEL) -> tuple[Connected, object]:
    """Deliver a message, and return the server's next state and its first effect, if any."""
    after, effects = model.receive(TWO, local, THREE, message)
    return after, next(iter(effects), None)


def test_a_server_without_a_leader_grants_a_pre_vote_and_keeps_its_state() -> None:
    """Neither its term nor its vote changes."""
    assert reply(WAITING, PreVote(2)) == (WAITING, Send(THREE, PreVoteReply(2, True)))


@pytest.mark.parametrize("local", [HEARING, LEADING], ids=["hears", "leads"])
def test_a_leader_or_a_server_that_hears_one_refuses_a_pre_vote(local: Connected) -> None:
    """The refusal carries its term, so that the sender can catch up."""
    assert reply(local, PreVote(2)) == (local, Send(THREE, PreVoteReply(1, False)))


def test_a_pre_vote_for_the_current_term_or_an_earlier_one_is_refused() -> None:
    """That term may already have a leader. The reply carries the receiver's term."""
    later = evolve(WAITING, current_term=2)
    assert reply(later, PreVote(2)) == (later, Send(THREE, PreVoteReply(2, False)))
    assert reply(later, PreVote(1)) == (later, Send(THREE, PreVoteReply(2, False)))


def test_a_pre_vote_compares_logs_as_a_vote_does() -> None:
    """A server whose log is behind would not get the votes."""
    local = evolve(WAITING, log=(Entry(1, Command(1)),))
    assert reply(local, PreVote(2))[1] == Send(THREE, PreVoteReply(1, False))
    assert reply(local, PreVote(2, 1, 1))[1] == Send(THREE, PreVoteReply(2, True))


def test_only_the_broken_variant_adopts_the_term_of_a_pre_vote() -> None:
    """The term in a pre-vote request has not started yet."""
    after, _ = reply(HEARING, PreVote(2), RaftPreVoteRaisesTerm())
    assert after.current_term == 2


def test_a_majority_of_pre_votes_starts_an_election_and_a_refusal_does_not() -> None:
    """The term increases only when the election starts."""
    candidate, effects = MODEL.timeout(TWO, WAITING, Timer.ELECTION)
    assert candidate.current_term == 1
    assert effects == (Send(ONE, PreVote(2)), Send(THREE, PreVote(2)), SetTimer(Timer.ELECTION))
    assert reply(candidate, PreVoteReply(1, False)) == (candidate, None)
    elected, _ = reply(candidate, PreVoteReply(2, True))
    assert (elected.role, elected.current_term, elected.voted_for) == (Role.CANDIDATE, 2, TWO)


def test_a_pre_vote_that_arrives_after_a_heartbeat_starts_no_election() -> None:
    """The heartbeat has ended the pre-vote round."""
    candidate, _ = MODEL.timeout(TWO, WAITING, Timer.ELECTION)
    following, _ = reply(candidate, AppendEntries(1, 0, 0, (), 0))
    assert following.hears_leader
    assert reply(following, PreVoteReply(2, True)) == (following, None)


def test_a_server_in_an_earlier_term_learns_of_the_later_one_by_a_refusal() -> None:
    """Otherwise two servers could refuse each other forever, one because of its log and one because of its term."""
    candidate, _ = MODEL.timeout(TWO, WAITING, Timer.ELECTION)
    after, _ = reply(candidate, PreVoteReply(2, False))
    assert (after.current_term, after.role) == (2, Role.FOLLOWER)


def test_an_old_leader_learns_of_the_later_term() -> None:
    """A server that has lost an election in a later term cannot follow the old leader."""
    later = evolve(WAITING, current_term=2)
    assert reply(later, AppendEntries(1, 0, 0, (), 0)) == (later, Send(THREE, AppendReply(2, False, 0)))


def test_a_leader_that_hears_no_majority_steps_down() -> None:
    """It becomes a follower in the same term."""
    after, effects = MODEL.timeout(TWO, LEADING, Timer.ELECTION)
    assert (after.role, after.current_term) == (Role.FOLLOWER, 1)
    assert effects == (CancelTimer(Timer.HEARTBEAT), SetTimer(Timer.ELECTION))


def test_a_leader_that_hears_a_majority_stays_the_leader() -> None:
    """The next check needs fresh replies."""
    answered, _ = reply(LEADING, AppendReply(1, False, 0))
    after, effects = MODEL.timeout(TWO, answered, Timer.ELECTION)
    assert (after.role, effects) == (Role.LEADER, (SetTimer(Timer.ELECTION),))
    assert MODEL.timeout(TWO, after, Timer.ELECTION)[0].role is Role.FOLLOWER


def test_a_pre_vote_request_does_not_count_towards_check_quorum() -> None:
    """A server that requests a pre-vote is not hearing the leader."""
    receiver, _ = reply(LEADING, PreVote(2))
    assert MODEL.timeout(TWO, receiver, Timer.ELECTION)[0].role is Role.FOLLOWER


def test_a_single_server_elects_itself_and_stays_the_leader() -> None:
    single_node = RaftPreVote(nodes=1)
    leader, _ = single_node.timeout(ONE, single_node.boot(ONE), Timer.ELECTION)
    assert leader.role is Role.LEADER
    assert single_node.timeout(ONE, leader, Timer.ELECTION)[0].role is Role.LEADER


def test_deposing_a_leader_that_is_heard_violates_stickiness() -> None:
    """The property no longer applies once a server that heard the leader has timed out."""
    w = MODEL.boots(frozenset(), Outset(leader=ONE, outside=THREE))
    assert MODEL.leader_stickiness(w)
    follower = evolve(MODEL.follower(w.nodes[ONE]), current_term=2)
    deposed = evolve(w, nodes=w.nodes.set(ONE, follower))
    assert not MODEL.leader_stickiness(deposed)
    assert not MODEL.no_disruptive_term_increase(deposed)
    for patient in ({ONE}, {TWO, THREE}):
        impatient = evolve(deposed, history=evolve(w.history, patient=frozenset(patient)))
        assert MODEL.leader_stickiness(impatient)
