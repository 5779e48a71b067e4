"""Primary-backup that ships the suffix of an operation log in batches of two."""

from dataclasses import dataclass
from typing import Literal

from quorate import BaseNode, NodeId, on_message, on_timer


@dataclass(frozen=True)
class View:
    view: int
    primary: NodeId
    backup: NodeId | None


@dataclass(frozen=True)
class Ready:
    view: int


@dataclass(frozen=True)
class Request:
    id: int
    value: str | None


@dataclass(frozen=True)
class Reply:
    id: int
    value: str


@dataclass(frozen=True)
class Ship:
    view: int
    start: int
    ops: list[tuple[NodeId, Request]]


@dataclass(frozen=True)
class Ack:
    view: int
    length: int


class Server(BaseNode):
    number: int = 0
    role: Literal["idle", "primary", "backup"] = "idle"
    backup: NodeId | None = None
    service: NodeId | None = None
    ops: list[tuple[NodeId, Request]] = []
    acked: int | None = None  # how much of `ops` the backup of this view has
    inherited: int = 0
    waiting: set[int] = set()

    def start(self):
        self.set_timer("tick")

    @on_timer
    def tick(self):
        self.set_timer("tick")
        if self.role == "primary":
            self.ship()

    @on_message
    def enter(self, view: View, sender: NodeId):
        self.service = sender
        if view.view > self.number:
            self.number, self.backup = view.view, view.backup
            self.acked, self.waiting = None, set()
            if view.primary == self.me:
                self.role, self.inherited = "primary", len(self.ops)
                self.ship()
            else:
                self.role = "backup" if self.backup == self.me else "idle"
                self.ops = []
        if self.role == "primary":
            self.announce()

    @on_message
    def serve(self, request: Request, sender: NodeId):
        if self.role != "primary":
            return
        if (sender, request) not in self.ops:
            self.ops.append((sender, request))
        self.waiting.add(self.ops.index((sender, request)) + 1)
        self.ship()
        self.release()

    @on_message
    def store(self, batch: Ship, sender: NodeId):
        if batch.view != self.number or self.role != "backup":
            return
        for index, op in enumerate(batch.ops, batch.start):
            if index == len(self.ops):
                self.ops.append(op)
        self.send(sender, Ack(self.number, len(self.ops)))

    @on_message
    def advance(self, ack: Ack):
        if ack.view == self.number:
            self.acked = max(self.acked or 0, ack.length)
            self.announce()
            self.release()

    def replicated(self, length):
        return self.backup is None or (self.acked is not None and self.acked >= length)

    def ship(self):
        if not self.replicated(len(self.ops)):
            start = self.acked or 0
            self.send(self.backup, Ship(self.number, start, self.ops[start : start + 2]))

    def announce(self):
        if self.replicated(self.inherited):
            self.send(self.service, Ready(self.number))

    def read(self, length):
        return "".join(request.value or "" for _, request in self.ops[:length])

    def release(self):
        for length in filter(self.replicated, sorted(self.waiting)):
            self.waiting.remove(length)
            client, request = self.ops[length - 1]
            self.send(client, Reply(request.id, self.read(length)))
