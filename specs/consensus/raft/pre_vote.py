"""Raft with pre-vote and check-quorum: a rejoining server does not depose a healthy leader.

This is a layer on `specs.consensus.raft.server`.

Source: Diego Ongaro, "Consensus: Bridging Theory and Practice", PhD thesis, Stanford, 2014, section 9.6,
"Preventing disruptions when a server rejoins the cluster", and section 6.2.

A partitioned Raft server hears from no leader and keeps incrementing its term. When it rejoins, the others
see the higher term, and their healthy leader must step down.

With pre-vote a server first asks whether it would get the votes, and increments its term only if a majority
says yes. A server that leads, or has recently heard from a leader, says no. A pre-vote is not binding: a
server may grant several, and its term and vote do not change. With check-quorum a leader steps down if it has
not heard from a majority for an election timeout.

The guarantee: a leader stays in office as long as it and a majority have always heard from each other and no
server crashes, unless some server was already in a later term when it was elected.

Modelling decisions.

- Initially some server leads in term 1, and all but one server follow it. That one was partitioned away and
  is in an earlier term. From then on, message loss models partitions.
- Timers have no duration. `hears_leader` says whether the leader was heard since the election timer last
  fired. A server whose timer fires has lost its leader, however short the timeout was.
- A leader uses its election timer for check-quorum.
"""

from typing import Annotated, Generic, Never

from quorate import (
    Between,
    Cluster,
    Given,
    Send,
    SetTimer,
    Size,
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
    tolerates,
)

from specs.consensus.raft import Raft
from specs.consensus.raft import server as raft_server
from specs.consensus.raft import world as raft_world
from specs.consensus.raft.server import Command, Index, Node, RequestVote, Role, Term, Timer
from specs.consensus.raft.world import Committed, Election, Extended, RaftWords


@frozen
class PreVote:
    """Asks whether the receiver would vote for the sender in `term`, which the sender has not entered."""

    term: Term
    last_log_index: Index = 0
    last_log_term: Term = 0


@frozen
class PreVoteReply:
    """The reply to PreVote: granted, with the requested term, or refused, with the voter's own term."""

    term: Term
    granted: bool


PreVoting = PreVote | PreVoteReply
Message = raft_server.Message | PreVoting


@frozen
class Connected(raft_server.Server):
    """The state of a server, with the fields for pre-vote and check-quorum."""

    # since its election timer last fired
    hears_leader: Volatile[bool] = False
    backers: Volatile[frozenset[Node]] = frozenset()  # pre-votes granted; for a leader, peers that replied


S = TypeVar("S", bound=Connected, default=Connected)
M = TypeVar("M", bound=raft_server.InTerm, default=Never)
T = TypeVar("T", default=Never)

Next = raft_server.Next[S, PreVoting | M, T]


@frozen
class PreVoteServer(raft_server.RaftServer[S, PreVoting | M, T], Generic[S, M, T]):
    """The rules for servers, with sections 9.6 and 6.2 of the thesis."""

    def boot(self, me: Node) -> Connected:
        return extend(super().boot(me), Connected)

    def timeout(self, me: Node, server: S, timer: Timer | T) -> Next[S, M, T]:
        if timer is not Timer.ELECTION:
            return super().timeout(me, server, timer)
        if server.role is Role.LEADER:
            return self.check_quorum(me, server)
        return self.on_election_timeout(me, server)

    def receive(self, me: Node, server: S, sender: Node, message: Message | M) -> Next[S, M, T]:
        """Handle a message; a higher term makes the server a follower, except in a pre-vote."""
        if self.only_asks(message):
            return self.handle(me, server, sender, message)
        after, effects = super().receive(me, server, sender, message)
        if server.role is after.role is Role.LEADER and message.term == after.current_term:
            return evolve(after, backers=after.backers | {sender}), effects
        return after, effects

    def only_asks(self, m: Message | M) -> bool:
        """True if the message's term is only hypothetical: it is a PreVote, or a reply that grants one."""
        return isinstance(m, PreVote) or (isinstance(m, PreVoteReply) and m.granted)

    def handle(self, me: Node, server: S, sender: Node, message: Message | M) -> Next[S, M, T]:
        match message:
            case PreVote():
                return self.on_pre_vote(server, sender, message)
            case PreVoteReply():
                return self.on_pre_vote_reply(me, server, sender, message)
        return super().handle(me, server, sender, message)

    # pre-vote

    def on_election_timeout(self, me: Node, server: S) -> Next[S, M, T]:
        """Ask for pre-votes before incrementing the term."""
        asking = evolve(self.follower(server), backers=frozenset({me}))
        if self.is_quorum(asking, asking.backers):
            return self.start_election(me, asking)
        ask = PreVote(server.current_term + 1, len(server.log), self.last_term(server.log))
        return asking, (*self.to_members(me, asking, ask), SetTimer(Timer.ELECTION))

    def on_pre_vote(self, server: S, sender: Node, m: PreVote) -> Next[S, M, T]:
        """Grant a pre-vote if its term is later, no leader is heard, and the sender's log is up-to-date."""
        vote = RequestVote(m.term, m.last_log_index, m.last_log_term)
        if m.term > server.current_term and self.misses_leader(server) and self.is_up_to_date(server, vote):
            return server, (Send(sender, PreVoteReply(m.term, True)),)
        return server, (Send(sender, PreVoteReply(server.current_term, False)),)

    def misses_leader(self, server: S) -> bool:
        """True if a server neither leads nor hears a leader."""
        return server.role is not Role.LEADER and not server.hears_leader

    def on_pre_vote_reply(self, me: Node, server: S, sender: Node, m: PreVoteReply) -> Next[S, M, T]:
        if not self.is_asking(me, server) or not m.granted or m.term != server.current_term + 1:
            return server, ()
        asking = evolve(server, backers=server.backers | {sender})
        if self.is_quorum(asking, asking.backers):
            return self.start_election(me, asking)
        return asking, ()

    def is_asking(self, me: Node, server: S) -> bool:
        """True if the server is collecting pre-votes; only then is it among its own backers."""
        return me in server.backers

    def follower(self, server: S) -> S:
        return evolve(super().follower(server), hears_leader=False, backers=frozenset())

    def follower_of(self, server: S, leader: Node) -> S:
        return evolve(super().follower_of(server, leader), hears_leader=True)

    # check-quorum

    def become_leader(self, me: Node, server: S) -> Next[S, M, T]:
        leader, effects = super().become_leader(me, server)
        return leader, (*effects, SetTimer(Timer.ELECTION))

    def check_quorum(self, me: Node, leader: S) -> Next[S, M, T]:
        """Stay leader if a majority has replied since the last check; otherwise step down."""
        if self.is_quorum(leader, leader.backers | {me}):
            return evolve(leader, backers=frozenset()), (SetTimer(Timer.ELECTION),)
        return self.follower(leader), self.steps_down(leader)


# -- the cluster model ----------------------------------------------------------------------------


@frozen
class PreVoteWords(PreVoteServer, RaftWords):
    """Trace display for Raft with pre-vote."""

    def lane_state(self, lane: Node, w: Extended) -> tuple[object, ...]:
        """The role, the term and the log of a server, and whether it asks for pre-votes."""
        role, log = self.drawn(w.nodes[lane])
        asks = self.is_asking(lane, w.nodes[lane])
        return f"pre-candidate t{w.nodes[lane].current_term}" if asks else role, log

    def label(self, value: object) -> str | None:
        match value:
            case PreVote(term):
                return f"PreVote t{term}"
            case PreVoteReply(term, granted):
                return f"PreVoteReply t{term} {'yes' if granted else 'no'}"
        return super().label(value)


@frozen
class Outset:
    """The initial scenario: the leader and the partitioned server."""

    leader: Node
    outside: Node


@frozen
class History(raft_world.History):
    """Raft's history, and the initially connected servers that have never timed out."""

    elections: frozenset[Election]
    patient: frozenset[Node]
    committed: frozenset[Committed] = frozenset()


State = World[Node, Connected, Message, Timer, Never, History]


@tolerates()  # its leader must stay up
@frozen
class RaftPreVote(PreVoteWords, Raft, Cluster[Node, Connected, Message, Timer, Command, Never, History]):
    """A leader with a majority and a server that rejoins, with all properties of `raft`."""

    crashes: Annotated[int, Between(0, 9)] = 0
    restarts: bool = True
    nodes: Size[Node] = 3
    max_term: Annotated[int, Between(1, 99)] = 2
    lossy: bool = True
    max_in_flight: Annotated[int, Between(1, 64)] = 1
    requests: Annotated[int, Between(0, 9)] = 2

    def outsets(self) -> frozenset[Outset]:
        return frozenset(begin for begin in self.every(Outset) if begin.leader != begin.outside)

    # `Cluster` is not generic in an extension: it knows the smaller servers and the history of `raft`.

    def boots(  # type: ignore[override]
        self,
        lost: frozenset[Given[Node]] = subset_of(Cluster.first_sends),
        begin: Outset = one_of(outsets),
    ) -> State:
        """Some server leads in term 1; all but one have voted for it, and hear it."""
        w: State = self.led(super().boots(lost), begin.leader, ())  # type: ignore[arg-type]
        return evolve(
            w,
            nodes=w.nodes.set(begin.outside, self.boot(begin.outside)),
            timers=w.timers.set(begin.leader, frozenset({Timer.HEARTBEAT, Timer.ELECTION})),
            history=History(frozenset({Election(1, begin.leader)}), self.every(Node) - {begin.outside}),
        )

    def begin_history(self) -> History:
        return History(frozenset(), frozenset())

    def remember(  # type: ignore[override]
        self, history: History, me: Node, before: Connected, after: Connected
    ) -> History:
        """Record a timeout when a server campaigns, asks for pre-votes, or steps down by itself."""
        known = super().remember(history, me, before, after)
        stands = after.role is Role.CANDIDATE or self.is_asking(me, after)
        steps_down = before.role is Role.LEADER and after.role is Role.FOLLOWER
        gives_up = stands or (steps_down and after.current_term == before.current_term)
        patient = history.patient - {me} if gives_up else history.patient
        return History(known.elections, patient, known.committed)

    @always
    def leader_stickiness(self, w: State) -> bool:
        """A leader is not deposed as long as a majority has always heard from it."""
        return not self.is_steady(w) or any(
            self.leads(w, n) and w.nodes[n].current_term == 1 for n in w.nodes
        )

    @always
    def no_disruptive_term_increase(self, w: State) -> bool:
        """No server enters a later term as long as a majority has always heard from the leader."""
        return not self.is_steady(w) or all(w.nodes[n].current_term <= 1 for n in w.nodes)

    def is_steady(self, w: State) -> bool:
        """True if the leader and a majority have always heard from each other, and no server has crashed."""
        return (
            2 * len(w.history.patient) > self.nodes
            and all(e.leader in w.history.patient for e in w.history.elections if e.term == 1)
            and w.crashes == 0
        )

    @always
    def check_quorum_keeps_a_supported_leader(self, before: State, after: State) -> bool:
        """No leader steps down by itself if a majority has replied since its last check (section 6.2)."""
        return after.crashes > before.crashes or not any(
            self.leads(before, n)
            and self.is_most(before.nodes[n].backers | {n})
            and after.nodes[n].current_term == before.nodes[n].current_term
            and not self.leads(after, n)
            for n in before.nodes
        )

    @always
    def only_pre_candidates_count_pre_votes(self, w: State) -> bool:
        """A pre-candidate that hears from a leader discards its pre-votes, so late replies cannot elect it."""
        return all(
            self.leads(w, n) or self.is_asking(n, w.nodes[n]) or len(w.nodes[n].backers) == 0 for n in w.nodes
        )

    @always
    def pre_votes_could_become_votes(self, before: State, after: State) -> bool:
        """A pre-vote is granted only for a later term, to a server whose log is at least as up-to-date."""
        return all(
            p in before.in_flight
            or any(
                (ask.sender, ask.to) == (p.to, p.sender)
                and isinstance(ask.message, PreVote)
                and ask.message.term == p.message.term
                and self.could_vote(before.nodes[p.sender], ask.message)
                for ask in before.in_flight
            )
            for p in after.in_flight
            if isinstance(p.message, PreVoteReply) and p.message.granted
        )

    def could_vote(self, server: Connected, ask: PreVote) -> bool:
        """True if the server's term is below the requested one, and its log is not more up-to-date."""
        mine = (self.last_term(server.log), len(server.log))
        return ask.term > server.current_term and (ask.last_log_term, ask.last_log_index) >= mine

    @always
    def check_quorum_ignores_stale_replies(self, w: State) -> bool:
        """A leader does not count replies to messages of an earlier term."""
        return all(
            w.nodes[backer].current_term >= w.nodes[n].current_term
            for n in w.nodes
            if self.leads(w, n)
            for backer in w.nodes[n].backers
        )

    @sometimes
    def check_quorum_deposes_a_leader(self, w: State) -> bool:
        """A leader steps down because it hears from no majority, without having seen a later term."""
        return w.crashes == 0 and any(
            w.nodes[e.leader].current_term == e.term and not self.leads(w, e.leader)
            for e in w.history.elections
        )

    @sometimes
    def a_rejected_pre_vote_updates_the_term(self, w: State) -> bool:
        """The partitioned server learns the current term from a refused pre-vote."""
        return any(
            w.nodes[n].current_term == 1
            and w.nodes[n].voted_for is None
            and not w.nodes[n].hears_leader
            and len(w.nodes[n].backers) == 0
            for n in w.nodes
        )

    @sometimes
    def another_leader_is_elected(self, w: State) -> bool:
        """A new leader is elected once a majority has lost the old one: pre-vote does not prevent that."""
        return len(w.history.elections) > 1

    @sometimes
    def a_partitioned_server_rejoins(self, w: State) -> bool:
        """The partitioned server rejoins and follows the leader."""
        return self.is_steady(w) and all(w.nodes[n].hears_leader or self.leads(w, n) for n in w.nodes)

    @sometimes
    def a_pre_vote_is_refused(self, w: State) -> bool:
        """A server that hears from its leader refuses a pre-vote."""
        return any(
            isinstance(p.message, PreVoteReply) and not p.message.granted and w.nodes[p.sender].hears_leader
            for p in w.in_flight
        )


# -- broken variants ------------------------------------------------------------------------------


@frozen
class RaftPreVoteLeftOut(RaftPreVote):
    """Broken: without pre-vote, as in plain Raft, a server that rejoins deposes the leader.

    Section 9.6 of the thesis names this as one downside of Raft's leader election algorithm.
    """

    def on_election_timeout(self, me: Node, server: Connected) -> Next:
        return self.start_election(me, server)


@frozen
class RaftPreVoteFromAnybody(RaftPreVote):
    """Broken: a server that hears its leader grants pre-votes all the same.

    Section 9.6 lets a server grant one only if it has not heard from a valid leader for a while.
    """

    def misses_leader(self, server: Connected) -> bool:
        return True


@frozen
class RaftPreVoteRaisesTerm(RaftPreVote):
    """Broken: a server adopts the term of a pre-vote request, as it would for any other message.

    The authors of etcd guard against it, with a comment in raft.go: a term never changes because of a
    request for a pre-vote.
    """

    def only_asks(self, m: Message) -> bool:
        return False
