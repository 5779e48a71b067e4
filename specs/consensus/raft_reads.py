"""Reads that see the latest write, without an entry in the log: ReadIndex, as a layer on `specs.consensus.raft_server`.

Source: Diego Ongaro, "Consensus: Bridging Theory and Practice", PhD thesis, Stanford, 2014, section 6.4.

A leader may have been replaced without knowing it.  So it answers a read only when

1. an entry of its own term is committed: then it knows all that earlier leaders have committed;
2. a majority has confirmed, after the read came, that it knows of no later term;
3. the state machine has applied what was committed when these confirmations were asked for.

One round of confirmations serves all reads that wait.  A read that comes during a round waits for the next one.

Modelling decisions.

- Reads are counted in each term of a leader.  A round has the number of the last read that it serves, so no
  confirmation of an earlier round counts.
- `Reply(ReadIndex(term, reads, index))` says that the first `reads` reads of the term may be answered once the state
  machine has applied the entries up to `index`.  The state machine is left out, as in `raft`.
- Confirmations change no server.  A server in an earlier term confirms too: it has voted for no later leader.  A leader
  that is replaced hears that by the answers to its heartbeats, and then drops its reads.
- A new leader that gets no write can answer no read.  So a running server has `first_entries`, an empty one that each
  leader appends as it is elected.  This is an election, and right after it a request.  So the model has both apart.
"""

from __future__ import annotations

from typing import Annotated, Generic, Never, cast

from checker.lang import (
    Between,
    Cluster,
    Reply,
    Send,
    TypeVar,
    Volatile,
    World,
    always,
    evolve,
    extend,
    frozen,
    one_of,
    sometimes,
    subset_of,
)
from checker.lang.world import Given
from specs.consensus import raft_server
from specs.consensus.raft import Raft
from specs.consensus.raft_server import Command, Entry, Index, Log, Node, Role, Server, Term, Timer
from specs.consensus.raft_world import Extended, History

Count = Annotated[int, Between(0, "max_reads")]


@frozen
class Read:
    """A request that changes nothing."""


@frozen
class ReadIndex:
    """The answer to the first reads that came in a term: the state machine has to have applied so many entries."""

    term: Term
    reads: Count
    index: Index


@frozen
class Confirm:
    """From a leader with reads: does anybody know of a later term?"""

    term: Term
    round: Count


@frozen
class Confirmed:
    """The answer to Confirm, if there is none."""

    term: Term
    round: Count


Reading = Confirm | Confirmed
Message = raft_server.Message | Reading


@frozen
class Reader(Server):
    """What a server holds that answers reads; all of it is of a leader, in its term."""

    reads: Volatile[Count] = 0  # how many have come
    round: Volatile[Count] = 0  # how many of them the last round is for
    read_index: Volatile[Index | None] = None  # during a round: what was committed when it began
    confirmed_by: Volatile[frozenset[Node]] = frozenset()  # during a round


S = TypeVar("S", bound=Reader, default=Reader)
M = TypeVar("M", bound=raft_server.InTerm, default=Never)
T = TypeVar("T", default=Never)

Next = raft_server.Next[S, Reading | M, T]


@frozen
class ReadServer(raft_server.RaftServer[S, Reading | M, T], Generic[S, M, T]):
    """The rules for servers, with reads."""

    max_reads: Annotated[int, Between(1, 99)] = 4

    def boot(self, me: Node) -> Reader:
        return extend(super().boot(me), Reader)

    def follower(self, server: S) -> S:
        """A server that does not lead answers no reads."""
        return evolve(super().follower(server), reads=0, round=0, read_index=None, confirmed_by=frozenset())

    def request(self, me: Node, server: S, command: Command | Read) -> Next[S, M, T] | None:
        """A leader takes every read, though it may not be able to answer yet."""
        if not isinstance(command, Read):
            taken = super().request(me, server, command)
            return None if taken is None else self.next_round(me, taken)
        if server.role is not Role.LEADER:
            return None
        return self.next_round(me, (evolve(server, reads=server.reads + 1), ()))

    def timeout(self, me: Node, server: S, timer: Timer | T) -> Next[S, M, T]:
        """With a heartbeat, a leader asks again who has not confirmed."""
        after, effects = super().timeout(me, server, timer)
        if timer is not Timer.HEARTBEAT or after.read_index is None:
            return after, effects
        return after, (*effects, *self.ask(after))

    def receive(self, me: Node, server: S, sender: Node, message: Message | M) -> Next[S, M, T]:
        match message:
            case Confirm(term, number):
                return server, (Send(sender, Confirmed(term, number)),) if server.current_term <= term else ()
            case Confirmed():
                return self.on_confirmed(me, server, sender, message)
            case _:
                return self.next_round(me, super().receive(me, server, sender, message))

    def become_leader(self, me: Node, server: S) -> Next[S, M, T]:
        """A new leader may append an empty entry at once, as if a client had asked for it."""
        leader, effects = super().become_leader(me, server)
        begun = evolve(leader, log=leader.log + self.first_entries(leader))
        return self.advance_commit(begun), effects

    def first_entries(self, leader: S) -> Log:
        """What a leader appends as it is elected, so that it can answer reads before there is a write: here nothing."""
        return ()

    # rounds

    def next_round(self, me: Node, step: Next[S, M, T]) -> Next[S, M, T]:
        """A step, and at its end the beginning of a round, if reads wait for one."""
        server, effects = step
        if server.read_index is not None or server.round == server.reads or not self.knows_committed(server):
            return step
        index, alone = server.commit_index, frozenset({me})
        asking = evolve(server, round=server.reads, read_index=index, confirmed_by=alone)
        after, answer = self.answered(asking, index)
        return after, (*effects, *self.ask(asking), *answer)

    def ask(self, leader: S) -> tuple[Send[Node, Message | M], ...]:
        """Ask all that have not confirmed in this round."""
        message = Confirm(leader.current_term, leader.round)
        return tuple(Send(peer, message) for peer in self.every(Node) if peer not in leader.confirmed_by)

    def on_confirmed(self, me: Node, server: S, sender: Node, m: Confirmed) -> Next[S, M, T]:
        index = server.read_index
        if index is None or m.term != server.current_term or not self.is_for(server, m):
            return server, ()
        confirmed = evolve(server, confirmed_by=server.confirmed_by | {sender})
        return self.next_round(me, self.answered(confirmed, index))

    def is_for(self, leader: S, m: Confirmed) -> bool:
        """Whether it was asked for in this round."""
        return m.round == leader.round

    def answered(self, leader: S, index: int) -> Next[S, M, T]:
        """The end of a round whose reads see the log up to an index, if a majority has confirmed."""
        if not self.is_confirmed(leader):
            return leader, ()
        answer = ReadIndex(leader.current_term, self.last_served(leader), index)
        return evolve(leader, read_index=None, confirmed_by=frozenset()), (Reply(answer),)

    def last_served(self, leader: S) -> int:
        """The last read that a round serves: those that come after its beginning wait for the next."""
        return leader.round

    def is_confirmed(self, leader: S) -> bool:
        """Whether a majority knows of no later term."""
        return self.is_quorum(leader, leader.confirmed_by)


# -- the servers in a world -----------------------------------------------------------------------


@frozen
class Arrival:
    """A read came to the leader of a term, as the one with this number there."""

    term: Term
    number: Count
    committed: Index  # so much was committed anywhere


@frozen
class ReadHistory(History):
    """What has happened, reads included."""

    reads: frozenset[Arrival]


State = World[Node, Reader, Message, Timer, ReadIndex, ReadHistory]


@frozen
class RaftReads(
    ReadServer, Raft, Cluster[Node, Reader, Message, Timer, Command | Read, ReadIndex, ReadHistory]
):
    """A cluster of Raft servers that answer reads, with all promises of `raft`."""

    crashes: Annotated[int, Between(0, 9)] = 0
    requests: Annotated[int, Between(0, 9)] = 3

    def begin_history(self) -> ReadHistory:
        return extend(super().begin_history(), ReadHistory, reads=frozenset())

    def remember(self, history: History, me: Node, before: Server, after: Server) -> ReadHistory:
        known = cast(ReadHistory, super().remember(history, me, before, after))
        number = cast(Reader, after).reads
        if number <= cast(Reader, before).reads:
            return known
        committed = max((c.index for c in history.committed), default=0)
        return evolve(known, reads=known.reads | {Arrival(after.current_term, number, committed)})

    @always
    def reads_are_fresh(self, w: State) -> bool:
        """A read sees all that was committed anywhere before it came."""
        return all(
            answer.index >= read.committed
            for answer in w.replies
            for read in w.history.reads
            if read.term == answer.term and read.number <= answer.reads
        )

    @always
    def reads_wait_for_others(self, before: State, after: State) -> bool:
        """No read is answered as it comes: somebody else has to confirm that there is no later leader."""
        return self.nodes == 1 or after.requests == before.requests or after.replies == before.replies

    @always
    def nobody_confirms_what_is_over(self, before: State, after: State) -> bool:
        """A server that knows of a later term does not confirm an earlier term."""
        return all(
            p in before.in_flight or after.nodes[p.sender].current_term <= p.message.term
            for p in after.in_flight
            if isinstance(p.message, Confirmed)
        )

    @always
    def nobody_is_asked_in_vain(self, before: State, after: State) -> bool:
        """A leader asks for confirmations only while a read waits for them, and only those that have not confirmed."""
        return all(
            p in before.in_flight
            or (
                after.nodes[p.sender].read_index is not None
                and p.to not in after.nodes[p.sender].confirmed_by
            )
            for p in after.in_flight
            if isinstance(p.message, Confirm)
        )

    @always
    def later_reads_delay_nobody(self, before: State, after: State) -> bool:
        """A read that comes during a round does not begin another: those before it would wait for ever."""
        return after.requests == before.requests or all(
            before.nodes[n].read_index is None or after.nodes[n].round == before.nodes[n].round
            for n in before.nodes
        )

    @always
    def only_leaders_take_reads(self, w: State) -> bool:
        """Others may know less than is committed, though they are in the latest term."""
        return all(self.leads(w, n) or w.nodes[n].reads == 0 for n in w.nodes)

    @always
    def only_reads_are_answered(self, w: State) -> bool:
        """No round begins where no read waits."""
        return all(answer.reads > 0 for answer in w.replies)

    @sometimes
    def a_read_is_answered(self, w: State) -> bool:
        return len(w.replies) > 0

    @sometimes
    def a_voter_confirms(self, w: State) -> bool:
        """A server that voted for the leader answers it, and not only a server that has not heard of its term."""
        return any(
            isinstance(p.message, Confirmed)
            and w.nodes[p.sender].voted_for == p.to
            and w.nodes[p.sender].current_term == p.message.term
            for p in w.in_flight
        )

    @sometimes
    def one_round_serves_two_reads(self, w: State) -> bool:
        """Both came while another round was under way, or before the leader could answer any."""
        return any(answer.reads == 2 and not any(x.reads == 1 for x in w.replies) for answer in w.replies)

    # -- how traces show it --

    def lane_state(self, lane: Node, w: Extended) -> tuple[object, ...]:
        """The role, the term and the log of a server, and the round that is under way."""
        server = w.nodes[lane]
        asking = "" if server.read_index is None else f"round {server.round}, reads at {server.read_index}"
        return (*self.drawn(server), asking)

    def label(self, value: object) -> str | None:
        match value:
            case Read():
                return "read"
            case Confirm(term, number) | Confirmed(term, number):
                return f"{type(value).__name__} t{term} round {number}"
        return super().label(value)


@frozen
class RaftReadsLed(RaftReads):
    """Reads where all follow a leader from the beginning, and each new leader appends an entry as it is elected."""

    requests: Annotated[int, Between(0, 9)] = 2
    max_in_flight: Annotated[int, Between(1, 64)] = 2

    def first_entries(self, leader: Reader) -> Log:
        """The model has no empty command; the last one once more does as well."""
        return tuple(Entry(leader.current_term, last.command) for last in leader.log[-1:])

    def servers(self) -> frozenset[Node]:
        return self.every(Node)

    def writes(self) -> frozenset[Command]:
        return self.every(Command)

    def boots(
        self,
        lost: frozenset[Given[Node]] = subset_of(Cluster.first_sends),
        leader: Node = one_of(servers),
        command: Command = one_of(writes),
    ) -> Extended:
        """All have voted for one server, and have its first entry, which it has committed."""
        w = self.led(super().boots(lost), leader, (Entry(1, command),))
        return self.after(w, leader, (evolve(w.nodes[leader], commit_index=1), ()))

    @sometimes
    def a_new_leader_needs_no_write(self, w: State) -> bool:
        """It answers a read, and nobody has asked it for anything else."""
        return w.requests == 1 and any(answer.term > 1 for answer in w.replies)


# -- broken variants ------------------------------------------------------------------------------


@frozen
class RaftReadsAtOnce(RaftReads):
    """Broken: a new leader answers before an entry of its own term is committed (etcd issue 7331).

    It has all that is committed, and does not know yet how much that is.
    """

    max_log: Annotated[int, Between(1, 99)] = 1
    requests: Annotated[int, Between(0, 9)] = 2

    def knows_committed(self, leader: Reader) -> bool:
        return True


@frozen
class RaftReadsUnconfirmed(RaftReadsLed):
    """Broken: a leader asks nobody whether there is a later one (d-engine issue 381)."""

    max_in_flight: Annotated[int, Between(1, 64)] = 1

    def is_confirmed(self, leader: Reader) -> bool:
        return True


@frozen
class RaftReadsLateConfirmations(RaftReadsLed):
    """Broken: a confirmation of an earlier round counts in this one."""

    def is_for(self, leader: Reader, m: Confirmed) -> bool:
        return True


@frozen
class RaftReadsVerifiedBefore(RaftReadsLed):
    """Broken: first verify, then read: a confirmation serves also those reads that came after it was given.

    hashicorp/raft issue 603 asks whether this order is safe.  It is for a read that came before the first question.
    """

    def last_served(self, leader: Reader) -> int:
        return leader.reads
