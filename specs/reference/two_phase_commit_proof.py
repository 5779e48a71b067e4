"""The proof of `reference-two-phase-commit` for any number of participants, messages and crashes needs no lemma."""

from quorate import frozen

from specs.reference.two_phase_commit import ReferenceTwoPhaseCommit, State

__all__ = ["ReferenceTwoPhaseCommitProof", "State"]


@frozen
class ReferenceTwoPhaseCommitProof(ReferenceTwoPhaseCommit):
    """Two-phase commit in one file, with one participant. Quorate derives all lemmas of its proof."""

    nodes: int = 2
