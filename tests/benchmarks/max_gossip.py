"""A register that only grows, spread by gossip. No tool was tuned on it."""

from dataclasses import dataclass

from quorate import (
    BaseNode,
    Durable,
    Goal,
    System,
    SystemState,
    always,
    frozen,
    on_message,
    on_request,
    on_timer,
)


@dataclass(frozen=True)
class Raise:
    level: int


class Gauge(BaseNode, replies=Raise):
    level: Durable[int] = 0

    def start(self) -> None:
        self.set_timer("gossip")

    @on_request
    def lift(self, request: Raise) -> None:
        self.level = max(self.level, request.level)
        self.reply(Raise(self.level))

    @on_timer
    def gossip(self) -> None:
        self.broadcast(Raise(self.level))
        self.set_timer("gossip")

    @on_message
    def merge(self, m: Raise) -> None:
        self.level = max(self.level, m.level)


class Overwriting(Gauge):
    @on_message
    def merge(self, m: Raise) -> None:
        self.level = m.level


@frozen
class MaxGossip(System[Gauge]):
    lossy: bool = True
    crashes: int = 1
    requests: int = 2
    max_in_flight: int = 2
    largest_int: int = 2

    converges = Goal.converges(lambda node: node.level)

    @always
    def no_level_is_lost(self, w: SystemState[Gauge]) -> bool:
        return all(any(node.level >= reply.level for node in w.nodes.values()) for reply in w.replies)


@frozen
class Overwrites(MaxGossip, System[Overwriting]):
    """Broken: a message replaces a higher level."""
