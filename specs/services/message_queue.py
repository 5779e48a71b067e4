"""A message queue with at-least-once delivery, such as a standard queue of Amazon SQS."""

from typing import Any, NamedTuple

from quorate import Service, choose, until

from checker.lang.processes import reject_call


class Delivery(NamedTuple):
    """A received message. A redelivery has the same id; a body that is sent again gets a new one."""

    id: int
    body: Any


class MessageQueue(Service):
    """Delivers each message at least once, in any order.

    Redelivery needs no action. A visibility timeout can end at any moment, so `receive` may return any message
    that has not been acknowledged, even while another consumer works on it. The queue also ignores up to
    `lost_acks` acknowledgements, so that a lone consumer sees duplicates too.
    """

    messages: dict[int, Any] = {}  # by id, until they are acknowledged
    sent: int = 0
    lost_acks: int = 1

    __quorate_budgets__ = ("lost_acks",)  # must not be negative

    async def send(self, body: Any) -> int:
        """Add a message, and return its id."""
        self.sent += 1
        self.messages[self.sent] = body
        return self.sent

    async def receive(self) -> Delivery:
        """Wait for a message that has not been acknowledged, and return it."""
        await until(lambda: len(self.messages) > 0)
        message_id = choose(set(self.messages))
        return Delivery(message_id, self.messages[message_id])

    async def ack(self, message_id: int) -> None:
        """Acknowledge a message, which removes it unless the acknowledgement is lost."""
        if not isinstance(message_id, int):
            reject_call("`ack` takes the id of a delivery: write `ack(delivery.id)`")
        if message_id not in self.messages:
            return
        if self.lost_acks > 0 and choose((False, True)):
            self.lost_acks -= 1
        else:
            del self.messages[message_id]
