"""Replicas of a causally consistent store, on a network that loses messages: nobody waits, and all agree in the end.

Sources: those of `specs.consistency.causal_replica`; Marc Shapiro, Nuno Preguiça, Carlos Baquero and Marek Zawirski,
"Conflict-Free Replicated Data Types", SSS 2011 (strong eventual consistency: replicas with the same writes agree).

A client reads and writes the replica near it, and has its answer at once.  The replica sends each write to the others,
with a vector: how many writes of each replica it had applied by then.  They keep it until they have applied as many, and
so everything that the writer can have known of.  Of two writes to a key the later one stays, by one order of all writes
in which causes come before effects.

What is lost is made up for.  Now and then each replica tells the others how far it is, and they send what it lacks,
whichever replica wrote it.  So all replicas learn what all others have, and forget that: the log holds only writes that
somebody may lack, and of a deleted key nothing is left.

Guaranteed, each with what it rests on:

- No effect without its cause.  This rests on the vectors.
- Every request is answered at once, by the replica alone.  This rests on nothing.
- Replicas that have applied the same writes say the same.  This rests on ranks that differ, and on disks.
- In the end all have applied all writes.  This rests on messages that arrive if they are sent again and again, and on
  replicas that come back, or have told somebody.

    causal_replica.py   the protocol of one replica
    causal_replicas.py  the replicas in a world, what they guarantee, and broken variants

Modelling decisions.

- Ranks break ties between concurrent writes.  The ranks are drawn when the replicas are installed, and then stay.
- A partition is a loss of messages.  While it lasts the log grows, and if a replica never comes back, for ever: who
  belongs to the store does not change.
- A replica that lost its disk, or got an old one back, would use its numbers a second time.  That must not happen.
- One that was away for long gets what it lacks in pieces, `batch` writes of each replica at a time.
- No step costs more the more was ever written, and no key has to be known beforehand.  The protocol looks things up in
  `copies` and `log` and sets them one by one, and never goes through them.  So a running system overrides `boot`, and puts
  tables that grow in their place, where None is what is not there.  A model needs keys and numbers that end.
- A write that is under way already is not sent twice, and what is sent to a replica that is down is lost.
"""

from __future__ import annotations

from typing import Annotated

from checker.lang import (
    Between,
    Cluster,
    Formula,
    Map,
    Packet,
    Reply,
    Send,
    Size,
    World,
    all_of,
    always,
    eventually_always,
    evolve,
    fairness,
    frozen,
    one_of,
    sometimes,
    strongly_fair,
    subset_of,
    taken,
    temporal,
    weakly_fair,
)
from checker.lang.world import Given
from specs.consistency.causal_replica import (
    Answer,
    CausalReplica,
    Command,
    Local,
    Message,
    Next,
    Progress,
    Rank,
    Timer,
    Update,
    Vector,
)
from specs.consistency.histories import Key, Replica

Writes = frozenset[Update]
"""The history: every write that any replica has ever held."""

State = World[Replica, Local, Message, Timer, Answer, Writes]


@frozen
class Ranking:
    """Which replica has which rank."""

    ranks: Map[Replica, Rank]


@frozen
class CausalReplicas(CausalReplica, Cluster[Replica, Local, Message, Timer, Command, Answer, Writes]):
    """Replicas that crash and come back, on a network that loses messages."""

    lossy: bool = True
    crashes: Annotated[int, Between(0, 9)] = 1
    requests: Annotated[int, Between(0, 9)] = 2
    max_in_flight: Annotated[int, Between(1, 64)] = 2

    def rankings(self) -> frozenset[Ranking]:
        """No two replicas have the same rank."""
        return frozenset(r for r in self.every(Ranking) if len(frozenset(r.ranks.values())) == self.replicas)

    def boots(
        self,
        lost: frozenset[Given[Replica]] = subset_of(Cluster.first_sends),
        ranking: Ranking = one_of(rankings),
    ) -> State:
        """Every replica boots, and knows its rank."""
        w: State = super().boots(lost)
        return evolve(w, nodes=Map({n: evolve(w.nodes[n], rank=ranking.ranks[n]) for n in w.nodes}))

    def with_message(self, w: State, packet: Packet[Replica, Message]) -> State:
        """What is under way already is not sent twice, and nothing reaches a replica that is down."""
        return w if packet in w.in_flight or packet.to in w.down else super().with_message(w, packet)

    def begin_history(self) -> Writes:
        return frozenset()

    def remember(self, history: Writes, me: Replica, before: Local, after: Local) -> Writes:
        return history | frozenset(u for u in after.copies.values() if u is not None)

    def applied(self, w: State, n: Replica) -> Vector:
        """How many writes of each replica a replica has applied."""
        return w.nodes[n].known[n]

    def has(self, w: State, n: Replica, u: Update) -> bool:
        """Whether a replica has applied a write."""
        return self.applied(w, n)[u.by] >= u.vector[u.by]

    # -- what is guaranteed --

    @always
    def causes_come_first(self, w: State) -> bool:
        """A replica that has applied a write has applied everything that its writer had applied."""
        return all(
            self.applied(w, n)[r] >= u.vector[r]
            for u in w.history
            for n in w.nodes
            if self.has(w, n, u)
            for r in w.nodes
        )

    @always
    def reads_return_the_last_write(self, w: State) -> bool:
        """Of all writes that a replica has applied, a read returns the last one to its key."""
        return all(
            self.value(w.nodes[n], u.key) == u.value
            for u in w.history
            for n in w.nodes
            if self.has(w, n, u) and not self.is_overwritten(w, n, u)
        )

    def is_overwritten(self, w: State, n: Replica, u: Update) -> bool:
        """Whether a replica has applied a later write to the same key."""
        return any(v.key == u.key and self.has(w, n, v) and self.is_later(v, u) for v in w.history)

    @always
    def converges(self, w: State) -> bool:
        """Replicas that have applied the same writes say the same."""
        return all(
            self.value(w.nodes[a], key) == self.value(w.nodes[b], key)
            for a in w.nodes
            for b in w.nodes
            if self.applied(w, a) == self.applied(w, b)
            for key in self.every(Key)
        )

    @always
    def nobody_waits(self, w: State) -> bool:
        """Every replica answers every request at once, even if other replicas are down or cut off."""
        return all(
            self.is_answered(self.request(n, w.nodes[n], command))
            for n in w.nodes
            if self.applied(w, n)[n] < self.writes
            for command in self.every(Command)
        )

    def is_answered(self, step: Next | None) -> bool:
        return step is not None and any(isinstance(effect, Reply) for effect in step[1])

    @always
    def answers_come_in_pieces(self, before: State, after: State) -> bool:
        """A replica that has missed much is sent no more than `batch` writes of each replica at a time."""
        sent = frozenset(p for p in after.in_flight if p not in before.in_flight)
        return all(
            len([p for p in sent if p.to == to and isinstance(p.message, Update) and p.message.by == by])
            <= self.batch
            for to in after.nodes
            for by in after.nodes
        )

    @always
    def clients_are_told_what_is_there(self, before: State, after: State) -> bool:
        """Every answer is what some replica has under a key."""
        return all(
            any(
                self.value(after.nodes[n], key) == answer.value
                for n in after.nodes
                for key in self.every(Key)
            )
            for answer in after.replies
            if answer not in before.replies
        )

    @always
    def nobody_keeps_what_all_have(self, w: State) -> bool:
        """A write leaves the log of a replica that knows that everybody has it."""
        return all(
            update is None or update.vector[update.by] > self.common(w.nodes[n].known, update.by)
            for n in w.nodes
            for update in w.nodes[n].log.values()
        )

    @always
    def what_is_known_stays_known(self, before: State, after: State) -> bool:
        """Nobody takes another replica for less far than before, crash or not."""
        return all(
            after.nodes[n].known[r][q] >= before.nodes[n].known[r][q]
            for n in before.nodes
            for r in before.nodes
            for q in before.nodes
        )

    @temporal
    def every_write_arrives(self) -> Formula[State]:
        """In the end all replicas that are up have applied the same writes."""
        return eventually_always(
            lambda w: all(
                self.applied(w, a) == self.applied(w, b)
                for a in w.nodes
                for b in w.nodes
                if not {a, b} & w.down
            )
        )

    @temporal
    def logs_are_emptied(self) -> Formula[State]:
        """In the end nobody keeps a write for others, unless somebody stays down."""
        return eventually_always(lambda w: len(w.down) > 0 or all(self.is_log_empty(w, n) for n in w.nodes))

    def is_log_empty(self, w: State, n: Replica) -> bool:
        return all(update is None for update in w.nodes[n].log.values())

    # -- what happens in the end --

    @fairness
    def whoever_can_act_acts(self) -> Formula[State]:
        return all_of(self.messages_arrive(), self.timers_fire(), self.replicas_come_back())

    def messages_arrive(self) -> Formula[State]:
        """Whatever is sent again and again arrives, and what it makes its receiver send is not lost."""
        links = [(a, b) for a in self.every(Replica) for b in self.every(Replica) if a != b]
        return all_of(*(self.arrives(a, b, kind) for a, b in links for kind in (Update, Progress)))

    def arrives(self, a: Replica, b: Replica, kind: type[Message]) -> Formula[State]:
        return strongly_fair(
            taken(
                self.network_delivers,
                where=lambda w, packet: (
                    (packet.sender, packet.to) == (a, b) and isinstance(packet.message, kind)
                ),
            )
        )

    def timers_fire(self) -> Formula[State]:
        """Replicas go on telling how far they are, and that is not lost each time."""
        return all_of(*(strongly_fair(self.timer_fires, replica) for replica in self.every(Replica)))

    def replicas_come_back(self) -> Formula[State]:
        """As long as somebody is down, some replica will restart."""
        return weakly_fair(self.node_restarts)

    # -- what can happen --

    @sometimes
    def a_write_waits_for_another(self, w: State) -> bool:
        """A write has arrived before one that must come first."""
        return any(u is not None and not self.has(w, n, u) for n in w.nodes for u in w.nodes[n].log.values())

    @sometimes
    def concurrent_writes_meet(self, w: State) -> bool:
        """Two have written one key and did not know of each other, and everybody has both writes."""
        return any(
            u.key == v.key and u.by != v.by and u.vector[v.by] == v.vector[u.by] == 0
            for u in w.history
            for v in w.history
            if all(self.has(w, n, u) and self.has(w, n, v) for n in w.nodes)
        )

    @sometimes
    def a_deletion_leaves_nothing(self, w: State) -> bool:
        """A key was written and deleted, and no replica holds anything of it any more."""
        return len(w.history) > 1 and all(
            self.is_log_empty(w, n) and all(copy is None for copy in w.nodes[n].copies.values())
            for n in w.nodes
        )


# -- what goes wrong ------------------------------------------------------------------------------


@frozen
class CausalReplicasApplyAtOnce(CausalReplicas):
    """Broken: a write is applied when it arrives, and a client sees an effect before its cause."""

    keys: Size[Key] = 2

    def on_update(self, me: Replica, local: Local, update: Update) -> Local:
        if update.vector[update.by] <= local.known[me][update.by]:
            return local
        return self.apply(me, self.logged(local, update), update)


@frozen
class CausalReplicasInOrderOfEach(CausalReplicas):
    """Broken: writes of one replica come in their order, and nothing is asked of others that their writer knew.

    That is PRAM consistency (Richard Lipton and Jonathan Sandberg, "PRAM: A Scalable Shared Memory", 1988).  Two replicas cannot
    tell it from causality.
    """

    replicas: Size[Replica] = 3
    writes: Annotated[int, Between(1, 9)] = 1
    crashes: Annotated[int, Between(0, 9)] = 0
    max_in_flight: Annotated[int, Between(1, 64)] = 1

    def may_apply(self, mine: Vector, update: Update) -> bool:
        return True


@frozen
class CausalReplicasInMemory(CausalReplicas):
    """Broken: nothing is on disk, and after a crash a replica uses its numbers a second time.

    The others take its new writes for old ones.
    """

    def recover(self, me: Replica, node: Local) -> Local:
        return evolve(self.boot(me), rank=node.rank)


@frozen
class CausalReplicasForgetDeletions(CausalReplicas):
    """Broken: a deletion is forgotten once all have it, although an older write may still be under way.

    Then what was deleted comes back.  Apache Cassandra keeps deletions for ten days by default (`gc_grace_seconds`), and
    a replica that was away for longer than that brings back what was deleted.
    """

    def may_learn(self, mine: Vector, sender: Replica, m: Progress) -> bool:
        return True


@frozen
class CausalReplicasDoNotPassOn(CausalReplicas):
    """Broken: a replica sends its own writes only, and what it has told one of the others is lost with it.

    Bayou's replicas therefore pass on all that they have (Petersen et al., "Flexible Update Propagation for Weakly
    Consistent Replication", SOSP 1997).
    """

    replicas: Size[Replica] = 3
    requests: Annotated[int, Between(0, 9)] = 1
    restarts: bool = False
    max_in_flight: Annotated[int, Between(1, 64)] = 1

    def on_progress(self, me: Replica, local: Local, sender: Replica, m: Progress) -> Next:
        after, effects = super().on_progress(me, local, sender, m)
        return after, tuple(
            e for e in effects if isinstance(e, Send) and isinstance(e.message, Update) and e.message.by == me
        )
