"""The primary sends its whole log, with many requests in flight. A backup learns of views only from those messages."""

from dataclasses import dataclass

from quorate import BaseNode, NodeId, on_message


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
class Log:
    view: int
    log: list[tuple[NodeId, Request]]


@dataclass(frozen=True)
class Has:
    view: int
    length: int


class Server(BaseNode):
    number: int = 0
    leads: bool = False
    backup: NodeId | None = None
    service: NodeId | None = None
    log: list[tuple[NodeId, Request]] = []
    stamp: tuple[int, int] = (0, 0)
    acked: int = -1

    @on_message
    def receive(self, message: View | Request | Log | Has, sender: NodeId):
        match message:
            case View(view, primary, backup) if view >= self.number and primary == self.me:
                if view > self.number:
                    self.acked = -1
                self.number, self.leads, self.backup, self.service = view, True, backup, sender
                self.replicate()
            case Request() if self.leads:
                if (sender, message) not in self.log:
                    self.log.append((sender, message))
                self.replicate()
            case Log(view, log) if view >= self.number:
                self.number, self.leads = view, False
                if (view, len(log)) > self.stamp:
                    self.log, self.stamp = log, (view, len(log))
                self.send(sender, Has(view, len(log)))
            case Has(view, length) if view == self.number:
                self.acked = max(self.acked, length)
                self.announce()

    def replicate(self):
        if self.backup is None:
            self.acked = len(self.log)
        if self.acked == len(self.log):
            self.announce()
        else:
            self.send(self.backup, Log(self.number, self.log))

    def announce(self):
        self.send(self.service, Ready(self.number))
        text, replies = "", {}
        for client, request in self.log[: self.acked]:
            text += request.value or ""
            replies[client] = max(replies.get(client, (0, "")), (request.id, text))
        for client, (id, value) in replies.items():
            self.send(client, Reply(id, value))
