"""A chain of two: the primary sends its whole state after each request, and the backup answers the clients."""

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
class State:
    version: tuple[int, int]
    text: str
    results: dict[NodeId, Reply]
    client: NodeId | None


@dataclass(frozen=True)
class Copied:
    view: int


class Server(BaseNode):
    number: int = 0
    primary: NodeId | None = None
    backup: NodeId | None = None
    service: NodeId | None = None
    version: tuple[int, int] = (0, 0)
    text: str = ""
    results: dict[NodeId, Reply] = {}

    @on_message
    def enter(self, view: View, sender: NodeId):
        if view.view > self.number:
            self.number, self.primary, self.backup = view.view, view.primary, view.backup
            self.service = sender
            if view.primary == self.me:
                self.version = view.view, 0
        self.pass_on(None)

    @on_message
    def serve(self, request: Request, client: NodeId):
        if self.primary == self.me:
            if client not in self.results or request.id > self.results[client].id:
                self.text += request.value or ""
                self.results[client] = Reply(request.id, self.text)
                self.version = self.version[0], self.version[1] + 1
            self.pass_on(client)

    def pass_on(self, client):
        if self.primary != self.me:
            return
        if self.backup is None:
            self.finish(client)
        else:
            self.send(self.backup, State(self.version, self.text, self.results, client))

    @on_message
    def install(self, state: State, sender: NodeId):
        if state.version[0] == self.number:
            if state.version > self.version:
                self.version, self.text, self.results = state.version, state.text, state.results
            if state.client is None:
                self.send(sender, Copied(state.version[0]))
            else:
                self.finish(state.client)

    @on_message
    def confirm(self, copied: Copied):
        if copied.view == self.number:
            self.finish(None)

    def finish(self, client):
        if client is None:
            self.send(self.service, Ready(self.number))
        else:
            self.send(client, self.results[client])
