"""Raft's elections: a leader is elected, every assumption is needed, and renumbering terms preserves behaviour."""

import random
from collections.abc import Iterator

import pytest

from checker.lang import Bag, Formula, Map, all_of, evolve, frozen, temporal
from checker.result.result import Evidence, PropertyResult
from checker.result.trace import Trace
from specs.consensus.raft.elections import RaftElections, RaftElectionsDuel, RaftElectionsHurry, State
from specs.consensus.raft.server import Node, Timer, VoteReply
from tests.one_search import check

LEADER = "a_leader_is_eventually_elected"
ONE, TWO, THREE = Node(1), Node(2), Node(3)


def election_verdict(model: RaftElections) -> PropertyResult:
    """The verdict on whether a leader is elected."""
    return check(model, engine="python", properties=[LEADER])[LEADER]


def lasso(model: RaftElections, name: str = LEADER) -> Trace:
    """The fair behaviour that violates a property."""
    prop = check(model, engine="python", properties=[name])[name]
    assert prop.verdict.evidence is Evidence.VIOLATED
    assert prop.trace is not None
    assert prop.trace.loop is not None
    return prop.trace


def loop_of(trace: Trace) -> list[State]:
    """The states of a loop, each once."""
    assert trace.loop is not None
    states = [step.state for step in trace.steps[trace.loop :]]
    return states if trace.stops else states[1:]


def raises(trace: Trace) -> set[Node]:
    """Return the nodes that start an election in the loop."""
    assert trace.loop is not None
    return {
        dict(step.arguments)["node"]
        for step in trace.steps[trace.loop + 1 :]
        if step.action == "timer_fires" and dict(step.arguments)["timer"] is Timer.ELECTION
    }


def nobody_leads(model: RaftElections, states: list[State]) -> bool:
    """True if no server leads in any of these states."""
    return not any(model.somebody_leads(w) for w in states)


# -- assumptions ----------------------------------------------------------------------------------


@frozen
class VotesGetLost(RaftElections):
    """Without the assumption that requests for votes, and votes, arrive."""

    def votes_arrive(self) -> Formula[State]:
        return all_of()


@frozen
class TimersStandStill(RaftElections):
    """Without the assumption that election timers fire."""

    def election_timers_fire(self) -> Formula[State]:
        return all_of()


@frozen
class NothingIsTimely(RaftElections):
    """With the claim that no fair behaviour has the timing that is assumed."""

    @temporal
    def nothing_is_timely(self) -> Formula[State]:
        return ~all_of(self.answers_come_in_time(), self.timeouts_are_spread())


def test_a_leader_is_elected_under_the_assumptions() -> None:
    """There is no fair lasso."""
    assert election_verdict(RaftElections(max_in_flight=3)).verdict.evidence is Evidence.WITHIN_BOUNDS


def test_the_assumptions_are_satisfiable() -> None:
    """Some infinite, fair behaviour meets the timing assumptions, so the previous test is not vacuous."""
    trace = lasso(NothingIsTimely(max_in_flight=3), "nothing_is_timely")
    assert not trace.stops


def test_without_fair_delivery_the_first_election_never_ends() -> None:
    """A candidate requests votes, and then the behaviour stutters."""
    trace = lasso(VotesGetLost(max_in_flight=3))
    assert trace.stops
    assert [step.action for step in trace.steps] == [None, "timer_fires"]


def test_without_fair_timers_no_election_starts() -> None:
    """The behaviour stutters in the initial state."""
    trace = lasso(TimersStandStill(max_in_flight=3))
    assert trace.stops
    assert len(trace.steps) == 1


def test_without_timely_replies_one_candidate_starts_over_forever() -> None:
    """A single candidate raises its term, and votes of earlier terms come too late."""
    model = RaftElectionsHurry(max_in_flight=3)
    trace = lasso(model)
    assert len(raises(trace)) == 1
    assert nobody_leads(model, loop_of(trace))


def test_without_staggered_timeouts_two_candidates_duel_forever() -> None:
    """At least two candidates take turns raising the term, each before the other has its votes."""
    model = RaftElectionsDuel()
    trace = lasso(model)
    assert not trace.stops
    assert len(raises(trace)) >= 2
    assert nobody_leads(model, loop_of(trace))
    for before, step in zip(trace.steps, trace.steps[1:], strict=False):
        if step.action == "timer_fires" and dict(step.arguments)["timer"] is Timer.ELECTION:
            assert not model.is_asking(before.state, dict(step.arguments)["node"])


# -- renumbering terms ----------------------------------------------------------------------------


@frozen
class AsItIs(RaftElections):
    """Terms grow, and messages that are void lie in the network."""

    def tidied(self, w: State) -> State:
        return w

    def lowered(self, w: State) -> State:
        return w


AS_IT_IS, COUNTED_ANEW = AsItIs(), RaftElections()


def canonicalise(w: State) -> State:
    """Return the canonical state: void messages are dropped, and terms are renumbered."""
    return COUNTED_ANEW.lowered(COUNTED_ANEW.tidied(w))


def successors(model: RaftElections, w: State) -> list[State]:
    """Every state that a step leads to."""
    delivered = [model.network_delivers(w, packet) for packet in sorted(set(w.in_flight), key=repr)]
    fired = [model.timer_fires(w, n, timer) for n in (ONE, TWO, THREE) for timer in Timer]
    return [after for after in (*delivered, *fired) if after is not None]


def walks(seed: int) -> Iterator[tuple[State, State]]:
    """Yield the steps of a random walk with real term numbers, which keeps few messages in flight."""
    rng = random.Random(seed)
    w = AS_IT_IS.boots(frozenset())
    for _ in range(40):
        after = rng.choice([s for s in successors(AS_IT_IS, w) if s.in_flight.total() <= 7])
        yield w, after
        w = after


@pytest.mark.parametrize("seed", range(20))
def test_renumbering_terms_preserves_the_steps(seed: int) -> None:
    """A state and its canonical state have the same successors, up to stuttering."""
    for w, _ in walks(seed):
        canonical = canonicalise(w)
        expected = {canonicalise(after) for after in successors(AS_IT_IS, w)}
        assert set(successors(COUNTED_ANEW, canonical)) | {canonical} == expected | {canonical}


@pytest.mark.parametrize("seed", range(20))
def test_renumbering_terms_preserves_leaders_and_candidates(seed: int) -> None:
    """The property's predicates have the same values, once void replies are dropped."""
    for w, _ in walks(seed):
        canonical, tidy = canonicalise(w), COUNTED_ANEW.tidied(w)
        for n in w.nodes:
            assert COUNTED_ANEW.leads(canonical, n) == COUNTED_ANEW.leads(w, n)
            assert COUNTED_ANEW.is_asking(canonical, n) == COUNTED_ANEW.is_asking(tidy, n)


def test_a_void_message_stays_void() -> None:
    """A message that would have no effect now has none later either."""
    seen = 0
    for seed in range(20):
        for before, after in walks(seed):
            void = {p for p in before.in_flight if COUNTED_ANEW.is_void(before, p)}
            seen += len(void)
            assert all(COUNTED_ANEW.is_void(after, p) for p in void)
    assert seen > 100


def test_the_walks_exceed_the_models_highest_term() -> None:
    """Otherwise the tests above would not exercise the renumbering."""
    highest = max(w.nodes[n].current_term for seed in range(20) for w, _ in walks(seed) for n in w.nodes)
    assert highest > RaftElections().max_term


def test_a_message_of_a_term_that_all_servers_have_left_is_refused() -> None:
    """It is renumbered to term 0, and the reply carries the receiver's term."""
    start = COUNTED_ANEW.boots(frozenset())
    assert {start.nodes[n].current_term for n in start.nodes} == {1}
    campaigning = COUNTED_ANEW.timer_fires(start, ONE, Timer.ELECTION)
    assert campaigning is not None
    ahead = {TWO: 4, THREE: 3}
    nodes = Map(
        {n: evolve(s, current_term=ahead.get(n, s.current_term)) for n, s in campaigning.nodes.items()}
    )
    (stale,) = {p for p in campaigning.in_flight if p.to == TWO}
    left = COUNTED_ANEW.lowered(
        evolve(campaigning, nodes=nodes.set(ONE, evolve(nodes[ONE], current_term=3)), in_flight=Bag([stale]))
    )
    (packet,) = set(left.in_flight)
    assert (packet.message.term, left.nodes[ONE].current_term, left.nodes[TWO].current_term) == (0, 1, 2)
    refused = COUNTED_ANEW.network_delivers(left, packet)
    assert refused is not None
    assert [p.message for p in refused.in_flight] == [VoteReply(term=2, granted=False)]
