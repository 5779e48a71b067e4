"""Right answer: a pass. The node asks one peer that it has not tried yet, and any would do."""

from dataclasses import dataclass

from quorate import BaseNode, NodeId, System, SystemState, always, frozen, on_message, on_request, sometimes


@dataclass(frozen=True)
class Go: ...


@dataclass(frozen=True)
class Ping: ...


class N(BaseNode):
    tried: set[NodeId] = set()
    bad: bool = False

    @on_request
    def go(self, r: Go) -> None:
        for p in self.peers:
            if p not in self.tried:
                self.tried.add(p)
                self.send(p, Ping())
                break

    @on_message
    def ping(self, m: Ping) -> None: ...


@frozen
class M(System[N]):
    nodes: int = 3

    @always
    def safe(self, w: SystemState[N]) -> bool:
        return not any(n.bad for n in w.nodes.values())

    @sometimes
    def runs(self, w: SystemState[N]) -> bool:
        return True
