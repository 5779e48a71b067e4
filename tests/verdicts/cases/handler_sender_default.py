"""Right answer: a pass, or an error at the handler. A `sender` with a default never gets the sender."""

from dataclasses import dataclass

from quorate import BaseNode, NodeId, System, SystemState, always, frozen, on_message, on_request, sometimes


@dataclass(frozen=True)
class Go: ...


@dataclass(frozen=True)
class Ping: ...


class N(BaseNode):
    bad: bool = False

    @on_request
    def go(self, r: Go) -> None:
        self.broadcast(Ping())

    @on_message
    def ping(self, m: Ping, sender: NodeId | None = None) -> None:
        self.bad = sender is None


@frozen
class M(System[N]):
    nodes: int = 2

    @always
    def safe(self, w: SystemState[N]) -> bool:
        return not any(n.bad for n in w.nodes.values())

    @sometimes
    def runs(self, w: SystemState[N]) -> bool:
        return True
