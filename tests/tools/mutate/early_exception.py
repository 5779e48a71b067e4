"""A cluster that raises beyond a literal bound, where no trace can be replayed, and violates `low` only later."""

from typing import Annotated

from quorate import BaseNode, Between, System, SystemState, always, frozen, on_timer


class Node(BaseNode):
    ticks: Annotated[int, Between(0, 2)] = 0
    round: Annotated[int, Between(0, "max_round")] = 0

    def start(self) -> None:
        self.set_timer("tick")
        self.set_timer("advance")

    @on_timer
    def tick(self) -> None:
        self.ticks += 1
        if self.ticks > 3:
            raise ValueError("beyond the literal bound")
        self.set_timer("tick")

    @on_timer
    def advance(self) -> None:
        if self.ticks == 0:
            self.round += 1
        self.set_timer("advance")


@frozen
class Early(System[Node]):
    nodes: int = 1
    max_round: int = 1

    @always
    def low(self, w: SystemState[Node]) -> bool:
        return all(n.round < 6 for n in w.nodes.values())
