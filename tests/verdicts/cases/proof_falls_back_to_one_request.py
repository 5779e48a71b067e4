"""Right answer: violated, or at least a warning. Three requests violate `safe`, and `quorate check` finds that.

The proof for any number of requests is refuted, and the prover then reports a pass for the default of one.
"""

from dataclasses import dataclass

from quorate import BaseNode, System, SystemState, always, frozen, on_message, on_request, sometimes


@dataclass(frozen=True)
class R:
    f: bool


class N(BaseNode):
    bad: bool = False
    first: bool = False
    second: bool = False

    @on_request
    def go(self, r: R) -> None:
        self.first, self.second, self.bad = True, self.first, self.second
        self.broadcast(r)

    @on_message
    def hear(self, m: R) -> None:
        pass


@frozen
class M(System[N]):
    nodes: int = 2

    @always
    def safe(self, w: SystemState[N]) -> bool:
        return not any(n.bad for n in w.nodes.values())

    @sometimes
    def runs(self, w: SystemState[N]) -> bool:
        return True
