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
