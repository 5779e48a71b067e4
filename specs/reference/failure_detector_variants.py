"""Mistakes in `reference-failure-detector`. Each variant changes one thing."""

from quorate import System, frozen

from specs.reference.failure_detector import Member, Monitor, ReferenceFailureDetector


class ImpatientMonitor(Monitor):
    def check(self) -> None:
        self.suspected = {n for n in self.all(Member) if self.missed[n] > 0}
        self.missed = {n: 1 for n in self.nodes}
        self.set_timer("check", self.period)


@frozen
class ReferenceFailureDetectorWaitsOnePeriod(ReferenceFailureDetector, System[ImpatientMonitor | Member]):
    """Broken: the timeout equals the period of the heartbeats, which leaves no room for a delay."""


@frozen
class ReferenceFailureDetectorOnLossyNetwork(ReferenceFailureDetector):
    """Broken: the detector is trusted on a network that loses messages, where no patience is enough."""

    lossy: bool = True
