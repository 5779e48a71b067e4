"""Right answer: `serves` is violated.

A client hears only the node that it asked. The head of the chain replies to a forwarded request, so a client of
any other node never gets an answer.
"""

from dataclasses import dataclass
from typing import Annotated

from quorate import (
    BaseNode,
    Between,
    Goal,
    Ordering,
    RequestId,
    System,
    SystemState,
    frozen,
    on_message,
    on_request,
    sometimes,
)

Id = RequestId[Annotated[int, Between(0, "requests")]]


@dataclass(frozen=True)
class Put:
    id: Id


@dataclass(frozen=True)
class Done:
    id: Id


@dataclass(frozen=True)
class Forward:
    id: int


class Store(BaseNode, replies=Done):
    chain: Ordering
    stored: bool = False

    @on_request
    def put(self, request: Put) -> None:
        self.send(self.chain[0], Forward(request.id))

    @on_message
    def apply(self, m: Forward) -> None:
        self.stored = True
        self.reply(Done(m.id))


@frozen
class M(System[Store]):
    nodes: int = 2
    serves = Goal.answers(everywhere=True, connected="all")

    @sometimes
    def answered(self, w: SystemState[Store]) -> bool:
        return len(w.replies) > 0
