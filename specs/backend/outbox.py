"""The transactional outbox: a database write and a message about it, without a transaction across both.

A shop stores each order together with a row in its outbox. A relay publishes that row and then deletes it, so a
crash can repeat a message but cannot lose one. The consumer stores the order's id together with the charge.

Modelling decisions. Any process can crash at any await. The relay and the consumer restart; a checkout does not,
because its request is gone. The relay is woken by the database instead of polling it.
"""

from typing import Any

from quorate import (
    Model,
    Shared,
    Size,
    Sort,
    always,
    at_end,
    choose,
    frozen,
    process,
    sometimes,
    until,
)

from specs.services.message_queue import Delivery, MessageQueue
from specs.services.table import Table


class Order(Sort):
    """The id of an order."""


class State(Shared):
    """Two databases, and the broker between them."""

    shop: Table  # ("orders", order) and ("outbox", order)
    broker: MessageQueue
    billing: Table  # ("charges", order), and ("inbox", key) for each message that was handled


def unpublished(rows: dict[Any, Any]) -> set[Order]:
    """Return the orders that have a row in the outbox."""
    return {order for table, order in rows if table == "outbox"}


@frozen
class Outbox(Model[State]):
    """A transactional outbox and an idempotent consumer charge each stored order exactly once."""

    orders: Size[Order] = 1
    crashes: int = 1

    @process
    async def checkout(self, s: State, order: Order) -> None:
        async with s.shop.transaction() as tx:
            await tx.put(("orders", order), "placed")
            await tx.put(("outbox", order), "order placed")

    @process(restart=True, daemon=True)
    async def relay(self, s: State) -> None:
        while True:
            await until(lambda: len(unpublished(s.shop.rows)) > 0)
            await self.publish(s, choose(unpublished(s.shop.rows)))

    async def publish(self, s: State, order: Order) -> None:
        await s.broker.send(order)
        await s.shop.delete(("outbox", order))

    @process(restart=True, daemon=True)
    async def consumer(self, s: State) -> None:
        while True:
            message = await s.broker.receive()
            key = self.idempotency_key(message)
            async with s.billing.transaction() as tx:
                if not await tx.get(("inbox", key)):
                    charges = await tx.get(("charges", message.body)) or 0
                    await tx.put(("charges", message.body), charges + 1)
                    await tx.put(("inbox", key), "handled")
            await s.broker.ack(message.id)

    def idempotency_key(self, message: Delivery) -> Any:
        return message.body

    @always
    def charged_at_most_once(self, s: State) -> bool:
        """No order is charged twice."""
        return all(s.billing.rows.get(("charges", order), 0) in (0, 1) for order in self.every(Order))

    @always
    def only_crashes_repeat_messages(self, s: State) -> bool:
        """Each order is published once, and at most once more for each crash."""
        return s.broker.sent <= self.orders + self.crashes

    @at_end
    def stored_orders_are_charged(self, s: State) -> bool:
        """In the end, an order has been charged if and only if the shop has stored it."""
        return all(
            (("orders", order) in s.shop.rows) == (("charges", order) in s.billing.rows)
            for order in self.every(Order)
        )

    @sometimes
    def an_order_is_published_twice(self, s: State) -> bool:
        """The relay can repeat a message."""
        return s.broker.sent > self.orders

    @sometimes
    def a_message_is_acknowledged(self, s: State) -> bool:
        """A message can leave the queue. Otherwise the work would end only if no order was stored."""
        return len(s.broker.messages) < s.broker.sent


# -- broken variants ------------------------------------------------------------------------------


@frozen
class OutboxDualWrite(Outbox):
    """Broken: the checkout stores the order and then publishes it, without an outbox."""

    async def checkout(self, s: State, order: Order) -> None:
        await s.shop.put(("orders", order), "placed")
        await s.broker.send(order)


@frozen
class OutboxDeletesFirst(Outbox):
    """Broken: the relay deletes the row before it publishes, to avoid duplicates."""

    async def publish(self, s: State, order: Order) -> None:
        await s.shop.delete(("outbox", order))
        await s.broker.send(order)


@frozen
class OutboxTrustsMessageIds(Outbox):
    """Broken: the consumer detects duplicates by the broker's message id, which is new for each publication."""

    def idempotency_key(self, message: Delivery) -> Any:
        return message.id
