"""Refinement of `specs.locks.abstract_lease` by the store's state machine."""

from quorate import frozen, refines

from specs.locks.abstract_lease import AbstractLease, Client, Lease, Leases
from specs.store.locks import LOCK, Reply, State, StoreLocks, Write
from specs.store.world import Lock, Transacted, Word


def to_lease(lock: Lock) -> Lease:
    """Convert a lock of the store, or a client's record of it."""
    return Lease(Client(1 if lock.owner is Word.ANN else 2), lock.token, lock.until_ms)


def find_accepted_token(reply: Reply | None) -> int | None:
    """Return the token of a fenced write that has committed."""
    match reply:
        case Reply(Write(token), Transacted(revision=int())):
            return token
    return None


@frozen
class StoreLocksRefinement(StoreLocks):
    """The store's locks refine `abstract-lease`."""

    @refines(AbstractLease, max_time="max_ms + 2", max_token="writes + 1")  # noqa: S106 - a bound, no password
    def as_abstract_lease(self, s: State) -> Leases:
        """Take the record from the store, with its remaining time, and all else from the clients' answers."""
        held = self.leases_after(s)
        records = [
            to_lease(Lock(lock.owner, lock.token, s.time.now_ms + lock.until_ms - s.store.now_ms))
            for name, lock in s.store.locks
            if name == LOCK and s.store.now_ms < lock.until_ms
        ]
        return Leases(
            now=s.time.now_ms,
            record=records[0] if records else None,
            last_token=max(self.known_tokens(s) | {lease.token for lease in held}),
            held=frozenset(to_lease(lease) for lease in held),
            accepted=find_accepted_token(s.reply),
        )
