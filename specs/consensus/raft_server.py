"""Raft, one server: the handlers for messages, timeouts and client requests.

Source: Diego Ongaro and John Ousterhout, "In Search of an Understandable Consensus Algorithm
(Extended Version)", 2014, figure 2, with the rule of section 5.4.2.

See `specs.consensus.raft` for the modelling decisions. A server learns about other servers only through
messages.
"""

from __future__ import annotations

from enum import Enum
from typing import TYPE_CHECKING, Annotated, Any, Generic, Never, Protocol

from checker.lang import (
    Between,
    CancelTimer,
    Durable,
    Map,
    MaxLen,
    NodeProtocol,
    Send,
    SetTimer,
    Size,
    Sort,
    Step,
    TypeVar,
    Volatile,
    evolve,
    frozen,
)


class Node(Sort, label="n"):
    """A server of the cluster."""


class Command(Sort, label="c"):
    """A client's command for the replicated state machine."""


Term = Annotated[int, Between(0, "max_term")]
Index = Annotated[int, Between(0, "max_log")]


@frozen
class Entry:
    """A log entry: the command, and the term in which a leader received it."""

    term: Term
    command: Command


Log = Annotated[tuple[Entry, ...], MaxLen("max_log")]


class Role(Enum):
    """The role of a server."""

    FOLLOWER = "follower"
    CANDIDATE = "candidate"
    LEADER = "leader"


class Timer(Enum):
    """The timers of a server."""

    ELECTION = "election"
    HEARTBEAT = "heartbeat"


# -- messages -------------------------------------------------------------------------------------


@frozen
class RequestVote:
    """Sent by a candidate to gather votes."""

    term: Term
    last_log_index: Index
    last_log_term: Term


@frozen
class VoteReply:
    """The reply to RequestVote."""

    term: Term
    granted: bool


@frozen
class AppendEntries:
    """Sent by the leader to replicate log entries; also used as a heartbeat."""

    term: Term
    prev_log_index: Index
    prev_log_term: Term
    entries: Log
    leader_commit: Index


@frozen
class AppendReply:
    """The reply to AppendEntries; on success, `match_index` is how far the logs are known to match."""

    term: Term
    success: bool
    match_index: Index


Message = RequestVote | VoteReply | AppendEntries | AppendReply


class InTerm(Protocol):
    """Any Raft message: each carries the term in which it was sent."""

    @property
    def term(self) -> int: ...


# -- the state ------------------------------------------------------------------------------------


@frozen
class Server:
    """The state of a server (figure 2, "State")."""

    current_term: Durable[Term]  # the latest term it has seen
    voted_for: Durable[Node | None]  # the candidate that got its vote in this term
    log: Durable[Log]
    role: Volatile[Role]
    commit_index: Volatile[Index]  # the highest entry known to be committed
    votes: Volatile[frozenset[Node]]  # candidate only: the servers that have voted for it
    next_index: Volatile[Map[Node, Annotated[int, Between(1, "max_log + 1")]]]  # leader only
    match_index: Volatile[Map[Node, Index]]  # leader only: the highest index replicated on each server


# -- the protocol ---------------------------------------------------------------------------------

# Type parameters for the server fields, messages and timers that a layer adds. Raft itself adds none.
S = TypeVar("S", bound=Server, default=Server)
M = TypeVar("M", bound=InTerm, default=Never)
T = TypeVar("T", default=Never)

if TYPE_CHECKING:
    Answers = Any  # so that one layer can reply to clients without the others knowing the type
else:
    Answers = Never  # Raft itself leaves that to the state machine

Next = Step[S, Node, Message | M, Timer | T, Answers]
TimerChange = SetTimer[Timer | T] | CancelTimer[Timer | T]


@frozen
class RaftServer(NodeProtocol[Node, S, Message | M, Timer | T, Command], Generic[S, M, T]):
    """The rules for servers (figure 2)."""

    nodes: Size[Node] = 3
    commands: Size[Command] = 1
    max_term: Annotated[int, Between(1, 99)] = 2
    max_log: Annotated[int, Between(1, 99)] = 2

    def boot(self, me: Node) -> Server:
        return Server(
            current_term=0,
            voted_for=None,
            log=(),
            role=Role.FOLLOWER,
            commit_index=0,
            votes=frozenset(),
            next_index=Map.fill(self.every(Node), 1),
            match_index=Map.fill(self.every(Node), 0),
        )

    def start(self, me: Node, server: S) -> Next[S, M, T]:
        return server, (SetTimer(Timer.ELECTION),)

    def timeout(self, me: Node, server: S, timer: Timer | T) -> Next[S, M, T]:
        match timer:
            case Timer.ELECTION:
                return self.start_election(me, server)
            case Timer.HEARTBEAT:
                return server, (*self.append_to_all(me, server), SetTimer(Timer.HEARTBEAT))
            case _:
                raise NotImplementedError("a subclass that adds a timer must handle it")

    def request(self, me: Node, server: S, command: Command) -> Next[S, M, T] | None:
        """A leader appends a client's command to its log; any other server refuses it."""
        if server.role is not Role.LEADER:
            return None
        leader = evolve(server, log=server.log + (Entry(server.current_term, command),))  # noqa: RUF005 - a running log is no tuple
        return self.advance_commit(leader), ()

    def receive(self, me: Node, server: S, sender: Node, message: Message | M) -> Next[S, M, T]:
        """All servers: on seeing a higher term, become a follower in that term, then handle the message."""
        if message.term <= server.current_term:
            return self.handle(me, server, sender, message)
        follower = self.follower(evolve(server, current_term=message.term, voted_for=None))
        after, effects = self.handle(me, follower, sender, message)
        return after, (*self.steps_down(server), *effects)

    def handle(self, me: Node, server: S, sender: Node, message: Message | M) -> Next[S, M, T]:
        match message:
            case RequestVote():
                return self.on_request_vote(me, server, sender, message)
            case VoteReply():
                return self.on_vote_reply(me, server, sender, message)
            case AppendEntries():
                return self.on_append_entries(me, server, sender, message)
            case AppendReply():
                return self.on_append_reply(me, server, sender, message)
            case _:
                raise NotImplementedError("a subclass that adds a message type must handle it")

    # elections

    def start_election(self, me: Node, server: S) -> Next[S, M, T]:
        """Candidates: increment the term, vote for self, and request votes from the others."""
        candidate = evolve(
            self.follower(server),
            current_term=server.current_term + 1,
            voted_for=me,
            role=Role.CANDIDATE,
            votes=frozenset({me}),
        )
        ask = RequestVote(candidate.current_term, len(server.log), self.last_term(server.log))
        if self.is_quorum(candidate, candidate.votes):
            return self.become_leader(me, candidate)
        return candidate, (*self.to_members(me, candidate, ask), SetTimer(Timer.ELECTION))

    def on_request_vote(self, me: Node, server: S, sender: Node, m: RequestVote) -> Next[S, M, T]:
        granted = (
            m.term == server.current_term
            and self.may_vote_for(server, sender)
            and self.is_up_to_date(server, m)
        )
        reply = Send(sender, VoteReply(server.current_term, granted))
        if not granted:
            return server, (reply,)
        return evolve(server, voted_for=sender), (reply, SetTimer(Timer.ELECTION))

    def may_vote_for(self, server: S, candidate: Node) -> bool:
        """True if the server's vote in this term is still free, or already this candidate's."""
        return server.voted_for in (None, candidate)

    def is_up_to_date(self, server: S, m: RequestVote) -> bool:
        """True if a candidate's log is at least as up-to-date as the server's (section 5.4.1)."""
        mine, theirs = self.last_term(server.log), m.last_log_term
        return theirs > mine or (theirs == mine and m.last_log_index >= len(server.log))

    def on_vote_reply(self, me: Node, server: S, sender: Node, m: VoteReply) -> Next[S, M, T]:
        if server.role is not Role.CANDIDATE or m.term != server.current_term or not m.granted:
            return server, ()
        candidate = evolve(server, votes=server.votes | {sender})
        if self.is_quorum(candidate, candidate.votes):
            return self.become_leader(me, candidate)
        return candidate, ()

    def become_leader(self, me: Node, server: S) -> Next[S, M, T]:
        """Leaders: reset the replication progress, and send initial heartbeats."""
        leader = evolve(
            self.follower(server),
            role=Role.LEADER,
            next_index=Map.fill(self.every(Node), len(server.log) + 1),
        )
        return leader, (
            *self.append_to_all(me, leader),
            CancelTimer(Timer.ELECTION),
            SetTimer(Timer.HEARTBEAT),
        )

    def is_quorum(self, server: S, nodes: frozenset[Node]) -> bool:
        """True if `nodes` is a majority of the voters, as this server knows them."""
        voters = self.voters(server)
        if voters == self.every(Node):
            return self.is_majority(nodes)
        return 2 * len(nodes & voters) > len(voters)

    def is_majority(self, nodes: frozenset[Node]) -> bool:
        return 2 * len(nodes) > self.nodes

    def voters(self, server: S) -> frozenset[Node]:
        """The servers that count towards a majority; a membership layer derives them from `server`."""
        return self.every(Node)

    # replication

    def append_to_all(self, me: Node, leader: S) -> tuple[Send[Node, Message | M], ...]:
        return tuple(self.append_to(leader, peer) for peer in self.every(Node) if peer != me)

    def append_to(self, leader: S, peer: Node) -> Send[Node, Message | M]:
        """Build the AppendEntries for a peer, with the entries from its `next_index` on."""
        previous = leader.next_index[peer] - 1
        entries = self.in_one_message(leader.log[previous:])
        prev_term = self.term_at(leader.log, previous)
        message = AppendEntries(leader.current_term, previous, prev_term, entries, leader.commit_index)
        return Send(peer, message)

    def in_one_message(self, entries: Log) -> Log:
        """The entries that fit in one message: here all of them."""
        return entries

    def on_append_entries(self, me: Node, server: S, sender: Node, m: AppendEntries) -> Next[S, M, T]:
        if m.term < server.current_term:
            return server, (Send(sender, AppendReply(server.current_term, False, 0)),)
        follower = self.follower_of(server, sender)
        if not self.has_previous(follower, m):
            refusal = AppendReply(m.term, False, self.refusal_hint(follower))
            return follower, (Send(sender, refusal), SetTimer(Timer.ELECTION))
        last = m.prev_log_index + len(m.entries)
        appended = evolve(
            follower,
            log=self.log_with(follower, m),
            commit_index=max(follower.commit_index, min(m.leader_commit, last)),
        )
        return appended, (Send(sender, AppendReply(m.term, True, last)), SetTimer(Timer.ELECTION))

    def has_previous(self, server: S, m: AppendEntries) -> bool:
        """True if the server has the entry that the new ones follow."""
        return self.has_entry(server.log, m.prev_log_index, m.prev_log_term)

    def refusal_hint(self, server: S) -> int:
        """The hint in a rejected AppendEntries: none here, so the leader backs up one entry at a time."""
        return 0

    def log_with(self, server: S, m: AppendEntries) -> Log:
        """The server's log after accepting the entries of a message that passed the consistency check."""
        return self.merge(server.log, m.prev_log_index, m.entries)

    def merge(self, log: Log, index: int, entries: Log) -> Log:
        """Append new entries after `index`, deleting a conflicting entry and all that follow it."""
        if log[index : index + len(entries)] == entries:
            return log
        return log[:index] + entries

    def on_append_reply(self, me: Node, server: S, sender: Node, m: AppendReply) -> Next[S, M, T]:
        if server.role is not Role.LEADER or m.term != server.current_term:
            return server, ()
        if m.success:
            return self.advance_commit(self.matched(server, sender, m.match_index)), ()
        leader = evolve(
            server, next_index=server.next_index.set(sender, self.next_after_refusal(server, sender, m))
        )
        return leader, (self.append_to(leader, sender),)

    def next_after_refusal(self, leader: S, peer: Node, m: AppendReply) -> int:
        """The next index to try after a refusal."""
        return max(1, leader.next_index[peer] - 1)

    def matched(self, leader: S, peer: Node, index: int) -> S:
        """Record that the peer has replicated the log up to `index`."""
        match = max(leader.match_index[peer], index)
        return evolve(
            leader,
            match_index=leader.match_index.set(peer, match),
            next_index=leader.next_index.set(peer, max(leader.next_index[peer], match + 1)),
        )

    def advance_commit(self, leader: S) -> S:
        """Commit the highest entry that a majority holds, if it may be committed by counting."""
        committable = [
            index
            for index in (len(leader.log), *leader.match_index.values())  # each server's last index
            if index > leader.commit_index
            and self.is_replicated(leader, index)
            and self.may_commit(leader, index)
        ]
        return evolve(leader, commit_index=max(committable, default=leader.commit_index))

    def is_replicated(self, leader: S, index: int) -> bool:
        """True if a majority, the leader included, holds the entry at an index."""
        voters = self.voters(leader)
        holders = [peer for peer in voters if leader.match_index[peer] >= index]
        return 2 * (len(holders) + 1) > len(voters)

    def may_commit(self, leader: S, index: int) -> bool:
        """Only entries of the leader's own term are committed by counting (section 5.4.2)."""
        return self.term_at(leader.log, index) == leader.current_term

    def knows_committed(self, leader: S) -> bool:
        """True if an entry of the leader's term is committed; until then its commit index may be stale."""
        return self.term_at(leader.log, leader.commit_index) == leader.current_term

    # helpers

    def follower(self, server: S) -> S:
        """The server as a follower, with its votes and replication progress reset."""
        return evolve(
            server,
            role=Role.FOLLOWER,
            votes=frozenset(),
            next_index=Map.fill(self.every(Node), 1),
            match_index=Map.fill(self.every(Node), 0),
        )

    def follower_of(self, server: S, leader: Node) -> S:
        """The server as a follower that has just heard from the leader of its term."""
        return self.follower(server)

    def steps_down(self, server: S) -> tuple[TimerChange[T], ...]:
        """The timer changes for becoming a follower; only a former leader needs any."""
        if server.role is Role.LEADER:
            return CancelTimer(Timer.HEARTBEAT), SetTimer(Timer.ELECTION)
        return ()

    def to_members(self, me: Node, server: S, message: Message | M) -> tuple[Send[Node, Message | M], ...]:
        """Send a message to all other servers; with changing membership, to the known members."""
        return self.to_all(me, message)

    def to_all(self, me: Node, message: Message | M) -> tuple[Send[Node, Message | M], ...]:
        return tuple(Send(peer, message) for peer in self.every(Node) if peer != me)

    def term_at(self, log: Log, index: int) -> int:
        """The term of the entry at an index; 0 before the first."""
        return 0 if index == 0 else log[index - 1].term

    def last_term(self, log: Log) -> int:
        return self.term_at(log, len(log))

    def has_entry(self, log: Log, index: int, term: int) -> bool:
        """True if a log has an entry of this term at this index."""
        return index <= len(log) and self.term_at(log, index) == term
