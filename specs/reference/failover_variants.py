"""Mistakes in `reference-failover`. Each variant changes one thing."""

from quorate import NodeId, System, frozen

from specs.reference.failover import Count, Increment, Read, ReferenceFailover, Server, ViewServer


class LocalReader(Server):
    def serve(self, request: Read | Increment) -> None:
        if isinstance(request, Increment):
            super().serve(request)
        elif self.view.primary == self.me and self.pending is None:
            self.reply(Count(self.count))


@frozen
class ReferenceFailoverReadsLocally(ReferenceFailover, System[ViewServer | LocalReader]):
    """Broken: a primary answers reads alone, so one that has been replaced returns an old value."""

    crashes: int = 0


class EagerViewServer(ViewServer):
    def change_view(self, primary: NodeId, backup: NodeId | None) -> None:
        super().change_view(primary, backup)
        self.is_backup_ready = True


@frozen
class ReferenceFailoverPromotesTooEarly(ReferenceFailover, System[EagerViewServer | Server]):
    """Broken: a new backup can be promoted before it has received the state."""


class AsynchronousServer(Server):
    def forward(self) -> None:
        super().forward()
        self.answer()


@frozen
class ReferenceFailoverAsynchronous(ReferenceFailover, System[ViewServer | AsynchronousServer]):
    """Broken: the primary answers before the backup has stored a write, so a failover loses it."""

    crashes: int = 0
    requests: int = 1
