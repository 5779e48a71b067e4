"""Stop-and-wait delivers a prefix of the sender's data to each receiver."""

from dataclasses import dataclass

from quorate import (
    Durable,
    NodeId,
    Role,
    System,
    SystemState,
    always,
    each,
    frozen,
    on_message,
    on_request,
    on_timer,
)


@dataclass(frozen=True)
class Put:
    bit: bool


@dataclass(frozen=True)
class Data:
    index: int
    bit: bool


@dataclass(frozen=True)
class Ack:
    length: int


class Sender(Role, count=1):
    data: Durable[list[bool]] = []
    acked: dict[NodeId, int] = each(0)

    @on_request
    def put(self, request: Put) -> None:
        self.data.append(request.bit)
        self.set_timer("resend")

    @on_timer
    def resend(self) -> None:
        for n in self.all(Receiver):
            if self.acked[n] < len(self.data):
                self.send(n, Data(self.acked[n], self.data[self.acked[n]]))
        self.set_timer("resend")

    @on_message
    def ack(self, m: Ack, sender: NodeId) -> None:
        self.acked[sender] = max(self.acked[sender], m.length)


class Receiver(Role):
    data: Durable[list[bool]] = []

    @on_message
    def receive(self, m: Data, sender: NodeId) -> None:
        if m.index == len(self.data):
            self.data.append(m.bit)
        self.send(sender, Ack(len(self.data)))


@frozen
class StopAndWait(System[Sender | Receiver]):
    lossy: bool = True
    crashes: int = 1

    @always
    def received_is_a_prefix(self, w: SystemState[Sender | Receiver]) -> bool:
        return all(
            len(r.data) <= len(s.data) and all(r.data[i] == s.data[i] for i in range(len(r.data)))
            for s in w.nodes.values()
            if isinstance(s, Sender)
            for r in w.nodes.values()
        )
