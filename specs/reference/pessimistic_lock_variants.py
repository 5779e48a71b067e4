"""Mistakes in `reference-pessimistic-lock`. Each variant changes one thing."""

from quorate import NodeId, System, frozen

from specs.reference.pessimistic_lock import (
    Client,
    Grant,
    LockServer,
    ReferencePessimisticLock,
    Storage,
    Write,
    Written,
)


class UnfencedStorage(Storage):
    def write(self, m: Write, client: NodeId) -> None:
        self.value = m.value
        self.send(client, Written(m.token, m.value))


@frozen
class ReferencePessimisticLockWithoutFencing(
    ReferencePessimisticLock, System[LockServer | UnfencedStorage | Client]
):
    """Broken: the storage ignores tokens, so a delayed write undoes those of later holders."""

    crashes: int = 0
    requests: int = 3
    max_token: int = 3


class LateClient(Client):
    def enter(self, m: Grant) -> None:
        super().enter(m)
        if m.token == self.token:
            self.set_timer("expire", self.lease)


@frozen
class ReferencePessimisticLockTimesFromGrant(
    ReferencePessimisticLock, System[LockServer | Storage | LateClient]
):
    """Broken: a client counts its lease from the arrival of the grant, which may have been delayed."""

    crashes: int = 0
