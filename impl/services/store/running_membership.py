"""Raft whose servers come and go, as the store runs it.

In `specs.consensus.raft_membership` each server keeps track of every server that there may ever be.  A running server keeps track
of the members that it knows, and looks for their configuration in one place.  The rules are the same.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, cast

from checker.lang import Map, Send, evolve
from impl.services.store.members import Members, first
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
    Rules = object  # with other type arguments it would change those of the server that it is combined with


class RunningMembership(Rules):
    """The servers of `specs.consensus.raft_membership`, on logs that know their configurations."""

    def configuration(self, server: StoreState) -> Members:
        """The latest in the log, committed or not."""
        return cast(Members, log_of(server).configuration or first(self.nodes))

    def is_settled(self, leader: StoreState) -> bool:
        """Whether no change is under way."""
        return log_of(leader).changed_at <= leader.commit_index

    def members(self, server: StoreState) -> frozenset[Node]:
        """The voters and the learners."""
        return self.configuration(server).all

    def to_members(
        self, me: Node, server: StoreState, message: StoreMessage
    ) -> tuple[Send[Node, StoreMessage], ...]:
        """To those that this server knows."""
        return tuple(Send(peer, message) for peer in self.members(server) if peer != me)

    def is_quorum(self, server: StoreState, nodes: frozenset[Node]) -> bool:
        """Nobody else counts: a model has no other servers than those that it begins with."""
        return super().is_quorum(server, nodes & self.voters(server))

    def advance_commit(self, leader: StoreState) -> StoreState:
        """Nothing changes, and most often that is so, unless a majority has the next entry."""
        if not self.is_replicated(leader, leader.commit_index + 1):
            return leader
        return super().advance_commit(leader)

    # whom a server keeps track of

    def follower(self, server: StoreState) -> StoreState:
        """Of its members."""
        return self.tracking(super().follower(server), 1)

    def become_leader(self, me: Node, server: StoreState) -> StoreNext:
        """Of its members, also while it tells them."""
        leader, effects = super().become_leader(me, server)
        return self.tracking(leader, len(server.log) + 1), effects

    def append_to_all(self, me: Node, leader: StoreState) -> tuple[Send[Node, StoreMessage], ...]:
        """To all members.  A new leader has everything from its election."""
        return super().append_to_all(me, self.tracking(leader, len(leader.log) + 1))

    def tracking(self, server: StoreState, next_index: int) -> StoreState:
        """The server with track of all members, and of nobody else."""
        there = self.members(server)
        if there is first(self.nodes).all or there == server.next_index.keys():
            return server
        return evolve(
            server,
            next_index=Map({node: server.next_index.get(node, next_index) for node in there}),
            match_index=Map({node: server.match_index.get(node, 0) for node in there}),
        )

    def ask(self, leader: StoreState) -> tuple[Send[Node, StoreMessage], ...]:
        """Ask all members that have not confirmed in this round."""
        message = Confirm(leader.current_term, leader.round)
        return tuple(Send(peer, message) for peer in self.members(leader) if peer not in leader.confirmed_by)

    # changes

    def may_follow(self, leader: StoreState, configuration: Configuration) -> bool:
        """No number is given out twice."""
        new, now = cast(Members, configuration), self.configuration(leader)
        plain = Configuration(new.voters, new.learners)
        return super().may_follow(leader, plain) and new.given == now.given + len(new.all - now.all)

    def newcomers(self, now: Configuration) -> frozenset[Node]:
        """A new member gets the next number."""
        return frozenset({Node(cast(Members, now).given + 1)})

    def request(self, me: Node, server: StoreState, command: StoreRequest) -> StoreNext | None:
        """A leader keeps track of a new member from the beginning, and of no former one."""
        taken = super().request(me, server, command)
        if taken is None or not isinstance(command, Configuration):
            return taken
        leader, effects = taken
        return self.tracking(leader, 1), effects

    def on_append_reply(self, me: Node, server: StoreState, sender: Node, m: AppendReply) -> StoreNext:
        """The answer of a former member says nothing."""
        if server.role is Role.LEADER and sender not in self.members(server):
            return server, ()
        return super().on_append_reply(me, server, sender, m)
