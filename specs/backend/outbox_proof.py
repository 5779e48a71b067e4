"""The lemmas that prove that the outbox charges no order twice, for any number of orders.

That depends only on the consumer: it charges an order if its snapshot has no inbox row for it, and commits both rows
together. The lemmas name its awaits, so they are in a subclass, which the broken variants do not inherit from.
"""

from typing import Any

from quorate import frozen, lemma

from specs.backend.outbox import Order, Outbox, State

BEGIN = "consumer.execute_tx_begin"
GET_INBOX = "consumer.execute_tx_get"
GET_CHARGES = "consumer.execute_tx_get_2"
PUT_CHARGES = "consumer.execute_tx_put"
PUT_INBOX = "consumer.execute_tx_put_2"
COMMIT = "consumer.aexit_tx_commit"


def is_reading(s: State, where: str, table: str) -> bool:
    """True if the consumer, which has written nothing yet, asks a table for the order in its message."""
    order = s.local_at(where, "message").body
    return bool(
        s.local_at(where, "key") == order
        and s.local_at(where, "key_2") == (table, order)
        and not s.local_at(where, "tx.writes")
        and not s.local_at(where, "tx.aborted")
    )


def uses_its_session(s: State, where: str) -> bool:
    """True if the consumer's statement goes to the session of its transaction."""
    return bool(s.local_at(where, "tx") == s.local_at(where, "tx.id") and not s.local_at(where, "tx.aborted"))


def is_aborted(s: State, order: Order, where: str, flag: str) -> bool:
    """True if the checkout of an order waits at an await with a transaction that has failed."""
    return bool(s.waits_at(order, where) and s.local_at(order, where, flag))


@frozen
class OutboxProof(Outbox):
    """The idempotent consumer charges each order at most once, with any number of orders."""

    def is_consistent(self, rows: dict[Any, Any]) -> bool:
        """True if each charge among some rows is the first for its order, and has an inbox row."""
        return all(
            (("inbox", order) not in rows or rows[("inbox", order)] == "handled")
            and (
                ("charges", order) not in rows or (rows[("charges", order)] == 1 and ("inbox", order) in rows)
            )
            for order in self.every(Order)
        )

    @lemma
    def checkouts_are_not_aborted(self, s: State) -> bool:
        """A conflict ends a checkout, so none of its later statements runs."""
        return not any(
            is_aborted(s, order, "checkout.execute_tx_begin", "tx.aborted")
            or is_aborted(s, order, "checkout.execute_tx_put", "tx.aborted")
            or is_aborted(s, order, "checkout.execute_tx_put_2", "tx.aborted")
            or is_aborted(s, order, "checkout.aexit_tx_commit", "aborted")
            for order in self.every(Order)
        )

    @lemma
    def rows_are_consistent(self, s: State) -> bool:
        return self.is_consistent(s.billing.rows)

    @lemma
    def snapshots_are_consistent(self, s: State) -> bool:
        return all(self.is_consistent(rows) for rows in s.billing.session_rows.values())

    @lemma
    def inbox_is_read_first(self, s: State) -> bool:
        if s.waits_at(BEGIN):
            return is_reading(s, BEGIN, "inbox")
        return not s.waits_at(GET_INBOX) or (
            is_reading(s, GET_INBOX, "inbox")
            and uses_its_session(s, GET_INBOX)
            and s.local_at(GET_INBOX, "key_3") == s.local_at(GET_INBOX, "key_2")
        )

    @lemma
    def only_new_orders_are_charged(self, s: State) -> bool:
        if not s.waits_at(GET_CHARGES):
            return True
        tx, key = s.local_at(GET_CHARGES, "tx"), s.local_at(GET_CHARGES, "key_3")
        return (
            is_reading(s, GET_CHARGES, "charges")
            and uses_its_session(s, GET_CHARGES)
            and key == s.local_at(GET_CHARGES, "key_2")
            and (tx not in s.billing.session_rows or key not in s.billing.session_rows[tx])
        )

    @lemma
    def first_write_is_the_charge(self, s: State) -> bool:
        if not s.waits_at(PUT_CHARGES):
            return True
        order, writes = s.local_at(PUT_CHARGES, "key"), s.local_at(PUT_CHARGES, "tx.writes")
        return uses_its_session(s, PUT_CHARGES) and all(
            key == ("charges", order) and row == 1 for key, row in writes.items()
        )

    @lemma
    def second_write_is_the_inbox_row(self, s: State) -> bool:
        if not s.waits_at(PUT_INBOX):
            return True
        key, writes = s.local_at(PUT_INBOX, "key"), s.local_at(PUT_INBOX, "tx.writes")
        return (
            uses_its_session(s, PUT_INBOX)
            and self.is_consistent(writes)
            and all(key == ("inbox", order) for order in self.every(Order) if ("inbox", order) in writes)
        )

    @lemma
    def inbox_row_is_committed(self, s: State) -> bool:
        """The server applies only the writes that the session has announced."""
        if not s.waits_at(COMMIT):
            return True
        tx, writes = s.local_at(COMMIT, "tx"), s.local_at(COMMIT, "writes")
        return (
            not s.local_at(COMMIT, "aborted")
            and self.is_consistent(writes)
            and (
                tx not in s.billing.open_sessions
                or all(
                    ("inbox", order) in s.billing.open_sessions[tx].written
                    for order in self.every(Order)
                    if ("inbox", order) in writes
                )
            )
        )
