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


def spare_followers(me: Node, leader: Any, members: Configuration) -> Collection[Node]:
    """The voters beyond a majority, and the learners that are far behind.  A learner needs all entries to get its vote."""
    has = leader.match_index
    furthest_first = sorted(members.voters - {me}, key=lambda node: (-has[node], number_of(node)))
    needed = len(members.voters) // 2 + (me not in members.voters)
    behind = [node for node in members.learners if has[node] < leader.commit_index - NEARLY]
    return [*furthest_first[needed:], *behind]
