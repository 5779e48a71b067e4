"""A store fences off old tokens, so each token has one writer in its log."""

from dataclasses import dataclass

from quorate import Durable, NodeId, Role, System, SystemState, always, frozen, on_message


@dataclass(frozen=True)
class Acquire: ...


@dataclass(frozen=True)
class Grant:
    token: int


@dataclass(frozen=True)
class Write:
    token: int


class Locker(Role, count=1):
    issued: Durable[int] = 0

    @on_message
    def acquire(self, m: Acquire, sender: NodeId) -> None:
        self.issued += 1
        self.send(sender, Grant(self.issued))


class Store(Role, count=1):
    fence: Durable[int] = 0
    log: Durable[list[tuple[int, NodeId]]] = []

    @on_message
    def write(self, m: Write, sender: NodeId) -> None:
        if m.token >= self.fence:
            self.fence = m.token
            self.log.append((m.token, sender))


class Client(Role):
    def start(self) -> None:
        self.send(self.one(Locker), Acquire())

    @on_message
    def grant(self, m: Grant) -> None:
        self.send(self.one(Store), Write(m.token))


@frozen
class Fencing(System[Locker | Store | Client]):
    nodes: int = 4
    lossy: bool = True
    crashes: int = 1

    @always
    def new_writer_has_larger_token(self, w: SystemState[Locker | Store | Client]) -> bool:
        return all(
            s.log[i][1] == s.log[j][1] or s.log[i][0] < s.log[j][0]
            for s in w.nodes.values()
            if isinstance(s, Store)
            for j in range(len(s.log))
            for i in range(j)
        )
