"""Mistakes in `reference-zab`. Each variant changes one thing."""

from quorate import NodeId, System, frozen

from specs.reference.zab import AckEpoch, ReferenceZab, Server


class HastyServer(Server):
    def count_promise(self, m: AckEpoch, follower: NodeId) -> None:
        super().count_promise(m, follower)
        if self.phase == "synchronization":
            self.phase = "broadcast"


@frozen
class ReferenceZabBroadcastsEarly(ReferenceZab, System[HastyServer]):
    """Broken: a new leader takes requests before its initial history is committed, so it has not delivered all earlier changes."""


class SelfReliantServer(Server):
    def count_promise(self, m: AckEpoch, follower: NodeId) -> None:
        super().count_promise(AckEpoch(m.epoch, 0, ()), follower)


@frozen
class ReferenceZabSkipsDiscovery(ReferenceZab, System[SelfReliantServer]):
    """Broken: a new leader keeps its own history, although a follower has a more recent one."""

    nodes: int = 3
    crashes: int = 0
    requests: int = 1
    strings: int = 1
