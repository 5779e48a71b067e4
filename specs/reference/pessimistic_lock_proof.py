"""The lemmas that prove `reference-pessimistic-lock` for any number of clients, leases, messages and crashes."""

from quorate import NodeId, frozen, lemma

from specs.reference.pessimistic_lock import (
    Client,
    Grant,
    LockServer,
    ReferencePessimisticLock,
    Release,
    State,
    Storage,
    Value,
    Write,
    Written,
)


@frozen
class ReferencePessimisticLockProof(ReferencePessimisticLock):
    """The pessimistic lock with the lemmas of its proof."""

    # The proof covers all values of these bounds. Small ones shorten the searches that accompany it.
    max_in_flight: int = 1
    max_attempt: int = 1

    # -- leases --

    @lemma
    def tokens_are_granted_once(self, w: State) -> bool:
        return all(
            all(p.message.token <= s.token for s in w.nodes.values() if isinstance(s, LockServer))
            and all(
                (q.to, q.message.attempt) == (p.to, p.message.attempt)
                for q in w.sent
                if isinstance(q.message, Grant) and q.message.token == p.message.token
            )
            for p in w.sent
            if isinstance(p.message, Grant)
        )

    @lemma
    def clients_wait_for_one_lease(self, w: State) -> bool:
        return all(
            (c.token is None and not c.has_written and c.ticks_left("expire") is None)
            if c.pending is None
            else (c.ticks_left("expire") is not None and (c.ticks_left("expire") or 0) <= self.lease)  # type: ignore[attr-defined]  # from Client
            for c in w.nodes.values()
            if isinstance(c, Client)
        )

    def is_current(self, w: State, client: NodeId, attempt: int) -> bool:
        c = w.nodes[client]
        return isinstance(c, Client) and c.pending is not None and c.attempt == attempt

    def outlasts(self, server: LockServer, client: Client, token: int) -> bool:
        unlock, expire = server.ticks_left("unlock"), client.ticks_left("expire")
        return (
            server.is_locked
            and server.token == token
            and (unlock is None or (expire is not None and unlock > expire + self.drift))
        )

    @lemma
    def the_lock_outlasts_the_lease(self, w: State) -> bool:
        """While a client holds a grant or would accept it, the lock is neither released nor about to expire."""
        return all(
            self.outlasts(s, c, p.message.token)
            and all(q.message.token != p.message.token for q in w.sent if isinstance(q.message, Release))
            for p in w.sent
            for s in w.nodes.values()
            for n, c in w.nodes.items()
            if isinstance(p.message, Grant)
            and isinstance(s, LockServer)
            and isinstance(c, Client)
            and n == p.to
            and self.is_current(w, n, p.message.attempt)
        )

    # -- fencing --

    @lemma
    def a_holder_writes_once(self, w: State) -> bool:
        return all(
            c.has_written and c.token == q.message.token
            for p in w.sent
            for q in w.sent
            for n, c in w.nodes.items()
            if isinstance(p.message, Grant)
            and isinstance(q.message, Write)
            and isinstance(c, Client)
            and n == p.to
            and p.message.token == q.message.token
            and self.is_current(w, n, p.message.attempt)
        )

    @lemma
    def a_token_has_one_write(self, w: State) -> bool:
        return all(
            p.message == q.message
            for p in w.sent
            for q in w.sent
            if isinstance(p.message, Write)
            and isinstance(q.message, Write)
            and p.message.token == q.message.token
        )

    @lemma
    def the_fence_protects_what_was_read(self, w: State) -> bool:
        """Only the write with the same token changes it, and by one."""
        return all(
            p.message.token < s.fence
            or (p.message.token == s.fence and p.message.value - 1 <= s.value <= p.message.value)
            for p in w.sent
            for s in w.nodes.values()
            if isinstance(p.message, Write) and isinstance(s, Storage)
        ) and all(
            p.message.token < s.fence
            or (
                p.message.token == s.fence
                and (
                    p.message.value == s.value
                    or any(isinstance(q.message, Write) and q.message.token == s.fence for q in w.sent)
                )
            )
            for p in w.sent
            for s in w.nodes.values()
            if isinstance(p.message, Value) and isinstance(s, Storage)
        )

    @lemma
    def later_holders_see_earlier_writes(self, w: State) -> bool:
        return all(
            all(
                p.message.value <= s.value and p.message.token <= s.fence
                for s in w.nodes.values()
                if isinstance(s, Storage)
            )
            and all(
                p.message.value <= q.message.value
                for q in w.sent
                if isinstance(q.message, Value) and q.message.token > p.message.token
            )
            and all(
                p.message.value < q.message.value
                for q in w.sent
                if isinstance(q.message, Write | Written) and q.message.token > p.message.token
            )
            for p in w.sent
            if isinstance(p.message, Written)
        )
