"""A store ordered by timestamps, on a lossy network: always available, and convergent.

Sources: those of `specs.consistency.timestamp_replica`, which has the protocol of one replica.

Together the properties are causal convergence: there is one order of all writes, in which causes come first,
and a read returns the last of the writes that its replica has applied. This depends on clocks that advance on
receiving writes, on durable state, and on unique request ids.

Modelling decisions.

- The request id breaks ties between timestamps, so replicas need no ranks.
- A replica keeps every write. `specs.consistency.timestamp_snapshots` discards the superseded ones.
- A replica that is far behind catches up in batches of `batch` writes.
"""

from quorate import Goal, Send, World, always, frozen, sometimes, tolerates

from specs.consistency.clients import StoreCalls, StoreClients
from specs.consistency.requests import Answer, Get, Key, Number, Put, Replica
from specs.consistency.timestamp_replica import Local, Message, Progress, Timer, TimestampReplica, Update

State = World[Replica, Local, Message, Timer, Answer[Number], StoreCalls[Replica, Number]]


@tolerates(max_id=3, requests=3, crashes=0)
@tolerates(replicas=3, crashes=1)
@frozen
class TimestampReplicas(TimestampReplica, StoreClients[Replica, Local, Message, Timer, Number]):
    """Replicas with Lamport clocks that crash and restart on a lossy network."""

    replicas_converge = Goal.converges(lambda local: local.vector, connected=2)
    serves = Goal.answers(matching="id", everywhere=True, connected=1)

    def applied(self, local: Local) -> frozenset[Put[Number]]:
        """The writes that a replica has applied."""
        return frozenset(update.write for update in local.log)

    @always
    def converges(self, w: State) -> bool:
        """Replicas that have applied the same writes return the same values."""
        return all(
            self.read(a, key) == self.read(b, key)
            for a in w.nodes.values()
            for b in w.nodes.values()
            if self.applied(a) == self.applied(b)
            for key in self.every(Key)
        )

    @always
    def causal_ordering(self, w: State) -> bool:
        """A write is applied after all that its replica had applied before it, and has a later timestamp."""
        return all(
            cause in local.log[:position] and self.is_later(effect, cause)
            for local in w.nodes.values()
            for position, effect in enumerate(local.log)
            for index, original in enumerate(w.nodes[effect.by].log)
            if original == effect
            for cause in w.nodes[effect.by].log[:index]
        )

    @always
    def accepted_writes_are_durable(self, w: State) -> bool:
        """A replica has every write that it has accepted, even after a crash."""
        return all(
            call.command in self.applied(w.nodes[call.node])
            for call in w.history.calls
            if isinstance(call.command, Put)
        )

    @always
    def reads_return_the_last_write(self, before: State, after: State) -> bool:
        """A read returns the write to its key with the highest timestamp that its replica has applied."""
        return all(
            self.is_last_write(after.nodes[call.node], call.command.key, answer)
            for call in after.history.calls
            for answer in after.replies - before.replies
            if isinstance(call.command, Get) and answer.id == call.command.id
        )

    def is_last_write(self, local: Local, key: Key, answer: Answer[Number]) -> bool:
        """True if the answer is the latest write to the key in the replica's log, or None if there is none."""
        writes = tuple(update for update in local.log if update.write.key == key)
        if answer.value is None:
            return len(writes) == 0
        return any(
            u.write.value == answer.value and not any(self.is_later(v, u) for v in writes) for u in writes
        )

    @always
    def anti_entropy_makes_progress(self, w: State) -> bool:
        """A replica that lacks writes of another can apply one of those that it gets by asking."""
        return all(
            any(
                isinstance(effect, Send)
                and isinstance(effect.message, Update)
                and self.is_next(w.nodes[a], effect.message)
                for effect in self.receive(b, w.nodes[b], a, Progress(w.nodes[a].vector))[1]
            )
            for a in w.nodes
            for b in w.nodes
            if not self.applied(w.nodes[b]) <= self.applied(w.nodes[a])
        )

    @sometimes
    def a_write_is_read_at_another_node(self, w: State) -> bool:
        """A read has returned a value that was written through another replica."""
        return self.has_remote_read(w)

    @sometimes
    def writes_arrive_in_different_orders(self, w: State) -> bool:
        """Two replicas have applied the same writes in different orders."""
        return any(
            a.log != b.log and self.applied(a) == self.applied(b)
            for a in w.nodes.values()
            for b in w.nodes.values()
        )


# -- broken variants ------------------------------------------------------------------------------


@frozen
class TimestampReplicasTies(TimestampReplicas):
    """Broken: timestamps may tie, and each replica returns the write that it applied first."""

    def is_later(self, update: Update, than: Update) -> bool:
        return update.clock > than.clock


@frozen
class TimestampReplicasVolatileClock(TimestampReplicas):
    """Broken: the clock is not persisted, so a write after a restart can lose to an earlier one."""

    def recover(self, me: Replica, node: Local) -> Local:
        return Local(clock=0, vector=node.vector, log=node.log)
