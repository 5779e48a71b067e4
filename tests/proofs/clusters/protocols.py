"""Small clusters in plain Python, without lemmas."""

from dataclasses import dataclass
from typing import Annotated, Literal

from quorate import (
    Between,
    Cluster,
    Durable,
    Map,
    Reply,
    Send,
    SetTimer,
    Size,
    Sort,
    Volatile,
    always,
    evolve,
    frozen,
    one_of,
    subset_of,
)

from checker.lang.world import Given


class Node(Sort, label="n"):
    """A node."""


# -- a lock server, which does not tolerate duplicates --


@dataclass
class Locker:
    free: Durable[bool]
    holds: Durable[bool]
    server: Durable[Node | None]


@frozen
class LockServer(
    Cluster[Node, Locker, Literal["acquire", "grant", "release"], None, Literal["lock", "unlock"]]
):
    nodes: Size[Node] = 3
    requests: int = 3

    def candidates(self):
        return self.every(Node)

    def boots(
        self, lost: frozenset[Given[Node]] = subset_of(Cluster.first_sends), server: Node = one_of(candidates)
    ):
        w = super().boots(lost)
        return evolve(w, nodes=Map({n: Locker(n == server, False, server) for n in w.nodes}))

    def boot(self, me):
        return Locker(False, False, None)

    def request(self, me, node, command):
        if node.server is None or node.holds != (command == "unlock"):
            return None
        node.holds = False
        return node, [Send(node.server, "acquire" if command == "lock" else "release")]

    def receive(self, me, node, sender, message):
        if message == "acquire" and node.free:
            node.free = False
            return node, [Send(sender, "grant")]
        if message == "grant":
            node.holds = True
        if message == "release":
            node.free = True
        return node, []

    @always
    def mutual_exclusion(self, w):
        return all(a == b for a in w.nodes for b in w.nodes if w.nodes[a].holds and w.nodes[b].holds)


# -- an election by majority --

Term = Annotated[int, Between(0, "max_term")]


@dataclass
class Voter:
    term: Durable[Term]
    votes: Volatile[set[Node]]
    leads: Volatile[bool]


@dataclass(frozen=True)
class RequestVote:
    term: Term


@dataclass(frozen=True)
class Vote:
    term: Term


@frozen
class Election(Cluster[Node, Voter, RequestVote | Vote, Literal["election"]]):
    nodes: Size[Node] = 3
    max_term: int = 2
    lossy: bool = True
    crashes: int = 1

    def boot(self, me):
        return Voter(0, set(), False)

    def start(self, me, node):
        return node, [SetTimer("election")]

    def timeout(self, me, node, timer):
        requests = [Send(peer, RequestVote(node.term + 1)) for peer in self.every(Node) if peer != me]
        return Voter(node.term + 1, {me}, False), [*requests, SetTimer("election")]

    def receive(self, me, node, sender, message):
        if isinstance(message, RequestVote) and message.term > node.term:
            return Voter(message.term, set(), False), [Send(sender, Vote(message.term))]
        if isinstance(message, Vote) and message.term == node.term:
            node.votes.add(sender)
            node.leads = self.is_quorum(node.votes)
        return node, []

    def is_quorum(self, votes):
        return 2 * len(votes) > self.nodes

    @always
    def election_safety(self, w):
        return all(
            a == b or w.nodes[a].term != w.nodes[b].term
            for a in w.nodes
            for b in w.nodes
            if w.nodes[a].leads and w.nodes[b].leads
        )


# -- replication to all backups --


@dataclass
class Replica:
    version: Durable[int]
    acks: Volatile[set[Node]]


@dataclass(frozen=True)
class Update:
    version: int


@dataclass(frozen=True)
class Ack:
    version: int


@frozen
class PrimaryBackup(Cluster[Node, Replica, Update | Ack, None, Literal["write"], int]):
    nodes: Size[Node] = 2
    lossy: bool = True
    crashes: int = 1
    requests: int = 2

    def boot(self, me):
        return Replica(0, set())

    def request(self, me, node, command):
        node.version += 1
        node.acks = {me}
        return node, [Send(peer, Update(node.version)) for peer in self.every(Node) if peer != me]

    def receive(self, me, node, sender, message):
        if isinstance(message, Update):
            if message.version > node.version:
                node = Replica(message.version, set())
            return node, [Send(sender, Ack(message.version))]
        if message.version == node.version:
            node.acks.add(sender)
        return node, [Reply(node.version)] if node.acks == self.every(Node) else []

    @always
    def durability(self, w):
        return all(node.version >= version for version in w.replies for node in w.nodes.values())


# -- two-phase commit --


@dataclass
class Site:
    phase: Durable[Literal["working", "collecting", "prepared", "committed", "aborted"]]
    yes: Volatile[set[Node]]


@frozen
class TwoPhaseCommit(Cluster[Node, Site, Literal["prepare", "yes", "commit", "abort"], None, bool]):
    nodes: Size[Node] = 3
    crashes: int = 1
    requests: int = 2

    def boot(self, me):
        return Site("working", set())

    def broadcast(self, me, message):
        return [Send(peer, message) for peer in self.every(Node) if peer != me]

    def request(self, me, node, commit):
        if commit and node.phase == "working":
            return Site("collecting", {me}), self.broadcast(me, "prepare")
        if not commit and node.phase in ("working", "collecting"):
            return Site("aborted", set()), self.broadcast(me, "abort")
        return None

    def receive(self, me, node, sender, message):
        effects = []
        if message == "prepare" and node.phase == "working":
            node.phase = "prepared"
            effects.append(Send(sender, "yes"))
        elif message == "yes" and node.phase == "collecting":
            node.yes.add(sender)
            if len(node.yes) == self.nodes:
                node.phase = "committed"
                effects += self.broadcast(me, "commit")
        elif message == "commit":
            node.phase = "committed"
        elif message == "abort":
            node.phase = "aborted"
        return node, effects

    @always
    def agreement(self, w):
        phases = {node.phase for node in w.nodes.values()}
        return not ("committed" in phases and "aborted" in phases)
