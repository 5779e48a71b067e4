"""Mistakes in `reference-optimistic-lock`. Each variant changes one thing."""

from quorate import NodeId, System, frozen

from specs.reference.optimistic_lock import Client, Commit, ReferenceOptimisticLock, Store, Verdict


class WriteCheckingStore(Store):
    def is_valid(self, m: Commit) -> bool:
        return m.write.version == self.rows[m.write.account].version + 1


@frozen
class ReferenceOptimisticLockValidatesOnlyWrites(
    ReferenceOptimisticLock, System[WriteCheckingStore | Client]
):
    """Broken: only the written row is validated, so two withdrawals overdraw the sum (write skew)."""

    crashes: int = 0


class ForgetfulStore(Store):
    def commit(self, m: Commit, client: NodeId) -> None:
        is_valid = self.is_valid(m)
        if is_valid:
            self.rows[m.write.account] = m.write
        self.send(client, Verdict(m.attempt, is_valid))


@frozen
class ReferenceOptimisticLockConflictsWithItself(ReferenceOptimisticLock, System[ForgetfulStore | Client]):
    """Broken: a repeated commit conflicts with its own write, so the client runs the transaction twice."""

    crashes: int = 0
    largest_int: int = 1


class CarelessStore(Store):
    def is_valid(self, m: Commit) -> bool:
        return True


@frozen
class ReferenceOptimisticLockIgnoresConflicts(ReferenceOptimisticLock, System[CarelessStore | Client]):
    """Broken: a transaction neither waits nor validates, so one deposit overwrites another."""

    crashes: int = 0
    smallest_int: int = 1
    largest_int: int = 1
