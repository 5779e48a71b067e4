"""Exactly-once calls with sessions, a write-ahead log, and a resend on every third tick."""

from dataclasses import dataclass

from quorate import BaseNode, Durable, NodeId, on_message, on_request, on_timer


@dataclass(frozen=True)
class Append:
    id: int
    value: str


@dataclass(frozen=True)
class Get:
    id: int


@dataclass(frozen=True)
class Result:
    id: int
    value: str


@dataclass(frozen=True)
class Call:
    stamp: tuple[int, int]
    letter: str


@dataclass(frozen=True)
class Session:
    stamp: tuple[int, int] = (0, 0)
    result: str = ""


class Client(BaseNode, replies=Result):
    epoch: Durable[int] = 0
    call: Call | None = None
    ticks: int = 0

    def start(self):
        self.epoch += 1

    @on_request
    def begin(self, request: Append | Get):
        self.call = Call((self.epoch, request.id), getattr(request, "value", ""))
        self.set_timer("tick")
        self.transmit()

    def transmit(self):
        self.ticks = 0
        self.send(NodeId(1), self.call)

    @on_message
    def finish(self, session: Session):
        if self.call is not None and session.stamp == self.call.stamp:
            self.reply(Result(self.call.stamp[1], session.result))
            self.call = None
            self.cancel_timer("tick")

    @on_timer
    def tick(self):
        self.set_timer("tick")
        self.ticks += 1
        if self.ticks == 3:
            self.transmit()


class Server(BaseNode):
    wal: Durable[list[tuple[NodeId, Call]]] = []
    text: str = ""
    sessions: dict[NodeId, Session] = {}

    def start(self):
        for client, call in self.wal:
            self.execute(client, call)

    def execute(self, client, call):
        self.text += call.letter
        self.sessions[client] = Session(call.stamp, self.text)

    @on_message
    def serve(self, call: Call, sender: NodeId):
        if call.stamp > self.sessions.get(sender, Session()).stamp:
            self.wal.append((sender, call))
            self.execute(sender, call)
        if call.stamp == self.sessions[sender].stamp:
            self.send(sender, self.sessions[sender])
