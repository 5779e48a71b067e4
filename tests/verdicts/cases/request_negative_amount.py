"""Right answer: no silent pass and no proof. A running node accepts `Deposit(-1)`, which violates `safe`.

Setting `largest_int` silences the only warning, and nothing mentions negative numbers.
"""

from dataclasses import dataclass

from quorate import BaseNode, System, SystemState, always, frozen, on_message, on_request, sometimes


@dataclass(frozen=True)
class Ping: ...


@dataclass(frozen=True)
class Deposit:
    amount: int


class N(BaseNode):
    balance: int = 0

    @on_request
    def go(self, r: Deposit) -> None:
        self.balance += r.amount
        self.broadcast(Ping())

    @on_message
    def ping(self, m: Ping) -> None: ...


@frozen
class M(System[N]):
    nodes: int = 2
    largest_int: int = 2

    @always
    def safe(self, w: SystemState[N]) -> bool:
        return not any(n.balance < 0 for n in w.nodes.values())

    @sometimes
    def runs(self, w: SystemState[N]) -> bool:
        return True
