"""Lemmas can describe the awaits and locals of a spec with daemons, crashes and transactions.

These hold in the outbox, but are not inductive: they do not show that no transaction aborts.
"""

from typing import Any

import pytest

from checker.api import check
from checker.lang import frozen, lemma
from specs.backend.outbox import Order, Outbox, State

BEGIN = "checkout.execute_tx_begin"
PUT_ORDER = "checkout.execute_tx_put"
PUT_ROW = "checkout.execute_tx_put_2"
COMMIT = "checkout.aexit_tx_commit"

SEND, DELETE = "relay.publish_send", "relay.publish_delete"

OPEN = "consumer.execute_tx_begin"
GET_INBOX = "consumer.execute_tx_get"
GET_CHARGES = "consumer.execute_tx_get_2"
PUT_CHARGES = "consumer.execute_tx_put"
PUT_INBOX = "consumer.execute_tx_put_2"
CLOSE = "consumer.aexit_tx_commit"
ACK = "consumer.ack"


def uses_session(s: State, order: Order, tx: int) -> bool:
    """True if the checkout of an order is in the transaction `tx`."""
    return (
        (s.waits_at(order, PUT_ORDER) and s.local_at(order, PUT_ORDER, "tx") == tx)
        or (s.waits_at(order, PUT_ROW) and s.local_at(order, PUT_ROW, "tx") == tx)
        or (s.waits_at(order, COMMIT) and s.local_at(order, COMMIT, "tx") == tx)
    )


def is_stored(s: State, order: Order) -> bool:
    """True if the shop has committed an order."""
    return ("orders", order) in s.shop.rows


def is_charged(s: State, order: Order) -> bool:
    """True if the consumer has committed the charge for an order."""
    return ("charges", order) in s.billing.rows


def is_published(s: State, order: Order) -> bool:
    """True if the relay has sent an order, and will not do so again unless it crashes."""
    is_deleting = s.waits_at(DELETE) and s.local_at(DELETE, "key")[1] == order
    return is_stored(s, order) and (is_deleting or ("outbox", order) not in s.shop.rows)


def buffers(s: State, order: Order, where: str, keys: set[Any]) -> bool:
    """True if the checkout at an await has not been aborted, and will write the rows with these keys."""
    return not s.local_at(order, where, "tx.aborted") and set(s.local_at(order, where, "tx.writes")) == keys


def has_written(s: State, order: Order, where: str, keys: set[Any]) -> bool:
    """True if the session of the checkout at an await is open, and has written these keys."""
    tx = s.local_at(order, where, "tx")
    return (
        tx in s.shop.open_sessions and tx in s.shop.session_rows and s.shop.open_sessions[tx].written == keys
    )


def is_received(s: State, where: str) -> bool:
    """True unless the consumer waits at `where` with a message that is not in the queue."""
    if not s.waits_at(where):
        return True
    message = s.local_at(where, "message")
    return bool(s.broker.messages.get(message.id) == message.body)


def consumes_in(s: State, tx: int) -> bool:
    """True if the consumer is in the transaction `tx`."""
    return (
        (s.waits_at(GET_INBOX) and s.local_at(GET_INBOX, "tx") == tx)
        or (s.waits_at(GET_CHARGES) and s.local_at(GET_CHARGES, "tx") == tx)
        or (s.waits_at(PUT_CHARGES) and s.local_at(PUT_CHARGES, "tx") == tx)
        or (s.waits_at(PUT_INBOX) and s.local_at(PUT_INBOX, "tx") == tx)
        or (s.waits_at(CLOSE) and s.local_at(CLOSE, "tx") == tx)
    )


def is_open(s: State, where: str) -> bool:
    """True unless the consumer waits at `where` in a session that the server does not know."""
    return not s.waits_at(where) or (
        s.local_at(where, "tx") in s.billing.open_sessions
        and s.local_at(where, "tx") in s.billing.session_rows
    )


def is_running(s: State, where: str) -> bool:
    """True unless the consumer waits at `where` for a statement that is aborted, or is sent to another session."""
    return not s.waits_at(where) or (
        not s.local_at(where, "tx.aborted") and s.local_at(where, "tx.id") == s.local_at(where, "tx")
    )


def charges_once(order: Order, writes: dict[Any, Any]) -> bool:
    """True if these writes concern one order, and charge it for the first time."""
    return writes.get(("charges", order)) == 1 and all(key[1] == order for key in writes)


@frozen
class OutboxWithLemmas(Outbox):
    """The outbox, with invariants of its processes."""

    @lemma
    def no_transaction_aborts(self, s: State) -> bool:
        return not (
            s.waits_at("consumer.execute_tx_get_raises_Conflict")
            or s.waits_at("consumer.execute_tx_get_raises_Conflict_2")
            or s.waits_at("consumer.execute_tx_put_raises_Conflict")
            or s.waits_at("consumer.execute_tx_put_raises_Conflict_2")
            or s.waits_at("consumer.aexit_tx_commit_raises_Conflict")
            or any(
                s.waits_at(order, "checkout.execute_tx_put_raises_Conflict")
                or s.waits_at(order, "checkout.execute_tx_put_raises_Conflict_2")
                or s.waits_at(order, "checkout.aexit_tx_commit_raises_Conflict")
                for order in self.every(Order)
            )
        )

    @lemma
    def daemons_keep_running(self, s: State) -> bool:
        has_ended = s.waits_at("relay.done") or s.waits_at("consumer.done")
        return not has_ended and 0 <= s.crashes_so_far <= self.crashes

    # -- the shop --

    @lemma
    def checkouts_write_both_rows(self, s: State) -> bool:
        return all(self.checks_out(s, order) for order in self.every(Order))

    def checks_out(self, s: State, order: Order) -> bool:
        first, both = {("orders", order)}, {("orders", order), ("outbox", order)}
        if s.waits_at(order, BEGIN):
            return buffers(s, order, BEGIN, first)
        if s.waits_at(order, PUT_ORDER):
            is_own = s.local_at(order, PUT_ORDER, "tx.id") == s.local_at(order, PUT_ORDER, "tx")
            return is_own and buffers(s, order, PUT_ORDER, first) and has_written(s, order, PUT_ORDER, set())
        if s.waits_at(order, PUT_ROW):
            is_own = s.local_at(order, PUT_ROW, "tx.id") == s.local_at(order, PUT_ROW, "tx")
            return is_own and buffers(s, order, PUT_ROW, both) and has_written(s, order, PUT_ROW, first)
        return not s.waits_at(order, COMMIT) or (
            set(s.local_at(order, COMMIT, "writes")) == both and has_written(s, order, COMMIT, both)
        )

    @lemma
    def sessions_have_one_checkout(self, s: State) -> bool:
        return all(
            tx >= 0 and a == b
            for tx in s.shop.open_sessions
            for a in self.every(Order)
            for b in self.every(Order)
            if uses_session(s, a, tx) and uses_session(s, b, tx)
        )

    @lemma
    def checkouts_never_meet(self, s: State) -> bool:
        return all(
            not session.read
            and not session.awaited
            and all(
                s.waits_at(order, "checkout.done") or uses_session(s, order, tx)
                for _, order in session.written
            )
            for tx, session in s.shop.open_sessions.items()
        )

    @lemma
    def rows_follow_their_checkout(self, s: State) -> bool:
        return all(
            s.waits_at(order, "checkout.done") and is_stored(s, order) for _, order in s.shop.rows
        ) and all(
            s.waits_at(order, "checkout.done") for rows in s.shop.session_rows.values() for _, order in rows
        )

    # -- the relay --

    @lemma
    def the_relay_holds_a_row(self, s: State) -> bool:
        if s.waits_at(SEND):
            order = s.local_at(SEND, "order")
            return ("outbox", order) in s.shop.rows and s.local_at(SEND, "body") == order
        return not s.waits_at(DELETE) or (
            s.local_at(DELETE, "key") in s.shop.rows and s.local_at(DELETE, "key")[0] == "outbox"
        )

    @lemma
    def each_message_has_a_cause(self, s: State) -> bool:
        published = sum(1 for order in self.every(Order) if is_published(s, order))
        return s.broker.sent <= published + s.crashes_so_far

    @lemma
    def messages_carry_stored_orders(self, s: State) -> bool:
        return all(n <= s.broker.sent and is_stored(s, order) for n, order in s.broker.messages.items())

    @lemma
    def published_orders_are_not_lost(self, s: State) -> bool:
        return all(
            is_charged(s, order) or order in s.broker.messages.values()
            for order in self.every(Order)
            if is_published(s, order)
        )

    # -- the consumer --

    @lemma
    def handled_orders_are_charged(self, s: State) -> bool:
        return all(
            is_charged(s, order) and is_stored(s, order) and s.billing.rows.get(("inbox", order)) == "handled"
            for _, order in s.billing.rows
        )

    @lemma
    def the_consumer_holds_a_message(self, s: State) -> bool:
        if s.waits_at(ACK):
            n = s.local_at(ACK, "message_id")
            return n in s.broker.messages and is_charged(s, s.broker.messages[n])
        return (
            is_received(s, OPEN)
            and is_received(s, GET_INBOX)
            and is_received(s, GET_CHARGES)
            and is_received(s, PUT_CHARGES)
            and is_received(s, PUT_INBOX)
            and is_received(s, CLOSE)
        )

    @lemma
    def the_consumers_session_is_open(self, s: State) -> bool:
        return (
            is_open(s, GET_INBOX)
            and is_open(s, GET_CHARGES)
            and is_open(s, PUT_CHARGES)
            and is_open(s, PUT_INBOX)
            and is_open(s, CLOSE)
        )

    @lemma
    def the_consumer_meets_no_commit(self, s: State) -> bool:
        return not any(
            session.overwritten or session.by_pivots or session.skews or session.met_pivot
            for tx, session in s.billing.open_sessions.items()
            if consumes_in(s, tx)
        )

    @lemma
    def the_consumer_sees_the_latest_rows(self, s: State) -> bool:
        return all(
            rows.get(("inbox", order)) == s.billing.rows.get(("inbox", order))
            and rows.get(("charges", order)) == s.billing.rows.get(("charges", order))
            for tx, rows in s.billing.session_rows.items()
            if consumes_in(s, tx)
            for order in self.every(Order)
        )

    @lemma
    def only_a_crash_leaves_a_session_behind(self, s: State) -> bool:
        """That session waits for no row lock, so it cannot be part of a deadlock."""
        return all(
            (consumes_in(s, tx) or not session.awaited)
            if s.crashes_so_far > 0
            else (consumes_in(s, tx) and not session.awaited)
            for tx, session in s.billing.open_sessions.items()
        )

    @lemma
    def the_consumer_keeps_its_session(self, s: State) -> bool:
        return (
            all(tx >= 0 for tx in s.billing.open_sessions)
            and not (s.waits_at(OPEN) and s.local_at(OPEN, "tx.aborted"))
            and is_running(s, GET_INBOX)
            and is_running(s, GET_CHARGES)
            and is_running(s, PUT_CHARGES)
            and is_running(s, PUT_INBOX)
            and not (s.waits_at(CLOSE) and s.local_at(CLOSE, "aborted"))
        )

    @lemma
    def the_consumer_reads_the_inbox_first(self, s: State) -> bool:
        if s.waits_at(OPEN):
            return self.asks_for(s, OPEN, "inbox", s.local_at(OPEN, "key_2"))
        if s.waits_at(GET_INBOX):
            return self.asks_for(s, GET_INBOX, "inbox", s.local_at(GET_INBOX, "key_3"))
        return not s.waits_at(GET_CHARGES) or (
            self.asks_for(s, GET_CHARGES, "charges", s.local_at(GET_CHARGES, "key_3"))
            and not is_charged(s, s.local_at(GET_CHARGES, "key"))
        )

    def asks_for(self, s: State, where: str, table: str, key: Any) -> bool:
        order = s.local_at(where, "message").body
        return (
            s.local_at(where, "key") == order and key == (table, order) and not s.local_at(where, "tx.writes")
        )

    @lemma
    def the_consumer_writes_both_rows(self, s: State) -> bool:
        if s.waits_at(PUT_CHARGES):
            order = s.local_at(PUT_CHARGES, "message").body
            return (
                charges_once(order, s.local_at(PUT_CHARGES, "tx.writes"))
                and s.local_at(PUT_CHARGES, "key") == order
                and s.local_at(PUT_CHARGES, "key_2") == ("charges", order)
            )
        if s.waits_at(PUT_INBOX):
            return self.handles(
                s, PUT_INBOX, s.local_at(PUT_INBOX, "tx.writes"), s.local_at(PUT_INBOX, "key")
            )
        if s.waits_at(CLOSE) and s.local_at(CLOSE, "writes"):
            return self.handles(s, CLOSE, s.local_at(CLOSE, "writes"), None)
        return not s.waits_at(CLOSE) or is_charged(s, s.local_at(CLOSE, "message").body)

    def handles(self, s: State, where: str, writes: dict[Any, Any], pending: Any) -> bool:
        """True if the writes charge the order and record it, and the session knows all keys but the `pending` one."""
        order = s.local_at(where, "message").body
        return (
            charges_once(order, writes)
            and writes.get(("inbox", order)) == "handled"
            and all(
                key == pending or key in s.billing.open_sessions[s.local_at(where, "tx")].written
                for key in writes
            )
        )


@pytest.mark.full
def test_lemmas_hold_in_every_reachable_state():
    result = check(OutboxWithLemmas(), lemmas=True, engine="python")
    assert result.holds
    assert result["checkouts_write_both_rows"].holds
