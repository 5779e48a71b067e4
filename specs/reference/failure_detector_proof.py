"""The lemma that proves `reference-failure-detector` for any number of members, messages and crashes."""

from quorate import NodeId, frozen, lemma

from specs.reference.failure_detector import Member, Monitor, ReferenceFailureDetector, State


@frozen
class ReferenceFailureDetectorProof(ReferenceFailureDetector):
    """The failure detector with the lemma of its proof."""

    def is_heard_in_time(self, w: State, n: NodeId, member: Member, to: NodeId, monitor: Monitor) -> bool:
        """True if a heartbeat, in flight or the next one, must arrive before the monitor can suspect its sender."""
        beat, check = member.ticks_left("beat"), monitor.ticks_left("check")
        if beat is None or check is None or self.max_delay is None or n not in monitor.missed:
            return False
        earliest = max(check, 0) + (self.patience - monitor.missed[n]) * self.period
        return beat + self.drift + self.max_delay < earliest or any(
            d.packet.sender == n and d.packet.to == to and d.ticks < earliest for d in w.deadlines
        )

    @lemma
    def heartbeats_arrive_in_time(self, w: State) -> bool:
        return all(
            (
                n in w.down
                or to in w.down
                or member.starts > 1
                or self.is_heard_in_time(w, n, member, to, monitor)
            )
            for n, member in w.nodes.items()
            for to, monitor in w.nodes.items()
            if isinstance(member, Member) and isinstance(monitor, Monitor)
        )
