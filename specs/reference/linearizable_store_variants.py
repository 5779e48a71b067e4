"""Mistakes in `reference-linearizable-store`. Each variant changes one thing."""

from quorate import System, frozen

from specs.reference.linearizable_store import (
    Entry,
    Get,
    Put,
    ReferenceLinearizableStore,
    Replica,
    Sequencer,
    Value,
)


class LocalReader(Replica):
    def submit(self, request: Get | Put) -> None:
        if isinstance(request, Put):
            super().submit(request)
        elif self.pending is None:
            self.reply(Value(self.data.get(request.key, 0)))


@frozen
class ReferenceLinearizableStoreReadsLocally(ReferenceLinearizableStore, System[Sequencer | LocalReader]):
    """Broken: a read skips the log and can miss an acknowledged write. That is only sequentially consistent."""


class GapSkipper(Replica):
    def apply(self, m: Entry) -> None:
        self.applied = max(self.applied, m.position)
        super().apply(m)


@frozen
class ReferenceLinearizableStoreSkipsGaps(ReferenceLinearizableStore, System[Sequencer | GapSkipper]):
    """Broken: a replica applies a later entry although an earlier one has not arrived."""
