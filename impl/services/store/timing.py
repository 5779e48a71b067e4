"""When the timers of a server fire sooner than by the clock, which a protocol allows at any moment.

A heartbeat is sent as soon as there is something to send, the log is compacted when it has grown long, and a server that is ahead of a
candidate stands for election at once.  A leader hands over before a compaction that would keep its clients waiting for seconds.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import cast

from checker.lang import Receive, Request, Send, Timeout
from checker.lang.values import number_of
from impl.node import Input, Node, Step
from specs.consensus.raft_server import AppendEntries, RequestVote, Role, Timer, VoteReply
from specs.consensus.raft_server import Node as NodeId
from specs.consensus.raft_snapshots import Compaction
from specs.consensus.raft_store import StoreServer, StoreState

MAX_LOG = 1024
"""The log is compacted when more entries than this are applied, or ..."""
MAX_BYTES = 16 << 20
"""... so many bytes."""
KEY_BYTES = 2000
"""Bytes that a key counts as, if an entry changes several keys.  A compaction writes a record for each changed key, and all clients wait for it."""
PATIENCE = 16
"""The factor by which the log of a leader may grow beyond these limits while another server lacks some entries."""
MANY_KEYS = 50_000
"""Changed keys that take about a second to write.  A leader that has kept its log for another server may have far more."""
MOST_KEPT = 1 << 18
"""Entries, at most, that a leader keeps for a server that is about to get them."""
NEARLY = 1000
"""Entries that a node may lack, and soon have: clients may add entries all the time."""
MOST_GATHERED = 256
"""Requests at which a leader writes, although it cannot send them yet."""


def is_better_candidate(step: Step, node: Node, leader: NodeId | None) -> bool:
    """Whether this server refuses its vote in a new term, and should be the next candidate.

    The other candidate lacks entries that this server has.  So there is no reason to wait for another timeout.
    """
    match step.event:
        case Receive(sender, RequestVote()) if step.after.current_term > step.before.current_term:
            protocol = cast(StoreServer, node.protocol)
            voters = sorted(protocol.voters(step.after), key=number_of)
            others = [other for other in voters if other not in {sender, leader}]
            refused = any(
                isinstance(effect, Send) and effect.message == VoteReply(step.after.current_term, False)
                for effect in step.effects
            )
            return refused and others[:1] == [node.me]
    return False


def heartbeats(server: StoreState, sent: int) -> list[Input]:
    """A heartbeat now, if a leader has new entries, and all entries that it has `sent` are committed."""
    news = server.role is Role.LEADER and len(server.log) > sent <= server.commit_index
    return [Input("", Timeout(Timer.HEARTBEAT))] if news else []


def only_gathers(steps: Sequence[Step], sent: int) -> bool:
    """Whether a few steps only add requests to the log of a leader that waits for the commit of what it has `sent`."""
    return (
        0 < len(steps) < MOST_GATHERED
        and steps[-1].after.commit_index < sent
        and all(isinstance(step.event, Request) and type(step.event.command) is bytes for step in steps)
    )


def stays_far_behind(step: Step) -> bool:
    """Whether a server has taken entries in a step, and still lacks many committed entries.

    A learner then compacts its log before the write.  So the entries never reach its disk, which halves their cost.
    """
    match step.event:
        case Receive(_, AppendEntries(leader_commit=committed)):
            return bool(step.before.commit_index < step.after.commit_index < committed - NEARLY)
    return False


def compactions(
    me: NodeId, server: StoreState, size: int, max_log: int, patience: int, worth: int = 0
) -> list[Input]:
    """Compaction, once the log is long, or has so many bytes (`size`).

    A leader waits until no server lacks a committed entry: it would have to send such a server the whole snapshot.  That is `worth`
    so many entries, if the server can take them now.
    """
    length = server.commit_index - server.covered
    if length < max_log and size < MAX_BYTES:
        return []
    others = (index for node, index in server.match_index.items() if node != me)
    complete = server.role is not Role.LEADER or all(index >= server.commit_index for index in others)
    too_long = length >= max(patience * max_log, worth) or size >= patience * MAX_BYTES
    return [Input("", Timeout(Compaction.COMPACTION))] if complete or too_long else []
