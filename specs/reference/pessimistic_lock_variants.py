"""Mistakes in `reference-pessimistic-lock`. Each variant changes one thing."""

from quorate import NodeId, System, frozen

from specs.reference.pessimistic_lock import (
    Client,
    Grant,
    LockServer,
    ReferencePessimisticLock,
    Release,
    Storage,
    Token,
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


class HastyServer(LockServer):
    def start(self) -> None:
        self.unlock()


@frozen
class ReferencePessimisticLockGrantsAtOnce(ReferencePessimisticLock, System[HastyServer | Storage | Client]):
    """Broken: the lock server grants right after a restart, although an earlier lease may still run."""


class ForgetfulServer(LockServer):
    token: Token = 0


@frozen
class ReferencePessimisticLockForgetsTokens(
    ReferencePessimisticLock, System[ForgetfulServer | Storage | Client]
):
    """Broken: the token is not durable, so a lock server that restarts grants the same tokens again."""


class ForgetfulStorage(Storage):
    fence: Token = 0


@frozen
class ReferencePessimisticLockForgetsFence(
    ReferencePessimisticLock, System[LockServer | ForgetfulStorage | Client]
):
    """Broken: the fence is not durable, so a storage that restarts accepts the write of an earlier holder."""


class TrustingServer(LockServer):
    def release(self, m: Release) -> None:
        self.unlock()


@frozen
class ReferencePessimisticLockReleasesAnyLease(
    ReferencePessimisticLock, System[TrustingServer | Storage | Client]
):
    """Broken: a release is not checked against the token, so a late one frees the next holder's lock."""

    crashes: int = 0
    requests: int = 3
    max_token: int = 3
