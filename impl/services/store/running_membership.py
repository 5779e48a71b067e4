"""Raft membership changes as the store runs them.

In `specs.consensus.raft_membership`, each server tracks every server that could ever exist. A running server
tracks only the members that it knows, and finds its configuration without scanning the log. The rules are the
same.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, cast

from checker.lang import Map, Send, evolve
from impl.services.store.members import Members, initial_members
from impl.services.store.snapshot import log_of
from specs.consensus.raft_membership import Configuration
from specs.consensus.raft_reads import Confirm
from specs.consensus.raft_server import AppendReply, Node, Role
from specs.consensus.raft_store import (
    StoreMessage,
    StoreNext,
    StoreRequest,
    StoreServer,
    StoreState,
)

if TYPE_CHECKING:
    Rules = StoreServer
else:
    Rules = object  # a real base would override the type arguments of the class it is mixed into


class RunningMembership(Rules):
    """Mixin that adapts `specs.consensus.raft_membership` to logs that index their configurations."""

    def configuration(self, server: StoreState) -> Members:
        """Return the latest configuration in the log, committed or not."""
        return cast(Members, log_of(server).configuration or initial_members(self.nodes))

    def is_settled(self, leader: StoreState) -> bool:
        """True if the latest configuration is committed."""
        return log_of(leader).changed_at <= leader.commit_index

    def members(self, server: StoreState) -> frozenset[Node]:
        """Return the voters and learners."""
        return self.configuration(server).all

    def to_members(
        self, me: Node, server: StoreState, message: StoreMessage
    ) -> tuple[Send[Node, StoreMessage], ...]:
        """Send a message to every other member that this server knows."""
        return tuple(Send(peer, message) for peer in self.members(server) if peer != me)

    def is_quorum(self, server: StoreState, nodes: frozenset[Node]) -> bool:
        """True if `nodes` includes a quorum of voters. Unlike in a model, it may contain unknown nodes, which
        are ignored.
        """
        return super().is_quorum(server, nodes & self.voters(server))

    def advance_commit(self, leader: StoreState) -> StoreState:
        """Advance the commit index. As a fast path, return at once if the next entry is not on a majority."""
        if not self.is_replicated(leader, leader.commit_index + 1):
            return leader
        return super().advance_commit(leader)

    # replication progress

    def follower(self, server: StoreState) -> StoreState:
        """Become a follower, with progress entries for the current members only."""
        return self.tracking(super().follower(server), 1)

    def become_leader(self, me: Node, server: StoreState) -> StoreNext:
        """Become the leader, with progress entries for the current members only."""
        leader, effects = super().become_leader(me, server)
        return self.tracking(leader, len(server.log) + 1), effects

    def append_to_all(self, me: Node, leader: StoreState) -> tuple[Send[Node, StoreMessage], ...]:
        """Send AppendEntries to all members. A member without a progress entry starts at the end of the log."""
        return super().append_to_all(me, self.tracking(leader, len(leader.log) + 1))

    def tracking(self, server: StoreState, next_index: int) -> StoreState:
        """Return the server with `next_index` and `match_index` entries for exactly the current members."""
        current = self.members(server)
        if current is initial_members(self.nodes).all or current == server.next_index.keys():
            return server
        return evolve(
            server,
            next_index=Map({node: server.next_index.get(node, next_index) for node in current}),
            match_index=Map({node: server.match_index.get(node, 0) for node in current}),
        )

    def ask(self, leader: StoreState) -> tuple[Send[Node, StoreMessage], ...]:
        """Request a leadership confirmation from every member that has not confirmed this round."""
        message = Confirm(leader.current_term, leader.round)
        return tuple(Send(peer, message) for peer in self.members(leader) if peer not in leader.confirmed_by)

    # membership changes

    def may_follow(self, leader: StoreState, configuration: Configuration) -> bool:
        """True if the configuration is a valid next step and reuses no node number."""
        new, now = cast(Members, configuration), self.configuration(leader)
        plain = Configuration(new.voters, new.learners)
        return super().may_follow(leader, plain) and new.given == now.given + len(new.all - now.all)

    def newcomers(self, now: Configuration) -> frozenset[Node]:
        """Return the only node that may join next: the one with the next unused number."""
        return frozenset({Node(cast(Members, now).given + 1)})

    def request(self, me: Node, server: StoreState, command: StoreRequest) -> StoreNext | None:
        """Handle a request. After a membership change, start tracking new members and stop tracking removed ones."""
        result = super().request(me, server, command)
        if result is None or not isinstance(command, Configuration):
            return result
        leader, effects = result
        return self.tracking(leader, 1), effects

    def on_append_reply(self, me: Node, server: StoreState, sender: Node, m: AppendReply) -> StoreNext:
        """Handle an AppendEntries reply, ignoring replies from removed members."""
        if server.role is Role.LEADER and sender not in self.members(server):
            return server, ()
        return super().on_append_reply(me, server, sender, m)
