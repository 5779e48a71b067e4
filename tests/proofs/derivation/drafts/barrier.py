"""A reusable all-to-all barrier keeps nodes within one phase of each other."""

from dataclasses import dataclass

from quorate import BaseNode, Durable, NodeId, System, SystemState, always, each, frozen, on_message, on_timer


@dataclass(frozen=True)
class Arrived:
    phase: int


class Worker(BaseNode):
    phase: Durable[int] = 0
    seen: dict[NodeId, int] = each(0)

    def start(self) -> None:
        self.set_timer("work")

    @on_timer
    def work(self) -> None:
        if all(self.seen[n] >= self.phase for n in self.peers):
            self.phase += 1
        self.broadcast(Arrived(self.phase))
        self.set_timer("work")

    @on_message
    def arrived(self, m: Arrived, sender: NodeId) -> None:
        self.seen[sender] = max(self.seen[sender], m.phase)


@frozen
class Barrier(System[Worker]):
    lossy: bool = True
    crashes: int = 1

    @always
    def in_step(self, w: SystemState[Worker]) -> bool:
        return all(a.phase <= b.phase + 1 for a in w.nodes.values() for b in w.nodes.values())
