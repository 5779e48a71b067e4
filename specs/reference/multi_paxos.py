"""Multi-Paxos: one instance of Paxos for each slot of a log, and one phase 1 for all of them.

Several servers may propose a command for a slot at the same time, and only one command may be chosen. So proposals
have numbered ballots. In phase 1, a majority of the acceptors promises a proposer to accept nothing from a lower
ballot, and reports what it has accepted. In phase 2, the proposer asks them to accept a command. A command is
chosen once a majority has accepted it in one ballot.

The proposer must repeat the reported command with the highest ballot, and is free only if none was reported. Any
two majorities overlap, so if a command was chosen, or still can be, that is the one that it repeats. One phase 1
covers all slots, so a stable leader needs one round trip for a command.

Timeouts affect only progress. Messages may be lost and reordered, and servers keep their disks. Every server is a
proposer, an acceptor and a learner. Unlike in the paper, servers do not own disjoint ballots: an acceptor promises
each ballot once, so only one proposer gets a majority for it. And a leader sends each acceptor the slots in order,
so a log has no gaps to fill with no-ops. Left out: snapshots and membership changes.

Source: Leslie Lamport, "Paxos Made Simple", 2001, sections 2.2 and 3.
"""

from dataclasses import dataclass
from typing import Annotated, Literal

from quorate import BaseNode, Between, Durable, Goal, MaxLen, NodeId, RequestId, System, SystemState
from quorate import always, frozen, on_message, on_request, on_timer, sometimes, tolerates

# Bounds limit a search. Running servers go beyond them.
Ballot = Annotated[int, Between(0, "max_ballot")]
Slot = Annotated[int, Between(0, "max_log")]
Id = RequestId[Annotated[int, Between(0, 0)]]


@dataclass(frozen=True)
class Write:
    id: Id
    value: str


@dataclass(frozen=True)
class Proposal:
    ballot: Ballot
    command: Write


@dataclass(frozen=True)
class Chosen:
    id: Id
    slot: Slot
    command: Write


@dataclass(frozen=True)
class Prepare:
    ballot: Ballot


@dataclass(frozen=True)
class Promise:
    ballot: Ballot
    accepted: Annotated[tuple[Proposal, ...], MaxLen("max_log")]


@dataclass(frozen=True)
class Accept:
    ballot: Ballot
    slot: Slot
    command: Write | None  # None in a heartbeat
    chosen: Slot


@dataclass(frozen=True)
class Accepted:
    ballot: Ballot
    slot: Slot


Log = Annotated[list[Proposal], MaxLen("max_log")]


class Server(BaseNode, replies=Chosen):
    promised: Durable[Ballot] = 0  # the highest ballot seen; a candidate's or a leader's own
    accepted: Durable[Log] = []  # the latest accepted proposal in each slot
    chosen: Slot = 0  # the number of slots that are known to be chosen
    role: Literal["follower", "candidate", "leader"] = "follower"
    promises: set[NodeId] = set()
    reported: Log = []  # in each slot, the highest proposal that the promises have reported
    next_slot: dict[NodeId, Slot] = {}  # how many slots each acceptor has accepted in this ballot

    def start(self) -> None:
        self.set_timer("election")

    def follow(self, ballot: int) -> None:
        """Promise to accept nothing below a ballot, and give up one's own."""
        self.promised, self.role = ballot, "follower"
        self.promises, self.reported, self.next_slot = set(), [], {}
        self.cancel_timer("heartbeat")
        self.set_timer("election")

    # -- phase 1: once for each leader --

    @on_timer
    def election(self) -> None:
        """Phase 1a. A server that hears from no leader promises itself a new ballot, and asks the others to."""
        self.follow(self.promised + 1)
        self.role, self.promises, self.reported = "candidate", {self.me}, list(self.accepted)
        self.broadcast(Prepare(self.promised))
        self.lead_if_promised()

    @on_message
    def promise(self, m: Prepare, proposer: NodeId) -> None:
        """Phase 1b. An acceptor promises a ballot higher than any that it has seen, and reports what it has accepted."""
        if m.ballot > self.promised:
            self.follow(m.ballot)
            self.send(proposer, Promise(m.ballot, tuple(self.accepted)))

    @on_message
    def count_promise(self, m: Promise, acceptor: NodeId) -> None:
        """A candidate keeps the highest reported proposal of each slot."""
        if m.ballot == self.promised and self.role == "candidate":
            self.promises.add(acceptor)
            self.reported = [
                self.highest(m, slot) for slot in range(max(len(self.reported), len(m.accepted)))
            ]
            self.lead_if_promised()

    def lead_if_promised(self) -> None:
        """With a majority, a candidate leads. In each slot it must propose the highest reported command again (P2c)."""
        if self.is_majority(self.promises):
            self.accepted = [Proposal(self.promised, old.command) for old in self.reported]
            self.role, self.reported = "leader", []
            self.next_slot = {peer: 0 for peer in self.peers}
            self.cancel_timer("election")
            self.set_timer("heartbeat")

    def highest(self, m: Promise, slot: int) -> Proposal:
        """Return the proposal with the highest ballot that has been reported for a slot."""
        if slot >= len(m.accepted) or (
            slot < len(self.reported) and self.reported[slot].ballot >= m.accepted[slot].ballot
        ):
            return self.reported[slot]
        return m.accepted[slot]

    # -- phase 2: once for each slot --

    @on_request
    def write(self, command: Write) -> None:
        """A leader may propose any command in a slot for which nothing was reported. It replies once that is chosen."""
        if self.role == "leader":
            slot = len(self.accepted)
            self.accepted.append(Proposal(self.promised, command))
            for peer in self.peers:
                if self.next_slot[peer] == slot:
                    self.send_next_slot(peer)
            if not self.peers:  # a single server is a majority
                self.chosen = slot + 1
                self.reply(Chosen(command.id, slot, command))

    @on_timer
    def heartbeat(self) -> None:
        """A leader repeats each proposal until it is accepted."""
        self.set_timer("heartbeat")
        for peer in self.peers:
            self.send_next_slot(peer)

    def send_next_slot(self, peer: NodeId) -> None:
        """Phase 2a. An acceptor gets a slot as soon as it has accepted the one before."""
        slot = self.next_slot[peer]
        command = self.accepted[slot].command if slot < len(self.accepted) else None
        self.send(peer, Accept(self.promised, slot, command, self.chosen))

    @on_message
    def accept(self, m: Accept, leader: NodeId) -> None:
        """Phase 2b. An acceptor accepts a proposal unless it has promised a higher ballot (P1a)."""
        if m.ballot >= self.promised:
            self.follow(m.ballot)
            # It has this leader's proposals for the earlier slots, so it can learn those that are chosen.
            self.chosen = max(self.chosen, min(m.chosen, m.slot))
            if m.command is not None:
                self.accepted[m.slot : m.slot + 1] = [Proposal(m.ballot, m.command)]
                self.send(leader, Accepted(m.ballot, m.slot))

    @on_message
    def count_accepted(self, m: Accepted, acceptor: NodeId) -> None:
        """A command is chosen when a majority has accepted it in one ballot."""
        if m.ballot == self.promised and self.role == "leader" and m.slot == self.next_slot[acceptor]:
            self.next_slot[acceptor] += 1
            acceptors = {n for n in self.nodes if n == self.me or self.next_slot[n] > m.slot}
            if m.slot == self.chosen and self.is_majority(acceptors):
                self.chosen += 1
                command = self.accepted[m.slot].command
                self.reply(Chosen(command.id, m.slot, command))
            if m.slot + 1 < len(self.accepted):
                self.send_next_slot(acceptor)


State = SystemState[Server]


@tolerates(nodes=3)
@frozen
class MultiPaxos(System[Server]):
    """Multi-Paxos in one file, on a network that loses and reorders messages."""

    nodes: int = 2
    lossy: bool = True
    crashes: int = 1
    requests: int = 2
    max_in_flight: int = 2
    max_ballot: int = 2
    max_log: int = 2
    strings: int = 2  # how many different values clients write

    serves = Goal.answers()

    @always
    def agreement(self, w: State) -> bool:
        """Clients are told of only one command for each slot."""
        return all(
            a.command == b.command
            for a in w.replies
            for b in w.replies
            if isinstance(a, Chosen) and isinstance(b, Chosen) and a.slot == b.slot
        )

    @always
    def learners_agree(self, w: State) -> bool:
        """A server that knows a slot to be chosen has the command that was acknowledged for it."""
        return all(
            s.accepted[c.slot].command == c.command
            for c in w.replies
            for s in w.nodes.values()
            if isinstance(c, Chosen) and c.slot < s.chosen
        )

    @sometimes
    def a_follower_learns(self, w: State) -> bool:
        return len(w.replies) > 0 and any(s.role == "follower" and s.chosen > 0 for s in w.nodes.values())
