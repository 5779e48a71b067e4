"""Zab's progress: once all oracles name one server, it becomes the primary, and what it broadcasts is delivered by all.

Source: Flavio Junqueira, Benjamin Reed and Marco Serafini, "Zab: High-performance broadcast for
primary-backup systems", DSN 2011, section IV.

Safety holds whatever the oracles say (`specs.consensus.zab`).  Progress takes oracles that settle on a server that
is up.  It is also what the rules for latecomers are for: without them the ensemble goes on with a quorum, and the
others never hear of anything.

Modelling decisions.

- The oracles agree from the beginning, when no server holds anything.  No server crashes.
- The first server to be named leads, and begins first.  The others are named it in any order, at any time.
- A server that comes while the leader waits for others is turned away, and named the leader again when no message is under
  way.  So no connection is ever closed with something in it.
"""

from __future__ import annotations

from typing import Annotated, Any, Never

from checker.lang import (
    Between,
    Cluster,
    Formula,
    LaneEvent,
    World,
    all_of,
    eventually,
    fairness,
    final,
    frozen,
    leads_to,
    sometimes,
    temporal,
    weakly_fair,
)
from specs.consensus.zab_messages import AckNewLeader, CEpoch, Message, Node, Value
from specs.consensus.zab_server import Next, Oracle, Phase, Server, ZabServer
from specs.consensus.zab_world import server_drawn

State = World[Node, Server, Message, Oracle, Never, None]


@frozen
class ZabSettled(ZabServer, Cluster[Node, Server, Message, Oracle, Value]):
    """Servers whose oracles agree."""

    max_epoch: Annotated[int, Between(1, 9)] = 1

    fifo: bool = True
    requests: Annotated[int, Between(0, 9)] = 2
    max_in_flight: Annotated[int, Between(1, 64)] = 6

    # -- what is assumed --

    def may_fire(self, w: State, node: Node, timer: Oracle) -> bool:
        """Only the leader is named, once to itself, and to others until it has taken them in."""
        leader = w.nodes[timer.leader]
        if node == timer.leader:
            return all(w.nodes[n].leader is None for n in w.nodes)
        if leader.leader != timer.leader or node in leader.followers:
            return False
        return w.nodes[node].leader is None or self.is_quiet(w)

    def is_quiet(self, w: State) -> bool:
        """Whether no message is under way."""
        return all(len(w.links[link]) == 0 for link in w.links)

    @fairness
    def all_goes_on(self) -> Formula[State]:
        return all_of(self.messages_arrive(), self.oracles_speak())

    def messages_arrive(self) -> Formula[State]:
        """As long as a message can be delivered, some message will be."""
        return weakly_fair(self.network_delivers)

    def oracles_speak(self) -> Formula[State]:
        """As long as somebody does not take part, some oracle names the leader."""
        return weakly_fair(self.timer_fires)

    # -- what is promised --

    @temporal
    def an_epoch_is_established(self) -> Formula[State]:
        """The server that the oracles name becomes the primary."""
        return eventually(self.somebody_leads)

    @temporal
    def what_is_broadcast_is_delivered(self) -> Formula[State]:
        """Everybody delivers whatever the primary broadcasts, also who comes late."""
        return leads_to(lambda w: w.requests > 0, self.all_is_delivered)

    def somebody_leads(self, w: State) -> bool:
        return any(w.nodes[n].leader == n and w.nodes[n].phase is Phase.BROADCAST for n in w.nodes)

    def all_is_delivered(self, w: State) -> bool:
        return all(w.nodes[n].delivered == w.requests for n in w.nodes)

    @sometimes
    def somebody_comes_late(self, w: State) -> bool:
        """A transaction is delivered before a server takes part."""
        return any(w.nodes[n].delivered > 0 for n in w.nodes) and any(
            w.nodes[n].phase is Phase.ELECTION for n in w.nodes
        )

    @sometimes
    def somebody_is_turned_away(self, w: State) -> bool:
        """A server has asked to take part, and waits in vain: its oracle must name the leader again."""
        return self.is_quiet(w) and any(
            w.nodes[a].phase is Phase.DISCOVERY and a not in w.nodes[b].followers
            for a in w.nodes
            for b in w.nodes
            if w.nodes[a].leader == b
        )

    @final
    def nothing_is_left_to_do(self, w: State) -> bool:
        return self.somebody_leads(w) and self.all_is_delivered(w)

    # -- how traces show it --

    def lane_state(self, lane: Node, w: State) -> tuple[object, ...]:
        return server_drawn(w.nodes[lane])

    def lane_event(self, action: str, arguments: dict[str, Any], after: State) -> LaneEvent | None:
        """A timer that fires is an oracle that names a leader."""
        if action == "timer_fires":
            return arguments["node"], ("its oracle names ", arguments["timer"].leader)
        return super().lane_event(action, arguments, after)


# -- broken variants ------------------------------------------------------------------------------


@frozen
class ZabSettledIgnoresLatecomers(ZabSettled):
    """Broken: a primary listens to nobody who comes when the epoch is established.

    Step l.3.5 has it send them its epoch and its history.
    """

    def on_cepoch(self, me: Node, leader: Server, sender: Node, m: CEpoch) -> Next:
        if leader.phase is Phase.BROADCAST:
            return leader, ()
        return super().on_cepoch(me, leader, sender, m)


@frozen
class ZabSettledTellsNoCommits(ZabSettled):
    """Broken: a latecomer gets the history, and is not told how much of it is committed.

    Step l.3.6 sends it a COMMIT.  Without one it waits for the next transaction, which may never come.
    """

    def on_ack_new_leader(self, me: Node, leader: Server, sender: Node, m: AckNewLeader) -> Next:
        if leader.phase is Phase.BROADCAST:
            return leader, ()
        return super().on_ack_new_leader(me, leader, sender, m)
