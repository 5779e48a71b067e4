"""Mistakes in `reference-two-phase-commit`. Each variant changes one field or one method of a role."""

from quorate import System, frozen

from specs.reference.two_phase_commit import (
    Coordinator,
    Decision,
    Participant,
    ReferenceTwoPhaseCommit,
    Transaction,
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
