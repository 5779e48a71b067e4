"""Passes: a node retries twice, and the property allows two attempts.

`max_retries` is part of the protocol, although it is named like a bound.
"""

from dataclasses import dataclass

from quorate import (
    BaseNode,
    Constant,
    System,
    SystemState,
    always,
    final,
    frozen,
    on_message,
    on_timer,
    sometimes,
)


@dataclass(frozen=True)
class Ping: ...


class Peer(BaseNode):
    max_retries: Constant[int] = 2
    attempts: int = 0
    heard: bool = False

    def start(self) -> None:
        self.set_timer("retry")

    @on_timer
    def retry(self) -> None:
        if self.attempts < self.max_retries:
            self.attempts += 1
            self.broadcast(Ping())
            self.set_timer("retry")

    @on_message
    def hear(self, m: Ping) -> None:
        self.heard = True


@frozen
class Retries(System[Peer]):
    nodes: int = 2

    @always
    def at_most_two_attempts(self, w: SystemState[Peer]) -> bool:
        return all(peer.attempts <= 2 for peer in w.nodes.values())

    @sometimes
    def all_hear(self, w: SystemState[Peer]) -> bool:
        return all(peer.heard for peer in w.nodes.values())

    @final
    def may_rest(self, w: SystemState[Peer]) -> bool:
        return True
