"""Right answer: a pass. The node removes the oldest entry of a dict, which Python defines, and any entry would do."""

from dataclasses import dataclass
from typing import Literal

from quorate import BaseNode, System, SystemState, always, frozen, on_message, on_request, sometimes


@dataclass(frozen=True)
class Ping: ...


@dataclass(frozen=True)
class Job:
    name: Literal["a", "b"]


class N(BaseNode):
    waiting: dict[str, int] = {}
    bad: bool = False

    @on_request
    def go(self, r: Job) -> None:
        self.waiting[r.name] = 1
        self.send(self.me, Ping())

    @on_message
    def ping(self, m: Ping) -> None:
        if self.waiting:
            del self.waiting[next(iter(self.waiting))]


@frozen
class M(System[N]):
    nodes: int = 2
    requests: int = 2

    @always
    def safe(self, w: SystemState[N]) -> bool:
        return not any(n.bad for n in w.nodes.values())

    @sometimes
    def runs(self, w: SystemState[N]) -> bool:
        return True
