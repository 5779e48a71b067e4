"""Right answer: `serves` is violated.

A request is accepted, and is answered only when a second one fills the batch. A lone client waits forever.
"""

from dataclasses import dataclass
from typing import Annotated

from quorate import (
    BaseNode,
    Between,
    Goal,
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
class Seen: ...


class Store(BaseNode, replies=Done):
    batch: list[int] = []

    @on_request
    def put(self, request: Put) -> None:
        self.batch.append(request.id)
        if len(self.batch) == 2:  # no timer flushes a half-full batch
            for id in self.batch:
                self.reply(Done(id))
            self.batch = []
        self.broadcast(Seen())

    @on_message
    def note(self, m: Seen) -> None: ...


@frozen
class M(System[Store]):
    nodes: int = 2
    requests: int = 2
    serves = Goal.answers()

    @sometimes
    def answered(self, w: SystemState[Store]) -> bool:
        return len(w.replies) > 0
