"""Mistakes in `reference-three-phase-commit`. Each variant changes one thing."""

from quorate import System, frozen

from specs.reference.three_phase_commit import Decision, ReferenceThreePhaseCommit, Site


class LoneSite(Site):
    def recover(self) -> None:
        if self.prepared is not None:
            self.decide(Decision(self.prepared, commit=self.last_attempt[1]))


@frozen
class ReferenceThreePhaseCommitDecidesOnTimeout(ReferenceThreePhaseCommit, System[LoneSite]):
    """Broken: as in the textbooks, a site that times out commits if it has a pre-commit, and otherwise aborts."""


class HastySite(Site):
    def attempt(self, transaction: int, *, commit: bool) -> None:
        if commit:
            super().attempt(transaction, commit=commit)
        else:
            self.decide(Decision(transaction, commit=False))


@frozen
class ReferenceThreePhaseCommitSkipsPreAbort(ReferenceThreePhaseCommit, System[HastySite]):
    """Broken: a new coordinator aborts at once, so the next one can still find a pre-commit and finish it."""


class WaitingSite(Site):
    def recover(self) -> None:
        if self.asked is not None:  # only the first coordinator acts on a timeout
            super().recover()


@frozen
class ReferenceThreePhaseCommitWithoutRecovery(ReferenceThreePhaseCommit, System[WaitingSite]):
    """Broken: no site takes over from a coordinator that has crashed, so the others block in spite of the third phase."""

    lossy: bool = False
    duplicating: bool = False
