"""A lock with leases and fencing tokens, as one state machine that also holds the protected data.

Sources: those of `specs.reference.pessimistic_lock`, where the lock service and the resource are separate.
`store-locks-refinement` maps the store's state machine to this spec.

Modelling decisions.

- Every step has a time, which never goes back. Leases that have expired by then are dropped first.
- The steps read only the lock's own record. The properties read only what clients were granted.
"""

from typing import Annotated

from quorate import Between, Model, Size, Sort, action, always, evolve, frozen, initial, lemma, sometimes

Time = Annotated[int, Between(0, "max_time")]
Token = Annotated[int, Between(0, "max_token")]


class Client(Sort, label="c"):
    """A client that needs exclusive access for a while."""


@frozen
class Lease:
    """The right of a client to write before a time."""

    owner: Client
    token: Token
    until: Time


@frozen
class Leases:
    """The lock's record, and what the clients know."""

    now: Time
    record: Lease | None
    last_token: Token
    held: frozenset[Lease]  # granted, and neither released nor expired
    accepted: Token | None  # the token of the write that the last step has accepted


@frozen
class AbstractLease(Model[Leases]):
    """A lock has one unexpired lease at a time, and accepts writes only with its token, the highest so far."""

    clients: Size[Client] = 2
    max_time: Annotated[int, Between(1, 99)] = 2
    max_token: Annotated[int, Between(1, 99)] = 2

    @initial
    def start(self) -> Leases:
        return Leases(now=0, record=None, last_token=0, held=frozenset(), accepted=None)

    def advance(self, s: Leases, time: int) -> Leases:
        now = max(s.now, time)
        record = s.record if s.record is not None and now < s.record.until else None
        held = frozenset(lease for lease in s.held if now < lease.until)
        return evolve(s, now=now, record=record, held=held, accepted=None)

    @action
    def time_passes(self, s: Leases, time: Time) -> Leases:
        return self.advance(s, time)

    @action
    def client_acquires(self, s: Leases, time: Time, lease: Lease) -> Leases | None:
        """A free lock is granted with a higher token. Its holder may extend the lease, and keeps the token."""
        s = self.advance(s, time)
        if lease.until <= s.now or not self.may_grant(s, lease):
            return None
        others = frozenset(other for other in s.held if other.owner != lease.owner)
        return evolve(s, record=lease, last_token=max(s.last_token, lease.token), held=others | {lease})

    def may_grant(self, s: Leases, lease: Lease) -> bool:
        if s.record is None:
            return lease.token > s.last_token
        return (
            lease.owner == s.record.owner and lease.token == s.record.token and lease.until >= s.record.until
        )

    @action
    def client_releases(self, s: Leases, time: Time, token: Token) -> Leases | None:
        s = self.advance(s, time)
        if not self.is_current(s, token):
            return None
        return evolve(s, record=None, held=frozenset(lease for lease in s.held if lease.token != token))

    @action
    def client_writes(self, s: Leases, time: Time, token: Token) -> Leases | None:
        s = self.advance(s, time)
        return evolve(s, accepted=token) if self.is_current(s, token) else None

    def is_current(self, s: Leases, token: int) -> bool:
        return s.record is not None and s.record.token == token

    @always
    def mutual_exclusion(self, s: Leases) -> bool:
        """At most one lease is neither released nor expired."""
        return all(a == b for a in s.held for b in s.held)

    @always
    def writes_are_fenced(self, s: Leases) -> bool:
        """An accepted write has the token of an unexpired lease, and no higher token was ever granted."""
        return s.accepted is None or any(
            lease.token == s.accepted and lease.token == s.last_token and s.now < lease.until
            for lease in s.held
        )

    @always
    def fencing_tokens_increase(self, before: Leases, after: Leases) -> bool:
        """A new lease has a higher token than all before it. Only a renewal keeps its token."""
        return all(
            lease.token > before.last_token
            or any(old.owner == lease.owner and old.token == lease.token for old in before.held)
            for lease in after.held
        )

    @sometimes
    def a_write_is_accepted(self, s: Leases) -> bool:
        return s.accepted is not None

    @lemma
    def the_record_is_the_held_lease(self, s: Leases) -> bool:
        """The lock and its clients agree on the lease, which has the highest token."""
        return (s.record is None or s.record in s.held) and all(
            lease == s.record and lease.token == s.last_token for lease in s.held
        )


# -- broken variants ------------------------------------------------------------------------------


@frozen
class AbstractLeaseIgnoresTokens(AbstractLease):
    """Broken: any token is accepted while the lock is held, so a former holder can write and release."""

    def is_current(self, s: Leases, token: int) -> bool:
        return s.record is not None


@frozen
class AbstractLeaseReusesTokens(AbstractLease):
    """Broken: the token counter is removed with the lock, so tokens go back."""

    def may_grant(self, s: Leases, lease: Lease) -> bool:
        return s.record is None or super().may_grant(s, lease)
