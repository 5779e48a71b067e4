"""A server filters retried calls by sequence number."""

from dataclasses import dataclass

from quorate import Durable, NodeId, Role, System, SystemState, always, each, frozen, on_message, on_timer


@dataclass(frozen=True)
class Call:
    seq: int


@dataclass(frozen=True)
class Result:
    seq: int


class Server(Role, count=1):
    last: Durable[dict[NodeId, int]] = each(0)
    executed: Durable[dict[NodeId, int]] = each(0)

    @on_message
    def call(self, m: Call, sender: NodeId) -> None:
        if m.seq > self.last[sender]:
            self.last[sender] = m.seq
            self.executed[sender] += 1
        self.send(sender, Result(m.seq))


class Client(Role):
    seq: Durable[int] = 1

    def start(self) -> None:
        self.set_timer("retry")

    @on_timer
    def retry(self) -> None:
        self.send(self.one(Server), Call(self.seq))
        self.set_timer("retry")

    @on_message
    def result(self, m: Result) -> None:
        if m.seq == self.seq:
            self.seq += 1


@frozen
class AtMostOnce(System[Server | Client]):
    lossy: bool = True
    crashes: int = 1

    @always
    def no_call_runs_twice(self, w: SystemState[Server | Client]) -> bool:
        return all(
            s.executed[n] <= c.seq
            for s in w.nodes.values()
            if isinstance(s, Server)
            for n, c in w.nodes.items()
            if isinstance(c, Client)
        )
