"""Failover among peers: any backup can replace the primary, with no external configuration service.

Sources: those of `specs.availability.failover_server`; Amr El Abbadi, Dale Skeen and Flaviu Cristian, "An Efficient,
Fault-Tolerant Protocol for Replicated Data Management", PODS 1985 (epochs that a majority has to join).

Clients send requests to the primary. It numbers the request, sends the new copy to all nodes, and replies
once every member of its epoch has stored it. It resends the copy periodically as a heartbeat. When a backup
times out on the primary, or the primary on a backup, that node calls all others into the next epoch. Nodes
that join report their copies and reject older epochs from then on. Once a majority has joined, the caller
becomes the primary and continues from the latest copy.

An epoch's members start as a majority, and every node that replies to the primary is added. A member is
removed only by a new epoch.

Guarantees and their assumptions:

- Each epoch has one primary. This depends on majorities, and on a node persisting an epoch before joining it.
- No acknowledged write is lost, and reads are up to date, as if there were one node that never fails. This
  also depends on persisted copies, but not on clocks. A deposed primary may keep running, but a majority
  ignores it.
- An acknowledged write is on every node that the primary has heard from, not only on a majority.
- The service resumes if a majority is up and no node calls an epoch while another call is in progress. A
  running system achieves that with randomised timeouts; no property here checks it.

    failover_server.py   the protocol of one node
    failover_servers.py  the cluster model, its properties, and broken variants

In `specs.reference.failover` a separate service appoints the primary.

Modelling decisions.

- Timers have no duration: a node may time out at any moment, even on a healthy peer.
- The data is one value, sent whole. So there is no growing log and no catch-up.
- A read is confirmed by all members, as a write is. With a lease the primary could answer alone, but that takes clocks.
- A client whose primary fails may get no reply. Its write then may or may not have taken effect.
- A message that is already in flight is not sent again, and a message to a crashed node is lost.

Its state is in `specs.availability.failover_servers_world`, and the proof of its properties in
`specs.availability.failover_servers_lemmas`.
"""

from typing import Annotated

from quorate import Between, Cluster, Goal, Packet, always, evolve, frozen, sometimes, tolerates

from specs.availability.failover_server import (
    Command,
    Copy,
    Local,
    Message,
    Node,
    Store,
    Timer,
)
from specs.availability.failover_servers_lemmas import FailoverServersLemmas
from specs.availability.failover_servers_world import History, State

__all__ = [
    "FailoverServers",
    "FailoverServersAnswerFirst",
    "FailoverServersForgetEpoch",
    "FailoverServersWithoutFencing",
    "FailoverServersWithoutMajority",
    "History",
    "State",
]


@tolerates(nodes=2)
@tolerates(values=2, crashes=2)
@frozen
class FailoverServers(FailoverServersLemmas, Cluster[Node, Local, Message, Timer, Command, Copy, History]):
    """Failover nodes that crash and restart on a lossy network, and lose no acknowledged write."""

    lossy: bool = True
    crashes: Annotated[int, Between(0, 9)] = 1
    requests: Annotated[int, Between(0, 9)] = 2
    max_in_flight: Annotated[int, Between(1, 64)] = 1

    serves = Goal.answers()
    backups_catch_up = Goal.converges(lambda local: local.copy, connected="majority")

    def with_message(self, w: State, packet: Packet[Node, Message]) -> State:
        """Add a message to the network, unless it is already in flight or its receiver is down."""
        return w if packet in w.in_flight or packet.to in w.down else super().with_message(w, packet)

    def begin_history(self) -> History:
        return History(last=Copy(0, 0, None), late=frozenset())

    def remember(self, history: History, me: Node, before: Local, after: Local) -> History:
        if self.answers(before, after):
            return evolve(history, last=self.later(history.last, after.copy))
        if after.asked and not before.asked:
            late = frozenset({me}) if after.epoch < history.last.epoch else frozenset()
            return evolve(history, late=(history.late - {me}) | late)
        return history

    def answers(self, before: Local, after: Local) -> bool:
        """True if the node replies to its client in this step, as opposed to being deposed."""
        return before.asked and not after.asked and self.is_primary(after)

    # -- safety --

    @always
    def one_primary_per_epoch(self, w: State) -> bool:
        """No two nodes believe they are the primary of the same epoch."""
        primaries = [n for n in w.nodes if self.is_primary(w.nodes[n])]
        return all(a == b or w.nodes[a].epoch != w.nodes[b].epoch for a in primaries for b in primaries)

    @always
    def no_acknowledged_write_is_lost(self, w: State) -> bool:
        """A primary that is not deposed has the last acknowledged value or a later one."""
        last = w.history.last
        return all(
            w.nodes[n].copy.value == last.value or w.nodes[n].copy.number > last.number
            for n in w.nodes
            if self.is_primary(w.nodes[n]) and w.nodes[n].epoch >= last.epoch
        )

    @always
    def no_stale_replies(self, before: State, after: State) -> bool:
        """Once a primary has replied to a client, earlier primaries cannot answer any new request."""
        return not any(self.answers(before.nodes[n], after.nodes[n]) for n in before.history.late)

    @always
    def replies_wait_for_all_members(self, before: State, after: State) -> bool:
        """When a client gets a reply, all members of the primary's epoch have that copy on disk."""
        return all(
            self.is_kept(after.nodes[m], after.nodes[n].copy)
            for n in after.nodes
            if self.answers(before.nodes[n], after.nodes[n])
            for m in after.nodes[n].members
        )

    @always
    def one_request_at_a_time(self, before: State, after: State) -> bool:
        """A primary's copy does not change while a client awaits a reply."""
        return all(
            before.nodes[n].copy == after.nodes[n].copy
            for n in before.nodes
            if before.nodes[n].asked and after.nodes[n].asked
        )

    @always
    def confirmations_are_not_discarded(self, before: State, after: State) -> bool:
        """A primary discards confirmations only when all members have confirmed or the copy changes."""
        return all(
            before.nodes[n].stored <= after.nodes[n].stored or self.is_stored(before.nodes[n])
            for n in before.nodes
            if self.is_primary(before.nodes[n])
            and self.is_primary(after.nodes[n])
            and before.nodes[n].copy == after.nodes[n].copy
        )

    @always
    def only_primaries_count_confirmations(self, w: State) -> bool:
        """A node that counts members is one of them, and only a primary counts confirmations."""
        return all(
            (len(w.nodes[n].members) == 0 or n in w.nodes[n].members)
            and (len(w.nodes[n].stored) == 0 or self.is_primary(w.nodes[n]))
            for n in w.nodes
        )

    @always
    def primary_copy_has_current_epoch(self, w: State) -> bool:
        """A primary's copy carries its own epoch, so it supersedes earlier ones (unless there is one node)."""
        return self.nodes == 1 or all(
            w.nodes[n].copy.epoch == w.nodes[n].epoch for n in w.nodes if self.is_primary(w.nodes[n])
        )

    @always
    def only_a_later_epoch_replaces_a_primary(self, before: State, after: State) -> bool:
        """A primary steps down only by crashing or by moving to a later epoch."""
        return after.crashes > before.crashes or not any(
            self.is_primary(before.nodes[n])
            and not self.is_primary(after.nodes[n])
            and after.nodes[n].epoch == before.nodes[n].epoch
            for n in before.nodes
        )

    @always
    def replies_match_pending_requests(self, before: State, after: State) -> bool:
        """A reply is sent only for a pending request."""
        return after.replies == before.replies or any(
            self.answers(before.nodes[n], after.nodes[n]) for n in before.nodes
        )

    def is_kept(self, local: Local, copy: Copy) -> bool:
        """True if a node has a copy, or a later one."""
        return self.later(local.copy, copy) == local.copy

    # -- reachability --

    @sometimes
    def failover_completes(self, w: State) -> bool:
        """A client has had a reply in the second epoch, and a node is down."""
        return w.history.last.epoch == w.history.last.number == 2 and len(w.down) > 0

    @sometimes
    def a_write_is_acknowledged(self, w: State) -> bool:
        return any(answer.value is not None for answer in w.replies)

    @sometimes
    def a_deposed_primary_has_a_write(self, w: State) -> bool:
        """There are two primaries, and the older one has an unacknowledged write."""
        return any(
            self.is_primary(w.nodes[a])
            and self.is_primary(w.nodes[b])
            and w.nodes[a].copy.number > w.history.last.number
            for a in w.nodes
            for b in w.nodes
            if w.nodes[a].epoch < w.nodes[b].epoch
        )

    @sometimes
    def a_late_node_is_admitted(self, w: State) -> bool:
        """A node that was not among the majority has been admitted."""
        return any(w.nodes[n].members == self.every(Node) for n in w.nodes)

    # -- trace display --

    def lane_state(self, lane: Node, w: State) -> tuple[object, ...]:
        """The role, the epoch and the copy of a node."""
        local = w.nodes[lane]
        return "primary" if self.is_primary(local) else "backup", f"epoch {local.epoch}", (local.copy,)


# -- broken variants ------------------------------------------------------------------------------


@frozen
class FailoverServersWithoutMajority(FailoverServers):
    """Broken: a node that suspects the primary takes over without a majority, so two can take over.

    Two-node clusters behave like this, since each node can only guess whether the other has failed.
    """

    def is_primary(self, local: Local) -> bool:
        return len(local.members) > 0


@frozen
class FailoverServersWithoutFencing(FailoverServers):
    """Broken: nodes accept copies from a deposed primary, which then acknowledges lost writes."""

    def obeys(self, local: Local, m: Store) -> bool:
        return True


@frozen
class FailoverServersAnswerFirst(FailoverServers):
    """Broken: the primary replies before all members have the copy, and its successor may lack it."""

    def is_stored(self, local: Local) -> bool:
        return len(local.stored) > 0


@frozen
class FailoverServersForgetEpoch(FailoverServers):
    """Broken: the epoch is not on disk, and after a crash a node joins another caller of the same epoch."""

    def recover(self, me: Node, node: Local) -> Local:
        return evolve(super().recover(me, node), epoch=0)
