"""Which followers a leader does not need for its next commit.

A busy leader sends new entries at once to the followers that have come furthest, as many as a majority needs.  The other followers get
the entries in larger batches (`impl.pacing`), and so write less often.  Paxos calls such a leader thrifty.  If a needed follower fails or
slows down, a spare follower overtakes it with the next batch, and is needed from then on.

The rule it keeps: only the time of messages depends on this choice.  Raft allows that any message is late or lost.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

from checker.lang.values import number_of
from specs.consensus.raft_membership import Configuration
from specs.consensus.raft_server import Node

NEARLY = 1000
"""Entries that a node may lack, and soon have: clients may add entries all the time."""
PORTION_ENTRIES = 256
"""Entries in the first message to a learner that lags behind."""
GROWS_AFTER = 64
"""A portion grows by one entry whenever the learner has taken so many."""


def spare_followers(me: Node, leader: Any, members: Configuration) -> Collection[Node]:
    """The voters beyond a majority.

    A follower that has not answered since the last check of the quorum may get a probe, which should not wait.
    """
    has = leader.match_index
    furthest_first = sorted(members.voters - {me}, key=lambda node: (-has[node], number_of(node)))
    needed = len(members.voters) // 2 + (me not in members.voters)
    return [node for node in furthest_first[needed:] if node in leader.backers]


def portion(leader: Any, learner: Node) -> int:
    """How many entries a learner gets in one message.

    A learner takes one portion in each round trip, and clients may write more than a small portion in that time.  So portions grow with the
    leader's new entries, and with the learner's progress.
    """
    new, taken = len(leader.log) - leader.commit_index, leader.next_index[learner] - leader.covered
    return int(PORTION_ENTRIES + 2 * new + taken // GROWS_AFTER)


def late_learners(leader: Any, members: Configuration, sent: int) -> Collection[Node]:
    """The learners that are far behind, if their next portion of entries can wait.  The last heartbeat had the log up to `sent`.

    A portion goes at once whenever the log has grown by half a first portion.  So the wait never lets a learner fall further behind.
    """
    if 2 * len(leader.log) // PORTION_ENTRIES != 2 * sent // PORTION_ENTRIES:
        return ()
    return [node for node in members.learners if leader.match_index[node] < leader.commit_index - NEARLY]


class FollowerCompactions:
    """When followers compact their logs, as their leader can tell.

    Then no follower is spare.  If the leader failed, the next leader would have to send such a follower its whole snapshot.
    The log is divided into stretches.  A follower compacts when the commit enters a new stretch, and sooner if entries are long.
    """

    def __init__(self) -> None:
        self._told = 0  # the commit index in the last heartbeat
        self._long: int | None = None  # the index of the last long entry

    def told(self, commit_index: int) -> None:
        """A heartbeat has told the followers of a commit."""
        self._told = commit_index

    def saw_long_entry(self, index: int) -> None:
        """An entry is so long that a stretch of such entries would have too many bytes."""
        self._long = max(index, self._long or 0)

    def may_follow(self, commit_index: int, stretch: int) -> bool:
        """Whether a follower may compact upon a heartbeat with this commit index."""
        now = commit_index // stretch
        return now != self._told // stretch or (self._long is not None and now <= self._long // stretch)
