"""Right answer: `safe` is violated, or an error at the call.

With roles, `multicast` uses up a generator while it checks the receivers, and then sends nothing.
"""

from dataclasses import dataclass

from quorate import Role, System, SystemState, always, frozen, on_message, sometimes


@dataclass(frozen=True)
class Go: ...


@dataclass(frozen=True)
class Ping: ...


class S(Role, count=1):
    bad: bool = False

    def start(self) -> None:
        self.multicast((p for p in self.peers), Ping())
        self.send(self.me, Go())

    @on_message
    def go(self, m: Go) -> None: ...


class C(Role):
    bad: bool = False

    @on_message
    def ping(self, m: Ping) -> None:
        self.bad = True


@frozen
class M(System[S | C]):
    nodes: int = 2

    @always
    def safe(self, w: SystemState[S | C]) -> bool:
        return not any(n.bad for n in w.nodes.values())

    @sometimes
    def runs(self, w: SystemState[S | C]) -> bool:
        return True
