"""Mistakes in `reference-versioned-counter`. Each variant changes one thing."""

from quorate import System, frozen

from specs.reference.versioned_counter import Gossip, ReferenceVersionedCounter, Replica


class MaxReplica(Replica):
    def merge(self, m: Gossip) -> None:
        for owner in self.nodes:
            if m.shards[owner].total > self.shards[owner].total:
                self.shards[owner] = m.shards[owner]


@frozen
class ReferenceVersionedCounterKeepsLargerTotal(ReferenceVersionedCounter, System[MaxReplica]):
    """Broken: the larger total wins, as in a counter that only grows, so a merge undoes a subtraction."""


class CopyingReplica(Replica):
    def merge(self, m: Gossip) -> None:
        for owner in self.peers:
            self.shards[owner] = m.shards[owner]


@frozen
class ReferenceVersionedCounterTrustsLastMessage(ReferenceVersionedCounter, System[CopyingReplica]):
    """Broken: a replica copies the shards of the others without comparing versions, so an old message erases additions."""


class SingleVersionReplica(Replica):
    def merge(self, m: Gossip) -> None:
        if sum(m.shards[n].version for n in self.nodes) > sum(self.shards[n].version for n in self.nodes):
            self.shards = dict(m.shards)


@frozen
class ReferenceVersionedCounterHasOneVersion(ReferenceVersionedCounter, System[SingleVersionReplica]):
    """Broken: one version counts all additions and the higher one wins, so a merge erases a concurrent addition."""

    nodes: int = 2
    crashes: int = 0
    requests: int = 3
    smallest_int: int = 1
