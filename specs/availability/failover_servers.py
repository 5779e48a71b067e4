"""Failover among equals: a primary with backups, any of which takes its place, and no service outside to appoint it.

Sources: those of `specs.availability.failover_server`; Amr El Abbadi, Dale Skeen and Flaviu Cristian, "An Efficient,
Fault-Tolerant Protocol for Replicated Data Management", PODS 1985 (epochs that a majority has to join).

Clients ask the primary.  It gives the request a number, sends the new copy to all, and answers once every member of its
epoch has it.  Now and then it sends the copy again, as a sign of life.  A backup may miss the primary for too long,
or the primary a backup.  That node calls all others into the next epoch.  Nodes that join report their copies, and obey
no older epoch any more.  Once a majority has joined, the caller is the primary, and goes on with the latest copy.

The members of an epoch are a majority at first, and then also every node that answers the primary.  Nobody
is left out within an epoch, but only by the next one.

Guaranteed, each with what it rests on:

- One primary in each epoch.  This rests on a majority, and on epochs that are on disk before a node joins.
- No acknowledged write is lost, and reads are up to date, as if there were one node that never fails.  This rests on the
  same, on copies that are on disk, and on no clock.  A primary that was replaced may go on, but a majority ignores it.
- Whatever is acknowledged is on all nodes that the primary has heard, and not only on a majority.
- The service resumes if a majority is up, and nobody calls while another one's call is under way.  That is a matter of
  patience, which a running system draws at random, and which no property here is about.

    failover_server.py   the protocol of one node
    failover_servers.py  the nodes in a world, what they guarantee, and broken variants

`specs.availability.failover` has a service outside that appoints primaries.  There one survivor is enough.

Modelling decisions.

- Timers carry no time: a node may lose patience at any moment, also with somebody who is well.
- What is kept is one value, and it is sent as a whole.  So there is no log that grows, and nobody has to catch up.
- A read is confirmed by all members, as a write is.  With a lease the primary could answer alone, but that takes clocks.
- A client whose primary fails may get no answer.  Then its write may be kept or not.
- A message that is under way already is not sent twice, and what is sent to a node that is down is lost.

Its state is in `specs.availability.failover_servers_world`, and why its promises hold in
`specs.availability.failover_servers_lemmas`.
"""

from __future__ import annotations

from typing import Annotated

from checker.lang import Between, Cluster, Packet, always, evolve, frozen, sometimes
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


@frozen
class FailoverServers(FailoverServersLemmas, Cluster[Node, Local, Message, Timer, Command, Copy, History]):
    """Nodes that crash and come back, on a network that loses messages: there is always one that knows everything."""

    lossy: bool = True
    crashes: Annotated[int, Between(0, 9)] = 1
    requests: Annotated[int, Between(0, 9)] = 2
    max_in_flight: Annotated[int, Between(1, 64)] = 1

    def with_message(self, w: State, packet: Packet[Node, Message]) -> State:
        """What is under way already is not sent twice, and nothing reaches a node that is down."""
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
        """Whether a client waits no more, and not because its primary was replaced."""
        return before.asked and not after.asked and self.is_primary(after)

    # -- what is guaranteed --

    @always
    def one_primary_in_each_epoch(self, w: State) -> bool:
        """No two nodes take themselves for the primary of one epoch."""
        primaries = [n for n in w.nodes if self.is_primary(w.nodes[n])]
        return all(a == b or w.nodes[a].epoch != w.nodes[b].epoch for a in primaries for b in primaries)

    @always
    def no_acknowledged_write_is_lost(self, w: State) -> bool:
        """A primary has what clients were told last, or something later, unless it was replaced."""
        last = w.history.last
        return all(
            w.nodes[n].copy.value == last.value or w.nodes[n].copy.number > last.number
            for n in w.nodes
            if self.is_primary(w.nodes[n]) and w.nodes[n].epoch >= last.epoch
        )

    @always
    def no_answer_is_out_of_date(self, before: State, after: State) -> bool:
        """Once clients have heard from a primary, those before it can answer nobody who asks from then on."""
        return not any(self.answers(before.nodes[n], after.nodes[n]) for n in before.history.late)

    @always
    def answers_need_all_members(self, before: State, after: State) -> bool:
        """When a client gets its answer, all members of the primary's epoch have it on disk."""
        return all(
            self.is_kept(after.nodes[m], after.nodes[n].copy)
            for n in after.nodes
            if self.answers(before.nodes[n], after.nodes[n])
            for m in after.nodes[n].members
        )

    @always
    def one_request_at_a_time(self, before: State, after: State) -> bool:
        """While a client waits, its primary keeps the copy that it has asked for."""
        return all(
            before.nodes[n].copy == after.nodes[n].copy
            for n in before.nodes
            if before.nodes[n].asked and after.nodes[n].asked
        )

    @always
    def nobody_confirms_a_copy_twice(self, before: State, after: State) -> bool:
        """A primary forgets who has its copy only once all members have it, or there is another copy."""
        return all(
            before.nodes[n].stored <= after.nodes[n].stored or self.is_stored(before.nodes[n])
            for n in before.nodes
            if self.is_primary(before.nodes[n])
            and self.is_primary(after.nodes[n])
            and before.nodes[n].copy == after.nodes[n].copy
        )

    @always
    def whoever_leads_has_called(self, w: State) -> bool:
        """A node counts others only as a member of its own epoch, and their copies only as its primary."""
        return all(
            (len(w.nodes[n].members) == 0 or n in w.nodes[n].members)
            and (len(w.nodes[n].stored) == 0 or self.is_primary(w.nodes[n]))
            for n in w.nodes
        )

    @always
    def a_primary_has_a_copy_of_its_epoch(self, w: State) -> bool:
        """So whatever it has is later than all that was there before.  One node alone has nobody to tell."""
        return self.nodes == 1 or all(
            w.nodes[n].copy.epoch == w.nodes[n].epoch for n in w.nodes if self.is_primary(w.nodes[n])
        )

    @always
    def only_a_later_epoch_replaces_a_primary(self, before: State, after: State) -> bool:
        """Nobody stops being the primary for another reason, unless it crashes."""
        return after.crashes > before.crashes or not any(
            self.is_primary(before.nodes[n])
            and not self.is_primary(after.nodes[n])
            and after.nodes[n].epoch == before.nodes[n].epoch
            for n in before.nodes
        )

    @always
    def only_who_waits_is_answered(self, before: State, after: State) -> bool:
        """Nobody gets an answer to a request that was answered before, or never made."""
        return after.replies == before.replies or any(
            self.answers(before.nodes[n], after.nodes[n]) for n in before.nodes
        )

    def is_kept(self, local: Local, copy: Copy) -> bool:
        """Whether a node has a copy, or a later one."""
        return self.later(local.copy, copy) == local.copy

    # -- what can happen --

    @sometimes
    def a_later_epoch_goes_on(self, w: State) -> bool:
        """Clients have had an answer in the second epoch, and somebody is down."""
        return w.history.last.epoch == w.history.last.number == 2 and len(w.down) > 0

    @sometimes
    def a_write_is_acknowledged(self, w: State) -> bool:
        return any(answer.value is not None for answer in w.replies)

    @sometimes
    def an_old_primary_goes_on(self, w: State) -> bool:
        """There are two primaries.  The older one has a write that is not acknowledged."""
        return any(
            self.is_primary(w.nodes[a])
            and self.is_primary(w.nodes[b])
            and w.nodes[a].copy.number > w.history.last.number
            for a in w.nodes
            for b in w.nodes
            if w.nodes[a].epoch < w.nodes[b].epoch
        )

    @sometimes
    def all_are_members(self, w: State) -> bool:
        """A node that was not among the majority has been admitted."""
        return any(w.nodes[n].members == self.every(Node) for n in w.nodes)

    # -- how traces show it --

    def lane_state(self, lane: Node, w: State) -> tuple[object, ...]:
        """The role, the epoch and the copy of a node."""
        local = w.nodes[lane]
        return "primary" if self.is_primary(local) else "backup", f"epoch {local.epoch}", (local.copy,)


# -- what goes wrong ------------------------------------------------------------------------------


@frozen
class FailoverServersWithoutMajority(FailoverServers):
    """Broken: a node that misses the primary takes over without asking; two nodes that miss each other both do.

    So do clusters of two nodes, where each can only guess what has become of the other.
    """

    def is_primary(self, local: Local) -> bool:
        return len(local.members) > 0


@frozen
class FailoverServersWithoutFencing(FailoverServers):
    """Broken: nodes store the copies of any primary, also of one that was replaced, and it acknowledges what is lost."""

    def obeys(self, local: Local, m: Store) -> bool:
        return True


@frozen
class FailoverServersAnswerFirst(FailoverServers):
    """Broken: the primary does not wait for all members, and the next one may lack what clients were told."""

    def is_stored(self, local: Local) -> bool:
        return len(local.stored) > 0


@frozen
class FailoverServersForgetEpoch(FailoverServers):
    """Broken: the epoch is not on disk, and after a crash a node joins another caller of the same epoch."""

    def recover(self, me: Node, node: Local) -> Local:
        return evolve(super().recover(me, node), epoch=0)
