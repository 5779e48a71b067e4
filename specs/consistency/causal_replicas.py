"""A causally consistent store on a lossy network: always available, and eventually convergent.

Sources: those of `specs.consistency.causal_replica`; Marc Shapiro, Nuno Preguiça, Carlos Baquero and Marek Zawirski,
"Conflict-Free Replicated Data Types", SSS 2011 (strong eventual consistency: replicas with the same writes agree).

A client reads and writes its local replica, which replies at once. The replica sends each write to the others
with a version vector: the number of writes from each replica that it had applied. A receiver buffers the
write until it has applied at least those, and so everything that the writer could have seen. Of two writes to
a key the later one wins, in a total order that respects causality.

Anti-entropy repairs message loss. Each replica periodically sends its version vector, and the others reply
with the writes that it lacks, whichever replica made them. So replicas learn which writes all have, and
discard them: the log holds only writes that some replica may lack, and a deleted key leaves no tombstone.

Guarantees and their assumptions:

- No effect without its cause. This depends on the vectors.
- Every request is answered at once, by the replica alone. This needs no assumption.
- Replicas that have applied the same writes return the same values. This depends on unique ranks and durable
  state.
- Eventually all replicas have applied all writes. This assumes that a message sent repeatedly is delivered,
  and that a crashed replica restarts or had already passed its writes on.

    causal_replica.py   the protocol of one replica
    causal_replicas.py  the cluster model, its properties, and broken variants

Modelling decisions.

- Ranks break ties between concurrent writes. They are assigned arbitrarily at the start, and never change.
- A partition is modelled as message loss. The log grows while it lasts, and forever if a replica never
  returns, since membership is fixed. `specs.consistency.causal_snapshots` bounds it.
- A replica that lost its disk, or restored an old one, would reuse its sequence numbers. That must not
  happen.
- A replica that is far behind catches up in batches of `batch` writes per writer.
- The cost of a step does not grow with the number of writes, and keys need not be known in advance. The
  protocol only gets and sets single items of `copies` and `log`, and never iterates over them. So a running
  system overrides `boot` to use growing tables in which missing items are None. A model needs finitely many
  keys and numbers.
- A write that is already in flight is not sent again, and a message to a crashed replica is lost.
"""

from typing import Annotated

from quorate import (
    Between,
    Cluster,
    Formula,
    Given,
    Goal,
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
    tolerates,
    weakly_fair,
)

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
from specs.consistency.requests import Key, Replica

Writes = frozenset[Update]
"""The history: every write that any replica has ever held."""

State = World[Replica, Local, Message, Timer, Answer, Writes]


@frozen
class Ranking:
    """The assignment of ranks to replicas."""

    ranks: Map[Replica, Rank]


@tolerates(keys=2)
@tolerates(values=2, requests=3, crashes=0, max_in_flight=1)
@tolerates(replicas=3, crashes=1, writes=1, max_in_flight=1)
@frozen
class CausalReplicas(CausalReplica, Cluster[Replica, Local, Message, Timer, Command, Answer, Writes]):
    """Causal replicas that crash and restart on a lossy network."""

    lossy: bool = True
    crashes: Annotated[int, Between(0, 9)] = 1
    requests: Annotated[int, Between(0, 9)] = 2
    max_in_flight: Annotated[int, Between(1, 64)] = 2

    replicas_converge = Goal.converges(lambda self, r: [self.value(r, key) for key in r.copies], connected=2)
    serves = Goal.answers(everywhere=True, connected=1)

    def rankings(self) -> frozenset[Ranking]:
        """The rankings in which no two replicas have the same rank."""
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
        """Add a message to the network, unless it is already in flight or its receiver is down."""
        return w if packet in w.in_flight or packet.to in w.down else super().with_message(w, packet)

    def begin_history(self) -> Writes:
        return frozenset()

    def remember(self, history: Writes, me: Replica, before: Local, after: Local) -> Writes:
        return history | frozenset(u for u in after.copies.values() if u is not None)

    def applied(self, w: State, n: Replica) -> Vector:
        """A replica's version vector: the number of writes that it has applied from each replica."""
        return w.nodes[n].known[n]

    def has(self, w: State, n: Replica, u: Update) -> bool:
        """True if a replica has applied a write."""
        return self.applied(w, n)[u.by] >= u.vector[u.by]

    # -- safety --

    @always
    def causal_ordering(self, w: State) -> bool:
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
        """True if a replica has applied a later write to the same key."""
        return any(v.key == u.key and self.has(w, n, v) and self.is_later(v, u) for v in w.history)

    @always
    def converges(self, w: State) -> bool:
        """Replicas that have applied the same writes return the same values."""
        return all(
            self.value(w.nodes[a], key) == self.value(w.nodes[b], key)
            for a in w.nodes
            for b in w.nodes
            if self.applied(w, a) == self.applied(w, b)
            for key in self.every(Key)
        )

    @always
    def availability(self, w: State) -> bool:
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
    def catch_up_is_batched(self, before: State, after: State) -> bool:
        """A replica that has missed much is sent no more than `batch` writes of each replica at a time."""
        sent = frozenset(p for p in after.in_flight if p not in before.in_flight)
        return all(
            len([p for p in sent if p.to == to and isinstance(p.message, Update) and p.message.by == by])
            <= self.batch
            for to in after.nodes
            for by in after.nodes
        )

    @always
    def replies_match_replica_values(self, before: State, after: State) -> bool:
        """Every reply is a value that some replica holds for some key."""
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
    def stable_writes_are_garbage_collected(self, w: State) -> bool:
        """A replica drops a write from its log once it knows that all replicas have it."""
        return all(
            update is None or update.vector[update.by] > self.common(w.nodes[n].known, update.by)
            for n in w.nodes
            for update in w.nodes[n].log.values()
        )

    @always
    def peer_vectors_are_monotonic(self, before: State, after: State) -> bool:
        """A replica's record of a peer's version vector never decreases, even across a crash."""
        return all(
            after.nodes[n].known[r][q] >= before.nodes[n].known[r][q]
            for n in before.nodes
            for r in before.nodes
            for q in before.nodes
        )

    @temporal
    def eventual_delivery(self) -> Formula[State]:
        """Eventually all live replicas have applied the same writes."""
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
        """Eventually all logs are empty, unless a replica stays down."""
        return eventually_always(lambda w: len(w.down) > 0 or all(self.is_log_empty(w, n) for n in w.nodes))

    def is_log_empty(self, w: State, n: Replica) -> bool:
        return all(update is None for update in w.nodes[n].log.values())

    # -- liveness --

    @fairness
    def fair_scheduling(self) -> Formula[State]:
        return all_of(self.messages_arrive(), self.timers_fire(), self.replicas_come_back())

    def messages_arrive(self) -> Formula[State]:
        """A message that is sent repeatedly is delivered, and the messages that it triggers are not lost."""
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
        """Replicas keep sending their version vectors, and these are not always lost."""
        return all_of(*(strongly_fair(self.timer_fires, replica) for replica in self.every(Replica)))

    def replicas_come_back(self) -> Formula[State]:
        """While a replica is down, some replica eventually restarts."""
        return weakly_fair(self.node_restarts)

    # -- reachability --

    @sometimes
    def a_write_is_held_back(self, w: State) -> bool:
        """A write has arrived before one that must come first."""
        return any(u is not None and not self.has(w, n, u) for n in w.nodes for u in w.nodes[n].log.values())

    @sometimes
    def concurrent_writes_are_merged(self, w: State) -> bool:
        """Two replicas have written a key concurrently, and all replicas have both writes."""
        return any(
            u.key == v.key and u.by != v.by and u.vector[v.by] == v.vector[u.by] == 0
            for u in w.history
            for v in w.history
            if all(self.has(w, n, u) and self.has(w, n, v) for n in w.nodes)
        )

    @sometimes
    def a_tombstone_is_collected(self, w: State) -> bool:
        """A key was written and deleted, and no replica keeps any record of it."""
        return len(w.history) > 1 and all(
            self.is_log_empty(w, n) and all(copy is None for copy in w.nodes[n].copies.values())
            for n in w.nodes
        )


# -- broken variants ------------------------------------------------------------------------------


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
    """Broken: each replica's writes are applied in order, but their dependencies on others are ignored.

    That is PRAM consistency (Richard Lipton and Jonathan Sandberg, "PRAM: A Scalable Shared Memory", 1988).
    With only two replicas it is the same as causal consistency.
    """

    replicas: Size[Replica] = 3
    writes: Annotated[int, Between(1, 9)] = 1
    crashes: Annotated[int, Between(0, 9)] = 0
    max_in_flight: Annotated[int, Between(1, 64)] = 1

    def may_apply(self, mine: Vector, update: Update) -> bool:
        return True


@frozen
class CausalReplicasInMemory(CausalReplicas):
    """Broken: nothing is persisted, so a replica reuses its sequence numbers after a crash.

    The others mistake its new writes for duplicates.
    """

    def recover(self, me: Replica, node: Local) -> Local:
        return evolve(self.boot(me), rank=node.rank)


@frozen
class CausalReplicasForgetDeletions(CausalReplicas):
    """Broken: a deletion is forgotten once all have it, although an older write may still be in flight.

    The deleted value then reappears. Apache Cassandra keeps deletions for ten days by default
    (`gc_grace_seconds`), and a replica that was away for longer than that brings back what was deleted.
    """

    def may_learn(self, mine: Vector, sender: Replica, m: Progress) -> bool:
        return True


@frozen
class CausalReplicasDoNotPassOn(CausalReplicas):
    """Broken: a replica sends only its own writes, so if it crashes, some never reach all peers.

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
