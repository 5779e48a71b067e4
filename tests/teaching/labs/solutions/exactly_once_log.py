"""Calls are named by incarnation and id. The server keeps a log of appends, and does not record reads."""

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
class Request:
    name: str
    letter: str | None


@dataclass(frozen=True)
class Reply:
    name: str
    text: str


class Client(BaseNode, replies=Result):
    boots: Durable[int] = 0
    pending: Append | Get | None = None

    def start(self):
        self.boots += 1

    def name_call(self):
        return f"{self.me}.{self.boots}.{self.pending.id}"

    @on_request
    def call(self, request: Append | Get):
        self.pending = request  # it is first sent at the next tick
        self.set_timer("tick")

    @on_timer
    def tick(self):
        if self.pending is not None:
            self.send(NodeId(1), Request(self.name_call(), getattr(self.pending, "value", None)))
            self.set_timer("tick")

    @on_message
    def finish(self, reply: Reply):
        print("received", reply)
        if self.pending is not None and reply.name == self.name_call():
            self.reply(Result(self.pending.id, reply.text))
            self.pending = None


class Server(BaseNode):
    log: Durable[list[Request]] = []

    @on_message
    def execute(self, request: Request, sender: NodeId):
        if request.letter is not None and request not in self.log:
            self.log.append(request)
        end = self.log.index(request) + 1 if request in self.log else len(self.log)
        self.send(sender, Reply(request.name, "".join(entry.letter for entry in self.log[:end])))
