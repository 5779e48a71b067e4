"""Raft with one entry in each message. A leader sends ahead without waiting, and a new one stays silent at first."""

from dataclasses import dataclass

from quorate import BaseNode, Durable, NodeId, on_message, on_request, on_timer


@dataclass(frozen=True)
class Write:
    value: int


@dataclass(frozen=True)
class Message:
    term: int


@dataclass(frozen=True)
class Canvass(Message):
    position: tuple[int, int]


@dataclass(frozen=True)
class Support(Message):
    pass


@dataclass(frozen=True)
class Push(Message):
    position: tuple[int, int]
    entries: tuple[tuple[int, int], ...]
    commit: int


@dataclass(frozen=True)
class Gap(Message):
    length: int


@dataclass(frozen=True)
class Have(Message):
    length: int


class Server(BaseNode):
    term: Durable[int] = 0
    vote: Durable[NodeId | None] = None
    log: Durable[tuple[tuple[int, int], ...]] = ()
    commit: int = 0
    voters: set[NodeId] = set()
    sent: dict[NodeId, int] = {}
    stored: dict[NodeId, int] = {}

    def start(self):
        self.set_timer("election")

    def view(self):
        role = "leader" if self.sent else "candidate" if self.voters else "follower"
        return {"role": role, "term": self.term, "log": [*map(list, self.log)], "commit": self.commit}

    def position(self, length):
        return self.log[length - 1][0] if length else 0, length

    @on_timer
    def election(self):
        self.set_timer("election")
        self.term, self.vote, self.voters = self.term + 1, self.me, {self.me}
        self.broadcast(Canvass(self.term, self.position(len(self.log))))

    @on_timer
    def heartbeat(self):
        self.set_timer("heartbeat")
        for peer in self.sent:
            self.push(peer)

    @on_request
    def write(self, request: Write):
        self.log += ((self.term, request.value),)
        self.heartbeat()

    def push(self, peer):
        length = self.sent[peer]
        self.send(peer, Push(self.term, self.position(length), self.log[length : length + 1], self.commit))
        self.sent[peer] = min(length + 1, len(self.log))

    @on_message
    def receive(self, m: Message, sender: NodeId):
        if m.term > self.term:
            self.term, self.vote, self.voters, self.sent, self.stored = m.term, None, set(), {}, {}
        match m:
            case Canvass() | Push() if m.term < self.term:
                self.send(sender, Message(self.term))
            case Canvass() if self.vote in (None, sender) and m.position >= self.position(len(self.log)):
                self.vote = sender
                self.send(sender, Support(self.term))
            case Support(self.term) if self.voters:
                self.voters.add(sender)
                if self.is_majority(self.voters):
                    self.voters, self.sent = set(), dict.fromkeys(self.peers, len(self.log))
                    self.stored = dict.fromkeys(self.peers, 0)
                    self.set_timer("heartbeat")
            case Push():
                self.send(sender, self.store(m))
            case Gap(self.term) if self.sent:
                self.sent[sender] = max(self.stored[sender], m.length)
                self.push(sender)
            case Have(self.term) if self.sent and m.length > self.stored[sender]:
                self.stored[sender] = m.length
                agreed = sorted(self.stored.values())[-(len(self.nodes) // 2)]
                if agreed > self.commit and self.position(agreed)[0] == self.term:
                    self.commit = agreed
                if self.sent[sender] < len(self.log):
                    self.push(sender)

    def store(self, m):
        self.voters, length = set(), m.position[1]
        if length > len(self.log) or self.position(length) != m.position:
            return Gap(self.term, min(length - 1, len(self.log)))
        for entry in m.entries:
            if self.log[length : length + 1] != (entry,):
                self.log = (*self.log[:length], entry)
            length += 1
        self.commit = max(self.commit, min(m.commit, length))
        return Have(self.term, length)
