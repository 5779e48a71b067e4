"""Mistakes in `reference-causal-store`. Each variant changes one thing."""

from quorate import System, always, frozen

from specs.reference.causal_store import ReferenceCausalStore, Replica, State, Update


class FifoReplica(Replica):
    def has_causes(self, m: Update) -> bool:
        return True


@frozen
class ReferenceCausalStoreOrdersOnlyBySender(ReferenceCausalStore, System[FifoReplica]):
    """Broken: updates keep only the order of their origin, so an answer can overtake its question."""


class GapSkipper(Replica):
    def deliver(self, m: Update) -> None:
        if not m.is_counted_by(self.clock) and self.has_causes(m):
            self.apply(m)


@frozen
class ReferenceCausalStoreSkipsGaps(ReferenceCausalStore, System[GapSkipper]):
    """Broken: a replica applies any update that is new, although an earlier one from the same origin is missing."""


@frozen
class ReferenceCausalStoreClaimsConvergence(ReferenceCausalStore):
    """Broken: the store is taken to converge, but replicas apply concurrent writes in different orders."""

    @always
    def strong_convergence(self, w: State) -> bool:
        """Replicas that have applied the same updates have the same data."""
        return all(a.data == b.data for a in w.nodes.values() for b in w.nodes.values() if a.clock == b.clock)
