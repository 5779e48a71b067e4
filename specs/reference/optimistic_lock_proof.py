"""The lemmas that prove `reference-optimistic-lock` for any number of clients, transactions, messages and crashes."""

from quorate import NodeId, frozen, lemma

from specs.reference.optimistic_lock import (
    Client,
    Commit,
    ReferenceOptimisticLock,
    Row,
    State,
    Store,
    Verdict,
)


@frozen
class ReferenceOptimisticLockProof(ReferenceOptimisticLock):
    """The optimistic lock with the lemmas of its proof."""

    # The proof covers all values of these bounds. Small ones shorten the searches that accompany it.
    max_in_flight: int = 1
    max_attempt: int = 1

    def is_genuine(self, w: State, row: Row) -> bool:
        """True if a row is the stored one, or has an older version."""
        return all(
            row == store.rows[row.account] or row.version < store.rows[row.account].version
            for store in w.nodes.values()
            if isinstance(store, Store)
        )

    @lemma
    def rows_are_in_their_places(self, w: State) -> bool:
        return all(
            "checking" in store.rows
            and "savings" in store.rows
            and all(row.account == key for key, row in store.rows.items())
            for store in w.nodes.values()
            if isinstance(store, Store)
        )

    def has_read_both(self, w: State, n: NodeId, attempt: int) -> bool:
        c = w.nodes[n]
        return isinstance(c, Client) and (
            attempt < c.attempt
            or (
                attempt == c.attempt
                and (c.pending is None or ("checking" in c.read_set and "savings" in c.read_set))
            )
        )

    @lemma
    def commits_follow_both_reads(self, w: State) -> bool:
        return all(
            self.has_read_both(w, p.sender, p.message.attempt)
            for p in w.sent
            if isinstance(p.message, Commit)
        ) and all(
            self.has_read_both(w, p.to, p.message.attempt) for p in w.sent if isinstance(p.message, Verdict)
        )

    @lemma
    def a_version_names_one_balance(self, w: State) -> bool:
        return all(self.is_genuine(w, p.message) for p in w.sent if isinstance(p.message, Row)) and all(
            row.account == key and self.is_genuine(w, row)
            for client in w.nodes.values()
            if isinstance(client, Client)
            for key, row in client.read_set.items()
        )

    def is_right_on_its_own(self, m: Commit) -> bool:
        old, other = (m.checking, m.savings) if m.write.account == "checking" else (m.savings, m.checking)
        return (
            (m.checking.account, m.savings.account) == ("checking", "savings")
            and m.write.version == old.version + 1
            and (m.write.balance == old.balance or m.write.balance + other.balance >= 0)
        )

    @lemma
    def commits_follow_from_their_reads(self, w: State) -> bool:
        return all(
            self.is_genuine(w, p.message.checking)
            and self.is_genuine(w, p.message.savings)
            and self.is_right_on_its_own(p.message)
            for p in w.sent
            if isinstance(p.message, Commit)
        )
