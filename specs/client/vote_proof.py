"""The lemmas that prove `vote` for a given number of runs, of which a minority may be faulty."""

from quorate import frozen, lemma

from specs.client.vote_model import Outcome, Run, State, VoteClient

CALL, REPLY = "voter.vote_next_result", "voter.vote_next_result_returns"


def is_voting(s: State) -> bool:
    """True until the vote has ended."""
    return s.waits_at(CALL) or s.waits_at(REPLY)


def counted(s: State, outcome: Outcome) -> int:
    """Return the number of votes that the voter has counted for an outcome."""
    if s.waits_at(CALL):
        return int(s.local_at(CALL, "results").count(outcome))
    return int(s.local_at(REPLY, "results").count(outcome))


def received(s: State, outcome: Outcome) -> int:
    """Like `counted`, with the reply that is on its way."""
    return counted(s, outcome) + int(s.waits_at(REPLY) and s.local_at(REPLY, "reply") == outcome)


def collected(s: State) -> int:
    """Return the number of outcomes that have left the queue."""
    return int(s.local_at(CALL, "index") - 1 if s.waits_at(CALL) else s.local_at(REPLY, "index"))


@frozen
class VoteClientProof(VoteClient):
    """`vote` outvotes a faulty minority of the runs, by induction."""

    @lemma
    def faults_are_limited(self, s: State) -> bool:
        return s.faults <= self.faulty

    @lemma
    def only_the_right_result_wins(self, s: State) -> bool:
        return not s.waits_at("voter.done") or s.accepted == "right"

    @lemma
    def no_right_result_is_lost(self, s: State) -> bool:
        ended = sum(1 for run in self.every(Run) if s.waits_at(run, "run.done"))
        return not is_voting(s) or received(s, "right") + s.results.queue.count("right") == ended - s.faults

    @lemma
    def each_outcome_has_a_run(self, s: State) -> bool:
        ended = sum(1 for run in self.every(Run) if s.waits_at(run, "run.done"))
        return not is_voting(s) or collected(s) + len(s.results.queue) <= ended

    @lemma
    def wrong_results_are_faults(self, s: State) -> bool:
        return not is_voting(s) or received(s, "wrong") + s.results.queue.count("wrong") <= s.faults

    @lemma
    def a_majority_ends_the_vote(self, s: State) -> bool:
        return not is_voting(s) or 2 * counted(s, "right") <= self.runs
