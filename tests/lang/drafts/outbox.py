"""An outbox whose consumer charges an order before it records that it has. A crash in between charges twice."""

from dataclasses import dataclass, field
from typing import Literal

from checker.lang import Model, action, always, frozen, one_of


@dataclass
class State:
    outbox: dict[str, Literal["pending", "sent"]] = field(default_factory=dict)
    broker: list[str] = field(default_factory=list)
    handled: set[str] = field(default_factory=set)
    charges: dict[str, int] = field(default_factory=dict)
    charging: str | None = None
    crashes: int = 0


@frozen
class Outbox(Model[State]):
    orders: int = 2
    crashes: int = 1

    @action
    def place(self, s):
        if len(s.outbox) < self.orders:
            s.outbox[f"order-{len(s.outbox)}"] = "pending"

    @action
    def publish(self, s, order: str = one_of(lambda self, s: s.outbox)):
        if s.outbox[order] == "pending" and s.broker.count(order) < 2:
            s.broker.append(order)

    @action
    def confirm(self, s, order: str = one_of(lambda self, s: s.broker)):
        s.outbox[order] = "sent"

    @action
    def consume(self, s):
        if s.charging is not None:
            s.handled.add(s.charging)
            s.charging = None
        elif not s.broker:
            return None
        elif s.broker[0] in s.handled:
            s.broker.pop(0)
        else:
            s.charging = s.broker[0]
            s.charges[s.charging] = s.charges.get(s.charging, 0) + 1
        return s

    @action
    def crash(self, s):
        if s.charging is not None and s.crashes < self.crashes:
            s.charging = None
            s.crashes += 1

    @always
    def charged_once(self, s):
        return all(count <= 1 for count in s.charges.values())
