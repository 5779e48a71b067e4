"""Mistakes in `reference-two-phase-commit`. Each variant changes one field or one method of a role."""

from quorate import NodeId, System, always, frozen

from specs.reference.two_phase_commit import (
    Coordinator,
    Decision,
    Participant,
    ReferenceTwoPhaseCommit,
    State,
    Transaction,
    Vote,
)


class ForgetfulCoordinator(Coordinator):
    decisions: dict[Transaction, bool] = {}


@frozen
class ReferenceTwoPhaseCommitForgetsDecision(
    ReferenceTwoPhaseCommit, System[ForgetfulCoordinator | Participant]
):
    """Broken: the coordinator does not log its decisions, so a crash erases them."""


class ImpatientParticipant(Participant):
    def resend_vote(self) -> None:
        if self.prepared is not None:
            self.finish(Decision(self.prepared, commit=False))


@frozen
class ReferenceTwoPhaseCommitAbortsOnTimeout(
    ReferenceTwoPhaseCommit, System[Coordinator | ImpatientParticipant]
):
    """Broken: an uncertain participant aborts when its timer fires, although the coordinator may commit."""


class MajorityCoordinator(Coordinator):
    def count_vote(self, m: Vote, participant: NodeId) -> None:
        super().count_vote(m, participant)
        if m.transaction == self.current and self.is_majority(self.votes | {self.me}):
            self.decide(m.transaction, commit=True)


@frozen
class ReferenceTwoPhaseCommitDecidesEarly(ReferenceTwoPhaseCommit, System[MajorityCoordinator | Participant]):
    """Broken: the coordinator commits once a majority of the nodes agrees, although another may vote no."""


@frozen
class ReferenceTwoPhaseCommitClaimsNonblocking(ReferenceTwoPhaseCommit):
    """Broken: the protocol is taken for non-blocking, but uncertain participants depend on the coordinator."""

    requests: int = 1
    transactions: int = 1

    @always
    def never_blocked(self, w: State) -> bool:
        """While the coordinator is down, some participant is not uncertain, or a decision is in flight."""
        return any(isinstance(packet.message, Decision) for packet in w.in_flight) or any(
            node.prepared is None if isinstance(node, Participant) else n not in w.down
            for n, node in w.nodes.items()
        )
