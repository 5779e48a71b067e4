"""No roles: every field is durable. Refusals are silent, candidates ask again, and even a leader may time out."""

from dataclasses import dataclass

from quorate import BaseNode, Constant, Durable, NodeId, on_message, on_timer


@dataclass(frozen=True)
class RequestVote:
    term: int
    last_term: int
    last_index: int


@dataclass(frozen=True)
class Vote:
    term: int
    granted: bool


@dataclass(frozen=True)
class Heartbeat:
    term: int


@dataclass(frozen=True)
class HeartbeatReply:
    term: int


class Server(BaseNode):
    last_term: Constant[int] = 0
    last_index: Constant[int] = 0

    term: Durable[int] = 0
    choice: Durable[NodeId | None] = None
    supporters: Durable[set[NodeId]] = set()

    def start(self):
        self.set_timer("election")
        self.set_timer("heartbeat")

    @on_timer
    def election(self):
        self.set_timer("election")
        self.term, self.choice, self.supporters = self.term + 1, self.me, {self.me}
        self.heartbeat()

    @on_timer
    def heartbeat(self):
        self.set_timer("heartbeat")
        if self.is_majority(self.supporters):
            self.broadcast(Heartbeat(self.term))
        elif self.choice == self.me:
            for peer in self.peers - self.supporters:
                self.send(peer, RequestVote(self.term, self.last_term, self.last_index))

    @on_message
    def receive(self, m: RequestVote | Vote | Heartbeat | HeartbeatReply, sender: NodeId):
        if m.term > self.term:
            self.term, self.choice, self.supporters = m.term, None, set()
        match m:
            case Heartbeat():
                self.send(sender, HeartbeatReply(self.term))
            case Vote(self.term):
                self.supporters.add(sender)
            case RequestVote(self.term) if self.choice in (None, sender):
                if (m.last_term, m.last_index) >= (self.last_term, self.last_index):
                    self.choice = sender
                    self.send(sender, Vote(self.term, True))
