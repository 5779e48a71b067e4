"""The lemmas that prove `LeaseLock` for any number of clients, as long as no call takes effect late.

They name the awaits of the client, so they are in a subclass, which the broken variants do not inherit from.
"""

from quorate import frozen, lemma

from specs.client.lease_lock_model import Client, LeaseClient, State


def is_granted(s: State, c: Client, token: int) -> bool:
    """True if the store has issued a token, and to `c` unless it is outdated."""
    return 0 < token <= s.store.token and (token < s.store.token or s.store.owner == c)


def lasts_until(s: State, token: int, end: int) -> bool:
    """True if the lease with this token does not end before the time `end`, or that time has come."""
    return end <= s.clock.now or (token == s.store.token and end <= s.clock.now + s.store.left)


def is_fresh(s: State, token: int, value: int) -> bool:
    """True if a value is the stored one, or a write with this token would be refused."""
    return token < s.store.token or value == s.store.value


def holds_lease(s: State, c: Client, where: str) -> bool:
    """True unless `c` waits at `where` with a token or an end of its lease that the store does not back."""
    if not s.waits_at(c, where):
        return True
    token, expires = s.local_at(c, where, "lock.token"), s.local_at(c, where, "lock.expires")
    return is_granted(s, c, token) and lasts_until(s, token, expires) and s.believes.get(c) == expires


def has_read(s: State, c: Client, where: str, name: str) -> bool:
    """Like `holds_lease`, for an await at which the local `name` has the value that `c` has read."""
    return not s.waits_at(c, where) or (
        holds_lease(s, c, where)
        and is_fresh(s, s.local_at(c, where, "lock.token"), s.local_at(c, where, name))
    )


def may_release(s: State, c: Client, where: str) -> bool:
    """True unless `c` waits at `where` to release another client's lease, or one that it believes in."""
    return not s.waits_at(c, where) or (
        is_granted(s, c, s.local_at(c, where, "token")) and s.believes.get(c, 0) <= s.clock.now
    )


def has_ended(s: State, c: Client, where: str) -> bool:
    """True unless `c` waits at `where` with a lock that is not marked as ended."""
    return not s.waits_at(c, where) or bool(s.local_at(c, where, "lock.ended"))


@frozen
class LeaseClientProof(LeaseClient):
    """`LeaseLock` gives mutual exclusion and loses no update, with any number of clients."""

    @lemma
    def the_lease_is_well_formed(self, s: State) -> bool:
        store = s.store
        return s.clock.now >= 0 and 0 <= store.left <= self.ttl and store.token >= (1 if store.left else 0)

    @lemma
    def client_deadlines_precede_expiry(self, s: State) -> bool:
        return all(end <= s.clock.now + s.store.left for end in s.believes.values())

    @lemma
    def client_leases_were_granted(self, s: State) -> bool:
        return not any(
            s.waits_at(c, "client.start")
            or s.waits_at(c, "client.try_acquire_acquire")
            or s.waits_at(c, "client.try_acquire_acquire_returns")
            for c in s.believes
        )

    @lemma
    def leases_are_timed_from_the_request(self, s: State) -> bool:
        return all(
            self.is_timely(s, c, "client.try_acquire_acquire", "client.try_acquire_acquire_returns")
            and self.is_timely(s, c, "client.renew_acquire", "client.renew_acquire_returns")
            for c in self.every(Client)
        )

    def is_timely(self, s: State, c: Client, call: str, reply: str) -> bool:
        if s.waits_at(c, call):
            return bool(s.local_at(c, call, "sent") <= s.clock.now)
        if not s.waits_at(c, reply):
            return True
        token, sent = s.local_at(c, reply, "reply"), s.local_at(c, reply, "sent")
        return token == 0 or (is_granted(s, c, token) and lasts_until(s, token, sent + self.ttl))

    @lemma
    def a_renewal_fails_only_after_the_lease(self, s: State) -> bool:
        where = "client.renew_acquire_returns"
        return all(
            s.local_at(c, where, "reply") == s.local_at(c, where, "lock.token")
            or s.local_at(c, where, "lock.expires") <= s.clock.now
            for c in self.every(Client)
            if s.waits_at(c, where)
        )

    @lemma
    def holders_have_read_the_latest_value(self, s: State) -> bool:
        return all(
            holds_lease(s, c, "client.read")
            and has_read(s, c, "client.read_returns", "reply")
            and has_read(s, c, "client.renew_acquire", "value")
            and has_read(s, c, "client.renew_acquire_returns", "value")
            and has_read(s, c, "client.renew_acquire_times_out", "value")
            and has_read(s, c, "client.renew_release", "value")
            and has_read(s, c, "client.renew_release_returns", "value")
            and has_read(s, c, "client.renew_release_times_out", "value")
            for c in self.every(Client)
        )

    @lemma
    def writes_add_one(self, s: State) -> bool:
        where = "client.write"
        return all(
            is_granted(s, c, s.local_at(c, where, "lock.token"))
            and is_fresh(s, s.local_at(c, where, "lock.token"), s.local_at(c, where, "value") - 1)
            and c in s.believes
            for c in self.every(Client)
            if s.waits_at(c, where)
        )

    @lemma
    def writers_keep_their_token(self, s: State) -> bool:
        where = "client.write_write_returns"
        return all(
            is_granted(s, c, s.local_at(c, where, "lock.token")) and c in s.believes
            for c in self.every(Client)
            if s.waits_at(c, where)
        )

    @lemma
    def accepted_writes_are_counted(self, s: State) -> bool:
        where = "client.write_write_returns"
        return s.store.writes >= 0 and all(
            not s.local_at(c, where, "reply") or s.store.writes > 0
            for c in self.every(Client)
            if s.waits_at(c, where)
        )

    @lemma
    def releases_spare_valid_leases(self, s: State) -> bool:
        return all(
            may_release(s, c, "client.try_acquire_release")
            and may_release(s, c, "client.renew_release")
            and may_release(s, c, "client.release")
            for c in self.every(Client)
        )

    @lemma
    def a_released_lease_has_ended(self, s: State) -> bool:
        return all(
            has_ended(s, c, "client.release") and has_ended(s, c, "client.release_release_returns")
            for c in self.every(Client)
        )
