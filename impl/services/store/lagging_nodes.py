"""Limits what the leader sends to lagging nodes. The spec resends all missing entries, which would make every
write that expensive.

Each class here was introduced with a journal version, and a journal is validated with the classes of its
version.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from checker.lang import Send, evolve
from impl.storage.journal import PROBING, SPARING_LEARNERS
from specs.consensus.raft_server import Node
from specs.consensus.raft_store import StoreMessage, StoreServer, StoreState

if TYPE_CHECKING:
    Rules = StoreServer
else:
    Rules = object  # see `impl.services.store.running_membership`

PROBE_LAG = 16
"""Number of committed entries that a follower must be missing before the leader switches to probing it."""
BATCH_ENTRIES = 256
"""Initial number of entries per message to a lagging learner."""
GROWS_AFTER = 64
"""A learner's batch grows by one entry each time it has accepted this many."""


def batch_size(leader: StoreState, learner: Node) -> int:
    """Return the number of entries to send to a learner in one message.

    A learner accepts one batch per round trip, and clients may write more than a small batch in that time.
    The batch therefore grows with the leader's uncommitted entries and with the learner's progress.
    """
    uncommitted, accepted = len(leader.log) - leader.commit_index, leader.next_index[learner] - leader.covered
    return BATCH_ENTRIES + 2 * uncommitted + accepted // GROWS_AFTER


class Probing(Rules):
    """Sends only a one-entry probe to a lagging node that has not responded recently."""

    def append_to(self, leader: StoreState, peer: Node) -> Send[Node, StoreMessage]:
        """Build the AppendEntries for a peer, with fewer entries if the peer is lagging."""
        if leader.covered < leader.next_index[peer] <= leader.commit_index - PROBE_LAG:
            leader = evolve(leader, log=leader.log[: self.last_to_send(leader, peer)])
        return super().append_to(leader, peer)

    def last_to_send(self, leader: StoreState, peer: Node) -> int:
        """Return the index of the last entry to send to a lagging node."""
        return len(leader.log) if peer in leader.backers else leader.next_index[peer]


class SparingLearners(Probing):
    """Extends `Probing`: limits the batch size for learners, and does not ask them to confirm leadership for reads."""

    def last_to_send(self, leader: StoreState, peer: Node) -> int:
        """Return the index of the last entry to send. A responsive learner gets one batch."""
        if peer in leader.backers and peer in self.configuration(leader).learners:
            return leader.next_index[peer] - 1 + batch_size(leader, peer)
        return super().last_to_send(leader, peer)

    def ask(self, leader: StoreState) -> tuple[Send[Node, StoreMessage], ...]:
        """Request leadership confirmations from voters only.

        Reads never wait for a learner, and the requests would fill its inbox while it stores a snapshot.
        """
        sends, learners = super().ask(leader), self.configuration(leader).learners
        return tuple(send for send in sends if send.to not in learners) if learners else sends


def mixins_for(journal: int) -> tuple[type[Probing], ...]:
    """Return the mixins that apply to a journal version."""
    return (SparingLearners,) if journal >= SPARING_LEARNERS else (Probing,) if journal >= PROBING else ()
