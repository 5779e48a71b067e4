"""A key-value store with read and write quorums, on a lossy network: every replica reads and writes.

Sources: those of `specs.fault_tolerance.quorum_replica`, which has the protocol of one replica.

The store is linearizable. This depends on intersecting quorums (R + W > N), on the write-back, on durable
copies, and on unique request ids.

Modelling decisions.

- A replica coordinates one request at a time, and abandons it in a crash. Keys are independent, so a running
  system may use one instance of the protocol for each key.
- Messages carry the request id, so a reply from before a crash does not count for a later request.
- The defaults read one replica and write both. Majorities need `replicas=3` and `read_quorum=2`.
"""

from typing import Annotated

from quorate import Between, Goal, World, always, frozen, sometimes, tolerates

from specs.consistency.clients import StoreCalls, StoreClients
from specs.consistency.requests import Answer, Get, Number, Replica
from specs.fault_tolerance.quorum_replica import Command, Copy, Local, Message, Next, QuorumReplica, Timer

State = World[Replica, Local, Message, Timer, Answer[Number], StoreCalls[Replica, Number]]


@tolerates(replicas=3, read_quorum=2, write_quorum=2, crashes=1)
@tolerates(values=2, max_id=3, requests=3)
@tolerates(values=2, max_id=4, requests=4, crashes=0)
@tolerates(replicas=3, read_quorum=2, write_quorum=2, crashes=1, max_id=3, requests=3)
@frozen
class QuorumReplicas(QuorumReplica, StoreClients[Replica, Local, Message, Timer, Number]):
    """Replicas with read and write quorums that crash and restart on a lossy network."""

    serves = Goal.answers(
        matching="id", everywhere=True, connected=lambda self, w, nodes: self.are_quorums(nodes)
    )

    def are_quorums(self, nodes: frozenset[Replica]) -> bool:
        """True if these replicas are enough to read and to write."""
        return len(nodes) >= max(self.read_quorum, self.write_quorum)

    @always
    def linearizable(self, w: State) -> bool:
        """Each request takes effect at one moment between its invocation and its reply."""
        return self.is_explained(w, in_time=True)

    @always
    def pending_requests_are_retried(self, w: State) -> bool:
        """A replica's retry timer is set exactly while it coordinates a request."""
        return all((w.nodes[n].pending is not None) == (Timer.RETRY in w.timers[n]) for n in w.nodes)

    @sometimes
    def a_write_is_read_at_another_node(self, w: State) -> bool:
        """A read has returned a value that was written through another replica."""
        return self.has_remote_read(w)


# -- broken variants ------------------------------------------------------------------------------


@frozen
class QuorumReplicasNoWriteBack(QuorumReplicas):
    """Broken: a read returns after phase 1, so a later read may miss the unfinished write that it saw."""

    max_id: Annotated[int, Between(1, 9)] = 3
    requests: Annotated[int, Between(0, 9)] = 3

    def start_update(self, me: Replica, local: Local, command: Command, copy: Copy) -> Next:
        if isinstance(command, Get):
            return self.finish(local, Answer(command.id, copy.value))
        return super().start_update(me, local, command, copy)


@frozen
class QuorumReplicasInMemory(QuorumReplicas):
    """Broken: copies are not persisted, so a restarted replica no longer has what it acknowledged."""

    def recover(self, me: Replica, node: Local) -> Local:
        return self.boot(me)
