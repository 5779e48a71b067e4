"""Two-phase commit: a transaction manager (TM) commits only if every resource manager (RM) is prepared.

Source: Jim Gray and Leslie Lamport, "Consensus on Transaction Commit", ACM TODS 31(1), 2006.

A message stays in the state once it is sent, so it can arrive late, twice or never. A crashed node takes no more steps.
Left out: logs, recovery and timeouts, which `two-phase-commit-sites` has.
"""

from typing import Literal

from quorate import Model, Shared, Size, Sort, action, always, each, final, frozen, sometimes


class RM(Sort):
    """A resource manager: a database that holds a part of the transaction."""


class State(Shared):
    phase: dict[RM, Literal["working", "prepared", "committed", "aborted"]] = each("working")
    voted: set[RM] = set()  # the RMs that have sent "prepared"
    heard: set[RM] = set()  # those whose message the TM has received
    decision: Literal["committed", "aborted"] | None = None  # the TM's message to all RMs


@frozen
class SimpleTwoPhaseCommit(Model[State]):
    """Two-phase commit on one page: all resource managers commit, or all abort."""

    rms: Size[RM] = 3

    @action
    def rm_prepares(self, s: State, rm: RM) -> None:
        if s.phase[rm] == "working":
            s.phase[rm] = "prepared"
            s.voted.add(rm)

    @action
    def rm_aborts(self, s: State, rm: RM) -> None:
        if s.phase[rm] == "working":
            s.phase[rm] = "aborted"

    @action
    def tm_receives_vote(self, s: State, rm: RM) -> None:
        if s.decision is None and rm in s.voted:
            s.heard.add(rm)

    @action
    def tm_commits(self, s: State) -> None:
        if s.decision is None and s.heard == self.every(RM):
            s.decision = "committed"

    @action
    def tm_aborts(self, s: State) -> None:
        if s.decision is None:
            s.decision = "aborted"

    @action
    def rm_receives_decision(self, s: State, rm: RM) -> None:
        if s.decision is not None:
            s.phase[rm] = s.decision

    @always
    def consistency(self, s: State) -> bool:
        """No RM commits while another aborts."""
        return not ("committed" in s.phase.values() and "aborted" in s.phase.values())

    @always
    def validity(self, s: State) -> bool:
        """The transaction commits only if every RM has voted for it."""
        return s.decision != "committed" or s.voted == self.every(RM)

    @always
    def stability(self, before: State, after: State) -> bool:
        """An RM that has committed or aborted never changes its mind."""
        decided = {rm for rm, phase in before.phase.items() if phase in ("committed", "aborted")}
        return all(after.phase[rm] == before.phase[rm] for rm in decided)

    @sometimes
    def rm_vetoes(self, s: State) -> bool:
        return s.decision is None and "aborted" in s.phase.values()

    @sometimes
    def all_commit(self, s: State) -> bool:
        return all(phase == "committed" for phase in s.phase.values())

    @final
    def all_decided(self, s: State) -> bool:
        return all(phase in ("committed", "aborted") for phase in s.phase.values())


@frozen
class SimpleTwoPhaseCommitTimesOut(SimpleTwoPhaseCommit):
    """Broken: a prepared RM stops waiting for the decision, and aborts."""

    @action
    def rm_times_out(self, s: State, rm: RM) -> None:
        if s.phase[rm] == "prepared":
            s.phase[rm] = "aborted"


@frozen
class SimpleTwoPhaseCommitMajority(SimpleTwoPhaseCommit):
    """Broken: the TM commits as soon as a majority is prepared."""

    def tm_commits(self, s: State) -> None:
        if s.decision is None and 2 * len(s.heard) > self.rms:
            s.decision = "committed"
