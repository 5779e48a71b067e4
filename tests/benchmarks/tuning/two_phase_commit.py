"""Two-phase commit with participants that can crash. The coordinator aborts after a refusal or a crash.

Written anew; the benchmark is `two_phase_commit` in the suites of DuoAI (Yao et al., OSDI 2022)
and endive (Schultz et al., FMCAD 2022).
"""

from typing import Literal

from quorate import Model, Shared, Size, Sort, action, always, each, frozen, sometimes


class Participant(Sort):
    """The identity of a participant."""


Outcome = Literal["pending", "commit", "abort"]


class State(Shared):
    vote: dict[Participant, Literal["none", "yes", "no"]] = each("none")
    outcome: dict[Participant, Outcome] = each("pending")
    crashed: set[Participant] = set()
    ready: set[Participant] = set()  # the yes votes that the coordinator has received
    decision: Outcome = "pending"


@frozen
class TwoPhaseCommit(Model[State]):
    participants: Size[Participant] = 3

    @action
    def participant_votes(self, s: State, p: Participant, vote: Literal["yes", "no"]) -> None:
        if p not in s.crashed and s.vote[p] == "none" and s.outcome[p] == "pending":
            s.vote[p] = vote
            if vote == "no":
                s.outcome[p] = "abort"

    @action
    def participant_crashes(self, s: State, p: Participant) -> None:
        s.crashed.add(p)

    @action
    def coordinator_polls(self, s: State, p: Participant) -> None:
        if s.decision == "pending":
            if p in s.crashed or s.vote[p] == "no":
                s.decision = "abort"
            elif s.vote[p] == "yes":
                s.ready.add(p)

    @action
    def coordinator_commits(self, s: State) -> None:
        if s.decision == "pending" and len(s.ready) == self.participants:
            s.decision = "commit"

    @action
    def participant_learns(self, s: State, p: Participant) -> None:
        if p not in s.crashed and s.decision != "pending":
            s.outcome[p] = s.decision

    @always
    def agreement(self, s: State) -> bool:
        return not ("commit" in s.outcome.values() and "abort" in s.outcome.values())

    @always
    def commit_validity(self, s: State) -> bool:
        return "commit" not in s.outcome.values() or all(vote == "yes" for vote in s.vote.values())

    @always
    def abort_validity(self, s: State) -> bool:
        return "abort" not in s.outcome.values() or "no" in s.vote.values() or len(s.crashed) > 0

    @sometimes
    def all_commit(self, s: State) -> bool:
        return all(outcome == "commit" for outcome in s.outcome.values())

    @sometimes
    def prepared_participant_aborts(self, s: State) -> bool:
        return any(s.vote[p] == "yes" and s.outcome[p] == "abort" for p in s.vote)
