"""Raft that sends one entry with each heartbeat, and nothing in between."""

from dataclasses import dataclass
from typing import Any, Literal

from quorate import BaseNode, Durable, NodeId, on_message, on_request, on_timer


@dataclass(frozen=True)
class Write:
    value: int


@dataclass(frozen=True)
class Entry:
    term: int
    value: int | None


@dataclass(frozen=True)
class RequestVote:
    term: int
    last_log_index: int
    last_log_term: int


@dataclass(frozen=True)
class Vote:
    term: int


@dataclass(frozen=True)
class AppendEntries:
    term: int
    prev_log_index: int
    prev_log_term: int
    entry: Entry | None
    leader_commit: int


@dataclass(frozen=True)
class AppendReply:
    term: int
    success: bool
    match_index: int


class Server(BaseNode):
    term: Durable[int] = 0
    voted_for: Durable[NodeId | None] = None
    log: Durable[list[Entry]] = []
    role: Literal["follower", "candidate", "leader"] = "follower"
    commit: int = 0
    votes: set[NodeId] = set()
    next_index: dict[NodeId, int] = {}
    match_index: dict[NodeId, int] = {}

    def start(self) -> None:
        self.set_timer("election")

    def term_at(self, index: int) -> int:
        return self.log[index - 1].term if index > 0 else 0

    @on_message
    def update_term(self, m: RequestVote | Vote | AppendEntries | AppendReply) -> None:
        if m.term > self.term:
            self.term, self.role, self.voted_for = m.term, "follower", None
            self.votes, self.next_index, self.match_index = set(), {}, {}
            self.cancel_timer("heartbeat")

    @on_timer
    def election(self) -> None:
        self.set_timer("election")
        if self.role != "leader":
            self.term += 1
            self.role, self.voted_for, self.votes = "candidate", self.me, {self.me}
            self.broadcast(RequestVote(self.term, len(self.log), self.term_at(len(self.log))))

    @on_message
    def vote(self, m: RequestVote, sender: NodeId) -> None:
        fresh = (m.last_log_term, m.last_log_index) >= (self.term_at(len(self.log)), len(self.log))
        if m.term == self.term and self.voted_for in (None, sender) and fresh:
            self.voted_for = sender
            self.send(sender, Vote(self.term))
            self.set_timer("election")

    @on_message
    def count_vote(self, m: Vote, voter: NodeId) -> None:
        if m.term == self.term and self.role == "candidate":
            self.votes.add(voter)
            if self.is_majority(self.votes):
                self.role, self.votes = "leader", set()
                self.next_index = {p: len(self.log) + 1 for p in self.peers}
                self.match_index = dict.fromkeys(self.peers, 0)
                self.set_timer("heartbeat")

    @on_timer
    def heartbeat(self) -> None:
        self.set_timer("heartbeat")
        for p in self.peers:
            self.send_entry(p)

    def send_entry(self, p: NodeId) -> None:
        i = self.next_index[p]
        entry = self.log[i - 1] if i <= len(self.log) else None
        self.send(p, AppendEntries(self.term, i - 1, self.term_at(i - 1), entry, self.commit))

    @on_request
    def write(self, request: Write) -> None:
        if self.role == "leader":
            self.log.append(Entry(self.term, request.value))

    @on_message
    def append_entries(self, m: AppendEntries, leader: NodeId) -> None:
        if m.term == self.term:
            self.role, self.votes = "follower", set()
            self.set_timer("election")
        index = m.prev_log_index
        if m.term < self.term or index > len(self.log) or self.term_at(index) != m.prev_log_term:
            self.send(leader, AppendReply(self.term, False, 0))
            return
        if m.entry is not None:
            index += 1
            if index > len(self.log) or self.term_at(index) != m.entry.term:
                self.log[index - 1 :] = [m.entry]
        self.commit = max(self.commit, min(m.leader_commit, index))
        self.send(leader, AppendReply(self.term, True, index))

    @on_message
    def count_reply(self, m: AppendReply, f: NodeId) -> None:
        if m.term == self.term and self.role == "leader":
            if m.match_index > self.match_index[f]:
                self.match_index[f] = m.match_index
                self.next_index[f] = max(self.next_index[f], m.match_index + 1)
                self.commit_up_to(m.match_index)
            elif not m.success and self.next_index[f] > self.match_index[f] + 1:
                self.next_index[f] -= 1
                self.send_entry(f)

    def commit_up_to(self, index: int) -> None:
        holders = {n for n in self.nodes if n == self.me or self.match_index[n] >= index}
        if self.is_majority(holders) and self.term_at(index) == self.term:
            self.commit = max(self.commit, index)

    def view(self) -> Any:
        log = [[entry.term, entry.value] for entry in self.log]
        return {"role": self.role, "term": self.term, "log": log, "commit": self.commit}
