"""Mistakes in `reference-sequential-store`. Each variant changes one thing."""

from quorate import Linearizable, System, frozen

from specs.reference.sequential_store import (
    Entry,
    Get,
    Put,
    ReferenceSequentialStore,
    Replica,
    Sequencer,
    Store,
    Value,
)


class EagerReplica(Replica):
    def get(self, request: Get) -> None:
        own = self.pending.request if self.pending is not None else None
        is_own = own is not None and own.key == request.key
        self.reply(Value(own.value if own is not None and is_own else self.data.get(request.key, 0)))

    def put(self, request: Put) -> None:
        if self.pending is None:
            super().put(request)
            self.reply(Value(request.value))

    def apply(self, m: Entry) -> None:
        if m.position == self.applied and m.command == self.pending:
            self.pending = None
        super().apply(m)


@frozen
class ReferenceSequentialStoreAcknowledgesEarly(ReferenceSequentialStore, System[Sequencer | EagerReplica]):
    """Broken: a write is acknowledged before it is ordered, so two clients can each miss the other's write."""

    crashes: int = 0
    requests: int = 4
    strings: int = 2
    largest_int: int = 1


class ForgetfulReplica(Replica):
    data: dict[str, int] = {}
    applied: int = 0


@frozen
class ReferenceSequentialStoreServesWhileRecovering(
    ReferenceSequentialStore, System[Sequencer | ForgetfulReplica]
):
    """Broken: a replica rebuilds its data from the log after a crash, and answers reads meanwhile."""


@frozen
class ReferenceSequentialStoreClaimsLinearizable(ReferenceSequentialStore):
    """Broken: the store is taken for linearizable, but a read can miss a write that another replica has acknowledged."""

    linearizable = Linearizable(Store)
