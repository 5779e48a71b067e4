"""Mistakes in `reference-checkpoint-recovery`. Each variant changes one thing."""

from quorate import NodeId, System, frozen

from specs.reference.checkpoint_recovery import (
    Checkpoint,
    CheckpointStore,
    Log,
    ReferenceCheckpointRecovery,
    Server,
    Truncate,
)


class TruncatingServer(Server):
    def checkpoint(self) -> None:
        super().checkpoint()
        self.multicast(self.all(Log), Truncate(self.state.position))


@frozen
class ReferenceCheckpointRecoveryTruncatesEarly(
    ReferenceCheckpointRecovery, System[Log | CheckpointStore | TruncatingServer]
):
    """Broken: the server truncates the log without waiting until its checkpoint is stored."""


class OverwritingStore(CheckpointStore):
    def save(self, m: Checkpoint, server: NodeId) -> None:
        self.latest = m
        self.multicast(self.all(Log), Truncate(m.position))


@frozen
class ReferenceCheckpointRecoveryOverwritesNewer(
    ReferenceCheckpointRecovery, System[Log | OverwritingStore | Server]
):
    """Broken: an older checkpoint replaces a newer one, for which the log has been truncated."""
