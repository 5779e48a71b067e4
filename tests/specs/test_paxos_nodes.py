"""Paxos as a node protocol: the conditions for progress, the handlers, and when a value counts as chosen."""

from checker.api import check_model as check
from checker.lang import Formula, Map, Send, SetTimer, all_of, evolve, frozen
from checker.result.result import Evidence
from specs.consensus.consensus import Acceptor, Value, Vote
from specs.consensus.paxos import OneA, OneB, TwoA, TwoB
from specs.consensus.paxos_node import Accept, Accepted, Prepare, Promise, Timer
from specs.consensus.paxos_nodes import (
    History,
    Ownership,
    PaxosNodes,
    PaxosNodesForgetPromise,
    PaxosNodesReliable,
    State,
)

MODEL = PaxosNodes()
ONE, TWO, THREE = Acceptor(1), Acceptor(2), Acceptor(3)
V1, V2 = Value(1), Value(2)
FRESH = evolve(MODEL.boot(ONE), mine=frozenset({0, 1}))
ASKING, ASKED = MODEL.request(ONE, FRESH, V1) or (FRESH, ())


@frozen
class MessagesGetLost(PaxosNodesReliable):
    """Without the assumption that messages arrive."""

    def messages_arrive(self) -> Formula[State]:
        return all_of()


def with_history(*sent: OneA | OneB | TwoA | TwoB) -> State:
    """Return the initial state, with these messages in its history."""
    owner = Map({0: ONE, 1: TWO})
    return evolve(MODEL.boots(frozenset(), Ownership(owner)), history=History(msgs=frozenset(sent)))


# -- conditions for progress ----------------------------------------------------------------------


def test_with_reliable_delivery_a_value_is_chosen_and_learned() -> None:
    """With two nodes, no loss and no crash, there is no fair lasso."""
    result = check(PaxosNodesReliable(acceptors=2, max_in_flight=3, requests=1), engine="python")
    for name in ("a_value_is_eventually_chosen", "a_value_is_eventually_learned"):
        assert result[name].verdict.evidence is Evidence.WITHIN_BOUNDS


def test_without_fair_delivery_no_value_need_be_chosen() -> None:
    """The counterexample stutters with a message in flight."""
    model = MessagesGetLost(acceptors=2, max_in_flight=2, requests=1)
    result = check(model, engine="python", properties=["a_value_is_eventually_chosen"])
    (violated,) = result.violated
    assert violated.trace is not None
    assert violated.trace.stops
    assert violated.trace.steps[-1].state.in_flight.total() > 0


# -- a node, as plain functions -------------------------------------------------------------------


def test_a_request_starts_the_nodes_first_ballot() -> None:
    """The node sends Prepare to all nodes, including itself, and accepts no second request."""
    assert (ASKING.tried, ASKING.wants) == (0, V1)
    assert (*(Send(n, Prepare(0)) for n in (ONE, TWO, THREE)), SetTimer(Timer.RETRY)) == ASKED
    assert MODEL.request(ONE, ASKING, V2) is None


def test_a_node_without_a_ballot_of_its_own_takes_no_request() -> None:
    """Each ballot is owned by one node."""
    assert MODEL.request(TWO, MODEL.boot(TWO), V1) is None


def test_a_promise_reports_the_last_vote_and_is_kept() -> None:
    """The acceptor then ignores a Prepare for the same ballot, and an Accept for a lower one."""
    voted, _ = MODEL.receive(TWO, MODEL.boot(TWO), ONE, Accept(0, V1))
    promised, effects = MODEL.receive(TWO, voted, THREE, Prepare(1))
    assert effects == (Send(THREE, Promise(1, Vote(0, V1))),)
    assert MODEL.receive(TWO, promised, ONE, Prepare(1)) == (promised, ())
    assert MODEL.receive(TWO, promised, ONE, Accept(0, V1)) == (promised, ())


def test_a_proposer_proposes_the_highest_vote_of_a_majority() -> None:
    """It proposes its own value only if no promise reports a vote."""
    proposer = evolve(ASKING, tried=1)
    after_one, effects = MODEL.receive(ONE, proposer, TWO, Promise(1, Vote(0, V2)))
    assert effects == ()
    _, effects = MODEL.receive(ONE, after_one, THREE, Promise(1, None))
    assert effects == tuple(Send(n, Accept(1, V2)) for n in (ONE, TWO, THREE))
    after_one, _ = MODEL.receive(ONE, proposer, TWO, Promise(1, None))
    _, effects = MODEL.receive(ONE, after_one, THREE, Promise(1, None))
    assert effects == tuple(Send(n, Accept(1, V1)) for n in (ONE, TWO, THREE))


def test_a_proposer_learns_from_a_majority_of_votes_in_its_ballot() -> None:
    """A vote in an earlier ballot does not count."""
    proposing = evolve(ASKING, tried=1, proposed=V1)
    assert MODEL.receive(ONE, proposing, TWO, Accepted(0)) == (proposing, ())
    after_one, _ = MODEL.receive(ONE, proposing, TWO, Accepted(1))
    assert after_one.learned is None
    both, _ = MODEL.receive(ONE, after_one, THREE, Accepted(1))
    assert (both.learned, both.wants) == (V1, None)


def test_a_late_promise_does_not_count_as_a_vote() -> None:
    """A reply to phase 1 that arrives during phase 2 is ignored."""
    proposing = evolve(ASKING, proposed=V1)
    assert MODEL.receive(ONE, proposing, THREE, Promise(0, None)) == (proposing, ())


def test_promised_voted_and_tried_survive_a_crash() -> None:
    """The client's request does not. The broken variant also forgets its promise."""
    busy = evolve(ASKING, promised=1, voted=Vote(0, V1))
    left = MODEL.recover(ONE, busy)
    assert (left.promised, left.voted, left.tried, left.mine) == (1, Vote(0, V1), 0, frozenset({0, 1}))
    assert (left.wants, left.heard) == (None, frozenset())
    assert PaxosNodesForgetPromise().recover(ONE, busy).promised == -1


# -- predicates over the history ------------------------------------------------------------------


def test_a_majority_in_one_ballot_chooses_a_value() -> None:
    assert MODEL.chosen(with_history(TwoB(ONE, 0, V1), TwoB(TWO, 0, V1))) == frozenset({V1})


def test_votes_of_different_ballots_or_values_choose_nothing() -> None:
    """A single vote chooses nothing either."""
    assert MODEL.chosen(with_history(TwoB(ONE, 0, V1), TwoB(TWO, 1, V1))) == frozenset()
    assert MODEL.chosen(with_history(TwoB(ONE, 0, V1), TwoB(TWO, 0, V2))) == frozenset()
    assert MODEL.chosen(with_history(TwoB(ONE, 0, V1))) == frozenset()


def test_two_majorities_for_two_values_break_agreement() -> None:
    """Two proposals in one ballot, and a vote that its acceptor has not recorded, also violate their invariants."""
    votes = [TwoB(ONE, 0, V1), TwoB(TWO, 0, V1), TwoB(TWO, 1, V2), TwoB(THREE, 1, V2)]
    assert not MODEL.agreement(with_history(*votes))
    assert not MODEL.one_proposal_per_ballot(with_history(TwoA(0, V1), TwoA(0, V2)))
    assert not MODEL.last_vote_is_highest(with_history(TwoB(ONE, 0, V1)))
