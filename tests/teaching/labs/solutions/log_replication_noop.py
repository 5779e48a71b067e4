"""Raft with a no-op at the start of each term, batches of two, and hints that skip a whole term."""

from dataclasses import dataclass
from typing import Literal

from quorate import BaseNode, Durable, NodeId, on_message, on_request, on_timer


@dataclass(frozen=True)
class Write:
    value: int


@dataclass(frozen=True)
class Message:
    term: int


@dataclass(frozen=True)
class Ask(Message):
    last: tuple[int, int]


@dataclass(frozen=True)
class Grant(Message):
    pass


@dataclass(frozen=True)
class Append(Message):
    prev: int
    prev_term: int
    log: list[tuple[int, int | None]]
    commit: int


@dataclass(frozen=True)
class Reject(Message):
    hint: int


@dataclass(frozen=True)
class Accept(Message):
    match: int


class Server(BaseNode):
    term: Durable[int] = 0
    vote: Durable[NodeId | None] = None
    log: Durable[list[tuple[int, int | None]]] = []
    role: Literal["follower", "candidate", "leader"] = "follower"
    commit: int = 0
    votes: set[NodeId] = set()
    next: dict[NodeId, int] = {}
    match: dict[NodeId, int] = {}

    def start(self):
        self.set_timer("election")

    def view(self):
        return {"role": self.role, "term": self.term, "log": [*map(list, self.log)], "commit": self.commit}

    def term_at(self, index):
        return self.log[index - 1][0] if index else 0

    def last(self):
        return self.term_at(len(self.log)), len(self.log)

    @on_timer
    def election(self):
        self.set_timer("election")
        self.term, self.vote, self.role, self.votes = self.term + 1, self.me, "candidate", {self.me}
        self.broadcast(Ask(self.term, self.last()))

    @on_timer
    def heartbeat(self):
        self.set_timer("heartbeat")
        for peer in self.peers:
            self.replicate(peer)

    @on_request
    def write(self, request: Write):
        self.log.append((self.term, request.value))
        self.heartbeat()

    def replicate(self, peer):
        prev = self.next[peer] - 1
        self.send(peer, Append(self.term, prev, self.term_at(prev), self.log[prev : prev + 2], self.commit))

    @on_message
    def receive(self, m: Message, sender: NodeId):
        if m.term > self.term:
            self.term, self.vote, self.role = m.term, None, "follower"
            self.cancel_timer("heartbeat")
        match m:
            case Ask() | Append() if m.term < self.term:
                self.send(sender, Message(self.term))
            case Ask(self.term) if self.vote in (None, sender) and m.last >= self.last():
                self.vote = sender
                self.send(sender, Grant(self.term))
            case Grant(self.term) if self.role == "candidate":
                self.votes.add(sender)
                if self.is_majority(self.votes):
                    self.role, self.next = "leader", dict.fromkeys(self.peers, len(self.log) + 1)
                    self.match = dict.fromkeys(self.peers, 0)
                    self.log.append((self.term, None))
                    self.heartbeat()
            case Append():
                self.send(sender, self.store(m))
            case Reject(self.term) if self.role == "leader":
                self.next[sender] = max(self.match[sender] + 1, min(self.next[sender], m.hint))
                self.replicate(sender)
            case Accept(self.term) if self.role == "leader":
                self.match[sender] = max(self.match[sender], m.match)
                self.next[sender] = self.match[sender] + 1
                stored = sorted([len(self.log), *self.match.values()], reverse=True)[len(self.nodes) // 2]
                if stored > self.commit and self.term_at(stored) == self.term:
                    self.commit = stored

    def store(self, m):
        self.role, log = "follower", self.log
        if m.prev > len(log):
            return Reject(self.term, len(log) + 1)
        if self.term_at(m.prev) != m.prev_term:
            return Reject(self.term, sum(term < self.term_at(m.prev) for term, _ in log) + 1)
        for index, entry in enumerate(m.log, m.prev):
            if index < len(log) and log[index][0] != entry[0]:
                del log[index:]
            if index == len(log):
                log.append(entry)
        match = m.prev + len(m.log)
        self.commit = max(self.commit, min(m.commit, match))
        return Accept(self.term, match)
