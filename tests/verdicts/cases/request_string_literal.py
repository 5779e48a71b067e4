"""Right answer: no silent pass and no proof. A running node accepts `Cmd("delete")`, which violates `safe`.

Clients send only "a" and "b", although the handler names another string.
"""

from dataclasses import dataclass

from quorate import BaseNode, System, SystemState, always, frozen, on_message, on_request, sometimes


@dataclass(frozen=True)
class Ping: ...


@dataclass(frozen=True)
class Cmd:
    op: str


class N(BaseNode):
    bad: bool = False

    @on_request
    def go(self, r: Cmd) -> None:
        if r.op == "delete":
            self.bad = True
        self.broadcast(Ping())

    @on_message
    def ping(self, m: Ping) -> None: ...


@frozen
class M(System[N]):
    nodes: int = 2
    strings: int = 2

    @always
    def safe(self, w: SystemState[N]) -> bool:
        return not any(n.bad for n in w.nodes.values())

    @sometimes
    def runs(self, w: SystemState[N]) -> bool:
        return True
