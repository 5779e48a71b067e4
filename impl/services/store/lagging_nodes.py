"""What a leader of the store sends to nodes that lag behind: less than the spec sends, since each write would cost as much as all they lack.

Each class came with a version of journals, and a journal is explained by the classes of its time.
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
    Rules = object  # as in `impl.services.store.running_membership`

BEHIND = 16
"""Committed entries that a follower lacks, at least, when its leader begins to probe it."""
PORTION_ENTRIES = 256
"""Entries in the first message to a learner that lags behind."""
GROWS_AFTER = 64
"""A portion grows by one entry whenever the learner has taken so many."""


def portion(leader: StoreState, learner: Node) -> int:
    """How many entries a learner gets in one message.

    A learner takes one portion in each round trip, and clients may write more than a small portion in that time.  So portions grow with the
    leader's new entries, and with the learner's progress.
    """
    new, taken = len(leader.log) - leader.commit_index, leader.next_index[learner] - leader.covered
    return PORTION_ENTRIES + 2 * new + taken // GROWS_AFTER


class Probing(Rules):
    """A node that lags behind, and has not answered lately, gets one entry as a probe."""

    def append_to(self, leader: StoreState, peer: Node) -> Send[Node, StoreMessage]:
        """A node that lags behind may get only the first entries that it lacks."""
        if leader.covered < leader.next_index[peer] <= leader.commit_index - BEHIND:
            leader = evolve(leader, log=leader.log[: self.last_to_send(leader, peer)])
        return super().append_to(leader, peer)

    def last_to_send(self, leader: StoreState, peer: Node) -> int:
        """The index of the last entry for a node that lags behind."""
        return len(leader.log) if peer in leader.backers else leader.next_index[peer]


class SparingLearners(Probing):
    """A learner also gets its entries in portions, and no questions."""

    def last_to_send(self, leader: StoreState, peer: Node) -> int:
        """The end of a portion, for a learner that answers."""
        if peer in leader.backers and peer in self.configuration(leader).learners:
            return leader.next_index[peer] - 1 + portion(leader, peer)
        return super().last_to_send(leader, peer)

    def ask(self, leader: StoreState) -> tuple[Send[Node, StoreMessage], ...]:
        """No read waits for a learner.  Questions would fill its inbox while it stores a snapshot."""
        asked, learners = super().ask(leader), self.configuration(leader).learners
        return tuple(send for send in asked if send.to not in learners) if learners else asked


def rules_of(journal: int) -> tuple[type[Probing], ...]:
    """The classes of a version of journals."""
    return (SparingLearners,) if journal >= SPARING_LEARNERS else (Probing,) if journal >= PROBING else ()
